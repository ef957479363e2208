/* One machine at a time is half dead, for longer than any client may wait. The
 * checks apply while the fault lasts: every statement succeeds in time, a sick
 * node leads nothing, and SHOW CLUSTER names the cause. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/member/readiness.h"
#include "storage/raft/group.h"
#include "storage/repair/resync.h"

#define MS       1000ull
#define SECOND   1000000ull
#define LIMIT_US (10 * SECOND)
#define ROWS     24u

struct sick {
	uint64_t added; /* to the sum of n, by acknowledged statements */
	uint64_t inserted;
	uint64_t worst_us;
	const char *fault; /* the latest */
	uint32_t n_faults;
	bool paused;      /* the clients begin no statement */
	uint32_t working; /* clients in a statement */
	uint32_t crowd;   /* further clients that overload a node */
	uint64_t crowd_until;
	uint64_t quorum_by_us; /* until then, a group may have no quorum */
};

static struct sick *
sick_of(const struct client *c)
{
	if (!c->run->state)
		c->run->state = NEW(sim_arena(c->run->sim), struct sick);
	return c->run->state;
}

/* The limit is promised for the default timers. */
static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->leader_lease_us = 600 * MS;
	f->beat_us = 100 * MS;
	f->history_grace_us = 20 * SECOND;
	f->transactions = true;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	sick_of(c)->fault = "no fault";
	(void)client_insist(c, &r,
	    "CREATE TABLE s (k bigint PRIMARY KEY, n bigint, pad text); "
	    "CREATE TABLE added (id bigserial PRIMARY KEY, u bigint UNIQUE); "
	    "INSERT INTO s SELECT k, 0 FROM generate_series(0, %u) k",
	    ROWS - 1);
}

/* ---- the clients ---- */

/* A failed leader loses row locks, so a transaction may have to be retried.
 * The time for that counts. */
static bool
serve(struct client *c, const char *sql)
{
	struct sick *s = sick_of(c);
	uint64_t begun = sim_now(c->run->sim), started, took;
	struct sim_pg_result r;
	bool sent;

	do {
		sent = client_query(c, &r, &started, "%s", sql);
		took = sim_now(c->run->sim) - begun;
	} while (sent && r.status == SIM_PG_ERROR && took <= LIMIT_US &&
		 (!strcmp(r.sqlstate, ERRCODE_SERIALIZATION_FAILURE) ||
		     !strcmp(r.sqlstate, "40P01") ||
		     (sim_now(c->run->sim) < s->quorum_by_us &&
			 !strcmp(r.sqlstate, ERRCODE_CANNOT_CONNECT_NOW))));
	if (took > s->worst_us)
		s->worst_us = took;
	if (sent && r.status == SIM_PG_OK && took <= LIMIT_US)
		return true;
	run_fail(c->run, "%s: %s took %.1f s: %s", s->fault, sql,
	    (double)took / SECOND,
	    !sent                   ? "no connection"
	    : r.status == SIM_PG_OK ? "too long"
				    : r.message);
	return sent && r.status == SIM_PG_OK;
}

static void
administer(struct client *c)
{
	static const char *const steps[] = {
	    "CREATE TABLE scratch (k bigint PRIMARY KEY, v bigint)",
	    "INSERT INTO scratch SELECT k, k FROM generate_series(1, 9) k",
	    "CREATE INDEX ON scratch (v)",
	    "SELECT k FROM scratch WHERE v = 3",
	    "LOCK scratch; SELECT pg_advisory_xact_lock(1)",
	    "ALTER TABLE scratch ADD w int",
	    "ANALYZE scratch",
	    "TRUNCATE scratch",
	    "DROP TABLE scratch",
	};

	client_leave(c);
	serve(c, steps[c->sequence++ % (sizeof steps / sizeof *steps)]);
	client_sleep(c, 300 * MS);
}

