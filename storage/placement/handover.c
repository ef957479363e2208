#include "storage/placement/handover.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/catalog_link.h"
#include "storage/placement/leave.h"
#include "storage/raft/elect.h"
#include "storage/raft/replicate.h"
#include "storage/rows/index.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/serving/adopted.h"
#include "storage/txn/lock_transfer.h"

/* Time for the replicas that are up to apply the fence, or to answer. */
#define FOLLOW_US 200000u

static struct st_gid
split_gid(uint32_t placement, uint32_t group)
{
	return (struct st_gid){placement, (uint16_t)group, CL_EPOCH_CONTINUED};
}

struct st_handover
st_handover_of(
    const struct cl_catalog *c, struct st_gid from, const struct st_entry *e)
{
	const struct cl_placement *p = cl_catalog_placement(c, from.placement);
	struct st_handover h = {.from = from,
	    .tables = e->leaves,
	    .n_tables = e->n_leaves,
	    .groups = e->version};

	ASSERT(st_entry_is_fence(e->kind));
	if (e->kind == ST_ENTRY_LEAVE)
		h.to = st_leave_gid(from, e->goes_to);
	else if (p && (cl_split_is_known(p, h.groups) ||
			  mutate("split_number_guessed")))
		h.to =
		    split_gid(p->id, cl_group_at(p, (uint16_t)(h.groups - 1)));
	return h;
}

/* ---- records ---- */

static bool
get_record(struct kv *kv, struct arena *a,
    void (*name)(struct buf *b, struct st_gid g), struct st_gid gid,
    struct str *value)
{
	struct buf key;

	buf_init(&key, a);
	name(&key, gid);
	return kv_get(kv, KV_META, buf_view(&key), value);
}

static bool
has_state(struct kv *kv, struct arena *a, struct st_gid gid)
{
	struct str value;

	return get_record(kv, a, st_key_group, gid, &value);
}

static bool
is_stored_as_left(
    struct kv *kv, struct arena *a, struct st_gid gid, uint32_t table)
{
	return st_table_state_of(st_stored_version(kv, a, gid, table)) ==
	       ST_TABLE_LEFT;
}

static bool
is_fenced(struct kv *kv, struct arena *a, const struct st_handover *h)
{
	if (!h->n_tables)
		return st_stored_groups(kv, a, h->from) == h->groups;
	for (uint32_t i = 0; i < h->n_tables; i++)
		if (!is_stored_as_left(kv, a, h->from, h->tables[i].table))
			return false;
	return true;
}

bool
st_handover_froze(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, struct str key)
{
	const struct cl_placement *p = cl_catalog_placement(c, gid.placement);
	uint32_t table, groups;
	uint16_t slot;
	struct str rest;

	if (!cl_key_split(key, &table, &slot, &rest))
		return false;
	if (is_stored_as_left(kv, a, gid, table))
		return true;
	if (!p || slot == CL_SLOT_ORDERED)
		return false;
	groups = st_stored_groups(kv, a, gid);
	return groups &&
	       cl_group_of(slot, groups) != cl_group_position(p, gid.slot);
}

/* ---- starting the new group ---- */

/* From then on the old group's entries and snapshots omit the rows here. */
static bool
has_arrived(const struct cl_catalog *c, const struct st_handover *h)
{
	const struct cl_placement *p;

	/* The table may even have returned since. */
	if (h->n_tables) {
		p = cl_catalog_placement(c, h->to.placement);
		return (p ? !p->waits
			  : cl_placement_gone(c, h->to.placement)) &&
		       !mutate("late_entries_written");
	}
	p = cl_catalog_placement(c, h->from.placement);
	return !p || (p->n_slots > h->to.slot &&
			 !mutate("split_started_after_arrival"));
}

/* Whether this replica of the old group could start the new one, as far as its
 * memory tells. */
static bool
may_start(const struct st_group *g, const struct st_handover *h)
{
	const struct st_group *next =
	    st_group_find(g->node, h->to.placement, h->to.slot);

	/* The fence before an adoption names no placement. */
	return h->to.placement != CL_PLACEMENT_CATALOG &&
	       (st_group_complete(g) || mutate("started_incomplete")) &&
	       (!next || next->state == ST_GROUP_CLOSED);
}

struct st_handover *
st_handover_plan(
    const struct st_group *g, struct arena *a, const struct st_entry *e)
{
	struct st_handover h = st_handover_of(g->node->catalog.snap, g->gid, e);

	return may_start(g, &h) ? arena_dup(a, &h, sizeof h) : NULL;
}

