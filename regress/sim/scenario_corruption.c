/* Any byte of a row, a chunk or an index entry changes at one replica, while
 * other rows of the table are written. One REPAIR CLUSTER must restore it, or
 * in some runs the background scrub. The scenario `damaged_keys` aims at the
 * bytes that say where a record belongs. */
#include <inttypes.h>

#include "base/metrics.h"
#include "cluster/chunk.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"
#include "storage/raft/group.h"
#include "storage/repair/resync.h"
#include "storage/rows/buckets.h"
#include "storage/rows/folded.h"
#include "storage/rows/index_terms.h"

#define MS       1000ull
#define SECOND   (1000 * MS)
#define SCRUB_US (100 * MS)
#define HEAL_US  (60 * SECOND)
#define ONE_PAGE (64u << 10) /* holds all rows */

#define ROWS                                                                   \
	"(SELECT 't' || k || ':' || n || words || md5(coalesce(big, '')) "     \
	"FROM t WHERE k > 0 "                                                  \
	"UNION ALL SELECT 'u' || k || ':' || n FROM u) r (r)"
#define CONTENT "SELECT md5(string_agg(r, ',' ORDER BY r)) FROM " ROWS
#define FOREIGN_ROWS                                                           \
	"SELECT (SELECT count(*) FROM t WHERE n <> k OR words IS NULL) + "     \
	"(SELECT count(*) FROM u WHERE n IS DISTINCT FROM -k)"

struct state {
	struct str content;
	bool comparing; /* the writer pauses */
};

enum part { ROW, CHUNK, ENTRY, TOTALS, TOMBSTONE, SYSTEM_ROW, PARTS };

/* Keys and values are as the engine stores them. */
struct damage {
	struct client *client;
	struct fleet_node *node;
	enum part part;
	enum kv_file file;
	bool checksummed; /* any read of the record reveals the damage */
	bool missing;     /* no record has the old key */
	struct str key, new_key, stored;
};

struct records {
	struct arena *arena;
	struct cl_row *list;
	uint32_t n, cap;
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
	/* From level 2, SETUP upgrades and keeps a plain placement. */
	if (f->level != CL_LEVEL_2)
		f->level = 0;
	/* Writes then come between the steps of a pass. */
	if (f->gateways == 1)
		f->page_bytes = 128;
}

/* Table u is ordered if t is hashed, and the reverse. */
static void
setup(struct client *c)
{
	const char *const steps[] = {
	    "CREATE TABLE t (k int PRIMARY KEY, n int UNIQUE, words text, big "
	    "text)",
	    "CREATE SEQUENCE s",
	    c->run->fleet->conf.ordered ? "CREATE TABLE u (k int PRIMARY KEY, "
					  "n int) WITH (sharding = 'hash')"
					: "CREATE TABLE u (k int PRIMARY KEY, "
					  "n int) WITH (sharding = 'range')",
	    "ALTER TABLE t SET (toast_tuple_target = 128)",
	    "CREATE INDEX ON u (n)", "CREATE INDEX ON t (words)",
	    "CREATE INDEX ON t USING gin ((ARRAY[n, n % 3]))",
	    "CREATE SEARCH INDEX t_search ON t (words)",
	    "INSERT INTO t SELECT g, g, 'owes ' || g FROM generate_series(1, "
	    "25) g",
	    "INSERT INTO u SELECT g, -g FROM generate_series(31, 46) g",
	    "DELETE FROM t WHERE k = 25", "SELECT nextval('s')",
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

/* ---- stored records ---- */

static void
add_record(void *arg, struct str key, struct str value)
{
	struct records *r = arg;

	r->list = arena_more(r->arena, r->list, r->n, &r->cap, sizeof *r->list);
	r->list[r->n++] = (struct cl_row){key, value};
}

/* They are valid until the caller yields or changes the disk. */
static struct records
records_of(struct arena *a, const struct fleet_node *n, enum kv_file file)
{
	struct records r = {.arena = a};

	engine_mem_each_stored(n->disk.disk, file, add_record, &r);
	return r;
}

static uint32_t
id_of(struct str key)
{
	struct cur c = cur_of(key);

	return cur_be32(&c);
}

static struct str
after_slot(struct cl_row r)
{
	return str_skip(r.value, cl_key_is_interleaved(r.key) ? 2 : 0);
}

static const char *
in_hex(struct arena *a, struct str bytes)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < bytes.len && i < 40; i++)
		buf_printf(&b, "%02x", (uint8_t)bytes.p[i]);
	return buf_cstr(&b);
}

