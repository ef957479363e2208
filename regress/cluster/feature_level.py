#!/usr/bin/python3
"""What each feature level refuses, and what raising it does to stored data."""
import os
import re
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from manual_lib import page_text
from restored import Source
from s3_lib import MockS3

# kept_level.py tests the default, at which sessions keep their former behaviour.
os.environ["PGOPTIONS"] = "-c skaidb.compatibility_level=current"

DEFINITIONS = (
    "create function f() returns int language sql return 1",
    "create function stamp() returns trigger language plpgsql as "
    "$$ begin new.v := 7; return new; end $$",
    "create procedure add(k int) language sql as 'insert into t values (k, 0)'",
    "create aggregate total(int) (sfunc = int4pl, stype = int)",
    "create trigger same before update on t for each row "
    "execute function suppress_redundant_updates_trigger()",
    "create policy few on t using (k < 2)",
    "alter table t enable row level security",
    "alter table t force row level security",
    "create table p (k int primary key) partition by list (k)",
    "create materialized view m as select k from t",
)

CATALOG = """select relname, relrowsecurity or relforcerowsecurity from pg_class
    where relnamespace = 'public'::regnamespace and relname !~ '^works'
    union all select proname, true from pg_proc
    where pronamespace = 'public'::regnamespace
    union all select tgname, true from pg_trigger
    union all select polname, true from pg_policy order by 1"""


def all_are_refused(cluster):
    for sql in DEFINITIONS:
        for text in (sql, f"begin; {sql}; commit"):
            e = cluster.refusal(text)
            equal(e and (e.pgcode, "feature level" in str(e)), ("55000", True),
                  f"{text}: {e}")
    equal(cluster.query(CATALOG), [("t", False), ("t_pkey", False)])
    equal(cluster.query("table t"), [(1, 0)])


TAKES_NAMES = """set role maker; create table box (id int primary key);
    create function radius(int) returns int language sql return $1;
    create function text(xml) returns text return 'mine';
    create function boxes() returns setof box language plpgsql as
    'declare b box; begin b.id := 1; return next b; end'"""
MAKER = "create role maker; grant create on schema public to maker"


@claim
def a_database_keeps_the_names_that_its_objects_had_before_the_built_ins():
    call = """select boxes()::text, radius('5'), text('<a/>'::xml),
        '0,0,1'::circle::text"""
    wanted = [("(1)", 5, "mine", "<(0,0),1>")]
    for nodes in (1, 2):  # a single node raises the level by itself
        with (tempfile.TemporaryDirectory() as to,
              Cluster(nodes, 1, level=11) as cluster):
            cluster.query(MAKER)
            cluster.query(TAKES_NAMES)
            equal(cluster.query("set role maker; " + call), wanted)
            # Before the raise, no other role runs these functions by accident.
            equal(cluster.query("select text('<a/>'::xml)"), [("<a/>",)])
            cluster.query(f"backup to '{to}/b'")
            cluster.stop()
            cluster.settings = {}
            cluster.start()
            cluster.wait_works()
            warnings = raise_level(cluster, 12)
            check("box, radius, text" in warnings, warnings)
            cluster.query("set role maker; create domain circle as text")
            equal(cluster.query(call), wanted)
            cluster.query(f"restore database postgres from '{to}/b' as restored")
            cluster.query("create database copied template restored")
            at = ["-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres"]
            subprocess.run(["pg_dump", *at, "-Fc", "-f", f"{to}/d", "copied"],
                           check=True)
            cluster.query("drop database copied")
            subprocess.run(["pg_restore", *at, "-eC", "-d", "postgres", f"{to}/d"],
                           check=True)
            for database in "restored", "copied":
                with closing(cluster.connect()) as link, link.cursor() as cursor:
                    cursor.execute("use " + database)
                    cursor.execute(call)
                    equal(cursor.fetchall(), wanted, database)
            cluster.query("alter database postgres reset all")
            equal(cluster.query("show skaidb.overridable_names"),
                  [("box, radius, text",)])


@claim
def without_kept_names_only_the_objects_of_superusers_keep_theirs():
    with Cluster(1, 1, level=11) as cluster:
        cluster.query(MAKER)
        cluster.query(TAKES_NAMES)
        cluster.query("create function hashint4(int) returns int return 7")
        cluster.query("alter system set skaidb.kept_names = false")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        raise_level(cluster, 12)
        call = "select hashint4(1), text('<a/>'::xml)"
        equal(cluster.query(call), [(7, "<a/>")])
        equal(cluster.query("set role maker; " + call), [(7, "<a/>")])
        equal(cluster.query("set skaidb.compatibility_level = 11; set role maker; " +
                            call), [(7, "mine")])


