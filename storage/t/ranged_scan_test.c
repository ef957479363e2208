/* Scans of a ranged placement: ranges of slots, shards, gaps of tombstones, and
 * the key lists of scans by an index. */
#include <stdlib.h>

#include "base/metrics.h"
#include "cluster/resume.h"
#include "cluster/shape.h"
#include "cluster/shard_walk.h"
#include "cluster/skip.h"
#include "expr/func.h"
#include "expr/pushdown/program.h"
#include "regress/lib/cu.h"
#include "storage/t/node_rig.h"

#define SLOTS   16
#define GROUPS  3
#define ROWS    2000
#define FORWARD CL_SCAN_ORDERED
#define BACK    (CL_SCAN_ORDERED | CL_SCAN_REVERSE)
#define WHOLE   CL_RANGE_ALL

static struct node_rig nr;
static const struct cl_table *table;
static int64_t ids[ROWS];
static bool live[ROWS];
static void (*body)(void);

static void
put(int64_t id, int64_t n)
{
	MUST(NR_DO(&nr, .table = table, .id = id, .v = "v", .n = n) ==
	     CL_APPLIED);
	live[id] = true;
}

static void
delete_from(int64_t id, int64_t end)
{
	for (; id < end && id < ROWS; id++) {
		if (live[id])
			MUST(
			    NR_DO(&nr, .table = table, .id = id) == CL_APPLIED);
		live[id] = false;
	}
}

static void
run_body(struct rig *r)
{
	(void)r;
	nr_node(&nr);
	table = nr_table(&nr, "t");
	for (int64_t id = 0; id < ROWS; id++)
		put(id, id * 7 % ROWS);
	body();
}

static void
on_filled(void (*fn)(void))
{
	body = fn;
	nr_start(&nr, RIG_MEM, SLOTS);
	nr.groups = GROUPS;
	nr.conf.tombstone_age_us = 86400000000u;
	rig_run(&nr.r, run_body);
	nr_stop(&nr);
}

static struct nr_scan
scan_of(uint8_t flags)
{
	return (struct nr_scan){
	    .table = table, .flags = flags, .ids = ids, .max = ROWS};
}

static struct str
bound(int64_t id)
{
	struct val v = val_int(EX_INT8, id);
	struct buf b;

	buf_init(&b, nr.r.arena);
	ex_table_key_prefix(&b, table, &v, 1);
	return buf_view(&b);
}

static bool
is_wanted(const struct nr_scan *s, int64_t id)
{
	uint16_t group;
	struct str key = nr_key(&nr, table, id, &group);
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	bool asked = !s->n_ranges && !s->n_shards;

	for (uint32_t i = 0; i < s->n_shards; i++) {
		struct cl_key_range keys = cl_shard_ref_keys(&s->shards[i]);

		asked |= cl_ranges_have(&keys, 1, pk);
	}
	for (uint32_t i = 0; i < s->n_ranges; i++)
		asked |= cl_span_has(
		    cl_range_span(s->ranges[i]), cl_key_slot_of(key));
	return asked && live[id] && cl_ranges_have(s->among, s->n_among, pk) &&
	       str_cmp(pk, s->start) >= 0 &&
	       (!s->end.len || str_cmp(pk, s->end) < 0);
}

/* Compares a scan by primary key with the model; returns the keys that it read.
 */
static uint64_t
check_scan(struct nr_scan *s)
{
	uint64_t before = metric_total(M_NODE_ROWS_SCANNED);
	uint32_t n = nr_scan(&nr, s), at = 0;

	MUST(!s->reason && !s->sqlstate[0]);
	for (int64_t i = 0; i < ROWS && !(s->limit && at == s->limit); i++) {
		int64_t id = s->flags & CL_SCAN_REVERSE ? ROWS - 1 - i : i;

		if (!is_wanted(s, id))
			continue;
		if (!(s->flags & CL_SCAN_COUNT))
			MUST(at < n && ids[at] == id);
		at++;
	}
	CHECK(at == (s->flags & CL_SCAN_COUNT ? s->count : n));
	return metric_total(M_NODE_ROWS_SCANNED) - before;
}

/* ---- ranges of slots ---- */

