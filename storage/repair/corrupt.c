#include "storage/repair/corrupt.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"
#include "storage/raft/catalog.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/repair/resync.h"
#include "storage/rows/slice.h"
#include "storage/runtime/peer.h"

#define FORMAT  1u
#define CALL_US 2000000u
#define POLL_US 500000u
#define FULL_US 100000u
/* A replica that knows its corrupt row gives no wrong answers, so it becomes
 * the last resort sooner than one that was outvoted. */
#define LAST_RESORT_US          1000000u
#define LAST_RESORT_OUTVOTED_US 10000000u

static void
set_bad_key(struct st_group *g, struct str key)
{
	struct buf *b = &g->resync.bad_key;

	if (!b->arena)
		buf_init(b, g->node->arena);
	b->len = 0;
	buf_str(b, key);
}

/* ---- the record ---- */

static void
mark_job(struct kv *kv, void *arg)
{
	const struct cl_row *record = arg;

	if (record->value.len)
		kv_put(kv, KV_META, record->key, record->value);
	else
		kv_del(kv, KV_META, record->key);
}

/* The group's lane orders this with the installation of a state. */
static bool
write_mark(struct st_group *g, bool corrupt)
{
	struct st_node *n = g->node;
	struct arena *a = arena_new(n->arena, "corrupt");
	enum engine_result r;
	struct buf key, value;

	buf_init(&key, a);
	buf_init(&value, a);
	st_key_corrupt(&key, g->gid);
	buf_u8(&value, FORMAT);
	buf_str(&value, buf_view(&g->resync.bad_key));
	r = engine_run(n->engine, st_group_lane(g->gid), ENGINE_WRITE, mark_job,
	    &(struct cl_row){
		buf_view(&key), corrupt ? buf_view(&value) : STR_NONE});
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
	cond_broadcast(&g->changed);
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
	    !st_slice_group_of(n->catalog.snap, key, &gid) ||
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
	if (!g->incomplete) {
		st_corrupt_found(g);
		return;
	}
	/* Its snapshot may rely on counters and indexes that include the row.
	 */
	metric_inc(M_NODE_SCRUB_DIFFERENCES);
	g->resync.damaged = g->resync.again = true;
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

enum condition { UNKNOWN, SOUND, UNSOUND };

static enum condition
condition_of(struct st_group *g, uint32_t member)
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
		if (!d->reason)
			c = SOUND;
		else if (d->reason == CL_REFUSE_LEADER && d->index)
			c = UNSOUND;
	}
	arena_free(a);
	return c;
}

void
st_corrupt_seek_source(struct st_group *g)
{
	struct st_resync *r = &g->resync;
	struct st_node *n = g->node;
	uint64_t now = world_mono_us(n->world);
	bool seen[UNSOUND + 1] = {false};

	ASSERT(r->running);
	if (!r->damaged || g->incomplete || n->witness || now < r->poll_us)
		return;
	r->poll_us = now + POLL_US;
	for (uint32_t i = 0; i < g->n_members && !seen[SOUND]; i++)
		if (g->members[i] != n->id.member)
			seen[condition_of(g, g->members[i])] = true;
	/* While all sound replicas are down, a new term would only leave them
	 * further behind. */
	if (seen[SOUND])
		st_group_relay_log(g);
	if (seen[SOUND] || seen[UNKNOWN] || mutate("no_last_resort"))
		r->unsound_us = 0;
	else if (!r->unsound_us)
		r->unsound_us = now;
	else if (g->state == ST_GROUP_FOLLOWING &&
		 now - r->unsound_us >= (r->bad_key.len
						? LAST_RESORT_US
						: LAST_RESORT_OUTVOTED_US))
		serve_as_last_resort(g);
}

struct look {
	struct str key;
	bool corrupt;
};

static void
look_job(struct kv *kv, void *arg)
{
	struct look *l = arg;
	struct str row;

	kv->inspects = true;
	l->corrupt = kv_get(kv, KV_ROWS, l->key, &row) && !row.len;
}

bool
st_corrupt_may_send(struct st_group *g)
{
	struct st_node *n = g->node;
	struct look l = {.corrupt = false};
	struct st_gid owner;
	struct arena *a;

	if (!g->resync.last_resort)
		return true;
	a = arena_new(n->arena, "corrupt row");
	l.key = arena_str(a, buf_view(&g->resync.bad_key));
	if (st_slice_group_of(n->catalog.snap, l.key, &owner) &&
	    st_gid_eq(owner, g->gid))
		engine_run(
		    n->engine, ENGINE_LANE_ANY, ENGINE_READ, look_job, &l);
	arena_free(a);
	if (l.corrupt || g->resync.damaged)
		return false;
	g->resync.last_resort = false;
	g->resync.bad_key.len = 0;
	return write_mark(g, false);
}
