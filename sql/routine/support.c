/* Finds the support functions of a new aggregate. */
#include "expr/resolve_parts.h"
#include "sql/access/need.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/routine/aggregate.h"
#include "sql/routine/signature.h"

#define N_ARGS_MAX (EX_AGG_ARGS_MAX + 1)

/* Resolution needs real types. Those of date stand in for the anyelement
 * family, and those of numeric for the anycompatible family. */
static const struct {
	uint32_t pseudo;
	const char *stand_in;
	bool array;
} stand_ins[] = {
    {EX_ANYELEMENT, "date", false},
    {EX_ANYNONARRAY, "date", false},
    {EX_ANYENUM, "date", false},
    {EX_ANYARRAY, "date", true},
    {EX_ANYRANGE, "daterange", false},
    {EX_ANYMULTIRANGE, "datemultirange", false},
    {EX_ANYCOMPATIBLE, "numeric", false},
    {EX_ANYCOMPATIBLENONARRAY, "numeric", false},
    {EX_ANYCOMPATIBLEARRAY, "numeric", true},
    {EX_ANYCOMPATIBLERANGE, "numrange", false},
    {EX_ANYCOMPATIBLEMULTIRANGE, "nummultirange", false},
};
#define N_STAND_INS (sizeof stand_ins / sizeof *stand_ins)

struct candidate {
	struct sql_support support;
	uint32_t declared[N_ARGS_MAX];
	bool returns_set;
};

struct lookup {
	struct arena *arena;
	const struct sql_env *env;
	const struct sql_name *name;
	const uint32_t *types;
	uint32_t n;
	uint32_t actual[N_ARGS_MAX]; /* base types and stand-ins */
	struct ex_candidates list;
};

static uint32_t
stand_in(uint32_t type)
{
	for (size_t i = 0; i < N_STAND_INS; i++) {
		uint32_t oid;

		if (stand_ins[i].pseudo != type)
			continue;
		oid = ex_type_by_name(str_c(stand_ins[i].stand_in))->oid;
		return stand_ins[i].array ? ex_type_array(oid) : oid;
	}
	return type;
}

static void
add(struct lookup *x, struct candidate c)
{
	for (uint32_t i = 0; i < x->n; i++) {
		uint32_t *type = &c.declared[i];

		*type = sql_type_declared(x->env->catalog, *type).type;
		if (*type == EX_ANYENUM && x->types[i] == EX_ANYENUM)
			*type = EX_ANYELEMENT;
		if (ex_type_is_polymorphic(x->types[i]) && *type != EX_ANY &&
		    !ex_type_is_polymorphic(*type))
			return;
	}
	for (uint32_t i = 0; i < x->list.n_list; i++)
		if (!memcmp(x->list.list[i].types, c.declared,
			x->n * sizeof *c.declared))
			return;
	memcpy(ex_candidate_add(&x->list, arena_dup(x->arena, &c, sizeof c)),
	    c.declared, x->n * sizeof *c.declared);
}

static void
add_built_in(struct lookup *x, uint32_t schema, bool yielding)
{
	const struct ex_func *f;

	for (size_t at = 0; (f = ex_func_at(at)); at++) {
		struct candidate c = {
		    {f->id, NULL, f->ret, f->strict}, {0}, f->set != NULL};

		if (f->n_args != x->n || f->variadic || f->ret == EX_ANY ||
		    strcmp(ex_member_name(f->name), x->name->name) != 0 ||
		    sql_member_schema(x->env, sql_extension_of(f)) != schema ||
		    yielding != sql_function_yields(x->env,
				    str_c(x->name->name), f->id, f->args,
				    f->n_args))
			continue;
		memcpy(c.declared, f->args, x->n * sizeof *f->args);
		add(x, c);
	}
}

