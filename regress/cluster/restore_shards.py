#!/usr/bin/python3
"""Every way of copying or recovering data, for a split table with an entry table."""
import re
import shutil
import subprocess
from pathlib import Path
from typing import Callable

import psycopg2

from lib import TOP, Cluster, ask, main
from backup_lib import archived, bases, new_path, now, sqlstate, wait_archived
from claims import check, claim, equal, wait_for
from quorum_lib import Procedure
from restored import Restored, RestoredCluster

Query = Callable[[str], list]

LARGE = "(select string_agg(md5(g::text), '') from generate_series(1, 10000) g)"


def has_built_entry_table(log: str) -> bool:
    return "area=entry_table event=ready" in Path(log).read_text()


def answers(c: Cluster) -> bool:
    try:
        return bool(c.query("select 1"))
    except psycopg2.OperationalError:
        return False


def fill(c: Cluster) -> None:
    query = c.query
    query("alter cluster set (local_index_nodes = 0)")
    query(
        "create table t (id int primary key, u int unique, a int, body text) with"
        " (sharding = 'range');create index on t (a); create table hashed (id int"
        " primary key) with (sharding = 'hash')"
    )
    query(
        "insert into t select g, -g, g % 500 from generate_series(1, 3000) g;"
        "insert into hashed select id from t"
    )
    wait_for(
        lambda: any(has_built_entry_table(n.log) for n in c.nodes),
        60,
        "the entry table is ready",
    )
    query("select skaidb.split('t', 6)")
    check(
        query("select count(distinct slot) from skaidb.shards where name = 't'")[0][0]
        > 1
    )
    query(
        f"update t set body = {LARGE} where id % 700 = 1; delete from t where id %"
        " 9 = 0"
    )


def content(query: Query, table: str = "t") -> list:
    return [
        query(sql)
        for sql in (
            f"select md5(string_agg(x::text, '' order by id)) from {table} x",
            f"select count(*) from {table}",
            f"select id from {table} where u in (-1, -9, -1501, -2999) order by id",
            f"select id from {table} where a = 7 order by id",
            "select sum(id) from hashed",
        )
    ]


def is_usable(query: Query, expected: list, table: str = "t") -> None:
    equal(content(query, table), expected)
    query(f"select skaidb.split('{table}', 3)")
    equal(content(query, table), expected)
    equal(
        query(
            f"insert into {table} values (4000, -2999), (4001, -9) on conflict do"
            " nothing returning id"
        ),
        [(4001,)],
    )


@claim
def backup_and_archive_restore_offline_and_online() -> None:
    with archived(3, groups=2) as c:
        c.wait_voters(3)
        fill(c)
        path, at_backup = new_path(), content(c.query)
        c.query("backup to %s", (path,))
        c.query("delete from t where id % 11 = 0")
        c.query("select skaidb.split('t', 4)")
        c.query("update t set a = 7 where id % 400 = 0")
        at_drop, time = content(c.query), now(c)
        c.query("drop table t")
        wait_archived(c, now(c))
        with Restored(path) as r:
            is_usable(r.query, at_backup)
        with Restored(c.archive, f"--until={time}") as r:
            is_usable(r.query, at_drop)
        c.query("restore table t from %s as again", (path,))
        is_usable(c.query, at_backup, "again")


def restored_rows(log: str) -> int:
    return int(re.search(r"event=finished .* rows=(\d+)", Path(log).read_text())[1])


@claim
def a_restore_on_several_nodes_gives_each_its_part() -> None:
    with archived(3, groups=2) as c:
        c.wait_voters(3)
        fill(c)
        c.query("select skaidb.split('t', 20)")
        c.query("create table pinned (id serial primary key) with (nodes = ['skai2']);"
                "insert into pinned default values; create role ann")
        path, oids = new_path(), "select 't'::regclass::oid, 'ann'::regrole::oid"
        (_, _, rows, _), = c.query("backup to %s", (path,))
        at_backup, same_oids = content(c.query), c.query(oids)
        c.query("delete from t where id % 11 = 0")
        at_drop, time = content(c.query), now(c)
        c.query("drop table t")
        wait_archived(c, now(c))
    with RestoredCluster(c.archive, 2, f"--until={time}") as r:
        r.start()
        equal(content(r.query), at_drop)
    with RestoredCluster(path, 6) as r:
        status, said = r.nodes[0].run(*r.restore, "--restore-nodes=127.0.0.1:1")
        check(status == 1 and "lacks this node's address" in said, said)
        r.start()
        parts = [restored_rows(n.log) for n in r.nodes]
        check(rows / 10 < min(parts) and max(parts) < rows * 0.9, parts, rows)
        equal(r.query(oids), same_oids)
        equal(r.query("insert into pinned default values returning id > 1"), [(True,)])
        check("skai2" in str(r.query("select reloptions from pg_class "
                                     "where relname = 'pinned'")), "it is unpinned")
        equal(r.query("repair cluster")[0][2], 0, "differences")
        is_usable(r.query, at_backup)
        # Restoring one node again would make it forget its votes and writes.
        last = r.nodes[-1]
        for label, refusal in ("test", "copy of its data"), ("new", "other cluster"):
            if last.alive():
                last.kill()
            shutil.rmtree(last.option("dir"))
            equal(last.run(*r.restore, "--restore-label=" + label)[0], 0)
            last.start()
            wait_for(lambda: refusal in Path(last.log).read_text(), 60, refusal)
        equal(r.query("select count(*) from hashed"), [(3000,)])


def dumped_rows(port: int) -> list:
    text = subprocess.check_output(
        ["pg_dumpall", "-a", "-h", "127.0.0.1", "-p", str(port), "-U", "postgres"],
        text=True, stderr=subprocess.DEVNULL)
    return sorted(x for x in text.splitlines() if "restrict " not in x)


