/* How a request waits for the row locks of other sessions (rowlocks.h). */
#include "base/metrics.h"
#include "cluster/row.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/tablelocks.h"

/* A waiter checks this often for silent holders. */
#define SILENCE_LOOK_US 250000u

static void
add_blocker(void *arg, const struct st_lock_owner *by)
{
	st_blockers_add(arg, by);
}

void
st_holder_blockers(
    struct st_node *n, const struct st_holder *h, struct st_blockers *out)
{
	const struct st_lock_req *req = st_holder_waits(h);

	if (req)
		st_locks_blockers(&n->rowlocks->locks, req, add_blocker, out);
	st_barriers_blockers(n, h, out);
}

static void
evict_blockers(struct st_node *n, const struct st_lock_req *req)
{
	struct st_blockers blockers = {.n = 0};

	st_locks_blockers(&n->rowlocks->locks, req, add_blocker, &blockers);
	st_holders_evict(n, &blockers);
}

void
st_held_granted_ev(struct st_lock_req *req)
{
	cond_signal(req->owner);
}

/* Until it is granted: CL_REFUSE_NONE, or why it is not. A session's (x) looks
 * for a circle now and then. */
static enum cl_refusal
look_and_wait(struct st_node *n, struct st_lock_req *req, struct cond *granted,
    uint64_t until_us, const struct st_held *x)
{
	uint64_t check = world_mono_us(n->world) + ST_DEADLOCK_LOOK_US;

	while (req->n_blocked && !(x && x->over)) {
		uint64_t soon = world_mono_us(n->world) + SILENCE_LOOK_US;
		uint64_t look = soon < check ? soon : check;
		bool last = look >= until_us;
		enum wake w = cond_wait(granted, last ? until_us : look);

		if (w == WAKE_CANCEL)
			return CL_REFUSE_LOCKED;
		if (w != WAKE_DEADLINE)
			continue;
		/* Also who waits for a moment only, again and again. */
		st_rowlocks_forget(n);
		if (req->n_blocked && !(x && x->over))
			evict_blockers(n, req);
		if (last)
			return req->n_blocked ? CL_REFUSE_LOCKED
					      : CL_REFUSE_NONE;
		if (look < check)
			continue;
		/* The lock may be granted during the search. */
		if (x && req->n_blocked && st_deadlock(n, req->by) &&
		    req->n_blocked)
			return CL_REFUSE_DEADLOCK;
		check = world_mono_us(n->world) + ST_DEADLOCK_LOOK_US;
	}
	return CL_REFUSE_NONE;
}

enum cl_refusal
st_rowlocks_wait(struct st_node *n, struct st_lock_req *req,
    struct cond *granted, uint64_t until_us, const struct st_held *x)
{
	uint64_t begun = world_mono_us(n->world);
	enum cl_refusal why;

	metric_inc(M_NODE_ROW_LOCK_WAITS);
	st_count_lock_wait(n, req);
	why = look_and_wait(n, req, granted, until_us, x);
	metric_time(M_NODE_ROW_LOCK_WAIT_TIME, world_mono_us(n->world) - begun);
	return why;
}

void
st_rowlocks_dismiss(struct st_node *n, struct str key, struct str value)
{
	struct st_locks *locks = &n->rowlocks->locks;
	const struct st_lock_want *w = st_locks_next_waiter(locks, key, NULL);
	struct cl_row_head head = {.stamp = 0};
	bool gone = !cl_row_head(value, &head);

	while (w) {
		struct st_held *x = w->req->granted == st_held_granted_ev
					? CONTAINER(w->req, struct st_held, req)
					: NULL;

		if (x && x->wanted_until &&
		    (gone || head.stamp > x->wanted_until)) {
			st_held_dismiss(n, x);
			w = NULL;
		}
		w = st_locks_next_waiter(locks, key, w);
	}
}

void
st_rowlocks_dismiss_awaiting(struct st_node *n, uint64_t age)
{
	struct list *waiting = &n->rowlocks->locks.waiting;

	for (struct list *at = waiting->next; at != waiting; at = at->next) {
		struct st_lock_req *req =
		    LIST_ENTRY(at, struct st_lock_req, wait);

		if (req->granted == st_held_granted_ev &&
		    CONTAINER(req, struct st_held, req)->awaited == age) {
			st_held_dismiss(n, CONTAINER(req, struct st_held, req));
			at = waiting;
		}
	}
}
