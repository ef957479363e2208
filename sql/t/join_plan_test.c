/* The join order and methods that the planner chooses for given table sizes. */
#include "regress/lib/cu.h"
#include "sql/exec/nested.h"
#include "sql/plan/methods.h"
#include "sql/t/fixture.h"

struct library {
	struct fixture f;
	struct sql_source_ops ops;
};

static uint64_t
table_rows(struct sql_source *s, const struct cl_table *t)
{
	(void)s;
	return str_eq(t->name, STR("author")) ? 50000 : 200000;
}

static void
setup(struct library *l)
{
	fixture_init(&l->f);
	fixture_run(&l->f,
	    "CREATE TABLE author (id int PRIMARY KEY, name text);"
	    "CREATE TABLE book (id int PRIMARY KEY, author int, pages int);"
	    "CREATE INDEX ON book (author);"
	    "CREATE TABLE chapter (book int, n int, PRIMARY KEY (book, n))");
	l->ops = *l->f.mem.source.ops;
	l->ops.table_rows = table_rows;
	l->f.mem.source.ops = &l->ops;
}

/* The steps of the plan from top to bottom, without their conditions. */
static const char *
steps(struct library *l, const char *sql)
{
	const char *line = fixture_run(
	    &l->f, arena_printf(l->f.arena, "EXPLAIN (COSTS OFF) %s", sql));
	struct buf b;

	buf_init(&b, l->f.arena);
	for (; *line == '|'; line = strchr(line, '\n') + 1) {
		const char *text = line + strspn(line, "| ->");
		size_t len = strcspn(text, ":\n");

		if (text[len] == '\n')
			buf_printf(
			    &b, "%s%.*s", b.len ? ", " : "", (int)len, text);
	}
	return b.len ? buf_cstr(&b) : line;
}

static void
few_rows_look_up_their_partners(void)
{
	struct library l;

	setup(&l);
	CHECK_STR(steps(&l, "SELECT name FROM author a JOIN book b "
			    "ON b.author = a.id WHERE b.id = 12"),
	    "Lookup Join, Index Scan using book_pkey on book b, "
	    "Index Scan using author_pkey on author a");
	CHECK_STR(steps(&l, "SELECT n FROM chapter c, book b, author a WHERE "
			    "c.book = b.id AND b.author = a.id AND a.id < 3 "
			    "AND a.id > 0"),
	    "Lookup Join, Lookup Join, "
	    "Index Scan using author_pkey on author a, "
	    "Index Scan using book_author_idx on book b, "
	    "Index Scan using chapter_pkey on chapter c");
	fixture_fini(&l.f);
}

static void
whole_tables_hash_the_smaller_one(void)
{
	struct library l;

	setup(&l);
	CHECK_STR(steps(&l, "SELECT name, pages FROM author a JOIN book b "
			    "ON b.author = a.id"),
	    "Hash Join, Seq Scan on book b, Seq Scan on author a");
	fixture_fini(&l.f);
}

static void
exists_becomes_a_join(void)
{
	struct library l;

	setup(&l);
	CHECK_STR(steps(&l, "SELECT id FROM book b WHERE EXISTS (SELECT FROM "
			    "author a WHERE a.id < b.author AND a.id = b.id)"),
	    "Hash Semi Join, Seq Scan on book b, Seq Scan on author a");
	CHECK_STR(steps(&l, "SELECT id FROM author a WHERE NOT EXISTS "
			    "(SELECT FROM book b WHERE b.author = a.id)"),
	    "Hash Right Anti Join, Seq Scan on book b, Seq Scan on author a");
	fixture_fini(&l.f);
}

