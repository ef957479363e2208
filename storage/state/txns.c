#include "storage/state/txns_int.h"

#include "base/mutate.h"
#include "cluster/row.h"

#define BUCKETS_MIN 16u

struct st_txns *
st_txns_new(struct arena *parent, const struct st_txns_conf *conf)
{
	struct arena *a = arena_new(parent, "transactions");
	struct st_txns *t = NEW(a, struct st_txns);

	t->arena = a;
	t->conf = *conf;
	t->n_buckets = BUCKETS_MIN;
	t->buckets = list_array(a, t->n_buckets);
	list_init(&t->parts);
	list_init(&t->decisions);
	list_init(&t->known);
	list_init(&t->spare);
	return t;
}

void
st_txns_free(struct st_txns *t)
{
	if (!t)
		return;
	LIST_FOREACH(at, &t->parts)
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		ASSERT(!p->locks.queued);
		*t->conf.memory -= p->memory;
	}
	arena_free(t->arena);
}

/* The last Prepare that a Resolve is for. */
static uint64_t
last_of(const struct st_entry *e)
{
	return e->kind == ST_ENTRY_RESOLVE_SOME ? e->upto : e->index;
}

/* ---- invariants ---- */

enum transition { APPEND, APPLY, FORGET, TELL, STEP_DOWN };

/* Asserts the invariants of two-phase commit (storage/txn/README.md) for the
 * transaction that has made a transition. `e` is the entry that caused it.
 *
 * The rules for entries are asserted only at the leader, before the entry can
 * leave its memory. The assertions at APPLY hold for any log and any stored
 * records, since a failure there would end every replica. */
static void
check(const struct st_txns *t, enum transition what, const struct st_tx *x,
    const struct st_entry *e)
{
	const struct st_decision *d = x->decision;
	const struct st_part *first =
	    list_empty(&x->parts)
		? NULL
		: LIST_ENTRY(x->parts.next, struct st_part, mate);

	if (what == APPEND) {
		/* A new part takes over the locks of its request later. */
		bool keys_locked = !first || first->gone ||
				   first->locks.queued ||
				   first->e.index == e->index;
		bool prepared_in_time =
		    e->kind != ST_ENTRY_PREPARE ||
		    (e->stamp <= e->deadline &&
			(!x->resolved || st_entry_is_commit_record(e)));

		ASSERT(keys_locked);
		ASSERT(prepared_in_time);
		ASSERT(!st_entry_is_veto(e) || !st_txns_prepared_at(x));
	} else if (what == APPLY && e->kind == ST_ENTRY_PREPARE) {
		ASSERT(first && (!x->resolved || x->resolved >= e->index));
	} else if (what == APPLY && e->kind == ST_ENTRY_DECIDE) {
		bool decided_once = d->index == e->index;

		ASSERT(decided_once);
	} else if (what == APPLY) {
		/* A Resolve leaves only the parts that it is not for. */
		ASSERT(!first || first->gone || first->e.index >= e->index ||
		       first->e.index > last_of(e));
	} else if (what == FORGET) {
		bool decision_unneeded =
		    (d->settled || d->outcome == CL_ABORT) &&
		    d->deadline < e->stamp;

		ASSERT(decision_unneeded);
	} else if (what == TELL) {
		bool decision_applied = d->index <= t->applied;

		ASSERT(decision_applied);
	} else if (what == STEP_DOWN) {
		bool only_applied_kept = x->resolved <= t->taken &&
					 (!d || d->index <= t->taken) &&
					 (!first || first->e.index <= t->taken);

		ASSERT(only_applied_kept);
	}
}

/* ---- finding ---- */

/* Stamps of one member never repeat, and rise. */
static struct list *
bucket_of(const struct st_txns *t, const struct st_txn *id)
{
	uint64_t h = (id->stamp ^ id->member) * 0x9e3779b97f4a7c15u;

	return &t->buckets[(h >> 32) & (t->n_buckets - 1)];
}

