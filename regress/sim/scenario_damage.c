/* Nodes find damaged pages under load and faults, and are rebuilt. The first
 * one has the only replica of a table. Later ones read the page, or REPAIR
 * CLUSTER finds it, or two nodes are damaged at about the same time. */
#include "regress/sim/damaged_disk.h"
#include "regress/sim/scenarios.h"
#include "storage/raft/group.h"

#define SECOND     1000000ull
#define REBUILD_US (180 * SECOND)
#define TURN_US    (10 * SECOND)

static void
shape(struct fleet_conf *f)
{
	f->nodes = f->nodes < 3 ? 3 : f->nodes;
	f->level = 0;
	f->witness = false;
	f->damage = true;
}

static struct fleet_node *
some_node(struct client *c)
{
	struct fleet *f = c->run->fleet;

	return &f->nodes[rng_below(&c->rng, f->conf.nodes)];
}

/* Every node serves, and knows of no member that waits for its removal. */
static bool
is_rebuilt(const struct fleet *f)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		const struct fleet_node *n = &f->nodes[i];
		uint32_t members = 0;
		size_t at = 0;

		if (!n->ready || n->damage->other || n->damage->condemned ||
		    n->damage->alternates ||
		    n->damage->own.standing != ST_REPLACEABLE)
			return false;
		while (cl_each(n->node->catalog.snap, CL_MEMBER, &at))
			members++;
		if (members != f->conf.nodes)
			return false;
	}
	return true;
}

static bool
wait_rebuilt(struct client *c)
{
	uint64_t until = run_now(c->run) + REBUILD_US;

	while (!is_rebuilt(c->run->fleet)) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "a damaged node is never rebuilt");
			return false;
		}
		client_sleep(c, SECOND / 4);
	}
	return true;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	takeover_setup(c);
	if (move_ends(c) &&
	    client_insist(c, &r, "ALTER TABLE c SET (nodes = '1,2,3')") &&
	    client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS solo (k int PRIMARY KEY) "
		"WITH (nodes = '1')") &&
	    move_ends(c))
		(void)wait_rebuilt(c);
}

/* Returns whether the statement succeeded. */
static bool
repair(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "REPAIR CLUSTER"))
		return false;
	if (strcmp(r.sqlstate, "55000") != 0 &&
	    strcmp(r.sqlstate, "XX001") != 0)
		client_expect_fair(c, &r);
	return r.status == SIM_PG_OK;
}

/* Neither a lack of space nor further damage may cost the founder's files. */
static void
damage_the_last_copy(struct client *c)
{
	struct fleet_node *n = &c->run->fleet->nodes[0];
	struct sim_pg_result r;
	uint64_t started;

	damaged_disk_hit(n);
	if (repair(c))
		run_fail(c->run, "REPAIR CLUSTER succeeded without a group");
	if (c->run->phase == RUN_WORK) {
		n->disk.low_until = sim_now(c->run->sim) + 3 * SECOND;
		client_sleep(c, 3 * SECOND);
		damaged_disk_hit(n);
		client_sleep(c, 3 * SECOND);
	}
	if (n->damage->discards)
		run_fail(c->run, "the last copy of a table was discarded");
	while (c->run->phase == RUN_WORK &&
	       !(client_query(c, &r, &started, "DROP TABLE IF EXISTS solo") &&
		   r.status == SIM_PG_OK))
		client_sleep(c, SECOND / 4);
}

/* A group may need both a node's old files and its successor. An operator runs
 * the two side by side, but a simulated host has one process. So the turn
 * passes to the other damaged node, whose old files serve as well. */
static struct fleet_node *
pass_turn(struct fleet_node *n)
{
	struct fleet *f = n->fleet;

	if (n->damage->boot_predecessor || n->damage->condemned)
		return n;
	for (struct fleet_node *x = f->nodes; x < f->nodes + f->conf.nodes; x++)
		if (x != n && x->damage->other && !x->damage->alternates) {
			n->damage->alternates = false;
			x->damage->alternates = true;
			return x;
		}
	return n;
}

/* The operator's part if groups have lost their quorum: the node runs on its
 * old files for a while, until the other one is rebuilt. */
static void
alternate_ev(void *arg)
{
	struct fleet_node *n = arg;
	struct damaged_disk *d = n->damage;
	struct sim *s = n->fleet->sim;

	d->boot_predecessor = d->other && !d->boot_predecessor;
	d->alternates = d->other || d->condemned;
	if (d->alternates)
		fleet_crash_node(n, false, SECOND);
	n = pass_turn(n);
	if (n->damage->alternates)
		sim_at(s, sim_now(s) + TURN_US, alternate_ev, n);
}

static void
damage_another(struct client *c)
{
	struct fleet_node *n = some_node(c);

	client_sleep(c, rng_exp(&c->rng, SECOND));
	damaged_disk_hit(n);
	if (!n->damage->alternates)
		sim_at(c->run->sim, sim_now(c->run->sim) + TURN_US / 2,
		    alternate_ev, n);
	n->damage->alternates = true;
}

static void
disturb(struct client *c)
{
	struct fleet_node *n = some_node(c);

	if (!c->sequence++) {
		damage_the_last_copy(c);
		return;
	}
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	if (c->run->phase != RUN_WORK || !is_rebuilt(c->run->fleet))
		return;
	if (!rng_below(&c->rng, 3)) {
		n->damage->bad_page = true;
		if (repair(c) && n->damage->bad_page)
			run_fail(
			    c->run, "REPAIR CLUSTER missed a damaged page");
		n->damage->bad_page = false;
		return;
	}
	damaged_disk_hit(n);
	if (rng_below(&c->rng, 2))
		n->disk.low_until = sim_now(c->run->sim) + 5 * SECOND;
	if (rng_below(&c->rng, 2))
		damage_another(c);
}

static void
work(struct client *c)
{
	if (c->index == 1)
		disturb(c);
	else
		takeover_work(c);
}

static void
check_names(struct client *c)
{
	const struct fleet *f = c->run->fleet;

	for (uint32_t i = 1; i <= f->conf.nodes; i++)
		if (!cl_find_name(f->nodes[0].node->catalog.snap, CL_MEMBER, 0,
			str_c(arena_printf(c->arena, "skai%u", i))))
			run_fail(c->run, "no node is named skai%u", i);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (!client_insist(c, &r, "DROP TABLE IF EXISTS solo") ||
	    !wait_rebuilt(c))
		return;
	check_names(c);
	if (move_ends(c))
		takeover_check(c);
}

const struct scenario scenario_damage = {
    .name = "damage",
    .claim = "a damaged node is rebuilt, and keeps what may be the last copy",
    .clients = 5,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
