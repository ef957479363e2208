#include "cluster/dead_nodes.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/voters.h"
#include "cluster/zones.h"

#define SECOND_US 1000000ull
/* A dead node has returned once it has been reachable for this long, or for
 * repair_after if that is shorter. */
#define RETURN_US (30 * SECOND_US)
/* A replica's size counts only live rows, without local indexes and history. */
#define SPACE_FACTOR 2u

bool
cl_should_be_dead(const struct cl_survey *s, const struct cl_member *m)
{
	const struct cl_cluster *c = cl_catalog_cluster(cl_survey_catalog(s));
	uint64_t after_us = c->repair_after_s * SECOND_US;

	if (m->dead)
		return cl_survey_steady_us(s, m->id) <
		       (after_us && after_us < RETURN_US ? after_us
							 : RETURN_US);
	return after_us && !m->witness &&
	       (!c->maintenance || mutate("dead_in_maintenance")) &&
	       cl_survey_down_us(s, m->id) >= after_us;
}

static bool
contains(const uint32_t *ids, uint32_t n, uint32_t member)
{
	while (n && ids[n - 1] != member)
		n--;
	return n > 0;
}

static bool
is_target(const struct cl_slot_map *slot, uint32_t member)
{
	uint32_t ids[CL_COPIES_MAX];

	return contains(ids, cl_slot_to(slot, ids), member);
}

/* ---- planning ---- */

/* What a node would have to fetch. */
struct intake {
	uint64_t bytes; /* including moves that are in flight */
	bool grows;     /* it would become the target of another group */
};

static void
add_intakes(struct arena *a, const struct cl_survey *s,
    const struct cl_catalog *next, const struct cl_placement *p,
    struct map *intakes)
{
	struct cl_placement wanted = *p;

	cl_placement_assign(a, next, &wanted);
	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct cl_voters voters = cl_survey_voters(s, p, i);

		for (unsigned k = 0; k < wanted.slots[i].n; k++) {
			uint32_t member = wanted.slots[i].members[k];
			struct intake *in = map_get(intakes, MAP_KEY(&member));

			if (!in || contains(voters.ids, voters.n, member))
				continue;
			in->bytes += cl_survey_bytes(s, p->id, i);
			in->grows |= !is_target(&p->slots[i], member);
		}
	}
}

/* Sets no_room on the nodes that cannot take what the change would send them.
 * Returns whether it has set any, which shifts that load to the others. */
static bool
exclude_full(struct arena *a, const struct cl_survey *s, struct cl_ddl *d)
{
	const struct cl_catalog *next = cl_ddl_outcome(d);
	struct map *intakes = map_new(a);
	const struct cl_object *o;
	bool found = false;

	for (size_t at = 0; (o = cl_each(next, CL_MEMBER, &at));)
		if (!o->u.member.dead && !o->u.member.no_room)
			map_put(
			    intakes, MAP_KEY(&o->id), NEW(a, struct intake));
	for (size_t at = 0; (o = cl_each(next, CL_PLACEMENT, &at));)
		if (o->id != CL_PLACEMENT_CATALOG && o->u.placement.n_slots &&
		    !o->u.placement.retired)
			add_intakes(a, s, next, &o->u.placement, intakes);
	for (size_t at = 0; (o = cl_each(next, CL_MEMBER, &at));) {
		const struct intake *in = map_get(intakes, MAP_KEY(&o->id));
		const struct cl_health *reply = cl_survey_reply(s, o->id);
		struct cl_object full = *o;

		if (!in || !in->grows || mutate("rebuilt_without_room") ||
		    (reply && in->bytes < reply->headroom / SPACE_FACTOR))
			continue;
		found = full.u.member.no_room = true;
		cl_ddl_replace(d, &full);
	}
	return found;
}

static bool
same_flags(const struct cl_object *x, const struct cl_object *y)
{
	return x->u.member.dead == y->u.member.dead &&
	       x->u.member.no_room == y->u.member.no_room;
}

bool
cl_repair_plan(struct arena *a, const struct cl_survey *s, struct cl_ddl *d)
{
	const struct cl_catalog *c = cl_survey_catalog(s);
	bool any_dead = false, changes = false;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		struct cl_object next = *o;

		next.u.member.dead = cl_should_be_dead(s, &o->u.member);
		next.u.member.no_room = false;
		any_dead |= next.u.member.dead;
		if (!same_flags(o, &next))
			cl_ddl_replace(d, &next);
	}
	while (any_dead && exclude_full(a, s, d))
		continue;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		changes |= !same_flags(o, cl_ddl_find(d, CL_MEMBER, o->id));
	if (!changes)
		return false;
	/* This also makes the change conditional on the cluster's options. */
	cl_ddl_members(d);
	(void)cl_ddl_follow(d);
	return true;
}

/* ---- status ---- */

enum obstacle { NONE, NO_QUORUM, PINNED, NO_NODE, NO_SPACE, OBSTACLES };

static const char *const obstacles[OBSTACLES] = {
    [NO_QUORUM] = "shards have no quorum",
    [PINNED] = "tables are pinned to the node",
    [NO_NODE] = "no other node can take a replica",
    [NO_SPACE] = "the other nodes lack disk space"};

