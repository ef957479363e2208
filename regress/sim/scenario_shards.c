/* Ordered shards split, merge, pass between groups and move, under load and
 * faults (doc/internals/shards.md).
 *
 * Beside the registers and counters of scenario_takeover.c there is a table of
 * accounts. Transactions move money between them, swap their unique tags and
 * re-create them. So each scan must find every account once, with the same
 * total, and each tag must lead to one account. */
#include "cluster/transfer.h"
#include "regress/sim/scenarios.h"

#define SECOND   1000000ull
#define POLL_US  500u
#define ACCOUNTS 40u
#define BALANCE  100000u

static const char *const tables[] = {"a", "t"};

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	takeover_setup(c);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS h (k int PRIMARY KEY) WITH (sharding = "
	    "'hash')");
	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS a (k int PRIMARY KEY, tag int "
		"UNIQUE, v int)") &&
	    client_insist(c, &r, "CREATE INDEX IF NOT EXISTS a_v ON a (v)"))
		client_insist(c, &r,
		    "INSERT INTO a SELECT i, i, %u FROM generate_series(1, %u) "
		    "i ON CONFLICT DO NOTHING",
		    BALANCE, ACCOUNTS);
}

static unsigned
any_account(struct client *c)
{
	return 1 + (unsigned)rng_below(&c->rng, ACCOUNTS);
}

/* Rows are locked in key order and only briefly. So without faults, a transfer
 * is the only possible cause of an error. */
static bool
succeeded(struct client *c, const struct sim_pg_result *r)
{
	if (r->status != SIM_PG_OK && c->run->opts.no_faults &&
	    !c->run->fleet->upgraded)
		run_fail(c->run,
		    "a statement has failed with %s, without a fault",
		    r->sqlstate);
	return client_went_well(c, r);
}

static void
run_block(struct client *c, const char *const *statements)
{
	struct sim_pg_result r;
	uint64_t started, connection;

	if (!client_query(c, &r, &started, "BEGIN") || !succeeded(c, &r))
		return;
	connection = c->connects;
	for (; *statements; statements++)
		if (!client_in_block(c, connection, &r, *statements) ||
		    !succeeded(c, &r)) {
			client_leave(c);
			return;
		}
	c->run->acked++;
}

static void
change_accounts(struct client *c)
{
	unsigned x = any_account(c), y = any_account(c);
	unsigned low = x < y ? x : y, high = x + y - low;
	const char *statements[] = {
	    arena_printf(
		c->arena, "UPDATE a SET v = v - %u WHERE k = %u", x, low),
	    arena_printf(
		c->arena, "UPDATE a SET v = v + %u WHERE k = %u", x, high),
	    "COMMIT", NULL, NULL};

	if (low != high && !rng_below(&c->rng, 3)) {
		statements[2] = arena_printf(c->arena,
		    "DO $$ DECLARE x a; y a; BEGIN "
		    "DELETE FROM a WHERE k = %u RETURNING * INTO x; "
		    "DELETE FROM a WHERE k = %u RETURNING * INTO y; "
		    "INSERT INTO a VALUES (x.k, y.tag, x.v), (y.k, x.tag, "
		    "y.v); END $$",
		    low, high);
		statements[3] = "COMMIT";
	}
	run_block(c, statements);
}

static void
expect(struct client *c, const char *sql, uint64_t want)
{
	struct sim_pg_result r;
	uint64_t started, have = 0;

	if (c->run->phase == RUN_CHECK
		? !client_insist(c, &r, "%s", sql)
		: !client_query(c, &r, &started, "%s", sql) ||
		      !succeeded(c, &r))
		return;
	if (r.n_rows != 1 || !str_number(sim_pg_value(&r, 0, 0), &have) ||
	    have != want)
		run_fail(c->run, "%s gives %llu instead of %llu", sql,
		    (unsigned long long)have, (unsigned long long)want);
}

enum reading { BY_SCAN, BY_INDEX, BY_TAG, BY_PAGE, READINGS };

