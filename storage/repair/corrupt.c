#include "storage/repair/corrupt.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"
#include "storage/index/index_health.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/repair/misplaced.h"
#include "storage/repair/resync.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"

#define FORMAT  1u
#define CALL_US 2000000u
#define POLL_US 500000u
#define FULL_US 100000u
/* A replica becomes a last resort soon if it knows its corrupt row, and so
 * gives no wrong answers, and if no other is worth waiting for. */
#define LAST_RESORT_US      1000000u
#define LAST_RESORT_LATE_US 10000000u
#define WATCH_US            2000000u
/* A corrupt old version shows only when it is read. So a last resort counts as
 * sound only when it has met none for this long. */
#define QUIET_US 30000000u

static void
set_bad_key(struct st_group *g, struct str key)
{
	struct buf *b = &g->resync.bad_key;

	if (!b->arena)
		buf_init(b, g->node->arena);
	buf_set(b, key);
}

/* ---- the record ---- */

void
st_corrupt_store(struct kv *kv, struct st_gid gid, struct str row_key)
{
	struct buf key, value;

	buf_init(&key, kv_scratch(kv));
	buf_init(&value, kv_scratch(kv));
	st_key_corrupt(&key, gid);
	buf_u8(&value, FORMAT);
	buf_str(&value, row_key);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

struct mark {
	struct st_gid gid;
	struct str key; /* of the row */
	bool corrupt;
};

static void
mark_job(struct kv *kv, void *arg)
{
	const struct mark *m = arg;
	struct buf key;

	if (m->corrupt) {
		st_corrupt_store(kv, m->gid, m->key);
		return;
	}
	buf_init(&key, kv_scratch(kv));
	st_key_corrupt(&key, m->gid);
	kv_del(kv, KV_META, buf_view(&key));
}

/* The group's lane orders this with the installation of a state. */
static bool
write_mark(struct st_group *g, bool corrupt)
{
	struct st_node *n = g->node;
	struct arena *a = arena_new(n->arena, "corrupt");
	struct mark m = {
	    g->gid, arena_str(a, buf_view(&g->resync.bad_key)), corrupt};
	enum engine_result r = engine_run(
	    n->engine, st_group_lane(g->gid), ENGINE_WRITE, mark_job, &m);

	arena_free(a);
	if (r == ENGINE_OK)
		engine_sync(n->engine);
	return r == ENGINE_OK;
}

static void
mark_fiber(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);
	struct st_node *n = g->node;

	while (g->resync.damaged && !g->ended && !write_mark(g, true) &&
	       n->state <= ST_NODE_SERVING)
		fiber_sleep(n->world, world_mono_us(n->world) + FULL_US);
	st_background_end(n);
}

void
st_corrupt_mark(struct st_group *g)
{
	ASSERT(g->resync.damaged);
	if (st_catalog_has_level(g->node, CL_FEATURE_VALUE_CHECK) &&
	    g->node->state < ST_NODE_STOPPED && !mutate("corruption_forgotten"))
		st_background(g->node, "mark corrupt", mark_fiber, g);
}

void
st_corrupt_load(struct st_group *g, struct str record)
{
	if (!record.len)
		return;
	CODE_PROBE("corrupt_after_restart", true);
	if (record.p[0] == FORMAT && record.len <= 1 + CL_KEY_MAX)
		set_bad_key(g, str_skip(record, 1));
	if (g->incomplete)
		g->resync.damaged = g->resync.again = true;
	else
		st_resync_damaged(g);
}

/* ---- the discovery ---- */

static void watch_fiber(void *arg);

static void
serve_as_last_resort(struct st_group *g)
{
	ASSERT(!g->incomplete);
	CODE_PROBE("corrupt_last_resort", true);
	LOG(g->node->world, LOG_ERROR, "scrub", "no_sound_replica",
	    "placement=%u slot=%u hint=\"Restore the table from a backup.\"",
	    g->gid.placement, g->gid.slot);
	g->resync.damaged = false;
	g->resync.last_resort = true;
	g->resync.unsound_us = g->resync.poll_us =
	    world_mono_us(g->node->world);
	st_resync_check(g);
	cond_broadcast(&g->changed);
	if (g->node->state <= ST_NODE_SERVING)
		st_background(g->node, "last resort", watch_fiber, g);
}

