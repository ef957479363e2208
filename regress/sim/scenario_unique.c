/* Unique values while everything moves: rows come, go, take each other's values
 * in one statement and in blocks, and a second unique index is made over rows
 * that are there, and dropped, again and again.  In the end no two rows have
 * one value, an index is refused just when two have, and the entries on the
 * disks are those of the rows (replicas.c). */
#include <inttypes.h>

#include "base/map.h"
#include "regress/sim/scenarios.h"

#define SECOND 1000000ull
#define KEYS   10
#define VALUES 40
/* Two more rows, whose values of `a` nobody but they ever have. Their b is
 * PAIR_B, and an index has the one of them whose `a` is PAIR. */
#define PAIR   201
#define PAIR_B (-1)

/* What became of a statement that leaves its number in the rows. */
enum end { SENT = 1, APPLIED, REFUSED };

struct state {
	struct map *ends; /* by number */
	bool moving;      /* rows are to move while the index is made */
	bool moved;       /* and did */
};

static struct state *
state_of(struct run *r)
{
	struct state *s = r->state;

	if (s)
		return s;
	r->state = s = NEW(sim_arena(r->sim), struct state);
	s->ends = map_new(sim_arena(r->sim));
	return s;
}

/* Entries of `a` lie by its value; b is for the index that comes and goes. */
static void
setup(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS u (k int PRIMARY KEY, a int "
		"UNIQUE, "
		"b int, w bigint)") &&
	    client_insist(c, &r,
		"CREATE GLOBAL INDEX IF NOT EXISTS u_pair ON u (b) WHERE a = "
		"%d",
		PAIR) &&
	    client_insist(c, &r,
		"INSERT INTO u SELECT g, g, g, 0 FROM generate_series(1, "
		"%d) g ON CONFLICT DO NOTHING",
		KEYS))
		(void)client_insist(c, &r,
		    "INSERT INTO u VALUES (%d, %d, %d), (%d, %d, %d) ON "
		    "CONFLICT DO NOTHING",
		    PAIR, PAIR, PAIR_B, PAIR + 1, PAIR + 1, PAIR_B);
}

static unsigned
some(struct client *c, unsigned of)
{
	return 1 + (unsigned)rng_below(&c->rng, of);
}

/* Fair, too: a duplicate; and an index that a lost statement makes after all.
 */
static bool
went_well(struct client *c, const struct sim_pg_result *r)
{
	if (strcmp(r->sqlstate, ERRCODE_UNIQUE_VIOLATION) != 0 &&
	    strcmp(r->sqlstate, ERRCODE_DUPLICATE_TABLE) != 0)
		client_expect_fair(c, r);
	return r->status == SIM_PG_OK;
}

/* Two rows take each other's values. */
static const char *
swap(struct client *c, unsigned x, unsigned y, uint64_t w)
{
	return arena_printf(c->arena,
	    "UPDATE u SET a = CASE k WHEN %u THEN (SELECT a FROM u WHERE k = "
	    "%u) ELSE (SELECT a FROM u WHERE k = %u) END, w = %" PRIu64
	    " WHERE k IN (%u, %u)",
	    x, y, x, w, x, y);
}

/* ---- one statement ---- */

