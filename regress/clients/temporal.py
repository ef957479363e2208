#!/usr/bin/python3
"""Foreign keys with PERIOD, and other features of 18, beside other transactions."""
import os
import random
import sys
import threading

import psycopg2

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main  # noqa: E402
from sessions import Later, connect, one  # noqa: E402

ORPHANS = ("select count(*) from child c where not coalesce(span <@ "
           "(select range_agg(span) from parent p where p.id = c.id), false)")


def session(*statements):
    c = psycopg2.connect(dbname="temporal")
    c.autocommit = True
    for sql in statements:
        c.cursor().execute(sql)
    return c


def tables():
    admin = connect()
    admin.autocommit = True
    for sql in ("drop database if exists temporal with (force)",
                "create database temporal",
                "alter database temporal set skaidb.postgres_version = 18"):
        admin.cursor().execute(sql)
    return session(
        "create extension btree_gist",
        "create table parent (id int, span int4range, n int default 0,"
        " primary key (id, span without overlaps))",
        "create table child (id int, span int4range,"
        " foreign key (id, period span) references parent)",
        "insert into parent values (1, '[0,10)'), (1, '[10,20)')")


def after(first, sql):
    """Returns the SQLSTATE that `sql` gets once it has waited for `first`."""
    holder = session("begin", first)
    later = Later(session(), sql)
    check(later.waits(), "did not wait:", sql, later.error)
    holder.cursor().execute("commit")
    return getattr(later.end(), "pgcode", None)


@claim
def a_child_and_its_parents_wait_for_each_other():
    c = tables()
    child = "insert into child values (1, '[5,15)')"
    resize = "update parent set span = '[10,%d)' where lower(span) = 10"
    equal(after(resize % 12, child), "23503")
    c.cursor().execute(resize % 20)
    equal(after(resize % 16, child), None)
    c.cursor().execute("delete from child")
    equal(after(child, resize % 15), None)
    c.cursor().execute("delete from child")
    equal(after(child, resize % 14), "23503")
    equal(after("delete from child", "delete from parent"), None)


@claim
def row_locks_of_a_parent_meet_its_children_and_its_key():
    tables()
    child = "insert into child values (1, '[1,2)')"
    lock = "select from parent where span @> 1 for "
    equal(after(lock + "update", child), None)
    equal(after(child, lock + "update"), None)
    equal(after(lock + "key share", "update parent set span = '[0,9)' where span @> 1"),
          None)
    holder = session("begin", "update parent set n = 1", lock + "no key update")
    session("set lock_timeout = '5s'", child)
    holder.close()


@claim
def validating_a_not_null_passes_writers():
    c = tables()
    c.cursor().execute("alter table parent add constraint filled not null n not valid")
    writer = session("begin", "update parent set n = 1 where span @> 1")
    validator = session("set lock_timeout = '5s'", "begin",
                        "alter table parent validate constraint filled")
    session("set lock_timeout = '5s'", "update parent set n = 2 where span @> 11")
    validator.cursor().execute("commit")
    writer.cursor().execute("commit")
    equal(one(c, "select convalidated from pg_constraint where conname = 'filled'"),
          True)
    equal(one(c, "select sum(n) from parent"), 3)
    equal(Later(session(), "update parent set n = null").end().pgcode, "23502")


@claim
def old_is_the_version_that_a_waiting_statement_replaces():
    c = tables()
    c.cursor().execute("create table seen (was int, now int)")
    add = "update parent set n = n + 1 where lower(span) = 0"
    equal(after(add, f"with u as ({add} returning old.n, new.n) "
                     "insert into seen table u"), None)
    equal(one(c, "select array[was, now] from seen"), [1, 2])


def random_change(rng):
    key, lower = rng.randrange(2), rng.randrange(8)
    span = f"int4range({lower}, {lower + rng.randrange(1, 4)})"
    where = f"where id = {key} and span @> {lower}"
    return rng.choice((
        f"insert into parent values ({key}, {span})",
        f"insert into parent values ({key}, {span})",
        f"insert into child values ({key}, {span})",
        f"update parent set span = {span} {where}",
        f"update child set span = {span} {where}",
        f"delete from parent {where}",
        f"delete from child where id = {key}"))


def change_at_random(seed, outcomes):
    rng, c = random.Random(seed), session("set deadlock_timeout = '20ms'")
    for _ in range(150):
        level = rng.choice((None, "read committed", "repeatable read"))
        try:
            if level:
                c.cursor().execute("begin isolation level " + level)
                c.cursor().execute(random_change(rng))
            c.cursor().execute(random_change(rng))
            c.cursor().execute("commit")
            outcomes.add("orphans" if one(c, ORPHANS) else "committed")
        except psycopg2.Error as e:
            outcomes.add(e.pgcode)
            c.cursor().execute("rollback")


@claim
def concurrent_changes_leave_no_instant_uncovered():
    c, outcomes = tables(), set()
    threads = [threading.Thread(target=change_at_random, args=(seed, outcomes))
               for seed in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    equal(outcomes - {"23P01", "40001", "40P01"}, {"committed", "23503"})
    equal(one(c, ORPHANS), 0)


main()
