#include "storage/txn/propose.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/ddl.h"
#include "cluster/dropped.h"
#include "cluster/event_log.h"
#include "cluster/object_ids.h"
#include "cluster/parent_name.h"
#include "cluster/row.h"
#include "cluster/site.h"
#include "storage/engine/prefetch.h"
#include "storage/raft/apply.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/rows/probe.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/serving/adopted.h"
#include "storage/serving/demand.h"
#include "storage/serving/entry_fence.h"
#include "storage/serving/lost_rows.h"
#include "storage/serving/ownership.h"
#include "storage/state/lock_range.h"
#include "storage/txn/announce.h"
#include "storage/txn/blind.h"
#include "storage/txn/drain.h"
#include "storage/txn/exclusion.h"
#include "storage/txn/full.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/precompute.h"
#include "storage/txn/propose_int.h"
#include "storage/txn/rowlocks.h"
#include "storage/txn/settle.h"
#include "storage/txn/site_gate.h"
#include "storage/txn/tablelocks.h"
#include "storage/txn/tenure.h"
#include "storage/txn/unchanged.h"
#include "storage/txn/warm.h"
#include "storage/txn/watch.h"

/* Rows of an answer, so that it fits a frame whatever they are. */
#define ROWS_BYTES   (NET_FRAME_MAX - CL_VALUE_MAX - (64u << 10))
#define OWN_DEADLINE 10000u /* ms */
/* A repeated send without keys has no lock to wait for. */
#define REPEAT_WAIT_US  1000u
#define SESSION_WAIT_US 50000u /* for a row lock */
/* More preconditions are not checked on the loop. */
#define INLINE_CONDS 1024u
/* So many writes are worth finding the range of their keys. */
#define RANGE_WRITES 64u

void
st_prop_refuse(struct st_prop *p, enum cl_refusal why)
{
	CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_FAILED);
	p->out->outcome = CL_REFUSED;
	p->out->reason = (uint8_t)why;
	if (why == CL_REFUSE_MEMORY)
		p->out->failed = p->unindexable;
	if (p->group && !p->out->leader &&
	    p->group->raft->leader != p->node->id.member)
		p->out->leader = p->group->raft->leader;
	metric_inc(M_NODE_REFUSED);
}

void
st_prop_unknown(struct st_prop *p)
{
	CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_UNKNOWN);
	p->out->outcome = CL_UNKNOWN;
	p->out->leader = p->group->raft->leader;
	p->out->n_rows = 0;
	metric_inc(M_NODE_UNKNOWN);
}

void
st_prop_false(struct st_prop *p)
{
	/* The rows that were read may be another group's by now. */
	bool owns = !st_prop_tables(p) || mutate("false_after_freeze");

	CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_FAILED);
	if (owns && !p->corrupt &&
	    (mutate("false_unconfirmed")
		    ? st_group_leads(p->group, &p->ballot)
		    : st_group_confirm(p->group, &p->ballot, p->deadline_us))) {
		p->out->outcome = CL_FALSE;
		return;
	}
	p->out->n_rows = 0;
	if (p->corrupt)
		st_prop_refuse(p, st_prop_owns(p));
	else
		st_prop_refuse(p, owns ? CL_REFUSE_LEADER : CL_REFUSE_CATALOG);
}

static void
answer(struct st_prop *p, const struct st_result *r)
{
	p->out->outcome = r->outcome;
	p->out->stamp = r->stamp;
	p->out->index = r->index;
	if (!r->reply.len)
		return;
	p->out->rows = NEW(p->arena, struct cl_row);
	p->out->rows->value = arena_str(p->arena, r->reply);
	p->out->n_rows = 1;
}

/* ---- may it be proposed here and now? ---- */

/* LEFT speaks of all sends of an operation. An entry that is only appended may
 * be that of a leader whom others have replaced, and who knows nothing of them.
 */
static enum cl_refusal
refuse_closed(const struct st_group *g, uint32_t table)
{
	return st_group_applied_table(g, table) != ST_TABLE_OWNED ||
		       mutate("left_by_append")
		   ? CL_REFUSE_LEFT
		   : CL_REFUSE_CATALOG;
}

/* The table's rows must belong to this group. */
static enum cl_refusal
check_table(const struct st_prop *p, uint32_t table)
{
	const struct cl_catalog *c = p->node->catalog.snap;
	uint32_t placement;

	if (p->m->placement == CL_PLACEMENT_CATALOG)
		return table == CL_TABLE_OBJECTS || table == CL_TABLE_NAMES ||
			       table == CL_TABLE_EVENTS
			   ? CL_REFUSE_NONE
			   : CL_REFUSE_CATALOG;
	if (st_adopted_refuses(p->group, p->catalog))
		return CL_REFUSE_CATALOG;
	if (cl_catalog_rows_of(c, table, &placement)) {
		if ((mutate("closed_by_apply")
			    ? st_group_applied_table(p->group, table)
			    : st_group_table(p->group, table)) !=
		    ST_TABLE_OWNED)
			return cl_catalog_version(c) < p->catalog
				   ? CL_REFUSE_CATALOG
				   : refuse_closed(p->group, table);
		return placement == p->m->placement ? CL_REFUSE_NONE
						    : CL_REFUSE_CATALOG;
	}
	return cl_id_is_assigned(c, table) ? CL_REFUSE_DROPPED
					   : CL_REFUSE_CATALOG;
}

