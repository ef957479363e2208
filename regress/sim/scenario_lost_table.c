/* Scripts (script.h) in which one table or one disk fails beside a backup, the
 * archive and a slot. They check progress while the fault lasts. */
#include <stdio.h>

#include "cluster/backup/reader.h"
#include "cluster/feature.h"
#include "gateway/backup/archiver.h"
#include "gateway/worker/worker.h"
#include "regress/lib/filestore_memory.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/ledger.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/elect.h"

#define SECOND    UINT64_C(1000000)
#define OUTAGE_US (35 * SECOND)
#define FULL_US   (7 * SECOND) /* enough to prune all history */
#define ROSTER_US (6 * SECOND) /* the relay has dropped a silent worker */
#define MISSING   (-1)
#define REFUSED   (-2)

#define CHANGES                                                                \
	"SELECT count(*) FROM pg_logical_slot_peek_changes('s', NULL, NULL) "  \
	"WHERE data LIKE 'table %'"
#define DROP_SLOT                                                              \
	"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
#define CREATE_SLOT(plugin)                                                    \
	"SELECT pg_create_logical_replication_slot('s', '" plugin "')"

struct state {
	struct script script;
	struct filestore *archive;
	struct gw_archiver *archiver;
	uint32_t lagging; /* a node */
	bool sealing;
};

static struct state *
state_of(const struct script *s)
{
	return s->client->run->state;
}

static void
insist(struct script *s, const char *sql)
{
	struct sim_pg_result r;

	s->abandoned |= !client_insist(s->client, &r, "%s", sql);
}

static void
require(struct script *s, bool holds, const char *claim)
{
	if (!holds && !s->abandoned)
		run_fail(s->client->run, "%s: %s", s->name, claim);
}

/* ---- an unreachable table ---- */

/* Returns the table's rows at that time, MISSING or REFUSED. */
static int
count_rows(
    struct script *s, struct filestore *store, uint64_t us, const char *name)
{
	uint32_t table = script_table_id(
	    s->fleet->nodes[SCRIPT_ONE].node->catalog.snap, name);
	struct arena *a = arena_new(s->client->arena, "cut");
	struct str key, value;
	struct cl_cut *cut;
	struct err *e = cl_cut_open_partial(store, a, us, &cut);
	int rows = 0;

	while (!e && !(e = cl_cut_next(cut, &key, &value)) && key.len) {
		struct cur c = cur_of(key);

		rows += cur_be32(&c) == table;
	}
	if (e)
		rows = REFUSED;
	else if (cl_omissions_find(
		     cl_cut_omitted(cut), table, cl_cut_source(cut)->stamp))
		rows = MISSING;
	arena_free(a);
	return rows;
}

static void
await_archived(
    struct script *s, uint64_t us, const char *table, uint64_t limit_us)
{
	uint64_t until = sim_now(s->fleet->sim) + limit_us;

	while (count_rows(s, state_of(s)->archive, us, table) < 0 &&
	       sim_now(s->fleet->sim) < until)
		client_sleep(s->client, SECOND / 2);
}

static void
check_partial(struct script *s, struct filestore *store, uint64_t us)
{
	struct arena *a = s->client->arena;
	struct cl_backup_report report;
	struct cl_cut *cut;

	require(s, count_rows(s, store, us, "three") == 2,
	    "the healthy table must be restorable");
	require(s, count_rows(s, store, us, "fast") == MISSING,
	    "the unreachable table must be listed as missing");
	require(s,
	    cl_cut_open(store, a, CL_CUT_LATEST, &cut) &&
		cl_backup_verify(store, a, &report) && report.partial,
	    "partial files must not pass as whole");
}