static void
limit_stops_a_join_early(void)
{
	struct library l;

	setup(&l);
	CHECK_STR(steps(&l, "SELECT name FROM book b JOIN author a "
			    "ON a.id = b.author ORDER BY b.id DESC LIMIT 3"),
	    "Limit, Lookup Join, "
	    "Index Scan Backward using book_pkey on book b, "
	    "Index Scan using author_pkey on author a");
	CHECK_STR(steps(&l, "SELECT name FROM book b JOIN author a "
			    "ON a.id = b.author LIMIT 3"),
	    "Limit, Lookup Join, Seq Scan on book b, "
	    "Index Scan using author_pkey on author a");
	fixture_fini(&l.f);
}

static void
ranges_and_ors_use_indexes(void)
{
	struct library l;

	setup(&l);
	CHECK_STR(
	    steps(&l, "SELECT pages FROM generate_series(1, 9) g JOIN book "
		      "ON author >= g AND author <= g + 5"),
	    "Lookup Join, Function Scan on generate_series g, "
	    "Index Scan using book_author_idx on book");
	CHECK_STR(
	    steps(&l, "SELECT b.pages FROM book k JOIN book b ON b.author "
		      "= k.author OR b.author = k.pages WHERE k.id = 3"),
	    "Lookup Join, Index Scan using book_pkey on book k, "
	    "Index Scan using book_author_idx on book b");
	CHECK_STR(steps(&l, "SELECT name FROM author a JOIN book b "
			    "ON b.pages BETWEEN a.id + 1 AND a.id + 2"),
	    "Search Join, Seq Scan on book b, Seq Scan on author a");
	fixture_fini(&l.f);
}

static void
conditions_follow_from_others(void)
{
	struct library l;

	setup(&l);
	CHECK_STR(steps(&l, "SELECT name FROM author a, book b WHERE "
			    "a.id = b.author AND b.id = 1 AND name > 'k' OR "
			    "b.author = a.id AND b.id = 2"),
	    "Lookup Join, Index Scan using book_pkey on book b, "
	    "Index Scan using author_pkey on author a");
	CHECK_STR(steps(&l, "SELECT name FROM author a LEFT JOIN book b "
			    "ON b.author = a.id WHERE b.id IS NULL"),
	    "Hash Right Anti Join, Seq Scan on book b, Seq Scan on author a");
	CHECK_STR(steps(&l, "SELECT n FROM chapter LEFT JOIN book b ON b.id = "
			    "book LEFT JOIN author a ON a.id = b.author"),
	    "Seq Scan on chapter");
	fixture_fini(&l.f);
}

static void
two_selective_ends_make_a_bushy_tree(void)
{
	struct library l;

	setup(&l);
	CHECK_STR(
	    steps(&l, "SELECT 1 FROM book w, book x, book y, book z WHERE "
		      "w.id = 1 AND x.author = w.author AND x.pages = "
		      "y.pages AND y.author = z.author AND z.id = 2"),
	    "Hash Join, Lookup Join, Index Scan using book_pkey on book w, "
	    "Index Scan using book_author_idx on book x, "
	    "Lookup Join, Index Scan using book_pkey on book z, "
	    "Index Scan using book_author_idx on book y");
	fixture_fini(&l.f);
}

static void
parameters_override_costs(void)
{
	static const char one_book[] =
	    "SELECT 1 FROM chapter c JOIN author a ON a.id = c.book "
	    "JOIN book b ON b.author = a.id WHERE b.id = 12";
	struct library l;

	setup(&l);
	CHECK(!strstr(steps(&l, one_book), "Seq Scan"));
	l.f.env.disabled = SQL_METHOD_NESTLOOP;
	CHECK(!strstr(steps(&l, one_book), "Lookup"));
	l.f.env.disabled = SQL_METHOD_HASHJOIN;
	CHECK(strstr(steps(&l,
			 "SELECT 1 FROM author a JOIN book ON author = a.id"),
		  "Lookup Join") != NULL);
	l.f.env.disabled = 0;
	l.f.env.join_collapse_limit = 1;
	CHECK_STR(steps(&l, one_book),
	    "Hash Join, Hash Join, Seq Scan on chapter c, "
	    "Seq Scan on author a, Index Scan using book_pkey on book b");
	fixture_fini(&l.f);
}

