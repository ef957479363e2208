#!/usr/bin/python3
"""The reuse of ids and OIDs (doc/internals/ids.md)."""
import contextlib
import os
import re
import shutil
import tempfile

import psycopg2

from ids_lib import (ALL, SETTINGS, await_lap, leave_the_first_ids, oid, return_to,
                     skip)
from lib import Cluster, main
from claims import check, claim, equal, wait_for
from replication_lib import of_cluster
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


@claim
def large_objects_and_checks_reuse_their_oids():
    with Cluster(0, 1) as c:
        c.query("create sequence probe")
        first = c.query("select lo_create(0)")[0][0]
        # The hidden schema has the next id, and then comes its sequence.
        c.query("select setval(%s::regclass, %s)", (oid(c, "probe") + 2, ALL - 2))
        equal(c.query("select lo_create(0)"), [(ALL - 1,)])
        check(first < c.query("select lo_create(0)")[0][0] < first + 10, "no wrap")
        c.query("create table t (k int constraint a check (k > 0) check (k < 9))")
        checks = "select oid from pg_constraint where contype = 'c' order by 1"
        before = c.query(checks)
        c.query("alter table t drop constraint a")
        c.query("alter table t add constraint b check (k > 1)")
        equal(c.query(checks), before)


@claim
def each_of_thousands_of_checks_has_its_own_oid():
    with Cluster(0, 1) as c:
        checks = ", ".join(f"constraint c{i} check (k <> {i})" for i in range(2100))
        c.query(f"create table t (k int, {checks})")
        c.query("create table u (k int primary key constraint c1 check (k <> 1))")
        equal(c.query("""
            select count(distinct oid) from pg_constraint
            where pg_get_constraintdef(oid) = format('CHECK ((k <> %s))',
                                                     substr(conname, 2))"""), [(2101,)])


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


def run_each(c, script):
    """Outside a block, the statements take no id for their transaction."""
    for statement in script.split(";"):
        c.query(statement)


def create_at(c, first_id):
    run_each(c, FORMER)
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
        idle, dropped, granter = (stack.enter_context(contextlib.closing(c.connect()))
                                  for _ in range(3))
        run(granter, "create temp table shared ()", "grant select on shared to r")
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
        check(sqlstate(granter, "select 1"), "the new role has an old privilege")
        c.query("refresh materialized view m")
        equal(c.query("repair cluster")[0][2], 0, "replicas that differ")
        archived(c)
        c.stop()
        with Restored(archive) as server:
            equal(server.query("table t"), new)
            equal(server.query("truncate kept; table m"), [(7,)])
        with Restored(archive, "--until=" + before) as server:
            equal(server.query("select count(*) from t"), [(100,)])


def next_lap_from(c, first):
    skip(c, ALL)
    await_lap(c)
    return_to(c, first)


OWNERS = """
    create table t (k int primary key, v text);
    create role {role};
    create type mood as enum ({labels});
    create type pair as ({fields});
    create table moods (m mood);
    alter table t owner to {role};
    create role {role}_tuned login"""
OWNER_IDS = """
    select 't'::regclass::oid, relowner, 'mood'::regtype::oid, 'pair'::regtype::oid
    from pg_class where relname = 't'"""


@claim
def backups_cursors_and_settings_tell_the_owners_of_an_id_apart():
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        c = stack.enter_context(source(1))
        old, new = (os.path.join(folder, name) for name in ("old", "new"))
        leave_the_first_ids(c)
        run_each(c, OWNERS.format(role="former", labels="'sad', 'glad'",
                                  fields="a int, b text"))
        ids = c.query(OWNER_IDS)
        c.query("alter role former_tuned in database postgres set work_mem = '77MB'")
        c.query("insert into t values (1, 'old'), (2, 'old');"
                "insert into moods values ('sad')")
        c.query("backup to %s", (old,))
        cursor = stack.enter_context(contextlib.closing(c.connect()))
        run(cursor, "declare c cursor with hold for select (1, 'b')::pair")
        run_each(c, "drop table t, moods; drop type mood, pair;"
                 "drop role former, former_tuned")

        next_lap_from(c, ids[0][0])
        run_each(c, OWNERS.format(role="stranger", labels="'dull', 'sad', 'glad'",
                                  fields="a point"))
        equal(c.query(OWNER_IDS), ids)
        c.query("insert into t values (2, 'new')")

        equal(c.query("select setconfig from pg_db_role_setting, pg_roles r "
                      "where r.oid = setrole"), [])
        check(sqlstate(cursor, "fetch c"), "the cursor shows its row as the new type")
        c.query("restore table t from %s as t_old", (old,))
        equal(c.query("select tableowner from pg_tables where tablename = 't_old'"),
              [("former",)])
        c.query("restore table moods from %s as moods_old", (old,))
        equal(c.query("table moods_old"), [("sad",)])
        c.query("backup to %s incremental from %s", (new, old))
        c.query("restore table t from %s as t_new", (new,))
        equal(c.query("table t_new"), [(2, "new")])


