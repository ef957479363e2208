/* One node at a time dies, or has a clock that is wrong by up to an hour, and
 * nothing else happens: a majority of every group is well all the time, so
 * every statement succeeds, soon, and nobody is told that an outcome is unknown
 * (CONSENSUS 3: asked again at the next leader). */
#include <inttypes.h>

#include "regress/sim/rows.h"
#include "regress/sim/scenarios.h"

#define SECOND 1000000ull
/* A lease, an election, a clock bound that runs ahead, and what a gateway waits
 * before it asks somebody else. */
#define LIMIT_US (6 * SECOND)

struct failover {
	uint64_t acked, worst_us;
};

static struct failover *
failover_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct failover);
	return r->state;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)failover_of(c->run);
	if (client_insist(
		c, &r, "CREATE TABLE f (k bigint PRIMARY KEY, n bigint)"))
		(void)client_insist(c, &r,
		    "INSERT INTO f (k, n) VALUES (0, 0), (1, 0), (2, 0), "
		    "(3, 0), (4, 0), (5, 0), (6, 0), (7, 0)");
}

static void
crash_ev(void *arg)
{
	struct fleet_node *n = arg;
	struct sim *s = n->fleet->sim;

	fleet_crash_node(
	    n, n->index % 2, 2 * SECOND + sim_now(s) % (3 * SECOND));
}

static void
mislead(struct client *c, struct fleet_node *n)
{
	static const uint64_t most[] = {
	    2 * SECOND, 400 * SECOND, 3600 * SECOND};
	int64_t us = (int64_t)rng_below(&c->rng, most[rng_below(&c->rng, 3)]);

	sim_clock_skew(n->host, rng_below(&c->rng, 3) ? us : -us);
	client_sleep(c, 2 * SECOND + rng_below(&c->rng, 8 * SECOND));
	sim_clock_skew(n->host, 0);
	/* Until all gateways believe it again. */
	client_sleep(c, 4 * SECOND);
}

/* The next one is hit only when the last one is well again. */
static void
destroy(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *n = &f->nodes[rng_below(&c->rng, f->conf.nodes)];

	client_sleep(c, 3 * SECOND + rng_below(&c->rng, 4 * SECOND));
	if (c->run->phase != RUN_WORK)
		return;
	if (rng_below(&c->rng, 2)) {
		mislead(c, n);
		return;
	}
	sim_at(f->sim, sim_now(f->sim), crash_ev, n);
	do
		client_sleep(c, SECOND / 2);
	while (!fleet_ready(f));
}

/* Increments that many rows in one transaction, by one statement each. */
static void
increment(struct client *c, uint64_t first, unsigned rows, uint64_t limit_us)
{
	struct failover *s = failover_of(c->run);
	struct sim_pg_result r;
	uint64_t started, took;
	struct buf sql;

	buf_init(&sql, c->arena);
	for (uint64_t k = first; k < first + rows; k++)
		buf_printf(
		    &sql, "UPDATE f SET n = n + 1 WHERE k = %" PRIu64 ";", k);
	if (!client_query(c, &r, &started, "%s", buf_cstr(&sql)))
		return;
	took = sim_now(c->run->sim) - started;
	if (took > s->worst_us)
		s->worst_us = took;
	/* A crash can take the row locks of the earlier statements. */
	if ((r.status != SIM_PG_OK || r.count != 1) &&
	    !(rows > 1 && strcmp(r.sqlstate, "40001") == 0))
		run_fail(c->run,
		    "with a majority alive a statement ends with %s: %s",
		    r.sqlstate, r.message ? r.message : "");
	else if (took > limit_us)
		run_fail(
		    c->run, "a statement took %.3f s", (double)took / SECOND);
	s->acked += r.status == SIM_PG_OK ? rows : 0;
}

static void
work(struct client *c)
{
	if (c->index == 1)
		destroy(c);
	else
		increment(c, rng_below(&c->rng, 8), 1, LIMIT_US);
}

