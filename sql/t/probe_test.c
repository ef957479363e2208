/* Rows found by the entries of their values: what is asked, and that they are
 * those of a table without indexes, whoever writes meanwhile. */
#include "regress/lib/cu.h"
#include "sql/t/fixture.h"

static void
add_members(struct fixture *f)
{
	struct cl_object o[2] = {
	    {.kind = CL_MEMBER, .id = 1}, {.kind = CL_MEMBER, .id = 2}};
	const struct cl_object *v[2] = {&o[0], &o[1]};
	struct cl_catalog *old = f->catalog;

	f->catalog = cl_catalog_apply(old, ++f->version, v, 2);
	f->env.catalog = f->catalog;
	cl_catalog_unref(old);
}

static const char *
run(struct fixture *f, const char *sql)
{
	memsource_count_reset(&f->mem);
	return fixture_run(f, sql);
}

static void
setup(struct fixture *f, bool indexed)
{
	fixture_init(f);
	add_members(f);
	run(f, "CREATE TABLE t (id int PRIMARY KEY, n int, a int, s text)");
	if (indexed) {
		run(f, "CREATE GLOBAL INDEX ON t (n)");
		run(f, "CREATE GLOBAL INDEX ON t (a DESC, lower(s))");
	}
	run(f, "INSERT INTO t SELECT g, g % 200, g % 3, 'S' || g % 4 FROM "
	       "generate_series(1, 400) g");
}

static bool
probed(const struct fixture *f, size_t values)
{
	return f->mem.scans + f->mem.counts == 1 && f->mem.places == values &&
	       !f->mem.last_index;
}

static void
a_list_is_one_scan_of_its_places(void)
{
	static const struct {
		const char *sql;
		size_t values;
	} cases[] = {{"SELECT id FROM t WHERE n IN (7, NULL, 3, 7.0, 2.5) "
		      "ORDER BY n, id",
			 2},
	    {"SELECT id FROM t WHERE n IN (7, 7) ORDER BY n DESC, id DESC", 1},
	    {"SELECT id FROM t WHERE n IN (-1, -2) ORDER BY n", 2},
	    {"SELECT n FROM t WHERE n IN (1, 2, 3) AND a > 0 ORDER BY n DESC "
	     "LIMIT 3",
		3},
	    {"SELECT id FROM t WHERE a IN (0, 2) AND lower(s) IN ('s1', 's3') "
	     "ORDER BY a DESC, lower(s), id",
		4},
	    {"SELECT count(*) FROM t WHERE n IN (1, 2, 999)", 3},
	    {"UPDATE t SET n = n + 1 WHERE n IN (1, 2, 3)", 3},
	    {"DELETE FROM t WHERE n IN (2, 3) AND id > 100", 2},
	    {"SELECT * FROM t WHERE n IN (1, 2, 3, 4) ORDER BY id", 4}};
	struct fixture plain, f;

	setup(&plain, false);
	setup(&f, true);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		CHECK_STR(run(&f, cases[i].sql), run(&plain, cases[i].sql));
		CHECK(probed(&f, cases[i].values));
	}
	memsource_count_reset(&f.mem);
	CHECK_STR(
	    fixture_run_with(&f, "SELECT sum(id) FROM t WHERE n IN ($1, $2)",
		(const char *[]){"10", "20"}, 2),
	    "|460\nSELECT 1\n");
	CHECK(probed(&f, 2) && f.mem.keys_got == 4);
	fixture_fini(&plain);
	fixture_fini(&f);
}

static void
run_list(struct fixture *f, unsigned n)
{
	struct buf b;

	buf_init(&b, f->arena);
	buf_str(&b, STR("SELECT count(id) FROM t WHERE n IN (0"));
	for (unsigned i = 1; i < n; i++)
		buf_printf(&b, ", %u", i);
	buf_u8(&b, ')');
	CHECK_STR(run(f, buf_cstr(&b)),
	    arena_printf(f->arena, "|%u\nSELECT 1\n", 2 * n));
}

#define ALL                                                                    \
	"SELECT count(id) FROM t WHERE a IN (0, 1, 2) AND lower(s) IN ('s0', " \
	"'s1', 's2', 's3')"

static void
beyond_its_bounds_the_index_is_scanned(void)
{
	struct fixture f;

	setup(&f, true);
	run_list(&f, 64);
	CHECK(probed(&f, 64));
	run_list(&f, 65);
	CHECK(f.mem.last_index && !f.mem.places);
	CHECK_STR(run(&f, ALL), "|400\nSELECT 1\n");
	CHECK(f.mem.last_index && !f.mem.keys_got);
	CHECK(strstr(run(&f, "EXPLAIN " ALL), "Probe: 12 values\n") != NULL);
	CHECK(strstr(run(&f, "EXPLAIN ANALYZE " ALL),
		  "Probe Given Up: too many rows\n") != NULL);
	CHECK(!strstr(
	    run(&f, "EXPLAIN SELECT id FROM t WHERE a IN (1, 2)"), "Probe"));
	f.mem.source.lags = true;
	run_list(&f, 2);
	CHECK(f.mem.last_index && !f.mem.places);
	fixture_fini(&f);
}

/* ---- races ---- */

struct race {
	struct fixture *f;
	const char *sql, *tag;
	int reads; /* that go before it */
};

