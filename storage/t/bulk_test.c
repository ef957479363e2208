/* Bulk writes at a node: runs of rows, packs of old versions, lists of
 * tombstones, and vacant keys. */
#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/placement/purge.h"
#include "storage/rows/books.h"
#include "storage/rows/history_int.h"
#include "storage/rows/remains.h"
#include "storage/rows/view.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"

#define KEYS     400u
#define STEPS    12u
#define SWEPT_US 400000000u

static const struct st_gid gid = {CL_PLACEMENT_DEFAULT, 0, 1};
static struct node_rig nr;
static void (*body)(void);
static const struct cl_table *table;
static struct str keys[KEYS];
static uint64_t seed;

static uint32_t
below(uint32_t n)
{
	seed = seed * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(seed >> 33) % n;
}

static void
boot(struct rig *r)
{
	uint16_t slot;

	(void)r;
	nr_node(&nr);
	MUST(nr.told.ready);
	table = nr_table(&nr, "t");
	for (uint32_t i = 0; i < KEYS; i++)
		keys[i] = nr_key(&nr, table, i, &slot);
	body();
	nr_node_stop(&nr);
}

static void
run(enum rig_kind kind, uint32_t groups, void (*fn)(void))
{
	seed = cu_seed();
	body = fn;
	nr_start(&nr, kind, 4);
	nr.groups = groups;
	rig_run(&nr.r, boot);
	nr_stop(&nr);
}

static void
run_job(void (*job)(struct kv *kv, void *arg), void *arg)
{
	MUST(engine_run(nr.node->engine, ST_LANE_META, ENGINE_WRITE, job,
		 arg) == ENGINE_OK);
}

struct census {
	enum kv_file file;
	struct str prefix;
	uint32_t n;
};

static void
census_job(struct kv *kv, void *arg)
{
	struct census *x = arg;
	struct kv_cur *c = kv_open(kv, x->file);
	struct str k, v;

	x->n = 0;
	for (bool more = kv_seek(c, x->prefix, &k, &v);
	     more && str_has_prefix(k, x->prefix); more = kv_next(c, &k, &v))
		x->n++;
}

static uint32_t
records(enum kv_file file, struct str prefix)
{
	struct census x = {file, prefix, 0};

	run_job(census_job, &x);
	return x.n;
}

/* ---- runs ---- */

/* The rows after each step; empty: there is none. */
static struct str model[STEPS][KEYS];
static cl_stamp first_stamp;
static uint64_t entries;

/* Mostly ascending keys, with repeats, jumps and steps back. */
static void
part_job(struct kv *kv, void *arg)
{
	uint32_t step = *(uint32_t *)arg, n = 1 + below(200), k = below(KEYS);
	struct st_books b;

	st_books_open(&b, kv, nr.r.arena, nr.node->catalog.snap, gid);
	st_books_history(&b, nr.node->history, ++entries);
	st_books_begin_run(&b, n);
	for (; n > 0; n--, k = (k + below(below(30) ? 4 : KEYS)) % KEYS) {
		struct str row = nr_row(&nr, table, k, "v", n);

		cl_row_set_stamp(
		    (uint8_t *)(uintptr_t)row.p, first_stamp + step);
		model[step][k] = below(3) ? row : STR_NONE;
		if (model[step][k].len)
			st_books_put(&b, keys[k], row);
		else
			st_books_delete(&b, keys[k], first_stamp + step);
	}
	st_books_end_run(&b);
	st_books_close(&b);
}

static struct str
unless_deleted(bool found, const struct str *row)
{
	return found && row->len > CL_ROW_HEADER ? *row : STR_NONE;
}

static void
compare_job(struct kv *kv, void *arg)
{
	uint32_t step = *(uint32_t *)arg;
	struct st_as_of at = {nr.node->history, first_stamp + step, 0, 0, NULL};
	struct kv *view = st_history_view(kv, nr.r.arena, &at, table->id);
	struct str row;

	for (uint32_t k = 0; k < KEYS; k++) {
		bool found = kv_get(view, KV_ROWS, keys[k], &row);

		CHECK(str_eq(unless_deleted(found, &row), model[step][k]));
		if (!step || str_eq(model[step - 1][k], model[step][k]))
			continue;
		found =
		    st_history_before(kv, nr.r.arena, keys[k], at.stamp, &row);
		CHECK(str_eq(unless_deleted(found, &row), model[step - 1][k]));
	}
	CHECK(!at.why);
}