static void
check(struct client *c)
{
	struct failover *s = failover_of(c->run);
	struct sim_pg_result r;
	uint64_t sum = 0, n;

	if (!client_insist(c, &r, "SELECT n FROM f"))
		return;
	for (uint32_t i = 0; i < r.n_rows; i++) {
		(void)str_number(sim_pg_value(&r, i, 0), &n);
		sum += n;
	}
	if (sum != s->acked)
		run_fail(c->run,
		    "the sum is %" PRIu64 ", acknowledged were %" PRIu64, sum,
		    s->acked);
	sim_trace(c->run->sim, "run", "the slowest statement took %.3f s",
	    (double)s->worst_us / SECOND);
}

const struct scenario scenario_failover = {
    .name = "failover",
    .claim = "while a majority lives every statement succeeds, soon",
    .clients = 5,
    .faults_not = CHAOS_ALL,
    .think_us = 30000,
    .replication = 3,
    .setup = setup,
    .work = work,
    .check = check,
};

/* ---- a kill every few seconds, on busy machines ---- */

#define WIDE_ROWS     8u
#define WIDE_LIMIT_US (3 * SECOND)

static void
wide_shape(struct fleet_conf *f)
{
	f->nodes = 3;
	f->slots = f->min_groups = 16;
	f->split_bytes = 0;
	f->ordered = f->shuffle_shards = false;
	f->transactions = true;
}

static void
wide_setup(struct client *c)
{
	struct sim_pg_result r;

	setup(c);
	(void)client_insist(
	    c, &r, "INSERT INTO f SELECT generate_series(8, 47), 0");
}

static void
kill_ev(void *arg)
{
	struct fleet_node *n = arg;

	fleet_crash_node(n, false, n->down_us);
}

/* A slow follower lags in many groups at once, so a transaction needs several
 * elections that only the other follower can win. */
static void
wide_work(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *n = &f->nodes[rng_below(&c->rng, f->conf.nodes)];

	if (c->index > 1) {
		increment(c, (uint64_t)c->index * WIDE_ROWS, WIDE_ROWS,
		    WIDE_LIMIT_US);
		return;
	}
	n->disk.flush_us = rng_below(&c->rng, SECOND / 20);
	client_sleep(c, 7 * SECOND / 2);
	n->down_us = rng_between(&c->rng, 1, SECOND);
	sim_at(f->sim, sim_now(f->sim), kill_ev, n);
}

const struct scenario scenario_failover_wide = {
    .name = "failover_wide",
    .claim = "the waits for the elections of many groups do not add up",
    .clients = 5,
    .faults_not = CHAOS_ALL,
    .think_us = 100000,
    .replication = 3,
    .shape = wide_shape,
    .setup = wide_setup,
    .work = wide_work,
    .check = check,
};

/* ---- a kill while all groups are idle ---- */

#define IDLE_ROWS 48u
/* A lease, two elections and a commit. */
#define IDLE_LIMIT_US (18 * SECOND / 10)

/* The sweeper would elect the leaders too. */
static void
idle_shape(struct fleet_conf *f)
{
	wide_shape(f);
	f->slots = f->min_groups = 32;
	f->sweep_interval_us = 5 * SECOND;
}

/* One transaction meets the dead node's groups one after the other. The node
 * returns before, among or after their elections. */
static void
idle_work(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *n = &f->nodes[rng_below(&c->rng, f->conf.nodes)];

	for (uint32_t i = 0; i < f->conf.nodes; i++)
		f->nodes[i].disk.flush_us = SECOND / 25;
	/* A node that has returned gets its groups back after 10 s. */
	client_sleep(c, 18 * SECOND);
	if (c->run->phase != RUN_WORK)
		return;
	n->down_us = rng_between(&c->rng, 1, 4 * SECOND);
	sim_at(f->sim, sim_now(f->sim), kill_ev, n);
	increment(c, 0, IDLE_ROWS, IDLE_LIMIT_US);
}

const struct scenario scenario_failover_idle = {
    .name = "failover_idle",
    .claim = "the idle groups of a dead leader hold their elections together",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 100000,
    .replication = 3,
    .shape = idle_shape,
    .setup = wide_setup,
    .work = idle_work,
    .check = check,
};
