#include "storage/repair/clear.h"

#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/books.h"
#include "storage/rows/chunks.h"
#include "storage/rows/folded.h"
#include "storage/rows/history_copy.h"
#include "storage/rows/remains.h"
#include "storage/rows/slice.h"

/* Rows removed in one engine transaction. */
#define CLEAR_ROWS 1000u
/* Likewise, bytes of rows whose index entries are derived. A row with large
 * values counts as more. */
#define DERIVED_BYTES   (256u << 10)
#define LARGE_ROW_BYTES (64u << 10)

void
st_clear_books(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, bool damaged)
{
	/* Each installed row brings its entries. */
	const struct st_index_record whole = {.state = ST_INDEX_WHOLE};
	struct cl_span span = st_slice_span(c, gid);
	const struct cl_index *def;
	uint32_t table;
	size_t at = 0;

	while (st_slice_each(c, gid, &at, &table)) {
		size_t i = 0;

		st_count_reset(kv, table, st_extent_of(c, gid, table).slots);
		while (!mutate("index_resync_kept") &&
		       (def = cl_index_each(c, table, &i))) {
			st_index_forget(kv, a, def->id, gid.slot, span);
			if (damaged) {
				st_index_note_strays(kv, a, c, def->id);
				st_fold_abandon(kv, a, c, def, gid.slot);
			}
			if (def->state != CL_INDEX_FAILED)
				st_index_write(
				    kv, a, def->id, gid.slot, &whole);
		}
	}
}

/* Iterates over the maintained indexes of the group's tables; *at from 0. */
static const struct cl_index *
next_index(const struct cl_catalog *c, struct st_gid gid, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(c, CL_INDEX, at)))
		if (o->u.index.state != CL_INDEX_FAILED &&
		    st_slice_has(c, gid, o->u.index.table))
			return &o->u.index;
	return NULL;
}

bool
st_keep_indexes(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid)
{
	const struct cl_index *def;
	struct st_index_record r;
	size_t at = 0;

	while ((def = next_index(c, gid, &at))) {
		st_index_read(kv, a, def->id, gid.slot, &r);
		if (r.state == ST_INDEX_CLEAR || r.state == ST_INDEX_FAILED)
			return false;
		if (r.state != ST_INDEX_WHOLE)
			st_index_write(kv, a, def->id, gid.slot,
			    &(struct st_index_record){.state = ST_INDEX_FILL});
	}
	return true;
}

/* No backfill runs at an incomplete replica, so an index that was created
 * during the pass has no record. */
void
st_kept_indexes_end(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid)
{
	const struct cl_index *def;
	struct st_index_record r;
	size_t at = 0;

	while ((def = next_index(c, gid, &at))) {
		st_index_read(kv, a, def->id, gid.slot, &r);
		if (r.state == ST_INDEX_FILL)
			st_index_write(kv, a, def->id, gid.slot,
			    &(struct st_index_record){.state = ST_INDEX_WHOLE});
	}
}

/* The old versions of a divergent replica are as doubtful as its rows. Returns
 * false when none are left. */
static bool
clear_history(struct kv *kv, struct st_clearing *x)
{
	struct st_history_range r = {
	    x->arena, x->catalog, x->gid, UINT64_MAX, x->next.key, STR_NONE};

	st_history_clear(kv, &r);
	x->next.key = r.next;
	return r.next.len > 0;
}

/* Whether a pass over the node's whole index has to find the group's entries.
 * Those of a shard normally go with their rows. */
static bool
needs_index_pass(
    struct kv *kv, const struct st_clearing *x, const struct cl_index *def)
{
	struct cl_extent e = st_extent_of(x->catalog, x->gid, def->table);

	if (!st_slice_has(x->catalog, x->gid, def->table) ||
	    st_extent_is_empty(&e) || mutate("index_resync_kept"))
		return false;
	return st_span_is_empty(e.slots)
		   ? st_index_has_strays(kv, x->arena, def->id)
		   : (e.slots.first & CL_SLOT_INTERLEAVED) != 0;
}

