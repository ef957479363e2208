/* Nodes change their zones, tables their zone options, and whole zones fail,
 * under load and other faults. Afterwards the cluster must have corrected
 * itself, and must serve everything without any one zone. */
#include "cluster/shards.h"
#include "cluster/zones.h"
#include "regress/sim/scenarios.h"
#include "storage/raft/link.h"

#define SECOND      1000000ull
#define NODES       6u
#define CONVERGE_US (60 * SECOND)
#define OUTAGE_US   (6 * SECOND) /* the longest wait after the loss of a zone */
#define STALL_US    (6 * SECOND)
#define EXPOSED_US  (3 * SECOND) /* a moving group may depend on one zone */
#define POLL_US     (SECOND / 10)

/* The zone of each node; '-' is none. */
static const char *const layouts[] = {
    "abcaaa", "abcabc", "aaabbc", "aabbcd", "aab--a", "aaabcd"};

static void
shape(struct fleet_conf *f)
{
	f->nodes = NODES;
	f->level = 0;
	if (f->slots > 8)
		f->slots = 8;
}

static void
set_layout(struct fleet *f, const char *layout)
{
	for (uint32_t i = 0; i < NODES; i++) {
		struct fleet_node *n = &f->nodes[i];
		char zone = (char)(layout[i] == '-' ? 0 : layout[i]);

		if (n->zone[0] == zone)
			continue;
		n->zone[0] = zone;
		if (sim_host_up(n->host))
			fleet_crash_node(n, false, 0);
	}
}

static void
set_random_layout(struct client *c)
{
	set_layout(c->run->fleet,
	    layouts[rng_below(&c->rng, sizeof layouts / sizeof *layouts)]);
}

static void
power_off_zone(struct fleet *f, char zone, uint64_t down_us)
{
	for (struct fleet_node *n = f->nodes; n < f->nodes + NODES; n++)
		if (n->zone[0] == zone && sim_host_up(n->host))
			fleet_crash_node(n, true, down_us);
}

static void
separate(struct sim_host *x, struct sim_host *y)
{
	sim_net_block(x, y, true);
	sim_net_block(y, x, true);
}

static void
cut_off_zone(struct fleet *f, char zone)
{
	for (struct fleet_node *n = f->nodes; n < f->nodes + NODES; n++) {
		if (n->zone[0] != zone)
			continue;
		for (uint32_t i = 0; i < NODES; i++)
			if (f->nodes[i].zone[0] != zone)
				separate(n->host, f->nodes[i].host);
		for (uint32_t i = 0; i < f->conf.gateways; i++)
			separate(n->host, f->gateways[i].host);
	}
}

/* ---- under faults ---- */

static void
alter_table(struct client *c)
{
	static const char *const changes[] = {"SET (zones = ['a'])",
	    "SET (zones = ['b', 'c'])", "SET (leader_zone = 'a')",
	    "SET (leader_zone = 'b')", "SET (replication = 5)",
	    "RESET (zones, leader_zone, replication)", "CANCEL MOVE"};
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "ALTER TABLE c %s",
		changes[rng_below(
		    &c->rng, sizeof changes / sizeof *changes)]) &&
	    !strstr("22023 42704 55000 55006", r.sqlstate))
		client_expect_fair(c, &r);
}

static void
work(struct client *c)
{
	uint64_t action;

	if (c->index != 1) {
		takeover_work(c);
		return;
	}
	client_sleep(c, rng_exp(&c->rng, 2 * SECOND));
	if (c->run->phase != RUN_WORK)
		return;
	action = rng_below(&c->rng, 6);
	if (action == 0 || !c->sequence++)
		set_random_layout(c);
	else if (action == 1)
		power_off_zone(c->run->fleet, "abc"[rng_below(&c->rng, 3)],
		    rng_between(&c->rng, SECOND, 8 * SECOND));
	else
		alter_table(c);
}

/* ---- what the nodes have ---- */

static const struct st_group *
leader_of(const struct fleet *f, uint32_t placement, uint32_t slot)
{
	for (const struct fleet_node *n = f->nodes; n < f->nodes + NODES; n++) {
		const struct st_group *g =
		    n->ready ? st_group_find(n->node, placement, (uint16_t)slot)
			     : NULL;

		if (g && g->state == ST_GROUP_LEADING && st_group_heard(g))
			return g;
	}
	return NULL;
}