static void
ranges_of_slots(void)
{
	static const uint8_t flags[] = {0, FORWARD, BACK, CL_SCAN_COUNT};
	uint16_t upper = cl_range_half(WHOLE, true);
	uint16_t ranges[] = {cl_range_half(upper, true),
	    cl_range_half(cl_range_half(WHOLE, false), true)};

	delete_from(100, 110);
	for (uint32_t i = 0; i < 24; i++) {
		struct nr_scan s = scan_of(flags[i % 4]);

		s.ranges = ranges;
		s.n_ranges = i / 4 % 3;
		if (i >= 12) {
			s.start = bound(50);
			s.end = bound(1500);
			s.bytes = 1024;
		}
		check_scan(&s);
	}
}

static void
a_scan_returns_the_slots_that_it_names(void)
{
	on_filled(ranges_of_slots);
}

static void
wrong_ranges(void)
{
	uint16_t ranges[] = {WHOLE, 1};
	struct nr_scan s = scan_of(0);

	s.ranges = ranges;
	s.n_ranges = 1;
	CHECK(nr_scan(&nr, &s) == 0 && s.reason == CL_REFUSE_LEFT);
	s.n_ranges = 2;
	nr_scan(&nr, &s);
	CHECK_STR(s.sqlstate, ERRCODE_PROTOCOL_VIOLATION);
	s.sqlstate[0] = 0;
	s.n_ranges = 1;
	ranges[0] = CL_SLOT_INTERLEAVED;
	nr_scan(&nr, &s);
	CHECK_STR(s.sqlstate, ERRCODE_PROTOCOL_VIOLATION);
}

static void
a_range_of_several_groups_is_refused(void)
{
	on_filled(wrong_ranges);
}

/* ---- shards ---- */

static void
on_ordered(void (*fn)(struct rig *r))
{
	nr_start(&nr, RIG_MEM, SLOTS);
	nr.groups = GROUPS;
	nr.ordered = true;
	rig_run(&nr.r, fn);
	nr_stop(&nr);
}

/* Each row has its id in the index, so one model serves both kinds of scan. */
static void
ranges_of_shards(void)
{
	static const uint8_t flags[] = {0, FORWARD, BACK, CL_SCAN_COUNT};
	struct cl_index_column column = {.column = 1, .type = EX_INT8};
	struct cl_index x = {.table = table->id,
	    .name = STR("by_id"),
	    .columns = &column,
	    .n_columns = 1};
	struct cl_shard_ref shards[] = {{0, bound(20), bound(300)},
	    {0, bound(300), bound(310)}, {0, bound(700), bound(701)},
	    {0, bound(1400), STR_NONE}};
	struct cl_key_range among[] = {
	    {bound(305), bound(320)}, {bound(600), bound(1450)}};
	uint32_t index;

	delete_from(100, 110);
	index = nr_index(&nr, &x);
	MUST(nr_index_built(&nr, index) == CL_INDEX_PUBLIC);
	for (uint32_t i = 0; i < 256; i++) {
		struct nr_scan s = scan_of(flags[i % 4]);
		uint64_t keys;

		s.shards = shards;
		s.n_shards = 1 + i / 4 % 4;
		s.among = among;
		s.n_among = i & 16 ? 2 : 0;
		s.start = i & 32 ? bound(50) : STR_NONE;
		s.end = i & 32 ? bound(1500) : STR_NONE;
		s.bytes = i & 64 ? 1024 : 0;
		s.index = i & 128 ? index : 0;
		keys = check_scan(&s);
		CHECK(s.index || keys < ROWS / 2);
		CHECK(i >= 16 || s.flags != CL_SCAN_COUNT || !keys);
	}
}

static void
a_scan_returns_the_shards_that_it_names(void)
{
	body = ranges_of_shards;
	on_ordered(run_body);
}

static void
wrong_owners(struct rig *r)
{
	struct cl_shard_ref shards[] = {
	    {0, STR_NONE, STR("k")}, {1, STR("k"), STR_NONE}};
	struct nr_scan s;

	(void)r;
	nr_node(&nr);
	table = nr_table(&nr, "t");
	s = scan_of(0);
	CHECK(nr_scan(&nr, &s) == 0 && s.reason == CL_REFUSE_CATALOG);
	s.shards = shards;
	s.n_shards = 2;
	CHECK(nr_scan(&nr, &s) == 0 && s.reason == CL_REFUSE_LEFT);
	s.n_shards = 1;
	CHECK(nr_scan(&nr, &s) == 0 && !s.reason);
	nr.ordered = false;
	s.table = nr_table(&nr, "hashed");
	CHECK(nr_scan(&nr, &s) == 0 && s.reason == CL_REFUSE_CATALOG);
	shards[0].owner = GROUPS;
	nr_scan(&nr, &s);
	CHECK_STR(s.sqlstate, ERRCODE_PROTOCOL_VIOLATION);
}

