/* One client sends statements whose function ends the process that calls it,
 * and between them kills nodes in the ordinary way. The other clients call the
 * same function harmlessly, and must notice nothing. */
#include "base/crash.h"
#include "base/sandbox.h"
#include "expr/scalar/fault.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/sim_int.h"

#define ROWS    50u
#define DOWN_US 6000000u

/* The hook has no argument, and a process makes one run at a time. */
static struct run *run;
static unsigned rounds;

static struct err *
crash(struct arena *a, struct str what)
{
	struct fleet_node *here = NULL;
	bool others_up = true;

	if (sandbox_is_inside())
		return crash_error(a, 0);
	for (uint32_t i = 0; i < run->fleet->conf.nodes; i++) {
		struct fleet_node *n = &run->fleet->nodes[i];

		if (n->host == run->sim->current)
			here = n;
		else
			others_up &= sim_host_up(n->host);
	}
	if (str_eq(what, STR("index"))) {
		if (here)
			run_fail(run, "an index expression has ended a node");
	} else if (!here || !others_up) {
		run_fail(run, "a request has ended %s",
		    here ? "a second node" : "its gateway");
	} else {
		fleet_crash_node(here, false, DOWN_US);
	}
	return NULL;
}

static void
poison_shape(struct fleet_conf *f)
{
	f->no_shortcuts = false; /* the nodes have to run the function */
	f->nodes = 3;
	f->level = 0;
	f->leader_lease_us = 600000;
	f->beat_us = 100000;
	f->min_groups = 1;
	f->split_bytes = 0;
}

static void
poison_setup(struct client *c)
{
	struct sim_pg_result r;

	run = c->run;
	rounds = 0;
	ex_fault_hook = crash;
	if (!ex_n_fault_functions)
		run_fail(run, "this build has no skaidb_fault()");
	while (!fleet_catalog_is_grown(run->fleet))
		client_sleep(c, 100000);
	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, bad int, "
		"v int)"))
		client_insist(c, &r,
		    "INSERT INTO t SELECT g, (g = 7)::int, 0 FROM "
		    "generate_series(1, %u) g ON CONFLICT DO NOTHING",
		    ROWS);
}

/* `sqlstate` is NULL for success. */
static void
expect(struct client *c, const char *sqlstate, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql))
		return;
	if (r.status == SIM_PG_OK ? sqlstate != NULL
				  : !sqlstate || strcmp(r.sqlstate, sqlstate))
		run_fail(run, "%s: %s", sql,
		    r.status == SIM_PG_OK ? "no error" : r.message);
}

/* Only the local entries have failed. An entry table that was ready before the
 * insert has the row. */
static void
expect_failed_index(struct client *c)
{
	static const char sql[] =
	    "SELECT * FROM i WHERE skaidb_fault('index', k) = 1";
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql))
		return;
	if (r.status == SIM_PG_OK
		? !run->fleet->conf.entry_tables || r.n_rows != 1
		: strcmp(r.sqlstate, "55000") != 0)
		run_fail(run, "%s: %s", sql,
		    r.status == SIM_PG_OK ? "no error" : r.message);
}

static void
poison_indexes(struct client *c)
{
	expect(c, "XX000", "CREATE INDEX ON t (skaidb_fault('index', bad))");
	expect(c, NULL, "CREATE TABLE i (k int PRIMARY KEY)");
	expect(c, NULL, "CREATE INDEX ON i (skaidb_fault('index', k))");
	expect(c, NULL, "INSERT INTO i VALUES (0), (1)");
	expect_failed_index(c);
	/* The index may be about to get an entry table. */
	if (run->fleet->conf.entry_tables)
		client_sleep(c, 2000000);
	expect(c, NULL, "DROP TABLE i");
}

static void
do_harm(struct client *c)
{
	static const char *const requests[] = {
	    "SELECT k FROM t WHERE skaidb_fault('request', bad) = 1",
	    "SELECT sum(skaidb_fault('request', bad)) FROM t",
	    "UPDATE t SET v = skaidb_fault('request', bad) WHERE k = 7"};
	uint64_t kind = (run->opts.seed + rounds) % 5;

	if (!fleet_ready(run->fleet))
		return;
	rounds++;
	client_sleep(c, 1000000);
	if (kind == 3)
		poison_indexes(c);
	else if (kind == 4)
		fleet_crash_node(
		    &run->fleet
			 ->nodes[rng_below(&c->rng, run->fleet->conf.nodes)],
		    false, 0);
	else
		for (int i = 0; i < 2; i++)
			expect(c, "XX000", requests[kind]);
	/* The function is suspected now, and the bad row joins a batch. */
	if (kind < 3 && !run->fleet->conf.ordered)
		expect(c, NULL,
		    "SELECT k FROM t WHERE skaidb_fault('request', bad) = 0 "
		    "ORDER BY k LIMIT 6");
}

static void
poison_work(struct client *c)
{
	if (c->index == 1)
		do_harm(c);
	else if (c->index == 2)
		expect(
		    c, NULL, "SELECT sum(skaidb_fault('request', v)) FROM t");
	else
		expect(c, NULL,
		    "UPDATE t SET v = skaidb_fault('request', v) WHERE k = 7");
}

static void
poison_check(struct client *c)
{
	struct sim_pg_result r;

	if (!rounds)
		run_fail(run, "no harm was tried");
	if (client_insist(c, &r, "SELECT k FROM t WHERE v = 0") &&
	    r.n_rows != ROWS)
		run_fail(run, "a statement that failed has changed a row");
}

const struct scenario scenario_poison = {
    .name = "poison",
    .claim = "a function that crashes ends one node at most",
    .clients = 3,
    .faults_not = CHAOS_ALL,
    .think_us = 50000,
    .replication = 3,
    .shape = poison_shape,
    .setup = poison_setup,
    .work = poison_work,
    .check = poison_check,
};

/* ---- a scan that meets a bad row at every leader ---- */

static void
scan_shape(struct fleet_conf *f)
{
	poison_shape(f);
	f->slots = f->min_groups = 8;
}

static void
scan_work(struct client *c)
{
	static const char *const scans[] = {
	    "SELECT k FROM t WHERE skaidb_fault('request', k) = 1",
	    "SELECT sum(skaidb_fault('request', k)) FROM t",
	    "SELECT k FROM t ORDER BY skaidb_fault('request', k) LIMIT 1"};

	if (c->index != 1)
		poison_work(c);
	else if (fleet_ready(run->fleet))
		expect(c, "XX000", scans[(run->opts.seed + rounds++) % 3]);
}

const struct scenario scenario_poison_scan = {
    .name = "poison_scan",
    .claim = "a scan that crashes at every leader leaves the quorum",
    .clients = 3,
    .faults_not = CHAOS_ALL,
    .think_us = 50000,
    .replication = 3,
    .shape = scan_shape,
    .setup = poison_setup,
    .work = scan_work,
    .check = poison_check,
};