static bool
outlasts_zone(const struct st_group *g)
{
	return cl_quorum_outlasts_zone(
	    g->node->catalog.snap, g->raft->members, g->raft->n_members);
}

static const struct cl_placement *
placement_of(const struct fleet *f, const char *table)
{
	const struct st_group *g = leader_of(f, CL_PLACEMENT_CATALOG, 0);
	const struct cl_object *o = g ? cl_find_relation(g->node->catalog.snap,
					    CL_SCHEMA_PUBLIC, str_c(table))
				      : NULL;

	return o ? cl_catalog_placement(
		       g->node->catalog.snap, o->u.table.placement)
		 : NULL;
}

static bool
catalog_is_corrected(const struct fleet *f)
{
	const struct st_group *g = leader_of(f, CL_PLACEMENT_CATALOG, 0);

	if (!g || !fleet_ready(f))
		return false;
	for (const struct fleet_node *n = f->nodes; n < f->nodes + NODES; n++)
		if (!str_eq(str_c(n->zone), cl_find(g->node->catalog.snap,
						CL_MEMBER, n->node->id.member)
						->u.member.zone))
			return false;
	return outlasts_zone(g);
}

/* Table c is in zones a and b, and led from a. */
/* A group without rows of the table gets no request, so it may have no leader.
 */
static bool
has_rows_of(const struct fleet *f, const char *table, uint32_t group)
{
	const struct cl_catalog *c = scenario_newest_catalog(f);
	const struct cl_object *o =
	    cl_find_relation(c, CL_SCHEMA_PUBLIC, str_c(table));
	const struct cl_shards *m = cl_shards_of(c, o->id);

	for (uint32_t i = 0; i < m->n; i++)
		if (m->list[i].group == group)
			return true;
	return !o->u.table.ordered;
}

static bool
options_hold(const struct fleet *f)
{
	const struct cl_placement *p = placement_of(f, "c");

	for (uint32_t slot = 0; p && slot < p->n_slots; slot++) {
		const struct st_group *g = leader_of(f, p->id, slot);

		if (!g && !has_rows_of(f, "c", slot))
			continue;
		if (!g || g->node->conf.zone[0] != 'a')
			return false;
		for (const struct fleet_node *n = f->nodes;
		     n < f->nodes + NODES; n++)
			if (n->ready && n->zone[0] != 'a' &&
			    n->zone[0] != 'b' &&
			    st_group_rank(g, n->node->id.member) <
				g->raft->n_members)
				return false;
	}
	return p != NULL;
}

static bool
await(struct client *c, bool (*met)(const struct fleet *f), const char *claim)
{
	uint64_t until = run_now(c->run) + CONVERGE_US;

	while (!met(c->run->fleet)) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "it never holds that %s", claim);
			return false;
		}
		client_sleep(c, POLL_US);
	}
	return true;
}

/* The catalog leader looks for work once a second. */
static bool
converges(struct client *c)
{
	if (!await(c, catalog_is_corrected, "the catalog outlasts a zone"))
		return false;
	client_sleep(c, 3 * SECOND);
	return move_ends(c);
}

/* ---- without other faults ---- */

static void
check_zone_loss(struct client *c, char zone)
{
	const char *const statements[] = {
	    arena_printf(c->arena,
		"CREATE TABLE IF NOT EXISTS without_%c (k int PRIMARY KEY)",
		zone),
	    arena_printf(c->arena,
		"INSERT INTO without_%c SELECT generate_series(1, 40) "
		"ON CONFLICT DO NOTHING",
		zone),
	    "SELECT count(*) FROM t"};
	struct sim_pg_result r;

	cut_off_zone(c->run->fleet, zone);
	for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
		uint64_t began = run_now(c->run);

		if (!client_insist(c, &r, "%s", statements[i]))
			break;
		if (run_now(c->run) - began > OUTAGE_US)
			run_fail(c->run, "without zone %c this took %u ms: %s",
			    zone, (unsigned)((run_now(c->run) - began) / 1000),
			    statements[i]);
	}
	sim_net_heal(c->run->sim);
	client_sleep(c, OUTAGE_US);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (!c->run->fleet->nodes[0].zone[0])
		set_random_layout(c);
	if (!converges(c) ||
	    !client_insist(c, &r,
		"ALTER TABLE c SET (zones = ['a', 'b'], leader_zone = 'a')") ||
	    !converges(c))
		return;
	takeover_check(c);
	if (!await(c, options_hold, "a table is where its options say"))
		return;
	for (const char *zone = "abc"; *zone && !c->run->n_failures; zone++)
		check_zone_loss(c, *zone);
}

