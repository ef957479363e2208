/* Key locks: order, sharing, and a random walk against a slow model. */
#include "storage/state/locks.h"

#include <stdlib.h>

#include "cluster/locks.h"
#include "regress/lib/cu.h"
#include "storage/state/lock_range.h"

static int granted;

static void
granted_ev(struct st_lock_req *req)
{
	CHECK(req->n_blocked == 0);
	granted++;
}

static bool
take(struct st_locks *l, struct arena *a, struct st_lock_req *r,
    const char *shared, const char *exclusive)
{
	struct st_lock_want *w = NEW_N(a, struct st_lock_want, 16);
	uint32_t n = 0;

	for (; *shared; shared++)
		w[n++].key = str_of(shared, 1);
	for (; *exclusive; exclusive++) {
		w[n].lock = CL_ROW_UPDATE;
		w[n++].key = str_of(exclusive, 1);
	}
	*r = (struct st_lock_req){.granted = granted_ev};
	st_lock_req_init(r, w, n);
	r->granted = granted_ev;
	return st_locks_acquire(l, r);
}

static void
shared_locks_do_not_wait_for_each_other(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	struct st_lock_req r[4];

	st_locks_init(&l, a);
	granted = 0;
	CHECK(take(&l, a, &r[0], "k", ""));
	CHECK(take(&l, a, &r[1], "k", ""));
	CHECK(!take(&l, a, &r[2], "", "k"));
	/* First come, first served: not past the one that waits. */
	CHECK(!take(&l, a, &r[3], "k", ""));
	st_locks_release(&l, &r[0]);
	CHECK(granted == 0);
	st_locks_release(&l, &r[1]);
	CHECK(granted == 1 && r[2].n_blocked == 0 && r[3].n_blocked == 1);
	st_locks_release(&l, &r[2]);
	CHECK(granted == 2 && r[3].n_blocked == 0);
	st_locks_release(&l, &r[3]);
	CHECK(l.n_wants == 0 && l.n_reqs == 0);
	arena_free(a);
}

/* Session 2 gets its lock while session 3, which came before it, still waits.
 */
static void
an_upgrade_waits_for_a_lock_that_has_passed_a_waiter(void)
{
	static const struct {
		int session;
		enum cl_row_lock lock;
	} steps[] = {{0, CL_ROW_UPDATE}, {1, CL_ROW_NO_KEY_UPDATE},
	    {3, CL_ROW_NO_KEY_UPDATE}, {2, CL_ROW_KEY_SHARE},
	    {1, CL_ROW_UPDATE}};
	const struct st_lock_owner by[] = {
	    {.age = 1}, {.age = 2}, {.age = 3}, {.age = 4}};
	struct arena *a = arena_new(NULL, "locks");
	struct st_lock_want w[5];
	struct st_lock_req r[5];
	struct st_locks l;

	st_locks_init(&l, a);
	for (int i = 0; i < 5; i++) {
		w[i] = (struct st_lock_want){
		    .key = STR("k"), .lock = steps[i].lock};
		r[i] = (struct st_lock_req){
		    .by = &by[steps[i].session], .granted = granted_ev};
		st_lock_req_init(&r[i], &w[i], 1);
		if (i == 4)
			st_locks_release(&l, &r[0]);
		CHECK(st_locks_acquire(&l, &r[i]) == (i == 0));
	}
	CHECK(!r[1].n_blocked && !r[3].n_blocked);
	st_locks_release(&l, &r[3]);
	CHECK(!r[4].n_blocked);
	arena_free(a);
}

/* The owner is the request's one want. */
static void
list_ev(struct st_lock_req *req)
{
	st_lock_req_init(req, req->owner, 1);
}

