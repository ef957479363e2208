#include "storage/state/locks.h"

#include <stdlib.h>
#include <string.h>

#include <xxhash.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/key.h"
#include "cluster/locks.h"
#include "storage/state/lock_range.h"

#define BUCKETS_MIN 16u
#define LOOK_MAX    100000u /* wants, by who lists them */

void
st_locks_init(struct st_locks *l, struct arena *a)
{
	*l = (struct st_locks){.arena = a, .n_buckets = BUCKETS_MIN};
	l->buckets = list_array(a, l->n_buckets);
	list_init(&l->waiting);
	list_init(&l->sets);
	list_init(&l->unlisted);
}

static struct list *
bucket_of(const struct st_locks *l, uint64_t hash)
{
	return &l->buckets[hash & (l->n_buckets - 1)];
}

/* Keeps the order of arrival within each new bucket, since an old one is walked
 * front to back and never merged with another. */
static void
grow(struct st_locks *l)
{
	struct list *old = l->buckets;
	uint32_t n = l->n_buckets;
	struct list *at;

	l->n_buckets = n * 2;
	l->buckets = list_array(l->arena, l->n_buckets);
	for (uint32_t i = 0; i < n; i++)
		while ((at = list_pop(&old[i]))) {
			struct st_lock_want *w =
			    LIST_ENTRY(at, struct st_lock_want, link);

			list_push(bucket_of(l, w->hash), &w->link);
		}
}

static int
by_key(const void *x, const void *y)
{
	const struct st_lock_want *a = x, *b = y;
	int order = cl_key_cmp(a->key, b->key);

	return order ? order : str_cmp(a->key, b->key);
}

static bool
is_sorted(const struct st_lock_want *wants, uint32_t n)
{
	for (uint32_t i = 1; i < n; i++)
		if (by_key(&wants[i - 1], &wants[i]) > 0)
			return false;
	return true;
}

void
st_lock_req_init(
    struct st_lock_req *req, struct st_lock_want *wants, uint32_t n)
{
	uint32_t kept = 0;

	if (!is_sorted(wants, n))
		qsort(wants, n, sizeof *wants, by_key);
	for (uint32_t i = 0; i < n; i++) {
		if (kept && str_eq(wants[kept - 1].key, wants[i].key)) {
			if (wants[kept - 1].lock < wants[i].lock)
				wants[kept - 1].lock = wants[i].lock;
			wants[kept - 1].writes |= wants[i].writes;
			continue;
		}
		wants[kept] = wants[i];
		wants[kept].hash =
		    XXH3_64bits(wants[i].key.p, wants[i].key.len);
		wants[kept].blocked = wants[kept].passes = false;
		wants[kept].link = (struct list){NULL, NULL};
		wants[kept].req = req;
		kept++;
	}
	req->wants = wants;
	req->n = kept;
	req->runs = NULL;
	req->n_runs = 0;
	req->set = NULL;
	req->list = NULL;
	req->n_blocked = 0;
	req->queued = false;
	req->wait = (struct list){NULL, NULL};
}

static bool
same_key(const struct st_lock_want *a, const struct st_lock_want *b)
{
	return a->hash == b->hash && str_eq(a->key, b->key);
}

static bool
has_session(const struct st_lock_owner *o)
{
	static const uint8_t unknown[sizeof o->session];

	return memcmp(o->session, unknown, sizeof unknown) != 0;
}

bool
st_lock_same_owner(const struct st_lock_owner *a, const struct st_lock_owner *b)
{
	if (!a || !b)
		return false;
	if (has_session(a) && has_session(b))
		return memcmp(a->session, b->session, sizeof a->session) == 0;
	return a->age && a->age == b->age;
}

static bool
same_txn(const struct st_lock_req *a, const struct st_lock_req *b)
{
	return (a->txn.stamp && st_txn_eq(&a->txn, &b->txn)) ||
	       st_lock_same_owner(a->by, b->by);
}

static bool
conflict(const struct st_lock_want *a, const struct st_lock_want *b)
{
	return same_key(a, b) && cl_row_lock_excludes(a->lock, b->lock) &&
	       !same_txn(a->req, b->req);
}

static bool
run_excludes(const struct st_key_run_search *s, const struct st_lock_want *w)
{
	return cl_row_lock_excludes(
	    s->holds & ST_RUN_EXCLUSIVE ? CL_ROW_UPDATE : CL_ROW_KEY_SHARE,
	    w->lock);
}

