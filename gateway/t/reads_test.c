/* What a serializable transaction has read, and whether it is still so. */
#include "gateway/txn/reads.h"

#include "expr/func.h"
#include "gateway/kv/snapshot.h"
#include "gateway/t/bench_world.h"
#include "gateway/txn/overlay_source.h"
#include "gateway/txn/reads_schema.h"
#include "regress/lib/cu.h"

#define ROWS 20

/* A table with the ids 0 .. ROWS - 1, and a source that remembers. */
struct play {
	struct bench *b;
	const struct cl_table *t;
	struct gw_reads *reads;
	struct sql_source *below, *src;
	struct sql_scan_req what;
};

static const uint32_t columns[] = {1, 2};

static struct play
begin(struct bench *b, uint32_t max)
{
	struct play p = {.b = b, .t = bench_table(b)};

	CHECK(!bench_insert(b, p.t, 0, ROWS));
	bench_stmt(b, 5000000);
	p.reads = gw_reads_new(NULL, max);
	p.below = gw_source_new(b->arena, &b->stmt);
	p.src = gw_reads_source(b->arena, p.below, p.reads);
	p.what = (struct sql_scan_req){
	    .table = p.t, .columns = columns, .n_columns = 2};
	return p;
}

static struct err *
get(struct play *p, int64_t id, struct sql_row *row, bool *found)
{
	struct str key = bench_key(p->b, p->t, id);

	return p->src->ops->get(p->src, p->b->arena,
	    &(struct sql_get_req){.read = p->what.read}, &key, 1, row, found);
}

/* Somebody else's change. */
static void
change(struct play *p, int64_t id)
{
	struct val vals[] = {val_int(EX_INT8, id), val_str(EX_TEXT, STR("x"))};
	struct sql_write w = {.kind = SQL_UPSERT,
	    .table = p->t,
	    .key = bench_key(p->b, p->t, id),
	    .vals = vals};

	CHECK(!p->below->ops->finish(p->below, p->b->arena, &w, 1));
	CHECK(w.result == SQL_WRITE_DONE);
}

/* Takes so many rows of a scan. */
static void
scan(struct play *p, int n)
{
	const struct sql_source_ops *ops = p->src->ops;
	struct sql_scan *sc;
	struct sql_row row;
	bool more;

	CHECK(!ops->scan_open(p->src, p->b->arena, &p->what, &sc));
	for (; n; n--)
		CHECK(!ops->scan_next(sc, p->b->arena, &row, &more));
	ops->scan_close(sc);
}

static bool
is_same(struct play *p)
{
	struct err *e = gw_reads_verify(p->reads, &p->b->stmt, p->b->arena);

	CHECK(!e || err_is(e, ERRCODE_SERIALIZATION_FAILURE));
	return !e;
}

static void
rows_by_key_become_conditions_body(struct bench *b)
{
	struct play p = begin(b, 100);
	struct gw_overlay *o = gw_overlay_new(b->arena, NULL);
	const struct gw_row_change *c;
	struct sql_row row;
	bool found, look;

	CHECK(!get(&p, 3, &row, &found) && found);
	CHECK(!get(&p, 99, &row, &found) && !found);
	CHECK(!gw_reads_rely(p.reads, &b->stmt, b->arena, o, &look) && !look);
	c = gw_overlay_any(o, p.t->id, bench_key(b, p.t, 3));
	CHECK(c && c->idle && c->cond == GW_IF_STAMP && c->stamp);
	c = gw_overlay_any(o, p.t->id, bench_key(b, p.t, 99));
	CHECK(c && c->idle && c->cond == GW_IF_NEVER_THERE);
	scan(&p, 1);
	CHECK(!gw_reads_rely(p.reads, &b->stmt, b->arena, o, &look) && look);
	gw_overlay_unref(o);
	gw_reads_unref(p.reads);
}

static void
a_row_that_is_another_one_now_ends_it_body(struct bench *b)
{
	struct play p = begin(b, 100);
	struct sql_row row;
	struct err *e;
	bool found;

	CHECK(!get(&p, 3, &row, &found) && !get(&p, 4, &row, &found));
	CHECK(is_same(&p));
	change(&p, 3);
	CHECK(!is_same(&p));
	e = get(&p, 3, &row, &found);
	CHECK(e && err_is(e, ERRCODE_SERIALIZATION_FAILURE));
	gw_reads_unref(p.reads);
}

static void
a_scan_counts_as_far_as_it_was_read_body(struct bench *b)
{
	struct play p = begin(b, 100);
	uint64_t n;

	scan(&p, 5);
	change(&p, 7);
	CHECK(is_same(&p));
	scan(&p, ROWS + 1);
	CHECK(is_same(&p));
	change(&p, ROWS);
	CHECK(!is_same(&p));
	gw_reads_unref(p.reads);

	p.reads = gw_reads_new(NULL, 100);
	p.src = gw_reads_source(b->arena, p.below, p.reads);
	CHECK(!p.src->ops->scan_count(p.src, b->arena, &p.what, &n));
	CHECK(n == ROWS + 1 && is_same(&p));
	change(&p, 2);
	CHECK(!is_same(&p));
	gw_reads_unref(p.reads);
}

