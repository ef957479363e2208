#!/usr/bin/python3
"""Blocks that read more than their gateway has learned to expect."""
import functools
import itertools
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from psycopg2.errors import SerializationFailure
from psycopg2.extensions import cursor

from lib import Cluster, main
from claims import check, claim, equal

BEGIN = "begin isolation level repeatable read"
LESSONS, TRIALS = 18, 15
# A deferred round looks back for half a second.
FORGET_OTHER_GATEWAY = "select pg_sleep(0.8)"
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


def teach(reader: cursor, begin: str = BEGIN) -> str:
    """Returns the start of a new kind of block, which has had only one query."""
    start = f"{begin}; select v from t as kind{next(kinds)} where id = 500"
    for _ in range(LESSONS):
        reader.execute(start + "; end")
    return start


def finish(reader: cursor) -> int | None:
    """The value that the block finds in both rows, or None after 40001."""
    try:
        found = value(reader, "select v from t where id = 1")
        equal(value(reader, "select sum(v) from t where id > 890"), found, "a scan")
        return found
    except SerializationFailure:
        return None
    finally:
        reader.execute("rollback")


def failures_under_load(gateway: int, begin: str = BEGIN) -> int:
    """Only the first block of a kind that reads on may fail."""
    reader, other, writer = session(), session(), session(gateway)
    stop, acknowledged, failures = threading.Event(), [write(writer)], 0

    def load() -> None:
        while not stop.is_set():
            acknowledged[0] = write(writer)

    def succeeds(cur: cursor, start: str) -> bool:
        least = acknowledged[0]
        cur.execute(start)
        most = acknowledged[0] + 1
        found = finish(cur)
        check(found is None or least <= found <= most, found, "outside", least, most)
        return found is not None

    reader.execute(FORGET_OTHER_GATEWAY)
    with ThreadPoolExecutor() as pool:
        loading = pool.submit(load)
        try:
            for _ in range(TRIALS):
                start = teach(reader, begin)
                failures += not succeeds(reader, start)
                check(succeeds(other, start) and succeeds(reader, start), "a retry")
        finally:
            stop.set()
        loading.result()
    return failures


def around_writes(gateway: int, before: str, after: Callable[[], object]) -> None:
    """One write precedes the block. The other follows its statement `before`."""
    reader, writer = session(), session(gateway)
    start = teach(reader)
    wanted = write(session())
    reader.execute(f"{start}; {before}")
    write(writer)
    after()
    equal(finish(reader), wanted, "the value of the snapshot")


@claim
def one_gateway_leaves_no_doubt() -> None:
    # Even a gateway without clients has background work.
    started().gateways[1].terminate()
    try:
        equal(failures_under_load(0), 0, "blocks that failed")
        for _ in range(TRIALS):
            around_writes(0, "", lambda: None)
    finally:
        started().gateways[1].start()
        started().wait_works()


@claim
def two_gateways_give_right_values() -> None:
    print(f"# {failures_under_load(1)} of {TRIALS} first blocks failed on a hot row")


@claim
def declared_blocks_never_fail() -> None:
    for mode in "read only", "deferrable":
        equal(failures_under_load(1, f"{BEGIN} {mode}"), 0, mode)


@claim
def doubt_does_not_grow_with_age() -> None:
    around_writes(1, "select pg_sleep(0.5)",
                  lambda: started().query("select pg_sleep(7)"))


@claim
def doubt_does_not_grow_with_transfers() -> None:
    around_writes(1, "select pg_sleep(0.5)",
                  lambda: started().query("select skaidb.split('t', 9)"))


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
