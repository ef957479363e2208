/* The rows, index entries and history of one group, while the shards of an
 * ordered table change their bounds and owners. The jobs get catalogs that the
 * node itself does not have. */
#include <stdlib.h>

#include "cluster/chunk.h"
#include "expr/large.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/repair/clear.h"
#include "storage/repair/inventory.h"
#include "storage/repair/page.h"
#include "storage/rows/books.h"
#include "storage/rows/history_copy.h"
#include "storage/rows/index_terms.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"

#define KEYS   400u
#define GROUPS 3u
#define SHARDS 7u

static struct node_rig nr;
static void (*body)(void);
static const struct cl_catalog *catalog;
static const struct cl_table *table;
static uint32_t indexes[2];
static cl_stamp stamp;
static bool damaged;
/* The rows, and then a chunk of each. */
static struct str keys[2 * KEYS];
static uint32_t versions[2 * KEYS];

static uint32_t
below(uint32_t n)
{
	return (uint32_t)rand() % n;
}

static void
run_job(void (*job)(struct kv *kv, void *arg), void *arg)
{
	MUST(engine_run(nr.node->engine, 1, ENGINE_WRITE, job, arg) ==
	     ENGINE_OK);
}

static struct st_gid
gid_of(uint32_t group)
{
	return (struct st_gid){CL_PLACEMENT_DEFAULT, (uint16_t)group, 1};
}

static uint32_t
owner_of(struct str key)
{
	return cl_shards_group(
	    cl_shards_of(catalog, table->id), str_skip(key, CL_KEY_PREFIX));
}

/* ---- the catalog ---- */

static void
put_object(const struct cl_object *o)
{
	struct cl_catalog *c =
	    cl_catalog_apply(catalog, cl_catalog_version(catalog), &o, 1);

	cl_catalog_keep(c, nr.r.arena);
	catalog = c;
}

/* Without `random`, the groups take turns in shards of 50 rows. */
static void
set_shards(bool random)
{
	struct cl_shard *list = NEW_N(nr.r.arena, struct cl_shard, SHARDS);

	for (uint32_t i = 0, k = 0; i < SHARDS; i++) {
		uint16_t g = (uint16_t)(random ? below(GROUPS) : i % GROUPS);

		list[i] = (struct cl_shard){
		    i ? str_skip(keys[k], CL_KEY_PREFIX) : STR_NONE, g, g, g,
		    false};
		k += random ? 1 + below(KEYS / (SHARDS - 1)) : 50;
	}
	put_object(&(struct cl_object){.kind = CL_SHARDS,
	    .id = table->id,
	    .u.shards = {CL_PLACEMENT_DEFAULT, SHARDS, list}});
}

static void
add_index(uint32_t i)
{
	struct cl_index_column column = {.column = 2, .type = EX_TEXT};
	struct cl_index x = {.table = table->id,
	    .name = i ? STR("words") : STR("plain"),
	    .n_columns = 1,
	    .columns = &column};

	if (i) {
		x.method = STR("search");
		x.inverted = true;
		column.analyzer = STR("whitespace");
	}
	indexes[i] = nr_index(&nr, &x);
	MUST(nr_index_built(&nr, indexes[i]) == CL_INDEX_PUBLIC);
}

static void
make_ordered(void)
{
	static const uint32_t slotless[] = {1, 2};
	struct cl_object t = *cl_find(catalog, CL_TABLE, table->id);
	struct cl_object p =
	    *cl_find(catalog, CL_PLACEMENT, CL_PLACEMENT_DEFAULT);
	struct cl_slot_map maps[GROUPS];

	t.u.table.ordered = true;
	put_object(&t);
	for (uint32_t i = 0; i < GROUPS; i++)
		maps[i] = p.u.placement.slots[0];
	p.u.placement.slots = maps;
	p.u.placement.n_slots = GROUPS;
	p.u.placement.slotless = slotless;
	p.u.placement.n_slotless = GROUPS - 1;
	put_object(&p);
}

static void
make_keys(void)
{
	for (uint32_t k = 0; k < 2 * KEYS; k++) {
		uint16_t group;
		struct str pk = str_skip(
		    nr_key(&nr, table, k % KEYS, &group), CL_KEY_PREFIX);
		struct buf b;

		buf_init(&b, nr.r.arena);
		cl_key_prefix(&b, table->id, CL_SLOT_ORDERED);
		if (k < KEYS)
			buf_str(&b, pk);
		else
			cl_chunk_key(&b, pk, 1, 0);
		keys[k] = buf_view(&b);
		versions[k] = 0;
	}
}

