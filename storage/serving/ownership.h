/* Which keys of ordered tables a replica may read and write now
 * (doc/internals/shards.md, "Transfers"). No function here yields.
 *
 * The answers are:
 *
 *   CL_REFUSE_NONE     the group owns the keys, and this replica has their rows
 *   CL_REFUSE_CATALOG  not now: they are frozen, or the log or the catalog lags
 *   CL_REFUSE_LEFT     the catalog gives some to another group, and this
 * replica has applied all writes from before their departure
 *
 * A read asks after st_serving_end, which fails if shards have arrived during
 * the read. Whether the whole table has left is st_group_left's answer. */
#ifndef STORAGE_SERVING_OWNERSHIP_H
#define STORAGE_SERVING_OWNERSHIP_H

#include "cluster/transfer.h"
#include "storage/raft/group.h"

/* For a row key with CL_SLOT_ORDERED. */
enum cl_refusal st_owns_key(const struct st_group *g, struct str key);
/* For a range of primary keys. */
enum cl_refusal st_owns_range(
    const struct st_group *g, uint32_t table, struct cl_key_range rows);

/* For many keys of one table. It is valid until the caller yields. */
struct st_ownership {
	const struct cl_shards *shards; /* NULL: no key may be served now */
	uint16_t group;
	bool frozen;             /* the shards that are in transfer */
	enum cl_refusal foreign; /* the answer for other groups' shards */
};
struct st_ownership st_ownership_of(const struct st_group *g, uint32_t table);
enum cl_refusal st_ownership_key(const struct st_ownership *o, struct str key);

/* Whether the node's catalog has a row key in transfer out of the group. */
bool st_key_departs(const struct st_group *g, struct str key);
/* The same for any row key of one table from `first` to `last`. */
bool st_keys_depart(
    const struct st_group *g, struct str first, struct str last);
/* The same for any key of a table. */
bool st_table_departs(const struct st_group *g, uint32_t table);

#endif
