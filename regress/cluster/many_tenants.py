#!/usr/bin/python3
"""What makes many roles, partitions and schemas cheap does not change a result."""
import itertools
import operator
import re

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal

TENANTS = 40  # more than a short role set, a short ACL and a few schemas have
NAMES = [f"t{i}" for i in range(TENANTS)]
TENANT = """create schema {0}; set search_path = {0};
    create type mood as enum ('low'); create domain size as int check (value > 0);
    create table users (id serial primary key, name text unique, m mood);
    create table posts (id int primary key, author int references users,
        plan int references public.plans);
    create view names as select name from users;
    create function f() returns trigger language plpgsql as 'begin return new; end';
    create trigger g before update on users for each row execute function f()"""
SCHEMA_COLUMNS = {
    "pg_class": "relnamespace", "pg_type": "typnamespace", "pg_proc": "pronamespace",
    "pg_constraint": "connamespace", "pg_indexes": "schemaname",
    "pg_sequences": "schemaname", "pg_statio_all_tables": "schemaname",
    "tables": "table_schema", "views": "table_schema", "sequences": "sequence_schema",
    "table_privileges": "table_schema", "view_table_usage": "view_schema",
    "domains": "domain_schema", "triggers": "trigger_schema event_object_schema",
    "table_constraints": "table_schema constraint_schema",
    "key_column_usage": "table_schema constraint_schema",
    "constraint_column_usage": "table_schema constraint_schema",
    "referential_constraints": "constraint_schema",
    "check_constraints": "constraint_schema",
}
# The shapes in which ORMs, drivers and psql ask about the tenant on the search path.
INTROSPECTION = [
    "select * from information_schema.columns where table_schema = 't7'",
    """select * from information_schema.columns
    where table_schema = current_schema() and table_name = 'users'""",
    """select relname from pg_class c left join pg_namespace n on n.oid = relnamespace
    where nspname = any (current_schemas(false)) and relname = 'users'""",
    """select relname, obj_description(c.oid, 'pg_class') from pg_class c
    left join pg_namespace n on n.oid = relnamespace where relkind in ('r', 'v')
    and nspname not in ('pg_catalog', 'pg_toast') and pg_table_is_visible(c.oid)
    and relnamespace <> 11""",
    """select attname, format_type(atttypid, atttypmod), collname from pg_attribute a
    left join pg_attrdef on attrelid = adrelid and attnum = adnum
    left join pg_collation co on attcollation = co.oid
    join pg_type t on atttypid = t.oid
    join pg_class c on attrelid = c.oid join pg_namespace n on relnamespace = n.oid
    where relname = 'users' and nspname not in ('pg_catalog', 'pg_toast')
    and pg_table_is_visible(c.oid)""",
    """select distinct i.relname, indkey from pg_class t
    join pg_index on t.oid = indrelid join pg_class i on indexrelid = i.oid
    left join pg_namespace n on n.oid = i.relnamespace where i.relkind in ('i', 'I')
    and t.relname = 'users' and nspname = any (current_schemas(false))""",
    """select t2.oid::regclass, a1.attname, conname from pg_constraint c
    join pg_class t1 on conrelid = t1.oid join pg_class t2 on confrelid = t2.oid
    join pg_attribute a1 on a1.attnum = conkey[1] and a1.attrelid = t1.oid
    join pg_namespace t3 on connamespace = t3.oid where contype = 'f'
    and t1.relname = 'posts' and t3.nspname = any (current_schemas(false))""",
    """select attname, typname, description, adbin from pg_namespace n
    join pg_class c on relnamespace = n.oid join pg_attribute on attrelid = c.oid
    join pg_type t on t.oid = atttypid
    left join pg_attrdef on adrelid = attrelid and adnum = attnum
    left join pg_description on objoid = c.oid and objsubid = attnum
    where nspname like 't7' and relname like '%' and attnum > 0""",
    """select k.column_name, u.table_name, r.delete_rule from table_constraints c
    join key_column_usage k using (constraint_schema, constraint_name)
    join referential_constraints r using (constraint_schema, constraint_name)
    join constraint_column_usage u using (constraint_schema, constraint_name)
    where c.table_schema = 't7' and c.table_name = 'posts'""",
    """select column_name, attndims from information_schema.columns info
    join pg_attribute a on attname = column_name join (select c.oid, relname, nspname
        from pg_class c join pg_namespace n on n.oid = relnamespace) c
    on c.oid = attrelid and relname = table_name and nspname = table_schema
    where table_schema = any ('{t7}'::text[])""",
    """select typname, enumlabel from pg_type t join pg_enum on t.oid = enumtypid
    join pg_namespace n on n.oid = typnamespace where nspname = any ('{t7}'::name[])""",
    "select oid from pg_type where typname = 'mood' and pg_type_is_visible(oid)",
    "select * from pg_indexes where schemaname = 't7' and tablename = 'users'",
    "select from pg_type where typelem = 0 and oid in (23, 25)",
    "select * from pg_tables where schemaname = 't7'",
    """select relname, rolname from pg_class join pg_roles r on r.oid = relowner
    where relnamespace = 't7'::regnamespace""",
]