struct st_tx *
st_txns_find(const struct st_txns *t, const struct st_txn *id)
{
	const struct list *bucket;

	if (!t)
		return NULL;
	bucket = bucket_of(t, id);
	LIST_FOREACH(at, bucket)
	{
		struct st_tx *x = LIST_ENTRY(at, struct st_tx, chain);

		if (st_txn_eq(&x->id, id))
			return x;
	}
	return NULL;
}

static void
grow(struct st_txns *t)
{
	struct list *old = t->buckets;
	size_t n = t->n_buckets;
	struct list *at;

	t->n_buckets = n * 2;
	t->buckets = list_array(t->arena, t->n_buckets);
	for (size_t i = 0; i < n; i++)
		while ((at = list_pop(&old[i]))) {
			struct st_tx *x = LIST_ENTRY(at, struct st_tx, chain);

			list_push(bucket_of(t, &x->id), &x->chain);
		}
}

struct st_tx *
st_txns_add(struct st_txns *t, const struct st_txn *id)
{
	struct st_tx *x = st_txns_find(t, id);
	struct list *spare;

	if (x)
		return x;
	spare = list_pop(&t->spare);
	x = spare ? LIST_ENTRY(spare, struct st_tx, chain)
		  : NEW(t->arena, struct st_tx);
	memset(x, 0, sizeof *x);
	x->id = *id;
	list_init(&x->parts);
	if (t->n_txns >= t->n_buckets * 2)
		grow(t);
	list_push(bucket_of(t, id), &x->chain);
	t->n_txns++;
	return x;
}

/* Nothing is known of it any more? */
static void
drop_if_bare(struct st_txns *t, struct st_tx *x)
{
	if (!list_empty(&x->parts) || x->decision || x->resolved || x->asking)
		return;
	list_del(&x->chain);
	list_push(&t->spare, &x->chain);
	t->n_txns--;
}

struct st_part *
st_txns_part(const struct st_txns *t, const struct st_txn *id, uint32_t part)
{
	const struct st_tx *x = st_txns_find(t, id);

	if (!x)
		return NULL;
	LIST_FOREACH(at, &x->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		if (p->e.part == part && !p->gone)
			return p;
	}
	return NULL;
}

struct st_part *
st_txns_commit_record(const struct st_txns *t, const struct st_txn *id)
{
	const struct st_tx *x = st_txns_find(t, id);
	struct st_part *p =
	    x && !list_empty(&x->parts)
		? LIST_ENTRY(x->parts.next, struct st_part, mate)
		: NULL;

	return p && st_entry_is_commit_record(&p->e) ? p : NULL;
}

const struct list *
st_txns_parts(const struct st_txns *t)
{
	return &t->parts;
}

const struct list *
st_txns_decisions(const struct st_txns *t)
{
	return &t->decisions;
}

size_t
st_txns_n_unsettled(const struct st_txns *t)
{
	return t->n_unsettled;
}

struct st_part *
st_txns_in_range(const struct st_txns *t, struct str from, struct str to,
    const struct st_txn *but, cl_stamp upto)
{
	LIST_FOREACH(at, &t->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (st_part_writes(p, from, to) &&
		    !(but && st_txn_eq(&p->e.txn, but)) &&
		    !(upto &&
			st_txns_prepared_at(st_txns_find(t, &p->e.txn)) > upto))
			return p;
	}
	return NULL;
}

/* One that is left to resolve. */
static bool
is_open(const struct st_tx *x, const struct st_part *p)
{
	return !p->gone && p->e.index > x->upto;
}

bool
st_txns_is_open(const struct st_tx *x)
{
	LIST_FOREACH(at, &x->parts)
	if (is_open(x, LIST_ENTRY(at, struct st_part, mate)))
		return true;
	return false;
}

cl_stamp
st_txns_prepared_at(const struct st_tx *x)
{
	return x && !list_empty(&x->parts)
		   ? LIST_ENTRY(x->parts.prev, struct st_part, mate)->e.stamp
		   : 0;
}

