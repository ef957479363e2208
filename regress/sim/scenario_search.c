/* Documents with a gin index and a search index, while leaders change, slots
 * move and another index is built again and again. In one snapshot, a query has
 * the same answer with the indexes and without. The scenario "nearest" does the
 * same with a vector index. */
#include "regress/sim/scenarios.h"

#define ROWS   240u
#define WORDS  7u
#define SECOND 1000000u
/* These rows always have the tag 100 or 101, and no writer deletes them. */
#define STEADY 40u

static void
search_shape(struct fleet_conf *f)
{
	f->level = 0;
	f->page_bytes = 16;
}

static void
search_setup(struct client *c)
{
	static const char *const statements[] = {
	    "CREATE TABLE IF NOT EXISTS doc (id int PRIMARY KEY, tags int[], "
	    "body text, n int)",
	    "CREATE INDEX IF NOT EXISTS doc_tags ON doc USING gin (tags)",
	    "CREATE SEARCH INDEX IF NOT EXISTS doc_body ON doc (body)"};
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
		if (!client_insist(c, &r, "%s", statements[i]))
			return;
	client_insist(c, &r,
	    "INSERT INTO doc SELECT g, ARRAY[g %% 5, g %% 7, "
	    "CASE WHEN g <= %u THEN 100 END], repeat('w' || g %% 7 || ' ', "
	    "1 + g %% 3) || 'w' || g %% 4, 0 FROM generate_series(1, %u) g "
	    "ON CONFLICT DO NOTHING",
	    STEADY, ROWS);
}

static unsigned
any_word(struct client *c)
{
	return (unsigned)rng_below(&c->rng, WORDS);
}

static const char *
any_query(struct client *c)
{
	static const char ranked[] =
	    "SELECT string_agg(id || ':' || s, ',') FROM (SELECT id, score() s "
	    "FROM doc WHERE match(body, 'w%u w%u') ORDER BY score() DESC, id "
	    "LIMIT 3) x";
	static const char found[] =
	    "SELECT string_agg(id::text, ',' ORDER BY id) FROM doc WHERE ";
	unsigned x = any_word(c), y = any_word(c);

	switch (rng_below(&c->rng, 6)) {
	case 0:
		return arena_printf(
		    c->arena, "%s tags @> '{%u,%u}'", found, x, y);
	case 1:
		return arena_printf(c->arena,
		    "SELECT sum(id) FROM doc WHERE tags && '{%u,%u}'", x, y);
	case 2:
		return arena_printf(
		    c->arena, "%s search('+w%u -w%u')", found, x, y);
	default:
		return arena_printf(c->arena, ranked, x, y);
	}
}

static void
compare(struct client *c, const char *sql, const struct sim_pg_result *indexed,
    const struct sim_pg_result *plain)
{
	struct str got = sim_pg_value(indexed, 0, 0);
	struct str want = sim_pg_value(plain, 0, 0);

	if (!str_eq(got, want))
		run_fail(c->run,
		    "%s returned \"%.*s\" with indexes and \"%.*s\" without",
		    sql, (int)got.len, got.len ? got.p : "", (int)want.len,
		    want.len ? want.p : "");
}

static bool
ask(struct client *c, uint64_t connection, struct sim_pg_result *r,
    const char *sql)
{
	/* A snapshot does not survive the loss of its history. */
	return client_in_block(c, connection, r, sql) &&
	       strcmp(r->sqlstate, ERRCODE_SNAPSHOT_TOO_OLD) != 0 &&
	       client_went_well(c, r);
}

