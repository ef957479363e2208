/* A migration renames a table, copies it into a new one and drops it, all in
 * one transaction, beside inserts that span several Raft groups. In
 * `swap_locked` it copies first, and only LOCK TABLE holds up the inserts. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

/* All clients start together at this interval, so that they race. */
#define ROUND_US 400000u

struct acked {
	uint64_t id;
	struct acked *older;
};

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->nodes = 5;
	f->min_groups = 8;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS t (id bigint PRIMARY KEY)");
	(void)client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS u (id bigint PRIMARY KEY)");
}

/* BEGIN ATOMIC takes no row locks for which the migration would wait. The rows
 * of u let other groups delay the commit after the row of t is prepared. */
static void
insert(struct client *c)
{
	uint64_t id = client_value(c), started;
	struct sim_pg_result r;
	struct acked *row;

	if (!client_query(c, &r, &started,
		"BEGIN ATOMIC; INSERT INTO u VALUES (%" PRIu64 "), (-%" PRIu64
		"); "
		"INSERT INTO t VALUES (%" PRIu64 "); COMMIT",
		id, id, id))
		return;
	if (!client_went_well(c, &r)) {
		client_leave(c);
		return;
	}
	row = NEW(sim_arena(c->run->sim), struct acked);
	*row = (struct acked){id, c->run->state};
	c->run->state = row;
}

static void
migrate(struct client *c)
{
	static const char *const copies[] = {
	    "CREATE TABLE t (LIKE old INCLUDING ALL); INSERT INTO t TABLE old",
	    "CREATE TABLE t AS TABLE old"};
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"ALTER TABLE t RENAME TO old; %s; DROP TABLE old",
		copies[!rng_below(&c->rng, 30)]))
		client_expect_fair(c, &r);
}

static void
work(struct client *c)
{
	client_sleep(c, ROUND_US - sim_now(c->run->sim) % ROUND_US);
	(c->index == 1 ? migrate : insert)(c);
}

/* The pause lets faults strike between the copy and the schema change. An
 * earlier migration whose client has gone may create `old` after the DROP. */
static void
migrate_locked(struct client *c)
{
	static const char *const swaps[] = {
	    "DROP TABLE t; ALTER TABLE copy RENAME TO t",
	    "TRUNCATE t; INSERT INTO t TABLE copy; DROP TABLE copy",
	    "DELETE FROM t; INSERT INTO t TABLE copy; DROP TABLE copy",
	    "ALTER TABLE t RENAME TO old; ALTER TABLE copy RENAME TO t"};
	const char *mode = rng_below(&c->rng, 2) ? "SHARE" : "ACCESS EXCLUSIVE";
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"BEGIN; DROP TABLE IF EXISTS old; LOCK t IN %s MODE; "
		"CREATE TABLE copy (id bigint PRIMARY KEY); "
		"INSERT INTO copy TABLE t; SELECT pg_sleep(1); %s; COMMIT",
		mode, swaps[rng_below(&c->rng, 4)]) &&
	    strcmp(r.sqlstate, "08006") != 0 &&
	    strcmp(r.sqlstate, "42P07") != 0)
		(void)client_went_well(c, &r);
	client_leave(c);
}

/* The client copies the rows itself, with a query at CONSISTENCY ONE. */
static void
migrate_by_client(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"BEGIN; SET LOCAL skaidb.consistency = one; LOCK t IN SHARE "
		"MODE; "
		"SELECT coalesce(array_agg(id), '{}') FROM t") &&
	    r.status == SIM_PG_OK && r.n_rows == 1) {
		const char *ids = arena_cstr(c->arena, sim_pg_value(&r, 0, 0));

		/* SAVEPOINT fails if the block was lost with its connection. */
		(void)client_query(c, &r, &started,
		    "SAVEPOINT s; SELECT pg_sleep(1); TRUNCATE t; "
		    "INSERT INTO t SELECT unnest('%s'::bigint[]); COMMIT",
		    ids);
	}
	client_leave(c);
}

static void
work_one(struct client *c)
{
	client_sleep(c, ROUND_US - sim_now(c->run->sim) % ROUND_US);
	(c->index == 1 ? migrate_by_client : insert)(c);
}

static void
work_locked(struct client *c)
{
	client_sleep(c, ROUND_US - sim_now(c->run->sim) % ROUND_US);
	(c->index == 1 ? migrate_locked : insert)(c);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;
	const uint64_t *seen;

	if (!client_insist(c, &r, "SELECT id FROM t"))
		return;
	seen = client_seen(c, &r);
	for (const struct acked *row = c->run->state; row; row = row->older)
		if (!client_saw(seen, r.n_rows, row->id))
			run_fail(c->run, "row %" PRIu64 " is lost", row->id);
}

const struct scenario scenario_swap = {
    .name = "swap",
    .claim = "a migration that replaces a table copies every acknowledged row",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .faults = CHAOS_LATENCY | CHAOS_DISK_SLOW,
    .think_us = 1000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
    .passes_users = true,
};

const struct scenario scenario_swap_locked = {
    .name = "swap_locked",
    .claim = "a migration under LOCK TABLE copies every acknowledged row",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .faults = CHAOS_BREAK | CHAOS_ONE_WAY | CHAOS_NODE_KILL,
    .think_us = 1000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work_locked,
    .check = check,
    .apart = true,
    .passes_users = true,
};

const struct scenario scenario_swap_one = {
    .name = "swap_one",
    .claim = "CONSISTENCY ONE under LOCK TABLE misses no acknowledged row",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .faults = CHAOS_BREAK | CHAOS_ONE_WAY | CHAOS_NODE_KILL,
    .think_us = 1000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work_one,
    .check = check,
    .apart = true,
    .passes_users = true,
};
