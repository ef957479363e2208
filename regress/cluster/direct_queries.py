#!/usr/bin/python3
"""CREATE TABLE AS, REFRESH and INSERT ... SELECT bypass the gateway's write buffer
where no other session can tell, and a refusal names the limit that was reached."""
import io
import os
import tempfile
from unittest import mock

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal, wait_for

ROWS = 3000
LIMITS = {"SKAIDB_SESSION_MEMORY_MAX": "8MB", "SKAIDB_TEMP_FILE_LIMIT": "8MB",
          "SKAIDB_INSERT_BATCH": "256kB"}
BEYOND_LIMITS = 20000

cluster = None


def rows(n=ROWS):
    return f"select g id, -g code, repeat('x', 1000) pad from generate_series(1, {n}) g"


def before():
    global cluster
    if cluster:
        cluster.revive()
        return
    os.environ.update(LIMITS)
    cluster = Cluster(nodes=3)
    cluster.wait_works()
    cluster.query("create table source (id int primary key, code int, pad text);"
                  "insert into source " + rows())


def session(gateway=0):
    return cluster.connect(gateway).cursor()


def outcome(cur, sql):
    """Returns the rows, the number of changed rows, or the SQLSTATE."""
    try:
        cur.execute(sql)
        return cur.fetchall() if cur.description else cur.rowcount
    except psycopg2.Error as e:
        return e.pgcode


def refusal(cur, sql):
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e
    check(False, "it has succeeded:", sql)


def was_direct(cur, table):
    """For a new table: a direct load gives it another id than its OID."""
    return outcome(cur, "select relfilenode <> oid from pg_class"
                        f" where oid = '{table}'::regclass") == [(True,)]


@claim
def backups_get_a_new_table_at_its_commit():
    cur = session()
    with tempfile.TemporaryDirectory() as root:
        cur.execute("begin; create table saved as table source")
        check(was_direct(cur, "saved"))
        cluster.query(f"backup to '{root}/during'")
        cur.execute("commit")
        cluster.query(f"backup to '{root}/after' incremental from '{root}/during'")
        restore = f"restore table saved from '{root}/%s' as restored"
        check(cluster.refusal(restore % "during"))
        cluster.query(restore % "after")
        equal(cluster.query("select count(*) from restored"), [(ROWS,)])


