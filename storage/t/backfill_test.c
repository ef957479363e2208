/* Index builds at a node: empty shards, resumption and abandoned failures. */
#include "cluster/key.h"
#include "expr/large.h"
#include "regress/lib/cu.h"
#include "storage/index/fill.h"
#include "storage/index/unique_int.h"
#include "storage/rows/remains.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"
#include "storage/txn/prepare.h"
#include "storage/txn/rowlocks.h"
#include "storage/txn/staged.h"

#define SLOTS 4
#define ROWS  (2 * ST_CLAIMS_MAX + 600u) /* a round has several windows */

static struct node_rig nr;
static void (*body)(void);
static const struct cl_table *table;
static uint32_t table_id, index_id;

static void
boot(struct rig *r)
{
	(void)r;
	nr_node(&nr);
	MUST(nr.told.ready);
	table = table_id ? cl_catalog_table(nr.node->catalog.snap, table_id)
			 : nr_table(&nr, "t");
	table_id = table->id;
	body();
}

static void
run(void (*fn)(void))
{
	body = fn;
	rig_run(&nr.r, boot);
}

static void
start(uint32_t slots)
{
	table_id = 0;
	nr_start(&nr, RIG_MEM, slots);
}

static struct cl_index
on_n(bool unique)
{
	static const struct cl_index_column n = {.column = 3, .type = EX_INT8};

	return (struct cl_index){.table = table_id,
	    .name = STR("t_n"),
	    .n_columns = 1,
	    .columns = &n,
	    .unique = unique};
}

static void
put(int64_t id, int64_t n)
{
	MUST(NR_DO(&nr, .table = table, .id = id, .v = "v", .n = n,
		 .answered = nr.sequence) == CL_APPLIED);
}

/* The records under a prefix. */
struct records {
	enum kv_file file;
	struct buf prefix;
	uint32_t remove; /* this many of the first ones */
	uint32_t n;
};

static void
records_job(struct kv *kv, void *arg)
{
	struct records *r = arg;
	struct kv_cur *c = kv_open(kv, r->file);
	struct str k, v;

	r->n = 0;
	for (bool more = kv_seek(c, buf_view(&r->prefix), &k, &v);
	     more && str_has_prefix(k, buf_view(&r->prefix));
	     more = kv_next(c, &k, &v))
		if (r->n++ < r->remove)
			kv_del(kv, r->file, arena_str(nr.r.arena, k));
	kv_close(c);
}

/* Counts the index's records in a file, and removes some. */
static uint32_t
records(enum kv_file file, uint32_t remove)
{
	struct records r = {.file = file, .remove = remove};

	buf_init(&r.prefix, nr.r.arena);
	if (file == KV_META)
		buf_u8(&r.prefix, 'U');
	buf_be32(&r.prefix, index_id);
	MUST(engine_run(nr.node->engine, ST_LANE_META, ENGINE_WRITE,
		 records_job, &r) == ENGINE_OK);
	return r.n;
}

/* ---- empty shards ---- */

static uint32_t lane_jobs;
static bool slow;

static uint64_t
count_jobs(void *arg, enum engine_mem_step step, uint64_t lane)
{
	bool of_rows =
	    step == ENGINE_MEM_RUN && lane > UINT16_MAX && lane < ST_LANE_META;

	(void)arg;
	lane_jobs += of_rows;
	return slow && of_rows ? 1500000 : 10;
}

/* The index needs no new schema version, like one made with its table. */
static void
build_without_fence(void)
{
	struct cl_index x = on_n(false);

	x.version = 1;
	index_id = nr_index(&nr, &x);
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
}

static void
empty_twice(void)
{
	build_without_fence();
	nr_drop_index(&nr, index_id);
	lane_jobs = 0;
	build_without_fence();
	CHECK(lane_jobs < 8);
}

static void
empty_shards_share_one_job(void)
{
	start(64);
	nr.r.hooks.delay_us = count_jobs;
	run(empty_twice);
	nr_stop(&nr);
}