static void
read_accounts(struct client *c, unsigned how, unsigned k)
{
	if (how == BY_SCAN)
		expect(c, "SELECT sum(v) FROM a", ACCOUNTS * BALANCE);
	else if (how == BY_INDEX)
		expect(c,
		    "SELECT sum(v) FROM (SELECT v FROM a WHERE v > 0 ORDER BY "
		    "v LIMIT 50) x",
		    ACCOUNTS * BALANCE);
	else if (how == BY_TAG)
		expect(c,
		    arena_printf(
			c->arena, "SELECT tag FROM a WHERE tag = %u", k),
		    k);
	else
		expect(c,
		    arena_printf(c->arena,
			"SELECT k FROM a ORDER BY k OFFSET %u LIMIT 1", k - 1),
		    k);
}

static void
work(struct client *c)
{
	/* Hashed rows make groups split when slotless ones exist already. */
	if (!rng_below(&c->rng, 200))
		(void)scenario_command(
		    c, arena_printf(c->arena,
			   "INSERT INTO h VALUES (%u) ON CONFLICT DO NOTHING",
			   any_account(c)));
	else if (c->index % 3 == 0)
		takeover_work(c);
	else if (rng_below(&c->rng, 2))
		change_accounts(c);
	else
		read_accounts(
		    c, (unsigned)rng_below(&c->rng, READINGS), any_account(c));
}

static const struct cl_placement *
default_placement(const struct client *c)
{
	const struct cl_catalog *catalog =
	    scenario_newest_catalog(c->run->fleet);

	return catalog ? cl_catalog_placement(catalog, CL_PLACEMENT_DEFAULT)
		       : NULL;
}

static void
check(struct client *c)
{
	const struct cl_placement *p = default_placement(c);

	if (c->run->opts.no_faults && p && !p->adoptions.begun)
		run_fail(c->run, "no shard was transferred");
	for (unsigned how = 0; how < READINGS; how++)
		read_accounts(c, how, ACCOUNTS);
	for (unsigned tag = 1; tag < ACCOUNTS; tag++)
		read_accounts(c, BY_TAG, tag);
	takeover_check(c);
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = f->ordered = f->shuffle_shards = true;
	f->shard_bytes = 400;
}

const struct scenario scenario_shards = {
    .name = "shards",
    .claim =
	"shards split, pass between groups and move, and no client notices",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 40000,
    .tombstone_age_us = 2 * SECOND,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};

static void
work_with_ddl(struct client *c)
{
	if (c->index != 1) {
		work(c);
		return;
	}
	client_sleep(c, rng_exp(&c->rng, SECOND));
	if (remove_lost(c))
		return;
	if (!rng_below(&c->rng, 3))
		leave_and_return(c, tables, 2);
	else
		(void)scenario_command(
		    c, rng_below(&c->rng, 2)
			   ? "CREATE INDEX IF NOT EXISTS a_vk ON a (v, k)"
			   : "DROP INDEX IF EXISTS a_vk");
}

static void
check_after_ddl(struct client *c)
{
	if (replace_ends(c) && all_return(c, tables, 2))
		check(c);
}

static void
shape_return(struct fleet_conf *f)
{
	shape(f);
	return_shape(f);
}

const struct scenario scenario_shards_ddl = {
    .name = "shards_ddl",
    .claim = "tables get indexes and change placements while their shards move",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 40000,
    .replication = 3,
    .shape = shape_return,
    .setup = setup,
    .work = work_with_ddl,
    .check = check_after_ddl,
};

/* ---- a folded index ----
 * The tags of `f` move in runs, so they leave runs of tombstones. Some gateways
 * commit each row and each entry row as a part of its own. */

static void
setup_folded(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS f (k int PRIMARY KEY, tag int "
		"UNIQUE, v int)"))
		client_insist(c, &r,
		    "INSERT INTO f SELECT i, i, i FROM generate_series(1, %u) "
		    "i ON CONFLICT DO NOTHING",
		    ACCOUNTS);
}

