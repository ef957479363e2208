#!/usr/bin/python3
"""A node whose disk fills up: it refuses writes with 53100 before the engine
could fail, goes on reading, loses nothing, and takes writes again when there
is room; with three copies, nobody waits for it.  DROP, TRUNCATE and DELETE make
that room.  The disk is a small tmpfs, so this takes root."""
import os
import random
import subprocess
import sys
import tempfile
import threading
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import mock

from lib import (Cluster, Process, Workload, ask, free_ports, long_claim,
                 program)
from claims import check, claim, equal, main, wait_for

import psycopg2


class Disk:
    """A file system of its own under data-2 of a cluster's directory."""

    def __init__(self, mb):
        self.dir = tempfile.mkdtemp(prefix="skaidb-disk.")
        self.path = os.path.join(self.dir, "data-2")
        os.mkdir(self.path, 0o700)
        self.mount("size=%dm,mode=0700" % mb, "tmpfs", "-t", "tmpfs")
        self.ballast = os.path.join(self.path, "ballast")

    def mount(self, options, *more):
        subprocess.run(["mount", *more, "-o", options, self.path], check=True)

    def free(self):
        s = os.statvfs(self.path)
        return s.f_bavail * s.f_frsize

    def fill(self, leave):
        with open(self.ballast, "wb") as f:
            try:
                os.posix_fallocate(f.fileno(), 0, max(self.free() - leave, 1))
            except OSError:
                pass

    def give_back(self):
        os.remove(self.ballast)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        subprocess.run(["umount", self.path])
        subprocess.run(["rm", "-rf", self.dir])