/* Whether the owner has the lock that w asks for, other than by w itself.
 * `ranges`: a range counts, although it does not prove that. */
static bool
owns(const struct st_locks *l, const struct st_lock_owner *by,
    const struct st_lock_want *w, bool ranges)
{
	LIST_FOREACH(at, bucket_of(l, w->hash))
	{
		const struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (x != w && same_key(x, w) && !x->blocked &&
		    x->lock >= w->lock && st_lock_same_owner(x->req->by, by))
			return true;
	}
	LIST_FOREACH(at, &l->sets)
	{
		const struct st_lock_req *r =
		    LIST_ENTRY(at, struct st_lock_req, wait);

		if (r->set_lock >= w->lock && st_lock_same_owner(r->by, by) &&
		    (cl_key_set_has(r->set, w->hash) ||
			(ranges && cl_key_set_covers(r->set, w->key))))
			return true;
	}
	return false;
}

/* A range may have grown over the locks of another transaction, which must
 * still be able to commit. */
static bool
set_excludes(const struct st_locks *l, const struct st_lock_req *r,
    const struct st_lock_want *w)
{
	if (!cl_row_lock_excludes(r->set_lock, w->lock) ||
	    same_txn(r, w->req) || mutate("key_sets_ignored"))
		return false;
	return cl_key_set_has(r->set, w->hash) ||
	       (cl_key_set_covers(r->set, w->key) &&
		   !owns(l, w->req->by, w, !w->req->exact));
}

/* A request of another transaction whose run or key set conflicts with w, or
 * NULL. */
static const struct st_lock_req *
run_in_the_way(const struct st_locks *l, const struct st_lock_want *w)
{
	const struct st_key_run *run;
	struct st_key_run_search s;

	LIST_FOREACH(at, &l->sets)
	{
		const struct st_lock_req *r =
		    LIST_ENTRY(at, struct st_lock_req, wait);

		if (set_excludes(l, r, w))
			return r;
	}
	if (!l->runs.n)
		return NULL;
	s = st_key_run_search(&l->runs, w->key, w->hash);
	while ((run = st_key_run_next(&s)))
		if (!same_txn(run->req, w->req) && run_excludes(&s, w))
			return run->req;
	return NULL;
}

/* A row lock waits only for granted ones, and its place decides only which of
 * two free requests goes first. A waiter ahead may need a lock of its owner, so
 * waiting for that one could be a deadlock. */
static bool
passes_waiters(const struct st_lock_want *w)
{
	return w->passes && !mutate("waiter_awaited");
}

/* Whether w waits for x, which stands before it. */
static bool
waits_for(const struct st_lock_want *w, const struct st_lock_want *x)
{
	return conflict(x, w) && !(x->blocked && passes_waiters(w));
}

/* The first that stands before w and conflicts with it; w itself may be in the
 * queue or not. */
static const struct st_lock_want *
blocker_of(const struct list *bucket, const struct st_lock_want *w)
{
	LIST_FOREACH(at, bucket)
	{
		const struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (x == w)
			break;
		if (waits_for(w, x))
			return x;
	}
	return NULL;
}

static bool
conflicts_with_earlier(const struct st_locks *l, const struct st_lock_want *w)
{
	return blocker_of(bucket_of(l, w->hash), w) || run_in_the_way(l, w);
}

/* Asserts the invariants of the lock table (README.md) for the request that has
 * made a transition. `aged`: it has just been queued by wait-die. */
static void
check(const struct st_locks *l, const struct st_lock_req *req, bool aged)
{
	uint32_t n_blocked = 0;

	for (uint32_t i = 0; i < req->n; i++) {
		const struct st_lock_want *w = &req->wants[i];
		const struct st_lock_want *x =
		    aged && w->blocked ? blocker_of(bucket_of(l, w->hash), w)
				       : NULL;
		bool all_keys_queued = list_linked(&w->link) == req->queued;
		bool waits_for_younger = !x || !x->req->age ||
					 x->req->age > req->age ||
					 x->req->committed;

		ASSERT(all_keys_queued);
		ASSERT(waits_for_younger);
		n_blocked += w->blocked;
	}
	ASSERT(!req->queued || n_blocked == req->n_blocked);
}

