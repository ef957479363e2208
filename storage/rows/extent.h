/* The stored keys of an extent (cluster/shards.h). Pure functions.
 *
 * A table's chunks follow all its rows, so a shard is two *stored ranges*: one
 * of rows, and one of chunks. Their keys lack the table and the slot. Unlike
 * the range of a shard, a stored range always has an end. */
#ifndef STORAGE_ROWS_EXTENT_H
#define STORAGE_ROWS_EXTENT_H

#include "cluster/shards.h"
#include "storage/state/ids.h"

#define ST_CHUNKS_END STR("\xff\xff") /* above all rows and chunks */

/* The rows of a table that a group owns, if the table is in its placement. The
 * catalog may not tell how a dropped table was cut. The extent then has both
 * slots and the single shard, and each key's slot field decides. */
struct cl_extent st_extent_of(
    const struct cl_catalog *c, struct st_gid gid, uint32_t table);
/* The keys whose writes a replica applies. A table that is newer than the
 * catalog may have been created with shards in any group, so all its ordered
 * keys count. None of them can have left the group on this node. */
struct cl_extent st_extent_to_write(
    const struct cl_catalog *c, struct st_gid gid, uint32_t table);
/* A number that changes whenever the group gains or loses slots or shards. */
uint32_t st_extent_version(const struct cl_catalog *c, struct st_gid gid);

/* `key` is a row key. */
static inline bool
st_extent_has(const struct cl_extent *e, struct str key)
{
	return cl_extent_has(
	    e, cl_key_slot_of(key), str_skip(key, CL_KEY_PREFIX));
}

static inline bool
st_span_is_empty(struct cl_span s)
{
	return s.first > s.last;
}

/* The slot field with which to seek the rows or entries of a group. */
static inline uint16_t
st_span_prefix(struct cl_span s)
{
	return st_span_is_empty(s) ? CL_SLOT_ORDERED : s.first;
}

bool st_extent_is_empty(const struct cl_extent *e);
/* Whether it consists of shards of an ordered table. */
bool st_extent_is_ordered(const struct cl_extent *e);
/* Finds the first stored range of the group's shards that ends after `from`. */
bool st_extent_next(const struct cl_extent *e, struct arena *a, struct str from,
    struct cl_key_range *out);

/* The stored range of some rows, or of their chunks. */
struct cl_key_range st_stored_range(
    struct arena *a, struct cl_key_range rows, bool chunks);
/* The number of the shard that has a key, or a beginning of one. */
uint32_t st_stored_shard_at(const struct cl_shards *m, struct str key);
/* The stored range of that shard. */
struct cl_key_range st_stored_shard(
    struct arena *a, const struct cl_shards *m, struct str key);
/* Whether two row keys of an ordered table are in one such range. */
bool st_same_stored_shard(
    const struct cl_shards *m, struct str x, struct str y);

#endif
