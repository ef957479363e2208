#include "storage/rows/books.h"

#include "base/mutate.h"
#include "cluster/row.h"
#include "cluster/system_column.h"
#include "storage/engine/kv.h"
#include "storage/rows/chunks.h"
#include "storage/rows/folded.h"
#include "storage/rows/history_chain.h"
#include "storage/rows/history_delta.h"
#include "storage/rows/slice.h"

/* After so many ascending new keys, one seek replaces the lookups of the rest.
 */
#define ASCENT_MIN 16u
/* The shortest runs that share records, and that use a cursor. */
#define PACKED_RUN_MIN 8u
#define CURSOR_RUN_MIN 48u
/* A job writes one record of counts if it changes so many slots of a table,
 * and at least this fraction of those that the record may have. */
#define SHARED_SLOTS_MIN 8u
#define SHARED_FRACTION  4u

uint64_t
st_books_bytes(struct kv *kv, const struct cl_catalog *c, struct st_gid gid)
{
	int64_t bytes = 0;
	uint32_t table;
	size_t at = 0;

	while (st_slice_each(c, gid, &at, &table)) {
		struct cl_extent e = st_extent_of(c, gid, table);

		bytes += st_count_extent(kv, kv_scratch(kv), table, &e).bytes;
	}
	return bytes > 0 ? (uint64_t)bytes : 0;
}

bool
st_books_has_tombstone(struct kv *kv, struct str key, cl_stamp stamp)
{
	struct cl_row_head h;
	struct str row;

	return kv_get(kv, KV_ROWS, key, &row) && cl_row_head(row, &h) &&
	       h.stamp == stamp && (h.flags & CL_ROW_TOMBSTONE);
}

void
st_books_refile(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct str key, cl_stamp stamp)
{
	struct st_gid owner;
	struct buf k;

	if (!st_slice_group_of(c, key, &owner) ||
	    !st_books_has_tombstone(kv, key, stamp))
		return;
	buf_init(&k, a);
	st_key_tombstone(&k, owner, stamp, key);
	kv_put(kv, KV_META, buf_view(&k), STR_NONE);
}

void
st_books_open(struct st_books *b, struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid)
{
	*b = (struct st_books){.kv = kv,
	    .arena = a,
	    .catalog = c,
	    .gid = gid,
	    .span = st_slice_span(c, gid)};
	st_range_delete_init(&b->range, a, &b->probe, b->span);
}

void
st_books_history(struct st_books *b, struct st_history *h, uint64_t index)
{
	b->history = h;
	b->index = index;
	buf_init(&b->scratch, b->arena);
	buf_init(&b->covered, b->arena);
	buf_init(&b->delta, b->arena);
	b->chains = st_chain_allowed(b->catalog, b->gid.placement);
}

static bool
may_share_records(const struct st_books *b)
{
	return cl_has_level(b->catalog, CL_FEATURE_BULK_RECORDS) &&
	       b->gid.placement != CL_PLACEMENT_CATALOG;
}

void
st_books_expect(struct st_books *b, uint32_t n)
{
	b->expected = b->gid.placement == CL_PLACEMENT_CATALOG ? 0 : n;
	b->declared_id = 0;
	kv_expect_run(b->kv, KV_ROWS, 0);
}

/* The keys of several hashed groups lie between each other, so each group would
 * split the packs of the others. */
static void
declare_run(struct st_books *b, uint32_t table, struct str key)
{
	bool alone =
	    cl_key_is_ordered(key) || (b->span.first == CL_SLOT_INTERLEAVED &&
					  b->span.last == UINT16_MAX);

	b->declared_id = table;
	kv_expect_run(b->kv, KV_ROWS, alone ? b->expected : 0);
}

void
st_books_begin_run(struct st_books *b, uint32_t n)
{
	st_books_expect(b, n);
	b->packs = n >= PACKED_RUN_MIN && may_share_records(b);
	if (n >= CURSOR_RUN_MIN)
		st_probe_open(&b->probe, b->kv, n);
}

void
st_books_end_run(struct st_books *b)
{
	st_range_delete_end(&b->range);
	for (uint32_t i = 0; b->packs && i < b->n; i++)
		st_tombstones_flush(&b->deltas[i].tombstones, b->kv);
	st_probe_close(&b->probe);
	st_books_expect(b, 0);
	b->packs = false;
}

