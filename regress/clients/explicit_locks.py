#!/usr/bin/python3
"""Advisory locks, LOCK TABLE, pg_locks and pg_blocking_pids()."""
import os
import sys

from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main, wait_for  # noqa: E402
from sessions import Later, one, table  # noqa: E402
from waiting import blocked, close_all, fails, opened, rows, run, session  # noqa: E402

MODES = ["access share", "row share", "row exclusive", "share update exclusive",
         "share", "share row exclusive", "exclusive", "access exclusive"]
# Row i has an x in column j if MODES[i] and MODES[j] conflict.
CONFLICTS = [".......x", "......xx", "....xxxx", "...xxxxx",
             "..xx.xxx", "..xxxxxx", ".xxxxxxx", "xxxxxxxx"]


def is_free(key, kind="", dsn=""):
    return one(session(dsn), "select pg_try_advisory_xact_lock%s(%s)" % (kind, key))


@claim
def a_commit_holds_no_higher_row_while_it_waits_for_a_lower_one():
    table("xl_order")
    lock = "select from xl_order where id = %d for update"
    add = "update xl_order set n = n + 1 where id < 3"
    for sql in add, f"begin atomic; {add}; commit":
        high = run(session(), "begin", lock % 2)
        c = session()
        writer = blocked(c, sql, high)
        low = run(session(), "begin", lock % 1)
        run(high, "rollback")
        wait_for(lambda: one(high, f"select pg_blocking_pids({c.pid})") == [low.pid],
                 20, "the writer waits for the lower row")
        run(low, lock % 2, "rollback")
        equal(writer.end(), None)


# ---- advisory locks ----

@claim
def a_session_lock_is_counted_and_outlives_a_rollback():
    a = run(session(), "begin", "select pg_advisory_lock(101)", "rollback")
    check(one(a, "select pg_try_advisory_lock(101)"))
    for _ in range(2):
        check(not is_free(101))
        check(one(a, "select pg_advisory_unlock(101)"))
    check(is_free(101))
    check(not one(a, "select pg_advisory_unlock(101)"))
    check("ExclusiveLock" in a.notices[-1], a.notices)


@claim
def key_forms_and_databases_have_separate_locks():
    a = run(session(), "select pg_advisory_lock(102), pg_advisory_lock(-1, -2)")
    check(is_free("0, 102") and is_free(-2) and is_free("-2, -1"))
    check(not is_free("-1, -2"))
    run(a, "drop database if exists xl_other", "create database xl_other")
    check(is_free(102, dsn="dbname=xl_other"))
    opened.pop().close()
    run(a, "drop database xl_other")


@claim
def shared_holders_exclude_only_an_exclusive_request_which_queues():
    a = run(session(), "select pg_advisory_lock_shared(103)")
    b = run(session(), "select pg_advisory_lock_shared(103)")
    writer = blocked(session(), "select pg_advisory_lock(103)", a, b)
    check(not is_free(103, "_shared"), "a new reader overtook the queue")
    check(one(a, "select pg_advisory_unlock_shared(103)"))
    run(b, "select pg_advisory_lock(103)", "select pg_advisory_unlock_all()")
    equal(writer.end(), None)


@claim
def a_transaction_lock_follows_savepoints_and_cannot_be_unlocked():
    table("xl_idle")
    a = run(session(), "begin", "select pg_advisory_xact_lock(104)", "savepoint s",
            "select pg_advisory_xact_lock(104), pg_advisory_xact_lock(105)",
            "select pg_advisory_lock(106)", "rollback to s",
            "update xl_idle set n = 1 "
            "where id = 1 and not pg_try_advisory_xact_lock(107)")
    equal([is_free(k) for k in (104, 105, 106, 107)], [False, True, False, False])
    check(not one(a, "select pg_advisory_unlock(104)"))
    run(a, "select pg_advisory_unlock_all()")
    equal([is_free(k) for k in (104, 106)], [False, True])
    fails(a, "select 1 / 0", errors.DivisionByZero)
    equal([is_free(k) for k in (104, 107)], [False, True])
    run(a, "rollback", "select pg_advisory_xact_lock(104)")
    check(is_free(104))


