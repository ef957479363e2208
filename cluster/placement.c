/* Handing out the slots of a placement, and moving them. */
#include "base/mutate.h"
#include "base/order.h"
#include "cluster/catalog.h"

#include <stdlib.h>

#include "cluster/adoption.h"
#include "cluster/carriers.h"
#include "cluster/catalog_link.h"
#include "cluster/loss.h"
#include "cluster/merge.h"
#include "cluster/shape.h"
#include "cluster/spread.h"
#include "cluster/zones.h"

/* The nodes that the placement may use, on one ring; *n: how many. */
static struct cl_ring *
ring_of(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, size_t *n)
{
	const struct cl_object *o;
	struct cl_ring_member *m = NULL;
	size_t at = 0;

	for (*n = 0; cl_each(c, CL_MEMBER, &at); ++*n)
		continue;
	m = NEW_N(a, struct cl_ring_member, *n + 1);
	*n = at = 0;
	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (cl_placement_may_use(c, p, o->id))
			m[(*n)++] = (struct cl_ring_member){
			    o->id, o->u.member.zone, CL_VNODES};
	return cl_ring_new(a, m, *n);
}

void
cl_placement_pin(struct cl_placement *p, uint32_t *pins, uint32_t n)
{
	qsort(pins, n, sizeof *pins, order_u32);
	p->kind = CL_PLACE_PINS;
	p->replication = 0;
	p->pins = pins;
	p->n_pins = n;
}

struct lead {
	uint32_t member;
	uint32_t n; /* slots it leads */
	enum { IN_LEADER_ZONE, ELSEWHERE, DEAD } rank;
	bool visited;
};

struct leads {
	struct lead *list;
	size_t n;
};

static struct lead *
lead_of(struct lead *leads, size_t *n, uint32_t member)
{
	for (size_t i = 0; i < *n; i++)
		if (leads[i].member == member)
			return &leads[i];
	leads[*n] = (struct lead){member, 0, ELSEWHERE, false};
	return &leads[(*n)++];
}

/* Lets the first of a slot's other members lead it instead that has a better
 * rank, or the same rank and at least two slots fewer; false when there is
 * none. */
static bool
hand_over(struct cl_slot_map *s, struct lead *leads, size_t *n_leads)
{
	struct lead *now = lead_of(leads, n_leads, s->members[0]);

	for (unsigned i = 1; i < s->n; i++) {
		struct lead *l = lead_of(leads, n_leads, s->members[i]);

		if (l->rank > now->rank ||
		    (l->rank == now->rank && l->n + 2 > now->n))
			continue;
		now->n--;
		l->n++;
		s->members[i] = s->members[0];
		s->members[0] = l->member;
		return true;
	}
	return false;
}

/* Passes the lead of one group from node to node, until it reaches one that
 * leads at most `most`: an augmenting path of a bipartite matching. Group 0
 * keeps its leader. */
static bool
pass_on(struct cl_slot_map *slots, uint32_t n, struct leads *all,
    struct lead *from, uint32_t most)
{
	from->visited = true;
	for (struct cl_slot_map *s = slots + 1; s < slots + n; s++)
		for (unsigned i = 1; i < s->n && s->members[0] == from->member;
		     i++) {
			struct lead *to =
			    lead_of(all->list, &all->n, s->members[i]);

			if (to->visited || to->rank != from->rank ||
			    (to->n > most && !pass_on(slots, n, all, to, most)))
				continue;
			from->n--;
			to->n++;
			s->members[i] = from->member;
			s->members[0] = to->member;
			return true;
		}
	return false;
}

/* With about one home group for each node, a second one doubles a leader's
 * load, so single hand-overs are not enough. */
static bool
even_out_homes(struct cl_slot_map *slots, uint32_t n, struct leads all)
{
	for (struct lead *l = all.list; l < all.list + all.n; l++) {
		bool uneven = false;

		for (struct lead *other = all.list; other < all.list + all.n;
		     other++) {
			other->visited = false;
			uneven |=
			    other->rank == l->rank && other->n + 2 <= l->n;
		}
		if (uneven && pass_on(slots, n, &all, l, l->n - 2))
			return true;
	}
	return false;
}

