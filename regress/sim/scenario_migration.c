/* Two clients run migrations: blocks that create tables and a view, add a check
 * to a table that the other clients write, and record themselves in a log.
 * Gateways and nodes are killed at random moments of each statement. */
#include <inttypes.h>

#include "base/map.h"
#include "cluster/pending.h"
#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"
#include "regress/sim/scenarios.h"

#define SECOND 1000000ull
/* Long enough for a delayed COMMIT to arrive and for lost locks to expire. */
#define STRAY_US (45 * SECOND)

enum fate { OPEN, COMMITTING, COMMITTED, ROLLED_BACK };

struct migration {
	uint64_t id;
	uint64_t prize; /* names a table that other migrations want, too */
	bool has_rows;
	enum fate fate;
	bool logged; /* it began at a feature level with the event log */
	bool there;  /* at the end */
};

struct migrations {
	struct migration **all;
	uint32_t n, cap;
};

static struct migrations *
state_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct migrations);
	return r->state;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)state_of(c->run);
	client_insist(c, &r, "CREATE TABLE log (id bigint PRIMARY KEY)");
	client_insist(c, &r, "CREATE TABLE t (k bigint PRIMARY KEY, v bigint)");
	client_insist(c, &r, "CREATE TABLE kept (k bigint PRIMARY KEY)");
}

static bool
is(const struct sim_pg_result *r, const char *sqlstate)
{
	return r->status == SIM_PG_ERROR && strcmp(r->sqlstate, sqlstate) == 0;
}

/* ---- migrations ---- */

static void
strike_fiber(void *arg)
{
	struct client *c = arg;
	struct fleet *f = c->run->fleet;
	uint32_t node = (uint32_t)rng_below(&c->rng, f->conf.nodes);
	uint64_t how = rng_below(&c->rng, 4);

	(void)fiber_sleep(
	    c->world, world_mono_us(c->world) + rng_exp(&c->rng, 6000));
	if (c->run->phase != RUN_WORK)
		return;
	if (how < 2)
		fleet_crash_gateway(&f->gateways[c->gateway], false, 0);
	else
		fleet_crash_node(&f->nodes[node], how == 2, 0);
}

static void
maybe_strike(struct client *c, uint64_t one_in)
{
	if (!c->run->opts.no_faults && !rng_below(&c->rng, one_in))
		(void)fiber_spawn(
		    c->world, "strike", FIBER_STACK_NODE, strike_fiber, c);
}

static const char *
script(struct client *c, const struct migration *m)
{
	uint64_t id = m->id;
	struct buf b;

	buf_init(&b, c->arena);
	buf_printf(
	    &b, "CREATE TABLE m%" PRIu64 " (k int PRIMARY KEY, u int);", id);
	if (m->has_rows)
		buf_printf(&b,
		    "INSERT INTO m%" PRIu64 " VALUES (1, 1), (2, 2);"
		    "INSERT INTO log VALUES (%" PRIu64 ");",
		    id, id);
	buf_printf(&b, "CREATE UNIQUE INDEX ON m%" PRIu64 " (u);", id);
	if (rng_below(&c->rng, 2))
		buf_printf(&b,
		    "SAVEPOINT s;CREATE TABLE s%" PRIu64
		    " (k int);DROP TABLE kept;"
		    "ROLLBACK TO s;",
		    id);
	if (m->prize)
		buf_printf(&b, "CREATE TABLE p%" PRIu64 " (k int);", m->prize);
	buf_printf(&b,
	    "ALTER TABLE t ADD CHECK (v <> %" PRIu64 ");"
	    "CREATE VIEW w%" PRIu64 " AS SELECT k FROM t;",
	    id, id);
	return buf_cstr(&b);
}

/* A writer or the other migration may have been faster. */
static bool
step(struct client *c, uint64_t connection, const char *sql)
{
	struct sim_pg_result r;

	maybe_strike(c, 120);
	return client_in_block(c, connection, &r, sql) && !is(&r, "23514") &&
	       !is(&r, "42P07") && client_went_well(c, &r);
}

static bool
run_script(struct client *c, uint64_t connection, const char *sql)
{
	while (*sql) {
		size_t len = strcspn(sql, ";");

		if (!step(c, connection,
			arena_printf(c->arena, "%.*s", (int)len, sql)))
			return false;
		sql += len + 1;
	}
	return true;
}

