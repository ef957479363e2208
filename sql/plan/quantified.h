/* Reduces an inequality under ANY or ALL to one comparison with the least or
 * the greatest value. The result may be false in place of NULL, so it serves
 * only as a condition. */
#ifndef SQL_PLAN_QUANTIFIED_H
#define SQL_PLAN_QUANTIFIED_H

#include "expr/expr.h"

struct sql_quantified {
	const struct expr *test;
	bool all, greatest, has_null;
	struct val bound; /* NULL until a value is added */
};

/* Returns false unless `test` is an inequality in the order of its type. */
bool sql_quantified_begin(
    struct sql_quantified *c, const struct expr *test, bool all);
/* Returns whether v has become c->bound. The caller then keeps its bytes. */
bool sql_quantified_add(struct sql_quantified *c, struct val v);
struct expr *sql_quantified_end(
    struct arena *a, const struct sql_quantified *c, struct expr *left);
/* Reduces an EX_ANY_OF or EX_ALL_OF over a constant array, or returns e. */
struct expr *sql_quantified_array(struct arena *a, struct expr *e);

/* Returns the built-in `left = right` if an array can hold the values of its
 * right side; else NULL. */
const struct ex_func *sql_array_equality(uint32_t left, uint32_t right);
/* Returns `left = ANY (array)`, for types that have such an equality. */
struct expr *sql_equals_any(
    struct arena *a, struct expr *left, struct val array);

#endif
