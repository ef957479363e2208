#include "storage/repair/clear.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/books.h"
#include "storage/rows/chunks.h"
#include "storage/rows/history_copy.h"
#include "storage/rows/slice.h"

/* Rows removed in one engine transaction. */
#define CLEAR_ROWS 1000u

void
st_clear_books(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid)
{
	/* Each installed row brings its entries. */
	const struct st_index_record whole = {.state = ST_INDEX_WHOLE};
	struct cl_span span = st_slice_span(c, gid);
	const struct cl_index *def;
	uint32_t table;
	size_t at = 0;

	while (st_slice_each(c, gid, &at, &table)) {
		size_t i = 0;

		st_count_forget(kv, table, span);
		while (!mutate("index_resync_kept") &&
		       (def = cl_index_each(c, table, &i))) {
			st_index_forget(kv, a, def->id, gid.slot, span);
			if (def->state != CL_INDEX_FAILED)
				st_index_write(
				    kv, a, def->id, gid.slot, &whole);
		}
	}
}

/* The old versions of a divergent replica are as doubtful as its rows. Returns
 * false when none are left. */
static bool
clear_history(struct kv *kv, struct st_clearing *x)
{
	struct st_history_range r = {
	    x->arena, x->catalog, x->gid, UINT64_MAX, x->at.key, STR_NONE};

	if (!x->at.index)
		st_history_clear(kv, &r);
	x->next.key = r.next;
	return r.next.len > 0;
}

/* Returns false when no index has entries left. */
static bool
clear_entries(struct kv *kv, struct st_clearing *x)
{
	struct cl_span span = st_slice_span(x->catalog, x->gid);
	const struct cl_object *o;
	size_t at = 0;

	if (!(span.first & CL_SLOT_INTERLEAVED) || mutate("index_resync_kept"))
		return false;
	while ((o = cl_each(x->catalog, CL_INDEX, &at))) {
		if (o->id < x->at.index ||
		    !st_slice_has(x->catalog, x->gid, o->u.index.table))
			continue;
		x->next.index = o->id;
		x->next.key = o->id == x->at.index ? x->at.key : STR_NONE;
		if (!st_index_clear(kv, x->arena, o->id, span, &x->next.key))
			x->next =
			    (struct st_clear_position){.index = o->id + 1};
		return true;
	}
	return false;
}

/* A resync clears only as far as its next page. A row of an earlier page may
 * therefore have got its entries from the old copy of its chunks. */
static void
remove_entries(struct kv *kv, struct st_clearing *x, struct str chunk)
{
	struct arena *a = arena_new(x->arena, "indexes");
	struct cur key = cur_of(chunk);
	struct st_indexes indexes;

	st_indexes_open(&indexes, a, x->catalog, cur_be32(&key), x->gid.slot);
	st_chunks_change_chunk(&indexes, kv, chunk, false);
	st_indexes_flush(&indexes, kv);
	arena_free(a);
}

static void
remove_row(struct kv *kv, struct st_clearing *x, struct str key, struct str row)
{
	size_t bytes = key.len + row.len;
	struct cl_row_head h;
	struct buf b;

	if (cl_row_head(row, &h) && (h.flags & CL_ROW_TOMBSTONE)) {
		buf_init(&b, x->arena);
		st_key_tombstone(&b, x->gid, h.stamp, key);
		kv_del(kv, KV_META, buf_view(&b));
	} else if (cl_key_is_chunk(key) && !mutate("cleared_chunks_indexed")) {
		CODE_PROBE("chunk_cleared", true);
		remove_entries(kv, x, key);
	}
	x->rows++;
	x->bytes += bytes;
	kv_del(kv, KV_ROWS, key);
	kv_freed(kv);
	if (x->reclaims)
		kv->dropped += bytes;
}

static void
clear_rows(struct kv *kv, struct st_clearing *x)
{
	struct st_slice s;
	struct str k, v;
	bool more;

	x->next = (struct st_clear_position){.rows = true};
	st_slice_open(&s, kv, x->arena, x->catalog, x->gid);
	s.upto = x->upto;
	s.skips_left = ST_SLICE_SKIPS;
	more = st_slice_seek(&s, x->at.rows ? x->at.key : STR_NONE, &k, &v);
	while (more && x->rows < CLEAR_ROWS && !kv_failed(kv)) {
		x->next.key = arena_str(x->arena, k);
		remove_row(kv, x, x->next.key, v);
		more = st_slice_next(&s, &k, &v);
	}
	if (s.paused.len)
		x->next.key = s.paused;
	x->done = !more && !s.paused.len;
	x->unknown = s.unknown;
	st_slice_close(&s);
}

void
st_clear_job(struct kv *kv, void *arg)
{
	struct st_clearing *x = arg;

	x->next = (struct st_clear_position){.rows = false};
	x->done = x->unknown = false;
	x->rows = x->bytes = 0;
	if (x->at.rows || !(clear_history(kv, x) || clear_entries(kv, x)))
		clear_rows(kv, x);
}
