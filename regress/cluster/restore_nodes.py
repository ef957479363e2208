#!/usr/bin/python3
"""The nodes read the files of a RESTORE, or the gateway where they cannot."""
import os
import re
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib import Cluster, main, program
from backup_lib import archived, bases, new_path, now, sqlstate, wait_archived
from claims import check, claim, equal, wait_for
from preload import preload
from restored import Restored, Source
from s3_lib import MockS3

LARGE = "(select string_agg(md5(g || '/' || id), '') from generate_series(1, 999) g)"


def fill(c: Cluster, rows: int, sharding: str = "range") -> None:
    c.query(
        "create type mood as enum ('low', 'high');"
        "create table t (id int primary key, u int unique, m mood, body text, gone"
        f" int) with (sharding = '{sharding}');"
        "create unique index on t (md5(body)); create index on t ((id % 7));"
        "insert into t select g, -g, 'high', repeat(md5(g::text), 15), 1 from"
        f" generate_series(1, {rows}) g;"
        f"update t set body = {LARGE} where id % 500 = 1"
    )
    c.query("alter table t drop gone, add late int default 5")


def content(c: Cluster, table: str) -> list:
    return c.query(
        f"select count(*), sum(hashtext(x::text)), (select count(*) from {table} where"
        f" id % 7 = 3) from {table} x"
    )


def is_copy(c: Cluster, table: str, expected: list) -> None:
    equal(content(c, table), expected)
    for columns in "u, null", "null::int, body":
        equal(
            c.query(
                f"insert into {table} (id, u, body) select -id, {columns} from {table}"
                " where id % 50 < 3 on conflict do nothing returning id"
            ),
            [],
            "values without their entries",
        )


def left_out(c: Cluster) -> int:
    return Path(c.gateways[0].log).read_text().count("event=node_left_out")


@claim
def a_restore_is_spread_and_outlasts_a_node() -> None:
    def stall(request):
        if "rows-" in request.key and int(request.key[7:].split(".")[0]) >= 64:
            waiting.set()
            released.wait(60)
        return s3.serve(request)

    waiting, released = threading.Event(), threading.Event()
    loading = "select from skaidb.jobs where phase like 'loading%' and rows_total > 0"
    with MockS3() as s3, ThreadPoolExecutor() as pool:
        with Source(2, groups=1, **s3.settings()) as old:
            fill(old, 6000)
            old.query("select skaidb.split('t', 10)")
            expected = content(old, "t")
            old.query("backup to %s", (s3.url("b"),))
        s3.fault = stall
        restore = f"restore table t from '{s3.url('b')}'"
        with Source(5, groups=1, **s3.settings()) as c:
            c.wait_voters(3)
            for outcome in "57014", None:
                waiting.clear()
                running = pool.submit(sqlstate, c, restore)
                check(waiting.wait(60), "no node reads")
                # A late request of the cancelled job also sets `waiting`.
                wait_for(lambda: c.query(loading), 60, "the nodes load rows")
                ((job, *rest),) = c.query(
                    "select id, kind, phase, rows_total from skaidb.jobs"
                )
                equal(rest, ["restore", "loading rows on the nodes", 6000])
                if outcome:
                    c.query(f"select skaidb.cancel_job({job})")
                else:
                    c.nodes[3].kill()
                    released.set()
                equal(running.result(120), outcome)
            is_copy(c, "t", expected)
            equal(left_out(c), 0)
            c.nodes[3].start()
            sizes = c.query(
                "select sum(rows) from skaidb.shards where name = 't' and index"
                " is null group by slot"
            )
            equal(len(sizes), 5, sizes)
            check(max(sizes)[0] < 2000, sizes)


