#!/usr/bin/python3
"""Placements start with one Raft group, and split online: when they grow, when
a node joins a large one, and under a lasting load. They merge again when they are
small and idle."""
import os
import threading
from unittest import mock

from lib import Cluster, Workload, main
from claims import check, claim, equal, wait_for


def cluster_with(nodes, **settings):
    names = {"SKAIDB_" + k.upper(): v for k, v in settings.items()}
    with mock.patch.dict(os.environ, names, SKAIDB_SHARDING="hash"):
        c = Cluster(nodes=nodes, gateways=2, groups=1)
    c.wait_works()
    return c


def ranges(c):
    return c.query("select first_hash_slot, last_hash_slot from skaidb.ranges "
                   "where placement = 1 order by 1")


def is_settled(c):
    return not any(row[9] for row in c.query("show tables"))


def leaders(c):
    return {r[0] for r in c.query("select leader from skaidb.groups "
                                  "where placement = 1")}


@claim
def a_joining_node_gets_its_share_under_load():
    with cluster_with(3, storage_spread_size="1kB") as c:
        c.wait_voters(3)
        load = Workload(c, writers=4, timeout="25s")
        c.query("create index on load (s)")
        load.wait_more(200)
        equal(ranges(c), [(0, 255)])
        node = c.new_node(4, "--join=127.0.0.1:%d" % c.nodes[0].port())
        node.start()
        c.nodes.append(node)
        wait_for(lambda: len(ranges(c)) == 16 and is_settled(c), 90,
                 "the group has split and moved")
        equal(ranges(c), [(16 * i, 16 * i + 15) for i in range(16)])
        equal(c.query("select count(*) from skaidb.groups where placement = 1 "
                      "and members like '%4%'"), [(12,)])
        load.wait_all_writers()
        load.stop()
        load.only()
        load.verify()
        load.verify_copies()
        rows = c.rows("load", "all")
        c.query("reclaim")
        equal(c.rows("load", "all"), rows)
        equal(c.query("select count(*) from load where s = 3"),
              [(sum(r[1] == 3 for r in rows),)])
        c.query("repair cluster")
        c.quiet_logs()


@claim
def a_small_database_keeps_one_shard_until_it_grows() -> None:
    with cluster_with(5, storage_spread_size="1MB") as c:
        c.query("create table t (id int primary key, v text)")
        c.query("create table other (id int primary key) with (replication = 2)")
        c.query("insert into t values (0, ''); insert into other values (0)")
        groups = c.query("select members, leader from skaidb.groups "
                         "where placement > 0")
        equal(len({leader for _, leader in groups}), 2, "leaders")
        equal(sorted(",".join(m for m, _ in groups).split(",")), list("12345"))
        c.query("insert into t select g, repeat('x', 500) "
                "from generate_series(1, 3000) g")
        wait_for(lambda: len(ranges(c)) == 16 and is_settled(c), 90,
                 "the large placement has split and moved")
        equal(c.query("select count(*) from t"), [(3001,)])
        wait_for(lambda: leaders(c) == {1, 2, 3, 4, 5}, 60, "every node leads")
        equal(c.query("select count(*) from skaidb.ranges where placement = 2"), [(1,)])


@claim
def a_large_group_splits_up_to_the_number_of_slots():
    with cluster_with(1, storage_split_size="1kB", slots="4") as c:
        c.query("create table t (id int primary key, v int unique)")
        c.query("insert into t select g, -g from generate_series(1, 3000) g")
        c.query("delete from t where id % 3 = 0")
        wait_for(lambda: len(ranges(c)) == 4, 60, "it has split twice")
        equal(c.query("select count(*), min(v), max(id) from t"),
              [(2000, -2999, 2999)])
        equal(c.refusal("insert into t values (3, -1)").pgcode, "23505")
        equal(c.query("select bool_or(can_split) from skaidb.ranges"), [(False,)])


@claim
def a_lasting_load_of_single_rows_gets_more_leaders():
    with cluster_with(3, storage_split_after="1s", storage_split_rate="20") as c:
        over = threading.Event()
        wrong = []

        def read():
            connection = c.connect()
            cur, n = connection.cursor(), 0
            while not over.is_set():
                n += 1
                cur.execute("select id from works where id = %s", (n % 64,))
                if cur.fetchall() != [(n % 64,)]:
                    wrong.append(n)
            connection.close()

        reader = threading.Thread(target=read)
        reader.start()
        try:
            wait_for(lambda: leaders(c) == {1, 2, 3}, 60, "every node leads")
            check(reader.is_alive(), "a read failed")
        finally:
            over.set()
            reader.join()
        equal(wrong, [])
        equal(len(ranges(c)), 8)


def shards_of(c: Cluster, table: str) -> int:
    return c.query("select count(*) from skaidb.ranges where placement = "
                   "(skaidb.placement_of(%s, 1) ->> 'placement')::int", (table,))[0][0]


@claim
def small_and_idle_shards_merge_and_split_again() -> None:
    with cluster_with(4, storage_spread_size="2MB", storage_merge_after="1s",
                      storage_split_rate="1000000", slots="8") as c:
        fill = ("insert into ballast select g, repeat('x', 1000) "
                "from generate_series(1, 3000) g")
        c.query("create table ballast (id int primary key, v text);"
                "create table parent (id serial primary key, u int unique, v text);"
                "create table child (id serial primary key, p int references parent);"
                "create index on child (p)")
        c.query(fill)
        c.query("insert into parent (u) select -g from generate_series(1, 100) g;"
                "insert into child (p) select id from parent")

        def has_shards(n: int) -> bool:
            return is_settled(c) and all(
                shards_of(c, t) == n for t in ("ballast", "parent", "child", "works"))

        # The second merge leaves a placement that can be removed.
        for turn in (1, 2):
            wait_for(lambda: has_shards(8), 90, "the placement is spread")
            c.query("delete from ballast")
            wait_for(lambda: has_shards(1), 90, "its shards have merged")
            equal(c.refusal("insert into parent values (0, -7)").pgcode, "23505")
            equal(c.refusal("delete from parent where id = 7").pgcode, "23503")
            c.query("with p as (insert into parent (u) values (%s) returning id) "
                    "insert into child (p) select id from p", (turn,))
            equal(c.query("select count(distinct p) from child where p > 0"),
                  [(100 + turn,)])
            c.query("begin; create table t%d (id int primary key); "
                    "insert into t%d values (1); commit" % (turn, turn))
            equal(shards_of(c, "t%d" % turn), 1)
            if turn == 1:
                c.query(fill)
        wait_for(lambda: c.query("select count(distinct placement) from skaidb.ranges "
                                 "where placement > 1") == [(1,)], 90,
                 "the superseded placement is removed")
        c.stop()
        c.start()
        c.query("reclaim")
        equal(c.query("select count(*) from parent join child on p = parent.id"),
              [(102,)])
        equal(c.query("repair cluster")[0][1:3], (0, 0), "skipped, different")


if __name__ == "__main__":
    main()
