/* Clients that never retry hold locks of all modes, while shards split, merge
 * and move, nodes restart, leave and join, and backups and repairs run.
 * regress/cluster/calm.py does the same with real processes. */
#include "cluster/locks.h"
#include "cluster/transfer.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"
#include "storage/node.h"
#include "storage/raft/group.h"
#include "storage/txn/rowlocks.h"

#define SECOND    1000000ull
#define ROWS      12u
#define STRENGTHS (CL_ROW_UPDATE + 1)
#define DELAY_US  (2 * SECOND)
#define POLL_US   (SECOND / 20)
#define FLUSH_US  (SECOND / 50)
#define CHORE_US  (40 * SECOND)
#define REPAIR_US (10 * SECOND)

/* The first clients. The others lock rows. */
enum { OPERATOR = 1, KEEPER, TABLE_LOCKER, OTHER_TABLE_LOCKER, AUDITOR, PAYER };

struct calm {
	uint32_t holders[ROWS][STRENGTHS];
	uint64_t updates, children;
	uint64_t row_released_us[ROWS], table_released_us;
	uint64_t repair_us; /* when the running repair began, or 0 */
	uint32_t stops;
	uint32_t boots; /* of the node that stops */
	bool guarded;   /* a client has locked that table or its row */
};

/* For the operator's statements, which may take any time. */
static const uint64_t untimed = UINT64_MAX / 2;

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = true;
	f->nodes = f->nodes < 4 ? 5 : f->nodes;
	f->slots = f->slots < 8 ? f->slots : 8;
	if (!f->ordered && f->sweep_interval_us % 2)
		merge_shape(f);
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
	    "(1, 0); CREATE TABLE account (LIKE parent INCLUDING ALL) WITH "
	    "(sharding = 'hash'); INSERT INTO account TABLE parent",
	    ROWS - 1);
	if (c->run->fleet->conf.merge_after_us)
		merge_setup(c);
}

/* The time of a statement that may wait for a lock counts from *released_us,
 * the last release of that lock. */
static struct sim_pg_result
must(struct client *c, const uint64_t *released_us, const char *sql)
{
	struct sim_pg_result r = {.message = "not sent"};
	uint64_t begun = sim_now(c->run->sim), sent;

	if (!client_query(c, &r, &sent, "%s", sql) || r.status != SIM_PG_OK)
		run_fail(c->run, "%s: %s %s", sql, r.sqlstate, r.message);
	if (released_us && *released_us > begun)
		begun = *released_us;
	if (sim_now(c->run->sim) > begun + DELAY_US)
		run_fail(c->run, "%s: took %u ms", sql,
		    (unsigned)((sim_now(c->run->sim) - begun) / 1000));
	return r;
}

static void
hold(struct client *c, unsigned k, enum cl_row_lock lock)
{
	struct calm *all = c->run->state;
	uint64_t us;

	for (int other = 0; other < STRENGTHS; other++)
		if (all->holders[k][other] &&
		    cl_row_lock_excludes(lock, (enum cl_row_lock)other))
			run_fail(c->run, "row %u has conflicting holders", k);
	all->holders[k][lock]++;
	/* A waiter's client gives up soon after CHORE_US. */
	us =
	    rng_exp(&c->rng, rng_below(&c->rng, 20) ? SECOND / 10 : 4 * SECOND);
	client_sleep(c, us < CHORE_US ? us : CHORE_US);
	if (lock >= CL_ROW_NO_KEY_UPDATE && rng_below(&c->rng, 3)) {
		must(c, NULL,
		    arena_printf(c->arena,
			"UPDATE parent SET v = v + 1 WHERE k = %u", k));
		all->updates++;
	}
	if (!rng_below(&c->rng, 3)) {
		must(c, NULL,
		    arena_printf(
			c->arena, "INSERT INTO child (k) VALUES (%u)", k));
		all->children++;
	}
	all->holders[k][lock]--;
	all->row_released_us[k] = sim_now(c->run->sim);
}

