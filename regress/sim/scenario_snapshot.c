/* Snapshot reads of the accounts (accounts.h) during transfers.  Every
 * statement, and every read-only block, finds each account once, the exact
 * total, and no version older than one that a client knew when the read began.
 * A block reads the same versions throughout and never fails with 40001.
 * Blocks that share a time or an exported snapshot read the same versions. */
#include <inttypes.h>

#include "regress/sim/accounts.h"
#include "regress/sim/scenarios.h"

#define SECOND  1000000ull
#define WRITERS 3u /* clients 2 to 4; client 1 moves tables, or reads */

enum scope { IN_A = 1, IN_B, IN_BOTH };

enum form {
	ROWS, /* account, amount, t */
	SUMS, /* count, sum of amounts, sum of t */
	COUNT
};

#define KEYS_A "(0, 2, 4, 6, 8, 9, 10, 11, 12, 13, 14, 15)"
#define KEYS_B "(16, 18, 20, 22, 24, 25, 26, 27, 28, 29, 30, 31)"
#define ANY    "> -1000000000"

static const struct query {
	enum scope scope;
	enum form form;
	const char *sql;
} queries[] = {
    {IN_A, ROWS, "SELECT account, u, t FROM a"},
    {IN_B, ROWS, "SELECT account, u, t FROM b ORDER BY k DESC"},
    {IN_A, ROWS, "SELECT account, u, t FROM a WHERE u " ANY},
    {IN_B, ROWS, "SELECT account, u, t FROM b ORDER BY u LIMIT 20"},
    {IN_A, ROWS, "SELECT account, u, t FROM a WHERE k IN " KEYS_A},
    {IN_B, ROWS,
	"SELECT account, u, t FROM b "
	"WHERE account IN (8, 9, 10, 11, 12, 13, 14, 15)"},
    {IN_A, ROWS,
	"SELECT account, u, t FROM a WHERE v < 1000 UNION ALL "
	"SELECT account, u, t FROM a WHERE v >= 1000"},
    {IN_BOTH, ROWS,
	"SELECT account, v, t FROM b WHERE k IN " KEYS_B " UNION ALL "
	"SELECT account, v, t FROM a WHERE v " ANY},
    {IN_BOTH, ROWS,
	"SELECT account, v, t FROM a WHERE k = 0 UNION ALL "
	"SELECT account, v, t FROM b UNION ALL "
	"SELECT account, v, t FROM a WHERE k > 0"},
    {IN_A, SUMS, "SELECT count(*), sum(u), sum(t) FROM a"},
    {IN_B, SUMS, "SELECT count(*), sum(u), sum(t) FROM b WHERE v " ANY},
    {IN_BOTH, SUMS,
	"SELECT 2 * count(*), sum(a.v + b.v), sum(a.t + b.t) "
	"FROM a JOIN b ON b.account = a.account + 8"},
    {IN_BOTH, SUMS,
	"SELECT 2 * count(*), sum(a.v + b.v), sum(a.t + b.t) "
	"FROM b JOIN a ON a.k / 2 = b.account - 8"},
    {IN_A, COUNT, "SELECT count(*) FROM a"},
    {IN_A, COUNT, "SELECT count(k + u) FROM a WHERE u " ANY},
    {IN_B, COUNT, "SELECT count(*) FROM b WHERE u " ANY},
    {IN_BOTH, COUNT,
	"SELECT (SELECT count(*) FROM b) + (SELECT count(*) FROM a)"},
};
#define N_QUERIES (sizeof queries / sizeof *queries)

/* A statement, or a block. */
struct reading {
	struct client *client;
	uint64_t connection;
	uint64_t wall_us;            /* about the time of its snapshot */
	int64_t floor[ACCOUNTS];     /* known before it began */
	int64_t writes[IN_BOTH + 1]; /* sum of t by scope; -1 = not read yet */
};

static void
reading_begin(struct reading *g, struct client *c)
{
	*g = (struct reading){.client = c,
	    .connection = c->connects,
	    .wall_us = sim_wall_us(c->run->sim),
	    .writes = {-1, -1, -1, -1}};
	memcpy(g->floor, accounts_of(c->run)->known, sizeof g->floor);
}