static bool
run_shows(struct library *l, const char *sql, const char *text)
{
	const char *plan = fixture_run(
	    &l->f, arena_printf(l->f.arena,
		       "EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) %s", sql));

	return strstr(plan, text) != NULL;
}

/* The planner believes table_rows, and the tables are far smaller. */
static void
joins_adapt_to_wrong_estimates(void)
{
	struct library l;

	setup(&l);
	fixture_run(&l.f, "INSERT INTO author VALUES (1, 'a'), (2, 'b');"
			  "INSERT INTO book VALUES (1, 1, 2), (2, 1, 7)");
	CHECK(run_shows(&l, "SELECT 1 FROM book JOIN author a ON a.id = author",
	    "Switched To: a lookup"));
	CHECK(run_shows(&l,
	    "SELECT 1 FROM book JOIN author a ON a.id = pages WHERE name <> "
	    "'c'",
	    "Seq Scan on book (actual rows=1"));
	CHECK(run_shows(&l,
	    "SELECT count(name) FROM generate_series(1, (SELECT 30000)) g "
	    "JOIN author ON id = g",
	    "Switched To: reading all rows"));
	fixture_fini(&l.f);
}

static int64_t
sum_of_rows(struct sql_exec *x, const struct sql_plan_node *plan)
{
	struct sql_exec *run = sql_nested_open(x, NULL, NULL);
	struct sql_node *n = NULL;
	struct err *e = sql_build(run, plan, &n);
	struct val *row;
	int64_t sum = 0;

	while (!e && !(e = sql_pull(n, &row)) && row)
		sum += row->u.i;
	return sql_nested_close(run, e) ? -1 : sum;
}

static void
one_plan_serves_several_runs(void)
{
	struct sql_plan_node *plan = NULL;
	struct sql_prepared *p = NULL;
	struct sql_stmt *stmt = NULL;
	struct sql_exec *x = NULL;
	struct library l;
	size_t n;

	setup(&l);
	fixture_run(&l.f, "INSERT INTO author VALUES (1, 'a');"
			  "INSERT INTO book VALUES (1, 1, 2), (2, 1, 3)");
	CHECK(!sql_parse(l.f.arena,
	    STR("SELECT generate_series(1, pages) FROM book b JOIN author a ON "
		"a.id = author WHERE b.id IN (1, 2) ORDER BY 1 DESC LIMIT 3"),
	    &stmt, &n));
	CHECK(!sql_prepare(l.f.arena, &l.f.env, stmt, NULL, 0, &p));
	CHECK(!sql_exec_new(
	    l.f.arena, &l.f.env, p->plan, NULL, &l.f.mem.source, &x));
	CHECK(!sql_plan_query(x, p->plan->query, &plan));
	CHECK(plan->kind == SQL_PLAN_LIMIT && !x->nodes);
	CHECK(sum_of_rows(x, plan) == 7);
	fixture_run(&l.f, "UPDATE book SET pages = 5 WHERE id = 1");
	CHECK(sum_of_rows(x, plan) == 12);
	sql_exec_close(x);
	fixture_fini(&l.f);
}

CU_MAIN("join_plan",
    {"one_plan_serves_several_runs", one_plan_serves_several_runs},
    {"ranges_and_ors_use_indexes", ranges_and_ors_use_indexes},
    {"conditions_follow_from_others", conditions_follow_from_others},
    {"two_selective_ends_make_a_bushy_tree",
	two_selective_ends_make_a_bushy_tree},
    {"parameters_override_costs", parameters_override_costs},
    {"joins_adapt_to_wrong_estimates", joins_adapt_to_wrong_estimates},
    {"few_rows_look_up_their_partners", few_rows_look_up_their_partners},
    {"whole_tables_hash_the_smaller_one", whole_tables_hash_the_smaller_one},
    {"exists_becomes_a_join", exists_becomes_a_join},
    {"limit_stops_a_join_early", limit_stops_a_join_early})
