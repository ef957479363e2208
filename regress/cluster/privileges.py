#!/usr/bin/python3
"""Privileges as open connections on two gateways see them, and in a dump."""
import contextlib
import io
import subprocess

import psycopg2
from lib import Cluster, main
from claims import check, claim, equal, wait_for


def session(user, gateway=0, database="postgres"):
    c = psycopg2.connect(host="127.0.0.1", port=cluster.port + gateway, user=user,
                         dbname=database)
    c.autocommit = True
    return c.cursor()


def state(cursor, sql):
    try:
        cursor.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return "00000"


@claim
def grants_and_revocations_reach_open_connections():
    cluster.query("create role reader login; create table report (n int primary key);"
                  "create sequence ticket")
    reader = session("reader", gateway=1)
    reader.execute("prepare q as select * from report")
    for _ in range(10):
        for what, sql in [("report", "execute q"),
                          ("ticket", "select nextval('ticket')")]:
            cluster.query("grant all on %s to reader" % what)
            equal(state(reader, sql), "00000")
            cluster.query("revoke all on %s from reader" % what)
            wait_for(lambda: state(reader, sql) == "42501", 5, "the revocation arrives")


@claim
def replacing_samples_needs_the_update_privilege():
    cluster.query("create role probe login; create timeseries table heat "
                  "(id int, ts timestamptz, v float8, series key (id));"
                  "create view inlet as table heat;"
                  "grant insert on heat, inlet to probe")
    bulk = "insert into heat select %d, g, 1 from generate_series(1, 600) g"
    cluster.query(bulk % 1)
    probe = session("probe", 1)
    for sql, code in [("heat values (1, 5, 2)", "23505"),
                      ("inlet values (1, to_timestamp(0.005), 2)", "23505"),
                      ("heat values (2, 1, 1), (2, 1, 2)", "23505"),
                      ("heat values (1, 5, 2) on conflict do nothing", "00000"),
                      ("heat values (1, 5, 1), (2, 1, 1), (2, 1, 1)", "00000")]:
        equal(state(probe, "insert into " + sql), code, sql)
    probe.copy_from(io.StringIO("2\t2\t1\n"), "heat")
    with contextlib.suppress(psycopg2.errors.UniqueViolation):
        probe.copy_from(io.StringIO("1\t5\t2\n"), "heat")
    # The other sample arrives before the commit, as a chunk or as a loose row.
    for series, other in (3, bulk), (4, "insert into heat values (%d, 5, 1)"):
        probe.execute("begin; insert into heat values (%d, 5, 2)" % series)
        cluster.query(other % series)
        equal(state(probe, "commit"), "40001")
    probe.execute("set skaidb.statement_atomicity = off")
    probe.execute(bulk % 5)
    equal(cluster.query("select count(*), max(v) from heat"), [(1803, 1)])
    cluster.query("grant update on heat to probe", gateway=1)
    wait_for(lambda: state(probe, "insert into heat values (1, 5, 2)") == "00000", 5,
             "the sample is replaced")
    equal(cluster.query("select count(*), max(v) from heat"), [(1803, 2)])


@claim
def startup_parameters_are_read_and_checked_as_in_postgresql():
    def shown(name, **parameters):
        try:
            c = psycopg2.connect(host="127.0.0.1", port=cluster.port, user="starter",
                                 dbname="postgres", **parameters)
        except psycopg2.OperationalError as e:
            return str(e)
        with contextlib.closing(c), c.cursor() as cursor:
            cursor.execute("show " + name)
            return cursor.fetchone()[0]

    cluster.query("create role starter login")
    equal(shown("work_mem", replication="off", options="-c\nwork-mem=5MB"), "5MB")
    equal(shown("application_name", application_name="a",
                options="-c application_name=b"), "a")
    for error, parameters in [("permission denied", {"options": "--log-statement=all"}),
                              ("replication role", {"replication": "database"}),
                              ("invalid value", {"replication": "perhaps"})]:
        check(error in shown("work_mem", **parameters), parameters)


@claim
def a_grant_does_not_disturb_an_open_writer():
    cluster.query("create role clerk login; create table ledger (n int primary key);"
                  "grant insert on ledger to clerk")
    clerk = session("clerk", gateway=1)
    clerk.execute("begin; insert into ledger values (1)")
    cluster.query("grant select on ledger to clerk")
    clerk.execute("insert into ledger values (2); commit")
    equal(cluster.query("select count(*) from ledger"), [(2,)])


