/* Batched subqueries: the number of reads, and the same results as without. */
#include <stdlib.h>

#include "regress/lib/cu.h"
#include "sql/plan/methods.h"
#include "sql/t/fixture.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

struct forum {
	struct fixture f;
	struct sql_source_ops ops;
	const struct sql_source_ops *below;
	size_t gets;
	uint64_t random;
};

/* Large tables keep the planner from copying them. */
static uint64_t
table_rows(struct sql_source *s, const struct cl_table *t)
{
	(void)s;
	(void)t;
	return 10000000;
}

static struct err *
counted_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct forum *t = CONTAINER(s, struct forum, f.mem.source);

	t->gets++;
	return t->below->get(s, a, what, keys, n, rows, found);
}

/* Author 7 has 300 posts, the authors above 50 have none. */
static void
setup(struct forum *t)
{
	fixture_init(&t->f);
	CHECK(!strstr(
	    fixture_run(&t->f,
		"CREATE TABLE author (id int PRIMARY KEY, boss int, n int);"
		"CREATE TABLE post (id int PRIMARY KEY, author int, at int, "
		"score int);"
		"CREATE INDEX ON post (author, at DESC);"
		"CREATE INDEX ON post (at);"
		"CREATE INDEX ON post (score) WHERE score > 5;"
		"CREATE TABLE vote (post int, n int, who bigint, PRIMARY KEY "
		"(post, n));"
		"INSERT INTO author SELECT g, nullif(g / 3, 0), nullif(g % 9, "
		"4) "
		"FROM generate_series(1, 60) g;"
		"INSERT INTO post SELECT g, CASE WHEN g > 200 THEN 7 ELSE "
		"nullif(g % 51, 0) END, nullif(g * 37 % 101, 3), g * 7 % 11 "
		"FROM generate_series(1, 500) g;"
		"INSERT INTO vote SELECT g / 2 * 3 % 401, g % 2, g % 61 "
		"FROM generate_series(1, 300) g"),
	    "ERROR"));
	t->below = t->f.mem.source.ops;
	t->ops = *t->below;
	t->ops.table_rows = table_rows;
	t->ops.get = counted_get;
	t->f.mem.source.ops = &t->ops;
}

static const char *
run(struct forum *t, const char *sql, uint32_t disabled)
{
	t->f.env.disabled = disabled;
	t->gets = 0;
	memsource_count_reset(&t->f.mem);
	return arena_printf(t->f.arena, "%s\n%s", sql, fixture_run(&t->f, sql));
}

static size_t
reads(const struct forum *t)
{
	return t->gets + t->f.mem.scans + t->f.mem.counts;
}

/* Returns the batched result. */
static const char *
compare(struct forum *t, const char *sql, uint32_t disabled)
{
	const char *alone =
	    run(t, sql, SQL_METHOD_MATERIAL | SQL_METHOD_MEMOIZE);
	const char *batched = run(t, sql, disabled);

	CHECK_STR(batched, alone);
	return batched;
}

#define POSTS "(SELECT count(*) FROM post WHERE author = a.id)"

