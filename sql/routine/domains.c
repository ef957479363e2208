#include "sql/routine/domains.h"

#include "expr/domain.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"

/* Polymorphic functions that return elements of their arguments. Bit i of
 * `from` is set if argument i takes part in the type of the result. */
static const struct {
	const char *name;
	unsigned from;
	bool of_element; /* the first argument may be a single value */
} passing[] = {{"array_agg", 1, true}, {"array_append", 3, false},
    {"array_cat", 3, false}, {"array_fill", 1, true},
    {"array_prepend", 3, true}, {"array_remove", 3, false},
    {"array_replace", 7, false}, {"first_value", 1, true}, {"lag", 5, true},
    {"last_value", 1, true}, {"lead", 5, true}, {"max", 1, false},
    {"min", 1, false}, {"nth_value", 1, true}, {"trim_array", 1, false},
    {"unnest", 1, false}, {"any_value", 1, true}, {"array_sample", 1, false},
    {"array_shuffle", 1, false}, {"array_sort", 1, false},
    {"array_reverse", 1, false}};

static uint32_t
of_all(struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 1; i < n; i++)
		if (es[i]->domain != es[0]->domain)
			return 0;
	return n ? es[0]->domain : 0;
}

uint32_t
sql_field_domain(struct sql_bind *b, uint32_t type, uint32_t i)
{
	struct ex_user_type t;

	return ex_user_type(b->arena, type, &t) && t.domains && i < t.shape.n
		   ? t.domains[i]
		   : 0;
}

static uint32_t
of_elements(struct expr *const *args, uint32_t n, unsigned from)
{
	for (uint32_t i = 1; i < n && from >> i; i++)
		if (from >> i & 1 &&
		    (args[i]->domain ^ args[0]->domain) & ~EX_USER_ARRAY)
			return 0;
	return args[0]->domain;
}

static uint32_t
of_call(const char *name, struct expr *const *args, uint32_t n)
{
	if (!n || !args[0] || !args[0]->domain)
		return 0;
	for (size_t i = 0; i < sizeof passing / sizeof *passing; i++)
		if (strcmp(name, passing[i].name) == 0 &&
		    (passing[i].of_element || args[0]->domain & EX_USER_ARRAY))
			return of_elements(args, n, passing[i].from);
	return 0;
}

static uint32_t
of_case(const struct sql_expr *e, struct expr *const *args, uint32_t n)
{
	for (uint32_t i = 1u + e->u.cases.operand; i < n; i += 2)
		if (args[i]->domain != args[n - 1]->domain)
			return 0;
	return e->u.cases.other ? args[n - 1]->domain : 0;
}

static uint32_t
of_node(const struct sql_expr *e, struct expr *const *args, uint32_t n)
{
	switch (e->kind) {
	case SQL_E_ARRAY:
		return n && ex_type_elem(args[0]->type) &&
			       !(args[0]->domain & EX_USER_ARRAY)
			   ? 0
			   : of_all(args, n);
	case SQL_E_COALESCE:
	case SQL_E_GREATEST:
	case SQL_E_LEAST:
		return of_all(args, n);
	case SQL_E_CASE:
		return of_case(e, args, n);
	case SQL_E_INDEX:
	case SQL_E_SLICE:
		return args[0]->domain & EX_USER_ARRAY ? args[0]->domain : 0;
	case SQL_E_OP:
		return n == 2 &&
			       (args[0]->domain | args[1]->domain) &
				   EX_USER_ARRAY &&
			       strcmp(e->u.op.name, "||") == 0
			   ? of_elements(args, n, 3)
			   : 0;
	case SQL_E_CALL:
		return e->u.call->form == SQL_CALL_FUNCTION
			   ? of_call(e->u.call->name.name, args, n)
			   : 0;
	default:
		return 0;
	}
}

