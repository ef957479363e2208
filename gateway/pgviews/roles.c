/* The views of roles. No role is a member of another. */
#include "gateway/pgviews/standard.h"

#define HIDDEN_PASSWORD "********"

static struct err *
emit_role(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_role *r;

	if (o->unnamed)
		return NULL;
	r = &o->u.role;
	gw_set_str(f, "rolname", r->name);
	gw_set_bool(f, "rolsuper", r->superuser);
	gw_set_bool(f, "rolinherit", true);
	gw_set_bool(f, "rolcreaterole", r->createrole);
	gw_set_bool(f, "rolcreatedb", r->createdb);
	gw_set_bool(f, "rolcanlogin", r->login);
	gw_set_bool(f, "rolreplication", r->id == CL_ROLE_POSTGRES);
	gw_set_int(f, "rolconnlimit", -1);
	gw_set_text(f, "rolpassword", HIDDEN_PASSWORD);
	gw_set_bool(f, "rolbypassrls", r->id == CL_ROLE_POSTGRES);
	gw_set_options(f, "rolconfig", r->settings);
	gw_set_int(f, "oid", r->id);
	return gw_emit(f);
}

static struct err *
fill_roles(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = gw_each_role(f->catalog, &at));)
		TRY(emit_role(f, o));
	return NULL;
}

static struct err *
emit_users(struct gw_fill *f, bool with_passwords)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_ROLE, &at));) {
		const struct cl_role *r = &o->u.role;

		if (!r->login || o->unnamed)
			continue;
		gw_set_str(f, "usename", r->name);
		gw_set_int(f, "usesysid", r->id);
		gw_set_bool(f, "usecreatedb", r->createdb);
		gw_set_bool(f, "usesuper", r->superuser);
		gw_set_bool(f, "userepl", r->id == CL_ROLE_POSTGRES);
		gw_set_bool(f, "usebypassrls", r->id == CL_ROLE_POSTGRES);
		if (!with_passwords)
			gw_set_text(f, "passwd", HIDDEN_PASSWORD);
		else if (r->verifier.len)
			gw_set_str(f, "passwd", r->verifier);
		gw_set_options(f, "useconfig", r->settings);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_user(struct gw_fill *f)
{
	return emit_users(f, false);
}

static struct err *
fill_shadow(struct gw_fill *f)
{
	return emit_users(f, true);
}

static const struct gw_relation relations[] = {
    {.oid = 12000,
	.name = "pg_roles",
	.columns = "rolname name, rolsuper bool, rolinherit bool, rolcreaterole"
		   " bool, rolcreatedb bool, rolcanlogin bool, rolreplication "
		   "bool, rolconnlimit int4, rolpassword text, rolvaliduntil "
		   "timestamptz, rolbypassrls bool, rolconfig text[], oid oid",
	.fill = fill_roles,
	.rows = 8},
    {.oid = 12014,
	.name = "pg_user",
	.columns =
	    "usename name, usesysid oid, usecreatedb bool, usesuper bool,"
	    " userepl bool, usebypassrls bool, passwd text, valuntil "
	    "timestamptz, useconfig text[]",
	.fill = fill_user,
	.rows = 8},
    {.oid = 12005,
	.name = "pg_shadow",
	.columns =
	    "usename name, usesysid oid, usecreatedb bool, usesuper bool,"
	    " userepl bool, usebypassrls bool, passwd text, valuntil "
	    "timestamptz, useconfig text[]",
	.fill = fill_shadow,
	.rows = 8,
	.restricted = true},
    {.oid = 12010,
	.name = "pg_group",
	.columns = "groname name, grosysid oid, grolist oid[]",
	.query = "SELECT rolname AS groname, oid AS grosysid, '{}' AS grolist "
		 "FROM pg_roles WHERE NOT rolcanlogin"},
    {.oid = 13325,
	.schema = INFORMATION,
	.name = "enabled_roles",
	.columns = "role_name name",
	.query = "SELECT rolname AS role_name FROM pg_roles WHERE "
		 "pg_has_role(oid, 'USAGE')"},
    {.oid = 13236,
	.schema = INFORMATION,
	.name = "applicable_roles",
	.columns = "grantee name, role_name name, is_grantable varchar"},
    {.oid = 13241,
	.schema = INFORMATION,
	.name = "administrable_role_authorizations",
	.columns = "grantee name, role_name name, is_grantable varchar"},
};
GW_RELATIONS(roles);
