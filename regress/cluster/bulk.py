#!/usr/bin/python3
"""Write sets of many slices are atomic, and need little memory."""
import threading
import time

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal

ROWS = 60_000  # with PAD, five slices
PAD = "repeat('x', 250)"
MB = 1024

cluster = None


def before():
    global cluster
    if cluster:
        return
    cluster = Cluster(nodes=1, gateways=1)
    gateway = cluster.gateways[0]
    gateway.terminate()
    gateway.start("--session-memory-max=32MB", "--insert-batch=1MB")
    cluster.wait_works()


def failure(sql):
    try:
        cluster.query(sql)
    except psycopg2.Error as e:
        return e.pgcode, e.diag.message_detail
    return None


def load(table, rows=ROWS):
    return f"insert into {table} select g, g, {PAD} from generate_series(1, {rows}) g"


@claim
def a_late_duplicate_undoes_the_whole_load():
    cluster.query("create table late (id int primary key, u int unique, t text)")
    cluster.query("insert into late values (59000, 0), (-1, 58000)")
    equal(failure(load("late")), ("23505", "Key (u)=(58000) already exists."))
    equal(cluster.query("select count(*) from late"), [(2,)])
    cluster.query("delete from late")
    cluster.query(load("late"))
    equal(cluster.query("select count(*), max(u) from late"), [(ROWS, ROWS)])


@claim
def rows_take_each_others_keys_up_to_half_of_the_session_memory():
    cluster.query("create table shifted (id int primary key, t text)")
    cluster.query("insert into shifted select g, 'x' from generate_series(1, 15000) g")
    equal(failure("update shifted set id = id + 1"), None)
    equal(cluster.query("select count(*), min(id) from shifted"), [(15000, 2)])


@claim
def a_savepoint_takes_back_rows_on_disk():
    cluster.query("create table saved (id int primary key, u int, t text)")
    cluster.query("create index on saved (u)")
    c = cluster.connect()
    c.autocommit = False
    cur = c.cursor()
    cur.execute(load("saved"))
    cur.execute("savepoint a; update saved set u = -u")
    cur.execute("select id from saved where u = -777")
    equal(cur.fetchall(), [(777,)])
    cur.execute("rollback to a; select id from saved where u in (-777, 778)")
    equal(cur.fetchall(), [(778,)])
    c.commit()
    equal(cluster.query("select count(*), min(u) from saved"), [(ROWS, 1)])


@claim
def a_child_waits_for_a_bulk_delete_of_its_parent():
    cluster.query("create table parent (id int primary key, u int, t text)")
    cluster.query("create table child (id int primary key, up int references parent)")
    cluster.query("create index on child (up)")
    cluster.query(load("parent"))
    c = cluster.connect()
    c.autocommit = False
    c.cursor().execute("delete from parent")
    # This row's lock is escalated.
    try:
        cluster.connect().cursor().execute(
            "set lock_timeout = 100; insert into child values (1, 55000)")
        check(False, "the parent is not locked")
    except psycopg2.Error as e:
        equal(e.pgcode, "55P03")
    c.commit()
    equal(cluster.query("select count(*) from parent"), [(0,)])


@claim
def an_old_snapshot_outlives_bulk_changes():
    cluster.query("create table aged (id int primary key, u int, t text)")
    cluster.query("insert into aged select g, g from generate_series(1, 9000) g")
    cluster.query("create unique index on aged (u)")
    totals = ("select count(*), sum(u), (select count(*) from aged"
              " where u between 11 and 20) from aged")
    old = cluster.connect().cursor()
    old.execute("begin isolation level repeatable read; " + totals)
    cluster.query("delete from aged where mod(id, 3) > 0")
    cluster.query("update aged set u = -u")
    equal(cluster.query(totals), [(3000, -3 * 1500 * 3001, 0)])
    equal(failure("insert into aged values (1, 1), (2, -9000)"),
          ("23505", "Key (u)=(-9000) already exists."))
    old.execute(totals)
    equal(old.fetchall(), [(9000, 4500 * 9001, 10)])
    old.connection.close()


@claim
def statements_write_more_than_the_session_may_hold():
    rows = 2 * ROWS
    cluster.query("create table big (id int primary key, u int, t text)")
    cluster.query(load("big", rows))
    cluster.query("update big set u = u + 1")
    cluster.query(f"insert into big select id + {rows}, u, t from big")
    cluster.query("update big set id = -id where id <= %s", (rows,))
    equal(cluster.query("select count(*), min(id), min(u) from big"),
          [(2 * rows, -rows, 2)])
    cluster.query(load("big", rows) + " on conflict (id) do update set u = 0")
    cluster.query("create table leaf (id int primary key, up int references big)")
    cluster.query("create index on leaf (up)")
    cluster.query("insert into leaf select id, id from big where id < 0")
    cluster.query("delete from big where id > 0")
    equal(cluster.query("select count(*) from big"), [(rows,)])
    check(cluster.gateways[0].status_kb("RssAnon") < 96 * MB, "it is in memory")


@claim
def a_cancel_at_any_moment_of_a_large_update_gives_57014():
    c = cluster.connect()
    cur = c.cursor()
    cur.execute("create table cancelled as select g k, 0 n, " + PAD +
                " from generate_series(1, 8000) g")
    begun = time.monotonic()
    cur.execute("update cancelled set n = n + 1")
    seconds, done, unknown, tries = time.monotonic() - begun, 1, 0, 20
    for i in range(tries):
        c = cluster.connect()
        timer = threading.Timer(seconds * i / tries, c.cancel)
        timer.start()
        try:
            c.cursor().execute("update cancelled set n = n + 1")
            done += 1
        except psycopg2.Error as e:
            # A node that stalls during the commit leaves the outcome unknown.
            check(e.pgcode in ("57014", "40003"), f"{e.pgcode}: {e}")
            unknown += e.pgcode == "40003"
        timer.join()
        c.close()
    [(low, high)] = cluster.query("select min(n), max(n) from cancelled")
    check(done <= low == high <= done + unknown, f"{low} to {high} after {done}")


main(before)
