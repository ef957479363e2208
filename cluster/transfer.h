/* Transfers in the catalog: shards pass from one Raft group (the source) to
 * other groups of its placement on the same nodes (the targets). A transfer is
 * an adoption (adoption.h), and takes its number from the same sequence. See
 * doc/internals/shards.md, "Transfers".
 *
 * No other catalog change has to wait for a transfer. A change of the
 * placement, or of a table concerned, makes the driver cancel the transfer. */
#ifndef CLUSTER_TRANSFER_H
#define CLUSTER_TRANSFER_H

#include "cluster/adoption.h"
#include "cluster/shards.h"

/* While this holds, the placement's shard lists must not be edited. */
static inline bool
cl_transfer_in_progress(const struct cl_placement *p)
{
	return p->adoptions.source != 0;
}

/* The source group of the transfer in progress. */
static inline uint16_t
cl_transfer_source(const struct cl_placement *p)
{
	return (uint16_t)(p->adoptions.source - 1);
}

/* Also the condition for adding a slotless group. */
bool cl_transfer_may_begin(
    const struct cl_catalog *c, const struct cl_placement *p);
/* Whether the shards of a table, or of an index's entry rows, may be
 * transferred now. */
bool cl_transfer_allows_table(const struct cl_catalog *c, uint32_t id);
/* Whether the table is the uncommitted copy of a rewrite or a direct load. */
bool cl_table_is_loading(const struct cl_catalog *c, uint32_t id);
/* The transaction whose schema change keeps a table's shards in place, or 0. */
uint32_t cl_transfer_blocker(const struct cl_catalog *c, uint32_t table);

/* Records the intent. The caller has put the shard lists into `d`, with
 * `goes_to` set in shards of `source`. */
void cl_transfer_begin(struct cl_ddl *d, uint32_t placement, uint16_t source);
/* Whether a transfer is in progress, and nothing that it depends on has changed
 * since its intent. Otherwise it must not arrive. */
bool cl_transfer_is_valid(
    const struct cl_catalog *c, const struct cl_placement *p);
/* Records the arrival or the cancellation. `c` is the snapshot of `d`. */
void cl_transfer_end(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, uint32_t placement, bool arrives);

#define CL_ANY_GROUP UINT16_MAX
/* Whether a shard of the list is in transfer to that group. */
bool cl_shards_go_to(const struct cl_shards *m, uint16_t target);
/* Iterates over the placement's lists for which that holds; *at starts at 0. */
const struct cl_object *cl_transfer_next(const struct cl_catalog *c,
    const struct cl_placement *p, uint16_t target, size_t *at);
/* Returns a flag for each group: whether it is a target. */
bool *cl_transfer_targets(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p);

/* ---- tables that change their placement ---- */

/* Whether group 0 owns all shards of the table and of its indexes. */
bool cl_shards_are_gathered(const struct cl_catalog *c, uint32_t table);
/* Gives the lists of a table and of its indexes to the table's new placement.
 * The shards keep their group numbers. */
void cl_shards_follow_table(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_table *t);

#endif
