/* The table of the kinds of page (doc/internals/tasks.md). */
#ifndef STORAGE_TASKS_H
#define STORAGE_TASKS_H

#include "storage/runtime/conn.h"

/* These three act on all kinds of resident unit. Waking them ends their fibers
 * once the node is stopping. */
void st_tasks_init(struct st_node *n);
void st_tasks_start(struct st_node *n);
void st_tasks_wake(struct st_node *n);

/* Serves TASK_PAGE. */
struct err *st_task_serve(struct st_request *r, void *msg);

#endif
