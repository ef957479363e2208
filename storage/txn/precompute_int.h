/* The parts of precomputation (precompute.h):
 *
 *   precompute.c        decides what is computed, and waits for the replicas
 *   precompute_queue.c  admits the work of leaders and followers to threads
 *   precompute_job.c    computes, on an engine thread */
#ifndef STORAGE_TXN_PRECOMPUTE_INT_H
#define STORAGE_TXN_PRECOMPUTE_INT_H

#include <stdatomic.h>

#include "storage/txn/precompute.h"

/* Work that takes this long is costly, even if none of its batches is. */
#define ST_PRECOMPUTE_LONG_US  1000000u
#define ST_PRECOMPUTE_REFUSALS 256u

/* A node's state. */
struct st_precompute {
	struct st_precompute_queue {
		uint32_t free; /* permits to run without a budget */
		uint32_t n_waiting;
		struct list waiting;
	} leading, following;
	uint32_t n_requests; /* of leaders, in progress */
	/* A ring of the latest refusals, for the retries of those writes. */
	struct st_precompute_refusal {
		uint64_t operation, writes; /* hashes */
		uint32_t index;
	} refusals[ST_PRECOMPUTE_REFUSALS];
	uint64_t n_refusals;
};

/* One replica's work for one entry. */
struct st_precompute_work {
	struct st_node *node;
	const struct cl_precompute *m;
	uint64_t deadline_us; /* of its wait for a permit */
	bool permitted;       /* it has, or has had, a permit */
	uint32_t unindexable; /* the result: as in struct st_prop */

	/* The loop uses these while the job runs. */
	atomic_bool abandoned;
	_Atomic uint32_t index; /* that is being computed */
	/* When the first and the latest batch began; 0: there was none. */
	_Atomic uint64_t begun_us, batch_us;
	/* The time of the costliest batch, cached ones included; or 0. */
	_Atomic uint64_t cost_us;
};

struct st_precompute *st_precompute_of(struct st_node *n);
/* In a fiber. Returns false if the work needs a permit and gets none. */
bool st_precompute_run(
    struct st_precompute_work *w, struct st_precompute_queue *q);
/* In a fiber. Without a permit, it returns false at the first costly row. */
bool st_precompute_job(struct st_precompute_work *w);

static inline bool
st_write_changes_row(const struct cl_write *w)
{
	return w->kind == CL_WRITE_PUT || w->kind == CL_WRITE_DELETE;
}

#endif
