#include "sql/bind/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/roles.h"
#include "expr/name_settings.h"
#include "expr/routines.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/routine/resolve.h"
#include "upgrade/catalog/convert.h"

bool
sql_prefers_user_objects(const struct sql_env *env)
{
	return ex_setting_is(env->ex, EX_PREFER_USER_OBJECTS, "on");
}

/* Until then, gateways of 0.5.0 may write the same indexes, and no table has
 * been verified. So the rule of that release holds. */
static bool
awaits_raise(const struct cl_catalog *c)
{
	return ex_converted_level(c) < CL_FEATURE_OVERRIDABLE_NAMES;
}

static bool
version_lacks(const struct sql_env *env, const struct ex_new_name *x)
{
	return x->postgres > 15 && x->postgres > env->postgres &&
	       !awaits_raise(env->catalog);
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

/* The routine whose text is being bound, or NULL. */
static const struct cl_routine *
routine_of(const struct sql_env *env)
{
	const struct ex_routines *routines = env->ex ? env->ex->routines : NULL;

	if (env->body && !env->body->callable->routine->standard_body)
		return env->body->callable->routine;
	return routines && routines->running
		   ? routines->running(routines, env->ex->arg)
		   : NULL;
}

/* A definition that is being stored is still the session's text. */
static bool
is_text_for_release_11(const struct sql_env *env)
{
	struct sql_env of_session = *env;
	struct arena *a = arena_new(NULL, "setting");
	bool older;

	if (env->stored && env->stored->recording)
		of_session.stored = NULL;
	older = sql_written_for(a, &of_session, SQL_RELEASE_11);
	arena_free(a);
	return older;
}

bool
sql_counts_as_own(const struct sql_env *env, uint32_t owner)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_routine *in = routine_of(env);

	if (cl_role_is_superuser(c, owner) || sql_prefers_user_objects(env) ||
	    (in && in->owner == owner && ex_has_former_names(c, in)))
		return true;
	return cl_role_is_member(c, owner, env->role) &&
	       (awaits_raise(c) || (!in && is_text_for_release_11(env)));
}

/* The rule, for an object of this owner. x may be NULL. */
static bool
precedes(const struct sql_env *env, const struct ex_new_name *x,
    struct str name, uint32_t owner, const uint32_t *types, uint32_t n)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_routine *in;

	if (!x)
		return false;
	if (!could_predate(x, types, n))
		return version_lacks(env, x);
	if (sql_counts_as_own(env, owner))
		return true;
	in = routine_of(env);
	if (x->level <= CL_FEATURE_OVERRIDABLE_NAMES &&
	    (in ? ex_has_former_names(c, in) : awaits_raise(c)))
		return ex_role_had_name(c, owner, x, name);
	return version_lacks(env, x) ||
	       ex_is_overridable(c, env->database, x, name);
}

bool
sql_routine_precedes(const struct sql_env *env, const struct cl_routine *r,
    uint32_t id, const uint32_t *types, uint32_t n)
{
	return precedes(env, ex_new_name(EX_NAME_OF_ROUTINE, r->name, id),
	    r->name, r->owner, types, n);
}

bool
sql_function_yields(const struct sql_env *env, struct str name, uint32_t id,
    const uint32_t *types, uint32_t n)
{
	const struct ex_new_name *x = ex_new_name(EX_NAME_OF_ROUTINE, name, id);
	const struct cl_routine *r;

	for (uint32_t i = 0; x && i < env->n_path; i++)
		for (size_t at = 0; env->path[i] != CL_SCHEMA_TEMP &&
				    (r = cl_routine_each(env->catalog,
					 env->path[i], name, &at));)
			if ((!types || cl_routine_takes(r, types, n, n)) &&
			    precedes(env, x, name, r->owner, types, n))
				return true;
	return false;
}

/* A text that was stored before the built-in took its name has no note. */
bool
sql_call_yields(struct arena *a, const struct sql_env *env, struct str name,
    uint32_t id, const uint32_t *types, uint32_t n, bool now)
{
	const struct ex_new_name *x = ex_new_name(EX_NAME_OF_ROUTINE, name, id);

	if (!x || !env->stored)
		return now;
	return sql_stored_choice(env->stored,
	    str_c(arena_printf(a, "yields_%u", id)), could_predate(x, types, n),
	    now);
}

bool
sql_operator_precedes(const struct sql_env *env, const struct cl_operator *own,
    const struct ex_op *op)
{
	return precedes(env,
	    ex_new_name(EX_NAME_OF_OPERATOR, own->name, op->func), own->name,
	    own->owner, NULL, 0);
}

/* An array type counts as the type of its elements. */
static bool
has_preceding_type(const struct sql_env *env, const struct ex_new_name *x,
    uint32_t schema, struct str name)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_object *o;

	name = str_skip(name, str_has_prefix(name, STR("_")));
	o = cl_find_name(c, CL_TYPE, schema, name);
	if (!o)
		o = cl_find_relation(c, schema, name);
	return o && schema != CL_SCHEMA_TEMP &&
	       precedes(env, x, name, cl_object_owner(c, o), NULL, 0);
}

bool
sql_type_yields(const struct sql_env *env, struct str name)
{
	const struct ex_new_name *x = ex_new_name(EX_NAME_OF_TYPE, name, 0);

	if (str_eq(name, STR("xml")))
		return sql_prefers_user_objects(env);
	for (uint32_t i = 0; x && i < env->n_path; i++)
		if (has_preceding_type(env, x, env->path[i], name))
			return true;
	return false;
}

bool
sql_type_is_passed_over(
    const struct sql_env *env, uint32_t schema, struct str name)
{
	const struct ex_new_name *x = ex_new_name(EX_NAME_OF_TYPE, name, 0);

	return x && x->level && !sql_schema_is_system(schema) &&
	       !sql_precedes_catalog(env, schema) &&
	       !has_preceding_type(env, x, schema, name);
}

bool
sql_precedes_catalog(const struct sql_env *env, uint32_t schema)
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

	if (!x || x->n_args != r->n ||
	    precedes(env, x, r->name, r->owner, NULL, 0))
		return false;
	if (!memcmp(r->declared, x->args, size))
		return !sql_precedes_catalog(env, r->schema);
	return !memcmp(r->given, x->args, size);
}
