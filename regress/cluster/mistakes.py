#!/usr/bin/python3
"""Operator mistakes are safe: a node that is initialized again stays apart from
its old cluster, and a cluster with a single replica says so."""
import os
import re
import shutil
import tempfile

from lib import Cluster, Process, ask, free_ports, main, program
from claims import check, claim, equal, wait_for

import psycopg2


class Programs:
    """Programs with one cluster key, started one by one."""

    def __init__(self):
        self.dir = tempfile.mkdtemp(prefix="skaidb-mistakes.")
        self.all = []
        self.addr = {n: "127.0.0.1:%d" % free_ports(1) for n in "abcd"}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for p in self.all:
            if p.alive():
                p.kill()
        shutil.rmtree(self.dir)

    def addrs(self, names):
        return ",".join(self.addr[n] for n in names)

    def process(self, kind, name, *options):
        p = Process(os.path.join(self.dir, "%s-%d.pid" % (name, len(self.all))),
                    [program(kind), "--cluster-key-file=%s/key" % self.dir,
                     *options])
        self.all.append(p)
        return p

    def node(self, name, *options):
        return self.process("skaidb-storage", name, "--slots=4",
                            "--dir=" + os.path.join(self.dir, name),
                            "--listen=" + self.addr[name], *options)

    def serve(self, name, *options):
        p = self.node(name, *options)
        p.start()
        p.cluster = logged(p, r"event=serving .* cluster=(\w+)")[1]
        return p

    def gateway(self, seeds, *options):
        p = self.process("skaidb-gateway", "gateway", "--threads=4",
                         "--listen=127.0.0.1:%d" % free_ports(1),
                         "--seeds=" + self.addrs(seeds), *options)
        p.start()
        wait_for(p.listens, 30, "the gateway listens")
        return p

    def lose(self, node, name):
        node.kill()
        shutil.rmtree(os.path.join(self.dir, name))


def logged(p, pattern):
    def find():
        with open(p.log) as f:
            return re.search(pattern, f.read())
    wait_for(find, 60, "%s logs %s" % (p.name, pattern))
    return find()


def sees_table(gateway):
    """What the sessions of all worker threads say."""
    return {ask(gateway.port(), "select count(*) from pg_class "
                "where relname = 't'")[0][0] == 1 for _ in range(8)}


def three_nodes(ps):
    """As the packages do it; with a table t."""
    join = "--join=" + ps.addrs("abc")
    status, said = ps.node("a", join, "--init-only", "--replication=3").run()
    equal(status, 0)
    check("event=form" in said, said)
    nodes = [ps.serve(name, join) for name in "abc"]
    gateway = ps.gateway("abc")
    ask(gateway.port(), "create table t (id int primary key)")
    wait_for(lambda: ask(gateway.port(), "select count(*) from skaidb.groups "
                         "where placement = 0 and members::text ~ ',.*,'")
             == [(1,)], 60, "the catalog has three voters")
    wait_for(lambda: not any(r[13] for r in ask(gateway.port(), "show cluster")),
             60, "the replicas are in place")
    return nodes, gateway


@claim
def a_gateway_serves_one_cluster_when_a_seed_is_initialized_again():
    with Programs() as ps:
        (a, b, _), running = three_nodes(ps)
        ps.lose(a, "a")
        a = ps.serve("a", "--init")
        check(a.cluster != b.cluster, "the new cluster has the old id")
        logged(running, "event=other_cluster .* addr=" + ps.addr["a"])
        equal(sees_table(running), {True})
        for _ in range(5):
            equal(sees_table(ps.gateway("abc")), {True})
        equal(sees_table(ps.gateway("abc", "--cluster-id=" + a.cluster)),
              {False})
        tied = ps.gateway("ab")
        logged(tied, "event=seeds_disagree")
        try:
            psycopg2.connect(host="127.0.0.1", port=tied.port(),
                             user="postgres", connect_timeout=2)
            check(False, "a gateway with tied seeds admits a client")
        except psycopg2.OperationalError:
            pass
        a.kill()
        equal(sees_table(tied), {True})