static void
disjoint_ranges_stay_unlisted(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_lock_want w[2] = {{.key = STR("d"), .lock = CL_ROW_UPDATE},
	    {.key = STR("m"), .lock = CL_ROW_UPDATE}};
	struct st_lock_want low[2] = {{.key = STR("c")}, {.key = STR("f")}};
	struct st_lock_want high[2] = {{.key = STR("k")}, {.key = STR("p")}};
	struct st_lock_want touching[2] = {
	    {.key = STR("f")}, {.key = STR("g")}};
	struct st_lock_req r[3] = {{.owner = &w[0]}, {.owner = &w[1]}};
	struct st_locks l;

	st_locks_init(&l, a);
	CHECK(st_locks_acquire_range(&l, &r[1], list_ev, high));
	CHECK(st_locks_acquire_range(&l, &r[0], list_ev, low));
	CHECK(!st_locks_acquire_range(&l, &r[2], list_ev, touching));
	touching[0].key = STR("g");
	touching[1].key = STR("k");
	CHECK(!st_locks_acquire_range(&l, &r[2], list_ev, touching));
	CHECK(!st_locks_acquire_unlisted(&l, &r[2], list_ev));
	CHECK(r[0].n == 0 && r[1].n == 0);

	CHECK(!take(&l, a, &r[2], "dem", ""));
	CHECK(r[2].n_blocked == 2);
	for (int i = 0; i < 3; i++)
		st_locks_release(&l, &r[i]);
	CHECK(l.n_wants == 0 && l.n_reqs == 0);
	arena_free(a);
}

static void
unlisted_request_is_listed_when_another_asks(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_lock_want w[2] = {{.key = STR("k"), .lock = CL_ROW_UPDATE},
	    {.key = STR("m"), .lock = CL_ROW_UPDATE}};
	struct st_lock_req r[3] = {{.owner = &w[0]}, {.owner = &w[1]}};
	struct st_locks l;

	st_locks_init(&l, a);
	CHECK(st_locks_acquire_unlisted(&l, &r[0], list_ev));
	CHECK(!st_locks_acquire_unlisted(&l, &r[1], list_ev));
	st_locks_release(&l, &r[0]);
	CHECK(r[0].n == 0 && l.n_wants == 0 && l.n_reqs == 0);

	CHECK(st_locks_acquire_unlisted(&l, &r[0], list_ev));
	CHECK(!st_locks_free(&l, NULL, STR("k"), CL_ROW_KEY_SHARE));
	CHECK(st_locks_free(&l, NULL, STR("m"), CL_ROW_UPDATE));
	st_locks_release(&l, &r[0]);

	r[0].txn.stamp = r[1].txn.stamp = 7;
	CHECK(st_locks_acquire_unlisted(&l, &r[0], list_ev));
	CHECK(st_locks_acquire_unlisted(&l, &r[1], list_ev));
	CHECK(!take(&l, a, &r[2], "km", ""));
	st_locks_release(&l, &r[0]);
	CHECK(r[2].n_blocked == 1);
	st_locks_release(&l, &r[1]);
	CHECK(r[2].n_blocked == 0);
	st_locks_release(&l, &r[2]);
	CHECK(l.n_wants == 0 && l.n_reqs == 0);
	arena_free(a);
}

static void
one_key_twice_is_one_lock_the_stronger_one(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	struct st_lock_req r[2];

	st_locks_init(&l, a);
	CHECK(take(&l, a, &r[0], "kk", "k"));
	CHECK(r[0].n == 1 && r[0].wants[0].lock == CL_ROW_UPDATE);
	CHECK(!take(&l, a, &r[1], "k", ""));
	st_locks_release(&l, &r[0]);
	CHECK(r[1].n_blocked == 0);
	st_locks_release(&l, &r[1]);
	arena_free(a);
}

static void
who_relies_on_a_key_waits_for_no_change_of_the_rest(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_lock_want w[4] = {{.key = STR("k"), .lock = CL_ROW_KEY_SHARE},
	    {.key = STR("k"), .lock = CL_ROW_NO_KEY_UPDATE},
	    {.key = STR("k"), .lock = CL_ROW_NO_KEY_UPDATE},
	    {.key = STR("k"), .lock = CL_ROW_KEY_SHARE}};
	struct st_lock_req r[4];
	struct st_locks l;

	st_locks_init(&l, a);
	granted = 0;
	for (int i = 0; i < 4; i++) {
		r[i] = (struct st_lock_req){.granted = granted_ev};
		st_lock_req_init(&r[i], &w[i], 1);
		CHECK(st_locks_acquire(&l, &r[i]) == (i != 2));
	}
	CHECK(st_locks_free(&l, NULL, STR("k"), CL_ROW_KEY_SHARE));
	CHECK(!st_locks_free(&l, NULL, STR("k"), CL_ROW_SHARE));
	st_locks_release(&l, &r[1]);
	CHECK(granted == 1 && !r[2].n_blocked);
	for (int i = 0; i < 4; i++)
		st_locks_release(&l, &r[i]);
	CHECK(l.n_wants == 0);
	arena_free(a);
}

