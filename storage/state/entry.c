#include "storage/state/entry.h"

#include <xxhash.h>

#include "base/cur_inline.h"
#include "base/mutate.h"
#include "cluster/catalog.h"
#include "cluster/marks.h"
#include "cluster/row.h"
#include "cluster/write_block.h"
#include "storage/state/passed.h"

#define LIST_MAX     65536u
#define HEADER_BYTES 34u /* up to the stamp's end */
#define PARALLEL     1u  /* begins the last section of a prepare */

void
st_outcome_put(struct buf *b, uint8_t outcome, struct str reply)
{
	ASSERT(reply.len <= ST_REPLY_MAX);
	buf_u8(b, (uint8_t)(outcome | (reply.len ? ST_OUTCOME_REPLY : 0)));
	if (reply.len)
		buf_lenstr(b, reply);
}

bool
st_outcome_get(struct cur *c, uint8_t *outcome, struct str *reply)
{
	unsigned byte = cur_u8(c);

	*outcome = (uint8_t)(byte & ~ST_OUTCOME_REPLY);
	*reply = STR_NONE;
	if (!(byte & ST_OUTCOME_REPLY))
		return cur_ok(c);
	*reply = cur_lenstr(c);
	return cur_ok(c) && reply->len && reply->len <= ST_REPLY_MAX;
}

static void
put_op(struct buf *b, const struct st_op *op)
{
	buf_put(b, op->session, sizeof op->session);
	buf_varint(b, op->sequence);
	buf_varint(b, op->answered);
	st_outcome_put(b, op->outcome, op->reply);
}

static void
put_writes(struct buf *b, const struct st_entry *e)
{
	uint32_t n = e->block.len ? 0 : e->n_writes;

	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_write *w = &e->writes[i];

		buf_u8(b, w->kind);
		buf_lenstr(b, w->key);
		buf_lenstr(b, w->value);
		if (w->kind == CL_WRITE_PUT)
			cl_row_set_stamp(
			    b->p + b->len - w->value.len, e->stamp);
	}
}

static void
put_proposal(struct buf *b, const struct st_entry *e)
{
	put_op(b, &e->op);
	put_writes(b, e);
}

static void
put_participants(struct buf *b, const struct st_entry *e)
{
	buf_varint(b, e->n_participants);
	for (uint32_t i = 0; i < e->n_participants; i++)
		st_gid_put(b, e->participants[i]);
}

static void
put_prepare(struct buf *b, const struct st_entry *e)
{
	st_txn_put(b, &e->txn);
	buf_varint(b, e->part);
	buf_le64(b, e->age);
	st_ballot_put(b, &e->coordinator);
	st_gid_put(b, e->decides);
	buf_le64(b, e->deadline);
	buf_varint(b, e->n_shared);
	for (uint32_t i = 0; i < e->n_shared; i++)
		buf_lenstr(b, e->shared[i]);
	put_writes(b, e);
	if (!e->parallel)
		return;
	buf_u8(b, PARALLEL);
	put_participants(b, e);
	if (e->n_participants)
		put_op(b, &e->op);
}

static void
put_outcome(struct buf *b, const struct st_entry *e)
{
	st_txn_put(b, &e->txn);
	buf_u8(
	    b, (uint8_t)(e->outcome | (e->committed ? ST_OUTCOME_STAMPED : 0)));
	buf_le64(b, e->deadline);
	if (e->committed)
		buf_le64(b, e->committed);
}

/* Flags of a decide. */
#define WITH_OP    1u
#define WITH_PARTS 2u

static bool
has_several_parts(const struct st_entry *e)
{
	for (uint32_t i = 0; e->parts && i < e->n_participants; i++)
		if (e->parts[i] != 1)
			return true;
	return false;
}

static void
put_decide(struct buf *b, const struct st_entry *e)
{
	bool several = has_several_parts(e);

	put_outcome(b, e);
	buf_u8(b,
	    (uint8_t)((e->with_op ? WITH_OP : 0) | (several ? WITH_PARTS : 0)));
	if (e->with_op)
		put_op(b, &e->op);
	put_participants(b, e);
	for (uint32_t i = 0; several && i < e->n_participants; i++)
		buf_varint(b, e->parts[i]);
	put_writes(b, e);
}