static void
table_is_lost(struct script *s)
{
	const struct state *x = state_of(s);
	struct sim *sim = s->fleet->sim;
	struct backup_job *j;
	uint64_t during;

	insist(
	    s, "DELETE FROM fast WHERE k > 1; DELETE FROM three WHERE k > 1");
	await_archived(s, sim_wall_us(sim), "fast", OUTAGE_US);
	script_run(s, NULL, "INSERT INTO fast VALUES (2, 0)");
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST],
	    rng_below(&s->client->rng, 2), OUTAGE_US);
	script_run(s, NULL, CREATE_SLOT("pgoutput"));
	script_run(s, NULL, "INSERT INTO three VALUES (2, 0)");
	during = sim_wall_us(sim) + SECOND;
	await_archived(s, during, "three", 10 * SECOND);
	check_partial(s, x->archive, during);
	require(s, gw_archiver_until(x->archiver) < cl_stamp_of_us(during),
	    "the archiver must not report a partial time as complete");
	script_expect(s,
	    script_run(s, NULL,
		"SELECT count(*) FROM pg_logical_slot_peek_binary_changes('s', "
		"NULL, NULL, "
		"'proto_version', '1', 'publication_names', 'healthy') WHERE "
		"get_byte(data, 0) = ascii('I')"),
	    "1", "a slot must send the healthy table");
	insist(s, DROP_SLOT);
	j = backup_job_start(s->client, 1);
	ASSERT(j);
	require(s, !backup_job_join(s->client, j),
	    "a partial backup must be reported");
	check_partial(s, j->store, CL_CUT_LATEST);
	await_archived(s, during, "fast", 2 * OUTAGE_US);
	require(s, count_rows(s, x->archive, during, "fast") == 2,
	    "the archive must catch up on the time of the outage");
}

static void
started_ev(void *arg, struct fleet_gateway *g)
{
	const struct gw_archiver_conf conf = {
	    .interval_us = SECOND, .chain_bytes = 1u << 20};
	struct state *x = arg;

	if (g->index == 0)
		x->archiver = gw_archiver_start(g->worker, x->archive, &conf);
}

static void
setup(struct client *c)
{
	struct state *x = NEW(sim_arena(c->run->sim), struct state);

	script_setup_in(c, &x->script);
}

static void
setup_archive(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct state *x;

	setup(c);
	x = f->gateway_arg = c->run->state;
	insist(&x->script, "CREATE PUBLICATION healthy FOR TABLE three");
	x->archive = filestore_memory(sim_arena(f->sim), "archive");
	f->gateway_started = started_ev;
	fleet_crash_gateway(&f->gateways[0], false, SECOND);
	await_archived(&x->script, CL_CUT_LATEST, "fast", OUTAGE_US);
}

/* ---- a full disk ---- */

static void
fill_disk(struct script *s, uint32_t node)
{
	s->fleet->nodes[node].disk.low_until = sim_now(s->fleet->sim) + FULL_US;
}

static void
await_leader(struct script *s, uint32_t node)
{
	for (int i = 0;
	     i < 40 && !s->abandoned &&
	     script_group(s, node, "three")->state != ST_GROUP_LEADING;
	     i++)
		client_sleep(s->client, SECOND);
	s->abandoned |= script_leader(s) != node;
}

/* A slot with a journal needs only the history of the catalog. */
static void
create_slot(struct script *s)
{
	script_run(s, NULL, CREATE_SLOT("test_decoding"));
	if (!s->abandoned && rng_below(&s->client->rng, 4))
		s->abandoned = !ledger_remove_journals(s->client);
}

static void
full_node_leads_again(struct script *s)
{
	uint32_t leader = script_leader(s);

	create_slot(s);
	script_run(s, NULL, "UPDATE three SET v = 1");
	script_run(s, NULL, "DELETE FROM three");
	client_sleep(s->client, 4 * SECOND); /* the tombstone becomes due */
	fill_disk(s, leader);
	client_sleep(s->client, FULL_US - SECOND);
	script_expect(s, script_run(s, NULL, CHANGES), "2",
	    "a slot must be readable beside a full disk");
	await_leader(s, leader);
	script_expect(s, script_run(s, NULL, CHANGES), "2",
	    "a slot must outlast its leader's full disk");
	insist(s, DROP_SLOT);
}

