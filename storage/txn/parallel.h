/* Ends parallel commits (doc/internals/commit.md). The coordinator's
 * own Prepare, the commit record, lists the other participants. A transaction
 * whose parts are all prepared is committed, unless its coordinator has logged
 * an abort. The Decide entry only records that outcome. */
#ifndef STORAGE_TXN_PARALLEL_H
#define STORAGE_TXN_PARALLEL_H

#include "storage/raft/group.h"

/* All parts are prepared, and `committed` is their highest stamp. Logs the
 * commit and notifies the participants in the background. If that fails,
 * recovery reaches the same result. `patient`: no participant expects a waiter.
 */
void st_parallel_finish(struct st_group *g, const struct st_txn *txn,
    cl_stamp committed, bool patient);
/* The same for a commit that its gateway reports, perhaps repeatedly. */
void st_parallel_reported(struct st_group *g, const struct st_txn *txn,
    cl_stamp committed, bool patient);
/* At the leader, for an undecided commit record: asks the participants and logs
 * the outcome in the background. Does nothing while the coordinator or an
 * earlier call is at work. */
void st_parallel_recover(struct st_group *g, const struct st_txn *txn);

#endif
