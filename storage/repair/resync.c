#include "storage/repair/resync.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/index/fill.h"
#include "storage/member/mirrored.h"
#include "storage/placement/handover.h"
#include "storage/placement/past_drops.h"
#include "storage/raft/adopted.h"
#include "storage/raft/apply.h"
#include "storage/raft/catalog.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/raft/room.h"
#include "storage/repair/clear.h"
#include "storage/repair/resync_int.h"
#include "storage/repair/throttle.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/history_record.h"
#include "storage/runtime/peer.h"
#include "storage/state/pass.h"
#include "storage/state/txns.h"

/* Groups at once; the others wait for their turn. */
#define RESYNCS_MAX 4u
#define CALL_US     6000000u
#define PAUSE_US    200000u
#define TURN_US     10000u /* while others wait for theirs */
#define FULL_US     100000u
#define CATALOG_US  1000000u
#define REACH_US    1000000u
#define CALLS_MAX   10000u /* of one state */
/* The first who is asked may only know who leads. */
#define EMPTY_TRIES 3

enum going {
	GOING_DONE,
	GOING_ON,
	GOING_AGAIN /* nothing came of it now: later */
};

/* Copies that are to be complete, and are not. */
static void
count_incomplete(struct st_node *n, bool more)
{
	n->n_incomplete += more ? 1 : -1u;
	metric_set(M_NODE_INCOMPLETE, n->n_incomplete);
}

static void
note_incomplete(struct st_group *g, bool incomplete)
{
	if (!g->resync.away)
		count_incomplete(g->node, incomplete);
	g->incomplete = incomplete;
}

/* Does the catalog give the group to others? */
static void
note_away(struct st_group *g, bool away)
{
	if (g->incomplete && g->resync.away != away)
		count_incomplete(g->node, !away);
	g->resync.away = away;
}

/* ---- asking ---- */

/* The leader, as far as known; else each in turn, which makes one of them
 * stand. */
static uint32_t
whom_to_ask(struct pull *p)
{
	struct st_group *g = p->group;
	struct st_resync *r = &g->resync;
	uint32_t self = p->node->id.member, n = g->n_members;
	uint32_t known = st_group_follows(g);

	/* Who has left the group long ago gives hints of that time. */
	if (!known || known == r->refused ||
	    !st_catalog_is_member(p->node, g->gid))
		known = r->hint ? r->hint : g->leader;
	r->hint = 0;
	if (known && known != self && known != r->refused &&
	    st_link_alive(p->node, known))
		return known;
	r->refused = 0;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t m = g->members[r->asked++ % n];

		if (m != self && st_link_alive(p->node, m))
			return m;
	}
	return 0;
}

static bool
is_refusal(struct pull *p, const struct st_reply_msg *reply)
{
	const struct cl_resync_page *rows = reply->msg;
	const struct cl_history_page *history = reply->msg;
	bool has_rows = reply->kind == CL_MSG_RESYNC_PAGE;
	unsigned reason = has_rows ? rows->reason : history->reason;

	if (!reason)
		return false;
	p->group->resync.hint = has_rows ? rows->leader : history->leader;
	p->group->resync.refused = p->source;
	LOG(p->node->world, LOG_TRACE, "resync", "refused",
	    "member=%u reason=%u", p->source, reason);
	return true;
}

const void *
st_pull_ask(
    struct pull *p, struct arena *a, enum cl_msg_kind kind, const void *m)
{
	struct st_node *n = p->node;
	struct st_reply_msg reply;
	struct err *e = st_member_call(n, a, p->source, kind, m,
	    world_mono_us(n->world) + CALL_US, &reply);

	if (e ||
	    reply.kind != (kind == CL_MSG_RESYNC_GET ? CL_MSG_RESYNC_PAGE
						     : CL_MSG_HISTORY_PAGE)) {
		LOG(n->world, LOG_TRACE, "resync", "no_answer",
		    "member=%u why=\"%s\"", p->source,
		    e ? e->message : "an answer to something else");
		return NULL;
	}
	if (is_refusal(p, &reply))
		return NULL;
	/* The catalog decides which rows are the group's. The catalog's own
	 * group has fixed tables, and may lack a leader until this replica is
	 * complete. */
	if (p->group->gid.placement != CL_PLACEMENT_CATALOG &&
	    !st_catalog_wait(
		n, reply.catalog, world_mono_us(n->world) + CATALOG_US))
		return NULL;
	return reply.msg;
}