static struct st_tally *
tally_of(struct st_books *b, struct st_delta *d, uint16_t slot)
{
	struct st_tally **bucket =
	    &b->tallies[(d->table ^ slot >> 7) % ST_TALLY_BUCKETS];
	struct st_tally *t = *bucket;

	while (t && (t->count.table != d->table || t->count.slot != slot))
		t = t->next;
	if (t)
		return t;
	t = NEW(b->arena, struct st_tally);
	*t = (struct st_tally){.count = {.table = d->table, .slot = slot},
	    .versions.shards = d->extent.shards,
	    .next = *bucket,
	    .older = d->newest};
	*bucket = d->newest = t;
	d->n_tallies++;
	return t;
}

static void
open_folds(struct st_books *b, struct st_delta *d)
{
	const struct cl_index *def = cl_catalog_index(b->catalog, d->table);

	for (uint32_t i = 0; i < d->indexes.n; i++)
		st_fold_lock(
		    b->kv, b->arena, b->catalog, d->indexes.list[i].def);
	if (!def || !st_index_may_fold(def))
		return;
	d->entry_rows = st_entry_rows_open(b->kv, b->arena, def);
	d->entry_rows->next = b->entry_rows;
	b->entry_rows = d->entry_rows;
	if (d->entry_rows->folded)
		st_fold_lock(b->kv, b->arena, b->catalog, def);
}

/* A Raft snapshot or a restore writes thousands of small tables in one job, in
 * the order of their ids. So the search starts with the last one. */
static struct st_delta *
table_delta(struct st_books *b, uint32_t table)
{
	struct st_delta *d;

	for (uint32_t i = b->n; table <= b->highest_table && i-- > 0;)
		if (b->deltas[i].table == table)
			return &b->deltas[i];
	if (table > b->highest_table)
		b->highest_table = table;
	if (b->n == b->cap) {
		uint32_t cap = b->cap ? b->cap * 2 : 4;

		b->deltas = arena_grow(b->arena, b->deltas,
		    b->cap * sizeof *b->deltas, cap * sizeof *b->deltas);
		b->cap = cap;
	}
	d = &b->deltas[b->n++];
	*d = (struct st_delta){.table = table,
	    .extent = st_extent_to_write(b->catalog, b->gid, table),
	    .changes.history_follows = b->history_follows};
	buf_init(&d->ascent.last, b->arena);
	st_tombstones_init(&d->tombstones, b->arena, b->gid);
	if (b->index)
		st_key_list_init(&d->changes.list, b->arena, b->packs);
	st_indexes_open(&d->indexes, b->arena, b->catalog, table, b->gid.slot);
	d->indexes.budget = b->budget;
	d->indexes.precomputed = b->precomputed;
	open_folds(b, d);
	return d;
}

/* Returns NULL for a key that the group does not own. */
static struct st_delta *
delta_of(struct st_books *b, struct str key)
{
	struct st_delta *d;
	uint32_t table;
	uint16_t slot;
	struct str pk;

	if (!cl_key_split(key, &table, &slot, &pk) ||
	    (slot == CL_SLOT_ORDERED && str_has_prefix(pk, ST_CHUNKS_END)))
		return NULL;
	d = table_delta(b, table);
	if (b->takes_departed && slot == CL_SLOT_ORDERED)
		return d;
	return cl_extent_has(&d->extent, slot, pk) ? d : NULL;
}

bool
st_books_owns(struct st_books *b, struct str key)
{
	return delta_of(b, key) != NULL;
}

/* After each change of a row. An ordered table counts by key, not by slot. */
static void
end_change(
    struct st_books *b, struct st_delta *d, struct st_tally *t, struct str key)
{
	uint64_t *delta;

