#!/usr/bin/python3
"""A transaction sees one definition of a table, although another gateway changes it."""
from lib import Cluster, main
from claims import claim, equal
from user_sessions import Sessions

SCHEMA = """
    drop schema public cascade; create schema public;
    create table t (id int primary key, v int); insert into t values (1, 0);
    create table log (n int); create view seen as select id from t;
    create table heir () inherits (log); insert into heir values (1);
    create table tree (k int) partition by list (k);
    create table leaf1 partition of tree for values in (1);
    create table leaf2 partition of tree for values in (2);
    insert into tree values (1), (2);
    create materialized view kept as select id from t; create table guarded (id int);
    create policy p on guarded using (id in (select id from t));
    create function keep() returns trigger language plpgsql as 'begin return new; end';
    create trigger keep before update on t for each row execute function keep()"""
SET_11 = "set skaidb.compatibility_level = 11;"
SNAPSHOT = "begin isolation level repeatable read; select;"
# The relation that a reader names, and a change for which PostgreSQL excludes it.
EXCLUSIVE = (
    ("t", "alter table t add w int"),
    ("t", "alter table t add w float default random()"),
    ("t", "alter table t alter v set default 1"),
    ("t", "alter table t enable row level security"),
    ("t", "create policy p on t using (true)"),
    ("t", "drop trigger keep on t"),
    ("guarded", "alter policy p on guarded using (true)"),
    ("seen", "create or replace view seen as select id, v from t"),
    ("tree", "alter table leaf1 alter k set default 1"),
    ("tree", "drop table leaf1"),
    ("log", "alter table heir no inherit log"))


def fresh():
    return sessions.fresh(SCHEMA)


@claim
def an_exclusive_change_and_a_block_wait_for_each_other():
    for name, change in EXCLUSIVE:
        owner, user = fresh(), Session("begin; table " + name)
        changed = owner.blocked("begin;" + change, by=user)
        equal((user.run("commit"), changed.result()), (None, None), change)
        read = user.blocked("begin; table " + name, by=owner)
        equal((owner.run("commit"), read.result()),
              (None, owner.run("table " + name)), change)


@claim
def a_change_waits_for_a_routine_but_not_for_a_query():
    owner, pause = fresh(), Session("select pg_advisory_lock(1)")
    query = Session().blocked("select pg_advisory_xact_lock_shared(id) from t", pause)
    equal(owner.run("alter table t add w int"), None)
    user = Session()
    routine = user.blocked("do 'begin perform from t;"
                           " perform pg_advisory_xact_lock_shared(1); end'", pause)
    changed = owner.blocked("alter table t add x int", by=user)
    pause.run("select pg_advisory_unlock(1)")
    equal((query.result(), routine.result(), changed.result()), ([("",)], None, None))


@claim
def a_change_passes_the_readers_of_the_objects_that_refer_to_its_table():
    for change in "truncate t", "alter table t alter v type text, add w serial":
        owner, user = fresh(), Session("begin; table kept; table guarded")
        owner.cur.execute("begin; drop view seen;" + change)
        equal((user.run("commit; begin; table kept; table guarded"),
               owner.run("commit")), ([], None))


@claim
def commit_waits_for_a_block_that_has_passed():
    for begin, default in (("begin read only;", "1"), (SET_11 + "begin;", "1"),
                           (SNAPSHOT, "random()")):
        owner = fresh()
        owner.cur.execute("begin; alter table t add w int default " + default)
        user = Session(begin + "table t")
        committed = owner.blocked("commit", by=user)
        equal((user.run("table t"), user.run("commit"), committed.result()),
              ([(1, 0)], None, None), begin)


@claim
def a_snapshot_waits_for_a_change_as_long_as_it_keeps_its_rows():
    owner, user = fresh(), Session(SNAPSHOT)
    owner.cur.execute("begin; alter table t add w int default 5")
    read = user.blocked("table t", by=owner)
    equal((owner.run("commit"), read.result(), user.run("delete from t; rollback")),
          (None, [(1, 0, 5)], None))
    owner.cur.execute("begin; alter table t drop w")
    read = Session(SNAPSHOT).blocked("table t; commit", by=owner)
    equal((owner.run("alter table t alter v type bigint"), read.result(),
           owner.run("commit")), (None, None, None))


