#!/usr/bin/python3
"""The locale of a new cluster, feature levels, restores, and converting a database."""
import os
import subprocess

from lib import Cluster, main
from claims import claim, equal
from manual_lib import Psql, blocks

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


main()
