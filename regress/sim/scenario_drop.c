/* A gateway and a node miss a DROP TABLE, and the gateway then writes to the
 * table. Only the gateway that runs the DROP reaches both sides. */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

static void
play(struct script *s)
{
	struct script_session *writer = script_session(s),
			      *dropper = script_session(s);
	const struct sim_pg_result *dropped;
	struct fleet *f = s->fleet;
	struct sim_pg_result r;
	uint64_t started;

	dropper->client.by_gateway = 1;
	script_create(s, "doomed", SCRIPT_FAST, 1);
	script_run(s, dropper, "TABLE doomed");
	script_run(s, writer, "UPDATE doomed SET v = 1");
	for (uint32_t i = 0; i < SCRIPT_FAST; i++) {
		sim_net_block(
		    f->nodes[i].host, f->nodes[SCRIPT_FAST].host, true);
		sim_net_block(f->nodes[i].host, f->gateways[1].host, true);
	}
	dropped = script_run(s, dropper, "DROP TABLE doomed");
	if (dropped && dropped->n_notices)
		run_fail(
		    s->client->run, "DROP did not reach the table's shard");
	if (dropped &&
	    client_query(&writer->client, &r, &started,
		"INSERT INTO doomed VALUES (2, 0)") &&
	    r.status == SIM_PG_OK)
		run_fail(s->client->run, "a dropped table accepted a row");
	sim_net_heal(f->sim);
}

static void
work(struct client *c)
{
	(void)script_play(c, "write after DROP", play);
}

const struct scenario scenario_drop_missed = {
    .name = "drop_missed",
    .claim = "a node and a gateway that missed a DROP acknowledge no write",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 1000,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = work,
    .apart = true,
};