static enum obstacle
catalog_obstacle(const struct cl_survey *s)
{
	const struct cl_object *o;
	uint32_t live = 0;

	for (size_t at = 0;
	     (o = cl_each(cl_survey_catalog(s), CL_MEMBER, &at));)
		live += cl_member_stays(&o->u.member) && !o->u.member.dead &&
			cl_survey_reply(s, o->id);
	return live < CL_FEWEST_VOTERS ? NO_NODE : NONE;
}

/* For a replica that has no new node yet. NONE: it gets one after the split or
 * handover that is in progress. */
static enum obstacle
choice_obstacle(const struct cl_survey *s, const struct cl_placement *p,
    const struct cl_slot_map *slot)
{
	const struct cl_catalog *c = cl_survey_catalog(s);
	enum obstacle found = NO_NODE;
	const struct cl_object *o;

	if (p->kind == CL_PLACE_PINS)
		return PINNED;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		if (o->u.member.dead || is_target(slot, o->id) ||
		    !cl_survey_reply(s, o->id) ||
		    !cl_placement_may_use(c, p, o->id))
			continue;
		if (!o->u.member.no_room)
			return NONE;
		found = NO_SPACE;
	}
	return found;
}

/* For a replica that is moving: a target may have failed or filled up since. */
static enum obstacle
move_obstacle(const struct cl_survey *s, const struct cl_slot_map *slot,
    const struct cl_voters *voters)
{
	uint32_t to[CL_COPIES_MAX];

	for (uint32_t i = cl_slot_to(slot, to); i-- > 0;) {
		const struct cl_health *reply = cl_survey_reply(s, to[i]);

		if (!contains(voters->ids, voters->n, to[i]) &&
		    (!reply || !reply->headroom))
			return reply ? NO_SPACE : NO_NODE;
	}
	return NONE;
}

static void
count_replicas(const struct cl_survey *s, const struct cl_placement *p,
    uint32_t member, uint32_t counts[OBSTACLES])
{
	for (uint32_t i = 0; i < p->n_slots; i++) {
		const struct cl_slot_map *slot = &p->slots[i];
		struct cl_voters voters;

		if (!cl_slot_has(slot, member))
			continue;
		voters = cl_survey_voters(s, p, i);
		if (voters.n_healthy * 2 <= voters.n)
			counts[NO_QUORUM]++;
		else if (p->id == CL_PLACEMENT_CATALOG)
			counts[catalog_obstacle(s)]++;
		else if (is_target(slot, member))
			counts[choice_obstacle(s, p, slot)]++;
		else if (contains(voters.ids, voters.n, member))
			counts[move_obstacle(s, slot, &voters)]++;
	}
}

static struct cl_repair_status
dead_status(struct arena *a, const struct cl_survey *s, uint32_t member)
{
	struct cl_repair_status out = {.blocked = 0};
	uint32_t counts[OBSTACLES] = {0};
	const struct cl_object *o;
	struct buf reason;

	for (size_t at = 0;
	     (o = cl_each(cl_survey_catalog(s), CL_PLACEMENT, &at));)
		if (!o->u.placement.retired && !o->u.placement.waits)
			count_replicas(s, &o->u.placement, member, counts);
	buf_init(&reason, a);
	for (enum obstacle k = NO_QUORUM; k < OBSTACLES; k++) {
		out.blocked += counts[k];
		if (counts[k])
			buf_printf(&reason, "%s%s", reason.len ? "; " : "",
			    obstacles[k]);
	}
	out.reason = buf_view(&reason);
	out.rebuilding = counts[NONE];
	out.state = out.rebuilding ? "rebuilding"
		    : out.blocked  ? "blocked"
				   : "rebuilt";
	return out;
}

static struct str
why_not_dead(const struct cl_survey *s, uint32_t member)
{
	const struct cl_catalog *c = cl_survey_catalog(s);
	struct cl_voters voters = cl_survey_voters(
	    s, cl_catalog_placement(c, CL_PLACEMENT_CATALOG), 0);

	if (!cl_catalog_cluster(c)->repair_after_s)
		return STR("repair_after is off");
	if (cl_catalog_cluster(c)->maintenance)
		return STR("maintenance is on");
	if (voters.n_healthy * 2 <= voters.n)
		return STR("the catalog has no quorum");
	if (!cl_survey_down_us(s, member))
		return STR("other nodes still reach it");
	return STR("repair_after has not passed");
}

struct cl_repair_status
cl_repair_status(
    struct arena *a, const struct cl_survey *s, const struct cl_member *m)
{
	bool answers = cl_survey_reply(s, m->id) != NULL;

	if (m->dead && answers)
		return (struct cl_repair_status){.state = "returning",
		    .reason =
			STR("not all nodes have reached it for long enough")};
	if (m->dead)
		return dead_status(a, s, m->id);
	if (answers)
		return (struct cl_repair_status){.state = "up"};
	return (struct cl_repair_status){
	    .state = "waiting", .reason = why_not_dead(s, m->id)};
}
