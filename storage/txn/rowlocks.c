#include "storage/txn/rowlocks.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "cluster/key.h"
#include "cluster/locks.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/serving.h"
#include "storage/txn/deadlock.h"
#include "storage/txn/drain.h"
#include "storage/txn/drivers.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/known.h"
#include "storage/txn/lock_transfer.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/releases.h"
#include "storage/txn/settle.h"
#include "storage/txn/tablelocks.h"
#include "storage/txn/tenure.h"
#include "storage/txn/watch.h"

/* A waiter has this long to follow its queue to another node. */
#define RESERVED_US 500000u
/* A request that may wait only so long is brief (struct st_held). */
#define BRIEF_WAIT_US 10000u

void
st_rowlocks_open(struct st_node *n)
{
	struct st_rowlocks *r = NEW(n->arena, struct st_rowlocks);

	st_locks_init(&r->locks, n->arena);
	r->locks.observer = &n->lock_observer;
	r->releases = st_releases_new(n);
	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		list_init(&r->holders[i]);
	for (size_t i = 0; i < ST_BARRIER_LISTS; i++)
		list_init(&r->barriers[i]);
	cond_init(&r->barrier_removed, n->world);
	list_init(&r->new_entries);
	list_init(&r->claims);
	r->manager = st_lockmgr_new(n);
	r->watches = st_watches_new(n->arena);
	r->leases = st_key_leases_new(n->arena);
	r->drivers = st_drivers_new(n->arena);
	r->tenures = map_new(n->arena);
	r->transfers = st_lock_transfers_new(n);
	n->rowlocks = r;
}

uint32_t
st_rowlocks_count(const struct st_node *n)
{
	return n->rowlocks->locks.n_reqs;
}

/* ---- sessions ---- */

static struct list *
list_of(struct st_node *n, const uint8_t *session)
{
	return &n->rowlocks->holders[session[0] % ST_HOLDER_LISTS];
}

struct st_holder *
st_holder_find(struct st_node *n, const uint8_t *session)
{
	LIST_FOREACH(at, list_of(n, session))
	{
		struct st_holder *h = LIST_ENTRY(at, struct st_holder, link);

		if (!h->over &&
		    memcmp(h->by.session, session, sizeof h->by.session) == 0)
			return h;
	}
	return NULL;
}

const struct st_lock_req *
st_holder_waits(const struct st_holder *h)
{
	LIST_FOREACH(at, &h->held)
	{
		const struct st_held *x = LIST_ENTRY(at, struct st_held, link);

		if (x->req.n_blocked && !x->brief)
			return &x->req;
	}
	return NULL;
}

/* Its request, if that still waits, learns of it. */
static void
let_go(struct st_node *n, struct st_holder *h, struct st_held *x)
{
	if (x->over)
		return;
	x->over = true;
	h->n -= x->rows;
	n->rowlocks->n_copies -= x->copied;
	if (x->use)
		x->use->requests--;
	list_del(&x->link);
	if (x == h->reserved)
		h->reserved = NULL;
	else if (x->req.n_blocked)
		cond_signal(x->req.owner);
	st_locks_release(&n->rowlocks->locks, &x->req);
	if (x->use && x->req.set) {
		n->rowlocks->n_hashes -= cl_key_set_count(x->req.set);
		x->use->escalated[x->req.set_lock] = NULL;
		cl_key_set_free(x->req.set);
	}
}

static void
end_reservation(struct st_node *n, struct st_holder *h)
{
	if (h->reserved)
		let_go(n, h, h->reserved);
}

void
st_held_dismiss(struct st_node *n, struct st_held *x)
{
	struct st_holder *h = st_holder_find(n, x->req.by->session);

	/* A holder that has ended has no requests. */
	ASSERT(h && &h->by == x->req.by);
	let_go(n, h, x);
}

static void
shrink_set(struct st_node *n, struct cl_key_set *set, uint32_t savepoint)
{
	uint32_t before = cl_key_set_count(set);

	cl_key_set_rollback(set, savepoint);
	n->rowlocks->n_hashes -= before - cl_key_set_count(set);
	st_releases_note_all(n);
	st_locks_reconsider(&n->rowlocks->locks);
}

/* All that was locked at the savepoint, or later. */
static void
let_go_since(struct st_node *n, struct st_holder *h, uint32_t savepoint)
{
	LIST_FOREACH_SAFE(at, &h->held)
	{
		struct st_held *x = LIST_ENTRY(at, struct st_held, link);

		if (x->savepoint >= savepoint)
			let_go(n, h, x);
		else if (x->req.set)
			shrink_set(n, x->req.set, savepoint);
	}
	st_barriers_remove(n, h, savepoint);
}

/* Its requests under way end it, if there are any. */
void
st_holder_end(struct st_node *n, struct st_holder *h)
{
	let_go_since(n, h, 0);
	h->over = true;
	if (h->running) {
		cond_broadcast(&n->rowlocks->barrier_removed);
		return;
	}
	list_del(&h->link);
	arena_free(h->arena);
}

