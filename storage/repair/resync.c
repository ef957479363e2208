#include "storage/repair/resync.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/feature.h"
#include "cluster/key.h"
#include "storage/index/fill.h"
#include "storage/member/catalog.h"
#include "storage/member/mirrored.h"
#include "storage/placement/handover.h"
#include "storage/placement/past_drops.h"
#include "storage/raft/apply.h"
#include "storage/raft/config.h"
#include "storage/raft/driver.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/repair/clear.h"
#include "storage/repair/corrupt.h"
#include "storage/repair/resync_int.h"
#include "storage/repair/throttle.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/history_record.h"
#include "storage/runtime/peer.h"
#include "storage/serving/adopted.h"
#include "storage/state/passed.h"
#include "storage/state/txns.h"

/* Groups at once; the others wait for their turn. */
#define RESYNCS_MAX 4u
#define CALL_US     6000000u
#define PAUSE_US    200000u
#define FULL_US     100000u
#define CATALOG_US  1000000u
#define CALLS_MAX   10000u /* of one state */
/* The first who is asked may only know who leads. */
#define EMPTY_TRIES 3

/* Copies that are to be complete, and are not. */
static void
count_incomplete(struct st_node *n, bool more)
{
	ASSERT(more || n->n_incomplete);
	n->n_incomplete += more ? 1 : -1u;
	metric_set(M_NODE_INCOMPLETE, n->n_incomplete);
}

static void
note_incomplete(struct st_group *g, bool incomplete)
{
	if (!g->resync.away)
		count_incomplete(g->node, incomplete);
	g->incomplete = incomplete;
	if (!incomplete)
		st_changed_installed(g->node->changed, g->applied_stamp);
}

/* Does the catalog give the group to others? */
static void
note_away(struct st_group *g, bool away)
{
	if (g->incomplete && g->resync.away != away)
		count_incomplete(g->node, !away);
	g->resync.away = away;
}

void
st_resync_check(const struct st_group *g)
{
	const struct st_resync *r = &g->resync;
	bool marked_incomplete = g->incomplete == r->begun;

	ASSERT(marked_incomplete);
	if (g->incomplete) {
		ASSERT(!st_group_complete(g) && !st_group_is_leader(g));
		ASSERT(r->away || g->node->n_incomplete);
	} else {
		ASSERT(!r->again && !(r->damaged && r->last_resort));
	}
}

/* ---- asking ---- */

/* The leader, as far as known; else each in turn, which makes one of them
 * stand. */
static uint32_t
whom_to_ask(struct pull *p)
{
	struct st_group *g = p->group;
	struct st_resync *r = &g->resync;
	uint32_t self = p->node->id.member, n = g->raft->n_members;
	uint32_t known = st_group_follows(g);

	/* Who has left the group long ago gives hints of that time. */
	if (!known || known == r->refused ||
	    !st_catalog_is_member(p->node, g->gid))
		known = r->hint ? r->hint : g->raft->leader;
	r->hint = 0;
	if (known && known != self && known != r->refused &&
	    st_link_alive(p->node, known))
		return known;
	r->refused = 0;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t m = g->raft->members[r->asked++ % n];

		if (m != self && st_link_alive(p->node, m))
			return m;
	}
	return 0;
}

/* Only the pause after an attempt counts, and not the wait for other groups. */
static void
note_sourceless(struct st_group *g)
{
	g->resync.sourceless_us +=
	    list_empty(&g->node->resyncs) ? PAUSE_US : PULL_TURN_US;
}

