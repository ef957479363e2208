#!/usr/bin/python3
"""Publications and replication slots, compared with PostgreSQL's."""
import contextlib
import itertools
import os
import select
import subprocess
import tempfile

import psycopg2.extras
from lib import HERE, PG_BIN, Cluster, check, equal, main, wait_for
from claims import claim
from replication_lib import Database, Postgres, of_cluster, same_states
from restored import Restored, Source

JAR = "/usr/share/java/postgresql.jar"
servers = contextlib.ExitStack()
shared = {}
numbers = itertools.count()
LARGE = "(select string_agg(md5(g::text), '') from generate_series(1, 9000) g)"


def pair():
    """New databases of the cluster and of PostgreSQL."""
    if not shared:
        shared["cluster"] = Cluster(groups=4)
        shared["oracle"] = servers.enter_context(Postgres())
    name = "d%d" % next(numbers)
    return of_cluster(shared["cluster"]).fresh(name), shared["oracle"].fresh(name)


def create_slot(db, plugin="test_decoding"):
    db("select pg_create_logical_replication_slot('%s', '%s')" % (db.name, plugin))


def changes(db, verb="get", limits="null, null"):
    return [
        r[0]
        for r in db(
            "select data from pg_logical_slot_%s_changes('%s', %s, "
            "'include-xids', '0', 'skip-empty-xacts', '1')" % (verb, db.name, limits)
        )
    ]


def messages(db, *options):
    """Those of pgoutput about rows, with table names in place of OIDs."""
    out, names = [], {}
    for (data,) in db(
        "select data from pg_logical_slot_get_binary_changes('%s', null, null, "
        "'proto_version', '1', %s)" % (db.name, ", ".join(map(repr, options)))
    ):
        data = bytes(data)
        if data[:1] == b"R":
            names[data[1:5]] = data[5:]
        elif data[:1] in b"IUD":
            out.append((data[:1], names[data[1:5]], data[5:]))
        elif data[:1] == b"T":
            out.append(sorted(names[data[i:i + 4]] for i in range(6, len(data), 4)))
        else:
            out.append(data[:1])
    return out


@claim
def test_decoding_prints_what_postgresql_prints():
    dbs = pair()
    for db in dbs:
        db(
            "create type mood as enum ('sad', 'ok')",
            "create domain d as int check (value > 0)",
            """create table t (id int primary key, gone int, "A b" text,
              n numeric(5, 2), m mood, d d, b bool, f float8, a int[], j jsonb,
              v varbit, c char(3), big text,
              g int generated always as (id * 2) stored)""",
            "alter table t drop gone",
            "create table bare (a int, b text)",
            "create table whole (a int, b text)",
            "alter table whole replica identity full",
            "create table x (id int primary key, u int not null, v int)",
            "create unique index xu on x (u)",
            "alter table x replica identity using index xu",
            "create unlogged table quiet (a int)",
            "create table kid (id int references x)",
        )
        create_slot(db)
    for sql in (
        (
            "insert into t values (1, 'it''s', 1.5, 'ok', 3, true, 'NaN', '{1,null}',"
            " '{\"a\": 1}', '101', 'x')"
        ),
        "update t set n = null, big = " + LARGE,
        "update t set b = false",
        "update t set b = b",
        "delete from t",
        "insert into bare values (1, null)",
        "update bare set b = 'x'",
        "delete from bare",
        "insert into whole values (1, null)",
        "update whole set b = " + LARGE,
        "delete from whole",
        "insert into x values (1, 1, 1)",
        "update x set v = 2",
        "update x set u = 2",
        "select from x for update",
        "insert into kid values (1)",
        "delete from kid",
        "insert into quiet values (1)",
        "begin; insert into x values (5, 5, 5); rollback",
        (
            "begin; insert into x values (6, 6, 6); savepoint s; insert into x values"
            " (7, 7, 7); rollback to s; commit"
        ),
        "begin; delete from x where id = 6; insert into x values (6, 8, 8); commit",
        (
            "begin; alter table x add w int default 7; update x set v = 0 where id = 1;"
            " commit"
        ),
        "alter table x alter v type bigint",
        "update x set v = 1e10 where id = 6",
        "alter table x rename to y",
        "delete from y where id = 6",
        (
            "begin; create table late (a int primary key); insert into late values (1);"
            " commit"
        ),
        "create table copied as select 1 as a",
        "truncate bare",
        "begin; truncate late; insert into late values (2); commit",
        (
            "begin; create type shade as enum ('red'); alter table late add s shade; "
            "insert into late values (3, 'red'); commit"
        ),
        "insert into late values (4, 'red'); commit; drop table late; drop type shade",
    ):
        for db in dbs:
            db(sql)
        equal(changes(dbs[0]), changes(dbs[1]), sql)


