/* Pages of tasks at one node, with writes and damage between them. */
#include "base/metrics.h"
#include "expr/pushdown/conversion.h"
#include "regress/lib/cu.h"
#include "storage/engine/checksums.h"
#include "storage/engine/damage.h"
#include "storage/engine/kv.h"
#include "storage/repair/misplaced.h"
#include "storage/repair/recount.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"
#include "storage/task/rewrite.h"

#define SLOTS 4
#define ROWS  200
/* The catalog's rows and the table's take several steps each. */
#define STEP_BYTES 512

static struct node_rig nr;
static const struct cl_table *table;

static void
put(int64_t id, const char *text)
{
	CHECK(NR_DO(&nr, .table = table, .id = id, .v = text) == CL_APPLIED);
}

static void
begin(int64_t rows)
{
	nr.conf.resync_page = STEP_BYTES;
	nr_node(&nr);
	MUST(nr.told.ready);
	table = nr_table(&nr, "t");
	for (int64_t id = 0; id < rows; id++)
		put(id, "a b c");
}

static struct str
key_of(int64_t id)
{
	uint16_t slot;

	return nr_key(&nr, table, id, &slot);
}

/* ---- recounts ---- */

struct outcome {
	uint64_t wrong_rows, wrong_indexes, misplaced;
	uint64_t read, largest_page; /* in rows and entries */
	bool needed_history;
};

/* Updates, deletes or inserts a row, but none of the first ten. */
static void
write_a_row(uint32_t n)
{
	put(10 + n * 37 % (ROWS + 50), n % 4 ? (n % 2 ? "c d" : "e") : NULL);
}

static struct outcome
recount(bool with_writes)
{
	uint64_t before = metric_total(M_NODE_INDEX_MENDED);
	struct st_task_page p = {.out.done = false};
	struct outcome o = {0};

	for (uint32_t n = 0; !p.out.done; n++) {
		struct cl_task_page m = {.position = p.out.position};
		void *found;

		p = (struct st_task_page){nr.node, nr.r.arena, .m = &m};
		MUST(!st_recount_page(&p));
		MUST(!cl_msg_decode(
		    nr.r.arena, CL_MSG_RECOUNTED, p.out.output, &found));
		o.wrong_rows += ((struct cl_recounted *)found)->n_wrong;
		o.misplaced += ((struct cl_recounted *)found)->misplaced;
		o.needed_history |= p.out.exact_from != 0;
		o.read += p.out.rows;
		if (p.out.rows > o.largest_page)
			o.largest_page = p.out.rows;
		if (with_writes)
			write_a_row(n);
	}
	o.wrong_indexes = metric_total(M_NODE_INDEX_MENDED) - before;
	return o;
}

static void
check_sound(bool with_writes)
{
	struct outcome o = recount(with_writes);

	CHECK(!o.wrong_rows && !o.wrong_indexes);
	/* All rows of the ordered table are in one bucket. */
	CHECK(nr.ordered || o.largest_page < ROWS / 2);
	CHECK(o.needed_history == (with_writes && !nr.ordered));
}

static void
lose_row_job(struct kv *kv, void *arg)
{
	kv_del(kv, KV_ROWS, *(struct str *)arg);
}

/* Its counts and its index entries stay. */
static void
lose_row(int64_t id)
{
	struct str key = key_of(id);

	MUST(engine_run(nr.node->engine, ENGINE_LANE_ANY, ENGINE_WRITE,
		 lose_row_job, &key) == ENGINE_OK);
}

static void
hashed_rows(struct rig *r)
{
	begin(ROWS);
	check_sound(false);
	check_sound(true);
	/* Now most rows are older than the timestamp of the sums. */
	rig_sleep(r, 10000000);
	check_sound(true);
	lose_row(3);
	CHECK(recount(true).wrong_rows == 1);
}

