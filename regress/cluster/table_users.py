#!/usr/bin/python3
"""A schema change waits for the users of its table, which are on another
gateway here, and fails none of them."""
import contextlib
import io
import os
import threading

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from user_sessions import Sessions

SCHEMA = """
    drop schema public cascade; create schema public;
    create table t (id int primary key, v int, spare int); create index t_v on t (v);
    insert into t select g, g from generate_series(1, 3000) g;
    create table log (n int); create table other (id int primary key, v int);
    insert into other values (1, 0); create sequence s;
    create view seen as select id from other;
    create materialized view kept as select generate_series(1, 3000) g;
    create table tree (k int) partition by list (k);
    create table leaf1 partition of tree for values in (1);
    create table leaf2 partition of tree for values in (2);
    insert into tree values (1), (2)"""
COUNT = "select count(*) from t"
# The readers of release 0.5.0 pass more uncommitted changes.
BEGIN_11 = "begin; set local skaidb.compatibility_level = 11;"
# Its changes wait for fewer readers.
SET_11 = "set skaidb.compatibility_level = 11;"


def fresh():
    """Returns a session at the first gateway."""
    return sessions.fresh(SCHEMA)


@claim
def a_change_that_fails_leaves_its_writers_alone():
    owner, holder, writer = fresh(), Session(), Session()
    owner.cur.execute("""
        create function held(n int) returns int language plpgsql immutable as $$
        begin
            if n = 3000 then perform pg_advisory_xact_lock(1); end if;
            return n / (3000 - n);
        end $$""")
    for n, change in enumerate((
            "alter v type bigint using held(v)", "add check (held(v) >= 0)",
            "alter v set not null, add check (held(v) >= 0)",
            "add foreign key (spare) references other, add check (held(v) >= 0)",
            "add unique (v), add check (held(v) >= 0)")):
        holder.cur.execute("begin; select pg_advisory_xact_lock(1)")
        done = owner.blocked("alter table t " + change, holder)
        insert = f"begin; insert into t values ({-n}, {-n}, 1)"
        # SET NOT NULL stops writers until the statement ends.
        waiting = "not null" in change and writer.blocked(insert, owner)
        if not waiting:
            writer.cur.execute(insert)
        holder.cur.execute("commit")
        if "type" in change:  # A writer might still correct the row.
            cluster.query("select pg_cancel_backend(%s)", (owner.pid,))
        check(done.result() in ("22012", "type" in change and "57014"), change,
              done.result())
        if waiting:
            equal(waiting.result(), None)
        equal((change, writer.run("update t set v = 3000 where id = 3000; commit")),
              (change, None))
    equal(writer.run(COUNT), [(3005,)])


@claim
def a_block_that_loses_a_race_lets_the_winner_finish():
    """pg_restore loads a partition while it adds the parent's foreign key."""
    owner, loader = fresh(), Session()
    owner.cur.execute("insert into other values (2)")
    for turn in range(20):
        load = pool.submit(
            loader.run, "select pg_sleep(%f); begin; truncate only leaf1;"
            "insert into leaf1 values (1); commit" % (turn * turn / 4000))
        added = owner.run("alter table tree add foreign key (k) references other")
        equal((added, load.result()), (None, None))
        owner.cur.execute("alter table tree drop constraint tree_k_fkey")


@claim
def a_harmful_change_waits_and_its_user_finishes():
    owner, user = fresh(), Session()
    for first, change, then in (
            ("insert into log values (1)", "alter table log add m int",
             "insert into log values (2)"),
            ("select spare from t", "alter table t drop spare",
             "update t set spare = 1 where id = 1"),
            ("select v from t", "alter table t alter v type bigint",
             "delete from t where id = 1"),
            ("declare c cursor for select id from t order by v", "drop index t_v",
             "move all c"),
            ("select v from t", "alter table t rename v to w", "select v from t"),
            ("set transaction isolation level repeatable read; " + COUNT,
             "vacuum full t", COUNT),
            (COUNT, "begin; lock t; commit", COUNT),
            (COUNT, "truncate t", "select 1 / count(*) from t"),
            ("create temp table copied as table t", "drop table t", COUNT),
            ("table seen", "drop view seen", "table seen"),
            ("declare c cursor for table kept", "refresh materialized view kept",
             "move all c"),
            ("alter table tree add constraint c check (k > 0); commit;"
             "begin; insert into tree values (1)", "alter table tree drop constraint c",
             "insert into tree values (2)"),
            ("table tree", "truncate leaf1", "table tree"),
            ("declare c cursor for table tree", "drop table leaf2", "move all c"),
            ("create table rest partition of tree default; commit;"
             "begin isolation level repeatable read; table tree",
             "create table leaf3 partition of tree for values in (3)", "table tree"),
            ("select setval('s', 5)", "drop sequence s", "select nextval('s')")):
        user.cur.execute("begin; " + first)
        result = owner.blocked(change, by=user)
        equal((change, user.run(then + "; commit"), result.result()),
              (change, None, None))


@claim
def a_harmless_change_passes_readers():
    owner = fresh()
    reader = Session("begin; table other; select * from tree where k = 1;"
                     "savepoint s; table log; rollback to s;"
                     "declare c cursor for select id from t; fetch c")
    for change in ("create index on t (spare)", "vacuum full other", "drop table log",
                   "truncate leaf2", "create table leaf3 partition of tree default",
                   "alter table leaf3 add foreign key (k) references t",
                   SET_11 + "alter table t add note text",
                   "alter table t add check (v > 0)"):
        equal((change, owner.run(change)), (change, None))
    equal(len(reader.run("fetch all c")), 2999)


TRIGGER = """
    create or replace function mark() returns trigger language plpgsql
        as 'begin new.spare = 7; return new; end';
    create or replace trigger mark before update on t
        for each row execute function mark()"""
FOREIGN_KEY = "alter table other add foreign key (id) references t"


@claim
def triggers_and_foreign_keys_pass_row_locks():
    owner, locker, rival = fresh(), Session(), Session()
    for change, then in (
            (FOREIGN_KEY, "insert into log values (1)"),
            ("alter table t add foreign key (spare) references t", "select 1"),
            ("alter table tree add foreign key (k) references t",
             "update tree set k = k"),
            (TRIGGER, "update t set v = 0 where id = 1"),
            ("alter table t disable trigger mark", "update t set v = 0 where id = 2")):
        locker.cur.execute("begin; select from t where id < 3 for update;"
                           "select from t where id = 3 for key share;"
                           "select from tree for share")
        equal((change, owner.run(change)), (change, None))
        equal(rival.run("select from t where id = 1 for update nowait"), "55P03")
        equal((change, locker.run(then + "; commit")), (change, None))
    equal(owner.run("select spare from t where id < 3 order by id"), [(7,), (None,)])
    for first, change in (("update t set v = 1 where id = 1", TRIGGER),
                          ("select from t for update", "alter table t add x int")):
        locker.run("begin;" + first)
        result = owner.blocked(change, by=locker)
        equal((locker.run("commit"), result.result()), (None, None))


