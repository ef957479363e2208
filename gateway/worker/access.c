#include "gateway/worker/access.h"

#include "cluster/roles.h"

struct err *
gw_may(const struct gw_stmt *s, struct arena *a, enum cl_kind kind, uint32_t id,
    uint32_t privileges)
{
	return cl_require(a, s->catalog, s->as_role, kind, id, privileges);
}

struct err *
gw_may_look(const struct gw_stmt *s, struct arena *a, const char *view)
{
	if (cl_role_may_monitor(s->catalog, s->as_role))
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied for view %s", view);
}

bool
gw_owns(const struct gw_stmt *s, uint32_t database, uint32_t owner)
{
	return cl_role_has_privileges_in(
	    s->catalog, database, s->as_role, owner);
}

struct err *
gw_must_own(const struct gw_stmt *s, struct arena *a, uint32_t owner,
    const char *what, struct str name)
{
	if (gw_owns(s, 0, owner))
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be owner of %s %.*s", what, STR_FMT(name));
}

struct err *
gw_may_create_temp(const struct gw_stmt *s, struct arena *a, uint32_t database)
{
	const struct cl_object *o = cl_find(s->catalog, CL_DATABASE, database);

	if (cl_may(s->catalog, s->as_role, CL_DATABASE, database, CL_TEMPORARY))
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied to create temporary tables in database \"%.*s\"",
	    STR_FMT(o ? o->u.database.name : STR_NONE));
}

struct err *
gw_may_create_database(const struct gw_stmt *s, struct arena *a)
{
	const struct cl_object *o = cl_find(s->catalog, CL_ROLE, s->as_role);

	if (!s->as_role || (o && o->u.role.createdb))
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied to create database");
}

struct err *
gw_may_connect(struct arena *a, const struct cl_catalog *c, uint32_t role,
    const struct cl_database *db)
{
	if (cl_may(c, role, CL_DATABASE, db->id, CL_CONNECT))
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		"permission denied for database \"%.*s\"", STR_FMT(db->name)),
	    "User does not have CONNECT privilege.");
}
