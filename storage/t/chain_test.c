/* The chains of row versions: deltas and milestones, their formats, and all
 * ways to read them compared with a model. */
#include "storage/rows/history_chain.h"

#include "cluster/feature.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/rows/books.h"
#include "storage/rows/history_copy.h"
#include "storage/rows/history_delta.h"
#include "storage/rows/view.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"

#define KEYS  6u
#define STEPS 1500u
#define WIDE  1200u
#define EPOCH ((cl_stamp)1 << ST_EPOCH_SHIFT)

static const struct st_gid gid = {CL_PLACEMENT_DEFAULT, 0, 1};
static struct node_rig nr;
static struct arena *arena;
static void (*body)(struct kv *kv);
static const struct cl_table *table;
static struct str keys[KEYS];
static uint64_t seed, entries;
static cl_stamp start;

static uint32_t
below(uint32_t n)
{
	seed = seed * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(seed >> 33) % n;
}

static void
body_job(struct kv *kv, void *arg)
{
	(void)arg;
	body(kv);
}

static void
boot(struct rig *r)
{
	uint16_t slot;

	nr_node(&nr);
	MUST(nr.told.ready);
	arena = r->arena;
	table = nr_table(&nr, "t");
	for (uint32_t i = 0; i < KEYS; i++)
		keys[i] = nr_key(&nr, table, i, &slot);
	start = st_now(nr.node) + (1 + below(1000)) * EPOCH;
	MUST(engine_run(nr.node->engine, ST_LANE_META, ENGINE_WRITE, body_job,
		 NULL) == ENGINE_OK);
	nr_node_stop(&nr);
}

static void
run(uint32_t level, void (*fn)(struct kv *kv))
{
	seed = cu_seed();
	body = fn;
	nr_start(&nr, RIG_MEM, 4);
	nr.groups = 1;
	nr.conf.level = level;
	rig_run(&nr.r, boot);
	nr_stop(&nr);
}

static struct str
row_of(cl_stamp stamp, struct str first, struct str text, struct str last)
{
	struct buf b;

	buf_init(&b, arena);
	cl_row_begin(&b, 0);
	cl_row_set_stamp(b.p, stamp);
	if (first.len)
		cl_row_col(&b, 1, CL_TAG_BYTEA, first);
	cl_row_col(&b, 2, CL_TAG_BYTEA, text);
	if (last.len)
		cl_row_col(&b, 3, CL_TAG_BYTEA, last);
	return buf_view(&b);
}

static struct str
noise(size_t len)
{
	char *bytes = arena_alloc_raw(arena, len + 1);

	for (size_t i = 0; i < len; i++)
		bytes[i] = (char)below(256);
	return str_of(bytes, len);
}

/* Applies the rows as one entry; an empty one deletes. */
static void
apply(struct kv *kv, const struct cl_row *rows, uint32_t n, cl_stamp stamp,
    bool bulk)
{
	struct arena *a = arena_new(arena, "job");
	struct st_books b;

	st_books_open(&b, kv, a, nr.node->catalog.snap, gid);
	st_books_history(&b, nr.node->history, ++entries);
	st_books_begin_run(&b, bulk ? 50 : n);
	for (uint32_t i = 0; i < n; i++)
		if (rows[i].value.len)
			st_books_put(&b, rows[i].key, rows[i].value);
		else
			st_books_delete(&b, rows[i].key, stamp);
	st_books_end_run(&b);
	st_books_close(&b);
	arena_free(a);
}

static void
put(struct kv *kv, uint32_t k, cl_stamp stamp, struct str counter,
    struct str text)
{
	apply(kv,
	    &(struct cl_row){keys[k], row_of(stamp, counter, text, STR_NONE)},
	    1, stamp, false);
}

/* The records of that kind, and their bytes. */
static uint32_t
census(struct kv *kv, uint8_t kind, size_t *bytes)
{
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	struct str id = str_of(keys[0].p, sizeof table->id), k, v;
	uint32_t n = 0;

	*bytes = 0;
	for (bool more = kv_seek(c, id, &k, &v); more && str_has_prefix(k, id);
	     more = kv_next(c, &k, &v)) {
		bool matches = (uint8_t)k.p[ST_HISTORY_HEAD - 1] == kind;

		n += matches;
		*bytes += matches ? v.len : 0;
	}
	kv_close(c);
	return n;
}

/* ---- formats ---- */

#define DELTA                                                                  \
	STR("\2\0\5\0\0\0\0\0\0\0"                                             \
	    "\306\344\312\333"                                                 \
	    "\4\1\10\1a\5\334\4"                                               \
	    "\4\3\10\1z\0\0")

