#include "storage/repair/source.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/key.h"
#include "storage/engine/kv.h"
#include "storage/placement/past_drops.h"
#include "storage/raft/apply.h"
#include "storage/raft/driver.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/replicate.h"
#include "storage/repair/corrupt.h"
#include "storage/repair/misplaced.h"
#include "storage/repair/page.h"
#include "storage/repair/resync.h"
#include "storage/rows/history_copy.h"
#include "storage/rows/part_record.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/serving/adopted.h"
#include "storage/state/part.h"

#define WAIT_US  2000000u
#define REACH_US 1000000u
#define PAGE_MAX (1u << 20)
#define KEEP_US  30000000u

struct piece {
	struct str key, value;
};

/* What an engine job reads, of one instant. */
struct read {
	struct arena *arena; /* a root */
	struct st_gid gid;
	struct st_group_record record;
	bool there; /* the record */
	struct piece *pieces;
	size_t n, cap;
	const struct cl_catalog *catalog;
	bool unknown; /* it met a table that the catalog does not know */
	/* A page of rows. */
	const struct cl_resync_get *request;
	struct cl_resync_page *page;
	bool with_remains;
};

/* A state that did not fit into one frame, kept until it is fetched. */
struct source {
	struct list link; /* node.sources */
	struct st_scratch *scratch;
	uint32_t member;
	uint64_t used_us;
	struct read read;
};

static void
add_piece(struct read *r, struct str key, struct str value)
{
	if (r->n == r->cap) {
		size_t cap = r->cap ? r->cap * 2 : 64;

		r->pieces = arena_grow(r->arena, r->pieces,
		    r->cap * sizeof *r->pieces, cap * sizeof *r->pieces);
		r->cap = cap;
	}
	r->pieces[r->n++] = (struct piece){
	    arena_str(r->arena, key), arena_str(r->arena, value)};
}

static void
read_record(struct kv *kv, struct read *r)
{
	struct buf key;
	struct str v;

	r->n = 0;
	r->unknown = false;
	buf_init(&key, r->arena);
	st_key_group(&key, r->gid);
	r->there = kv_get(kv, KV_META, buf_view(&key), &v) &&
		   st_group_record_get(v, &r->record);
}

/* Records of one letter; their keys go without the group. */
static void
read_letter(struct kv *kv, struct read *r, char letter)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct arena *entry = arena_new(r->arena, "part");
	struct buf prefix, key;
	struct str k, v;
	bool more;

	buf_init(&prefix, r->arena);
	buf_u8(&prefix, (uint8_t)letter);
	st_gid_put(&prefix, r->gid);
	more = kv_seek(c, buf_view(&prefix), &k, &v);
	while (more && str_has_prefix(k, buf_view(&prefix))) {
		buf_init(&key, r->arena);
		buf_u8(&key, (uint8_t)letter);
		buf_str(&key, str_skip(k, prefix.len));
		arena_reset(entry);
		CODE_PROBE("logged_part_in_snapshot",
		    letter == 'Y' && v.len &&
			(uint8_t)v.p[0] == ST_PART_REFERENCE);
		/* The receiver lacks the log that a part may refer to. */
		if (letter == 'Y')
			v = st_part_record_entry(kv, entry, k, v);
		add_piece(r, buf_view(&key), v);
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
	arena_free(entry);
}

static void
state_job(struct kv *kv, void *arg)
{
	struct read *r = arg;

	read_record(kv, r);
	/* In the order of their keys, by which pages go on. */
	for (const char *letter = ST_STATE_RECORDS; *letter; letter++)
		read_letter(kv, r, *letter);
}

static void
rows_job(struct kv *kv, void *arg)
{
	struct read *r = arg;

	read_record(kv, r);
	kv->inspects = r->with_remains;
	st_page_read(kv, r->arena, r->catalog, r->gid, r->request, r->page);
	r->unknown = r->page->reason != CL_REFUSE_NONE;
}

/* ---- answers ---- */

static void
put_record(const struct read *r, struct cl_resync_page *out)
{
	out->index = r->record.applied;
	out->round = r->record.ballot.round;
	out->member = r->record.ballot.member;
	out->incarnation = r->record.ballot.incarnation;
	out->stamp = r->record.stamp;
	out->floor = r->record.floor;
	out->catalog = r->record.catalog_version;
}

/* Pieces behind a key, as many as fit; they are in order. */
static void
put_pieces(const struct read *r, struct arena *a, struct str after,
    uint32_t max, struct cl_resync_page *out)
{
	size_t bytes = 0, i = 0;

	while (i < r->n && after.len && str_cmp(r->pieces[i].key, after) <= 0)
		i++;
	out->rows = NEW_N(a, struct cl_row, r->n - i + 1);
	for (; i < r->n; i++) {
		const struct piece *p = &r->pieces[i];

		bytes += p->key.len + p->value.len + 8;
		if (out->n_rows &&
		    (bytes > max || out->n_rows == CL_PAGE_ROWS_MAX))
			return;
		out->rows[out->n_rows++] = (struct cl_row){
		    arena_str(a, p->key), arena_str(a, p->value)};
	}
	out->done = 1;
}

