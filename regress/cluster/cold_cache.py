#!/usr/bin/python3
"""On a slow disk, the page reads of leaders and followers overlap, and a cache miss
delays no other key (doc/internals/prefetch.md)."""
import os
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from unittest.mock import patch

from lib import Cluster, Process, main
from claims import check, claim, equal, wait_for
from preload import preload

DELAY_MS, ACTIVE, PEAK = range(3)  # the counters of slow_reads.c
SLOW_MS, FOREVER = 150, 1 << 40
ROWS, APART = 2400, 120  # rows that far apart never share a page
SCATTERED = range(APART // 2, ROWS, APART)
OVERLAP = 6
# A node with such a disk would otherwise give up its groups.
os.environ["SKAIDB_STORAGE_DELAY_LIMIT"] = "0"
# Cleanups would read pages of their own.
os.environ["SKAIDB_STORAGE_SWEEP_INTERVAL"] = "1h"


def label(number: object) -> str:
    """Long and unlike its neighbors, so that few entries fill a page."""
    return f"lpad(({number})::text, 5, '0') || repeat(md5(({number})::text), 12)"


def insert(table: str, numbers: Sequence[int]) -> str:
    """The rows go to the table's end, and their labels among the old ones."""
    return f"insert into {table} values " + ", ".join(
        f"({ROWS + n}, -1, {label(n)} || '+')" for n in numbers)


class ColdCluster(Cluster):
    """Each table serves one check, which finds none of its pages cached."""

    def __init__(self, nodes: int, *tables: str) -> None:
        super().__init__(nodes=nodes, gateways=1, groups=1, sharding="range")
        self.wait_voters(nodes)
        for t in tables:
            self.query(f"create table {t} (k int primary key, kind int, label text)")
            self.query(f"create index on {t} (kind)")
            self.query(f"create index on {t} (label)")
            self.query(f"insert into {t} select g, g % {APART}, {label('g')} "
                       f"from generate_series(0, {ROWS - 1}) g")
            self.query(f"analyze {t}")
        self.disks = {n: preload(n, "slow_reads", "SKAIDB_SLOW_READS", 3)
                      for n in self.nodes}
        self.await_replicas(tables[-1])
        for node in self.nodes:
            node.terminate()
        for node in self.nodes:
            node.start()
        self.wait_works()

    def await_replicas(self, table: str) -> None:
        self.query(f"set consistency all; select from {table} where k = 0")

    @contextmanager
    def overlapping(self, what: str, *nodes: Process) -> Iterator[None]:
        disks = [self.disks[n] for n in nodes or self.nodes]
        for disk in disks:
            disk[DELAY_MS], disk[PEAK] = SLOW_MS, 0
        yield
        wait_for(lambda: all(d[PEAK] >= OVERLAP for d in disks), 30,
                 f"the reads of {what} overlap")
        for disk in disks:
            disk[DELAY_MS] = 0
        wait_for(lambda: not any(d[ACTIVE] for d in disks), 30, "the reads end")


@claim
def a_query_reads_many_pages_at_once() -> None:
    keys = ", ".join(map(str, SCATTERED))
    queries = {"by_index": (f"where kind = {SCATTERED[0]}", SCATTERED),
               "in_order": ("order by kind limit 20", range(0, ROWS, APART)),
               "by_keys": (f"where k in ({keys})", SCATTERED),
               "forwards": ("", range(ROWS)),
               "backwards": ("order by k desc", range(ROWS))}
    with ColdCluster(1, *queries) as c:
        for table, (clauses, expected) in queries.items():
            with c.overlapping(table):
                rows = c.query(f"select * from {table} {clauses}")
            equal(sorted(row[0] for row in rows), list(expected), table)


@claim
def every_replica_overlaps_the_reads_of_writes() -> None:
    with ColdCluster(3, "single", "bulk", "missed") as c:
        with c.overlapping("inserts"), ThreadPoolExecutor(len(SCATTERED)) as pool:
            list(pool.map(c.query, [insert("single", [n]) for n in SCATTERED]))
        c.await_replicas("single")
        with c.overlapping("a bulk insert"):
            c.query(insert("bulk", range(0, ROWS, 12)))
        c.await_replicas("bulk")
        leader = c.leader("select * from missed where k = 0")
        follower = next(n for n in c.nodes if n is not leader)
        follower.pause()
        for n in SCATTERED:
            c.query(f"delete from missed where k = {n}")
        with c.overlapping("a catch-up", follower):
            follower.resume()
        c.same_copies(["single", "bulk", "missed"], times=1)


@claim
def a_cache_with_room_takes_pages_instead_of_buffering_entries() -> None:
    with patch.dict(os.environ, SKAIDB_STORAGE_CACHE="1GB"), ColdCluster(1, "t") as c:
        for n in SCATTERED[:10]:
            c.query(insert("t", [n]))
        with c.overlapping("inserts"), ThreadPoolExecutor(len(SCATTERED)) as pool:
            list(pool.map(c.query, [insert("t", [n]) for n in SCATTERED[10:]]))
            check(c.disks[c.nodes[0]][PEAK] > 1, "a later merge reads the pages")


@claim
def a_miss_delays_no_other_key_of_its_group() -> None:
    with ColdCluster(1, "t") as c, ThreadPoolExecutor(3) as pool:
        disk = c.disks[c.nodes[0]]
        cached = "update t set label = label || '.' where k = 0 returning k"
        misses = [insert("t", [600]), "delete from t where k = 1200",
                  "select * from t where k = 1800"]
        for sql in cached, insert("t", [1]), "delete from t where k = 1":
            c.query(sql)
        c.query("select * from t where k = 1200")
        disk[DELAY_MS] = SLOW_MS
        c.query("select * from t where k = 300")  # the node notices its slow disk
        disk[DELAY_MS] = FOREVER
        try:
            waiting = [pool.submit(c.query, sql) for sql in misses]
            wait_for(lambda: disk[ACTIVE] >= len(misses), 30, "all wait for the disk")
            for sql in cached, "select k from t where k = 0":
                equal(c.query(sql, options="-c statement_timeout=20s"), [(0,)], sql)
            check(not any(w.done() for w in waiting), "a statement needed no read")
        finally:
            disk[DELAY_MS] = 0
        for w in waiting:
            w.result()


main()
