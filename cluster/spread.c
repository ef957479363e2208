#include "cluster/spread.h"

#include "base/mutate.h"
#include "cluster/shape.h"
#include "cluster/zones.h"

struct node {
	uint32_t id;
	uint32_t zone; /* a node without a zone is one by itself */
	uint32_t load; /* replicas */
	bool dead, no_room, in_leader_zone;
};

struct nodes {
	struct node *list;
	uint32_t n;
};

static void
add_shares(struct arena *a, struct map *shares, const struct cl_slot_map *group)
{
	uint32_t to[CL_COPIES_MAX], n = cl_slot_to(group, to);

	for (uint32_t i = 0; i < n; i++) {
		struct cl_share *share = map_get(shares, MAP_KEY(&to[i]));

		if (!share) {
			share = NEW(a, struct cl_share);
			map_put(shares, MAP_KEY(&to[i]), share);
		}
		share->replicas++;
		share->leads += !i;
	}
}

struct map *
cl_spread_older(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p)
{
	uint32_t enough = cl_placement_groups_to_spread(c, p);
	struct map *shares = map_new(a);
	const struct cl_object *o;
	size_t at = 0;

	if (!cl_has_level(c, CL_FEATURE_SHARD_MERGES) || !p->ranged ||
	    p->n_slotless || p->n_slots >= enough)
		return shares;
	while ((o = cl_each(c, CL_PLACEMENT, &at)) && o->id < p->id) {
		const struct cl_placement *older = &o->u.placement;

		/* A superseded placement follows a newer one. */
		if (older->superseded && !mutate("superseded_counted"))
			continue;
		if (o->id == CL_PLACEMENT_CATALOG || older->retired ||
		    older->splits_to || cl_hash_groups(older) >= enough)
			continue;
		for (uint32_t i = 0; i < cl_hash_groups(older); i++)
			add_shares(a, shares,
			    &older->slots[cl_group_at(older, (uint16_t)i)]);
	}
	return shares;
}

static struct nodes
usable_nodes(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p)
{
	struct map *older = cl_spread_older(a, c, p);
	struct nodes all = {.n = 0};
	const struct cl_object *o;
	struct str *zones;
	size_t at = 0, count = 1;

	while (cl_each(c, CL_MEMBER, &at))
		count++;
	all.list = NEW_N(a, struct node, count);
	zones = NEW_N(a, struct str, count);
	at = 0;
	while ((o = cl_each(c, CL_MEMBER, &at))) {
		const struct cl_share *share = map_get(older, MAP_KEY(&o->id));
		uint32_t zone = 0;

		if (!cl_placement_may_use(c, p, o->id))
			continue;
		zones[all.n] = o->u.member.zone;
		while (zone < all.n &&
		       (!zones[zone].len || !str_eq(zones[zone], zones[all.n])))
			zone++;
		all.list[all.n++] = (struct node){o->id, zone,
		    share ? share->replicas : 0, o->u.member.dead,
		    o->u.member.no_room, cl_in_leader_zone(c, p, o->id)};
	}
	return all;
}

/* The replicas of one group. */
struct set {
	struct node *of[CL_COPIES_MAX];
	uint32_t n;
	const struct cl_slot_map *now; /* NULL for a new group */
	/* Without its dead nodes it has no quorum, so it cannot move. */
	bool stuck;
};

static bool
has(const struct set *s, const struct node *x)
{
	for (uint32_t i = 0; i < s->n; i++)
		if (s->of[i] == x)
			return true;
	return false;
}

enum {
	FIRST_IN_LEADER_ZONE,
	FIRST_IN_ZONE,
	ON_DEAD_NODE = CL_COPIES_MAX + 2,
	TO_FULL_NODE,
	TO_DEAD_NODE
};

/* How badly a replica on the node suits the set, in which `without` does not
 * count. Each other live replica in the node's zone adds one. */
static uint32_t
penalty(const struct set *s, const struct node *x, const struct node *without)
{
	uint32_t n = 0;

	if ((x->dead || x->no_room) && !(s->now && cl_slot_has(s->now, x->id)))
		return x->dead ? TO_DEAD_NODE : TO_FULL_NODE;
	if (x->dead)
		return ON_DEAD_NODE;
	for (uint32_t i = 0; i < s->n; i++)
		n += s->of[i] != x && s->of[i] != without && !s->of[i]->dead &&
		     s->of[i]->zone == x->zone;
	return !n && x->in_leader_zone ? FIRST_IN_LEADER_ZONE
				       : FIRST_IN_ZONE + n;
}

/* Lower is better: first the penalty, then the load. */
static uint64_t
cost(const struct set *s, const struct node *x, const struct node *without)
{
	return (uint64_t)penalty(s, x, without) << 32 | x->load;
}

/* The best node to add to the set once `without` has left it, or NULL. `turn`
 * varies the choice among equal ones. */
