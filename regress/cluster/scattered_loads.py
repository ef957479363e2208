#!/usr/bin/python3
"""Bulk writes with scattered keys read each page only a few times
(doc/internals/change-buffer.md)."""
import io
import os
import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from unittest import mock
from urllib.request import ProxyHandler, build_opener

import psycopg2

from lib import Cluster, Process, free_ports, main
from claims import check, claim, equal, wait_for

MB = 1 << 20
ROWS = 50_000
# An automatic ANALYZE would add a pass over the rows, at a moment of its own choice.
UNANALYZED = " with (autovacuum_enabled = false)"
os.environ["SKAIDB_STORAGE_CACHE"] = "32MB"
os.environ["SKAIDB_STORAGE_SCRUB_INTERVAL"] = "0"


def insert(rows: int, after: int, key: str = "md5(g::text)") -> str:
    """A row has 600 bytes, and its entry 110."""
    return (f"insert into t select {key}, md5(g || 'a') || md5(g || 'b'), "
            f"repeat('x', 480) from generate_series({after + 1}, {after + rows}) g")


def bytes_read(node: Process) -> int:
    return int(Path(f"/proc/{node.pid}/io").read_text().split()[1])


class Loaded(Cluster):
    """One node, which has no page of its table in the cache."""

    def __init__(self, rows: int, level: int | None = None) -> None:
        self.http = free_ports()
        super().__init__(nodes=1, gateways=1, groups=1, level=level,
                         options=("--http-port", str(self.http)))
        self.node = self.nodes[0]
        self.query("create extension amcheck")
        self.query("create table t (k text primary key, label text, body text)"
                   + UNANALYZED)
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
        before = bytes_read(c.node)
        c.query(insert(20_000, 150_000))
        c.query("select from t order by k desc limit 100 for update")
        c.await_merged(15_000)
        read = bytes_read(c.node) - before
        check(read < 1.5 * least, f"it has read {read // MB} MB, not {least // MB}")
        c.check_index(170_000)


class Tiny(Cluster):
    """One node with the smallest cache. Its gateway's first rounds take 16 MB."""

    def __init__(self, **settings: str) -> None:
        with mock.patch.dict(os.environ, {"SKAIDB_STORAGE_CACHE": "16MB",
                                          "SKAIDB_INSERT_BATCH": "1MB", **settings}):
            super().__init__(nodes=1, gateways=1, groups=1)
        self.cur = self.connect().cursor()
        self.cur.execute("create extension amcheck")

    def load(self, rows: int) -> None:
        """A direct load. A row has 800 bytes, and only its number is in order."""
        draw = random.Random(1).randbytes
        self.cur.execute("begin; truncate t")
        self.cur.copy_expert("copy t from stdin", io.StringIO("".join(
            f"{n}\t{draw(8).hex()}\t{draw(8).hex()}\t{draw(380).hex()}\n"
            for n in range(rows))))
        self.cur.execute("commit")

    @contextmanager
    def reading_at_most(self, rows: int, row_bytes: int) -> Iterator[None]:
        before = bytes_read(self.nodes[0])
        yield
        each = (bytes_read(self.nodes[0]) - before) // rows
        check(each <= row_bytes, f"the node has read {each} bytes for each row")


@claim
def a_direct_load_sorts_across_its_batches() -> None:
    with Tiny() as c:
        c.query("create table t (n int, k text primary key, u text unique, body text)"
                + UNANALYZED)
        with c.reading_at_most(ROWS, 2500):
            c.load(ROWS)
        equal(c.query("select count(*), sum(n) from t"), [(ROWS, sum(range(ROWS)))])
        c.query("select bt_index_check('t_u_key', true)")


@claim
def loads_and_rewrites_need_no_temporary_space() -> None:
    with Tiny(SKAIDB_TEMP_FILE_LIMIT="0", SKAIDB_SESSION_MEMORY_MAX="8MB",
              SKAIDB_INSERT_BATCH="256kB") as c:
        c.query("create table t (n int, k text primary key, u text, body text unique)")
        c.load(6000)
        c.query("begin; delete from t where n = 0; alter table t alter n type bigint;"
                "commit")
        equal(c.query("select count(*) from t"), [(5999,)])
        c.query("select bt_index_check('t_body_key', true)")


@claim
def a_rewrite_sorts_scattered_keys_and_catches_up() -> None:
    with Tiny() as c, ThreadPoolExecutor() as pool:
        c.query("create table t (n int primary key, k text, u text unique, body text)"
                + UNANALYZED)
        c.load(ROWS)
        c.query("update t set k = 'twice' where n in (1, 2)")
        with c.reading_at_most(ROWS, 7500):
            rewrite = pool.submit(c.cur.execute, "alter table t drop constraint t_pkey,"
                                  " add primary key (k)")
            wait_for(lambda: c.query("select from skaidb.jobs where phase ="
                                     " 'copying rows at the gateway'"), 60, "it copies")
            c.query("update t set k = n, u = n where n in (1, 3);"
                    "delete from t where n = 0")
            rewrite.result()
        equal(c.query("select count(*), sum(n) from t"), [(ROWS - 1, sum(range(ROWS)))])
        equal(c.query("select n from t where k in ('1', 'twice', '3') order by n"),
              [(1,), (2,), (3,)])
        c.query("select bt_index_check('t_u_key', true)")


