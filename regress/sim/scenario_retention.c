/* Runs of consecutive rows are deleted and inserted again, so that nodes store
 * range tombstones. Each statement books what it changes in a ledger, and the
 * rows and the ledger of every snapshot add up to zero. */
#include <inttypes.h>

#include "regress/sim/accounts.h"
#include "regress/sim/scenarios.h"

#define SECOND  1000000ull
#define KEYS    600u
#define WRITERS 3u /* the first clients */
#define MOVER   WRITERS

#define BY_KEY "SELECT coalesce(sum(v), 0) FROM t"
#define BY_INDEX                                                               \
	"SELECT coalesce(sum(v), 0) FROM (SELECT v FROM t ORDER BY v "         \
	"LIMIT 600) s"
#define BOOKED "SELECT sum(v) FROM ledger"

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = true;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)(client_insist(c, &r,
		   "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int)") &&
	       client_insist(
		   c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)") &&
	       client_insist(c, &r,
		   "CREATE TABLE IF NOT EXISTS ledger (k int PRIMARY KEY, "
		   "v bigint)") &&
	       client_insist(c, &r,
		   "INSERT INTO ledger SELECT generate_series(0, %u), 0 "
		   "ON CONFLICT DO NOTHING",
		   WRITERS));
}

static void
write_run(struct client *c)
{
	uint64_t from = rng_below(&c->rng, KEYS / 2), started;
	uint64_t to = from + KEYS / 4 + rng_below(&c->rng, KEYS / 4);
	bool deletes = rng_below(&c->rng, 2);
	const char *change =
	    deletes ? arena_printf(c->arena,
			  "DELETE FROM t WHERE k BETWEEN %" PRIu64
			  " AND %" PRIu64 " RETURNING v",
			  from, to)
		    : arena_printf(c->arena,
			  "INSERT INTO t SELECT g, g + %" PRIu64
			  " FROM generate_series(%" PRIu64 ", %" PRIu64
			  ", %" PRIu64 ") g ON CONFLICT DO NOTHING "
			  "RETURNING -v AS v",
			  1 + rng_below(&c->rng, KEYS), from, to,
			  1 + rng_below(&c->rng, 2));
	struct sim_pg_result r;

	if (client_query(c, &r, &started,
		"WITH x AS (%s) UPDATE ledger SET v = v + "
		"(SELECT coalesce(sum(v), 0) FROM x) WHERE k = %u",
		change, c->index))
		(void)client_went_well(c, &r);
}

static bool
ask(struct client *c, uint64_t connection, const char *sql, int64_t *n)
{
	struct sim_pg_result r;

	if (!client_in_block(c, connection, &r, sql) ||
	    !client_went_well(c, &r))
		return false;
	*n = r.n_rows ? accounts_number(c, &r, 0, 0) : 0;
	return true;
}

/* Writers delete rows of the snapshot during the pause. */
static bool
read_snapshot(struct client *c, uint64_t connection)
{
	int64_t booked, by_key, by_index;

	if (!ask(c, connection, "BEGIN ISOLATION LEVEL REPEATABLE READ",
		&booked) ||
	    !ask(c, connection, BOOKED, &booked))
		return false;
	client_sleep(c, rng_exp(&c->rng, SECOND));
	if (!ask(c, connection, BY_KEY, &by_key) ||
	    !ask(c, connection, BY_INDEX, &by_index))
		return false;
	if (by_key != -booked || by_index != -booked)
		run_fail(c->run,
		    "client-%u: the rows have %" PRId64 ", the index %" PRId64
		    ", and the ledger %" PRId64,
		    c->index, by_key, by_index, booked);
	return ask(c, connection, "COMMIT", &booked);
}

static void
work(struct client *c)
{
	static const char *const what[] = {"TABLE t", "CLUSTER"};

	if (c->index < WRITERS)
		write_run(c);
	else if (c->index == MOVER)
		move_somewhere(c, what, 2);
	else if (client_connect(c) && !read_snapshot(c, c->connects))
		client_leave(c);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (move_ends(c) &&
	    client_insist(c, &r, "SELECT (" BY_KEY ") + (" BOOKED ")") &&
	    accounts_number(c, &r, 0, 0))
		run_fail(c->run, "the rows and the ledger differ at the end");
}

const struct scenario scenario_retention = {
    .name = "retention",
    .claim =
	"rows that are deleted in runs stay deleted, and stay in snapshots",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 500000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
