#include "cluster/catalog.h"
#include "cluster/t/vec.h"

#define SLOTS       256
#define MEMBERS_MAX 101

/* A cluster of members 1..n. */
static struct cl_catalog *
cluster_of(uint32_t n, uint32_t replication)
{
	struct arena *a = arena_new(NULL, "members");
	struct cl_object *o = NEW_N(a, struct cl_object, n + 1);
	const struct cl_object **v = NEW_N(a, const struct cl_object *, n + 1);
	struct cl_catalog *none = cl_catalog_new(), *c;

	o[0].kind = CL_CLUSTER;
	o[0].u.cluster.slots = SLOTS;
	o[0].u.cluster.replication = replication;
	v[0] = &o[0];
	for (uint32_t i = 1; i <= n; i++) {
		o[i].kind = CL_MEMBER;
		o[i].id = i;
		v[i] = &o[i];
	}
	c = cl_catalog_apply(none, 1, v, n + 1);
	cl_catalog_unref(none);
	arena_free(a);
	return c;
}

static const struct cl_placement by_cluster = {
    .id = 1, .kind = CL_PLACE_CLUSTER};

static struct cl_placement
by_number(uint32_t copies)
{
	return (struct cl_placement){
	    .id = 2, .kind = CL_PLACE_REPLICATION, .replication = copies};
}

/* Assigned in the arena of the running case. */
static struct cl_placement
assigned(struct cl_placement p, uint32_t members, uint32_t replication)
{
	struct cl_catalog *c = cluster_of(members, replication);

	cl_placement_assign(vec_arena(), c, &p);
	cl_catalog_unref(c);
	return p;
}

static void
slots_are_handed_out_in_the_placements_number_of_copies(void)
{
	struct cl_placement p = assigned(by_cluster, 5, 3);

	MUST(p.n_slots == SLOTS);
	for (uint32_t s = 0; s < SLOTS; s++)
		CHECK(p.slots[s].n == 3 && p.slots[s].epoch == 1);
	p = assigned(by_number(2), 5, 3);
	for (uint32_t s = 0; s < SLOTS; s++)
		CHECK(p.slots[s].n == 2);
	/* More copies than members: all of them. */
	p = assigned(by_number(9), 5, 3);
	for (uint32_t s = 0; s < SLOTS; s++)
		CHECK(p.slots[s].n == 5);
	p = assigned(by_cluster, 1, 3);
	for (uint32_t s = 0; s < SLOTS; s++)
		CHECK(p.slots[s].n == 1 && p.slots[s].members[0] == 1);
}

static void
leaders_are_as_many_as_fair(void)
{
	for (uint32_t n = 2; n <= 12; n++) {
		struct cl_placement p = assigned(by_cluster, n, 3);
		unsigned leads[33] = {0};

		for (uint32_t s = 0; s < SLOTS; s++)
			leads[p.slots[s].members[0]]++;
		for (uint32_t m = 1; m <= n; m++) {
			CHECK(leads[m] >= SLOTS / n - 1);
			CHECK(leads[m] <= SLOTS / n + 2);
		}
	}
}

/* Also with few slots for each; and others seldom change places when one joins.
 */
static void
copies_are_about_as_many_as_fair(void)
{
	static struct cl_slot_map was[SLOTS];
	unsigned moved = 0, shares = 0;

	for (uint32_t n = 3; n <= MEMBERS_MAX; n++) {
		struct cl_placement p = assigned(by_cluster, n, 3);
		unsigned held[MEMBERS_MAX + 1] = {0};

		for (uint32_t s = 0; s < SLOTS; s++)
			for (unsigned i = 0; i < 3; i++) {
				uint32_t m = p.slots[s].members[i];

				held[m]++;
				moved += n > 3 && !cl_slot_has(&was[s], m);
			}
		/* A small one moves as little as it can instead. */
		for (uint32_t m = 1; n > 20 && m <= n; m++)
			CHECK(held[m] <= SLOTS * 3 * 5 / (n * 4) + 1);
		shares += n > 3 ? SLOTS * 3 / n : 0;
		memcpy(was, p.slots, sizeof was);
	}
	CHECK(moved < shares * 5 / 4);
}

