/* One page of long work at a node (doc/internals/tasks.md).
 *
 * A page function should do about 100 ms of work, or less. No deadline limits
 * it, and only st_page_run calls it.
 *
 * For a gateway it runs in the request's fiber. It fills `out`, or returns an
 * error that fails the unit; only after 57P03 the gateway tries again. A
 * function that has had effects must not refuse the page, but return that
 * error. A resident unit (resident.h) is retried after any error. */
#ifndef STORAGE_TASK_PAGE_H
#define STORAGE_TASK_PAGE_H

#include "cluster/task.h"
#include "storage/runtime/conn.h"

struct st_task_page {
	struct st_node *node;
	struct arena *arena;
	const struct cl_task_page *m; /* NULL unless it came by TASK_PAGE */
	/* The node's catalog is at least this new. */
	uint64_t catalog;
	/* Its position is that of the request at first. A page that leaves it
	 * unchanged is sent again at once, so it must have waited. */
	struct cl_task_paged out;

	bool urgent; /* it does not yield to clients */
	void *arg;   /* for a page without `m` */
	/* Exactly one of these two is set. */
	struct st_request *request;
	struct st_resident *unit;
	bool begins_turn; /* of that unit */

	uint32_t reads;
	bool stopped;
	uint64_t begun_us; /* of the work since the last pause */
};

typedef struct err *st_page_fn(struct st_task_page *p);

/* These numbers are never sent. They lie above those of enum cl_page_kind,
 * which fit into a byte. */
enum st_resident_kind {
	ST_RESIDENT_FIRST = 256,
	ST_LOCAL_BACKFILL = ST_RESIDENT_FIRST, /* storage/index/fill.h */
	ST_ENTRY_BACKFILL,                     /* storage/index/unique.h */
	ST_FILE_CHECK,                         /* storage/repair/pages.h */
	ST_ROW_CHECK,                          /* storage/repair/recount.h */
	ST_INDEX_FOLDING,                      /* storage/index/folding.h */
	ST_RESIDENT_END
};

/* A row of the table in storage/tasks.c. */
struct st_page_kind {
	unsigned number; /* enum cl_page_kind or enum st_resident_kind */
	st_page_fn *page;
	const struct st_resident_def *resident; /* NULL: a gateway sends it */
};

/* Runs a page. Unless the page is urgent, it first waits for the pause that
 * long work owes to clients, and afterwards counts the page's time towards the
 * next pause. It returns 57P03 without calling `fn` if the node does not serve,
 * if the request is abandoned, or if p->catalog does not arrive in time. */
struct err *st_page_run(struct st_task_page *p, st_page_fn *fn);
/* Runs a request that has a message of its own as a page. `fn` finds the
 * message in p->arg, and replies to p->request. */
struct err *st_page_serve(struct st_request *r, void *msg, st_page_fn *fn);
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
