#!/usr/bin/python3
"""What a transaction above READ COMMITTED finds in a table that another one has
truncated, rewritten or renamed since its snapshot."""
import itertools

from lib import Cluster, main
from claims import claim, equal
from user_sessions import Sessions

SCHEMA = """
    drop schema public cascade; create schema public;
    create table t (id int primary key, code int unique, v int);
    create table other (id int primary key, v int);
    create table tree (k int primary key, v int) partition by list (k);
    create table leaf1 partition of tree for values in (1);
    create table leaf2 partition of tree for values in (2);
    insert into t values (1, 1, 0), (2, 2, 0); insert into other values (1, 0);
    insert into tree values (1, 0), (2, 0)"""
REPEATABLE = "begin isolation level repeatable read;"
SERIALIZABLE = "begin isolation level serializable;"
RELOAD = "truncate t; insert into t values (1, 1, 5)"
REWRITE = "alter table t alter v type bigint"


def fresh():
    return sessions.fresh(SCHEMA)


@claim
def a_truncated_table_is_empty():
    for begin in REPEATABLE, SERIALIZABLE:
        owner, user = fresh(), Session(begin + "table other")
        owner.cur.execute("truncate t")
        equal([user.run(sql) for sql in (
            "insert into t values (3, 3, 0)", "update t set v = 1 returning id",
            "select id from t where code < 9",
            "select v from t where id = 1 for update", "commit")],
              [None, [(3,)], [(3,)], [], None], begin)
        equal(owner.run("table t"), [(3, 3, 1)])


@claim
def a_snapshot_that_needs_the_truncated_rows_fails():
    for first in (REPEATABLE + "table t", REPEATABLE + "delete from t where v = 1",
                  REPEATABLE + "set local skaidb.compatibility_level = 11; select",
                  SERIALIZABLE + "set transaction read only; select"):
        owner, user = fresh(), Session(first)
        owner.cur.execute("set skaidb.ddl_wait = 0;" + RELOAD)
        equal((user.run("table t"), user.run("rollback")), ("72000", None), first)
    owner, exporter = fresh(), Session(REPEATABLE)
    name = exporter.run("select pg_export_snapshot()")[0][0]
    user = Session(REPEATABLE + f"set transaction snapshot '{name}'")
    owner.cur.execute(RELOAD)
    equal((user.run("table t"), exporter.run("table t")), ("72000", []))


@claim
def a_routine_does_not_see_two_sets_of_rows():
    owner, user = fresh(), Session(REPEATABLE)
    owner.cur.execute("select pg_advisory_lock(1)")
    done = user.blocked("""do $$ begin
        perform count(*) from t; perform pg_advisory_xact_lock(1);
        perform count(*) from t;
        end $$""", owner)
    owner.cur.execute("set skaidb.ddl_wait = 0; truncate t")
    owner.cur.execute("select pg_advisory_unlock(1)")
    equal(done.result(), "72000")


@claim
def a_serializable_reader_of_a_truncated_table_is_validated():
    for (first, change, wanted), read, write in itertools.product((
            ("table other", "truncate t", None), ("select", RELOAD, "40001"),
            ("table other", "truncate t; update other set v = 1", "40001")),
            ("table t", "select v from t where id = 1"),
            ("", "insert into other values (2, 0);")):
        owner, user = fresh(), Session(SERIALIZABLE + first)
        owner.cur.execute(change)
        equal((user.run(read), user.run(write + "commit")), ([], wanted),
              (change, read, write))
        user.run("rollback")


@claim
def a_serializable_writer_commits_beside_a_truncated_partition():
    for read, wanted in ("select 1", [(1,)]), ("table tree", [(1, 1)]):
        owner = fresh()
        user = Session(SERIALIZABLE + "update tree set v = 1 where k = 1")
        equal((owner.run("truncate leaf2"), user.run(read), user.run("commit")),
              (None, wanted, None))


@claim
def a_rewritten_table_accepts_writes_that_read_no_row():
    upsert = "insert into t values ({0}, {0}, 0) on conflict ({1}) do update set v = 1"
    for begin, (sql, wanted) in itertools.product((REPEATABLE, SERIALIZABLE), (
            ("insert into t values (3, 3, 0)", None), (upsert.format(3, "id"), None),
            (upsert.format(3, "code"), None), (upsert.format(1, "id"), "40001"),
            (upsert.format(1, "code"), "40001"),
            ("insert into t values (3, 3, 0) on conflict do nothing", None),
            ("insert into t values (3, 1, 0)", "23505"),
            ("update t set v = 1 where id = 1", "72000"))):
        owner, user = fresh(), Session(begin + "select")
        owner.cur.execute(REWRITE)
        equal(user.run(sql + "; commit"), wanted, (begin, sql))
        user.run("rollback")


@claim
def an_insert_into_a_rewritten_table_waits_for_its_key():
    owner, user = fresh(), Session(REPEATABLE + "select")
    owner.cur.execute(REWRITE)
    owner.cur.execute("begin; insert into t values (3, 3, 0)")
    done = user.blocked("insert into t values (3, 3, 1); commit", owner)
    equal((owner.run("rollback"), done.result()), (None, None))