static void
use(struct client *c)
{
	struct sick *s = sick_of(c);
	unsigned k = (unsigned)rng_below(&c->rng, ROWS - 1);
	const char *add = "UPDATE s SET n = n + 1 WHERE k";

	switch (rng_below(&c->rng, 6)) {
	case 4: /* larger than a packet */
		serve(c, arena_printf(c->arena,
			     "UPDATE s SET pad = (SELECT "
			     "string_agg(md5(g::text), '') "
			     "FROM generate_series(1, 60) g) WHERE k = %u",
			     k % 2));
		break;
	case 0:
		if (serve(c, arena_printf(c->arena, "%s = %u", add, k)))
			s->added++;
		break;
	case 1:
		if (serve(c, arena_printf(c->arena, "%s = %u; %s = %u", add, k,
				 add, k + 1)))
			s->added += 2;
		break;
	case 2:
		if (serve(c, arena_printf(c->arena,
				 "INSERT INTO added (u) VALUES (%" PRIu64 ")",
				 client_value(c))))
			s->inserted++;
		break;
	case 3:
		serve(c, "SELECT sum(n) FROM s");
		break;
	default:
		serve(c,
		    arena_printf(c->arena, "SELECT n FROM s WHERE k = %u", k));
	}
}

/* ---- the faults ---- */

static struct fleet_node *
node_after(const struct fleet_node *n)
{
	return &n->fleet->nodes[(n->index + 1) % n->fleet->conf.nodes];
}

static void
expect_problem(struct client *c, const struct fleet_node *n, const char *cause)
{
	struct sim_pg_result r;

	if (c->run->phase == RUN_WORK &&
	    client_insist(c, &r,
		"SELECT coalesce(problem, 'none') FROM skaidb.cluster "
		"WHERE address = '%s'",
		n->addr) &&
	    c->run->phase == RUN_WORK &&
	    !strstr(arena_cstr(c->arena, sim_pg_value(&r, 0, 0)), cause))
		run_fail(c->run, "%s: the problem shown for %s is %.*s",
		    sick_of(c)->fault, n->addr,
		    STR_FMT(sim_pg_value(&r, 0, 0)));
}

static void
heal(struct client *c)
{
	sim_net_heal(c->run->sim);
	fleet_heal(c->run->fleet);
}

/* The node must give its groups up, and not get them back at once. */
static void
endure_sickness(struct client *c, struct fleet_node *n, const char *cause)
{
	sick_of(c)->fault = cause;
	client_sleep(c, LIMIT_US + 4 * SECOND);
	expect_problem(c, n, cause);
	if (c->run->phase == RUN_WORK && n->node->n_leading)
		run_fail(c->run, "%s: %s still leads", cause, n->addr);
	if (n->disk.stall_until > sim_now(c->run->sim))
		client_sleep(c, n->disk.stall_until - sim_now(c->run->sim));
	heal(c);
	client_sleep(c, 8 * SECOND);
	expect_problem(c, n, "recovering");
}

static void
stalled_disk(struct client *c, struct fleet_node *n)
{
	n->disk.stall_until = sim_now(c->run->sim) + LIMIT_US + 7 * SECOND;
	endure_sickness(c, n, "disk stalled");
}

static void
slow_disk(struct client *c, struct fleet_node *n)
{
	n->disk.flush_us = rng_between(&c->rng, 320 * MS, 1400 * MS);
	/* A write that queues behind three such flushes counts as stalled. */
	endure_sickness(
	    c, n, n->disk.flush_us < 700 * MS ? "disk slow" : "disk s");
}

static void
full_disk(struct client *c, struct fleet_node *n)
{
	n->disk.low_until = UINT64_MAX;
	n->disk.full_until = rng_below(&c->rng, 2) ? UINT64_MAX : 0;
	endure_sickness(c, n, "disk full");
}

