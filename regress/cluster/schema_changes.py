#!/usr/bin/python3
"""Schema changes in transaction blocks, when their gateway dies and at
feature level 2; and what a gateway that has missed them reports."""
import time

import psycopg2
from lib import Cluster, main
from claims import check, claim, equal, wait_for
from sessions import Later

import pgwire as w


def block(server, *statements, gateway=0):
    cur = server.connect(gateway).cursor()
    for sql in ("begin",) + statements:
        cur.execute(sql)
    return cur


@claim
def at_level_2_ddl_commits_what_its_block_has_written():
    with Cluster(0, 1, level=2) as old:
        old.query("create table early (id int primary key)")
        cur = block(old, "insert into early values (1)", "select skaidb.txn_id()")
        txn, = cur.fetchone()
        for sql in ("create table stays (id int primary key)",
                    "insert into early values (2)", "rollback"):
            cur.execute(sql)
        equal(old.query("table early"), [(1,)])
        equal(old.query("table stays"), [])
        check("not part of the transaction" in cur.connection.notices[0])
        wait_for(lambda: old.query("select skaidb.txn_status(%s)", (txn,))
                 == [("unknown",)], 20, "its outcome is neither of the two")


@claim
def the_migration_of_a_killed_gateway_is_undone():
    cluster.query("create table victim (id int primary key)")
    cluster.query("insert into victim values (1)")
    cur = block(cluster, "delete from victim", "drop table victim",
                "create table victim (other text)", gateway=1)
    cluster.gateways[1].kill()
    cluster.query("insert into victim values (2)")
    equal(cluster.query("select id from victim order by id"), [(1,), (2,)])
    try:
        cur.execute("commit")
    except psycopg2.OperationalError:
        cluster.gateways[1].start()
        cluster.wait_works()
        return
    check(False, "COMMIT succeeded without its gateway")


def constraints_of(table):
    return [name for name, in cluster.query(
        "select conname from pg_constraint where conrelid = %s::regclass"
        " and contype <> 'n' order by 1", (table,))]


@claim
def the_new_name_of_a_key_outlasts_the_killed_change_of_its_table():
    cluster.query("create table keyed (id int primary key)")
    cur = block(cluster, "alter table keyed add n int", gateway=1)
    cluster.query("alter index keyed_pkey rename to keyed_id")
    cur.execute("alter index keyed_id rename to lost")
    cluster.gateways[1].kill()
    cluster.query("insert into keyed values (1)")
    equal(cluster.query("table keyed"), [(1,)])
    equal(constraints_of("keyed"), ["keyed_id"])
    cluster.gateways[1].start()
    cluster.wait_works()


@claim
def a_key_and_another_constraint_never_get_the_same_name():
    rename = "alter index named_pkey rename to twice"
    for kind in "check (n > 0)", "unique (n)", "foreign key (n) references named":
        add = f"alter table named add constraint twice {kind}"
        for first, second, names in ((rename, add, ["twice"]),
                                     (add, rename, ["named_pkey", "twice"])):
            cluster.query("create table named (id int primary key, n int)")
            cur = block(cluster, first)
            later = Later(cluster.connect(1), second)
            check(later.waits(), second)
            cur.execute("commit")
            error = later.end()
            check(error and error.pgcode in ("42710", "42P07"), second, error)
            equal(constraints_of("named"), names)
            for c in cur.connection, later.c:
                c.close()
            cluster.query("drop table named")


@claim
def a_change_waits_for_a_reader_at_each_worker():
    """Sessions alternate between two workers, and one of those sends the letter."""
    cluster.query("create table shared (id int primary key)")
    changer = cluster.connect()
    changer.cursor().execute("set lock_timeout = 200")
    readers = [block(cluster) for _ in range(4)]
    for reader in readers:
        reader.execute("table shared")
        error = Later(changer, "drop table shared").end()
        equal(error and error.pgcode, "55P03")
        reader.execute("rollback")
    for reader in readers:
        reader.connection.close()
    changer.close()


@claim
def a_change_that_waits_for_a_silent_gateway_lets_readers_pass():
    cluster.query("create table quiet (id int primary key)")
    idle = cluster.connect(1)
    reader = cluster.connect().cursor()
    reader.execute("set lock_timeout = 2000")
    cluster.gateways[1].pause()
    try:
        change = Later(cluster.connect(), "alter table quiet rename id to k")
        check(change.waits(), "the change has passed the silent gateway")
        reader.execute("table quiet")
        equal(reader.description[0].name, "id")
        equal(change.end(), None)
    finally:
        cluster.gateways[1].resume()
    for c in idle, reader.connection, change.c:
        c.close()


@claim
def a_change_of_an_empty_table_sees_the_rows_that_it_has_waited_for():
    for change, outcome in (("add primary key (v)", "23505"),
                            ("add unique (v)", "23505"),
                            ("add foreign key (v) references late", "23503"),
                            ("alter v type bigint using v + 1", [(8,), (8,)]),
                            ("add w serial", [(7,), (7,)])):
        for sql in ("alter table late %s", "begin; alter table late %s; commit"):
            cluster.query("drop table if exists late")
            cluster.query("create table late (id int %s, v int)"
                          % ("" if "primary" in change else "primary key"))
            writer = block(cluster, "insert into late values (1, 7), (2, 7)",
                           gateway=1)
            migration = Later(cluster.connect(), sql % change)
            wait_for(lambda: cluster.query("select from pg_locks where not granted"),
                     20, "the change waits")
            writer.execute("commit")
            error = migration.end()
            migration.c.close()
            equal(error.pgcode if error else cluster.query("select v from late"),
                  outcome, sql % change)


@claim
def lookups_without_a_lease_ask_the_catalog_leader():
    cluster.query("create table sought (id int primary key); create role seeker; "
                  "create index sought_i on sought (id); create schema lost")
    (index,), = cluster.query("select 'sought_i'::regclass::oid")
    answers = {"to_regclass('sought_i') is null": b"t",
               "to_regnamespace('lost') is null": b"t",
               "'sought_i'::regclass::oid": "42P01",
               "pg_get_indexdef(%d) is null" % index: b"t",
               "has_table_privilege('seeker', 'sought', 'select')": b"t",
               "count(*) from skaidb.indexes where name = 'sought_i'": b"0"}
    readers = [w.Conn("127.0.0.1", cluster.port + 1, user="postgres",
                      database="postgres") for _ in answers]
    for reader in readers:
        equal(w.rows(reader.query("select to_regclass('lost.t')")), [[None]])
    cluster.gateways[1].pause()
    # The first change answers the paused gateway's polls.
    cluster.query("create schema noticed")
    cluster.query("drop index sought_i; drop schema lost; "
                  "grant select on sought to seeker")
    cluster.nodes[0].pause()
    for reader, query in zip(readers, answers):
        reader.send(w.message("Q", w.string("select " + query)))
    start = time.monotonic()
    cluster.gateways[1].resume()
    time.sleep(0.6)  # ordinary statements give up on the lease after 0.3 s
    cluster.nodes[0].resume()
    for reader, (query, want) in zip(readers, answers.items()):
        reply = reader.until_ready()
        got = w.error(reply).get("C") or w.rows(reply)[0][0]
        # A lookup may use the cache once it has waited for a second.
        check(got == want or time.monotonic() - start > 1, query, "gave", got)
        reader.close()


cluster = Cluster(nodes=1, gateways=2)
main()
