/* One client rewrites a table and analyzes it, also in transactions that it
 * rolls back. The others plan queries and read pg_stats. Committed values are
 * never negative; the others are. */
#include "regress/sim/scenarios.h"

#define ROWS 60u

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, 0 FROM generate_series(1, %u) g ON "
	    "CONFLICT DO NOTHING",
	    ROWS);
}

static void
rewrite(struct client *c)
{
	unsigned value = 1 + (unsigned)rng_below(&c->rng, 1000000);
	bool commits = rng_below(&c->rng, 3) > 0;
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"BEGIN; UPDATE t SET v = %s%u; ANALYZE t; %s",
		commits ? "" : "-", value, commits ? "COMMIT" : "ROLLBACK") &&
	    !client_went_well(c, &r))
		client_leave(c);
}

static void
expect_no_rows(struct client *c, const char *failure, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", sql) &&
	    client_went_well(c, &r) && r.n_rows)
		run_fail(c->run, "%s", failure);
}

static void
work(struct client *c)
{
	if (c->index == 1)
		rewrite(c);
	else if (rng_below(&c->rng, 2))
		expect_no_rows(c, "a join has found a row that does not exist",
		    "SELECT 1 FROM t a JOIN t b ON a.k = b.k + 1 WHERE a.v <> "
		    "b.v");
	else
		expect_no_rows(c,
		    "statistics show a value that was rolled back",
		    "SELECT 1 FROM pg_stats WHERE tablename = 't' AND "
		    "(most_common_vals || histogram_bounds)::text LIKE '%-%'");
}

/* A row that is sampled twice or never changes the count of distinct keys. */
static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (!client_insist(c, &r, "TABLE t; ANALYZE t"))
		return;
	client_leave(c);
	if (client_insist(c, &r,
		"SELECT 1 FROM pg_stats WHERE tablename = 't' AND CASE attname "
		"WHEN 'k' THEN "
		"n_distinct = -1 AND cardinality(histogram_bounds) = %u ELSE "
		"most_common_vals = ARRAY(SELECT DISTINCT v::text FROM t) END",
		ROWS) &&
	    r.n_rows != 2)
		run_fail(c->run, "the statistics do not describe the rows");
}

const struct scenario scenario_statistics = {
    .name = "statistics",
    .claim = "statistics count each row once, and show no value that was "
	     "rolled back",
    .clients = 4,
    .faults_not = CHAOS_APART,
    .think_us = 400000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