/* A tag is NULL, or congruent to its key. */
static void
change_tags(struct client *c)
{
	unsigned from = any_account(c);
	unsigned to = from + (rng_below(&c->rng, 4) ? 1 : ACCOUNTS / 2);
	const char *tag = arena_printf(
	    c->arena, "k + %u", ACCOUNTS * (unsigned)rng_below(&c->rng, 4));
	const char *const statements[] = {
	    arena_printf(c->arena,
		"UPDATE f SET tag = %s WHERE k BETWEEN %u AND %u", tag, from,
		to),
	    arena_printf(
		c->arena, "UPDATE f SET tag = NULL WHERE k = %u", from),
	    arena_printf(
		c->arena, "DELETE FROM f WHERE k BETWEEN %u AND %u", from, to),
	    arena_printf(c->arena,
		"INSERT INTO f SELECT k, %s, k FROM generate_series(1, %u) k "
		"ON CONFLICT DO NOTHING",
		tag, ACCOUNTS)};

	c->run->acked +=
	    scenario_command(c, statements[rng_below(&c->rng, 5) % 4]);
}

enum { QUERIES = 6 };

static const char *
tag_query(struct arena *a, unsigned how, const char *tag, unsigned from)
{
	if (how < 2)
		return arena_printf(a,
		    "SELECT tag FROM f ORDER BY %s %s LIMIT %u", tag,
		    how ? "DESC" : "ASC", from);
	if (how == 2)
		return arena_printf(a,
		    "SELECT v FROM f WHERE %s < %u ORDER BY %s DESC LIMIT 9",
		    tag, from, tag);
	if (how == 3)
		return arena_printf(a,
		    "SELECT count(*) FROM f WHERE %s BETWEEN %u AND %u", tag,
		    from, from + ACCOUNTS);
	if (how == 4)
		return arena_printf(a,
		    "SELECT sum(v) FROM f WHERE %s IN (1, %u, %u)", tag, from,
		    from + ACCOUNTS);
	return arena_printf(
	    a, "SELECT sum(v) FROM f WHERE %s = %u OR k = 2", tag, from);
}

/* Both queries have one snapshot, which may be old. Only one can use the index.
 */
static void
compare_tags(struct client *c, unsigned how)
{
	unsigned from = 1 + (unsigned)rng_below(&c->rng, 4 * ACCOUNTS);

	expect(c,
	    arena_printf(c->arena,
		"SELECT (ARRAY(%s) = CASE WHEN pg_sleep(0.%u) IS NOT NULL THEN "
		"ARRAY(%s) END)::int",
		tag_query(c->arena, how, "abs(tag)", from), from % 3 ? 0u : 3u,
		tag_query(c->arena, how, "tag", from)),
	    1);
}

static const char *const folded_tables[] = {"f"};

static void
work_folded(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (c->index > 3) {
		change_tags(c);
	} else if (c->index != 1) {
		compare_tags(c, (unsigned)rng_below(&c->rng, QUERIES));
	} else {
		client_sleep(c, rng_exp(&c->rng, 3 * SECOND));
		if (remove_lost(c) || c->run->phase != RUN_WORK)
			return;
		if (!rng_below(&c->rng, 5))
			leave_and_return(c, folded_tables, 1);
		else
			for (int parts = 3;
			     parts > 0 && c->run->phase == RUN_WORK; parts -= 2)
				(void)client_query(c, &r, &started,
				    "SELECT skaidb.split('f', %d)", parts);
	}
}

static void
check_folded(struct client *c)
{
	if (!replace_ends(c))
		return;
	for (unsigned how = 0; how < QUERIES; how++)
		compare_tags(c, how);
}

static void
shape_folded(struct fleet_conf *f)
{
	shape_return(f);
	f->shuffle_shards = false;
	f->shard_bytes = 0;
	f->folds = true;
	f->staged = 1;
	f->cold_indexes = f->sweep_interval_us % 4 == 0;
	f->sweep_interval_us /= 4;
}

