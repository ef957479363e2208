#!/usr/bin/python3
"""What drivers learn from pg_catalog and from RowDescription."""
import os
import struct
import sys

import psycopg2
from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire  # noqa: E402
from claims import check, claim, equal, main  # noqa: E402
from sessions import one  # noqa: E402

VOID = 2278


def session(**how):
    c = psycopg2.connect("", **how)
    c.autocommit = True
    return c


def run(c, *statements):
    for sql in statements:
        c.cursor().execute(sql)


def extended(sql, oids=(), params=(), results=()):
    wire = pgwire.Conn()
    wire.send(pgwire.parse(sql, oids=oids), pgwire.bind(params, results=results),
              pgwire.execute(), pgwire.message("S"))
    return pgwire.rows(wire.until_ready())


@claim
def result_columns_can_be_found_in_pg_attribute():
    c = session()
    run(c, "drop table if exists cat_plain cascade",
        "create table cat_plain (gone int, a int, b text)",
        "alter table cat_plain drop column gone", "truncate cat_plain",
        "create view cat_view as select b from cat_plain")
    cur = c.cursor()
    cur.execute("select t.b, s.*, v.b, n.nspname from cat_plain t,"
                " (select a from cat_plain) s, cat_view v, pg_namespace n")
    found = [one(c, "select attrelid::regclass || '.' || attname from pg_attribute"
                 f" where attrelid = {d.table_oid} and attnum = {d.table_column}")
             for d in cur.description]
    equal(found, ["cat_plain.b", "cat_plain.a", "cat_view.b", "pg_namespace.nspname"])
    run(c, "drop table cat_plain cascade")


@claim
def another_connection_sees_a_change_as_soon_as_it_is_committed():
    writer, readers = session(), [session() for _ in range(3)]
    count = "select count(*) from pg_class where relname = 'cat_brief'"
    for _ in range(5):
        run(writer, "create table cat_brief (a int)")
        equal([one(r, count) for r in readers], [1, 1, 1])
        run(writer, "drop table cat_brief")
        equal([one(r, count) for r in readers], [0, 0, 0])


@claim
def other_databases_and_the_temporary_tables_of_others_are_not_listed():
    c, other = session(), session()
    run(c, "drop database if exists cat_elsewhere", "create database cat_elsewhere",
        "create temp table cat_mine (a int)")
    elsewhere = session(dbname="cat_elsewhere")
    run(elsewhere, "create table cat_far (a int primary key)")
    far = one(elsewhere, "select 'cat_far'::regclass::oid")
    elsewhere.close()
    equal(one(c, "select count(*) from pg_class where relname like 'cat_far%'"), 0)
    equal(one(c, f"select count(*) from pg_attribute where attrelid = {far}"), 0)
    equal(one(other, "select to_regclass('cat_mine')"), None)
    run(c, "drop database cat_elsewhere")


@claim
def only_superusers_read_password_verifiers():
    c = session()
    run(c, "drop role if exists cat_user",
        "create role cat_user login password 'secret'")
    stored = one(c, "select rolpassword from pg_authid where rolname = 'cat_user'")
    check(stored.startswith("SCRAM-SHA-256$"), stored)
    user = session(user="cat_user", password="secret", dbname=c.info.dbname)
    try:
        run(user, "select rolpassword from pg_authid")
        check(False, "pg_authid was readable")
    except errors.InsufficientPrivilege:
        pass
    equal(one(user, "select count(*) from pg_roles where rolname = current_user"), 1)
    user.close()
    run(c, "drop role cat_user")


@claim
def vectors_have_the_binary_form_of_arrays_that_start_at_zero():
    two = struct.pack("!5iihih", 1, 0, 21, 2, 0, 2, 7, 2, 8)
    none = struct.pack("!5i", 1, 0, 26, 0, 0)
    equal(extended("select '7 8'::int2vector, ''::oidvector", results=(1,)),
          [[two, none]])


@claim
def a_parameter_of_type_void_is_no_argument():
    equal(extended("select * from upper($1, $2) as result",
                   (VOID, 1043), (None, b"a")), [[b"A"]])


@claim
def a_monitor_can_ask_for_the_data_directory():
    c = session()
    equal(one(c, "show data_directory"),
          one(c, "select setting from pg_settings where name = 'data_directory'"))
    try:
        run(c, "set data_directory = 'elsewhere'")
        check(False, "data_directory was set")
    except errors.CantChangeRuntimeParam:
        pass


def nodes(plan):
    return [plan] + [n for child in plan.get("Plans", []) for n in nodes(child)]


@claim
def a_driver_decodes_a_plan_in_json():
    c = session()
    run(c, "create temp table cat_plan (n int, t text)",
        "insert into cat_plan values (1, 'a'), (2, 'b'), (3, 'c')",
        "prepare cat_query as select n from cat_plan where t <> '\"' order by n")
    [top] = one(c, "explain (analyze, format json) execute cat_query")
    sort, scan = nodes(top["Plan"])
    equal((sort["Node Type"], sort["Actual Rows"], sort["Actual Loops"]),
          ("Sort", 3, 1))
    equal(scan["Node Type"], "Seq Scan")
    check("'\"'" in scan["Filter"], scan)


@claim
def a_plan_in_json_has_the_nodes_of_the_plan_in_text():
    c = session()
    run(c, "create temp table cat_tree (n int)", "insert into cat_tree values (1)")
    for query in ("select 1", "update cat_tree set n = 2 where n < 0",
                  "select * from cat_tree a full join cat_tree b using (n)"
                  " union all select max(n) from cat_tree order by 1",
                  "with w as materialized (select n from cat_tree order by n)"
                  " select (select sum(n) from w where n > t.n) from cat_tree t"):
        for analyze in ("on", "off"):
            cur = c.cursor()
            cur.execute("explain (analyze %s, format json, format text) %s"
                        % (analyze, query))
            arrows = sum("->" in line for (line,) in cur)
            [top] = one(c, "explain (analyze %s, format json) %s" % (analyze, query))
            equal(len(nodes(top["Plan"])), 1 + arrows)


main()
