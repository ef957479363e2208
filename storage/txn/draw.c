/* A sequence's row is an upper bound of the values that were handed out. The
 * exact position is in a *reservation* in the leader's memory, which counts
 * only while the row has the stamp of the entry that made the reservation. Each
 * draw reads the row under its lock, so any other write ends the reservation.
 */
#include "storage/txn/draw.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/row.h"
#include "expr/seq_row.h"
#include "expr/table.h"
#include "storage/raft/lease.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/conn.h"
#include "storage/txn/full.h"
#include "storage/txn/propose.h"
#include "storage/txn/propose_int.h"

/* Values reserved beyond a request. The number doubles when a reservation is
 * used up within BUSY_US, and halves when one lasts four times as long. */
#define AHEAD_MIN 32u
#define AHEAD_MAX 4096u
#define BUSY_US   100000u
/* Above AHEAD_MIN, a failover costs at most this fraction of what is left. */
#define LOSS_DIVISOR 256u

#define IDLE_US          1000000u /* then the unused values are returned */
#define RESERVATIONS_MAX 4096u
#define BUCKETS          256u
#define KEY_MAX          32u
#define ENTRY_MS         10000u /* the deadline of an entry */

struct reservation {
	struct list chain;        /* in its bucket, or among the spare ones */
	struct list age;          /* st_sequences.by_use */
	struct cl_sequence rules; /* the id, and what DRAW has */
	struct st_gid gid;
	uint8_t key[KEY_MAX];
	size_t key_len;
	cl_stamp stamp;
	struct ex_seq_state at;
	uint64_t left; /* values between `at` and the row */
	uint32_t ahead;
	uint64_t logged_us, used_us;
};

struct st_sequences {
	struct list buckets[BUCKETS];
	struct list by_use; /* the longest idle first */
	struct list spare;
	uint32_t n;
	bool returning; /* its fiber runs */
	/* The operation id of this node's entries. None is ever repeated. */
	uint8_t session[16];
	uint64_t sequence;
	uint64_t requests;
};

/* One request, or one return of unused values. */
struct drawing {
	struct st_prop p;
	struct st_sequences *all;
	struct cl_sequence rules;
	struct str key;

	/* The equivalent proposal, for locks and checks. */
	struct cl_propose as;
	struct cl_cond cond;
	struct cl_write write;
	uint8_t owner[16]; /* of its row lock */
};

/* ---- reservations ---- */

static struct st_sequences *
sequences_of(struct st_node *n)
{
	struct st_sequences *all = n->sequences;

	if (all)
		return all;
	all = n->sequences = NEW(n->arena, struct st_sequences);
	for (size_t i = 0; i < BUCKETS; i++)
		list_init(&all->buckets[i]);
	list_init(&all->by_use);
	list_init(&all->spare);
	world_random(n->world, all->session, sizeof all->session);
	return all;
}

static struct reservation *
find(const struct drawing *d)
{
	LIST_FOREACH(at, &d->all->buckets[d->rules.id % BUCKETS])
	{
		struct reservation *r =
		    LIST_ENTRY(at, struct reservation, chain);

		if (str_eq(str_of(r->key, r->key_len), d->key))
			return r;
	}
	return NULL;
}

static void
mark_used(struct st_node *n, struct reservation *r)
{
	r->used_us = world_mono_us(n->world);
	list_del(&r->age);
	list_push(&n->sequences->by_use, &r->age);
}

static struct reservation *
add(struct drawing *d)
{
	struct list *spare = list_pop(&d->all->spare);
	struct reservation *r =
	    spare ? LIST_ENTRY(spare, struct reservation, chain)
		  : NEW(d->p.node->arena, struct reservation);

	*r = (struct reservation){.key_len = d->key.len};
	memcpy(r->key, d->key.p, d->key.len);
	list_push(&d->all->buckets[d->rules.id % BUCKETS], &r->chain);
	d->all->n++;
	return r;
}

static void
drop(struct st_sequences *all, struct reservation *r)
{
	list_del(&r->age);
	list_del(&r->chain);
	list_push(&all->spare, &r->chain);
	all->n--;
}

/* ---- the row ---- */

