/* Parents and children come and go, and deferrable values are exchanged, while
 * REINDEX CONCURRENTLY replaces the indexes that enforce their constraints. */
#include "regress/sim/scenarios.h"

#define KEYS 6u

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
	    "CREATE TABLE IF NOT EXISTS parent (k int PRIMARY KEY, u int "
	    "UNIQUE, d int UNIQUE DEFERRABLE)");
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS child (k int PRIMARY KEY, u int "
	    "REFERENCES parent (u))");
}

static const char violations[] =
    "SELECT 1 FROM child WHERE u NOT IN (SELECT u + 0 FROM parent) "
    "UNION ALL SELECT 1 FROM parent "
    "HAVING count(*) > least(count(DISTINCT u + 0), count(DISTINCT d + 0))";

static const char *
choose(struct client *c)
{
	unsigned k = (unsigned)rng_below(&c->rng, KEYS);
	unsigned v = (unsigned)rng_below(&c->rng, KEYS);

	if (c->index == 1)
		return "REINDEX TABLE CONCURRENTLY parent";
	switch (rng_below(&c->rng, 6)) {
	case 0:
		return arena_printf(c->arena,
		    "INSERT INTO parent VALUES (%u, %u, %u)", k, v, v);
	case 1:
		return arena_printf(
		    c->arena, "DELETE FROM parent WHERE k = %u", k);
	case 2:
		return arena_printf(
		    c->arena, "INSERT INTO child VALUES (%u, %u)", k, v);
	case 3:
		return arena_printf(
		    c->arena, "DELETE FROM child WHERE k = %u", k);
	case 4:
		return arena_printf(
		    c->arena, "UPDATE parent SET d = (d + 1) %% %u", KEYS);
	default:
		return violations;
	}
}

/* A write may violate a constraint, and a delayed undo may end a build. */
static void
work(struct client *c)
{
	const char *sql = choose(c);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", sql) &&
	    strncmp(r.sqlstate, "23", 2) != 0 &&
	    strcmp(r.sqlstate, "42704") != 0 && client_went_well(c, &r) &&
	    r.n_rows)
		run_fail(c->run, "a constraint was violated");
}

/* An entry that has outlived its row would make the last statement fail. */
static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "%s", violations) && r.n_rows)
		run_fail(c->run, "a constraint is violated");
	client_insist(c, &r,
	    "DELETE FROM child; DELETE FROM parent; INSERT INTO parent SELECT "
	    "g, g, g FROM generate_series(0, %u) g",
	    KEYS);
}

const struct scenario scenario_reindex = {
    .name = "reindex",
    .claim = "constraints hold while their indexes are replaced",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 60000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
