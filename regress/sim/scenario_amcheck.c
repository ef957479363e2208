/* amcheck finds no damage while rows change, shards move and entry tables come
 * and go. In the end it must find one damaged record of each kind. */
#include "cluster/entry_table.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "expr/type.h"
#include "regress/sim/scenarios.h"
#include "storage/runtime/catalog.h"

#define KEYS     24u
#define PAUSE_US 200000u
#define TRIES    300u

static const char *const indexes[] = {"t_pkey", "t_v", "t_w_key", "t_list"};

static unsigned
pick(struct client *c, unsigned n)
{
	return (unsigned)rng_below(&c->rng, n);
}

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
}

static void
setup(struct client *c)
{
	static const char *const steps[] = {
	    "CREATE EXTENSION IF NOT EXISTS amcheck",
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int, w int "
	    "UNIQUE)",
	    "CREATE INDEX IF NOT EXISTS t_v ON t (v)",
	    "CREATE INDEX IF NOT EXISTS t_list ON t USING gin ((ARRAY[v, w]))"};
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		client_insist(c, &r, "%s", steps[i]);
}

static const char *
any_statement(struct client *c)
{
	unsigned k = pick(c, KEYS);

	if (c->index == 0 && !pick(c, 20))
		return arena_printf(c->arena,
		    "ALTER CLUSTER SET (local_index_nodes = %u)",
		    pick(c, 2) * 100);
	if (c->index < 2)
		return arena_printf(c->arena, "SELECT bt_index_check('%s')",
		    indexes[pick(c, 4)]);
	if (!pick(c, 4))
		return arena_printf(c->arena, "DELETE FROM t WHERE k = %u", k);
	return arena_printf(c->arena,
	    "INSERT INTO t VALUES (%u, %u, %u) ON CONFLICT (k) DO UPDATE SET v "
	    "= "
	    "excluded.v, w = excluded.w",
	    k, pick(c, 5), k + KEYS * pick(c, 5));
}

static void
work(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", any_statement(c)) &&
	    strcmp(r.sqlstate, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE) != 0)
		client_went_well(c, &r);
}

/* ---- damage ---- */

/* The records of one table or index whose key ends with the number 1. */
struct search {
	struct arena *arena;
	struct str prefix, suffix;
	struct str key; /* of the first one */
	size_t len;     /* of its value */
};

static bool
find_record(void *arg, struct str key, struct str val)
{
	struct search *s = arg;

	if (!str_has_prefix(key, s->prefix))
		return false;
	if (key.len < s->suffix.len ||
	    !str_eq(str_skip(key, key.len - s->suffix.len), s->suffix))
		return true;
	s->key = arena_str(s->arena, key);
	s->len = val.len;
	return false;
}

enum part { LOCAL_ENTRY, OWNER, ENTRY_ROW };

/* Makes a local entry malformed, gives a unique entry another owner, or turns
 * the row of an entry table into a tombstone. Returns the number of disks
 * changed.
 */
static unsigned
damage(struct client *c, uint32_t id, enum part part)
{
	enum kv_file file = part == LOCAL_ENTRY ? KV_INDEX : KV_ROWS;
	struct fleet *f = c->run->fleet;
	struct buf prefix, suffix;
	unsigned changed = 0;

	buf_init(&prefix, c->arena);
	buf_init(&suffix, c->arena);
	buf_be32(&prefix, id);
	ex_key_put(&suffix, CL_TAG_NONE, CL_KEY_ASC, val_int(EX_INT4, 1));
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct engine_mem_disk *disk = f->nodes[i].disk.disk;
		struct search s = {
		    c->arena, buf_view(&prefix), .suffix = buf_view(&suffix)};

		engine_mem_each(disk, file, s.prefix, find_record, &s);
		if (!s.key.len)
			continue;
		if (file == KV_ROWS)
			engine_mem_strip(disk, s.key);
		engine_mem_damage(disk, file, s.key,
		    part == OWNER ? s.len - 1 : part == ENTRY_ROW);
		changed++;
	}
	return changed;
}

/* Returns the id of the index or of its ready entry table, or 0. */
static uint32_t
id_of(const struct client *c, const char *name, enum part part)
{
	const struct fleet *f = c->run->fleet;
	const struct cl_object *o;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		const struct cl_catalog *now =
		    f->nodes[i].ready ? f->nodes[i].node->catalog.snap : NULL;

		for (size_t at = 0; now && (o = cl_each(now, CL_INDEX, &at));) {
			const struct cl_entry_table *e =
			    cl_entry_table_of(now, &o->u.index);

			if (!str_eq(o->u.index.name, str_c(name)))
				continue;
			if (part != ENTRY_ROW)
				return o->id;
			if (e && e->state == CL_ENTRIES_READY)
				return e->def.id;
		}
	}
	return 0;
}

static bool
reports_damage(struct client *c, const char *index)
{
	struct sim_pg_result r;
	uint64_t started;

	client_sleep(c, PAUSE_US);
	return client_query(
		   c, &r, &started, "SELECT bt_index_check('%s')", index) &&
	       strcmp(r.sqlstate, ERRCODE_INDEX_CORRUPTED) == 0;
}

static void
check_finds(struct client *c, enum part part)
{
	struct sim_pg_result r;
	uint32_t id = 0;
	unsigned n = 0;

	client_insist(c, &r, "ALTER CLUSTER SET (local_index_nodes = %d)",
	    part == ENTRY_ROW ? 0 : 100);
	client_insist(c, &r,
	    "DROP TABLE IF EXISTS d; CREATE TABLE d (k int PRIMARY KEY, v "
	    "int); "
	    "CREATE %s INDEX d_v ON d (v); INSERT INTO d VALUES (1, 1), (2, "
	    "2), (3, 3)",
	    part == OWNER ? "UNIQUE" : "");
	for (unsigned i = 0; i < TRIES && !id; i++) {
		client_sleep(c, 5 * PAUSE_US);
		id = id_of(c, "d_v", part);
	}
	client_insist(c, &r, "SELECT bt_index_check('d_v')");
	if (!id || !damage(c, id, part))
		run_fail(c->run, "there is no record of kind %u", part);
	while (n < TRIES && !reports_damage(c, "d_v"))
		n++;
	if (n == TRIES)
		run_fail(c->run, "damage of kind %u was not found", part);
	client_insist(c, &r, "REINDEX INDEX d_v");
	client_insist(c, &r, "SELECT bt_index_check('d_v')");
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++)
		client_insist(c, &r, "SELECT bt_index_check('%s')", indexes[i]);
	for (enum part part = LOCAL_ENTRY; part <= ENTRY_ROW; part++)
		check_finds(c, part);
}

const struct scenario scenario_amcheck = {
    .name = "amcheck",
    .claim = "a check of an index reports all damage, and nothing else",
    .clients = 5,
    /* A check needs every node that has a replica. */
    .faults_not = CHAOS_DISK_LOSS,
    .scrub_us = 3600000000u, /* the damage must stay until it is checked */
    .think_us = 100000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
