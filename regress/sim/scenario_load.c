/* Large transactions replace one generation of a table's rows by the next, and
 * readers of all kinds run beside them. Each result must be that of one
 * generation, which is at least the newest that was acknowledged or read
 * before. A block with one snapshot sees the same generation throughout.
 *
 * Each generation deletes the first rows, changes the indexed columns of the
 * others, and appends new ones. It also loads a table that is only appended to.
 */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define ROWS        20u
#define STEP        6u
#define VALUES      8u
#define COLUMNS     "(k * 5 + g * 3) %% 8, k + g"
#define BLOCK_READS 4u

struct generations {
	uint64_t known; /* was committed */
	uint64_t begun; /* none above it has been written */
};

enum read_kind {
	READ_ALL,
	READ_KEYS,
	READ_LAST,
	READ_VALUE,
	READ_DESCENDING,
	READ_EITHER,
	READ_COUNT,
	READ_VALUE_COUNT,
	READ_APPENDED,
	READ_KINDS
};

struct read {
	enum read_kind kind;
	uint64_t key, value;
};

/* The number of rows, and the sum of their first columns. */
struct result {
	uint64_t count, sum;
};

static struct generations *
state_of(struct client *c)
{
	if (!c->run->state)
		c->run->state = NEW(sim_arena(c->run->sim), struct generations);
	return c->run->state;
}

static uint64_t
end_of(uint64_t generation)
{
	return generation * STEP + ROWS + generation % 4;
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->transactions = true;
	f->staged = UINT32_MAX;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)state_of(c);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, g int, v int, "
	    "u int)");
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS appended (k int PRIMARY KEY, v int)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_u ON t (u)");
	client_insist(
	    c, &r, "CREATE INDEX IF NOT EXISTS appended_v ON appended (v)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT k, g, " COLUMNS
	    " FROM generate_series(0, %u) "
	    "k, (SELECT 0 g) x ON CONFLICT DO NOTHING",
	    ROWS - 1);
}

/* ---- the writer ---- */

/* The snapshot may be too old, or lack a commit whose answer was lost. */
static bool
in_block(struct client *c, uint64_t connection, struct sim_pg_result *r,
    const char *sql)
{
	return client_in_block(c, connection, r, sql) &&
	       strcmp(r->sqlstate, ERRCODE_SNAPSHOT_TOO_OLD) != 0 &&
	       client_went_well(c, r);
}

/* Inserts the generation's rows of `appended` whose keys have these remainders
 * by 4. */
static const char *
append(struct arena *a, uint64_t g, const char *remainders)
{
	return arena_printf(a,
	    "INSERT INTO appended SELECT k, k %% 8 FROM generate_series("
	    "%" PRIu64 ", %" PRIu64 ") k WHERE k %% 4 IN (%s)",
	    (g - 1) * ROWS, g * ROWS - 1, remainders);
}

/* Lists statements that append the rows, so that some are streamed and then
 * rolled back, replaced, or joined by keys between them. */
static unsigned
list_appends(struct client *c, uint64_t g, const char **sql)
{
	struct arena *a = c->arena;
	uint64_t first = (g - 1) * ROWS;
	unsigned n = 0;

	switch (rng_below(&c->rng, 4)) {
	case 0:
		sql[n++] = "SAVEPOINT s";
		sql[n++] = append(a, g + 1000, "0, 1, 2, 3");
		sql[n++] = "ROLLBACK TO s";
		sql[n++] = append(a, g, "0, 1, 2, 3");
		break;
	case 1:
		sql[n++] = arena_printf(
		    a, "INSERT INTO appended VALUES (%" PRIu64 ", -1)", first);
		sql[n++] = arena_printf(a, "%s AND k > %" PRIu64,
		    append(a, g, "0, 1, 2, 3"), first);
		sql[n++] = arena_printf(a,
		    "UPDATE appended SET v = k %% 8 WHERE k = %" PRIu64, first);
		break;
	default:
		sql[n++] = append(a, g, "0, 2");
		sql[n++] = append(a, g, "1, 3");
	}
	return n;
}

