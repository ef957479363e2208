/* Installs and updates an extension from its files. Each script is one step:
 * the extension's object gets the new version, and then the script runs. */
#include "expr/extension/extension.h"
#include "gateway/commands/extension/extension.h"
#include "gateway/commands/target.h"
#include "gateway/schema/depend.h"
#include "gateway/session/nested.h"
#include "gateway/worker/access.h"
#include "sql/bind/system.h"

#define REQUIREMENT_DEPTH_MAX 32u

/* ---- required extensions ---- */

static struct err *
install_required(
    struct gw_portal *p, const struct gw_extension_request *r, const char *name)
{
	struct gw_extension_request required = {.name = name,
	    .schema = r->schema,
	    .if_not_exists = true,
	    .cascade = true,
	    .required_by = r};
	uint32_t depth = 0;

	for (const struct gw_extension_request *q = r; q;
	     q = q->required_by, depth++)
		if (strcmp(q->name, name) == 0)
			return ERR(p->arena, ERRCODE_INVALID_RECURSION,
			    "cyclic dependency detected between extensions "
			    "\"%s\" and \"%s\"",
			    name, r->name);
	if (depth > REQUIREMENT_DEPTH_MAX)
		return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "required extensions are nested more than %u deep",
		    REQUIREMENT_DEPTH_MAX);
	gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "installing required extension \"%s\"", name);
	TRY(gw_extension_create(p, &required));
	gw_extension_catch_up(p);
	return NULL;
}

static bool
has_name(const struct gw_extension_names *list, struct str name)
{
	for (uint32_t i = 0; i < list->n; i++)
		if (str_eq(list->items[i], name))
			return true;
	return false;
}

/* Lists the required extensions in r->def. plpgsql has no object. */
static struct err *
meet_requirements(struct gw_portal *p, struct gw_extension_request *r,
    const struct gw_control *c)
{
	uint32_t *required = NEW_N(p->arena, uint32_t, c->required.n + 1);
	uint32_t *unmovable = NEW_N(p->arena, uint32_t, c->required.n + 1);

	r->def.required = required;
	r->def.unmovable = unmovable;
	r->def.n_required = r->def.n_unmovable = 0;
	for (uint32_t i = 0; i < c->required.n; i++) {
		const char *name = arena_cstr(p->arena, c->required.items[i]);
		const struct cl_object *o;

		if (strcmp(name, "plpgsql") == 0)
			continue;
		if (r->cascade && !gw_extension_installed(p, name))
			TRY(install_required(p, r, name));
		o = gw_extension_installed(p, name);
		if (!o)
			return gw_extension_missing(p->arena, str_c(name),
			    !p->st->stmt->u.extension.update);
		required[r->def.n_required++] = o->id;
		if (has_name(&c->no_relocate, str_c(name)))
			unmovable[r->def.n_unmovable++] = o->id;
	}
	return NULL;
}

/* ---- steps ---- */

struct step {
	struct gw_extension_request *request;
	const struct gw_script *script;
	bool overtaken; /* another transaction has changed the extension */
};

static struct err *
decide_step(struct gw_change *ch, void *arg)
{
	struct step *s = arg;
	struct gw_extension_request *r = s->request;
	const struct cl_object *old = NULL;
	struct cl_object o = {.kind = CL_EXTENSION, .u.extension = r->def};
	struct cl_extension *x = &o.u.extension;

	TRY(cl_ddl_need(ch->ddl, CL_FEATURE_SQL_EXTENSIONS));
	if (s->script->from) {
		old = cl_find(ch->catalog, CL_EXTENSION, r->def.id);
		ch->nothing = !old || !str_eq(old->u.extension.version,
					  str_c(s->script->from));
	} else {
		TRY(gw_extension_check_new(ch, r));
	}
	s->overtaken = ch->nothing;
	if (s->overtaken)
		return NULL;
	if (old) {
		o = *old;
	} else {
		const struct ex_extension *built_in =
		    ex_extension_named(x->name);

		if (built_in)
			TRY(gw_extension_admit_members(
			    ch, r->env, built_in, x));
		r->def.id = o.id = x->id = cl_ddl_ids(ch->ddl, 1);
		o.comment = str_c(s->script->control.comment);
	}
	x->version = str_c(s->script->to);
	x->relocatable = s->script->control.relocatable;
	x->required = r->def.required;
	x->n_required = r->def.n_required;
	x->unmovable = r->def.unmovable;
	x->n_unmovable = r->def.n_unmovable;
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	(old ? cl_ddl_replace : cl_ddl_create)(ch->ddl, &o);
	return NULL;
}

/* Only the first step can be overtaken: afterwards the transaction holds the
 * extension. */
