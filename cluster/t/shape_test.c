/* Ranges of slots, the choice of replicas, and the catalog's side of splits. */
#include "cluster/adoption.h"
#include "cluster/merge.h"
#include "cluster/shape.h"
#include "cluster/t/vec.h"

#define SLOTS     256u
#define NODES_MAX 12u
#define FIRST_NEW 20u /* the next placement id */

static struct cl_placement
ranged(uint32_t groups)
{
	return (struct cl_placement){.id = CL_PLACEMENT_DEFAULT,
	    .kind = CL_PLACE_CLUSTER,
	    .ranged = true,
	    .n_slots = groups};
}

static void
every_slot_has_one_group_whose_range_contains_it(void)
{
	for (uint32_t n = 1; n <= SLOTS; n++) {
		struct cl_placement p = ranged(n);
		uint32_t covered = 0;

		for (uint16_t slot = 0; slot < SLOTS; slot++) {
			uint16_t field = cl_key_slot(&p, slot, SLOTS);
			uint16_t group = cl_group_of(field, n);

			MUST(group < n);
			MUST(cl_span_has(cl_group_span(&p, group), field));
			MUST(cl_slot_number(field, SLOTS) == slot);
		}
		for (uint32_t group = 0; group < n; group++) {
			struct cl_span s = cl_group_span(&p, (uint16_t)group);

			covered += s.last - s.first + 1u;
		}
		CHECK(covered == CL_SLOT_INTERLEAVED);
	}
}

static void
a_split_halves_the_parent_and_changes_no_other_group(void)
{
	for (uint32_t n = 1; n < CL_SLOTS_MAX; n++) {
		struct cl_placement before = ranged(n), after = ranged(n + 1);
		uint16_t parent = cl_split_parent(n);
		uint16_t other = (uint16_t)vec_below(n);
		uint16_t id = cl_range_id(&before, parent);
		struct cl_span whole = cl_range_span(id);
		struct cl_span lower = cl_group_span(&after, parent);
		struct cl_span upper = cl_group_span(&after, (uint16_t)n);

		MUST(whole.first == lower.first && whole.last == upper.last);
		MUST(lower.last + 1 == upper.first);
		MUST(lower.last - lower.first == upper.last - upper.first);
		MUST(cl_range_half(id, false) == cl_range_id(&after, parent));
		MUST(cl_range_half(id, true) ==
		     cl_range_id(&after, (uint16_t)n));
		MUST(other == parent ||
		     cl_range_id(&before, other) == cl_range_id(&after, other));
	}
}

/* They are in stored keys and in messages. */
static void
slot_fields_and_range_ids_keep_their_values(void)
{
	struct cl_placement p = ranged(3), plain = {.n_slots = SLOTS};

	CHECK(cl_key_slot(&p, 0, SLOTS) == 0x8000);
	CHECK(cl_key_slot(&p, 255, SLOTS) == 0xff80);
	CHECK(cl_key_slot(&p, 1, 4) == 0xa000);
	CHECK(cl_key_slot(&plain, 255, SLOTS) == 255);
	CHECK(cl_group_of(0xa000, 3) == 2 && cl_group_of(0xff80, 3) == 1);
	CHECK(cl_range_id(&p, 0) == 0x8004 && cl_range_id(&p, 1) == 0x8003);
	CHECK(cl_range_id(&plain, 7) == 7);
	CHECK(!cl_span_has(cl_range_span(0x8000), 0x8000));
	CHECK(!cl_span_has(cl_range_span(0xa000), 0x8000));
}

static void
a_splitting_placement_keeps_its_encoding(void)
{
	const struct cl_slot_map map = {.epoch = 1, .n = 1, .members = {7}};
	struct cl_object o = {.kind = CL_PLACEMENT, .id = 1}, back;
	struct buf b;

	o.u.placement = ranged(1);
	o.u.placement.slots = &map;
	o.u.placement.splits_to = 8;
	buf_init(&b, vec_arena());
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 01 00 00 01 01 01 07 3d00 3e0008 00");
	CHECK(cl_object_level(&o) == CL_FEATURE_RANGED_PLACEMENTS);
	o.u.placement.former = &(struct cl_placement){.kind = CL_PLACE_CLUSTER};
	b.len = 0;
	cl_object_encode(&b, &o);
	MUST(!cl_object_decode(b.arena, CL_PLACEMENT, 1, buf_view(&b), &back));
	CHECK(back.u.placement.ranged && back.u.placement.splits_to == 8 &&
	      back.u.placement.former);
}

