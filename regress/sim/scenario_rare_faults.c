/* Scripts (script.h) in which a node crashes at one step of a query, a scrub or
 * an adoption. Random faults almost never hit these steps. */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"
#include "storage/repair/resync.h"
#include "storage/rows/books.h"

#define MS       SCRIPT_MS
#define SECOND   (1000ull * MS)
#define ATTEMPTS 4u
#define REPAIRS  10u
/* The replicas of `three`. */
#define LEADER   (SCRIPT_ONE + 1)
#define FOLLOWER (SCRIPT_ONE + 2)
#define VICTIM   (SCRIPT_ONE + 3)
/* Each node's share of so many joined rows takes more than one piece. */
#define ROWS 600u

/* Recognizes the message that a script waits for, when it is sent. */
typedef bool awaited_fn(const struct script *s, const struct sim_host *from,
    const struct sim_host *to, uint16_t kind, const void *msg);

struct state {
	struct script script;
	struct arena *frames;
	awaited_fn *awaited;
	bool sent; /* the awaited message */
};

static struct state *
state_of(const struct script *s)
{
	return s->client->run->state;
}

static void
tap_ev(void *arg, struct sim_host *from, struct sim_host *to, struct str bytes)
{
	struct state *x = arg;
	struct cl_frame f;
	void *msg;

	if (!x->awaited)
		return;
	arena_reset(x->frames);
	if (!cl_frame_read(x->frames, bytes, &f) &&
	    !cl_msg_decode(x->frames, f.kind, f.body, &msg))
		x->sent |= x->awaited(&x->script, from, to, f.kind, msg);
}

static bool
is_sent(const struct script *s)
{
	return state_of(s)->sent;
}

/* Starts the statement, and returns when it has caused the awaited message. */
static void
run_until_sent(struct script *s, struct script_session *session,
    const char *sql, awaited_fn *awaited)
{
	state_of(s)->sent = false;
	state_of(s)->awaited = awaited;
	script_send(s, session, sql);
	script_wait(s, is_sent, 5000);
	state_of(s)->awaited = NULL;
}

/* The frames that were held back are lost with its connections. */
static void
crash_victim(struct script *s, uint64_t down_us)
{
	if (!s->abandoned)
		fleet_crash_node(&s->fleet->nodes[VICTIM], false, down_us);
	s->held.when = NULL;
}

/* Unlike script_await, it accepts a fair error. */
static const struct sim_pg_result *
await_result(struct script *s, const struct script_session *session)
{
	while (session->busy)
		client_sleep(s->client, MS);
	return &session->result;
}

/* Runs REPAIR CLUSTER until it has skipped no group and found no difference.
 * Returns whether any replica differed. */
static bool
repair(struct client *c)
{
	bool differed = false;

	for (unsigned i = 0; i < REPAIRS; i++) {
		struct sim_pg_result r;
		bool equal;

		if (!client_insist(c, &r, "REPAIR CLUSTER"))
			return differed;
		equal = str_eq(sim_pg_value(&r, 0, 2), STR("0"));
		if (equal && str_eq(sim_pg_value(&r, 0, 1), STR("0")))
			return differed;
		differed |= !equal;
		client_sleep(c, SECOND);
	}
	run_fail(c->run, "REPAIR CLUSTER keeps skipping or repairing a group");
	return differed;
}

static void
create_table(struct script *s, const char *table, uint32_t n_nodes)
{
	script_run(s, NULL,
	    arena_printf(s->client->arena, "DROP TABLE IF EXISTS %s", table));
	script_create(s, table, LEADER, n_nodes);
}

/* ---- an exchange that is lost after its first rows ---- */

static bool
asks_for_second_piece(const struct script *s, const struct sim_host *from,
    const struct sim_host *to, uint16_t kind, const void *msg)
{
	const struct cl_exchange_get *m = msg;

	return kind == CL_MSG_EXCHANGE_GET && m->position &&
	       from == s->fleet->gateways[1].host &&
	       to == s->fleet->nodes[VICTIM].host;
}

static bool
is_request_for_piece(const struct script *s, const struct script_frame *f)
{
	return is_sent(s) && f->to == VICTIM && f->kind == CL_MSG_EXCHANGE_GET;
}

