#!/usr/bin/python3
"""Clients are served while one machine is half dead, and operators see why."""
import random
import re

from lib import Workload, main
from claims import check, claim, equal, wait_for
from hosts import own_network
from sick_cluster import READ_MS, SickCluster, SickTlsCluster

cluster = None
FETCH = """import http.client, sys
c = http.client.HTTPConnection('127.0.0.1', 7480)
c.request('GET', sys.argv[1])
r = c.getresponse()
print(r.status, r.read().decode())"""


def page(host, path):
    return host.run("/usr/bin/python3", "-c", FETCH, path)


def start():
    global cluster
    cluster = cluster or SickCluster()
    cluster.heal()
    cluster.wait_voters(3)
    wait_for(lambda: all(cluster.shown(n)[0] in ("up", "recovering")
                         for n in cluster.nodes), 60, "no node is sick")
    cluster.wait_works()


def endure(fault, metric=None, yields=True):
    """Hits the busiest leader under load, and returns it, still sick."""
    load = Workload(cluster, writers=4, timeout="30s", watchers=1)
    node = max(cluster.nodes, key=lambda n: cluster.shown(n)[1])
    load.wait_all_writers()
    problem = fault(node)
    wait_for(lambda: re.search(problem, cluster.shown(node)[0]), 30, problem)
    if yields:
        wait_for(lambda: not cluster.shown(node)[1], 30, "the node leads nothing")
    if metric:
        wait_for(lambda: "\n%s 1\n" % metric in page(cluster.host(node), "/metrics"),
                 30, metric)
    load.wait_more(200)
    load.wait_all_writers()
    check(cluster.works(), "a transaction over all shards fails")
    load.stop()
    load.outage(problem)
    load.only()
    load.verify()
    return node


@claim
def a_stalled_disk_is_treated_like_a_dead_node():
    node = endure(cluster.stall_flushes, "skaidb_node_disk_stalled")
    equal(cluster.shown(node), ("disk stalled", 0))
    equal(page(cluster.host(node), "/readyz")[:3], "503")
    cluster.heal()
    wait_for(lambda: cluster.shown(node) == ("recovering", 0), 30, "the node recovers")
    wait_for(lambda: cluster.shown(node)[1], 60, "the node leads again")


@claim
def stalled_writes_stop_no_client():
    endure(cluster.stall_writes)


@claim
def a_slow_disk_leads_nothing():
    endure(cluster.slow_disk, "skaidb_node_disk_slow")


@claim
def one_full_disk_refuses_no_write():
    endure(cluster.fill_disk, "skaidb_engine_disk_full")


def wait_well():
    wait_for(lambda: all(cluster.shown(n)[0] == "up" for n in cluster.nodes), 400,
             "all nodes have recovered")


@claim
def snapshots_outlast_one_full_disk():
    wait_well()
    cluster.query("create table past (id int primary key, n int); "
                  "insert into past select generate_series(1, 200), 1")
    with cluster.connect().cursor() as old:
        old.execute("begin isolation level repeatable read; select sum(n) from past")
        node = max(cluster.nodes, key=lambda n: cluster.shown(n)[1])
        cluster.fill_disk(node)
        wait_for(lambda: cluster.shown(node) == ("disk full", 0), 30, "it yields")
        cluster.query("update past set n = 2")
        equal(may_stop(), [n is node for n in cluster.nodes])
        cluster.heal()
        wait_for(lambda: cluster.shown(node)[1], 400, "the node leads again")
        old.execute("select sum(n) from past")
        equal(old.fetchall(), [(200,)])
        old.execute("commit")


@claim
def a_node_with_a_wrong_mtu_leads_nothing():
    endure(cluster.wrong_mtu, "skaidb_node_slow")


def may_stop():
    answers = dict(cluster.query("select address, may_stop from skaidb.maintenance"))
    return [answers[n.option("listen")] for n in cluster.nodes]


