/* A table of ballast is filled and emptied, so that the placement of all tables
 * spreads over the nodes and merges again (storage/placement/merge.h). */
#include "cluster/catalog.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/node.h"

#define SECOND  1000000ull
#define POLL_US (SECOND / 10)
/* The ballast exceeds this. All other rows are below a quarter of it. */
#define SPREAD_BYTES (512u << 10)
#define BALLAST                                                                \
	"INSERT INTO ballast SELECT g, repeat('x', 1500) "                     \
	"FROM generate_series(1, 500) g ON CONFLICT DO NOTHING"
#define STEP_S  20u  /* for one change of shape, with faults */
#define MERGE_S 150u /* without faults */

const struct cl_catalog *
scenario_newest_catalog(const struct fleet *f)
{
	const struct cl_catalog *best = NULL;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		const struct fleet_node *n = &f->nodes[i];

		if (n->ready && (!best || st_node_catalog_version(n->node) >
					      cl_catalog_version(best)))
			best = st_node_catalog(n->node);
	}
	return best;
}

/* Valid until the client waits. NULL if no node is ready. */
static const struct cl_placement *
placement_of(const struct client *c, const char *table)
{
	const struct cl_catalog *now = scenario_newest_catalog(c->run->fleet);
	const struct cl_table *t =
	    now ? cl_catalog_table(now, script_table_id(now, table)) : NULL;

	return t ? cl_catalog_placement(now, t->placement) : NULL;
}

static bool
is_spread(const struct client *c)
{
	const struct cl_placement *p = placement_of(c, "ballast");

	return p && p->n_slots > 1 && !p->superseded && !cl_placement_moves(p);
}

/* Only the default placement may remain beside the one with all tables. */
static bool
is_merged(const struct client *c)
{
	const struct cl_catalog *now = scenario_newest_catalog(c->run->fleet);
	const struct cl_placement *p = placement_of(c, "ballast");
	const struct cl_object *o;
	size_t at = 0;

	if (!p || p->n_slots > 1 || cl_placement_moves(p))
		return false;
	while ((o = cl_each(now, CL_PLACEMENT, &at)))
		if (o->id != p->id && cl_placement_tables(now, o->id))
			return false;
	return true;
}

/* Returns false after that time, or when the phase ends. */
static bool
await(struct client *c, bool (*holds)(const struct client *), uint32_t seconds)
{
	uint64_t until = run_now(c->run) + seconds * SECOND;
	enum run_phase phase = c->run->phase;

	while (!holds(c)) {
		if (run_now(c->run) > until || c->run->phase != phase)
			return false;
		client_sleep(c, POLL_US);
	}
	return true;
}

/* Any load counts as idle, so that groups merge under it. Ordered shards stay
 * in group 0, because a placement with spread shards does not merge. */
void
merge_shape(struct fleet_conf *f)
{
	f->replication = 3;
	f->nodes = 4 + f->slots % 3 % 2;
	f->slots = f->slots < 8 ? 4 : 8;
	f->level = 0;
	f->min_groups = 1;
	f->split_bytes = 0;
	f->shuffle_shards = false;
	f->spread_bytes = SPREAD_BYTES;
	f->merge_after_us = SECOND;
	f->split_rate = 100000000;
}

static void
spread(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS ballast (k int PRIMARY KEY, v "
		"text) WITH (sharding = 'hash')") &&
	    client_insist(c, &r, "%s", BALLAST) && !await(c, is_spread, STEP_S))
		run_fail(c->run, "a large placement is not spread");
}

static bool
is_merging(const struct client *c)
{
	return !is_spread(c);
}

/* A merge begins only while all nodes are up, which some seeds seldom allow. So
 * in half of them the first merge has just begun when the faults do. */
void
merge_setup(struct client *c)
{
	struct sim_pg_result r;

	spread(c);
	if (rng_below(&c->rng, 2) &&
	    client_insist(c, &r, "DELETE FROM ballast"))
		(void)await(c, is_merging, STEP_S);
}

void
grow_and_shrink(struct client *c)
{
	bool shrinks = !is_merged(c);

	if (!scenario_command(c, shrinks ? "DELETE FROM ballast" : BALLAST))
		return;
	/* Sometimes the size changes back before the shape has followed it. */
	if (!await(c, shrinks ? is_merged : is_spread,
		rng_below(&c->rng, 4) ? STEP_S : 2) &&
	    shrinks && !rng_below(&c->rng, 3))
		(void)scenario_command(c, BALLAST);
}

