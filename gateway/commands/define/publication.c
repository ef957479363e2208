/* CREATE and ALTER PUBLICATION. */
#include "cluster/publication.h"

#include <stdlib.h>

#include "base/order.h"
#include "cluster/catalog_link.h"
#include "cluster/definition.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "expr/pushdown/encodable.h"
#include "gateway/commands/define/kinds.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/version.h"
#include "gateway/worker/access.h"
#include "sql/bind/check.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/rewrite/policy.h"

/* A table or schema that the statement names, or an inheritance child. */
struct target {
	enum cl_kind kind; /* of its entry */
	uint32_t id;       /* as in cl_publication_entry */
	const struct sql_published *written;
};

struct command {
	struct gw_portal *p;
	const struct sql_replication *stmt;
	struct str name;
	uint32_t id; /* 0: it is to be created */
	struct target *targets;
	uint32_t n, cap;
	struct map *listed; /* their struct sql_published, by id */
};

/* ---- options ---- */

static struct err *
read_operations(struct arena *a, const struct sql_option *o, uint32_t *out)
{
	static const char *const words[] = {
	    "insert", "update", "delete", "truncate"};
	struct str list, word;
	const char *text;

	TRY(sql_option_text(a, o, &text));
	*out = 0;
	for (list = str_c(text); (word = str_next_item(&list)).len;) {
		uint32_t i = 0;

		while (!str_ieq(word, str_c(words[i])))
			if (++i == sizeof words / sizeof *words)
				return ERR(a, ERRCODE_SYNTAX_ERROR,
				    "unrecognized value for publication option "
				    "\"publish\": \"%.*s\"",
				    STR_FMT(word));
		*out |= 1u << i;
	}
	return NULL;
}

static struct err *
read_generated(struct arena *a, const struct sql_env *env,
    const struct sql_option *o, bool *stored)
{
	const char *text;

	TRY(sql_option_text(a, o, &text));
	*stored = str_ieq(str_c(text), STR("stored"));
	if (!*stored && !str_ieq(str_c(text), STR("none")))
		return err_detail(ERR(a, ERRCODE_SYNTAX_ERROR,
				      "invalid value for publication parameter "
				      "\"%s\": \"%s\"",
				      o->name, text),
		    "Valid values are \"none\" and \"stored\".");
	return *stored ? gw_need_18(a, env, o->name) : NULL;
}

static struct err *
read_options(struct arena *a, const struct sql_env *env,
    const struct sql_options *options, struct cl_publication *pub)
{
	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];

		TRY(gw_define_option_once(a, options, i));
		if (strcmp(o->name, "publish") == 0)
			TRY(read_operations(a, o, &pub->operations));
		else if (strcmp(o->name, "publish_via_partition_root") == 0)
			TRY(sql_option_bool(a, o, &pub->via_root));
		else if (strcmp(o->name, "publish_generated_columns") == 0)
			TRY(read_generated(a, env, o, &pub->generated));
		else
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "unrecognized publication parameter: \"%s\"",
			    o->name);
	}
	return NULL;
}

/* ---- what the statement names ---- */

static bool
is_restricted(const struct sql_published *x)
{
	return x->filter || x->n_columns;
}

static struct err *
add_target(struct command *c, enum cl_kind kind, uint32_t id,
    const struct sql_published *x)
{
	const struct sql_published *earlier = map_get(c->listed, MAP_KEY(&id));
	struct arena *a = c->p->arena;

	if (earlier && (is_restricted(earlier) || is_restricted(x)))
		return ERR(a, ERRCODE_DUPLICATE_OBJECT,
		    "conflicting or redundant %s for table \"%s\"",
		    earlier->filter || x->filter ? "WHERE clauses"
						 : "column lists",
		    x->name.name);
	if (earlier)
		return NULL;
	map_put(c->listed, MAP_KEY(&id), arena_dup(a, x, sizeof *x));
	c->targets =
	    arena_more(a, c->targets, c->n, &c->cap, sizeof *c->targets);
	c->targets[c->n++] = (struct target){kind, id, x};
	return NULL;
}

