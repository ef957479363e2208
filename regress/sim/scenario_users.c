/* Scripts (script.h) in which the first gateway changes a table that sessions
 * of the second one use. No user may get an error that PostgreSQL lacks. */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS     SCRIPT_MS
#define RELOAD "TRUNCATE one; INSERT INTO one VALUES (1, 0)"
#define COUNT  "SELECT count(*) FROM one"
/* The readers of release 0.5.0 pass more uncommitted changes. */
#define BEGIN_11 "BEGIN; SET LOCAL skaidb.compatibility_level = 11; "

static void
expect_busy(
    struct script *s, const struct script_session *x, uint64_t ms, bool busy)
{
	client_sleep(s->client, ms * MS);
	if (!s->abandoned && x->busy != busy)
		run_fail(s->client->run, "%s: \"%s\" %s", s->name, x->sql,
		    busy ? "did not wait" : "still waits");
}

static void
expect_error(struct script *s, struct script_session *x, const char *sql,
    const char *sqlstate)
{
	bool abandoned = s->abandoned;

	x->expected = sqlstate;
	script_send(s, x, sql);
	if (script_await(s, x))
		run_fail(
		    s->client->run, "%s: \"%s\" did not fail", s->name, sql);
	s->abandoned = abandoned || strcmp(x->result.sqlstate, sqlstate) != 0;
}

static void
long_reader(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, user, "BEGIN; " COUNT);
	script_send(s, owner, RELOAD);
	expect_busy(s, owner, 7000, true);
	script_run(s, NULL, "UPDATE one SET v = 1");
	script_run(s, user, "UPDATE one SET v = 2; COMMIT");
	script_await(s, owner);
}

static void
late_users(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *reader = script_session(s);
	struct script_session *writer = script_session(s);

	script_run(s, owner, "BEGIN; ALTER TABLE one ALTER v TYPE numeric");
	script_run(s, reader, BEGIN_11 COUNT);
	script_run(s, writer, BEGIN_11 COUNT);
	script_send(s, writer, "UPDATE one SET v = 2; " COUNT "; COMMIT");
	script_send(s, owner, "COMMIT");
	expect_busy(s, owner, 2000, true);
	script_run(s, reader, COUNT "; COMMIT");
	script_await(s, owner);
	script_await(s, writer);
	script_run(s, owner, "ALTER TABLE one ALTER v TYPE int");
}

/* The second reader passes, because the owner is idle then. */
static void
readers_of_reload(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, owner, "BEGIN; " RELOAD);
	script_send(s, owner, "SELECT pg_sleep(6); COMMIT");
	script_send(s, user, BEGIN_11 COUNT "; UPDATE one SET v = 2; COMMIT");
	script_await(s, owner);
	script_await(s, user);
	script_run(s, owner, "BEGIN; " RELOAD);
	script_send(s, owner, "SELECT pg_sleep(2)");
	script_send(s, user, BEGIN_11 COUNT "; COMMIT");
	expect_busy(s, user, 1000, true);
	expect_busy(s, user, 6000, false);
	script_await(s, owner);
	script_run(s, owner, "COMMIT");
	script_await(s, user);
}

/* The user needs none of the rows that it has read, so both commit. */
static void
inserter_after_idle_reload(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, owner, "BEGIN; " RELOAD);
	script_run(s, user, BEGIN_11 COUNT);
	script_send(s, user, "INSERT INTO one VALUES (2, 0); COMMIT");
	expect_busy(s, user, 1000, true);
	script_run(s, owner, "COMMIT");
	script_await(s, user);
	script_expect(s, script_run(s, owner, COUNT), "2",
	    "the row goes to the reloaded table");
	script_run(s, owner, "DELETE FROM one WHERE k = 2");
}

static void
strict_reader_of_idle_reload(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, owner, "BEGIN; " RELOAD);
	script_send(s, user, "BEGIN; " COUNT "; UPDATE one SET v = 2; COMMIT");
	expect_busy(s, user, 7000, true);
	script_run(s, owner, "COMMIT");
	script_await(s, user);
}

/* The first reader precedes the change, and the second one follows it. The
 * third one passes it, and so precedes its COMMIT. */
