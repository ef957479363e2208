/* Scripts in which the lock manager, another node or a gateway fails while
 * locks are in use. Free locks are granted soon, and held ones keep excluding.
 */
#include <inttypes.h>

#include "cluster/locks.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"

#define SECOND (1000ull * SCRIPT_MS)

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->leader_lease_us = 600 * SCRIPT_MS;
	f->beat_us = 150 * SCRIPT_MS;
	f->history_grace_us = 20 * SECOND;
}

static uint64_t
now(const struct script *s)
{
	return sim_now(s->fleet->sim);
}

static bool
coin(struct script *s)
{
	return rng_below(&s->client->rng, 2);
}

/* Kills the lock manager or cuts its power, and returns the time. */
static uint64_t
crash_manager(struct script *s)
{
	struct fleet_node *leader = scenario_lock_manager(s->fleet);

	s->abandoned |= !leader;
	if (leader)
		fleet_crash_node(leader, coin(s), 7 * SECOND);
	return now(s);
}

static void
expect_by(struct script *s, uint64_t since, uint64_t seconds)
{
	if (!s->abandoned && now(s) > since + seconds * SECOND)
		run_fail(s->client->run, "%s: a lock took %" PRIu64 " us",
		    s->name, now(s) - since);
}

static void
expect_free(struct script *s, struct script_session *x, int key, bool is_free)
{
	script_expect(s,
	    script_run(s, x,
		arena_printf(s->client->arena,
		    "SELECT pg_try_advisory_xact_lock(%d)", key)),
	    is_free ? "t" : "f", "exactly the free locks must be granted");
}

static void
expect_blocked(struct script *s, const char *sql)
{
	struct script_session *x = script_session(s);
	struct sim_pg_result r;
	uint64_t started;

	script_run(s, x, "SET lock_timeout = 100");
	if (!s->abandoned &&
	    client_query(&x->client, &r, &started, "%s", sql) &&
	    r.status == SIM_PG_OK)
		run_fail(
		    s->client->run, "%s: %s passed a table lock", s->name, sql);
}

/* The second manager dies right after its first grant. */
static void
successive_managers(struct script *s)
{
	struct script_session *holder = script_at_first_gateway(s),
			      *leaver = script_session(s),
			      *other = script_session(s);

	script_run(s, holder, "SELECT pg_advisory_lock(1)");
	script_run(s, other, "SELECT 1");
	for (int i = 0; i < 2; i++) {
		uint64_t crashed;

		script_run(s, leaver, "SELECT pg_advisory_xact_lock(2)");
		crashed = crash_manager(s);
		expect_free(s, other, 3, true);
		expect_free(s, other, 2, true);
		expect_by(s, crashed, 3);
		expect_free(s, other, 1, false);
	}
}

static void
table_lock_after_failover(struct script *s)
{
	struct script_session *x = script_session(s);
	uint64_t crashed;

	script_run(s, x, "SELECT pg_advisory_lock(4)");
	crashed = crash_manager(s);
	script_run(s, x, "BEGIN; LOCK three");
	expect_by(s, crashed, 3);
}

/* A dead gateway delays only the locks that it held. */
static void
manager_and_gateway(struct script *s)
{
	struct script_session *holder = script_at_first_gateway(s),
			      *other = script_session(s);
	uint64_t crashed;

	script_run(s, other, "SELECT 1");
	script_run(
	    s, holder, "SELECT pg_advisory_lock(5), pg_advisory_xact_lock(6)");
	client_sleep(s->client, SECOND);
	fleet_crash_gateway(&s->fleet->gateways[0], true, 5 * SECOND);
	crashed = crash_manager(s);
	expect_free(s, other, 6, true);
	expect_by(s, crashed, 3);
	expect_free(s, other, 5, false);
	script_run(s, other, "SELECT pg_advisory_xact_lock(5)");
	expect_by(s, crashed, 16);
}

static void
row_lock_of_dead_gateway(struct script *s)
{
	uint64_t crashed;
	uint32_t leader;

	script_run(
	    s, script_at_first_gateway(s), "BEGIN; UPDATE three SET v = 1");
	leader = script_leader(s);
	fleet_crash_gateway(&s->fleet->gateways[0], true, 5 * SECOND);
	crashed = now(s);
	script_run(s, NULL, "UPDATE three SET v = 2");
	/* A new leader first gives the holder time to find it. */
	expect_by(s, crashed, script_leader(s) == leader ? 4 : 6);
}

static bool
is_commit(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_TXN_COMMIT && !f->second_gateway;
}

/* A serializable transaction is prepared, and its decision never arrives. */
static void
commit_of_dead_gateway(struct script *s)
{
	struct script_session *x = script_at_first_gateway(s);
	uint64_t crashed;

	script_run(s, x,
	    "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(v) FROM one; "
	    "UPDATE three SET v = 1; UPDATE fast SET v = 1");
	s->held.when = is_commit;
	script_send(s, x, "COMMIT");
	client_sleep(s->client, 100 * SCRIPT_MS);
	fleet_crash_gateway(&s->fleet->gateways[0], coin(s), 5 * SECOND);
	crashed = now(s);
	script_expect(s,
	    script_run(s, NULL, "UPDATE three SET v = v + 2 RETURNING v"), "2",
	    "the transaction must be aborted");
	expect_by(s, crashed, 5);
}

static bool
is_ready(const struct script *s)
{
	return fleet_ready(s->fleet);
}

