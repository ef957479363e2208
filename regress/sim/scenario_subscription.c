/* A second database subscribes to the first over the simulated network, so both
 * the sender and the worker meet the faults. The subscription starts during the
 * work, and so its copy does too. */
#include "regress/sim/ledger.h"

#define SECOND 1000000ull

struct state {
	bool enabled;
	uint64_t entries; /* the most that a look at the copy has found */
};

/* Runs a statement in the second database. Returns whether it has succeeded. */
static bool
at_copy(struct client *c, struct sim_pg_result *r, const char *sql)
{
	const struct fleet *f = c->run->fleet;
	uint64_t until_us = world_mono_us(c->world) + 40 * SECOND;
	const char *why;
	struct sim_pg *pg = sim_pg_connect(c->world,
	    f->gateways[rng_below(&c->rng, f->conf.gateways)].addr, "postgres",
	    "copy", until_us, &why);

	*r = (struct sim_pg_result){.status = SIM_PG_UNKNOWN, .message = why};
	if (!pg)
		return false;
	sim_pg_query(pg, c->arena, until_us, r, sql);
	sim_pg_close(pg);
	return r->status == SIM_PG_OK;
}

/* An earlier try may have done it, which the error `done` then says. */
static void
insist_at_copy(struct client *c, const char *sql, const char *done)
{
	struct sim_pg_result r;

	for (int i = 0; i < 60; i++) {
		if (at_copy(c, &r, sql) || strcmp(r.sqlstate, done) == 0)
			return;
		client_sleep(c, SECOND);
	}
	run_fail(c->run, "%s: %s", sql, r.message ? r.message : "no answer");
}

static const char *
conninfo(struct client *c)
{
	const struct fleet *f = c->run->fleet;
	struct buf b;

	buf_init(&b, c->arena);
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		buf_printf(
		    &b, "%s%s", i ? "," : "postgresql://", f->gateways[i].addr);
	buf_str(&b, STR("/postgres"));
	return buf_cstr(&b);
}

/* `tables` creates the subscriber's tables. The subscription is disabled. */
static void
subscribe(struct client *c, const char *published, const char *tables)
{
	struct sim_pg_result r;

	client_insist(c, &r, "CREATE PUBLICATION p FOR TABLE %s", published);
	client_insist(c, &r, "CREATE DATABASE copy");
	insist_at_copy(c, tables, "none");
	insist_at_copy(c,
	    arena_printf(c->arena,
		"CREATE SUBSCRIPTION s CONNECTION '%s' PUBLICATION p WITH "
		"(enabled = false)",
		conninfo(c)),
	    "42710");
}

static void
setup(struct client *c)
{
	c->run->state = NEW(sim_arena(c->run->sim), struct state);
	ledger_setup(c);
	subscribe(c, "account, ledger, note", ledger_tables);
}

static void
audit(struct client *c)
{
	struct state *s = c->run->state;
	uint64_t before = s->entries, entries = 0;
	struct sim_pg_result r;

	if (at_copy(c, &r,
		"SELECT error FROM skaidb.subscriptions WHERE failed_lsn IS "
		"NOT NULL") &&
	    r.n_rows)
		run_fail(c->run, "a conflict: %.*s",
		    STR_FMT(sim_pg_value(&r, 0, 0)));
	if (!at_copy(c, &r,
		"SELECT (SELECT count(*) FROM ledger), coalesce(sum(balance), "
		"0) = 0 AND "
		"coalesce(sum(version), 0) = (SELECT coalesce(sum(steps), 0) "
		"FROM ledger) AND "
		"count(*) = count(DISTINCT seat) FROM account"))
		return;
	(void)str_number(sim_pg_value(&r, 0, 0), &entries);
	if (!str_eq(sim_pg_value(&r, 0, 1), STR("t")) || entries < before)
		run_fail(c->run,
		    "the copy shows a state that the publisher never had");
	s->entries = entries;
}

