#include "gateway/lock/objlocks.h"

#include "base/map.h"
#include "base/mutate.h"
#include "base/order.h"
#include "gateway/kv/propose.h"
#include "gateway/worker/lock_wait.h"
#include "gateway/worker/renewal.h"
#include "gateway/worker/retry.h"

#include <stdio.h>

#define BUCKETS    256u
#define ANSWER_US  2000000u /* on top of the request's own wait */
#define RETRY_US   50000u
#define LOGGED_US  200000u  /* between checks that a release is logged */
#define RELEASE_US 2000000u /* how long a release holds up the session */
/* A schema change proceeds without its lock if the manager is unreachable. */
#define OPTIONAL_US 2000000u
/* A statement that has used so many different locks cannot run again. */
#define TALLIES_MAX (2 * CL_SESSION_LOCKS_MAX)

struct hold {
	struct list bucket; /* or gw_object_locks.free */
	struct list of_transaction;
	struct cl_object_lock lock;
	uint64_t count;     /* at session level */
	uint32_t savepoint; /* of the first acquisition in the transaction */
};

/* What a running statement has done to the session-level count of one lock. */
struct tally {
	struct cl_object_lock lock;
	int64_t net;      /* in the current attempt */
	int64_t unlocked; /* by earlier attempts, and not yet repeated */
};

/* The tallies of one statement, including those of its nested statements. */
struct frame {
	struct arena *arena;
	struct map *tallies;
};

struct gw_object_locks {
	struct gw_worker *worker;
	struct arena *arena;
	const struct gw_ops *ops; /* NULL: the session has ended */
	uint8_t session[16];
	void (*on_loss)(void *arg);
	void *on_loss_arg;

	struct list buckets[BUCKETS], of_transaction, free;
	uint32_t n_held, n_leased;
	uint64_t trusted_us; /* the leased locks are safe until then */
	bool lost;
	struct frame *frames; /* by nesting depth */
	uint32_t n_frames, cap_frames;

	/* What the manager has not acknowledged yet. */
	uint64_t changes, acknowledged, changed_us;
	struct cl_object_lock *released;
	uint32_t n_released, cap_released;
	const struct gw_object_request *wanted; /* NULL: none, or decided */
	enum cl_lock_state outcome;             /* of the last one */

	uint64_t sequence, base, challenge; /* as in OBJECTS_LOCK */
	bool unlogged;                      /* as in OBJECTS_LOCKED */
	uint64_t started;
	uint64_t renew_us, answered_us;
	struct gw_aim aim;
	char why[160]; /* the last request got no answer */
	struct gw_renewal renewal;
	struct cond answered;
};

static uint64_t renew(void *arg, struct arena *a);
static void renewal_ended(void *arg);

static const struct gw_renewal_ops renewal_ops = {
    "lock lease", FIBER_STACK_NODE, renew, renewal_ended};

static uint64_t
now_us(const struct gw_object_locks *l)
{
	return world_mono_us(l->worker->world);
}

struct gw_object_locks *
gw_objects_of(struct gw_stmt *s)
{
	struct gw_object_locks *l = s->ops->objects;
	struct arena *a;

	if (l)
		return l;
	a = arena_new(s->worker->world->arena, "object locks");
	l = s->ops->objects = NEW(a, struct gw_object_locks);
	l->worker = s->worker;
	l->arena = a;
	l->ops = s->ops;
	memcpy(l->session, s->ops->session, sizeof l->session);
	for (size_t i = 0; i < BUCKETS; i++)
		list_init(&l->buckets[i]);
	list_init(&l->of_transaction);
	list_init(&l->free);
	gw_renewal_init(
	    &l->renewal, s->worker->world, l->arena, &renewal_ops, l);
	cond_init(&l->answered, s->worker->world);
	return l;
}

void
gw_objects_on_loss(struct gw_object_locks *l, void (*fn)(void *arg), void *arg)
{
	l->on_loss = fn;
	l->on_loss_arg = arg;
}