static const struct cl_resync_page *
ask(struct pull *p, struct arena *a, struct cl_resync_get *m)
{
	struct st_node *n = p->node;
	struct st_group *g = p->group;

	m->placement = g->gid.placement;
	m->slot = g->gid.slot;
	m->epoch = g->gid.epoch;
	m->bytes = m->what == CL_RESYNC_ROWS ? st_throttle_page(g)
					     : n->conf.resync_page;
	/* Whoever asks does not lead; others need not wait for the lease. */
	m->round = 0;
	if (g->promise.member == n->id.member &&
	    g->state == ST_GROUP_FOLLOWING) {
		m->round = g->promise.round;
		m->incarnation = g->promise.incarnation;
	}
	return st_pull_ask(p, a, CL_MSG_RESYNC_GET, m);
}

static bool
is_over(const struct st_node *n)
{
	return n->state > ST_NODE_SERVING;
}

/* Returns NULL if the node cannot find out which dropped tables it keeps. */
static const struct cl_catalog *
newest_view(struct pull *p)
{
	struct st_group *g = p->group;

	do {
		const struct cl_catalog *c = st_handover_view(g, p->arena);

		if (g->gid.placement == CL_PLACEMENT_CATALOG)
			return c;
		if (st_dropped_covers(p->node, UINT64_MAX))
			return st_dropped_view(
			    p->node, p->arena, c, g->gid.placement);
	} while (st_past_drops_settle(p->node, UINT64_MAX));
	return NULL;
}

bool
st_pull_write(struct pull *p, void (*job)(struct kv *kv, void *arg), void *arg,
    const struct cl_catalog **catalog)
{
	struct st_node *n = p->node;
	enum engine_result r;

	for (;;) {
		if (catalog && !(*catalog = newest_view(p)))
			return false;
		st_dropped_spoil(n, p->group->gid);
		r = engine_run_slow(n->engine, st_group_lane(p->group->gid),
		    ENGINE_WRITE, job, arg);
		st_dropped_spoil(n, p->group->gid);
		if (r != ENGINE_FULL)
			return true;
		if (is_over(n))
			return false;
		fiber_sleep(n->world, world_mono_us(n->world) + FULL_US);
	}
}

/* ---- the state ---- */

struct piece {
	struct piece *next;
	struct str key, value;
};

struct state {
	struct arena *arena; /* a root */
	struct st_gid gid;
	const struct cl_catalog *catalog;
	struct st_group_record record;
	struct piece *pieces;
	struct piece **tail;
	bool damaged; /* this replica */
};

static bool
take_pieces(struct state *s, const struct cl_resync_page *page)
{
	for (uint32_t i = 0; i < page->n_rows; i++) {
		const struct cl_row *r = &page->rows[i];
		struct piece *x = NEW(s->arena, struct piece);
		bool session = r->key.len == 17 && r->key.p[0] == 'S';
		bool schema =
		    r->key.len == 5 && r->key.p[0] == 'V' && r->value.len == 4;
		bool members = str_eq(r->key, STR("M"));

		if (!session && !schema && !members && !st_txns_owns(r->key))
			return false;
		x->key = arena_str(s->arena, r->key);
		x->value = arena_str(s->arena, r->value);
		*s->tail = x;
		s->tail = &x->next;
	}
	s->record = (struct st_group_record){
	    .ballot = {page->round, page->member, page->incarnation},
	    .applied = page->index,
	    .stamp = page->stamp,
	    .floor = page->floor,
	    .catalog_version = page->catalog};
	return true;
}

/* All of it, as of one index. */
static bool
fetch_state(struct pull *p, struct state *s)
{
	uint64_t known = st_group_acknowledged(p->group).index;
	struct cl_resync_get m = {.what = CL_RESYNC_STATE,
	    .applied = known > p->group->applied ? known : p->group->applied};

	s->tail = &s->pieces;
	for (uint32_t i = 0; i < CALLS_MAX; i++) {
		struct arena *a = arena_new(p->arena, "state page");
		const struct cl_resync_page *page = ask(p, a, &m);
		bool ok = page && (!m.index || page->index == m.index) &&
			  take_pieces(s, page) && (page->done || page->n_rows);

		if (ok && !page->done) {
			m.index = page->index;
			m.after = arena_str(
			    s->arena, page->rows[page->n_rows - 1].key);
		} else {
			bool done = ok && page->done;

			arena_free(a);
			return done;
		}
		arena_free(a);
	}
	return false;
}

static void
del_letter(struct kv *kv, struct state *s, char letter)
{
	struct buf from;

	buf_init(&from, s->arena);
	buf_u8(&from, (uint8_t)letter);
	st_gid_put(&from, s->gid);
	kv_del_range(kv, KV_META, buf_view(&from),
	    cl_key_after_prefix(s->arena, buf_view(&from)));
}

