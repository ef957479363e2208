#!/usr/bin/python3
"""Schema changes and bulk writes beside other writers, and the waits between them."""
import io
import os
import queue
import random
import sys
from concurrent.futures import ThreadPoolExecutor

from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main, wait_for  # noqa: E402
from sessions import Later, one  # noqa: E402
from waiting import blocked, close_all, fails, rows, run, session  # noqa: E402


def slow_claim(fn):
    return claim(fn) if os.environ.get("SKAIDB_FULL") == "1" else fn


def user(*statements):
    return run(session(), "set search_path = online", *statements)


def writer(*statements):
    return user("set lock_timeout = '10s'", *statements)


def fresh(*statements):
    return user("drop schema if exists online cascade", "create schema online",
                "create table t (id int primary key, n int)",
                "insert into t values (1, 1), (2, 2)", *statements)


def one_victim(*waits):
    equal([e.pgcode for e in (w.end() for w in waits) if e], ["40P01"])


@claim
def upserts_go_on_while_a_partitioned_table_is_reindexed():
    c = fresh("create table u (tag int unique, n int) partition by list (tag)",
              "create table rest partition of u default")
    for tag, how in enumerate(("table concurrently u", "index u_tag_key")):
        reader = user("begin", "declare c cursor for table u")
        reindex = blocked(c, "reindex " + how, reader)
        upsert = (f"insert into u values ({tag}, 1) on conflict (tag) "
                  "do update set n = u.n + 1 returning n")
        equal([one(writer(), upsert) for _ in range(2)], [1, 2])
        run(reader, "commit")
        equal(reindex.end(), None)


class Copy:
    """A COPY that has begun, and gets its rows from end()."""

    def __init__(self, c, table):
        self.data, self.begun = queue.Queue(), False
        self.task = ThreadPoolExecutor().submit(
            c.cursor().copy_expert, "copy %s from stdin" % table, self)
        wait_for(lambda: self.begun or self.task.done(), 20, "COPY begins")

    def read(self, size):
        self.begun = True
        return self.data.get(timeout=60)

    def end(self, text):
        self.data.put(text)
        self.data.put("")
        self.task.result()


def await_row(sql):
    c = user()
    wait_for(lambda: rows(c, sql), 30, sql)


BACKFILL_STALLS = """select rows_done = 19999 from skaidb.jobs
    where relid = 't'::regclass and rows_done >= 19999
    union all select false from pg_index
    where indexrelid = to_regclass('u') and indisvalid"""


UPDATE_LAST = "update t set n = n where id = 20000"
# An update of the row may also write its entry, which writers of its value wait for.
LOCK_LAST = """update t set n = n
    where id = (select -id from t where id = 20000 for update)"""


def stalled_build(a, ddl, hold=UPDATE_LAST):
    """Starts a unique index u on t, and returns the statement and a block whose
    row lock keeps the backfill from ending."""
    run(a, "insert into t select g, g from generate_series(3, 20000) g")
    watcher = user()
    # The backfill starts when the lock's wait ends, so it may reach the row first.
    for _ in range(10):
        gate, holder = user("begin", "update t set n = n where id = 1"), user("begin")
        build = blocked(a, ddl, gate)
        lock = blocked(holder, hold, a)
        run(gate, "commit")
        equal(lock.end(), None)
        seen = wait_for(lambda: rows(watcher, BACKFILL_STALLS), 60, "it ends or stalls")
        if seen[0][0]:
            return build, holder
        run(holder, "commit")
        equal(build.end(), None)
        run(a, "alter table t drop constraint if exists u", "drop index if exists u")
    check(False, "the backfill always came first")


# ---- schema changes ----

@claim
def passive_changes_neither_stop_nor_abort_writers():
    a = fresh("create index i on t (n)", "create table kid (up int)",
              "alter table t add constraint c check (n > 0) not valid",
              "alter table kid add constraint f foreign key (up) "
              "references t not valid")
    for end in "rollback", "commit":
        early, late = writer("begin", "update t set n = n + 1 where id = 1"), writer()
        run(a, "set skaidb.ddl_wait = 0", "begin")
        for ddl in ("alter table t validate constraint c",
                    "alter table kid validate constraint f",
                    "comment on table t is 'x'", "comment on column t.n is 'x'",
                    "comment on index i is 'x'", "grant select on t to public",
                    "analyze t", "alter table t alter n set statistics 5, cluster on i",
                    "alter table t set (fillfactor = 50)",
                    "alter index i set (fillfactor = 50)", "alter index i rename to j",
                    "alter index t_pkey rename to k", "create view v as table t",
                    "create table copy (like t)", "create sequence s owned by t.n"):
            run(a, ddl)
            run(late, "update t set n = n + 1 where id = 2")
            run(late, "insert into kid values (2)")
        equal(one(late, "select obj_description('t'::regclass)"), None)
        run(a, end)
        run(early, "commit")
    equal(rows(late, "select n, obj_description('t'::regclass) from t order by id"),
          [(3, "x"), (32, "x")])


