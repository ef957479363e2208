/* A condition prepared for testing many rows.
 *
 * Its *simple* conjuncts compare columns with constants, lists or each other,
 * or are ANDs and ORs of such tests. They cannot fail, are tested first, and
 * can be applied to vectors. The other conjuncts follow in their order. The
 * result is that of ex_test, except that fewer conjuncts may be evaluated. */
#ifndef EXPR_PUSHDOWN_FILTER_H
#define EXPR_PUSHDOWN_FILTER_H

#include "expr/expr.h"

struct ex_filter;
struct ex_vector;

/* The condition must outlive the filter. Only one thread may use it at a time.
 */
struct ex_filter *ex_filter_new(struct arena *a, const struct expr *cond);
/* The columns of ctx->row must have the types that the condition expects. */
struct err *ex_filter_test(
    const struct ex_filter *f, const struct ex_ctx *ctx, bool *out);

/* Some rows of vectors, in rising order. */
struct ex_selection {
	const struct ex_vector *const *columns;
	uint16_t *rows;
	uint32_t n;
};
/* Keeps the rows that pass the simple conjuncts. */
void ex_filter_select(
    const struct ex_filter *f, struct arena *scratch, struct ex_selection *s);
/* Whether it has no other conjuncts. */
bool ex_filter_is_simple(const struct ex_filter *f);
/* Tests only those other conjuncts. */
struct err *ex_filter_test_rest(
    const struct ex_filter *f, const struct ex_ctx *ctx, bool *out);

/* As ex_encode, but conjuncts `integer column IN (many constants)` take a byte
 * or two for each value. For nodes of CL_FEATURE_SCAN_OPTIONS. */
void ex_filter_encode(struct buf *b, const struct expr *cond);
/* Decodes either form; safe on any bytes. *weaker reads the same columns, and
 * holds for all rows that pass: it has IS NOT NULL in place of such lists. */
struct err *ex_filter_decode(struct arena *a, struct str bytes,
    const struct ex_filter **out, struct expr **weaker);
/* As ex_filter_new, for some conjuncts of *weaker, with their lists put back.
 */
struct ex_filter *ex_filter_of_part(
    struct arena *a, const struct expr *part, const struct ex_filter *whole);

/* Whether the condition is true exactly if an integer, date or timestamp column
 * lies between *min and *max, both included. */
bool ex_filter_range(
    const struct expr *cond, uint32_t *column, int64_t *min, int64_t *max);

/* Whether values of the type are integers in u.i, compared as such. */
bool ex_is_int_ordered(uint32_t type);

#endif
