#include "storage/sweep.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "cluster/key.h"
#include "cluster/object_ids.h"
#include "cluster/publication.h"
#include "storage/index/entry_runs.h"
#include "storage/index/fill.h"
#include "storage/index/folding.h"
#include "storage/index/index_health.h"
#include "storage/member/time_sync.h"
#include "storage/member/witness.h"
#include "storage/placement/clock_history.h"
#include "storage/placement/move.h"
#include "storage/placement/purge.h"
#include "storage/prune.h"
#include "storage/raft/elect.h"
#include "storage/raft/log.h"
#include "storage/raft/sickness.h"
#include "storage/read/scan_unapplied.h"
#include "storage/read/series_compact.h"
#include "storage/repair/shed.h"
#include "storage/rows/books.h"
#include "storage/rows/derive_cache.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/merger.h"
#include "storage/runtime/rebucket.h"
#include "storage/serving/ownership.h"
#include "storage/state/txns.h"
#include "storage/txn/expire.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/propose.h"
#include "storage/txn/rowlocks.h"
#include "storage/txn/settle.h"

#define SLICE_ROWS         1000u
#define SLICE_LIST_BYTES   (16u << 10)
#define LEAD_WAIT_US       5000000u
#define BULKY_NODE_LOG     (4u << 20)
#define BULKY_LOG          (16u << 10)
#define BULKY_AGE          CL_STAMP_OF_MS(2000)
#define FULL_TOMBSTONE_AGE CL_STAMP_OF_MS(2000)

/* ---- tombstones ---- */

/* What one group has to drop, as an engine job finds it. */
struct stones {
	struct arena *arena; /* a root */
	struct str from;     /* look from this key on */
	cl_stamp before;     /* only older ones */
	struct st_gid gid;
	struct st_forget *list;
	uint32_t n;
	bool any; /* some group has tombstones at or behind `from` */
};

/* Reads the key of a record. Returns whether it is due, and belongs to the
 * first group that the pass has met. */
static bool
read_due(struct stones *s, char letter, struct str k, struct st_forget *f)
{
	struct cur c = cur_of(k);
	struct st_gid gid;

	if (cur_u8(&c) != (uint8_t)letter || !st_gid_get(&c, &gid))
		return false;
	f->stamp = cur_be64(&c);
	f->key = cur_bytes(&c, c.left);
	if (!cur_ok(&c))
		return false;
	if (!s->any)
		s->gid = gid;
	s->any = true;
	return st_gid_eq(gid, s->gid) && f->stamp < s->before;
}

static void
stones_job(struct kv *kv, void *arg)
{
	struct stones *s = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more = kv_seek(c, s->from, &k, &v);

	s->n = 0;
	s->any = false;
	while (more && s->n < SLICE_ROWS) {
		struct st_forget f;

		if (!read_due(s, 'T', k, &f))
			break;
		f.key = arena_str(s->arena, f.key);
		s->list[s->n++] = f;
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
}

/* A split, a transfer or a table's leaving does not touch the list of
 * tombstones. Each node files them under their new group when they become due.
 */
struct refiling {
	const struct cl_catalog *catalog;
	const struct stones *stones;
};

static bool
is_misfiled(const struct cl_catalog *c, const struct stones *s, uint32_t i)
{
	struct st_gid owner;

	return st_slice_group_of(c, s->list[i].key, &owner) &&
	       !st_gid_eq(owner, s->gid);
}

/* The shard may have been in another group, which replaced or removed the
 * tombstone without finding this record. The leader need not have it too. */
static bool
may_be_obsolete(const struct cl_catalog *c, const struct stones *s, uint32_t i)
{
	const struct cl_placement *p =
	    cl_catalog_placement(c, s->gid.placement);

	return cl_key_is_ordered(s->list[i].key) && p &&
	       s->gid.slot < p->n_slots && p->slots[s->gid.slot].sent;
}

static void
refile_job(struct kv *kv, void *arg)
{
	const struct refiling *r = arg;
	const struct stones *s = r->stones;
	bool changed = false;

	for (uint32_t i = 0; i < s->n && !kv_failed(kv); i++) {
		const struct st_forget *f = &s->list[i];
		struct buf old;

		if (!is_misfiled(r->catalog, s, i) &&
		    (!may_be_obsolete(r->catalog, s, i) ||
			st_books_has_tombstone(kv, f->key, f->stamp)))
			continue;
		st_books_refile(kv, s->arena, r->catalog, f->key, f->stamp);
		buf_init(&old, s->arena);
		st_key_tombstone(&old, s->gid, f->stamp, f->key);
		kv_del(kv, KV_META, buf_view(&old));
		changed = true;
	}
	if (!changed)
		kv_abort(kv);
}

/* Returns whether it has moved any. */
static bool
refile(struct st_node *n, const struct stones *s)
{
	struct refiling r = {st_catalog_pin(n, s->arena), s};
	uint32_t i = 0;

	while (i < s->n && !is_misfiled(r.catalog, s, i) &&
	       !may_be_obsolete(r.catalog, s, i))
		i++;
	return i < s->n && n->catalog.followed &&
	       engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, refile_job,
		   &r) == ENGINE_OK;
}

