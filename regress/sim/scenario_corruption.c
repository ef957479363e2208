/* Any byte of a row, a chunk or an index entry changes at one replica, while
 * other rows of the table are written. One REPAIR CLUSTER must restore it, or
 * in some runs the background scrub. */
#include <inttypes.h>

#include "base/metrics.h"
#include "cluster/chunk.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"
#include "storage/rows/index_terms.h"

#define MS       1000ull
#define SECOND   (1000 * MS)
#define SCRUB_US (100 * MS)
#define HEAL_US  (60 * SECOND)

#define CONTENT                                                                \
	"SELECT md5(string_agg(k || ':' || n || words || coalesce(big, ''), "  \
	"',' ORDER BY k)) FROM t WHERE k > 0"

struct state {
	struct str content;
	cl_stamp loaded; /* no row with a positive key is newer */
};

enum part { ROW, CHUNK, ENTRY, TOTALS, PARTS };

struct damage {
	struct client *client;
	struct fleet_node *node;
	enum part part;
	enum kv_file file;
	uint64_t candidates;
	struct str key, new_key, stored;
};

static uint32_t
pick(struct client *c, size_t n)
{
	return (uint32_t)rng_below(&c->rng, n);
}

static bool
scrubs(const struct client *c)
{
	return c->run->fleet->conf.scrub_us == SCRUB_US;
}

/* Every node has every row, and no replica takes a snapshot by itself. */
static void
shape(struct fleet_conf *f)
{
	f->scrub_us = f->nodes % 4 ? 0 : SCRUB_US;
	f->nodes = f->replication = 3;
	f->witness = f->shuffle_shards = f->entry_tables = false;
	f->level = 0;
}

static void
setup(struct client *c)
{
	static const char *const steps[] = {
	    "CREATE TABLE t (k int PRIMARY KEY, n int UNIQUE, words text, big "
	    "text) "
	    "WITH (toast_tuple_target = 128)",
	    "CREATE INDEX ON t (words)",
	    "CREATE INDEX ON t USING gin ((ARRAY[n, n % 3]))",
	    "CREATE SEARCH INDEX t_search ON t (words)",
	    "INSERT INTO t SELECT g, g, 'owes ' || g FROM generate_series(1, "
	    "24) g",
	    "UPDATE t SET big = (SELECT string_agg(md5(g::text), '') FROM "
	    "generate_series(1, 120) g) WHERE k = 7",
	    CONTENT};
	struct arena *a = sim_arena(c->run->sim);
	struct state *x = c->run->state = NEW(a, struct state);
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		if (!client_insist(c, &r, "%s", steps[i]))
			return;
	x->content = arena_str(a, sim_pg_value(&r, 0, 0));
	x->loaded = st_now(c->run->fleet->nodes->node);
	(void)client_insist(c, &r, "REPAIR CLUSTER");
}

/* ---- damage ---- */

/* A write could derive a new row from one whose damage nothing reveals. */
static bool
is_candidate(const struct damage *d, struct str key, struct str value)
{
	const struct state *x = d->client->run->state;
	struct cur id = cur_of(key);
	const struct cl_index *index =
	    cl_catalog_index(d->node->node->catalog.snap, cur_be32(&id));
	struct cl_row_head h;

	if (d->file == KV_INDEX)
		return index && (index->inverted &&
				    st_terms_is_kind(key, ST_TERMS_SUMS)) ==
				    (d->part == TOTALS);
	return cl_key_is_chunk(key) == (d->part == CHUNK) &&
	       cl_row_head(value, &h) && h.stamp <= x->loaded;
}

static bool
consider(void *arg, struct str key, struct str value)
{
	struct damage *d = arg;

	if (is_candidate(d, key, value) && !pick(d->client, ++d->candidates))
		d->key = arena_str(d->client->arena, key);
	return true;
}

/* The first bytes of a long value are the most varied. */
static void
change_byte(struct client *c, struct str bytes)
{
	uint32_t at = pick(c, bytes.len > 24 && pick(c, 2) ? 24 : bytes.len);
	uint32_t mask = pick(c, 2) ? 1u << pick(c, 8) : 1 + pick(c, 255);

	sim_trace(c->run->sim, "run", "damage: byte %u of %zu, mask %02x", at,
	    bytes.len, mask);
	((uint8_t *)(uintptr_t)bytes.p)[at] ^= (uint8_t)mask;
}

