/* Sorts the rows that a direct load or a rewrite inserts, so that the nodes
 * pass over their pages only a few times
 * (doc/internals/large-writes.md#sorted-loads).
 *
 * The caller adds records until the sort is full, and then takes them all: that
 * is one *round*. A *stream* is a range of keys with an order of its own, such
 * as a table. A lack of disk space only makes the rounds shorter. */
#ifndef GATEWAY_KV_LOAD_SORT_H
#define GATEWAY_KV_LOAD_SORT_H

#include "base/spill.h"
#include "gateway/worker/stmt.h"

/* The least size of a round that has room, in insert_batch. */
#define GW_ROUND_BATCHES 16u

struct gw_load_sort;

/* The share of the gateway's temporary space that one sort may take now. */
struct spill gw_load_sort_room(const struct gw_stmt *s);

/* The caller keeps `tag_bytes` of its own with each record. The sort and its
 * errors live in `a`. */
struct gw_load_sort *gw_load_sort_new(
    struct arena *a, struct gw_stmt *s, size_t tag_bytes);

/* Notes a key that the caller writes without the sort. */
void gw_load_sort_pass(struct gw_load_sort *s, uint32_t stream, struct str key);
/* Whether this key or a higher one has been passed or taken. */
bool gw_load_sort_is_behind(
    const struct gw_load_sort *s, uint32_t stream, struct str key);

/* Copies a record, and may yield. After an error the sort cannot be used. */
struct err *gw_load_sort_add(struct gw_load_sort *s, uint32_t stream,
    struct str key, struct str value, const void *tag);
/* The records of this round. */
uint64_t gw_load_sort_count(const struct gw_load_sort *s);
/* Whether the round should end. */
bool gw_load_sort_is_full(const struct gw_load_sort *s);
/* Whether it must end, because further records would stay in memory. */
bool gw_load_sort_lacks_room(const struct gw_load_sort *s);

/* Takes the next record by stream, key and order of arrival, and may yield. The
 * views are valid until the next call. key->p is NULL at the end, and only then
 * may records be added again. */
struct err *gw_load_sort_next(
    struct gw_load_sort *s, struct str *key, struct str *value, void *tag);

#endif