@claim
def queries_need_no_room_for_their_rows():
    cur, n = session(), BEYOND_LIMITS
    cur.execute("create table shared (id int primary key, code int unique, pad text)")
    for table, sql in (
            ("made", "create table made as " + rows(n)),
            ("selected", "select * into selected from made"),
            ("viewed", "create materialized view viewed as table made"),
            ("viewed", "create unique index on viewed (code);"
                       "refresh materialized view viewed"),
            ("called", "create function same(int) returns int language plpgsql as"
                       " 'begin return $1; end'; do 'begin create table called as"
                       " select same(id) id, code, pad from made; end'"),
            ("filled", "create table filled (id int primary key, code int unique,"
                       " pad text, n serial); insert into filled table made"),
            ("shared", "insert into shared table made")):
        cur.execute(sql)
        equal(cluster.query(f"select count(*), sum(id), -sum(code) from {table}",
                            gateway=1), [(n, *[n * (n + 1) // 2] * 2)], sql)
    for table in "viewed", "filled", "shared":
        equal(outcome(cur, f"select id from {table} where code = -7"), [(7,)])
    equal(outcome(cur, "insert into shared values (0, -7)"), "23505")


@claim
def a_refusal_names_what_was_exhausted():
    cur = session()
    cur.execute("create table wide as " + rows(BEYOND_LIMITS))
    cur.execute("set skaidb.direct_load_size = 0")
    for sql in ("update wide set code = 1", "create table again as table wide",
                "insert into wide " + rows(BEYOND_LIMITS)):
        e = refusal(cur, sql)
        equal(e.pgcode, "53200")
        check("temp_file_limit" in e.diag.message_primary, sql, e)
        check("session_memory_max" in e.diag.message_detail, sql, e)
    e = refusal(cur, "select length(string_agg(pad, '')) from wide")
    check("session_memory_max" in e.diag.message_hint, e)
    check("temp_file_limit" not in str(e), e)


@claim
def a_refusal_names_a_directory_without_space():
    with tempfile.TemporaryDirectory() as root:
        os.mkdir(gone := root + "/spill")
        with mock.patch.dict(os.environ, SKAIDB_TEMP_DIRECTORY=gone), \
                Cluster(nodes=1, gateways=1) as small:
            small.wait_works()
            os.rmdir(gone)
            cur = small.connect().cursor()
            cur.execute("create table t as " + rows(BEYOND_LIMITS // 2))
            check(gone in refusal(cur, "update t set code = 1").diag.message_primary)


@claim
def an_older_snapshot_finds_a_loaded_table_empty():
    """The snapshots are newer than the rows, and older than their commit."""
    cur, old, importer = session(), session(1), session(1)
    keyed = "(id int primary key, code int unique, pad text)"
    cluster.query(f"create table emptied {keyed}")
    text = "".join(f"{i}\t{-i}\t{'x' * 1000}\n" for i in range(1, ROWS + 1))
    for table, sql in (
            ("new_as", "create table new_as as table source"),
            ("new_view", "create materialized view new_view as table source"),
            ("new_in", f"create table new_in {keyed}; insert into new_in table source"),
            ("new_copy", f"create table new_copy {keyed}"),
            ("emptied", "truncate emptied; insert into emptied table source")):
        cur.execute("begin;" + sql)
        if table == "new_copy":
            cur.copy_expert("copy new_copy from stdin", io.StringIO(text))
        check(was_direct(cur, table), sql)
        old.execute("begin isolation level repeatable read")
        (name,), = outcome(old, "select pg_export_snapshot()")
        cur.execute("commit")
        importer.execute("begin isolation level repeatable read;"
                         f"set transaction snapshot '{name}'")
        for reader in (old,) if table == "emptied" else (old, importer):
            for query in (f"select count(*) from {table}",
                          f"select count(pad) from {table} where id = 7",
                          f"select count(pad) from {table} where code = -7",
                          f"select count(*) from source join {table} using (id)"):
                equal(outcome(reader, query), [(0,)], query)
        if table != "new_view":
            equal(outcome(old, f"update {table} set pad = '' where id = 7"), 0)
            equal(outcome(old, f"delete from {table}"), 0)
        if table == "new_in":
            equal(outcome(old, "insert into new_in values (7) on conflict do nothing"),
                  "40001")
        old.execute("rollback")
        importer.execute("rollback")
        equal(outcome(old, f"select count(*) from {table}"), [(ROWS,)])


@claim
def a_concurrent_refresh_keeps_the_rows_of_older_snapshots():
    cur, old = session(), session(1)
    cur.execute("create table bound as select 1 n;"
                "create materialized view growing as select source.* from source, bound"
                " where id <= n; create unique index on growing (id)")
    old.execute("begin isolation level repeatable read; table bound")
    cur.execute(f"update bound set n = {ROWS}; set skaidb.direct_load_size = '512kB'")
    cur.execute("refresh materialized view concurrently growing")
    equal(outcome(old, "select count(*) from growing"), [(1,)])
    old.execute("rollback")


@claim
def a_stable_function_finds_a_later_table_empty():
    cur, holder = session(), session()
    cur.execute("""create function late_rows() returns bigint stable language plpgsql
        as 'begin perform pg_advisory_lock(1); return (select count(*) from late);
        end'""")
    holder.execute("select pg_advisory_lock(1)")
    cur.execute("begin; create table late as table source")
    reader = psycopg2.connect(cur.connection.dsn, async_=True)
    wait_for(lambda: reader.poll() == psycopg2.extensions.POLL_OK, 60, "a connection")
    asking = reader.cursor()
    asking.execute("select late_rows() from source where id = 1")
    wait_for(lambda: cluster.query("select from pg_locks where not granted"), 60,
             "the function waits")
    cur.execute("commit")
    holder.execute("select pg_advisory_unlock(1)")
    wait_for(lambda: reader.poll() == psycopg2.extensions.POLL_OK, 60, "the result")
    equal(asking.fetchall(), [(0,)])
    reader.close()


@claim
def a_failure_leaves_nothing_and_reports_the_first_error():
    cur = session()
    cur.execute("create table input as table source;"
                "create materialized view kept as table input;"
                "create unique index on kept (code);"
                "update input set code = -1 where id = 2500")
    errors = set()
    for size in -1, 0:
        cur.execute(f"set skaidb.direct_load_size = {size}")
        errors.add(str(refusal(cur, "refresh materialized view kept")))
        equal(outcome(cur, f"create table lost as select *, 1 / ({ROWS} - id)"
                           " from source order by id"), "22012")
        cur.execute("begin; create table lost (like source); insert into lost"
                    " values (0); savepoint s")
        equal(outcome(cur, f"insert into lost select 1 / ({ROWS} - id), code, pad"
                           " from source"), "22012")
        equal(outcome(cur, "rollback to s; select count(*) from lost"), [(1,)])
        cur.execute("rollback")
    equal(len(errors), 1, errors)
    equal(outcome(cur, "select count(distinct code) from kept"), [(ROWS,)])


@claim
def an_insert_into_a_shared_table_follows_the_rules_of_copy():
    cur = session()
    cur.execute("create table child (id int references source, code int, pad text)")
    cur.execute("insert into child table source")
    check(not was_direct(cur, "child"))
    cur.execute("delete from child; set skaidb.direct_load_size = '512kB'")
    equal(outcome(cur, f"insert into child {rows(ROWS + 1)}"), "23503")
    equal(outcome(cur, "insert into child table source"), ROWS)
    check(was_direct(cur, "child"))
    equal(outcome(cur, "delete from source where id = 1"), "23503")
    cur.execute("drop table child")


@claim
def the_rows_of_a_load_have_the_xmin_of_their_transaction():
    cur = session()
    cur.execute("create table one_xmin as table source")
    check(was_direct(cur, "one_xmin"))
    equal(outcome(cur, "select count(distinct xmin::text) from one_xmin"), [(1,)])
    cur.execute("begin; create table own_xmin as table source")
    check(was_direct(cur, "own_xmin"))
    equal(outcome(cur, "select count(*) from own_xmin where age(xmin) = 0"
                       " and xmin = pg_current_xact_id()::xid"), [(ROWS,)])
    xid = outcome(cur, "select pg_current_xact_id()::text")[0][0]
    cur.execute("commit")
    equal(outcome(cur, f"select pg_xact_status('{xid}')"), [("committed",)])


@claim
def programs_of_level_11_load_a_query_directly_only_without_room():
    cur = session()
    cur.execute("set skaidb.compatibility_level = 11;"
                "create table kept_11 (like source)")
    text = "".join(f"{i}\t{-i}\t{'x' * 1000}\n" for i in range(ROWS))
    for size, table, sql in (
            ("-1", "t", "create table t as table source"),
            ("-1", "t", "create table t (like source); insert into t table source"),
            ("-1", "t", "create table t (like source)"),
            ("-1", "kept_11", "truncate kept_11; insert into kept_11 table source"),
            ("512kB", "kept_11", "insert into kept_11 table source")):
        cur.execute(f"begin; set local skaidb.direct_load_size = '{size}'; {sql}")
        if cur.rowcount != ROWS:
            cur.copy_expert("copy t from stdin", io.StringIO(text))
        equal(outcome(cur, f"select count(*) from {table} where age(xmin) = 0"),
              [(ROWS,)], sql)
        cur.execute("rollback")
    cur.execute("create table large_11 as " + rows(BEYOND_LIMITS))
    check(was_direct(cur, "large_11"))


@claim
def what_another_session_could_tell_stays_buffered():
    cur = session()
    for start, sql in (
            ("begin isolation level serializable", "create table t as table source"),
            ("begin", "create table t as with d as (update source set pad = pad"
                      " returning *) table d"),
            ("begin; create publication p for all tables",
             "create table t as table source"),
            ("begin; create table t (like source); declare c cursor for table t",
             "insert into t table source"),
            ("begin; create table t (like source)",
             "insert into t table source returning id")):
        cur.execute(f"{start}; {sql}")
        check(not was_direct(cur, "t"), start, sql)
        cur.execute("rollback")
    cluster.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
    cur.execute("create table decoded as table source")
    equal(cluster.query("select count(*) from pg_logical_slot_get_changes('s', null,"
                        " null) where data ~ 'decoded: INSERT'"), [(ROWS,)])
    cluster.query("select pg_drop_replication_slot('s')")


main(before)
