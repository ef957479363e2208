#!/usr/bin/python3
"""Schema changes that need many catalog entries, beside other DDL and crashes."""
import os
import tempfile
import threading
from contextlib import contextmanager

import psycopg2
from lib import LONG, Cluster, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

# Without --long, a comment makes few tables as large as many.
TABLES, PADDING = (10000, 0) if LONG else (300, 20000)
STATE = """select count(*), count(relacl),
        count(*) filter (where relkind = 'r' and relnatts = 3)
    from pg_class c join pg_namespace n on n.oid = relnamespace
    where nspname = 'big'"""
ABSENT, CREATED = (0, 0, 0), (4 * TABLES, 0, 0)
GRANTED, ALTERED = (4 * TABLES, TABLES, 0), (4 * TABLES, TABLES, TABLES)


def state(server, **more):
    return server.query(STATE, **more)[0]


def for_each_table(cur, sql):
    for i in range(TABLES):
        cur.execute(sql.format("big.t%d" % i))


def begin_creation(connection):
    cur = connection.cursor()
    cur.execute("begin; create schema big")
    sql = "create table {0} (id serial primary key, u int unique)"
    if PADDING:
        sql += "; comment on table {0} is '%s'" % ("x" * PADDING)
    for_each_table(cur, sql)
    return cur


@contextmanager
def repeating(step):
    over, errors = threading.Event(), []

    def run():
        try:
            while not over.is_set():
                step()
        except Exception as e:
            errors.append(e)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join(120)
    equal(errors, [])


def steady_ddl(cluster):
    cur = cluster.connect(1).cursor()
    return repeating(lambda: cur.execute("create or replace view v as select 1"))


def change(cluster, cur, sql, before, after):
    """Another gateway sees only the two states, and in that order."""
    seen = [state(cluster, gateway=1)]
    with steady_ddl(cluster), \
            repeating(lambda: seen.append(state(cluster, gateway=1))):
        cur.execute(sql)
    seen.append(state(cluster, gateway=1))
    equal((seen[0], seen[-1]), (before, after), sql)
    check(set(seen) <= {before, after}, sql, set(seen))
    equal(set(seen[seen.index(after):]), {after}, sql)


def commit_in_background(cur):
    def run():
        try:
            cur.execute("commit")
        except psycopg2.Error:
            pass  # the caller checks the outcome through another session

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread


def until_visible(cluster):
    cur = cluster.connect(1).cursor()
    wait_for(lambda: cur.execute("select to_regnamespace('big')") or
             cur.fetchone()[0], 60, "the schema is published")


def write_last_table(server, **more):
    equal(server.query("insert into big.t%d (u) values (1) returning u" %
                       (TABLES - 1), **more), [(1,)])


@claim
def every_observer_sees_all_of_a_change_or_nothing():
    with Cluster(nodes=1, groups=1) as cluster:
        cur = begin_creation(cluster.connect())
        cur.execute("insert into big.t0 (u) values (7)")
        cur.execute("savepoint s; drop schema big cascade; rollback to s")
        change(cluster, cur, "commit", ABSENT, CREATED)
        change(cluster, cur, "grant select on all tables in schema big to public",
               CREATED, GRANTED)
        cur.execute("begin; drop schema big cascade")
        change(cluster, cur, "rollback", GRANTED, GRANTED)
        cur.execute("begin")
        for_each_table(cur, "alter table {0} add w int")
        change(cluster, cur, "commit", GRANTED, ALTERED)
        equal(cluster.query("table big.t0"), [(1, 7, None)])
        write_last_table(cluster)
        change(cluster, cur, "drop schema big cascade", ALTERED, ABSENT)
        cluster.quiet_logs()


@claim
def a_commit_survives_its_gateway_and_all_nodes():
    with Cluster(groups=1) as cluster:
        cluster.wait_voters(3)
        committing = commit_in_background(begin_creation(cluster.connect()))
        until_visible(cluster)
        for p in cluster.gateways[:1] + cluster.nodes:
            p.kill()
        committing.join(60)
        equal(state(cluster, gateway=1), CREATED)
        for p in cluster.nodes + cluster.gateways[:1]:
            p.start()
        cluster.wait_works()
        equal(state(cluster), CREATED)
        write_last_table(cluster)


@claim
def backups_before_and_during_the_commit_are_whole():
    with tempfile.TemporaryDirectory(prefix="skaidb-backup.") as scratch:
        before, during = (os.path.join(scratch, name) for name in "ab")
        with Source(1, 2) as cluster:
            cur = begin_creation(cluster.connect())
            cluster.query("backup to %s", (before,))
            committing = commit_in_background(cur)
            until_visible(cluster)
            cluster.gateways[0].kill()
            committing.join(60)
            cluster.query("backup to %s", (during,), gateway=1)
        with Restored(before) as server:
            equal(state(server), ABSENT)
            server.query("create schema big")
        with Restored(during) as server:
            equal(state(server), CREATED)
            write_last_table(server)


@claim
def a_large_database_is_fetched_and_dropped_beside_steady_ddl():
    with Cluster(nodes=1, groups=1) as cluster:
        cluster.query("create database other")
        other = psycopg2.connect(host="127.0.0.1", port=cluster.port,
                                 user="postgres", dbname="other")
        other.autocommit = True
        begin_creation(other).execute("commit")
        cluster.gateways[0].kill()
        with steady_ddl(cluster):
            cluster.gateways[0].start()
            wait_for(lambda: not cluster.refusal("select 1"), 60,
                     "the gateway has fetched the catalog")
            cluster.query("drop database other with (force)")
        equal(cluster.query("select 1 from pg_database where datname = 'other'"), [])
        cluster.query("create database other")


@claim
def rows_are_counted_in_more_tables_than_one_reply_holds():
    with Cluster(nodes=1, groups=1) as cluster:
        for first in range(0, 4200, 100):
            cluster.query(";".join("create table c%d as select 1" % i
                                   for i in range(first, first + 100)))
        equal(cluster.query("select count(*) from pg_stat_user_tables "
                            "where relname like 'c%' and n_live_tup = 1"), [(4200,)])


@claim
def below_level_9_the_size_is_limited():
    with Cluster(nodes=1, gateways=1, level=8) as cluster:
        try:
            begin_creation(cluster.connect())
        except psycopg2.errors.ProgramLimitExceeded:
            equal(state(cluster), ABSENT)
            return
        check(False, "older gateways could not have published this")


main()
