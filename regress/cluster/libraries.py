#!/usr/bin/python3
"""Indexes whose keys depend on ICU, after that library has changed."""
import os
import subprocess
from contextlib import closing
from pathlib import Path
from unittest import mock
from urllib.request import ProxyHandler, build_opener

from lib import Cluster, free_ports, main, wait_for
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


ACCOUNTS = """create table account (id int primary key, email text unique,
        token text, team int, nick varchar(20), hits int default 0);
    create index by_token on account (token);
    create unique index by_nick on account (team, lower(nick) desc);
    insert into account select g, g || '@example.org', md5((g / 2)::text), g % 7,
        'N ' || g from generate_series(2, 3001) g;
    create table login (email text references account (email));
    insert into login values ('9@example.org')"""
LOOKUPS = {
    "email = '70@example.org'": [70],
    "email in ('8@example.org', 'none', '900@example.org') and id > 8": [900],
    "team = 1 and lower(nick) = 'n 8'": [8],
    "token = md5('40')": [80, 81],
    "token in (md5('1'), md5('9'), 'none')": [2, 3, 18, 19],
    "token = 'none'": [],
}


def ids_where(condition):
    return f"select id from account where {condition} order by id + 0"


def scanned(cluster):
    """The nodes' HTTP ports follow that of the gateway or of the single server."""
    first, total = int(cluster.options[-1]), 0
    for port in range(first + bool(cluster.nodes), first + len(cluster.nodes) + 1):
        url = f"http://127.0.0.1:{port}/metrics"
        with build_opener(ProxyHandler({})).open(url, timeout=60) as page:
            rest = page.read().split(b"\nskaidb_node_rows_scanned_total ")[1]
            total += int(rest.split()[0])
    return total


def english():
    return "--locale", "en_US.UTF-8", "--http-port", str(free_ports())


def check_lookups(cluster):
    for condition, ids in LOOKUPS.items():
        sql = ids_where(condition)
        equal([k for k, in cluster.query(sql)], ids, sql)
        wait_for(lambda: "Seq Scan" not in str(cluster.query("explain " + sql)),
                 60, sql)
    cluster.query("analyze account")
    before = scanned(cluster)
    for condition, ids in LOOKUPS.items():
        equal([k for k, in cluster.query(ids_where(condition))], ids, condition)
        equal(cluster.query("select count(*) from account where " + condition),
              [(len(ids),)])
        equal(cluster.query("update account set hits = hits + 1 where " + condition),
              len(ids))
    check(scanned(cluster) - before < 3000, "a lookup has read the table")


def check_changes(cluster):
    equal(cluster.refusal("insert into account values (0, '9@example.org')").pgcode,
          "23505")
    equal(cluster.refusal("insert into login values ('none')").pgcode, "23503")
    equal(cluster.refusal("delete from account where id = 9").pgcode, "23503")
    for end in "rollback", "commit":
        with closing(cluster.connect()) as connection:
            session = connection.cursor()
            session.execute("""begin; insert into account values (1, 'new', md5('50'));
                update account set token = 'moved', email = null where id = 100""")
            for condition, ids in (("token = md5('50')", [1, 101]),
                                   ("token = 'moved'", [100]),
                                   ("email = 'new'", [1]), ("email is null", [100]),
                                   ("email = '100@example.org'", [])):
                session.execute(ids_where(condition))
                equal([k for k, in session], ids, condition)
            session.execute(end)
    equal(cluster.query(ids_where("token = md5('50')")), [(1,), (101,)])
    # So many rows are found by a scan of the table.
    cluster.query("update account set token = 'many' where id > 2000")
    equal(cluster.query("select count(*), min(id) from account where token = 'many'"),
          [(1001, 2001)])


@claim
def equality_uses_indexes_with_an_outdated_order():
    for nodes, sharding in (0, "range"), (3, "hash"):
        with Cluster(nodes, 1, level=10, sharding=sharding,
                     options=english()) as cluster:
            cluster.query(ACCOUNTS)
            cluster.stop()
            cluster.settings = {}
            with other_icu(cluster):
                cluster.start()
            equal(outdated(cluster), ["account_email_key", "by_nick", "by_token"])
            plan = cluster.query("explain " + ids_where("email = 'x'"))
            check("account_email_key" in str(plan), plan)
            cluster.raise_level()
            check_lookups(cluster)
            check_changes(cluster)
            cluster.query("reindex database postgres")
            equal(outdated(cluster), [])
            check_lookups(cluster)


@claim
def the_built_in_order_does_not_depend_on_icu():
    with Cluster(0, 1, options=english()) as cluster:
        cluster.query(ACCOUNTS)
        cluster.query("create index on account (id) where token > 'f'")
        cluster.query(PARTITIONED.replace('collate "und-x-icu"', ""))
        cluster.stop()
        with other_icu(cluster):
            cluster.start()
        equal(outdated(cluster), [])
        check_lookups(cluster)
        check_changes(cluster)
        cluster.query("insert into r values ('-x')")
        equal(cluster.query("select w from r3 order by w"), [("-x",), ("Z",)])
        page = "explain select * from account where token > 'a' order by token limit 3"
        check("by_token" in str(cluster.query(page)), "the order is not used")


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