static const char *
statement(struct client *c, uint64_t w)
{
	unsigned k = some(c, KEYS), a = some(c, VALUES), b = some(c, VALUES);

	switch (rng_below(&c->rng, 9)) {
	case 0:
		return arena_printf(c->arena, "DELETE FROM u WHERE k = %u", k);
	case 1:
		return arena_printf(c->arena,
		    "INSERT INTO u VALUES (%u, %u, %u, %" PRIu64 ")", k, a, b,
		    w);
	case 2:
		return arena_printf(c->arena,
		    "INSERT INTO u VALUES (%u, %u, %u, %" PRIu64 ") ON "
		    "CONFLICT (a) DO UPDATE SET b = excluded.b, w = excluded.w",
		    k, a, b, w);
	case 3:
		return arena_printf(c->arena,
		    "INSERT INTO u VALUES (%u, %u, %u, %" PRIu64 ") ON "
		    "CONFLICT DO NOTHING",
		    k, a, b, w);
	case 4: /* to another place, with its values */
		return arena_printf(c->arena,
		    "UPDATE u SET k = %u, w = %" PRIu64 " WHERE k = %u",
		    some(c, KEYS), w, k);
	case 5: /* other columns */
		return arena_printf(c->arena,
		    "UPDATE u SET w = %" PRIu64 " WHERE k = %u", w, k);
	case 6: /* some take each other's values, which may be there twice */
		return arena_printf(c->arena,
		    "UPDATE u SET b = %d - b, w = %" PRIu64
		    " WHERE k IN (%u, %u)",
		    VALUES + 1, w, k, some(c, KEYS));
	case 7:
		return swap(c, k, some(c, KEYS), w);
	default:
		return arena_printf(c->arena,
		    "UPDATE u SET a = %u, b = %u, w = %" PRIu64 " WHERE k = %u",
		    a, b, w, k);
	}
}

static enum end
run_statement(struct client *c, uint64_t w)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", statement(c, w)))
		return REFUSED;
	if (went_well(c, &r))
		return APPLIED;
	return r.status == SIM_PG_ERROR ? REFUSED : SENT;
}

/* ---- a block ---- */

#define STEPS 5

/* There and back again, or not, with a value that is free in between. */
static void
swaps(struct client *c, uint64_t w, const char *steps[STEPS])
{
	unsigned x = some(c, KEYS), y = some(c, KEYS);

	steps[0] = "BEGIN";
	steps[1] = swap(c, x, y, w);
	steps[2] =
	    arena_printf(c->arena, "UPDATE u SET a = NULL, b = %u WHERE k = %u",
		some(c, VALUES), some(c, KEYS));
	steps[3] = swap(c, y, some(c, KEYS), w);
}

/* Where the last writer wins, but no value may be left behind. */
static void
upsert(struct client *c, uint64_t w, const char *steps[STEPS])
{
	steps[0] = "BEGIN ATOMIC";
	for (int i = 1; i < STEPS - 1; i++)
		steps[i] = arena_printf(c->arena,
		    "INSERT INTO u VALUES (%u, %u, %u, %" PRIu64
		    ") ON CONFLICT (%s) DO UPDATE SET b = excluded.b, w = "
		    "excluded.w",
		    some(c, KEYS), some(c, VALUES), some(c, VALUES), w,
		    rng_below(&c->rng, 2) ? "a" : "k");
}

static enum end
run_block(struct client *c, uint64_t w)
{
	const char *steps[STEPS] = {[STEPS - 1] = "COMMIT"};
	uint64_t connection, started;
	struct sim_pg_result r;

	if (!client_connect(c))
		return REFUSED;
	(rng_below(&c->rng, 2) ? swaps : upsert)(c, w, steps);
	connection = c->connects;
	for (int i = 0; i < STEPS; i++) {
		if (!c->pg || c->connects != connection ||
		    !client_query(c, &r, &started, "%s", steps[i]))
			return REFUSED;
		if (!went_well(c, &r))
			return i == STEPS - 1 && r.status == SIM_PG_UNKNOWN
				   ? SENT
				   : REFUSED;
	}
	return APPLIED;
}

/* Two rows take each other's values, which nobody else has: it may fail, but
 * for no duplicate. Without subqueries: these may have been read before an
 * earlier swap arrived whose answer was lost, and whose node died with the
 * locks. */
static void
swap_pair(struct client *c)
{
	const char *const steps[] = {"BEGIN",
	    arena_printf(c->arena,
		"SELECT a FROM u WHERE k IN (%d, %d) FOR UPDATE", PAIR,
		PAIR + 1),
	    arena_printf(c->arena,
		"UPDATE u SET a = %d - a WHERE k IN (%d, %d)", 2 * PAIR + 1,
		PAIR, PAIR + 1),
	    "COMMIT"};
	struct sim_pg_result r;
	uint64_t connection;

	if (!client_connect(c))
		return;
	connection = c->connects;
	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		if (!client_in_block(c, connection, &r, steps[i]) ||
		    !client_went_well(c, &r)) {
			client_leave(c);
			return;
		}
}

