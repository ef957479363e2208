#!/usr/bin/python3
"""A node is lost with its disk and replaced under load, by the steps of
doc/manual/replacing-a-node.md."""
import shutil

from lib import Cluster, Workload, long_claim, main
from claims import check, claim, equal, wait_for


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