static bool
is_refusal(struct pull *p, const struct st_reply_msg *reply)
{
	const struct cl_resync_page *rows = reply->msg;
	const struct cl_history_page *history = reply->msg;
	bool has_rows = reply->kind == CL_MSG_RESYNC_PAGE;
	unsigned reason = has_rows ? rows->reason : history->reason;

	if (!reason) {
		p->group->resync.sourceless_us = 0;
		return false;
	}
	note_sourceless(p->group);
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

const struct cl_resync_page *
st_pull_get(struct pull *p, struct arena *a, struct cl_resync_get *m)
{
	struct st_node *n = p->node;
	struct st_group *g = p->group;

	m->placement = g->gid.placement;
	m->slot = g->gid.slot;
	m->epoch = g->gid.epoch;
	m->bytes = m->what != CL_RESYNC_STATE ? st_throttle_page(g)
					      : n->conf.resync_page;
	/* Whoever asks does not lead; others need not wait for the lease. */
	m->round = 0;
	st_group_decline(g);
	if (g->raft->vote.member == n->id.member &&
	    g->state == ST_GROUP_FOLLOWING) {
		m->round = g->raft->vote.round;
		m->incarnation = g->raft->vote.incarnation;
	}
	return st_pull_ask(p, a, CL_MSG_RESYNC_GET, m);
}

static bool
is_over(const struct st_node *n)
{
	return n->state > ST_NODE_SERVING;
}

const struct cl_catalog *
st_pull_view(struct pull *p)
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
		if (catalog && !(*catalog = st_pull_view(p)))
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
	/* As in struct st_pass, unless an unfinished pass allows less. */
	enum st_pass_mode mode;
	cl_stamp since;
	struct st_pass pass; /* as it is stored */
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
		bool passed =
		    r->key.len == 1 && r->key.p[0] == ST_PASSED_RECORD;

		if (!session && !schema && !members && !passed &&
		    !st_txns_owns(r->key))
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
	    .applied = known > p->group->raft->applied
			   ? known
			   : p->group->raft->applied};

	s->tail = &s->pieces;
	for (uint32_t i = 0; i < CALLS_MAX; i++) {
		struct arena *a = arena_new(p->arena, "state page");
		const struct cl_resync_page *page = st_pull_get(p, a, &m);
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
	struct buf key, value;

	buf_init(&key, s->arena);
	buf_init(&value, s->arena);
	st_key_group(&key, s->gid);
	st_group_record_put(&value, &s->record);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	key.len = value.len = 0;
	st_key_pass(&key, s->gid);
	st_pass_put(&value, &s->pass);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

/* A pass that replaces an unfinished one trusts no more than that did. The
 * history that the earlier one lacked is still missing. */
static void
begin_pass(struct kv *kv, struct state *s)
{
	struct st_pass *p = &s->pass;
	struct st_pass old;

	*p = (struct st_pass){.ballot = s->record.ballot,
	    .begun = s->record.applied,
	    .mode = s->mode,
	    .since = s->since};
	if (st_pull_read_pass(kv, s->arena, s->gid, &old)) {
		if (old.mode < p->mode && !mutate("unfinished_pass_trusted"))
			p->mode = old.mode;
		if (!mutate("unfinished_history_trusted"))
			p->since = old.since;
	}
	if (p->mode == ST_PASS_TRUSTED &&
	    !st_keep_indexes(kv, s->arena, s->catalog, s->gid))
		p->mode = ST_PASS_CHECKED;
	if (p->mode != ST_PASS_TRUSTED)
		p->since = 0;
}

/* Everything that is not rows, at once. */
static void
adopt_job(struct kv *kv, void *arg)
{
	struct state *s = arg;
	struct buf key, from;

	for (const char *letter = ST_STATE_RECORDS; *letter; letter++)
		del_letter(kv, s, *letter);
	begin_pass(kv, s);
	if (s->pass.mode != ST_PASS_TRUSTED)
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
		else if (x->key.p[0] == 'S')
			TRY(st_results_load(s->arena, g->results,
			    (const uint8_t *)x->key.p + 1, x->value));
	}
	st_results_loaded(g->results, g->raft->applied);
	if (g->txns)
		st_txns_loaded(g->txns, g->raft->applied);
	return NULL;
}

static void
observe_reset(const struct st_group *g)
{
	const struct st_observer *o = g->node->conf.observer;

	if (o && o->reset)
		o->reset(o->arg,
		    &(struct st_observed){.member = g->node->id.member,
			.placement = g->gid.placement,
			.slot = g->gid.slot,
			.epoch = g->gid.epoch,
			.round = g->raft->applied_term.round,
			.ballot_member = g->raft->applied_term.member,
			.incarnation = g->raft->applied_term.incarnation,
			.index = g->raft->applied});
}

/* Has this copy acknowledged entries that follow that committed one? Those of a
 * log that differs from it are never committed (Raft 7). */
static bool
goes_on_from(const struct st_group *g, const struct raft_position *at)
{
	struct raft_position known = st_group_acknowledged(g);

	if (mutate("state_up_to_date"))
		return !raft_log_covers(*at, known);
	return known.index > at->index && !mutate("state_of_any_log") &&
	       (at->index == g->raft->applied || raft_is_pending(g->core, at));
}

