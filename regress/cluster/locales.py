#!/usr/bin/python3
"""The locale of a new cluster, feature levels, restores, and converting a database."""
import os
import random
import subprocess

import psycopg2

from lib import Cluster, main
from claims import Failed, check, claim, equal
from manual_lib import Psql, blocks
from replication_lib import Database, Postgres, compiled_locale, of_cluster

LOCALES = "select distinct datcollate, datctype from pg_database"
BEHAVIOUR = "select lower('É'), 'a' < 'B'"


@claim
def a_new_cluster_has_the_locale_of_its_option():
    for options, name, ordered in (((), "C.UTF-8", False),
                                   (("--locale", "de_DE.UTF-8"), "de_DE.UTF-8", True)):
        with Cluster(0, 1, options=options) as cluster:
            cluster.query("create database shop")
            equal(cluster.query(LOCALES), [(name, name)])
            equal(cluster.query(BEHAVIOUR), [("é", ordered)])


@claim
def an_upgraded_cluster_keeps_c_until_a_database_is_converted():
    with Cluster(0, 1, level=9) as cluster:
        equal(cluster.refusal("create database d locale 'C.UTF-8'").pgcode, "55000")
        cluster.query("create database shop lc_collate 'C.UTF-8'")
        with Psql(cluster.port, "shop", cluster.dir) as psql:
            psql.run("create extension citext;\n"
                     "create table t (name citext primary key);\n"
                     "insert into t values ('Zoe'), ('Émile');\n")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.raise_level()
        cluster.query("create database later")
        equal(cluster.query(LOCALES), [("C", "C")])
        equal(cluster.query(BEHAVIOUR), [("É", False)])

        steps, = [text for language, text in blocks("locales") if language == "sh"]
        subprocess.run(["bash", "-e", "-c", steps], cwd=cluster.dir, check=True,
                       stdout=subprocess.DEVNULL,
                       env={**os.environ, "PGHOST": "127.0.0.1", "PGUSER": "postgres",
                            "PGPORT": str(cluster.port)})
        with Psql(cluster.port, "shop", cluster.dir) as psql:
            equal(psql.ask("select name from t where name >= 'émile' order by 1;"),
                  ["Émile", "Zoe"])


@claim
def a_table_is_restored_only_under_its_locale():
    with Cluster(0, 1) as cluster:
        cluster.query("create database shop locale 'sv_SE.UTF-8'")
        with Psql(cluster.port, "shop", cluster.dir) as psql:
            psql.run("create table t (w text primary key);\n"
                     "insert into t values ('ä'), ('Z'), ('b');\n")
        folder = os.path.join(cluster.dir, "backup")
        cluster.query(f"backup to '{folder}'")
        refusal = cluster.refusal(
            f"restore table shop.public.t from '{folder}' as public.t")
        equal(refusal.pgcode, "42804")
        cluster.query(f"restore database shop from '{folder}' as again")
        with Psql(cluster.port, "again", cluster.dir) as psql:
            equal(psql.ask("select w from t order by w limit 3;"), ["b", "Z", "ä"])


@claim
def a_table_from_the_locale_c_is_restored_unless_it_depends_on_case():
    with Cluster(0, 1) as cluster:
        cluster.query("create database shop locale 'C'")
        with Psql(cluster.port, "shop", cluster.dir) as psql:
            psql.run("create table t (w text primary key, v text unique);\n"
                     "insert into t values ('É', 'ä'), ('a', 'Z');\n"
                     "create table u as table t;\n"
                     "create index on u (lower(w));\n")
        folder = os.path.join(cluster.dir, "backup")
        cluster.query(f"backup to '{folder}'")
        cluster.query(f"restore table shop.public.t from '{folder}' as public.t")
        equal(cluster.query("select lower(w) from t where v = 'ä'"), [("é",)])
        refusal = cluster.refusal(
            f"restore table shop.public.u from '{folder}' as public.u")
        equal(refusal.pgcode, "42804")


SYLLABLES = ["a", "an", "de", "la", "o", "mc", "san", "st", "é", "ü", "ñ", "ß",
             "æ", "ø", "ł", "ç", "и", "й", "ω", "中"]
# By kind of text: its words, and what stands between them.
KINDS = {
    "names": (SYLLABLES, ["", "", " ", "-", "'", "’", ". ", ", "]),
    "addresses": (SYLLABLES[:9] + ["1", "2", "10", "½"],
                  ["", " ", ", ", "-", "/", " #", "@", "."]),
    "paths": (["a", "b", "ab", "usr", "v1", "1", "0"],
              ["", "/", "/.", ".", "-", "_", "~", "\\"]),
    "identifiers": (["a", "id", "s", "user", "1", "2"],
                    ["", "", "_", "__", "$", ":", "-", "."]),
}


