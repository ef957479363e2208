/* Row locks follow their rows through planned changes (lock_travel), and no
 * transaction commits after a rival has passed its lost lock (lock_rivals). */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"

#define SECOND   (1000ull * SCRIPT_MS)
#define COUNT(x) (sizeof(x) / sizeof *(x))

/* Two statements that conflict on the row of `three`, without changing its
 * version before the first one commits. */
static const struct conflict {
	const char *holds, *rival;
} conflicts[] = {
    {"SELECT FROM three FOR UPDATE", "SELECT FROM three FOR SHARE"},
    {"SELECT FROM three FOR UPDATE", "SELECT FROM three FOR KEY SHARE"},
    {"SELECT FROM three FOR UPDATE", "INSERT INTO child VALUES (1)"},
    {"SELECT FROM three FOR NO KEY UPDATE", "SELECT FROM three FOR SHARE"},
    {"SELECT FROM three FOR SHARE", "SELECT FROM three FOR NO KEY UPDATE"},
    {"SELECT FROM three FOR KEY SHARE", "SELECT FROM three FOR UPDATE"},
    {"UPDATE three SET v = 1", "SELECT FROM three FOR SHARE"},
    {"INSERT INTO child VALUES (1)", "SELECT FROM three FOR UPDATE"},
};

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->leader_lease_us = 600 * SCRIPT_MS;
	f->beat_us = 150 * SCRIPT_MS;
	f->history_grace_us = f->tombstone_age_us = 60 * SECOND;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	script_setup(c);
	/* With the most replicas, its group coordinates a commit. */
	script_create(c->run->state, "wide", SCRIPT_ONE + 1, 4);
	(void)client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS child (k int REFERENCES three) WITH "
	    "(nodes = '%u')",
	    st_node_member(c->run->fleet->nodes[SCRIPT_ONE].node));
}

static uint64_t
pick(struct script *s, uint64_t n)
{
	return rng_below(&s->client->rng, n);
}

/* Only the last two holders are writes, whose locks can be escalated. */
static const struct conflict *
some_conflict(struct script *s)
{
	return s->fleet->conf.row_locks_max == 1
		   ? &conflicts[COUNT(conflicts) - 1 - pick(s, 2)]
		   : &conflicts[pick(s, COUNT(conflicts))];
}

static void
require(struct script *s, bool holds, const char *claim)
{
	if (!holds && !s->abandoned)
		run_fail(s->client->run, "%s: %s", s->name, claim);
}

static struct script_session *
holder(struct script *s, const char *sql)
{
	struct script_session *x = script_at_first_gateway(s);

	script_run(s, x, "BEGIN");
	/* The lock on an absent key uses up row_locks_max. */
	if (s->fleet->conf.row_locks_max == 1)
		script_run(s, x,
		    "INSERT INTO three VALUES (2); DELETE FROM three WHERE k = "
		    "2");
	script_run(s, x, sql);
	return x;
}

static bool
succeeds(struct script *s, const struct script_session *x, uint64_t seconds)
{
	uint64_t until = sim_now(s->fleet->sim) + seconds * SECOND;

	while (x->busy)
		client_sleep(s->client, 10 * SCRIPT_MS);
	require(s, sim_now(s->fleet->sim) < until, "a statement took too long");
	return x->result.status == SIM_PG_OK;
}

/* Taking the lock again, or a stronger one, must not hide its loss. */
static bool
commits(struct script *s, struct script_session *x)
{
	static const char *const ends[] = {"COMMIT",
	    "UPDATE one SET v = 1; COMMIT", "UPDATE three SET v = 2; COMMIT",
	    "SELECT FROM three FOR UPDATE; COMMIT"};

	script_send(s, x, ends[pick(s, COUNT(ends))]);
	return succeeds(s, x, 10);
}

static bool
all_are_ready(const struct script *s)
{
	return fleet_ready(s->fleet);
}

/* Groups elect a leader only on demand. */
static uint32_t
leader(struct script *s)
{
	script_run(s, &s->sessions[0], "SELECT count(v) FROM three");
	return script_leader(s);
}

static void
play(struct client *c, const struct named_script *script)
{
	while (!fleet_catalog_is_grown(c->run->fleet))
		client_sleep(c, SECOND);
	/* A node that has returned gets its groups back by then. */
	client_sleep(c, 16 * SECOND);
	if (!script_play(c, script->name, script->play))
		run_fail(c->run, "%s: a step failed", script->name);
}