/* ---- replicas ---- */

/* Nodes 1 to n, in turn in so many zones (0: none). */
static struct cl_catalog *
cluster_of(struct arena *a, uint32_t n, uint32_t replication, uint32_t zones)
{
	struct cl_object *o = NEW_N(a, struct cl_object, n + 1);
	const struct cl_object **v = NEW_N(a, const struct cl_object *, n + 1);
	struct cl_catalog *none = cl_catalog_new(), *c;

	o[0].kind = CL_CLUSTER;
	o[0].u.cluster = (struct cl_cluster){.slots = SLOTS,
	    .replication = replication,
	    .level = CL_FEATURE_SNAPSHOTS};
	v[0] = &o[0];
	for (uint32_t i = 1; i <= n; i++) {
		o[i].kind = CL_MEMBER;
		o[i].id = i;
		if (zones)
			o[i].u.member.zone =
			    str_c(arena_printf(a, "zone%u", i % zones));
		v[i] = &o[i];
	}
	c = cl_catalog_apply(none, 1, v, n + 1);
	cl_catalog_unref(none);
	cl_catalog_keep(c, a);
	return c;
}

static void
finish_splits(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	while (p->splits_to) {
		cl_placement_split(a, p);
		cl_placement_go_on(a, c, p);
	}
}

/* The most replicas of a node less the fewest; or leaders. */
static uint32_t
imbalance(const struct cl_placement *p, uint32_t nodes, bool leaders)
{
	uint32_t load[NODES_MAX + 1] = {0}, least = UINT32_MAX, most = 0;

	for (uint32_t g = 0; g < p->n_slots; g++)
		for (unsigned i = 0; i < (leaders ? 1u : p->slots[g].n); i++)
			load[p->slots[g].members[i]]++;
	for (uint32_t i = 1; i <= nodes; i++) {
		least = load[i] < least ? load[i] : least;
		most = load[i] > most ? load[i] : most;
	}
	return most - least;
}

static void
a_placement_starts_with_one_group_where_all_nodes_have_all_rows(void)
{
	static const struct {
		uint32_t nodes, replication, groups;
	} cases[] = {{1, 1, 1}, {1, 3, 1}, {3, 3, 1}, {3, 1, 8}, {4, 3, 16},
	    {6, 3, 16}, {9, 3, 32}};
	struct arena *a = vec_arena();

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct cl_placement p = ranged(0);

		cl_placement_create(a,
		    cluster_of(a, cases[i].nodes, cases[i].replication, 0), &p);
		CHECK(p.ranged && p.n_slots == cases[i].groups);
		CHECK(imbalance(&p, cases[i].nodes, false) <= 1);
		CHECK(imbalance(&p, cases[i].nodes, true) <= 2);
	}
}

static void
a_join_moves_replicas_only_to_the_new_node(void)
{
	struct arena *a = vec_arena();
	struct cl_placement p = ranged(0);

	cl_placement_create(a, cluster_of(a, 3, 3, 0), &p);
	for (uint32_t nodes = 4; nodes <= NODES_MAX; nodes++) {
		struct cl_catalog *c = cluster_of(a, nodes, 3, 0);

		if (cl_placement_want_groups(
			c, &p, cl_placement_groups_needed(c, &p)))
			finish_splits(a, c, &p);
		else
			MUST(cl_placement_follow(a, c, &p));
		for (uint32_t g = 0; g < p.n_slots; g++)
			for (unsigned i = 0; i < p.slots[g].n; i++)
				CHECK(!p.slots[g].to ||
				      p.slots[g].from >> i & 1 ||
				      p.slots[g].members[i] == nodes);
		CHECK(!cl_placement_follow(a, c, &p));
		cl_placement_settle(a, &p);
		CHECK(!cl_placement_follow(a, c, &p));
		CHECK(imbalance(&p, nodes, false) <= 1);
		CHECK(imbalance(&p, nodes, true) <= 2);
	}
}