static void
put_versions(struct kv *kv, struct arena *a, const struct st_handover *h)
{
	for (uint32_t i = 0; i < h->n_tables; i++) {
		struct buf key, value;

		if (st_stored_version(kv, a, h->to, h->tables[i].table))
			continue;
		buf_init(&key, a);
		st_key_schema(&key, h->to, h->tables[i].table);
		buf_init(&value, a);
		buf_le32(&value, h->tables[i].version);
		kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	}
}

/* Rows and entries of both halves are in one key order, so a backfill's
 * position holds for each half. */
static void
copy_index_records(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct st_handover *h)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_INDEX, &at))) {
		struct st_index_record r;

		if (!st_slice_has(c, h->from, o->u.index.table))
			continue;
		st_index_read(kv, a, o->id, h->from.slot, &r);
		if (r.state == ST_INDEX_NONE)
			r.state = ST_INDEX_FILL;
		st_index_write(kv, a, o->id, h->to.slot, &r);
	}
}

bool
st_handover_start(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct st_handover *h, const struct st_group_record *at)
{
	/* Entry 1 counts as compacted, so a replica that has not started the
	 * group needs a snapshot. The stamp is at least that of any row. */
	const struct st_group_record first = {
	    .applied = 1, .stamp = at->stamp, .floor = at->floor};
	struct buf key, value;

	ASSERT(h->to.placement != CL_PLACEMENT_CATALOG);
	ASSERT(h->to.epoch == CL_EPOCH_CONTINUED);
	if (has_arrived(c, h))
		return false;
	put_versions(kv, a, h);
	if (has_state(kv, a, h->to))
		return false;
	if (!h->n_tables)
		copy_index_records(kv, a, c, h);
	buf_init(&key, a);
	st_key_group(&key, h->to);
	buf_init(&value, a);
	st_group_record_put(&value, &first);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	return true;
}

void
st_handover_started(struct st_node *n, const struct st_handover *h)
{
	const struct st_observer *o = n->conf.observer;
	const struct st_entry first = {
	    .kind = ST_ENTRY_EMPTY, .index = 1, .stamp = 1};
	struct arena *a;
	struct buf b;

	LOG(n->world, LOG_TRACE, "group", "started",
	    "placement=%u slot=%u from=%u/%u", h->to.placement, h->to.slot,
	    h->from.placement, h->from.slot);
	if (!o || !o->applied)
		return;
	a = arena_new(n->arena, "started");
	buf_init(&b, a);
	st_entry_encode(&b, &first);
	o->applied(o->arg, &(struct st_observed){.member = n->id.member,
			       .placement = h->to.placement,
			       .slot = h->to.slot,
			       .epoch = h->to.epoch,
			       .index = 1,
			       .entry = buf_view(&b)});
	arena_free(a);
}

/* ---- starting it later ---- */

/* Nodes of older releases omit frozen rows from the snapshots that they
 * install, so their replicas are no basis for a late start. */
static bool
can_start_late(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_RANGED_PLACEMENTS) &&
	       !mutate("never_started_late");
}

struct late {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	const struct st_handover *h;
	bool may_start;
	bool fenced, there, started;
};

static void
late_job(struct kv *kv, void *arg)
{
	struct late *x = arg;
	struct st_group_record at;
	struct str v;

	x->fenced = is_fenced(kv, x->arena, x->h);
	x->there = has_state(kv, x->arena, x->h->to);
	x->started = false;
	if (x->there || !x->may_start ||
	    (!x->fenced && !mutate("started_before_fence")))
		return;
	if (get_record(kv, x->arena, st_key_group, x->h->from, &v) &&
	    st_group_record_get(v, &at))
		x->there = x->started =
		    st_handover_start(kv, x->arena, x->catalog, x->h, &at);
}

static enum cl_slot_state
start_late(struct st_node *n, const struct st_handover *h)
{
	enum cl_refusal why;
	struct st_group *g = st_group_open(
	    n, h->from, 0, world_mono_us(n->world) + FOLLOW_US, &why);
	struct st_scratch *s = st_scratch_new(n, "late start");
	struct late x = {s->arena, st_catalog_pin(n, s->arena), h,
	    g && can_start_late(n) && !st_adopted_has_old_fence(g) &&
		n->catalog.followed &&
		(!g->resync.running || mutate("started_incomplete")) &&
		may_start(g, h),
	    false, false, false};
	bool ran = engine_run(n->engine, st_group_lane(h->from),
		       x.may_start ? ENGINE_WRITE : ENGINE_READ, late_job,
		       &x) == ENGINE_OK;

	st_scratch_free(s);
	if (ran && x.started)
		st_handover_started(n, h);
	if (ran && x.there)
		return CL_SLOT_DONE;
	return ran && x.fenced && !can_start_late(n) ? CL_SLOT_FAILED
						     : CL_SLOT_UNDER_WAY;
}

