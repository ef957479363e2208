/* Copies of data directories, changes of address, and empty directories
 * (doc/internals/node-identity.md). One client plays the operator. */
#include "regress/sim/scenarios.h"
#include "storage/raft/link.h"

#define SECOND 1000000ull
#define NEVER  (100000 * SECOND)
/* A copy of this age is outdated on the peers' disks, even without writes. */
#define AGED_US    (5 * SECOND / 2)
#define VERDICT_US (8 * SECOND)
#define START_US   (15 * SECOND)

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->leader_lease_us = 600000; /* for fleet_catalog_is_grown */
}

static struct fleet_node *
some_node(struct client *c)
{
	struct fleet *f = c->run->fleet;

	return &f->nodes[rng_below(&c->rng, f->conf.nodes)];
}

static struct engine_mem_disk *
snapshot(const struct fleet_node *n)
{
	return engine_mem_copy(sim_arena(n->fleet->sim), n->disk.disk);
}

static void
boot_ev(void *arg)
{
	struct fleet_node *n = arg;

	if (!sim_host_up(n->host))
		sim_boot(n->host);
}

static void
boot_in(struct fleet_node *n, uint64_t us)
{
	sim_at(n->fleet->sim, sim_now(n->fleet->sim) + us, boot_ev, n);
}

/* It stays down until boot_in. */
static void
halt(struct client *c, struct fleet_node *n)
{
	fleet_crash_node(n, rng_below(&c->rng, 2), NEVER);
	client_sleep(c, 1000);
}

static void
await_fleet(struct client *c)
{
	struct fleet *f = c->run->fleet;
	uint64_t until = run_now(c->run) + START_US;

	while (!(fleet_ready(f) && fleet_catalog_is_grown(f)) &&
	       run_now(c->run) < until)
		client_sleep(c, SECOND / 10);
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (!f->nodes[i].ready || f->nodes[i].failed_starts)
			run_fail(c->run, "node-%u %s", i + 1,
			    f->nodes[i].failed_starts ? "was refused"
						      : "does not serve");
}

static void
await_refusal(struct client *c, struct fleet_node *n)
{
	uint64_t until = run_now(c->run) + VERDICT_US;

	while (!n->failed_starts && !n->ready && run_now(c->run) < until)
		client_sleep(c, SECOND / 20);
	if (!n->failed_starts)
		run_fail(c->run, "the copy on %s was not refused", n->addr);
	n->failed_starts = 0;
}

/* Starts a halted node on a stale disk, and then on its own again. */
static void
restore_in_place(
    struct client *c, struct fleet_node *n, struct engine_mem_disk *stale)
{
	struct engine_mem_disk *latest = n->disk.disk;

	n->disk.disk = stale;
	for (int i = 0; i < 2; i++) {
		n->down_us = NEVER;
		boot_in(n, 0);
		await_refusal(c, n);
		halt(c, n);
	}
	n->disk.disk = latest;
	boot_in(n, 0);
}

/* ---- copies ---- */

struct drill {
	struct fleet_node *copies[SIM_NODES_MAX];
	uint32_t n;
	struct fleet_node *original; /* of the first copy */
	const char *addrs;
};

static struct drill
copy_nodes(struct client *c, uint32_t count)
{
	struct fleet *f = c->run->fleet;
	struct drill d = {.n = count, .original = some_node(c), .addrs = ""};
	bool joins_originals = rng_below(&c->rng, 2);

	for (uint32_t i = 0; i < count; i++) {
		d.copies[i] = fleet_spare_node(f, i);
		d.copies[i]->failed_starts = 0;
		d.copies[i]->disk.disk = snapshot(
		    &f->nodes[(d.original->index + i) % f->conf.nodes]);
		d.addrs = arena_printf(sim_arena(f->sim), "%s%s%s", d.addrs,
		    i ? "," : "", d.copies[i]->addr);
	}
	for (uint32_t i = 0; i < count; i++)
		d.copies[i]->others = joins_originals ? f->seeds : d.addrs;
	return d;
}

