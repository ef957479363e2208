#include "sql/bind/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/roles.h"
#include "expr/name_settings.h"
#include "expr/resolve_parts.h"
#include "expr/routines.h"
#include "expr/upgrade/convert.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/routine/call.h"
#include "sql/routine/resolve.h"

bool
sql_prefers_user_objects(const struct sql_env *env)
{
	return ex_setting_is(env->ex, EX_PREFER_USER_OBJECTS, "on");
}

/* The owner of the routine whose text is being bound, or 0. */
static uint32_t
code_owner(const struct sql_env *env)
{
	const struct ex_routines *routines = env->ex ? env->ex->routines : NULL;

	if (env->body)
		return env->body->callable->routine->owner;
	return routines && routines->owner
		   ? routines->owner(routines, env->ex->arg)
		   : 0;
}

/* Below the level, gateways must agree with those of the earlier release. */
static bool
keeps(
    const struct sql_env *env, uint32_t owner, struct str name, uint32_t level)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_role *r = cl_catalog_role(c, owner);

	return ex_converted_level(c) < level ||
	       cl_role_is_member(c, owner, env->role) ||
	       owner == code_owner(env) ||
	       (r && env->role && ex_role_had_name(r, name, level) &&
		   !ex_setting_is(env->ex, EX_KEPT_NAMES, "off")) ||
	       sql_prefers_user_objects(env);
}

bool
sql_keeps_name(
    const struct sql_env *env, uint32_t schema, uint32_t owner, struct str name)
{
	return schema != CL_SCHEMA_TEMP &&
	       keeps(env, owner, name, CL_FEATURE_GEOMETRY);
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

/* ---- reserved names ---- */

static bool
may_take_reserved(
    const struct sql_env *env, uint32_t schema, uint32_t owner, struct str name)
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);

	/* Only a schema that the path itself lists before pg_catalog counts. */
	for (uint32_t i = 0; sql_schema_at(&path, i) != SQL_SCHEMA_CATALOG; i++)
		if (i >= path.n_first && sql_schema_at(&path, i) == schema)
			return true;
	return keeps(env, owner, name, CL_FEATURE_RESERVED_NAMES);
}

static uint32_t
base_type(const struct sql_env *env, uint32_t type)
{
	return ex_type_kind(type) == EX_KIND_DOMAIN
		   ? sql_type_declared(env->catalog, type).type
		   : type;
}

static bool
loses_to(struct arena *a, const struct sql_env *env, const struct sql_rival *r,
    const struct ex_reserved *x)
{
	uint32_t given[EX_RESERVED_ARGS_MAX], *types;
	bool same = true, exact = true;
	struct ex_candidates list;

	ex_candidates_init(&list, a, r->n);
	types = ex_candidate_add(&list, x);
	for (uint32_t i = 0; i < r->n; i++) {
		types[i] = x->args[i];
		given[i] = base_type(env, r->given[i]);
		same &= r->declared[i] == x->args[i];
		exact &= r->declared[i] == r->given[i];
	}
	if (same || exact)
		return same;
	types = ex_candidate_add(&list, r);
	for (uint32_t i = 0; i < r->n; i++)
		types[i] = base_type(env, r->declared[i]);
	switch (ex_resolve(&list, given)) {
	case EX_RESOLVED:
		return list.best == x;
	case EX_AMBIGUOUS:
		return true;
	default:
		return false;
	}
}

bool
sql_yields_to_reserved(const struct sql_env *env, const struct sql_rival *r)
{
	size_t n;
	const struct ex_reserved *x = ex_reserved_named(r->name, &n);
	bool loses = false;
	struct arena *a;

	if (!n || may_take_reserved(env, r->schema, r->owner, r->name))
		return false;
	a = arena_new(NULL, "reserved names");
	for (size_t i = 0; i < n && !loses; i++)
		loses = x[i].n == r->n && loses_to(a, env, r, &x[i]);
	arena_free(a);
	return loses;
}

bool
sql_object_yields(
    const struct sql_env *env, const struct cl_object *o, struct str name)
{
	size_t n;
	const struct ex_reserved *x = ex_reserved_named(name, &n);

	for (size_t i = 0; i < n; i++)
		if (x[i].n == EX_RESERVED_TYPE)
			return !may_take_reserved(env, cl_object_parent_id(o),
			    cl_object_owner(env->catalog, o), name);
	return false;
}