static const struct cl_index *
index_of(const struct fleet_node *n, struct str key)
{
	return cl_catalog_index(n->node->catalog.snap, id_of(key));
}

/* ---- damage ---- */

static enum part
part_of(const struct damage *d, struct cl_row r)
{
	const struct cl_index *index = index_of(d->node, r.key);
	struct str row = after_slot(r);
	struct cl_row_head h;

	if (d->file == KV_INDEX)
		return index && index->inverted &&
			       st_terms_is_kind(r.key, ST_TERMS_SUMS)
			   ? TOTALS
			   : ENTRY;
	if (id_of(r.key) < CL_ID_FIRST)
		return SYSTEM_ROW;
	if (st_has_checksum(row))
		row = str_skip(row, ST_CHECKSUM_BYTES);
	if (cl_row_head(row, &h) && h.flags & CL_ROW_TOMBSTONE)
		return TOMBSTONE;
	return cl_key_is_chunk(r.key) ? CHUNK : ROW;
}

static void
flip(struct str bytes, size_t at, uint32_t mask)
{
	((uint8_t *)(uintptr_t)bytes.p)[at] ^= (uint8_t)mask;
}

/* The first bytes of a long value are the most varied. */
static void
change_byte(struct client *c, struct str bytes)
{
	uint32_t at = pick(c, bytes.len > 24 && pick(c, 2) ? 24 : bytes.len);

	flip(bytes, at, pick(c, 2) ? 1u << pick(c, 8) : 1 + pick(c, 255));
}

/* Random bytes would seldom give a key that means something else. */
static void
change_place(struct client *c, struct damage *d, const struct records *all)
{
	const struct str key = d->new_key;
	const struct str slot = cl_key_is_interleaved(key)
				    ? str_of(d->stored.p, 2)
				    : str_of(key.p + 4, 2);
	const size_t rest = key.len - CL_KEY_PREFIX;
	size_t at;

	switch (pick(c, 12)) {
	case 0:
	case 1: /* an id that is in use */
		flip(
		    key, 3, id_of(key) ^ id_of(all->list[pick(c, all->n)].key));
		break;
	case 2: /* one of another kind, or one that will soon be assigned */
		flip(key, 3, pick(c, 16));
		break;
	case 3: /* into the range of system tables, or out of it */
		flip(key, 2, CL_ID_FIRST >> 8);
		break;
	case 4: /* the other layout */
		flip(key, 4, CL_SLOT_INTERLEAVED >> 8);
		break;
	case 5:
		flip(slot, 0, CL_SLOT_INTERLEAVED >> 8);
		break;
	case 6: /* the slot of ordered keys, or another group's */
		at = pick(c, 2);
		flip(slot, at, at ? 1 : 0x40);
		break;
	case 7: /* among the chunks or totals, or beyond them */
		at = CL_KEY_PREFIX + pick(c, 2);
		if (at < key.len)
			flip(key, at, ~(uint32_t)key.p[at]);
		break;
	case 8: /* between its neighbours */
		if (rest)
			flip(key, key.len - 1, pick(c, 8));
		break;
	default:
		change_byte(c, str_of(key.p, CL_KEY_PREFIX));
	}
}