/* The first column must have no duplicate, and only values below ROWS. */
static bool
is_distinct(const struct sim_pg_result *r)
{
	bool seen[ROWS] = {false};
	uint64_t v;

	for (uint32_t i = 0; i < r->n_rows; i++) {
		if (!str_number(sim_pg_value(r, i, 0), &v) || v >= ROWS ||
		    seen[v])
			return false;
		seen[v] = true;
	}
	return true;
}

/* The query has no ORDER BY, because a sorted run of a simulated node fits into
 * one piece, and the gateway returns no row before it has each first piece. */
static void
lose_exchange(struct script *s, bool fits)
{
	struct script_session *reader = script_session(s);
	const struct sim_pg_result *r;

	create_table(s, "wide", 3);
	script_run(s, reader, "ALTER TABLE wide ADD pad text");
	script_run(s, reader,
	    arena_printf(s->client->arena,
		"INSERT INTO wide SELECT k, k - 1, repeat('.', 2000) "
		"FROM generate_series(2, %u) k",
		ROWS));
	script_run(s, reader, "SET skaidb.repartition = always");
	script_run(
	    s, reader, fits ? "SET work_mem = 8192" : "SET work_mem = 64");
	s->held.when = is_request_for_piece;
	run_until_sent(s, reader,
	    "SELECT v, x.pad FROM wide x JOIN wide y USING (v)",
	    asks_for_second_piece);
	client_sleep(s->client, 20 * MS);
	crash_victim(s, SECOND / 2);
	r = await_result(s, reader);
	if (s->abandoned)
		return;
	if (!is_distinct(r) || (r->status == SIM_PG_OK && r->n_rows != ROWS))
		run_fail(s->client->run,
		    "%s: a join of %u rows has lost or repeated some, and "
		    "returned %u",
		    s->name, ROWS, r->n_rows);
	else if (fits && r->n_rows && r->status != SIM_PG_OK)
		run_fail(s->client->run, "%s: a join failed after %u rows",
		    s->name, r->n_rows);
	else
		s->abandoned = r->n_rows == 0 || (!fits && r->n_rows == ROWS);
}

static void
exchange_lost_while_stored(struct script *s)
{
	lose_exchange(s, true);
}

/* A simulated gateway has no temporary files, so the nodes keep most rows. */
static void
exchange_lost_halfway(struct script *s)
{
	lose_exchange(s, false);
}

/* ---- a scrub that finds two of three replicas corrupt ---- */

static bool
copy_key(void *arg, struct str key, struct str value)
{
	(void)value;
	buf_str(arg, key);
	return false;
}

static struct str
first_key(const struct script *s, uint32_t node, const char *table)
{
	const struct fleet_node *n = &s->fleet->nodes[node];
	struct buf from, key;

	buf_init(&from, s->client->arena);
	buf_init(&key, s->client->arena);
	buf_be32(&from, script_table_id(n->node->catalog.snap, table));
	engine_mem_each(n->disk.disk, KV_ROWS, buf_view(&from), copy_key, &key);
	return buf_view(&key);
}

/* Changes the stamp of a row of `three`, so that only a scrub notices. */
static void
damage_row(struct script *s, uint32_t node)
{
	struct engine_mem_disk *disk = s->fleet->nodes[node].disk.disk;
	struct str key = first_key(s, node, "three");

	engine_mem_strip(disk, key);
	engine_mem_damage(disk, KV_ROWS, key, 3);
}

/* It is the last message that the leader of `three` needs for its verdict. */
static bool
has_digests(const struct script *s, const struct sim_host *from,
    const struct sim_host *to, uint16_t kind, const void *msg)
{
	const struct fleet_node *victim = &s->fleet->nodes[VICTIM];
	const struct cl_digests *m = msg;

	(void)to;
	return kind == CL_MSG_DIGESTS && from == victim->host && m->n_tables &&
	       m->tables[0].table ==
		   script_table_id(victim->node->catalog.snap, "three");
}

static bool
is_entry_for_victim(const struct script *s, const struct script_frame *f)
{
	return is_sent(s) && f->from == LEADER && f->to == VICTIM &&
	       f->kind == CL_MSG_APPEND;
}