/* ---- planned changes ---- */

static void
change_leader(struct script *s)
{
	uint32_t at = leader(s);

	switch (pick(s, 3)) {
	case 0:
		script_lead_at(s, at % 3 + 1);
		break;
	case 1:
		s->fleet->nodes[at].down_us = pick(s, 2) ? 4 * SECOND : 0;
		fleet_restart_node(&s->fleet->nodes[at]);
		client_sleep(s->client, 5 * SECOND);
		script_wait(s, all_are_ready, 10000);
		break;
	default:
		/* The table joins the group of `fast`, and leaves it again. */
		script_move(s, SCRIPT_FAST, 1);
		script_move(s, SCRIPT_ONE + 1, 3);
	}
	client_sleep(s->client, 4 * SECOND);
}

static void
lock_stays(struct script *s)
{
	const struct conflict *c = some_conflict(s);
	struct script_session *x = holder(s, c->holds), *y = script_session(s);

	if (pick(s, 2))
		change_leader(s);
	script_send(s, y, c->rival);
	change_leader(s);
	require(s, y->busy, "the rival must wait");
	require(s, commits(s, x), "the holder must commit");
	require(s, succeeds(s, y, 1), "the rival must follow");
}

static void
table_lock_waits(struct script *s)
{
	struct script_session *x = holder(s, "UPDATE three SET v = 1"),
			      *y = script_session(s);

	script_send(s, y, "BEGIN; LOCK three IN SHARE MODE");
	client_sleep(s->client, 100 * SCRIPT_MS);
	fleet_restart_node(&s->fleet->nodes[script_leader(s)]);
	client_sleep(s->client, 5 * SECOND);
	require(s, y->busy, "the table lock must wait for the row lock");
	require(s, commits(s, x) && succeeds(s, y, 1), "both must succeed");
}

static bool
is_second_lock(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_LOCK && f->second_gateway;
}

/* The first waiter reaches the new leader after the second. */
static void
queue_stays(struct script *s)
{
	struct script_session *x = holder(s, "UPDATE three SET v = 1"),
			      *first = script_session(s),
			      *second = script_at_first_gateway(s);
	uint32_t at = leader(s);

	script_send(s, first, "BEGIN; UPDATE three SET v = 10 * v + 2; COMMIT");
	client_sleep(s->client, SECOND);
	s->held.when = is_second_lock;
	script_lead_at(s, at % 3 + 1);
	script_send(
	    s, second, "BEGIN; UPDATE three SET v = 10 * v + 3; COMMIT");
	client_sleep(s->client, 50 * SCRIPT_MS);
	if (pick(s, 2)) {
		/* Its reservation ends, but it still has waited longer. */
		client_sleep(s->client, 900 * SCRIPT_MS);
		s->held.when = NULL;
		client_sleep(s->client, 100 * SCRIPT_MS);
	}
	script_run(s, x, "COMMIT");
	s->held.when = NULL;
	script_await(s, first);
	script_await(s, second);
	script_expect(s, script_run(s, x, "SELECT v FROM three"), "123",
	    "the waiters must keep their order");
}

static void
rollback_follows(struct script *s)
{
	struct script_session *x = holder(s, "SELECT FROM three FOR KEY SHARE"),
			      *y = script_session(s);

	script_run(s, x, "SAVEPOINT a; SELECT FROM three FOR UPDATE");
	change_leader(s);
	script_run(s, x, "ROLLBACK TO a");
	script_run(s, y, "SELECT FROM three FOR NO KEY UPDATE NOWAIT");
	script_expect(s,
	    script_run(s, y, "SELECT k FROM three FOR UPDATE SKIP LOCKED"),
	    "no row", "the earlier lock must stay");
	require(s, commits(s, x), "the holder must commit");
}

static void
work_travel(struct client *c)
{
	static const struct named_script all[] = {NAMED_SCRIPT(lock_stays),
	    NAMED_SCRIPT(lock_stays), NAMED_SCRIPT(queue_stays),
	    NAMED_SCRIPT(rollback_follows), NAMED_SCRIPT(table_lock_waits)};

	play(c, &all[rng_below(&c->rng, COUNT(all))]);
}

const struct scenario scenario_lock_travel = {
    .name = "lock_travel",
    .claim = "row locks and their queues outlast moves, handovers and restarts",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = setup,
    .work = work_travel,
    .check = work_travel,
    .apart = true,
};

/* ---- failures ---- */