static void
put_group(struct kv *kv, struct state *s)
{
	const struct st_pass pass = {
	    .ballot = s->record.ballot, .begun = s->record.applied};
	struct buf key, value;

	buf_init(&key, s->arena);
	buf_init(&value, s->arena);
	st_key_group(&key, s->gid);
	st_group_record_put(&value, &s->record);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	key.len = value.len = 0;
	st_key_pass(&key, s->gid);
	st_pass_put(&value, &pass);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

/* Everything that is not rows, at once. */
static void
adopt_job(struct kv *kv, void *arg)
{
	struct state *s = arg;
	struct buf key, from;

	for (const char *letter = "DEMSVY"; *letter; letter++)
		del_letter(kv, s, *letter);
	st_clear_books(kv, s->arena, s->catalog, s->gid, s->damaged);
	for (const struct piece *x = s->pieces; x && !kv_failed(kv);
	     x = x->next) {
		buf_init(&key, s->arena);
		buf_u8(&key, x->key.p[0]);
		st_gid_put(&key, s->gid);
		buf_str(&key, str_skip(x->key, 1));
		kv_put(kv, KV_META, buf_view(&key), x->value);
	}
	buf_init(&from, s->arena);
	st_gid_put(&from, s->gid);
	kv_del_range(kv, KV_LOG, buf_view(&from),
	    cl_key_after_prefix(s->arena, buf_view(&from)));
	put_group(kv, s);
}

/* The group in memory, as it would be loaded now. */
static struct err *
adopt_memory(struct st_group *g, const struct state *s)
{
	cl_stamp window = CL_STAMP_OF_MS(g->node->conf.retry_window_us / 1000);

	st_group_reset(g, &s->record);
	g->changed_to.n = 0;
	g->results = st_results_new(g->state_arena, window);
	for (const struct piece *x = s->pieces; x; x = x->next) {
		struct cur k = cur_of(str_skip(x->key, 1));
		struct cur v = cur_of(x->value);

		if (x->key.p[0] == 'V')
			st_group_set_schema(g, cur_be32(&k), cur_le32(&v));
		else if (x->key.p[0] == 'M')
			st_members_get(&v, &g->changed_to);
		else if (st_txns_owns(x->key))
			TRY(st_txns_load(
			    s->arena, st_group_txns(g), x->key, x->value));
		else
			TRY(st_results_load(s->arena, g->results,
			    (const uint8_t *)x->key.p + 1, x->value));
	}
	st_results_loaded(g->results, g->applied);
	if (g->txns)
		st_txns_loaded(g->txns, g->applied);
	return NULL;
}

static void
observe_reset(const struct st_group *g)
{
	const struct st_observer *o = g->node->conf.observer;

	if (o && o->reset)
		o->reset(
		    o->arg, &(struct st_observed){.member = g->node->id.member,
				.placement = g->gid.placement,
				.slot = g->gid.slot,
				.epoch = g->gid.epoch,
				.round = g->applied_ballot.round,
				.ballot_member = g->applied_ballot.member,
				.incarnation = g->applied_ballot.incarnation,
				.index = g->applied});
}

/* Has this copy acknowledged entries that follow that committed one? Those of a
 * log that differs from it are never committed (Raft 7). */
static bool
goes_on_from(const struct st_group *g, const struct st_place *at)
{
	struct st_place known = st_group_acknowledged(g);

	if (mutate("state_up_to_date"))
		return !st_log_covers(*at, known);
	return known.index > at->index && !mutate("state_of_any_log") &&
	       (at->index == g->applied || st_group_is_pending(g, at));
}

/* It may take back nothing that is applied here, or may still be committed. */
static bool
may_adopt(const struct st_group *g, const struct state *s)
{
	struct st_place there = {s->record.ballot, s->record.applied};

	return g->state == ST_GROUP_FOLLOWING && there.index &&
	       there.index >= g->applied && !goes_on_from(g, &there);
}

static bool
are_members(struct str record)
{
	struct cur c = cur_of(record);
	struct st_members m;

	return st_members_get(&c, &m) && cur_done(&c);
}

/* Are the records readable? Before anything is changed. */
static bool
is_sound(struct st_node *n, const struct state *s)
{
	struct arena *a = arena_new(n->arena, "check state");
	struct st_results *r = st_results_new(a, 1);
	struct st_locks locks;
	uint64_t memory = 0;
	struct st_txns_conf conf = {
	    .locks = &locks, .retention = 1, .grain = 1, .memory = &memory};
	struct st_txns *t = st_txns_new(a, &conf);
	bool ok = true;

	for (const struct piece *x = s->pieces; x && ok; x = x->next)
		if (x->key.p[0] == 'M')
			ok = are_members(x->value);
		else if (x->key.p[0] == 'S')
			ok = !st_results_load(
			    a, r, (const uint8_t *)x->key.p + 1, x->value);
		else if (st_txns_owns(x->key))
			ok = !st_txns_load(a, t, x->key, x->value);
	arena_free(a);
	return ok;
}

/* As if its last entry had been sent here (Raft 7): no earlier leader may put
 * entries behind it. */
static void
promise_state(struct st_group *g, const struct state *s)
{
	CODE_PROBE("snapshot_of_later_term",
	    st_ballot_cmp(&s->record.ballot, &g->promise) > 0);
	if (st_ballot_cmp(&s->record.ballot, &g->promise) > 0 &&
	    !mutate("state_unpromised"))
		st_group_promise(g, &s->record.ballot);
	st_log_promised(g);
}

static bool
adopt(struct pull *p, struct state *s)
{
	struct st_group *g = p->group;
	struct err *e;
	bool ok;

	promise_state(g, s);
	st_group_hold(g);
	/* What is on its way to disk must not come after. */
	while (g->flushed < g->last)
		cond_wait_hard(&g->changed);
	ok = may_adopt(g, s);
	s->damaged = g->resync.damaged;
	/* It goes ahead of the others. */
	if (ok && p->node->witness)
		st_mirrored_doubt(p->node);
	ok = ok && st_pull_write(p, adopt_job, s, &s->catalog);
	if (ok) {
		engine_sync(p->node->engine);
		if (!g->incomplete)
			note_incomplete(g, true);
		g->resync.begun = true;
		g->resync.again = false;
		g->resync.history_from = 0;
		g->resync.place =
		    (struct st_place){s->record.ballot, s->record.applied};
		e = adopt_memory(g, s);
		ASSERT(!e); /* is_sound */
		ASSERT(st_ballot_cmp(&g->last_ballot, &g->promise) <= 0);
		st_config_load(g);
		observe_reset(g);
		LOG(p->node->world, LOG_INFO, "resync", "begun",
		    "placement=%u slot=%u index=%" PRIu64 " from=%u",
		    g->gid.placement, g->gid.slot, g->applied, p->source);
	}
	st_group_release(g);
	return ok;
}

static void
no_job(struct kv *kv, void *arg)
{
	(void)kv;
	(void)arg;
}

/* Rows of these slots may have been another group's. That group's jobs under
 * way may go by an older catalog, and must not come after the new rows. */
static void
let_others_end(struct pull *p)
{
	const struct cl_catalog *c = st_catalog_pin(p->node, p->arena);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++) {
			struct st_group *other;

			if (!o->u.placement.ranged && i != p->group->gid.slot)
				continue;
			other = st_group_find(p->node, o->id, (uint16_t)i);
			if (other && other != p->group &&
			    st_group_loaded(other))
				engine_run(p->node->engine,
				    st_group_lane(other->gid), ENGINE_READ,
				    no_job, NULL);
		}
}