static void
move_to_id(struct st_clear_position *at, uint32_t id)
{
	if (at->id != id)
		at->key = STR_NONE;
	at->id = id;
}

static bool
clear_index(struct kv *kv, struct st_clearing *x, const struct cl_index *def)
{
	struct cl_extent e = st_extent_of(x->catalog, x->gid, def->table);

	if (!x->keeps_rows)
		return st_index_clear(kv, x->arena, def, &e, &x->next.key);
	return !mutate("stray_entries_kept") &&
	       st_index_clear_strays(
		   kv, x->arena, x->catalog, def, &e, &x->next.key);
}

/* Returns false when no index has entries left. */
static bool
clear_entries(struct kv *kv, struct st_clearing *x)
{
	const struct cl_object *o;
	size_t at = x->next.id;

	while ((o = cl_each(x->catalog, CL_INDEX, &at))) {
		if (!needs_index_pass(kv, x, &o->u.index))
			continue;
		move_to_id(&x->next, o->id);
		if (!clear_index(kv, x, &o->u.index))
			move_to_id(&x->next, o->id + 1);
		return true;
	}
	return false;
}

/* Returns the first id from `id` on that follows `letter` in a key of the file,
 * or UINT32_MAX. */
static uint32_t
first_stored(struct kv *kv, struct arena *a, enum kv_file file,
    struct str letter, uint32_t id)
{
	struct kv_cur *c = kv_open(kv, file);
	struct str k, v;
	struct buf from;

	buf_init(&from, a);
	buf_str(&from, letter);
	buf_be32(&from, id);
	id = UINT32_MAX;
	if (kv_seek(c, buf_view(&from), &k, &v) && str_has_prefix(k, letter)) {
		struct cur rest = cur_of(str_skip(k, letter.len));

		id = cur_be32(&rest);
	}
	kv_close(c);
	return id;
}

/* Removing a corrupt row would not take out what was counted for it, and the
 * row may have been another group's when a scrub found it. Returns
 * false when no bucket is left. */