/* What the session had in an earlier transaction is released. */
struct st_holder *
st_holder_enter(struct st_node *n, const uint8_t *session, uint64_t age)
{
	struct st_holder *h = st_holder_find(n, session);
	struct arena *a;

	if (h && h->by.age > age)
		return NULL;
	if (h && h->by.age < age) {
		st_holder_end(n, h);
		h = NULL;
	}
	if (!h) {
		a = arena_new(n->arena, "row locks");
		h = NEW(a, struct st_holder);
		h->arena = a;
		memcpy(h->by.session, session, sizeof h->by.session);
		h->by.age = age;
		h->number = ++n->rowlocks->last_holder;
		list_init(&h->held);
		list_init(&h->tables);
		list_init(&h->barriers);
		list_push(list_of(n, session), &h->link);
	}
	h->until_us = world_mono_us(n->world) + CL_ROWS_LEASE_US;
	h->heard_us = world_watch_us(n->world);
	h->running++;
	return h;
}

void
st_holder_leave(struct st_node *n, struct st_holder *h)
{
	h->running--;
	/* A wait at a barrier can take several requests. */
	if (h->over || (!h->n && !h->n_barriers && !h->running &&
			   h->turn.until_us <= world_mono_us(n->world)))
		st_holder_end(n, h);
}

/* Ends a holder whose transaction may still be running. */
static void
holder_revoke(struct st_node *n, struct st_holder *h)
{
	if (h->n && !mutate("revocation_unrecorded"))
		n->rowlocks->revoked_stamp = n->newest_write;
	st_tenure_revoke(h);
	st_holder_end(n, h);
}

void
st_rowlocks_forget(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);

	st_lock_transfer_sweep(n);
	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH_SAFE(at, &n->rowlocks->holders[i])
		{
			struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);

			if (h->reserved_until_us < now)
				end_reservation(n, h);
			if (h->until_us < now && !h->running)
				holder_revoke(n, h);
		}
}

void
st_holders_evict(struct st_node *n, const struct st_blockers *blockers)
{
	uint64_t now = world_watch_us(n->world);

	if (!cl_has_level(n->catalog.snap, CL_FEATURE_LOCK_RECOVERY) ||
	    mutate("silent_holder_stays"))
		return;
	for (uint32_t i = 0; i < blockers->n; i++) {
		struct st_holder *h =
		    st_holder_find(n, blockers->owners[i].session);

		if (h && !h->n_barriers &&
		    now > h->heard_us + CL_ROWS_SILENT_US)
			holder_revoke(n, h);
	}
}

/* ---- LOCK ---- */

/* A row by which others see what became of a transaction. */
static bool
is_outcome(struct str key)
{
	return cl_key_table(key) == CL_TABLE_OUTCOMES;
}

static enum cl_lock_mode
mode_of(const struct cl_lock *m)
{
	return (enum cl_lock_mode)(m->mode & CL_LOCK_MODE_MASK);
}

/* Its lock may have been lost with who led before: its gateway asks for it
 * again, and waits for it; who only looks does not. */
static bool
may_live(struct st_node *n, const struct cl_lock *m)
{
	const struct cl_point *p = m->points;
	struct st_group *g;

	if (mode_of(m) != CL_LOCK_WAIT || m->wait_us || !m->n_points ||
	    !is_outcome(p->key))
		return false;
	g = st_group_find(n, p->placement, p->slot);
	return g && !st_tenure_of(g)->is_first &&
	       world_mono_us(n->world) < g->led_us + CL_ROWS_REPORT_US;
}

static struct err *
check_room(struct st_node *n, struct arena *a, const struct st_holder *h,
    const struct cl_lock *m)
{
	uint32_t most = n->conf.select_locks_max, total = h->n;

	if (!(m->mode & CL_LOCK_EVERY_ROW) || total + m->n_points <= most)
		return NULL;
	for (uint32_t i = 0; i < m->n_points; i++)
		total += !st_locks_has(&n->rowlocks->locks, &h->by,
		    m->points[i].key, cl_row_lock_of(m->strength));
	if (total == h->n || total <= most)
		return NULL;
	return err_hint(ERR(a, ERRCODE_OUT_OF_MEMORY,
			    "a transaction cannot lock more than %u rows on "
			    "one node",
			    most),
	    "Use LOCK TABLE, or raise storage.select_locks_max.");
}

static struct st_held *
held_of(struct arena *a, struct st_holder *h, struct st_lock_want *wants,
    uint32_t count, unsigned strength, uint32_t savepoint)
{
	struct st_held *x = NEW(a, struct st_held);

	st_lock_req_init(&x->req, wants, count);
	x->req.by = &h->by;
	x->req.granted = st_held_granted_ev;
	x->savepoint = savepoint;
	x->rows = x->req.n;
	h->n += x->rows;
	if (count) {
		x->grants = NEW_N(a, struct st_row_grant, x->req.n);
		x->use = st_table_use(
		    h, cl_key_table(wants->key), cl_mode_of_row_lock(strength));
		x->use->requests++;
	}
	list_push(&h->held, &x->link);
	return x;
}

/* Those of the points that the session does not have yet. A lock that it has
 * lost may still be in the table, beside the copy of its rival's. */