/* Makes `as` lock the row: for writing, or else only against writers. */
static void
describe(struct drawing *d, struct st_gid gid, bool writes)
{
	uint64_t request = ++d->all->requests;

	memcpy(d->owner, d->all->session, sizeof d->owner);
	memcpy(d->owner, &request, sizeof request);
	d->cond = (struct cl_cond){CL_COND_STAMP, d->key, 0};
	d->write = (struct cl_write){CL_WRITE_PUT, d->key, STR_NONE};
	d->as = (struct cl_propose){.placement = gid.placement,
	    .slot = gid.slot,
	    .epoch = gid.epoch,
	    .session = str_of(d->owner, sizeof d->owner),
	    .send = 1,
	    .conds = &d->cond,
	    .n_conds = 1,
	    .writes = &d->write,
	    .n_writes = writes};
	d->p.m = &d->as;
}

static cl_stamp
stamp_of(struct str row)
{
	struct cl_row_head head = {0};

	return cl_row_head(row, &head) ? head.stamp : 0;
}

static struct err *
decode_row(struct drawing *d, struct str row, struct ex_seq_state *out)
{
	struct cl_table t = ex_seq_table(&d->rules);
	struct val vals[EX_SEQ_COLUMNS];

	*out = (struct ex_seq_state){d->rules.first, false};
	if (!row.len)
		return NULL;
	TRY(ex_table_read(d->p.arena, &t, str_skip(d->key, CL_KEY_PREFIX), row,
	    ex_seq_columns, EX_SEQ_COLUMNS, vals));
	*out = ex_seq_state_of(vals);
	return NULL;
}

static void
encode_row(struct drawing *d, struct ex_seq_state s)
{
	struct cl_table t = ex_seq_table(&d->rules);
	struct val vals[EX_SEQ_COLUMNS];
	struct err *e;
	struct buf b;

	ex_seq_vals(t.id, s, vals);
	buf_init(&b, d->p.arena);
	e = ex_table_row(d->p.arena, &t, vals, CL_VALUE_MAX, &b);
	ASSERT(!e);
	d->write.value = buf_view(&b);
}

/* Under the row's lock: appends an entry that sets the row. Returns NULL if the
 * group does not take it. A stopping node may still append. */
static struct st_pending *
append_row(struct drawing *d, struct ex_seq_state s)
{
	struct st_prop *p = &d->p;
	struct st_entry e = {.kind = ST_ENTRY_PROPOSAL,
	    .op.outcome = CL_APPLIED,
	    .writes = &d->write,
	    .n_writes = 1};
	enum cl_refusal why = CL_REFUSE_NONE;

	encode_row(d, s);
	d->as.deadline = st_propose_deadline(p->node, ENTRY_MS);
	while (!e.stamp && !why) {
		why = st_prop_owns(p);
		if (!why && engine_room(p->node->engine) == ENGINE_ROOM_NONE)
			why = st_full_refusal(p);
		if (!why)
			why = st_prop_stamp(p, &e.stamp);
	}
	if (why) {
		st_prop_refuse(p, why);
		return NULL;
	}
	memcpy(e.op.session, d->all->session, sizeof e.op.session);
	e.op.sequence = e.op.answered = ++d->all->sequence;
	return st_group_append(p->group, &e);
}

/* ---- returning unused values ---- */

/* Takes the row's lock if it is free. Sessions' row locks do not count, because
 * the sequence's position does not change. */
static bool
try_lock(struct drawing *d, struct st_lock_want *want)
{
	*want = (struct st_lock_want){.key = d->key, .lock = CL_ROW_UPDATE};
	st_lock_req_init(&d->p.locks, want, 1);
	if (st_locks_acquire(&d->p.group->locks, &d->p.locks))
		return true;
	st_locks_release(&d->p.group->locks, &d->p.locks);
	return false;
}

/* Under the row's lock, for a reservation that has been dropped. */
static void
write_back(struct drawing *d, const struct reservation *r)
{
	struct st_pending *pending;

	if (stamp_of(st_prop_read(&d->p, d->key)) != r->stamp &&
	    !mutate("returned_unchecked"))
		return;
	pending = append_row(d, r->at);
	if (pending && d->p.node->state == ST_NODE_SERVING)
		st_pending_wait(pending);
	else if (pending)
		st_pending_unref(pending);
}

/* Ends the reservation, and sets the row to its position if possible. Returns
 * false, and does nothing, if the row is locked. */
static bool
give_back(struct st_node *n, struct reservation *held)
{
	struct reservation r = *held;
	struct cl_proposed out = {.outcome = 0};
	struct drawing d = {.all = n->sequences,
	    .rules = r.rules,
	    .key = str_of(r.key, r.key_len),
	    .p = {.node = n, .out = &out, .group = st_group_exactly(n, r.gid)}};
	struct st_lock_want want;

	if (!r.left || !d.p.group || d.p.group->state != ST_GROUP_LEADING) {
		drop(d.all, held);
		return true;
	}
	if (!try_lock(&d, &want))
		return false;
	drop(d.all, held);
	d.p.ballot = d.p.group->raft->term;
	d.p.arena = arena_new(n->arena, "sequence");
	describe(&d, r.gid, true);
	write_back(&d, &r);
	st_locks_release(&d.p.group->locks, &d.p.locks);
	arena_free(d.p.arena);
	return true;
}

