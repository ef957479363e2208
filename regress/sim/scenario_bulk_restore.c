/* One client restores table after table as pg_restore does: it loads the rows,
 * and then adds keys and indexes. Meanwhile other clients change single rows,
 * which splits the packs that the loads and the builds have written.
 *
 * Row number i has the key 2i or 2i + 1, the unique value U_OF(i), and a
 * balance. The balances add up to 0. Every read must find all rows or, until
 * the load is acknowledged, none. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/runtime/catalog.h"

#define SECOND     1000000ull
#define ROWS       150u
#define U_OF(i)    ((i)*37u % 151u)
#define TABLES_MAX 12u
#define LOADER     1u
#define WRITERS    2u
#define COLUMNS    "(k int NOT NULL, u int NOT NULL, v int, p int)"
#define QUERY                                                                  \
	"SELECT 2 * i k, i * 37 % 151 u, 0 v, i % 10 p FROM "                  \
	"generate_series(0, 149) i"

/* Each # is the number of the table. The last statement loads it. */
static const char *const loads[][2] = {
    {"CREATE TABLE t# " COLUMNS, "INSERT INTO t# " QUERY},
    {"CREATE TABLE t# " COLUMNS, "INSERT INTO t# " QUERY " ORDER BY 2"},
    {"CREATE TABLE t# " COLUMNS "; CREATE INDEX ON t# (v, k)",
	"TRUNCATE t#; INSERT INTO t# " QUERY},
    {"SET skaidb.direct_load_size = '1kB'", "CREATE TABLE t# AS " QUERY}};

static const char *const changes[] = {"ALTER TABLE t# ADD UNIQUE (u)",
    "ALTER TABLE t# ADD PRIMARY KEY (k)", "CREATE INDEX ON t# (v)",
    "CREATE INDEX ON t# USING gin ((ARRAY[p, v]))",
    "ALTER TABLE t# ADD FOREIGN KEY (p) REFERENCES parent",
    "ALTER TABLE t# ALTER v TYPE bigint"};

/* Each gives the balance of every row, plus 1000 times its unique value. */
static const char *const reads[] = {"SELECT u * 1000 + v + 500 FROM t#",
    "SELECT u * 1000 + v + 500 FROM t# WHERE k >= 0 ORDER BY k DESC",
    "SELECT u * 1000 + v + 500 FROM t# WHERE u >= 0 ORDER BY u",
    "SELECT u * 1000 + v + 500 FROM t# WHERE v > -500",
    "SELECT u * 1000 + v + 500 FROM t# WHERE ARRAY[p, v] && "
    "'{0,1,2,3,4,5,6,7,8,9}'",
    "SELECT u * 1000 + v + 500 FROM t# WHERE k = ANY (ARRAY(SELECT "
    "generate_series(0, 299)))"};
#define COUNT_OF(list) (sizeof(list) / sizeof *(list))

struct restoring {
	uint32_t n; /* tables that were begun */
	bool is_damaged;
	bool loaded[TABLES_MAX], has_key[TABLES_MAX], is_unique[TABLES_MAX];
};

static struct restoring *
state_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct restoring);
	return r->state;
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->transactions = true;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS parent (p int PRIMARY KEY)");
	client_insist(c, &r,
	    "INSERT INTO parent SELECT generate_series(0, 9) ON CONFLICT DO "
	    "NOTHING");
}

static bool
is_state(const struct sim_pg_result *r, const char *sqlstate)
{
	return strcmp(r->sqlstate, sqlstate) == 0;
}

/* The table may not exist yet, or be newer than the snapshot. */
static bool
runs(struct client *c, struct sim_pg_result *r, const char *sql, uint32_t n)
{
	bool exists = state_of(c->run)->loaded[n];

	return client_in_block(c, c->connects, r, client_numbered(c, sql, n)) &&
	       !is_state(r, ERRCODE_SNAPSHOT_TOO_OLD) &&
	       !(is_state(r, ERRCODE_UNDEFINED_TABLE) && !exists) &&
	       client_went_well(c, r);
}

