#include "cluster/backup/layout.h"

#include "base/map.h"
#include "cluster/chunk.h"
#include "cluster/shard_walk.h"
#include "cluster/zones.h"

/* What a row takes on a node besides its bytes in the backup. */
#define ROW_WEIGHT 64u
/* Of one table. More could fill its list before the end of its keys. */
#define CUTS_MAX 4096u

struct table {
	uint32_t old, id;
	uint32_t first_piece, n_pieces;
	uint64_t weight;
	struct table *next; /* of its placement's ordered tables */
};

struct load {
	uint64_t hashed, ordered; /* weights */
	bool has_shards; /* the old cluster had cut one of the tables */
	struct table *tables;
};

struct cl_layout {
	struct arena *arena;
	struct cl_layout_limits limits;
	const struct cl_cut *cut; /* NULL: `pieces` has the sizes */
	const struct cl_piece *pieces;
	uint32_t n_pieces;
	const struct cl_catalog *old;
	struct map *tables; /* by old id */
	struct map *loads;  /* by placement */
};

/* The home groups of one placement. */
struct homes {
	const struct cl_placement *placement;
	uint16_t *groups;
	uint64_t *weights;
	uint32_t n;
	uint64_t together; /* the weight of the small tables in group 0 */
};

/* ---- sizes ---- */

uint64_t
cl_layout_weight(const struct cl_piece *p)
{
	return p->bytes + ROW_WEIGHT * p->rows;
}

static struct str
first_row_of(const struct cl_piece *p)
{
	return str_skip(p->first, CL_KEY_PREFIX);
}

static struct load *
load_of(struct cl_layout *l, uint32_t placement)
{
	struct load *load = map_get(l->loads, MAP_KEY(&placement));

	if (!load) {
		load = NEW(l->arena, struct load);
		map_put(l->loads, MAP_KEY(&placement), load);
	}
	return load;
}

static struct table *
table_of(struct cl_layout *l, uint32_t old)
{
	struct table *t = map_get(l->tables, MAP_KEY(&old));

	if (!t) {
		t = NEW(l->arena, struct table);
		t->old = old;
		map_put(l->tables, MAP_KEY(&old), t);
	}
	return t;
}

static const struct cl_piece *
piece_at(const struct cl_layout *l, uint32_t at)
{
	return l->cut ? cl_cut_piece(l->cut, at) : &l->pieces[at];
}

static struct cl_layout *
new_layout(struct cl_layout input)
{
	struct cl_layout *l = arena_dup(input.arena, &input, sizeof input);

	l->tables = map_new(l->arena);
	l->loads = map_new(l->arena);
	while (l->cut && cl_cut_piece(l->cut, l->n_pieces))
		l->n_pieces++;
	for (uint32_t at = 0; at < l->n_pieces; at++) {
		const struct cl_piece *p = piece_at(l, at);
		struct table *t = table_of(l, p->table);

		t->first_piece = at - t->n_pieces++;
		t->weight += cl_layout_weight(p);
	}
	return l;
}

struct cl_layout *
cl_layout_new(struct arena *a, struct cl_layout_limits limits,
    const struct cl_cut *cut, const struct cl_catalog *old)
{
	return new_layout((struct cl_layout){
	    .arena = a, .limits = limits, .cut = cut, .old = old});
}

struct cl_layout *
cl_layout_of_pieces(struct arena *a, struct cl_layout_limits limits,
    const struct cl_piece *pieces, uint32_t n, const struct cl_catalog *old)
{
	return new_layout((struct cl_layout){.arena = a,
	    .limits = limits,
	    .pieces = pieces,
	    .n_pieces = n,
	    .old = old});
}