static bool
began_later(const struct st_lock_req *x, const struct st_lock_req *than)
{
	if (x->first || than->first)
		return !x->first;
	return x->since_us && than->since_us &&
	       (int64_t)(x->since_us - than->since_us) > 0 &&
	       !mutate("queue_by_arrival");
}

/* What w goes before: the waiters that began later, or, if its owner has a lock
 * on the key or nobody has one that conflicts, the first that waits for it. If
 * the owner waits for it already, it is behind that: the same request, sent
 * again, would otherwise wait for those who wait for the first copy. */
static struct list *
place_of(const struct st_locks *l, struct st_lock_want *w)
{
	struct list *bucket = bucket_of(l, w->hash);
	struct list *waits = NULL, *later = bucket;
	bool has = false, fits = true;

	if (!w->req->by)
		return bucket;
	w->passes = true;
	LIST_FOREACH(at, bucket)
	{
		const struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (!same_key(x, w))
			continue;
		if (x->blocked && !waits)
			waits = at;
		if (x->blocked && later == bucket &&
		    began_later(x->req, w->req))
			later = at;
		fits = fits && (x->blocked || !conflict(x, w));
		if (!st_lock_same_owner(x->req->by, w->req->by))
			continue;
		if (x->blocked && x->lock >= w->lock && !fits)
			return at->next;
		has |= !x->blocked;
	}
	if (waits && !has && !list_empty(&l->sets)) {
		const struct st_lock_want any = {
		    .key = w->key, .hash = w->hash, .lock = CL_ROW_KEY_SHARE};

		has = owns(l, w->req->by, &any, true);
		fits = fits && !run_in_the_way(l, w);
	}
	return (has || fits) && waits ? waits : later;
}

/* st_locks_reconsider serves the waiting requests in this order. One that has
 * followed its queue to this node may have waited longer than earlier arrivals.
 */
static void
add_waiting(struct st_locks *l, struct st_lock_req *req)
{
	struct list *next = &l->waiting;

	while (
	    next->prev != &l->waiting &&
	    began_later(LIST_ENTRY(next->prev, struct st_lock_req, wait), req))
		next = next->prev;
	list_push(next, &req->wait);
}

/* It is queued now. */
static void
count(struct st_locks *l, struct st_lock_req *req)
{
	for (uint32_t i = 0; i < req->n_runs; i++)
		st_key_run_index_add(&l->runs, l->arena, &req->runs[i]);
	l->n_wants += req->n + req->n_runs;
	l->n_reqs++;
	if (req->n_blocked)
		add_waiting(l, req);
	else if (req->set)
		list_push(&l->sets, &req->wait);
}

/* Enters the wants of the unlisted requests, which stay granted. */
static void
list_wants(struct st_locks *l)
{
	struct list *at;

	while ((at = list_pop(&l->unlisted))) {
		struct st_lock_req *req =
		    LIST_ENTRY(at, struct st_lock_req, wait);

		req->list(req);
		req->queued = true;
		l->n_wants += req->n - 1;
		while (l->n_wants > l->n_buckets * 2)
			grow(l);
		for (uint32_t i = 0; i < req->n; i++)
			list_push(bucket_of(l, req->wants[i].hash),
			    &req->wants[i].link);
	}
}

static bool
are_disjoint(const struct st_lock_want *x, const struct st_lock_want *y)
{
	return x && y &&
	       (cl_key_cmp(x[1].key, y[0].key) < 0 ||
		   cl_key_cmp(y[1].key, x[0].key) < 0);
}

/* Whether there are only runs and unlisted requests of req's transaction, and
 * unlisted requests outside its bounds. Those keep their bounds in `wants`. */
static bool
is_alone(const struct st_locks *l, const struct st_lock_req *req,
    const struct st_lock_want *bounds)
{
	uint32_t own = l->runs.n;

	LIST_FOREACH(at, &l->unlisted)
	{
		const struct st_lock_req *r =
		    LIST_ENTRY(at, struct st_lock_req, wait);

		own += same_txn(r, req) || are_disjoint(r->wants, bounds);
	}
	if (own != l->n_wants || !list_empty(&l->sets))
		return false;
	for (uint32_t i = 0; i < l->runs.n; i++)
		if (!same_txn(l->runs.items[i].run->req, req))
			return false;
	return true;
}

bool
st_locks_acquire_range(struct st_locks *l, struct st_lock_req *req,
    void (*list)(struct st_lock_req *req), struct st_lock_want *bounds)
{
	ASSERT(!req->queued);
	if (!is_alone(l, req, bounds))
		return false;
	st_lock_req_init(req, bounds, 0);
	req->list = list;
	req->queued = true;
	list_push(&l->unlisted, &req->wait);
	l->n_wants++;
	l->n_reqs++;
	return true;
}