static void
who_reads_too_much_is_found_out_body(struct bench *b)
{
	struct play p = begin(b, 3);
	struct sql_row row;
	bool found;

	for (int i = 0; i < 3; i++)
		CHECK(!get(&p, i, &row, &found));
	CHECK(!gw_reads_full(p.reads));
	CHECK(!get(&p, 1, &row, &found) && !gw_reads_full(p.reads));
	scan(&p, 2);
	CHECK(gw_reads_full(p.reads));
	gw_reads_unref(p.reads);
}

static struct play
begin_with_snapshot(struct bench *b, uint32_t max)
{
	struct play p = begin(b, max);

	b->stmt.snapshot = gw_snapshot_new(b->arena, b->worker);
	b->stmt.snapshot->catalog = b->stmt.catalog;
	gw_snapshot_fix(b->stmt.snapshot, b->store.stamp);
	gw_reads_set_snapshot(p.reads, b->stmt.snapshot);
	p.what.in_snapshot = true;
	return p;
}

static void
reads_escalate_again_after_a_cut_body(struct bench *b)
{
	struct play p = begin_with_snapshot(b, 3);
	struct gw_reads_mark empty = gw_reads_mark(p.reads);
	struct sql_row row;
	bool found;

	for (int pass = 0; pass < 2; pass++) {
		for (int i = 0; i < ROWS; i++)
			CHECK(!get(&p, i, &row, &found));
		scan(&p, 2);
		CHECK(!gw_reads_full(p.reads) && gw_reads_scans(p.reads) == 1);
		gw_reads_cut(p.reads, empty);
	}
	p.what.in_snapshot = false;
	for (int i = 0; i < ROWS; i++)
		CHECK(!get(&p, i, &row, &found));
	CHECK(gw_reads_full(p.reads));
	gw_snapshot_unref(b->stmt.snapshot);
	gw_reads_unref(p.reads);
}

static void
a_lost_snapshot_is_a_conflict_body(struct bench *b)
{
	struct play p = begin_with_snapshot(b, 100);
	uint64_t n;

	CHECK(!p.src->ops->scan_count(p.src, b->arena, &p.what, &n));
	CHECK(n == ROWS && is_same(&p));
	for (uint32_t i = 0; i < b->store.n_nodes; i++) {
		b->store.nodes[i]->refuse = 1;
		b->store.nodes[i]->reason = CL_REFUSE_TOO_OLD;
	}
	CHECK(!is_same(&p));
	gw_snapshot_unref(b->stmt.snapshot);
	gw_reads_unref(p.reads);
}

static enum sql_write_result
insert(struct play *p, struct sql_source *src, int64_t id)
{
	struct val vals[] = {val_int(EX_INT8, id), val_str(EX_TEXT, STR("x"))};
	struct sql_write w = {.kind = SQL_INSERT,
	    .table = p->t,
	    .key = bench_key(p->b, p->t, id),
	    .vals = vals};

	CHECK(!src->ops->finish(src, p->b->arena, &w, 1));
	return w.result;
}

static void
only_a_key_that_is_taken_is_read_by_an_insert_body(struct bench *b)
{
	struct play p = begin(b, 3);
	struct gw_overlay *o = gw_overlay_new(NULL, NULL);
	struct gw_overlay_rules rules = {
	    .applied = GW_AT_COMMIT, .validate = true, .reads = p.reads};
	struct sql_source *src =
	    gw_overlay_source_new(b->arena, &b->stmt, o, &rules, NULL);

	for (int i = 0; i < 9; i++)
		CHECK(insert(&p, src, ROWS + i) == SQL_WRITE_DONE);
	CHECK(!gw_reads_full(p.reads));
	CHECK(insert(&p, src, 4) == SQL_WRITE_EXISTS);
	CHECK(insert(&p, src, 5) == SQL_WRITE_EXISTS);
	CHECK(is_same(&p));
	change(&p, 4);
	CHECK(!is_same(&p));
	gw_overlay_unref(o);
	gw_reads_unref(p.reads);
}

#define CASE(name)                                                             \
	static void name(void)                                                 \
	{                                                                      \
		bench_run(2, NULL, name##_body);                               \
	}

CASE(rows_by_key_become_conditions)
CASE(a_row_that_is_another_one_now_ends_it)
CASE(a_scan_counts_as_far_as_it_was_read)
CASE(who_reads_too_much_is_found_out)
CASE(reads_escalate_again_after_a_cut)
CASE(a_lost_snapshot_is_a_conflict)
CASE(only_a_key_that_is_taken_is_read_by_an_insert)

CU_MAIN("reads",
    {"rows_by_key_become_conditions", rows_by_key_become_conditions},
    {"a_row_that_is_another_one_now_ends_it",
	a_row_that_is_another_one_now_ends_it},
    {"a_scan_counts_as_far_as_it_was_read",
	a_scan_counts_as_far_as_it_was_read},
    {"who_reads_too_much_is_found_out", who_reads_too_much_is_found_out},
    {"reads_escalate_again_after_a_cut", reads_escalate_again_after_a_cut},
    {"a_lost_snapshot_is_a_conflict", a_lost_snapshot_is_a_conflict},
    {"only_a_key_that_is_taken_is_read_by_an_insert",
	only_a_key_that_is_taken_is_read_by_an_insert})
