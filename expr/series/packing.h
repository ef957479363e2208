/* Compresses sequences of 64-bit integers by delta coding and bit packing.
 *
 *   first (zigzag varint) [divisor (varint) blocks...]
 *   block: least (zigzag varint) width (1) packed bits
 *
 * The divisor divides all differences between neighbours. A block holds up to
 * 128 quotients, each minus the block's least one, in `width` bits, lowest bit
 * first. So evenly spaced numbers take two bytes per block. Arithmetic is
 * modulo 2^64. The reader must know the count, which is not zero. */
#ifndef EXPR_SERIES_PACKING_H
#define EXPR_SERIES_PACKING_H

#include "base/buf.h"

void ex_pack_integers(struct buf *out, const int64_t *v, uint32_t n);
/* Returns false unless `bytes` holds exactly n integers. */
bool ex_unpack_integers(struct str bytes, int64_t *v, uint32_t n);

#endif