uint32_t
sql_array_below(const struct cl_catalog *c, uint32_t domain)
{
	const struct cl_object *o;

	while (domain && !(domain & EX_USER_ARRAY) &&
	       (o = sql_type_object(c, domain)))
		domain = o->u.type.base.domain;
	return domain & EX_USER_ARRAY ? domain : 0;
}

uint32_t
sql_common_domain(struct sql_bind *b, uint32_t x, uint32_t y)
{
	if (x == y)
		return x;
	x = sql_array_below(b->env->catalog, x);
	y = sql_array_below(b->env->catalog, y);
	return x && x == y && sql_has_exact_types(b->arena, b->env) ? x : 0;
}

uint32_t
sql_leading_array(
    struct sql_bind *b, struct expr *const *es, uint32_t n, uint32_t type)
{
	const struct cl_catalog *c = b->env->catalog;
	uint32_t i = 0, array;

	while (i < n && es[i]->type != type)
		i++;
	if (i == n || !es[i]->domain || of_all(es, n))
		return 0;
	array = sql_array_below(c, es[i]->domain);
	return array && sql_domain_is_exact(c, array) ? array : 0;
}

/* A constant is tested only when it is stored, because nodes could not evaluate
 * a condition or an index key with the test. */
struct err *
sql_to_domain_array(struct sql_bind *b, uint32_t domain, struct expr **e)
{
	struct sql_declared to = sql_type_declared(b->env->catalog, domain);
	struct ex_collation collation = (*e)->collation;
	bool is_given = (*e)->node == EX_CONST || (*e)->node == EX_PARAM;

	if (sql_array_below(b->env->catalog, (*e)->domain) != domain) {
		TRY(sql_coerce(b, *e, to.type, to.typmod, EX_IMPLICIT, e));
		if (!is_given)
			*e = ex_domain_cast(b->arena, *e, domain);
	}
	*e = arena_dup(b->arena, *e, sizeof **e);
	(*e)->domain = domain;
	(*e)->collation = collation;
	return NULL;
}

uint32_t
sql_shared_array(struct expr *const *es, uint32_t n)
{
	return n && es[0]->domain & EX_USER_ARRAY ? of_all(es, n) : 0;
}

int32_t
sql_derived_typmod(
    struct arena *a, const struct sql_env *env, const struct sql_column_out *c)
{
	if (!c->domain || sql_written_for(a, env, SQL_RELEASE_10))
		return c->typmod;
	return sql_type_declared(env->catalog, c->domain).typmod;
}

/* A domain that is not passed on gives way to its base type, which may be an
 * array of another domain. */
uint32_t
sql_derive_domain(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n)
{
	uint32_t domain = of_node(e, args, n);
	struct expr **bases = NULL;

	for (uint32_t i = 0; !domain && i < n; i++) {
		uint32_t below =
		    args[i] && args[i]->domain
			? sql_array_below(b->env->catalog, args[i]->domain)
			: 0;

		if (!below || below == args[i]->domain)
			continue;
		/* A printed definition needs the types that a restore finds. */
		if (!sql_domain_is_exact(b->env->catalog, args[i]->domain) &&
		    !(b->env->stored && b->env->stored->trace))
			continue;
		if (!bases)
			bases = arena_dup(b->arena, args, n * sizeof *bases);
		bases[i] = arena_dup(b->arena, args[i], sizeof *args[i]);
		bases[i]->domain = below;
	}
	return bases ? of_node(e, bases, n) : domain;
}

struct expr *
sql_with_domain(struct sql_bind *b, struct expr *e, uint32_t domain)
{
	uint32_t base;

	if (!domain || e->domain || (e->node == EX_CALL && e->u.func->stored))
		return e;
	domain &= ~EX_USER_ARRAY;
	base = sql_type_object(b->env->catalog, domain)->u.type.base.type;
	if (e->type != base && ex_type_elem(e->type) != base)
		return e;
	e = arena_dup(b->arena, e, sizeof *e);
	e->domain = domain | (e->type == base ? 0 : EX_USER_ARRAY);
	return e;
}
