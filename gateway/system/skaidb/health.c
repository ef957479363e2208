#include "gateway/system/skaidb/health.h"

#include "base/map.h"
#include "base/metrics.h"
#include "cluster/catalog_link.h"
#include "cluster/dead_nodes.h"
#include "cluster/survival.h"
#include "expr/index_libraries.h"
#include "gateway/system/skaidb/survey.h"

#define SURVEY_US 1000000u
/* For each table: the time until a schema change causes another count. */
#define REST_US         500u
#define TABLES_PER_TURN 1024u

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
}

static void
measure_nodes(struct arena *a, const struct cl_survey *s)
{
	const struct cl_catalog *c = cl_survey_catalog(s);
	int64_t dead = 0, rebuilding = 0, blocked = 0;
	struct map *zones = map_new(a);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		const struct cl_member *m = &o->u.member;
		struct cl_repair_status status = cl_repair_status(a, s, m);

		dead += m->dead;
		rebuilding += status.rebuilding;
		blocked += status.blocked;
		if (m->zone.len && cl_member_stays(m))
			map_put(zones, m->zone, zones);
	}
	metric_set(M_CLUSTER_NODES_DEAD, dead);
	metric_set(M_CLUSTER_REBUILDING, rebuilding);
	metric_set(M_CLUSTER_REPAIR_BLOCKED, blocked);
	metric_set(M_CLUSTER_MAINTENANCE, cl_catalog_cluster(c)->maintenance);
	metric_set(M_CLUSTER_ZONES, (int64_t)map_count(zones));
}

static void
count_tables(
    struct world *w, const struct cl_catalog *c, struct cl_survival *survival)
{
	int64_t tables[CL_SURVIVES_ZONE + 1] = {0}, degraded = 0, n = 0;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_TABLE, &at));) {
		struct cl_tolerance t =
		    cl_table_tolerance(survival, &o->u.table);

		tables[t.actual]++;
		degraded += t.actual < t.intended;
		if (++n % TABLES_PER_TURN == 0)
			fiber_yield(w);
	}
	metric_set(M_CLUSTER_SURVIVE_ZONE, tables[CL_SURVIVES_ZONE]);
	metric_set(M_CLUSTER_SURVIVE_NODE, tables[CL_SURVIVES_NODE]);
	metric_set(M_CLUSTER_SURVIVE_NOTHING,
	    tables[CL_SURVIVES_NOTHING] + tables[CL_UNAVAILABLE]);
	metric_set(M_CLUSTER_DEGRADED, degraded);
	metric_set(M_GW_OUTDATED_INDEXES, outdated_indexes(c));
}

/* There may be very many tables, so they are counted only after a change. */
static void
measure_tables(struct world *w, struct arena *a, const struct cl_survey *s,
    struct gw_counted_tables *counted)
{
	uint64_t now_us = world_mono_us(w);
	const struct cl_catalog *c = cl_survey_catalog(s);
	struct cl_survival *survival = cl_survival_new(a, s);
	const struct cl_object *o;
	struct buf state;

	buf_init(&state, a);
	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));)
		buf_str(&state,
		    str_of(cl_groups_survive(survival, &o->u.placement),
			o->u.placement.n_slots * sizeof(enum cl_survives)));
	if (str_eq(buf_view(&state), buf_view(&counted->groups)) &&
	    (counted->version == cl_catalog_version(c) ||
		now_us < counted->rest_until_us))
		return;
	buf_set(&counted->groups, buf_view(&state));
	counted->version = cl_catalog_version(c);
	counted->rest_until_us = now_us + REST_US * cl_kind_count(c, CL_TABLE);
	count_tables(w, c, survival);
}

void
gw_health_survey(struct gw_worker *w, struct gw_counted_tables *counted)
{
	struct arena *a = arena_new(w->world->arena, "survey");
	struct cl_catalog *c = gw_catalog_retain_now(w->catalog, a);
	bool all_up =
	    metric_total(M_CLUSTER_NODES_UP) == metric_total(M_CLUSTER_NODES);

	if (cl_catalog_cluster(c)) {
		const struct cl_survey *s = gw_survey(w, a, c,
		    world_mono_us(w->world) +
			(all_up ? SURVEY_US : GW_SURVEY_SHORT_US));

		measure_nodes(a, s);
		measure_tables(w->world, a, s, counted);
	}
	arena_free(a);
}
