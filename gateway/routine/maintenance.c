#include "gateway/routine/maintenance.h"

#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/options.h"
#include "cluster/roles.h"
#include "expr/agg/agg.h"
#include "expr/extension/extension.h"
#include "gateway/routine/routine.h"
#include "gateway/schema/ddl_settings.h"
#include "gateway/session/identity.h"
#include "gateway/session/internal.h"
#include "gateway/session/nested.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_base.h"
#include "gateway/settings/settings_info.h"
#include "gateway/settings/settings_saved.h"
#include "sql/bind/system.h"

#define PATH "search_path"

struct maintenance {
	struct gw_maintenance shared; /* first */
	struct gw_session *session;
	const struct cl_catalog *catalog;
	/* The roles behind the statement that lack the owner's privileges, or
	 * 0. The upgrader acts for everybody. */
	uint32_t callers[3];
	bool any_caller;
	/* The catalog version and the path that gw_maintenance_check passed. */
	uint64_t checked_catalog, checked_path;
	/* Its first error, which the owner's code may have caught. */
	struct err *refusal;
	struct arena *arena;
};

static bool
is_trusted(
    const struct maintenance *m, const struct cl_catalog *c, uint32_t role)
{
	return cl_role_has_privileges_in(
	    c, m->shared.database, role, m->shared.owner);
}

/* ---- the owner's settings ---- */

static bool
is_path(const char *name)
{
	return str_ieq(str_c(name), STR(PATH));
}

/* Limits, logging, planner switches and the connection's properties stay the
 * caller's. */