static bool putting;

static void
put_fiber(void *arg)
{
	(void)arg;
	put(1, 1);
	putting = false;
}

/* The first row is being applied by a catalog that lacks the index. */
static void
first_row_in_flight(void)
{
	build_without_fence();
	nr_drop_index(&nr, index_id);
	slow = putting = true;
	fiber_spawn(nr.r.world, "put", FIBER_STACK_NODE, put_fiber, NULL);
	rig_sleep(&nr.r, 500000);
	CHECK(putting);
	build_without_fence();
	while (putting)
		rig_sleep(&nr.r, 100000);
	slow = false;
	CHECK(records(KV_INDEX, 0) == 1);
}

static void
a_shard_with_a_row_in_flight_is_not_empty(void)
{
	start(SLOTS);
	nr.r.hooks.delay_us = count_jobs;
	run(first_row_in_flight);
	nr_stop(&nr);
}

/* ---- resumption ---- */

static enum { KEEP_POSITIONS, LOSE_POSITIONS, DUPLICATE } variant;
static cl_stamp build_stamp;
static int64_t early_id;

/* The lowest or highest id in a shard. */
static int64_t
id_in(uint16_t wanted, bool lowest)
{
	int64_t id = lowest ? -1 : (int64_t)ROWS;
	uint16_t slot;

	do {
		id += lowest ? 1 : -1;
		(void)nr_key(&nr, table, id, &slot);
	} while (slot != wanted);
	return id;
}

static void
first_batch(void)
{
	struct cl_index x = on_n(true);

	early_id = id_in(0, true);
	for (uint32_t i = 0; i < ROWS; i++)
		put(i, i);
	if (variant == DUPLICATE)
		put(id_in(SLOTS - 1, false), early_id);
	build_stamp = nr_stamp(&nr, table, early_id);
	nr.node->conf.resync_page = 256; /* for rounds of 512 kB */
	index_id = nr_index(&nr, &x);
	for (int i = 0; !records(KV_META, 0); i++) {
		MUST(i < 100000);
		rig_sleep(&nr.r, 1000);
	}
	slow = true; /* keeps the next round away */
	if (variant != KEEP_POSITIONS)
		(void)records(KV_META, SLOTS);
	/* Only a backfill that goes back would restore this entry. */
	if (variant == KEEP_POSITIONS)
		(void)records(KV_ROWS, 1);
	engine_sync(nr.node->engine);
}

static void
rest_of_build(void)
{
	const struct cl_index *x =
	    cl_catalog_index(nr.node->catalog.snap, index_id);

	MUST(x->state == CL_INDEX_BUILDING);
	CHECK(records(KV_ROWS, 0) < ROWS);
	slow = false;
	lane_jobs = 0;
	CHECK(nr_index_built(&nr, index_id) ==
	      (variant == DUPLICATE ? CL_INDEX_FAILED : CL_INDEX_PUBLIC));
	CHECK(nr_stamp(&nr, table, early_id) == build_stamp);
	/* Neither rows nor shards are retried one by one. */
	CHECK(lane_jobs < 150);
	if (variant == DUPLICATE)
		return;
	CHECK(records(KV_ROWS, 0) == ROWS - (variant == KEEP_POSITIONS));
	rig_sleep(&nr.r, 200000000);
	CHECK(records(KV_META, 0) == 0);
}

static void
a_unique_backfill_resumes_after_a_crash(void)
{
	for (variant = KEEP_POSITIONS; variant <= DUPLICATE; variant++) {
		start(SLOTS);
		nr.r.hooks.delay_us = count_jobs;
		run(first_batch);
		rig_crash(&nr.r, 1);
		run(rest_of_build);
		nr_stop(&nr);
	}
}

/* ---- duplicates ---- */