def records(ps, node, seeds, nodes):
    path = os.path.join(ps.dir, "id")
    text = f"skaidb cluster 1\n{node.cluster}\n{ps.addrs(seeds)}\n{ps.addrs(nodes)}\n"
    wait_for(lambda: os.path.exists(path) and open(path).read() == text, 60,
             "the cluster is recorded")


@claim
def a_single_seed_needs_most_recorded_nodes_to_change_the_cluster():
    with Programs() as ps:
        (a, b, _), _ = three_nodes(ps)
        gateway = ps.gateway("a", "--cluster-id-file=%s/id" % ps.dir)
        records(ps, a, "a", "abc")
        gateway.terminate()
        ps.lose(a, "a")
        a = ps.serve("a", "--init")
        gateway.start()
        logged(gateway, "event=cluster_changed")
        ps.lose(b, "b")
        with open(gateway.log) as log:
            check("cluster_replaced" not in log.read(), "it did not wait")
        ps.serve("b", "--join=" + ps.addr["a"])
        records(ps, a, "a", "ab")
        equal(sees_table(gateway), {False})


@claim
def a_gateway_remembers_its_cluster_until_most_seeds_disagree():
    with Programs() as ps:
        (a, b, c), _ = three_nodes(ps)
        option = "--cluster-id-file=%s/id" % ps.dir
        ps.gateway("abc", option)
        records(ps, a, "abc", "abc")
        b.kill()
        c.kill()
        ps.lose(a, "a")
        a = ps.serve("a", "--init")
        waiting = ps.gateway("abc", option)
        logged(waiting, "event=cluster_changed")
        b.start()
        c.start()
        equal(sees_table(waiting), {True})
        ps.lose(b, "b")
        ps.serve("b", "--join=" + ps.addr["a"])
        equal(sees_table(ps.gateway("abc", option)), {False})
        records(ps, a, "abc", "ab")
        status, said = waiting.run(replace={"--cluster-id-file": ps.dir + "/key"})
        check(status and "unknown format" in said, said)


@claim
def a_node_joins_the_cluster_of_most_addresses_and_forms_no_second_one():
    with Programs() as ps:
        (a, b, _), _ = three_nodes(ps)
        ps.lose(a, "a")
        for option in ("--join=" + ps.addrs("abc"), "--cluster-id=" + b.cluster):
            status, said = ps.node("a", "--init", option).run()
            check(status == 1 and "a second cluster" in said, said)
        a = ps.serve("a", "--init")
        status, said = ps.node("d", "--join=" + ps.addrs("ab")).run()
        check(status == 1 and "different clusters" in said, said)
        d = ps.serve("d", "--join=" + ps.addrs("abc"))
        equal(d.cluster, b.cluster)
        a.terminate()
        status, said = ps.node("a", "--cluster-id=" + b.cluster).run()
        check(status == 1 and "belongs to cluster " + a.cluster in said, said)


@claim
def a_gateway_passes_over_a_seed_that_waits_to_be_added():
    with Programs() as ps:
        ps.serve("a", "--init")
        waiting = ps.node("b")
        waiting.start()
        logged(waiting, "event=waits")
        equal(ask(ps.gateway("ba").port(), "select 1"), [(1,)])


@claim
def several_nodes_with_one_replica_warn_once():
    def warnings(c):
        return [sum("event=single_replica" in x and "ALTER CLUSTER SET" in x
                    for x in c.log_lines(p.name + ".log"))
                for p in c.nodes + c.gateways]

    with Cluster(nodes=2, gateways=1,
                 options=("--replication", "1")) as c:
        wait_for(lambda: warnings(c) == [1, 1, 1], 30, "all programs warn")
        c.query("alter cluster set (replication = 3)")
        c.wait_works()
        equal(warnings(c), [1, 1, 1])


main()