@claim
def a_large_load_and_delete_pass_over_their_index_a_few_times() -> None:
    """The index has about the size of the cache, and each step spans all of it."""
    by_index = "set enable_seqscan = off; select n from t where label < '04' order by n"
    with Tiny() as c:
        c.query("create table t (n int primary key, label text)" + UNANALYZED)
        c.query("create index labels on t (label)")
        with c.reading_at_most(2 * ROWS, 3000):
            c.query("insert into t select g, encode(sha512(int4send(g)), 'hex')"
                    f" from generate_series(1, {2 * ROWS}) g")
        c.cur.execute("begin isolation level repeatable read; " + by_index)
        before = c.cur.fetchall()
        check(len(before) > ROWS // 40, "the index lacks entries")
        with c.reading_at_most(ROWS, 6000):
            c.query("delete from t where n % 2 = 0")
            c.query("select from t order by n desc limit 100 for update")
        c.cur.execute(by_index)
        equal(c.cur.fetchall(), before)
        c.cur.execute("commit")
        c.nodes[0].kill()
        c.nodes[0].start()
        c.wait_works()
        equal(c.query(by_index), [(n,) for n, in before if n % 2])
        c.query("select bt_index_check('labels', true)")


INDEXED = """
    create extension amcheck;
    create table t (n int primary key, k uuid not null, u text unique, v int, w int[]);
    insert into t select g, md5(g::text)::uuid, md5(g || 'u'), g % 100, array[g % 7]
      from generate_series(1, 30000) g;
    create index on t (v);
    create index on t using gin (w);
    create unique index on t (lower(u)) where v > 0"""
DEFINITIONS = ("select indexrelid, pg_get_indexdef(indexrelid), indisvalid"
               " from pg_index where indrelid = 't'::regclass and not indisprimary"
               " order by 1")


@claim
def a_large_rewrite_builds_its_indexes_after_the_copy() -> None:
    with Cluster(nodes=3, gateways=1) as c, ThreadPoolExecutor() as pool:
        c.query(INDEXED)
        definitions, cur, added = c.query(DEFINITIONS), c.connect().cursor(), 0
        for sql in ("alter table t alter v type bigint",
                    "alter table t drop constraint t_pkey, add primary key (k)",
                    "begin; update t set u = 'own' where n = 1;"
                    "alter table t alter n type bigint; commit",
                    "alter table t drop constraint t_pkey"):
            rewrite = pool.submit(cur.execute, sql)
            # One write in each phase, since constant ones would pause the copy.
            for phase in "copying%", "building%":
                wait_for(lambda: rewrite.done() or c.query(
                    "select from skaidb.jobs where phase like %s", (phase,)),
                    120, "the phase begins", pause=0.1)
                added += 1
                c.query("insert into t values (-%(n)s, gen_random_uuid(), %(n)s, 5,"
                        " '{9}'); update t set u = md5(u) where u = md5(%(u)s)",
                        {"n": added, "u": f"{added * 100}u"})
            rewrite.result()
            equal([row[::2] for row in c.query(DEFINITIONS)],
                  [row[::2] for row in definitions])
            for index in "t_u_key", "t_v_idx", "t_lower_idx":
                c.query("select bt_index_check(%s, true)", (index,))
            equal(c.query("set enable_seqscan = off;"
                          "select (select count(*) from t where v = 5),"
                          " (select count(*) from t where w @> '{9}')"),
                  [(300 + added, added)])
            equal(c.refusal("insert into t values (0, gen_random_uuid(), md5('7u'))")
                  .diag.constraint_name, "t_u_key")
        equal(c.query("repair cluster")[0][1:3], (0, 0))


@claim
def a_sorted_rewrite_reports_a_duplicate_key() -> None:
    with Cluster(nodes=1, gateways=1) as c:
        c.query(INDEXED)
        c.query("update t set k = (select k from t where n = 1) where n = 29000")
        change = "alter table t drop constraint t_pkey, add primary key (k)"
        for sql in change, f"begin; {change}; commit":
            equal(c.refusal(sql).diag.message_detail,
                  "Key (k)=(c4ca4238-a0b9-2382-0dcc-509a6f75849b) is duplicated.")
        equal(c.query("select count(*) from t"), [(30000,)])


@claim
def a_rewrite_fills_an_index_of_its_own_block() -> None:
    with Cluster(nodes=1, gateways=1) as c:
        c.query("create table t (n int primary key, u int,"
                ' v text collate "en-x-icu");'
                "insert into t select g, -g, g from generate_series(1, 20000) g")
        c.query("begin; delete from t where n = 1; create unique index on t (u);"
                "alter table t drop constraint t_pkey, add primary key (v); commit")
        equal(c.refusal("insert into t values (0, -7, '')").pgcode, "23505")
        equal(c.query("select v from t order by v limit 2"), [("10",), ("100",)])


@claim
def a_bulk_write_waits_only_for_locks_on_its_rows() -> None:
    """In a block, the insert would lock its keys before it writes them."""
    insert = "insert into {} select generate_series(1, 1000)"
    with Cluster(nodes=1, gateways=1, groups=1) as c:
        c.query("create table t (n int primary key);"
                "create table u (like t including all)")
        cur = c.connect().cursor()
        cur.execute("begin; insert into t values (500)")
        writer = c.connect().cursor()
        writer.execute("set lock_timeout = '200ms'")
        writer.execute(insert.format("u"))
        try:
            writer.execute(insert.format("t"))
            check(False, "the insert has passed a lock")
        except psycopg2.Error as e:
            equal(e.pgcode, "55P03")
        cur.execute("commit")
        equal(c.query("select n from t"), [(500,)])


@claim
def the_build_of_an_inverted_index_reads_its_postings_once() -> None:
    """A long key makes 40 MB of postings from 2 MB of rows."""
    rows, terms = 4000, 20
    with Tiny() as c:
        c.query(f"create table t (k text primary key, tags int[]){UNANALYZED};"
                "insert into t select string_agg(left(md5(g || ' ' || i), 25), ''),"
                " array_agg(hashint4(g * 100 + i))"
                f" from generate_series(1, {rows}) g, generate_series(1, {terms}) i"
                " group by g")
        with c.reading_at_most(rows * terms, 1100):
            c.query("create index on t using gin (tags)")
        equal(c.query("repair cluster")[0][1:3], (0, 0))


@claim
def a_write_may_change_more_pages_than_the_cache_holds() -> None:
    insert = ("insert into t select hashint8extended(g, 0), repeat(md5(g::text), 3),"
              " array[g % 97, 100 + g % 1013] from generate_series({}, {}) g")
    with Tiny(SKAIDB_INSERT_BATCH="8MB") as c:
        c.query("create table t (k bigint primary key, u text unique, tags int[])")
        c.query(insert.format(1, 70_000))
        c.query("create index on t using gin (tags)")
        c.query(insert.format(70_001, 74_000))
        equal(c.query("select count(*) from t"), [(74_000,)])
        c.query("select bt_index_check('t_u_key', true)")


def await_event(c: Cluster, event: str, times: int,
                sql: str = "select from t limit 1") -> None:
    def is_logged() -> bool:
        c.query(sql)
        lines = c.log_lines("node-1.log")
        return sum(f" event={event} " in line for line in lines) >= times

    wait_for(is_logged, 120, f"the index is {event}", pause=0.2)


@claim
def a_large_unique_index_is_stored_once() -> None:
    with Loaded(10_000) as c:
        c.query("drop index labels; create unique index labels on t (label)")
        c.node.terminate()
        c.node.start("--storage-unique-fold-percent=1")
        c.wait_works()
        await_event(c, "folded", 1)
        c.query(insert(8_000, 10_000))
        c.query("update t set label = md5(label) where k < '1'")
        c.node.kill()
        c.node.start("--storage-unique-fold-percent=1")
        c.wait_works()
        c.check_index(18_000)
        c.query("repair cluster")
        backup = (c.node.option("dir") + "-backup",)
        c.query("backup to %s", backup)
        c.query("restore table t from %s as restored", backup)
        equal(c.query("set enable_seqscan = off; "
                      "select count(*) from restored where label > ''"), [(18_000,)])
        equal(c.refusal("insert into restored select 'new', min(label) from t").pgcode,
              "23505")
        c.query("drop table restored")
        # A scan that passes many deleted values brings the second copy back, if
        # their runs are too short to be remembered as gaps.
        labels = c.query("select label from t order by label limit 3150")
        c.query("delete from t where label = any (%s)",
                ([label for n, (label,) in enumerate(labels) if n % 21],))
        equal(c.query("select label from t order by label limit 150"), labels[::21])
        await_event(c, "unfolded", 1)
        c.check_index(15_000)
        # So do many long scans that need no rows.
        c.node.terminate()
        c.node.start("--storage-unique-fold-percent=1")
        c.wait_works()
        await_event(c, "folded", 2)
        await_event(c, "unfolded", 2, "set enable_seqscan = off;"
                    + "select count(*) from t where label > '8';" * 10)
        c.quiet_logs()


main()
