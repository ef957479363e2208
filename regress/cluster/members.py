#!/usr/bin/python3
"""Nodes come and go while clients work: each that comes gets its share of the
copies, one that is removed gives up its own first, and ends."""
import os
import re
import shutil
import tempfile
import time

import psycopg2

from lib import Cluster, Process, Workload, ask, free_ports, main, program
from claims import check, claim, equal, wait_for

PATIENT = "25s"
cluster = None
last = 3  # the highest number that a node has had


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=3, gateways=2, options=("--replication", "3"))
        cluster.wait_voters(3)
        cluster.wait_replicas(3)
    cluster.wait_works()


def still():
    """Nothing moves, and every member is up."""
    wait_for(lambda: all(m[1] == "up" and m[3] == 0
                         for m in cluster.members().values()), 60,
             "everything has moved")


def join(*more):
    global last
    last += 1
    node = cluster.new_node(last, "--join=127.0.0.1:%d" %
                            cluster.nodes[0].port(), *more)
    node.start()
    cluster.nodes.append(node)
    wait_for(lambda: last in cluster.members(), 30, "it is a member")
    still()
    return node


def gone(node, number):
    wait_for(lambda: number not in cluster.members(), 60,
             "node %d is removed" % number)
    node.wait_end()
    cluster.nodes.remove(node)


@claim
def nodes_come_and_go_and_nobody_notices():
    load = Workload(cluster, timeout=PATIENT)
    load.wait_more(100)
    fourth, fifth = join(), join()
    held = {k: m[2] for k, m in cluster.members().items()}
    check(min(held.values()) * 2 > max(held.values()), "copies:", held)
    load.wait_all_writers()
    load.outage("two nodes joined")
    first = cluster.nodes[0]
    for node, number in ((first, 1), (fourth, 4)):
        cluster.query("alter cluster remove node '%d'" % number)
        gone(node, number)
        still()
    load.wait_all_writers()
    load.outage("two nodes were removed")
    load.stop()
    load.only()
    load.verify()
    load.verify_copies()
    # It cannot come back, and says so.
    status, said = first.run()
    check(status != 0 and "removed from the cluster" in said, status, said)


def error(sql):
    return getattr(cluster.refusal(sql), "pgcode", None)


@claim
def a_node_that_waits_is_added():
    global last
    node = cluster.new_node(last + 1)
    node.start()
    wait_for(node.waits_to_be_added, 30, "the new node waits")
    addr = "127.0.0.1:%d" % node.port()
    cluster.query("alter cluster set (auto_join = off)")
    cluster.query("alter cluster add node 'guest' ('%s')" % addr)
    last += 1
    cluster.nodes.append(node)
    equal(cluster.members()[last][0], "guest")
    node.kill()  # before it has heard much
    node.start()
    still()
    # Which it is for good, under whatever name.
    equal(error("alter cluster add node '%s'" % addr), "42710")
    equal(error("alter cluster add node '127.0.0.1:1'"), "08006")
    equal(error("alter cluster add node 'nonsense'"), "22023")
    cluster.query("alter node 'guest' set name 'host'")
    node.terminate()
    node.start()
    still()
    equal(cluster.members()[last][0], "host")
    # Who is away is waited for, and named.
    cluster.query("create table pinned (id int primary key)")
    still()
    node.kill()
    cluster.query("alter table pinned set (nodes = ['skai2', 'host'])")
    wait_for(lambda: cluster.query(
        "select waits_for from skaidb.transitions where name = 'pinned' "
        "and phase = 'moves' and slots_done < slots") == [("host",)],
             60, "it is missed")
    equal(error("alter table pinned set (replication = 2)"), "55006")
    equal(error("alter table pinned set (placement_finalized = true)"),
          "55000")
    node.start()
    still()
    equal(cluster.query("select * from skaidb.transitions"), [])
    cluster.query("drop table pinned")
    # A table that is pinned to it keeps it here.
    cluster.query("create table pinned (id int primary key) "
                  "with (nodes = ['host'])")
    equal(error("alter cluster remove node 'host'"), "2BP01")
    cluster.query("alter table pinned reset (nodes)")
    still()
    cluster.query("alter cluster remove node 'host'")
    equal(error("alter cluster remove node 'host'"), "55006")
    cluster.query("alter cluster add node 'host'")
    still()
    check(last in cluster.members(), "it was to stay")
    # By itself nobody joins now.
    other = cluster.new_node(99, "--join=" + addr)
    status, said = other.run()
    check(status != 0 and "may not join" in said, status, said)
    cluster.query("alter cluster set (auto_join = on)")
    cluster.query("drop table pinned")
    cluster.query("alter cluster remove node 'host'")
    gone(node, last)


@claim
def copies_come_back_while_clients_write():
    load = Workload(cluster, timeout=PATIENT)
    load.wait_more(500)
    for copies in (1, 3):
        cluster.query("alter table load set (replication = %d)" % copies)
        # SHOW CLUSTER counts no moves until the table has its own groups.
        wait_for(lambda: not any(r[9] for r in cluster.query("show tables")), 60,
                 "the table has moved")
        still()
        load.wait_all_writers()
        cluster.query("reclaim")
    cluster.query("alter table load reset (replication)")
    load.stop()
    load.only()
    load.verify()
    load.verify_copies()


