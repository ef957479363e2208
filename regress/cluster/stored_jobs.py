#!/usr/bin/python3
"""Backups, restores and validations outlast their gateway."""
import os
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from backup_lib import sqlstate
from lib import Cluster, long_claim, main
from claims import check, claim, equal, wait_for
from restored import Source
from s3_lib import MockS3

CONTENT = "select count(*), sum(hashtext(x::text)) from %s x"
ENDINGS = "select statement from skaidb.events where command = 'END JOB' order by id"


def fill(c: Cluster, shards: int) -> None:
    c.query("create extension pgcrypto; create table t (k int primary key, v bytea)")
    c.query("insert into t select g, gen_random_bytes(1000)"
            " from generate_series(1, 6000) g")
    if shards > 1:
        c.query(f"select skaidb.split('t', {shards})")


def at_victim(c: Cluster, sql: str) -> str:
    try:
        c.query(sql, gateway=1)
        return "done"
    except psycopg2.Error as e:
        return e.pgcode or "disconnected"


def await_end(c: Cluster, *endings: str) -> None:
    wait_for(lambda: len(c.query(ENDINGS)) == len(endings), 180, "the job ends")
    equal(tuple(x for x, in c.query(ENDINGS)), endings)


def kill_during(c: Cluster, s3: MockS3, sql: str, phase: str = "writing%") -> None:
    """Kills the statement's gateway at its first request for rows in that phase."""
    def stall(request):
        if "rows-" in request.key and c.query(
                "select from skaidb.jobs where phase like %s", (phase,)):
            reached.set()
            killed.wait(60)
        return s3.serve(request)

    reached, killed = threading.Event(), threading.Event()
    s3.fault = stall
    with ThreadPoolExecutor() as pool:
        running = pool.submit(at_victim, c, sql)
        wait_for(lambda: reached.is_set() or running.done(), 90, "it reaches the rows")
        c.gateways[1].kill()
        s3.fault = None
        killed.set()
        equal(running.result(), "disconnected")


def restart_victim(c: Cluster, *flags: str) -> None:
    c.gateways[1].start(*flags)
    wait_for(lambda: at_victim(c, "select") == "done", 60, "the gateway answers")


class SlowFiles:
    """Serves one of the nodes' files a second, until it is released."""

    def __init__(self, s3: MockS3, command: str):
        self.s3, self.command, self.files = s3, command, Counter()
        self.halfway, self.released = threading.Event(), threading.Event()
        self.turn = threading.Lock()
        s3.fault = self

    def __call__(self, request):
        name = request.key.split("/")[-1].split(".")[0]
        first = int((request.headers["range"] or "bytes=1")[6:].split("-")[0])
        if (request.command == self.command and name.startswith("rows-")
                and 64 <= int(name[5:]) < 2 ** 31 and 0 < first < 100):
            with self.turn:
                self.files[name] += 1
                if len(self.files) > 8:
                    self.halfway.set()
                self.released.wait(60 if self.halfway.is_set() else 1)
        return self.s3.serve(request)


@claim
def a_backup_and_a_restore_continue_from_their_checkpoints() -> None:
    with MockS3() as s3, ThreadPoolExecutor() as pool, \
            Source(2, 2, groups=1, **s3.settings()) as c:
        fill(c, 12)
        victim, expected = c.gateways[1], c.query(CONTENT % "t")
        slow = SlowFiles(s3, "PUT")
        running = pool.submit(at_victim, c, f"backup to '{s3.url('b')}'")
        check(slow.halfway.wait(90), slow.files)
        victim.pause()
        slow.released.set()
        c.query("delete from t where k % 2 = 0")
        await_end(c, "completed")
        check(len(slow.files) < 20, "it has started again:", slow.files)
        wait_for(lambda: not [x for x in set(s3.objects) if x.endswith(".new")], 30,
                 "the drafts are removed")
        files = set(s3.objects)
        victim.resume()
        equal(running.result(120), "40003")
        wait_for(lambda: set(s3.objects) == files, 30, "no stray file is left")

        slow = SlowFiles(s3, "GET")
        pool.submit(at_victim, c, f"restore table t from '{s3.url('b')}' as u")
        check(slow.halfway.wait(90), slow.files)
        victim.kill()
        slow.released.set()
        await_end(c, "completed", "completed")
        check(sum(slow.files.values()) < 20, "it has started again:", slow.files)
        equal(c.query(CONTENT % "u"), expected)