@claim
def row_locks_pass_such_a_change_and_writes_wait():
    for end, spare in ("commit", 7), ("rollback", None):
        owner, lock = fresh(), "begin; select from t where id = %d for update;"
        early = Session(lock % 1)
        equal(owner.run("begin;" + TRIGGER + ";" + FOREIGN_KEY), None)
        late, idle = Session(lock % 2), Session(lock % 3)
        Session(lock % 4 + "insert into log values (1); commit")
        writes = [s.blocked("update t set v = 0 where id = %d returning spare" % n,
                            by=owner) for s, n in ((early, 1), (late, 2))]
        equal(owner.run(SET_11 + "create index on t (spare); alter table t add x int;"
                        "create table child (id int references t);" + end), None)
        equal([w.result() for w in writes], [[(spare,)]] * 2)
        equal([s.run("commit") for s in (early, late, idle)], [None] * 3)


@claim
def a_locking_query_that_has_sent_rows_goes_on_in_the_next_partition():
    owner, locker, rival = fresh(), Session("begin"), Session()
    owner.cur.execute("insert into tree select 1 from t")
    pause = Session("select pg_advisory_lock(1)")
    owner.cur.execute("begin; alter table tree add foreign key (k) references t")
    result = locker.blocked(
        "select repeat('x', 2000), case nextval('s') when 900"
        " then pg_advisory_xact_lock(1) end from (table tree for update) x", by=pause)
    equal(owner.run("commit"), None)
    pause.run("select pg_advisory_unlock(1)")
    equal(len(result.result()), 3002)
    equal(rival.run("select from leaf2 for update nowait"), "55P03")
    equal(locker.run("delete from leaf2; commit"), None)


@claim
def a_later_change_that_needs_the_rows_waits_for_their_locks():
    owner, locker = fresh(), Session()
    lock = "begin; select id from t where id = 1 for update"
    for change in "alter table t alter v type bigint", "truncate t", "drop table t":
        owner.run("begin;" + TRIGGER)
        equal(locker.run(lock), [(1,)])
        result = owner.blocked(change, by=locker)
        equal((change, locker.run("insert into log values (1); commit"),
               result.result()), (change, None, None))
        result = locker.blocked(lock, by=owner)
        owner.run("rollback")
        equal((result.result(), locker.run("commit")), ([(1,)], None))


@claim
def a_locked_row_obeys_the_new_foreign_key():
    owner, locker = fresh(), Session("begin; select from t where id = 1 for update")
    equal(owner.run(FOREIGN_KEY), None)
    equal(locker.run("delete from t where id = 1"), "23503")


@claim
def rollback_to_ends_the_wait_for_a_change():
    insert, alter = "insert into other values (2, 2)", "alter table other add w int"
    for kept, undone, waiting in (
            ("select", alter, insert),
            ("select", "create index on other (v)", insert),
            ("comment on table other is 'kept'", "create index on other (v)", insert),
            ("select", "create table new ()", "create table new (n int)"),
            ("create table aside ()", "drop view seen", "alter view seen rename to v")):
        owner, other = fresh(), Session()
        owner.cur.execute(f"begin; {kept}; savepoint s; {undone}")
        done = other.blocked(waiting, owner)
        owner.cur.execute("rollback to s")
        equal((undone, done.result(30), owner.run("commit")), (undone, None, None))


@claim
def an_error_ends_the_wait_for_the_changes_since_the_last_savepoint():
    owner, other = fresh(), Session()
    owner.cur.execute("""
        begin; alter table log add kept int; insert into log values (1, 1);
        savepoint s; alter table log add undone int; alter table other add w int""")
    done = other.blocked("insert into other values (2, 2)", owner)
    equal((owner.run("select 1 / 0"), done.result(30),
           owner.run("rollback to s; insert into log values (2, 2); commit"),
           owner.run("table log order by 1")), ("22012", None, None, [(1, 1), (2, 2)]))


@claim
def rollback_to_keeps_the_wait_for_an_earlier_change():
    owner, other = fresh(), Session()
    owner.cur.execute("""
        begin; create index on other (v); savepoint s; alter table other add w int""")
    done = other.blocked("insert into other values (2, 2)", owner)
    owner.cur.execute("rollback to s; alter table other add check (v < 2); commit")
    equal(done.result(), "23514")


@claim
def a_wait_for_a_change_can_time_out_and_be_cancelled():
    owner, other = fresh(), Session("set lock_timeout = '50ms'")
    insert = "insert into other values (2, 2)"
    owner.cur.execute("begin; savepoint s; alter table other add w int")
    equal((other.run(insert), other.run("reset lock_timeout")), ("55P03", None))
    done = other.blocked(insert, owner)
    other.cur.connection.cancel()
    equal((done.result(), owner.run("commit"), other.run(insert)),
          ("57014", None, None))


@claim
def vacuum_full_skips_what_it_would_wait_for():
    files = "select pg_relation_filenode('leaf1'), pg_relation_filenode('leaf2')"
    for use in ("lock leaf1 in access share mode", "lock leaf1 in share mode",
                "insert into leaf1 values (1)", "select from leaf1 for update",
                "declare c cursor for table leaf1", "comment on table leaf1 is 'x'"):
        owner, user = fresh(), Session("begin;" + use)
        for what, warnings in (("leaf1, leaf2", 1), ("tree", 0), ("", 0)):
            before = owner.run(files)[0]
            owner.cur.connection.notices.clear()
            equal(owner.run("vacuum (full, skip_locked) " + what), None, use)
            equal((use, what, [x == y for x, y in zip(before, owner.run(files)[0])],
                   len(owner.cur.connection.notices)),
                  (use, what, [True, False], warnings))
        equal(user.run("commit"), None)


@claim
def row_locks_of_an_older_program_meet_no_new_wait():
    owner, user = fresh(), Session()
    nowait = "select id from other for update nowait"
    owner.cur.execute("begin; alter table other alter v set not null")
    equal((user.run(BEGIN_11 + nowait), user.run("rollback")), ("55P03", None))
    result = user.blocked(nowait, by=owner)
    equal((owner.run("commit"), result.result()), (None, [(1,)]))
    owner.cur.execute("begin; select from other for key share")
    for begin, answer in (BEGIN_11, [(1,)]), ("begin;", "55P03"):
        equal((user.run(begin + "update other set v = 1 where id = 1;" + nowait),
               user.run("rollback")), (answer, None), begin)


@claim
def cluster_waits_for_a_maintenance_lock():
    owner, holder = fresh(), Session("begin; lock t in share update exclusive mode")
    result = owner.blocked("cluster t using t_v", by=holder)
    equal((holder.run("commit"), result.result()), (None, None))