def noise(n):
    """Text of n bytes that does not compress."""
    return random.Random(1).randbytes(n // 2).hex()


def alone(disk):
    """Three nodes with a copy each of a third of the rows."""
    return Cluster(nodes=3, gateways=1, dir=disk.dir,
                   options=("--replication", "1"))


def code(cluster, sql, args=None):
    """The SQLSTATE of a statement, None when it works."""
    try:
        cluster.query(sql, args, options="-c statement_timeout=10s")
    except psycopg2.Error as e:
        return e.pgcode
    return None


def write_all_slots(cluster, first):
    """Writes 200 small rows; the codes that were seen."""
    return {code(cluster, "insert into fill values (%s, '')", (first + 3 * i,))
            for i in range(200)}


@claim
def a_full_disk_refuses_writes_and_takes_them_again():
    with Disk(256) as disk, alone(disk) as c:
        c.wait_works()
        c.query("create table fill (id int primary key, t text)")
        equal(write_all_slots(c, 0), {None})
        load = Workload(c)
        load.wait_more(100)
        disk.fill(leave=4 << 20)
        wait_for(lambda: load.codes().get("53100"), 60,
                 "writes are refused with 53100 (%s)" % load.codes())
        # Nodes with room go on, and reads everywhere.
        load.wait_more(50)
        equal(c.query("select count(*) from fill"), [(200,)])
        equal(write_all_slots(c, 1), {None, "53100"})
        check(c.nodes[1].alive(), "the node ended")
        disk.give_back()
        wait_for(lambda: write_all_slots(c, 2) <= {None, "23505"}, 60,
                 "writes are taken again")
        load.stop()
        load.verify()


@claim
def a_disk_filled_by_rows_keeps_all_that_were_acknowledged():
    with Disk(160) as disk, alone(disk) as c:
        c.wait_works()
        c.query("create table fill (id int primary key, t text)")
        acked, seen, i = set(), None, 0
        text = noise(200_000)
        while seen != "53100":
            i += 1
            check(i < 5000, "the disk never got full:", disk.free())
            seen = code(c, "insert into fill values (%s, %s)",
                        (i, "%d %s" % (i, text)))
            check(seen in (None, "53100"), "refused with", seen)
            if seen is None:
                acked.add(i)
        check(disk.free() > 0, "the last byte was used")
        got = {r[0] for r in c.query("select id from fill")}
        equal(got, acked)
        disk.mount("remount,size=512m")
        wait_for(lambda: code(c, "insert into fill values (%s, 'late')" % i)
                 is None, 60, "writes are taken again")
        got = {r[0] for r in c.query("select id from fill")}
        equal(got, acked | {i})


@claim
def a_disk_without_a_byte_left_loses_nothing():
    with Disk(256) as disk, alone(disk) as c:
        c.wait_works()
        load = Workload(c)
        load.wait_more(100)
        disk.fill(leave=0)
        wait_for(lambda: load.codes(), 60, "writes are refused")
        load.wait_more(50)
        disk.give_back()
        check(c.nodes[1].alive(), "the node ended")
        load.wait_all_writers()
        load.stop()
        load.verify()


@claim
def a_full_disk_of_three_copies_loses_nothing():
    with Disk(256) as disk, Cluster(nodes=3, gateways=2, dir=disk.dir) as c:
        c.wait_works()
        load = Workload(c, timeout="10s")
        load.wait_more(100)
        load.outage("before")
        disk.fill(leave=4 << 20)
        load.wait_more(200)
        load.wait_all_writers()
        load.outage("a full disk", 15)
        check(c.nodes[1].alive(), "the node ended")
        disk.give_back()
        load.wait_all_writers()
        load.stop()
        load.verify_copies()


# ---- freeing space ----

SMALL = ("--storage-cache=16MB", "--storage-disk-reserve=80MB")
FAMILY = """
create table big (id serial primary key, u int unique, k int, t text);
create index on big (k);
create table child (id int primary key, big int references big on delete cascade);
create table loose (id int primary key, big int references big on delete set null);
insert into big (u, k, t) values (-1, 0, '');
insert into child values (1, 1);
insert into loose values (1, 1)"""
MORE = "insert into big (k, t) select 1, '%s' from generate_series(1, 16)" % noise(64_000)
WAYS = ["drop table big cascade",
        "truncate big restart identity cascade",
        "delete from big",
        "begin; select pg_current_xact_id(); delete from big where id % 4 = 1; "
        "delete from big where id % 4 = 2; commit",
        "begin; drop index big_k_idx; truncate big cascade; commit"]


def state(port, sql, database="postgres"):
    """None, or 53100; other errors are raised."""
    c = psycopg2.connect(host="127.0.0.1", port=port, user="postgres",
                         dbname=database, options="-c statement_timeout=60s")
    c.autocommit = True
    try:
        c.cursor().execute(sql)
    except psycopg2.Error as e:
        if e.pgcode != "53100":
            raise
        check("TRUNCATE" in (e.diag.message_hint or ""), e)
        return e.pgcode
    finally:
        c.close()
    return None


def ready(process):
    url = "http://%s/readyz" % process.option("http-listen")
    try:
        return urllib.request.urlopen(url, timeout=10).status == 200
    except (urllib.error.URLError, ConnectionError):
        return False


def fill_up(disk, port, database="postgres"):
    """With rows; and further, so that no checkpoint alone makes room."""
    if os.path.exists(disk.ballast):
        disk.give_back()
    equal(state(port, "drop table if exists big, child, loose"), None)
    equal(state(port, FAMILY, database), None)
    for _ in range(1000):
        if state(port, MORE, database):
            disk.fill(leave=48 << 20)
            return
    check(False, "the disk never got full")


def stays_full(disk, processes):
    def none_ready():
        if disk.free() > 56 << 20:
            with open(disk.ballast, "ab") as f:
                f.write(bytes(max(disk.free() - (48 << 20), 0)))
        return not any(map(ready, processes))
    wait_for(none_ready, 30, "no program is ready")


def takes_writes(port, processes, after=""):
    """A node that has room while it applies a DELETE keeps the rows' old versions.
    They can fill its disk once more, even after the commit."""
    def accepted():
        if not all(map(ready, processes)):
            return False
        refusal = state(port, "insert into kept select max(id) + 1 from kept")
        check(not refusal or "delete" in after, "all were ready, but refused a row")
        return not refusal
    wait_for(accepted, 90, "all are ready again, and take a row")


def with_http(dir):
    return Cluster(nodes=3, gateways=1, dir=dir,
                   options=("--http-port", str(free_ports())))


class Embedded:
    def __init__(self, disk):
        self.process = Process(os.path.join(disk.dir, "skaidb.pid"), [
            program("skaidb"), "--dir=" + disk.path, "--slots=4", *SMALL,
            "--listen=127.0.0.1:%d" % free_ports(1),
            "--http-listen=127.0.0.1:%d" % free_ports(1)])
        self.port = self.process.port()

    def start(self):
        self.process.start()
        wait_for(self.process.listens, 60, "the server listens")

    def __enter__(self):
        self.start()
        ask(self.port, "create table kept as select 1 as id")
        return self

    def __exit__(self, kind, *_):
        if self.process.alive():
            self.process.kill()
        if kind is not None:
            with open(self.process.log) as f:
                print("".join(f.readlines()[-15:]))


@claim
def every_way_of_deleting_frees_a_full_disk():
    with Disk(300) as disk, Embedded(disk) as s:
        for way in WAYS:
            fill_up(disk, s.port)
            stays_full(disk, [s.process])
            # Later on, the previous round may still be freeing space.
            if way == WAYS[0]:
                for sql in ("update big set t = t || 'x' where id = 1",
                            "create index on big (k, u)"):
                    equal(state(s.port, sql), "53100")
            equal((way, state(s.port, way)), (way, None))
            takes_writes(s.port, [s.process], after=way)
        equal(ask(s.port, "select count(*) from kept"), [(len(WAYS) + 1,)])


@claim
def a_compaction_waits_when_others_take_the_last_bytes():
    def exhausted():
        check(s.process.alive(), "the server ended")
        with open(disk.ballast, "ab", buffering=0) as f, suppress(OSError):
            while f.write(bytes(1 << 20)):
                pass
        with open(s.process.log) as f:
            return "event=disk_exhausted" in f.read()

    with Disk(300) as disk, Embedded(disk) as s:
        fill_up(disk, s.port)
        stays_full(disk, [s.process])
        equal(state(s.port, "delete from big where id % 40 = 0"), None)
        rows = ask(s.port, "select count(*) from big")
        wait_for(exhausted, 60, "a write of the engine finds no space")
        equal(ask(s.port, "select count(*) from kept"), [(1,)])
        equal(state(s.port, "insert into kept values (2)"), "53100")
        disk.give_back()
        equal(ask(s.port, "select count(*) from big"), rows)
        wait_for(lambda: state(s.port, WAYS[0]) is None, 60, "the table is dropped")
        takes_writes(s.port, [s.process])


@claim
def a_disk_without_inodes_counts_as_full():
    def refused():
        with suppress(OSError):
            while True:
                os.close(tempfile.mkstemp(".other", dir=disk.path)[0])
        return not ready(s.process)

    def load():
        while not over.is_set() and state(s.port, MORE) is None:
            pass

    over = threading.Event()
    with Disk(900) as disk, Embedded(disk) as s, ThreadPoolExecutor() as pool:
        equal(state(s.port, FAMILY), None)
        disk.mount("remount,nr_inodes=200")
        refused()
        loading = pool.submit(load)
        wait_for(refused, 60, "it is not ready")
        equal(state(s.port, "insert into kept values (2)"), "53100")
        over.set()
        disk.mount("remount,nr_inodes=10000")
        loading.result()
        takes_writes(s.port, [s.process])


@claim
def a_disk_that_others_filled_is_freed_after_a_restart():
    with Disk(260) as disk, Embedded(disk) as s:
        ask(s.port, "create database other")
        fill_up(disk, s.port, "other")
        s.process.terminate()
        disk.give_back()
        disk.fill(leave=0)
        s.start()
        equal(state(s.port, "insert into kept values (2)"), "53100")
        wait_for(lambda: not ready(s.process), 30, "it is not ready")
        equal(state(s.port, "drop database other"), None)
        takes_writes(s.port, [s.process])


@long_claim
def three_full_nodes_are_freed():
    small = {"SKAIDB_STORAGE_DISK_RESERVE": "80MB",
             "SKAIDB_STORAGE_LOG_FILE": "2MB",
             "SKAIDB_STORAGE_CHECKPOINT_LOG": "4MB",
             "SKAIDB_STORAGE_CACHE": "16MB"}
    with Disk(360) as disk, mock.patch.dict(os.environ, small), \
            with_http(disk.path) as c:
        c.wait_works()
        c.query("create table kept as select 1 as id")
        everything = c.nodes + c.gateways
        for way in WAYS[:3]:
            fill_up(disk, c.port)
            stays_full(disk, everything)
            equal((way, state(c.port, way)), (way, None))
            takes_writes(c.port, everything, after=way)
        c.same_copies(["kept"])


@long_claim
def a_follower_with_a_smaller_disk_recovers_by_a_drop():
    with Disk(200) as disk, with_http(disk.dir) as c:
        c.wait_works()
        c.query("create table kept as select 1 as id")
        equal(state(c.port, FAMILY), None)
        one = "insert into big (k, t) values (1, '%s')" % noise(640_000)
        for _ in range(400):
            state(c.port, one)
        check(not ready(c.nodes[1]), "the full node is ready")
        check(ready(c.gateways[0]), "the gateway is not ready")
        equal(state(c.port, WAYS[0]), None)
        takes_writes(c.port, c.nodes)
        c.same_copies(["kept"])


@long_claim
def a_follower_with_a_smaller_disk_recovers_by_a_delete():
    brief = {"SKAIDB_STORAGE_HISTORY_RETENTION": "1s", "SKAIDB_STORAGE_CACHE": "16MB",
             "SKAIDB_STORAGE_DISK_RESERVE": "40MB", "SKAIDB_STORAGE_LOG_FILE": "2MB",
             "SKAIDB_STORAGE_CHECKPOINT_LOG": "4MB"}
    with Disk(80) as disk, mock.patch.dict(os.environ, brief), with_http(disk.dir) as c:
        c.wait_voters(3)
        c.query("create table kept as select 1 as id")
        equal(state(c.port, FAMILY), None)
        for _ in range(160):
            state(c.port, "insert into big (k, t) values (1, '%s')"
                  % random.randbytes(320_000).hex())
        check(not ready(c.nodes[1]), "the full node is ready")
        equal(state(c.port, "delete from big where id % 40 > 1"), None)
        takes_writes(c.port, c.nodes, after="delete")
        with open(c.nodes[1].log) as log:
            check("event=sheds" in log.read(), "the follower never fell behind")
        c.same_copies(["kept", "big"])


if os.getuid() != 0:
    print("not run: a disk of its own needs root")
    sys.exit(77)
main()
