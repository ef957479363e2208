/* Advisory locks and table locks exclude each other across crashes of leaders
 * and gateways.  A session that answers a statement still holds its locks, so
 * each answer extends the interval for which a client surely held one. */
#include <inttypes.h>

#include "cluster/locks.h"
#include "regress/sim/scenarios.h"
#include "storage/raft/group.h"

#define SECOND 1000000ull
#define KEYS   3 /* the last one stands for LOCK TABLE */
/* A lock is free again after its lease, or a leader's recovery, or both. */
#define FREED_US (2 * CL_LOCK_LEASE_US + 5 * SECOND)

struct hold {
	uint32_t client, key;
	bool shared;
	uint64_t requested, granted; /* as the client saw it */
	uint64_t confirmed;          /* start of the last answered statement */
};

struct holds {
	struct hold *items;
	uint32_t n, cap;
};

static void
advisory_setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct holds);
	(void)client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS t (k bigint PRIMARY KEY)");
}

struct fleet_node *
scenario_lock_manager(struct fleet *f)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct fleet_node *n = &f->nodes[i];
		const struct st_group *g =
		    n->ready && n->node
			? st_group_find(n->node, CL_PLACEMENT_CATALOG, 0)
			: NULL;

		if (g && g->state == ST_GROUP_LEADING)
			return n;
	}
	return NULL;
}

static bool
succeeded(struct client *c, const struct sim_pg_result *r)
{
	if (strcmp(r->sqlstate, ERRCODE_LOCK_NOT_AVAILABLE) != 0)
		client_expect_fair(c, r);
	return r->status == SIM_PG_OK;
}

static const char *
lock_sql(struct client *c, const struct hold *h, bool in_block)
{
	bool nowait = rng_below(&c->rng, 3) == 0;

	if (h->key == KEYS - 1)
		return arena_printf(c->arena, "LOCK t IN %s MODE%s",
		    h->shared ? "SHARE" : "ACCESS EXCLUSIVE",
		    nowait ? " NOWAIT" : "");
	return arena_printf(c->arena, "SELECT pg_%sadvisory_%slock%s(%u)",
	    nowait ? "try_" : "", in_block ? "xact_" : "",
	    h->shared ? "_shared" : "", h->key);
}

static bool
is_refusal(const struct sim_pg_result *r)
{
	return r->n_rows && str_eq(sim_pg_value(r, 0, 0), STR("f"));
}

/* Mostly brief, and sometimes longer than a lease. */
static void
keep(struct client *c, struct hold *h)
{
	uint64_t connection = c->connects;
	bool is_long = rng_below(&c->rng, 12) == 0;
	struct fleet_node *leader = scenario_lock_manager(c->run->fleet);
	struct sim_pg_result r;

	if (is_long && leader && c->run->phase == RUN_WORK &&
	    !c->run->opts.no_faults && rng_below(&c->rng, 4) == 0)
		fleet_crash_node(leader, false, 0);
	for (int i = is_long ? 16 : 1; i > 0; i--) {
		uint64_t sent;

		client_sleep(c, is_long ? SECOND : rng_exp(&c->rng, 30000));
		sent = sim_now(c->run->sim);
		if (!client_in_block(c, connection, &r, "SELECT 1") ||
		    !succeeded(c, &r))
			return;
		h->confirmed = sent;
	}
}

static void
advisory_work(struct client *c)
{
	struct holds *all = c->run->state;
	struct hold h = {.client = c->index,
	    .key = (uint32_t)rng_below(&c->rng, KEYS),
	    .shared = rng_below(&c->rng, 4) == 0};
	bool in_block = h.key == KEYS - 1 || rng_below(&c->rng, 2);
	struct sim_pg_result r;
	uint64_t connection;

	if (rng_below(&c->rng, 8) == 0) {
		if (client_query(c, &r, &h.requested,
			"SET lock_timeout = '2s'; INSERT INTO t VALUES "
			"(%" PRIu64 "); SELECT count(*) FROM t",
			client_value(c)))
			(void)succeeded(c, &r);
		return;
	}
	if (!client_query(c, &r, &h.requested, "SET lock_timeout = '5s'; %s%s",
		in_block ? "BEGIN; " : "", lock_sql(c, &h, in_block)))
		return;
	connection = c->connects;
	h.granted = sim_now(c->run->sim);
	if (succeeded(c, &r) && !is_refusal(&r)) {
		keep(c, &h);
		all->items = arena_more(sim_arena(c->run->sim), all->items,
		    all->n, &all->cap, sizeof h);
		all->items[all->n++] = h;
	}
	if (rng_below(&c->rng, 10) == 0 ||
	    !client_in_block(c, connection, &r,
		in_block ? "ROLLBACK" : "SELECT pg_advisory_unlock_all()") ||
	    r.status != SIM_PG_OK)
		client_leave(c);
}

