#!/usr/bin/python3
"""Bulk work reaches the replicas compressed, and is stored in packs where that pays
(doc/internals/packs.md)."""
import io
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.request import ProxyHandler, build_opener

from lib import Cluster, free_ports, main
from claims import check, claim, equal

ROWS = 40_000
FILLER = "x" * 200
SOURCE = (f"select g k, g * 7919 % {ROWS} n, '{FILLER}' || g body "
          f"from generate_series(1, {ROWS}) g")
DIGEST = "select count(*), sum(hashtext(k || ' ' || n || body)) from "


class Metered(Cluster):
    def __init__(self, nodes: int, level: int | None = None) -> None:
        self.http = free_ports()
        super().__init__(nodes=nodes, gateways=1, groups=1, level=level,
                         options=("--http-port", str(self.http)))

    def total(self, name: str) -> int:
        """The sum over the nodes."""
        lines = []
        for i in range(len(self.nodes)):
            url = f"http://127.0.0.1:{self.http + 1 + i}/metrics"
            with build_opener(ProxyHandler({})).open(url, timeout=30) as page:
                lines += page.read().decode().splitlines()
        return sum(int(line.split()[1]) for line in lines
                   if line.startswith(f"skaidb_{name}_total "))

    def copy(self, table: str) -> None:
        text = "".join(f"{g}\t{g * 7919 % ROWS}\t{FILLER}{g}\n"
                       for g in range(1, ROWS + 1))
        self.connect().cursor().copy_expert(f"copy {table} from stdin",
                                            io.StringIO(text))

    def check_rows(self, table: str) -> None:
        equal(self.query(DIGEST + table), self.query(f"{DIGEST} ({SOURCE}) s"))

    @contextmanager
    def receiving(self, least: int, most: int, what: str) -> Iterator[None]:
        """Bounds the bytes that all nodes together receive for a row."""
        before = self.total("net_bytes_in")
        yield
        each = (self.total("net_bytes_in") - before) // ROWS
        check(least <= each <= most, f"{what}: {each} bytes for each row")


@claim
def each_kind_of_bulk_work_sends_less_than_one_copy_of_its_rows() -> None:
    with Metered(3) as c:
        c.query("create table t (k int primary key, n int, body text)")
        with c.receiving(1, len(FILLER), "COPY"):
            c.copy("t")
        for sql in (f"create table u as {SOURCE}",
                    "alter table t alter n type bigint",
                    "create unique index on t (body)"):
            with c.receiving(1, len(FILLER), sql):
                c.query(sql)
        c.check_rows("t")
        c.check_rows("u")


@claim
def a_cluster_at_level_11_sends_no_block() -> None:
    with Metered(3, level=11) as c:
        c.query("create table t (k int primary key, n int, body text)")
        with c.receiving(2 * len(FILLER), 10 * len(FILLER), "COPY"):
            c.copy("t")
        c.check_rows("t")


@claim
def a_replica_catches_up_from_blocks_in_the_log() -> None:
    with Metered(3) as c:
        c.query("create table t (k int primary key, n int, body text)")
        first, second, late = c.nodes
        late.terminate()
        c.copy("t")
        c.query(f"create table u as {SOURCE}")
        first.kill()
        second.kill()
        second.start()
        late.start()
        first.start()
        c.wait_works()
        c.check_rows("t")
        c.check_rows("u")
        c.query("repair cluster")
        # The late node may get the small catalog as a Raft snapshot.
        check(c.total("node_resync_bytes") < ROWS, "the tables came in a snapshot")


@claim
def a_load_packs_no_scattered_index_entries() -> None:
    with Metered(1) as c:
        c.query("create table t (k int primary key, n int, body text);"
                "create index on t (n)")
        c.copy("t")
        equal(c.query("select count(*) from t where n >= 0"), [(ROWS,)])
        check(c.total("engine_packed_records") > ROWS // 2, "the rows are packed")
        equal(c.total("engine_changed_packs"), 0)


main()