static struct st_held *
held_new(struct st_node *n, struct arena *a, struct st_holder *h,
    const struct cl_lock *m)
{
	struct st_locks *locks = &n->rowlocks->locks;
	struct st_lock_want *wants = NULL;
	enum cl_row_lock lock = cl_row_lock_of(m->strength);
	uint32_t k = 0;

	for (uint32_t i = 0; i < m->n_points; i++) {
		struct str key = m->points[i].key;

		if (!h->reserved && st_locks_has(locks, &h->by, key, lock) &&
		    (!n->rowlocks->n_copies ||
			st_locks_free(locks, &h->by, key, lock)))
			continue;
		if (!n->conf.row_locks_max && !is_outcome(key))
			break;
		if (!wants)
			wants = NEW_N(a, struct st_lock_want, m->n_points - i);
		wants[k].lock = lock;
		wants[k++].key = arena_str(a, key);
	}
	return held_of(a, h, wants, k, m->strength, m->savepoint);
}

/* Copies count as one row, since the node may have several of each lock. */
void
st_holder_impose(struct st_node *n, struct st_holder *h,
    struct st_lock_want *wants, uint32_t count, const struct cl_lock_copy *like)
{
	struct st_held *x =
	    held_of(h->arena, h, wants, count, like->lock, like->savepoint);

	h->n -= x->rows - 1;
	x->rows = 1;
	x->copied = true;
	n->rowlocks->n_copies++;
	st_locks_impose(&n->rowlocks->locks, &x->req);
}

static void
reservation_granted_ev(struct st_lock_req *req)
{
	(void)req;
}

void
st_holder_reserve(
    struct st_node *n, struct st_holder *h, const struct cl_lock_copy *waiter)
{
	struct st_lock_want *want = NEW(h->arena, struct st_lock_want);
	uint64_t now = world_mono_us(n->world);

	end_reservation(n, h);
	want->key = arena_str(h->arena, waiter->key);
	want->lock = cl_row_lock_of(waiter->lock);
	h->reserved =
	    held_of(h->arena, h, want, 1, waiter->lock, waiter->savepoint);
	h->reserved->req.granted = reservation_granted_ev;
	h->reserved->req.since_us = h->waits_since_us = now - waiter->token;
	h->reserved_until_us = now + RESERVED_US;
	(void)st_locks_acquire(&n->rowlocks->locks, &h->reserved->req);
}

struct st_held *
st_holder_try_lock(
    struct st_node *n, struct st_holder *h, struct str key, uint32_t savepoint)
{
	const struct cl_lock m = {.strength = CL_ROW_UPDATE,
	    .savepoint = savepoint,
	    .points = &(struct cl_point){.key = key},
	    .n_points = 1};
	struct st_held *x;

	if (!n->conf.row_locks_max ||
	    !st_locks_free(&n->rowlocks->locks, &h->by, key, CL_ROW_UPDATE))
		return NULL;
	x = held_new(n, h->arena, h, &m);
	(void)st_locks_acquire(&n->rowlocks->locks, &x->req);
	ASSERT(!x->req.n_blocked);
	return x->req.n ? x : NULL;
}

/* Adds an entry without keys, which table locks wait for as for one row. */
static struct st_held *
held_in_table(struct st_holder *h, struct st_table_use *use, uint32_t savepoint)
{
	struct st_held *x = NEW(h->arena, struct st_held);

	x->use = use;
	x->use->requests++;
	x->savepoint = savepoint;
	x->rows = 1;
	h->n++;
	list_push(&h->held, &x->link);
	return x;
}

void
st_holder_writes(struct st_holder *h, uint32_t table, uint32_t savepoint)
{
	(void)held_in_table(
	    h, st_table_use(h, table, CL_ROW_EXCLUSIVE), savepoint);
}

/* As held_new, for a request that has passed the barriers. A write of rows that
 * were only locked needs no further lock, but must count from now on. */
static struct st_held *
held_past_barriers(struct st_node *n, struct arena *a, struct st_holder *h,
    const struct cl_lock *m)
{
	struct st_held *x = held_new(n, a, h, m);
	uint32_t table = m->n_points ? cl_key_table(m->points->key) : 0;

	if (!x->use && cl_mode_of_row_lock(m->strength) == CL_ROW_EXCLUSIVE &&
	    st_holder_implies(h, table, CL_ROW_SHARE_MODE) &&
	    !st_holder_implies(h, table, CL_ROW_EXCLUSIVE))
		st_holder_writes(h, table, m->savepoint);
	return x;
}

static bool
must_escalate(
    const struct st_node *n, const struct st_holder *h, const struct cl_lock *m)
{
	return m->n_points && !(m->mode & CL_LOCK_EVERY_ROW) &&
	       !is_outcome(m->points[0].key) &&
	       (uint64_t)h->n + m->n_points > n->conf.row_locks_max;
}