@claim
def a_wait_is_shown_and_stalls_no_other_session():
    owner, reader = fresh(), Session("begin; " + COUNT)
    result = owner.blocked("truncate t", by=reader)
    equal(cluster.query("select pid, mode, granted from pg_locks "
                        "where relation = 't'::regclass order by 3"),
          [(owner.pid, "AccessExclusiveLock", False),
           (reader.pid, "AccessShareLock", True)])
    equal(Session().run("delete from t where id = 1; " + COUNT), [(2999,)])
    owner.cur.connection.cancel()
    equal(result.result(), "57014")
    equal(owner.run("set lock_timeout = 50; truncate t"), "55P03")
    equal(reader.run(COUNT), [(2999,)])


@claim
def a_deadlock_fails_one_change():
    owner, user = fresh(), Session("begin; " + COUNT)
    result = owner.blocked("begin; update other set v = 1; truncate t", by=user)
    equal((user.run("update other set v = 2; commit"), result.result()),
          (None, "40P01"))
    for session in owner, user:
        session.run("rollback; begin; " + COUNT)
    result = owner.blocked("truncate t", by=user)
    equal({user.run("truncate t"), result.result()}, {None, "40P01"})


@claim
def reindex_lets_a_writer_that_it_waits_for_change_the_table():
    owner, writer = fresh(), Session()
    for begin in "", "begin;":
        for change in ("alter table t alter v type %s" % ("int" if begin else "bigint"),
                       "alter table t add if not exists x int, "
                       "alter spare set default 1",
                       "create unique index on t (id)"):
            writer.cur.execute("begin; update t set v = 0 where id = 1")
            result = owner.blocked(begin + "reindex table t", by=writer)
            equal((change, writer.run(change + "; commit"), result.result()),
                  (change, None, None))
            owner.run("commit")
    writer.cur.execute("begin; update t set v = 0 where id = 1")
    result = owner.blocked("begin; update other set v = 1; reindex table t", by=writer)
    equal((writer.run("update other set v = 2; commit"), result.result()),
          (None, "40P01"))


@claim
def reindex_starts_again_for_a_later_writer_that_changes_the_table():
    owner, early, late = fresh(), Session(), Session()
    index = "select oid, relname from pg_class where relname like 't_v%'"
    before = owner.run(index)
    for begin, wider in ("", "bigint"), ("begin;", "numeric"):
        early.cur.execute("begin; update t set v = 0 where id = 1")
        result = owner.blocked(begin + "reindex table t", by=early)
        late.cur.execute("begin; update t set v = 0 where id = 2")
        early.cur.execute("commit")
        wait_for(lambda: cluster.query("select %s = any (pg_blocking_pids(%s))",
                                       (late.pid, owner.pid))[0][0], 30, "it waits")
        equal((late.run(f"alter table t alter spare type {wider}; commit"),
               result.result(), owner.run("commit")), (None, None, None))
        equal(owner.run(index), before)


@claim
def a_block_passes_a_reader_that_waits_for_its_earlier_change():
    owner = fresh()
    owner.run("begin; alter table t add later int")
    user = Session(BEGIN_11 + "select count(*) from t, other")
    written = user.blocked("insert into t values (-1)", by=owner)
    equal(owner.run("alter table other drop v; drop table other cascade; commit"), None)
    equal((written.result(), user.run("commit")), (None, None))


@claim
def commit_waits_for_later_readers_unless_they_wait_for_it():
    owner = fresh()
    owner.run("begin; alter table t alter v type bigint")
    reader = Session(BEGIN_11 + COUNT)
    writer = Session(BEGIN_11 + "declare c cursor for table t; fetch c")
    written = writer.blocked("insert into t values (0)", by=owner)
    committed = owner.blocked("commit", by=reader)
    equal(reader.run(COUNT), [(3000,)])
    equal((reader.run("commit"), committed.result(), written.result()),
          (None, None, None))
    equal(len(writer.run("fetch all c")), 2999)
    equal((writer.run(COUNT), writer.run("commit")), ([(3001,)], None))


@contextlib.contextmanager
def at_work(session):
    """Keeps the session inside a statement."""
    other = Session("select pg_advisory_lock(1)")
    result = session.blocked("select pg_advisory_xact_lock(1)", by=other)
    yield
    other.run("select pg_advisory_unlock(1)")
    result.result()


@claim
def a_reader_without_a_snapshot_waits_for_an_uncommitted_truncate():
    for change in ("truncate t", "drop table t; create table t ()",
                   "alter table t rename to old; create table t ()"):
        owner, user = fresh(), Session()
        owner.run("begin; savepoint s; truncate other; rollback to s;" + change)
        with at_work(owner):
            for first in (BEGIN_11 + "set transaction read only;",
                          BEGIN_11 + "set local lock_timeout = 20;",
                          "begin isolation level repeatable read; table other;",
                          "set local skaidb.compatibility_level = 10;"):
                equal((first, user.run(first + COUNT)), (first, [(3000,)]))
                user.run("rollback")
            equal(Session(SET_11).run(COUNT), [(3000,)])
            equal(user.run("begin; table other"), [(1, 0)])
            counts = [user.blocked(COUNT, by=owner)] + [
                Session().blocked(first + COUNT, by=owner)
                for first in ("begin isolation level repeatable read;", "")
                if first or "rename" not in change]
        equal((owner.run("commit"), [count.result() for count in counts]),
              (None, [[(0,)]] * len(counts)))


@claim
def a_reader_passes_an_idle_truncate_and_never_sees_its_rows_vanish():
    for name, truncated, left in ("t", "t", 2999), ("tree", "leaf1", 1):
        owner = fresh()
        owner.run("begin; truncate " + truncated)
        reader = Session(BEGIN_11 + "table " + name)
        deleted = reader.blocked(f"delete from {name} where {name}::text ~ '^.1[,)]';"
                                 f"select count(*) from {name}", by=owner)
        equal((owner.run("commit"), deleted.result()), ("40P01", [(left,)]))


TRUNCATIONS = ("other", "truncate other"), ("tree", "truncate leaf1")
REPLACEMENTS = (
    ("other", "drop table other cascade; create table other ()"),
    ("other", "alter table other rename to old; create table other ()"),
    ("tree", "drop table leaf1"))


@claim
def an_idle_truncate_commits_if_the_waiting_reader_needs_no_lost_rows():
    for name, change in TRUNCATIONS:
        owner = fresh()
        owner.run("begin; alter table log add m int;" + change)
        user = Session(BEGIN_11 + "table " + name)
        written = user.blocked("insert into log values (1)", owner)
        equal((change, owner.run("commit"), written.result(), user.run("commit")),
              (change, None, None, None))


@claim
def a_reader_that_passes_an_idle_replacement_goes_on_with_the_new_table():
    for name, change in REPLACEMENTS:
        owner = fresh()
        owner.run("begin; alter table log add m int;" + change)
        user = Session(BEGIN_11 + "table " + name)
        written = user.blocked(f"insert into log values (1); table {name}", owner)
        equal((change, owner.run("commit"), written.result(), user.run("commit")),
              (change, None, owner.run("table " + name), None))


