/* Scripts (script.h) for races that random faults produce in fewer than one
 * seed of a hundred. */
#include "gateway/worker/worker.h"
#include "regress/sim/ledger.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/placement/rounds.h"

#define MS       SCRIPT_MS
#define ATTEMPTS 8u
#define CREATE_SLOT                                                            \
	"SELECT pg_create_logical_replication_slot('s', 'test_decoding', "     \
	"true)"
#define CHANGES_OF(table)                                                      \
	"SELECT count(*) FROM pg_logical_slot_get_changes('s', NULL, NULL) "   \
	"WHERE data ~ '" table "'"

/* ---- a coordinator that leads again in a later term ---- */

/* invariants.c fails the run if the later term commits the first attempt. */
static void
coordinator_returns(struct script *s)
{
	struct script_session *writer = script_session(s);
	uint32_t leader;

	/* This opens the connection between the two leaders. */
	script_run(s, writer, "UPDATE three SET v = 0; UPDATE fast SET v = 0");
	script_run(s, writer,
	    "BEGIN; UPDATE three SET v = v + 1 WHERE k = 1; "
	    "UPDATE fast SET v = v + 1 WHERE k = 1");
	leader = script_leader(s);
	s->held.from = SCRIPT_FAST;
	s->held.to[leader] = true;
	script_send(s, writer, "COMMIT");
	script_wait(s, script_fast_has_part, 1000);
	script_lead_at(s, leader % 3 + 1);
	script_lead_at(s, leader);
	s->held.to[leader] = false;
	script_await(s, writer);
	script_expect(s,
	    script_run(
		s, NULL, "SELECT three.v || '/' || fast.v FROM three, fast"),
	    "1/1", "a commit must be applied once in both groups");
}

/* ---- write skew over a column that one gateway does not know ---- */

static void
column_unknown_at_commit(struct script *s)
{
	struct script_session *late = script_session(s);

	script_run(s, late, "DROP TABLE IF EXISTS o");
	script_run(s, late,
	    arena_printf(s->client->arena,
		"CREATE TABLE o (PRIMARY KEY (k)) WITH (nodes = '%u')",
		script_member(s, SCRIPT_FAST)));
	script_run(s, late, "INSERT INTO o (k, known) VALUES (0, 0)");
	script_run(s, late,
	    "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT k FROM o WHERE added > "
	    "0; "
	    "INSERT INTO o (k, known) VALUES (1, 1)");
	s->held.when = script_brings_catalog;
	script_run(s, script_at_first_gateway(s),
	    "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT k FROM o WHERE known > "
	    "0; "
	    "INSERT INTO o (k, added) VALUES (2, 1); COMMIT");
	script_send(s, late, "COMMIT");
	client_sleep(s->client, 4000 * MS);
	s->held.when = NULL;
	while (late->busy)
		client_sleep(s->client, MS);
	script_expect(s, script_run(s, NULL, "SELECT count(*) FROM o"), "2",
	    "only one of two transactions with write skew may commit");
}

/* ---- a table that moves while a reply is in flight ---- */

static bool
is_held_reply(const struct script *s, const struct script_frame *f)
{
	return f->second_gateway && f->from == s->held.from;
}

static void
hold_replies(struct script *s, uint32_t node)
{
	s->held.from = node;
	s->held.when = is_held_reply;
}

/* The table shares the group of `one`. */
static void
create_mover(struct script *s)
{
	script_run(s, NULL, "DROP TABLE IF EXISTS mover");
	script_create(s, "mover", SCRIPT_ONE, 1);
}

static void
move_to_fast(struct script *s)
{
	script_run(s, script_at_first_gateway(s),
	    arena_printf(s->client->arena,
		"ALTER TABLE mover SET (nodes = '%u')",
		script_member(s, SCRIPT_FAST)));
}

/* Whether it shares the group of `fast`, by the second gateway's catalog. */
static bool
has_joined(const struct script *s)
{
	const struct cl_catalog *c =
	    gw_worker_catalog(s->fleet->gateways[1].worker);
	const struct cl_table *t =
	    cl_catalog_table(c, script_table_id(c, "mover"));

	return t &&
	       t->placement ==
		   cl_catalog_table(c, script_table_id(c, "fast"))->placement;
}