	if (t->count.slot != CL_SLOT_ORDERED)
		return;
	delta = NEW_N(b->arena, uint64_t, ST_ROW_SUMS);
	delta[ST_SUM_KEYS] = (uint64_t)(int64_t)t->keys;
	delta[ST_SUM_BYTES] = (uint64_t)t->count.n.bytes;
	delta[ST_SUM_ROWS] = (uint64_t)t->count.n.rows;
	delta[ST_SUM_DIGEST] = t->count.n.digest;
	d->counted = arena_more(b->arena, d->counted, d->n_counted,
	    &d->cap_counted, sizeof *d->counted);
	d->counted[d->n_counted++] =
	    (struct st_bucket_change){str_skip(key, CL_KEY_PREFIX), delta};
	t->count.n = (struct st_count){0, 0, 0};
	t->keys = 0;
}

static void
count_row(struct st_tally *t, struct str key, struct str row,
    const struct cl_row_head *h)
{
	t->keys++;
	t->count.n.digest += cl_row_digest(key, h->flags, h->stamp);
	if (h->flags & CL_ROW_TOMBSTONE)
		return;
	t->count.n.rows += st_row_weight(key, row);
	t->count.n.bytes += (int64_t)(key.len + row.len);
}

static void
tombstone_key(struct st_books *b, struct buf *k, cl_stamp s, struct str key)
{
	buf_init(k, b->arena);
	st_key_tombstone(k, b->gid, s, key);
}

/* Moves the version before a tombstone to the history, if a range has kept it
 * in the row's place until now. */
static void
keep_covered(struct st_books *b, struct str key, cl_stamp deleted)
{
	if (b->replacing && !mutate("covered_version_lost") &&
	    kv_get_covered(b->kv, key, deleted, &b->covered))
		st_history_put_row(
		    b->kv, &b->scratch, key, buf_view(&b->covered), deleted);
}

static void
uncount(struct st_tally *t, struct str key, struct str row,
    const struct cl_row_head *h)
{
	struct st_count *n = &t->count.n;

	t->keys--;
	n->digest -= cl_row_digest(key, h->flags, h->stamp);
	if (h->flags & CL_ROW_TOMBSTONE)
		return;
	n->rows -= st_row_weight(key, row);
	n->bytes -= (int64_t)(key.len + row.len);
}

/* The index entries of a corrupt row are unknown, so they outlast it. */
static void
note_strays(struct st_books *b, uint32_t table)
{
	const struct cl_index *def;

	for (size_t at = 0; (def = cl_index_each(b->catalog, table, &at));)
		st_index_note_strays(b->kv, b->arena, b->catalog, def->id);
}

/* Keeps the version that `next` replaces. */
static void
keep_version(struct st_books *b, struct st_tally *t, const struct cl_row *old,
    struct str next)
{
	if (b->chains &&
	    !st_chain_mark(b->history, b->kv, &b->scratch, old, b->replacing) &&
	    st_delta_make(&b->delta, old->value, next))
		st_history_put_row(b->kv, &b->scratch, old->key,
		    buf_view(&b->delta), b->replacing);
	else if (b->packs)
		st_history_pack_add(
		    &t->versions, b->kv, &b->scratch, old, b->replacing);
	else
		st_history_put_row(
		    b->kv, &b->scratch, old->key, old->value, b->replacing);
}

/* Takes the old row, live or tombstone, out of the books; is there one? *live
 * is it as long as no other row is read, empty for a tombstone. `next` is
 * the row that replaces it, or empty. */
static bool
take_out(struct st_books *b, struct str key, struct str next,
    struct st_tally *t, struct str *live)
{
	struct cl_row_head h, later;
	struct str old;
	struct buf k;

	*live = STR_NONE;
	if (b->probe.cursor ? !st_probe_get(&b->probe, key, &old)
			    : !kv_get(b->kv, KV_ROWS, key, &old))
		return false;
	if (!cl_row_head(old, &h)) {
		struct st_entry_rows *r =
		    table_delta(b, t->count.table)->entry_rows;

		if (r)
			st_entry_rows_note(r, key, old, true);
		note_strays(b, t->count.table);
		/* A snapshot must not take the new version for the first. */
		if (b->replacing && !old.len)
			st_history_put_row(
			    b->kv, &b->scratch, key, old, b->replacing);
		return true;
	}
	if (b->replacing > h.stamp)
		keep_version(b, t, &(struct cl_row){key, old}, next);
	else if (cl_row_head(next, &later) && later.stamp == h.stamp &&
		 !str_eq(old, next))
		st_chain_detach(b->kv, &(struct cl_row){key, old});
	uncount(t, key, old, &h);
	if (h.flags & CL_ROW_TOMBSTONE) {
		keep_covered(b, key, h.stamp);
		tombstone_key(b, &k, h.stamp, key);
		kv_del(b->kv, KV_META, buf_view(&k));
		return true;
	}
	*live = old;
	return true;
}