static void
lose(struct gw_object_locks *l)
{
	l->lost = true;
	if (l->on_loss)
		l->on_loss(l->on_loss_arg);
}

bool
gw_objects_lost(struct gw_object_locks *l)
{
	if (l && l->n_leased && now_us(l) >= l->trusted_us &&
	    !mutate("lock_trusted_forever"))
		lose(l);
	return l && l->lost;
}

/* ---- what the session holds ---- */

static struct list *
bucket_of(struct gw_object_locks *l, const struct cl_object_lock *lock)
{
	return &l->buckets[(lock->id * 0x9e3779b97f4a7c15u >> 40) % BUCKETS];
}

static struct hold *
hold_find(struct gw_object_locks *l, const struct cl_object_lock *lock)
{
	LIST_FOREACH(at, bucket_of(l, lock))
	{
		struct hold *h = LIST_ENTRY(at, struct hold, bucket);

		if (h->lock.id == lock->id && h->lock.kind == lock->kind &&
		    h->lock.mode == lock->mode &&
		    h->lock.database == lock->database)
			return h;
	}
	return NULL;
}

static struct hold *
hold_add(struct gw_object_locks *l, const struct cl_object_lock *lock)
{
	struct list *reused = list_pop(&l->free);
	struct hold *h = reused ? LIST_ENTRY(reused, struct hold, bucket)
				: NEW(l->arena, struct hold);

	*h = (struct hold){.lock = *lock};
	list_push(bucket_of(l, lock), &h->bucket);
	l->n_held++;
	l->n_leased += cl_mode_is_leased(lock->mode);
	return h;
}

static void
hold_count(struct gw_object_locks *l, struct hold *h,
    const struct gw_object_request *r)
{
	if (!r->for_transaction) {
		h->count++;
	} else if (!list_linked(&h->of_transaction)) {
		h->savepoint = r->savepoint;
		list_push(&l->of_transaction, &h->of_transaction);
	}
}

static void
note_change(struct gw_object_locks *l)
{
	l->changes++;
	l->changed_us = now_us(l);
}

static void
release_if_unused(struct gw_object_locks *l, struct hold *h)
{
	if (h->count || list_linked(&h->of_transaction))
		return;
	(void)gw_objects_lost(l);
	l->released = arena_more(l->arena, l->released, l->n_released,
	    &l->cap_released, sizeof *l->released);
	l->released[l->n_released++] = h->lock;
	l->n_held--;
	l->n_leased -= cl_mode_is_leased(h->lock.mode);
	list_del(&h->bucket);
	list_push(&l->free, &h->bucket);
	note_change(l);
}

/* ---- the background fiber ---- */

static void
list_held(struct gw_object_locks *l, struct arena *a, struct cl_objects_lock *m)
{
	m->held = NEW_N(a, struct cl_object_lock, l->n_held + 1);
	for (size_t i = 0; i < BUCKETS; i++)
		LIST_FOREACH(at, &l->buckets[i])
		{
			m->held[m->n_held++] =
			    LIST_ENTRY(at, struct hold, bucket)->lock;
		}
}

/* Until this request is answered, the manager's state is unknown, so the next
 * request carries the complete list. */
static void
build_request(
    struct gw_object_locks *l, struct arena *a, struct cl_objects_lock *m)
{
	const struct gw_object_request *r = l->wanted;
	uint64_t now = now_us(l);

	*m = (struct cl_objects_lock){
	    .session = str_of(l->session, sizeof l->session),
	    .age = l->ops ? l->ops->age : 0,
	    .sequence = ++l->sequence,
	    .base = l->base,
	    .challenge = l->challenge};
	if (!l->base) {
		list_held(l, a, m);
	} else if (l->n_released) {
		m->released = arena_dup(
		    a, l->released, l->n_released * sizeof *l->released);
		m->n_released = l->n_released;
	}
	l->base = 0;
	l->n_released = 0;
	if (!r)
		return;
	m->wanted = arena_dup(a, &r->lock, sizeof r->lock);
	m->n_wanted = 1;
	if (!r->nowait)
		m->wait_us =
		    r->timeout_at_us > now
			? u64_min(r->timeout_at_us - now, CL_LOCK_RENEW_US)
			: 1;
}

