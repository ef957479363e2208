/* Any byte of a row, a chunk or an index entry changes at one replica, while
 * other rows of the table are written. One REPAIR CLUSTER must restore it, or
 * in some runs the background scrub. */
#include <inttypes.h>

#include "base/metrics.h"
#include "cluster/chunk.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"
#include "storage/repair/resync.h"
#include "storage/rows/buckets.h"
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
};

enum part { ROW, CHUNK, ENTRY, TOTALS, PARTS };

struct damage {
	struct client *client;
	struct fleet_node *node;
	enum part part;
	enum kv_file file;
	bool checksummed; /* any read of the record reveals the damage */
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
	/* Writes then come between the steps of a pass. */
	if (f->gateways == 1)
		f->page_bytes = 128;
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
	(void)client_insist(c, &r, "REPAIR CLUSTER");
}

/* ---- damage ---- */

/* A write could derive a new row from one whose damage nothing reveals. */
static bool
is_candidate(const struct damage *d, struct str key, struct str value)
{
	struct cur id = cur_of(key);
	const struct cl_index *index =
	    cl_catalog_index(d->node->node->catalog.snap, cur_be32(&id));
	struct cl_row_head h;

	if (d->file == KV_INDEX)
		return index && (index->inverted &&
				    st_terms_is_kind(key, ST_TERMS_SUMS)) ==
				    (d->part == TOTALS);
	return cl_key_is_chunk(key) == (d->part == CHUNK) &&
	       cl_row_head(value, &h) && !(h.flags & CL_ROW_TOMBSTONE) &&
	       !memmem(value.p, value.len, "busy", 4);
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
	if (d->file == KV_ROWS && pick(c, 2))
		engine_mem_strip(disk, d->key);
	else
		d->checksummed = d->file == KV_ROWS && !in_key;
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
	while (in_key && engine_mem_stored(disk, d->file, d->new_key).len)
		change_byte(c, str_skip(d->new_key, CL_KEY_PREFIX));
	if (!in_key && !d->checksummed && cl_key_is_interleaved(d->key)) {
		/* Only a checksum covers the redundant first bit of a slot. */
		*(uint8_t *)(uintptr_t)d->stored.p |= CL_SLOT_INTERLEAVED >> 8;
		if (str_eq(d->stored, engine_mem_stored(disk, d->file, d->key)))
			return false;
	}
	engine_mem_forge(disk, d->file, d->key, d->new_key, d->stored);
	return true;
}

/* ---- repair ---- */

static struct fleet_node *
sound_node(const struct damage *d)
{
	return &d->client->run->fleet->nodes[(d->node->index + 1) % 3];
}

struct totals {
	struct str prefix;
	uint64_t sums[2]; /* rows, and the terms of one column */
};

static bool
add_bucket(void *arg, struct str key, struct str value)
{
	struct totals *t = arg;
	uint64_t sums[2];

	if (!str_has_prefix(key, t->prefix))
		return false;
	(void)st_bucket_decode(value, sums, 2);
	t->sums[0] += sums[0];
	t->sums[1] += sums[1];
	return true;
}

/* A cut at a shard bound rewrites a damaged bucket, but keeps its error. */
static bool
totals_agree(const struct damage *d)
{
	struct totals t[2];

	for (uint32_t i = 0; i < 2; i++) {
		struct fleet_node *n = i ? sound_node(d) : d->node;

		t[i] = (struct totals){
		    .prefix = str_of(d->key.p, CL_KEY_PREFIX + 1)};
		engine_mem_each(
		    n->disk.disk, KV_INDEX, t[i].prefix, add_bucket, &t[i]);
	}
	return memcmp(t[0].sums, t[1].sums, sizeof t->sums) == 0;
}

