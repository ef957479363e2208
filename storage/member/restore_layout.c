#include "storage/member/restore_layout.h"

#include "base/map.h"
#include "cluster/carriers.h"
#include "cluster/chunk.h"
#include "cluster/feature.h"
#include "cluster/shard_walk.h"
#include "cluster/zones.h"

/* What a row takes on a node besides its bytes in the backup. */
#define ROW_WEIGHT 64u

struct table {
	uint32_t id;
	uint32_t first_piece, n_pieces;
	uint64_t weight;
	struct table *next; /* of its placement's ordered tables */
};

struct load {
	uint64_t hashed, ordered; /* weights */
	bool has_shards; /* the old cluster had cut one of the tables */
	struct table *tables;
};

struct st_layout {
	struct arena *arena;
	const struct st_conf *conf;
	const struct cl_cut *cut;
	const struct cl_catalog *old;
	struct map *loads; /* by placement */
};

/* The home groups of one placement. */
struct homes {
	const struct cl_placement *placement;
	uint64_t *weights;
	uint32_t n;
	uint64_t together; /* the weight of the small tables in group 0 */
};

/* ---- sizes ---- */

static uint64_t
weight_of(const struct cl_piece *p)
{
	return p->bytes + ROW_WEIGHT * p->rows;
}

static struct str
first_row_of(const struct cl_piece *p)
{
	return str_skip(p->first, CL_KEY_PREFIX);
}

static struct load *
load_of(struct st_layout *l, uint32_t placement)
{
	struct load *load = map_get(l->loads, MAP_KEY(&placement));

	if (!load) {
		load = NEW(l->arena, struct load);
		map_put(l->loads, MAP_KEY(&placement), load);
	}
	return load;
}

struct st_layout *
st_layout_new(struct arena *a, const struct st_conf *conf,
    const struct cl_cut *cut, const struct cl_catalog *old,
    const struct cl_catalog *now)
{
	struct st_layout *l = NEW(a, struct st_layout);
	uint32_t id = 0, placement, at = 0;

	*l = (struct st_layout){a, conf, cut, old, map_new(a)};
	while (cl_catalog_rows_next(now, &id, &placement)) {
		struct load *load = load_of(l, placement);
		struct table t = {.id = id, .next = load->tables};
		const struct cl_piece *p;

		for (; (p = cl_cut_piece(cut, at)) && p->table <= id; at++) {
			if (p->table < id)
				continue;
			t.first_piece = at - t.n_pieces++;
			t.weight += weight_of(p);
		}
		if (!cl_rows_are_ordered(now, id)) {
			load->hashed += t.weight;
			continue;
		}
		load->ordered += t.weight;
		load->has_shards |= cl_shards_of(old, id)->n > 1;
		load->tables = arena_dup(a, &t, sizeof t);
	}
	return l;
}

