#!/usr/bin/python3
"""For how long rows stay locked, and who waits for whom: what PostgreSQL says in its
chapter on explicit locking."""
import io
import os
import sys
import threading
import time

import psycopg2
from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main, wait_for  # noqa: E402
from row_waits import alone, blocked, fails, run, tags, update  # noqa: E402
from sessions import Later, connect, one, table  # noqa: E402


def free(name, *rows):
    """Others can have these rows, at once."""
    c = connect()
    for i in rows:
        equal(Later(c, update(name, i)).end(), None)
    c.close()


def taken(name, *rows):
    c = connect()
    for i in rows:
        fails(c, "select 1 from %s where id = %d for update nowait" % (name, i),
              errors.LockNotAvailable)
        c.rollback()
    c.close()


# ---- when they go ----

@claim
def a_locked_row_never_comes_with_a_stale_lateral_value():
    table("lck_lateral")
    a, b = connect(), connect()
    run(a, update("lck_lateral", 1))
    later = Later(b, "select 1 / (x = n)::int from lck_lateral t, "
                     "lateral (select n as x) l where id = 1 for update of t")
    check(later.waits(), "the row was not locked")
    a.commit()
    e = later.end()
    check(e is None or isinstance(e, errors.SerializationFailure), repr(e))
    b.rollback()


@claim
def a_block_that_failed_keeps_nobody_waiting():
    table("lck_fail")
    a = connect()
    run(a, update("lck_fail", 1), "select 1 from lck_fail where id = 2 for share")
    later = Later(connect(), update("lck_fail", 1))
    check(later.waits(), "the row was not locked")
    fails(a, "select 1/0", errors.DivisionByZero)
    equal(later.end(), None)
    free("lck_fail", 2)
    fails(a, "select 1", errors.InFailedSqlTransaction)
    a.rollback()


@claim
def who_is_left_of_a_circle_goes_on_at_once():
    watch = table("lck_circle")
    a, b = connect(), connect()
    run(a, update("lck_circle", 1))
    run(b, update("lck_circle", 2))
    first = Later(a, update("lck_circle", 2))
    check(first.waits(), "the first did not wait")
    second = Later(b, update("lck_circle", 1))
    wait_for(lambda: first.error or second.error, 20, "an end of the circle")
    lost, other = (first, second) if first.error else (second, first)
    check(isinstance(lost.error, errors.DeadlockDetected), lost.error)
    equal(other.end(), None)
    other.c.commit()
    lost.c.rollback()
    equal(one(watch, "select sum(n) from lck_circle"), 2)


@claim
def a_failure_frees_what_was_locked_since_the_savepoint():
    watch = table("lck_since", 6)
    a = connect()
    run(a, update("lck_since", 1), "savepoint s", update("lck_since", 2),
        "savepoint t", update("lck_since", 3), "release t",
        update("lck_since", 4), "savepoint u", update("lck_since", 5))
    fails(a, "select 1/0", errors.DivisionByZero)
    free("lck_since", 5, 6)
    taken("lck_since", 1, 2, 3, 4)
    run(a, "rollback to s")
    free("lck_since", 2, 3, 4)
    taken("lck_since", 1)
    # Locked again, it is the block's.
    run(a, update("lck_since", 2))
    taken("lck_since", 1, 2)
    a.commit()
    free("lck_since", 1, 2)
    equal(one(watch, "select sum(n) from lck_since"), 2)


@claim
def rollback_to_a_savepoint_lets_others_go_on():
    table("lck_back")
    a = connect()
    run(a, update("lck_back", 1), "savepoint s", "delete from lck_back where id = 2")
    later = Later(connect(), update("lck_back", 2))
    check(later.waits(), "the row was not locked")
    run(a, "rollback to s")
    equal(later.end(), None)
    taken("lck_back", 1, 2)
    a.rollback()


@claim
def a_cursor_locks_what_it_gives():
    table("lck_cursor")
    a = connect()
    run(a, "declare c cursor for select id from lck_cursor order by id for update",
        "fetch 1 from c")
    taken("lck_cursor", 1)
    free("lck_cursor", 2, 3, 4)
    run(a, "fetch 1 from c")
    taken("lck_cursor", 2)
    free("lck_cursor", 3, 4)
    run(a, "fetch 9 from c")
    taken("lck_cursor", 3, 4)
    a.rollback()
    free("lck_cursor", 1, 2, 3, 4)


