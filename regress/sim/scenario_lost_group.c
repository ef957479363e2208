/* Scripts (script.h) in which a group loses its quorum and gets a new epoch.
 * The lost nodes always come back, and get replicas of the table again. */
#include "gateway/worker/worker.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"
#include "storage/repair/corrupt.h"

#define SECOND    UINT64_C(1000000)
#define ABSENT_US (12 * SECOND)
#define OUTAGE_US (40 * SECOND)

#define KEYS   "SELECT coalesce(string_agg(k::text, '' ORDER BY k), '') FROM t"
#define ACCEPT "RESTORE LOST SHARDS OF t ACCEPT DATA LOSS"

static void
insist(struct script *s, const char *sql)
{
	struct sim_pg_result r;

	s->abandoned |= !client_insist(s->client, &r, "%s", sql);
}

static void
expect_value(
    struct script *s, const char *sql, const char *wanted, const char *claim)
{
	struct sim_pg_result r;

	if (!s->abandoned && client_insist(s->client, &r, "%s", sql))
		script_expect(s, &r, wanted, claim);
}

/* Repeats the statement while the new epoch has no leader. */
static void
expect_error(struct script *s, const char *sql, const char *sqlstate)
{
	struct sim_pg_result r = {.sqlstate = "57P03"};
	uint64_t started;

	for (int i = 0;
	     i < 10 && !s->abandoned && strcmp(r.sqlstate, "57P03") == 0; i++)
		s->abandoned =
		    !client_query(s->client, &r, &started, "%s", sql);
	if (!s->abandoned &&
	    (r.status != SIM_PG_ERROR || strcmp(r.sqlstate, sqlstate) != 0))
		run_fail(s->client->run,
		    "%s: %s must fail with %s, not with \"%s\"", s->name, sql,
		    sqlstate, r.sqlstate);
}

static const struct cl_placement *
placement_of_table(const struct script *s)
{
	const struct cl_catalog *c =
	    s->fleet->nodes[SCRIPT_ONE].node->catalog.snap;

	return cl_catalog_placement(
	    c, cl_catalog_table(c, script_table_id(c, "t"))->placement);
}

static const char *
declaration(struct script *s)
{
	return arena_printf(sim_arena(s->fleet->sim),
	    "ALTER CLUSTER DECLARE LOST GROUP (%u, 0)",
	    placement_of_table(s)->id);
}

static void
pin_table(struct script *s, uint32_t first, uint32_t n)
{
	struct buf sql;

	buf_init(&sql, sim_arena(s->fleet->sim));
	buf_printf(&sql, "ALTER TABLE t SET (nodes = '");
	for (uint32_t i = first; i < first + n; i++)
		buf_printf(&sql, "%u%s", script_member(s, i),
		    i + 1 < first + n ? "," : "')");
	insist(s, buf_cstr(&sql));
	client_sleep(s->client, 5 * SECOND);
}

/* With fewer voters, the catalog would not survive the loss of two nodes. */
static bool
all_vote_in_catalog(const struct script *s)
{
	struct st_node *n = s->fleet->nodes[0].node;
	const struct st_group *g =
	    n ? st_group_find(n, CL_PLACEMENT_CATALOG, 0) : NULL;

	return g && g->raft->n_members == SCRIPT_NODES &&
	       g->raft->applied == g->raft->last;
}

/* The table gets a placement of its own. */
static void
create_table(struct script *s, uint32_t first, uint32_t n)
{
	script_wait(s, all_vote_in_catalog, OUTAGE_US / SCRIPT_MS);
	insist(s, "DROP TABLE IF EXISTS t, three, one");
	script_create(s, "t", first, n);
	insist(s, "CREATE UNIQUE INDEX ON t (v)");
}

static void
cut_off(struct script *s, uint32_t node, uint32_t except)
{
	const struct fleet *f = s->fleet;

	for (uint32_t i = 0; i < SCRIPT_NODES + f->conf.gateways; i++) {
		struct sim_host *other =
		    i < SCRIPT_NODES ? f->nodes[i].host
				     : f->gateways[i - SCRIPT_NODES].host;

		if (i == node || i == except)
			continue;
		sim_net_block(f->nodes[node].host, other, true);
		sim_net_block(other, f->nodes[node].host, true);
	}
}