/* It may take back nothing that is applied here, or may still be committed. */
static bool
may_adopt(const struct st_group *g, const struct state *s)
{
	struct raft_position there = {s->record.ballot, s->record.applied};

	return g->state == ST_GROUP_FOLLOWING && there.index &&
	       there.index >= g->raft->applied && !goes_on_from(g, &there);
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
	    raft_term_cmp(&s->record.ballot, &g->raft->vote) > 0);
	if (raft_term_cmp(&s->record.ballot, &g->raft->vote) > 0 &&
	    !mutate("state_unpromised"))
		st_group_promise(g, &s->record.ballot);
	st_log_promised(g);
}

/* The number of the last adoption in the state. */
static uint32_t
adoption_of(const struct state *s)
{
	struct st_owned o = {0};

	for (const struct piece *x = s->pieces; x; x = x->next) {
		struct cur k = cur_of(str_skip(x->key, 1));
		struct cur v = cur_of(x->value);

		if (x->key.p[0] == 'V')
			(void)st_owned_load(&o, s->gid,
			    (struct st_schema){cur_be32(&k), cur_le32(&v)});
	}
	return o.adopted;
}

/* A replica's counters, indexes and history stand only for the rows that it has
 * owned all along. Any others on this node may be in any condition. */
static enum st_pass_mode
mode_for(const struct pull *p, const struct state *s)
{
	const struct st_group *g = p->group;

	if (g->gid.placement == CL_PLACEMENT_CATALOG || p->empties ||
	    g->resync.sheds ||
	    (s->damaged && !mutate("damaged_replica_trusted")))
		return ST_PASS_FULL;
	if (!cl_has_level(p->node->catalog.snap, CL_FEATURE_COMPARED_RESYNC))
		return ST_PASS_FULL;
	if (!g->raft->applied && !mutate("new_replica_trusted"))
		return ST_PASS_CHECKED;
	if (adoption_of(s) != g->owned.adopted &&
	    !mutate("adopted_rows_trusted"))
		return ST_PASS_CHECKED;
	return ST_PASS_TRUSTED;
}

/* The replica has applied all row versions up to this stamp. A prepared part
 * can commit with the stamp of its Prepare. */
static cl_stamp
applied_upto(const struct st_group *g)
{
	cl_stamp stamp = g->applied_stamp;

	if (!g->txns || mutate("prepared_history_kept"))
		return stamp;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		cl_stamp prepared =
		    LIST_ENTRY(at, struct st_part, link)->e.stamp;

		if (prepared <= stamp)
			stamp = prepared ? prepared - 1 : 0;
	}
	return stamp;
}

static bool
adopt(struct pull *p, struct state *s)
{
	static const char *const modes[] = {[ST_PASS_FULL] = "full",
	    [ST_PASS_CHECKED] = "checked",
	    [ST_PASS_TRUSTED] = "trusted"};
	struct st_group *g = p->group;
	struct err *e;
	bool ok, rebuilt_in_full;

	promise_state(g, s);
	st_group_hold(g);
	/* What is on its way to disk must not come after. */
	while (g->raft->flushed < g->raft->last)
		cond_wait_hard(&g->changed);
	ok = may_adopt(g, s);
	s->damaged = g->resync.damaged || g->resync.last_resort;
	s->mode = mode_for(p, s);
	s->since = applied_upto(g);
	/* It goes ahead of the others. */
	if (ok && p->node->witness)
		st_mirrored_doubt(p->node);
	ok = ok && st_pull_write(p, adopt_job, s, &s->catalog);
	if (ok) {
		engine_sync(p->node->engine);
		if (!g->incomplete && !mutate("snapshot_unmarked"))
			note_incomplete(g, true);
		g->resync.begun = true;
		/* Corruption may have been found during the job. */
		g->resync.again = g->resync.damaged && !s->damaged;
		g->resync.damaged |= g->resync.last_resort;
		g->resync.last_resort = false;
		g->resync.history_from = 0;
		g->resync.sheds = false;
		g->resync.place =
		    (struct raft_position){s->record.ballot, s->record.applied};
		e = adopt_memory(g, s);
		ASSERT(!e); /* is_sound */
		ASSERT(raft_term_cmp(&g->raft->last_term, &g->raft->vote) <= 0);
		rebuilt_in_full = !s->damaged || s->pass.mode == ST_PASS_FULL;
		ASSERT(rebuilt_in_full);
		st_resync_check(g);
		st_config_load(g);
		observe_reset(g);
		LOG(p->node->world, LOG_INFO, "resync", "begun",
		    "placement=%u slot=%u index=%" PRIu64 " from=%u mode=%s",
		    g->gid.placement, g->gid.slot, g->raft->applied, p->source,
		    modes[s->pass.mode]);
	}
	st_group_release(g);
	return ok;
}

