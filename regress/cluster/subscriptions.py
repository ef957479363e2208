#!/usr/bin/python3
"""Subscriptions from PostgreSQL, to PostgreSQL, and between two databases here."""
import contextlib
import itertools
import random
import re
import subprocess
import tempfile
import urllib.request

from lib import Cluster, check, equal, free_ports, main, wait_for
from claims import CannotRun, claim
from replication_lib import Database, Postgres, caught_up, of_cluster, same_rows

servers = contextlib.ExitStack()
shared = {}
numbers = itertools.count()
LARGE = "(select string_agg(md5(g::text || '%d'), '') from generate_series(1, 9000) g)"
SCHEMA = (
    "create type mood as enum ('sad', 'ok')",
    "create domain short as varchar(5)",
    "create type pair as (m mood, n numeric)",
    'create schema "Odd one"',
    """create table kinds (id int generated always as identity, k text primary key,
       m mood[], s short, p pair, f float8, i interval, t timestamptz, b bytea,
       x bit(3), c char(4), j json, big text,
       twice int generated always as (length(k) * 2) stored)""",
    (
        'create table "Odd one"."it\'s ""t""" (a int, "B" int, u int unique, primary'
        ' key (a, "B"))'
    ),
    "create table heap (a int, j jsonb)",
    "alter table heap replica identity full",
    "create table parts (id int primary key, n int) partition by hash (id)",
    *(
        "create table part%d partition of parts for values with (modulus 2,"
        " remainder %d)" % (i, i)
        for i in range(2)
    ),
    "create table kids (id int primary key, up int references parts on delete cascade)",
    "create table ranks (id int primary key, r int unique deferrable)",
)
ODD = '"Odd one"."it\'s ""t"""'
TABLES = ("kinds", ODD, "heap", "parts", "kids", "ranks")


def database(kind):
    if not shared:
        shared["http"] = free_ports()
        shared["cluster"] = Cluster(
            groups=4, options=("--http-port", str(shared["http"]))
        )
        shared["skaidb"] = of_cluster(shared["cluster"])
        shared["postgresql"] = servers.enter_context(Postgres())
    return shared[kind].fresh("d%d" % next(numbers))


def without_journal():
    """A database whose slots would reconstruct changes from row versions."""
    if "level 9" not in shared:
        shared["level 9"] = Cluster(groups=1, level=9)
    return of_cluster(shared["level 9"]).fresh("d%d" % next(numbers))


@contextlib.contextmanager
def subscribed(source, target, options="enabled"):
    """Yields the function that waits for the subscription."""
    name = target.name
    target(
        "create subscription %s connection '%s' publication p with (%s)"
        % (name, source.conninfo(), options)
    )
    try:
        yield lambda: caught_up(source, target, name)
    except Exception:
        if target.ports == shared["skaidb"].ports:
            print(target("table skaidb.subscriptions"))
        raise
    finally:
        target("drop subscription " + name)
    wait_for(
        lambda: not source(
            "select from pg_replication_slots where database = current_database()"
        ),
        30,
        "no slot is left",
    )


def random_statement(r):
    k, n = r.randrange(8), r.randrange(8)
    return r.choice(
        (
            "insert into kinds (k, m, s, p, f, i, t, b, x, c, j) values ('k\\%d',"
            " '{ok,NULL}', '', ('sad', 1.50), 0.1 + %d, '-1 day 2 sec', now(),"
            " '\\x00ff', '101', 'é', '{\"a\":  1}') on conflict (k) do update set id ="
            " default" % (k, n),
            "update kinds set big = %s where k = 'k\\%d'" % (LARGE % n, k),
            "update kinds set f = f * 3, s = null where id %% 2 = %d" % (n % 2),
            "update kinds set k = k || id where k = 'k\\%d'" % k,
            "delete from kinds where id %% 8 = %d" % k,
            "insert into %s values (%d, 1, %d) on conflict do nothing" % (ODD, k, n),
            "update %s set u = %d where a = %d and not exists (select from %s where u"
            " = %d)" % (ODD, n, k, ODD, n),
            "update %s set u = -u - 100; update %s set u = (-u - 99) %% 8" % (ODD, ODD),
            "delete from %s where a = %d" % (ODD, k),
            "insert into heap values (%d, null), (%d, '[%d]')" % (k, k, n),
            "update heap set a = nullif(%d, 0) where a = %d" % (n, k),
            "delete from heap where ctid = (select ctid from heap where a = %d limit 1)"
            % k,
            "insert into parts values (%d, 0) on conflict (id) do update set n ="
            " parts.n + 1" % k,
            "insert into kids select %d, id from parts where id = %d on conflict do"
            " nothing" % (n, k),
            "delete from parts where id = %d" % k,
            "insert into ranks select %d, coalesce(max(r), 0) + 1 from ranks "
            "on conflict (id) do nothing" % k,
            "update ranks set r = r + 1",
            "truncate heap" if n else "truncate parts cascade",
        )
    )


def random_changes_arrive(source, target):
    r = random.Random(source.name)
    for db in source, target:
        db(*SCHEMA)
    source(
        "create publication p for all tables", *(random_statement(r) for _ in range(40))
    )
    with subscribed(source, target) as settle:
        # PostgreSQL cannot truncate a parent while it is still copying the child.
        if target.ports == shared["postgresql"].ports:
            settle()
        for _ in range(3):
            for _ in range(60):
                source(
                    "; ".join(
                        random_statement(r) for _ in range(r.choice((1, 1, 3, 12)))
                    )
                )
            settle()
            same_rows(source, target, *TABLES)
        return target(
            "select * from pg_stat_subscription_stats where apply_error_count > 0"
        )