/* Returns the time until which the fiber may sleep without missing the end of
 * the lease. */
static uint64_t
within_lease(const struct gw_object_locks *l, uint64_t until_us)
{
	return l->n_leased && l->trusted_us > now_us(l)
		   ? u64_min(until_us, l->trusted_us)
		   : until_us;
}

static void
pause_for_retry(struct gw_object_locks *l)
{
	(void)cond_wait(
	    &l->renewal.wake, within_lease(l, now_us(l) + RETRY_US));
}

/* Sends the request and waits for the answer, or until the session withdraws
 * the lock that it wanted. */
static void
call_manager(struct gw_object_locks *l, struct gw_peer *peer,
    struct gw_call *call, const struct cl_objects_lock *m)
{
	uint64_t until = within_lease(l, now_us(l) + m->wait_us + ANSWER_US);
	uint64_t changes = l->changes;

	gw_call_begin(peer, call, CL_MSG_OBJECTS_LOCK, m);
	while (call->state != GW_CALL_DONE &&
	       !(m->n_wanted && l->changes != changes) &&
	       cond_wait(&l->renewal.wake, until) == WAKE_EVENT)
		;
	gw_call_abandon(call, "did not answer in time");
}

/* Returns the manager's answer, or NULL after choosing the next node to ask. */
static const struct cl_objects_locked *
ask_manager(
    struct gw_object_locks *l, struct arena *a, const struct cl_objects_lock *m)
{
	struct gw_attempt t = {
	    .worker = l->worker, .aim = &l->aim, .kind = CL_MSG_OBJECTS_LOCK};
	struct gw_call call = {.arena = a, .wake = &l->renewal.wake};
	const struct cl_objects_locked *in = NULL;
	uint64_t changes = l->changes;
	const char *why;
	bool at_once;

	if (gw_attempt_begin(&t))
		call_manager(l, t.peer, &call, m);
	if (call.state == GW_CALL_DONE && call.result == GW_OK &&
	    call.reply_kind == CL_MSG_OBJECTS_LOCKED)
		in = call.reply;
	if (!in && m->n_wanted && l->changes != changes)
		return NULL;
	why = in ? gw_refusal_text((enum cl_refusal)in->reason) : call.why;
	at_once =
	    gw_attempt_end(&t, in, in ? in->reason : 0, in ? in->leader : 0);
	if (in && !in->reason)
		return in;
	snprintf(l->why, sizeof l->why, "%s",
	    gw_stmt_at_node(a, l->aim.asked, why ? why : "is not reachable"));
	if (!at_once)
		pause_for_retry(l);
	return NULL;
}

/* Ends the session's wait, if the answer decides it. */
static void
decide(struct gw_object_locks *l, enum cl_lock_state state)
{
	const struct gw_object_request *r = l->wanted;
	bool timed_out = now_us(l) >= r->timeout_at_us;

	if ((state == CL_LOCKS_WAITING && !r->nowait && !timed_out) ||
	    (state == CL_LOCKS_RECOVERING && !timed_out))
		return;
	if (state == CL_LOCKS_OK)
		hold_count(l, hold_add(l, &r->lock), r);
	/* The request is still queued at the manager. */
	if (state == CL_LOCKS_RECOVERING ||
	    (state == CL_LOCKS_WAITING && !r->nowait))
		note_change(l);
	l->outcome = state;
	l->wanted = NULL;
}