static bool
changes_results(const char *name)
{
	static const char *const names[] = {"array_nulls", "backslash_quote",
	    "bytea_output", "DateStyle", "default_text_search_config",
	    "extra_float_digits", "IntervalStyle", "lc_monetary", "lc_numeric",
	    "lc_time", "quote_all_identifiers",
	    "restrict_nonsystem_relation_kind", "row_security", PATH,
	    "skaidb.compatibility_level", "skaidb.database_qualifiers",
	    "TimeZone", "xmlbinary", "xmloption"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (str_ieq(str_c(name), str_c(names[i])))
			return true;
	/* Custom parameters, and those of extensions. */
	return strchr(name, '.') &&
	       !str_has_prefix(str_c(name), STR("skaidb.")) &&
	       !gw_setting_needs_superuser(str_c(name));
}

/* As at a login, a stored value that has become invalid is skipped. */
static void
set_default(const struct maintenance *m, struct arena *a,
    bool (*selects)(const char *name), const char *name, const char *value)
{
	if (selects(name))
		(void)gw_setting_set(gw_session_settings(m->session), a, name,
		    value, GW_SET_DEFAULT);
}

static struct gw_saved_settings *
take_defaults(const struct maintenance *m, struct arena *a,
    bool (*selects)(const char *name))
{
	struct gw_settings *settings = gw_session_settings(m->session);
	const struct gw_defaults_key keys[] = {{m->shared.database, 0},
	    {0, m->shared.owner}, {m->shared.database, m->shared.owner}};
	struct ex_setting same = {
	    PATH, gw_setting_save(settings, a, PATH), true, true};
	struct gw_saved_settings *saved;
	struct str list, name, value;
	uint32_t n;
	const struct gw_base_value *base = gw_base_values(
	    gw_session_worker(m->session), a, m->shared.database, &n);

	/* Outside a block, this begins the settings' transaction. */
	(void)gw_session_setting(m->session, a, &same);
	saved = gw_settings_set_aside(settings, a, selects);
	for (uint32_t i = 0; i < n; i++)
		set_default(m, a, selects, base[i].name, base[i].value);
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		for (list = gw_defaults_of(a, m->catalog, keys[i]);
		     cl_options_next(&list, &name, &value);)
			set_default(m, a, selects, arena_cstr(a, name),
			    arena_cstr(a, value));
	return saved;
}

/* The path of a trusted caller that has chosen none: the owner's schemas, and
 * then those that every role searches. */
static struct gw_saved_settings *
extend_path(const struct maintenance *m, struct arena *a)
{
	struct gw_settings *settings = gw_session_settings(m->session);
	const char *common = arena_strdup(a, gw_setting_get(settings, PATH));
	struct gw_saved_settings *saved = take_defaults(m, a, is_path);
	const char *own = gw_setting_get(settings, PATH);

	if (*common && strcmp(own, common) != 0)
		set_default(m, a, is_path, PATH,
		    *own ? arena_printf(a, "%s, %s", own, common) : common);
	return saved;
}

/* ---- the roles that have chosen the session's settings ---- */

static bool
trusts_ev(void *arg, uint32_t role)
{
	struct maintenance *m = arg;

	if (is_trusted(m, m->catalog, role))
		return true;
	m->callers[0] = role;
	return false;
}

enum choice {
	SESSION_SETTINGS,
	EXTENDED_PATH,
	OWNER_PATH,
	OWNER_SETTINGS,
};

static enum choice
choose(struct maintenance *m, struct arena *a, bool shared_with_caller)
{
	struct gw_session *s = m->session;
	const struct gw_settings *settings = gw_session_settings(s);
	const struct gw_maintenance *outer = gw_identity_maintenance(s);
	const uint32_t role = gw_session_info(s).role;
	const uint32_t others[] = {
	    gw_identity_caller(s), gw_identity_session_role(s)};

	if (outer && outer->owner == m->shared.owner &&
	    outer->database == m->shared.database &&
	    outer->definer == m->shared.definer)
		return SESSION_SETTINGS;
	/* The upgrader sets a path only after it has found the writers'. */
	m->any_caller = gw_session_upgrades(s);
	if (m->any_caller)
		return gw_setting_save(settings, a, PATH) ? SESSION_SETTINGS
							  : OWNER_SETTINGS;
	for (size_t i = 0; i < 2; i++)
		if (!is_trusted(m, m->catalog, others[i]))
			m->callers[i + 1] = others[i];
	if (!trusts_ev(m, role))
		return OWNER_SETTINGS;
	/* An extension's script has a path of its own. */
	if (gw_session_stmt(s)->ops->extension)
		return SESSION_SETTINGS;
	if (m->shared.definer && !gw_routine_path_is_trusted(
				     s, !m->callers[1] && !outer, trusts_ev, m))
		return OWNER_PATH;
	return role == m->shared.owner || shared_with_caller ||
		       gw_setting_is_personal(settings, PATH)
		   ? SESSION_SETTINGS
		   : EXTENDED_PATH;
}

static void
follow_settings(struct gw_session *s, struct sql_env *env)
{
	const struct gw_derived *d =
	    gw_settings_derived(gw_session_settings(s));

	gw_session_settings_changed(s);
	gw_identity_renew_path(s, env);
	env->skips_temp = gw_identity_maintenance(s);
	env->refuses_policies = !d->row_security;
	env->no_pushdown |= !d->pushdown;
}

static struct err *
maintain(struct arena *a, struct sql_env *env, const struct cl_table *t,
    bool shared_with_caller, gw_owner_action *action, void *arg)
{
	struct gw_session *s = gw_session_of(env->ex->arg);
	struct gw_maintenance *outer = gw_identity_maintenance(s);
	struct maintenance m = {.session = s,
	    .catalog = env->catalog,
	    .shared = {.owner = t->owner,
		.database = t->database,
		.definer = gw_identity_definer(s)}};
	const enum choice choice = choose(&m, a, shared_with_caller);
	const bool no_pushdown = env->no_pushdown;
	const struct gw_saved_settings *saved;
	struct arena *own;
	struct err *e;

	if (choice == SESSION_SETTINGS) {
		/* The environment may be older than an outer call. */
		follow_settings(s, env);
		return action(arg);
	}
	m.arena = a;
	own = arena_new(a, "maintenance");
	saved = choice == EXTENDED_PATH
		    ? extend_path(&m, own)
		    : take_defaults(&m, own,
			  choice == OWNER_PATH ? is_path : changes_results);
	if (choice != EXTENDED_PATH)
		gw_identity_set_maintenance(s, &m.shared);
	follow_settings(s, env);
	e = action(arg);
	if (choice != EXTENDED_PATH)
		gw_identity_set_maintenance(s, outer);
	gw_settings_take_back(gw_session_settings(s), own, saved);
	follow_settings(s, env);
	env->no_pushdown = no_pushdown;
	arena_free(own);
	/* The upgrader compares the results, and can try other paths. */
	return m.refusal && !m.any_caller ? m.refusal : e;
}

struct err *
gw_maintain(struct arena *a, struct sql_env *env, const struct cl_table *t,
    gw_owner_action *action, void *arg)
{
	return maintain(a, env, t, false, action, arg);
}

struct err *
gw_maintain_with_caller(struct arena *a, struct sql_env *env,
    const struct cl_table *t, gw_owner_action *action, void *arg)
{
	return maintain(a, env, t, true, action, arg);
}

/* ---- the caller's objects on the owner's path ---- */

static bool
belongs_to_caller(const struct maintenance *m, const struct cl_catalog *c,
    const struct cl_object *o)
{
	const uint32_t owner = cl_object_owner(c, o);
	bool found = m->any_caller;

	for (size_t i = 0; i < sizeof m->callers / sizeof *m->callers; i++)
		found |=
		    m->callers[i] && cl_role_is_member_in(c, m->shared.database,
					 m->callers[i], owner);
	return found && !is_trusted(m, c, owner);
}

/* The kind that stands for all those among which a name is looked up, or 0 if
 * code cannot use the object. A relation also names a type. */
static enum cl_kind
name_space(const struct cl_object *o)
{
	switch (o->kind) {
	case CL_TABLE:
	case CL_VIEW:
	case CL_SEQUENCE:
		return CL_TYPE;
	case CL_TYPE:
	case CL_ROUTINE:
	case CL_OPERATOR:
	case CL_COLLATION:
	case CL_TS_CONFIG:
	case CL_TS_DICTIONARY:
		return o->kind;
	default:
		return 0;
	}
}

static bool
is_on_path(const struct sql_env *env, uint32_t from, uint32_t schema)
{
	while (from < env->n_path && env->path[from] != schema)
		from++;
	return from < env->n_path;
}

/* A routine or operator with better argument types wins from any position of
 * the path. Other objects win only from a schema before pg_catalog. */
static bool
rivals_built_in(const struct cl_object *o, bool precedes_catalog)
{
	const struct str name = cl_object_label(o);
	const struct ex_func *f;
	const struct ex_agg *g;
	const struct ex_op *op;
	bool found = false;

	for (size_t i = 0; o->kind == CL_OPERATOR && (op = ex_op_at(i)); i++)
		found |= str_eq(name, str_c(ex_member_name(op->name)));
	for (size_t i = 0; o->kind == CL_ROUTINE && (f = ex_func_at(i)); i++)
		found |= str_eq(name, str_c(ex_member_name(f->name)));
	for (size_t i = 0; o->kind == CL_ROUTINE && (g = ex_agg_at(i)); i++)
		found |= str_eq(name, str_c(ex_member_name(g->name)));
	if (o->kind == CL_OPERATOR || o->kind == CL_ROUTINE)
		return found || ex_type_by_name(name);
	return precedes_catalog &&
	       (name_space(o) != CL_TYPE || ex_type_by_name(name) ||
		   str_has_prefix(name, STR("pg_")));
}

/* The database's owner can change the default path, and so take the schema of
 * the intended object off it. */
static bool
rivals_stored(const struct maintenance *m, const struct sql_env *env,
    const struct cl_object *o)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_object *db = cl_find(c, CL_DATABASE, env->database), *x;
	const bool anywhere = db && belongs_to_caller(m, c, db);

	for (size_t at = 0;
	     (x = cl_each_with_name(c, cl_object_label(o), &at));)
		if (name_space(x) == name_space(o) &&
		    str_eq(cl_object_label(x), cl_object_label(o)) &&
		    cl_object_database(c, x) == env->database &&
		    (anywhere || is_on_path(env, 0, cl_object_parent_id(x))) &&
		    !belongs_to_caller(m, c, x))
			return true;
	return false;
}

