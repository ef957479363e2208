#!/usr/bin/python3
"""A split table and its indexes follow the placement options and the members."""
from contextlib import closing

from lib import Cluster, main
from claims import claim, equal, wait_for

ROWS = 600


def split_cluster() -> Cluster:
    c = Cluster(5, 1, groups=1, sharding="range", options=("--zones", "a,b,c,a,b"))
    c.wait_works()
    c.query("alter cluster set (local_index_nodes = 0)")
    c.query("create table t (id int primary key, u int unique, n int)")
    c.query("create index on t (n)")
    c.query(f"insert into t select g, -g, g from generate_series(1, {ROWS}) g")
    c.query("select skaidb.split('t', 5)")
    return c


def rests_on(c: Cluster, nodes: str, replicas: int) -> None:
    """Waits until each shard has so many replicas, all among these nodes."""
    allowed = [f"skai{n}" for n in nodes]
    wait_for(
        lambda: c.query(
            "select bool_and(nodes <@ %s and cardinality(nodes) = %s)"
            " from skaidb.shards, pg_sleep(0.2) where name = 't'",
            (allowed, replicas),
        )[0][0]
        and not c.query("table skaidb.transitions"),
        120,
        f"{replicas} replicas on {allowed}",
    )


def is_whole(c: Cluster) -> None:
    """An atomic block changes all shards, and each index finds its rows."""
    with closing(c.connect()) as session:
        for sql in "begin atomic", "update t set n = -n", "commit":
            session.cursor().execute(sql)
    equal(c.query("select abs(sum(n)) from t"), [(ROWS * (ROWS + 1) // 2,)])
    for k in range(1, ROWS, 70):
        for condition in f"u = -{k}", f"n in ({k}, -{k})":
            equal(c.query("select id from t where " + condition), [(k,)])


@claim
def shards_keep_to_pins_zones_and_replication() -> None:
    with split_cluster() as c:
        for change, nodes, replicas in (
            ("set (nodes = ['skai3', 'skai5'])", "35", 2),
            ("reset (nodes)", "12345", 3),
            ("set (zones = ['a'], replication = 1)", "14", 1),
            ("set (zones = ['a', 'b'], replication = 3)", "1245", 3),
        ):
            c.query("alter table t " + change)
            is_whole(c)
            rests_on(c, nodes, replicas)
            equal(c.query("select skaidb.split('t', 6)"), [(6,)])
            rests_on(c, nodes, replicas)
        is_whole(c)
        equal(c.query("repair cluster")[0][2], 0, "replicas that differ")
        c.quiet_logs()


@claim
def shards_leave_a_dead_node_and_a_removed_one() -> None:
    with split_cluster() as c:
        c.query("alter cluster set (repair_after = '1s')")
        c.nodes[0].kill()
        rests_on(c, "2345", 3)
        is_whole(c)
        equal(c.query("select skaidb.split('t', 7)"), [(7,)])
        for name in "skai1", "skai2":
            c.query("alter cluster remove node %s", (name,))
        rests_on(c, "345", 3)
        wait_for(lambda: len(c.members()) == 3, 120, "the nodes are removed")
        c.nodes[2].kill()
        is_whole(c)


if __name__ == "__main__":
    main()