static void
expect_value(struct client *c, const char *sql, const char *value)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql) || r.status != SIM_PG_OK)
		run_fail(c->run, "%s failed: %s", sql, r.message);
	else if (!str_eq(sim_pg_value(&r, 0, 0), str_c(value)))
		run_fail(c->run, "%s returned %.*s", sql,
		    STR_FMT(sim_pg_value(&r, 0, 0)));
}

/* The node discards the versions that a snapshot needs, and then leads again.
 */
static void
full_disk_under_snapshot(struct client *c, struct fleet_node *n)
{
	struct client writer = *c;

	writer.pg = NULL;
	serve(c, "CREATE TABLE past (k int PRIMARY KEY, v int); CREATE INDEX "
		 "ON past (v); "
		 "INSERT INTO past SELECT k, k FROM generate_series(1, 20) k");
	serve(c, "BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL "
		 "enable_seqscan = off; "
		 "SELECT v FROM past WHERE k = 1");
	serve(&writer, "UPDATE past SET v = 0");
	n->disk.low_until = UINT64_MAX;
	client_sleep(c, 3 * LIMIT_US);
	heal(c);
	client_sleep(c, 2 * LIMIT_US);
	expect_value(c, "SELECT v FROM past WHERE k = 7", "7");
	expect_value(c, "SELECT sum(v) FROM past", "210");
	expect_value(c, "SELECT sum(k) FROM past WHERE v > 18", "39");
	serve(c, "COMMIT; DROP TABLE past");
	client_leave(&writer);
}

static void
pause_clients(struct client *c)
{
	sick_of(c)->paused = true;
	while (sick_of(c)->working)
		client_sleep(c, 10 * MS);
}

static void
expect_no_step_down(struct client *c, struct fleet_node *n)
{
	uint32_t leading = n->node->n_leading;

	for (int i = 0; i < 100 && c->run->phase == RUN_WORK; i++) {
		if (n->node->n_leading < leading) {
			run_fail(c->run, "%s: %s gave up a group",
			    sick_of(c)->fault, n->addr);
			return;
		}
		client_sleep(c, 100 * MS);
	}
}

/* A change of leader would gain nothing if all disks are about as slow, or all
 * are full. */
static void
all_disks(struct client *c, struct fleet_node *n)
{
	struct fleet *f = n->fleet;
	bool full = rng_below(&c->rng, 2);

	/* Later, groups also return to nodes that have recovered. */
	if (sick_of(c)->n_faults > 1)
		return;
	sick_of(c)->fault = full ? "all disks full" : "all disks slow";
	pause_clients(c);
	client_sleep(c, 25 * SECOND);
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		f->nodes[i].disk.low_until =
		    full && i != n->index ? UINT64_MAX : 0;
		f->nodes[i].disk.flush_us = full ? 0 : 230 * MS;
	}
	client_sleep(c, 3 * SECOND);
	n->disk.low_until = full ? UINT64_MAX : 0;
	n->disk.flush_us = full ? 0 : 350 * MS;
	expect_no_step_down(c, n);
	serve(c, "SELECT sum(n) FROM s");
	heal(c);
	client_sleep(c, 2 * SECOND);
	sick_of(c)->paused = false;
}

static void
block_port(struct fleet_node *n, enum sim_firewall how)
{
	struct fleet *f = n->fleet;

	for (uint32_t i = 0; i < f->conf.nodes; i++)
		sim_net_firewall(f->nodes[i].host, n->host, how);
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		sim_net_firewall(
		    f->gateways[i].host, n->host, SIM_FIREWALL_ALL);
}

static void
blocked_port(struct client *c, struct fleet_node *n)
{
	block_port(n, SIM_FIREWALL_ALL);
	endure_sickness(c, n, "incoming connections blocked");
}

/* The nodes' old connections survive, but the gateways have lost theirs. */
static void
no_new_connections(struct client *c, struct fleet_node *n)
{
	sick_of(c)->fault = "no new connections";
	block_port(n, SIM_FIREWALL_NEW);
	client_sleep(c, LIMIT_US + 4 * SECOND);
	heal(c);
	client_sleep(c, 10 * SECOND);
}

