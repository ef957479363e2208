/* The history of rows and index entries: its format, and views as of a stamp
 * compared with a model. */
#include "storage/rows/history_int.h"

#include "cluster/key.h"
#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/rows/history_merge.h"
#include "storage/rows/view.h"
#include "storage/t/rig.h"

#define TABLE  16384u
#define INDEX  16385u
#define SLOT   3u
#define KEYS   12u
#define VALUES 6u
#define STEPS  300u
#define EPOCH  ((cl_stamp)1 << ST_EPOCH_SHIFT)

static struct arena *arena;
static struct st_history *history;
static uint64_t seed;
static void (*job)(struct kv *kv);

/* After each step: its stamp, and the value of each key; 0 if it has no row. */
static cl_stamp stamps[STEPS];
static uint8_t model[STEPS][KEYS];

static uint32_t
below(uint32_t n)
{
	seed = seed * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(seed >> 33) % n;
}

static void
call_job(struct kv *kv, void *arg)
{
	(void)arg;
	job(kv);
}

static void
run_job(struct rig *r)
{
	rig_open(r);
	CHECK(engine_run(r->engine, 0, ENGINE_WRITE, call_job, NULL) ==
	      ENGINE_OK);
	rig_close(r);
}

static void
run(void (*fn)(struct kv *kv))
{
	static struct rig rig;

	arena = arena_new(NULL, "history");
	history = st_history_new(arena);
	seed = cu_seed();
	job = fn;
	rig_start(&rig, RIG_MEM);
	rig_run(&rig, run_job);
	rig_stop(&rig);
	arena_free(arena);
}

static struct str
row_key(uint8_t key)
{
	struct buf b;

	buf_init(&b, arena);
	cl_key_prefix(&b, TABLE, SLOT);
	buf_u8(&b, key);
	return buf_view(&b);
}

static struct str
entry_key(uint8_t value, uint8_t key)
{
	struct buf b;

	buf_init(&b, arena);
	cl_key_prefix(&b, INDEX, SLOT);
	buf_u8(&b, value);
	buf_u8(&b, key);
	return buf_view(&b);
}

/* A header and one byte; for 0, a tombstone. */
static struct str
row_of(uint8_t value, cl_stamp stamp)
{
	struct buf b;

	buf_init(&b, arena);
	cl_row_begin(&b, (uint8_t)(value ? 0 : CL_ROW_TOMBSTONE));
	cl_row_set_stamp(b.p, stamp);
	if (value)
		buf_u8(&b, value);
	return buf_view(&b);
}

static uint8_t
value_of(struct str row)
{
	return row.len > CL_ROW_HEADER ? (uint8_t)row.p[CL_ROW_HEADER] : 0;
}

/* Writes a row and its index entry as an applied log entry does. */
static void
write_row(
    struct kv *kv, uint8_t key, uint8_t value, cl_stamp stamp, uint64_t index)
{
	struct st_changes changes = {0};
	struct str k = row_key(key), old;
	uint8_t was = 0;
	struct buf scratch;

	buf_init(&scratch, arena);
	st_key_list_init(&changes.list, arena, stamp % 2);
	if (kv_get(kv, KV_ROWS, k, &old)) {
		was = value_of(old);
		st_history_put_row(
		    kv, &scratch, k, arena_str(arena, old), stamp);
	}
	if (was && was != value) {
		st_history_put_entry(
		    kv, &scratch, entry_key(was, key), STR("e"), stamp);
		kv_del(kv, KV_INDEX, entry_key(was, key));
	}
	if (value)
		kv_put(kv, KV_INDEX, entry_key(value, key), STR("e"));
	kv_put(kv, KV_ROWS, k, row_of(value, stamp));
	st_history_note(&changes, k, stamp);
	st_history_end(history, kv, TABLE, &changes, 7, index);
}

static void
write_steps(struct kv *kv)
{
	cl_stamp stamp = 5 * EPOCH;

	memset(model, 0, sizeof model);
	for (uint32_t i = 0; i < STEPS; i++) {
		uint8_t key = (uint8_t)below(KEYS);

		if (i)
			memcpy(model[i], model[i - 1], KEYS);
		stamps[i] = stamp += 1 + (below(8) ? 0 : below(2 * EPOCH));
		model[i][key] = (uint8_t)below(VALUES);
		write_row(kv, key, model[i][key], stamp, i + 1);
	}
}

/* ---- the format ---- */

static void
expect_record(struct kv *kv, struct str key, struct str value)
{
	struct str found;

	CHECK(kv_get(kv, KV_HISTORY, key, &found) && str_eq(found, value));
}

