#include "gateway/kv/ceiling.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "gateway/kv/everyone.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/renewal.h"

/* Most blocks of one query end sooner. A tenth of it adds to the uncertainty.
 */
#define DEFER_US 10000u
/* The pause after a shared round, for each node. It limits a worker's cost. */
#define PAUSE_US 2000u
/* Far more than a request's delay, which makes a node's answer later. */
#define LOOK_BACK_US 500000u
#define ANSWER_US    3000000u
#define CATALOG_US   1000000u
#define ATTEMPTS     3u

struct gw_ceilings {
	struct gw_worker *worker;
	struct list waiting; /* by due_us */
	struct gw_renewal renewal;
};

/* The first age is that of `base_us`, and each ceiling has another. */
struct round {
	struct gw_worker *worker;
	struct list *ceilings; /* their owners may cancel them at any yield */
	uint64_t base_us, layout_us;
	struct cl_newest_get get;
	struct gw_everyone all;
};

static uint64_t
later(uint64_t x, uint64_t y)
{
	return x > y ? x : y;
}

static struct gw_ceiling *
first_of(const struct list *ceilings)
{
	return LIST_ENTRY(ceilings->next, struct gw_ceiling, link);
}

/* The answers are those of a round that was sent at the given age. Such a round
 * would have needed the catalog of its time, so no age goes back beyond a
 * change of the replicas, or for the base, of the nodes. */
static void
send_round(struct round *r, struct arena *a)
{
	struct gw_layout_times since = gw_catalog_layout(r->worker->catalog);
	struct cl_age *ages = NEW_N(a, struct cl_age, CL_AGES_MAX);
	uint64_t now = world_mono_us(r->worker->world);
	uint64_t oldest = now;
	uint32_t n = 1;

	r->layout_us = since.replicas_us;
	LIST_FOREACH(at, r->ceilings)
	{
		struct gw_ceiling *c = LIST_ENTRY(at, struct gw_ceiling, link);

		ASSERT(n < CL_AGES_MAX);
		if (c->begun_us < oldest)
			oldest = c->begun_us;
		c->position = n;
		ages[n++].us = now - later(c->begun_us, since.replicas_us);
	}
	r->base_us =
	    later(oldest, since.nodes_us + LOOK_BACK_US) - LOOK_BACK_US;
	ages[0].us = now - r->base_us;
	r->get = (struct cl_newest_get){.ages = ages, .n_ages = n};
	metric_inc(M_GW_SNAPSHOT_ROUNDS);
	gw_everyone_ask(&r->all, r->worker, a, CL_MSG_NEWEST_GET, &r->get);
}

static cl_stamp
newest_at(const struct round *r, uint32_t position)
{
	cl_stamp newest = CL_SNAPSHOT_NEW;

	for (uint32_t i = 0; i < r->all.n; i++) {
		const struct cl_newest *in =
		    gw_everyone_reply(&r->all, i, CL_MSG_NEWEST);

		if (in)
			newest = cl_stamp_max(
			    newest, position < in->n_earlier
					? in->earlier[position].stamp
					: in->stamp);
	}
	return newest;
}

/* Whether no other gateway can have learned of a commit since the base. That
 * takes every node's answer. A witness is not asked, and so rules it out. */
static bool
was_alone(const struct round *r)
{
	uint64_t needed_us = world_mono_us(r->worker->world) - r->base_us;
	uint32_t nodes = 0, agreeing = 0;

	for (size_t at = 0; cl_each(r->all.catalog, CL_MEMBER, &at);)
		nodes++;
	for (uint32_t i = 0; i < r->all.n; i++) {
		const struct cl_newest *in =
		    gw_everyone_reply(&r->all, i, CL_MSG_NEWEST);

		agreeing += in && in->alone_us > needed_us;
	}
	return agreeing == nodes || mutate("ceiling_ignores_gateways");
}

/* Whether the nodes know of no other replicas than the round did. Yields. */
static bool
knew_replicas(const struct round *r)
{
	struct gw_catalog *c = r->worker->catalog;
	uint64_t version = 0;

	for (uint32_t i = 0; i < r->all.n; i++) {
		const struct cl_newest *in =
		    gw_everyone_reply(&r->all, i, CL_MSG_NEWEST);

		if (in)
			version = later(version, in->catalog);
	}
	return gw_catalog_wait(
		   c, version, world_mono_us(r->worker->world) + CATALOG_US) &&
	       gw_catalog_layout(c).replicas_us == r->layout_us;
}

