#include "sql/plan/simplify.h"

#include "expr/lenient.h"
#include "expr/property.h"
#include "sql/plan/goal.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/quantified.h"
#include "sql/plan/session_use.h"
#include "sql/plan/timing.h"
#include "sql/rewrite/replace.h"
#include "sql/rewrite/truth_test.h"

#define DEPTH_MAX 16u

static struct expr *
with_argument(struct arena *a, const struct expr *written, struct expr *e,
    uint32_t i, struct expr *arg)
{
	if (arg == e->args[i])
		return e;
	if (e == written) {
		e = arena_dup(a, e, sizeof *e);
		e->args = arena_dup(a, e->args, e->n_args * sizeof *e->args);
	}
	e->args[i] = arg;
	return e;
}

/* ---- CASE and COALESCE ---- */

/* Returns the arm that constants select for all rows, or else e. */
static struct expr *
chosen_arm(struct arena *a, struct expr *e)
{
	uint32_t i = 0, n = e->n_args;

	if (e->node == EX_COALESCE && n > 1) {
		for (; i + 1 < n && e->args[i]->node == EX_CONST; i++)
			if (!e->args[i]->u.con.null)
				return e->args[i];
		return i + 1 == n ? e->args[i] : e;
	}
	if (e->node != EX_CASE)
		return e;
	while (i + 1 < n && sql_is_never_true(e->args[i]))
		i += 2;
	if (i + 1 < n)
		return e->args[i]->node == EX_CONST ? e->args[i + 1] : e;
	return i < n ? e->args[i] : ex_const(a, val_null(e->type));
}

/* Returns the column or constant that e comes down to, perhaps behind a cast.
 * Any other expression stays, because an index may have it as written. */
static struct expr *
plain_value(struct sql_exec *x, struct expr *e, unsigned depth)
{
	struct expr *arm;

	if (!e->n_args || depth == DEPTH_MAX)
		return e;
	if (e->n_args == 1) {
		arm = with_argument(
		    x->arena, e, e, 0, plain_value(x, e->args[0], depth + 1));
		return arm != e && sql_behind_cast(e) ? sql_fold(x, arm) : e;
	}
	arm = chosen_arm(x->arena, e);
	if (arm == e || arm->type != e->type)
		return e;
	arm = plain_value(x, arm, depth + 1);
	return !arm->n_args || (sql_behind_cast(arm) && !arm->args[0]->n_args)
		   ? arm
		   : e;
}

/* ---- negation ---- */

/* Only in a total order is `NOT a < b` the same as `a >= b`. */
static const struct ex_func *
opposite_comparison(struct arena *a, const struct expr *e)
{
	static const char pairs[][3] = {"=", "<>", "<", ">=", ">", "<="};
	const char *op = sql_op_name(e->u.func);
	const struct ex_func *f;

	for (uint32_t i = 0; op && i < 2; i++)
		if (!sql_can_sort(e->args[i]->type) ||
		    ex_type_is_record(e->args[i]->type))
			return NULL;
	for (size_t i = 0; op && i < sizeof pairs / sizeof *pairs; i++)
		if (strcmp(op, pairs[i]) == 0 &&
		    !ex_find_op(a, str_c(pairs[i ^ 1]), e->args[0]->type,
			e->args[1]->type, &f) &&
		    f->args[0] == e->u.func->args[0] &&
		    f->args[1] == e->u.func->args[1])
			return f;
	return NULL;
}

static struct expr *
negated(struct arena *a, struct expr *e)
{
	return ex_op(a, EX_NOT, EX_BOOL, arena_dup(a, &e, sizeof e), 1);
}

/* Returns NOT e without a NOT at its top, or NULL. */
static struct expr *
opposite(struct arena *a, const struct expr *e)
{
	const struct ex_func *f;
	struct expr **args;

	switch (e->node) {
	case EX_NOT:
		return e->args[0];
	case EX_AND:
	case EX_OR:
		args = NEW_N(a, struct expr *, e->n_args);
		for (uint32_t i = 0; i < e->n_args; i++)
			args[i] = negated(a, e->args[i]);
		return ex_op(a, e->node == EX_OR ? EX_AND : EX_OR, EX_BOOL,
		    args, e->n_args);
	case EX_IS_NULL:
	case EX_IS_NOT_NULL:
		if (ex_type_is_record(e->args[0]->type))
			return NULL;
		return ex_op(a,
		    e->node == EX_IS_NULL ? EX_IS_NOT_NULL : EX_IS_NULL,
		    EX_BOOL, e->args, 1);
	case EX_CALL:
		f = opposite_comparison(a, e);
		return f ? ex_call(a, f, e->args, 2) : NULL;
	default:
		return NULL;
	}
}

/* ---- conditions ---- */

static struct expr *
with_plain_operands(struct sql_exec *x, struct expr *written)
{
	struct expr *e = written;

	for (uint32_t i = 0; i < 2; i++)
		e = with_argument(
		    x->arena, written, e, i, plain_value(x, e->args[i], 0));
	/* This is what `a = coalesce($1, a)` leaves if $1 is NULL. */
	if (e != written && ex_equal(e->args[0], e->args[1]) &&
	    sql_is_hashable(e) && !ex_type_is_record(e->args[0]->type))
		return ex_op(x->arena, EX_IS_NOT_NULL, EX_BOOL, e->args, 1);
	return e;
}