static void
isolate(const struct drill *d, const struct fleet_node *except)
{
	struct fleet *f = d->original->fleet;

	for (uint32_t i = 0; i < d->n; i++)
		for (uint32_t k = 0; k < f->conf.nodes; k++)
			sim_net_block(d->copies[i]->host, f->nodes[k].host,
			    &f->nodes[k] != except);
}

/* A supervisor starts a refused process again. */
static void
start_refused(struct client *c, const struct drill *d)
{
	for (int round = 0; round < 2; round++) {
		for (uint32_t i = 0; i < d->n; i++)
			boot_in(
			    d->copies[i], rng_below(&c->rng, 2) * SECOND / 2);
		for (uint32_t i = 0; i < d->n; i++)
			await_refusal(c, d->copies[i]);
	}
}

static struct drill
copy_some(struct client *c)
{
	return copy_nodes(
	    c, 1 + (uint32_t)rng_below(&c->rng, c->run->fleet->conf.nodes));
}

static void
beside_originals(struct client *c)
{
	struct drill d = copy_some(c);

	start_refused(c, &d);
}

static void
reaching_only_its_original(struct client *c)
{
	struct drill d = copy_nodes(c, 1);

	isolate(&d, d.original);
	start_refused(c, &d);
}

static void
while_an_original_is_down(struct client *c)
{
	struct drill d = copy_some(c);

	client_sleep(c, AGED_US);
	halt(c, d.original);
	start_refused(c, &d);
	boot_in(d.original, 0);
}

static void
in_place(struct client *c)
{
	struct fleet_node *n = some_node(c);
	struct engine_mem_disk *stale = snapshot(n);

	client_sleep(c, AGED_US);
	halt(c, n);
	restore_in_place(c, n, stale);
}

/* Copies that reach no original take themselves for a cluster that has moved.
 * Then the networks are connected, and a restarting original calls them. */
static void
after_isolation(struct client *c)
{
	struct drill d = copy_nodes(
	    c, c->run->fleet->conf.nodes - (uint32_t)rng_below(&c->rng, 2));
	const char *others = d.original->others;

	isolate(&d, NULL);
	for (uint32_t i = 0; i < d.n; i++) {
		d.copies[i]->others = d.addrs;
		boot_in(d.copies[i], 0);
	}
	client_sleep(c, 9 * SECOND);
	halt(c, d.original);
	sim_net_heal(c->run->sim);
	d.original->others = d.addrs;
	boot_in(d.original, 0);
	await_fleet(c);
	d.original->others = others;
	for (uint32_t i = 0; i < d.n; i++)
		halt(c, d.copies[i]);
}

/* The other clients require every statement to succeed within seconds. */
static void
copies_work(struct client *c)
{
	static void (*const drills[])(struct client * c) = {beside_originals,
	    reaching_only_its_original, while_an_original_is_down, in_place,
	    after_isolation};

	if (c->index != 1) {
		scenario_failover.work(c);
		return;
	}
	await_fleet(c);
	client_sleep(c, AGED_US);
	if (c->run->phase != RUN_WORK || c->run->n_failures)
		return;
	drills[(c->run->opts.seed + c->sequence++) %
	       (sizeof drills / sizeof *drills)](c);
	sim_net_heal(c->run->sim);
	await_fleet(c);
}

static void
copies_setup(struct client *c)
{
	scenario_failover.setup(c);
}

static void
copies_check(struct client *c)
{
	scenario_failover.check(c);
}

const struct scenario scenario_copies = {
    .name = "copies",
    .claim = "copies of nodes are refused, and hold up no statement",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 60000,
    .replication = 3,
    .shape = shape,
    .setup = copies_setup,
    .work = copies_work,
    .check = copies_check,
};

/* ---- addresses ---- */

/* The gateways keep running, and keep their seeds. */
static void
rotate_addresses(struct fleet *f)
{
	for (struct fleet_node *n = f->nodes + 1; n < f->nodes + f->conf.nodes;
	     n++) {
		const char *addr = n->addr;

		sim_host_swap_names(n->host, f->nodes->host);
		n->addr = f->nodes->addr;
		f->nodes->addr = addr;
	}
}

