/* A folded index against a model. Rows and entry rows change independently, in
 * several lanes, while the bound moves. The entries must be those of the rows.
 */
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/rows/books.h"
#include "storage/rows/folded.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"
#include "storage/txn/prepare.h"
#include "storage/txn/reach.h"
#include "storage/txn/rowlocks.h"
#include "storage/txn/staged.h"

#define ROWS   120u
#define VALUES 160u /* the last one stands for NULL */
#define ABSENT VALUES
#define PLACES (VALUES * ROWS) /* of possible entries, in key order */
#define LANES  3u
#define ROUNDS 8u
#define JOBS   12u

static struct node_rig nr;
static void (*body)(void);
static const struct cl_catalog *catalog;
static const struct cl_table *table;
static const struct cl_index *def;
static _Atomic cl_stamp stamp;
static _Atomic unsigned wrong, fillers;
static unsigned running;

/* One attempt of a job. */
struct job {
	struct kv *kv;
	struct arena *arena;
	uint64_t random;
	struct st_books books;
	cl_stamp stamp;
	uint32_t values[ROWS]; /* the model, as read from the rows */
};

static uint32_t
below(struct job *j, uint32_t n)
{
	j->random = j->random * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(j->random >> 33) % n;
}

static struct buf
key_of(struct job *j, uint32_t id, uint32_t n)
{
	struct buf b;

	buf_init(&b, j->arena);
	cl_key_prefix(&b, id, CL_SLOT_ORDERED);
	if (n == VALUES - 1)
		cl_key_null(&b, CL_KEY_ASC);
	else
		cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC, n);
	return b;
}

static struct str
row_key(struct job *j, uint32_t id, uint32_t n)
{
	struct buf b = key_of(j, id, n);

	return buf_view(&b);
}

static struct str
entry_key(struct job *j, uint32_t place)
{
	struct buf b = key_of(j, def->id, place / ROWS);

	cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC, place % ROWS);
	return buf_view(&b);
}

static void
read_model(struct job *j)
{
	static const uint32_t column = 3;

	for (uint32_t k = 0; k < ROWS; k++) {
		struct str key = row_key(j, table->id, k), row;
		struct cl_row_head h;
		struct val v;

		j->values[k] = ABSENT;
		if (kv_get(j->kv, KV_ROWS, key, &row) && cl_row_head(row, &h) &&
		    !(h.flags & CL_ROW_TOMBSTONE) &&
		    !ex_table_read(j->arena, table,
			str_skip(key, CL_KEY_PREFIX), row, &column, 1, &v))
			j->values[k] = v.null ? VALUES - 1 : (uint32_t)v.u.i;
	}
}

struct call {
	void (*fn)(struct job *j);
	uint64_t seed;
};

static void
call_job(struct kv *kv, void *arg)
{
	const struct call *c = arg;
	struct job j = {kv, kv_scratch(kv), c->seed, .stamp = ++stamp};

	kv->inspects = true;
	read_model(&j);
	st_books_open(&j.books, kv, j.arena, catalog,
	    (struct st_gid){CL_PLACEMENT_DEFAULT, 0, 1});
	st_books_history(&j.books, nr.node->history, j.stamp);
	c->fn(&j);
	st_books_close(&j.books);
}

static void
call(uint64_t lane, void (*fn)(struct job *j))
{
	static uint64_t calls;

	MUST(engine_run(nr.node->engine, lane, ENGINE_WRITE, call_job,
		 &(struct call){fn, cu_seed() * 1000003 + calls++}) ==
	     ENGINE_OK);
}

/* ---- writing ---- */

static void
put(struct job *j, const struct cl_table *t, uint32_t n, const struct val *vals)
{
	struct buf row;

	buf_init(&row, j->arena);
	wrong += ex_table_row(j->arena, t, vals, CL_VALUE_MAX, &row) != NULL;
	cl_row_set_stamp(row.p, j->stamp);
	st_books_put(&j->books, row_key(j, t->id, n), buf_view(&row));
}

static void
set_row(struct job *j, uint32_t k, uint32_t value)
{
	const struct val vals[] = {val_int(EX_INT8, k), val_null(EX_TEXT),
	    value == VALUES - 1 ? val_null(EX_INT8) : val_int(EX_INT8, value)};

	j->values[k] = value;
	if (value == ABSENT)
		st_books_delete(&j->books, row_key(j, table->id, k), j->stamp);
	else
		put(j, table, k, vals);
}