def random_texts(seed, words, joints):
    """Few words make many texts that differ only in case or punctuation."""
    dice = random.Random(seed)

    def part():
        spell = dice.choice([str.lower, str.lower, str.capitalize, str.upper])
        return spell(dice.choice(words)) + dice.choice(joints)

    return {"".join(part() for _ in range(dice.randint(1, 4))) for _ in range(10000)}


@claim
def a_new_database_orders_text_as_the_c_library_does():
    with (compiled_locale("en_US") as locale, Postgres(locale=locale) as postgres,
          Cluster(0, 1, options=("--locale", locale)) as cluster):
        ours = of_cluster(cluster).fresh("shop")
        for seed, (kind, parts) in enumerate(KINDS.items()):
            texts = sorted(random_texts(seed, *parts))
            for server in postgres, ours:
                server(f"create table {kind} (w text)", f"create index on {kind} (w)")
                server.link.cursor().execute(
                    f"insert into {kind} select unnest(%s)", (texts,))
            for query in ("order by w", "where w > 'de l' order by w desc limit 500",
                          "where w >= 'a-1' and w < 'an' order by w",
                          "where w like 'a l%' or w like 'a/%' order by w",
                          "order by w || '' limit 100"):
                sql = f"select w from {kind} {query}"
                want, got = postgres(sql), ours(sql)
                equal([(x, y) for x, y in zip(got, want) if x != y][:4], [], sql)
                equal(len(got), len(want), sql)


TOWNS = """create table town (w text primary key check (w < 'Newark' or w > 'O'));
    create table zone (w text primary key) partition by range (w);
    create table early partition of zone for values from (minvalue) to ('Newark');
    create table late partition of zone default;
    create table year (y int, w text) partition by range (y);
    create table side (w text) partition by list ((w < 'Newark'));
    create table west partition of side for values in (true);
    create table east partition of side for values in (false);
    create table first (w text, g text generated always as (least(w, 'Newark')) stored);
    create function dot(w text) returns text immutable language plpgsql
        as 'begin return w || ''.''; end';
    create table plain (w text check (dot(w) <> ''),
        g text generated always as (dot(w)) stored) partition by list (w);
    alter table plain owner to pg_monitor;
    create collation spelled (provider = icu, locale = 'en_US');
    create table own (w text collate spelled,
        g bool generated always as (w < 'a') stored)
        partition by range (w);
    create domain early_town as text check (value < 'Newark');
    create table visit (w early_town);
    create materialized view top as select min(w) from town where w > 'S';
    insert into town values ('New York'), ('Sanaa'), ('San Jose');
    insert into zone table town;
    insert into side table town;
    insert into first table town"""
# Neither function is inlined, and the second one runs a query.
CALLS = """create role keeper;
    create function lowest(w text, o text default least('Newark', 'New Ulm'))
        returns text immutable language plpgsql as $$ begin
        assert current_user = 'keeper'; return least(w, 'Newark') || '/' || o; end $$;
    create function is_early(w text) returns bool immutable language sql
        as $$ select (select w) < 'Newark' $$;
    create function inlined(w text) returns bool immutable language sql
        as $$ select w < 'Newark' $$;
    create domain chosen as text default least('Newark', 'New Ulm');
    create table calls (w text, g text generated always as (lowest(w)) stored,
        i bool generated always as (inlined(w)) stored,
        d text default least('Newark', 'New Ulm'), c chosen);
    create index on calls (is_early(w));
    create table routed (w text) partition by list (is_early(w));
    create table routed_early partition of routed for values in (true);
    create table routed_late partition of routed default;
    alter table calls owner to keeper;
    alter table routed owner to keeper"""
# Each of these has rows or bounds that fit only the former order.
UNFIT = """create table gap (w text) partition by range (w);
    create table gap1 partition of gap for values from (minvalue) to ('Newark');
    insert into gap values ('New York');
    create table turned (w text) partition by range (w);
    create table turned1 partition of turned for values from ('New York') to ('Newark');
    create table twice (w text,
        g bool generated always as (w < 'Newark') stored unique);
    insert into twice values ('New York'), ('Sanaa')"""
FORMER, PRESENT = [("San Jose",), ("Sanaa",)], [("Sanaa",), ("San Jose",)]


def check_order(database, want):
    for collate in "", 'collate "en_US"', 'collate "de_DE.utf8"':
        sql = f"select w from town where w {collate} > 'S' order by w {collate}"
        equal(database(sql), want)