static void
put_settled(struct buf *b, const struct st_entry *e)
{
	buf_varint(b, e->n_txns);
	for (uint32_t i = 0; i < e->n_txns; i++)
		st_txn_put(b, &e->txns[i]);
}

static void
put_forget(struct buf *b, const struct st_entry *e)
{
	buf_le64(b, e->floor);
	buf_varint(b, e->n_forget);
	for (uint32_t i = 0; i < e->n_forget; i++) {
		buf_lenstr(b, e->forget[i].key);
		buf_le64(b, e->forget[i].stamp);
	}
}

bool
st_members_has(const struct st_members *m, uint32_t member)
{
	for (uint32_t i = 0; i < m->n; i++)
		if (m->ids[i] == member)
			return true;
	return false;
}

void
st_members_put(struct buf *b, const struct st_members *m)
{
	buf_varint(b, m->n);
	for (uint32_t i = 0; i < m->n; i++)
		buf_le32(b, m->ids[i]);
}

static void
put_tables(struct buf *b, const struct st_schema *list, uint32_t n)
{
	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++) {
		buf_le32(b, list[i].table);
		buf_le32(b, list[i].version);
	}
}

static void
put_leave(struct buf *b, const struct st_entry *e)
{
	buf_le32(b, e->goes_to);
	put_tables(b, e->leaves, e->n_leaves);
}

static void
put_adopt(struct buf *b, const struct st_entry *e)
{
	buf_le32(b, e->version);
	buf_le64(b, e->floor);
	buf_le32(b, e->comes_from);
	put_tables(b, e->adopted, e->n_adopted);
	if (e->ranges.len)
		buf_lenstr(b, e->ranges);
}

static void
put_freeze(struct buf *b, const struct st_entry *e)
{
	if (!e->ranges.len)
		buf_le32(b, CL_MARK_FROZEN);
	buf_le32(b, e->version);
	if (e->ranges.len)
		buf_lenstr(b, e->ranges);
}

static void
put_riders(struct buf *b, const struct st_entry *e)
{
	buf_varint(b, e->n_riders);
	for (uint32_t i = 0; i < e->n_riders; i++) {
		const struct st_entry *r = &e->riders[i];

		buf_u8(b, (uint8_t)r->kind);
		if (r->kind == ST_ENTRY_DECIDE)
			put_decide(b, r);
		else
			put_outcome(b, r);
	}
}

struct st_entry
st_entry_decide(
    const struct st_entry *record, cl_stamp committed, cl_stamp stamp)
{
	return (struct st_entry){.kind = ST_ENTRY_DECIDE,
	    .stamp = stamp,
	    .txn = record->txn,
	    .outcome = CL_COMMIT,
	    .committed = committed,
	    /* A witness expects no commit after the deadline that it names. */
	    .deadline =
		stamp > record->deadline && !mutate("recovered_past_deadline")
		    ? stamp
		    : record->deadline,
	    .participants = record->participants,
	    .n_participants = record->n_participants,
	    .op = record->op,
	    .with_op = true};
}

cl_stamp
st_entry_row_stamp(const struct st_entry *e)
{
	return e->committed && !mutate("rows_stamped_by_resolve") ? e->committed
								  : e->stamp;
}

