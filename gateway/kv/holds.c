#include "gateway/kv/holds.h"

#include "gateway/kv/everyone.h"

#define ANSWER_US 1000000u
/* A snapshot is held once it has been open for RENEW_US. Until then the nodes'
 * grace period covers it. */
#define RENEW_US 2000000u
#define LASTS_US 30000000u

struct gw_snapshots {
	struct gw_worker *worker;
	struct list kept; /* struct gw_kept */
	struct timer timer;
	uint64_t id;
	bool due;     /* the timer is set, or a fiber is sending */
	bool sending; /* the latter */
	bool held;    /* the nodes have a hold */
};

void
gw_hold_send(struct gw_worker *w, const struct cl_history_hold *m)
{
	struct arena *a = arena_new(w->world->arena, "hold");
	struct gw_everyone all;

	gw_everyone_ask(&all, w, a, CL_MSG_HOLD, m);
	while (gw_everyone_wait(&all, all.begun_us + ANSWER_US))
		continue;
	gw_everyone_end(&all);
	arena_free(a);
}

static void
merge(struct arena *a, struct cl_holds *all, uint32_t *cap,
    const struct cl_held *h)
{
	uint32_t i = 0;

	while (i < all->n_holds && all->holds[i].id != h->id)
		i++;
	if (i == all->n_holds)
		all->holds = arena_more(
		    a, all->holds, all->n_holds++, cap, sizeof *all->holds);
	else if (all->holds[i].age_us <= h->age_us)
		return;
	all->holds[i] = *h;
}

bool
gw_holds_list(struct gw_worker *w, struct arena *a, struct cl_holds *out)
{
	static const struct cl_holds_get get;
	struct gw_everyone all;
	bool answered = false;
	uint32_t cap = 0;

	*out = (struct cl_holds){.n_holds = 0};
	gw_everyone_ask(&all, w, a, CL_MSG_HOLDS_GET, &get);
	while (gw_everyone_wait(&all, all.begun_us + ANSWER_US))
		continue;
	gw_everyone_end(&all);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_holds *in =
		    gw_everyone_reply(&all, i, CL_MSG_HOLDS);

		answered |= in != NULL;
		for (uint32_t k = 0; in && k < in->n_holds; k++)
			merge(a, out, &cap, &in->holds[k]);
	}
	return answered;
}

/* ---- the worker's own hold ---- */

static void renew_ev(void *arg);

static void
schedule(struct gw_snapshots *all, uint64_t in_us)
{
	struct world *world = all->worker->world;

	all->due = true;
	timer_set(
	    world, &all->timer, world_mono_us(world) + in_us, renew_ev, all);
}

/* Returns the lowest stamp of the snapshots that need a hold, or 0. */
static cl_stamp
oldest(const struct gw_snapshots *all)
{
	uint64_t now = world_mono_us(all->worker->world);
	cl_stamp least = 0;

	LIST_FOREACH(at, &all->kept)
	{
		const struct gw_kept *k = LIST_ENTRY(at, struct gw_kept, link);

		if ((!k->since_us || now - k->since_us >= RENEW_US / 2) &&
		    (!least || k->stamp < least))
			least = k->stamp;
	}
	return least;
}

static void
renew_fiber(void *arg)
{
	struct gw_snapshots *all = arg;
	struct cl_history_hold m = {.id = all->id, .stamp = oldest(all)};

	all->held = m.stamp != 0;
	m.lasts_us = all->held ? LASTS_US : 0;
	gw_hold_send(all->worker, &m);
	all->sending = false;
	schedule(all, RENEW_US);
}

static void
renew_ev(void *arg)
{
	struct gw_snapshots *all = arg;

	all->due = false;
	if (all->worker->stopping)
		return;
	if (all->held || oldest(all)) {
		all->due = all->sending = true;
		(void)fiber_spawn(all->worker->world, "hold",
		    FIBER_STACK_GATEWAY, renew_fiber, all);
	} else if (!list_empty(&all->kept)) {
		schedule(all, RENEW_US);
	}
}

void
gw_hold_keep(struct gw_worker *w, struct gw_kept *k, bool soon)
{
	struct gw_snapshots *all = w->snapshots;

	if (!all) {
		all = w->snapshots = NEW(w->world->arena, struct gw_snapshots);
		all->worker = w;
		all->id = world_random_u64(w->world) | 1;
		list_init(&all->kept);
	}
	gw_hold_drop(k);
	k->since_us = soon ? 0 : world_mono_us(w->world);
	list_push(&all->kept, &k->link);
	if (!all->due || (soon && !all->sending))
		schedule(all, soon ? 0 : RENEW_US);
}

void
gw_hold_drop(struct gw_kept *k)
{
	if (list_linked(&k->link))
		list_del(&k->link);
}
