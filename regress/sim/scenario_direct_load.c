/* One client fills table after table by direct loads, and notes each in `done`
 * in the same transaction. Readers take a snapshot, wait, and then read the
 * latest table. They must find all of its rows if the snapshot has the note,
 * and otherwise none. */
#include "regress/sim/scenarios.h"

#define SECOND     1000000ull
#define ROWS       60u
#define TABLES_MAX 24u
#define LOADER     1u
#define COLUMNS    "(k int PRIMARY KEY, u int UNIQUE, pad text)"

/* Each # is the number of the table. */
static const struct load {
	/* Makes the table beforehand, or is NULL. An older snapshot may then
	 * fail to read it. */
	const char *create;
	const char *fill;
} loads[] = {{NULL, "CREATE TABLE t# AS TABLE source"},
    {NULL, "SELECT * INTO t# FROM source ORDER BY u"},
    {NULL, "CREATE MATERIALIZED VIEW t# AS TABLE source"},
    {NULL, "CREATE TABLE t# " COLUMNS "; INSERT INTO t# TABLE source"},
    {"CREATE TABLE IF NOT EXISTS t# " COLUMNS, "INSERT INTO t# TABLE source"},
    {"CREATE TABLE IF NOT EXISTS t# " COLUMNS,
	"TRUNCATE t#; INSERT INTO t# TABLE source"},
    {"CREATE MATERIALIZED VIEW IF NOT EXISTS t# AS TABLE source WITH NO DATA; "
     "CREATE UNIQUE INDEX IF NOT EXISTS u# ON t# (u)",
	"REFRESH MATERIALIZED VIEW t#"}};

struct loading {
	uint32_t n; /* tables that were begun */
	const struct load *kinds[TABLES_MAX];
	bool acknowledged[TABLES_MAX];
};

static struct loading *
state_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct loading);
	return r->state;
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->transactions = true;
	f->insert_batch = 8192;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS done (n int PRIMARY KEY)");
	client_insist(c, &r, "CREATE TABLE IF NOT EXISTS source " COLUMNS);
	client_insist(c, &r,
	    "INSERT INTO source SELECT g, g * 37 %% 101, repeat('x', 200) "
	    "FROM generate_series(1, %u) g ON CONFLICT DO NOTHING",
	    ROWS);
}

static bool
runs(struct client *c, struct sim_pg_result *r, const char *sql)
{
	uint64_t started;

	return client_query(c, r, &started, "%s", sql) &&
	       client_went_well(c, r);
}

static bool
goes_on(struct client *c, struct sim_pg_result *r, const char *sql)
{
	return client_in_block(c, c->connects, r, sql) &&
	       client_went_well(c, r);
}

static void
load(struct client *c)
{
	struct loading *s = state_of(c->run);
	const struct load *l =
	    &loads[rng_below(&c->rng, sizeof loads / sizeof *loads)];
	uint32_t n = s->n;
	struct sim_pg_result r;

	if (n == TABLES_MAX ||
	    !runs(c, &r, "SET skaidb.direct_load_size = '1kB'"))
		return;
	s->kinds[s->n++] = l;
	if ((!l->create || goes_on(c, &r, client_numbered(c, l->create, n))) &&
	    goes_on(c, &r, "BEGIN") &&
	    goes_on(c, &r, client_numbered(c, l->fill, n)) &&
	    goes_on(
		c, &r, client_numbered(c, "INSERT INTO done VALUES (#)", n))) {
		client_sleep(c, rng_exp(&c->rng, SECOND / 8));
		if (rng_below(&c->rng, 6))
			s->acknowledged[n] = goes_on(c, &r, "COMMIT");
	}
	client_leave(c);
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
}

static bool
is_state(const struct sim_pg_result *r, const char *sqlstate)
{
	return strcmp(r->sqlstate, sqlstate) == 0;
}

static void
read_table(struct client *c, uint32_t n, bool committed)
{
	static const char *const queries[] = {"SELECT k FROM t#",
	    "SELECT k FROM t# WHERE u >= 0",
	    "SELECT k FROM source JOIN t# USING (k)"};
	const char *sql = client_numbered(c, queries[rng_below(&c->rng, 3)], n);
	bool is_new = !state_of(c->run)->kinds[n]->create;
	struct sim_pg_result r;

	if (!client_in_block(c, c->connects, &r, sql))
		return;
	if (r.status == SIM_PG_OK) {
		if (r.n_rows != (committed ? ROWS : 0))
			run_fail(c->run, "%s has %u rows %s the commit", sql,
			    r.n_rows, committed ? "after" : "before");
	} else if (is_state(&r, ERRCODE_SNAPSHOT_TOO_OLD)) {
		if (is_new && strstr(r.message, "for table"))
			run_fail(c->run, "%s: %s", sql, r.message);
	} else if (!is_state(&r, ERRCODE_UNDEFINED_TABLE) &&
		   !is_state(&r, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE)) {
		client_went_well(c, &r);
	}
}

static void
read_later(struct client *c)
{
	uint32_t n = state_of(c->run)->n;
	struct sim_pg_result r;

	if (n-- && runs(c, &r, "BEGIN ISOLATION LEVEL REPEATABLE READ") &&
	    goes_on(c, &r,
		client_numbered(c, "SELECT n FROM done WHERE n = #", n))) {
		client_sleep(c, rng_exp(&c->rng, SECOND / 4));
		read_table(c, n, r.n_rows > 0);
	}
	client_leave(c);
}

static void
work(struct client *c)
{
	if (c->index == LOADER)
		load(c);
	else
		read_later(c);
}

static void
check_table(struct client *c, uint32_t n)
{
	struct sim_pg_result r;
	bool committed, readable;

	if (!client_insist(c, &r, "SELECT n FROM done WHERE n = %u", n))
		return;
	committed = r.n_rows > 0;
	if (!client_insist(c, &r,
		"SELECT oid FROM pg_class WHERE relname = 't%u' "
		"AND relispopulated",
		n))
		return;
	readable = r.n_rows > 0;
	if (readable && !client_insist(c, &r, "SELECT DISTINCT u FROM t%u", n))
		return;
	if (state_of(c->run)->acknowledged[n] && !committed)
		run_fail(c->run, "the commit of t%u is lost", n);
	if (r.n_rows != (committed ? ROWS : 0))
		run_fail(c->run, "t%u has %u rows, and was %s", n, r.n_rows,
		    committed ? "committed" : "aborted");
}

static void
check(struct client *c)
{
	for (uint32_t n = 0; n < state_of(c->run)->n; n++)
		check_table(c, n);
}

const struct scenario scenario_direct_load = {
    .name = "direct_load",
    .claim = "every snapshot has all rows of a direct load, or none",
    .clients = 4,
    .think_us = 50000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
