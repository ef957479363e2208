#!/usr/bin/python3
"""The catalog's voters and the table options zones and leader_zone on real processes,
and the manual's procedure for a lost zone."""
import os
import signal
import subprocess

from lib import Cluster, ask, main
from claims import check, claim, equal, wait_for
from manual_lib import blocks
from manual_shell import Page

ROWS = "insert into %s select generate_series(1, 200)"


def in_zones(zones, **how):
    return Cluster(nodes=len(zones), gateways=1, groups=16 if len(zones) > 3 else 1,
                   options=("--zones", ",".join(zones)), **how)


def spread(port, table=None):
    """The distinct pairs of replicas' zones and leader's zone among the groups of a
    table, or of the catalog."""
    placement = 0
    if table:
        ask(port, "select count(*) from " + table)  # Idle groups have no leader.
        (placement,), = ask(
            port, "select skaidb.placement_of('%s', 1) ->> 'placement'" % table)
    zones = dict(ask(port, "select id, zone from skaidb.cluster"))
    # An ordered table has only some of the groups of its placement.
    groups = ask(
        port, "select members, leader from skaidb.groups where placement = %s and "
        "(select bool_or(s.slot = groups.slot) from skaidb.shards s "
        "where name = '%s' and index is null) is not false" % (placement, table))
    return {("".join(sorted(zones.get(int(m)) or "-" for m in members.split(","))),
             zones.get(leader)) for members, leader in groups}


def arrives(c, table, replicas, leader=None):
    def there():
        return not ask(c.port, "table skaidb.transitions") and {
            (r, leader and z) for r, z in spread(c.port, table)} == {(replicas, leader)}

    wait_for(there, 90, "%s is in %s, led from %s" % (table, replicas, leader))


def options(c, table):
    return c.query("select reloptions from pg_class where relname = %s", (table,))[0][0]


def warnings(c, sql):
    session = c.connect()
    session.cursor().execute(sql)
    session.close()
    return "".join(session.notices)


def refused(c, sql, code):
    equal(getattr(c.refusal(sql), "pgcode", None), code, sql)


@claim
def everything_works_without_the_largest_zone():
    with in_zones("abcaa") as c:
        c.query("create table p (i serial primary key) partition by list (i)")
        c.query("create table p1 partition of p default with (leader_zone = 'a')")
        arrives(c, None, "abc")
        arrives(c, "p1", "abc", "a")
        for i in (0, 3, 4):
            c.nodes[i].kill()
        for sql in ("insert into p default values", "create table u (i int)",
                    "select pg_advisory_lock(1)", "listen c"):
            c.query(sql)
        equal(c.query("table p"), [(1,)])


@claim
def a_cluster_corrects_itself_when_nodes_get_zones():
    with Cluster(nodes=5, gateways=1) as c:
        c.query("create table t (i int primary key);" + ROWS % "t")
        arrives(c, None, "-----")
        for zones, voters in (("aaabc", "abc"), ("abcab", "aabbc")):
            c.stop()
            c.options = ("--zones", ",".join(zones))
            c.start()
            arrives(c, None, voters)
            arrives(c, "t", "abc")
            # The nodes remember their zones, and former voters start again.
            c.stop()
            c.options = ()
            c.start()
            equal("".join(r[3] for r in c.query("show cluster")), zones)
            c.query("create table %s ()" % zones)
            equal(c.query("repair cluster")[0][1:3], (0, 0), "skipped, different")
        equal(c.query("select count(*) from t"), [(200,)])