static struct reservation *
longest_idle(const struct st_sequences *all)
{
	return LIST_ENTRY(all->by_use.next, struct reservation, age);
}

static void
return_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_sequences *all = n->sequences;

	while (all->n && n->state == ST_NODE_SERVING) {
		struct reservation *r = longest_idle(all);

		if (world_mono_us(n->world) < r->used_us + IDLE_US)
			st_rest_until(n, r->used_us + IDLE_US);
		else if (!give_back(n, r))
			mark_used(n, r);
	}
	all->returning = false;
	st_background_end(n);
}

void
st_sequences_stop(struct st_node *n)
{
	struct st_sequences *all = n->sequences;

	while (all && all->n)
		if (!give_back(n, longest_idle(all)))
			drop(all, longest_idle(all));
}

/* ---- drawing ---- */

static bool
same_rules(const struct cl_sequence *x, const struct cl_sequence *y)
{
	return x->increment == y->increment && x->min == y->min &&
	       x->max == y->max;
}

static uint32_t
next_ahead(const struct drawing *d, const struct reservation *r)
{
	uint64_t lasted;

	if (!r)
		return d->all->n < RESERVATIONS_MAX ? AHEAD_MIN : 0;
	lasted = world_mono_us(d->p.node->world) - r->logged_us;
	if (lasted < BUSY_US && r->ahead < AHEAD_MAX)
		return r->ahead * 2;
	return lasted > 4 * BUSY_US && r->ahead > AHEAD_MIN ? r->ahead / 2
							    : r->ahead;
}

/* How many values to reserve after `last`. A reservation never wraps around. */
static uint64_t
to_reserve(const struct cl_sequence *q, int64_t last, uint32_t ahead)
{
	uint64_t rest = ex_seq_steps_left(q, last), most = rest / LOSS_DIVISOR;

	if (most < AHEAD_MIN)
		most = rest < AHEAD_MIN ? rest : AHEAD_MIN;
	return ahead < most ? ahead : most;
}

/* Logs the values up to `at` and some more, and waits until that is applied.
 * Returns false with a refusal. */
static bool
reserve(struct drawing *d, struct ex_seq_state at)
{
	struct st_node *n = d->p.node;
	uint32_t ahead = next_ahead(d, find(d));
	uint64_t left = to_reserve(&d->rules, at.last, ahead);
	struct st_pending *pending = append_row(d,
	    (struct ex_seq_state){ex_seq_step(&d->rules, at.last, left), true});
	struct reservation *r;
	cl_stamp stamp;

	if (!pending)
		return false;
	stamp = pending->entry.stamp;
	metric_inc(M_NODE_SEQUENCE_LOGGED);
	if (mutate("reserved_uncommitted")) {
		st_pending_unref(pending);
	} else if (st_pending_wait(pending) != ST_APPLIED) {
		st_prop_refuse(&d->p, CL_REFUSE_LEADER);
		return false;
	}
	if (!ahead)
		return true;
	r = find(d) ? find(d) : add(d);
	r->rules = d->rules;
	r->gid = d->p.group->gid;
	r->stamp = stamp;
	r->at = at;
	r->left = left;
	r->ahead = ahead;
	mark_used(n, r);
	r->logged_us = r->used_us;
	if (!d->all->returning && n->state == ST_NODE_SERVING) {
		d->all->returning = true;
		st_background(n, "sequences", return_fiber, n);
	}
	return true;
}

/* `r` is the valid reservation, or NULL. Returns whether an entry has proved
 * that this node is the leader. */
static bool
take(struct drawing *d, struct reservation *r, struct ex_seq_state at,
    uint64_t want)
{
	struct cl_proposed *out = d->p.out;
	int64_t first;

	metric_inc(M_NODE_SEQUENCE_DRAWS);
	out->index = ex_seq_take(&d->rules, &at, want, &first);
	out->stamp = (uint64_t)first;
	out->outcome = out->index ? CL_APPLIED : CL_FALSE;
	if (!out->index)
		return false;
	if (!r || !same_rules(&r->rules, &d->rules) ||
	    (out->index > r->left && !mutate("drawn_past_reserved")))
		return reserve(d, at);
	r->at = at;
	r->left -= out->index;
	mark_used(d->p.node, r);
	return false;
}

