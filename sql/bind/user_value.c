#include "sql/bind/user_value.h"

#include "expr/domain.h"
#include "expr/range/range.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"

struct err *
sql_cast_declared(struct sql_bind *b, struct expr *e,
    const struct sql_declared *to, struct expr **out)
{
	struct err *r =
	    sql_coerce(b, e, to->type, to->typmod, EX_EXPLICIT, out);

	if (r && to->domain && err_is(r, ERRCODE_CANNOT_COERCE) &&
	    !sql_is_row(e))
		r->message = arena_printf(b->arena, "cannot cast type %s to %s",
		    ex_type_format(b->arena, e->type, -1),
		    ex_type_format(b->arena, to->domain, -1));
	TRY(r);
	if (to->domain) {
		*out = ex_domain_cast(b->arena, *out, to->domain);
	} else if ((*out)->domain) {
		*out = arena_dup(b->arena, *out, sizeof **out);
		(*out)->domain = 0;
	}
	return NULL;
}

static bool
coerces(const struct expr *e, uint32_t type, enum ex_coercion how)
{
	const struct ex_func *f;

	return e->type == EX_UNKNOWN || ex_find_cast(e->type, type, how, &f) ||
	       (sql_is_row(e) && ex_type_is_record(type));
}

/* A range takes two bounds and optionally their brackets as text; a multirange
 * takes any number of ranges. */
static struct err *
construct(struct sql_bind *b, const struct sql_expr *call, uint32_t type,
    struct expr **args, struct expr **out)
{
	bool multi = ex_type_kind(type) == EX_KIND_MULTIRANGE;
	uint32_t each = multi ? ex_multirange_range(type)
			      : ex_range_subtype(b->arena, type);
	uint32_t n = call->n_args;

	if (!multi && n != 2 && n != 3)
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		if (!coerces(
			args[i], multi || i < 2 ? each : EX_TEXT, EX_IMPLICIT))
			return NULL;
	for (uint32_t i = 0; i < n; i++)
		TRY(sql_coerce(b, args[i], multi || i < 2 ? each : EX_TEXT, -1,
		    EX_IMPLICIT, &args[i]));
	*out = sql_call_of(b, multi ? EX_FN_MAKE_MULTIRANGE : EX_FN_MAKE_RANGE,
	    type, args, n, call->position);
	return NULL;
}

struct err *
sql_bind_type_call(struct sql_bind *b, const struct sql_expr *call,
    struct expr **args, uint32_t n, struct expr **out)
{
	const struct sql_typename name = {.name = call->u.call->name};
	struct sql_declared to;
	enum ex_type_kind kind;

	*out = NULL;
	ASSERT(n == call->n_args);
	if (call->u.call->arg_names || call->u.call->variadic ||
	    sql_type_find(b->arena, b->env, &name, &to))
		return NULL;
	kind = ex_type_kind(to.domain ? to.domain : to.type);
	if ((kind == EX_KIND_RANGE || kind == EX_KIND_MULTIRANGE) &&
	    !ex_type_elem(to.type))
		TRY(construct(b, call, to.type, args, out));
	if (*out || n != 1 || kind == EX_KIND_BUILTIN ||
	    kind == EX_KIND_COMPOSITE || kind == EX_KIND_TABLE_ROW ||
	    !coerces(args[0], to.type, EX_EXPLICIT))
		return NULL;
	return sql_cast_declared(b, args[0], &to, out);
}
