#include "storage/index/fill_slice.h"

#include "base/mutate.h"
#include "base/sandbox.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/rows/chunks.h"
#include "storage/rows/folded.h"
#include "storage/rows/history.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/index_terms.h"
#include "storage/rows/slice.h"

/* Removes some entries, in the order of their keys. */
static void
clear_some(struct kv *kv, struct st_fill_slice *s, const struct cl_index *def)
{
	struct cl_extent e = st_extent_of(s->catalog, s->gid, s->table);

	if (!st_index_may_clear(&e))
		kv_abort(kv);
	else if (!st_index_clear(kv, s->arena, def, &e, &s->r.upto))
		s->r = (struct st_index_record){.state = ST_INDEX_FILL};
}

/* A row whose chunks are incomplete gets its entries with the last one. */
static struct err *
add_large(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i, struct str key, struct str value)
{
	struct arena *a = arena_new(s->arena, "large values");
	struct err *e = st_chunks_for_index(kv, a, i->def, cl_key_slot_of(key),
	    &(struct cl_row){str_skip(key, CL_KEY_PREFIX), value}, &value);

	s->bytes += value.len;
	if (!e && value.len)
		e = st_index_add(x, i, kv, key, value);
	if (e)
		e = err_copy(s->arena, e);
	arena_free(a);
	return e;
}

/* Puts the entry of one row; false when it cannot have one. */
static bool
fill_row(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i, struct str key, struct str value)
{
	struct cl_row_head h;
	struct err *e;

	if (i->collated && !i->computed &&
	    st_row_is_costly_to_collate(s->catalog, i->def, key, value)) {
		s->costly = true;
		kv_abort(kv);
		return false;
	}
	if (!cl_row_head(value, &h))
		e = ERR(s->arena, ERRCODE_DATA_CORRUPTED, "a row is corrupt");
	else if (h.flags & CL_ROW_TOMBSTONE)
		return true;
	else
		e = cl_row_is_large(value) ? add_large(kv, s, x, i, key, value)
					   : st_index_add(x, i, kv, key, value);
	if (!e)
		return true;
	s->r = (struct st_index_record){
	    .state = ST_INDEX_FAILED, .text = st_index_failure(s->arena, e)};
	return false;
}

static void
fill_some(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i)
{
	struct st_slice rows;
	struct buf last;
	struct str k, v;
	bool more;

	buf_init(&last, s->arena);
	st_slice_open(&rows, kv, s->arena, s->catalog, s->gid);
	rows.skips_left = ST_SLICE_SKIPS;
	more = st_slice_seek_rows(&rows, s->table, s->r.upto, &k, &v);
	while (more && s->rows < s->rows_max && s->bytes < s->bytes_max) {
		if (!fill_row(kv, s, x, i, k, v)) {
			st_slice_close(&rows);
			return;
		}
		s->rows++;
		s->bytes += k.len + v.len;
		if (i->collated)
			s->bytes += st_collation_cost(s->catalog, k, v);
		buf_set(&last, k);
		more = st_slice_next(&rows, &k, &v);
	}
	if (more || rows.paused.len)
		s->r = (struct st_index_record){.state = ST_INDEX_FILL,
		    .upto = str_skip(
			more ? buf_view(&last) : rows.paused, CL_KEY_PREFIX)};
	else
		s->r = (struct st_index_record){.state = ST_INDEX_WHOLE};
	st_slice_close(&rows);
}

static void
put_sorted(struct kv *kv, struct st_indexes *x, struct st_index *i,
    const struct st_sorted_entry *e, struct buf *value, bool folded)
{
	if (e->kind == ST_SORTED_ENTRY) {
		value->len = 0;
		st_index_value_put(value, e->columns);
		buf_str(value, e->value);
		if (folded)
			st_index_writes_add(
			    &i->writes, x->arena, e->key, buf_view(value));
		else
			kv_put(kv, KV_INDEX, e->key, buf_view(value));
	} else if (e->kind == ST_SORTED_POSTING) {
		kv_put(kv, KV_INDEX, e->key, e->value);
	} else if (e->value.len) {
		st_terms_count_row(x, i, kv,
		    st_sorted_row_key(x->arena, i->def->table, e), e->value);
	}
}

/* The entries of a row that may have changed since it was read are derived
 * again. Its writer has added none if it has left the key as it was. Such a row
 * stays suspect for the whole round, so its postings can wait for its end. */