bool
st_locks_acquire_unlisted(struct st_locks *l, struct st_lock_req *req,
    void (*list)(struct st_lock_req *req))
{
	return st_locks_acquire_range(l, req, list, NULL);
}

bool
st_locks_acquire(struct st_locks *l, struct st_lock_req *req)
{
	ASSERT(!req->queued);
	if (req->n)
		list_wants(l);
	while (l->n_wants + req->n > l->n_buckets * 2)
		grow(l);
	req->queued = true;
	req->n_blocked = 0;
	for (uint32_t i = 0; i < req->n; i++) {
		struct st_lock_want *w = &req->wants[i];

		/* Pushing to the end before one is inserting there. */
		list_push(place_of(l, w), &w->link);
		w->blocked = conflicts_with_earlier(l, w);
		req->n_blocked += w->blocked;
		if (w->blocked && mutate("queued_up_to_conflict"))
			break;
	}
	count(l, req);
	check(l, req, false);
	return req->n_blocked == 0;
}

void
st_locks_impose(struct st_locks *l, struct st_lock_req *req)
{
	ASSERT(!req->queued && !req->n_blocked);
	list_wants(l);
	while (l->n_wants + req->n > l->n_buckets * 2)
		grow(l);
	req->queued = true;
	for (uint32_t i = 0; i < req->n; i++)
		list_push(bucket_of(l, req->wants[i].hash)->next,
		    &req->wants[i].link);
	count(l, req);
	check(l, req, false);
}

/* A transaction does not wait for who waits and is in no transaction: through
 * that one it might wait for an older transaction. */
static bool
is_passed(const struct st_lock_want *x)
{
	return !x->req->age && x->req->n_blocked;
}

/* What the transaction has of the key already, if that is as much. */
static struct st_lock_want *
own_place(const struct list *bucket, const struct st_lock_want *w)
{
	LIST_FOREACH(at, bucket)
	{
		struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (same_key(x, w) && same_txn(x->req, w->req) && !x->blocked &&
		    x->lock >= w->lock)
			return x;
	}
	return NULL;
}

/* The part of must_die that concerns runs; returns whether one is older. */
static bool
meets_older_run(const struct st_locks *l, struct st_lock_want *w)
{
	struct st_key_run_search s =
	    st_key_run_search(&l->runs, w->key, w->hash);
	const struct st_key_run *run;
	bool older = false;

	while ((run = st_key_run_next(&s))) {
		if (same_txn(run->req, w->req))
			continue;
		w->blocked |= run_excludes(&s, w);
		older |= run->req->age <= w->req->age;
	}
	return older;
}

/* Would the request wait, and is there a transaction before it that is not
 * younger? */
static bool
must_die(struct st_locks *l, struct st_lock_req *req)
{
	bool waits = false, older = false;

	for (uint32_t i = 0; i < req->n; i++) {
		struct st_lock_want *w = &req->wants[i];
		const struct list *bucket = bucket_of(l, w->hash);

		w->blocked = false;
		if (own_place(bucket, w))
			continue;
		older |= l->runs.n && meets_older_run(l, w);
		LIST_FOREACH(at, bucket)
		{
			const struct st_lock_want *x =
			    LIST_ENTRY(at, struct st_lock_want, link);

			if (!same_key(x, w) || is_passed(x) ||
			    same_txn(x->req, w->req))
				continue;
			w->blocked |= conflict(x, w);
			older |= x->req->age && x->req->age <= req->age &&
				 !x->req->committed;
		}
		waits |= w->blocked;
	}
	return waits && older && !mutate("older_awaited");
}

/* Puts the want behind all but those that are passed over. Behind the first of
 * those nobody is granted exclusively, and no transaction waits. What the
 * transaction has already, it has once more. */