static void
commit(struct client *c, uint64_t connection, struct migration *m)
{
	struct sim_pg_result r;

	/* A short timeout leaves the outcome unknown to a gateway that lives.
	 */
	if (!rng_below(&c->rng, 4) &&
	    !step(c, connection,
		arena_printf(c->arena, "SET LOCAL statement_timeout = %u",
		    1 + (unsigned)rng_below(&c->rng, 30)))) {
		m->fate = ROLLED_BACK;
		client_leave(c);
		return;
	}
	m->fate = COMMITTING;
	maybe_strike(c, 8);
	if (!client_in_block(c, connection, &r, "COMMIT"))
		m->fate = ROLLED_BACK;
	else if (client_went_well(c, &r))
		m->fate = COMMITTED;
	else if (r.status == SIM_PG_ERROR)
		m->fate = ROLLED_BACK;
}

static bool
has_event_log(const struct client *c)
{
	const struct gw_worker *w = c->run->fleet->gateways[c->gateway].worker;

	return w && gw_level(w) >= CL_FEATURE_EVENT_LOG;
}

static void
migrate(struct client *c)
{
	struct migrations *s = state_of(c->run);
	struct arena *a = sim_arena(c->run->sim);
	struct migration *m = NEW(a, struct migration);
	struct sim_pg_result r;
	uint64_t started, connection;

	m->id = client_value(c);
	m->logged = has_event_log(c);
	m->has_rows = rng_below(&c->rng, 3) != 0;
	if (!rng_below(&c->rng, 2))
		m->prize = 1 + sim_now(c->run->sim) / (SECOND / 2);
	if (!client_query(c, &r, &started, "BEGIN") || !client_went_well(c, &r))
		return;
	connection = c->connects;
	s->all =
	    arena_more(a, s->all, s->n, &s->cap, sizeof(struct migration *));
	s->all[s->n++] = m;
	if (run_script(c, connection, script(c, m)) && rng_below(&c->rng, 5)) {
		commit(c, connection, m);
		return;
	}
	m->fate = ROLLED_BACK;
	maybe_strike(c, 10);
	if (rng_below(&c->rng, 4))
		(void)client_in_block(c, connection, &r, "ROLLBACK");
	else
		client_leave(c);
}

/* ---- the other clients ---- */

/* Returns false if the answer says nothing. */
static bool
ask(struct client *c, const char *sql, struct sim_pg_result *r)
{
	uint64_t started;

	if (!client_query(c, r, &started, "%s", sql))
		return false;
	return is(r, "42P01") || is(r, "23514") || client_went_well(c, r);
}

static void
observe(struct client *c, const struct migration *m)
{
	bool due = m->fate == COMMITTED;
	struct sim_pg_result r;

	if (ask(c,
		arena_printf(
		    c->arena, "SELECT 1 FROM log WHERE id = %" PRIu64, m->id),
		&r))
		due |= r.n_rows > 0;
	if (!ask(c, arena_printf(c->arena, "SELECT k FROM m%" PRIu64, m->id),
		&r))
		return;
	if (r.status == SIM_PG_OK &&
	    (m->fate == OPEN || m->fate == ROLLED_BACK))
		run_fail(c->run, "table m%" PRIu64 " is seen without a COMMIT",
		    m->id);
	if (due && (r.status != SIM_PG_OK || r.n_rows != (m->has_rows ? 2 : 0)))
		run_fail(c->run,
		    "migration %" PRIu64 " has committed, but its table or "
		    "rows are missing",
		    m->id);
}

static void
work(struct client *c)
{
	const struct migrations *s = state_of(c->run);
	const struct migration *m = NULL;
	struct sim_pg_result r;

	if (s->n)
		m = s->all[s->n - 1 - rng_below(&c->rng, s->n > 1 ? 2 : 1)];
	if (c->index <= 2) {
		migrate(c);
		/* Both begin at the same moment, every half second. */
		client_sleep(
		    c, SECOND / 2 - sim_now(c->run->sim) % (SECOND / 2));
	} else if (m && c->index <= 4) {
		observe(c, m);
	} else if (m) {
		(void)ask(c,
		    arena_printf(c->arena,
			"INSERT INTO t VALUES (%" PRIu64 ", %" PRIu64 ")",
			client_value(c), rng_below(&c->rng, 4) ? 0 : m->id),
		    &r);
	}
}

/* ---- at the end ---- */

/* The number of rows, or -1 if a relation is missing or a constraint refuses.
 */
