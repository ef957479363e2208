/* Self-repair under load. `self_repair` plays scripted outages on six nodes in
 * three zones, and checks each decision. `self_repair_move` declares nodes dead
 * after a second, among random faults, moves and splits. */
#include "regress/sim/scenarios.h"
#include "storage/placement/rounds.h"

#define SECOND   1000000ull
#define POLL_US  50000u
#define NODES    6u
#define ZONES    3u
#define AFTER_S  8u
#define AFTER_US (AFTER_S * SECOND)
#define LIMIT_US (25 * SECOND) /* for a decision that is due, or for moves */
#define NEVER_US (1000 * SECOND)

struct outage {
	struct client *client;
	struct fleet *fleet;
	struct fleet_node *victim, *leader;
	uint32_t member;     /* the victim's */
	unsigned may_die;    /* members, as bits */
	unsigned stays_dead; /* members, as bits */
};

/* The newest catalog of any node. It is valid until the caller waits. */
static const struct cl_catalog *
newest_catalog(const struct fleet *f)
{
	const struct cl_catalog *best = scenario_newest_catalog(f);

	ASSERT(best);
	return best;
}

static unsigned
dead_members(const struct outage *x)
{
	const struct cl_object *o;
	unsigned dead = 0;

	for (size_t at = 0;
	     (o = cl_each(newest_catalog(x->fleet), CL_MEMBER, &at));)
		dead |= (unsigned)o->u.member.dead << o->id;
	return dead;
}

static const struct cl_placement *
placement(const struct outage *x, uint32_t id)
{
	return cl_catalog_placement(newest_catalog(x->fleet), id);
}

static bool
is_dead(const struct outage *x)
{
	return dead_members(x) == x->may_die;
}

static bool
is_rebuilt(const struct outage *x)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(newest_catalog(x->fleet), CL_PLACEMENT, &at)))
		for (uint32_t m = 1; m <= NODES; m++)
			if ((x->may_die >> m & 1) &&
			    cl_placement_has(&o->u.placement, m))
				return false;
	return true;
}

static bool
is_balanced(const struct outage *x)
{
	const struct cl_placement *p = placement(x, CL_PLACEMENT_DEFAULT);

	for (uint32_t m = 1; m <= NODES; m++)
		if (!cl_placement_has(p, m))
			return false;
	return !dead_members(x) && !cl_placement_moves(p) &&
	       fleet_ready(x->fleet);
}

/* The end of the work undoes a script's faults, so its checks end too. */
static bool
is_playing(const struct outage *x)
{
	return x->client->run->phase == RUN_WORK && !x->client->run->n_failures;
}

static void
check_decisions(const struct outage *x)
{
	const struct cl_placement *p = placement(x, CL_PLACEMENT_DEFAULT);
	uint32_t ids[CL_COPIES_MAX];
	struct run *r = x->client->run;

	if (dead_members(x) & ~x->may_die)
		run_fail(r, "a node was wrongly declared dead");
	if (x->stays_dead & ~dead_members(x))
		run_fail(r, "an unstable node was taken back");
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (cl_slot_to(&p->slots[i], ids) != x->fleet->conf.replication)
			run_fail(r, "a repair changed the number of replicas");
}

static void
watch(const struct outage *x, uint64_t us)
{
	for (uint64_t t = 0; t < us && is_playing(x); t += POLL_US) {
		check_decisions(x);
		client_sleep(x->client, POLL_US);
	}
}

static void
expect(const struct outage *x, bool (*met)(const struct outage *x),
    const char *failure)
{
	for (uint64_t t = 0; is_playing(x) && !met(x); t += POLL_US) {
		if (t > LIMIT_US)
			run_fail(x->client->run, "%s", failure);
		watch(x, POLL_US);
	}
}

static void
expect_dead(struct outage *x)
{
	x->may_die |= 1u << x->member;
	expect(x, is_dead, "a node that is down is not declared dead");
}

static void
expect_rebuilt(struct outage *x)
{
	expect_dead(x);
	expect(x, is_rebuilt, "a dead node keeps its replicas");
}

static void
start_all(void *arg)
{
	struct fleet *f = arg;

	for (uint32_t i = 0; i < NODES; i++)
		if (!sim_host_up(f->nodes[i].host))
			sim_boot(f->nodes[i].host);
}

static void
end_faults(struct outage *x)
{
	sim_net_heal(x->fleet->sim);
	fleet_heal(x->fleet);
	sim_at(x->fleet->sim, sim_now(x->fleet->sim), start_all, x->fleet);
}

