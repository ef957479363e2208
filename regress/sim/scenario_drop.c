/* A gateway and a node miss a DROP TABLE, a TRUNCATE or a new foreign key, and
 * the gateway then writes to the table. Only the gateway that runs the
 * statement reaches both sides. */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

static void
isolate_writer(struct script *s, struct script_session *writer,
    struct script_session *owner)
{
	struct fleet *f = s->fleet;

	owner->client.by_gateway = 1;
	script_create(s, "doomed", SCRIPT_FAST, 1);
	script_run(s, owner, "TABLE doomed");
	script_run(s, writer, "UPDATE doomed SET v = 1");
	for (uint32_t i = 0; i < SCRIPT_FAST; i++) {
		sim_net_block(
		    f->nodes[i].host, f->nodes[SCRIPT_FAST].host, true);
		sim_net_block(f->nodes[i].host, f->gateways[1].host, true);
	}
}

/* TRUNCATE has to wait for the node. A row written after its end must stay. */
static void
play_truncate(struct script *s)
{
	struct script_session *writer = script_session(s),
			      *owner = script_session(s);

	isolate_writer(s, writer, owner);
	script_send(s, owner, "TRUNCATE doomed");
	client_sleep(s->client, 2500 * SCRIPT_MS);
	if (owner->busy)
		sim_net_heal(s->fleet->sim);
	script_await(s, owner);
	script_send(s, writer, "INSERT INTO doomed VALUES (2, 0)");
	client_sleep(s->client, 500 * SCRIPT_MS);
	sim_net_heal(s->fleet->sim);
	script_await(s, writer);
	script_expect(s,
	    script_run(s, owner, "SELECT count(*) FROM doomed WHERE k = 2"),
	    "1", "a row written after TRUNCATE stays");
	script_run(s, owner, "DROP TABLE doomed");
}

static void
play(struct script *s)
{
	struct script_session *writer = script_session(s),
			      *dropper = script_session(s);
	const struct sim_pg_result *dropped;
	struct sim_pg_result r;
	uint64_t started;

	isolate_writer(s, writer, dropper);
	dropped = script_run(s, dropper, "DROP TABLE doomed");
	if (dropped && dropped->n_notices)
		run_fail(
		    s->client->run, "DROP did not reach the table's shard");
	if (dropped &&
	    client_query(&writer->client, &r, &started,
		"INSERT INTO doomed VALUES (2, 0)") &&
	    r.status == SIM_PG_OK)
		run_fail(s->client->run, "a dropped table accepted a row");
	sim_net_heal(s->fleet->sim);
}

/* The gateway that drops may not reach the table's node either. */
static void
drop_fenced(struct script *s, bool reaches)
{
	struct script_session *writer = script_session(s),
			      *owner = script_at_first_gateway(s);
	struct fleet *f = s->fleet;
	struct sim_pg_result r;
	uint64_t started;

	script_run(s, owner, "SET skaidb.strict_drop = on");
	isolate_writer(s, writer, owner);
	if (!reaches)
		sim_net_block(
		    f->gateways[0].host, f->nodes[SCRIPT_FAST].host, true);
	if (!s->abandoned &&
	    client_query(&owner->client, &r, &started, "DROP TABLE doomed") &&
	    r.status == SIM_PG_OK &&
	    client_query(&writer->client, &r, &started,
		"INSERT INTO doomed VALUES (9, 0)") &&
	    r.status == SIM_PG_OK)
		run_fail(s->client->run, "a dropped table accepted a row");
	script_run(s, owner, "SET skaidb.drop_unreachable = on");
	script_run(s, owner, "DROP TABLE IF EXISTS doomed");
	sim_net_heal(f->sim);
}

static void
play_uninformed(struct script *s)
{
	drop_fenced(s, true);
}

static void
play_unreachable(struct script *s)
{
	drop_fenced(s, false);
}