static struct err *
check_table(struct command *c, const struct gw_target *t, const char *name)
{
	const struct cl_object *o = t->object;
	const struct cl_table *table =
	    o->kind == CL_TABLE && t->part == GW_TARGET_WHOLE ? &o->u.table
							      : NULL;

	TRY(gw_target_must_own(c->p, t));
	if (table && cl_is_publishable(c->p->env.catalog, table))
		return NULL;
	if (table && table->series.window_us)
		return ERR(c->p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "time-series table \"%s\" cannot be published", name);
	return err_detail(
	    ERR(c->p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		"cannot add relation \"%s\" to publication", name),
	    "This operation is not supported for %s.",
	    !table && o->kind != CL_VIEW && o->kind != CL_SEQUENCE ? "indexes"
	    : !table || table->query
		? arena_printf(c->p->arena, "%ss", cl_object_noun(o))
	    : cl_id_is_temp(o->id) ? "temporary tables"
	    : table->unlogged      ? "unlogged tables"
				   : "system tables");
}

static struct err *
find_table(struct command *c, const struct sql_published *x)
{
	const struct cl_catalog *catalog = c->p->env.catalog;
	bool drops = c->stmt->form == SQL_REPLICATION_DROP;
	const struct cl_table **all;
	struct gw_target t;
	uint32_t n = 0;

	TRY(gw_target_relation(c->p, &x->name, false, &t));
	if (drops && is_restricted(x))
		return ERR(c->p->arena, ERRCODE_SYNTAX_ERROR,
		    x->filter ? "cannot use a WHERE clause when removing a "
				"table from a publication"
			      : "column list must not be specified in ALTER "
				"PUBLICATION ... DROP");
	if (!drops)
		TRY(check_table(c, &t, x->name.name));
	TRY(add_target(c, CL_PUBLICATION_TABLE, cl_object_oid(t.object), x));
	if (x->only || t.object->kind != CL_TABLE ||
	    t.object->u.table.partitioning.strategy)
		return NULL;
	all = cl_descendants(c->p->arena, catalog, &t.object->u.table, &n);
	for (uint32_t i = 1; i < n; i++) {
		t.object = cl_find(catalog, CL_TABLE, all[i]->id);
		if (!drops)
			TRY(check_table(
			    c, &t, arena_cstr(c->p->arena, all[i]->name)));
		TRY(add_target(
		    c, CL_PUBLICATION_TABLE, cl_table_oid(all[i]), x));
	}
	return NULL;
}

static struct err *
find_schema(struct command *c, const struct sql_published *x)
{
	const struct sql_env *env = &c->p->env;
	struct str name = str_c(x->name.name);
	struct arena *a = c->p->arena;
	uint32_t id;

	if (env->role && c->stmt->form != SQL_REPLICATION_DROP)
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to %s",
		    c->id ? "add or set schemas"
			  : "create FOR TABLES IN SCHEMA publication");
	if (!name.len && !env->n_path)
		return ERR(a, ERRCODE_INVALID_SCHEMA_NAME,
		    "no schema has been selected for CURRENT_SCHEMA");
	id = name.len ? sql_schema_id(env->catalog, env->database, name)
		      : env->path[0];
	if (!id)
		return cl_undefined(a, CL_SCHEMA, name);
	if (cl_id_is_temp(id) || !cl_find(env->catalog, CL_SCHEMA, id))
		return err_detail(
		    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			"cannot add schema \"%.*s\" to publication",
			STR_FMT(sql_schema_name(env->catalog, id))),
		    "This operation is not supported for system schemas.");
	return add_target(c, CL_PUBLICATION_SCHEMA, id, x);
}

/* ---- entries ---- */

static struct err *
define_columns(struct arena *a, const struct cl_table *t,
    const struct sql_published *x, struct cl_publication_entry *e)
{
	uint32_t *ids = NEW_N(a, uint32_t, x->n_columns + 1);

	for (uint32_t i = 0; i < x->n_columns; i++) {
		const char *name = x->columns[i];
		const struct cl_column *c = cl_table_column(t, str_c(name));

		if (!c)
			return ERR(a, ERRCODE_UNDEFINED_COLUMN,
			    "column \"%s\" of relation \"%.*s\" does not exist",
			    name, STR_FMT(t->name));
		if (c->generated)
			return ERR(a, ERRCODE_INVALID_COLUMN_REFERENCE,
			    "cannot use generated column \"%s\" in publication "
			    "column list",
			    name);
		if (cl_ids_have(ids, i, c->id))
			return ERR(a, ERRCODE_DUPLICATE_OBJECT,
			    "duplicate column \"%s\" in publication column "
			    "list",
			    name);
		ids[i] = c->id;
	}
	qsort(ids, x->n_columns, sizeof *ids, order_u32);
	e->columns = ids;
	e->n_columns = x->n_columns;
	return NULL;
}

