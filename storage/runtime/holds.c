#include "storage/runtime/holds.h"

#define HOLDS_MAX    8192u
#define LASTS_MAX_US (UINT64_C(24) * 3600 * 1000000)
/* A node that is short of disk space keeps history for so long. */
#define FULL_AGE CL_STAMP_OF_MS(2000)
/* After a restart, gateways get the retention to renew, but no more than this.
 */
#define RESTART_MAX_US (UINT64_C(15) * 60 * 1000000)

struct hold {
	struct list link;
	struct arena *arena;
	struct cl_history_hold m;
	uint64_t renewed_us;
};

struct st_holds {
	struct list all; /* by the time of their renewal */
	uint32_t n, n_notes;
};

static void
end_hold(struct st_holds *all, struct hold *h)
{
	all->n--;
	all->n_notes -= h->m.note.len > 0;
	list_del(&h->link);
	arena_free(h->arena);
}

/* Returns the holds that have not expired. */
static struct st_holds *
holds_of(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);

	if (!n->holds) {
		n->holds = NEW(n->arena, struct st_holds);
		list_init(&n->holds->all);
	}
	LIST_FOREACH_SAFE(at, &n->holds->all)
	{
		struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (now - h->renewed_us >= h->m.lasts_us)
			end_hold(n->holds, h);
	}
	return n->holds;
}

/* Ends the hold that m replaces. At a limit the oldest one ends too, and first
 * one that keeps nothing. */
static void
make_room(struct st_holds *all, const struct cl_history_hold *m)
{
	LIST_FOREACH_SAFE(at, &all->all)
	{
		struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (h->m.id == m->id)
			end_hold(all, h);
	}
	for (int keeping = 0; keeping < 2; keeping++) {
		LIST_FOREACH_SAFE(at, &all->all)
		{
			struct hold *h = LIST_ENTRY(at, struct hold, link);

			if ((keeping || !h->m.stamp) &&
			    (all->n == HOLDS_MAX ||
				(m->note.len && h->m.note.len &&
				    all->n_notes == CL_NOTES_MAX)))
				end_hold(all, h);
		}
	}
}

void
st_hold_serve(struct st_node *n, const struct cl_history_hold *m)
{
	struct st_holds *all = holds_of(n);
	struct arena *a;
	struct hold *h;

	make_room(all, m);
	if (!m->lasts_us)
		return;
	a = arena_new(n->arena, "hold");
	h = NEW(a, struct hold);
	*h = (struct hold){
	    .arena = a, .m = *m, .renewed_us = world_mono_us(n->world)};
	h->m.note = arena_str(a, m->note);
	if (h->m.lasts_us > LASTS_MAX_US)
		h->m.lasts_us = LASTS_MAX_US;
	list_push(&all->all, &h->link);
	all->n++;
	all->n_notes += m->note.len > 0;
}

void
st_holds_restarted(struct st_node *n)
{
	uint64_t us = n->conf.history_retention_us < RESTART_MAX_US
			  ? n->conf.history_retention_us
			  : RESTART_MAX_US;

	st_hold_serve(n, &(struct cl_history_hold){.stamp = 1,
			     .lasts_us = us + n->conf.history_grace_us});
}

void
st_holds_list(struct st_node *n, struct arena *a, struct cl_holds *out)
{
	const struct st_holds *all = holds_of(n);

	*out = (struct cl_holds){NEW_N(a, struct cl_held, all->n_notes + 1), 0};
	LIST_FOREACH(at, &all->all)
	{
		const struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (h->m.note.len)
			out->holds[out->n_holds++] = (struct cl_held){h->m.id,
			    h->m.stamp, world_mono_us(n->world) - h->renewed_us,
			    arena_str(a, h->m.note)};
	}
}

static cl_stamp
lowest(struct st_node *n, bool only_keeping)
{
	const struct st_holds *all = holds_of(n);
	cl_stamp least = UINT64_MAX;

	LIST_FOREACH(at, &all->all)
	{
		const struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (h->m.stamp && h->m.stamp < least &&
		    (h->m.keeps_dropped || !only_keeping))
			least = h->m.stamp;
	}
	return least;
}

cl_stamp
st_holds_keep_dropped(struct st_node *n)
{
	return lowest(n, true);
}

cl_stamp
st_holds_cut(struct st_node *n)
{
	bool full = engine_room(n->engine) != ENGINE_ROOM_OK;
	cl_stamp held = full ? UINT64_MAX : lowest(n, false), now = st_now(n);
	cl_stamp age = full ? FULL_AGE
			    : CL_STAMP_OF_MS((n->conf.history_retention_us +
						 n->conf.history_grace_us) /
					     1000);
	cl_stamp cut = now > age ? now - age : 0;

	return held < cut ? held : cut;
}
