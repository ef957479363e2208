/* Range tombstones against a model that has every version of every row. */
#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/rows/books.h"
#include "storage/rows/history_copy.h"
#include "storage/rows/view.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"

#define KEYS     1200u
#define STEPS    60u
#define SWEPT_US 400000000u

static const struct st_gid gid = {CL_PLACEMENT_DEFAULT, 0, 1};
static const struct cl_span all_slots = {CL_SLOT_INTERLEAVED, UINT16_MAX};
static struct node_rig nr;
static void (*body)(void);
static const struct cl_table *table;
static struct str keys[KEYS];
static uint64_t seed;

/* The versions of a key, by their stamps minus `base`. An empty one was not
 * written. */
static struct str model[KEYS][STEPS];
static cl_stamp base;
static uint64_t entries;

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

	nr_node(&nr);
	MUST(nr.told.ready);
	table = nr_table(&nr, "t");
	table = arena_dup(r->arena, table, sizeof *table);
	for (uint32_t i = 0; i < KEYS; i++)
		keys[i] = nr_key(&nr, table, i, &slot);
	memset(model, 0, sizeof model);
	base = st_now(nr.node) + CL_STAMP_OF_MS(1000);
	body();
	nr_node_stop(&nr);
}

static void
run(enum rig_kind kind, uint32_t round, void (*fn)(void))
{
	seed = cu_seed() + round;
	body = fn;
	nr_start(&nr, kind, 256);
	nr.groups = 1;
	rig_run(&nr.r, boot);
	nr_stop(&nr);
}

static void
run_job(void (*job)(struct kv *kv, void *arg), void *arg)
{
	MUST(engine_run(nr.node->engine, ST_LANE_META, ENGINE_WRITE, job,
		 arg) == ENGINE_OK);
}

static bool
is_live(struct str row)
{
	return row.len > CL_ROW_HEADER;
}

/* The newest version up to that step. */
static struct str
version(uint32_t k, uint32_t upto)
{
	for (uint32_t step = upto + 1; step-- > 0;)
		if (model[k][step].len)
			return model[k][step];
	return STR_NONE;
}

/* ---- writing ---- */

/* One entry: it writes every `stride`th key of its span in an interval. */
struct part {
	uint32_t step, from, to, stride;
	struct cl_span span;
	bool deletes;
};

static void
write_key(struct st_books *b, const struct part *p, uint32_t k)
{
	struct str row = nr_row(&nr, table, k, "v", p->step);

	if (p->deletes) {
		row.len = CL_ROW_HEADER;
		((uint8_t *)(uintptr_t)row.p)[1] = CL_ROW_TOMBSTONE;
	}
	cl_row_set_stamp((uint8_t *)(uintptr_t)row.p, base + p->step);
	model[k][p->step] = row;
	st_books_put(b, keys[k], row);
}

static void
part_job(struct kv *kv, void *arg)
{
	const struct part *p = arg;
	struct st_books b;

	st_books_open(&b, kv, nr.r.arena, nr.node->catalog.snap, gid);
	b.range.span = p->span; /* as if the group had split */
	st_books_history(&b, nr.node->history, ++entries);
	st_books_begin_run(&b, KEYS);
	for (uint32_t k = p->from; k < p->to && k < KEYS; k += p->stride) {
		struct str newest = version(k, STEPS - 1);

		if (!cl_span_has(p->span, cl_key_slot_of(keys[k])) ||
		    newest.p != version(k, p->step).p ||
		    (p->deletes && (!is_live(newest) || !below(300))))
			continue;
		write_key(&b, p, k);
		if (!below(300))
			write_key(&b, p, k);
	}
	st_books_end_run(&b);
	st_books_close(&b);
}

static void
write_part(uint32_t step, uint32_t from, uint32_t to, uint32_t stride)
{
	run_job(part_job, &(struct part){step, from, to, stride ? stride : 1,
			      all_slots, !stride});
}