static void
crash_leader(struct script *s)
{
	fleet_crash_node(&s->fleet->nodes[leader(s)], pick(s, 2), 5 * SECOND);
}

static void
rival_passes(struct script *s)
{
	const struct conflict *c = some_conflict(s);
	struct script_session *x = holder(s, c->holds);
	struct sim_host *hosts[] = {
	    s->fleet->nodes[leader(s)].host, s->fleet->gateways[0].host};
	uint64_t how = pick(s, 3);

	if (how < COUNT(hosts))
		sim_pause(hosts[how], sim_now(s->fleet->sim) + 7 * SECOND);
	else
		crash_leader(s);
	script_run(s, NULL, c->rival);
	/* A leader that has hung returns with the lock still in its table. */
	client_sleep(s->client, 25 * SECOND);
	if (how && pick(s, 2))
		crash_leader(s);
	require(s, !commits(s, x), "the holder must fail");
}

static void
no_rival(struct script *s)
{
	struct script_session *x = holder(s, "SELECT FROM three FOR SHARE");

	crash_leader(s);
	script_run(s, NULL, "BEGIN; SELECT FROM three FOR SHARE; COMMIT");
	client_sleep(s->client, pick(s, 2) * 25 * SECOND);
	require(s, commits(s, x), "the holder must commit");
}

static bool
is_prepare_at_one(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->to == SCRIPT_ONE &&
	       (f->kind == CL_MSG_PREPARE || f->kind == CL_MSG_BATCH);
}

/* The commit has been verified in `three`, but its write has yet to reach
 * `one`.
 */
static void
commit_in_progress(struct script *s)
{
	struct script_session *x = holder(s, "SELECT FROM three FOR SHARE"),
			      *y = script_session(s);

	script_run(s, x, "UPDATE one SET v = 1");
	crash_leader(s);
	script_run(s, y, "TABLE three");
	script_run(s, x, "UPDATE wide SET v = 1");
	s->held.when = is_prepare_at_one;
	script_send(s, x, "COMMIT");
	client_sleep(s->client, 300 * SCRIPT_MS);
	script_send(s, y,
	    "BEGIN; SELECT FROM three FOR NO KEY UPDATE; SELECT v FROM one");
	client_sleep(s->client, 200 * SCRIPT_MS);
	s->held.when = NULL;
	script_await(s, y);
	script_expect(s, &y->result, succeeds(s, x, 10) ? "1" : "0",
	    "the next holder must see what the last one commits");
}

/* The statement takes no row lock. Its parent is in a participant's group,
 * which has prepared while the child has yet to reach its own. */
static void
insert_in_progress(struct script *s)
{
	struct script_session *x = holder(s, "DELETE FROM child; COMMIT"),
			      *y = script_session(s);

	s->held.when = is_prepare_at_one;
	script_send(s, x,
	    "WITH w AS (UPDATE wide SET v = 1) INSERT INTO child VALUES (1)");
	client_sleep(s->client, 300 * SCRIPT_MS);
	script_send(s, y,
	    "BEGIN; SELECT FROM three FOR UPDATE; SELECT count(*) FROM child");
	client_sleep(s->client, 200 * SCRIPT_MS);
	s->held.when = NULL;
	script_await(s, x);
	script_expect(
	    s, script_await(s, y), "1", "the holder must see the child");
}

static void
work_rivals(struct client *c)
{
	static const struct named_script all[] = {NAMED_SCRIPT(rival_passes),
	    NAMED_SCRIPT(rival_passes), NAMED_SCRIPT(rival_passes),
	    NAMED_SCRIPT(no_rival), NAMED_SCRIPT(commit_in_progress),
	    NAMED_SCRIPT(insert_in_progress)};

	play(c, &all[rng_below(&c->rng, COUNT(all))]);
}

const struct scenario scenario_lock_rivals = {
    .name = "lock_rivals",
    .claim =
	"a lost row lock of any mode commits only if no rival has passed it",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = setup,
    .work = work_rivals,
    .check = work_rivals,
    .apart = true,
};

/* ---- escalated locks and exclusion constraints ---- */

static void
shape_escalated(struct fleet_conf *f)
{
	shape(f);
	f->row_locks_max = 1;
}

