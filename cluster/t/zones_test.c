/* Placement by zone on random clusters, against an exhaustive search. Sets of
 * nodes are bit masks, with bit n for node n. */
#include "cluster/t/vec.h"
#include "cluster/voters.h"
#include "cluster/zones.h"

#define NODES  8u
#define VOTERS 5u
#define ROUNDS 150

struct cluster {
	struct arena *arena;
	struct cl_member nodes[NODES + 1];
	struct cl_catalog *catalog;
	uint32_t level;
	unsigned staying, dead, down, voters;
	uint32_t leader;
};

static uint32_t
size(unsigned set)
{
	return (uint32_t)__builtin_popcount(set);
}

static unsigned
set_of(const uint32_t *ids, uint32_t n)
{
	unsigned set = 0;

	for (uint32_t i = 0; i < n; i++)
		set |= 1u << ids[i];
	CHECK(size(set) == n);
	return set;
}

static struct str
random_zone(void)
{
	static const char *const names[] = {
	    "", "a", "a", "a", "b", "b", "c", "d"};

	return str_c(names[vec_below(sizeof names / sizeof *names)]);
}

static unsigned
zone_nodes(const struct cluster *x, struct str zone)
{
	unsigned set = 0;

	for (uint32_t id = 1; zone.len && id <= NODES; id++)
		if (str_eq(x->nodes[id].zone, zone))
			set |= 1u << id;
	return set;
}

static bool
survives(const struct cluster *x, unsigned set)
{
	for (uint32_t id = 1; id <= NODES; id++) {
		unsigned lost = 1u << id | zone_nodes(x, x->nodes[id].zone);

		if (size(set & ~lost & ~x->dead) * 2 <= size(set))
			return false;
	}
	return true;
}

static bool
could_survive(const struct cluster *x, unsigned nodes, uint32_t n)
{
	for (unsigned set = nodes; set; set = (set - 1) & nodes)
		if (size(set) == n && survives(x, set))
			return true;
	return false;
}

static void
publish(struct cluster *x)
{
	struct cl_object o[NODES + 1] = {{.kind = CL_CLUSTER,
	    .u.cluster = {.slots = 16, .replication = 3, .level = x->level}}};
	const struct cl_object *all[NODES + 1] = {o};
	struct cl_catalog *empty = cl_catalog_new();

	x->staying = x->dead = 0;
	for (uint32_t id = 1; id <= NODES; id++) {
		o[id] = (struct cl_object){
		    .kind = CL_MEMBER, .id = id, .u.member = x->nodes[id]};
		all[id] = &o[id];
		x->staying |= (unsigned)cl_member_stays(&x->nodes[id]) << id;
		x->dead |= (unsigned)x->nodes[id].dead << id;
	}
	x->catalog = cl_catalog_apply(empty, 1, all, NODES + 1);
	cl_catalog_unref(empty);
	cl_catalog_keep(x->catalog, x->arena);
}

/* Node 1 always stays and lives. */
static void
change_node(struct cluster *x, uint32_t id)
{
	uint64_t fate = id == 1 ? 9 : vec_below(12);

	x->nodes[id] = (struct cl_member){.zone = random_zone(),
	    .leaves = fate < 2,
	    .witness = fate == 2,
	    .dead = fate == 3};
}

static struct cluster
random_cluster(void)
{
	struct cluster x = {.arena = vec_arena(), .voters = 2, .leader = 1};

	/* Below CL_FEATURE_RANGED_PLACEMENTS a placement is on the ring. */
	x.level = vec_below(8) ? CL_LEVEL_9 : CL_LEVEL_2;
	for (uint32_t id = 1; id <= NODES; id++)
		change_node(&x, id);
	publish(&x);
	return x;
}

/* ---- tables ---- */

static struct cl_placement
random_options(struct arena *a)
{
	struct cl_placement p = {.id = CL_PLACEMENT_DEFAULT,
	    .kind = CL_PLACE_REPLICATION,
	    .replication = 1 + (uint32_t)vec_below(6)};

	for (uint64_t n = vec_below(2) * vec_below(6); n; n--) {
		struct str zone = random_zone();

		if (zone.len && !cl_zones_have(p.zones, zone))
			p.zones = cl_zones_add(a, p.zones, zone);
	}
	if (vec_below(2))
		p.leader_zone = random_zone();
	return p;
}