@claim
def pgoutput_sends_what_postgresql_sends():
    dbs = pair()
    for db in dbs:
        db(
            "create table t (gone int, id int primary key, a text, b int, big text)",
            "alter table t drop gone",
            "create table f (id int primary key, n int)",
            "alter table f replica identity full",
            "create schema s",
            "create table s.t (id int primary key)",
            "create table p (id int primary key, v text) partition by range (id)",
            "create table p1 partition of p for values from (0) to (10)",
            "create table p2 (v text, id int not null)",
            "alter table p attach partition p2 for values from (10) to (20)",
            (
                "create publication listed for table t (id, b, big) where (id > 1), f"
                " where (n < 5), p"
            ),
            (
                "create publication more for table f where (n = 7), p where (id <> 3) "
                "with (publish_via_partition_root)"
            ),
            "create publication ins for tables in schema s with (publish = 'insert')",
            "create publication everything for all tables",
        )
        create_slot(db, "pgoutput")
    for options in (
        ("listed",),
        ("listed, more, ins",),
        ("everything", "binary", "true"),
    ):
        for sql in (
            "insert into t values (1, 'a', 1)",
            "insert into t values (2, 'b', 2)",
            "update t set b = 3 where id = 2",
            "delete from t where id = 2",
            "insert into f values (1, 1)",
            "update f set n = 6",
            "update f set n = 7",
            "update f set n = 2",
            "update f set n = 3",
            "insert into s.t values (1)",
            "delete from s.t",
            "insert into p values (1, 'x')",
            "insert into p values (3, 'y')",
            "insert into p values (11, 'z')",
            "update p set v = 'w' where id = 11",
            "delete from p where id = 11",
            "truncate p1",
            "truncate t, f, p, s.t",
        ):
            for db in dbs:
                db(sql)
            equal(
                *(messages(db, "publication_names", *options) for db in dbs),
                (options, sql)
            )
    for sql in (
        "select * from pg_publication_tables order by 1, 2, 3",
        (
            "select pubname, puballtables, pubinsert, pubupdate, pubviaroot "
            "from pg_publication order by 1"
        ),
        (
            "select prrelid::regclass::text, prattrs::text, pg_get_expr(prqual,"
            " prrelid) from pg_publication_rel order by 1, 3"
        ),
    ):
        equal(dbs[0](sql), dbs[1](sql), sql)


