/* Scripts (script.h) in which a backup and the archive reach only some shards
 * of a table. */
#include "cluster/backup/reader.h"
#include "gateway/backup/archiver.h"
#include "gateway/worker/worker.h"
#include "regress/lib/filestore_memory.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"

#define SECOND    UINT64_C(1000000)
#define OUTAGE_US (40 * SECOND)

#define SQL(s, ...) arena_printf(sim_arena((s)->fleet->sim), __VA_ARGS__)
#define KEY_LIST    "SELECT string_agg(k::text, ',' ORDER BY k) FROM "

struct state {
	struct script script;
	struct filestore *archive;
};

static struct filestore *
archive_of(const struct script *s)
{
	return ((struct state *)s->client->run->state)->archive;
}

/* Runs at the second gateway. Returns the first value, if there is one. */
static const char *
ask(struct script *s, const char *sql)
{
	const struct sim_pg_result *r =
	    script_run(s, s->n_sessions ? s->sessions : script_session(s), sql);

	return r && r->n_rows
		   ? arena_cstr(sim_arena(s->fleet->sim), sim_pg_value(r, 0, 0))
		   : "";
}

/* Returns -1 unless the archive has all rows of the table at that time. */
static int
archived_rows(struct script *s, uint64_t us, const char *name)
{
	uint32_t table = script_table_id(
	    gw_catalog_now(s->fleet->gateways[1].worker->catalog), name);
	struct arena *a = arena_new(s->client->arena, "cut");
	struct cl_cut *cut;
	struct err *e = cl_cut_open_partial(archive_of(s), a, us, &cut);
	int rows = e || cl_omissions_find(cl_cut_omitted(cut), table,
			    cl_cut_source(cut)->stamp)
		       ? -1
		       : 0;

	for (struct str key, value;
	     rows >= 0 && !cl_cut_next(cut, &key, &value) && key.len;) {
		struct cur c = cur_of(key);

		rows += cur_be32(&c) == table;
	}
	arena_free(a);
	return rows;
}

static void
expect_archived(
    struct script *s, const char *table, int wanted, uint64_t limit_us)
{
	uint64_t us = sim_wall_us(s->fleet->sim) + SECOND;
	int rows = -1;

	for (uint64_t waited = 0;
	     rows < 0 && waited < limit_us && !s->abandoned; waited += SECOND) {
		client_sleep(s->client, SECOND);
		rows = archived_rows(s, us, table);
	}
	if (rows != wanted && !s->abandoned)
		run_fail(s->client->run,
		    "%s: the archive has %d rows of %s instead of %d", s->name,
		    rows, table, wanted);
}

static void
start_archiver(void *arg)
{
	static const struct gw_archiver_conf conf = {
	    .interval_us = SECOND, .chain_bytes = 1u << 20};
	struct gw_worker *w = arg;

	(void)gw_archiver_start(w, w->simulated_store, &conf);
}

static void
archive_at(struct script *s, uint32_t gateway)
{
	struct fleet_gateway *g = &s->fleet->gateways[gateway];

	g->worker->simulated_store = archive_of(s);
	sim_spawn(g->host, "start", start_archiver, g->worker);
	expect_archived(s, "one", 1, OUTAGE_US);
}

static void
create_wide(struct script *s, const char *sharding)
{
	ask(s, SQL(s,
		   "CREATE TABLE wide (k int PRIMARY KEY, v int) WITH "
		   "(sharding = '%s')",
		   sharding));
	ask(s, "INSERT INTO wide SELECT generate_series(10, 400, 10), 0");
	ask(s, "SELECT skaidb.split('wide', 8)");
	client_sleep(s->client, 15 * SECOND);
	archive_at(s, 0);
}

static const char *
keys_off_fast(struct script *s)
{
	return ask(s, KEY_LIST
	    "wide WHERE skaidb.placement_of('wide', k) ->> 'members' <> "
	    "skaidb.placement_of('fast', 1) ->> 'members'");
}