@claim
def a_first_statement_whose_trigger_waits_takes_a_later_snapshot():
    owner, user = fresh(), Session(REPEATABLE)
    owner.cur.execute("""
        create function bump() returns trigger language plpgsql as
            'begin update t set v = v + 1 where id = 1; return new; end';
        create trigger bump after update on other
            for each row execute function bump()""")
    owner.cur.execute("begin;" + REWRITE)
    done = user.blocked("update other set v = v + 1", owner)
    equal((owner.run("commit"), done.result(), user.run("commit")), (None, None, None))
    equal(owner.run("select t.v, other.v from t join other using (id)"), [(1, 1)])


@claim
def a_first_query_waits_for_a_migration_so_that_its_block_can_write():
    for begin, (change, table, wanted) in itertools.product(
            (REPEATABLE, SERIALIZABLE),
            ((RELOAD, "t", [(5,)]), (REWRITE, "t", [(0,), (0,)]),
             ("truncate leaf2; insert into tree values (2, 0)", "tree", [(0,), (0,)]))):
        owner, user = fresh(), Session(begin)
        owner.cur.execute("begin;" + change)
        for passes in "select", "set local skaidb.compatibility_level = 11":
            equal(Session(begin + passes).run(f"select v from {table}; commit"), None)
        done = user.blocked(f"select v from {table}", owner)
        equal((owner.run("commit"), done.result(),
               user.run(f"update {table} set v = 1; commit")), (None, wanted, None))


@claim
def a_statement_that_waits_for_a_detach_uses_the_remaining_partitions():
    owner, user = fresh(), Session(REPEATABLE + "select")
    owner.cur.execute("begin; alter table tree detach partition leaf2")
    done = user.blocked("update tree set v = 1 returning k", owner)
    equal((owner.run("commit"), done.result(), user.run("table tree")),
          (None, [(1,)], [(1, 1)]))


@claim
def a_block_does_not_read_later_commits_in_its_own_rewrite():
    drop = "alter table other drop constraint other_pkey"
    later = "insert into other values (2, 0)"
    for write, change, found in (
            (later, drop, "40001"), ("delete from other", drop, "40001"),
            (later, drop + "; alter table other add primary key (v, id)", "40001"),
            (later, "alter table other drop id", "40001"),
            ("alter table other alter v type bigint", drop, "40001"),
            ("select", drop, [(1,)]), (later, drop + "; truncate other", [(0,)]),
            (later, f"savepoint s; {drop}; rollback to s", [(1,)]),
            # PostgreSQL rewrites the table too, and shows the newest rows.
            (later, drop + "; alter table other alter v type bigint", [(2,)]),
            (later, "alter table other add r float default random()", [(2,)]),
            (later, "set local skaidb.compatibility_level = 11;" + drop, [(2,)])):
        owner, user = fresh(), Session(REPEATABLE + "select")
        owner.cur.execute(write)
        equal((user.run(change), user.run("select count(v) from other")),
              (None, found), (write, change))
    owner, user = fresh(), Session(REPEATABLE + "select")
    owner.cur.execute(later)
    equal(user.run(drop + "; insert into other values (2, 1); commit"), None)
    equal(owner.run("select count(*) from other"), [(3,)])


@claim
def reindex_in_a_snapshot_leaves_the_rows_to_other_snapshots():
    for begin in REPEATABLE, SERIALIZABLE:
        owner, user = fresh(), Session(REPEATABLE + "select")
        owner.cur.execute(begin + "select from t where code = 1; reindex table t")
        equal((owner.run("update t set v = 1 where code = 2 returning id"),
               owner.run("commit"), user.run("select id, v from t where code = 2")),
              ([(2,)], None, [(2, 0)]), begin)
        equal(owner.run("insert into t values (3, 2, 0)"), "23505")


@claim
def an_older_program_uses_the_indexes_after_reindex_in_its_snapshot():
    owner = fresh()
    owner.cur.execute("insert into t select g, g, 0 from generate_series(3, 2000) g")
    owner.cur.execute(REPEATABLE + "set local skaidb.compatibility_level = 11;"
                      "select; reindex table t")
    plan = owner.run("explain (costs off) select v from t where code = 2")
    equal(plan[0], ("Index Scan using t_code_key on t",))


@claim
def a_new_unique_index_does_not_make_a_serializable_reader_a_writer():
    for write, wanted in ("", None), ("update other set v = 2;", "40001"):
        owner, rival = fresh(), Session()
        owner.cur.execute(SERIALIZABLE + "table t; select from tree where v = 0")
        rival.cur.execute("update tree set v = 1")
        equal(owner.run(f"create unique index on t (v, id); {write} commit"), wanted)
    owner = fresh()
    equal([owner.run(sql) for sql in (
        SERIALIZABLE + "select from t where v = 0; create unique index on t (v, code);"
        "alter table t drop constraint t_code_key; update t set v = 1 where id = 2",
        "savepoint s; insert into t values (3, 1, 0)", "rollback to s; commit",
        "insert into t values (3, 2, 1)", "insert into t values (3, 2, 0)")],
          [None, "23505", None, "23505", None])


cluster = Cluster(nodes=1, gateways=2)
sessions = Sessions(cluster)
Session = sessions.open
main()
