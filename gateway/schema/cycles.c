#include "gateway/schema/cycles.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "cluster/locks.h"
#include "gateway/lock/uses.h"
#include "gateway/system/skaidb/lock_list.h"
#include "gateway/system/skaidb/pages.h"

#define ASK_US 500000u

struct waits {
	struct gw_worker *worker;
	struct arena *arena;
	struct cl_wait *items;
	uint32_t n, cap;
};

static uint64_t
deadline(const struct waits *all)
{
	return world_mono_us(all->worker->world) + ASK_US;
}

static void
add_wait(struct waits *all, const struct cl_wait *w)
{
	all->items = arena_more(
	    all->arena, all->items, all->n, &all->cap, sizeof *all->items);
	all->items[all->n++] = *w;
}

/* The pid 0 stands for any session that is not known. */
static void
add_listed(
    struct waits *all, const struct cl_lock_info *l, enum cl_wait_kind kind)
{
	struct cur c = cur_of(l->blockers);

	for (size_t left = l->pid ? l->blockers.len / 4 : 0; left > 0; left--)
		add_wait(all, &(struct cl_wait){.waiter = l->pid,
				  .kind = (uint8_t)kind,
				  .blocker = cur_be32(&c)});
}

static bool
take_page(void *arg, uint32_t member, const void *answer, void *next)
{
	const struct cl_wait_list *page = answer;

	(void)member;
	for (uint32_t i = 0; i < page->n_waits; i++)
		add_wait(arg, &page->waits[i]);
	if (page->next)
		((struct cl_wait_list_get *)next)->skip = page->next;
	return page->next != 0;
}

static void
ask_nodes(struct waits *all, uint16_t kind, const void *msg, size_t size)
{
	const struct gw_pages what = {.ask = kind,
	    .answer = CL_MSG_WAIT_LIST,
	    .first = msg,
	    .size = size,
	    .take = take_page,
	    .arg = all};

	gw_pages_ask(all->worker, all->arena, deadline(all), &what);
}

/* Nodes of release 0.5.0 list only who waits for whom, so every wait counts as
 * one for a lock. */
static void
add_waits_at_nodes(struct waits *all)
{
	struct gw_lock_list list = {
	    .worker = all->worker, .arena = all->arena, .only_waits = true};
	const struct cl_wait_list_get first = {.skip = 0};

	if (gw_level(all->worker) >= CL_FEATURE_WAIT_GRAPH)
		ask_nodes(all, CL_MSG_WAIT_LIST_GET, &first, sizeof first);
	else
		gw_lock_list_nodes(&list, deadline(all));
	for (uint32_t i = 0; i < list.n; i++)
		add_listed(all, &list.items[i], CL_WAIT_LOCK);
}

static enum cl_wait_kind
kind_at_worker(const struct cl_lock_info *l)
{
	switch (l->mode) {
	case GW_USER_WAIT_MODE:
		return CL_WAIT_USER;
	case GW_CHANGE_WAIT_MODE:
		return CL_WAIT_CHANGE;
	case GW_VIEW_WAIT_MODE:
		return CL_WAIT_VIEW;
	default:
		return CL_WAIT_GATE;
	}
}

static void
add_waits_at_workers(struct waits *all, const struct gw_cycles *c)
{
	struct gw_lock_list list = {
	    .worker = all->worker, .arena = all->arena, .only_waits = true};

	gw_lock_list_workers(&list, deadline(all));
	for (uint32_t i = 0; i < list.n; i++)
		if (!c->n_own || list.items[i].pid != c->pid)
			add_listed(all, &list.items[i],
			    kind_at_worker(&list.items[i]));
}

/* A node would not find these cycles itself. */
static void
end_waits_at_nodes(struct waits *all, const uint8_t *how)
{
	const struct cl_wait *w =
	    cl_waits_first_to_end(all->items, how, all->n);
	struct cl_wait_end end;
	const struct cl_waits_end m = {.ends = &end, .n_ends = 1};

	if (!w || mutate("nodes_keep_their_queues"))
		return;
	end = how[w - all->items] == CL_STEP_BACK
		  ? (struct cl_wait_end){(uint32_t)w->blocker, w->behind}
		  : (struct cl_wait_end){.pid = (uint32_t)w->waiter};
	ask_nodes(all, CL_MSG_WAITS_END, &m, sizeof m);
}

void
gw_cycles_resolve(struct gw_worker *w, struct arena *a, struct gw_cycles *c)
{
	struct waits all = {.worker = w, .arena = a};

	for (uint32_t i = 0; i < c->n_own; i++)
		add_wait(&all, &c->own[i]);
	add_waits_at_nodes(&all);
	add_waits_at_workers(&all, c);
	c->resolutions = cl_waits_resolve(a, all.items, all.n, c->pid);
	c->stopped = map_new(a);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_wait *x = &all.items[i];
		uint32_t pid = (uint32_t)x->waiter;

		if (c->resolutions[i] && x->blocker == c->pid &&
		    (x->kind == CL_WAIT_GATE || x->kind == CL_WAIT_VIEW))
			map_put(c->stopped, MAP_KEY(&pid), c);
	}
	end_waits_at_nodes(&all, c->resolutions);
}
