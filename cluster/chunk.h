/* The chunks of large values (doc/internals/large-values.md).
 *
 * A chunk is a row of the value's own table, in the slot of the row that owns
 * it. In place of a primary key it has
 *
 *   0xff | the owner's primary key | value id (8) | number (4), big-endian
 *
 * No primary key begins with 0xff, so chunks follow all other rows of a table.
 * Column 1, of type bytea, has the chunk's bytes. */
#ifndef CLUSTER_CHUNK_H
#define CLUSTER_CHUNK_H

#include "cluster/row.h"

#define CL_ROW_LARGE 2u /* row flag: a column points to chunks */

#define CL_CHUNKS_FROM     STR("\xff") /* above all primary keys */
#define CL_CHUNK_KEY_EXTRA 13u         /* bytes beside the owner's key */

static inline bool
cl_is_chunk(struct str pk)
{
	return pk.len > CL_CHUNK_KEY_EXTRA && (uint8_t)pk.p[0] == 0xff;
}

/* The same for a key with its table and slot. */
static inline bool
cl_key_is_chunk(struct str key)
{
	return key.len > CL_KEY_PREFIX + CL_CHUNK_KEY_EXTRA &&
	       (uint8_t)key.p[CL_KEY_PREFIX] == 0xff;
}

/* Whether a row value, which may be empty, points to chunks. A projection keeps
 * the flag, even if it has no column. */
static inline bool
cl_row_is_large(struct str row)
{
	return row.len >= CL_ROW_HEADER && (uint8_t)row.p[1] & CL_ROW_LARGE;
}

/* Each replica copies a deleted chunk into its history. Where work is divided
 * by size, the deletion counts as this many bytes. */
#define CL_CHUNK_DELETION_BYTES (16u << 10)
struct cl_write;
/* Returns that sum for the deletions of chunks among the writes. */
size_t cl_chunk_deletions(const struct cl_write *w, uint32_t n);

void cl_chunk_key(struct buf *b, struct str owner, uint64_t id, uint32_t n);
/* Returns the owner's primary key of a chunk. */
struct str cl_chunk_owner(struct str pk);
uint64_t cl_chunk_value_id(struct str pk);

void cl_chunk_row(struct buf *b, struct str bytes);
/* Returns false for a tombstone or a malformed row. */
bool cl_chunk_bytes(struct str row, struct str *bytes);

#endif
