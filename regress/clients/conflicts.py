#!/usr/bin/python3
"""What an INSERT waits for when its key or unique value is taken."""
import io
import os
import sys
import threading

from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import claim, equal, main, wait_for  # noqa: E402
from row_waits import (  # noqa: E402
    alone, blocked, fails, refill, run, tags, update)
from sessions import Later, connect, one  # noqa: E402

BY_KEY, BY_TAG = "(1, 0, 7, 1)", "(9, 99, 7, 1)"  # both meet row 1


@claim
def doing_nothing_waits_for_a_writer_of_the_row():
    for partitioned in False, True:
        watch, a = tags("lck_writer", partitioned), connect()
        for row, c, first, then, inserted in (
                (BY_KEY, alone(), "", "delete from lck_writer", 1),
                (BY_KEY, connect(), "select from lck_writer for update", "select", 0),
                (BY_TAG, connect(), "", "update lck_writer set tag = -tag", 1),
                (BY_TAG, alone(), "select from lck_writer for update",
                 "delete from lck_writer", 1),
                (BY_TAG, connect(), "", "update lck_writer set id = -id", 0),
                ("(1, 0, 7, 1), (3, 1, 7, 1)", connect(), "",
                 "delete from lck_writer where id = 3", 1)):
            refill(watch, "lck_writer")
            run(a, f"{first}; {update('lck_writer', 1)}")
            later = blocked(watch, c, f"insert into lck_writer values {row} "
                            "on conflict do nothing returning n")
            run(a, then)
            a.commit()
            equal((later.end(), later.rows), (None, [(7,)] * inserted), row + then)
            c.close()


@claim
def doing_nothing_passes_a_row_that_is_only_locked():
    watch, a = tags("lck_locker"), connect()
    lock = "select from lck_locker for update"
    for held in (lock, "select from lck_locker for no key update",
                 f"{lock}; savepoint s; delete from lck_locker; rollback to s",
                 f"{lock}; {update('lck_locker', 6)}",
                 f"insert into lck_locker values {BY_KEY} on conflict (id) "
                 "do update set n = 1 where false"):
        run(a, held)
        for row in BY_KEY, BY_TAG, f"{BY_KEY}, (2, 0, 7, 0), {BY_TAG}":
            later = Later(watch, f"insert into lck_locker values {row} "
                          "on conflict do nothing returning n")
            equal((later.end(), later.rows), (None, []), held)
        a.rollback()


@claim
def doing_nothing_in_a_snapshot_fails_if_the_writer_commits():
    watch, a, b = tags("lck_snap"), connect(), connect()
    for row in BY_KEY, BY_TAG:
        for end, code in ("commit", "40001"), ("rollback", None):
            run(a, update("lck_snap", 1))
            run(b, "set transaction isolation level repeatable read")
            later = blocked(watch, b, f"insert into lck_snap values {row} "
                            "on conflict do nothing")
            run(a, end)
            equal(later.end() and later.error.pgcode, code, row)
            a.rollback()
            b.rollback()


@claim
def doing_nothing_in_a_snapshot_compares_a_row_only_after_its_writer():
    watch, a, b = tags("lck_late"), connect(), connect()
    for row in BY_KEY, BY_TAG:
        refill(watch, "lck_late")
        run(b, "set transaction isolation level repeatable read",
            "select from lck_late")
        run(watch, update("lck_late", 1))
        run(a, "delete from lck_late where id = 1")
        later = blocked(watch, b, f"insert into lck_late values {row} "
                        "on conflict do nothing returning n")
        a.commit()
        equal((later.end(), later.rows), (None, [(7,)]), row)
        b.rollback()


@claim
def doing_nothing_at_serializable_reads_only_the_key():
    watch, a = tags("lck_ser"), connect()
    for row in BY_KEY, BY_TAG:
        for change, code in ((update("lck_ser", 1), None),
                             ("delete from lck_ser", "40001")):
            if code and os.environ.get("CLIENTS_ORACLE"):
                continue
            refill(watch, "lck_ser")
            run(a, "set transaction isolation level serializable",
                f"insert into lck_ser values {row}, (8, 8, 0, 0) "
                "on conflict do nothing")
            run(watch, change)
            error = Later(a, "commit").end()
            equal(error and error.pgcode, code, row + change)
            a.rollback()