/* The slots that the group may write, by its newest entry. */
static struct cl_span
writable_span(const struct st_group *g)
{
	uint32_t groups = st_group_logged(g).groups;
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	if (!p || groups <= cl_hash_groups(p) || mutate("split_by_apply"))
		return st_group_span(g);
	return cl_group_span_at(p, g->gid.slot, groups);
}

bool
st_prop_has_rows(const struct st_prop *p, uint32_t table, struct cl_span slots)
{
	return !check_table(p, table) &&
	       !st_is_lost(p->node, p->group->gid, table) &&
	       cl_span_covers(writable_span(p->group), slots);
}

/* For a key outside those slots; as refuse_closed. */
static enum cl_refusal
refuse_split_off(const struct st_group *g, uint16_t slot)
{
	uint32_t groups = g->owned.groups;
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	return (groups && p &&
		   cl_group_of(slot, groups) !=
		       cl_group_position(p, g->gid.slot)) ||
		       mutate("split_off_by_append")
		   ? CL_REFUSE_LEFT
		   : CL_REFUSE_CATALOG;
}

/* Fills *o for the table's first key. The empty key is no row's, and any group
 * accepts it in an announcement. */
static enum cl_refusal
check_shard(const struct st_prop *p, struct st_ownership *o, struct str key)
{
	if (key.len == CL_KEY_PREFIX && !p->m->n_writes)
		return CL_REFUSE_NONE;
	if (!o->shards) {
		*o = st_ownership_of(p->group, cl_key_table(key));
		o->frozen |= st_drain_refuses_write(p);
		/* The sender may know of a return that this node does not. */
		if (cl_catalog_version(p->node->catalog.snap) < p->catalog &&
		    !mutate("left_by_old_catalog"))
			o->foreign = CL_REFUSE_CATALOG;
	}
	return st_ownership_key(o, key);
}

/* A withdrawal only records that its operation has failed. Its key does not
 * matter, and all tables of the operation may have been dropped. */
static bool
is_withdrawal(const struct cl_propose *m)
{
	return !m->n_writes && m->n_conds == 1 &&
	       m->conds[0].kind == CL_COND_STAMP && !m->conds[0].arg;
}

enum cl_refusal
st_prop_tables(const struct st_prop *p)
{
	const struct cl_propose *m = p->m;
	struct cl_span span = writable_span(p->group);
	struct st_ownership shards = {.shards = NULL};
	enum cl_refusal why = st_site_refusal(p);
	const char *passed = NULL;

	for (uint32_t i = 0; !why && i < m->n_conds + m->n_writes; i++) {
		struct str key = i < m->n_conds ? m->conds[i].key
						: m->writes[i - m->n_conds].key;

		if (i < m->n_conds && m->conds[i].kind == CL_COND_SCHEMA)
			continue;
		if (key.len < CL_KEY_PREFIX)
			return CL_REFUSE_CATALOG;
		/* Most keys are of the table before them. */
		if (!passed || memcmp(key.p, passed, sizeof(uint32_t)) != 0) {
			why = check_table(p, cl_key_table(key));
			if (why)
				break;
			shards.shards = NULL;
			passed = key.p;
		}
		if (cl_key_is_ordered(key))
			why = check_shard(p, &shards, key);
		else if (!cl_span_has(span, cl_key_slot_of(key)))
			why = refuse_split_off(p->group, cl_key_slot_of(key));
	}
	if (!why && st_loss_refuses(p->node, m))
		return CL_REFUSE_LOST;
	return why == CL_REFUSE_DROPPED && is_withdrawal(m) ? CL_REFUSE_NONE
							    : why;
}

/* Whether the proposal changes rows of the condition's table, and may leave an
 * entry table behind. */
static bool
misses_entry_table(const struct st_prop *p, const struct cl_cond *c)
{
	if (!cl_catalog_has_fence(
		p->node->catalog.snap, cl_schema_entry_table(c)) ||
	    st_entry_fence_is_ahead(p->group))
		return true;
	if (!cl_schema_lacks_entry_table(p->node->catalog.snap, c))
		return false;
	for (uint32_t i = 0; i < p->m->n_writes; i++)
		if ((p->m->writes[i].kind == CL_WRITE_PUT ||
			p->m->writes[i].kind == CL_WRITE_DELETE) &&
		    str_has_prefix(p->m->writes[i].key, c->key))
			return !mutate("entry_table_unknown_to_writer");
	return false;
}

/* Schema conditions against the catalog: an older version is stale for good, a
 * newer one is one that this node has not seen yet. */
