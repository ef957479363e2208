#!/usr/bin/python3
"""Row changes and sequence draws that a leader evaluates: what they cost, and
how they meet locks, contention, restarts and crashes."""
import threading
import urllib.request

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from sessions import Later

cluster = http_port = None


def before():
    global cluster, http_port
    if cluster is None:
        http_port = free_ports()
        cluster = Cluster(nodes=1, gateways=1,
                          options=("--http-port", str(http_port)))
        cluster.wait_works()


def metric(name):
    url = "http://127.0.0.1:%d/metrics" % (http_port + 1)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(url, timeout=10) as answer:
        lines = answer.read().decode().splitlines()
    return sum(int(float(x.split()[1])) for x in lines
               if x.startswith("skaidb_node_%s_total " % name))


def value(sql):
    return cluster.query(sql)[0][0]


@claim
def changes_by_key_are_evaluated_at_the_leader():
    cluster.query("create table a (k int primary key, n int check (n > 0), "
                  "at timestamptz, twice int generated always as (2 * n) "
                  "stored); create index on a (n)")
    upsert = ("insert into a values (1, 1) on conflict (k) "
              "do update set n = a.n + excluded.n")
    for sql, changes in [
            (upsert, 1), (upsert + " returning twice", 1),
            ("update a set n = n + 1, at = now() where k = 1 and n < 9", 1),
            ("update a set n = 1 + random() where k = 1", 0),
            ("begin; update a set n = 5 where k = 1; commit", 0),
            ("delete from a where k = 1 returning *", 1)]:
        was = metric("row_changes")
        cluster.query(sql)
        equal(metric("row_changes") - was, changes, sql)


@claim
def a_change_waits_for_a_locked_row_but_not_for_an_insert():
    cluster.query("create table b (k int primary key, n int); "
                  "insert into b values (1, 0)")
    holder, other = cluster.connect(), cluster.connect()
    holder.cursor().execute("begin; update b set n = 10 where k = 1; "
                            "insert into b values (2, 0)")
    equal(cluster.query("update b set n = 1 where k = 2 returning n"), [])
    change = Later(other, "update b set n = n + 1 where k = 1 returning n")
    check(change.waits(), "the UPDATE does not wait")
    holder.cursor().execute("commit")
    equal((change.end(), change.rows), (None, [(11,)]))
    holder.close()
    other.close()


@claim
def other_writers_of_a_hot_row_get_their_turn():
    cluster.query("create table c (k int primary key, n int, m int); "
                  "insert into c values (1, 0, 0)")
    others = ["update c set m = m + 1 where k < 2",
              "update c set m = m + 1 from (values (1)) v (k) where c.k = v.k",
              "insert into c values (1, 0, 0), (2, 0, 0) on conflict (k) "
              "do update set m = c.m + 1",
              "begin; update c set m = m + 1 where k = 1; commit"] * 5
    stop, seen = threading.Event(), []

    def increment():
        c = cluster.connect()
        cur = c.cursor()
        while not stop.is_set():
            cur.execute("update c set n = n + 1 where k = 1 returning n")
            seen.append(cur.fetchone()[0])
        c.close()

    was = metric("row_changes_chained")
    threads = [threading.Thread(target=increment) for _ in range(8)]
    for t in threads:
        t.start()
    try:
        wait_for(lambda: metric("row_changes_chained") > was, 30,
                 "changes that share a batch")
        for sql in others:
            cluster.query(sql)
    finally:
        stop.set()
        for t in threads:
            t.join()
    equal(sorted(seen), list(range(1, len(seen) + 1)))
    equal(cluster.query("select n, m from c where k = 1"),
          [(len(seen), len(others))])


@claim
def few_draws_are_logged_and_none_is_skipped():
    cluster.query("create table d (id serial primary key, n int)")
    c = cluster.connect()
    cur = c.cursor()
    was = metric("sequence_reservations")
    for _ in range(100):
        cur.execute("select nextval('d_id_seq')")
    check(metric("sequence_reservations") - was <= 10, "too many entries")
    was = metric("sequence_draws")
    cur.execute("insert into d (n) select generate_series(1, 5000)")
    equal(metric("sequence_draws") - was, 1)
    c.close()
    equal(cluster.query("select min(id), max(id), nextval('d_id_seq') from d"),
          [(101, 5100, 5101)])


@claim
def only_a_crash_leaves_a_gap():
    node = cluster.nodes[0]
    cluster.query("create sequence e")
    equal(value("select nextval('e')"), 1)
    node.terminate()
    node.start()
    cluster.wait_works()
    equal(value("select nextval('e')"), 2)
    node.kill()
    node.start()
    cluster.wait_works()
    last = value("select nextval('e')")
    check(3 <= last <= 35, "the value after a crash is", last)


@claim
def an_idle_sequence_returns_its_values():
    cluster.query("create sequence f")
    equal(value("select nextval('f')"), 1)
    c = cluster.connect()
    cur = c.cursor()
    cur.execute("set consistency one")

    def stored():
        cur.execute("select last_value from f")
        return cur.fetchone()[0]

    wait_for(lambda: stored() == 1, 30, "the exact value in the row")
    c.close()
    equal(value("select nextval('f')"), 2)


main(before)