static void
add_schema(struct lookup *x, uint32_t schema)
{
	const struct cl_routine *r;
	size_t at[2] = {0};

	if (schema)
		add_built_in(x, schema, false);
	while ((r = sql_routine_each(
		    x->env->catalog, schema, str_c(x->name->name), at))) {
		struct candidate c = {
		    {r->id, r, r->returns, r->strict}, {0}, r->returns_set};
		uint32_t n = 0;

		for (uint32_t k = 0; k < r->n_args; k++)
			if (cl_arg_is_input(&r->args[k]) && n++ < x->n)
				c.declared[n - 1] = r->args[k].type;
		if (n == x->n && r->form == CL_FUNCTION &&
		    (x->name->schema || sql_routine_is_visible(x->env, r)))
			add(x, c);
	}
}

static struct err *
add_candidates(struct lookup *x)
{
	const struct sql_env *env = x->env;
	const char *schema = x->name->schema;
	const struct sql_schemas path = sql_schemas_for(env, schema);

	ex_candidates_init(&x->list, x->arena, x->n);
	for (uint32_t i = 0; i < path.n; i++)
		if (schema || sql_schema_at(&path, i) != CL_SCHEMA_TEMP)
			add_schema(x, sql_schema_at(&path, i));
	for (uint32_t i = 0; i < path.n; i++)
		add_built_in(x, sql_schema_at(&path, i), true);
	if (!schema)
		return NULL;
	TRY(sql_check_database(x->arena, env, x->name));
	return sql_require_schema(
	    x->arena, env, path.n ? sql_schema_at(&path, 0) : 0);
}

static struct err *
refuse(const struct lookup *x, const char *sqlstate, const uint32_t *types,
    const char *why)
{
	struct buf b;

	buf_init(&b, x->arena);
	if (x->name->schema)
		buf_printf(&b, "%s.", x->name->schema);
	buf_printf(&b, "%s(", x->name->name);
	for (uint32_t i = 0; i < x->n; i++)
		buf_printf(&b, "%s%s", i ? ", " : "",
		    ex_type_format(x->arena, types[i], -1));
	return ERR(x->arena, sqlstate, "function %s) %s", buf_cstr(&b), why);
}

/* The pseudo-type that a polymorphic result stands in for, if any. */
static uint32_t
pseudo_result(const struct lookup *x, uint32_t type)
{
	bool polymorphic = false;

	for (uint32_t i = 0; i < x->n; i++) {
		if (x->actual[i] == type)
			return x->types[i];
		polymorphic |= ex_type_is_polymorphic(x->types[i]);
	}
	for (size_t i = 0; polymorphic && i < N_STAND_INS; i++)
		if (stand_in(stand_ins[i].pseudo) == type)
			return stand_ins[i].pseudo;
	return type;
}

struct err *
sql_support_find(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, const uint32_t *types, uint32_t n,
    struct sql_support *out)
{
	struct lookup x = {a, env, name, types, .n = n};
	struct candidate c;

	ASSERT(n <= N_ARGS_MAX);
	for (uint32_t i = 0; i < n; i++)
		x.actual[i] =
		    stand_in(sql_type_declared(env->catalog, types[i]).type);
	TRY(add_candidates(&x));
	if (ex_resolve(&x.list, x.actual) != EX_RESOLVED)
		return refuse(
		    &x, ERRCODE_UNDEFINED_FUNCTION, types, "does not exist");
	c = *(const struct candidate *)x.list.best;
	if (c.returns_set)
		return refuse(
		    &x, ERRCODE_DATATYPE_MISMATCH, types, "returns a set");
	*out = c.support;
	TRY(ex_polymorphic_resolve(a, c.declared, x.actual, n, &out->returns));
	if (ex_type_is_polymorphic(c.support.returns))
		out->returns = pseudo_result(&x, out->returns);
	for (uint32_t i = 0; i < n; i++) {
		const struct ex_func *cast = NULL;

		if (c.declared[i] != EX_ANY && c.declared[i] != x.actual[i] &&
		    ex_find_cast(
			x.actual[i], c.declared[i], EX_IMPLICIT, &cast) &&
		    cast)
			return refuse(&x, ERRCODE_DATATYPE_MISMATCH, c.declared,
			    "requires run-time type coercion");
	}
	return out->routine ? cl_require(a, env->catalog, env->role, CL_ROUTINE,
				  out->id, CL_EXECUTE)
			    : NULL;
}