/* The ring's order makes leaders that differ by a tenth or so.  Handing over
 * only what is too much keeps most slots as the ring has them, so that a later
 * assignment after a join differs little. */
static void
balance_leaders(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, struct cl_slot_map *slots)
{
	struct lead *leads =
	    NEW_N(a, struct lead, cl_kind_count(c, CL_MEMBER) + p->n_pins);
	struct map *older = cl_spread_older(a, c, p);
	uint32_t n = p->n_slots;
	size_t n_leads = 0;
	bool moved = true;

	for (uint32_t s = 0; s < n; s++)
		for (unsigned i = 0; i < slots[s].n; i++)
			lead_of(leads, &n_leads, slots[s].members[i])->n += !i;
	for (struct lead *l = leads; l < leads + n_leads; l++) {
		const struct cl_object *o = cl_find(c, CL_MEMBER, l->member);
		const struct cl_share *share =
		    map_get(older, MAP_KEY(&l->member));

		l->n += share ? share->leads : 0;
		if (!o || (o->u.member.dead && !p->n_pins))
			l->rank = DEAD;
		else if (cl_in_leader_zone(c, p, l->member))
			l->rank = IN_LEADER_ZONE;
	}
	/* Each hand-over lowers a rank or the sum of squares: this ends. */
	while (moved) {
		moved = false;
		for (uint32_t s = p->n_slotless > 0; s < n; s++)
			moved |= hand_over(&slots[s], leads, &n_leads);
		if (!moved && p->n_slotless)
			moved = even_out_homes(
			    slots, n, (struct leads){leads, n_leads});
	}
}

static void
assign_pins(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, struct cl_slot_map *slots)
{
	ASSERT(p->n_pins && p->n_pins <= CL_COPIES_MAX);
	for (uint32_t s = 0; s < p->n_slots; s++) {
		slots[s].epoch = 1;
		slots[s].n = (uint8_t)p->n_pins;
		for (uint32_t i = 0; i < p->n_pins; i++)
			slots[s].members[i] = p->pins[(s + i) % p->n_pins];
	}
	if (p->n_slotless)
		slots[0] = p->slots[0];
	if (p->leader_zone.len)
		balance_leaders(a, c, p, slots);
}

/* With few slots for each member some would get twice their share by chance.  A
 * quarter more is let pass: a smaller limit is met by many, and then a join
 * moves copies between others.  One of these may be down, and waited for; so a
 * small cluster does without. */
#define FEW_MEMBERS 20u

static uint32_t
fair_share(size_t slots, size_t copies, size_t members)
{
	return (
	    uint32_t)((slots * copies * 5 + members * 4 - 1) / (members * 4));
}

/* What was asked for stays in the catalog. */
static uint32_t
copies_of(const struct cl_catalog *c, const struct cl_placement *p)
{
	uint32_t copies = p->kind == CL_PLACE_CLUSTER
			      ? cl_catalog_cluster(c)->replication
			      : p->replication;

	ASSERT(copies);
	return copies < CL_COPIES_MAX ? copies : CL_COPIES_MAX;
}

/* Starts from the replicas that `base` lists; returns whether they stay. */
static bool
spread_from(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, struct cl_slot_map *slots,
    uint32_t (*base)(const struct cl_slot_map *s, uint32_t *out))
{
	const struct cl_slot_map *before;
	bool same = true;

	for (uint32_t s = 0; s < p->n_slots; s++) {
		slots[s] = (struct cl_slot_map){.epoch = 1};
		if (p->slots)
			slots[s].n =
			    (uint8_t)base(&p->slots[s], slots[s].members);
	}
	before = arena_dup(a, slots, p->n_slots * sizeof *slots);
	cl_spread(a, c, p, copies_of(c, p), slots);
	for (uint32_t s = 0; s < p->n_slots; s++)
		same &= slots[s].n == before[s].n &&
			memcmp(slots[s].members, before[s].members,
			    sizeof slots[s].members) == 0;
	return same;
}