/* Sometimes all nodes are told only one of the new addresses. */
static void
renumber_addresses(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct arena *a = sim_arena(f->sim);
	const char *join;

	f->seeds = "";
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct fleet_node *n = &f->nodes[i];

		n->addr = arena_printf(a, "%s:%u", sim_host_name(n->host),
		    8000 + sim_host_boots(n->host) + 100 * i);
		f->seeds =
		    arena_printf(a, "%s%s%s", f->seeds, i ? "," : "", n->addr);
	}
	join = rng_below(&c->rng, 2) ? f->seeds : some_node(c)->addr;
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		f->nodes[i].others = join;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		fleet_crash_gateway(&f->gateways[i], false, 0);
}

static void
await_gateways(struct client *c)
{
	uint64_t until = run_now(c->run) + START_US;
	struct sim_pg_result r;

	for (uint32_t i = 1; i <= c->run->fleet->conf.gateways; i++) {
		client_leave(c);
		c->by_gateway = i;
		if (client_insist(c, &r, "SELECT * FROM c") &&
		    run_now(c->run) > until)
			run_fail(c->run, "gateway-%u finds the nodes late", i);
	}
}

/* One disk stalls before the outage, so its node dies with a generation that is
 * not flushed. */
static void
restart_all(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *restored = some_node(c);
	struct engine_mem_disk *stale = snapshot(restored);
	uint64_t kind = (c->run->opts.seed + c->sequence++) % 3;

	client_sleep(c, AGED_US);
	some_node(c)->disk.stall_until = sim_now(f->sim) + SECOND;
	client_sleep(c, SECOND / 2);
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		halt(c, &f->nodes[i]);
	if (kind == 1)
		rotate_addresses(f);
	else if (kind == 2)
		renumber_addresses(c);
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (kind || &f->nodes[i] != restored)
			boot_in(&f->nodes[i], rng_below(&c->rng, 2 * SECOND));
	if (!kind)
		restore_in_place(c, restored, stale);
}

static void
addresses_work(struct client *c)
{
	if (c->index != 1) {
		takeover_work(c);
		return;
	}
	if (c->run->n_failures)
		return;
	await_fleet(c);
	restart_all(c);
	await_fleet(c);
	await_gateways(c);
}

const struct scenario scenario_addresses = {
    .name = "addresses",
    .claim =
	"a whole cluster restarts at other addresses, but on no stale disk",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 60000,
    .replication = 3,
    .shape = shape,
    .setup = takeover_setup,
    .work = addresses_work,
    .check = takeover_check,
};

/* ---- doubt ---- */

static void
trio_shape(struct fleet_conf *f)
{
	shape(f);
	f->nodes = 3;
}

/* The copy and a node that was down would be a quorum without the last writes.
 */
static void
copy_meets_uninformed_node(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *copy = fleet_spare_node(f, 0);
	struct fleet_node *absent = some_node(c);
	struct fleet_node *original = &f->nodes[(absent->index + 1) % 3];
	struct fleet_node *informed = &f->nodes[(absent->index + 2) % 3];

	halt(c, absent);
	client_sleep(c, 2 * AGED_US);
	copy->disk.disk = snapshot(original);
	copy->others = f->seeds;
	client_sleep(c, AGED_US);
	halt(c, original);
	halt(c, informed);
	boot_in(absent, 0);
	boot_in(copy, 0);
	client_sleep(c, VERDICT_US);
	if (!copy->node || copy->node->introduced)
		run_fail(
		    c->run, "the copy has not waited for an informed node");
	boot_in(informed, 0);
	await_refusal(c, copy);
	boot_in(original, 0);
}

static void
quorum_moves_without_the_third(struct client *c)
{
	struct fleet *f = c->run->fleet;

	halt(c, &f->nodes[2]);
	client_sleep(c, AGED_US);
	halt(c, &f->nodes[0]);
	halt(c, &f->nodes[1]);
	renumber_addresses(c);
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		f->nodes[i].others = f->seeds;
		boot_in(&f->nodes[i], i < 2 ? 0 : START_US + SECOND);
	}
	client_sleep(c, START_US);
	if (!f->nodes[0].node->introduced || !f->nodes[1].node->introduced)
		run_fail(c->run,
		    "two nodes that were in contact wait for the third");
}

