/* CREATE EXTENSION, and ALTER EXTENSION ... UPDATE, ADD and DROP. */
#include "gateway/commands/extension/extension.h"
#include "gateway/commands/index/index.h"
#include "gateway/commands/target.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/membership.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/access.h"
#include "sql/access/member.h"
#include "sql/bind/extension.h"
#include "sql/bind/member_conflict.h"
#include "sql/bind/system.h"

static struct err *
read_options(struct arena *a, const struct sql_options *options,
    struct gw_extension_request *r)
{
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
		r->cascade |= strcmp(o->name, "cascade") == 0;
	}
	return NULL;
}

/* ---- what both kinds share ---- */

/* Returns NULL unless the name is that of a built-in extension without a
 * script. */
static const struct ex_extension *
built_in(const char *name)
{
	const struct ex_extension *x = ex_extension_named(str_c(name));

	return x && !x->variant_of && !gw_package_is_bundled(name) ? x : NULL;
}

const struct cl_object *
gw_extension_installed(struct gw_portal *p, const char *name)
{
	struct cl_catalog *c;

	(void)gw_catalog_confirm(p->stmt.worker->catalog, p->stmt.deadline_us);
	c = gw_catalog_retain(gw_temp_newest(&p->stmt), p->arena);
	return cl_find_name(c, CL_EXTENSION, p->env.database, str_c(name));
}

static struct err *
exists(struct arena *a, const struct gw_extension_request *r)
{
	return r->if_not_exists
		   ? NULL
		   : ERR(a, ERRCODE_DUPLICATE_OBJECT,
			 "extension \"%s\" already exists", r->name);
}

struct err *
gw_extension_missing(struct arena *a, struct str required, bool creating)
{
	struct err *e = ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "required extension \"%.*s\" is not installed", STR_FMT(required));

	return creating ? err_hint(e, "Use CREATE EXTENSION ... CASCADE to "
				      "install required extensions too.")
			: e;
}

struct err *
gw_extension_no_path(
    struct arena *a, const char *name, const char *from, const char *to)
{
	if (!from)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "extension \"%s\" has no installation script nor update "
		    "path for version \"%s\"",
		    name, to);
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "extension \"%s\" has no update path from version \"%s\" to "
	    "version \"%s\"",
	    name, from, to);
}

void
gw_extension_notice_current(
    struct gw_portal *p, const char *name, const char *version)
{
	gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "version \"%s\" of extension \"%s\" is already installed", version,
	    name);
}

struct err *
gw_extension_define(
    struct gw_portal *p, struct gw_extension_request *r, const char *schema)
{
	const struct sql_name name = {.schema = schema, .name = r->name};
	struct err *e;

	r->def = (struct cl_extension){.database = p->env.database,
	    .name = str_c(r->name),
	    .owner = gw_session_info(p->session).role};
	if (schema && strcmp(schema, "pg_catalog") == 0) {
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

struct err *
gw_extension_check_new(struct gw_change *ch, struct gw_extension_request *r)
{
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
	return NULL;
}

/* ---- built-in extensions ---- */

struct err *
gw_extension_admit_members(struct gw_change *ch, const struct sql_env *env,
    const struct ex_extension *x, struct cl_extension *def)
{
	TRY(cl_ddl_need(ch->ddl, x->level ? x->level : CL_LEVEL_9));
	def->name = str_c(x->name);
	TRY(sql_extension_fits(
	    ch->arena, env, ch->catalog, def->name, def->schema));
	if (!cl_has_level(ch->catalog, CL_FEATURE_OBJECT_DETAILS))
		def->owner = 0;
	def->acls = sql_members_initial_acls(ch->own, ch->catalog, def);
	return NULL;
}

static struct err *
add_extension(struct gw_change *ch, const struct sql_env *env,
    const struct ex_extension *x, struct cl_extension def, uint32_t *id)
{
	struct cl_object o = {.kind = CL_EXTENSION, .u.extension = def};

	TRY(gw_extension_admit_members(ch, env, x, &o.u.extension));
	o.comment = str_c(x->comment);
	*id = o.id = o.u.extension.id = cl_ddl_ids(ch->ddl, 1);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct gw_extension_request *r = arg;
	const struct ex_extension *x = built_in(r->name);
	struct cl_extension def = r->def;

	TRY(gw_extension_check_new(ch, r));
	if (ch->nothing)
		return NULL;
	if (x->prerequisite) {
		const struct cl_object *needed = cl_find_name(ch->catalog,
		    CL_EXTENSION, r->def.database, str_c(x->prerequisite));

		if (!needed && !r->cascade)
			return gw_extension_missing(
			    ch->arena, str_c(x->prerequisite), true);
		r->cascaded = !needed;
		if (needed)
			def.prerequisite = needed->id;
		else
			TRY(add_extension(ch, r->env,
			    ex_extension_named(str_c(x->prerequisite)), r->def,
			    &def.prerequisite));
	}
	return add_extension(ch, r->env, x, def, &r->def.id);
}

static struct err *
install_built_in(struct gw_portal *p, struct gw_extension_request *r,
    const struct ex_extension *x)
{
	struct arena *a = p->arena;

	if (r->version && strcmp(r->version, x->version) != 0)
		return gw_extension_no_path(a, x->name, NULL, r->version);
	if (gw_may(&p->stmt, a, CL_DATABASE, p->env.database, CL_CREATE))
		return err_hint(
		    ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
			"permission denied to create extension \"%s\"",
			x->name),
		    "Must have CREATE privilege on current database to create "
		    "this extension.");
	TRY(gw_extension_define(p, r, r->schema));
	r->env = &p->env;
	TRY(gw_change_run(&p->stmt, a, decide_create, r));
	if (r->created && r->cascaded)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "installing required extension \"%s\"", x->prerequisite);
	return NULL;
}

