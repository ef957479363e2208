/* Row values.  Format 1 (golden vectors in t/row_test.c):
 *
 *   format (1) flags (1) stamp (8, little-endian) columns...
 *   column: id (varint, rising) tag (1) length (varint) bytes
 *
 * A NULL is not written, except as tag 0 without bytes in a column that has a
 * missing value (catalog.h).  The stamp sits at a fixed
 * place, since the leader fills it in when the entry gets its stamp.
 *
 * Until then that field may hold a checksum, and the stamp reads as 0:
 *
 *   hash of the columns (4) their length (3) 0xc5 */
#ifndef CLUSTER_ROW_H
#define CLUSTER_ROW_H

#include "base/buf.h"
#include "cluster/key.h"
#include "cluster/stamp.h"

#define CL_ROW_FORMAT    1
#define CL_ROW_HEADER    10
#define CL_ROW_TOMBSTONE 1u /* flag: deleted; no columns */

/* A transaction that deletes a row and gives its key to another one commits a
 * single version, without a tombstone. A row flag tells that version from an
 * update (doc/internals/row-recheck.md). It is written from feature level 9 on,
 * and later versions do not inherit it. */
#define CL_ROW_NEWCOMER 4u

static inline bool
cl_row_is_newcomer(struct str row)
{
	return row.len >= CL_ROW_HEADER && (uint8_t)row.p[1] & CL_ROW_NEWCOMER;
}

/* The caller owns the bytes of `row`, which is no tombstone. */
static inline void
cl_row_set_newcomer(struct str row, bool on)
{
	uint8_t *flags = (uint8_t *)(uintptr_t)row.p + 1;

	*flags = (uint8_t)(on ? *flags | CL_ROW_NEWCOMER
			      : *flags & ~CL_ROW_NEWCOMER);
}

struct cl_row_head {
	uint8_t flags;
	cl_stamp stamp;
};

/* Begins a row with stamp 0; then columns by rising id. */
void cl_row_begin(struct buf *b, uint8_t flags);
void cl_row_col(struct buf *b, uint32_t id, enum cl_tag tag, struct str v);
void cl_row_set_stamp(void *row, cl_stamp s);
/* Gives a row that has just been built its checksum, unless it is too long to
 * be stored. Afterwards its flags may change, and columns may be appended. */
void cl_row_sign(struct str row);
bool cl_row_is_signed(struct str row);
/* Returns false if the row is signed and has changed since. */
bool cl_row_is_intact(struct str row);
/* False: too short, unknown format or flags. */
bool cl_row_head(struct str row, struct cl_row_head *h);
/* Of which version of which row this is. Sums of these tell whether two sets of
 * rows are the same. */
uint64_t cl_row_digest(struct str key, uint8_t flags, cl_stamp stamp);

struct cl_row_cur {
	struct cur c;
	uint32_t last_id;
};
struct cl_row_col {
	uint32_t id;
	enum cl_tag tag;
	struct str v;
};
bool cl_row_open(struct str row, struct cl_row_cur *it);
/* False at the end or on malformed bytes: tell with cl_row_ok. */
bool cl_row_next(struct cl_row_cur *it, struct cl_row_col *col);
bool cl_row_ok(const struct cl_row_cur *it);

/* For loops over many rows: cl_row_open for a row that has passed cl_row_head.
 */
static inline struct cl_row_cur
cl_row_columns(struct str row)
{
	return (struct cl_row_cur){.c = {(const uint8_t *)row.p + CL_ROW_HEADER,
				       row.len - CL_ROW_HEADER, false}};
}

/* cl_row_next, inline for columns whose id and length take one byte each. */
static inline bool
cl_row_step(struct cl_row_cur *it, struct cl_row_col *col)
{
	const uint8_t *p = it->c.p;
	struct cl_row_cur slow;
	struct cl_row_col got;
	bool more;

	if (it->c.left >= 3 && (p[0] | p[2]) < 0x80 && p[0] > it->last_id &&
	    p[1] <= CL_TAG_MAX && p[2] <= it->c.left - 3) {
		*col = (struct cl_row_col){
		    p[0], (enum cl_tag)p[1], str_of(p + 3, p[2])};
		it->last_id = p[0];
		it->c.p += 3u + p[2];
		it->c.left -= 3u + p[2];
		return true;
	}
	if (!it->c.left)
		return false;
	/* Through copies, so that the caller's variables stay in registers. */
	slow = *it;
	more = cl_row_next(&slow, &got);
	*it = slow;
	*col = got;
	return more;
}

#endif
