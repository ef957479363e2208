/* Dropped tables whose rows and history this node keeps for a backup or the
 * archive (doc/internals/backup.md, "Dropped tables").
 *
 * A node records each id that loses its rows while the node follows the
 * catalog. The record is the only evidence that the node's rows are still
 * complete: nothing of the table is purged before the record is released, and
 * a released record never comes back. Records are in memory only. */
#ifndef STORAGE_RUNTIME_DROPPED_H
#define STORAGE_RUNTIME_DROPPED_H

#include "cluster/shape.h"
#include "storage/runtime/node_int.h"

/* Records the drops between two versions of the catalog. */
void st_dropped_note(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after);
/* Before and after each write of a resynchronization or a RECLAIM of that
 * group. Both skip dropped tables, whose rows are incomplete afterwards. */
void st_dropped_spoil(struct st_node *n, struct st_gid gid);
/* Releases the tables that were dropped at or before that stamp. Returns
 * whether there were any. */
bool st_dropped_release(struct st_node *n, cl_stamp upto);

/* Whether the table's rows and history must stay. */
bool st_dropped_is_kept(const struct st_node *n, uint32_t table);
/* Whether, in addition, this node's replicas of those slots have all of them.
 */
bool st_dropped_is_complete(const struct st_node *n, uint32_t table,
    uint32_t placement, struct cl_span span);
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