static void
duplicates(void)
{
	struct cl_index x = on_n(true);

	put(1, 7);
	put(2, 7);
	index_id = nr_index(&nr, &x);
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_FAILED);
	rig_sleep(&nr.r, 2000000);
	CHECK(cl_catalog_index(nr.node->catalog.snap, index_id) != NULL);
	rig_sleep(&nr.r, 200000000);
	CHECK(!cl_catalog_index(nr.node->catalog.snap, index_id));
	CHECK(records(KV_ROWS, 0) == 0 && records(KV_INDEX, 0) == 0);

	x = on_n(true);
	x.entries_supplied = true;
	index_id = nr_index(&nr, &x);
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	CHECK(records(KV_ROWS, 0) == 0 && records(KV_INDEX, 0) == 2);
}

static void
duplicates_fail_an_index_unless_its_entries_are_supplied(void)
{
	start(SLOTS);
	run(duplicates);
	nr_stop(&nr);
}

/* ---- sorted rounds ---- */

/* The round loads all other entries, and its sweep waits for the lock. */
static void
locked_row(void)
{
	struct cl_point row = {.placement = table->placement, .epoch = 1};
	struct cl_lock lock = {.session = STR("0123456789abcdef"),
	    .age = 1,
	    .mode = CL_LOCK_WAIT,
	    .strength = CL_ROW_UPDATE,
	    .points = &row,
	    .n_points = 1};
	struct cl_index x = on_n(true);
	const uint32_t rows = ST_CLAIMS_AT_ONCE + 600;
	struct cl_rows locked;

	for (uint32_t i = 0; i < rows; i++)
		put(i, i);
	row.key = nr_key(&nr, table, 5, &row.slot);
	MUST(!st_lock_serve(
		 nr.node, nr.r.arena, &lock, 0, WORLD_FOREVER, &locked) &&
	     !locked.reason);
	index_id = nr_index(&nr, &x);
	rig_sleep(&nr.r, 1000000);
	CHECK(records(KV_ROWS, 0) == rows - 1);
	st_unlock_serve(nr.node,
	    &(struct cl_unlock){.session = lock.session, .age = lock.age});
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	CHECK(records(KV_ROWS, 0) == rows && records(KV_INDEX, 0) == rows);
}

static void
a_round_does_not_pass_a_locked_row(void)
{
	start(1);
	run(locked_row);
	nr_stop(&nr);
}

static void
audit_job(struct kv *kv, void *arg)
{
	const struct cl_catalog *c = nr.node->catalog.snap;
	const struct cl_placement *p =
	    cl_catalog_placement(c, table->placement);

	(void)arg;
	for (uint16_t i = 0; i < (uint16_t)p->n_slots; i++)
		CHECK(st_index_right(kv, nr.r.arena, c,
		    cl_catalog_index(c, index_id),
		    (struct st_gid){p->id, i, 1}));
}

static bool is_unique;

/* These writers maintain no entry rows. So a unique index must have the entry
 * of each row's last value, and none of a value that a row has lost by then. */
static void
written_rows(void)
{
	struct cl_index x = on_n(is_unique);
	const uint32_t rows = 3000, changed = 30;

	for (uint32_t i = 0; i < rows; i++)
		put(i, rows - i);
	nr.node->conf.resync_page = 4096;
	index_id = nr_index(&nr, &x);
	for (int i = 0; !records(x.unique ? KV_ROWS : KV_INDEX, 0); i++) {
		MUST(i < 100000);
		rig_sleep(&nr.r, 10);
	}
	/* All rows are read, and the lowest ids have the last entries. */
	table = cl_catalog_table(nr.node->catalog.snap, table_id);
	for (uint32_t i = 0; i < changed; i += 3) {
		put(i, rows - i);
		put(i + 1, rows + i + 1);
		MUST(NR_DO(&nr, .table = table, .id = i + 2) == CL_APPLIED);
	}
	MUST(records(x.unique ? KV_ROWS : KV_INDEX, 0) < rows - 2 * changed);
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	CHECK(records(KV_INDEX, 0) == rows - changed / 3);
	CHECK(records(KV_ROWS, 0) == (x.unique ? rows - changed / 3 : 0));
	engine_run(nr.node->engine, ST_LANE_META, ENGINE_READ, audit_job, NULL);
}