cl_stamp
st_txns_deadline(const struct st_tx *x, cl_stamp deadline)
{
	if (!x)
		return deadline;
	LIST_FOREACH(at, &x->parts)
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		if (p->e.deadline > deadline)
			deadline = p->e.deadline;
	}
	return deadline;
}

uint64_t
st_txns_step(const struct st_tx *x, size_t bytes)
{
	uint64_t upto = 0;
	size_t sum = 0;

	LIST_FOREACH(at, &x->parts)
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		if (!is_open(x, p))
			continue;
		sum +=
		    p->size + p->deletions + (size_t)p->n_keys * ST_KEY_WEIGHT;
		if (upto && sum > bytes)
			return upto;
		upto = p->e.index;
	}
	return 0;
}

void
st_txns_learn(struct st_tx *x, uint8_t outcome, cl_stamp committed)
{
	if (!x || x->learned.outcome != CL_UNDECIDED ||
	    (outcome != CL_ABORT && (outcome != CL_COMMIT || !committed)))
		return;
	x->learned.outcome = outcome;
	x->learned.committed = committed;
}

struct st_part *
st_txns_oldest_in_log(const struct st_txns *t)
{
	if (!t)
		return NULL;
	LIST_FOREACH(at, &t->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (p->in_log)
			return p;
	}
	return NULL;
}

void
st_txns_asking(struct st_txns *t, const struct st_txn *id, bool asking)
{
	struct st_tx *x = st_txns_find(t, id);

	if (!x)
		return;
	x->asking = asking;
	drop_if_bare(t, x);
}

/* ---- parts ---- */

/* Small parts add up when a large transaction is spread over many groups. */
static enum st_part_form
form_of(
    const struct st_txns *t, const struct st_tx *x, const struct st_entry *e)
{
	uint64_t most = t->conf.fingerprint_memory;
	bool third = x->parts.next != x->parts.prev;

	if (!third && st_part_bytes(e) <= t->conf.small)
		return ST_PART_WHOLE;
	return most && *t->conf.memory >= most ? ST_PART_RANGES
					       : ST_PART_FINGERPRINTS;
}

struct st_part *
st_txns_add_part(struct st_txns *t, const struct st_entry *e)
{
	struct st_tx *x = st_txns_add(t, &e->txn);
	struct st_part *p = st_part_new(t->arena, e, form_of(t, x, e));

	*t->conf.memory += p->memory;
	list_push(&t->parts, &p->link);
	list_push(&x->parts, &p->mate);
	return p;
}

static void
drop_part(struct st_txns *t, struct st_part *p)
{
	struct st_tx *x = st_txns_find(t, &p->e.txn);

	st_locks_release(t->conf.locks, &p->locks);
	list_del(&p->link);
	list_del(&p->mate);
	*t->conf.memory -= p->memory;
	arena_free(p->arena);
	drop_if_bare(t, x);
}

void
st_txns_hold(struct st_part *p, struct st_locks *l, struct st_lock_req *from)
{
	if (!mutate("txn_locks_at_apply"))
		st_locks_hand_over(l, from, &p->locks);
}

/* ---- decisions ---- */

void
st_txns_add_decision(struct st_txns *t, const struct st_entry *e)
{
	struct st_tx *x = st_txns_add(t, &e->txn);
	struct arena *a = arena_new(t->arena, "decision");
	struct st_decision *d = NEW(a, struct st_decision);

	ASSERT(!x->decision);
	d->arena = a;
	d->id = e->txn;
	d->index = e->index;
	d->stamp = e->stamp;
	d->outcome = e->outcome;
	d->deadline = e->deadline;
	d->committed = e->committed;
	d->n_participants = e->n_participants;
	d->participants = NEW_N(a, struct st_gid, e->n_participants + 1);
	d->told = NEW_N(a, bool, e->n_participants + 1);
	d->telling = NEW_N(a, bool, e->n_participants + 1);
	for (uint32_t i = 0; i < e->n_participants; i++)
		d->participants[i] = e->participants[i];
	x->decision = d;
	list_push(&t->decisions, &d->link);
	t->n_unsettled += d->outcome == CL_COMMIT;
}

