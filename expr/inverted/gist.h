/* The operator classes of gist and spgist that inverted indexes serve.
 *
 *   range, multirange  the interval that covers the value (box.h); the empty
 *                      term for an empty value
 *   scalar             its key encoding (btree_gist, and btree_gin in gin)
 *
 * If the index has scalar columns, each interval is also stored in a group that
 * is a hash of the first one. Columns of other types have no terms. */
#ifndef EXPR_INVERTED_GIST_H
#define EXPR_INVERTED_GIST_H

#include "cluster/catalog.h"
#include "expr/expr.h"
#include "expr/inverted/terms.h"

static inline bool
ex_index_is_gist(const struct cl_index *x)
{
	return str_eq(x->method, STR("gist")) ||
	       str_eq(x->method, STR("spgist"));
}

/* Whether btree_gist has an operator class for the type. */
bool ex_gist_is_scalar(uint32_t type);
/* Whether x is a gist or spgist index, and one of its columns has terms. */
bool ex_gist_has_terms(const struct cl_index *x);
/* Makes such an index inverted. For an index without entries, from
 * CL_LEVEL_SAFETY on. */
void ex_gist_define(
    struct arena *a, const struct cl_table *t, struct cl_index *x);
/* Whether x is a gist or spgist index that takes a row although an expression
 * or the predicate has failed with e, which may be NULL. Earlier releases
 * evaluate neither, and accept such a row. It gets the posting
 * EX_POSTING_ALWAYS. */
bool ex_gist_tolerates(const struct cl_index *x, const struct err *e);
/* Maps a value that is not NULL to a number that never falls as values rise. */
uint64_t ex_gist_coordinate(struct arena *scratch, struct val v);
/* Returns the terms of row[column], which is not NULL. `row` has the values of
 * the index's columns. */
struct ex_terms ex_gist_terms(struct arena *a, const struct cl_index *x,
    const struct val *row, uint32_t column);
/* Returns the term query of `column op v`, or of `v op column` if `flipped`. */
struct ex_term_query ex_gist_query(struct arena *a, const struct cl_index *x,
    uint32_t column, const char *op, struct val v, bool flipped);
/* Takes the n arguments of an AND. If one lists the values of the first scalar
 * column, it confines the boxes to their groups. */
void ex_gist_narrow(struct arena *a, const struct cl_index *x,
    struct ex_term_query *args, uint32_t n);

#endif