static void
replicas_stay_in_different_zones_as_nodes_come_and_go(void)
{
	struct arena *a = vec_arena();
	struct cl_placement p = ranged(0);

	cl_placement_create(a, cluster_of(a, 5, 3, 3), &p);
	for (int step = 0; step < 40; step++) {
		uint32_t nodes = 3 + (uint32_t)vec_below(NODES_MAX - 2);
		struct cl_catalog *c = cluster_of(a, nodes, 3, 3);

		(void)cl_placement_follow(a, c, &p);
		cl_placement_settle(a, &p);
		MUST(!cl_placement_follow(a, c, &p));
		for (uint32_t g = 0; g < p.n_slots; g++) {
			const uint32_t *m = p.slots[g].members;

			MUST(p.slots[g].n == 3);
			MUST(m[0] <= nodes && m[1] <= nodes && m[2] <= nodes);
			MUST((1u << m[0] % 3 | 1u << m[1] % 3 |
				 1u << m[2] % 3) == 7);
		}
	}
}

static void
a_cancelled_move_finishes_the_split_that_may_have_begun(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = cluster_of(a, 3, 3, 0);
	const struct cl_placement one = {
	    .kind = CL_PLACE_REPLICATION, .replication = 1};
	struct cl_placement p = ranged(0);

	cl_placement_create(a, c, &p);
	cl_placement_send(a, c, &p, &one);
	MUST(p.splits_to == 8 && p.former && !p.slots[0].to);
	cl_placement_split(a, &p);
	cl_placement_call_back(a, c, &p);
	CHECK(p.splits_to == 3);
	finish_splits(a, c, &p);
	CHECK(p.n_slots == 3 && p.slots[2].epoch == CL_EPOCH_CONTINUED);
}

static void
a_cancelled_move_remembers_how_far_groups_may_have_shrunk(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = cluster_of(a, 3, 3, 0);
	const struct cl_placement one = {
	    .kind = CL_PLACE_REPLICATION, .replication = 1};
	struct cl_object o = {.kind = CL_PLACEMENT, .id = 1}, back;
	struct cl_placement *p = &o.u.placement;
	struct buf b;

	*p = ranged(0);
	cl_placement_create(a, c, p);
	CHECK(cl_placement_fewest_voters(p, 0) == 3);
	cl_placement_send(a, c, p, &one);
	finish_splits(a, c, p);
	CHECK(cl_placement_fewest_voters(p, 0) == 1);
	cl_placement_call_back(a, c, p);
	buf_init(&b, a);
	cl_object_encode(&b, &o);
	CHECK(memcmp(b.p + b.len - 4, "\x45\x00\x01\x00", 4) == 0);
	MUST(!cl_object_decode(a, CL_PLACEMENT, 1, buf_view(&b), &back));
	for (uint32_t i = 0; i < p->n_slots; i++)
		CHECK(cl_placement_fewest_voters(&back.u.placement, i) == 1);
	cl_placement_settle(a, p);
	CHECK(cl_placement_fewest_voters(p, 0) == 3 && !p->fewest);
}

/* ---- small placements ---- */

static struct cl_catalog *
with(struct arena *a, struct cl_catalog *c, struct cl_object o)
{
	const struct cl_object *changed = &o;

	c = cl_catalog_apply(c, cl_catalog_version(c) + 1, &changed, 1);
	cl_catalog_keep(c, a);
	return c;
}

static struct cl_catalog *
newest_cluster(struct arena *a, uint32_t nodes, uint32_t min_groups)
{
	struct cl_catalog *c = cluster_of(a, nodes, 3, 0);
	struct cl_object o = *cl_find(c, CL_CLUSTER, 0);

	o.u.cluster.level = CL_LEVEL_9;
	o.u.cluster.min_groups = min_groups;
	return with(a, with(a, c, o),
	    (struct cl_object){
		.kind = CL_COUNTER, .u.counter.next_placement = FIRST_NEW});
}

static struct cl_catalog *
with_table(struct arena *a, struct cl_catalog *c, uint32_t id, uint32_t in)
{
	return with(a, c,
	    (struct cl_object){.kind = CL_TABLE,
		.id = id,
		.u.table = {.id = id, .placement = in, .next_column = 1}});
}

/* Its options differ from those of the others. Its table is CL_ID_FIRST + id.
 */
static struct cl_catalog *
with_placement(struct arena *a, struct cl_catalog *c, uint32_t id)
{
	struct cl_object o = {
	    .kind = CL_PLACEMENT, .id = id, .u.placement = ranged(0)};

	o.u.placement.id = id;
	o.u.placement.leader_zone = str_c(arena_printf(a, "none%u", id));
	cl_placement_create(a, c, &o.u.placement);
	return with_table(a, with(a, c, o), CL_ID_FIRST + id, id);
}