struct st_held *
st_holder_set(struct st_node *n, struct st_holder *h, uint32_t table,
    unsigned strength, uint32_t savepoint)
{
	enum cl_row_lock lock = cl_row_lock_of(strength);
	struct st_table_use *use =
	    st_table_use(h, table, cl_mode_of_row_lock(strength));
	struct st_held *x = use->escalated[lock];

	if (x && savepoint < x->savepoint)
		x->savepoint = savepoint;
	if (x)
		return x;
	x = use->escalated[lock] = held_in_table(h, use, savepoint);
	x->req = (struct st_lock_req){
	    .by = &h->by, .set = cl_key_set_new(h->arena), .set_lock = lock};
	(void)st_locks_acquire(&n->rowlocks->locks, &x->req);
	list_init(&x->covers);
	return x;
}

bool
st_has_hash_room(const struct st_node *n, size_t more)
{
	size_t hashes = n->rowlocks->n_hashes + more;

	return hashes <= n->conf.lock_memory / 3 / CL_KEY_SET_BYTES &&
	       hashes < UINT32_MAX;
}

unsigned
st_held_strength(const struct st_held *x)
{
	enum cl_row_lock lock =
	    x->req.set ? x->req.set_lock : x->req.wants->lock;

	return lock |
	       (x->use->mode < cl_mode_of_row_lock(lock) ? CL_LOCK_ONLY : 0);
}

/* Moves the granted locks of x into a key set. Absent rows do not widen a
 * range: loads with interleaved keys would wait for each other. */
static void
escalate(struct st_node *n, struct st_holder *h, struct st_held *x,
    const struct cl_lock *m, const struct cl_rows *read)
{
	struct cl_key_set *set = x->req.n
				     ? st_holder_set(n, h, x->use->table,
					   st_held_strength(x), x->savepoint)
					   ->req.set
				     : NULL;

	if (set && st_has_hash_room(n, x->req.n)) {
		n->rowlocks->n_hashes -= cl_key_set_count(set);
		for (uint32_t i = 0; i < x->req.n; i++)
			cl_key_set_add(set, x->req.wants[i].hash, x->savepoint);
		n->rowlocks->n_hashes += cl_key_set_count(set);
	} else {
		for (uint32_t i = 0; set && i < read->n_rows; i++)
			if (read->rows[i].value.len)
				cl_key_set_widen(
				    set, m->points[i].key, x->savepoint);
	}
	let_go(n, h, x);
}

static enum cl_refusal
take(struct st_node *n, struct st_holder *h, struct st_held *x,
    uint64_t waited_us, uint64_t until_us)
{
	enum cl_refusal why = CL_REFUSE_NONE;
	struct cond granted;

	cond_init(&granted, n->world);
	x->req.owner = &granted;
	/* It may wrap around: only differences are used. */
	x->req.since_us = world_mono_us(n->world) - waited_us;
	x->brief = until_us <= world_mono_us(n->world) + BRIEF_WAIT_US;
	(void)st_locks_acquire(&n->rowlocks->locks, &x->req);
	if (x->req.n)
		end_reservation(n, h);
	if (x->req.n_blocked) {
		h->waits_since_us = x->req.since_us;
		why = st_rowlocks_wait(n, &x->req, &granted, until_us, x);
	}
	if (x->over)
		return CL_REFUSE_LOCKED;
	if (why)
		let_go(n, h, x);
	return why;
}

/* One of them may be a prepared part, whose outcome has to be asked for. */
static void
await_writers(struct st_group *g, struct st_lock_req *req, uint64_t until_us)
{
	struct world *w = g->node->world;

	while (req->n_blocked && world_mono_us(w) < until_us) {
		uint64_t look = world_mono_us(w) + ST_SETTLE_PAUSE_US;
		enum wake why;

		if (req->wants->lock ||
		    st_locks_prepared(&g->locks, req->wants->key))
			st_settle_hurry(g);
		why = cond_wait(req->owner, look < until_us ? look : until_us);
		if (why == WAKE_CANCEL)
			return;
		if (why == WAKE_DEADLINE)
			st_settle_old(g);
	}
}

/* Writers that passed before the locks were taken are let finish, so that what
 * is read next is what they leave. See also st_granting_awaits_sharers. */
static bool
let_finish(struct st_granting *x, struct arena *a, uint64_t until_us)
{
	struct st_node *n = x->node;

	for (uint32_t i = 0; i < x->n; i++) {
		const struct cl_point *p = &x->points[i];
		struct st_group *g = st_group_find(n, p->placement, p->slot);
		struct st_lock_want *want;
		struct st_lock_req req = {.probe = true};
		struct cond granted;
		bool got;

		if (g && !g->locks.n_wants)
			st_tenure_of(g)->unguarded = false;
		/* A prepared write is waited for by the read, but a writer
		 * that is queued behind it is not. */
		if (!g || !st_group_loaded(g) || !g->locks.n_wants ||
		    (st_locks_prepared(&g->locks, p->key) &&
			!st_locks_awaited(&g->locks, p->key)))
			continue;
		cond_init(&granted, n->world);
		want = NEW(a, struct st_lock_want);
		want->key = p->key;
		if (st_granting_awaits_sharers(x, i, g))
			want->lock = CL_ROW_UPDATE;
		st_lock_req_init(&req, want, 1);
		req.granted = st_held_granted_ev;
		req.owner = &granted;
		/* The transaction's own parts may have been sent ahead. */
		if (!st_locks_acquire(&g->locks, &req) && want->lock &&
		    st_locks_ahead(&g->locks, &req)->age == x->by->age) {
			st_locks_release(&g->locks, &req);
			want->lock = CL_ROW_KEY_SHARE;
			(void)st_locks_acquire(&g->locks, &req);
		}
		await_writers(g, &req, until_us);
		got =
		    req.n_blocked == 0 || st_locks_prepared(&g->locks, p->key);
		st_locks_release(&g->locks, &req);
		if (!got)
			return false;
	}
	return true;
}