static void
blocked_outbound(struct client *c, struct fleet_node *n)
{
	for (uint32_t i = 0; i < n->fleet->conf.nodes; i++)
		sim_net_firewall(
		    n->host, n->fleet->nodes[i].host, SIM_FIREWALL_ALL);
	endure_sickness(c, n, "outgoing connections blocked");
}

static void
endure_cut(struct client *c, struct fleet_node *n, const char *cause)
{
	sick_of(c)->fault = cause;
	client_sleep(c, LIMIT_US + 4 * SECOND);
	expect_problem(c, n, cause);
	heal(c);
	client_sleep(c, rng_between(&c->rng, SECOND, 15 * SECOND));
}

static void
cut_link(struct client *c, struct fleet_node *n)
{
	if (rng_below(&c->rng, 2))
		sim_net_firewall(
		    node_after(n)->host, n->host, SIM_FIREWALL_ALL);
	else
		sim_net_block(node_after(n)->host, n->host, true);
	endure_cut(c, n, "no link from skai");
}

static void
gateways_miss_node(struct client *c, struct fleet_node *n)
{
	for (uint32_t i = 0; i < n->fleet->conf.gateways; i++)
		sim_net_block(n->fleet->gateways[i].host, n->host, true);
	endure_cut(c, n, "no link from this gateway");
}

/* ---- faults that only the progress shows ---- */

/* Sleeps, while the node gets a processor for 1 ms after each `gap_us`. */
static void
sleep_starving(
    struct client *c, struct fleet_node *n, uint64_t us, uint64_t gap_us)
{
	uint64_t until = sim_now(c->run->sim) + us;

	while (sim_now(c->run->sim) < until && c->run->phase == RUN_WORK) {
		if (gap_us)
			sim_pause(n->host, sim_now(c->run->sim) + gap_us);
		client_sleep(c, gap_us ? gap_us + MS : 100 * MS);
	}
}

static void
await_recovery(struct client *c)
{
	struct sim_pg_result r;

	heal(c);
	do
		client_sleep(c, 2 * SECOND);
	while (
	    c->run->phase == RUN_WORK &&
	    client_insist(c, &r, "SELECT count(problem) FROM skaidb.cluster") &&
	    !str_eq(sim_pg_value(&r, 0, 0), STR("0")));
}

/* `cause` may be empty. */
static void
expect_handover(
    struct client *c, struct fleet_node *n, const char *cause, uint64_t gap_us)
{
	for (int i = 0; i < 3; i++) {
		sleep_starving(c, n, i ? 2 * SECOND : LIMIT_US, gap_us);
		if (c->run->phase == RUN_WORK && n->node->n_leading)
			run_fail(c->run, "%s: %s still leads",
			    sick_of(c)->fault, n->addr);
	}
	expect_problem(c, n, cause);
	await_recovery(c);
}

static void
wrong_mtu(struct client *c, struct fleet_node *n)
{
	sick_of(c)->fault = "wrong MTU";
	sim_net_nic(n->host,
	    (struct sim_nic){.mtu = rng_below(&c->rng, 4) ? 1400 : 8900});
	expect_handover(c, n, "no progress", 0);
}

/* Enough losses in a row look like any other fault of the network. */
static void
lossy_link(struct client *c, struct fleet_node *n)
{
	sick_of(c)->fault = "lossy link";
	sim_net_nic(n->host, (struct sim_nic){.loss_ppm = 200000});
	expect_handover(c, n, "", 0);
}

/* No node is to blame for one link. The detour must come in time, last as long
 * as the fault, and then end. */
static void
endure_bad_link(struct client *c, struct fleet_node *n, bool of_gateways,
    struct sim_nic nic)
{
	struct fleet *f = n->fleet;
	uint64_t healed;

