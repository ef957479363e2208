/* Codes: the entries of hnsw and ivfflat indexes (doc/internals/vectors.md).
 *
 * A code has one byte for each element of a vector that was normalized, padded
 * to a multiple of 64 dimensions and rotated. It gives a confidence interval
 * for the vector's distance from any other. Format 1 (golden vectors in
 * expr/t/vector_test.c), with little-endian numbers:
 *
 *   format (1) dimensions (2) norm, scale of the signs, scale, error (floats)
 *   the level of each element (1)
 *
 * The code of NULL is empty. A vector whose norm is 0 or extreme has only the
 * first three fields, with a norm of 0 or infinity. */
#ifndef EXPR_EXTENSION_VECTOR_CODE_H
#define EXPR_EXTENSION_VECTOR_CODE_H

#include "cluster/catalog.h"
#include "expr/extension/vector/vector.h"

/* Keeps the sums of a block within 16 bits. */
#define EX_CODE_DIMS_MAX   4096u
#define EX_CODE_BLOCK_ROWS 32u

/* Whether the index is of a kind that has codes, and for which distance. */
bool ex_code_metric(const struct cl_index *x, enum ex_vec_metric *metric);
/* Returns the code of a vector, which may be NULL. */
struct str ex_code_of(struct arena *a, struct val v);

/* ---- searching ---- */

/* Returns the term of EX_TERM_NEAREST: the width of the intervals in standard
 * deviations, then the elements of v, all as little-endian floats. It is empty
 * if codes cannot tell the distances from v. */
struct str ex_code_term(struct arena *a, struct val v, double width);

struct ex_code_query;
/* Safe on any bytes; returns NULL unless ex_code_term could have made them. */
const struct ex_code_query *ex_code_query_new(
    struct arena *a, enum ex_vec_metric metric, struct str term);

/* Both are infinite for a distance that is NULL or NaN. */
struct ex_code_interval {
	double low, high;
};
/* Safe on any bytes, which give an unbounded interval if they are malformed. */
struct ex_code_interval ex_code_interval(
    const struct ex_code_query *q, struct str code);

/* A block has only the signs of up to 32 codes, laid out for a fast test. Its
 * contents depend on nothing of the query but its dimensions. */
size_t ex_code_block_size(const struct ex_code_query *q);
uint32_t ex_code_query_dims(const struct ex_code_query *q);
/* Puts a code into a block, which is aligned for floats and initially zero. */
void ex_code_block_put(
    const struct ex_code_query *q, void *block, uint32_t row, struct str code);
/* Returns a bit for each row whose distance may be within the limit. */
uint32_t ex_code_block_test(
    const struct ex_code_query *q, const void *block, double limit);

#endif
