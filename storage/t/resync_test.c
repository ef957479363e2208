/* What copies are compared by, and how far a resync has come. */
#include "storage/rows/slice.h"
#include "storage/state/pass.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/engine/checksums.h"
#include "storage/raft/apply.h"
#include "storage/repair/inventory.h"
#include "storage/repair/page.h"
#include "storage/repair/scrub.h"
#include "storage/rows/books.h"
#include "storage/t/rig.h"

#define AT(i) ((struct raft_position){{(i) / 10, 1, 1}, (i)})

static const struct st_gid gid = {1, 2, 3};

/* ---- records ---- */

static void
a_pass_is_what_it_was(void)
{
	static const uint8_t golden[] = {2, 6, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0,
	    8, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 2, 1, 'b', 0, 2, 'c', 'd', 9,
	    10, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 4, 0, 0, 0, 9, 0, 0, 0, 0, 0,
	    0, 0};
	struct arena *a = arena_new(NULL, "pass");
	struct st_pass p = {.ballot = {6, 7, 8},
	    .begun = 5,
	    .n = 2,
	    .ranges = {{STR("b"), 0}, {STR("cd"), 9}},
	    .given = {{10, 3, 4}, 9}};
	struct st_pass out;
	struct buf b;

	buf_init(&b, a);
	st_pass_put(&b, &p);
	CHECK(str_eq(buf_view(&b), str_of(golden, sizeof golden)));
	CHECK(st_pass_get(buf_view(&b), &out));
	CHECK(out.begun == 5 && out.ballot.incarnation == 8 && out.n == 2 &&
	      out.ranges[1].index == 9);
	CHECK(str_eq(st_pass_end(&out), STR("cd")));
	CHECK(out.given.term.round == 10 && out.given.index == 9);
	for (size_t n = 0; n < b.len; n++)
		CHECK(!st_pass_get(str_of(b.p, n), &out));
	CHECK(st_pass_get(str_of(golden, sizeof golden), &out) &&
	      !out.lacks_history);
	out.lacks_history = true;
	buf_init(&b, a);
	st_pass_put(&b, &out);
	CHECK(b.p[0] == 3 && str_eq(str_skip(buf_view(&b), 1),
				 str_of(golden + 1, sizeof golden - 1)));
	CHECK(st_pass_get(buf_view(&b), &out) && out.lacks_history);
	buf_init(&b, a);
	st_key_pass(&b, gid);
	CHECK(str_eq(buf_view(&b), STR("R\0\0\0\1\0\2\0\0\0\3")));
	arena_free(a);
}

static void
a_pass_that_keeps_rows_has_its_mode(void)
{
	uint8_t golden[] = {4, 6, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 8, 0, 0, 0,
	    5, 0, 0, 0, 0, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 4,
	    0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 1, 2, 11, 0, 0, 0, 0, 0, 0, 0};
	const struct str bytes = str_of(golden, sizeof golden);
	struct arena *a = arena_new(NULL, "pass");
	struct st_pass p = {.ballot = {6, 7, 8},
	    .begun = 5,
	    .given = {{10, 3, 4}, 9},
	    .lacks_history = true,
	    .mode = ST_PASS_TRUSTED,
	    .since = 11};
	struct buf b;

	buf_init(&b, a);
	st_pass_put(&b, &p);
	CHECK(str_eq(buf_view(&b), bytes));
	for (size_t n = 0; n < bytes.len; n++)
		CHECK(!st_pass_get(str_of(golden, n), &p));
	CHECK(st_pass_get(bytes, &p) && p.lacks_history &&
	      p.mode == ST_PASS_TRUSTED && p.since == 11);
	golden[sizeof golden - sizeof p.since - 1] = 3;
	CHECK(!st_pass_get(bytes, &p));
	CHECK(st_page_digest(STR("k"), STR("v")) == 0xad56a59fe3682db7u);
	arena_free(a);
}

static void
malformed_runs_and_pages_are_refused(void)
{
	struct cl_row_run runs[] = {{.upto = STR("b")}, {.upto = STR("d")}};
	struct cl_resync_get m = {.what = CL_RESYNC_PROBE,
	    .after = STR("a"),
	    .runs = runs,
	    .n_runs = 2};

	CHECK(st_page_request_is_valid(&m));
	CHECK(st_inventory_fits(&m, &(struct cl_resync_page){.n_matches = 2}));
	CHECK(!st_inventory_fits(&m, &(struct cl_resync_page){.n_matches = 3}));
	CHECK(!st_inventory_fits(&m, &(struct cl_resync_page){.n_rows = 1}));
	CHECK(!st_inventory_fits(&m, &(struct cl_resync_page){.done = 1}));
	CHECK(
	    !st_inventory_fits(&m, &(struct cl_resync_page){.upto = STR("e")}));
	m.what = CL_RESYNC_COUNTERS;
	CHECK(!st_page_request_is_valid(&m));
	m.what = CL_RESYNC_ROWS;
	CHECK(!st_inventory_fits(&m, &(struct cl_resync_page){.done = 0}));
	runs[1].digests = STR("short");
	CHECK(!st_page_request_is_valid(&m));
	runs[1] = runs[0];
	CHECK(!st_page_request_is_valid(&m));
}

