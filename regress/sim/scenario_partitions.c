/* A partitioned table whose partitions are attached and detached while rows are
 * inserted, incremented, moved and read, also into a materialized view.
 *
 * The rows with ids below COUNTERS always exist, and move between the keys. The
 * others are inserted once and stay. Keys without a partition of their own are
 * in the default partition. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define COUNTERS 3u
#define KEYS     4u /* 0 always has a partition; the others come and go */

struct insertion {
	uint64_t id;
	uint64_t ended; /* when it was answered */
	enum sim_pg_status status;
	struct insertion *older;
};

struct partitions {
	struct insertion *insertions;
	/* Increments that were acknowledged, and that may have been applied. */
	uint64_t acked[COUNTERS], possible[COUNTERS];
};

static const char *const definitions[] = {
    "CREATE TABLE IF NOT EXISTS p (id bigint, k int, n bigint, "
    "PRIMARY KEY (id, k)) PARTITION BY LIST (k)",
    "CREATE TABLE IF NOT EXISTS p0 PARTITION OF p FOR VALUES IN (0)",
    "CREATE TABLE IF NOT EXISTS rest PARTITION OF p DEFAULT",
    "INSERT INTO p VALUES (0, 0, 0), (1, 1, 0), (2, 2, 0) "
    "ON CONFLICT DO NOTHING",
    "CREATE MATERIALIZED VIEW IF NOT EXISTS m AS SELECT id FROM p",
    "CREATE UNIQUE INDEX IF NOT EXISTS m_id ON m (id)"};

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct partitions);
	for (size_t i = 0; i < sizeof definitions / sizeof *definitions; i++)
		if (!client_insist(c, &r, "%s", definitions[i]))
			return;
}

static unsigned
any(struct client *c, unsigned n)
{
	return (unsigned)rng_below(&c->rng, n);
}

/* ---- writers ---- */

static void
insert(struct client *c)
{
	struct partitions *p = c->run->state;
	struct insertion *row = NEW(sim_arena(c->run->sim), struct insertion);
	struct sim_pg_result r;
	uint64_t started;

	*row = (struct insertion){.id = COUNTERS + client_value(c),
	    .status = SIM_PG_UNKNOWN,
	    .older = p->insertions};
	p->insertions = row;
	if (!client_query(c, &r, &started,
		"INSERT INTO p VALUES (%" PRIu64 ", %u, 0)", row->id,
		any(c, KEYS))) {
		row->status = SIM_PG_ERROR;
		return;
	}
	/* 23514: the key got its partition while the INSERT waited. */
	if (strcmp(r.sqlstate, "23514") != 0)
		client_expect_fair(c, &r);
	row->status = r.status;
	row->ended = sim_now(c->run->sim);
}

static const char *
increment_sql(struct client *c, unsigned id)
{
	switch (any(c, 4)) {
	case 0:
		return arena_printf(
		    c->arena, "UPDATE p SET n = n + 1 WHERE id = %u", id);
	case 1:
		return arena_printf(c->arena,
		    "MERGE INTO p USING (SELECT %u AS id) s ON p.id = s.id "
		    "WHEN MATCHED THEN UPDATE SET n = n + 1",
		    id);
	case 2:
		return arena_printf(c->arena,
		    "SELECT FROM p WHERE id = %u FOR UPDATE; "
		    "UPDATE p SET n = n + 1, k = %u WHERE id = %u",
		    id, any(c, KEYS), id);
	default:
		return arena_printf(c->arena,
		    "UPDATE p SET n = n + 1, k = %u WHERE id = %u",
		    any(c, KEYS), id);
	}
}

/* An increment that is acknowledged must have found its row, wherever it is. */
static void
increment(struct client *c)
{
	struct partitions *p = c->run->state;
	unsigned id = any(c, COUNTERS);
	struct sim_pg_result r;
	uint64_t started;

	p->possible[id]++;
	if (!client_query(c, &r, &started, "%s", increment_sql(c, id))) {
		p->possible[id]--;
		return;
	}
	p->acked[id] += client_went_well(c, &r);
	p->possible[id] -= r.status == SIM_PG_ERROR;
}

/* ---- readers ---- */

/* `r` has the ids of all rows, as of `started` or later. */
static void
compare(struct client *c, const struct sim_pg_result *r, uint64_t started,
    const char *of)
{
	const struct partitions *p = c->run->state;
	const uint64_t *seen = client_seen(c, r);

	for (uint32_t i = 1; i < r->n_rows; i++)
		if (seen[i] == seen[i - 1])
			run_fail(c->run, "%s has row %" PRIu64 " twice", of,
			    seen[i]);
	for (unsigned id = 0; id < COUNTERS; id++)
		if (!client_saw(seen, r->n_rows, id))
			run_fail(c->run, "%s lacks counter %u", of, id);
	for (const struct insertion *row = p->insertions; row;
	     row = row->older) {
		bool found = client_saw(seen, r->n_rows, row->id);

		if (found ? row->status == SIM_PG_ERROR
			  : row->status == SIM_PG_OK && row->ended < started)
			run_fail(c->run, "%s %s row %" PRIu64, of,
			    found ? "has the refused" : "lacks", row->id);
	}
}

