/* Wrong system clocks stop no client and expire nothing.
 *
 * One client directs the faults. The others must succeed within LIMIT_US while
 * a fault lasts, except during a disruption that the director has announced.
 * Samples, a slot, an outcome and old row versions are younger than their
 * retention throughout, but not by the wrong clocks. */
#include <inttypes.h>
#include <stdlib.h>

#include "gateway/replication/keeper.h"
#include "regress/sim/scenarios.h"
#include "storage/runtime/clock.h"

#define SECOND   INT64_C(1000000)
#define HOUR     (3600 * SECOND)
#define DAY      (24 * HOUR)
#define LIMIT_US (10 * SECOND)
#define DIRECTOR 1u

struct state {
	uint64_t past_us;         /* when all counters were 0 */
	const char *txn;          /* the id of a committed transaction */
	uint64_t samples;         /* that were acknowledged */
	uint64_t disrupted_until; /* earlier statements may fail */
	uint64_t served;          /* statements that had to succeed */
	bool corrected, rebuilt;
};

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = true;
	f->history_retention_us = 150 * SECOND;
}

static void
start_keeper(void *arg, struct fleet_gateway *g)
{
	(void)arg;
	gw_keeper_start(g->worker, HOUR);
}

static void
setup(struct client *c)
{
	static const char *const statements[] = {
	    "CREATE TABLE t (k int PRIMARY KEY, n int)",
	    "INSERT INTO t SELECT g, 0 FROM generate_series(0, 63) g",
	    "CREATE TABLE m (s int, ts timestamptz) WITH (series_key = 's', "
	    "retention = '1 hour')",
	    "INSERT INTO m VALUES (0, now())",
	    "SELECT pg_create_logical_replication_slot('s', 'test_decoding')",
	    "BEGIN", "UPDATE t SET n = 0", "SELECT skaidb.txn_id()"};
	struct fleet *f = c->run->fleet;
	struct state *s = c->run->state = NEW(sim_arena(f->sim), struct state);
	struct sim_pg_result r;

	f->gateway_started = start_keeper;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		fleet_crash_gateway(&f->gateways[i], false, 1);
	client_leave(c);
	/* The catalog gets its voters before any node fails. */
	client_sleep(c, 5 * SECOND);
	for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
		if (!client_insist(c, &r, "%s", statements[i]))
			return;
	s->txn = arena_printf(
	    sim_arena(f->sim), "%.*s", STR_FMT(sim_pg_value(&r, 0, 0)));
	s->samples = 1;
	client_insist(c, &r, "COMMIT");
	client_sleep(c, SECOND);
	s->past_us = sim_wall_us(f->sim);
	client_sleep(c, SECOND);
}

/* ---- clients ---- */

static const char *
literal(struct client *c, uint64_t wall_us)
{
	return arena_printf(c->arena,
	    "timestamptz 'epoch' + interval '%" PRIu64 " microseconds'",
	    wall_us);
}

static bool
demand(struct client *c, const char *sql)
{
	struct state *s = c->run->state;
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql))
		return false;
	if (started < s->disrupted_until)
		return r.status == SIM_PG_OK;
	s->served++;
	if (r.status != SIM_PG_OK)
		run_fail(c->run, "%s: %s %s", sql, r.sqlstate,
		    r.message ? r.message : "");
	else if (sim_now(c->run->sim) - started > LIMIT_US)
		run_fail(c->run, "%s took more than 10 s", sql);
	return r.status == SIM_PG_OK;
}

static void
use(struct client *c)
{
	struct state *s = c->run->state;

	demand(c,
	    arena_printf(c->arena, "UPDATE t SET n = n + 1 WHERE k IN (%u, %u)",
		c->index, c->index + 8 * (unsigned)rng_below(&c->rng, 8)));
	demand(c, "SELECT sum(n) FROM t");
	if (demand(c, arena_printf(c->arena, "INSERT INTO m VALUES (%u, %s)",
			  c->index, literal(c, sim_wall_us(c->run->sim)))))
		s->samples++;
}

static void
expect(struct client *c, const char *query)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "%s", query) &&
	    (r.n_rows != 1 || !str_eq(sim_pg_value(&r, 0, 0), STR("t"))))
		run_fail(c->run, "not true: %s", query);
}

