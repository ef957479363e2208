/* Scripts about locks that a leader does not know: row locks that were lost
 * (lock_loss), and those that a statement only implies (lock_implied). */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/txn/tenure.h"

#define SECOND (1000ull * SCRIPT_MS)
#define CYCLE  8u

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->leader_lease_us = 600 * SCRIPT_MS;
	f->beat_us = 150 * SCRIPT_MS;
	f->history_grace_us = 60 * SECOND;
}

static uint64_t
pick(struct script *s, uint64_t n)
{
	return rng_below(&s->client->rng, n);
}

static void
require(struct script *s, bool holds, const char *claim)
{
	if (!holds && !s->abandoned)
		run_fail(s->client->run, "%s: %s", s->name, claim);
}

/* Runs the SQL in a new session at the first gateway. */
static struct script_session *
holder(struct script *s, const char *sql)
{
	struct script_session *x = script_session(s);

	x->client.by_gateway = 1;
	x->expected = ERRCODE_DEADLOCK_DETECTED;
	script_run(s, x, sql);
	return x;
}

/* Waits for a statement that may fail, but must end within the time. */
static bool
succeeds(struct script *s, const struct script_session *x, uint64_t seconds)
{
	uint64_t until = sim_now(s->fleet->sim) + seconds * SECOND;

	while (x->busy)
		client_sleep(s->client, 10 * SCRIPT_MS);
	require(s, sim_now(s->fleet->sim) < until, "a statement took too long");
	return x->result.status == SIM_PG_OK;
}

/* ---- lost row locks ---- */

static void
crash_leader(struct script *s)
{
	fleet_crash_node(
	    &s->fleet->nodes[script_leader(s)], pick(s, 2), 5 * SECOND);
}

static bool
locks_travel(const struct script *s)
{
	return st_locks_travel(s->fleet->nodes[SCRIPT_ONE].node);
}

enum loss { CRASH, HANG, SILENCE, MOVE, N_LOSSES };

/* Takes the first gateway's locks in `three` away. */
static void
lose_locks(struct script *s, enum loss how)
{
	uint64_t until = sim_now(s->fleet->sim) + 5 * SECOND;

	if (how == CRASH)
		crash_leader(s);
	else if (how == HANG)
		sim_pause(s->fleet->nodes[script_leader(s)].host, until);
	else if (how == SILENCE)
		sim_pause(s->fleet->gateways[0].host, until);
	else
		script_move(s, SCRIPT_FAST, 1);
}

static void
two_holders(struct script *s)
{
	static const char *const takes[] = {
	    "BEGIN; SELECT FROM three WHERE k = 1 FOR UPDATE",
	    "BEGIN; SELECT FROM three FOR NO KEY UPDATE",
	    "BEGIN; SELECT FROM three FOR UPDATE; UPDATE one SET v = 1",
	    "BEGIN; UPDATE three SET v = 1"};
	struct script_session *x[] = {
	    holder(s, takes[pick(s, 4)]), script_session(s)};
	enum loss how = (enum loss)pick(s, locks_travel(s) ? MOVE : N_LOSSES);
	bool second_first = pick(s, 3);
	unsigned commits = 0;

	lose_locks(s, how);
	script_run(s, x[1], takes[pick(s, 2)]);
	script_send(s, x[second_first], "COMMIT");
	client_sleep(s->client, pick(s, 3) * SECOND);
	script_send(s, x[!second_first], "COMMIT");
	for (int i = 0; i < 2; i++)
		commits += succeeds(s, x[i], 10);
	require(s, commits == 1, "exactly one of them must commit");
	if (how == MOVE)
		script_move(s, SCRIPT_ONE + 1, 3);
}

static void
locks_turned_off(struct script *s)
{
	const char *take = "BEGIN; SELECT FROM one FOR UPDATE";
	struct st_node *n = s->fleet->nodes[SCRIPT_ONE].node;
	uint32_t before = n->conf.row_locks_max;
	struct script_session *x;

	n->conf.row_locks_max = 0;
	x = holder(s, take);
	script_run(s, holder(s, take), "COMMIT");
	script_send(s, x, "COMMIT");
	require(s, !succeeds(s, x, 1), "the second COMMIT must fail");
	n->conf.row_locks_max = before;
}

static void
no_rival(struct script *s)
{
	struct script_session *x =
	    holder(s, "BEGIN; SELECT FROM three FOR UPDATE");

	crash_leader(s);
	script_run(s, x, "COMMIT");
}

static void
shared_lock(struct script *s)
{
	struct script_session *x =
	    holder(s, "BEGIN; SELECT FROM three FOR SHARE");

	crash_leader(s);
	/* Below level 11, a transfer by the first successor would lose the
	 * rival's lock too, and with it the evidence. */
	if (!locks_travel(s))
		client_sleep(s->client, 2500 * SCRIPT_MS);
	script_run(s, NULL,
	    pick(s, 2) ? "UPDATE three SET v = 1"
		       : "BEGIN; SELECT FROM three FOR UPDATE");
	script_send(s, x, "COMMIT");
	require(s, !succeeds(s, x, 10), "COMMIT must fail");
}

