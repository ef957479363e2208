#include "regress/sim/accounts.h"

#include <inttypes.h>

#define IDLE_LAG_US 4400000u /* as in gateway/kv/snapshot.c */
#define SECOND      1000000ull
#define FIXED       4u /* the first accounts of each table keep their keys */

/* One account's side of a transfer. */
struct side {
	uint32_t account;
	int64_t dv, du;
	int64_t t; /* as written */
};

struct transfer {
	struct client *client;
	uint64_t connection;
	bool has_snapshot; /* REPEATABLE READ or SERIALIZABLE */
};

struct accounts *
accounts_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct accounts);
	return r->state;
}

void
accounts_shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = true;
	f->slots = f->slots < 4 ? f->slots * 4 : f->slots;
	if (f->sweep_interval_us % 3)
		f->txn_abort_after_us = 2 * SECOND + f->sweep_interval_us;
	if (f->sweep_interval_us % 5 < 2)
		f->staged = 1u << f->sweep_interval_us / 5 % f->gateways;
	if (f->sweep_interval_us % 7 < 3)
		f->page_bytes = 64;
}

void
accounts_setup(struct client *c)
{
	struct sim_pg_result r;

	for (uint32_t first = 0; first < ACCOUNTS; first += ACCOUNTS_EACH) {
		const char *t = accounts_table(first);
		/* An option gives the table a placement of its own. */
		const char *options =
		    first ? arena_printf(c->arena, " WITH (replication = %u)",
				c->run->fleet->conf.replication)
			  : "";

		if (!client_insist(c, &r,
			"CREATE TABLE IF NOT EXISTS %s (k int PRIMARY KEY, "
			"account int%s, v bigint, u bigint, t bigint)%s",
			t, first ? " UNIQUE" : "", options) ||
		    !client_insist(c, &r,
			"CREATE INDEX IF NOT EXISTS %s_v ON %s (v)", t, t) ||
		    !client_insist(c, &r,
			"CREATE INDEX IF NOT EXISTS %s_u ON %s (u)", t, t) ||
		    !client_insist(c, &r,
			"INSERT INTO %s SELECT 2 * g, g, %d, %d, 0 FROM "
			"generate_series(%u, %u) g ON CONFLICT DO NOTHING",
			t, ACCOUNTS_BALANCE, ACCOUNTS_BALANCE, first,
			first + ACCOUNTS_EACH - 1))
			return;
	}
	accounts_of(c->run)->opened_us = sim_wall_us(c->run->sim);
}

int64_t
accounts_number(
    struct client *c, const struct sim_pg_result *r, uint32_t row, uint32_t col)
{
	struct str value = sim_pg_value(r, row, col);
	int64_t n = 0;

	if (!value.p || !str_i64(value, &n))
		run_fail(c->run, "client-%u: column %u is no number", c->index,
		    col + 1);
	return n;
}

void
accounts_learn(struct client *c, uint32_t account, int64_t t)
{
	struct accounts *a = accounts_of(c->run);

	if (t <= a->known[account])
		return;
	a->known[account] = t;
	a->versions = arena_more(sim_arena(c->run->sim), a->versions,
	    a->n_versions, &a->cap_versions, sizeof *a->versions);
	a->versions[a->n_versions++] = (struct accounts_version){
	    account, t, sim_wall_us(c->run->sim), false};
}

static void
learn_written(struct client *c, uint32_t account, int64_t t)
{
	struct accounts *a = accounts_of(c->run);
	uint32_t n = a->n_versions;

	accounts_learn(c, account, t);
	if (a->n_versions > n)
		a->versions[n].written = true;
}

void
accounts_known_at(struct run *r, uint64_t wall_us, int64_t *t)
{
	const struct accounts *a = accounts_of(r);

	memset(t, 0, sizeof a->known);
	for (uint32_t i = 0;
	     i < a->n_versions && a->versions[i].wall_us < wall_us; i++)
		t[a->versions[i].account] = a->versions[i].t;
}

void
accounts_roll_back(struct client *c)
{
	struct sim_pg_result r;

	if (!client_in_block(c, c->connects, &r, "ROLLBACK") ||
	    r.status != SIM_PG_OK)
		client_leave(c);
}

/* ---- transfers in blocks ---- */