@claim
def a_program_of_0_5_0_does_nothing_beside_an_update_that_keeps_the_key():
    if os.environ.get("CLIENTS_ORACLE"):
        return
    lock, other = "select from lck_old for update", update("lck_old", 1)
    new_id, new_tag = "update lck_old set id = -id", "update lck_old set tag = -tag"
    for partitioned in False, True:
        watch, a = tags("lck_old", partitioned), connect()
        b = alone("skaidb.compatibility_level = 11")
        for begin in "", "begin;", "begin isolation level repeatable read;":
            insert = (begin + "insert into lck_old values %s "
                      "on conflict do nothing returning n")
            for held, row in ((other, BY_KEY), (other, BY_TAG), (lock, BY_KEY),
                              (other, f"{BY_KEY}, (2, 0, 7, 0), {BY_TAG}"),
                              (f"{lock}; {other}", BY_TAG),
                              (f"{lock}; {other}", "(1, 99, 7, 1)")):
                run(a, held)
                later = Later(b, insert % row)
                equal((later.end(), later.rows), (None, []), held + row)
                a.commit()
                run(b, "commit")
            for held, row in ((new_id, BY_KEY), (new_tag, BY_TAG),
                              ("delete from lck_old", BY_TAG)):
                run(a, held)
                later = blocked(watch, b, insert % row)
                a.commit()
                equal((later.end(), later.rows), (None, [(7,)]), held + row)
                run(b, "commit")
                refill(watch, "lck_old")
        run(a, other)
        fails(b, f"insert into lck_old values {BY_TAG}", errors.UniqueViolation)
        a.rollback()


@claim
def a_duplicate_value_waits_for_a_writer_of_its_row():
    # Under the last two, PostgreSQL deadlocks if the writer changes the primary key.
    for kind, keep in (("unique (tag)", "update lck_dup set id = -1 where id = 1"),
                       ("unique (tag) deferrable", "select"),
                       ("exclude (tag with =)", "select")):
        watch, a = alone(), connect()
        run(watch, "drop table if exists lck_dup", "create table lck_dup "
            f"(id int primary key, tag int, n int, odd int, {kind})")
        insert = f"insert into lck_dup values {BY_TAG}"
        for sql in (insert, f"insert into lck_dup values (8, 8, 0, 0), {BY_TAG}",
                    insert + " on conflict (id) do nothing",
                    insert + " on conflict (id) do update set n = 1",
                    "update lck_dup set tag = 99 where id = 2"):
            for c in alone(), connect():
                for then, frees in (("delete from lck_dup where id = 1", True),
                                    (keep, False)):
                    refill(watch, "lck_dup")
                    run(a, update("lck_dup", 1))
                    later = blocked(watch, c, sql)
                    run(a, then)
                    a.commit()
                    error = later.end()
                    equal(error and error.pgcode[:2], None if frees else "23",
                          f"{kind}; {sql}; {then}")
                    c.rollback()
                run(a, "select from lck_dup where tag = 99 for update")
                fails(c, sql, errors.IntegrityError)
                a.rollback()
                c.close()


@claim
def a_copy_goes_on_when_the_awaited_writer_frees_its_value():
    watch, a, b = tags("lck_load"), connect(), alone()
    pid, rows = one(b, "select pg_backend_pid()"), range(100, 5100)
    data = io.StringIO("".join(f"{i}\t{i}\t0\t0\n" for i in rows) + "9\t99\t0\t0\n")
    run(a, update("lck_load", 1))
    load = threading.Thread(target=b.cursor().copy_from, args=(data, "lck_load"))
    load.start()
    wait_for(lambda: one(watch, f"select pg_blocking_pids({pid})"), 20, "the wait")
    run(a, "delete from lck_load where id = 1")
    a.commit()
    load.join()
    equal(one(watch, "select count(*) from lck_load"), len(rows) + 6)


@claim
def an_insert_goes_on_when_the_awaited_write_is_undone():
    watch, a = tags("lck_undone"), connect()
    for undo in "rollback to s", "select 1 / 0":
        for row in BY_KEY, BY_TAG:
            for conflict, code in ("", "23505"), (" on conflict do nothing", None):
                run(a, "select from lck_undone for update", "savepoint s",
                    update("lck_undone", 1))
                b = alone("statement_timeout = '2s'")
                later = blocked(watch, b,
                                f"insert into lck_undone values {row}{conflict}")
                Later(a, undo).end()
                equal(later.end() and later.error.pgcode, code, undo + row)
                a.rollback()
                b.close()


@claim
def doing_nothing_awaits_no_row_after_a_duplicate_by_another_key():
    watch, a, b = tags("lck_stop"), connect(), connect()
    insert = "insert into lck_stop values %s on conflict (id) do nothing returning id"
    run(a, update("lck_stop", 2), "insert into lck_stop values (20, 20, 0, 0)")
    for row in "(2, 2, 0, 0)", "(20, 21, 0, 0)", "(21, 98, 0, 0)":
        fails(b, insert % f"{BY_TAG}, {row}", errors.UniqueViolation)
        b.rollback()
    # The second row is skipped for the first one, so its value does not matter.
    rows = f"(9, 9, 0, 0), {BY_TAG}, (2, 2, 0, 0), (10, 10, 0, 0)"
    later = blocked(watch, b, insert % rows)
    a.rollback()
    equal((later.end(), later.rows), (None, [(9,), (10,)]))
    b.rollback()