/* ---- the statements ---- */

static bool
is_installed(struct gw_portal *p, const char *name)
{
	const struct ex_extension *x = built_in(name);

	return (x && x->always) || gw_extension_installed(p, name);
}

struct err *
gw_extension_create(struct gw_portal *p, struct gw_extension_request *r)
{
	const struct ex_extension *x = built_in(r->name);

	if (is_installed(p, r->name))
		TRY(exists(p->arena, r));
	else
		TRY(x ? install_built_in(p, r, x)
		      : gw_extension_install_scripted(p, r));
	if (!r->created && !r->required_by)
		gw_util_notice(p, ERRCODE_DUPLICATE_OBJECT,
		    "extension \"%s\" already exists, skipping", r->name);
	return NULL;
}

/* Without scripts, an extension has one version. */
static struct err *
update(struct gw_portal *p, struct gw_extension_request *r)
{
	const struct ex_extension *x = built_in(r->name);

	if (!x)
		return gw_extension_update_scripted(p, r);
	if (!is_installed(p, r->name))
		return cl_undefined(p->arena, CL_EXTENSION, str_c(r->name));
	if (r->version && strcmp(r->version, x->version) != 0)
		return gw_extension_no_path(
		    p->arena, x->name, x->version, r->version);
	gw_extension_notice_current(p, x->name, x->version);
	return NULL;
}

static struct err *
change_member(struct gw_portal *p, const struct sql_extension *stmt)
{
	struct gw_target extension, t;

	TRY(gw_target_named(p, SQL_OBJ_EXTENSION,
	    &(struct sql_name){.name = stmt->name}, &extension));
	TRY(gw_target_must_own(p, &extension));
	TRY(gw_comment_target(p, stmt->member, &t));
	if (t.part != GW_TARGET_WHOLE || !cl_can_join_extension(t.object->kind))
		return ERR(p->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "cannot add an object of this type to an extension");
	if (cl_id_is_temp(t.object->id))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a temporary object cannot be a member of an extension");
	return gw_membership_set(
	    &p->stmt, p->arena, extension.object, t.object, stmt->add);
}

struct err *
gw_util_extension(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_extension *stmt = &p->st->stmt->u.extension;
	struct gw_extension_request r = {
	    .name = stmt->name, .if_not_exists = stmt->if_not_exists};

	(void)s;
	if (stmt->member)
		return change_member(p, stmt);
	TRY(read_options(p->arena, &stmt->options, &r));
	if (gw_script_extension(&p->stmt) &&
	    !(r.if_not_exists && is_installed(p, r.name)))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "nested %s is not supported", sql_tag(p->st->stmt));
	return stmt->update ? update(p, &r) : gw_extension_create(p, &r);
}
