/* Scripts (script.h) for the rules of doc/internals/snapshots.md that random
 * faults rarely need. Each produces the history in which one rule decides what
 * a client reads. */
#include <inttypes.h>

#include "cluster/backup/reader.h"
#include "cluster/key.h"
#include "gateway/worker/worker.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/elect.h"
#include "storage/state/txns.h"

#define MS       SCRIPT_MS
#define AHEAD_MS 420 /* within the allowed skew */

#define BEGIN_BLOCK  "BEGIN ISOLATION LEVEL REPEATABLE READ"
#define READ(table)  "SELECT v FROM " table " WHERE k = 1"
#define WRITE(table) "UPDATE " table " SET v = 1 WHERE k = 1"

/* ---- a group gains no version below a snapshot that it has served ---- */

/* Opens a block whose snapshot is ahead of the clocks of `three`, and reads. */
static struct script_session *
read_ahead(struct script *s, int64_t ahead_ms)
{
	struct script_session *reader = script_session(s);

	script_hurry(s, SCRIPT_FAST, ahead_ms);
	script_run(s, NULL, "UPDATE fast SET v = v + 1 WHERE k = 1");
	/* A block that begins like this always asks all nodes. */
	script_run(s, reader, BEGIN_BLOCK "; SELECT 1");
	script_expect(s, script_run(s, reader, READ("three")), "0",
	    "the row has not changed yet");
	return reader;
}

static void
write_and_read_again(struct script *s, struct script_session *reader)
{
	script_run(s, NULL, WRITE("three"));
	script_expect(s, script_run(s, reader, READ("three")), "0",
	    "a block must read the same version again");
}

static void
same_leader(struct script *s)
{
	write_and_read_again(s, read_ahead(s, AHEAD_MS));
}

/* The first read needs an empty entry. The second one is less than
 * CL_READ_BOUND above that, so that only the leader knows its snapshot. */
static struct script_session *
read_above_log(struct script *s)
{
	(void)read_ahead(s, AHEAD_MS - 100);
	return read_ahead(s, AHEAD_MS);
}

static void
kill_leader(struct script *s, struct script_session *reader)
{
	uint32_t leader = script_leader(s);

	if (!s->abandoned)
		fleet_crash_node(&s->fleet->nodes[leader], false, 1000 * MS);
	write_and_read_again(s, reader);
}

static void
leader_dies(struct script *s)
{
	kill_leader(s, read_above_log(s));
}

/* Each snapshot but the first is within the read bound, and is not logged. */
static void
leader_dies_with_bound(struct script *s)
{
	(void)read_ahead(s, 0);
	client_sleep(s->client, 400 * MS);
	for (int64_t ms = AHEAD_MS - 180; ms < AHEAD_MS; ms += 60) {
		(void)read_ahead(s, ms);
		client_sleep(s->client, 35 * MS);
	}
	kill_leader(s, read_ahead(s, AHEAD_MS));
}

static void
hand_over_fiber(void *arg)
{
	struct st_group *g = arg;

	if (g->state == ST_GROUP_LEADING)
		st_group_hand_over(g,
		    g->raft
			->members[g->raft->members[0] == g->node->id.member]);
}

static void
leader_hands_over(struct script *s)
{
	struct script_session *reader = read_above_log(s);
	uint32_t leader = script_leader(s);

	if (s->abandoned)
		return;
	sim_spawn(s->fleet->nodes[leader].host, "hand over", hand_over_fiber,
	    script_group(s, leader, "three"));
	client_sleep(s->client, 30 * MS);
	s->abandoned |= script_leader(s) == leader;
	write_and_read_again(s, reader);
}

/* ---- commit timestamps ---- */

/* Reads as of the true time, which is below the timestamps of the node that is
 * ahead. */
