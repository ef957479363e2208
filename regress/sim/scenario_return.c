/* Tables leave the default placement and return to it, again and again, under
 * load and faults. Each return ends with an adoption
 * (storage/placement/adopt.h). */
#include "cluster/catalog.h"
#include "regress/sim/scenarios.h"

#define SECOND  1000000ull
#define MERGE_S 180u /* until the last placement is removed, without faults */

bool
scenario_command(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (c->run->phase != RUN_WORK ||
	    !client_query(c, &r, &started, "%s", sql))
		return false;
	if (strcmp(r.sqlstate, "55000") != 0 &&
	    strcmp(r.sqlstate, "55006") != 0)
		client_expect_fair(c, &r);
	return r.status == SIM_PG_OK;
}

static void
alter(struct client *c, const char *table, const char *how)
{
	(void)scenario_command(
	    c, arena_printf(c->arena, "ALTER TABLE %s %s", table, how));
}

/* With the cluster's own replication factor the table leaves its groups, but
 * mostly stays on its nodes, so it can return at once. The factor never falls,
 * because a disk may be lost. */
void
leave_and_return(struct client *c, const char *const *tables, uint32_t n)
{
	const char *table = tables[rng_below(&c->rng, n)];
	uint32_t copies =
	    c->run->fleet->conf.replication + !rng_below(&c->rng, 4);

	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	alter(
	    c, table, arena_printf(c->arena, "SET (replication = %u)", copies));
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	if (!rng_below(&c->rng, 4))
		alter(c, table, "CANCEL MOVE");
	alter(c, table, "RESET (replication)");
}

bool
all_return(struct client *c, const char *const *tables, uint32_t n)
{
	uint64_t until = run_now(c->run) + MERGE_S * SECOND;
	uint32_t level = c->run->fleet->conf.level;
	struct sim_pg_result r;

	for (uint32_t i = 0; i < n; i++)
		if (!move_ends(c) ||
		    !client_insist(
			c, &r, "ALTER TABLE %s RESET (replication)", tables[i]))
			return false;
	while ((!level || level >= CL_FEATURE_RANGED_PLACEMENTS) &&
	       client_insist(c, &r,
		   "SELECT 1 FROM skaidb.groups WHERE placement > %u",
		   CL_PLACEMENT_DEFAULT) &&
	       r.n_rows) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "a table that has returned keeps "
					 "groups of its own");
			return false;
		}
		client_sleep(c, SECOND);
		arena_reset(c->arena);
	}
	return move_ends(c);
}

/* Ordered tables that exceed storage.split_size keep their own placement. */
void
return_shape(struct fleet_conf *f)
{
	if (f->ordered)
		f->split_bytes = 0;
}

static const char *const tables[] = {"t", "c"};

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	takeover_setup(c);
	if (client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)"))
		client_insist(
		    c, &r, "CREATE UNIQUE INDEX IF NOT EXISTS c_n ON c (n, k)");
}

/* An index is also created and dropped while an adoption may be in progress. */
static void
work(struct client *c)
{
	if (c->index != 1) {
		takeover_work(c);
		return;
	}
	if (!rng_below(&c->rng, 4) && remove_lost(c))
		return;
	leave_and_return(c, tables, 2);
	client_sleep(c, rng_exp(&c->rng, SECOND / 20));
	if (!rng_below(&c->rng, 3))
		(void)scenario_command(
		    c, rng_below(&c->rng, 2)
			   ? "CREATE INDEX IF NOT EXISTS t_vk ON t (v, k)"
			   : "DROP INDEX IF EXISTS t_vk");
}

static void
check(struct client *c)
{
	if (replace_ends(c) && all_return(c, tables, 2))
		takeover_check(c);
}

const struct scenario scenario_return = {
    .name = "return",
    .claim = "tables return to shared groups, and no client notices",
    .clients = 6,
    .faults = CHAOS_NODE_KILL | CHAOS_PARTITION,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .replication = 3,
    .shape = return_shape,
    .setup = setup,
    .work = work,
    .check = check,
};