static void
balancing_keeps_the_rings_copies_and_most_of_its_leaders(void)
{
	struct cl_ring_member m[5];
	struct cl_placement p = assigned(by_cluster, 5, 3);
	struct arena *a = arena_new(NULL, "ring");
	struct cl_ring *r;
	unsigned moved = 0;

	for (uint32_t i = 0; i < 5; i++)
		m[i] = (struct cl_ring_member){i + 1, STR_NONE, CL_VNODES};
	r = cl_ring_new(a, m, 5);
	for (uint16_t s = 0; s < SLOTS; s++) {
		uint32_t ring[CL_COPIES_MAX], sum = 0;

		MUST(cl_ring_slot(r, s, SLOTS, 3, ring) == 3);
		for (unsigned i = 0; i < 3; i++)
			sum += 1u << ring[i];
		for (unsigned i = 0; i < 3; i++)
			sum -= 1u << p.slots[s].members[i];
		CHECK(sum == 0);
		moved += ring[0] != p.slots[s].members[0];
	}
	CHECK(moved < SLOTS / 8);
	arena_free(a);
}

static void
pins_are_rotated_by_slot(void)
{
	static const uint32_t pins[] = {2, 5, 9};
	struct cl_placement p = assigned(
	    (struct cl_placement){
		.id = 3, .kind = CL_PLACE_PINS, .n_pins = 3, .pins = pins},
	    1, 1);

	MUST(p.n_slots == SLOTS);
	for (uint32_t s = 0; s < SLOTS; s++) {
		CHECK(p.slots[s].n == 3 && p.slots[s].epoch == 1);
		for (uint32_t i = 0; i < 3; i++)
			CHECK(p.slots[s].members[i] == pins[(s + i) % 3]);
	}
}

static void
the_catalogs_placement_has_one_slot(void)
{
	static const uint32_t pins[] = {4};
	struct cl_placement p =
	    assigned((struct cl_placement){.id = CL_PLACEMENT_CATALOG,
			 .kind = CL_PLACE_PINS,
			 .n_pins = 1,
			 .pins = pins},
		1, 1);

	CHECK(p.n_slots == 1 && p.slots[0].n == 1);
	CHECK(p.slots[0].members[0] == 4);
}

/* ---- following the members ---- */

static struct arena *mem; /* of the running case */

/* Members that are there; and of those, who leaves. */
struct cast {
	uint32_t members, leaving; /* bit i: member i + 1 */
	uint32_t replication;
};

static struct cl_catalog *
catalog_of(const struct cast *k)
{
	static struct cl_object o[34];
	const struct cl_object *v[34];
	struct cl_catalog *none = cl_catalog_new(), *c;
	size_t n = 1;

	memset(o, 0, sizeof o);
	o[0].kind = CL_CLUSTER;
	o[0].u.cluster.slots = SLOTS;
	o[0].u.cluster.replication = k->replication;
	for (uint32_t i = 0; i < 32; i++) {
		if (!(k->members >> i & 1))
			continue;
		o[n].kind = CL_MEMBER;
		o[n].id = i + 1;
		o[n++].u.member.leaves = k->leaving >> i & 1;
	}
	o[n].kind = CL_TABLE;
	o[n].id = CL_ID_FIRST;
	o[n].u.table.placement = by_cluster.id;
	o[n++].u.table.next_column = 1;
	for (size_t i = 0; i < n; i++)
		v[i] = &o[i];
	c = cl_catalog_apply(none, 1, v, n);
	cl_catalog_unref(none);
	return c;
}

