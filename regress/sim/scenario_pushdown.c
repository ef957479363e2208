/* Queries that nodes compute in many small pages, while leaders change, slots
 * or shards move, and rows move within indexes. No write changes any of the
 * answers. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define ROWS    600u
#define PARENTS 20u
#define TWINS   200u /* rows of two tables with equal keys */
#define FLAGGED 30u  /* rows that have either a = 1 or b = 1 */
#define SUM(n)  ((uint64_t)(n) * ((n) + 1) / 2)

static const struct {
	const char *sql;
	uint64_t answer;
} queries[] = {
    {"SELECT sum(v) FROM c", SUM(ROWS)},
    /* A stale row in the scan cache would show half of a transfer. */
    {"SELECT sum(v + d) FROM c", SUM(ROWS)},
    {"SELECT sum(v + d) FROM c WHERE a < 2", SUM(ROWS)},
    {"SELECT sum(s) FROM (SELECT sum(v) s FROM c GROUP BY v % 50) x",
	SUM(ROWS)},
    {"SELECT sum(v) FROM c WHERE k < 100", SUM(ROWS)},
    {"SELECT sum(v) FROM c WHERE a = 1 OR b = 1", SUM(FLAGGED)},
    {"SELECT sum(v) FROM (SELECT v FROM c ORDER BY v DESC LIMIT 5) x",
	SUM(ROWS) - SUM(ROWS - 5)},
    {"SELECT sum(c.v * p.w) FROM p JOIN c ON c.p = p.id", 2 * SUM(ROWS)},
    {"SELECT sum(DISTINCT c.v * p.w) + count(*) FROM p JOIN c ON c.p = p.id",
	2 * SUM(ROWS) + ROWS},
    {"SELECT sum(c.v * p.w) FROM c JOIN p ON p.id = c.v % 20", 2 * SUM(ROWS)},
    /* Skip scans, the first rows of groups, and an offset. */
    {"SELECT sum(v) FROM (SELECT DISTINCT ON (p) v FROM c "
     "ORDER BY p, v DESC) x",
	SUM(ROWS) - SUM(ROWS - PARENTS)},
    {"SELECT count(*) FROM (SELECT rank() OVER (PARTITION BY v % 3 "
     "ORDER BY p) r FROM c) x WHERE r = 1",
	ROWS / PARENTS},
    {"SELECT sum(v) FROM (SELECT DISTINCT ON (p) v FROM c "
     "ORDER BY p, v + 1) x",
	SUM(PARENTS)},
    {"SELECT count(*) FROM (SELECT v FROM c ORDER BY k OFFSET 550) x",
	ROWS - 550},
    /* Rows that come to the gateway, and counts. */
    {"SELECT sum(DISTINCT v) + count(*) FROM c", SUM(ROWS) + ROWS},
    {"SELECT sum(DISTINCT v) + count(*) FROM c WHERE k < 100",
	SUM(ROWS) + ROWS},
    {"SELECT sum(v) FROM (SELECT v FROM c ORDER BY p DESC, v DESC LIMIT 999) x",
	SUM(ROWS)},
    {"SELECT count(*) FROM c", ROWS},
    {"SELECT count(*) FROM c WHERE k < 100", ROWS},
#define SHARD_QUERIES 9u /* the rest, which only shard_scans runs */
    {"SELECT sum(id) FROM (SELECT id FROM x WHERE id > 50 ORDER BY id "
     "LIMIT 70) s",
	SUM(120) - SUM(50)},
    {"SELECT sum(id) FROM (SELECT id FROM x WHERE w % 30 = 0 "
     "ORDER BY id DESC LIMIT 4) s",
	180 + 150 + 120 + 90},
    {"SELECT min(id) + max(id) FROM x", 1 + TWINS},
    {"SELECT count(*) FROM (SELECT id, row_number() OVER () n FROM x) s "
     "WHERE id = n",
	TWINS},
    {"SELECT sum(x.w + y.w) FROM x JOIN y USING (id)", 2 * SUM(TWINS)},
    {"SELECT count(*) FROM c WHERE p IN (1, 7, 8, 19) AND v > 100", 100},
    {"SELECT count(*) FROM c WHERE p IN (3, 15) AND e = 4", 2},
    {"SELECT sum(v) FROM (SELECT v FROM c WHERE p = 0 ORDER BY e DESC "
     "LIMIT 2) s",
	2 * ROWS - PARENTS},
    {"SELECT count(*) FROM (SELECT FROM c WHERE p BETWEEN 4 AND 9 "
     "ORDER BY p, e LIMIT 999) s",
	6 * ROWS / PARENTS},
};

static bool
has_shards(const struct client *c)
{
	return c->run->opts.scenario == &scenario_shard_scans;
}

static size_t
count_queries(const struct client *c)
{
	return sizeof queries / sizeof *queries -
	       (has_shards(c) ? 0 : SHARD_QUERIES);
}

static void
pushdown_shape(struct fleet_conf *f)
{
	f->page_bytes = 16;
}