static void
set_owner(struct job *j, uint32_t value, uint32_t k)
{
	const struct val vals[] = {val_int(EX_INT8, value),
	    val_str(
		EX_BYTEA, str_skip(row_key(j, table->id, k), CL_KEY_PREFIX))};

	if (value >= VALUES - 1)
		return;
	if (k == ABSENT)
		st_books_delete(
		    &j->books, row_key(j, def->id, value), j->stamp);
	else
		put(j, def->entries, value, vals);
}

/* Row k gets the value k + 20, and its entry row. */
static void
make_consistent(struct job *j)
{
	st_books_begin_run(&j->books, VALUES);
	for (uint32_t k = 0; k < ROWS; k++)
		set_row(j, k, k + 20);
	for (uint32_t v = 0; v < VALUES; v++)
		set_owner(j, v, v - 20 < ROWS ? v - 20 : ABSENT);
	st_books_end_run(&j->books);
}

static void
delete_run(struct job *j)
{
	uint32_t from = below(j, ROWS / 2), sides = 1 + below(j, 3);

	st_books_begin_run(&j->books, ROWS);
	for (uint32_t k = from; sides & 1 && k < from + ROWS / 2; k++)
		set_row(j, k, ABSENT);
	for (uint32_t k = from; sides & 2 && k < from + ROWS / 2; k++)
		set_owner(j, k + 20, ABSENT);
	st_books_end_run(&j->books);
}

/* Any subset of the writes by which a row changes its value. */
static void
change_some(struct job *j)
{
	uint32_t near = below(j, ROWS - 2), writes = below(j, 16);

	for (uint32_t n = 1 + below(j, 5); n; n--) {
		uint32_t k = near + below(j, 3), old = j->values[k];
		uint32_t value = below(j, 4) ? near + 20 + below(j, 3)
					     : ABSENT - below(j, 2);

		if (writes & 1)
			set_owner(j, old, ABSENT);
		if (writes & 2)
			set_owner(j, value, k);
		if (writes & 4)
			set_row(j, k, value);
		if (writes == 8)
			st_books_drop(&j->books, row_key(j, def->id, k + 20));
	}
}

static void
begin_fold(struct job *j)
{
	st_fold_begin(j->kv, j->arena, def);
}

static void
fold_all(struct job *j)
{
	(void)st_fold_step(j->kv, j->arena, def->id, SIZE_MAX);
}

static void
unfold_all(struct job *j)
{
	st_unfold_step(j->kv, j->arena, def->id, SIZE_MAX);
}

static void
do_anything(struct job *j)
{
	uint32_t choice = below(j, 24);

	if (choice == 0)
		delete_run(j);
	else if (choice < 4)
		st_unfold_step(j->kv, j->arena, def->id, 1 + below(j, 1500));
	else if (choice < 9)
		(void)st_fold_step(
		    j->kv, j->arena, def->id, 1 + below(j, 2000));
	else
		change_some(j);
}

/* ---- reading ---- */

static uint32_t
next_place(const struct job *j, uint32_t from, bool forward)
{
	while (from < PLACES && j->values[from % ROWS] != from / ROWS)
		from = forward ? from + 1 : from - 1;
	return from;
}

/* The cursor sometimes seeks again, like a scan that resumes after a key. */
static bool
walk_agrees(struct job *j, struct kv_cur *c, uint32_t place, bool forward)
{
	struct str last = entry_key(j, place), k, v;
	bool more = (forward ? kv_seek : kv_seek_before)(c, last, &k, &v);
	size_t columns;

	place = next_place(j, place - !forward, forward);
	while (more && cl_key_is_under(k, last)) {
		if ((cl_key_cmp(k, last) >= 0) != forward)
			return false;
		if (st_entry_is_filler(v))
			fillers++;
		else if (place < PLACES && str_eq(k, entry_key(j, place)) &&
			 st_index_value_get(k, v, &columns) &&
			 CL_KEY_PREFIX + columns ==
			     key_of(j, def->id, place / ROWS).len)
			place = next_place(
			    j, forward ? place + 1 : place - 1, forward);
		else
			return false;
		last = forward ? cl_key_after(j->arena, k)
			       : arena_str(j->arena, k);
		more = below(j, 4) ? (forward ? kv_next : kv_prev)(c, &k, &v)
				   : (forward ? kv_seek : kv_seek_before)(
					 c, last, &k, &v);
	}
	return place >= PLACES;
}