void
st_txns_settle(struct st_txns *t, struct st_decision *d)
{
	if (!d->settled)
		t->n_unsettled -= d->outcome == CL_COMMIT;
	d->settled = true;
}

static void
drop_decision(struct st_txns *t, struct st_tx *x)
{
	st_txns_settle(t, x->decision);
	list_del(&x->decision->link);
	arena_free(x->decision->arena);
	x->decision = NULL;
	drop_if_bare(t, x);
}

/* Kept for those who might ask: an abort needs nobody's knowledge. */
static bool
is_settled(const struct st_decision *d)
{
	return d->settled || d->outcome == CL_ABORT ||
	       mutate("decision_dropped_early");
}

struct st_decision *
st_txns_unsettled(
    const struct st_txns *t, struct st_decision *d, struct st_txn *id)
{
	struct list *at = d ? d->link.next : t->decisions.next;

	for (; at != &t->decisions; at = at->next) {
		struct st_decision *x =
		    LIST_ENTRY(at, struct st_decision, link);

		if (x->settled || x->outcome == CL_ABORT)
			continue;
		*id = x->id;
		return x;
	}
	return NULL;
}

void
st_txns_telling(const struct st_txns *t, struct st_decision *d, uint64_t now_us)
{
	const struct st_tx *x = st_txns_find(t, &d->id);

	d->told_us = now_us;
	if (x && x->decision == d)
		check(t, TELL, x, NULL);
}

/* ---- appended ---- */

void
st_txns_note(struct st_txns *t, const struct st_entry *e)
{
	struct st_tx *x = st_txns_add(t, &e->txn);

	if (!x->resolved) {
		list_push(&t->known, &x->known);
		x->resolved = e->index;
		x->until = e->deadline;
	} else if (e->deadline > x->until) {
		x->until = e->deadline;
	}
	if (e->index > x->newest)
		x->newest = e->index;
	if (last_of(e) > x->upto)
		x->upto = last_of(e);
	if (!t->next || x->until < t->next)
		t->next = x->until;
}

void
st_txns_begin(struct st_txns *t, const struct st_entry *e)
{
	if (e->kind == ST_ENTRY_PREPARE)
		st_txns_add_part(t, e);
	else if (e->kind == ST_ENTRY_DECIDE)
		st_txns_add_decision(t, e);
	else if (st_entry_resolves(e->kind) && !mutate("resolved_forgotten"))
		st_txns_note(t, e);
	else
		return;
	check(t, APPEND, st_txns_find(t, &e->txn), e);
}

/* ---- applied ---- */

static struct st_meta_op *
add_op(struct arena *a, struct st_effect *out)
{
	if (out->n_ops == out->cap_ops) {
		uint32_t cap = out->cap_ops ? out->cap_ops * 2 : 4;

		out->ops = arena_grow(a, out->ops,
		    out->cap_ops * sizeof *out->ops, cap * sizeof *out->ops);
		out->cap_ops = cap;
	}
	out->ops[out->n_ops] = (struct st_meta_op){.del = false};
	return &out->ops[out->n_ops++];
}

static struct st_effect_rows *
add_rows(struct arena *a, struct st_effect *out)
{
	if (out->n_rows == out->cap_rows) {
		uint32_t cap = out->cap_rows ? out->cap_rows * 2 : 2;

		out->rows = arena_grow(a, out->rows,
		    out->cap_rows * sizeof *out->rows, cap * sizeof *out->rows);
		out->cap_rows = cap;
	}
	return &out->rows[out->n_rows++];
}

static size_t
write_bytes(const struct st_entry *e)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < e->n_writes; i++)
		bytes += e->writes[i].key.len + e->writes[i].value.len;
	return bytes;
}

