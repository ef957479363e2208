/* ALTER ROLE ... SET and ALTER DATABASE ... SET, and their RESET. */
#include "cluster/postgres_version.h"
#include "expr/name_settings.h"
#include "expr/new_names.h"
#include "gateway/commands/access/role_commands.h"
#include "gateway/schema/ddl_settings.h"
#include "gateway/schema/version.h"
#include "gateway/session/identity.h"
#include "gateway/settings/settings_info.h"
#include "gateway/worker/access.h"
#include "upgrade/catalog/reach.h"

static struct err *
find_role(struct gw_portal *p, const struct sql_alter_set *x, uint32_t *id)
{
	const struct gw_session *s = p->session;
	const char *name = x->role;
	const struct cl_object *me =
	    cl_find(p->env.catalog, CL_ROLE, gw_session_info(s).role);
	const struct cl_object *o =
	    !x->special ? cl_find_name(p->env.catalog, CL_ROLE, 0, str_c(name))
	    : strcmp(name, "session_user") == 0
		? cl_find(p->env.catalog, CL_ROLE, gw_identity_session_role(s))
		: me;

	if (strncmp(name, "pg_", 3) == 0)
		return err_detail(ERR(p->arena, ERRCODE_RESERVED_NAME,
				      "role name \"%s\" is reserved", name),
		    "Cannot alter reserved roles.");
	if (!o)
		return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
		    "role \"%s\" does not exist", name);
	*id = o->id;
	if (gw_session_info(s).superuser)
		return NULL;
	if (gw_role_rules_17(p) && o != me)
		return gw_role_may_manage(p->arena, p->env.catalog,
		    gw_session_info(s).role, &o->u.role, "alter");
	if (o->u.role.superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to alter superusers");
	if (o == me || (me && me->u.role.createrole))
		return NULL;
	return ERR(
	    p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE, "permission denied");
}

static struct err *
find_key(struct gw_portal *p, const struct sql_alter_set *x,
    struct gw_defaults_key *key)
{
	const struct cl_object *o;

	if (!x->role && !x->database)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "ALTER ROLE ALL without IN DATABASE is not supported");
	if (x->role)
		TRY(find_role(p, x, &key->role));
	if (!x->database)
		return NULL;
	o = cl_find_name(p->env.catalog, CL_DATABASE, 0, str_c(x->database));
	if (!o)
		return ERR(p->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "database \"%s\" does not exist", x->database);
	key->database = o->id;
	return x->role ? NULL
		       : gw_must_own(&p->stmt, p->arena, o->u.database.owner,
			     "database", o->u.database.name);
}

/* Some parameters must be the same for all roles in a database. They affect
 * access, so only superusers choose them. */
static struct err *
check_database_wide(
    struct gw_portal *p, struct gw_defaults_key key, const char *name)
{
	if (key.role)
		return ERR(p->arena, ERRCODE_CANT_CHANGE_RUNTIME_PARAM,
		    "parameter \"%s\" cannot be set for a role", name);
	if (!gw_session_info(p->session).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to set parameter \"%s\"", name);
	return NULL;
}

static struct err *
set_overridable(
    struct gw_portal *p, struct gw_defaults_key key, const char *value)
{
	TRY(check_database_wide(p, key, EX_OVERRIDABLE_NAMES));
	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_OVERRIDABLE_NAMES));
	if (!str_eq(ex_overridable_names(p->env.catalog, key.database),
		str_c(value ? value : "")))
		gw_warn_of_stored_results(&p->stmt, p->arena, p->env.catalog,
		    ex_reach_of_rivals(p->arena, p->env.catalog, false),
		    key.database);
	return gw_ddl_set_default(
	    &p->stmt, p->arena, key, EX_OVERRIDABLE_NAMES, value);
}

static struct err *
prepare_version(struct gw_portal *p, uint32_t database, uint32_t version)
{
	TRY(gw_check_database_version(
	    p->arena, p->env.catalog, database, version));
	gw_warn_of_version(
	    &p->stmt, p->arena, p->env.catalog, database, version);
	return NULL;
}

static struct err *
set_version(struct gw_portal *p, struct gw_defaults_key key, const char *value)
{
	uint32_t version =
	    value ? gw_version_named(str_c(value))
		  : cl_cluster_postgres(cl_catalog_cluster(p->env.catalog));

	TRY(check_database_wide(p, key, CL_VERSION_SETTING));
	if (!version)
		return err_hint(
		    ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			"invalid value for parameter \"%s\": \"%s\"",
			CL_VERSION_SETTING, value),
		    "Available values: 15, 17, 18.");
	TRY(gw_need(p->stmt.worker, p->arena,
	    version < 18 ? GW_NEED_VERSION_SETTING : GW_NEED_POSTGRES_18));
	TRY(prepare_version(p, key.database, version));
	return gw_ddl_set_default(
	    &p->stmt, p->arena, key, CL_VERSION_SETTING, value);
}

/* A raise has stored this list, and without it names would change their
 * meaning. */
static bool
decides_names(struct str name)
{
	return str_ieq(name, STR(EX_OVERRIDABLE_NAMES));
}

struct err *
gw_util_set_default(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_alter_set *x = &p->st->stmt->u.alter_set;
	struct gw_defaults_key key = {0};
	const char *name = x->set.name, *value = NULL;
	struct err *e;

	TRY(find_key(p, x, &key));
	switch (x->set.kind) {
	case SQL_SET_RESET_ALL:
		if (!key.role && key.database && gw_session_info(s).superuser)
			TRY(prepare_version(p, key.database,
			    cl_cluster_postgres(
				cl_catalog_cluster(p->env.catalog))));
		return gw_ddl_reset_defaults(&p->stmt, p->arena, key,
		    gw_session_info(s).superuser ? decides_names
						 : gw_setting_needs_superuser);
	case SQL_SET_VALUE:
		TRY(gw_setting_text(p->arena, name, &x->set.args, &value));
		break;
	case SQL_SET_CURRENT:
		TRY(gw_util_current_value(s, p->arena, name, &value));
		break;
	case SQL_SET_DEFAULT:
	case SQL_SET_RESET:
		break;
	default:
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this form of SET cannot be stored as a default for a role "
		    "or database");
	}
	if (str_ieq(str_c(name), STR(CL_VERSION_SETTING)))
		return set_version(p, key, value);
	if (str_ieq(str_c(name), STR(EX_OVERRIDABLE_NAMES)))
		return set_overridable(p, key, value);
	e = gw_setting_validate(gw_session_settings(s), p->arena, name, value);
	if (e)
		return gw_session_excuse(s, p->arena, name, e);
	if (gw_setting_name(gw_session_settings(s), name))
		name = gw_setting_name(gw_session_settings(s), name);
	return gw_ddl_set_default(&p->stmt, p->arena, key, name, value);
}
