/* Arrays.  A value is one byte string in u.s, which is also its row form.
 * Format 1 (golden vectors in expr/t/array_test.c):
 *
 *   format (1) depth (1) element type (varint) dimensions (1)
 *   for each dimension: length (varint) lower bound (zigzag varint)
 *   the elements as items (item.h), last dimension first to vary
 *
 * An empty array has no dimensions.  `depth` is 1 more than that of the deepest
 * element. */
#ifndef EXPR_ARRAY_ARRAY_H
#define EXPR_ARRAY_ARRAY_H

#include "expr/type.h"

#define EX_DIMS_MAX     6
#define EX_ELEMENTS_MAX 134217727

struct ex_outline;

struct ex_dims {
	int n;
	int32_t length[EX_DIMS_MAX];
	int32_t lower[EX_DIMS_MAX];
};

/* An array being read. */
struct ex_array {
	uint32_t elem; /* the elements' type */
	uint32_t n;    /* number of elements */
	struct ex_dims dims;
	struct cur items; /* the elements not read yet */
};

/* Starts reading v, which is not NULL. Reading allocates nothing, and the
 * elements point into v's bytes. */
struct ex_array ex_array_open(struct val v);
/* Reads the next element; false after the last. */
bool ex_array_next(struct ex_array *r, struct val *out);
/* Skips n elements, which must exist. */
void ex_array_skip(struct ex_array *r, uint32_t n);
/* All elements of v in storage order. */
struct val *ex_array_values(struct arena *a, struct val v, uint32_t *n);

/* Changes the element of *array that has these n subscripts, or adds one right
 * behind a list, in place. `bytes` is the array's buffer of `room` bytes, and
 * `o` its outline or NULL. Returns false, and changes nothing, for any other
 * assignment. */
bool ex_array_put(struct arena *scratch, struct val *array, char *bytes,
    size_t room, struct ex_outline *o, const int64_t *subscripts, uint32_t n,
    struct val v);

/* An array being built. Elements are copied as they are added. */
struct ex_array_builder {
	uint32_t elem;
	uint32_t n;
	uint8_t depth;
	struct buf items;
};

/* `elem` must have an array type (ex_type_array). */
void ex_array_begin(struct ex_array_builder *b, struct arena *a, uint32_t elem);
/* 54000 or 53200 when the array grows too large. */
struct err *ex_array_add(struct ex_array_builder *b, struct val v);
/* Adds all elements of an array of the same element type. */
struct err *ex_array_add_all(struct ex_array_builder *b, struct val array);
/* Makes the array in `a`; the builder stays usable. dims NULL means one
 * dimension that starts at 1. Otherwise dims must hold exactly b->n elements.
 */
struct err *ex_array_finish(const struct ex_array_builder *b, struct arena *a,
    const struct ex_dims *dims, struct val *out);
/* A one-dimensional array of n values. */
struct err *ex_array_make(struct arena *a, uint32_t elem,
    const struct val *values, uint32_t n, struct val *out);

/* Counts the elements that dims hold. 54000 if there are too many or an upper
 * bound overflows. */
struct err *ex_dims_count(
    struct arena *a, const struct ex_dims *dims, uint32_t *n);
/* The same lengths and lower bounds. */
bool ex_dims_equal(const struct ex_dims *x, const struct ex_dims *y);
/* 54000 for an array of n dimensions. */
struct err *ex_dims_too_many(struct arena *a, int64_t n);
/* Writes "[1:2][0:3]". */
void ex_dims_text(struct buf *b, const struct ex_dims *dims);

/* 42704 unless the type has an array type. */
struct err *ex_array_type_of(struct arena *a, uint32_t elem, uint32_t *out);

/* The entry for arrays of `elem`, without OID and names; for the registry. */
struct ex_type ex_array_entry(const struct ex_type *elem);
extern const struct ex_type ex_type_def_anyarray;

#endif
