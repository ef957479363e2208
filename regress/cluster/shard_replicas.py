#!/usr/bin/python3
"""A node copies, checks and removes the rows of hashed and of ordered shards."""
import os
import re
from unittest import mock

from lib import Cluster, main
from claims import claim, equal, wait_for

ROWS = 3000
ANSWERS = """select count(*), sum(id), sum(length(file)),
                    (select count(*) from t where k = 7),
                    (select count(*) from t where tags @> '{3}') from t"""


def reclaimed_rows(c: Cluster) -> int:
    total = 0
    for node in c.nodes:
        with open(node.log, errors="replace") as log:
            total += sum(
                map(int, re.findall(r"area=reclaim .* rows=(\d+)", log.read()))
            )
    return total


def move_to(c: Cluster, nodes: str) -> None:
    c.query(f"alter table t set (nodes = '{nodes}')")
    wait_for(
        lambda: not c.query("select * from skaidb.transitions"), 90, "the move ends"
    )


def leave_and_return(sharding: str, reclaims: bool) -> None:
    with mock.patch.dict(
        os.environ, SKAIDB_STORAGE_RECLAIM_AFTER="200ms" if reclaims else "0"
    ):
        c = Cluster(nodes=3, gateways=1, groups=4 if sharding == "hash" else 1)
    with c:
        c.wait_works()
        c.wait_voters(3)
        c.query(
            "create table t (id int primary key, k int, tags int[], file text) "
            f"with (sharding = '{sharding}', nodes = '1,2,3')"
        )
        c.query("create index on t (k); create index on t using gin (tags)")
        c.query(
            "insert into t select g, g % 10, array[g % 7] from generate_series(1,"
            f" {ROWS}) g"
        )
        c.query("select skaidb.split('t', 8)")
        c.query(
            "update t set file = (select string_agg(md5(g::text), '') "
            "from generate_series(1, 40000) g) where id % 1000 = 0"
        )
        c.rows("t", "all")
        move_to(c, "1")
        if reclaims:
            wait_for(lambda: reclaimed_rows(c) >= 2 * ROWS, 60, "the old replicas go")
            wait_for(
                lambda: c.query("reclaim")[0][1:] == (0, 0, 0, 0), 60, "none is left"
            )
        c.query("delete from t where id between 500 and 1500")
        c.query("update t set k = k + 1, tags = '{3}' where id % 3 = 0")
        want = c.query(ANSWERS)
        move_to(c, "2,3")
        equal(c.query(ANSWERS), want)
        equal(c.query("repair cluster")[0][2], 0, "differences")
        c.quiet_logs()


@claim
def the_remaining_time_of_a_move_follows_its_bytes() -> None:
    def progress() -> list:
        return c.query("select slots - slots_done, eta_seconds from skaidb.transitions")

    with mock.patch.dict(
        os.environ, SKAIDB_STORAGE_MOVE_RATE="100kB", SKAIDB_PRESPLIT_TABLES="off"
    ):
        c = Cluster(nodes=2, gateways=1, groups=16)
    with c:
        c.wait_works()
        for sharding, rows in ("hash", 400), ("range", 3000):
            c.query(
                "create table t (id int primary key, v text) "
                f"with (sharding = '{sharding}', nodes = '1')"
            )
            c.query(
                f"insert into t select generate_series(1, {rows}), repeat('x', 1000)"
            )
            c.query("alter table t set (nodes = '2')")
            if sharding == "hash":
                wait_for(lambda: any(eta is not None for _, eta in progress()), 60,
                         "an estimate")
            else:
                # The one group that remains has all rows.
                wait_for(lambda: progress()[0][0] == 1, 60, "the empty groups arrive")
                equal(progress(), [(1, None)])
            c.query("drop table t")


@claim
def hashed_rows_are_reclaimed_without_a_command() -> None:
    leave_and_return("hash", True)


@claim
def ordered_rows_are_reclaimed_without_a_command() -> None:
    leave_and_return("range", True)


@claim
def stale_rows_do_not_return_with_their_shards() -> None:
    leave_and_return("range", False)


if __name__ == "__main__":
    main()