void
st_corrupt_received(struct st_group *g, struct str row_key)
{
	ASSERT(g->incomplete);
	set_bad_key(g, row_key);
	g->resync.last_resort = true;
	st_resync_check(g);
}

void
st_corrupt_rebuilt(struct st_group *g)
{
	if (g->resync.last_resort)
		serve_as_last_resort(g);
	else
		g->resync.bad_key.len = 0;
}

void
st_corrupt_found(struct st_group *g)
{
	if (!st_group_complete(g) || g->resync.last_resort)
		return;
	metric_inc(M_NODE_SCRUB_DIFFERENCES);
	if (st_config_alone(g))
		serve_as_last_resort(g);
	else
		st_resync_damaged(g);
}

static void
take_report(struct st_node *n, struct str key)
{
	struct cur table = cur_of(key);
	struct st_group *g;
	struct st_gid gid;

	if (!n->catalog.snap ||
	    !st_group_of_stored(n->catalog.snap, key, &gid) ||
	    !st_catalog_is_member(n, gid))
		return;
	g = st_group_exactly(n, gid);
	if (!g || !st_group_loaded(g) || g->ended || g->resync.damaged)
		return;
	if (!g->resync.bad_key.len)
		LOG(n->world, LOG_ERROR, "scrub", "checksum",
		    "placement=%u slot=%u table=%u: a row does not match its "
		    "checksum",
		    gid.placement, gid.slot, cur_be32(&table));
	set_bad_key(g, key);
	g->resync.poll_us = world_mono_us(n->world);
	if (!g->incomplete || g->resync.last_resort) {
		st_corrupt_found(g);
		return;
	}
	/* Its snapshot may rely on counters and indexes that include the row.
	 */
	metric_inc(M_NODE_SCRUB_DIFFERENCES);
	g->resync.damaged = g->resync.again = true;
	st_resync_check(g);
	st_corrupt_mark(g);
}

static void
after_job(void *arg)
{
	struct st_node *n = arg;

	while (st_checksums_pending(n->engine->checksums)) {
		struct arena *a = arena_new(n->arena, "corrupt row");

		take_report(n, st_checksums_take(n->engine->checksums, a));
		arena_free(a);
	}
}

void
st_corrupt_watch(struct st_node *n)
{
	n->engine->checksums = st_checksums_new(n->arena);
	n->engine->after_job = after_job;
	n->engine->after_job_arg = n;
}

/* ---- without a source ---- */

enum condition { UNKNOWN, SOUND, BEHIND, UNSOUND };

/* A sound replica is BEHIND unless it has applied that index. */
static enum condition
condition_of(struct st_group *g, uint32_t member, uint64_t index)
{
	const struct cl_digest_get m = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch};
	struct st_node *n = g->node;
	struct arena *a = arena_new(n->arena, "condition");
	enum condition c = UNKNOWN;
	struct st_reply_msg reply;

	if (st_link_alive(n, member) &&
	    !st_member_call(n, a, member, CL_MSG_DIGEST_GET, &m,
		world_mono_us(n->world) + CALL_US, &reply) &&
	    reply.kind == CL_MSG_DIGESTS) {
		const struct cl_digests *d = reply.msg;

		/* A replica that is still loading reports no index. */
		if (!d->reason && !d->wrong)
			c = d->index >= index ? SOUND : BEHIND;
		else if (d->wrong ||
			 (d->reason == CL_REFUSE_LEADER && d->index))
			c = UNSOUND;
	}
	arena_free(a);
	return c;
}

static void
ask_others(struct st_group *g, uint64_t index, bool seen[UNSOUND + 1])
{
	for (uint32_t i = 0; i < g->raft->n_members && !seen[SOUND]; i++)
		if (g->raft->members[i] != g->node->id.member)
			seen[condition_of(g, g->raft->members[i], index)] =
			    true;
}

