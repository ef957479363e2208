#!/usr/bin/python3
"""A block can read any row in its snapshot, whatever earlier blocks have read."""
import functools
import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from psycopg2.extensions import cursor

from lib import Cluster, main
from claims import check, claim, equal, wait_for

BEGIN = "begin isolation level repeatable read"
LESSONS, TRIALS = 18, 8
kinds = itertools.count()


@functools.cache
def started() -> Cluster:
    cluster = Cluster(nodes=5, gateways=2, groups=1)
    cluster.wait_works()
    cluster.query("create table t (id int primary key, v int)")
    cluster.query("insert into t select g, 0 from generate_series(1, 1000) g")
    cluster.query("select skaidb.split('t', 4)")
    return cluster


def session(gateway: int = 0) -> cursor:
    return started().connect(gateway).cursor()


def value(cur: cursor, sql: str) -> int:
    cur.execute(sql)
    return cur.fetchone()[0]


def write(cur: cursor) -> int:
    return value(cur, "update t set v = v + 1 where id in (1, 900) returning v")


def teach(reader: cursor) -> str:
    """Returns the start of a new kind of block, which has had only one query."""
    start = f"{BEGIN}; select v from t as kind{next(kinds)} where id = 500"
    for _ in range(LESSONS):
        reader.execute(start + "; end")
    return start


def finish(reader: cursor) -> int:
    """The value that the block finds in both rows."""
    found = value(reader, "select v from t where id = 1")
    equal(value(reader, "select sum(v) from t where id > 890"), found, "a scan")
    reader.execute("end")
    return found


@contextmanager
def hot_rows() -> Iterator[list[int]]:
    """Writes through the other gateway. Yields the last acknowledged value."""
    writer = session(1)
    stop, acknowledged = threading.Event(), [write(writer)]

    def load() -> None:
        while not stop.is_set():
            acknowledged[0] = write(writer)

    with ThreadPoolExecutor() as pool:
        loading = pool.submit(load)
        try:
            yield acknowledged
        finally:
            stop.set()
        loading.result()


def around_writes(after: Callable[[], object]) -> None:
    """One write precedes the block, and the other follows its first query."""
    reader, writer = session(), session(1)
    start = teach(reader)
    wanted = write(writer)
    reader.execute(start)
    write(writer)
    after()
    equal(finish(reader), wanted, "the value of the snapshot")


@claim
def a_cursor_follows_its_table_to_an_existing_placement() -> None:
    with Cluster(nodes=3, gateways=1, groups=1) as c:
        c.wait_works()
        c.wait_replicas(3)
        # The older placement adopts the table of the newer one.
        c.query("create table other (id int primary key) with (replication = 2)")
        c.query("create table m (id int primary key, v int) with (replication = 1)")
        c.query("insert into m values (1, 0), (2, 0)")
        reader = c.connect().cursor()
        # The correlation keeps the cursor from reading ahead.
        reader.execute("begin; declare c cursor for select case when g = 5000 then"
                       " (select v from m where id = g - 4999) end"
                       " from generate_series(0, 5000) g; move 1 in c")
        c.query("update m set v = 1")
        c.query("set statement_timeout = '30s'; alter table m set (replication = 2)")
        wait_for(lambda: c.placement("m") == c.placement("other"), 60, "the adoption")
        c.query("update m set v = 2")
        equal(value(reader, "move 4999 in c; fetch c"), 0)


@claim
def a_block_that_reads_on_does_not_fail() -> None:
    reader = session()
    with hot_rows() as acknowledged:
        for _ in range(TRIALS):
            start = teach(reader)
            least = acknowledged[0]
            reader.execute(start)
            most = acknowledged[0] + 1
            found = finish(reader)
            check(least <= found <= most, found, "outside", least, most)
    around_writes(lambda: None)


@claim
def an_insert_from_hot_rows_skips_no_sequence_value() -> None:
    cur = session()
    for kind in "serial", "int generated always as identity":
        cur.execute(f"create table copies (id {kind} primary key, v int)")
        with hot_rows():
            for _ in range(30):
                cur.execute("insert into copies (v) select v from t where id = 500 "
                            "union all select v from t where id in (1, 900)")
        equal(value(cur, "select max(id) from copies"), 90, kind)
        cur.execute("drop table copies")


@claim
def a_snapshot_outlives_a_split() -> None:
    around_writes(lambda: started().query("select skaidb.split('t', 9)"))


@claim
def a_late_export_can_be_imported() -> None:
    reader, importer, writer = session(), session(1), session(1)
    start = teach(reader)
    wanted = write(session())
    snapshot = value(reader, start + "; select pg_export_snapshot()")
    write(writer)
    importer.execute(f"{BEGIN}; set transaction snapshot '{snapshot}'")
    equal((finish(importer), finish(reader)), (wanted, wanted))


if __name__ == "__main__":
    main()
