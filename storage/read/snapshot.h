/* What a leader does around a snapshot read (doc/internals/snapshots.md):
 *
 *   st_serving_begin -> st_snapshot_fence -> wait for prepared parts
 *     -> st_snapshot_begin -> read -> st_serving_end -> st_snapshot_end */
#ifndef STORAGE_READ_SNAPSHOT_H
#define STORAGE_READ_SNAPSHOT_H

#include "storage/rows/view.h"
#include "storage/serving/serving.h"

/* In a fiber. Returns once no entry of the groups can be stamped at or below
 * `snapshot` any more, and all such entries are applied. False, with on->why,
 * if the read is refused. `snapshot` and `strict` are those of the message.
 * Without a snapshot, it does the same for on->as->fence. */
bool st_snapshot_fence(
    struct st_serving *on, uint64_t snapshot, uint64_t strict);
/* Returns what to read; for CL_SNAPSHOT_NEW it chooses the stamp. *unsettled:
 * it did, and a transaction that another group decides is prepared here. */
struct st_as_of st_snapshot_begin(const struct st_serving *on,
    uint64_t snapshot, bool strict, uint64_t *unsettled);
/* Returns why what was read is no answer, or CL_REFUSE_NONE. */
enum cl_refusal st_snapshot_end(
    const struct st_serving *on, const struct st_as_of *at);

/* In a fiber, for CONSISTENCY ONE: whether these replicas are known to have
 * applied every write up to the stamp. The leader of an idle group appends an
 * empty entry, from which its replicas will know. */
bool st_snapshot_reached(const struct st_serving *on, cl_stamp stamp);

/* In a fiber, for a round that asks only about `scope`: whether a transaction
 * that another placement decides may be prepared there. Its commit timestamp
 * may then be in none of the logs that the round covers. `catalog` is the
 * sender's. */
bool st_snapshot_exceeds(
    struct st_node *n, struct arena *a, cl_scope scope, uint64_t catalog);

/* Begins the records for deferred rounds, once n->newest_write is known. */
void st_snapshot_start(struct st_node *n);
/* Adds the answers for m->ages. `alone_us` is by this node's clock. */
void st_snapshot_look_back(const struct st_node *n, struct arena *a,
    const struct cl_newest_get *m, uint64_t alone_us, struct cl_newest *out);

#endif