static void
set_ceilings(const struct round *r, bool alone)
{
	cl_stamp base = newest_at(r, 0);

	LIST_FOREACH(at, r->ceilings)
	{
		struct gw_ceiling *c = LIST_ENTRY(at, struct gw_ceiling, link);

		c->stamp = newest_at(r, c->position);
		if (alone)
			c->stamp = cl_stamp_min(
			    c->stamp, cl_stamp_max(base, c->heard));
	}
}

/* Returns false if another attempt may do better. */
static bool
attempt(struct round *r, struct arena *a, uint64_t deadline_us)
{
	bool alone;

	send_round(r, a);
	while (gw_everyone_wait(&r->all, deadline_us))
		continue;
	gw_everyone_end(&r->all);
	if (!gw_answers_meet_quorums(&r->all) &&
	    !mutate("ceiling_without_quorums"))
		return true;
	alone = was_alone(r);
	if (!knew_replicas(r))
		return false;
	set_ceilings(r, alone);
	return true;
}

/* Empties the list. Returns the number of nodes that were asked. */
static uint32_t
find_all(struct gw_worker *w, struct list *ceilings, uint64_t deadline_us)
{
	uint64_t until = world_mono_us(w->world) + ANSWER_US;
	struct arena *a = arena_new(w->world->arena, "deferred round");
	struct round r = {.worker = w, .ceilings = ceilings};

	for (unsigned i = 0; i < ATTEMPTS && !list_empty(ceilings); i++)
		if (w->stopping ||
		    attempt(&r, a, until < deadline_us ? until : deadline_us))
			break;
	while (!list_empty(ceilings))
		gw_ceiling_cancel(first_of(ceilings));
	arena_free(a);
	return r.all.n;
}

static uint64_t
step(void *arg, struct arena *scratch)
{
	struct gw_ceilings *all = arg;
	struct list asked;
	uint64_t now = world_mono_us(all->worker->world), due_us;

	(void)scratch;
	if (all->worker->stopping || list_empty(&all->waiting))
		return GW_RENEW_END;
	due_us = first_of(&all->waiting)->due_us;
	if (due_us > now)
		return due_us;
	list_init(&asked);
	for (uint32_t n = 1; n < CL_AGES_MAX && !list_empty(&all->waiting);
	     n++) {
		struct gw_ceiling *c = first_of(&all->waiting);

		gw_ceiling_cancel(c);
		list_push(&asked, &c->link);
	}
	return now + (uint64_t)PAUSE_US *
			 find_all(all->worker, &asked, WORLD_FOREVER);
}

static const struct gw_renewal_ops renewal_ops = {
    "ceilings", FIBER_STACK_GATEWAY, step, NULL};

void
gw_ceiling_begin(struct gw_ceiling *c, struct gw_worker *w)
{
	c->begun_us = world_mono_us(w->world);
	if (!mutate("ceiling_ignores_own"))
		c->heard = atomic_load(&gw_peers_process(w->peers)->heard);
}

void
gw_ceiling_schedule(struct gw_ceiling *c, struct gw_worker *w)
{
	struct gw_ceilings *all = w->ceilings;

	ASSERT(c->begun_us);
	if (c->stamp || c->due_us)
		return;
	c->due_us = world_mono_us(w->world) + DEFER_US;
	if (!all) {
		all = w->ceilings = NEW(w->world->arena, struct gw_ceilings);
		all->worker = w;
		list_init(&all->waiting);
		gw_renewal_init(&all->renewal, w->world,
		    arena_new(w->world->arena, "ceilings"), &renewal_ops, all);
	}
	list_push(&all->waiting, &c->link);
	gw_renewal_start(&all->renewal, DEFER_US);
}

void
gw_ceiling_cancel(struct gw_ceiling *c)
{
	if (list_linked(&c->link))
		list_del(&c->link);
}

void
gw_ceiling_find(struct gw_ceiling *c, const struct gw_stmt *s)
{
	struct gw_ceiling copy = {.begun_us = c->begun_us, .heard = c->heard};
	struct list one;

	if (c->stamp || !c->begun_us)
		return;
	list_init(&one);
	list_push(&one, &copy.link);
	(void)find_all(s->worker, &one, s->deadline_us);
	/* A shared round that was in flight is the more exact one. */
	if (!c->stamp)
		c->stamp = copy.stamp;
	gw_ceiling_cancel(c);
}