static void
compare(struct job *j)
{
	struct kv_cur *c = st_index_cursor(j->kv, def);
	uint32_t k = below(j, ROWS), at = j->values[k] % VALUES * ROWS + k;
	bool right =
	    walk_agrees(j, c, 0, true) &&
	    walk_agrees(j, c, PLACES - 1, false) &&
	    walk_agrees(j, c, at, below(j, 2)) &&
	    walk_agrees(j, c, below(j, PLACES), below(j, 2)) &&
	    st_index_right(j->kv, j->arena, catalog, def, j->books.gid);

	wrong += !right && !kv_failed(j->kv);
	kv_close(c);
}

static uint32_t n_stored, n_lost;

static void
count_records(struct job *j)
{
	struct str from = str_of(entry_key(j, 0).p, CL_KEY_PREFIX), k, v;
	struct kv_cur *c = kv_open(j->kv, KV_INDEX);

	n_stored = n_lost = 0;
	for (bool more = kv_seek(c, from, &k, &v); more;
	     more = kv_next(c, &k, &v))
		n_stored++;
	kv_close(c);
	c = st_index_cursor(j->kv, def);
	for (bool more = kv_seek(c, from, &k, &v); more;
	     more = kv_next(c, &k, &v))
		n_lost += str_eq(v, ST_ENTRY_LOST);
	kv_close(c);
}

/* ---- the cases ---- */

static void
create_table(struct rig *r)
{
	nr_node(&nr);
	def = NULL;
	table = nr_table(&nr, "t");
	catalog = st_catalog_pin(nr.node, r->arena);
	table = cl_catalog_table(catalog, table->id);
	stamp = st_now(nr.node);
	wrong = fillers = 0;
}

static void
begin_index(struct rig *r)
{
	struct cl_index_column column = {.column = 3, .type = EX_INT8};
	struct cl_index x = {.name = STR("u"),
	    .n_columns = 1,
	    .columns = &column,
	    .unique = true};

	x.table = table->id;
	(void)nr_index(&nr, &x);
	catalog = st_catalog_pin(nr.node, r->arena);
	table = cl_catalog_table(catalog, x.table);
	def = cl_catalog_index(catalog, x.id);
}

static void
create_index(struct rig *r)
{
	begin_index(r);
	MUST(nr_index_built(&nr, def->id) == CL_INDEX_PUBLIC);
	stamp = st_now(nr.node);
}

static void
boot(struct rig *r)
{
	create_table(r);
	create_index(r);
	call(1, make_consistent);
	call(1, begin_fold);
	call(1, fold_all);
	body();
	CHECK(!wrong);
	nr_node_stop(&nr);
}

static void
start(enum rig_kind kind)
{
	nr_start(&nr, kind, 256);
	nr.groups = 1;
	nr.ordered = true;
	nr.conf.fold_percent = -1;
	nr.conf.sweep_interval_us = UINT32_MAX;
}

static void
run(enum rig_kind kind, void (*fn)(void))
{
	body = fn;
	start(kind);
	rig_run(&nr.r, boot);
	nr_stop(&nr);
}

static void
lane_fiber(void *arg)
{
	for (uint32_t i = 0; i < JOBS; i++) {
		call(*(const uint64_t *)arg, do_anything);
		call(*(const uint64_t *)arg, compare);
	}
	running--;
}

static void
random_rounds(void)
{
	static uint64_t lanes[LANES] = {1, 2, 3};

	for (uint32_t round = 0; round < ROUNDS && !wrong; round++) {
		running = LANES;
		for (uint32_t i = 0; i < LANES; i++)
			fiber_spawn(nr.r.world, "lane", FIBER_STACK_NODE,
			    lane_fiber, &lanes[i]);
		while (running)
			rig_sleep(&nr.r, 1000);
		if (round % 3 == 0)
			call(1, unfold_all);
		call(1, compare);
		call(1, make_consistent);
		call(1, begin_fold);
		call(1, fold_all);
		call(1, count_records);
		CHECK(n_stored == 2); /* the stops */
	}
	CHECK(fillers > 0);
}