static uint64_t
brief_jobs(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	(void)step;
	return lane == ENGINE_LANE_POOL ? 1000 : 10;
}

static void
a_round_notices_rows_that_change_after_its_read(void)
{
	for (uint32_t i = 0; i < 4; i++) {
		is_unique = i % 2;
		start(SLOTS);
		nr.groups = i / 2 * 2;
		nr.r.hooks.delay_us = brief_jobs;
		run(written_rows);
		nr_stop(&nr);
	}
}

/* ---- incomplete rows ---- */

#define LARGE_ID 250
#define ALL_IDS  300u

static void
put_stored(struct str key, uint8_t flags, struct cl_row_col col)
{
	struct cl_write w = {CL_WRITE_PUT, key, STR_NONE};
	struct cl_propose m = {.placement = table->placement,
	    .epoch = 1,
	    .writes = &w,
	    .n_writes = 1};
	struct cl_proposed out;
	struct buf row;

	buf_init(&row, nr.r.arena);
	cl_row_begin(&row, flags);
	cl_row_col(&row, col.id, col.tag, col.v);
	w.value = buf_view(&row);
	st_propose_own(nr.node, nr.r.arena, &m);
	MUST(!st_propose(nr.node, nr.r.arena, &m, 0, &out) &&
	     out.outcome == CL_APPLIED);
}

/* Starts a build over distinct values, one of which lacks its only chunk.
 * Returns the key of that chunk. */
static struct str
build_without_chunk(void)
{
	static const struct cl_index_column on_v = {
	    .column = 2, .type = EX_TEXT};
	struct ex_large v = {
	    CL_TAG_TEXT, .size = 3, .stored = 3, .chunk = 3, .id = 1};
	struct cl_index x = on_n(true);
	struct buf pointer, chunk;
	uint16_t slot;
	struct str key = nr_key(&nr, table, LARGE_ID, &slot);

	for (uint32_t i = 0; i < ALL_IDS; i++)
		MUST(NR_DO(&nr, .table = table, .id = i,
			 .v = arena_printf(nr.r.arena, "%u", i),
			 .answered = nr.sequence) == CL_APPLIED);
	ex_large_sign(&v, STR("fox"));
	buf_init(&pointer, nr.r.arena);
	ex_large_put(&pointer, &v);
	put_stored(key, CL_ROW_LARGE,
	    (struct cl_row_col){
		.id = 2, .tag = CL_TAG_LARGE, .v = buf_view(&pointer)});
	x.columns = &on_v;
	index_id = nr_index(&nr, &x);
	buf_init(&chunk, nr.r.arena);
	buf_put(&chunk, key.p, CL_KEY_PREFIX);
	cl_chunk_key(&chunk, str_skip(key, CL_KEY_PREFIX), v.id, 0);
	return buf_view(&chunk);
}

/* The part stays undecided for 30 s. */
static void
prepare_put(struct cl_write w)
{
	struct cl_txn_open open = {.placement = table->placement,
	    .epoch = 1,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(30000)};
	struct cl_txn_opened opened;
	struct cl_proposed out;
	struct cl_prepare m;

	MUST(!st_txn_open_serve(nr.node, nr.r.arena, &open, 0, &opened) &&
	     !opened.reason);
	m = (struct cl_prepare){.placement = open.placement,
	    .epoch = 1,
	    .txn_placement = open.placement,
	    .txn_epoch = 1,
	    .txn_stamp = opened.stamp,
	    .txn_member = opened.member,
	    .age = opened.stamp,
	    .round = opened.round,
	    .member = opened.member,
	    .incarnation = opened.incarnation,
	    .deadline = opened.deadline,
	    .writes = &w,
	    .n_writes = 1};
	MUST(!st_prepare_serve(nr.node, nr.r.arena, &m, 0, &out) &&
	     out.outcome == CL_APPLIED);
}