@claim
def changes_in_an_archive_and_an_incremental_backup_replace_rows() -> None:
    for sharding in "range", "hash":
        with archived(3, groups=2) as c:
            fill(c, 3000, sharding)
            full, later = new_path(), new_path()
            c.query("backup to %s", (full,))
            gateway = c.gateways[0]
            gateway.terminate()
            c.archive = new_path()
            gateway.start("--archive=" + c.archive)
            c.wait_works()
            wait_archived(c, now(c))
            c.query("delete from t where id % 1000 in (1, 2)")
            c.query("update t set u = u + 1, late = null where id % 1000 = 3")
            c.query(f"update t set body = 'x' || {LARGE} where id in (4, 501)")
            c.query("insert into t values (9000, -1, 'low', 'new')")
            expected = content(c, "t")
            c.query("backup to %s incremental from %s", (later, full))
            wait_archived(c, now(c))
            equal(len(bases(c)), 1)
            for name, path in ("a", c.archive), ("b", later):
                done = c.query(f"restore table t from '{path}' as {name}")
                equal(done[0][3], expected[0][0], "rows")
                is_copy(c, name, expected)
            equal(left_out(c), 0)


@claim
def a_directory_that_only_the_gateway_has_is_written_and_read() -> None:
    with Source(3, groups=1) as c:
        fill(c, 3000)
        own, gateway = new_path(), c.gateways[0]
        os.mkdir(own)
        gateway.kill()
        gateway.prefix = ["env", "-C", own]
        gateway.start()
        c.wait_works()
        c.query("backup to '/proc/self/cwd/b'")
        check("event=through_gateway" in Path(gateway.log).read_text())
        c.query("restore table t from '/proc/self/cwd/b' as again")
        is_copy(c, "again", content(c, "t"))
        check(left_out(c) >= 2, "the nodes had the files")


@claim
def a_node_whose_directory_hangs_is_left_out() -> None:
    with Source(3, groups=1, storage_statement_timeout_secs="5") as c:
        c.wait_voters(3)
        sick, shared = c.nodes[2], new_path() + "/shared"
        os.makedirs(shared)
        hangs = preload(sick, "hanging_directory", "SKAIDB_DIRECTORY_HANGS", 1)
        sick.kill()
        sick.start()
        fill(c, 3000)
        c.query("select skaidb.split('t', 6)")
        wait_for(
            lambda: any(c.leader(f"select * from t where id = {i}") is sick
                        for i in range(1, 3000, 500)),
            60,
            "the node leads a shard",
        )
        hangs[0] = 1
        c.query("backup to %s", (shared + "/b",))
        equal(Path(c.gateways[0].log).read_text().count("event=through_gateway"), 1)
        by_nodes = [x for x in os.listdir(shared + "/b") if re.match("rows-[6-9]", x)]
        check(by_nodes, "the other nodes wrote no file")
        c.query(f"restore table t from '{shared}/b' as again")
        check(left_out(c) > 0, "the node got no piece")
        c.query("delete from again where id > 2000")
        hangs[0] = 0
        sick.terminate()
        c.query("delete from t where id > 2000")
        is_copy(c, "again", content(c, "t"))


@claim
def a_day_of_archive_takes_hundreds_of_requests() -> None:
    tool = Path(program("skaidb")).parent.parent / "regress/lib/extend_archive"
    with tempfile.TemporaryDirectory(dir="/dev/shm") as top, MockS3(page=1000) as s3:
        with Source(0, groups=1, archive=top + "/a", archive_interval="100ms") as c:
            c.query("create table t (id int primary key); insert into t values (7)")
            wait_archived(c, now(c))
        subprocess.run([tool, top + "/a", str(24 * 3600 // 2)], check=True)
        for path in Path(top).glob("a/**/*"):
            if path.is_file():
                s3.objects[str(path.relative_to(top))] = path.read_bytes()
        with Restored(s3.url("a"), *s3.flags()) as r:
            offline = len(s3.requests)
            r.query(f"restore table t from '{s3.url('a')}' as again")
            equal(r.query("table t union all table again"), [(7,), (7,)])
        counts = offline, len(s3.requests) - offline
        print("requests of --restore and of RESTORE:", *counts)
        check(max(counts) < 1000, counts)


if __name__ == "__main__":
    main()
