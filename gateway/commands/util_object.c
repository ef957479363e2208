/* CREATE DATABASE, the options of ALTER DATABASE, and DROP. */
#include "gateway/commands/access/role_commands.h"
#include "gateway/commands/database_locale.h"
#include "gateway/commands/index/index.h"
#include "gateway/commands/restore/template.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/target.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/session/activity.h"
#include "gateway/worker/access.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/large_object.h"
#include "sql/bind/system.h"

/* ---- CREATE ---- */

/* What may be said of a database, since it is so anyway. */
static const struct {
	const char *name;
	const char *same[4]; /* DEFAULT is, too */
} database_options[] = {
    {"encoding", {NULL}},
    {"strategy", {"wal_log", "file_copy"}},
    {"oid", {NULL}},
};

static struct err *
check_database_option(struct gw_portal *p, const struct sql_option *o)
{
	struct arena *a = p->arena;
	size_t i = 0, n = sizeof database_options / sizeof *database_options;
	const char *text;

	while (i < n && strcmp(database_options[i].name, o->name) != 0)
		i++;
	if (i == n)
		return err_at(ERR(a, ERRCODE_SYNTAX_ERROR,
				  "option \"%s\" not recognized", o->name),
		    o->position);
	if (o->kind == SQL_OPT_NONE)
		return NULL;
	TRY(sql_option_text(a, o, &text));
	for (size_t k = 0; k < 4 && database_options[i].same[k]; k++)
		if (str_ieq(str_c(text), str_c(database_options[i].same[k])))
			return NULL;
	return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "%s with %s \"%s\" is not supported yet",
			  sql_tag(p->st->stmt), o->name, text),
	    o->position);
}

/* Every database stores UTF-8. *same: the option says so. */
static struct err *
read_encoding(
    struct arena *a, const struct sql_option *o, const char *text, bool *same)
{
	const struct ex_charset *c = NULL;

	if (o->kind != SQL_OPT_INT)
		c = ex_charset_find(str_c(text));
	else if (o->integer >= 0 && o->integer <= INT16_MAX)
		c = ex_charset_of((int)o->integer);
	*same = c && c == ex_charset_find(STR("UTF8"));
	return c ? NULL
		 : err_at(ERR(a, ERRCODE_UNDEFINED_OBJECT,
			      "%s is not a valid encoding %s", text,
			      o->kind == SQL_OPT_INT ? "code" : "name"),
		       o->position);
}

static struct err *
read_connection_limit(
    struct arena *a, const struct sql_option *o, struct cl_database *db)
{
	int64_t limit = -1;

	if (o->kind != SQL_OPT_NONE)
		TRY(sql_option_int(a, o, &limit));
	if (limit < -1 || limit > INT32_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid connection limit: %lld", (long long)limit);
	db->connection_limit = (uint32_t)(limit + 1);
	return NULL;
}

static struct err *
database_option(
    struct gw_portal *p, const struct sql_option *o, struct cl_database *db)
{
	const char *text = NULL;
	bool same = false, allowed;

