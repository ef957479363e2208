#!/usr/bin/python3
"""Blocks with a snapshot from before an online schema change write after it."""
import itertools
import os
import sys

from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import claim, equal, main  # noqa: E402
from sessions import Later, one  # noqa: E402
from waiting import blocked, close_all, fails, rows, run, session  # noqa: E402

LEVELS = "repeatable read", "serializable"
UNIQUE = "create unique index concurrently u on t (n)"
PLAIN = "create index concurrently u on t (n)"
GLOBAL = "create global index concurrently u on t (n)"
REINDEX, DROP = "reindex table concurrently t", "drop index concurrently u"
PARENT = "create table p (like t) partition by range (id)"
ATTACH = "alter table p attach partition t for values from (0) to (99)"
READS = ("select * from t", "select * from t where id = 1",
         "select * from t where n = 2", "select * from t where n = 77",
         "select * from t where n between 3 and 4")
WRITES = ("update t set m = 1 where id = 1", "update t set n = 22 where n = 2",
          "update t set id = 33 where id = 3", "delete from t where n + 0 = 4",
          "insert into t values (44, 4, 0)",
          "insert into t values (5, 55) on conflict (id) do update set n = 55",
          "insert into t values (6, 6) on conflict do nothing",
          "select from t where id = 6 for update",
          "merge into t using (select 7 k) s on id = k when matched then delete")
RESULT = [(1, 1, 1), (2, 22, 0), (5, 55, 0), (6, 6, 0), (8, 8, 0),
          (33, 3, 0), (44, 4, 0)]


def slow_claim(fn):
    return claim(fn) if os.environ.get("SKAIDB_FULL") == "1" else fn


def user(*statements):
    return run(session(), "set search_path = old_snapshots", *statements)


def fresh(*statements):
    close_all()
    return user("drop schema if exists old_snapshots cascade",
                "create schema old_snapshots",
                "create table t (id int primary key, n int, m int)",
                "insert into t select g, g, 0 from generate_series(1, 8) g",
                *statements)


def succeeds(c, statements, *context):
    for sql in statements:
        equal(Later(c, sql).end(), None, repr((sql, *context)))


def write_after(level, setup, changes):
    a = fresh(*setup)
    old = user("begin isolation level " + level, *READS)
    run(a, *changes)
    succeeds(old, (*WRITES, "commit"), level, setup, changes)
    equal(rows(a, "table t order by id"), RESULT)
    equal(rows(a, "select id from t where n in (2, 3, 4, 5, 7, 22) order by 1"),
          [(2,), (33,), (44,)])
    return a


def entries_match_rows(c):
    for _, n, _ in RESULT:
        fails(c, "insert into t values (90, %d)" % n, errors.UniqueViolation)
    run(c, "insert into t values (91, 2), (92, 5), (93, 7)")


@claim
def a_unique_backfill_is_no_conflict():
    for level in LEVELS:
        entries_match_rows(write_after(level, [], [UNIQUE]))


@slow_claim
def no_index_change_is_a_conflict():
    for level, index in itertools.product(LEVELS, (UNIQUE, PLAIN, GLOBAL)):
        write_after(level, [], [index])
        write_after(level, [index], [REINDEX])
        write_after(level, [index], [DROP])
    for level in LEVELS:
        entries_match_rows(
            write_after(level, ["alter table t add unique (n)",
                                "create table kid (n int references t (n))"],
                        [REINDEX]))


@slow_claim
def no_other_online_change_is_a_conflict():
    for level in LEVELS:
        write_after(level, [
            UNIQUE, "alter table t add constraint c check (n > 0) not valid",
            "create table up (m int primary key)", "insert into up values (0), (1)",
            "alter table t add constraint f foreign key (m) references up not valid"], [
            "alter table t validate constraint c",
            "alter table t validate constraint f",
            "analyze t", "vacuum t", "comment on table t is 'x'",
            "comment on index u is 'x'", "grant select on t to public",
            "revoke select on t from public", "alter table t set (fillfactor = 50)",
            "alter table t alter n set statistics 5, cluster on u",
            "alter index u rename to w", "create view v as table t"])
        write_after(level, [PARENT, ATTACH], [UNIQUE])
        write_after(level, [PARENT, ATTACH],
                    ["alter table p detach partition t concurrently"])