/* The first stored key from `key` on; above all row keys if there is none. */
static struct str
next_stored(struct st_books *b, struct str key)
{
	struct kv_cur *c = kv_open(b->kv, KV_ROWS);
	struct str next = STR("\xff"), k, v;

	if (kv_seek(c, key, &k, &v))
		next = arena_str(b->arena, k);
	kv_close(c);
	return next;
}

/* As take_out, before the key is written. Only this group writes the keys of
 * its table and slots, so none lies between the last and the next of a run. */
static void
make_room(struct st_books *b, struct st_delta *d, struct st_tally *t,
    struct str key, struct str next, struct str *live)
{
	struct st_ascent *run = &d->ascent;

	if (b->probe.cursor) {
		run->n = 0;
		(void)take_out(b, key, next, t, live);
		return;
	}
	if (cl_key_cmp(key, buf_view(&run->last)) <= 0)
		run->n = 0;
	if (run->n == ASCENT_MIN)
		run->next = next_stored(b, key);
	*live = STR_NONE;
	if (run->n >= ASCENT_MIN && cl_key_cmp(key, run->next) < 0)
		run->n = ASCENT_MIN + 1;
	else if (take_out(b, key, next, t, live) || run->n >= ASCENT_MIN)
		run->n = 0;
	else
		run->n++;
	buf_set(&run->last, key);
}

/* `was` and `is` are empty unless they are live. */
static void
change_entries(struct st_books *b, struct st_delta *d, struct str key,
    struct str was, struct str is)
{
	if (d->entry_rows && was.len)
		st_entry_rows_note(d->entry_rows, key, was, true);
	if (d->entry_rows && is.len)
		st_entry_rows_note(d->entry_rows, key, is, false);
	st_chunks_change_row(&d->indexes, b->kv, key, was, is);
}

/* Keeps the indexes right while a row or a chunk is stored, or is removed if
 * `value` is empty. `was` and `is` are empty unless they are live. */
static void
store(struct st_books *b, struct st_delta *d, struct str key, struct str value,
    struct str was, struct str is)
{
	bool chunk = cl_key_is_chunk(key);

	d->indexes.replacing = b->replacing;
	if (!chunk)
		change_entries(b, d, key, was, is);
	else if (was.len && !is.len)
		st_chunks_change_chunk(&d->indexes, b->kv, key, false);
	if (b->probe.cursor)
		st_probe_put(&b->probe, value);
	else if (value.len)
		kv_put(b->kv, KV_ROWS, key, value);
	else
		kv_del(b->kv, KV_ROWS, key);
	if (chunk && is.len && !was.len)
		st_chunks_change_chunk(&d->indexes, b->kv, key, true);
	if (cl_row_is_large(is))
		st_history_note_large(b->history, b->kv);
}

/* As make_room and store, in one step, for a plain row of a run that adds keys.
 * Returns false if it has done nothing. */
static bool
store_new(
    struct st_books *b, struct st_delta *d, struct str key, struct str row)
{
	if (cl_key_is_chunk(key) || cl_row_is_large(row) ||
	    !st_probe_insert(&b->probe, key, row))
		return false;
	d->ascent.n = 0;
	d->indexes.replacing = b->replacing;
	change_entries(b, d, key, STR_NONE, row);
	return true;
}

/* As make_room and store for a tombstone, if a range can stand for it. The row
 * stays as the old version, so this frees no space and needs a history. */
static bool
delete_by_range(
    struct st_books *b, struct st_delta *d, struct st_tally *t, struct str key)
{
	struct str row = b->packs && b->replacing
			     ? st_range_delete_add(&b->range, d->extent.shards,
				   key, b->replacing)
			     : STR_NONE;
	struct cl_row_head h;

