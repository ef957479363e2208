#!/usr/bin/python3
"""Power lost by all nodes at once, which a kill -9 does not show, since the system
keeps what was written: of each page that was not flushed since, the disk has any
version. No acknowledged row is missing; some are when nodes answer before they
flush, so this would be seen."""
import collections
import os
import random
import signal
import struct
import subprocess
import tempfile
import threading
from unittest.mock import patch

import psycopg2.errors

from lib import HERE, LONG, TOP, Cluster, Workload, Writer, main
from claims import Failed, check, claim, equal, wait_for
from power_lib import PAGE, take_back

# struct note of unflushed.c, and what its len is after a flush.
NOTE = struct.Struct("=Qqqq")
FLUSHED = -1
cluster = None
library = tempfile.NamedTemporaryFile(prefix="skaidb-unflushed.", suffix=".so")


def build_library():
    subprocess.run(["gcc", "-std=c11", "-D_GNU_SOURCE", "-Wall", "-Wextra",
                    "-Werror", "-O1", "-g", "-shared", "-fPIC", "-o",
                    library.name, os.path.join(HERE, "unflushed.c"), "-ldl"],
                   check=True)


class Disk:
    """Under a node that is stopped for it, and has it from its next start on."""

    def __init__(self, node, *environment):
        self.dir = node.option("dir")
        self.notes = self.dir + ".unflushed"
        open(self.notes, "w").close()
        node.terminate()
        # A program with sanitizers wants to have these first.
        node.prefix = ["env", "LD_PRELOAD=" + library.name,
                       "SKAIDB_UNFLUSHED=" + self.notes,
                       "ASAN_OPTIONS=verify_asan_link_order=0", *environment]

    def unflushed(self):
        """By inode, the writes that no flush came after: where each was, how
        long the file had been, and what was there."""
        writes = collections.defaultdict(list)
        with open(self.notes, "rb") as f:
            while True:
                noted = f.tell()
                head = f.read(NOTE.size)
                if len(head) < NOTE.size:
                    break
                file, at, size, n = NOTE.unpack(head)
                if n == FLUSHED:
                    writes[file] = [w for w in writes[file] if w[0] >= at]
                    continue
                old = f.read(n)
                if len(old) < n:
                    break  # killed before it wrote
                writes[file].append((noted, at, size, old))
        return {file: [w[1:] for w in mine]
                for file, mine in writes.items() if mine}

    def lose_power(self, chance):
        """Once the node was killed; how many writes had not been flushed. Each
        version of a page had reached the disk by itself with this chance."""
        writes = self.unflushed()
        for entry in os.scandir(self.dir):
            if entry.inode() in writes:
                with open(entry.path, "r+b") as f:
                    take_back(f, writes[entry.inode()], chance)
        os.truncate(self.notes, 0)
        return sum(len(mine) for mine in writes.values())


def lose_power(c, chances=(0, 0.2, 0.5)):
    """Of all at once; then all start again."""
    everything = c.nodes + c.gateways
    for p in everything:
        p.signal(signal.SIGKILL)
    for p in everything:
        p.wait_end()
    print("   writes that were not flushed:",
          [disk.lose_power(random.choice(chances)) for disk in c.disks])
    for p in everything:
        p.start()


class LongRows(Writer):
    """Of some pages each, so that one can reach the disk in part."""
    text = random.Random(1).randbytes(5_000).hex()  # does not compress


def cluster_on_disks(**shape):
    c = Cluster(nodes=3, gateways=2, **shape)
    c.wait_voters(3)
    c.disks = [Disk(node) for node in c.nodes]
    for node in c.nodes:
        node.start()
    return c


def before():
    global cluster
    if cluster is None:
        build_library()
        cluster = cluster_on_disks()
    cluster.wait_works()


def lose_power_under_load(c, prepare=lambda c: None):
    load = Workload(c, others=[LongRows] * 4)
    prepare(c)
    for i in range(40 if LONG else 3):
        load.wait_more(300)
        lose_power(c)
        if i % 2:
            # Recovery writes more than the lock file.
            wait_for(lambda: any(os.path.getsize(d.notes) > PAGE for d in c.disks),
                     60, "a node recovers")
            lose_power(c)
        load.wait_all_writers(90)
    load.stop()
    load.verify_copies()


@claim
def power_lost_by_all_at_once_takes_no_acknowledged_row():
    lose_power_under_load(cluster)


@claim
def the_single_group_of_the_default_shape_survives_power_loss():
    with cluster_on_disks(groups=1) as c:
        c.wait_works()
        lose_power_under_load(c)