/* Two nodes fail in turn, and only the second one returns in time. */
static void
rest_is_saved(struct script *s, const char *sharding)
{
	struct fleet *f = s->fleet;
	const char *keys, *time;
	struct backup_job *j;

	create_wide(s, sharding);
	keys = keys_off_fast(s);
	fleet_crash_node(&f->nodes[SCRIPT_FAST], false, OUTAGE_US);
	client_sleep(s->client, rng_below(&s->client->rng, 2) * 5 * SECOND);
	fleet_crash_node(&f->nodes[2], false, 8 * SECOND);
	client_sleep(s->client, 12 * SECOND);
	ask(s, SQL(s, "UPDATE wide SET v = 1 WHERE k IN (%s)", keys));
	time = ask(s, "SELECT now() + '1 s'");
	j = backup_job_start(s->client, 1);
	ASSERT(j);
	if (backup_job_join(s->client, j))
		run_fail(s->client->run, "a partial backup was not reported");
	expect_archived(s, "one", 1, 10 * SECOND);
	ask(s, "ALTER CLUSTER DECLARE LOST GROUPS");
	f->gateways[1].worker->simulated_store = j->store;
	ask(s, "RESTORE TABLE wide FROM 'backup' AS x");
	f->gateways[1].worker->simulated_store = archive_of(s);
	ask(s,
	    SQL(s,
		"RESTORE TABLE wide FROM 'archive' AS OF SYSTEM TIME '%s' AS y",
		time));
	script_expect(s,
	    script_run(s, NULL,
		"SELECT count(DISTINCT name) FROM skaidb.lost_shards WHERE "
		"name IN ('x', 'y')"),
	    "2", "a copy without some shards must be marked");
	ask(s, "RESTORE LOST SHARDS ACCEPT DATA LOSS");
	for (const char *copy = "xy"; *copy; copy++)
		script_expect(s,
		    script_run(s, NULL,
			SQL(s, KEY_LIST "%c HAVING min(v) = 1", *copy)),
		    keys, "a copy must have exactly the reachable shards");
}

static void
rest_of_range_is_saved(struct script *s)
{
	rest_is_saved(s, "range");
}

static void
rest_of_hash_is_saved(struct script *s)
{
	rest_is_saved(s, "hash");
}

static bool
is_page_for_fast(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_TASK_PAGE && f->to == SCRIPT_FAST;
}

static void
node_fails_amid_backup(struct script *s)
{
	struct gw_worker *w = s->fleet->gateways[1].worker;
	struct gw_conf *conf =
	    arena_dup(w->world->arena, w->conf, sizeof *conf);
	struct backup_job *j;
	const char *keys;

	create_wide(s, rng_below(&s->client->rng, 2) ? "range" : "hash");
	keys = keys_off_fast(s);
	/* A unit must give up before the whole backup does. */
	conf->statement_timeout_us = 10 * SECOND;
	w->conf = conf;
	s->held.when = is_page_for_fast;
	j = backup_job_start(s->client, 1);
	ASSERT(j);
	client_sleep(s->client, SECOND / 2);
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], false, OUTAGE_US);
	s->held.when = NULL;
	s->abandoned |= backup_job_join(s->client, j);
	client_sleep(s->client, OUTAGE_US);
	w->simulated_store = j->store;
	ask(s, "RESTORE TABLE wide FROM 'backup' AS x");
	ask(s, "RESTORE LOST SHARDS ACCEPT DATA LOSS");
	script_expect(s, script_run(s, NULL, KEY_LIST "x"), keys,
	    "the backup must go on with the other shards");
}

static void
cut_off_archiver(struct script *s)
{
	struct sim_host *gateway = s->fleet->gateways[0].host,
			*node = s->fleet->nodes[SCRIPT_FAST].host;

	sim_net_block(gateway, node, true);
	sim_net_block(node, gateway, true);
}

static void
standby_takes_over(struct script *s)
{
	archive_at(s, 0);
	archive_at(s, 1);
	cut_off_archiver(s);
	ask(s, "INSERT INTO fast VALUES (2, 0)");
	expect_archived(s, "fast", 2, OUTAGE_US);
}

