#!/usr/bin/python3
"""Roles across two gateways: revoked rights end in open connections, concurrent
grants make no cycle, and a gateway without the catalog stops trusting its cache."""
import subprocess
import threading

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal, wait_for

DENIED = "42501"


def session(user="postgres", gateway=1, **more):
    c = psycopg2.connect(host="127.0.0.1", port=cluster.port + gateway, user=user,
                         dbname="postgres", connect_timeout=10, **more)
    c.autocommit = True
    return c.cursor()


def state(cur, sql):
    """The SQLSTATE of the statement's error, or None."""
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return None


def rows(cur, sql):
    cur.execute(sql)
    return cur.fetchall()


def becomes(cur, sql, code):
    wait_for(lambda: state(cur, sql) == code, 20, "%s gives %s" % (sql, code))


@claim
def a_demoted_superuser_loses_its_rights_in_open_connections():
    cluster.query("create role former login superuser;"
                  "create table secret (k int primary key)")
    idle, in_block, as_other = (session("former") for _ in range(3))
    idle.execute("prepare peek as table secret; execute peek")
    in_block.execute("begin; table secret")
    as_other.execute("set session authorization postgres")
    cluster.query("alter role former nosuperuser")
    equal(state(idle, "alter role former superuser"), DENIED)
    becomes(idle, "execute peek", DENIED)
    equal(idle.connection.get_parameter_status("is_superuser"), "off")
    equal(state(idle, "set session_replication_role = replica"), DENIED)
    becomes(in_block, "table secret", DENIED)
    becomes(as_other, "select 1", DENIED)
    equal(rows(as_other, "reset session authorization; select current_user"),
          [("former",)])


@claim
def a_revoked_or_dropped_role_gives_no_rights():
    cluster.query("create role tenant; create role app login noinherit in role tenant;"
                  "create table rent (k int primary key);"
                  "alter table rent owner to tenant")
    cur = session("app", options="-c role=tenant")
    cur.execute("declare held cursor with hold for table rent")
    cluster.query("alter role tenant rename to lodger")
    wait_for(lambda: rows(cur, "select current_user") == [("lodger",)], 20,
             "the session follows the rename")
    cluster.query("revoke lodger from app")
    becomes(cur, "table rent", DENIED)
    equal(state(cur, "fetch held"), DENIED)
    equal(rows(cur, "set role none; select current_user"), [("app",)])
    equal(state(cur, "table rent"), DENIED)
    cluster.query("grant lodger to app")
    equal(state(cur, "set role lodger; table rent"), None)
    cluster.query("drop role app; create role app login superuser")
    becomes(cur, "select 1", DENIED)


@claim
def concurrent_grants_make_no_cycle():
    cluster.query("create role a; create role b in role a;"
                  "create role c; create role d in role c")
    first, second, answers = session(gateway=0), session(), []
    first.execute("begin; grant b to c")
    racer = threading.Thread(
        target=lambda: answers.append(state(second, "grant d to a")))
    racer.start()
    wait_for(lambda: answers or cluster.query(
        "select 1 from pg_stat_activity where query = 'grant d to a'"), 20,
        "the second grant starts")
    first.execute("commit")
    racer.join()
    equal(answers, ["0LP01"])


@claim
def the_superusers_cannot_all_be_lost():
    cur = session()
    equal(state(cur, "alter role postgres nosuperuser"), "0A000")
    others = rows(cur, "select rolname from pg_roles where rolsuper and oid <> 10")
    cur.execute("begin")
    for name, in others:
        cur.execute('alter role "%s" nologin' % name)
    equal(state(cur, "alter role postgres nologin"), "55000")
    cur.execute("rollback")