@claim
def options_change_online_and_outlast_rewrites():
    with in_zones("abcaa") as c:
        c.query("create table t (i int primary key, u serial unique);" + ROWS % "t")
        for change, replicas, leader in (
                ("set (zones = ['a'])", "aaa", "a"),
                ("set (zones = 'b, a', leader_zone = b)", "aab", "b"),
                ("set (replication = 2)", "ab", "b"),
                ("alter u type bigint", "ab", "b"),
                ("reset (zones), set (leader_zone = c, replication = 1)", "c", "c"),
                ("set (nodes = '1,2,3')", "abc", "c"),
                ("set (zones = ['a', 'c'])", "aac", "c"),
                ("reset (zones, leader_zone)", "abc", None)):
            equal(warnings(c, "alter table t " + change), "", change)
            arrives(c, "t", replicas, leader)
            equal(c.query("select count(distinct u) from t"), [(200,)], change)
        equal(options(c, "t"), None)
        c.query("create table m (i int primary key) with (zones = a, leader_zone = a)")
        c.query("truncate m")
        c.nodes[1].kill()
        c.query("alter table m set (zones = ['a', 'b'], leader_zone = b)")
        c.query("alter table m cancel move")
        equal(options(c, "m"), ["zones=a", "leader_zone=a"])
        arrives(c, "m", "aaa")


@claim
def options_are_checked_and_inherited():
    with in_zones("abc") as c:
        for given, code in (
                ("zones = ['x']", "42704"), ("zones = 'a,x'", "42704"),
                ("leader_zone = x", "42704"), ("zones = ''", "22023"),
                ("zones = ['a', 'a']", "22023"), ("zones = a, zones = b", "22023"),
                ("leader_zone = ''", "22023"), ("leader_zone = ['a', 'b']", "22023"),
                ("zones = a, nodes = '1'", "22023"),
                ("zones = %r" % ("z" * 64), "22023"),
                ("zones = a, leader_zone = b", "22023"),
                ("nodes = '1', leader_zone = b", "22023")):
            refused(c, "create table bad (i int) with (%s)" % given, code)
        refused(c, "create temp table bad (i int) with (zones = a)",
                c.refusal("create temp table bad (i int) with (nodes = '1')").pgcode)
        check("only 2 of 3" in warnings(
            c, "create table p (i int primary key) partition by list (i) "
            "with (zones = ['b', 'a'], leader_zone = a)"))
        for i, (own, want) in enumerate((
                ("replication = 1", ["replication=1", "zones=a,b", "leader_zone=a"]),
                ("leader_zone = b", ["zones=a,b", "leader_zone=b"]),
                ("zones = c", ["zones=c"]), ("nodes = '2'", ["nodes=skai2"]))):
            c.query("create table p%d partition of p for values in (%d) with (%s)"
                    % (i, i, own))
            equal(options(c, "p%d" % i), want, own)
        refused(c, "alter table p1 set (zones = a)", "22023")
        refused(c, "alter table p1 set (zones = ['b', 'x'])", "42704")
        refused(c, "alter cluster remove node 'skai3'", "2BP01")
        check("only 1 of 3" in warnings(c, "alter table p1 set (zones = b)"))
        c.query("create materialized view v with (zones = ['a', 'c']) as select 1")
        c.query("refresh materialized view v")
        equal(c.query("select zones from skaidb.placements where name = 'v'"),
              [(["a", "c"],)])


@claim
def rows_do_not_spread_when_their_zones_have_no_node():
    with in_zones("abc") as c:
        c.query("create table t (i int primary key) with (zones = c);" + ROWS % "t")
        c.query("create table u (i int primary key) with (zones = 'b,c')")
        c.stop()
        c.options = ("--zones", "a,b,x")
        c.start()
        arrives(c, "u", "b")
        c.query("alter table t alter i type bigint")
        arrives(c, "t", "x")
        check("event=zones_without_nodes" in "".join(c.log_lines("node-1.log")),
              "no warning")
        refused(c, "alter cluster remove node 'skai3'", "2BP01")
        c.query("alter table t reset (zones)")
        arrives(c, "t", "abx")


@claim
def options_need_their_feature_level():
    with in_zones("a", level=8) as c:
        refused(c, "create table t (i int) with (zones = a)", "55000")


