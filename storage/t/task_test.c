/* Pages of tasks at one node, with writes and damage between them. */
#include "base/metrics.h"
#include "expr/pushdown/conversion.h"
#include "regress/lib/cu.h"
#include "storage/raft/catalog.h"
#include "storage/repair/recount.h"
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
	uint64_t wrong_rows, wrong_indexes;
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

CU_MAIN("task",
    {"a_written_hashed_table_is_recounted_in_pages",
	a_written_hashed_table_is_recounted_in_pages},
    {"missing_and_stray_entries_are_found_in_pages",
	missing_and_stray_entries_are_found_in_pages},
    {"a_btree_is_compared_by_sums", a_btree_is_compared_by_sums},
    {"a_late_page_does_not_bring_back_a_removed_copy",
	a_late_page_does_not_bring_back_a_removed_copy})