const struct scenario scenario_zones = {
    .name = "zones",
    .claim = "a cluster corrects itself until it can lose any one zone",
    .clients = 4,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 100000,
    .replication = 3,
    .shape = shape,
    .setup = takeover_setup,
    .work = work,
    .check = check,
};

/* ---- the steps of a move ---- */

/* `nodes` has the digits of their indexes in the fleet. */
static const char *
pins(struct client *c, const char *nodes)
{
	struct buf b;

	buf_init(&b, c->arena);
	for (; *nodes; nodes++)
		buf_printf(&b, "%s%u", b.len ? "," : "",
		    c->run->fleet->nodes[*nodes - '0'].node->id.member);
	return buf_cstr(&b);
}

/* Moves a new table from one node of each zone to `targets`, of which `slow`
 * takes long to get its replica. */
static bool
begin_move(struct client *c, char leads, const char *targets, uint32_t slow,
    uint64_t stall_us)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;

	if (!client_insist(c, &r,
		"CREATE TABLE w (k int PRIMARY KEY) "
		"WITH (nodes = '%s', leader_zone = '%c')",
		pins(c, "012"), leads) ||
	    !client_insist(
		c, &r, "INSERT INTO w SELECT generate_series(1, 40)"))
		return false;
	f->nodes[slow].disk.stall_until = sim_now(c->run->sim) + stall_us;
	return client_insist(
	    c, &r, "ALTER TABLE w SET (nodes = '%s')", pins(c, targets));
}

static void
end_move(struct client *c)
{
	struct sim_pg_result r;

	if (move_ends(c))
		(void)client_insist(c, &r, "DROP TABLE w");
}

static void
check_steps(struct client *c, char leads, const char *targets, uint32_t slow)
{
	struct fleet *f = c->run->fleet;
	uint64_t exposed_us = 0;

	if (!begin_move(c, leads, targets, slow, STALL_US))
		return;
	for (uint64_t us = 0; us < STALL_US; us += POLL_US) {
		const struct cl_placement *p = placement_of(f, "w");
		const struct st_group *g = p ? leader_of(f, p->id, 0) : NULL;

		exposed_us += g && !outlasts_zone(g) ? POLL_US : 0;
		client_sleep(c, POLL_US);
	}
	if (exposed_us > EXPOSED_US)
		run_fail(c->run, "a move to %s depended on one zone for %u ms",
		    targets, (unsigned)(exposed_us / 1000));
	end_move(c);
}

/* Node 0 leads, and gives way to node 3 of the same zone. */
static void
check_leaving_leader(struct client *c)
{
	struct fleet *f = c->run->fleet;

	if (!begin_move(c, 'a', "312", 3, SECOND))
		return;
	for (uint64_t us = 0; us < STALL_US; us += POLL_US / 100) {
		const struct cl_placement *p = placement_of(f, "w");
		const struct st_group *g = p ? leader_of(f, p->id, 0) : NULL;

		if (g && g->node == f->nodes[0].node && !outlasts_zone(g)) {
			run_fail(c->run, "a leaving leader exposed its group");
			return;
		}
		client_sleep(c, POLL_US / 100);
	}
	end_move(c);
}

/* Zone a is lost just before its learner would get a vote. A longer stall would
 * make the other learner count as unreachable. */