static bool in_rounds;
static uint32_t reads;

static uint64_t
count_reads(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	reads += step == ENGINE_MEM_RUN && lane == ENGINE_LANE_POOL;
	return 10;
}

/* While a part is prepared, the backfill waits as long as it takes. */
static void
late_chunk(void)
{
	struct str chunk;
	uint16_t slot;

	if (in_rounds)
		nr.node->conf.resync_page = 512;
	chunk = build_without_chunk();
	rig_sleep(&nr.r, 500000);
	prepare_put((struct cl_write){CL_WRITE_PUT,
	    nr_key(&nr, table, -1, &slot), nr_row(&nr, table, -1, "", 0)});
	reads = 0;
	rig_sleep(&nr.r, 20000000);
	CHECK(reads < 1000);
	CHECK(records(KV_ROWS, 0) == LARGE_ID);
	put_stored(chunk, 0,
	    (struct cl_row_col){.id = 1, .tag = CL_TAG_BYTEA, .v = STR("fox")});
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	CHECK(records(KV_ROWS, 0) == ALL_IDS);
}

static void
a_backfill_waits_for_the_chunks_of_a_row(void)
{
	for (int i = 0; i < 2; i++) {
		in_rounds = i;
		start(1);
		nr.r.hooks.delay_us = count_reads;
		run(late_chunk);
		nr_stop(&nr);
	}
}

static void
lost_chunk(void)
{
	(void)build_without_chunk();
	MUST(nr_index_built(&nr, index_id) == CL_INDEX_FAILED);
	CHECK(str_has_prefix(
	    cl_catalog_index(nr.node->catalog.snap, index_id)->failure,
	    STR(ERRCODE_DATA_CORRUPTED)));
}

static void
a_lost_chunk_fails_the_index(void)
{
	start(1);
	run(lost_chunk);
	nr_stop(&nr);
}

/* ---- corrupt rows ---- */

/* As a Raft snapshot does for a row of which no replica is sound. */
static void
store_remains_job(struct kv *kv, void *arg)
{
	struct str key = *(struct str *)arg;
	struct st_books b;

	st_books_open(&b, kv, nr.r.arena, nr.node->catalog.snap,
	    (struct st_gid){table->placement, 0, 1});
	st_remains_put(&b, key, st_remains_of(kv, nr.r.arena, key));
	st_books_close(&b);
}

static void
remove_row_job(struct kv *kv, void *arg)
{
	kv_del(kv, KV_ROWS, *(struct str *)arg);
}

static void
run_on_first_row(void (*job)(struct kv *kv, void *arg))
{
	struct str key = nr_key(&nr, table, 1, &(uint16_t){0});

	MUST(engine_run(nr.node->engine, ST_LANE_META, ENGINE_WRITE, job,
		 &key) == ENGINE_OK);
	engine_sync(nr.node->engine);
}

static enum st_index_state
state_after_sweeps(void)
{
	enum st_index_state state;
	struct str why;

	rig_sleep(&nr.r, 4 * nr.conf.sweep_interval_us);
	st_fill_states(nr.node, nr.r.arena, index_id, &state, 1, &why);
	return state;
}

