#include "storage/id_reuse.h"

#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/id_census.h"
#include "cluster/marks.h"
#include "cluster/publication.h"
#include "cluster/site.h"
#include "storage/index/entry_tables.h"
#include "storage/placement/purge.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/peer.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"

/* With so few ids left, clearing begins at once: their ranges may be too short
 * for a table. A lap is listed only if it has more. */
#define FEW_IDS       (16 * CL_LAP_RANGES_MAX)
#define LEAD_US       5000000u
#define CHECK_US      30000000u
#define LOG_EVERY_US  60000000u
#define SLICE_RECORDS 4000u
#define PROPOSE_TRIES 8u

/* ---- at every node: its replicas ---- */

static struct st_gid *
own_groups(struct st_node *n, struct arena *a, uint32_t *count)
{
	struct st_gid *gids = NULL;
	const struct cl_object *o;
	uint32_t cap = 0;

	*count = 0;
	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_PLACEMENT, &at));)
		for (uint32_t s = 0; o->id != CL_PLACEMENT_CATALOG &&
				     s < o->u.placement.n_slots;
		     s++) {
			struct st_gid gid = {
			    o->id, (uint16_t)s, o->u.placement.slots[s].epoch};

			if (!st_catalog_is_member(n, gid))
				continue;
			gids = arena_more(a, gids, *count, &cap, sizeof gid);
			gids[(*count)++] = gid;
		}
	return gids;
}

/* After the fence, no leader accepts a write for a listed id. Each check logs
 * it again, because a replica compacts its log only up to the last entry. */
static void
log_fence(struct st_node *n, struct arena *a, uint32_t fence)
{
	uint32_t count;
	struct st_gid *gids = own_groups(n, a, &count);
	struct st_refusal *who = NEW_N(a, struct st_refusal, count + 1);
	struct st_pending **entries = NEW_N(a, struct st_pending *, count + 1);

	(void)st_groups_lead(
	    n, gids, count, 0, world_mono_us(n->world) + LEAD_US, who);
	for (uint32_t i = 0; i < count; i++) {
		struct st_group *g = st_group_exactly(n, gids[i]);

		if (!who[i].why && g)
			entries[i] = st_entry_fence_append(g, fence, 0);
	}
	for (uint32_t i = 0; i < count; i++)
		if (entries[i])
			(void)st_pending_wait(entries[i]);
}

/* Whether the replica can neither apply nor send a write from before the fence.
 */
static bool
is_past_fence(struct st_group *g, uint32_t fence)
{
	const struct list *parts;

	if (!g || !st_group_loaded(g) || !st_group_complete(g) ||
	    st_group_applied_schema(g, CL_TABLE_ENTRY_FENCE) < fence)
		return false;
	if (g->fenced.fence != fence)
		g->fenced = (struct st_fenced){
		    fence, g->raft->applied, world_mono_us(g->node->world)};
	parts = g->txns ? st_txns_parts(g->txns) : NULL;
	if (parts && !list_empty(parts) &&
	    LIST_ENTRY(parts->next, struct st_part, link)->e.index <=
		g->fenced.index)
		return false;
	return g->erased + 1 >= g->fenced.index;
}

static bool
groups_are_past_fence(
    struct st_node *n, struct arena *a, uint32_t fence, uint64_t *token)
{
	uint32_t count;
	const struct st_gid *gids = own_groups(n, a, &count);
	bool all = true;

	*token = n->id.incarnation;
	for (uint32_t i = 0; i < count; i++) {
		struct st_group *g = st_group_exactly(n, gids[i]);

		if (is_past_fence(g, fence))
			*token += g->fenced.seen_us;
		else
			all = false;
	}
	return all;
}

/* ---- at every node: the schema versions of dropped tables ---- */

struct versions {
	struct arena *arena; /* a root */
	struct str ranges;
	struct str from, next; /* `next` is empty at the end */
};

