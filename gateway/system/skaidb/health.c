#include "gateway/system/skaidb/health.h"

#include "base/metrics.h"
#include "cluster/catalog_link.h"
#include "expr/index_libraries.h"

struct health {
	const struct gw_member_fact *facts;
	uint32_t n;
	int64_t groups, under_replicated, no_quorum, single, moving;
};

static bool
is_up(const struct health *h, uint32_t member)
{
	for (uint32_t i = 0; i < h->n; i++)
		if (h->facts[i].member == member)
			return h->facts[i].up;
	return false;
}

static bool
has_majority(unsigned voters, unsigned up)
{
	return 2 * __builtin_popcount(voters & up) > __builtin_popcount(voters);
}

/* Only a group's log says whether its old or its new replicas vote during a
 * move, so it counts as without quorum when neither set has a majority. */
static void
count_group(struct health *h, const struct cl_slot_map *slot)
{
	unsigned all = (1u << slot->n) - 1, up = 0;
	unsigned from = slot->to ? slot->from : all;
	unsigned to = slot->to ? slot->to : all;

	for (unsigned i = 0; i < slot->n; i++)
		up |= (unsigned)is_up(h, slot->members[i]) << i;
	h->groups++;
	h->under_replicated += ((from | to) & ~up) != 0;
	h->no_quorum += !has_majority(from, up) && !has_majority(to, up);
	h->single += __builtin_popcount(to) == 1;
	h->moving += slot->to != 0;
}

static int64_t
outdated_indexes(const struct cl_catalog *c)
{
	struct arena *a = arena_new(NULL, "index libraries");
	const struct cl_object *o;
	int64_t n = 0;

	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_LIBRARY_INDEXES, 0, &at));)
		n += ex_index_check_libraries(a, &o->u.index) != NULL;
	arena_free(a);
	return n;
}

void
gw_health_measure(
    const struct cl_catalog *c, const struct gw_member_fact *facts, uint32_t n)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	struct health h = {.facts = facts, .n = n};
	const struct cl_object *o;
	int64_t up = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0; i < p->n_slots && !p->retired; i++)
			count_group(&h, &p->slots[i]);
	}
	for (uint32_t i = 0; i < n; i++)
		up += facts[i].up;
	metric_set(M_CLUSTER_NODES, n);
	metric_set(M_CLUSTER_NODES_UP, up);
	metric_set(M_CLUSTER_REPLICATION, cluster ? cluster->replication : 0);
	metric_set(M_CLUSTER_GROUPS, h.groups);
	metric_set(M_CLUSTER_UNDER_REPLICATED, h.under_replicated);
	metric_set(M_CLUSTER_NO_QUORUM, h.no_quorum);
	metric_set(M_CLUSTER_SINGLE, h.single);
	metric_set(M_CLUSTER_MOVING, h.moving);
	metric_set(M_GW_OUTDATED_INDEXES, outdated_indexes(c));
}