void
cl_layout_add(struct cl_layout *l, uint32_t old, const struct cl_catalog *now,
    uint32_t id)
{
	struct table *t = table_of(l, old);
	struct load *load;
	uint32_t placement;

	if (!cl_catalog_rows_of(now, id, &placement))
		return;
	load = load_of(l, placement);
	if (!cl_rows_are_ordered(now, id)) {
		load->hashed += t->weight;
		return;
	}
	load->ordered += t->weight;
	load->has_shards |= cl_shards_of(l->old, old)->n > 1;
	t->id = id;
	t->next = load->tables;
	load->tables = t;
}

static bool
is_large(const struct cl_layout *l, uint64_t weight)
{
	return l->limits.spread_bytes && weight > l->limits.spread_bytes;
}

bool
cl_layout_needs_slots(struct cl_layout *l, uint32_t placement)
{
	return is_large(l, load_of(l, placement)->hashed);
}

/* ---- shards ---- */

struct cutting {
	struct arena *arena;
	struct cl_shard *list;
	uint32_t n, cap;
	uint32_t spare; /* further bounds that the list has room for */
	size_t spare_bytes;
};

static void
add_shard(struct cutting *c, struct str start, bool kept)
{
	c->list = arena_more(c->arena, c->list, c->n, &c->cap, sizeof *c->list);
	c->list[c->n++] = (struct cl_shard){.start = start, .kept = kept};
}

static bool
cut_at(struct cutting *c, struct str start)
{
	const struct cl_shard shard = {.start = start};
	size_t bytes =
	    cl_shards_size(&(struct cl_shards){.n = 1, .list = &shard});

	if (!c->spare || bytes > c->spare_bytes ||
	    start.len > CL_SHARD_BOUND_MAX || cl_is_chunk(start) ||
	    str_cmp(start, c->list[c->n - 1].start) <= 0)
		return false;
	c->spare--;
	c->spare_bytes -= bytes;
	add_shard(c, start, false);
	return true;
}

/* Keeps the old bounds, and adds the starts of pieces where a shard would be
 * heavier than `most`. */
static struct cutting
cut_table(const struct cl_layout *l, const struct table *t, uint64_t most)
{
	const struct cl_shards *old = cl_shards_of(l->old, t->old);
	size_t size = cl_shards_size(old);
	struct cutting c = {.arena = l->arena,
	    .spare = CL_SHARDS_MAX - old->n,
	    .spare_bytes =
		size < CL_SHARD_MAP_MAX ? CL_SHARD_MAP_MAX - size : 0};
	uint32_t at = t->first_piece, end = at + t->n_pieces;

	for (uint32_t i = 0; i < old->n; i++) {
		struct str limit = cl_shard_keys(old, i).end;
		uint64_t weight = 0;

		add_shard(&c, old->list[i].start, old->list[i].kept);
		for (; at < end; at++) {
			const struct cl_piece *p = piece_at(l, at);

			if (limit.len && str_cmp(first_row_of(p), limit) >= 0)
				break;
			if (weight && weight + cl_layout_weight(p) > most &&
			    cut_at(&c, first_row_of(p)))
				weight = 0;
			weight += cl_layout_weight(p);
		}
	}
	return c;
}

static uint32_t
lightest(const struct homes *h)
{
	uint32_t best = 0;

	for (uint32_t i = 1; i < h->n; i++)
		if (h->weights[i] < h->weights[best])
			best = i;
	return best;
}

static void
assign(struct homes *h, struct cl_shard *s, uint32_t home, uint64_t weight)
{
	s->group = s->goes_to = s->target = h->groups[home];
	h->weights[home] += weight;
}

/* Gives each home group one run of about equal weight. Every shard counts for
 * something, since the archive's segments may have filled it. */
static void
deal(const struct cl_layout *l, struct homes *h, const struct table *t,
    struct cutting *c)
{
	const struct cl_shards m = {.n = c->n, .list = c->list};
	uint64_t *weights = NEW_N(l->arena, uint64_t, c->n);
	uint64_t least = t->weight / c->n / 4 + 1, passed = 0;
	uint64_t share = (t->weight + least * c->n) / h->n;