@claim
def a_database_from_level_10_keeps_its_order():
    with Cluster(0, 1, level=10, options=("--locale", "en_US.UTF-8")) as cluster:
        admin = of_cluster(cluster)
        admin.fresh("old")(TOWNS)
        folder = os.path.join(cluster.dir, "backup")
        admin(f"backup to '{folder}'")
        admin.close()
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.raise_level()
        admin("create database copy template old",
              f"restore database old from '{folder}' as restored")
        for name in "old", "copy", "restored":
            database = Database(admin.ports, name)
            check_order(database, FORMER)
            place = "select tableoid::regclass::text from zone where w = 'New York'"
            equal(database(place), [("early",)])
            page = "explain select w from town where w > 'S' order by w limit 1"
            check("Sort" not in str(database("set enable_sort = off", page)), name)

        admin("alter system set skaidb.compatibility_level = 'current'")
        new = admin.fresh("new")
        restore = "restore table old.public.{0} from '%s' as public.{0}" % folder
        for name in "town", "year", "plain", "own":
            new(restore.format(name))
        check(any("town_w_check" in x and "may violate" in x for x in new.link.notices))
        check_order(new, PRESENT)
        equal(new.state("insert into town values ('Sanaa')"), "23505")
        new(*map(restore.format, ("zone", "side", "first")))
        for name, part in ("zone", "late"), ("side", "east"):
            equal(new(f"select tableoid::regclass::text from {name} "
                      "where w = 'New York'"), [(part,)])
        equal(new("select g from first where w = 'New York'"), [("Newark",)])
        # The bounds and checks of a table follow its own database.
        new("insert into old.town values ('New Ulm')",
            "insert into old.zone values ('New Ulm')",
            "insert into old.visit values ('New Ulm')",
            "refresh materialized view old.top")
        equal(new("table old.top"), FORMER[:1])
        equal(new("select w from old.early order by w"), [("New Ulm",), ("New York",)])
        equal(new("select w from old.zone where w > 'Newark' and w < 'O' order by w"),
              [("New Ulm",), ("New York",)])

        admin("set skaidb.compatibility_level = 10")
        former = admin.fresh("former")
        former(TOWNS)
        check_order(former, FORMER)


def check_calls(database, name, want):
    """`name` is a table like that of CALLS, whose rows all have the town New York."""
    equal(database(f"select distinct g, i from {name}"), [want])
    count = f"select count(*) from {name}"
    search = f"{count} where is_early(w) = {want[1]}"
    check("Index" in str(database("set enable_seqscan = off", "explain " + search)))
    equal(database(search), database(count))


@claim
def stored_values_follow_the_database_of_their_table():
    former, present = ("New York/New Ulm", True), ("Newark/Newark", False)
    with Cluster(0, 1, options=("--locale", "en_US.UTF-8")) as cluster:
        admin = of_cluster(cluster)
        admin("create database old compatibility_level 10")
        old, new = Database(admin.ports, "old"), admin.fresh("new")
        old(CALLS, "set role keeper", "insert into calls values ('New York')",
            "insert into routed values ('New York')")
        new("set role keeper", "insert into old.calls values ('New York')",
            "insert into old.routed values ('New York')", "reset role",
            "alter table old.routed add e text default least('Newark', 'New Ulm')")
        check_calls(old, "calls", former)
        equal(old("select distinct d, c from calls"), [("New Ulm", "New Ulm")])
        equal(old("reset role", "table routed_early"), [("New York", "New Ulm")] * 2)

        folder = os.path.join(cluster.dir, "backup")
        restore = "restore table old.public.{0} from '%s' as public.{0}" % folder
        old(UNFIT, f"backup to '{folder}'", "drop owned by keeper", "drop role keeper")
        new("select pg_create_logical_replication_slot('s', 'test_decoding')",
            restore.format("calls"), restore.format("routed"))
        check_calls(Database(admin.ports, "new"), "calls", present)
        check("Newark/Newark" in str(new(
            "select data from pg_logical_slot_get_changes('s', null, null)")))
        equal(new("select count(*) from routed_late"), [(2,)])

        hints = set()
        for name, code in ("gap", "23514"), ("turned", "42P17"), ("twice", "23505"):
            hints.add(remedy(new, restore.format(name), code))
            equal(new.state("table " + name), "42P01")
        admin("create database c template template0 locale 'C'")
        hints.add(remedy(Database(admin.ports, "c"), restore.format("gap"), "42804"))
        statement, = hints
        admin(statement)
        again = Database(admin.ports, "restored_old")
        again(*map(restore.format, ("gap", "turned", "twice", "calls")))
        check_calls(again, "calls", former)
        for clause in "0", "13", "11 template restored_old":
            again.close()
            equal(admin.state("create database d compatibility_level " + clause),
                  "22023")


def remedy(database, sql, code):
    """Returns the statement in the hint of the error."""
    try:
        database(sql)
    except psycopg2.Error as e:
        equal(e.pgcode, code, e)
        return e.diag.message_hint.partition(": ")[2]
    raise Failed(sql + " succeeded")


main()
