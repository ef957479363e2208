/* Transactions that break deferred constraints and may or may not repair them
 * before COMMIT.  In the end every child has its parent, and no two rows have
 * the same position. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define PARENTS            2 /* in use at a time */
#define POSITIONS          6
#define CHANGES_PER_PARENT 10

static void
deferred_setup(struct client *c)
{
	static const char *const tables[] = {"p (id int PRIMARY KEY)",
	    "c (id bigint PRIMARY KEY, p int REFERENCES p INITIALLY DEFERRED)",
	    "u (id int PRIMARY KEY, pos int UNIQUE INITIALLY DEFERRED)"};
	struct sim_pg_result r;

	if (!c->run->state)
		c->run->state = NEW(sim_arena(c->run->sim), unsigned);
	for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
		if (!client_insist(
			c, &r, "CREATE TABLE IF NOT EXISTS %s", tables[i]))
			return;
}

static unsigned
draw(struct client *c, unsigned n)
{
	return 1 + (unsigned)rng_below(&c->rng, n);
}

/* The clients move on to new parents, so that an orphan stays one. */
static unsigned
some_parent(struct client *c)
{
	unsigned *changes = c->run->state;

	return ++*changes / CHANGES_PER_PARENT + draw(c, PARENTS);
}

static const char *
position_change(struct client *c)
{
	unsigned id = draw(c, POSITIONS), pos = draw(c, POSITIONS);

	switch (draw(c, 4)) {
	case 1:
		return arena_printf(
		    c->arena, "DELETE FROM u WHERE id = %u", id);
	case 2:
		return arena_printf(
		    c->arena, "UPDATE u SET pos = %d - pos", POSITIONS + 1);
	default:
		return arena_printf(c->arena,
		    "INSERT INTO u VALUES (%u, %u) ON CONFLICT (id) DO UPDATE "
		    "SET pos = excluded.pos",
		    id, pos);
	}
}

static const char *
change(struct client *c)
{
	unsigned p = some_parent(c);

	switch (draw(c, 8)) {
	case 1:
	case 2:
		return arena_printf(c->arena,
		    "INSERT INTO c VALUES (%" PRIu64 ", %u)", client_value(c),
		    p);
	case 3:
	case 4:
		return arena_printf(c->arena,
		    "INSERT INTO p VALUES (%u) ON CONFLICT DO NOTHING", p);
	case 5:
		return arena_printf(c->arena, "DELETE FROM p WHERE id = %u", p);
	case 6:
		return arena_printf(c->arena,
		    "WITH gone AS (DELETE FROM c WHERE p = %u AND p IN (SELECT "
		    "id FROM p)) DELETE FROM p WHERE id = %u",
		    p, p);
	default:
		return position_change(c);
	}
}

/* Runs a statement on the connection that the transaction began on. */
static bool
step(struct client *c, uint64_t connection, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!c->pg || c->connects != connection ||
	    !client_query(c, &r, &started, "%s", sql))
		return false;
	if (strcmp(r.sqlstate, ERRCODE_FOREIGN_KEY_VIOLATION) != 0 &&
	    strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) != 0 &&
	    strcmp(r.sqlstate, "40P01") != 0)
		client_expect_fair(c, &r);
	return r.status == SIM_PG_OK;
}

static void
deferred_work(struct client *c)
{
	uint64_t connection;
	bool well;

	if (!client_connect(c))
		return;
	connection = c->connects;
	well = step(c, connection, "BEGIN");
	for (unsigned n = draw(c, 3); n && well; n--)
		well = step(c, connection,
		    draw(c, 10) == 1 ? "SET CONSTRAINTS ALL IMMEDIATE"
				     : change(c));
	if (!(well && step(c, connection, "COMMIT")) &&
	    !step(c, connection, "ROLLBACK"))
		client_leave(c);
}

static void
expect_none(struct client *c, const char *what, const char *sql)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "%s", sql) && r.n_rows)
		run_fail(
		    c->run, "%s: %.*s", what, STR_FMT(sim_pg_value(&r, 0, 0)));
}

static void
deferred_check(struct client *c)
{
	expect_none(c, "a child has no parent",
	    "SELECT id FROM c WHERE p NOT IN (SELECT id FROM p)");
	expect_none(c, "two rows have one position",
	    "SELECT pos FROM u GROUP BY pos HAVING count(*) > 1");
}

const struct scenario scenario_deferred = {
    .name = "deferred",
    .claim = "deferred constraints hold after every COMMIT",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 40000,
    .upgrades = true,
    .setup = deferred_setup,
    .work = deferred_work,
    .check = deferred_check,
    .apart = true,
};
