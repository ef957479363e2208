/* A block changes one table of a foreign key, while another session writes the
 * other. That table keeps its schema version. */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS SCRIPT_MS
/* A node without the tables. */
#define BYSTANDER 3u

#define ORPHANS                                                                \
	"SELECT count(*) FROM child WHERE k NOT IN (SELECT k FROM parent)"

static const char *
replacement(struct script *s)
{
	return rng_below(&s->client->rng, 2)
		   ? "BEGIN; TRUNCATE child"
		   : "BEGIN; ALTER TABLE child ALTER v TYPE bigint";
}

/* Parent 2 has no child. Returns the session that changes the child table. */
static struct script_session *
create_family(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);

	script_run(s, owner, "DROP TABLE IF EXISTS child, parent");
	script_create(s, "parent", SCRIPT_FAST, 1);
	script_create(s, "child", SCRIPT_FAST, 1);
	script_run(s, owner, "INSERT INTO parent VALUES (2, 0)");
	script_run(s, owner,
	    "ALTER TABLE child ADD FOREIGN KEY (k) REFERENCES parent "
	    "ON DELETE CASCADE");
	return owner;
}

static void
isolate_node(const struct script *s, uint32_t node)
{
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		if (i != node)
			sim_net_block(s->fleet->nodes[i].host,
			    s->fleet->nodes[node].host, true);
}

static void
cut_gateway(const struct script *s, uint32_t node, bool cut)
{
	sim_net_block(
	    s->fleet->gateways[1].host, s->fleet->nodes[node].host, cut);
}

/* Sends the COMMIT of the second gateway's session, `pause_ms` after that
 * gateway can reach the tables' leader again. */
static void
commit_late(struct script *s, struct script_session *late, uint64_t pause_ms)
{
	cut_gateway(s, SCRIPT_FAST, false);
	client_sleep(s->client, pause_ms * MS);
	script_send(s, late, "COMMIT");
	client_sleep(s->client, 3000 * MS);
	sim_net_heal(s->fleet->sim);
	while (late->busy)
		client_sleep(s->client, MS);
	script_expect(s, script_run(s, NULL, ORPHANS), "0",
	    "a missed writer must not leave an orphan");
	/* The later scripts need the gateway back in the relay's roster. */
	client_sleep(s->client, 10000 * MS);
}

/* The deleter has no row locks, and its gateway reaches only a node with an old
 * catalog, so the change does not wait for it. The tables' leader gets the
 * holds, but misses their commit. The deleter then searches the old table
 * there, `pause_ms` after its gateway can reach that leader again. */
static void
miss_deleter(struct script *s, uint64_t pause_ms)
{
	struct script_session *owner = create_family(s);
	struct script_session *deleter = script_session(s);

	script_run(s, deleter, "BEGIN ATOMIC");
	script_run(s, deleter, "DELETE FROM parent WHERE k = 2");
	isolate_node(s, BYSTANDER);
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		cut_gateway(s, i, i != BYSTANDER);
	script_run(s, owner, replacement(s));
	isolate_node(s, SCRIPT_FAST);
	script_run(s, owner, "COMMIT");
	script_run(s, owner, "INSERT INTO child VALUES (2, 0)");
	commit_late(s, deleter, pause_ms);
}

static void
play_stale_deleter(struct script *s)
{
	miss_deleter(s, 0);
}

static void
play_informed_deleter(struct script *s)
{
	miss_deleter(s, 2000);
}

/* The change waits for the open delete, so that both can commit. */
static void
play_open_deleter(struct script *s)
{
	struct script_session *owner = create_family(s);
	struct script_session *deleter = script_session(s);

	script_run(s, deleter, "BEGIN; DELETE FROM parent WHERE k = 2");
	script_send(s, owner, replacement(s));
	client_sleep(s->client, 500 * MS);
	if (!s->abandoned && !owner->busy && owner->result.status == SIM_PG_OK)
		run_fail(s->client->run, "the change passed an open delete");
	script_run(s, deleter, "COMMIT");
	script_await(s, owner);
	script_run(s, owner, "COMMIT");
}

/* Writes that remove no key commit before, during and after the change. */
static void
play_other_writers(struct script *s)
{
	struct script_session *owner = create_family(s);
	struct script_session *early = script_session(s);

	script_run(s, early, "BEGIN; UPDATE parent SET v = v + 1 WHERE k = 1");
	script_run(s, owner, replacement(s));
	script_run(s, NULL, "INSERT INTO parent VALUES (3, 2)");
	script_run(s, owner, "INSERT INTO child VALUES (3, 0); COMMIT");
	script_run(s, early, "COMMIT");
	script_expect(s, script_run(s, NULL, "SELECT sum(v) FROM parent"), "3",
	    "the parent must have both writes");
}

/* The writer's gateway misses a rewrite of the parent, and the delete of the
 * row that it has checked. */