static void
refuse(struct cl_resync_page *out, enum cl_refusal why, uint32_t leader)
{
	memset(out, 0, sizeof *out);
	out->reason = (uint8_t)why;
	out->leader = leader;
}

/* ---- states that take several frames ---- */

static void
source_free(struct source *s)
{
	list_del(&s->link);
	st_scratch_free(s->scratch);
}

static struct source *
find(struct st_node *n, struct st_gid gid, uint32_t member)
{
	LIST_FOREACH(at, &n->sources)
	{
		struct source *s = LIST_ENTRY(at, struct source, link);

		if (s->member == member && st_gid_eq(s->read.gid, gid))
			return s;
	}
	return NULL;
}

/* Forgets states that nobody came back for. */
static void
st_source_sweep(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);

	LIST_FOREACH_SAFE(at, &n->sources)
	{
		struct source *s = LIST_ENTRY(at, struct source, link);

		if (now - s->used_us > KEEP_US)
			source_free(s);
	}
}

static void
serve_more(struct st_node *n, struct arena *a, uint32_t from, struct st_gid gid,
    const struct cl_resync_get *m, struct cl_resync_page *out)
{
	struct source *s = find(n, gid, from);

	if (!s || s->read.record.applied != m->index) {
		refuse(out, CL_REFUSE_BUSY, 0);
		return;
	}
	s->used_us = world_mono_us(n->world);
	put_record(&s->read, out);
	put_pieces(&s->read, a, m->after, m->bytes, out);
	if (out->done)
		source_free(s);
}

/* ---- one request ---- */

struct giving {
	struct st_node *node;
	struct arena *arena;
	uint32_t from;
	const struct cl_resync_get *m;
	struct st_group *group;
	struct raft_term ballot;
	bool leading;
	bool follows; /* this replica is a follower, which sends only history */
	uint64_t until_us;
	struct cl_resync_page *out;
	cl_stamp drop_horizon;
};

/* Who asks for pages does not lead, be the promise given here to that member or
 * not. */
static void
take_release(struct st_group *g, uint32_t from, const struct cl_resync_get *m)
{
	struct raft_term b = {m->round, from, m->incarnation};

	st_group_leader_gone(g, from, m->round ? &b : NULL);
}

/* A leader gives, be it one that cannot serve yet because too few copies are
 * complete: what it has applied is the group's. */
static bool
begin(struct giving *x, uint64_t catalog)
{
	const struct cl_resync_get *m = x->m;
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct st_refusal who = {CL_REFUSE_LEADER, 0};
	enum cl_refusal why;
	struct st_group *g;

	g = st_group_open(x->node, gid, catalog, x->until_us, &why);
	if (!g) {
		refuse(x->out, why, 0);
		return false;
	}
	take_release(g, x->from, m);
	if (!st_group_is_leader(g))
		st_group_elect(x->node, gid, catalog, x->until_us, &who);
	if (!st_group_is_leader(g) || !st_group_complete(g) ||
	    x->node->state > ST_NODE_SERVING) {
		refuse(x->out, CL_REFUSE_LEADER,
		    who.leader != x->from ? who.leader : 0);
		return false;
	}
	x->group = g;
	x->ballot = g->raft->term;
	x->leading = g->state == ST_GROUP_LEADING;
	return true;
}

static bool
still_leads(const struct giving *x)
{
	return st_group_is_leader(x->group) &&
	       raft_term_cmp(&x->group->raft->term, &x->ballot) == 0;
}

/* The learner has applied, or has in its log, entries up to `applied`: a page
 * that is older is of no use to it. A state may be: its log may be a deposed
 * leader's, and without it this member may commit nothing more. */
static bool
reach(struct giving *x)
{
	struct st_group *g = x->group;
	uint64_t until = world_mono_us(x->node->world) + REACH_US;

	while (still_leads(x) && g->raft->applied < x->m->applied &&
	       g->raft->applied < g->raft->last)
		if (cond_wait(&g->changed, until) != WAKE_EVENT) {
			if (x->m->what != CL_RESYNC_STATE ||
			    mutate("state_waited_for"))
				return false;
			break;
		}
	return still_leads(x);
}

/* After the read: was this member the leader all the time? */
static bool
end(struct giving *x)
{
	if (x->follows)
		return st_group_loaded(x->group) && st_group_complete(x->group);
	if (!still_leads(x))
		return false;
	if (!x->leading)
		return true;
	return st_group_confirm(x->group, &x->ballot, x->until_us);
}