/* A move keeps its targets while they are right. Otherwise the choice starts
 * from the replicas before the move, so that cancelling returns to them. */
static void
assign_ranges(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, struct cl_slot_map *slots)
{
	if (!spread_from(a, c, p, slots, cl_slot_to))
		(void)spread_from(a, c, p, slots, cl_slot_from);
	balance_leaders(a, c, p, slots);
}

static void
assign_ring(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, struct cl_slot_map *slots)
{
	size_t members, copies = copies_of(c, p);
	struct cl_ring *ring = ring_of(a, c, p, &members);

	if (members > FEW_MEMBERS)
		cl_ring_limit(ring, fair_share(p->n_slots, copies, members));
	for (uint32_t s = 0; s < p->n_slots; s++) {
		slots[s].epoch = 1;
		slots[s].n = (uint8_t)cl_ring_slot(
		    ring, (uint16_t)s, p->n_slots, copies, slots[s].members);
		ASSERT(slots[s].n);
	}
	/* The ring knows neither dead nodes nor the leader zone. */
	cl_spread(a, c, p, (uint32_t)copies, slots);
	balance_leaders(a, c, p, slots);
}

/* A placement whose tables are to be adopted goes to the nodes of the groups
 * that will take them. */
static void
assign_as(const struct cl_placement *target, const struct cl_placement *p,
    struct cl_slot_map *slots)
{
	for (uint32_t s = 0; s < p->n_slots; s++) {
		uint16_t to = cl_adopting_group(target, p, (uint16_t)s);

		slots[s].epoch = 1;
		slots[s].n =
		    (uint8_t)cl_slot_to(&target->slots[to], slots[s].members);
	}
}

static void
assign_hashed(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	const struct cl_placement *target =
	    p->ranged && p->slots ? cl_adoption_target(c, p) : NULL;
	struct cl_slot_map *slots;

	ASSERT(cluster);
	if (!p->ranged)
		p->n_slots = p->id == CL_PLACEMENT_CATALOG ? 1 : cluster->slots;
	slots = NEW_N(a, struct cl_slot_map, p->n_slots);
	if (target && cl_hash_groups(p) >= cl_hash_groups(target))
		assign_as(target, p, slots);
	else if (p->kind == CL_PLACE_PINS)
		assign_pins(a, c, p, slots);
	else if (p->ranged)
		assign_ranges(a, c, p, slots);
	else
		assign_ring(a, c, p, slots);
	p->slots = slots;
}

/* Spreads the slotless home groups around group 0, which has its nodes in
 * `slots`. */
static void
assign_homes(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, struct cl_slot_map *slots)
{
	struct cl_slot_map *now =
	    NEW_N(a, struct cl_slot_map, p->n_slotless + 1);
	struct cl_slot_map *wanted =
	    NEW_N(a, struct cl_slot_map, p->n_slotless + 1);
	uint32_t *groups = NEW_N(a, uint32_t, p->n_slotless), n = 0;
	struct cl_placement homes = *p;

	now[0] = slots[0];
	for (uint32_t i = 0; i < p->n_slotless; i++)
		if (!cl_is_carrier(p, p->slotless[i])) {
			groups[n++] = p->slotless[i];
			now[n] = p->slots[p->slotless[i]];
		}
	homes.slots = now;
	homes.n_slots = n + 1;
	homes.n_slotless = n;
	if (p->kind == CL_PLACE_PINS)
		assign_pins(a, c, &homes, wanted);
	else
		assign_ranges(a, c, &homes, wanted);
	for (uint32_t i = 0; i < n; i++)
		slots[groups[i]] = wanted[i + 1];
}

/* A carrier does not move only to change its leader. */
static void
assign_carrier(
    const struct cl_placement *p, uint32_t group, struct cl_slot_map *slots)
{
	uint32_t home = p->slots[group].follows - 1;
	const struct cl_slot_map *beside =
	    &slots[cl_is_carrier(p, home) ? 0 : home];

	slots[group].epoch = 1;
	slots[group].n =
	    (uint8_t)cl_slot_to(&p->slots[group], slots[group].members);
	if (!cl_same_nodes(&slots[group], beside))
		slots[group] = *beside;
}