static void
who_gives_up_its_place_lets_others_pass(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	struct st_lock_req r[3];

	st_locks_init(&l, a);
	granted = 0;
	CHECK(take(&l, a, &r[0], "a", ""));
	CHECK(!take(&l, a, &r[1], "", "ab"));
	CHECK(!take(&l, a, &r[2], "ab", ""));
	st_locks_release(&l, &r[1]);
	CHECK(granted == 1 && r[2].n_blocked == 0);
	st_locks_release(&l, &r[1]); /* twice is nothing */
	st_locks_release(&l, &r[0]);
	st_locks_release(&l, &r[2]);
	CHECK(l.n_wants == 0);
	arena_free(a);
}

static void
a_request_sent_again_stands_behind_its_first_copy(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_lock_owner owners[] = {
	    {.session = {1}}, {.session = {2}}, {.session = {3}}};
	static const int who[] = {0, 1, 2, 1}; /* the second one asks twice */
	struct st_lock_want w[4] = {0};
	struct st_lock_req r[4];
	struct st_locks l;

	st_locks_init(&l, a);
	granted = 0;
	for (int i = 0; i < 4; i++) {
		w[i] = (struct st_lock_want){
		    .key = STR("k"), .lock = CL_ROW_UPDATE};
		r[i] = (struct st_lock_req){
		    .by = &owners[who[i]], .granted = granted_ev};
		st_lock_req_init(&r[i], &w[i], 1);
		CHECK(st_locks_acquire(&l, &r[i]) == (i == 0));
	}
	st_locks_release(&l, &r[0]);
	CHECK(granted == 2 && !r[1].n_blocked && !r[3].n_blocked);
	CHECK(r[2].n_blocked == 1);
	st_locks_release(&l, &r[1]);
	CHECK(r[2].n_blocked == 1);
	st_locks_release(&l, &r[3]);
	CHECK(r[2].n_blocked == 0);
	st_locks_release(&l, &r[2]);
	CHECK(l.n_wants == 0);
	arena_free(a);
}

static bool
take_by(struct st_locks *l, struct st_lock_req *r, struct st_lock_want *w,
    const struct st_lock_owner *by, enum cl_row_lock lock)
{
	*w = (struct st_lock_want){.key = STR("k"), .lock = lock};
	*r = (struct st_lock_req){.by = by, .granted = granted_ev};
	st_lock_req_init(r, w, 1);
	return st_locks_acquire(l, r);
}

static void
who_need_not_wait_passes_those_who_do(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_lock_owner o[] = {{.session = {1}}, {.session = {2}},
	    {.session = {3}}, {.session = {4}}};
	struct st_lock_want w[4];
	struct st_lock_req r[4];
	struct st_locks l;

	st_locks_init(&l, a);
	granted = 0;
	CHECK(take_by(&l, &r[0], &w[0], &o[0], CL_ROW_KEY_SHARE));
	CHECK(!take_by(&l, &r[1], &w[1], &o[1], CL_ROW_UPDATE));
	CHECK(st_locks_free(&l, &o[2], STR("k"), CL_ROW_NO_KEY_UPDATE));
	CHECK(take_by(&l, &r[2], &w[2], &o[2], CL_ROW_NO_KEY_UPDATE));
	CHECK(!st_locks_free(&l, &o[3], STR("k"), CL_ROW_SHARE));
	CHECK(!take_by(&l, &r[3], &w[3], &o[3], CL_ROW_SHARE));
	st_locks_release(&l, &r[0]);
	CHECK(granted == 0);
	st_locks_release(&l, &r[2]);
	CHECK(granted == 1 && !r[1].n_blocked);
	st_locks_release(&l, &r[1]);
	CHECK(granted == 2 && !r[3].n_blocked);
	st_locks_release(&l, &r[3]);
	CHECK(l.n_wants == 0);
	arena_free(a);
}