static void
take_prepare(struct st_txns *t, struct arena *a, struct st_gid gid,
    const struct st_entry *e, struct st_effect *out)
{
	struct st_tx *x = st_txns_add(t, &e->txn);
	struct st_part *p = st_txns_part(t, &e->txn, e->part);
	struct st_meta_op *op;
	struct buf key, value;

	/* Resolved by an entry before it. */
	if (x->resolved && x->resolved < e->index) {
		if (p && p->e.index == e->index)
			p->gone = e->index;
		return;
	}
	if (p && p->e.index != e->index)
		return;
	if (!p)
		p = st_txns_add_part(t, e);
	check(t, APPLY, x, e);
	op = add_op(a, out);
	buf_init(&key, a);
	st_key_part(&key, gid, &e->txn, e->part);
	op->key = buf_view(&key);
	buf_init(&value, a);
	if (p->in_log)
		st_part_reference_put(&value, e->index);
	op->value = p->in_log ? buf_view(&value) : arena_str(a, p->bytes);
}

static void
put_decision(struct arena *a, struct st_gid gid, const struct st_txn *id,
    const struct st_decision *d, struct st_effect *out)
{
	struct st_meta_op *op = add_op(a, out);
	struct buf key, value;

	buf_init(&key, a);
	st_key_decision(&key, gid, id);
	buf_init(&value, a);
	buf_u8(&value, ST_TXNS_FORMAT);
	buf_le64(&value, d->index);
	buf_le64(&value, d->stamp);
	buf_u8(&value, d->outcome);
	buf_le64(&value, d->deadline);
	buf_u8(&value, d->settled);
	buf_varint(&value, d->n_participants);
	for (uint32_t i = 0; i < d->n_participants; i++)
		st_gid_put(&value, d->participants[i]);
	if (d->committed)
		buf_le64(&value, d->committed);
	op->key = buf_view(&key);
	op->value = buf_view(&value);
}

/* Copies, with the stamp of the entry that makes them rows. */
static struct st_effect_rows
rows_in_memory(
    struct arena *a, const struct st_part *p, const struct st_entry *e)
{
	struct cl_write *all = NEW_N(a, struct cl_write, p->e.n_writes);

	ASSERT(st_entry_is_intact(p->bytes));
	for (uint32_t i = 0; i < p->e.n_writes; i++) {
		struct cl_write *w = &all[i];

		w->kind = p->e.writes[i].kind;
		w->key = arena_str(a, p->e.writes[i].key);
		w->value = arena_str(a, p->e.writes[i].value);
		if (w->kind == CL_WRITE_PUT)
			cl_row_set_stamp((uint8_t *)(uintptr_t)w->value.p,
			    st_entry_row_stamp(e));
	}
	return (struct st_effect_rows){.writes = all,
	    .n_writes = p->e.n_writes,
	    .bytes = write_bytes(&p->e)};
}

static void
resolve_part(const struct st_txns *t, struct arena *a, struct st_gid gid,
    struct st_part *p, const struct st_entry *e, struct st_effect *out)
{
	struct st_meta_op *op = add_op(a, out);
	struct buf key;

	p->gone = e->index;
	buf_init(&key, a);
	st_key_part(&key, gid, &e->txn, p->e.part);
	op->key = buf_view(&key);
	op->del = true;
	op->undoes = p->rows && p->e.index > t->applied;
	ASSERT(!st_entry_is_veto(e));
	if (e->outcome == CL_ABORT)
		return;
	p->committed = st_entry_row_stamp(e);
	if (!p->rows)
		*add_rows(a, out) = (struct st_effect_rows){
		    .record = op->key, .bytes = p->size + p->deletions};
	else if (p->e.n_writes)
		*add_rows(a, out) = rows_in_memory(a, p, e);
}