static void
transact(struct client *c)
{
	static const char *const modes[STRENGTHS] = {
	    "KEY SHARE", "SHARE", "NO KEY UPDATE", "UPDATE"};
	enum cl_row_lock lock = (enum cl_row_lock)rng_below(&c->rng, STRENGTHS);
	unsigned k = (unsigned)rng_below(&c->rng, ROWS);
	const struct calm *all = c->run->state;
	bool waits = rng_below(&c->rng, 2);

	must(c, NULL, "BEGIN");
	if (!rng_below(&c->rng, 8))
		must(c, NULL, "SELECT pg_advisory_xact_lock_shared(1)");
	if (must(c, waits ? &all->row_released_us[k] : NULL,
		arena_printf(c->arena,
		    "SELECT k FROM parent WHERE k = %u FOR %s%s", k,
		    modes[lock], waits ? "" : " SKIP LOCKED"))
		.n_rows)
		hold(c, k, lock);
	must(c, NULL, "COMMIT");
}

static void
lock_table(struct client *c)
{
	static const char *const locks[] = {"BEGIN; LOCK guarded",
	    "BEGIN; LOCK guarded IN EXCLUSIVE MODE",
	    "BEGIN; SELECT FROM guarded FOR UPDATE"};
	struct calm *all = c->run->state;

	must(c, &all->table_released_us, locks[rng_below(&c->rng, 3)]);
	if (all->guarded)
		run_fail(c->run, "a table has conflicting holders");
	all->guarded = true;
	must(c, NULL, "TABLE guarded");
	client_sleep(c, rng_exp(&c->rng, SECOND));
	must(c, NULL, "UPDATE guarded SET v = v + 1");
	all->guarded = false;
	all->table_released_us = sim_now(c->run->sim);
	must(c, NULL, "COMMIT");
}

/* No other client writes the accounts. */
static void
pay(struct client *c)
{
	unsigned k = (unsigned)rng_below(&c->rng, ROWS / 2);

	must(c, NULL,
	    arena_printf(c->arena,
		"UPDATE account SET v = v + 1 WHERE k = %u; "
		"UPDATE account SET v = v - 1 WHERE k = %u",
		k, k + ROWS / 2));
}

static void
audit(struct client *c)
{
	struct sim_pg_result r;

	must(c, NULL,
	    "BEGIN; SELECT pg_advisory_lock(2); DECLARE c CURSOR FOR SELECT 0 "
	    "UNION ALL SELECT sum(a.v) FROM account a JOIN parent USING (k)");
	must(c, NULL, "FETCH c");
	client_sleep(c, rng_exp(&c->rng, SECOND));
	r = must(c, NULL, "FETCH c");
	if (r.n_rows != 1 || !str_eq(r.values[0], STR("0")))
		run_fail(c->run, "a cursor has a wrong total");
	if (!must(c, NULL, "COMMIT; SELECT WHERE pg_advisory_unlock(2)").count)
		run_fail(c->run, "an advisory lock was lost");
}

/* ---- upkeep ---- */

typedef bool condition_fn(struct client *c, const struct fleet_node *n);

static bool
await(struct client *c, condition_fn *holds, const struct fleet_node *n,
    const char *what)
{
	uint64_t until = sim_now(c->run->sim) + CHORE_US;

	while (!holds(c, n)) {
		if (sim_now(c->run->sim) > until) {
			run_fail(
			    c->run, "%s: timed out before %s", n->addr, what);
			return false;
		}
		client_sleep(c, POLL_US);
	}
	return true;
}

static bool
may_stop(struct client *c, const struct fleet_node *n)
{
	return must(c, &untimed,
	    arena_printf(c->arena,
		"SELECT 1 FROM skaidb.maintenance WHERE may_stop AND "
		"address = '%s'",
		n->addr))
	    .n_rows;
}

static bool
has_returned(struct client *c, const struct fleet_node *n)
{
	const struct calm *all = c->run->state;

	return n->ready && sim_host_boots(n->host) > all->boots;
}

static bool
moves_have_ended(struct client *c, const struct fleet_node *n)
{
	const struct cl_object *o;

	(void)c;
	for (size_t at = 0;
	     (o = cl_each(st_node_catalog(n->node), CL_PLACEMENT, &at));)
		if (cl_placement_moves(&o->u.placement) ||
		    cl_transfer_in_progress(&o->u.placement))
			return false;
	return true;
}