static void
versions_job(struct kv *kv, void *arg)
{
	struct versions *j = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more = kv_seek(c, j->from, &k, &v), removed = false;

	j->next = STR_NONE;
	for (uint32_t i = 0; more && k.p[0] == 'V'; i++) {
		struct cur key = cur_of(k);

		if (i == SLICE_RECORDS) {
			j->next = arena_str(j->arena, k);
			break;
		}
		(void)cur_bytes(&key, 1 + ST_GID_LEN);
		if (cl_id_ranges_have(j->ranges, cur_be32(&key))) {
			kv_del(kv, KV_META, arena_str(j->arena, k));
			removed = true;
		}
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
	if (!removed)
		kv_abort(kv);
}

/* A group would refuse the writes of a new table by its predecessor's version.
 * The fence keeps leaders with old catalogs away in place of these versions. */
static bool
forget_versions(struct st_node *n, struct str ranges)
{
	struct st_scratch *s = st_scratch_new(n, "schema versions");
	struct versions j = {s->arena, ranges, .next = STR("V")};
	enum engine_result r = ENGINE_OK;
	struct st_group *g;

	while (j.next.len && (r == ENGINE_OK || r == ENGINE_ABORT)) {
		j.from = j.next;
		r = engine_run(
		    n->engine, ST_LANE_META, ENGINE_WRITE, versions_job, &j);
	}
	st_scratch_free(s);
	for (size_t at = 0; (g = st_group_next(n, &at));)
		st_group_forget_ids(g, ranges);
	return r == ENGINE_OK || r == ENGINE_ABORT;
}

/* ---- at every node: the answer ---- */

/* Whether no snapshot, backup or retried request is as old as the stamp. */
static bool
has_outlived(struct st_node *n, cl_stamp since)
{
	cl_stamp window = CL_STAMP_OF_MS(n->conf.retry_window_us / 1000);

	return st_now(n) > since + window && st_holds_cut(n) > since &&
	       st_holds_keep_dropped(n) > since;
}

static bool
keeps_dropped(struct st_node *n, struct arena *a, struct str ranges)
{
	struct st_kept kept = st_dropped_kept(n, a);

	for (uint32_t i = 0; i < kept.n; i++)
		if (cl_id_ranges_have(ranges, kept.ids[i]))
			return true;
	return false;
}

/* The order matters: the disk is examined when no log can add to it. */
static enum st_lap_obstacle
clear(struct st_node *n, struct arena *a, const struct cl_id_reuse *r,
    uint64_t *token)
{
	struct str ranges = r->newest.ranges;

	if (!has_outlived(n, (cl_stamp)r->newest.since))
		return ST_LAP_HISTORY;
	if (!engine_writable(n->engine))
		return ST_LAP_DISK;
	log_fence(n, a, r->fence);
	if (!groups_are_past_fence(n, a, r->fence, token))
		return ST_LAP_GROUP;
	if (!mutate("reused_id_keeps_version") && !forget_versions(n, ranges))
		return ST_LAP_DISK;
	if (keeps_dropped(n, a, ranges) || st_purge_has_left(n, ranges))
		return ST_LAP_DATA;
	engine_sync(n->engine);
	return ST_LAP_AGREED;
}

static struct cl_lap_checked
check(struct st_node *n, struct arena *a, const struct cl_lap_check *m)
{
	const struct cl_id_reuse *r = cl_id_reuse_of(st_catalog_pin(n, a));
	struct cl_lap_checked out = {.obstacle = ST_LAP_CATALOG};

	if (n->state != ST_NODE_SERVING || !n->catalog.followed ||
	    r->lap != m->lap || r->state != m->state)
		return out;
	if (r->state == CL_LAP_CLEARING)
		out.obstacle = (uint8_t)clear(n, a, r, &out.token);
	else if (r->state == CL_LAP_CLEARED)
		out.obstacle = st_purge_require_catalog(n, a) ? ST_LAP_AGREED
							      : ST_LAP_DISK;
	return out;
}

struct err *
st_lap_check_serve(struct st_request *r, void *msg)
{
	struct cl_lap_checked out;

	if (!st_request_member(r))
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "only nodes of the cluster may send this request");
	(void)st_catalog_wait(
	    r->node, r->frame.catalog, world_mono_us(r->node->world) + LEAD_US);
	out = check(r->node, r->arena, msg);
	st_reply(r, CL_MSG_LAP_CHECKED, &out);
	return NULL;
}