/* The first one counts, with all that it brings; a later one does nothing. */
static void
take_decide(struct st_txns *t, struct arena *a, struct st_gid gid,
    const struct st_entry *e, struct st_effect *out)
{
	struct st_tx *x = st_txns_add(t, &e->txn);
	struct st_part *own = st_txns_commit_record(t, &e->txn);

	if (!x->decision)
		st_txns_add_decision(t, e);
	out->counts =
	    x->decision->index == e->index || mutate("txn_second_decide");
	if (!out->counts)
		return;
	check(t, APPLY, x, e);
	put_decision(a, gid, &e->txn, x->decision, out);
	if (own && !own->gone) {
		x->decision->patient = own->patient;
		resolve_part(t, a, gid, own, e, out);
	}
	if (e->outcome == CL_COMMIT && e->n_writes)
		*add_rows(a, out) = (struct st_effect_rows){
		    .writes = arena_dup(
			a, e->writes, e->n_writes * sizeof *e->writes),
		    .n_writes = e->n_writes,
		    .bytes = write_bytes(e)};
}

static void
take_resolve(struct st_txns *t, struct arena *a, struct st_gid gid,
    const struct st_entry *e, struct st_effect *out)
{
	struct st_tx *x = st_txns_add(t, &e->txn);
	struct st_meta_op *op;
	struct buf key, value;

	LIST_FOREACH(at, &x->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		if (!p->gone && p->e.index < e->index &&
		    p->e.index <= last_of(e))
			resolve_part(t, a, gid, p, e, out);
	}
	check(t, APPLY, x, e);
	if (mutate("resolved_forgotten"))
		return;
	st_txns_note(t, e);
	op = add_op(a, out);
	buf_init(&key, a);
	st_key_resolved(&key, gid, &e->txn);
	buf_init(&value, a);
	buf_u8(&value, ST_TXNS_FORMAT);
	buf_le64(&value, x->resolved);
	buf_le64(&value, x->until);
	op->key = buf_view(&key);
	op->value = buf_view(&value);
}

static void
take_settled(struct st_txns *t, struct arena *a, struct st_gid gid,
    const struct st_entry *e, struct st_effect *out)
{
	for (uint32_t i = 0; i < e->n_txns; i++) {
		struct st_tx *x = st_txns_find(t, &e->txns[i]);

		if (!x || !x->decision || x->decision->settled)
			continue;
		st_txns_settle(t, x->decision);
		put_decision(a, gid, &e->txns[i], x->decision, out);
	}
}

static void
forget_known(struct st_tx *x)
{
	list_del(&x->known);
	x->resolved = x->newest = x->upto = 0;
	x->until = 0;
}

static void
forget_resolved(struct st_txns *t, struct arena *a, struct st_gid gid,
    cl_stamp stamp, struct st_effect *out)
{
	cl_stamp next = 0;

	LIST_FOREACH_SAFE(at, &t->known)
	{
		struct st_tx *x = LIST_ENTRY(at, struct st_tx, known);
		struct st_meta_op *op;
		struct buf key;

		/* One that is only appended is not known yet. */
		if (x->until >= stamp || x->resolved > t->taken) {
			if (!next || x->until < next)
				next = x->until;
			continue;
		}
		op = add_op(a, out);
		buf_init(&key, a);
		st_key_resolved(&key, gid, &x->id);
		op->key = buf_view(&key);
		op->del = true;
		forget_known(x);
		drop_if_bare(t, x);
	}
	t->next = next;
}

/* Up to its deadline somebody may still want to commit it: an abort must be
 * found then. */
static bool
may_be_asked(const struct st_decision *d, cl_stamp stamp)
{
	return d->deadline >= stamp && !mutate("abort_forgotten_early");
}