static uint64_t
wait_end(struct st_node *n, const struct cl_lock *m, uint64_t deadline_us)
{
	uint64_t until_us = world_mono_us(n->world) + m->wait_us;

	return until_us > deadline_us || until_us < m->wait_us ? deadline_us
							       : until_us;
}

static struct st_granting
granting_of(struct st_node *n, struct arena *a, const struct st_holder *h,
    const struct cl_lock *m)
{
	return (struct st_granting){n, &h->by, m->points, m->n_points,
	    cl_row_lock_of(m->strength),
	    .grants = NEW_N(a, struct cl_lock_grant, m->n_points + 1)};
}

/* Waits until rows that have just been locked can be read. */
static enum cl_refusal
settle_rows(struct st_granting *x, struct arena *a, uint64_t deadline_us)
{
	if (!st_granting_begin(x, deadline_us))
		return CL_REFUSE_LEADER;
	if (!let_finish(x, a, deadline_us))
		return CL_REFUSE_LOCKED;
	for (uint32_t i = 0; i < x->n; i++)
		if (st_granting_strength(x, i) == CL_ROW_UPDATE)
			st_key_leases_await(x->node, x->points[i].key);
	return CL_REFUSE_NONE;
}

/* Adds the tokens to a reply, or turns it into a refusal. */
static void
give_tokens(
    struct st_granting *x, const struct st_holder *h, struct cl_rows *out)
{
	x->read = out;
	if (h->over || !st_granting_end(x)) {
		*out = (struct cl_rows){.reason = CL_REFUSE_CATALOG};
	} else if (st_locks_travel(x->node)) {
		out->grants = x->grants;
		out->n_grants = out->n_rows;
	}
}

static struct err *
lock_and_read(struct st_node *n, struct arena *a, struct st_holder *h,
    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_rows *out)
{
	struct st_granting granting = granting_of(n, a, h, m);
	bool escalates = must_escalate(n, h, m);
	uint64_t earlier_wait = h->waits_since_us;
	struct st_held *x;
	struct err *e = NULL;

	TRY(check_room(n, a, h, m));
	x = held_past_barriers(n, escalates ? a : h->arena, h, m);
	x->req.exact = m->mode & CL_LOCK_EVERY_ROW;
	x->wanted_until = m->snapshot                   ? m->snapshot
			  : mode_of(m) == CL_LOCK_THERE ? UINT64_MAX
							: 0;
	out->reason =
	    (uint8_t)take(n, h, x, m->waited_us, wait_end(n, m, deadline_us));
	if (out->reason)
		return NULL;
	out->reason = st_drain_refuses_locks(n, h, x, m)
			  ? CL_REFUSE_CATALOG
			  : (uint8_t)settle_rows(&granting, a, deadline_us);
	if (!out->reason)
		e = n->hooks->read_locked(n, a, m, catalog, deadline_us, out);
	if (!e && !out->reason) {
		for (uint32_t i = 0;
		     h->waits_since_us != earlier_wait && i < out->n_rows; i++)
			st_rowlocks_dismiss(
			    n, m->points[i].key, out->rows[i].value);
		if (mode_of(m) == CL_LOCK_THERE && out->n_rows == 1 &&
		    m->n_points == 1 && !out->rows[0].value.len)
			let_go(n, h, x);
		else if (escalates && !x->over)
			escalate(n, h, x, m, out);
		if (h->waits_since_us != earlier_wait &&
		    st_catalog_has_level(n, CL_FEATURE_KNOWN_COMMITS))
			out->unsettled = CL_ROWS_AFTER_WAIT;
		give_tokens(&granting, h, out);
	}
	if (e || out->reason)
		let_go(n, h, x);
	return e;
}

static bool
is_free(struct st_node *n, const struct st_holder *h, struct str key,
    unsigned strength)
{
	return st_locks_free(&n->rowlocks->locks, &h->by, key,
		   cl_row_lock_of(strength)) &&
	       !st_barriers_block(n, &h->by, key, strength);
}

/* Which of the rows are there. Those that did not fit may be. */
static struct err *
look(struct st_node *n, struct arena *a, const struct cl_lock *m,
    uint64_t catalog, uint64_t deadline_us, bool *wanted, struct cl_rows *out)
{
	struct cl_lock plain = *m;

	plain.since = 0;
	TRY(n->hooks->read_locked(n, a, &plain, catalog, deadline_us, out));
	for (uint32_t i = 0; i < m->n_points; i++)
		wanted[i] = i >= out->n_rows || out->rows[i].value.len;
	return NULL;
}

