/* A foreign key between two partitioned tables. Parents are inserted, deleted
 * and moved, children are added, and a referenced partition is detached and
 * attached again. */
#include "cluster/feature.h"
#include "regress/sim/scenarios.h"

#define IDS  3u
#define KEYS 3u /* the partition of the last one comes and goes */

static const char *const definitions[] = {
    "CREATE TABLE IF NOT EXISTS p (id int, k int, UNIQUE (id, k)) PARTITION BY "
    "LIST (k)",
    "CREATE TABLE IF NOT EXISTS p0 PARTITION OF p FOR VALUES IN (0)",
    "CREATE TABLE IF NOT EXISTS p1 PARTITION OF p FOR VALUES IN (1)",
    "CREATE TABLE IF NOT EXISTS p2 PARTITION OF p FOR VALUES IN (2)",
    "CREATE TABLE IF NOT EXISTS c (id int, k int, FOREIGN KEY (id, k) "
    "REFERENCES p (id, k) ON UPDATE CASCADE ON DELETE CASCADE) PARTITION BY "
    "LIST (k)",
    "CREATE TABLE IF NOT EXISTS c0 PARTITION OF c FOR VALUES IN (0)",
    "CREATE TABLE IF NOT EXISTS rest PARTITION OF c DEFAULT"};

static const char orphans[] = "SELECT id, k FROM c EXCEPT SELECT id, k FROM p";

static void
shape(struct fleet_conf *f)
{
	/* Where DETACH waits for a table's users, a late writer is rare. */
	f->level = f->level ? CL_FEATURE_TABLE_USERS - 1 : 0;
}

static void
shape_newest(struct fleet_conf *f)
{
	f->level = 0;
}

static void
setup(struct client *c)
{
	const char *const *end =
	    definitions + sizeof definitions / sizeof *definitions;
	const char *const *sql = definitions;
	struct sim_pg_result r;

	while (sql < end && client_insist(c, &r, "%s", *sql))
		sql++;
}

static const char *
next_write(struct client *c)
{
	unsigned id = (unsigned)rng_below(&c->rng, IDS);
	unsigned k = (unsigned)rng_below(&c->rng, KEYS);

	switch (rng_below(&c->rng, 8)) {
	case 0:
		return arena_printf(
		    c->arena, "DELETE FROM p WHERE id = %u AND k = %u", id, k);
	case 1:
		return arena_printf(c->arena,
		    "UPDATE p SET k = %u WHERE id = %u AND k = %u",
		    (k + 1) % KEYS, id, k);
	case 2:
	case 3:
		return arena_printf(
		    c->arena, "INSERT INTO p VALUES (%u, %u)", id, k);
	default:
		return arena_printf(
		    c->arena, "INSERT INTO c VALUES (%u, %u)", id, k);
	}
}

/* Constraints refuse many of the statements, and p2 may be in either state. */
static void
attempt(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", sql) &&
	    strncmp(r.sqlstate, "23", 2) != 0 &&
	    strcmp(r.sqlstate, "42809") != 0 &&
	    strcmp(r.sqlstate, "42P01") != 0)
		client_expect_fair(c, &r);
}

static void
expect_none(struct client *c, const struct sim_pg_result *r)
{
	if (r->n_rows)
		run_fail(c->run, "child (%.*s, %.*s) has no parent",
		    STR_FMT(sim_pg_value(r, 0, 0)),
		    STR_FMT(sim_pg_value(r, 0, 1)));
}

static void
work_with(struct client *c, const char *detach)
{
	struct sim_pg_result r;
	uint64_t started;

	if (c->index > 2) {
		attempt(c, next_write(c));
		return;
	}
	if (c->index == 1) {
		attempt(
		    c, "ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)");
		client_sleep(c, rng_exp(&c->rng, 1000000));
		attempt(c, "DELETE FROM c WHERE k = 2");
		attempt(c, detach);
	}
	if (client_query(c, &r, &started, "%s", orphans) &&
	    client_went_well(c, &r))
		expect_none(c, &r);
}

static void
work(struct client *c)
{
	work_with(c, "ALTER TABLE p DETACH PARTITION p2");
}

/* A reader prolongs the pending state. The next DETACH completes one that a
 * fault has interrupted. */
static void
work_concurrently(struct client *c)
{
	if (c->index != 3) {
		work_with(c, "ALTER TABLE p DETACH PARTITION p2 CONCURRENTLY");
		return;
	}
	attempt(c, "BEGIN; SELECT FROM p; SELECT pg_sleep(0.5)");
	attempt(c, "ROLLBACK");
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "%s", orphans))
		expect_none(c, &r);
}

const struct scenario scenario_referenced = {
    .name = "referenced",
    .claim = "no child loses its parent in a partitioned table",
    .clients = 8,
    .faults_not = CHAOS_APART,
    .think_us = 80000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

const struct scenario scenario_pending_detach = {
    .name = "pending_detach",
    .claim = "no child gets a parent in a partition whose detach is pending",
    .clients = 8,
    .faults_not = CHAOS_APART,
    .think_us = 80000,
    .shape = shape_newest,
    .setup = setup,
    .work = work_concurrently,
    .check = check,
    .apart = true,
};