static void
expect_now(struct script *s, const char *sql, const char *claim)
{
	struct script_session *reader = script_session(s);

	script_run(s, reader,
	    arena_printf(s->client->arena,
		"BEGIN AS OF SYSTEM TIME timestamptz 'epoch' + "
		"interval '%" PRIu64 " microseconds'",
		sim_wall_us(s->fleet->sim)));
	script_expect(s, script_run(s, reader, sql), "t", claim);
}

static void
read_then(struct script *s, const char *write)
{
	struct script_session *writer = script_session(s);

	script_hurry(s, SCRIPT_FAST, AHEAD_MS);
	script_run(s, NULL, WRITE("fast"));
	script_expect(s, script_run(s, writer, READ("fast")), "1",
	    "a read must find an acknowledged write");
	script_run(s, writer, write);
	expect_now(s, "SELECT (" READ("one") ") <= (" READ("fast") ")",
	    "a snapshot with a write must have what its session had read");
}

static void
commit_after_read(struct script *s)
{
	read_then(s, "BEGIN; " WRITE("one") "; COMMIT");
}

/* The leader evaluates this statement (CHANGE_ROW). */
static void
change_after_read(struct script *s)
{
	read_then(s, WRITE("one"));
}

/* The first block has not seen the write of the second, and so precedes it. */
static void
write_after_validation(struct script *s)
{
	struct script_session *first = script_session(s);
	struct script_session *second = script_session(s);

	script_hurry(s, SCRIPT_FAST, AHEAD_MS);
	script_run(
	    s, second, "BEGIN ISOLATION LEVEL SERIALIZABLE; " READ("one"));
	script_run(s, first, "BEGIN ISOLATION LEVEL SERIALIZABLE");
	script_expect(s, script_run(s, first, "SELECT v FROM one"), "0",
	    "the row has not changed yet");
	script_run(s, first, WRITE("fast"));
	script_run(s, first, "COMMIT");
	script_run(s, second, WRITE("one") "; COMMIT");
	expect_now(s, "SELECT (" READ("one") ") <= (" READ("fast") ")",
	    "a snapshot must show a prefix of the serial order");
}

/* The first draw logs a reservation, by a clock that is ahead. A restore to an
 * earlier time would draw that value again. */
static void
write_after_draw(struct script *s)
{
	struct arena *a = s->client->arena;
	const char *table;

	script_run(s, NULL, "DROP SEQUENCE IF EXISTS q");
	script_run(s, NULL, "CREATE SEQUENCE q");
	script_run(s, NULL, "SELECT last_value FROM q");
	table = s->drawn_at == SCRIPT_ONE ? "fast" : "one";
	script_hurry(s, s->drawn_at, AHEAD_MS);
	script_run(s, NULL,
	    arena_printf(
		a, "UPDATE %s SET v = nextval('q') WHERE k = 1", table));
	expect_now(s,
	    arena_printf(a, "SELECT v = 0 FROM %s WHERE k = 1", table),
	    "a snapshot below a reservation must have none of its values");
}

/* The leader of `three` coordinates. It is too far behind the participant to
 * adopt its clock, and cannot commit until the script ends. */
static void
slow_coordinator(struct script *s)
{
	uint32_t leader = script_leader(s);

	script_hurry(s, SCRIPT_FAST, AHEAD_MS);
	sim_clock_skew(s->fleet->nodes[leader].host, -300 * MS);
	s->held.to[leader] = false;
	s->held.resolves = true;
	script_send(s, script_session(s), WRITE("three") "; " WRITE("fast"));
	client_sleep(s->client, 100 * MS);
	expect_now(s, "SELECT (" READ("three") ") = (" READ("fast") ")",
	    "a snapshot must have all of a transaction or none of it");
}

/* ---- a snapshot that the first leader chose ---- */

/* The anchor is `one`, whose clock and last entry are behind the Prepare. */
static void
acknowledged_but_prepared(struct script *s)
{
	struct script_session *reader = script_session(s);

	s->held.resolves = true;
	script_run(s, NULL, WRITE("three") "; " WRITE("fast"));
	sim_clock_skew(s->fleet->nodes[SCRIPT_ONE].host, -300 * MS);
	script_send(s, reader, READ("one") " UNION ALL " READ("fast"));
	client_sleep(s->client, 100 * MS);
	s->held.resolves = false;
	script_expect(s, script_await(s, reader), "1",
	    "a read must find an acknowledged write");
}