@claim
def definitions_fail_as_in_postgresql():
    same_states(
        *pair(),
        (
            (
                "create table t (id int primary key, a int, g int generated always as"
                " (a) stored)"
            ),
            "create table bare (a int)",
            "create view v as table t",
            "create unlogged table u (a int)",
            "create table p (a int) partition by list (a)",
            "create table p1 partition of p default",
            (
                "create function f(int) returns bool immutable language plpgsql as"
                " 'begin return true; end'"
            ),
            (
                "create function inlined(int) returns bool immutable language sql as"
                " 'select $1 > 0'"
            ),
            "create operator @@@ (rightarg = int, function = inlined)",
            "create type e as enum ('a')",
            "create domain d as int",
            "create table typed (e e, d d)",
            *(
                "create publication x for table " + what
                for what in (
                    "t where (inlined(a))",
                    "t where (@@@ a)",
                    "t where (a::d > 0)",
                    "typed where (e = 'a')",
                    "typed where (d > 0)",
                    "v",
                    "u",
                    "missing",
                    "t (g)",
                    "t (a, a)",
                    "t (nothing)",
                    "p (a)",
                    "t where (f(a))",
                    "t where (a > random())",
                    "t where (a in (select 1))",
                    "t where (a)",
                    "t where (ctid = '(0,1)')",
                    "p where (a > 1)",
                    "t (a), t",
                    "t (id), tables in schema public",
                    "t with (publish = 'upsert')",
                    "t with (other = 1)",
                    "t with (publish = '', publish = '')",
                )
            ),
            "create publication x for tables in schema pg_catalog",
            "create publication x for table t where (a > 1), bare, p",
            "create publication x",
            "update t set a = 1",
            "delete from bare",
            "update bare set a = 1",
            "insert into p values (1)",
            "delete from p",
            "create table i (a int not null unique, b int not null)",
            "alter table i replica identity using index i_a_key",
            "alter table i alter a drop not null",
            "alter table i alter b drop not null",
            "alter table i replica identity default",
            "alter table i alter a drop not null",
            "alter table t set unlogged",
            "alter table t set logged",
            "alter table p1 set unlogged",
            "alter table p1 set logged",
            "alter table t drop a",
            "alter table t alter a type bigint",
            "alter publication x add table t",
            "alter publication x drop table u",
            "alter publication x set table t (a)",
            "delete from bare",
            "delete from t",
            "insert into t values (1) on conflict (id) do update set a = 2",
            "alter publication x set (publish = 'insert')",
            "delete from t",
            "alter publication x add tables in schema public",
            "alter publication x rename to y",
            "comment on publication y is 'c'",
            "truncate t",
            "alter table t drop a cascade",
            "alter publication y drop table t",
            "alter publication y add table t where (id > 0)",
            "truncate t",
            "drop table t cascade",
            "create publication a for all tables",
            "alter publication a add table bare",
            "create role publisher",
            "alter publication a owner to publisher",
            "set role publisher",
            "create publication z",
            "drop publication y",
            "select pg_create_logical_replication_slot('s', 'pgoutput')",
            (
                "create subscription s connection 'host=h' publication p with (connect"
                " = false)"
            ),
            "reset role",
            "drop publication y, a",
            "drop publication y",
            "drop publication if exists y",
            "select pg_create_logical_replication_slot('Bad', 'pgoutput')",
            "select pg_drop_replication_slot('missing')",
            "select pg_create_logical_replication_slot('twice', 'pgoutput')",
            "select pg_create_logical_replication_slot('twice', 'pgoutput')",
            "create publication twice",
            (
                "select pg_logical_slot_get_changes('twice', null, null,"
                " 'proto_version', '1', 'publication_names', 'twice')"
            ),
            "select pg_drop_replication_slot('twice')",
            *(
                "create subscription s connection 'host=h' publication " + rest
                for rest in (
                    "p with (connect = false, enabled)",
                    "p with (slot_name = none)",
                    "p, p",
                    "p with (other)",
                    "p with (connect = false, slot_name = 'A')",
                    "p with (connect = false)",
                    "p with (connect = false)",
                )
            ),
            "create subscription o connection 'nonsense' publication p",
            "alter subscription s refresh publication",
            "alter subscription s skip (lsn = '0/0')",
            "alter subscription s drop publication p with (refresh = false)",
            "alter subscription s add publication q with (refresh = false)",
            "alter subscription s set (enabled)",
            "alter subscription s owner to publisher",
            "create role subscriber superuser",
            "alter subscription s owner to subscriber",
            "drop owned by subscriber",
            "drop role subscriber",
            "reassign owned by subscriber to postgres",
            "drop role subscriber",
            "begin",
            "drop subscription s",
            "rollback",
            "alter subscription s set (slot_name = none)",
            "alter subscription s enable",
            "drop subscription s",
            "drop subscription s",
        )
    )


@claim
def functions_peek_limit_and_advance():
    db = pair()[0]
    db("create table t (id int primary key)")
    create_slot(db)
    ends = []
    for i in range(4):
        db("insert into t values (%d)" % i)
        ends.append(db.one("select pg_current_wal_lsn()"))
    lines = [
        ["BEGIN", "table public.t: INSERT: id[integer]:%d" % i, "COMMIT"]
        for i in range(4)
    ]
    equal(changes(db, "peek"), sum(lines, []))
    equal(changes(db, limits="null, 1"), lines[0])
    equal(changes(db, limits="'%s', null" % ends[1]), lines[1])
    db("select pg_replication_slot_advance('%s', '%s')" % (db.name, ends[2]))
    equal(
        db.state("select pg_replication_slot_advance('%s', '%s')" % (db.name, ends[0])),
        "55000",
    )
    equal(changes(db), lines[3])
    equal(
        db("select * from pg_logical_slot_get_changes('%s', null, null)" % db.name), []
    )
    db("select pg_create_logical_replication_slot('brief', 'test_decoding', true)")
    db.close()
    wait_for(
        lambda: not db("select from pg_replication_slots where slot_name = 'brief'"),
        20,
        "the temporary slot ends with its session",
    )


