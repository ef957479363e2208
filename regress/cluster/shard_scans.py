#!/usr/bin/python3
"""What scans of ordered tables return and cost, when several nodes own their shards."""
import os
import re

from lib import Cluster, main
from claims import check, claim, equal

os.environ["SKAIDB_SHARDING"] = "range"


def ask(c: Cluster, sql: str) -> tuple[list[tuple], int]:
    """Returns the rows, and the fewest requests: the first run finds the leaders."""
    cur = c.connect().cursor()
    requests = []
    for _ in range(3):
        cur.execute("explain analyze " + sql)
        requests.append(
            max(map(int, re.findall(r"round trips=(\d+)", str(cur.fetchall()))))
        )
    cur.execute(sql)
    return cur.fetchall(), min(requests)


@claim
def a_scan_asks_only_the_owners_of_its_keys() -> None:
    with Cluster(nodes=4, gateways=1, groups=1) as c:
        c.wait_works()
        c.query(
            "create table t (w int, id int, a int, b int, primary key (w, id));create"
            " index on t (w, a); create index on t (b);insert into t select w, g, -g, g"
            " * 2 from generate_series(1, 8) w, generate_series(1, 2000) g"
        )
        c.query("select skaidb.split('t', 8)")
        c.query("analyze t")
        equal(c.query("select reltuples from pg_class where relname = 't'"), [(16000,)])
        for sql, rows, most in (
            ("select id from t where w >= 3 order by w, id limit 2", [(1,), (2,)], 1),
            (
                "select w from t where (w, id) > (4, 1999) order by w, id limit 2",
                [(4,), (5,)],
                2,
            ),
            (
                (
                    "select w from t where (w, id) < (5, 2) order by w desc, id desc"
                    " limit 2"
                ),
                [(5,), (4,)],
                2,
            ),
            ("select min(w), max(w) from t", [(1, 8)], 2),
            ("select exists (select from t)", [(True,)], 1),
            ("select w from t where w + id = 2008 limit 1", [(8,)], 8),
            ("select count(*) from t where w in (1, 8)", [(4000,)], 2),
            ("select id from t where w = 6 and a = -7", [(7,)], 1),
            ("select id from t where w = 6 and b = 14", [(7,)], 1),
            ("select count(*) from t", [(16000,)], 4),
            ("select sum(a + b - id + 1) from t", [(16000,)], 4),
        ):
            got, requests = ask(c, sql)
            equal(got, rows, sql)
            check(requests <= most, f"{sql}: {requests} requests")
        keys = c.query("select w, id from t")
        check(
            keys == sorted(set(keys)) and len(keys) == 16000,
            "a plain scan returns key order",
        )
        c.quiet_logs()


@claim
def nodes_join_only_aligned_tables() -> None:
    with Cluster(nodes=4, gateways=1, groups=1) as c:
        c.wait_works()
        for table, sharding in ("x", "range"), ("y", "range"), ("h", "hash"):
            c.query(
                f"create table {table} (id int primary key, v int) with (sharding ="
                f" '{sharding}');insert into {table} select g, 1 from"
                f" generate_series(1, 20000) g; analyze {table}"
            )

        def at_nodes(outer: str, inner: str) -> bool:
            sql = f"select sum(a.v + b.v) from {outer} a left join {inner} b using (id)"
            equal(c.query(sql), [(40000,)], sql)
            return "Partitionwise" in str(c.query("explain " + sql))

        check(
            at_nodes("x", "y") and at_nodes("x", "h") and at_nodes("h", "x"),
            "all tables are in group 0",
        )
        c.query("select skaidb.split('x', 4)")
        check(
            not (at_nodes("x", "y") or at_nodes("y", "x") or at_nodes("h", "x")),
            "one table is spread",
        )
        check(at_nodes("h", "y"), "the other tables are still together")
        c.query("select skaidb.split('y', 4)")
        check(at_nodes("x", "y"), "both tables have the same shards")


if __name__ == "__main__":
    main()