/* An INSERT whose outcome is unknown may still take effect. */
bool
all_merge(struct client *c)
{
	struct sim_pg_result r;

	for (uint32_t s = 0; s < MERGE_S; s += STEP_S)
		if (!client_insist(c, &r, "DELETE FROM ballast") ||
		    await(c, is_merged, STEP_S))
			return !c->run->n_failures;
	run_fail(c->run, "a small and idle placement does not merge");
	return false;
}

/* ---- under faults ---- */

static const char *const tables[] = {"t", "c"};

static void
shape(struct fleet_conf *f)
{
	merge_shape(f);
	f->witness = f->sweep_interval_us % 5 == 0;
	f->nodes += f->witness;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	takeover_setup(c);
	if (client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)") &&
	    client_insist(
		c, &r, "CREATE UNIQUE INDEX IF NOT EXISTS c_n ON c (n, k)") &&
	    client_insist(c, &r, "CREATE SEQUENCE IF NOT EXISTS q"))
		merge_setup(c);
}

/* Sequences stay in the default placement, which moves with each merge. */
static void
draw(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started, value;

	if (!client_query(c, &r, &started, "SELECT nextval('q')"))
		return;
	if (r.status != SIM_PG_OK || !str_number(r.values[0], &value)) {
		client_expect_fair(c, &r);
		return;
	}
	if (value <= c->sequence)
		run_fail(c->run, "a sequence has gone back");
	c->sequence = value;
}

/* Schema changes and moves of single tables meet the steps of a merge. */
static void
disturb(struct client *c)
{
	static const char *const commands[] = {
	    "CREATE INDEX IF NOT EXISTS t_vk ON t (v, k)",
	    "DROP INDEX IF EXISTS t_vk",
	    "CREATE TABLE IF NOT EXISTS brief (k int PRIMARY KEY)",
	    "DROP TABLE IF EXISTS brief"};

	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	draw(c);
	if (!rng_below(&c->rng, 4) && remove_lost(c))
		return;
	if (!rng_below(&c->rng, 20))
		leave_and_return(c, tables, 2);
	else
		(void)scenario_command(c, commands[rng_below(&c->rng, 4)]);
}

static void
work(struct client *c)
{
	if (c->index == 1)
		grow_and_shrink(c);
	else if (c->index == 2)
		disturb(c);
	else
		takeover_work(c);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (!replace_ends(c))
		return;
	for (uint32_t i = 0; i < 2; i++)
		if (!move_ends(c) ||
		    !client_insist(
			c, &r, "ALTER TABLE %s RESET (replication)", tables[i]))
			return;
	if (all_merge(c))
		takeover_check(c);
}

const struct scenario scenario_merge = {
    .name = "merge",
    .claim = "groups split and merge, and no client notices",
    .clients = 6,
    .faults = CHAOS_NODE_KILL,
    .faults_not = CHAOS_APART,
    .think_us = 50000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};

/* ---- when groups merge ---- */

static void
rules_shape(struct fleet_conf *f)
{
	merge_shape(f);
	f->merge_after_us = 3 * SECOND;
	f->split_rate = 20;
}

static void
rules_work(struct client *c)
{
	client_sleep(c, SECOND);
}

static bool
expect_unmerged(struct client *c, const char *why)
{
	const struct cl_placement *p = placement_of(c, "ballast");

	if (p->id != CL_PLACEMENT_DEFAULT || p->superseded)
		run_fail(c->run, "a placement merged although it is %s", why);
	return !c->run->n_failures;
}

static void
read_ballast(struct client *c, uint32_t seconds)
{
	struct sim_pg_result r;

	for (uint32_t i = 0; i < 50 * seconds; i++) {
		client_insist(c, &r, "SELECT v FROM ballast WHERE k = %u", i);
		client_sleep(c, SECOND / 50);
	}
}

static void
rules_check(struct client *c)
{
	struct sim_pg_result r;

	/* Half the size that splits it does not merge it. */
	client_insist(c, &r, "DELETE FROM ballast WHERE k > 180");
	client_sleep(c, 10 * SECOND);
	if (!expect_unmerged(c, "large"))
		return;
	read_ballast(c, 4);
	client_insist(c, &r, "DELETE FROM ballast");
	read_ballast(c, 10);
	if (!expect_unmerged(c, "busy") || !all_merge(c) ||
	    !client_insist(c, &r, "CREATE TABLE late (k int PRIMARY KEY)"))
		return;
	if (placement_of(c, "late") != placement_of(c, "ballast") ||
	    placement_of(c, "late")->adoptions.begun != 1)
		run_fail(c->run, "a new table is in a superseded placement");
}

const struct scenario scenario_merge_rules = {
    .name = "merge_rules",
    .claim = "only a placement that is both small and idle merges",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = SECOND,
    .shape = rules_shape,
    .setup = spread,
    .work = rules_work,
    .check = rules_check,
};