/* The writer reaches the dropped partition through its parent. */
static void
play_partition(struct script *s)
{
	struct script_session *writer = script_session(s),
			      *owner = script_at_first_gateway(s);
	struct fleet *f = s->fleet;
	struct sim_pg_result r;
	uint64_t started;

	script_run(s, owner, "DROP TABLE IF EXISTS parent");
	script_run(s, owner,
	    "CREATE TABLE parent (k int PRIMARY KEY, v int) PARTITION BY RANGE "
	    "(k)");
	script_create(s, "doomed", SCRIPT_FAST, 1);
	script_run(
	    s, owner, "ALTER TABLE parent ATTACH PARTITION doomed DEFAULT");
	script_run(s, writer, "SHOW TABLES");
	script_run(s, writer, "INSERT INTO parent VALUES (8, 0)");
	isolate_writer(s, writer, owner);
	sim_net_block(f->gateways[0].host, f->nodes[SCRIPT_FAST].host, true);
	if (!s->abandoned &&
	    client_query(&owner->client, &r, &started, "DROP TABLE doomed") &&
	    r.status == SIM_PG_OK &&
	    client_query(&writer->client, &r, &started,
		"INSERT INTO parent VALUES (9, 0)") &&
	    r.status == SIM_PG_OK)
		run_fail(s->client->run, "a dropped partition accepted a row");
	script_run(s, owner, "SET skaidb.drop_unreachable = on");
	script_run(s, owner, "DROP TABLE IF EXISTS doomed");
	sim_net_heal(f->sim);
	script_run(s, owner, "DROP TABLE parent");
}

/* The uninformed side deletes the parent of an existing row. `change` either
 * fails, or stops that. */
static void
delete_parent_after(struct script *s, const char *change)
{
	struct script_session *writer = script_session(s),
			      *owner = script_at_first_gateway(s);
	struct sim_pg_result r;
	uint64_t started;

	script_run(s, owner, "DROP TABLE IF EXISTS child");
	script_create(s, "child", SCRIPT_ONE, 1);
	isolate_writer(s, writer, owner);
	if (strstr(change, "VALIDATE"))
		script_run(s, owner,
		    "ALTER TABLE child ADD CONSTRAINT f FOREIGN KEY (k) "
		    "REFERENCES doomed NOT VALID");
	if (!s->abandoned &&
	    client_query(&owner->client, &r, &started, "%s", change) &&
	    r.status == SIM_PG_OK &&
	    client_query(&writer->client, &r, &started, "DELETE FROM doomed") &&
	    r.status == SIM_PG_OK)
		run_fail(s->client->run, "a valid foreign key has an orphan");
	sim_net_heal(s->fleet->sim);
	script_run(s, owner, "DROP TABLE child");
}

static void
play_foreign_key(struct script *s)
{
	delete_parent_after(
	    s, "ALTER TABLE child ADD FOREIGN KEY (k) REFERENCES doomed");
}

static void
play_validation(struct script *s)
{
	delete_parent_after(s, "ALTER TABLE child VALIDATE CONSTRAINT f");
}

/* An export waits for a shard without a quorum, but only until its deadline. */
static void
play_export(struct script *s)
{
	struct script_session *x = script_at_first_gateway(s);
	struct fleet *f = s->fleet;
	struct sim_pg_result r;
	uint64_t started;

	script_run(s, x, "SET statement_timeout = '45s'");
	sim_net_block(f->gateways[0].host, f->nodes[SCRIPT_FAST].host, true);
	for (uint32_t i = 0; i < SCRIPT_FAST; i++)
		sim_net_block(
		    f->nodes[i].host, f->nodes[SCRIPT_FAST].host, true);
	if (!s->abandoned &&
	    client_query(
		&x->client, &r, &started, "SELECT pg_export_snapshot()") &&
	    strcmp(r.sqlstate, "57P03") != 0)
		run_fail(s->client->run, "an export without a quorum gave '%s'",
		    r.sqlstate);
	sim_net_heal(f->sim);
}

static void
work(struct client *c)
{
	(void)script_play(c, "write after DROP", play);
	(void)script_play(c, "write after TRUNCATE", play_truncate);
}

static void
check(struct client *c)
{
	work(c);
	script_insist(c, "DROP at an uninformed node", play_uninformed, 3);
	/* skaidb.strict_drop needs the newest level. */
	if (!c->run->fleet->conf.level)
		script_insist(
		    c, "DROP at an unreachable node", play_unreachable, 3);
	script_insist(c, "write after DROP of a partition", play_partition, 3);
	script_insist(c, "an export without a quorum", play_export, 3);
	script_insist(c, "DELETE after ADD FOREIGN KEY", play_foreign_key, 3);
	script_insist(c, "DELETE after VALIDATE", play_validation, 3);
}

const struct scenario scenario_drop_missed = {
    .name = "drop_missed",
    .claim = "a missed DROP, TRUNCATE or foreign key loses no write or parent",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = check,
    .apart = true,
    .passes_users = true,
};