def add_folded_index(c):
    def has_folded(node):
        return any(" event=folded " in x for x in c.log_lines(node.name + ".log"))

    c.query("create unique index once on load ((s * 100 + w))")
    wait_for(lambda: all(map(has_folded, c.nodes)), 120, "each node folds the index")


@claim
def a_unique_index_that_is_stored_once_survives_power_loss():
    with patch.dict(os.environ, SKAIDB_STORAGE_UNIQUE_FOLD_PERCENT="0"), \
            cluster_on_disks(groups=1, sharding="range") as c:
        c.wait_works()
        lose_power_under_load(c, add_folded_index)
        c.query("create extension amcheck; select bt_index_check('once', true)")
        values = "select s * 100 + w from load"
        equal(c.query(f"set enable_seqscan = off; {values} order by 1"),
              sorted(c.query(values)))


LOADED = 30_000
ROWS = f"select g, -g, g % 97 from generate_series(1, {LOADED}) g"
STEPS = ["create table t{n} (k int not null, u int, v int)",
         "insert into t{n} " + ROWS,
         "alter table t{n} add constraint u{n} unique (u)",
         "alter table t{n} add constraint k{n} primary key (k)",
         "create index v{n} on t{n} (v)",
         "alter table t{n} alter v type bigint",
         "create table copy{n} as select *, repeat('x', 100) from t{n}"]


def restore_until_the_power_fails(c, n, done):
    try:
        cur = c.connect(0).cursor()
        for step in STEPS:
            cur.execute(step.replace("{n}", str(n)))
            done.append(step)
    except psycopg2.Error:
        pass


def is_checked(c, index):
    try:
        c.query(f"select bt_index_check('{index}', true)")
    except psycopg2.errors.ObjectNotInPrerequisiteState:
        return False
    return True


def check_restored(c, n, steps):
    """The step after the acknowledged ones has happened wholly or not at all."""
    total = LOADED * (LOADED + 1) // 2
    whole = [(LOADED, total, -total)]
    found = c.query(f"select count(*), sum(k), sum(u) from t{n}")
    check(found == whole or (steps < 2 and found[0][0] == 0), n, steps, found)
    if c.query(f"select to_regclass('copy{n}') is not null") == [(True,)]:
        equal(c.query(f"select count(*), sum(k), sum(u) from copy{n}"), whole)
    else:
        check(steps < len(STEPS), "the copy is lost")
    for index in "ukv"[:max(steps - 2, 0)]:
        wait_for(lambda name=f"{index}{n}": is_checked(c, name), 120,
                 "the interrupted step is undone")


@claim
def each_step_of_a_restore_survives_power_loss_wholly_or_not_at_all():
    with cluster_on_disks(groups=1, sharding="range") as c:
        c.wait_works()
        c.query("create extension amcheck")
        reached = []
        for n in range(1, len(STEPS) + 1):
            done = []
            restore = threading.Thread(target=restore_until_the_power_fails,
                                       args=(c, n, done))
            restore.start()
            wait_for(lambda: len(done) >= n, 120, f"step {n} is acknowledged")
            lose_power(c)
            restore.join()
            c.wait_works()
            reached.append(len(done))
        for n, steps in enumerate(reached, 1):
            check_restored(c, n, steps)
        equal([row[1:] for row in c.query("repair cluster")], [(0, 0, 0, 0)])


def program_with_mutations():
    """Of a build that the simulator's tier has made, too."""
    build = subprocess.run(
        [os.path.join(TOP, "contrib", "build"), "mutations",
         "storage/skaidb-storage"], check=True, stdout=subprocess.PIPE)
    return os.path.join(build.stdout.decode().strip(), "storage",
                        "skaidb-storage")


def loses_rows(program):
    with Cluster(nodes=3, gateways=2) as c:
        c.wait_voters(3)
        c.disks = [Disk(node, "SKAIDB_MUTATE=ack_before_flush")
                   for node in c.nodes]
        for node in c.nodes:
            node.argv[0] = program
            node.start()
        c.wait_works()
        load = Workload(c)
        load.wait_more(300)
        lose_power(c, chances=(0,))
        # What the claims above have seen to be fine: either rows are missing, or
        # the nodes do not even find together again.
        try:
            load.wait_all_writers(60)
            load.stop()
            load.verify()
        except Failed as e:
            check("lost, though acknowledged" in str(e) or
                  "every writer goes on" in str(e), e)
            return True
        return False


@claim
def nodes_that_answer_before_they_flush_are_found_out():
    # The power must fail between an answer and its flush, which it can miss.
    program = program_with_mutations()
    check(any(loses_rows(program) for _ in range(10)), "every row is there")


def after():
    cluster.revive()


main(before, after)