static bool
is_in(enum scope s, uint64_t account)
{
	return account < ACCOUNTS &&
	       s & (account < ACCOUNTS_EACH ? IN_A : IN_B);
}

static void
expect(const struct reading *g, const struct query *q, const char *what,
    int64_t got, int64_t wanted)
{
	if (got != wanted)
		run_fail(g->client->run,
		    "client-%u: %s is %" PRId64 ", not %" PRId64 ": %s",
		    g->client->index, what, got, wanted, q->sql);
}

/* `sums` are the columns of the form SUMS. */
static void
check_sums(struct reading *g, const struct query *q, const int64_t *sums)
{
	int64_t n = q->scope == IN_BOTH ? ACCOUNTS : ACCOUNTS_EACH, floor = 0;
	int64_t *w = g->writes;

	expect(g, q, "the number of accounts", sums[0], n);
	if (q->form == COUNT)
		return;
	expect(g, q, "the total", sums[1], n * ACCOUNTS_BALANCE);
	for (uint32_t i = 0; i < ACCOUNTS; i++)
		floor += is_in(q->scope, i) ? g->floor[i] : 0;
	if (sums[2] < floor)
		run_fail(g->client->run,
		    "client-%u: a read misses acknowledged writes: %s",
		    g->client->index, q->sql);
	if (w[q->scope] >= 0)
		expect(g, q, "the number of writes", sums[2], w[q->scope]);
	w[q->scope] = sums[2];
	if (w[IN_A] >= 0 && w[IN_B] >= 0 && w[IN_BOTH] >= 0)
		expect(g, q, "the number of writes in both tables", w[IN_BOTH],
		    w[IN_A] + w[IN_B]);
}

/* Adds rows to `sums`; `found` has a bit for each account. */
static void
add_rows(struct reading *g, const struct query *q,
    const struct sim_pg_result *r, int64_t *sums, uint32_t *found)
{
	struct client *c = g->client;

	for (uint32_t i = 0; i < r->n_rows; i++) {
		uint32_t account = (uint32_t)accounts_number(c, r, i, 0);
		int64_t t = accounts_number(c, r, i, 2);

		if (!is_in(q->scope, account) || *found >> account & 1) {
			run_fail(c->run,
			    "client-%u: account %u is one too many: %s",
			    c->index, account, q->sql);
			continue;
		}
		if (t < g->floor[account])
			run_fail(c->run,
			    "client-%u: account %u has version %" PRId64
			    ", but %" PRId64 " was known before: %s",
			    c->index, account, t, g->floor[account], q->sql);
		accounts_learn(c, account, t);
		*found |= 1u << account;
		sums[0]++;
		sums[1] += accounts_number(c, r, i, 1);
		sums[2] += t;
	}
}

static void
check_answer(
    struct reading *g, const struct query *q, const struct sim_pg_result *r)
{
	int64_t sums[3] = {0};
	uint32_t found = 0;

	if (q->form == ROWS)
		add_rows(g, q, r, sums, &found);
	else
		for (uint32_t i = 0; r->n_rows && i < r->n_cols && i < 3; i++)
			sums[i] = accounts_number(g->client, r, 0, i);
	check_sums(g, q, sums);
	if (g->client->run->phase == RUN_WORK)
		accounts_of(g->client->run)->reads++;
}

static bool
ask(struct reading *g, struct sim_pg_result *r, const char *sql)
{
	struct client *c = g->client;

	if (!client_in_block(c, g->connection, r, sql))
		return false;
	if (strncmp(r->sqlstate, "40", 2) == 0 && r->status == SIM_PG_ERROR)
		run_fail(c->run, "client-%u: a reader got %s %s: %s", c->index,
		    r->sqlstate, r->message, sql);
	accounts_expect_history(c, r, g->wall_us);
	return client_went_well(c, r);
}

static bool
read_by(struct reading *g, const struct query *q)
{
	struct sim_pg_result r;

	if (!ask(g, &r, q->sql))
		return false;
	check_answer(g, q, &r);
	return true;
}

static const struct query *
any_query(struct client *c)
{
	return &queries[rng_below(&c->rng, N_QUERIES)];
}

