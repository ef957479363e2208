#include "expr/inverted/postfix.h"

#include "base/mutate.h"

/* Part of the limit is left to the condition around the query. */
#define DEPTH_MAX (EX_TERM_DEPTH_MAX - 9)

static void
add_argument(
    struct arena *a, struct ex_term_operand *to, struct ex_term_query q)
{
	to->q.args =
	    arena_more(a, to->q.args, to->q.n_args, &to->cap, sizeof q);
	to->q.args[to->q.n_args++] = q;
}

static uint32_t
count_arguments(enum ex_term_op op, const struct ex_term_operand *x)
{
	return x->q.op == op ? x->q.n_args : 1;
}

void
ex_term_apply(struct arena *a, enum ex_term_op op, struct ex_term_operand *x,
    struct ex_term_operand y)
{
	uint32_t x_depth = x->depth + (x->q.op != op);
	uint32_t y_depth = y.depth + (y.q.op != op);
	uint32_t depth = x_depth > y_depth ? x_depth : y_depth;

	if (x->q.op == EX_TERM_ANY || y.q.op == EX_TERM_ANY ||
	    depth > DEPTH_MAX ||
	    (x->q.n_args > EX_TERM_NODES_MAX / 2 &&
		mutate("long_query_has_no_terms"))) {
		if (op == EX_TERM_OR)
			*x = (struct ex_term_operand){.q.op = EX_TERM_ANY};
		else if (x->q.op == EX_TERM_ANY)
			*x = y;
		return;
	}
	/* Copying the shorter list keeps a chain from taking quadratic time. */
	if (count_arguments(op, &y) > count_arguments(op, x)) {
		struct ex_term_operand shorter = *x;

		*x = y;
		y = shorter;
	}
	if (x->q.op != op) {
		struct ex_term_query first = x->q;

		*x = (struct ex_term_operand){.q.op = op};
		add_argument(a, x, first);
	}
	if (y.q.op != op)
		add_argument(a, x, y.q);
	for (uint32_t i = 0; y.q.op == op && i < y.q.n_args; i++)
		add_argument(a, x, y.q.args[i]);
	x->depth = depth;
}