static void
copy_row_job(struct kv *kv, void *arg)
{
	const struct str *keys = arg;
	struct str row;

	MUST(kv_get(kv, KV_ROWS, keys[0], &row));
	kv_put(kv, KV_ROWS, keys[1], arena_str(kv_scratch(kv), row));
}

/* The row is newer than the timestamp of the sums. */
static void
recent_surplus_row(struct rig *r)
{
	begin(ROWS);
	rig_sleep(r, 10000000);
	put(3, "recent");
	MUST(engine_run(nr.node->engine, ENGINE_LANE_ANY, ENGINE_WRITE,
		 copy_row_job,
		 (struct str[]){key_of(3), key_of(-1)}) == ENGINE_OK);
	CHECK(recount(true).wrong_rows == 1);
}

static void
run_in_placements(void (*fn)(struct rig *r), int kinds)
{
	for (int kind = 0; kind < kinds; kind++) {
		nr_start(&nr, RIG_MEM, SLOTS);
		nr.groups = kind == 1 ? 2 : kind == 2;
		nr.ordered = kind == 2;
		rig_run(&nr.r, fn);
		nr_stop(&nr);
	}
}

static void
a_written_hashed_table_is_recounted_in_pages(void)
{
	run_in_placements(hashed_rows, 2);
	run_in_placements(recent_surplus_row, 2);
}

struct loss {
	uint32_t index;
	uint16_t slot;
	uint8_t from; /* the first byte of the entry's key, or a lower one */
};

static void
lose_entry_job(struct kv *kv, void *arg)
{
	const struct loss *l = arg;
	struct kv_cur *c = kv_open(kv, KV_INDEX);
	struct arena *a = arena_new(NULL, "entry");
	struct str k, v;
	struct buf from;

	buf_init(&from, a);
	cl_key_prefix(&from, l->index, l->slot);
	buf_u8(&from, l->from);
	MUST(kv_seek(c, buf_view(&from), &k, &v));
	k = arena_str(a, k);
	kv_close(c);
	kv_del(kv, KV_INDEX, k);
	arena_free(a);
}

static void
check_rebuilt(struct rig *r, bool with_writes)
{
	CHECK(recount(with_writes).wrong_indexes == 1);
	rig_sleep(r, 5000000);
	CHECK(recount(false).wrong_indexes == 0);
}

static void
lose_entry(uint32_t index, uint8_t from)
{
	MUST(engine_run(nr.node->engine, ENGINE_LANE_ANY, ENGINE_WRITE,
		 lose_entry_job,
		 &(struct loss){index, cl_key_slot_of(key_of(0)), from}) ==
	     ENGINE_OK);
}

/* The sum of all buckets stays the same. */
static void
move_bucket_job(struct kv *kv, void *arg)
{
	struct buf key;
	struct str sums;

	buf_init(&key, kv_scratch(kv));
	cl_key_prefix(&key, *(uint32_t *)arg, CL_SLOT_ORDERED);
	buf_be16(&key, 0xffff);
	MUST(kv_get(kv, KV_INDEX, buf_view(&key), &sums));
	sums = arena_str(key.arena, sums);
	kv_del(kv, KV_INDEX, buf_view(&key));
	key.p[key.len - 1] = 1;
	kv_put(kv, KV_INDEX, buf_view(&key), sums);
}

static void
run_job(void (*job)(struct kv *kv, void *arg), void *arg)
{
	MUST(engine_run(nr.node->engine, ENGINE_LANE_ANY, ENGINE_WRITE, job,
		 arg) == ENGINE_OK);
}