@claim
def discard_all_and_disconnection_release_advisory_locks():
    a = run(session(), "select pg_advisory_lock(108)", "discard all")
    check(is_free(108))
    run(a, "select count(pg_advisory_lock(g)) from generate_series(2000, 2300) g")
    later = blocked(session(), "select pg_advisory_lock(2300)", a)
    a.close()
    equal(later.end(), None)


@claim
def a_wait_that_is_given_up_leaves_no_lock():
    a, b = run(session(), "select pg_advisory_lock(109)"), session()
    later = blocked(b, "select pg_advisory_lock(109)", a)
    b.cancel()
    check(isinstance(later.end(), errors.QueryCanceled))
    run(b, "set lock_timeout = 20")
    fails(b, "select pg_advisory_lock(109)", errors.LockNotAvailable)
    run(b, "reset lock_timeout", "set statement_timeout = 50")
    fails(b, "select pg_advisory_lock(109)", errors.QueryCanceled)
    run(a, "select pg_advisory_unlock(109)")
    wait_for(lambda: is_free(109), 5, "the lock is free")


@claim
def a_deadlock_across_advisory_table_and_row_locks_has_one_victim():
    table("xl_row")
    table("xl_table")
    a = run(session(), "begin", "select pg_advisory_xact_lock(110)")
    b = run(session(), "begin", "lock xl_table in share mode")
    c = run(session(), "begin", "update xl_row set n = 1 where id = 1")
    waits = [blocked(a, "insert into xl_table values (9, 9); commit", b),
             blocked(b, "update xl_row set n = 2 where id = 1; commit", c),
             Later(c, "select pg_advisory_xact_lock(110); commit")]
    equal([type(w.error) for w in waits if w.end()], [errors.DeadlockDetected])


# ---- LOCK TABLE ----

@claim
def the_eight_table_lock_modes_conflict_as_documented():
    table("xl_modes")
    a, b = session(), session()
    for held, conflicts in zip(MODES, CONFLICTS):
        run(a, "begin", "lock xl_modes in %s mode" % held)
        got = ""
        for wanted in MODES:
            e = Later(b, "begin; lock xl_modes in %s mode nowait" % wanted).end()
            got += "x" if isinstance(e, errors.LockNotAvailable) else "."
            run(b, "rollback")
        equal(got, conflicts, held)
        run(a, "rollback")


@claim
def a_locked_table_is_discarded_only_if_its_reads_saw_all_rows():
    table("xl_copy", 3)
    a = run(session(), "begin isolation level repeatable read", "select 1")
    run(session(), "insert into xl_copy values (99, 1)")
    run(a, "lock xl_copy", "table xl_copy", "truncate xl_copy")
    check(isinstance(Later(a, "commit").end(), errors.SerializationFailure))
    # A read under a lock that was released does not count.
    run(a, "begin", "savepoint s", "lock xl_copy", "table xl_copy", "rollback to s")
    run(session(), "insert into xl_copy values (98, 1)")
    run(a, "lock xl_copy")
    equal(one(a, "select count(*) from xl_copy"), 5)
    # The transaction's own backfill is no change.
    run(a, "create unique index on xl_copy ((id + n))", "truncate xl_copy", "commit")
    equal(one(a, "select count(*) from xl_copy"), 0)


@claim
def a_table_lock_waits_for_writers_which_can_finish_their_work():
    table("xl_drain", 40)
    a = run(session(), "begin", "update xl_drain set n = 1 where id = 1")
    b = run(session(), "begin")
    locker = blocked(b, "lock xl_drain in share mode", a)
    newcomer = blocked(session(), "insert into xl_drain values (99, 1)", b)
    run(a, "update xl_drain set n = 1", "lock xl_drain", "commit")
    equal(locker.end(), None)
    equal(one(b, "select sum(n) from xl_drain"), 40)
    run(b, "commit")
    equal(newcomer.end(), None)


@claim
def a_write_of_a_locked_row_waits_for_a_share_lock():
    table("xl_upgrade", 3)
    a, b = session(), session()
    for mode in "share", "share row exclusive":
        for steps in ((a, "select from xl_upgrade where id = 1 for update"),
                      (b, f"lock xl_upgrade in {mode} mode")), (
                      (b, f"lock xl_upgrade in {mode} mode nowait"),
                      (a, "declare c cursor for table xl_upgrade for no key update;"
                          "fetch c")):
            for end in "commit", "update xl_upgrade set n = n + 1 where id = 1":
                for who, sql in steps:
                    run(who, "begin", sql)
                if end == "commit":
                    run(a, end)
                    run(b, end)
                    continue
                write = blocked(a, end, b)
                run(b, "commit")
                equal(write.end(), None)
                run(a, "commit")
    equal(one(a, "select sum(n) from xl_upgrade"), 4)


