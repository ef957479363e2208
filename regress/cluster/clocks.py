#!/usr/bin/python3
"""Wrong system clocks stop no client and expire nothing."""
import contextlib
import os
import time

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from restored import RestoredCluster
from wrong_clock import Clock

YEAR = 365 * 86400
os.environ["SKAIDB_STORAGE_SWEEP_INTERVAL"] = "1s"


class Aging(Cluster):
    """Has settable clocks, and data that would expire within a year."""

    def __init__(self, nodes):
        super().__init__(nodes, 1, groups=4)
        if nodes > 1:
            self.wait_voters(nodes)
        self.clocks = {p: Clock(p) for p in self.nodes + self.gateways}
        self.backups = os.path.join(self.dir, "backups")
        self.gateways[0].argv += [
            "--backup-to=" + self.backups, "--backup-schedule=@every 1s",
            "--backup-keep=1", "--backup-retention=1h"]
        self.restart(*self.clocks)
        self.query("create table heat (site int, ts timestamptz) "
                   "with (series_key = 'site', retention = '1 hour')")
        self.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
        self.samples = 0
        self.add_sample()
        cur = self.connect().cursor()
        cur.execute("begin; update works set n = 2; select skaidb.txn_id()")
        self.txn, = cur.fetchone()
        cur.execute("commit")
        self.await_backups()
        self.first_backups = self.whole_backups()

    def restart(self, *processes):
        for p in processes:
            p.kill()
        for p in processes:
            p.start()
        wait_for(self.works, 30, "the cluster serves after a restart")

    def add_sample(self):
        self.query("insert into heat values (1, to_timestamp(%s))", (time.time(),))
        self.samples += 1

    def whole_backups(self):
        return {folder for folder, _, files in os.walk(self.backups)
                if "MANIFEST" in files}

    def await_backups(self):
        """The first of two has then applied the retention."""
        old = self.whole_backups()
        wait_for(lambda: len(self.whole_backups() - old) >= 2, 60, "two more backups")

    def await_event(self, node, event):
        wait_for(lambda: any("area=clock event=" + event in x
                             for x in self.log_lines(node.name + ".log")), 10, event)

    def provoke_expiry(self):
        wait_for(self.works, 10, "the cluster serves")
        self.query("vacuum heat")
        self.await_backups()

    def verify(self):
        self.provoke_expiry()
        self.add_sample()
        equal(self.query("select count(*) from heat"), [(self.samples,)])
        equal(self.query("select wal_status <> 'lost' from pg_replication_slots"),
              [(True,)])
        equal(self.query("select skaidb.txn_status(%s)", (self.txn,)), [("committed",)])
        check(self.first_backups <= self.whole_backups(), "backups have expired")


@claim
def one_wrong_clock_does_no_harm_while_a_node_is_down():
    with Aging(3) as cluster:
        past = "select count(*) from heat as of system time '%s'" % cluster.query(
            "select now()")[0]
        leader = cluster.leader("select n from works where id = 1")
        next(n for n in cluster.nodes if n is not leader).kill()
        for process, error in ((leader, YEAR), (leader, -YEAR),
                               (cluster.gateways[0], YEAR)):
            cluster.clocks[process].set(error)
            cluster.verify()
            cluster.restart(process)
            cluster.verify()
            equal(cluster.query(past), [(1,)])
            cluster.clocks[process].set(0)
        cluster.await_event(leader, "ignored")
        cluster.await_event(leader, "followed")


@claim
def a_single_node_recovers_from_a_start_in_the_future():
    with Aging(1) as cluster:
        node, = cluster.nodes
        cluster.clocks[node].set(YEAR)
        cluster.await_event(node, "ignored")
        wait_for(lambda: "system clock ignored" in str(cluster.query("show cluster")),
                 10, "SHOW CLUSTER names the clock")
        cluster.verify()
        for _ in range(2):
            cluster.restart(node)
            cluster.provoke_expiry()
        cluster.clocks[node].set(0)
        cluster.restart(node)
        cluster.await_event(node, "slewing")
        cluster.verify()
        for moment, warned in ("'-1 ms'", False), ("now()", True):
            link = cluster.connect()
            with contextlib.suppress(psycopg2.Error):
                link.cursor().execute("select from works as of system time " + moment)
            equal("ahead of the gateway's clock" in str(link.notices), warned)
        # A gateway that sees no lead itself finds it in the catalog.
        cluster.clocks[cluster.gateways[0]].set(2 * YEAR)
        link = cluster.connect()
        with contextlib.suppress(psycopg2.Error):
            link.cursor().execute("select from works as of system time '2020-01-01'")
        check("were ahead of the nodes' clocks" in str(link.notices), link.notices)


@claim
def nothing_expires_if_all_nodes_start_in_the_future():
    with Aging(3) as cluster:
        for error in (YEAR, YEAR, 0):
            for node in cluster.nodes:
                node.kill()
                cluster.clocks[node].set(error)
            for node in cluster.nodes:
                node.start()
            cluster.wait_works()
            cluster.provoke_expiry()
        cluster.verify()


@claim
def nothing_expires_in_a_cluster_that_is_restored_in_the_future():
    with Aging(1) as cluster:
        node, = cluster.nodes
        cluster.query("backup to %s", (cluster.dir + "/before",))
        cluster.clocks[node].set(YEAR)
        cluster.restart(node)
        cluster.await_event(node, "recorded")
        cluster.query("backup to %s", (cluster.dir + "/after",))
        for backup in "/before", "/after":
            with RestoredCluster(cluster.dir + backup, 1) as copy:
                clock = Clock(copy.nodes[0])
                clock.set(YEAR)
                copy.start()
                copy.query("vacuum heat")
                copy.nodes[0].terminate()
                clock.set(0)
                copy.nodes[0].start()
                wait_for(lambda: "event=slewing" in open(copy.nodes[0].log).read(),
                         60, "the node has restarted")
                equal(copy.query("select count(*) from heat"), [(1,)], backup)


@claim
def traffic_does_not_keep_timestamps_ahead_of_the_clock():
    with Cluster(1, 1, groups=1) as cluster:
        node, = cluster.nodes
        clock = Clock(node)
        cluster.wait_works()
        node.kill()
        node.start()
        cluster.wait_works()
        cur = cluster.connect().cursor()

        def sees_own_write():
            cur.execute("update works set n = n + 1 returning n")
            written = cur.fetchall()
            cur.execute("select n from works as of system time now()")
            return cur.fetchall() == written

        clock.set(0.4)
        wait_for(lambda: not any(sees_own_write() for _ in range(100)), 30, "a lead")
        clock.set(0)
        wait_for(sees_own_write, 15, "AS OF now() shows the last write")


main()
