#include "gateway/schema/blocker_wait.h"

#include "base/fiber.h"
#include "gateway/txn/outcome.h"
#include "gateway/worker/worker.h"

/* Each of the two waits has a fiber. Cancelling the caller's own fiber instead
 * could hide a client's cancel. */
struct race {
	struct gw_stmt *stmt;
	struct arena *arena;
	const uint8_t *outcome;
	struct cl_blocker by;
	struct fiber *locker, *watcher; /* NULL once it has ended */
	struct cond ended;
	struct err *error;
	bool lifted;
};

static void
lock_fiber(void *arg)
{
	struct race *r = arg;

	r->error = gw_outcome_await(r->stmt, r->arena, r->outcome);
	r->locker = NULL;
	cond_signal(&r->ended);
}

static void
watch_fiber(void *arg)
{
	struct race *r = arg;
	struct gw_catalog *c = r->stmt->worker->catalog;

	do
		r->lifted = cl_blocker_is_lifted(gw_catalog_now(c), r->by);
	while (!r->lifted &&
	       gw_catalog_wait(c, gw_catalog_version(c) + 1, WORLD_FOREVER));
	r->watcher = NULL;
	cond_signal(&r->ended);
}

static void
stop(struct race *r, struct fiber *const *f)
{
	if (*f)
		fiber_cancel(*f);
	while (*f)
		cond_wait_hard(&r->ended);
}

struct err *
gw_blocker_await(struct gw_stmt *s, struct arena *a, const uint8_t outcome[16],
    struct cl_blocker by)
{
	struct world *w = s->worker->world;
	struct race r = {s, a, outcome, .by = by};

	cond_init(&r.ended, w);
	r.locker =
	    fiber_spawn(w, "schema wait", FIBER_STACK_GATEWAY, lock_fiber, &r);
	r.watcher = fiber_spawn(
	    w, "schema watch", FIBER_STACK_GATEWAY, watch_fiber, &r);
	while (r.locker && r.watcher &&
	       cond_wait(&r.ended, WORLD_FOREVER) == WAKE_EVENT)
		;
	stop(&r, &r.locker);
	stop(&r, &r.watcher);
	return r.lifted ? NULL : r.error;
}
