#!/usr/bin/python3
"""Lookups in the system relations find what scans find, and tools use them."""
import os
import re
import subprocess
import sys

import psycopg2

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main  # noqa: E402

SCHEMA = f"""
create type mood as enum ('low', 'high');
create type pair as (a int, b text collate "de-x-icu");
create type span as range (subtype = int8);
create domain positive as int constraint same check (value > 0);
create table parent (id serial primary key, u text unique, m mood default 'low',
    constraint same check (id > 0), constraint _parent check (id < 99));
create table child (id int generated always as identity primary key,
    p int constraint same references parent, u text references parent (u));
create index on child (u, p);
create table "a.b|c%" (a int);
create table "{'é' * 31}x" (a int);
create table tree (id int primary key, v int) partition by list (id);
create table leaf partition of tree default;
create index on tree (v);
create view names as select u from parent;
create function f() returns trigger language plpgsql as 'begin return new; end';
create constraint trigger late after update of p on child
    for each row execute function f();
create policy own on child using (true);
""" + "".join(f"comment on {what} is 'text';" for what in (
    "table child", "column child.p", "index child_pkey", "type mood", "function f",
    "constraint same on child", "constraint same on parent", "policy own on child",
    "constraint same on domain positive", "trigger late on child", "schema public"))
KEYS = {
    "pg_class": "oid relname", "pg_namespace": "oid nspname", "pg_type": "oid typname",
    "pg_attribute": "attrelid", "pg_attrdef": "oid adrelid", "pg_enum": "enumtypid",
    "pg_index": "indexrelid indrelid", "pg_inherits": "inhrelid inhparent",
    "pg_constraint": "oid conname conrelid confrelid conindid", "pg_trigger": "tgrelid",
    "pg_policy": "polrelid", "pg_description": "objoid", "pg_rewrite": "oid ev_class",
    "pg_depend": "objid refobjid", "pg_indexes": "tablename",
    "pg_statio_all_tables": "relid relname", "pg_sequences": "sequencename",
    "tables": "table_name", "triggers": "event_object_table",
    "table_constraints": "constraint_name table_name",
    "key_column_usage": "constraint_name table_name",
    "constraint_column_usage": "constraint_name table_name",
    "constraint_table_usage": "constraint_name table_name",
    "referential_constraints": "constraint_name",
    "check_constraints": "constraint_name",
}
# The shapes in which drivers and ORMs ask about one table.
INTROSPECTION = [
    """select attname, typname, description, adbin from pg_namespace n
    join pg_class c on relnamespace = n.oid join pg_attribute on attrelid = c.oid
    join pg_type t on t.oid = atttypid
    left join pg_attrdef on adrelid = attrelid and adnum = attnum
    left join pg_description on objoid = c.oid and objsubid = attnum
    where nspname like 'public' and relname like 'child'""",
    """select k.column_name, u.table_name, r.delete_rule from table_constraints c
    join key_column_usage k using (constraint_schema, constraint_name)
    join referential_constraints r using (constraint_schema, constraint_name)
    join constraint_column_usage u using (constraint_schema, constraint_name)
    where c.table_name = 'child'""",
    """select s.relname from pg_class s, pg_depend d, pg_constraint k
    where s.oid = objid and refobjid = conrelid and refobjid = 'child'::regclass""",
    """select * from pg_tables where schemaname = 'public' and tablename = 'child'
    or schemaname = 'twin' and tablename = 'parent'""",
    """select enumlabel from pg_type t join pg_enum on enumtypid = t.oid
    where typname = 'mood'""",
    """select attname from pg_attribute where attrelid in
    (select oid from pg_class where relname = any ('{child,parent}'::text[]))""",
]


def session(**how):
    c = psycopg2.connect("", **how)
    c.autocommit = True
    return c.cursor()


def create_database():
    """Names repeat in two schemas, and in one of them ids differ from OIDs."""
    admin = session()
    admin.execute("drop database if exists lookups")
    admin.execute("create database lookups")
    c = session(dbname="lookups")
    for sql in (SCHEMA, "truncate parent, child, tree restart identity",
                "create schema twin; set search_path = twin", SCHEMA,
                "create temp table names (id serial primary key)",
                "set search_path = public, information_schema"):
        c.execute(sql)
    return c


def rows(sql, *params):
    cursor.execute(sql, params or None)
    return cursor.fetchall()