/* One statement for each key of a table. */
static bool
read_by_keys(struct reading *g)
{
	struct client *c = g->client;
	uint32_t first = rng_below(&c->rng, 2) ? ACCOUNTS_EACH : 0, found = 0;
	struct query q = {first ? IN_B : IN_A, ROWS, "reads by key"};
	struct sim_pg_result r;
	int64_t sums[3] = {0};

	for (uint32_t k = 2 * first; k < 2 * (first + ACCOUNTS_EACH); k++) {
		if (!ask(g, &r,
			arena_printf(c->arena,
			    "SELECT account, u, t FROM %s WHERE k = %u",
			    accounts_table(first), k)))
			return false;
		add_rows(g, &q, &r, sums, &found);
	}
	check_sums(g, &q, sums);
	return true;
}

static bool
read_in_block(struct reading *g)
{
	struct client *c = g->client;
	const struct query *first = any_query(c);
	struct sim_pg_result r;

	/* With this setting even small tables get index-only scans. */
	if (!ask(g, &r,
		arena_printf(c->arena,
		    "BEGIN ISOLATION LEVEL %s%s; SET LOCAL enable_seqscan = "
		    "off",
		    rng_below(&c->rng, 2) ? "REPEATABLE READ" : "SERIALIZABLE",
		    rng_below(&c->rng, 2) ? " READ ONLY" : "")))
		return false;
	reading_begin(g, c);
	if (!read_by(g, first))
		return false;
	/* Some blocks outlast a leader, or the history's minimum age. */
	client_sleep(c, rng_exp(&c->rng,
			    rng_below(&c->rng, 16) ? SECOND / 50 : 2 * SECOND));
	return read_by(g, any_query(c)) &&
	       (rng_below(&c->rng, 4) || read_by_keys(g)) &&
	       read_by(g, first) && ask(g, &r, "COMMIT");
}

/* Goes on with the same reading in a new session, mostly at another gateway. */
static bool
reconnect(struct reading *g)
{
	client_leave(g->client);
	if (!client_connect(g->client))
		return false;
	g->connection = g->client->connects;
	return true;
}

static bool
read_exported(struct reading *g)
{
	static const char begin[] = "BEGIN ISOLATION LEVEL REPEATABLE READ";
	struct client *c = g->client;
	const struct query *q = any_query(c);
	struct sim_pg_result id, r;

	return ask(g, &r, begin) &&
	       ask(g, &id, "SELECT pg_export_snapshot()") && read_by(g, q) &&
	       reconnect(g) && ask(g, &r, begin) &&
	       ask(g, &r,
		   arena_printf(c->arena, "SET TRANSACTION SNAPSHOT '%.*s'",
		       STR_FMT(sim_pg_value(&id, 0, 0)))) &&
	       read_by(g, any_query(c)) && read_by(g, q) &&
	       ask(g, &r, "COMMIT");
}

/* By the cluster's clocks, the time may be in the future. */
static bool
begin_as_of(struct reading *g, uint64_t wall_us)
{
	struct client *c = g->client;
	struct sim_pg_result r;

	return client_in_block(c, g->connection, &r,
		   arena_printf(c->arena,
		       "BEGIN AS OF SYSTEM TIME timestamptz 'epoch' + "
		       "interval '%" PRIu64 " microseconds'",
		       wall_us)) &&
	       strcmp(r.sqlstate, ERRCODE_INVALID_PARAMETER_VALUE) != 0 &&
	       client_went_well(c, &r);
}

static bool
read_past(struct reading *g)
{
	struct client *c = g->client;
	struct run *run = c->run;
	const struct query *q = any_query(c);
	uint64_t at = sim_wall_us(run->sim) -
		      rng_exp(&c->rng, rng_below(&c->rng, 2) ? 20000 : SECOND);
	struct sim_pg_result r;

	if (at < accounts_of(run)->opened_us + ACCOUNTS_MARGIN_US)
		return true;
	g->wall_us = at;
	accounts_known_at(run,
	    chaos_is_on(run->chaos, CHAOS_K_JUMP) ? 0 : at - ACCOUNTS_MARGIN_US,
	    g->floor);
	return begin_as_of(g, at) && read_by(g, q) && reconnect(g) &&
	       begin_as_of(g, at) && read_by(g, any_query(c)) &&
	       read_by(g, q) && ask(g, &r, "COMMIT");
}

