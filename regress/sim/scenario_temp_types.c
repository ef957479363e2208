/* Scripts (script.h) in which one session changes the types that a temporary
 * table of another session stores. */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS SCRIPT_MS

static void
create_table(struct script *s, struct script_session *owner)
{
	script_run(s, owner,
	    "DROP TYPE IF EXISTS mood, pair CASCADE; "
	    "CREATE TYPE mood AS ENUM ('calm'); "
	    "CREATE TYPE pair AS (a int, b int)");
	script_run(s, owner,
	    "CREATE TEMP TABLE t (m mood, p pair); "
	    "INSERT INTO t VALUES ('calm', (1, 2))");
}

static void
expect_error(struct script *s, struct script_session *x, const char *sql,
    const char *sqlstate)
{
	struct sim_pg_result r;
	uint64_t started;

	if (s->abandoned)
		return;
	if (client_query(&x->client, &r, &started, "%s", sql)) {
		if (strcmp(r.sqlstate, sqlstate) == 0)
			return;
		if (r.status == SIM_PG_OK)
			run_fail(
			    s->client->run, "%s: %s succeeded", s->name, sql);
		client_expect_fair(&x->client, &r);
	}
	s->abandoned = true;
}

static void
expect_refusals(struct script *s, struct script_session *x)
{
	expect_error(s, x, "DROP TYPE mood", "2BP01");
	expect_error(
	    s, x, "ALTER TYPE pair ALTER ATTRIBUTE b TYPE text", "0A000");
}

static void
expect_row(struct script *s, struct script_session *owner, const char *row)
{
	script_expect(s, script_run(s, owner, "SELECT m::text || p FROM t"),
	    row, "the temporary table keeps its values");
}

/* A table counts until its DROP has committed. */
static void
other_gateway(struct script *s)
{
	struct script_session *owner = script_session(s);
	struct script_session *changer = script_at_first_gateway(s);

	create_table(s, owner);
	expect_refusals(s, changer);
	script_run(s, owner, "BEGIN; DROP TABLE t");
	expect_refusals(s, changer);
	script_run(s, owner, "ROLLBACK");
	script_run(s, changer, "ALTER TYPE pair DROP ATTRIBUTE a");
	expect_row(s, owner, "calm(2)");
	script_run(s, owner, "DROP TABLE t");
	script_run(s, changer, "DROP TYPE mood, pair");
}

/* The relay passes on no answer until the silent worker has left its roster. */
static void
silent_bystander(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);

	create_table(s, owner);
	script_isolate(s, true);
	expect_refusals(s, script_at_first_gateway(s));
	script_isolate(s, false);
	expect_row(s, owner, "calm(1,2)");
}

static void
new_relay(struct script *s)
{
	struct script_session *owner = script_session(s);
	struct script_session *changer = script_at_first_gateway(s);
	struct fleet_node *relay;

	create_table(s, owner);
	expect_refusals(s, changer);
	if ((relay = scenario_lock_manager(s->fleet)))
		fleet_crash_node(relay, false, 1000 * MS);
	expect_refusals(s, changer);
	expect_row(s, owner, "calm(1,2)");
}

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 100 * MS;
}

static void
work(struct client *c)
{
	static const struct named_script all[] = {NAMED_SCRIPT(other_gateway),
	    NAMED_SCRIPT(silent_bystander), NAMED_SCRIPT(new_relay)};

	script_play_all(c, all, sizeof all / sizeof *all);
}

/* The tables have ended with their sessions. */
static void
check(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(c, &r, "DROP TYPE IF EXISTS mood, pair");
}

const struct scenario scenario_temp_types = {
    .name = "temp_types",
    .claim = "no session drops or retypes what a temporary table stores",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
    .apart = true,
};