@claim
def random_changes_arrive_from_postgresql():
    equal(random_changes_arrive(database("postgresql"), database("skaidb")), [])


@claim
def random_changes_arrive_in_postgresql():
    equal(random_changes_arrive(database("skaidb"), database("postgresql")), [])


@claim
def random_changes_arrive_from_a_cluster():
    equal(random_changes_arrive(database("skaidb"), database("skaidb")), [])


@claim
def lists_filters_and_roots_apply_to_the_copy_and_the_stream():
    for kinds in (
        ("postgresql", "skaidb"),
        ("skaidb", "postgresql"),
        ("skaidb", "skaidb"),
    ):
        source, target = map(database, kinds)
        source(
            (
                "create table t (id int primary key, secret int, a int) partition by"
                " range (id)"
            ),
            "create table t1 partition of t default",
            "create table later (id int primary key)",
            "insert into t select g, g, g from generate_series(1, 4) g",
            "insert into later values (1)",
            (
                "create publication p for table t (id, a) "
                "where (id % 2 = 0) with (publish_via_partition_root)"
            ),
        )
        target(
            "create table t (own int default 7, a bigint, id int primary key)",
            "create table later (id int primary key)",
        )
        with subscribed(source, target) as settle:
            settle()
            target("update t set own = 8 where id = 2")
            source(
                "insert into t values (5, 5, 5), (6, 6, 6)",
                "update t set a = 0",
                "delete from t where id = 4",
                "alter publication p add table later",
                "insert into later values (2)",
            )
            target("alter subscription %s refresh publication" % target.name)
            source("insert into later values (3)")
            settle()
            equal(target("table t order by id"), [(8, 0, 2), (7, 0, 6)], kinds)
            same_rows(source, target, "later")


@claim
def a_rewrite_sends_no_row_again_and_loses_none():
    source, target = database("skaidb"), database("postgresql")
    for db in source, target:
        db("create table t (id int primary key, n int)")
    source(
        "insert into t select g, 0 from generate_series(1, 50) g",
        "create publication p for table t",
    )
    with subscribed(source, target) as settle:
        for sql in (
            "alter table t alter n type bigint",
            "vacuum full t",
            "update t set n = 1 where id = 1; alter table t alter n type int",
            (
                "alter table t alter n type bigint; delete from t where id = 2; "
                "update t set n = 3 where id = 3; insert into t values (51, 0)"
            ),
            "truncate t; insert into t values (1, 1); alter table t alter n type int",
            (
                "alter table t rename n to m; alter table t rename m to n; update t set"
                " n = 9"
            ),
        ):
            source(sql)
            settle()
            same_rows(source, target, "t")
        equal(
            target("select apply_error_count from pg_stat_subscription_stats"), [(0,)]
        )


@claim
def schema_changes_that_would_hide_earlier_writes_are_refused():
    db = without_journal()
    db(
        "create table t (id int, n int) partition by list (id)",
        "create table t1 partition of t default",
        *(
            "create table %s (id int primary key, n int)" % name
            for name in ("u", "up", "some_of")
        ),
        "create table down (id int references up)",
        (
            "create publication p for table t, u, up, some_of where (id > 0) with"
            " (publish_via_partition_root)"
        )
    )
    for table, change in (
        ("t", "alter table t detach partition t1"),
        ("t", "drop table t1"),
        ("t", "alter table t1 add primary key (id)"),
        ("up", "alter table up alter n type bigint"),
        ("some_of", "alter table some_of alter n type bigint"),
        ("t", "alter publication p set (publish_via_partition_root = false)"),
        ("u", "alter publication p drop table u"),
        ("u", "alter publication p set (publish = 'update')"),
        ("u", "alter publication p set table u (id)"),
        ("some_of", "alter publication p set table some_of"),
    ):
        write = "insert into %s values (1, 1)" % table
        for first, second, state in (write, change, "0A000"), (change, "select", None):
            db("begin", first)
            equal(db.state(second), state, change)
            db("rollback")
    equal(db.state("truncate u; alter publication p drop table u"), "0A000")
    db(
        "insert into u values (1); alter table u add m int; drop table u",
        (
            "create table v (id int); alter publication p add table v; insert into v"
            " values (1);alter publication p drop table v"
        ),
    )


@claim
def swaps_arrive_without_published_deletes():
    source, target = database("skaidb"), database("skaidb")
    source(
        "create table t (id int primary key, u int not null unique)",
        "alter table t replica identity using index t_u_key",
        "insert into t values (1, 1), (2, 2)",
        "create publication p for table t with (publish = 'update')",
    )
    target("create table t (id int, u int)")
    with subscribed(source, target) as settle:
        settle()
        source(
            "update t set u = 0 where id = 1; update t set u = 1 where id = 2;"
            "update t set u = 2 where id = 1"
        )
        settle()
        same_rows(source, target, "t")