void
st_corrupt_seek_source(struct st_group *g)
{
	struct st_resync *r = &g->resync;
	struct st_node *n = g->node;
	uint64_t now = world_mono_us(n->world);
	bool seen[UNSOUND + 1] = {false}, hope;

	ASSERT(r->running);
	if (!r->damaged || g->incomplete || n->witness || now < r->poll_us)
		return;
	r->poll_us = now + POLL_US;
	ask_others(g, g->raft->compacted, seen);
	/* While all sound replicas are down, a new term would only leave them
	 * further behind. */
	if (seen[SOUND] || seen[BEHIND])
		st_group_relay_log(g);
	hope = seen[UNKNOWN] || seen[BEHIND];
	if (seen[SOUND] || (hope && !r->bad_key.len) ||
	    mutate("no_last_resort"))
		r->unsound_us = 0;
	else if (!r->unsound_us)
		r->unsound_us = now;
	else if (g->state == ST_GROUP_FOLLOWING &&
		 now - r->unsound_us >= (r->bad_key.len && !hope
						? LAST_RESORT_US
						: LAST_RESORT_LATE_US))
		serve_as_last_resort(g);
}

/* ---- as a last resort ---- */

bool
st_corrupt_has_row(const struct st_group *g)
{
	struct st_gid owner;

	return g->resync.last_resort &&
	       st_group_of_stored(g->node->catalog.snap,
		   buf_view(&g->resync.bad_key), &owner) &&
	       st_gid_eq(owner, g->gid);
}

static bool
count_as_sound(struct st_group *g)
{
	ASSERT(!g->resync.damaged && !g->incomplete);
	g->resync.last_resort = false;
	g->resync.bad_key.len = 0;
	return write_mark(g, false);
}

bool
st_corrupt_may_send(struct st_group *g)
{
	if (!st_group_complete(g))
		return false;
	if (st_corrupt_has_row(g))
		return g->gid.placement != CL_PLACEMENT_CATALOG;
	return !g->resync.last_resort || count_as_sound(g);
}

static void
read_job(struct kv *kv, void *arg)
{
	struct str row;

	(void)kv_get(kv, KV_ROWS, *(const struct str *)arg, &row);
}

/* If the row is still corrupt, take_report notes the time in poll_us. */
static void
read_again(struct st_group *g)
{
	struct arena *a = arena_new(g->node->arena, "corrupt row");
	struct str key = arena_str(a, buf_view(&g->resync.bad_key));

	engine_run(
	    g->node->engine, ENGINE_LANE_ANY, ENGINE_READ, read_job, &key);
	arena_free(a);
}

static bool
is_last_resort_since(const struct st_group *g, uint64_t since_us)
{
	return g->resync.last_resort && g->resync.unsound_us == since_us &&
	       st_group_complete(g) && !g->ended &&
	       g->node->state <= ST_NODE_SERVING;
}

static void
watch_fiber(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);
	const uint64_t since_us = g->resync.unsound_us;
	struct st_node *n = g->node;

	st_index_health_check(n);
	while (is_last_resort_since(g, since_us)) {
		const uint64_t applied = g->raft->applied;
		bool seen[UNSOUND + 1] = {false};
		uint64_t now;

		st_rest_until(n, world_mono_us(n->world) + WATCH_US);
		now = world_mono_us(n->world);
		if (!is_last_resort_since(g, since_us) ||
		    !g->resync.bad_key.len || !st_catalog_is_member(n, g->gid))
			continue;
		read_again(g);
		if (st_corrupt_has_row(g))
			ask_others(g, applied, seen);
		if (!is_last_resort_since(g, since_us))
			break;
		if (seen[SOUND])
			st_resync_damaged(g);
		else if (now > g->resync.poll_us + QUIET_US)
			(void)count_as_sound(g);
	}
	st_background_end(n);
}