static void
read_accounts(struct client *c)
{
	static bool (*const blocks[])(struct reading *) = {
	    read_in_block, read_in_block, read_exported, read_past};
	struct reading g;

	if (!client_connect(c))
		return;
	reading_begin(&g, c);
	if (rng_below(&c->rng, 3))
		(void)read_by(&g, any_query(c));
	else if (!blocks[rng_below(&c->rng, sizeof blocks / sizeof *blocks)](
		     &g))
		accounts_roll_back(c);
}

static void
work(struct client *c)
{
	if (c->index < 2 || c->index >= 2 + WRITERS) {
		read_accounts(c);
		return;
	}
	accounts_write(c);
	/* Right after a commit, its parts may still be only prepared. */
	if (!rng_below(&c->rng, 4))
		read_accounts(c);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;
	struct reading g;

	if (!accounts_of(c->run)->reads)
		run_fail(c->run, "no read succeeded during the work");
	for (size_t i = 0; i < N_QUERIES; i++) {
		reading_begin(&g, c);
		if (client_insist(c, &r, "%s", queries[i].sql))
			check_answer(&g, &queries[i], &r);
	}
}

const struct scenario scenario_snapshot = {
    .name = "snapshot",
    .claim = "every statement and read-only block reads one exact snapshot",
    .clients = 6,
    .faults = CHAOS_SKEW,
    .faults_not = CHAOS_JUMP | CHAOS_WILD_DRIFT,
    .think_us = 80000,
    ACCOUNTS_SCENARIO,
    .work = work,
    .check = check,
};

const struct scenario scenario_snapshot_clocks = {
    .name = "snapshot_clocks",
    .claim = "snapshots are exact whatever the clocks do",
    .clients = 6,
    .faults = CHAOS_JUMP | CHAOS_SKEW | CHAOS_DRIFT | CHAOS_GATEWAY_CLOCK,
    .faults_not = CHAOS_DISK_FULL | CHAOS_DISK_STALL | CHAOS_WILD_DRIFT,
    .think_us = 80000,
    ACCOUNTS_SCENARIO,
    .work = work,
    .check = check,
};

const struct scenario scenario_snapshot_takeover = {
    .name = "snapshot_takeover",
    .claim = "snapshots are exact while leaders change",
    .clients = 6,
    .faults = CHAOS_TAKEOVER | CHAOS_LEASE_PAUSE | CHAOS_NODE_KILL |
	      CHAOS_RESTART | CHAOS_SKEW,
    .faults_not = CHAOS_APART,
    .think_us = 60000,
    .replication = 3,
    ACCOUNTS_SCENARIO,
    .work = work,
    .check = check,
};

static void
move_work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE a", "TABLE b"};
	static const char *const tables[] = {"a", "b"};

	if (c->index != 1)
		work(c);
	else if (rng_below(&c->rng, 3))
		move_somewhere(c, what, 3);
	else
		leave_and_return(c, tables, 2);
}

static void
move_check(struct client *c)
{
	if (move_ends(c))
		check(c);
}

const struct scenario scenario_snapshot_move = {
    .name = "snapshot_move",
    .claim = "snapshots are exact while tables move, leave and return",
    .clients = 6,
    .faults = CHAOS_SKEW,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 80000,
    ACCOUNTS_SCENARIO,
    .work = move_work,
    .check = move_check,
};

static void
shape_merging(struct fleet_conf *f)
{
	accounts_shape(f);
	merge_shape(f);
}

static void
setup_merging(struct client *c)
{
	accounts_setup(c);
	merge_setup(c);
}

static void
work_merging(struct client *c)
{
	if (c->index == 1)
		grow_and_shrink(c);
	else
		work(c);
}

const struct scenario scenario_snapshot_merge = {
    .name = "snapshot_merge",
    .claim = "snapshots are exact while groups split and merge",
    .clients = 6,
    .faults = CHAOS_SKEW,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 80000,
    .shape = shape_merging,
    .setup = setup_merging,
    .work = work_merging,
    .check = move_check,
    .apart = true,
};