static bool
step(struct transfer *x, struct sim_pg_result *r, const char *sql)
{
	return client_in_block(x->client, x->connection, r, sql) &&
	       client_went_well(x->client, r);
}

/* Runs a statement on one account. Without a snapshot it can miss a row whose
 * key changes while it waits. */
static bool
step_on(struct transfer *x, struct sim_pg_result *r, const struct side *s,
    const char *before, const char *after)
{
	struct client *c = x->client;
	const char *sql = arena_printf(c->arena, "%s WHERE k IN (%u, %u) %s",
	    before, 2 * s->account, 2 * s->account + 1, after);

	if (!step(x, r, sql))
		return false;
	if (r->n_rows != 1 && x->has_snapshot)
		run_fail(c->run, "client-%u: %u rows in a snapshot: %s",
		    c->index, r->n_rows, sql);
	return r->n_rows == 1;
}

static bool
add(struct transfer *x, struct side *s)
{
	struct client *c = x->client;
	struct sim_pg_result r;

	if (!step_on(x, &r, s,
		arena_printf(c->arena,
		    "UPDATE %s SET v = v + %" PRId64 ", u = u + %" PRId64
		    ", t = t + 1",
		    accounts_table(s->account), s->dv, s->du),
		"RETURNING t"))
		return false;
	s->t = accounts_number(c, &r, 0, 0);
	return true;
}

/* Writes what the client has computed: a lost update changes the total. */
static bool
read_and_write(struct transfer *x, struct side *s)
{
	struct client *c = x->client;
	const char *table = accounts_table(s->account);
	struct sim_pg_result r;

	if (!step_on(x, &r, s,
		arena_printf(c->arena, "SELECT v, u, t FROM %s", table), ""))
		return false;
	s->t = accounts_number(c, &r, 0, 2) + 1;
	return step_on(x, &r, s,
	    arena_printf(c->arena,
		"UPDATE %s SET v = %" PRId64 ", u = %" PRId64 ", t = %" PRId64,
		table, accounts_number(c, &r, 0, 0) + s->dv,
		accounts_number(c, &r, 0, 1) + s->du, s->t),
	    "RETURNING t");
}

static bool
change_key(struct transfer *x, struct side *s)
{
	struct client *c = x->client;
	const char *table = accounts_table(s->account);
	struct sim_pg_result r;

	if (!step_on(x, &r, s, arena_printf(c->arena, "DELETE FROM %s", table),
		"RETURNING k, v, u, t"))
		return false;
	s->t = accounts_number(c, &r, 0, 3) + 1;
	if (!client_in_block(c, x->connection, &r,
		arena_printf(c->arena,
		    "INSERT INTO %s VALUES (%" PRId64 ", %u, %" PRId64
		    ", %" PRId64 ", %" PRId64 ")",
		    table, accounts_number(c, &r, 0, 0) ^ 1, s->account,
		    accounts_number(c, &r, 0, 1) + s->dv,
		    accounts_number(c, &r, 0, 2) + s->du, s->t)))
		return false;
	/* The row lock may be lost with its leader, and another transfer may
	 * then take the key first. */
	return strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) != 0 &&
	       client_went_well(c, &r);
}

static bool
write_side(struct transfer *x, struct side *s)
{
	struct rng *rng = &x->client->rng;

	if (s->account % ACCOUNTS_EACH >= FIXED && !rng_below(rng, 2))
		return change_key(x, s);
	if (x->has_snapshot && rng_below(rng, 3))
		return read_and_write(x, s);
	return add(x, s);
}

static bool
commit(struct transfer *x)
{
	struct sim_pg_result r;

	return client_in_block(x->client, x->connection, &r, "COMMIT") &&
	       strcmp(r.sqlstate, ERRCODE_UNIQUE_VIOLATION) != 0 &&
	       client_went_well(x->client, &r);
}