/* The statement has locked one row, and waits for the one that it writes. */
static void
single_statement(struct script *s)
{
	struct script_session *blocker =
				  holder(s, "BEGIN; UPDATE one SET v = 1"),
			      *x = script_session(s);

	script_send(
	    s, x, "UPDATE one SET v = (SELECT v FROM three FOR UPDATE)");
	client_sleep(s->client, SECOND);
	crash_leader(s);
	script_run(s, NULL, "UPDATE three SET v = 7");
	script_run(s, blocker, "ROLLBACK");
	script_await(s, x);
	script_expect(s, script_run(s, x, "SELECT v FROM one"), "7",
	    "the locked row must hold at the commit");
}

/* ---- deadlocks ---- */

static bool
is_first_commit(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_COMMIT && !f->second_gateway;
}

/* The first attempt is lost with the leader. The next one meets the lock of a
 * transaction that waits for the sender. */
static void
resent_commit(struct script *s)
{
	struct script_session *x = holder(
				  s, "BEGIN; UPDATE three SET v = v + 1"),
			      *y = script_session(s);
	const char *next = pick(s, 2) ? "UPDATE one SET v = v + 1"
				      : "SELECT pg_advisory_xact_lock(1)";

	y->expected = ERRCODE_DEADLOCK_DETECTED;
	script_run(s, x, next);
	s->held.when = is_first_commit;
	script_send(s, x, "COMMIT");
	client_sleep(s->client, 100 * SCRIPT_MS);
	crash_leader(s);
	/* The first successor may transfer the leadership, and lose y's lock.
	 */
	client_sleep(s->client, 2 * SECOND);
	script_run(s, y, "BEGIN; UPDATE three SET v = v + 10");
	script_send(s, y, next);
	s->held.when = NULL;
	if (locks_travel(s)) {
		require(s, !succeeds(s, x, 6), "the lost lock must fail");
		require(s, succeeds(s, y, 2), "its rival must go on");
		return;
	}
	require(s, !succeeds(s, y, 6), "the younger one must be the victim");
	require(s, succeeds(s, x, 2), "the older one must commit");
	script_expect(s, script_run(s, NULL, "SELECT v FROM three"), "1",
	    "the commit must be applied once");
}

/* The first attempt is lost with the leader, and a schema change makes every
 * further one stale. */
static void
resent_after_change(struct script *s)
{
	struct script_session *x = holder(s, "BEGIN; UPDATE three SET v = 1");
	bool committed;

	if (pick(s, 2))
		script_run(s, x, "UPDATE one SET v = 1");
	s->held.when = is_first_commit;
	script_send(s, x, "COMMIT");
	client_sleep(s->client, 100 * SCRIPT_MS);
	crash_leader(s);
	client_sleep(s->client, 2 * SECOND);
	script_run(s, NULL,
	    "SET skaidb.ddl_wait = 0; ALTER TABLE three ADD CHECK (v >= 0)");
	s->held.when = NULL;
	committed = succeeds(s, x, 6);
	require(s, committed || !strcmp(x->result.sqlstate, "40001"),
	    "the outcome must be known");
	script_expect(s, script_run(s, NULL, "SELECT v FROM three"),
	    committed ? "1" : "0", "the outcome must be true");
}

static bool
is_search_at_hung_node(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_WAITS_GET && f->to != SCRIPT_ONE &&
	       f->to != SCRIPT_FAST;
}

/* The youngest session waits at SCRIPT_FAST, and all others at SCRIPT_ONE. The
 * other nodes send heartbeats, but do not answer the search. */
static void
hung_nodes(struct script *s)
{
	struct arena *a = s->client->arena;
	struct script_session *x[CYCLE];

	x[0] = holder(s, "BEGIN; UPDATE fast SET v = 1");
	for (unsigned i = 1; i < CYCLE; i++) {
		const char *insert =
		    arena_printf(a, "BEGIN; INSERT INTO one VALUES (-%u)", i);

		client_sleep(s->client, 20 * SCRIPT_MS);
		x[i] = holder(s, insert);
		script_send(
		    s, x[i - 1], arena_printf(a, "%s; ROLLBACK", insert));
	}
	s->held.when = is_search_at_hung_node;
	script_send(s, x[CYCLE - 1], "UPDATE fast SET v = 1");
	require(s, !succeeds(s, x[CYCLE - 1], 2), "the youngest must fail");
}

static bool
is_first_unlock(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_UNLOCK && f->to == SCRIPT_ONE &&
	       !f->second_gateway;
}

/* The UNLOCK of x's first transaction does not arrive, so its ROLLBACK returns
 * only after a cancel. Then y waits for that transaction, while x's next one
 * waits for y. */