SHIMS = """create role other; grant create on schema public to other; set role other;
    create function hashint4(int) returns int immutable return $1;
    create function to_hash(int) returns int immutable language plpgsql
    as 'begin return hashint4($1); end';
    set role maker;
    create function time_bucket(interval, timestamp) returns timestamp return $2;
    create function week(timestamp) returns timestamp immutable language plpgsql
    as $$begin return time_bucket('7 days'::interval, $1); end$$;
    create function h(int) returns int immutable language plpgsql
    as 'begin return hashint4($1); end';
    create table u (k int, d timestamp); insert into u values (1, '2024-05-17');
    create unique index on u (h(k)); create unique index on u (week(d))"""


@claim
def routines_of_an_earlier_level_keep_the_meaning_of_their_names():
    def is_unchanged(roles=("maker", "other", "postgres")):
        for role in roles:
            equal(cluster.query(f"""set role {role};
                select h(1), to_hash(1), week('2024-05-17') <> '2024-05-17'"""),
                  [(-1905060026, 1, True)], role)
        for row in "1, null", "null, '2024-05-16'":
            equal(cluster.refusal(f"insert into u values ({row})").pgcode, "23505")

    with Cluster(2, 1, level=11) as cluster:
        cluster.query(MAKER)
        cluster.query(SHIMS)
        is_unchanged(["maker", "postgres"])
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        check("public.u" not in raise_level(cluster, 12), "the table is in doubt")
        is_unchanged()
        cluster.query("""create or replace function h(int) returns int immutable
            language sql as 'select hashint4($1)'""")
        is_unchanged()
        equal(cluster.query("select hashint4(1)"), [(1,)])


@claim
def routines_of_level_9_keep_calling_the_functions_of_other_roles():
    with Cluster(2, 1, level=9) as cluster:
        cluster.query(MAKER)
        cluster.query(SHIMS)
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        for level in 10, 12:
            raise_level(cluster, level)
            equal(cluster.query("select h(1)"), [(1,)], level)


@claim
def an_index_on_the_writers_own_function_is_right_before_and_after_the_raise():
    def is_right():
        lookup = "select k from u where h(k) = h(7)"
        equal(cluster.query("set role maker; " + lookup), [(7,)])
        check("u_h_idx" in str(cluster.query("explain " + lookup)), "the index is used")
        e = cluster.refusal("set role maker; insert into u values (7)")
        equal(e and e.pgcode, "23505")

    with Cluster(2, 1, level=11) as cluster:
        cluster.query(MAKER)
        cluster.query("""create function h(int) returns int immutable language plpgsql
            as 'begin return hashint4($1); end';
            set role maker;
            create function hashint4(int) returns int immutable return $1;
            create table u (k int); create unique index on u (h(k));
            insert into u select generate_series(1, 500)""")
        is_right()
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        is_right()
        raise_level(cluster, 12)
        is_right()


STAYS = """create extension btree_gist;
    create table stay (id int generated always as identity, room int, nights int4range,
        exclude using gist (room with =, nights with &&)) partition by list (room);
    create table stay_1 partition of stay for values in (1);
    create table others partition of stay default partition by hash (room);
    create table other partition of others for values with (modulus 1, remainder 0);
    insert into stay (room, nights) values (1, '[1,3)'), (2, '[1,3)')"""
ATTACHED = """select conname, conislocal, indisvalid from pg_constraint
    join pg_index on indexrelid = conindid where contype = 'x' order by 1"""


@claim
def exclusion_of_a_partitioned_table_needs_level_11_and_is_restored():
    with tempfile.TemporaryDirectory() as folder, Cluster(2, 1, level=10) as cluster:
        equal(cluster.refusal(STAYS).pgcode, "55000")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        raise_level(cluster)
        cluster.query(STAYS)
        cluster.query(f"backup to '{folder}/b'")
        cluster.query(f"restore database postgres from '{folder}/b' as restored")
        cluster.query("create database loaded")
        at = ["-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres"]
        subprocess.run(["pg_dump", *at, "-Fc", "-f", f"{folder}/d", "postgres"],
                       check=True)
        subprocess.run(["pg_restore", *at, "-e", "-d", "loaded", f"{folder}/d"],
                       check=True)
        attached = cluster.query(ATTACHED)
        equal(sorted(row[1:] for row in attached), [(False, True)] * 3 + [(True, True)])
        for use in ("use restored;", "use loaded;"):
            equal(cluster.query(use + ATTACHED), attached)
            add = use + "insert into other (room, nights) values (2, '%s') returning id"
            equal(cluster.refusal(add % "[2,4)").pgcode, "23P01")
            check(cluster.query(add % "[3,4)")[0][0] > 2, "the identity continues")