@claim
def dumps_and_backups_restore_without_the_zones():
    kept = ["zones=a,b*/", "leader_zone=b*/"]
    with in_zones(["a", "b*/"]) as old, Page() as p:
        old.query("create table t (i int primary key) with "
                  "(zones = ['a', 'b*/'], leader_zone = 'b*/');" + ROWS % "t")
        dump = subprocess.check_output(
            ["pg_dump", "-h127.0.0.1", "-p%d" % old.port, "-Upostgres"], text=True)
        old.query("backup to '%s'" % p.path("backup"))
        old.stop()
        p.serve("skaidb --dir new --node-listen 127.0.0.1:7433 "
                "--restore backup")
        state = "select reloptions, (select count(*) from t) from pg_class " \
                "where relname = 't'"
        equal(ask(p.port, state), [(kept, 200)], "from the backup")
        p.sql("drop table t;")
        said = p.sh("psql -Xv ON_ERROR_STOP=1", dump)
        check('the zones of table "t" have no nodes' in said, said)
        equal(ask(p.port, state), [(kept, 200)], "from the dump")
        p.serve("skaidb-storage --dir joined --zone a --listen 127.0.0.1:7434 "
                "--join 127.0.0.1:7433 --cluster-key-file new/cluster.key")
        arrives(p, "t", "a")


@claim
def a_restore_into_other_zones_needs_consent():
    with in_zones("a") as old, Page() as p:
        old.query("create table t (i int primary key) with (zones = a);" + ROWS % "t")
        dump = subprocess.check_output(
            ["pg_dump", "-h127.0.0.1", "-p%d" % old.port, "-Upostgres"], text=True)
        old.query("backup to '%s'" % p.path("backup"))
        old.stop()
        refusal = 'table "t" would be restored outside its zones (a)'
        node = "skaidb-storage --dir new --zone b --listen 127.0.0.1:7433 " \
               "--restore backup"
        check(refusal in p.sh("! " + node), "--restore")
        p.serve(node + " --restore-outside-zones")
        p.serve("skaidb-gateway --seeds 127.0.0.1:7433 "
                "--cluster-key-file new/cluster.key")
        psql = "psql -Xv ON_ERROR_STOP=1"
        for script in dump, "restore table t from '%s';" % p.path("backup"):
            p.sql("drop table t;")
            check(refusal in p.sh("! " + psql, script), script)
            p.sh("PGOPTIONS=-cskaidb.restore_outside_zones=on " + psql, script)
            equal(ask(p.port, "select count(*) from t"), [(200,)])


@claim
def the_manual_replaces_a_lost_zone():
    with Page("zones") as p:
        p.all += blocks("recovery")
        p.sh(p.take("contrib/start"))
        p.sql(p.take("CREATE TABLE customer") + ROWS % "customer" + ";")
        arrives(p, "customer", "abc", "b")
        for node in (3, 6):
            os.kill(int(p.read("D/node-%d.pid" % node)), signal.SIGKILL)
        p.wait_until(p.take("SELECT zone, alias"), [("c", "skai3"), ("c", "skai6")])
        p.write("etc/skaidb/cluster.key", p.read("D/cluster.key"))
        os.chmod(p.path("etc/skaidb/cluster.key"), 0o600)
        os.makedirs(p.path("var/lib/skaidb"))
        p.serve(p.take("--zone d").replace("10.0.0.1:7433", "127.0.0.1:6434"))
        p.sql(p.take("REMOVE NODE 'skai6'"))
        p.wait_until("select count(*), sum(moves) from skaidb.cluster", [(5, 0)])
        arrives(p, None, "aabbd")
        arrives(p, "customer", "abd", "b")
        for node in (2, 5):
            os.kill(int(p.read("D/node-%d.pid" % node)), signal.SIGKILL)
        p.sql("create table copied as table customer;")
        equal(ask(p.port, "select count(*) from copied"), [(200,)])


main()