static void
forget_decisions(struct st_txns *t, struct arena *a, struct st_gid gid,
    const struct st_entry *e, struct st_effect *out)
{
	LIST_FOREACH_SAFE(at, &t->decisions)
	{
		struct st_decision *d =
		    LIST_ENTRY(at, struct st_decision, link);
		struct st_meta_op *op;
		struct st_tx *x;
		struct buf key;

		if (d->stamp + t->conf.retention > e->stamp)
			return;
		if (!is_settled(d) || d->index > t->taken ||
		    may_be_asked(d, e->stamp))
			continue;
		x = st_txns_find(t, &d->id);
		check(t, FORGET, x, e);
		op = add_op(a, out);
		buf_init(&key, a);
		st_key_decision(&key, gid, &d->id);
		op->key = buf_view(&key);
		op->del = true;
		drop_decision(t, x);
	}
}

void
st_txns_take(struct st_txns *t, struct arena *a, struct st_gid gid,
    const struct st_entry *e, struct st_effect *out)
{
	cl_stamp passed = e->stamp - e->stamp % t->conf.grain;

	memset(out, 0, sizeof *out);
	t->taken = e->index;
	switch (e->kind) {
	case ST_ENTRY_PREPARE:
		take_prepare(t, a, gid, e, out);
		break;
	case ST_ENTRY_DECIDE:
		take_decide(t, a, gid, e, out);
		break;
	case ST_ENTRY_RESOLVE:
	case ST_ENTRY_RESOLVE_SOME:
		take_resolve(t, a, gid, e, out);
		break;
	case ST_ENTRY_SETTLED:
		take_settled(t, a, gid, e, out);
		break;
	default:
		break;
	}
	/* What members must agree on goes by stamps of entries. */
	if (t->next && t->next < passed)
		forget_resolved(t, a, gid, passed, out);
	forget_decisions(t, a, gid, e, out);
}

bool
st_txns_applied(struct st_txns *t, uint64_t index)
{
	bool went = false;

	ASSERT(index >= t->applied);
	t->applied = index;
	LIST_FOREACH_SAFE(at, &t->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (p->gone && p->gone <= index) {
			went = true;
			drop_part(t, p);
		} else if (p->e.index <= index) {
			st_part_written(p);
		}
	}
	return went;
}

bool
st_txns_is_applied(const struct st_txns *t, uint64_t index)
{
	return index <= t->applied;
}

/* ---- leading, and not ---- */

void
st_txns_lock(struct st_txns *t)
{
	LIST_FOREACH(at, &t->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (!p->locks.queued && !p->gone)
			(void)st_locks_acquire(t->conf.locks, &p->locks);
	}
}

/* One that is being applied counts as applied. */
static void
abandon_txn(struct st_txns *t, struct st_tx *x)
{
	if (x->resolved > t->taken)
		forget_known(x);
	/* What was taken left marks at its parts. */
	x->upto = 0;
	if (x->newest > t->taken)
		x->newest = t->taken;
	if (x->decision && x->decision->index > t->taken &&
	    !mutate("decision_outlives_term"))
		drop_decision(t, x);
	else
		drop_if_bare(t, x);
	/* A record that was dropped stays readable on the list of spares. */
	check(t, STEP_DOWN, x, NULL);
}

void
st_txns_abandon(struct st_txns *t)
{
	LIST_FOREACH_SAFE(at, &t->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		st_locks_release(t->conf.locks, &p->locks);
		if (p->e.index > t->taken)
			drop_part(t, p);
	}
	for (size_t i = 0; i < t->n_buckets; i++)
		LIST_FOREACH_SAFE(at, &t->buckets[i])
	abandon_txn(t, LIST_ENTRY(at, struct st_tx, chain));
}

/* ---- what there is ---- */

cl_stamp
st_txns_next_forget(const struct st_txns *t)
{
	cl_stamp next = t->next ? t->next + t->conf.grain : 0;

	LIST_FOREACH(at, &t->decisions)
	{
		const struct st_decision *d =
		    LIST_ENTRY(at, struct st_decision, link);

		cl_stamp at_least = d->stamp + t->conf.retention;

		if (!is_settled(d))
			continue;
		if (at_least <= d->deadline)
			at_least = d->deadline + 1;
		if (!next || at_least < next)
			next = at_least;
		break;
	}
	return next;
}
