/* Scripts (script.h) for snapshots that ask only some nodes, or none
 * (doc/internals/snapshots.md). Unlike snapshot_rules it runs with leases, so
 * that leaders use a snapshot's age. */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS       SCRIPT_MS
#define AHEAD_MS 420 /* within the allowed skew */
#define FOLLOWER (SCRIPT_ONE + 3)

#define BEGIN_BLOCK  "BEGIN ISOLATION LEVEL REPEATABLE READ; "
#define READ(table)  "SELECT v FROM " table " WHERE k = 1"
#define WRITE(table) "UPDATE " table " SET v = 1 WHERE k = 1"

static const char acknowledged[] = "a read must find an acknowledged write";

/* ---- the timeline ---- */

static bool
is_anchor_reply(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->from == SCRIPT_ONE && f->kind == CL_MSG_ROWS;
}

/* Begins a statement whose timestamp `one` chooses below the latest writes. */
static void
begin_behind(struct script *s, struct script_session *x, const char *table)
{
	sim_clock_skew(s->fleet->nodes[SCRIPT_ONE].host, -300 * MS);
	s->held.when = is_anchor_reply;
	script_send(s, x,
	    arena_printf(
		s->client->arena, READ("one") " UNION ALL " READ("%s"), table));
}

static void
finish_behind(struct script *s, struct script_session *reader)
{
	s->held = (struct script_held){.when = NULL};
	script_expect(s, script_await(s, reader), "1", acknowledged);
}

/* When the read begins, `fast` has only the Prepare, which is below the commit.
 */
static void
resolved_later(struct script *s)
{
	struct script_session *reader = script_session(s);

	s->held.resolves = true;
	script_run(s, NULL, WRITE("three") "; " WRITE("fast"));
	begin_behind(s, reader, "fast");
	client_sleep(s->client, 100 * MS);
	finish_behind(s, reader);
}

static void
leader_returns(struct script *s)
{
	struct script_session *reader = script_session(s);
	uint32_t leader = script_leader(s);

	script_lead_at(s, leader == FOLLOWER ? FOLLOWER - 1 : FOLLOWER);
	script_run(s, NULL, WRITE("three"));
	begin_behind(s, reader, "three");
	client_sleep(s->client, 100 * MS);
	script_lead_at(s, leader);
	finish_behind(s, reader);
}

static void
clocks_drift(struct script *s)
{
	struct script_session *reader = script_session(s);

	sim_clock_drift(s->fleet->gateways[1].host, 50000);
	sim_clock_drift(s->fleet->nodes[SCRIPT_FAST].host, -50000);
	script_run(s, NULL, WRITE("fast"));
	begin_behind(s, reader, "fast");
	client_sleep(s->client, 400 * MS);
	finish_behind(s, reader);
}

/* ---- transaction blocks ---- */

static void
write_ahead(struct script *s)
{
	script_hurry(s, SCRIPT_FAST, AHEAD_MS);
	script_run(s, script_at_first_gateway(s), WRITE("fast"));
}

static bool
is_from_fast(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->from == SCRIPT_FAST;
}

/* Earlier blocks with the same first query have read nothing else. The gateway
 * hears of the write only after this block has begun. */
static void
block_reads_on(struct script *s)
{
	struct script_session *reader = script_session(s);

	for (int i = 0; i < 20; i++)
		script_run(s, reader, BEGIN_BLOCK READ("one") "; COMMIT");
	s->held.when = is_from_fast;
	write_ahead(s);
	script_send(s, reader, BEGIN_BLOCK READ("one") "; " READ("fast"));
	client_sleep(s->client, 20 * MS);
	finish_behind(s, reader);
	if (!strcmp(reader->result.sqlstate, ERRCODE_SERIALIZATION_FAILURE))
		run_fail(s->client->run, "a block that only reads got 40001");
}

/* The round ends without SCRIPT_FAST, so the read there may be refused. */
static void
round_lacks_answer(struct script *s)
{
	struct script_session *reader = script_session(s);

	s->held.when = is_from_fast;
	script_run(s, reader, BEGIN_BLOCK "SELECT 1; COMMIT");
	write_ahead(s);
	script_run(s, reader, BEGIN_BLOCK READ("one"));
	s->held = (struct script_held){.when = NULL};
	script_expect(
	    s, script_run(s, reader, READ("fast")), "1", acknowledged);
	s->abandoned &=
	    !!strcmp(reader->result.sqlstate, ERRCODE_CANNOT_CONNECT_NOW);
}

/* A refusal would abandon the script. */
static void
later_write_is_certain(struct script *s)
{
	struct script_session *reader = script_session(s);

	script_run(s, reader, BEGIN_BLOCK READ("one"));
	client_sleep(s->client, 10 * MS);
	script_run(s, NULL, WRITE("fast"));
	script_expect(s, script_run(s, reader, READ("fast")), "0",
	    "a block must not see a write that began after its first query");
}

/* The new leader's timeline begins after the snapshot. */
static void
block_outlives_leader(struct script *s)
{
	struct script_session *reader = script_session(s);

	script_run(s, reader, BEGIN_BLOCK READ("one"));
	client_sleep(s->client, 50 * MS);
	script_run(s, script_at_first_gateway(s), WRITE("three"));
	script_lead_at(
	    s, script_leader(s) == FOLLOWER ? FOLLOWER - 1 : FOLLOWER);
	client_sleep(s->client, 800 * MS);
	script_expect(s, script_run(s, reader, READ("three")), "0",
	    "a block must keep its snapshot after a change of leader");
}