static void
pass_on_job(struct kv *kv, void *arg)
{
	(void)arg;
	for (int i = 0; i < 2; i++) {
		const struct cl_index *def =
		    cl_catalog_index(catalog, indexes[i]);
		struct st_index_record r;

		CHECK(!st_index_pass_on(
		    kv, nr.r.arena, catalog, def, gid_of(1), 2));
		CHECK(st_index_pass_on(
		    kv, nr.r.arena, catalog, def, gid_of(0), 1));
		CHECK(st_index_pass_on(
		    kv, nr.r.arena, catalog, def, gid_of(1), 2));
		st_index_read(kv, nr.r.arena, def->id, 2, &r);
		CHECK(r.state == ST_INDEX_WHOLE);
	}
}

static void
boot(struct rig *r)
{
	nr_node(&nr);
	table = nr_table(&nr, "t");
	add_index(0);
	add_index(1);
	catalog = st_catalog_pin(nr.node, r->arena);
	make_ordered();
	make_keys();
	run_job(pass_on_job, NULL);
	set_shards(false);
	stamp = st_now(nr.node);
	body();
	nr_node_stop(&nr);
}

static void
run(void (*fn)(void))
{
	srand((unsigned)cu_seed());
	body = fn;
	damaged = false;
	nr_start(&nr, RIG_MEM, 256);
	nr.groups = 1;
	rig_run(&nr.r, boot);
	nr_stop(&nr);
}

/* ---- writing and clearing ---- */

struct part {
	uint32_t group, from, to;
	bool deletes;
};

static void
write_job(struct kv *kv, void *arg)
{
	static const char *const texts[] = {"red", "red fox", "owl fox elk"};
	const struct part *p = arg;
	struct st_books b;

	st_books_open(&b, kv, nr.r.arena, catalog, gid_of(p->group));
	st_books_history(&b, nr.node->history, ++stamp);
	st_books_begin_run(&b, KEYS);
	for (uint32_t k = p->from; k < p->to && k < 2 * KEYS; k++) {
		struct str row = nr_row(&nr, table, k, texts[below(3)], 0);

		cl_row_set_stamp((uint8_t *)(uintptr_t)row.p, stamp);
		if (p->deletes)
			st_books_delete(&b, keys[k], stamp);
		else
			st_books_put(&b, keys[k], row);
		versions[k] += owner_of(keys[k]) == p->group;
	}
	st_books_end_run(&b);
	st_books_close(&b);
}

static void
write_all(uint32_t group, bool deletes)
{
	run_job(write_job, &(struct part){group, 0, 2 * KEYS, deletes});
}

static void
reset_job(struct kv *kv, void *arg)
{
	const struct st_clearing *x = arg;

	st_clear_books(kv, x->arena, catalog, x->gid, damaged);
}

static void
clear(uint32_t group)
{
	struct st_clearing x = {nr.r.arena, catalog, .gid = gid_of(group)};

	run_job(reset_job, &x);
	for (; !x.done; x.at = x.next) {
		run_job(st_clear_job, &x);
		CHECK(damaged || x.next.phase != ST_CLEAR_ENTRIES);
	}
	for (uint32_t k = 0; k < 2 * KEYS; k++)
		if (owner_of(keys[k]) == group)
			versions[k] = 0;
}

/* ---- checking ---- */

/* The walk passes at most one row of each of the others' stored ranges. */
static void
check_rows(struct kv *kv, uint32_t group)
{
	struct cl_extent e = st_extent_of(catalog, gid_of(group), table->id);
	struct st_count n = st_count_extent(kv, nr.r.arena, table->id, &e);
	struct st_slice s;
	struct str k, v;
	bool more;

	st_slice_open(&s, kv, nr.r.arena, catalog, gid_of(group));
	s.skips_left = 2 * SHARDS;
	more = st_slice_seek(&s, STR_NONE, &k, &v);
	for (uint32_t i = 0; i < 2 * KEYS; i++) {
		struct cl_row_head h;

		if (!versions[i] || owner_of(keys[i]) != group)
			continue;
		MUST(more && str_eq(k, keys[i]) && cl_row_head(v, &h));
		n.digest -= cl_row_digest(k, h.flags, h.stamp);
		n.rows -= i < KEYS && !(h.flags & CL_ROW_TOMBSTONE);
		more = st_slice_next(&s, &k, &v);
	}
	CHECK(!more && !s.paused.len && !n.rows && !n.digest);
	st_slice_close(&s);
}