/* The first read passes the prepared write, and the second one needs it. */
static void
prepared_at_anchor(struct script *s)
{
	struct script_session *reader = script_session(s);

	s->held.resolves = true;
	script_run(s, NULL, WRITE("three") "; " WRITE("fast"));
	sim_clock_skew(s->fleet->nodes[SCRIPT_FAST].host, -300 * MS);
	script_send(s, reader,
	    "SELECT v FROM fast WHERE k = 2 UNION ALL " READ("fast"));
	client_sleep(s->client, 100 * MS);
	s->held.resolves = false;
	script_expect(s, script_await(s, reader), "1",
	    "a read must find an acknowledged write");
}

/* The anchor's row fills the gateway's buffer before `fast` is read. */
static void
rows_leave_early(struct script *s)
{
	sim_clock_skew(s->fleet->nodes[SCRIPT_ONE].host, -300 * MS);
	script_run(s, NULL, WRITE("fast"));
	script_expect(s,
	    script_run(s, NULL,
		"SELECT v, repeat('x', 70000) FROM one WHERE k = 1 UNION ALL "
		"SELECT v, '' FROM fast WHERE k = 1"),
	    "1", "a read must find an acknowledged write");
}

/* ---- deleted rows ---- */

/* The reader meets tombstones of its own time in a gap (storage/engine/gaps.h)
 * that also has later ones. */
static void
gap_of_later_deletes(struct script *s)
{
	static const char scan[] =
	    "SELECT k FROM one WHERE k > 1 ORDER BY k LIMIT 1";
	static const char count[] = "SELECT count(v) FROM one";
	struct script_session *reader = script_session(s);
	struct script_session *writer = script_session(s);

	script_run(s, writer,
	    "INSERT INTO one SELECT generate_series(2, 400), 0 "
	    "ON CONFLICT DO NOTHING");
	script_run(s, writer, "DELETE FROM one WHERE k BETWEEN 2 AND 40");
	script_run(s, writer, "DELETE FROM one WHERE k = 400");
	script_run(s, reader, BEGIN_BLOCK);
	script_expect(s, script_run(s, reader, scan), "41",
	    "the next row has not been deleted yet");
	/* A larger batch would write a range tombstone, which needs no gap. */
	for (int last = 80; last <= 400; last += 40)
		script_run(s, writer,
		    arena_printf(s->client->arena,
			"DELETE FROM one WHERE k BETWEEN 2 AND %d", last));
	/* Recent tombstones would get gaps of their own. The first scan may
	 * only start a watch. */
	client_sleep(s->client, 450 * MS);
	for (int i = 0; i < 2; i++)
		script_expect(s, script_run(s, writer, scan), "no row",
		    "the rows have been deleted");
	script_expect(s, script_run(s, reader, scan), "41",
	    "a block must find rows that were deleted after its snapshot");
	for (int i = 0; i < 3; i++)
		script_run(s, writer, count);
	script_expect(s, script_run(s, reader, count), "360",
	    "a cache that was filled through a gap must not serve the block");
}

static bool
tombstone_is_dropped(const struct script *s)
{
	const struct st_group *g = script_group(s, SCRIPT_FAST, "fast");

	return g && g->floor >= s->deleted;
}

/* Reads in the exported snapshot `id`. */
static void
expect_old_or_refused(
    struct script *s, const struct sim_pg_result *id, const char *sql)
{
	struct script_session *reader = script_session(s);

	if (s->abandoned)
		return;
	script_run(s, reader,
	    arena_printf(s->client->arena,
		BEGIN_BLOCK "; SET TRANSACTION SNAPSHOT '%.*s'",
		STR_FMT(sim_pg_value(id, 0, 0))));
	if (s->abandoned)
		return;
	script_expect(s, script_run(s, reader, sql), "0",
	    "a snapshot must have its row or be refused");
	s->abandoned &=
	    !!strcmp(reader->result.sqlstate, ERRCODE_SNAPSHOT_TOO_OLD);
}