static void
format_job(struct kv *kv)
{
	struct str text = str_of(arena_alloc(arena, 600), 600), found;
	struct str old = row_of(5, STR("a"), text, STR("z"));
	struct str later = row_of(6, STR("bb"), text, STR_NONE);
	struct cl_row_head h;
	struct buf b;

	buf_init(&b, arena);
	CHECK(st_delta_make(&b, old, later) && str_eq(buf_view(&b), DELTA));
	CHECK(st_version_head(DELTA, &h) && h.stamp == 5);
	CHECK(st_delta_apply(&b, DELTA, later) && str_eq(buf_view(&b), old));
	CHECK(!st_delta_apply(
	    &b, DELTA, row_of(6, STR("bb"), noise(600), STR_NONE)));
	CHECK(!st_delta_apply(&b, DELTA, str_of(later.p, later.len - 1)));
	for (size_t len = 0; len < DELTA.len; len++)
		CHECK(!st_delta_apply(&b, str_of(DELTA.p, len), later));
	CHECK(st_chain_mark(nr.node->history, kv, &b,
	    &(struct cl_row){STR("\0\0\100\77\0\3k"),
		row_of(3 * EPOCH + 4095, STR_NONE, text, STR_NONE)},
	    3 * EPOCH + 4097));
	CHECK(kv_get(kv, KV_HISTORY, STR("\0\0\100\77\0\0\0\3M\0\0\20\0\0\3k"),
		  &found) &&
	      str_eq(found, STR("\0\0\0\0\30\0\20\1")));
}

static void
records_have_their_vectors(void)
{
	run(CL_FEATURE_HISTORY_CHAINS, format_job);
}

/* ---- the model ---- */

/* The rows after each step; empty: there is none. */
static struct str model[STEPS][KEYS], texts[KEYS];
static cl_stamp stamps[STEPS];

/* Mostly the text stays, or changes in one place. Odd keys are narrow at times.
 */
static struct str
next_row(uint32_t k, cl_stamp stamp)
{
	struct buf b;

	if (!below(60))
		return STR_NONE;
	if (!texts[k].len || !below(50)) {
		texts[k] =
		    noise(k % 2 && below(3) ? 20 : WIDE / 3 + below(WIDE));
	} else if (!below(10)) {
		size_t at = below((uint32_t)texts[k].len);

		buf_init(&b, arena);
		buf_put(&b, texts[k].p, at);
		buf_str(&b, noise(1 + below(3)));
		buf_str(&b, str_skip(texts[k], at + 1));
		texts[k] = buf_view(&b);
	}
	return row_of(stamp, noise(below(4)), texts[k], noise(below(3)));
}

/* The pace changes now and then, and the keys differ in how hot they are. */
static void
write_steps(struct kv *kv)
{
	cl_stamp stamp = start, pace = EPOCH / 8;

	memset(model, 0, sizeof model);
	memset(texts, 0, sizeof texts);
	for (uint32_t i = 0; i < STEPS; i++) {
		struct cl_row rows[KEYS];

		if (i)
			memcpy(model[i], model[i - 1], sizeof *model);
		if (!below(200))
			pace = EPOCH >> below(12);
		stamps[i] = stamp += 1 + below((uint32_t)pace);
		do {
			uint32_t n = 0;

			for (uint32_t k = 0; k < KEYS; k++) {
				if (below(1u << k / 2 * 2))
					continue;
				model[i][k] = next_row(k, stamp);
				rows[n++] =
				    (struct cl_row){keys[k], model[i][k]};
			}
			apply(kv, rows, n, stamp, !below(3));
		} while (!below(20)); /* the same transaction writes again */
	}
}

static struct str
unless_deleted(bool found, struct str row)
{
	return found && row.len > CL_ROW_HEADER ? row : STR_NONE;
}

/* Each version leads to the one before it, in all three ways. */
static void
check_chain(struct kv *kv, uint32_t k)
{
	struct cl_row_head h, before;
	uint32_t step = STEPS - 1;
	struct str row, same;
	bool found = kv_get(kv, KV_ROWS, keys[k], &row);

	row = arena_str(arena, row);
	while (found && cl_row_head(row, &h)) {
		while (step && stamps[step] > h.stamp)
			step--;
		MUST(str_eq(unless_deleted(true, row), model[step][k]));
		found = st_history_previous(kv, arena, keys[k], &row);
		MUST(!step ||
		     str_eq(unless_deleted(found, row), model[step - 1][k]));
		MUST(st_history_head_before(
			 kv, arena, keys[k], h.stamp, &before) == found);
		if (!below(10))
			MUST(st_history_before(
				 kv, arena, keys[k], h.stamp, &same) == found &&
			     str_eq(same, row));
		MUST(!found ||
		     (cl_row_head(row, &h) && h.stamp == before.stamp));
	}
}

