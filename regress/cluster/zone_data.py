#!/usr/bin/python3
"""Indexes and rewrites on hosts whose time zone data differ."""
import os
import shutil
import tempfile
from contextlib import contextmanager
from unittest import mock

from lib import Cluster, main
from claims import check, claim, equal

# What the zone Area/City means at the gateway, and at each node.
GATEWAY, NODES = "Asia/Tokyo", ("Europe/Berlin", "America/Lima", "Asia/Dubai")
LOCAL = "(at at time zone 'Area/City')"
OLD = "set skaidb.compatibility_level = 11; "
TABLE = """create table t (id int primary key, at timestamptz, n int);
    insert into t select g, timestamptz '2024-01-01 00:00+00' + g * interval '1 day', g
    from generate_series(0, 199) g; analyze t"""
# The row with the id 31, by the gateway's rules.
LOOKUP = f"select id from t where {LOCAL} = '2024-02-01 09:00'"
COPY = "insert into t values (-1, '2024-02-01 00:00+00', -1)"


def zone_folder(parent, zone):
    folder = tempfile.mkdtemp(dir=parent)
    os.mkdir(folder + "/Area")
    shutil.copy("/usr/share/zoneinfo/" + zone, folder + "/Area/City")
    return folder


@contextmanager
def unequal_hosts():
    with tempfile.TemporaryDirectory() as parent:
        with mock.patch.dict(os.environ, TZDIR=zone_folder(parent, GATEWAY)):
            cluster = Cluster(3, 1, groups=4)
        with cluster, mock.patch.dict(os.environ):
            for node, zone in zip(cluster.nodes, NODES):
                os.environ["TZDIR"] = zone_folder(parent, zone)
                node.terminate()
                node.start()
                cluster.wait_works()
            yield cluster


def check_lookup(cluster, sql, rows, session=""):
    plan = str(cluster.query(f"{session}explain {sql}"))
    check("Seq Scan" not in plan, plan)
    equal(cluster.query(session + sql), rows, sql)


def check_unique_index(cluster, session=""):
    check_lookup(cluster, LOOKUP, [(31,)], session)
    equal(cluster.refusal(session + COPY).pgcode, "23505")
    equal(cluster.query(f"{session}{COPY} on conflict ({LOCAL}) do update"
                        " set n = t.n returning id"), [(31,)])


@claim
def every_replica_has_the_entries_that_the_gateway_computed():
    with unequal_hosts() as cluster:
        cluster.query(TABLE)
        cluster.query(f"create unique index concurrently on t ({LOCAL})")
        cluster.query(f"create index on t (n) where {LOCAL}::time = '09:00'")
        cluster.query("insert into t values (200, '2025-01-01 00:00+00', 200)")
        cluster.query("update t set at = at + interval '1 hour' where id = 7")
        cluster.query("create table copy as table t")
        cluster.query(f"alter table copy alter at type timestamp using {LOCAL}")
        equal(cluster.query("select at::time::text, count(*) from copy"
                            " group by 1 order by 1"),
              [("09:00:00", 200), ("10:00:00", 1)])
        check_unique_index(cluster, OLD)
        # Each node's absence makes the others serve its shards.
        for node in cluster.nodes[:2]:
            node.terminate()
            cluster.wait_works()
            check_unique_index(cluster)
            check_lookup(cluster, f"select count(*) from t where {LOCAL}"
                         " between '2024-01-08 09:30' and '2024-01-10 09:00'", [(3,)])
            check_lookup(cluster, f"select id from t where {LOCAL}::time = '09:00'"
                         " and n in (6, 7, 200) order by n", [(6,), (200,)])
            node.start()
            cluster.wait_works()


@claim
def reindex_converts_the_index_of_an_older_program():
    with unequal_hosts() as cluster:
        cluster.query(TABLE)
        cluster.query(f"{OLD}create index on t ({LOCAL})")
        cluster.query(f"{OLD}reindex table t")
        check_lookup(cluster, LOOKUP, [])
        cluster.query("reindex table concurrently t")
        check_lookup(cluster, LOOKUP, [(31,)])
        cluster.query(f"{OLD}reindex table t")
        check_lookup(cluster, LOOKUP, [(31,)], OLD)


@claim
def older_programs_and_fixed_offsets_get_no_rewrite():
    with Cluster(0, 1) as cluster:
        cluster.query(TABLE)
        versions = "select xmin::text from t where id = 1"
        before = cluster.query(versions)
        for zone in "UTC", "Etc/UTC", "est", "+05:30", "UTC-3":
            cluster.query(f"create index on t ((at at time zone '{zone}'))")
        cluster.query(f"{OLD}create unique index on t ((at at time zone 'CET0CEST'))")
        equal(cluster.query(versions), before)
        cluster.query("create index on t ((at at time zone 'Asia/Tokyo'))")
        check(cluster.query(versions) != before, "the table is not rewritten")


@claim
def partitions_match_indexes_of_either_kind():
    index = "create index on %s ((at at time zone 'Asia/Tokyo')) where id > 0"
    indexes = "select count(*) from pg_indexes where schemaname = 'public'"
    with Cluster(0, 1) as cluster:
        cluster.query("""create table p (id int, at timestamptz) partition by list (id);
            create table p1 partition of p for values in (1); create table p2 (like p);
            create table p3 (like p); insert into p values (1, 'epoch')""")
        for sql in (OLD + index % "p", index % "p2", OLD + index % "p3",
                    "alter table p attach partition p2 for values in (2)",
                    "reindex table p",
                    "alter table p attach partition p3 for values in (3)"):
            cluster.query(sql)
        equal(cluster.query(indexes), [(4,)])
        check_lookup(cluster, "select id from p where id > 0 and"
                     " at at time zone 'Asia/Tokyo' = '1970-01-01 09:00'", [(1,)],
                     "set enable_seqscan = off; ")


main()
