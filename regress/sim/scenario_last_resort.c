/* Scripts in which a corrupt row has no sound replica within reach
 * (storage/repair/corrupt.h), or an old version is corrupt. */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/repair/corrupt.h"
#include "storage/repair/resync.h"

#define MS       SCRIPT_MS
#define SECOND   (1000ull * MS)
#define WAIT_MS  25000u
#define ATTEMPTS 4u

#define LEADER  (SCRIPT_ONE + 1)
#define REBUILT (SCRIPT_ONE + 2)
#define OTHER   (SCRIPT_ONE + 3)

#define SUM "SELECT sum(v) FROM three"
/* Of a key in the history (storage/rows/history.h). */
#define KIND_AT 8

struct search {
	struct arena *arena;
	enum kv_file file;
	uint32_t skips;
	struct str prefix, key;
};

/* Finds the row after `skips` others, or the newest record of old versions. */
static bool
consider(void *arg, struct str key, struct str value)
{
	struct search *x = arg;

	(void)value;
	if (!str_has_prefix(key, x->prefix))
		return false;
	if (x->file == KV_ROWS || key.p[KIND_AT] == 'R' ||
	    key.p[KIND_AT] == 'P')
		x->key = arena_str(x->arena, key);
	return x->file == KV_HISTORY || x->skips--;
}

/* Changes any byte of a row, or the last byte of old versions. */
static void
damage(struct script *s, uint32_t node, enum kv_file file, uint32_t skips)
{
	const struct fleet_node *n = &s->fleet->nodes[node];
	struct search x = {s->client->arena, file, .skips = skips};
	struct rng *rng = &s->client->rng;
	struct str stored;
	struct buf table;
	size_t at;

	buf_init(&table, x.arena);
	buf_be32(&table, script_table_id(n->node->catalog.snap, "three"));
	x.prefix = buf_view(&table);
	engine_mem_each(n->disk.disk, file, x.prefix, consider, &x);
	ASSERT(x.key.len);
	stored = engine_mem_stored(n->disk.disk, file, x.key);
	at = file == KV_ROWS ? rng_below(rng, stored.len) : stored.len - 1;
	((uint8_t *)(uintptr_t)stored.p)[at] ^=
	    (uint8_t)(1 + rng_below(rng, 255));
}

static void
fill(struct script *s)
{
	script_run(s, NULL, "TRUNCATE three");
	script_run(s, NULL, "CREATE INDEX IF NOT EXISTS by_v ON three (v)");
	script_run(s, NULL,
	    "INSERT INTO three SELECT g, g FROM generate_series(1, 20) g");
	script_run(s, NULL, "REPAIR CLUSTER");
	script_lead_at(s, LEADER);
}

static void
rebuild_fiber(void *arg)
{
	st_resync_damaged(arg);
}

static void
rebuild(struct script *s, uint32_t node)
{
	struct st_group *g = script_group(s, node, "three");

	sim_spawn(s->fleet->nodes[node].host, "rebuild", rebuild_fiber, g);
	for (uint32_t ms = 0; ms < WAIT_MS && st_group_complete(g); ms++)
		client_sleep(s->client, MS);
}

static uint32_t
count_serving(const struct script *s, bool corrupt)
{
	uint32_t n = 0;

	for (uint32_t node = LEADER; node <= OTHER; node++) {
		const struct st_group *g = s->fleet->nodes[node].ready
					       ? script_group(s, node, "three")
					       : NULL;

		n += g && st_group_complete(g) &&
		     st_corrupt_has_row(g) == corrupt;
	}
	return n;
}

static bool
two_are_last_resorts(const struct script *s)
{
	return count_serving(s, true) == 2;
}

static bool
all_are_sound(const struct script *s)
{
	return count_serving(s, false) == 3;
}

static void
expect_healed(struct script *s, const char *sum)
{
	script_wait(s, all_are_sound, 2 * WAIT_MS);
	script_expect(s, script_run(s, NULL, SUM), sum,
	    "an intact row must restore the corrupt ones");
	script_expect(s,
	    script_run(s, NULL, "SELECT count(*) FROM three WHERE v = 1"), "1",
	    "the index must have a restored row");
	if (s->abandoned)
		run_fail(
		    s->client->run, "%s: the group does not recover", s->name);
}

