/* The catalogs and views of roles and their members. */
#include "cluster/roles.h"
#include "gateway/system/dump.h"
#include "gateway/system/information_schema/standard.h"

#define HIDDEN_PASSWORD "********"
/* A membership has no id of its own, so the rows are numbered from here. */
#define FIRST_MEMBERSHIP_OID 0x0e000000u

/* REPLICATION or BYPASSRLS, from its stored form. */
static bool
attribute(const struct cl_role *r, bool stored)
{
	return stored != (r->id == CL_ROLE_POSTGRES);
}

/* Clients of PostgreSQL 15 see a newer predefined role only if it has members.
 */
static bool
is_hidden(const struct gw_fill *f, uint32_t role)
{
	const struct cl_object *o;

	if (f->env->postgres >= 17 || !cl_is_role_of_17(role))
		return false;
	for (size_t at = 0; (o = cl_each(f->catalog, CL_ROLE, &at));)
		if (cl_role_membership(&o->u.role, role))
			return false;
	return true;
}

/* Lists the role that the key names, or else all roles; *at starts at 0. */
static const struct cl_object *
next_role(const struct gw_fill *f, size_t *at)
{
	if (!f->key)
		return cl_role_each(f->catalog, at);
	if ((*at)++)
		return NULL;
	return val_has_bytes(f->key->value.type)
		   ? cl_find_name(f->catalog, CL_ROLE, 0, f->key->value.u.s)
		   : cl_find(f->catalog, CL_ROLE, (uint32_t)f->key->value.u.i);
}