/* The single groups of placements 1 to n, as if they were one placement's. */
static struct cl_placement
together(struct arena *a, const struct cl_catalog *c, uint32_t n)
{
	struct cl_slot_map *slots = NEW_N(a, struct cl_slot_map, n);

	for (uint32_t i = 0; i < n; i++) {
		struct cl_placement p = *cl_catalog_placement(c, i + 1);

		MUST(p.n_slots == 1);
		cl_placement_settle(a, &p);
		slots[i] = p.slots[0];
	}
	return (struct cl_placement){.n_slots = n, .slots = slots};
}

static void
more_nodes_give_a_small_placement_no_more_groups(void)
{
	struct arena *a = vec_arena();
	struct cl_placement p = ranged(0);

	cl_placement_create(a, newest_cluster(a, 3, 0), &p);
	for (uint32_t nodes = 4; nodes <= 6; nodes++) {
		struct cl_catalog *c = newest_cluster(a, nodes, 0);

		CHECK(cl_placement_groups_needed(c, &p) == 1);
		CHECK(cl_placement_groups_to_spread(c, &p) == 16);
		CHECK(!cl_placement_follow(a, c, &p));
	}
	cl_placement_create(a, newest_cluster(a, 5, 4), &p);
	CHECK(p.n_slots == 4);
}

static void
small_placements_share_the_nodes_and_the_leading(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *fresh = newest_cluster(a, 5, 0);
	struct cl_catalog *grown = newest_cluster(a, 3, 0);
	struct cl_placement all;
	struct cl_ddl *d;

	for (uint32_t id = 1; id <= 10; id++) {
		fresh = with_placement(a, fresh, id);
		grown = with_placement(a, grown, id);
	}
	all = together(a, fresh, 10);
	CHECK(imbalance(&all, 5, false) == 0 && imbalance(&all, 5, true) <= 1);
	CHECK(!cl_ddl_follow(cl_ddl_new(a, fresh)));
	for (uint32_t id = 4; id <= 5; id++)
		grown = with(
		    a, grown, (struct cl_object){.kind = CL_MEMBER, .id = id});
	d = cl_ddl_new(a, grown);
	MUST(cl_ddl_follow(d));
	all = together(a, cl_ddl_outcome(d), 10);
	CHECK(imbalance(&all, 5, false) <= 1 && imbalance(&all, 5, true) <= 2);
	CHECK(!cl_ddl_follow(d));
}

/* ---- merges ---- */

static struct cl_catalog *
changed_by(struct arena *a, struct cl_catalog *c, struct cl_ddl *d)
{
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(d, &n);

	for (size_t i = 0; i < n; i++)
		c = with(a, c, *changed[i]);
	return c;
}

/* Five nodes, and a default placement with one table and so many groups. */
static struct cl_catalog *
spread_cluster(struct arena *a, uint32_t groups, uint32_t min_groups)
{
	struct cl_catalog *c = newest_cluster(a, 5, min_groups);
	struct cl_object o = {
	    .kind = CL_PLACEMENT, .id = 1, .u.placement = ranged(groups)};

	cl_placement_assign(a, c, &o.u.placement);
	return with_table(a, with(a, c, o), CL_ID_FIRST, 1);
}

static struct cl_catalog *
merging(struct arena *a, struct cl_catalog *c)
{
	struct cl_object counter = *cl_find(c, CL_COUNTER, 0);
	struct cl_ddl *d = cl_ddl_new(a, c);

	cl_merge_begin(a, d, 1);
	counter.u.counter.next_placement++;
	return with(a, changed_by(a, c, d), counter);
}

static bool
may_merge(const struct cl_catalog *c)
{
	return cl_merge_is_possible(c, cl_catalog_placement(c, 1));
}

static void
a_merge_keeps_the_minimum_and_waits_for_adoptions(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = spread_cluster(a, 16, 4);
	struct cl_object o = *cl_find(c, CL_PLACEMENT, 1);

	MUST(may_merge(c));
	CHECK(cl_catalog_placement(merging(a, c), FIRST_NEW)->n_slots == 4);
	CHECK(!may_merge(merging(a, c)));
	CHECK(!may_merge(spread_cluster(a, 4, 4)));
	CHECK(!may_merge(spread_cluster(a, 1, 0)));
	o.id = o.u.placement.id = 2;
	CHECK(!may_merge(with_table(a, with(a, c, o), CL_ID_FIRST + 1, 2)));
	o = *cl_find(c, CL_CLUSTER, 0);
	o.u.cluster.level = CL_FEATURE_ROUTINES;
	CHECK(!may_merge(with(a, c, o)));
}