static const struct {
	size_t reads; /* at most */
	const char *sql;
} shapes[] = {{2, "SELECT " POSTS " FROM author a"},
    {2, "SELECT id FROM author a WHERE n = 1 OR " POSTS " > 3"},
    {2, "SELECT id FROM author a ORDER BY " POSTS ", id"},
    {2, "SELECT sum(" POSTS ") FILTER (WHERE n > 2) FROM author a"},
    {2, "SELECT id FROM author a GROUP BY id HAVING " POSTS " > 3"},
    {2, "SELECT rank() OVER (ORDER BY " POSTS ") FROM author a"},
    {3, "SELECT a.id, p.at FROM author a LEFT JOIN post p ON p.id = " POSTS
	" ORDER BY 1"},
    {3, "SELECT count(*) FROM author a JOIN author b ON b.id = a.boss WHERE "
	"b.n < " POSTS},
    {2, "SELECT n > ALL (SELECT score FROM post WHERE author = a.id) FROM "
	"author a"},
    {2, "SELECT EXISTS (SELECT FROM post WHERE author = a.id) FROM author a"},
    {2, "SELECT (SELECT max(at) FROM post WHERE at < a.id) FROM author a"},
    {2, "SELECT (SELECT at FROM post WHERE author = a.boss AND at <= a.id "
	"ORDER BY at DESC LIMIT 1) FROM author a"},
    {2, "SELECT (SELECT who FROM vote WHERE post = a.id AND n = a.n) FROM "
	"author a"},
    {2, "SELECT ARRAY(SELECT at FROM post WHERE id = ANY (ARRAY[a.id, a.n]) "
	"ORDER BY id) FROM author a"},
    {4, "SELECT p.* FROM author a LEFT JOIN LATERAL (SELECT json_agg(x) FROM ("
	"SELECT p.id, v.* FROM (SELECT * FROM post WHERE author = a.id "
	"ORDER BY id LIMIT 3) p LEFT JOIN LATERAL (SELECT array_agg((SELECT n "
	"FROM author WHERE id = who) ORDER BY n) FROM vote WHERE post = p.id) "
	"v "
	"ON true) x) p ON true"},
    {6, "SELECT (WITH RECURSIVE up AS (SELECT a.boss UNION ALL SELECT b.boss "
	"FROM "
	"up JOIN author b ON b.id = up.boss) SELECT count(*) FROM up) FROM "
	"author a"},
    {2, "UPDATE author a SET n = " POSTS " RETURNING n"},
    {2, "UPDATE author a SET n = 1 RETURNING " POSTS},
    {3, "UPDATE author a SET n = 2 FROM generate_series(1, 60) g WHERE id = g "
	"RETURNING " POSTS},
    {2, "WITH a AS (UPDATE author SET n = 3 RETURNING id) SELECT " POSTS
	" FROM a"},
    {3, "INSERT INTO author AS a SELECT generate_series(1, 60) ON CONFLICT "
	"(id) DO UPDATE SET n = " POSTS " WHERE a.id > 3 RETURNING n, " POSTS},
    {4, "MERGE INTO author t USING generate_series(1, 90) a (id) ON t.id = "
	"a.id WHEN MATCHED AND " POSTS " > 3 THEN UPDATE SET n = " POSTS
	" WHEN NOT MATCHED AND " POSTS " > 0 THEN INSERT VALUES (a.id)"},
    {2, "DELETE FROM author a WHERE " POSTS " < 0"}};

static void
reads_do_not_grow_with_rows(void)
{
	struct forum t;

	setup(&t);
	for (size_t i = 0; i < COUNT(shapes); i++) {
		const char *result = compare(&t, shapes[i].sql, 0);

		if (strstr(result, "ERROR") || reads(&t) > shapes[i].reads)
			CHECK_STR(arena_printf(t.f.arena, "%zu reads: %s",
				      reads(&t), result),
			    "");
	}
	fixture_fini(&t.f);
}

static void
only_evaluated_rows_raise_errors(void)
{
	static const char *const failing[][2] = {
	    {"(SELECT 1 / (id - 40) FROM post WHERE id = a.id)", "22012"},
	    {"(SELECT sum(1 / (id - 40)) FROM post WHERE id = a.id)", "22012"},
	    {"(SELECT 1 FROM post WHERE id = a.id AND 1 / (id - 40) < 5)",
		"22012"},
	    {"(SELECT id FROM post WHERE id IN (a.id, a.id / 40))", "21000"}};
	struct forum t;

	setup(&t);
	for (size_t i = 0; i < COUNT(failing); i++) {
		const char *all = arena_printf(t.f.arena,
		    "SELECT id FROM author a WHERE %s + id %% 2 * 99 > 90 "
		    "ORDER BY id",
		    failing[i][0]);

		CHECK(strstr(compare(&t, all, 0), failing[i][1]) != NULL);
		CHECK(
		    strstr(compare(&t,
			       arena_printf(t.f.arena, "%s LIMIT 19", all), 0),
			"\nSELECT 19") != NULL);
	}
	fixture_fini(&t.f);
}