/* Transactions are applied out of the order of their stamps. */
static void
write_randomly(void)
{
	write_part(0, 0, KEYS, 2);
	for (uint32_t i = 0; i < 2 * STEPS - 12; i++) {
		uint16_t width = (uint16_t)(0x8000u >> below(3));
		uint16_t first = (uint16_t)(CL_SLOT_INTERLEAVED +
					    below(0x8000u / width) * width);
		struct part p = {.step = 1 + i / 2 + below(5),
		    .from = below(KEYS),
		    .span = {first, (uint16_t)(first + width - 1)},
		    .deletes = below(2)};

		p.to = p.from + below(KEYS / 2);
		p.stride = p.deletes ? 1 : 1 + below(3);
		run_job(part_job, &p);
	}
}

/* ---- reading ---- */

static void
compare_scans(struct kv *kv)
{
	struct kv_cur *up = kv_open(kv, KV_ROWS), *down = kv_open(kv, KV_ROWS);
	struct str end = cl_key_after(nr.r.arena, keys[KEYS - 1]), k, v;
	bool more = kv_seek(up, keys[0], &k, &v);

	for (uint32_t i = 0; i < KEYS; i++) {
		if (!version(i, STEPS - 1).len)
			continue;
		MUST(more && str_eq(k, keys[i]));
		CHECK(str_eq(v, version(i, STEPS - 1)));
		more = kv_next(up, &k, &v);
	}
	more = kv_seek_before(down, end, &k, &v);
	for (uint32_t i = KEYS; i-- > 0;) {
		if (!version(i, STEPS - 1).len)
			continue;
		MUST(more && str_eq(k, keys[i]));
		CHECK(str_eq(v, version(i, STEPS - 1)));
		more = kv_prev(down, &k, &v);
	}
}

static void
rows_job(struct kv *kv, void *arg)
{
	struct st_count stored = st_count_sum(kv, table->id, all_slots);

	(void)arg;
	compare_scans(kv);
	for (uint32_t i = 0; i < KEYS; i++) {
		uint32_t k = i * 7 % KEYS;
		struct str want = version(k, STEPS - 1), row;
		struct cl_row_head h;

		CHECK(kv_get(kv, KV_ROWS, keys[k], &row) == (want.len > 0));
		CHECK(str_eq(row, want));
		if (cl_row_head(want, &h))
			stored.digest -=
			    cl_row_digest(keys[k], h.flags, h.stamp);
		stored.rows -= is_live(want);
		if (is_live(want))
			stored.bytes -= (int64_t)(keys[k].len + want.len);
	}
	CHECK(!stored.rows && !stored.bytes && !stored.digest);
}

static void
snapshot_job(struct kv *kv, void *arg)
{
	uint32_t step = *(uint32_t *)arg;
	struct st_as_of at = {nr.node->history, base + step, 0, 0, NULL};
	struct kv *view = st_history_view(kv, nr.r.arena, &at, table->id);

	for (uint32_t k = 0; k < KEYS; k++) {
		struct str want = version(k, step), row;

		(void)kv_get(view, KV_ROWS, keys[k], &row);
		CHECK(is_live(want) ? str_eq(row, want) : !is_live(row));
		if (!step || !model[k][step].len)
			continue;
		(void)st_history_before(
		    kv, nr.r.arena, keys[k], at.stamp, &row);
		CHECK(str_eq(row, version(k, step - 1)));
	}
	CHECK(!at.why);
}

static void
compare_node_scans(void)
{
	struct nr_scan up = {.table = table};
	struct nr_scan down = {.table = table, .flags = CL_SCAN_REVERSE};
	uint32_t live = 0;

	for (uint32_t k = 0; k < KEYS; k++)
		live += is_live(version(k, STEPS - 1));
	CHECK(nr_scan(&nr, &up) == live);
	CHECK(nr_scan(&nr, &down) == live);
}

static void
compare(void)
{
	run_job(rows_job, NULL);
	for (uint32_t step = 0; step < STEPS; step++)
		run_job(snapshot_job, &step);
}