static void
readers_of_new_column(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);
	struct script_session *passer = script_session(s);

	script_run(s, user, "BEGIN; " COUNT);
	script_send(s, owner, "BEGIN; ALTER TABLE one ADD w int DEFAULT 7");
	expect_busy(s, owner, 2000, true);
	script_run(s, user, "COMMIT");
	script_await(s, owner);
	script_send(s, user, "BEGIN; SELECT to_json(one) ->> 'w' FROM one");
	script_run(s, passer, "BEGIN READ ONLY; " COUNT);
	script_send(s, owner, "COMMIT");
	expect_busy(s, owner, 2000, true);
	script_run(s, passer, "COMMIT");
	script_await(s, owner);
	script_expect(
	    s, script_await(s, user), "7", "the reader follows the change");
	script_run(s, user, "COMMIT");
	script_run(s, owner, "ALTER TABLE one DROP w");
}

/* The cursor cannot store its rows, so the change has to fail. */
static void
cursor_before_reload(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, owner, "BEGIN; ALTER TABLE one ALTER v SET DEFAULT 1");
	script_run(
	    s, user, BEGIN_11 "DECLARE c CURSOR FOR SELECT random() FROM one");
	script_send(s, user, "UPDATE one SET v = 2; FETCH ALL c; COMMIT");
	expect_error(s, owner, RELOAD "; COMMIT", ERRCODE_DEADLOCK_DETECTED);
	script_await(s, user);
}

static void
reader_beside_queued_lock(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *holder = script_session(s);
	struct script_session *reader = script_session(s);

	script_run(s, holder, "UPDATE one SET v = 5");
	script_run(s, holder, "BEGIN; LOCK one IN ACCESS SHARE MODE");
	script_send(s, owner, "BEGIN; LOCK one; " RELOAD "; COMMIT");
	expect_busy(s, owner, 1000, true);
	script_run(s, reader, "BEGIN; " COUNT);
	script_run(s, holder, "COMMIT");
	expect_busy(s, owner, 1000, true);
	script_expect(s, script_run(s, reader, "SELECT v FROM one"), "5",
	    "the reader precedes the lock");
	script_run(s, reader, "COMMIT");
	script_await(s, owner);
}

static bool
brings_change(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_CATALOG;
}

static bool
commits_change(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return !f->second_gateway && f->kind == CL_MSG_PROPOSE;
}

/* The writer takes no row lock, so only the gate can stop it. */
static void
writer_at_gate(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *writer = script_session(s);

	script_run(s, writer, "BEGIN ATOMIC");
	script_run(s, owner, COUNT);
	s->held.when = commits_change;
	script_send(s, owner, "ALTER TABLE one ADD w int");
	expect_busy(s, owner, 400, true);
	script_send(s, writer, "UPDATE one SET v = 3");
	client_sleep(s->client, 100 * MS);
	s->held.when = brings_change;
	client_sleep(s->client, 500 * MS);
	s->held.when = NULL;
	script_await(s, writer);
	script_await(s, owner);
	script_run(s, writer, "COMMIT");
	script_run(s, owner, "ALTER TABLE one DROP w");
}

static bool
is_read(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_READ;
}

/* The reader's plan lacks a field that the row has. */
static void
reader_behind_new_field(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *reader = script_session(s);

	script_run(s, owner,
	    "DROP TABLE IF EXISTS crate; DROP TYPE IF EXISTS size; "
	    "CREATE TYPE size AS (w int); "
	    "CREATE TABLE crate (k int PRIMARY KEY, s size); "
	    "INSERT INTO crate VALUES (1, '(1)')");
	script_run(s, reader, "TABLE crate");
	s->held.when = is_read;
	script_send(s, reader,
	    "SELECT ROW((s).*)::text || s::text FROM crate WHERE k = 1");
	client_sleep(s->client, 10 * MS);
	script_run(s, owner, "ALTER TYPE size ADD ATTRIBUTE h int");
	script_run(s, owner, "UPDATE crate SET s.h = 2");
	s->held.when = NULL;
	script_expect(s, script_await(s, reader), "(1,2)(1,2)",
	    "the plan has all fields of the row");
}

static bool
is_letter(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return !f->second_gateway && f->kind == CL_MSG_RELAY_SEND;
}

static void
abandoned_gate(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *reader = script_session(s);

	script_run(s, reader, COUNT);
	script_run(s, owner, COUNT);
	s->held.when = commits_change;
	script_send(s, owner, "ALTER TABLE one RENAME v TO w");
	expect_busy(s, owner, 400, true);
	s->held.when = is_letter;
	script_send(s, reader, COUNT);
	expect_busy(s, reader, 4000, false);
	s->held.when = NULL;
	script_await(s, reader);
	script_await(s, owner);
	script_run(s, owner, "ALTER TABLE one RENAME w TO v");
}