enum { OWNERS = 5, ASKS = 3 };

/* The requests of one owner. Only the last one can wait. */
struct asker {
	struct st_lock_owner by;
	struct st_lock_req reqs[ASKS];
	struct st_lock_want wants[ASKS];
	int n;
};

static bool
is_waiting(const struct asker *x)
{
	return x->n && x->reqs[x->n - 1].n_blocked;
}

static void
add_edge(void *edges, const struct st_lock_owner *to)
{
	*(unsigned *)edges |= 1u << (to->session[0] - 1);
}

/* The owners whose granted locks conflict with x's request k. */
static unsigned
holders_in_the_way(const struct asker *all, const struct asker *x, int k)
{
	unsigned edges = 0;

	for (const struct asker *y = all; y < all + OWNERS; y++)
		for (int i = 0; y != x && i < y->n - is_waiting(y); i++)
			if (cl_row_lock_excludes(
				y->wants[i].lock, x->wants[k].lock))
				add_edge(&edges, &y->by);
	return edges;
}

static bool
has_cycle(unsigned edges[OWNERS])
{
	for (int via = 0; via < OWNERS; via++)
		for (int from = 0; from < OWNERS; from++)
			if (edges[from] >> via & 1)
				edges[from] |= edges[via];
	for (int i = 0; i < OWNERS; i++)
		if (edges[i] >> i & 1)
			return true;
	return false;
}

static void
end_asker(struct st_locks *l, struct asker *x)
{
	while (x->n)
		st_locks_release(l, &x->reqs[--x->n]);
}

static void
ask_at_random(struct st_locks *l, struct asker *x, uint64_t random)
{
	struct st_lock_req *r = &x->reqs[x->n];
	struct st_lock_want *w = &x->wants[x->n++];

	*w = (struct st_lock_want){
	    .key = STR("k"), .lock = (enum cl_row_lock)(random % 4)};
	*r = (struct st_lock_req){.by = &x->by,
	    .granted = granted_ev,
	    .first = random / 4 % 4 == 0,
	    .since_us = random / 16 % 8};
	st_lock_req_init(r, w, 1);
	(void)st_locks_acquire(l, r);
}

static void
the_order_of_a_queue_makes_no_deadlock(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct asker all[OWNERS] = {0};
	struct st_locks l;

	st_locks_init(&l, a);
	srand((unsigned)cu_seed());
	for (int i = 0; i < OWNERS; i++)
		all[i].by.session[0] = (uint8_t)(i + 1);
	for (int step = 0; step < 200000; step++) {
		unsigned queued[OWNERS] = {0}, held[OWNERS] = {0};
		struct asker *x = &all[(unsigned)rand() % OWNERS];

		if (x->n == ASKS || (unsigned)rand() % 8 == 0)
			end_asker(&l, x);
		else if (!is_waiting(x))
			ask_at_random(&l, x, (unsigned)rand());
		for (int i = 0; i < OWNERS; i++) {
			for (int k = 0; k < all[i].n - is_waiting(&all[i]); k++)
				MUST(!holders_in_the_way(all, &all[i], k));
			if (!is_waiting(&all[i]))
				continue;
			st_locks_blockers(&l, &all[i].reqs[all[i].n - 1],
			    add_edge, &queued[i]);
			held[i] =
			    holders_in_the_way(all, &all[i], all[i].n - 1);
		}
		if (!has_cycle(queued))
			continue;
		MUST(has_cycle(held));
		end_asker(&l, x);
	}
	arena_free(a);
}

