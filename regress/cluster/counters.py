#!/usr/bin/python3
"""The cumulative statistics across gateways, restarts and replaced nodes."""
import contextlib

import psycopg2
from lib import Cluster, main
from claims import check, claim, equal, wait_for

SCANS = "select idx_scan from pg_stat_user_indexes where indexrelname = 't_pkey'"
SINCE = "select stats_reset from pg_stat_database where datname = 'postgres'"


@contextlib.contextmanager
def cluster(nodes=3):
    with Cluster(nodes, 2, groups=1) as c:
        c.wait_voters(nodes)
        c.query("create table t (id int primary key); insert into t values (1)")
        yield c


def look_up(c, times, gateway=0):
    c.query("select from t where id = 1;" * times, gateway=gateway)


def scans(c):
    return c.query(SCANS)[0][0]


def restart(c, node):
    node.start()
    wait_for(lambda: all(m[1] == "up" for m in c.members().values()), 60, "all are up")


@claim
def gateways_add_up_also_after_one_has_stopped():
    with cluster(1) as c:
        look_up(c, 2, 0)
        look_up(c, 3, 1)
        equal(scans(c), 5)
        since = c.query(SINCE)
        look_up(c, 4, 1)
        c.gateways[1].terminate()
        c.stop()
        c.start()
        equal(scans(c), 9)
        equal(c.query(SINCE), since)
        look_up(c, 1, 1)
        c.query("select pg_stat_reset()")
        equal(scans(c), 0)
        check(c.query(SINCE) > since, "stats_reset has not moved")


@claim
def a_node_that_was_down_loses_no_count_and_undoes_no_reset():
    with cluster() as c:
        equal(scans(c), 0)
        c.nodes[0].terminate()
        look_up(c, 5)
        equal(scans(c), 5)
        restart(c, c.nodes[0])
        c.gateways[0].terminate()  # it would avoid the node for a while
        c.gateways[0].start()
        wait_for(lambda: not c.refusal("select"), 60, "the gateway serves")
        look_up(c, 2)
        equal(scans(c), 7)
        c.nodes[0].terminate()
        c.query("select pg_stat_reset_single_table_counters('t_pkey'::regclass)")
        restart(c, c.nodes[0])
        equal(scans(c), 0)


@claim
def the_first_requests_after_an_outage_reach_the_nodes():
    with cluster() as c:
        for sql in "select pg_stat_reset()", "table skaidb.backups":
            cursor = c.connect().cursor()
            cursor.execute(sql)
            for node in c.nodes:
                node.kill()
            with contextlib.suppress(psycopg2.errors.CannotConnectNow):
                cursor.execute(sql)
                check(False, sql, "needs no node")
            c.gateways[0].pause()  # so that it does not reconnect by itself
            for node in c.nodes:
                node.start()
            wait_for(lambda: c.works(1), 60, "the other gateway serves")
            c.gateways[0].resume()
            cursor.execute(sql)


@claim
def counts_outlive_all_nodes_that_took_them():
    with cluster(1) as c:
        look_up(c, 3)
        since = c.query(SINCE)
        node = c.new_node(2, "--join=" + c.nodes[0].option("listen"))
        c.nodes.append(node)
        node.start()
        wait_for(lambda: c.members().get(2, "--")[1] == "up", 60, "the node joins")
        c.query("select xact_commit from pg_stat_database")
        c.query("alter cluster remove node '1'")
        wait_for(lambda: list(c.members()) == [2], 120, "the first node is removed")
        equal((scans(c), c.query(SINCE)), (3, since))


main()