	nic.peer = n->host;
	sick_of(c)->fault = nic.mtu ? "one wrong MTU" : "one lossy link";
	sim_net_nic(of_gateways ? f->gateways->host : node_after(n)->host, nic);
	client_sleep(c, LIMIT_US);
	for (int i = 0; i < 12; i++) {
		expect_problem(c, n,
		    of_gateways ? "no link from this" : "no link from skai");
		client_sleep(c, SECOND);
	}
	healed = sim_now(f->sim);
	await_recovery(c);
	if (sim_now(f->sim) > healed + 2 * LIMIT_US)
		run_fail(c->run, "%s: the detour stays", sick_of(c)->fault);
}

static void
loss_between_nodes(struct client *c, struct fleet_node *n)
{
	endure_bad_link(c, n, false, (struct sim_nic){.loss_ppm = 150000});
}

static void
mtu_between_nodes(struct client *c, struct fleet_node *n)
{
	endure_bad_link(c, n, false, (struct sim_nic){.mtu = 1400});
}

/* A gateway judges only the links that it uses. */
static struct fleet_node *
busiest_node(struct fleet *f)
{
	struct fleet_node *best = f->nodes;

	for (uint32_t i = 1; i < f->conf.nodes; i++)
		if (f->nodes[i].node->n_leading > best->node->n_leading)
			best = &f->nodes[i];
	return best;
}

static void
loss_at_gateway(struct client *c, struct fleet_node *n)
{
	endure_bad_link(c, busiest_node(n->fleet), true,
	    (struct sim_nic){.loss_ppm = 150000});
}

/* Without a detour, the large statements would not end. */
static void
mtu_at_gateway(struct client *c, struct fleet_node *n)
{
	sick_of(c)->fault = "wrong MTU at the gateway";
	sim_net_nic(n->fleet->gateways->host,
	    (struct sim_nic){.mtu = 1400, .peer = n->host});
	client_sleep(c, 2 * LIMIT_US);
	await_recovery(c);
}

/* The blocked node has withdrawn by the time that another one dies. */
static void
blocked_and_dead(struct client *c, struct fleet_node *n)
{
	bool inbound = rng_below(&c->rng, 3);

	sick_of(c)->fault = "a blocked node and a dead one";
	if (inbound)
		block_port(n, SIM_FIREWALL_ALL);
	for (uint32_t i = 0; !inbound && i < n->fleet->conf.nodes; i++)
		sim_net_firewall(
		    n->host, n->fleet->nodes[i].host, SIM_FIREWALL_ALL);
	client_sleep(c, LIMIT_US);
	sick_of(c)->quorum_by_us = sim_now(c->run->sim) + LIMIT_US;
	fleet_crash_node(node_after(n), false, 3 * LIMIT_US);
	client_sleep(c, 4 * LIMIT_US);
	await_recovery(c);
}

static void
slow_reads(struct client *c, struct fleet_node *n)
{
	sick_of(c)->fault = "slow reads";
	n->disk.read_us = rng_between(&c->rng, 70 * MS, 900 * MS);
	expect_handover(c, n, "slow", 0);
}

static void
starved_processor(struct client *c, struct fleet_node *n)
{
	uint64_t gap_us = rng_between(&c->rng, 90 * MS, 350 * MS);

	sick_of(c)->fault = "starved processor";
	/* A request waits for half a gap, which must exceed the delay limit. */
	expect_handover(c, n, "slow", gap_us < 120 * MS ? 120 * MS : gap_us);
}

static void
expect_no_sickness(struct client *c, const char *fault)
{
	struct fleet *f = c->run->fleet;

	sick_of(c)->fault = fault;
	client_sleep(c, LIMIT_US);
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		expect_problem(c, &f->nodes[i], "none");
}

static void
distant_node(struct client *c, struct fleet_node *n)
{
	sim_net_nic(n->host, (struct sim_nic){.delay_us = 45 * MS});
	expect_no_sickness(c, "a distant node");
	await_recovery(c);
}