static enum going
take_state(struct pull *p)
{
	struct st_group *g = p->group;
	struct st_scratch *scratch = st_scratch_new(p->node, "state");
	struct state s = {.arena = scratch->arena, .gid = g->gid};
	bool ok;

	if (g->state != ST_GROUP_FOLLOWING) {
		st_scratch_free(scratch);
		return GOING_AGAIN;
	}
	/* Meanwhile the log does not grow, or it would always be ahead. */
	g->resync.deaf = true;
	ok = !st_adopted_relies_on(g) && fetch_state(p, &s) &&
	     is_sound(p->node, &s);
	if (mutate("resync_rows_only")) {
		s.pieces = NULL;
		s.record.floor = 0;
	}
	/* Only now does the catalog have all rows that the state stands for. */
	if (ok)
		let_others_end(p);
	ok = ok && adopt(p, &s);
	g->resync.deaf = false;
	cond_broadcast(&g->changed);
	st_scratch_free(scratch);
	return ok ? GOING_ON : GOING_AGAIN;
}

/* ---- rows ---- */

enum { INSTALL_OK, INSTALL_OLD, INSTALL_CROWDED };

struct install {
	struct arena *arena; /* a root */
	struct st_gid gid;
	const struct cl_catalog *catalog;
	struct st_history *history;
	struct st_gaps *gaps;
	const struct cl_resync_page *page;
	struct str after;
	bool history_follows;
	int result;
};

static bool
read_pass(
    struct kv *kv, struct arena *a, struct st_gid gid, struct st_pass *out)
{
	struct buf key;
	struct str v;

	buf_init(&key, a);
	st_key_pass(&key, gid);
	return kv_get(kv, KV_META, buf_view(&key), &v) &&
	       st_pass_get(arena_str(a, v), out);
}

static uint64_t
read_applied(struct kv *kv, struct arena *a, struct st_gid gid)
{
	struct st_group_record r = {.applied = 0};
	struct buf key;
	struct str v;

	buf_init(&key, a);
	st_key_group(&key, gid);
	if (kv_get(kv, KV_META, buf_view(&key), &v))
		st_group_record_get(v, &r);
	return r.applied;
}