static void
work(struct client *c)
{
	struct state *s = c->run->state;
	struct sim_pg_result r;

	if (c->index == 1) {
		audit(c);
	} else if (c->index == 2) {
		client_sleep(
		    c, rng_exp(&c->rng, (s->enabled ? 20 : 3) * SECOND));
		s->enabled = !s->enabled;
		(void)at_copy(c, &r,
		    s->enabled ? "ALTER SUBSCRIPTION s ENABLE"
			       : "ALTER SUBSCRIPTION s DISABLE");
	} else if (c->index == 6) {
		ledger_move(c);
	} else {
		ledger_write(c, false);
	}
}

static bool
has_converged(struct client *c, const char *digest)
{
	struct sim_pg_result here, there;

	(void)at_copy(c, &there, "ALTER SUBSCRIPTION s ENABLE");
	if (c->run->state)
		audit(c);
	return client_insist(c, &here, "%s", digest) &&
	       at_copy(c, &there, digest) &&
	       str_eq(sim_pg_value(&here, 0, 0), sim_pg_value(&there, 0, 0));
}

/* A worker notices a connection that has gone silent only after a minute. */
static void
await_copy(struct client *c, const char *digest)
{
	struct sim_pg_result r;
	int tries = 0;

	while (!has_converged(c, digest) && !c->run->n_failures) {
		if (++tries < 60)
			client_sleep(c, 3 * SECOND);
		else if (client_insist(c, &r,
			     "SELECT state || coalesce(error, '') FROM "
			     "skaidb.subscriptions"))
			run_fail(c->run, "the copy has not caught up: %.*s",
			    STR_FMT(sim_pg_value(&r, 0, 0)));
	}
	insist_at_copy(c, "DROP SUBSCRIPTION s", "42704");
	ledger_drop_slots(c);
}

static void
check(struct client *c)
{
	await_copy(c, ledger_digest);
}

#define SUBSCRIPTION_SCENARIO                                                  \
	.think_us = 150000, .holds_us = LEDGER_HOLDS_US,                       \
	.shape = ledger_shape, .setup = setup, .work = work, .check = check,   \
	.apart = true

const struct scenario scenario_subscription = {
    .name = "subscription",
    .claim =
	"a subscription applies every transaction once, whole and in order",
    .clients = 5,
    .faults = CHAOS_GATEWAY_KILL,
    .faults_not = CHAOS_APART,
    SUBSCRIPTION_SCENARIO,
};

const struct scenario scenario_subscription_move = {
    .name = "subscription_move",
    .claim = "a subscription stays exact while the publisher's tables move",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    SUBSCRIPTION_SCENARIO,
};

/* ---- a worker that wakes up after its successor has applied its rows ---- */

/* Without a key, only the position keeps a row from being inserted twice. */
static const char events[] = "CREATE TABLE event (n int)";

static void
freeze_setup(struct client *c)
{
	struct sim_pg_result r;

	ledger_setup(c);
	client_insist(c, &r, "%s", events);
	subscribe(c, "event", events);
	insist_at_copy(c, "ALTER SUBSCRIPTION s ENABLE", "none");
}

static void
freeze_work(struct client *c)
{
	const struct fleet *f = c->run->fleet;
	struct sim_pg_result r;
	uint64_t started, frozen_us;

	if (c->index > 1) {
		if (client_query(c, &r, &started,
			"INSERT INTO event VALUES (%u)", c->index) &&
		    r.status == SIM_PG_OK)
			c->run->acked++;
		return;
	}
	client_sleep(c, rng_between(&c->rng, SECOND, 4 * SECOND));
	/* Long enough for the worker's lease to expire. */
	frozen_us = rng_between(&c->rng, 15 * SECOND, 20 * SECOND);
	sim_pause(f->gateways[rng_below(&c->rng, f->conf.gateways)].host,
	    sim_now(c->run->sim) + frozen_us);
	client_sleep(c, frozen_us);
}

static void
freeze_check(struct client *c)
{
	await_copy(c, "SELECT count(*) || ' ' || sum(n) FROM event");
}

const struct scenario scenario_subscription_freeze = {
    .name = "subscription_freeze",
    .claim = "a worker that was frozen repeats nothing that its successor has "
	     "applied",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 50000,
    .holds_us = LEDGER_HOLDS_US,
    .shape = ledger_shape,
    .setup = freeze_setup,
    .work = freeze_work,
    .check = freeze_check,
    .apart = true,
};
