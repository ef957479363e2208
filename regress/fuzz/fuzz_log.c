/* A record of the Raft log, and the entries in it. The same bytes are also read
 * as the index entries that the sandbox derives for a row, as a pack of old row
 * versions, as a list of tombstones, as a membership record, as logged locks,
 * as a minute of the metrics history, as a pack of rows, as the record of a
 * buffered run, and as a request with a write block. */
#include "cluster/key.h"
#include "cluster/row.h"
#include "cluster/write_block.h"
#include "storage/engine/kv.h"
#include "storage/engine/membership.h"
#include "storage/engine/pack.h"
#include "storage/engine/run_store.h"
#include "storage/rows/counts.h"
#include "storage/rows/derive.h"
#include "storage/rows/history_delta.h"
#include "storage/rows/history_pack.h"
#include "storage/rows/history_walk.h"
#include "storage/rows/tombstones.h"
#include "storage/runtime/minutes.h"
#include "storage/state/entry.h"
#include "storage/state/lineage.h"
#include "storage/state/logrun.h"
#include "storage/state/passed.h"
#include "storage/txn/lock_log.h"

#define LAST 1000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
read_as_roster(struct str record)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct st_whereabouts w;
	struct st_roster r;

	(void)st_whereabouts_get(a, record, &w);
	if (st_roster_get(a, record, &r))
		(void)st_lineage_check(r.lineage, r.lineage.processes);
	arena_free(a);
}

/* Whatever was stored, a gateway counts only once. */
static void
read_as_minute(struct str record)
{
	const struct cl_minute in = {.gateways = 1};
	struct buf once, twice;

	buf_init(&once, arena_new(NULL, "fuzz"));
	buf_init(&twice, once.arena);
	if (st_minute_merge(&once, record, 7, &in))
		ASSERT(!st_minute_merge(&twice, buf_view(&once), 7, &in));
	arena_free(once.arena);
}

static void
read_as_passed(struct str record)
{
	const struct st_owned owned = {.frozen = 5, .adopted = 3};
	struct st_passed p;

	st_passed_get(record, &owned, &p);
	ASSERT(st_passages_last(&p.frozen) == owned.frozen);
	(void)st_passages_concern(&p.frozen, 0, CL_ID_FIRST,
	    (struct cl_key_range){STR("c"), STR_NONE});
}

static void
read_as_derived(struct str bytes)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct st_derived d = {.pk = STR("key")};
	struct cur c = cur_of(bytes);

	if (st_derived_get(a, &c, &d))
		ASSERT(d.postings.n <= bytes.len &&
		       (!d.key.len || d.key.len >= d.pk.len));
	arena_free(a);
}

/* An engine in which every seek finds its key, with the same value. */
struct store {
	struct kv kv;
	struct kv_cur cursor;
	struct str value;
};

static struct kv_cur *
store_open(struct kv *kv, enum kv_file f)
{
	(void)f;
	return &CONTAINER(kv, struct store, kv)->cursor;
}

static bool
store_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	*k = key;
	*v = CONTAINER(c, struct store, cursor)->value;
	return true;
}

static bool
store_next(struct kv_cur *c, struct str *k, struct str *v)
{
	(void)c, (void)k, (void)v;
	return true;
}

static void
store_close(struct kv_cur *c)
{
	(void)c;
}

static struct store
store_of(struct str value)
{
	static const struct kv_ops ops = {.open = store_open,
	    .seek = store_seek,
	    .next = store_next,
	    .close = store_close};

	return (struct store){
	    {.ops = &ops, .is_view = true}, {.ops = &ops}, value};
}

static bool
is_within(struct str part, struct str all)
{
	return !part.len ||
	       (part.p >= all.p && part.p + part.len <= all.p + all.len);
}

static void
read_as_pack(struct str bytes)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct store s = store_of(bytes);
	struct buf scratch;
	struct str row;

	buf_init(&scratch, a);
	if (st_history_pack_find(kv_open(&s.kv, KV_HISTORY), &scratch,
		STR("\0\0\100\77\0\3c"), 1, &row))
		ASSERT(is_within(row, bytes));
	arena_free(a);
}

static void
read_as_history(struct str bytes, enum st_history_kind kind)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct st_history_walk w = {.kind = kind, .items = cur_of(bytes)};
	struct cl_old_version v;

	buf_init(&w.row_key, a);
	st_key_reader_open(&w.changes, bytes, 1, &w.row_key);
	while (st_history_walk_item(&w, &v))
		ASSERT(v.key.len >= CL_KEY_PREFIX && is_within(v.row, bytes));
	arena_free(a);
}

/* The delta has a length before it, and the rest is the later version. */
static void
read_as_delta(struct str bytes)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct cur c = cur_of(bytes);
	struct str first = cur_lenstr(&c), later = cur_bytes(&c, c.left);
	struct cl_row_head h;
	struct buf delta, old;

	buf_init(&delta, a);
	buf_init(&old, a);
	(void)st_delta_apply(&old, first, later);
	ASSERT(old.len <= bytes.len);
	if (cl_row_head(first, &h) && st_delta_make(&delta, first, later))
		ASSERT(st_delta_apply(&old, buf_view(&delta), later) &&
		       str_eq(buf_view(&old), first));
	arena_free(a);
}