/* An engine cannot store two records under one key. */
static bool
is_possible(const struct damage *d, const struct records *all)
{
	for (const struct cl_row *r = all->list; r < all->list + all->n; r++)
		if (str_eq(r->key, d->new_key))
			return str_eq(r->key, d->key) &&
			       !str_eq(r->value, d->stored);
	return true;
}

/* Half of the rows lose their checksum, as if a release had stored them. Not so
 * those that may be rewritten, since a write would spread unnoticed damage. */
static bool
choose_record(struct client *c, struct damage *d)
{
	const struct records all = records_of(c->arena, d->node, d->file);
	uint32_t candidates = 0;
	struct cl_row chosen = {STR_NONE, STR_NONE};

	for (uint32_t i = 0; i < all.n; i++)
		if (part_of(d, all.list[i]) == d->part &&
		    !pick(c, ++candidates))
			chosen = all.list[i];
	if (!candidates && d->part != TOMBSTONE)
		run_fail(c->run, "no record of kind %u is stored", d->part);
	if (!candidates)
		return false;
	d->key = arena_str(c->arena, chosen.key);
	d->checksummed =
	    d->file == KV_ROWS && st_has_checksum(after_slot(chosen));
	if (d->checksummed && d->part != SYSTEM_ROW && pick(c, 2) &&
	    !memmem(chosen.value.p, chosen.value.len, "busy", 4)) {
		engine_mem_strip(d->node->disk.disk, d->key);
		d->checksummed = false;
	}
	return true;
}

static void
inflict(struct client *c, struct damage *d)
{
	struct engine_mem_disk *disk = d->node->disk.disk;
	const struct records all = records_of(c->arena, d->node, d->file);
	const bool aims = c->run->opts.scenario == &scenario_damaged_keys;
	bool moves;

	do {
		d->new_key = arena_str(c->arena, d->key);
		d->stored = arena_str(
		    c->arena, engine_mem_stored(disk, d->file, d->key));
		if (aims)
			change_place(c, d, &all);
		else
			change_byte(c, pick(c, 3) ? d->stored : d->new_key);
	} while (!is_possible(d, &all));
	moves = !str_eq(d->key, d->new_key);
	/* Sometimes the original is back already, as after a rebuild of its
	 * group. Only the record itself then shows the damage. */
	d->missing = moves && pick(c, 3);
	sim_trace(c->run->sim, sim_host_name(d->node->host),
	    "damage: kind %u, %s %s %s, value %s", d->part,
	    in_hex(c->arena, d->key),
	    moves && !d->missing ? "also at" : "becomes",
	    in_hex(c->arena, d->new_key), in_hex(c->arena, d->stored));
	if (moves && !d->missing)
		engine_mem_add(disk, d->file, d->new_key, d->stored);
	else
		engine_mem_forge(disk, d->file, d->key, d->new_key, d->stored);
}

/* ---- comparing the replicas ---- */

static struct fleet_node *
sound_node(const struct damage *d)
{
	return &d->client->run->fleet->nodes[(d->node->index + 1) % 3];
}

static bool
is_of_totals(
    const struct fleet_node *n, struct cl_row r, enum st_terms_kind kind)
{
	const struct cl_index *index = index_of(n, r.key);
	struct cur slot = cur_of(r.value);

	return st_terms_is_kind(r.key, kind) && index &&
	       ex_index_is_search(index) &&
	       cl_key_slot_of(r.key) == CL_SLOT_INTERLEAVED &&
	       cur_be16(&slot) == CL_SLOT_ORDERED;
}

/* Each node cuts the totals of an ordered table at keys of its own. So this
 * takes the buckets out of the list, and compares them with the entries that
 * they count. Returns a wrong bucket or an uncounted entry, if there is one. */
