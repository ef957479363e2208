/* Clients that never retry hold locks of all modes while shards move and nodes
 * restart in turn. regress/cluster/calm.py does the same with real processes.
 */
#include "regress/sim/scenarios.h"
#include "storage/raft/group.h"
#include "storage/txn/rowlocks.h"

#define SECOND    1000000ull
#define ROWS      12u
#define STRENGTHS (CL_ROW_UPDATE + 1)
#define DELAY_US  (2 * SECOND)

struct calm {
	uint32_t holders[ROWS][STRENGTHS];
	uint64_t updates, children;
	uint32_t restarts;
	bool guarded; /* a client has locked that table or its row */
};

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = true;
	f->nodes = f->nodes < 4 ? 4 : f->nodes;
	f->history_grace_us = 60 * SECOND;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct calm);
	(void)client_insist(c, &r,
	    "CREATE TABLE parent (k int PRIMARY KEY, v int, pad text); "
	    "CREATE TABLE child (id uuid PRIMARY KEY DEFAULT "
	    "gen_random_uuid(), k int REFERENCES parent); INSERT INTO parent "
	    "SELECT generate_series(0, %u), 0, repeat('x', 100); CREATE TABLE "
	    "guarded (k int PRIMARY KEY, v int); INSERT INTO guarded VALUES "
	    "(1, 0)",
	    ROWS - 1);
}

/* Returns the number of rows. A statement that `waits` for locks is not timed.
 */
static uint32_t
must(struct client *c, bool waits, const char *sql)
{
	struct sim_pg_result r = {.message = "not sent"};
	uint64_t begun = sim_now(c->run->sim), sent;

	if (!client_query(c, &r, &sent, "%s", sql) || r.status != SIM_PG_OK)
		run_fail(c->run, "%s: %s %s", sql, r.sqlstate, r.message);
	else if (!waits && sim_now(c->run->sim) > begun + DELAY_US)
		run_fail(c->run, "%s: took %u ms", sql,
		    (unsigned)((sim_now(c->run->sim) - begun) / 1000));
	return r.n_rows;
}

static void
hold(struct client *c, unsigned k, enum cl_row_lock lock)
{
	struct calm *all = c->run->state;

	for (int other = 0; other < STRENGTHS; other++)
		if (all->holders[k][other] &&
		    cl_row_lock_excludes(lock, (enum cl_row_lock)other))
			run_fail(c->run, "row %u has conflicting holders", k);
	all->holders[k][lock]++;
	client_sleep(c, rng_exp(&c->rng,
			    rng_below(&c->rng, 20) ? SECOND / 10 : 4 * SECOND));
	if (lock >= CL_ROW_NO_KEY_UPDATE && rng_below(&c->rng, 3)) {
		must(c, false,
		    arena_printf(c->arena,
			"UPDATE parent SET v = v + 1 WHERE k = %u", k));
		all->updates++;
	}
	if (!rng_below(&c->rng, 3)) {
		must(c, false,
		    arena_printf(
			c->arena, "INSERT INTO child (k) VALUES (%u)", k));
		all->children++;
	}
	all->holders[k][lock]--;
}

static void
transact(struct client *c)
{
	static const char *const modes[STRENGTHS] = {
	    "KEY SHARE", "SHARE", "NO KEY UPDATE", "UPDATE"};
	enum cl_row_lock lock = (enum cl_row_lock)rng_below(&c->rng, STRENGTHS);
	unsigned k = (unsigned)rng_below(&c->rng, ROWS);
	bool waits = rng_below(&c->rng, 2);

	must(c, false, "BEGIN");
	if (!rng_below(&c->rng, 8))
		must(c, false, "SELECT pg_advisory_xact_lock_shared(1)");
	if (must(c, waits,
		arena_printf(c->arena,
		    "SELECT k FROM parent WHERE k = %u FOR %s%s", k,
		    modes[lock], waits ? "" : " SKIP LOCKED")))
		hold(c, k, lock);
	must(c, false, "COMMIT");
}

static void
lock_table(struct client *c)
{
	static const char *const locks[] = {"BEGIN; LOCK guarded",
	    "BEGIN; LOCK guarded IN EXCLUSIVE MODE",
	    "BEGIN; SELECT FROM guarded FOR UPDATE"};
	struct calm *all = c->run->state;

	must(c, true, locks[rng_below(&c->rng, 3)]);
	if (all->guarded)
		run_fail(c->run, "a table has conflicting holders");
	all->guarded = true;
	must(c, false, "TABLE guarded");
	client_sleep(c, rng_exp(&c->rng, SECOND));
	must(c, false, "UPDATE guarded SET v = v + 1");
	all->guarded = false;
	must(c, false, "COMMIT");
}

/* Whether each group can do without any one node. */
static bool
may_restart(const struct fleet *f)
{
	if (!fleet_ready(f) || !fleet_catalog_is_grown(f))
		return false;
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		const struct st_node *n = f->nodes[i].node;
		const struct st_group *g;
		size_t at = 0;

		if (n->state != ST_NODE_SERVING ||
		    world_mono_us(n->world) < n->vote_after_us)
			return false;
		while ((g = st_group_next(n, &at)))
			if (st_group_loaded(g) && !st_group_complete(g) &&
			    st_group_rank(g, n->id.member) < g->n_members)
				return false;
	}
	return true;
}

static void
work(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct calm *all = c->run->state;

	if (c->index) {
		(c->index < 3 ? lock_table : transact)(c);
		return;
	}
	client_sleep(c, SECOND + rng_exp(&c->rng, 2 * SECOND));
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (f->nodes[i].ready &&
		    st_rowlocks_ever_revoked(f->nodes[i].node))
			run_fail(c->run,
			    "node %u has missed a renewal or an UNLOCK", i + 1);
	if (may_restart(f))
		fleet_restart_node(&f->nodes[all->restarts++ % f->conf.nodes]);
}

static void
check(struct client *c)
{
	const struct calm *all = c->run->state;
	uint64_t updates, children;
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT sum(v), (SELECT count(*) FROM child) FROM parent") &&
	    !(str_number(sim_pg_value(&r, 0, 0), &updates) &&
		str_number(sim_pg_value(&r, 0, 1), &children) &&
		updates == all->updates && children == all->children))
		run_fail(c->run, "the totals differ from what was committed");
}

const struct scenario scenario_calm = {
    .name = "calm",
    .claim = "clients that hold locks notice no move and no restart",
    .clients = 8,
    .faults_not = CHAOS_ALL,
    .think_us = 50000,
    .replication = 3,
    .tombstone_age_us = 60 * SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
