/* Collects terms, for the postings of a value or for a term query. */
#ifndef EXPR_INVERTED_TERM_SET_H
#define EXPR_INVERTED_TERM_SET_H

#include "expr/inverted/terms.h"

struct ex_term_set {
	struct arena *arena;
	struct ex_term *list; /* in any order, and with duplicates */
	uint32_t n, cap;
	struct buf term; /* the caller writes the next term here */
};

struct ex_term_set ex_term_set_new(struct arena *a);
/* Adds s->term, and empties it. */
void ex_term_set_add(struct ex_term_set *s);
/* Sorts the list in place, and returns its distinct terms. */
struct ex_terms ex_term_set_distinct(const struct ex_term_set *s);
/* Returns the query that the column has all the terms (EX_TERM_AND) or one of
 * them (EX_TERM_OR). */
struct ex_term_query ex_term_set_query(
    const struct ex_term_set *s, enum ex_term_op op, uint32_t column);

#endif