static struct err *
emit_roles(struct gw_fill *f, bool with_passwords)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = next_role(f, &at));) {
		const struct cl_role *r = &o->u.role;

		if (o->unnamed || is_hidden(f, o->id))
			continue;
		gw_set_int(f, "oid", r->id);
		gw_set_str(f, "rolname", r->name);
		gw_set_bool(f, "rolsuper", r->superuser);
		gw_set_bool(f, "rolinherit", !r->noinherit);
		gw_set_bool(f, "rolcreaterole", r->createrole);
		gw_set_bool(f, "rolcreatedb", r->createdb);
		gw_set_bool(f, "rolcanlogin", r->login);
		gw_set_bool(f, "rolreplication", attribute(r, r->replication));
		gw_set_bool(f, "rolbypassrls", attribute(r, r->bypassrls));
		gw_set_int(f, "rolconnlimit", cl_role_connection_limit(r));
		if (r->expires)
			gw_set_int(f, "rolvaliduntil", r->valid_until);
		if (!with_passwords) {
			gw_set_text(f, "rolpassword", HIDDEN_PASSWORD);
			gw_set_options(f, "rolconfig", r->settings);
		} else if (r->verifier.len) {
			gw_set_str(f, "rolpassword", r->verifier);
		}
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_roles(struct gw_fill *f)
{
	return emit_roles(f, false);
}

static struct err *
fill_authid(struct gw_fill *f)
{
	return emit_roles(f, true);
}

/* pg_dumpall 15 would write a plain GRANT, which can give the member more. */
static struct err *
check_dumped(const struct gw_fill *f, const struct cl_role *member,
    const struct cl_membership *m)
{
	if (f->env->postgres >= 17 ||
	    (!m->no_set &&
		cl_membership_inherits(member, m) != member->noinherit) ||
	    !gw_session_dumps_roles(f->session))
		return NULL;
	return err_hint(
	    ERR(f->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		"a membership of role \"%.*s\" has a SET or INHERIT "
		"option that a dump of version 15 would lose",
		STR_FMT(member->name)),
	    "Set skaidb.postgres_version = 17 for the database that pg_dumpall "
	    "connects to first, and use pg_dumpall 17.");
}

static struct err *
fill_members(struct gw_fill *f)
{
	uint32_t oid = FIRST_MEMBERSHIP_OID;
	const struct cl_object *o;

	/* The rows can be numbered only by a scan. */
	for (size_t at = 0;
	     (o = gw_wants(f, "oid") ? cl_role_each(f->catalog, &at)
				     : next_role(f, &at));)
		for (uint32_t i = 0; i < o->u.role.n_member_of; i++) {
			const struct cl_membership *m = &o->u.role.member_of[i];

			TRY(check_dumped(f, &o->u.role, m));
			gw_set_int(f, "oid", oid++);
			gw_set_int(f, "roleid", m->role);
			gw_set_int(f, "member", o->id);
			gw_set_int(f, "grantor",
			    f->env->postgres >= 17
				? cl_membership_grantor(
				      f->catalog, &o->u.role, m)
				: m->grantor);
			gw_set_bool(f, "admin_option", m->admin);
			gw_set_bool(f, "inherit_option",
			    cl_membership_inherits(&o->u.role, m));
			gw_set_bool(f, "set_option", !m->no_set);
			TRY(gw_emit(f));
		}
	return NULL;
}

static struct err *
emit_users(struct gw_fill *f, bool with_passwords)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = next_role(f, &at));) {
		const struct cl_role *r = &o->u.role;

		if (!r->login || o->unnamed)
			continue;
		gw_set_str(f, "usename", r->name);
		gw_set_int(f, "usesysid", r->id);
		gw_set_bool(f, "usecreatedb", r->createdb);
		gw_set_bool(f, "usesuper", r->superuser);
		gw_set_bool(f, "userepl", attribute(r, r->replication));
		gw_set_bool(f, "usebypassrls", attribute(r, r->bypassrls));
		if (r->expires)
			gw_set_int(f, "valuntil", r->valid_until);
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
    {GW_TABLE(1260, "pg_authid", 2842, 10057), .fill = fill_authid, .rows = 16,
	.shared = true, .restricted = true, .of_roles = true,
	.columns = "oid oid!*, rolname name!*, rolsuper bool!, "
		   "rolinherit bool!, rolcreaterole bool!, "
		   "rolcreatedb bool!, rolcanlogin bool!, "
		   "rolreplication bool!, rolbypassrls bool!, "
		   "rolconnlimit int4!, rolpassword text, "
		   "rolvaliduntil timestamptz"},
    {GW_TABLE(1261, "pg_auth_members", 2843, 10058), .fill = fill_members,
	.rows = 8, .shared = true, .of_roles = true,
	.columns = "roleid oid!, member oid!*, grantor oid!, "
		   "admin_option bool!"},
    {.oid = 12000,
	.name = "pg_roles",
	.columns =
	    "rolname name*, rolsuper bool, rolinherit bool, rolcreaterole"
	    " bool, rolcreatedb bool, rolcanlogin bool, rolreplication "
	    "bool, rolconnlimit int4, rolpassword text, rolvaliduntil "
	    "timestamptz, rolbypassrls bool, rolconfig text[], oid oid*",
	.of_roles = true,
	.fill = fill_roles,
	.rows = 8},
    {.oid = 12014,
	.name = "pg_user",
	.columns =
	    "usename name*, usesysid oid*, usecreatedb bool, usesuper bool,"
	    " userepl bool, usebypassrls bool, passwd text, valuntil "
	    "timestamptz, useconfig text[]",
	.of_roles = true,
	.fill = fill_user,
	.rows = 8},
    {.oid = 12005,
	.name = "pg_shadow",
	.columns =
	    "usename name*, usesysid oid*, usecreatedb bool, usesuper bool,"
	    " userepl bool, usebypassrls bool, passwd text, valuntil "
	    "timestamptz, useconfig text[]",
	.of_roles = true,
	.fill = fill_shadow,
	.secret = "passwd",
	.rows = 8,
	.restricted = true},
    {.oid = 12010,
	.name = "pg_group",
	.columns = "groname name, grosysid oid, grolist oid[]",
	.query = "SELECT rolname AS groname, oid AS grosysid, ARRAY(SELECT "
		 "m.member FROM pg_auth_members m WHERE m.roleid = r.oid ORDER "
		 "BY 1) AS grolist "
		 "FROM pg_roles r WHERE NOT rolcanlogin"},
    {.oid = 13325,
	.schema = INFORMATION,
	.name = "enabled_roles",
	.columns = "role_name name",
	.query = "SELECT rolname AS role_name FROM pg_roles WHERE "
		 "pg_has_role(oid, 'USAGE')"},
    {.oid = 13236,
	.schema = INFORMATION,
	.name = "applicable_roles",
	.columns = "grantee name, role_name name, is_grantable varchar",
	.query = "SELECT who.rolname AS grantee, what.rolname AS role_name, "
		 "(CASE WHEN m.admin THEN 'YES' ELSE 'NO' END)::varchar AS "
		 "is_grantable "
		 "FROM (SELECT member, roleid, admin_option AS admin FROM "
		 "pg_auth_members "
		 "UNION ALL SELECT datdba, 6171::oid, false FROM pg_database "
		 "WHERE datname = current_database()) m, "
		 "pg_roles who, pg_roles what WHERE who.oid = m.member AND "
		 "what.oid = m.roleid "
		 "AND pg_has_role(m.member, 'USAGE')"},
    {.oid = 13241,
	.schema = INFORMATION,
	.name = "administrable_role_authorizations",
	.columns = "grantee name, role_name name, is_grantable varchar",
	.query =
	    "SELECT grantee, role_name, is_grantable FROM "
	    "information_schema.applicable_roles WHERE is_grantable = 'YES'"},
};
GW_RELATIONS(roles);