@claim
def what_has_moved_away_is_reclaimed():
    cluster.query("create table big (id int primary key, v text) "
                  "with (replication = 3)")
    cluster.query("insert into big select g, repeat('x', 1000) "
                  "from generate_series(1, 3000) g")
    cluster.rows("big", "all")  # no replica is behind when it is given up
    (groups,), = cluster.query("select count(distinct slot) from skaidb.shards "
                               "where name = 'big' and rows > 0")
    check(groups >= (16 if cluster.sharding == "hash" else 3), groups)
    cluster.query("alter table big set (replication = 1)")
    still()
    nodes, copies, kept, rows, size = cluster.query("reclaim table big")[0]
    equal((nodes, kept), (len(cluster.nodes), 0))
    check(copies >= 2 * groups and rows == 6000 and size > 6000000, copies, rows, size)
    equal(cluster.query("reclaim table big")[0][1:], (0, 0, 0, 0))
    # It comes back as anything that is copied.
    cluster.query("alter table big set (replication = 3)")
    still()
    equal(cluster.query("select count(*), sum(id) from big"),
          [(3000, 4501500)])
    cluster.same_copies(["big"])
    cluster.query("drop table big")


@claim
def a_move_keeps_to_its_rate_and_goes_on_after_a_kill():
    def progress():
        return cluster.query("select slots_done, slots from skaidb.transitions "
                             "where name = 'slow'")

    def rows_copied():
        log = "\n".join(cluster.resyncs(node, placement))
        return sum(map(int, re.findall(r" rows=(\d+)", log)))
    (here, there), node = sorted(cluster.members())[:2], cluster.nodes[1]
    cluster.query("create table slow (id int primary key, v text) "
                  "with (nodes = '%d')" % here)
    cluster.query("insert into slow select g, repeat('x', 1000) "
                  "from generate_series(1, 5000) g")
    placement = cluster.placement("slow")
    node.terminate()
    node.start("--storage-move-rate=100kB")
    begun = time.monotonic()
    cluster.query("alter table slow set (nodes = '%d')" % there)
    wait_for(lambda: any(10 * done >= slots for done, slots in progress()), 60,
             "a tenth of the groups has moved")
    # Most groups hold no rows of an ordered table.
    wait_for(lambda: rows_copied() >= 500, 60, "a tenth of the rows has moved")
    check(time.monotonic() - begun > 3, "500 kB came too soon")
    equal(cluster.query("select rows from skaidb.transitions"), [(5000,)])
    node.kill()
    node.start()
    still()
    equal(cluster.query("select count(*) from slow"), [(5000,)])
    cluster.query("drop table slow")


def leading(number):
    """Of the default placement: others go with their tables."""
    return cluster.query("select count(*) from skaidb.groups where "
                         "placement = 1 and leader = %s", (number,))[0][0]


@claim
def who_returns_leads_its_share_again():
    load = Workload(cluster, timeout=PATIENT)
    load.wait_more(100)
    node, number = cluster.nodes[0], min(cluster.members())
    (groups,), = cluster.query("select count(*) from skaidb.groups "
                               "where placement = 1")
    share = groups // len(cluster.nodes)
    node.kill()
    load.wait_all_writers()
    node.start()
    wait_for(lambda: leading(number) >= share - 1, 90, "it leads its share")
    load.wait_all_writers()
    load.outage("it was away and returned")
    load.stop()
    load.only()
    load.verify()


@claim
def a_dead_node_is_replaced():
    load = Workload(cluster, timeout=PATIENT)
    load.wait_more(100)
    dead = cluster.nodes[0]
    number = min(cluster.members())
    cluster.query("create table lost (id int primary key) "
                  "with (replication = 1)")
    cluster.query("insert into lost select g from generate_series(1, 500) g")
    dead.kill()
    shutil.rmtree(dead.option("dir"))
    # Its groups never answer again, and go all the same.
    cluster.query("drop table lost")
    cluster.query("alter cluster remove node '%d'" % number)
    gone(dead, number)
    join()
    load.wait_all_writers()
    load.stop()
    load.only()
    load.verify()
    load.verify_copies()


def restart(node, option, value):
    """Until the cluster has heard of that: a node tells it once it serves."""
    column = {"zone": 3, "feature-level": 4}[option]
    node.terminate()
    node.argv = [a for a in node.argv if not a.startswith("--" + option)]
    node.argv.append("--%s=%s" % (option, value))
    node.start()
    wait_for(lambda: (node.option("listen"), value, "up") in
             [(r[2], r[column], r[5]) for r in cluster.query("show cluster")],
             60, "%s has %s %s" % (node.name, option, value))