static int64_t
count(struct client *c, const char *before, uint64_t id, const char *after)
{
	const char *sql =
	    arena_printf(c->arena, "%s%" PRIu64 "%s", before, id, after);
	struct sim_pg_result r;
	uint64_t started;

	for (int tries = 0; tries < 100; tries++) {
		if (client_query(c, &r, &started, "%s", sql)) {
			if (r.status == SIM_PG_OK)
				return r.n_rows;
			if (is(&r, "42P01") || is(&r, "23514") ||
			    is(&r, "23505"))
				return -1;
		}
		client_sleep(c, SECOND);
	}
	run_fail(c->run, "no answer to %s", sql);
	return -1;
}

/* Returns whether the migration has committed. */
static bool
check_one(struct client *c, const struct migration *m)
{
	int64_t rows = count(c, "SELECT k FROM m", m->id, "");
	bool there = rows >= 0;
	const char *wrong = NULL;

	if (m->fate != COMMITTING && there != (m->fate == COMMITTED))
		wrong = "the client was told otherwise";
	else if (there && rows != (m->has_rows ? 2 : 0))
		wrong = "its rows differ";
	else if (count(c, "SELECT 1 FROM log WHERE id = ", m->id, "") !=
		 (there && m->has_rows))
		wrong = "the log differs";
	else if ((count(c, "SELECT k FROM w", m->id, " LIMIT 1") >= 0) != there)
		wrong = "its view differs";
	else if (count(c, "SELECT 1 FROM s", m->id, "") >= 0)
		wrong = "ROLLBACK TO has left a table";
	else if (there &&
		 count(c, "SELECT 1 FROM t WHERE v = ", m->id, "") != 0)
		wrong = "a row violates its check";
	else if ((count(c, "INSERT INTO t VALUES (-1, ", m->id,
		      ") ON CONFLICT (k) DO UPDATE SET v = 0") < 0) != there)
		wrong = "its check differs";
	else if (rows > 0 &&
		 count(c, "INSERT INTO m", m->id, " VALUES (3, 2)") >= 0)
		wrong = "its unique index allows a duplicate";
	if (wrong)
		run_fail(c->run, "migration %" PRIu64 " has %s table, but %s",
		    m->id, there ? "its" : "no", wrong);
	return there;
}

/* One statement has created table m, and the one for table s was undone. */
static void
check_events(struct client *c, const struct migration *m)
{
	if (m->logged && count(c,
			     "SELECT 1 FROM skaidb.events WHERE statement ~ "
			     "'^CREATE TABLE [ms]",
			     m->id, " '") != m->there)
		run_fail(c->run,
		    "migration %" PRIu64 " has %s table, but its events differ",
		    m->id, m->there ? "its" : "no");
}

static void
check(struct client *c)
{
	const struct migrations *s = state_of(c->run);
	struct map *won = map_new(c->arena);
	struct sim_pg_result r;
	struct gw_worker *w;

	/* A statement starts its gateway's sweeper. */
	client_sleep(c, STRAY_US);
	client_insist(c, &r, "SELECT k FROM kept");
	client_sleep(c, STRAY_US);
	w = c->run->fleet->gateways[c->gateway].worker;
	if (w && cl_pending_any(gw_catalog_now(w->catalog)))
		run_fail(
		    c->run, "an abandoned transaction still has its holds");
	client_insist(
	    c, &r, "INSERT INTO t VALUES (-1, 0) ON CONFLICT DO NOTHING");
	for (uint32_t i = 0; i < s->n; i++) {
		struct migration *m = s->all[i];

		m->there = check_one(c, m);
		if (!m->there || !m->prize)
			continue;
		if (map_get(won, MAP_KEY(&m->prize)))
			run_fail(c->run,
			    "two migrations created table p%" PRIu64, m->prize);
		map_put(won, MAP_KEY(&m->prize), won);
	}
	for (uint32_t i = 0; i < s->n; i++)
		check_events(c, s->all[i]);
}

const struct scenario scenario_migration = {
    .name = "migration",
    .claim = "a block's schema changes, rows and events commit together, or "
	     "not at all",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 60000,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

static void
share_catalog(struct fleet_conf *f)
{
	f->shares_catalog = true;
}

const struct scenario scenario_shared_catalog = {
    .name = "shared_catalog",
    .claim = "migrations stay atomic when any worker may build the catalog",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 60000,
    .shape = share_catalog,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
