/* Clients insert rows and read n_tup_ins. A reading without a warning is at
 * least every earlier one. Counters are not flushed to disk, so the faults
 * that lose a node's recent writes are off. */
#include "regress/sim/scenarios.h"

#define INSERTED "SELECT pg_stat_get_tuples_inserted('t'::regclass)"

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->nodes = 3;
	f->witness = false;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r, "CREATE TABLE IF NOT EXISTS t (seen bigint)");
}

/* Returns false unless the statement gives a number without a warning. */
static bool
read_number(struct client *c, const char *sql, uint64_t *n)
{
	struct sim_pg_result r;
	uint64_t started;

	return client_query(c, &r, &started, "%s", sql) &&
	       client_went_well(c, &r) && !r.n_notices && r.n_rows &&
	       str_u64(sim_pg_value(&r, 0, 0), n);
}

/* The rows are the earlier readings. */
static void
work(struct client *c)
{
	uint64_t before, now, started;
	struct sim_pg_result r;

	if (!read_number(c, "SELECT coalesce(max(seen), 0) FROM t", &before) ||
	    !read_number(c, INSERTED, &now))
		return;
	if (now < before)
		run_fail(c->run, "a counter has fallen from %u to %u",
		    (unsigned)before, (unsigned)now);
	if (client_query(
		c, &r, &started, "INSERT INTO t VALUES (%u)", (unsigned)now))
		(void)client_went_well(c, &r);
}

static void
check(struct client *c)
{
	uint64_t before, one, after;

	if (read_number(c, INSERTED, &before) &&
	    read_number(c, "INSERT INTO t VALUES (1) RETURNING seen", &one) &&
	    read_number(c, INSERTED, &after) && after <= before)
		run_fail(c->run, "an inserted row was not counted");
}

const struct scenario scenario_counters = {
    .name = "counters",
    .claim = "a cumulative counter never falls without a warning",
    .clients = 3,
    .faults = CHAOS_PARTITION | CHAOS_PAUSE,
    .faults_not = CHAOS_APART | CHAOS_NODE_KILL | CHAOS_NODE_POWER |
		  CHAOS_ALL_POWER | CHAOS_DISK_ERROR | CHAOS_DISK_LOSS |
		  CHAOS_TAKEOVER,
    .think_us = 400000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
