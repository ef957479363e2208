/* What code.c, which makes codes, shares with code_search.c. */
#ifndef EXPR_EXTENSION_VECTOR_CODE_INT_H
#define EXPR_EXTENSION_VECTOR_CODE_INT_H

#include <endian.h>

#include "base/float_bits.h"
#include "expr/extension/vector/code.h"
#include "expr/extension/vector/simd.h"

#define EX_CODE_FORMAT 1u
/* Products of four norms within these bounds fit into a float. */
#define EX_CODE_NORM_MIN 1e-8
#define EX_CODE_NORM_MAX 1e8

enum ex_code_offset {
	EX_CODE_AT_DIMS = 1,
	EX_CODE_AT_NORM = 3,
	EX_CODE_AT_SIGN_SCALE = 7,
	EX_CODE_AT_SCALE = 11,
	EX_CODE_AT_ERROR = 15,
	EX_CODE_AT_BYTES = 19
};

static inline uint32_t
ex_code_padded(uint32_t dims)
{
	return (dims + 63) / 64 * 64;
}

static inline void
ex_code_put_float(struct buf *b, float x)
{
	buf_le32(b, float_bits(x));
}

static inline float
ex_code_float_at(struct str s, size_t at)
{
	uint32_t bits;

	memcpy(&bits, s.p + at, sizeof bits);
	return float_of_bits(le32toh(bits));
}

/* Sets *norm, and returns the padded and rotated unit vector in the direction
 * of v. Returns NULL if the norm or the dimensions are out of bounds. */
float *ex_code_direction(struct arena *a, struct val v, double *norm);

#endif
