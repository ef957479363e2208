/* All clients book overlapping spans of the same period at the same moment, in
 * every kind of transaction. Past periods do not change, so a violation lasts
 * until the check. One client adds and drops the constraint of table `late`. */
#include "regress/sim/scenarios.h"

#define PERIOD_US 400000u
#define COLUMNS   "k serial PRIMARY KEY, period int, span int4range"
#define RULE                                                                   \
	"EXCLUDE USING gist (int4range(period, period + 1) WITH =, span WITH " \
	"&&)"
#define OVERLAPS(t)                                                            \
	"SELECT FROM " t " a JOIN " t                                          \
	" b USING (period) WHERE a.k < b.k AND a.span && b.span"

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	/* In half of the runs, all prepared parts count as large. */
	f->staged = (uint32_t)(f->sweep_interval_us / 7 % 2);
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS eager (" COLUMNS ", " RULE ")");
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS lazy (" COLUMNS ", " RULE
	    " INITIALLY DEFERRED)");
	client_insist(c, &r, "CREATE TABLE IF NOT EXISTS late (" COLUMNS ")");
	client_insist(c, &r,
	    "INSERT INTO eager VALUES (-1, -1, '[0,9)') ON CONFLICT DO "
	    "NOTHING");
}

static void
attempt(struct client *c, const char *sql, bool may_conflict)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql))
		return;
	/* A statement with a lost answer may still add the constraint. */
	if (strcmp(r.sqlstate, ERRCODE_DUPLICATE_TABLE) != 0 &&
	    (!may_conflict || strcmp(r.sqlstate, "23P01") != 0) &&
	    client_went_well(c, &r) && r.n_rows)
		run_fail(
		    c->run, "a constraint was added over conflicting rows");
	if (r.status == SIM_PG_ERROR)
		client_leave(c);
}

static void
alter(struct client *c)
{
	static const char *const steps[] = {
	    "ALTER TABLE late DROP CONSTRAINT IF EXISTS rule",
	    "DELETE FROM late",
	    ("ALTER TABLE late DROP CONSTRAINT IF EXISTS rule, ADD CONSTRAINT "
	     "rule " RULE "; " OVERLAPS("late"))};

	attempt(c, steps[rng_below(&c->rng, 3)], true);
}

static void
book(struct client *c, unsigned period)
{
	static const char *const tables[] = {"eager", "eager", "lazy", "late"};
	static const char *const begins[] = {"BEGIN", "BEGIN ATOMIC",
	    "BEGIN ISOLATION LEVEL REPEATABLE READ",
	    "BEGIN ISOLATION LEVEL SERIALIZABLE"};
	const char *table = tables[period % 4], *sql;
	unsigned from = (unsigned)rng_below(&c->rng, 8),
		 kind = (unsigned)rng_below(&c->rng, 8);
	bool skips = kind == 1 && period % 4 < 2;

	sql = arena_printf(c->arena,
	    "INSERT INTO %s (period, span) SELECT %u, int4range(g, g + 3) FROM "
	    "generate_series(%u, %u, 10) g%s",
	    table, period, from, kind > 5 ? 200 : from,
	    skips ? " ON CONFLICT DO NOTHING" : "");
	if (kind == 0)
		sql = arena_printf(c->arena,
		    "UPDATE %s SET span = int4range(lower(span), upper(span) + "
		    "4) WHERE period = %d AND lower(span) < 3",
		    table, (int)period - 4);
	/* This row overlaps only its own earlier versions. */
	if (kind == 2)
		sql = "UPDATE eager SET span = int4range(0, upper(span) + 1) "
		      "WHERE k = -1";
	if (rng_below(&c->rng, 2))
		sql = arena_printf(c->arena, "%s; %s; COMMIT",
		    begins[rng_below(&c->rng, 4)], sql);
	attempt(c, sql, !skips && kind != 2);
}

static void
work(struct client *c)
{
	uint64_t now = sim_now(c->run->sim);

	client_sleep(c, PERIOD_US - now % PERIOD_US + rng_below(&c->rng, 4000));
	if (c->index == 1)
		alter(c);
	else
		book(c, (unsigned)(now / PERIOD_US) + 4);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		OVERLAPS("eager") " UNION ALL " OVERLAPS(
		    "lazy") " UNION ALL " OVERLAPS("late") " AND "
							   "to_regclass('rule')"
							   " IS NOT NULL") &&
	    r.n_rows)
		run_fail(c->run, "%u pairs of rows conflict", r.n_rows);
	if (client_insist(c, &r,
		"INSERT INTO eager (period, span) SELECT period, span FROM "
		"eager ON CONFLICT DO NOTHING RETURNING k") &&
	    r.n_rows)
		run_fail(c->run, "%u rows have no entry", r.n_rows);
	/* An entry that has outlived its row would make this fail. */
	client_insist(c, &r,
	    "DELETE FROM eager; INSERT INTO eager (period, span) SELECT g, "
	    "'(,)' FROM generate_series(-1, 200) g");
}

const struct scenario scenario_exclusion = {
    .name = "exclusion",
    .claim = "no two committed rows conflict under an exclusion constraint",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 1000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