static void
all_nodes_slow(struct client *c, struct fleet_node *n)
{
	for (uint32_t i = 0; i < n->fleet->conf.nodes; i++)
		n->fleet->nodes[i].disk.read_us =
		    rng_between(&c->rng, 40 * MS, 120 * MS);
	expect_no_sickness(c, "all nodes slow");
	await_recovery(c);
}

/* ---- overload ---- */

static void
crowd_fiber(void *arg)
{
	struct client c = *(struct client *)arg;
	struct fleet *f = c.run->fleet;

	c.pg = NULL;
	c.arena = arena_new(c.world->arena, "crowd");
	while (sim_now(f->sim) < sick_of(&c)->crowd_until &&
	       c.run->phase == RUN_WORK &&
	       serve(&c, "SELECT n FROM s WHERE k = 1")) {
		/* The requests at a node share its processor. */
		for (uint32_t i = 0; i < f->conf.nodes; i++)
			f->nodes[i].disk.read_us =
			    f->nodes[i].node->n_requests * 3 * MS / 2;
		arena_reset(c.arena);
	}
	client_leave(&c);
	arena_free(c.arena);
	sick_of(&c)->crowd--;
}

/* The load would follow the leadership, so the gateway has to hold it back. */
static void
hot_row(struct client *c, struct fleet_node *n)
{
	struct sick *s = sick_of(c);

	(void)n;
	if (s->n_faults > 1)
		return;
	s->crowd_until = sim_now(c->run->sim) + 8 * SECOND;
	for (s->crowd = 0; s->crowd < 64; s->crowd++)
		fiber_spawn(
		    c->world, "crowd", FIBER_STACK_NODE, crowd_fiber, c);
	expect_no_sickness(c, "overload");
	while (s->crowd)
		client_sleep(c, 100 * MS);
	heal(c);
}

/* ---- maintenance ---- */

static bool
all_are_ready(struct client *c, struct fleet_node *n)
{
	(void)c;
	for (uint32_t i = 0; i < n->fleet->conf.nodes; i++) {
		struct fleet_node *x = &n->fleet->nodes[i];

		if (!x->ready || !st_node_ready(x->node) ||
		    !st_has_its_replicas(x->node))
			return false;
	}
	return true;
}

static bool
may_stop(struct client *c, struct fleet_node *n)
{
	struct sim_pg_result r;

	return client_insist(c, &r,
		   "SELECT bool_and(may_stop) FROM skaidb.maintenance "
		   "WHERE address = '%s'",
		   n->addr) &&
	       str_eq(sim_pg_value(&r, 0, 0), STR("t"));
}

static bool
await_consent(struct client *c, struct fleet_node *n,
    bool (*consents)(struct client *c, struct fleet_node *n))
{
	uint64_t until = sim_now(c->run->sim) + 4 * LIMIT_US;

	while (c->run->phase == RUN_WORK && !consents(c, n)) {
		if (sim_now(c->run->sim) > until) {
			run_fail(c->run, "%s: no consent to stop %s",
			    sick_of(c)->fault, n->addr);
			return false;
		}
		client_sleep(c, 20 * MS);
	}
	return c->run->phase == RUN_WORK;
}

/* A node loses its volume. At the first consent, another one stops for longer
 * than any client may wait. */
static void
replace_volume(struct client *c, struct fleet_node *n)
{
	bool asks = (c->run->opts.seed + sick_of(c)->n_faults) % 2;

	if (!await_consent(c, n, all_are_ready))
		return;
	sick_of(c)->fault = asks ? "stop by may_stop" : "stop by readiness";
	if (sick_of(c)->n_faults == 1)
		fleet_lose_disk(n, SECOND);
	else
		fleet_crash_node(n, false, SECOND);
	client_sleep(c, 10 * MS);
	if (!await_consent(c, node_after(n), asks ? may_stop : all_are_ready))
		return;
	fleet_crash_node(node_after(n), false, LIMIT_US + 2 * SECOND);
	client_sleep(c, LIMIT_US);
}