static void
escalated_rollback(struct script *s)
{
	struct script_session *x = holder(s, "INSERT INTO three VALUES (3)"),
			      *y = script_session(s);

	script_run(s, x,
	    "SAVEPOINT a; DELETE FROM child; DELETE FROM three WHERE k = 1");
	change_leader(s);
	script_run(s, x, "ROLLBACK TO a");
	script_run(s, y, "SELECT FROM three FOR UPDATE NOWAIT");
	script_send(s, y, "BEGIN; INSERT INTO three VALUES (3); ROLLBACK");
	client_sleep(s->client, SECOND);
	require(s, y->busy, "the earlier lock must stay");
	script_run(s, x, "ROLLBACK");
	require(s, succeeds(s, y, 1), "the rival must follow");
}

static void
claim_stays(struct script *s)
{
	struct script_session *y = script_session(s), *x;

	script_run(s, y, "ALTER TABLE three ADD r int4range");
	script_run(
	    s, y, "ALTER TABLE three ADD EXCLUDE USING gist (r WITH &&)");
	x = holder(s, "INSERT INTO three VALUES (3, 0, '[1,5)')");
	change_leader(s);
	script_send(
	    s, y, "BEGIN; INSERT INTO three VALUES (4, 0, '[4,9)'); ROLLBACK");
	change_leader(s);
	require(s, y->busy, "the overlapping row must wait");
	script_run(s, x, "ROLLBACK");
	require(s, succeeds(s, y, 1), "the rival must follow");
	script_run(s, y, "ALTER TABLE three DROP r");
}

static void
work_escalated(struct client *c)
{
	static const struct named_script all[] = {NAMED_SCRIPT(lock_stays),
	    NAMED_SCRIPT(rival_passes), NAMED_SCRIPT(queue_stays),
	    NAMED_SCRIPT(escalated_rollback), NAMED_SCRIPT(claim_stays)};

	play(c, &all[rng_below(&c->rng, COUNT(all))]);
}

const struct scenario scenario_lock_sets = {
    .name = "lock_sets",
    .claim = "escalated locks and exclusion claims travel, and COMMIT notices "
	     "a rival",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape_escalated,
    .setup = setup,
    .work = work_escalated,
    .check = work_escalated,
    .apart = true,
};

/* ---- the queue of table locks ---- */

/* The second table lock queues behind a writer. If the first holder then waits
 * for the second, that one goes ahead, and no transaction fails. */
static void
writer_keeps_turn(struct script *s)
{
	struct script_session *first = holder(s, "LOCK three IN SHARE MODE"),
			      *second = holder(s, "UPDATE one SET v = 1"),
			      *writer = script_session(s);
	bool cycle = pick(s, 2);

	script_send(s, writer, "UPDATE three SET v = 1");
	client_sleep(s->client, 500 * SCRIPT_MS);
	script_send(s, second, "LOCK three IN SHARE MODE; SELECT v FROM three");
	client_sleep(s->client, 12 * SECOND);
	require(s, second->busy, "the table lock must wait for its turn");
	script_send(
	    s, first, cycle ? "UPDATE one SET v = 2; COMMIT" : "COMMIT");
	for (int i = 0; i < 5 && second->busy; i++)
		client_sleep(s->client, SECOND);
	require(s, !second->busy, "the table lock must be granted");
	script_expect(s, script_await(s, second), cycle ? "0" : "1",
	    "only a cycle may change the order");
	script_run(s, second, "COMMIT");
	require(s, succeeds(s, first, 2) && succeeds(s, writer, 2),
	    "all must succeed");
}

static void
work_turns(struct client *c)
{
	play(c, &(struct named_script)NAMED_SCRIPT(writer_keeps_turn));
}

const struct scenario scenario_lock_turns = {
    .name = "lock_turns",
    .claim = "a table lock passes a waiting writer only to avoid a deadlock",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = setup,
    .work = work_turns,
    .check = work_turns,
    .apart = true,
};

/* ---- which rows a statement waits for ---- */

#define KEEP_ROW "INSERT INTO three VALUES (1, 7) ON CONFLICT DO NOTHING"