/* All replicas are replaced while the leader cannot supply their history. */
static void
move_after_full_disk(struct script *s)
{
	uint32_t leader = script_leader(s);

	create_slot(s);
	script_run(s, NULL, "UPDATE three SET v = 1");
	script_run(s, NULL, "UPDATE three SET v = 2");
	fill_disk(s, leader);
	client_sleep(s->client, FULL_US);
	await_leader(s, leader);
	script_move(s, SCRIPT_FAST, 2);
	script_expect(s, script_run(s, NULL, CHANGES), "2",
	    "a slot must outlast a move from a leader that lost its history");
	insist(s, DROP_SLOT);
	script_move(s, SCRIPT_ONE + 1, 3);
}

static bool
is_entry_for_lagging(const struct script *s, const struct script_frame *f)
{
	return f->from == s->held.from && f->to == state_of(s)->lagging &&
	       f->kind == CL_MSG_APPEND;
}

/* The only replica that keeps its history has yet to apply the change. */
static void
follower_lags(struct script *s)
{
	struct script_session *reader = script_session(s);
	uint32_t leader = script_leader(s),
		 lagging = SCRIPT_ONE + 1 + leader % 3;

	create_slot(s);
	state_of(s)->lagging = lagging;
	s->held =
	    (struct script_held){.from = leader, .when = is_entry_for_lagging};
	script_run(s, NULL, "UPDATE three SET v = 1");
	for (uint32_t i = SCRIPT_ONE + 1; i < SCRIPT_FAST; i++)
		if (i != lagging)
			fill_disk(s, i);
	client_sleep(s->client, FULL_US);
	script_send(s, reader, CHANGES);
	client_sleep(s->client, 3 * SECOND);
	s->held.when = NULL;
	script_expect(s, script_await(s, reader), "1",
	    "a slot must not read a follower that lags");
	insist(s, DROP_SLOT);
}

/* A leader's groups have different followers, and it purges the table. */
static void
shards_beside_full_disk(struct script *s)
{
	struct rng *rng = &s->client->rng;

	insist(s, "CREATE TABLE wide (k int PRIMARY KEY, v int) WITH "
		  "(replication = 3)");
	create_slot(s);
	script_run(
	    s, NULL, "INSERT INTO wide SELECT generate_series(1, 100), 0");
	script_run(s, NULL, "UPDATE wide SET v = 1");
	script_run(s, NULL, "DELETE FROM wide WHERE k > 50");
	if (rng_below(rng, 2))
		script_run(s, NULL, "DROP TABLE wide");
	fill_disk(s, (uint32_t)rng_below(rng, SCRIPT_NODES));
	client_sleep(s->client, FULL_US + rng_below(rng, 40 * SECOND));
	script_expect(s, script_run(s, NULL, CHANGES), "250",
	    "a slot must outlast one full disk");
	insist(s, DROP_SLOT);
	insist(s, "DROP TABLE IF EXISTS wide");
}

/* ---- a change that row versions do not describe ---- */

static struct script_session *
begin_key_change(struct script *s)
{
	struct script_session *writer = script_session(s);

	insist(s, "DELETE FROM fast WHERE k > 1");
	script_run(s, writer, "BEGIN; UPDATE fast SET k = 2 WHERE k = 1");
	return writer;
}

static void
expect_refusal(struct script *s, struct script_session *writer)
{
	const struct sim_pg_result *r = &writer->result;

	if (!s->abandoned) {
		require(s, !script_await(s, writer),
		    "a key change must not commit after the slot's start");
		s->abandoned = strcmp(r->sqlstate, "40001") != 0 ||
			       !strstr(r->message, "replication slot");
	}
}

static void
expect_empty_slot(struct script *s)
{
	script_expect(s, script_run(s, NULL, CHANGES), "0",
	    "the slot must not send the key change");
	insist(s, DROP_SLOT);
}

