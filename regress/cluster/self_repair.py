#!/usr/bin/python3
"""Dead nodes are repaired without an operator, and skaidb.survival tells the truth."""
import http.client

from lib import Cluster, Workload, free_ports, main
from claims import check, claim, equal, wait_for
from manual_lib import blocks


def step(words):
    """The SQL example of the recovery page that has these words."""
    found, = [text for _, text in blocks("recovery") if words in text]
    return found


def reaches(c, sql, rows):
    try:
        wait_for(lambda: c.query(sql) == rows, 90, "%s gives %s" % (sql, rows))
    except Exception:
        print("   it gives", c.query(sql))
        raise


def has_state(c, alias, state, reason=None):
    reaches(c, "select state, reason from skaidb.repairs where alias = '%s'" % alias,
            [(state, reason)])


def all_survive(c, survives, intended):
    reaches(c, "select distinct survives, intended from skaidb.survival",
            [(survives, intended)])


def has_gauges(port, **wanted):
    def present():
        link = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
        link.request("GET", "/metrics")
        lines = link.getresponse().read().decode().splitlines()
        link.close()
        return all("skaidb_cluster_%s %d" % item in lines for item in wanted.items())
    wait_for(present, 60, "the gauges are %s" % wanted)


def check_options(c):
    options = "select distinct repair_after_seconds, maintenance from skaidb.repairs"
    equal(c.query(options), [(600, False)])
    for bad in ("0", "-1", "'500ms'", "'366d'", "'soon'", "1.5", "''", "['1s']"):
        equal(c.refusal("alter cluster set (repair_after = %s)" % bad).pgcode, "22023")
    for value, seconds in (("'2 h'", 7200), ("90", 90), ("off", None)):
        c.query("alter cluster set (repair_after = %s)" % value)
        equal(c.query(options), [(seconds, False)])


@claim
def a_repaired_cluster_survives_a_second_loss():
    with Cluster(nodes=4, gateways=1) as c:
        check_options(c)
        c.wait_voters(4)
        c.query("create table t (id serial primary key, u int unique)")
        c.query("insert into t (u) select generate_series(1, 500)")
        all_survive(c, "node", "node")
        c.nodes[3].kill()
        has_state(c, "skai4", "waiting", "repair_after is off")
        all_survive(c, "nothing", "node")
        c.query("alter cluster set (repair_after = '1s', maintenance = on)")
        has_state(c, "skai4", "waiting", "maintenance is on")
        c.query("alter cluster set (maintenance = off)")
        has_state(c, "skai4", "rebuilt")
        all_survive(c, "node", "node")
        c.nodes[2].kill()
        c.query("insert into t (u) values (501)")
        c.query("create table later (id int primary key)")
        equal(c.query("select count(*), sum(u) from t"), [(501, 125751)])


@claim
def the_recovery_page_handles_a_node_that_stays_down():
    port = free_ports()
    with Cluster(nodes=3, gateways=1, groups=1,
                 options=("--http-port", str(port))) as c:
        c.wait_voters(3)
        load = Workload(c, writers=1, watchers=1)
        c.query("alter cluster set (repair_after = '2s')")
        c.nodes[1].kill()
        status = step("skaidb.repairs")
        reaches(c, status, [("skai2", "blocked", "no other node can take a replica")])
        has_gauges(port, nodes_dead=1, repair_replicas_blocked=2, tables_degraded=3,
                   tables_surviving_nothing=3)
        equal(len(c.query(step("limited_by"))), 3)

        c.nodes[1] = c.new_node(4, "--join=" + c.nodes[0].option("listen"))
        c.nodes[1].start()
        reaches(c, status, [("skai2", "rebuilt", None)])
        reaches(c, step("limited_by"), [])
        c.query("alter cluster remove node 'skai2'")
        reaches(c, status, [])
        has_gauges(port, nodes_dead=0, tables_degraded=0, tables_surviving_node=3)
        equal(c.query("select count(*) from skaidb.groups"), [(2,)], "groups")
        check(any("event=node_dead" in line for n in (1, 3)
                  for line in c.log_lines("node-%d.log" % n)), "no death was logged")
        load.stop()
        load.verify_copies()


@claim
def a_dead_zone_is_rebuilt_and_gets_its_share_back():
    with Cluster(nodes=6, gateways=1, options=("--zones", "a,b,c")) as c:
        c.wait_voters(5)
        load = Workload(c, writers=1, watchers=0)
        c.query("create table pinned (id int primary key) "
                "with (nodes = ['skai1', 'skai2', 'skai3'])")
        all_survive(c, "zone", "zone")
        c.query("create table confined (id int primary key) with (zones = ['a', 'b'])")
        c.query("create table narrow () with (zones = ['c'])")
        reaches(c, "select survives, intended, limited_by from skaidb.survival "
                "where name = 'narrow'", [("nothing", "nothing", None)])
        c.query("drop table narrow")
        c.query("alter cluster set (repair_after = '3s')")
        c.nodes[0].kill()
        c.nodes[3].pause()
        reaches(c, "select name, survives, available from skaidb.survival "
                "where name in ('confined', 'load', 'pinned') order by 1",
                [("confined", "nothing", False), ("load", "node", True),
                 ("pinned", "nothing", True)])
        has_state(c, "skai1", "blocked", "shards have no quorum; tables are pinned to "
                  "the node; no other node can take a replica")
        c.query("drop table confined")
        has_state(c, "skai4", "rebuilt")
        load.wait_all_writers()
        c.nodes[0].start()
        c.nodes[3].resume()
        all_survive(c, "zone", "zone")
        reaches(c, "select min(groups) >= 8, max(moves) from skaidb.cluster",
                [(True, 0)])
        load.stop()
        load.verify_copies()


@claim
def a_table_is_as_weak_as_what_it_needs():
    with Cluster(nodes=3, gateways=1, groups=8,
                 options=("--zones", "a,b,c", "--replication", "1")) as c:
        for table in ("plain (id int primary key)", "numbered (id serial)",
                      "tree (id int) partition by list (id)",
                      "strong partition of tree for values in (1)"):
            c.query("create table %s with (replication = 3)" % table)
        c.query("create table weak partition of tree default with (replication = 2)")
        c.query("create table parent (id int primary key)")
        c.query("create table child (id int references parent) with (replication = 3)")
        reaches(c, "select name, survives, intended, limited_by from skaidb.survival "
                "join skaidb.placements using (name, survives, intended) order by 1",
                [("child", "nothing", "zone", "foreign key"),
                 ("numbered", "nothing", "zone", "sequence"),
                 ("parent", "nothing", "nothing", None),
                 ("plain", "zone", "zone", None),
                 ("strong", "zone", "zone", None),
                 ("tree", "nothing", "nothing", None),
                 ("weak", "nothing", "nothing", None)])


@claim
def an_upgraded_cluster_starts_without_self_repair():
    with Cluster(nodes=3, gateways=1, level=8) as c:
        c.query("create table t (id int primary key)")
        all_survive(c, "node", "node")
        equal(c.refusal("alter cluster set (repair_after = '1s')").pgcode, "55000")
        for node in c.nodes:
            node.terminate()
            node.start("--feature-level=9")
        wait_for(lambda: not c.refusal("alter cluster set feature level 9"), 60,
                 "the level is raised")
        c.nodes[2].kill()
        has_state(c, "skai3", "waiting", "repair_after is off")


main()