static void
crash(struct script *s, uint32_t node)
{
	fleet_crash_node(
	    &s->fleet->nodes[node], rng_below(&s->client->rng, 2), OUTAGE_US);
}

/* Nodes that are only cut off go on running the old epoch among themselves. */
static void
lose_pair(struct script *s, uint32_t x, uint32_t y)
{
	if (rng_below(&s->client->rng, 2)) {
		cut_off(s, x, y);
		cut_off(s, y, x);
		return;
	}
	crash(s, x);
	crash(s, y);
}

static void
declare_lost(struct script *s, uint32_t founder)
{
	struct rng *rng = &s->client->rng;

	client_sleep(s->client, ABSENT_US);
	script_run(s, NULL, declaration(s));
	if (rng_below(rng, 2)) {
		client_sleep(s->client, rng_below(rng, SECOND / 10));
		fleet_crash_node(&s->fleet->nodes[founder], true, SECOND);
		client_sleep(s->client, 5 * SECOND);
	}
	expect_error(s, KEYS, "XX001");
	expect_error(s, "SELECT * FROM t WHERE k = 7", "XX001");
	expect_error(s, "INSERT INTO t VALUES (7, 7)", "XX001");
}

static bool
all_are_back(const struct script *s)
{
	return fleet_ready(s->fleet);
}

/* Each node that had the old epoch serves the table in turn. */
static void
expect_after_return(struct script *s, const char *keys)
{
	expect_value(s, KEYS, keys, "the table must have the chosen rows");
	sim_net_heal(s->fleet->sim);
	script_wait(s, all_are_back, 2 * OUTAGE_US / SCRIPT_MS);
	for (uint32_t node = 1; node < SCRIPT_FAST && !s->abandoned; node++) {
		pin_table(s, node, 1);
		expect_value(
		    s, KEYS, keys, "a lost node must not bring its rows back");
	}
}

static uint32_t
next_of_three(uint32_t node)
{
	return 1 + node % 3;
}

static uint32_t
leader_of_table(struct script *s)
{
	for (uint32_t node = 1; node < SCRIPT_FAST; node++)
		if (script_group(s, node, "t") &&
		    script_group(s, node, "t")->state == ST_GROUP_LEADING)
			return node;
	s->abandoned = true;
	return 1;
}

static bool
hides_census(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_REMNANTS_GET && (f->to == 1 || f->to == 2);
}

static void
quorum_is_kept(struct script *s)
{
	create_table(s, 1, 3);
	s->held.when = hides_census;
	expect_error(s, declaration(s), "55000");
	s->held.when = NULL;
	crash(s, 1);
	client_sleep(s->client, ABSENT_US);
	expect_error(s, declaration(s), "55000");
	script_wait(s, all_are_back, 2 * OUTAGE_US / SCRIPT_MS);
}

/* The last write is acknowledged by the survivor, which never hears of its
 * commit. */
static void
survivor_is_accepted(struct script *s)
{
	uint32_t leader, other;

	create_table(s, 1, 3);
	leader = leader_of_table(s);
	other = next_of_three(leader);
	s->held.from = leader;
	s->held.to[other] = true;
	insist(s, "INSERT INTO t VALUES (2, 2)");
	s->held.to[other] = false;
	lose_pair(s, leader, other);
	declare_lost(s, next_of_three(other));
	script_run(s, NULL, ACCEPT);
	insist(s, "DELETE FROM t WHERE k = 1");
	expect_after_return(s, "2");
}

static bool
copy_first_key(void *out, struct str key, struct str value)
{
	(void)value;
	buf_str(out, key);
	return false;
}

static void
report_corrupt(void *group)
{
	st_corrupt_found(group);
}

