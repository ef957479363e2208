/* One client runs rewrites, index builds and REPAIR CLUSTER, while one node at
 * a time is killed or paused, writers change the rows, and another client
 * sometimes cancels. A task must succeed unless it was cancelled, or the data
 * is wrong for it. */
#include <inttypes.h>

#include "base/metrics.h"
#include "regress/sim/scenarios.h"

#define SECOND   1000000ull
#define ROWS     120u
#define DIRECTOR 1u
#define KILLER   2u
#define WATCHER  3u

struct tasks {
	bool running;   /* the director waits for a statement */
	bool cancelled; /* the watcher may have cancelled that one */
	bool cancelling;
	uint64_t moved; /* the sum of v that the writers have added */
};

static struct tasks *
state_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct tasks);
	return r->state;
}

static unsigned
pick(struct client *c, unsigned n)
{
	return (unsigned)rng_below(&c->rng, n);
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->page_bytes = 256;
}

/* The first and the last row of `twins` are equal. */
static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r,
	    "CREATE TABLE t (id int PRIMARY KEY, k int, u int UNIQUE, v int)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g * 37 %% 1000, g, 0 "
	    "FROM generate_series(1, %u) g",
	    ROWS);
	client_insist(c, &r, "CREATE TABLE twins (k int)");
	client_insist(c, &r,
	    "INSERT INTO twins SELECT g %% %u FROM generate_series(0, %u) g",
	    ROWS, ROWS);
	client_insist(c, &r, "CREATE EXTENSION amcheck");
}

/* ---- faults ---- */

static void
crash_ev(void *arg)
{
	struct fleet_node *n = arg;

	fleet_crash_node(n, n->index % 2, SECOND);
}

static void
strike(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *n = &f->nodes[pick(c, f->conf.nodes)];

	client_sleep(c, SECOND + rng_exp(&c->rng, SECOND));
	if (c->run->phase != RUN_WORK || !state_of(c->run)->running)
		return;
	if (pick(c, 3)) {
		sim_at(f->sim, sim_now(f->sim), crash_ev, n);
	} else {
		sim_pause(n->host, sim_now(f->sim) + 4 * SECOND);
		client_sleep(c, 4 * SECOND);
	}
	do
		client_sleep(c, SECOND / 2);
	while (!fleet_ready(f));
}

static void
watch(struct client *c)
{
	struct tasks *s = state_of(c->run);
	struct sim_pg_result r;
	uint64_t started;

	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	s->cancelling = !pick(c, 6);
	s->cancelled |= s->cancelling;
	if (client_query(c, &r, &started,
		"SELECT %s FROM skaidb.jobs WHERE pid IS NOT NULL",
		s->cancelling ? "skaidb.cancel_job(id)" : "*"))
		client_went_well(c, &r);
	s->cancelling = false;
}

/* ---- writers ---- */

static bool
change(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql))
		return false;
	if (r.status == SIM_PG_UNKNOWN)
		run_fail(c->run, "an unknown outcome with a majority: %s", sql);
	return strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) != 0 &&
	       client_went_well(c, &r);
}

/* A further row has the k of another one for a moment. */
static void
write_rows(struct client *c)
{
	unsigned id = 1 + pick(c, ROWS), own = 1000 + c->index;
	struct sim_pg_result r;

	if (pick(c, 8)) {
		state_of(c->run)->moved += change(
		    c, arena_printf(c->arena,
			   "UPDATE t SET v = v + 1, u = -u WHERE id = %u", id));
	} else if (change(c, arena_printf(c->arena,
				 "INSERT INTO t VALUES (%u, %u, %u, 0)", own,
				 id * 37 % 1000, own))) {
		client_sleep(c, rng_exp(&c->rng, SECOND / 8));
		client_insist(c, &r, "DELETE FROM t WHERE id = %u", own);
	}
}

/* ---- tasks ---- */

static const struct statement {
	const char *sql;
	bool may_fail, must_fail; /* with 23505 */
} statements[] = {
    {.sql = "ALTER TABLE t ALTER v TYPE numeric USING v + 0"},
    {.sql = "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id)"},
    {"ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (k)", true, false},
    {"ALTER TABLE twins ADD PRIMARY KEY (k)", true, true},
    {.sql = "ALTER TABLE t ALTER v TYPE int USING v + 0 * random()"},
    {.sql = "REINDEX INDEX CONCURRENTLY t_u_key"},
    {.sql = "REPAIR CLUSTER"},
};

static void
check_rows(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT id FROM t WHERE id < 1000 AND id = abs(u) "
		"AND k = id * 37 %% 1000") &&
	    r.n_rows != ROWS)
		run_fail(c->run, "the table has %u of its rows", r.n_rows);
}

static void
direct(struct client *c)
{
	const struct statement *x =
	    &statements[pick(c, sizeof statements / sizeof *statements)];
	struct tasks *s = state_of(c->run);
	struct sim_pg_result r;
	uint64_t started;
	bool sent, expected;

	s->cancelled = s->cancelling;
	s->running = true;
	sent = client_query(c, &r, &started, "%s", x->sql);
	s->running = false;
	if (!sent)
		return;
	if (r.status == SIM_PG_OK)
		expected = !x->must_fail;
	else if (strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) == 0)
		expected = x->may_fail;
	else
		expected = s->cancelled;
	if (!expected)
		run_fail(c->run, "%s: %s %s", x->sql, r.sqlstate,
		    r.message ? r.message : "succeeded");
	check_rows(c);
}

static void
work(struct client *c)
{
	if (c->index == DIRECTOR)
		direct(c);
	else if (c->index == KILLER)
		strike(c);
	else if (c->index == WATCHER)
		watch(c);
	else
		write_rows(c);
}

static void
check(struct client *c)
{
	uint64_t moved = state_of(c->run)->moved, sum = 0;
	struct sim_pg_result r;

	check_rows(c);
	if (client_insist(c, &r,
		"SELECT (sum(v) + count(*) - %u)::bigint FROM t", ROWS) &&
	    (!str_number(sim_pg_value(&r, 0, 0), &sum) || sum != moved))
		run_fail(c->run,
		    "the sum is %" PRIu64 "; acknowledged was %" PRIu64, sum,
		    moved);
	client_insist(c, &r, "SELECT bt_index_check('t_u_key')");
	if (client_insist(
		c, &r, "SELECT id FROM skaidb.jobs WHERE pid IS NOT NULL") &&
	    r.n_rows)
		run_fail(c->run, "a task has outlasted its statement");
	if (metric_total(M_NODE_SCRUB_DIFFERENCES) ||
	    metric_total(M_NODE_INDEX_MENDED))
		run_fail(c->run, "REPAIR CLUSTER changed correct data");
}

const struct scenario scenario_tasks = {
    .name = "tasks",
    .claim = "long work outlasts the death of a node, and can be cancelled",
    .clients = 5,
    .faults_not = CHAOS_ALL,
    .think_us = 50000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
