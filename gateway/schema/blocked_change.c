#include "gateway/schema/blocked_change.h"

#include "base/fiber.h"
#include "gateway/schema/change_locks.h"
#include "gateway/schema/rebind.h"
#include "gateway/worker/worker.h"

/* Each of the two waits has a fiber, as in blocker_wait.c. */
struct waits {
	struct gw_change *change;
	struct cl_blocker by;
	struct gw_stmt stmt; /* of `users`, which has its own deadline */
	struct gw_user_wait users;
	struct fiber *for_hold, *for_users; /* NULL once it has ended */
	struct cond ended;
	struct err *error, *deadlock;
};

static void
hold_fiber(void *arg)
{
	struct waits *w = arg;

	w->error = gw_rebind_await(w->change, w->by);
	w->for_hold = NULL;
	cond_signal(&w->ended);
}

/* The change will meet any other error again in its own wait for the users. */
static void
users_fiber(void *arg)
{
	struct waits *w = arg;
	struct err *e = gw_users_await(&w->users);

	if (err_is(e, ERRCODE_DEADLOCK_DETECTED))
		w->deadlock = e;
	w->stmt.ops->wait_type = "Lock";
	w->stmt.ops->wait_event = "transactionid";
	w->for_users = NULL;
	cond_signal(&w->ended);
}

static void
stop(struct waits *w, struct fiber *const *f)
{
	if (*f)
		fiber_cancel(*f);
	while (*f)
		cond_wait_hard(&w->ended);
}

struct err *
gw_blocked_change_await(
    struct gw_change *ch, struct gw_claims *claims, struct cl_blocker by)
{
	struct world *world = ch->stmt->worker->world;
	struct waits w = {
	    ch, by, *ch->stmt, .users = gw_change_next_users(ch, claims)};

	if (!w.users.n)
		return gw_rebind_await(ch, by);
	w.users.stmt = &w.stmt;
	cond_init(&w.ended, world);
	w.for_hold = fiber_spawn(
	    world, "blocked change", FIBER_STACK_GATEWAY, hold_fiber, &w);
	w.for_users = fiber_spawn(
	    world, "next users", FIBER_STACK_GATEWAY, users_fiber, &w);
	while (w.for_hold && !w.deadlock &&
	       cond_wait(&w.ended, WORLD_FOREVER) == WAKE_EVENT)
		;
	stop(&w, &w.for_users);
	stop(&w, &w.for_hold);
	w.stmt.ops->wait_type = w.stmt.ops->wait_event = NULL;
	return w.deadlock ? err_copy(ch->arena, w.deadlock) : w.error;
}
