#!/usr/bin/python3
"""Every way of copying or recovering data, for a split table with an entry table."""
from pathlib import Path
from typing import Callable

import psycopg2

from lib import Cluster, ask, main
from backup_lib import archived, new_path, now, wait_archived
from claims import check, claim, equal, wait_for
from quorum_lib import Procedure
from restored import Restored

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