@claim
def a_monitor_sees_the_cluster_but_no_rows_and_changes_nothing():
    cluster.query("create role watcher login in role pg_monitor;"
                  "create role plain login;"
                  "create role stopper login in role pg_signal_backend;"
                  "create table parent (k text primary key);"
                  "create table child (k text primary key"
                  " constraint up references parent);"
                  "insert into parent values ('hidden')")
    watcher, plain, writer = session("watcher"), session("plain"), session()
    writer.execute("begin; insert into child values ('hidden')")
    for sql in "show cluster", "table skaidb.groups", "table __txnlog__":
        equal(state(watcher, sql), None, sql)
    equal(state(plain, "table __txnlog__"), DENIED)
    locks = "table __fkref__child__up"
    check("hidden" in str(rows(writer, locks)), "the key is locked")
    check("hidden" not in str(rows(watcher, locks)), "a monitor sees a key")
    query = ("select query from pg_stat_activity where pid = %d"
             % writer.connection.get_backend_pid())
    equal(rows(watcher, query), [(locks,)])
    equal(rows(plain, query), [("<insufficient privilege>",)])
    writer.execute("rollback")
    stop = "select pg_terminate_backend(%d)"
    for sql in ("table parent", "table pg_authid", "table pg_shadow", "repair cluster",
                "reclaim", "alter cluster set (replication = 2)", "create role x",
                "alter cluster set feature level 3", "alter cluster remove node '1'",
                "alter table parent set (replication = 2)", "select pg_reload_conf()",
                "copy parent to '/nonexistent/file'", "grant pg_monitor to plain",
                stop % plain.connection.get_backend_pid()):
        equal(state(watcher, sql), DENIED, sql)
    stopper = session("stopper", gateway=0)
    equal(state(stopper, stop % writer.connection.get_backend_pid()), DENIED)
    equal(rows(stopper, stop % plain.connection.get_backend_pid()), [(True,)])


@claim
def roles_survive_a_dump():
    def dump():
        text = subprocess.check_output(["pg_dumpall", "--roles-only", *where],
                                       text=True)
        return [x for x in text.splitlines() if "dumped_" in x and x[0] != "-"]

    where = ["-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres"]
    cluster.query("create role dumped_group noinherit in role pg_monitor;"
                  "create user dumped_user password 'x' connection limit 2 replication"
                  " valid until '2040-01-01';"
                  "grant dumped_group to dumped_user with admin option;"
                  "alter role dumped_user set role = dumped_group;"
                  "comment on role dumped_group is 'a group'")
    before = dump()
    equal(len(before), 8, before)
    cluster.query("drop role dumped_group, dumped_user")
    cluster.query("\n".join(before))
    equal(dump(), before)


@claim
def the_level_stays_while_the_catalog_needs_it():
    with Cluster(nodes=1, gateways=1, level=4) as own:
        own.query("create role member in role pg_monitor")
        equal(own.refusal("alter cluster set feature level 3").pgcode, "55000")
        own.query("revoke pg_monitor from member")
        own.query("alter cluster set feature level 3")
        own.query("alter role member login noinherit createdb connection limit -1")
        for sql in ("grant pg_monitor to member",
                    "alter role member connection limit 1",
                    "alter database postgres connection limit 9"):
            equal(own.refusal(sql).pgcode, "55000", sql)
        equal(own.query("set role member; select current_user"), [("member",)])


@claim
def a_gateway_without_the_catalog_stops_trusting_its_cache():
    cluster.query("create role cut_off login")
    cluster.gateways[1].terminate()
    cluster.gateways[1].start("--privilege-cache-timeout=1s")
    wait_for(lambda: subprocess.call(["pg_isready", "-q", "-h", "127.0.0.1", "-p",
                                      str(cluster.port + 1)]) == 0,
             60, "the gateway serves")
    cur, admin = session("cut_off"), session()
    cluster.nodes[0].pause()
    try:
        equal(state(cur, "select 1"), None)
        becomes(cur, "select 1", "57P03")
        equal(state(admin, "select 1"), None)
    finally:
        cluster.nodes[0].resume()
    becomes(cur, "select 1", None)


cluster = Cluster(nodes=1, gateways=2)
main()
