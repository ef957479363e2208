#!/usr/bin/python3
"""The journal of logical replication: what only skaidb has to get right."""
import functools
import itertools
import tempfile
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, check, equal, main, wait_for
from claims import claim
from replication_lib import Database, of_cluster
from restored import Source

numbers = itertools.count()
LARGE = "(select string_agg(md5(g::text), '') from generate_series(1, 9000) g)"


@functools.cache
def cluster():
    return Cluster(groups=4)


def fresh(*statements):
    db = of_cluster(cluster()).fresh("d%d" % next(numbers))
    db(*statements)
    return db


def create_slot(db):
    db("select pg_create_logical_replication_slot('%s', 'test_decoding')" % db.name)


def changes(db):
    rows = db("select data from pg_logical_slot_get_changes('%s', null, null, "
              "'include-xids', '0')" % db.name)
    return [line.removeprefix("table public.").replace("[integer]", "")
            for line, in rows]


@claim
def creation_waits_for_open_writers_and_fails_none():
    db = fresh("create table t (id int primary key)")
    writer, creator = (Database([port], db.name) for port in db.ports[:2])
    writer("begin", "insert into t values (1)")
    equal(writer.state("select pg_create_logical_replication_slot('x', 'pgoutput')"),
          "25001")
    writer("rollback", "begin", "insert into t values (1)")
    with ThreadPoolExecutor() as pool:
        created = pool.submit(create_slot, creator)
        wait_for(lambda: db("select from pg_replication_slots where slot_name = '%s'"
                            % db.name), 30, "the creation has begun")
        db("insert into t values (2)")
        check(not created.done(), "the creation waits")
        writer("insert into t values (3)", "commit")
        created.result()
    writer("insert into t values (4)")
    equal(changes(db), ["BEGIN", "t: INSERT: id:4", "COMMIT"])


@claim
def rows_that_pass_keys_on_arrive_in_an_order_that_applies():
    db = fresh("create table t (id int primary key, u int unique)",
               "insert into t values (1, 1), (2, 2)")
    create_slot(db)
    db("update t set id = id + 1", "update t set u = 3 - u")
    equal(changes(db), [
        "BEGIN", "t: UPDATE: old-key: id:2 new-tuple: id:3 u:2",
        "t: UPDATE: old-key: id:1 new-tuple: id:2 u:1", "COMMIT",
        "BEGIN", "t: DELETE: id:2", "t: UPDATE: id:3 u:1", "t: INSERT: id:2 u:2",
        "COMMIT"])


@claim
def every_write_path_records():
    db = fresh("create table t (id int primary key, n int)")
    create_slot(db)
    upsert = "insert into t values (1, 1) on conflict (id) do update set n = t.n + 1"
    db(upsert, upsert, "update t set n = 3 where id = 1", "begin atomic", upsert,
       "commit", "set skaidb.statement_atomicity = off", "insert into t values (2, 0)",
       "delete from t where id = 1", "reset all", "alter table t alter n type bigint",
       "truncate t")
    equal([line for line in changes(db) if ":" in line], [
        "t: INSERT: id:1 n:1", "t: UPDATE: id:1 n:2", "t: UPDATE: id:1 n:3",
        "t: UPDATE: id:1 n:4", "t: INSERT: id:2 n:0", "t: DELETE: id:1",
        "t: TRUNCATE: (no-flags)"])


@claim
def a_large_record_keeps_its_order_and_its_savepoints():
    db = fresh("create table t (id int primary key, v text)")
    create_slot(db)
    rows = "insert into t select g, repeat('x', 2000) from generate_series(%s) g"
    db("begin", rows % "3000, 1, -1", "savepoint s", rows % "4001, 4100",
       "rollback to s", "insert into t values (0, %s)" % LARGE, "commit")
    got = changes(db)[1:-1]
    equal([int(line.split()[2][3:]) for line in got], list(range(3000, -1, -1)))
    check(len(got[-1]) > 9000 * 32)


@claim
def messages_follow_their_transaction_or_stand_alone():
    db = fresh("select")
    emit = "select pg_logical_emit_message(%s, 'p', %s)"
    db(emit % ("true", "'before the slot'"))
    create_slot(db)
    db("begin", emit % ("true", "'a'"), emit % ("false", r"'\xff'::bytea"), "rollback",
       "begin", emit % ("true", "'c'"), "savepoint s", emit % ("true", "'d'"),
       "rollback to s", "commit")
    line = "message: transactional: %d prefix: p, sz: 1 content:%s"
    equal(changes(db), [line % (0, "?"), "BEGIN", line % (1, "c"), "COMMIT"])


@claim
def a_restored_table_arrives_as_inserts():
    with Source(0) as server, tempfile.TemporaryDirectory() as place:
        db = Database([server.port])
        db("create table t (id int primary key)", "insert into t values (1)",
           "backup to '%s/b'" % place)
        create_slot(db)
        db("restore table t from '%s/b' as u" % place)
        equal(changes(db), ["BEGIN", "u: INSERT: id:1", "COMMIT"])
        equal(db("table u"), [(1,)])


@claim
def a_slot_advances_to_a_position_whose_history_is_gone():
    with Source(0, storage_history_retention="1s") as one:
        db = Database([one.port]).fresh("behind")
        db("create table t (id int primary key)")
        create_slot(db)
        db("insert into t values (1)")
        end, then = db("select pg_current_wal_lsn(), clock_timestamp()::text")[0]
        db("delete from t")
        old = "select from t as of system time '%s'" % then
        wait_for(lambda: db.state(old) == "72000", 60, "the history is gone")
        db("select pg_replication_slot_advance('behind', '%s')" % end)
        equal(changes(db), ["BEGIN", "t: DELETE: id:1", "COMMIT"])


@claim
def the_slot_that_fills_the_journal_is_invalidated():
    with Source(0, slot_journal_size="1MB") as server:
        top = Database([server.port])
        quiet, busy = top.fresh("quiet"), top.fresh("busy")
        for db in quiet, busy:
            db("create table t (id int primary key, v text)")
            create_slot(db)

        def states():
            return top("select wal_status from pg_replication_slots order by slot_name")

        busy("insert into t select g, %s from generate_series(1, 5) g" % LARGE)
        wait_for(lambda: states() == [("lost",), ("reserved",)], 40, "a slot is lost")
        equal(busy.state("select pg_logical_slot_peek_changes('busy', null, null)"),
              "55000")
        # A later slot is lost for its own changes, before one with newer ones.
        busy("select pg_create_logical_replication_slot('second', 'pgoutput')",
             "insert into t select g, %s from generate_series(6, 10) g" % LARGE)
        quiet("insert into t values (1)")
        wait_for(lambda: states()[2] == ("lost",), 40, "the second slot is lost")
        equal(changes(quiet), ["BEGIN", "t: INSERT: id:1 v[text]:null", "COMMIT"])


if __name__ == "__main__":
    main()