@claim
def key_changes_that_would_arrive_in_half_are_refused():
    db = without_journal()
    db(
        "create table t (id int primary key, n int)",
        "create table parts (id int primary key) partition by range (id)",
        "create table low partition of parts for values from (0) to (10)",
        "create table high partition of parts default",
        "create table up (id int primary key)",
        "create table down (id int primary key references up on update cascade)",
        *("insert into %s values (1)" % t for t in ("t", "parts", "up", "down")),
        "create publication p for table t, parts, down",
    )
    rekeying = (
        "update t set id = 2",
        "insert into t values (1) on conflict (id) do update set id = 2",
        "merge into t using up on true when matched then update set id = 2",
        "update parts set id = 2",
        "update up set id = 2",
    )
    # PostgreSQL too sends a move between partitions as a delete and an insert.
    others = ("update t set id = id, n = 2", "update parts set id = 20")
    operations = ("insert", "update", "delete")
    for n in range(4):
        for listed in itertools.combinations(operations, n):
            db("alter publication p set (publish = '%s')" % ", ".join(listed))
            for sql in rekeying + others:
                refused = n in (1, 2) and sql in rekeying
                db("begin")
                equal(db.state(sql), "0A000" if refused else None, (listed, sql))
                db("rollback")


@claim
def net_changes_that_would_mislead_a_subscriber_are_refused():
    db = without_journal()
    db(
        "create table t (id int primary key, n int)",
        "insert into t values (1, 0)",
        "create publication p for table t",
    )
    sql = {
        "insert": "insert into t values (%(id)d, %(n)d)",
        "update": "update t set n = %(n)d where id = %(id)d",
        "delete": "delete from t where id = %(id)d",
    }
    # Two operations, and the initials of each `publish` that refuses them.
    cases = (
        ("insert", "update", {"i", "u", "id", "ud"}),
        ("insert", "delete", {"i", "d", "iu", "ud"}),
        ("update", "update", set()),
        ("update", "delete", {"u", "iu"}),
        ("delete", "insert", {"i", "u", "d", "iu", "id", "ud"}),
    )
    for size in range(4):
        for listed in itertools.combinations(sql, size):
            db("alter publication p set (publish = '%s')" % ", ".join(listed))
            for first, second, refusing in cases:
                key = 2 if first == "insert" else 1
                refused = "".join(name[0] for name in listed) in refusing
                db("begin", sql[first] % {"id": key, "n": 1})
                state = db.state(sql[second] % {"id": key, "n": 2})
                equal(state, "0A000" if refused else None, (listed, first, second))
                db("rollback")


@claim
def single_changes_pass_a_partial_publication():
    source, target = database("skaidb"), database("skaidb")
    for db in source, target:
        db("create table t (id int primary key, u int unique, up int, body text)")
    source(
        "alter table t add foreign key (up) references t",
        "create publication p for table t with (publish = 'insert')",
    )
    with subscribed(source, target) as settle:
        settle()
        for block in (), ("begin",), ("begin atomic",):
            base = len(source("select id from t")) * 10
            for sql in block + (
                "insert into t values (@1, @1, @2), (@2, @2, @1)",
                "insert into t values (@3, @1), (@4, @4), (@5, @4) "
                "on conflict do nothing",
                "insert into t values (@6, @6, @1, %s) "
                "on conflict (u) do update set body = ''" % (LARGE % 0),
            ):
                source(sql.replace("@", "%d + " % base))
            source("commit")
        settle()
        same_rows(source, target, "t")
        equal(len(target("select id from t")), 12)


@claim
def a_subscriber_republishes_inserts_of_short_lived_rows():
    source, middle, target = (database("skaidb") for _ in range(3))
    for db in source, middle, target:
        db("create table t (id int primary key)")
    source("create publication p for table t")
    middle("create publication p for table t with (publish = 'insert')")
    with subscribed(source, middle) as first, subscribed(middle, target) as second:
        first()
        second()
        for i in range(20):
            source("insert into t values (%d)" % i, "delete from t")
        first()
        second()
        equal(middle("select id from t"), [])
        equal(len(target("select id from t")), 20)


@claim
def policies_hide_no_change_of_serializable_writers():
    source, target = database("skaidb"), database("skaidb")
    source("create role tenant")
    for db in source, target:
        db(
            "create table t (id int primary key, n int)",
            "alter table t enable row level security, force row level security",
            "create policy odd on t using (id % 2 = 1)",
            "grant all on t to tenant",
        )
    source(
        "insert into t select g, 0 from generate_series(1, 4) g",
        "create publication p for table t",
    )
    with subscribed(source, target) as settle:
        settle()
        other = Database(source.ports, source.name)
        for db in source, other:
            db("begin isolation level serializable", "select sum(n) from t")
        source("set local role tenant", "update t set n = 1")
        other("update t set n = 2 where id = 2")
        source("commit")
        equal(other.state("commit"), "40001")
        other("delete from t where id = 4")
        other.close()
        settle()
        equal(target("table t order by id"), [(1, 1), (2, 0), (3, 1)])


@claim
def keys_are_rounded_like_their_columns_and_name_one_row():
    for kind in "skaidb", "postgresql":
        source, target = database(kind), database("skaidb")
        for db, number in (source, "numeric"), (target, "numeric(5, 2)"):
            db(
                "create table k (id %s primary key, n int)" % number,
                "create table f (id %s, n int)" % number,
                (
                    "create table g (a int, b int, c int generated always as (b * 2)"
                    " stored, primary key (a, c))"
                ),
            )
        source(
            "alter table f replica identity full",
            "insert into k values (1.234), (2), (3)",
            "insert into f table k",
            "insert into g values (1, 1), (1, 2)",
            "create publication p for all tables",
        )
        with subscribed(source, target) as settle:
            settle()
            source(
                *(
                    "update %s set n = 1; delete from %s where id = 2" % (t, t)
                    for t in "kf"
                )
            )
            settle()
            for table in "kf":
                equal(target.contents(table), [("(1.23,1)",), ("(3.00,1)",)])
            source("delete from g where b = 2")
            if kind == "skaidb":
                settle()
                same_rows(source, target, "g")
            else:
                check(failure(target)[0].startswith("21000"))
                equal(len(target("table g")), 2)