static void
a_count_is_what_it_was(void)
{
	static const uint8_t golden[] = {1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0,
	    0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0};
	struct arena *a = arena_new(NULL, "count");
	struct st_count c = {1, 2, 3}, out;
	struct buf b;

	buf_init(&b, a);
	st_count_put(&b, &c);
	CHECK(str_eq(buf_view(&b), str_of(golden, sizeof golden)));
	CHECK(st_count_get(buf_view(&b), &out));
	CHECK(out.rows == 1 && out.bytes == 2 && out.digest == 3);
	CHECK(!st_count_get(str_of(golden, sizeof golden - 1), &out));
	arena_free(a);
}

/* ---- which entries change what ---- */

static void
an_entry_changes_only_what_no_page_has(void)
{
	struct st_pass p = {.begun = 10};

	CHECK(!st_pass_takes(&p, STR("a"), 11)); /* still to come */
	CHECK(st_pass_add(&p, STR("b"), AT(12), 10));
	CHECK(!st_pass_takes(&p, STR("a"), 12)); /* the page has it */
	CHECK(st_pass_takes(&p, STR("a"), 13));
	CHECK(st_pass_takes(&p, STR("b"), 13));
	CHECK(!st_pass_takes(&p, STR("ba"), 13));
	CHECK(st_pass_add(&p, STR("d"), AT(15), 11));
	CHECK(st_pass_takes(&p, STR("b"), 13) &&
	      !st_pass_takes(&p, STR("c"), 15));
	CHECK(st_pass_index(&p) == 15);
	/* All that is applied is one range. */
	CHECK(st_pass_add(&p, ST_PASS_END, AT(20), 15));
	CHECK(p.n == 2 && p.ranges[0].index == 0);
	CHECK(str_eq(p.ranges[0].upto, STR("d")));
	CHECK(st_pass_takes(&p, STR("c"), 16) &&
	      !st_pass_takes(&p, STR("x"), 20));
	CHECK(str_cmp(ST_PASS_END, STR("\377\377\377\376\377\377")) > 0);
}

/* A later leader may have applied less than the one before. */
static void
the_last_entry_of_any_page_is_kept(void)
{
	struct st_pass p = {.begun = 10};

	CHECK(st_pass_add(&p, STR("a"), AT(12), 10));
	CHECK(st_pass_add(&p, STR("b"), AT(25), 10));
	CHECK(st_pass_add(&p, STR("c"), AT(19), 10));
	CHECK(p.given.index == 25 && p.given.term.round == 2);
}

static void
too_many_pages_ahead_have_to_wait(void)
{
	struct st_pass p = {.begun = 1};
	char keys[ST_RANGES_MAX + 1][8];

	for (uint32_t i = 0; i <= ST_RANGES_MAX; i++) {
		snprintf(keys[i], sizeof keys[i], "k%03u", i);
		CHECK(st_pass_add(&p, str_c(keys[i]), AT(10 + i), 1) ==
		      (i < ST_RANGES_MAX));
	}
	CHECK(st_pass_add(&p, STR("l"), AT(100), 12));
	CHECK(st_pass_end(&p).len == 1);
}

/* ---- who is odd ---- */

#define O(s, w)                                                                \
	{                                                                      \
		.sum = (s), .wrong = (w)                                       \
	}

