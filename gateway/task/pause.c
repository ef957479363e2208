/* A node cannot tell the task's reads and writes from those of clients. So the
 * gateway stops after each period of work, and has the nodes count the requests
 * that still come. */
#include "gateway/task/pause.h"

#include "gateway/kv/everyone.h"

#define WORK_US 250000u
/* After this, the gateway does without the nodes that have not answered. */
#define ANSWER_US 200000u
/* In CL_LISTEN_US, so many requests are 100 a second. */
#define BUSY_REQUESTS 2u
#define PAUSE_US      (UINT64_C(9) * WORK_US)

static bool
has_busy_node(struct gw_task *t, struct arena *a)
{
	const struct cl_task_page m = {.task = t->info.id,
	    .attempt = ++t->attempts,
	    .kind = CL_PAGE_LISTEN,
	    .flags = CL_PAGE_URGENT};
	struct arena *scratch = arena_new(a, "load of clients");
	struct gw_everyone all;
	bool busy = false;

	gw_everyone_ask(&all, t->stmt->worker, scratch, CL_MSG_TASK_PAGE, &m);
	while (gw_everyone_wait(&all, all.begun_us + ANSWER_US))
		continue;
	gw_everyone_end(&all);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_task_paged *page =
		    gw_everyone_reply(&all, i, CL_MSG_TASK_PAGED);

		busy |= page && page->rows >= BUSY_REQUESTS;
	}
	arena_free(scratch);
	return busy;
}

struct err *
gw_task_pause(struct gw_task *t, struct arena *a, uint64_t *since_us)
{
	struct gw_stmt *s = t->stmt;
	struct world *w = s->worker->world;
	uint64_t now = world_mono_us(w);

	if (!*since_us)
		*since_us = now;
	if (now - *since_us < WORK_US || !gw_has_level(s, CL_FEATURE_TASKS))
		return NULL;
	if (has_busy_node(t, a))
		(void)fiber_sleep(
		    w, now + PAUSE_US < s->end_us ? now + PAUSE_US : s->end_us);
	*since_us = world_mono_us(w);
	gw_stmt_progress(s);
	return gw_stmt_check(s, a);
}