static void
format_job(struct kv *kv)
{
	write_row(kv, 9, 4, 2 * EPOCH + 1, 0);
	write_row(kv, 9, 5, 2 * EPOCH + 2, 6);
	write_row(kv, 9, 5, 3 * EPOCH - 1, 7);
	expect_record(kv,
	    STR("\0\0\100\0\0\0\0\2R\17\0\3\11\0\0\0\0\27\377\377\377"),
	    row_of(5, 2 * EPOCH + 2));
	expect_record(kv, STR("\0\0\100\0\0\0\0\0H"), STR("\0\0\0\0\20\0\0\1"));
	expect_record(kv, STR("\0\0\100\0\0\0\0\2R\0\0\3\11\0\0\0\0\20\0\0\2"),
	    row_of(4, 2 * EPOCH + 1));
	expect_record(kv, STR("\0\0\100\1\0\0\0\2I\0\3\4\11"),
	    STR("\0\3\0\0\0\0\20\0\0\2e"));
	expect_record(kv,
	    STR("\0\0\100\0\0\0\0\2C\0\0\0\0\20\0\0\2\0\7\0\0\0\0\0\0\0\6"),
	    STR("\1\0\0\0\0\20\0\0\2\0\3\1\11"));
}

static void
records_have_their_vectors(void)
{
	run(format_job);
}

/* ---- views ---- */

/* Returns whether the rows as of the step could be read. */
static bool
rows_match(struct kv *kv, uint32_t step)
{
	struct st_as_of at = {history, stamps[step], 0, 0, NULL};
	struct kv *view = st_history_view(kv, arena, &at, TABLE);
	struct str row;

	for (uint8_t key = 0; key < KEYS; key++) {
		uint8_t value = kv_get(view, KV_ROWS, row_key(key), &row)
				    ? value_of(row)
				    : 0;

		if (at.why) {
			CHECK(at.why == CL_REFUSE_TOO_OLD);
			return false;
		}
		CHECK(value == model[step][key]);
	}
	return true;
}

/* A scan has each entry of that step once and in order, among others that the
 * reader rejects by their rows. */
static bool
entries_match(struct kv *kv, uint32_t step, bool reverse)
{
	struct st_as_of at = {history, stamps[step], 0, 0, NULL};
	struct kv_cur *c =
	    kv_open(st_history_view(kv, arena, &at, TABLE), KV_INDEX);
	struct str k, v, last = STR_NONE;
	uint32_t found = 0, rows = 0;
	bool more = reverse ? kv_seek_before(c, entry_key(VALUES, 0), &k, &v)
			    : kv_seek(c, entry_key(0, 0), &k, &v);

	for (; more; more = (reverse ? kv_prev : kv_next)(c, &k, &v)) {
		const uint8_t *tail = (const uint8_t *)k.p + CL_KEY_PREFIX;

		CHECK(!last.len || (reverse ? -1 : 1) * str_cmp(k, last) > 0);
		CHECK(str_eq(v, STR("e")));
		found += model[step][tail[1]] == tail[0];
		last = arena_str(arena, k);
	}
	kv_close(c);
	for (uint8_t key = 0; key < KEYS; key++)
		rows += model[step][key] != 0;
	CHECK(at.why || found == rows);
	return !at.why;
}

static bool
step_matches(struct kv *kv, uint32_t step)
{
	bool rows = rows_match(kv, step);
	bool forward = entries_match(kv, step, false);

	return entries_match(kv, step, true) && rows && forward;
}

static void
views_job(struct kv *kv)
{
	write_steps(kv);
	for (uint32_t i = 0; i < STEPS; i++)
		CHECK(step_matches(kv, i));
}

static void
a_view_shows_every_past_state(void)
{
	run(views_job);
}

static void
pruned_job(struct kv *kv)
{
	write_steps(kv);
	for (uint32_t id = TABLE; id <= INDEX; id++)
		while (st_history_prune(kv, arena, id, stamps[STEPS / 2]))
			continue;
	CHECK(!rows_match(kv, 0));
	for (uint32_t i = 0; i < STEPS; i++)
		CHECK(step_matches(kv, i) || i < STEPS / 2);
	for (uint32_t id = TABLE; id <= INDEX; id++)
		while (st_history_prune(kv, arena, id, UINT64_MAX))
			continue;
	CHECK(st_history_next_id(kv, 1) == 0);
}

static void
a_pruned_state_is_refused_and_never_wrong(void)
{
	run(pruned_job);
}

/* One cursor seeks back and forth, and finds the entries of each value. */
static void
check_seeks(struct kv *kv, uint32_t step)
{
	struct st_as_of at = {history, stamps[step], 0, 0, NULL};
	struct kv_cur *c =
	    kv_open(st_history_view(kv, arena, &at, TABLE), KV_INDEX);

	for (uint32_t i = 0; i < 2 * VALUES; i++) {
		uint8_t value = (uint8_t)(1 + below(VALUES - 1));
		bool reverse = i >= VALUES && below(4);
		uint32_t missing = 0;
		struct str k, v;

		for (uint8_t key = 0; key < KEYS; key++)
			missing += model[step][key] == value;
		for (bool more = (reverse ? kv_seek_before : kv_seek)(
			 c, entry_key(value, reverse ? KEYS : 0), &k, &v);
		     more && (uint8_t)k.p[CL_KEY_PREFIX] == value;
		     more = (reverse ? kv_prev : kv_next)(c, &k, &v))
			missing -=
			    model[step][(uint8_t)k.p[CL_KEY_PREFIX + 1]] ==
			    value;
		CHECK(!missing && !at.why);
	}
	kv_close(c);
}

