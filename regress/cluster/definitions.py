#!/usr/bin/python3
"""Views, user-defined types and temporary tables as several sessions on two
gateways see them."""
import struct
import threading

import psycopg2
from lib import Cluster, main
from claims import check, claim, equal, wait_for

import pgwire as w


@claim
def a_new_label_is_known_at_every_gateway_at_once():
    cluster.query("create type step as enum ('first')")
    cluster.query("create table walk (s step primary key)")
    for i in range(10):
        label, here, there = "s%d" % i, i % 2, 1 - i % 2
        cluster.query("alter type step add value %s before 'first'", (label,),
                      gateway=here)
        cluster.query("insert into walk values (%s)", (label,), gateway=there)
        equal(cluster.query("select max(s)::text from walk", gateway=here),
              [(label,)])


@claim
def user_types_travel_in_binary():
    cluster.query("create type hue as enum ('red')")
    cluster.query("create domain positive as int check (value > 0)")
    cluster.query("create type dot as (h hue, n positive)")
    (hue, positive), = cluster.query(
        "select 'hue'::regtype::oid::int8, 'positive'::regtype::oid::int8")
    c = w.Conn("127.0.0.1", cluster.port, user="postgres", database="postgres")

    def run(sql, values, oids=()):
        c.send(w.parse(sql, oids=oids), w.bind(values, formats=[1], results=[1]),
               w.execute(), w.message("S"))
        return c.until_ready()

    def dot(n):
        return struct.pack("!iIi3sIii", 2, hue, 3, b"red", 23, 4, n)

    equal(w.rows(run("select $1::hue", [b"red"])), [[b"red"]])
    equal(w.rows(run("select $1::dot", [dot(1)])), [[dot(1)]])
    equal(w.error(run("select $1::hue", [b"blue"]))["C"], "22P02")
    equal(w.error(run("select $1::dot", [dot(0)]))["C"], "23514")
    equal(w.error(run("select $1", [bytes(4)], [positive]))["C"], "23514")
    c.close()


@claim
def no_violating_row_slips_past_a_new_constraint():
    cluster.query("create domain amount as int")
    cluster.query("create table paid (id serial primary key, a amount, b int)")

    def write():
        try:
            cluster.query("insert into paid (a, b) values (-1, -1)", gateway=1)
        except psycopg2.Error as e:
            codes.add(e.pgcode)

    codes = set()
    changes = [("domain amount", "value > 0"), ("table paid", "b > 0")]
    for what, condition in changes * 20:
        writer = threading.Thread(target=write)
        writer.start()
        refusal = cluster.refusal("alter %s add constraint c check (%s)"
                                  % (what, condition))
        writer.join()
        if refusal:
            equal(refusal.pgcode, "23514")
        else:
            equal(cluster.query("select count(*) from paid"), [(0,)], what)
            cluster.query("alter %s drop constraint c" % what)
        cluster.query("delete from paid")
    check(codes <= {"23514", "40001"}, codes)


@claim
def temporary_objects_stay_in_their_session():
    cluster.query("create table shared as select 1 as n")
    mine = cluster.connect().cursor()
    mine.execute("create temp table own as select 2 as n")
    mine.execute("create temp view both_ as table own union all table shared")
    equal(cluster.refusal("table own").pgcode, "42P01")
    cluster.query("truncate shared", gateway=1)

    def sees_only_its_own():
        mine.execute("table both_")
        return mine.fetchall() == [(2,)]

    wait_for(sees_only_its_own, 10, "the view follows the truncated table")
    mine.connection.close()


@claim
def a_temporary_view_keeps_its_table_when_another_takes_the_name():
    cluster.query("create table first (a int, b int)")
    cluster.query("truncate first")
    mine = cluster.connect().cursor()
    mine.execute("create temp view seen as select b from first")
    for sql in ("truncate first", "insert into first values (1, 2)",
                "alter table first alter a type text",
                "alter table first rename b to c", "alter table first rename to second",
                "create table first as select 3 as a, 4 as b"):
        cluster.query(sql, gateway=1)
    mine.execute("table seen")
    equal(mine.fetchall(), [(2,)])
    mine.execute("drop table second cascade; select to_regclass('seen')")
    equal(mine.fetchall(), [(None,)])
    mine.connection.close()


cluster = Cluster(nodes=2, gateways=2)
main()
