#!/usr/bin/python3
"""A vector index keeps its recall, and reads few rows, through writes, splits, moves,
dumps and backups."""
import io
import math
import os
import random
import subprocess
import tempfile
from urllib.request import ProxyHandler, build_opener

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

import psycopg2

ROWS, DIMS = 3000, 48
NEAREST = "select id from item where {} order by v <-> %s limit 10"


def rows_scanned(port):
    url = "http://127.0.0.1:%d/metrics" % port
    with build_opener(ProxyHandler({})).open(url, timeout=10) as answer:
        return sum(float(x.split()[1]) for x in answer.read().decode().splitlines()
                   if x.startswith("skaidb_node_rows_scanned_total "))


class Items:
    """The table, and what it should hold."""

    def __init__(self, cluster, options=""):
        self.cluster, self.draw, self.rows = cluster, random.Random(63), {}
        self.centers = [[self.draw.gauss(0, 1) for _ in range(DIMS)] for _ in range(20)]
        self.queries = [self.vector() for _ in range(10)]
        cluster.query("create extension vector")
        cluster.query(f"create table item (id int primary key, v vector({DIMS})) " +
                      options)

    def vector(self):
        return [round(x + self.draw.gauss(0, 0.5), 3)
                for x in self.draw.choice(self.centers)]

    def index(self):
        self.cluster.query("create index on item using hnsw (v vector_l2_ops)")

    def load(self, ids):
        new = {id: self.vector() for id in ids}
        self.rows.update(new)
        c = self.cluster.connect()
        c.cursor().copy_from(io.StringIO("".join("%d\t%s\n" % x for x in new.items())),
                             "item")
        c.close()

    def replace_half(self):
        self.cluster.query("delete from item where id % 2 = 0")
        self.load(range(0, ROWS, 2))

    def check(self, what, server=None, database="postgres"):
        """The filters leave all rows, a tenth, and too few for the index."""
        c = psycopg2.connect(host="127.0.0.1", port=(server or self.cluster).port,
                             user="postgres", dbname=database)
        cur, hits = c.cursor(), 0
        for i, query in enumerate(self.queries):
            step = (1, 1, 1, 10, 290)[i % 5]
            cur.execute(NEAREST.format(f"mod(id, {step}) = 0" if step > 1 else "true"),
                        (str(query),))
            got = [id for id, in cur.fetchall()]
            equal(len(set(got)), 10, what)
            want = sorted((id for id in self.rows if id % step == 0),
                          key=lambda id: math.dist(self.rows[id], query))[:10]
            hits += len(set(got) & set(want))
        c.close()
        check(hits >= 9.5 * len(self.queries), f"{what}: only {hits} right rows")

    def reads_few_rows(self, ports):
        before = sum(map(rows_scanned, ports))
        self.cluster.query(NEAREST.format("true"), (str(self.queries[0]),))
        return 10 <= sum(map(rows_scanned, ports)) - before < ROWS / 10


def keeps_its_recall(sharding):
    http = free_ports()
    nodes = range(http + 1, http + 4)
    with Cluster(3, 1, groups=16, sharding=sharding,
                 options=("--http-port", str(http))) as cluster:
        cluster.wait_voters(3)
        items = Items(cluster, "with (nodes = ['skai1'])")
        items.index()
        items.load(range(ROWS))
        items.check("an index that was created on an empty table")
        if sharding == "range":
            cluster.query("select skaidb.split('item', 16)")
        items.check("16 shards")
        items.replace_half()
        items.check("half of the rows replaced")
        wait_for(lambda: items.reads_few_rows(nodes), 30, "the index is in use")

        def has_moved():
            moving = cluster.query("show tables")[0][9]
            items.check("during a move" if moving else "after a move")
            return not moving

        cluster.query("alter table item set (nodes = ['skai2', 'skai3'])")
        wait_for(has_moved, 60, "the table has moved")
        wait_for(lambda: items.reads_few_rows(nodes), 30, "the index has moved too")


@claim
def an_ordered_table_keeps_its_recall():
    keeps_its_recall("range")


@claim
def a_hashed_table_keeps_its_recall():
    keeps_its_recall("hash")


@claim
def a_dump_and_a_backup_keep_the_index():
    definition = "select indexdef from pg_indexes where tablename = 'item' order by 1"
    with tempfile.TemporaryDirectory() as scratch, \
            Source(0, groups=1, storage_scan_cache_percent="0") as cluster:
        items = Items(cluster)
        items.load(range(ROWS))
        items.index()
        items.check("without a scan cache")
        indexes = cluster.query(definition)
        server = ["-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres"]
        dump = subprocess.run(["pg_dump", *server, "postgres"], check=True,
                              stdout=subprocess.PIPE).stdout
        cluster.query("create database copy")
        subprocess.run(["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *server, "copy"],
                       check=True, input=dump, stdout=subprocess.PIPE)
        check(b"USING hnsw (v public.vector_l2_ops)" in dump, "no index in the dump")
        items.check("from the dump", database="copy")
        cluster.query("drop database copy")
        cluster.query("backup to %s", (os.path.join(scratch, "backup"),))
        with Restored(os.path.join(scratch, "backup")) as backup:
            equal(backup.query(definition), indexes)
            items.check("from the backup", backup)


@claim
def the_extension_needs_the_feature_level():
    with Cluster(1, 1, level=9) as cluster:
        equal(cluster.refusal("create extension vector").pgcode, "55000")


main()