static void
restore(struct client *c)
{
	const char *const *load = loads[rng_below(&c->rng, COUNT_OF(loads))];
	struct restoring *s = state_of(c->run);
	struct sim_pg_result r;
	uint32_t n = s->n;

	if (n == TABLES_MAX || !client_connect(c))
		return;
	s->n++;
	if (!runs(c, &r, load[0], n) || !runs(c, &r, load[1], n))
		return;
	s->loaded[n] = true;
	for (size_t i = 0; i < COUNT_OF(changes); i++) {
		if (rng_below(&c->rng, 4) == 0)
			continue;
		/* A build whose answer was lost may still be running. */
		if (!runs(c, &r, changes[i], n))
			break;
		s->is_unique[n] |= i == 0;
		s->has_key[n] |= i == 1;
	}
	client_sleep(c, rng_exp(&c->rng, SECOND));
}

/* Moves a unit between two rows, and one of them to its other key. */
static void
transfer(struct client *c, uint32_t n)
{
	uint32_t from = (uint32_t)rng_below(&c->rng, ROWS);
	uint32_t to =
	    (from + 1 + (uint32_t)rng_below(&c->rng, ROWS - 1)) % ROWS;
	struct sim_pg_result r;

	if (!(runs(c, &r, "BEGIN ISOLATION LEVEL REPEATABLE READ", n) &&
		runs(c, &r,
		    arena_printf(c->arena,
			"UPDATE t# SET v = v - 1, k = k + 1 - 2 * (k %% 2) "
			"WHERE "
			"u = %u",
			U_OF(from)),
		    n) &&
		runs(c, &r,
		    arena_printf(c->arena,
			"UPDATE t# SET v = v + 1 WHERE u = %u", U_OF(to)),
		    n) &&
		runs(c, &r, "COMMIT", n)))
		client_leave(c);
	client_sleep(c, rng_exp(&c->rng, SECOND / 5));
}

static void
judge(struct client *c, const struct sim_pg_result *r, const char *sql,
    bool loaded)
{
	const uint64_t *seen = client_seen(c, r);
	uint64_t balance = 0;
	uint32_t distinct = 0;

	for (uint32_t i = 0; i < r->n_rows; i++) {
		balance += seen[i] % 1000;
		distinct += !i || seen[i] / 1000 != seen[i - 1] / 1000;
	}
	if ((r->n_rows || loaded) &&
	    (r->n_rows != ROWS || distinct != ROWS || balance != 500ull * ROWS))
		run_fail(c->run,
		    "%s has %u rows, %u of them distinct, and the balance "
		    "%" PRId64,
		    sql, r->n_rows, distinct,
		    (int64_t)(balance - 500ull * r->n_rows));
}

static void
read_table(struct client *c, uint32_t n)
{
	const char *sql = reads[rng_below(&c->rng, COUNT_OF(reads))];
	bool loaded = state_of(c->run)->loaded[n];
	struct sim_pg_result r;

	if (runs(c, &r, "SET enable_seqscan = off", n) && runs(c, &r, sql, n))
		judge(c, &r, client_numbered(c, sql, n), loaded);
}

static void
work(struct client *c)
{
	const struct restoring *s = state_of(c->run);
	uint32_t n = s->n - 1;

	if (c->index == LOADER) {
		restore(c);
		return;
	}
	if (!s->n || !client_connect(c))
		return;
	if (rng_below(&c->rng, 4) == 0)
		n = (uint32_t)rng_below(&c->rng, s->n);
	if (c->index > LOADER + WRITERS)
		read_table(c, n);
	else if (s->loaded[n])
		transfer(c, n);
}

/* The constraint must refuse a copy of the first row. */
static void
check_refusal(struct client *c, uint32_t n, const char *columns)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"INSERT INTO t%u SELECT %s, 0, 0 FROM t%u WHERE u = 0 ON "
		"CONFLICT DO NOTHING RETURNING k",
		n, columns, n) &&
	    r.n_rows)
		run_fail(c->run, "t%u has accepted a duplicate", n);
}

