/* The backfill of local indexes. Each index that is incomplete at this node has
 * a resident unit, which writes the entries of older rows in the node's
 * replicas, in slices.  A slice is a job of the
 * group's lane, and its progress changes with it (index.h).
 *
 * A slot's turn comes when the copy is complete and the group has applied the
 * schema version of the index: from there on, whoever leads it, every writer
 * knows the index, and has seen to it that its rows have keys. */
#ifndef STORAGE_INDEX_FILL_H
#define STORAGE_INDEX_FILL_H

#include "storage/raft/group.h"
#include "storage/rows/index.h"
#include "storage/task/resident.h"

/* ST_LOCAL_BACKFILL: a unit is an index. */
extern const struct st_resident_def st_fill_units;
struct err *st_fill_page(struct st_task_page *p);

void st_fill_init(struct st_node *n);
/* There may be something to fill in: news of the catalog, of a group's schema,
 * of a copy that is complete now. */
void st_fill_wake(struct st_node *n);
/* In a fiber: until some slot was filled in, or failed, here; false at the
 * deadline. */
bool st_fill_wait(struct st_node *n, uint64_t deadline_us);

/* Whether a transaction holds the table, so that its writers may be waiting for
 * the build. The backfill then does not yield to other clients. */
bool st_fill_is_urgent(const struct st_node *n, const struct cl_index *def);

/* Reads the records of an index: states[slot] for n slots. *text, in `a`, is
 * why the first of those that failed did. */
void st_fill_states(struct st_node *n, struct arena *a, uint32_t index,
    enum st_index_state *states, uint32_t n_slots, struct str *text);
/* Its entries in a slot are not those of the rows: makes them anew. */
void st_fill_again(struct st_group *g, uint32_t index);
/* Whether rows of the table are passing to or from that group. The state of
 * their indexes may have passed already, so a rebuild would miss them. */
bool st_fill_is_in_transit(
    const struct st_node *n, uint32_t group, uint32_t table);
/* Rebuilds the public indexes that have failed in any replica of this node.
 * Yields. */
void st_fill_retry_failed(struct st_node *n, struct arena *a);
/* In a fiber, periodically. A group that a split has made has no schema
 * versions in its log. Its replicas need them for their backfills, so its
 * leader appends them. Indexes are rebuilt if they have exceeded a limit, or
 * have failed over a corrupt row that is gone. */
void st_fill_sweep(struct st_node *n, struct arena *a);
/* In a fiber. A read has found the index incomplete, so the backfill reads the
 * group's record again and does not wait for housekeeping. */
void st_fill_demand(struct st_group *g, const struct cl_index *def);
/* In a fiber: an apply has left these indexes to a new backfill, or has put one
 * out of use. */
void st_fill_note_cleared(
    struct st_group *g, const uint32_t *indexes, uint32_t n);

#endif