	for (uint32_t i = 0; i < t->n_pieces; i++) {
		const struct cl_piece *p = piece_at(l, t->first_piece + i);

		weights[cl_shard_at(&m, first_row_of(p))] +=
		    cl_layout_weight(p);
	}
	for (uint32_t i = 0; i < c->n; i++) {
		uint64_t weight = weights[i] + least;

		assign(h, &c->list[i],
		    c->n < 2 * h->n
			? lightest(h)
			: (uint32_t)((passed + weight / 2) / share % h->n),
		    weight);
		passed += weight;
	}
}

/* Small tables stay together, so that their transactions take one log entry. */
static struct cl_shards
place_table(const struct cl_layout *l, struct homes *h, const struct table *t)
{
	uint64_t most = t->weight / h->n / 2;
	struct cutting c;

	if (l->limits.shard_bytes && most > l->limits.shard_bytes)
		most = l->limits.shard_bytes;
	if (most < t->weight / CUTS_MAX)
		most = t->weight / CUTS_MAX;
	c = cut_table(l, t, most);
	if (c.n == 1 && !is_large(l, h->together + t->weight)) {
		h->together += t->weight;
		assign(h, c.list, 0, t->weight);
	} else {
		deal(l, h, t, &c);
	}
	return (struct cl_shards){
	    .placement = h->placement->id, .n = c.n, .list = c.list};
}

/* ---- groups ---- */

static struct homes
homes_of(struct arena *a, const struct cl_placement *p, struct cl_down down)
{
	struct homes h = {p, NEW_N(a, uint16_t, p->n_slotless + 1),
	    NEW_N(a, uint64_t, p->n_slotless + 1), .n = 1};

	for (uint32_t i = 0; i < p->n_slotless; i++)
		if (!cl_is_carrier(p, p->slotless[i]) &&
		    cl_group_is_up(&p->slots[p->slotless[i]], down))
			h.groups[h.n++] = (uint16_t)p->slotless[i];
	return h;
}

const uint16_t *
cl_layout_homes(struct arena *a, const struct cl_placement *p,
    struct cl_down down, uint32_t *n)
{
	struct homes h = homes_of(a, p, down);

	*n = h.n;
	return h.groups;
}

/* Half of the room stays for carriers. */
bool
cl_layout_home_for_each_node(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	uint32_t first = p->n_slots, n = cl_placement_nodes(c, p);
	uint32_t have = homes_of(a, p, (struct cl_down){NULL, 0}).n;
	struct cl_placement wanted;
	struct cl_slot_map *slots;

	if (n > cl_slotless_room(p) / 2)
		n = cl_slotless_room(p) / 2;
	if (n <= have)
		return false;
	slots = cl_slotless_add(a, p, n - have);
	wanted = *p;
	cl_placement_assign(a, c, &wanted);
	memcpy(slots + first, wanted.slots + first, (n - have) * sizeof *slots);
	return true;
}

bool
cl_layout_add_homes(
    struct cl_layout *l, const struct cl_catalog *c, struct cl_placement *p)
{
	const struct load *load = load_of(l, p->id);

	return p->ranged && (load->has_shards || is_large(l, load->ordered)) &&
	       cl_layout_home_for_each_node(l->arena, c, p);
}

void
cl_layout_shards(struct cl_layout *l, const struct cl_placement *p,
    struct cl_down down, void (*emit)(void *arg, struct cl_object o), void *arg)
{
	struct homes h = homes_of(l->arena, p, down);

	for (const struct table *t = load_of(l, p->id)->tables;
	     t && (h.n > 1 || !l->cut); t = t->next) {
		struct cl_shards m = place_table(l, &h, t);

		if (m.n > 1 || m.list[0].group)
			emit(arg,
			    (struct cl_object){
				.kind = CL_SHARDS, .id = t->id, .u.shards = m});
	}
}