/* Each transaction ends only after the next one has asked to begin. */
static void
overlapping_readers(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *users[] = {script_session(s), script_session(s)};

	script_run(s, users[0], "BEGIN; " COUNT);
	script_send(s, owner, "ALTER TABLE one RENAME v TO w");
	for (unsigned i = 1; i < 40 && owner->busy; i++) {
		script_send(s, users[i % 2], "BEGIN; " COUNT);
		client_sleep(s->client, 200 * MS);
		script_run(s, users[1 - i % 2], "COMMIT");
		script_await(s, users[i % 2]);
		client_sleep(s->client, 200 * MS);
	}
	expect_busy(s, owner, 1, false);
	script_run(s, users[0], "COMMIT");
	script_run(s, users[1], "COMMIT");
	script_await(s, owner);
	script_run(s, owner, "ALTER TABLE one RENAME w TO v");
}

/* The owner is idle after its copy, which would let a reader pass. */
static void
writer_of_replaced_view(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *writer = script_session(s);

	script_run(s, owner,
	    "DROP TABLE IF EXISTS old, new CASCADE; CREATE TABLE old (k int); "
	    "CREATE VIEW seen AS TABLE old");
	script_run(s, owner,
	    "BEGIN; CREATE TABLE new (k int); "
	    "CREATE OR REPLACE VIEW seen AS TABLE new; "
	    "INSERT INTO new TABLE old");
	script_send(s, writer, "INSERT INTO seen VALUES (1)");
	client_sleep(s->client, 7000 * MS);
	script_run(s, owner, "COMMIT");
	script_await(s, writer);
	script_expect(s, script_run(s, owner, "SELECT count(*) FROM seen"), "1",
	    "the row goes to the view's new table");
}

/* ---- row locks beside a new foreign key ---- */

#define LOCK_ROW(k) "BEGIN; SELECT FROM one WHERE k = " #k " FOR UPDATE"
#define ADD_KEY                                                                \
	"ALTER TABLE one ADD CONSTRAINT f FOREIGN KEY (v) REFERENCES three"
#define DROP_KEY "ALTER TABLE one DROP CONSTRAINT f"
/* The foreign key must refuse the second value. */
#define WRITE_ROW(k)                                                           \
	"UPDATE one SET v = 1 WHERE k = " #k "; "                              \
	"DO 'BEGIN UPDATE one SET v = 9 WHERE k = " #k "; "                    \
	"EXCEPTION WHEN foreign_key_violation THEN END'; COMMIT"

/* The rows are locked before the hold and under it, and written under it and
 * after it. */
static void
lockers_beside_key(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *early = script_session(s);
	struct script_session *late = script_session(s);
	struct script_session *idle = script_session(s);

	script_run(s, owner,
	    "UPDATE one SET v = NULL; "
	    "INSERT INTO one VALUES (2, NULL), (3, NULL)");
	script_run(s, early, LOCK_ROW(1));
	script_run(s, idle, LOCK_ROW(3));
	script_send(s, owner, "BEGIN; " ADD_KEY);
	expect_busy(s, owner, 4000, false);
	script_await(s, owner);
	script_run(s, late, LOCK_ROW(2));
	script_send(s, late, WRITE_ROW(2));
	expect_busy(s, late, 1000, true);
	script_run(s, owner,
	    "SET LOCAL skaidb.compatibility_level = 11; "
	    "ALTER TABLE one ALTER v DROP DEFAULT; COMMIT");
	script_await(s, late);
	script_run(s, early, WRITE_ROW(1));
	script_run(s, idle, "UPDATE fast SET v = 1; COMMIT");
	script_expect(s, script_run(s, owner, "SELECT sum(v) FROM one"), "2",
	    "both writers obey the new foreign key");
	script_run(s, owner, DROP_KEY "; DELETE FROM one WHERE k > 1");
}

/* The key is valid only once the writer has committed. */
static void
written_lock_before_key(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, user, LOCK_ROW(1) "; UPDATE one SET v = 1");
	script_send(s, owner, ADD_KEY);
	expect_busy(s, owner, 2000, true);
	script_run(s, user, "COMMIT");
	script_await(s, owner);
	script_run(s, owner, DROP_KEY);
}

static void
locker_before_rewrite(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, owner, BEGIN_11 ADD_KEY " NOT VALID");
	script_run(s, user, LOCK_ROW(1));
	script_send(s, owner, "ALTER TABLE one ALTER k TYPE numeric");
	expect_busy(s, owner, 2000, true);
	script_run(s, user, "UPDATE fast SET v = 1; COMMIT");
	script_await(s, owner);
	script_run(s, owner, "ROLLBACK");
}