/* The group's entries no longer drop a tombstone that a fence has frozen. */
static bool
is_frozen(const struct st_group *g, const struct st_forget *f)
{
	struct cur key = cur_of(f->key);
	uint32_t table = cur_be32(&key);

	return (!cl_key_is_ordered(f->key) &&
		   !cl_span_has(st_group_span(g), cur_be16(&key))) ||
	       st_group_left(g, table);
}

/* Only the catalog tells which shards are frozen, so replicas could not agree
 * on skipping such a key. The leader treats its tombstone like a write. */
static bool
may_forget(const struct st_group *g, const struct st_forget *f)
{
	struct cur key = cur_of(f->key);

	return !cl_key_is_ordered(f->key) || !st_owns_key(g, f->key) ||
	       !cl_catalog_table(g->node->catalog.snap, cur_be32(&key)) ||
	       mutate("frozen_tombstones_dropped");
}

static bool
all_have_applied(const struct st_group *g, const struct st_forget *f)
{
	return g->raft->n_members == 1 || f->stamp <= g->all_applied;
}

/* Returns the stamp from which the tombstones must stay. Every replica drops
 * them, so the leader overrides holds only if most replicas need the space. */
static cl_stamp
held_from(const struct st_group *g, const struct stones *s)
{
	struct st_node *n = g->node;
	cl_stamp held = st_holds_lowest(n);
	uint32_t full = 0;

	if (s->gid.placement == CL_PLACEMENT_CATALOG)
		held = cl_stamp_min(held, cl_slots_lowest(n->catalog.snap));
	if (g->raft->n_members == 1 || held >= s->before ||
	    !cl_has_level(n->catalog.snap, CL_FEATURE_FOLLOWER_HISTORY) ||
	    mutate("full_leader_drops_held"))
		return UINT64_MAX;
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		full += (st_sickness_of(n, g->raft->members[i]) &
			    CL_SICK_DISK_FULL) != 0;
	return 2 * full > g->raft->n_members ? UINT64_MAX : held;
}

