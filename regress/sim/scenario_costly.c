/* One client writes rows that take seconds to index. The others write cheap
 * rows of the same Raft group, read them at consistency ALL, and must not wait.
 */
#include <inttypes.h>

#include "base/sandbox.h"
#include "expr/scalar/fault.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/sim_int.h"

#define COST_US      UINT64_C(4000000)
#define DELAY_MAX_US (COST_US * 3 / 4)
#define SLOW_FACTOR  5u

enum round { CHANGES, FAILOVER, SLOW_FOLLOWER, OVER_LIMIT, ROUNDS };

/* The hook has no argument, and a process makes one run at a time. */
static struct state {
	struct run *run;
	unsigned rounds, rows;
	enum round round;
	struct fleet_node *first; /* to compute in this round: the leader */
	struct fleet_node *second;
	unsigned by_first; /* its computations in this round */
	/* Reads at ALL that begin before this time may wait for a node. */
	uint64_t excused_until_us;
} state;

static struct err *
compute(struct arena *a, struct str what)
{
	struct fleet_node *here = state.run->fleet->nodes;

	(void)what;
	if (!sandbox_is_inside())
		return NULL;
	while (here->host != state.run->sim->current)
		here++;
	if (!state.first)
		state.first = here;
	if (!state.second && here != state.first)
		state.second = here;
	state.by_first += here == state.first;
	engine_mem_spend(state.round == SLOW_FOLLOWER && here == state.second
			     ? SLOW_FACTOR * COST_US
			     : COST_US);
	return state.round == OVER_LIMIT
		   ? ERR(a, ERRCODE_OUT_OF_MEMORY, "out of memory")
		   : NULL;
}

static void
costly_shape(struct fleet_conf *f)
{
	scenario_poison.shape(f);
	f->entry_tables = false; /* gateways would compute those */
	f->ordered = false;      /* the rows stay in one group */
}

static void
costly_setup(struct client *c)
{
	struct sim_pg_result r;

	state = (struct state){.run = c->run};
	ex_fault_hook = compute;
	while (!fleet_catalog_is_grown(c->run->fleet))
		client_sleep(c, 100000);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, cost int)");
	client_insist(c, &r,
	    "CREATE INDEX IF NOT EXISTS i ON t (skaidb_fault('', cost))");
}

/* Returns the time that the statement took. `sqlstate` is empty for success. */
static uint64_t
timed(struct client *c, const char *sqlstate, const char *sql)
{
	uint64_t from_us = sim_now(c->run->sim), started;
	struct sim_pg_result r;

	if (client_query(c, &r, &started, "%s", sql) &&
	    strcmp(r.status == SIM_PG_OK ? "" : r.sqlstate, sqlstate))
		run_fail(c->run, "%s: %s", sql,
		    r.status == SIM_PG_OK ? "no error" : r.message);
	return sim_now(c->run->sim) - from_us;
}

static void
write_costly(struct client *c)
{
	unsigned key = 100 + state.rounds;
	uint64_t us;

	state.round =
	    (enum round)((c->run->opts.seed + state.rounds++) % ROUNDS);
	state.first = state.second = NULL;
	state.by_first = 0;
	if (state.round == SLOW_FOLLOWER)
		state.excused_until_us =
		    sim_now(c->run->sim) + (SLOW_FACTOR + 4) * COST_US;
	timed(c, "", "SET statement_timeout = '30s'");
	us = timed(c, state.round >= OVER_LIMIT ? "53200" : "",
	    arena_printf(c->arena, "INSERT INTO t VALUES (%u, 1)", key));
	state.rows += state.round < OVER_LIMIT;
	if (us > 3 * COST_US)
		run_fail(c->run, "a costly write took %" PRIu64 " us", us);
	if (state.round == OVER_LIMIT && state.by_first > 1)
		run_fail(c->run, "the leader computed a refused row again");
	if (state.round == CHANGES) {
		timed(c, "",
		    arena_printf(
			c->arena, "UPDATE t SET cost = 2 WHERE k = %u", key));
	} else if (state.round == FAILOVER && state.first) {
		state.excused_until_us = sim_now(c->run->sim) + 3 * COST_US;
		fleet_crash_node(state.first, false, COST_US);
	}
}

static void
write_cheap(struct client *c)
{
	uint64_t from_us = sim_now(c->run->sim);
	bool all = c->index == 2;
	uint64_t us;

	if (all && from_us < state.excused_until_us)
		return;
	timed(c, "", all ? "SET skaidb.consistency = 'all'" : "RESET ALL");
	us = timed(c, "",
	    arena_printf(c->arena,
		"INSERT INTO t VALUES (%u, 0) ON CONFLICT (k) DO UPDATE SET "
		"cost = t.cost - 1",
		c->index));
	us += timed(c, "",
	    arena_printf(
		c->arena, "SELECT cost FROM t WHERE k = %u", c->index));
	if (us > DELAY_MAX_US && !(all && from_us < state.excused_until_us))
		run_fail(c->run, "a cheap row waited %" PRIu64 " us", us);
}

static void
costly_work(struct client *c)
{
	if (c->index != 1)
		write_cheap(c);
	else if (sim_now(c->run->sim) >= state.excused_until_us)
		write_costly(c);
}

static void
costly_check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k FROM t WHERE cost > 0") &&
	    r.n_rows != state.rows)
		run_fail(
		    c->run, "the rows are not those that were acknowledged");
}

const struct scenario scenario_costly = {
    .name = "costly",
    .claim = "a row that is costly to index delays only its own write",
    .clients = 3,
    .faults_not = CHAOS_ALL,
    .think_us = 200000,
    .replication = 3,
    .shape = costly_shape,
    .setup = costly_setup,
    .work = costly_work,
    .check = costly_check,
};