static void
put_rows(struct kv *kv, struct install *x)
{
	struct st_books b;
	uint32_t table, last = 0;
	uint16_t slot;
	struct str rest;
	bool ours = false;

	st_books_open(&b, kv, x->arena, x->catalog, x->gid, x->gaps);
	st_books_history(&b, x->history, 0);
	b.history_follows = x->history_follows;
	for (uint32_t i = 0; i < x->page->n_rows && !kv_failed(kv); i++) {
		const struct cl_row *r = &x->page->rows[i];

		cl_key_split(r->key, &table, &slot, &rest);
		if (table != last)
			ours = st_slice_has(x->catalog, x->gid, table);
		last = table;
		/* A table that is dropped here already is swept here. */
		if (ours)
			st_books_put(&b, r->key, r->value);
	}
	st_books_close(&b);
}

/* A page and the place up to which there are pages, at once: whole, or not. */
static void
install_job(struct kv *kv, void *arg)
{
	struct install *x = arg;
	uint64_t applied = read_applied(kv, x->arena, x->gid);
	const struct st_place at = {
	    {x->page->round, x->page->member, x->page->incarnation},
	    x->page->index};
	struct st_pass pass;
	struct buf key, value;
	struct str upto;

	x->result = INSTALL_OLD;
	if (!read_pass(kv, x->arena, x->gid, &pass) ||
	    !str_eq(st_pass_end(&pass), x->after) ||
	    (applied > at.index && !mutate("resync_page_any_index"))) {
		kv_abort(kv);
		return;
	}
	upto = x->page->done ? ST_PASS_END : x->page->upto;
	if (!st_pass_add(&pass, upto, at, applied)) {
		x->result = INSTALL_CROWDED;
		kv_abort(kv);
		return;
	}
	put_rows(kv, x);
	pass.lacks_history |=
	    x->history_follows && !mutate("history_not_awaited");
	buf_init(&key, x->arena);
	buf_init(&value, x->arena);
	st_key_pass(&key, x->gid);
	st_pass_put(&value, &pass);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	x->result = INSTALL_OK;
}

/* Bytes from a socket: rows of this slot, in order, in the page's range. */
static bool
is_page(const struct cl_resync_page *page, struct st_gid gid, struct str after)
{
	struct str last = after, rest;
	struct cl_row_head h;
	uint32_t table;
	uint16_t slot;

	for (uint32_t i = 0; i < page->n_rows; i++) {
		const struct cl_row *r = &page->rows[i];

		if (!cl_key_split(r->key, &table, &slot, &rest) ||
		    (slot != gid.slot && !(slot & CL_SLOT_INTERLEAVED)) ||
		    cl_key_cmp(r->key, last) <= 0 || !cl_row_head(r->value, &h))
			return false;
		last = r->key;
	}
	return page->done || (cl_key_cmp(page->upto, after) > 0 &&
				 cl_key_cmp(page->upto, last) >= 0 &&
				 str_cmp(page->upto, ST_PASS_END) < 0);
}

/* Removes this replica's rows after one key and up to another. Before the first
 * page that includes the index entries, since no row has been installed. */
static bool
clear(struct pull *p, struct str after, struct str upto, struct st_emptied *out)
{
	struct st_clearing x = {.gid = p->group->gid,
	    .upto = upto,
	    .reclaims = p->group->resync.away,
	    .at = {after.len ? ST_CLEAR_ROWS : ST_CLEAR_HISTORY, .key = after}};
	struct buf position;
	bool ok = true;

	buf_init(&position, p->arena);
	while (ok && !x.done) {
		struct st_scratch *s = st_scratch_new(p->node, "clear");
		struct arena *catalogs = arena_new(p->arena, "clear");
		struct pull step = *p;

		step.arena = catalogs;
		arena_limit(s->arena, 0); /* it may hold a large value */
		x.next.key = STR_NONE;
		x.arena = s->arena;
		ok = st_pull_write(&step, st_clear_job, &x, &x.catalog) &&
		     !is_over(p->node) && !x.unknown;
		out->rows += x.rows;
		out->bytes += x.bytes;
		x.at = x.next;
		position.len = 0;
		buf_str(&position, x.next.key);
		x.at.key = buf_view(&position);
		arena_free(catalogs);
		st_scratch_free(s);
	}
	return ok;
}

static void
note_page(struct pull *p, const struct cl_resync_page *page)
{
	struct st_resync *r = &p->group->resync;
	size_t bytes = 0;

	for (uint32_t i = 0; i < page->n_rows; i++)
		bytes += page->rows[i].key.len + page->rows[i].value.len;
	r->rows += page->n_rows;
	r->bytes += bytes;
	metric_add(M_NODE_RESYNC_ROWS, page->n_rows);
	metric_add(M_NODE_RESYNC_BYTES, bytes);
	st_throttle(p->group, bytes);
}