@claim
def a_restore_that_translates_keys_continues_from_its_checkpoint() -> None:
    def counted(request):
        reply = slow(request)
        sizes.append(len(reply[2]))
        return reply

    sizes: list[int] = []
    with MockS3() as s3, ThreadPoolExecutor() as pool, \
            Source(2, 2, groups=1, **s3.settings()) as c:
        c.query("create extension pgcrypto; create type e as enum ('a', 'b');"
                "create table named (); create role r;"
                "create table t (k int, c regclass, e e, r regrole, v bytea,"
                " primary key (k, c, e)); grant select on t to r")
        c.query("insert into t select g, 'named', 'b', 'r', gen_random_bytes(1000)"
                " from generate_series(1, 6000) g")
        c.query("select skaidb.split('t', 12)")
        expected = c.query(CONTENT % "t")
        c.query("backup to %s", (s3.url("b"),))
        c.query("drop table t, named; drop type e; drop role r;"
                "create table named (); create type e as enum ('x', 'a', 'b')")
        slow = SlowFiles(s3, "GET")
        s3.fault = counted
        pool.submit(at_victim, c, f"restore table t from '{s3.url('b')}'")
        check(slow.halfway.wait(90), slow.files)
        c.gateways[1].kill()
        sizes.clear()
        slow.released.set()
        c.query("create table unrelated ()")
        await_end(c, "completed")
        equal(c.query(CONTENT % "t"), expected)
        rest = sum(sizes)
        sizes.clear()
        c.query(f"restore table t from '{s3.url('b')}' as u")
        check(rest < 0.9 * sum(sizes), "it has started again:", rest, sum(sizes))


@claim
def a_scheduled_backup_and_a_base_continue_from_their_checkpoints() -> None:
    with MockS3() as s3, Source(2, 2, groups=1, **s3.settings()) as c:
        fill(c, 12)
        for name, *flags in (
                ("s", "--backup-to=" + s3.url("s"), "--backup-schedule=@yearly"),
                ("a", "--archive=" + s3.url("a"))):
            slow = SlowFiles(s3, "PUT")
            c.gateways[1].kill()
            restart_victim(c, *s3.flags(), *flags)
            check(slow.halfway.wait(90), slow.files)
            c.gateways[1].kill()
            slow.released.set()
            restart_victim(c, *s3.flags(), *flags)
            wait_for(lambda: c.query(
                "select from skaidb.backups where directory ^@ %s"
                " and state in ('completed', 'archiving')", (s3.url(name),)),
                90, "the successor ends")
            folder, = [os.path.dirname(x) for x in set(s3.objects)
                       if x.startswith(name + "/") and x.endswith("MANIFEST")]
            check(folder.endswith("1") and sum(slow.files.values()) < 20,
                  "it has started again:", folder, slow.files)
            equal([x for x in set(s3.objects) if x.endswith(".new")], [])
            c.query("restore table t from %s as u",
                    (s3.url(folder if name == "s" else name),))
            equal(c.query(CONTENT % "u"), c.query(CONTENT % "t"))
            c.query("drop table u")


@claim
def a_cancel_removes_the_files_of_an_abandoned_backup() -> None:
    with MockS3() as s3, Source(1, 2, groups=1, **s3.settings()) as c:
        c.query("create table t as select 1 k")
        kill_during(c, s3, f"backup to '{s3.url('b')}'")
        check(s3.objects, "it has written nothing")
        equal(c.query("select skaidb.cancel_job(id) from skaidb.jobs"), [(True,)])
        await_end(c, "failed with 57014")
        wait_for(lambda: not s3.objects, 30, "the files are removed")


