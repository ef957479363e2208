#!/usr/bin/python3
"""Indexes whose keys depend on ICU, after that library has changed."""
import os
import subprocess
from pathlib import Path
from unittest import mock

from lib import Cluster, main
from claims import check, claim, equal

TABLE = """create table t (k int primary key, name text collate "und-x-icu", v int);
    create unique index folded on t (lower(name));
    create index composed on t (normalize(name));
    create index letters on t (v) where name ~ '\\w';
    create unique index plain on t (name collate "C", lower(name collate "C"));
    create table p (like t) partition by list (k);
    create table p0 partition of p default;
    create index on p (upper(name));
    insert into t values (1, 'Äb', 0)"""
LOOKUP = "select k from t where normalize(name) = 'Äb'"


def other_icu(cluster):
    library = os.path.join(cluster.dir, "other_icu.so")
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library,
                    Path(__file__).with_name("other_icu.c")], check=True)
    return mock.patch.dict(os.environ, LD_PRELOAD=library,
                           ASAN_OPTIONS="verify_asan_link_order=0")


def outdated(cluster):
    return [name for name, in cluster.query(
        "select name from skaidb.indexes where failure ~ 'icu-250' order by 1")]


def check_upgrade_of_icu(cluster):
    equal(outdated(cluster), [])
    cluster.stop()
    with other_icu(cluster):
        cluster.start()
    equal(outdated(cluster),
          ["composed", "folded", "letters", "p0_upper_idx", "p_upper_idx"])
    for sql in ("insert into t values (2, 'äb')", "update t set name = 'x'",
                "insert into t values (2, 'c') on conflict do nothing",
                "delete from t where k = 1"):
        equal(cluster.refusal(sql).pgcode, "55000", sql)
    equal(cluster.query("update t set v = 1"), 1)
    equal(cluster.query(LOOKUP), [(1,)])
    check("composed" not in str(cluster.query("explain " + LOOKUP)), "it is used")

    cluster.query("reindex index folded")
    cluster.query("reindex table p")
    equal(outdated(cluster), [])
    equal(cluster.refusal("insert into t values (2, 'äb')").pgcode, "23505")
    equal(cluster.query(LOOKUP), [(1,)])
    check("composed" in str(cluster.query("explain " + LOOKUP)), "it is not used")


@claim
def a_mismatch_is_reported_until_reindex():
    with Cluster(0, 1) as cluster:
        cluster.query(TABLE)
        check_upgrade_of_icu(cluster)


@claim
def nondeterministic_keys_are_not_mixed_between_versions():
    with Cluster(0, 1) as cluster:
        cluster.query("""create collation ci
              (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
            create table u (name text collate ci primary key, v int);
            create index partial on u (v) where name <> 'root';
            insert into u values ('Ann', 1)""")
        cluster.stop()
        with other_icu(cluster):
            cluster.start()
        equal(outdated(cluster), ["partial", "u_pkey"])
        equal(cluster.refusal("insert into u values ('ANN')").pgcode, "55000")
        equal(cluster.query("select v from u where name = 'aNN'"), [(1,)])
        cluster.query("reindex table u")
        equal(cluster.refusal("insert into u values ('ANN')").pgcode, "23505")


ORDERED = """create table o (id text collate "und-x-icu" primary key,
        name text collate "und-x-icu" unique);
    insert into o values ('a', 'a'), ('C', 'C')"""
PAGE = "select name from o where name > 'a' order by name limit 5"


@claim
def an_index_with_an_outdated_order_hides_no_row():
    with Cluster(0, 1) as cluster:
        cluster.query(ORDERED)
        cluster.stop()
        with other_icu(cluster):
            cluster.start()
        equal(outdated(cluster), ["o_name_key", "o_pkey_order_idx"])
        cluster.query("insert into o values ('b', 'b')")
        equal(cluster.refusal("insert into o values ('x', 'C')").pgcode, "23505")
        equal(cluster.query(PAGE), [("b",), ("C",)])
        check("o_name_key" not in str(cluster.query("explain " + PAGE)), "it is used")
        cluster.query("reindex table o")
        equal(outdated(cluster), [])
        equal(cluster.query(PAGE), [("b",), ("C",)])


PARTITIONED = """create table r (w text collate "und-x-icu" primary key)
        partition by range (w);
    create table r1 partition of r for values from (minvalue) to ('m');
    create table r2 partition of r default partition by range (w);
    create table r3 partition of r2 default;
    create table n (k int) partition by range (k);
    create table n1 partition of n default;
    insert into r values ('a'), ('Z')"""


@claim
def partitions_with_an_outdated_order_hide_no_row():
    def partitions_read():
        plan = cluster.query("explain select * from r where w = 'a'")
        return str(plan).count(" on r")

    with Cluster(0, 1, level=9) as cluster:
        cluster.query(PARTITIONED)
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.raise_level()
        cluster.query("create table s (like r) partition by range (w);"
                      "create table s1 partition of s default")
        equal(partitions_read(), 1)
        cluster.stop()
        with other_icu(cluster):
            cluster.start()
        equal(partitions_read(), 2)
        for table in "r", "r3", "s":
            equal(cluster.refusal(f"insert into {table} values ('x')").pgcode, "55000")
        cluster.query("insert into n values (1)")
        cluster.query("reindex database postgres")
        cluster.query("insert into r values ('x'); insert into s values ('x')")
        equal(partitions_read(), 1)


@claim
def a_node_with_another_version_leaves_sorting_to_the_gateway():
    with Cluster(1, 1) as cluster:
        cluster.query("""create table o (name text collate "und-x-icu");
            insert into o values ('a'), ('C'), ('b')""")
        cluster.nodes[0].terminate()
        with other_icu(cluster):
            cluster.nodes[0].start()
        cluster.wait_works()
        equal(cluster.query(PAGE), [("b",), ("C",)])
        equal(cluster.query("select max(name) from o"), [("C",)])


@claim
def raising_the_level_records_the_versions_of_older_indexes():
    for nodes in 0, 2:
        with Cluster(nodes, 1, level=8) as cluster:
            cluster.query(TABLE)
            cluster.stop()
            cluster.settings = {}
            cluster.start()
            cluster.raise_level()
            check_upgrade_of_icu(cluster)


@claim
def a_node_with_another_version_than_the_gateway_computes_no_keys():
    with Cluster(1, 1) as cluster:
        cluster.query(TABLE)
        cluster.nodes[0].terminate()
        with other_icu(cluster):
            cluster.nodes[0].start()
        cluster.wait_works()
        cluster.query("insert into t values (2, 'c')")
        for sql in LOOKUP, "create unique index on t (upper(name))":
            check("version mismatch" in str(cluster.refusal(sql)), sql)


main()
