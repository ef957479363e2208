/* Dropped tables whose rows and history this node keeps for a backup or the
 * archive (doc/internals/backup.md, "Dropped tables").
 *
 * The node has a record for each such id, and purges nothing of the table
 * before it releases the record. Records are in memory, and of two kinds:
 *
 * - Listed records come from the catalog's history (placement/past_drops.h),
 *   for all drops above the node's drop horizon. That stamp is on disk, and
 *   rises before rows are purged or left out of a Raft snapshot.
 * - While it has no horizon, as below CL_FEATURE_DROP_FENCES, the node notes
 * the drops that it sees. A restart or a resynchronization invalidates these.
 */
#ifndef STORAGE_RUNTIME_DROPPED_H
#define STORAGE_RUNTIME_DROPPED_H

#include "cluster/shape.h"
#include "storage/runtime/node_int.h"

/* As a drop horizon: the rows of any dropped table may be incomplete. */
#define ST_DROPS_ALL UINT64_MAX

/* In the start fiber. `empty`: the node has no replica with rows of tables.
 * Returns whether a hold kept dropped tables before the restart. */
bool st_dropped_load(struct st_node *n, struct arena *a, bool empty);
/* In a fiber: writes the horizon to disk, if it has changed and the disk has
 * room. */
void st_dropped_store(struct st_node *n);
cl_stamp st_dropped_horizon(const struct st_node *n);
/* Raises the horizon in memory. */
void st_dropped_give_up(struct st_node *n, cl_stamp horizon);
/* Whether each table that this catalog version lacks has a record, or is given
 * up on disk. UINT64_MAX stands for the node's newest version. */
bool st_dropped_covers(const struct st_node *n, uint64_t version);
/* Returns `c` with a placeholder for each listed table of that placement, so
 * that rows/slice.h includes their rows. */
const struct cl_catalog *st_dropped_view(const struct st_node *n,
    struct arena *a, const struct cl_catalog *c, uint32_t placement);

/* For past_drops.c. */
struct st_drops_fetch {
	bool running;
	uint32_t turn; /* selects the voter to ask */
	struct cond ended;
};
struct st_drops_fetch *st_dropped_fetch(struct st_node *n);
bool st_dropped_needs_list(const struct st_node *n, uint64_t version);
cl_stamp st_dropped_listed_until(const struct st_node *n);
void st_dropped_learn(struct st_node *n, const struct cl_past_drops *list);

/* Records the drops between two versions of the catalog. */
void st_dropped_note(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after);
/* Before and after each write of a resynchronization or a RECLAIM of that
 * group. Both skip noted tables, whose rows are incomplete afterwards. */
void st_dropped_spoil(struct st_node *n, struct st_gid gid);
/* Releases the tables that were dropped at or before that stamp. Returns
 * whether there were any. */
bool st_dropped_release(struct st_node *n, cl_stamp upto);

/* Whether the table's rows and history must stay. */
bool st_dropped_is_kept(const struct st_node *n, uint32_t table);
/* Whether it has a listed record, whose placement is certain. */
bool st_dropped_is_listed(const struct st_node *n, uint32_t table);
/* Whether it is kept, and this node's replicas of those slots have all of them.
 */
bool st_dropped_is_complete(const struct st_node *n, uint32_t table,
    uint32_t placement, struct cl_span span);
/* Whether the node has given up drops that a hold covers, as it does when it is
 * short of disk space. Other replicas may still have those tables. */
bool st_dropped_forgot_held(struct st_node *n);
/* Whether the groups of a placement have a table that is kept. */
bool st_dropped_keeps_placement(const struct st_node *n, uint32_t placement);

/* The ids that are kept at one moment, for engine jobs. */
struct st_kept {
	const uint32_t *ids; /* in rising order */
	uint32_t n;
};
struct st_kept st_dropped_kept(const struct st_node *n, struct arena *a);
bool st_kept_has(struct st_kept kept, uint32_t table);

#endif
