/* Each client repeats one kind of transaction beside REINDEX CONCURRENTLY. They
 * change different rows and there are no faults, so every one must commit,
 * unless a split brings a new leader, which lacks the old one's row locks. */
#include "regress/sim/invariants.h"
#include "regress/sim/scenarios.h"

#define CLIENTS   10u
#define STEPS_MAX 6u

/* By client; client 0 only sets up. */
static const char *const transactions[CLIENTS][STEPS_MAX] = {
    {"REINDEX TABLE CONCURRENTLY parent"}, {"INSERT INTO child (u) VALUES (1)"},
    {"BEGIN", "INSERT INTO child (u) VALUES (2)", "COMMIT"},
    {"BEGIN", "INSERT INTO parent VALUES (0, 0)",
	"INSERT INTO child VALUES (0, 0)", "DELETE FROM child WHERE k = 0",
	"DELETE FROM parent WHERE k = 0", "COMMIT"},
    {"BEGIN", "INSERT INTO deferred VALUES (1, 1)", "COMMIT"},
    {"BEGIN ATOMIC", "INSERT INTO deferred VALUES (2, 2)", "COMMIT"},
    {"BEGIN", "INSERT INTO deferred VALUES (1, 1)",
	"UPDATE parent SET u = u WHERE k = 8", "COMMIT"},
    {"UPDATE parent SET d = 7 - d WHERE k IN (3, 4)"},
    {"BEGIN", "SET CONSTRAINTS ALL DEFERRED",
	"UPDATE parent SET d = 11 - d WHERE k = 5",
	"UPDATE parent SET d = 11 - d WHERE k = 6", "COMMIT"},
    {"BEGIN ATOMIC", "UPDATE parent SET u = -u, d = -d WHERE k = 7", "COMMIT"}};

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
	    "CREATE TABLE parent (k int PRIMARY KEY, u int UNIQUE, d int "
	    "UNIQUE DEFERRABLE);"
	    "CREATE TABLE child (k serial PRIMARY KEY, u int REFERENCES parent "
	    "(u));"
	    "CREATE TABLE deferred (u int REFERENCES parent (u) INITIALLY "
	    "DEFERRED, "
	    "k int REFERENCES parent INITIALLY DEFERRED);"
	    "INSERT INTO parent SELECT g, g, g FROM generate_series(1, 8) g");
}

static uint64_t
elections(const struct client *c)
{
	struct inv_counts counts;

	invariants_counts(c->run->invariants, &counts);
	return counts.elections;
}

static void
work(struct client *c)
{
	const char *const *steps = transactions[c->index - 1];
	struct sim_pg_result r;
	uint64_t started, before = elections(c);

	for (uint32_t i = 0; i < STEPS_MAX && steps[i]; i++) {
		if (!client_query(c, &r, &started, "%s", steps[i])) {
			run_fail(
			    c->run, "client %u could not connect", c->index);
		} else if (r.status != SIM_PG_OK) {
			if (strcmp(r.sqlstate, "40001") != 0 ||
			    elections(c) == before)
				run_fail(c->run, "client %u, %s: %s %s",
				    c->index, steps[i], r.sqlstate,
				    r.message ? r.message : "");
			(void)client_query(c, &r, &started, "ROLLBACK");
			return;
		}
	}
	c->run->acked++;
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT DISTINCT abs(d) FROM parent") &&
	    r.n_rows != 8)
		run_fail(c->run, "%u values remain instead of 8", r.n_rows);
}

const struct scenario scenario_reindex_writers = {
    .name = "reindex_writers",
    .claim = "REINDEX CONCURRENTLY aborts no writer of parents or children",
    .clients = CLIENTS,
    .faults_not = CHAOS_ALL,
    .think_us = 20000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .passes_users = true,
};