static struct err *
run_steps(struct gw_portal *p, struct gw_extension_request *r,
    struct gw_scripts scripts, bool *overtaken)
{
	for (uint32_t i = 0; i < scripts.n; i++) {
		struct step s = {r, &scripts.items[i], false};

		TRY(meet_requirements(p, r, &s.script->control));
		TRY(gw_change_run(&p->stmt, p->arena, decide_step, &s));
		*overtaken = s.overtaken;
		if (s.overtaken)
			break;
		TRY(gw_script_run(p, r->def.id, s.script));
	}
	return NULL;
}

/* Finds every error that needs no script to run. */
static struct err *
prepare(struct gw_portal *p, const struct gw_package *package,
    struct gw_version_path path, bool install, struct gw_scripts *out)
{
	TRY(gw_package_scripts(
	    &p->stmt, p->arena, package->name, path, install, out));
	TRY(gw_need(p->stmt.worker, p->arena,
	    package->bundled ? GW_NEED_BUNDLED_EXTENSION
			     : GW_NEED_SQL_EXTENSION));
	for (uint32_t i = 0; i < out->n; i++)
		TRY(gw_script_authorize(p, package->name, &out->items[i]));
	return gw_nested_enter(p->session, p->arena);
}

static struct err *
open_package(struct gw_portal *p, struct gw_extension_request *r,
    struct gw_package **out)
{
	TRY(gw_package_open(&p->stmt, p->arena, r->name, out));
	if (!r->version)
		r->version = (*out)->control.default_version;
	if (!r->version)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "version to install must be specified");
	return gw_check_version_name(p->arena, str_c(r->version));
}

/* ---- CREATE ---- */

/* The schema that a control file names is no member, since other extensions may
 * share it. */
static struct err *
provide_schema(struct gw_portal *p, const char *name)
{
	const struct gw_schema_def def = {.database = p->env.database,
	    .owner = gw_session_info(p->session).role,
	    .name = str_c(name),
	    .if_not_exists = true};
	bool created;

	if (sql_schema_id(p->env.catalog, def.database, def.name))
		return NULL;
	TRY(gw_may(&p->stmt, p->arena, CL_DATABASE, def.database, CL_CREATE));
	TRY(gw_check_schema_name(p->arena, name));
	TRY(gw_ddl_create_schema(&p->stmt, p->arena, &def, &created));
	gw_extension_catch_up(p);
	return NULL;
}

struct err *
gw_extension_install_scripted(
    struct gw_portal *p, struct gw_extension_request *r)
{
	struct gw_version_path path;
	struct gw_package *package;
	struct gw_scripts scripts;
	bool overtaken = false;
	const char *fixed;

	TRY(open_package(p, r, &package));
	path = gw_install_path(p->arena, &package->versions, r->version);
	if (!path.n)
		return gw_extension_no_path(
		    p->arena, r->name, NULL, r->version);
	TRY(prepare(p, package, path, true, &scripts));
	fixed = scripts.items[0].control.schema;
	if (fixed && r->schema && !r->cascade && strcmp(fixed, r->schema) != 0)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "extension \"%s\" must be installed in schema \"%s\"",
		    r->name, fixed);
	if (fixed)
		TRY(provide_schema(p, fixed));
	TRY(gw_extension_define(p, r, fixed ? fixed : r->schema));
	r->env = &p->env;
	return run_steps(p, r, scripts, &overtaken);
}

/* ---- UPDATE ---- */

struct err *
gw_extension_update_scripted(
    struct gw_portal *p, struct gw_extension_request *r)
{
	const struct cl_object *extension;
	struct gw_package *package;

	/* An update that has waited for another one starts from its result. */
	while ((extension = gw_extension_installed(p, r->name))) {
		const char *from =
		    arena_cstr(p->arena, extension->u.extension.version);
		struct gw_version_path path;
		struct gw_scripts scripts;
		bool overtaken = false;

		r->def = (struct cl_extension){.id = extension->id};
		TRY(gw_target_must_own(
		    p, &(struct gw_target){.object = extension}));
		TRY(open_package(p, r, &package));
		if (strcmp(from, r->version) == 0) {
			gw_extension_notice_current(p, r->name, from);
			return NULL;
		}
		path = gw_update_path(
		    p->arena, &package->versions, from, r->version);
		if (!path.n)
			return gw_extension_no_path(
			    p->arena, r->name, from, r->version);
		TRY(prepare(p, package, path, false, &scripts));
		TRY(run_steps(p, r, scripts, &overtaken));
		if (!overtaken)
			return NULL;
		TRY(gw_stmt_check(&p->stmt, p->arena));
		gw_extension_catch_up(p);
	}
	return cl_undefined(p->arena, CL_EXTENSION, str_c(r->name));
}