static void
check(struct client *c)
{
	const struct restoring *s = state_of(c->run);
	struct sim_pg_result r;

	for (uint32_t n = 0; n < s->n; n++) {
		for (size_t i = 0; s->loaded[n] && i < COUNT_OF(reads); i++) {
			const char *sql = client_numbered(c, reads[i], n);

			if (client_insist(c, &r, "SET enable_seqscan = off") &&
			    client_insist(c, &r, "%s", sql))
				judge(c, &r, sql, true);
		}
		if (s->has_key[n])
			check_refusal(c, n, "k, -1");
		if (s->is_unique[n])
			check_refusal(c, n, "-1, u");
	}
}

const struct scenario scenario_bulk_restore = {
    .name = "bulk_restore",
    .claim = "a restored table has all its rows by every key, beside writers",
    .clients = 5,
    .faults_not = CHAOS_APART | CHAOS_HOUR,
    .think_us = 150000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

const struct scenario scenario_bulk_power = {
    .name = "bulk_power",
    .claim = "the same holds through power losses and Raft snapshots",
    .clients = 5,
    .faults = CHAOS_NODE_POWER | CHAOS_ALL_POWER | CHAOS_CONFLICT,
    .faults_not = CHAOS_APART | CHAOS_HOUR,
    .think_us = 150000,
    .replication = 3,
    .log_retention = 2048,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

/* ---- a damaged pack ---- */

static void
shape_three(struct fleet_conf *f)
{
	shape(f);
	f->nodes = 3;
	f->ordered = f->shuffle_shards = f->witness = false;
	f->min_groups = 0;
	f->split_bytes = f->spread_bytes = 0;
	f->no_shortcuts = false;
}

static void
load_one(struct client *c)
{
	struct sim_pg_result r;

	state_of(c->run)->n = 1;
	state_of(c->run)->loaded[0] =
	    client_insist(c, &r, "CREATE TABLE t0 " COLUMNS) &&
	    client_insist(c, &r, "ALTER TABLE t0 ADD PRIMARY KEY (k)") &&
	    client_insist(c, &r, "CREATE INDEX ON t0 (v)") &&
	    client_insist(c, &r, "INSERT INTO t0 %s", QUERY);
}

/* Flips a bit among the first lengths, so that the pack cannot be decoded. */
static bool
damage_pack(struct client *c)
{
	struct fleet_node *n = &c->run->fleet->nodes[rng_below(&c->rng, 2)];
	struct str pack;
	struct buf from;

	if (!n->ready)
		return false;
	buf_init(&from, c->arena);
	buf_be32(&from, script_table_id(n->node->catalog.snap, "t0"));
	pack = engine_mem_pack(n->disk.disk, KV_ROWS, buf_view(&from));
	if (pack.len)
		((char *)(uintptr_t)pack.p)[2 + rng_below(&c->rng, 8)] ^= 1;
	return pack.len > 0;
}

static void
read_or_damage(struct client *c)
{
	struct sim_pg_result r;

	if (!client_connect(c))
		return;
	if (c->index != LOADER) {
		read_table(c, 0);
	} else if (!state_of(c->run)->is_damaged && damage_pack(c)) {
		state_of(c->run)->is_damaged = true;
		client_sleep(c, rng_exp(&c->rng, SECOND));
		client_insist(c, &r, "REPAIR CLUSTER");
	}
}

static void
check_repaired(struct client *c)
{
	if (!state_of(c->run)->is_damaged)
		run_fail(c->run, "no node had a pack to damage");
	check(c);
}

const struct scenario scenario_damaged_pack = {
    .name = "damaged_pack",
    .claim = "no read misses the rows of a damaged pack, and they are repaired",
    .clients = 3,
    .faults_not = CHAOS_ALL,
    .think_us = 150000,
    .replication = 3,
    .shape = shape_three,
    .setup = load_one,
    .work = read_or_damage,
    .check = check_repaired,
};