static void
check_unnoticed_loss(struct client *c)
{
	struct fleet *f = c->run->fleet;
	const struct cl_placement *p;
	uint64_t ready_us;

	if (!begin_move(c, 'b', "01234", 4, 2 * SECOND))
		return;
	ready_us = f->nodes[4].disk.stall_until;
	while (sim_now(c->run->sim) + POLL_US < ready_us)
		client_sleep(c, POLL_US / 10);
	cut_off_zone(f, 'a');
	client_sleep(c, OUTAGE_US);
	p = placement_of(f, "w");
	for (uint16_t slot = 0; p && slot < p->n_slots; slot++) {
		const struct st_group *g =
		    st_group_find(f->nodes[2].node, p->id, slot);

		if (g && st_group_loaded(g) && !outlasts_zone(g) &&
		    st_group_rank(g, f->nodes[3].node->id.member) <
			g->raft->n_members)
			run_fail(c->run, "a node of a lost zone got a vote");
	}
	sim_net_heal(c->run->sim);
	end_move(c);
}

static bool
leaders_are_in_a(const struct fleet *f)
{
	const struct cl_placement *p = placement_of(f, "w");

	for (uint32_t slot = 0; p && slot < p->n_slots; slot++) {
		const struct st_group *g = leader_of(f, p->id, slot);

		if (!g || g->node->conf.zone[0] != 'a')
			return false;
	}
	return p != NULL;
}

/* Gateways still reach the node. */
static void
isolate(struct fleet *f, uint32_t node)
{
	for (uint32_t i = 0; i < NODES; i++)
		if (i != node)
			separate(f->nodes[node].host, f->nodes[i].host);
}

/* The catalog changes while a node is isolated. Scans must pass that node by,
 * and the others must learn of the change, whichever node they were polling. */
static void
check_isolation(struct client *c, uint32_t node)
{
	struct fleet *f = c->run->fleet;
	const struct st_group *g;
	struct sim_pg_result r;
	uint64_t began, version;

	/* A catalog change restarts all polls, so none times out soon. */
	if (!client_insist(c, &r, "COMMENT ON TABLE c IS '%u'", node))
		return;
	client_sleep(c, POLL_US);
	began = run_now(c->run);
	isolate(f, node);
	if (!client_insist(c, &r, "COMMENT ON TABLE t IS '%u'", node))
		return;
	g = leader_of(f, CL_PLACEMENT_CATALOG, 0);
	version = g ? cl_catalog_version(g->node->catalog.snap) : 0;
	do
		client_sleep(c, SECOND / 2);
	while (run_now(c->run) < began + OUTAGE_US);
	for (uint32_t i = 0; i < NODES; i++)
		if (i != node && cl_catalog_version(
				     f->nodes[i].node->catalog.snap) < version)
			run_fail(c->run, "a node's catalog stays behind");
	if (client_insist(c, &r, "SELECT * FROM t") &&
	    run_now(c->run) - began > 2 * OUTAGE_US)
		run_fail(c->run, "a client waited for an isolated node");
	sim_net_heal(c->run->sim);
	client_sleep(c, 2 * SECOND);
}

/* The leader zone keeps the leaders while it has another replica. The table is
 * hashed, so that its scan needs a leader in every group. */
static void
check_failover(struct client *c, uint32_t node)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;

	if (!client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS w (k int PRIMARY KEY) "
		"WITH (replication = 6, leader_zone = 'a', sharding = 'hash')"))
		return;
	isolate(f, node);
	client_sleep(c, 2 * SECOND);
	if (client_insist(c, &r, "SELECT * FROM w"))
		(void)await(c, leaders_are_in_a, "leaders stay in their zone");
	sim_net_heal(c->run->sim);
}

static void
steps_check(struct client *c)
{
	set_layout(c->run->fleet, "abcabc");
	if (!converges(c))
		return;
	for (uint32_t slow = 3; slow <= 4; slow++) {
		check_steps(c, 'a', "234", slow);
		check_steps(c, 'c', slow == 3 ? "243" : "234", slow);
		check_steps(c, 'a', "01234", slow);
	}
	check_leaving_leader(c);
	check_unnoticed_loss(c);
	for (uint32_t i = 0; i < NODES && !c->run->n_failures; i++)
		check_isolation(c, i);
	check_failover(c, 0);
	check_failover(c, 3);
	takeover_check(c);
}

const struct scenario scenario_zone_steps = {
    .name = "zone_steps",
    .claim =
	"a moving group does not wait for a copy with a majority in one zone",
    .clients = 2,
    .faults_not = CHAOS_ALL,
    .think_us = SECOND,
    .replication = 3,
    .shape = shape,
    .setup = takeover_setup,
    .work = takeover_work,
    .check = steps_check,
};