/* How long to wait for something: others may have to do until then. */
static uint64_t
turn_us(const struct st_node *n, uint64_t alone)
{
	return list_empty(&n->resyncs) ? alone : TURN_US;
}

/* Until that much is applied, which lets ranges be told apart no longer. If
 * nothing comes others have their turn: this member may have been taken out of
 * the group. */
static enum going
wait_applied(struct st_group *g, const struct st_pass *pass, uint64_t index)
{
	uint64_t before = g->applied;

	if (!mutate("given_forgotten"))
		st_resync_given(g, &pass->given);
	cond_wait(&g->changed,
	    world_mono_us(g->node->world) + turn_us(g->node, REACH_US));
	return g->applied > before || g->applied >= index ? GOING_ON
							  : GOING_AGAIN;
}

static enum going
install(struct pull *p, struct install *x)
{
	struct st_emptied old = {.rows = 0};

	if (!is_page(x->page, x->gid, x->after)) {
		LOG(p->node->world, LOG_ERROR, "resync", "malformed_page",
		    "placement=%u slot=%u from=%u", x->gid.placement,
		    x->gid.slot, p->source);
		return GOING_AGAIN;
	}
	x->history_follows = x->page->has_history && !p->node->witness;
	if (x->gid.placement != CL_PLACEMENT_CATALOG)
		st_dropped_give_up(p->node, x->page->has_history
						? x->page->drop_horizon
						: ST_DROPS_ALL);
	if (!clear(p, x->after, x->page->upto, &old) ||
	    !st_room_wait(p->group, x->page) ||
	    !st_pull_write(p, install_job, x, &x->catalog))
		return GOING_AGAIN;
	return GOING_ON;
}

/* The next page. Nothing is applied from before it is asked for until it is
 * installed, so that it is not too old when it comes. */
static enum going
take_page(struct pull *p, struct st_scratch *s, const struct st_pass *pass)
{
	struct st_group *g = p->group;
	struct str after = st_pass_end(pass);
	struct cl_resync_get m = {.what = CL_RESYNC_ROWS, .after = after};
	struct install x = {.arena = s->arena,
	    .history = g->node->history,
	    .gaps = g->node->gaps,
	    .gid = g->gid,
	    .after = after,
	    .result = INSTALL_OLD};
	enum going going = GOING_AGAIN;

	if (!mutate("resync_page_any_index"))
		st_group_hold(g);
	m.applied = g->applied;
	x.page = ask(p, p->arena, &m);
	/* Time for entries to come between, which is seldom in so short a
	 * while. */
	if (mutate("resync_page_any_index"))
		(void)wait_applied(g, pass, 0);
	if (x.page)
		going = install(p, &x);
	if (!mutate("resync_page_any_index"))
		st_group_release(g);
	if (going != GOING_ON)
		return going;
	if (x.result == INSTALL_OK)
		note_page(p, x.page);
	else if (x.result == INSTALL_CROWDED)
		return wait_applied(g, pass, g->applied + 1);
	else
		return GOING_AGAIN;
	return GOING_ON;
}

/* ---- the end ---- */

struct finish {
	struct arena *arena; /* a root */
	struct st_gid gid;
	struct st_pass pass;
	struct str after;
	bool there, ended;
};

static void
look_job(struct kv *kv, void *arg)
{
	struct finish *f = arg;

	f->there = read_pass(kv, f->arena, f->gid, &f->pass);
}

static void
finish_job(struct kv *kv, void *arg)
{
	struct finish *f = arg;
	struct st_pass pass;
	struct buf key;

	f->ended = read_pass(kv, f->arena, f->gid, &pass) &&
		   str_eq(st_pass_end(&pass), ST_PASS_END) &&
		   read_applied(kv, f->arena, f->gid) >= st_pass_index(&pass);
	if (!f->ended)
		return;
	buf_init(&key, f->arena);
	st_key_pass(&key, f->gid);
	kv_del(kv, KV_META, buf_view(&key));
}

/* The catalog's copy becomes this node's catalog again, unless that is newer
 * already. */
static bool
adopt_catalog(struct st_group *g)
{
	struct arena *a = arena_new(g->node->arena, "catalog");
	struct err *e = st_catalog_rebuild(g->node, a, g);

	if (e)
		LOG(g->node->world, LOG_ERROR, "resync", "catalog",
		    "why=\"%s\"", e->message);
	else
		st_config_load(g);
	arena_free(a);
	return !e;
}

/* All rows are there, and are those of one index. It is on disk before
 * anything is acknowledged. */
