/* Cursors update the row that they have fetched, while other transactions give
 * its key to a new row. Each row has an `id` that no other row ever gets. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define KEYS    3u
#define WRITERS 2u
/* A value of this length makes the gateway encode its row again. */
#define LARGE_BYTES 9000u

/* Older feature levels have no CL_ROW_NEWCOMER. */
static void
shape(struct fleet_conf *f)
{
	f->level = 0;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t "
	    "(k int PRIMARY KEY, id bigint, fetched bigint, pad text)");
	(void)client_insist(c, &r,
	    "INSERT INTO t SELECT g, g FROM generate_series(0, %u) g "
	    "ON CONFLICT DO NOTHING",
	    KEYS - 1);
}

static bool
step(struct client *c, struct sim_pg_result *r, const char *sql)
{
	if (client_in_block(c, c->connects, r, sql) &&
	    strcmp(r->sqlstate, "23505") != 0 && client_went_well(c, r))
		return true;
	client_leave(c);
	return false;
}

/* An update in the same transaction must keep the flag. One in the next
 * transaction leaves the flag only in the history. */
static void
replace_row(struct client *c, unsigned k)
{
	const char *update =
	    arena_printf(c->arena, "UPDATE t SET fetched = id WHERE k = %u", k);
	unsigned pad = rng_below(&c->rng, 3) ? 0 : LARGE_BYTES;
	uint64_t way = rng_below(&c->rng, 3);
	struct sim_pg_result r;

	(void)step(c, &r,
	    arena_printf(c->arena,
		"BEGIN; DELETE FROM t WHERE k = %u; INSERT INTO t VALUES "
		"(%u, %" PRIu64 ", NULL, repeat('x', %u)); %s; COMMIT; %s",
		k, k, KEYS + client_value(c), pad, way == 1 ? update : "",
		way == 2 ? update : ""));
}

static void
update_current(struct client *c, unsigned k)
{
	struct sim_pg_result r;
	uint64_t fetched, changed;

	if (!step(c, &r,
		arena_printf(c->arena,
		    "BEGIN; DECLARE c CURSOR FOR SELECT id FROM t WHERE k = %u",
		    k)) ||
	    !step(c, &r, "FETCH c"))
		return;
	if (r.n_rows != 1 || !str_number(sim_pg_value(&r, 0, 0), &fetched)) {
		run_fail(c->run, "key %u has %u rows", k, r.n_rows);
		return;
	}
	client_sleep(c, rng_exp(&c->rng, 200000));
	if (!step(c, &r,
		arena_printf(c->arena,
		    "UPDATE t SET fetched = %" PRIu64
		    " WHERE CURRENT OF c RETURNING id",
		    fetched)))
		return;
	if (!r.n_rows || !str_number(sim_pg_value(&r, 0, 0), &changed))
		changed = fetched;
	if (step(c, &r, "COMMIT") && changed != fetched)
		run_fail(c->run,
		    "the cursor fetched row %" PRIu64 " and changed %" PRIu64,
		    fetched, changed);
}

static void
work(struct client *c)
{
	unsigned k = (unsigned)rng_below(&c->rng, KEYS);

	if (client_connect(c))
		(c->index < WRITERS ? replace_row : update_current)(c, k);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(
		c, &r, "SELECT k FROM t WHERE coalesce(fetched, id) = id") &&
	    r.n_rows != KEYS)
		run_fail(c->run, "only %u rows are intact", r.n_rows);
}

const struct scenario scenario_reuse = {
    .name = "reuse",
    .claim =
	"a cursor never changes a row that has taken over the key of its own",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 300000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