static bool
fill_sorted(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i, const struct cl_extent *owned)
{
	const struct st_fill_part *p = s->part;
	bool doubted = st_fill_part_is_doubted(p, s->catalog, s->table);
	bool folded = st_is_folded(kv, s->arena, i->def);
	struct arena *a = arena_new(s->arena, "written row");
	struct buf value;

	buf_init(&value, s->arena);
	s->rows = p->rows;
	for (uint32_t k = 0; k < p->n && !kv_failed(kv); k++) {
		const struct st_sorted_entry *e = &p->entries[k];
		struct str key, row,
		    pk = str_skip(e->key, CL_KEY_PREFIX + e->columns);

		if (owned && !cl_extent_has(owned, cl_key_slot_of(e->key), pk))
			continue;
		if (e->kind != ST_SORTED_UNKNOWN && !doubted &&
		    (!st_written_has(p->written, s->table, pk) ||
			mutate("index_sorted_unchecked"))) {
			if (!i->looks_ahead)
				put_sorted(kv, x, i, e, &value, folded);
			continue;
		}
		if (e->kind == ST_SORTED_POSTING ||
		    (e->kind == ST_SORTED_ROW_END &&
			mutate("sorted_row_incomplete")))
			continue;
		arena_reset(a);
		key = st_sorted_row_key(a, s->table, e);
		if (kv_get(kv, KV_ROWS, key, &row) &&
		    !fill_row(kv, s, x, i, key, arena_str(a, row)))
			return false;
	}
	return true;
}

static void
fill_part(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i)
{
	const struct st_fill_part *p = s->part;
	struct cl_extent owned = st_extent_of(s->catalog, s->gid, s->table);
	bool moved = p->extent_version != st_extent_version(s->catalog, s->gid);

	if (s->r.state != ST_INDEX_FILL)
		return;
	if (s->round->phase == ST_SORT_JOINING)
		s->r.text = p->token;
	s->stays = str_eq(s->r.text, p->token) &&
		   fill_sorted(kv, s, x, i, moved ? &owned : NULL);
	if (s->stays && s->round->phase == ST_SORT_ENDED && p->end.state)
		s->r = p->end;
}

/* The engine appends keys faster than it inserts them between others, so the
 * first slice leaves its entries to the round that follows. */
static void
fill_plain(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i)
{
	bool first = s->r.state == ST_INDEX_NONE;

	fill_some(kv, s, x, i);
	if (!first || !s->sorts || i->computed || s->r.state != ST_INDEX_FILL)
		return;
	s->r.upto = STR_NONE;
	s->rows = i->writes.n = 0;
}

void
st_fill_slice_job(struct kv *kv, void *arg)
{
	struct st_fill_slice *s = arg;
	struct st_indexes x;

	s->rows = 0;
	s->bytes = 0;
	s->stays = false;
	st_index_read(kv, s->arena, s->index, s->gid.slot, &s->r);
	if (s->r.state >= ST_INDEX_WHOLE)
		return;
	if (!mutate("late_index_complete"))
		st_history_lacks_entries(kv, s->catalog, s->index, s->since);
	st_indexes_open(&x, s->arena, s->catalog, s->table, s->gid.slot);
	for (uint32_t i = 0; i < x.n; i++) {
		if (x.list[i].def->id != s->index)
			continue;
		x.list[i].known = s->known;
		x.list[i].computed |= s->known != NULL;
		if (s->r.state == ST_INDEX_CLEAR)
			clear_some(kv, s, x.list[i].def);
		else if (s->part)
			fill_part(kv, s, &x, &x.list[i]);
		else
			fill_plain(kv, s, &x, &x.list[i]);
		st_indexes_flush(&x, kv);
		if (x.list[i].failure.len)
			s->r = (struct st_index_record){
			    ST_INDEX_FAILED, .text = x.list[i].failure};
		st_index_write(kv, s->arena, s->index, s->gid.slot, &s->r);
	}
}

void
st_fill_look_ahead_job(struct kv *kv, void *arg)
{
	struct st_fill_slice s = *(const struct st_fill_slice *)arg;
	struct st_indexes x;

	st_index_read(kv, s.arena, s.index, s.gid.slot, &s.r);
	if (s.r.state >= ST_INDEX_WHOLE || s.r.state == ST_INDEX_CLEAR)
		return;
	st_indexes_open(&x, s.arena, s.catalog, s.table, s.gid.slot);
	sandbox_abandon_on(s.dropped);
	for (uint32_t i = 0; i < x.n; i++) {
		if (x.list[i].def->id != s.index)
			continue;
		x.list[i].known = s.known;
		x.list[i].looks_ahead = x.list[i].computed = true;
		if (s.part)
			fill_part(kv, &s, &x, &x.list[i]);
		else
			fill_some(kv, &s, &x, &x.list[i]);
		st_indexes_flush(&x, kv);
	}
	sandbox_abandon_on(NULL);
}