/* A leader that cannot commit without this learner may not know that its Adopt
 * entry is committed, although the catalog has the arrival. The learner needs a
 * state from after that entry. A leader that a quorum still follows has every
 * committed entry, and a log has only one with that adoption's number. */
static void
learn_adoption(struct giving *x)
{
	struct st_group *g = x->group;
	const struct st_entry *e = st_adopted_pending(g);
	struct raft_position at;
	uint64_t round;

	if (!e || mutate("adoption_not_inferred"))
		return;
	at = (struct raft_position){e->ballot, e->index};
	round = st_group_ask_quorum(g);
	while (still_leads(x) && !raft_confirmed(g->core, round))
		if (cond_wait(&g->changed, x->until_us) != WAKE_EVENT)
			return;
	if (still_leads(x))
		st_group_learn_commit(g, &at);
	while (still_leads(x) && g->raft->applied < at.index &&
	       cond_wait(&g->changed, x->until_us) == WAKE_EVENT)
		continue;
}

/* The catalog by which it was read lacks a table that the log has adopted. */
static bool
lacks_adopted(const struct giving *x, const struct read *r)
{
	return st_adopted_is_ahead(x->group, r->catalog, r->record.applied) &&
	       !mutate("snapshot_without_adopted");
}

static void
give_state(struct giving *x)
{
	struct st_scratch *s = st_scratch_new(x->node, "state");
	struct source *old = find(x->node, x->group->gid, x->from), *keep;
	uint32_t max = x->m->bytes < PAGE_MAX ? x->m->bytes : PAGE_MAX;
	struct read *r;

	if (old)
		source_free(old);
	keep = NEW(s->arena, struct source);
	keep->scratch = s;
	keep->member = x->from;
	keep->used_us = world_mono_us(x->node->world);
	r = &keep->read;
	r->arena = s->arena;
	r->gid = x->group->gid;
	r->catalog = st_catalog_pin(x->node, x->arena);
	engine_run(x->node->engine, ENGINE_LANE_ANY, ENGINE_READ, state_job, r);
	if (!r->there || !end(x) || lacks_adopted(x, r)) {
		refuse(x->out, CL_REFUSE_LEADER, 0);
		st_scratch_free(s);
		return;
	}
	put_record(r, x->out);
	put_pieces(r, x->arena, STR_NONE, max, x->out);
	st_replicate_resync(x->group, x->from, r->record.applied);
	if (x->out->done || find(x->node, x->group->gid, x->from))
		st_scratch_free(s);
	else
		list_push(&x->node->sources, &keep->link);
}

/* Runs a job that reads the group's tables, with the dropped ones that are
 * kept. Returns why its result must not be sent, if so. */
static enum cl_refusal
read_tables(
    struct giving *x, void (*job)(struct kv *kv, void *arg), struct read *r)
{
	struct st_node *n = x->node;
	bool has_drops = r->gid.placement != CL_PLACEMENT_CATALOG;

	if (has_drops && !st_past_drops_settle(n, UINT64_MAX))
		return CL_REFUSE_CATALOG;
	r->catalog = st_dropped_view(
	    n, x->arena, st_catalog_pin(n, x->arena), r->gid.placement);
	x->drop_horizon = st_dropped_horizon(n);
	if (x->follows && (!end(x) || st_adopted_is_behind(x->group)))
		return CL_REFUSE_BUSY;
	/* On the loop, the pages of many groups would delay its heartbeats. */
	if (engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, job, r) ==
	    ENGINE_CORRUPT)
		return CL_REFUSE_LEADER;
	/* A purge may have begun during the job. */
	if (st_dropped_horizon(n) > x->drop_horizon)
		x->drop_horizon = st_dropped_horizon(n);
	if (!has_drops || mutate("drop_horizon_not_sent"))
		x->drop_horizon = 0;
	if (!r->there || !end(x))
		return CL_REFUSE_LEADER;
	return r->unknown || lacks_adopted(x, r) ? CL_REFUSE_CATALOG
						 : CL_REFUSE_NONE;
}

static void
give_rows(struct giving *x)
{
	struct st_scratch *s = st_scratch_new(x->node, "page");
	struct cl_resync_get m = *x->m;
	struct cl_resync_page *out = x->out;
	struct st_group *g = x->group;
	struct read r = {
	    .arena = s->arena, .gid = g->gid, .request = &m, .page = out};
	enum cl_refusal why;

	m.bytes = m.bytes < PAGE_MAX ? m.bytes : PAGE_MAX;
	r.with_remains = st_corrupt_has_row(g);
	why = read_tables(x, rows_job, &r);
	list_del(&s->link);
	arena_adopt(x->arena, s->arena);
	if (why) {
		if (r.unknown)
			st_misplaced_unblock(x->node);
		refuse(out, why, 0);
		return;
	}
	ASSERT(st_group_complete(g));
	out->has_history = st_shares_history(x->node);
	out->drop_horizon = out->has_history ? x->drop_horizon : 0;
	put_record(&r, out);
	g->resync.rows += out->n_rows;
	g->resync.bytes += st_page_bytes(out);
	metric_add(M_NODE_RESYNC_ROWS_SENT, out->n_rows);
}