/* For transaction txn, or for none (0). */
static enum st_locked
take_for(struct st_locks *l, struct arena *a, struct st_lock_req *r,
    uint64_t age, uint64_t txn, const char *shared, const char *exclusive)
{
	struct st_lock_want *w = NEW_N(a, struct st_lock_want, 16);
	uint32_t n = 0;

	for (; *shared; shared++)
		w[n++].key = str_of(shared, 1);
	for (; *exclusive; exclusive++) {
		w[n].lock = CL_ROW_UPDATE;
		w[n++].key = str_of(exclusive, 1);
	}
	*r = (struct st_lock_req){
	    .granted = granted_ev, .age = age, .txn = {.stamp = txn}};
	st_lock_req_init(r, w, n);
	return st_locks_acquire_aged(l, r);
}

static enum st_locked
take_aged(struct st_locks *l, struct arena *a, struct st_lock_req *r,
    uint64_t age, const char *exclusive)
{
	return take_for(l, a, r, age, 0, "", exclusive);
}

static void
a_transaction_waits_for_younger_ones_only(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	struct st_lock_req r[5];

	st_locks_init(&l, a);
	granted = 0;
	CHECK(take_aged(&l, a, &r[0], 20, "a") == ST_LOCKS_GRANTED);
	CHECK(take_aged(&l, a, &r[1], 30, "ab") == ST_LOCKS_BUSY);
	CHECK(take_aged(&l, a, &r[1], 20, "a") == ST_LOCKS_BUSY);
	CHECK(take_aged(&l, a, &r[1], 10, "a") == ST_LOCKS_WAITS);
	/* Also of those in the queue. */
	CHECK(take_aged(&l, a, &r[2], 15, "a") == ST_LOCKS_BUSY);
	CHECK(take_aged(&l, a, &r[2], 5, "a") == ST_LOCKS_WAITS);
	/* Who is in none may always wait. */
	CHECK(!take(&l, a, &r[3], "", "a"));
	/* Any age will do where nothing is in the way. */
	CHECK(take_aged(&l, a, &r[4], 99, "z") == ST_LOCKS_GRANTED);
	st_locks_release(&l, &r[0]);
	CHECK(granted == 1 && r[1].n_blocked == 0);
	st_locks_release(&l, &r[1]);
	CHECK(granted == 2 && r[2].n_blocked == 0);
	st_locks_release(&l, &r[2]);
	CHECK(granted == 3 && r[3].n_blocked == 0);
	st_locks_release(&l, &r[3]);
	st_locks_release(&l, &r[4]);
	CHECK(l.n_wants == 0 && l.n_reqs == 0);
	arena_free(a);
}

/* Or it might wait, through that one, for an older transaction. */
static void
a_transaction_does_not_wait_for_a_waiting_proposal(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	struct st_lock_req r[4];

	st_locks_init(&l, a);
	granted = 0;
	CHECK(take_aged(&l, a, &r[0], 10, "a") == ST_LOCKS_GRANTED);
	CHECK(!take(&l, a, &r[1], "", "ab"));
	CHECK(take_aged(&l, a, &r[2], 20, "b") == ST_LOCKS_GRANTED);
	/* For one that goes on it does. */
	CHECK(take(&l, a, &r[3], "", "c"));
	st_locks_release(&l, &r[0]);
	CHECK(granted == 0 && r[1].n_blocked == 1);
	st_locks_release(&l, &r[2]);
	CHECK(granted == 1 && r[1].n_blocked == 0);
	CHECK(take_aged(&l, a, &r[0], 30, "c") == ST_LOCKS_WAITS);
	st_locks_release(&l, &r[3]);
	CHECK(granted == 2 && r[0].n_blocked == 0);
	st_locks_release(&l, &r[0]);
	st_locks_release(&l, &r[1]);
	CHECK(l.n_wants == 0 && l.n_reqs == 0);
	arena_free(a);
}

