#include "gateway/kv/holds.h"

#include "gateway/kv/everyone.h"
#include "gateway/worker/renewal.h"

#define ANSWER_US 1000000u

struct gw_snapshots {
	struct gw_worker *worker;
	struct list kept; /* struct gw_kept */
	struct gw_renewal renewal;
	uint64_t id;
	bool held; /* the nodes have a hold */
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
	return gw_holds_list_within(w, a, ANSWER_US, out);
}

bool
gw_holds_list_within(struct gw_worker *w, struct arena *a, uint64_t wait_us,
    struct cl_holds *out)
{
	static const struct cl_holds_get get;
	struct gw_everyone all;
	bool answered = false;
	uint32_t cap = 0;

	*out = (struct cl_holds){.n_holds = 0};
	gw_everyone_ask(&all, w, a, CL_MSG_HOLDS_GET, &get);
	while (gw_everyone_wait(&all, all.begun_us + wait_us))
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

/* Returns the lowest stamp of the snapshots that need a hold, or 0. */
static cl_stamp
oldest(const struct gw_snapshots *all)
{
	uint64_t now = world_mono_us(all->worker->world);
	cl_stamp least = 0;

	LIST_FOREACH(at, &all->kept)
	{
		const struct gw_kept *k = LIST_ENTRY(at, struct gw_kept, link);

		if ((!k->since_us ||
			now - k->since_us >= CL_SNAPSHOT_RENEW_US / 2) &&
		    (!least || k->stamp < least))
			least = k->stamp;
	}
	return least;
}

static uint64_t
renew(void *arg, struct arena *scratch)
{
	struct gw_snapshots *all = arg;
	struct cl_history_hold m = {.id = all->id, .stamp = oldest(all)};

	(void)scratch;
	if (all->worker->stopping || (!all->held && list_empty(&all->kept)))
		return GW_RENEW_END;
	if (all->held || m.stamp) {
		all->held = m.stamp != 0;
		m.lasts_us = all->held ? CL_SNAPSHOT_LEASE_US : 0;
		gw_hold_send(all->worker, &m);
	}
	return world_mono_us(all->worker->world) + CL_SNAPSHOT_RENEW_US;
}

static const struct gw_renewal_ops renewal_ops = {
    "hold", FIBER_STACK_GATEWAY, renew, NULL};

void
gw_hold_keep(struct gw_worker *w, struct gw_kept *k, bool soon)
{
	struct gw_snapshots *all = w->snapshots;

	if (!all) {
		all = w->snapshots = NEW(w->world->arena, struct gw_snapshots);
		all->worker = w;
		all->id = world_random_u64(w->world) | 1;
		list_init(&all->kept);
		gw_renewal_init(&all->renewal, w->world,
		    arena_new(w->world->arena, "holds"), &renewal_ops, all);
	}
	gw_hold_drop(k);
	k->since_us = soon ? 0 : world_mono_us(w->world);
	list_push(&all->kept, &k->link);
	if (soon)
		gw_renewal_wake(&all->renewal);
	else
		gw_renewal_start(&all->renewal, CL_SNAPSHOT_RENEW_US);
}

void
gw_hold_keep_now(struct gw_worker *w, struct gw_kept *k)
{
	gw_hold_keep(w, k, false);
	k->since_us = 0;
	w->snapshots->held = true;
	gw_hold_send(w, &(struct cl_history_hold){.id = w->snapshots->id,
			    .stamp = oldest(w->snapshots),
			    .lasts_us = CL_SNAPSHOT_LEASE_US});
}

void
gw_hold_drop(struct gw_kept *k)
{
	if (list_linked(&k->link))
		list_del(&k->link);
}

void
gw_hold_drop_ev(void *kept)
{
	gw_hold_drop(kept);
}
