#include "storage/index/read_ahead.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/slice.h"

/* Of one pass. */
#define STEPS_MAX 65536u
#define BYTES_MAX (8u << 20)

static bool
is_at(const struct st_read_ahead *r, const struct st_index_record *at)
{
	return (at->state == ST_INDEX_NONE || at->state == ST_INDEX_FILL) &&
	       str_eq(at->upto, r->after);
}

static struct st_count
count_of(const struct st_read_ahead *r, struct kv *kv, uint16_t group)
{
	struct cl_extent e = st_extent_of(
	    r->catalog, (struct st_gid){r->placement->id, group, 0}, r->table);

	return st_count_extent(kv, kv_scratch(kv), r->table, &e);
}

/* Returns the number of groups to read. */
static uint32_t
choose_groups(struct st_read_ahead *r, struct kv *kv)
{
	uint32_t n = 0;

	for (uint16_t i = 0; i < r->placement->n_slots; i++) {
		struct st_ahead_group *g = &r->groups[i];
		struct st_index_record at;

		*g = (struct st_ahead_group){.wanted = g->wanted};
		if (!g->wanted)
			continue;
		st_index_read(kv, r->arena, r->index, i, &at);
		if (!n) {
			r->after = at.upto;
			r->first = (struct st_gid){r->placement->id, i, 0};
		}
		g->read = is_at(r, &at);
		n += g->read;
		if (g->read)
			g->count = count_of(r, kv, i);
	}
	return n;
}

/* Returns false if the row's group has a full slice. */
static bool
add_row(struct st_read_ahead *r, struct str key, struct str value)
{
	struct st_ahead_group *g =
	    &r->groups[cl_key_is_ordered(key)
			   ? r->first.slot
			   : cl_slot_group(r->placement, cl_key_slot_of(key))];

	if (!g->read)
		return true;
	g->rows = arena_more(r->arena, g->rows, g->n, &g->cap, sizeof *g->rows);
	g->rows[g->n++] = (struct cl_row){
	    arena_str(r->arena, key), arena_str(r->arena, value)};
	g->bytes += key.len + value.len;
	return g->n < r->rows_max && g->bytes < r->bytes_max;
}

/* Returns NULL if a row has large values or no valid key. */
static const struct st_index_writes *
derive_entries(struct st_read_ahead *r, struct kv *kv, uint16_t group)
{
	const struct st_ahead_group *g = &r->groups[group];
	struct st_index *index = NULL;
	struct st_indexes x;

	st_indexes_open(&x, r->arena, r->catalog, r->table, group);
	for (uint32_t i = 0; i < x.n; i++)
		if (x.list[i].def->id == r->index)
			index = &x.list[i];
	if (!index || index->computed)
		return NULL;
	for (const struct cl_row *row = g->rows; row < g->rows + g->n; row++) {
		struct cl_row_head h;

		if (!cl_row_head(row->value, &h) ||
		    (h.flags & CL_ROW_TOMBSTONE))
			continue;
		if (cl_row_is_large(row->value) ||
		    st_index_add(&x, index, kv, row->key, row->value))
			return NULL;
	}
	st_index_writes_sort(&index->writes);
	return &index->writes;
}

void
st_read_ahead_job(struct kv *kv, void *arg)
{
	struct st_read_ahead *r = arg;
	size_t steps = 0, bytes = 0;
	struct st_slice s;
	struct str k, v;

	r->shared = choose_groups(r, kv) >= (r->derives ? 1 : 2);
	r->end = (struct st_index_record){.state = ST_INDEX_WHOLE};
	if (!r->shared)
		return;
	/* The walk has the shards of one group, or all hash slots. */
	st_slice_open(&s, kv, r->arena, r->catalog, r->first);
	s.span = (struct cl_span){CL_SLOT_INTERLEAVED, UINT16_MAX};
	for (bool more = st_slice_seek_rows(&s, r->table, r->after, &k, &v);
	     more; more = st_slice_next(&s, &k, &v)) {
		bytes += k.len + v.len;
		if (add_row(r, k, v) && ++steps < STEPS_MAX &&
		    bytes < BYTES_MAX)
			continue;
		r->end = (struct st_index_record){.state = ST_INDEX_FILL,
		    .upto = arena_str(r->arena, str_skip(k, CL_KEY_PREFIX))};
		break;
	}
	st_slice_close(&s);
	for (uint16_t i = 0; r->derives && i < r->placement->n_slots; i++)
		if (r->groups[i].n)
			r->groups[i].entries = derive_entries(r, kv, i);
}

bool
st_read_ahead_holds(const struct st_read_ahead *r, struct kv *kv,
    const struct cl_catalog *c, struct st_gid gid,
    const struct st_index_record *at)
{
	const struct st_count *then = &r->groups[gid.slot].count;
	struct st_count now = count_of(r, kv, gid.slot);

	return is_at(r, at) &&
	       st_slice_span(c, gid).last ==
		   cl_group_span(r->placement, gid.slot).last &&
	       st_extent_version(c, gid) ==
		   st_extent_version(r->catalog, gid) &&
	       ((now.digest == then->digest && now.bytes == then->bytes) ||
		   mutate("index_rows_read_ahead"));
}