@claim
def a_later_change_of_the_same_block_stops_writers():
    a = fresh("begin", "comment on table t is 'x'", "savepoint s",
              "alter table t add m int", "rollback to s")
    b = writer("insert into t values (3, 3)")
    run(a, "alter table t add check (n > 0)")
    insert = blocked(b, "insert into t values (4, 0)", a)
    run(a, "commit")
    check(isinstance(insert.end(), errors.CheckViolation))
    equal(rows(b, "select * from t where id > 2"), [(3, 3)])


@claim
def rolling_back_the_first_change_of_a_block_lets_writers_in():
    fresh("begin", "savepoint s", "alter table t add m int", "rollback to s")
    equal(one(writer("insert into t values (3, 3)"), "select count(*) from t"), 3)


@claim
def concurrently_waits_for_writers_and_lets_new_ones_pass():
    a = fresh("create table p (id int, n int) partition by range (id)",
              "alter table p attach partition t for values from (0) to (9)",
              "set skaidb.ddl_wait = 0")
    for ddl in ("create index concurrently i on t (n)",
                "create unique index concurrently u on t (n)",
                "reindex table concurrently t", "drop index concurrently u",
                "alter table p detach partition t concurrently"):
        first = writer("begin", "update t set n = n + 10 where id = 1")
        change = blocked(a, ddl, first)
        second = writer("begin", "update t set n = n + 10 where id = 2")
        run(first, "commit")
        run(second, "commit")
        equal(change.end(), None)
    equal(rows(a, "select id from t where n in (51, 52) order by 1"), [(1,), (2,)])


@slow_claim
def concurrently_aborts_no_inserter_of_a_table_without_a_key():
    a, done = fresh("create table log (n serial)"), []

    def insert(c):
        n = 0
        while not done:
            run(c, "begin", "insert into log default values", "select pg_sleep(0.03)",
                "commit")
            n += 1
        return n

    with ThreadPoolExecutor() as pool:
        counts = pool.map(insert, [writer(), writer()])
        try:
            run(a, *3 * ["create unique index concurrently u on log (n)",
                         "reindex table concurrently log", "drop index concurrently u"])
        finally:
            done.append(True)
    equal(sum(counts), one(a, "select count(*) from log"))


@slow_claim
def concurrently_waits_for_copy_and_begin_atomic():
    a, keys = fresh(), iter(range(10, 99))
    for ddl in ("create unique index concurrently u on t (n)",
                "reindex index concurrently u", "drop index concurrently u"):
        gate = writer("begin", "update t set n = n where id = 1")
        loader, insert = writer(), "insert into t values ({0}, {0})"
        early = writer("begin atomic", insert.format(next(keys)))
        copy, change = Copy(loader, "t"), Later(a, ddl)
        for c in early, loader:
            await_row("select from pg_locks where pid = %d" % c.pid)
        late = writer("begin atomic", insert.format(next(keys)))
        run(gate, "commit")
        run(early, insert.format(next(keys)), "commit")
        run(late, "commit")
        await_row("select where pg_blocking_pids(%d) = '{%d}'" % (a.pid, loader.pid))
        copy.end("{0}\t{0}\n".format(next(keys)))
        equal(change.end(), None)
    equal(one(a, "select count(*) from t"), 14)


@slow_claim
def a_late_cancel_leaves_a_finished_index_to_its_writers():
    a = fresh("set skaidb.ddl_wait = '60s'")
    build, holder = stalled_build(a, "create unique index u on t (n)")
    early, late = writer("begin", "insert into t values (-1, -1)"), writer()
    run(holder, "commit")
    wait_for(lambda: one(late, "select indisvalid from pg_index"
                         " where indexrelid = 'u'::regclass"), 60, "it is built")
    run(late, "begin", "insert into t values (-2, -2)")
    a.cancel()
    equal(build.end(), None)
    run(late, "commit")
    run(early, "commit")
    equal(one(late, "select count(*) from t where n < 0"), 2)


