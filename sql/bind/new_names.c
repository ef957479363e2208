#include "sql/bind/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/roles.h"
#include "expr/name_settings.h"
#include "expr/op.h"
#include "expr/upgrade/convert.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"

bool
sql_prefers_user_objects(const struct sql_env *env)
{
	return ex_setting_is(env->ex, EX_PREFER_USER_OBJECTS, "on");
}

/* Gateways of earlier releases do not ask for the version. */
static bool
version_lacks(const struct sql_env *env, const struct ex_new_name *x)
{
	return x->postgres > (env->postgres_17 ? 17u : 15u) &&
	       ex_converted_level(env->catalog) >= CL_FEATURE_OVERRIDABLE_NAMES;
}

/* Whether a program from before the built-in could have these arguments. */
static bool
could_predate(const struct ex_new_name *x, const uint32_t *types, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct ex_type *t =
		    ex_type_kind(types[i]) == EX_KIND_BUILTIN
			? ex_type(types[i])
			: NULL;
		const struct ex_new_name *of_type =
		    t ? ex_new_name(EX_NAME_OF_TYPE, str_c(t->name), 0) : NULL;

		if (of_type && of_type->level >= x->level)
			return false;
	}
	return x->level != 0;
}

struct rivals {
	const struct cl_catalog *catalog;
	const struct ex_new_name *entry;
	uint32_t n, n_of_superusers;
};

static void
count(struct rivals *r, const struct cl_object *o)
{
	if (!o || !ex_competes(o, r->entry))
		return;
	r->n++;
	r->n_of_superusers +=
	    cl_role_is_superuser(r->catalog, cl_object_owner(r->catalog, o));
}

static void
count_schema(struct rivals *r, uint32_t schema, struct str name)
{
	const struct cl_catalog *c = r->catalog;
	const struct cl_operator *op;
	const struct cl_routine *f;

	for (size_t at = 0; (f = cl_routine_each(c, schema, name, &at));)
		count(r, cl_find(c, CL_ROUTINE, f->id));
	for (size_t at = 0; (op = cl_operator_each(c, schema, name, &at));)
		count(r, cl_find(c, CL_OPERATOR, op->id));
	name = str_skip(name, str_has_prefix(name, STR("_")));
	count(r, cl_find_name(c, CL_TYPE, schema, name));
	count(r, cl_find_relation(c, schema, name));
}

/* Whether the path has objects that compete with the built-in, and superusers
 * own all of them. Every role trusts those already. */
static bool
is_taken_by_superusers(
    const struct sql_env *env, const struct ex_new_name *x, struct str name)
{
	struct rivals r = {env->catalog, x, 0, 0};

	for (uint32_t i = 0; i < env->n_path; i++)
		if (env->path[i] != CL_SCHEMA_TEMP)
			count_schema(&r, env->path[i], name);
	return r.n && r.n == r.n_of_superusers;
}

/* The rule. x may be NULL. */
static bool
yields(const struct sql_env *env, const struct ex_new_name *x, struct str name,
    const uint32_t *types, uint32_t n)
{
	if (!x)
		return false;
	return version_lacks(env, x) ||
	       (could_predate(x, types, n) &&
		   (ex_is_overridable(env->catalog, env->database, x, name) ||
		       is_taken_by_superusers(env, x, name) ||
		       sql_prefers_user_objects(env)));
}

bool
sql_function_yields(const struct sql_env *env, struct str name, uint32_t id,
    const uint32_t *types, uint32_t n)
{
	return yields(
	    env, ex_new_name(EX_NAME_OF_ROUTINE, name, id), name, types, n);
}

/* A text that was stored before the built-in took its name has no note. */
bool
sql_call_yields(struct arena *a, const struct sql_env *env, struct str name,
    uint32_t id, const uint32_t *types, uint32_t n)
{
	const struct ex_new_name *x = ex_new_name(EX_NAME_OF_ROUTINE, name, id);
	const bool now = yields(env, x, name, types, n);

	if (!x || !env->stored)
		return now;
	return sql_stored_choice(env->stored,
	    str_c(arena_printf(a, "yields_%u", id)), could_predate(x, types, n),
	    now);
}

bool
sql_operator_yields(const struct sql_env *env, const struct ex_op *op)
{
	const struct str name = str_c(op->name);

	return yields(env, ex_new_name(EX_NAME_OF_OPERATOR, name, op->func),
	    name, NULL, 0);
}

bool
sql_type_yields(const struct sql_env *env, struct str name)
{
	if (str_eq(name, STR("xml")))
		return sql_prefers_user_objects(env);
	return yields(
	    env, ex_new_name(EX_NAME_OF_TYPE, name, 0), name, NULL, 0);
}

static bool
precedes_catalog(const struct sql_env *env, uint32_t schema)
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);

	for (uint32_t i = 0; sql_schema_at(&path, i) != SQL_SCHEMA_CATALOG; i++)
		if (sql_schema_at(&path, i) == schema)
			return true;
	return false;
}

bool
sql_loses_to_implied(const struct sql_env *env, const struct sql_rival *r)
{
	const struct ex_new_name *x = ex_new_name(EX_NAME_IMPLIED, r->name, 0);
	const size_t size = r->n * sizeof *r->given;

	if (!x || x->n_args != r->n || yields(env, x, r->name, NULL, 0))
		return false;
	if (!memcmp(r->declared, x->args, size))
		return !precedes_catalog(env, r->schema);
	return !memcmp(r->given, x->args, size);
}