static void
exchange(struct gw_object_locks *l, struct arena *a)
{
	uint64_t sent_us = now_us(l), changes = l->changes;
	const struct cl_objects_locked *in;
	struct cl_objects_lock m;

	build_request(l, a, &m);
	in = ask_manager(l, a, &m);
	if (!in || gw_objects_lost(l) || (m.n_wanted && l->changes != changes))
		return;
	if (in->state == CL_LOCKS_LOST) {
		lose(l);
		return;
	}
	if (in->state == CL_LOCKS_RESEND || in->state > CL_LOCKS_STEP_BACK) {
		l->challenge = in->challenge;
		if (!m.base && l->challenge == m.challenge)
			pause_for_retry(l);
		return;
	}
	l->base = m.sequence;
	l->trusted_us = sent_us + CL_LOCK_TRUST_US;
	l->unlogged = in->unlogged && !mutate("lock_release_forgotten");
	l->renew_us = sent_us + (l->unlogged ? LOGGED_US : CL_LOCK_RENEW_US);
	if (m.n_wanted)
		l->started = in->started;
	l->answered_us = now_us(l);
	l->acknowledged = changes;
	if (m.n_wanted)
		decide(l, (enum cl_lock_state)in->state);
	cond_broadcast(&l->answered);
	if (l->wanted && m.n_wanted && !m.wait_us)
		pause_for_retry(l);
}

/* A release that cannot be delivered takes effect when the lease expires. */
static bool
has_news(const struct gw_object_locks *l)
{
	return l->wanted ||
	       (l->acknowledged != l->changes &&
		   (l->n_held || now_us(l) < l->changed_us + CL_LOCK_LEASE_US));
}

/* A new lock manager would restore a lock whose release is not logged, so the
 * session keeps reporting. */
static bool
has_lease(const struct gw_object_locks *l)
{
	return l->n_held ||
	       (l->unlogged && now_us(l) < l->changed_us + CL_LOCK_LEASE_US);
}

static uint64_t
renew(void *arg, struct arena *a)
{
	struct gw_object_locks *l = arg;

	if (gw_objects_lost(l) || (!has_lease(l) && !has_news(l)) ||
	    (!l->ops && l->worker->stopping))
		return GW_RENEW_END;
	if (!has_news(l) && now_us(l) < l->renew_us)
		return within_lease(l, l->renew_us);
	exchange(l, a);
	return GW_RENEW_NOW;
}

static void
renewal_ended(void *arg)
{
	struct gw_object_locks *l = arg;

	cond_broadcast(&l->answered);
	if (!l->ops)
		arena_free(l->arena);
}

/* ---- acquiring ---- */

uint64_t
gw_lock_timeout_at(const struct gw_stmt *s)
{
	return s->lock_timeout_us
		   ? world_mono_us(s->worker->world) + s->lock_timeout_us
		   : WORLD_FOREVER;
}

struct err *
gw_lock_timeout_error(struct arena *a)
{
	return ERR(a, ERRCODE_LOCK_NOT_AVAILABLE,
	    "canceling statement due to lock timeout");
}

struct err *
gw_deadlock_error(struct arena *a)
{
	return err_hint(ERR(a, ERRCODE_DEADLOCK_DETECTED, "deadlock detected"),
	    "Retry the transaction.");
}

struct err *
gw_step_back_error(struct arena *a)
{
	return ERR(a, ERRCODE_OBJECT_IN_USE,
	    "the lock request is in the way of a transaction that it waits "
	    "for");
}

static struct err *
too_many(struct arena *a, const char *detail)
{
	return err_detail(ERR(a, ERRCODE_OUT_OF_MEMORY, "out of shared memory"),
	    "%s", detail);
}

/* Waits until l->wanted is decided.  Waiting for a lock counts as progress as
 * long as the manager answers. */
static struct err *
await_outcome(struct gw_stmt *s, struct arena *a, struct gw_object_locks *l)
{
	bool optional = !cl_mode_is_leased(l->wanted->lock.mode);
	uint64_t patience =
	    CL_LOCK_RENEW_US +
	    (optional ? OPTIONAL_US : s->worker->conf->statement_timeout_us);

	l->answered_us = now_us(l);
	while (l->wanted) {
		gw_stmt_progress(s);
		TRY(gw_stmt_check(s, a));
		if (gw_objects_lost(l))
			return ERR(a, ERRCODE_CONNECTION_FAILURE,
			    "the session's locks were lost");
		if (now_us(l) >= l->answered_us + patience)
			return optional ? NULL
					: gw_stmt_unreached(s, a, l->why);
		(void)cond_wait(&l->answered,
		    u64_min(l->answered_us + patience, s->end_us));
	}
	gw_stmt_progress(s);
	return NULL;
}