static void
pushdown_setup(struct client *c)
{
	static const char *const objects[] = {
	    "TABLE IF NOT EXISTS p (id int PRIMARY KEY, w int)",
	    "TABLE IF NOT EXISTS c (p int, v int, k int, a int, b int, d int "
	    "DEFAULT 0, "
	    "PRIMARY KEY (p, v)) WITH (distribute_by = 'p')",
	    "INDEX IF NOT EXISTS ck ON c (k)",
	    "INDEX IF NOT EXISTS cv ON c ((v % 3))",
	    "INDEX IF NOT EXISTS ca ON c (a)",
	    "INDEX IF NOT EXISTS cb ON c (b)"};
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof objects / sizeof *objects; i++)
		if (!client_insist(c, &r, "CREATE %s", objects[i]))
			return;
	if (client_insist(c, &r,
		"INSERT INTO p SELECT g - 1, 2 FROM generate_series(1, %u) g "
		"ON CONFLICT DO NOTHING",
		PARENTS))
		client_insist(c, &r,
		    "INSERT INTO c SELECT g %% %u, g, g %% 100, (g <= "
		    "%u)::int, 0 "
		    "FROM generate_series(1, %u) g ON CONFLICT DO NOTHING",
		    PARENTS, FLAGGED, ROWS);
}

static void
check_answer(struct client *c, const struct sim_pg_result *r, size_t i)
{
	uint64_t got = 0;

	if (r->n_rows != 1 || !str_number(sim_pg_value(r, 0, 0), &got) ||
	    got != queries[i].answer)
		run_fail(c->run, "%s returned %" PRIu64 ", not %" PRIu64,
		    queries[i].sql, got, queries[i].answer);
}

static void
run_query(struct client *c)
{
	size_t i = rng_below(&c->rng, count_queries(c));
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", queries[i].sql))
		return;
	client_expect_fair(c, &r);
	if (r.status == SIM_PG_OK)
		check_answer(c, &r, i);
}

static void
move_row(struct client *c)
{
	unsigned v = (unsigned)rng_between(&c->rng, 1, 2 * FLAGGED);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"UPDATE c SET k = %u, a = b, b = a WHERE p = %u AND v = %u",
		(unsigned)rng_below(&c->rng, 100), v % PARENTS, v))
		client_expect_fair(c, &r);
}

/* It keeps the answers only for statements with snapshots. */
static void
transfer(struct client *c)
{
	unsigned v = (unsigned)rng_between(&c->rng, 1, 8 * PARENTS);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"UPDATE c SET d = d + CASE v WHEN %u THEN 1 ELSE -1 END "
		"WHERE p = %u AND v IN (%u, %u)",
		v, v % PARENTS, v, v + PARENTS))
		client_expect_fair(c, &r);
}

/* The row is then both at the nodes and in the write buffer. */
static void
query_after_write(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started,
		"BEGIN; UPDATE c SET k = 0 WHERE p = %u AND v = %u",
		ROWS % PARENTS, ROWS))
		return;
	if (r.status == SIM_PG_OK)
		run_query(c);
	client_query(c, &r, &started, "ROLLBACK");
}

static void
pushdown_work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "CLUSTER", "TABLE c"};

	if (c->index == 1)
		move_somewhere(c, what, 3);
	else if (c->index == 2 && !c->run->fleet->conf.level &&
		 rng_below(&c->rng, 2))
		transfer(c);
	else if (c->index == 2)
		move_row(c);
	else if (c->index == 3 && rng_below(&c->rng, 2))
		query_after_write(c);
	else
		run_query(c);
}

static void
pushdown_check(struct client *c)
{
	struct sim_pg_result r;

	if (!move_ends(c))
		return;
	for (size_t i = 0; i < count_queries(c); i++)
		if (client_insist(c, &r, "%s", queries[i].sql))
			check_answer(c, &r, i);
}

const struct scenario scenario_pushdown = {
    .name = "pushdown",
    .claim = "nodes count each row once, whichever of them computes a page",
    .clients = 5,
    .faults = CHAOS_NODE_KILL | CHAOS_PARTITION,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .shape = pushdown_shape,
    .upgrades = true,
    .setup = pushdown_setup,
    .work = pushdown_work,
    .check = pushdown_check,
};

/* ---- the same on ordered tables ---- */

static void
shard_scans_shape(struct fleet_conf *f)
{
	pushdown_shape(f);
	f->level = 0;
	f->ordered = true;
	f->shard_bytes = 400;
	f->shuffle_shards = true;
}

static void
shard_scans_setup(struct client *c)
{
	struct sim_pg_result r;

	for (const char *name = "xy"; *name; name++)
		if (!client_insist(c, &r,
			"CREATE TABLE IF NOT EXISTS %c (id int PRIMARY KEY, w "
			"int)",
			*name) ||
		    !client_insist(c, &r,
			"INSERT INTO %c SELECT g, g FROM generate_series(1, "
			"%u) g "
			"ON CONFLICT DO NOTHING",
			*name, TWINS))
			return;
	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS c (p int, v int, k int, a int, "
		"b int, d int DEFAULT 0, e int GENERATED ALWAYS AS (v / %u) "
		"STORED, PRIMARY KEY (p, v))",
		PARENTS) &&
	    client_insist(c, &r, "CREATE INDEX IF NOT EXISTS ce ON c (p, e)"))
		pushdown_setup(c);
}

/* Shards stay while their placement moves, so that is rare here. */
static void
shard_scans_work(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (c->index != 1 || !rng_below(&c->rng, 200))
		pushdown_work(c);
	else if (client_query(c, &r, &started, "%s",
		     rng_below(&c->rng, 20) ? "UPDATE y SET w = w + sign(id - "
					      "100) WHERE id IN (9, 190)"
					    : "ANALYZE c"))
		client_expect_fair(c, &r);
}

const struct scenario scenario_shard_scans = {
    .name = "shard_scans",
    .claim = "a scan meets each row once while its shards split and move",
    .clients = 5,
    .faults = CHAOS_NODE_KILL | CHAOS_PARTITION,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .shape = shard_scans_shape,
    .setup = shard_scans_setup,
    .work = shard_scans_work,
    .check = pushdown_check,
};