static void
check_index(struct rig *r, bool inverted)
{
	struct cl_index_column column = {.column = 2, .type = EX_TEXT};
	struct cl_index def = {
	    .name = STR("i"), .columns = &column, .n_columns = 1};
	uint32_t id;

	begin(ROWS);
	def.table = table->id;
	if (inverted) {
		column.analyzer = STR("whitespace");
		def.method = STR("search");
		def.inverted = true;
	}
	id = nr_index(&nr, &def);
	MUST(nr_index_built(&nr, id) == CL_INDEX_PUBLIC);
	table = cl_catalog_table(st_catalog_pin(nr.node, r->arena), table->id);
	check_sound(false);
	check_sound(true);
	lose_entry(id, 0);
	check_rebuilt(r, false);
	if (inverted && !nr.ordered) {
		lose_entry(id, 0xff); /* the sums of a slot */
		check_rebuilt(r, false);
		lose_entry(id, 0xff);
		check_rebuilt(r, true);
	} else if (inverted) {
		run_job(move_bucket_job, &id);
		check_rebuilt(r, false);
	}
	lose_row(3);
	check_rebuilt(r, true);
	lose_row(4);
	check_rebuilt(r, false);
}

static void
btree(struct rig *r)
{
	check_index(r, false);
}

static void
inverted(struct rig *r)
{
	check_index(r, true);
}

static void
missing_and_stray_entries_are_found_in_pages(void)
{
	run_in_placements(btree, 3);
	run_in_placements(inverted, 3);
}

/* Changes the indexed text of an entry, which keeps the number of entries. */
static void
alter_entry_job(struct kv *kv, void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_INDEX);
	struct arena *a = arena_new(NULL, "entry");
	struct str k, v;
	struct buf key;

	buf_init(&key, a);
	buf_be32(&key, *(uint32_t *)arg);
	MUST(kv_seek(c, buf_view(&key), &k, &v));
	key.len = 0;
	buf_str(&key, k);
	v = arena_str(a, v);
	kv_close(c);
	kv_del(kv, KV_INDEX, buf_view(&key));
	key.p[CL_KEY_PREFIX + 1] ^= 1;
	kv_put(kv, KV_INDEX, buf_view(&key), v);
	arena_free(a);
}

static void
summed(struct rig *r)
{
	struct cl_index_column column = {.column = 2, .type = EX_TEXT};
	struct cl_index def = {
	    .name = STR("i"), .columns = &column, .n_columns = 1};
	uint64_t before;
	uint32_t id;

	begin(ROWS);
	before = recount(false).read;
	def.table = table->id;
	id = nr_index(&nr, &def);
	MUST(nr_index_built(&nr, id) == CL_INDEX_PUBLIC);
	/* The passes with lookups would read as much again. */
	CHECK(recount(false).read - before < 3ull * ROWS);
	MUST(engine_run(nr.node->engine, ENGINE_LANE_ANY, ENGINE_WRITE,
		 alter_entry_job, &id) == ENGINE_OK);
	check_rebuilt(r, false);
}

static void
a_btree_is_compared_by_sums(void)
{
	run_in_placements(summed, 3);
}

/* ---- rewrites ---- */

static void
copy_page(const struct cl_table *to, cl_stamp snapshot, uint8_t flags)
{
	const struct ex_conversion same = {table->id, to->id, .row_max = 4096};
	struct cl_task_page m = {.flags = flags};
	struct st_task_page p = {nr.node, nr.r.arena, .m = &m};
	struct buf args, scan;

	buf_init(&args, nr.r.arena);
	buf_init(&scan, nr.r.arena);
	MUST(ex_conversion_encode(&args, &same));
	cl_msg_encode(&scan, CL_MSG_SCAN,
	    &(struct cl_scan){.consistency = CL_QUORUM,
		.placement = CL_PLACEMENT_DEFAULT,
		.slots = &(struct cl_slot_ref){0, 1},
		.n_slots = 1,
		.table = table->id,
		.flags = CL_SCAN_VERSIONS,
		.snapshot = snapshot});
	m.args = buf_view(&args);
	m.scan = buf_view(&scan);
	MUST(!st_rewrite_page(&p));
	CHECK(p.out.done && p.out.rows == 2);
}