# ---- clients ----


def stream(db, gateway):
    return psycopg2.connect(
        Database([db.ports[gateway]], db.name).conninfo(),
        connection_factory=psycopg2.extras.LogicalReplicationConnection,
    ).cursor()


def next_transaction(cur):
    lines = []
    while True:
        m = wait_for(
            lambda: cur.read_message() or select.select([cur], [], [], 0.1) is None,
            30,
            "a message",
        )
        if m.payload.startswith("COMMIT"):
            return lines[1:], m.data_start
        lines.append(m.payload)


@claim
def psycopg2_gets_a_snapshot_and_resumes_through_another_gateway():
    db = pair()[0]
    db("create table t (id int primary key)", "insert into t values (1)")
    first = stream(db, 0)
    first.execute(
        "CREATE_REPLICATION_SLOT %s LOGICAL test_decoding EXPORT_SNAPSHOT" % db.name
    )
    snapshot = first.fetchone()[2]
    db("insert into t values (2)", "insert into t values (3)")
    equal(
        Database([db.ports[1]], db.name)(
            "begin isolation level repeatable read",
            "set transaction snapshot '%s'" % snapshot,
            "table t",
        ),
        [(1,)],
    )
    first.start_replication(db.name, decode=True)
    lines, lsn = next_transaction(first)
    equal(lines, ["table public.t: INSERT: id[integer]:2"])
    first.send_feedback(flush_lsn=lsn, force=True)
    wait_for(
        lambda: db(
            "select from pg_stat_replication r, pg_replication_slots where pid = "
            "active_pid and flush_lsn - '0/0' = %d and state = 'streaming'" % lsn
        ),
        20,
        "the views show the confirmation",
    )
    equal(db.state("select pg_drop_replication_slot('%s')" % db.name), "55006")
    first.connection.close()
    second = stream(db, 1)
    second.start_replication(db.name, decode=True)
    equal(next_transaction(second)[0], ["table public.t: INSERT: id[integer]:3"])
    second.connection.close()


@claim
def a_confirmed_row_does_not_confirm_its_transaction():
    db = pair()[0]
    db("create table t (id int primary key)", "create publication p for table t")
    pgoutput = {"proto_version": "1", "publication_names": "p"}
    for plugin, options in ("test_decoding", {}), ("pgoutput", pgoutput):
        create_slot(db, plugin)
        db("insert into t select g + (select count(*) from t) "
           "from generate_series(1, 3) g")
        seen = []
        for _ in range(2):
            cur = stream(db, 0)
            cur.start_replication(db.name, options=options)
            got = [wait_for(cur.read_message, 30, "a message") for _ in range(3)]
            seen.append([m.payload for m in got])
            lsn = got[-1].data_start + 1
            cur.send_feedback(write_lsn=lsn, flush_lsn=lsn, force=True)
            shown = "select from pg_stat_replication where flush_lsn - '0/0' = %d" % lsn
            wait_for(lambda sql=shown: db(sql), 20, "the confirmation is shown")
            cur.connection.close()
        equal(seen[1], seen[0])
        db("select pg_drop_replication_slot('%s')" % db.name)


@claim
def pg_recvlogical_resumes_through_another_gateway():
    db = pair()[0]

    def run(gateway, *more):
        return subprocess.run(
            [
                PG_BIN + "pg_recvlogical",
                "-n",
                "-S",
                db.name,
                "-d",
                Database([db.ports[gateway]], db.name).conninfo(),
                *more,
            ],
            check=True,
            capture_output=True,
            text=True,
            timeout=60,
        ).stdout

    db("create table t (id int primary key)")
    run(0, "--create-slot")
    for i in range(2):
        db("insert into t values (%d)" % i)
        equal(
            run(
                i,
                "--start",
                "-f",
                "-",
                "-o",
                "include-xids=0",
                "-E",
                db.one("select pg_current_wal_lsn()"),
            ),
            "BEGIN\ntable public.t: INSERT: id[integer]:%d\nCOMMIT\n" % i,
        )
    run(1, "--drop-slot")
    equal(db("select from pg_replication_slots where slot_name = '%s'" % db.name), [])


