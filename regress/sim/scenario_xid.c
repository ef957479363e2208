/* Transaction ids as applications use them: an outbox that is read up to the
 * oldest running transaction, and optimistic locking by xmin. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define WRITERS 4u
/* Longer than a lock outlives its gateway. */
#define DRAIN_SECONDS 40u

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
}

static bool
ask(struct client *c, struct sim_pg_result *r, const char *sql)
{
	bool ok =
	    client_in_block(c, c->connects, r, sql) && client_went_well(c, r);

	if (!ok)
		client_leave(c);
	return ok;
}

static uint64_t
number(const struct sim_pg_result *r, unsigned column)
{
	uint64_t n;

	ASSERT(r->n_rows == 1 && str_number(sim_pg_value(r, 0, column), &n));
	return n;
}

/* ---- the outbox ---- */

/* A reader saw so many events below a snapshot's xmin. */
struct sighting {
	uint64_t xmin, events;
	struct sighting *older;
};

static void
outbox_setup(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS outbox "
	    "(writer xid8 PRIMARY KEY DEFAULT pg_current_xact_id())");
}

static void
publish(struct client *c)
{
	uint64_t way = rng_below(&c->rng, 40);
	struct sim_pg_result r;

	if (way > 3) {
		(void)ask(c, &r, "INSERT INTO outbox DEFAULT VALUES");
		return;
	}
	if (!ask(c, &r, "BEGIN; INSERT INTO outbox DEFAULT VALUES"))
		return;
	client_sleep(c, rng_exp(&c->rng, 400000));
	if (way)
		(void)ask(c, &r, way > 1 ? "COMMIT" : "ROLLBACK");
	else
		client_leave(c);
}

/* The pause lets transactions end between the snapshot and its description. */
static void
consume(struct client *c)
{
	bool in_block = rng_below(&c->rng, 2);
	struct sim_pg_result r;
	struct sighting *s;

	if (in_block) {
		if (!ask(
			c, &r, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT"))
			return;
		client_sleep(c, rng_exp(&c->rng, 300000));
	}
	if (!ask(c, &r,
		"SELECT pg_snapshot_xmin(s), (SELECT count(*) FROM outbox "
		"WHERE writer < pg_snapshot_xmin(s)), (SELECT count(*) FROM "
		"outbox WHERE NOT pg_visible_in_snapshot(writer, s)) "
		"FROM pg_current_snapshot() s"))
		return;
	if (number(&r, 2))
		run_fail(c->run, "a snapshot has rows of running transactions");
	s = NEW(sim_arena(c->run->sim), struct sighting);
	*s = (struct sighting){number(&r, 0), number(&r, 1), c->run->state};
	c->run->state = s;
	if (in_block)
		(void)ask(c, &r, "COMMIT");
}

static void
outbox_work(struct client *c)
{
	if (client_connect(c))
		(c->index < WRITERS ? publish : consume)(c);
}

static void
check_drained(struct client *c)
{
	struct sim_pg_result r;

	for (unsigned i = 0; i < DRAIN_SECONDS; i++) {
		if (!client_insist(c, &r,
			"SELECT pg_snapshot_xip(pg_current_snapshot())") ||
		    !r.n_rows)
			return;
		client_sleep(c, 1000000);
	}
	run_fail(
	    c->run, "%u ended transactions hold the outbox back", r.n_rows);
}

/* A reader aborts a transaction whose gateway is paused. The COMMIT that
 * follows must add no event. */
static void
outlast_writer(struct client *c)
{
	struct sim_host *gateway = c->run->fleet->gateways[0].host;
	struct sim_pg_result r;
	struct client writer;

	client_leave(c);
	writer = *c;
	writer.by_gateway = 1;
	c->by_gateway = 2;
	if (client_connect(&writer) &&
	    ask(&writer, &r, "BEGIN; INSERT INTO outbox DEFAULT VALUES"))
		sim_pause(gateway,
		    sim_now(c->run->sim) + DRAIN_SECONDS * UINT64_C(1000000));
	check_drained(c);
	consume(c);
	sim_pause(gateway, 0);
	client_sleep(c, 1000000);
	(void)ask(&writer, &r, "COMMIT");
	client_leave(&writer);
}

static void
outbox_check(struct client *c)
{
	struct sim_pg_result r;

	outlast_writer(c);
	if (!client_insist(c, &r, "SELECT writer FROM outbox"))
		return;
	for (const struct sighting *s = c->run->state; s; s = s->older) {
		uint64_t events = 0, id;

		for (unsigned i = 0; i < r.n_rows; i++)
			events += str_number(sim_pg_value(&r, i, 0), &id) &&
				  id < s->xmin;
		if (events != s->events)
			run_fail(c->run,
			    "a reader saw %" PRIu64 " of %" PRIu64
			    " events below %" PRIu64,
			    s->events, events, s->xmin);
	}
}

const struct scenario scenario_outbox = {
    .name = "outbox",
    .claim = "no transaction below a snapshot's xmin becomes visible later",
    .clients = WRITERS + 3,
    .gateways = 3,
    .faults_not = CHAOS_APART,
    .think_us = 400000,
    .shape = shape,
    .setup = outbox_setup,
    .work = outbox_work,
    .check = outbox_check,
    .apart = true,
};

/* ---- optimistic locking ---- */

static void
xmin_setup(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, n int)");
	(void)client_insist(c, &r,
	    "INSERT INTO t SELECT generate_series(0, %u), 0 ON CONFLICT DO "
	    "NOTHING",
	    WRITERS - 1);
}

/* Every update increments n, so n and xmin must change together. Clients also
 * update and lock each other's rows. */
static void
xmin_work(struct client *c)
{
	unsigned k = (unsigned)rng_below(&c->rng, WRITERS);
	struct sim_pg_result r;
	uint64_t n, xmin;

	if (!client_connect(c) ||
	    !ask(c, &r,
		arena_printf(c->arena,
		    rng_below(&c->rng, 2) ? "SELECT n, xmin FROM t WHERE k = %u"
					  : "UPDATE t SET n = n + 1 WHERE k = "
					    "%u RETURNING n, xmin",
		    k)))
		return;
	n = number(&r, 0);
	xmin = number(&r, 1);
	if (!ask(c, &r,
		arena_printf(c->arena,
		    "BEGIN; SELECT FROM t ORDER BY k FOR UPDATE; "
		    "UPDATE t SET n = n + 1 WHERE k = %u; COMMIT",
		    c->index)) ||
	    !ask(c, &r,
		arena_printf(
		    c->arena, "SELECT n, xmin FROM t WHERE k = %u", k)))
		return;
	if ((number(&r, 0) == n) != (number(&r, 1) == xmin))
		run_fail(
		    c->run, "row %u: only one of n and xmin has changed", k);
}

static void
xmin_check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT k FROM t WHERE ctid = ANY (ARRAY(SELECT ctid FROM "
		"t))") &&
	    r.n_rows != WRITERS)
		run_fail(c->run, "only %u rows are found by ctid", r.n_rows);
}

const struct scenario scenario_xmin = {
    .name = "xmin",
    .claim = "a row's xmin changes with each update, and at no other time",
    .clients = WRITERS,
    .faults_not = CHAOS_APART,
    .think_us = 400000,
    .shape = shape,
    .setup = xmin_setup,
    .work = xmin_work,
    .check = xmin_check,
    .apart = true,
};