	if (!cl_row_head(row, &h))
		return false;
	uncount(t, key, row, &h);
	d->ascent.n = 0;
	d->indexes.replacing = b->replacing;
	change_entries(b, d, key, row, STR_NONE);
	return true;
}

void
st_books_put(struct st_books *b, struct str key, struct str value)
{
	struct st_delta *d = delta_of(b, key);
	struct cl_row_head h;
	struct str was = STR_NONE;
	struct st_tally *t;
	bool dead;

	if (!d || !cl_row_head(value, &h))
		return;
	if (b->expected && b->declared_id != d->table)
		declare_run(b, d->table, key);
	dead = h.flags & CL_ROW_TOMBSTONE;
	t = tally_of(b, d, cl_key_slot_of(key));
	b->replacing = b->index ? h.stamp : 0;
	st_history_note(&d->changes, key, h.stamp);
	if (!dead)
		st_range_delete_end(&b->range);
	if (dead ? !delete_by_range(b, d, t, key)
		 : !store_new(b, d, key, value)) {
		make_room(b, d, t, key, value, &was);
		store(b, d, key, value, was, dead ? STR_NONE : value);
	}
	count_row(t, key, value, &h);
	end_change(b, d, t, key);
	if (!dead)
		return;
	kv_freed(b->kv);
	st_tombstones_add(&d->tombstones, b->kv, key, h.stamp);
	if (!b->packs)
		st_tombstones_flush(&d->tombstones, b->kv);
}

/* A restore loads a row before its chunks, so an index that reads them is
 * backfilled afterwards. */
static void
load_entries(struct st_books *b, struct st_delta *d, struct st_index *index,
    const struct cl_row *row, struct kv *entries)
{
	struct st_index_record r = {.state = ST_INDEX_FILL};
	struct err *e;

	if (!st_chunks_indexed(index->def, row->value)) {
		e = st_index_load(
		    &d->indexes, index, b->kv, entries, row->key, row->value);
		if (!e)
			return;
		r = (struct st_index_record){.state = ST_INDEX_FAILED,
		    .text = st_index_failure(d->indexes.row, e)};
	}
	st_index_write(b->kv, d->indexes.row, index->def->id, b->gid.slot, &r);
}

void
st_books_count(
    struct st_books *b, struct str key, struct str value, struct kv *entries)
{
	struct st_delta *d = delta_of(b, key);
	bool chunk = cl_key_is_chunk(key);
	struct cl_row_head h;
	struct st_tally *t;

	ASSERT(d && cl_row_head(value, &h) && !(h.flags & CL_ROW_TOMBSTONE));
	for (uint32_t i = 0; !chunk && i < d->indexes.n; i++)
		load_entries(b, d, &d->indexes.list[i],
		    &(struct cl_row){key, value}, entries);
	if (cl_row_is_large(value))
		st_history_note_large(b->history, b->kv);
	t = tally_of(b, d, cl_key_slot_of(key));
	count_row(t, key, value, &h);
	end_change(b, d, t, key);
}

void
st_books_take_over(
    struct st_books *b, struct str key, struct str value, bool stays)
{
	struct st_delta *d = delta_of(b, key);
	struct cl_row_head h;

	if (!d || !cl_row_head(value, &h))
		return;
	if (!cl_key_is_ordered(key) && !mutate("kept_rows_uncounted"))
		count_row(tally_of(b, d, cl_key_slot_of(key)), key, value, &h);
	if (stays)
		st_history_note(&d->changes, key, h.stamp);
}

void
st_books_delete(struct st_books *b, struct str key, cl_stamp stamp)
{
	uint8_t row[CL_ROW_HEADER] = {CL_ROW_FORMAT, CL_ROW_TOMBSTONE};

	cl_row_set_stamp(row, stamp);
	st_books_put(b, key, str_of(row, sizeof row));
}

void
st_books_touch(
    struct st_books *b, struct str key, cl_stamp stamp, bool keeps_xmin)
{
	struct cl_row_head h;
	struct str row;

