#!/usr/bin/python3
"""Bulk writes with scattered keys read each page only a few times
(doc/internals/change-buffer.md)."""
import os
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for

MB = 1 << 20
os.environ["SKAIDB_STORAGE_CACHE"] = "32MB"
os.environ["SKAIDB_STORAGE_SCRUB_INTERVAL"] = "0"


def insert(rows: int, after: int, key: str = "md5(g::text)") -> str:
    """A row has 600 bytes, and its entry 110."""
    return (f"insert into t select {key}, md5(g || 'a') || md5(g || 'b'), "
            f"repeat('x', 480) from generate_series({after + 1}, {after + rows}) g")


class Loaded(Cluster):
    """One node, which has no page of its table in the cache."""

    def __init__(self, rows: int, level: int | None = None) -> None:
        self.http = free_ports()
        super().__init__(nodes=1, gateways=1, groups=1, level=level,
                         options=("--http-port", str(self.http)))
        self.node = self.nodes[0]
        self.query("create extension amcheck")
        self.query("create table t (k text primary key, label text, body text)")
        stride = 2**32 // (rows + 1)
        self.query(insert(rows, 0, f"lpad(to_hex(g * {stride}::int8), 8, '0')"))
        self.query("create index labels on t (label)")
        self.query("analyze t")
        self.node.terminate()
        self.node.start()
        self.wait_works()

    def metric(self, name: str) -> int:
        url = f"http://127.0.0.1:{self.http + 1}/metrics"
        with build_opener(ProxyHandler({})).open(url, timeout=30) as page:
            lines = page.read().decode().splitlines()
        return sum(int(line.split()[1]) for line in lines
                   if line.startswith(f"skaidb_engine_{name}_total "))

    def await_merged(self, entries: int) -> None:
        wait_for(lambda: self.metric("buffered_entries_merged") >= entries, 120,
                 "the entries are merged", pause=0.2)

    def bytes_read(self) -> int:
        return int(Path(f"/proc/{self.node.pid}/io").read_text().split()[1])

    def file_bytes(self, name: str) -> int:
        return Path(self.node.option("dir"), name).stat().st_size

    def check_index(self, rows: int) -> None:
        equal(self.query("set enable_seqscan = off; "
                         "select count(*) from t where label > ''"), [(rows,)])
        self.query("select bt_index_check('labels', true)")


@claim
def buffered_entries_are_read_deleted_and_recovered() -> None:
    with Loaded(10_000) as c:
        c.query(insert(300, 10_000))
        c.query("delete from t where label = md5('10007a') || md5('10007b')")
        c.node.kill()
        c.node.start()
        c.wait_works()
        c.query(insert(300, 10_300))
        c.check_index(10_599)
        c.await_merged(1)
        c.check_index(10_599)


@claim
def a_load_passes_twice_over_the_rows_and_once_over_the_index() -> None:
    with Loaded(150_000) as c:
        least = 2 * c.file_bytes("rows.wt") + c.file_bytes("index.wt")
        before = c.bytes_read()
        c.query(insert(20_000, 150_000))
        c.query("select from t order by k desc limit 100 for update")
        c.await_merged(15_000)
        read = c.bytes_read() - before
        check(read < 1.5 * least, f"it has read {read // MB} MB, not {least // MB}")
        c.check_index(170_000)


main()
