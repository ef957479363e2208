/* bit and bit varying: strings of bits.
 *
 *   value, row  the number of unused bits in the last byte (0..7), then the
 *               bits from the most significant one on; unused bits are zero
 *   key         bytes: per 4 bits one byte, with the bits in its high half and
 *               their number in its low half
 */
#ifndef EXPR_SCALAR_BITS_H
#define EXPR_SCALAR_BITS_H

#include "expr/type.h"

#define EX_BITS_MAX 83886080

extern const struct ex_type ex_type_def_bit, ex_type_def_varbit;

/* Makes *out a string of n zero bits.  Returns the bytes that hold the bits. */
uint8_t *ex_bits_new(struct arena *a, size_t n, struct str *out);

static inline size_t
ex_bits_length(struct str x)
{
	return (x.len - 1) * 8 - (uint8_t)x.p[0];
}

static inline bool
ex_bits_get(struct str x, size_t i)
{
	return (uint8_t)x.p[1 + i / 8] & 0x80 >> i % 8;
}

/* Sets bit i, which is zero, if `on`. */
static inline void
ex_bits_put(uint8_t *bytes, size_t i, bool on)
{
	bytes[i / 8] |= (uint8_t)(on << (7 - i % 8));
}

/* Copies n bits of x from position `from` to zero bits at position `to`. */
void ex_bits_copy(
    uint8_t *bytes, size_t to, struct str x, size_t from, size_t n);
/* 54000 if n exceeds EX_BITS_MAX. */
struct err *ex_bits_check_length(struct arena *a, size_t n);

#endif