static void
expect_nothing_expired(struct client *c)
{
	const struct state *s = c->run->state;

	expect(c, arena_printf(c->arena,
		      "SELECT count(*) >= %" PRIu64 " FROM m", s->samples));
	expect(c, "SELECT wal_status <> 'lost' FROM pg_replication_slots");
	expect(c, arena_printf(c->arena,
		      "SELECT skaidb.txn_status('%s') = 'committed'", s->txn));
}

static void
check(struct client *c)
{
	const struct state *s = c->run->state;
	struct sim_pg_result r;

	if (!s->served)
		run_fail(c->run, "no statement ran outside a disruption");
	expect_nothing_expired(c);
	client_insist(c, &r, "SELECT pg_drop_replication_slot('s')");
}

/* ---- faults ---- */

static void
crash_ev(void *arg)
{
	struct fleet_node *n = arg;

	fleet_crash_node(n, n->index % 2, n->down_us);
}

static void
crash(struct fleet_node *n, uint64_t down_us)
{
	n->down_us = down_us;
	sim_at(n->fleet->sim, sim_now(n->fleet->sim), crash_ev, n);
}

static void
disrupt(struct client *c, uint64_t us)
{
	struct state *s = c->run->state;

	s->disrupted_until = sim_now(c->run->sim) + us;
}

static void
restart_all_but(struct client *c, const struct fleet_node *spared)
{
	struct fleet *f = c->run->fleet;

	disrupt(c, 8 * SECOND);
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (&f->nodes[i] != spared)
			crash(&f->nodes[i], 1 + rng_below(&c->rng, SECOND));
}

static void
skew_all(struct fleet *f, int64_t us)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		sim_clock_skew(f->nodes[i].host, us);
}

static void
await_recovery(struct client *c)
{
	do
		client_sleep(c, SECOND);
	while (!fleet_ready(c->run->fleet));
	client_sleep(c, 3 * SECOND);
}

static int64_t
ahead_us(const struct fleet_node *n)
{
	return (
	    int64_t)(cl_stamp_us(st_now(n->node)) - sim_wall_us(n->fleet->sim));
}

/* ---- wrong_clock ---- */

static void
expect_no_harm(struct client *c)
{
	const struct state *s = c->run->state;
	const struct fleet *f = c->run->fleet;

	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (f->nodes[i].ready &&
		    llabs(ahead_us(&f->nodes[i])) > 3 * SECOND)
			run_fail(c->run,
			    "the time of node %u is off by %" PRId64 " us",
			    i + 1, ahead_us(&f->nodes[i]));
	expect_nothing_expired(c);
	expect(c, arena_printf(c->arena,
		      "SELECT sum(n) = 0 FROM t AS OF SYSTEM TIME %s",
		      literal(c, s->past_us)));
}

enum fault { JUMP, START, COLD_START, GATEWAYS, ALL_NODES, N_FAULTS };

static void
mislead(struct client *c)
{
	static const int64_t errors[] = {2 * SECOND, 2 * DAY, 4000 * DAY};
	struct fleet *f = c->run->fleet;
	uint64_t at = rng_below(&c->rng, f->conf.nodes);
	struct fleet_node *n = &f->nodes[at], *down = NULL;
	enum fault fault = (enum fault)rng_below(&c->rng, N_FAULTS);
	int64_t us = errors[rng_between(&c->rng, fault == ALL_NODES, 2)];

	if (!rng_below(&c->rng, 3))
		us = -us;
	if (rng_below(&c->rng, 2)) {
		down = &f->nodes[(at + 1) % f->conf.nodes];
		crash(down, 20 * SECOND);
		client_sleep(c, rng_below(&c->rng, 8 * SECOND));
	}
	if (c->run->phase != RUN_WORK)
		return;
	if (fault == ALL_NODES)
		skew_all(f, us);
	else if (fault == GATEWAYS)
		for (uint32_t i = 0; i < f->conf.gateways; i++)
			sim_clock_skew(f->gateways[i].host, us);
	else
		sim_clock_skew(n->host, us);
	if (fault == START && down)
		disrupt(c, 8 * SECOND);
	if (fault == START)
		crash(n, SECOND);
	if (fault == COLD_START)
		restart_all_but(c, down);
	/* A client that only the correction releases must exceed its limit. */
	client_sleep(c, LIMIT_US + SECOND);
	/* In a short run, the other clients may end during the disruption. */
	if (!((const struct state *)c->run->state)->served)
		use(c);
	expect_no_harm(c);
	fleet_heal(f);
	await_recovery(c);
}