@slow_claim
def a_new_partition_conflicts_only_with_a_serializable_scan():
    for level, read in itertools.product(LEVELS, ("table p", "table t")):
        a = fresh(PARENT, ATTACH, "create table q (like t)")
        old = user("begin isolation level " + level, read)
        run(a, "alter table p attach partition q for values from (99) to (200)")
        run(old, *WRITES)
        if (level, read) == ("serializable", "table p"):
            fails(old, "commit", errors.SerializationFailure)
            continue
        if level != "serializable":
            run(old, "update p set m = m")
        run(old, "commit")
        equal(rows(a, "table p order by id"), RESULT)


@slow_claim
def a_new_index_is_an_arbiter():
    for level in LEVELS:
        a = fresh()
        old, loser = (user("begin isolation level " + level, READS[1]) for _ in "ab")
        run(a, UNIQUE, "insert into t values (9, 9)")
        run(old, "insert into t values (10, 2) on conflict (n) do update set m = 7",
            "insert into t values (11, 3) on conflict (n) do nothing", "commit")
        equal(rows(a, "select id from t where m = 7 or id > 9"), [(2,)])
        fails(loser, "insert into t values (12, 9) on conflict do nothing",
              errors.SerializationFailure)


@slow_claim
def real_conflicts_are_still_found():
    for (setup, change), (n, write, code) in itertools.product(
            (([], UNIQUE), ([UNIQUE], REINDEX), ([PLAIN], REINDEX), ([UNIQUE], DROP),
             ([PLAIN], DROP), ([GLOBAL], REINDEX)),
            ((77, "insert into t values (77, 77)", "40001"),
             (2, "update t set n = 5 - n where id in (2, 3)", "40001"),
             (2, "delete from t where id = 2", "40001"),
             (2, "update t set m = 1 where id = 8", None))):
        a = fresh(*setup)
        old = user("begin isolation level serializable",
                   "select id from t where n = %d" % n)
        run(a, change, write)
        run(old, "update t set m = 1 where id = 1")
        # Without an index to repeat it, a read counts as one of the whole table.
        equal(getattr(Later(old, "commit").end(), "pgcode", None),
              "40001" if change == DROP else code,
              repr((setup, change, write)))


@slow_claim
def a_duplicate_key_error_is_validated_in_the_rebuilt_index():
    for key, code in (8, None), (2, "40001"):
        a = fresh(UNIQUE)
        old = user("begin isolation level serializable", "savepoint s")
        fails(old, "insert into t values (9, 2)", errors.UniqueViolation)
        run(old, "rollback to s")
        run(a, REINDEX, "delete from t where id = %d" % key)
        run(old, "update t set m = 1 where id = 1")
        equal(getattr(Later(old, "commit").end(), "pgcode", None), code)


@slow_claim
def an_old_snapshot_writes_during_the_backfill():
    for level in LEVELS:
        a = fresh("insert into t select g, g from generate_series(100, 20000) g",
                  "insert into t values (20001, 100), (20002, 20000)",
                  "set skaidb.ddl_wait = '60s'")
        old = user("begin isolation level " + level, *READS)
        gate = user("begin", "select from t where id = 1 for update")
        build = blocked(a, "create unique index u on t (n)", gate)
        lock = blocked(old, "update t set n = n where id >= 19999", a)
        run(gate, "rollback")
        equal(lock.end(), None)
        succeeds(old, (*WRITES, "update t set id = -id where id = 19999",
                       "update t set n = -1 where id = 20001",
                       "delete from t where n = 20000", "commit"), level)
        equal(build.end(), None)
        entries_match_rows(a)
        equal(one(a, "select sum(id) from t where n in (100, 19999)"), 100 - 19999)
        run(a, "insert into t values (94, 20000)")


@claim
def a_left_join_does_not_rely_on_a_later_unique_index():
    join = "select count(*) from t a left join t b on b.n = a.id where a.id = 1"
    for level in LEVELS:
        a = fresh("update t set n = 1 where id = 2")
        old = user("prepare j as " + join, "begin isolation level " + level, "table t")
        run(a, "update t set n = 2 where id = 2", UNIQUE)
        equal((one(old, join), one(old, "execute j"), one(a, join)), (2, 2, 1))


main(after=close_all)