static bool
finish(struct pull *p, struct finish *f)
{
	struct st_group *g = p->group;
	bool ok;

	st_group_hold(g);
	/* The copy may be ahead of what others have by now. */
	if (p->node->witness)
		st_mirrored_doubt(p->node);
	ok = st_pull_write(p, finish_job, f, NULL) && f->ended;
	if (ok) {
		engine_sync(p->node->engine);
		if (g->gid.placement == CL_PLACEMENT_CATALOG)
			adopt_catalog(g);
		st_history_keep_for_slots(p->node);
		g->resync.begun = g->resync.damaged = false;
		g->resync.again = false;
		note_incomplete(g, false);
		cond_broadcast(&g->changed);
		st_fill_wake(p->node);
		metric_inc(M_NODE_RESYNCS_ENDED);
		LOG(p->node->world, LOG_INFO, "resync", "ended",
		    "placement=%u slot=%u index=%" PRIu64 " rows=%" PRIu64,
		    g->gid.placement, g->gid.slot, g->applied, g->resync.rows);
	}
	st_group_release(g);
	return ok;
}

/* Committed, also when the one who leads now has yet to find that out: it may
 * need this very copy for it. An earlier leader may have left other entries
 * here. */
void
st_resync_given(struct st_group *g, const struct st_place *at)
{
	uint64_t upto = at->index < g->last ? at->index : g->last;

	if (upto <= g->committed ||
	    (!st_group_is_pending(g, at) && !mutate("page_of_another_log")))
		return;
	g->committed = upto;
	st_group_committed(g);
}

static enum going
take_rows(struct pull *p)
{
	struct st_group *g = p->group;
	struct st_scratch *s = st_scratch_new(p->node, "resync");
	struct finish f = {.arena = s->arena, .gid = g->gid};
	enum going going = GOING_ON;

	engine_run(
	    p->node->engine, st_group_lane(g->gid), ENGINE_READ, look_job, &f);
	ASSERT(f.there);
	if (!str_eq(st_pass_end(&f.pass), ST_PASS_END)) {
		going = take_page(p, s, &f.pass);
	} else if (g->applied < st_pass_index(&f.pass)) {
		going = wait_applied(g, &f.pass, st_pass_index(&f.pass));
	} else if (f.pass.lacks_history &&
		   !st_pull_history(p, f.pass.given.index)) {
		going = GOING_AGAIN;
	} else if (finish(p, &f)) {
		going = GOING_DONE;
	}
	st_scratch_free(s);
	return going;
}

/* ---- turns ---- */

static bool
needs_state(const struct st_group *g)
{
	return !g->resync.begun || g->resync.again;
}

static enum going
step(struct st_group *g)
{
	struct st_node *n = g->node;
	struct pull p = {.node = n, .group = g};
	enum going going;

	/* It has moved away; if it comes back the leader sends entries again.
	 */
	note_away(g, !st_catalog_is_member(n, g->gid));
	if (g->resync.away)
		return GOING_DONE;
	/* Another leader had the entries after all. */
	if (!g->resync.begun && !g->resync.damaged &&
	    g->committed > g->resync.behind)
		return GOING_DONE;
	p.source = whom_to_ask(&p);
	if (!p.source)
		return GOING_AGAIN;
	p.arena = arena_new(n->arena, "resync");
	going = needs_state(g) ? take_state(&p) : take_rows(&p);
	arena_free(p.arena);
	return going;
}

/* Which indexes the rows here have is known only with the newest catalog since
 * the start (index.h). */
static bool
may_step(const struct st_group *g)
{
	return g->gid.placement == CL_PLACEMENT_CATALOG ||
	       g->node->catalog.followed;
}

/* The catalog's copy first: the others may have to wait for it. */
static void
put_in_queue(struct st_group *g)
{
	struct list *queue = &g->node->resyncs;

	list_push(
	    g->gid.placement == CL_PLACEMENT_CATALOG ? queue->next : queue,
	    &g->resync.link);
}

static void
worker(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct list *at;

	while (n->state <= ST_NODE_SERVING && (at = list_pop(&n->resyncs))) {
		struct st_group *g =
		    LIST_ENTRY(at, struct st_group, resync.link);
		enum going going = GOING_ON;

		g->resync.running = true;
		while (going == GOING_ON && n->state <= ST_NODE_SERVING)
			going = may_step(g) ? step(g) : GOING_AGAIN;
		g->resync.running = false;
		if (going == GOING_DONE)
			continue;
		/* Behind all others, the catalog too: a copy that was begun for
		 * a vote which another member got is never finished. */
		list_push(&n->resyncs, &g->resync.link);
		cond_wait(&n->wakeup,
		    world_mono_us(n->world) +
			(n->resyncs.next != n->resyncs.prev ? TURN_US
							    : PAUSE_US));
	}
	n->n_resyncs--;
	st_background_end(n);
}