static void
writer_is_awaited(struct script *s)
{
	struct script_session *writer = begin_key_change(s);
	struct script_session *creator = script_at_first_gateway(s);

	script_send(s, creator, CREATE_SLOT("test_decoding"));
	client_sleep(s->client, 2 * SECOND);
	require(s, creator->busy, "the slot must wait for the key change");
	script_run(s, writer, "COMMIT");
	script_await(s, creator);
	expect_empty_slot(s);
}

static bool
is_poll(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_RELAY_POLL;
}

/* The relay drops the second gateway, so the wait misses its sessions. */
static void
writer_is_missed(struct script *s)
{
	struct script_session *writer = begin_key_change(s);
	struct script_session *other = script_session(s);

	script_run(s, other, "BEGIN; INSERT INTO fast VALUES (3, 0)");
	s->held.when = is_poll;
	script_run(s, script_at_first_gateway(s), CREATE_SLOT("test_decoding"));
	s->held.when = NULL;
	script_send(s, writer, "COMMIT");
	expect_refusal(s, writer);
	script_run(s, other, "COMMIT");
	script_expect(s, script_run(s, NULL, CHANGES), "1",
	    "the slot must send only the insert");
	insist(s, DROP_SLOT);
}

static bool
is_of_second_gateway(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway;
}

static bool
is_its_proposal(const struct script *s, const struct script_frame *f)
{
	return is_of_second_gateway(s, f) && f->kind == CL_MSG_PROPOSE;
}

/* The commit passes its gateway's check before the slot exists, and gets as far
 * as the first frame for which `stops` is true. */
static void
delay_commit(struct script *s, struct script_session *writer,
    bool (*stops)(const struct script *, const struct script_frame *))
{
	s->held.when = stops;
	script_send(s, writer, "COMMIT");
	client_sleep(s->client, SECOND / 2);
	s->held.when = is_of_second_gateway;
	script_run(s, script_at_first_gateway(s), CREATE_SLOT("test_decoding"));
}

static void
release_commit(struct script *s, struct script_session *writer)
{
	s->held.when = NULL;
	expect_refusal(s, writer);
	expect_empty_slot(s);
}

static void
commit_is_late(struct script *s)
{
	struct script_session *writer = begin_key_change(s);

	delay_commit(s, writer, is_of_second_gateway);
	release_commit(s, writer);
}

/* The creator reads every group once it has chosen the slot's position. */
static bool
is_seal(const struct script *s, const struct script_frame *f)
{
	struct state *x = state_of(s);
	bool seals = !f->second_gateway && f->kind == CL_MSG_SCAN;

	x->sealing |= seals;
	return seals || (!x->sealing && is_poll(s, f));
}

static bool
is_sealing(const struct script *s)
{
	return state_of(s)->sealing;
}

static void
commit_beside_unfinished_slot(struct script *s)
{
	struct script_session *writer = begin_key_change(s);
	struct script_session *creator = script_at_first_gateway(s);

	state_of(s)->sealing = false;
	s->held.when = is_seal;
	script_send(s, creator, CREATE_SLOT("test_decoding"));
	script_wait(s, is_sealing, 2 * ROSTER_US / SCRIPT_MS);
	script_send(s, writer, "COMMIT");
	expect_refusal(s, writer);
	s->held.when = NULL;
	script_await(s, creator);
	expect_empty_slot(s);
}

/* No leader of rows sees this commit, which is only a catalog change. */
static void
publishing_is_late(struct script *s)
{
	struct script_session *writer = script_session(s);

	insist(s, "CREATE TABLE IF NOT EXISTS emptied (k int PRIMARY KEY)");
	insist(s, "ALTER PUBLICATION p SET (publish = 'update')");
	script_run(s, writer,
	    "BEGIN; TRUNCATE emptied; "
	    "ALTER PUBLICATION p SET (publish = 'update, truncate')");
	delay_commit(s, writer, is_its_proposal);
	release_commit(s, writer);
}

static bool
is_switching(const struct script *s)
{
	size_t at = 0;
	const struct cl_object *o =
	    cl_each(s->fleet->nodes[SCRIPT_FAST].node->catalog.snap,
		CL_REPLICATION_SLOT, &at);

	return o && o->u.slot.journaled;
}

