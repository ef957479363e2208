#!/usr/bin/python3
"""A raise of the feature level changes nothing for programs by default."""
import tempfile
from contextlib import closing

import psycopg2

from lib import RAISE_LEVEL, Cluster, main
from claims import check, claim, equal, wait_for
from restored import Source

SETTING = "skaidb.compatibility_level"


def level_of(cluster, database="postgres", user="postgres"):
    with closing(psycopg2.connect(host="127.0.0.1", port=cluster.port, dbname=database,
                                  user=user)) as link:
        cursor = link.cursor()
        cursor.execute("show " + SETTING)
        return cursor.fetchone()[0]


def upgrade(cluster):
    """Restarts the processes as those of this release."""
    cluster.stop()
    cluster.settings = {}
    cluster.start()


@claim
def databases_and_their_copies_keep_their_level_until_it_is_changed():
    with Cluster(2, 1, level=11) as cluster:
        for sql in ("create database shop", "create database older",
                    f"alter database older set {SETTING} = 9",
                    f"create function own() returns text set {SETTING} = 'current' "
                    f"return current_setting('{SETTING}')",
                    "create role eager login", "create role local login",
                    f"alter role eager set {SETTING} = 'current'",
                    f"alter role local in database older set {SETTING} = 'current'"):
            cluster.query(sql)
        upgrade(cluster)
        equal(level_of(cluster, "shop"), "11")
        with closing(cluster.connect()) as link:
            wait_for(lambda: {row[4] for row in cluster.query("show cluster")} == {12},
                     60, "the nodes have announced their level")
            link.cursor().execute(RAISE_LEVEL)
            said = "".join(link.notices)
        check("keep their compatibility level" in said and "is 11" in said, said)
        cluster.query("create database tenant")
        cluster.query("create database clone template shop")
        for database in "postgres", "shop", "tenant", "clone":
            equal(level_of(cluster, database), "11", database)
        equal(level_of(cluster, "older"), "9")
        equal(level_of(cluster, "shop", "eager"), "11")
        equal(cluster.query("select own()"), [("11",)])
        equal(level_of(cluster, "older", "local"), "11")

        cluster.query(f"alter database shop set {SETTING} = 'current'")
        cluster.query(RAISE_LEVEL)
        cluster.query("alter database tenant reset all")
        equal([level_of(cluster, x) for x in ("shop", "tenant")], ["current", "11"])
        cluster.query(f"alter system set {SETTING} = 'current'")
        wait_for(lambda: level_of(cluster, "tenant") == "current", 60,
                 "the value of ALTER SYSTEM applies")
        equal(level_of(cluster, "older"), "9")


@claim
def a_single_node_keeps_the_level_and_logs_that():
    with Cluster(0, 1, level=9) as cluster:
        cluster.query("""create function number(t text) returns int language plpgsql
            as 'begin return t::int; exception when others then return -1; end'""")
        upgrade(cluster)
        wait_for(lambda: not cluster.refusal("table skaidb.events"), 60, "the raise")
        equal(cluster.query("select statement from skaidb.events "
                            "where command = 'UPGRADE'"),
              [(f"existing databases keep {SETTING} 9 by default",)])
        equal(cluster.query("select number('1_0')"), [(-1,)])
        equal(cluster.query(f"set {SETTING} = 'current'; select number('1_0')"),
              [(10,)])


@claim
def a_restored_database_keeps_the_level_of_its_backup():
    with tempfile.TemporaryDirectory() as folder:
        with Source(0, groups=1, feature_level="11") as old:
            old.query("create table t as select 1 as n")
            old.query(f"backup to '{folder}/b'")
        with Source(0, groups=1) as new:
            new.query(f"restore database postgres from '{folder}/b' as copy")
            equal([level_of(new, x) for x in ("postgres", "copy")], ["current", "11"])


main()