@claim
def a_share_lock_waits_for_the_write_of_a_locked_row_until_it_is_undone():
    table("xl_upgrade", 3)
    a, b = session(), session()
    for end in "commit", "rollback to s":
        run(a, "begin", "select from xl_upgrade where id = 1 for update", "savepoint s",
            "update xl_upgrade set n = n + 1 where id = 1", "savepoint t",
            "select from xl_upgrade where id = 2 for update", "rollback to t")
        locker = blocked(run(b, "begin"), "lock xl_upgrade in share mode", a)
        run(a, "update xl_upgrade set n = 0 where id = 3", end)
        equal(locker.end(), None)
        equal(one(b, "select sum(n) from xl_upgrade"), 1)
        run(b, "commit")
    run(a, "commit")


@claim
def a_routine_that_locks_rows_counts_as_a_writer_only_if_it_writes():
    table("xl_upgrade", 3)
    a, b = session(), session()
    run(a, "create or replace function xl_take(writes bool) returns void "
           "language plpgsql as 'begin "
           "perform from xl_upgrade where id = 1 for update; "
           "perform from xl_upgrade where id = 2 for update; "
           "if writes then update xl_upgrade set n = 1 where id = 1; end if; end'")
    for _ in range(3):
        run(a, "begin", "select xl_take(false)")
        run(b, "begin", "lock xl_upgrade in share mode nowait")
        write = blocked(a, "select xl_take(true)", b)
        run(b, "commit")
        equal(write.end(), None)
        run(a, "commit", "begin", "select xl_take(true)")
        locker = blocked(run(b, "begin"), "lock xl_upgrade in share mode", a)
        run(a, "commit")
        equal(locker.end(), None)
        run(b, "commit")


@claim
def a_unique_index_passes_rows_that_are_only_locked():
    table("xl_build", 3)
    a = run(session(), "begin", "select from xl_build for update")
    b = run(session(), "create unique index on xl_build ((id + n))")
    fails(b, "create unique index on xl_build (n)", errors.UniqueViolation)
    run(a, "update xl_build set n = 10 where id = 1", "commit")
    run(b, "insert into xl_build values (4, -3)")
    fails(b, "insert into xl_build values (11, 0)", errors.UniqueViolation)


@claim
def a_table_lock_waits_for_inserts_into_a_table_without_a_key():
    a = run(session(), "drop table if exists xl_heap", "create table xl_heap (n int)",
            "begin", "insert into xl_heap values (1)")
    b = run(session(), "begin")
    wait_for(lambda: rows(a, "select 1 from pg_locks "
                             "where relation = 'xl_heap'::regclass"),
             5, "the insert shows in pg_locks")
    locker = blocked(b, "lock xl_heap in exclusive mode", a)
    run(a, "insert into xl_heap select generate_series(2, 40)", "commit")
    equal(locker.end(), None)
    equal(one(b, "select count(*) from xl_heap"), 40)


@claim
def only_access_exclusive_blocks_readers_and_never_its_holder():
    table("xl_read")
    a = run(session(), "begin", "lock xl_read in exclusive mode", "savepoint s")
    b = run(session(), "set lock_timeout = 30")
    equal(one(b, "select count(*) from xl_read"), 4)
    fails(b, "select * from xl_read for key share", errors.LockNotAvailable)
    run(a, "lock xl_read", "update xl_read set n = 1")
    equal(one(a, "select sum(n) from xl_read"), 4)
    fails(b, "select * from xl_read where id = 1", errors.LockNotAvailable)
    reader = blocked(session(), "select sum(n) from xl_read", a)
    run(a, "rollback to s")
    equal((reader.end(), reader.rows), (None, [(0,)]))
    fails(b, "delete from xl_read", errors.LockNotAvailable)


