#include "storage/placement/self_repair.h"

#include "base/log.h"
#include "cluster/dead_nodes.h"
#include "storage/placement/health_report.h"
#include "storage/placement/rounds.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/txn/propose.h"

#define PERIOD_US 1000000u
/* Sizes are read from disk, so a lack of room is checked less often. */
#define ROOM_PERIOD_US 5000000u
/* How long one node may take to answer, without and with sizes. */
#define ANSWER_US 1000000u
#define SIZES_US  10000000u

struct repairer {
	struct st_node *node;
	uint64_t planned_us;
	/* By member: the last status in the log, unless that was "up". */
	struct map *logged;
	struct arena *logged_arena;
};

static void
ask(struct st_node *n, struct arena *a, struct cl_survey *s, uint32_t member,
    enum cl_health_detail detail)
{
	uint64_t until = world_mono_us(n->world) +
			 (detail == CL_HEALTH_SIZES ? SIZES_US : ANSWER_US);
	struct cl_health_get m = {.detail = (uint8_t)detail};
	struct st_reply_msg reply;

	do {
		if (member == n->id.member)
			reply.msg = st_health_report(n, a, &m);
		else if (!st_link_alive(n, member) ||
			 st_member_call(n, a, member, CL_MSG_HEALTH_GET, &m,
			     until, &reply) ||
			 reply.kind != CL_MSG_HEALTH)
			return;
	} while (cl_survey_add(s, member, reply.msg, &m));
}

static struct cl_survey *
survey(struct st_node *n, struct arena *a, const struct cl_catalog *c,
    enum cl_health_detail detail)
{
	struct cl_survey *s = cl_survey_new(a, c);
	const struct cl_object *o;
	size_t at = 0;

	while (st_leads_catalog(n) && (o = cl_each(c, CL_MEMBER, &at)))
		if (!o->u.member.witness && o->id != n->id.member)
			ask(n, a, s, o->id, detail);
	/* Last, so that a node that has returned meanwhile is not declared
	 * dead. */
	ask(n, a, s, n->id.member, detail);
	return s;
}

static void
log_changes(struct repairer *r, const struct cl_survey *s)
{
	struct arena *a = arena_new(r->node->arena, "repair status");
	struct map *logged = map_new(a);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(cl_survey_catalog(s), CL_MEMBER, &at))) {
		const struct cl_repair_status *old =
		    r->logged ? map_get(r->logged, MAP_KEY(&o->id)) : NULL;
		struct cl_repair_status now;

		if (o->u.member.witness)
			continue;
		now = cl_repair_status(a, s, &o->u.member);
		if (o->u.member.dead || !cl_survey_reply(s, o->id))
			map_put(logged, MAP_KEY(&o->id),
			    arena_dup(a, &now, sizeof now));
		else if (!old)
			continue;
		if (!old || strcmp(old->state, now.state) != 0 ||
		    !str_eq(old->reason, now.reason))
			LOG(r->node->world, now.blocked ? LOG_WARN : LOG_INFO,
			    "self_repair", "status",
			    "member=%u state=%s why=\"%.*s\"", o->id, now.state,
			    STR_FMT(now.reason));
	}
	arena_free(r->logged_arena);
	r->logged_arena = a;
	r->logged = logged;
}

static bool
needs_plan(const struct repairer *r, const struct cl_survey *s)
{
	bool room_due =
	    world_mono_us(r->node->world) >= r->planned_us + ROOM_PERIOD_US;
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_each(cl_survey_catalog(s), CL_MEMBER, &at));)
		if (o->u.member.dead != cl_should_be_dead(s, &o->u.member) ||
		    (o->u.member.no_room && room_due))
			return true;
	return false;
}

/* The catalog is taken before the survey, and the change is conditional on it.
 * So the change fails if another leader or an operator has acted since. */
static void
plan(struct st_node *n, struct arena *a)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	struct cl_survey *s = survey(n, a, c, CL_HEALTH_SIZES);
	struct cl_ddl *d = cl_ddl_new(a, c);
	const struct cl_object *o;

	if (!st_leads_catalog(n) || !cl_repair_plan(a, s, d) ||
	    !st_propose_ddl(n, a, d))
		return;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		bool dead = cl_should_be_dead(s, &o->u.member);

		if (dead && !o->u.member.dead)
			LOG(n->world, LOG_WARN, "self_repair", "node_dead",
			    "member=%u", o->id);
		else if (!dead && o->u.member.dead)
			LOG(n->world, LOG_INFO, "self_repair", "node_returned",
			    "member=%u", o->id);
	}
}

/* A healthy cluster costs no messages. */
static bool
needs_survey(const struct repairer *r)
{
	struct st_node *n = r->node;
	const struct cl_object *o;

	if (!st_leads_catalog(n) ||
	    !cl_has_level(n->catalog.snap, CL_FEATURE_SELF_REPAIR))
		return false;
	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_MEMBER, &at));)
		if (o->u.member.dead || o->u.member.no_room)
			return true;
	return !st_links_all_alive(n) || (r->logged && map_count(r->logged));
}

static void
step(struct repairer *r)
{
	struct st_node *n = r->node;
	struct arena *a = arena_new(n->arena, "self-repair");
	struct cl_survey *s =
	    survey(n, a, st_catalog_pin(n, a), CL_HEALTH_GROUPS);

	if (st_leads_catalog(n)) {
		log_changes(r, s);
		if (needs_plan(r, s)) {
			plan(n, a);
			r->planned_us = world_mono_us(n->world);
		}
	}
	arena_free(a);
}

static void
repair_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct repairer r = {.node = n};

	while (n->state <= ST_NODE_SERVING) {
		st_rest_until(n, world_mono_us(n->world) + PERIOD_US);
		if (needs_survey(&r))
			step(&r);
	}
	arena_free(r.logged_arena);
	st_background_end(n);
}

void
st_self_repair_start(struct st_node *n)
{
	st_background(n, "self-repair", repair_fiber, n);
}