static bool
write_generation(struct client *c, uint64_t connection, uint64_t g)
{
	struct sim_pg_result r;
	const char *sql[8];
	unsigned n = 0;

	sql[n++] = arena_printf(
	    c->arena, "DELETE FROM t WHERE k < %" PRIu64, g * STEP);
	sql[n++] = "UPDATE t SET g = g + 1, v = (v + 3) % 8, u = u + 1";
	sql[n++] = arena_printf(c->arena,
	    "INSERT INTO t SELECT k, g, " COLUMNS " FROM generate_series("
	    "%" PRIu64 ", %" PRIu64 ") k, (SELECT %" PRIu64 " g) x",
	    end_of(g - 1), end_of(g) - 1, g);
	n += list_appends(c, g, sql + n);
	sql[n++] = rng_below(&c->rng, 8) ? "COMMIT" : "ROLLBACK";
	for (unsigned i = 0; i < n; i++) {
		if (!in_block(c, connection, &r, sql[i]))
			return false;
		client_sleep(c, rng_below(&c->rng, 20000));
	}
	return strcmp(sql[n - 1], "COMMIT") == 0;
}

static void
load(struct client *c)
{
	struct generations *s = state_of(c);
	struct sim_pg_result r;
	uint64_t connection, g;

	c->by_gateway = 2 + (uint32_t)rng_below(&c->rng, 2);
	if (!client_connect(c))
		return;
	connection = c->connects;
	if (in_block(c, connection, &r,
		rng_below(&c->rng, 4) ? "BEGIN ISOLATION LEVEL REPEATABLE READ"
				      : "BEGIN ISOLATION LEVEL SERIALIZABLE") &&
	    in_block(c, connection, &r, "SELECT max(g) + 1 FROM t") &&
	    str_u64(sim_pg_value(&r, 0, 0), &g)) {
		if (s->begun < g)
			s->begun = g;
		if (write_generation(c, connection, g)) {
			c->run->acked++;
			if (s->known < g)
				s->known = g;
		}
	}
	client_leave(c);
}

/* ---- readers ---- */

static const char *
sql_of(struct arena *a, const struct read *q)
{
	const char *rows = "SELECT k * 1000 + g FROM t";

	switch (q->kind) {
	case READ_KEYS:
		return arena_printf(a,
		    "%s WHERE k IN (%" PRIu64 ", %" PRIu64 ")", rows, q->key,
		    q->key + q->value * 3);
	case READ_LAST:
		return arena_printf(a, "%s ORDER BY k DESC LIMIT 3", rows);
	case READ_VALUE:
		return arena_printf(a, "%s WHERE v = %" PRIu64, rows, q->value);
	case READ_DESCENDING:
		return arena_printf(a,
		    "%s WHERE u <= %" PRIu64 " ORDER BY u DESC LIMIT 100", rows,
		    q->key);
	case READ_EITHER:
		return arena_printf(a,
		    "%s WHERE v = %" PRIu64 " OR u = %" PRIu64, rows, q->value,
		    q->key);
	case READ_COUNT:
		return "SELECT count(*) FROM t";
	case READ_VALUE_COUNT:
		return arena_printf(
		    a, "SELECT count(*) FROM t WHERE v = %" PRIu64, q->value);
	case READ_APPENDED:
		return arena_printf(
		    a, "SELECT k FROM appended WHERE v = %" PRIu64, q->value);
	default:
		return rows;
	}
}

static bool
finds(const struct read *q, uint64_t g, uint64_t k)
{
	bool has_value = (k * 5 + g * 3) % VALUES == q->value;

	switch (q->kind) {
	case READ_KEYS:
		return k == q->key || k == q->key + q->value * 3;
	case READ_LAST:
		return k + 3 >= end_of(g);
	case READ_VALUE:
	case READ_VALUE_COUNT:
		return has_value;
	case READ_DESCENDING:
		return k + g <= q->key;
	case READ_EITHER:
		return has_value || k + g == q->key;
	default:
		return true;
	}
}

static struct result
expected(const struct read *q, uint64_t g)
{
	struct result x = {0, 0};

	if (q->kind == READ_APPENDED) {
		for (uint64_t k = q->value; k < g * ROWS; k += VALUES)
			x = (struct result){x.count + 1, x.sum + k};
		return x;
	}
	for (uint64_t k = g * STEP; k < end_of(g); k++)
		if (finds(q, g, k))
			x = (struct result){x.count + 1, x.sum + k * 1000 + g};
	if (q->kind == READ_COUNT || q->kind == READ_VALUE_COUNT)
		x = (struct result){1, x.count};
	return x;
}