/* At any moment just one row has it, whichever: found by asking who has the
 * value, and then for that row. */
static void
look_pair(struct client *c)
{
	unsigned a = PAIR + (unsigned)rng_below(&c->rng, 2);
	bool by_b = a == PAIR && rng_below(&c->rng, 2);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "SELECT k FROM u WHERE a = %u%s", a,
		by_b ? arena_printf(c->arena, " AND b = %d", PAIR_B) : "") &&
	    r.status == SIM_PG_OK && r.n_rows != 1)
		run_fail(c->run, "%u rows have a value that one has", r.n_rows);
}

/* Whichever has which, a list of both values finds each row once. */
static void
look_both(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "SELECT k FROM u WHERE a IN (%d, %d)",
		PAIR, PAIR + 1) &&
	    r.status == SIM_PG_OK &&
	    (r.n_rows != 2 ||
		str_eq(sim_pg_value(&r, 0, 0), sim_pg_value(&r, 1, 0))))
		run_fail(c->run,
		    "the values of a pair find %u rows, not its two", r.n_rows);
}

static void
change(struct client *c)
{
	uint64_t w = client_value(c);
	enum end *end = NEW(sim_arena(c->run->sim), enum end);
	struct sim_pg_result r;
	uint64_t started;

	*end = SENT;
	map_put(state_of(c->run)->ends, MAP_KEY(&w), end);
	if (rng_below(&c->rng, 3)) {
		*end = run_statement(c, w);
		return;
	}
	*end = run_block(c, w);
	if (*end == REFUSED && c->pg &&
	    !(client_query(c, &r, &started, "ROLLBACK") &&
		r.status == SIM_PG_OK))
		client_leave(c);
}

/* ---- the index that comes and goes ---- */

#define MAKE "CREATE UNIQUE INDEX u_b ON u (b) WHERE b > 0"

/* Rows that only two clients touch. When the index is begun two have 1001;
 * while it is being made one of them gets another value, and the third row
 * leaves 1003.
 */
#define STAGE                                                                  \
	"INSERT INTO u VALUES (101, NULL, 1001, 0), (102, NULL, 1001, 0), "    \
	"(103, NULL, 1003, 0) ON CONFLICT (k) DO UPDATE SET b = excluded.b"

static bool
succeeds(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	return client_query(c, &r, &started, "%s", sql) && went_well(c, &r);
}

/* The value must be free, or must not. */
static void
probe(struct client *c, unsigned value, bool taken)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!succeeds(c, "DELETE FROM u WHERE k = 104") ||
	    !client_query(c, &r, &started,
		"INSERT INTO u VALUES (104, NULL, %u, 0)", value))
		return;
	if (!went_well(c, &r) &&
	    strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) != 0)
		return;
	if ((r.status != SIM_PG_OK) != taken)
		run_fail(c->run, "%u is %s, and an INSERT finds it %s", value,
		    taken ? "there" : "not there", taken ? "free" : "taken");
}

/* A gateway that is cut off may learn only that its failed index is gone. */
static bool
makes_index(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, MAKE))
		return false;
	if (r.status == SIM_PG_ERROR && !c->run->opts.no_faults &&
	    strcmp(r.sqlstate, ERRCODE_UNDEFINED_OBJECT) == 0)
		return false;
	return went_well(c, &r);
}

static void
make(struct client *c)
{
	struct state *s = state_of(c->run);
	bool made;

	client_sleep(c, rng_below(&c->rng, SECOND));
	if (c->run->phase != RUN_WORK ||
	    !succeeds(c, "DROP INDEX IF EXISTS u_b") ||
	    !succeeds(c, "DELETE FROM u WHERE k = 104") || !succeeds(c, STAGE))
		return;
	s->moving = true;
	s->moved = false;
	made = makes_index(c);
	while (s->moving && c->run->phase == RUN_WORK)
		client_sleep(c, SECOND / 100);
	if (!made || !s->moved)
		return;
	probe(c, 1001, true);
	probe(c, 1003, false);
}