@slow_claim
def writers_commit_without_the_entries_of_a_build_that_failed():
    for cancel in True, False:
        a = fresh("set skaidb.ddl_wait = '60s'")
        build, holder = stalled_build(a, "create unique index u on t (n)", LOCK_LAST)
        block = writer("begin", "insert into t values (-1, -1)")
        bulk = writer("begin", "insert into t select -g, -g "
                      "from generate_series(10, 30009) g")
        copy = Copy(writer(), "t")
        if cancel:
            a.cancel()
        else:
            writer("insert into t values (0, 20000)")
            run(holder, "commit")
        equal(build.end().pgcode, "57014" if cancel else "23505")
        run(block, "insert into t values (-2, -1)", "commit")
        run(bulk, "commit")
        copy.end("-3\t-1\n")
        equal(one(a, "select count(*) from t where id < 0"), 30003)
        close_all()


@claim
def reindex_concurrently_replaces_the_indexes_and_keeps_their_roles():
    a = fresh("alter table t add constraint u unique (n), add up int references t",
              "comment on index u is 'x'", "comment on constraint u on t is 'y'",
              "alter table t cluster on u", "update t set up = 1")
    describe = ("select i.*, pg_get_indexdef(indexrelid), obj_description(indexrelid),"
                " conname, obj_description(c.oid) from pg_index i"
                " left join pg_constraint c on conindid = indexrelid"
                " where indrelid = 't'::regclass order by 1, conname")
    before = rows(a, describe)
    reader = user("begin isolation level repeatable read", "table t")
    run(a, "reindex table concurrently t")
    equal(rows(a, describe), before)
    equal(rows(reader, "select id from t where n = 2"), [(2,)])
    fails(a, "insert into t values (3, 2)", errors.UniqueViolation)
    fails(a, "delete from t where id = 1", errors.ForeignKeyViolation)


def stalled_reindex(a):
    """Returns a REINDEX of u, and a block that keeps it from ending."""
    run(a, "insert into t select g, g from generate_series(3, 20000) g")
    holder, copy = user(), "select from pg_class where relname = 'u_ccnew'"
    while True:
        reindex = Later(a, "reindex index concurrently u")
        wait_for(lambda: rows(holder, copy) or not reindex.thread.is_alive(), 30, copy)
        run(holder, "begin", "update t set n = n where id = 19000")
        if rows(holder, copy):
            return reindex, holder
        run(holder, "rollback")
        equal(reindex.end(), None)


def all_values_are_indexed(c):
    for key, n in rows(c, "select id, n from t where id < 9 or id > 19990"):
        fails(c, "insert into t values (-99, %d)" % n, errors.UniqueViolation)


@slow_claim
def the_copy_of_a_deferrable_index_is_checked_with_its_original():
    for cancel in False, True:
        a = fresh("alter table t add constraint u unique (n) deferrable")
        reindex, holder = stalled_reindex(a)
        b = writer("update t set n = 39991 - n where id in (19995, 19996)", "begin",
                   "set constraints u deferred", "update t set n = 1 where id = 20000",
                   "update t set n = n where id in (1, 20000)",
                   "update t set n = 20000 where id = 1")
        if cancel:
            a.cancel()
            equal(reindex.end().pgcode, "57014")
        run(b, "commit")
        run(holder, "commit")
        check(cancel or reindex.end() is None)
        all_values_are_indexed(a)
        run(a, "update t set n = 5 - n where id in (2, 3)")


@claim
def reindex_of_a_referenced_index_lets_parents_and_children_be_written():
    a = fresh("alter table t add constraint u unique (n)",
              "create table kid (id serial primary key, n int references t (n))")
    old = writer("begin isolation level repeatable read", "table t")
    child = writer("begin", "insert into kid (n) values (1)")
    reindex = blocked(a, "reindex index concurrently u", child)
    writer("insert into t values (3, 3)", "insert into kid (n) values (3)")
    run(child, "insert into kid (n) values (3)", "commit")
    equal(reindex.end(), None)
    run(old, "insert into kid (n) values (2)", "commit")
    for n in 1, 2, 3:
        fails(a, "delete from t where n = %d" % n, errors.ForeignKeyViolation)
    fails(a, "insert into kid (n) values (4)", errors.ForeignKeyViolation)