static struct node *
best_other(const struct nodes *all, const struct set *s,
    const struct node *without, uint32_t turn)
{
	struct node *best = NULL;

	for (uint32_t i = 0; i < all->n; i++) {
		struct node *x = &all->list[(turn + i) % all->n];

		if (!has(s, x) &&
		    (!best || cost(s, x, without) < cost(s, best, without)))
			best = x;
	}
	return best;
}

/* The last of the worst, so that the preferred leader stays if it can. */
static uint32_t
worst(const struct set *s)
{
	uint32_t at = 0;

	for (uint32_t i = 1; i < s->n; i++)
		if (cost(s, s->of[i], NULL) >= cost(s, s->of[at], NULL))
			at = i;
	return at;
}

static void
resize(const struct nodes *all, struct set *s, uint32_t copies, uint32_t turn)
{
	while (s->n > copies) {
		uint32_t at = worst(s);

		s->of[at]->load--;
		for (s->n--; at < s->n; at++)
			s->of[at] = s->of[at + 1];
	}
	while (s->n < copies) {
		struct node *x = best_other(all, s, NULL, turn);

		ASSERT(x);
		x->load++;
		s->of[s->n++] = x;
	}
}

/* Moves one replica from a node with at least `least_load` to one with two
 * fewer, if that keeps the penalty. */
static bool
improve(
    const struct nodes *all, struct set *s, uint32_t least_load, uint32_t turn)
{
	for (uint32_t i = s->n; i-- > 0;) {
		struct node *old = s->of[i], *x;

		if (old->load < least_load || s->stuck)
			continue;
		x = best_other(all, s, old, turn);
		if (!x || x->dead)
			return false;
		if (penalty(s, x, old) > penalty(s, old, NULL) ||
		    x->load + 2 > old->load)
			continue;
		old->load--;
		x->load++;
		s->of[i] = x;
		return true;
	}
	return false;
}

/* The fullest nodes give first, and each group gives one replica in a pass.
 * Every change lowers the loads' sum of
 * squares, so this ends. */
static void
balance(const struct nodes *all, struct set *sets, uint32_t n)
{
	bool again = true;

	while (again) {
		uint32_t load = 0;

		again = false;
		for (uint32_t i = 0; i < all->n; i++)
			if (all->list[i].load > load)
				load = all->list[i].load;
		for (; load > 0; load--)
			for (uint32_t g = 0; g < n; g++)
				again |= improve(all, &sets[g], load, g);
	}
}

/* Replaces the worst replica for as long as that lowers the penalty. */
static void
correct(const struct nodes *all, struct set *s, uint32_t turn)
{
	while (!s->stuck) {
		struct node **old = &s->of[worst(s)];
		struct node *x = best_other(all, s, *old, turn);

		if (!x || penalty(s, x, *old) >= penalty(s, *old, NULL))
			return;
		(*old)->load--;
		x->load++;
		*old = x;
	}
}

static void
take_present(
    const struct nodes *all, const struct cl_slot_map *map, struct set *s)
{
	for (unsigned k = 0; k < map->n; k++)
		for (uint32_t i = 0; i < all->n; i++) {
			if (all->list[i].id != map->members[k])
				continue;
			all->list[i].load++;
			s->of[s->n++] = &all->list[i];
		}
}

/* The catalog does not show the voters of a group that is moving. */
static bool
is_stuck(const struct cl_catalog *c, const struct cl_slot_map *map)
{
	unsigned dead = 0;

	for (unsigned i = 0; i < map->n && !map->to; i++) {
		const struct cl_object *o =
		    cl_find(c, CL_MEMBER, map->members[i]);

		dead += o && o->u.member.dead;
	}
	return dead && dead * 2 >= map->n;
}

void
cl_spread(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, uint32_t copies, struct cl_slot_map *groups)
{
	struct nodes all = usable_nodes(a, c, p);
	uint32_t n = p->n_slots;
	struct set *sets = NEW_N(a, struct set, n);

	ASSERT(all.n && copies && copies <= CL_COPIES_MAX);
	if (copies > all.n)
		copies = all.n;
	for (uint32_t g = 0; g < n && p->slots; g++) {
		sets[g].now = &p->slots[g];
		sets[g].stuck =
		    (!g && p->n_slotless) || is_stuck(c, &p->slots[g]);
	}
	for (uint32_t g = 0; g < n; g++)
		take_present(
		    &all, sets[g].stuck ? sets[g].now : &groups[g], &sets[g]);
	for (uint32_t g = 0; g < n; g++)
		resize(&all, &sets[g], copies, g);
	for (uint32_t g = 0; g < n; g++)
		correct(&all, &sets[g], g);
	if (p->ranged)
		balance(&all, sets, n);
	for (uint32_t g = 0; g < n; g++) {
		groups[g].n = (uint8_t)copies;
		for (uint32_t i = 0; i < copies; i++)
			groups[g].members[i] = sets[g].of[i]->id;
	}
}
