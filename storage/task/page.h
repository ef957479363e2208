/* One page of a task at a node (doc/internals/tasks.md).
 *
 * A page function runs in the request's fiber, and should do about 100 ms of
 * work. No deadline limits it. It fills `out`, or returns an error that fails
 * the unit; only after 57P03 the gateway tries again. A function that has had
 * effects must not refuse the page, but return that error. */
#ifndef STORAGE_TASK_PAGE_H
#define STORAGE_TASK_PAGE_H

#include "cluster/task.h"
#include "storage/runtime/conn.h"

struct st_task_page {
	struct st_node *node;
	struct arena *arena;
	const struct cl_task_page *m;
	/* The node's catalog is at least this new. */
	uint64_t catalog;
	/* Its position is that of the request at first. A page that leaves it
	 * unchanged is sent again at once, so it must have waited. */
	struct cl_task_paged out;

	uint32_t reads;
	bool stopped;
	uint64_t begun_us; /* of the work since the last pause */
};

typedef struct err *st_page_fn(struct st_task_page *p);

/* Yields to the node's clients within a long page. */
void st_task_pause(struct st_task_page *p);

/* For a unit of rows: whether this page may read further ones. */
static inline bool
st_task_has_rows(const struct st_task_page *p)
{
	return !p->out.done && !p->stopped;
}

/* Reads the unit's next rows into `a`, as gw_raw_page describes them: less than
 * 4 MB, and perhaps none. It advances the position, and sets all of p->out but
 * the output. If the node cannot serve the rows, it returns none and stops the
 * page, which counts as refused unless it has read before. */
struct err *st_task_read(struct st_task_page *p, struct arena *a,
    const struct cl_row **rows, uint32_t *n);

#endif