	st_range_delete_end(&b->range);
	if (!kv_get(b->kv, KV_ROWS, key, &row) || !cl_row_head(row, &h) ||
	    (h.flags & CL_ROW_TOMBSTONE))
		return;
	row = keeps_xmin ? cl_row_with_xmin(b->arena, row, cl_row_xmin(row))
			 : arena_str(b->arena, row);
	cl_row_set_stamp((uint8_t *)(uintptr_t)row.p, stamp);
	cl_row_set_newcomer(row, false);
	st_books_put(b, key, row);
}

/* Damage can put a row with an ordered key into a hashed table. Uncounting it
 * would leave a negative bucket there, which no rebuild resets. The extent of a
 * dropped or unknown ordered table has slots too, but its rows are in buckets.
 */
static bool
is_ordered_by_damage(
    const struct st_books *b, const struct st_delta *d, struct str key)
{
	return cl_key_is_ordered(key) && !st_span_is_empty(d->extent.slots) &&
	       !d->n_counted && !st_count_has_buckets(b->kv, d->table) &&
	       !mutate("hashed_table_gets_bucket");
}

void
st_books_drop(struct st_books *b, struct str key)
{
	struct st_delta *d = delta_of(b, key);
	struct st_tally *t = d ? tally_of(b, d, cl_key_slot_of(key)) : NULL;
	struct str was;

	ASSERT(!b->probe.cursor);
	b->replacing = 0;
	if (d && is_ordered_by_damage(b, d, key)) {
		kv_del(b->kv, KV_ROWS, key);
		return;
	}
	if (!d || !take_out(b, key, STR_NONE, t, &was))
		return;
	store(b, d, key, STR_NONE, was, STR_NONE);
	end_change(b, d, t, key);
	kv_freed(b->kv);
}

static bool
shares_counts(const struct st_books *b, const struct st_delta *d)
{
	uint32_t slots;

	if (d->n_tallies < SHARED_SLOTS_MIN || !may_share_records(b))
		return false;
	slots = cl_catalog_cluster(b->catalog)->slots;
	return d->n_tallies * SHARED_FRACTION >=
	       (uint32_t)(cl_slot_number(b->span.last, slots) -
			  cl_slot_number(b->span.first, slots));
}

struct merging {
	struct st_books *books;
	struct st_delta *delta;
};

static void
merge_ev(void *arg, const struct st_count_term *t)
{
	const struct merging *m = arg;

	if (t->slot & CL_SLOT_INTERLEAVED)
		st_count_add(
		    &tally_of(m->books, m->delta, t->slot)->count.n, &t->n);
}

static void
write_tallies(struct st_books *b, struct st_delta *d)
{
	bool shared = shares_counts(b, d);
	struct buf value;

	buf_init(&value, b->arena);
	if (shared)
		st_count_each_shared(b->kv, d->table, b->gid.slot, merge_ev,
		    &(struct merging){b, d});
	for (struct st_tally *t = d->newest; t && !kv_failed(b->kv);
	     t = t->older) {
		st_history_pack_flush(&t->versions, b->kv, &b->scratch);
		if (shared)
			st_count_share(&value, &t->count);
		else
			st_count_change(b->kv, &value, &t->count);
	}
	if (shared)
		st_count_store_shared(b->kv, d->table, b->gid.slot, &value);
}

static void
write_buckets(struct st_books *b, struct st_delta *d)
{
	struct st_buckets buckets = st_count_buckets(
	    b->kv, b->arena, d->table, b->restores ? NULL : d->extent.shards);

	st_buckets_change(&buckets, d->counted, d->n_counted);
}

void
st_books_close(struct st_books *b)
{
	for (struct st_delta *d = b->deltas; d != b->deltas + b->n; d++) {
		st_indexes_flush_with(&d->indexes, b->kv, b->entry_rows);
		if (b->history)
			st_history_end(b->history, b->kv, d->table, &d->changes,
			    b->gid.slot, b->index);
		if (b->changed && d->changes.newest)
			st_changed_note(
			    b->changed, d->table, d->changes.newest);
		write_tallies(b, d);
		if (d->n_counted)
			write_buckets(b, d);
	}
	/* The job may have written entry rows without rows of their table. */
	for (struct st_entry_rows *r = b->entry_rows; r; r = r->next)
		st_fold_flush(b->kv, b->arena, r->index,
		    &(struct st_index_writes){.n = 0}, r, true);
}
