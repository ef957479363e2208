#!/usr/bin/python3
"""The reuse of object ids and temporary ids (doc/internals/ids.md)."""
import contextlib
import os
import tempfile

import psycopg2

from ids_lib import (ALL, SETTINGS, await_lap, leave_the_first_ids, oid, return_to,
                     skip)
from lib import Cluster, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source
from waiting import fails, rows, run

TEMPORARY = """
    create temp table t (k serial primary key, v text unique);
    insert into t (v) values ('%s');
    analyze t"""


def source(nodes, **settings):
    short = {name.removeprefix("SKAIDB_"): value for name, value in SETTINGS.items()}
    # A shard list would keep a dropped table's id out of the first lap.
    return Source(nodes, groups=2, sharding="hash", **short, **settings)


def sqlstate(session, sql):
    try:
        run(session, sql)
    except psycopg2.Error as e:
        return e.pgcode or "closed"
    return None


@claim
def a_session_reuses_its_temporary_ids():
    with Cluster(0, 1) as c, contextlib.closing(c.connect()) as s:
        run(s, "create temp table kept as select generate_series(1, 1000) k")
        seen = set()
        for lap in range(4):
            run(s, TEMPORARY % lap)
            equal(rows(s, "table t"), [(1, str(lap))])
            seen.add(rows(s, "select 't'::regclass::oid")[0][0])
            run(s, "drop table t", f"select skaidb.skip_ids('temporary', {ALL})")
        check(len(seen) < 4, "no id has been reused")
        equal(rows(s, "select count(*) from kept"), [(1000,)])
        run(s, "begin", f"select skaidb.skip_ids('temporary', {ALL})")
        fails(s, TEMPORARY % 0, psycopg2.errors.ProgramLimitExceeded)
        run(s, "rollback", TEMPORARY % 0)


@claim
def only_a_superuser_skips_ids():
    with Cluster(0, 1) as c, contextlib.closing(c.connect()) as s:
        equal(sqlstate(s, "select skaidb.skip_ids('other', 1)"), "22023")
        equal(sqlstate(s, "select skaidb.skip_ids('object', -1)"), "22023")
        equal(skip(c, 0) - skip(c, 7), 7)
        run(s, "create role plain", "set role plain")
        equal(sqlstate(s, "select skaidb.skip_ids('object', 1)"), "42501")


FORMER = """
    create table t (k int primary key, v text unique, w int);
    create index on t (w);
    create sequence s cache 100;
    create role r login"""
# Each needs an id, and must fail cleanly without one.
WITHOUT_IDS = (
    "create table a (k serial primary key, v int unique references kept)",
    "create index on kept (k)", "truncate kept restart identity", "vacuum full kept",
    "refresh materialized view m", "create role a", "create database a",
    "create schema a create table b (k int)", "create type a as enum ('b')",
    "begin; grant select on kept to public; commit", "select lo_create(0)",
    "create table a (like kept including all)", "create view a as table kept",
    "alter table kept add v serial unique", "reindex table m",
    "create publication a for table kept",
    "alter table kept add v float default random()", "create table a as table kept",
    "create function a() returns int return 1")


def archived(c):
    now = c.query("select clock_timestamp()::text")[0][0]
    wait_for(lambda: c.query("select 1 from skaidb.backups where kind = 'archive' "
                             "and as_of > %s", (now,)), 60, "the archive is current")
    return now


def create_at(c, first_id):
    """Outside a block, the statements take no id for their transaction."""
    for statement in FORMER.split(";"):
        c.query(statement)
    equal(oid(c, "t"), first_id or oid(c, "t"))
    return oid(c, "t")


@claim
def a_reused_id_has_nothing_of_its_former_owner():
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        archive = os.path.join(folder, "archive")
        c = stack.enter_context(source(2, archive_interval="500ms"))
        c.query("create table kept (k serial primary key); insert into kept values (7);"
                "create materialized view m as table kept; create index on m (k)")
        leave_the_first_ids(c)
        first = create_at(c, None)
        c.query("insert into t select k, 'old' || k, k from generate_series(1, 500) k;"
                "analyze t")
        c.query("delete from t where k > 100")
        c.stop()
        c.more["SKAIDB_ARCHIVE"] = archive  # its first base has these rows
        c.start()
        before = archived(c)
        idle, dropped = (stack.enter_context(contextlib.closing(c.connect()))
                         for _ in range(2))
        run(idle, "select nextval('s')", "create temp table own as select 1")
        run(dropped, "set session authorization r")
        c.query("drop table t; drop sequence s; drop role r")

        equal(skip(c, ALL), 0)
        for statement in WITHOUT_IDS:
            error = c.refusal(statement)
            equal(error and error.pgcode, "54000", statement)
        await_lap(c)
        return_to(c, first)
        create_at(c, first)
        c.query("insert into t values (1, 'old2', 3)")

        new = [(1, "old2", 3)]
        equal(c.query("table t"), new)
        equal(c.query("select * from t where w = 3"), new)
        equal(c.query("select count(*) from pg_stats where tablename = 't'"), [(0,)])
        equal(sqlstate(idle, "select currval('s')"), "55000")
        equal(rows(idle, "select nextval('s') from own"), [(1,)])
        check(sqlstate(dropped, "select 1"), "the session has become the new role")
        c.query("refresh materialized view m")
        equal(c.query("repair cluster")[0][2], 0, "replicas that differ")
        archived(c)
        c.stop()
        with Restored(archive) as server:
            equal(server.query("table t"), new)
            equal(server.query("truncate kept; table m"), [(7,)])
        with Restored(archive, "--until=" + before) as server:
            equal(server.query("select count(*) from t"), [(100,)])


main()
