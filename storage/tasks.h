/* The table of page functions (doc/internals/tasks.md). */
#ifndef STORAGE_TASKS_H
#define STORAGE_TASKS_H

#include "storage/runtime/conn.h"

/* Serves TASK_PAGE. */
struct err *st_task_serve(struct st_request *r, void *msg);

#endif