@claim
def casts_of_users_change_no_value():
    source, target = database("postgresql"), database("skaidb")
    for db in source, target:
        db(
            "create type mood as enum ('sad', 'ok')",
            "create table keyed (m mood primary key, n numeric(3, 1), c char(3))",
            "create table heap (m mood, j json)",
            "alter table heap replica identity full",
        )
    source("create publication p for all tables")
    with subscribed(source, target) as settle:
        settle()
        source("insert into heap values ('sad')")
        settle()
        target(
            "create function parse(text) returns mood return null::mood",
            "create function print(mood) returns text return 'any'",
            "create cast (text as mood) with function parse",
            "create cast (mood as text) with function print",
        )
        source(
            "insert into keyed values ('sad', 1, 'abc'), ('ok', 2, null)",
            "update keyed set n = n + 0.5",
            "insert into heap values ('ok'), (null), ('sad'), ('sad')",
            "update heap set j = '[]' where m = 'ok'",
            "delete from heap where m is null",
        )
        settle()
        same_rows(source, target, "keyed", "heap")


# Types, and how to make a key from the number g.
KEY_TYPES = (
    ("ext.citext", "'Key' || g"),
    ("address", "'Key' || g"),
    ("ext.citext[]", "'{Key' || g || '}'"),
    ("ext.ltree", "'a.b' || g"),
    ("ext.hstore", "'a=>' || g"),
    ("ext.cube", "g::text"),
    ("pair", "'(Key,' || g || ')'"),
    ("varchar(9)", "g"),
    ("char(9)", "g"),
    ("numeric(9, 2)", "g"),
    ("interval", "g || ' days'"),
    ("int4range", "'[0,' || g || ']'"),
    ("jsonb", "'[' || g || ']'"),
    ('text collate "en-x-icu"', "g"),
    ("text collate caseless", "'Key' || g"),
)


@claim
def rows_are_found_by_the_equality_and_index_of_their_key():
    source, target = database("postgresql"), database("skaidb")
    tables = {"t%d" % i: ("k %s primary key" % t, "(%s)::%s" % (key, t))
              for i, (t, key) in enumerate(KEY_TYPES)}
    tables["by_index"] = ("k text collate caseless not null", "'Key' || g")
    tables["whole"] = ("j json, k ext.citext", "'[]', 'Key' || g")
    for db in source, target:
        db(
            "create schema ext",
            *("create extension %s schema ext" % name
              for name in ("citext", "ltree", "hstore", "cube")),
            "create domain address as ext.citext",
            "create type pair as (a ext.citext, b int)",
            "create collation caseless (provider = icu, locale = 'und-u-ks-level2',"
            " deterministic = false)",
            *("create table %s (n int, %s)" % (t, c) for t, (c, _) in tables.items()),
            'create unique index exact on by_index (k collate "C")',
            "alter table by_index replica identity using index exact",
            "create index on whole (k)",
            "alter table whole replica identity full",
        )
    source(
        *("insert into %s select g, %s from generate_series(1, 1000) g" % (t, key)
          for t, (_, key) in tables.items()),
        "insert into by_index values (0, 'KEY1')",
        "insert into whole values (1, '[]', 'KEY1'), (7, null, null)",
        "create publication p for all tables",
    )

    def scanned():
        return dict(target("select relname, seq_tup_read from pg_stat_user_tables"))

    with subscribed(source, target) as settle:
        settle()
        target("update t0 set k = 'KEY1' where k operator(ext.=) 'key1'", "analyze")
        before = scanned()
        for table in tables:
            source("update %s set n = -n where n = 1" % table)
            settle()
            source("update %s set n = -n where n between 2 and 4;" % table
                   + "delete from %s where n in (5, 6)" % table)
        settle()
        wait_for(lambda: not target("select from pg_stat_user_tables where n_tup_del"
                                    " < 2"), 30, "the statistics have the changes")
        equal([tables[t] for t, n in scanned().items() if n - before[t] > 500], [])
        source("delete from whole where n = 7")
        settle()
        target("update t0 set k = 'Key1' where n = -1")
        same_rows(source, target, *tables)
        equal(target.one("select apply_error_count from pg_stat_subscription_stats"), 0)


@claim
def published_generated_columns_are_copied_and_streamed():
    source, target = database("postgresql"), database("skaidb")
    if int(source.one("show server_version_num")) < 180000:
        raise CannotRun("it needs PostgreSQL 18 in SKAIDB_POSTGRES_BIN")
    for name in "t", "listed", "plain":
        source(
            "create table %s (id int primary key, twice int generated always as"
            " (id * 2) stored, virtual int generated always as (id * 3) virtual)"
            % name,
            "insert into %s values (1)" % name,
        )
        target("create table %s (id int primary key, twice int, virtual int)" % name)
    source(
        "create publication p for table t with (publish_generated_columns = stored)",
        "create publication q for table listed (id, twice), plain",
    )
    with subscribed(source, target) as settle:
        target("alter subscription %s add publication q" % target.name)
        settle()
        source(*("insert into %s values (2)" % t for t in ("t", "listed", "plain")))
        settle()
        for table in "t", "listed":
            equal(target.contents(table), [("(1,2,)",), ("(2,4,)",)])
        equal(target.contents("plain"), [("(1,,)",), ("(2,,)",)])