static enum cl_refusal
check_schemas(const struct st_prop *p)
{
	const struct cl_catalog *snap = p->node->catalog.snap;

	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];
		const bool is_name = cl_cond_is_name(c);
		const struct cl_table *t;

		if (c->kind != CL_COND_SCHEMA || cl_cond_marks_drop(c) ||
		    cl_cond_is_site(c))
			continue;
		t = is_name ? cl_name_cond_table(snap, c)
			    : cl_catalog_table(snap, cl_key_table(c->key));
		if (!t)
			return is_name ? CL_REFUSE_CATALOG : CL_REFUSE_DROPPED;
		if ((!is_name && (cl_schema_version(c) != t->version ||
				     misses_entry_table(p, c))) ||
		    (t->version < st_group_schema(p->group, t->id) &&
			!mutate("closed_by_apply")))
			return CL_REFUSE_CATALOG;
	}
	return CL_REFUSE_NONE;
}

/* An operation's deadline is fixed at its first send and bounded, so that no
 * copy can turn up when its result is forgotten. */
enum cl_refusal
st_prop_deadline(const struct st_prop *p, cl_stamp now)
{
	cl_stamp most =
	    now + CL_STAMP_OF_MS(p->node->conf.retry_window_us / 2000);

	/* This clock cannot tell. */
	if (st_clock_is_wrong(p->node))
		return CL_REFUSE_CLOCK;
	if (p->m->deadline > most && !mutate("deadline_uncapped"))
		return CL_REFUSE_DEADLINE;
	return p->m->deadline < now ? CL_REFUSE_DEADLINE : CL_REFUSE_NONE;
}

cl_stamp
st_propose_deadline(const struct st_node *n, uint64_t ms)
{
	uint64_t most_ms = n->conf.retry_window_us / 2000;

	return st_now(n) + CL_STAMP_OF_MS(ms < most_ms ? ms : most_ms);
}

enum cl_refusal
st_prop_owns(const struct st_prop *p)
{
	if (!st_group_leads(p->group, &p->ballot))
		return CL_REFUSE_LEADER;
	return p->corrupt ? CL_REFUSE_CORRUPT : st_prop_tables(p);
}

/* Everything that may have changed while the proposal waited; asked at arrival
 * and again right before the append. */
enum cl_refusal
st_prop_now(const struct st_prop *p)
{
	enum cl_refusal why;

	if (p->node->state > ST_NODE_SERVING)
		return CL_REFUSE_STOPPING;
	if (!st_group_leads(p->group, &p->ballot))
		return CL_REFUSE_LEADER;
	if (st_full_refuses(p))
		return st_full_refusal(p);
	if (p->corrupt)
		return CL_REFUSE_CORRUPT;
	if (p->unindexable)
		return CL_REFUSE_MEMORY;
	why = st_prop_tables(p);
	return why ? why : check_schemas(p);
}

/* ---- locks ---- */

static void
granted_ev(struct st_lock_req *req)
{
	struct st_prop *p = req->owner;

	cond_signal(&p->granted);
}

/* Who waits behind a prepared part sees to it that it ends. */
static enum st_locked
wait_granted(struct st_prop *p)
{
	struct st_node *n = p->node;
	uint64_t begun = world_mono_us(n->world);

	metric_inc(M_NODE_LOCK_WAITS);
	st_count_lock_wait(n, &p->locks);
	while (p->locks.n_blocked) {
		uint64_t look = world_mono_us(n->world) + ST_SETTLE_PAUSE_US;
		bool last = look >= p->deadline_us;
		enum wake w =
		    cond_wait(&p->granted, last ? p->deadline_us : look);

		if (w == WAKE_CANCEL || (w == WAKE_DEADLINE && last))
			break;
		if (w == WAKE_DEADLINE)
			st_settle_old(p->group);
	}
	metric_time(M_NODE_LOCK_WAIT_TIME, world_mono_us(n->world) - begun);
	return p->locks.n_blocked ? ST_LOCKS_WAITS : ST_LOCKS_GRANTED;
}

/* Past the row locks of sessions, for a moment. Who waits for one of several
 * rows holds up others with the rest, be it the session that it waits for; and
 * cannot be called back. So whoever sent it is told which row it is, waits for
 * that by LOCK, as a session does, and sends it again. It hears so before its
 * own deadline. */
static enum st_locked
pass_rows(struct st_prop *p)
{
	uint64_t now = world_mono_us(p->node->world);
	uint64_t wait = p->deadline_us > now ? (p->deadline_us - now) / 2 : 0;

	if (wait > SESSION_WAIT_US)
		wait = SESSION_WAIT_US;
	if (p->predicted)
		wait = 0;
	memset(&p->rows, 0, sizeof p->rows);
	memcpy(p->rows.by.session, p->m->session.p, sizeof p->rows.by.session);
	p->rows.by.age = p->age;
	if (!st_rowlocks_pass(p->node, p->arena, &p->rows, p->m, now + wait)) {
		/* A lost lock's holder need not wait for its rival. */
		p->rows.doomed = !st_tenure_locks_hold(p);
		return p->rows.doomed ? ST_LOCKS_GRANTED : ST_LOCKS_HELD;
	}
	/* SKIP LOCKED must not miss a row because of a wrong prediction. Later
	 * row locks wait for the key locks, as on a node that had none. */
	if (p->predicted)
		st_rowlocks_leave(p->node, &p->rows, false);
	return st_tenure_admit_write(p) ? ST_LOCKS_GRANTED : ST_LOCKS_BUSY;
}