static void
only_the_owner_serves_a_shard(void)
{
	on_ordered(wrong_owners);
}

static void
join_in_each_group(struct rig *r)
{
	uint32_t id = 1;
	struct expr *key = ex_column(r->arena, 0, EX_INT8, -1);
	struct ex_program p = {.kind = EX_PROGRAM_ROWS,
	    .keys = &(struct ex_program_key){.e = key},
	    .n_keys = 1,
	    .join = {.prefix = &key, .n_prefix = 1}};
	uint16_t first = cl_range_half(cl_range_half(WHOLE, false), false);
	struct nr_scan s = {.columns = &id, .n_columns = 1, .ranges = &first};
	struct buf b = {.arena = r->arena};

	nr_node(&nr);
	p.join.table = nr_table(&nr, "ordered")->id;
	nr.ordered = false;
	s.table = nr_table(&nr, "hashed");
	ex_program_encode(&b, &p);
	s.program = buf_view(&b);
	s.n_ranges = 1;
	CHECK(nr_scan(&nr, &s) == 0 && !s.reason && !s.sqlstate[0]);
	s.n_ranges = 0;
	nr_scan(&nr, &s);
	CHECK_STR(s.sqlstate, ERRCODE_FEATURE_NOT_SUPPORTED);
}

static void
only_the_owner_joins_a_shard(void)
{
	on_ordered(join_in_each_group);
}

/* ---- the ends of a table ---- */

static uint64_t
keys_read_for_first(uint8_t flags)
{
	struct nr_scan s = scan_of(flags);

	s.limit = 1;
	return check_scan(&s);
}

static void
ends_and_count(void)
{
	struct nr_scan s = scan_of(CL_SCAN_COUNT);

	CHECK(keys_read_for_first(FORWARD) == 1);
	CHECK(keys_read_for_first(BACK) == 1);
	CHECK(check_scan(&s) == 0);
}

static void
the_ends_take_one_key_and_the_count_none(void)
{
	on_filled(ends_and_count);
}

/* ---- gaps ---- */

#define FEW_KEYS 64

static void
check_ends_are_cheap(void)
{
	keys_read_for_first(FORWARD);
	keys_read_for_first(BACK);
	CHECK(keys_read_for_first(FORWARD) < FEW_KEYS);
	CHECK(keys_read_for_first(BACK) < FEW_KEYS);
}

static void
deleted_ends(void)
{
	struct nr_scan s = scan_of(0);

	delete_from(0, 700);
	delete_from(1400, ROWS);
	check_ends_are_cheap();
	delete_from(700, 1100);
	check_ends_are_cheap();
	put(500, 0);
	put(1700, 0);
	check_ends_are_cheap();
	delete_from(0, ROWS);
	check_ends_are_cheap();
	check_scan(&s);
	CHECK(check_scan(&s) < FEW_KEYS);
}

static void
later_scans_skip_deleted_rows(void)
{
	on_filled(deleted_ends);
}

static void
random_changes(void)
{
	static const uint8_t flags[] = {0, FORWARD, BACK};

	srand(11);
	for (int i = 0; i < 150; i++) {
		struct nr_scan s = scan_of(flags[rand() % 3]);
		int64_t at = rand() % ROWS;

		if (i % 4 == 0)
			delete_from(at - at % 700, at + rand() % 900);
		else if (i % 4 == 1)
			put(at, 0);
		if (rand() % 2)
			s.start = bound(rand() % 600);
		if (rand() % 2)
			s.end = bound(ROWS - rand() % 600);
		check_scan(&s);
	}
}

static void
a_gap_hides_no_row(void)
{
	on_filled(random_changes);
}

/* Every 100th row stays, and each round replaces one of them. */
static void
queue_with_random_keys(void)
{
	struct nr_scan s = scan_of(0), back = scan_of(BACK);

	for (int64_t id = 0; id < ROWS; id += 100)
		delete_from(id + 1, id + 100);
	for (int64_t id = 0; id < ROWS; id += 100) {
		put(id + 1 + id * 7 % 97, 0);
		delete_from(id, id + 1);
		rig_sleep(&nr.r, 100000);
		check_scan(id % 200 ? &s : &back);
	}
	CHECK(check_scan(&s) < ROWS / 8 && check_scan(&back) < ROWS / 8);
}

