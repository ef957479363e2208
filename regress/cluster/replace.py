#!/usr/bin/python3
"""A node is lost with its disk and replaced under load, by the steps of
doc/manual/replacing-a-node.md."""
import shutil

from lib import Cluster, Workload, long_claim, main
from claims import check, claim, equal, wait_for
from copies_lib import with_options


def lose(c, load, i):
    load.wait_more(100)
    node = c.nodes[i]
    node.kill()
    shutil.rmtree(node.option("dir"))
    load.wait_all_writers()
    return node


def configure(c, node, alias=None, join=True):
    """As the packages do it: every node lists all addresses."""
    node.argv = [a for a in node.argv
                 if not a.startswith(("--join=", "--alias="))]
    if join:
        node.argv.append(
            "--join=" + ",".join(n.option("listen") for n in c.nodes))
    if alias:
        node.argv.append("--alias=" + alias)


def finish(c, load, numbers):
    def done():
        members = c.members()
        return sorted(members) == numbers and all(
            state == "up" and not moves for _, state, _, moves in members.values())
    wait_for(done, 120, "the lost node is gone and nothing moves")
    load.wait_all_writers()
    # The new node stands in for another one.
    other = c.nodes[2]
    other.kill()
    load.wait_all_writers()
    c.query("create table later (id int primary key)")
    other.start()
    load.stop()
    load.verify_copies()


def cluster():
    c = Cluster(nodes=3, gateways=2)
    c.wait_voters(3)
    c.wait_works()
    return c


@claim
def the_first_node_is_replaced_at_its_address_under_its_name():
    with cluster() as c:
        load = Workload(c)
        node = lose(c, load, 0)
        configure(c, node, "skai1")
        status, said = node.run()
        check(status == 1 and "ALTER NODE 'skai1' SET NAME" in said, said)
        c.query("alter node 'skai1' set name 'lost'")
        node.start()
        wait_for(lambda: 4 in c.members(), 60, "the new node is listed")
        c.query("alter cluster remove node 'lost'")
        finish(c, load, [2, 3, 4])
        equal(c.members()[4][0], "skai1")


@claim
def the_real_directory_takes_its_place_back():
    with cluster() as c:
        c.wait_replicas(3)
        c.query("create table pinned with (nodes = ['skai2']) as select 1 as i")
        load, node = Workload(c), c.nodes[1]
        configure(c, node)
        real, data = node.argv, node.option("dir")
        for number, kind in (4, "lost"), (5, "damaged"):
            node.terminate()
            if kind == "damaged":
                shutil.copytree(data, data + kind,
                                ignore=shutil.ignore_patterns("SPARE", "rows.wt"))
            node.argv = with_options(real, dir=data + kind, bootstrap="on")
            node.start()
            wait_for(lambda: c.members().get(number, ())[:2] == ("skai2", "up"), 60,
                     "the wrong directory has joined")
            equal(c.members()[2][0], "skai2_%s_2" % kind)
            node.kill()
            node.argv = real
            node.start()
            wait_for(lambda: number not in c.members(), 120, "it is removed")
            equal(c.members()[2][0], "skai2")
            equal(c.query("select i, reloptions from pinned, pg_class "
                          "where relname = 'pinned'"), [(1, ["nodes=skai2"])])
        finish(c, load, [1, 2, 3])


@long_claim
def a_node_is_replaced_at_a_new_address():
    with cluster() as c:
        load = Workload(c)
        lose(c, load, 1)
        node = c.new_node(4)
        configure(c, node)
        c.nodes[1] = node
        node.start()
        wait_for(lambda: 4 in c.members(), 60, "the new node is listed")
        c.query("alter cluster remove node 'skai2'")
        finish(c, load, [1, 3, 4])


@long_claim
def add_node_after_remove_node_adds_the_new_node_at_the_old_address():
    with cluster() as c:
        load = Workload(c)
        node = lose(c, load, 1)
        configure(c, node, join=False)
        node.start()
        wait_for(lambda: any("event=waits" in x for x in c.log_lines("node-2.log")),
                 60, "the new node waits")
        c.query("alter cluster remove node 'skai2'")
        c.query("alter cluster add node '%s'" % node.option("listen"))
        finish(c, load, [1, 3, 4])


main()
