/* An operation that ends by a Decide entry, at the group that decides
 * (CONSENSUS 5): what a COMMIT and a TXN_COMMIT have in common.  A leader runs
 * each once at a time, and what an earlier send came to is its answer. */
#ifndef STORAGE_TXN_OPERATION_H
#define STORAGE_TXN_OPERATION_H

#include "storage/txn/propose_int.h"

struct st_operation {
	struct list link; /* group.operations */
	/* Its ids and deadline; conditions and writes are those that come with
	 * the Decide entry. */
	struct st_prop p;

	/* The transaction that is to carry it out. */
	struct st_txn txn;
	cl_stamp deadline;
	cl_stamp committed; /* 0: the stamp of the Decide entry */
	const struct st_gid *participants;
	const uint32_t *parts; /* how many each has; NULL: one */
	uint32_t n_participants;
};

/* In a fiber, at the leader: an id that nobody else gets, and a deadline by its
 * stamp, not after `latest`. */
enum cl_refusal st_txn_new(struct st_group *g, cl_stamp latest,
    struct st_txn *txn, cl_stamp *deadline);

/* In a fiber. True: it may run, until st_operation_end. False: it is answered.
 */
bool st_operation_begin(struct st_operation *o);
void st_operation_end(struct st_operation *o);
/* Has an earlier send a result by now? Then it is answered. */
bool st_operation_known(struct st_operation *o);

/* In a fiber: appends Decide{commit} (CL_APPLIED) or Decide{abort} (CL_FALSE),
 * with that as the result; nothing waits between the last look at everything
 * and the append. Then it waits for the entry, sets the answer, and notifies
 * the participants of a commit. A refusal: it appended nothing; BUSY: there is
 * a decision, or a result of the operation. */
enum cl_refusal st_operation_decide(
    struct st_operation *o, enum cl_outcome outcome);
/* In a fiber: only those checks. Without a refusal, an entry with *stamp may be
 * appended until the fiber yields. */
enum cl_refusal st_operation_stamp(struct st_operation *o, cl_stamp *stamp);
/* Appends the commit record of a parallel commit (parallel.h) with that stamp.
 */
struct st_pending *st_operation_record(struct st_operation *o, cl_stamp stamp);
/* Whether an operation at this leader is still carrying out the transaction. */
bool st_operation_drives(const struct st_group *g, const struct st_txn *txn);

#endif