/* ---- statements that restart ---- */

static void
change_restarts(struct script *s)
{
	struct script_session *reader = script_session(s);

	write_ahead(s);
	script_expect(s,
	    script_run(s, reader,
		"UPDATE one SET v = v + (" READ(
		    "fast") ") WHERE k = 1 RETURNING v"),
	    "1", acknowledged);
}

/* ---- rounds ---- */

/* The coordinator's clock leaps after the Prepare, and the cursor's round at
 * first asks only the participant. */
static void
decided_outside(struct script *s)
{
	struct script_session *writer = script_at_first_gateway(s);
	struct script_session *reader = script_session(s);
	uint32_t leader = script_leader(s);

	script_run(s, reader, "BEGIN");
	script_hurry(s, SCRIPT_FAST, 0);
	s->held.resolves = true;
	script_send(s, writer, WRITE("three") "; " WRITE("fast"));
	script_wait(s, script_fast_has_part, 300);
	sim_clock_skew(s->fleet->nodes[leader].host, AHEAD_MS * MS);
	s->held.to[leader] = false;
	script_await(s, writer);
	script_run(s, reader, "DECLARE c CURSOR FOR " READ("fast"));
	s->held = (struct script_held){.when = NULL};
	script_expect(s, script_run(s, reader, "FETCH c"), "1", acknowledged);
}

static void
round_in_flight(struct script *s)
{
	struct script_session *reader = script_at_first_gateway(s);

	s->held.round = true;
	script_send(s, script_at_first_gateway(s), BEGIN_BLOCK "SELECT 1");
	client_sleep(s->client, 50 * MS);
	script_run(s, NULL, WRITE("one"));
	script_send(s, reader, BEGIN_BLOCK "SELECT 1; " READ("one"));
	client_sleep(s->client, 50 * MS);
	s->held.round = false;
	script_expect(s, script_await(s, reader), "1", acknowledged);
}

/* ---- followers ---- */

static bool
is_from_afar(const struct script *s, const struct script_frame *f)
{
	return f->second_gateway && f->from < SCRIPT_NODES &&
	       f->from != FOLLOWER && sim_now(s->fleet->sim) / MS % 47 > 5;
}

static bool
is_from_afar_or_entry(const struct script *s, const struct script_frame *f)
{
	return is_from_afar(s, f) ||
	       (f->to == FOLLOWER && f->kind == CL_MSG_APPEND);
}

static void
nearest_replica_lags(struct script *s)
{
	struct script_session *reader = script_session(s);

	s->held.when = is_from_afar;
	client_sleep(s->client, 7000 * MS);
	script_lead_at(s, FOLLOWER - 1);
	s->held.when = is_from_afar_or_entry;
	script_run(s, script_at_first_gateway(s), WRITE("three"));
	client_sleep(s->client, 600 * MS);
	script_expect(s,
	    script_run(
		s, reader, "BEGIN AS OF SYSTEM TIME '-250ms'; " READ("three")),
	    "1", "a read of the past must find the writes before its time");
}

static bool
is_from_afar_or_rows(const struct script *s, const struct script_frame *f)
{
	return is_from_afar(s, f) ||
	       (f->from != FOLLOWER && f->kind == CL_MSG_ROWS);
}

/* The first read lets the leader close the idle group's past. */
static void
nearest_replica_answers(struct script *s)
{
	static const char past[] =
	    "BEGIN AS OF SYSTEM TIME '-900ms'; " READ("three") "; COMMIT";
	struct script_session *reader = script_session(s);

	s->held.when = is_from_afar;
	client_sleep(s->client, 7000 * MS);
	script_run(s, reader, past);
	client_sleep(s->client, 300 * MS);
	s->held.when = is_from_afar_or_rows;
	script_send(s, reader,
	    arena_printf(s->client->arena,
		"%s; SET CONSISTENCY ONE; " READ("three"), past));
	client_sleep(s->client, 400 * MS);
	s->abandoned |= reader->busy;
	s->held.when = NULL;
	script_expect(
	    s, script_await(s, reader), "0", "the row has not changed");
}

/* ---- the scenario ---- */

static const struct named_script scripts[] = {NAMED_SCRIPT(resolved_later),
    NAMED_SCRIPT(leader_returns), NAMED_SCRIPT(clocks_drift),
    NAMED_SCRIPT(block_reads_on), NAMED_SCRIPT(later_write_is_certain),
    NAMED_SCRIPT(round_lacks_answer), NAMED_SCRIPT(block_outlives_leader),
    NAMED_SCRIPT(change_restarts), NAMED_SCRIPT(decided_outside),
    NAMED_SCRIPT(round_in_flight), NAMED_SCRIPT(nearest_replica_lags),
    NAMED_SCRIPT(nearest_replica_answers)};

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 100 * MS;
	f->leader_lease_us = 600 * MS;
}

static void
work(struct client *c)
{
	script_play_all(c, scripts, sizeof scripts / sizeof *scripts);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, READ("three")) && r.n_rows != 1)
		run_fail(c->run, "a table of one row has %u rows", r.n_rows);
}

const struct scenario scenario_local_snapshots = {
    .name = "local_snapshots",
    .claim = "snapshots that ask only some nodes miss no acknowledged write",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};
