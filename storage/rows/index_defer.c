#include "storage/rows/index_defer.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/rows/counts.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/slice.h"

/* The token of a sort round has another length. */
#define MARK STR("load")

bool
st_index_is_deferred(const struct st_index_record *r)
{
	return r->state == ST_INDEX_FILL && !r->upto.len &&
	       str_eq(r->text, MARK);
}

/* The backfill of any other index may take long, or concerns its entry rows. */
static bool
is_plain(const struct cl_index *def)
{
	return def->state == CL_INDEX_PUBLIC && ex_index_is_stored(def) &&
	       !def->unique && !def->exclusion && !st_index_is_computed(def) &&
	       !st_index_is_collated(def);
}

/* The target of a transfer may already count the entries as complete. */
static bool
stays_in_place(const struct st_deferral *d, const struct cl_table *t)
{
	const struct cl_shards *m = cl_shards_of(d->catalog, t->id);
	const struct cl_placement *p =
	    cl_catalog_placement(d->catalog, t->placement);

	for (const struct cl_shard *s = m->list; s < m->list + m->n; s++)
		if (s->goes_to != s->group)
			return false;
	return t->placement == d->gid.placement && !t->goes_to && p &&
	       !p->splits_to;
}

static bool
contains(const uint32_t *ids, uint32_t n, uint32_t id)
{
	for (uint32_t i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

static void
defer_index(
    struct kv *kv, struct st_deferral *d, uint32_t index, bool may_begin)
{
	struct st_postings_budget *b = d->budget;
	struct st_index_record r;

	if (contains(b->abandoned, b->n, index))
		return;
	st_index_read(kv, d->arena, index, d->gid.slot, &r);
	if (st_index_is_deferred(&r) ||
	    (r.state == ST_INDEX_FILL && mutate("deferred_beside_backfill"))) {
		d->continued = arena_more(d->arena, d->continued,
		    d->n_continued, &d->cap_continued, sizeof *d->continued);
		d->continued[d->n_continued++] = index;
	} else if (may_begin && r.state == ST_INDEX_WHOLE) {
		st_index_write(kv, d->arena, index, d->gid.slot,
		    &(struct st_index_record){ST_INDEX_FILL, .text = MARK});
	} else {
		return;
	}
	b->abandoned = arena_more(
	    d->arena, b->abandoned, b->n, &b->cap, sizeof *b->abandoned);
	b->abandoned[b->n++] = index;
}

void
st_defer_entries(struct kv *kv, struct st_deferral *d, uint32_t table)
{
	const struct cl_table *t = cl_catalog_table(d->catalog, table);
	const struct cl_index *def;
	struct st_count stored;
	uint32_t indexes = 0;
	struct cl_extent e;

	if (table == d->table || !t ||
	    !cl_has_level(d->catalog, CL_FEATURE_SORTED_BUILDS))
		return;
	d->table = table;
	for (size_t at = 0; (def = cl_index_each(d->catalog, table, &at));)
		indexes += is_plain(def);
	if (!indexes || !stays_in_place(d, t))
		return;
	e = st_extent_of(d->catalog, d->gid, table);
	stored = st_count_extent(kv, d->arena, table, &e);
	if (stored.rows < 0 || stored.bytes < 0 ||
	    (uint64_t)stored.rows + d->rows > ST_DEFER_ENTRIES_MAX / indexes ||
	    (uint64_t)stored.bytes + d->bytes > d->bytes_max)
		return;
	for (size_t at = 0; (def = cl_index_each(d->catalog, table, &at));)
		if (is_plain(def))
			defer_index(kv, d, def->id,
			    !stored.rows && d->rows >= d->rows_min);
}

void
st_deferral_end(struct st_deferral *d)
{
	struct st_postings_budget *b = d->budget;
	uint32_t n = 0;

	for (uint32_t i = 0; i < b->n; i++)
		if (!contains(d->continued, d->n_continued, b->abandoned[i]))
			b->abandoned[n++] = b->abandoned[i];
	b->n = n;
}