def scanned(sql, *params):
    """The relations with keys that the plan reads in full."""
    if os.environ.get("CLIENTS_ORACLE"):
        return set()
    plan = "".join(line + "\n"
                   for line, in rows("explain (costs off) " + sql, *params))
    reads = re.findall(r"Virtual Scan on (\w+).*\n(?: *Lookup: (\w+))?", plan)
    return {name for name, key in reads
            if name in KEYS and key not in KEYS[name].split()}


@claim
def every_key_finds_the_rows_of_a_scan():
    for relation, keys in KEYS.items():
        for key in keys.split():
            select = f"select {key}, r::text from {relation} r"
            lookup = f"{select} where {key} in %s"
            everything = rows(select)
            values = tuple(sorted({value for value, _ in everything}))
            check(values, relation, "is empty")
            check(not scanned(lookup, values[:200]), "no lookup by", relation, key)
            found = [row for i in range(0, len(values), 200)
                     for row in rows(lookup, values[i:i + 200])]
            equal((relation, key, set(found) ^ set(everything), len(found)),
                  (relation, key, set(), len(everything)))


@claim
def a_class_finds_its_dependencies():
    select = "select classid, d::text from pg_depend d"
    everything = rows(select)
    check(everything, "pg_depend is empty")
    for catalog in {row[0] for row in everything}:
        equal(sorted(rows(select + " where classid = %s", catalog)),
              sorted(row for row in everything if row[0] == catalog))


def agrees_with_scan(relation, condition):
    select = f"select oid from {relation} where "
    equal((condition, rows(f"{select} {condition} order by 1")),
          (condition, rows(f"{select} ({condition})::int = 1 order by 1")))
    return select + condition


@claim
def patterns_and_disjunctions_that_list_keys_are_lookups():
    for condition in (
            "~ '^child$'", "~ '^(child|child|pg_class|parent_pkey|)$'",
            r"~ '^(a\.b\|c%)$'", r"like 'a.b|c\%'", r"like 'child\_pkey'",
            "= any ('{}')", "in ('child', null)",
            "= 'child' or oid = 'child'::regclass",
            "= 'leaf' or relkind = 'v' and relname = 'names'"):
        equal(scanned(agrees_with_scan("pg_class", "relname " + condition)), set())
    equal(scanned(agrees_with_scan(
        "pg_constraint", "conrelid = 'child'::regclass or conname = 'same' "
        "or confrelid = 'parent'::regclass")), set())


@claim
def other_patterns_and_disjunctions_lose_no_rows():
    for condition in (
            "~ '^child'", "~ 'hild$'", "~ '^child|rent$'", "~ '^(child)|(eaf)$'",
            "~ '^(chil.)$'", r"~ '^(chil\w)$'", "~ '^(childs?)$'", "~ '^(tre{2})$'",
            r"~ '^child\$'", "~* '^CHILD$'", "!~ '^child$'", "like 'chil_'",
            "like 'child%'", r"like 'chil\d'", "like 'chil#d' escape '#'",
            "= 'child' or relkind = 'S'", "not in ('child', 'leaf')"):
        agrees_with_scan("pg_class", "relname " + condition)


@claim
def a_disjunction_over_a_join_loses_no_rows():
    for join in ("join", "left join"):
        for other in ("conname = 'late'", "relname = 'leaf'", "conname is null",
                      "relname = 'parent' and conname = '_parent'"):
            agrees_with_scan(
                f"(select c.oid, relname, conname from pg_class c {join} "
                "pg_constraint on conrelid = c.oid) j",
                f"relname = 'child' and conname = 'same' or {other}")


@claim
def a_lookup_stays_in_its_database():
    other = session()
    for relation, key, value in (
            ("pg_class", "relname", "a.b|c%"), ("pg_type", "typname", "a.b|c%"),
            ("pg_constraint", "conname", "same"), ("pg_constraint", "conname", "late"),
            ("pg_namespace", "oid", rows("select 'twin'::regnamespace::oid")[0][0])):
        other.execute(f"select 1 from {relation} where {key} = %s", [value])
        equal(other.fetchall(), [])


@claim
def describing_one_relation_scans_nothing():
    names = "child twin.parent tree leaf names pair child_pkey parent_id_seq"
    echo = subprocess.check_output(
        ["psql", "-XE", "-d", "lookups", *[rf"-c\d+ {n}" for n in names.split()]],
        text=True)
    queries = re.findall(r"\* QUERY \*+/?\n(.*?)\n/?\*{9}", echo, re.S)
    check(len(queries) > 40, "psql showed too few queries")
    equal([(sql, scanned(sql)) for sql in queries + INTROSPECTION if scanned(sql)], [])


cursor = create_database()
main()