@claim
def createrole_follows_the_version_of_the_cluster():
    with Cluster(1, 1) as cluster:
        cluster.query("create role manager createrole; create role other")
        cluster.query("alter database postgres set skaidb.postgres_version = 15")
        for version, state in ((17, "42501"), (15, None)):
            cluster.query(f"alter cluster set (postgres_version = {version})")
            for sql in ("alter role other login", "alter role other set work_mem = 99",
                        "comment on role other is 'a'", "grant other to manager"):
                e = cluster.refusal("set role manager;" + sql)
                equal(e and e.pgcode, state, sql)


@claim
def the_additions_of_postgresql_17_wait_for_level_10():
    refused = (
        ("select interval 'infinity'", "55000"),
        ("update t set length = timestamp 'infinity' - since where k = 1", "22008"),
        ("update t set length = max from (select max(until - since) from t) m",
         "55000 22008"),  # by whether the node computes it
        ("update t set lengths = array[until - since] where k = 1", "55000 22008"),
        ("update t set lengths = l from (select array[until - since] l from t "
         "group by 1) m", "55000 22008"),
        ("select '0x1F'::int", "22P02"),
        ("select '1_0'::numeric", "22P02"),
        ("select '$.integer()'::jsonpath", "55000"),
        ("create view v as select pg_catalog.any_value(k) from t", "55000"),
        ("create index on t (to_bin(k))", "55000"),
        ("alter table t add id uuid default pg_catalog.uuidv7()", "55000"),
        ("create extension amcheck", "55000"))
    call = "set role app; select uuidv7(), any_value(2)"
    with Cluster(1, 1, level=9) as cluster:
        cluster.query("""create role maker; create role app;
            grant create on schema public to maker;
            create table t (k int primary key, since timestamp, until timestamp,
                length interval, lengths interval[]);
            insert into t values (1, '2024-01-01', 'infinity')""")
        cluster.query("""set role maker;
            create function uuidv7() returns int language sql return 7;
            create aggregate any_value(int) (
                sfunc = int4pl, stype = int, initcond = 1)""")
        for sql, states in refused:
            e = cluster.refusal(sql)
            check(e and e.pgcode in states, f"{sql}: {e}")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        wait_for(lambda: not cluster.refusal(refused[0][0]), 60, "the level is raised")
        for sql, _ in refused:
            cluster.query(sql)
        equal(cluster.query("select length::text from t"), [("infinity",)])
        equal(cluster.query(call), [(7, 3)])


@claim
def the_stored_forms_of_postgresql_17_need_level_10():
    statements = (
        "create view a as select * from (select 1)",
        "create view b as select json_value(j, '$') from t",
        "create view c as select system_user",
        "create view d as select xmlserialize(content '<a/>' as text indent)",
        "alter table t add check (k < 1_000)",
        "alter table t add check (j is json)",
        "grant maintain on t to ann",
        "alter default privileges grant maintain on tables to ann",
        "grant readers to ann with set false",
        "grant pg_maintain to ann",
        "alter database postgres set skaidb.postgres_version = 15",
        "alter cluster set (postgres_version = 17)")
    with Cluster(1, 1, level=9) as cluster:
        cluster.query("create table t (k int primary key, j jsonb); "
                      "create role ann; create role readers")
        equal(cluster.query("select json_value('[0]', '$[0]'), * from (select 0x10)"),
              [("0", 16)])
        for sql in statements:
            check("feature level 10" in str(cluster.refusal(sql)), sql)
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        wait_for(lambda: not cluster.refusal("alter cluster set feature level 12"), 60,
                 "the feature level is raised")
        for sql in statements:
            cluster.query(sql)
        equal(cluster.query("show server_version_num"), [("150004",)])
        cluster.query("alter database postgres reset skaidb.postgres_version")
        cluster.stop()
        cluster.start()
        cluster.wait_works()
        equal(cluster.query("show server_version_num"), [("170004",)])


