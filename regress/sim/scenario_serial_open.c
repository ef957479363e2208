/* SERIALIZABLE over an open table whose columns are still to come.  Each second
 * is a turn, and whoever finds no row of it adds one: so there is one at most.
 * A row says its turn in an old column or by having a new one, of which other
 * gateways hear late, and which those who race may both bring along. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define TURN_US 1000000u
#define TURNS   200u /* then the columns are used again */

static void
open_setup(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS o (PRIMARY KEY (id))");
}

static bool
step(struct client *c, uint64_t connection, struct sim_pg_result *r,
    const char *sql)
{
	return client_in_block(c, connection, r, sql) && client_went_well(c, r);
}

static bool
take_turn(struct client *c, uint64_t turn)
{
	const char *own = arena_printf(c->arena, "c%" PRIu64, turn);
	const char *look = arena_printf(c->arena,
	    "SELECT id FROM o WHERE %s > 0 OR old = %" PRIu64, own, turn);
	const char *add = arena_printf(c->arena,
	    "INSERT INTO o (id, turn, %s) VALUES (%" PRIu64 ", %" PRIu64
	    ", %" PRIu64 ")",
	    rng_below(&c->rng, 2) ? own : "old", client_value(c), turn, turn);
	uint64_t connection = c->connects;
	struct sim_pg_result r;

	return step(c, connection, &r, "BEGIN ISOLATION LEVEL SERIALIZABLE") &&
	       step(c, connection, &r, look) &&
	       (r.n_rows || step(c, connection, &r, add)) &&
	       step(c, connection, &r, "COMMIT");
}

/* All begin at about the same moment. */
static void
open_work(struct client *c)
{
	client_sleep(c, TURN_US - run_now(c->run) % TURN_US +
			    rng_below(&c->rng, TURN_US / 20));
	if (client_connect(c) &&
	    !take_turn(c, 1 + run_now(c->run) / TURN_US % TURNS))
		client_leave(c);
}

static void
open_check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT turn FROM o GROUP BY turn HAVING count(*) > 1") &&
	    r.n_rows)
		run_fail(c->run, "turn %.*s was taken twice",
		    STR_FMT(sim_pg_value(&r, 0, 0)));
}

const struct scenario scenario_serial_open = {
    .name = "serial_open",
    .claim = "who found a column empty notices the first row that has it",
    .clients = 3,
    .faults_not = CHAOS_APART,
    .think_us = 40000,
    .upgrades = true,
    .setup = open_setup,
    .work = open_work,
    .check = open_check,
};
