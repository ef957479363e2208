/* Builds a term query from operators in postfix order, as tsquery and query_int
 * store them. The query is shallow, but may have any number of nodes. */
#ifndef EXPR_INVERTED_POSTFIX_H
#define EXPR_INVERTED_POSTFIX_H

#include "base/arena.h"
#include "expr/inverted/terms.h"

/* An operand on the caller's stack. For a leaf, only `q` is set. */
struct ex_term_operand {
	struct ex_term_query q;
	uint32_t depth, cap;
};

/* Makes *x the AND or OR of x and y. Chains of one operator become flat. */
void ex_term_apply(struct arena *a, enum ex_term_op op,
    struct ex_term_operand *x, struct ex_term_operand y);

#endif