static struct str
take_buckets(const struct fleet_node *n, struct records *all)
{
	struct records items = {.arena = all->arena};
	uint32_t kept = 0, counted = 0;

	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_row r = all->list[i];
		struct st_terms_sums rest = {{0}};
		struct str end;

		if (is_of_totals(n, r, ST_TERMS_ROW))
			add_record(&items, r.key, after_slot(r));
		if (!is_of_totals(n, r, ST_TERMS_SUMS)) {
			all->list[kept++] = r;
			continue;
		}
		end = str_skip(r.key, CL_KEY_PREFIX + 1);
		if (!st_bucket_decode(after_slot(r), rest.n, 2))
			return r.key;
		while (counted < items.n &&
		       str_cmp(
			   str_skip(items.list[counted].key, CL_KEY_PREFIX + 1),
			   end) < 0)
			st_terms_sums_add(
			    &rest, items.list[counted++].value, -1);
		if (rest.n[0] || rest.n[1] || str_cmp(end, CL_CHUNKS_FROM) > 0)
			return r.key;
	}
	all->n = kept;
	return counted < items.n ? items.list[counted].key : STR_NONE;
}

/* The stops of a folded index are no entries. They only shorten the engine's
 * walks, so no check finds one missing (storage/rows/folded.h). */
static void
drop_stops(const struct fleet_node *n, struct records *all)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_row r = all->list[i];
		const struct cl_index *index = index_of(n, r.key);
		const struct str rest = str_skip(r.key, CL_KEY_PREFIX);

		if (!index || !st_index_may_fold(index) ||
		    !str_eq(after_slot(r), ST_ENTRY_NEGATIVE) ||
		    (rest.len && !str_eq(rest, STR("\xef"))))
			all->list[kept++] = r;
	}
	all->n = kept;
}

/* One replica may store a row with its checksum, and another without. */
static bool
adds_checksum(struct cl_row with, struct cl_row without)
{
	const struct str row = after_slot(without);

	return kv_checksum_matches(with.key, with.value) &&
	       str_has_prefix(with.value,
		   str_of(without.value.p, without.value.len - row.len)) &&
	       str_eq(str_skip(after_slot(with), ST_CHECKSUM_BYTES), row);
}

/* Returns the first key at which the files of two nodes differ, if any. */
static struct str
difference(struct arena *a, const struct fleet_node *one,
    const struct fleet_node *other, enum kv_file file)
{
	struct records x = records_of(a, one, file);
	struct records y = records_of(a, other, file);
	struct str key;

	if (file == KV_INDEX && ((key = take_buckets(one, &x)).len ||
				    (key = take_buckets(other, &y)).len))
		return key;
	if (file == KV_INDEX) {
		drop_stops(one, &x);
		drop_stops(other, &y);
	}
	for (uint32_t i = 0; i < x.n && i < y.n; i++) {
		const struct cl_row p = x.list[i], q = y.list[i];

		if (!str_eq(p.key, q.key))
			return str_cmp(p.key, q.key) < 0 ? p.key : q.key;
		if (!str_eq(p.value, q.value) && !adds_checksum(p, q) &&
		    !adds_checksum(q, p))
			return p.key;
	}
	if (x.n == y.n)
		return STR_NONE;
	return x.n > y.n ? x.list[y.n].key : y.list[x.n].key;
}

static bool
is_rebuilding(const struct fleet *f)
{
	const struct st_group *g;

	for (uint32_t i = 0; i < 3; i++)
		for (size_t at = 0; (g = st_group_next(f->nodes[i].node, &at));)
			if (g->incomplete || g->resync.damaged)
				return true;
	return false;
}

/* Returns NULL if all replicas serve, and all nodes store the same records. */
static const char *
what_is_left(struct arena *a, const struct fleet *f)
{
	if (is_rebuilding(f))
		return "a replica is not rebuilt";
	for (uint32_t i = 0; i < 4; i++) {
		const bool rows = i < 2;
		struct str key = difference(a, f->nodes, &f->nodes[1 + i % 2],
		    rows ? KV_ROWS : KV_INDEX);

		if (key.len)
			return arena_printf(a,
			    "the replicas differ in the %s %s",
			    rows ? "row" : "entry", in_hex(a, key));
	}
	return NULL;
}