static bool
forget(struct st_node *n, const struct stones *s)
{
	struct st_entry e = {.kind = ST_ENTRY_FORGET, .forget = s->list};
	uint64_t until = world_mono_us(n->world) + LEAD_WAIT_US;
	enum cl_refusal no;
	struct st_refusal why;
	bool frozen = false;
	cl_stamp held;
	struct st_group *g = st_group_open(n, s->gid, 0, until, &no);

	/* The leader does it, or who should become that. */
	if (!g || !st_group_turn(g))
		return false;
	g = st_group_lead(n, s->gid, 0, until, &why);
	/* Nothing yields from the timestamp to the append. */
	while (!e.stamp)
		if (!g || g->state != ST_GROUP_LEADING ||
		    n->state > ST_NODE_SERVING ||
		    !st_propose_stamp(g, 0, &e.stamp))
			return false;
	held = held_from(g, s);
	if (s->gid.placement == CL_PLACEMENT_CATALOG)
		held = cl_stamp_min(held, st_holds_of_catalog(n));
	/* A tombstone stays until every member has applied past it: one that
	 * has not might bring back what was deleted. */
	while (e.n_forget < s->n && s->list[e.n_forget].stamp < held &&
	       all_have_applied(g, &s->list[e.n_forget]) &&
	       may_forget(g, &s->list[e.n_forget]))
		e.n_forget++;
	if (!e.n_forget)
		return false;
	for (uint32_t i = 0; i < e.n_forget; i++)
		frozen |= is_frozen(g, &s->list[i]);
	e.floor = s->list[e.n_forget - 1].stamp;
	return st_pending_wait(st_group_append(g, &e)) == ST_APPLIED &&
	       e.n_forget == s->n && !frozen;
}

static struct str
stones_of(struct arena *a, char letter, struct st_gid gid)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, (uint8_t)letter);
	st_gid_put(&b, gid);
	return buf_view(&b);
}

/* One pass over the first lists (tombstones.h) of a group that are due. */
struct lists {
	struct stones stones;
	const struct cl_catalog *catalog; /* NULL: too old for refiling */
	bool removed;                     /* a list */
};

/* Adds the tombstones of a list. Returns false if it is no longer needed. */
static bool
take_list(struct kv *kv, struct lists *l, const struct cl_row *list)
{
	struct stones *s = &l->stones;
	uint32_t end =
	    s->n + st_tombstones_left(kv, s->arena, list, s->list + s->n);
	bool keep = end > s->n;

	for (uint32_t i = s->n; i < end && keep && l->catalog; i++)
		keep = !is_misfiled(l->catalog, s, i);
	for (uint32_t i = s->n; i < end && !keep; i++)
		st_books_refile(
		    kv, s->arena, l->catalog, s->list[i].key, s->list[i].stamp);
	if (keep)
		s->n = end;
	return keep;
}

static void
lists_job(struct kv *kv, void *arg)
{
	struct lists *l = arg;
	struct stones *s = &l->stones;
	struct kv_cur *c = kv_open(kv, KV_META);
	size_t bytes = 0;
	struct str k, v;

	s->n = 0;
	s->any = l->removed = false;
	for (bool more = kv_seek(c, s->from, &k, &v);
	     more && s->n < SLICE_ROWS && bytes < SLICE_LIST_BYTES;
	     more = kv_next(c, &k, &v)) {
		struct st_forget f;

		if (!read_due(s, ST_TOMBSTONE_LIST, k, &f))
			break;
		bytes += v.len;
		if (take_list(kv, l, &(struct cl_row){k, v}))
			continue;
		kv_del(kv, KV_META, arena_str(s->arena, k));
		l->removed = true;
	}
	/* An idle node writes nothing. */
	if (!l->removed)
		kv_abort(kv);
}

/* A pass removes the lists whose tombstones the previous one had dropped. If it
 * finds none, the group has to wait for the next sweep. */
static void
drop_listed(struct st_node *n, struct arena *a, cl_stamp before)
{
	struct str from = stones_of(a, ST_TOMBSTONE_LIST, (struct st_gid){0});
	bool any = true, dropped = false;

	while (any && n->state == ST_NODE_SERVING) {
		struct st_scratch *scratch = st_scratch_new(n, "tombstones");
		struct lists l = {.stones = {.arena = scratch->arena,
				      .from = from,
				      .before = before}};
		struct stones *s = &l.stones;

		if (n->catalog.followed)
			l.catalog = st_catalog_pin(n, s->arena);
		s->list = NEW_N(s->arena, struct st_forget,
		    SLICE_ROWS + ST_TOMBSTONE_LIST_KEYS);
		engine_run(
		    n->engine, ST_LANE_META, ENGINE_WRITE, lists_job, &l);
		dropped = s->n && (l.removed || !dropped) && forget(n, s);
		any = s->any;
		if (any && !dropped && !l.removed)
			from = cl_key_after_prefix(
			    a, stones_of(a, ST_TOMBSTONE_LIST, s->gid));
		st_scratch_free(scratch);
	}
}

