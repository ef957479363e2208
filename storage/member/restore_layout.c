#include "storage/member/restore_layout.h"

#include "cluster/backup/layout.h"
#include "cluster/feature.h"

struct st_layout {
	struct arena *arena;
	const struct cl_cut *cut;
	const struct cl_catalog *old;
	struct cl_layout *rows;
	bool alone; /* the cluster has one node */
};

struct st_layout *
st_layout_new(const struct st_restored_catalog *r, const struct cl_catalog *old,
    const struct cl_catalog *now)
{
	const struct cl_layout_limits limits = {
	    r->conf->shard_bytes, r->conf->spread_bytes};
	struct arena *a = r->arena;
	struct st_layout *l = NEW(a, struct st_layout);
	uint32_t id = 0, placement;

	*l = (struct st_layout){a, r->cut, old, .alone = r->nodes->n == 1};
	l->rows = r->cut ? cl_layout_new(a, limits, r->cut, old)
			 : cl_layout_of_pieces(
			       a, limits, r->pieces, r->n_pieces, old);
	while (cl_catalog_rows_next(now, &id, &placement))
		cl_layout_add(l->rows, id, now, id);
	return l;
}

/* Without pieces the sizes are unknown, and may be large. */
static void
place_slots(const struct st_layout *l, const struct cl_catalog *c,
    struct cl_placement *p)
{
	const struct cl_placement *was = cl_catalog_placement(l->old, p->id);
	uint32_t spread = cl_placement_groups_to_spread(c, p);

	if (p->ranged && spread > p->n_slots &&
	    (cl_layout_needs_slots(l->rows, p->id) ||
		cl_hash_groups(was) > p->n_slots ||
		(l->cut &&
		    cl_cut_source(l->cut)->level < CL_FEATURE_BACKUP_PIECES)))
		p->n_slots = spread;
	p->slots = NULL;
	cl_placement_assign(l->arena, c, p);
}

void
st_layout_place(struct st_layout *l, const struct cl_catalog *c,
    struct cl_placement p, void (*emit)(void *arg, struct cl_object o),
    void *arg)
{
	if (!l->alone)
		place_slots(l, c, &p);
	(void)cl_layout_add_homes(l->rows, c, &p);
	emit(arg, (struct cl_object){
		      .kind = CL_PLACEMENT, .id = p.id, .u.placement = p});
	cl_layout_shards(l->rows, &p, (struct cl_down){NULL, 0}, emit, arg);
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
	for (uint32_t i = cl_shard_at(m, str_skip(piece->first, CL_KEY_PREFIX));
	     i <= last && p->n_slots; i++)
		if (cl_slot_has(&p->slots[m->list[i].group], member))
			return true;
	return false;
}