/* A repair checks each node that joins before it ends. If the nodes were
 * replaced as fast as it checks them, it would never end. */
static bool
may_replace(struct client *c, const struct fleet_node *n)
{
	const struct calm *all = c->run->state;

	(void)n;
	return !all->repair_us ||
	       sim_now(c->run->sim) < all->repair_us + REPAIR_US;
}

/* Whether one of its groups is between two leaders or two sets of voters. */
static bool
is_changing(const struct st_node *n)
{
	const struct st_group *g;

	for (size_t at = 0; (g = st_group_next(n, &at));)
		if (g->moving || g->drain.phase ||
		    g->state == ST_GROUP_CAMPAIGNING ||
		    (g->gid.placement != CL_PLACEMENT_CATALOG &&
			g->raft->n_members > 3 &&
			g->raft->applied < g->raft->last))
			return true;
	return false;
}

/* The consent to a stop must outlast the moves that begin after it. */
static void
await_bad_moment(struct client *c, const struct fleet_node *n)
{
	for (int ms = 0; ms < 1000 && !is_changing(n->node); ms++)
		client_sleep(c, 1000);
	client_sleep(c, rng_exp(&c->rng, POLL_US));
}

/* A removed node returns with an empty disk, and joins. A restarted one may
 * stay down for longer than any statement may wait. */
static void
operate(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct calm *all = c->run->state;
	struct fleet_node *n = &f->nodes[all->stops % f->conf.nodes];
	bool replaces = all->stops % 3 == 1;

	n->disk.flush_us = rng_below(&c->rng, 2) * rng_below(&c->rng, FLUSH_US);
	if (replaces && !await(c, may_replace, n, "the repair has ended"))
		return;
	if (!await(c, may_stop, n, "it may stop"))
		return;
	if (st_rowlocks_ever_revoked(n->node))
		run_fail(
		    c->run, "%s has missed a renewal or an UNLOCK", n->addr);
	all->boots = sim_host_boots(n->host);
	all->stops++;
	if (replaces) {
		n->wipe = true;
		must(c, &untimed,
		    arena_printf(c->arena, "ALTER CLUSTER REMOVE NODE '%u'",
			st_node_member(n->node)));
	} else {
		await_bad_moment(c, n);
		n->down_us = rng_below(&c->rng, 2) ? DELAY_US : 2 * POLL_US;
		sim_trace(f->sim, "run", "SIGTERM to %s", n->addr);
		fleet_restart_node(n);
	}
	(void)await(c, has_returned, n, "it has returned");
}

static void
keep(struct client *c)
{
	struct backup_job *j = backup_job_start(c, 0);
	struct calm *all = c->run->state;

	if (j && !backup_job_join(c, j))
		run_fail(c->run, "a backup has failed: %s", j->result.message);
	client_sleep(c, rng_exp(&c->rng, 3 * SECOND));
	all->repair_us = sim_now(c->run->sim);
	/* With tiny pages a node takes 20 s, and new ones come in turn. */
	c->patience_us = 2 * CHORE_US;
	must(c, &untimed, "REPAIR CLUSTER");
	c->patience_us = 0;
	all->repair_us = 0;
	if (c->run->fleet->conf.merge_after_us)
		grow_and_shrink(c);
	client_sleep(c, rng_exp(&c->rng, 3 * SECOND));
}

static void
work(struct client *c)
{
	static void (*const roles[])(struct client *) = {[OPERATOR] = operate,
	    [KEEPER] = keep,
	    [TABLE_LOCKER] = lock_table,
	    [OTHER_TABLE_LOCKER] = lock_table,
	    [AUDITOR] = audit,
	    [PAYER] = pay};

	(c->index <= PAYER ? roles[c->index] : transact)(c);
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
	if (!all->stops)
		run_fail(c->run, "no node has stopped");
	(void)await(c, moves_have_ended, c->run->fleet->nodes, "all moves end");
}

const struct scenario scenario_calm = {
    .name = "calm",
    .claim = "clients that hold locks notice none of the cluster's upkeep",
    .clients = 10,
    .faults_not = CHAOS_ALL,
    .think_us = 150000,
    .replication = 3,
    .tombstone_age_us = 60 * SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