static bool
recount_buckets(struct kv *kv, struct st_clearing *x)
{
	int64_t budget = ST_BUCKET_WEIGHT;
	size_t at = st_slice_after(x->gid, x->next.id ? x->next.id - 1 : 0);
	uint32_t table, with_rows = 0, with_counts = 0;

	while (!mutate("buckets_not_recounted") &&
	       st_slice_each(x->catalog, x->gid, &at, &table)) {
		struct cl_extent e = st_extent_of(x->catalog, x->gid, table);
		struct st_buckets b;

		if (table < x->next.id || !st_span_is_empty(e.slots) ||
		    st_extent_is_empty(&e))
			continue;
		/* A seek beyond the last row passes all rows that other jobs
		 * are adding, so a new replica must not seek for each table. */
		if (with_rows < table)
			with_rows = first_stored(
			    kv, x->arena, KV_ROWS, STR_NONE, table);
		if (with_counts < table)
			with_counts = first_stored(
			    kv, x->arena, KV_META, STR("C"), table);
		if (with_rows != table && with_counts != table)
			continue;
		b = st_count_buckets(kv, x->arena, table, NULL);
		move_to_id(&x->next, table);
		if (!st_buckets_recount(&b, &e, &x->next.key, &budget))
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
remove_hashed(
    struct kv *kv, struct st_clearing *x, struct str key, struct str row)
{
	struct cl_row_head h;
	struct buf b;

	if (cl_row_head(row, &h) && (h.flags & CL_ROW_TOMBSTONE)) {
		buf_init(&b, x->arena);
		st_key_tombstone(&b, x->gid, h.stamp, key);
		kv_del(kv, KV_META, buf_view(&b));
	} else if (cl_key_is_chunk(key) && !mutate("cleared_chunks_indexed")) {
		remove_entries(kv, x, key);
	}
	kv_del(kv, KV_ROWS, key);
	kv_freed(kv);
}

void
st_clear_spared(struct st_books *b, struct str key)
{
	struct st_clearing x = {b->arena, b->catalog, .gid = b->gid};
	struct str row;

	if (cl_key_is_ordered(key))
		st_books_drop(b, key);
	else if (kv_get(b->kv, KV_ROWS, key, &row))
		remove_hashed(b->kv, &x, key, row);
}

/* *at follows the page's rows as the keys ascend. */
static bool
is_spared(const struct cl_resync_page *page, uint32_t *at, struct str key)
{
	if (!page)
		return false;
	while (*at < page->n_rows && cl_key_cmp(page->rows[*at].key, key) < 0)
		++*at;
	return *at < page->n_rows && str_eq(page->rows[*at].key, key) &&
	       st_is_remains(page->rows[*at].value);
}

/* Removes the terms that st_count_reset has left. */
static void
forget_counts(struct kv *kv, const struct st_clearing *x)
{
	uint32_t table;
	size_t at = 0;

	while (st_slice_each(x->catalog, x->gid, &at, &table))
		st_count_forget(
		    kv, table, st_extent_of(x->catalog, x->gid, table).slots);
}

static void
clear_rows(struct kv *kv, struct st_clearing *x)
{
	struct st_books books;
	size_t derived = 0;
	uint32_t in_page = 0;
	struct st_slice s;
	struct str k, v;
	bool more;

	st_books_open(&books, kv, x->arena, x->catalog, x->gid);
	/* The walk decides. A damaged key among the chunks names no owner. */
	books.takes_departed = true;
	st_slice_open(&s, kv, x->arena, x->catalog, x->gid);
	s.upto = x->upto;
	s.skips_left = ST_SLICE_SKIPS;
	more = st_slice_seek(&s, x->next.key, &k, &v);
	while (more && x->rows < CLEAR_ROWS && derived < DERIVED_BYTES) {
		x->next.key = arena_str(x->arena, k);
		x->rows++;
		x->bytes += k.len + v.len;
		if (is_spared(x->page, &in_page, k)) {
			x->rows--;
		} else if (!cl_key_is_ordered(k) ||
			   mutate("shard_cleared_uncounted")) {
			remove_hashed(kv, x, x->next.key, v);
		} else if (!mutate("stale_shard_kept")) {
			derived +=
			    v.len + (cl_row_is_large(v) ? LARGE_ROW_BYTES : 0);
			st_books_drop(&books, x->next.key);
		}
		more = !kv_failed(kv) && st_slice_next(&s, &k, &v);
	}
	if (s.paused.len)
		x->next.key = s.paused;
	x->done = !more && !s.paused.len;
	x->unknown = s.unknown;
	st_slice_close(&s);
	st_books_close(&books);
	if (x->reclaims)
		kv->dropped += x->bytes;
	if (x->reclaims && x->done && !x->unknown)
		forget_counts(kv, x);
}

void
st_clear_job(struct kv *kv, void *arg)
{
	static bool (*const phases[])(struct kv *, struct st_clearing *) = {
	    [ST_CLEAR_HISTORY] = clear_history,
	    [ST_CLEAR_ENTRIES] = clear_entries,
	    [ST_CLEAR_BUCKETS] = recount_buckets};
	struct st_clearing *x = arg;

	x->next = x->at;
	x->next.key = arena_str(x->arena, x->at.key);
	x->done = x->unknown = false;
	x->rows = x->bytes = 0;
	while (x->next.phase != ST_CLEAR_ROWS) {
		if (phases[x->next.phase](kv, x))
			return;
		x->next =
		    (struct st_clear_position){.phase = x->next.phase + 1};
	}
	x->done = x->keeps_rows;
	if (!x->keeps_rows)
		clear_rows(kv, x);
}
