/* Computed rows on their way between nodes (doc/internals/exchange.md).
 *
 * A *record* is a varint length and a computed row (program.h). A *block* holds
 * some records, ordered by their *buckets*. All nodes must choose the same
 * bucket for equal keys, so the hash is part of the format; its golden vectors
 * are in expr/t/step_test.c. */
#ifndef EXPR_PUSHDOWN_BLOCK_H
#define EXPR_PUSHDOWN_BLOCK_H

#include "expr/pushdown/program.h"

#define EX_BUCKETS_MAX 1024u

struct ex_block {
	uint32_t first, n_buckets;
	/* n_buckets + 1 offsets as uint32_t, and then the records. Bucket
	 * first + i lies between offsets i and i + 1 of these bytes. */
	struct str bytes;
};

/* Equal keys have equal hashes, also if they are integers of different widths.
 * `scratch` is overwritten. */
uint64_t ex_keys_hash(struct buf *scratch, const struct val *keys, uint32_t n);

/* Collects the records of a block. */
struct ex_block_writer {
	const struct ex_program *program;
	uint32_t n_keys, n_buckets;
	uint32_t n_rows;
	struct buf records, buckets, scratch;
};

/* The first n_keys values of the program's rows choose their buckets. Returns
 * 08P01 unless they can. */
struct err *ex_block_writer_init(struct ex_block_writer *w, struct arena *a,
    const struct ex_program *p, uint32_t n_keys, uint32_t n_buckets);
/* Adds a computed row. Safe on any bytes: 08P01. */
struct err *ex_block_add(
    struct ex_block_writer *w, struct arena *scratch, struct str row);
/* Returns the block in `a`, and empties the writer. */
struct ex_block ex_block_finish(struct ex_block_writer *w, struct arena *a);

/* Finds the records in bytes that arrive in arbitrary pieces. */
struct ex_records {
	struct buf bytes;
	size_t at;
};

/* Invalidates the rows that ex_records_next has returned. */
void ex_records_add(struct ex_records *r, struct str piece);
/* Returns false if no complete record is left. */
bool ex_records_next(struct ex_records *r, struct str *row);
/* After the last piece: returns 08P01 if a part of a record is left. */
struct err *ex_records_end(const struct ex_records *r, struct arena *a);

#endif