void
st_prop_held(struct st_prop *p)
{
	st_prop_refuse(p, CL_REFUSE_LOCKED);
	p->out->rows = NEW(p->arena, struct cl_row);
	p->out->rows->key = p->rows.held;
	p->out->n_rows = 1;
	p->out->failed = p->rows.needs;
}

void
st_prop_unlock(struct st_prop *p, bool ended)
{
	/* Another write would read the rows before this one is applied. */
	ASSERT(p->attempt.state != CL_ATTEMPT_COMMITTING);
	if (p->attempt.state == CL_ATTEMPT_LOCKED)
		CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_NEW);
	st_locks_release(&p->group->locks, &p->locks);
	st_exclusion_unlock(p);
	if (st_rowlocks_leave(p->node, &p->rows, ended))
		p->out->failed = CL_COMMIT_UNLOCKED;
}

/* Merges conditions and writes, so that the wants need no sorting if both are
 * in key order. */
static uint32_t
wants_of(const struct cl_propose *m, struct st_lock_want *wants)
{
	uint32_t n = 0, c = 0;

	for (uint32_t w = 0; w <= m->n_writes; w++) {
		struct str key = w < m->n_writes ? m->writes[w].key : STR_NONE;

		for (; c < m->n_conds; c++) {
			const struct cl_cond *cond = &m->conds[c];

			if (cond->kind == CL_COND_SCHEMA ||
			    cond->kind == CL_COND_LEASED ||
			    str_eq(cond->key, key))
				continue;
			if (key.len && cl_key_cmp(cond->key, key) > 0)
				break;
			wants[n++].key = cond->key;
		}
		if (key.len) {
			wants[n].lock = CL_ROW_UPDATE;
			wants[n++].key = key;
		}
	}
	return n;
}

static void
list_wants_ev(struct st_lock_req *req)
{
	struct st_prop *p = req->owner;
	const struct cl_propose *m = p->m;
	struct st_lock_want *wants =
	    NEW_N(p->arena, struct st_lock_want, m->n_conds + m->n_writes + 1);

	st_lock_req_init(req, wants, wants_of(m, wants));
}

static void
widen(struct st_lock_want *bounds, struct str key)
{
	if (cl_key_cmp(key, bounds[1].key) > 0)
		bounds[1].key = key;
	else if (cl_key_cmp(key, bounds[0].key) < 0)
		bounds[0].key = key;
}

static bool
lock_unlisted(struct st_prop *p)
{
	const struct cl_propose *m = p->m;
	struct st_locks *l = &p->group->locks;
	struct st_lock_want *bounds;

	if (m->n_writes < RANGE_WRITES)
		return m->n_writes > 1 &&
		       st_locks_acquire_unlisted(l, &p->locks, list_wants_ev);
	bounds = NEW_N(p->arena, struct st_lock_want, 2);
	bounds[0].key = bounds[1].key = m->writes->key;
	for (uint32_t i = 0; i < m->n_writes; i++)
		widen(bounds, m->writes[i].key);
	for (uint32_t i = 0; i < m->n_conds; i++)
		if (m->conds[i].kind != CL_COND_SCHEMA)
			widen(bounds, m->conds[i].key);
	return st_locks_acquire_range(l, &p->locks, list_wants_ev, bounds);
}

static enum st_locked
lock_keys(struct st_prop *p)
{
	enum st_locked got = pass_rows(p);

	if (got != ST_LOCKS_GRANTED)
		return got;
	p->locks.granted = granted_ev;
	p->locks.owner = p;
	p->locks.age = p->age;
	p->locks.txn = p->txn;
	if (lock_unlisted(p))
		return ST_LOCKS_GRANTED;
	list_wants_ev(&p->locks);
	if (p->age)
		got = st_locks_acquire_aged(&p->group->locks, &p->locks);
	else
		got = st_locks_acquire(&p->group->locks, &p->locks)
			  ? ST_LOCKS_GRANTED
			  : ST_LOCKS_WAITS;
	if (got == ST_LOCKS_BUSY)
		st_count_lock_wait(p->node, &p->locks);
	return got == ST_LOCKS_WAITS ? wait_granted(p) : got;
}

enum st_locked
st_prop_lock(struct st_prop *p)
{
	enum st_locked got = lock_keys(p);

	if (got == ST_LOCKS_GRANTED)
		got = st_exclusion_lock(p);
	if (got == ST_LOCKS_GRANTED)
		CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_LOCKED);
	return got;
}

/* ---- conditions ---- */

struct cond_read {
	struct arena *arena; /* a root */
	const struct cl_propose *m;
	bool *holds;
	struct str *rows; /* of the false ones */
	uint32_t n_false, first_false;
};

static bool
holds(const struct cl_cond *c, bool live, cl_stamp stamp)
{
	switch (c->kind) {
	case CL_COND_ABSENT:
		return !live;
	case CL_COND_PRESENT:
		return live;
	case CL_COND_STAMP:
		return live && stamp == c->arg;
	case CL_COND_VACANT:
		return !live &&
		       (stamp <= c->arg || mutate("vacant_after_delete"));
	default:
		return true; /* schema: checked elsewhere */
	}
}

