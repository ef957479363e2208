#include "sql/bind/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/roles.h"

/* Below the level, gateways must agree with those of the earlier release. */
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
		   cl_role_is_member(c, owner, env->role));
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