static void
entries_follow_the_rows_in_memory(void)
{
	run(RIG_MEM, random_rounds);
}

static void
entries_follow_the_rows_on_threads(void)
{
	run(RIG_WT, random_rounds);
}

static void
corrupt_two(struct job *j)
{
	for (uint32_t v = 30; v < 32; v++)
		kv_put_corrupt(
		    j->kv, row_key(j, def->id, v), STR("\x80\x80 junk"));
}

static void
delete_corrupt(struct job *j)
{
	set_owner(j, 30, ABSENT);
}

static void
abandon(struct job *j)
{
	st_fold_abandon(j->kv, j->arena, catalog, def, 0);
}

static void
rebuild(struct job *j)
{
	struct cl_extent e = st_extent_of(catalog, j->books.gid, table->id);
	struct str at = STR_NONE, row;
	struct st_indexes x;

	CHECK(!st_index_right(j->kv, j->arena, catalog, def, j->books.gid));
	CHECK(!st_index_clear(j->kv, j->arena, def, &e, &at));
	st_indexes_open(&x, j->arena, catalog, table->id, 0);
	for (uint32_t k = 0; k < ROWS; k++) {
		struct str key = row_key(j, table->id, k);

		CHECK(kv_get(j->kv, KV_ROWS, key, &row) &&
		      !st_index_add(&x, x.list, j->kv, key, row));
	}
	st_indexes_flush(&x, j->kv);
}

static void (*before_rebuild)(struct job *j);

static void
corruption(void)
{
	call(1, corrupt_two);
	call(1, delete_corrupt);
	call(1, before_rebuild);
	call(1, count_records);
	CHECK(n_lost == 2 || before_rebuild == abandon);
	call(1, rebuild);
	call(1, compare);
}

static void
a_lost_entry_shows_until_the_rebuild(void)
{
	void (*const steps[])(struct job * j) = {fold_all, unfold_all, abandon};

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		before_rebuild = steps[i];
		run(RIG_MEM, corruption);
	}
}

static uint32_t n_nulls;

static void
add_rows(struct job *j)
{
	for (uint32_t k = 0; k < ROWS; k++)
		set_row(j, k, k < n_nulls ? VALUES - 1 : k + 20);
}

static void
build(struct rig *r)
{
	create_table(r);
	call(1, add_rows);
	create_index(r);
	call(1, count_records);
	CHECK(n_stored == (n_nulls ? ROWS : 2));
	for (uint32_t i = 0; i < JOBS; i++) {
		call(1, compare);
		call(1, do_anything);
	}
	CHECK(!wrong);
	nr_node_stop(&nr);
}

static void
an_index_without_nulls_is_built_folded(void)
{
	for (n_nulls = 0; n_nulls < 2; n_nulls++) {
		start(RIG_MEM);
		nr.conf.fold_percent = 0;
		rig_run(&nr.r, build);
		nr_stop(&nr);
	}
}

/* Prepares a transaction that gives row 0 the value 0, with the row in its
 * first part and the entry rows in its second. Returns the entry that resolves
 * only the first. */
static struct st_entry
prepare_change(struct arena *a)
{
	struct job j = {.arena = a};
	struct str key = row_key(&j, table->id, 0);
	const struct val owner[] = {val_int(EX_INT8, 0),
	    val_str(EX_BYTEA, str_skip(key, CL_KEY_PREFIX))};
	struct cl_write w[] = {
	    {CL_WRITE_PUT, key, nr_row(&nr, table, 0, "", 0)},
	    {CL_WRITE_PUT, .key = row_key(&j, def->id, 0)},
	    {CL_WRITE_DELETE, .key = row_key(&j, def->id, 20)}};
	struct cl_txn_open open = {.placement = table->placement,
	    .epoch = 1,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(30000)};
	struct cl_proposed first, second;
	struct cl_txn_opened opened;
	struct cl_prepare m;
	struct buf entry;

	buf_init(&entry, a);
	MUST(!ex_table_row(a, def->entries, owner, CL_VALUE_MAX, &entry));
	w[1].value = buf_view(&entry);
	MUST(!st_txn_open_serve(nr.node, a, &open, 0, &opened) &&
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
	    .writes = w,
	    .n_writes = 1};
	MUST(!st_prepare_serve(nr.node, a, &m, 0, &first) &&
	     first.outcome == CL_APPLIED);
	m.part++;
	m.writes++;
	m.n_writes = 2;
	MUST(!st_prepare_serve(nr.node, a, &m, 0, &second) &&
	     second.outcome == CL_APPLIED);
	return (struct st_entry){.kind = ST_ENTRY_RESOLVE_SOME,
	    .txn = ST_MSG_TXN(&m),
	    .outcome = CL_COMMIT,
	    .deadline = m.deadline,
	    .committed = second.stamp,
	    .upto = first.index};
}

