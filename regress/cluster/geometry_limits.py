#!/usr/bin/python3
"""A costly call of GEOS ends, stalls and exhausts no server."""
import select
import time

import psycopg2
import psycopg2.extensions

from lib import Cluster, main
from claims import CannotRun, check, claim, equal, wait_for

# The buffer of this self-crossing line takes GEOS many seconds, and over 128 MB.
TANGLE = """(select ST_MakeLine(ST_Point(1000 * sin(i * 1.1), 1000 * sin(i * 1.7))
    order by i) from generate_series(1, 900) i)"""
AT_GATEWAY = f"select ST_NPoints(ST_Buffer({TANGLE}, 0.001))"
AT_NODES = "select count(*) from {} ST_NPoints(ST_Buffer(g, 0.001)) > 0"
QUICK = "select ST_NPoints(ST_Buffer(ST_Point(0, 0), 1, 2))"
COSTLY = (AT_GATEWAY, AT_NODES.format("spread where"),
          AT_NODES.format("single where k = 1 and"),
          "update spread set g = ST_Buffer(g, 0.001) where k = 1")
CALLS_MAX = 32

cluster = None
cursors = []  # A connection holds its running cursor only weakly.


def before():
    global cluster
    if cluster:
        return
    cluster = Cluster(nodes=3, gateways=1, groups=4, sharding="hash")
    cluster.query(f"""create extension postgis;
        create table spread (k int primary key, g geometry);
        create table single (k int, i int, g geometry, primary key (k, i))
            with (distribute_by = (k));
        insert into spread select k, {TANGLE} from generate_series(1, 8) k;
        insert into single values (1, 1, {TANGLE})""")


def start(sql):
    connection = psycopg2.connect(cluster.connect().dsn, async_=True)
    finish(connection)
    cursors.append(connection.cursor())
    cursors[-1].execute(sql)
    return connection


def finish(connection):
    """Returns the SQLSTATE of the running statement, or None."""
    try:
        while connection.poll() != psycopg2.extensions.POLL_OK:
            select.select([connection], [], [], 0.01)
    except psycopg2.Error as e:
        return e.pgcode
    return None


def computing(servers):
    return sum(list(s.children().values()).count("R") for s in servers)


def all_is_quiet():
    servers = cluster.nodes + cluster.gateways
    wait_for(lambda: not computing(servers), 10, "no sandbox computes")
    check(all(s.alive() for s in servers))
    equal(cluster.query(QUICK), [(9,)])
    cluster.quiet_logs()


@claim
def a_cancel_ends_the_call_within_a_second():
    for sql in COSTLY:
        running = start(sql)
        wait_for(lambda: computing(cluster.gateways), 20, "the gateway's sandbox runs")
        begun = time.monotonic()
        running.cancel()
        equal(finish(running), "57014", sql)
        check(time.monotonic() - begun < 1, sql)
        all_is_quiet()


@claim
def a_cancelled_index_build_delays_no_other():
    # The row takes about a minute, since no vertex is much farther than the others.
    ring = """(select ST_MakeLine(ST_Point({0} * cos(i), {0} * sin(i)) order by i)
        from generate_series(1, 60000) i)"""
    cluster.query("create table rings as "
                  f"select {ring.format(1)} a, {ring.format(50)} b")
    # A lagging follower would index the row while it applies the log instead.
    cluster.rows("rings", "all")
    running = start("create index on rings (ST_MaxDistance(a, b))")
    wait_for(lambda: all(computing([n]) for n in cluster.nodes), 20,
             "the replicas compute")
    running.cancel()
    equal(finish(running), "57014")
    all_is_quiet()
    cluster.query("create index on rings using gist (a)")
    cluster.query("drop table rings")


@claim
def other_sessions_are_served_meanwhile():
    # There are more of them than the gateway has threads.
    others = [cluster.connect().cursor() for _ in range(20)]
    running = start(AT_GATEWAY)
    wait_for(lambda: computing(cluster.gateways), 20, "the sandbox runs")
    for cursor in others:
        cursor.execute(QUICK + " from single where k = 1")
    check(running.poll() != psycopg2.extensions.POLL_OK, "the costly call has ended")
    running.cancel()
    equal(finish(running), "57014")
    all_is_quiet()


@claim
def the_memory_of_the_library_is_bounded():
    if cluster.gateways[0].is_sanitized():
        raise CannotRun("under the sanitizers a child has no bound on its memory")
    servers = cluster.nodes + cluster.gateways
    for server in servers:
        server.reset_peak()
    sizes = [s.status_kb("VmHWM") for s in servers]
    equal(cluster.refusal("select ST_FrechetDistance(g, g, 0.05) from spread").pgcode,
          "53200")
    equal(cluster.refusal("select count(*) from spread "
                          "where ST_FrechetDistance(g, g, 0.05) = 0").pgcode, "53200")
    cluster.query("alter system set session_memory_max = '64MB'")
    wait_for(lambda: cluster.query("show session_memory_max") == [("64MB",)], 10,
             "the setting applies")
    equal(cluster.refusal(AT_GATEWAY).pgcode, "53200")
    cluster.query("alter system reset session_memory_max")
    for server, size in zip(servers, sizes):
        check(server.status_kb("VmHWM") < size + 64000, "the server has grown")
    all_is_quiet()


@claim
def the_number_of_children_is_bounded():
    slow = "select ST_HausdorffDistance(g, g, 0.0001) from single"
    gateway = cluster.gateways[0]
    running = [start(slow) for _ in range(CALLS_MAX + 6)]
    wait_for(lambda: len(gateway.children()) >= CALLS_MAX, 60, "the children start")
    for connection in reversed(running):
        check(len(gateway.children()) <= CALLS_MAX)
        connection.cancel()
        equal(finish(connection), "57014")
    all_is_quiet()


@claim
def nodes_decide_frequent_predicates_without_a_sandbox():
    with Cluster(nodes=3, gateways=1, groups=4, sharding="hash") as fresh:
        fresh.query("""create extension postgis;
            create table p (k int primary key, g geometry, line geometry);
            insert into p select k, ST_Point(k, k), ST_MakeLine(ST_Point(k, k),
                ST_Point(k + 1, k)) from generate_series(1, 300) k""")
        count = "select count(*) from p where {}('POLYGON((0 0,0 200,200 0,0 0))', {})"
        for function, column, n in (("ST_Contains", "g", 99), ("ST_Covers", "g", 100),
                                    ("ST_Intersects", "line", 100)):
            equal(fresh.query(count.format(function, column)), [(n,)])
        check(not any(s.children() for s in fresh.nodes + fresh.gateways))
        equal(fresh.query(count.format("ST_Contains", "line")), [(99,)])
        check(any(s.children() for s in fresh.nodes + fresh.gateways))


main(before)