static void
fail_over_corrupt_row(void)
{
	struct cl_index x = on_n(false);

	put(1, 7);
	put(2, 8);
	index_id = nr_index(&nr, &x);
	MUST(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	run_on_first_row(store_remains_job);
	CHECK(state_after_sweeps() == ST_INDEX_FAILED);
	run_on_first_row(remove_row_job);
}

static void
find_index_rebuilt(void)
{
	struct nr_scan s = {.table = table, .index = index_id};

	CHECK(state_after_sweeps() == ST_INDEX_WHOLE);
	CHECK(nr_scan(&nr, &s) == 1 && !s.reason);
}

static void
an_index_is_rebuilt_once_its_corrupt_row_is_gone(void)
{
	start(1);
	run(fail_over_corrupt_row);
	rig_crash(&nr.r, 1);
	run(find_index_rebuilt);
	nr_stop(&nr);
}

/* ---- snapshots ---- */

/* A follower can get here with a snapshot that is above the index's creation.
 */
static void
earlier_snapshot(void)
{
	struct cl_index x = on_n(false);
	struct nr_scan s = {.table = table};

	put(1, 7);
	s.snapshot = nr_stamp(&nr, table, 1);
	put(1, 8);
	s.index = nr_index(&nr, &x);
	MUST(nr_index_built(&nr, s.index) == CL_INDEX_PUBLIC);
	CHECK(nr_scan(&nr, &s) == 0 && s.reason == CL_REFUSE_TOO_OLD);

	s.snapshot = nr.node->newest_write;
	s.reason = 0;
	put(1, 9);
	CHECK(nr_scan(&nr, &s) == 1 && !s.reason);
}

static void
an_index_refuses_snapshots_from_before_its_backfill(void)
{
	start(SLOTS);
	run(earlier_snapshot);
	nr_stop(&nr);
}

/* ---- turns ---- */

static uint64_t
slow_lanes(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	return slow && step == ENGINE_MEM_RUN && lane > UINT16_MAX &&
		       lane < ST_LANE_META
		   ? 20000
		   : 10;
}

static void
large_and_small(void)
{
	const struct cl_table *small = nr_table(&nr, "small");
	struct cl_index x = on_n(true);

	for (uint32_t i = 0; i < 4000; i++)
		put(i, i);
	MUST(NR_DO(&nr, .table = small, .id = 1, .v = "v") == CL_APPLIED);
	nr.node->conf.resync_page = 256; /* for many pages */
	slow = true;
	index_id = nr_index(&nr, &x);
	rig_sleep(&nr.r, 500000);
	x = on_n(true);
	x.table = small->id;
	x.name = STR("small_n");
	CHECK(nr_index_built(&nr, nr_index(&nr, &x)) == CL_INDEX_PUBLIC);
	CHECK(records(KV_INDEX, 0) < 4000 && records(KV_ROWS, 0) < 4000);
	slow = false;
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	CHECK(records(KV_INDEX, 0) == 4000 && records(KV_ROWS, 0) == 4000);
}

static void
a_small_build_overtakes_a_large_one(void)
{
	start(SLOTS);
	nr.r.hooks.delay_us = slow_lanes;
	run(large_and_small);
	nr_stop(&nr);
}

CU_MAIN("backfill",
    {"a_small_build_overtakes_a_large_one",
	a_small_build_overtakes_a_large_one},
    {"an_index_refuses_snapshots_from_before_its_backfill",
	an_index_refuses_snapshots_from_before_its_backfill},
    {"a_backfill_waits_for_the_chunks_of_a_row",
	a_backfill_waits_for_the_chunks_of_a_row},
    {"an_index_is_rebuilt_once_its_corrupt_row_is_gone",
	an_index_is_rebuilt_once_its_corrupt_row_is_gone},
    {"a_lost_chunk_fails_the_index", a_lost_chunk_fails_the_index},
    {"a_round_does_not_pass_a_locked_row", a_round_does_not_pass_a_locked_row},
    {"a_round_notices_rows_that_change_after_its_read",
	a_round_notices_rows_that_change_after_its_read},
    {"empty_shards_share_one_job", empty_shards_share_one_job},
    {"a_shard_with_a_row_in_flight_is_not_empty",
	a_shard_with_a_row_in_flight_is_not_empty},
    {"a_unique_backfill_resumes_after_a_crash",
	a_unique_backfill_resumes_after_a_crash},
    {"duplicates_fail_an_index_unless_its_entries_are_supplied",
	duplicates_fail_an_index_unless_its_entries_are_supplied})