@claim
def a_single_query_waits_only_for_a_change_that_takes_rows():
    for name, change, rows in (("tree", "alter table tree detach partition leaf1", 1),
                               ("tree", "drop table leaf1", 1),
                               ("t", "truncate t", 0)):
        owner, user = fresh(), Session()
        owner.cur.execute(f"begin; alter table {name} add w int")
        equal(len(user.run("table " + name)), rows + 1, change)
        owner.cur.execute(change)
        equal(len(Session(SET_11).run("table " + name)), rows + 1, change)
        read = user.blocked("table " + name, by=owner)
        equal((owner.run("commit"), len(read.result())), (None, rows), change)


@claim
def a_snapshot_that_has_passed_a_swap_does_not_write_the_new_table():
    swap = ("create table n (like t); alter table t rename to old;"
            "alter table n rename to t")
    for change, read, result in (
            (swap, "select id from t", "40001"),
            (swap, "savepoint s; table t; rollback to s", None),
            ("alter table t add w float default random()", "table t", None),
            ("alter table t alter v type text", "select v from t", None)):
        for end in "commit", "rollback":
            owner, user = fresh(), Session(SNAPSHOT)
            owner.cur.execute("begin;" + change)
            user.cur.execute(read)
            written = user.blocked("insert into t (id) values (2)", by=owner)
            equal((owner.run(end), written.result()),
                  (None, result if end == "commit" else None), (change, read))


@claim
def a_cycle_fails_the_change_rather_than_show_two_definitions():
    owner, user = fresh(), Session("begin; table t")
    owner.cur.execute("begin; alter table log add m int")
    written = user.blocked("insert into log values (1); table t", by=owner)
    equal((owner.run("alter table t add w int"), written.result()),
          ("40P01", [(1, 0)]))


@claim
def a_locking_query_that_has_waited_has_the_new_columns():
    for level in SET_11, "select":
        for change, rows in (("add w int default 5", [(1, 0, 5)]), ("drop v", [(1,)]),
                             ("rename to old", "42P01")):
            for where in "", "where id = 1":
                owner, user = fresh(), Session(level)
                owner.cur.execute("begin; alter table t " + change)
                read = user.blocked(f"select * from t {where} for update", by=owner)
                equal((owner.run("commit"), read.result()), (None, rows),
                      (level, change, where))


@claim
def an_older_program_changes_the_table_of_its_cursor():
    owner = fresh()
    owner.cur.execute(SET_11 + "begin; declare c cursor for table t")
    equal(owner.run("truncate t; alter table t add w int; fetch all c"), [(1, 0)])


@claim
def a_change_of_a_partition_passes_a_locking_query_that_has_pruned_it():
    lock = "begin; select * from tree where k = 1 for update"
    owner, holder = fresh(), Session(lock)
    locked = Session().blocked(lock, by=holder)
    equal((owner.run("truncate leaf2; alter table leaf2 add check (k > 0)"),
           holder.run("commit"), locked.result()), (None, None, [(1,)]))


@claim
def the_end_of_a_pending_detach_passes_a_block_that_has_read_the_parent():
    detach = "alter table tree detach partition leaf1 "
    owner, reader = sessions.fresh(SCHEMA), Session(SNAPSHOT + "table tree")
    done = owner.blocked(detach + "concurrently", reader)
    owner.cur.connection.cancel()
    equal((done.result(), reader.run("commit; begin; table tree")), ("57014", [(2,)]))
    equal(owner.run(f"set lock_timeout = '5s'; {detach}finalize"), None)


@claim
def nowait_finds_a_reader_although_another_gateway_is_silent():
    owner = fresh()
    Session("begin; table t", gateway=0)
    cluster.gateways[1].pause()
    try:
        equal(owner.run("begin; lock t nowait"), "55P03")
    finally:
        cluster.gateways[1].resume()


cluster = Cluster(nodes=1, gateways=2)
sessions = Sessions(cluster)
Session = sessions.open
main()
