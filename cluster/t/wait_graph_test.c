/* Compares cl_waits_resolve on random graphs with a reference that lists every
 * simple cycle. SKAIDB_SEED chooses the graphs. */
#include "cluster/wait_graph.h"

#include "cluster/t/vec.h"

#define SESSIONS   7u /* their ids are from 1 */
#define WAITS_MAX  16u
#define CYCLES_MAX 4096u
#define GRAPHS     20000u
#define BIT(i)     (1u << (i))

enum cost { FREE, CHANGE, FAILURE };

struct cycle {
	uint32_t waits, members; /* sets of BIT */
	enum cost cost;          /* of its cheapest wait */
};

static struct {
	struct {
		uint8_t kind;
		uint64_t age, request;
	} sessions[SESSIONS + 1];
	struct cl_wait waits[WAITS_MAX];
	struct cycle cycles[CYCLES_MAX];
	uint32_t n, n_cycles, victims;
} g;

static struct cl_wait
random_wait(uint64_t waiter, uint64_t blocker)
{
	struct cl_wait w = {.waiter = waiter,
	    .age = g.sessions[waiter].age,
	    .request = g.sessions[waiter].request,
	    .kind = g.sessions[waiter].kind,
	    .blocker = blocker};

	if (!vec_below(4))
		w.kind = w.kind == CL_WAIT_LOCK   ? CL_WAIT_QUEUE
			 : w.kind == CL_WAIT_USER ? CL_WAIT_CHANGE
						  : CL_WAIT_GATE;
	if (w.kind != CL_WAIT_LOCK)
		return w;
	w.behind = vec_below(3);
	if (vec_below(2))
		w.held_age = g.sessions[blocker].age - !vec_below(6);
	return w;
}

static void
make_graph(void)
{
	uint64_t size = 2 + vec_below(SESSIONS - 1);

	g.n = 1 + (uint32_t)vec_below(WAITS_MAX);
	g.n_cycles = g.victims = 0;
	for (uint32_t i = 1; i <= SESSIONS; i++) {
		bool at_node = vec_below(3);

		g.sessions[i].kind =
		    (uint8_t)(at_node ? CL_WAIT_LOCK
				      : CL_WAIT_USER + vec_below(2));
		g.sessions[i].age = 2 + vec_below(4);
		g.sessions[i].request = at_node ? vec_below(3) : 0;
	}
	for (uint32_t i = 0; i < g.n; i++) {
		uint64_t from = vec_below(size);

		g.waits[i] = random_wait(
		    1 + from, 1 + (from + 1 + vec_below(size - 1)) % size);
	}
}

/* ---- the reference ---- */

static bool
is_behind_request(const struct cl_wait *w)
{
	return w->behind && w->behind == g.sessions[w->blocker].request;
}

static enum cost
cost_of(const struct cl_wait *w)
{
	if (w->kind == CL_WAIT_GATE || w->kind == CL_WAIT_QUEUE ||
	    is_behind_request(w))
		return FREE;
	return w->kind == CL_WAIT_CHANGE ? CHANGE : FAILURE;
}

/* Lists each cycle once, from its lowest id. */
static void
extend(uint64_t first, uint64_t at, struct cycle path)
{
	for (uint32_t i = 0; i < g.n; i++) {
		const struct cl_wait *w = &g.waits[i];
		struct cycle c = {path.waits | BIT(i), path.members | BIT(at),
		    cost_of(w) < path.cost ? cost_of(w) : path.cost};

		if (w->waiter != at || w->blocker < first ||
		    (w->held_age && w->held_age != g.sessions[w->blocker].age))
			continue;
		if (w->blocker == first) {
			MUST(g.n_cycles < CYCLES_MAX);
			g.cycles[g.n_cycles++] = c;
		} else if (!(c.members & BIT(w->blocker))) {
			extend(first, w->blocker, c);
		}
	}
}

static uint64_t
rank_of(uint32_t id)
{
	uint64_t kind = g.sessions[id].kind;

	return (CL_WAIT_LOCK - kind) * 10000 +
	       (kind == CL_WAIT_LOCK ? g.sessions[id].age * 100 : 0) + id;
}

static uint32_t
highest_of(uint32_t members)
{
	uint32_t top = 0;

	for (uint32_t id = 1; id <= SESSIONS; id++)
		if (members & BIT(id) && (!top || rank_of(id) > rank_of(top)))
			top = id;
	return top;
}

/* Of the deadlocks without a victim, the one of the lowest rank gets one. */
static void
find_victims(void)
{
	for (uint32_t id = 1; id <= SESSIONS; id++)
		extend(id, id, (struct cycle){.cost = FAILURE});
	for (uint32_t next = 1; next; g.victims |= next ? BIT(next) : 0) {
		next = 0;
		for (const struct cycle *c = g.cycles;
		     c < g.cycles + g.n_cycles; c++)
			if (c->cost == FAILURE && !(c->members & g.victims) &&
			    (!next || rank_of(highest_of(c->members)) <
					  rank_of(next)))
				next = highest_of(c->members);
	}
}