/* Returns false for a system column. The depth is that of what can travel. */
static bool
mark_inputs(const struct expr *e, const struct cl_table *t, bool *read)
{
	if (e->node == EX_COLUMN && e->u.col >= t->n_columns)
		return false;
	if (e->node == EX_COLUMN)
		read[e->u.col] = true;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (!mark_inputs(e->args[i], t, read))
			return false;
	return true;
}

/* The owner of a routine or a type could change it later, and so run code as
 * the role that reads the slot. The bound form does not show an inlined call.
 */
static bool
is_built_in(const struct cl_catalog *c, const struct cl_stored_sql *sql,
    const struct cl_table *t, const bool *read)
{
	for (uint32_t i = 0; i < sql->n_references; i++)
		if (sql->references[i].kind != CL_TABLE &&
		    sql->references[i].kind != CL_CONSTANT)
			return false;
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (read[i] && (t->columns[i].domain ||
				   sql_type_object(c, t->columns[i].type)))
			return false;
	return true;
}

static struct err *
define_filter(struct gw_change *ch, const struct command *c,
    const struct cl_object *table, const struct sql_expr *tree,
    struct cl_publication_entry *e)
{
	const struct cl_table *t = &table->u.table;
	struct arena *a = ch->arena;
	struct cl_stored_sql *sql = NEW(a, struct cl_stored_sql);
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);
	bool *read = NEW_N(a, bool, t->n_columns + 1);
	struct sql_env env = c->p->env;
	struct expr *bound = NULL;

	env.catalog = ch->catalog;
	if (!sql_check_self_contained(
		a, tree, "publication WHERE expressions")) {
		TRY(sql_policy_define(
		    a, &env, table, tree, str_c(sql_deparse(a, tree)), sql));
		TRY(gw_without_position(
		    sql_policy_bind(a, &env, t, sql, &bound)));
	}
	if (!bound || !ex_is_encodable(bound) || !mark_inputs(bound, t, read) ||
	    !is_built_in(ch->catalog, sql, t, read))
		return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				      "invalid publication WHERE expression"),
		    "Only columns, constants, built-in operators and immutable "
		    "built-in functions are allowed, and no user-defined "
		    "type.");
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (read[i])
			ids[e->n_inputs++] = t->columns[i].id;
	e->inputs = ids;
	e->filter = sql;
	return NULL;
}

static struct err *
put_entry(struct gw_change *ch, const struct command *c, uint32_t publication,
    const struct target *t)
{
	const struct cl_object *old =
	    cl_publication_entry(ch->catalog, t->kind, publication, t->id);
	struct cl_object o = {.kind = t->kind,
	    .u.entry = {.publication = publication, .target = t->id}};
	const struct cl_object *target = cl_publication_target(ch->catalog, &o);
	const char *noun =
	    t->kind == CL_PUBLICATION_TABLE ? "relation" : "schema";

	if (!target)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "a %s was dropped while the statement ran", noun);
	if (c->stmt->form == SQL_REPLICATION_DROP) {
		if (!old)
			return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
			    t->kind == CL_PUBLICATION_TABLE
				? "relation \"%.*s\" is not part of the "
				  "publication"
				: "tables from schema \"%.*s\" are not part of "
				  "the publication",
			    STR_FMT(cl_object_label(target)));
		cl_ddl_drop(ch->ddl, old->kind, old->id);
		return NULL;
	}
	if (old && c->stmt->form == SQL_REPLICATION_ADD)
		return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
		    "%s \"%.*s\" is already member of publication \"%.*s\"",
		    noun, STR_FMT(cl_object_label(target)), STR_FMT(c->name));
	if (t->written->n_columns)
		TRY(define_columns(
		    ch->arena, &target->u.table, t->written, &o.u.entry));
	if (t->written->filter)
		TRY(define_filter(
		    ch, c, target, t->written->filter, &o.u.entry));
	cl_publication_sign(ch->arena, &o.u.entry);
	o.id = old ? old->id : cl_ddl_ids(ch->ddl, 1);
	(old ? cl_ddl_replace : cl_ddl_create)(ch->ddl, &o);
	return NULL;
}