struct err *
gw_objects_acquire(struct gw_stmt *s, struct arena *a,
    const struct gw_object_request *r, bool *granted)
{
	struct gw_object_locks *l = gw_objects_of(s);
	struct hold *h = hold_find(l, &r->lock);
	struct gw_lock_wait wait = {.kind = "advisory", .key = r->lock.id};
	struct err *e;

	*granted = true;
	if (h) {
		hold_count(l, h, r);
		return NULL;
	}
	if (l->n_held >= CL_SESSION_LOCKS_MAX)
		return too_many(a, "The session holds too many locks.");
	if (r->lock.kind == CL_LOCK_ON_TABLE)
		wait = (struct gw_lock_wait){
		    .kind = "relation", .table = (uint32_t)r->lock.id};
	gw_lock_wait_begin(&wait, s);
	l->wanted = r;
	note_change(l);
	gw_renewal_wake(&l->renewal);
	s->ops->wait_type = "Lock";
	s->ops->wait_event =
	    r->lock.kind == CL_LOCK_ON_TABLE ? "relation" : "advisory";
	e = await_outcome(s, a, l);
	s->ops->wait_type = s->ops->wait_event = NULL;
	gw_lock_wait_end(&wait, !l->wanted && l->outcome == CL_LOCKS_OK);
	if (l->wanted) {
		l->wanted = NULL;
		note_change(l);
		gw_renewal_wake(&l->renewal);
		return e;
	}
	*granted = l->outcome == CL_LOCKS_OK;
	if (l->outcome == CL_LOCKS_DEADLOCK)
		return gw_deadlock_error(a);
	if (l->outcome == CL_LOCKS_STEP_BACK)
		return gw_step_back_error(a);
	if (l->outcome == CL_LOCKS_FULL)
		return too_many(a, "The lock manager holds too many locks.");
	return *granted || (r->nowait && l->outcome == CL_LOCKS_WAITING)
		   ? NULL
		   : gw_lock_timeout_error(a);
}

uint64_t
gw_objects_started_nodes(const struct gw_object_locks *l)
{
	return l->started;
}

/* ---- releasing ---- */

/* Reports the releases.  If the number of locks has fallen below `held`,
 * waits so that other sessions find those locks free. */
static void
report(struct gw_object_locks *l, uint32_t held)
{
	uint64_t until = now_us(l) + RELEASE_US;

	if (l->acknowledged == l->changes || l->lost)
		return;
	gw_renewal_wake(&l->renewal);
	while (l->n_held < held && l->acknowledged != l->changes &&
	       l->renewal.running &&
	       cond_wait(&l->answered, until) == WAKE_EVENT)
		;
}

bool
gw_objects_unlock(struct gw_object_locks *l, const struct cl_object_lock *lock)
{
	struct hold *h = l ? hold_find(l, lock) : NULL;
	uint32_t held;

	if (!h || !h->count)
		return false;
	held = l->n_held;
	h->count--;
	release_if_unused(l, h);
	report(l, held);
	return true;
}

static void
drop_session_level(struct gw_object_locks *l)
{
	for (size_t i = 0; i < BUCKETS; i++)
		LIST_FOREACH_SAFE(at, &l->buckets[i])
		{
			struct hold *h = LIST_ENTRY(at, struct hold, bucket);

			h->count = 0;
			release_if_unused(l, h);
		}
}

static void
drop_transaction_level(struct gw_object_locks *l, uint32_t savepoint)
{
	LIST_FOREACH_SAFE(at, &l->of_transaction)
	{
		struct hold *h = LIST_ENTRY(at, struct hold, of_transaction);

		if (h->savepoint < savepoint)
			continue;
		list_del(at);
		release_if_unused(l, h);
	}
}