static void
drop_tombstones(struct st_node *n, struct arena *a)
{
	cl_stamp age = CL_STAMP_OF_MS(n->conf.tombstone_age_us / 1000);
	cl_stamp now, cut;
	struct str from = STR("T");

	/* The tombstones of short rows are as large as the rows were. */
	if (engine_room(n->engine) != ENGINE_ROOM_OK &&
	    age > FULL_TOMBSTONE_AGE)
		age = FULL_TOMBSTONE_AGE;
	now = st_expiry_now(n, cl_stamp_us(age));
	if (now <= age)
		return;
	/* The history of a deleted row is found through its tombstone. */
	if (st_has_snapshots(n) && now - age > (cut = st_holds_cut(n)))
		age = now - cut;
	drop_listed(n, a, now - age);
	while (n->state == ST_NODE_SERVING) {
		struct st_scratch *scratch = st_scratch_new(n, "tombstones");
		struct stones s = {
		    .arena = scratch->arena, .from = from, .before = now - age};
		bool more;

		s.list = NEW_N(s.arena, struct st_forget, SLICE_ROWS);
		engine_run(
		    n->engine, ENGINE_LANE_ANY, ENGINE_READ, stones_job, &s);
		/* A full slice: the same group again, else the next one. */
		more = s.n &&
		       (refile(n, &s) || (forget(n, &s) && s.n == SLICE_ROWS));
		if (!more && s.any)
			from = cl_key_after_prefix(a, stones_of(a, 'T', s.gid));
		st_scratch_free(scratch);
		if (!s.any)
			return;
	}
}

/* ---- results ---- */

/* The log keeps a group's last entry, however large it is. Empty entries let
 * the replicas of an idle group trim it. */
static bool
log_is_bulky(const struct st_group *g)
{
	if (g->node->log.bytes < BULKY_NODE_LOG || g->log_bytes < BULKY_LOG ||
	    g->last_stamp + BULKY_AGE > st_now(g->node))
		return false;
	for (uint32_t i = 0; i < g->n_peers; i++)
		if (g->peers[i].raft->match < g->raft->last)
			return false;
	return g->n_peers > 0;
}

/* A group with traffic forgets by its entries; an idle one gets one entry, a
 * retry window after its last. */
static void
forget_results(struct st_node *n, struct arena *a)
{
	cl_stamp window = CL_STAMP_OF_MS(n->conf.retry_window_us / 1000);
	struct st_entry empty = {.kind = ST_ENTRY_EMPTY};
	struct st_group **all =
	    NEW_N(a, struct st_group *, map_count(n->groups) + 1);
	size_t count = 0, at = 0;
	void *v;

	/* Groups may be added while an entry is under way. */
	while (map_next(n->groups, &at, NULL, &v))
		all[count++] = TAKE(struct st_group, v, ST_GROUP_MAGIC);
	for (size_t i = 0; i < count; i++) {
		struct st_group *g = all[i];

		if (g->state != ST_GROUP_LEADING ||
		    g->raft->applied != g->raft->last)
			continue;
		if (log_is_bulky(g) || (st_results_sessions(g->results) &&
					   g->last_stamp + window <= st_now(n)))
			st_propose_entry(g, &empty);
	}
}

/* ---- groups that nobody leads ---- */

/* Until a group has a leader its copies may differ: one has applied what
 * another has yet to hear of.  So one with any state gets a leader before a
 * request asks for it, some seconds after it lost the last; from then on it
 * costs nothing again. */
#define HEADS_MAX 64u /* elected side by side: they share flushes */

static void
elect_some(
    struct st_node *n, struct arena *a, struct st_gid *gids, size_t count)
{
	struct st_refusal *who = NEW_N(a, struct st_refusal, count + 1);

