/* Large values: compressed in their row, or stored in chunks (cluster/chunk.h,
 * doc/internals/large-values.md). Such a column has the tag CL_TAG_LARGE and
 * these bytes, in format 1 (golden vectors in t/large_test.c):
 *
 *   format 1 | the value's tag 1 | method 1 (0: none, 1: lz4) |
 *   size (varint) | chunk size (varint) | ...
 *
 *   chunk size 0:  the compressed value
 *   otherwise:     stored size (varint) | value id 8 | checksum 16
 *
 * The second form is a pointer. Its checksum is the XXH3-128 of the value,
 * seeded with the value id. */
#ifndef EXPR_LARGE_H
#define EXPR_LARGE_H

#include "cluster/catalog.h"
#include "cluster/chunk.h"
#include "expr/val.h"

#define EX_LARGE_MAX       (64u << 20) /* bytes of a value */
#define EX_LARGE_CHUNK_MAX (64u << 10)
/* The type of a value that was not fetched, and is only good for being written
 * back to its row and column. Its bytes are the pointer. */
#define EX_CARRIED 1u

struct ex_large {
	enum cl_tag tag;
	bool compressed;
	uint32_t size;   /* of the value */
	uint32_t stored; /* after compression */
	uint32_t chunk;  /* bytes of each but the last; 0: `data` has all */
	uint64_t id;
	uint64_t sum[2];
	struct str data;
};

/* Returns false if the bytes are malformed. */
bool ex_large_get(struct str bytes, struct ex_large *out);
void ex_large_put(struct buf *b, const struct ex_large *v);
/* Whether the column is a well-formed pointer, which then is in *out. */
bool ex_large_pointer(const struct cl_row_col *col, struct ex_large *out);
uint32_t ex_large_chunks(const struct ex_large *v);
/* Whether the pointer's size and checksum are those of these bytes. */
bool ex_large_matches(const struct ex_large *v, struct str value);
void ex_large_sign(struct ex_large *v, struct str value);
/* Returns the compressed form in `a`, or an empty string if it saves little. */
struct str ex_large_compress(struct arena *a, struct str value);

/* ---- limits ---- */

/* Rows of the table above this size are compressed and cut into chunks. */
size_t ex_large_target(const struct cl_table *t);
/* Whether the cluster's feature level and the kind of table allow that. */
bool ex_large_allowed(const struct cl_catalog *c, const struct cl_table *t);

/* ---- reading ---- */

/* Replaces a compressed column by its value, in `a`. 0A000 for a pointer. */
struct err *ex_large_expand(struct arena *a, struct cl_row_col *col);

struct ex_chunk_reader {
	/* Appends the bytes of a value's chunks to `out`. Sets *whole to false
	 * if one of them is missing. */
	struct err *(*read)(void *arg, struct str pk, const struct ex_large *v,
	    struct buf *out, bool *whole);
	void *arg;
};
/* Makes a copy of the row in which the columns `ids` have their values in place
 * of pointers, and other pointers are NULL. *out is empty if a chunk is
 * missing. XX001 if the chunks do not match the checksum. */
struct err *ex_large_fill(struct arena *a, const struct ex_chunk_reader *r,
    struct str pk, struct str row, const uint32_t *ids, uint32_t n,
    struct str *out);
/* Returns at least the size of that copy. */
size_t ex_large_filled_size(struct str row, const uint32_t *ids, uint32_t n);
/* Lists the columns that an index reads, and returns their number. */
#define EX_INDEX_IDS_MAX (CL_INDEX_COLUMNS_MAX + CL_COLUMNS_MAX)
uint32_t ex_large_index_ids(const struct cl_index *index, uint32_t *ids);

/* ---- writing (large_pack.c) ---- */

struct ex_packing {
	struct arena *arena;
	const struct cl_table *table;
	size_t row_max; /* row_size_max */
	struct str pk;
	struct str old; /* the stored row that is replaced; may be empty */
	uint64_t (*new_id)(void *arg);
	/* Writes a chunk, or deletes it if `row` is empty. */
	struct err *(*write)(void *arg, struct str pk, struct str row);
	void *arg;
};
/* Makes the stored form of a row, which is empty for a deletion. Writes the
 * chunks of its new values, and deletes those of `old` that it does not keep.
 * 54000 if the row stays above row_max. */
struct err *ex_large_pack(
    const struct ex_packing *p, struct str row, struct str *out);

#endif