static void
random_runs(void)
{
	uint64_t rows, bytes;

	first_stamp = st_now(nr.node) + CL_STAMP_OF_MS(1000);
	memset(model, 0, sizeof model);
	for (uint32_t step = 0; step < STEPS; step++) {
		if (step)
			memcpy(model[step], model[step - 1], sizeof *model);
		for (int part = 0; part < 3; part++)
			run_job(part_job, &step);
	}
	for (uint32_t step = 0; step < STEPS; step++)
		run_job(compare_job, &step);
	MUST(nr_counts(&nr, table->id, &rows, &bytes));
	for (uint32_t k = 0; k < KEYS; k++)
		rows -= model[STEPS - 1][k].len > 0;
	CHECK(rows == 0);
}

static void
runs_keep_every_version(void)
{
	run(RIG_MEM, 1, random_runs);
	run(RIG_WT_INLINE, 1, random_runs);
}

/* ---- formats ---- */

#define KEY(pk)  "\0\0\100\77\0\3" pk
#define PACK_KEY STR("\0\0\100\77\0\0\0\2P\0\0\0\0\20\0\0\5\0\3d")
#define PACK     STR("\1\1a\2xy\1b\2xy\1c\2xy\1d\2xy")
#define LIST_KEY STR("Q\0\0\0\2\0\3\0\0\0\4\0\0\0\0\20\0\0\5" KEY("a"))
#define LIST     STR("\2\0\0\3\1a\0\0\3\1b\0\0\3\1c\0\0\3\1d")
#define STAMP    0x10000005u

static struct str
damaged(struct str good)
{
	char *bytes = arena_dup(nr.r.arena, good.p, good.len);

	bytes[below((uint32_t)good.len)] = (char)below(256);
	return str_of(bytes, good.len - below(8));
}

static void
check_checksums(struct kv *kv, struct buf *b)
{
	const struct str key = STR(KEY("key"));
	struct str v;

	st_history_seal(kv, b, key, STR("row"), true);
	CHECK(str_eq(buf_view(b), STR("\7\216\235\40\333row")));
	v = str_skip(buf_view(b), 1);
	CHECK(st_history_unseal(kv, key, &v) && str_eq(v, STR("row")));
	kv_put_corrupt(kv, key,
	    STR("\200\201ab\1\4"
		"12345678columns"));
	v = st_remains_of(kv, b->arena, key);
	CHECK(st_is_remains(v) && str_eq(v, STR("\200\201ab\0\0"
						"12345678")));
	kv_del(kv, KV_ROWS, key);
}

static void
formats_job(struct kv *kv, void *arg)
{
	const struct str four[] = {
	    STR(KEY("a")), STR(KEY("b")), STR(KEY("c")), STR(KEY("d"))};
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	struct st_forget left[ST_TOMBSTONE_LIST_KEYS];
	struct st_history_pack pack = {.stamp = 0};
	struct st_tombstones list;
	struct buf scratch;
	struct str v;

	buf_init(&scratch, arg);
	check_checksums(kv, &scratch);
	kv->checksums = NULL; /* as below feature level 11 */
	st_tombstones_init(&list, arg, (struct st_gid){2, 3, 4});
	for (int i = 0; i < 4; i++) {
		st_history_pack_add(&pack, kv, &scratch,
		    &(struct cl_row){four[i], STR("xy")}, STAMP);
		st_tombstones_add(&list, kv, four[i], STAMP);
	}
	st_history_pack_flush(&pack, kv, &scratch);
	st_tombstones_flush(&list, kv);
	CHECK(kv_get(kv, KV_HISTORY, PACK_KEY, &v) && str_eq(v, PACK));
	CHECK(kv_get(kv, KV_META, LIST_KEY, &v) && str_eq(v, LIST));
	for (int i = 0; i < 2000; i++) {
		kv_put(kv, KV_HISTORY, PACK_KEY, damaged(PACK));
		CHECK(!st_history_pack_find(
			  c, &scratch, four[i % 4], STAMP, &v) ||
		      v.len < PACK.len);
		CHECK(
		    st_tombstones_left(kv, arg,
			&(struct cl_row){LIST_KEY, damaged(LIST)}, left) == 0);
	}
}

static void
formats(void)
{
	run_job(formats_job, nr.r.arena);
}

static void
records_have_their_vectors_and_may_be_damaged(void)
{
	run(RIG_MEM, 1, formats);
}