/* Under the row's lock; sets the answer. */
static struct err *
draw_locked(struct drawing *d, uint64_t want, bool *confirmed)
{
	struct str row = st_prop_read(&d->p, d->key);
	enum cl_refusal why = d->p.node->state > ST_NODE_SERVING
				  ? CL_REFUSE_STOPPING
				  : st_prop_owns(&d->p);
	struct reservation *r = find(d);
	struct ex_seq_state at;

	if (why) {
		st_prop_refuse(&d->p, why);
		return NULL;
	}
	if (r && r->stamp != stamp_of(row) && !mutate("reservation_outlives"))
		r = NULL;
	if (r)
		at = r->at;
	else
		TRY(decode_row(d, row, &at));
	if (want) {
		*confirmed = take(d, r, at, want);
		if (st_has_snapshots(d->p.node))
			d->p.out->logged = d->p.group->applied_stamp;
		return NULL;
	}
	d->p.out->outcome = CL_APPLIED;
	d->p.out->stamp = (uint64_t)at.last;
	d->p.out->index = at.called;
	return NULL;
}

static struct err *
take_message(struct drawing *d, const struct cl_draw *m)
{
	struct cl_sequence *q = &d->rules;
	struct str rest;
	uint16_t slot;

	*q = (struct cl_sequence){.increment = (int64_t)m->increment,
	    .min = (int64_t)m->min,
	    .max = (int64_t)m->max,
	    .first = (int64_t)m->first,
	    .cycle = m->cycle};
	d->key = m->key;
	if (m->key.len > KEY_MAX ||
	    !cl_key_split(m->key, &q->id, &slot, &rest) ||
	    m->placement != CL_PLACEMENT_DEFAULT || !q->increment ||
	    q->min > q->max || q->id < CL_ID_FIRST ||
	    cl_catalog_table(d->p.node->catalog.snap, q->id))
		return ERR(d->p.arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request for values of a sequence");
	describe(d, (struct st_gid){m->placement, m->slot, m->epoch}, m->want);
	return NULL;
}

struct err *
st_draw(struct st_node *n, struct arena *a, const struct cl_draw *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_proposed *out)
{
	struct drawing d = {.all = sequences_of(n),
	    .p = {
		.node = n, .arena = a, .out = out, .deadline_us = deadline_us}};
	struct st_prop *p = &d.p;
	bool confirmed = false;
	struct err *e = NULL;

	memset(out, 0, sizeof *out);
	TRY(take_message(&d, m));
	if (!st_prop_open(p, catalog))
		return NULL;
	if (p->group->n_proposals >= ST_PROPOSALS_MAX) {
		st_prop_refuse(p, CL_REFUSE_BUSY);
		return NULL;
	}
	p->group->n_proposals++;
	if (st_prop_lock_or_refuse(p))
		e = draw_locked(&d, m->want, &confirmed);
	st_prop_unlock(p, false);
	p->group->n_proposals--;
	/* A deposed leader's values are unique, but below its successor's. */
	if (!e && !confirmed && out->outcome != CL_REFUSED &&
	    !mutate("draw_unconfirmed") &&
	    !st_group_confirm(p->group, &p->ballot, deadline_us))
		st_prop_refuse(p, CL_REFUSE_LEADER);
	return e;
}

/* This node has stamped the reservation, so it stamps the request's entry above
 * it. */
struct err *
st_draw_attached(struct st_request *r, const struct cl_attached_draw *m,
    struct cl_proposed *out)
{
	const struct cl_draw *draw;
	struct cl_proposed got;
	void *decoded;

	memset(out, 0, sizeof *out);
	if (!m)
		return NULL;
	TRY(cl_msg_decode(r->arena, CL_MSG_DRAW, m->request, &decoded));
	draw = decoded;
	TRY(st_draw(
	    r->node, r->arena, draw, r->frame.catalog, r->deadline_us, &got));
	if (draw->want && got.outcome == CL_APPLIED) {
		out->drawn = got.index;
		out->first_drawn = got.stamp;
		out->logged = got.logged;
	}
	if (!out->drawn || out->drawn != draw->want ||
	    (out->first_drawn != m->first &&
		!mutate("attached_draw_ignored"))) {
		out->outcome = CL_REFUSED;
		out->reason = CL_REFUSE_MISPREDICTED;
	}
	return NULL;
}