/* A process without a catalog names no ids. Nodes have agreed to the lap. */
struct err *
st_id_reuse_admit(struct st_request *r)
{
	uint64_t version = r->frame.catalog;

	if (!version ||
	    version >=
		(uint64_t)cl_id_reuse_of(r->node->catalog.snap)->horizon ||
	    st_request_member(r) || r->frame.kind == CL_MSG_CATALOG_GET ||
	    r->frame.kind == CL_MSG_PING || mutate("stale_ids_admitted"))
		return NULL;
	return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
	    "the gateway's catalog is older than a reuse of object ids");
}

/* ---- at the catalog leader ---- */

struct driver {
	struct st_node *node;
	struct arena *arena;              /* of one turn */
	const struct cl_catalog *catalog; /* at the start of the turn */
	uint64_t log_after_us;
};

static void
log_wait(struct driver *x, uint32_t member, const char *why)
{
	struct world *w = x->node->world;
	uint32_t left = cl_ids_left(x->catalog);

	if (world_mono_us(w) < x->log_after_us)
		return;
	x->log_after_us = world_mono_us(w) + LOG_EVERY_US;
	LOG(w, left < FEW_IDS ? LOG_WARN : LOG_INFO, "ids", "reuse_waits",
	    "lap=%u left=%u node=%u why=\"%s\"",
	    cl_id_reuse_of(x->catalog)->lap, left, member, why);
}

static struct cl_lap_checked
ask(struct driver *x, uint32_t member)
{
	struct st_node *n = x->node;
	const struct cl_id_reuse *r = cl_id_reuse_of(x->catalog);
	const struct cl_lap_check m = {r->lap, (uint8_t)r->state};
	struct cl_lap_checked out = {.obstacle = ST_LAP_UNREACHED};
	struct st_reply_msg reply;

	if (member == n->id.member)
		return check(n, x->arena, &m);
	if (!st_member_call(n, x->arena, member, CL_MSG_LAP_CHECK, &m,
		world_mono_us(n->world) + CHECK_US, &reply) &&
	    reply.kind == CL_MSG_LAP_CHECKED)
		out = *(const struct cl_lap_checked *)reply.msg;
	if (out.obstacle == ST_LAP_UNREACHED && mutate("down_node_agrees"))
		out.obstacle = ST_LAP_AGREED;
	return out;
}

/* A node that waits for another's leaders must not keep that one from being
 * asked. Every check makes leaders write, so other obstacles end the pass. */
static bool
all_agree(struct driver *x, uint64_t *token)
{
	static const char *const reasons[ST_LAP_OBSTACLES] = {
	    [ST_LAP_UNREACHED] = "the node is unreachable; start or remove it",
	    [ST_LAP_CATALOG] = "the node's catalog is behind",
	    [ST_LAP_HISTORY] =
		"storage.retry_window or the history retention has "
		"not passed, or an older snapshot, backup or "
		"archive holds history",
	    [ST_LAP_GROUP] = "a replica of the node has not caught up",
	    [ST_LAP_DATA] = "the node has not purged all dropped tables",
	    [ST_LAP_DISK] = "the node's disk is full"};
	const struct cl_object *o;
	bool all = true;

	*token = 0;
	for (size_t at = 0; (o = cl_each(x->catalog, CL_MEMBER, &at));) {
		struct cl_lap_checked answer = ask(x, o->id);

		*token += answer.token;
		if (answer.obstacle == ST_LAP_AGREED)
			continue;
		if (answer.obstacle < ST_LAP_OBSTACLES)
			log_wait(x, o->id, reasons[answer.obstacle]);
		if (answer.obstacle != ST_LAP_GROUP ||
		    !st_leads_catalog(x->node))
			return false;
		all = false;
	}
	return all;
}

/* A snapshot may carry old ids from a node that has yet to be asked to one that
 * has agreed. Equal tokens in two passes prove a moment without any. */