static void
outvote_fiber(void *arg)
{
	struct st_node *n = arg;
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_table *t =
	    cl_catalog_table(c, script_table_id(c, "bad"));

	ASSERT(t);
	st_resync_damaged(st_group_find(n, t->placement, 0));
}

static uint32_t
count_ready_others(const struct fleet_node *n)
{
	uint32_t ready = 0;

	for (struct fleet_node *x = node_after(n); x != n; x = node_after(x))
		ready += st_has_its_replicas(x->node);
	return ready;
}

/* The only sound replica loses its volume. The others do not know which of
 * their rows are wrong, so neither becomes a last resort. */
static void
replace_without_source(struct client *c, struct fleet_node *n)
{
	struct sim_pg_result r;

	if (sick_of(c)->n_faults > 1)
		return;
	sick_of(c)->fault = "a replica without a source";
	serve(c, "CREATE TABLE bad (k int PRIMARY KEY) "
		 "WITH (nodes = ['skai1', 'skai2', 'skai3'])");
	serve(c, "INSERT INTO bad SELECT generate_series(1, 20)");
	serve(c, "REPAIR CLUSTER");
	fleet_lose_disk(n, SECOND);
	for (struct fleet_node *x = node_after(n); x != n; x = node_after(x))
		sim_spawn(x->host, "outvote", outvote_fiber, x->node);
	client_sleep(c, LIMIT_US);
	if (count_ready_others(n))
		run_fail(c->run, "a node is ready at once without its replica");
	for (int i = 0; i < 60 && count_ready_others(n) < 2; i++)
		client_sleep(c, SECOND);
	if (count_ready_others(n) < 2)
		run_fail(c->run, "a node waits for a replica without a source");
	(void)client_insist(c, &r, "DROP TABLE IF EXISTS bad");
}

typedef void fault_fn(struct client *c, struct fleet_node *n);

/* Most faults hit a leader. The seed decides the first kind. */
static void
work(struct client *c, fault_fn *const *faults, size_t count)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *n = &f->nodes[rng_below(&c->rng, f->conf.nodes)];
	struct sick *s = sick_of(c);

	if (c->index != 1) {
		if (s->paused)
			return;
		s->working++;
		(c->index == 2 ? administer : use)(c);
		s->working--;
		return;
	}
	client_sleep(c, rng_below(&c->rng, 2 * SECOND));
	if (c->run->phase != RUN_WORK || !fleet_catalog_is_grown(f))
		return;
	while (n->ready && !n->node->n_leading && rng_below(&c->rng, 8))
		n = node_after(n);
	sim_trace(c->run->sim, "run", "the next fault hits %s", n->addr);
	faults[(c->run->opts.seed + s->n_faults++) % count](c, n);
}

static void
work_with_disks(struct client *c)
{
	static fault_fn *const faults[] = {
	    all_disks, stalled_disk, slow_disk, full_disk};

	work(c, faults, sizeof faults / sizeof *faults);
}

static void
work_with_links(struct client *c)
{
	static fault_fn *const faults[] = {no_new_connections, blocked_port,
	    cut_link, blocked_outbound, gateways_miss_node};

	work(c, faults, sizeof faults / sizeof *faults);
}

static void
work_with_delays(struct client *c)
{
	static fault_fn *const faults[] = {wrong_mtu, distant_node, lossy_link,
	    slow_reads, all_nodes_slow, starved_processor};

	work(c, faults, sizeof faults / sizeof *faults);
}

static void
work_with_one_link(struct client *c)
{
	static fault_fn *const faults[] = {loss_between_nodes,
	    mtu_between_nodes, loss_at_gateway, mtu_at_gateway};

	work(c, faults, sizeof faults / sizeof *faults);
}

static void
work_with_two_faults(struct client *c)
{
	work(c, (fault_fn *const[]){blocked_and_dead}, 1);
}

static void
work_with_snapshot(struct client *c)
{
	if (c->index == 1)
		work(c, (fault_fn *const[]){full_disk_under_snapshot}, 1);
}