/* Only some of the rows: the others are answered as absent. */
static struct err *
some_rows(struct st_node *n, struct arena *a, struct st_holder *h,
    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
    const bool *wanted, struct cl_rows *out)
{
	struct cl_row *rows = NEW_N(a, struct cl_row, m->n_points + 1);
	struct cl_lock_grant *grants =
	    NEW_N(a, struct cl_lock_grant, m->n_points + 1);
	struct cl_occupancy *occupants =
	    NEW_N(a, struct cl_occupancy, m->n_points + 1);
	struct cl_lock some = *m;
	uint32_t k = 0, n_rows = 0;

	some.points = NEW_N(a, struct cl_point, m->n_points + 1);
	some.n_points = 0;
	for (uint32_t i = 0; i < m->n_points; i++)
		if (wanted[i])
			some.points[some.n_points++] = m->points[i];
	memset(out, 0, sizeof *out);
	TRY(h ? lock_and_read(n, a, h, &some, catalog, deadline_us, out)
	      : n->hooks->read_locked(n, a, &some, catalog, deadline_us, out));
	if (out->reason)
		return NULL;
	for (uint32_t i = 0; i < m->n_points; i++, n_rows++) {
		/* What did not fit is asked for again. */
		if (wanted[i] && k == out->n_rows)
			break;
		if (wanted[i] && k < out->n_grants)
			grants[i] = out->grants[k];
		if (wanted[i] && k < out->n_occupants)
			occupants[i] = out->occupants[k];
		rows[i] = wanted[i]
			      ? out->rows[k++]
			      : (struct cl_row){m->points[i].key, STR_NONE};
	}
	out->rows = rows;
	out->n_rows = n_rows;
	out->grants = grants;
	out->n_grants = out->n_grants ? n_rows : 0;
	out->occupants = occupants;
	out->n_occupants = out->n_occupants ? n_rows : 0;
	return NULL;
}

/* Waits for the table locks of other sessions.  All rows of one request belong
 * to one table. */
static enum cl_refusal
pass_barriers(struct st_node *n, struct st_holder *h, const struct cl_lock *m,
    uint64_t deadline_us)
{
	struct st_table_wait what = {
	    .mode = cl_mode_of_row_lock(m->strength), .passes = m->mode};

	if (!m->n_points)
		return CL_REFUSE_NONE;
	what.table = cl_key_table(m->points[0].key);
	return st_barriers_await(n, h, &what, wait_end(n, m, deadline_us));
}

/* h: who asks; NULL: nothing is locked. */
static struct err *
serve(struct st_node *n, struct arena *a, struct st_holder *h,
    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_rows *out)
{
	bool *wanted = NEW_N(a, bool, m->n_points + 1);
	struct st_lock_owner by = {.age = m->age};
	/* One read does for a row that needs no wait. */
	bool at_once = mode_of(m) == CL_LOCK_WAIT ||
		       (mode_of(m) == CL_LOCK_THERE && m->n_points == 1 &&
			   is_free(n, h, m->points[0].key, m->strength));

	for (uint32_t i = 0; h && m->if_alone && i < m->n_points; i++)
		if (!is_free(n, h, m->points[i].key, CL_ROW_UPDATE)) {
			out->reason = CL_REFUSE_LOCKED;
			return NULL;
		}
	if (mode_of(m) == CL_LOCK_THERE && !at_once) {
		/* The holder of a table lock may be inserting the row. */
		out->reason = (uint8_t)pass_barriers(n, h, m, deadline_us);
		if (out->reason)
			return NULL;
		TRY(look(n, a, m, catalog, deadline_us, wanted, out));
		if (out->reason)
			return NULL;
	}
	if (h && (out->reason = (uint8_t)pass_barriers(n, h, m, deadline_us)))
		return NULL;
	/* The transaction or the savepoint may have ended during the read. */
	if (h && (h->over || (m->savepoint && m->savepoint <= h->back) ||
		     may_live(n, m))) {
		out->reason = CL_REFUSE_LOCKED;
		return NULL;
	}
	if (at_once)
		return lock_and_read(n, a, h, m, catalog, deadline_us, out);
	memcpy(by.session, m->session.p, sizeof by.session);
	for (uint32_t i = 0; mode_of(m) != CL_LOCK_THERE && i < m->n_points;
	     i++)
		wanted[i] = st_locks_free(&n->rowlocks->locks, &by,
		    m->points[i].key, cl_row_lock_of(m->strength));
	return some_rows(n, a, h, m, catalog, deadline_us, wanted, out);
}

/* CL_LOCK_AWAIT. The request queues first, so that no later holder delays it. A
 * key set may cover the row without showing whose lock that is. */
static struct err *
await_holder(struct st_node *n, struct arena *a, struct st_holder *h,
    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_rows *out)
{
	struct st_locks *locks = &n->rowlocks->locks;

	end_reservation(n, h);
	if (!m->holder || !list_empty(&locks->sets) ||
	    st_locks_has(locks, &(struct st_lock_owner){.age = m->holder},
		m->points->key, CL_ROW_NO_KEY_UPDATE)) {
		struct st_held *x = held_new(n, a, h, m);

		x->req.first = true;
		x->awaited = m->holder;
		out->reason = (uint8_t)take(
		    n, h, x, m->waited_us, wait_end(n, m, deadline_us));
		let_go(n, h, x);
	}
	return out->reason
		   ? NULL
		   : n->hooks->read_locked(n, a, m, catalog, deadline_us, out);
}