static void
push_passing(struct st_locks *l, struct st_lock_want *w)
{
	struct list *bucket = bucket_of(l, w->hash), passed, *at;
	struct st_lock_want *own = own_place(bucket, w);

	if (own) {
		w->blocked = false;
		list_push(own->link.next, &w->link);
		return;
	}
	list_init(&passed);
	LIST_FOREACH_SAFE(p, bucket)
	{
		struct st_lock_want *x =
		    LIST_ENTRY(p, struct st_lock_want, link);

		if (!same_key(x, w) || !is_passed(x))
			continue;
		list_del(p);
		list_push(&passed, p);
	}
	w->blocked = conflicts_with_earlier(l, w);
	w->req->n_blocked += w->blocked;
	list_push(bucket, &w->link);
	while ((at = list_pop(&passed))) {
		struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (!x->blocked && conflict(x, w)) {
			x->blocked = true;
			x->req->n_blocked++;
		}
		list_push(bucket, at);
	}
}

enum st_locked
st_locks_acquire_aged(struct st_locks *l, struct st_lock_req *req)
{
	ASSERT(!req->queued && req->age);
	list_wants(l);
	while (l->n_wants + req->n > l->n_buckets * 2)
		grow(l);
	req->n_blocked = 0;
	if (must_die(l, req))
		return ST_LOCKS_BUSY;
	req->queued = true;
	for (uint32_t i = 0; i < req->n; i++)
		push_passing(l, &req->wants[i]);
	count(l, req);
	check(l, req, true);
	return req->n_blocked ? ST_LOCKS_WAITS : ST_LOCKS_GRANTED;
}

void
st_locks_hand_over(
    struct st_locks *l, struct st_lock_req *from, struct st_lock_req *to)
{
	ASSERT(from->queued && !from->n_blocked && !to->queued);
	if (to->n_runs) {
		(void)st_locks_acquire(l, to);
		st_locks_release(l, from);
		return;
	}
	list_wants(l);
	ASSERT(from->n == to->n);
	for (uint32_t i = 0; i < from->n; i++) {
		ASSERT(same_key(&from->wants[i], &to->wants[i]));
		to->wants[i].blocked = false;
		list_push(&from->wants[i].link, &to->wants[i].link);
		list_del(&from->wants[i].link);
	}
	from->queued = false;
	to->queued = true;
	to->n_blocked = 0;
	check(l, to, false);
}

static struct st_lock_req *
find_prepared(struct st_locks *l, struct str key,
    bool (*matters)(void *arg, const struct st_lock_req *req), void *arg)
{
	struct st_lock_want want = {
	    .key = key, .hash = XXH3_64bits(key.p, key.len)};
	const struct list *bucket = bucket_of(l, want.hash);
	struct st_key_run_search s =
	    st_key_run_search(&l->runs, key, want.hash);
	const struct st_key_run *run;

	while ((run = st_key_run_next(&s)))
		if (s.holds & ST_RUN_WRITES &&
		    (!matters || matters(arg, run->req)))
			return run->req;
	LIST_FOREACH(at, bucket)
	{
		struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (x->req->prepared && x->writes && same_key(x, &want) &&
		    (!matters || matters(arg, x->req)))
			return x->req;
	}
	return NULL;
}

bool
st_locks_awaited(struct st_locks *l, struct str key)
{
	struct st_lock_want want = {.key = key};

	if (list_empty(&l->waiting))
		return false;
	want.hash = XXH3_64bits(key.p, key.len);
	LIST_FOREACH(at, bucket_of(l, want.hash))
	{
		const struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (x->req->n_blocked && same_key(x, &want))
			return true;
	}
	return false;
}

struct st_lock_req *
st_locks_prepared(struct st_locks *l, struct str key)
{
	return st_locks_prepared_if(l, key, NULL, NULL);
}

struct st_lock_req *
st_locks_prepared_if(struct st_locks *l, struct str key,
    bool (*matters)(void *arg, const struct st_lock_req *req), void *arg)
{
	return l->n_wants ? find_prepared(l, key, matters, arg) : NULL;
}

/* Who stands before somebody in a queue: one, or several transactions. */
struct ahead {
	const struct st_lock_req *one;
	bool more;
};

static void
add_ahead(struct ahead *a, const struct st_lock_req *req)
{
	if (!a->one)
		a->one = req;
	else if (!same_txn(a->one, req))
		a->more = true;
}

static bool
in_the_way(const struct ahead *a, const struct st_lock_req *req)
{
	return a->one && (a->more || !same_txn(a->one, req));
}

/* A row lock moves ahead of the waiters that it has passed. A request that is
 * placed among those would otherwise overlook it. */
