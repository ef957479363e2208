/* Pages by a local index of an ordered table, whose shards keep moving. Nodes
 * end their pages among the entries of other shards, and the gateway has to
 * resume them in time (gateway/kv/source_pace.c). */
#include "regress/sim/scenarios.h"

#define ROWS 900u

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->ordered = true;
	f->shard_bytes = 12000;
	f->shuffle_shards = true;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r, "ALTER CLUSTER SET (local_index_nodes = 100)");
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS log (k int PRIMARY KEY, at int)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS log_at ON log (at)");
	client_insist(c, &r,
	    "INSERT INTO log SELECT g, g FROM generate_series(1, %u) g ON "
	    "CONFLICT DO NOTHING",
	    ROWS);
}

/* Adding 0 to the column keeps a subquery off the index. */
static const char *
comparison(struct client *c)
{
	const char *way = rng_below(&c->rng, 2) ? "ASC" : "DESC";
	unsigned from = (unsigned)rng_below(&c->rng, ROWS / 2);
	unsigned step = 1 + (unsigned)rng_below(&c->rng, ROWS / 4);
	const char *filter =
	    step % 4 ? arena_printf(c->arena, "k %% %u = 0", step) : "true";
	struct buf b;

	buf_init(&b, c->arena);
	buf_printf(
	    &b, "SET enable_seqscan = off; SET enable_sort = off; SELECT ");
	for (int plain = 0; plain < 2; plain++) {
		const char *at = plain ? "at + 0" : "at";

		buf_printf(&b,
		    "array(SELECT k FROM log WHERE %s > %u AND %s ORDER BY %s "
		    "%s, k %s LIMIT 5) || "
		    "(SELECT count(DISTINCT k)::int FROM (SELECT k FROM log "
		    "WHERE %s > %u AND %s LIMIT 5) s)%s",
		    at, from, filter, at, way, way, at, from, filter,
		    plain ? "" : ", ");
	}
	return buf_cstr(&b);
}

static void
work(struct client *c)
{
	bool reads = c->index % 2;
	struct sim_pg_result r;
	const char *sql =
	    reads ? comparison(c)
		  : arena_printf(c->arena,
			"UPDATE log SET at = at * 7 %% %u WHERE k = %u", ROWS,
			(unsigned)rng_below(&c->rng, ROWS));

	if (!client_connect(c) || !client_in_block(c, c->connects, &r, sql) ||
	    !client_went_well(c, &r) || !reads)
		return;
	if (!str_eq(sim_pg_value(&r, 0, 0), sim_pg_value(&r, 0, 1)))
		run_fail(c->run, "the index has %.*s, the table %.*s: %s",
		    STR_FMT(sim_pg_value(&r, 0, 0)),
		    STR_FMT(sim_pg_value(&r, 0, 1)), sql);
}

const struct scenario scenario_index_pages = {
    .name = "index_pages",
    .claim = "a page by a local index has the first rows of all shards",
    .clients = 4,
    .think_us = 200000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = work,
    .apart = true,
};