static void
ranges_job(struct kv *kv, void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;

	for (bool more = kv_seek(c, STR("r"), &k, &v); more && k.p[0] == 'r';
	     more = kv_next(c, &k, &v))
		++*(uint32_t *)arg;
}

static uint32_t
ranges(void)
{
	uint32_t n = 0;

	run_job(ranges_job, &n);
	return n;
}

/* ---- copying the history ---- */

struct copying {
	struct st_history_range range;
	struct cl_history_page page;
	bool sent[KEYS][STEPS];
};

static void
export_job(struct kv *kv, void *arg)
{
	struct copying *c = arg;

	st_history_export(nr.node->history, kv, &c->range, 0, 20000, &c->page);
}

static uint32_t
number_of(struct str key)
{
	uint32_t k = 0;

	for (uint32_t half = 1024; half; half /= 2)
		if (k + half < KEYS && cl_key_cmp(keys[k + half], key) <= 0)
			k += half;
	return k;
}

/* Writes between the pages move versions from the rows to the history. */
static void
compare_copy(void)
{
	struct copying *c = NEW(nr.r.arena, struct copying);

	c->range = (struct st_history_range){nr.r.arena, nr.node->catalog.snap,
	    gid, base + STEPS - 2, STR_NONE, STR_NONE};
	do {
		uint32_t from = below(KEYS);

		run_job(export_job, c);
		MUST(st_history_page_is_valid(&c->page, c->range.upto));
		for (uint32_t i = 0; i < c->page.n_versions; i++) {
			const struct cl_old_version *v = &c->page.versions[i];
			uint32_t k = number_of(v->key);
			uint32_t step = (uint32_t)(v->stamp - base);

			if (!v->row.len)
				continue;
			MUST(str_eq(v->row, version(k, step - 1)));
			c->sent[k][step] = true;
		}
		write_part(STEPS - 1, from, from + 20, 1);
		c->range.from = c->page.next;
	} while (c->range.from.len);
	for (uint32_t k = 0; k < KEYS; k++)
		for (uint32_t step = 1; step < STEPS - 1; step++)
			if (model[k][step].len && version(k, step - 1).len)
				CHECK(c->sent[k][step]);
}

/* ---- claims ---- */

static void
random_writes(void)
{
	write_randomly();
	CHECK(ranges() > 0);
	compare();
	compare_node_scans();
	compare_copy();
	nr_node_stop(&nr);
	nr_node(&nr);
	run_job(rows_job, NULL);
}

static void
readers_see_a_tombstone_for_each_row(void)
{
	for (uint32_t round = 0; round < 4; round++)
		run(round ? RIG_MEM : RIG_WT_INLINE, round, random_writes);
}

/* The rows of step 1 come after a range of step 2 was stored over their keys,
 * and those of step 3 are deleted on both sides of that range. */
static void
crossing(void)
{
	write_part(0, 400, 600, 2);
	write_part(2, 400, 600, 0);
	CHECK(ranges() == 1);
	write_part(1, 501, 504, 2);
	CHECK(ranges() == 3);
	write_part(3, 0, KEYS, 1);
	write_part(4, 0, KEYS, 0);
	compare();
}

static void
ranges_make_way_for_late_rows_and_for_each_other(void)
{
	run(RIG_MEM, 0, crossing);
}

/* The first scans fill the scan cache. */
static void
scanning(void)
{
	write_part(0, 0, KEYS, 1);
	for (int i = 0; i < 3; i++)
		compare_node_scans();
	write_part(1, 100, KEYS - 100, 0);
	compare_node_scans();
	write_part(2, 0, KEYS, 50);
	compare_node_scans();
}

static void
scans_skip_covered_rows_and_no_others(void)
{
	run(RIG_MEM, 0, scanning);
}

static void
prune_job(struct kv *kv, void *arg)
{
	struct str from = STR_NONE;

	(void)arg;
	st_history_lacks(kv, table->id, base + STEPS);
	(void)st_range_delete_prune(nr.node->history, kv, nr.r.arena, &from);
}