@claim
def a_reader_that_has_waited_looks_the_table_up_again():
    for query in "select sum(n) from xl_swap", "select n from xl_swap where id = 1":
        table("xl_swap")
        a = run(session(), "drop table if exists xl_aside", "begin", "lock xl_swap")
        reader = blocked(session(), query, a)
        run(a, "alter table xl_swap rename to xl_aside",
            "create table xl_swap (like xl_aside)",
            "insert into xl_swap values (1, 9)", "commit")
        equal((reader.end(), reader.rows), (None, [(9,)]))


@claim
def locking_a_view_locks_its_tables():
    a = run(session(), "drop view if exists xl_view")
    table("xl_base")
    run(a, "create view xl_view as select * from xl_base", "begin",
        "lock xl_view in share mode")
    fails(run(session(), "begin"), "lock xl_base in row exclusive mode nowait",
          errors.LockNotAvailable)
    run(a, "rollback")
    fails(a, "lock xl_base", errors.NoActiveSqlTransaction)
    fails(run(a, "begin"), "lock xl_missing", errors.UndefinedTable)


# ---- locks that statements imply ----

def jobs():
    return run(session(), "drop table if exists xl_job",
               "create table xl_job (id serial primary key, code text unique, n int)",
               "insert into xl_job (code) values ('a'), (null)")


@claim
def a_statement_without_matches_waits_for_a_table_lock_and_finds_the_new_row():
    a, b = jobs(), session()
    for begin, mode, sql in (
            ("select", "share", "update xl_job set n = 1 where id = 9 returning id"),
            ("begin", "exclusive", "update xl_job set n = 1 where id = 9 returning id"),
            ("select", "access exclusive",
             "delete from xl_job where code = 'x' returning id"),
            ("begin", "share", "delete from xl_job where n = 5 returning id"),
            ("begin", "exclusive", "select id from xl_job where n = 5 for share")):
        run(a, "delete from xl_job where id = 9", "begin",
            "lock xl_job in %s mode" % mode, "insert into xl_job values (9, 'x', 5)")
        later = blocked(run(b, begin), sql, a)
        run(a, "commit")
        equal((later.end(), later.rows), (None, [(9,)]))
        run(b, "commit")


@claim
def a_series_of_table_locks_does_not_starve_a_statement():
    a, b = jobs(), session()
    lock = "begin; lock xl_job in exclusive mode"
    for sql in ("delete from xl_job where n = 5",
                "update xl_job set n = 1 where code = 'x'") * 3:
        run(a, lock)
        later = blocked(b, sql, a)
        # Each of its three attempts can wait, and a node can miss a short gap.
        for _ in range(8):
            run(a, "commit; " + lock)
            wait_for(lambda: not later.thread.is_alive() or one(
                a, "select pg_blocking_pids(%d)" % b.pid),
                30, "the statement ends or waits")
        starved = later.thread.is_alive()
        run(a, "commit")
        equal((later.end(), starved), (None, False))


@claim
def key_share_blocks_only_changes_of_unique_values():
    a, b = jobs(), run(session(), "set lock_timeout = '10s'")
    for key in 1, 2:
        run(a, "begin", "select from xl_job where id = %d for key share" % key)
        run(b, "update xl_job set n = 1, code = code")
        later = blocked(b, "update xl_job set code = id where id = %d" % key, a)
        run(a, "commit")
        equal(later.end(), None)


@claim
def a_transaction_that_only_locks_a_row_does_not_abort_an_older_snapshot():
    a = jobs()
    b = run(session(), "begin isolation level repeatable read", "table xl_job")
    run(a, "begin", "select from xl_job for update", "commit")
    run(b, "update xl_job set n = 1", "commit")


@claim
def an_open_reader_never_sees_the_effect_of_another_truncate():
    a, count = jobs(), "select count(*) from xl_job"
    run(a, "begin", count, "savepoint s", "truncate xl_job")
    equal(one(a, count), 0)
    equal(one(run(a, "rollback to s"), count), 2)
    later = blocked(session(), "begin; truncate xl_job; rollback", a)
    run(a, "commit")
    equal(later.end(), None)
    if os.environ.get("CLIENTS_ORACLE"):
        return
    run(a, "begin", count)
    b = run(session(), "vacuum full xl_job")
    equal(one(a, count), 2)
    run(b, "set skaidb.ddl_wait = 0", "truncate xl_job")
    fails(a, count, errors.SerializationFailure)
    equal(one(run(a, "rollback", "begin"), count), 0)