/* The node restarts after the grant, or while the request waits for it. */
static void
restarted_node(struct script *s)
{
	struct script_session *holder = script_at_first_gateway(s),
			      *reader = script_session(s);

	script_run(s, reader,
	    coin(s) ? "BEGIN" : "BEGIN; LOCK fast IN ACCESS SHARE MODE");
	script_send(s, holder, "BEGIN; LOCK fast");
	client_sleep(s->client, 100 * SCRIPT_MS);
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], false, 100 * SCRIPT_MS);
	client_sleep(s->client, 100 * SCRIPT_MS);
	script_wait(s, is_ready, 5000);
	script_run(s, reader, "ROLLBACK");
	script_await(s, holder);
	expect_blocked(s, "UPDATE fast SET v = 1 WHERE k = 1");
	expect_blocked(s, "SELECT v FROM fast");
	script_run(s, holder, "ROLLBACK");
	script_run(s, reader, "SET lock_timeout = '1s'; UPDATE fast SET v = 1");
}

/* SHARE has no step for readers, which would set the barrier again. */
static void
restart_before_grant(struct script *s)
{
	struct script_session *holder = script_at_first_gateway(s),
			      *first = script_session(s);

	script_run(s, first, "BEGIN; LOCK fast IN ROW EXCLUSIVE MODE");
	script_send(s, holder, "BEGIN; LOCK fast IN SHARE MODE");
	client_sleep(s->client, 100 * SCRIPT_MS);
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], false, 100 * SCRIPT_MS);
	client_sleep(s->client, 100 * SCRIPT_MS);
	script_wait(s, is_ready, 5000);
	script_run(s, first, "ROLLBACK");
	script_await(s, holder);
	expect_blocked(s, "UPDATE fast SET v = 1 WHERE k = 1");
}

/* A node that the holder's gateway could not reach has no barrier until the
 * next renewal. COMMIT must notice a write that has passed. */
static void
bypass_lock(struct script *s, const char *read, const char *commit)
{
	struct script_session *holder = script_at_first_gateway(s),
			      *writer = script_session(s);
	struct sim_pg_result r;
	uint64_t started;

	if (scenario_lock_manager(s->fleet) == &s->fleet->nodes[SCRIPT_FAST])
		return;
	script_run(s, writer, "SET lock_timeout = 50");
	sim_net_block(s->fleet->gateways[0].host,
	    s->fleet->nodes[SCRIPT_FAST].host, true);
	/* An old connection would deliver the request late. */
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], false, SECOND);
	client_sleep(s->client, 8 * SECOND);
	script_run(s, holder, "BEGIN; LOCK fast IN SHARE MODE");
	sim_net_heal(s->fleet->sim);
	if (!script_run(s, holder, read) ||
	    !client_query(
		&writer->client, &r, &started, "UPDATE fast SET v = v + 5") ||
	    r.status != SIM_PG_OK)
		return;
	if (client_query(&holder->client, &r, &started, "%s", commit) &&
	    r.status == SIM_PG_OK)
		run_fail(s->client->run, "%s: COMMIT missed a write", s->name);
}

static void
unreached_node(struct script *s)
{
	bypass_lock(s, "UPDATE one SET v = (SELECT v + 1 FROM fast)", "COMMIT");
}

static void
unreached_by_reader(struct script *s)
{
	bypass_lock(s, "TABLE fast", "TABLE fast; COMMIT");
}

/* LOCK TABLE asks every node. The gateway meets one dead node first, and must
 * not wait for the other one later. */
static void
two_nodes(struct script *s)
{
	struct script_session *x = script_session(s);
	uint32_t first = script_leader(s);
	uint64_t began;

	script_run(s, x, "BEGIN; LOCK three; ROLLBACK");
	fleet_crash_node(&s->fleet->nodes[first], true, 10 * SECOND);
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], true, 10 * SECOND);
	script_run(s, x, "UPDATE three SET v = 1 WHERE k = 1");
	client_sleep(s->client, 2 * SECOND);
	began = now(s);
	script_run(s, x, "BEGIN; LOCK three");
	expect_by(s, began, 1);
}

static const struct {
	const char *name;
	void (*play)(struct script *s);
} scripts[] = {
    {"successive lock managers", successive_managers},
    {"a table lock after a failover", table_lock_after_failover},
    {"the manager and a gateway die", manager_and_gateway},
    {"a row lock of a dead gateway", row_lock_of_dead_gateway},
    {"a commit of a dead gateway", commit_of_dead_gateway},
    {"a node is unreachable during LOCK", unreached_node},
    {"a node is unreachable during a reader's LOCK", unreached_by_reader},
    {"two nodes lose power", two_nodes},
    {"a node restarts under a table lock", restarted_node},
    {"a node restarts before the grant", restart_before_grant},
};

static void
work(struct client *c)
{
	uint64_t i = rng_below(&c->rng, sizeof scripts / sizeof *scripts);

	while (!fleet_catalog_is_grown(c->run->fleet))
		client_sleep(c, SECOND);
	/* The last script's locks and restarts must not delay this one. */
	client_sleep(c, CL_LOCK_STARTED_US);
	if (!script_play(c, scripts[i].name, scripts[i].play))
		run_fail(c->run, "%s: a step failed", scripts[i].name);
}

const struct scenario scenario_lock_failover = {
    .name = "lock_failover",
    .claim = "free locks are granted within 3 s of a failure, held ones never",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = work,
    .apart = true,
};