@claim
def rules_and_the_forms_of_version_18_need_level_12():
    statements = (
        "create view a as select array_sort(array[k]) from t",
        "create index on t (crc32(k::text::bytea))",
        "create table b (s text collate pg_unicode_fast)",
        "create function f() returns int language sql begin atomic "
        "delete from t returning old.k; end",
        "create rule never as on delete to t do instead nothing",
        "alter database postgres set skaidb.postgres_version = 18",
        "alter cluster set (postgres_version = 18)")
    with Cluster(1, 1, level=11) as cluster:
        cluster.query("create table t (k int primary key); insert into t values (1)")
        equal(cluster.query("update t set k = 2 returning old.k, crc32('')"), [(1, 0)])
        for sql in statements:
            check(cluster.refusal(sql), sql)
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        wait_for(lambda: not cluster.refusal("alter cluster set feature level 12"), 60,
                 "the feature level is raised")
        for sql in statements:
            cluster.query(sql)
        equal(cluster.query("select conname from pg_constraint where contype = 'n' "
                            "and conrelid = 't'::regclass"), [("t_k_not_null",)])


@claim
def an_aggregate_with_more_than_three_arguments_needs_level_12():
    four = ("create aggregate total(int, int, int, int) "
            "(sfunc = step, stype = int, initcond = 0)")
    with Cluster(1, 1, level=11) as cluster:
        cluster.query("create function step(int, int, int, int, int) returns int "
                      "return $1 + $2 + $3 + $4 + $5")
        equal(cluster.refusal(four).pgcode, "55000")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        wait_for(lambda: not cluster.refusal("alter cluster set feature level 12"), 60,
                 "the feature level is raised")
        cluster.query(four)
        equal(cluster.query("select total(i, i, i, 1) from generate_series(1, 3) i"),
              [(21,)])


@claim
def the_objects_of_level_8_are_refused_until_the_level_is_raised():
    with Cluster(3, 1, level=2) as cluster:
        cluster.wait_voters(3)
        cluster.query("create table t (k int primary key, v int)")
        cluster.query("insert into t values (1, 0)")
        all_are_refused(cluster)
        equal(cluster.refusal("alter cluster set feature level 8").pgcode, "55000")

        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        all_are_refused(cluster)
        wait_for(lambda: not cluster.refusal("alter cluster set feature level 8"), 60,
                 "the feature level is raised")

        for sql in DEFINITIONS:
            cluster.query(sql)
        cluster.query("create trigger stamp before insert on t for each row "
                      "execute function stamp();"
                      "create table p2 partition of p for values in (2);"
                      "call add(2); refresh materialized view m;"
                      "insert into p select k from m where k > f()")
        equal(cluster.query("select total(v) from t join p2 using (k)"), [(7,)])
        cluster.query("create role reader; grant select on t to reader")
        equal(cluster.query("set role reader; select k from t"), [(1,)])
        equal(cluster.refusal("alter cluster set feature level 2").pgcode, "55000")


# By level: a statement that needs it, and a query that then returns true.
UNRELEASED = {
    3: ("create view v as select k from t", "select k = 1 from v"),
    4: ("grant select on v to reader", "set role reader; select k = 1 from v"),
    5: (None, "select count(*) = 1 from t"),
    6: ("select pg_export_snapshot()", "select pg_export_snapshot() > ''"),
    7: ("create table words as select 'a'::tsvector w", "select w @@ 'a' from words"),
}


@claim
def a_level_that_no_release_has_keeps_its_features():
    with Cluster(0, 1, level=2) as cluster:
        cluster.query("create table t (k int primary key)")
        cluster.query("insert into t values (1)")
        cluster.query("create role reader")
        for level, (sql, _) in UNRELEASED.items():
            if sql:
                refusal = str(cluster.refusal(sql))
                check("needs feature level 8" in refusal, f"{sql}: {refusal}")
            cluster.stop()
            cluster.settings = {"SKAIDB_FEATURE_LEVEL": str(level)}
            cluster.start()
            raising = f"alter cluster set feature level {level}"
            wait_for(lambda: not cluster.refusal(raising), 60, raising)
            if sql:
                cluster.query(sql)
            for earlier in range(3, level + 1):
                equal(cluster.query(UNRELEASED[earlier][1]), [(True,)])


