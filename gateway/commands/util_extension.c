/* CREATE EXTENSION and ALTER EXTENSION ... UPDATE. */
#include "gateway/commands/index/index.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/access.h"
#include "gateway/worker/worker.h"
#include "sql/access/member.h"
#include "sql/bind/extension.h"
#include "sql/bind/member_conflict.h"
#include "sql/bind/system.h"

struct request {
	const struct sql_extension *stmt;
	const char *schema, *version; /* NULL: not given */
	struct cl_extension def;
	bool created;
	bool cascaded; /* its prerequisite was installed with it */
};

static struct err *
read_options(struct arena *a, struct request *r)
{
	const struct sql_options *options = &r->stmt->options;

	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];

		if (sql_option_find(options, o->name) != o)
			return err_at(ERR(a, ERRCODE_SYNTAX_ERROR,
					  "conflicting or redundant options"),
			    o->position);
		if (strcmp(o->name, "schema") == 0)
			TRY(sql_option_text(a, o, &r->schema));
		if (strcmp(o->name, "new_version") == 0)
			TRY(sql_option_text(a, o, &r->version));
	}
	return NULL;
}

static struct err *
exists(struct arena *a, const struct request *r)
{
	return r->stmt->if_not_exists
		   ? NULL
		   : ERR(a, ERRCODE_DUPLICATE_OBJECT,
			 "extension \"%s\" already exists", r->stmt->name);
}

static struct err *
add_extension(struct gw_change *ch, const struct ex_extension *x,
    struct cl_extension def, uint32_t *id)
{
	struct cl_object o = {.kind = CL_EXTENSION, .u.extension = def};

	TRY(cl_ddl_need(ch->ddl, x->level ? x->level : CL_LEVEL_9));
	TRY(sql_extension_fits(
	    ch->arena, ch->catalog, str_c(x->name), def.schema));
	if (cl_catalog_cluster(ch->catalog)->level < CL_FEATURE_OBJECT_DETAILS)
		o.u.extension.owner = 0;
	o.u.extension.name = str_c(x->name);
	o.u.extension.acls =
	    sql_members_initial_acls(ch->own, ch->catalog, &o.u.extension);
	o.comment = str_c(x->comment);
	*id = o.id = o.u.extension.id = cl_ddl_ids(ch->ddl, 1);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct request *r = arg;
	const struct ex_extension *x = ex_extension_named(r->def.name);
	struct cl_extension def = r->def;

	ch->nothing = cl_find_name(
	    ch->catalog, CL_EXTENSION, r->def.database, r->def.name);
	r->created = !ch->nothing;
	if (ch->nothing)
		return exists(ch->arena, r);
	if (!cl_find(ch->catalog, CL_DATABASE, r->def.database) ||
	    (r->def.schema != SQL_SCHEMA_CATALOG &&
		!cl_find(ch->catalog, CL_SCHEMA, r->def.schema)))
		return ERR(ch->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "the schema was dropped while the statement ran");
	if (x->prerequisite) {
		const struct cl_object *needed = cl_find_name(ch->catalog,
		    CL_EXTENSION, r->def.database, str_c(x->prerequisite));

		if (!needed && !sql_option_find(&r->stmt->options, "cascade"))
			return err_hint(
			    ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
				"required extension \"%s\" is not installed",
				x->prerequisite),
			    "Use CREATE EXTENSION ... CASCADE to install "
			    "required extensions too.");
		r->cascaded = !needed;
		if (needed)
			def.prerequisite = needed->id;
		else
			TRY(add_extension(ch,
			    ex_extension_named(str_c(x->prerequisite)), r->def,
			    &def.prerequisite));
	}
	return add_extension(ch, x, def, &r->def.id);
}

static struct err *
choose_schema(struct gw_portal *p, struct request *r)
{
	const struct sql_name name = {
	    .schema = r->schema, .name = r->stmt->name};
	struct err *e;

	if (r->schema && strcmp(r->schema, "pg_catalog") == 0) {
		r->def.schema = SQL_SCHEMA_CATALOG;
		return NULL;
	}
	/* A trusted extension needs no privilege on the schema that was found.
	 */
	e = gw_creation_schema(p, &name, false, &r->def.schema);
	if (e && !(r->def.schema && err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE)))
		return e;
	if (cl_id_is_temp(r->def.schema))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "an extension cannot be created in a temporary schema");
	return NULL;
}

static struct err *
install(struct gw_portal *p, struct request *r, const struct ex_extension *x)
{
	struct arena *a = p->arena;

	if (r->version && strcmp(r->version, x->version) != 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "extension \"%s\" has no installation script nor update "
		    "path for version \"%s\"",
		    x->name, r->version);
	if (gw_may(&p->stmt, a, CL_DATABASE, p->env.database, CL_CREATE))
		return err_hint(
		    ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
			"permission denied to create extension \"%s\"",
			x->name),
		    "Must have CREATE privilege on current database to create "
		    "this extension.");
	r->def = (struct cl_extension){.database = p->env.database,
	    .name = str_c(x->name),
	    .owner = gw_session_info(p->session).role};
	TRY(choose_schema(p, r));
	return gw_change_run(&p->stmt, a, decide_create, r);
}

/* An extension that this gateway's catalog shows may have been dropped through
 * another gateway. */
static bool
is_installed(struct gw_portal *p, const struct ex_extension *x)
{
	if (x->always)
		return true;
	(void)gw_catalog_confirm(p->stmt.worker->catalog, p->stmt.deadline_us);
	return cl_find_name(gw_temp_newest(&p->stmt), CL_EXTENSION,
	    p->env.database, str_c(x->name));
}

static struct err *
create(struct gw_portal *p, struct request *r, const struct ex_extension *x)
{
	if (!x)
		return err_hint(
		    ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"extension \"%s\" is not available", r->stmt->name),
		    "The view pg_available_extensions lists the extensions "
		    "that are built in.");
	TRY(is_installed(p, x) ? exists(p->arena, r) : install(p, r, x));
	if (r->created && r->cascaded)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "installing required extension \"%s\"", x->prerequisite);
	if (!r->created)
		gw_util_notice(p, ERRCODE_DUPLICATE_OBJECT,
		    "extension \"%s\" already exists, skipping", x->name);
	return NULL;
}

/* Each extension has one version. */
static struct err *
update(
    struct gw_portal *p, const struct request *r, const struct ex_extension *x)
{
	if (!x || !is_installed(p, x))
		return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
		    "extension \"%s\" does not exist", r->stmt->name);
	if (r->version && strcmp(r->version, x->version) != 0)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "extension \"%s\" has no update path from version \"%s\" "
		    "to version \"%s\"",
		    x->name, x->version, r->version);
	gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "version \"%s\" of extension \"%s\" is already installed",
	    x->version, x->name);
	return NULL;
}

struct err *
gw_util_extension(struct gw_session *s, struct gw_portal *p)
{
	struct request r = {.stmt = &p->st->stmt->u.extension};
	const struct ex_extension *x = ex_extension_named(str_c(r.stmt->name));

	(void)s;
	if (x && x->variant_of)
		x = NULL;
	TRY(read_options(p->arena, &r));
	return r.stmt->update ? update(p, &r, x) : create(p, &r, x);
}
