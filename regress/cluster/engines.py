#!/usr/bin/python3
"""The change from WiredTiger 3.2 to 11. The build under test must have the former,
and SKAIDB_WIREDTIGER_11 names a skaidb-storage with the latter."""
import os
import pathlib
import shutil

from lib import Cluster, Workload, main
from claims import CannotRun, check, claim, equal, wait_for


def version_file(node):
    return pathlib.Path(node.option("dir"), "VERSION")


def needs_old_engine(c):
    if "format 5" in version_file(c.nodes[0]).read_text():
        raise CannotRun("this build has WiredTiger 11")


def new_program():
    if path := os.environ.get("SKAIDB_WIREDTIGER_11"):
        return path
    raise CannotRun("SKAIDB_WIREDTIGER_11 is not set")


def is_refused_untouched(node):
    def files():
        return {f: (f.stat().st_size, f.stat().st_mtime_ns)
                for f in pathlib.Path(node.option("dir")).rglob("*")}

    before = files()
    status, said = node.run()
    equal(status, 1)
    check("It needs a build with WiredTiger 11." in said, said)
    equal(files(), before)


@claim
def the_old_engine_leaves_format_5_alone():
    with Cluster(nodes=1, gateways=1, groups=1) as c:
        needs_old_engine(c)
        node = c.nodes[0]
        node.kill()
        for text in ("5", "5, uncompressed"):
            version_file(node).write_text(f"skaidb data format {text}\n")
            is_refused_untouched(node)


@claim
def a_cluster_changes_its_engine_node_by_node():
    new = new_program()
    with Cluster() as c:
        needs_old_engine(c)
        old = c.nodes[0].argv[0]
        load = Workload(c, writers=4, timeout="30s")
        for node, stop in zip(c.nodes, ("terminate", "kill", "terminate")):
            load.wait_more(200)
            getattr(node, stop)()
            node.argv[0] = new
            node.start()
            wait_for(node.listens, 60, node.name + " listens")
            equal(version_file(node).read_text(), "skaidb data format 5\n")
            c.wait_replicas(3)
        load.wait_more(200)
        load.stop()
        load.verify_copies()
        for node in c.nodes:
            check("event=damaged" not in pathlib.Path(node.log).read_text(), node.name)

        node.terminate()
        node.argv[0] = old
        is_refused_untouched(node)
        c.query("alter node 'skai3' set name 'former'")
        shutil.rmtree(node.option("dir"))
        node.start()
        wait_for(node.listens, 60, "the old engine listens")
        wait_for(lambda: len(c.query("show cluster")) == 4, 60, "the empty node joins")
        c.query("alter cluster remove node 'former'")
        wait_for(lambda: len(c.query("show cluster")) == 3, 120, "it has the replicas")
        load.verify_copies()


@claim
def the_new_engine_replays_the_log_of_the_old_one():
    new = new_program()
    with Cluster(nodes=1, gateways=1, groups=1) as c:
        needs_old_engine(c)
        node = c.nodes[0]
        c.query("create table t (id int primary key, u text unique, body text)")
        digest = "select count(*), sum(hashtext(u || body)) from t"
        for first in (0, 5000, 10000):
            c.query("insert into t select g, g, repeat(md5(g::text), mod(g, 400))"
                    f" from generate_series({first}, {first + 2999}) g")
            c.query("delete from t where mod(id, 7) = 0")
            expected = c.query(digest)
            (node.kill if first else node.terminate)()
            if first:
                node.argv[0] = new
            node.start()
            c.wait_works()
            equal(c.query(digest), expected)


main()