@claim
def a_transaction_rereads_a_temporary_table_that_it_has_truncated_or_rewritten():
    count = "select count(*) from xl_scratch"
    a = run(session(), "create temp table xl_scratch as select 1 n", "begin", count)
    equal(one(run(a, "truncate xl_scratch"), count), 0)
    run(a, "insert into xl_scratch values (2)",
        "alter table xl_scratch alter n type text")
    equal(one(a, count), 1)
    run(a, "commit")


@claim
def alter_sequence_waits_for_inserters_but_not_for_other_writers():
    a, b, insert = jobs(), session(), "insert into xl_job default values"
    run(session(), "begin", "update xl_job set n = 1")
    for change in "restart 100", "increment 5":
        alter = "alter sequence xl_job_id_seq " + change
        run(a, "begin", insert)
        fails(run(session(), "set lock_timeout = 50"), alter, errors.LockNotAvailable)
        later = blocked(b, alter, a)
        run(a, insert, "commit")
        equal(later.end(), None)
    equal(rows(a, "select id from xl_job where id > 2 order by 1"),
          [(3,), (4,), (100,), (101,)])
    run(a, "begin", insert)
    later = blocked(run(b, "begin", "select pg_advisory_xact_lock(120)"), alter, a)
    waits = later, Later(a, "select pg_advisory_xact_lock(120)")
    equal([e.pgcode for e in (w.end() for w in waits) if e], ["40P01"])


# ---- pg_locks ----

@claim
def pg_locks_shows_holders_and_waiters():
    table("xl_shown")
    a = run(session(),
            "select pg_advisory_lock(4294967298), pg_advisory_lock_shared(3, 4)",
            "begin", "update xl_shown set n = 1 where id = 1")
    b, w = session(), session()
    later = blocked(b, "update xl_shown set n = 2 where id = 1", a)
    equal(rows(w, "select classid, objid, objsubid, mode, granted from pg_locks l "
                  "join pg_database d on d.oid = l.database "
                  "and datname = current_database() "
                  "where locktype = 'advisory' and pid = %d order by 1" % a.pid),
          [(1, 2, 1, "ExclusiveLock", True), (3, 4, 2, "ShareLock", True)])
    equal(rows(w, "select mode from pg_locks where relation = 'xl_shown'::regclass "
                  "and pid = %d" % a.pid), [("RowExclusiveLock",)])
    equal(rows(w, "select pid from pg_locks where not granted and pid in (%d, %d)"
               % (a.pid, b.pid)), [(b.pid,)])
    wait_for(lambda: one(w, "select wait_event_type from pg_stat_activity "
                            "where pid = %d" % b.pid) == "Lock",
             5, "pg_stat_activity shows the wait")
    run(a, "commit")
    equal(later.end(), None)


@claim
def pg_locks_tells_a_locking_clause_from_a_write():
    table("xl_shown")
    a = run(session(), "begin", "select from xl_shown where id = 1 for update")
    modes = ("select mode from pg_locks where relation = 'xl_shown'::regclass "
             "and pid = %d order by 1" % a.pid)
    equal(rows(session(), modes), [("RowShareLock",)])
    run(a, "update xl_shown set n = 1 where id = 1")
    equal(rows(session(), modes), [("RowExclusiveLock",), ("RowShareLock",)])


@claim
def pg_locks_shows_the_statement_that_reads_it():
    equal(rows(session(), "select relation::regclass::text, mode, granted "
                          "from pg_locks l join pg_database d on d.oid = l.database "
                          "where pid = pg_backend_pid()"),
          [("pg_locks", "AccessShareLock", True)])


@claim
def explain_analyze_has_the_time_of_a_wait_for_a_lock():
    table("xl_timed")
    a = run(session(), "begin", "update xl_timed set n = 1 where id = 1")
    later = blocked(session(), "explain (analyze, format json) "
                               "update xl_timed set n = 2 where id = 1", a)
    run(a, "select pg_sleep(0.2)", "commit")
    equal(later.end(), None)
    top = later.rows[0][0][0]["Plan"]
    check(top["Actual Total Time"] >= 200, top)
    # PostgreSQL does not report it.
    check(top.get("Lock Wait Time", 200) >= 100, top)


main(after=close_all)
