#!/usr/bin/python3
"""Views, functions and traces show a role no data that it cannot read."""
import contextlib
import re
import subprocess

from lib import Cluster, main
from claims import check, claim, equal, wait_for

# These show no privileges of their own, so that a dump restores into PostGIS.
ONLY_IN_SKAIDB = (r"_postgis_|(box[23]d|spheroid)_(recv|send)\(|"
                  r"geography_(in|recv|ne)\(|st_clusterkmeans\(geometry,integer\)")
cluster = None


def before():
    global cluster
    if not cluster:
        cluster = Cluster(1, 1)
        cluster.query("create role guest; grant create on schema public to guest")


def as_guest(sql):
    return cluster.query("set role guest;" + sql)


def trace(sql):
    with contextlib.closing(cluster.connect()) as c:
        c.cursor().execute("set role guest; set skaidb.trace = on")
        c.cursor().execute(sql)
        return "".join(c.notices)


@claim
def shard_bounds_are_for_owners_that_can_read_the_family():
    bounds = "select count(start_key) > 0 from skaidb.shards where name = 'child'"
    place = "select skaidb.placement_of('child', 1) ->> 'slot' is not null"

    def shown():
        read = trace("select from child where k = 1")
        check("read from" in read, read)
        return {as_guest(bounds)[0][0], as_guest(place)[0][0], "slot" in read}

    cluster.query("""create table parent (k int primary key) with (sharding = range);
        create table child (k int primary key references parent)
            with (sharding = range);
        insert into parent select generate_series(1, 100);
        insert into child table parent""")
    cluster.query("select skaidb.split('child', 2)")
    for sql, visible in (
            ("delete from child; grant select on child to guest", False),
            ("alter table child owner to guest", False),
            ("grant select, references on parent to guest", True),
            ("alter table child drop constraint child_k_fkey", True),
            ("revoke select on parent from guest", False)):
        cluster.query(sql)
        equal(shown(), {visible}, sql)


@claim
def a_trace_does_not_depend_on_hidden_rows():
    cluster.query("""create table open (k int primary key);
        create table closed (k int primary key references open on delete cascade);
        create table guarded (k int primary key, v int);
        insert into open values (1), (2); insert into closed values (1);
        insert into guarded values (1, 1);
        alter table guarded enable row level security;
        create policy even on guarded using (v % 2 = 0);
        create view lent as select k from closed where k % 2 = 0;
        create function peek(n int) returns void security definer language plpgsql
            as 'begin perform from closed where k = n; end';
        grant all on open, guarded, lent to guest""")
    check("1 row" in trace("select from open where k = 1"))
    for sql in ("select from guarded where k = %d", "select from lent where k = %d",
                "explain analyze select from guarded where k = %d", "select peek(%d)",
                "create temp table t as select k from guarded where k = %d",
                "do $$ begin perform from guarded where k = %d; end $$",
                "delete from open where k = %d"):
        check("not shown" in trace(sql % 3), sql)
        equal(trace(sql % 1), trace(sql % 2), sql)


@claim
def locked_keys_obey_policies():
    keys = "select referenced from __fkref__item__of_box"
    cluster.query("""create table crate (k int primary key);
        create table item (k int primary key, c int constraint of_box references crate);
        insert into crate values (7); alter table crate enable row level security;
        grant select on crate to guest; grant pg_monitor to guest""")
    with contextlib.closing(cluster.connect()) as c:
        c.cursor().execute("begin; select from crate for update")
        wait_for(lambda: cluster.query(keys) == [("(k)=(7)",)], 30, "the key is locked")
        equal(as_guest(keys), [(None,)])


@claim
def privileges_on_extensions_survive_a_dump_and_a_copy():
    acls = """select oid::regprocedure::text, proacl::text from pg_proc
        where pronamespace = 'public'::regnamespace order by 1"""
    server = ["-h127.0.0.1", "-p%d" % cluster.gateways[0].port(), "-Upostgres"]
    for database in "locked", "loaded":
        cluster.query("create database " + database)
    for name, in cluster.query("""select name from pg_available_extension_versions
            where trusted"""):
        cluster.query(f'use locked; create extension if not exists "{name}" cascade')
    cluster.query("""use locked;
        revoke all on all functions in schema public from public;
        grant all on all functions in schema public to guest""")
    expected = cluster.query("use locked;" + acls)
    equal({acl for name, acl in expected if not re.match(ONLY_IN_SKAIDB, name)},
          {"{postgres=X/postgres,guest=X/postgres}"})
    subprocess.run(["psql", *server, "-Xq", "-vON_ERROR_STOP=1", "loaded"], check=True,
                   input=subprocess.check_output(["pg_dump", *server, "locked"]),
                   stdout=subprocess.DEVNULL)
    cluster.query("create database copied template locked")
    for database in "loaded", "copied":
        equal(set(cluster.query(f"use {database};" + acls)) ^ set(expected), set())


main(before)