static bool
is_large(const struct st_layout *l, uint64_t weight)
{
	return l->conf->spread_bytes && weight > l->conf->spread_bytes;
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
cut_table(const struct st_layout *l, const struct table *t, uint64_t most)
{
	const struct cl_shards *old = cl_shards_of(l->old, t->id);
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
			const struct cl_piece *p = cl_cut_piece(l->cut, at);

			if (limit.len && str_cmp(first_row_of(p), limit) >= 0)
				break;
			if (weight && weight + weight_of(p) > most &&
			    cut_at(&c, first_row_of(p)))
				weight = 0;
			weight += weight_of(p);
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
	s->group = s->goes_to = s->target =
	    (uint16_t)(home ? h->placement->slotless[home - 1] : 0);
	h->weights[home] += weight;
}

/* Gives each home group one run of about equal weight. Every shard counts for
 * something, since the archive's segments may have filled it. */
static void
deal(const struct st_layout *l, struct homes *h, const struct table *t,
    struct cutting *c)
{
	const struct cl_shards m = {.n = c->n, .list = c->list};
	uint64_t *weights = NEW_N(l->arena, uint64_t, c->n);
	uint64_t least = t->weight / c->n / 4 + 1, passed = 0;
	uint64_t share = (t->weight + least * c->n) / h->n;

	for (uint32_t i = 0; i < t->n_pieces; i++) {
		const struct cl_piece *p =
		    cl_cut_piece(l->cut, t->first_piece + i);

		weights[cl_shard_at(&m, first_row_of(p))] += weight_of(p);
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
place_table(const struct st_layout *l, struct homes *h, const struct table *t)
{
	uint64_t most = t->weight / h->n / 2;
	struct cutting c;

	if (l->conf->shard_bytes && most > l->conf->shard_bytes)
		most = l->conf->shard_bytes;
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

/* Without pieces the sizes are unknown, and may be large. */
static void
place_slots(const struct st_layout *l, const struct cl_catalog *c,
    const struct load *load, struct cl_placement *p)
{
	const struct cl_placement *was = cl_catalog_placement(l->old, p->id);
	uint32_t spread = cl_placement_groups_to_spread(c, p);

	if (p->ranged && spread > p->n_slots &&
	    (is_large(l, load->hashed) || cl_hash_groups(was) > p->n_slots ||
		cl_cut_source(l->cut)->level < CL_FEATURE_BACKUP_PIECES))
		p->n_slots = spread;
	p->slots = NULL;
	cl_placement_assign(l->arena, c, p);
}

static void
add_homes(struct arena *a, const struct cl_catalog *c, struct cl_placement *p)
{
	uint32_t first = p->n_slots, n = cl_placement_nodes(c, p);
	struct cl_placement wanted;
	struct cl_slot_map *slots;

	if (n > cl_slotless_room(p) / 2)
		n = cl_slotless_room(p) / 2;
	if (n < 2)
		return;
	slots = cl_slotless_add(a, p, n - 1);
	wanted = *p;
	cl_placement_assign(a, c, &wanted);
	memcpy(slots + first, wanted.slots + first, (n - 1) * sizeof *slots);
}

void
st_layout_place(struct st_layout *l, const struct cl_catalog *c,
    struct cl_placement p, void (*emit)(void *arg, struct cl_object o),
    void *arg)
{
	const struct load *load = load_of(l, p.id);
	struct homes h = {.placement = &p};

	place_slots(l, c, load, &p);
	if (p.ranged && (load->has_shards || is_large(l, load->ordered)))
		add_homes(l->arena, c, &p);
	emit(arg, (struct cl_object){
		      .kind = CL_PLACEMENT, .id = p.id, .u.placement = p});
	h.n = p.n_slotless + 1;
	h.weights = NEW_N(l->arena, uint64_t, h.n);
	for (const struct table *t = load->tables; t && h.n > 1; t = t->next) {
		struct cl_shards m = place_table(l, &h, t);

		if (m.n > 1 || m.list[0].group)
			emit(arg,
			    (struct cl_object){
				.kind = CL_SHARDS, .id = t->id, .u.shards = m});
	}
}

bool
st_layout_needs(
    const struct cl_catalog *c, uint32_t member, const struct cl_piece *piece)
{
	const struct cl_shards *m = cl_shards_of(c, piece->table);
	const struct cl_placement *p;
	uint32_t placement, last;

	if (!cl_catalog_rows_of(c, piece->table, &placement))
		return false;
	p = cl_catalog_placement(c, placement);
	if (!cl_key_is_ordered(piece->first)) {
		for (uint32_t g = 0; g < p->n_slots; g++) {
			struct cl_span s = cl_group_span(p, (uint16_t)g);

			if (s.first <= piece->high_slot &&
			    piece->low_slot <= s.last &&
			    cl_slot_has(&p->slots[g], member))
				return true;
		}
		return false;
	}
	last = cl_shard_at(m, str_skip(piece->last, CL_KEY_PREFIX));
	for (uint32_t i = cl_shard_at(m, first_row_of(piece));
	     i <= last && p->n_slots; i++)
		if (cl_slot_has(&p->slots[m->list[i].group], member))
			return true;
	return false;
}