static void
key_lists_have_their_vectors(void)
{
	const struct str vectors[] = {
	    STR("\1\0\0\0\0\0\0\0\5\0\3\2ab\0\0\0\0\0\0\0\5\0\3\3abc"
		"\0\0\0\0\0\0\0\6\0\3\2ax"),
	    STR("\2\1\0\0\0\0\0\0\0\5\0\3\2ab\4\0\3\1c"
		"\3\0\0\0\0\0\0\0\6\0\3\1x")};
	const struct str three[] = {
	    STR(KEY("ab")), STR(KEY("abc")), STR(KEY("ax"))};
	struct arena *a = arena_new(NULL, "lists");

	for (int compressed = 0; compressed < 2; compressed++) {
		struct st_key_reader r;
		struct st_key_list l;
		struct buf key;

		buf_init(&key, a);
		st_key_list_init(&l, a, compressed);
		st_key_reader_open(&r, vectors[compressed], 0x403f, &key);
		for (unsigned i = 0; i < 3; i++) {
			st_key_list_add(&l, three[i], 5 + i / 2);
			CHECK(st_key_reader_next(&r) && r.stamp == 5 + i / 2 &&
			      str_eq(buf_view(&key), three[i]));
		}
		CHECK(!st_key_reader_next(&r));
		CHECK(str_eq(buf_view(&l.bytes), vectors[compressed]));
	}
	arena_free(a);
}

/* ---- tombstones ---- */

static cl_stamp
delete_all(void)
{
	struct cl_propose m = {.placement = gid.placement,
	    .epoch = gid.epoch,
	    .writes = NEW_N(nr.r.arena, struct cl_write, KEYS),
	    .n_writes = KEYS};
	struct cl_proposed out;

	for (uint32_t k = 0; k < KEYS; k++)
		m.writes[k] =
		    (struct cl_write){CL_WRITE_DELETE, keys[k], STR_NONE};
	st_propose_own(nr.node, nr.r.arena, &m);
	CHECK(!st_propose(nr.node, nr.r.arena, &m, 0, &out) &&
	      out.outcome == CL_APPLIED);
	return out.stamp;
}

static bool
load(int64_t id, cl_stamp as_of)
{
	return NR_DO(&nr, .table = table, .id = id, .v = "v",
		   .cond = CL_COND_VACANT, .arg = as_of) == CL_APPLIED;
}

static void
sweeping(void)
{
	cl_stamp deleted = delete_all();

	CHECK(records(KV_META, STR("Q")) == 2);
	CHECK(!load(0, deleted - 1));
	CHECK(load(0, deleted) && !load(0, UINT64_MAX));
	CHECK(load(KEYS, deleted - 1));
	rig_sleep(&nr.r, SWEPT_US);
	CHECK(records(KV_META, STR("Q")) == 0);
	CHECK(records(KV_ROWS, str_of(keys[0].p, sizeof table->id)) == 2);
	CHECK(!load(1, deleted - 1) && load(1, deleted));
}

static void
a_deleted_key_is_not_vacant_even_after_the_sweep(void)
{
	run(RIG_MEM, 1, sweeping);
}

static void
list_job(struct kv *kv, void *arg)
{
	struct st_tombstones *list = arg;

	for (uint32_t k = 0; k < KEYS; k++)
		st_tombstones_add(list, kv, keys[k], list->stamp);
	st_tombstones_flush(list, kv);
}

/* The tombstones are also listed under a placement that the catalog lacks. */
static void
purging(void)
{
	cl_stamp deleted = delete_all();
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, nr.node->catalog.snap);
	struct st_gid gone = {cl_ddl_placement_ids(d, 1), 0, 1};
	struct st_tombstones list;

	st_tombstones_init(&list, nr.r.arena, gone);
	list.stamp = deleted;
	run_job(list_job, &list);
	CHECK(records(KV_META, STR("Q")) == 4);
	nr_propose(&nr, d);
	st_purge(nr.node, nr.r.arena, &(struct st_id_set){.n = 0});
	CHECK(records(KV_META, STR("Q")) == 2);
	CHECK(records(KV_META, STR("T")) == KEYS);
}

static void
listed_tombstones_pass_to_the_new_group_of_their_table(void)
{
	run(RIG_MEM, 1, purging);
}

CU_MAIN("bulk", {"runs_keep_every_version", runs_keep_every_version},
    {"records_have_their_vectors_and_may_be_damaged",
	records_have_their_vectors_and_may_be_damaged},
    {"key_lists_have_their_vectors", key_lists_have_their_vectors},
    {"a_deleted_key_is_not_vacant_even_after_the_sweep",
	a_deleted_key_is_not_vacant_even_after_the_sweep},
    {"listed_tombstones_pass_to_the_new_group_of_their_table",
	listed_tombstones_pass_to_the_new_group_of_their_table})