/* Rows of these slots may have been another group's. That group's jobs under
 * way may go by an older catalog, and must not come after the new rows. */
void
st_pull_await_others(struct pull *p)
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
				st_lane_await(
				    p->node, st_group_lane(other->gid));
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
		st_pull_await_others(p);
	ok = ok && adopt(p, &s);
	/* Jobs that began before the state was stored may write the keys that
	 * it has adopted (overtaken.h). */
	if (ok)
		st_pull_await_others(p);
	g->resync.deaf = false;
	cond_broadcast(&g->changed);
	st_scratch_free(scratch);
	return ok ? GOING_ON : GOING_AGAIN;
}

/* ---- the end ---- */

struct finish {
	struct arena *arena; /* a root */
	struct st_gid gid;
	const struct cl_catalog *catalog;
	struct st_pass pass;
	bool there, ended;
	bool has_remains;
};

static void
look_job(struct kv *kv, void *arg)
{
	struct finish *f = arg;

	f->there = st_pull_read_pass(kv, f->arena, f->gid, &f->pass);
}

static void
finish_job(struct kv *kv, void *arg)
{
	struct finish *f = arg;
	struct st_pass pass;
	struct buf key;

	f->ended =
	    st_pull_read_pass(kv, f->arena, f->gid, &pass) &&
	    str_eq(st_pass_end(&pass), ST_PASS_END) &&
	    st_pull_read_applied(kv, f->arena, f->gid) >= st_pass_index(&pass);
	if (!f->ended)
		return;
	if (pass.mode == ST_PASS_TRUSTED)
		st_kept_indexes_end(kv, f->arena, f->catalog, f->gid);
	buf_init(&key, f->arena);
	st_key_pass(&key, f->gid);
	kv_del(kv, KV_META, buf_view(&key));
	if (f->has_remains)
		return;
	key.len = 0;
	st_key_corrupt(&key, f->gid);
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

/* A corrupt row may have made an index fail, and shards that left its group
 * have taken that state to other groups. */
static void
retry_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct arena *a = arena_new(n->arena, "failed indexes");

	st_fill_retry_failed(n, a);
	arena_free(a);
	st_background_end(n);
}

/* All rows are there, and are those of one index. It is on disk before
 * anything is acknowledged. */
