/* Single-row writers run beside a bulk UPDATE, whose locks are escalated, and
 * beside schema changes that let writers go on. Some blocks turn a passive hold
 * into one that stops writers, and add a check. */
#include "regress/sim/scenarios.h"

#define ROWS 24u

struct online {
	unsigned acknowledged, sent; /* increments of `single` */
	unsigned
	    forbidden; /* the value of `mark` that the next check excludes */
	unsigned *checked; /* such values whose check has committed */
	uint32_t n_checked, cap;
};

static void
shape(struct fleet_conf *f)
{
	f->row_locks_max = 2;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct online);
	client_insist(
	    c, &r, "CREATE TABLE t (k int PRIMARY KEY, bulk int, single int)");
	client_insist(c, &r, "CREATE TABLE marks (mark int)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT generate_series(1, %u), 0, 0 ON CONFLICT DO "
	    "NOTHING",
	    ROWS);
}

/* A row, a check or a unique index may be refused. A delayed DROP INDEX may end
 * a build, and a delayed build may stop a REINDEX. */
static bool
succeeded(struct client *c, const struct sim_pg_result *r)
{
	return strcmp(r->sqlstate, "23514") != 0 &&
	       strcmp(r->sqlstate, "23505") != 0 &&
	       strcmp(r->sqlstate, "55006") != 0 &&
	       strcmp(r->sqlstate, "42704") != 0 && client_went_well(c, r);
}

static bool
run_one(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	return client_query(c, &r, &started, "%s", sql) && succeeded(c, &r);
}

/* `steps` ends with NULL. Returns whether all of them succeeded. */
static bool
run_block(struct client *c, const char *begin, const char *const *steps)
{
	bool fine = run_one(c, begin);
	uint64_t connection = c->connects;
	struct sim_pg_result r;

	for (; fine && *steps; steps++) {
		fine = client_in_block(c, connection, &r, *steps) &&
		       succeeded(c, &r);
		client_sleep(c, rng_exp(&c->rng, 20000));
	}
	if (!fine)
		client_leave(c);
	return fine;
}

static void
add_check(struct client *c, struct online *s)
{
	unsigned value = ++s->forbidden;
	const char *const steps[] = {"COMMENT ON TABLE t IS 'x'",
	    "GRANT SELECT ON marks TO PUBLIC", "SAVEPOINT s",
	    "ALTER TABLE marks ALTER mark SET DEFAULT 0", "ROLLBACK TO s",
	    arena_printf(
		c->arena, "ALTER TABLE marks ADD CHECK (mark <> %u)", value),
	    "COMMIT", NULL};

	if (!run_block(c, "BEGIN", steps))
		return;
	s->checked = arena_more(sim_arena(c->run->sim), s->checked,
	    s->n_checked, &s->cap, sizeof value);
	s->checked[s->n_checked++] = value;
}

static void
work(struct client *c)
{
	static const char *const bulk[] = {
	    "UPDATE t SET bulk = bulk + 1 WHERE k % 2 = 0", "SAVEPOINT s",
	    "UPDATE t SET bulk = -k", "ROLLBACK TO s",
	    "UPDATE t SET bulk = bulk + 1 WHERE k % 2 = 1", "COMMIT", NULL};
	static const char *const mark[] = {
	    "INSERT INTO marks VALUES (0)", "COMMIT", NULL};
	static const char *const indexing[] = {
	    "CREATE INDEX CONCURRENTLY IF NOT EXISTS i ON t (single)",
	    "CREATE INDEX CONCURRENTLY IF NOT EXISTS j ON marks (mark)",
	    "DROP INDEX CONCURRENTLY IF EXISTS i",
	    "DROP INDEX CONCURRENTLY IF EXISTS j",
	    "REINDEX TABLE CONCURRENTLY t",
	    "CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS u ON t (k, single)",
	    "CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS fails ON t ((k / "
	    "2))"};
	struct online *s = c->run->state;

	if (c->index == 1) {
		(void)run_block(c, "BEGIN", bulk);
	} else if (c->index == 2 && rng_below(&c->rng, 2)) {
		add_check(c, s);
	} else if (c->index == 2) {
		(void)run_one(c, indexing[rng_below(&c->rng,
				     sizeof indexing / sizeof *indexing)]);
	} else if (c->index == 3) {
		(void)run_one(
		    c, arena_printf(c->arena, "INSERT INTO marks VALUES (%u)",
			   rng_below(&c->rng, 3) ? 0 : s->forbidden));
	} else if (!rng_below(&c->rng, 4)) {
		(void)run_block(c, "BEGIN ATOMIC", mark);
	} else {
		s->sent++;
		if (run_one(
			c, arena_printf(c->arena,
			       "UPDATE t SET single = single + 1 WHERE k = %u",
			       1 + (unsigned)rng_below(&c->rng, ROWS))))
			s->acknowledged++;
	}
}

static void
check(struct client *c)
{
	const struct online *s = c->run->state;
	struct sim_pg_result r;

	client_insist(c, &r,
	    "SELECT 1 FROM t WHERE single >= 0 HAVING count(*) = %u AND "
	    "min(bulk) = max(bulk) AND sum(single) BETWEEN %u AND %u",
	    ROWS, s->acknowledged, s->sent);
	if (r.n_rows != 1)
		run_fail(c->run, "an update is lost or partly applied");
	for (uint32_t i = 0; i < s->n_checked; i++) {
		client_insist(c, &r, "SELECT 1 FROM marks WHERE mark = %u",
		    s->checked[i]);
		if (r.n_rows)
			run_fail(
			    c->run, "a row violates check %u", s->checked[i]);
	}
}

const struct scenario scenario_online = {
    .name = "online",
    .claim =
	"writers lose nothing beside bulk updates and online schema changes",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 60000,
    .shape = shape,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