static void
read_both_ways(struct client *c, const char *sql)
{
	struct sim_pg_result r, indexed, plain;
	uint64_t on;
	bool well;

	if (!client_connect(c))
		return;
	on = c->connects;
	well =
	    ask(c, on, &r, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY") &&
	    ask(c, on, &r, "SET LOCAL enable_indexscan = off") &&
	    ask(c, on, &plain, sql);
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	if (well && ask(c, on, &r, "SET LOCAL enable_indexscan = on") &&
	    ask(c, on, &indexed, sql))
		compare(c, sql, &indexed, &plain);
	if (!ask(c, on, &r, "ROLLBACK"))
		client_leave(c);
}

/* Its COMMIT validates the read through the index. */
static void
write_serializably(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"BEGIN ISOLATION LEVEL SERIALIZABLE; "
		"SELECT count(*) FROM doc WHERE tags @> '{%u,%u}'; "
		"UPDATE doc SET n = n + 1 WHERE id IN (1, 2, 3); COMMIT",
		any_word(c), any_word(c)) &&
	    !client_went_well(c, &r))
		client_leave(c);
}

static void
count_steady(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started, n = 0;

	if (!client_query(c, &r, &started,
		"SELECT count(*) FROM doc WHERE tags && '{100,101}'"))
		return;
	client_expect_fair(c, &r);
	if (r.status == SIM_PG_OK &&
	    (!str_number(sim_pg_value(&r, 0, 0), &n) || n != STEADY))
		run_fail(c->run, "%u of %u rows were found by their tags",
		    (unsigned)n, STEADY);
}

static void
write_row(struct client *c)
{
	unsigned id = (unsigned)rng_between(&c->rng, 1, ROWS);
	unsigned kind = (unsigned)rng_below(&c->rng, 8);
	unsigned x = any_word(c), y = any_word(c), times = 1 + any_word(c);
	struct sim_pg_result r;
	uint64_t started;
	const char *sql;

	if (kind == 0)
		sql = arena_printf(
		    c->arena, "UPDATE doc SET n = n + 1 WHERE id = %u", id);
	else if (kind == 1 && id > STEADY)
		sql =
		    arena_printf(c->arena, "DELETE FROM doc WHERE id = %u", id);
	else
		sql = arena_printf(c->arena,
		    "INSERT INTO doc VALUES (%u, '{%u,%u,%u}', repeat('w%u ', "
		    "%u) "
		    "|| 'w%u', 0) ON CONFLICT (id) DO UPDATE SET tags = "
		    "excluded.tags, body = excluded.body",
		    id, x, y, id <= STEADY ? 100 + kind % 2 : x, x, times, y);
	if (client_query(c, &r, &started, "%s", sql))
		client_expect_fair(c, &r);
}

/* No query uses it. The simulator compares its entries with the rows. */
static void
build_again(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	client_sleep(c, rng_exp(&c->rng, 4 * SECOND));
	if (client_query(c, &r, &started, "DROP INDEX IF EXISTS doc_spare"))
		(void)client_query(c, &r, &started,
		    "CREATE INDEX doc_spare ON doc USING gin ((tags || n))");
}

static void
search_work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "CLUSTER", "TABLE doc"};

	if (c->index == 1 && c->run->opts.scenario == &scenario_search)
		move_somewhere(c, what, 3);
	else if (c->index == 2)
		build_again(c);
	else if (c->index == 3 || c->index == 4)
		write_row(c);
	else if (!rng_below(&c->rng, 8))
		write_serializably(c);
	else if (rng_below(&c->rng, 4))
		read_both_ways(c, any_query(c));
	else
		count_steady(c);
}

static void
search_check(struct client *c)
{
	struct sim_pg_result r, indexed, plain;

	if (c->run->opts.scenario == &scenario_search && !move_ends(c))
		return;
	for (int i = 0; i < 8; i++) {
		const char *sql = any_query(c);

		if (client_insist(c, &indexed, "%s", sql) &&
		    client_insist(c, &r, "SET enable_indexscan = off") &&
		    client_insist(c, &plain, "%s", sql) &&
		    client_insist(c, &r, "RESET enable_indexscan"))
			compare(c, sql, &indexed, &plain);
	}
}