static void
the_minority_is_odd(void)
{
	struct st_opinion copied[] = {
	    {.sum = 1, .wrong = true}, {.sum = 2}, {.sum = 1}};
	struct st_opinion same[] = {O(1, 0), O(1, 0), O(1, 0)};
	struct st_opinion one[] = {O(1, 0), O(2, 0), O(1, 0)};
	struct st_opinion leader[] = {O(1, 0), O(2, 0), O(2, 0)};
	struct st_opinion two[] = {O(1, 0), O(2, 0)};
	struct st_opinion wrong[] = {O(1, 1), O(1, 0), O(1, 0)};
	struct st_opinion both[] = {O(1, 1), O(2, 0)};
	struct st_opinion all[] = {O(1, 1), O(2, 1)};
	struct st_opinion three[] = {O(1, 0), O(2, 0), O(3, 0)};

	CHECK(st_scrub_judge(same, 3) == 0);
	CHECK(st_scrub_judge(copied, 3) == 2 && !copied[2].odd);
	CHECK(st_scrub_judge(one, 3) == 1 && one[1].odd);
	CHECK(st_scrub_judge(leader, 3) == 1 && leader[0].odd);
	CHECK(st_scrub_judge(two, 2) == 1 && two[1].odd);
	CHECK(st_scrub_judge(wrong, 3) == 1 && wrong[0].odd);
	CHECK(st_scrub_judge(both, 2) == 1 && both[0].odd);
	CHECK(st_scrub_judge(all, 2) == 0);
	CHECK(st_scrub_judge(three, 3) == 2 && !three[0].odd);
}

/* ---- books ---- */

#define KEYS 1200
#define OPS  60

struct model {
	cl_stamp stamp;
	size_t value; /* bytes; 0: a tombstone */
};

struct op {
	int kind; /* 0: put, 1: delete, 2: drop */
	unsigned key;
	size_t value;
	cl_stamp stamp;
};

struct batch {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct op ops[OPS];
	struct st_count counts[2]; /* of two tables, as kept */
	uint64_t tombstones;
};

static struct str
key_of(struct arena *a, unsigned i)
{
	struct buf b;

	buf_init(&b, a);
	cl_key_prefix(&b, 16384 + i % 2, gid.slot);
	buf_be32(&b, i);
	return buf_view(&b);
}

static struct str
row_of(struct arena *a, size_t value, cl_stamp stamp)
{
	struct buf b;

	buf_init(&b, a);
	cl_row_begin(&b, 0);
	cl_row_col(&b, 1, CL_TAG_TEXT, str_of(arena_alloc(a, value), value));
	cl_row_set_stamp(b.p, stamp);
	return buf_view(&b);
}

static void
write_job(struct kv *kv, void *arg)
{
	struct batch *x = arg;
	struct st_books b;

	st_books_open(&b, kv, x->arena, x->catalog, gid);
	for (int i = 0; i < OPS; i++) {
		const struct op *o = &x->ops[i];
		struct str key = key_of(x->arena, o->key);

		if (o->kind == 0)
			st_books_put(
			    &b, key, row_of(x->arena, o->value, o->stamp));
		else if (o->kind == 1)
			st_books_delete(&b, key, o->stamp);
		else
			st_books_drop(&b, key);
	}
	st_books_close(&b);
}

static void
look_job(struct kv *kv, void *arg)
{
	struct batch *x = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more;

	for (uint32_t t = 0; t < 2; t++) {
		struct buf key;

		x->counts[t] = (struct st_count){0, 0, 0};
		buf_init(&key, x->arena);
		st_key_count(&key, 16384 + t, gid.slot);
		if (kv_get(kv, KV_META, buf_view(&key), &v))
			CHECK(st_count_get(v, &x->counts[t]));
	}
	x->tombstones = 0;
	for (more = kv_seek(c, STR("T"), &k, &v); more && k.p[0] == 'T';
	     more = kv_next(c, &k, &v))
		x->tombstones++;
	kv_close(c);
}

static void
recount(struct arena *a, const struct model *m, struct st_count *out,
    uint64_t *tombstones)
{
	*tombstones = 0;
	out[0] = out[1] = (struct st_count){0, 0, 0};
	for (unsigned i = 0; i < KEYS; i++) {
		struct st_count *c = &out[i % 2];
		struct str key = key_of(a, i);

		if (!m[i].stamp)
			continue;
		c->digest += cl_row_digest(key,
		    (uint8_t)(m[i].value ? 0 : CL_ROW_TOMBSTONE), m[i].stamp);
		*tombstones += !m[i].value;
		if (!m[i].value)
			continue;
		c->rows++;
		c->bytes +=
		    (int64_t)(key.len + row_of(a, m[i].value, m[i].stamp).len);
	}
}

/* Some batches crowd on a few keys. The others are ascending runs in one table,
 * as in a bulk load, that sometimes step back. */
static void
draw(struct batch *x, struct model *m, cl_stamp *stamp)
{
	bool run = rand() % 2;
	unsigned key = (unsigned)rand();

	for (int i = 0; i < OPS; i++) {
		struct op *o = &x->ops[i];

		key += rand() % 30 ? 2u : KEYS - 2u * ((unsigned)rand() % 4);
		o->kind = rand() % (run ? 2 : 3);
		o->key = run ? key % KEYS : (unsigned)rand() % 40;
		o->value = o->kind ? 0 : 1 + (size_t)rand() % 50;
		o->stamp = ++*stamp;
		m[o->key] =
		    (struct model){o->kind == 2 ? 0 : o->stamp, o->value};
	}
}