static void
move(struct client *c)
{
	struct state *s = state_of(c->run);

	if (!s->moving) {
		client_sleep(c, SECOND / 200);
		return;
	}
	client_sleep(c, rng_below(&c->rng, SECOND / 5));
	s->moved = succeeds(c, "UPDATE u SET b = 1002 WHERE k = 102") &&
		   succeeds(c, "UPDATE u SET b = 1004 WHERE k = 103");
	s->moving = false;
}

static void
work(struct client *c)
{
	if (c->index == 1)
		make(c);
	else if (c->index == 2)
		move(c);
	else if (rng_below(&c->rng, 10) == 0)
		swap_pair(c);
	else if (rng_below(&c->rng, 10) == 0)
		look_pair(c);
	else if (rng_below(&c->rng, 10) == 0)
		look_both(c);
	else
		change(c);
}

/* ---- in the end ---- */

/* Values of a column that more than one row has. */
static uint64_t
duplicates(struct client *c, const char *column)
{
	struct sim_pg_result r;

	if (!client_insist(c, &r,
		"SELECT %s FROM u WHERE %s > 0 GROUP BY %s HAVING count(*) > 1",
		column, column, column))
		return 0;
	return r.n_rows;
}

static void
check_writers(struct client *c)
{
	struct sim_pg_result r;
	uint64_t w;

	if (!client_insist(c, &r, "SELECT w FROM u WHERE w > 0"))
		return;
	for (uint32_t i = 0; i < r.n_rows; i++) {
		const enum end *end;

		(void)str_number(sim_pg_value(&r, i, 0), &w);
		end = map_get(state_of(c->run)->ends, MAP_KEY(&w));
		if (!end || *end == REFUSED)
			run_fail(c->run,
			    "statement %" PRIu64 " was refused, and its row is "
			    "there",
			    w);
	}
}

/* One that was left behind goes: what is there says nothing of this one. The
 * new one is made, unless two rows have a value. */
static void
check_index(struct client *c)
{
	uint64_t until = run_now(c->run) + 60 * SECOND, started, n;
	struct sim_pg_result r;

	do {
		if (!client_insist(c, &r, "DROP INDEX IF EXISTS u_b"))
			return;
		if (!client_query(c, &r, &started, MAKE)) {
			client_sleep(c, SECOND / 5);
			continue;
		}
		n = duplicates(c, "b");
		if (r.status == SIM_PG_OK && n)
			run_fail(
			    c->run, "the index has %" PRIu64 " duplicates", n);
		if (strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) == 0 && !n)
			run_fail(
			    c->run, "a duplicate that is none: %s", r.message);
		if (r.status == SIM_PG_OK ||
		    strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) == 0)
			return;
		client_sleep(c, SECOND / 5);
	} while (run_now(c->run) < until);
	run_fail(c->run, "the index is neither made nor refused: %s",
	    r.message ? r.message : "");
}

static void
check_pair(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT a FROM u WHERE k >= %d AND a IN (%d, %d)", PAIR, PAIR,
		PAIR + 1) &&
	    r.n_rows != 2)
		run_fail(c->run, "a pair has %u of its two values", r.n_rows);
}

static void
check(struct client *c)
{
	check_pair(c);
	if (duplicates(c, "a"))
		run_fail(c->run, "two rows have a unique value");
	check_writers(c);
	check_index(c);
}

static void
shape_cold(struct fleet_conf *f)
{
	f->level = 0;
	f->cold_indexes = true;
}

const struct scenario scenario_unique_cold = {
    .name = "unique_cold",
    .claim = "a unique value is there once while its local entry is buffered",
    .clients = 7,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .shape = shape_cold,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

const struct scenario scenario_unique = {
    .name = "unique",
    .claim = "a unique value is there once, whoever makes the index and when",
    .clients = 7,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