/* The second gets 55000 until its gateway knows that the index has failed. */
static void
expect_errors(struct script *s)
{
	static const char *const needs[] = {"SELECT v FROM three WHERE k = 1",
	    "SELECT k FROM three WHERE v = 1", "SELECT count(*) FROM three",
	    SUM, "INSERT INTO three VALUES (1, 1)"};
	struct sim_pg_result r;
	uint64_t started;

	for (size_t i = 0; i < sizeof needs / sizeof *needs && !s->abandoned;
	     i++)
		if (!client_query(s->client, &r, &started, "%s", needs[i]) ||
		    (strcmp(r.sqlstate, "XX001") != 0 &&
			(i != 1 || strcmp(r.sqlstate, "55000") != 0)))
			run_fail(s->client->run, "%s: %s gives \"%s\"", s->name,
			    needs[i], r.sqlstate);
}

/* OTHER has the row intact, but returns only after the logs are compacted. */
static void
the_quorum_needs_a_snapshot(struct script *s)
{
	fill(s);
	if (s->abandoned)
		return;
	fleet_crash_node(&s->fleet->nodes[OTHER], false, 30 * SECOND);
	damage(s, LEADER, KV_ROWS, 0);
	damage(s, REBUILT, KV_ROWS, 0);
	rebuild(s, REBUILT);
	script_wait(s, two_are_last_resorts, WAIT_MS);
	script_run(s, NULL,
	    "DO $$BEGIN FOR i IN 1..40 LOOP UPDATE three SET v = v + 1 WHERE k "
	    "= 2; COMMIT; END LOOP; END$$");
	script_lead_at(s, REBUILT);
	expect_errors(s);
	expect_healed(s, "250");
}

static void
each_replica_has_another_corrupt_row(struct script *s)
{
	fill(s);
	if (s->abandoned)
		return;
	for (uint32_t node = LEADER; node <= OTHER; node++)
		damage(s, node, KV_ROWS, node - LEADER);
	rebuild(s, OTHER);
	expect_healed(s, "210");
}

/* Only the replicas that are rebuilt have the leader's corrupt row intact. */
static void
the_intact_rows_are_on_full_disks(struct script *s)
{
	fill(s);
	if (s->abandoned)
		return;
	damage(s, LEADER, KV_ROWS, 0);
	for (uint32_t node = REBUILT; node <= OTHER; node++) {
		s->fleet->nodes[node].disk.low_until =
		    sim_now(s->fleet->sim) + 15 * SECOND;
		rebuild(s, node);
	}
	client_sleep(s->client, 15 * SECOND);
	expect_healed(s, "210");
}

static void
an_old_version_is_corrupt(struct script *s)
{
	struct script_session *reader = script_session(s);

	fill(s);
	script_run(s, reader,
	    "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT v FROM one");
	/* The versions of many rows share a record. */
	script_run(s, NULL,
	    rng_below(&s->client->rng, 2)
		? "UPDATE three SET v = v + 19 WHERE k = 2"
		: "UPDATE three SET v = v + 1 WHERE k > 1");
	script_run(s, NULL, "REPAIR CLUSTER");
	script_lead_at(s, LEADER);
	if (s->abandoned)
		return;
	damage(s, LEADER, KV_HISTORY, 0);
	script_expect(s, script_run(s, reader, SUM), "210",
	    "a snapshot must not see a corrupt version");
	expect_healed(s, "229");
}

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 200 * MS;
	f->log_retention = 1024;
}

static void
work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(an_old_version_is_corrupt),
	    NAMED_SCRIPT(the_quorum_needs_a_snapshot),
	    NAMED_SCRIPT(each_replica_has_another_corrupt_row),
	    NAMED_SCRIPT(the_intact_rows_are_on_full_disks)};

	for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++)
		script_insist(c, scripts[i].name, scripts[i].play, ATTEMPTS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "REPAIR CLUSTER") &&
	    !str_eq(sim_pg_value(&r, 0, 2), STR("0")))
		run_fail(c->run, "a replica differs after the last script");
}

const struct scenario scenario_last_resort = {
    .name = "last_resort",
    .claim =
	"a corrupt row fails only its readers, until an intact one appears",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};