def statements_of_level_9(s3, folder):
    """Each comes with the words by which the manual lists it."""
    return (
        ("`zones`", "create table z (k int) with (zones = ['a'])"),
        ("`zones`", "alter table t set (zones = ['a'])"),
        ("`leader_zone`", "create table l (k int) with (leader_zone = 'a')"),
        ("`leader_zone`", "alter table t set (leader_zone = 'a')"),
        ("`repair_after`", "alter cluster set (repair_after = '30min')"),
        ("`maintenance`", "alter cluster set (maintenance = on)"),
        ("table inheritance", "create table child () inherits (t)"),
        ("foreign keys to partitioned tables",
         "create table p (k int primary key references p) partition by list (k)"),
        ("backups in S3", f"backup to '{s3.url('b')}'"),
        ("with encryption", f"backup to '{folder}/encrypted'"),
        ("`RESTORE`", f"restore table t from '{s3.url('b')}' as u"),
        ("`RESTORE`", f"restore database postgres from '{folder}/encrypted' as d"))


def restart(cluster, **settings):
    cluster.stop()
    cluster.more.update(settings)
    cluster.start()


def needs_level_9(cluster, sql):
    e = cluster.refusal(sql)
    check(e and e.pgcode == "55000" and "feature level 9" in str(e).lower(), sql, e)
    check("FEATURE LEVEL 9" not in str(e), "the hint names an earlier level", sql, e)


@claim
def the_features_of_level_9_are_listed_and_refused_until_the_level_is_raised():
    listed = page_text("older-levels").split("\n| 9 |")[1].split("\n")[0]
    with (MockS3() as s3, tempfile.TemporaryDirectory() as folder,
          Source(1, groups=1, feature_level="8", zone="a", archive=s3.url("archive"),
                 **s3.settings()) as cluster):
        statements = statements_of_level_9(s3, folder)
        cluster.query("create table t as select 1 as k")
        cluster.query(f"backup to '{folder}/plain'")
        needs_level_9(cluster, f"backup to '{s3.url('b')}'")
        wait_for(lambda: cluster.query("select 1 from skaidb.backups where kind = "
                                       "'archive' and error ~ 'feature level 9'"),
                 60, "the archive is refused")
        Path(folder, "key").write_text("1" * 64 + "\n")
        restart(cluster, SKAIDB_BACKUP_KEY_FILE=folder + "/key")
        for words, sql in statements:
            check(words in listed, "upgrades.md does not list", words)
            needs_level_9(cluster, sql)
        equal((s3.requests, list(Path(folder).glob("encrypted/*"))), ([], []))

        restart(cluster, SKAIDB_FEATURE_LEVEL="0")  # one node raises its level
        for _, sql in statements:
            cluster.query(sql)
        equal(cluster.query("table u"), [(1,)])


# Each table reaches number() in another way. At level 9, '1_0' is no number.
STORED_RESULTS = """
    create function number(t text) returns int language plpgsql immutable as
        'begin return t::int; exception when data_exception then return -1; end';
    create function unused(t text) returns int language plpgsql immutable as
        'begin return t::int; exception when data_exception then return -1; end';
    create function indirect(t text) returns int language plpgsql immutable as
        'begin return NUMBER(t); end';
    create operator ## (rightarg = text, function = number);
    create domain word as text check (## value < 0);
    create type pair as (n int, w word);
    create table indexed (t text); create index on indexed (indirect(t));
    create table partial (t text); create index on partial (t) where number(t) > 0;
    create table clash (t text); create unique index on clash (number(t));
    create table sound (t text check (number(t) > 0));
    create index on sound (number(t));
    create table checked (t text check (number(t) < 0));
    create table heir () inherits (checked);
    create table nested (p pair[]);
    create table derived (t text, n int generated always as (number(t)) stored);
    create table parted (t text) partition by list (number(t));
    create table words partition of parted for values in (-1);
    create table tens partition of parted for values in (10);
    insert into indexed values ('10'), ('1_0'); insert into partial table indexed;
    insert into clash table indexed; insert into derived table indexed;
    insert into parted table indexed; insert into sound values ('10');
    insert into heir values ('1_0');
    insert into nested values (array[(1, '1_0')::pair])"""
LOOKUPS = ("indexed where indirect(t) = 10", "partial where number(t) > 0 and t > ''",
           "clash where number(t) = 10", "parted where number(t) = 10")
INVALID = """select indexrelid::regclass::text from pg_index where not indisvalid
    union select conname from pg_constraint where not convalidated order by 1"""
NAMED = """select distinct split_part(objects, '.', 2) from skaidb.events
    where command = 'UPGRADE' and objects <> 'cluster' order by 1"""