@claim
def what_was_asked_for_stays_locked_though_nothing_is_changed():
    table("lck_asked")
    table("lck_idle")
    row = "select id%s from lck_asked where id = 1 for update"
    for sql in ("insert into lck_idle " + row % "" + " on conflict do nothing",
                "delete from lck_idle where id in (%s)" % (row % " + 9"),
                "update lck_idle set n = 1 where id = (%s)" % (row % " + 9"),
                "with r as (%s) delete from lck_idle where id in (select * from r)"
                % (row % " + 9")):
        a = connect()
        run(a, sql)
        taken("lck_asked", 1)
        a.rollback()


# ---- statements outside of blocks ----

WRITES = (
    "update %s set n = 5 where id = 1",
    "update %s set n = 5",
    "delete from %s where id = 1",
    "insert into %s values (9, 1)",
    "insert into %s values (7, 7), (9, 1) on conflict (id) do update set n = 7",
    "insert into %s select id + 8, 5 from %s",
)


def held(name):
    """Row 1 is changed, and row 9 made, by a block that stays open."""
    watch = table(name)
    a = connect()
    run(a, update(name, 1), "insert into %s values (9, 0)" % name)
    return watch, a


@claim
def a_statement_waits_no_longer_than_lock_timeout():
    watch, a = held("lck_limit")
    b = alone("lock_timeout = '300ms'")
    for sql in WRITES + ("select * from %s for update",
                         "select * from %s where id = 1 for share"):
        started = time.monotonic()
        fails(b, sql.replace("%s", "lck_limit"), errors.LockNotAvailable)
        took = time.monotonic() - started
        check(0.2 < took < 5, sql, "took", took, "s")
    equal(one(watch, "select count(*) from lck_limit where n = 0"), 4)
    a.rollback()
    free("lck_limit", 1, 2, 3, 4)


@claim
def a_statement_that_waits_for_a_row_can_be_ended():
    """And then it is sure that it has done nothing."""
    watch, a = held("lck_end")
    b = alone("statement_timeout = '300ms'")
    for sql in WRITES:
        fails(b, sql.replace("%s", "lck_end"), errors.QueryCanceled)
    run(b, "set statement_timeout = 0")
    for sql in WRITES:
        later = Later(b, sql.replace("%s", "lck_end"))
        check(later.waits(), sql, "did not wait")
        b.cancel()
        check(isinstance(later.end(), errors.QueryCanceled), sql, later.error)
    a.rollback()
    equal(one(watch, "select sum(n) from lck_end"), 0)


@claim
def a_statement_goes_on_when_the_row_is_free():
    for end, first, others in ("commit", 21, 2), ("rollback", 20, 3):
        watch = table("lck_on")
        a = connect()
        run(a, update("lck_on", 1), "delete from lck_on where id = 4")
        later = [Later(alone(), "update lck_on set n = n + 10 where id = 1"),
                 Later(alone(), "update lck_on set n = n + 10")]
        check(all([x.waits() for x in later]), "a statement did not wait")
        run(a, end)
        equal([x.end() for x in later], [None, None])
        equal(one(watch, "select n from lck_on where id = 1"), first)
        equal(one(watch, "select count(*) from lck_on where n = 10"), others)
        free("lck_on", 1, 2, 3)


@claim
def nowait_and_skip_locked_hold_outside_of_blocks():
    table("lck_now")
    a, b = connect(), alone()
    run(a, "select 1 from lck_now where id in (1, 3) for update")
    fails(b, "select id from lck_now for update nowait", errors.LockNotAvailable)
    fails(b, "select id from lck_now where id = 3 for share nowait",
          errors.LockNotAvailable)
    for how in "update", "share":
        q = b.cursor()
        q.execute("select id from lck_now order by id for %s skip locked" % how)
        equal(q.fetchall(), [(2,), (4,)])
    # Its own locks went with it.
    free("lck_now", 2, 4)
    later = Later(b, "select n from lck_now where id = 1 for update")
    check(later.waits(), "a locked row was given out")
    run(a, update("lck_now", 1))
    a.commit()
    equal((later.end(), later.rows), (None, [(1,)]))
    free("lck_now", 1, 2, 3, 4)