@claim
def jdbc_resumes_through_another_gateway():
    db = pair()[0]
    out = subprocess.run(
        [
            "java",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            JAR,
            os.path.join(HERE, "Replication.java"),
            db.name,
            *map(str, db.ports),
        ],
        check=True,
        stdout=subprocess.PIPE,
        text=True,
        timeout=120,
    ).stdout
    equal(
        out.splitlines(), ["table public.t: INSERT: id[integer]:%d" % i for i in (1, 2)]
    )


# ---- history ----


@claim
def a_slot_keeps_history_through_moves_splits_merges_and_restarts():
    with Source(
        4,
        groups=1,
        sharding="hash",
        storage_history_retention="1s",
        storage_spread_size="2MB",
        storage_merge_after="1s",
        storage_split_rate="1000000",
        slots="8",
    ) as cluster:
        db = of_cluster(cluster)
        db(
            "create table t (id int primary key, n int)",
            "create table gone (id int primary key)",
            "create unlogged table ballast (id int primary key, pad text)",
        )
        create_slot(db)
        want = []

        def shards():
            return db.one(
                "select count(*) from skaidb.ranges where placement = "
                "(skaidb.placement_of('t', 1) ->> 'placement')::int"
            )

        for i, (change, done) in enumerate(
            (
                (
                    (
                        "insert into ballast select g, repeat(md5(g::text), 20) "
                        "from generate_series(1, 20000) g"
                    ),
                    lambda: shards() > 1,
                ),
                ("truncate ballast", lambda: shards() == 1),
                ("alter table t set (nodes = ['skai1'])", None),
                ("alter table t set (nodes = ['skai4'])", None),
                ("insert into gone values (1)", None),
                ("drop table gone", None),
                ("alter table t set (replication = 3)", None),
                ("select", None),
            )
        ):
            db(
                "insert into t values (%d, 0)" % i,
                "update t set n = 1 where id = %d" % i,
                change,
            )
            want += [
                "table public.t: %s: id[integer]:%d n[integer]:%d" % (verb, i, n)
                for n, verb in enumerate(("INSERT", "UPDATE"))
            ]
            want += ["table public.gone: INSERT: id[integer]:1"] * (
                "into gone" in change
            )
            wait_for(done or (lambda: not db("table skaidb.transitions")), 120, change)
        for node in cluster.nodes:
            node.kill()
            node.start()
        cluster.wait_works()
        equal(
            [line for line in changes(db) if ".works" not in line and ":" in line], want
        )


@claim
def an_abandoned_slot_is_invalidated():
    with Source(0, slot_retention="2s") as server:
        db = Database([server.port])
        create_slot(db)
        wait_for(
            lambda: db("select wal_status from pg_replication_slots") == [("lost",)],
            30,
            "the slot is lost",
        )
        equal(
            db.state("select pg_logical_slot_peek_changes('postgres', null, null)"),
            "55000",
        )
        check("slot_retention" in db.one("select error from skaidb.replication_slots"))
        db("select pg_drop_replication_slot('postgres')")


@claim
def a_copy_keeps_publications_but_neither_slots_nor_subscriptions():
    with Source(0) as server, tempfile.TemporaryDirectory() as place:
        top = Database([server.port])
        db = top.fresh("d")
        db(
            "create table t (id int primary key, a int)",
            "create schema s",
            "create publication p for table t where (id > 1), tables in schema s",
            "create subscription s connection 'host=127.0.0.1 port=%d' publication p "
            "with (connect = false)"
            % server.port,
            "alter subscription s enable",
        )
        create_slot(db)
        shown = db("table pg_publication_tables")
        db("backup to '%s/b'" % place)
        with Restored(place + "/b") as copy:
            equal(
                copy.query("select wal_status from pg_replication_slots"), [("lost",)]
            )
            equal(copy.query("select subenabled from pg_subscription"), [(False,)])
        equal(top.state("drop database d with (force)"), "55006")
        top("restore database d from '%s/b' as e" % place)
        equal(Database([server.port], "e")("table pg_publication_tables"), shown)
        equal(top("select count(*) from pg_subscription"), [(1,)])
        db(
            "alter subscription s disable",
            "alter subscription s set (slot_name = none)",
            "drop subscription s",
        )
        top("drop database d with (force)")
        equal(top("table pg_replication_slots"), [])


if __name__ == "__main__":
    with servers:
        main()