static bool
inflict(struct client *c, struct damage *d)
{
	struct engine_mem_disk *disk = d->node->disk.disk;
	/* Any key is a valid end of a bucket. */
	bool in_key =
	    !pick(c, 4) && !(d->part == TOTALS && c->run->fleet->conf.ordered);
	struct buf from;

	d->file = d->part < ENTRY ? KV_ROWS : KV_INDEX;
	buf_init(&from, c->arena);
	buf_be32(&from, CL_ID_FIRST);
	engine_mem_each(disk, d->file, buf_view(&from), consider, d);
	if (!d->candidates) {
		run_fail(c->run, "no record of kind %u is stored", d->part);
		return false;
	}
	d->new_key = arena_str(c->arena, d->key);
	d->stored =
	    arena_str(c->arena, engine_mem_stored(disk, d->file, d->key));
	sim_trace(c->run->sim, sim_host_name(d->node->host),
	    "damage: kind %u, id %u, in the %s", d->part,
	    cur_be32(
		&(struct cur){(const uint8_t *)d->key.p, d->key.len, false}),
	    in_key ? "key" : "value");
	change_byte(
	    c, in_key ? str_skip(d->new_key, CL_KEY_PREFIX) : d->stored);
	if (in_key && engine_mem_stored(disk, d->file, d->new_key).len)
		return false;
	engine_mem_forge(disk, d->file, d->key, d->new_key, d->stored);
	return true;
}

/* ---- repair ---- */

static bool
is_healed(const struct damage *d)
{
	const struct st_group *g;

	for (size_t at = 0; (g = st_group_next(d->node->node, &at));)
		if (g->incomplete || g->resync.damaged)
			return false;
	/* No group owns or reads a row with such a key. */
	if (d->file == KV_ROWS &&
	    str_has_prefix(str_skip(d->new_key, CL_KEY_PREFIX), ST_CHUNKS_END))
		return engine_mem_stored(d->node->disk.disk, KV_ROWS, d->key)
		    .len;
	return !str_eq(d->stored,
	    engine_mem_stored(d->node->disk.disk, d->file, d->new_key));
}

static void
expect_content(struct client *c)
{
	const struct state *x = c->run->state;
	struct sim_pg_result r;

	if (client_insist(c, &r, CONTENT) &&
	    !str_eq(sim_pg_value(&r, 0, 0), x->content))
		run_fail(c->run, "a query has returned a damaged value");
}

static uint64_t
findings(void)
{
	return metric_total(M_NODE_SCRUB_DIFFERENCES) +
	       metric_total(M_NODE_INDEX_MENDED);
}

static void
check(struct client *c)
{
	uint64_t before = findings();
	struct sim_pg_result r;

	if (client_insist(c, &r, "REPAIR CLUSTER") && findings() != before)
		run_fail(c->run, "the repair has left a difference");
	expect_content(c);
}

static void
damage_and_repair(struct client *c)
{
	struct damage d = {c, &c->run->fleet->nodes[pick(c, 3)],
	    .part = pick(c, 3) ? pick(c, PARTS) : ROW};
	uint64_t until = run_now(c->run) + HEAL_US;
	struct sim_pg_result r;

	if (!inflict(c, &d))
		return;
	if (!scrubs(c) && !client_insist(c, &r, "REPAIR CLUSTER"))
		return;
	while (!is_healed(&d) && run_now(c->run) < until)
		client_sleep(c, 10 * MS);
	if (!is_healed(&d))
		run_fail(c->run, "a damaged record of kind %u stays", d.part);
	check(c);
}

static void
work(struct client *c)
{
	struct sim_pg_result r;

	if (c->index == 1)
		damage_and_repair(c);
	else if (!scrubs(c))
		(void)client_insist(c, &r,
		    "INSERT INTO t VALUES (-%u, NULL, repeat('w ', %u)) ON "
		    "CONFLICT (k) DO UPDATE SET words = excluded.words",
		    pick(c, 4), pick(c, 4));
}

const struct scenario scenario_corruption = {
    .name = "corruption",
    .claim = "a repair restores any byte of a row, a chunk or an index entry",
    .clients = 2,
    .faults_not = CHAOS_ALL,
    .think_us = 50 * MS,
    .replication = 3,
    .log_retention = 1u << 24,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