@claim
def a_subscriber_passes_changes_on_in_their_order():
    source, middle = database("postgresql"), database("skaidb")
    streams = []
    for db in source, middle:
        db("create table t (id int primary key, n int)",
           "create table u (id int primary key)")
    source("create publication p for all tables")
    with subscribed(source, middle) as settle:
        settle()
        for db in source, middle:
            db("select pg_create_logical_replication_slot('%s_out', 'test_decoding')"
               % db.name)
        source("""
            insert into t values (3, 0), (1, 0), (2, 0); insert into u values (1);
            update t set n = 1 where id = 2; update t set n = 1 where id = 1;
            update t set n = 2 where id = 1; update u set id = id;
            update t set id = 4 where id = 3; delete from t where id = 4;
            delete from t where id = 1; insert into t values (1, 5); delete from u""")
        settle()
        for db in source, middle:
            streams.append(db("select data from pg_logical_slot_get_changes('%s_out',"
                              " null, null) where data like 'table%%'" % db.name))
            db("select pg_drop_replication_slot('%s_out')" % db.name)
    equal(streams[1], streams[0])


@claim
def origin_none_leaves_out_what_the_publisher_has_received():
    for kind in "postgresql", "skaidb":
        first, middle, last = map(database, ("postgresql", kind, "skaidb"))
        for db in first, middle, last:
            db("create table t (id int primary key); create publication p for table t")
        alter = "alter subscription %s set (origin = %%s)" % last.name
        # PostgreSQL cannot create a slot while its own CREATE SUBSCRIPTION waits.
        first("select pg_create_logical_replication_slot('%s', 'pgoutput')"
              % middle.name)
        with subscribed(first, middle, "create_slot = false") as near:
            near()
            with subscribed(middle, last, "origin = none") as far:
                check("different origin" in "".join(last.link.notices))
                check("ignores origin = none" in "".join(last.link.notices))
                for i, origin in enumerate(("none", "any")):
                    last(alter % origin)
                    far()
                    first("insert into t values (%d)" % i)
                    middle("insert into t values (%d)" % (10 + i))
                    near()
                    far()
                equal(last("table t order by 1"), [(1,), (10,), (11,)], kind)
                equal(last.state(alter % "other"), "22023")


@claim
def a_change_after_set_publication_follows_the_new_publication():
    for kind in "postgresql", "skaidb":
        source, target = database(kind), database("skaidb")
        for db in source, target:
            db("create table t (id int primary key)")
        source("create publication p for table t where (id % 2 = 0)",
               "create publication q for table t where (id % 2 = 1)")
        with subscribed(source, target) as arrived:
            for i in range(1, 5):
                arrived()
                target("alter subscription %s set publication %s with (refresh = false)"
                       % (target.name, "pq"[i % 2]))
                source("insert into t values (%d)" % i)
            arrived()
            same_rows(source, target, "t")


@claim
def two_databases_subscribe_to_each_other_without_a_loop():
    one, two = database("skaidb"), database("skaidb")
    for db in one, two:
        db("create table t (id int, n int)", "alter table t replica identity full",
           "create publication p for table t")
    options = "origin = none, copy_data = false"
    with subscribed(one, two, options) as there, subscribed(two, one, options) as back:
        for sql in ("insert into t values (%d, 0)", "update t set n = 1 where id = %d"):
            one(sql % 1)
            two(sql % 2)
            for settle in there, back, there, back:
                settle()
        for db in one, two:
            equal(db("table t order by 1"), [(1, 1), (2, 1)])
        one("select pg_create_logical_replication_slot('json', 'wal2json')")
        two("insert into t values (4, 0)")
        back()
        peek = ("select data::json ->> 'origin' from pg_logical_slot_peek_changes("
                "'json', null, null, 'include-origin', 'on', 'filter-origins', '%s')")
        origin = one.one("select oid::text from pg_subscription where subname = "
                         "current_database()")
        equal((one(peek % 0), one(peek % origin)), ([(origin,)], []))
        one("select pg_drop_replication_slot('json')")
        one("truncate t; insert into t values (3, 0)")
        for settle in there, back, there:
            settle()
        for db in one, two:
            equal(db("table t"), [(3, 0)])
            equal(db("select rows < 10 from skaidb.subscriptions where name = "
                     "current_database()"), [(True,)])


@claim
def only_replica_triggers_fire():
    source, target = database("postgresql"), database("skaidb")
    for db in source, target:
        db("create table t (id int primary key, n int)")
    source("create publication p for table t")
    target(
        "create table fired (i serial, what text)",
        (
            "create function note() returns trigger language plpgsql as $$ begin insert"
            " into public.fired (what) values (tg_name || tg_op || new.n); return null;"
            " end $$"
        ),
        *(
            "create trigger %s after insert or update on t for each row execute"
            " function note()" % n
            for n in "ab"
        ),
        "alter table t enable replica trigger b"
    )
    with subscribed(source, target) as settle:
        settle()
        source("insert into t values (1, 1); update t set n = 2; update t set n = 3")
        settle()
        equal(
            target("select what from fired order by i"),
            [("bINSERT1",), ("bUPDATE2",), ("bUPDATE3",)],
        )