static bool
needs_row(const struct cl_cond *c)
{
	return c->kind != CL_COND_SCHEMA && c->kind != CL_COND_EXCLUDES &&
	       c->kind != CL_COND_LEASED && c->kind != CL_COND_UNSHARED &&
	       c->kind != CL_COND_LOCKED && c->kind != CL_COND_LOST;
}

/* Runs on an engine thread. */
static void
cond_job(struct kv *kv, void *arg)
{
	struct cond_read *r = arg;
	struct st_probe probe;
	uint32_t ahead = 0;

	kv->precedes_write = true;
	st_probe_open(&probe, kv, r->m->n_conds);
	r->n_false = 0;
	for (uint32_t i = 0; i < r->m->n_conds && !kv_failed(kv); i++) {
		const struct cl_cond *c = &r->m->conds[i];
		struct cl_row_head h = {0};
		struct str row;
		bool live;

		r->rows[i] = STR_NONE;
		r->holds[i] = true;
		if (!needs_row(c))
			continue;
		while (kv_look_ahead(kv, &ahead, i, r->m->n_conds))
			if (needs_row(&r->m->conds[ahead]))
				kv_prefetch(
				    kv, KV_ROWS, r->m->conds[ahead].key);
		live = st_probe_get(&probe, c->key, &row) &&
		       cl_row_head(row, &h) && !(h.flags & CL_ROW_TOMBSTONE);
		r->holds[i] = holds(c, live, h.stamp);
		if (r->holds[i])
			continue;
		if (!r->n_false++)
			r->first_false = i;
		if (live)
			r->rows[i] = arena_str(r->arena, row);
	}
}

static void
give_rows(struct st_prop *p, const struct cond_read *r)
{
	size_t bytes = 0;

	p->out->failed = r->first_false;
	p->out->rows = NEW_N(p->arena, struct cl_row, r->n_false);
	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		if (r->holds[i])
			continue;
		bytes += p->m->conds[i].key.len + r->rows[i].len + 16;
		if (p->out->n_rows && bytes > ROWS_BYTES)
			return;
		p->out->rows[p->out->n_rows++] = (struct cl_row){
		    p->m->conds[i].key, arena_str(p->arena, r->rows[i])};
	}
}

/* A key is not known to be vacant if its tombstone may have been dropped. */
static void
check_floor(const struct st_prop *p, struct cond_read *r)
{
	cl_stamp floor = st_apply_floor(p->group);

	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];

		if (c->kind != CL_COND_VACANT || c->arg >= floor ||
		    !r->holds[i])
			continue;
		r->holds[i] = false;
		if (!r->n_false++ || i < r->first_false)
			r->first_false = i;
	}
}

/* True when all hold; else the answer has the rows. */
static bool
conditions_hold(struct st_prop *p)
{
	struct st_scratch *s;
	struct cond_read r;
	uint32_t n_keys = 0;
	bool vacant = false;

	st_full_compare(p);
	if (!st_key_leases_hold(p) || !st_watch_holds(p) ||
	    !st_blind_writes_hold(p))
		return false;
	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		n_keys += needs_row(&p->m->conds[i]);
		vacant |= p->m->conds[i].kind == CL_COND_VACANT;
	}
	if (!n_keys)
		return st_exclusion_holds(p);
	s = st_scratch_new(p->node, "conditions");
	r = (struct cond_read){.arena = s->arena, .m = p->m};
	r.holds = NEW_N(s->arena, bool, p->m->n_conds);
	r.rows = NEW_N(s->arena, struct str, p->m->n_conds);
	p->corrupt |=
	    engine_run(p->node->engine,
		n_keys > INLINE_CONDS ? ENGINE_LANE_POOL : ENGINE_LANE_ANY,
		ENGINE_READ, cond_job, &r) == ENGINE_CORRUPT;
	if (vacant && !mutate("vacant_below_floor"))
		check_floor(p, &r);
	if (r.n_false)
		give_rows(p, &r);
	st_scratch_free(s);
	return r.n_false == 0 && !p->corrupt && st_exclusion_holds(p);
}

bool
st_prop_conditions(struct st_prop *p)
{
	/* This may take long, and leases and watches must hold afterwards. */
	(void)st_warm_proposal(p->group, p->m);
	st_precompute_proposal(p);
	return conditions_hold(p) && !p->rows.doomed && st_tenure_locks_hold(p);
}

struct row_read {
	struct arena *arena; /* a root */
	struct str key, row;
};

/* Runs on an engine thread. */
static void
row_job(struct kv *kv, void *arg)
{
	struct row_read *r = arg;
	struct cl_row_head h;
	struct str row;

	r->row = STR_NONE;
	if (kv_get(kv, KV_ROWS, r->key, &row) && cl_row_head(row, &h) &&
	    !(h.flags & CL_ROW_TOMBSTONE))
		r->row = arena_str(r->arena, row);
}