/* A row lock delays the end of the load until the commit is half applied. The
 * counts are then equal, but an entry row does not match its row. */
static void
build_within_commit(struct rig *r)
{
	struct cl_point row = {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
	struct cl_lock lock = {.session = STR("0123456789abcdef"),
	    .age = 1,
	    .mode = CL_LOCK_WAIT,
	    .strength = CL_ROW_UPDATE,
	    .points = &row,
	    .n_points = 1};
	uint64_t loaded = 0, bytes;
	struct cl_rows locked;
	struct st_entry step;
	struct st_group *g;

	create_table(r);
	call(1, add_rows);
	row.key = nr_key(&nr, table, ROWS - 1, &row.slot);
	MUST(!st_lock_serve(
		 nr.node, r->arena, &lock, 0, WORLD_FOREVER, &locked) &&
	     !locked.reason);
	begin_index(r);
	while (!nr_counts(&nr, def->id, &loaded, &bytes) || loaded < ROWS - 1)
		rig_sleep(r, 1000);
	g = st_group_find(nr.node, row.placement, row.slot);
	step = prepare_change(r->arena);
	MUST(st_propose_entry(g, &step));
	st_unlock_serve(nr.node,
	    &(struct cl_unlock){.session = lock.session, .age = lock.age});
	MUST(nr_index_built(&nr, def->id) == CL_INDEX_PUBLIC);
	step.kind = ST_ENTRY_RESOLVE;
	step.upto = 0;
	MUST(st_propose_entry(g, &step));
	call(1, compare);
	CHECK(!wrong);
	nr_node_stop(&nr);
}

static void
a_build_trusts_no_counts_within_a_commit(void)
{
	n_nulls = 0;
	start(RIG_MEM);
	nr.conf.fold_percent = 0;
	rig_run(&nr.r, build_within_commit);
	nr_stop(&nr);
}

static void
the_record_has_its_golden_bytes(void)
{
	const struct str golden = STR("\1\2\3\1\xef\2\x40\x80");
	struct arena *a = arena_new(NULL, "golden");
	struct st_fold f;
	struct buf b;

	for (size_t len = 0; len < golden.len; len++)
		CHECK(!st_fold_get(a, 7, str_of(golden.p, len), &f));
	MUST(st_fold_get(a, 7, golden, &f));
	CHECK(
	    f.owner_column == 2 && f.negatives == 3 && st_fold_is_complete(&f));
	CHECK(str_eq(f.first, STR("\0\0\0\7\x80\1\x40\x80")));
	buf_init(&b, a);
	st_fold_put(&b, &f);
	CHECK(str_eq(buf_view(&b), golden));
	b.len = 0;
	st_fold_key(&b, 7);
	CHECK(str_eq(buf_view(&b), STR("X\0\0\0\7\377\377f")) &&
	      st_is_fold_key(buf_view(&b)));
	arena_free(a);
}

CU_MAIN("folded",
    {"entries_follow_the_rows_in_memory", entries_follow_the_rows_in_memory},
    {"entries_follow_the_rows_on_threads", entries_follow_the_rows_on_threads},
    {"a_lost_entry_shows_until_the_rebuild",
	a_lost_entry_shows_until_the_rebuild},
    {"an_index_without_nulls_is_built_folded",
	an_index_without_nulls_is_built_folded},
    {"a_build_trusts_no_counts_within_a_commit",
	a_build_trusts_no_counts_within_a_commit},
    {"the_record_has_its_golden_bytes", the_record_has_its_golden_bytes})
