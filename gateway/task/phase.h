/* One phase of a task: *units* of work, which nodes carry out side by side, in
 * *pages* (doc/internals/tasks.md).
 *
 *   p = gw_phase_new(task, a, &def);
 *   gw_phase_add_rows(p, &request);          any number of units
 *   TRY(gw_phase_run(p));
 *
 * A unit has one page in flight. Its position advances only when the gateway
 * accepts a page, so the accepted pages cover the unit's work exactly once. An
 * attempt that was not accepted may have had effects, or have them later, even
 * after the phase has ended. The page function must make that harmless. */
#ifndef GATEWAY_TASK_PHASE_H
#define GATEWAY_TASK_PHASE_H

#include "gateway/kv/source_versions.h"
#include "gateway/task/task.h"

struct gw_phase;

#define GW_PAGE_UNANSWERED ERRCODE_CONNECTION_FAILURE

/* The caller sets the first four fields, and may change them in `accept`. A
 * unit of rows that is divided passes them on to its parts. */
struct gw_unit {
	void *tag;
	struct str input;    /* for its pages; at most CL_EXPR_MAX bytes */
	struct str position; /* empty: the start. Not for a unit of rows. */
	/* Its first page is probably short, has no effects, and may therefore
	 * share a request with those of other units. */
	bool batched;

	uint32_t table;          /* of a unit of rows */
	uint32_t member;         /* the node that was asked last */
	enum cl_refusal refusal; /* of the last attempt, if it was refused */
};

/* The phase keeps a pointer to it, and `accept` may change `args`. */
struct gw_phase_def {
	const char *name; /* as users see it */
	enum cl_page_kind kind;
	struct str args;   /* for all pages; at most CL_EXPR_MAX bytes */
	bool urgent;       /* see CL_PAGE_URGENT */
	uint32_t per_node; /* pages in flight; 0: two */
	/* A unit fails if its attempts have failed for this long (0: the
	 * gateway's statement timeout), and also for as long as the phase had
	 * run before, up to 15 minutes. */
	uint64_t patience_us;
	/* A page that another node could serve is sent again after so long
	 * without an answer (0: a minute). The time doubles with each attempt.
	 */
	uint64_t answer_us;
	/* Such a page is not sent again. Its unit fails with
	 * GW_PAGE_UNANSWERED.
	 */
	bool gives_up;

	void *arg;
	/* Sees a page before the position advances. If it returns false, the
	 * page is asked for again. It may yield. May be NULL. */
	bool (*admits)(void *arg, struct arena *a, struct gw_unit *u,
	    const struct cl_task_paged *page);
	/* Takes a page, which is valid until it returns. It may yield and add
	 * units. An error, allocated in `a`, ends the phase. May be NULL. */
	struct err *(*accept)(void *arg, struct arena *a, struct gw_unit *u,
	    const struct cl_task_paged *page);
	/* A unit has failed with `e`: an error of the page function, 57P03 for
	 * lack of a node, 72000 for lack of history, or 42P01 if the rows were
	 * purged. Returns NULL to go on without that unit. If the function is
	 * NULL, the phase ends with `e`. */
	struct err *(*failed)(void *arg, struct gw_unit *u, struct err *e);
	/* Returns the groups that are not asked for the rows of that table, or
	 * NULL. May be NULL. */
	const struct cl_group_set *(*skipped)(void *arg, uint32_t table);
	/* Called several times a second, also while no page arrives. It may
	 * yield. An error ends the phase. May be NULL. */
	struct err *(*tick)(void *arg, struct arena *a);

	/* For work that has a message of its own, in place of TASK_PAGE. The
	 * first function builds the request in `a`, and returns its kind. The
	 * second translates a reply of the kind `reply`. */
	uint16_t (*request)(
	    void *arg, struct arena *a, struct gw_unit *u, const void **msg);
	void (*translate)(void *arg, struct gw_unit *u, const void *msg,
	    struct cl_task_paged *page);
	uint16_t reply;
};

/* The phase, its units and its errors live in `a`. Without def->request, the
 * cluster must have CL_FEATURE_TASKS. */
struct gw_phase *gw_phase_new(
    struct gw_task *t, struct arena *a, const struct gw_phase_def *def);

/* Adds a unit for one node; with `member` 0, for any node but a witness. The
 * caller may then name the node to try first in the unit's `member`. */
struct gw_unit *gw_phase_add_node(struct gw_phase *p, uint32_t member);
/* From now on, gives that node no unit that any node could take. Returns false
 * once half of the nodes are left out. */
bool gw_phase_shun(struct gw_phase *p, uint32_t member);
/* Adds a unit for the leader of a Raft group. */
struct gw_unit *gw_phase_add_group(
    struct gw_phase *p, uint32_t placement, uint16_t group);
/* Adds the rows or versions of a raw scan, which page functions get from
 * st_task_read. The unit is divided among the leaders of the rows, and follows
 * splits and moves. The caller holds the history, and keeps the request's keys
 * valid. */
struct gw_unit *gw_phase_add_rows(
    struct gw_phase *p, const struct gw_raw_request *rows);

/* Before the run, or in `tick`: appends what is left of each unit of rows. */
void gw_phase_save(const struct gw_phase *p, struct buf *out);
/* Adds the next such unit, to read the live rows as of `until`. The bytes must
 * last as long as the phase. Returns NULL if they are malformed. */
struct gw_unit *gw_phase_add_saved(
    struct gw_phase *p, struct cur *saved, cl_stamp until);

/* For `failed`, which returns its result: lets the unit continue from its
 * position, at another node if there is a choice. */
struct err *gw_phase_resume(struct gw_phase *p, struct gw_unit *u);

/* Runs in the task's fiber until every unit is done. Only a cancel and
 * statement_timeout limit its duration. */
struct err *gw_phase_run(struct gw_phase *p);

#endif
