#include "storage/raft/torn.h"

#include "base/log.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/record.h"

/* Its value is the format while the rules hold, and empty afterwards. */
#define RECORD_KEY STR("w")
#define FORMAT     STR("\1")
#define CALL_US    500000u
#define PAUSE_US   50000u
#define WARN_US    10000000u

struct comparison {
	struct st_members answered;
	struct raft_position newest; /* of the answers */
	bool complete;
};

struct st_torn {
	struct arena *arena;
	struct map *groups; /* struct comparison, by lane and epoch */
	bool stored;
	uint64_t refused_us; /* when it first prevented a vote; or 0 */
	uint64_t warned_us;
	/* `groups` has all replicas that the node had before its start. */
	bool listed;
};

static void
store_record(struct st_node *n)
{
	struct st_torn *t = n->torn;

	if (!t->stored)
		t->stored = st_record_put(n, RECORD_KEY, FORMAT) == ENGINE_OK;
}

void
st_torn_open(struct st_node *n, struct arena *a)
{
	struct str record;
	bool stored = st_record_get(n, RECORD_KEY, a, &record) && record.len;

	if (!stored && !n->engine->torn)
		return;
	a = arena_new(n->arena, "torn log");
	n->torn = NEW(a, struct st_torn);
	*n->torn = (struct st_torn){a, map_new(a), .stored = stored};
	store_record(n);
}

static struct comparison *
comparison_for(struct st_torn *t, struct st_gid gid)
{
	const uint64_t id[] = {st_group_lane(gid), gid.epoch};
	struct comparison *c = map_get(t->groups, str_of(id, sizeof id));

	if (!c) {
		c = NEW(t->arena, struct comparison);
		c->complete = t->listed;
		map_put(t->groups, str_of(id, sizeof id), c);
	}
	return c;
}

static struct comparison *
comparison_of(const struct st_group *g)
{
	return comparison_for(g->node->torn, g->gid);
}

static void
warn_of_refusal(const struct st_group *g)
{
	struct st_node *n = g->node;
	struct st_torn *t = n->torn;
	uint64_t now = world_mono_us(n->world);

	if (!t->refused_us)
		t->refused_us = t->warned_us = now;
	if (now - t->warned_us < WARN_US)
		return;
	t->warned_us = now;
	LOG(n->world, LOG_ERROR, "group", "torn_log_waits",
	    "placement=%u slot=%u hint=\"Start all nodes of this Raft group. "
	    "To go "
	    "on without them, and risk the last commits, set "
	    "storage.torn_log_wait.\"",
	    g->gid.placement, g->gid.slot);
}

static bool
covers(const struct st_group *g, struct raft_position log)
{
	const struct comparison *c = comparison_of(g);

	return st_config_alone(g) ||
	       (c->complete && raft_log_covers(log, c->newest));
}

bool
st_torn_may_vote(struct st_group *g, struct raft_position log)
{
	struct st_node *n = g->node;

	if (!n->torn || !st_catalog_has_level(n, CL_FEATURE_TORN_LOGS) ||
	    covers(g, log) || mutate("torn_log_votes"))
		return true;
	CODE_PROBE("torn_log_refuses_vote", true);
	warn_of_refusal(g);
	return false;
}

bool
st_torn_abstains(struct st_node *n, const struct st_group *g)
{
	if (!n->torn || !st_catalog_has_level(n, CL_FEATURE_TORN_LOGS))
		return false;
	return !g || !st_group_loaded(g) || !comparison_of(g)->complete;
}

/* ---- comparing ---- */

struct err *
st_log_end_serve(struct st_node *n, struct arena *a,
    const struct cl_log_end_get *m, struct cl_log_end *out)
{
	enum cl_refusal why;
	struct st_group *g =
	    st_group_open(n, (struct st_gid){m->placement, m->slot, m->epoch},
		0, world_mono_us(n->world) + CALL_US, &why);
	struct raft_position end;

	if (!g)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node has not loaded a replica of the Raft group");
	end = st_group_acknowledged(g);
	*out = (struct cl_log_end){
	    end.index, end.term.round, end.term.member, end.term.incarnation};
	return NULL;
}

