/* A migration finds its table empty, and a write commits just before its hold.
 */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

static bool
is_poll(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_RELAY_POLL;
}

static bool
is_poll_or_hold(const struct script *s, const struct script_frame *f)
{
	return is_poll(s, f) ||
	       (!f->second_gateway && f->from == SCRIPT_NODES &&
		   f->kind == CL_MSG_PROPOSE);
}

/* The writer's gateway leaves the roster, so that no gate stops it. */
static void
unique_index(struct script *s)
{
	struct script_session *writer = script_session(s),
			      *migration = script_at_first_gateway(s);

	script_run(s, writer, "DROP INDEX IF EXISTS fast_v");
	script_run(s, writer, "DELETE FROM fast");
	s->held.when = is_poll;
	client_sleep(s->client, 7000 * SCRIPT_MS);
	s->held.when = is_poll_or_hold;
	script_send(
	    s, migration, "BEGIN; CREATE UNIQUE INDEX fast_v ON fast (v)");
	client_sleep(s->client, 300 * SCRIPT_MS);
	script_run(s, writer, "INSERT INTO fast VALUES (1, 1)");
	s->held.when = NULL;
	script_await(s, migration);
	script_run(s, migration, "COMMIT");
	script_run(s, migration,
	    "INSERT INTO fast VALUES (2, 1) ON CONFLICT DO NOTHING");
	script_expect(s, script_run(s, migration, "SELECT count(*) FROM fast"),
	    "1", "a unique index must have the last row before its hold");
}

/* A rewrite looks for rows before it waits for the writers. */
static void
rewrite(struct script *s)
{
	struct script_session *writer = script_session(s),
			      *migration = script_at_first_gateway(s);

	script_run(s, writer, "DELETE FROM fast");
	script_run(s, writer, "BEGIN; INSERT INTO fast VALUES (1, 1)");
	script_send(
	    s, migration, "ALTER TABLE fast ALTER v TYPE bigint USING v + 1");
	client_sleep(s->client, 300 * SCRIPT_MS);
	script_run(s, writer, "COMMIT");
	script_await(s, migration);
	script_expect(s, script_run(s, NULL, "SELECT sum(v) FROM fast"), "2",
	    "a rewrite must copy the last row before its hold");
}

static void
work(struct client *c)
{
	static const struct named_script all[] = {
	    NAMED_SCRIPT(unique_index), NAMED_SCRIPT(rewrite)};

	script_play_all(c, all, sizeof all / sizeof *all);
}

const struct scenario scenario_empty_tables = {
    .name = "empty_tables",
    .claim = "a change of an empty table misses no row that comes before it",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = work,
    .apart = true,
};