static bool
all_are_clear(struct driver *x)
{
	uint64_t first, second;

	if (cl_slots_lowest(x->catalog) <=
	    cl_ids_lap_since(x->catalog, cl_ids_cleared_lap(x->catalog))) {
		log_wait(x, 0, "a replication slot is behind");
		return false;
	}
	return all_agree(x, &first) && all_agree(x, &second) && first == second;
}

/* Returns a list of the ids that `c` does not use, from `only` if that is not
 * empty. Yields. */
static struct str
unused_ids(struct driver *x, const struct cl_catalog *c, struct str only)
{
	struct cl_id_census *s = cl_id_census_new(
	    x->arena, (struct cl_id_range){CL_ID_FIRST, CL_ID_TEMP}, only);
	struct cl_id_range r;

	for (uint32_t id = 0; cl_ids_next_unassigned(c, id, &r); id = r.end)
		cl_id_census_exclude(s, r);
	while (cl_id_census_step(s, c))
		fiber_yield(x->node->world);
	return cl_id_census_result(s, CL_LAP_RANGES_MAX, CL_LAP_IDS_MAX);
}

static uint32_t
count_ids(struct str ranges)
{
	struct cl_id_range r;
	uint32_t n = 0;

	for (uint32_t id = 0; cl_id_ranges_next(ranges, id, &r); id = r.end)
		n += r.end - r.first;
	return n;
}

/* Whether the lap is as it was, and has no node that was not asked. */
static bool
is_current(const struct driver *x, const struct cl_catalog *now)
{
	const struct cl_id_reuse *was = cl_id_reuse_of(x->catalog);
	const struct cl_id_reuse *r = cl_id_reuse_of(now);

	return r->lap == was->lap && r->state == was->state &&
	       cl_find(now, CL_COUNTER, 0)->u.counter.next_member ==
		   cl_find(x->catalog, CL_COUNTER, 0)->u.counter.next_member;
}

/* Each attempt starts from the newest catalog, since other DDL goes on. */
static bool
store(struct driver *x, struct cl_id_reuse next)
{
	static const char *const events[] = {[CL_LAP_READY] = "lap_ready",
	    [CL_LAP_LISTED] = "lap_listed",
	    [CL_LAP_CLEARING] = "lap_clearing",
	    [CL_LAP_CLEARED] = "lap_cleared"};
	struct st_node *n = x->node;

	for (unsigned i = 0; i < PROPOSE_TRIES && st_leads_catalog(n); i++) {
		struct cl_catalog *c = st_catalog_pin(n, x->arena);
		struct cl_object o = *cl_find(c, CL_CLUSTER, 0);
		struct cl_ddl *d = cl_ddl_new(x->arena, c);

		if (!is_current(x, c))
			break;
		cl_ddl_in_turn(d);
		if (next.state == CL_LAP_CLEARING) {
			next.fence = cl_ddl_fences(d, 1);
			next.newest.since = (int64_t)cl_stamp_max(
			    st_now(n), st_group_find(n, CL_PLACEMENT_CATALOG, 0)
					   ->last_stamp);
		}
		o.u.cluster.reuse = next;
		cl_ddl_replace(d, &o);
		if (!st_propose_ddl(n, x->arena, d))
			continue;
		LOG(n->world, LOG_INFO, "ids", events[next.state],
		    "lap=%u ids=%u", next.lap, count_ids(next.newest.ranges));
		x->log_after_us = 0;
		return true;
	}
	return false;
}

static bool
list_lap(struct driver *x, struct cl_id_reuse next)
{
	uint32_t half = cl_ids_left(x->catalog) / 2;

	next.lap++;
	next.state = CL_LAP_LISTED;
	next.due = half > FEW_IDS ? half : FEW_IDS;
	next.previous = next.newest;
	next.newest.ranges = unused_ids(x, x->catalog, STR_NONE);
	next.newest.since = (int64_t)st_now(x->node);
	if (count_ids(next.newest.ranges) > FEW_IDS)
		return store(x, next);
	log_wait(x, 0, "nearly all ids are in use");
	return false;
}

/* A transaction from before the listing may have brought an object back, so the
 * census is repeated. Gateways have ended those transactions by this version.
 */