void
gw_objects_unlock_all(struct gw_object_locks *l)
{
	uint32_t held = l ? l->n_held : 0;

	gw_objects_statement_end(l, 0);
	if (!held)
		return;
	drop_session_level(l);
	report(l, held);
}

void
gw_objects_rollback(struct gw_object_locks *l, uint32_t savepoint)
{
	uint32_t held;

	if (!l)
		return;
	held = l->n_held;
	drop_transaction_level(l, savepoint);
	report(l, held);
}

void
gw_objects_close(struct gw_ops *ops)
{
	struct gw_object_locks *l = ops->objects;
	uint32_t held;

	if (!l)
		return;
	held = l->n_held;
	l->on_loss = NULL;
	drop_transaction_level(l, 0);
	drop_session_level(l);
	if (l->lost) {
		/* The manager may still have them. */
		l->lost = false;
		l->base = 0;
		held = 0;
	}
	fiber_uncancel(fiber_self());
	report(l, held);
	ops->objects = NULL;
	l->ops = NULL;
	if (!l->renewal.running)
		arena_free(l->arena);
}

/* ---- statements that run again ---- */

static struct tally *
tally_of(struct gw_object_locks *l, uint32_t depth,
    const struct cl_object_lock *lock)
{
	const uint64_t key[] = {
	    lock->id, (uint64_t)lock->kind << 8 | lock->mode};
	struct tally *t;

	while (l->n_frames <= depth) {
		struct arena *a = arena_new(l->arena, "lock counts");

		l->frames = arena_more(l->arena, l->frames, l->n_frames,
		    &l->cap_frames, sizeof *l->frames);
		l->frames[l->n_frames++] = (struct frame){a, map_new(a)};
	}
	t = map_get(l->frames[depth].tallies, MAP_KEY(&key));
	if (t || map_count(l->frames[depth].tallies) >= TALLIES_MAX)
		return t;
	t = NEW(l->frames[depth].arena, struct tally);
	t->lock = *lock;
	map_put(l->frames[depth].tallies, MAP_KEY(&key), t);
	return t;
}

void
gw_objects_count(struct gw_object_locks *l, uint32_t depth,
    const struct cl_object_lock *lock, int change)
{
	for (uint32_t d = 0; d <= depth; d++) {
		struct tally *t = tally_of(l, d, lock);

		if (t)
			t->net += change;
	}
}

bool
gw_objects_unlock_at(struct gw_object_locks *l, uint32_t depth,
    const struct cl_object_lock *lock)
{
	for (uint32_t d = depth + 1; l && d-- > 0;) {
		struct tally *t = tally_of(l, d, lock);

		if (!t || !t->unlocked)
			continue;
		/* The statements around this one have counted it already. */
		t->unlocked--;
		gw_objects_count(l, depth, lock, -1);
		if (d)
			gw_objects_count(l, d - 1, lock, 1);
		return true;
	}
	if (!l || !gw_objects_unlock(l, lock))
		return false;
	gw_objects_count(l, depth, lock, -1);
	return true;
}

bool
gw_objects_rewind(struct gw_object_locks *l, uint32_t depth)
{
	struct str key;
	size_t at = 0;
	void *value;

	if (!l || depth >= l->n_frames)
		return true;
	if (map_count(l->frames[depth].tallies) >= TALLIES_MAX)
		return false;
	while (map_next(l->frames[depth].tallies, &at, &key, &value)) {
		struct tally *t = value;

		while (t->net > 0 && gw_objects_unlock(l, &t->lock))
			gw_objects_count(l, depth, &t->lock, -1);
		if (t->net < 0)
			t->unlocked -= t->net;
		t->net = 0;
	}
	return true;
}

void
gw_objects_statement_end(struct gw_object_locks *l, uint32_t depth)
{
	while (l && l->n_frames > depth)
		arena_free(l->frames[--l->n_frames].arena);
}