@claim
def a_statement_applied_bit_by_bit_waits_as_well():
    if os.environ.get("CLIENTS_ORACLE"):
        return
    watch, a = held("lck_bits")
    b = alone("skaidb.statement_atomicity = off", "lock_timeout = '300ms'")
    for sql in WRITES:
        fails(b, sql.replace("%s", "lck_bits"), errors.LockNotAvailable)
    run(b, "set lock_timeout = 0")
    later = Later(b, "update lck_bits set n = 6 where id < 9")
    check(later.waits(), "the statement did not wait")
    a.rollback()
    equal(later.end(), None)
    equal(one(watch, "select count(*) from lck_bits "
              "where n = 6 and id < 5"), 4)


@claim
def a_copy_waits_for_a_key_that_another_inserts():
    watch, a = held("lck_copy")
    b = alone("lock_timeout = '300ms'")
    copy = "copy lck_copy from stdin"
    try:
        b.cursor().copy_expert(copy, io.StringIO("8\t1\n9\t1\n"))
        check(False, "the locked key was taken")
    except errors.LockNotAvailable:
        pass
    a.rollback()
    b.cursor().copy_expert(copy, io.StringIO("8\t1\n9\t1\n"))
    equal(one(watch, "select count(*) from lck_copy"), 6)


# ---- four locks ----

KINDS = "key share", "share", "no key update", "update"
EXCLUDES = {("key share", "update"), ("share", "no key update"),
            ("share", "update"), ("no key update", "no key update"),
            ("no key update", "update"), ("update", "update")}


@claim
def each_lock_excludes_those_that_it_should():
    table("lck_kinds")
    a, b = connect(), connect()
    get = "select id from lck_kinds where id = 1 for %s"
    for has in KINDS:
        for wants in KINDS:
            run(a, get % has)
            excluded = (has, wants) in EXCLUDES or (wants, has) in EXCLUDES
            error = Later(b, get % wants + " nowait").end()
            equal(isinstance(error, errors.LockNotAvailable), excluded,
                  "%s, then %s" % (has, wants))
            a.rollback()
            b.rollback()


def family(name):
    """Parents with a unique column u and another one, n; children of either."""
    watch = table(name)
    run(watch, "drop table if exists %s_child" % name, "drop table %s" % name,
        "create table %s (id int primary key, u int unique, n int)" % name,
        "insert into %s select g, g, 0 from generate_series(1, 3) g" % name,
        "create table %s_child (id int primary key, p int references %s, "
        "u int references %s (u))" % (name, name, name))
    return watch


@claim
def who_adds_a_child_keeps_nobody_from_changing_the_parent():
    watch = family("lck_both")
    a, b = connect(), connect()
    run(a, "insert into lck_both_child values (1, 1, 1)")
    run(b, "insert into lck_both_child values (2, 1, 1)")
    run(a, update("lck_both", 1))
    later = Later(b, update("lck_both", 1))
    check(later.waits(), "two changed the parent at once")
    # Nor does the other one keep a single statement.
    a.commit()
    equal(later.end(), None)
    b.commit()
    equal(one(watch, "select n from lck_both where id = 1"), 2)
    run(a, "insert into lck_both_child values (3, 2, 2)")
    equal(Later(alone("lock_timeout = '5s'"),
                "update lck_both set n = 7").end(), None)
    a.commit()
    equal(one(watch, "select count(*) from lck_both_child"), 3)


@claim
def who_adds_a_child_keeps_the_key_that_it_refers_to():
    watch = family("lck_key")
    a, b = connect(), connect()
    run(a, "insert into lck_key_child values (1, 1, 2)")
    for c in b, alone():
        for sql in ("delete from lck_key where id = 1",
                    "delete from lck_key where id = 2",
                    "update lck_key set id = 9 where id = 1",
                    "update lck_key set u = 9 where id = 2"):
            run(c, "set lock_timeout = '300ms'")
            fails(c, sql, errors.LockNotAvailable)
            c.rollback()
    later = Later(b, "delete from lck_key where id = 1")
    check(later.waits(), "the parent was deleted")
    a.commit()
    check(isinstance(later.end(), errors.ForeignKeyViolation), later.error)
    b.rollback()
    equal(one(watch, "select count(*) from lck_key"), 3)