LEFT_INVALID = ["checked_t_check", "clash_number_idx", "word_check"]


def column(cluster, sql):
    return [row[0] for row in cluster.query(sql)]


def lookups_find(cluster, n, use=""):
    for lookup in LOOKUPS:
        equal(column(cluster, f"{use} set enable_seqscan = off; "
                     f"select count(*) from {lookup}"), [n], lookup)


def store_as_0_4_0_left_it(cluster):
    cluster.query(STORED_RESULTS.replace("t::int", "replace(t, ''_'', ''?'')::int", 1))
    cluster.query(STORED_RESULTS.split(";\n")[0].replace("create", "create or replace"))


def raise_level(cluster, level=12):
    """Returns the warnings."""
    wait_for(lambda: all(12 in row for row in cluster.query("show cluster")), 60,
             "the nodes have announced their level")
    with closing(cluster.connect()) as link:
        link.cursor().execute(f"alter cluster set feature level {level}")
        return "".join(x for x in link.notices if x.startswith("WARNING"))


@claim
def only_an_index_of_level_12_stores_its_included_columns():
    query = "set enable_seqscan = off; {} select b from t where a = 1"

    def is_index_only(cluster):
        return "Index Only" in str(cluster.query(query.format("explain")))

    with Cluster(2, 1, level=11) as cluster:
        cluster.query("""create table t (k int primary key, a int, b int);
            create index on t (a) include (b); insert into t values (1, 1, 1)""")
        check(not is_index_only(cluster), "at level 11")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        raise_level(cluster)
        cluster.query("update t set b = 2")
        check(not is_index_only(cluster), "after the raise")
        equal(cluster.query(query.format("")), [(2,)])
        cluster.query("create index on t (a) include (b)")
        check(is_index_only(cluster), "with a new index")
        equal(cluster.query(query.format("")), [(2,)])


@claim
def stored_results_keep_their_meaning_in_a_raise_and_in_a_restore():
    with (tempfile.TemporaryDirectory() as folder,
          Source(0, groups=1, feature_level="9") as cluster):
        cluster.query(STORED_RESULTS)
        cluster.query(f"backup to '{folder}/b'")
        restart(cluster, SKAIDB_FEATURE_LEVEL="0")
        wait_for(lambda: not cluster.refusal("select '1_0'::int"), 60, "the raise")
        cluster.query(f"restore database postgres from '{folder}/b' as copy")
        cluster.query(STORED_RESULTS.split(";\n")[0].replace("create",
                                                             "create or replace"))
        for use in ("", "use copy;"):
            lookups_find(cluster, 1, use)
            equal(cluster.query(use + "select number('1_0'), unused('1_0')"),
                  [(-1, 10)])
            equal(cluster.query(use + "update checked set t = t"), 1)
            equal(column(cluster, use + INVALID), [])
        equal(column(cluster, NAMED), ["number"])

        cluster.query("create view newer as select '1_0'::int")
        old = "set skaidb.compatibility_level = 9; select "
        for sql, state in (("t::int from indexed", "22P02"),
                           ("'0x1F'::numeric", "22P02"),
                           ("timestamp 'infinity' - timestamp 'epoch'", "22008")):
            equal(cluster.refusal(old + sql).pgcode, state)
        equal(cluster.query(old + """unused('1_0'),
            json_value('"1_0"', '$' returning int), (table newer)"""), [(10, 10, 10)])


@claim
def stored_results_outlast_a_stop_at_level_10():
    longest = "2147483647 months 2147483647 days 9223372036854775807 us"
    with Source(2, groups=1, feature_level="9") as cluster:
        cluster.query(STORED_RESULTS + f""";
            create table spans (i interval) partition by list (i);
            create table longest partition of spans for values in ('{longest}');
            insert into spans values ('{longest}')""")
        restart(cluster, SKAIDB_FEATURE_LEVEL="0")
        own = cluster.connect().cursor()
        own.execute("""create temp table mine (t text) partition by list (unused(t));
            create temp table my_words partition of mine for values in (-1);
            create index on my_words (unused(t)); insert into mine values ('1_0');
            create temp table my_check (t text check (unused(t) < 0));
            create temp table my_plain (t text check (t > ''));
            insert into my_check values ('1_0'); set enable_seqscan = off""")
        for level, clause in ((10, "skaidb_upgrade.former_values=on"),
                              (11, "skaidb.compatibility_level=9")):
            equal(raise_level(cluster, level), "")
            cluster.query(STORED_RESULTS.split(";\n")[0].replace("create",
                                                                 "create or replace"))
            equal(cluster.query("select number('1_0'), unused('1_0'), proconfig "
                                "from pg_proc where proname = 'number'"),
                  [(-1, 10, [clause])])
            lookups_find(cluster, 1)
            equal(column(cluster, INVALID), [])
            equal(cluster.query("update spans set i = i where i = (table longest)"), 1)
            own.execute("select t from mine where unused(t) = 10")
            equal(own.fetchall(), [("1_0",)])
        equal(sorted(n.split('"')[1] for n in own.connection.notices),
              ["mine", "my_check", "my_words"])
        invalid = "select conname from pg_constraint where not convalidated"
        own.execute(invalid)
        equal(own.fetchall(), [("my_check_t_check",)])
        own.execute("delete from my_check; alter table my_check "
                    "validate constraint my_check_t_check;" + invalid)
        equal(own.fetchall(), [])