static void
limit_bounds_the_first_batch(void)
{
	struct forum t;

	setup(&t);
	compare(&t,
	    "SELECT id FROM author a WHERE (SELECT score FROM post "
	    "WHERE id = a.id) >= 0 ORDER BY id LIMIT 5",
	    0);
	CHECK(t.gets == 1 && t.f.mem.keys_got == 5);
	fixture_fini(&t.f);
}

static void
repeated_values_run_once(void)
{
	static const char *const queries[] = {
	    "SELECT (SELECT at FROM post WHERE id = a.boss) FROM author a "
	    "WHERE id > 2",
	    "SELECT at FROM author a, LATERAL (SELECT at FROM post WHERE id = "
	    "a.boss "
	    "LIMIT 1) p WHERE id > 2"};
	struct forum t;

	setup(&t);
	for (size_t i = 0; i < COUNT(queries); i++) {
		run(&t, queries[i], SQL_METHOD_MATERIAL);
		CHECK(t.gets == 20);
		run(&t, queries[i], SQL_METHOD_MATERIAL | SQL_METHOD_MEMOIZE);
		CHECK(t.gets == 58);
	}
	run(&t,
	    "SELECT (SELECT coalesce(id, random()) FROM post WHERE id = "
	    "a.boss) FROM author "
	    "a WHERE id > 2",
	    0);
	CHECK(t.gets == 58);
	fixture_fini(&t.f);
}

static uint64_t
true_rows(struct sql_source *s, const struct cl_table *t)
{
	return memsource_rows(CONTAINER(s, struct memsource, source), t->id);
}

/* The second condition fails on a row that no outer row asks for. */
static void
frequent_exists_is_hashed(void)
{
	struct forum t;

	setup(&t);
	t.ops.table_rows = true_rows;
	compare(&t,
	    "SELECT count(*) FROM generate_series(2, 5000) g WHERE g = 99 OR "
	    "EXISTS (SELECT FROM author WHERE id = g AND n > 2)",
	    0);
	CHECK(reads(&t) <= 2);
	CHECK(!strstr(compare(&t,
			  "SELECT count(*) FROM generate_series(2, 900) g "
			  "WHERE g = 99 OR EXISTS (SELECT FROM author WHERE id "
			  "= g AND 9 / (id - 1) > 2)",
			  0),
	    "ERROR"));
	fixture_fini(&t.f);
}

static void
walks_read_ahead(void)
{
	static const char *const starts[] = {"1, 1", "500, -1"};
	struct forum t;

	setup(&t);
	for (size_t i = 0; i < COUNT(starts); i++) {
		const char *sql = arena_printf(t.f.arena,
		    "WITH RECURSIVE t (n, step) AS (SELECT %s UNION ALL "
		    "SELECT id, step FROM t JOIN post ON id = n + step) "
		    "SELECT sum(n) FROM t",
		    starts[i]);

		CHECK(strstr(compare(&t, sql, 0), "125250") != NULL);
		CHECK(reads(&t) < 20);
	}
	fixture_fini(&t.f);
}

/* ---- random queries ---- */

static const char *const sources[] = {"post p", "post p", "post p",
    "post p JOIN author b ON b.id = p.author",
    "post p LEFT JOIN vote v ON v.post = p.id AND v.who > a.n",
    "vote v RIGHT JOIN post p ON v.post = p.id",
    "(SELECT * FROM post WHERE author = a.id ORDER BY id LIMIT 4) p JOIN vote "
    "v ON v.post = p.id",
    "generate_series(1, a.n) g JOIN post p ON p.id = g * a.id",
    "post p, LATERAL (SELECT who FROM vote WHERE post = p.id AND who <> a.id "
    "LIMIT 1) v",
    "(SELECT * FROM post WHERE id = a.id UNION ALL SELECT * FROM post WHERE at "
    "= a.n) p"};
static const char *const bounds[] = {"p.author = a.id", "p.author = a.boss",
    "a.id::bigint = p.author", "p.id = a.id * 3", "p.score = a.n",
    "p.at BETWEEN a.id AND a.id + 2", "p.id < a.id", "p.at > a.id + 45",
    "p.author IN (a.id, a.boss)", "(p.author = a.id OR p.at = a.n)",
    "(p.at, p.id) < (a.n, a.id)", "p.author IS NOT DISTINCT FROM a.boss"};