/* The first row of `t` fails its checksum on the only node that is left. */
static void
corrupt_survivor_is_kept(struct script *s)
{
	struct fleet_node *n = &s->fleet->nodes[3];
	struct buf from, key;

	create_table(s, 1, 3);
	insist(s, "DROP INDEX t_v_idx");
	insist(s, "INSERT INTO t VALUES (2, 5)");
	client_sleep(s->client, SECOND);
	buf_init(&from, s->client->arena);
	buf_init(&key, s->client->arena);
	buf_be32(&from, script_table_id(n->node->catalog.snap, "t"));
	engine_mem_each(
	    n->disk.disk, KV_ROWS, buf_view(&from), copy_first_key, &key);
	engine_mem_damage(n->disk.disk, KV_ROWS, buf_view(&key), 3);
	lose_pair(s, 1, 2);
	sim_spawn(n->host, "corrupt", report_corrupt, script_group(s, 3, "t"));
	declare_lost(s, 3);
	script_run(s, NULL, ACCEPT);
	expect_value(s, "SELECT max(v) FROM t WHERE k = 2", "5",
	    "the sound rows of a corrupt survivor must stay");
	expect_error(s, "SELECT v FROM t WHERE k = 1", "XX001");
	insist(s, "TRUNCATE t");
	insist(s, "INSERT INTO t VALUES (3, 0)");
	expect_after_return(s, "3");
}

static void
backup_is_restored(struct script *s)
{
	struct script_session *reader = script_session(s);
	const struct sim_pg_result *r;
	struct backup_job *j;

	create_table(s, 1, 3);
	j = backup_job_start(s->client, 1);
	ASSERT(j);
	s->abandoned |= !backup_job_join(s->client, j);
	s->fleet->gateways[1].worker->simulated_store = j->store;
	insist(s, "UPDATE t SET k = 2");
	client_sleep(s->client, SECOND);
	lose_pair(s, 1, 2);
	declare_lost(s, 3);
	script_run(s, reader,
	    "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM fast");
	script_run(s, NULL, "RESTORE LOST SHARDS OF t FROM 'backup'");
	r = script_run(s, reader,
	    "DO $$BEGIN PERFORM FROM t; RAISE NOTICE 'read'; EXCEPTION WHEN "
	    "snapshot_too_old THEN END$$");
	if (r && r->n_notices)
		run_fail(s->client->run, "%s: a snapshot has read lost shards",
		    s->name);
	script_run(s, reader, "COMMIT");
	expect_after_return(s, "1");
}

/* The founder still has rows from before a move. */
static void
nothing_survives(struct script *s)
{
	create_table(s, SCRIPT_ONE, 1);
	pin_table(s, 1, 2);
	insist(s, "UPDATE t SET k = 2");
	lose_pair(s, 1, 2);
	declare_lost(s, SCRIPT_ONE);
	script_run(s, NULL, ACCEPT);
	insist(s, "INSERT INTO t VALUES (3, 0)");
	expect_after_return(s, "3");
}

/* The group of `t` commits, and two of its nodes die before `fast` hears it. */
static void
leave_part_in_doubt(struct script *s, uint32_t x, uint32_t y)
{
	s->held.resolves = true;
	script_run(s, NULL, "UPDATE t SET v = 5; UPDATE fast SET v = 5");
	client_sleep(s->client, SECOND / 2);
	s->abandoned |= !script_fast_has_part(s);
	crash(s, x);
	crash(s, y);
	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], false, SECOND);
	s->held.resolves = false;
	client_sleep(s->client, 5 * SECOND);
}

static void
decision_survives(struct script *s)
{
	uint32_t leader;

	create_table(s, 1, 3);
	leader = leader_of_table(s);
	leave_part_in_doubt(s, leader, next_of_three(leader));
	declare_lost(s, next_of_three(next_of_three(leader)));
	expect_value(s, "SELECT v FROM fast", "5",
	    "the new epoch must tell a commit of the old one");
	script_run(s, NULL, ACCEPT);
	expect_after_return(s, "1");
}

static void
await_return_of_dead(struct script *s)
{
	insist(s, "ALTER CLUSTER SET (repair_after = '10s')");
	script_wait(s, all_are_back, 2 * OUTAGE_US / SCRIPT_MS);
	insist(s, "ALTER CLUSTER SET (repair_after = '1h')");
}