@slow_claim
def writers_commit_after_a_reindex_is_cancelled_with_its_copy_built():
    a = fresh("alter table t add constraint u unique (n)",
              "create table kid (n int primary key references t (n))")
    child = writer("begin", "insert into kid values (1)")
    reindex = blocked(a, "reindex index concurrently u", child)
    block = writer("begin", "update t set n = 5 where id = 2")
    copy = Copy(writer(), "t")
    a.cancel()
    equal(reindex.end().pgcode, "57014")
    run(block, "commit")
    run(child, "commit")
    copy.end("3\t3\n")
    equal(rows(a, "select n from t order by id"), [(1,), (5,), (3,)])
    all_values_are_indexed(a)


@slow_claim
def a_backfill_waits_for_the_rows_of_begin_atomic():
    # The row may get its entry before the block has locked it.
    for _ in range(10):
        a = fresh("set skaidb.ddl_wait = '60s'")
        build, holder = stalled_build(a, "create unique index u on t (n)")
        atomic = writer("begin atomic")
        update = blocked(atomic, "update t set n = -n where id = 20000", holder)
        run(holder, "commit")
        equal(update.end(), None)
        waits = "select where pg_blocking_pids(%d) = '{%d}'" % (a.pid, atomic.pid)
        seen = wait_for(lambda: rows(holder, waits) or not build.thread.is_alive(),
                        30, "the build waits or ends")
        run(atomic, "commit")
        equal(build.end(), None)
        equal(one(a, "select id from t where n = -20000"), 20000)
        run(a, "insert into t values (0, 20000)")
        fails(a, "insert into t values (-1, -20000)", errors.UniqueViolation)
        if seen is not True:
            return
        close_all()
    check(False, "the backfill never waited")


@slow_claim
def triggers_fire_once_while_entries_are_loaded():
    a = fresh("insert into t select g, g from generate_series(3, 3000) g",
              "create table fired (id int)",
              "create function note() returns trigger language plpgsql as $$ "
              "begin insert into fired values (old.id); return new; end $$",
              "create trigger k before update on t for each row "
              "execute function note()")
    done = []

    def repeat(first):
        c, rng, n = writer(), random.Random(first), 0
        while not done:
            update = "update t set n = %s where id = %d" % (
                rng.choice(("n", "-n")), rng.randrange(first, 3000, 4))
            run(c, *([update] if first % 2 else ["begin", update, "commit"]))
            n += 1
        return n

    with ThreadPoolExecutor(4) as pool:
        counts = pool.map(repeat, range(1, 5))
        try:
            for _ in range(15):
                run(a, "drop index concurrently if exists u",
                    "create unique index concurrently u on t (n)")
        finally:
            done.append(True)
        updates = sum(counts)
    equal(one(a, "select count(*) from fired"), updates)
    equal(rows(a, "insert into t select -id, n from t on conflict do nothing "
                  "returning id"), [])
    run(a, "insert into t select -id, -n from t")


@slow_claim
def busy_writers_of_every_kind_survive_reindex():
    a = fresh("alter table t add unique (n), add d int unique deferrable",
              "insert into t select g, g, g from generate_series(3, 300) g",
              "create table kid (id serial primary key, n int references t (n))",
              "create table late (n int references t (n) initially deferred,"
              " up int references t initially deferred)")
    done = []

    def repeat(statements):
        c, n = writer(), 0
        while not done:
            run(c, *statements)
            n += 1
        return n

    with ThreadPoolExecutor(9) as pool:
        counts = pool.map(repeat, (
            ["insert into kid (n) values (1)"],
            ["begin", "insert into kid (n) values (2)", "commit"],
            ["begin", "insert into t values (0, 0)", "insert into kid values (0, 0)",
             "delete from kid where id = 0", "delete from t where id = 0", "commit"],
            ["begin", "insert into late values (1, 1)", "commit"],
            ["begin atomic", "insert into late values (2, 2)", "commit"],
            ["begin", "insert into late values (1, 1)",
             "update t set n = n where id = 8", "commit"],
            ["update t set d = 7 - d where id in (3, 4)"],
            ["begin", "set constraints all deferred",
             "update t set d = 11 - d where id = 5",
             "update t set d = 11 - d where id = 6", "commit"],
            ["begin atomic", "update t set n = -n, d = -d where id = 7", "commit"]))
        try:
            run(a, *8 * ["reindex table concurrently t"])
        finally:
            done.append(True)
    equal(sum(list(counts)[:2]), one(a, "select count(*) from kid"))
    all_values_are_indexed(a)
    for d in range(3, 7):
        fails(a, "insert into t values (-1, -1, %d)" % d, errors.UniqueViolation)