void
st_handover_start_late(struct st_node *n, const struct st_handover *list,
    uint32_t count, struct cl_slot_progress *out)
{
	for (uint32_t i = 0; i < count; i++)
		out[i].state = (uint8_t)start_late(n, &list[i]);
	engine_sync(n->engine);
}

/* ---- what a resynchronization leaves alone ---- */

struct view {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_gid gid;
	const struct cl_object **changed;
	uint32_t n, cap;
};

static struct cl_object *
change(struct view *v, const struct cl_object *o)
{
	struct cl_object *copy = arena_dup(v->arena, o, sizeof *o);

	v->changed = arena_more(
	    v->arena, v->changed, v->n, &v->cap, sizeof(struct cl_object *));
	v->changed[v->n++] = copy;
	return copy;
}

static void
view_tables(struct kv *kv, struct view *v)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(v->catalog, CL_LINK_MOVING_TABLES, 0, &at))) {
		const struct cl_table *t = &o->u.table;
		struct cl_object *gone;

		if (!t->goes_to || t->placement != v->gid.placement ||
		    cl_table_is_adopted(v->catalog, t) ||
		    !has_state(kv, v->arena, st_leave_gid(v->gid, t->goes_to)))
			continue;
		gone = change(v, o);
		gone->u.table.placement = t->goes_to;
		gone->u.table.goes_to = 0;
	}
}

/* Earlier releases started a group by the Split entry alone, so this catalog
 * may be too old to know of it. */
static void
view_early_splits(struct kv *kv, struct view *v, const struct cl_object *o)
{
	struct cl_placement *p = NULL;

	for (uint32_t bit = 1; bit < CL_SLOTS_MAX; bit *= 2) {
		uint32_t child = v->gid.slot + bit;

		if (bit <= v->gid.slot || child < o->u.placement.n_slots ||
		    !has_state(kv, v->arena, split_gid(o->id, child)))
			continue;
		if (!p)
			p = &change(v, o)->u.placement;
		while (p->n_slots <= child)
			cl_placement_split(v->arena, p);
	}
}

/* A replica starts a group only when its catalog has that split next. */
static void
view_splits(struct kv *kv, struct view *v)
{
	const struct cl_object *o =
	    cl_find(v->catalog, CL_PLACEMENT, v->gid.placement);
	const struct cl_placement *p = o ? &o->u.placement : NULL;

	if (!p || !p->ranged)
		return;
	if (!cl_has_level(v->catalog, CL_FEATURE_ORDERED_SHARDS))
		view_early_splits(kv, v, o);
	else if (p->splits_to && cl_next_split_parent(p) == v->gid.slot &&
		 has_state(kv, v->arena, split_gid(p->id, p->n_slots)))
		cl_placement_split(v->arena, &change(v, o)->u.placement);
}

static void
view_job(struct kv *kv, void *arg)
{
	struct view *v = arg;

	v->n = 0;
	view_tables(kv, v);
	view_splits(kv, v);
}

const struct cl_catalog *
st_handover_view(struct st_group *g, struct arena *a)
{
	struct st_node *n = g->node;
	struct st_scratch *s;
	struct cl_catalog *c;
	struct view v;

	if (g->gid.placement == CL_PLACEMENT_CATALOG ||
	    mutate("started_rows_resynced"))
		return st_catalog_pin(n, a);
	s = st_scratch_new(n, "handovers");
	do {
		c = st_catalog_pin(n, a);
		v = (struct view){
		    .arena = s->arena, .catalog = c, .gid = g->gid};
		engine_run(n->engine, st_group_lane(g->gid), ENGINE_READ,
		    view_job, &v);
	} while (c != n->catalog.snap);
	if (v.n) {
		c = cl_catalog_apply(c, cl_catalog_version(c), v.changed, v.n);
		cl_catalog_keep(c, a);
	}
	st_scratch_free(s);
	return c;
}

/* ---- have enough replicas started it? ---- */

struct starts {
	uint32_t have, never;
};

const struct cl_progress *
st_handover_ask(const struct st_handover_poll *p, uint32_t member,
    enum cl_msg_kind kind, const void *msg)
{
	struct st_reply_msg reply;

	if (st_member_call(p->node, p->arena, member, kind, msg,
		world_mono_us(p->node->world) + 5 * FOLLOW_US, &reply) ||
	    reply.kind != CL_MSG_PROGRESS)
		return NULL;
	return reply.msg;
}