static void
put_entry(struct buf *b, const struct st_entry *e)
{
	const enum st_entry_kind kind =
	    st_entry_is_freeze(e) && !e->ranges.len ? ST_ENTRY_SCHEMA : e->kind;

	buf_u8(b, ST_ENTRY_FORMAT);
	buf_u8(b, (uint8_t)(kind | (e->n_riders ? ST_ENTRY_CARRIES : 0) |
			    (e->block.len ? ST_ENTRY_BLOCK : 0)));
	st_ballot_put(b, &e->ballot);
	buf_le64(b, e->index);
	buf_le64(b, e->stamp);
	if (e->block.len)
		buf_lenstr(b, e->block);
	if (e->n_riders)
		put_riders(b, e);
	switch (e->kind) {
	case ST_ENTRY_EMPTY:
	case ST_ENTRY_OUTCOMES:
		break;
	case ST_ENTRY_PROPOSAL:
		put_proposal(b, e);
		break;
	case ST_ENTRY_SCHEMA:
		buf_le32(b, e->table);
		buf_le32(b, e->version);
		break;
	case ST_ENTRY_FORGET:
		put_forget(b, e);
		break;
	case ST_ENTRY_PREPARE:
		put_prepare(b, e);
		break;
	case ST_ENTRY_DECIDE:
		put_decide(b, e);
		break;
	case ST_ENTRY_RESOLVE:
		put_outcome(b, e);
		break;
	case ST_ENTRY_SETTLED:
		put_settled(b, e);
		break;
	case ST_ENTRY_RESOLVE_SOME:
		put_outcome(b, e);
		buf_le64(b, e->upto);
		break;
	case ST_ENTRY_MEMBERS:
		st_members_put(b, e->members);
		break;
	case ST_ENTRY_LEAVE:
		put_leave(b, e);
		break;
	case ST_ENTRY_ADOPT:
		put_adopt(b, e);
		break;
	case ST_ENTRY_FREEZE:
		put_freeze(b, e);
		break;
	case ST_ENTRY_SPLIT:
		buf_le32(b, e->version);
		break;
	}
}

void
st_entry_encode(struct buf *b, const struct st_entry *e)
{
	size_t start = b->len;

	put_entry(b, e);
	if (!e->summed)
		return;
	b->p[start + 1] |= ST_ENTRY_SUMMED;
	buf_le64(b, XXH3_64bits(b->p + start, b->len - start));
}

bool
st_entry_is_intact(struct str bytes)
{
	struct cur sum;

	if (bytes.len < 2 || !(bytes.p[1] & ST_ENTRY_SUMMED))
		return true;
	if (bytes.len < 2 + sizeof(uint64_t))
		return false;
	sum = cur_of(str_skip(bytes, bytes.len - sizeof(uint64_t)));
	return cur_le64(&sum) ==
	       XXH3_64bits(bytes.p, bytes.len - sizeof(uint64_t));
}

bool
st_entry_block_is_intact(const struct st_entry *e)
{
	return !e->expanded.len ||
	       XXH3_64bits(e->expanded.p, e->expanded.len) == e->expanded_hash;
}

size_t
st_entry_size(struct str bytes)
{
	struct cur c;
	struct str block;
	size_t size;

	if (bytes.len < HEADER_BYTES || !(bytes.p[1] & ST_ENTRY_BLOCK))
		return bytes.len;
	c = cur_of(str_skip(bytes, HEADER_BYTES));
	block = cur_lenstr(&c);
	size = cl_block_size(block);
	return size > block.len ? bytes.len - block.len + size : bytes.len;
}

static inline bool
is_valid(const struct cl_write *w)
{
	if (w->kind == CL_WRITE_PUT)
		return w->value.len >= CL_ROW_HEADER;
	return w->kind == CL_WRITE_DELETE ||
	       ((w->kind == CL_WRITE_LOCK || w->kind == CL_WRITE_TOUCH ||
		    w->kind == CL_WRITE_RESTAMP) &&
		   !w->value.len);
}

static inline bool
get_write(struct cur *c, struct cl_write *w)
{
	w->kind = (uint8_t)cur_take_le(c, 1);
	w->key = cur_take_lenstr(c);
	w->value = cur_take_lenstr(c);
	return !c->bad && is_valid(w);
}

static bool
get_block(struct arena *a, struct str block, struct st_entry *e)
{
	struct cl_block_contents in;

	if (e->n_writes || !cl_block_open(a, block, &in))
		return false;
	for (const struct cl_write *w = in.writes; w < in.writes + in.n_writes;
	     w++) {
		if (!is_valid(w) ||
		    (w->kind == CL_WRITE_PUT && w->value.p[0] != CL_ROW_FORMAT))
			return false;
		if (w->kind == CL_WRITE_PUT && !mutate("block_rows_unstamped"))
			cl_row_set_stamp(
			    (void *)(uintptr_t)w->value.p, e->stamp);
	}
	e->writes = in.writes;
	e->n_writes = in.n_writes;
	e->expanded = in.list;
	e->expanded_hash = XXH3_64bits(in.list.p, in.list.len);
	return true;
}

