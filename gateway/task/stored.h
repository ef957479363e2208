/* Stores a task in the catalog, so that another gateway can continue it
 * (doc/internals/tasks.md).
 *
 *   the first statement      gw_stored_new, _checkpoint ..., _end
 *   a successor's statement  gw_stored_new, _claim, _checkpoint ..., _end
 *
 * Only the owner of the record's term changes it. A statement reports a plain
 * failure only after it has removed the record. */
#ifndef GATEWAY_TASK_STORED_H
#define GATEWAY_TASK_STORED_H

#include "cluster/stored_task.h"
#include "gateway/task/task.h"

/* A task is abandoned after this many stalls, as it may crash its gateways.
 * A cancel sets the second number. */
#define GW_STALLS_MAX       8u
#define GW_STALLS_CANCELLED 1000u

struct gw_stored {
	struct gw_task *task;
	/* The owner sets `database`, `txn`, `sql` and `state` for each save. */
	struct cl_stored_task record;
	bool resumed; /* another statement has begun the task */
	bool claimed;
	bool stored;     /* the catalog may have the record */
	bool seen;       /* it has had it */
	bool partial;    /* for gw_stored_end: the result lacks some tables */
	bool unrecorded; /* a service finds it again without the catalog */
	uint64_t begun_us, saved_us;
};

/* For gw_ops.resumed_term. It includes the task, since numbers are reused. */
static inline uint32_t
gw_stored_ticket(const struct cl_stored_task *t)
{
	return (uint32_t)(t->id + t->term) | 1u << 31;
}

bool gw_stored_possible(const struct gw_stmt *s);
/* If the session was opened to continue a record, the task takes that record's
 * identity. It fails if the record has changed hands or is of another kind. */
struct err *gw_stored_new(
    struct gw_task *t, struct arena *a, struct gw_stored **out);
/* Gives a new task the identity of any record. */
void gw_stored_join(
    struct gw_stored *x, struct arena *a, const struct cl_stored_task *record);
/* Starts a new term. A successor first checks that it can reach the files. */
struct err *gw_stored_claim(struct gw_stored *x, struct arena *a);
/* Whether that catalog has the record in this term. */
bool gw_stored_is_current(
    const struct gw_stored *x, const struct cl_catalog *c);

/* Whether the work since the last checkpoint is worth another one. */
bool gw_stored_is_due(const struct gw_stored *x);
/* Creates or replaces the record. */
struct err *gw_stored_save(struct gw_stored *x, struct arena *a);
/* The same after some progress. It fails only if the task has changed hands:
 * the work does not depend on the catalog's quorum. */
struct err *gw_stored_checkpoint(struct gw_stored *x, struct arena *a);

/* Takes the statement's result. Either it removes the record, clears x->stored
 * and returns `e`, or it returns 40003 because the task may continue. */
struct err *gw_stored_end(struct gw_stored *x, struct arena *a, struct err *e);
/* That error; `cause` may be NULL. */
struct err *gw_stored_continues(struct arena *a, const struct err *cause);
/* XX001, for a record's `state`. */
struct err *gw_stored_malformed(struct arena *a);
/* Removes the record of a task that no gateway runs, and logs the reason. */
struct err *gw_stored_drop(struct gw_worker *w, struct arena *a,
    const struct cl_stored_task *record, const char *reason);
/* Cancels such a task. A backup keeps its record until a successor has removed
 * its files. */
struct err *gw_stored_cancel(
    struct gw_worker *w, struct arena *a, const struct cl_stored_task *record);
/* For a successor after its claim: the error with which a task that was given
 * up or cancelled must end, or NULL. */
struct err *gw_stored_given_up(const struct gw_stored *x, struct arena *a);

#endif
