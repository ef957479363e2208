/* Statements change the signs of values and keys, of one row or of many, while
 * unique and global indexes are loaded and dropped repeatedly. No two rows ever
 * share a value, so 23505 shows an entry that has outlived its value. A reader
 * finds the same rows twice in one snapshot. */
#include "regress/sim/scenarios.h"

#define ROWS    64u
#define SUMMARY "SELECT count(*), sum(k * 1000 + v * abs(v)) FROM t"

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int, w int "
	    "DEFAULT 0)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g FROM generate_series(1, %u) g ON "
	    "CONFLICT DO NOTHING",
	    ROWS);
}

/* A statement with a lost answer may still create or drop the index. */
static void
run_statement(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", sql) &&
	    strcmp(r.sqlstate, ERRCODE_UNDEFINED_OBJECT) != 0)
		(void)client_went_well(c, &r);
}

static void
rebuild(struct client *c)
{
	run_statement(c, "DROP INDEX CONCURRENTLY IF EXISTS i");
	run_statement(
	    c, rng_below(&c->rng, 4)
		   ? "CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS i ON t (v)"
		   : "CREATE GLOBAL INDEX IF NOT EXISTS i ON t (v)");
	run_statement(c, "UPDATE t SET v = -v");
	run_statement(c, "UPDATE t SET k = -k WHERE v > 0");
}

/* A snapshot may have become too old. */
static bool
summarize(struct client *c, uint64_t connection, struct str *sum)
{
	struct sim_pg_result r;
	uint64_t rows = 0;

	if (!client_in_block(c, connection, &r, SUMMARY) ||
	    strcmp(r.sqlstate, ERRCODE_SNAPSHOT_TOO_OLD) == 0 ||
	    !client_went_well(c, &r))
		return false;
	if (!str_u64(sim_pg_value(&r, 0, 0), &rows) || rows != ROWS)
		run_fail(c->run, "a snapshot has %u rows", (unsigned)rows);
	*sum = sim_pg_value(&r, 0, 1);
	return true;
}

static void
read_twice(struct client *c)
{
	struct sim_pg_result r;
	struct str first, second;
	uint64_t connection;

	if (!client_connect(c))
		return;
	connection = c->connects;
	if (client_in_block(
		c, connection, &r, "BEGIN ISOLATION LEVEL REPEATABLE READ") &&
	    client_went_well(c, &r) && summarize(c, connection, &first)) {
		client_sleep(c, rng_below(&c->rng, 1000000));
		if (summarize(c, connection, &second) && !str_eq(first, second))
			run_fail(c->run, "the rows of a snapshot have changed");
	}
	client_leave(c);
}

static void
work(struct client *c)
{
	unsigned k = 1 + (unsigned)rng_below(&c->rng, ROWS);

	if (c->index == 1)
		rebuild(c);
	else if (c->index == 2)
		read_twice(c);
	else
		run_statement(
		    c, arena_printf(c->arena,
			   "UPDATE t SET %s WHERE k IN (%u, -%u)",
			   rng_below(&c->rng, 4) ? "v = -v" : "k = -k", k, k));
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r, "UPDATE t SET v = -v");
	for (unsigned v = 1; v <= ROWS; v++)
		if (client_insist(
			c, &r, "SELECT k FROM t WHERE v IN (%u, -%u)", v, v) &&
		    r.n_rows != 1)
			run_fail(c->run, "%u rows have value %u", r.n_rows, v);
}

const struct scenario scenario_bulk = {
    .name = "bulk",
    .claim = "bulk writes keep old snapshots, and indexes that are loaded "
	     "beside them match the rows",
    .clients = 7,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

/* No batch completes the table, so each build sorts. */
static void
shape_sorted(struct fleet_conf *f)
{
	shape(f);
	f->page_bytes = 64;
}

static void
setup_sorted(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r, "CREATE EXTENSION IF NOT EXISTS amcheck");
	setup(c);
}

static void
check_index(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(
		c, &r, &started, "SELECT bt_index_check(to_regclass('i'))") &&
	    strcmp(r.sqlstate, ERRCODE_INDEX_CORRUPTED) == 0)
		run_fail(c->run, "a new index does not match its rows");
}