/* Returns the first step from which no read was refused. */
static uint32_t
check_views(struct kv *kv)
{
	uint32_t first = 0;

	for (uint32_t step = 0; step < STEPS; step += 1 + below(8)) {
		struct st_as_of at = {
		    nr.node->history, stamps[step], 0, 0, NULL};
		struct kv *view = st_history_view(kv, arena, &at, table->id);

		for (uint32_t k = 0; k < KEYS && !at.why; k++) {
			struct str row;
			bool found = kv_get(view, KV_ROWS, keys[k], &row);

			MUST(at.why || str_eq(unless_deleted(found, row),
					   model[step][k]));
		}
		first = at.why ? step + 1 : first;
	}
	CHECK(!kv->corrupt);
	return first;
}

/* Replaces the history by a copy, as a Raft snapshot does. */
static void
copy_history(struct kv *kv)
{
	struct st_history_range r = {.arena = arena,
	    .catalog = nr.node->catalog.snap,
	    .gid = gid,
	    .upto = stamps[STEPS - 1]};
	struct cl_history_page *pages = NULL;
	uint32_t n = 0, cap = 0;

	do {
		pages = arena_more(arena, pages, n, &cap, sizeof *pages);
		st_history_export(
		    nr.node->history, kv, &r, 0, 50000, &pages[n]);
		MUST(st_history_page_is_valid(&pages[n], r.upto));
		r.from = pages[n++].next;
	} while (r.from.len);
	while (st_history_prune(kv, arena, table->id, UINT64_MAX))
		continue;
	for (uint32_t i = 0; i < n; i++)
		st_history_import(nr.node->history, kv, &r, &pages[i]);
}

static void
model_job(struct kv *kv)
{
	bool chains = st_chain_allowed(nr.node->catalog.snap, gid.placement);
	size_t bytes;

	write_steps(kv);
	for (int copies = 0; copies < 2; copies++) {
		if (copies)
			copy_history(kv);
		CHECK((census(kv, ST_HISTORY_MILESTONE, &bytes) > 0) == chains);
		CHECK(check_views(kv) == 0);
		for (uint32_t k = 0; k < KEYS; k++)
			check_chain(kv, k);
	}
	while (st_history_prune(kv, arena, table->id, stamps[STEPS / 2]))
		continue;
	CHECK(check_views(kv) <= STEPS / 2);
}

static void
every_version_stays_readable(void)
{
	run(CL_FEATURE_HISTORY_CHAINS, model_job);
	run(CL_FEATURE_HISTORY_CHAINS - 1, model_job);
}

/* ---- costs ---- */

#define UPDATES 2000u

static void
bytes_job(struct kv *kv)
{
	bool chains = st_chain_allowed(nr.node->catalog.snap, gid.placement);
	struct str text = noise(WIDE);
	size_t bytes;

	for (uint32_t i = 0; i <= UPDATES; i++)
		put(kv, 0, start + i * EPOCH / 7, noise(2), text);
	CHECK(census(kv, ST_HISTORY_ROW, &bytes) == UPDATES);
	CHECK(chains ? bytes < UPDATES * WIDE / 16 : bytes > UPDATES * WIDE);
}

static void
a_small_update_copies_no_wide_row_from_level_11_on(void)
{
	run(CL_FEATURE_HISTORY_CHAINS, bytes_job);
	run(CL_FEATURE_HISTORY_CHAINS - 1, bytes_job);
}

static uint64_t
seeks_to(struct kv *kv, uint32_t k, cl_stamp stamp)
{
	struct cl_row row = {.key = keys[k]};
	struct st_chain c;
	struct buf room;
	uint64_t moves;

	st_chain_open(&c, kv, arena);
	buf_init(&room, arena);
	MUST(kv_get(kv, KV_ROWS, row.key, &row.value));
	CHECK(st_chain_version_at(&c, &row, stamp, 0, &room));
	moves = c.cursor->moves;
	kv_close(c.cursor);
	return moves / 2;
}

/* Two counters change about twice a second, one of them in a wide row. */
static void
seeks_job(struct kv *kv)
{
	struct str text = noise(WIDE);
	uint64_t narrow = 0, wide = 0;
	cl_stamp stamp = start;

	for (uint32_t i = 0; i < 2 * UPDATES; i++) {
		stamp += 1 + below(EPOCH / 2);
		put(kv, 0, stamp, noise(2), STR("n"));
		put(kv, 1, stamp, noise(2), text);
	}
	for (uint32_t i = 0; i < 20; i++) {
		narrow += seeks_to(kv, 0, start + i * 11 * EPOCH);
		wide += seeks_to(kv, 1, start + i * 11 * EPOCH);
	}
	CHECK(narrow / 20 < 50 && wide / 20 < 200);
}

static void
an_old_snapshot_passes_few_versions(void)
{
	run(CL_FEATURE_HISTORY_CHAINS, seeks_job);
}

CU_MAIN("chain", {"records_have_their_vectors", records_have_their_vectors},
    {"every_version_stays_readable", every_version_stays_readable},
    {"a_small_update_copies_no_wide_row_from_level_11_on",
	a_small_update_copies_no_wide_row_from_level_11_on},
    {"an_old_snapshot_passes_few_versions",
	an_old_snapshot_passes_few_versions})
