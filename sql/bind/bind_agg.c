/* Calls of aggregates. */
#include "expr/resolve_int.h"
#include "sql/bind/bind_int.h"

static bool
same_agg(const struct sql_agg_call *x, const struct sql_agg_call *y)
{
	if (x->agg != y->agg || x->n_args != y->n_args ||
	    x->distinct != y->distinct || !x->filter != !y->filter ||
	    (x->filter && !ex_equal(x->filter, y->filter)))
		return false;
	for (uint32_t i = 0; i < x->n_args; i++)
		if (!ex_equal(x->args[i], y->args[i]))
			return false;
	return true;
}

/* The aggregate as a column to be, equal calls sharing one. */
struct err *
sql_add_aggregate(struct sql_bind *b, struct sql_query *q,
    const struct sql_agg_call *call, struct expr **out)
{
	uint32_t k = 0;

	while (k < q->n_aggs && !same_agg(&q->aggs[k], call))
		k++;
	if (k == SQL_COLUMNS_OUT_MAX)
		return err_at(ERR(b->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				  "too many aggregates in one query (limit %u)",
				  SQL_COLUMNS_OUT_MAX),
		    call->position);
	if (k == q->n_aggs) {
		q->aggs = arena_more(
		    b->arena, q->aggs, k, &q->aggs_cap, sizeof *q->aggs);
		q->aggs[q->n_aggs++] = *call;
	}
	q->grouped = true;
	*out = ex_column(b->arena, SQL_AGG_COL + k, call->agg->ret, -1);
	(*out)->position = call->position;
	return NULL;
}

static bool
find_nested(const struct expr *e, void *arg)
{
	int *position = arg;

	if (e->node != EX_COLUMN || e->u.col < SQL_AGG_COL)
		return false;
	*position = e->position;
	return true;
}

static struct err *
agg_allowed(struct sql_ectx *c, const struct sql_expr *e,
    struct expr *const *args, uint32_t n)
{
	int inner = 0;

	if (!c->aggs)
		return err_at(
		    ERR(c->b->arena, ERRCODE_GROUPING_ERROR,
			"aggregate functions are not allowed in %s", c->clause),
		    e->position);
	for (uint32_t i = 0; i < n; i++)
		if (sql_expr_any(args[i], find_nested, &inner))
			return err_at(
			    ERR(c->b->arena, ERRCODE_GROUPING_ERROR,
				"aggregate function calls cannot be nested"),
			    inner);
	return NULL;
}

static struct err *
agg_filter(struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	struct sql_ectx inner = *c;

	inner.aggs = false;
	inner.clause = "FILTER";
	TRY(sql_bind_expr(&inner, e, out));
	return sql_coerce_bool(c->b, *out, "FILTER", out);
}

static struct err *
agg_distinct(struct sql_ectx *c, const struct sql_agg_call *call)
{
	uint32_t type;

	if (call->n_args == 0)
		return err_at(ERR(c->b->arena, ERRCODE_UNDEFINED_FUNCTION,
				  "DISTINCT specified without arguments"),
		    call->position);
	type = call->args[0]->type;
	if (!sql_can_sort(type))
		return err_at(ERR(c->b->arena, ERRCODE_UNDEFINED_FUNCTION,
				  "could not identify an equality operator "
				  "for type %s",
				  ex_type_format(c->b->arena, type, -1)),
		    call->position);
	return NULL;
}

static struct err *
bind_agg(struct sql_ectx *c, const struct sql_expr *e, const struct ex_agg *agg,
    struct expr **args, uint32_t n, struct expr **out)
{
	const struct sql_call *call = e->u.call;
	struct sql_agg_call a = {.agg = agg,
	    .type = agg->ret,
	    .args = args,
	    .n_args = n,
	    .distinct = call->distinct,
	    .position = e->position};

	TRY(agg_allowed(c, e, args, n));
	/* Only string_agg depends on the order of its input. */
	if (call->order.n && agg->kind == EX_AGG_STRING_AGG)
		return sql_unsupported_at(
		    c->b->arena, e->position, "ORDER BY clauses of aggregates");
	for (uint32_t i = 0; i < n; i++) {
		uint32_t want = i == 0 ? agg->arg : EX_TEXT;

		if (want == EX_ANY || want == 0)
			TRY(sql_settle_text(c->b, args[i], &args[i]));
		else
			TRY(sql_coerce(
			    c->b, args[i], want, -1, EX_IMPLICIT, &args[i]));
	}
	if (call->filter)
		TRY(agg_filter(c, call->filter, &a.filter));
	if (a.distinct)
		TRY(agg_distinct(c, &a));
	return sql_add_aggregate(c->b, c->scope->query, &a, out);
}

struct err *
sql_check_plain_call(struct sql_ectx *c, const struct sql_expr *e)
{
	const struct sql_call *call = e->u.call;
	const char *what = call->star       ? NULL
			   : call->distinct ? "DISTINCT"
			   : call->order.n  ? "ORDER BY"
			   : call->filter   ? "FILTER"
			   : call->over     ? "OVER"
					    : NULL;
	struct arena *a = c->b->arena;

	if (call->star)
		return err_at(ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
				  "%s(*) specified, but %s is not an aggregate "
				  "function",
				  call->name.name, call->name.name),
		    e->position);
	if (what)
		return err_at(ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
				  "%s specified, but %s is not an aggregate "
				  "function",
				  what, call->name.name),
		    e->position);
	return NULL;
}

bool
sql_is_aggregate_call(const struct sql_expr *e, uint32_t n_args)
{
	(void)n_args;
	return e->u.call->form != SQL_CALL_FUNCTION || e->u.call->over ||
	       e->u.call->within_group ||
	       ex_agg_exists(str_c(e->u.call->name.name));
}

struct err *
sql_bind_aggregate(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	const struct sql_call *call = e->u.call;
	struct arena *a = c->b->arena;
	uint32_t *types = NEW_N(a, uint32_t, n + 1);
	const struct ex_agg *agg;
	struct err *r;

	if (call->form != SQL_CALL_FUNCTION)
		return sql_unsupported_at(a, e->position, "grouping sets");
	if (call->over)
		return sql_unsupported_at(
		    a, call->over->position, "window functions");
	if (call->within_group)
		return sql_unsupported_at(
		    a, e->position, "ordered-set aggregates");
	for (uint32_t i = 0; i < n; i++)
		types[i] = args[i]->type;
	r = ex_find_agg(a, str_c(call->name.name), types, n, call->star, &agg);
	if (r)
		return err_at(r, e->position);
	return bind_agg(c, e, agg, args, n, out);
}