static void
check_history(struct kv *kv, uint32_t group)
{
	struct st_history_range r = {
	    nr.r.arena, catalog, gid_of(group), .upto = stamp};
	struct map *old = map_new(nr.r.arena);
	struct cl_history_page page;
	uint32_t changes = 0, rows = 0;

	do {
		st_history_export(nr.node->history, kv, &r, 0, 3000, &page);
		for (uint32_t i = 0; i < page.n_versions; i++) {
			const struct cl_old_version *v = &page.versions[i];
			uint64_t id = cl_row_digest(v->key, 0, v->stamp);

			CHECK(owner_of(v->key) == group);
			changes += !v->row.len;
			if (v->row.len)
				map_put(old, MAP_KEY(&id), old);
		}
		r.from = page.next;
	} while (r.from.len);
	for (uint32_t k = 0; k < 2 * KEYS; k++)
		if (versions[k] && owner_of(keys[k]) == group) {
			changes -= versions[k];
			rows += versions[k] - 1;
		}
	CHECK(!changes && rows == map_count(old));
}

static bool
index_is_right(struct kv *kv, uint32_t i, uint32_t group)
{
	return st_index_right(kv, nr.r.arena, catalog,
	    cl_catalog_index(catalog, indexes[i]), gid_of(group));
}

static void
check_job(struct kv *kv, void *arg)
{
	(void)arg;
	for (uint32_t group = 0; group < GROUPS; group++) {
		check_rows(kv, group);
		check_history(kv, group);
		CHECK(index_is_right(kv, 0, group));
		CHECK(index_is_right(kv, 1, group));
	}
}

/* ---- claims ---- */

static void
random_changes(void)
{
	for (int round = 0; round < 30; round++) {
		for (int i = 0; i < 8; i++) {
			uint32_t from = below(2) ? 0 : below(2 * KEYS);

			run_job(write_job, &(struct part){below(GROUPS), from,
					       from + below(KEYS), !below(3)});
		}
		set_shards(true);
		if (round % 2)
			clear(below(GROUPS));
		run_job(check_job, NULL);
	}
}

static void
a_group_reads_and_clears_exactly_its_shards(void)
{
	run(random_changes);
}

static struct str
id_key(struct str head, uint32_t id, struct str tail)
{
	struct buf b;

	buf_init(&b, nr.r.arena);
	buf_str(&b, head);
	buf_be32(&b, id);
	buf_str(&b, tail);
	return buf_view(&b);
}

/* The last shard, of 100 rows, is group 0's. */
static void
corrupt_job(struct kv *kv, void *arg)
{
	struct str sums = id_key(STR(""), indexes[1], STR("\200\1\377\377")), v;

	(void)arg;
	CHECK(
	    kv_get(kv, KV_INDEX, sums, &v) && str_has_prefix(v, STR("\1\144")));
	kv_put(kv, KV_INDEX, sums, STR("\1\5\5"));
	CHECK(!index_is_right(kv, 1, 0) && index_is_right(kv, 1, 1));
	kv_del(kv, KV_ROWS, keys[7]);
	CHECK(!index_is_right(kv, 0, 0) && index_is_right(kv, 0, 1));
}

static void
mark_job(struct kv *kv, void *arg)
{
	struct str v;

	(void)arg;
	CHECK(kv_get(kv, KV_META, id_key(STR("X"), indexes[0], STR("\377\377")),
		  &v) &&
	      str_eq(v, STR("\1")));
}

static void
corruption(void)
{
	for (uint32_t group = 0; group < GROUPS; group++)
		write_all(group, false);
	run_job(corrupt_job, NULL);
	damaged = true;
	clear(0);
	run_job(check_job, NULL);
	run_job(mark_job, NULL);
}

static void
a_corrupt_replica_leaves_no_count_or_entry(void)
{
	run(corruption);
}

static struct str
one_column(uint8_t flags, uint32_t id, enum cl_tag tag, struct str bytes)
{
	struct buf b;

	buf_init(&b, nr.r.arena);
	cl_row_begin(&b, flags);
	cl_row_col(&b, id, tag, bytes);
	cl_row_set_stamp(b.p, stamp);
	return buf_view(&b);
}