/* The gateway gives up the silent connection, and retries at the old group. */
static void
retry_after_leaving(struct script *s)
{
	struct script_session *writer = script_session(s);

	create_mover(s);
	script_run(s, writer, "SELECT v FROM mover WHERE k = 1");
	hold_replies(s, SCRIPT_ONE);
	script_send(s, writer, "UPDATE mover SET v = v + 1 WHERE k = 1");
	client_sleep(s->client, 20 * MS);
	move_to_fast(s);
	client_sleep(s->client, 8000 * MS);
	s->held.when = NULL;
	script_await(s, writer);
	script_expect(s, script_run(s, NULL, "SELECT v FROM mover"), "1",
	    "a retry after its table has left must not be applied again");
}

/* The first read takes its timestamp from the idle group of `fast`. Reads
 * repeat until the table joins that group during one of them. */
static void
join_during_first_read(struct script *s)
{
	struct script_session *reader = script_session(s);
	struct script_session *writer = script_at_first_gateway(s);
	bool joined = false;

	create_mover(s);
	script_run(s, reader, "TABLE mover");
	move_to_fast(s);
	for (unsigned i = 1; !joined && !s->abandoned; i++) {
		script_run(s, writer, "UPDATE mover SET v = v + 1 WHERE k = 1");
		s->abandoned |= has_joined(s) || i == 100;
		hold_replies(s, SCRIPT_FAST);
		script_send(s, reader,
		    "SELECT v FROM mover WHERE k = (SELECT v + 1 FROM fast "
		    "WHERE k = 1)");
		client_sleep(
		    s->client, rng_between(&s->client->rng, 300, 700) * MS);
		joined = has_joined(s);
		s->held.when = NULL;
		script_expect(s, script_await(s, reader),
		    arena_printf(s->client->arena, "%u", i),
		    "a read must see what was acknowledged before it");
	}
}

/* ---- a table that is dropped while it leaves its group ---- */

static bool
is_fenced(const struct script *s)
{
	uint32_t id = script_table_id(
	    s->fleet->nodes[SCRIPT_FAST].node->catalog.snap, "brief");

	return id && st_group_left(script_group(s, SCRIPT_FAST, "fast"), id);
}

static bool
reports_fence(const struct script *s, const struct script_frame *f)
{
	return f->from == SCRIPT_FAST && f->kind == CL_MSG_PROGRESS &&
	       is_fenced(s);
}

static void
drop_behind_fence(struct script *s)
{
	struct script_session *owner = script_session(s);

	script_create(s, "brief", SCRIPT_FAST, 1);
	script_run(s, owner, CREATE_SLOT);
	s->abandoned = s->abandoned || !ledger_remove_journals(s->client);
	script_run(s, owner, "UPDATE brief SET v = 1");
	s->held.when = reports_fence;
	script_run(s, owner,
	    arena_printf(s->client->arena,
		"ALTER TABLE brief SET (nodes = '%u')",
		script_member(s, SCRIPT_ONE)));
	script_wait(s, is_fenced, 5000);
	script_run(s, owner, "DROP TABLE brief");
	s->held.when = NULL;
	if (s->abandoned)
		return;
	script_expect(s, script_run(s, owner, CHANGES_OF("brief")), "1",
	    "a slot must have the changes of a dropped table");
	if (s->abandoned)
		run_fail(s->client->run, "a slot cannot read a table that was "
					 "dropped during its move");
}

/* ---- a notification from a gateway that was cut off ---- */

static bool
cuts_off_sender(const struct script *s, const struct script_frame *f)
{
	return f->second_gateway &&
	       script_group(s, SCRIPT_FAST, "fast")->raft->last > s->index;
}

/* The listener begins after the first sender has left the roster, so nothing
 * tells it of that sender's commit. */
