/* Scripts (script.h) in which a gateway loses the catalog leader. */
#include "gateway/relay/relay.h"
#include "gateway/worker/catalog_share.h"
#include "regress/sim/ledger.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/placement/rounds.h"

#define MS       SCRIPT_MS
#define ATTEMPTS 4u
/* The default of isolated_cache_timeout. */
#define ISOLATED_US (15000 * MS)

/* ---- a snapshot between a migration's commit and its publication ---- */

static bool
follows_commit(const struct script *s, const struct script_frame *f)
{
	return f->second_gateway &&
	       script_group(s, SCRIPT_FAST, "fast")->raft->last > s->index;
}

static void
unpublished_migration(struct script *s)
{
	struct script_session *migrator = script_session(s);
	struct script_session *exporter = script_at_first_gateway(s);
	struct script_session *reader = script_at_first_gateway(s);
	const struct sim_pg_result *r;

	script_run(s, migrator, "DROP VIEW IF EXISTS earlier, later");
	script_run(s, migrator,
	    "BEGIN; CREATE VIEW earlier AS SELECT 1; "
	    "UPDATE fast SET v = 1 WHERE k = 1");
	s->index = script_group(s, SCRIPT_FAST, "fast")->raft->last;
	s->held.when = follows_commit;
	script_send(s, migrator, "COMMIT");
	client_sleep(s->client, 1000 * MS);
	/* The exporter publishes the migration, after the time that it reads.
	 */
	script_run(s, exporter, "BEGIN AS OF SYSTEM TIME '-400ms'");
	r = script_run(s, exporter, "SELECT pg_export_snapshot(), v FROM fast");
	s->held.when = NULL;
	if (!r || !str_eq(sim_pg_value(r, 0, 1), STR("1"))) {
		s->abandoned = true;
		return;
	}
	script_run(s, reader,
	    arena_printf(s->client->arena,
		"BEGIN ISOLATION LEVEL REPEATABLE READ; "
		"SET TRANSACTION SNAPSHOT '%.*s'",
		STR_FMT(sim_pg_value(r, 0, 0))));
	script_run(s, NULL, "CREATE VIEW later AS SELECT 2");
	script_expect(s,
	    script_run(s, reader,
		"SELECT relname FROM pg_class "
		"WHERE relname IN ('earlier', 'later') ORDER BY 1"),
	    "earlier", "a snapshot has the definitions of its rows");
}

/* ---- a subscription without a catalog lease ---- */

/* Only the renewals end. A partition would stop the publisher too. */
static void
subscription_without_lease(struct script *s)
{
	struct script_session *source = script_session(s);
	struct script_session *copy = script_session(s);

	script_run(s, copy, "USE copy");
	script_run(s, copy, "ALTER SUBSCRIPTION s ENABLE");
	client_sleep(s->client, 4000 * MS);
	for (uint32_t i = 0; i < s->fleet->conf.gateways; i++)
		gw_relay_stop(s->fleet->gateways[i].worker->relay);
	client_sleep(s->client, 1500 * MS);
	script_run(s, source, "UPDATE one SET v = 7");
	client_sleep(s->client, 3000 * MS);
	script_expect(s, script_run(s, copy, "SELECT v FROM one"), "0",
	    "a subscription without a lease commits nothing");
	for (uint32_t i = 0; i < s->fleet->conf.gateways; i++)
		fleet_crash_gateway(&s->fleet->gateways[i], false, 0);
	client_sleep(s->client, 25000 * MS);
	copy = script_session(s);
	script_run(s, copy, "USE copy");
	script_expect(s, script_run(s, copy, "SELECT v FROM one"), "7",
	    "a subscription resumes with its lease");
	script_run(s, copy, "DROP SUBSCRIPTION s");
}

static void
subscribe(struct script *s)
{
	struct script_session *x = script_session(s);

	script_run(s, x, "CREATE PUBLICATION p FOR TABLE one");
	script_run(s, x, "CREATE DATABASE copy");
	script_run(s, x, "USE copy");
	script_run(s, x, "CREATE TABLE one (k int PRIMARY KEY, v int)");
	script_run(s, x,
	    arena_printf(s->client->arena,
		"CREATE SUBSCRIPTION s CONNECTION 'postgresql://%s/postgres' "
		"PUBLICATION p WITH (enabled = false)",
		s->fleet->gateways[0].addr));
}

/* ---- a notification that no survivor knows of ---- */

static bool
is_of_second_gateway(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway;
}