static void
locks_are_handed_over_in_their_places(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	struct st_lock_req r[2], to;
	struct st_lock_want *w = NEW_N(a, struct st_lock_want, 2);

	st_locks_init(&l, a);
	granted = 0;
	CHECK(take(&l, a, &r[0], "s", "x"));
	CHECK(!take(&l, a, &r[1], "", "x"));
	to = (struct st_lock_req){.granted = granted_ev, .prepared = true};
	w[0].key = STR("s");
	w[1].key = STR("x");
	w[1].lock = CL_ROW_UPDATE;
	w[1].writes = true;
	st_lock_req_init(&to, w, 2);
	CHECK(st_locks_prepared(&l, STR("x")) == NULL);
	st_locks_hand_over(&l, &r[0], &to);
	CHECK(st_locks_prepared(&l, STR("x")) == &to);
	CHECK(st_locks_prepared(&l, STR("s")) == NULL);
	st_locks_release(&l, &r[0]); /* has nothing any more */
	CHECK(granted == 0);
	st_locks_release(&l, &to);
	CHECK(granted == 1);
	st_locks_release(&l, &r[1]);
	CHECK(l.n_wants == 0 && l.n_reqs == 0);
	arena_free(a);
}

/* A transaction's age is its number. */
static enum st_locked
take_own(struct st_locks *l, struct arena *a, struct st_lock_req *r,
    uint64_t txn, const char *shared, const char *exclusive)
{
	return take_for(l, a, r, txn, txn, shared, exclusive);
}

static void
a_transaction_is_not_in_its_own_way(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	struct st_lock_req r[6];

	st_locks_init(&l, a);
	granted = 0;
	CHECK(take_own(&l, a, &r[0], 20, "s", "x") == ST_LOCKS_GRANTED);
	CHECK(take_own(&l, a, &r[1], 10, "", "x") == ST_LOCKS_WAITS);
	/* What it has it may take again, whoever waits for it. */
	CHECK(take_own(&l, a, &r[2], 20, "x", "") == ST_LOCKS_GRANTED);
	CHECK(take_own(&l, a, &r[3], 20, "", "xs") == ST_LOCKS_GRANTED);
	/* More than it has is another matter. */
	CHECK(take_own(&l, a, &r[4], 30, "t", "") == ST_LOCKS_GRANTED);
	CHECK(take_own(&l, a, &r[5], 25, "t", "") == ST_LOCKS_GRANTED);
	st_locks_release(&l, &r[5]);
	CHECK(take_own(&l, a, &r[5], 30, "", "t") == ST_LOCKS_GRANTED);
	st_locks_release(&l, &r[5]);
	CHECK(take_own(&l, a, &r[5], 20, "t", "") == ST_LOCKS_GRANTED);
	st_locks_release(&l, &r[4]);
	CHECK(take_own(&l, a, &r[4], 30, "", "t") == ST_LOCKS_BUSY);
	st_locks_release(&l, &r[0]);
	st_locks_release(&l, &r[2]);
	CHECK(granted == 0);
	st_locks_release(&l, &r[3]);
	CHECK(granted == 1 && r[1].n_blocked == 0);
	st_locks_release(&l, &r[1]);
	st_locks_release(&l, &r[5]);
	CHECK(l.n_wants == 0 && l.n_reqs == 0);
	arena_free(a);
}

/* The model: a request may go when no earlier one has a conflicting key, but
 * for those of its own transaction. */
struct model {
	struct st_lock_req req;
	bool live;
	uint8_t keys[4], locks[4];
	int n, order;
};

/* PostgreSQL's manual, "Conflicting Row-Level Locks". */
static const bool excludes[4][4] = {
    [CL_ROW_KEY_SHARE] = {[CL_ROW_UPDATE] = true},
    [CL_ROW_SHARE] = {[CL_ROW_NO_KEY_UPDATE] = true, [CL_ROW_UPDATE] = true},
    [CL_ROW_NO_KEY_UPDATE] = {[CL_ROW_SHARE] = true,
	[CL_ROW_NO_KEY_UPDATE] = true,
	[CL_ROW_UPDATE] = true},
    [CL_ROW_UPDATE] = {true, true, true, true},
};

static bool
model_may_go(const struct model *all, int n, const struct model *m)
{
	for (int i = 0; i < n; i++) {
		const struct model *o = &all[i];

		if (!o->live || o->order >= m->order ||
		    (m->req.txn.stamp && m->req.txn.stamp == o->req.txn.stamp))
			continue;
		for (int x = 0; x < m->n; x++)
			for (int y = 0; y < o->n; y++)
				if (m->keys[x] == o->keys[y] &&
				    excludes[m->locks[x]][o->locks[y]])
					return false;
	}
	return true;
}