/* The later two need each other's answers, but know only the first's address.
 */
static void
nodes_stop_in_turn_and_move(struct client *c)
{
	struct fleet *f = c->run->fleet;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		client_sleep(c, AGED_US);
		halt(c, &f->nodes[i]);
	}
	renumber_addresses(c);
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		f->nodes[i].others = f->nodes[0].addr;
		boot_in(&f->nodes[i], 0);
	}
}

static void
doubt_work(struct client *c)
{
	static void (*const drills[])(struct client * c) = {
	    nodes_stop_in_turn_and_move, copy_meets_uninformed_node,
	    quorum_moves_without_the_third};

	if (c->index != 1) {
		takeover_work(c);
	} else if (!c->run->n_failures) {
		await_fleet(c);
		drills[(c->run->opts.seed + c->sequence++) %
		       (sizeof drills / sizeof *drills)](c);
		await_fleet(c);
	}
}

const struct scenario scenario_doubt = {
    .name = "doubt",
    .claim = "a moved directory waits for a node that can tell its age",
    .clients = 3,
    .faults_not = CHAOS_ALL,
    .think_us = 200000,
    .replication = 3,
    .shape = trio_shape,
    .setup = takeover_setup,
    .work = doubt_work,
    .check = takeover_check,
};

/* ---- bootstrap ---- */

#define TRIO       3u
#define REPLACE_US (60 * SECOND)

static void
bootstrap_shape(struct fleet_conf *f)
{
	shape(f);
	f->bootstrap = true;
}

static bool
has_identity(const struct fleet_node *n)
{
	return n->node && n->node->id.known;
}

/* Loses the disk of a node that has an identity, and starts the node again. */
static void
restart_empty(struct client *c, struct fleet_node *n)
{
	uint8_t cluster[sizeof n->node->id.cluster];

	memcpy(cluster, n->node->id.cluster, sizeof cluster);
	halt(c, n);
	n->wipe = true;
	boot_in(n, 0);
	client_sleep(c, VERDICT_US);
	if (has_identity(n) &&
	    memcmp(cluster, n->node->id.cluster, sizeof cluster) != 0)
		run_fail(c->run, "%s has created a second cluster", n->addr);
}

/* No catalog lists a lost member, and every node reaches every other. */
static bool
is_whole(const struct fleet *f)
{
	if (!fleet_ready(f) || !fleet_catalog_is_grown(f))
		return false;
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct st_node *n = f->nodes[i].node;
		const struct cl_object *o;
		uint32_t members = 0;

		for (size_t at = 0;
		     (o = cl_each(n->catalog.snap, CL_MEMBER, &at)); members++)
			if (o->id != n->id.member &&
			    st_link_get(n, o->id)->beat_failed)
				return false;
		if (members != f->conf.nodes)
			return false;
	}
	return true;
}

static void
await_whole(struct client *c)
{
	uint64_t until = run_now(c->run) + REPLACE_US;

	while (!is_whole(c->run->fleet) && run_now(c->run) < until)
		client_sleep(c, SECOND / 4);
	if (!is_whole(c->run->fleet))
		run_fail(c->run, "a node stays unreachable, or unreplaced");
}

static void
any_loses_its_disk(struct client *c)
{
	restart_empty(c, some_node(c));
}

/* The real disk returns at some point of the replacement. If that is complete,
 * the fleet empties the disk, as an operator would. */
static void
starts_empty_by_mistake(struct client *c)
{
	struct fleet_node *n = some_node(c);
	struct engine_mem_disk *real = n->disk.disk;
	uint64_t until = run_now(c->run) + START_US;

	halt(c, n);
	n->disk.disk = engine_mem_disk_new(sim_arena(c->run->sim));
	boot_in(n, 0);
	while (!has_identity(n) && run_now(c->run) < until)
		client_sleep(c, SECOND / 100);
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	halt(c, n);
	n->disk.disk = real;
	n->down_us = SECOND;
	boot_in(n, 0);
}

