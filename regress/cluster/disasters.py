#!/usr/bin/python3
"""Six nodes and three gateways in three zones, each in a network namespace, go
through one fault after another under load. --long runs for 30 minutes, and --full
runs each fault once. SKAIDB_SEED repeats the choice of faults. Ordered tables have
tiny shards that keep moving."""
import contextlib
import datetime
import glob
import os
import random
import re
import tempfile
import time

from lib import LONG, main
from claims import check, claim, equal, wait_for
from copies_lib import expect_refusal, start_copy
from disaster_load import CHECKSUMS, REFUSED, SCHEMA, UNKNOWN, Client, verify
from hosts import own_network
from restored import Restored
from sick_cluster import SickCluster

import psycopg2

ZONES = ("a", "b", "c")
SECONDS = 1800 if LONG else 60
POINTS = 20 if LONG else 3
WAIT_MAX = 5
SICK_WAIT_MAX = 10  # a sick machine takes longer to recognize than a dead one
DAY = 86400
ORDERED = os.environ.get("SKAIDB_SHARDING") != "hash"
TINY_SHARDS = {"SKAIDB_STORAGE_SHARD_SIZE": "4kB",
               "SKAIDB_STORAGE_SHUFFLE_SHARDS": "on"}


def timestamp(moment):
    return datetime.datetime.fromtimestamp(moment, datetime.timezone.utc).isoformat()