#define REQS 40

/* Who waits, and who has or wants each key, as the lists of it say. */
static void
check_lists(struct st_locks *l, const struct model *all)
{
	struct st_locked_key keys[16];
	uint32_t waiting = 0, wants = 0, n;

	for (int i = 0; i < REQS; i++)
		waiting += all[i].live && all[i].req.n_blocked;
	LIST_FOREACH(at, &l->waiting)
	{
		const struct st_lock_req *r =
		    LIST_ENTRY(at, struct st_lock_req, wait);

		CHECK(r->n_blocked && st_locks_ahead(l, r));
		waiting--;
	}
	CHECK(waiting == 0);
	n = st_locks_list(l, STR_NONE, keys, 16);
	CHECK(n <= 10);
	for (uint32_t i = 0; i < n; i++) {
		for (uint32_t k = 0; k < i; k++)
			CHECK(!str_eq(keys[k].key, keys[i].key));
		CHECK(keys[i].shared || keys[i].exclusive);
		wants += keys[i].shared + keys[i].exclusive + keys[i].waiting;
	}
	CHECK(wants == l->n_wants);
	CHECK(st_locks_list(l, STR("no such key"), keys, 16) == 0);
}

static void
a_random_walk_agrees_with_the_model(void)
{
	static struct model all[REQS];
	static const char names[] = "abcdefghij";
	struct arena *a = arena_new(NULL, "locks");
	struct st_locks l;
	int order = 0;

	srand((unsigned)cu_seed());
	st_locks_init(&l, a);
	memset(all, 0, sizeof all);
	for (int step = 0; step < 20000; step++) {
		struct model *m = &all[rand() % REQS];
		struct st_lock_want *w;

		if (m->live) {
			m->live = false;
			st_locks_release(&l, &m->req);
		} else {
			m->live = true;
			m->order = order++;
			m->n = 1 + rand() % 4;
			w = NEW_N(a, struct st_lock_want, 4);
			for (int i = 0; i < m->n; i++) {
				m->keys[i] = (uint8_t)(rand() % 10);
				m->locks[i] = (uint8_t)(rand() % 4);
				w[i].key = str_of(&names[m->keys[i]], 1);
				w[i].lock = m->locks[i];
			}
			st_lock_req_init(&m->req, w, (uint32_t)m->n);
			m->req.granted = granted_ev;
			m->req.txn.stamp = (cl_stamp)(rand() % 4);
			st_locks_acquire(&l, &m->req);
		}
		for (int i = 0; i < REQS; i++)
			CHECK(!all[i].live ||
			      (all[i].req.n_blocked == 0) ==
				  model_may_go(all, REQS, &all[i]));
		check_lists(&l, all);
	}
	arena_free(a);
}

static bool
ask_for(struct st_locks *l, struct st_lock_req *r,
    const struct st_lock_owner *by, const char *key)
{
	struct st_lock_want *w = NEW(l->arena, struct st_lock_want);

	*w = (struct st_lock_want){.key = str_c(key), .lock = CL_ROW_UPDATE};
	*r = (struct st_lock_req){.granted = granted_ev, .by = by};
	st_lock_req_init(r, w, 1);
	return st_locks_acquire(l, r);
}

