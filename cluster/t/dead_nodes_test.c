#include "cluster/dead_nodes.h"
#include "cluster/survival.h"
#include "cluster/t/vec.h"

#define NODES_MAX 6u
#define GROUPS    16u
#define BYTES     1000u /* of each group */
#define LONG_US   (CL_REPAIR_AFTER_S * 1000000ull)

/* A catalog, and what its nodes would report. Arrays are indexed by member. */
static struct {
	struct arena *arena;
	struct cl_catalog *catalog;
	uint32_t n;
	bool down[NODES_MAX + 1], restarted[NODES_MAX + 1];
	bool incomplete[NODES_MAX + 1];
	uint64_t headroom[NODES_MAX + 1];
	uint32_t
	    hears_all; /* a member that still reaches the down ones, or 0 */
} rig;

static void
put(struct cl_object o)
{
	const struct cl_object *one = &o;

	rig.catalog = cl_catalog_apply(rig.catalog, 1, &one, 1);
	cl_catalog_keep(rig.catalog, rig.arena);
}

static void
put_placement(struct cl_placement p)
{
	put((struct cl_object){CL_PLACEMENT, p.id, .u.placement = p});
}

/* One node for each letter of `zones`. The first three hold the catalog. */
static void
start(const char *zones, uint32_t replication, bool ranged)
{
	static const uint32_t voters[] = {1, 2, 3};
	struct cl_placement all[] = {
	    {CL_PLACEMENT_CATALOG, CL_PLACE_PINS, .n_pins = 3, .pins = voters},
	    {CL_PLACEMENT_DEFAULT, CL_PLACE_CLUSTER, .n_slots = GROUPS,
		.ranged = ranged}};

	memset(&rig, 0, sizeof rig);
	rig.arena = vec_arena();
	rig.n = (uint32_t)strlen(zones);
	rig.catalog = cl_catalog_new();
	cl_catalog_keep(rig.catalog, rig.arena);
	put((struct cl_object){.kind = CL_COUNTER});
	put((struct cl_object){
	    CL_CLUSTER, .u.cluster = {.slots = GROUPS,
			    .replication = replication,
			    .level = CL_LEVEL_9,
			    .repair_after_s = CL_REPAIR_AFTER_S}});
	for (uint32_t m = 1; m <= rig.n; m++) {
		put((struct cl_object){CL_MEMBER, m,
		    .u.member = {m, .zone = str_of(zones + m - 1, 1)}});
		rig.headroom[m] = UINT64_MAX;
	}
	for (size_t i = 0; i < 2; i++) {
		cl_placement_assign(rig.arena, rig.catalog, &all[i]);
		put_placement(all[i]);
	}
}

static const struct cl_health *
report(uint32_t m)
{
	struct cl_health *h = NEW(rig.arena, struct cl_health);

	h->headroom = rig.headroom[m];
	h->contacts = NEW_N(rig.arena, struct cl_contact, NODES_MAX);
	h->replicas = NEW_N(rig.arena, struct cl_replica_state, GROUPS);
	for (uint32_t k = 1; k <= rig.n; k++)
		if (k != m)
			h->contacts[h->n_contacts++] =
			    rig.restarted[m] ? (struct cl_contact){k, 0, 1, 0}
			    : rig.down[k] && m != rig.hears_all
				? (struct cl_contact){k, 1, LONG_US, 0}
				: (struct cl_contact){k, 1, 0, LONG_US};
	for (uint16_t g = 0; g < GROUPS; g++)
		h->replicas[h->n_replicas++] = (struct cl_replica_state){
		    CL_PLACEMENT_DEFAULT, g, rig.incomplete[m], .bytes = BYTES};
	return h;
}

static const struct cl_survey *
survey(void)
{
	struct cl_survey *s = cl_survey_new(rig.arena, rig.catalog);
	struct cl_health_get next;

	for (uint32_t m = 1; m <= rig.n; m++)
		if (!rig.down[m])
			CHECK(!cl_survey_add(s, m, report(m), &next));
	return s;
}

static const struct cl_member *
member(uint32_t m)
{
	return &cl_find(rig.catalog, CL_MEMBER, m)->u.member;
}

static struct cl_placement
rows(void)
{
	return *cl_catalog_placement(rig.catalog, CL_PLACEMENT_DEFAULT);
}

static uint32_t
held(uint32_t m)
{
	uint32_t n = 0;

	for (uint32_t g = 0; g < GROUPS; g++)
		n += cl_slot_has(&rows().slots[g], m);
	return n;
}

/* Plans and completes the moves. Returns whether anything has changed. */
static bool
repair(void)
{
	struct cl_ddl *d = cl_ddl_new(rig.arena, rig.catalog);
	struct cl_placement before = rows(), p;

	if (!cl_repair_plan(rig.arena, survey(), d) && !cl_ddl_follow(d))
		return false;
	rig.catalog = cl_ddl_outcome(d);
	p = rows();
	cl_placement_settle(rig.arena, &p);
	for (uint32_t g = 0; g < GROUPS; g++) {
		CHECK(p.slots[g].n == before.slots[g].n);
		for (unsigned i = 0; i < p.slots[g].n; i++) {
			const struct cl_member *m =
			    member(p.slots[g].members[i]);

			CHECK(cl_slot_has(&before.slots[g], m->id) ||
			      (!m->dead && !m->no_room));
		}
	}
	put_placement(p);
	return true;
}