static void
merge_blocks(struct kv *kv, uint32_t from, uint32_t now)
{
	struct st_entry_merge m = {
	    .arena = arena, .index = INDEX, .first = from};

	for (; (m.end = st_merge_block_end(m.first, now)); m.first = m.end)
		do {
			(void)st_merge_entries(kv, &m);
			m.from = m.next;
		} while (m.from.len);
}

/* Returns the runs, and adds their records to *records. */
static uint32_t
count_runs(struct kv *kv, uint32_t *records)
{
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	uint32_t runs = 0;
	struct str k, v;
	struct buf b;

	buf_init(&b, arena);
	for (uint32_t e = 0; (e = st_history_next_run(
				  c, &b, INDEX, e, UINT32_MAX)) != UINT32_MAX;
	     e++, runs++) {
		st_history_head(&b, INDEX, e, ST_HISTORY_ENTRY);
		for (bool more = kv_seek(c, buf_view(&b), &k, &v);
		     more && str_has_prefix(k, buf_view(&b));
		     more = kv_next(c, &k, &v))
			++*records;
	}
	kv_close(c);
	return runs;
}

static void
merged_job(struct kv *kv)
{
	uint32_t last;

	write_steps(kv);
	last = st_history_epoch(stamps[STEPS - 1]);
	for (uint32_t now = 0; now < 2 * last; now += 1 + below(last / 2)) {
		merge_blocks(kv, below(last), now);
		for (uint32_t i = below(8); i < STEPS; i += 8) {
			CHECK(step_matches(kv, i));
			check_seeks(kv, i);
		}
	}
	while (st_history_prune(kv, arena, INDEX, stamps[STEPS / 2]))
		continue;
	for (uint32_t i = 0; i < STEPS; i++)
		CHECK(step_matches(kv, i) || i < STEPS / 2);
}

static void
merged_entries_show_the_same_states(void)
{
	run(merged_job);
}

/* An hour, in which the entry rows of a unique index change too. */
static void
runs_job(struct kv *kv)
{
	const uint32_t first = 1000 + below(5000), epochs = 1800;
	uint32_t records = 0;
	struct buf scratch;

	buf_init(&scratch, arena);
	for (uint32_t e = 0; e < epochs; e++) {
		struct str key =
		    entry_key((uint8_t)(e / 100), (uint8_t)(e % 100));

		st_history_put_entry(
		    kv, &scratch, key, STR("e"), (first + e) * EPOCH);
		st_history_put_entry(kv, &scratch,
		    entry_key((uint8_t)(e / 100), (uint8_t)(100 + e % 100)),
		    STR("e"), (first + e) * EPOCH);
		st_history_put_row(
		    kv, &scratch, key, row_of(1, 1), (first + e) * EPOCH);
	}
	merge_blocks(kv, first, first + epochs);
	CHECK(count_runs(kv, &records) < 25 && records == 2 * epochs);
}

static void
an_hour_leaves_few_runs(void)
{
	run(runs_job);
}

static void
strict_job(struct kv *kv)
{
	struct st_as_of at = {history, 10, UINT64_MAX, 0, NULL};
	struct kv *view = st_history_view(kv, arena, &at, TABLE);
	struct str row;

	write_row(kv, 1, 4, 10, 1);
	CHECK(!st_as_of_differs(&at, TABLE));
	write_row(kv, 2, 5, 11, 2);
	CHECK(st_as_of_differs(&at, TABLE));
	CHECK(kv_get(view, KV_ROWS, row_key(1), &row) && !at.why);
	(void)kv_get(view, KV_ROWS, row_key(2), &row);
	CHECK(at.why == CL_REFUSE_UNCERTAIN);
	/* Only a version in (10, 12] is uncertain, also if it was replaced. */
	at = (struct st_as_of){history, 10, 12, 0, NULL};
	write_row(kv, 1, 6, 13, 3);
	write_row(kv, 2, 7, 14, 4);
	CHECK(kv_get(view, KV_ROWS, row_key(1), &row) && !at.why);
	(void)kv_get(view, KV_ROWS, row_key(2), &row);
	CHECK(at.why == CL_REFUSE_UNCERTAIN);
}

static void
a_strict_view_refuses_a_later_version(void)
{
	run(strict_job);
}

CU_MAIN("history", {"records_have_their_vectors", records_have_their_vectors},
    {"a_view_shows_every_past_state", a_view_shows_every_past_state},
    {"a_pruned_state_is_refused_and_never_wrong",
	a_pruned_state_is_refused_and_never_wrong},
    {"merged_entries_show_the_same_states",
	merged_entries_show_the_same_states},
    {"an_hour_leaves_few_runs", an_hour_leaves_few_runs},
    {"a_strict_view_refuses_a_later_version",
	a_strict_view_refuses_a_later_version})