static void
empty_coordinator_is_awaited(struct script *s)
{
	struct script_session *admin = script_session(s);

	create_table(s, 1, 2);
	leave_part_in_doubt(s, 1, 2);
	script_run(s, admin, "SET skaidb.drop_unreachable = on");
	script_run(s, admin, "DROP TABLE t");
	await_return_of_dead(s);
	expect_value(s, "SELECT v FROM fast", "5",
	    "only the operator may give up a decision");
}

static void
rows_are_awaited(struct script *s)
{
	uint32_t node = SCRIPT_FAST;

	insist(s, "DROP TABLE IF EXISTS t");
	insist(s, "CREATE TABLE t (k int PRIMARY KEY) WITH (replication = 2)");
	insist(s, "INSERT INTO t VALUES (1)");
	while (
	    !cl_slot_has(placement_of_table(s)->slots, script_member(s, node)))
		node--;
	crash(s, node);
	await_return_of_dead(s);
	expect_value(s, "SELECT count(*) FROM skaidb.lost_shards", "0",
	    "only the operator may give up rows");
}

/* A later leader of such a group must know that the old table is gone. */
static void
truncate_reaches_old_holders(struct script *s)
{
	struct st_node *first = s->fleet->nodes[SCRIPT_ONE].node;
	uint32_t table, told = 0;

	insist(
	    s, "CREATE TABLE t (k int PRIMARY KEY) WITH (sharding = 'range')");
	insist(s, "INSERT INTO t SELECT generate_series(1, 30)");
	insist(s, "SELECT skaidb.split('t', 3)");
	insist(s, "TRUNCATE t");
	client_sleep(s->client, SECOND);
	table = script_table_id(first->catalog.snap, "t");
	for (uint32_t node = 0; node < SCRIPT_NODES; node++) {
		const struct st_group *g;

		for (size_t at = 0;
		     (g = st_group_next(s->fleet->nodes[node].node, &at));)
			told += g->state == ST_GROUP_LEADING &&
				st_group_schema(g, table);
	}
	if (told != 3)
		run_fail(
		    s->client->run, "%s: %u groups were told", s->name, told);
}

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = SECOND / 5;
}

static void
play_by_seed(struct client *c, const struct named_script *all, size_t n)
{
	const struct named_script *x = &all[c->run->opts.seed % n];

	script_insist(c, x->name, x->play, 1);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

static void
work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(quorum_is_kept), NAMED_SCRIPT(survivor_is_accepted),
	    NAMED_SCRIPT(backup_is_restored), NAMED_SCRIPT(nothing_survives),
	    NAMED_SCRIPT(decision_survives),
	    NAMED_SCRIPT(empty_coordinator_is_awaited),
	    NAMED_SCRIPT(rows_are_awaited),
	    NAMED_SCRIPT(truncate_reaches_old_holders),
	    NAMED_SCRIPT(corrupt_survivor_is_kept)};

	play_by_seed(c, scripts, sizeof scripts / sizeof *scripts);
}

static void
check(struct client *c)
{
	struct script *s = c->run->state;

	s->client = c;
	expect_value(s, "SELECT count(*) FROM skaidb.lost_shards", "0",
	    "no mark may be left");
}

const struct scenario scenario_lost_group = {
    .name = "lost_group",
    .claim = "a group that is declared lost serves only what the operator has "
	     "chosen",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = SCRIPT_MS,
    .holds_us = 60 * SECOND,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};

/* ---- amid transfers and moves ---- */

static void
insert_rows(struct script *s, unsigned from, unsigned to)
{
	for (unsigned i = from; i < to && !s->abandoned; i++) {
		insist(s,
		    arena_printf(sim_arena(s->fleet->sim),
			"INSERT INTO t VALUES (%u, %u) ON CONFLICT DO NOTHING",
			i * 37 % 1000, i));
		client_sleep(s->client, rng_below(&s->client->rng, SECOND / 2));
	}
}

/* These statements fail with 55000 if the nodes have left nothing to do. */
static void
run_if_needed(struct script *s, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	s->abandoned |= !client_query(s->client, &r, &started, "%s", sql);
	if (!s->abandoned && r.status != SIM_PG_OK &&
	    strcmp(r.sqlstate, "55000") != 0)
		run_fail(s->client->run, "%s: %s", sql, r.message);
}