const struct scenario scenario_folded = {
    .name = "folded",
    .claim =
	"a unique index agrees with its rows while it is folded and unfolded",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 150000,
    .replication = 3,
    .shape = shape_folded,
    .setup = setup_folded,
    .work = work_folded,
    .check = check_folded,
};

/* An index is built folded only while no tag is NULL. */
static void
work_folded_build(struct client *c)
{
	if (c->index == 3) {
		/* Its steps keep the numbers of rows and entry rows equal. */
		(void)scenario_command(
		    c, arena_printf(c->arena,
			   "UPDATE f SET tag = k + %u WHERE k %% 4 = 0",
			   ACCOUNTS * (unsigned)rng_below(&c->rng, 4)));
	} else if (c->index > 3) {
		change_tags(c);
		if (rng_below(&c->rng, 8))
			(void)scenario_command(
			    c, "UPDATE f SET tag = k WHERE tag IS NULL");
	} else if (c->index != 1) {
		compare_tags(c, (unsigned)rng_below(&c->rng, QUERIES));
	} else {
		client_sleep(c, rng_exp(&c->rng, SECOND));
		if (remove_lost(c) || c->run->phase != RUN_WORK)
			return;
		(void)scenario_command(
		    c, "ALTER TABLE f DROP CONSTRAINT IF EXISTS f_tag_key");
		(void)scenario_command(
		    c, "DROP INDEX CONCURRENTLY IF EXISTS i");
		(void)scenario_command(c, "CREATE UNIQUE INDEX CONCURRENTLY IF "
					  "NOT EXISTS i ON f (tag)");
	}
}

const struct scenario scenario_folded_build = {
    .name = "folded_build",
    .claim =
	"a unique index that is built folded beside writers matches the rows",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 150000,
    .replication = 3,
    .shape = shape_folded,
    .setup = setup_folded,
    .work = work_folded_build,
    .check = check_folded,
};

/* ---- a raise of the feature level ---- */

/* The number of the transfer in progress, or 0. */
static uint32_t
open_transfer(const struct client *c)
{
	const struct cl_placement *p = default_placement(c);

	return p && cl_transfer_in_progress(p) ? p->adoptions.begun : 0;
}

/* The statement fails until all nodes are back with the new release. */
static void
work_upgrading(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;
	uint64_t started;

	if (c->index != 1) {
		work(c);
		return;
	}
	client_sleep(c, 5 * SECOND);
	while (c->run->phase == RUN_WORK && !open_transfer(c))
		client_sleep(c, POLL_US);
	if (c->run->phase != RUN_WORK)
		return;
	for (uint32_t i = 0; !f->upgraded && i < f->conf.nodes; i++)
		fleet_crash_node(&f->nodes[i], false, SECOND / 10);
	f->upgraded = true;
	client_sleep(c, rng_below(&c->rng, 20 * POLL_US));
	(void)client_query(c, &r, &started,
	    "ALTER CLUSTER SET FEATURE LEVEL %d", CL_FEATURE_LEVEL);
}

static void
check_upgraded(struct client *c)
{
	const uint64_t until = sim_now(c->run->sim) + 30 * SECOND;
	const uint32_t number = open_transfer(c);

	while (number && open_transfer(c) == number) {
		if (sim_now(c->run->sim) > until) {
			run_fail(c->run, "transfer %u does not end", number);
			return;
		}
		client_sleep(c, SECOND / 10);
	}
	check(c);
}

static void
shape_upgrading(struct fleet_conf *f)
{
	shape(f);
	f->level = CL_LEVEL_10;
}

const struct scenario scenario_shards_upgrade = {
    .name = "shards_upgrade",
    .claim = "transfers go on while the feature level rises",
    .clients = 4,
    .faults_not = CHAOS_APART,
    .think_us = 80000,
    .replication = 3,
    .shape = shape_upgrading,
    .setup = setup,
    .work = work_upgrading,
    .check = check_upgraded,
};
