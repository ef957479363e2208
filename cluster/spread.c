#include "cluster/spread.h"

struct node {
	uint32_t id;
	uint32_t zone; /* a node without a zone is one by itself */
	uint32_t load; /* replicas */
};

struct nodes {
	struct node *list;
	uint32_t n;
};

static struct nodes
staying_nodes(struct arena *a, const struct cl_catalog *c)
{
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
		uint32_t zone = 0;

		if (!cl_member_stays(&o->u.member))
			continue;
		zones[all.n] = o->u.member.zone;
		while (zone < all.n &&
		       (!zones[zone].len || !str_eq(zones[zone], zones[all.n])))
			zone++;
		all.list[all.n++] = (struct node){o->id, zone, 0};
	}
	return all;
}

/* The replicas of one group. */
struct set {
	struct node *of[CL_COPIES_MAX];
	uint32_t n;
};

static bool
has(const struct set *s, const struct node *x)
{
	for (uint32_t i = 0; i < s->n; i++)
		if (s->of[i] == x)
			return true;
	return false;
}

/* The other replicas in the node's zone; `without` does not count. */
static uint32_t
neighbors(const struct set *s, const struct node *x, const struct node *without)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n; i++)
		n += s->of[i] != x && s->of[i] != without &&
		     s->of[i]->zone == x->zone;
	return n;
}

/* Lower is better: first the zones, then the load. */
static uint64_t
cost(const struct set *s, const struct node *x, const struct node *without)
{
	return (uint64_t)neighbors(s, x, without) << 32 | x->load;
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

/* Replaces one replica if that improves the zones, or leaves them and moves a
 * replica from a node with at least `least_load` to one with two fewer. */
static bool
improve(
    const struct nodes *all, struct set *s, uint32_t least_load, uint32_t turn)
{
	for (uint32_t i = s->n; i-- > 0;) {
		struct node *old = s->of[i], *x;
		uint32_t before = neighbors(s, old, NULL), after;

		if (old->load < least_load && !before)
			continue;
		x = best_other(all, s, old, turn);
		if (!x)
			return false;
		after = neighbors(s, x, old);
		if (after > before ||
		    (after == before &&
			(old->load < least_load || x->load + 2 > old->load)))
			continue;
		old->load--;
		x->load++;
		s->of[i] = x;
		return true;
	}
	return false;
}

/* The fullest nodes give first, and each group gives one replica in a pass.
 * Every change lowers the zones' sum of squares, or keeps it and lowers that of
 * the loads, so this ends. */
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

void
cl_spread(struct arena *a, const struct cl_catalog *c, uint32_t copies,
    struct cl_slot_map *groups, uint32_t n)
{
	struct nodes all = staying_nodes(a, c);
	struct set *sets = NEW_N(a, struct set, n);

	ASSERT(all.n && copies && copies <= CL_COPIES_MAX);
	if (copies > all.n)
		copies = all.n;
	for (uint32_t g = 0; g < n; g++)
		take_present(&all, &groups[g], &sets[g]);
	for (uint32_t g = 0; g < n; g++)
		resize(&all, &sets[g], copies, g);
	balance(&all, sets, n);
	for (uint32_t g = 0; g < n; g++) {
		groups[g].n = (uint8_t)copies;
		for (uint32_t i = 0; i < copies; i++)
			groups[g].members[i] = sets[g].of[i]->id;
	}
}