@slow_claim
def reindex_of_a_partitioned_table_keeps_its_indexes_attached():
    a = fresh("create table p (id int, n int, unique (id, n)) partition by range (id)",
              "alter table p attach partition t for values from (0) to (9)")
    links = "select * from pg_inherits order by 1"
    before, block = rows(a, links), writer("begin", "insert into p values (3, 3)")
    reindex = blocked(a, "reindex table concurrently p", block)
    run(block, "insert into p values (4, 4)", "commit")
    equal(reindex.end(), None)
    equal(rows(a, links), before)
    run(a, "insert into p values (3, 3) on conflict (id, n) do nothing")


@claim
def an_insert_that_waited_for_attach_keeps_its_partitions():
    attach = "alter table p attach partition t for values in (1, 2, 3)"
    for ddl, target, code in (
            (attach, "p values (3)", "23514"), (attach, "p values (4)", None),
            (attach, "t values (3)", None), ("lock p;" + attach, "p values (3)", None),
            ("create table q partition of p for values in (3)", "p values (3)", None)):
        a = fresh("create table p (like t) partition by list (id)",
                  "create table rest partition of p default", "begin", ddl)
        insert = blocked(user(), "insert into " + target, a)
        run(a, "commit")
        equal(getattr(insert.end(), "pgcode", None), code, ddl + " " + target)


@claim
def a_partition_that_is_being_detached_gets_no_new_rows():
    a = fresh("create table p (like t) partition by range (id)",
              "alter table p attach partition t for values from (0) to (9)")
    old = writer("begin isolation level repeatable read", "insert into p values (3)")
    detach = blocked(a, "alter table p detach partition t concurrently", old)
    b = writer("insert into t values (4)")
    fails(b, "insert into p values (5)", errors.CheckViolation)
    fails(b, "insert into t values (9)", errors.CheckViolation)
    run(old, "insert into p values (6)")
    run(b, "begin", "delete from t where id = 4")
    c = writer("begin")
    update = blocked(c, "update t set n = 0 where id = 4", b)
    run(b, "commit")
    equal(update.end(), None)
    a.cancel()
    equal(detach.end().pgcode, "57014")
    run(old, "commit")
    run(c, "commit")
    fails(a, "insert into p values (5)", errors.CheckViolation)
    run(a, "alter table p detach partition t finalize")
    equal(one(a, "select count(*) from t"), 4)


@claim
def a_partition_that_is_being_detached_is_hidden_from_new_statements():
    count, begin = "select count(*) from p", "begin isolation level repeatable read"
    for cancel in False, True:
        a = fresh("create table p (like t) partition by range (id)",
                  "alter table p attach partition t for values from (0) to (9)")
        b = writer("prepare q as " + count, "execute q")
        old = writer(begin, "insert into p values (3, 3)")
        past = one(b, "select clock_timestamp()::text")
        if cancel:  # This level has no pending state.
            run(a, "set skaidb.compatibility_level = 11")
        detach = blocked(a, "alter table p detach partition t concurrently", old)
        new = user(begin)
        equal([one(old, count), one(new, count), one(b, "execute q")], [3, 0, 0])
        if one(b, "select current_setting('skaidb.consistency', true)"):
            equal(one(b, count + " as of system time '%s'" % past), 2)
        else:
            cancel = False  # PostgreSQL would leave the partition half detached.
        run(b, "update p set n = 0", "delete from p where id = 1")
        if cancel:
            a.cancel()
            equal(detach.end().pgcode, "57014")
            fails(new, count, errors.SnapshotTooOld)
        run(old, "commit")
        if cancel:
            equal(one(b, count), 3)
        else:
            equal(detach.end(), None)
            equal(one(new, count), 0)
        equal(one(b, "select sum(n) from t"), 6)
        close_all()


DETACH = "alter table p detach partition t concurrently"
FINALIZE = "alter table p detach partition t finalize"


def two_partitions(*statements):
    return fresh("create table p (like t including all) partition by range (id)",
                 "alter table p attach partition t for values from (0) to (9)",
                 "create table u partition of p for values from (9) to (99)",
                 "insert into u values (10, 10)", *statements)


def interrupt_detach(a, *users):
    detach = blocked(a, DETACH, *users)
    a.cancel()
    equal(detach.end().pgcode, "57014")