/* Did b get the lock while a surely held it? */
static bool
intrudes(const struct hold *a, const struct hold *b)
{
	if (a->key != b->key || a->client == b->client ||
	    (a->shared && b->shared) || b->granted >= a->confirmed)
		return false;
	return b->requested > a->granted ||
	       (b->confirmed && b->granted >= a->granted);
}

static void
check_exclusion(struct run *run)
{
	const struct holds *all = run->state;

	for (uint32_t i = 0; i < all->n; i++)
		for (uint32_t k = 0; k < all->n; k++) {
			const struct hold *a = &all->items[i];
			const struct hold *b = &all->items[k];

			if (intrudes(a, b))
				run_fail(run,
				    "client %u got lock %u at %" PRIu64
				    ", which client %u held from %" PRIu64
				    " to %" PRIu64,
				    b->client, b->key, b->granted, a->client,
				    a->granted, a->confirmed);
		}
}

/* Without other faults, a holder outlives the leader and keeps its lock. */
static void
check_survival(struct client *c)
{
	struct fleet_node *leader = scenario_lock_manager(c->run->fleet);
	struct sim_pg *holder = c->pg;
	struct sim_pg_result r;

	if (!leader || c->run->fleet->disks_lost)
		return;
	fleet_crash_node(leader, false, SECOND);
	c->pg = NULL;
	if (client_insist(c, &r, "SELECT pg_try_advisory_lock(0)") &&
	    !is_refusal(&r))
		run_fail(c->run, "a lock was lost with the catalog leader");
	client_leave(c);
	c->pg = holder;
	client_sleep(c, CL_LOCK_LEASE_US);
	if (!client_in_block(c, c->connects, &r, "SELECT 1") ||
	    r.status != SIM_PG_OK)
		run_fail(c->run, "a holder did not survive the catalog leader");
}

/* The holder's gateway is cut off from the nodes.  By the time that another
 * session gets the locks, the holder's session must have ended. */
static void
check_isolation(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg *holder = c->pg;
	struct sim_pg_result r;

	for (uint32_t i = 0; i < f->conf.nodes; i++)
		sim_net_block(
		    f->gateways[c->gateway].host, f->nodes[i].host, true);
	c->by_gateway = (c->gateway + 1) % f->conf.gateways + 1;
	c->pg = NULL;
	if (client_insist(c, &r, "SELECT pg_advisory_xact_lock(0)")) {
		sim_pg_query(holder, c->arena, world_mono_us(c->world) + SECOND,
		    &r, "SELECT 1");
		if (r.status == SIM_PG_OK)
			run_fail(c->run, "a session outlived its lock");
	}
	sim_pg_close(holder);
	sim_net_heal(c->run->sim);
}

static void
advisory_check(struct client *c)
{
	static const char *const lock_all =
	    "SELECT pg_advisory_lock(0), pg_advisory_lock(1); LOCK t";
	struct sim_pg_result r;
	uint64_t crashed;
	uint32_t gateway;

	check_exclusion(c->run);
	if (!client_insist(c, &r, "%s", lock_all))
		return;
	gateway = c->gateway;
	check_survival(c);
	fleet_crash_gateway(&c->run->fleet->gateways[gateway], true, SECOND);
	crashed = sim_now(c->run->sim);
	client_leave(c);
	if (client_insist(c, &r, "%s", lock_all) &&
	    sim_now(c->run->sim) > crashed + FREED_US)
		run_fail(c->run, "the locks of a dead gateway stayed too long");
	if (c->pg && c->run->fleet->conf.gateways > 1)
		check_isolation(c);
}

const struct scenario scenario_advisory = {
    .name = "advisory",
    .claim = "an advisory or table lock has no two conflicting holders",
    .clients = 6,
    .faults = CHAOS_GATEWAY_KILL | CHAOS_PARTITION,
    .faults_not = CHAOS_APART,
    .think_us = 100000,
    .upgrades = true,
    .setup = advisory_setup,
    .work = advisory_work,
    .check = advisory_check,
};