static void
read_as_locks(struct str bytes)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct st_lock_record *r = NEW(a, struct st_lock_record);
	struct str again;
	struct buf row;

	st_lock_record_decode(bytes, r);
	buf_init(&row, a);
	cl_row_begin(&row, 0);
	cl_row_col(&row, 1, CL_TAG_BYTEA, bytes);
	st_lock_record_decode(buf_view(&row), r);
	again = st_lock_record_encode(a, r);
	ASSERT(r->incomplete || str_eq(again, buf_view(&row)));
	arena_free(a);
}

static void
read_as_tombstones(struct str bytes)
{
	static const uint8_t row[CL_ROW_HEADER] = {
	    CL_ROW_FORMAT, CL_ROW_TOMBSTONE};
	struct store s = store_of(str_of(row, sizeof row));
	struct st_forget left[ST_TOMBSTONE_LIST_KEYS];
	struct arena *a = arena_new(NULL, "fuzz");
	uint32_t n = st_tombstones_left(
	    &s.kv, a, &(struct cl_row){STR("Q"), bytes}, left);

	for (uint32_t i = 0; i < n; i++)
		ASSERT(left[i].key.len >= CL_KEY_PREFIX);
	arena_free(a);
}

/* The record's key has a length before it, and the rest is its value. */
static void
read_as_range(struct str bytes)
{
	struct cur c = cur_of(bytes);
	struct str key = cur_lenstr(&c);
	struct st_range_tombstone r;

	if (st_range_decode(key, cur_bytes(&c, c.left), &r))
		ASSERT(is_within(r.start, bytes) && is_within(r.end, bytes) &&
		       r.span.first <= r.span.last);
}

static void
read_as_counts(struct str bytes)
{
	struct st_count_record r;
	struct st_count_term t;

	st_count_open(&r, cur_of(STR("\0\0\0\1\177\377\0\0")), bytes);
	while (st_count_next(&r, &t))
		ASSERT(t.table == 1);
	st_count_open(&r, cur_of(STR("\0\0\0\1\200\1\377")), bytes);
	while (st_count_next(&r, &t))
		ASSERT(t.slot == CL_SLOT_ORDERED);
}

/* The key repeats the end of the value, as if the last row were empty. */
static void
read_as_packed_rows(struct str value)
{
	const size_t key_bytes = CL_KEY_PREFIX + 1;
	struct st_pack p;

	if (value.len < key_bytes ||
	    !st_pack_decode(str_skip(value, value.len - key_bytes), value, &p))
		return;
	for (uint32_t i = 0; i < p.n; i++)
		ASSERT(is_within(st_pack_key(&p, i), value) &&
		       is_within(st_pack_value(&p, i), value) &&
		       st_pack_find(&p, st_pack_key(&p, i)) == i);
}

static void
read_as_buffered_run(struct str value)
{
	struct st_buffered_run r;

	if (st_run_decode(value, &r))
		ASSERT(is_within(r.first, value) && is_within(r.last, value));
}

/* A precondition's key has a length before it, and the rest is the block. */
static void
read_as_write_block(struct str bytes)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct cur c = cur_of(bytes);
	struct cl_cond cond = {CL_COND_BLOCK, cur_lenstr(&c), 0};
	struct cl_write write = {
	    CL_WRITE_BLOCK, STR_NONE, cur_bytes(&c, c.left)};
	struct cl_write_set set = {&cond, 1, &write, 1};
	struct cl_block_contents in;
	bool opens = cl_block_open(a, write.value, &in);
	struct str block;

	for (uint32_t i = 0; opens && i < in.n_writes; i++)
		ASSERT(is_within(in.writes[i].key, in.list) &&
		       is_within(in.writes[i].value, in.list));
	if (!cl_block_expand(a, &set, &block))
		ASSERT(opens && set.n_conds <= in.n_writes);
	arena_free(a);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str record = str_of(data, size), bytes;
	struct st_entry e;
	struct st_run run;
	struct arena *a;
	struct buf again;

	read_as_derived(record);
	read_as_pack(record);
	read_as_packed_rows(record);
	read_as_buffered_run(record);
	read_as_write_block(record);
	read_as_delta(record);
	read_as_passed(record);
	read_as_minute(record);
	read_as_history(record, ST_HISTORY_PACK);
	read_as_history(record, ST_HISTORY_CHANGES);
	read_as_tombstones(record);
	read_as_range(record);
	read_as_counts(record);
	read_as_locks(record);
	read_as_roster(record);
	(void)st_membership_get(record, &(struct st_membership){.member = 0});
	if (!st_run_open(&run, LAST, record))
		return 0;
	a = arena_new(NULL, "fuzz");
	buf_init(&again, a);
	if (!run.single)
		st_run_begin(&again, run.left);
	while (st_run_next(&run, &bytes)) {
		(void)st_entry_decode(a, bytes, &e);
		st_run_add(&again, bytes);
	}
	ASSERT(run.index == LAST + 1);
	ASSERT(run.single || str_eq(buf_view(&again), record));
	arena_free(a);
	return 0;
}
