/* The numbers in the messages of tasks (doc/internals/tasks.md). */
#ifndef CLUSTER_TASK_H
#define CLUSTER_TASK_H

/* What a node does for a page. storage/tasks.c has the functions. */
enum cl_page_kind {
	CL_PAGE_RECOUNT = 1, /* storage/repair/recount.h */
	CL_PAGE_REWRITE = 2, /* storage/task/rewrite.h */
	CL_PAGE_BACKUP = 3,  /* storage/task/backup.h */
	CL_PAGE_RESTORE = 4, /* this and the next: storage/task/restore.h */
	CL_PAGE_LIMITS = 5,
	/* Does no work. Its `rows` are the requests of clients that the node
	 * got while it waited for CL_LISTEN_US. */
	CL_PAGE_LISTEN = 8,
	/* Does no work. Its `rows` are the bytes of the node's cache. */
	CL_PAGE_CACHE = 9,
	/* Runs the TASK_PAGE messages in its input, each with a varint length.
	 * Its output has the TASK_PAGED of the first ones, in the same form. */
	CL_PAGE_BATCH = 10
};

#define CL_LISTEN_US 20000u

/* Clients are waiting for the task, so the page does not yield to them. */
#define CL_PAGE_URGENT 1u
/* An earlier attempt at this unit's work went unanswered or failed. It may have
 * had effects, also beyond the position, and may still be running. */
#define CL_PAGE_REPEATED 2u

/* The statement or service that a task belongs to. */
enum cl_task_kind {
	CL_TASK_REPAIR = 1,
	CL_TASK_INDEX = 2,
	CL_TASK_REWRITE = 3,
	CL_TASK_BACKUP = 4,
	CL_TASK_RESTORE = 5,
	CL_TASK_VALIDATION = 6,
	/* The next two are not kept when they end. */
	CL_TASK_SCHEDULED = 7, /* a run of pg_cron */
	CL_TASK_LOAD = 8       /* a query that fills a table or a view */
};

#endif