static void
late_page(struct rig *r)
{
	const struct cl_table *to;
	cl_stamp snapshot;

	begin(2);
	to = nr_table(&nr, "copy");
	snapshot = st_now(nr.node);
	rig_sleep(r, 10000);
	copy_page(to, snapshot, CL_PAGE_REPEATED);
	CHECK(nr_get(&nr, to, 0) && nr_get(&nr, to, 1));
	/* The catch-up removes a copy, and then the first attempt runs. */
	CHECK(NR_DO(&nr, .table = to, .id = 1) == CL_APPLIED);
	copy_page(to, snapshot, 0);
	CHECK(nr_get(&nr, to, 0) && !nr_get(&nr, to, 1));
}

static void
a_late_page_does_not_bring_back_a_removed_copy(void)
{
	nr_run(&nr, 1, late_page);
}

/* ---- damaged keys ---- */

struct forgery {
	uint32_t at;
	uint8_t mask;
	struct str key; /* as it is stored */
};

/* Returns a copy of the table's first row as it is stored. */
static struct cl_row
first_row(struct kv *kv)
{
	struct kv_cur *c = kv_open_stored(kv, KV_ROWS);
	struct cl_row row;

	MUST(kv_seek(c, str_of(key_of(0).p, 4), &row.key, &row.value));
	row.key = arena_str(nr.r.arena, row.key);
	row.value = arena_str(nr.r.arena, row.value);
	kv_close(c);
	return row;
}

static void
forge_job(struct kv *kv, void *arg)
{
	const struct cl_row row = first_row(kv);
	struct forgery *f = arg;

	((uint8_t *)(uintptr_t)row.key.p)[f->at] ^= f->mask;
	kv->ops->put(kv, KV_ROWS, f->key = row.key, row.value);
}

static void
read_all_job(struct kv *kv, void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v;

	(void)arg;
	for (bool more = kv_seek(c, STR("\0"), &k, &v); more;)
		more = kv_next(c, &k, &v);
	kv_close(c);
}

static void
expect_gone_job(struct kv *kv, void *arg)
{
	struct str v;

	CHECK(!kv->ops->get(kv, KV_ROWS, ((struct forgery *)arg)->key, &v));
}

static bool
has_corrupt_replica(void)
{
	const struct st_group *g;

	for (size_t at = 0; (g = st_group_next(nr.node, &at));)
		if (g->resync.last_resort)
			return true;
	return false;
}

/* No rebuild would remove these rows, so they must not cause one. */
static void
impossible_keys(struct rig *r)
{
	struct forgery list[] = {{0, .mask = 1}, {2, .mask = 0x41},
	    {4, .mask = 0x80}, {4, .mask = 0x10}, {5, .mask = 0x10}};

	(void)r;
	begin(1);
	for (size_t i = 0; i < sizeof list / sizeof *list; i++) {
		run_job(forge_job, &list[i]);
		run_job(read_all_job, NULL);
		MUST(!has_corrupt_replica());
		CHECK(!recount(false).wrong_rows);
		run_job(expect_gone_job, &list[i]);
	}
	run_job(forge_job, list);
	st_misplaced_unblock(nr.node);
	run_job(expect_gone_job, list);
	CHECK(has_corrupt_replica());
}

static struct cl_row saved;
static bool disk_is_full;

static struct err *
save_row(
    struct engine_damage *d, struct arena *a, struct str key, struct str value)
{
	(void)d;
	if (disk_is_full)
		return ERR(a, ERRCODE_DISK_FULL, "no space");
	saved = (struct cl_row){
	    arena_str(nr.r.arena, key), arena_str(nr.r.arena, value)};
	return NULL;
}

static void
expect_saved_job(struct kv *kv, void *arg)
{
	CHECK(str_eq(saved.key, ((struct forgery *)arg)->key));
	CHECK(str_eq(saved.value, first_row(kv).value));
	expect_gone_job(kv, arg);
}