	if (strcmp(o->name, "connection_limit") == 0)
		return read_connection_limit(p->arena, o, db);
	if (strcmp(o->name, "is_template") == 0)
		return o->kind == SQL_OPT_NONE
			   ? NULL
			   : sql_option_bool(p->arena, o, &db->is_template);
	if (strcmp(o->name, "allow_connections") == 0) {
		TRY(sql_option_bool(p->arena, o, &allowed));
		db->no_connections = !allowed;
		return NULL;
	}
	if (o->kind != SQL_OPT_NONE)
		TRY(sql_option_text(p->arena, o, &text));
	if (strcmp(o->name, "owner") == 0)
		return gw_new_owner(p, text, !text, &db->owner);
	if (strcmp(o->name, "tablespace") == 0)
		return gw_check_tablespace(p->arena, text);
	if (text && strcmp(o->name, "encoding") == 0)
		TRY(read_encoding(p->arena, o, text, &same));
	if (strcmp(o->name, "template") == 0 || gw_is_locale_option(o->name))
		return NULL;
	return same ? NULL : check_database_option(p, o);
}

static struct err *
check_once(
    struct arena *a, const struct sql_options *all, const struct sql_option *o)
{
	if (sql_option_find(all, o->name) == o)
		return NULL;
	return err_at(
	    ERR(a, ERRCODE_SYNTAX_ERROR, "conflicting or redundant options"),
	    o->position);
}

struct database_change {
	struct gw_portal *p;
	uint32_t id;
	const struct sql_options *options;
};

static struct err *
decide_database_change(struct gw_change *ch, void *arg)
{
	const struct database_change *x = arg;
	const struct sql_options *options = x->options;
	const struct cl_object *old = cl_find(ch->catalog, CL_DATABASE, x->id);
	struct gw_portal *p = x->p;
	struct cl_object changed;
	struct cl_database *db = &changed.u.database;

	if (!old)
		return ERR(p->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "the database was dropped while the statement ran");
	changed = *old;
	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];

		TRY(check_once(p->arena, options, o));
		if (strcmp(o->name, "allow_connections") != 0 &&
		    strcmp(o->name, "connection_limit") != 0 &&
		    strcmp(o->name, "is_template") != 0 &&
		    strcmp(o->name, "tablespace") != 0)
			return err_at(
			    ERR(p->arena, ERRCODE_SYNTAX_ERROR,
				"option \"%s\" not recognized", o->name),
			    o->position);
		TRY(database_option(p, o, db));
	}
	ch->nothing = db->is_template == old->u.database.is_template &&
		      db->no_connections == old->u.database.no_connections &&
		      db->connection_limit == old->u.database.connection_limit;
	if (db->no_connections && !old->u.database.no_connections &&
	    x->id == p->env.database)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "cannot disallow connections for current database");
	cl_ddl_replace(ch->ddl, &changed);
	return NULL;
}

struct err *
gw_alter_database(
    struct gw_portal *p, uint32_t id, const struct sql_options *options)
{
	struct database_change x = {p, id, options};

	return gw_change_run(&p->stmt, p->arena, decide_database_change, &x);
}

static struct err *
create_database(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_database *cd = &p->st->stmt->u.create_database;
	struct cl_database db = {
	    .owner = gw_session_info(s).role, .name = str_c(cd->name)};
	const struct sql_option *template =
	    sql_option_find(&cd->options, "template");
	const char *source = NULL;

	for (uint32_t i = 0; i < cd->options.n; i++) {
		TRY(check_once(p->arena, &cd->options, &cd->options.items[i]));
		TRY(database_option(p, &cd->options.items[i], &db));
	}
	TRY(gw_may_create_database(&p->stmt, p->arena));
	if (template && template->kind != SQL_OPT_NONE)
		TRY(sql_option_text(p->arena, template, &source));
	return gw_create_from_template(p, &db, source, &cd->options);
}

/* ---- DROP ---- */

struct dropping {
	struct gw_session *s;
	struct gw_portal *p;
	const struct sql_drop *d;
};

static struct err *
hint_drop(struct err *e, const struct cl_object *o)
{
	char *keyword = arena_strdup(e->arena, cl_object_noun(o));

	for (char *c = keyword; *c; c++)
		if (*c != ' ')
			*c = (char)(*c - 'a' + 'A');
	return err_hint(e, "Use DROP %s to remove %s %s.", keyword,
	    o->kind == CL_INDEX ? "an" : "a", cl_object_noun(o));
}

static struct err *
key_needs_index(struct arena *a, const struct cl_table *t)
{
	return err_hint(
	    ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		"cannot drop index %.*s because constraint %.*s on table %.*s "
		"requires it",
		STR_FMT(t->pkey_name), STR_FMT(t->pkey_name), STR_FMT(t->name)),
	    "You can drop constraint %.*s on table %.*s instead.",
	    STR_FMT(t->pkey_name), STR_FMT(t->name));
}