/* No hold keeps the history of an exported snapshot whose block has ended. */
static void
dropped_tombstone(struct script *s)
{
	const struct sim_pg_result *id =
	    script_run(s, NULL, "SELECT pg_export_snapshot()");

	s->deleted = cl_stamp_of_us(sim_wall_us(s->fleet->sim));
	script_run(s, NULL, "DELETE FROM fast WHERE k = 1");
	script_wait(s, tombstone_is_dropped, 10000);
	expect_old_or_refused(s, id, READ("fast"));
}

/* ---- an index that is newer than the snapshot ---- */

/* The index has no entry for the version that the block must find. A node would
 * refuse to scan it, which abandons the script. */
static void
index_after_snapshot(struct script *s)
{
	struct script_session *reader = script_session(s);

	script_run(s, NULL, "DROP INDEX IF EXISTS one_v");
	script_run(s, reader, BEGIN_BLOCK "; " READ("fast"));
	script_run(s, NULL, WRITE("one"));
	script_run(s, NULL, "CREATE INDEX one_v ON one (v)");
	script_expect(s, script_run(s, reader, "SELECT k FROM one WHERE v = 0"),
	    "1", "a block must find a row by its old value");
	script_run(s, reader, "COMMIT");
	script_run(s, NULL, "DROP INDEX one_v");
}

/* ---- a table that is dropped during a backup ---- */

static uint32_t
brief_id(const struct script *s)
{
	return script_table_id(
	    gw_worker_catalog(s->fleet->gateways[0].worker), "brief");
}

static bool
brief_is_known(const struct script *s)
{
	return brief_id(s) != 0;
}

static bool
brief_is_gone(const struct script *s)
{
	return brief_id(s) == 0;
}

static bool
round_waits(const struct script *s)
{
	return s->round_waits;
}

