#include "storage/member/readiness.h"

#include "base/mutate.h"
#include "cluster/publication.h"
#include "cluster/voters.h"
#include "storage/raft/link.h"
#include "storage/raft/torn.h"

#define SOURCELESS_US 20000000u
/* The longest pause between a gateway's attempts to connect. */
#define RECONNECT_US 1000000u

bool
st_has_just_started(struct st_node *n, uint32_t member)
{
	uint64_t now = world_mono_us(n->world);
	const struct st_link *l;

	if (member == n->id.member)
		return now < n->vote_after_us + RECONNECT_US;
	l = st_link_get(n, member);
	return l->incarnation > 1 &&
	       now < l->up_us + n->conf.leader_lease_us + RECONNECT_US;
}

/* A node that has been replaced or abandoned has no readiness of its own that
 * would hold an update back. */
static bool
is_lost(struct st_node *n, uint32_t member)
{
	const struct cl_object *o = cl_find(n->catalog.snap, CL_MEMBER, member);

	return member != n->id.member && !st_link_alive(n, member) &&
	       (!o || o->u.member.leaves || o->u.member.dead);
}

/* Whether these voters have a quorum, but none to spare. A group without a
 * quorum cannot move, so waiting for it would not end. */
static bool
has_bare_quorum(struct st_node *n, const uint32_t *voters, uint32_t count)
{
	uint32_t left = 0;

	for (uint32_t i = 0; i < count; i++)
		left += !is_lost(n, voters[i]);
	return left == count / 2 + 1;
}

/* Whether all nodes that are not lost have long refused to send the replica.
 * Waiting would not end, and the update that it halts may bring the cure. */
static bool
has_no_source(const struct st_group *g, const struct cl_slot_map *s)
{
	struct st_node *n = g->node;

	if (g->resync.sourceless_us < SOURCELESS_US ||
	    mutate("unready_without_source"))
		return false;
	for (uint32_t i = 0; i < s->n; i++) {
		uint32_t m = s->members[i];

		if (m != n->id.member && !is_lost(n, m) &&
		    st_link_get(n, m)->steady_us < SOURCELESS_US)
			return false;
	}
	return true;
}

static bool
group_waits(struct st_node *n, const struct cl_placement *p, uint16_t slot)
{
	const struct st_group *g = st_group_find(n, p->id, slot);
	uint32_t from[CL_COPIES_MAX], to[CL_COPIES_MAX];
	uint32_t n_from = cl_slot_from(&p->slots[slot], from);
	uint32_t n_to = cl_slot_to(&p->slots[slot], to);
	bool had = cl_ids_have(from, n_from, n->id.member);

	if (n_to < CL_FEWEST_VOTERS || !cl_ids_have(to, n_to, n->id.member) ||
	    (g && has_no_source(g, &p->slots[slot])))
		return false;
	/* With a voter down, the comparison of the logs would not end. */
	if (had && st_torn_abstains(n, g) &&
	    st_link_all_alive(n, &p->slots[slot]))
		return true;
	if (!g || !st_group_loaded(g) ||
	    !cl_ids_have(g->raft->members, g->raft->n_members, n->id.member))
		return !had && has_bare_quorum(n, from, n_from);
	return g->incomplete || g->resync.damaged ||
	       g->raft->applied < g->resync.behind ||
	       (!had &&
		   has_bare_quorum(n, g->raft->members, g->raft->n_members));
}

/* The catalog's voters change without a plan in the catalog. While they have
 * none to spare, a further node is about to become one, or a lost one to go. */
static bool
catalog_waits(struct st_node *n)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_placement *p =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG);
	const struct cl_object *o;
	uint32_t nodes = 0, newest = 0;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (!o->u.member.witness && !o->u.member.leaves &&
		    !o->u.member.dead) {
			nodes++;
			newest = o->id;
		}
	return p && nodes >= CL_FEWEST_VOTERS &&
	       (newest == n->id.member ||
		   !cl_slot_has(p->slots, n->id.member)) &&
	       has_bare_quorum(n, p->slots->members, p->slots->n);
}

bool
st_has_its_replicas(struct st_node *n)
{
	const struct cl_object *o;

	ASSERT(n->state == ST_NODE_SERVING);
	if (n->witness || list_empty(&n->links) ||
	    mutate("ready_without_replicas"))
		return true;
	/* A restarted node cannot vote at first. In that time the leaders tell
	 * it which of its replicas are too far behind. */
	if ((n->id.incarnation > 1 && st_has_just_started(n, n->id.member)) ||
	    catalog_waits(n))
		return false;
	for (size_t at = 0;
	     (o = cl_each(n->catalog.snap, CL_PLACEMENT, &at));) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0; i < p->n_slots && !p->waits && !p->retired;
		     i++)
			if (group_waits(n, p, (uint16_t)i))
				return false;
	}
	return true;
}