@claim
def an_abandoned_restore_can_be_cancelled_or_repeated() -> None:
    def stall(request):
        if "rows-" in request.key and c.query(loading):
            reading.set()
            released.wait(60)
        return s3.serve(request)

    loading = "select from skaidb.jobs where phase like 'loading%'"
    reading, released = threading.Event(), threading.Event()
    with MockS3() as s3, ThreadPoolExecutor() as pool, \
            Source(1, 2, groups=1, **s3.settings()) as c:
        fill(c, 1)
        c.query("create role r; grant select on t to r")
        c.query("backup to %s", (s3.url("b"),))
        c.query("drop owned by r; drop role r")
        restore = f"restore database postgres from '{s3.url('b')}' as d"
        for cancels in True, False:
            reading.clear()
            s3.fault = stall
            running = pool.submit(at_victim, c, restore)
            wait_for(lambda: reading.is_set() or running.done(), 30, "it loads rows")
            check(not running.done(), running.done() and running.result())
            c.gateways[1].kill()
            if cancels:
                equal(c.query("select skaidb.cancel_job(id) from skaidb.jobs"),
                      [(True,)])
                await_end(c, "failed with 57014")
                c.gateways[1].start(*s3.flags())
                c.wait_works()
        s3.fault = None
        released.set()
        check(c.query(restore)[0][3] >= 6000)
        await_end(c, "failed with 57014", "completed")
        equal(c.query(CONTENT % "d.t"), c.query(CONTENT % "t"))


@long_claim
def a_successor_knows_of_unreachable_and_lost_shards() -> None:
    def size(name):
        return sum(len(v) for k, v in s3.objects.items() if k.startswith(name + "/"))

    with MockS3() as s3, Source(3, 2, groups=1, **s3.settings()) as c:
        c.wait_voters(3)
        c.query("create table pinned (k int primary key) with (nodes = 'skai3');"
                "create table t as select k, gen_random_uuid()"
                " from generate_series(1, 3000) k; alter table t add primary key (k)")
        c.query("backup to %s", (s3.url("full"),))
        (address,), = c.query(
            "select address from skaidb.cluster where alias = 'skai3'")
        next(n for n in c.nodes if address.endswith(":%d" % n.port())).kill()
        kill_during(c, s3, f"backup to '{s3.url('partial')}'")
        await_end(c, "partial")

        restart_victim(c, *s3.flags())
        wait_for(lambda: not sqlstate(c, "alter cluster declare lost groups"), 60,
                 "the node counts as absent")
        c.query("restore lost shards accept data loss")
        c.query("delete from t where k = 1; table pinned")
        kill_during(
            c, s3, f"backup to '{s3.url('next')}' incremental from '{s3.url('full')}'")
        await_end(c, "partial", "completed")
        # A surviving replica may have older rows than the parent.
        check(size("next") > 0.9 * size("full"), size("next"), size("full"))
        c.query("restore table t from %s as u", (s3.url("next"),))
        equal(c.query(CONTENT % "u"), c.query(CONTENT % "t"))


@long_claim
def a_gateway_without_the_key_leaves_a_backup_to_others() -> None:
    def has_tried():
        with open(c.gateways[0].log) as log:
            return "not_completed" in log.read()

    with MockS3() as s3, tempfile.NamedTemporaryFile("w") as key, \
            Source(1, 2, groups=1, **s3.settings()) as c:
        print(os.urandom(32).hex(), file=key, flush=True)
        flags = s3.flags(backup_key_file=key.name)
        c.gateways[1].kill()
        restart_victim(c, *flags)
        c.query("create table t (k int primary key, v int unique);"
                "insert into t select g, g from generate_series(1, 100) g")
        equal(at_victim(c, f"backup to '{s3.url('a')}'"), "done")
        c.query("delete from t where k < 10; update t set v = -v where k > 90")
        kill_during(
            c, s3, f"backup to '{s3.url('b')}' incremental from '{s3.url('a')}'")
        wait_for(has_tried, 90, "the other gateway tries to continue")
        restart_victim(c, *flags)
        await_end(c, "completed")
        equal(at_victim(c, f"restore table t from '{s3.url('b')}' as u"), "done")
        equal(c.query(CONTENT % "u"), c.query(CONTENT % "t"))


