#include "storage/txn/deadlock.h"

#include "base/map.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/raft/link.h"
#include "storage/runtime/peer.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/tablelocks.h"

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

/* Of two waits for one session, the one that is harder to end counts. */
void
st_blockers_add_as(struct st_blockers *b, const struct st_lock_owner *by,
    enum cl_wait_kind kind, uint64_t behind)
{
	uint32_t i = 0;

	while (i < b->n && !st_lock_same_owner(&b->owners[i], by))
		i++;
	if (i == ST_BLOCKERS_MAX || (kind == CL_WAIT_QUEUE && !b->with_turns))
		return;
	if (i == b->n || !covers(&b->owners[i], by))
		b->owners[i] = *by;
	if (i == b->n || kind > b->kinds[i]) {
		b->kinds[i] = (uint8_t)kind;
		b->behind[i] = behind;
	} else if (kind == b->kinds[i] && behind != b->behind[i]) {
		b->behind[i] = 0;
	}
	b->n += i == b->n;
}

void
st_blockers_add(struct st_blockers *b, const struct st_lock_owner *by)
{
	st_blockers_add_as(b, by, CL_WAIT_LOCK, 0);
}

uint64_t
st_table_request(const struct st_node *n, uint32_t oid, unsigned mode)
{
	return mode >= CL_SHARE && mode <= CL_ACCESS_EXCLUSIVE &&
		       cl_has_level(n->catalog.snap, CL_FEATURE_WAIT_GRAPH)
		   ? cl_table_request(oid, mode)
		   : 0;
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

/* ---- answering nodes and gateways ---- */

/* An answer names one blocker, and successive answers take them in turn. */
void
st_waits_serve(struct st_node *n, struct arena *a, const struct cl_waits_get *m,
    struct cl_waits *out)
{
	struct st_blockers blockers = {
	    .with_turns = m->transaction == WITH_TURNS};
	struct st_lock_owner of = {.age = m->transaction}, by;
	uint32_t i, *turn;

	*out = (struct cl_waits){.age = 0};
	if (m->session.len != sizeof of.session)
		return;
	memcpy(of.session, m->session.p, sizeof of.session);
	local_blockers(n, &of, &blockers);
	/* Below that level no search can ask for the manager's queues. */
	if (!cl_has_level(n->catalog.snap, CL_FEATURE_TRANSACTION_WAITS)) {
		blockers.with_turns = true;
		st_lockmgr_blockers(n, &of, &blockers);
	}
	if (!blockers.n)
		return;
	turn = &n->rowlocks->turns[(uint8_t)m->session.p[0] % ST_HOLDER_LISTS];
	i = (*turn)++ % blockers.n;
	by = blockers.owners[i];
	out->session = arena_str(a, str_of(by.session, sizeof by.session));
	out->age = by.age;
	out->of_transaction =
	    !by.of_session &&
	    cl_has_level(n->catalog.snap, CL_FEATURE_TRANSACTION_WAITS);
	out->request = blockers.request;
	out->behind = blockers.behind[i];
}

static uint64_t
pid_of(const struct st_lock_owner *x)
{
	return cl_session_pid(x->session);
}

struct listing {
	struct arena *arena;
	struct cl_wait_list *page;
	uint32_t skip, seen, cap;
};

static struct cl_wait
wait_of(const struct st_blockers *b, uint32_t i, const struct st_lock_owner *of,
    uint64_t (*id)(const struct st_lock_owner *))
{
	const struct st_lock_owner *by = &b->owners[i];

	return (struct cl_wait){.waiter = id(of),
	    .age = of->age,
	    .request = b->request,
	    .kind = b->kinds[i],
	    .blocker = id(by),
	    .held_age = by->of_session ? 0 : by->age,
	    .behind = b->behind[i]};
}

static void
list_waits(
    void *arg, const struct st_lock_owner *of, const struct st_blockers *b)
{
	struct listing *l = arg;
	struct cl_wait_list *page = l->page;

	if (!b->n || l->seen++ < l->skip || page->next)
		return;
	if (page->n_waits + b->n > CL_OBJECTS_MAX) {
		page->next = l->seen - 1;
		return;
	}
	for (uint32_t i = 0; i < b->n; i++) {
		page->waits = arena_more(l->arena, page->waits, page->n_waits,
		    &l->cap, sizeof *page->waits);
		page->waits[page->n_waits++] = wait_of(b, i, of, pid_of);
	}
}

void
st_wait_list_serve(struct st_node *n, struct arena *a,
    const struct cl_wait_list_get *m, struct cl_wait_list *out)
{
	struct listing l = {.arena = a, .page = out, .skip = m->skip};

	*out = (struct cl_wait_list){.next = 0};
	st_rowlocks_forget(n);
	st_lockmgr_each_waiter(n, list_waits, &l);
	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
		{
			const struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);
			struct st_blockers b = {.with_turns = true};

			st_holder_blockers(n, h, &b);
			list_waits(&l, &h->by, &b);
		}
}

