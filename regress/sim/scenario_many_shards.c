/* The number of shards grows with the square of the number of nodes, to over
 * 20,000 with --nodes 100. The shards must spread evenly and come to rest, and
 * then cause no messages. */
#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "regress/sim/net_sim.h"
#include "regress/sim/scenarios.h"

#define SECOND   1000000ull
#define TABLES   4u
#define BATCH    500u /* rows */
#define CALM_S   10u  /* without a catalog change */
#define LISTEN_S 10u
/* For each node and second, beside heartbeats. They are the polls for the
 * catalog and for holds, whose number does not depend on the shards. */
#define FRAMES_MAX 20u

struct traffic {
	struct sim *sim;
	uint64_t beats, surveys, others;
};

/* A shard has room for three rows. */
static void
shape(struct fleet_conf *f)
{
	f->nodes = f->nodes < 5 ? 5 : f->nodes;
	f->replication = 3;
	f->level = 0;
	f->ordered = true;
	f->shuffle_shards = false;
	f->min_groups = 1;
	f->shard_bytes = 400;
	f->spread_bytes = 2000;
	f->split_bytes = 0;
	f->merge_after_us = 3600 * SECOND;
	f->gateways = 1;
	f->leader_lease_us = 600000;
	f->sweep_interval_us = 2 * SECOND;
	f->beat_us = SECOND / 10;
	f->page_bytes = 1u << 20;
}

static uint32_t
rows_of_table(const struct client *c)
{
	uint32_t nodes = c->run->fleet->conf.nodes;

	return 4 * nodes * nodes / TABLES;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	for (uint32_t t = 0; t < TABLES; t++)
		client_insist(c, &r,
		    "CREATE TABLE IF NOT EXISTS t%u (k int PRIMARY KEY, v "
		    "text)",
		    t);
}

static void
work(struct client *c)
{
	client_sleep(c, SECOND);
}

static void
await_rest(struct client *c)
{
	uint64_t version = 0;

	for (uint32_t calm = 0; calm < CALM_S && c->run->phase == RUN_CHECK;
	     calm++) {
		uint64_t now =
		    cl_catalog_version(scenario_newest_catalog(c->run->fleet));

		if (now != version)
			calm = 0;
		version = now;
		client_sleep(c, SECOND);
	}
}

static void
frame_ev(
    void *arg, struct sim_host *from, struct sim_host *to, struct str frame)
{
	struct traffic *t = arg;
	struct arena *a = arena_new(sim_arena(t->sim), "frame");
	struct cl_frame f;

	(void)from;
	(void)to;
	if (!cl_frame_read(a, frame, &f)) {
		if (f.kind == CL_MSG_BEAT || f.kind == CL_MSG_BEATEN)
			t->beats++;
		else if (f.kind == CL_MSG_SHARD_STATS_GET)
			t->surveys++;
		else
			t->others++;
	}
	arena_free(a);
}

/* A node beats ten times a second with the nodes that share its home groups or
 * the catalog, and once a second with the others. */
static void
listen_at_rest(struct client *c)
{
	uint64_t nodes = c->run->fleet->conf.nodes, each = nodes * LISTEN_S;
	struct traffic *t = NEW(sim_arena(c->run->sim), struct traffic);

	t->sim = c->run->sim;
	sim_net_tap(t->sim, frame_ev, t);
	client_sleep(c, LISTEN_S * SECOND);
	printf(
	    "at rest: %.2f surveys, and %.1f heartbeats and %.1f other frames "
	    "for each node and second\n",
	    (double)t->surveys / (double)nodes, (double)t->beats / (double)each,
	    (double)t->others / (double)each);
	if (t->surveys > nodes || t->others > FRAMES_MAX * each ||
	    t->beats > 2 * (nodes + 160) * each)
		run_fail(c->run, "an idle cluster sends too many frames");
}

/* The query returns the verdict, and the figures behind it. */
static void
expect(struct client *c, const char *claim, const char *sql)
{
	struct sim_pg_result r;

	if (!client_insist(c, &r, "%s", sql))
		return;
	printf("%s: %.*s\n", claim, STR_FMT(r.values[1]));
	if (!str_eq(r.values[0], STR("t")))
		run_fail(c->run, "it is not true that %s", claim);
}

static void
check(struct client *c)
{
	uint32_t nodes = c->run->fleet->conf.nodes, rows = rows_of_table(c);
	struct sim_pg_result r;

	for (uint32_t t = 0; t < TABLES; t++)
		for (uint32_t k = 0; k < rows; k += BATCH)
			client_insist(c, &r,
			    "INSERT INTO t%u SELECT g, repeat('x', 100) FROM "
			    "generate_series(%u, least(%u, %u)) g ON CONFLICT "
			    "DO NOTHING",
			    t, k + 1, k + BATCH, rows);
	await_rest(c);
	listen_at_rest(c);
	expect(c, "the shards have split and arrived",
	    arena_printf(c->arena,
		"SELECT count(*) >= %u AND max(bytes) <= 400 AND "
		"count(moving_to) = 0 AND sum(rows) = %u, (count(*), "
		"max(bytes), count(moving_to), sum(rows)) FROM skaidb.shards",
		TABLES * rows / 3, TABLES * rows));
	expect(c, "each node leads one group, and an even share",
	    arena_printf(c->arena,
		"SELECT count(*) = %u AND max(groups) = 1 AND max(b) - min(b) "
		"<= greatest(avg(b) / 5, 600), (count(*), max(groups), min(b), "
		"max(b)) FROM (SELECT sum(bytes) AS b, "
		"count(DISTINCT slot) AS groups FROM skaidb.shards GROUP BY "
		"nodes[1]) x",
		nodes));
	for (uint32_t t = 0; t < TABLES; t++)
		expect(c, "all rows are there",
		    arena_printf(c->arena,
			"SELECT count(DISTINCT k) = %u, count(*) FROM t%u",
			rows, t));
}

const struct scenario scenario_many_shards = {
    .name = "many_shards",
    .claim = "ordered shards spread evenly, and cost nothing at rest",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
