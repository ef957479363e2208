#include "gateway/schema/wait_graph.h"

#include "cluster/locks.h"
#include "gateway/lock/uses.h"
#include "gateway/system/skaidb/lock_list.h"

#define ASK_US 500000u

struct edge {
	struct edge *next;
	uint32_t pid; /* at its other end */
	bool of_change;
};

struct gw_wait_graph {
	struct arena *arena;
	struct map *blockers, *waiters; /* lists of edges, by pid */
};

static void
add_edge(struct arena *a, struct map *edges, uint32_t from, struct edge e)
{
	e.next = map_get(edges, MAP_KEY(&from));
	map_put(edges, MAP_KEY(&from), arena_dup(a, &e, sizeof e));
}

static void
add_wait(struct gw_wait_graph *g, const struct cl_lock_info *l, bool of_change)
{
	struct cur c = cur_of(l->blockers);

	for (size_t left = l->blockers.len / 4; left > 0; left--) {
		uint32_t pid = cur_be32(&c);

		/* 0 stands for any session that the node does not know. */
		if (!pid || !l->pid)
			continue;
		add_edge(g->arena, g->blockers, l->pid,
		    (struct edge){NULL, pid, of_change});
		add_edge(g->arena, g->waiters, pid,
		    (struct edge){NULL, l->pid, of_change});
	}
}

struct gw_wait_graph *
gw_wait_graph_fetch(struct gw_worker *w, struct arena *a)
{
	struct gw_lock_list all = {.worker = w, .arena = a, .only_waits = true};
	struct gw_wait_graph *g = NEW(a, struct gw_wait_graph);
	uint32_t at_nodes;

	*g = (struct gw_wait_graph){a, map_new(a), map_new(a)};
	gw_lock_list_nodes(&all, world_mono_us(w->world) + ASK_US);
	at_nodes = all.n;
	gw_lock_list_workers(&all, world_mono_us(w->world) + ASK_US);
	for (uint32_t i = 0; i < all.n; i++)
		if (i < at_nodes || all.items[i].mode == CL_SCHEMA_CHANGE)
			add_wait(g, &all.items[i], i >= at_nodes);
		else if (all.items[i].mode == GW_VIEW_WAIT_MODE)
			add_wait(g, &all.items[i], false);
	return g;
}

struct map *
gw_wait_graph_search(
    const struct gw_wait_graph *g, uint32_t pid, enum gw_wait_search what)
{
	const struct map *edges =
	    what == GW_BLOCKERS ? g->blockers : g->waiters;
	struct map *found = map_new(g->arena);
	uint32_t *stack = NULL, n = 0, cap = 0;

	for (uint32_t from = pid;; from = stack[--n]) {
		for (const struct edge *e = map_get(edges, MAP_KEY(&from)); e;
		     e = e->next) {
			if (map_get(found, MAP_KEY(&e->pid)) ||
			    (what == GW_LOWER_WAITERS && e->of_change &&
				e->pid > pid))
				continue;
			map_put(found, MAP_KEY(&e->pid), found);
			stack =
			    arena_more(g->arena, stack, n, &cap, sizeof pid);
			stack[n++] = e->pid;
		}
		if (!n)
			return found;
	}
}
