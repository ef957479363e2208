/* Snapshots of the accounts (accounts.h) that outlast schema changes.  While
 * indexes are built and tables are rewritten, a block, a session that imports
 * its snapshot, and a block AS OF a past time read an exact total or fail. */
#include <inttypes.h>

#include "regress/sim/accounts.h"
#include "regress/sim/scenarios.h"

#define SECOND  1000000ull
#define DEFINER 1u /* the client that changes the schema */
#define WRITERS 2u /* the clients after it */

struct reading {
	struct client *client;
	uint64_t connection;
	const char *table;
	int64_t writes; /* the sum of t that the snapshot has; -1: not read */
	bool may_be_empty;
};

static bool
ask(struct reading *g, struct sim_pg_result *r, const char *sql)
{
	return client_in_block(g->client, g->connection, r, sql) &&
	       client_went_well(g->client, r);
}

static bool
begin(struct reading *g, const char *how)
{
	struct sim_pg_result r;

	if (!client_connect(g->client))
		return false;
	g->connection = g->client->connects;
	return ask(g, &r, arena_printf(g->client->arena, "BEGIN %s", how));
}

/* Reads through the index on u if there is one, or else the whole table. */
static bool
read_total(struct reading *g)
{
	struct client *c = g->client;
	struct sim_pg_result r;
	int64_t n, total, writes;

	if (!ask(g, &r,
		arena_printf(c->arena,
		    "SELECT count(*), coalesce(sum(u), 0), coalesce(sum(t), 0) "
		    "FROM (SELECT u, t FROM %s ORDER BY u LIMIT 20) s",
		    g->table)))
		return false;
	n = accounts_number(c, &r, 0, 0);
	total = accounts_number(c, &r, 0, 1);
	writes = accounts_number(c, &r, 0, 2);
	if ((n != ACCOUNTS_EACH && (n || !g->may_be_empty)) ||
	    total != n * ACCOUNTS_BALANCE)
		run_fail(c->run,
		    "client-%u: %s has %" PRId64 " accounts with %" PRId64,
		    c->index, g->table, n, total);
	if (g->writes >= 0 && writes != g->writes)
		run_fail(c->run,
		    "client-%u: a snapshot had %" PRId64
		    " writes, and now has %" PRId64,
		    c->index, g->writes, writes);
	g->writes = writes;
	return true;
}

/* Reads twice, and then once more in a new session that imports the snapshot.
 */
static bool
read_and_share(struct reading *g)
{
	struct client *c = g->client;
	struct sim_pg_result r;
	const char *import;

	if (!read_total(g) || !ask(g, &r, "SELECT pg_export_snapshot()"))
		return false;
	import = arena_printf(c->arena, "SET TRANSACTION SNAPSHOT '%.*s'",
	    STR_FMT(sim_pg_value(&r, 0, 0)));
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	if (!read_total(g))
		return false;
	client_leave(c);
	return begin(g, "ISOLATION LEVEL REPEATABLE READ") &&
	       ask(g, &r, import) && read_total(g) && ask(g, &r, "COMMIT");
}

static void
read_accounts(struct client *c)
{
	bool past = !rng_below(&c->rng, 3);
	struct reading g = {.client = c,
	    .table = rng_below(&c->rng, 2) ? "a" : "b",
	    .writes = -1,
	    .may_be_empty = past};

	if (!begin(&g, past ? "AS OF SYSTEM TIME '-300ms'"
			    : "ISOLATION LEVEL REPEATABLE READ") ||
	    !read_and_share(&g))
		client_leave(c);
}

/* These may fail in many ways, which the scenarios index and rewrite check. */
static void
change_schema(struct client *c)
{
	const char *t = rng_below(&c->rng, 2) ? "a" : "b";
	struct sim_pg_result r;
	uint64_t started;

	if (!rng_below(&c->rng, 3))
		(void)client_query(c, &r, &started, "VACUUM FULL %s", t);
	else if (client_query(c, &r, &started, "DROP INDEX IF EXISTS %s_u", t))
		(void)client_query(
		    c, &r, &started, "CREATE INDEX %s_u ON %s (u)", t, t);
	client_sleep(c, rng_exp(&c->rng, SECOND));
}

static void
work(struct client *c)
{
	if (c->index == DEFINER)
		change_schema(c);
	else if (c->index > DEFINER && c->index <= DEFINER + WRITERS)
		accounts_write(c);
	else
		read_accounts(c);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	/* The schema changes of a dead gateway are undone by then. */
	client_sleep(c, 35 * SECOND);
	if (client_insist(c, &r,
		"SELECT (SELECT sum(v) FROM a) + (SELECT sum(v) FROM b)") &&
	    accounts_number(c, &r, 0, 0) !=
		(int64_t)ACCOUNTS * ACCOUNTS_BALANCE)
		run_fail(c->run, "the final total is wrong");
}

const struct scenario scenario_travel = {
    .name = "travel",
    .claim = "past and imported snapshots are exact through schema changes",
    .clients = 7,
    .faults = CHAOS_SKEW,
    .faults_not = CHAOS_APART,
    .think_us = 60000,
    ACCOUNTS_SCENARIO,
    .work = work,
    .check = check,
};