static void
a_superseded_placement_moves_to_its_target_which_stays(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = merging(a, spread_cluster(a, 8, 0));
	struct cl_object source = *cl_find(c, CL_PLACEMENT, 1);
	struct cl_placement target = *cl_catalog_placement(c, FIRST_NEW);

	MUST(target.n_slots == 1 && !cl_adoption_target(c, &target));
	CHECK(!cl_adoption_next(c, &target, &source.u.placement));
	MUST(cl_placement_follow(a, c, &source.u.placement));
	cl_placement_settle(a, &source.u.placement);
	c = with(a, c, source);
	CHECK(!cl_placement_follow(a, c, &target));
	CHECK(cl_adoption_next(c, &target, &source.u.placement) != NULL);
}

static void
a_merge_gets_a_new_target_if_the_first_changes_its_options(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = merging(a, spread_cluster(a, 8, 0));
	struct cl_object target = *cl_find(c, CL_PLACEMENT, FIRST_NEW);

	CHECK(!cl_merge_lacks_target(c, cl_catalog_placement(c, 1)));
	target.u.placement.kind = CL_PLACE_REPLICATION;
	target.u.placement.replication = 2;
	c = with(a, c, target);
	MUST(cl_merge_lacks_target(c, cl_catalog_placement(c, 1)));
	c = merging(a, c);
	CHECK(cl_adoption_target(c, cl_catalog_placement(c, 1)) ==
	      cl_catalog_placement(c, FIRST_NEW + 1));
}

static void
a_superseded_placement_keeps_its_encoding(void)
{
	static const struct cl_slot_map slot = {
	    .epoch = 1, .n = 1, .members = {7}};
	struct cl_object o = {.kind = CL_PLACEMENT, .id = 1}, back;
	struct buf b;

	o.u.placement = ranged(1);
	o.u.placement.slots = &slot;
	o.u.placement.superseded = true;
	buf_init(&b, vec_arena());
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 010000 01 010107 3d00 970100 00");
	CHECK(cl_object_level(&o) == CL_LEVEL_9);
	MUST(!cl_object_decode(b.arena, CL_PLACEMENT, 1, buf_view(&b), &back));
	CHECK(back.u.placement.superseded);
	vec_hostile_object(CL_PLACEMENT, buf_view(&b));
}

CU_MAIN("shape",
    {"a_merge_keeps_the_minimum_and_waits_for_adoptions",
	a_merge_keeps_the_minimum_and_waits_for_adoptions},
    {"a_superseded_placement_moves_to_its_target_which_stays",
	a_superseded_placement_moves_to_its_target_which_stays},
    {"a_merge_gets_a_new_target_if_the_first_changes_its_options",
	a_merge_gets_a_new_target_if_the_first_changes_its_options},
    {"a_superseded_placement_keeps_its_encoding",
	a_superseded_placement_keeps_its_encoding},
    {"more_nodes_give_a_small_placement_no_more_groups",
	more_nodes_give_a_small_placement_no_more_groups},
    {"small_placements_share_the_nodes_and_the_leading",
	small_placements_share_the_nodes_and_the_leading},
    {"a_cancelled_move_remembers_how_far_groups_may_have_shrunk",
	a_cancelled_move_remembers_how_far_groups_may_have_shrunk},
    {"every_slot_has_one_group_whose_range_contains_it",
	every_slot_has_one_group_whose_range_contains_it},
    {"a_split_halves_the_parent_and_changes_no_other_group",
	a_split_halves_the_parent_and_changes_no_other_group},
    {"slot_fields_and_range_ids_keep_their_values",
	slot_fields_and_range_ids_keep_their_values},
    {"a_splitting_placement_keeps_its_encoding",
	a_splitting_placement_keeps_its_encoding},
    {"a_placement_starts_with_one_group_where_all_nodes_have_all_rows",
	a_placement_starts_with_one_group_where_all_nodes_have_all_rows},
    {"a_join_moves_replicas_only_to_the_new_node",
	a_join_moves_replicas_only_to_the_new_node},
    {"replicas_stay_in_different_zones_as_nodes_come_and_go",
	replicas_stay_in_different_zones_as_nodes_come_and_go},
    {"a_cancelled_move_finishes_the_split_that_may_have_begun",
	a_cancelled_move_finishes_the_split_that_may_have_begun})