@claim
def a_child_waits_for_who_deletes_its_parent():
    family("lck_gone")
    child = "insert into lck_gone_child values (%d, 1, null)"
    for row, c in enumerate((alone(), connect())):
        a = connect()
        run(a, "delete from lck_gone where id = 1")
        later = Later(c, child % row)
        check(later.waits(), "the child did not wait")
        a.rollback()
        equal(later.end(), None)
        c.rollback()
        run(c, "delete from lck_gone_child")
        c.commit()
        run(a, "delete from lck_gone where id = 1")
        later = Later(c, child % row)
        check(later.waits(), "the child did not wait")
        a.commit()
        check(isinstance(later.end(), errors.ForeignKeyViolation), later.error)
        c.rollback()
        run(c, "insert into lck_gone values (1, 1, 0)")
        c.commit()


@claim
def a_row_whose_key_changes_is_locked_as_one_that_goes():
    family("lck_more")
    a, b = connect(), connect()
    share = "select 1 from lck_more where id = 1 for key share"
    run(b, "set lock_timeout = '300ms'")
    b.commit()
    run(a, "update lck_more set n = 1, u = u where id = 1")
    run(b, share)
    b.rollback()
    # Also when it was changed in another way before.
    for sql in ("update lck_more set u = 8 where id = 1",
                "delete from lck_more where id = 1"):
        run(a, "savepoint s", sql)
        fails(b, share, errors.LockNotAvailable)
        b.rollback()
        run(a, "rollback to s")
        run(b, share)
        b.rollback()
    a.rollback()


# What a block does to row 1, and whether its id and its u are free afterwards.
GIVES_UP = (("delete from lck_free where id = 1", True, True),
            ("update lck_free set id = 9 where id = 1", True, False),
            ("update lck_free set u = 9 where id = 1", False, True))


@claim
def who_inserts_a_key_waits_for_who_gives_it_up():
    watch, nothing = family("lck_free"), " on conflict do nothing"
    for c, more in (alone(), ""), (alone(), nothing), (connect(), nothing):
        for change, id_free, u_free in GIVES_UP:
            for row, free_then in ("(1, 8, 0)", id_free), ("(8, 1, 0)", u_free):
                run(watch, "delete from lck_free",
                    "insert into lck_free values (1, 1, 0), (2, 2, 0)")
                a = connect()
                run(a, change)
                later = Later(c, "insert into lck_free values %s%s returning n"
                              % (row, more))
                waits = later.waits()
                a.commit()
                error, said = later.end(), "%s; %s%s" % (change, row, more)
                equal(later.rows, [(0,)] if free_then else [] if more else None,
                      said)
                equal(isinstance(error, errors.UniqueViolation),
                      not free_then and not more, said)
                check(waits or not free_then, "did not wait:", said)
                c.rollback()


@claim
def do_nothing_in_a_snapshot_fails_only_if_the_changed_row_still_conflicts():
    watch = family("lck_seen")
    for change, frees in ("u = 9", True), ("n = 9", False), ("id = 9", False):
        run(watch, "delete from lck_seen", "insert into lck_seen values (1, 1, 0)")
        a, b = connect(), alone()
        run(a, "update lck_seen set " + change)
        run(b, "begin isolation level repeatable read")
        later = Later(b, "insert into lck_seen values (8, 1, 0) on conflict do nothing")
        check(later.waits(), "did not wait:", change)
        a.commit()
        equal(isinstance(later.end(), errors.SerializationFailure), not frees, change)
        run(b, "rollback")


@claim
def an_insert_that_does_nothing_keeps_nobody_waiting():
    table("lck_idle")
    a, b, c = connect(), connect(), alone("lock_timeout = '5s'")
    get_or_make = "insert into lck_idle values (1, 5) on conflict do nothing"
    run(a, get_or_make)
    equal(Later(b, get_or_make).end(), None)
    equal(Later(c, get_or_make).end(), None)
    equal(Later(c, update("lck_idle", 1)).end(), None)
    a.commit()
    b.commit()


@claim
def nothing_is_asked_of_a_row_that_is_not_inserted():
    """Neither that it stays as it is, nor that the new one has a parent."""
    watch = family("lck_not")
    a, b = connect(), alone()
    run(a, "insert into lck_not values (3, 3, 3) on conflict do nothing")
    run(b, "update lck_not set n = 5 where id = 3")
    run(a, "insert into lck_not_child values (1, 1, 1)")
    a.commit()
    again = ("insert into lck_not_child values (1, 99, 1), (2, 2, 2) "
             "on conflict do nothing returning id")
    for c in alone(), connect():
        run(a, "delete from lck_not_child where id = 1")
        later = Later(c, again)
        check(later.waits(), "did not wait")
        a.rollback()
        equal((later.end(), later.rows), (None, [(2,)]))
        c.rollback()
        run(watch, "delete from lck_not_child where id = 2")