cluster = admin = None


def before():
    global cluster, admin
    if not cluster:
        cluster = Cluster(1, 1)
        admin = session()


def session(user="postgres", dbname="postgres"):
    c = psycopg2.connect(host="127.0.0.1", port=cluster.port, user=user, dbname=dbname)
    c.autocommit = True
    return c.cursor()


def rows(sql, cursor=None):
    (cursor or admin).execute(sql)
    return (cursor or admin).fetchall()


def sqlstate(cursor, sql):
    try:
        cursor.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return None


# ---- roles ----

@claim
def no_change_of_a_role_or_a_long_acl_is_missed():
    everybody = ", ".join(NAMES)
    admin.execute("".join(f"create role {name};" for name in NAMES) + f"""
        create role app login; create role other; grant {everybody} to app;
        create table own (k int); grant select on own to t7;
        create table shared (k int, v int); grant select on shared to {everybody};
        grant update (v) on shared to {everybody}; grant insert on shared to other""")
    state = """select pg_has_role('app', 't7', 'member'),
        has_table_privilege('app', 'own', 'select'),
        has_table_privilege('t7', 'shared', 'select'),
        has_column_privilege('t7', 'shared', 'v', 'update'),
        has_table_privilege('app', 'shared', 'insert'),
        pg_has_role('app', 't7', 'member with admin option')"""
    usual = "111100"
    app = session(user="app")

    def flags(cursor):
        return "".join(str(int(flag)) for flag in rows(state, cursor)[0])

    for change, then in (("revoke t7 from app", "001100"),
                         ("alter role app noinherit", "101100"),
                         ("revoke select on shared from t7", "110100"),
                         ("revoke update (v) on shared from t7", "111000"),
                         ("grant other to t9", "111110"),
                         ("grant insert on shared to public", "111110"),
                         ("grant t7 to app with admin option", "111101")):
        equal(flags(admin), usual, change)
        admin.execute(f"begin; savepoint s; {change}")
        equal((flags(admin), flags(app)), (then, usual), change)
        admin.execute("rollback to s")
        equal(flags(admin), usual, change)
        admin.execute(change)
        equal(flags(admin), then, change)
        admin.execute("rollback")
    app.execute("prepare mine as table own; execute mine; set role t7; reset role")
    admin.execute("revoke t7 from app")
    equal([sqlstate(app, sql)
           for sql in ("execute mine", "set role t7", "table shared")],
          ["42501", "42501", None])
    equal(rows("""select rolname, (select count(*) from pg_auth_members
        where member = r.oid) from pg_roles r where rolname = 'app' or oid = 3373
        order by 1"""), [("app", TENANTS - 1), ("pg_monitor", 3)])


# ---- partitions ----

def partitions_read(sql, cursor=None):
    return set(re.findall(r" on (\w+)", str(rows("explain " + sql, cursor))))