static void
books_body(struct rig *r)
{
	struct cl_catalog *none = cl_catalog_new();
	static struct model m[KEYS];
	cl_stamp stamp = 100;

	for (int round = 0; round < 40; round++) {
		struct arena *a = arena_new(NULL, "books");
		struct batch x = {.arena = a, .catalog = none};
		struct st_count want[2];
		uint64_t tombstones;

		draw(&x, m, &stamp);
		MUST(engine_run(r->engine, 1, ENGINE_WRITE, write_job, &x) ==
		     ENGINE_OK);
		engine_run(r->engine, 1, ENGINE_READ, look_job, &x);
		recount(a, m, want, &tombstones);
		CHECK(memcmp(want, x.counts, sizeof want) == 0);
		CHECK(tombstones == x.tombstones);
		arena_free(a);
	}
	cl_catalog_unref(none);
}

static void
counters_and_digests_are_those_of_the_rows(void)
{
	struct rig r;

	srand(7);
	rig_start(&r, RIG_MEM);
	rig_open(&r);
	rig_run(&r, books_body);
	rig_stop(&r);
}

/* A copy that lacked one of them would not be one. */
static void
a_slice_has_all_that_lies_in_its_group(void)
{
	struct cl_catalog *c = cl_catalog_new();
	struct st_gid rows = {CL_PLACEMENT_DEFAULT, 3, 1};
	struct st_gid catalog = {CL_PLACEMENT_CATALOG, 0, 1};
	uint32_t table = 0;
	size_t at = 0;

	CHECK(st_slice_has(c, rows, CL_TABLE_OUTCOMES));
	CHECK(!st_slice_has(c, catalog, CL_TABLE_OUTCOMES));
	CHECK(st_slice_has(c, catalog, CL_TABLE_OBJECTS));
	CHECK(!st_slice_has(c, rows, CL_TABLE_OBJECTS));
	CHECK(
	    st_slice_each(c, rows, &at, &table) && table == CL_TABLE_OUTCOMES);
	CHECK(!st_slice_each(c, rows, &at, &table));
	cl_catalog_unref(c);
}

static void
a_stored_checksum_covers_row_key_and_slot(void)
{
	uint8_t bytes[] = {0xbf, 0x96, 0x30, 0x36, 'r', 'o', 'w'};
	const struct str stored = str_of(bytes, sizeof bytes);
	uint16_t slot = CL_SLOT_ORDERED;
	struct str row = stored;

	CHECK(st_checksum(STR("key"), slot, STR("row")) == 0x363096bfu);
	CHECK(st_checksum_verify(STR("key"), &slot, &row) &&
	      str_eq(row, STR("row")));
	row = stored;
	CHECK(!st_checksum_verify(STR("kez"), &slot, &row));
	row = stored;
	slot = 7;
	CHECK(!st_checksum_verify(STR("key"), &slot, &row) &&
	      slot == CL_SLOT_ORDERED);
	for (size_t bit = 0; bit < 8 * sizeof bytes; bit++) {
		row = stored;
		slot = CL_SLOT_ORDERED;
		bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
		CHECK(st_has_checksum(row) &&
		      !st_checksum_verify(STR("key"), &slot, &row));
		bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
}

CU_MAIN("resync",
    {"a_stored_checksum_covers_row_key_and_slot",
	a_stored_checksum_covers_row_key_and_slot},
    {"a_slice_has_all_that_lies_in_its_group",
	a_slice_has_all_that_lies_in_its_group},
    {"a_pass_is_what_it_was", a_pass_is_what_it_was},
    {"a_pass_that_keeps_rows_has_its_mode",
	a_pass_that_keeps_rows_has_its_mode},
    {"malformed_runs_and_pages_are_refused",
	malformed_runs_and_pages_are_refused},
    {"a_count_is_what_it_was", a_count_is_what_it_was},
    {"an_entry_changes_only_what_no_page_has",
	an_entry_changes_only_what_no_page_has},
    {"the_last_entry_of_any_page_is_kept", the_last_entry_of_any_page_is_kept},
    {"too_many_pages_ahead_have_to_wait", too_many_pages_ahead_have_to_wait},
    {"the_minority_is_odd", the_minority_is_odd},
    {"counters_and_digests_are_those_of_the_rows",
	counters_and_digests_are_those_of_the_rows})