/* The groups with slots and the home groups are spread separately, since either
 * kind may hold all the rows. */
void
cl_placement_assign(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	struct cl_placement hashed = *p;
	struct cl_slot_map *slots;

	if (!p->n_slotless) {
		assign_hashed(a, c, p);
		return;
	}
	hashed.slots = slots = NEW_N(a, struct cl_slot_map, p->n_slots);
	hashed.n_slots = cl_hash_groups(p);
	hashed.n_slotless = 0;
	for (uint32_t i = 0; i < hashed.n_slots; i++)
		slots[i] = p->slots[cl_group_at(p, (uint16_t)i)];
	assign_hashed(a, c, &hashed);
	for (uint32_t i = 0; i < hashed.n_slots; i++)
		slots[cl_group_at(p, (uint16_t)i)] = hashed.slots[i];
	assign_homes(a, c, p, slots);
	for (uint32_t i = 0; i < p->n_slotless; i++)
		if (cl_is_carrier(p, p->slotless[i]))
			assign_carrier(p, p->slotless[i], slots);
	p->slots = slots;
}

void
cl_placement_create(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	p->ranged = cl_has_level(c, CL_FEATURE_RANGED_PLACEMENTS);
	p->n_slots = p->ranged ? cl_placement_groups_needed(c, p) : 0;
	p->n_slotless = 0;
	p->slots = NULL;
	cl_placement_assign(a, c, p);
}

/* With fewer, rounding alone could give a node half as much again as its share
 * of the leaders. */
#define GROUPS_PER_NODE 2.5

uint32_t
cl_groups_for_nodes(uint32_t nodes)
{
	uint32_t groups = 1;

	while (nodes > 1 && groups < nodes * GROUPS_PER_NODE &&
	       groups < CL_SLOTS_MAX)
		groups *= 2;
	return groups;
}

uint32_t
cl_placement_groups_to_spread(
    const struct cl_catalog *c, const struct cl_placement *p)
{
	uint32_t nodes = 0, groups = 1, slots = cl_catalog_cluster(c)->slots;
	const struct cl_object *o;

	/* The replacement of a dead node is no reason for more groups. */
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		nodes += !o->u.member.dead && cl_placement_may_use(c, p, o->id);
	if (p->kind != CL_PLACE_PINS && copies_of(c, p) < nodes)
		groups = cl_groups_for_nodes(nodes);
	return groups < slots ? groups : slots;
}

uint32_t
cl_placement_groups_needed(
    const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	const struct cl_placement *target = cl_adoption_target(c, p);
	uint32_t groups = 1;

	/* Nodes of earlier releases do not spread a placement for its size. */
	if (cluster->level < CL_FEATURE_SHARD_MERGES)
		groups = cl_placement_groups_to_spread(c, p);
	if (target && groups < cl_hash_groups(target))
		groups = cl_hash_groups(target);
	if (groups < cluster->min_groups)
		groups = cluster->min_groups;
	return groups < cluster->slots ? groups : cluster->slots;
}

/* ---- moving ---- */

static uint32_t
listed(const struct cl_slot_map *s, uint16_t bits, uint32_t *out)
{
	uint32_t n = 0;

	for (unsigned i = 0; i < s->n; i++)
		if (!bits || (bits >> i & 1))
			out[n++] = s->members[i];
	return n;
}

bool
cl_slot_has(const struct cl_slot_map *s, uint32_t member)
{
	for (unsigned i = 0; i < s->n; i++)
		if (s->members[i] == member)
			return true;
	return false;
}

bool
cl_placement_has(const struct cl_placement *p, uint32_t member)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (cl_slot_has(&p->slots[i], member))
			return true;
	return false;
}

uint32_t
cl_slot_from(const struct cl_slot_map *s, uint32_t *out)
{
	return listed(s, s->from, out);
}