/* The leader of a group has its locks. Sets out->reason if this node does not
 * lead all of them. */
static struct err *
check_leading(struct st_node *n, struct arena *a, const struct cl_lock *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_rows *out)
{
	struct st_serving on = {.node = n,
	    .arena = a,
	    .consistency = CL_QUORUM,
	    .n = m->n_points,
	    .deadline_us = deadline_us};

	TRY(st_read_groups(a, m->points, m->n_points, &on.gids));
	if (!st_serving_begin(&on, catalog)) {
		out->reason = (uint8_t)on.why;
		out->elsewhere = on.elsewhere;
		out->n_elsewhere = on.n_elsewhere;
	}
	return NULL;
}

/* Returns the lock horizon of the points: any lost lock on these rows was
 * granted on a version below it. A lock is lost with a leader, with a table's
 * change of group, or by holder_revoke. */
static cl_stamp
lock_horizon(struct st_node *n, const struct cl_lock *m)
{
	cl_stamp last = n->rowlocks->revoked_stamp;

	for (uint32_t i = 0; i < m->n_points; i++) {
		const struct st_group *g =
		    st_group_find(n, m->points[i].placement, m->points[i].slot);

		if (!g || !n->conf.row_locks_max)
			return UINT64_MAX;
		if (g->inherited_stamp > last &&
		    !mutate("earlier_leaders_locks_ignored"))
			last = g->inherited_stamp;
	}
	return last + 1;
}

static struct err *
malformed(struct arena *a)
{
	return ERR(
	    a, ERRCODE_PROTOCOL_VIOLATION, "malformed request for row locks");
}

struct err *
st_lock_serve(struct st_node *n, struct arena *a, const struct cl_lock *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_rows *out)
{
	struct st_holder *h;
	struct err *e;

	memset(out, 0, sizeof *out);
	if (m->session.len != 16 || !m->age || mode_of(m) > CL_LOCK_AWAIT ||
	    (mode_of(m) == CL_LOCK_AWAIT && m->n_points != 1) ||
	    cl_row_lock_of(m->strength) > CL_ROW_UPDATE)
		return malformed(a);
	if (mode_of(m) == CL_LOCK_PEEK || mode_of(m) == CL_LOCK_AWAIT)
		st_releases_note_look(n, m);
	if (mode_of(m) == CL_LOCK_PEEK) {
		TRY(check_leading(n, a, m, catalog, deadline_us, out));
		return out->reason
			   ? NULL
			   : serve(n, a, NULL, m, catalog, deadline_us, out);
	}
	/* Before the first wait, so that an UNLOCK finds the request. */
	h = st_holder_enter(n, (const uint8_t *)m->session.p, m->age);
	if (!h) {
		out->reason = CL_REFUSE_LOCKED;
		return NULL;
	}
	e = check_leading(n, a, m, catalog, deadline_us, out);
	if (e || out->reason) {
		st_holder_leave(n, h);
		return e;
	}
	e = (mode_of(m) == CL_LOCK_AWAIT ? await_holder : serve)(
	    n, a, h, m, catalog, deadline_us, out);
	if (!m->n_points)
		out->heirs = st_lock_heirs(n, m->age);
	if (m->n_points && !m->wait_us &&
	    cl_has_level(n->catalog.snap, CL_FEATURE_IMPLIED_LOCKS))
		out->snapshot = lock_horizon(n, m);
	if (h->was_barred && m->n_points &&
	    cl_has_level(n->catalog.snap, CL_FEATURE_CATALOG_FRESHNESS)) {
		out->unsettled = CL_ROWS_AFTER_BARRIER;
		h->was_barred = false;
	}
	st_holder_leave(n, h);
	return e;
}

/* ---- LOCK_ALL ---- */

static unsigned
strength_at(const struct cl_lock_all *m, uint32_t i)
{
	return (uint8_t)m->strengths.p[i] & ~CL_LOCK_IF_ABSENT;
}

/* Turns the reply into a refusal if it has a row that must be absent. */
static void
refuse_present(const struct cl_lock_all *m, struct cl_rows *out)
{
	for (uint32_t i = 0; !out->reason && i < m->n_points; i++)
		if ((uint8_t)m->strengths.p[i] & CL_LOCK_IF_ABSENT &&
		    (i >= out->n_rows || out->rows[i].value.len) &&
		    !mutate("predicted_row_locked"))
			*out = (struct cl_rows){.reason = CL_REFUSE_LOCKED};
}

static bool
all_free(
    struct st_node *n, const struct st_holder *h, const struct cl_lock_all *m)
{
	if (m->savepoint && m->savepoint <= h->back)
		return false;
	for (uint32_t i = 0; i < m->n_points; i++)
		if (!is_free(n, h, m->points[i].key, strength_at(m, i)))
			return false;
	return true;
}

/* Takes the free locks of the points from `at` on that have the same table and
 * strength; *next is the first point after them. */
