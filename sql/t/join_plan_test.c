/* The join order and methods that the planner chooses for given table sizes. */
#include "regress/lib/cu.h"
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

CU_MAIN("join_plan",
    {"few_rows_look_up_their_partners", few_rows_look_up_their_partners},
    {"whole_tables_hash_the_smaller_one", whole_tables_hash_the_smaller_one},
    {"exists_becomes_a_join", exists_becomes_a_join},
    {"limit_stops_a_join_early", limit_stops_a_join_early})
