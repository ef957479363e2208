#include "storage/index/read_ahead.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/row.h"

/* Of one pass. */
#define STEPS_MAX 65536u
#define BYTES_MAX (8u << 20)

static bool
is_at(const struct st_read_ahead *r, const struct st_index_record *at)
{
	return (at->state == ST_INDEX_NONE || at->state == ST_INDEX_FILL) &&
	       str_eq(at->upto, r->after);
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
		if (!n)
			r->after = at.upto;
		g->read = is_at(r, &at);
		n += g->read;
		if (g->read)
			g->count = st_count_sum(
			    kv, r->table, cl_group_span(r->placement, i));
	}
	return n;
}

/* Returns false if the row's group has a full slice. */
static bool
add_row(struct st_read_ahead *r, struct str key, struct str value)
{
	struct st_ahead_group *g =
	    &r->groups[cl_slot_group(r->placement, cl_key_slot_of(key))];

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
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	size_t steps = 0, bytes = 0;
	struct buf from;
	struct str k, v;

	r->shared = choose_groups(r, kv) >= (r->derives ? 1 : 2);
	r->end = (struct st_index_record){.state = ST_INDEX_WHOLE};
	buf_init(&from, r->arena);
	cl_key_prefix(&from, r->table, CL_SLOT_INTERLEAVED);
	buf_str(&from, r->after);
	if (r->after.len)
		buf_u8(&from, 0);
	for (bool more = r->shared && kv_seek(c, buf_view(&from), &k, &v);
	     more && cl_key_is_under(k, buf_view(&from)) && !cl_key_is_chunk(k);
	     more = kv_next(c, &k, &v)) {
		bytes += k.len + v.len;
		if (add_row(r, k, v) && ++steps < STEPS_MAX &&
		    bytes < BYTES_MAX)
			continue;
		r->end = (struct st_index_record){.state = ST_INDEX_FILL,
		    .upto = arena_str(r->arena, str_skip(k, CL_KEY_PREFIX))};
		break;
	}
	for (uint16_t i = 0; r->derives && i < r->placement->n_slots; i++)
		if (r->groups[i].n)
			r->groups[i].entries = derive_entries(r, kv, i);
}

bool
st_read_ahead_holds(const struct st_read_ahead *r, struct kv *kv,
    uint16_t group, struct cl_span span, const struct st_index_record *at)
{
	const struct st_count *then = &r->groups[group].count;
	struct st_count now = st_count_sum(kv, r->table, span);
	struct cl_span read = cl_group_span(r->placement, group);

	return is_at(r, at) && span.first == read.first &&
	       span.last == read.last &&
	       ((now.digest == then->digest && now.bytes == then->bytes) ||
		   mutate("index_rows_read_ahead"));
}