struct err *
st_source_serve(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_resync_get *m, uint64_t catalog, struct cl_resync_page *out)
{
	struct giving x = {.node = n,
	    .arena = a,
	    .from = from,
	    .m = m,
	    .until_us = world_mono_us(n->world) + WAIT_US,
	    .out = out};

	memset(out, 0, sizeof *out);
	if (m->what != CL_RESYNC_STATE && !st_page_request_is_valid(m))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed resync: part %u", m->what);
	st_source_sweep(n);
	if (m->what == CL_RESYNC_STATE && m->index) {
		serve_more(n, a, from,
		    (struct st_gid){m->placement, m->slot, m->epoch}, m, out);
		return NULL;
	}
	if (!begin(&x, catalog))
		return NULL;
	learn_adoption(&x);
	if (!st_corrupt_may_send(x.group) || !reach(&x))
		refuse(out, CL_REFUSE_BUSY, 0);
	else if (m->what == CL_RESYNC_STATE)
		give_state(&x);
	else
		give_rows(&x);
	return NULL;
}

/* ---- history ---- */

struct history_read {
	struct read read;
	const struct st_history *history;
	const struct cl_history_get *request;
	struct cl_history_page *page;
};

static void
history_job(struct kv *kv, void *arg)
{
	struct read *r = arg;
	struct history_read *h = CONTAINER(r, struct history_read, read);
	const struct cl_history_get *m = h->request;
	struct st_history_range range = {
	    r->arena, r->catalog, r->gid, m->upto, m->from, STR_NONE};

	read_record(kv, r);
	st_history_export(h->history, kv, &range, m->since,
	    m->bytes < PAGE_MAX ? m->bytes : PAGE_MAX, h->page);
	r->unknown = h->page->reason != CL_REFUSE_NONE;
}

static enum cl_refusal
give_history(struct giving *x, const struct cl_history_get *m,
    struct cl_history_page *out)
{
	struct st_scratch *s = st_scratch_new(x->node, "history");
	struct history_read h = {{.arena = s->arena, .gid = x->group->gid},
	    x->node->history, m, out};
	enum cl_refusal why = read_tables(x, history_job, &h.read);

	out->drop_horizon = x->drop_horizon;
	list_del(&s->link);
	arena_adopt(x->arena, s->arena);
	/* The rows may have come from an earlier leader, which was ahead. */
	return !why && h.read.record.applied < m->applied ? CL_REFUSE_BUSY
							  : why;
}

/* Old versions never change, so a follower can send them too. Returns false
 * unless this replica is a complete follower that has applied enough. */
static bool
begin_as_follower(struct giving *x, uint64_t catalog)
{
	struct st_gid gid = {x->m->placement, x->m->slot, x->m->epoch};
	uint64_t until = world_mono_us(x->node->world) + REACH_US;
	enum cl_refusal why;
	struct st_group *g =
	    st_group_open(x->node, gid, catalog, x->until_us, &why);

	if (!g || x->node->witness || !st_group_complete(g))
		return false;
	while (g->state == ST_GROUP_FOLLOWING &&
	       g->raft->applied < x->m->applied &&
	       cond_wait(&g->changed, until) == WAKE_EVENT)
		continue;
	x->group = g;
	x->follows = g->state == ST_GROUP_FOLLOWING && st_group_complete(g) &&
		     g->raft->applied >= x->m->applied;
	return x->follows;
}

void
st_source_history(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_history_get *m, uint64_t catalog,
    struct cl_history_page *out)
{
	const struct cl_resync_get like = {.placement = m->placement,
	    .slot = m->slot,
	    .epoch = m->epoch,
	    .what = CL_RESYNC_ROWS,
	    .applied = m->applied};
	struct cl_resync_page refusal = {.reason = CL_REFUSE_BUSY};
	struct giving x = {.node = n,
	    .arena = a,
	    .from = from,
	    .m = &like,
	    .until_us = world_mono_us(n->world) + WAIT_US,
	    .out = &refusal};

	if (begin_as_follower(&x, catalog)) {
		refusal.reason = (uint8_t)give_history(&x, m, out);
	} else if (begin(&x, catalog)) {
		learn_adoption(&x);
		if (reach(&x))
			refusal.reason = (uint8_t)give_history(&x, m, out);
	}
	if (refusal.reason)
		*out = (struct cl_history_page){
		    .reason = refusal.reason, .leader = refusal.leader};
}
