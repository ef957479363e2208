/* A write is prepared before a migration renames its table, and commits while
 * the migration copies the rows. */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

/* Heartbeats pass, or the coordinator would give the participant up. */
static bool
is_vote(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->from == SCRIPT_FAST && f->to < SCRIPT_NODES &&
	       f->kind == CL_MSG_PROPOSED;
}

static void
play(struct script *s)
{
	struct script_session *writer = script_session(s),
			      *migration = script_session(s);

	/* This commit connects the coordinator to the participant. */
	script_run(s, writer, "UPDATE three SET v = 0; UPDATE fast SET v = 0");
	/* Row locks would make the migration wait. */
	script_run(s, writer,
	    "BEGIN ATOMIC; UPDATE three SET v = 1 WHERE k = 1; "
	    "UPDATE fast SET v = 1 WHERE k = 1");
	/* The coordinator cannot decide without the participant's vote. */
	s->held.when = is_vote;
	script_send(s, writer, "COMMIT");
	client_sleep(s->client, 30 * SCRIPT_MS);
	/* A cursor keeps its snapshot, where another statement would restart.
	 */
	script_send(s, migration,
	    "BEGIN; ALTER TABLE fast RENAME TO old; "
	    "DECLARE c CURSOR FOR SELECT old.v FROM one, old");
	client_sleep(s->client, 700 * SCRIPT_MS);
	s->held.when = NULL;
	script_await(s, writer);
	script_await(s, migration);
	script_expect(s, script_run(s, migration, "FETCH c"), "1",
	    "a migration must copy a write that was prepared before it");
	script_run(s, migration, "ROLLBACK");
}

static void
work(struct client *c)
{
	(void)script_play(c, "copy beside a prepared write", play);
}

const struct scenario scenario_swap_prepared = {
    .name = "swap_prepared",
    .claim = "a migration copies a write that was prepared before it",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = work,
    .apart = true,
    .passes_users = true,
};