static void
shape_without_retention(struct fleet_conf *f)
{
	shape(f);
	f->history_retention_us = 0;
}

static void
work_with_crowd(struct client *c)
{
	work(c, (fault_fn *const[]){hot_row}, 1);
}

static void
work_with_stops(struct client *c)
{
	work(c, (fault_fn *const[]){replace_volume}, 1);
}

static void
work_without_source(struct client *c)
{
	if (c->index == 1)
		work(c, (fault_fn *const[]){replace_without_source}, 1);
}

static void
shape_of_pods(struct fleet_conf *f)
{
	shape(f);
	f->bootstrap = true;
	f->move_rate = 16 << 10;
}

static void
shape_of_three_pods(struct fleet_conf *f)
{
	shape_of_pods(f);
	f->nodes = 3;
}

static void
check(struct client *c)
{
	struct sick *s = sick_of(c);
	uint64_t added = 0, inserted = 0;
	struct sim_pg_result r;

	if (!client_insist(
		c, &r, "SELECT sum(n), (SELECT count(*) FROM added) FROM s"))
		return;
	(void)str_number(sim_pg_value(&r, 0, 0), &added);
	(void)str_number(sim_pg_value(&r, 0, 1), &inserted);
	if (added != s->added || inserted != s->inserted)
		run_fail(c->run,
		    "found %" PRIu64 " updates and %" PRIu64
		    " inserts, but %" PRIu64 " and %" PRIu64
		    " were acknowledged",
		    added, inserted, s->added, s->inserted);
	sim_trace(c->run->sim, "run", "the slowest statement took %.3f s",
	    (double)s->worst_us / SECOND);
}

#define SICK_SCENARIO(shape_fn)                                                \
	.clients = 6, .faults_not = CHAOS_ALL, .think_us = 150000,             \
	.replication = 3, .shape = (shape_fn), .setup = setup, .check = check

const struct scenario scenario_sick_disk = {
    .name = "sick_disk",
    .claim = "clients are served while one disk is stalled, slow or full",
    .work = work_with_disks,
    SICK_SCENARIO(shape),
};

const struct scenario scenario_sick_link = {
    .name = "sick_link",
    .claim = "clients are served while a port is blocked or a link is cut",
    .work = work_with_links,
    SICK_SCENARIO(shape),
};

const struct scenario scenario_sick_progress = {
    .name = "sick_progress",
    .claim = "a node that is slow for any cause hands over within 10 s",
    .work = work_with_delays,
    SICK_SCENARIO(shape),
};

const struct scenario scenario_lossy_link = {
    .name = "lossy_link",
    .claim = "one link that loses packets gets a detour within 10 s",
    .work = work_with_one_link,
    .gateways = 1,
    SICK_SCENARIO(shape),
};

const struct scenario scenario_stand_in = {
    .name = "stand_in",
    .claim = "a node with a blocked port stands in for a dead one",
    .work = work_with_two_faults,
    SICK_SCENARIO(shape),
};

const struct scenario scenario_full_history = {
    .name = "full_history",
    .claim = "followers serve a snapshot that a full disk has discarded",
    .work = work_with_snapshot,
    SICK_SCENARIO(shape_without_retention),
};

const struct scenario scenario_sourceless = {
    .name = "sourceless",
    .claim = "a replica that no node can rebuild keeps no node unready",
    .work = work_without_source,
    SICK_SCENARIO(shape_of_three_pods),
};

const struct scenario scenario_overload = {
    .name = "overload",
    .claim = "an overloaded node slows its gateway, and keeps its groups",
    .work = work_with_crowd,
    .gateways = 1,
    SICK_SCENARIO(shape),
};

const struct scenario scenario_maintenance = {
    .name = "maintenance",
    .claim = "a stop that readiness or may_stop allows takes no quorum",
    .work = work_with_stops,
    SICK_SCENARIO(shape_of_pods),
};