/* Checks the publication as the change leaves it. */
static struct err *
check_entries(struct gw_change *ch, const struct cl_object *pub)
{
	const struct cl_object *o, *with_columns = NULL;
	bool has_schema = false;

	gw_change_see(ch);
	for (size_t at = 0;
	     (o = cl_linked(ch->catalog, CL_LINK_CHILDREN, pub->id, &at));) {
		const struct cl_object *t =
		    cl_publication_target(ch->catalog, o);
		const struct cl_publication_entry *e = &o->u.entry;

		has_schema |= o->kind == CL_PUBLICATION_SCHEMA;
		if (!t || (!e->filter && !e->n_columns))
			continue;
		if (e->n_columns)
			with_columns = t;
		if (t->u.table.partitioning.strategy &&
		    !pub->u.publication.via_root)
			return err_detail(
			    ERR(ch->arena, ERRCODE_INVALID_PARAMETER_VALUE,
				"cannot use %s for relation \"%.*s\"",
				e->filter ? "publication WHERE clause"
					  : "column list",
				STR_FMT(t->u.table.name)),
			    "A partitioned table needs "
			    "publish_via_partition_root for that.");
	}
	if (!has_schema || !with_columns)
		return NULL;
	return err_detail(ERR(ch->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			      "cannot use column list for relation \"%.*s\"",
			      STR_FMT(with_columns->u.table.name)),
	    "Column lists cannot be specified in publications containing FOR "
	    "TABLES IN SCHEMA elements.");
}

/* ---- the commands ---- */

static struct err *
put_publication(
    struct gw_change *ch, const struct command *c, struct cl_object *o)
{
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_PUBLICATION, c->id);
	uint32_t database = c->p->env.database;

	*o = (struct cl_object){.kind = CL_PUBLICATION,
	    .u.publication = {database, gw_session_info(c->p->session).role,
		c->name, CL_PUBLISH_ALL, c->stmt->all_tables, false}};
	if (c->id && !old)
		return cl_undefined(ch->arena, CL_PUBLICATION, c->name);
	if (!old &&
	    cl_find_name(ch->catalog, CL_PUBLICATION, database, c->name))
		return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
		    "publication \"%.*s\" already exists", STR_FMT(c->name));
	if (old)
		*o = *old;
	else
		o->id = cl_ddl_ids(ch->ddl, 1);
	TRY(read_options(
	    ch->arena, &c->p->env, &c->stmt->options, &o->u.publication));
	TRY(gw_dependencies_check(ch->arena, ch->catalog, o));
	(old ? cl_ddl_replace : cl_ddl_create)(ch->ddl, o);
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct command *c = arg;
	const struct cl_object *entry;
	struct cl_object o;

	TRY(put_publication(ch, c, &o));
	if (c->n && o.u.publication.all_tables)
		return err_detail(
		    ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"publication \"%.*s\" is defined as FOR ALL TABLES",
			STR_FMT(c->name)),
		    "Tables and schemas cannot be added to it or dropped from "
		    "it.");
	for (size_t at = 0;
	     c->stmt->form == SQL_REPLICATION_SET &&
	     (entry = cl_linked(ch->catalog, CL_LINK_CHILDREN, o.id, &at));)
		if (!map_get(c->listed, MAP_KEY(&entry->u.entry.target)))
			cl_ddl_drop(ch->ddl, entry->kind, entry->id);
	for (uint32_t i = 0; i < c->n; i++)
		TRY(put_entry(ch, c, o.id, &c->targets[i]));
	return check_entries(ch, &o);
}

static struct err *
run(struct gw_portal *p, const struct sql_define *d, uint32_t id)
{
	struct command c = {.p = p,
	    .stmt = &d->replication,
	    .name = str_c(d->objects->name.name),
	    .id = id,
	    .listed = map_new(p->arena)};

	for (uint32_t i = 0; i < c.stmt->n_objects; i++) {
		const struct sql_published *x = &c.stmt->objects[i];

		TRY((x->is_schema ? find_schema : find_table)(&c, x));
	}
	return gw_change_run(&p->stmt, p->arena, decide, &c);
}

static struct err *
create(struct gw_portal *p, const struct sql_define *d)
{
	TRY(gw_may(
	    &p->stmt, p->arena, CL_DATABASE, p->env.database, CL_CREATE));
	if (d->replication.all_tables && p->env.role)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to create FOR ALL TABLES publication");
	return run(p, d, 0);
}

static struct err *
alter(struct gw_portal *p, const struct sql_define *d)
{
	const struct cl_object *o;

	TRY(gw_define_find(p, &o));
	return run(p, d, o->id);
}

const struct gw_definable gw_publications = {
    CL_PUBLICATION, gw_define_find_in_database, create, .alter = alter};