@claim
def an_interrupted_detach_stays_pending_until_finalize():
    a = two_partitions("create table c (id int references p)")
    fails(a, FINALIZE, errors.ObjectNotInPrerequisiteState)
    b = writer("prepare q as select sum(n) from p", "execute q")
    reader = user("begin", "table p")
    interrupt_detach(a, reader)
    equal(rows(b, "select inhrelid::regclass::text from pg_inherits "
               "where inhdetachpending"), [("t",)])
    equal(rows(b, "select relid::text from pg_partition_tree('p')"), [("p",), ("u",)])
    equal(one(b, "select pg_partition_root('t')::text"), "t")
    equal(one(b, "execute q"), 10)
    for sql in ("select from p where id = 1", "select from p where id = 1 for update",
                "update p set n = 0 where id = 1 returning 1",
                "delete from p where id < 9 returning 1"):
        equal((sql, rows(b, sql)), (sql, []))
    for sql in ("insert into p values (3)", "update p set id = 3",
                "insert into p values (1) on conflict (id) do update set n = 0"):
        fails(b, sql, errors.CheckViolation)
    fails(b, "insert into c values (1)", errors.ForeignKeyViolation)
    run(b, "insert into c values (10)", "insert into t values (3, 3)")
    run(reader, "commit")
    for sql in "alter table t add check (n > 0)", DETACH.replace(" t ", " u "):
        fails(b, sql, errors.ObjectNotInPrerequisiteState)
    finalize = blocked(a, FINALIZE, run(reader, "begin", "table t"))
    run(reader, "commit")
    equal(finalize.end(), None)
    run(b, "alter table p attach partition t for values from (0) to (9)")
    equal(one(b, "execute q"), 16)


@claim
def changes_of_the_parent_keep_the_rows_of_a_pending_partition():
    a = two_partitions()
    reader = user("begin", "table p")
    interrupt_detach(a, reader)
    run(reader, "commit")
    run(a, "truncate p")
    # PostgreSQL drops the column of the other tables alone.
    Later(a, "alter table p drop n").end()
    run(a, "begin", FINALIZE, "rollback", FINALIZE)
    equal(rows(a, "table t order by id"), [(1, 1), (2, 2)])
    equal(rows(a, "table p"), [])


@claim
def a_snapshot_keeps_its_partitions_beside_a_pending_detach():
    count, begin = "select count(*) from p", "begin isolation level repeatable read"
    a = two_partitions("create table c (id int references p)")
    old = user(begin, "prepare q as " + count)
    interrupt_detach(a, old)
    new = user(begin, count)
    run(a, "grant select on t to public")
    equal([one(old, "execute q"), one(new, count)], [3, 1])
    fails(old, "insert into c values (1)", errors.ForeignKeyViolation)
    run(old, "rollback")
    equal(one(new, count), 1)


@claim
def a_referenced_partition_does_not_become_pending():
    a = two_partitions("create table c (id int references p)")
    child = writer("begin", "insert into c values (1)")
    detach = blocked(a, DETACH, child)
    run(child, "commit")
    equal(detach.end().pgcode, "23503")
    equal(one(a, "select count(*) from p"), 3)


@claim
def a_partitioned_parent_may_be_newer_than_the_snapshot():
    for level in "repeatable read", "serializable":
        a = two_partitions("create table c (id int references p, own int references t)")
        b = user("begin isolation level " + level, "select 1")
        run(a, "insert into p values (3)")
        run(b, "savepoint s")
        if level == "repeatable read":
            fails(b, "insert into c values (null, 3)", errors.ForeignKeyViolation)
        run(b, "rollback to s", "insert into c values (3)")
        delete = blocked(a, "delete from p where id = 3", b)
        run(b, "commit")
        equal(delete.end().pgcode, "23503")
        close_all()


@claim
def an_index_is_refused_if_a_constant_call_in_it_fails():
    a = fresh("truncate t", "create function f(x int) returns int immutable "
              "language plpgsql as 'begin perform 1; return 1 / x; end'")
    for index in "on t (id) where n = f(0)", "on t ((n + f(0)))":
        fails(a, "create index " + index, errors.DivisionByZero)
    run(a, "create index concurrently on t (id) where n = f(1)",
        "create index on t ((case when false then f(0) else n end))",
        "insert into t values (1, 1)")