static struct err *
check_schema(const struct maintenance *m, struct arena *a,
    const struct sql_env *env, uint32_t i)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_CHILDREN, env->path[i], &at));) {
		if (o->unnamed || !name_space(o) || !belongs_to_caller(m, c, o))
			continue;
		if (rivals_stored(m, env, o) ||
		    rivals_built_in(o, is_on_path(env, i, SQL_SCHEMA_CATALOG)))
			return err_hint(
			    ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
				"%s \"%.*s.%.*s\" could replace another object "
				"in code that runs as the table's owner",
				cl_object_noun(o),
				STR_FMT(sql_schema_name(c, env->path[i])),
				STR_FMT(cl_object_label(o))),
			    "Rename it, take its schema off the owner's "
			    "search_path, or run the command as the owner.");
	}
	return NULL;
}

static struct err *
check_path(
    const struct maintenance *m, struct arena *a, const struct sql_env *env)
{
	if (env->database != m->shared.database)
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "running another role's functions for a "
				    "table of another database is not "
				    "supported"),
		    "Connect to the table's database.");
	for (uint32_t i = 0; i < env->n_path; i++)
		TRY(check_schema(m, a, env, i));
	return NULL;
}

struct err *
gw_maintenance_check(struct arena *a, const struct sql_env *env)
{
	struct gw_session *s = gw_session_of(env->ex->arg);
	struct maintenance *m =
	    (struct maintenance *)gw_identity_maintenance(s);
	struct err *e;

	if (!m || (m->checked_catalog == cl_catalog_version(env->catalog) &&
		      m->checked_path == gw_session_names_version(s)))
		return NULL;
	e = check_path(m, a, env);
	if (e && !m->refusal)
		m->refusal = err_copy(m->arena, e);
	if (e)
		return e;
	m->checked_catalog = cl_catalog_version(env->catalog);
	m->checked_path = gw_session_names_version(s);
	return NULL;
}