/* keys[0] is a row of a hashed table, and keys[1] its only chunk. */
static void
large_row_job(struct kv *kv, void *arg)
{
	struct ex_large v = {
	    CL_TAG_TEXT, .size = 3, .stored = 3, .chunk = 3, .id = 1};
	struct buf pointer;
	struct st_books b;

	(void)arg;
	ex_large_sign(&v, STR("fox"));
	buf_init(&pointer, nr.r.arena);
	ex_large_put(&pointer, &v);
	st_books_open(&b, kv, nr.r.arena, catalog, gid_of(0));
	st_books_put(&b, keys[0],
	    one_column(CL_ROW_LARGE, 2, CL_TAG_LARGE, buf_view(&pointer)));
	st_books_put(&b, keys[1], one_column(0, 1, CL_TAG_BYTEA, STR("fox")));
	st_books_close(&b);
}

static void
plain_index_job(struct kv *kv, void *arg)
{
	(void)arg;
	CHECK(index_is_right(kv, 0, 0));
}

/* The row has come with one page, and the next page clears its old chunk. */
static void
cleared_chunk(void)
{
	struct st_clearing x;
	struct buf chunk;
	uint16_t group;

	catalog = st_catalog_pin(nr.node, nr.r.arena);
	keys[0] = nr_key(&nr, table, 1, &group);
	buf_init(&chunk, nr.r.arena);
	buf_put(&chunk, keys[0].p, CL_KEY_PREFIX);
	cl_chunk_key(&chunk, str_skip(keys[0], CL_KEY_PREFIX), 1, 0);
	keys[1] = buf_view(&chunk);
	run_job(large_row_job, NULL);
	x = (struct st_clearing){nr.r.arena, catalog, gid_of(0),
	    .at = {ST_CLEAR_ROWS, .key = keys[0]}};
	run_job(st_clear_job, &x);
	CHECK(x.done && x.rows == 1);
	run_job(plain_index_job, NULL);
}

static void
a_cleared_chunk_takes_the_entries_of_its_row_along(void)
{
	run(cleared_chunk);
}

/* One page. The node is its own sender, so no row is missing. */
static void
compare_job(struct kv *kv, void *arg)
{
	struct st_inventory *x = arg;
	struct cl_resync_get m = {.after = x->after, .bytes = x->bytes_max};
	struct cl_resync_page page;
	struct st_books b;

	st_inventory_job(kv, x);
	st_inventory_ask(x, nr.r.arena, &m);
	MUST(st_page_request_is_valid(&m));
	st_page_read(kv, nr.r.arena, catalog, x->gid, &m, &page);
	MUST(st_inventory_fits(&m, &page) && st_inventory_note(x, &m, &page));
	CHECK(!page.n_rows &&
	      str_eq(page.done ? ST_PASS_END : page.upto, x->upto));
	st_books_open(&b, kv, nr.r.arena, catalog, x->gid);
	CHECK(st_inventory_install(x, &b, &page, x->after, x->upto));
	st_books_close(&b);
}

/* Returns the number of rows that were read. */
static uint32_t
compare(enum st_pass_mode mode, struct str after)
{
	struct st_inventory x = {.upto = after};
	uint32_t rows = 0;

	while (!str_eq(x.upto, ST_PASS_END)) {
		x = (struct st_inventory){nr.r.arena, catalog, gid_of(0), mode,
		    500, x.upto, .counts_from = x.counts_from};
		run_job(compare_job, &x);
		rows += x.n;
	}
	return rows;
}

static void
indexes_job(struct kv *kv, void *arg)
{
	(void)arg;
	check_rows(kv, 0);
	CHECK(index_is_right(kv, 0, 0) && index_is_right(kv, 1, 0));
}

static void
kept_rows(void)
{
	struct st_clearing x = {
	    nr.r.arena, catalog, gid_of(0), .keeps_rows = true};

	write_all(0, false);
	run_job(corrupt_job, NULL);
	versions[7] = 0;
	damaged = true;
	run_job(reset_job, &x);
	for (; !x.done; x.at = x.next)
		run_job(st_clear_job, &x);
	CHECK(compare(ST_PASS_CHECKED, STR_NONE) >= KEYS - 1);
	run_job(indexes_job, NULL);
}

static void
kept_rows_end_up_with_exactly_their_entries(void)
{
	run(kept_rows);
}

static void
counted_rows(void)
{
	for (uint32_t group = 0; group < GROUPS; group++)
		write_all(group, false);
	CHECK(compare(ST_PASS_TRUSTED, STR_NONE) == 0);
	CHECK(compare(ST_PASS_TRUSTED, keys[3]) == 0);
}

