/* One client keeps creating tables and adding their primary keys, while all of
 * them load, insert and update rows of the newest table. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define SECOND     1000000ull
#define DIRECTOR   1u
#define LOAD_ROWS  260u /* enough for load keys */
#define TABLES_MAX 8u

struct table {
	uint32_t loads; /* that were sent */
	uint64_t rows;  /* whose insertion was acknowledged */
	bool may_have_key, has_key;
};

struct tables {
	struct table items[TABLES_MAX];
	uint32_t n;
};

static struct tables *
state_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct tables);
	return r->state;
}

/* Returns whether the statement has succeeded. Only a primary key excuses a
 * duplicate. */
static bool
run_sql(struct client *c, const struct table *t, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql) ||
	    r.status == SIM_PG_UNKNOWN)
		return false;
	if (r.status == SIM_PG_OK || strcmp(r.sqlstate, "23505") != 0)
		return client_went_well(c, &r);
	if (!t->may_have_key)
		run_fail(c->run, "a table without a key has refused: %s", sql);
	return false;
}

static void
load(struct client *c, struct table *t, uint32_t table)
{
	t->loads++;
	if (run_sql(c, t,
		arena_printf(c->arena,
		    "INSERT INTO l%u SELECT g, g FROM generate_series(1, %u) g",
		    table, LOAD_ROWS)))
		t->rows += LOAD_ROWS;
}

/* The planner takes the order from the keys, and the values from the rows. */
static void
check_keys(struct client *c, const struct sim_pg_result *r, uint32_t table,
    uint64_t rows)
{
	uint64_t previous = 0, k = 0;

	for (uint32_t i = 0; i < r->n_rows; i++, previous = k)
		if (!str_number(sim_pg_value(r, i, 0), &k) || k <= previous) {
			run_fail(c->run, "l%u has %" PRIu64 " after %" PRIu64,
			    table, k, previous);
			return;
		}
	if (r->n_rows < rows)
		run_fail(c->run, "l%u has %u of %" PRIu64 " rows", table,
		    r->n_rows, rows);
}

static void
direct(struct client *c)
{
	struct tables *s = state_of(c->run);
	uint32_t table = s->n;
	struct table *t = &s->items[table];

	if (!run_sql(c, t,
		arena_printf(c->arena,
		    "CREATE TABLE IF NOT EXISTS l%u (k bigint NOT NULL, v int)",
		    table)) ||
	    !run_sql(
		c, t, arena_printf(c->arena, "CREATE INDEX ON l%u (v)", table)))
		return;
	s->n++;
	load(c, t, table);
	client_sleep(c, rng_exp(&c->rng, SECOND / 4));
	t->may_have_key = true;
	if (!rng_below(&c->rng, 3) &&
	    !run_sql(c, t,
		arena_printf(c->arena,
		    "BEGIN; ALTER TABLE l%u ADD PRIMARY KEY (k); ROLLBACK",
		    table))) {
		client_leave(c);
		return;
	}
	t->has_key = run_sql(c, t,
	    arena_printf(
		c->arena, "ALTER TABLE l%u ADD PRIMARY KEY (k)", table));
}

/* Each table gets one kind of write, so that some keep their load keys. */
static void
write_rows(struct client *c, struct table *t, uint32_t table)
{
	uint64_t row = 1 + rng_below(&c->rng, LOAD_ROWS);
	uint64_t k = LOAD_ROWS + client_value(c);

	switch ((table + c->run->opts.seed) % 4) {
	case 0:
		if (t->loads < 3)
			load(c, t, table);
		break;
	case 1:
		t->rows += run_sql(c, t,
		    arena_printf(c->arena,
			"INSERT INTO l%u VALUES (%" PRIu64 ", 0)", table, k));
		break;
	case 2:
		(void)run_sql(c, t,
		    arena_printf(c->arena,
			"UPDATE l%u SET k = %" PRIu64 " WHERE v = %" PRIu64,
			table, k, row));
		break;
	default:
		(void)run_sql(c, t,
		    arena_printf(c->arena,
			"UPDATE l%u SET v = v + 1 WHERE k = %" PRIu64, table,
			row));
	}
}

static void
work(struct client *c)
{
	struct tables *s = state_of(c->run);

	if (c->index == DIRECTOR && s->n < TABLES_MAX)
		direct(c);
	else if (s->n)
		write_rows(c, &s->items[s->n - 1], s->n - 1);
}

static void
shape(struct fleet_conf *f)
{
	f->ordered = true;
}

static void
setup(struct client *c)
{
	(void)state_of(c->run);
}

static void
check(struct client *c)
{
	const struct tables *s = state_of(c->run);
	struct sim_pg_result r;

	client_sleep(c, 35 * SECOND);
	for (uint32_t i = 0; i < s->n; i++)
		if (s->items[i].has_key &&
		    client_insist(c, &r, "SELECT k FROM l%u ORDER BY k", i))
			check_keys(c, &r, i, s->items[i].rows);
}

const struct scenario scenario_load_keys = {
    .name = "load_keys",
    .claim = "loads never conflict, and every row gets its primary key",
    .clients = 4,
    .faults_not = CHAOS_APART,
    .think_us = 150000,
    .shape = shape,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
