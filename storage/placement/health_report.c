#include "storage/placement/health_report.h"

#include "cluster/feature.h"
#include "cluster/survey.h"
#include "storage/member/readiness.h"
#include "storage/placement/grow.h"
#include "storage/raft/replicate.h"
#include "storage/raft/torn.h"
#include "storage/runtime/catalog.h"

static void
list_contacts(struct st_node *n, struct arena *a, struct cl_health *out)
{
	const struct cl_object *o;
	uint32_t cap = 0;
	size_t at = 0;

	while (out->n_contacts < CL_OBJECTS_MAX &&
	       (o = cl_each(n->catalog.snap, CL_MEMBER, &at))) {
		const struct st_link *l;

		if (o->id == n->id.member)
			continue;
		l = st_link_get(n, o->id);
		out->contacts = arena_more(a, out->contacts, out->n_contacts,
		    &cap, sizeof *out->contacts);
		out->contacts[out->n_contacts++] = (struct cl_contact){
		    o->id, l->answered_us != 0, l->silent_us, l->steady_us};
	}
}

/* A follower that only lags is healthy: it can catch up from any survivor. */
static bool
is_healthy(struct st_group *g, uint32_t member)
{
	const struct st_progress *p = st_replicate_peer(g, member);

	return p ? st_link_alive(g->node, member) && !p->raft->resyncing
		 : member == g->node->id.member;
}

static struct cl_replica_state
state_of(struct st_node *n, struct arena *a, struct st_gid gid)
{
	struct cl_replica_state r = {
	    .placement = gid.placement, .slot = gid.slot};
	struct st_group *g = st_group_find(n, gid.placement, gid.slot);
	struct buf voters;

	if (st_torn_abstains(n, g) ||
	    (st_has_just_started(n, n->id.member) &&
		cl_has_level(n->catalog.snap, CL_FEATURE_TORN_LOGS)))
		r.incomplete = CL_REPLICA_ABSTAINS;
	if (!g || !st_group_loaded(g))
		return r;
	if (!st_group_complete(g))
		r.incomplete = CL_REPLICA_UNUSABLE;
	if (!st_group_is_leader(g))
		return r;
	buf_init(&voters, a);
	for (uint32_t i = 0; i < g->raft->n_members; i++) {
		buf_le32(&voters, g->raft->members[i]);
		if (is_healthy(g, g->raft->members[i]))
			r.healthy |= (uint16_t)(1u << i);
	}
	r.voters = buf_view(&voters);
	r.round = g->raft->term.round;
	return r;
}

static void
list_replicas(struct st_node *n, struct arena *a, const struct cl_health_get *m,
    struct cl_health *out)
{
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o;
	size_t at = m->placement;
	uint32_t cap = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		for (uint32_t i = o->id == m->placement ? m->slot : 0;
		     i < o->u.placement.n_slots; i++) {
			const struct cl_slot_map *slot =
			    &o->u.placement.slots[i];
			struct st_gid gid = {o->id, (uint16_t)i, slot->epoch};
			struct cl_replica_state r;

			if (out->n_replicas == CL_OBJECTS_MAX) {
				out->more = 1;
				out->next_placement = gid.placement;
				out->next_slot = gid.slot;
				return;
			}
			if (!cl_slot_has(slot, n->id.member))
				continue;
			r = state_of(n, a, gid);
			if (m->detail == CL_HEALTH_SIZES &&
			    n->state == ST_NODE_SERVING)
				r.bytes = st_replica_bytes(n, c, gid);
			if (!r.voters.len && !r.incomplete && !r.bytes)
				continue;
			out->replicas = arena_more(
			    a, out->replicas, out->n_replicas, &cap, sizeof r);
			out->replicas[out->n_replicas++] = r;
		}
}

struct cl_health *
st_health_report(
    struct st_node *n, struct arena *a, const struct cl_health_get *m)
{
	struct cl_health *out = NEW(a, struct cl_health);

	list_replicas(n, a, m, out);
	list_contacts(n, a, out);
	if (n->state == ST_NODE_SERVING && engine_writable(n->engine))
		out->headroom = engine_headroom(n->engine);
	return out;
}