@claim
def a_cached_tree_follows_changes_at_every_level():
    admin.execute("""create function half(k int) returns int immutable
            language plpgsql as 'begin return k / 2; end';
        create table top (a int, b int, primary key (a, b)) partition by list (a);
        create table mid partition of top for values in (1) partition by range (b);
        create table low partition of mid for values from (0) to (10);
        create table spare (like top including indexes);
        create table calc (k int) partition by list (half(k));
        create table calc1 partition of calc for values in (1);
        create function refuse() returns trigger language plpgsql
            as 'begin raise sqlstate ''P0099''; end';
        create role guest; grant all on calc to guest""")
    for change, then in (
            ("create table high partition of mid default", {"low", "high"}),
            ("alter table mid attach partition spare default", {"low", "spare"}),
            ("alter table low rename to lower", {"lower"}),
            ("alter table mid detach partition low", set()),
            ("drop table mid", set())):
        equal(partitions_read("table top"), {"low"}, change)
        admin.execute("begin;" + change)
        equal(partitions_read("table top"), then, change)
        admin.execute("rollback")
    admin.execute("insert into top values (1, 1); truncate low; "
                  "insert into top values (1, 2)")
    equal(rows("table top"), [(1, 2)])
    admin.execute("create trigger g before insert on low for each row "
                  "execute function refuse()")
    equal(sqlstate(admin, "insert into top values (1, 3)"), "P0099")
    admin.execute("""drop trigger g on low; create table child (a int, b int);
        create trigger g before delete on child for each row execute function refuse();
        insert into child values (1, 2); delete from top where b = 9""")
    admin.execute("alter table child add foreign key (a, b) references low "
                  "on delete cascade")
    equal(sqlstate(admin, "delete from top"), "P0099")
    admin.execute("revoke all on function half from public")
    admin.execute("insert into calc values (2)")
    equal(sqlstate(session(), "set role guest; insert into calc values (2)"), "42501")


@claim
def a_write_notices_the_one_partition_that_differs():
    admin.execute("""create table alike (k int primary key, v int)
            partition by list (k); create table seen (what text);
        create function note() returns trigger language plpgsql
            as 'begin insert into seen values (tg_table_name); return null; end';
        create function version() returns trigger language plpgsql
            as 'begin new.v := old.xmin::text::int8 % 1000; return new; end';
        create table below (k int)""" + "".join(
        f";create table alike{k} partition of alike for values in ({k})"
        for k in range(4)) + ";insert into alike select generate_series(0, 3), 0")
    admin.execute("create trigger g after update on alike for each row "
                  "execute function note()")
    for k in range(4):
        admin.execute(f"alter table alike{k} disable trigger g")
    admin.execute("update alike set v = 1")
    admin.execute("alter table alike2 enable trigger g")
    admin.execute("update alike set v = 2")
    equal(rows("delete from seen returning what"), [("alike2",)])
    admin.execute("create trigger h before update on alike1 for each row "
                  "execute function version()")
    expected = rows("select xmin::text::int8 % 1000 from alike1")
    equal(rows("update alike set v = -1 where k = 1 returning v"), expected)
    admin.execute("""insert into below values (3); create trigger g after delete
        on below for each row execute function note(); delete from alike where k = 9""")
    admin.execute("alter table below add foreign key (k) references alike3 "
                  "on delete cascade")
    admin.execute("delete from alike where k = 3")
    equal(rows("table seen"), [("below",)])