@claim
def statement_triggers_fire_only_for_the_copy_and_truncate():
    for kind in "postgresql", "skaidb":
        source, target = database("skaidb"), database(kind)
        for db in source, target:
            db("create table t (id int primary key, n int)")
        source("insert into t values (0, 0)", "create publication p for table t")
        target("""
            create table fired (i serial, what text);
            create table nested (n int);
            create function note() returns trigger language plpgsql as $$ begin
              insert into public.fired (what) values (tg_table_name || ' ' || tg_op);
              return null; end $$;
            create function nest() returns trigger language plpgsql as $$ begin
              insert into public.nested values (1); return null; end $$;
            create trigger s after insert or update or delete or truncate on t
              execute function note();
            create trigger r after delete on t for each row execute function nest();
            create trigger s before insert on nested execute function note();
            alter table t enable always trigger s, enable replica trigger r;
            alter table nested enable replica trigger s""")
        with subscribed(source, target) as settle:
            settle()
            source("insert into t values (1, 1), (2, 2)", "update t set n = 3",
                   "delete from t where id = 1", "truncate t")
            settle()
        equal(target("select what from fired order by i"),
              [("t INSERT",), ("nested INSERT",), ("t TRUNCATE",)], kind)


def failure(db):
    return wait_for(
        lambda: db(
            "select error, failed_lsn from skaidb.subscriptions where name = "
            "current_database() and error is not null"
        ),
        30,
        "it fails",
    )[0]


def metric(name):
    with urllib.request.urlopen(
        "http://127.0.0.1:%d/metrics" % shared["http"], timeout=20
    ) as r:
        return int(re.search(r"^%s (\d+)" % name, r.read().decode(), re.M)[1])


@claim
def a_conflict_names_table_and_key_and_skip_resumes():
    source, target = database("postgresql"), database("skaidb")
    source(
        "create table t (id int primary key, v text)",
        "create publication p for table t",
    )
    target(
        "create table t (id int primary key, v varchar(3))",
        "insert into t values (3, 'own')",
    )
    alter = "alter subscription %s " % target.name
    with subscribed(source, target, "enabled = false, copy_data = false") as settle:
        source(
            "insert into t values (1)",
            "insert into t values (2), (3)",
            "insert into t values (4)",
        )
        target(alter + "enable")
        error, lsn = failure(target)
        check(
            re.search(r'23505.*\(id\)=\(3\).*table "(public\.)?t"', error, re.S), error
        )
        equal(target("select id from t order by 1"), [(1,), (3,)])
        wait_for(
            lambda: metric("skaidb_gateway_subscriptions_failing") == 1,
            20,
            "the metric rises",
        )
        target(alter + "skip (lsn = '%s')" % lsn)
        settle()
        equal(target("table t order by 1"), [(1, None), (3, "own"), (4, None)])
        wait_for(
            lambda: target("select from pg_subscription where subskiplsn = '0/0'"),
            20,
            "cleared",
        )
        wait_for(
            lambda: metric("skaidb_gateway_subscriptions_failing") == 0,
            20,
            "the metric falls",
        )
        target(alter + "set (disable_on_error)")
        source("update t set v = 'too long' where id = 4")
        check(
            re.search(r"22001.*key \(id\)=\(4\)", failure(target)[0], re.S),
            failure(target),
        )
        wait_for(
            lambda: not target.one("select subenabled from pg_subscription"),
            20,
            "disabled",
        )
        target("alter table t alter v type text", alter + "enable")
        settle()
        equal(target("select v from t where id = 4"), [("too long",)])


@claim
def a_restored_copy_is_skipped_but_a_renamed_table_stops_the_stream():
    source, target = database("skaidb"), database("skaidb")
    for db in source, target:
        db("create table t (id int primary key)")
    source("insert into t values (1)", "create publication p for all tables")
    with subscribed(source, target) as wait, tempfile.TemporaryDirectory() as place:
        wait()
        source("backup to '%s/b'" % place, "restore table t from '%s/b' as u" % place)
        check('"p" includes table "u"' in source.link.notices[-1])
        source("update u set id = 5", "insert into t values (2)")
        wait()
        equal(target.contents("t"), source.contents("t"))
        source("alter table t rename to v", "insert into v values (3)")
        check("42P01" in str(failure(target)))
        target("alter table t rename to v", "create table u (id int primary key)",
               "alter subscription %s refresh publication" % target.name)
        wait_for(lambda: all(target.contents(t) == source.contents(t) for t in "uv"),
                 60, "both tables arrive")


@claim
def a_failed_copy_leaves_no_row_and_is_retried():
    source, target = database("postgresql"), database("skaidb")
    for db in source, target:
        db(
            "create table a (id int primary key)",
            "create table b (id int primary key)",
            "insert into b values (1)",
        )
    source("insert into a values (1)", "create publication p for all tables")
    with subscribed(source, target) as settle:
        check("23505" in failure(target)[0])
        equal(target("table a"), [])
        target("delete from b")
        settle()
        same_rows(source, target, "a", "b")