/* Such a group cannot move, so it is not sent away from its dead nodes. */
static bool
lacks_quorum(const struct cluster *x, const struct cl_slot_map *group)
{
	uint32_t ids[CL_COPIES_MAX], n = cl_slot_from(group, ids);

	return size(set_of(ids, n) & x->dead) * 2 >= n;
}

static bool
can_move(const struct cluster *x, const struct cl_placement *p)
{
	for (uint32_t g = 0; g < p->n_slots; g++)
		if (lacks_quorum(x, &p->slots[g]))
			return false;
	return true;
}

static unsigned
holders(const struct cl_placement *p)
{
	unsigned set = 0;

	for (uint32_t g = 0; g < p->n_slots; g++)
		set |= set_of(p->slots[g].members, p->slots[g].n);
	return set;
}

static void
check_groups(const struct cluster *x, const struct cl_placement *p)
{
	unsigned usable = 0, live, leaders;
	uint32_t n = p->replication;

	for (struct str list = p->zones, zone; cl_zones_next(&list, &zone);)
		usable |= zone_nodes(x, zone) & x->staying;
	/* While its zones have no node, a placement stays where it is. */
	if (!usable && p->zones.len)
		usable = holders(p) & x->staying;
	usable = usable ? usable : x->staying;
	live = usable & ~x->dead;
	leaders = live & zone_nodes(x, p->leader_zone);
	leaders = leaders ? leaders : live ? live : usable;
	n = n < size(usable) ? n : size(usable);
	for (uint32_t g = 0; g < p->n_slots; g++) {
		uint32_t ids[CL_COPIES_MAX];
		unsigned set = set_of(ids, cl_slot_to(&p->slots[g], ids));

		CHECK(size(set) == n && !(set & ~usable));
		if (lacks_quorum(x, &p->slots[g]))
			continue;
		CHECK(!(set & x->dead) || !(live & ~set));
		CHECK(leaders >> ids[0] & 1);
		CHECK(survives(x, set) || !could_survive(x, usable, n));
		CHECK(survives(x, set) ==
		      cl_quorum_outlasts_zone(x->catalog, ids, size(set)));
	}
}

/* Targets are final at once, with two exceptions. A group without a quorum
 * counts as moving once its leader has changed, and may then get other targets.
 * On a ring, the order in which dead nodes are replaced depends on the present
 * replicas. */
static void
check_stable(const struct cluster *x, struct cl_placement *p)
{
	bool final = can_move(x, p) && (p->ranged || size(x->dead) < 2);

	for (uint32_t n = 0; cl_placement_follow(x->arena, x->catalog, p); n++)
		MUST(!final && n < p->n_slots);
}

static void
change_something(struct cluster *x, struct cl_placement *p)
{
	struct cl_placement options = random_options(x->arena);

	if (p->former && vec_below(2)) {
		cl_placement_call_back(x->arena, x->catalog, p);
	} else if (!p->former && !vec_below(3)) {
		cl_placement_send(x->arena, x->catalog, p, &options);
	} else {
		change_node(x, 1 + (uint32_t)vec_below(NODES));
		publish(x);
		(void)cl_placement_want_groups(x->catalog, p,
		    cl_placement_groups_to_spread(x->catalog, p));
		(void)cl_placement_follow(x->arena, x->catalog, p);
	}
	while (p->splits_to) {
		cl_placement_split(x->arena, p);
		cl_placement_go_on(x->arena, x->catalog, p);
	}
}

static void
groups_obey_their_options_and_survive_a_zone_if_any_choice_does(void)
{
	for (int round = 0; round < ROUNDS; round++) {
		struct cluster x = random_cluster();
		struct cl_placement p = random_options(x.arena);

		cl_placement_create(x.arena, x.catalog, &p);
		for (int step = 0; step < 10; step++) {
			check_groups(&x, &p);
			if (vec_below(2) && can_move(&x, &p))
				cl_placement_settle(x.arena, &p);
			check_stable(&x, &p);
			change_something(&x, &p);
		}
	}
}

/* ---- the catalog ---- */

static enum cl_candidacy
candidacy(const void *arg, uint32_t id)
{
	const struct cluster *x = arg;
	bool down = (x->down | x->dead) >> id & 1;

	if (id == x->leader)
		return CL_VOTER_LEADS;
	if (x->voters >> id & 1)
		return down ? CL_VOTER_DOWN : CL_VOTER_UP;
	return down ? CL_NONVOTER_DOWN : CL_NONVOTER_UP;
}