@claim
def an_uncommitted_grant_is_invisible_and_holds_its_grantee():
    cluster.query("create role guest login; create table menu (n int primary key)")
    owner, other = session("postgres"), session("postgres", 1)
    guest = session("guest", 1)
    owner.execute("begin; grant select on menu to guest")
    equal(state(guest, "select * from menu"), "42501")
    other.execute("set lock_timeout = '200ms'")
    equal(state(other, "drop role guest"), "55P03")
    owner.execute("commit")
    equal(state(guest, "select * from menu"), "00000")
    equal(state(other, "drop role guest"), "2BP01")


@claim
def an_uncommitted_policy_holds_its_roles():
    cluster.query("create role kept; create role freed; create table memo (n int)")
    owner, other = session("postgres"), session("postgres", 1)
    other.execute("set lock_timeout = '100ms'")
    owner.execute("begin; create policy p on memo to kept using (true)")
    equal(state(other, "drop role kept"), "55P03")
    owner.execute("commit")
    owner.execute("begin; alter policy p on memo to freed")
    equal(state(other, "drop role freed"), "55P03")
    owner.execute("rollback")
    other.execute("reset lock_timeout")
    equal(state(other, "drop role kept"), "2BP01")
    equal(state(other, "drop role freed"), "00000")


@claim
def only_a_table_privilege_adds_columns_to_an_open_table():
    cluster.query("create role sensor login")
    cluster.query("create table reading (primary key (id))")
    cluster.query("insert into reading (id, a) values (1, 1)")
    cluster.query("grant insert (id, a) on reading to sensor")
    sensor = session("sensor")
    equal(state(sensor, "insert into reading (id, a) values (2, 2)"), "00000")
    equal(state(sensor, "insert into reading (id, b) values (3, 3)"), "42501")
    equal(cluster.query("select * from reading where id = 1"), [(1, 1)])
    cluster.query("grant insert on reading to sensor")
    equal(state(sensor, "insert into reading (id, b) values (3, 3)"), "00000")


@claim
def another_database_needs_connect_and_temporary_tables_need_temp():
    cluster.query("create role visitor login")
    cluster.query("create database vault")
    vault = session("postgres", database="vault")
    vault.execute("create table gold (n int); grant select on gold to public;"
                  "revoke temp on database vault from public")
    equal(state(session("visitor"), "select * from vault.gold"), "00000")
    inside = session("visitor", database="vault")
    equal(state(inside, "create temp table t ()"), "42501")
    vault.execute("revoke connect on database vault from public")
    visitor = session("visitor")
    wait_for(lambda: state(visitor, "select * from vault.gold") == "42501", 5,
             "the other database is closed")


@claim
def a_dump_restores_privileges():
    def run(program, *args, text=None):
        return subprocess.run(
            [program, "-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres",
             *args],
            input=text, text=True, stdout=subprocess.PIPE, check=True).stdout

    def dump(database):
        lines = run("pg_dump", database).splitlines(keepends=True)
        return "".join(x for x in lines if "restrict " not in x)

    cluster.query("create role lead; create role staff")
    cluster.query("create database original")
    cluster.query("create database restored")
    session("postgres", database="original").execute("""
        create schema s; create table s.t (a serial, b int); create domain s.d as int;
        revoke all on schema public from public; revoke all on domain s.d from public;
        grant usage on schema s to lead; grant usage on s.t_a_seq to staff;
        grant select on s.t to lead with grant option; grant update (b) on s.t to staff;
        alter default privileges in schema s grant insert on tables to staff;
        set role lead; grant select on s.t to staff""")
    text = dump("original")
    for line in ["GRANT UPDATE(b) ON TABLE s.t TO staff", "ALTER DEFAULT PRIVILEGES",
                 "SET SESSION AUTHORIZATION lead",
                 "REVOKE USAGE ON SCHEMA public FROM PUBLIC",
                 "REVOKE ALL ON TYPE s.d FROM PUBLIC", "GRANT USAGE ON SEQUENCE"]:
        check(line in text, line)
    run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "restored", text=text)
    equal(dump("restored"), text)


cluster = Cluster(nodes=1, gateways=2)
main()