/* A table, a sequence or an index, each to be dropped as what it is. */
static struct err *
look_up_relation(struct dropping *x, const struct sql_name *n,
    enum cl_kind kind, uint32_t *id)
{
	struct arena *a = x->p->arena;
	const struct cl_object *o;
	struct err *e =
	    sql_find_command_relation(a, &x->p->env, n, x->d->if_exists, &o);
	struct gw_target key;

	if (e && kind == CL_INDEX &&
	    !gw_target_relation(x->p, n, false, &key) &&
	    key.part == GW_TARGET_KEY_INDEX)
		return key_needs_index(a, &key.object->u.table);
	if (err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE) ||
	    err_is(e, ERRCODE_INVALID_SCHEMA_NAME))
		return gw_without_position(e);
	if (e && err_is(e, ERRCODE_WRONG_OBJECT_TYPE))
		return e;
	if (e)
		return ERR(a,
		    kind == CL_INDEX ? ERRCODE_UNDEFINED_OBJECT
				     : ERRCODE_UNDEFINED_TABLE,
		    "%s \"%s\" does not exist", gw_target_noun(x->d->object),
		    n->name);
	e = gw_target_check_kind(
	    x->p, &(struct gw_target){.object = o}, n->name, x->d->object);
	if (e)
		return hint_drop(e, o);
	if (x->d->search)
		TRY(gw_search_index_expected(a, &o->u.index, n->name));
	*id = o->id;
	return NULL;
}

static struct err *
no_schema(struct dropping *x, struct str name)
{
	struct arena *a = x->p->arena;

	if (sql_schema_is_system(sql_schema_id(
		x->p->env.catalog, gw_session_info(x->s).database, name)))
		return ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop schema %.*s because it is required by the "
		    "database system",
		    STR_FMT(name));
	return cl_undefined(a, CL_SCHEMA, name);
}

/* One name: the object, or NULL with the error that says it is not there. */
static struct err *
look_up(struct dropping *x, const struct sql_name *n, enum cl_kind *kind,
    uint32_t *id)
{
	const struct sql_env *env = &x->p->env;
	struct gw_target t;

	*id = 0;
	*kind = gw_target_kind(x->d->object);
	if (!*kind)
		return ERR(x->p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "DROP %s is not supported yet", x->d->other);
	if (cl_kinds[*kind].is_relation)
		return look_up_relation(x, n, *kind, id);
	if (*kind == CL_SCHEMA)
		t.object = cl_find_name(
		    env->catalog, CL_SCHEMA, env->database, str_c(n->name));
	else
		TRY(gw_target_named(x->p, x->d->object, n, &t));
	if (!t.object || sql_schema_is_hidden(t.object))
		return no_schema(x, str_c(n->name));
	*id = t.object->id;
	return NULL;
}

static struct err *
must_own(struct dropping *x, enum cl_kind kind, uint32_t id)
{
	const struct gw_target t = {
	    .object = cl_find(x->p->env.catalog, kind, id)};
	const struct cl_object *schema = NULL;
	uint32_t parent;
	struct str name;

	/* The owner of a schema may drop the relations in it. */
	if (t.object && cl_name_kind(kind) == CL_TABLE &&
	    cl_object_name(t.object, &parent, &name) && !cl_id_is_temp(parent))
		schema = cl_find(x->p->env.catalog, CL_SCHEMA, parent);
	if (schema && gw_owns(&x->p->stmt, gw_session_info(x->s).database,
			  cl_object_owner(x->p->env.catalog, schema)))
		return NULL;
	return t.object ? gw_target_must_own(x->p, &t) : NULL;
}

/* Its slot would stay on the publisher. */
static struct err *
check_subscriptions(struct dropping *x, uint32_t database)
{
	const struct cl_catalog *c = x->p->env.catalog;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_SUBSCRIPTION, &at));)
		if (o->u.subscription.database == database)
			return ERR(x->p->arena, ERRCODE_OBJECT_IN_USE,
			    "database \"%.*s\" is being used by logical "
			    "replication subscription",
			    STR_FMT(cl_find(c, CL_DATABASE, database)
					->u.database.name));
	return NULL;
}