static void
transfer_in_block(struct client *c)
{
	static const char *const begins[] = {"BEGIN", "BEGIN",
	    "BEGIN ISOLATION LEVEL REPEATABLE READ",
	    "BEGIN ISOLATION LEVEL REPEATABLE READ",
	    "BEGIN ISOLATION LEVEL SERIALIZABLE"};
	uint64_t kind = rng_below(&c->rng, sizeof begins / sizeof *begins);
	uint32_t from = (uint32_t)rng_below(&c->rng, ACCOUNTS);
	uint32_t to = (uint32_t)rng_below(&c->rng, ACCOUNTS);
	int64_t dv = (int64_t)rng_between(&c->rng, 1, 300);
	int64_t du = from / ACCOUNTS_EACH == to / ACCOUNTS_EACH ? dv : 0;
	struct side sides[] = {{from, -dv, -du, 0}, {to, dv, du, 0}};
	struct transfer x = {.client = c, .has_snapshot = kind >= 2};
	struct sim_pg_result r;

	if (from == to || !client_connect(c))
		return;
	x.connection = c->connects;
	/* Mostly in one order, because a deadlock takes a second. */
	if (from > to && rng_below(&c->rng, 8)) {
		sides[0].account = to;
		sides[1].account = from;
	}
	if (!step(&x, &r, begins[kind]) || !write_side(&x, &sides[0]) ||
	    !write_side(&x, &sides[1]) || !commit(&x)) {
		accounts_roll_back(c);
		return;
	}
	for (size_t i = 0; i < 2; i++)
		learn_written(c, sides[i].account, sides[i].t);
}

/* ---- single statements ---- */

/* If both accounts are the same, it changes only t, with one log entry. */
static void
transfer_in_statement(struct client *c)
{
	uint32_t first = rng_below(&c->rng, 2) ? ACCOUNTS_EACH : 0;
	uint32_t from = first + (uint32_t)rng_below(&c->rng, FIXED);
	uint32_t to = first + (uint32_t)rng_below(&c->rng, FIXED);
	const char *amount = arena_printf(
	    c->arena, "CASE account WHEN %u THEN -7 ELSE 7 END", from);
	const char *change =
	    from == to ? arena_printf(c->arena, "WHERE k = %u", 2 * from)
		       : arena_printf(c->arena,
			     ", v = v + %s, u = u + %s WHERE k IN (%u, %u)",
			     amount, amount, 2 * from, 2 * to);
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started,
		"UPDATE %s SET t = t + 1 %s RETURNING account, t",
		accounts_table(from), change) ||
	    !client_went_well(c, &r))
		return;
	if (r.n_rows != (from == to ? 1 : 2))
		run_fail(c->run, "client-%u: a transfer changed %u rows",
		    c->index, r.n_rows);
	for (uint32_t i = 0; i < r.n_rows; i++)
		learn_written(c,
		    (uint32_t)accounts_number(c, &r, i, 0) % ACCOUNTS,
		    accounts_number(c, &r, i, 1));
}

void
accounts_write(struct client *c)
{
	if (rng_below(&c->rng, 3))
		transfer_in_block(c);
	else
		transfer_in_statement(c);
}

bool
accounts_history_is_reliable(const struct run *r)
{
	return r->chaos && !chaos_count(r->chaos, CHAOS_K_DISK_FULL) &&
	       !chaos_count(r->chaos, CHAOS_K_JUMP) &&
	       !chaos_count(r->chaos, CHAOS_K_HOUR);
}

/* A snapshot has the timestamp of the newest write. The gateway raises it only
 * after a pause that is longer than the history of some runs. */
static uint64_t
idle_lag_us(struct run *r, uint64_t wall_us)
{
	const struct accounts *a = accounts_of(r);

	for (uint32_t i = 0; i < a->n_versions; i++)
		if (a->versions[i].written &&
		    a->versions[i].wall_us < wall_us &&
		    a->versions[i].wall_us + ACCOUNTS_MARGIN_US > wall_us)
			return 0;
	return IDLE_LAG_US;
}

void
accounts_expect_history(
    struct client *c, const struct sim_pg_result *r, uint64_t wall_us)
{
	const struct fleet_conf *f = &c->run->fleet->conf;
	uint64_t age_us = sim_wall_us(c->run->sim) - wall_us;

	if (r->status == SIM_PG_ERROR &&
	    strcmp(r->sqlstate, ERRCODE_SNAPSHOT_TOO_OLD) == 0 &&
	    strcmp(r->message, "snapshot too old") == 0 &&
	    age_us + idle_lag_us(c->run, wall_us) + ACCOUNTS_MARGIN_US <
		f->history_retention_us + f->history_grace_us &&
	    accounts_history_is_reliable(c->run))
		run_fail(c->run,
		    "client-%u: a snapshot of %u ms ago is too old", c->index,
		    (unsigned)(age_us / 1000));
}