@claim
def who_waits_is_in_nobodys_way():
    family("lck_pass")
    a, b, c = connect(), connect(), connect()
    run(a, "insert into lck_pass_child values (1, 1, 1)")
    later = Later(b, "delete from lck_pass where id = 1")
    check(later.waits(), "the parent was deleted")
    run(c, "set lock_timeout = '5s'")
    equal(Later(c, "insert into lck_pass_child values (2, 1, 1)").end(), None)
    equal(Later(c, "select 1 from lck_pass where id = 1 "
                "for no key update nowait").end(), None)
    a.commit()
    check(later.waits(), "the parent was deleted")
    c.commit()
    check(isinstance(later.end(), errors.ForeignKeyViolation), later.error)


@claim
def a_row_that_is_not_there_yet_is_not_changed():
    watch = table("lck_yet")
    a, b = connect(), connect()
    run(a, "insert into lck_yet values (5, 0)")
    for sql in "update lck_yet set n = 7 where id = 5", "delete from lck_yet where id = 5":
        later = Later(b, sql + " returning n")
        equal((later.end(), later.rows), (None, []))
    a.commit()
    b.commit()
    equal(one(watch, "select n from lck_yet where id = 5"), 0)


@claim
def who_waits_for_a_row_has_none_behind_it():
    """So that there is no circle where all lock rows in the order of keys."""
    watch = table("lck_order")
    for sql in ("select id from lck_order order by id for update",
                "update lck_order set n = 5 where id in (1, 2, 3)",
                "insert into lck_order values (8, 1), (9, 1) on conflict (id) do update set n = 8"):
        a, b = connect(), connect()
        run(a, "update lck_order set n = 1 where id = 1",
            "insert into lck_order values (8, 0)")
        later = Later(b, sql)
        check(later.waits(), "did not wait:", sql)
        equal(Later(a, "update lck_order set n = 1 where id = 2").end(), None)
        equal(Later(a, "insert into lck_order values (9, 0)").end(), None)
        a.rollback()
        equal(later.end(), None)
        b.rollback()
    equal(one(watch, "select sum(n) from lck_order"), 0)


@claim
def statements_that_want_the_same_rows_meet_no_circle():
    """However each came to them: by hash of the key, or by an index."""
    watch = family("lck_circle")
    run(watch, "delete from lck_circle",
        "insert into lck_circle select g, 1000 - g, 0 from generate_series(1, 60) g")
    ends = []

    def many(sql):
        c = connect()
        for _ in range(15):
            ends.append(Later(c, sql).end())
            c.commit()

    threads = [threading.Thread(target=many, args=(sql,)) for sql in (
        "update lck_circle set n = n + 1 where id <= 60",
        "update lck_circle set n = n + 1 where u > 900",
        "update lck_circle set n = n + 1 where u in (select u from lck_circle order by u)")]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    equal([e for e in ends if e], [])
    equal(one(watch, "select sum(n) from lck_circle"), 45 * 60)


@claim
def the_key_of_on_conflict_is_looked_at_first():
    family("lck_first")
    for row, key in ("(2, 5, 9)", "u"), ("(5, 2, 9)", "id"):
        a, b = connect(), connect()
        run(a, "insert into lck_first values (5, 5, 0)")
        later = Later(b, "insert into lck_first values %s on conflict (%s) "
                      "do nothing returning id" % (row, key))
        check(later.waits(), "did not wait")
        a.commit()
        equal((later.end(), later.rows), (None, []))
        b.commit()
        run(a, "delete from lck_first where id = 5")
        a.commit()


@claim
def doing_nothing_locks_nothing():
    table("lck_none")
    a = connect()
    run(a, "insert into lck_none values (7, 0), (1, 9) on conflict do nothing")
    free("lck_none", 1)
    equal(Later(alone("lock_timeout = '5s'"),
                "delete from lck_none where id = 1").end(), None)
    a.rollback()


@claim
def a_key_that_is_set_to_what_it_is_does_not_change():
    family("lck_same")
    a = connect()
    run(a, "update lck_same set id = 1, u = 1, n = 5 where id = 1")
    equal(Later(alone("lock_timeout = '5s'"),
                "insert into lck_same_child values (1, 1, 1)").end(), None)
    a.rollback()