static void
ask_other(const struct st_handover_poll *p, const struct cl_member *m,
    const struct st_handover *list, uint32_t n, struct cl_slot_progress *out)
{
	struct cl_slot_ref *slots = NEW_N(p->arena, struct cl_slot_ref, n);
	bool alive = st_link_alive(p->node, m->id);
	const struct cl_progress *told;

	for (uint32_t i = 0; i < n; i++) {
		slots[i] =
		    (struct cl_slot_ref){list[i].from.slot, list[i].from.epoch};
		out[i].state =
		    !alive && m->leaves ? CL_SLOT_FAILED : CL_SLOT_UNDER_WAY;
	}
	told = alive ? p->ask(p, m->id, slots, n) : NULL;
	for (uint32_t i = 0; told && told->n_slots == n && i < n; i++)
		out[i].state = told->slots[i].state;
}

static bool
is_polled(const struct st_handover_poll *p, uint32_t i)
{
	return p->groups[i] && p->groups[i]->state == ST_GROUP_LEADING;
}

static void
count_starts(const struct st_handover_poll *p, struct starts *counts)
{
	struct st_handover *list =
	    NEW_N(p->arena, struct st_handover, p->n + 1);
	uint32_t *at = NEW_N(p->arena, uint32_t, p->n + 1);
	struct cl_slot_progress *told =
	    NEW_N(p->arena, struct cl_slot_progress, p->n + 1);
	const struct cl_catalog *c = st_catalog_pin(p->node, p->arena);
	const struct cl_object *o;
	size_t next = 0;

	while ((o = cl_each(c, CL_MEMBER, &next))) {
		uint32_t n = 0;

		for (uint32_t i = 0; i < p->n; i++) {
			if (!is_polled(p, i) ||
			    st_group_rank(p->groups[i], o->id) ==
				p->groups[i]->raft->n_members)
				continue;
			at[n] = i;
			list[n++] = p->handovers[i];
		}
		if (n && o->id == p->node->id.member)
			st_handover_start_late(p->node, list, n, told);
		else if (n)
			ask_other(p, &o->u.member, list, n, told);
		for (uint32_t i = 0; i < n; i++) {
			counts[at[i]].have += told[i].state == CL_SLOT_DONE;
			counts[at[i]].never += told[i].state == CL_SLOT_FAILED;
		}
	}
}

/* A quorum is needed. Without late starts a quorum may have become impossible.
 * One replica has to do then: only such a one can lead the new group, which
 * commits nothing until it has made others. */
static bool
are_enough(const struct st_group *g, const struct starts *s)
{
	if (s->have * 2 > g->raft->n_members ||
	    (s->have && mutate("left_by_few")))
		return true;
	return !can_start_late(g->node) && s->have &&
	       s->never * 2 >= g->raft->n_members &&
	       !mutate("left_by_majority_only");
}

static bool
has_applied_fence(const struct st_group *g, const struct st_handover *h)
{
	for (uint32_t i = 0; i < h->n_tables; i++)
		if (!st_group_left(g, h->tables[i].table))
			return false;
	return h->n_tables || g->owned.groups == h->groups;
}

static void
bequeath_locks(struct st_group *g, const struct st_handover *h)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, h->to.placement);

	st_lock_transfer_bequeath(g, h->to,
	    p && !h->n_tables ? cl_group_span_at(p, h->to.slot, h->groups)
			      : (struct cl_span){0, UINT16_MAX});
}

void
st_handover_poll(const struct st_handover_poll *p, struct cl_slot_progress *out)
{
	uint64_t until = world_mono_us(p->node->world) + FOLLOW_US;
	struct starts *counts = NEW_N(p->arena, struct starts, p->n + 1);

	for (uint32_t i = 0; i < p->n; i++)
		ASSERT(!is_polled(p, i) ||
		       has_applied_fence(p->groups[i], &p->handovers[i]));
	for (uint32_t i = 0; i < p->n; i++)
		if (is_polled(p, i) && !mutate("left_by_few"))
			st_replicate_most(
			    p->groups[i], p->groups[i]->raft->applied, until);
	count_starts(p, counts);
	for (uint32_t i = 0; i < p->n; i++) {
		if (!is_polled(p, i))
			continue;
		bequeath_locks(p->groups[i], &p->handovers[i]);
		out[i].state = are_enough(p->groups[i], &counts[i])
				   ? CL_SLOT_DONE
				   : CL_SLOT_UNDER_WAY;
	}
}