static void
scans_skip_deleted_rows_between_live_ones(void)
{
	on_filled(queue_with_random_keys);
}

/* ---- sections ---- */

#define MANY 44000

/* n = 1, n being the only listed column. */
static struct str
n_is_one(void)
{
	struct arena *a = nr.r.arena;
	struct expr *args[] = {
	    ex_column(a, 0, EX_INT8, -1), ex_const(a, val_int(EX_INT8, 1))};
	const struct ex_func *eq;
	struct buf b;

	MUST(!ex_find_op(a, STR("="), EX_INT8, EX_INT8, &eq));
	buf_init(&b, a);
	ex_encode(&b, ex_call(a, eq, args, 2));
	return buf_view(&b);
}

/* The first rows promise a small page, and the middle ones overfill it. */
static bool
matches(int64_t id)
{
	return (id >= 20000 && id < 28000) || id % 1000 == 0;
}

static void
long_scans(void)
{
	static const uint32_t columns[] = {3};
	static int64_t found[MANY];

	for (int64_t id = 0; id < MANY; id++)
		MUST(NR_DO(&nr, .table = table, .id = id, .v = "v",
			 .n = matches(id),
			 .answered = nr.sequence) == CL_APPLIED);
	for (uint32_t i = 0; i < 6; i++) {
		struct nr_scan s = {.table = table,
		    .flags = i % 2 ? CL_SCAN_COUNT : 0,
		    .filter = n_is_one(),
		    .columns = columns,
		    .n_columns = 1,
		    .bytes = i < 2 ? 100000 : 700000,
		    .ids = found,
		    .max = MANY};
		int64_t end = i < 4 ? MANY : MANY - 5000;
		uint32_t n, at = 0;

		s.end = end < MANY ? bound(end) : STR_NONE;
		nr.node->conf.engine_threads = i < 4 ? 2 : i % 2 ? 4 : 16;
		n = nr_scan(&nr, &s);
		for (int64_t id = 0; id < end; id++) {
			if (matches(id) && !s.flags)
				MUST(at < n && found[at] == id);
			at += matches(id);
		}
		CHECK(at == (s.flags ? s.count : n));
	}
}

static void
sections_of_a_long_scan_add_up(void)
{
	on_filled(long_scans);
}

/* ---- the scan cache ---- */

#define CACHED_IDS 400
#define SNAPSHOTS  8

/* A backward scan does not use the cache. */
static void
compare_with_cursor(struct nr_scan s)
{
	static int64_t expected[ROWS];
	struct nr_scan back = s;
	uint32_t n;

	back.flags = BACK;
	back.ids = expected;
	back.limit = 0;
	n = nr_scan(&nr, &back);
	MUST(!back.reason && !back.sqlstate[0]);
	if (s.flags & CL_SCAN_COUNT) {
		MUST(nr_scan(&nr, &s) == 0 && s.count == n);
		return;
	}
	MUST(nr_scan(&nr, &s) == (s.limit && s.limit < n ? s.limit : n));
	MUST(!s.reason && (s.limit || s.digest == back.digest));
	for (uint32_t i = 0; i < n && (!s.limit || i < s.limit); i++)
		MUST(ids[i] == expected[n - 1 - i]);
}

static void
random_scan(cl_stamp snapshot)
{
	static const uint8_t flags[] = {0, FORWARD, CL_SCAN_COUNT};
	static const uint32_t columns[] = {3};
	uint16_t range = cl_range_half(cl_range_half(WHOLE, true), rand() % 2);
	struct nr_scan s = scan_of(flags[rand() % 3]);
	struct cl_key_range among[CACHED_IDS / 20];

	s.snapshot = snapshot;
	s.columns = columns;
	s.n_columns = 1;
	s.filter = rand() % 2 ? n_is_one() : STR_NONE;
	s.bytes = rand() % 2 ? 1024 : 0;
	s.ranges = &range;
	s.n_ranges = rand() % 6 == 0;
	s.among = among;
	if (s.flags == FORWARD && rand() % 2)
		s.limit = 1 + (unsigned)rand() % 100;
	if (rand() % 4 == 0) {
		s.start = bound(rand() % (CACHED_IDS / 2));
		s.end = bound(CACHED_IDS - rand() % (CACHED_IDS / 2));
	} else if (rand() % 4 == 0) {
		for (int64_t id = 0; id < CACHED_IDS; id += 20)
			among[s.n_among++] = (struct cl_key_range){
			    bound(id), bound(id + 1 + rand() % 18)};
	}
	compare_with_cursor(s);
}