@claim
def builds_of_two_levels_work_together():
    global cluster
    shared = cluster
    try:
        with Cluster(nodes=3, gateways=2, level=2) as cluster:
            cluster.wait_voters(3)
            lower_and_raise_the_level()
    finally:
        cluster = shared


def lower_and_raise_the_level():
    cluster.query("alter cluster set feature level 1")
    cluster.query("alter cluster set feature level 2")
    # A table goes to groups of its own while a member is away.
    cluster.query("create table missed (id int primary key)")
    cluster.nodes[0].kill()
    cluster.query("alter table missed set (replication = 3)")
    wait_for(lambda: "has not yet applied" in str(
        cluster.refusal("alter cluster set feature level 1")), 60,
             "the logs are in the way")
    cluster.nodes[0].start()
    wait_for(lambda: not error("alter cluster set feature level 1"), 60,
             "it has caught up")
    cluster.query("drop table missed")
    load = Workload(cluster, timeout=PATIENT)
    for old in (True, False):
        for i, node in enumerate(cluster.nodes):
            if not old:
                e = cluster.refusal("alter cluster set feature level 2")
                equal((e.pgcode, e.diag.message_detail.count("skai")),
                      ("55000", len(cluster.nodes) - i), "who lags is named")
            restart(node, "feature-level", 1 if old else 2)
            load.wait_all_writers()
        # Tables are made and used; nothing moves at that level.
        cluster.query("create table at_level_1_%s (id int primary key)" % old)
        equal(error("alter table at_level_1_%s set (replication = 1)" % old),
              "55000")
    # The other gateway may not have heard of the raise yet.
    cluster.query("alter cluster set feature level 2")
    cluster.query("alter cluster set (auto_join = off)", gateway=1)
    e = cluster.refusal("alter cluster set feature level 1")
    check(e.pgcode == "55000" and "auto_join" in e.diag.message_primary, e)
    cluster.query("alter cluster set (auto_join = on)")
    cluster.query("alter table at_level_1_True set (replication = 1)")
    still()
    cluster.query("drop table at_level_1_True, at_level_1_False")
    load.wait_all_writers()
    load.stop()
    load.only()
    load.verify()
    # An older build is told why it cannot take part.
    node = cluster.nodes[0]
    node.terminate()
    status, said = node.run(replace={"--feature-level": 1})
    check(status != 0 and "is at feature level 2" in said, status, said)
    node.start()


@claim
def the_loss_of_a_zone_loses_nothing():
    for node, zone in zip(cluster.nodes, "abc"):
        restart(node, "zone", zone)
        cluster.wait_works()
    second = [join("--zone=" + zone) for zone in "abc"]
    still()
    wait_for(lambda: not cluster.query(
        "select 1 from skaidb.groups where members not like '%,%'"), 60,
             "groups of the dropped table with one copy are gone")
    zones = {str(r[0]): r[3] for r in cluster.query("show cluster")}
    for (members,) in cluster.query(
            "select members from skaidb.groups where placement > 0"):
        equal({zones[m] for m in members.split(",")}, set("abc"), members)
    load = Workload(cluster, timeout=PATIENT)
    load.wait_more(100)
    for node in (cluster.nodes[1], second[1]):
        node.kill()
    load.wait_all_writers()
    load.stop()
    load.only()
    load.verify()
    for node in (cluster.nodes[1], second[1]):
        node.start()
    cluster.wait_works()


@claim
def one_process_grows_into_a_cluster():
    port = free_ports(3)
    with tempfile.TemporaryDirectory(prefix="skaidb-grows.") as at:
        one = Process(os.path.join(at, "one.pid"),
                      [program("skaidb"), "--dir=%s/one" % at,
                       "--listen=127.0.0.1:%d" % port])
        two = Process(os.path.join(at, "two.pid"),
                      [program("skaidb-storage"), "--dir=%s/two" % at,
                       "--listen=127.0.0.1:%d" % (port + 1),
                       "--cluster-key-file=%s/one/cluster.key" % at])

        def query(sql):
            return ask(port, sql)

        def up():
            try:
                return query("select 1")
            except psycopg2.OperationalError:
                return None
        try:
            one.start()
            wait_for(up, 30, "it serves")
            query("create table t (id int primary key)")
            query("insert into t select g from generate_series(1, 1000) g")
            two.start()
            wait_for(two.waits_to_be_added, 30, "the other waits")
            add = "alter cluster add node '127.0.0.1:%d'" % (port + 1)
            try:
                query(add)
                check(False, "nobody could reach the first")
            except psycopg2.Error as e:
                equal(e.pgcode, "55000")
            one.terminate()
            one.start("--node-listen=127.0.0.1:%d" % (port + 2))
            wait_for(up, 30, "it serves again")
            query(add)
            query("alter cluster set (replication = 2)")
            wait_for(lambda: all(r[6] == 2 and not r[9]
                                 for r in query("show tables")), 60,
                     "each row is on both")
            equal(query("select count(*), sum(id) from t"), [(1000, 500500)])
        finally:
            for p in (one, two):
                if p.alive():
                    p.kill()


if __name__ == "__main__":
    main(before)
