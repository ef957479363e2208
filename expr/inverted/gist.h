/* The operator classes of gist, spgist and brin that inverted indexes serve.
 *
 *   range, multirange  the interval that covers the value (box.h); the empty
 *                      term for an empty value
 *   scalar             its key encoding (btree_gist, btree_gin, brin, spgist)
 *
 * If the index has scalar columns, each interval is also stored in a group that
 * is a hash of the first one. classes.h has further classes. */
#ifndef EXPR_INVERTED_GIST_H
#define EXPR_INVERTED_GIST_H

#include "cluster/catalog.h"
#include "expr/expr.h"
#include "expr/inverted/terms.h"

/* The three methods share their terms. */
static inline bool
ex_index_is_gist(const struct cl_index *x)
{
	return str_eq(x->method, STR("gist")) ||
	       str_eq(x->method, STR("spgist")) ||
	       str_eq(x->method, STR("brin"));
}

/* Whether btree_gist has an operator class for the type. */
bool ex_gist_is_scalar(uint32_t type);
/* Whether the only term of the column is its value's key encoding. */
bool ex_gist_column_is_scalar(const struct cl_index *x, uint32_t column);
/* Gives a gist, spgist or brin index the entries that a feature level allows.
 * It must be empty, or about to be rebuilt. */
void ex_gist_define(struct arena *a, const struct cl_table *t, uint32_t level,
    struct cl_index *x);
/* Whether rebuilding such an index at the latest level gives entries to columns
 * that have none. */
bool ex_gist_lacks_entries(const struct cl_index *x);
/* Whether x is such an index, and takes a row although an expression
 * or the predicate has failed with e, which may be NULL. Earlier releases
 * evaluate neither, and accept such a row. It gets the posting
 * EX_POSTING_ALWAYS. Gateways refuse new ones above compatibility level 11. */
bool ex_gist_tolerates(const struct cl_index *x, const struct err *e);
/* The same for any such index. */
bool ex_gist_tolerates_error(const struct err *e);
/* Whether x is such an index, has entries, and evaluates anything. */
static inline bool
ex_gist_may_tolerate(const struct cl_index *x)
{
	return x->inverted && x->n_inputs && ex_index_is_gist(x);
}
/* Maps a value that is not NULL to a number that never falls as values rise. */
uint64_t ex_gist_coordinate(struct arena *scratch, struct val v);
/* Returns the terms of row[column], which is not NULL. `row` has the values of
 * the index's columns. */
struct ex_terms ex_gist_terms(struct arena *a, const struct cl_index *x,
    const struct val *row, uint32_t column);
/* Returns the term query of `column op v`, or of `v op column` if `flipped`. */
struct ex_term_query ex_gist_query(struct arena *a, const struct cl_index *x,
    uint32_t column, const char *op, struct val v, bool flipped);
/* Returns the term query for the values of a scalar column from *low to *high,
 * which have its type. NULL is no limit. */
struct ex_term_query ex_gist_between(struct arena *a, uint32_t column,
    const struct val *low, const struct val *high);
/* Takes the n arguments of an AND. If one lists the values of the first scalar
 * column, it confines the boxes to their groups. */
void ex_gist_narrow(struct arena *a, const struct cl_index *x,
    struct ex_term_query *args, uint32_t n);

#endif
