#include "sql/bind/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/roles.h"

static bool
owns(const struct cl_catalog *c, uint32_t role, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o = cl_find(c, kind, id);

	return o && cl_role_is_member(c, role, cl_object_owner(c, o));
}

/* Below the level, gateways must agree with those of the earlier release. The
 * owner of the database can set its search path, and the owner of a schema in
 * the path can replace all that it contains. */
bool
sql_keeps_name(
    const struct sql_env *env, uint32_t schema, uint32_t owner, struct str name)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	const struct cl_role *r = cl_catalog_role(c, owner);

	return schema != CL_SCHEMA_TEMP &&
	       ((cluster && cluster->level < CL_FEATURE_GEOMETRY) ||
		   (r && ex_role_had_name(r, name)) ||
		   cl_role_is_member(c, owner, env->role) ||
		   owns(c, owner, CL_DATABASE, env->database) ||
		   owns(c, owner, CL_SCHEMA, schema));
}

/* A table with a column of the built-in type was not written for an earlier
 * release. */
bool
sql_type_keeps_name(
    const struct sql_env *env, const struct cl_object *o, uint32_t builtin)
{
	for (uint32_t i = 0; o->kind == CL_TABLE && i < o->u.table.n_columns;
	     i++)
		if (o->u.table.columns[i].type == builtin)
			return false;
	return sql_keeps_name(env, cl_object_parent_id(o),
	    cl_object_owner(env->catalog, o), cl_object_label(o));
}