def heads(c):
    run(c, "drop table if exists lck_kids, lck_head",
        "create table lck_head (id int primary key, old bool)",
        "create table lck_kids (id int primary key, head int references "
        "lck_head on delete cascade)")


@claim
def nobody_joins_a_family_that_goes_page_by_page():
    """With statement_atomicity off children go before their parent; from the
    first page of them to the last nobody refers to it."""
    a, b = connect(), connect()
    a.autocommit = b.autocommit = True
    heads(a)
    run(a, "insert into lck_head values (0), (1), (2)")
    rows = 16000
    for first in range(0, rows, 4000):
        run(a, "insert into lck_kids select g, 1 from generate_series(%d, %d) g"
            % (first, first + 3999))
    # Whose children share a page with others'.
    run(a, "insert into lck_kids select -g, 0 from generate_series(1, 500) g")
    run(a, "set skaidb.statement_atomicity = off")
    later = Later(a, "delete from lck_head where id in (0, 1)")
    wait_for(lambda: one(b, "select count(*) from lck_kids") < rows, 60,
             "the first page is gone")
    fails(b, "insert into lck_kids values (-1001, 0)",
          errors.ForeignKeyViolation)
    equal(later.end(), None)
    equal(one(b, "select count(*) from lck_kids where head < 2"), 0)


@claim
def children_do_not_go_ahead_of_a_parent_that_stays():
    """Page by page: the parent is no longer one to delete when it is its turn."""
    a, b = connect(), connect()
    a.autocommit = b.autocommit = True
    heads(a)
    run(a, "insert into lck_head values (1, true)",
        "insert into lck_kids select g, 1 from generate_series(1, 3000) g",
        "set skaidb.statement_atomicity = off")
    run(b, "begin", "update lck_head set old = false")
    later = Later(a, "delete from lck_head where old")
    check(later.waits(), "it did not wait")
    run(b, "commit")
    equal(later.end(), None)
    equal(one(b, "select count(*) from lck_kids"), 3000)


@claim
def who_has_waited_for_a_key_of_several_types_still_finds_it():
    if os.environ.get("CLIENTS_ORACLE"):
        return
    level = "skaidb.compatibility_level = 11"  # at which 9 finds 9.0
    a, b = connect(), alone(level)
    run(a, "set " + level)
    run(b, "drop table if exists lck_mixed",
        "create table lck_mixed (primary key (id))",
        "insert into lck_mixed (id, n) values (9.0, 0)",
        "insert into lck_mixed (id, n) values ('x', 0)")
    for sql, want in (
            (update("lck_mixed", 9) + " returning n", [(2,)]),
            ("select n from lck_mixed where 9 = id for update", [(3,)]),
            ("delete from lck_mixed where id = 9 and n = 3 returning n", []),
            ("delete from lck_mixed where id in (8, 9) returning n", [(5,)])):
        run(a, update("lck_mixed", 9))
        later = Later(b, sql)
        check(later.waits(), sql)
        a.commit()
        equal((later.end(), later.rows), (None, want), sql)


@claim
def a_change_runs_again_for_a_new_index_whatever_it_is_wrapped_in():
    if os.environ.get("CLIENTS_ORACLE"):
        return
    change = "update lck_exec set n = n + 1 returning n"
    for sql, rows in (
            (change, [(1,)] * 4), ("execute u", [(1,)] * 4),
            ("copy (%s) to stdout (header)" % change, ["n"] + ["1"] * 4)):
        for session in alone, connect:
            watch, a, b = table("lck_exec"), connect(), session()
            run(a, "select * from lck_exec for update")
            run(b, "prepare u as " + change)
            later = Later(b, sql)
            check(later.waits(), sql)
            run(watch, "set skaidb.ddl_wait = 0", "create index on lck_exec (n)")
            a.rollback()
            equal((later.end(), later.rows), (None, rows), sql)
            b.commit()
            equal(one(watch, "select sum(n) from lck_exec"), 4, sql)


@claim
def a_unique_index_is_built_over_a_row_that_is_always_locked():
    watch, over = table("lck_hot", 1000), threading.Event()

    def write(c):
        while not over.is_set():
            try:
                run(c, update("lck_hot", 700))
                time.sleep(0.03)
                c.commit()
            except errors.SerializationFailure:
                c.rollback()

    writers = [threading.Thread(target=write, args=(connect(),))
               for _ in range(4)]
    for t in writers:
        t.start()
    try:
        equal(Later(watch, "create unique index on lck_hot (n, id)").end(), None)
    finally:
        over.set()
        for t in writers:
            t.join()