@claim
def above_level_11_a_reader_waits_for_an_idle_owner_or_times_out():
    changes = [(change, "table " + name) for name, change in TRUNCATIONS]
    changes.append(("alter table other add r float default random()",
                    "declare c cursor for select random() from other;"
                    "select id from other"))
    for change, query in changes:
        owner, user = fresh(), Session()
        owner.cur.execute("begin;" + change)
        error = cluster.refusal(f"begin; set local lock_timeout = 3500; {query}")
        equal((change, error and error.pgcode), (change, "55P03"))
        check("compatibility_level = 11" in error.diag.message_hint, error)
        rows = user.blocked("begin;" + query, by=owner)
        equal((owner.run("commit"), rows.result(), user.run("commit")),
              (None, owner.run(query.rsplit(";", 1)[-1]), None))


@claim
def above_level_11_a_reader_that_may_write_sees_one_set_of_columns():
    for change, rows in (("add x int default 5", [(1, 0, 5)]), ("drop v", [(1,)]),
                         ("rename v to w", [(1, 0)]),
                         ("alter v type text", [(1, "0")]),
                         ("alter v set default 1", [(1, 0)])):
        owner, user = fresh(), Session()
        owner.cur.execute("begin; alter table other " + change)
        for first in "", "begin read only;", BEGIN_11:
            equal((user.run(first + "table other"), user.run("rollback")),
                  ([(1, 0)], None))
        read = user.blocked("begin; table other", by=owner)
        equal((owner.run("commit"), read.result(),
               user.run("delete from other returning *")), (None, rows, rows))


@claim
def a_wait_or_error_that_level_10_lacks_names_the_setting():
    setting = "skaidb.compatibility_level = 10"
    owner, reader = fresh(), Session("begin; " + COUNT)
    for timeout in "lock_timeout", "statement_timeout":
        error = cluster.refusal(f"set {timeout} = 500; truncate t")
        check(setting in (error.diag.message_hint or ""), error)
    equal(owner.run("create table p (t regclass default 'log'); drop table log"),
          "2BP01")
    result = owner.blocked("alter table t rename to hangs", by=reader)
    for word in "needed_by_constant", "to hangs":
        wait_for(lambda word=word: any(word in x and setting in x for x in
                                       cluster.log_lines("gateway-1.log")), 30, word)
    equal((reader.run("commit"), result.result()), (None, None))
    reader.cur.execute("begin; table hangs")
    cluster.query("alter system set " + setting, gateway=1)
    try:
        wait_for(lambda: owner.run("show skaidb.compatibility_level") == [("10",)], 30,
                 "the open session has the setting")
        equal(owner.run("alter table hangs rename to t"), None)
    finally:
        cluster.query("alter system reset skaidb.compatibility_level")


@claim
def a_change_yields_to_a_waiting_reader_that_would_lose_its_rows():
    owner, user = fresh(), Session()
    cursor = "declare c cursor for select id, random() from t; select"
    for query, change in [("table " + name, sql) for name, sql in TRUNCATIONS] + [
            (cursor, "alter table t alter v type bigint")]:
        owner.run("begin; alter table log add m int")
        rows = user.run("begin;" + query)
        again = user.blocked("insert into log values (1); close all;" + query, by=owner)
        equal((change, owner.run(change + "; commit")), (change, "40P01"))
        equal((owner.run("rollback"), again.result(), user.run("commit")),
              (None, rows, None))


@claim
def a_reader_beyond_its_timeout_fails_rather_than_read_a_truncated_table():
    for name, change in TRUNCATIONS:
        owner = fresh()
        owner.run("begin; alter table log add m int;" + change)
        with at_work(owner):
            user = Session(BEGIN_11 + "set lock_timeout = 20; table " + name)
        written = user.blocked("reset lock_timeout; insert into log values (1)", owner)
        equal((change, owner.run("commit"), written.result(), user.run(COUNT),
               user.run("table " + name)), (change, None, None, [(3000,)], "40001"))


@claim
def truncate_passes_the_users_of_other_partitions():
    pruned = "select * from tree where k = 1"
    begin = "begin isolation level repeatable read;"
    for first, end in (begin, None), ("begin isolation level serializable;", "40001"):
        owner, user = fresh(), Session(first + pruned)
        equal(owner.run("truncate leaf2; insert into leaf2 values (2)"), None)
        equal([user.run(sql) for sql in ("table tree", "table leaf2", "commit")],
              [[(1,)], [], end])
    for strict in ("begin isolation level serializable read only;",
                   begin + "set local skaidb.compatibility_level = 11;"):
        user.run(strict + pruned)
        result = owner.blocked("truncate leaf2; insert into leaf2 values (2)", by=user)
        equal((user.run("table leaf2"), user.run("commit"), result.result()),
              ([(2,)], None, None))
    owner, user = fresh(), Session("begin; declare c cursor for " + pruned)
    equal((owner.run("truncate leaf2"), user.run("fetch all c")), (None, [(1,)]))
    user.run(f"commit; begin; declare c cursor for {pruned} union all table tree")
    result = owner.blocked("truncate leaf2", by=user)
    equal((user.run("commit"), result.result()), (None, None))
    pause = Session("select pg_advisory_lock(1)")
    running = user.blocked(pruned + " and pg_advisory_xact_lock(k) is null", by=pause)
    equal(owner.run("truncate leaf2"), None)
    pause.run("select pg_advisory_unlock(1)")
    equal(running.result(), [])


@claim
def a_snapshot_keeps_a_rewrite_of_another_partition_waiting():
    owner = fresh()
    user = Session("begin isolation level repeatable read;"
                   "select from tree where k = 1")
    result = owner.blocked("begin; update leaf2 set k = 2;"
                           "alter table leaf2 add primary key (k); commit", by=user)
    equal((user.run("table leaf2"), user.run("commit"), result.result()),
          ([(2,)], None, None))


@claim
def an_index_passes_the_writers_of_a_child():
    owner = fresh()
    owner.run("create unique index on t (v);"
              "create table child (id int references t, v int references t (v))")
    for unique in "", "unique":
        user = Session("begin; insert into child values (1, 2)")
        equal(owner.run(f"begin; create {unique} index on t (spare, id)"), None)
        equal(Session().run("insert into child values (3, 3)"), None)
        equal((user.run("insert into child values (4, 4)"), owner.run("commit")),
              (None, None))
        deleted = owner.blocked("delete from t where id = 2", by=user)
        equal((user.run("commit"), deleted.result()), (None, "23503"))
        owner.run("truncate child")


@claim
def a_unique_index_in_a_block_passes_a_locker_that_waits_for_the_block():
    for column, error in ("v", None), ("coalesce(spare, 0)", "23505"):
        owner, locker = fresh(), Session()
        owner.run("begin;" + FOREIGN_KEY)
        locker.run("begin; select from t for update")
        written = locker.blocked("update t set v = -v where id = 1", by=owner)
        equal(owner.run(f"create unique index on t ({column})"), error)
        equal((owner.run("commit"), written.result(), locker.run("commit")),
              (None,) * 3)