/* Counts the table's rows in the backup, and its rows in the catalog there. */
static struct err *
count_rows(struct arena *a, struct filestore *store, uint32_t table,
    uint32_t *rows, uint32_t *definitions)
{
	struct str key, value, pk;
	struct cl_cut *cut;
	enum cl_kind kind;
	uint16_t slot;
	uint32_t id;

	TRY(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	for (;;) {
		TRY(cl_cut_next(cut, &key, &value));
		if (!cl_key_split(key, &id, &slot, &pk))
			return NULL;
		*rows += id == table;
		*definitions += id == CL_TABLE_OBJECTS &&
				cl_object_key_read(key, &kind, &id) &&
				kind == CL_TABLE && id == table;
	}
}

/* Abandons the script unless the backup is from before the table's DROP. */
static void
check_backup(struct script *s, struct backup_job *j, uint32_t table)
{
	struct client *c = s->client;
	uint32_t rows = 0, definitions = 0;
	struct err *e;

	backup_job_wait(c, j);
	s->abandoned |= !j->succeeded;
	if (s->abandoned)
		return;
	e = count_rows(c->arena, j->store, table, &rows, &definitions);
	if (e)
		run_fail(c->run, "a backup cannot be read: %s", e->message);
	else if (rows != definitions)
		run_fail(c->run,
		    "%s: a backup has %u definitions and %u rows of a table "
		    "with one row",
		    s->name, definitions, rows);
	s->abandoned = !definitions;
}

/* The gateway learns of the DROP while one answer to the backup's round is
 * still on its way. */
static void
drop_during_backup(struct script *s)
{
	struct client *c = s->client;
	struct backup_job *j;
	uint32_t table;

	script_create(s, "brief", SCRIPT_ONE, 1);
	script_wait(s, brief_is_known, 1000);
	table = brief_id(s);
	s->held.round = true;
	j = backup_job_start(c, 0);
	ASSERT(j);
	script_wait(s, round_waits, 1000);
	client_sleep(c, 20 * MS);
	script_send(s, script_session(s), "DROP TABLE brief");
	script_wait(s, brief_is_gone, 1000);
	s->held.round = false;
	check_backup(s, j, table);
}

/* ---- history that follows its rows ---- */

/* The retention, the grace, an epoch and a few sweeps of history_shape. */
#define PRUNED_US (10000 * MS)
#define LAGGING   (SCRIPT_ONE + 3) /* a replica of `three` */

/* Afterwards a replica that lacks the table's earlier entries needs a snapshot.
 */
static void
outrun_log(struct script *s, const char *table)
{
	struct script_session *writer = script_session(s);

	for (int i = 0; i < 10; i++)
		script_run(s, writer,
		    arena_printf(s->client->arena,
			"INSERT INTO %s SELECT generate_series(2, 20), 9; "
			"COMMIT; "
			"DELETE FROM %s WHERE k > 1",
			table, table));
	client_sleep(s->client, 1200 * MS);
}

static void
create_moved(struct script *s)
{
	script_run(s, NULL, "DROP TABLE IF EXISTS moved");
	script_create(s, "moved", SCRIPT_ONE + 1, 1);
	script_run(s, NULL, "CREATE INDEX ON moved (v)");
	outrun_log(s, "moved");
}

static bool
has_moved(const struct script *s)
{
	const struct st_group *g = script_group(s, SCRIPT_FAST, "moved");

	return g && g->state == ST_GROUP_LEADING;
}

static void
move_to_fast(struct script *s)
{
	script_run(s, NULL,
	    arena_printf(s->client->arena,
		"ALTER TABLE moved SET (nodes = '%u')",
		st_node_member(s->fleet->nodes[SCRIPT_FAST].node)));
}

static bool
is_hold_for_fast(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->to == SCRIPT_FAST && f->kind == CL_MSG_HOLD;
}

static bool
concerns_fast(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->to == SCRIPT_FAST || f->from == SCRIPT_FAST;
}

/* The block's hold forbids a refusal. */
static void
expect_kept(struct script *s, struct script_session *reader, const char *sql,
    const char *wanted)
{
	static const char claim[] = "an open block must find its version";

	script_expect(s, script_run(s, reader, sql), wanted, claim);
	if (strcmp(reader->result.sqlstate, ERRCODE_SNAPSHOT_TOO_OLD) == 0)
		run_fail(
		    s->client->run, "%s: %s, but got 72000", s->name, claim);
}

/* The new replica never receives the block's hold. */
static void
block_outlives_move(struct script *s)
{
	struct script_session *reader = script_session(s);

	create_moved(s);
	script_run(s, reader, "SET enable_seqscan = off");
	script_run(s, reader, BEGIN_BLOCK "; " READ("one"));
	script_run(s, NULL, WRITE("moved"));
	s->held.when = is_hold_for_fast;
	move_to_fast(s);
	script_wait(s, has_moved, 20000);
	client_sleep(s->client, PRUNED_US);
	s->held.when = NULL;
	expect_kept(s, reader, READ("moved"), "0");
	expect_kept(s, reader, "SELECT k FROM moved WHERE v = 0", "1");
}

/* The old replica merges the index's removed entries. The new one gets the old
 * versions as deltas, and derives those entries from them. */
static void
wide_row_outlives_move(struct script *s)
{
	static const char by_key[] =
	    "SELECT v + length(w) FROM moved WHERE k = 1";
	static const char by_index[] = "SELECT k FROM moved WHERE v = 0";
	struct script_session *reader = script_session(s);
	struct script_session *writer = script_session(s);

	create_moved(s);
	script_run(s, writer, "ALTER TABLE moved ADD w text");
	script_run(s, writer, "UPDATE moved SET w = repeat('w', 600)");
	script_run(s, reader, "SET enable_seqscan = off");
	script_run(s, reader, BEGIN_BLOCK "; " READ("one"));
	for (int i = 0; i < 150; i++) {
		script_run(s, writer, "UPDATE moved SET v = v + 1 WHERE k = 1");
		client_sleep(s->client, i < 10 ? 2000 * MS : 40 * MS);
	}
	client_sleep(s->client, 3000 * MS);
	for (int moved = 0; moved < 2; moved++) {
		if (moved) {
			move_to_fast(s);
			script_wait(s, has_moved, 20000);
		}
		expect_kept(s, reader, by_key, "600");
		expect_kept(s, reader, by_index, "1");
	}
}

static void
block_outlives_partition(struct script *s)
{
	struct script_session *reader = script_session(s);

	script_run(s, reader, BEGIN_BLOCK "; " READ("one"));
	script_run(s, NULL, WRITE("fast"));
	s->held.when = concerns_fast;
	client_sleep(s->client, PRUNED_US);
	s->held.when = NULL;
	expect_kept(s, reader, READ("fast"), "0");
}

static void
block_after_idle_time(struct script *s)
{
	struct script_session *reader = script_session(s);

	create_moved(s);
	client_sleep(s->client, PRUNED_US);
	script_run(s, reader, "SET enable_seqscan = off");
	script_run(s, reader, BEGIN_BLOCK "; " READ("one"));
	script_run(s, NULL, WRITE("moved"));
	expect_kept(s, reader, "SELECT k FROM moved WHERE v = 0", "1");
}

static void
pruned_before_move(struct script *s)
{
	const struct sim_pg_result *id;

	create_moved(s);
	id = script_run(s, NULL, "SELECT pg_export_snapshot()");
	script_run(s, NULL, WRITE("moved"));
	client_sleep(s->client, PRUNED_US);
	move_to_fast(s);
	script_wait(s, has_moved, 20000);
	expect_old_or_refused(s, id, READ("moved"));
}

static bool
is_scan_of_backup(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->kind == CL_MSG_SCAN && !f->second_gateway;
}

static bool
lagging_has_resynced(const struct script *s)
{
	const struct st_group *g = script_group(s, LAGGING, "three");

	return g && g->resync.rows && st_group_complete(g);
}

/* A replica is down while a table is filled, and dropped under a backup. It
 * then gets a snapshot, and answers the backup's scan. */
static void
drop_then_resync(struct script *s, bool purged)
{
	struct fleet_node *nodes = s->fleet->nodes;
	struct backup_job *j;
	uint32_t table;

	script_create(s, "brief", SCRIPT_ONE + 1, 3);
	script_run(s, NULL, "DELETE FROM brief");
	client_sleep(s->client, 300 * MS);
	fleet_crash_node(&nodes[LAGGING], false, 6000 * MS);
	script_run(s, NULL, "INSERT INTO brief VALUES (1, 0)");
	script_wait(s, brief_is_known, 1000);
	table = brief_id(s);
	outrun_log(s, "three");
	s->held.when = is_scan_of_backup;
	j = backup_job_start(s->client, 0);
	ASSERT(j);
	client_sleep(s->client, 1500 * MS);
	script_run(s, NULL, "DROP TABLE brief");
	for (uint32_t i = SCRIPT_ONE + 1; purged && i < LAGGING; i++)
		nodes[i].disk.low_until = sim_now(s->fleet->sim) + 800 * MS;
	script_wait(s, lagging_has_resynced, 10000);
	client_sleep(s->client, 300 * MS);
	script_lead_at(s, LAGGING);
	s->held.when = NULL;
	purged &= !s->abandoned;
	check_backup(s, j, table);
	/* Without the rows, the backup has to start again. */
	if (purged)
		s->abandoned = !j->succeeded;
}

static void
kept_table_is_copied(struct script *s)
{
	drop_then_resync(s, false);
}

static void
purged_table_is_refused(struct script *s)
{
	drop_then_resync(s, true);
}

/* Returns its group with a prepared part, or NULL. */
static const struct st_group *
lagging_part(const struct script *s)
{
	size_t at = 0;
	void *v;

	while (map_next(s->fleet->nodes[LAGGING].node->groups, &at, NULL, &v)) {
		const struct st_group *g = v;

		if (g->txns && !list_empty(st_txns_parts(g->txns)))
			return g;
	}
	return NULL;
}

/* The participant learns the outcome only by asking, once it is retired. */
static bool
tells_outcome(const struct script *s, const struct script_frame *f)
{
	const struct st_group *g =
	    f->from == SCRIPT_FAST && f->to == LAGGING ? lagging_part(s) : NULL;

	if (g && f->kind == CL_MSG_OUTCOME)
		return !cl_placement_retired(
		    g->node->catalog.snap, g->gid.placement);
	return g && (f->kind == CL_MSG_BATCH || f->kind == CL_MSG_RESOLVE ||
			f->kind == CL_MSG_RESOLVE_ALL);
}

/* The DROP retires the table's placement. */
static void
dropped_while_prepared(struct script *s)
{
	struct backup_job *j;
	uint32_t table;

	script_create(s, "brief", LAGGING, 1);
	script_wait(s, brief_is_known, 1000);
	table = brief_id(s);
	script_run(s, NULL, "DELETE FROM brief");
	s->held.when = tells_outcome;
	script_run(s, NULL, WRITE("fast") "; INSERT INTO brief VALUES (1, 0)");
	j = backup_job_start(s->client, 0);
	ASSERT(j);
	client_sleep(s->client, 300 * MS);
	s->abandoned |= !lagging_part(s);
	script_run(s, NULL, "DROP TABLE brief");
	check_backup(s, j, table);
}

/* ---- a key that has lost its history may have another row ---- */

/* `sql` waits for the row with key 0, while those with keys 1 and 4 are
 * replaced. Only the history of key 1 is lost. The last value of the result
 * must be `then` by its first snapshot, or `now` after a restart. */
static void
replace_during_wait(
    struct script *s, const char *sql, const char *then, const char *now)
{
	struct script_session *holder = script_session(s),
			      *waiter = script_session(s);
	struct fleet_node *node = &s->fleet->nodes[SCRIPT_ONE];
	const struct sim_pg_result *r;

	/* Older levels do not look at the history. */
	if (s->fleet->conf.level)
		return;
	script_create(s, "reused", SCRIPT_ONE, 1);
	script_run(s, NULL,
	    "DELETE FROM reused WHERE k <> 1; "
	    "INSERT INTO reused VALUES (0, 0), (4, 0)");
	script_run(s, holder, "BEGIN; UPDATE reused SET v = 0 WHERE k = 0");
	script_run(s, waiter, "BEGIN");
	script_send(s, waiter, sql);
	client_sleep(s->client, 200 * MS);
	s->abandoned |= !waiter->busy;
	script_run(s, NULL, "DELETE FROM reused WHERE k = 1");
	script_run(s, NULL,
	    "INSERT INTO reused VALUES (1, 1), (2, 2), (3, 0); "
	    "UPDATE fast SET v = 10 WHERE k = 1");
	/* A write on a full disk raises the table's horizon. */
	node->disk.low_until = sim_now(s->fleet->sim) + 500 * MS;
	client_sleep(s->client, 300 * MS);
	script_run(s, NULL, "DELETE FROM reused WHERE k = 3");
	client_sleep(s->client, 700 * MS);
	script_run(s, NULL, "DELETE FROM reused WHERE k = 4");
	script_run(s, NULL, "INSERT INTO reused VALUES (4, 4)");
	script_run(s, holder, "ROLLBACK");
	r = script_await(s, waiter);
	if (r && !(r->n_rows &&
		     str_eq(sim_pg_value(r, r->n_rows - 1, 0), str_c(then))))
		script_expect(s, r, now, "a new row is not the deleted one");
	script_run(s, waiter, "ROLLBACK");
}

static void
replaced_before_recheck(struct script *s)
{
	replace_during_wait(s,
	    "WITH changed AS (UPDATE reused SET v = v + 0 RETURNING v) "
	    "SELECT sum(v) FROM changed",
	    "0", "7");
}

static void
replaced_before_lock(struct script *s)
{
	replace_during_wait(s,
	    "SELECT (SELECT v FROM fast) + (SELECT sum(v) FROM "
	    "(SELECT v FROM reused WHERE k IN (0, 1) FOR UPDATE) x)",
	    "0", "11");
}

/* The statement locks these keys without reading them first. It must not skip
 * one new row and change the other. */
static void
replaced_before_update(struct script *s)
{
	replace_during_wait(s,
	    "UPDATE reused SET v = v + 0 WHERE k IN (0, 1, 4) RETURNING v", "0",
	    "4");
}

/* ---- the scenarios ---- */

static const struct named_script scripts[] = {NAMED_SCRIPT(same_leader),
    NAMED_SCRIPT(leader_hands_over), NAMED_SCRIPT(commit_after_read),
    NAMED_SCRIPT(change_after_read), NAMED_SCRIPT(write_after_validation),
    NAMED_SCRIPT(write_after_draw), NAMED_SCRIPT(slow_coordinator),
    NAMED_SCRIPT(acknowledged_but_prepared), NAMED_SCRIPT(prepared_at_anchor),
    NAMED_SCRIPT(rows_leave_early), NAMED_SCRIPT(gap_of_later_deletes),
    NAMED_SCRIPT(dropped_tombstone), NAMED_SCRIPT(index_after_snapshot),
    NAMED_SCRIPT(drop_during_backup), NAMED_SCRIPT(leader_dies),
    NAMED_SCRIPT(leader_dies_with_bound), NAMED_SCRIPT(replaced_before_recheck),
    NAMED_SCRIPT(replaced_before_lock), NAMED_SCRIPT(replaced_before_update)};
/* The hold of an import or a backup would hide failures of the first three. */
static const struct named_script history_scripts[] = {
    NAMED_SCRIPT(block_outlives_partition), NAMED_SCRIPT(block_after_idle_time),
    NAMED_SCRIPT(block_outlives_move), NAMED_SCRIPT(pruned_before_move),
    NAMED_SCRIPT(dropped_while_prepared), NAMED_SCRIPT(kept_table_is_copied),
    NAMED_SCRIPT(purged_table_is_refused)};

static void
work(struct client *c)
{
	script_play_all(c, scripts, sizeof scripts / sizeof *scripts);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(
		c, &r, "SELECT k FROM one UNION ALL SELECT k FROM three") &&
	    r.n_rows != 2)
		run_fail(
		    c->run, "two tables of one row have %u rows", r.n_rows);
}