uint32_t
cl_slot_to(const struct cl_slot_map *s, uint32_t *out)
{
	return listed(s, s->to, out);
}

bool
cl_placement_counts(
    const struct cl_placement *p, uint32_t slot, uint32_t member)
{
	const struct cl_slot_map *s = &p->slots[slot];
	uint32_t whole[CL_COPIES_MAX],
	    n = listed(s, p->finalized ? s->to : s->from, whole);

	while (n && whole[n - 1] != member)
		n--;
	return n > 0;
}

uint32_t
cl_slot_leader(const struct cl_slot_map *s)
{
	uint32_t before[CL_COPIES_MAX];

	return cl_slot_from(s, before) ? before[0] : 0;
}

/* The member's place in the slot, which is made for it. */
static unsigned
place_of(struct cl_slot_map *s, uint32_t member)
{
	unsigned at = 0;

	while (at < s->n && s->members[at] != member)
		at++;
	ASSERT(at < CL_COPIES_MAX);
	if (at == s->n)
		s->members[s->n++] = member;
	return at;
}

/* Of those to come as many as there is room for beside all that are listed.
 * The others come once these are there; until then some of the old ones stay
 * for them. */
static struct cl_slot_map
that_fit(const struct cl_slot_map *now, const struct cl_slot_map *want)
{
	struct cl_slot_map fit = {.epoch = now->epoch};
	unsigned room = CL_COPIES_MAX - now->n;
	unsigned least =
	    want->n < CL_COPIES_MAX / 2 ? want->n : CL_COPIES_MAX / 2;

	for (unsigned i = 0; i < want->n; i++) {
		bool known = cl_slot_has(now, want->members[i]);

		if (!known && !room)
			continue;
		room -= !known;
		fit.members[fit.n++] = want->members[i];
	}
	for (unsigned i = 0; i < now->n && fit.n < least; i++)
		(void)place_of(&fit, now->members[i]);
	return fit;
}

/* Is a slot on its way there, or there to stay, who leads included? */
static bool
goes_to(const struct cl_slot_map *s, const struct cl_slot_map *want)
{
	uint32_t to[CL_COPIES_MAX], n = cl_slot_to(s, to);

	for (uint32_t i = 0; i < n; i++)
		if (!cl_slot_has(want, to[i]))
			return false;
	return n == want->n && to[0] == want->members[0];
}

/* Those to be come first, in their order. Whoever is listed may have a copy by
 * now, and stays listed until the move is over. */
static bool
move_slot(struct cl_slot_map *s, const struct cl_slot_map *all)
{
	struct cl_slot_map old = *s, want = that_fit(&old, all);
	uint32_t before[CL_COPIES_MAX], n = cl_slot_from(&old, before);

	if (goes_to(&old, &want))
		return false;
	s->n = want.n;
	memcpy(s->members, want.members, sizeof s->members);
	s->from = 0;
	s->to = (uint16_t)((1u << want.n) - 1);
	for (unsigned i = 0; i < old.n; i++)
		(void)place_of(s, old.members[i]);
	for (uint32_t i = 0; i < n; i++)
		s->from |= (uint16_t)(1u << place_of(s, before[i]));
	return true;
}

uint32_t
cl_placement_tables(const struct cl_catalog *c, uint32_t placement)
{
	return (uint32_t)cl_linked_count(c, CL_LINK_PLACED_TABLES, placement);
}

/* Is a table passing out of these groups, or into them? The other groups have
 * the same nodes. */
static bool
is_left(const struct cl_catalog *c, uint32_t placement)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(c, CL_LINK_MOVING_TABLES, 0, &at)))
		if ((o->u.table.placement == placement && o->u.table.goes_to) ||
		    (o->u.table.goes_to == placement &&
			cl_table_is_adopted(c, &o->u.table)))
			return true;
	return false;
}

/* ---- what is wanted ---- */