static void
play_stale_child(struct script *s)
{
	struct script_session *owner = create_family(s);
	struct script_session *writer = script_session(s);

	script_run(s, writer, "BEGIN ATOMIC");
	script_run(s, writer, "INSERT INTO child VALUES (2, 0)");
	isolate_node(s, BYSTANDER);
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		cut_gateway(s, i, i != BYSTANDER);
	script_run(s, owner, "BEGIN; ALTER TABLE parent ALTER v TYPE bigint");
	script_run(s, owner, "DELETE FROM parent WHERE k = 2");
	script_run(s, owner, "COMMIT");
	commit_late(s, writer, 0);
}

static bool
is_proposal(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_PROPOSE && !f->second_gateway;
}

/* A change of the child passes a delete that waits for a row. The delete
 * cascades before the change has its hold, and must commit all the same. */
static void
play_passed_deleter(struct script *s)
{
	struct script_session *owner = create_family(s);
	struct script_session *locker = script_session(s);
	struct script_session *deleter = script_session(s);

	script_run(
	    s, locker, "BEGIN; SELECT FROM parent WHERE k = 1 FOR UPDATE");
	script_run(s, deleter, "BEGIN");
	script_send(s, deleter, "DELETE FROM parent WHERE k = 1");
	client_sleep(s->client, 200 * MS);
	s->held.when = is_proposal;
	script_send(s, owner, "BEGIN; CREATE UNIQUE INDEX ON child (v)");
	client_sleep(s->client, 200 * MS);
	script_run(s, locker, "ROLLBACK");
	client_sleep(s->client, 200 * MS);
	s->held.when = NULL;
	script_await(s, owner);
	script_run(s, owner, "COMMIT");
	script_await(s, deleter);
	script_run(s, deleter, "COMMIT");
}

/* Holds the second gateway's scans, or with s->index set the nodes' replies. */
static bool
is_next_page(const struct script *s, const struct script_frame *f)
{
	return f->second_gateway &&
	       (s->index ? f->from < SCRIPT_NODES
			 : f->kind == CL_MSG_SCAN_INDEX ||
			       f->kind == CL_MSG_READ_WITHIN);
}

/* Lets a search read one page at a time, and mostly moves the child to the
 * other page in between. */
static void
move_during_searches(struct script *s, const struct script_session *deleter,
    struct script_session *mover)
{
	s->held.when = is_next_page;
	for (unsigned turn = 0; deleter->busy || mover->busy; turn++) {
		s->index = 0;
		client_sleep(s->client, 10 * MS);
		if (deleter->busy && !mover->busy && turn < 8 &&
		    rng_below(&s->client->rng, 8))
			script_send(
			    s, mover, "UPDATE child SET k = -k WHERE k <> 0");
		for (unsigned ms = 0; mover->busy && ms < 100; ms++)
			client_sleep(s->client, MS);
		s->index = 1;
		client_sleep(s->client, 10 * MS);
	}
	s->held.when = NULL;
}

/* A child that only changes its primary key does not lock its parent. */
static void
play_moving_child(struct script *s)
{
	struct script_session *mover = script_at_first_gateway(s);
	struct script_session *deleter = script_session(s);

	script_run(s, mover, "DROP TABLE IF EXISTS child, parent");
	script_create(s, "parent", SCRIPT_FAST, 1);
	script_run(s, mover,
	    "CREATE TABLE child (k int, pad text, v int REFERENCES parent "
	    "ON DELETE CASCADE, PRIMARY KEY (k, pad))");
	for (unsigned i = 0; i < 6 && !s->abandoned; i++) {
		script_run(s, mover,
		    "INSERT INTO parent VALUES (2, 0); INSERT INTO child "
		    "SELECT (g = 1)::int, repeat(md5(g::text), 30), 2 "
		    "FROM generate_series(1, 100) g");
		script_send(s, deleter, "DELETE FROM parent WHERE k = 2");
		move_during_searches(s, deleter, mover);
		script_await(s, deleter);
		script_expect(s,
		    script_run(s, NULL, "SELECT count(*) FROM child"), "0",
		    "a moving child must go with its parent");
	}
}

static void
check(struct client *c)
{
	script_insist(c, "a stale deleter", play_stale_deleter, 3);
	script_insist(c, "an informed deleter", play_informed_deleter, 3);
	script_insist(c, "an open deleter", play_open_deleter, 3);
	script_insist(c, "other writers", play_other_writers, 3);
	script_insist(c, "a stale child", play_stale_child, 3);
	script_insist(c, "a passed deleter", play_passed_deleter, 3);
	script_insist(c, "a moving child", play_moving_child, 3);
}

static void
work(struct client *c)
{
	check(c);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

const struct scenario scenario_key_holds = {
    .name = "key_holds",
    .claim = "a replaced table keeps its foreign keys while its partners are "
	     "written",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = check,
    .apart = true,
};
