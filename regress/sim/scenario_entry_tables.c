/* Entry tables are built and dropped again and again, beside writers of every
 * kind. Each query by an index must agree with a scan of the table in the same
 * snapshot, and no row may lose its parent. */
#include "regress/sim/scenarios.h"

#define KEYS    24u
#define VALUES  6u
#define PARENTS 4u

static unsigned
pick(struct client *c, unsigned n)
{
	return (unsigned)rng_below(&c->rng, n);
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
}

static void
setup(struct client *c)
{
	static const char *const steps[] = {
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int, w int)",
	    "CREATE TABLE IF NOT EXISTS parent (k int PRIMARY KEY)",
	    "CREATE TABLE IF NOT EXISTS child (k int PRIMARY KEY, v int, w int "
	    "UNIQUE)"};
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		client_insist(c, &r, "%s", steps[i]);
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v DESC)%s",
	    c->run->opts.seed % 2 ? "" : " INCLUDE (w)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS child_v ON child (%s)",
	    pick(c, 2) ? "v" : "v, w");
	client_insist(c, &r,
	    "ALTER TABLE child ADD FOREIGN KEY (v) REFERENCES parent ON DELETE "
	    "CASCADE");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g %% %u, 0 FROM generate_series(0, %u) g "
	    "ON CONFLICT DO NOTHING",
	    VALUES, KEYS);
}

/* Constraint violations are part of the workload. A statement with a lost
 * answer may still create or drop the index. */
static bool
run(struct client *c, struct sim_pg_result *r, const char *sql)
{
	if (!client_in_block(c, c->connects, r, sql))
		return false;
	if (strncmp(r->sqlstate, "23", 2) != 0 &&
	    strcmp(r->sqlstate, ERRCODE_UNDEFINED_OBJECT) != 0 &&
	    client_went_well(c, r))
		return true;
	client_leave(c);
	return false;
}

static void
convert(struct client *c)
{
	static const char *const steps[] = {
	    "ALTER CLUSTER SET (local_index_nodes = 0)",
	    "CREATE INDEX IF NOT EXISTS t_w ON t (w, v)",
	    "ALTER CLUSTER SET (local_index_nodes = 100)",
	    "ALTER CLUSTER SET (local_index_nodes = 0)",
	    "DROP INDEX IF EXISTS t_w",
	    "ALTER CLUSTER SET (local_index_nodes = 100)"};
	struct sim_pg_result r;

	if (run(c, &r, steps[c->sequence % 6]))
		client_sleep(
		    c, pick(c, c->sequence++ % 3 == 2 ? 400000 : 1500000));
}

static const char *
any_write(struct client *c)
{
	unsigned k = pick(c, KEYS), v = pick(c, VALUES);

	switch (pick(c, 8)) {
	case 0:
		return arena_printf(c->arena, "DELETE FROM t WHERE k = %u", k);
	case 1:
		return arena_printf(c->arena,
		    "UPDATE t SET k = (k + 7) %% %u WHERE k = %u", KEYS, k);
	case 2:
		return arena_printf(c->arena,
		    "UPDATE t SET w = %u WHERE v = %u", k % VALUES, v);
	case 3:
		return arena_printf(
		    c->arena, "UPDATE t SET w = %u WHERE k = %u", v, k);
	case 4:
	case 5:
		return arena_printf(c->arena,
		    "UPDATE t SET v = nullif(%u, 0) WHERE k = %u", v, k / 4);
	default:
		return arena_printf(c->arena,
		    "INSERT INTO t VALUES (%u, %u, 0) ON CONFLICT (k) DO "
		    "UPDATE SET v = excluded.v",
		    k, v);
	}
}

static const char *
family_write(struct client *c)
{
	unsigned k = pick(c, KEYS / 2), v = pick(c, PARENTS);

	switch (pick(c, 5)) {
	case 0:
		return arena_printf(
		    c->arena, "DELETE FROM parent WHERE k = %u", v);
	case 1:
		return arena_printf(
		    c->arena, "INSERT INTO parent VALUES (%u)", v);
	case 2:
		return arena_printf(
		    c->arena, "UPDATE child SET w = -w WHERE v = %u", v);
	default:
		return arena_printf(c->arena,
		    "INSERT INTO child VALUES (%u, %u, %u) ON CONFLICT (k) DO "
		    "UPDATE SET v = excluded.v",
		    k, v, k);
	}
}