static bool
is_healed(const struct damage *d)
{
	const struct st_group *g;

	for (size_t at = 0; (g = st_group_next(d->node->node, &at));)
		if (g->incomplete || g->resync.damaged)
			return false;
	if (d->part == TOTALS && d->client->run->fleet->conf.ordered &&
	    scrubs(d->client) && !totals_agree(d))
		return false;
	/* The two keys may belong to different groups, or to a dropped index.
	 */
	if (!str_eq(d->key, d->new_key) &&
	    (d->file == KV_ROWS || (d->part == ENTRY && scrubs(d->client))) &&
	    engine_mem_stored(sound_node(d)->disk.disk, d->file, d->key).len &&
	    !engine_mem_stored(d->node->disk.disk, d->file, d->key).len)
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

static void
rebuild_fiber(void *arg)
{
	struct st_group *g;

	for (size_t at = 0; (g = st_group_next(arg, &at));)
		if (g->gid.placement != CL_PLACEMENT_CATALOG &&
		    st_group_loaded(g))
			st_resync_damaged(g);
}

/* No statement fails or sees the damage, and no write or snapshot spreads it.
 */
static void
use_rows(struct client *c, const struct damage *d)
{
	static const char *const uses[] = {CONTENT,
	    "UPDATE t SET words = words || '' WHERE k > 0",
	    "INSERT INTO t SELECT generate_series(1, 24) ON CONFLICT DO "
	    "NOTHING",
	    "CREATE INDEX t_new ON t (n, words)",
	    "CREATE UNIQUE INDEX t_new ON t (n, words)"};
	struct fleet_node *other = sound_node(d);
	uint32_t use = pick(c, sizeof uses / sizeof *uses + 1);
	struct sim_pg_result r;

	if (!use)
		sim_spawn(other->host, "rebuild", rebuild_fiber, other->node);
	else if (client_insist(c, &r, "%s", uses[use - 1]))
		(void)client_insist(c, &r, "DROP INDEX IF EXISTS t_new");
	expect_content(c);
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
	if (d.checksummed)
		use_rows(c, &d);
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
		    "INSERT INTO t VALUES (-%u, NULL, repeat('busy ', %u)) ON "
		    "CONFLICT (k) DO UPDATE SET words = excluded.words",
		    pick(c, 4), 1 + pick(c, 4));
}

const struct scenario scenario_corruption = {
    .name = "corruption",
    .claim = "a repair restores any byte of a row, a chunk or an index entry",
    .clients = 2,
    .faults_not = CHAOS_ALL,
    .think_us = 20 * MS,
    .replication = 3,
    .log_retention = 1u << 24,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};

/* ---- two replicas, and no checksum ---- */

static void
shape_pair(struct fleet_conf *f)
{
	shape(f);
	f->scrub_us = SCRUB_US;
	f->nodes = f->replication = 2;
}

static bool
find_word(void *arg, struct str key, struct str value)
{
	struct damage *d = arg;
	const char *at = memmem(value.p, value.len, "right", 5);

	if (at)
		d->key = arena_str(d->client->arena, key);
	return !at;
}

static bool
stores(struct client *c, uint32_t node, struct str key, const char *word)
{
	struct str row = engine_mem_stored(
	    c->run->fleet->nodes[node].disk.disk, KV_ROWS, key);

	return row.len && memmem(row.p, row.len, word, strlen(word));
}

static void
setup_pair(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(
		c, &r, "CREATE TABLE t (k int PRIMARY KEY, word text)"))
		(void)client_insist(c, &r, "INSERT INTO t VALUES (1, 'right')");
}

static void
work_pair(struct client *c)
{
	client_sleep(c, SECOND);
}

static void
check_pair(struct client *c)
{
	struct damage d = {.client = c};
	uint32_t node = pick(c, 2);
	struct engine_mem_disk *disk = c->run->fleet->nodes[node].disk.disk;
	uint64_t before = findings(), until = run_now(c->run) + HEAL_US;
	struct sim_pg_result r;
	struct buf from;
	char *word;

	buf_init(&from, c->arena);
	buf_be32(&from, CL_ID_FIRST);
	engine_mem_each(disk, KV_ROWS, buf_view(&from), find_word, &d);
	ASSERT(d.key.len);
	engine_mem_strip(disk, d.key);
	d.stored = arena_str(c->arena, engine_mem_stored(disk, KV_ROWS, d.key));
	word = memmem(d.stored.p, d.stored.len, "right", 5);
	ASSERT(word);
	*word = 'n';
	engine_mem_forge(disk, KV_ROWS, d.key, d.key, d.stored);
	while (findings() < before + 2 && run_now(c->run) < until)
		client_sleep(c, 10 * MS);
	if (findings() < before + 2 || !stores(c, node, d.key, "night") ||
	    !stores(c, !node, d.key, "right"))
		run_fail(c->run, "the scrub must report a tie, and keep both");
	if (client_insist(c, &r, "REPAIR CLUSTER") &&
	    (!str_eq(sim_pg_value(&r, 0, 2), STR("1")) ||
		!stores(c, node, d.key, "night") ||
		!stores(c, !node, d.key, "right")))
		run_fail(c->run, "the repair must report a tie, and keep both");
	if (client_insist(c, &r, "UPDATE t SET word = 'right'") &&
	    client_insist(c, &r, "REPAIR CLUSTER") &&
	    !str_eq(sim_pg_value(&r, 0, 2), STR("0")))
		run_fail(c->run, "a write must end the tie");
}

const struct scenario scenario_tied_values = {
    .name = "tied_values",
    .claim = "only a write chooses between two values without checksums",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = 20 * MS,
    .replication = 2,
    .shape = shape_pair,
    .setup = setup_pair,
    .work = work_pair,
    .check = check_pair,
};