static void
a_key_set_stands_for_locks(void)
{
	const struct st_lock_owner bulk = {.session = {1}, .age = 1},
				   other = {.session = {2}, .age = 2};
	struct arena *a = arena_new(NULL, "locks");
	struct st_lock_req r[7], set = {.by = &bulk,
				     .set = cl_key_set_new(a),
				     .set_lock = CL_ROW_UPDATE};
	struct st_locks l;

	st_locks_init(&l, a);
	CHECK(st_locks_acquire(&l, &set) && ask_for(&l, &r[0], &bulk, "a"));
	cl_key_set_add(set.set, r[0].wants->hash, 1);
	st_locks_release(&l, &r[0]);
	for (uint64_t i = 0; i < 5000; i++)
		cl_key_set_add(set.set, i * 7, 2);
	CHECK(!ask_for(&l, &r[1], &other, "a"));
	CHECK(ask_for(&l, &r[2], &bulk, "a"));
	st_locks_release(&l, &r[2]);

	/* A range spares the locks that were there first. */
	CHECK(ask_for(&l, &r[3], &other, "d"));
	cl_key_set_widen(set.set, STR("f"), 2);
	cl_key_set_widen(set.set, STR("c"), 2);
	CHECK(
	    ask_for(&l, &r[4], &other, "d") && ask_for(&l, &r[5], &other, "g"));
	CHECK(!ask_for(&l, &r[6], &other, "e"));
	CHECK(!st_locks_free(&l, &bulk, STR("d"), CL_ROW_UPDATE));

	cl_key_set_rollback(set.set, 2);
	st_locks_reconsider(&l);
	CHECK(cl_key_set_count(set.set) == 1 && !cl_key_set_has(set.set, 7));
	CHECK(r[1].n_blocked && !r[6].n_blocked);
	st_locks_release(&l, &set);
	CHECK(!r[1].n_blocked);
	arena_free(a);
}

static void
a_key_set_rolls_back_copies_in_any_order(void)
{
	struct arena *a = arena_new(NULL, "locks");
	struct cl_key_set *s = cl_key_set_new(a);

	for (uint32_t i = 0; i < 2000; i++)
		*cl_key_set_add(s, i, 9 - i % 5) = i;
	for (uint32_t i = 0; i < 2000; i++)
		CHECK(*cl_key_set_add(s, i, i % 10) == i);
	cl_key_set_widen(s, STR("a"), 7);
	cl_key_set_widen(s, STR("b"), 3);
	for (uint32_t back = 10; back-- > 0;) {
		cl_key_set_rollback(s, back);
		for (uint32_t i = 0; i < 2000; i++)
			CHECK(cl_key_set_has(s, i) ==
			      (9 - i % 5 < back || i % 10 < back));
		CHECK(cl_key_set_covers(s, STR("b")) == (back > 3));
	}
	arena_free(a);
}

CU_MAIN("locks",
    {"a_key_set_rolls_back_copies_in_any_order",
	a_key_set_rolls_back_copies_in_any_order},
    {"an_upgrade_waits_for_a_lock_that_has_passed_a_waiter",
	an_upgrade_waits_for_a_lock_that_has_passed_a_waiter},
    {"shared_locks_do_not_wait_for_each_other",
	shared_locks_do_not_wait_for_each_other},
    {"the_order_of_a_queue_makes_no_deadlock",
	the_order_of_a_queue_makes_no_deadlock},
    {"unlisted_request_is_listed_when_another_asks",
	unlisted_request_is_listed_when_another_asks},
    {"disjoint_ranges_stay_unlisted", disjoint_ranges_stay_unlisted},
    {"one_key_twice_is_one_lock_the_stronger_one",
	one_key_twice_is_one_lock_the_stronger_one},
    {"who_relies_on_a_key_waits_for_no_change_of_the_rest",
	who_relies_on_a_key_waits_for_no_change_of_the_rest},
    {"who_gives_up_its_place_lets_others_pass",
	who_gives_up_its_place_lets_others_pass},
    {"a_request_sent_again_stands_behind_its_first_copy",
	a_request_sent_again_stands_behind_its_first_copy},
    {"who_need_not_wait_passes_those_who_do",
	who_need_not_wait_passes_those_who_do},
    {"a_transaction_waits_for_younger_ones_only",
	a_transaction_waits_for_younger_ones_only},
    {"a_transaction_does_not_wait_for_a_waiting_proposal",
	a_transaction_does_not_wait_for_a_waiting_proposal},
    {"locks_are_handed_over_in_their_places",
	locks_are_handed_over_in_their_places},
    {"a_transaction_is_not_in_its_own_way",
	a_transaction_is_not_in_its_own_way},
    {"a_key_set_stands_for_locks", a_key_set_stands_for_locks},
    {"a_random_walk_agrees_with_the_model",
	a_random_walk_agrees_with_the_model})
