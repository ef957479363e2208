/* Two sessions give one row the same unique value, because a restart has lost
 * the row lock. That is a conflict. The script's sessions fail the run on
 * 23505. */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define UPDATE "UPDATE one SET v = 5 WHERE k = 1"

static void
overtake(struct script *s)
{
	fleet_crash_node(&s->fleet->nodes[SCRIPT_ONE], false, 100 * SCRIPT_MS);
	script_run(s, NULL, UPDATE);
}

static void
during_statement(struct script *s)
{
	struct script_session *x = script_session(s);

	script_run(s, x, "BEGIN; SELECT FROM one WHERE k = 1 FOR UPDATE");
	script_send(s, x,
	    "UPDATE one SET v = 5 + length(pg_sleep(4 + v * 0)::text) WHERE k "
	    "= 1");
	client_sleep(s->client, 100 * SCRIPT_MS);
	overtake(s);
	script_await(s, x);
}

static bool
is_read(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_READ;
}

/* The gateway cannot read the row again to explain the failed COMMIT. */
static void
before_commit(struct script *s)
{
	struct script_session *x = script_session(s);

	script_run(s, x, "BEGIN; " UPDATE);
	overtake(s);
	s->held.when = is_read;
	if (script_run(s, x, "COMMIT"))
		run_fail(s->client->run, "%s: both updates committed", s->name);
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	script_setup(c);
	(void)client_insist(c, &r, "CREATE UNIQUE INDEX ON one (v)");
}

static void
work(struct client *c)
{
	(void)script_play(c, "overtaken during a statement", during_statement);
	(void)script_play(c, "overtaken before COMMIT", before_commit);
}

const struct scenario scenario_own_duplicate = {
    .name = "own_duplicate",
    .claim = "a row is never a duplicate of its own newer version",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = script_shape,
    .setup = setup,
    .work = work,
    .check = work,
    .apart = true,
};