@claim
def nowait_is_refused_beside_users_that_no_node_knows():
    owner, user = fresh(), Session()
    for use, mode in ((COUNT, "access exclusive"),
                      ("delete from t where id = 0", "share"),
                      ("select from t where id = 0 for share", "exclusive")):
        user.cur.execute("begin;" + use)
        lock = f"lock t in {mode} mode nowait"
        equal((use, owner.run("begin;" + lock)), (use, "55P03"))
        equal(owner.run("rollback; begin; set local skaidb.compatibility_level = 11;"
                        + lock + "; commit"), None)
        equal((user.run("commit"), owner.run(f"begin; {lock}; commit")), (None, None))


@claim
def only_a_reader_of_the_replaced_partition_waits():
    for change, begin in (("truncate leaf2", "begin;"),
                          (SET_11 + "drop table leaf2", BEGIN_11)):
        owner, user = fresh(), Session()
        owner.run("begin;" + change)
        with at_work(owner):
            equal(user.run(begin + "select * from tree where k = 1"), [(1,)])
            rows = user.blocked("table tree", by=owner)
            count = Session("begin").blocked("select count(*) from tree", by=owner)
        equal((owner.run("commit"), rows.result(), count.result()),
              (None, [(1,)], [(1,)]))


@claim
def a_change_of_several_steps_resolves_its_names_again():
    for begin in "", "begin;":
        owner = fresh()
        first = Session("begin; alter table t rename to old; create table t (id int)")
        result = owner.blocked(
            begin + "alter table tree add n int, add foreign key (k) references t (id)",
            by=first)
        equal((first.run("alter table t add unique (id); insert into t values (1), (2);"
                         "commit"), result.result()), (None, None))
        equal(owner.run("commit; select distinct confrelid::regclass::text"
                        " from pg_constraint where contype = 'f'"), [("t",)])


@claim
def writers_wait_for_the_uncommitted_rename_of_a_parent():
    owner = fresh()
    owner.run("begin; alter table tree rename to old; create table tree as table old")
    inserted = Session().blocked("insert into tree values (1)", by=owner)
    equal((owner.run("commit"), inserted.result(),
           owner.run("select count(*) from tree")), (None, None, [(3,)]))


@claim
def the_rename_of_a_parent_passes_only_the_direct_writers_of_its_children():
    nested = """
        create table mid partition of tree for values in (3) partition by list (k);
        create table low partition of mid default; create table heir () inherits (log);
        insert into other values (2), (3); insert into low values (3);
        insert into heir values (1);
        alter table tree add foreign key (k) references other on delete cascade"""
    for parent, direct, through in (
            ("tree", "insert into leaf1 values (1)", "insert into tree values (2)"),
            ("tree", "insert into leaf1 values (1)", "delete from other where id = 2"),
            ("mid", "insert into low values (3)", "insert into tree values (3)"),
            ("log", "insert into heir values (2)", "update log set n = 3 where n = 1")):
        for begin in "begin;", BEGIN_11:
            owner = fresh()
            owner.cur.execute(nested)
            rename = f"begin; alter table {parent} rename to old; table old"
            passing, writer = Session(begin + direct), Session(begin + through)
            renamed = owner.blocked(rename, by=writer)
            equal((writer.run("rollback"), bool(renamed.result()), passing.run(direct)),
                  (None, True, None), through)
            written = writer.blocked(begin + through, by=owner)
            equal((owner.run("rollback"), written.result(), writer.run("commit")),
                  (None, None, None), through)
            equal((owner.run(rename + "; commit"), passing.run("commit")), (None, None))


@claim
def a_missed_writer_cannot_commit_through_the_old_name_of_a_parent():
    for end in "select", "commit":
        owner = fresh()
        writer = Session("begin; insert into tree values (1)")
        direct = Session("begin; insert into leaf2 values (2)")
        owner.cur.execute("set skaidb.ddl_wait = 0; begin;"
                          "alter table tree rename to old;"
                          "create table tree as table old;" + end)
        equal((writer.run("commit"), direct.run("commit")), ("40001", None), end)
        equal(owner.run("commit; select k from old order by k"), [(1,), (2,), (2,)])


@claim
def an_older_program_writes_through_a_parent_beside_its_rename():
    owner = fresh()
    level = "set skaidb.compatibility_level = 10;"
    owner.cur.execute(level)
    writer = Session(level + "begin; insert into tree values (1)")
    equal((owner.run("begin; alter table tree rename to old"),
           writer.run("insert into tree values (2)"), owner.run("commit"),
           writer.run("commit; select count(*) from old")), (None, None, None, [(4,)]))


@claim
def a_missed_batch_is_not_written_through_the_old_name_of_a_parent():
    owner, holder = fresh(), Session("select pg_advisory_lock(1)")
    writer = Session("set skaidb.statement_atomicity = off")
    equal(writer.run("insert into tree values (1), (2)"), None)
    written = writer.blocked(
        "insert into tree select 1 from pg_advisory_xact_lock_shared(1)", by=holder)
    owner.cur.execute("set skaidb.ddl_wait = 0; begin; alter table tree rename to old;"
                      "create table tree as table old; commit")
    holder.cur.execute("select pg_advisory_unlock(1)")
    check(written.result() in (None, "40001"), written.result())
    equal(owner.run("select count(*) from old"), [(4,)])


@claim
def a_statement_on_a_parent_survives_the_change_of_a_later_child():
    owner, user = fresh(), Session()
    owner.cur.execute("insert into tree select 1 from generate_series(1, 500);"
                      "create table heir () inherits (other);"
                      "insert into heir values (2, 0);"
                      "create function pass() returns trigger language plpgsql"
                      " as 'begin return new; end'; create trigger k before update"
                      " on other for each row execute function pass()")
    check_leaf = "alter table leaf2 add check (k > 0)"
    cursor = "declare c cursor for table %s for update; fetch all c"
    for first, statement, then, rows in (
            (check_leaf, "table tree for update", "table leaf1 for update", 502),
            (check_leaf, "table tree for update skip locked", "table leaf1 for share",
             502),
            (check_leaf, cursor % "tree", "table leaf1 for update", 502),
            ("alter table other alter v type bigint", cursor % "only other", "", 1),
            ("lock log", "table leaf1 union all table log", "truncate log", 501),
            ("lock leaf2", "table tree for share", check_leaf, 502),
            ("lock leaf2", "table tree", check_leaf, 502),
            ("alter table heir add w int",
             "with u as (update other set v = 1 returning v) table u",
             "update other set v = 2", 2)):
        owner.cur.execute("begin; " + first)
        user.run("begin")
        result = user.blocked(statement, by=owner)
        equal((statement, owner.run(then + "; commit"), len(result.result()),
               user.run("commit")), (statement, None, rows, None))
    owner.cur.execute("begin; create table rest partition of tree default; commit;"
                      "begin; lock leaf2; alter table heir drop w")
    equal(user.run(BEGIN_11 + "delete from tree where k in (1, 3);"
                   "update other set v = 3 where id + 0 = 1; commit"), None)