static bool
finish(struct pull *p, struct finish *f)
{
	struct st_group *g = p->group;
	bool ok, repairs;

	ASSERT(g->incomplete && g->raft->applied >= st_pass_index(&f->pass));
	st_group_hold(g);
	/* The copy may be ahead of what others have by now. */
	if (p->node->witness)
		st_mirrored_doubt(p->node);
	f->has_remains = g->resync.last_resort;
	repairs = g->resync.damaged && !f->has_remains;
	ok = st_pull_write(p, finish_job, f,
		 f->pass.mode == ST_PASS_TRUSTED ? &f->catalog : NULL) &&
	     f->ended;
	if (ok) {
		engine_sync(p->node->engine);
		if (g->gid.placement == CL_PLACEMENT_CATALOG)
			adopt_catalog(g);
		st_history_keep_for_slots(p->node);
		g->resync.begun = g->resync.damaged = false;
		g->resync.again = false;
		note_incomplete(g, false);
		st_corrupt_rebuilt(g);
		st_resync_check(g);
		cond_broadcast(&g->changed);
		st_fill_wake(p->node);
		metric_inc(M_NODE_RESYNCS_ENDED);
		LOG(p->node->world, LOG_INFO, "resync", "ended",
		    "placement=%u slot=%u index=%" PRIu64 " rows=%" PRIu64,
		    g->gid.placement, g->gid.slot, g->raft->applied,
		    g->resync.rows);
	}
	st_group_release(g);
	if (ok && repairs && p->node->state == ST_NODE_SERVING)
		st_background(p->node, "retry indexes", retry_fiber, p->node);
	return ok;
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
		going = st_pull_page(p, s, &f.pass);
	} else if (g->raft->applied < st_pass_index(&f.pass)) {
		going = st_pull_await(g, &f.pass, st_pass_index(&f.pass));
	} else if (f.pass.lacks_history && !st_pull_history(p, &f.pass)) {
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
step(struct st_group *g, struct pull_inventory *inventory)
{
	struct st_node *n = g->node;
	struct pull p = {.node = n, .group = g, .inventory = inventory};
	enum going going;

	/* It has moved away; if it comes back the leader sends entries again.
	 */
	note_away(g, !st_catalog_is_member(n, g->gid));
	st_resync_check(g);
	if (g->resync.away)
		return GOING_DONE;
	/* Another leader had the entries after all. */
	if (!g->resync.begun && !g->resync.damaged &&
	    g->raft->committed > g->resync.behind)
		return GOING_DONE;
	p.source = whom_to_ask(&p);
	if (!p.source) {
		note_sourceless(g);
		st_corrupt_seek_source(g);
		return GOING_AGAIN;
	}
	p.arena = arena_new(n->arena, "resync");
	if (needs_state(g)) {
		st_pull_forget(inventory);
		going = take_state(&p);
		if (going == GOING_AGAIN)
			st_corrupt_seek_source(g);
	} else {
		going = take_rows(&p);
	}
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
		struct pull_inventory inventory = {.scratch = NULL};
		enum going going = GOING_ON;

		g->resync.running = true;
		while (going == GOING_ON && n->state <= ST_NODE_SERVING)
			going = may_step(g) ? step(g, &inventory) : GOING_AGAIN;
		st_pull_forget(&inventory);
		g->resync.running = false;
		if (going == GOING_DONE) {
			g->resync.sheds = false;
			g->resync.sourceless_us = 0;
			continue;
		}
		/* Behind all others, the catalog too: a copy that was begun for
		 * a vote which another member got is never finished. */
		list_push(&n->resyncs, &g->resync.link);
		cond_wait(&n->wakeup,
		    world_mono_us(n->world) +
			(n->resyncs.next != n->resyncs.prev ? PULL_TURN_US
							    : PAUSE_US));
	}
	n->n_resyncs--;
	st_background_end(n);
}

static void
enqueue(struct st_group *g)
{
	struct st_node *n = g->node;

	st_resync_check(g);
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
			    g->gid.placement, g->gid.slot, g->raft->applied,
			    behind);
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
	g->resync.last_resort = false;
	g->resync.unsound_us = 0;
	st_corrupt_mark(g);
	/* st_group_relay_log waits from now on. */
	g->again_us = world_mono_us(g->node->world);
	metric_inc(M_NODE_RESYNCS);
	LOG(g->node->world, LOG_ERROR, "resync", "damaged",
	    "placement=%u slot=%u applied=%" PRIu64, g->gid.placement,
	    g->gid.slot, g->raft->applied);
	st_group_step_down(g);
	cond_broadcast(&g->changed);
	enqueue(g);
}

void
st_resync_resume(struct st_group *g, struct str corrupt)
{
	st_corrupt_load(g, corrupt);
	if (!g->incomplete)
		return;
	note_incomplete(g, true);
	g->resync.begun = true;
	LOG(g->node->world, LOG_INFO, "resync", "resumed",
	    "placement=%u slot=%u applied=%" PRIu64, g->gid.placement,
	    g->gid.slot, g->raft->applied);
	/* It may have been cut short before anybody saw it begin. */
	observe_reset(g);
	enqueue(g);
}

/* ---- copies that are not wanted any more ---- */

bool
st_resync_empty(struct st_group *g, uint32_t ask, struct st_emptied *out)
{
	struct st_node *n = g->node;
	struct pull p = {.node = n, .group = g, .empties = true};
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
	     st_pull_clear(&p, out);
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
list_groups(struct kv *kv, struct unfinished *u, struct str letter)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more = kv_seek(c, letter, &k, &v);

	while (more && k.len == 1 + ST_GID_LEN && k.p[0] == letter.p[0]) {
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
unfinished_job(struct kv *kv, void *arg)
{
	struct unfinished *u = arg;

	u->n = 0;
	list_groups(kv, u, STR("R"));
	list_groups(kv, u, STR("x"));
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