/* An open transaction keeps the switch from reaching the journal's fence. */
static void
commit_during_switch(struct script *s)
{
	struct script_session *writer = begin_key_change(s);

	script_run(
	    s, script_at_first_gateway(s), "BEGIN; UPDATE one SET v = 1");
	delay_commit(s, writer, is_of_second_gateway);
	s->abandoned |= !ledger_start_journal(s->client);
	script_wait(s, is_switching, ROSTER_US / SCRIPT_MS);
	release_commit(s, writer);
}

/* The second gateway and SCRIPT_FAST reach only each other. */
static void
cut_off_gateway_and_shard(struct fleet *f)
{
	struct sim_host *inside[] = {
	    f->gateways[1].host, f->nodes[SCRIPT_FAST].host};

	for (uint32_t i = 0; i <= SCRIPT_FAST; i++) {
		struct sim_host *outside =
		    i < SCRIPT_FAST ? f->nodes[i].host : f->gateways[0].host;

		for (size_t k = 0; k < 2; k++) {
			sim_net_block(inside[k], outside, true);
			sim_net_block(outside, inside[k], true);
		}
	}
}

/* The commit needs no catalog, so the slot must not begin without its shard. */
static void
commit_behind_partition(struct script *s)
{
	struct script_session *writer = script_session(s);
	struct script_session *creator = script_at_first_gateway(s);

	script_run(s, writer,
	    "BEGIN; INSERT INTO fast VALUES (7, 0); "
	    "UPDATE fast SET v = 1 WHERE k = 7");
	cut_off_gateway_and_shard(s->fleet);
	if (!s->abandoned) {
		require(s,
		    !script_run(s, creator, CREATE_SLOT("test_decoding")),
		    "a slot must not begin without a partially published "
		    "table");
		s->abandoned = strcmp(creator->result.sqlstate, "57P03") != 0;
	}
	script_run(s, writer, "COMMIT");
	sim_net_heal(s->fleet->sim);
	client_sleep(s->client, ROSTER_US);
	insist(s, "DELETE FROM fast WHERE k = 7");
}

static void
publish_updates(struct script *s, const char *tables)
{
	insist(s, arena_printf(sim_arena(s->client->run->sim),
		      "DROP PUBLICATION IF EXISTS p; "
		      "CREATE PUBLICATION p FOR %s WITH (publish = 'update')",
		      tables));
}

/* The slot cannot start its journal, though the writer records its change. */
static void
commit_beside_lost_shard(struct script *s)
{
	struct script_session *creator = script_at_first_gateway(s), *writer;

	publish_updates(s, "TABLE fast");
	s->abandoned |= !ledger_want_journals(s->client);
	fleet_crash_node(&s->fleet->nodes[SCRIPT_ONE], false, OUTAGE_US);
	state_of(s)->sealing = false;
	s->held.when = is_seal;
	script_send(s, creator, CREATE_SLOT("test_decoding"));
	script_wait(s, is_sealing, OUTAGE_US / SCRIPT_MS);
	writer = script_session(s);
	script_expect(s,
	    script_run(s, writer,
		"BEGIN; DO 'BEGIN UPDATE fast SET k = 2 WHERE k = 1; "
		"EXCEPTION WHEN feature_not_supported THEN END'; "
		"SELECT min(k) FROM fast"),
	    "1", "a key change must be refused after the slot's start");
	s->held.when = NULL;
	script_await(s, creator);
	insist(s, DROP_SLOT);
	client_sleep(s->client, OUTAGE_US);
	publish_updates(s, "ALL TABLES");
	s->abandoned |= !ledger_want_net_changes(s->client);
}

static void
setup_net_changes(struct client *c)
{
	setup(c);
	publish_updates(c->run->state, "ALL TABLES");
	if (!ledger_want_net_changes(c))
		run_fail(c->run, "net_change_slots could not be set");
}

/* ---- a slow clock ---- */

