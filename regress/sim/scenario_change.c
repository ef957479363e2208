/* Increments of two hot rows, most of which the leader evaluates one on top of
 * the other. Others go through row locks or a compare-and-set. Each increment
 * happens once, RETURNING gives each value to one client, and "no row matches"
 * rests on a committed row. */
#include <inttypes.h>

#include "base/map.h"
#include "base/metrics.h"
#include "regress/sim/scenarios.h"

#define ROWS 2

struct row {
	uint64_t sent;  /* increments that may have happened */
	uint64_t acked; /* of these, acknowledged */
	uint64_t floor; /* a value that the row is known to have reached */
	struct map *returned;
};

struct rows {
	struct row rows[ROWS];
	uint64_t changes_before; /* the metric at the start */
};

static void
setup(struct client *c)
{
	struct rows *all = NEW(sim_arena(c->run->sim), struct rows);
	struct sim_pg_result r;

	c->run->state = all;
	for (int i = 0; i < ROWS; i++)
		all->rows[i].returned = map_new(sim_arena(c->run->sim));
	all->changes_before = metric_total(M_NODE_ROW_CHANGES);
	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS h (k int PRIMARY KEY, n bigint)") &&
	    client_insist(c, &r, "CREATE INDEX IF NOT EXISTS h_n ON h (n)"))
		(void)client_insist(c, &r,
		    "INSERT INTO h VALUES (0, 0), (1, 0) ON CONFLICT DO "
		    "NOTHING");
}

static struct row *
row_of(struct client *c, int key)
{
	return &((struct rows *)c->run->state)->rows[key];
}

static uint64_t
least_of(const struct row *row)
{
	return row->acked > row->floor ? row->acked : row->floor;
}

/* Checks the only value of an answer. */
static bool
saw(struct client *c, int key, const struct sim_pg_result *r, uint64_t least,
    uint64_t *n)
{
	struct row *row = row_of(c, key);

	if (r->n_rows != 1 || !str_number(sim_pg_value(r, 0, 0), n)) {
		run_fail(c->run, "row %d gave no value: %s", key, r->tag);
		return false;
	}
	if (*n < least || *n > row->sent)
		run_fail(c->run,
		    "row %d gave %" PRIu64 ", not %" PRIu64 " to %" PRIu64, key,
		    *n, least, row->sent);
	if (*n > row->floor)
		row->floor = *n;
	return true;
}

/* `sql` increments the row, and returns its value. If it matches no row, the
 * row has reached `bound`; 0: it always matches. */
static void
increment(struct client *c, int key, uint64_t bound, const char *sql)
{
	struct row *row = row_of(c, key);
	uint64_t least = least_of(row), started, n;
	struct sim_pg_result r;

	row->sent++;
	if (!client_query(c, &r, &started, "%s", sql)) {
		row->sent--;
		return;
	}
	client_expect_fair(c, &r);
	row->sent -= r.status == SIM_PG_ERROR;
	if (r.status != SIM_PG_OK)
		return;
	if (bound && !r.count) {
		row->sent--;
		row->floor = bound > row->floor ? bound : row->floor;
		return;
	}
	row->acked++;
	if (!saw(c, key, &r, least + 1, &n))
		return;
	if (map_get(row->returned, MAP_KEY(&n)) || (bound && n > bound))
		run_fail(c->run, "row %d returned %" PRIu64 " wrongly", key, n);
	map_put(row->returned, MAP_KEY(&n), row);
}

static void
increment_in_block(struct client *c, int key)
{
	struct row *row = row_of(c, key);
	struct sim_pg_result r;
	uint64_t started, connection;

	if (!client_query(c, &r, &started, "BEGIN") || r.status != SIM_PG_OK) {
		client_leave(c);
		return;
	}
	connection = c->connects;
	if (!client_in_block(c, connection, &r,
		arena_printf(
		    c->arena, "UPDATE h SET n = n + 1 WHERE k = %d", key)) ||
	    !client_went_well(c, &r)) {
		client_leave(c);
		return;
	}
	row->sent++;
	if (!client_in_block(c, connection, &r, "COMMIT") ||
	    r.status == SIM_PG_ERROR)
		row->sent--;
	else
		row->acked += r.status == SIM_PG_OK;
}

static void
look(struct client *c, int key)
{
	uint64_t least = least_of(row_of(c, key)), started, n;
	struct sim_pg_result r;

	if (client_query(
		c, &r, &started, "SELECT n FROM h WHERE k = %d", key) &&
	    r.status == SIM_PG_OK)
		(void)saw(c, key, &r, least, &n);
}

static void
work(struct client *c)
{
	int key = rng_below(&c->rng, 4) == 0;
	uint64_t way = rng_below(&c->rng, 20);
	uint64_t bound = least_of(row_of(c, key)) + 1 + rng_below(&c->rng, 3);
	struct arena *a = c->arena;

	if (way == 0)
		increment_in_block(c, key);
	else if (way == 1)
		increment(c, key, 0,
		    arena_printf(a,
			"UPDATE h SET n = n + 1 WHERE k = %d RETURNING n + 0",
			key));
	else if (way < 4)
		increment(c, key, 0,
		    arena_printf(a,
			"INSERT INTO h VALUES (%d, 1) ON CONFLICT (k) "
			"DO UPDATE SET n = h.n + excluded.n RETURNING n",
			key));
	else if (way < 8)
		look(c, key);
	else if (way < 14)
		increment(c, key, bound,
		    arena_printf(a,
			"UPDATE h SET n = n + 1 WHERE k = %d AND n < %" PRIu64
			" RETURNING n",
			key, bound));
	else
		increment(c, key, 0,
		    arena_printf(a,
			"UPDATE h SET n = n + 1 WHERE k = %d RETURNING n",
			key));
}

static void
check(struct client *c)
{
	const struct rows *all = c->run->state;
	struct sim_pg_result r;
	uint64_t n;

	for (int key = 0; key < ROWS; key++)
		if (client_insist(c, &r,
			"SELECT n FROM h WHERE n >= 0 AND k + 0 = %d", key))
			(void)saw(c, key, &r, least_of(row_of(c, key)), &n);
	if (!c->run->fleet->conf.level && !c->run->fleet->conf.no_shortcuts &&
	    all->rows[0].acked > 100 &&
	    metric_total(M_NODE_ROW_CHANGES) == all->changes_before)
		run_fail(c->run, "no leader evaluated a change");
}

/* A leader evaluates no change of a column that an entry table has. */
static void
shape(struct fleet_conf *f)
{
	f->entry_tables = false;
}

const struct scenario scenario_change = {
    .name = "change",
    .claim = "changes that the leader evaluates happen once, in one order",
    .clients = 8,
    .faults = CHAOS_TAKEOVER,
    .faults_not = CHAOS_APART,
    .think_us = 60000,
    .upgrades = true,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