@claim
def nodes_do_not_bypass_the_compatibility_level():
    old = "set skaidb.compatibility_level = 9;"
    with Source(1, groups=1) as cluster:
        cluster.query(old + """
            create table t (id int primary key, s text, at timestamp);
            create index on t ((s::int)) where id < 0;
            insert into t values (1, '1_0', 'infinity');
            create function tens() returns int language plpgsql immutable as $$ begin
                return (select count(*) from t where s::int = 10);
            exception when data_exception then return -1; end $$""")
        equal(column(cluster, "select tens()"), [-1])
        for sql, state in (("select id from t where s::int = 10", "22P02"),
                           ("select sum(s::numeric) from t", "22P02"),
                           ("select id from t order by s::int8 limit 1", "22P02"),
                           ("select from t where array[s]::int[] = '{10}'", "22P02"),
                           ("select from t where at - 'epoch'::timestamp > '1s'",
                            "22008"),
                           ("update t set s = s::int2 where id = 1", "22P02")):
            equal(getattr(cluster.refusal(old + sql), "pgcode", None), state, sql)
            equal(cluster.refusal(sql), None, sql)
        plan = "explain (costs off) select sum(s::int) from t where s::int = 10"
        equal(cluster.query(old + plan), cluster.query(plan))


@claim
def level_11_rebuilds_or_names_what_level_10_has_invalidated():
    with (tempfile.TemporaryDirectory() as folder,
          Source(2, groups=1, feature_level="10") as cluster):
        store_as_0_4_0_left_it(cluster)
        lookups_find(cluster, 1)
        cluster.query(f"backup to '{folder}/b'")
        restart(cluster, SKAIDB_FEATURE_LEVEL="0")
        left = ["clash", "derived", "heir", "nested", "parted"]
        equal(sorted(re.findall(r'"public.(\w+)"', raise_level(cluster))), left)
        equal(column(cluster, NAMED), sorted(left + ["indexed", "partial"]))
        equal(column(cluster, INVALID), LEFT_INVALID)
        lookups_find(cluster, 2)
        check("indexed_indirect_idx" in str(cluster.query(
            "set enable_seqscan = off; explain select from " + LOOKUPS[0])), "no index")

        for sql in ("delete from clash where t = '1_0'", "reindex table clash",
                    "update parted set t = t", "update derived set t = t",
                    "delete from heir", "delete from nested",
                    *(f"reindex (verify) table {table}" for table in left)):
            cluster.query(sql)
        equal(raise_level(cluster), "")

        cluster.query(f"restore database postgres from '{folder}/b' as copy")
        wait_for(lambda: column(cluster, "use copy;" + INVALID) == LEFT_INVALID, 60,
                 "the copy is verified")
        lookups_find(cluster, 2, "use copy;")


@claim
def a_database_that_accepts_no_connections_is_verified():
    with Source(2, groups=1, feature_level="10") as cluster:
        store_as_0_4_0_left_it(cluster)
        cluster.query("create database closed template postgres")
        cluster.query("alter database closed set skaidb.compatibility_level = 9")
        cluster.query("alter database closed allow_connections false")
        restart(cluster, SKAIDB_FEATURE_LEVEL="0")
        check("background" not in raise_level(cluster, 12), "the raise is incomplete")
        equal(cluster.refusal("use closed").pgcode, "55000")
        equal(column(cluster, """select statement from skaidb.events where command =
            'UPGRADE' and datname = 'closed' and objects = 'table public.indexed'"""),
              ['index "indexed_indirect_idx" has rows that fit only feature level 9'])
        cluster.query("alter database closed allow_connections true")
        equal(column(cluster, "use closed;" + INVALID), LEFT_INVALID)
        lookups_find(cluster, 2, "use closed;")