void
st_waits_end(struct st_node *n, const struct cl_waits_end *m)
{
	for (uint32_t i = 0; i < m->n_ends; i++) {
		st_barriers_end_wait(n, &m->ends[i]);
		st_lockmgr_end_wait(n, &m->ends[i]);
	}
}

/* ---- collecting the waits that one session depends on ---- */

struct search {
	struct st_node *node;
	struct arena *arena;
	struct st_lock_owner origin;
	/* The origin can pass or step back, so cycles through younger
	 * transactions concern it too. */
	bool may_yield;
	struct cl_wait *waits;
	uint32_t n_waits, cap_waits;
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

/* Returns NULL if the node names no blocker. */
static const struct cl_waits *
ask_once(const struct inquiry *q)
{
	struct cl_waits_get m = {
	    .session = str_of(q->of->session, sizeof q->of->session)};
	struct search *s = q->search;
	struct st_reply_msg in;

	if (s->asks++ >= ASKS_MAX)
		return NULL;
	if (cl_has_level(s->node->catalog.snap, CL_FEATURE_TRANSACTION_WAITS))
		m.transaction = q->out->with_turns  ? WITH_TURNS
				: q->of->of_session ? 0
						    : q->of->age;
	if (!st_member_call(s->node, s->arena, q->member, CL_MSG_WAITS_GET, &m,
		world_mono_us(s->node->world) + ASK_US, &in))
		return in.kind == CL_MSG_WAITS ? in.msg : NULL;
	if (!mutate("silent_node_asked_again"))
		map_put(s->silent, MAP_KEY(&q->member), s);
	return NULL;
}

/* Asks for the session's blockers, until an answer repeats. An answer does not
 * tell its kind, so only one without turns shows a wait for a lock. */
static void
inquiry_fiber(void *arg)
{
	const struct inquiry *q = arg;
	struct st_blockers named = {.n = 0};
	struct st_lock_owner by;
	const struct cl_waits *in;

	for (uint32_t i = 0; i == named.n && (in = ask_once(q)) &&
			     in->session.len == sizeof by.session;
	     i++) {
		memcpy(by.session, in->session.p, sizeof by.session);
		by.age = in->age;
		by.of_session = !in->of_transaction;
		st_blockers_add(&named, &by);
		st_blockers_add_as(q->out, &by,
		    q->out->with_turns ? CL_WAIT_QUEUE : CL_WAIT_LOCK,
		    in->behind);
		if (in->request)
			q->out->request = in->request;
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
	out->request = 0;
	local_blockers(s->node, of, out);
	if (!out->n || (h && h->n_barriers))
		remote_blockers(s, of, out);
}

/* Another node's answer with turns does not tell which waits are for locks. */
static void
mark_lock_waits(
    struct search *s, const struct st_lock_owner *of, struct st_blockers *out)
{
	struct st_blockers locks = {.with_turns = false};

	all_blockers(s, of, &locks);
	for (uint32_t i = 0; i < locks.n; i++)
		st_blockers_add_as(
		    out, &locks.owners[i], CL_WAIT_LOCK, locks.behind[i]);
}

/* These bytes are random, and release 0.5.0 orders equal ages by them. */
static uint64_t
id_of(const struct st_lock_owner *x)
{
	struct cur c = cur_of(str_of(x->session, sizeof x->session));

	return cur_be64(&c);
}

/* Whether a session fails depends only on older transactions. */
static bool
is_to_follow(const struct search *s, const struct st_lock_owner *x)
{
	if (s->n == SESSIONS_MAX || st_lock_same_owner(x, &s->origin) ||
	    (!s->may_yield && x->age > s->origin.age))
		return false;
	for (uint32_t i = 0; i < s->n; i++)
		if (covers(&s->reached[i], x))
			return false;
	return true;
}

static void
add_waits(struct search *s, const struct st_lock_owner *of,
    const struct st_blockers *b)
{
	for (uint32_t i = 0; i < b->n; i++) {
		s->waits = arena_more(s->arena, s->waits, s->n_waits,
		    &s->cap_waits, sizeof *s->waits);
		s->waits[s->n_waits++] = wait_of(b, i, of, id_of);
		if (!is_to_follow(s, &b->owners[i]))
			continue;
		s->reached = arena_more(
		    s->arena, s->reached, s->n, &s->cap, sizeof *s->reached);
		s->reached[s->n++] = b->owners[i];
	}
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

static void
collect_waits(struct search *s, bool with_turns)
{
	struct st_blockers blockers = {.with_turns = with_turns};

	s->n = s->n_done = s->asks = 0;
	local_blockers(s->node, &s->origin, &blockers);
	add_waits(s, &s->origin, &blockers);
	while (s->n_done < s->n && s->asks < ASKS_MAX) {
		struct st_lock_owner next = next_session(s);

		all_blockers(s, &next, &blockers);
		if (with_turns && blockers.n)
			mark_lock_waits(s, &next, &blockers);
		add_waits(s, &next, &blockers);
	}
}

/* ---- acting on the result ---- */

static bool
may_yield(struct st_node *n, const struct st_lock_owner *who)
{
	struct st_blockers b = {.with_turns = true};

	local_blockers(n, who, &b);
	return b.request || memchr(b.kinds, CL_WAIT_QUEUE, b.n);
}

/* An older transaction's own search may not find the same cycle. So a session
 * leaves it to that search only once. */
static bool
defers(struct search *s)
{
	uint64_t *until_us =
	    &s->node->rowlocks
		 ->deferred_until_us[s->origin.session[0] % ST_HOLDER_LISTS];
	uint64_t now = world_mono_us(s->node->world);

	if (now < *until_us)
		return false;
	*until_us = now + 10 * (uint64_t)ST_DEADLOCK_LOOK_US;
	return true;
}

/* The other members of a cycle act on their own searches. */
static bool
resolve(struct search *s)
{
	struct cl_wait_end end = {.pid = cl_session_pid(s->origin.session)};
	uint64_t origin = id_of(&s->origin);
	const uint8_t *how =
	    cl_waits_resolve(s->arena, s->waits, s->n_waits, origin);
	const struct cl_wait *first =
	    cl_waits_first_to_end(s->waits, how, s->n_waits);

	for (uint32_t i = 0; i < s->n_waits; i++) {
		const struct cl_wait *w = &s->waits[i];

		if (!how[i] ||
		    (how[i] == CL_STEP_BACK ? w->blocker : w->waiter) != origin)
			continue;
		if (how[i] == CL_FAIL)
			return true;
		if (first && w->waiter != first->waiter && defers(s))
			return false;
		end.request = how[i] == CL_STEP_BACK ? w->behind : 0;
		st_waits_end(
		    s->node, &(struct cl_waits_end){.ends = &end, .n_ends = 1});
	}
	return false;
}

bool
st_deadlock(struct st_node *n, const struct st_lock_owner *who)
{
	struct search s = {.node = n,
	    .arena = arena_new(n->arena, "deadlock"),
	    .origin = *who,
	    .may_yield = may_yield(n, who)};
	bool fails;

	s.silent = map_new(s.arena);
	cond_init(&s.answered, n->world);
	collect_waits(&s, false);
	if (s.may_yield)
		collect_waits(&s, true);
	fails = resolve(&s);
	arena_free(s.arena);
	if (fails)
		metric_inc(M_NODE_DEADLOCKS);
	return fails;
}