static void
sweeping(void)
{
	write_randomly();
	run_job(prune_job, NULL);
	run_job(rows_job, NULL);
	rig_sleep(&nr.r, SWEPT_US);
	CHECK(ranges() == 0);
	for (uint32_t k = 0; k < KEYS; k++)
		if (!is_live(version(k, STEPS - 1)))
			memset(model[k], 0, sizeof model[k]);
	run_job(rows_job, NULL);
}

static void
the_sweeper_removes_the_rows_and_then_their_ranges(void)
{
	run(RIG_MEM, 0, sweeping);
}

static void
dropping(void)
{
	write_randomly();
	nr_drop_table(&nr, table->id);
	rig_sleep(&nr.r, SWEPT_US);
	CHECK(ranges() == 0);
}

static void
a_dropped_table_leaves_no_range(void)
{
	run(RIG_MEM, 0, dropping);
}

static void
counts_job(struct kv *kv, void *arg)
{
	const struct cl_span lower = {CL_SLOT_INTERLEAVED, 0xbfff};
	const struct cl_span upper = {0xc000, UINT16_MAX};
	struct st_count kept = st_count_sum(kv, table->id, lower), n;
	struct buf value;
	struct str v;

	(void)arg;
	CHECK(kept.rows > 0 && st_count_sum(kv, table->id, upper).rows > 0);
	st_count_forget(kv, table->id, upper);
	n = st_count_sum(kv, table->id, all_slots);
	CHECK(!memcmp(&n, &kept, sizeof n));

	buf_init(&value, nr.r.arena);
	st_count_share(&value, &(struct st_count_term){1, 0x8080, {-1, 2, 3}});
	st_count_store_shared(kv, 1, 5, &value);
	CHECK(kv_get(kv, KV_META, STR("C\0\0\0\1\177\377\0\5"), &v) &&
	      str_eq(v, STR("\1\200\200\377\377\377\377\377\377\377\377"
			    "\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0")));
}

static void
counting(void)
{
	write_randomly();
	run_job(counts_job, NULL);
}

static void
counts_that_share_a_record_are_forgotten_by_slot(void)
{
	run(RIG_MEM, 0, counting);
}

static void
format_job(struct kv *kv, void *arg)
{
	struct st_range_tombstone r = {
	    0x403f, {0xc000, 0xffff}, STR("a"), STR("d"), 0x10000005, true};
	struct str key = STR("r\0\0\100\77\16\300\0d"), v;

	(void)arg;
	st_range_put(kv, &r);
	MUST(kv_get(kv, KV_META, key, &v));
	CHECK(str_eq(v, STR("\1\1\0\0\0\0\20\0\0\5a")));
	r = (struct st_range_tombstone){.table = 0};
	CHECK(st_range_decode(key, v, &r) && r.table == 0x403f &&
	      r.span.first == 0xc000 && r.span.last == 0xffff &&
	      str_eq(r.start, STR("a")) && str_eq(r.end, STR("d")) &&
	      r.stamp == 0x10000005 && r.mixed);
}

static void
format(void)
{
	run_job(format_job, NULL);
}

static void
the_record_has_its_vector(void)
{
	run(RIG_MEM, 0, format);
}

CU_MAIN("range",
    {"readers_see_a_tombstone_for_each_row",
	readers_see_a_tombstone_for_each_row},
    {"ranges_make_way_for_late_rows_and_for_each_other",
	ranges_make_way_for_late_rows_and_for_each_other},
    {"scans_skip_covered_rows_and_no_others",
	scans_skip_covered_rows_and_no_others},
    {"the_sweeper_removes_the_rows_and_then_their_ranges",
	the_sweeper_removes_the_rows_and_then_their_ranges},
    {"a_dropped_table_leaves_no_range", a_dropped_table_leaves_no_range},
    {"counts_that_share_a_record_are_forgotten_by_slot",
	counts_that_share_a_record_are_forgotten_by_slot},
    {"the_record_has_its_vector", the_record_has_its_vector})
