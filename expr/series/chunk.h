/* A chunk: samples of one series, compressed column by column
 * (doc/internals/time-series.md). It is stored as a row with the single column
 * EX_CHUNK_COLUMN. Format 1 (golden vectors in expr/t/series_chunk_test.c):
 *
 *   format (1) count stamp first (8) span times n_columns columns...
 *   column: id tag (1) form (1) bitmap data
 *
 * Numbers are varints; times, bitmap and data have a varint length. Times rise
 * strictly, from `first` to `first + span`. Columns are in order of id and tag.
 * The bitmap tells which samples have the column, and is empty if all do. The
 * data holds the values of those samples:
 *
 *   form 0       each value's length and row form
 *   form 1       the size of that, and that as an LZ4 block
 *   form 2       integers, timestamps or the bits of floats (packing.h)
 *   form 3 + k   floats as integers (packing.h) to be divided by 10^k
 *
 * The codec knows no table: it reproduces the samples' rows byte for byte. */
#ifndef EXPR_SERIES_CHUNK_H
#define EXPR_SERIES_CHUNK_H

#include "base/float_bits.h"
#include "cluster/catalog.h"
#include "cluster/row.h"

#define EX_CHUNK_COLUMN  (CL_COLUMNS_MAX + 1u)
#define EX_CHUNK_SAMPLES 4096u
/* The most that the rows of a chunk with several samples take unpacked. */
#define EX_CHUNK_BYTES (256u << 10)

struct ex_sample {
	int64_t time;
	struct str columns; /* a well-formed row value without its header */
};

/* Appends the column value of a chunk with as many of the first n > 0 samples
 * as fit, and returns how many those are. Their times rise strictly. `stamp` is
 * 0, or the timestamp that the samples have in place of the row's. */
uint32_t ex_chunk_encode(
    struct buf *out, const struct ex_sample *s, uint32_t n, cl_stamp stamp);

struct ex_chunk_head {
	uint32_t count;
	cl_stamp stamp; /* of its samples */
	int64_t first, last;
};

struct ex_chunk_column {
	uint32_t id;
	enum cl_tag tag;
	const uint8_t *bitmap; /* NULL: all samples have a value */
	uint16_t *before;      /* values before each byte of the bitmap */
	/* One of these is set. Floats are the bits of their row form. */
	int64_t *numbers;
	struct str *bytes;
};

struct ex_chunk {
	struct ex_chunk_head head;
	int64_t *times;
	struct ex_chunk_column *columns;
	uint32_t n_columns;
};

/* Returns a copy of a chunk's row whose samples keep their stamp if the row
 * gets another one. It is empty if `row` is no chunk. */
struct str ex_chunk_with_own_stamp(struct arena *a, struct str row);

/* These two are safe on any bytes, and return false if `row` is no chunk. */
bool ex_chunk_head(struct str row, struct ex_chunk_head *out);
/* Leaves out the columns whose bit is clear in `wanted`, unless that is NULL.
 * The result points into `row` and `a`. */
bool ex_chunk_decode(struct arena *a, struct str row, const uint64_t *wanted,
    struct ex_chunk *out);
/* Appends the row value of sample i, with its header. */
void ex_chunk_row(struct buf *out, const struct ex_chunk *c, uint32_t i);

/* Returns the number of samples in a live row: 1 unless it is a chunk. */
static inline uint32_t
ex_chunk_weight(struct str row)
{
	struct ex_chunk_head head;

	return row.len > CL_ROW_HEADER && row.p[CL_ROW_HEADER] & 0x80 &&
		       ex_chunk_head(row, &head)
		   ? head.count
		   : 1;
}

/* Whether sample i has the column; *at is then the index of its value. */
static inline bool
ex_chunk_find(const struct ex_chunk_column *c, uint32_t i, uint32_t *at)
{
	unsigned bit = 1u << i % 8;

	*at = i;
	if (!c->bitmap)
		return true;
	*at = c->before[i / 8] +
	      (uint32_t)__builtin_popcount(c->bitmap[i / 8] & (bit - 1));
	return c->bitmap[i / 8] & bit;
}

/* The value of a number of a column with CL_TAG_REAL or CL_TAG_DOUBLE. */
static inline double
ex_chunk_float(enum cl_tag tag, int64_t bits)
{
	return tag == CL_TAG_REAL ? (double)float_of_bits((uint32_t)bits)
				  : double_of_bits((uint64_t)bits);
}

#endif