static void
scans_between_writes(struct rig *r)
{
	uint64_t before = metric_total(M_NODE_ROWS_CACHED);
	cl_stamp snapshots[SNAPSHOTS] = {0};

	(void)r;
	nr_node(&nr);
	table = nr_table(&nr, "t");
	memset(live, 0, sizeof live);
	for (int64_t id = 0; id < CACHED_IDS; id += 2)
		put(id, rand() % 2);
	for (int i = 0; i < 300; i++) {
		int64_t id = rand() % CACHED_IDS;

		delete_from(id, id + rand() % (i % 50 ? 3 : 80));
		for (int k = 0; k < 3; k++) {
			id = rand() % CACHED_IDS;
			put(id, rand() % 2);
		}
		snapshots[i % SNAPSHOTS] = nr_stamp(&nr, table, id);
		random_scan(0);
		random_scan(snapshots[rand() % SNAPSHOTS]);
	}
	CHECK(metric_total(M_NODE_ROWS_CACHED) - before > 100 * CACHED_IDS);
}

static void
cached_scans_agree_with_the_cursor(void)
{
	srand((unsigned)cu_seed());
	nr_start(&nr, RIG_MEM, SLOTS);
	nr.groups = GROUPS;
	nr.conf.tombstone_age_us = 86400000000u;
	rig_run(&nr.r, scans_between_writes);
	nr_stop(&nr);
}

/* ---- key lists ---- */

#define INDEXED 200

/* Moves some rows within the scanned range of the index. */
static void
shuffle(const struct nr_scan *s, uint32_t rows)
{
	(void)s;
	for (int i = 0; i < 5; i++)
		put(rand() % INDEXED, rand() % INDEXED);
	/* The node drops a list that has waited this long. */
	if (rows % 3 == 0)
		rig_sleep(&nr.r, 11000000);
}

static void
moving_rows(void)
{
	struct cl_index_column column = {.column = 3, .type = EX_INT8};
	struct cl_index x = {.table = table->id,
	    .name = STR("t_n"),
	    .n_columns = 1,
	    .columns = &column};
	struct nr_scan s = scan_of(0);
	bool met[INDEXED] = {false};

	for (int64_t id = 0; id < ROWS; id++)
		put(id, id < INDEXED ? id * 7 % INDEXED : id);
	s.index = nr_index(&nr, &x);
	MUST(nr_index_built(&nr, s.index) == CL_INDEX_PUBLIC);
	s.end = bound(INDEXED);
	s.bytes = 1024;
	s.between = shuffle;
	srand(5);
	MUST(nr_scan(&nr, &s) == INDEXED && s.pages > 5);
	for (int i = 0; i < INDEXED; i++) {
		MUST(ids[i] < INDEXED && !met[ids[i]]);
		met[ids[i]] = true;
	}
	s.flags = CL_SCAN_COUNT;
	CHECK(nr_scan(&nr, &s) == 0 && s.count == INDEXED);
}

static void
a_row_that_moves_in_the_index_is_met_once(void)
{
	on_filled(moving_rows);
}

/* ---- skip scans ---- */

#define PREFIX_ROWS 100

/* Expects the first `rows` live rows of each hundred, and no other key read. */
static void
check_skip_scan(struct nr_scan s, struct cl_skip skip, uint32_t rows)
{
	uint64_t before = metric_total(M_NODE_ROWS_SCANNED);
	uint32_t n, at = 0, taken = 0;

	s.skip = cl_skip_pack(skip);
	s.bytes = 1024;
	n = nr_scan(&nr, &s);
	for (int64_t i = 0; i < ROWS; i++) {
		int64_t id = s.flags & CL_SCAN_REVERSE ? ROWS - 1 - i : i;

		taken = i % PREFIX_ROWS ? taken : 0;
		if (live[id] && taken++ < rows)
			MUST(at < n && ids[at++] == id);
	}
	CHECK(at == n);
	CHECK(!s.index || metric_total(M_NODE_ROWS_SCANNED) - before == n);
}