const struct scenario scenario_search = {
    .name = "search",
    .claim = "inverted indexes change no answer and no score",
    .clients = 6,
    .faults = CHAOS_NODE_KILL | CHAOS_PARTITION,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 150000,
    .shape = search_shape,
    .setup = search_setup,
    .work = search_work,
    .check = search_check,
    .apart = true,
};

/* A move that lists a lost node does not end, so this one waits for none. */
const struct scenario scenario_search_resync = {
    .name = "search_resync",
    .claim = "a replica that lost its disk derives its postings again",
    .clients = 6,
    .faults = CHAOS_NODE_KILL | CHAOS_DISK_LOSS,
    .faults_not = CHAOS_APART,
    .think_us = 150000,
    .shape = search_shape,
    .setup = search_setup,
    .work = search_work,
    .check = search_check,
    .apart = true,
};

/* ---- a vector index ----
 *
 * The points lie on a small grid, so that their distances differ by much more
 * than the errors of codes, and the index gives exact answers. */

#define GRID 6u

static void
nearest_setup(struct client *c)
{
	static const char *const statements[] = {
	    "CREATE EXTENSION IF NOT EXISTS vector",
	    "CREATE TABLE IF NOT EXISTS doc (id int PRIMARY KEY, v vector(2))",
	    "CREATE INDEX IF NOT EXISTS doc_v ON doc USING hnsw "
	    "(v vector_l2_ops)"};
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
		if (!client_insist(c, &r, "%s", statements[i]))
			return;
	client_insist(c, &r,
	    "INSERT INTO doc SELECT g, ARRAY[g %% %u - 2, g / %u %% %u - 2] "
	    "FROM generate_series(1, %u) g ON CONFLICT DO NOTHING",
	    GRID, GRID, GRID, ROWS);
}

static const char *
any_point(struct client *c)
{
	int x = (int)rng_below(&c->rng, GRID),
	    y = (int)rng_below(&c->rng, GRID);

	return arena_printf(c->arena, "'[%d,%d]'", x - 2, y - 2);
}

static const char *
nearest_query(struct client *c)
{
	static const char *const filters[] = {
	    "true", "true", "id % 3 = 0", "id % 16 = 0", "id > 100"};
	const char *filter = filters[rng_below(&c->rng, 5)];

	return arena_printf(c->arena,
	    "SELECT string_agg(id::text, ',') FROM (SELECT id FROM doc WHERE "
	    "%s "
	    "ORDER BY v <-> %s, id LIMIT 3) x",
	    filter, any_point(c));
}

static void
write_point(struct client *c)
{
	unsigned id = (unsigned)rng_between(&c->rng, 1, ROWS);
	struct sim_pg_result r;
	uint64_t started;

	if (rng_below(&c->rng, 8)
		? client_query(c, &r, &started,
		      "INSERT INTO doc VALUES (%u, %s) ON CONFLICT (id) DO "
		      "UPDATE SET v = excluded.v",
		      id, any_point(c))
		: client_query(
		      c, &r, &started, "DELETE FROM doc WHERE id = %u", id))
		client_expect_fair(c, &r);
}

static void
nearest_work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "CLUSTER", "TABLE doc"};

	if (c->index == 1)
		move_somewhere(c, what, 3);
	else if (c->index == 2 || c->index == 3)
		write_point(c);
	else
		read_both_ways(c, nearest_query(c));
}

static void
nearest_check(struct client *c)
{
	for (int i = 0; i < 8 && (i || move_ends(c)); i++)
		read_both_ways(c, nearest_query(c));
}

const struct scenario scenario_nearest = {
    .name = "nearest",
    .claim = "a vector index finds the nearest rows of a snapshot",
    .clients = 6,
    .faults = CHAOS_NODE_KILL | CHAOS_PARTITION,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 150000,
    .shape = search_shape,
    .setup = nearest_setup,
    .work = nearest_work,
    .check = nearest_check,
    .apart = true,
};
