/* Rows change the signs of their values and keys while a unique index is built
 * and dropped repeatedly. No two rows ever share a value, so 23505 shows an
 * entry that has outlived its value. Row 0 never changes, so an old snapshot
 * must be able to update it. */
#include "regress/sim/scenarios.h"

#define ROWS 8u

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
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int, w int)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g FROM generate_series(0, %u) g ON "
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
		client_expect_fair(c, &r);
}

static void
write_late(struct client *c)
{
	struct sim_pg_result r;
	uint64_t connection;

	if (!client_connect(c))
		return;
	connection = c->connects;
	if (client_in_block(c, connection, &r,
		"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t") &&
	    client_went_well(c, &r)) {
		client_sleep(c, rng_below(&c->rng, 1000000));
		if (client_in_block(
			c, connection, &r, "UPDATE t SET v = 99 WHERE k = 0") &&
		    r.status == SIM_PG_ERROR &&
		    strstr(r.message, "concurrent update"))
			run_fail(c->run,
			    "an unchanged row conflicts with a snapshot");
	}
	client_leave(c);
}

static void
work(struct client *c)
{
	static const char *const sets[] = {
	    "v = -v", "v = -v", "k = -k", "w = 1"};
	unsigned k = 1 + (unsigned)rng_below(&c->rng, ROWS);

	if (c->index == 1) {
		run_statement(c, "DROP INDEX CONCURRENTLY IF EXISTS i");
		run_statement(c, "CREATE UNIQUE INDEX CONCURRENTLY IF NOT "
				 "EXISTS i ON t (v)");
		run_statement(c, "UPDATE t SET v = -v WHERE k <> 0");
	} else if (c->index == 2) {
		write_late(c);
	} else {
		run_statement(c, arena_printf(c->arena,
				     "UPDATE t SET %s WHERE k IN (%u, -%u)",
				     sets[rng_below(&c->rng, 4)], k, k));
	}
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r, "UPDATE t SET v = -v");
	for (unsigned v = 0; v <= ROWS; v++)
		if (client_insist(
			c, &r, "SELECT k FROM t WHERE v IN (%u, -%u)", v, v) &&
		    r.n_rows != 1)
			run_fail(c->run, "%u rows have value %u", r.n_rows, v);
}

const struct scenario scenario_backfill = {
    .name = "backfill",
    .claim =
	"a unique backfill leaves no stale entry, and aborts no old snapshot",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