/* Followers lag, and indexes are rebuilt and purged in the background. */
static bool
await_equal(struct client *c, const struct damage *d)
{
	const uint64_t until = run_now(c->run) + HEAL_US;
	struct arena *a = arena_new(c->arena, "records");
	struct state *x = c->run->state;
	const char *left;

	x->comparing = true;
	while ((left = what_is_left(a, c->run->fleet)) &&
	       run_now(c->run) < until) {
		arena_reset(a);
		client_sleep(c, 50 * MS);
	}
	x->comparing = false;
	if (left)
		run_fail(c->run, "after damage to %s, now %s: %s",
		    in_hex(a, d->key), in_hex(a, d->new_key), left);
	return !left;
}

/* ---- repair ---- */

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

/* A missing row shows only in a recount, so a query may omit it until then. But
 * no table may show the record under its new key. An id that no table has must
 * stop no snapshot, and one of a single page must not copy the loss. */
static void
use_other_rows(struct client *c, const struct damage *d)
{
	const struct fleet *f = c->run->fleet;
	const uint64_t until = run_now(c->run) + HEAL_US;
	struct fleet_node *receiver = d->node;
	struct sim_pg_result r;

	if (client_insist(c, &r, FOREIGN_ROWS) &&
	    !str_eq(sim_pg_value(&r, 0, 0), STR("0")))
		run_fail(c->run, "a query has returned a row of another key");
	if (id_of(d->new_key) < 2 * CL_ID_FIRST)
		return;
	if (f->conf.page_bytes >= ONE_PAGE && !scrubs(c) && pick(c, 2))
		receiver = sound_node(d);
	sim_spawn(receiver->host, "rebuild", rebuild_fiber, receiver->node);
	do
		client_sleep(c, 50 * MS);
	while (is_rebuilding(f) && run_now(c->run) < until);
	if (is_rebuilding(f))
		run_fail(c->run, "a row of no table stops a snapshot");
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
	struct sim_pg_result r;

	d.file = d.part == ENTRY || d.part == TOTALS ? KV_INDEX : KV_ROWS;
	if (!choose_record(c, &d))
		return;
	inflict(c, &d);
	if (d.checksummed && d.missing)
		use_other_rows(c, &d);
	else if (d.checksummed)
		use_rows(c, &d);
	if (!scrubs(c) && !client_insist(c, &r, "REPAIR CLUSTER"))
		return;
	if (await_equal(c, &d))
		check(c);
}

static void
work(struct client *c)
{
	const struct state *x = c->run->state;
	struct sim_pg_result r;

	if (c->index == 1)
		damage_and_repair(c);
	else if (!scrubs(c) && !x->comparing)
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
    .upgrades = true,
};

/* With few groups a repair is short, so a run has time for many. */
static void
shape_small(struct fleet_conf *f)
{
	shape(f);
	if (f->slots > 4)
		f->slots = 4;
	f->page_bytes = f->gateways == 1 ? 1024 : ONE_PAGE;
}

const struct scenario scenario_damaged_keys = {
    .name = "damaged_keys",
    .claim = "a repair finds a record whose key names another table or slot",
    .clients = 2,
    .faults_not = CHAOS_ALL,
    .think_us = 50 * MS,
    .replication = 3,
    .log_retention = 1u << 24,
    .shape = shape_small,
    .setup = setup,
    .work = work,
    .check = check,
    .upgrades = true,
};

/* ---- two replicas, and no checksum ---- */

static void
shape_pair(struct fleet_conf *f)
{
	shape(f);
	f->level = 0;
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
	engine_mem_forge(disk, KV_ROWS, d.key, STR_NONE, d.stored);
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