static void
enqueue(struct st_group *g)
{
	struct st_node *n = g->node;

	if (g->resync.running || list_linked(&g->resync.link) ||
	    n->state > ST_NODE_SERVING)
		return;
	put_in_queue(g);
	if (n->n_resyncs == RESYNCS_MAX)
		return;
	n->n_resyncs++;
	st_background(n, "resync", worker, n);
}

void
st_resync_wanted(struct st_group *g)
{
	if (g->incomplete && st_catalog_is_member(g->node, g->gid))
		enqueue(g);
}

void
st_resync_want(struct st_group *g, uint64_t behind)
{
	if (g->resync.begun) {
		g->resync.again = true;
	} else {
		g->resync.behind = behind;
		if (!g->resync.running && !list_linked(&g->resync.link)) {
			metric_inc(M_NODE_RESYNCS);
			LOG(g->node->world, LOG_INFO, "resync", "wanted",
			    "placement=%u slot=%u applied=%" PRIu64
			    " behind=%" PRIu64,
			    g->gid.placement, g->gid.slot, g->applied, behind);
		}
	}
	enqueue(g);
}

void
st_resync_damaged(struct st_group *g)
{
	if (!st_group_complete(g))
		return;
	g->resync.damaged = true;
	metric_inc(M_NODE_RESYNCS);
	LOG(g->node->world, LOG_ERROR, "resync", "damaged",
	    "placement=%u slot=%u applied=%" PRIu64, g->gid.placement,
	    g->gid.slot, g->applied);
	st_group_step_down(g);
	cond_broadcast(&g->changed);
	enqueue(g);
}

void
st_resync_resume(struct st_group *g)
{
	note_incomplete(g, true);
	g->resync.begun = true;
	LOG(g->node->world, LOG_INFO, "resync", "resumed",
	    "placement=%u slot=%u applied=%" PRIu64, g->gid.placement,
	    g->gid.slot, g->applied);
	/* It may have been cut short before anybody saw it begin. */
	observe_reset(g);
	enqueue(g);
}

/* ---- copies that are not wanted any more ---- */

bool
st_resync_empty(struct st_group *g, uint32_t ask, struct st_emptied *out)
{
	struct st_node *n = g->node;
	struct pull p = {.node = n, .group = g};
	bool ok = false;

	if (g->resync.running || g->state != ST_GROUP_FOLLOWING)
		return false;
	if (list_linked(&g->resync.link))
		list_del(&g->resync.link);
	g->resync.running = true;
	p.arena = arena_new(n->arena, "reclaim");
	g->resync.hint = ask;
	note_away(g, !st_catalog_is_member(n, g->gid));
	for (int i = 0; i < EMPTY_TRIES && !ok; i++) {
		p.source = whom_to_ask(&p);
		ok = p.source &&
		     (mutate("reclaimed_whole") || take_state(&p) == GOING_ON);
	}
	/* It may have come back meanwhile. */
	note_away(g, !st_catalog_is_member(n, g->gid));
	ok = ok && (g->resync.away || mutate("reclaimed_while_moving")) &&
	     clear(&p, STR_NONE, STR_NONE, out);
	note_away(g, !st_catalog_is_member(n, g->gid));
	g->resync.running = false;
	if (g->incomplete && !g->resync.away)
		enqueue(g);
	arena_free(p.arena);
	return ok;
}

/* ---- after a start ---- */

struct unfinished {
	struct arena *arena; /* a root */
	struct st_gid *gids;
	size_t n, cap;
};

static void
unfinished_job(struct kv *kv, void *arg)
{
	struct unfinished *u = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more = kv_seek(c, STR("R"), &k, &v);

	u->n = 0;
	while (more && k.len == 1 + ST_GID_LEN && k.p[0] == 'R') {
		struct cur at = cur_of(str_skip(k, 1));

		if (u->n == u->cap) {
			size_t cap = u->cap ? u->cap * 2 : 16;

			u->gids = arena_grow(u->arena, u->gids,
			    u->cap * sizeof *u->gids, cap * sizeof *u->gids);
			u->cap = cap;
		}
		st_gid_get(&at, &u->gids[u->n++]);
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
}

static void
start_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_scratch *s = st_scratch_new(n, "unfinished");
	struct unfinished u = {.arena = s->arena};
	enum cl_refusal why;

	engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, unfinished_job, &u);
	/* Loading a group goes on with its resync. */
	for (size_t i = 0; i < u.n && !is_over(n); i++)
		st_group_open(
		    n, u.gids[i], 0, world_mono_us(n->world) + CALL_US, &why);
	st_scratch_free(s);
	st_background_end(n);
}

void
st_resync_start(struct st_node *n)
{
	st_background(n, "resync start", start_fiber, n);
}