struct str
st_prop_read(struct st_prop *p, struct str key)
{
	struct st_scratch *s = st_scratch_new(p->node, "row");
	struct row_read r = {.arena = s->arena, .key = key};

	p->corrupt |= engine_run(p->node->engine, ENGINE_LANE_ANY, ENGINE_READ,
			  row_job, &r) == ENGINE_CORRUPT;
	r.row = arena_str(p->arena, r.row);
	st_scratch_free(s);
	return r.row;
}

/* ---- the entry ---- */

static bool
is_past_leases(const struct st_prop *p, cl_stamp stamp)
{
	return p->stamp_max && stamp > p->stamp_max;
}

/* The entry stands even if the proposal is refused after all. */
static bool
raise_schema(
    struct st_prop *p, uint32_t table, uint32_t version, cl_stamp *stamp)
{
	enum cl_clock_state why;

	if (!version || st_group_schema(p->group, table) >= version)
		return true;
	st_pending_unref(st_group_append(
	    p->group, &(struct st_entry){.kind = ST_ENTRY_SCHEMA,
			  .stamp = *stamp,
			  .table = table,
			  .version = version}));
	*stamp = st_clock_next(p->node, p->group->last_stamp, &why);
	return *stamp && !is_past_leases(p, *stamp);
}

/* The schema versions that the group has not heard of come first. So does the
 * fence of an entry table: once a row has an entry, all its writers must know
 * that. No wait. */
bool
st_prop_schemas(struct st_prop *p, cl_stamp *stamp)
{
	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];

		if (c->kind == CL_COND_SCHEMA && !cl_cond_is_name(c) &&
		    !(raise_schema(p, cl_key_table(c->key),
			  cl_schema_version(c), stamp) &&
			raise_schema(p, CL_TABLE_ENTRY_FENCE,
			    mutate("entry_write_unfenced")
				? 0
				: cl_schema_entry_table(c),
			    stamp)))
			return false;
	}
	return true;
}

static struct st_pending *
append(struct st_prop *p, cl_stamp stamp, bool applied)
{
	struct st_entry e = {.kind = ST_ENTRY_PROPOSAL, .stamp = stamp};
	struct st_pending *pending;

	CL_ATTEMPT_MOVE(
	    &p->attempt, applied ? CL_ATTEMPT_COMMITTING : CL_ATTEMPT_ABORTING);
	memcpy(e.op.session, p->m->session.p, sizeof e.op.session);
	e.op.sequence = p->m->sequence;
	e.op.answered = p->m->answered;
	e.op.outcome = applied ? CL_APPLIED : CL_FALSE;
	if (applied) {
		e.writes = p->m->writes;
		e.n_writes = p->m->n_writes;
		e.block = p->block;
		e.op.reply = mutate("reply_not_kept") ? STR_NONE : p->reply;
	}
	pending = st_group_append(p->group, &e);
	if (!mutate("result_not_kept"))
		st_results_begin(p->group->results, &e.op, pending->entry.index,
		    pending->entry.stamp);
	return pending;
}

/* The stamp of the catalog object whose rows have that id; 0: there is none. */
static cl_stamp
defined_at(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_TABLE, id);

	if (!o)
		o = cl_find(c, CL_INDEX, id);
	if (!o)
		o = cl_find(c, CL_SEQUENCE, id);
	if (!o)
		o = cl_find(c, CL_ENTRY_TABLE, id);
	return o ? o->stamp : 0;
}

/* The entry follows what its transaction has read, and the definitions of what
 * it writes. */
cl_stamp
st_prop_stamp_floor(const struct st_prop *p)
{
	cl_stamp floor = p->group->last_stamp, defined;
	uint32_t last = 0;

	if (!mutate("write_below_takeover"))
		floor = cl_stamp_max(floor,
		    (cl_stamp)cl_site_of(p->node->catalog.snap)->boundary);
	if (p->m->after > floor && !mutate("commit_below_reads"))
		floor = p->m->after;
	for (uint32_t i = 0; i < p->m->n_writes; i++) {
		struct cur key = cur_of(p->m->writes[i].key);
		uint32_t id = cur_be32(&key);

		defined =
		    id == last ? 0 : defined_at(p->node->catalog.snap, id);
		if (defined > floor)
			floor = defined;
		last = id;
	}
	return p->m->placement == CL_PLACEMENT_CATALOG ? cl_event_floor(floor)
						       : floor;
}

/* A stamp for the append, or a refusal; *stamp 0 and none = it waited, and the
 * caller looks at everything again. */
enum cl_refusal
st_prop_stamp(struct st_prop *p, cl_stamp *stamp)
{
	if (!st_propose_stamp(p->group, st_prop_stamp_floor(p), stamp))
		return CL_REFUSE_CLOCK;
	if (is_past_leases(p, *stamp))
		return CL_REFUSE_BUSY;
	return *stamp && !mutate("deadline_unchecked")
		   ? st_prop_deadline(p, *stamp)
		   : CL_REFUSE_NONE;
}