@claim
def passwords_and_tls_work_and_the_password_stays_secret():
    target = database("skaidb")
    rules = "".join(
        "hostssl all %s 127.0.0.1/32 %s\n" % (user, method)
        for user, method in (
            ("scram", "scram-sha-256"),
            ("old", "md5"),
            ("plain", "password"),
        )
    )
    with Postgres(hba=rules) as source, tempfile.TemporaryDirectory() as place:
        for name in "own", "other":
            subprocess.run(
                [
                    "openssl",
                    "req",
                    "-x509",
                    "-newkey",
                    "ec",
                    "-pkeyopt",
                    "ec_paramgen_curve:P-256",
                    "-nodes",
                    "-subj",
                    "/CN=localhost",
                    "-keyout",
                    name + ".key",
                    "-out",
                    name + ".crt",
                ],
                cwd=place,
                check=True,
                capture_output=True,
            )
        for suffix in ".key", ".crt":
            with open(place + "/own" + suffix) as f:
                source.write("server" + suffix, f.read())
        source(
            "alter system set ssl = on",
            "create publication p",
            *(
                "set password_encryption = '%s'; create role %s login replication "
                "password 'sésame 42'"
                % ("md5" if user == "old" else "scram-sha-256", user)
                for user in ("scram", "old", "plain")
            )
        )
        source.stop()
        source.start()
        target("alter database %s set log_min_duration_statement = 0" % target.name)
        target.close()
        uri = (
            "postgresql://%%s:s%%%%C3%%%%A9same%%%%2042@%%s:%d/postgres?%%s"
            % source.ports[0]
        )
        trusts = "sslmode=verify-%%s&sslrootcert=%s/%%s.crt" % place
        for user, host, more, state in (
            ("scram", "localhost", trusts % ("full", "own"), None),
            ("old", "127.0.0.1", trusts % ("ca", "own"), None),
            ("plain", "127.0.0.1", "", None),
            ("scram", "127.0.0.1", trusts % ("full", "own"), "08006"),
            ("scram", "localhost", trusts % ("ca", "other"), "08006"),
            ("scram", "localhost", "password=sesame", "08006"),
            ("scram", "localhost", "channel_binding=require", "0A000"),
        ):
            equal(
                target.state(
                    "create subscription s connection '%s' publication p"
                    % (uri % (user, host, more))
                ),
                state,
                (user, host, more),
            )
            if state:
                continue
            wait_for(
                lambda: source(
                    "select from pg_stat_replication where state = 'streaming'"
                ),
                30,
                "it streams",
            )
            target(
                "create role nosy",
                "set role nosy",
                "select subname from pg_subscription",
            )
            equal(target.state("table pg_subscription"), "42501")
            target("reset role", "drop role nosy", "drop subscription s")
    check(
        "same"
        not in str(target("select query from pg_stat_activity")).replace("same as", "")
    )
    for name in "gateway-1.log", "gateway-2.log":
        equal(
            [
                x
                for x in shared["cluster"].log_lines(name)
                if re.search("A9same|sesame", x)
            ],
            [],
        )


@claim
def session_defaults_do_not_change_what_arrives():
    source, target = database("skaidb"), database("skaidb")
    for db in source, target:
        db("create table t (id int primary key, a text[], x xml)")
    rows = ("insert into t select g, '{a,NULL}', 'a<b/>' "
            "from generate_series(%d, 200, 2) g")
    source("create publication p for all tables", rows % 1)
    for default in ("array_nulls = off", "xmloption = document",
                    "transaction_timeout = 1", "statement_size_limit = 1"):
        target("alter database %s set %s" % (target.name, default))
    with subscribed(source, target) as wait:
        wait()
        source(rows % 2)
        wait()
        equal(target("select count(*), count(a[2]) from t"), [(200, 0)])


@claim
def the_code_of_a_table_runs_as_its_owner():
    source, target = database("skaidb"), database("skaidb")
    target("create role lodger", "create table seen (what text)",
           "grant insert on seen to lodger",
           """create function note() returns trigger language plpgsql as $$ begin
              insert into public.seen values (concat_ws(' ', tg_table_name, tg_op,
                  current_user, nullif(current_setting('search_path'), '')));
              if current_user <> 'lodger' then return null; end if;
              set search_path = public;
              begin
                  reset role;
                  raise 'the owner has left its role';
              exception when insufficient_privilege then return null; end; end $$""")
    for db in source, target:
        db("create schema closed", "create table closed.a (id int primary key)",
           "create table b (id int primary key)")
    for table in "closed.a", "b":
        for name, events in (("r", "insert or update or delete on %s for each row"),
                             ("s", "truncate on %s")):
            target("create trigger %s after %s execute function note()"
                   % (name, events % table),
                   "alter table %s enable always trigger %s" % (table, name))
    target("alter table closed.a add writer text default current_user",
           "alter table closed.a enable row level security, force row level security",
           "alter table closed.a owner to lodger", "revoke all on closed.a from lodger")
    both = "insert into closed.a values ({0}); insert into b values ({0})".format
    source("create publication p for all tables", both(1))
    for db, default in itertools.product((source, target), ("role = lodger",
                                                            "transaction_timeout = 1")):
        db("alter database %s set %s" % (db.name, default))

    def expect(*calls):
        wait()
        equal(sorted(row[0] for row in target("delete from seen returning what")),
              list(calls))

    with subscribed(source, target) as wait:
        expect("a INSERT lodger", "b INSERT postgres")
        source(both(2))
        expect("a INSERT lodger", "b INSERT postgres")
        equal(target("select writer from closed.a"), [("lodger",)] * 2)
        source("update closed.a set id = id where id = 1")
        expect("a UPDATE lodger")
        source("delete from closed.a where id = 1")
        expect("a DELETE lodger")
        source("truncate closed.a, b")
        expect("a TRUNCATE lodger", "b TRUNCATE postgres")
        target("alter subscription %s set (run_as_owner)" % target.name)
        source(both(3))
        expect("a INSERT postgres", "b INSERT postgres")