static bool
may_have_block(unsigned kind)
{
	kind &= ~(ST_ENTRY_CARRIES | ST_ENTRY_SUMMED | ST_ENTRY_BLOCK);
	return kind == ST_ENTRY_PROPOSAL || kind == ST_ENTRY_PREPARE;
}

static bool
get_op(struct cur *c, struct st_op *op)
{
	struct str session = cur_bytes(c, sizeof op->session);

	op->sequence = cur_varint(c);
	op->answered = cur_varint(c);
	if (!st_outcome_get(c, &op->outcome, &op->reply))
		return false;
	memcpy(op->session, session.p, sizeof op->session);
	return op->outcome == CL_APPLIED || op->outcome == CL_FALSE;
}

static bool
get_writes(struct arena *a, struct cur *c, struct st_entry *e)
{
	struct cl_write *writes;
	uint64_t n = cur_varint(c);
	struct cur rest = *c;

	/* A write takes three bytes at least: no allocation on mere words. */
	if (!cur_ok(c) || n > LIST_MAX || n > c->left / 3)
		return false;
	writes = arena_alloc_raw(a, n * sizeof *writes);
	for (uint64_t i = 0; i < n; i++)
		if (!get_write(&rest, &writes[i]))
			return false;
	*c = rest;
	e->writes = writes;
	e->n_writes = (uint32_t)n;
	return true;
}

static bool
get_proposal(struct arena *a, struct cur *c, struct st_entry *e)
{
	return get_op(c, &e->op) && get_writes(a, c, e);
}

static bool
get_participants(struct arena *a, struct cur *c, struct st_entry *e)
{
	uint64_t n = cur_varint(c);
	struct st_gid *list;

	if (!cur_ok(c) || n > c->left / ST_GID_LEN)
		return false;
	list = NEW_N(a, struct st_gid, n);
	for (uint64_t i = 0; i < n; i++)
		st_gid_get(c, &list[i]);
	e->participants = list;
	e->n_participants = (uint32_t)n;
	return true;
}

static bool
get_parallel(struct arena *a, struct cur *c, struct st_entry *e)
{
	e->parallel = true;
	if (cur_u8(c) != PARALLEL || !get_participants(a, c, e))
		return false;
	return !e->n_participants ||
	       (get_op(c, &e->op) && e->op.outcome == CL_APPLIED &&
		   !e->op.reply.len);
}

static bool
get_prepare(struct arena *a, struct cur *c, struct st_entry *e)
{
	struct str *shared;
	uint64_t part, n;

	e->txn = st_txn_get(c);
	part = cur_varint(c);
	e->age = cur_le64(c);
	e->coordinator = st_ballot_get(c);
	st_gid_get(c, &e->decides);
	e->deadline = cur_le64(c);
	n = cur_varint(c);
	if (!cur_ok(c) || part > UINT32_MAX || n > LIST_MAX || n > c->left)
		return false;
	e->part = (uint32_t)part;
	shared = NEW_N(a, struct str, n);
	for (uint64_t i = 0; i < n; i++)
		shared[i] = cur_lenstr(c);
	e->shared = shared;
	e->n_shared = (uint32_t)n;
	return get_writes(a, c, e) && (!c->left || get_parallel(a, c, e));
}

static bool
get_outcome(struct cur *c, struct st_entry *e)
{
	e->txn = st_txn_get(c);
	e->outcome = cur_u8(c);
	e->deadline = cur_le64(c);
	if (e->outcome == (CL_COMMIT | ST_OUTCOME_STAMPED)) {
		e->outcome = CL_COMMIT;
		e->committed = cur_le64(c);
		return e->committed && e->committed <= e->stamp;
	}
	return e->outcome == CL_COMMIT || e->outcome == CL_ABORT ||
	       st_entry_is_veto(e);
}

static bool
get_parts(struct arena *a, struct cur *c, struct st_entry *e)
{
	uint32_t *parts = NEW_N(a, uint32_t, e->n_participants + 1);

	for (uint32_t i = 0; i < e->n_participants; i++) {
		uint64_t n = cur_varint(c);

		if (n > UINT32_MAX)
			return false;
		parts[i] = (uint32_t)n;
	}
	e->parts = parts;
	return true;
}

