#include "storage/repair/shed.h"

#include <inttypes.h>

#include "base/log.h"
#include "cluster/feature.h"
#include "storage/raft/room.h"
#include "storage/raft/sickness.h"
#include "storage/repair/resync.h"
#include "storage/rows/counts.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"

#define CALL_US 500000u
/* A snapshot must free this part of the replica, and at least so many bytes. */
#define GAIN_PART  8u
#define GAIN_BYTES (256u << 10)

struct size_job {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_gid gid;
	int64_t bytes;
};

static void
size_job(struct kv *kv, void *arg)
{
	struct size_job *j = arg;
	uint32_t table;

	j->bytes = 0;
	for (size_t at = 0; st_slice_each(j->catalog, j->gid, &at, &table);) {
		struct cl_extent e = st_extent_of(j->catalog, j->gid, table);

		j->bytes += st_count_extent(kv, j->arena, table, &e).bytes;
	}
}

static uint64_t
replica_bytes(const struct st_group *g)
{
	struct st_scratch *s = st_scratch_new(g->node, "replica size");
	struct size_job j = {
	    s->arena, st_catalog_pin(g->node, s->arena), g->gid, 0};

	engine_run(
	    g->node->engine, ENGINE_LANE_POOL, ENGINE_READ, size_job, &j);
	st_scratch_free(s);
	return j.bytes > 0 ? (uint64_t)j.bytes : 0;
}

struct err *
st_shed_serve_size(struct st_request *r, void *msg)
{
	const struct cl_replica_size_get *m = msg;
	const struct st_group *g = st_group_exactly(
	    r->node, (struct st_gid){m->placement, m->slot, m->epoch});
	struct cl_replica_size out = {.bytes = g ? replica_bytes(g) : 0};

	if (!g || !st_group_loaded(g) || !st_group_complete(g) ||
	    g->resync.last_resort || g->resync.sheds)
		return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "this node has no complete replica of that group");
	out.applied = g->raft->applied;
	st_reply(r, CL_MSG_REPLICA_SIZE, &out);
	return NULL;
}

/* Whether that member's replica is complete, not behind this one, and of at
 * most `bytes`. */
static bool
has_smaller_replica(
    const struct st_group *g, struct arena *a, uint32_t member, uint64_t bytes)
{
	struct cl_replica_size_get m = {
	    g->gid.placement, g->gid.slot, g->gid.epoch};
	struct st_node *n = g->node;
	const struct cl_replica_size *other;
	struct st_reply_msg reply;

	if (member == n->id.member || !st_link_alive(n, member) ||
	    st_member_call(n, a, member, CL_MSG_REPLICA_SIZE_GET, &m,
		world_mono_us(n->world) + CALL_US, &reply) ||
	    reply.kind != CL_MSG_REPLICA_SIZE)
		return false;
	other = reply.msg;
	return other->bytes <= bytes &&
	       other->applied >= g->raft->last + !g->incomplete;
}

static bool
may_shed(const struct st_group *g)
{
	return g && g->state == ST_GROUP_FOLLOWING && !g->ended &&
	       !g->resync.sheds && g->node->state == ST_NODE_SERVING &&
	       st_catalog_is_member(g->node, g->gid) &&
	       st_sickness_shuns(g, g->node->id.member);
}

static void
consider(struct st_group *g, struct arena *a)
{
	uint64_t own = may_shed(g) ? replica_bytes(g) : 0;
	uint64_t gain =
	    own / GAIN_PART > GAIN_BYTES ? own / GAIN_PART : GAIN_BYTES;
	uint32_t smaller = 0;

	for (uint32_t i = 0; own >= gain && i < g->raft->n_members; i++)
		smaller +=
		    has_smaller_replica(g, a, g->raft->members[i], own - gain);
	if (!may_shed(g) || smaller * 2 <= g->raft->n_members)
		return;
	LOG(g->node->world, LOG_WARN, "resync", "sheds",
	    "placement=%u slot=%u bytes=%" PRIu64, g->gid.placement,
	    g->gid.slot, own);
	g->resync.sheds = true;
	st_resync_want(g, g->raft->last);
}

void
st_shed_sweep(struct st_node *n, struct arena *a)
{
	const struct cl_catalog *c;
	const struct cl_object *o;

	if (n->witness || !st_room_is_exhausted(n) ||
	    !st_catalog_has_level(n, CL_FEATURE_PROGRESS))
		return;
	c = st_catalog_pin(n, a);
	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));)
		for (uint32_t i = 0; o->id != CL_PLACEMENT_CATALOG &&
				     i < o->u.placement.n_slots;
		     i++)
			consider(st_group_find(n, o->id, (uint16_t)i), a);
}