bool
cl_placement_same_wish(
    const struct cl_placement *x, const struct cl_placement *y)
{
	return x->kind == y->kind && x->replication == y->replication &&
	       str_eq(x->zones, y->zones) &&
	       str_eq(x->leader_zone, y->leader_zone) &&
	       x->n_pins == y->n_pins &&
	       (!x->n_pins ||
		   memcmp(x->pins, y->pins, x->n_pins * sizeof *x->pins) == 0);
}

static void
set_wish(struct cl_placement *p, const struct cl_placement *want)
{
	p->kind = want->kind;
	p->replication = want->replication;
	p->n_pins = want->n_pins;
	p->pins = want->pins;
	p->zones = want->zones;
	p->leader_zone = want->leader_zone;
}

struct cl_placement
cl_placement_options(const struct cl_placement *p)
{
	struct cl_placement options = {0};

	set_wish(&options, p);
	return options;
}

/* Sequences and outcomes of transactions are in the default one. */
static bool
is_unused(const struct cl_catalog *c, const struct cl_placement *p)
{
	return p->id != CL_PLACEMENT_DEFAULT && !p->waits &&
	       !cl_placement_tables(c, p->id) && !cl_merge_is_target(c, p);
}

/* One that is being removed. Only for that a retired placement moves: it may
 * have to stay for long. */
static bool
keeps_member(const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (o->u.member.leaves && cl_placement_has(p, o->id))
			return true;
	return false;
}

bool
cl_placement_gone(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *counter = cl_find(c, CL_COUNTER, 0);

	return counter && id < counter->u.counter.next_placement &&
	       !cl_catalog_placement(c, id);
}

bool
cl_placement_retired(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_placement *p = cl_catalog_placement(c, id);

	return p ? p->retired : cl_placement_gone(c, id);
}

uint32_t
cl_placement_fewest_voters(const struct cl_placement *p, uint32_t slot)
{
	uint32_t ids[CL_COPIES_MAX], from = cl_slot_from(&p->slots[slot], ids);
	uint32_t to = cl_slot_to(&p->slots[slot], ids);
	uint32_t n = from < to ? from : to;

	if (!p->slots[slot].to || !p->fewest || mutate("redirect_forgotten"))
		return n;
	return p->fewest < n ? p->fewest : n;
}

/* `slots` are to replace the placement's map. */
static void
note_fewest(const struct cl_catalog *c, struct cl_placement *p,
    const struct cl_slot_map *slots)
{
	struct cl_placement next = *p;

	if (!cl_has_level(c, CL_FEATURE_SNAPSHOTS))
		return;
	next.slots = slots;
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (cl_placement_fewest_voters(p, i) <
		    cl_placement_fewest_voters(&next, i))
			next.fewest = cl_placement_fewest_voters(p, i);
	p->fewest = next.fewest;
}

bool
cl_placement_follow(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	struct cl_placement want;
	struct cl_slot_map *slots;
	bool moves = false;

	/* Voters of the catalog are chosen by its leader. */
	if (p->id == CL_PLACEMENT_CATALOG || !p->n_slots)
		return false;
	if (is_left(c, p->id) || (p->retired && !keeps_member(c, p)))
		return false;
	if (!p->retired && is_unused(c, p)) {
		set_wish(p, &(struct cl_placement){.kind = CL_PLACE_CLUSTER});
		p->retired = true;
		p->former = NULL;
		p->splits_to = 0;
		return true;
	}
	if (p->splits_to)
		return false;
	want = *p;
	cl_placement_assign(a, c, &want);
	ASSERT(want.n_slots == p->n_slots);
	slots = arena_dup(a, p->slots, p->n_slots * sizeof *slots);
	for (uint32_t i = 0; i < p->n_slots; i++)
		moves |= move_slot(&slots[i], &want.slots[i]);
	note_fewest(c, p, slots);
	p->slots = slots;
	p->finalized &= !moves;
	return moves;
}

/* Only what is under way can be called off. */
static void
forget_former(struct cl_placement *p)
{
	if (!p->waits && !cl_placement_moves(p))
		p->former = NULL;
}