static const char *const filters[] = {"true", "true", "true", "p.score > 5",
    "p.at < a.id", "p.at >= a.n", "p.score = a.n", "p.id <> a.id", "a.n > 3",
    "p.author IN (3, 7)", "EXISTS (SELECT FROM vote WHERE post = p.id)",
    "NOT EXISTS (SELECT FROM vote WHERE post = p.id AND who < a.id)",
    "p.score > (SELECT count(*) FROM vote WHERE post = p.id)",
    "p.score IN (SELECT n FROM author WHERE boss = a.id LIMIT 9)"};
static const char *const uses[][2] = {{"(SELECT count(*)", ")"},
    {"(SELECT max(p.at)", ")"}, {"(SELECT min(p.id)", ")"},
    {"(SELECT sum(p.score * a.n)", ")"},
    {"(SELECT array_agg(DISTINCT p.score)", "HAVING count(*) > 1)"},
    {"ARRAY(SELECT count(*) + p.score", "GROUP BY p.score ORDER BY 1 LIMIT 3)"},
    {"EXISTS (SELECT", ")"}, {"EXISTS (SELECT", "OFFSET 2)"},
    {"a.n IN (SELECT p.score", ")"}, {"a.id <= ALL (SELECT p.at", ")"},
    {"(SELECT p.at", "ORDER BY p.at DESC LIMIT 1)"},
    {"ARRAY(SELECT p.at", "ORDER BY p.at LIMIT 2 OFFSET 1)"},
    {"ARRAY(SELECT p.at", "ORDER BY p.at DESC NULLS LAST LIMIT a.n)"},
    {"ARRAY(SELECT p.at", "ORDER BY p.at FETCH FIRST ROW WITH TIES)"},
    {"ARRAY(SELECT DISTINCT p.at", "ORDER BY p.at DESC LIMIT 3)"},
    {"ARRAY(SELECT DISTINCT ON (p.score) p.id",
	"ORDER BY p.score, p.id LIMIT 3)"},
    {"ARRAY(SELECT rank() OVER (ORDER BY p.at)", "ORDER BY p.id LIMIT 2)"},
    {"ARRAY(SELECT (SELECT sum(who) FROM vote WHERE post = p.id)",
	"ORDER BY p.id DESC LIMIT 3)"}};

static size_t
pick(struct forum *t, size_t n)
{
	t->random = t->random * 6364136223846793005u + 1442695040888963407u;
	return (size_t)(t->random >> 33) % n;
}

static void
random_queries_agree(void)
{
	unsigned n = getenv("SKAIDB_FULL") ? 2000 : 60;
	struct forum t = {.random = 1};

	setup(&t);
	for (unsigned i = 0; i < n; i++) {
		const char *const *use = uses[pick(&t, COUNT(uses))];
		const char *source = sources[pick(&t, COUNT(sources))];
		const char *bound = bounds[pick(&t, COUNT(bounds))];
		const char *filter = filters[pick(&t, COUNT(filters))];
		const char *result;

		t.f.env.work_mem = i % 3 ? 0 : 64 << 10;
		result = compare(&t,
		    arena_printf(t.f.arena,
			"SELECT %s FROM %s WHERE %s AND %s %s FROM author a "
			"WHERE id %% 5 = 2 ORDER BY id",
			use[0], source, bound, filter, use[1]),
		    i % 4 ? 0 : SQL_METHOD_MEMOIZE);
		CHECK(strstr(result, "\nSELECT 12") != NULL);
	}
	fixture_fini(&t.f);
}

CU_MAIN("batch", {"reads_do_not_grow_with_rows", reads_do_not_grow_with_rows},
    {"only_evaluated_rows_raise_errors", only_evaluated_rows_raise_errors},
    {"limit_bounds_the_first_batch", limit_bounds_the_first_batch},
    {"repeated_values_run_once", repeated_values_run_once},
    {"frequent_exists_is_hashed", frequent_exists_is_hashed},
    {"walks_read_ahead", walks_read_ahead},
    {"random_queries_agree", random_queries_agree})