static bool
is_entry_or_digests(const struct script *s, const struct script_frame *f)
{
	return is_entry_for_victim(s, f) ||
	       (is_sent(s) && f->from == VICTIM && f->to == LEADER &&
		   f->kind == CL_MSG_DIGESTS);
}

static bool
is_complete(const struct script *s, uint32_t node)
{
	const struct st_group *g = script_group(s, node, "three");

	return g && st_group_complete(g);
}

/* The corrupt replicas commit an entry just before the verdict, and the sound
 * one misses it. If both were rebuilt now, the group would have no leader for
 * some seconds. */
static void
sound_replica_lags(struct script *s)
{
	struct script_session *admin = script_session(s);
	struct script_session *writer = script_session(s);
	struct sim_pg_result r;

	script_lead_at(s, LEADER);
	script_run(s, writer, "DELETE FROM three WHERE k = 2");
	if (s->abandoned)
		return;
	damage_row(s, LEADER);
	damage_row(s, FOLLOWER);
	s->held.when = is_entry_or_digests;
	run_until_sent(s, admin, "REPAIR CLUSTER", has_digests);
	script_run(s, writer, "INSERT INTO three VALUES (2, 0)");
	s->held.when = is_entry_for_victim;
	client_sleep(s->client, 20 * MS);
	if (!s->abandoned && !is_complete(s, LEADER))
		run_fail(s->client->run,
		    "%s: the leader is rebuilt before it has a successor",
		    s->name);
	crash_victim(s, SECOND / 2);
	(void)await_result(s, admin);
	if (!client_insist(s->client, &r, "SELECT count(*) FROM three"))
		return;
	if (!s->abandoned)
		script_expect(s, &r, "2", "a repair must keep a committed row");
	(void)repair(s->client);
}

static void
condemn_fiber(void *arg)
{
	st_resync_damaged(arg);
}

static void
condemn(struct script *s, uint32_t node)
{
	sim_spawn(s->fleet->nodes[node].host, "verdict", condemn_fiber,
	    script_group(s, node, "three"));
}

/* Compacts the node's logs as if other groups had filled them. */
static void
compact_fiber(void *arg)
{
	struct st_node *n = arg;
	uint64_t retention = n->conf.log_retention;

	n->conf.log_retention = 0;
	st_log_trim_all(n);
	fiber_sleep(n->world, world_mono_us(n->world) + 100 * MS);
	n->conf.log_retention = retention;
}

static bool
is_append_to_victim(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->to == VICTIM && f->kind == CL_MSG_APPEND;
}

static bool
all_are_complete(const struct script *s)
{
	return is_complete(s, LEADER) && is_complete(s, FOLLOWER) &&
	       is_complete(s, VICTIM);
}

static void
compact_corrupt_logs(struct script *s)
{
	for (uint32_t node = LEADER; node <= FOLLOWER; node++)
		sim_spawn(s->fleet->nodes[node].host, "compact", compact_fiber,
		    s->fleet->nodes[node].node);
}

/* The verdict reaches the corrupt replicas only after they have committed
 * entries without the sound one, whose node crashes. That one cannot be elected
 * until a corrupt replica has sent it those entries. */
static void
leave_log_to_corrupt_replicas(struct script *s)
{
	struct script_session *writer = script_session(s);

	script_lead_at(s, LEADER);
	script_run(s, writer, "DELETE FROM three WHERE k = 2");
	s->held.when = is_append_to_victim;
	script_run(s, writer, "INSERT INTO three VALUES (2, 0)");
	script_run(s, writer, "UPDATE three SET v = 1 WHERE k = 2");
	crash_victim(s, SECOND + rng_below(&s->client->rng, 4 * SECOND));
	if (s->abandoned)
		return;
	for (uint32_t node = LEADER; node <= FOLLOWER; node++) {
		damage_row(s, node);
		condemn(s, node);
	}
	client_sleep(s->client, 800 * MS);
	compact_corrupt_logs(s);
}

static void
expect_rebuilt(struct script *s)
{
	struct sim_pg_result r;

	s->held.when = NULL;
	while (!fleet_ready(s->fleet))
		client_sleep(s->client, 10 * MS);
	script_wait(s, all_are_complete, 15000);
	if (s->abandoned) {
		run_fail(s->client->run, "%s: the replicas are not rebuilt",
		    s->name);
		return;
	}
	if (client_insist(s->client, &r, "SELECT count(*) FROM three"))
		script_expect(s, &r, "2", "a repair must keep a committed row");
	if (repair(s->client))
		run_fail(s->client->run, "%s: a corrupt row has been copied",
		    s->name);
}