/* The leader sees the same lock before and after the holder's UPDATE. */
static void
insert_awaits_writer(struct script *s)
{
	struct script_session *x = holder(s, "SELECT FROM three FOR UPDATE"),
			      *y = script_session(s), *next = script_session(s);

	script_send(s, y, KEEP_ROW);
	require(s, succeeds(s, y, 3), "a lock must not delay the INSERT");
	script_run(s, x, "UPDATE three SET v = 1");
	script_send(s, next, "BEGIN; SELECT FROM three FOR UPDATE");
	client_sleep(s->client, SECOND);
	script_send(s, y, KEEP_ROW);
	change_leader(s);
	require(s, y->busy, "the INSERT must wait for the writer");
	if (pick(s, 2)) {
		script_run(s, x, "DELETE FROM three; COMMIT");
		require(s, succeeds(s, y, 3), "the INSERT must follow");
		script_expect(s, script_run(s, NULL, "SELECT v FROM three"),
		    "7", "the INSERT must replace the deleted row");
	} else {
		script_run(s, x, "COMMIT");
		require(s, succeeds(s, y, 3),
		    "the next holder must not delay the INSERT");
	}
	script_await(s, next);
	script_run(s, next, "ROLLBACK");
}

#define TAKE_CODE "INSERT INTO coded VALUES (2, 1, 0)"

/* The writer has not locked the entry of the value. */
static void
duplicate_awaits_owner(struct script *s)
{
	struct script_session *x, *y = script_session(s);

	script_run(
	    s, NULL, "DELETE FROM coded; INSERT INTO coded VALUES (1, 1, 0)");
	x = holder(s, "SELECT FROM coded FOR UPDATE");
	script_run(s, x, "SAVEPOINT s; UPDATE coded SET v = 1");
	script_send(s, y, TAKE_CODE " ON CONFLICT DO NOTHING");
	client_sleep(s->client, SECOND / 2);
	require(s, y->busy, "DO NOTHING must wait for the writer");
	script_run(s, x, "ROLLBACK TO s");
	client_sleep(s->client, SECOND / 4);
	require(s, !y->busy, "the wait must end with the write");
	script_await(s, y);
	script_run(s, x, "UPDATE coded SET v = 1");
	script_send(
	    s, y, pick(s, 2) ? TAKE_CODE : "BEGIN; " TAKE_CODE "; COMMIT");
	client_sleep(s->client, SECOND);
	require(s, y->busy, "the duplicate must wait for the writer");
	script_run(s, x, "DELETE FROM coded; COMMIT");
	require(s, succeeds(s, y, 3), "the INSERT must get the freed value");
}

/* The query locks both rows of `three` before it finds `one` locked. */
static void
waiter_frees_later_rows(struct script *s)
{
	struct script_session *x = holder(s, "SELECT FROM one FOR UPDATE"),
			      *y = script_session(s);

	script_run(s, NULL, "INSERT INTO three VALUES (2, 0)");
	script_send(
	    s, y, "SELECT FROM three, one ORDER BY three.k DESC FOR UPDATE");
	client_sleep(s->client, 3 * SECOND);
	require(s, y->busy, "the query must wait");
	script_send(s, x, "SELECT FROM three WHERE k = 1 FOR UPDATE NOWAIT");
	require(s, succeeds(s, x, 3), "the later row must be free");
	script_run(s, x, "COMMIT");
	require(s, succeeds(s, y, 3), "the query must follow");
	script_run(s, NULL, "DELETE FROM three WHERE k = 2");
}

static void
setup_needs(struct client *c)
{
	struct sim_pg_result r;

	setup(c);
	(void)client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS coded (k int PRIMARY KEY, code int "
	    "UNIQUE, v int)");
}

static void
work_needs(struct client *c)
{
	play(c, &(struct named_script)NAMED_SCRIPT(duplicate_awaits_owner));
	play(c, &(struct named_script)NAMED_SCRIPT(insert_awaits_writer));
	play(c, &(struct named_script)NAMED_SCRIPT(waiter_frees_later_rows));
}

const struct scenario scenario_lock_needs = {
    .name = "lock_needs",
    .claim = "a statement waits only for the rows that it needs, and holds no "
	     "later ones",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = setup_needs,
    .work = work_needs,
    .check = work_needs,
    .apart = true,
};

/* ---- SHARE beside a locking clause ---- */

static void
share_passes_locker(struct script *s)
{
	struct script_session *x = holder(s,
				  "SELECT FROM three WHERE k = 1 FOR UPDATE"),
			      *y = script_session(s);
	bool early = pick(s, 2), writes = pick(s, 3);

	if (early)
		change_leader(s);
	script_send(s, y, "BEGIN; LOCK three IN SHARE MODE");
	client_sleep(s->client, 3 * SECOND);
	require(s, !y->busy, "the table lock must pass the row lock");
	if (!early)
		change_leader(s);
	script_send(s, x,
	    writes ? "UPDATE three SET v = 1 WHERE k = 1"
		   : "UPDATE one SET v = 1; COMMIT");
	client_sleep(s->client, 3 * SECOND);
	require(s, x->busy == writes, "only a write of the table must wait");
	script_run(s, y, "COMMIT");
	require(
	    s, succeeds(s, x, 2) && commits(s, x), "the holder must commit");
}