/* The waits that are the cheapest of a cycle without a victim. */
static uint32_t
expected_ends(void)
{
	uint32_t ends = 0;

	for (const struct cycle *c = g.cycles; c < g.cycles + g.n_cycles; c++)
		for (uint32_t i = 0; i < g.n; i++)
			if (c->waits & BIT(i) && !(c->members & g.victims) &&
			    cost_of(&g.waits[i]) == c->cost)
				ends |= BIT(i);
	return ends;
}

/* ---- the claims ---- */

/* Each session searches, and none may contradict the reference. */
static void
check_graph(struct arena *a)
{
	uint32_t expected = expected_ends(), victims = 0, ends = 0;

	for (uint32_t id = 1; id <= SESSIONS; id++) {
		const uint8_t *how = cl_waits_resolve(a, g.waits, g.n, id);
		uint32_t failed = 0, ended = 0;

		for (uint32_t i = 0; i < g.n; i++) {
			const struct cl_wait *w = &g.waits[i];

			if (how[i] == CL_FAIL)
				failed |= BIT(w->waiter);
			else if (how[i])
				ended |= BIT(i);
			MUST(!(ended & BIT(i)) ||
			     (how[i] == CL_STEP_BACK) == is_behind_request(w));
		}
		MUST(!(failed & ~g.victims) && !(ended & ~expected));
		for (const struct cycle *c = g.cycles;
		     c < g.cycles + g.n_cycles; c++)
			MUST(!(c->members & BIT(id)) || c->members & failed ||
			     c->waits & ended);
		victims |= failed & BIT(id);
		ends |= ended;
	}
	MUST(victims == g.victims && ends == expected);
}

/* A node sees only waits for locks, and follows only older transactions. */
static void
check_view_of_node(struct arena *a, uint32_t id)
{
	struct cl_wait seen[WAITS_MAX] = {0};
	const uint8_t *how;
	bool fails = false;
	uint32_t n = 0;

	for (uint32_t i = 0; i < g.n; i++)
		if (g.waits[i].kind == CL_WAIT_LOCK &&
		    g.waits[i].age <= g.sessions[id].age)
			seen[n++] = g.waits[i];
	how = cl_waits_resolve(a, seen, n, id);
	for (uint32_t i = 0; i < n; i++)
		fails |= how[i] == CL_FAIL && seen[i].waiter == id;
	MUST(fails == ((g.victims & BIT(id)) != 0));
}

static void
random_graphs_agree_with_the_reference(void)
{
	struct arena *a = arena_new(vec_arena(), "graph");
	uint32_t several = 0, spared = 0;

	for (uint32_t i = 0; i < GRAPHS; i++, arena_reset(a)) {
		make_graph();
		find_victims();
		check_graph(a);
		for (uint32_t id = 1; id <= SESSIONS; id++)
			if (g.sessions[id].kind == CL_WAIT_LOCK)
				check_view_of_node(a, id);
		several += (g.victims & (g.victims - 1)) != 0;
		spared += g.n_cycles && !g.victims;
	}
	CHECK(several > GRAPHS / 100 && spared > GRAPHS / 100);
}

static void
a_long_cycle_fails_only_its_youngest_member(void)
{
	enum { N = 2000 };
	struct arena *a = vec_arena();
	struct cl_wait *waits = NEW_N(a, struct cl_wait, N);
	const uint8_t *how;

	for (uint32_t i = 0; i < N; i++)
		waits[i] = (struct cl_wait){.waiter = i,
		    .age = i == 7 ? 2 : 1,
		    .kind = CL_WAIT_LOCK,
		    .blocker = (i + 1) % N};
	how = cl_waits_resolve(a, waits, N, 0);
	for (uint32_t i = 0; i < N; i++)
		MUST(how[i] == (i == 7 ? CL_FAIL : CL_KEEP_WAITING));
}

/* Sessions 1 and 2 each hold a table, and queue for the other's behind the
 * requests of sessions 3 and 4. */
static void
every_member_lets_the_oldest_queued_waiter_go_first(void)
{
	const struct cl_wait waits[] = {
	    {.waiter = 3, .age = 3, .kind = CL_WAIT_LOCK, .blocker = 1},
	    {.waiter = 4, .age = 4, .kind = CL_WAIT_LOCK, .blocker = 2},
	    {.waiter = 2, .age = 2, .kind = CL_WAIT_QUEUE, .blocker = 3},
	    {.waiter = 1, .age = 1, .kind = CL_WAIT_QUEUE, .blocker = 4}};
	struct arena *a = vec_arena();

	for (uint64_t origin = 1; origin <= 4; origin++)
		CHECK(
		    cl_waits_first_to_end(waits,
			cl_waits_resolve(a, waits, 4, origin), 4) == &waits[3]);
	CHECK(
	    !cl_waits_first_to_end(waits, cl_waits_resolve(a, waits, 3, 1), 3));
}

CU_MAIN("wait_graph",
    {"every_member_lets_the_oldest_queued_waiter_go_first",
	every_member_lets_the_oldest_queued_waiter_go_first},
    {"random_graphs_agree_with_the_reference",
	random_graphs_agree_with_the_reference},
    {"a_long_cycle_fails_only_its_youngest_member",
	a_long_cycle_fails_only_its_youngest_member})