@claim
def an_archive_of_the_previous_release_is_restored_on_several_nodes() -> None:
    old = Path(new_path())
    old.mkdir()
    subprocess.run(["tar", "-C", old, "-xf",
                    TOP + "/regress/upgrade/level9/three-nodes.tar.xz", "./archive"],
                   check=True)
    archive = str(old / "archive")
    with Restored(archive) as one, RestoredCluster(archive, 4) as r:
        r.start()
        equal(dumped_rows(r.port), dumped_rows(one.port))
        equal(r.query("repair cluster")[0][2], 0, "differences")


@claim
def the_archive_and_a_slot_read_split_tables_that_are_gone() -> None:
    ends = "drop table {}", "truncate {}", "alter table {} set (sharding = 'hash')"
    with archived(4, groups=1) as c:
        c.wait_voters(3)
        c.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
        wait_archived(c, now(c))
        gateway = c.gateways[0]
        gateway.terminate()
        gateway.start()  # without the archive
        c.wait_works()
        tables = [f"t{i}" for i in range(len(ends))]
        for t in tables:
            c.query(f"create table {t} (id int primary key, u int unique, body text)")
            c.query(f"insert into {t} select g, g from generate_series(1, 200, 2) g")
            c.query(f"select skaidb.split('{t}', 8)")
            c.query(f"insert into {t} select g, g from generate_series(2, 200, 2) g")
            c.query(f"update {t} set body = {LARGE} where id in (30, 130)")
        expected, time = c.query("table t0 order by id"), now(c)
        for t, end in zip(tables, ends):
            c.query(end.format(t))
        # The rows that are kept must follow their groups, and outlast a restart.
        c.query("alter cluster remove node 'skai2'")
        wait_for(lambda: 2 not in c.members(), 120, "the node is removed")
        for process in c.nodes[0], gateway:
            process.terminate()
        c.nodes[0].start()
        gateway.start("--archive=" + c.archive)
        c.wait_works()
        wait_archived(c, now(c))
        equal(len(bases(c)), 1)
        sent = str(c.query("select pg_logical_slot_get_changes('s', null, null)"))
        with Restored(c.archive, f"--until={time}") as r:
            for t in tables:
                ids = re.findall(rf"{t}: INSERT: \S+:(\d+)", sent)
                equal(sorted(map(int, ids)), list(range(1, 201)), t)
                check(r.query(f"table {t} order by id") == expected, t, "differs")
                again = f"insert into {t} select -id, u from {t} on conflict do nothing"
                equal(r.query(again + " returning id"), [])
        equal(sent.count(expected[29][2]), 2 * len(tables), "large values")


@claim
def a_lost_group_costs_a_backup_only_the_tables_in_it() -> None:
    with Cluster(3, 1, groups=1, options=("--replication", "1")) as c:
        c.wait_voters(3)
        for t in "small", "spread":
            c.query(f"create table {t} (id serial primary key, u int unique)")
            c.query(f"insert into {t} (u) select generate_series(1, 99)")
        c.query("select skaidb.split('spread', 3)")
        (home,) = c.query("select skaidb.placement_of('small', 1)")[0][0]["members"]
        c.nodes[home % 3].kill()
        path = new_path()
        equal(sqlstate(c, f"backup to '{path}'"), "57P03")
        with Restored(path, "--restore-partial") as r:
            equal(r.query("select count(*) from small"), [(99,)])
            equal(r.query("table spread"), [])
            r.query("insert into spread (u) select u from small")


@claim
def a_template_is_copied() -> None:
    with Cluster(nodes=3, gateways=1, groups=2) as c:
        c.wait_voters(3)
        fill(c)
        c.query("create role twin superuser login")
        c.query("create database twin template postgres")
        is_usable(lambda sql: ask(c.port, sql, "twin"), content(c.query))


@claim
def one_of_three_nodes_recovers_all_shards() -> None:
    with Cluster(nodes=3, gateways=1, groups=2) as c:
        c.wait_voters(3)
        fill(c)
        expected = content(c.query)
        wait_for(
            lambda: c.query("select lag_entries, moves from skaidb.cluster")
            == [(0, 0)] * 3,
            120,
            "all replicas are current",
        )
        steps = Procedure(c, 2)
        steps.first.terminate()
        report = steps.prepare()
        check("public.t: about 2667 rows survive.\n    Writes after" in report, report)
        check("need your attention: 0." in steps.confirm())
        is_usable(c.query, expected)


@claim
def a_witness_is_rebuilt_with_new_entry_tables() -> None:
    with Cluster(nodes=3, gateways=1, groups=2) as c:
        c.wait_voters(3)
        voters, gateway = c.nodes[:], c.gateways[0]
        witness = c.new_node(4, f"--join=127.0.0.1:{voters[0].port()}", "--witness")
        witness.start()
        fill(c)
        expected, time = content(c.query), now(c)
        gateway.terminate()
        gateway.argv = [
            f"--seeds=127.0.0.1:{witness.port()}" if a.startswith("--seeds=") else a
            for a in gateway.argv
        ]
        gateway.start()
        wait_for(lambda: answers(c), 60, "the witness's gateway answers")
        wait_for(
            lambda: c.query("select pg_last_xact_replay_timestamp() > %s", (time,))[0][
                0
            ],
            60,
            "the witness has everything",
        )
        for process in (*voters, gateway):
            process.kill()
        witness.terminate()
        witness.start("--rebuild")
        wait_for(
            lambda: has_built_entry_table(witness.log),
            60,
            "the entry table is built again",
        )
        gateway.start()
        c.wait_works()
        is_usable(c.query, expected)


if __name__ == "__main__":
    main()