static struct err *
check_drop(struct dropping *x, enum cl_kind kind, uint32_t id)
{
	struct arena *a = x->p->arena;

	if (kind == CL_DATABASE &&
	    cl_find(x->p->env.catalog, kind, id)->u.database.is_template) {
		TRY(must_own(x, kind, id));
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot drop a template database");
	}
	if (kind == CL_DATABASE && id == gw_session_info(x->s).database)
		return ERR(a, ERRCODE_OBJECT_IN_USE,
		    "cannot drop the currently open database");
	if (kind == CL_SCHEMA && cl_id_is_temp(id))
		return ERR(a, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"pg_temp\" does not exist");
	return kind == CL_DATABASE ? check_subscriptions(x, id) : NULL;
}

static struct err *
check_concurrently(struct dropping *x)
{
	struct arena *a = x->p->arena;

	if (!x->d->concurrently)
		return NULL;
	if (x->d->names.n > 1)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "DROP INDEX CONCURRENTLY does not support dropping "
		    "multiple objects");
	if (x->d->cascade)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "DROP INDEX CONCURRENTLY does not support CASCADE");
	return NULL;
}

static bool
is_missing(const struct err *e)
{
	return err_is(e, ERRCODE_UNDEFINED_TABLE) ||
	       err_is(e, ERRCODE_UNDEFINED_OBJECT) ||
	       err_is(e, ERRCODE_INVALID_SCHEMA_NAME) ||
	       err_is(e, ERRCODE_INVALID_CATALOG_NAME);
}

/* All names are looked up before anything is dropped, as in PostgreSQL. */
static struct err *
drop(struct gw_session *s, struct gw_portal *p)
{
	struct dropping x = {s, p, &p->st->stmt->u.drop};
	const struct sql_names *names = &x.d->names;
	uint32_t *ids = NEW_N(p->arena, uint32_t, names->n + 1);
	struct str *called = NEW_N(p->arena, struct str, names->n + 1);
	struct err *cascaded = NULL;
	struct gw_drop what = {.kind = CL_TABLE,
	    .env = &p->env,
	    .ids = ids,
	    .names = called,
	    .if_exists = x.d->if_exists,
	    .cascade = x.d->cascade,
	    .notice = &cascaded};

	TRY(check_concurrently(&x));
	for (uint32_t i = 0; i < names->n; i++) {
		uint32_t id;
		struct err *e = look_up(&x, &names->items[i], &what.kind, &id);

		if (e && !(x.d->if_exists && is_missing(e)))
			return e;
		if (e) {
			gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
			    "%s, skipping", e->message);
			continue;
		}
		TRY(check_drop(&x, what.kind, id));
		TRY(must_own(&x, what.kind, id));
		if (what.kind == CL_DATABASE)
			TRY(gw_activity_vacate(s, p->arena,
			    cl_find(p->env.catalog, CL_DATABASE, id),
			    x.d->force || sql_written_for(p->arena, &p->env,
					      SQL_RELEASE_2)));
		called[what.n] = str_c(names->items[i].name);
		ids[what.n++] = id;
	}
	if (what.n)
		TRY(gw_drop_and_rebuild(p, what));
	if (what.n && what.kind == CL_DATABASE)
		gw_activity_evict(s, p->arena, ids[0]);
	if (cascaded)
		gw_session_notice(s, cascaded);
	return NULL;
}

struct err *
gw_util_object(struct gw_session *s, struct gw_portal *p)
{
	switch (p->st->stmt->kind) {
	case SQL_STMT_CREATE_DATABASE:
		return create_database(s, p);
	case SQL_STMT_CREATE_SCHEMA:
		return gw_util_create_schema(s, p);
	default:
		return p->st->stmt->u.drop.object == SQL_OBJ_ROLE
			   ? gw_util_drop_role(p)
			   : drop(s, p);
	}
}
