/* The type sparsevec: a vector that stores only its elements other than zero.
 *
 *   value, row  the dimensions (4), then up to 16,000 pairs of a position from
 *               0 (4) and a finite float other than zero (4). Positions ascend.
 *               All numbers are little-endian.
 *   key         bytes, which sort as the vector with all its elements does
 */
#ifndef EXPR_EXTENSION_VECTOR_SPARSE_H
#define EXPR_EXTENSION_VECTOR_SPARSE_H

#include "expr/extension/vector/vector.h"

#define EX_SPARSE_DIMS_MAX 1000000000u
/* The id of a function. The numbers are those of EX_VEC_FN. */
#define EX_SPARSE_FN(n) (2163550u + (n))

struct ex_sparse_element {
	uint32_t at;
	float x;
};

/* ---- sparse_type.c ---- */

extern const struct ex_type ex_type_def_sparsevec;

uint32_t ex_sparse_dims(struct val v);
/* Returns the number of stored elements. */
uint32_t ex_sparse_count(struct val v);
struct ex_sparse_element ex_sparse_get(struct val v, uint32_t i);
/* Appends to a value that has its dimensions. A zero is left out. */
struct err *ex_sparse_append(struct buf *b, struct ex_sparse_element e);
/* As ex_vec_make, once the dimensions have been checked. */
struct err *ex_sparse_make(
    struct arena *a, const float *elements, uint32_t n, struct val *out);

/* ---- sparse.c ---- */

extern const struct ex_funcs ex_sparse_area;

#endif
