#include "cluster/wait_graph.h"

#include "base/map.h"
#include "base/mutate.h"

#include <stdlib.h>

enum direction { TO_BLOCKER, TO_WAITER };
/* What it takes to end a wait. */
enum cost { FREE, CHANGE, FAILURE };

struct session {
	uint64_t id, age, request;
	uint8_t kind;          /* the lowest of its waits that cost a FAILURE */
	struct edge *edges[2]; /* by enum direction */
	bool active;           /* a search may pass through it */
	bool survives;
	uint32_t reached; /* by the search with this number */
};

struct edge {
	struct session
	    *end[2]; /* by enum direction; NULL: no part of a cycle */
	struct edge *next[2];
	enum cost cost;
	bool behind_request;
};

struct graph {
	struct map *by_id;
	struct session **sessions, **stack;
	struct edge *edges;
	uint32_t n_sessions, n_edges, searches;
	uint8_t *out;
};

/* ---- building the graph ---- */

static void
add_waiter(struct graph *g, struct arena *a, const struct cl_wait *w)
{
	struct session *s = map_get(g->by_id, MAP_KEY(&w->waiter));

	if (!s) {
		s = g->sessions[g->n_sessions++] = NEW(a, struct session);
		*s = (struct session){
		    .id = w->waiter, .kind = CL_WAIT_LOCK, .active = true};
		map_put(g->by_id, MAP_KEY(&w->waiter), s);
	}
	if (w->age > s->age)
		s->age = w->age;
	if (w->request)
		s->request = w->request;
	if (w->kind >= CL_WAIT_USER && w->kind < s->kind)
		s->kind = w->kind;
}

/* The locks of a session's earlier transaction remain if an UNLOCK is lost.
 * They expire however long the session waits. */
static bool
is_left_over(const struct cl_wait *w, const struct session *blocker)
{
	return w->held_age && w->held_age < blocker->age &&
	       !mutate("leftover_lock_deadlocks");
}

static void
add_edge(struct graph *g, struct edge *e, const struct cl_wait *w)
{
	struct session *waiter = map_get(g->by_id, MAP_KEY(&w->waiter));
	struct session *blocker = map_get(g->by_id, MAP_KEY(&w->blocker));

	*e = (struct edge){.cost = FAILURE};
	if (!blocker || blocker == waiter || is_left_over(w, blocker))
		return;
	e->behind_request = w->behind && w->behind == blocker->request;
	if ((w->kind < CL_WAIT_CHANGE || e->behind_request) &&
	    !mutate("queued_waiter_fails"))
		e->cost = FREE;
	else if (w->kind == CL_WAIT_CHANGE)
		e->cost = CHANGE;
	e->end[TO_BLOCKER] = blocker;
	e->end[TO_WAITER] = waiter;
	e->next[TO_BLOCKER] = waiter->edges[TO_BLOCKER];
	e->next[TO_WAITER] = blocker->edges[TO_WAITER];
	waiter->edges[TO_BLOCKER] = blocker->edges[TO_WAITER] = e;
}

/* ---- the search ---- */

/* Marks the active sessions that edges of at least this cost lead to. Returns
 * whether `from` is among them, and so in a cycle. */
static bool
search(struct graph *g, struct session *from, enum direction d, enum cost cost)
{
	uint32_t n = 0, number = ++g->searches;

	for (const struct session *s = from; s; s = n ? g->stack[--n] : NULL)
		for (const struct edge *e = s->edges[d]; e; e = e->next[d]) {
			struct session *to = e->end[d];

			if (e->cost < cost || !to->active ||
			    to->reached == number)
				continue;
			to->reached = number;
			g->stack[n++] = to;
		}
	return from->reached == number;
}

/* Leaves active only the strongly connected component of `origin`, and nothing
 * if that session is in no cycle. */
static void
narrow_to_cycles(struct graph *g, struct session *origin, enum cost cost)
{
	for (int d = TO_BLOCKER; d <= TO_WAITER; d++) {
		bool cycle = search(g, origin, (enum direction)d, cost);

		for (uint32_t i = 0; i < g->n_sessions; i++)
			g->sessions[i]->active =
			    cycle && g->sessions[i]->reached == g->searches;
	}
}

/* ---- the rule ---- */

static int
by_rank(const void *x, const void *y)
{
	const struct session *a = *(struct session *const *)x;
	const struct session *b = *(struct session *const *)y;

	if (a->kind != b->kind)
		return a->kind > b->kind ? -1 : 1;
	if (a->kind == CL_WAIT_LOCK && a->age != b->age)
		return a->age < b->age ? -1 : 1;
	return (a->id > b->id) - (a->id < b->id);
}

/* Takes the active sessions in rising rank. One that closes a cycle among the
 * survivors so far is a victim, and is active no longer. */
static void
choose_victims(struct graph *g)
{
	qsort(g->sessions, g->n_sessions, sizeof *g->sessions, by_rank);
	for (uint32_t i = 0; i < g->n_sessions; i++) {
		g->sessions[i]->survives = g->sessions[i]->active;
		g->sessions[i]->active = false;
	}
	for (uint32_t i = 0; i < g->n_sessions; i++) {
		struct session *s = g->sessions[i];

		s->active = s->survives;
		if (!s->active || !search(g, s, TO_BLOCKER, FAILURE))
			continue;
		s->active = mutate("cycle_has_two_victims");
		for (const struct edge *e = s->edges[TO_BLOCKER]; e;
		     e = e->next[TO_BLOCKER])
			if (e->cost == FAILURE)
				g->out[e - g->edges] = CL_FAIL;
	}
}

static void
end_waits(struct graph *g, struct session *origin, enum cost cost)
{
	narrow_to_cycles(g, origin, cost);
	for (uint32_t i = 0; i < g->n_edges; i++) {
		const struct edge *e = &g->edges[i];

		if (e->cost == cost && e->end[TO_WAITER]->active &&
		    e->end[TO_BLOCKER]->active)
			g->out[i] = e->behind_request ? CL_STEP_BACK : CL_PASS;
	}
}

const uint8_t *
cl_waits_resolve(
    struct arena *a, const struct cl_wait *waits, uint32_t n, uint64_t origin)
{
	struct graph g = {.by_id = map_new(a),
	    .sessions = NEW_N(a, struct session *, n + 1),
	    .stack = NEW_N(a, struct session *, n + 1),
	    .edges = NEW_N(a, struct edge, n + 1),
	    .n_edges = n,
	    .out = NEW_N(a, uint8_t, n + 1)};
	struct session *from;

	for (uint32_t i = 0; i < n; i++)
		add_waiter(&g, a, &waits[i]);
	for (uint32_t i = 0; i < n; i++)
		add_edge(&g, &g.edges[i], &waits[i]);
	from = map_get(g.by_id, MAP_KEY(&origin));
	if (!from)
		return g.out;
	narrow_to_cycles(&g, from, FREE);
	choose_victims(&g);
	end_waits(&g, from, FREE);
	end_waits(&g, from, CHANGE);
	return g.out;
}

const struct cl_wait *
cl_waits_first_to_end(
    const struct cl_wait *waits, const uint8_t *how, uint32_t n)
{
	const struct cl_wait *first = NULL;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_wait *w = &waits[i];

		if (how[i] != CL_STEP_BACK &&
		    (how[i] != CL_PASS || w->kind != CL_WAIT_QUEUE))
			continue;
		if (!first || w->age < first->age ||
		    (w->age == first->age && w->waiter < first->waiter))
			first = w;
	}
	return first;
}
