/* What the files of expr/ share about trees. */
#ifndef EXPR_EXPR_INT_H
#define EXPR_EXPR_INT_H

#include "expr/expr.h"
#include "expr/func.h"

/* What a node keeps from one evaluation to the next. */
struct ex_site {
	struct arena *arena; /* lives as long as the tree */
	void *state;
};
struct ex_site *ex_site_new(struct arena *a);

/* The site of an EX_IN with many constants, or NULL. */
struct ex_site *ex_in_prepare(struct arena *a, const struct expr *e);
/* Evaluates e for x by the values in its site; false if e has none. */
bool ex_in_search(const struct expr *e, struct val x, struct val *out);
/* An EX_ANY_OF or EX_ALL_OF as IN or NOT IN, if it means that; else e. One with
 * a very long array gets a site instead. */
struct expr *ex_in_of_array(struct arena *a, struct expr *e);

/* Whether the last argument of a call is an EX_SPREAD. */
bool ex_spreads(const struct expr *call);
/* Replaces the last of the values of such a call by its elements. Sets *args to
 * NULL if the array is NULL and so the result is. */
struct err *ex_spread(const struct ex_ctx *ctx, const struct expr *call,
    struct val **args, uint32_t *n);

/* 42883 for a type without `=`, or without an order. */
struct err *ex_no_comparison(struct arena *a, uint32_t type, bool equality);

/* NULL when e (its args given, not looked into) is well-typed: what eval may
 * rely on; else what is wrong with it. */
const char *ex_check_node(const struct expr *e);
/* Comparison of two non-null values of one type that has an order. */
int ex_cmp(struct val x, struct val y);
bool ex_has_order(uint32_t type);
struct err *ex_too_deep(struct arena *a);

/* A value that is not NULL as its type's cast to text has it: "true", where
 * the output function says "t". */
struct err *ex_cast_text(
    const struct ex_ctx *ctx, struct val v, struct str *out);

#endif