static void
only_corrupt_replicas_have_the_log(struct script *s)
{
	leave_log_to_corrupt_replicas(s);
	if (!s->abandoned)
		expect_rebuilt(s);
}

static bool
is_append_between_replicas(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_APPEND && f->from >= LEADER &&
	       f->from <= VICTIM && f->to >= LEADER && f->to <= VICTIM;
}

static bool
corrupt_replica_leads(const struct script *s)
{
	for (uint32_t node = LEADER; node <= FOLLOWER; node++) {
		const struct st_group *g = script_group(s, node, "three");

		if (g && g->resync.damaged && st_group_is_leader(g))
			return true;
	}
	return false;
}

/* The first relays do not reach the sound replica. The corrupt ones follow each
 * other then, and must keep their logs. The next relay reaches no replica, and
 * must end without a commit. */
static void
relays_fail(struct script *s)
{
	uint64_t led_ms = 0;

	leave_log_to_corrupt_replicas(s);
	if (s->abandoned)
		return;
	s->held.when = is_append_to_victim;
	for (unsigned i = 0; i < 60; i++) {
		client_sleep(s->client, 200 * MS);
		compact_corrupt_logs(s);
	}
	s->held.when = is_append_between_replicas;
	for (unsigned i = 0; i < 8000; i++) {
		led_ms = corrupt_replica_leads(s) ? led_ms + 1 : 0;
		if (led_ms == 3000)
			run_fail(s->client->run,
			    "%s: a corrupt leader does not step down", s->name);
		client_sleep(s->client, MS);
	}
	expect_rebuilt(s);
}

/* The sound replica and one corrupt one are a majority. */
static void
relay_without_a_node(struct script *s)
{
	struct sim_pg_result r;

	leave_log_to_corrupt_replicas(s);
	if (s->abandoned)
		return;
	fleet_crash_node(&s->fleet->nodes[FOLLOWER], false, 20 * SECOND);
	if (client_insist(s->client, &r, "SELECT count(*) FROM three") &&
	    s->fleet->nodes[FOLLOWER].ready)
		run_fail(s->client->run, "%s: the group has needed all nodes",
		    s->name);
	expect_rebuilt(s);
}

static bool
is_snapshot_request(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_RESYNC_GET;
}

static bool
victim_is_corrupt(const struct script *s)
{
	const struct st_group *g = script_group(s, VICTIM, "three");

	return g && g->resync.damaged;
}

static void
restart_before_the_rebuild(struct script *s)
{
	if (s->abandoned)
		return;
	s->held.when = is_snapshot_request;
	condemn(s, VICTIM);
	client_sleep(s->client, 500 * MS);
	fleet_crash_node(&s->fleet->nodes[VICTIM], true, SECOND);
	client_sleep(s->client, SECOND);
	script_wait(s, victim_is_corrupt, 10000);
	if (s->abandoned)
		run_fail(s->client->run, "%s: the verdict is lost", s->name);
	expect_rebuilt(s);
}

/* Since verdicts are stored, not even a restart would help this group. */
static void
no_replica_is_sound(struct script *s)
{
	if (s->abandoned)
		return;
	for (uint32_t node = LEADER; node <= VICTIM; node++)
		condemn(s, node);
	client_sleep(s->client, 5 * SECOND);
	expect_rebuilt(s);
}

/* ---- a row that fails its checksum everywhere ---- */