@claim
def an_insert_awaits_no_row_after_a_duplicate():
    for partitioned in False, True:
        watch, a = tags("lck_early", partitioned), connect()
        upsert = f" on conflict (id{', odd' * partitioned}) do update set n = 1"
        run(a, update("lck_early", 3))
        for c, rows in ((connect(), "(7, 7, 0, 1), (2, 0, 0, 0), (3, 0, 0, 1)"),
                        (alone(), "(1, 0, 0, 1), (8, 8, 0, 0), (3, 3, 0, 1)"),
                        (connect(), f"{BY_TAG}, (3, 0, 0, 1){upsert}"),
                        (connect(), f"(2, 0, 0, 0), {BY_TAG}, (11, 97, 0, 1){upsert}"),
                        (alone(), f"{BY_TAG}, (3, 0, 0, 1){upsert} where true")):
            fails(c, "insert into lck_early values " + rows, errors.UniqueViolation)
            c.close()
        a.rollback()
        watch.close()


@claim
def an_insert_awaits_no_row_after_a_duplicate_of_its_own_transaction():
    watch, a, b = tags("lck_own"), connect(), connect()
    run(a, update("lck_own", 2))
    for rows in ("(9, 8, 0), (2, 2, 0)",
                 "(8, 9, 0), (2, 2, 0) on conflict (id) do nothing"):
        run(b, "insert into lck_own values (9, 9, 0)")
        fails(b, "insert into lck_own values " + rows, errors.UniqueViolation)
        b.rollback()
    a.rollback()
    watch.close()


@claim
def a_row_that_an_insert_has_waited_for_does_not_stay_locked():
    for partitioned in False, True:
        watch, a, b = tags("lck_raced", partitioned), connect(), connect()
        run(a, "insert into lck_raced values (7, 7, 0, 1)")
        later = blocked(watch, b, "insert into lck_raced values (8, 8, 0, 0), "
                        "(7, 7, 0, 1), (9, 9, 0, 1) "
                        "on conflict do nothing returning id")
        a.commit()
        equal((later.end(), later.rows), (None, [(8,), (9,)]))
        equal(Later(watch, "delete from lck_raced where id = 7").end(), None)
        b.close()


@claim
def an_upsert_waits_for_another_key_without_holding_later_rows():
    for partitioned in False, True:
        watch, a, b = tags("lck_other", partitioned), connect(), connect()
        run(a, update("lck_other", 1))
        later = blocked(watch, b, f"insert into lck_other values {BY_TAG}, "
                        "(8, 8, 0, 0), (2, 2, 0, 0) on conflict "
                        f"(id{', odd' * partitioned}) do update set n = 7 returning id")
        equal(Later(a, "insert into lck_other values (8, 8, 0, 0); "
                    "delete from lck_other where id < 3").end(), None)
        a.commit()
        equal((later.end(), later.rows), (None, [(9,), (8,), (2,)]))
        b.commit()


@claim
def an_upsert_that_waits_changes_each_row_once():
    watch, a = tags("lck_once"), connect()
    upsert = ("insert into lck_once select g, -g, 0, 0 from unnest(array%s) g on "
              "conflict (id) do update set n = lck_once.n + 1 where true returning id")
    for b in connect(), alone():
        for ids, code in ([1, 9, 3, 8, 5, 2], None), ([1, 3, 1], "21000"):
            refill(watch, "lck_once")
            run(a, update("lck_once", 3))
            later = blocked(watch, b, upsert % ids)
            a.commit()
            equal(later.end() and later.error.pgcode, code)
            b.commit()
            equal(later.rows, None if code else [(i,) for i in ids])
            equal(one(watch, "select sum(n) from lck_once"), 1 if code else 5)


@claim
def an_upsert_waits_for_a_row_without_holding_its_unique_value():
    watch, a, b = tags("lck_value"), connect(), connect()
    run(a, update("lck_value", 2))
    later = blocked(watch, b, f"insert into lck_value values {BY_TAG}, (8, 98, 7, 0) "
                    "on conflict (tag) do update set n = 8 returning id, n")
    equal(Later(a, "delete from lck_value where id = 2").end(), None)
    a.commit()
    equal((later.end(), later.rows), (None, [(1, 8), (8, 7)]))
    b.commit()


@claim
def an_upsert_waits_for_a_table_lock_without_holding_its_unique_value():
    watch, a = tags("lck_table"), connect()
    run(watch, "drop sequence if exists lck_ids", "create sequence lck_ids start 100",
        "alter table lck_table alter id set default nextval('lck_ids')")
    for mode in "share", "access exclusive":
        for b in connect(), alone():
            for row in "values (9, 9, 7)", "(tag, n) values (9, 7)":
                run(a, f"lock lck_table in {mode} mode")
                later = blocked(watch, b, f"insert into lck_table {row} on conflict "
                                "(tag) do update set n = 8 where true returning id")
                run(a, "insert into lck_table values (8, 9, 0)")
                a.commit()
                equal((later.end(), later.rows), (None, [(8,)]), mode + row)
                b.commit()
                refill(watch, "lck_table")
    run(watch, "drop table lck_table")


main()