bool
cl_placement_want_groups(
    const struct cl_catalog *c, struct cl_placement *p, uint32_t groups)
{
	if (groups > cl_catalog_cluster(c)->slots)
		groups = cl_catalog_cluster(c)->slots;
	if (groups > CL_SLOTS_MAX - p->n_slotless)
		groups = CL_SLOTS_MAX - p->n_slotless;
	if (!p->ranged || p->retired || groups <= cl_hash_groups(p) ||
	    groups <= p->splits_to || is_unused(c, p) || is_left(c, p->id) ||
	    (cl_placement_moves(p) && !p->splits_to) ||
	    cl_placement_has_loss(c, p))
		return false;
	p->splits_to = groups;
	return true;
}

/* After a change of the wish. The split that is next may have begun, and cannot
 * be withdrawn. */
static void
plan_splits(const struct cl_catalog *c, struct cl_placement *p)
{
	if (p->splits_to)
		p->splits_to = p->waits ? 0 : cl_hash_groups(p) + 1;
	if (p->ranged)
		(void)cl_placement_want_groups(
		    c, p, cl_placement_groups_needed(c, p));
}

/* A group that begins with a handover has no transfer in its log. */
static void
begin_log(struct cl_slot_map *s)
{
	s->epoch = CL_EPOCH_CONTINUED;
	s->sent = s->received = s->founder = s->continues = 0;
}

void
cl_placement_split(struct arena *a, struct cl_placement *p)
{
	struct cl_slot_map *slots =
	    NEW_N(a, struct cl_slot_map, p->n_slots + 1);

	ASSERT(p->ranged && p->n_slots < CL_SLOTS_MAX);
	memcpy(slots, p->slots, p->n_slots * sizeof *slots);
	slots[p->n_slots] = slots[cl_next_split_parent(p)];
	begin_log(&slots[p->n_slots++]);
	p->slots = slots;
	if (p->splits_to <= cl_hash_groups(p))
		p->splits_to = 0;
}

void
cl_placement_go_on(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	if (p->splits_to)
		return;
	p->finalized = false;
	(void)cl_placement_follow(a, c, p);
	forget_former(p);
}

void
cl_placement_send(struct arena *a, const struct cl_catalog *c,
    struct cl_placement *p, const struct cl_placement *want)
{
	struct cl_placement *former = NEW(a, struct cl_placement);

	set_wish(former, p);
	set_wish(p, want);
	p->superseded = false; /* its table no longer suits the target */
	p->former = former;
	p->finalized = false;
	plan_splits(c, p);
	(void)cl_placement_follow(a, c, p);
	forget_former(p);
}

void
cl_placement_call_back(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	ASSERT(p->former);
	set_wish(p, p->former);
	p->former = NULL;
	plan_splits(c, p);
	(void)cl_placement_follow(a, c, p);
}

void
cl_placement_finalize(struct cl_placement *p)
{
	ASSERT(cl_placement_moves(p));
	p->finalized = true;
	p->former = NULL;
}

bool
cl_placement_moves(const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (p->slots[i].to)
			return true;
	return p->splits_to != 0;
}

void
cl_placement_settle(struct arena *a, struct cl_placement *p)
{
	struct cl_slot_map *slots =
	    arena_dup(a, p->slots, p->n_slots * sizeof *slots);

	for (uint32_t i = 0; i < p->n_slots; i++) {
		slots[i].n =
		    (uint8_t)cl_slot_to(&p->slots[i], slots[i].members);
		slots[i].from = slots[i].to = 0;
	}
	p->slots = slots;
	p->former = NULL;
	p->finalized = false;
	p->fewest = 0;
}

void
cl_placement_continue(struct arena *a, struct cl_placement *p)
{
	struct cl_slot_map *slots =
	    arena_dup(a, p->slots, p->n_slots * sizeof *slots);

	for (uint32_t i = 0; i < p->n_slots; i++)
		begin_log(&slots[i]);
	p->slots = slots;
	p->waits = true;
	p->adoptions = (struct cl_adoptions){0};
	p->lost = STR_NONE;
}

void
cl_placement_arrive(struct cl_placement *p)
{
	p->waits = false;
	forget_former(p);
}