/* SCRIPT_FAST and the first gateway hear nothing from the other nodes. */
static bool
would_spread_time(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->from < SCRIPT_FAST && f->to >= SCRIPT_FAST &&
	       !f->second_gateway;
}

/* `position` sets the slot's position by a fast clock. `update` then changes
 * one row on SCRIPT_FAST, which has not heard of that time. */
static void
update_after(struct script *s, struct script_session *writer,
    const char *position, const char *update)
{
	s->held.when = would_spread_time;
	script_hurry(s, SCRIPT_ONE, 420);
	memset(s->held.to, 0, sizeof s->held.to);
	script_run(s, NULL, "UPDATE one SET v = 1 WHERE k = 1");
	script_run(s, NULL, position);
	script_send(s, writer, update);
	client_sleep(s->client, SECOND / 10);
	s->held.when = NULL;
	script_await(s, writer);
	script_expect(s, script_run(s, NULL, CHANGES), "1",
	    "a slot must send a commit that began after its position was set");
	insist(s, DROP_SLOT);
}

static void
update_after_creation(struct script *s, const char *update)
{
	struct script_session *writer = script_session(s);

	/* A new cluster's catalog may still need that node's vote. */
	client_sleep(s->client, 2 * SECOND);
	/* The first slot of a journal would have to reach that node's group. */
	if (!s->fleet->conf.level)
		insist(s, "SELECT pg_create_logical_replication_slot('first', "
			  "'pgoutput')");
	client_leave(&writer->client);
	writer->client.by_gateway = 1;
	script_run(s, writer, update);
	update_after(s, writer, CREATE_SLOT("test_decoding"), update);
}

/* With a journal, the commit would take its stamp from the journal's group. */
static void
update_after_advance(struct script *s, const char *update)
{
	struct script_session *writer = script_at_first_gateway(s);

	client_sleep(s->client, 2 * SECOND); /* as above */
	script_run(s, NULL, CREATE_SLOT("test_decoding"));
	script_run(s, writer, update);
	update_after(s, writer,
	    "SELECT pg_replication_slot_advance('s', pg_current_wal_lsn())",
	    update);
}

static void
commit_after_creation(struct script *s)
{
	update_after_creation(s, "UPDATE fast SET v = v + 1 WHERE k = 1");
}

/* Passes `play` an update of a row in a shard on SCRIPT_FAST. No other table is
 * on that node. */
static void
in_ordered_shard(
    struct script *s, void (*play)(struct script *s, const char *update))
{
	const struct sim_pg_result *r;
	char update[80];

	insist(s, "CREATE TABLE spread (k int PRIMARY KEY, v int) WITH "
		  "(sharding = 'range')");
	insist(s, "INSERT INTO spread SELECT generate_series(1, 50), 0");
	insist(s, "SELECT skaidb.split('spread', 5)");
	r = script_run(s, NULL,
	    "SELECT k FROM spread WHERE "
	    "skaidb.placement_of('spread', k) ->> 'members' = "
	    "skaidb.placement_of('fast', 1) ->> 'members'");
	s->abandoned |= !r || !r->n_rows;
	if (!s->abandoned) {
		(void)snprintf(update, sizeof update,
		    "UPDATE spread SET v = v + 1 WHERE k = %.*s",
		    STR_FMT(sim_pg_value(r, 0, 0)));
		insist(s, "DROP TABLE fast");
		play(s, update);
	}
	insist(s, "DROP TABLE spread");
}

static void
commit_in_ordered_shard(struct script *s)
{
	in_ordered_shard(s, update_after_creation);
}

static void
commit_after_advance(struct script *s)
{
	in_ordered_shard(s, update_after_advance);
}

/* ---- the scenarios ---- */

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = SECOND / 5;
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(
		c, &r, "SELECT slot_name FROM pg_replication_slots") &&
	    r.n_rows)
		run_fail(c->run, "a dropped slot remains");
}

static void
lost_table_work(struct client *c)
{
	static const struct named_script script = NAMED_SCRIPT(table_is_lost);

	script_play_all(c, &script, 1);
}