static void
grant(struct st_locks *l, struct st_lock_want *w)
{
	if (w->req->by) {
		list_del(&w->link);
		list_push(bucket_of(l, w->hash)->next, &w->link);
	}
	w->blocked = false;
	ASSERT(w->req->n_blocked > 0);
	if (--w->req->n_blocked == 0) {
		list_del(&w->req->wait);
		check(l, w->req, false);
		w->req->granted(w->req);
	}
}

/* Walks the queue of one key and frees who no longer has a conflict ahead. */
static void
unblock(struct st_locks *l, const struct st_lock_want *gone)
{
	struct list *bucket = bucket_of(l, gone->hash);
	/* By lock: all wants so far, and the granted ones. */
	struct ahead ahead[CL_ROW_UPDATE + 1] = {{NULL, false}};
	struct ahead held[CL_ROW_UPDATE + 1] = {{NULL, false}};

	LIST_FOREACH_SAFE(at, bucket)
	{
		struct st_lock_want *w =
		    LIST_ENTRY(at, struct st_lock_want, link);
		const struct ahead *rivals = passes_waiters(w) ? held : ahead;
		bool blocked = false;

		if (!same_key(w, gone))
			continue;
		for (int i = 0; i <= CL_ROW_UPDATE; i++)
			blocked |= cl_row_lock_excludes(
				       w->lock, (enum cl_row_lock)i) &&
				   in_the_way(&rivals[i], w->req);
		add_ahead(&ahead[w->lock], w->req);
		if (w->blocked && !blocked && !run_in_the_way(l, w))
			grant(l, w);
		if (!w->blocked)
			add_ahead(&held[w->lock], w->req);
	}
}

/* Runs and sets do not know their keys, so every waiting request is examined.
 */
void
st_locks_reconsider(struct st_locks *l)
{
	LIST_FOREACH_SAFE(at, &l->waiting)
	{
		struct st_lock_req *r =
		    LIST_ENTRY(at, struct st_lock_req, wait);

		for (uint32_t i = 0; i < r->n; i++)
			if (r->wants[i].blocked &&
			    !conflicts_with_earlier(l, &r->wants[i]))
				grant(l, &r->wants[i]);
	}
}

void
st_locks_release(struct st_locks *l, struct st_lock_req *req)
{
	if (!req->queued)
		return;
	if (l->observer && l->observer->active && !req->probe) {
		if (req->list && !req->wants)
			list_wants(l);
		l->observer->released(l->observer->arg, req);
	}
	req->queued = false;
	list_del(&req->wait);
	for (uint32_t i = 0; i < req->n; i++)
		list_del(&req->wants[i].link);
	for (uint32_t i = 0; i < req->n && !list_empty(&l->waiting); i++)
		unblock(l, &req->wants[i]);
	for (uint32_t i = 0; i < req->n_runs; i++)
		st_key_run_index_remove(&l->runs, &req->runs[i]);
	if (req->n_runs || req->set)
		st_locks_reconsider(l);
	l->n_wants -= req->list ? 1 : req->n + req->n_runs;
	l->n_reqs--;
	check(l, req, false);
}

bool
st_locks_has(struct st_locks *l, const struct st_lock_owner *by, struct str key,
    enum cl_row_lock lock)
{
	struct st_lock_want want = {
	    .key = key, .lock = lock, .hash = XXH3_64bits(key.p, key.len)};

	list_wants(l);
	return owns(l, by, &want, false);
}

const struct st_lock_want *
st_locks_next_own(struct st_locks *l, const struct st_lock_owner *by,
    struct str key, const struct st_lock_want *after)
{
	struct st_lock_want want = {.key = key,
	    .hash = after ? after->hash : XXH3_64bits(key.p, key.len)};
	struct list *bucket, *at;

	list_wants(l);
	bucket = bucket_of(l, want.hash);
	for (at = after ? after->link.next : bucket->next; at != bucket;
	     at = at->next) {
		const struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (!x->blocked && same_key(x, &want) &&
		    st_lock_same_owner(x->req->by, by))
			return x;
	}
	return NULL;
}

const struct st_lock_want *
st_locks_next_waiter(
    struct st_locks *l, struct str key, const struct st_lock_want *after)
{
	struct st_lock_want want = {.key = key,
	    .hash = after ? after->hash : XXH3_64bits(key.p, key.len)};
	struct list *bucket = bucket_of(l, want.hash);

	for (struct list *at = after ? after->link.next : bucket->next;
	     at != bucket; at = at->next) {
		const struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (x->blocked && same_key(x, &want))
			return x;
	}
	return NULL;
}

