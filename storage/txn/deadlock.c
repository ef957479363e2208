#include "storage/txn/deadlock.h"

#include "base/map.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/raft/link.h"
#include "storage/runtime/peer.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/rowlocks_int.h"

/* The limits of one search. The next one takes other paths. */
#define SESSIONS_MAX 1024u
#define ASKS_MAX     1024u
#define ASK_US       500000u
/* In WAITS_GET: any transaction, with st_blockers.with_turns. Earlier releases
 * also take it for any transaction. */
#define WITH_TURNS UINT64_MAX

bool
st_owner_has_ended(
    const struct st_lock_owner *holder, const struct st_lock_owner *waiter)
{
	return !holder->of_session && holder->age &&
	       holder->age < waiter->age && !mutate("leftover_lock_deadlocks");
}

/* Returns whether a search from `a` finds all that one from `b` would. */
static bool
covers(const struct st_lock_owner *a, const struct st_lock_owner *b)
{
	return st_lock_same_owner(a, b) &&
	       (a->of_session || (!b->of_session && a->age >= b->age));
}

void
st_blockers_add(struct st_blockers *b, const struct st_lock_owner *by)
{
	for (uint32_t i = 0; i < b->n; i++)
		if (st_lock_same_owner(&b->owners[i], by)) {
			if (!covers(&b->owners[i], by))
				b->owners[i] = *by;
			return;
		}
	if (b->n < ST_BLOCKERS_MAX)
		b->owners[b->n++] = *by;
}

static bool
tells_transactions(const struct st_node *n)
{
	const struct cl_cluster *c = cl_catalog_cluster(n->catalog.snap);

	return c && c->level >= CL_FEATURE_TRANSACTION_WAITS;
}

static void
local_blockers(
    struct st_node *n, const struct st_lock_owner *of, struct st_blockers *out)
{
	const struct st_holder *h = st_holder_find(n, of->session);

	if (h && !st_owner_has_ended(of, &h->by))
		st_holder_blockers(n, h, out);
	st_lockmgr_blockers(n, of, out);
}

/* An answer names one blocker, and successive answers take them in turn. */
void
st_waits_serve(struct st_node *n, struct arena *a, const struct cl_waits_get *m,
    struct cl_waits *out)
{
	struct st_blockers blockers = {
	    .with_turns = m->transaction == WITH_TURNS};
	struct st_lock_owner of = {.age = m->transaction}, by;
	uint32_t *turn;

	*out = (struct cl_waits){.age = 0};
	if (m->session.len != sizeof of.session)
		return;
	memcpy(of.session, m->session.p, sizeof of.session);
	local_blockers(n, &of, &blockers);
	if (!blockers.n)
		return;
	turn = &n->rowlocks->turns[(uint8_t)m->session.p[0] % ST_HOLDER_LISTS];
	by = blockers.owners[(*turn)++ % blockers.n];
	out->session = arena_str(a, str_of(by.session, sizeof by.session));
	out->age = by.age;
	out->of_transaction = !by.of_session && tells_transactions(n);
}

static bool
take_answer(const struct cl_waits *in, struct st_lock_owner *next)
{
	if (in->session.len != sizeof next->session)
		return false;
	memcpy(next->session, in->session.p, sizeof next->session);
	next->age = in->age;
	next->of_session = !in->of_transaction;
	return true;
}

struct search {
	struct st_node *node;
	struct arena *arena;
	struct st_lock_owner origin;
	/* The sessions reached; the edges of the first n_done have been
	 * followed. */
	struct st_lock_owner *reached;
	uint32_t n, n_done, cap;
	uint32_t asks;
	struct map *silent; /* nodes that have failed to answer, by id */
	uint32_t running;   /* inquiries */
	struct cond answered;
};

/* The requests to one node about one session. */
struct inquiry {
	struct search *search;
	uint32_t member;
	const struct st_lock_owner *of;
	struct st_blockers *out;
};

static bool
ask_once(const struct inquiry *q, struct st_lock_owner *blocker)
{
	struct cl_waits_get m = {
	    .session = str_of(q->of->session, sizeof q->of->session)};
	struct search *s = q->search;
	struct st_reply_msg in;

	if (s->asks++ >= ASKS_MAX)
		return false;
	if (!q->of->of_session && tells_transactions(s->node))
		m.transaction = q->of->age;
	if (q->out->with_turns && tells_transactions(s->node))
		m.transaction = WITH_TURNS;
	if (!st_member_call(s->node, s->arena, q->member, CL_MSG_WAITS_GET, &m,
		world_mono_us(s->node->world) + ASK_US, &in))
		return in.kind == CL_MSG_WAITS && take_answer(in.msg, blocker);
	if (!mutate("silent_node_asked_again"))
		map_put(s->silent, MAP_KEY(&q->member), s);
	return false;
}

