/* The types vector and halfvec of the extension vector.
 *
 *   value, row  1 to 16,000 finite elements, each a little-endian IEEE 754
 *               number of 4 bytes (vector) or 2 bytes (halfvec)
 *   key         bytes: for each element a big-endian integer of the same width
 *               that sorts as the number does
 */
#ifndef EXPR_EXTENSION_VECTOR_VECTOR_H
#define EXPR_EXTENSION_VECTOR_VECTOR_H

#include "expr/agg/agg.h"
#include "expr/extension/extension.h"
#include "expr/type_impl.h"

#define EX_VEC_DIMS_MAX 16000u
#define EX_VEC_SPACES   " \t\n\r\v\f"

enum ex_vec_metric {
	EX_VEC_L2,
	EX_VEC_INNER, /* the negative inner product */
	EX_VEC_COSINE,
	EX_VEC_L1
};

/* The id of a function that both types have. That of a distance operator has
 * its metric as the number. */
#define EX_VEC_FN(type, n) (2163400u + ((type) == EX_HALFVEC) * 50u + (n))

/* Whether e calls one of the distance operators of the two types. */
static inline bool
ex_vec_is_distance(const struct expr *e)
{
	return e->node == EX_CALL && e->n_args == 2 && !e->u.func->stored &&
	       e->u.func->id - EX_VEC_FN(e->args[0]->type, 0) <= EX_VEC_L1;
}

static inline size_t
ex_vec_width(uint32_t type)
{
	return type == EX_HALFVEC ? 2 : 4;
}

static inline uint32_t
ex_vec_dims(struct val v)
{
	return (uint32_t)(v.u.s.len / ex_vec_width(v.type));
}

/* ---- vector_type.c ---- */

extern const struct ex_type ex_type_def_vector, ex_type_def_halfvec;

/* Whether the bytes are a value of the type. */
bool ex_vec_is_valid(uint32_t type, struct str bytes);
float ex_vec_get(struct val v, uint32_t i);
/* Returns all elements, in `a`. */
float *ex_vec_floats(struct arena *a, struct val v);
/* Returns the nearest element of the type, which may be infinite. */
float ex_vec_round(uint32_t type, float x);
/* Appends an element to a value that is being made, if the type can hold it. */
struct err *ex_vec_append(struct buf *b, uint32_t type, float x);
/* The same for the number at *at in `text`. It passes the spaces around it. */
struct err *ex_vec_read_element(
    struct buf *b, uint32_t type, struct str text, const char **at);
struct err *ex_vec_typmod_in(struct arena *a, uint32_t type,
    const int32_t *args, size_t n, int32_t *out);
/* Sets *out, whose type stays. Fails for a number that the type cannot hold. */
struct err *ex_vec_make(
    struct arena *a, const float *elements, uint32_t n, struct val *out);
/* Fails unless a value may have so many dimensions. */
struct err *ex_vec_check_dims(struct arena *a, uint32_t type, int64_t n);
/* Fails unless the two numbers of dimensions are equal. */
struct err *ex_vec_check_expected(struct arena *a, uint32_t want, uint32_t n);

/* ---- vector.c ---- */

struct err *ex_vec_check_same(
    struct arena *a, uint32_t type, uint32_t n, uint32_t other);
/* 22003, for an infinite result of arithmetic. */
struct err *ex_vec_overflow(struct arena *a);

/* ---- vector_agg.c ---- */

extern const struct ex_agg ex_vec_aggs[4];

/* ---- distance.c ---- */

/* Returns the distance of two values of the same type and dimensions. */
double ex_vec_distance(enum ex_vec_metric metric, struct val x, struct val y);
/* Completes a distance from the sum over all elements. Only the cosine needs
 * xx and yy, the squares of the two norms. */
double ex_vec_distance_of_sums(
    enum ex_vec_metric metric, float sum, float xx, float yy);
/* As the metric EX_VEC_L2, without the square root. */
double ex_vec_squared_distance(struct val x, struct val y);

#endif