static void
lose_a_row(struct script *s, uint32_t replicas)
{
	static const char *const needs[] = {"SELECT v FROM lost WHERE k = 1",
	    "SELECT sum(v) FROM lost", "UPDATE lost SET v = v + 1 WHERE k = 1",
	    "INSERT INTO lost VALUES (1, 1)", "DELETE FROM lost WHERE k = 1",
	    "CREATE INDEX ON lost (v)", "CREATE UNIQUE INDEX ON lost (v)"};
	struct client *c = s->client;
	struct sim_pg_result r;
	uint64_t started;

	create_table(s, "lost", replicas);
	(void)repair(c);
	if (s->abandoned)
		return;
	for (uint32_t node = LEADER; node < LEADER + replicas; node++)
		engine_mem_damage(s->fleet->nodes[node].disk.disk, KV_ROWS,
		    first_key(s, node, "lost"), 3);
	for (size_t i = 0; i < sizeof needs / sizeof *needs; i++)
		if (!client_query(c, &r, &started, "%s", needs[i]) ||
		    strcmp(r.sqlstate, "XX001") != 0)
			run_fail(c->run, "%s: %s gives \"%s\"", s->name,
			    needs[i], r.sqlstate);
	script_run(s, NULL, "INSERT INTO lost VALUES (2, 5)");
	script_expect(s, script_run(s, NULL, "SELECT v FROM lost WHERE k = 2"),
	    "5", "other rows must stay available");
	script_run(s, NULL, "DROP TABLE lost");
	(void)repair(c);
}

static void
the_only_replica_loses_a_row(struct script *s)
{
	lose_a_row(s, 1);
}

static void
all_replicas_lose_a_row(struct script *s)
{
	lose_a_row(s, 3);
}

/* ---- more tables than one comparison takes ---- */

static void
drop_row_job(struct kv *kv, void *arg)
{
	const struct script *s = arg;
	const struct st_group *g = script_group(s, VICTIM, "later");
	struct st_books b;

	st_books_open(&b, kv, s->client->arena, g->node->catalog.snap, g->gid);
	st_books_drop(&b, first_key(s, VICTIM, "later"));
	st_books_close(&b);
}

static void
drop_row_fiber(void *arg)
{
	const struct st_group *g = script_group(arg, VICTIM, "later");

	engine_run(g->node->engine, st_group_lane(g->gid), ENGINE_WRITE,
	    drop_row_job, arg);
}

/* The replica's counters agree with its rows, and a round takes one table. */
static void
a_later_table_lacks_a_row(struct script *s)
{
	create_table(s, "later", 3);
	(void)repair(s->client);
	if (s->abandoned)
		return;
	for (uint32_t node = LEADER; node <= VICTIM; node++)
		s->fleet->nodes[node].node->conf.resync_page = 255;
	sim_spawn(s->fleet->nodes[VICTIM].host, "drop", drop_row_fiber, s);
	if (!repair(s->client))
		run_fail(s->client->run, "%s: no replica differs", s->name);
	for (uint32_t node = LEADER; node <= VICTIM; node++)
		s->fleet->nodes[node].node->conf.resync_page =
		    (uint32_t)s->fleet->conf.page_bytes;
}

/* ---- a table that is adopted while a replica of it is rebuilt ---- */

static const struct cl_table *
table_at_leader(const struct script *s, const char *table)
{
	const struct cl_catalog *c = s->fleet->nodes[LEADER].node->catalog.snap;

	return cl_catalog_table(c, script_table_id(c, table));
}

static bool
is_being_adopted(const struct script *s)
{
	const struct cl_table *t = table_at_leader(s, "mover");

	return t && t->goes_to == table_at_leader(s, "three")->placement;
}

static bool
is_adopted(const struct script *s)
{
	return table_at_leader(s, "mover")->placement ==
	       table_at_leader(s, "three")->placement;
}

static bool
is_being_rebuilt(const struct script *s)
{
	const struct st_group *g = script_group(s, VICTIM, "mover");

	return g && g->incomplete;
}

static bool
is_adoption_or_page(const struct script *s, const struct script_frame *f)
{
	return f->kind == CL_MSG_ADOPT ||
	       (f->kind == CL_MSG_RESYNC_GET && is_being_rebuilt(s));
}

static void
rebuild_fiber(void *arg)
{
	struct st_group *g = script_group(arg, VICTIM, "mover");

	if (g)
		st_resync_damaged(g);
}

/* The rebuild resets the table's counters and leaves its rows. The node then
 * misses the adoption, so its replica of `three` installs a snapshot in which
 * those rows are unchanged. */