static void
saved_before_removal(struct rig *r)
{
	struct engine_damage files = {.save_row = save_row};
	struct forgery f = {0, .mask = 1};
	struct buf position;

	begin(1);
	buf_init(&position, r->arena);
	run_job(forge_job, &f);
	nr.node->engine->damage = &files;
	disk_is_full = true;
	CHECK(!st_misplaced_step(nr.node, &position, &(uint64_t){0}));
	disk_is_full = false;
	CHECK(recount(false).misplaced == 1);
	nr.node->engine->damage = NULL;
	run_job(expect_saved_job, &f);
}

static void
rows_with_impossible_keys_are_removed(void)
{
	run_in_placements(saved_before_removal, 1);
	run_in_placements(impossible_keys, 3);
}

/* Stores the row with another slot and without a checksum. Returns its key. */
static struct str
put_in_slot(struct kv *kv, struct cl_row row, uint16_t slot)
{
	struct buf key, value;

	buf_init(&value, nr.r.arena);
	buf_be16(&value, slot);
	buf_str(&value, str_skip(row.value, sizeof slot + ST_CHECKSUM_BYTES));
	kv->ops->put(kv, KV_ROWS, row.key, buf_view(&value));
	buf_init(&key, nr.r.arena);
	cl_key_prefix(&key, table->id, slot);
	buf_str(&key, str_skip(row.key, CL_KEY_PREFIX));
	return buf_view(&key);
}

static void
wrong_slots_job(struct kv *kv, void *arg)
{
	const struct cl_row row = first_row(kv);
	struct st_books b;
	struct st_slice walk;
	struct str key, k, v;

	(void)arg;
	(void)put_in_slot(kv, row, cl_key_slot_of(key_of(0)) & 0x7fff);
	CHECK(kv_get(kv, KV_ROWS, key_of(0), &v) && !v.len);
	key = put_in_slot(kv, row, CL_SLOT_ORDERED);
	st_slice_open(&walk, kv, nr.r.arena, nr.node->catalog.snap,
	    (struct st_gid){table->placement, 1, 1});
	CHECK(st_slice_seek_rows(&walk, table->id, STR_NONE, &k, &v));
	st_slice_close(&walk);
	st_books_open(&b, kv, nr.r.arena, nr.node->catalog.snap,
	    (struct st_gid){table->placement, 0, 1});
	st_books_drop(&b, key);
	st_books_close(&b);
	CHECK(!kv_get(kv, KV_ROWS, key_of(0), &v));
	CHECK(!st_count_has_buckets(kv, table->id));
}

static void
wrong_slots(struct rig *r)
{
	(void)r;
	nr.groups = 2;
	begin(20);
	run_job(wrong_slots_job, NULL);
}

static void
a_wrong_slot_needs_no_checksum(void)
{
	nr_run(&nr, SLOTS, wrong_slots);
}

static void
lost_object(struct rig *r)
{
	struct buf b;
	struct str key;

	begin(1);
	buf_init(&b, r->arena);
	cl_object_key(&b, CL_TABLE, table->id);
	key = buf_view(&b);
	run_job(lose_row_job, &key);
	nr_node_stop(&nr);
	nr_node(&nr);
	CHECK(nr.told.failed);
}

static void
a_catalog_that_has_lost_a_row_is_not_loaded(void)
{
	nr_run(&nr, 1, lost_object);
}

CU_MAIN("task",
    {"rows_with_impossible_keys_are_removed",
	rows_with_impossible_keys_are_removed},
    {"a_wrong_slot_needs_no_checksum", a_wrong_slot_needs_no_checksum},
    {"a_catalog_that_has_lost_a_row_is_not_loaded",
	a_catalog_that_has_lost_a_row_is_not_loaded},
    {"a_written_hashed_table_is_recounted_in_pages",
	a_written_hashed_table_is_recounted_in_pages},
    {"missing_and_stray_entries_are_found_in_pages",
	missing_and_stray_entries_are_found_in_pages},
    {"a_btree_is_compared_by_sums", a_btree_is_compared_by_sums},
    {"a_late_page_does_not_bring_back_a_removed_copy",
	a_late_page_does_not_bring_back_a_removed_copy})