@claim
def a_verification_continues_after_a_crash_and_repairs_no_other_differences():
    with Source(1, groups=1, feature_level="10") as cluster:
        cluster.query("""create table gate (); create role tenant;
            create schema far authorization tenant;
            create function far.one() returns int language sql return 1;
            create function slow(t text) returns int language plpgsql immutable as $$
            begin
                perform pg_sleep(600) from gate;
                return one();
            exception when undefined_function then return 0; end $$;
            set search_path = public, far;
            create table first (t text check (slow(t) = 1));
            create index on first (slow(t)); insert into first values ('a')""")
        store_as_0_4_0_left_it(cluster)
        cluster.query("insert into gate default values")
        restart(cluster, SKAIDB_FEATURE_LEVEL="0")
        wait_for(lambda: cluster.query("""select from pg_stat_activity where
            application_name = 'upgrade' and wait_event = 'PgSleep'"""), 60, "a scan")
        check("indexed_indirect_idx" in column(cluster, INVALID), "valid too early")
        lookups_find(cluster, 2)
        cluster.query("delete from gate")
        for process in cluster.gateways + cluster.nodes:
            process.kill()
        for process in cluster.nodes + cluster.gateways:
            process.start()
        wait_for(lambda: not cluster.refusal("select 1"), 60, "the restart")
        wait_for(lambda: column(cluster, INVALID) ==
                 sorted(LEFT_INVALID + ["first_slow_idx"]), 90, "the end")
        check('"public.first"' in raise_level(cluster), "no warning")
        with closing(cluster.connect()) as link:
            for path, invalid in (("public, far", []), ("public", ["first_slow_idx"]),
                                  ("public, far", [])):
                link.cursor().execute("set search_path = " + path)
                link.cursor().execute("reindex (verify) table first")
                equal(column(cluster, INVALID), sorted(LEFT_INVALID + invalid))
        lookups_find(cluster, 2)
        check("first" in column(cluster, NAMED), "the table is not named")
        equal(column(cluster, "set search_path = public, far; set enable_seqscan = off;"
                     "select t from first where slow(t) = 1"), ["a"])


@claim
def a_verification_finds_the_settings_of_the_writers():
    with Source(2, groups=1, feature_level="10") as cluster:
        cluster.query("alter database postgres set datestyle = 'iso, dmy'")
        for n, schema in enumerate(("near", "far", "open", "once_open")):
            cluster.query(f"""create schema {schema}; set search_path = {schema};
                create function step() returns int language sql return {n};
                create function day(t text) returns date language plpgsql immutable as
                'begin return t::date + step(); exception when others then return null;
                end';
                create table public.{schema} (t text);
                create index on public.{schema} (day(t));
                insert into public.{schema} values ('1/2/2020'), ('x')""")
        cluster.query("""create role guest; grant create on schema open to guest;
            alter function once_open.step owner to guest;
            create role settler; alter role settler set search_path = open;
            grant usage on schema open to settler; set search_path = open;
            create table public.usual as table public.open;
            create index on public.usual (day(t));
            alter table public.usual owner to settler""")
        restart(cluster, SKAIDB_FEATURE_LEVEL="0")
        raise_level(cluster)
        equal(column(cluster, INVALID), ["once_open_day_idx", "open_day_idx"])
        equal(column(cluster, NAMED), ["once_open", "open"])


@claim
def a_conversion_covers_open_transactions_and_more_than_one_batch():
    with Source(2, groups=1, feature_level="9") as cluster:
        for i in range(12):
            cluster.query(f"""create function f{i}(t text) returns bool language plpgsql
                as 'begin return t::int < 0; exception when others then return true;
                end -- {"x" * 200000}'; create table t{i} (t text check (f{i}(t)))""")
        restart(cluster, SKAIDB_FEATURE_LEVEL="0")
        with closing(cluster.connect()) as link:
            link.cursor().execute("begin;" + STORED_RESULTS)
            check("in the background" in raise_level(cluster), "no warning")
            link.cursor().execute("insert into heir values ('2_0'); commit")
        wait_for(lambda: not cluster.refusal("select '1_0'::int"), 60, "the conversion")
        equal(column(cluster, "select count(proconfig) from pg_proc"), [13])
        lookups_find(cluster, 1)


main()
