#!/usr/bin/python3
"""Clients are served while one machine is half dead, and operators see why."""
import re

from lib import Workload, main
from claims import check, claim, equal, wait_for
from hosts import own_network
from sick_cluster import SickCluster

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


@claim
def a_node_with_a_blocked_port_leads_nothing():
    endure(cluster.block_port, "skaidb_node_incoming_blocked")


@claim
def a_node_that_cannot_connect_leads_nothing():
    endure(cluster.block_outgoing, "skaidb_node_outgoing_blocked")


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


own_network()
main(start)
