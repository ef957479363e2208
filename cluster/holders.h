/* Which Raft groups hold which rows. Pure functions.
 *
 * A group *holds* a table if it owns one of its shards or hash slots, or is the
 * target of a transfer in progress. Any other group gets rows of the table only
 * through a later catalog, so a schema change need not reach it. */
#ifndef CLUSTER_HOLDERS_H
#define CLUSTER_HOLDERS_H

#include "cluster/catalog.h"

/* The prepared parts that the holders wait for before they acknowledge the
 * announcement of a schema version. It is the argument of the announcement's
 * first condition. The last two are used from CL_FEATURE_KEY_HOLDS on. */
enum cl_announcement {
	CL_AFTER_WRITES = 0, /* those that write the tables */
	/* Those that lock any of their keys. The reply bounds the key leases.
	 */
	CL_AFTER_LOCKS = 1,
	/* Those that remove any parent key. Earlier WATCH tokens are invalid.
	 */
	CL_AFTER_REMOVALS = 2
};

/* `held` has a flag for each group of `p`. These set those of the groups that
 * hold the rows stored under an id, or a table with its index entries. */
void cl_holders_of_rows(const struct cl_catalog *c,
    const struct cl_placement *p, uint32_t id, bool *held);
void cl_holders_of_table(const struct cl_catalog *c,
    const struct cl_placement *p, uint32_t table, bool *held);
/* The same for a table that a change of `before` has dropped. `p` is of `now`.
 */
void cl_holders_of_dropped(const struct cl_catalog *before,
    const struct cl_catalog *now, const struct cl_placement *p, uint32_t table,
    bool *held);
/* Returns the flags of the groups that hold anything. */
bool *cl_holders_in(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p);
/* Whether a slotless group holds nothing. It reads only the shard lists. */
bool cl_group_is_spare(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t group);

#endif