static bool
get_decide(struct arena *a, struct cur *c, struct st_entry *e)
{
	unsigned flags;

	if (!get_outcome(c, e))
		return false;
	flags = cur_u8(c);
	e->with_op = flags & WITH_OP;
	if (flags > (WITH_OP | WITH_PARTS) ||
	    (e->with_op && !get_op(c, &e->op)))
		return false;
	return get_participants(a, c, e) &&
	       (!(flags & WITH_PARTS) || get_parts(a, c, e)) &&
	       get_writes(a, c, e);
}

static bool
get_settled(struct arena *a, struct cur *c, struct st_entry *e)
{
	uint64_t n = cur_varint(c);
	struct st_txn *list;

	if (!cur_ok(c) || n > c->left / ST_TXN_LEN)
		return false;
	list = NEW_N(a, struct st_txn, n);
	for (uint64_t i = 0; i < n; i++)
		list[i] = st_txn_get(c);
	e->txns = list;
	e->n_txns = (uint32_t)n;
	return true;
}

static bool
get_forget(struct arena *a, struct cur *c, struct st_entry *e)
{
	struct st_forget *list;
	uint64_t n;

	e->floor = cur_le64(c);
	n = cur_varint(c);
	if (!cur_ok(c) || n > LIST_MAX || n > c->left / 9)
		return false;
	list = NEW_N(a, struct st_forget, n);
	for (uint64_t i = 0; i < n; i++) {
		list[i].key = cur_lenstr(c);
		list[i].stamp = cur_le64(c);
	}
	e->forget = list;
	e->n_forget = (uint32_t)n;
	return true;
}

bool
st_members_get(struct cur *c, struct st_members *m)
{
	uint64_t n = cur_varint(c);

	memset(m, 0, sizeof *m);
	if (!cur_ok(c) || !n || n > CL_COPIES_MAX)
		return false;
	for (; m->n < n; m->n++) {
		uint32_t member = cur_le32(c);

		if (st_members_has(m, member))
			return false;
		m->ids[m->n] = member;
	}
	return cur_ok(c);
}

static bool
get_members(struct arena *a, struct cur *c, struct st_entry *e)
{
	struct st_members *m = NEW(a, struct st_members);

	e->members = m;
	return st_members_get(c, m);
}

static bool
get_tables(struct arena *a, struct cur *c, const struct st_schema **out,
    uint32_t *count)
{
	struct st_schema *list;
	uint64_t n = cur_varint(c);

	if (!cur_ok(c) || !n || n > c->left / 8)
		return false;
	list = NEW_N(a, struct st_schema, n);
	for (uint64_t i = 0; i < n; i++) {
		list[i].table = cur_le32(c);
		list[i].version = cur_le32(c);
	}
	*out = list;
	*count = (uint32_t)n;
	return true;
}

static bool
get_leave(struct arena *a, struct cur *c, struct st_entry *e)
{
	e->goes_to = cur_le32(c);
	return get_tables(a, c, &e->leaves, &e->n_leaves);
}

static bool
get_ranges(struct cur *c, struct st_entry *e)
{
	e->ranges = cur_lenstr(c);
	return st_ranges_are_valid(e->ranges);
}

static bool
get_adopt(struct arena *a, struct cur *c, struct st_entry *e)
{
	e->version = cur_le32(c);
	e->floor = cur_le64(c);
	e->comes_from = cur_le32(c);
	return get_tables(a, c, &e->adopted, &e->n_adopted) && e->version &&
	       (!c->left || get_ranges(c, e));
}

static bool
get_riders(struct arena *a, struct cur *c, struct st_entry *e)
{
	uint64_t n = cur_varint(c);
	struct st_entry *list;

	if (!cur_ok(c) || !n || n > ST_RIDERS_MAX || n > c->left / ST_TXN_LEN)
		return false;
	list = NEW_N(a, struct st_entry, n);
	for (struct st_entry *r = list; r < list + n; r++) {
		r->kind = (enum st_entry_kind)cur_u8(c);
		r->ballot = e->ballot;
		r->index = e->index;
		r->stamp = e->stamp;
		if (r->kind == ST_ENTRY_DECIDE
			? !get_decide(a, c, r)
			: r->kind != ST_ENTRY_RESOLVE || !get_outcome(c, r))
			return false;
		if (!r->committed || r->n_writes)
			return false;
	}
	e->riders = list;
	e->n_riders = (uint32_t)n;
	return true;
}