static void
first_loses_its_disk_alone(struct client *c)
{
	struct fleet *f = c->run->fleet;
	bool power = rng_below(&c->rng, 2);

	for (uint32_t i = 1; i < f->conf.nodes; i++)
		fleet_crash_node(&f->nodes[i], power, NEVER);
	restart_empty(c, &f->nodes[0]);
	for (uint32_t i = 1; i < f->conf.nodes; i++)
		boot_in(&f->nodes[i], rng_below(&c->rng, 3 * SECOND));
}

static void
name_leads_to_another_node(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *n = some_node(c);

	sim_net_misresolve(
	    f->sim, n->addr, f->nodes[(n->index + 1) % f->conf.nodes].addr);
	halt(c, n);
	client_sleep(c, 3 * SECOND);
	sim_net_heal(f->sim);
	boot_in(n, 0);
}

/* Three new machines, which are to make a cluster of their own. The first one
 * can call the others, but they cannot call it, and so never join. */
static struct fleet_node *
new_trio(struct fleet *f)
{
	struct arena *a = sim_arena(f->sim);
	struct fleet_node *trio = fleet_spare_node(f, 0);
	const char *join = trio->addr;

	for (uint32_t i = 1; i < TRIO; i++) {
		join = arena_printf(
		    a, "%s,%s", join, fleet_spare_node(f, i)->addr);
		sim_net_firewall(trio[i].host, trio->host, SIM_FIREWALL_ALL);
	}
	for (uint32_t i = 0; i < TRIO; i++) {
		trio[i].disk.disk = engine_mem_disk_new(a);
		trio[i].others = join;
	}
	return trio;
}

static void
restart(struct client *c, struct fleet_node *n)
{
	halt(c, n);
	boot_in(n, 0);
	client_sleep(c, 1000);
}

static void
founder_is_lost_before_any_join(struct client *c)
{
	struct sim *s = c->run->sim;
	struct fleet_node *trio = new_trio(c->run->fleet);
	uint64_t until;

	sim_net_misresolve(s, trio[2].addr, trio[1].addr);
	boot_in(&trio[0], 0);
	boot_in(&trio[1], 0);
	client_sleep(c, 4 * SECOND);
	if (has_identity(trio))
		run_fail(c->run, "a cluster was created while a node was down");
	sim_net_misresolve(s, trio[2].addr, trio[2].addr);
	boot_in(&trio[2], 0);
	/* No crash may keep the cluster from being created. */
	for (int i = 0; i < 6; i++) {
		client_sleep(c, rng_exp(&c->rng, 30000));
		restart(c, &trio[rng_below(&c->rng, TRIO)]);
	}
	until = run_now(c->run) + 2 * START_US;
	while (!trio->ready && run_now(c->run) < until)
		client_sleep(c, SECOND / 10);
	if (trio->ready) {
		restart(c, &trio[1]);
		restart(c, &trio[2]);
		restart_empty(c, trio);
	} else {
		run_fail(c->run, "three new nodes create no cluster");
	}
	for (uint32_t i = 0; i < TRIO; i++)
		halt(c, &trio[i]);
}

static void
bootstrap_work(struct client *c)
{
	static void (*const drills[])(struct client * c) = {
	    first_loses_its_disk_alone, founder_is_lost_before_any_join,
	    name_leads_to_another_node, any_loses_its_disk,
	    starts_empty_by_mistake};

	if (c->index != 1) {
		takeover_work(c);
		return;
	}
	if (c->run->n_failures)
		return;
	await_whole(c);
	if (c->run->phase != RUN_WORK || c->run->n_failures || !move_ends(c))
		return;
	drills[(c->run->opts.seed + c->sequence++) %
	       (sizeof drills / sizeof *drills)](c);
	sim_net_heal(c->run->sim);
	await_whole(c);
}

const struct scenario scenario_bootstrap = {
    .name = "bootstrap",
    .claim = "an empty node replaces itself, and creates no second cluster",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 200000,
    .replication = 3,
    .shape = bootstrap_shape,
    .setup = takeover_setup,
    .work = bootstrap_work,
    .check = takeover_check,
};