static void
notification_overtaken(struct script *s)
{
	struct script_session *sender = script_session(s);
	struct script_session *listener = script_at_first_gateway(s);
	struct sim_pg_result r;
	uint64_t started;

	script_run(s, sender,
	    "BEGIN; UPDATE fast SET v = 1 WHERE k = 1; NOTIFY c, '1'");
	s->index = script_group(s, SCRIPT_FAST, "fast")->raft->last;
	s->held.when = cuts_off_sender;
	script_send(s, sender, "COMMIT");
	client_sleep(s->client, 8000 * MS);
	script_run(s, listener, "LISTEN c");
	script_run(
	    s, listener, "UPDATE fast SET v = 2 WHERE k = 1; NOTIFY c, '2'");
	script_run(s, listener, "SELECT 1");
	s->held.when = NULL;
	script_await(s, sender);
	if (!s->abandoned &&
	    client_query(&listener->client, &r, &started, "SELECT 1") &&
	    r.n_notified)
		run_fail(s->client->run,
		    "a notification arrived after that of a later commit");
}

/* ---- a search for a leader whose turns end early ---- */

struct search {
	struct st_node *node;
	bool ended, found;
};

/* Each answer takes longer than a turn, and only member 3 knows a leader. */
static const struct cl_progress *
answer_slowly(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	struct world *w = r->node->world;
	struct cl_progress *answer = NEW(a, struct cl_progress);

	fiber_sleep(w, world_mono_us(w) + (60 + world_random_u64(w) % 20) * MS);
	st_rounds_unknown(a, q->slots, q->n, answer);
	if (q->member == 3)
		answer->slots[0].state = CL_SLOT_DONE;
	return answer;
}

static void
search_fiber(void *arg)
{
	struct search *x = arg;
	struct cl_slot_map slot = {
	    .n = SCRIPT_NODES, .members = {1, 5, 4, 3, 2}};
	struct cl_placement p = {
	    .id = UINT16_MAX, .n_slots = 1, .slots = &slot};
	struct arena *a = arena_new(x->node->arena, "search");

	for (unsigned turn = 0; turn < 100 && !x->found; turn++) {
		struct st_rounds r = {.node = x->node,
		    .arena = a,
		    .placement = &p,
		    .waits = true,
		    .ask = answer_slowly};

		x->found = st_rounds_run(&r) == ST_ROUNDS_DONE;
	}
	arena_free(a);
	x->ended = true;
}

static void
search_in_short_turns(struct script *s)
{
	for (uint32_t i = 0; i < SCRIPT_NODES; i++) {
		struct search x = {.node = s->fleet->nodes[i].node};

		if (!st_leads_catalog(x.node))
			continue;
		sim_spawn(s->fleet->nodes[i].host, "search", search_fiber, &x);
		while (!x.ended)
			client_sleep(s->client, 10 * MS);
		s->abandoned |= !st_leads_catalog(x.node);
		if (!x.found && !s->abandoned)
			run_fail(s->client->run,
			    "the search never asks one of the replicas");
		return;
	}
	s->abandoned = true;
}

/* ---- the scenario ---- */

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->two_rounds = true;
}

static void
work(struct client *c)
{
	script_insist(c, "coordinator_returns", coordinator_returns, ATTEMPTS);
	script_insist(
	    c, "column_unknown_at_commit", column_unknown_at_commit, ATTEMPTS);
	script_insist(
	    c, "search_in_short_turns", search_in_short_turns, ATTEMPTS);
	script_insist(
	    c, "join_during_first_read", join_during_first_read, ATTEMPTS);
	script_insist(c, "retry_after_leaving", retry_after_leaving, ATTEMPTS);
	script_insist(c, "drop_behind_fence", drop_behind_fence, ATTEMPTS);
	script_insist(
	    c, "notification_overtaken", notification_overtaken, ATTEMPTS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k FROM mover WHERE v = 1") &&
	    r.n_rows != 1)
		run_fail(
		    c->run, "the moved table has %u updated rows", r.n_rows);
}

const struct scenario scenario_rare_races = {
    .name = "rare_races",
    .claim =
	"late messages stay harmless across elections, moves and new columns",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .holds_us = LEDGER_HOLDS_US,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};