static void
leftover_lock(struct script *s)
{
	struct script_session *x = holder(s, "BEGIN; UPDATE one SET v = 1"),
			      *y = script_session(s);

	client_sleep(s->client, 20 * SCRIPT_MS);
	y->expected = ERRCODE_DEADLOCK_DETECTED;
	script_run(s, y, "BEGIN; UPDATE fast SET v = 1");
	s->held.when = is_first_unlock;
	script_send(s, x, "ROLLBACK");
	client_sleep(s->client, 100 * SCRIPT_MS);
	require(s, x->busy, "ROLLBACK must wait until the lock is released");
	script_run(s, NULL,
	    "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query = "
	    "'ROLLBACK' AND state = 'active'");
	script_await(s, x);
	script_send(s, x, "BEGIN; UPDATE fast SET v = 2; COMMIT");
	script_send(s, y, "UPDATE one SET v = 2; COMMIT");
	client_sleep(s->client, 2 * SECOND);
	s->held.when = NULL;
	require(s, succeeds(s, y, 6) && succeeds(s, x, 6), "both must commit");
}

static void
work_loss(struct client *c)
{
	static const struct {
		const char *name;
		void (*play)(struct script *s);
	} scripts[] = {
	    {"two holders of a row", two_holders},
	    {"a lost lock without a rival", no_rival},
	    {"storage.row_locks_max = 0", locks_turned_off},
	    {"a lost shared lock", shared_lock},
	    {"a lost lock of a single statement", single_statement},
	    {"a resent COMMIT in a deadlock", resent_commit},
	    {"a resent COMMIT after a schema change", resent_after_change},
	    {"a deadlock beside hung nodes", hung_nodes},
	    {"a lock of an ended transaction is no deadlock", leftover_lock},
	};
	uint64_t i = rng_below(&c->rng, 3)
			 ? rng_below(&c->rng, sizeof scripts / sizeof *scripts)
			 : 0;

	while (!fleet_catalog_is_grown(c->run->fleet))
		client_sleep(c, SECOND);
	/* A node that hung may still have locks of the last script. */
	client_sleep(c, 8 * SECOND);
	if (!script_play(c, scripts[i].name, scripts[i].play))
		run_fail(c->run, "%s: a step failed", scripts[i].name);
}

const struct scenario scenario_lock_loss = {
    .name = "lock_loss",
    .claim =
	"one of two holders of a row commits, and deadlocks end despite faults",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = script_setup,
    .work = work_loss,
    .check = work_loss,
    .passes_users = true, /* level 10 has only the lock horizon */
    .apart = true,
};

/* ---- implied locks ---- */

/* Returns the result of `sql`, which must wait for the transaction `holds`. */
static const struct sim_pg_result *
behind(struct script *s, const char *holds, const char *sql)
{
	struct script_session *x = holder(s, holds), *y = script_session(s);

	script_send(s, y, sql);
	client_sleep(s->client, (1 + pick(s, 7)) * SECOND);
	require(
	    s, y->busy, arena_printf(s->client->arena, "%s must wait", sql));
	script_run(s, x, "COMMIT");
	return script_await(s, y);
}

static void
implied_locks(struct script *s)
{
	static const char *const finds[] = {
	    "UPDATE job SET v = 1 WHERE k = 1 RETURNING k",
	    "UPDATE job SET v = 1 WHERE code = 5 RETURNING k",
	    "BEGIN; UPDATE job SET v = 1 WHERE k = 1 RETURNING k; COMMIT",
	    "UPDATE job SET v = 1 RETURNING k", "SELECT k FROM job FOR SHARE"};
	struct script_session *other = script_session(s), *reader;

	/* The first time, no table has used the default placement yet. */
	behind(s, "BEGIN; UPDATE one SET v = 1",
	    "BEGIN; UPDATE one SET v = v + 1");
	script_run(s, other,
	    "UPDATE fast SET k = (SELECT max(k) + 1 FROM fast) WHERE k = 1");
	script_run(s, other,
	    "CREATE TABLE IF NOT EXISTS job (k serial PRIMARY KEY, code int "
	    "UNIQUE, v int)");
	script_expect(s,
	    behind(s,
		"BEGIN; LOCK job IN EXCLUSIVE MODE; INSERT INTO job VALUES (1, "
		"5)",
		finds[pick(s, sizeof finds / sizeof *finds)]),
	    "1", "the statement must find the holder's row");
	behind(s, "BEGIN; SELECT FROM job FOR KEY SHARE",
	    "UPDATE job SET code = 6");
	reader = holder(s, "BEGIN; TABLE job");
	script_run(s, other, "SET LOCAL skaidb.ddl_wait = 0; TRUNCATE job");
	script_send(s, reader, "TABLE job");
	require(s, !succeeds(s, reader, 2), "the reader must notice TRUNCATE");
	behind(s, "BEGIN; INSERT INTO job DEFAULT VALUES; DELETE FROM job",
	    "ALTER SEQUENCE job_k_seq RESTART");
}

static void
work_implied(struct client *c)
{
	if (!script_play(c, "implied locks", implied_locks))
		run_fail(c->run, "a step failed");
}

const struct scenario scenario_lock_implied = {
    .name = "lock_implied",
    .claim = "a statement waits or fails where PostgreSQL's locks conflict",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = script_setup,
    .work = work_implied,
    .check = work_implied,
    .apart = true,
};