# ---- which rows a statement locks or waits for, and in which order ----

def locked_ids(watch, name):
    return one(watch, f"select array(select id from {name} except select * from "
               f"(select id from {name} for update skip locked) s order by 1)")


@claim
def the_key_of_a_row_that_was_deleted_during_a_wait_is_free():
    watch, a, b = tags("lck_ghost"), connect(), connect()
    for sql in ("select from lck_ghost where n = 0 and id < 2 for update",
                "select from lck_ghost order by tag for update",
                "update lck_ghost set n = 1 where id > 0"):
        run(a, "delete from lck_ghost")
        later = blocked(watch, b, sql)
        a.commit()
        equal(later.end(), None)
        equal(Later(watch, "insert into lck_ghost select g, g, 0, 0 "
                    "from generate_series(1, 6) g").end(), None, sql)
        b.commit()


@claim
def a_row_that_fails_the_condition_is_neither_awaited_nor_locked():
    watch, a, b = tags("lck_cond"), connect(), connect()
    for sql, changed in (
            ("update lck_cond set n = 1 where id = 1 and n = 5", []),
            ("delete from lck_cond where id = 1 and n = 5", []),
            ("update lck_cond set n = 1 where id = 1 and n + random() > 5", []),
            ("update lck_cond set n = 1 where id = 1 and exists "
             "(select from lck_cond o where o.tag = lck_cond.n)", []),
            ("update lck_cond set n = 1 where id in (1, 2, 3) and odd = 0", [2])):
        run(b, sql)
        equal(locked_ids(watch, "lck_cond"), changed, sql)
        b.rollback()
        run(a, "update lck_cond set n = 5 where id = 1")
        equal(Later(b, sql).end(), None, sql)
        a.rollback()
        b.rollback()
    run(b, "set transaction isolation level repeatable read", "select from lck_cond")
    run(watch, update("lck_cond", 1))
    run(b, "delete from lck_cond where id = 1 and n = 5")
    b.commit()


UPSERT = ("insert into lck_turn select id, tag, 0, odd from (values (6, 94, 0), "
          "(5, 95, 1), (4, 96, 0), (3, 97, 1), (2, 98, 0)) v (id, tag, odd) "
          "on conflict (%s) do update set n = 1")


@claim
def a_waiting_statement_holds_the_rows_before_in_its_own_order():
    for partitioned in False, True:
        watch, a, b = tags("lck_turn", partitioned), connect(), connect()
        odd = ", odd" * partitioned
        for sql in ("select from lck_turn order by tag for update",
                    "select from lck_turn order by id desc for no key update",
                    "select from lck_turn x join lck_turn y on y.id = x.id "
                    "order by x.tag for share",
                    "update lck_turn set n = 1 where id in "
                    "(select id from lck_turn order by tag for update)",
                    UPSERT % f"id{odd}", UPSERT % f"tag{odd}"):
            run(a, update("lck_turn", 4))
            later = blocked(watch, b, sql)
            equal(locked_ids(watch, "lck_turn"), [4, 5, 6], sql)
            run(a, update("lck_turn", 3), "update lck_turn set tag = tag where id = 2")
            a.commit()
            equal(later.end(), None, sql)
            b.commit()


@claim
def an_insert_takes_its_keys_in_the_order_of_its_rows():
    for partitioned in False, True:
        watch, a, b = tags("lck_new", partitioned), connect(), connect()
        for conflict in "", " on conflict do nothing":
            run(a, "insert into lck_new values (30, 12, 0, 1)")
            later = blocked(watch, b, "insert into lck_new values (13, 13, 0, 0), "
                            "(12, 12, 0, 1), (11, 11, 0, 0)" + conflict)
            equal(Later(a, "insert into lck_new values (11, 11, 0, 0)").end(), None)
            a.rollback()
            equal(later.end(), None)
            b.rollback()


def deadlocks(statements, *settings):
    """Runs each statement ten times in a session of its own, all at once."""
    def repeat(sql):
        c = connect()
        for _ in range(10):
            run(c, *settings)
            ends.append(Later(c, sql).end())
            c.commit()
        c.close()

    ends = []
    threads = [threading.Thread(target=repeat, args=(sql,)) for sql in statements]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    equal(len(ends), 10 * len(statements))
    return [e for e in ends if e]