static void
crash(struct outage *x, struct fleet_node *n)
{
	fleet_crash_node(n, rng_below(&x->client->rng, 2), NEVER_US);
}

/* Blocks one direction between a node and all others but `spared`. */
static void
cut_off(struct outage *x, struct fleet_node *n, const struct fleet_node *spared,
    bool outwards)
{
	for (uint32_t i = 0; i < NODES; i++) {
		struct fleet_node *other = &x->fleet->nodes[i];

		if (other != n && other != spared)
			sim_net_block(outwards ? n->host : other->host,
			    outwards ? other->host : n->host, true);
	}
}

/* ---- the scripts ---- */

static void
leader_fails_too(struct outage *x)
{
	crash(x, x->victim);
	watch(x, AFTER_US);
	x->may_die = 1u << x->member;
	watch(x, rng_below(&x->client->rng, 3 * SECOND));
	fleet_crash_node(x->leader, false, 2 * SECOND);
	expect_rebuilt(x);
}

static void
zone_fails(struct outage *x)
{
	struct fleet_node *second =
	    &x->fleet->nodes[(x->victim->index + ZONES) % NODES];

	x->may_die = 1u << st_node_member(second->node);
	crash(x, second);
	watch(x, rng_below(&x->client->rng, AFTER_US / 2));
	crash(x, x->victim);
	expect_rebuilt(x);
}

static void
one_node_still_reaches_it(struct outage *x)
{
	bool outwards = rng_below(&x->client->rng, 2);
	struct fleet_node *spared = x->fleet->nodes;

	while (spared == x->victim || spared == x->leader)
		spared++;
	cut_off(x, x->victim, spared, outwards);
	watch(x, 2 * AFTER_US);
	cut_off(x, x->victim, NULL, outwards);
	expect_rebuilt(x);
	x->stays_dead = x->may_die;
	watch(x, AFTER_US + 2 * SECOND);
}

static void
maintenance(struct outage *x)
{
	struct sim_pg_result r;

	client_insist(x->client, &r, "ALTER CLUSTER SET (maintenance = on)");
	crash(x, x->victim);
	watch(x, 2 * AFTER_US);
	client_insist(x->client, &r, "ALTER CLUSTER SET (maintenance = off)");
	expect_rebuilt(x);
}

static void
network_fails(struct outage *x)
{
	for (uint32_t i = 0; i < NODES; i++)
		cut_off(x, &x->fleet->nodes[i], NULL, true);
	watch(x, 2 * AFTER_US);
	sim_net_heal(x->fleet->sim);
	cut_off(x, x->victim, NULL, true);
	watch(x, AFTER_US - 2 * SECOND);
	expect_dead(x);
}

static void
node_flaps(struct outage *x)
{
	crash(x, x->victim);
	expect_dead(x);
	x->stays_dead = x->may_die;
	for (int i = 0; i < 3; i++) {
		end_faults(x);
		watch(x, AFTER_US / 2);
		crash(x, x->victim);
		watch(x, 3 * SECOND);
	}
}

static void
disks_are_full(struct outage *x)
{
	for (uint32_t i = 0; i < NODES; i++)
		x->fleet->nodes[i].disk.low_until =
		    sim_now(x->fleet->sim) + NEVER_US;
	crash(x, x->victim);
	expect_dead(x);
	watch(x, AFTER_US);
	if (is_playing(x) &&
	    !cl_placement_has(placement(x, CL_PLACEMENT_DEFAULT), x->member))
		run_fail(x->client->run, "replicas were rebuilt on full disks");
	fleet_heal(x->fleet);
	expect_rebuilt(x);
}

/* One table splits, moves and is adopted. The other gets groups of its own. */
static void
dies_while_tables_move(struct outage *x)
{
	struct client *c = x->client;
	uint32_t first = (uint32_t)rng_between(&c->rng, 1, NODES - 2);
	struct sim_pg_result r;

	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS p (k int PRIMARY KEY) "
	    "WITH (nodes = '%u,%u,%u')",
	    first, first + 1, first + 2);
	client_insist(c, &r,
	    "INSERT INTO p SELECT generate_series(1, 50) "
	    "ON CONFLICT DO NOTHING");
	client_insist(c, &r, "ALTER TABLE p RESET (nodes)");
	client_insist(c, &r, "ALTER TABLE c SET (replication = 4)");
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	crash(x, x->victim);
	expect_rebuilt(x);
	if (client_insist(c, &r, "SELECT k FROM p") && r.n_rows != 50)
		run_fail(c->run, "a table has %u of its 50 rows", r.n_rows);
	if (move_ends(c) &&
	    client_insist(c, &r, "ALTER TABLE c RESET (replication)"))
		(void)move_ends(c);
}

