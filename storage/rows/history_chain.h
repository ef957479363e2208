/* The chain of a row's versions, from the newest to the oldest. Each version
 * has the stamp under which the history keeps its predecessor.
 *
 * From CL_FEATURE_HISTORY_CHAINS on, *milestones* make the chain a skip list
 * over time. A *boundary* is a multiple of a power of two, its *width*. A write
 * leaves a milestone if a boundary lies between the row's old and new stamp,
 * and is many times wider than their distance:
 *
 *   id 4 | epoch 4 | 'M' | boundary within the epoch 4 | slot 2 | primary key
 *        -> the new stamp 8
 *
 * So few writes leave one, and the more often a row changes, the closer its
 * milestones lie. A reader finds them by a binary search over the boundaries.
 * The version that such a write replaces is stored whole, which also limits the
 * deltas (history_delta.h) that a reader has to apply.
 *
 * A milestone is only a hint: readers use the record that it names, if there is
 * one. All functions run in a job. */
#ifndef STORAGE_ROWS_HISTORY_CHAIN_H
#define STORAGE_ROWS_HISTORY_CHAIN_H

#include "cluster/msg.h"
#include "storage/rows/history.h"

/* ---- writing ---- */

/* Whether the placement's groups write milestones and deltas. */
bool st_chain_allowed(const struct cl_catalog *c, uint32_t placement);
/* Writes the milestone of a change, if one is due, and returns whether it is.
 * `stamp` is that of the version that replaces `old`. */
bool st_chain_mark(const struct st_history *h, struct kv *kv,
    struct buf *scratch, const struct cl_row *old, cl_stamp stamp);
/* The row's stored version is about to change without a new stamp. Stores its
 * predecessor whole, if that is a delta. */
void st_chain_detach(struct kv *kv, const struct cl_row *row);

/* ---- reading ---- */

struct st_chain {
	struct kv_cur *cursor; /* on KV_HISTORY */
	struct buf scratch, spare;
};

void st_chain_open(struct st_chain *c, struct kv *kv, struct arena *a);
/* Goes back from the version row->value to the newest one up to `stamp`, and
 * returns it there. An old version is in `room`, which has the chain's arena.
 * A row that did not exist yet reads as a tombstone, and a corrupt one as
 * empty. Returns false if that needs history at or below the horizon. */
bool st_chain_version_at(struct st_chain *c, struct cl_row *row, cl_stamp stamp,
    cl_stamp horizon, struct buf *room);

#endif
