#!/usr/bin/python3
"""Routines, triggers, policies, partitions and materialized views need feature
level 8. Zones, self-repair, RESTORE and the new kinds of backup need level 9."""
import tempfile
from pathlib import Path

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from manual_lib import page_text
from restored import Source
from s3_lib import MockS3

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


@claim
def a_role_keeps_the_names_that_it_used_below_level_10():
    call = "set role app; select boxes()::text, radius('5'), '0,0,1'::circle::text"
    for nodes in (1, 2):  # a single node raises the level by itself
        with Cluster(nodes, 1, level=9) as cluster:
            cluster.query("""create role maker; create role app;
                grant create on schema public to maker""")
            cluster.query("""set role maker; create table box (id int primary key);
                create function radius(int) returns int language sql return $1;
                create function boxes() returns setof box language plpgsql as
                'declare b box; begin b.id := 1; return next b; end'""")
            equal(cluster.query(call), [("(1)", 5, "<(0,0),1>")])
            cluster.stop()
            cluster.settings = {}
            cluster.start()
            cluster.wait_works()
            wait_for(lambda: not cluster.refusal("alter cluster set feature level 10"),
                     60, "the feature level is raised")
            cluster.query("alter role maker login")
            cluster.query("set role maker; create domain circle as text")
            equal(cluster.query(call), [("(1)", 5, "<(0,0),1>")])


@claim
def kept_names_bind_superusers_only_in_the_routines_of_their_owner():
    call = "select hashint4(1), text('<a/>'::xml), inside()"
    with Cluster(1, 1, level=9) as cluster:
        cluster.query("""create role maker; create role app;
            grant create on schema public to maker""")
        cluster.query("""set role maker;
            create function hashint4(int) returns int return 7;
            create function text(xml) returns text return 'mine';
            create function inside() returns int language plpgsql as
            'begin return hashint4(1); end'""")
        equal(cluster.query(call), [(7, "mine", 7)])
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.wait_works()
        wait_for(lambda: not cluster.refusal("alter cluster set feature level 11"),
                 60, "the feature level is raised")
        equal(cluster.query("set role app;" + call), [(7, "mine", 7)])
        equal(cluster.query(call), [(-1905060026, "<a/>", 7)])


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
        wait_for(lambda: not cluster.refusal("alter cluster set feature level 10"), 60,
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


@claim
def the_features_of_level_9_are_listed_and_refused_until_the_level_is_raised():
    listed = page_text("upgrades").split("\n| 9 |")[1].split("\n")[0]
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


main()