static void
play(struct client *c)
{
	static void (*const scripts[])(struct outage * x) = {leader_fails_too,
	    zone_fails, one_node_still_reaches_it, maintenance, network_fails,
	    node_flaps, disks_are_full, dies_while_tables_move};
	struct outage x = {c, c->run->fleet, .may_die = ~0u};

	client_sleep(c, 2 * SECOND);
	expect(&x, is_balanced, "a node that has returned lacks its share");
	if (!is_playing(&x))
		return;
	for (uint32_t i = 0; i < NODES; i++)
		if (st_leads_catalog(x.fleet->nodes[i].node))
			x.leader = &x.fleet->nodes[i];
	if (!x.leader)
		return;
	x.victim = &x.fleet->nodes[(x.leader->index +
				       rng_between(&c->rng, 1, NODES - 1)) %
				   NODES];
	x.member = st_node_member(x.victim->node);
	x.may_die = 0;
	scripts[(c->run->opts.seed + c->sequence++) %
		(sizeof scripts / sizeof *scripts)](&x);
	end_faults(&x);
}

static void
scripted_shape(struct fleet_conf *f)
{
	f->nodes = NODES;
	f->level = 0;
	f->slots = 8;
	f->min_groups = 1;
	f->split_bytes = 0;
}

static void
scripted_setup(struct client *c)
{
	struct sim_pg_result r;

	for (uint32_t i = 0; i < NODES; i++) {
		c->run->fleet->nodes[i].zone[0] = (char)('a' + i % ZONES);
		fleet_restart_node(&c->run->fleet->nodes[i]);
	}
	while (client_insist(
		   c, &r, "SELECT 1 FROM skaidb.cluster WHERE zone IS NULL") &&
	       r.n_rows)
		client_sleep(c, SECOND);
	takeover_setup(c);
	client_insist(c, &r, "ALTER CLUSTER SET (repair_after = %u)", AFTER_S);
	while (client_insist(c, &r,
		   "SELECT 1 FROM skaidb.survival WHERE survives <> 'zone'") &&
	       r.n_rows)
		client_sleep(c, SECOND);
}

static void
scripted_work(struct client *c)
{
	if (c->index == 1)
		play(c);
	else
		takeover_work(c);
}

static void
check(struct client *c)
{
	uint64_t until = run_now(c->run) + 2 * LIMIT_US;
	struct sim_pg_result r;

	while (client_insist(
		   c, &r, "SELECT 1 FROM skaidb.repairs WHERE state <> 'up'") &&
	       r.n_rows) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "a node that has returned stays dead");
			return;
		}
		client_sleep(c, SECOND);
	}
	if (move_ends(c))
		takeover_check(c);
}

const struct scenario scenario_self_repair = {
    .name = "self_repair",
    .claim = "the replicas of dead nodes are rebuilt, and those of no others",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 100000,
    .replication = 3,
    .shape = scripted_shape,
    .setup = scripted_setup,
    .work = scripted_work,
    .check = check,
};

/* ---- among random faults ---- */

static void
random_shape(struct fleet_conf *f)
{
	f->nodes += f->nodes < NODES;
	f->level = 0;
}

static void
random_setup(struct client *c)
{
	struct sim_pg_result r;

	takeover_setup(c);
	client_insist(c, &r, "ALTER CLUSTER SET (repair_after = '1s')");
}

static void
random_work(struct client *c)
{
	static const char *const tables[] = {"t", "c"};
	static const char *const what[] = {"CLUSTER", "TABLE t", "TABLE c"};
	struct fleet *f = c->run->fleet;

	if (c->index == 1 && c->run->opts.seed % 2) {
		leave_and_return(c, tables, 2);
	} else if (c->index == 1) {
		move_somewhere(c, what, 3);
	} else if (c->index == 2) {
		fleet_crash_node(&f->nodes[rng_below(&c->rng, f->conf.nodes)],
		    rng_below(&c->rng, 2),
		    rng_between(&c->rng, 2 * SECOND, 12 * SECOND));
		client_sleep(c, rng_between(&c->rng, SECOND, 12 * SECOND));
	} else {
		takeover_work(c);
	}
}

const struct scenario scenario_self_repair_move = {
    .name = "self_repair_move",
    .claim = "nodes die and return during moves and splits, and no row is lost",
    .clients = 6,
    .faults = CHAOS_ONE_WAY,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 30000,
    .replication = 3,
    .shape = random_shape,
    .setup = random_setup,
    .work = random_work,
    .check = check,
};