static void
equal_tables_and_shards_are_not_read(void)
{
	run(counted_rows);
}

static void
records_job(struct kv *kv, void *arg)
{
	struct st_history_range r = {
	    nr.r.arena, catalog, gid_of(1), .upto = stamp};
	struct st_history_walk w;

	(void)arg;
	CHECK(st_range_has(kv, keys[49], stamp));
	CHECK(!st_range_has(kv, keys[50], stamp));
	st_history_walk_open(&w, kv, &r, STR_NONE);
	while (st_history_walk_next(&w))
		CHECK(w.kind != ST_HISTORY_PACK);
}

static void
bulk_writes(void)
{
	write_all(0, false);
	write_all(0, false);
	write_all(0, true);
	run_job(records_job, NULL);
}

static void
ranges_and_packs_do_not_span_the_shards_of_others(void)
{
	run(bulk_writes);
}

static void
a_rebuild_waits_for_the_transfer_of_its_shards(void)
{
	const struct cl_shard list[] = {
	    {.goes_to = 1}, {STR("m"), .group = 1, .goes_to = 1}};
	const struct cl_shards m = {.n = 2, .list = list};

	CHECK(!st_index_may_clear(&(struct cl_extent){CL_SPAN_NONE, &m, 0}));
	CHECK(st_index_may_clear(&(struct cl_extent){CL_SPAN_NONE, &m, 1}));
}

static void
horizons_job(struct kv *kv, void *arg)
{
	const struct str key = id_key(STR(""), 99, STR("\0\0\0\0H"));
	const struct st_history *h = st_history_new(nr.r.arena);
	struct str v;

	(void)arg;
	st_history_lacks_entries(kv, catalog, 99, 5);
	st_history_lacks(kv, 99, 3);
	CHECK(st_history_horizon(h, kv, 99) == 3);
	CHECK(st_history_entries_horizon(h, kv, 99) == 5);
	CHECK(kv_get(kv, KV_HISTORY, key, &v) &&
	      str_eq(v, STR("\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\3")));
	st_history_lacks(kv, 99, 7);
	CHECK(kv_get(kv, KV_HISTORY, key, &v) &&
	      str_eq(v, STR("\0\0\0\0\0\0\0\7")));
}

static void
horizons(void)
{
	run_job(horizons_job, NULL);
}

static void
entry_rows_have_their_own_horizon(void)
{
	run(horizons);
}

/* The log of a group can be ahead of the node's catalog. */
static void
newer_table_job(struct kv *kv, void *arg)
{
	struct st_books b;
	struct buf key;

	(void)arg;
	buf_init(&key, nr.r.arena);
	cl_key_prefix(&key, table->id + 1000, CL_SLOT_ORDERED);
	buf_str(&key, str_skip(keys[0], CL_KEY_PREFIX));
	st_books_open(&b, kv, nr.r.arena, catalog, gid_of(1));
	CHECK(st_books_owns(&b, buf_view(&key)));
	CHECK(!st_books_owns(&b, keys[0]));
}

static void
newer_table(void)
{
	run_job(newer_table_job, NULL);
}

static void
any_group_takes_rows_of_a_newer_table(void)
{
	run(newer_table);
}

CU_MAIN("shard_rows",
    {"any_group_takes_rows_of_a_newer_table",
	any_group_takes_rows_of_a_newer_table},
    {"entry_rows_have_their_own_horizon", entry_rows_have_their_own_horizon},
    {"a_rebuild_waits_for_the_transfer_of_its_shards",
	a_rebuild_waits_for_the_transfer_of_its_shards},
    {"a_group_reads_and_clears_exactly_its_shards",
	a_group_reads_and_clears_exactly_its_shards},
    {"a_corrupt_replica_leaves_no_count_or_entry",
	a_corrupt_replica_leaves_no_count_or_entry},
    {"a_cleared_chunk_takes_the_entries_of_its_row_along",
	a_cleared_chunk_takes_the_entries_of_its_row_along},
    {"kept_rows_end_up_with_exactly_their_entries",
	kept_rows_end_up_with_exactly_their_entries},
    {"equal_tables_and_shards_are_not_read",
	equal_tables_and_shards_are_not_read},
    {"ranges_and_packs_do_not_span_the_shards_of_others",
	ranges_and_packs_do_not_span_the_shards_of_others})
