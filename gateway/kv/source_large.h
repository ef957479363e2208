/* Reads of rows that point to chunks (doc/internals/large-values.md). */
#ifndef GATEWAY_KV_SOURCE_LARGE_H
#define GATEWAY_KV_SOURCE_LARGE_H

#include "gateway/kv/source_int.h"

/* The rows with pointers that a writing statement has read. */
struct gw_large_seen {
	struct arena *arena;
	struct map *keys; /* by table id and primary key; NULL: none yet */
	bool many;        /* too many to list: any row may be one */
};
/* Whether the statement may have read that row with a pointer in it. */
bool gw_large_was_seen(
    const struct gw_source *src, const struct cl_table *t, struct str pk);

/* Reads rows or chunks as they are stored, into `a`; an absent one is empty.
 * They are the newest, unless `in_snapshot`. */
struct err *gw_get_stored(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, bool in_snapshot, const struct str *keys,
    size_t n, struct str *rows);
/* Whether the request is one of gw_get_stored. */
extern const uint32_t gw_stored_row[1];
static inline bool
gw_wants_stored(const struct sql_read *what)
{
	return what->columns == gw_stored_row;
}

/* Replaces the pointers in in->value by the values that are wanted. If another
 * transaction has replaced the chunks, it takes the row's newer version, which
 * is empty after a deletion. *stored is the version with its pointers. */
struct err *gw_large_fill(struct gw_source *src, struct arena *a,
    struct gw_row_in *in, struct str *stored);
/* Returns a row of the transaction itself with the values that an index reads.
 * It may have pointers for them if the index is newer than the row's change. */
struct err *gw_large_for_index(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, const struct cl_index *index, struct str pk,
    struct str *row);
/* Puts the pointers of what->carried into the values of that row. */
void gw_large_carry(
    const struct sql_read *what, struct str stored, struct val *vals);

/* Returns 0 if the row is absent or malformed. */
cl_stamp gw_row_stamp(struct str row);

#endif