const struct st_lock_req *
st_locks_ahead(const struct st_locks *l, const struct st_lock_req *req)
{
	for (uint32_t i = 0; i < req->n; i++) {
		const struct st_lock_want *w = &req->wants[i], *x;

		x = w->blocked ? blocker_of(bucket_of(l, w->hash), w) : NULL;
		if (x)
			return x->req;
		if (w->blocked && run_in_the_way(l, w))
			return run_in_the_way(l, w);
	}
	return NULL;
}

void
st_locks_blockers(const struct st_locks *l, const struct st_lock_req *req,
    void (*fn)(void *arg, const struct st_lock_owner *by), void *arg)
{
	for (uint32_t i = 0; i < req->n; i++) {
		const struct st_lock_want *w = &req->wants[i];
		struct list *at = bucket_of(l, w->hash)->next;

		for (; w->blocked && at != &w->link; at = at->next) {
			const struct st_lock_want *x =
			    LIST_ENTRY(at, struct st_lock_want, link);

			if (x->req->by && waits_for(w, x))
				fn(arg, x->req->by);
		}
		for (at = l->sets.next; w->blocked && at != &l->sets;
		     at = at->next) {
			const struct st_lock_req *r =
			    LIST_ENTRY(at, struct st_lock_req, wait);

			if (set_excludes(l, r, w))
				fn(arg, r->by);
		}
	}
}

bool
st_locks_free(struct st_locks *l, const struct st_lock_owner *by,
    struct str key, enum cl_row_lock lock)
{
	struct st_lock_req req = {.by = by};
	struct st_lock_want want = {.key = key,
	    .hash = XXH3_64bits(key.p, key.len),
	    .lock = lock,
	    .req = &req};

	list_wants(l);
	LIST_FOREACH(at, bucket_of(l, want.hash))
	{
		const struct st_lock_want *x =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (!x->blocked && conflict(x, &want))
			return false;
	}
	return !run_in_the_way(l, &want);
}

/* ---- what there is ---- */

static void
add_holder(struct st_locked_key *k, const struct st_lock_want *w)
{
	uint64_t age = w->req->by ? w->req->by->age : w->req->age;

	if (w->lock >= CL_ROW_NO_KEY_UPDATE)
		k->exclusive++;
	else
		k->shared++;
	if (age && (!k->age || age < k->age))
		k->age = age;
}

/* All who want the key of `first`; false: somebody before it does, too. */
static bool
locked_key(const struct list *bucket, const struct st_lock_want *first,
    struct st_locked_key *k)
{
	bool seen = false;

	*k = (struct st_locked_key){.key = first->key};
	LIST_FOREACH(at, bucket)
	{
		const struct st_lock_want *w =
		    LIST_ENTRY(at, struct st_lock_want, link);

		if (!same_key(w, first))
			continue;
		if (w == first)
			seen = true;
		else if (!seen)
			return false;
		if (w->blocked)
			k->waiting++;
		else
			add_holder(k, w);
	}
	return true;
}

uint32_t
st_locks_list(struct st_locks *l, struct str prefix, struct st_locked_key *out,
    uint32_t max)
{
	uint32_t n = 0, looked = 0;

	list_wants(l);
	for (uint32_t i = 0; i < l->n_buckets && looked < LOOK_MAX; i++)
		LIST_FOREACH(at, &l->buckets[i])
		{
			const struct st_lock_want *w =
			    LIST_ENTRY(at, struct st_lock_want, link);

			if (n == max)
				return n;
			looked++;
			if (str_has_prefix(w->key, prefix) &&
			    locked_key(&l->buckets[i], w, &out[n]))
				n++;
		}
	/* A run is listed by its first key. */
	for (uint32_t i = 0; i < l->runs.n && n < max; i++) {
		const struct st_key_run *run = l->runs.items[i].run;
		bool exclusive = run->holds & ST_RUN_EXCLUSIVE;

		if (str_has_prefix(run->first, prefix))
			out[n++] = (struct st_locked_key){.key = run->first,
			    .shared = !exclusive,
			    .exclusive = exclusive,
			    .age = run->req->age};
	}
	return n;
}

uint32_t
st_lock_req_from(const struct st_lock_req *r, struct str from)
{
	uint32_t at;

	BISECT(at, r->n, cl_key_cmp(r->wants[at].key, from) < 0);
	return at;
}
