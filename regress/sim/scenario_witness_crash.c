/* A witness crashes just after it has reported that it is consistent again, and
 * all other nodes are lost. The cluster is idle, so no other write flushes the
 * witness's disk. A new cluster must start from that disk, with every row. */
#include "regress/sim/mirrored.h"
#include "regress/sim/scenarios.h"
#include "storage/raft/group.h"

#define ROWS    20u
#define POLL_US 200u

static void
shape(struct fleet_conf *f)
{
	f->witness = true;
	f->nodes++;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int)"))
		client_insist(c, &r,
		    "INSERT INTO t SELECT generate_series(1, %u), 0 "
		    "ON CONFLICT DO NOTHING",
		    ROWS);
}

/* Waits until the witness is consistent as of a time after `ms`, and has been
 * possibly inconsistent at least `doubts` times. */
static const struct st_node *
await_witness(struct client *c, uint64_t ms, uint64_t doubts)
{
	const struct st_node *n;

	while (!(n = mirrored_whole(c->run)) || n->mirrored.doubts < doubts ||
	       CL_STAMP_MS(n->mirrored.upto) <= ms)
		client_sleep(c, POLL_US);
	return n;
}

/* A new index marks the witness as possibly inconsistent, on its disk. */
static void
work(struct client *c)
{
	uint64_t ms = sim_wall_us(c->run->sim) / 1000;
	uint64_t doubts = await_witness(c, ms, 0)->mirrored.doubts;
	struct sim_pg_result r;

	if (client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)")) {
		(void)await_witness(c, ms, doubts + 1);
		fleet_rebuild(c->run->fleet);
	}
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000000);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k FROM t WHERE v = 0") &&
	    r.n_rows != ROWS)
		run_fail(c->run, "the new cluster has %u of %u rows", r.n_rows,
		    ROWS);
}

const struct scenario scenario_witness_crash = {
    .name = "witness_crash",
    .claim = "the state that a witness has reported survives its crash",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