static bool
follows(const struct cast *k, struct cl_placement *p)
{
	struct cl_catalog *c = catalog_of(k);
	bool moves = cl_placement_follow(mem, c, p);

	cl_catalog_unref(c);
	return moves;
}

static struct cl_placement
assigned_to(const struct cast *k)
{
	struct cl_catalog *c = catalog_of(k);
	struct cl_placement p = by_cluster;

	cl_placement_assign(mem, c, &p);
	cl_catalog_unref(c);
	return p;
}

static bool
is_among(const uint32_t *ids, uint32_t n, uint32_t id)
{
	while (n && ids[n - 1] != id)
		n--;
	return n > 0;
}

/* Whoever may have a copy stays listed; some are to have one. */
static void
check_slots(const struct cl_placement *before, const struct cl_placement *p)
{
	for (uint32_t s = 0; s < SLOTS; s++) {
		uint32_t x[CL_COPIES_MAX], y[CL_COPIES_MAX];
		uint32_t n = cl_slot_from(&before->slots[s], x);

		CHECK(p->slots[s].n <= CL_COPIES_MAX);
		CHECK(cl_slot_to(&p->slots[s], y) > 0);
		for (unsigned i = 0; i < before->slots[s].n; i++)
			CHECK(cl_slot_has(
			    &p->slots[s], before->slots[s].members[i]));
		CHECK(cl_slot_from(&p->slots[s], y) == n);
		for (uint32_t i = 0; i < n; i++)
			CHECK(cl_slot_has(&p->slots[s], x[i]));
		/* Who is yet to come leads nothing. */
		CHECK(is_among(x, n, cl_slot_leader(&p->slots[s])));
	}
}

static bool
is_same(const struct cl_placement *x, const struct cl_placement *y)
{
	for (uint32_t s = 0; s < SLOTS; s++) {
		if (x->slots[s].n != y->slots[s].n ||
		    x->slots[s].members[0] != y->slots[s].members[0])
			return false;
		for (unsigned i = 0; i < x->slots[s].n; i++)
			if (!cl_slot_has(&y->slots[s], x->slots[s].members[i]))
				return false;
	}
	return true;
}

static void
one_node_more_or_less_moves_its_share(void)
{
	mem = vec_arena();
	for (unsigned n = 3; n < 12; n++) {
		struct cast k = {(1u << n) - 1, 0, 3};
		struct cl_placement p = assigned_to(&k);
		unsigned copies = 0;

		CHECK(!follows(&k, &p));
		k.members |= 1u << n;
		MUST(follows(&k, &p));
		for (uint32_t s = 0; s < SLOTS; s++)
			for (unsigned i = 0; i < p.slots[s].n; i++)
				copies += !(p.slots[s].from >> i & 1) &&
					  p.slots[s].to;
		/* 3 copies of each slot, over n + 1 nodes, and some luck. */
		CHECK(copies > 3 * SLOTS / (n + 1) / 2);
		CHECK(copies < 3 * SLOTS / (n + 1) * 3 / 2);
	}
}

static void
wherever_they_are_on_their_way_to_copies_end_where_the_members_are(void)
{
	struct cast k = {7, 0, 3};
	struct cl_placement p, want;

	mem = vec_arena();
	p = assigned_to(&k);
	for (unsigned i = 0; i < 300; i++) {
		struct cl_placement before = p;
		uint32_t x = 1u << (unsigned)vec_below(24);

		/* Never without anybody who stays. */
		if (!(k.members & x))
			k.members |= x;
		else if ((k.members & ~k.leaving) != x)
			k.leaving ^= x;
		k.replication = 1 + (unsigned)vec_below(CL_COPIES_MAX);
		if (follows(&k, &p))
			check_slots(&before, &p);
		if ((unsigned)vec_below(4))
			continue;
		/* Left alone it gets there, by several moves if need be. */
		for (unsigned tries = 0; tries < 4; tries++) {
			cl_placement_settle(mem, &p);
			if (!follows(&k, &p))
				break;
		}
		CHECK(!cl_placement_moves(&p));
		want = assigned_to(&k);
		CHECK(is_same(&p, &want));
		k.members &= ~k.leaving;
		k.leaving = 0;
	}
}