static bool
end_clearing(struct driver *x, struct cl_id_reuse next)
{
	if (!all_are_clear(x))
		return false;
	next.state = CL_LAP_CLEARED;
	next.horizon = (int64_t)cl_find(x->catalog, CL_CLUSTER, 0)->version;
	next.newest.ranges = unused_ids(
	    x, st_catalog_pin(x->node, x->arena), next.newest.ranges);
	return store(x, next);
}

/* A standby takes each step when its primary has. So it only records that its
 * nodes are ready for the next one. */
static bool
check_for_replay(struct driver *x)
{
	const struct cl_id_reuse *r = cl_id_reuse_of(x->catalog);
	struct st_node *n = x->node;
	struct cl_catalog *now;
	struct cl_object o;
	struct cl_ddl *d;
	uint64_t token;

	if (r->state == CL_LAP_CLEARING ? !all_are_clear(x)
					: !all_agree(x, &token))
		return false;
	now = st_catalog_pin(n, x->arena);
	if (!is_current(x, now))
		return false;
	o = *cl_find(now, CL_CLUSTER, 0);
	o.u.cluster.site.checked_lap = cl_site_lap_step(r);
	d = cl_ddl_new(x->arena, now);
	cl_ddl_in_turn(d);
	cl_ddl_replace(d, &o);
	return st_propose_ddl(n, x->arena, d);
}

/* Returns whether it has taken a step. */
static bool
step(struct driver *x)
{
	struct cl_id_reuse next = *cl_id_reuse_of(x->catalog);
	uint64_t token;

	if (cl_site_of(x->catalog)->role != CL_SITE_PRIMARY)
		return check_for_replay(x);
	if (next.state == CL_LAP_READY)
		return list_lap(x, next);
	if (next.state == CL_LAP_CLEARING)
		return end_clearing(x, next);
	if (next.state == CL_LAP_CLEARED && !all_agree(x, &token))
		return false;
	next.state =
	    next.state == CL_LAP_LISTED ? CL_LAP_CLEARING : CL_LAP_READY;
	return store(x, next);
}

/* Even if no id is left, the transactions of the listing get time to end. */
static bool
is_clearing_due(const struct st_node *n, const struct cl_id_reuse *r)
{
	uint64_t grace_us =
	    n->conf.history_retention_us + n->conf.history_grace_us;

	return cl_ids_left(n->catalog.snap) <= r->due &&
	       st_now(n) > (cl_stamp)r->newest.since + cl_stamp_of_us(grace_us);
}

static bool
has_work(const struct st_node *n)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_id_reuse *r = cl_id_reuse_of(c);

	if (!st_catalog_has_level(n, CL_FEATURE_ID_REUSE))
		return false;
	if (cl_site_of(c)->role != CL_SITE_PRIMARY)
		return r->state >= CL_LAP_CLEARING &&
		       cl_site_of(c)->checked_lap != cl_site_lap_step(r);
	if (r->state == CL_LAP_READY)
		return cl_ids_lap(c) == r->lap &&
		       cl_ids_left(c) <= CL_LAP_IDS_MAX;
	return r->state != CL_LAP_LISTED || is_clearing_due(n, r);
}

static void
drive(void *arg)
{
	struct driver x = {.node = TAKE(struct st_node, arg, ST_NODE_MAGIC)};
	struct st_node *n = x.node;

	while (n->state <= ST_NODE_SERVING) {
		bool stepped = false;

		/* With lists, has_work is too costly for every change. */
		if (!cl_id_reuse_of(n->catalog.snap)->lap && !has_work(n)) {
			cond_wait(&n->catalog.changed, WORLD_FOREVER);
			continue;
		}
		if (st_leads_catalog(n) && has_work(n)) {
			x.arena = arena_new(n->arena, "id reuse");
			x.catalog = st_catalog_pin(n, x.arena);
			stepped = step(&x);
			arena_free(x.arena);
		}
		if (!stepped)
			st_rest_until(n, world_mono_us(n->world) +
					     n->conf.sweep_interval_us);
	}
	st_background_end(n);
}

void
st_id_reuse_start(struct st_node *n)
{
	st_background(n, "id reuse", drive, n);
}