/* Adding 0 to the column keeps the second subquery off the index. */
static void
compare(struct client *c, const char *table, char column, const char *test)
{
	const char *page = pick(c, 2) ? "" : " LIMIT 3";
	const char *order = pick(c, 2) ? ", k DESC" : " DESC, k";
	struct sim_pg_result r;
	const char *sql = arena_printf(c->arena,
	    "SET enable_seqscan = off; SELECT array(SELECT x FROM %s x WHERE "
	    "%c %s ORDER BY %c%s%s), array(SELECT x FROM %s x WHERE %c + 0 %s "
	    "ORDER BY %c + 0%s%s), (SELECT count(*) FROM child WHERE v + 0 NOT "
	    "IN (SELECT k FROM parent))",
	    table, column, test, column, order, page, table, column, test,
	    column, order, page);

	if (!run(c, &r, sql))
		return;
	if (!str_eq(sim_pg_value(&r, 0, 0), sim_pg_value(&r, 0, 1)))
		run_fail(c->run, "%s.%c %s: the index has %.*s, the table %.*s",
		    table, column, test, STR_FMT(sim_pg_value(&r, 0, 0)),
		    STR_FMT(sim_pg_value(&r, 0, 1)));
	if (!str_eq(sim_pg_value(&r, 0, 2), STR("0")))
		run_fail(c->run, "a child has no parent");
}

static void
compare_any(struct client *c)
{
	static const char *const tests[] = {
	    "= 1", "IN (2, 4)", "> -99", "> -99", "< 4", "IS NULL"};
	const char *table = pick(c, 4) ? "t" : "child";
	char column = pick(c, 3) ? 'v' : 'w';

	compare(c, table, column, tests[pick(c, 6)]);
}

static void
work(struct client *c)
{
	static const char *const begins[] = {"BEGIN", "BEGIN ATOMIC",
	    "BEGIN ATOMIC", "BEGIN ISOLATION LEVEL SERIALIZABLE",
	    "SET skaidb.statement_atomicity = off",
	    "SET skaidb.statement_atomicity = on"};
	struct sim_pg_result r;

	if (!client_connect(c))
		return;
	if (c->index == 1) {
		convert(c);
	} else if (c->index == 2) {
		run(c, &r,
		    "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t");
		client_sleep(c, pick(c, 600000));
		if (pick(c, 2))
			run(c, &r, any_write(c));
		compare_any(c);
		client_leave(c);
	} else if (!pick(c, 3)) {
		compare_any(c);
	} else if (c->index == 3 || c->index == 4) {
		run(c, &r, family_write(c));
	} else if (run(c, &r, begins[pick(c, 6)]) && run(c, &r, any_write(c))) {
		run(c, &r, "COMMIT");
	}
}

/* A page that passes more keys than an entry table serves continues by the
 * local entries. The table is costly, so few seeds have it. */
static void
check_long_page(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS wide (k int PRIMARY KEY, v int)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS wide_v ON wide (v)");
	client_insist(c, &r,
	    "INSERT INTO wide SELECT g, -g FROM generate_series(1, 2500) g ON "
	    "CONFLICT DO NOTHING");
	for (unsigned i = 0; i < 8; i++) {
		client_sleep(c, 500000);
		if (client_insist(c, &r,
			"SET enable_seqscan = off; SET enable_sort = off; "
			"SELECT array(SELECT k FROM wide WHERE v < 0 AND k %% "
			"1000 = 1 ORDER BY v LIMIT 3)") &&
		    !str_eq(sim_pg_value(&r, 0, 0), STR("{2001,1001,1}")))
			run_fail(c->run, "a long page has %.*s",
			    STR_FMT(sim_pg_value(&r, 0, 0)));
	}
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r, "ALTER CLUSTER SET (local_index_nodes = 0)");
	for (unsigned i = 0; i < 20; i++) {
		client_sleep(c, 200000);
		client_insist(c, &r, "SELECT FROM t");
		compare_any(c);
	}
	if (c->run->opts.seed % 25 == 0)
		check_long_page(c);
}

const struct scenario scenario_entry_tables = {
    .name = "entry_tables",
    .claim = "an index agrees with its table while entry tables come and go",
    .clients = 9,
    .think_us = 20000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
