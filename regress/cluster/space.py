#!/usr/bin/python3
"""What a node takes of its machine: the default cache, compressed pages, and
space that returns to the file system."""
import glob
import io
import os
import random
import re
import tempfile
from unittest import mock

from lib import Cluster, Process, Workload, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

MB = 1 << 20
cluster = None


def before():
    global cluster
    if cluster is None:
        os.environ["SKAIDB_STORAGE_SWEEP_INTERVAL"] = "500ms"
        with mock.patch.dict(os.environ, SKAIDB_STORAGE_CACHE="0"):
            cluster = Cluster(nodes=3, gateways=1)
    cluster.wait_works()


def megabytes(node, pattern):
    total = 0
    for path in glob.glob(os.path.join(node.option("dir"), pattern)):
        try:
            total += os.stat(path).st_blocks * 512
        except FileNotFoundError:
            pass
    return total / MB


def load(table, body):
    """40,000 rows of 1 kB."""
    cluster.query("create table %s (id int primary key, body text)" % table)
    rows = "".join("%d\t%s\n" % (i, body(i)) for i in range(40_000))
    c = cluster.connect()
    c.cursor().copy_expert("copy %s from stdin" % table, io.StringIO(rows), 1 << 18)
    c.commit()
    c.close()


def noise(seed):
    return random.Random(seed).randbytes(500).hex()


def all_have(what, holds, pattern="*.wt"):
    wait_for(lambda: all(holds(megabytes(n, pattern)) for n in cluster.nodes), 90, what)


def cache_of(node):
    with open(node.log) as f:
        return int(re.findall(r"cache_mb=(\d+)", f.read())[-1])


@claim
def the_default_cache_follows_the_memory():
    """The nodes of contrib/start share what one alone would take."""
    node = cluster.nodes[2]
    shared = cache_of(node)
    for options, holds in (
            (["--storage-cache=0"], lambda mb: shared == max(mb // 3, 16)),
            (["--storage-cache=48MB", "--storage-nodes-per-machine=3"],
             lambda mb: mb == 48)):
        node.terminate()
        node.start(*options)
        wait_for(node.listens, 60, "the node is back")
        check(holds(cache_of(node)), options, shared, cache_of(node))
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    check(shared <= max(memory // 9 // MB, 16), shared)


@claim
def a_drop_returns_space_while_others_write():
    load("dropped", noise)
    all_have("the rows are in the files", lambda mb: mb > 38, "rows.wt")
    others = Workload(cluster, writers=2)
    others.wait_more(20)
    cluster.query("drop table dropped")
    all_have("the files shrink", lambda mb: mb < 15)
    all_have("the log shrinks", lambda mb: mb < 20, "WiredTigerLog.*")
    others.stop()
    equal(others.codes(), {})
    others.verify()


@claim
def vacuum_full_returns_the_space_of_deleted_rows():
    load("thinned", noise)
    all_have("the rows are in the files", lambda mb: mb > 38, "rows.wt")
    cluster.query("delete from thinned where id % 10 > 0")
    cluster.query("vacuum full thinned")
    all_have("the files shrink", lambda mb: mb < 15)
    equal(cluster.query("select id, body from thinned order by id"),
          [(i, noise(i)) for i in range(0, 40_000, 10)])
    cluster.query("drop table thinned")


@claim
def repetitive_rows_are_compressed():
    load("repeated", lambda i: "row %06d " % i * 90)
    node = cluster.nodes[1]
    cluster.same_copies(["repeated"], times=1)
    # The stop writes all rows. The file can have two copies of a page until the
    # node is quiet and compacts it.
    node.terminate()
    node.start()
    wait_for(lambda: 2 < megabytes(node, "rows.wt") < 20, 90,
             "the rows take 2 to 20 MB")


@claim
def restored_rows_take_no_more_space_than_in_full_pages():
    def after_a_stop(node):
        node.terminate()
        return megabytes(node, "rows.wt")

    sizes = {}
    with tempfile.TemporaryDirectory() as folder:
        for full in "on", "off":
            with Source(0, groups=1, storage_full_pages=full,
                        backup_directory=folder) as server:
                server.query("create table t as select g, repeat('x', 500)"
                             " from generate_series(1, 20000) g")
                server.query("backup to %s", (f"{folder}/{full}",))
                sizes[full] = after_a_stop(Process(server.dir + "/gateway-1.pid"))
        with Restored(folder + "/off") as copy:
            sizes["restored"] = after_a_stop(copy.process)
    check(sizes["restored"] < 1.1 * sizes["on"] < 0.85 * sizes["off"], sizes)


main(before)