static struct err *
malformed(struct arena *a)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED, "a log entry is malformed");
}

static struct err *
unknown(struct arena *a, const char *what, unsigned v)
{
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "the log holds an entry of %s %u, which this "
			    "build does not know",
			    what, v),
	    "Start the release that wrote the log, or a newer one.");
}

static bool
get_body(struct arena *a, struct cur *c, struct st_entry *e)
{
	bool ok = true;

	switch (e->kind) {
	case ST_ENTRY_EMPTY:
	case ST_ENTRY_OUTCOMES:
		break;
	case ST_ENTRY_PROPOSAL:
		ok = get_proposal(a, c, e);
		break;
	case ST_ENTRY_SCHEMA:
		e->table = cur_le32(c);
		e->version = cur_le32(c);
		if (e->table == CL_MARK_FROZEN)
			e->kind = ST_ENTRY_FREEZE;
		break;
	case ST_ENTRY_FREEZE:
		e->version = cur_le32(c);
		ok = get_ranges(c, e);
		break;
	case ST_ENTRY_FORGET:
		ok = get_forget(a, c, e);
		break;
	case ST_ENTRY_PREPARE:
		ok = get_prepare(a, c, e);
		break;
	case ST_ENTRY_DECIDE:
		ok = get_decide(a, c, e);
		break;
	case ST_ENTRY_RESOLVE:
		ok = get_outcome(c, e);
		break;
	case ST_ENTRY_SETTLED:
		ok = get_settled(a, c, e);
		break;
	case ST_ENTRY_RESOLVE_SOME:
		ok = get_outcome(c, e);
		e->upto = cur_le64(c);
		break;
	case ST_ENTRY_MEMBERS:
		ok = get_members(a, c, e);
		break;
	case ST_ENTRY_LEAVE:
		ok = get_leave(a, c, e);
		break;
	case ST_ENTRY_ADOPT:
		ok = get_adopt(a, c, e);
		break;
	case ST_ENTRY_SPLIT:
		e->version = cur_le32(c);
		ok = e->version >= 2 && e->version <= CL_SLOTS_MAX;
		break;
	}
	return ok;
}

struct err *
st_entry_decode(struct arena *a, struct str bytes, struct st_entry *e)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);
	unsigned flagged = cur_u8(&c), kind;
	bool has_block = flagged & ST_ENTRY_BLOCK && may_have_block(flagged);
	struct str block = STR_NONE;

	memset(e, 0, sizeof *e);
	if (has_block)
		flagged ^= ST_ENTRY_BLOCK;
	kind = flagged & ~ST_ENTRY_CARRIES;
	if (cur_ok(&c) && format != ST_ENTRY_FORMAT)
		return unknown(a, "format", format);
	e->summed = (kind ^ ST_ENTRY_SUMMED) <= ST_ENTRY_OUTCOMES;
	if (e->summed) {
		if (!st_entry_is_intact(bytes))
			return malformed(a);
		c.left -= sizeof(uint64_t);
		kind ^= ST_ENTRY_SUMMED;
		flagged ^= ST_ENTRY_SUMMED;
	}
	e->kind = (enum st_entry_kind)kind;
	e->ballot = st_ballot_get(&c);
	e->index = cur_le64(&c);
	e->stamp = cur_le64(&c);
	if (has_block)
		block = cur_lenstr(&c);
	if (flagged != kind && kind <= ST_ENTRY_OUTCOMES &&
	    !get_riders(a, &c, e))
		return malformed(a);
	if (cur_ok(&c) && (kind < ST_ENTRY_EMPTY || kind > ST_ENTRY_FREEZE))
		return unknown(a, "kind", flagged);
	return get_body(a, &c, e) && cur_done(&c) &&
		       (!has_block || get_block(a, block, e))
		   ? NULL
		   : malformed(a);
}