/* Asks for the session's blockers, until an answer repeats. */
static void
inquiry_fiber(void *arg)
{
	const struct inquiry *q = arg;
	struct st_blockers named = {.n = 0};
	struct st_lock_owner next;

	for (uint32_t i = 0; i == named.n && ask_once(q, &next); i++) {
		st_blockers_add(&named, &next);
		st_blockers_add(q->out, &next);
	}
	if (--q->search->running == 0)
		cond_signal(&q->search->answered);
}

/* Asks all other nodes at once. Nodes that hang but still send heartbeats thus
 * cost a search one ASK_US together, however long the cycle is. */
static void
remote_blockers(
    struct search *s, const struct st_lock_owner *of, struct st_blockers *out)
{
	LIST_FOREACH(at, &s->node->links)
	{
		struct inquiry q = {
		    s, LIST_ENTRY(at, struct st_link, link)->member, of, out};

		if (!st_link_alive(s->node, q.member) ||
		    map_get(s->silent, MAP_KEY(&q.member)))
			continue;
		s->running++;
		fiber_spawn(s->node->world, "deadlock", FIBER_STACK_NODE,
		    inquiry_fiber, arena_dup(s->arena, &q, sizeof q));
	}
	while (s->running)
		cond_wait_hard(&s->answered);
}

/* Only a barrier waits at several nodes at once. */
static void
all_blockers(
    struct search *s, const struct st_lock_owner *of, struct st_blockers *out)
{
	const struct st_holder *h = st_holder_find(s->node, of->session);

	out->n = 0;
	local_blockers(s->node, of, out);
	if (!out->n || (h && h->n_barriers))
		remote_blockers(s, of, out);
}

/* The later it began, the younger; sessions part those of one stamp. */
static bool
is_younger(const struct st_lock_owner *a, const struct st_lock_owner *b)
{
	if (a->age != b->age)
		return a->age > b->age;
	return memcmp(a->session, b->session, sizeof a->session) > 0;
}

/* Returns whether the origin is among the blockers. A cycle through a younger
 * transaction is left to the search of that one, unless it needs no victim. */
static bool
reach(struct search *s, const struct st_blockers *b)
{
	for (const struct st_lock_owner *x = b->owners; x < b->owners + b->n;
	     x++) {
		uint32_t i = 0;

		if (st_lock_same_owner(x, &s->origin)) {
			if (st_owner_has_ended(x, &s->origin))
				continue;
			return true;
		}
		while (i < s->n && !covers(&s->reached[i], x))
			i++;
		if (i < s->n || s->n == SESSIONS_MAX ||
		    (!b->with_turns && is_younger(x, &s->origin)))
			continue;
		s->reached =
		    arena_more(s->arena, s->reached, s->n, &s->cap, sizeof *x);
		s->reached[s->n++] = *x;
	}
	return false;
}

static struct st_lock_owner
next_session(struct search *s)
{
	struct st_lock_owner *open = s->reached + s->n_done, next;
	uint32_t n = s->n - s->n_done++;
	uint64_t i = n > 1 ? world_random_below(s->node->world, n) : 0;

	next = open[i];
	open[i] = open[0];
	open[0] = next;
	return next;
}

static bool
finds_cycle(struct st_node *n, const struct st_lock_owner *who, bool with_turns)
{
	struct search s = {.node = n,
	    .arena = arena_new(n->arena, "deadlock"),
	    .origin = *who};
	struct st_blockers blockers = {.with_turns = with_turns};
	bool cycle;

	s.silent = map_new(s.arena);
	cond_init(&s.answered, n->world);
	local_blockers(n, who, &blockers);
	while (!(cycle = reach(&s, &blockers)) && s.n_done < s.n &&
	       s.asks < ASKS_MAX) {
		struct st_lock_owner next = next_session(&s);

		all_blockers(&s, &next, &blockers);
	}
	arena_free(s.arena);
	return cycle;
}

bool
st_turn_deadlocks(struct st_node *n, const struct st_lock_owner *who)
{
	return finds_cycle(n, who, true);
}

bool
st_deadlock(struct st_node *n, const struct st_lock_owner *who)
{
	bool cycle = finds_cycle(n, who, false);

	if (cycle)
		metric_inc(M_NODE_DEADLOCKS);
	return cycle;
}