@claim
def pruning_keeps_just_the_partitions_that_may_match():
    ranges = {f"r{low}": range(low, high) for low, high in ((0, 2), (2, 3), (5, 8))}
    lists = {"l0": (0, 6), "l1": (1, 2), "l4": (4,)}
    admin.execute("create table r (k int) partition by range (k);"
                  "create table l (k int) partition by list (k);"
                  "create table h (k int) partition by hash (k);" + "".join(
                      [f"create table {name} partition of r for values "
                       f"from ({v.start}) to ({v.stop});"
                       for name, v in ranges.items()] +
                      [f"create table {name} partition of l for values in "
                       f"({str(list(v))[1:-1]});" for name, v in lists.items()] +
                      [f"create table h{m}_{r} partition of h for values with "
                       f"(modulus {m}, remainder {r});"
                       for m, r in ((2, 1), (4, 2), (8, 0), (8, 4))]))
    tests = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">=": operator.ge}
    for (table, parts), op, k in itertools.product(
            (("r", ranges), ("l", lists)), tests, range(-1, 10)):
        equal(partitions_read(f"select from {table} where k {op} {k} or k = 6"),
              {name for name, values in parts.items()
               if any(tests[op](v, k) or v == 6 for v in values)}, f"{table} {op} {k}")
    admin.execute("insert into h select generate_series(1, 50)")
    for k, name in rows("select k, tableoid::regclass::text from h"):
        equal(partitions_read(f"select from h where k = {k}"), {name})


# ---- schemas ----

def tenant_session():
    """Returns a session of one tenant, in a database that has all of them."""
    if not rows("select from pg_database where datname = 'tenants'"):
        admin.execute("create database tenants")
        c = session(dbname="tenants")
        c.execute("create table plans (id int primary key)")
        for name in NAMES:
            c.execute(TENANT.format(name))
    c = session(dbname="tenants")
    c.execute("set search_path = t7, information_schema")
    return c


@claim
def a_schema_finds_the_rows_of_a_scan():
    c = tenant_session()

    def finds_what_a_scan_does(relation, test):
        """One statement reads both, as background work changes relfrozenxid."""
        both = rows(f"""select true, r::text from {relation} r where {test} union all
            select false, r::text from {relation} r where ({test})::text = 'true'""", c)
        found = sorted(row for searched, row in both if searched)
        equal(found, sorted(row for searched, row in both if not searched), test)
        return found

    c.execute("create temp table users (id serial primary key)")
    for relation, columns in SCHEMA_COLUMNS.items():
        for column in columns.split():
            values = [value for value, in rows(f"select {column} from {relation}", c)]
            check(values, relation, "is empty")
            distinct = sorted(set(values))
            for value in distinct[:5] + distinct[-3:]:
                equal(len(finds_what_a_scan_does(relation, f"{column} = '{value}'")),
                      values.count(value), relation)
    for relation, test in (("pg_class", "pg_table_is_visible(oid)"),
                           ("pg_class",
                            "pg_table_is_visible(oid) and relname = 'posts'"),
                           ("pg_type", "pg_type_is_visible(oid)"),
                           ("pg_proc", "pg_function_is_visible(oid)"),
                           ("pg_type", "typtype in ('r', 'e', 'd')"),
                           ("pg_type", "typelem in (0, 23, 'mood'::regtype, 83)"),
                           ("pg_type", "typelem in ('pg_roles'::regtype, "
                            "'information_schema.cardinal_number'::regtype)"),
                           ("pg_range", "rngtypid in (23, 3904)")):
        finds_what_a_scan_does(relation, test)


@claim
def tools_read_no_rows_of_other_tenants():
    c = tenant_session()

    def rows_read():
        """The rows that each query reads. A join may still hash so few schemas."""
        plans = [str(rows("explain (analyze, costs off, timing off) " + sql, c))
                 for sql in INTROSPECTION]
        return [(sum(int(n) * int(loops) for n, loops in re.findall(
            r"Virtual Scan on (?!pg_namespace)[^']*rows=(\d+) loops=(\d+)", plan)) +
            sum(map(int, re.findall(r"Removed by Filter: (\d+)", plan))), plan)
            for plan in plans]

    few = rows_read()
    other = session(dbname="tenants")
    for i in range(10):
        other.execute(TENANT.format(f"later{i}"))
    for sql, (before, _), (after, plan) in zip(INTROSPECTION, few, rows_read()):
        check(rows(sql, c), sql, "finds nothing")
        check(0 < after <= before, before, after, sql, plan.replace("',), ('", "\n"))


main(before)