static void
build_and_check(struct client *c)
{
	static const char *const predicates[] = {
	    "", "", "WHERE v > 0", "WHERE w % 4 > 0"};
	const char *kind = rng_below(&c->rng, 3) ? "UNIQUE" : "";

	run_statement(c, "DROP INDEX CONCURRENTLY IF EXISTS i");
	run_statement(
	    c, arena_printf(c->arena,
		   "CREATE %s INDEX CONCURRENTLY IF NOT EXISTS i ON t (v) %s",
		   kind, predicates[rng_below(&c->rng, 4)]));
	check_index(c);
}

/* These updates leave most entries to the backfill. The leader evaluates the
 * first kind. */
static void
keep_values(struct client *c)
{
	unsigned k = 1 + (unsigned)rng_below(&c->rng, ROWS);

	run_statement(
	    c, rng_below(&c->rng, 2)
		   ? arena_printf(
			 c->arena, "UPDATE t SET w = w + 1 WHERE k = %u", k)
		   : arena_printf(c->arena,
			 "UPDATE t SET w = w + 1, v = v WHERE k IN (%u, -%u)",
			 k, k));
}

static void
work_sorted(struct client *c)
{
	if (c->index == 1)
		build_and_check(c);
	else if (c->index != 2 && rng_below(&c->rng, 2))
		keep_values(c);
	else
		work(c);
}

const struct scenario scenario_sorted_build = {
    .name = "sorted_build",
    .claim =
	"an index whose entries are sorted beside writers matches the rows",
    .clients = 7,
    .faults_not = CHAOS_APART,
    .think_us = 10000,
    .shape = shape_sorted,
    .setup = setup_sorted,
    .work = work_sorted,
    .check = check,
    .apart = true,
};

/* ---- values in chunks ---- */

#define LARGE_ROWS 8u

/* Commits are applied in steps, and every other run sorts. */
static void
shape_chunked(struct fleet_conf *f)
{
	shape(f);
	f->staged = UINT32_MAX;
	if (f->sweep_interval_us / 7 % 2)
		f->page_bytes = 64;
}

/* Returns about three chunks of text that does not compress. */
static const char *
noise(struct client *c)
{
	struct buf b;

	buf_init(&b, c->arena);
	while (b.len < 2500)
		buf_printf(
		    &b, "%08x", (unsigned)rng_below(&c->rng, UINT32_MAX));
	return buf_cstr(&b);
}

static void
setup_chunked(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r, "CREATE EXTENSION IF NOT EXISTS amcheck");
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, body text) WITH "
	    "(toast_tuple_target = 128)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g || '%s' FROM generate_series(1, %u) g "
	    "ON CONFLICT DO NOTHING",
	    noise(c), LARGE_ROWS);
}

/* An update replaces the chunks of a row, and keeps the value of its entry. */
static void
work_chunked(struct client *c)
{
	static const char *const kinds[] = {"UNIQUE INDEX CONCURRENTLY",
	    "GLOBAL INDEX", "GLOBAL INDEX", "INDEX CONCURRENTLY"};

	if (c->index != 1) {
		const char *tail = noise(c);

		run_statement(
		    c, arena_printf(c->arena,
			   "UPDATE t SET body = k || '%s' WHERE k = %u", tail,
			   1 + (unsigned)rng_below(&c->rng, LARGE_ROWS)));
		return;
	}
	run_statement(c, "DROP INDEX CONCURRENTLY IF EXISTS i");
	run_statement(c, arena_printf(c->arena,
			     "CREATE %s IF NOT EXISTS i ON t (left(body, 1))",
			     kinds[rng_below(&c->rng, 4)]));
	check_index(c);
}

static void
check_chunked(struct client *c)
{
	struct sim_pg_result r;

	for (unsigned k = 1; k <= LARGE_ROWS; k++)
		if (client_insist(c, &r,
			"SELECT k FROM t WHERE left(body, 1) = '%u'", k) &&
		    r.n_rows != 1)
			run_fail(c->run, "%u rows have value %u", r.n_rows, k);
}

const struct scenario scenario_chunked_build = {
    .name = "chunked_build",
    .claim = "a build misses no row whose chunks are being replaced",
    .clients = 4,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .shape = shape_chunked,
    .setup = setup_chunked,
    .work = work_chunked,
    .check = check_chunked,
};
