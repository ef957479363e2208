/* The conditions that follow from a disjunction: the conjuncts that all its
 * arms share, and what its arms require of one relation. */
#include "sql/plan/condition.h"
#include "sql/plan/plan_int.h"

#define DEPTH_MAX     16
#define CONJUNCTS_MAX 32u /* of the first arm that are sought in the others */

/* ---- common conjuncts ---- */

bool
sql_same_condition(const struct expr *x, const struct expr *y)
{
	return ex_equal(x, y) || (x->n_args == 2 && y->n_args == 2 &&
				     ex_equal(x->args[0], y->args[1]) &&
				     ex_equal(x->args[1], y->args[0]) &&
				     sql_is_hashable(x) && sql_is_hashable(y));
}

/* Whether every arm of e has the conjunct. */
static bool
requires_conjunct(const struct expr *e, const struct expr *c, unsigned depth)
{
	bool is_and = e->node == EX_AND;

	if (sql_same_condition(e, c))
		return true;
	if ((!is_and && e->node != EX_OR) || depth == DEPTH_MAX)
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (requires_conjunct(e->args[i], c, depth + 1) == is_and)
			return is_and;
	return !is_and;
}

static bool
has_condition(const struct sql_operands *all, const struct expr *e)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (sql_same_condition(all->items[i], e))
			return true;
	return false;
}

/* Removes the common conjuncts from the arms, unless one arm has no others. */
static struct expr *
without(struct arena *a, struct expr *e, const struct sql_operands *common)
{
	struct sql_operands arms = sql_operands_of(a, e, EX_OR);

	for (uint32_t i = 0; i < arms.n; i++) {
		struct sql_operands arm =
		    sql_operands_of(a, arms.items[i], EX_AND);
		uint32_t n = 0;

		for (uint32_t k = 0; k < arm.n; k++)
			if (!has_condition(common, arm.items[k]))
				arm.items[n++] = arm.items[k];
		if (n == 0)
			return e;
		arm.n = n;
		arms.items[i] = sql_operands_expr(a, &arm, EX_AND);
	}
	return sql_operands_expr(a, &arms, EX_OR);
}

struct sql_operands
sql_factor_or(struct arena *a, const struct sql_query *q, struct expr **e)
{
	struct sql_operands first, common = {0};
	struct expr *arm = *e;

	while (arm->node == EX_OR)
		arm = arm->args[0];
	first = sql_operands_of(a, arm, EX_AND);
	for (uint32_t i = 0; i < first.n && i < CONJUNCTS_MAX; i++) {
		struct expr *c = first.items[i];

		if (!requires_conjunct(*e, c, 0))
			continue;
		/* The first conjunct is tested on every pair of rows anyway. */
		if (sql_may_test_early(q, c) ||
		    (i == 0 && sql_is_hashable(c) &&
			__builtin_popcountll(sql_rels_of(q, c)) > 1))
			sql_operands_add(a, &common, c);
	}
	/* A common conjunct may be what keeps the rest of its arm from failing.
	 */
	if (common.n && sql_may_test_early(q, *e))
		*e = without(a, *e, &common);
	return common;
}

/* ---- conditions on one relation ---- */

static struct expr *
restriction(struct arena *a, const struct sql_query *q, struct expr *e,
    uint64_t rels, unsigned depth)
{
	struct sql_operands parts = {0};

	if ((e->node != EX_AND && e->node != EX_OR) || depth == DEPTH_MAX) {
		uint64_t read = sql_rels_of(q, e);

		return read && !(read & ~rels) && sql_may_test_early(q, e)
			   ? e
			   : NULL;
	}
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *part =
		    restriction(a, q, e->args[i], rels, depth + 1);
		struct sql_operands more = {0};

		if (part)
			more = sql_operands_of(a, part, e->node);
		else if (e->node == EX_OR)
			return NULL;
		for (uint32_t k = 0; k < more.n; k++)
			sql_operands_add(a, &parts, more.items[k]);
	}
	return sql_operands_expr(a, &parts, e->node);
}

struct expr *
sql_restriction_of(
    struct arena *a, const struct sql_query *q, struct expr *e, uint64_t rels)
{
	return restriction(a, q, e, rels, 0);
}