/* The locker waits for the hold, so the backfill must not wait for its row. */
static void
unique_index_beside_locker(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *user = script_session(s);

	script_run(s, owner, "BEGIN; " ADD_KEY " NOT VALID");
	script_run(s, user, LOCK_ROW(1));
	script_send(s, user, "UPDATE one SET v = 1; COMMIT");
	script_run(s, owner, "CREATE UNIQUE INDEX u ON one (v); COMMIT");
	script_await(s, user);
	script_expect(s, script_run(s, owner, "SELECT k FROM one WHERE v = 1"),
	    "1", "the writer maintains the new index");
	script_run(s, owner, "DROP INDEX u; " DROP_KEY);
}

static void
snapshot_beside_locker(struct script *s)
{
	struct script_session *reader = script_session(s);

	script_run(s, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; " COUNT);
	script_run(s, NULL, LOCK_ROW(1) "; UPDATE fast SET v = 1; COMMIT");
	script_run(s, reader, "UPDATE one SET v = 1; COMMIT");
}

/* ---- errors that PostgreSQL has too ---- */

static void
nowait_beside_reader(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *reader = script_session(s);

	script_run(s, reader, "BEGIN; " COUNT);
	expect_error(
	    s, owner, "BEGIN; LOCK one NOWAIT", ERRCODE_LOCK_NOT_AVAILABLE);
	script_run(s, reader, "COMMIT");
	script_run(s, owner, "ROLLBACK; BEGIN; LOCK one NOWAIT; COMMIT");
}

#define SERIALIZABLE "BEGIN ISOLATION LEVEL SERIALIZABLE; "

/* The rival reads the table that is then truncated only in the second round.
 * In the third, its gateway is gone by then, together with its record. */
static void
truncate_after_read(struct script *s)
{
	struct script_session *owner = script_at_first_gateway(s);
	struct script_session *rival = script_session(s);

	script_run(s, rival,
	    "DROP TABLE IF EXISTS old CASCADE; "
	    "CREATE TABLE old (k int)");
	script_run(s, owner, SERIALIZABLE COUNT);
	script_run(s, rival, SERIALIZABLE "UPDATE one SET v = 1; COMMIT");
	script_run(s, owner, "TRUNCATE old; COMMIT");
	for (int gone = 0; gone < 2; gone++) {
		script_run(s, owner, SERIALIZABLE "TABLE one");
		script_run(s, rival,
		    SERIALIZABLE "TABLE old; UPDATE one SET v = v + 1; COMMIT");
		script_isolate(s, gone);
		script_run(s, owner, "TRUNCATE old");
		expect_error(s, owner, "COMMIT", ERRCODE_SERIALIZATION_FAILURE);
	}
	script_isolate(s, false);
}

static void
work(struct client *c)
{
	static const struct named_script all[] = {NAMED_SCRIPT(long_reader),
	    NAMED_SCRIPT(late_users), NAMED_SCRIPT(readers_of_reload),
	    NAMED_SCRIPT(inserter_after_idle_reload),
	    NAMED_SCRIPT(strict_reader_of_idle_reload),
	    NAMED_SCRIPT(readers_of_new_column),
	    NAMED_SCRIPT(reader_behind_new_field),
	    NAMED_SCRIPT(cursor_before_reload),
	    NAMED_SCRIPT(reader_beside_queued_lock),
	    NAMED_SCRIPT(writer_at_gate), NAMED_SCRIPT(abandoned_gate),
	    NAMED_SCRIPT(overlapping_readers), NAMED_SCRIPT(lockers_beside_key),
	    NAMED_SCRIPT(written_lock_before_key),
	    NAMED_SCRIPT(locker_before_rewrite),
	    NAMED_SCRIPT(unique_index_beside_locker),
	    NAMED_SCRIPT(snapshot_beside_locker),
	    NAMED_SCRIPT(nowait_beside_reader),
	    NAMED_SCRIPT(writer_of_replaced_view),
	    NAMED_SCRIPT(truncate_after_read)};

	for (size_t i = 0; i < sizeof all / sizeof *all; i++)
		script_insist(c, all[i].name, all[i].play, 1);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT v FROM one") && r.n_rows != 1)
		run_fail(c->run, "%u rows remain instead of one", r.n_rows);
}

const struct scenario scenario_users = {
    .name = "users",
    .claim = "a schema change waits for its table's users, and fails none",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};
