/* Clients increment rows that they find by `id`, while other clients change the
 * primary key `k`. Keys are few, so rows often take over each other's keys.
 * Every id always has one row, so every UPDATE by id must change one row. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define ROWS   3u
#define KEYS   6u
#define MOVERS 2u
/* Moving so many rows leaves one forwarding record for the whole table. */
#define BULK_ROWS 260u

struct increments {
	unsigned acknowledged, unknown;
};

struct forward {
	struct increments rows[ROWS];
	bool moved_in_bulk;
};

/* Older feature levels have no forwarding records. */
static void
shape(struct fleet_conf *f)
{
	f->level = 0;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct forward);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, id int, n int)");
	if (rng_below(&c->rng, 2))
		client_insist(c, &r, "CREATE INDEX IF NOT EXISTS i ON t (id)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g, 0 FROM generate_series(0, %u) g "
	    "ON CONFLICT DO NOTHING",
	    ROWS - 1);
}

/* Runs a statement on the current connection. If it succeeds, it must report
 * `count` rows. A new key may be taken. */
static enum sim_pg_status
execute(struct client *c, const char *sql, uint64_t count)
{
	struct sim_pg_result r;

	if (!client_in_block(c, c->connects, &r, sql))
		return SIM_PG_ERROR;
	if (strcmp(r.sqlstate, "23505") != 0 && client_went_well(c, &r) &&
	    r.count != count)
		run_fail(c->run, "%s: %" PRIu64 " rows, not %" PRIu64, sql,
		    r.count, count);
	return r.status;
}

/* A failure closes the connection, so the rest of the block is not sent. */
static void
step(struct client *c, const char *sql, uint64_t count)
{
	if (execute(c, sql, count) != SIM_PG_OK)
		client_leave(c);
}

static void
increment(struct client *c, struct forward *s)
{
	unsigned id = (unsigned)rng_below(&c->rng, ROWS);
	const char *sql =
	    arena_printf(c->arena, "UPDATE t SET n = n + 1 WHERE id = %u", id);
	enum sim_pg_status status;

	if (rng_below(&c->rng, 2)) {
		status = execute(c, sql, 1);
	} else {
		step(c, "BEGIN", 0);
		if (rng_below(&c->rng, 2))
			step(c,
			    arena_printf(c->arena,
				"SELECT k FROM t WHERE id = %u FOR UPDATE", id),
			    1);
		step(c, sql, 1);
		status = execute(c, "COMMIT", 0);
	}
	s->rows[id].acknowledged += status == SIM_PG_OK;
	s->rows[id].unknown += status == SIM_PG_UNKNOWN;
}

static void
move_row(struct client *c, unsigned id)
{
	step(c,
	    arena_printf(c->arena, "UPDATE t SET k = %u WHERE id = %u",
		(unsigned)rng_below(&c->rng, KEYS), id),
	    1);
}

/* Each row moves twice, and ends at the key after its first one. */
static void
rotate(struct client *c)
{
	step(c, "UPDATE t SET k = -1 - k", ROWS);
	step(
	    c, arena_printf(c->arena, "UPDATE t SET k = -k %% %u", KEYS), ROWS);
}

static void
move_in_bulk(struct client *c)
{
	step(c,
	    arena_printf(c->arena,
		"INSERT INTO t SELECT 100 + generate_series(1, %u)", BULK_ROWS),
	    BULK_ROWS);
	step(c, "UPDATE t SET k = -k WHERE id IS NULL", BULK_ROWS);
	step(c, "DELETE FROM t WHERE id IS NULL", BULK_ROWS);
	rotate(c);
}

static void
move(struct client *c, struct forward *s)
{
	unsigned id = (unsigned)rng_below(&c->rng, ROWS);
	uint64_t way = rng_below(&c->rng, 10);

	if (way < 4) {
		move_row(c, id);
		return;
	}
	step(c, "BEGIN", 0);
	if (way == 4 && !s->moved_in_bulk) {
		s->moved_in_bulk = true; /* once, because it is slow */
		move_in_bulk(c);
	} else if (way < 7) {
		rotate(c);
	} else {
		move_row(c, id);
		step(c, "SAVEPOINT s", 0);
		move_row(c, id);
		if (rng_below(&c->rng, 2))
			step(c, "ROLLBACK TO s", 0);
	}
	client_sleep(c, rng_exp(&c->rng, 100000));
	step(c, rng_below(&c->rng, 8) ? "COMMIT" : "ROLLBACK", 0);
}

static void
work(struct client *c)
{
	if (!client_connect(c))
		return;
	if (c->index < MOVERS)
		move(c, c->run->state);
	else
		increment(c, c->run->state);
}

static void
check(struct client *c)
{
	const struct forward *s = c->run->state;

	for (unsigned id = 0; id < ROWS; id++) {
		unsigned least = s->rows[id].acknowledged;
		unsigned most = least + s->rows[id].unknown;
		struct sim_pg_result r;
		uint64_t n;

		if (!client_insist(c, &r, "SELECT n FROM t WHERE id = %u", id))
			return;
		if (r.n_rows != 1 || !str_number(sim_pg_value(&r, 0, 0), &n))
			run_fail(c->run, "id %u has %u rows", id, r.n_rows);
		else if (n < least || n > most)
			run_fail(c->run,
			    "id %u has %" PRIu64 " increments, not %u to %u",
			    id, n, least, most);
	}
}

const struct scenario scenario_forward = {
    .name = "forward",
    .claim = "no update misses a row whose primary key changes",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 200000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
