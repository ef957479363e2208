/* How a snapshot read gets past the parts of a large transaction
 * (doc/internals/large-writes.md#readers); model: regress/model/push.pml.
 *
 * While the transaction is undecided, the reader *pushes* it: the coordinator
 * promises a commit timestamp above the snapshot. Once it has committed, the
 * reader takes the rows from its parts (rows/unapplied.h). */
#ifndef STORAGE_TXN_PUSH_H
#define STORAGE_TXN_PUSH_H

#include "storage/serving/serving.h"
#include "storage/state/txns.h"

enum st_obstacle {
	ST_OBSTACLE_NONE,
	ST_OBSTACLE_WAIT, /* until the part is resolved */
	ST_OBSTACLE_PUSH, /* st_push may remove it */
	/* The read has no stamp yet, and so has to start again with one. */
	ST_OBSTACLE_STAMP
};

/* What a part that writes one of its keys means for the read. If the read can
 * take the rows from the part, that is added to on->unapplied. */
enum st_obstacle st_push_judge(struct st_serving *on, const struct st_group *g,
    const struct st_tx *x, const struct st_part *p);
/* Asks the coordinator, and notes the answer in the read's groups. It yields.
 * Returns false if the read still has to wait. */
bool st_push(struct st_serving *on, const struct st_tx *x);
/* At the coordinator, in the term that may commit the undecided transaction,
 * which may be NULL. Returns whether it will commit above the stamp. */
bool st_push_grant(struct st_group *g, const struct st_tx *x, cl_stamp stamp);

#endif