static struct st_held *
take_alike(struct st_node *n, struct arena *a, struct st_holder *h,
    const struct cl_lock_all *m, uint32_t at, uint32_t *next)
{
	uint32_t table = cl_key_table(m->points[at].key);
	struct cl_lock some = {.strength = (uint8_t)strength_at(m, at),
	    .savepoint = m->savepoint,
	    .points = &m->points[at]};
	struct st_held *x;
	bool granted;

	for (*next = at; *next < m->n_points &&
			 strength_at(m, *next) == strength_at(m, at) &&
			 cl_key_table(m->points[*next].key) == table;
	     ++*next)
		some.n_points++;
	x = held_past_barriers(n, a, h, &some);
	granted = st_locks_acquire(&n->rowlocks->locks, &x->req);
	ASSERT(granted);
	return x;
}

struct err *
st_lock_all_serve(struct st_node *n, struct arena *a,
    const struct cl_lock_all *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_rows *out)
{
	struct cl_lock all = {.points = m->points, .n_points = m->n_points};
	struct st_held **held = NEW_N(a, struct st_held *, m->n_points + 1);
	struct err *e = NULL;
	struct st_holder *h;
	struct st_granting granting;
	char *strengths = NEW_N(a, char, m->n_points + 1);
	uint32_t n_held = 0;
	bool escalates, any_absent = false;

	memset(out, 0, sizeof *out);
	if (m->session.len != 16 || !m->age || m->strengths.len != m->n_points)
		return malformed(a);
	for (uint32_t i = 0; i < m->n_points; i++) {
		if (cl_row_lock_of(strength_at(m, i)) > CL_ROW_UPDATE)
			return malformed(a);
		strengths[i] = (char)cl_row_lock_of(strength_at(m, i));
		any_absent |= (uint8_t)m->strengths.p[i] & CL_LOCK_IF_ABSENT;
	}
	h = st_holder_enter(n, (const uint8_t *)m->session.p, m->age);
	e = check_leading(n, a, &all, catalog, deadline_us, out);
	/* SKIP LOCKED would notice even a brief lock on another session's row.
	 */
	if (!e && !out->reason && any_absent) {
		e = n->hooks->read_locked(
		    n, a, &all, catalog, deadline_us, out);
		if (!e)
			refuse_present(m, out);
	}
	if (!out->reason && (!h || h->over))
		*out = (struct cl_rows){.reason = CL_REFUSE_LOCKED};
	if (e || out->reason) {
		if (h)
			st_holder_leave(n, h);
		return e;
	}
	*out = (struct cl_rows){.reason = CL_REFUSE_LOCKED};
	end_reservation(n, h);
	escalates = must_escalate(n, h, &all);
	granting = granting_of(n, a, h, &all);
	granting.strengths = strengths;
	if (all_free(n, h, m) && !st_drain_refuses_locks(n, h, NULL, &all)) {
		for (uint32_t at = 0; at < m->n_points;)
			held[n_held++] = take_alike(
			    n, escalates ? a : h->arena, h, m, at, &at);
		if (!settle_rows(&granting, a, deadline_us))
			e = n->hooks->read_locked(
			    n, a, &all, catalog, deadline_us, out);
	}
	if (!e)
		refuse_present(m, out);
	/* A key range would not do for FOR UPDATE, which may be among them. */
	if (!e && !out->reason && escalates &&
	    !st_has_hash_room(n, m->n_points))
		*out = (struct cl_rows){.reason = CL_REFUSE_LOCKED};
	for (uint32_t i = 0; escalates && !e && !out->reason && i < n_held; i++)
		if (!held[i]->over)
			escalate(n, h, held[i], &all, out);
	if (!e && !out->reason)
		give_tokens(&granting, h, out);
	if (!e && !out->reason && m->asks_free)
		out->free_us = st_releases_free_us(&granting);
	while ((e || out->reason) && n_held)
		let_go(n, h, held[--n_held]);
	st_holder_leave(n, h);
	return e;
}

/* ---- the end of a transaction ---- */

bool
st_rowlocks_committed(struct st_node *n, const uint8_t *session, uint64_t age)
{
	struct st_holder *h = st_holder_find(n, session);

	if (h && (h->by.age != age || h->n_barriers))
		return false;
	if (h)
		st_holder_end(n, h);
	return !st_lock_heirs(n, age);
}

void
st_unlock_serve(struct st_node *n, const struct cl_unlock *m)
{
	struct st_holder *h =
	    m->session.len == 16
		? st_holder_find(n, (const uint8_t *)m->session.p)
		: NULL;

	st_known_take(n, m->commits, m->n_commits);
	st_lock_transfer_unlock(n, m);
	if (!h || h->by.age != m->age)
		return;
	if (m->savepoint > h->back)
		h->back = m->savepoint;
	let_go_since(n, h, m->savepoint);
	if (m->savepoint)
		st_rowlocks_dismiss_awaiting(n, m->age);
	if (!h->n && !h->n_barriers)
		st_holder_end(n, h);
}

bool
st_rowlocks_ever_revoked(const struct st_node *n)
{
	return n->rowlocks->revoked_stamp != 0;
}