@claim
def a_change_without_effect_waits_for_its_uncommitted_reverse():
    owner, user = fresh(), Session()
    for first, error in (("alter v set not null", None), ("rename to old", "42P01")):
        owner.cur.execute("begin; alter table other " + first)
        result = user.blocked("alter table other alter v drop not null", by=owner)
        equal((owner.run("commit"), result.result()), (None, error))
    equal(user.run("insert into old values (2, null)"), None)


@claim
def a_change_without_effect_keeps_its_reverse_waiting():
    """For an older program it lets writers pass."""
    owner, user, writer = fresh(), Session(), Session()
    drop = "other drop constraint if exists c"
    add = "other add constraint c check (v = 0)"
    for same, reverse in (
            ("other alter v drop not null", "other alter v set not null"),
            ("other alter v drop default", "other alter v set default 1"),
            ("t add if not exists spare int", "t drop spare"),
            ("tree alter k drop not null", "leaf1 alter k set not null"),
            (drop, add)):
        owner.cur.execute(BEGIN_11 + "alter table " + same)
        result = user.blocked("alter table " + reverse, by=owner)
        equal((writer.run("update other set v = 0"), owner.run(
            "update other set v = 0; alter table other add w int; rollback"),
            result.result()), (None, None, None))
    owner.cur.execute("alter table " + drop)
    owner.cur.execute("begin; alter table " + add)
    result = user.blocked("begin; alter table " + drop, by=owner)
    equal((owner.run("commit"), result.result(),
           user.run("update other set v = 1; commit")), (None, None, None))


@claim
def a_lock_keeps_only_the_table_that_has_the_name():
    owner, user = fresh(), Session()
    owner.cur.execute("begin; lock log, other; alter table log rename to x;"
                      "alter table other rename to log; alter table x rename to other")
    result = user.blocked("begin; lock t, log", by=owner)
    equal((owner.run("commit"), result.result()), (None, None))
    for table, error in (("other", None), ("log", "55P03"), ("t", "55P03")):
        equal((table, owner.run("begin; lock %s nowait" % table)), (table, error))
        owner.run("rollback")
    equal(owner.run("insert into other values (1); truncate other"), None)


@claim
def a_rewrite_keeps_own_orphans_apart_from_those_of_others():
    orphan = "set local session_replication_role = replica; insert into kid values "
    for index in ("", "create index on kid (p)"):
        for error in (None, "40001"):
            owner = fresh()
            owner.cur.execute("create table kid (id int primary key,"
                              " p int references other on delete cascade, v int);"
                              "insert into kid values (1, 1);" + index)
            owner.cur.execute("begin; delete from other;" + orphan + "(2, 1)")
            if error:
                Session(orphan + "(3, 1)")
            owner.cur.execute("alter table kid alter v type text")
            equal((owner.run("commit"), owner.run("select id from kid order by 1")),
                  (error, [(1,), (3,)] if error else [(2,)]))


@claim
def a_reader_keeps_its_block_across_a_detach():
    owner, user = fresh(), Session("begin; prepare q as table tree; execute q")
    owner.cur.execute(SET_11 + "alter table tree detach partition leaf2")
    equal([user.run(q) for q in ("execute q", "table leaf2",
                                 "delete from tree returning k", "commit")],
          [[(1,)], [(2,)], [(1,)], None])


@claim
def a_locking_query_that_cannot_restart_waits_before_its_first_row():
    owner, user = fresh(), Session()
    owner.cur.execute("insert into tree select 1 from generate_series(1, 500);"
                      "create function locked() returns setof tree language plpgsql"
                      " as 'begin return query table tree for update; end'")
    for query in ("select * from locked()",
                  "select nextval('s') from tree for share",
                  "select repeat('x', 2000) from tree for update"):
        owner.cur.execute("begin; alter table leaf2 add check (k > 0)")
        user.run("begin")
        result = user.blocked(query, by=owner)
        equal((query, owner.run("update leaf1 set k = 1; truncate leaf2;"
                                "insert into leaf2 values (2); commit"),
               len(result.result()), user.run("commit")), (query, None, 502, None))
    owner.cur.execute("begin; alter table leaf2 add check (k > 0)")
    equal(len(user.run("select k from tree where k = 1 for update")), 501)
    result = user.blocked(
        "select repeat('x', 2000), case when id = 900 then"
        " (select k from tree where k > id - 899 for update) end from t", by=owner)
    equal((owner.run("commit"), len(result.result())), (None, 3000))


@claim
def a_migration_lets_a_running_locking_query_reach_its_partition():
    owner, user = fresh(), Session("begin")
    owner.cur.execute("insert into tree select 1 from t")
    pause = Session("select pg_advisory_lock(1)")
    result = user.blocked(
        "select repeat('x', 2000), case nextval('s') when 900"
        " then pg_advisory_xact_lock(1) end from (table tree for update) x", by=pause)
    done = owner.blocked("begin; alter table leaf2 add check (k > 0);"
                         "update leaf1 set k = 1; truncate leaf2; commit", by=user)
    pause.run("select pg_advisory_unlock(1)")
    equal((len(result.result()), user.run("commit"), done.result()), (3002, None, None))


@claim
def a_new_spelling_of_a_parent_and_a_new_child_wait_for_each_other():
    owner, user = fresh(), Session()
    owner.cur.execute("""
        create collation any_case
            (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
        create table tag (name text); insert into tag values ('a'), ('b');
        create unique index on tag (name collate any_case);
        create table item (tag text references tag (name))""")
    child = "insert into item values ('%s')"
    parent = "update tag set name = upper(name) where name = '%s'"
    for name, first, second in (("a", child, parent), ("b", parent, child)):
        owner.cur.execute("begin; " + first % name)
        result = user.blocked(second % name, by=owner)
        equal((name, owner.run("commit"), result.result()), (name, None, "23503"))


@claim
def no_inherit_locks_the_child_first():
    owner = fresh()
    owner.run("create table heir () inherits (log)")
    user = Session("begin; insert into heir values (1)")
    result = owner.blocked("alter table heir no inherit log", by=user)
    equal((user.run("alter table log rename n to m; commit"), result.result()),
          (None, None))


@claim
def no_inherit_does_not_keep_the_child_from_a_migration_of_the_parent():
    for change in "set default 1", "drop default":  # The second only takes a lock.
        owner = fresh()
        owner.run("create table heir () inherits (log)")
        user = Session("begin; alter table only log alter n " + change)
        result = owner.blocked("alter table heir no inherit log", by=user)
        equal((user.run("alter table log rename to diary; rollback"), result.result()),
              (None, None))