def upsert_range(first, last, step=1):
    return (f"insert into lck_many select g, 1000 - g, 0, 0 from generate_series({first}, "
            f"{last}, {step}) g on conflict (tag) do update set n = lck_many.n + 1")


@claim
def statements_in_the_same_order_do_not_deadlock():
    watch = tags("lck_many")
    run(watch, "delete from lck_many", "insert into lck_many select g, 1000 - g, 0, "
        "g % 2 from generate_series(1, 300) g")
    equal(deadlocks([upsert_range(1, 20), upsert_range(5, 30), upsert_range(2, 30, 2)]), [])
    equal(deadlocks(["select from lck_many order by odd for update"] * 3), [])


@claim
def a_program_of_0_5_0_may_give_its_rows_in_any_order():
    if os.environ.get("CLIENTS_ORACLE"):
        return
    run(tags("lck_many"), "delete from lck_many")
    equal(deadlocks([upsert_range(1, 20), upsert_range(20, 1, -1),
                     "select from lck_many order by tag for update"],
                    "set local skaidb.compatibility_level = 11"), [])


@claim
def a_query_locks_no_more_rows_than_its_reader_takes():
    watch, a = table("lck_taken", 50), connect()
    jobs = "select id from lck_taken order by id for update"
    for sql, ids in (
            (f"select * from ({jobs}) s limit 2", [1, 2]),
            (f"select * from ({jobs} skip locked) s offset 1 limit 1", [1, 2]),
            (f"select * from ({jobs} limit 9) s where id + random() > 2 limit 1", [1, 2]),
            (f"with j as ({jobs}) select * from j limit 1", [1]),
            (f"with j as ({jobs}) select exists (select from j)", [1]),
            (f"with j as ({jobs}) select * from j union all select 0 limit 1", [1]),
            (f"with j as ({jobs}) select generate_series(id, 9) from j limit 3", [1]),
            (f"with j as ({jobs}) update lck_taken set n = 1 "
             "where id in (select id from j limit 2)", [1, 2]),
            ("select * from (select id from lck_taken order by id) s limit 1 for update", [1]),
            ("select id from lck_taken order by id fetch first row with ties for update", [1, 2]),
            (f"declare c cursor for select * from ({jobs}) s; fetch 3 from c", [1, 2, 3]),
            (f"select * from ({jobs}) s order by -id limit 1", list(range(1, 51)))):
        run(a, sql)
        equal(locked_ids(watch, "lck_taken"), ids, sql)
        a.rollback()
        run(watch, "select from lck_taken for update")


# ---- rows that move in an index while it is scanned ----

def long_rows(name):
    """Without a primary key they lie together, and take many pages."""
    c = connect()
    c.autocommit = True
    run(c, "drop table if exists %s" % name,
        "create table %s (id int, x int, s text, n int, pad text)" % name,
        "create index on %s (x)" % name, "create index on %s (s)" % name,
        "insert into %s select g, g, lpad(g::text, 600, '0'), 0, "
        "repeat('x', 3000) from generate_series(1, 1000) g" % name)
    return c


def move_ends(c, name):
    """The first row goes to the end, the last one to the beginning."""
    run(c, "update %s set x = 1001 - x, s = lpad((1001 - x)::text, 600, '0') "
        "where x in (1, 1000)" % name)


@claim
def a_row_that_moves_in_an_index_is_read_once():
    other = long_rows("lck_moves")
    values = range(1, 1001)
    for where in ("x > 0", "x in (%s)" % ",".join(map(str, values)),
                  "s in (%s)" % ",".join("'%0600d'" % v for v in values)):
        a = connect()
        q = a.cursor("moving")
        q.execute("select id, pad from lck_moves where " + where)
        rows = q.fetchmany(5)
        move_ends(other, "lck_moves")
        equal(sorted(r[0] for r in rows + q.fetchall()), list(values), where[:9])
        a.close()


@claim
def a_row_that_moves_in_an_index_is_changed_once():
    watch, a, b = long_rows("lck_moved"), connect(), connect()
    move_ends(b, "lck_moved")
    later = Later(a, "update lck_moved set n = n + 1 where x > 0")
    check(later.waits(), "the rows were not locked")
    b.commit()
    equal(later.end(), None)
    a.commit()
    equal(one(watch, "select count(*) from lck_moved where n = 1"), 1000)


main()