const struct scenario scenario_snapshot_rules = {
    .name = "snapshot_rules",
    .claim =
	"snapshots are exact in scripted histories that each need one rule",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};

static void
history_shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 100 * MS;
	f->history_grace_us = 4500 * MS; /* a block's hold may take 3 s */
	f->log_retention = 2048;
	f->page_bytes = 512;
}

static void
history_work(struct client *c)
{
	script_play_all(c, history_scripts,
	    sizeof history_scripts / sizeof *history_scripts);
}

const struct scenario scenario_history_rules = {
    .name = "history_rules",
    .claim =
	"old versions and dropped tables outlast moves, resyncs and partitions",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .holds_us = 60000 * MS,
    .shape = history_shape,
    .setup = script_setup,
    .work = history_work,
    .check = check,
};

/* With this script, history_rules would outlast the time that a run allows. */
static void
delta_work(struct client *c)
{
	static const struct named_script one =
	    NAMED_SCRIPT(wide_row_outlives_move);

	script_play_all(c, &one, 1);
}

const struct scenario scenario_history_deltas = {
    .name = "history_deltas",
    .claim = "deltas and merged runs of removed entries outlast a move",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .holds_us = 60000 * MS,
    .shape = history_shape,
    .setup = script_setup,
    .work = delta_work,
    .check = check,
};