/* The query by keys is pruned, and so misses a row outside its bound. */
static const char *const scans[] = {"SELECT id FROM p",
    "SELECT id FROM p WHERE k = 0 UNION ALL SELECT id FROM p WHERE k = 1 "
    "UNION ALL SELECT id FROM p WHERE k = 2 "
    "UNION ALL SELECT id FROM p WHERE k = 3"};

static void
scan(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", scans[any(c, 2)]) &&
	    client_went_well(c, &r))
		compare(c, &r, started, "the table");
}

static void
refresh(struct client *c)
{
	struct sim_pg_result r;
	uint64_t refreshed, started;

	if (!client_query(c, &r, &refreshed, "REFRESH MATERIALIZED VIEW %s m",
		any(c, 2) ? "CONCURRENTLY" : ""))
		return;
	/* After a failure the view has the rows of some earlier refresh. */
	if (!client_went_well(c, &r))
		refreshed = 0;
	if (client_query(c, &r, &started, "SELECT id FROM m") &&
	    client_went_well(c, &r))
		compare(c, &r, refreshed, "the view");
}

/* ---- schema changes ---- */

/* One transaction gives the key a partition, or takes it away, and moves the
 * key's rows. 23514: a writer has added one to the default partition since. */
static void
repartition(struct client *c)
{
	unsigned k = 1 + any(c, KEYS - 1);
	struct sim_pg_result r;
	uint64_t started;
	bool sent;

	if (!client_query(c, &r, &started,
		"SELECT FROM pg_class WHERE relname = 'p%u'", k) ||
	    !client_went_well(c, &r))
		return;
	if (r.n_rows)
		sent = client_query(c, &r, &started,
		    "ALTER TABLE p DETACH PARTITION p%u; "
		    "INSERT INTO p TABLE p%u; DROP TABLE p%u",
		    k, k, k);
	else
		sent = client_query(c, &r, &started,
		    "CREATE TABLE p%u (LIKE p INCLUDING ALL); "
		    "WITH d AS (DELETE FROM rest WHERE k = %u RETURNING *) "
		    "INSERT INTO p%u TABLE d; "
		    "ALTER TABLE p ATTACH PARTITION p%u FOR VALUES IN (%u)",
		    k, k, k, k, k);
	/* An earlier change whose outcome was unknown may have come between. */
	if (sent && strcmp(r.sqlstate, "23514") != 0 &&
	    strcmp(r.sqlstate, "42P07") != 0 &&
	    strcmp(r.sqlstate, "42P01") != 0)
		client_expect_fair(c, &r);
}

static void
work(struct client *c)
{
	if (c->index == 1) {
		repartition(c);
		client_sleep(c, rng_exp(&c->rng, 300000));
	} else if (c->index == 2 && !any(c, 8)) {
		refresh(c);
	} else if (c->index <= 3) {
		scan(c);
	} else if (any(c, 3)) {
		increment(c);
	} else {
		insert(c);
	}
}

/* ---- the end ---- */

static void
check_counters(struct client *c)
{
	const struct partitions *p = c->run->state;
	struct sim_pg_result r;

	if (!client_insist(
		c, &r, "SELECT n FROM p WHERE id < %u ORDER BY id", COUNTERS))
		return;
	for (uint32_t id = 0; id < COUNTERS && id < r.n_rows; id++) {
		uint64_t n = 0;

		if (!str_number(sim_pg_value(&r, id, 0), &n) ||
		    n < p->acked[id] || n > p->possible[id])
			run_fail(c->run,
			    "counter %u is %" PRIu64 " after %" PRIu64
			    " to %" PRIu64 " increments",
			    id, n, p->acked[id], p->possible[id]);
	}
}

static void
check(struct client *c)
{
	uint64_t started = sim_now(c->run->sim) + 1;
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof scans / sizeof *scans; i++)
		if (client_insist(c, &r, "%s", scans[i]))
			compare(c, &r, started, "the table");
	check_counters(c);
	if (client_insist(c, &r, "REFRESH MATERIALIZED VIEW m") &&
	    client_insist(c, &r, "SELECT id FROM m"))
		compare(c, &r, started, "the view");
}

const struct scenario scenario_partitions = {
    .name = "partitions",
    .claim = "no row is lost, doubled or misplaced while partitions change",
    .clients = 7,
    .faults_not = CHAOS_APART,
    .think_us = 150000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
    .passes_users = true,
};