@claim
def an_update_locks_its_row_before_the_new_key():
    for key in 0, 2:
        owner = fresh()
        owner.run("begin; update other set v = 1")
        moved = Session("begin").blocked("update other set id = %d" % key, by=owner)
        equal((owner.run("insert into other values (%d); commit" % key),
               moved.result()), (None, "23505"))


@claim
def a_cursor_that_cannot_read_ahead_waits_for_an_uncommitted_rewrite():
    owner = fresh()
    owner.run("begin; alter table t alter v type bigint")
    with at_work(owner):
        looped = Session().blocked("""do $$ declare r record; begin
            for r in select id, random() from t loop
                if r.id % 1000 = 1 then delete from t where id = r.id; end if;
            end loop; end $$""", by=owner)
    equal((owner.run("commit"), looped.result(), owner.run(COUNT)),
          (None, None, [(2997,)]))


@claim
def an_exclusive_lock_waits_for_a_reader_that_came_while_it_was_queued():
    owner, holder = fresh(), Session("begin; lock t in access share mode")
    result = owner.blocked("begin; lock t; truncate t; commit", by=holder)
    reader = Session("begin; " + COUNT)
    holder.run("commit")
    wait_for(lambda: holder.run("select pg_blocking_pids(%d)" % owner.pid) ==
             [([reader.pid],)], 30, "it waits for the reader")
    equal((reader.run(COUNT), reader.run("commit"), result.result()),
          ([(3000,)], None, None))


@claim
def an_insert_without_a_key_waits_for_a_table_lock():
    owner, user = fresh(), Session()
    owner.run("begin; lock log in share mode")
    inserted = user.blocked("begin; insert into log values (1)", by=owner)
    equal((owner.run("alter table log add m int; commit"), inserted.result()),
          (None, None))
    equal(user.run("commit; table log"), [(1, None)])


@claim
def a_copy_runs_before_or_after_a_table_lock():
    owner, user = fresh(), Session()
    source, sink = map(open, os.pipe(), "rw")
    copy = "copy other (id) from stdin"
    copied = pool.submit(user.cur.copy_expert, copy, source)
    locks = "select granted from pg_locks where pid = %d" % user.pid
    wait_for(lambda: cluster.query(locks), 30, "it has begun")
    with sink:
        locked = owner.blocked("begin; lock other in exclusive mode", by=user)
        sink.write("2\n")
    equal((copied.result(), locked.result()), (None, None))
    copied = pool.submit(user.cur.copy_expert, copy, io.StringIO("3\n"))
    wait_for(lambda: (False,) in cluster.query(locks), 30, "it waits")
    equal((owner.run("alter table other drop v; commit"), copied.result()),
          (None, None))
    equal(user.run("select count(*) from other"), [(3,)])


@claim
def a_join_at_the_nodes_waits_for_a_lock_on_either_table():
    owner, user = fresh(), Session()
    for name in "ab":
        owner.cur.execute("""create table {0} (id int primary key, v int)
            with (distribute_by = 'id'); insert into {0} select id, v from t;
            commit; analyze {0}""".format(name))
    join = "select count(a.v + b.v) from a join b using (id)"
    check("Partitionwise Join" in str(user.run("explain " + join)), "it is pushed down")
    for name, left in ("a", 2999), ("b", 2998):
        owner.run("begin; lock {0}; delete from {0} where id = {1}".format(name, left))
        counted = user.blocked(join, by=owner)
        equal((owner.run("commit"), counted.result()), (None, [(left,)]))


@claim
def refresh_waits_for_a_locked_source_before_it_locks_its_view():
    owner = fresh()
    owner.run("create materialized view copied as table other; commit;"
              "begin; lock other")
    refreshed = Session().blocked("refresh materialized view copied", by=owner)
    equal((owner.run("truncate other; commit"), refreshed.result()), (None, None))
    equal(owner.run("table copied"), [])


@claim
def a_definition_and_a_minor_change_of_its_source_pass_each_other():
    owner, other = fresh(), Session("""
        create type mood as enum ('low');
        create function one() returns int immutable return 1;
        create table moods (m mood, k int default one())""")
    view = "create view more as select v from other"
    for pair in (("grant select (v) on other to public", view),
                 ("create index on other (v)", view),
                 ("comment on table other is 'x'", view),
                 ("grant select on seen to public", "alter table other add w int"),
                 ("alter type mood add value 'high'", "create table diary (m mood)"),
                 ("alter type mood rename to humour", "alter table moods add n int"),
                 ("alter function one rename to unit", "create index on moods (m)"),
                 ("create statistics both_columns on id, v from other", view),
                 ("create index on other (v)", "create type box_of as (o other)")):
        for first, second in pair, pair[::-1]:
            owner.cur.execute("begin;" + first)
            equal((first, other.run("begin; set local lock_timeout = '5s';" + second)),
                  (first, None))
            equal((owner.run("rollback"), other.run("rollback")), (None, None))
    owner.run("begin; alter table other drop v; grant select on other to public")
    created = other.blocked(view, by=owner)
    equal((owner.run("commit"), created.result()), (None, "42703"))


@claim
def a_definition_follows_the_rename_of_a_type_or_function_that_it_has_passed():
    for first in 0, 1:
        both = fresh(), Session("""
            create type mood as enum ('low'); create schema aside;
            create function one() returns int immutable return 1""")
        both[0].cur.execute("""
            begin; alter type mood rename to humour;
            alter function one set schema aside""")
        both[1].cur.execute("""
            begin; set local lock_timeout = '20s';
            create table moods (m mood default 'low'::mood check (m = 'low'::mood),
                k int default one());
            create view calm as select one(), 'low'::mood""")
        dropped = Session().blocked("drop schema aside", both[0])
        equal((both[first].run("commit"), both[1 - first].run("commit"),
               dropped.result()), (None, None, "2BP01"))
        equal(both[0].run("insert into moods default values; table moods union all"
                          " select mood, one from calm"), [("low", 1)] * 2)
        both[0].cur.execute("drop schema aside cascade")


@claim
def a_serializable_truncate_or_drop_validates_its_reads():
    for change in "truncate other", "drop table other cascade":
        owner, begin = fresh(), "begin isolation level serializable;"
        owner.run(begin + "table log")
        Session(begin + "insert into log select id from other; commit")
        equal((owner.run(change), owner.run("commit")), (None, "40001"))
        equal(owner.run(begin + "table log; table other;" + change + "; commit"), None)


@claim
def a_serializable_truncate_commits_if_no_rival_has_used_its_table():
    for change in "truncate other", "drop table other cascade":
        owner, rival, begin = fresh(), Session(), "begin isolation level serializable;"
        rival.run(begin + "table other; commit")
        owner.run(begin + "table log")
        rival.run(begin + "insert into log values (1); commit")
        equal((owner.run(change), owner.run("commit")), (None, None))


