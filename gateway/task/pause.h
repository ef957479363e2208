/* Lets the work that a task does at its gateway yield to clients, as pages do
 * at the nodes (doc/internals/tasks.md). */
#ifndef GATEWAY_TASK_PAUSE_H
#define GATEWAY_TASK_PAUSE_H

#include "gateway/task/task.h"

/* To be called often, while the task has no request in flight. *since_us is 0
 * at first, and tells when the present period of work began. Returns a cancel
 * or a timeout, in `a`. It never pauses below CL_FEATURE_TASKS. */
struct err *gw_task_pause(
    struct gw_task *t, struct arena *a, uint64_t *since_us);

#endif