static void
skip_scans(void)
{
	struct cl_index_column column = {.column = 3, .type = EX_INT8};
	struct cl_index x = {.table = table->id,
	    .name = STR("t_n"),
	    .n_columns = 1,
	    .columns = &column};
	struct cl_key_range among[ROWS / PREFIX_ROWS];
	uint32_t index;

	for (int64_t id = 0; id < ROWS; id++)
		put(id, id / PREFIX_ROWS);
	for (int64_t id = 0; id < ROWS; id += PREFIX_ROWS)
		among[id / PREFIX_ROWS] =
		    (struct cl_key_range){bound(id), bound(id + PREFIX_ROWS)};
	delete_from(102, 430);
	index = nr_index(&nr, &x);
	MUST(nr_index_built(&nr, index) == CL_INDEX_PUBLIC);
	for (int back = 0; back < 2; back++) {
		struct nr_scan s = scan_of(back ? BACK : FORWARD);

		s.among = among;
		s.n_among = ROWS / PREFIX_ROWS;
		check_skip_scan(s, (struct cl_skip){0, 0, 3}, 3);
		s.n_among = 0;
		s.index = index;
		check_skip_scan(s, (struct cl_skip){1, 0, 1}, 1);
		/* A prefix takes several pages. */
		check_skip_scan(s, (struct cl_skip){1, 2, 60}, 60);
		check_skip_scan(s, (struct cl_skip){1, 1, 1}, PREFIX_ROWS);
		/* The key has only two columns. */
		check_skip_scan(s, (struct cl_skip){3, 0, 1}, PREFIX_ROWS);
	}
}

static void
a_skip_scan_reads_the_first_rows_of_each_prefix(void)
{
	CHECK(cl_skip_pack((struct cl_skip){1, 2, 3}) == 0x030201);
	CHECK(cl_skip_widen(0x030201, CL_SKIP_ROWS_MAX) == 0);
	on_filled(skip_scans);
}

static void
the_resume_key_has_two_formats(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_resume at = {.returned = 5, .begun = true, .key = STR("k")};
	struct buf b;

	buf_init(&b, a);
	cl_resume_put(&b, &at);
	CHECK(str_eq(buf_view(&b), STR("\2\1\0\5\0k")));
	at.list = 0x0807060504030201;
	b.len = 0;
	cl_resume_put(&b, &at);
	CHECK(str_eq(buf_view(&b), STR("\3\1\0\5\0\1\2\3\4\5\6\7\10k")));
	at = (struct cl_resume){.list = 0};
	CHECK(cl_resume_get(buf_view(&b), 1, &at));
	CHECK(at.list == 0x0807060504030201 && str_eq(at.key, STR("k")));
	CHECK(!cl_resume_get(str_of(b.p, 9), 1, &at));
	arena_free(a);
}

CU_MAIN("ranged_scan",
    {"a_scan_returns_the_slots_that_it_names",
	a_scan_returns_the_slots_that_it_names},
    {"a_range_of_several_groups_is_refused",
	a_range_of_several_groups_is_refused},
    {"a_scan_returns_the_shards_that_it_names",
	a_scan_returns_the_shards_that_it_names},
    {"only_the_owner_serves_a_shard", only_the_owner_serves_a_shard},
    {"only_the_owner_joins_a_shard", only_the_owner_joins_a_shard},
    {"the_ends_take_one_key_and_the_count_none",
	the_ends_take_one_key_and_the_count_none},
    {"later_scans_skip_deleted_rows", later_scans_skip_deleted_rows},
    {"a_gap_hides_no_row", a_gap_hides_no_row},
    {"scans_skip_deleted_rows_between_live_ones",
	scans_skip_deleted_rows_between_live_ones},
    {"cached_scans_agree_with_the_cursor", cached_scans_agree_with_the_cursor},
    {"sections_of_a_long_scan_add_up", sections_of_a_long_scan_add_up},
    {"a_row_that_moves_in_the_index_is_met_once",
	a_row_that_moves_in_the_index_is_met_once},
    {"a_skip_scan_reads_the_first_rows_of_each_prefix",
	a_skip_scan_reads_the_first_rows_of_each_prefix},
    {"the_resume_key_has_two_formats", the_resume_key_has_two_formats})