	if (count)
		st_groups_lead(n, gids, count, 0,
		    world_mono_us(n->world) + LEAD_WAIT_US, who);
}

/* One that is not loaded is, for the next round: its leader, if there is one,
 * has news for it meanwhile. */
static bool
is_headless(struct st_node *n, struct st_gid gid)
{
	struct st_group *g = st_group_find(n, gid.placement, gid.slot);
	enum cl_refusal why;

	if (g && st_group_loaded(g))
		return st_group_headless(g);
	if (st_catalog_is_member(n, gid))
		st_group_open(
		    n, gid, 0, world_mono_us(n->world) + LEAD_WAIT_US, &why);
	return false;
}

/* A sole replica otherwise waits for a request before it leads. None may come
 * once its tables have left, and only a leader settles transactions. */
static bool
has_unsettled(struct st_node *n, struct st_gid gid)
{
	const struct st_group *g = st_group_find(n, gid.placement, gid.slot);

	return g && st_group_loaded(g) && g->txns &&
	       (st_txns_n_unsettled(g->txns) ||
		   !list_empty(st_txns_parts(g->txns)));
}

static void
elect_headless(struct st_node *n, struct arena *a)
{
	const struct cl_catalog *c = st_catalog_pin(n, a);
	struct st_gid *gids = NEW_N(a, struct st_gid, HEADS_MAX);
	/* Only a leader tells a witness. */
	bool mirrored = st_witness_is_there(c);
	const struct cl_object *o;
	size_t at = 0, count = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t s = 0; s < p->n_slots; s++) {
			struct st_gid gid = {
			    p->id, (uint16_t)s, p->slots[s].epoch};

			if (n->state != ST_NODE_SERVING)
				return;
			if ((p->slots[s].n > 1 || mirrored ||
				has_unsettled(n, gid)) &&
			    is_headless(n, gid))
				gids[count++] = gid;
			if (count == HEADS_MAX) {
				elect_some(n, a, gids, count);
				count = 0;
			}
		}
	}
	elect_some(n, a, gids, count);
}

/* ---- the fiber ---- */

void
st_sweep(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "sweep");
	struct st_id_set written = {.arena = a};

	st_changed_read(n->changed, &n->swept, &written);
	st_time_inherit(n, a);
	st_clock_sweep(n);
	st_clock_history_sweep(n, a);
	st_prune_prepare(n, a);
	drop_tombstones(n, a);
	forget_results(n, a);
	st_settle_sweep(n);
	st_rowlocks_forget(n);
	st_lockmgr_sweep(n);
	st_expire(n, a);
	st_fill_sweep(n, a);
	st_merger_configure(n);
	st_merger_wake(n);
	st_index_health_sweep(n, &written);
	st_folding_sweep(n);
	st_derive_cache_expire(n->precomputed, world_mono_us(n->world));
	st_scan_unapplied_expire(n);
	st_purge(n, a, &written);
	metric_set(M_NODE_OBJECT_IDS_LEFT, cl_ids_left(n->catalog.snap));
	st_prune(n);
	st_entry_runs_sweep(n);
	st_shed_sweep(n, a);
	st_rebucket(n);
	st_log_trim_all(n);
	elect_headless(n, a);
	st_move_leads(n);
	arena_free(a);
}

static void
sweeper(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	bool compacts = false;

	while (n->state <= ST_NODE_SERVING) {
		uint64_t interval = n->conf.sweep_interval_us;
		uint64_t next = world_mono_us(n->world) + interval;

		if (n->state == ST_NODE_SERVING)
			st_sweep(n);
		if (n->state == ST_NODE_SERVING && !compacts)
			compacts = st_series_start(n);
		(void)st_rest_while(
		    n, next, &n->conf.sweep_interval_us, interval);
	}
	st_background_end(n);
}

void
st_sweep_start(struct st_node *n)
{
	st_background(n, "sweep", sweeper, n);
}