class Run:
    def __init__(self, cluster, seed):
        self.cluster, self.random = cluster, random.Random(seed)
        self.clients = [Client(cluster, i, i % len(ZONES)) for i in range(6)]
        self.hosts = cluster.node_hosts + cluster.gateway_hosts
        self.faults = []    # (time, description)
        self.outages = []   # (gateway, from, to)
        self.sick_spells = []  # (from, to)
        self.minority = None  # the gateway that is down or cut off
        self.checksums = {}   # by point in time
        self.moves = 0
        # A node rebuilds itself at most three times a day.
        self.to_damage = iter(self.random.sample(cluster.nodes, 6) * 3)

    # ---- waiting ----

    def await_commits(self, n):
        """Until each client on the majority side has committed n more times."""
        goals = {c: len(c.acked) + n for c in self.clients
                 if c.gateway != self.minority}
        wait_for(lambda: all(len(c.acked) >= goal for c, goal in goals.items()),
                 120, "the clients commit")

    def endure(self):
        self.await_commits(self.random.choice((10, 40, 130)) if LONG else 15)

    def is_healthy(self):
        time.sleep(0.2)
        try:
            members = list(self.cluster.members().values())
            return ([(m[1], m[3]) for m in members] == [("up", 0)] * 6 and
                    self.cluster.query("select distinct survives from skaidb.survival")
                    == [("zone",)])
        except psycopg2.Error:
            return False

    def recover(self):
        self.cluster.heal()
        self.await_commits(10)
        wait_for(self.is_healthy, 180, "every table survives a zone")

    @contextlib.contextmanager
    def without_gateway(self, number):
        self.minority, since = number, time.time()
        yield
        self.minority = None
        self.outages.append((number, since, time.time()))

    # ---- faults ----

    def pick_node(self):
        node = self.random.choice(self.cluster.nodes)
        print("     ", node.name)
        return node

    def cut(self, inside, inbound=True, outbound=True):
        outside = [h for h in self.hosts if h not in inside]
        for hosts, others, wanted in ((inside, outside, inbound),
                                      (outside, inside, outbound)):
            for h in hosts if wanted else ():
                h.rule("-s", ",".join(o.address for o in others), "-j", "DROP")

    def kill(self, *processes):
        for p in processes:
            p.kill()
        self.endure()
        for p in processes:
            p.start()

    def kill_node(self):
        self.kill(self.pick_node())

    def kill_gateway(self):
        number = self.random.randrange(len(ZONES))
        with self.without_gateway(number):
            self.kill(self.cluster.gateways[number])

    def partition(self, inbound, outbound):
        self.cut([self.cluster.host(self.pick_node())], inbound, outbound)
        self.endure()

    def lose_zone(self, zone):
        """Its processes are killed, or cut off, or both as in a power failure."""
        c, number = self.cluster, ZONES.index(zone)
        how = self.random.choice(("killed", "cut off", "without power"))
        print("     ", how)
        with self.without_gateway(number):
            if how != "killed":
                self.cut(c.node_hosts[number::3] + [c.gateway_hosts[number]])
            if how == "cut off":
                self.endure()
            else:
                self.kill(*c.nodes[number::3], c.gateways[number])
            c.heal()

    def damage_file(self):
        node = next(self.to_damage, None)
        if not node:
            return

        def rebuilds():
            return sum("event=damaged " in x
                       for x in self.cluster.log_lines(node.log))
        before = rebuilds()
        node.terminate()
        path = max(glob.glob(node.option("dir") + "/*.wt"), key=os.path.getsize)
        with open(path, "r+b") as f:
            for at in range(4096 + 100, os.path.getsize(path), 4096):
                f.seek(at)
                f.write(b"damaged")
        node.start()
        wait_for(lambda: rebuilds() > before, 60, "the node finds the damage")

    def move(self):
        """Two tables get five replicas or three again, and a node dies meanwhile."""
        self.moves += 1
        for table in ("account", "ledger_1"):
            self.cluster.query("alter table %s %s" % (
                table, "set (replication = 5, leader_zone = 'b')" if self.moves % 2
                else "reset (replication, leader_zone)"))
        self.kill_node()

    def pick_leader(self):
        leaders = [n for n in self.cluster.nodes if self.cluster.shown(n)[1]]
        node = self.random.choice(leaders)
        print("     ", node.name)
        return node

    def sicken(self, fault):
        since, node = time.time(), self.pick_leader()
        problem = getattr(self.cluster, fault)(node)
        wait_for(lambda: time.sleep(0.2) or
                 re.search(problem, self.cluster.shown(node)[0]), 60, problem)
        self.endure()
        self.sick_spells.append((since, time.time()))

    def wrong_clock(self, seconds):
        """A node is down as well, so fewer clocks can contradict the leader's."""
        node = self.pick_leader()
        other = self.random.choice([n for n in self.cluster.nodes if n is not node])
        other.kill()
        node.clock.set(seconds)
        self.endure()
        other.start()

    def copy_nodes(self):
        expect_refusal(*map(start_copy, self.random.sample(self.cluster.nodes, 2)))
        self.endure()

    def round_of_faults(self):
        faults = [(self.kill_node,), (self.kill_gateway,), (self.damage_file,),
                  (self.move,), (self.partition, True, True),
                  (self.partition, True, False), (self.partition, False, True),
                  *((self.lose_zone, z) for z in ZONES),
                  *((self.sicken, f.__name__) for f in SickCluster.FAULTS),
                  (self.wrong_clock, self.random.choice((DAY, DAY, -DAY))),
                  (self.copy_nodes,)]
        return self.random.sample(faults, len(faults))

    def go(self):
        begin = time.time()
        points = sorted(self.random.uniform(begin, begin + SECONDS)
                        for _ in range(POINTS))
        while points or time.time() < begin + SECONDS:
            for fault, *arguments in self.round_of_faults():
                self.faults.append((time.time(), "%s%s" % (fault.__name__, arguments)))
                print("  ", timestamp(time.time()), self.faults[-1][1], flush=True)
                fault(*arguments)
                self.recover()
                print("      longest wait so far:", self.longest_waits()[0][0])
                while points and points[0] < time.time() - 1:
                    point = points.pop(0)
                    self.checksums[point] = self.checksums_at(point)
            self.check_archive()

    def go_briefly(self):
        self.kill_node()
        point = time.time()
        self.recover()
        self.check_archive()
        self.checksums[point] = self.checksums_at(point)

    def checksums_at(self, point):
        return self.cluster.query(
            CHECKSUMS + " as of system time %s", (timestamp(point),))

    # ---- checks ----

    def longest_waits(self, besides=()):
        """Of clients on the majority side: seconds, start and the last fault."""
        waits = sorted(
            (end - start, start) for c in self.clients for start, end in c.waits
            if not any(g == c.gateway and start < to and end > since
                       for g, since, to in self.outages)
            and not any(start < to and end > since for since, to in besides))
        return [(round(took, 2), timestamp(start),
                 [name for t, name in self.faults if t < start + took][-1:])
                for took, start in waits[:-9:-1]]

    def archive_reaches(self, moment):
        return self.cluster.query(
            "select from skaidb.backups where kind = 'archive' and as_of > %s",
            (timestamp(moment),))

    def check_archive(self):
        now = time.time()
        wait_for(lambda: self.archive_reaches(now), 60, "the archive catches up")
        equal([x for g in self.cluster.gateways for x in self.cluster.log_lines(g.log)
               if "event=gap" in x or "event=times_not_restorable" in x], [])

    def check_restores(self, archive):
        for point, checksums in self.checksums.items():
            with Restored(archive, "--until=" + timestamp(point), seconds=300) as r:
                equal(r.query(CHECKSUMS), checksums, timestamp(point))
                verify(r.query, self.clients, point)

    def print_logs(self, since, seconds):
        """The servers' logs are gone when check_waits fails."""
        begin = datetime.datetime.fromisoformat(since).timestamp()
        first, last = ("t=" + timestamp(t) for t in (begin - 1, begin + seconds + 1))
        print(*sorted(f"{line.rstrip()} process={p.name}"
                      for p in self.cluster.nodes + self.cluster.gateways
                      for line in self.cluster.log_lines(p.log)
                      if first <= line <= last), sep="\n")

    def check(self, archive):
        errors = {}
        for c in self.clients:
            for code, messages in c.errors.items():
                errors.setdefault(code, []).extend(messages)
        waits = self.longest_waits()
        print("   %d faults, %d commits, errors %s; longest waits:" % (
            len(self.faults), sum(len(c.acked) for c in self.clients),
            {code: len(x) for code, x in errors.items()}), *waits, sep="\n   ")
        took, since, _ = self.longest_waits(besides=self.sick_spells)[0]
        if took > WAIT_MAX:
            self.print_logs(since, took)
        if ORDERED:
            transfers = sum("event=transferred" in x for n in self.cluster.nodes
                            for x in self.cluster.log_lines(n.log))
            print("   %d transfers of shards" % transfers)
            check(transfers >= len(self.faults), "the shards have hardly moved")
        verify(self.cluster.query, self.clients, float("inf"))
        self.check_restores(archive)
        equal({k: x[0] for k, x in errors.items() if k not in REFUSED | UNKNOWN}, {})

    def check_waits(self):
        waits = self.longest_waits()
        check(waits[0][0] <= SICK_WAIT_MAX, "a client waited too long:", waits[0])
        waits = self.longest_waits(besides=self.sick_spells)
        check(waits[0][0] <= WAIT_MAX, "a client waited too long:", waits[0])