/* Each group keeps a replica, which has had time to get the last row. */
static void
two_nodes_fail_amid_moves(struct script *s)
{
	struct rng *rng = &s->client->rng;
	uint32_t node = (uint32_t)rng_below(rng, SCRIPT_NODES);

	script_wait(s, all_vote_in_catalog, OUTAGE_US / SCRIPT_MS);
	insist(s, "DROP TABLE one, three, fast");
	insist(s,
	    "CREATE TABLE t (k int PRIMARY KEY, v int); CREATE INDEX ON t (v)");
	insert_rows(s, 0, 60);
	client_sleep(s->client, SECOND / 4 + rng_below(rng, SECOND));
	crash(s, node);
	crash(s, (node + 1 + (uint32_t)rng_below(rng, SCRIPT_NODES - 1)) %
		     SCRIPT_NODES);
	client_sleep(s->client, ABSENT_US + 2 * SECOND);
	run_if_needed(s, "ALTER CLUSTER DECLARE LOST GROUPS");
	run_if_needed(s, ACCEPT);
	insert_rows(s, 60, 80);
	script_wait(s, all_are_back, 2 * OUTAGE_US / SCRIPT_MS);
	insert_rows(s, 80, 160);
	expect_value(
	    s, "SELECT count(*) FROM t", "160", "no row may be missing");
	expect_value(s, "SELECT count(*) FROM t WHERE v BETWEEN 55 AND 64",
	    "10", "the index must be whole");
}

static void
shards_shape(struct fleet_conf *f)
{
	shape(f);
	f->replication = 3;
	f->ordered = f->shuffle_shards = true;
	f->shard_bytes = 400;
}