/* An earlier send's result, looked up under the locks: true when it decides. */
bool
st_prop_result(struct st_prop *p, bool *again)
{
	struct st_result r;

	*again = false;
	if (mutate("result_not_kept") || mutate("result_ignored"))
		return false;
	switch (st_results_find(p->group->results,
	    (const uint8_t *)p->m->session.p, p->m->sequence, &r)) {
	case ST_RESULT_NONE:
		return false;
	case ST_RESULT_PENDING:
		*again = true;
		return false;
	case ST_RESULT_KEPT:
		metric_inc(M_NODE_REPEATED);
		answer(p, &r);
		return true;
	case ST_RESULT_ANSWERED:
		st_prop_refuse(p, CL_REFUSE_ANSWERED);
		return true;
	case ST_RESULT_CROWDED:
		st_prop_refuse(p, CL_REFUSE_BUSY);
		return true;
	}
	UNREACHABLE();
}

bool
st_prop_may(struct st_prop *p)
{
	enum cl_refusal why = st_prop_now(p);

	if (why && !st_prop_done(p, &why))
		st_prop_refuse(p, why);
	return !why;
}

struct st_pending *
st_prop_append(struct st_prop *p, bool applied)
{
	enum cl_refusal why;
	cl_stamp stamp;
	bool again;

	if (!st_prop_may(p) || st_prop_result(p, &again))
		return NULL;
	if (again) {
		fiber_sleep(p->node->world,
		    world_mono_us(p->node->world) + REPEAT_WAIT_US);
		return NULL;
	}
	why = st_prop_stamp(p, &stamp);
	if (why) {
		st_prop_refuse(p, why);
		return NULL;
	}
	return stamp && st_prop_schemas(p, &stamp) &&
		       (stamp <= p->m->deadline || mutate("deadline_unchecked"))
		   ? append(p, stamp, applied && st_unchanged_holds(p))
		   : NULL;
}

void
st_prop_await(struct st_prop *p, struct st_pending *pending)
{
	const struct st_entry *e = &pending->entry;

	answer(p, &(struct st_result){.index = e->index,
		      .stamp = e->stamp,
		      .outcome = e->op.outcome,
		      .reply = p->reply});
	if (st_pending_wait(pending) != ST_APPLIED)
		st_prop_unknown(p);
	else if (p->out->outcome == CL_APPLIED)
		CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_COMMITTED);
	else
		CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_FAILED);
}

/* Under the locks, with the conditions known. */
static void
decide(struct st_prop *p, bool applied)
{
	while (!p->out->outcome) {
		struct st_pending *pending = st_prop_append(p, applied);

		if (pending)
			st_prop_await(p, pending);
	}
}

/* Its locks are held. A false answer to a first send changes nothing, so it
 * needs no entry, only that this member still leads; an earlier copy of a
 * repeated one might still come, and must find that it was decided. */
static void
run_locked(struct st_prop *p)
{
	bool applied, again;

	if (st_prop_result(p, &again))
		return;
	applied = (mutate("conditions_unlocked") || st_prop_conditions(p)) &&
		  st_unchanged_holds(p);
	if (!applied)
		metric_inc(M_NODE_FALSE);
	if (applied || (p->m->send > 1 && !mutate("false_unrecorded"))) {
		decide(p, applied);
		if (p->out->outcome != CL_FALSE)
			p->out->n_rows = 0;
	} else {
		st_prop_false(p);
	}
}

bool
st_prop_lock_or_refuse(struct st_prop *p)
{
	enum st_locked got = st_prop_lock(p);

	if (got == ST_LOCKS_HELD)
		st_prop_held(p);
	else if (got == ST_LOCKS_BUSY)
		st_prop_refuse(p, CL_REFUSE_BUSY);
	else if (got != ST_LOCKS_GRANTED)
		st_prop_refuse(p, CL_REFUSE_DEADLINE);
	return got == ST_LOCKS_GRANTED;
}

bool
st_prop_done(struct st_prop *p, enum cl_refusal *why)
{
	bool pending = false;

	if ((*why != CL_REFUSE_DROPPED && *why != CL_REFUSE_CATALOG &&
		*why != CL_REFUSE_LEFT && *why != CL_REFUSE_READ_ONLY &&
		*why != CL_REFUSE_UNARCHIVED) ||
	    p->m->send < 2 ||
	    (*why == CL_REFUSE_LEFT && mutate("result_left_behind")))
		return false;
	if (st_prop_result(p, &pending))
		return true;
	if (pending && *why == CL_REFUSE_LEFT)
		*why = CL_REFUSE_CATALOG;
	return false;
}

bool
st_prop_in_time(struct st_prop *p)
{
	enum cl_refusal why = st_prop_deadline(p, st_now(p->node));

	if (why)
		st_prop_refuse(p, why);
	return !why;
}

bool
st_prop_admit(struct st_prop *p)
{
	bool again;

	if (!st_prop_may(p) || !st_prop_in_time(p))
		return false;
	if (p->group->n_proposals >= ST_PROPOSALS_MAX) {
		st_prop_refuse(p, CL_REFUSE_BUSY);
		return false;
	}
	if (st_prop_result(p, &again))
		return false;
	p->group->n_proposals++;
	return true;
}