def survive(faults):
    seed = int(os.environ.get("SKAIDB_SEED") or (time.time() if LONG else 1))
    print("   seed", seed)
    with tempfile.TemporaryDirectory(prefix="skaidb-archive.") as archive:
        os.environ["SKAIDB_ARCHIVE"] = archive
        if ORDERED:
            os.environ.update(TINY_SHARDS)
        with SickCluster(zones=ZONES, nodes=6, gateways=3,
                         groups=1 if ORDERED else 16) as cluster:
            cluster.query(SCHEMA)
            if ORDERED:
                cluster.query("alter cluster set (local_index_nodes = 0)")
            run = Run(cluster, seed)
            for c in run.clients:
                c.start()
            try:
                run.recover()
                wait_for(lambda: run.archive_reaches(0), 60, "the archive has a base")
                faults(run)
            finally:
                for c in run.clients:
                    c.over = True
            wait_for(lambda: not any(c.is_alive() for c in run.clients), 60,
                     "the clients stop")
            del os.environ["SKAIDB_ARCHIVE"]  # not for the restored servers
            run.check(archive)
    return run


@claim
def a_cluster_in_three_zones_survives_every_fault():
    survive(Run.go).check_waits()


@claim
def the_time_of_a_kill_can_be_restored():
    survive(Run.go_briefly)


own_network()
main()
