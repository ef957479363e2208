/* Writers race for a few rows whose values are small, compressed or in chunks,
 * in every kind of transaction, while the table moves. A value is a function of
 * its row's seed, so that every reader can tell whether it is whole. At the end
 * each chunk has its row and each row its chunks (replicas.c). */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define SECOND 1000000ull
#define MOVER  1u
#define KEYS   6u

/* With toast_tuple_target = 128 a chunk has 1 kB. */
static const char *
value_of(struct arena *a, uint64_t seed)
{
	static const uint32_t words[] = {1, 2, 20, 150, 250};
	uint64_t state = seed;
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < words[seed % 5]; i++) {
		/* Some values repeat a few words, or one. */
		if (seed % 3 == 0 && i % (seed % 2 ? 1 : 80) == 0)
			state = seed;
		state = state * 6364136223846793005u + 1442695040888963407u;
		buf_printf(&b, "%016" PRIx64, state);
	}
	return buf_cstr(&b);
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->staged = (uint32_t)(f->sweep_interval_us / 7);
}

/* An UPDATE reads `body` for its index, and only carries `copy` on. */
static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r,
	    "CREATE TABLE t (k bigint PRIMARY KEY, seed bigint, body text, "
	    "copy text, hits bigint DEFAULT 0) "
	    "WITH (toast_tuple_target = 128)");
	client_insist(c, &r, "CREATE INDEX ON t (right(body, 6))");
	client_insist(c, &r, "CREATE INDEX ON t (hits)");
}

/* ---- writers ---- */

static const char *
next_write(struct client *c)
{
	uint64_t k = rng_below(&c->rng, KEYS), seed = client_value(c);
	uint64_t how = rng_below(&c->rng, 10);
	const char *body = value_of(c->arena, seed);

	if (how < 3)
		return arena_printf(c->arena,
		    "INSERT INTO t VALUES (%" PRIu64 ", %" PRIu64
		    ", '%s', '%s') "
		    "ON CONFLICT (k) DO UPDATE SET seed = excluded.seed, "
		    "body = excluded.body, copy = excluded.copy",
		    k, seed, body, body);
	if (how < 5)
		return arena_printf(c->arena,
		    "UPDATE t SET seed = %" PRIu64 ", body = '%s', copy = '%s' "
		    "WHERE k BETWEEN %" PRIu64 " AND %" PRIu64,
		    seed, body, body, k, k + how % 2);
	if (how < 8)
		return arena_printf(c->arena,
		    "UPDATE t SET hits = hits + 1 WHERE k = %" PRIu64, k);
	if (how < 9)
		return arena_printf(c->arena,
		    "DELETE FROM t WHERE k %s %" PRIu64, seed % 2 ? "=" : ">",
		    k);
	return arena_printf(c->arena,
	    "UPDATE t SET k = (k + 1) %% %u WHERE k = %" PRIu64, KEYS, k);
}

static bool
went_well(struct client *c, const struct sim_pg_result *r)
{
	return strcmp(r->sqlstate, "23505") != 0 && client_went_well(c, r);
}

/* The pause lets others write between a block's reads and its COMMIT. */
static void
write_in_block(struct client *c, const char *begin)
{
	struct sim_pg_result r;
	uint64_t started, connection;

	if (!client_query(c, &r, &started, "%s; %s; %s", begin, next_write(c),
		next_write(c)))
		return;
	connection = c->connects;
	if (went_well(c, &r)) {
		client_sleep(c, rng_exp(&c->rng, SECOND / 20));
		if (client_in_block(c, connection, &r, "COMMIT") &&
		    went_well(c, &r))
			return;
	}
	client_leave(c);
}

static void
write_alone(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", next_write(c)))
		(void)went_well(c, &r);
}

/* ---- readers ---- */

/* Returns the sum of the seeds. */
static uint64_t
verify(struct client *c, const struct sim_pg_result *r)
{
	uint64_t sum = 0, seed = 0;

	for (uint32_t i = 0; i < r->n_rows; i++) {
		if (!str_number(sim_pg_value(r, i, 0), &seed) ||
		    !str_eq(sim_pg_value(r, i, 1), sim_pg_value(r, i, 2)) ||
		    !str_eq(
			sim_pg_value(r, i, 1), str_c(value_of(c->arena, seed))))
			run_fail(c->run,
			    "the value with seed %" PRIu64 " is wrong", seed);
		sum += seed;
	}
	return sum;
}

static const char *const reads[] = {"SELECT seed, body, copy FROM t",
    "SELECT seed, body, copy FROM t WHERE right(body, 6) >= '0'",
    "SELECT seed, body, copy FROM t WHERE length(body) > 0",
    "SELECT seed, body, copy FROM t WHERE k IN (0, 1, 2, 3, 4, 5)"};
#define READS (sizeof reads / sizeof *reads)

/* Every way of reading finds the same values in one snapshot, however many of
 * them have been replaced since. */
static void
read_snapshot(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started, connection, first = 0;

	if (!client_query(c, &r, &started,
		"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"))
		return;
	connection = c->connects;
	for (size_t i = 0; i < READS && client_went_well(c, &r); i++) {
		uint64_t sum;

		if (!client_in_block(c, connection, &r, reads[i]) ||
		    !client_went_well(c, &r))
			break;
		sum = verify(c, &r);
		if (i && sum != first)
			run_fail(c->run, "other values than before in: %s",
			    reads[i]);
		first = sum;
		client_sleep(c, rng_exp(&c->rng, SECOND / 20));
	}
	client_leave(c);
}

static void
read_newest(struct client *c)
{
	bool any = rng_below(&c->rng, 2);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s%s",
		any ? "SET skaidb.consistency = 'one'; " : "",
		reads[rng_below(&c->rng, READS)]) &&
	    client_went_well(c, &r))
		(void)verify(c, &r);
	if (any)
		client_leave(c);
}

/* ---- the run ---- */

static void
work(struct client *c)
{
	uint64_t choice = rng_below(&c->rng, 12);

	if (choice == 0)
		read_snapshot(c);
	else if (choice < 3)
		read_newest(c);
	else if (choice < 5)
		write_in_block(c, "BEGIN");
	else if (choice < 8)
		write_in_block(c, "BEGIN ATOMIC");
	else
		write_alone(c);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	for (size_t i = 0; i < READS; i++)
		if (client_insist(c, &r, "%s", reads[i]))
			(void)verify(c, &r);
}

const struct scenario scenario_large_values = {
    .name = "large_values",
    .claim = "large values are whole, and no chunk outlasts its row",
    .clients = 6,
    .faults = CHAOS_NODE_KILL,
    .faults_not = CHAOS_APART,
    .think_us = 100000,
    .log_retention = 16384,
    .scrub_us = 10 * SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};

static void
move_work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE t"};

	if (c->index == MOVER)
		move_somewhere(c, what, 2);
	else
		work(c);
}

static void
move_check(struct client *c)
{
	if (move_ends(c))
		check(c);
}

const struct scenario scenario_large_values_move = {
    .name = "large_values_move",
    .claim = "large values stay with their rows while the table moves",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 100000,
    .shape = shape,
    .setup = setup,
    .work = move_work,
    .check = move_check,
};
