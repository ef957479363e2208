/* The tasks that have ended lately, for skaidb.finished_jobs. The workers of a
 * gateway share one list in memory, because the worker that runs scheduled
 * backups answers no letters. */
#ifndef GATEWAY_TASK_ENDED_H
#define GATEWAY_TASK_ENDED_H

#include "gateway/worker/stmt.h"

/* Returns a list for gw_worker.ended_tasks. Thread-safe. */
struct gw_ended_tasks *gw_ended_new(struct arena *a);
/* `e` is the task's error, or NULL. */
void gw_ended_add(
    struct gw_worker *w, const struct cl_task_info *t, const struct err *e);
/* Answers the letter ENDED_TASKS_GET. */
void gw_ended_serve(const struct gw_worker *w, struct buf *answer);
/* Returns those of all gateways, in `a`. */
struct err *gw_ended_collect(
    struct gw_stmt *s, struct arena *a, struct cl_ended_tasks *out);

#endif