/* Narrows [*first, *last] to the generations that have this result. */
static void
judge(struct client *c, const struct read *q, const struct sim_pg_result *r,
    uint64_t *first, uint64_t *last)
{
	struct generations *s = state_of(c);
	struct result got = {r->n_rows, 0};
	uint64_t lowest = UINT64_MAX, highest = 0, value;

	for (uint32_t i = 0; i < r->n_rows; i++)
		if (str_u64(sim_pg_value(r, i, 0), &value))
			got.sum += value;
	if (*last > s->begun)
		*last = s->begun;
	for (uint64_t g = *first; g <= *last; g++) {
		struct result x = expected(q, g);

		if (x.count != got.count || x.sum != got.sum)
			continue;
		lowest = lowest < g ? lowest : g;
		highest = g;
	}
	if (lowest == UINT64_MAX) {
		run_fail(c->run,
		    "\"%s\" gave %" PRIu64 " rows with the sum %" PRIu64
		    ", which fits no generation from %" PRIu64 " to %" PRIu64,
		    sql_of(c->arena, q), got.count, got.sum, *first, *last);
		return;
	}
	*first = lowest;
	*last = highest;
	if (s->known < lowest)
		s->known = lowest;
}

static bool
read_once(
    struct client *c, uint64_t connection, uint64_t *first, uint64_t *last)
{
	struct read q = {
	    .kind = (enum read_kind)rng_below(&c->rng, READ_KINDS)};
	struct sim_pg_result r;

	q.key = *first * STEP + rng_below(&c->rng, ROWS + STEP);
	q.value = rng_below(&c->rng, VALUES);
	if (!in_block(c, connection, &r, sql_of(c->arena, &q)))
		return false;
	judge(c, &q, &r, first, last);
	return true;
}

static void
read_block(struct client *c, uint64_t connection)
{
	uint64_t first = state_of(c)->known, last = UINT64_MAX;
	struct sim_pg_result r;
	bool ok = in_block(c, connection, &r,
	    rng_below(&c->rng, 2) ? "BEGIN ISOLATION LEVEL REPEATABLE READ"
				  : "BEGIN ISOLATION LEVEL SERIALIZABLE");

	for (unsigned i = 0; ok && i < BLOCK_READS; i++) {
		ok = read_once(c, connection, &first, &last);
		client_sleep(c, rng_below(&c->rng, 100000));
	}
	client_leave(c);
}

static void
work(struct client *c)
{
	uint64_t connection = c->connects, first, last = UINT64_MAX;
	struct sim_pg_result r;

	if (c->index == 1) {
		load(c);
		return;
	}
	if (!client_connect(c))
		return;
	/* So few rows would otherwise be scanned. */
	if (connection != c->connects &&
	    !in_block(c, c->connects, &r, "SET enable_seqscan = off"))
		return;
	first = state_of(c)->known;
	if (c->index % 3 == 2)
		read_block(c, c->connects);
	else
		(void)read_once(c, c->connects, &first, &last);
}

static void
check(struct client *c)
{
	uint64_t first = state_of(c)->known, last = UINT64_MAX;
	struct sim_pg_result r;

	for (unsigned i = 0; i < READ_KINDS * VALUES; i++) {
		struct read q = {(enum read_kind)(i / VALUES),
		    .key = first * STEP + ROWS, .value = i % VALUES};

		if (client_insist(c, &r, "%s", sql_of(c->arena, &q)))
			judge(c, &q, &r, &first, &last);
	}
}

const struct scenario scenario_load = {
    .name = "load",
    .claim = "readers that pass a large transaction see all of it or nothing",
    .clients = 6,
    .gateways = 3,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

const struct scenario scenario_load_takeover = {
    .name = "load_takeover",
    .claim = "the same holds when coordinators and participants fail over",
    .clients = 6,
    .gateways = 3,
    .faults = CHAOS_TAKEOVER | CHAOS_LEASE_PAUSE | CHAOS_NODE_KILL |
	      CHAOS_PARTITION | CHAOS_ONE_WAY,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .replication = 3,
    .log_retention = 2048,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