static unsigned
choose(const struct cluster *x)
{
	uint32_t ids[VOTERS];

	return set_of(
	    ids, cl_voters_choose(x->catalog, candidacy, x, VOTERS, ids));
}

/* Changes one voter at a time, as a leader does, and recomputes the target. */
static void
converge(struct cluster *x)
{
	unsigned want;

	for (unsigned steps = 0; (want = choose(x)) != x->voters; steps++) {
		unsigned add = want & ~x->voters, drop = x->voters & ~want;
		unsigned next = add && (!drop || size(x->voters) <= size(want))
				    ? add
				    : drop;

		MUST(steps < 2 * VOTERS);
		x->voters ^= next & -next;
	}
}

static void
check_voters(struct cluster x)
{
	unsigned live = x.staying & ~x.dead;
	uint32_t best = VOTERS;

	while (best && !could_survive(&x, live, best))
		best--;
	CHECK(!(x.voters & ~x.staying));
	CHECK(!best || (survives(&x, x.voters) && size(x.voters) == best));
	CHECK(best || size(x.voters & live) == VOTERS || !(live & ~x.voters));
	/* Neither an outage nor another leader changes them. */
	for (x.leader = 1; x.leader <= NODES; x.leader++) {
		x.down = (unsigned)vec_u64();
		if ((x.voters & live) >> x.leader & 1)
			CHECK(choose(&x) == x.voters);
	}
}

static void
voters_are_the_most_that_survive_a_zone_and_do_not_flap(void)
{
	for (int round = 0; round < ROUNDS; round++) {
		struct cluster x = random_cluster();

		for (int step = 0; step < 10; step++) {
			x.down = (unsigned)vec_u64();
			x.down &= (unsigned)vec_u64();
			converge(&x);
			x.down = 0;
			converge(&x);
			check_voters(x);
			change_node(&x, 1 + (uint32_t)vec_below(NODES));
			publish(&x);
		}
	}
}

static void
five_voters_become_three_only_while_those_are_up(void)
{
	struct cluster x = {.arena = vec_arena(), .voters = 0x3e, .leader = 1};

	for (uint32_t id = 1; id <= NODES; id++)
		x.nodes[id].zone = str_of(&"-abcaaaaa"[id], 1);
	publish(&x);
	CHECK(choose(&x) == 0x0e);
	x.down = 1u << 2;
	CHECK(choose(&x) == 0x3e);
}

static void
zone_options_keep_their_encoding(void)
{
	struct arena *a = vec_arena();
	struct cl_placement former = {.kind = CL_PLACE_CLUSTER,
	    .zones = cl_zones_add(a, STR_NONE, STR("c")),
	    .leader_zone = STR("c")};
	struct cl_object back, o = {.kind = CL_PLACEMENT, .id = 2};
	struct buf b;

	o.u.placement = (struct cl_placement){.kind = CL_PLACE_CLUSTER,
	    .zones = cl_zones_add(a, former.zones, STR("a")),
	    .leader_zone = STR("a"),
	    .former = &former};
	buf_init(&b, a);
	cl_object_encode(&b, &o);
	GOLDEN(&b, "83 010000 00 00 010000 7d00 04 61006300 7e00 01 61 "
		   "7f00 02 6300 800100 01 63 00");
	CHECK(cl_object_level(&o) == CL_LEVEL_9);
	MUST(!cl_object_decode(a, CL_PLACEMENT, 2, buf_view(&b), &back));
	CHECK(cl_placement_same_wish(&back.u.placement, &o.u.placement));
	CHECK(cl_placement_same_wish(back.u.placement.former, &former));
	CHECK(!cl_placement_same_wish(&back.u.placement, &former));
	vec_hostile_object(CL_PLACEMENT, buf_view(&b));
}

CU_MAIN("zones",
    {"groups_obey_their_options_and_survive_a_zone_if_any_choice_does",
	groups_obey_their_options_and_survive_a_zone_if_any_choice_does},
    {"voters_are_the_most_that_survive_a_zone_and_do_not_flap",
	voters_are_the_most_that_survive_a_zone_and_do_not_flap},
    {"five_voters_become_three_only_while_those_are_up",
	five_voters_become_three_only_while_those_are_up},
    {"zone_options_keep_their_encoding", zone_options_keep_their_encoding})