AUTHORS = """
    create role upper_owner; create role lower_owner;
    create table seen (what text); create table relay (id int);
    grant insert on seen, relay to public;
    create function runs_as(wanted name, n int) returns int immutable language plpgsql
    as $$ begin
        assert current_user = wanted, format('%s runs for %s', current_user, wanted);
        assert current_setting('search_path') in ('', wanted), 'a setting has leaked';
        return n; end $$;
    create function note() returns trigger language plpgsql as $$ begin
        perform public.runs_as(tg_argv[0], 0);
        insert into public.seen values (tg_name);
        if tg_name = 'early' then
            insert into public.relay values (1);
            set local my.flag = 'kept';
        elsif tg_name = 'late' then
            assert current_setting('my.flag') = 'kept';
        end if;
        perform set_config('search_path', user, false) where user <> 'postgres';
        if tg_name = 'early' and new.id = 5 then
            set constraints all immediate;
            assert current_setting('search_path') = current_user;
        end if;
        return new; end $$;
    create table t (id int check (runs_as('upper_owner', id) > 0),
        g int generated always as (runs_as('upper_owner', id)) stored)
        partition by list (id);
    create index on t (runs_as('upper_owner', id));
    create table mid partition of t default
        partition by range (runs_as('lower_owner', id));
    create table leaf partition of mid for values from (0) to (99);
    alter table leaf add check (current_user = 'lower_owner');
    create unique index on leaf (runs_as('lower_owner', id));
    create table high partition of t for values in (100);
    alter table high add check (runs_as('postgres', id) > 0);
    create function private(n int) returns int language plpgsql
    as 'begin return n; end';
    revoke all on function private from public;
    alter table high add check (private(id) > 0);
    create trigger early before insert on leaf for each row
        when (runs_as('lower_owner', new.id) > 0) execute function note('lower_owner');
    alter table leaf enable always trigger early;
    alter table t owner to upper_owner; alter table mid owner to lower_owner;
    alter table leaf owner to lower_owner"""


@claim
def partitions_and_deferred_triggers_run_as_the_owner_that_declares_them():
    source = database("skaidb")
    source("create table t (id int primary key)", "create publication p for table t")
    for target in database("skaidb"), without_journal():
        target(AUTHORS)
        for name, table, role in (("inherited", "t", "upper_owner"),
                                  ("late", "leaf", "lower_owner"),
                                  ("own", "high", "postgres"),
                                  ("relayed", "relay", "lower_owner")):
            target(f"create constraint trigger {name} after insert on {table} "
                   f"deferrable for each row execute function note('{role}')",
                   f"alter table {table} enable always trigger {name}")
        source("delete from t", "insert into t values (1), (100)")
        with subscribed(source, target) as wait:
            for sql in ("select", "update t set id = 2 where id = 1; delete from t; "
                        "insert into t values (100), (3)",
                        "delete from t; insert into t values (100), (5)"):
                source(sql)
                wait()
                equal(sorted(r for r, in target("delete from seen returning what")),
                      ["early", "inherited", "inherited", "late", "own", "relayed"])
            # A partition does not borrow EXECUTE from its parent's owner.
            target("grant execute on function private to upper_owner",
                   "alter table leaf add check (private(id) > 0) not valid")
            source("insert into t values (6)")
            assert "42501" in failure(target)[0]
            target("grant execute on function private to lower_owner")
            wait()


@claim
def the_login_at_a_publisher_takes_a_default_role_that_it_needs():
    for kind in "skaidb", "postgresql":
        source, target = database(kind), database("skaidb")
        for db in source, target:
            db("create table t (id int primary key)")
        source("create role holder replication", "create role pauper",
               "create role courier login replication noinherit in role holder",
               "grant select on t to holder", "insert into t values (1)",
               "create publication p for table t")
        conninfo = source.conninfo()
        for user, of, role in (("courier", "role courier", "holder"),
                               ("courier", "database " + source.name, "holder"),
                               ("postgres", "database " + source.name, "pauper")):
            source(f"alter {of} set role = {role}")
            source.conninfo = lambda user=user, to=conninfo: f"{to} user={user}"
            with subscribed(source, target) as wait:
                wait()
                equal(target("delete from t returning id"), [(1,)])
            source(f"alter {of} reset role")


@claim
def triggers_get_the_compatibility_level_of_their_database():
    source, target = database("skaidb"), database("skaidb")
    for db in source, target:
        db("create table t (code text primary key, i interval)")
    target("alter table t add n int",
           """create function parse() returns trigger language plpgsql as $$ begin
              new.n := new.code::int; return new;
              exception when data_exception then return new; end $$""",
           "create trigger r before insert on t for each row execute function parse()",
           "alter table t enable always trigger r",
           "alter database %s set skaidb.compatibility_level = 9" % target.name)
    source("create publication p for all tables", "insert into t values ('1_0')")
    with subscribed(source, target) as wait:
        wait()
        source("insert into t values ('2_0'), ('30')")
        wait()
        equal(target("select n from t order by code"), [(None,), (None,), (30,)])
        source("insert into t values ('x', 'infinity')")
        assert "55000" in failure(target)[0]


if __name__ == "__main__":
    with servers:
        main()