@claim
def a_subscription_follows_its_publisher_into_the_next_lap():
    with source(1) as c, contextlib.closing(of_cluster(c)) as publisher, \
            contextlib.closing(publisher.fresh("replica")) as replica:
        def arrives(table, expected):
            wait_for(lambda: replica("table " + table) == expected, 120, "it arrives")

        tables = ("create table former (k int primary key, v text)",
                  "create table later (v text, k int primary key)")
        replica(*tables)
        publisher("create table kept (k int primary key)")
        replica("create table kept (k int primary key)")
        leave_the_first_ids(c)
        publisher(tables[0], "create publication p for all tables")
        first = oid(c, "former")
        replica("create subscription s connection '%s' publication p"
                % publisher.conninfo())
        publisher("insert into former values (1, 'old')")
        arrives("former", [(1, "old")])
        publisher("drop table former", "insert into kept values (1)")

        next_lap_from(c, first)
        publisher(tables[1])
        equal(oid(c, "later"), first)
        replica("alter subscription s refresh publication")
        publisher("insert into later values ('new', 2)", "insert into kept values (2)")
        arrives("kept order by 1", [(1,), (2,)])
        arrives("later", [("new", 2)])
        equal(replica("table former"), [(1, "old")])


def recover(c, survivors, into, *options):
    """Returns the status and the output of the plan, or else of the recovery."""
    def run_with(*more):
        return c.nodes[0].run(*options, *more, seconds=120,
                              replace={"--dir": into, "--recover": survivors})

    status, said = run_with()
    if status:
        return status, said
    return run_with("--confirm", re.search(r"--confirm (\w+)", said)[1])


def lose_after_laps(c, laps):
    """Leaves the table t with one new row on the first node. Returns that node's
    directory, and an older one in which t's id has 50 other rows."""
    data, other = (node.option("dir") for node in c.nodes)
    c.query("alter cluster set (replication = 2)")
    witness = c.new_node(3, "--join=" + c.nodes[0].option("listen"), "--witness")
    witness.settings = c.nodes[1].settings = SETTINGS
    witness.start()
    try:
        leave_the_first_ids(c)
        c.query("create table t (k int primary key, v text)")
        first = oid(c, "t")
        c.query("insert into t select k, 'old' from generate_series(1, 50) k")
        c.wait_replicas(2)
        c.rows("t", "all")
        c.nodes[1].terminate()
        shutil.copytree(other, other + ".outdated")
        c.nodes[1].start()
        c.wait_works()
        c.query("drop table t")
        next_lap_from(c, first)
        c.query("create table t (k int primary key, v text)")
        equal(oid(c, "t"), first)
        c.query("insert into t values (2, 'new')")
        for _ in range(laps - 1):
            skip(c, ALL)
            await_lap(c)
        equal(len(c.members()), 3)
    finally:
        witness.kill()
    c.rows("t", "all")
    for process in c.nodes + c.gateways:
        process.kill()
    os.rename(data, data + ".lost")
    return data + ".lost", other + ".outdated"


def recovers_the_new_row(c, survivors):
    status, said = recover(c, survivors, c.nodes[0].option("dir"))
    equal(status, 0, said)
    c.nodes[0].start()
    c.gateways[0].start()
    c.wait_works()
    equal(c.query("table t"), [(2, "new")])


@claim
def an_outdated_survivor_adds_no_rows_of_a_former_owner():
    with source(2) as c:
        recovers_the_new_row(c, ",".join(lose_after_laps(c, 1)))


@claim
def a_survivor_from_before_the_listed_laps_is_refused():
    with source(2) as c:
        current, outdated = lose_after_laps(c, 3)
        status, said = recover(c, f"{current},{outdated}", c.nodes[0].option("dir"))
        check(status and f'"{outdated}" is so much older' in said, said)
        status, said = recover(c, outdated, outdated + ".fork", "--fork")
        equal(status, 0, said)
        recovers_the_new_row(c, current)


main()