@claim
def a_cursor_opens_after_the_end_of_an_exclusive_lock():
    owner, user = fresh(), Session()
    owner.run("begin; savepoint s; lock t")
    opened = user.blocked("begin; declare c cursor for table t; commit", by=owner)
    equal((owner.run("rollback to s"), opened.result(), owner.run("lock t")),
          (None, None, None))
    fetched = user.blocked("begin; declare c cursor for table t; fetch c", by=owner)
    equal((owner.run("truncate t; commit"), fetched.result()), (None, []))


@claim
def alter_sequence_waits_for_a_draw_that_comes_during_its_wait():
    owner, early = fresh(), Session("begin; select nextval('s')")
    result = owner.blocked("alter sequence s increment 10", by=early)
    late = Session("begin; select nextval('s')")
    early.run("commit")
    wait_for(lambda: early.run("select pg_blocking_pids(%d)" %
                               owner.pid) == [([late.pid],)],
             30, "it waits for the later draw")
    equal(late.run("select nextval('s')"), [(3,)])
    equal((late.run("commit"), result.result(), late.run("select nextval('s')")),
          (None, None, [(13,)]))


@claim
def a_rename_follows_the_commit_of_a_serializable_reader():
    owner = fresh()
    user = Session("begin isolation level serializable; %s; update other set v = 1" %
                   COUNT)
    result = owner.blocked("alter table t rename to old; alter table log rename to t",
                           by=user)
    equal((user.run("commit"), result.result()), (None, None))


@claim
def a_change_that_has_waited_resolves_its_names_again():
    for change in "alter table t drop v", "drop table t":
        owner = fresh()
        first = Session("begin; alter table t rename to old; create table t (v int)")
        result = owner.blocked(change, by=first)
        equal((first.run("commit"), result.result()), (None, None))
        equal(owner.run("select count(v) from old"), [(3000,)])
    first.run("begin; alter table old rename to older")
    result = owner.blocked("alter table old rename to older", by=first)
    equal((first.run("commit"), result.result()), (None, "42P01"))


@claim
def a_change_that_publishes_its_blocker_resolves_its_names_again():
    """After a commit with rows, the waiter and the owner race to publish it."""
    owner, first = fresh(), Session()
    for _ in range(20):
        first.run("begin; alter table seen rename to shown; update other set v = v + 1")
        result = owner.blocked("alter table seen rename to hidden", by=first)
        equal((first.run("commit"), result.result()), (None, "42P01"))
        first.run("alter table shown rename to seen")


@claim
def variables_follow_the_fields_that_a_rival_changes():
    owner, user = fresh(), Session()
    owner.cur.execute("""
        create type size as (w int, h int, d int);
        create function late(s size) returns size language plpgsql as $$
        begin
            insert into log values (s.h);
            s.d := s.d + s.h;
            return s;
        end $$""")
    owner.cur.execute("begin; alter table log add m int;"
                      "alter type size drop attribute w")
    done = user.blocked("select (late('(1,2,3)')).d", owner)
    owner.cur.execute("commit")
    equal((done.result(), user.run("select n from log")), ([(5,)], [(2,)]))


@claim
def a_rival_cannot_take_the_last_of_several_equal_parents():
    first, second = fresh(), Session()
    first.cur.execute("""
        create collation any_case
            (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
        create table word (n int primary key, w text collate any_case);
        create unique index on word (w collate "C");
        insert into word values (1, 'red'), (2, 'Red'), (3, 'blue'), (4, 'pink');
        create table usage (w text references word (w));
        insert into usage values ('RED')""")
    for held, rival in (
            ("delete from word where n = 1", "delete from word where n = 2"),
            ("insert into usage values ('BLUE')", "delete from word where n = 3"),
            ("delete from word where n = 4", "insert into usage values ('PINK')")):
        first.cur.execute("begin;" + held)
        done = second.blocked(rival, first)
        equal((rival, first.run("commit"), done.result()), (rival, None, "23503"))


@claim
def a_write_through_a_view_waits_for_its_replacement() -> None:
    """A write that passed would be missing from the copy."""
    for change, first in (
            ("drop view seen; create", "select"),
            ("drop view seen; create", BEGIN_11 + "table seen"),
            ("alter view seen rename to former; create", "begin"),
            ("create or replace", BEGIN_11 + "table seen")):
        owner, writer = fresh(), Session()
        owner.cur.execute(f"begin; {change} view seen as select n id from log;"
                          "insert into log select id from other")
        equal(writer.run("set local lock_timeout = 10; delete from seen"), "55P03")
        writer.cur.execute(first)
        done = writer.blocked("insert into seen values (2)", owner)
        equal((owner.run("commit"), done.result(), writer.run("commit")), (None,) * 3)
        equal(owner.run("table seen order by id"), [(1,), (2,)])
    writer.cur.execute("begin; delete from seen")
    done = owner.blocked("begin; create or replace view seen as select 1 id", writer)
    equal((writer.run("commit"), done.result()), (None, None))
    equal(writer.run("set local skaidb.compatibility_level = 10; delete from seen"),
          None)
    done = writer.blocked("begin; update other set v = 1; delete from seen", owner)
    equal((owner.run("update other set v = 2"), done.result()), (None, "40P01"))
    done = writer.blocked("rollback; delete from seen", owner)
    equal((owner.run("rollback"), done.result()), (None, None))


@claim
def overlapping_transactions_do_not_starve_a_change():
    owner, over = fresh(), threading.Event()

    def work(session, seconds):
        while not over.is_set():
            session.cur.execute("begin; table other; select pg_sleep(%s); commit",
                                (seconds,))

    users = [pool.submit(work, Session("begin; table other"), s)
             for s in (0.11, 0.17, 0.23)]
    result = owner.run("truncate other")
    over.set()
    equal([result] + [u.result() for u in users], [None] * 4)


@claim
def an_explicit_limit_and_an_older_program_fail_the_users():
    owner = fresh()
    writer, reader = Session("begin; update other set v = 1"), Session(
        "begin; " + COUNT)
    equal(owner.run(
        "set local skaidb.ddl_wait = 50; alter table other add w int; truncate t"),
          None)
    equal((writer.run("commit"), reader.run(COUNT)), ("40001", "40001"))
    reader.run("rollback; begin; select nextval('s');" + COUNT)
    equal(owner.run("set local skaidb.ddl_wait = 50; alter sequence s restart"), None)
    equal(owner.run("set skaidb.compatibility_level = 10; drop table t"), None)


@claim
def the_users_of_a_frozen_gateway_end_with_its_lease():
    owner = fresh()
    reader = Session("begin; " + COUNT)
    cluster.gateways[1].pause()
    result = owner.run("set statement_timeout = '15s'; truncate t")
    cluster.gateways[1].resume()
    equal((result, reader.run(COUNT)), (None, "40001"))


cluster = Cluster(nodes=1, gateways=2)
sessions = Sessions(cluster)
Session, pool = sessions.open, sessions.pool
main()