static void
wrong_work(struct client *c)
{
	if (c->index == DIRECTOR)
		mislead(c);
	else
		use(c);
}

const struct scenario scenario_wrong_clock = {
    .name = "wrong_clock",
    .claim = "a wrong clock stops no client and expires nothing",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 200000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = wrong_work,
    .check = check,
};

/* ---- clocks_ahead ---- */

static void
ahead_setup(struct client *c)
{
	setup(c);
	skew_all(c->run->fleet, 2 * DAY);
	client_sleep(c, CL_TIME_CONFIRM_US * 2 / 3);
}

/* A step ends the deadlines of the statements in flight. */
static void
run_ahead(struct client *c)
{
	struct fleet *f = c->run->fleet;

	disrupt(c, CL_TIME_CONFIRM_US);
	client_sleep(c, CL_TIME_CONFIRM_US / 3 + 8 * SECOND);
	if (c->run->phase == RUN_WORK && ahead_us(&f->nodes[0]) < DAY)
		run_fail(
		    c->run, "a lasting step of all clocks was not followed");
	skew_all(f, 0);
	disrupt(c, 0);
	if (rng_below(&c->rng, 3))
		restart_all_but(c, NULL);
}

static void
ahead_work(struct client *c)
{
	struct state *s = c->run->state;
	struct fleet *f = c->run->fleet;

	if (c->index != DIRECTOR) {
		use(c);
		return;
	}
	if (!s->corrected)
		run_ahead(c);
	else if (f->conf.replication >= 3)
		crash(&f->nodes[rng_below(&c->rng, f->conf.nodes)], SECOND);
	s->corrected = true;
	await_recovery(c);
}

static void
ahead_check(struct client *c)
{
	const struct fleet_node *n = &c->run->fleet->nodes[0];

	client_sleep(c, CL_TIME_CONFIRM_US);
	for (int i = 0; i < 64; i++) {
		use(c);
		client_sleep(c, SECOND);
	}
	if (ahead_us(n) > 2 * DAY - 2 * SECOND)
		run_fail(c->run, "the cluster time does not return");
	check(c);
}

const struct scenario scenario_clocks_ahead = {
    .name = "clocks_ahead",
    .claim =
	"a cluster whose timestamps ran ahead serves, and has expired nothing",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 200000,
    .shape = shape,
    .setup = ahead_setup,
    .work = ahead_work,
    .check = ahead_check,
};

/* ---- join_ahead ---- */

static void
rebuild_ahead(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *n =
	    &f->nodes[1 + rng_below(&c->rng, f->conf.nodes - 1)];

	while (ahead_us(n) < DAY && c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
	await_recovery(c);
	fleet_lose_disk(n, SECOND);
	await_recovery(c);
}

/* Returns the least of the nodes' expiry times. */
static uint64_t
check_expiry(struct client *c)
{
	const struct fleet *f = c->run->fleet;
	uint64_t least = UINT64_MAX;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		uint64_t us =
		    f->nodes[i].ready
			? cl_stamp_us(st_expiry_now(f->nodes[i].node, HOUR))
			: 0;

		if (us > sim_wall_us(f->sim) + LIMIT_US)
			run_fail(
			    c->run, "node %u would expire data early", i + 1);
		least = us < least ? us : least;
	}
	return least;
}

static void
join_work(struct client *c)
{
	struct state *s = c->run->state;

	if (!s->rebuilt)
		rebuild_ahead(c);
	s->rebuilt = true;
	(void)check_expiry(c);
}

static void
join_check(struct client *c)
{
	struct sim_pg_result r;

	if (check_expiry(c) < sim_wall_us(c->run->sim) - HOUR / 10)
		run_fail(c->run, "a node has not learned the earlier steps");
	client_insist(c, &r, "SELECT pg_drop_replication_slot('s')");
}

const struct scenario scenario_join_ahead = {
    .name = "join_ahead",
    .claim = "a node that is rebuilt while all clocks are ahead expires "
	     "nothing early",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 200000,
    .replication = 3,
    .shape = shape,
    .setup = ahead_setup,
    .work = join_work,
    .check = join_check,
};
