#!/usr/bin/python3
"""Counts the requests, rounds and log entries of snapshots on five nodes."""
import functools
import http.client
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
import pgwire

NODES, RUNS = 5, 100
BLOCK = "begin isolation level repeatable read"
TABLES = """
create table spread (id int primary key, owner int, cents int default 0);
create index on spread (owner);
insert into spread select g, g / 5 from generate_series(0, 2999) g;
create table parted (id int primary key) partition by range (id);
create table rest partition of parted default;
insert into parted select generate_series(0, 999);
create table pinned (id int primary key) with (nodes = '2');
insert into pinned select generate_series(0, 999)
"""


@functools.cache
def started() -> tuple[Cluster, int]:
    """The cluster, and the HTTP port of its gateway."""
    port = free_ports()
    cluster = Cluster(nodes=NODES, gateways=1, options=("--http-port", str(port)))
    cluster.wait_works()
    for sql in TABLES.split(";") + ["analyze"]:
        cluster.query(sql)
    return cluster, port


def metric(port: int, name: str) -> int:
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as c:
        c.request("GET", "/metrics")
        page = c.getresponse().read().decode()
    return int(page.split(f"\n{name} ")[1].split()[0])


def counter(name: str) -> int:
    return metric(started()[1], f"skaidb_gateway_{name}_total")


def cost(*statements: str) -> tuple[int, int]:
    """The requests and rounds of one run, once the caches are warm. The
    division drops background work. {n} is a new number in each run."""
    cur = started()[0].connect().cursor()
    for n in range(2 * RUNS):
        if n == RUNS:
            requests, rounds = counter("requests"), counter("snapshot_rounds")
        for sql in statements:
            cur.execute(sql.format(n=n))
    return ((counter("requests") - requests) // RUNS,
            (counter("snapshot_rounds") - rounds) // RUNS)


@claim
def a_statement_asks_what_it_reads() -> None:
    equal(cost("select * from spread where owner = {n}"), (NODES, 0), "an index")
    equal(cost("select * from parted where id = {n}"), (1, 0), "a partition")


@claim
def small_statements_take_no_round() -> None:
    started()[0].query("""
        create table log (id int primary key, owner int);
        create function touch(k int) returns int language plpgsql as $$ begin
            update spread set cents = 0 where owner = k and id % 5 = 0
                returning id into k;
            return k; end $$;
        create function first_of(k int) returns int language sql as
            'select id from spread where owner = k'""")
    for sql in ("insert into log select id, owner from spread where id = {n}",
                "update spread set cents = 0 where owner = {n} returning id",
                "delete from log where id between {n} and {n} + 1 returning id",
                "select touch(owner) from spread where id = {n}",
                "select first_of({n})"):
        equal(cost(sql)[1], 0, sql)


@claim
def a_row_limit_takes_a_round_only_to_go_on() -> None:
    c = pgwire.Conn("127.0.0.1", started()[0].port, user="postgres")

    def run(condition: str, *limits: int) -> tuple[int, int]:
        """The rows and the rounds of one run."""
        before = counter("snapshot_rounds")
        for _ in range(RUNS):
            c.send(pgwire.parse("select id from spread where " + condition),
                   pgwire.bind(), *(pgwire.execute(limit=n) for n in limits),
                   pgwire.SYNC)
            rows = pgwire.rows(c.until_ready())
        return len(rows), (counter("snapshot_rounds") - before) // RUNS

    equal(run("owner = 7", 1), (1, 0), "outside a block")
    c.query("begin")
    equal(run("id = 7", 1), (1, 0), "by key")
    equal(run("owner = 7", 50), (5, 0), "below the limit")
    equal(run("owner = 7", 2, 50), (5, 1), "beyond the limit")
    c.close()


@claim
def restarted_changes_apply_once() -> None:
    cluster, one_updater = started()[0], threading.Lock()
    cluster.query("create table copies (id serial primary key, cents int)")

    def work(_: int) -> None:
        cur = cluster.connect().cursor()
        for _ in range(10):
            with one_updater:
                cur.execute("update spread set cents = cents + 1 where owner = 500 "
                            "returning cents, repeat('x', 100000)")
            own, = {row[0] for row in cur}
            equal(cur.rowcount, 5)
            cur.execute("insert into copies (cents) select cents from spread "
                        "where owner = 500 returning cents, repeat('x', 100000)")
            copied, = {row[0] for row in cur}
            check(copied >= own, "a stale copy")

    with ThreadPoolExecutor() as pool:
        list(pool.map(work, range(3)))
    equal(cluster.query("select count(*), max(id), max(cents) from copies"),
          [(150, 150, 30)])


@claim
def a_block_takes_one_round() -> None:
    read = "select cents from spread where id = {n}"
    equal(cost(BLOCK, read, "end"), (NODES + 1, 1), "one query")
    equal(cost(BLOCK, read, read, "end"), (NODES + 2, 1), "two queries")
    pinned = "select * from pinned where id = {n}"
    equal(cost(BLOCK, pinned, "end"), (NODES + 1, 1), "a pinned table")


@claim
def reads_append_no_entries() -> None:
    cluster, port = started()
    cur = cluster.connect().cursor()

    def entries() -> int:
        return sum(metric(port + 1 + i, "skaidb_node_entries_total")
                   for i in range(NODES))

    def appends_none() -> bool:
        before = entries()
        for _ in range(3):
            cur.execute("select * from spread where owner = 1; select pg_sleep(0.25)")
        return entries() == before

    wait_for(appends_none, 60, "reads without log entries")


@claim
def readers_of_hot_rows_do_not_fail() -> None:
    cluster, stop = started()[0], threading.Event()

    def transfer() -> None:
        cur = cluster.connect().cursor()
        for n in itertools.cycle(range(2000, 2004)):
            if stop.is_set():
                return
            cur.execute(f"update spread set cents = cents + 1 where id = {n};"
                        "update spread set cents = cents - 1 where id = 2004")

    def total(*conditions: str) -> int:
        cur.execute(BLOCK)
        cents = 0
        for condition in conditions:
            cur.execute("select sum(cents) from spread where " + condition)
            cents += cur.fetchone()[0]
        cur.execute("end")
        return cents

    cur = cluster.connect().cursor()
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(transfer)
        try:
            cur.execute("set default_transaction_isolation = 'repeatable read'")
            for _ in range(2 * RUNS):
                cur.execute("select sum(cents) from spread where owner = 400")
                equal(cur.fetchone(), (0,), "the sum of one query")
            for _ in range(RUNS):
                equal(total(*(f"id = {n}" for n in range(2000, 2005))), 0,
                      "the sum of five queries")
        finally:
            stop.set()
        writer.result()


if __name__ == "__main__":
    main()