static void
shards_work(struct client *c)
{
	script_insist(
	    c, "two_nodes_fail_amid_moves", two_nodes_fail_amid_moves, 1);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

const struct scenario scenario_lost_shards = {
    .name = "lost_shards",
    .claim = "shards go on moving after their groups were declared lost",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = SCRIPT_MS,
    .holds_us = 60 * SECOND,
    .shape = shards_shape,
    .setup = script_setup,
    .work = shards_work,
    .check = check,
};

/* ---- amid handovers ---- */

static bool
has_fence(const struct script *s)
{
	for (uint32_t node = 1; node < SCRIPT_FAST; node++) {
		const struct st_group *g = script_group(s, node, "t");

		if (g && st_group_loaded(g) &&
		    (g->owned.groups ||
			st_group_left(
			    g, script_table_id(g->node->catalog.snap, "t"))))
			return true;
	}
	return false;
}

static bool
delays_arrival(const struct script *s, const struct script_frame *f)
{
	return f->kind == CL_MSG_PROGRESS && has_fence(s);
}

/* `three` shares the placement that `t` leaves or enters. */
static void
lose_at_fence(struct script *s, uint32_t nodes, const char *sql)
{
	uint32_t survivor = 1 + (uint32_t)rng_below(&s->client->rng, 3);

	script_wait(s, all_vote_in_catalog, OUTAGE_US / SCRIPT_MS);
	script_create(s, "t", 1, nodes);
	insist(s, "INSERT INTO t SELECT generate_series(2, 6), 0");
	insist(s, "CREATE INDEX ON t (v)");
	s->held.when = delays_arrival;
	script_send(s, script_session(s), sql);
	script_wait(s, has_fence, OUTAGE_US / SCRIPT_MS);
	client_sleep(s->client, rng_below(&s->client->rng, 2) * SECOND / 10);
	lose_pair(
	    s, next_of_three(survivor), next_of_three(next_of_three(survivor)));
	client_sleep(s->client, ABSENT_US);
	s->held.when = NULL;
	script_run(s, NULL, "ALTER CLUSTER DECLARE LOST GROUPS");
	client_sleep(s->client, 5 * SECOND);
	expect_error(s, KEYS, "XX001");
	insist(s, "TRUNCATE three");
	script_run(s, NULL, "RESTORE LOST SHARDS ACCEPT DATA LOSS");
	insist(s, "UPDATE t SET v = 1; DELETE FROM t WHERE k < 3");
	expect_after_return(s, "3456");
}

static void
lost_amid_split(struct script *s)
{
	static const char fill[] =
	    "INSERT INTO three SELECT generate_series(2, 200), 0";

	lose_at_fence(s, 3, fill);
	insist(s, fill);
	client_sleep(s->client, ABSENT_US);
	expect_value(s,
	    "SELECT count(*) = 199 AND count(DISTINCT "
	    "skaidb.placement_of('three', k) ->> 'slot') > 1 FROM three",
	    "t", "the placement must split again");
}

static void
lost_amid_departure(struct script *s)
{
	lose_at_fence(s, 3, "ALTER TABLE t SET (replication = 5)");
}

static void
lost_amid_adoption(struct script *s)
{
	lose_at_fence(s, 2,
	    arena_printf(sim_arena(s->fleet->sim),
		"ALTER TABLE t SET (nodes = '%u,%u,%u')", script_member(s, 1),
		script_member(s, 2), script_member(s, 3)));
}

/* No record tells of a deletion, even right after a commit without records. */
static void
cursor_skips_deleted_rows(struct script *s, struct script_session *x)
{
	insist(s, "INSERT INTO t VALUES (7, 7), (8, 8) ON CONFLICT DO NOTHING");
	script_run(s, x,
	    "BEGIN; DECLARE c CURSOR FOR SELECT count(*) FROM "
	    "(SELECT FROM t FOR UPDATE) locked");
	insist(s, "DELETE FROM t WHERE k > 6");
	insist(s, "INSERT INTO t VALUES (7, 7) ON CONFLICT DO NOTHING");
	insist(s, "UPDATE t SET v = v + 100");
	script_expect(s, script_run(s, x, "FETCH c"), "2",
	    "a cursor must lock only the rows that have stayed");
}

/* The waiting statement looks for its row only when the default placement is
 * back, and then finds no forwarding record. */
static void
key_changes_without_record(struct script *s)
{
	struct script_session *mover = script_session(s),
			      *blocker = script_session(s),
			      *waiter = script_at_first_gateway(s);
	uint32_t home = 0;

	create_table(s, 1, 3);
	insist(s, "CREATE TABLE plain (); INSERT INTO t VALUES (0, 1)");
	while (!cl_slot_has(
	    cl_catalog_placement(
		s->fleet->nodes[0].node->catalog.snap, CL_PLACEMENT_DEFAULT)
		->slots,
	    script_member(s, home)))
		home++;
	fleet_crash_node(&s->fleet->nodes[home], false, ABSENT_US);
	client_sleep(s->client, ABSENT_US - 3 * SECOND);
	script_run(s, mover, "BEGIN; UPDATE t SET k = 5 WHERE k = 1");
	script_run(s, blocker, "BEGIN; UPDATE t SET v = 2 WHERE k = 0");
	script_send(s, waiter, "BEGIN; UPDATE t SET v = v + 10; COMMIT");
	client_sleep(s->client, SECOND);
	script_run(s, mover, "COMMIT");
	client_sleep(s->client, 6 * SECOND);
	script_run(s, blocker, "COMMIT");
	script_await(s, waiter);
	expect_value(s, "SELECT sum(v) FROM t", "22",
	    "an update must not miss a row whose key has changed");
	cursor_skips_deleted_rows(s, waiter);
}

static void
handover_work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(key_changes_without_record),
	    NAMED_SCRIPT(lost_amid_split), NAMED_SCRIPT(lost_amid_departure),
	    NAMED_SCRIPT(lost_amid_adoption)};

	play_by_seed(c, scripts, sizeof scripts / sizeof *scripts);
}

static void
handover_shape(struct fleet_conf *f)
{
	shape(f);
	f->ordered = false;
	f->split_bytes = 2000;
	f->min_groups = 0; /* one, although groups can split */
}

const struct scenario scenario_lost_handover = {
    .name = "lost_handover",
    .claim = "keys can change their group or their value beside a lost group",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = SCRIPT_MS,
    .holds_us = 60 * SECOND,
    .shape = handover_shape,
    .setup = script_setup,
    .work = handover_work,
    .check = check,
};