/* The catch-up must find rows that have left the omitted groups. */
static void
omitted_keys_move(struct script *s)
{
	create_wide(s, "hash");
	cut_off_archiver(s);
	ask(s, "INSERT INTO wide SELECT generate_series(1001, 1160), 0");
	expect_archived(s, "one", 1, OUTAGE_US);
	ask(s, "INSERT INTO wide SELECT generate_series(2001, 4000), 0");
	client_sleep(s->client, 15 * SECOND); /* the groups split */
	expect_archived(s, "one", 1, OUTAGE_US);
	sim_net_heal(s->fleet->sim);
	expect_archived(s, "wide", 2200, OUTAGE_US);
}

/* The coordinator's nodes die before `fast` hears of the commit. */
static void
doubt_delays_no_other_table(struct script *s)
{
	archive_at(s, 0);
	s->held.resolves = true;
	ask(s, "UPDATE three SET v = 5; UPDATE fast SET v = 5");
	s->abandoned |= !script_fast_has_part(s);
	fleet_crash_node(&s->fleet->nodes[1], false, OUTAGE_US);
	fleet_crash_node(&s->fleet->nodes[2], false, OUTAGE_US);
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], false, SECOND);
	s->held.resolves = false;
	expect_archived(s, "one", 1, 14 * SECOND);
	expect_archived(s, "fast", 1, 2 * OUTAGE_US);
}

/* While the archiver stands still, a row is absent for a second. A full disk
 * then discards the versions that show it. */
static void
history_goes_unarchived(struct script *s)
{
	struct fleet *f = s->fleet;
	uint64_t absent_us;

	ask(s, "INSERT INTO fast VALUES (2, 0)");
	archive_at(s, 0);
	sim_pause(f->gateways[0].host, sim_now(f->sim) + 2 * SECOND);
	ask(s, "DELETE FROM fast WHERE k = 1");
	client_sleep(s->client, SECOND / 2);
	absent_us = sim_wall_us(f->sim);
	client_sleep(s->client, SECOND / 2);
	ask(s, "INSERT INTO fast VALUES (1, 0)");
	f->nodes[SCRIPT_FAST].disk.low_until = sim_now(f->sim) + SECOND / 2;
	client_sleep(s->client, SECOND / 3);
	ask(s, "DELETE FROM fast WHERE k = 2");
	client_sleep(s->client, SECOND);
	expect_archived(s, "fast", 1, OUTAGE_US);
	if (!s->abandoned && archived_rows(s, absent_us, "fast") > 1)
		run_fail(s->client->run,
		    "%s: the archive has a row at a time when it was deleted",
		    s->name);
}

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = SECOND / 5;
	f->slots = 32;
	f->spread_bytes = 500;
	f->split_bytes = 3000;
	f->min_groups = 0; /* one, although groups can split */
}

static void
setup(struct client *c)
{
	struct arena *a = sim_arena(c->run->sim);
	struct state *x = NEW(a, struct state);

	x->archive = filestore_memory(a, "archive");
	script_setup_in(c, &x->script);
}

static void
work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(node_fails_amid_backup),
	    NAMED_SCRIPT(rest_of_range_is_saved),
	    NAMED_SCRIPT(rest_of_hash_is_saved),
	    NAMED_SCRIPT(standby_takes_over), NAMED_SCRIPT(omitted_keys_move),
	    NAMED_SCRIPT(history_goes_unarchived),
	    NAMED_SCRIPT(doubt_delays_no_other_table)};
	const struct named_script *x =
	    &scripts[c->run->opts.seed % (sizeof scripts / sizeof *scripts)];

	/* All nodes get a vote in the catalog. */
	client_sleep(c, 15 * SECOND);
	script_insist(c, x->name, x->play, 1);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

static void
check(struct client *c)
{
	struct script *s = c->run->state;

	s->client = c;
	expect_archived(s, "three", 1, 2 * OUTAGE_US);
}

const struct scenario scenario_lost_range = {
    .name = "lost_range",
    .claim = "backups and the archive omit only what no gateway can read",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = SCRIPT_MS,
    .holds_us = 60 * SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