bool
st_prop_open(struct st_prop *p, uint64_t catalog)
{
	p->catalog = catalog;
	return st_prop_find_group(p, catalog);
}

bool
st_prop_find_group(struct st_prop *p, uint64_t catalog)
{
	struct st_gid gid = {p->m->placement, p->m->slot, p->m->epoch};
	struct st_refusal why;

	cond_init(&p->granted, p->node->world);
	p->group = st_group_lead(p->node, gid, catalog, p->deadline_us, &why);
	if (!p->group) {
		p->out->leader = why.leader;
		st_prop_refuse(p, why.why);
		return false;
	}
	/* A table that the sender knows may be news here. */
	if (st_prop_tables(p) == CL_REFUSE_CATALOG ||
	    st_loss_refuses(p->node, p->m))
		st_catalog_wait(p->node, catalog, p->deadline_us);
	/* Its keys may leave and return after its preconditions were checked.
	 */
	if (!p->catalog)
		p->catalog = cl_catalog_version(p->node->catalog.snap);
	p->ballot = p->group->raft->term;
	return true;
}

static void
run(struct st_prop *p)
{
	if (!st_prop_admit(p))
		return;
	if (mutate("conditions_unlocked") && !st_prop_conditions(p))
		p->out->outcome = CL_FALSE;
	else if (st_prop_lock_or_refuse(p))
		run_locked(p);
	st_prop_unlock(p, p->out->outcome == CL_APPLIED);
	p->group->n_proposals--;
}

struct err *
st_propose(struct st_node *n, struct arena *a, const struct cl_propose *m,
    uint64_t catalog, struct cl_proposed *out)
{
	struct st_prop p = {.node = n,
	    .arena = a,
	    .m = m,
	    .out = out,
	    .deadline_us = st_mono_of(n, m->deadline)};
	uint64_t from = world_mono_us(n->world);

	memset(out, 0, sizeof *out);
	TRY(st_prop_expand(&p));
	m = p.m;
	TRY(st_unchanged_take(&p));
	TRY(st_prop_message(a, p.m));
	if (m->placement == CL_PLACEMENT_CATALOG)
		TRY(st_prop_objects(a, m));
	if (!st_prop_in_time(&p) || !st_prop_open(&p, catalog))
		return NULL;
	st_demand_note_writes(p.group, m->writes, m->n_writes);
	st_announce_begin(&p);
	run(&p);
	st_announce_finish(&p);
	metric_time(M_NODE_PROPOSE_TIME, world_mono_us(n->world) - from);
	return NULL;
}

void
st_propose_own(struct st_node *n, struct arena *a, struct cl_propose *m)
{
	/* A new operation has a session of its own: nothing to answer for. */
	uint8_t *id = arena_alloc(a, 16);

	world_random(n->world, id, 16);
	m->session = str_of(id, 16);
	m->sequence = 1;
	m->send = 1;
	m->answered = 0;
	m->deadline = st_propose_deadline(n, OWN_DEADLINE);
}

bool
st_propose_applied(struct st_group *g, const struct raft_term *b,
    uint64_t index, uint64_t until_us)
{
	while (st_group_leads(g, b) && g->raft->applied < index)
		if (cond_wait(&g->changed, until_us) != WAKE_EVENT)
			break;
	return st_group_leads(g, b) && g->raft->applied >= index;
}

bool
st_propose_stamp(struct st_group *g, cl_stamp floor, cl_stamp *stamp)
{
	enum cl_clock_state why;

	*stamp = st_clock_next(
	    g->node, floor > g->last_stamp ? floor : g->last_stamp, &why);
	if (!*stamp && why == CL_CLOCK_SKEW)
		return false;
	if (!*stamp)
		st_clock_wait(g->node);
	return true;
}

struct st_pending *
st_propose_begin(struct st_group *g, const struct st_entry *entry)
{
	struct raft_term ballot = g->raft->term;
	struct st_entry e = *entry;

	/* A table may be closed during the wait for a timestamp. */
	while (st_group_leads(g, &ballot) &&
	       g->node->state <= ST_NODE_SERVING && st_group_allows(g, &e) &&
	       st_propose_stamp(g, e.committed, &e.stamp))
		if (e.stamp)
			return st_group_append(g, &e);
	return NULL;
}

bool
st_propose_ddl(struct st_node *n, struct arena *a, struct cl_ddl *d)
{
	struct cl_propose m = {.placement = CL_PLACEMENT_CATALOG, .epoch = 1};
	struct cl_proposed out = {.outcome = 0};
	struct err *e;

	cl_ddl_log_members(d);
	e = cl_ddl_propose(d, &m);
	if (!e) {
		st_propose_own(n, a, &m);
		e = st_propose(n, a, &m, 0, &out);
	}
	if (e)
		LOG(n->world, LOG_WARN, "catalog", "not_changed", "why=\"%s\"",
		    e->message);
	return !e && out.outcome == CL_APPLIED;
}

bool
st_propose_entry(struct st_group *g, const struct st_entry *entry)
{
	struct st_pending *p = st_propose_begin(g, entry);

	return p && st_pending_wait(p) == ST_APPLIED;
}