static void
adopted_during_rebuild(struct script *s)
{
	create_table(s, "mover", 4);
	s->held.when = is_adoption_or_page;
	script_run(s, NULL,
	    arena_printf(s->client->arena,
		"ALTER TABLE mover SET (nodes = '%u,%u,%u')",
		script_member(s, LEADER), script_member(s, FOLLOWER),
		script_member(s, VICTIM)));
	script_wait(s, is_being_adopted, 10000);
	if (s->abandoned)
		return;
	sim_spawn(s->fleet->nodes[VICTIM].host, "rebuild", rebuild_fiber, s);
	script_wait(s, is_being_rebuilt, 1000);
	crash_victim(s, 3 * SECOND);
	script_wait(s, is_adopted, 3000);
	while (!fleet_ready(s->fleet))
		client_sleep(s->client, 10 * MS);
	if (repair(s->client))
		run_fail(s->client->run,
		    "%s: a replica differs after its snapshot", s->name);
}

/* ---- an index that has failed over another group's corrupt row ---- */

static struct str
index_record_key(const struct script *s)
{
	const struct cl_catalog *c =
	    s->fleet->nodes[FOLLOWER].node->catalog.snap;
	const struct cl_index *def =
	    cl_index_each(c, script_table_id(c, "heir"), &(size_t){0});
	struct buf key;

	buf_init(&key, s->client->arena);
	st_key_index(&key, def ? def->id : 0, 0);
	return buf_view(&key);
}

static bool
index_is_whole(const struct script *s)
{
	struct st_index_record r;

	return st_index_record_get(
		   engine_mem_stored(s->fleet->nodes[FOLLOWER].disk.disk,
		       KV_META, index_record_key(s)),
		   &r) &&
	       r.state == ST_INDEX_WHOLE;
}

/* The forged state is that which a shard brings from a corrupt replica. */
static void
index_failure_is_inherited(struct script *s)
{
	struct buf failed;

	create_table(s, "heir", 2);
	script_run(s, NULL, "CREATE INDEX ON heir (v)");
	script_lead_at(s, LEADER);
	script_wait(s, index_is_whole, 5000);
	script_wait(s, all_are_complete, 5000);
	if (s->abandoned)
		return;
	buf_init(&failed, s->client->arena);
	st_index_record_put(
	    &failed, &(struct st_index_record){ST_INDEX_FAILED,
			 .text = STR("XX001 a row is corrupt")});
	engine_mem_forge(s->fleet->nodes[FOLLOWER].disk.disk, KV_META,
	    index_record_key(s), STR_NONE, buf_view(&failed));
	condemn(s, FOLLOWER);
	script_wait(s, index_is_whole, 15000);
	if (s->abandoned)
		run_fail(
		    s->client->run, "%s: the index is not rebuilt", s->name);
}

/* ---- the scenario ---- */

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 200 * MS;
}

static void
setup(struct client *c)
{
	struct arena *a = sim_arena(c->run->sim);
	struct state *x = NEW(a, struct state);

	x->frames = arena_new(a, "frames");
	script_setup_in(c, &x->script);
	sim_net_tap(c->run->sim, tap_ev, x);
}

static void
work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(adopted_during_rebuild),
	    NAMED_SCRIPT(sound_replica_lags),
	    NAMED_SCRIPT(exchange_lost_while_stored),
	    NAMED_SCRIPT(exchange_lost_halfway),
	    NAMED_SCRIPT(only_corrupt_replicas_have_the_log),
	    NAMED_SCRIPT(relays_fail), NAMED_SCRIPT(relay_without_a_node),
	    NAMED_SCRIPT(restart_before_the_rebuild),
	    NAMED_SCRIPT(no_replica_is_sound),
	    NAMED_SCRIPT(the_only_replica_loses_a_row),
	    NAMED_SCRIPT(all_replicas_lose_a_row),
	    NAMED_SCRIPT(a_later_table_lacks_a_row),
	    NAMED_SCRIPT(index_failure_is_inherited)};

	for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++)
		script_insist(c, scripts[i].name, scripts[i].play, ATTEMPTS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

static void
check(struct client *c)
{
	if (repair(c))
		run_fail(c->run, "a replica differs after the last script");
}

const struct scenario scenario_rare_faults = {
    .name = "rare_faults",
    .claim = "a crash during an exchange, a scrub or an adoption does no harm",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .holds_us = 60 * SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