def restart(node, *options):
    wait_for(lambda: all(may_stop()), 60, "any node may stop")
    node.terminate()
    equal(may_stop(), [n is node for n in cluster.nodes])
    node.start(*options)
    wait_for(lambda: all(may_stop()), 60, "the node is back")


@claim
def a_node_with_slow_reads_leads_nothing():
    def yields():
        cluster.query("select id from cold where id = %s", (random.randrange(30000),))
        return cluster.shown(node) == ("slow", 0)

    wait_well()
    cluster.query("create table cold (id int primary key, t text); insert into cold "
                  "select i, repeat(md5(i::text), 9) from generate_series(1, 30000) i")
    node = max(cluster.nodes, key=lambda n: cluster.shown(n)[1])
    restart(node)  # empties its cache
    wait_for(lambda: cluster.shown(node)[1], 60, "the node leads again")
    node.disk[READ_MS] = 150
    wait_for(yields, 30, "the node leads nothing")


@claim
def sigterm_ends_a_node_whose_disk_hangs():
    node = cluster.nodes[1]
    restart(node, "--storage-stop-timeout=2s")
    cluster.stall_writes(node)
    node.terminate(15)
    equal(node.child.wait(), 1)
    cluster.heal()
    node.start()
    wait_for(lambda: all(may_stop()), 60, "the node is back")
    wait_for(lambda: page(cluster.host(node), "/readyz")[:3] == "200", 30, "ready")


@claim
def a_node_with_a_blocked_port_leads_nothing():
    endure(cluster.block_port, "skaidb_node_incoming_blocked")


@claim
def a_node_that_cannot_connect_leads_nothing():
    endure(cluster.block_outgoing, "skaidb_node_outgoing_blocked")


def stand_in():
    blocked, dead = cluster.nodes[:2]
    problem = cluster.block_port(blocked)
    wait_for(lambda: cluster.shown(blocked)[0] == problem, 30, problem)
    dead.kill()
    cluster.wait_works()
    cluster.query("create table stood_in as select generate_series(1, 100) id")
    dead.start()
    equal(cluster.query("select count(*) from stood_in"), [(100,)])


@claim
def a_node_with_a_blocked_port_stands_in_for_a_dead_one():
    stand_in()


@claim
def one_link_with_a_wrong_mtu_gets_a_detour():
    def narrow_link(node):
        other = cluster.node_hosts[cluster.nodes.index(node) - 1]
        cluster.host(node).rule("-s", other.address, "-m", "length", "--length",
                                "1401:65535", "-j", "DROP")
        return "no link from skai"

    endure(narrow_link, "skaidb_net_detours", yields=False)


@claim
def two_nodes_go_around_their_cut_link():
    endure(cluster.cut_link, "skaidb_net_detours", yields=False)


@claim
def a_gateway_reaches_a_hidden_node_through_another():
    node = endure(cluster.hide_from_gateway, yields=False)
    cluster.query("create table only_there (id int primary key, t text) with "
                  "(nodes = ['skai%d'])" % (cluster.nodes.index(node) + 1))
    # More than a detour buffers, in both directions.
    cluster.query("insert into only_there select i, repeat(md5(i::text), 300) "
                  "from generate_series(1, 3000) i")
    equal(sum(len(t) for t, in cluster.query("select t from only_there")), 28800000)
    cluster.query("drop table only_there")


@claim
def a_gateway_without_a_quorum_is_not_ready():
    inside = [cluster.gateway_hosts[0], cluster.node_hosts[0]]
    for host in inside:
        host.hears_not(*cluster.node_hosts[1:])
    wait_for(lambda: page(inside[0], "/readyz").startswith("503"), 30, "not ready")
    equal(page(cluster.gateway_hosts[1], "/readyz")[:3], "200")
    cluster.heal()
    wait_for(lambda: page(inside[0], "/readyz").startswith("200"), 30, "ready")


@claim
def a_node_calls_back_over_tls():
    global cluster
    cluster.__exit__(None)
    cluster = SickTlsCluster()
    start()
    stand_in()


own_network()
main(start)
