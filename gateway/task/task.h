/* A task is long work that a gateway directs and the nodes carry out in pages
 * (doc/internals/tasks.md). Users know it as a job, from skaidb.jobs.
 *
 *   t = gw_task_begin(stmt, a, CL_TASK_REWRITE);
 *   ... any number of phases (phase.h), or work at the gateway ...
 *   gw_task_end(t, e);
 *
 * This file lists the running tasks, and cancels them. */
#ifndef GATEWAY_TASK_TASK_H
#define GATEWAY_TASK_TASK_H

#include "cluster/task.h"
#include "gateway/worker/stmt.h"

struct gw_task {
	struct gw_stmt *stmt;
	/* The owner may change `database`, `relation` (an OID), `index` (an
	 * id), `detail`, `phase` and the counts at any time. Phases set the
	 * phase, the units and `retries`, and add to `rows` and `bytes`. */
	struct cl_task_info info;

	struct list link;
	struct fiber *fiber;
	uint64_t attempts;
};

/* Lists a task of the calling fiber until gw_task_end, or until `a` is freed.
 * A cancel has the effect of pg_cancel_backend: gw_stmt_check fails. */
struct gw_task *gw_task_begin(
    struct gw_stmt *s, struct arena *a, enum cl_task_kind kind);
/* Records the task as ended (ended.h), with its error or NULL. */
void gw_task_end(struct gw_task *t, const struct err *e);
/* Returns the calling fiber's running task of that kind, or NULL. */
struct gw_task *gw_task_current(struct gw_worker *w, enum cl_task_kind kind);
/* Copies as many whole characters as a text of cl_task_info may have. */
struct str gw_task_clipped(struct arena *a, struct str text);

/* Answers the letter TASKS_GET. */
void gw_tasks_serve(
    struct gw_worker *w, const struct cl_tasks_get *m, struct buf *answer);
/* Returns the tasks of all gateways, in `a`. With `cancel`, it also cancels the
 * task that has this id. Below CL_FEATURE_TASKS, both cover only this worker.
 */
struct err *gw_tasks_ask(
    struct gw_stmt *s, struct arena *a, uint64_t cancel, struct cl_tasks *out);

bool gw_tasks_have(const struct cl_tasks *all, uint64_t id);

#endif
