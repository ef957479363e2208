/* How much data there is to spread over the new nodes, and which of the
 * survivors' keys one of them has to read. */
#include "base/mutate.h"
#include "cluster/shard_walk.h"
#include "storage/recover/state.h"
#include "storage/rows/slice.h"

/* A piece starts at a shard's bound, so the layout adds no bounds. */
struct cl_piece *
st_rc_pieces(const struct st_recovery *r, uint32_t *n)
{
	struct cl_piece *list = NULL;
	uint32_t table = 0, placement, cap = 0;

	*n = 0;
	while (cl_catalog_rows_next(r->catalog, &table, &placement)) {
		const struct cl_shards *m = cl_shards_of(r->catalog, table);
		const bool ordered = cl_rows_are_ordered(r->catalog, table);

		for (uint32_t i = 0; i < (ordered ? m->n : r->slots); i++) {
			struct st_count size = st_rc_size_of(r, table, i);

			if (ordered || !i) {
				list = arena_more(
				    r->arena, list, *n, &cap, sizeof *list);
				list[(*n)++] = (struct cl_piece){.table = table,
				    .first = st_key_of(r->arena, table,
					CL_SLOT_ORDERED, m->list[i].start)};
			}
			list[*n - 1].rows += (uint64_t)size.rows;
			list[*n - 1].bytes += (uint64_t)size.bytes;
		}
	}
	return list;
}

struct share {
	struct arena *arena;
	const struct cl_catalog *catalog;
	uint32_t member;
	struct st_rc_range *ranges;
	uint32_t n, cap;
	struct map *slots; /* a struct st_rc_range, by placement */
};

static void
add_range(struct share *s, struct st_rc_range range)
{
	s->ranges =
	    arena_more(s->arena, s->ranges, s->n, &s->cap, sizeof range);
	s->ranges[s->n++] = range;
}

static const struct st_rc_range *
slots_of(struct share *s, const struct cl_placement *p)
{
	struct st_rc_range *own = map_get(s->slots, MAP_KEY(&p->id));

	if (own)
		return own;
	own = NEW(s->arena, struct st_rc_range);
	own->slots = NEW_N(s->arena, struct cl_slot_span, p->n_slots);
	for (uint32_t g = 0; g < p->n_slots; g++) {
		const struct cl_span span = st_slice_span(
		    s->catalog, (struct st_gid){p->id, (uint16_t)g, 0});

		if (cl_slot_has(&p->slots[g], s->member) &&
		    !st_span_is_empty(span))
			own->slots[own->n_slots++] =
			    (struct cl_slot_span){span.first, span.last};
	}
	map_put(s->slots, MAP_KEY(&p->id), own);
	return own;
}

static void
add_hashed(struct share *s, uint32_t table, const struct cl_placement *p)
{
	struct st_rc_range range = *slots_of(s, p);

	range.from = st_key_table_start(s->arena, table);
	range.to = st_key_table_start(s->arena, table + 1);
	if (range.n_slots)
		add_range(s, range);
}

static void
add_ordered(
    struct share *s, uint32_t table, const struct cl_placement *p, bool chunks)
{
	const struct cl_shards *m = cl_shards_of(s->catalog, table);
	bool continues = false;

	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_key_range keys;

		if (!cl_slot_has(&p->slots[m->list[i].group], s->member)) {
			continues = false;
			continue;
		}
		keys = st_stored_range(s->arena, cl_shard_keys(m, i), chunks);
		if (!continues)
			add_range(s, (struct st_rc_range){
					 .from = st_key_of(s->arena, table,
					     CL_SLOT_ORDERED, keys.start)});
		s->ranges[s->n - 1].to =
		    st_key_of(s->arena, table, CL_SLOT_ORDERED, keys.end);
		continues = true;
	}
}

void
st_rc_select_share(struct st_recovery *r, const struct cl_catalog *c)
{
	struct share s = {.arena = r->arena,
	    .catalog = c,
	    .member = r->nodes->own,
	    .slots = map_new(r->arena)};
	uint32_t table = 0, placement;

	while (cl_catalog_rows_next(c, &table, &placement)) {
		const struct cl_placement *p =
		    cl_catalog_placement(c, placement);

		if (!p || !p->n_slots)
			continue;
		if (!cl_rows_are_ordered(c, table)) {
			add_hashed(&s, table, p);
			continue;
		}
		add_ordered(&s, table, p, false);
		if (!mutate("recover_share_lacks_chunks"))
			add_ordered(&s, table, p, true);
	}
	st_rc_merge_select(r->merge, s.ranges, s.n);
}
