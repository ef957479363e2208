#!/usr/bin/python3
"""Uncommitted schema changes as other connections meet them."""
import io
import os
import sys
import threading

from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main, wait_for  # noqa: E402
from sessions import Later, connect, one, table  # noqa: E402


def run(c, *statements):
    for sql in statements:
        c.cursor().execute(sql)


def error_of(c, sql):
    return type(Later(c, sql).end())


def block(*statements):
    c = connect()
    run(c, *statements)
    return c


@claim
def other_connections_see_nothing_before_commit():
    other = table("mig_old")
    run(other, "drop table if exists mig_new", "drop type if exists mig_kind")
    a = block("create table mig_new (id int)", "insert into mig_new values (1)",
              "create type mig_kind as enum ('a')")
    equal(error_of(other, "table mig_new"), errors.UndefinedTable)
    equal(error_of(other, "select 'a'::mig_kind"), errors.UndefinedObject)
    equal(one(other, "select count(*) from pg_class where relname = 'mig_new'"), 0)
    a.commit()
    equal(one(other, "select id || 'a'::mig_kind::text from mig_new"), "1a")


@claim
def a_writer_waits_and_then_meets_the_new_definition():
    for end, error in ("commit", errors.CheckViolation), ("rollback", type(None)):
        for autocommit in True, False:
            writer = table("mig_held")
            writer.autocommit = autocommit
            a = block("alter table mig_held add check (id < 50) not valid")
            insert = Later(writer, "insert into mig_held values (50, 0)")
            check(insert.waits(), "the writer did not wait")
            run(a, "update mig_held set n = 1")
            getattr(a, end)()
            equal(type(insert.end()), error)
            writer.close()


@claim
def a_delete_waits_for_a_dropped_foreign_key_and_does_not_cascade():
    run(connect(), "drop table if exists mig_child", "commit")
    other = table("mig_parent")
    run(other, "create table mig_child (p int references mig_parent on delete cascade)",
        "insert into mig_child values (1)")
    a = block("alter table mig_child drop constraint mig_child_p_fkey")
    delete = Later(other, "delete from mig_parent where id = 1")
    check(delete.waits(), "the delete did not wait")
    a.commit()
    equal(delete.end(), None)
    equal(one(other, "select count(*) from mig_child"), 1)


@claim
def drop_index_lets_an_open_writer_commit_first():
    other = table("mig_unique")
    run(other, "create unique index mig_unique_n on mig_unique (n, id)")
    writer = block("update mig_unique set n = 7 where id = 1")
    drop = Later(other, "drop index mig_unique_n")
    check(drop.waits(), "the drop did not wait")
    writer.commit()
    equal(drop.end(), None)


@claim
def a_change_lets_an_open_writer_commit_first():
    other = table("mig_busy")
    writer = block("update mig_busy set n = 7 where id = 1")
    alter = Later(other, "alter table mig_busy add column extra int default 1")
    check(alter.waits(), "the change did not wait")
    writer.commit()
    equal(alter.end(), None)
    equal(one(other, "select n + extra from mig_busy where id = 1"), 8)


@claim
def a_change_outwaits_an_idle_writer_while_other_ddl_goes_on():
    if os.environ.get("CLIENTS_ORACLE"):
        return
    other, busy = table("mig_idle"), table("mig_noise")
    writer = block("update mig_idle set n = 1")
    run(other, "set skaidb.ddl_wait = 200")
    drop = Later(other, "drop table mig_idle")

    def done():
        run(busy, "comment on table mig_noise is 'changed'")
        return not drop.thread.is_alive()

    wait_for(done, 20, "DROP TABLE ends")
    equal(drop.end(), None)
    check(Later(writer, "commit").end(), "rows of a dropped table were committed")


@claim
def a_foreign_key_that_is_being_dropped_holds_its_parent():
    other = connect()
    other.autocommit = True
    run(other, "drop table if exists mig_child")
    table("mig_parent")
    run(other, "create table mig_child (id int constraint k references mig_parent "
               "on delete cascade)", "insert into mig_child values (1)")
    a = block("alter table mig_child drop constraint k")
    delete = Later(other, "delete from mig_parent where id = 1")
    check(delete.waits(), "the parent was not held")
    a.commit()
    equal(delete.end(), None)
    equal(one(other, "select count(*) from mig_child"), 1)


@claim
def copy_waits_too():
    other = table("mig_copy")
    a = block("create index on mig_copy (n)")
    copy = threading.Thread(target=other.cursor().copy_expert, args=(
        "copy mig_copy from stdin", io.StringIO("9\t9\n")))
    copy.start()
    copy.join(0.3)
    check(copy.is_alive(), "COPY did not wait")
    a.commit()
    copy.join()
    equal(one(other, "select id from mig_copy where n = 9"), 9)


@claim
def a_name_goes_to_the_first_transaction_that_commits():
    other = table("mig_name")
    for end, fails in ("rollback", False), ("commit", True):
        run(other, "drop table if exists mig_name")
        a = block("create table mig_name (a int)")
        second = Later(other, "create table mig_name (b int)")
        check(second.waits(), "the name was not held")
        getattr(a, end)()
        equal(second.end() is not None, fails)


@claim
def what_an_uncommitted_object_needs_is_not_dropped():
    other = table("mig_base")
    a = block("create view mig_view as select n from mig_base")
    drop = Later(other, "drop table mig_base")
    check(drop.waits(), "the table was not held")
    a.commit()
    equal(type(drop.end()), errors.DependentObjectsStillExist)
    run(other, "drop view mig_view")


@claim
def unrelated_migrations_do_not_wait_for_each_other():
    other = table("mig_left")
    table("mig_right")
    a = block("create index on mig_left (n)", "create table mig_a (k serial)")
    b = block("create index on mig_right (n)", "create table mig_b (k serial)")
    b.commit()
    a.rollback()
    run(other, "drop table mig_b", "create table mig_a (k int)", "drop table mig_a")


@claim
def migrations_that_wait_for_each_other_are_a_deadlock():
    a, b = block("create table mig_x (k int)"), block("create table mig_y (k int)")
    first = Later(a, "create table mig_y (k int)")
    second = Later(b, "create table mig_x (k int)")
    equal({type(first.end()), type(second.end())},
          {errors.DeadlockDetected, type(None)})
    a.rollback()
    b.rollback()


@claim
def lock_timeout_ends_the_wait():
    other = table("mig_timeout")
    a = block("drop table mig_timeout")
    run(other, "set lock_timeout = 50")
    equal(error_of(other, "delete from mig_timeout"), errors.LockNotAvailable)
    equal(error_of(other, "drop table mig_timeout"), errors.LockNotAvailable)
    a.rollback()


@claim
def a_closed_connection_leaves_nothing():
    other = table("mig_closed")
    block("delete from mig_closed where id = 1", "drop table mig_closed",
          "create table mig_closed (other text)").close()
    run(other, "update mig_closed set n = 1")
    equal(one(other, "select sum(n) from mig_closed"), 4)


main()
