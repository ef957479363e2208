/* Work may take any time only with a permit, and there are fewer permits than
 * threads. Work that finds no permit free runs on a short budget, and queues
 * for one if that is not enough. So cheap rows never wait for costly ones. */
#include "storage/runtime/catalog.h"
#include "storage/txn/precompute_int.h"

/* A node follows more groups than it leads. */
#define LEADING_PERMITS   (ENGINE_SLOW_JOBS / 4)
#define FOLLOWING_PERMITS (ENGINE_SLOW_JOBS / 2)
#define WAITING_MAX       ST_PROPOSALS_MAX
/* Far below the number at which the leader's connection would be paused. */
#define REQUESTS_MAX  64u
#define QUEUE_POLL_US 250000u
#define APPLY_POLL_US 5000u
/* A follower that lags by more is not worth its leader's wait. */
#define CATCH_UP_US 1000000u

struct waiter {
	struct list link;
	struct cond wake;
	bool granted;
};

struct st_precompute *
st_precompute_of(struct st_node *n)
{
	struct st_precompute *s = n->precompute;

	if (s)
		return s;
	s = n->precompute = NEW(n->arena, struct st_precompute);
	s->leading.free = LEADING_PERMITS;
	s->following.free = FOLLOWING_PERMITS;
	list_init(&s->leading.waiting);
	list_init(&s->following.waiting);
	return s;
}

static bool
await_permit(const struct st_precompute_work *w, struct st_precompute_queue *q)
{
	struct world *world = w->node->world;
	struct waiter self = {.granted = false};

	if (q->free) {
		ASSERT(list_empty(&q->waiting));
		q->free--;
		return true;
	}
	if (q->n_waiting == WAITING_MAX)
		return false;
	cond_init(&self.wake, world);
	list_push(&q->waiting, &self.link);
	q->n_waiting++;
	while (!self.granted && !w->abandoned &&
	       w->node->state <= ST_NODE_SERVING &&
	       world_mono_us(world) < w->deadline_us)
		if (cond_wait(&self.wake,
			world_mono_us(world) + QUEUE_POLL_US) == WAKE_CANCEL)
			break;
	q->n_waiting--;
	if (!self.granted)
		list_del(&self.link);
	return self.granted;
}

static void
release_permit(struct st_precompute_queue *q)
{
	struct list *first = list_pop(&q->waiting);
	struct waiter *next;

	if (!first) {
		q->free++;
		return;
	}
	next = LIST_ENTRY(first, struct waiter, link);
	next->granted = true;
	cond_signal(&next->wake);
}

bool
st_precompute_run(struct st_precompute_work *w, struct st_precompute_queue *q)
{
	if (!q->free && st_precompute_job(w))
		return true;
	if (!await_permit(w, q))
		return false;
	w->permitted = true;
	w->begun_us = w->batch_us = 0;
	(void)st_precompute_job(w);
	release_permit(q);
	return true;
}

/* ---- at a follower ---- */

/* The writes' rows are locked, so later entries have not changed them. */
static bool
catch_up(struct st_node *n, const struct cl_precompute *m, uint64_t catalog)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	uint64_t until_us = world_mono_us(n->world) + CATCH_UP_US;

	if (!st_catalog_wait(n, catalog, until_us))
		return false;
	do {
		const struct st_group *g = st_group_exactly(n, gid);

		if (!g || !st_group_loaded(g) || n->state != ST_NODE_SERVING)
			return false;
		if (g->raft->applied >= m->applied)
			return true;
	} while (world_mono_us(n->world) < until_us &&
		 fiber_sleep(n->world,
		     world_mono_us(n->world) + APPLY_POLL_US) != WAKE_CANCEL);
	return false;
}

struct err *
st_precompute_serve(struct st_node *n, struct arena *a,
    const struct cl_precompute *m, uint64_t catalog, uint64_t deadline_us)
{
	static const uint8_t no_session[16];
	struct st_precompute_work w = {
	    .node = n, .m = m, .deadline_us = deadline_us};
	struct st_precompute *s = st_precompute_of(n);

	TRY(st_prop_message(
	    a, &(struct cl_propose){.placement = m->placement,
		   .slot = m->slot,
		   .session = str_of(no_session, sizeof no_session),
		   .send = 1,
		   .writes = m->writes,
		   .n_writes = m->n_writes}));
	if (s->n_requests == REQUESTS_MAX)
		return NULL;
	s->n_requests++;
	if (catch_up(n, m, catalog))
		(void)st_precompute_run(&w, &s->following);
	s->n_requests--;
	return NULL;
}