static void
share_awaits_writer(struct script *s)
{
	struct script_session *x = holder(s,
				  "SELECT FROM three WHERE k = 1 FOR UPDATE"),
			      *y = script_session(s);

	script_run(s, x, "UPDATE three SET v = 1 WHERE k = 1");
	script_send(
	    s, y, "BEGIN; LOCK three IN SHARE MODE; SELECT v FROM three");
	client_sleep(s->client, 100 * SCRIPT_MS);
	change_leader(s);
	require(s, y->busy, "the table lock must wait for the write");
	script_run(s, x, "COMMIT");
	script_expect(
	    s, script_await(s, y), "1", "its holder must see the write");
	script_run(s, y, "COMMIT");
}

static bool
is_poll(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_RELAY_POLL;
}

static void
share_awaits_silent_writer(struct script *s)
{
	struct script_session *x = script_session(s),
			      *y = script_at_first_gateway(s);

	script_run(s, x, "BEGIN; SELECT FROM three WHERE k = 1 FOR UPDATE");
	script_run(s, x, "UPDATE three SET v = 1 WHERE k = 1");
	s->held.when = is_poll;
	script_send(
	    s, y, "BEGIN; LOCK three IN SHARE MODE; SELECT v FROM three");
	client_sleep(s->client, 12 * SECOND);
	require(s, y->busy, "the table lock must wait for the write");
	s->held.when = NULL;
	script_run(s, x, "COMMIT");
	script_expect(
	    s, script_await(s, y), "1", "its holder must see the write");
	script_run(s, y, "COMMIT");
}

/* It needs no answer while no row is locked, and NOWAIT limits its wait. */
static void
share_passes_silent_gateway(struct script *s)
{
	struct script_session *x = script_at_first_gateway(s),
			      *y = script_at_first_gateway(s);
	bool locked = pick(s, 2);

	if (locked)
		script_run(s, x, "BEGIN; SELECT FROM three FOR UPDATE");
	s->held.when = is_poll;
	script_send(s, y,
	    locked ? "BEGIN; LOCK three IN SHARE MODE NOWAIT"
		   : "BEGIN; LOCK three IN SHARE MODE");
	require(s, succeeds(s, y, locked ? 3 : 1), "the lock must be granted");
	s->held.when = NULL;
}

/* The commit has returned, but `fast` has only its Prepare. */
static void
nowait_awaits_ended_write(struct script *s)
{
	struct script_session *y = script_session(s);

	script_run(s, y, "SELECT FROM wide, fast");
	s->held.resolves = true;
	script_run(s, NULL, "UPDATE wide SET v = 1; UPDATE fast SET v = 1");
	script_send(s, y, "BEGIN; LOCK fast IN SHARE MODE NOWAIT");
	client_sleep(s->client, 2 * SECOND);
	s->held.resolves = false;
	require(s, succeeds(s, y, 5), "NOWAIT must not meet an ended write");
}

static void
index_passes_locker(struct script *s)
{
	struct script_session *x = holder(s, "SELECT FROM three FOR UPDATE"),
			      *y = script_session(s);

	script_send(s, y, "CREATE UNIQUE INDEX three_v ON three (v)");
	client_sleep(s->client, 5 * SECOND);
	require(s, !y->busy, "the backfill must pass the row lock");
	require(s, commits(s, x), "the holder must commit");
	script_run(s, y, "DROP INDEX three_v");
}

static void
work_share(struct client *c)
{
	static const struct named_script all[] = {
	    NAMED_SCRIPT(share_passes_locker),
	    NAMED_SCRIPT(share_awaits_writer),
	    NAMED_SCRIPT(share_awaits_silent_writer),
	    NAMED_SCRIPT(share_passes_silent_gateway),
	    NAMED_SCRIPT(nowait_awaits_ended_write),
	    NAMED_SCRIPT(index_passes_locker)};

	play(c, &all[rng_below(&c->rng, COUNT(all))]);
}

const struct scenario scenario_lock_share = {
    .name = "lock_share",
    .claim = "SHARE and a unique index pass locked rows, and no write of those "
	     "passes SHARE",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = shape,
    .setup = setup,
    .work = work_share,
    .check = work_share,
    .apart = true,
};