static bool
binds_values(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_LET || e->node == EX_ANY_OF ||
	       e->node == EX_ALL_OF;
}

static struct err *
put_value(struct expr *e, void *arg, struct expr **out)
{
	const struct expr *let = arg;

	*out = e->node == EX_BOUND ? let->args[e->u.col] : NULL;
	return NULL;
}

/* Returns the body of an EX_LET if its values are constants, or else e. */
static struct expr *
without_let(struct sql_exec *x, struct expr *e)
{
	struct sql_rewrite how = {.before = put_value, .arg = e};
	struct expr *body = e->args[e->n_args - 1];

	for (uint32_t i = 0; i + 1 < e->n_args; i++)
		if (e->args[i]->node != EX_CONST)
			return e;
	if (sql_expr_any(body, binds_values, NULL))
		return e;
	return sql_fold_condition(x, sql_rewritten(x->arena, body, &how));
}

struct expr *
sql_simplify_top(struct sql_exec *x, struct expr *e)
{
	bool wanted;
	struct expr *inner = sql_truth_test(e, &wanted);

	if (e->node == EX_LET)
		return without_let(x, e);
	if (e->node == EX_ANY_OF || e->node == EX_ALL_OF)
		return sql_quantified_array(x->arena, e);
	if (inner && inner->n_args) {
		inner = wanted ? inner : opposite(x->arena, inner);
		return inner ? inner : e;
	}
	return e->node == EX_CALL && e->n_args == 2 && !sql_sub_of(e)
		   ? with_plain_operands(x, e)
		   : chosen_arm(x->arena, e);
}

static bool
is_junction(const struct expr *e)
{
	return e->node == EX_AND || e->node == EX_OR;
}

static bool
is_mixed(const struct expr *e, void *arg)
{
	return sql_is_mixed(*(const struct sql_query **)arg, e);
}

/* The planner takes an exposed AND or OR apart, so no operand may rely on
 * another to keep it from failing. */
static bool
may_expose(const struct sql_query *q, const struct expr *e)
{
	if (!is_junction(e))
		return !q || !sql_expr_any(e, is_mixed, &q);
	return q ? sql_may_test_early(q, e) : ex_tree_is(e, EX_INFALLIBLE);
}

static struct expr *
simplify(struct sql_exec *x, const struct sql_query *q, struct expr *written,
    unsigned depth)
{
	struct expr *e = written;

	if (depth == DEPTH_MAX || ex_is_lenient(e) || sql_is_hint(e))
		return e;
	if (!is_junction(e)) {
		e = sql_simplify_top(x, e);
		return e != written && may_expose(q, e)
			   ? simplify(x, q, e, depth + 1)
			   : written;
	}
	for (uint32_t i = 0; i < e->n_args; i++)
		e = with_argument(x->arena, written, e, i,
		    simplify(x, q, e->args[i], depth + 1));
	return e;
}

struct expr *
sql_simplify_condition(
    struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct expr *simple = simplify(x, q, e, 0);

	return simple == e ? e : sql_fold_condition(x, simple);
}

/* ---- ORDER BY ---- */

static bool
is_parameter_or_null(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_PARAM || (e->node == EX_CONST && e->u.con.null);
}

static bool
is_always_null(const struct expr *e, unsigned depth)
{
	if (e->node == EX_CONST)
		return e->u.con.null && e->position >= 0;
	if (e->node != EX_CALL || !e->u.func->strict || e->u.func->stored ||
	    depth == DEPTH_MAX)
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (is_always_null(e->args[i], depth + 1))
			return true;
	return false;
}

static bool
may_simplify_key(const struct expr *e)
{
	return e->n_args &&
	       (e->node == EX_CASE ||
		   sql_expr_any(e, is_parameter_or_null, NULL)) &&
	       !sql_has_subquery(e);
}

static bool
may_simplify_order(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_sort; i++)
		if (may_simplify_key(q->outs[q->sort[i].out].expr))
			return true;
	return false;
}

/* A trial run knows its query by its address. */
const struct sql_query *
sql_simplify_order(struct sql_exec *x, const struct sql_query *q)
{
	struct sql_query *copy;

	if (!may_simplify_order(q) || x->plan->nested.n_searches ||
	    q->n_distinct_on || q->n_ties || x->trial ||
	    sql_observes_own_effects(x->plan) || sql_has_volatile_output(q))
		return q;
	copy = arena_dup(x->arena, q, sizeof *q);
	copy->outs = arena_dup(x->arena, q->outs, q->n_outs * sizeof *q->outs);
	copy->sort = NEW_N(x->arena, struct sql_sort_key, q->n_sort);
	copy->n_sort = 0;
	for (uint32_t i = 0; i < q->n_sort; i++) {
		struct expr **e = &copy->outs[q->sort[i].out].expr;

		if (may_simplify_key(*e)) {
			*e = plain_value(x, sql_fold(x, *e), 0);
			if (!q->returns_sets && is_always_null(*e, 0))
				*e = ex_const(x->arena, val_null((*e)->type));
		}
		if ((*e)->node != EX_CONST)
			copy->sort[copy->n_sort++] = q->sort[i];
	}
	return copy;
}
