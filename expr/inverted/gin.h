/* The operator classes of gin that inverted indexes serve: the terms of arrays,
 * jsonb and tsvector, and the term queries of their operators.
 *
 *   array     the key encoding of each element; the empty term if there is none
 *   jsonb     'P' and a hash of the path and value of each scalar; except in
 *             jsonb_path_ops, also 'K' and each name that ? finds
 *   tsvector  each lexeme */
#ifndef EXPR_INVERTED_GIN_H
#define EXPR_INVERTED_GIN_H

#include "cluster/catalog.h"
#include "expr/expr.h"
#include "expr/inverted/terms.h"

/* Whether the values of a gin index's column have terms. */
bool ex_gin_has_terms(const struct cl_index_column *c);
/* Computes the terms of a value that is not NULL, in `a`. Their counts and the
 * length mean nothing. */
struct err *ex_gin_terms(struct arena *a, const struct cl_index_column *c,
    struct val v, struct ex_terms *out);
/* Returns the term query of a call with two arguments: the index's column
 * `column` at position `side`, and a constant. */
struct ex_term_query ex_gin_query(struct arena *a, const struct cl_index *index,
    uint32_t column, const struct expr *call, uint32_t side);

#endif