@slow_claim
def detaching_ends_beside_writers_that_span_many_partitions():
    a = fresh("create table p (like t including all) partition by range (id)",
              "create table m partition of p for values from (0) to (80) "
              "partition by range (id)",
              *("create table m%d partition of m for values from (%d) to (%d)"
                % (i, i, i + 10) for i in range(0, 80, 10)),
              "insert into m select generate_series(0, 79), 0",
              "set statement_timeout = '40s'")
    done = []

    def update(k):
        c, rng, n = writer(), random.Random(k), 0
        while not done:
            run(c, "begin")
            for i in rng.sample(range(0, 80, 10), 4):
                run(c, "update m%d set n = n + 1 where id = %d" % (i, i + k),
                    "select pg_sleep(0.02)")
            run(c, "commit")
            n += 4
        return n

    with ThreadPoolExecutor(10) as pool:
        counts = pool.map(update, range(10))
        try:
            await_row("select from m having sum(n) > 80")
            run(a, "alter table p detach partition m concurrently")
        finally:
            done.append(True)
    equal(sum(counts), one(a, "select sum(n) from m"))


@claim
def attaching_a_partition_lets_the_other_partitions_be_written():
    a = fresh("create table p (id int primary key, n int) partition by range (id)",
              "create table q partition of p for values from (10) to (20)")
    early = writer("begin", "insert into p values (10)")
    run(a, "begin", "alter table p attach partition t for values from (0) to (9)")
    writer("insert into p values (11)").cursor().copy_expert(
        "copy p (id) from stdin", io.StringIO("12\n"))
    run(a, "commit")
    run(early, "insert into p values (13)", "commit")
    equal(one(a, "select count(*) from p"), 6)


@claim
def rows_without_locks_adopt_a_new_index():
    a = fresh("create table log (n int)", "set skaidb.ddl_wait = 0")
    b, c, bad = (writer("begin", "insert into log values (%d)" % n) for n in (1, 2, 0))
    run(a, "create index on log ((6 / n))")
    run(b, "commit")
    run(c, "insert into log values (3)", "commit")
    fails(bad, "commit", errors.SerializationFailure)
    equal(one(a, "select sum(n) from log where 6 / n in (6, 3, 2)"), 6)


@claim
def vacuum_waits_for_a_table_lock_or_skips_the_table():
    a, b = fresh("begin", "lock t in share mode"), user("vacuum (skip_locked) t")
    check("lock not available" in b.notices[-1])
    vacuum = blocked(b, "vacuum t", a)
    run(a, "commit")
    equal(vacuum.end(), None)


# ---- row locks ----

@slow_claim
def a_bulk_update_locks_exactly_its_rows():
    a = fresh("insert into t select g, 0 from generate_series(3, 40000) g", "begin",
              "update t set n = 1 where id <> 39000", "savepoint s",
              "update t set n = 1 where id = 39000", "rollback to s")
    b = writer("update t set n = 5 where id = 39000")
    update = blocked(b, "update t set n = n + 1 where id = 39001", a)
    run(a, "commit")
    equal(update.end(), None)
    equal(one(a, "select sum(n) from t"), 40005)


@claim
def for_key_share_ignores_an_update_that_keeps_the_key():
    a, b = fresh(), user("begin isolation level repeatable read", "table t")
    run(a, "update t set n = 7 where id = 1")
    equal(rows(b, "select n from t where id = 1 for key share"), [(1,)])
    run(a, "update t set n = 8 where id = 1")
    run(b, "insert into t values (3)", "commit")


@claim
def a_statement_that_waited_for_a_table_sees_the_holders_rows():
    a, b = fresh(), user()
    for n, (mode, sql) in enumerate((
            ("access exclusive", "select id from t"),
            ("access exclusive", "select id from t, (select from t limit 1) x"),
            ("exclusive", "update t set n = 0 returning id"),
            ("share", "begin; update t set n = 0 returning id")), 3):
        run(a, "begin", "lock t in %s mode" % mode, "insert into t values (%d)" % n)
        statement = blocked(b, sql, a)
        run(a, "commit")
        equal((sql, statement.end(), len(statement.rows)), (sql, None, n))


# ---- waits ----

