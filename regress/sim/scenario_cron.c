/* Jobs of pg_cron insert a row in each run, while their launcher is killed,
 * frozen or cut off. */
#include "gateway/cron/launcher.h"
#include "regress/sim/net_sim.h"
#include "regress/sim/scenarios.h"

#define SECOND 1000000ull

/* Each run counts its job's rows, and later inserts that number. So two runs
 * that overlap and both commit store the same number. */
static const char tables[] =
    "CREATE TABLE IF NOT EXISTS tick (job int, n bigint); "
    "CREATE OR REPLACE PROCEDURE count_slowly(id int, seconds float8) LANGUAGE "
    "plpgsql AS $$ DECLARE seen bigint := (SELECT count(*) FROM tick WHERE job "
    "= id); BEGIN PERFORM pg_sleep(seconds); INSERT INTO tick VALUES (id, "
    "seen); END $$";

static const struct {
	unsigned period_s;
	const char *command;
} jobs[] = {{2, "CALL count_slowly(1, 1.5)"}, {3, "CALL count_slowly(2, 4)"},
    {5, "INSERT INTO tick SELECT 3, count(*) + length(pg_sleep(2)::text) FROM "
	"tick WHERE job = 3"},
    {30, "CALL count_slowly(4, 0)"}};
#define N_JOBS (sizeof jobs / sizeof *jobs)

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = true;
}

static void
start_launcher(void *arg, struct fleet_gateway *g)
{
	(void)arg;
	gw_cron_start(g->worker);
}

static void
setup(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;

	f->gateway_started = start_launcher;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		fleet_crash_gateway(&f->gateways[i], false, 0);
	client_leave(c);
	client_insist(c, &r, "%s", tables);
	client_insist(c, &r, "CREATE EXTENSION IF NOT EXISTS pg_cron");
	for (size_t i = 0; i < N_JOBS; i++)
		client_insist(c, &r,
		    "SELECT cron.schedule('%zu', '%u seconds', '%s')", i + 1,
		    jobs[i].period_s, jobs[i].command);
}

static bool
leaves(void *host, struct sim_host *from, struct sim_host *to)
{
	(void)to;
	return from == host;
}

static void
set_firewall(
    const struct fleet *f, struct sim_host *host, enum sim_firewall how)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		sim_net_firewall(host, f->nodes[i].host, how);
}

/* A paused launcher cancels its runs as it wakes. Only the term stops a commit
 * that is already on a stalled connection. */
static void
freeze(struct client *c)
{
	const struct fleet *f = c->run->fleet;
	struct sim_host *host =
	    f->gateways[rng_below(&c->rng, f->conf.gateways)].host;
	/* Long enough for the launcher's lease to expire. */
	const uint64_t us = rng_between(&c->rng, 15 * SECOND, 20 * SECOND);

	client_sleep(c, rng_between(&c->rng, SECOND, 4 * SECOND));
	if (rng_below(&c->rng, 2))
		sim_pause(host, sim_now(c->run->sim) + us);
	else
		sim_net_stall_where(c->run->sim, us, leaves, host);
	set_firewall(f, host, SIM_FIREWALL_NEW);
	client_sleep(c, us);
	set_firewall(f, host, SIM_FIREWALL_OFF);
}

static void
watch(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(
		c, &r, &started, "SELECT count(*) FROM cron.job_run_details") &&
	    r.status == SIM_PG_OK)
		c->run->acked++;
}

static void
freeze_work(struct client *c)
{
	(c->index == 1 ? freeze : watch)(c);
}

static void
await(struct client *c, const char *condition, const char *failure)
{
	struct sim_pg_result r;

	for (int i = 0; i < 60; i++) {
		if (!client_insist(c, &r, "SELECT %s", condition) ||
		    str_eq(sim_pg_value(&r, 0, 0), STR("t")))
			return;
		client_sleep(c, SECOND);
	}
	run_fail(c->run, "%s", failure);
}

static void
expect_none(struct client *c, const char *query, const char *failure)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "%s", query) && r.n_rows)
		run_fail(c->run, "job %.*s: %s",
		    STR_FMT(sim_pg_value(&r, 0, 0)), failure);
}

#define RUNS "cron.job_run_details JOIN cron.job j USING (jobid)"

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (!client_insist(c, &r,
		"UPDATE cron.job SET active = true RETURNING (SELECT "
		"coalesce(max(runid), 0) FROM cron.job_run_details)"))
		return;
	await(c,
	    arena_printf(c->arena,
		"count(DISTINCT jobid) = %zu FROM cron.job_run_details WHERE "
		"status = 'succeeded' AND runid > %.*s",
		N_JOBS, STR_FMT(sim_pg_value(&r, 0, 0))),
	    "the jobs have not resumed");
	client_insist(c, &r, "UPDATE cron.job SET active = false");
	await(c,
	    "NOT EXISTS (SELECT FROM cron.job_run_details WHERE status = "
	    "'running')",
	    "a run has no end");
	expect_none(c,
	    "SELECT job FROM tick GROUP BY job, n HAVING count(*) > 1",
	    "two runs have overlapped, and both have committed");
	expect_none(c,
	    "SELECT jobname FROM " RUNS " GROUP BY jobname HAVING (SELECT "
	    "count(*) FROM tick WHERE job = jobname::int) NOT BETWEEN count(*) "
	    "FILTER (WHERE status = 'succeeded') AND count(*)",
	    "its rows do not match its recorded runs");
	if (c->run->opts.scenario->faults_not == CHAOS_ALL)
		expect_none(c,
		    "SELECT jobname FROM " RUNS " WHERE jobname = '4' GROUP BY "
		    "jobname, floor(extract(epoch FROM start_time) / 30) "
		    "HAVING count(*) > 1",
		    "a due time has two runs");
}

#define CRON_SCENARIO                                                          \
	.clients = 2, .gateways = 3, .think_us = SECOND, .shape = shape,       \
	.setup = setup, .check = check, .apart = true

const struct scenario scenario_cron = {
    .name = "cron",
    .claim = "runs of a job that overlap do not both commit, and each one ends",
    .faults = CHAOS_GATEWAY_KILL,
    .faults_not = CHAOS_APART,
    .work = watch,
    CRON_SCENARIO,
};

const struct scenario scenario_cron_freeze = {
    .name = "cron_freeze",
    .claim = "a due time has one run, although its launcher is frozen",
    .faults_not = CHAOS_ALL,
    .work = freeze_work,
    CRON_SCENARIO,
};