/* The sender starts while the listener is cut off, and dies with the relay. */
static void
forgotten_notification(struct script *s)
{
	struct script_session *listener = script_session(s);
	struct fleet *f = s->fleet;
	struct sim_pg_result r;
	uint64_t started;

	script_run(s, listener, "LISTEN c");
	script_run(s, listener, "NOTIFY other, '0'");
	fleet_crash_gateway(&f->gateways[0], false, 8000 * MS);
	client_sleep(s->client, 7000 * MS);
	s->held.when = is_of_second_gateway;
	client_sleep(s->client, 7000 * MS);
	script_run(s, script_at_first_gateway(s), "NOTIFY c, '1'");
	fleet_crash_gateway(&f->gateways[0], false, 1000 * MS);
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		if (f->nodes[i].node && st_leads_catalog(f->nodes[i].node))
			fleet_crash_node(&f->nodes[i], false, 1000 * MS);
	s->held.when = NULL;
	client_sleep(s->client, 10000 * MS);
	if (!s->abandoned &&
	    client_query(&listener->client, &r, &started, "SELECT 1") &&
	    r.status == SIM_PG_OK && !r.n_notified)
		run_fail(s->client->run, "a listener missed a notification");
}

/* The ledger brings the keepers, which run subscriptions. */
static void
setup(struct client *c)
{
	ledger_setup(c);
	script_setup(c);
}

static void
work(struct client *c)
{
	script_insist(
	    c, "unpublished_migration", unpublished_migration, ATTEMPTS);
	script_insist(c, "subscribe", subscribe, 1);
	script_insist(c, "subscription_without_lease",
	    subscription_without_lease, ATTEMPTS);
	script_insist(
	    c, "forgotten_notification", forgotten_notification, ATTEMPTS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "TABLE earlier") && r.n_rows != 1)
		run_fail(c->run, "the migration's view has %u rows", r.n_rows);
}

const struct scenario scenario_cut_off = {
    .name = "cut_off",
    .claim = "a cut-off gateway misleads no snapshot, subscription or listener",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = script_shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

/* ---- privileges at an isolated gateway ---- */

/* Returns NULL if the second gateway refuses the role. */
static struct sim_pg *
log_in(struct script *s)
{
	struct world *w = s->client->world;
	const char *why;

	return sim_pg_connect(w, s->fleet->gateways[1].addr, "app", "postgres",
	    world_mono_us(w) + 10000 * MS, &why);
}

static void
expect_no_login(struct script *s, const char *when)
{
	struct sim_pg *pg = s->abandoned ? NULL : log_in(s);

	if (!pg)
		return;
	run_fail(s->client->run, "a NOLOGIN role logged in %s", when);
	sim_pg_close(pg);
}

static void
expect_no_access(struct script *s, struct script_session *app, const char *when)
{
	struct sim_pg_result r;
	uint64_t started;

	/* Without its connection, the session would log in as postgres. */
	s->abandoned |= !app->client.pg;
	if (!s->abandoned &&
	    client_query(&app->client, &r, &started, "SELECT 1") &&
	    r.status == SIM_PG_OK)
		run_fail(s->client->run, "old privileges were used %s", when);
	expect_no_login(s, when);
}

static void
revoked_while_isolated(struct script *s)
{
	struct script_session *admin = script_at_first_gateway(s);
	struct script_session *app = script_session(s);
	const struct fleet_gateway *g = &s->fleet->gateways[1];
	struct gw_sharer builder = {0};

	script_run(s, admin, "ALTER ROLE app LOGIN");
	app->client.pg = log_in(s);
	s->abandoned |= !app->client.pg;
	script_run(s, app, "SELECT 1");
	script_isolate(s, true);
	script_run(s, admin, "ALTER ROLE app NOLOGIN");
	client_sleep(s->client, ISOLATED_US);
	expect_no_access(s, app, "after isolated_cache_timeout");
	/* The relay answers again, while another worker builds the catalog. */
	s->abandoned |= gw_share_claim(g->share, &builder,
			    gw_catalog_version(g->worker->catalog),
			    false) != GW_CLAIM_GRANTED;
	script_isolate(s, false);
	client_sleep(s->client, 4000 * MS);
	expect_no_access(s, app, "before the catalog had arrived");
	gw_share_release(g->share, &builder, NULL);
	script_run(s, app, "SELECT 1");
	expect_no_login(s, "after the outage");
}

static void
isolated_shape(struct fleet_conf *f)
{
	script_shape(f);
	f->shares_catalog = true;
	f->beat_us = 100 * MS;
}

static void
isolated_setup(struct client *c)
{
	struct sim_pg_result r;

	script_setup(c);
	(void)client_insist(c, &r, "CREATE ROLE app");
}

static void
isolated_work(struct client *c)
{
	script_insist(
	    c, "revoked_while_isolated", revoked_while_isolated, ATTEMPTS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
isolated_check(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(c, &r, "DROP ROLE IF EXISTS app");
}

const struct scenario scenario_isolated = {
    .name = "isolated",
    .claim = "an isolated gateway honours revoked access only for its timeout",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = isolated_shape,
    .setup = isolated_setup,
    .work = isolated_work,
    .check = isolated_check,
    .apart = true,
};