/* Returns whether the voter has answered, now or before. */
static bool
ask(struct st_group *g, struct arena *a, uint32_t member)
{
	const struct cl_log_end_get m = {
	    g->gid.placement, g->gid.slot, g->gid.epoch};
	struct comparison *c = comparison_of(g);
	struct st_node *n = g->node;
	const struct cl_log_end *in;
	struct st_reply_msg reply;
	struct raft_position end;

	if (member == n->id.member || st_members_has(&c->answered, member))
		return true;
	if (!st_link_alive(n, member) ||
	    st_member_call(n, a, member, CL_MSG_LOG_END_GET, &m,
		world_mono_us(n->world) + CALL_US, &reply) ||
	    reply.kind != CL_MSG_LOG_END)
		return false;
	in = reply.msg;
	end = (struct raft_position){
	    {in->round, in->member, in->incarnation}, in->index};
	if (!raft_log_covers(c->newest, end))
		c->newest = end;
	if (c->answered.n < CL_COPIES_MAX)
		c->answered.ids[c->answered.n++] = member;
	return true;
}

/* Returns whether the replica's own log has caught up. */
static bool
compare(struct st_node *n, struct arena *a, struct st_gid gid)
{
	enum cl_refusal why;
	struct st_group *g =
	    st_group_open(n, gid, 0, world_mono_us(n->world) + CALL_US, &why);
	struct st_members voters;
	struct comparison *c;
	uint32_t answers = 0;

	if (!g)
		return why == CL_REFUSE_EPOCH;
	c = comparison_of(g);
	voters.n = g->raft->n_members;
	memcpy(voters.ids, g->raft->members, voters.n * sizeof *voters.ids);
	for (uint32_t i = 0; i < voters.n && !c->complete; i++) {
		answers += ask(g, a, voters.ids[i]);
		c->complete = answers == voters.n;
	}
	return covers(g, st_group_acknowledged(g)) &&
	       g->raft->flushed >= (c->newest.index < g->raft->last
					   ? c->newest.index
					   : g->raft->last);
}

/* A replica that the node gets later has acknowledged nothing in the torn end.
 */
static void
list_replicas(struct st_node *n, const struct cl_catalog *c)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));)
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++) {
			struct st_gid gid = {
			    o->id, (uint16_t)i, o->u.placement.slots[i].epoch};

			if (st_catalog_is_member(n, gid))
				(void)comparison_for(n->torn, gid);
		}
	n->torn->listed = true;
}

/* Returns the number of replicas for which the rules still matter. */
static uint32_t
compare_all(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "log ends");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	uint32_t left = !n->catalog.followed;
	const struct cl_object *o;

	if (left) {
		(void)compare(n, a, st_catalog_gid);
		arena_free(a);
		return left;
	}
	if (!n->torn->listed)
		list_replicas(n, c);
	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0; i < p->n_slots; i++) {
			struct st_gid gid = {
			    p->id, (uint16_t)i, p->slots[i].epoch};

			left +=
			    n->state > ST_NODE_SERVING || !compare(n, a, gid);
		}
	}
	arena_free(a);
	return left;
}

static bool
is_over(struct st_node *n)
{
	struct st_torn *t = n->torn;
	bool applies =
	    !n->witness && st_catalog_has_level(n, CL_FEATURE_TORN_LOGS);
	uint32_t left;

	if (!applies && n->catalog.followed)
		return true;
	store_record(n); /* the disk may have been full */
	if (!applies)
		return false;
	left = compare_all(n);
	if (!left)
		return true;
	if (!t->refused_us ||
	    (!n->conf.torn_log_wait_us &&
		!mutate("torn_log_needs_no_consent")) ||
	    world_mono_us(n->world) - t->refused_us < n->conf.torn_log_wait_us)
		return false;
	LOG(n->world, LOG_WARN, "group", "torn_log",
	    "groups=%u why=\"the node votes again after storage.torn_log_wait, "
	    "although its log may lack entries of other nodes\"",
	    left);
	return true;
}

static void
torn_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_torn *t = n->torn;

	while (n->state <= ST_NODE_SERVING && !is_over(n))
		st_rest_until(n, world_mono_us(n->world) + PAUSE_US);
	if (n->state <= ST_NODE_SERVING) {
		n->torn = NULL;
		if (t->stored)
			(void)st_record_put(n, RECORD_KEY, STR_NONE);
		arena_free(t->arena);
	}
	st_background_end(n);
}

void
st_torn_start(struct st_node *n)
{
	if (n->torn)
		st_background(n, "torn log", torn_fiber, n);
}