static void
race_ev(struct memsource *m, void *arg)
{
	struct race *r = arg;

	if (r->reads--)
		return;
	m->before_read = NULL;
	CHECK_STR(fixture_run(r->f, r->sql), r->tag);
}

static void
check_race(const char *query, const char *change, int reads, const char *want)
{
	struct fixture f;
	struct race r = {&f, change, "UPDATE 1\n", reads};

	setup(&f, true);
	f.mem.before_read = race_ev;
	f.mem.before_arg = &r;
	CHECK_STR(run(&f, query), want);
	CHECK(!f.mem.before_read);
	fixture_fini(&f);
}

static void
a_row_that_goes_to_another_listed_value_is_there_once(void)
{
	const char *rows = "SELECT id FROM t WHERE n IN (1, 2) ORDER BY n, id";
	const char *count = "SELECT count(*) FROM t WHERE n IN (1, 2)";
	const char *back = "UPDATE t SET n = 1 WHERE id = 2";
	const char *ahead = "UPDATE t SET n = 2 WHERE id = 1";

	/* Before each of four entries, their end, and the rows. */
	for (int at = 0; at < 6; at++) {
		check_race(rows, back, at, "|1\n|2\n|201\n|202\nSELECT 4\n");
		check_race(rows, ahead, at, "|201\n|1\n|2\n|202\nSELECT 4\n");
	}
	for (int at = 0; at < 5; at++) {
		check_race(count, back, at, "|4\nSELECT 1\n");
		check_race(count, ahead, at, "|4\nSELECT 1\n");
	}
}

static void
a_value_that_passes_to_another_row_of_a_partial_index_is_found(void)
{
	/* Before the entry, the end of the entries, and the row. */
	for (int at = 0; at < 3; at++) {
		struct fixture f;
		struct race r = {
		    &f, "UPDATE t SET a = 1 - a", "UPDATE 2\n", at};

		fixture_init(&f);
		add_members(&f);
		run(&f, "CREATE TABLE t (id int PRIMARY KEY, n int, a int)");
		run(&f, "CREATE GLOBAL INDEX ON t (n) WHERE a = 1");
		run(&f, "INSERT INTO t VALUES (1, 7, 0), (2, 7, 1)");
		f.mem.before_read = race_ev;
		f.mem.before_arg = &r;
		CHECK_STR(run(&f, "SELECT id FROM t WHERE n = 7 AND a = 1"),
		    "|1\nSELECT 1\n");
		CHECK(!f.mem.before_read);
		fixture_fini(&f);
	}
}

/* ---- open tables ---- */

static void
open_setup(struct fixture *f, bool indexed)
{
	static const char *const values[] = {"1, 1.0, 'a', 1",
	    "2, 1.50, 'b', 1.0", "1, 1.5, '1', 'x'", "NULL, 2.0, 'a', true"};

	fixture_init(f);
	add_members(f);
	run(f, "CREATE TABLE o (PRIMARY KEY (id))");
	run(f, "INSERT INTO o (id, n, d, s, v) VALUES (0, 0, 0.0, '', 0)");
	run(f, "DELETE FROM o");
	for (const char *c = "ndsv"; indexed && *c; c++)
		run(f, arena_printf(
			   f->arena, "CREATE GLOBAL INDEX ON o (%c)", *c));
	for (size_t i = 0; i < 16; i++)
		run(f, arena_printf(f->arena,
			   "INSERT INTO o (id, n, d, s, v) VALUES (%zu, %s)", i,
			   values[i % 4]));
	run(f, "UPDATE o SET w = 1 WHERE id < 4");
	run(f, "UPDATE o SET id = id + 100 WHERE id BETWEEN 4 AND 7");
	run(f, "DELETE FROM o WHERE id >= 8 AND id < 12");
}

static void
open_columns_are_probed(void)
{
	static const char *const conds[] = {"n = 1", "n = 1.0", "n IN (1.5, 2)",
	    "d = 1", "d IN (1.500, 2)", "s = '1'", "s IN ('a', 'b')", "v = '1'",
	    "v IN ('x', '1.0')"};
	struct fixture plain, f;

	open_setup(&plain, false);
	open_setup(&f, true);
	for (size_t i = 0; i < sizeof conds / sizeof *conds; i++) {
		const char *rows = arena_printf(
		    f.arena, "SELECT * FROM o WHERE %s ORDER BY id", conds[i]);
		const char *count = arena_printf(
		    f.arena, "SELECT count(*) FROM o WHERE %s", conds[i]);

		CHECK_STR(run(&f, rows), run(&plain, rows));
		CHECK(f.mem.keys_got && probed(&f, f.mem.places));
		CHECK_STR(run(&f, count), run(&plain, count));
	}
	fixture_fini(&plain);
	fixture_fini(&f);
}

CU_MAIN("probe",
    {"a_value_that_passes_to_another_row_of_a_partial_index_is_found",
	a_value_that_passes_to_another_row_of_a_partial_index_is_found},
    {"a_list_is_one_scan_of_its_places", a_list_is_one_scan_of_its_places},
    {"beyond_its_bounds_the_index_is_scanned",
	beyond_its_bounds_the_index_is_scanned},
    {"a_row_that_goes_to_another_listed_value_is_there_once",
	a_row_that_goes_to_another_listed_value_is_there_once},
    {"open_columns_are_probed", open_columns_are_probed})