static void
slot_work(struct client *c)
{
	static const struct named_script all[] = {
	    NAMED_SCRIPT(commit_after_creation),
	    NAMED_SCRIPT(commit_in_ordered_shard),
	    NAMED_SCRIPT(full_node_leads_again), NAMED_SCRIPT(follower_lags)};

	script_play_all(c, all, sizeof all / sizeof *all);
}

static void
seal_shape(struct fleet_conf *f)
{
	shape(f);
	f->level = CL_FEATURE_LOGICAL_REPLICATION;
}

static void
seal_work(struct client *c)
{
	static const struct named_script script =
	    NAMED_SCRIPT(commit_after_creation);

	script_play_all(c, &script, 1);
}

static void
advance_work(struct client *c)
{
	static const struct named_script all[] = {
	    NAMED_SCRIPT(commit_after_advance), NAMED_SCRIPT(writer_is_awaited),
	    NAMED_SCRIPT(writer_is_missed), NAMED_SCRIPT(commit_is_late),
	    NAMED_SCRIPT(commit_beside_unfinished_slot)};

	script_play_all(c, all, sizeof all / sizeof *all);
}

static void
fence_work(struct client *c)
{
	static const struct named_script all[] = {
	    NAMED_SCRIPT(publishing_is_late),
	    NAMED_SCRIPT(commit_during_switch),
	    NAMED_SCRIPT(commit_beside_lost_shard)};

	script_insist(c, "commit_behind_partition", commit_behind_partition, 2);
	script_play_all(c, all, sizeof all / sizeof *all);
}

static void
move_work(struct client *c)
{
	static const struct named_script script =
	    NAMED_SCRIPT(move_after_full_disk);

	script_play_all(c, &script, 1);
}

static void
shards_shape(struct fleet_conf *f)
{
	shape(f);
	f->slots = f->min_groups = 16;
}

static void
shards_work(struct client *c)
{
	static const struct named_script script =
	    NAMED_SCRIPT(shards_beside_full_disk);

	script_play_all(c, &script, 1);
}

#define SCRIPTED                                                               \
	.clients = 1, .faults_not = CHAOS_ALL, .think_us = SCRIPT_MS,          \
	.holds_us = 60 * SECOND, .check = check

const struct scenario scenario_lost_table = {
    .name = "lost_table",
    .claim = "backups, the archive and slots continue beside a lost table",
    SCRIPTED,
    .shape = shape,
    .setup = setup_archive,
    .work = lost_table_work,
};

const struct scenario scenario_slot_rules = {
    .name = "slot_rules",
    .claim = "a slot misses no commit because of a slow clock or a full disk",
    SCRIPTED,
    .shape = shape,
    .setup = setup,
    .work = slot_work,
};

const struct scenario scenario_slot_seal = {
    .name = "slot_seal",
    .claim = "a slot without a journal misses no commit of a slow clock",
    SCRIPTED,
    .shape = seal_shape,
    .setup = setup,
    .work = seal_work,
};

const struct scenario scenario_slot_advance = {
    .name = "slot_advance",
    .claim = "a slot of net changes can send every commit above its position",
    SCRIPTED,
    .shape = shape,
    .setup = setup_net_changes,
    .work = advance_work,
};

const struct scenario scenario_slot_fence = {
    .name = "slot_fence",
    .claim = "no commit passes the fence of a slot that reads row versions",
    SCRIPTED,
    .shape = shape,
    .setup = setup_net_changes,
    .work = fence_work,
};

const struct scenario scenario_slot_shards = {
    .name = "slot_shards",
    .claim = "a slot over many shards outlasts one full disk",
    SCRIPTED,
    .shape = shards_shape,
    .setup = setup,
    .work = shards_work,
};

const struct scenario scenario_slot_move = {
    .name = "slot_move",
    .claim = "a slot outlasts a move from a leader that lost its history",
    SCRIPTED,
    .shape = shape,
    .setup = setup,
    .work = move_work,
};