static bool
waits_because(uint32_t m, const char *reason)
{
	return str_eq(cl_repair_status(rig.arena, survey(), member(m)).reason,
	    str_c(reason));
}

static void
a_death_needs_a_quorum_and_most_of_its_timers(void)
{
	start("aaaa", 3, true);
	rig.down[4] = rig.restarted[1] = true;
	CHECK(cl_should_be_dead(survey(), member(4)));
	rig.restarted[2] = true;
	CHECK(!cl_should_be_dead(survey(), member(4)));
	rig.down[1] = rig.down[2] = true;
	CHECK(!cl_should_be_dead(survey(), member(4)));
	CHECK(waits_because(4, "the catalog has no quorum"));
}

static void
replicas_go_only_to_nodes_with_room(void)
{
	for (int ranged = 0; ranged < 2; ranged++) {
		uint32_t before;

		start("aaaaa", 3, ranged);
		before = held(1);
		rig.down[5] = true;
		rig.headroom[1] = rig.headroom[2] = BYTES;
		rig.headroom[3] = rig.headroom[4] = BYTES;
		CHECK(repair() && !repair() && held(5));
		CHECK(waits_because(5, "the other nodes lack disk space"));
		rig.headroom[2] = rig.headroom[3] = rig.headroom[4] =
		    UINT64_MAX;
		CHECK(repair() && !held(5) && held(1) <= before);
		rig.down[5] = false;
		CHECK(repair() && held(5) && !member(1)->no_room);
	}
}

static void
a_group_without_a_quorum_stays_in_place(void)
{
	start("aaaa", 2, true);
	rig.down[4] = true;
	CHECK(repair() && held(4) == GROUPS / 2);
	CHECK(waits_because(4, "shards have no quorum"));
}

static void
decisions_come_to_rest_after_any_failures(void)
{
	static const char *const zones[] = {
	    "aaaa", "abcaa", "abcabc", "aaaaaa"};

	for (int run = 0; run < 40; run++) {
		start(zones[vec_below(4)], 3, vec_below(2));
		for (int step = 0; step < 8; step++) {
			int rounds = 0;

			rig.down[3 + vec_below(rig.n - 2)] ^= true;
			rig.headroom[1 + vec_below(rig.n)] =
			    vec_below(GROUPS) * BYTES;
			while (repair())
				MUST(++rounds < 8);
		}
	}
}

static bool
survives(enum cl_survives actual, enum cl_survives intended)
{
	struct cl_tolerance t = cl_placement_tolerance(
	    cl_survival_new(rig.arena, survey()), CL_PLACEMENT_DEFAULT);

	return t.actual == actual && t.intended == intended;
}

static void
tolerance_follows_the_healthy_voters(void)
{
	start("abcab", 5, true);
	CHECK(survives(CL_SURVIVES_ZONE, CL_SURVIVES_ZONE));
	rig.incomplete[3] = true;
	CHECK(survives(CL_SURVIVES_NODE, CL_SURVIVES_ZONE));
	rig.down[4] = true;
	CHECK(survives(CL_SURVIVES_NOTHING, CL_SURVIVES_ZONE));
	rig.down[5] = true;
	CHECK(survives(CL_UNAVAILABLE, CL_SURVIVES_ZONE));
	start("abcaa", 5, true);
	CHECK(survives(CL_SURVIVES_NODE, CL_SURVIVES_NODE));
	start("abcabc", 4, true);
	CHECK(survives(CL_SURVIVES_NODE, CL_SURVIVES_NODE));
	start("abc", 2, true);
	CHECK(survives(CL_SURVIVES_NOTHING, CL_SURVIVES_NOTHING));
}

static void
one_recent_contact_keeps_a_node_alive(void)
{
	start("aaaaa", 3, true);
	rig.down[5] = true;
	CHECK(cl_survey_down_us(survey(), 5) == LONG_US);
	rig.hears_all = 4;
	CHECK(cl_survey_down_us(survey(), 5) == 0);
}

CU_MAIN("dead_nodes",
    {"one_recent_contact_keeps_a_node_alive",
	one_recent_contact_keeps_a_node_alive},
    {"a_death_needs_a_quorum_and_most_of_its_timers",
	a_death_needs_a_quorum_and_most_of_its_timers},
    {"replicas_go_only_to_nodes_with_room",
	replicas_go_only_to_nodes_with_room},
    {"a_group_without_a_quorum_stays_in_place",
	a_group_without_a_quorum_stays_in_place},
    {"decisions_come_to_rest_after_any_failures",
	decisions_come_to_rest_after_any_failures},
    {"tolerance_follows_the_healthy_voters",
	tolerance_follows_the_healthy_voters})
