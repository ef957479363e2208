#!/usr/bin/python3
"""What a role that is no superuser may do to names, owners and foreign keys."""
import os
import sys

import psycopg2
from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main  # noqa: E402
from sessions import Later, one  # noqa: E402


def session(*statements, **login):
    c = psycopg2.connect("", **login)
    c.autocommit = True
    for sql in statements:
        c.cursor().execute(sql)
    return c


def setup():
    admin = session(
        "drop schema if exists own_a, own_b cascade",
        "drop role if exists own_role", "drop role if exists own_other",
        "create role own_role login password 'secret'", "create role own_other",
        "create schema own_a authorization own_role"
        " create table p (id int primary key)",
        "create schema own_b create table t (id int primary key)")
    return admin, session("create table own_a.c (p int references own_a.p)",
                          user="own_role", password="secret")


def refused(c, *statements):
    for sql in statements:
        e = Later(c, sql).end()
        check(isinstance(e, errors.InsufficientPrivilege), sql, "gave", repr(e))


@claim
def a_role_changes_only_what_it_owns():
    _, c = setup()
    c.cursor().execute("alter table own_a.p rename to q")
    c.cursor().execute("comment on table own_a.q is 'mine'")
    equal(one(c, "select obj_description('own_a.q'::regclass)"), "mine")
    refused(c, "alter table own_b.t rename to u",
            "alter index own_b.t_pkey rename to k",
            "alter table own_b.t set schema own_a",
            "alter table own_a.q set schema own_b",
            "alter table own_b.t owner to own_role",
            "alter table own_a.q owner to own_other",
            "alter schema own_b rename to own_c",
            "alter schema own_b owner to own_role",
            "comment on column own_b.t.id is 'x'", "comment on role own_other is 'x'",
            "alter role own_other rename to own_third", "drop schema own_b cascade")


@claim
def a_new_owner_gets_the_table_and_its_sequence():
    admin, c = setup()
    admin.cursor().execute("create table own_a.s (id serial primary key)")
    refused(c, "insert into own_a.s default values")
    admin.cursor().execute("alter table own_a.s owner to own_role")
    equal(one(c, "insert into own_a.s default values returning id > 0"), True)


@claim
def only_a_superuser_switches_foreign_keys_off():
    admin, c = setup()
    refused(c, "set session_replication_role = replica",
            "alter role own_role set session_replication_role = replica",
            "select set_config('session_replication_role', 'replica', false)",
            "alter table own_a.c disable trigger all",
            "alter table own_a.p disable trigger all")
    check(isinstance(Later(c, "insert into own_a.c values (1)").end(),
                     errors.ForeignKeyViolation))
    admin.cursor().execute("drop schema own_a, own_b cascade")
    admin.cursor().execute("drop role own_role, own_other")


main()