static void
what_is_called_back_ends_where_it_was(void)
{
	static const uint32_t pins[] = {9};
	const struct cl_placement away = {
	    .kind = CL_PLACE_PINS, .n_pins = 1, .pins = pins};
	struct cast k = {0x1ff, 0, 3};
	struct cl_catalog *c = catalog_of(&k);
	struct cl_placement p, before, want;

	mem = vec_arena();
	p = before = assigned_to(&k);
	cl_placement_send(mem, c, &p, &away);
	MUST(p.former && cl_placement_moves(&p));
	CHECK(cl_placement_same_wish(&p, &away));
	CHECK(cl_placement_same_wish(p.former, &before));
	/* Meanwhile the cluster changes: it goes where it would be now. */
	k.replication = 2;
	cl_catalog_unref(c);
	c = catalog_of(&k);
	cl_placement_call_back(mem, c, &p);
	CHECK(!p.former && cl_placement_same_wish(&p, &before));
	/* Some slots may have been there already. */
	CHECK(cl_slot_has(&p.slots[0], 9) && cl_placement_moves(&p));
	cl_placement_settle(mem, &p);
	want = assigned_to(&k);
	CHECK(is_same(&p, &want));
	cl_catalog_unref(c);
}

static void
only_what_is_under_way_can_be_called_back(void)
{
	struct cast k = {7, 0, 3};
	struct cl_catalog *c = catalog_of(&k);
	const struct cl_placement same = {
	    .kind = CL_PLACE_REPLICATION, .replication = 3};
	struct cl_placement p;

	mem = vec_arena();
	p = assigned_to(&k);
	cl_placement_send(mem, c, &p, &same);
	CHECK(!p.former && !cl_placement_moves(&p));
	/* On the way to groups of its own it is, ... */
	cl_placement_continue(mem, &p);
	cl_placement_send(mem, c, &p, &by_cluster);
	CHECK(p.former && !cl_placement_moves(&p));
	cl_placement_arrive(&p);
	CHECK(!p.former);
	/* ... and until its rows are there. */
	cl_placement_continue(mem, &p);
	cl_placement_send(mem, c, &p,
	    &(struct cl_placement){
		.kind = CL_PLACE_REPLICATION, .replication = 1});
	cl_placement_arrive(&p);
	CHECK(p.former != NULL);
	cl_placement_settle(mem, &p);
	CHECK(!p.former);
	cl_catalog_unref(c);
}

CU_MAIN("placement",
    {"slots_are_handed_out_in_the_placements_number_of_copies",
	slots_are_handed_out_in_the_placements_number_of_copies},
    {"leaders_are_as_many_as_fair", leaders_are_as_many_as_fair},
    {"copies_are_about_as_many_as_fair", copies_are_about_as_many_as_fair},
    {"balancing_keeps_the_rings_copies_and_most_of_its_leaders",
	balancing_keeps_the_rings_copies_and_most_of_its_leaders},
    {"pins_are_rotated_by_slot", pins_are_rotated_by_slot},
    {"the_catalogs_placement_has_one_slot",
	the_catalogs_placement_has_one_slot},
    {"one_node_more_or_less_moves_its_share",
	one_node_more_or_less_moves_its_share},
    {"wherever_they_are_on_their_way_to_copies_end_where_the_members_are",
	wherever_they_are_on_their_way_to_copies_end_where_the_members_are},
    {"what_is_called_back_ends_where_it_was",
	what_is_called_back_ends_where_it_was},
    {"only_what_is_under_way_can_be_called_back",
	only_what_is_under_way_can_be_called_back})