@claim
def waits_for_a_sequence_are_visible():
    a, b = fresh("create sequence s"), user()
    for ddl, call, value in (("restart 5", "nextval('s')", 5),
                             ("increment 10", "nextval('s')", 15),
                             ("restart 1", "setval('s', 9)", 9)):
        run(a, "begin", "alter sequence s " + ddl)
        fails(user("set lock_timeout = 20"), "select " + call, errors.LockNotAvailable)
        draw = blocked(b, "select " + call, a)
        run(a, "commit")
        equal((draw.end(), draw.rows), (None, [(value,)]))
    run(b, "begin", "select nextval('s')")
    alter = blocked(a, "alter sequence s restart", b)
    run(b, "commit")
    equal(alter.end(), None)


@slow_claim
def every_kind_of_wait_can_close_a_cycle():
    for begin, holds, waits in (
            ("begin", "alter sequence s restart", "select nextval('s')"),
            ("begin", "alter sequence s increment 2", "select nextval('s')"),
            ("begin", "alter sequence s restart", "select setval('s', 3)"),
            ("begin", "alter sequence s restart", "alter sequence s cycle"),
            ("begin", "insert into t values (3, 3)", "insert into t values (4, 3)"),
            ("begin", "delete from t", "insert into kid values (1)"),
            ("begin", "insert into kid values (1)", "delete from t"),
            ("begin", "lock kid", "insert into kid values (null); commit"),
            ("begin", "lock t", "table t"),
            ("begin", "delete from t", "truncate t cascade"),
            ("begin", "create table x ()", "create table x ()"),
            ("begin", "comment on table t is 'x'", "alter table t add m int"),
            ("begin atomic", "alter table t add m int", "insert into t values (5)"),
            ("begin atomic", "update t set n = -n", "delete from t; commit")):
        a = fresh("create sequence s", "create unique index on t (n)",
                  "create table kid (up int references t)", "begin", holds)
        b = user(begin, "select pg_advisory_xact_lock(1)")
        second = blocked(b, waits, a)
        first = Later(a, "select pg_advisory_xact_lock(1)")
        if second.end():
            run(b, "rollback")
        one_victim(first, second)
        close_all()


@slow_claim
def a_wait_for_a_build_of_the_same_name_is_visible():
    a = fresh("set skaidb.ddl_wait = '60s'")
    ddl = "create unique index if not exists u on t (n)"
    build, holder = stalled_build(a, ddl)
    b = user()
    waiter = blocked(b, ddl, a)
    b.cancel()
    equal(waiter.end().pgcode, "57014")
    fails(user("set lock_timeout = 20"), ddl, errors.LockNotAvailable)
    one_victim(Later(holder, ddl), build)


@slow_claim
def a_cycle_is_found_among_many_idle_holders():
    a = fresh("begin", "select from t where id = 1 for share")
    idle = [user("begin", "select from t where id = 1 for share") for _ in range(40)]
    b = user("begin", "select pg_advisory_xact_lock(1)")
    second = blocked(b, "delete from t where id = 1", a, *idle)
    one_victim(Later(a, "select pg_advisory_xact_lock(1)"), second)


@slow_claim
def a_request_goes_ahead_in_its_queue_to_resolve_a_cycle():
    a = user("select pg_advisory_lock_shared(1)")
    b, c = user("select pg_advisory_lock(2)"), user()
    exclusive = blocked(c, "select pg_advisory_lock(1)", a)
    other = blocked(a, "select pg_advisory_lock(2)", b)
    run(b, "select pg_advisory_lock_shared(1)", "select pg_advisory_unlock_all()")
    equal(other.end(), None)
    run(a, "select pg_advisory_unlock_all()")
    equal(exclusive.end(), None)


@claim
def a_statement_that_runs_again_counts_its_advisory_locks_once():
    a = fresh("create function f() returns int language plpgsql as "
              "'begin perform pg_advisory_lock(7); return 1; end'")
    ddl, update = "alter table t alter n set default 0", "update t set n = 0"
    for holds, sql, left in (
            (ddl, "insert into t values (3, pg_try_advisory_lock(7)::int)", 3),
            (ddl, "insert into t values (4, pg_advisory_unlock(7)::int)", 1),
            (ddl, "insert into t values (5, f())", 3),
            (update, "update t set n=1 where id = 1 returning pg_advisory_lock(7)", 3),
            (update, "with x as (select f()) update t set n = f from x", 3)):
        b = user("select pg_advisory_lock(7), pg_advisory_lock(7)")
        run(a, "begin", holds)
        statement = blocked(b, sql, a)
        run(a, "commit")
        equal(statement.end(), None)
        equal((sql, sum(one(b, "select pg_advisory_unlock(7)") for _ in range(5))),
              (sql, left))


main(after=close_all)
