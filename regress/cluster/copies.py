#!/usr/bin/python3
"""Copies of data directories never displace their nodes, and real nodes may change
their addresses (doc/manual/volume-snapshots.md)."""
import os
import re

from lib import Cluster, Process, Workload, ask, main
from claims import check, claim, equal, wait_for
from copies_lib import expect_refusal, new_address, snapshot, start_copy, with_options
from manual_lib import page_text


def cluster(**how):
    c = Cluster(nodes=3, gateways=1, groups=1, **how)
    c.wait_voters(3)
    c.wait_replicas(3)
    c.query("create table t (i serial primary key)")
    acknowledge(c)
    return c


def acknowledge(c):
    """Writes ten rows to every replica."""
    for _ in range(10):
        c.query("insert into t default values")
    c.rows("t", "all")  # a write waits only for a quorum


def addresses(c):
    return [n.option("listen") for n in c.nodes]


def is_whole(c, rows):
    c.wait_works()
    wait_for(lambda: [r[0] for r in c.query(
        "select address from skaidb.cluster order by id")] == addresses(c), 60,
        "the catalog lists the real nodes")
    check(all(n.alive() for n in c.nodes), "a real node has ended")
    wait_for(lambda: not c.refusal("set consistency all; table t"), 60, "all answer")
    equal(len(c.rows("t", "all")), rows)


def drill(c):
    copies = [snapshot(n) for n in c.nodes]
    at = [new_address(n) for n in c.nodes]
    load = Workload(c, writers=2, watchers=1, timeout="20s")
    for count, join in ((3, at), (2, addresses(c)), (1, [])):
        expect_refusal(*(start_copy(c.nodes[i], copies[i], at[i], ",".join(join))
                         for i in range(count)))
        load.wait_all_writers()
    load.stop()
    load.only()
    load.verify()
    c.nodes[0].terminate()
    c.nodes[0].start()
    is_whole(c, 10)


@claim
def copies_are_refused_beside_their_originals():
    with cluster() as c:
        drill(c)


@claim
def so_they_are_below_the_feature_level():
    with cluster(level=9) as c:
        drill(c)


@claim
def a_copy_is_refused_while_its_original_is_down():
    with cluster() as c:
        node = c.nodes[2]
        copy = snapshot(node)
        acknowledge(c)
        node.kill()
        for listen in (None, None, node.option("listen")):
            expect_refusal(start_copy(node, copy, listen))
        node.start()
        is_whole(c, 20)


@claim
def a_stale_majority_in_place_is_refused():
    with cluster() as c:
        stale = {n: snapshot(n) for n in c.nodes[1:]}
        acknowledge(c)
        for node in reversed(c.nodes):
            node.terminate()
        c.nodes[0].start()
        wait_for(c.nodes[0].listens, 60, "the first node listens")
        expect_refusal(*(start_copy(n, d, n.option("listen"))
                         for n, d in stale.items()))
        for node in stale:
            node.start()
        is_whole(c, 20)


def waits_in_doubt(process):
    wait_for(lambda: "event=may_be_a_copy" in open(process.log).read(), 60, "it waits")


@claim
def a_copy_waits_for_an_informed_node_or_for_consent():
    with cluster() as c:
        informed, node, absent = c.nodes
        absent.kill()
        node.terminate()
        node.start()
        c.wait_works()
        stale = snapshot(node)
        node.terminate()
        node.start()
        c.wait_works()
        c.query("insert into t default values")
        latest = snapshot(node)
        node.kill()
        informed.kill()
        absent.start()
        copy = start_copy(node, stale, node.option("listen"))
        waits_in_doubt(copy)
        informed.start()
        expect_refusal(copy)
        informed.kill()
        node.argv = with_options(node.argv, dir=latest)
        node.start()
        waits_in_doubt(node)
        node.terminate()
        node.start("--latest-directory")
        c.wait_works()
        equal(c.query("select count(*) from t"), [(11,)])


@claim
def a_stale_follower_that_goes_undetected_catches_up():
    with cluster(level=9) as c:
        leader = c.leader("select * from t where i = 1")
        node = next(n for n in reversed(c.nodes) if n is not leader)
        stale = snapshot(node)
        acknowledge(c)
        node.kill()
        node.argv = with_options(node.argv, dir=stale)
        node.start()
        is_whole(c, 20)


def restart_at(c, at, join):
    for node in c.nodes:
        node.kill()
    for node, address in zip(c.nodes, at):
        node.argv = with_options(node.argv, listen=address, join=join)
        node.start()


@claim
def all_addresses_may_change():
    with cluster() as c:
        gateway, at = c.gateways[0], addresses(c)
        restart_at(c, at[1:] + at[:1], None)
        is_whole(c, 10)
        at = [new_address(n) for n in c.nodes]
        gateway.kill()
        restart_at(c, at, at[2])
        gateway.argv = with_options(gateway.argv, seeds=",".join(at))
        gateway.start()
        is_whole(c, 10)


def manuals_fork(c, copies, listen):
    line = re.search(r"skaidb-storage .*--fork.*",
                     page_text("volume-snapshots").replace("\\\n", ""))[0]
    argv = re.sub(r"(--[\w-]+) (?=[/\d])", r"\1=", line).split()
    return Process(os.path.join(c.dir, "node-9.pid"), with_options(
        c.nodes[0].argv[:1] + argv[1:], recover=",".join(copies), listen=listen,
        dir=os.path.join(c.dir, "fork"),
        cluster_key_file=c.nodes[0].option("cluster-key-file")))


@claim
def copies_become_a_separate_cluster():
    with cluster() as c:
        c.query("select pg_create_logical_replication_slot('feed', 'pgoutput')")
        copies = [snapshot(n) for n in c.nodes[:2]]
        acknowledge(c)
        # The fork reads a real directory, and listens where the others call.
        lent = c.nodes[2]
        lent.terminate()
        fork = manuals_fork(c, copies + [lent.option("dir")], lent.option("listen"))
        said = fork.run(seconds=120)[1]
        check("invalidated: feed." in said, said)
        status, said = fork.run(
            "--confirm", re.search(r"--confirm (\w+)", said)[1], seconds=120)
        equal(status, 0, said)
        fork.argv = with_options(fork.argv, recover=None, fork=None)
        fork.start()
        gateway = Process(os.path.join(c.dir, "gateway-9.pid"), with_options(
            c.gateways[0].argv, listen=new_address(fork), seeds=fork.option("listen"),
            pid_file=None))
        gateway.start()
        wait_for(lambda: os.system("pg_isready -qh 127.0.0.1 -p %d" % gateway.port())
                 == 0, 60, "the fork serves")
        equal(len(ask(gateway.port(), "delete from t returning i")), 20)
        wait_for(lambda: "another cluster" in "".join(c.log_lines("node-1.log")), 60,
                 "an original meets the fork")
        gateway.terminate()
        fork.terminate()
        lent.start()
        is_whole(c, 20)


main()