@long_claim
def a_restore_starts_over_or_is_undone() -> None:
    with MockS3() as s3, Source(1, 2, groups=1, **s3.settings()) as c:
        c.query("create table t (k regclass primary key, v int unique);"
                "create table named ();"
                "insert into t values ('pg_class', 1), ('named', 2)")
        expected = c.query(CONTENT % "t")
        c.query("backup to %s", (s3.url("b"),))
        restore = f"restore table t from '{s3.url('b')}' as "
        kill_during(c, s3, restore + "u", "loading%")
        c.query("drop table named; create table named ()")
        await_end(c, "completed")
        equal(c.query(CONTENT % "u"), expected)
        with open(c.gateways[0].log) as log:
            check("must start again" in log.read(), "it has kept a translated key")

        c.query("alter database postgres set skaidb.compatibility_level = 10")
        restart_victim(c, *s3.flags())
        kill_during(c, s3, restore + "w", "loading%")
        c.query("create table w ()")
        await_end(c, "completed")


@claim
def a_validation_is_completed_or_undone() -> None:
    def interrupt(sql):
        pool.submit(at_victim, c, sql)
        wait_for(stored, 60, "the validation runs")
        c.gateways[1].kill()
        c.gateways[1].start()
        c.wait_works()

    def stored():
        return c.query("select from skaidb.jobs where started < now() - interval '2 s'")

    costly = "md5(repeat(k::text, 100000)) > ''"
    checks = "select conname, convalidated from pg_constraint where conname ~ '^x'"
    with ThreadPoolExecutor() as pool, Source(1, 2, groups=1) as c:
        c.query("create table t (k int primary key, v int)")
        begun = time.monotonic()
        c.query(f"select count({costly}) from generate_series(1000, 1099) k")
        rows = int(100 * 6 / (time.monotonic() - begun))
        c.query("insert into t select g, g from generate_series(1000, %s) g",
                (1000 + rows,))
        interrupt(f"alter table t add constraint x1 check ({costly})")
        await_end(c, "completed")
        interrupt("alter table t add constraint x2"
                  f" check ({costly} and k < {1000 + rows})")
        await_end(c, "completed", "failed with 23514")
        c.query("comment on table t is 'waits for the undo'")
        equal(c.query(checks), [("x1", True)])
        c.query(f"alter table t add constraint x3 check ({costly}) not valid")
        interrupt("alter table t validate constraint x3")
        c.query("alter table t drop constraint x3")
        await_end(c, "completed", "failed with 23514", "failed with 42704")
        wait_for(lambda: not c.query("select from pg_stat_activity"
                                     " where application_name = 'job'"), 30,
                 "the successor ends")
        check(all(g.alive() for g in c.gateways), "a gateway has ended")


@claim
def a_restore_reads_a_slow_store_once() -> None:
    def slowly(request):
        reply = s3.serve(request)
        sizes.append(len(reply[2]))
        time.sleep(sizes[-1] / 1e6)
        return reply

    sizes = []
    with MockS3() as s3, Source(0, groups=1, **s3.settings()) as c:
        fill(c, 1)
        c.query("backup to %s", (s3.url("b"),))
        c.query("alter system set storage.statement_timeout_secs = 10")
        s3.fault = slowly
        c.query(f"restore table t from '{s3.url('b')}' as u")
        check(sum(sizes) < 1.3 * sum(map(len, s3.objects.values())), sizes)
        equal(c.query(CONTENT % "u"), c.query(CONTENT % "t"))


if __name__ == "__main__":
    main()
