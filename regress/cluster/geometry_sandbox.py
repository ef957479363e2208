#!/usr/bin/python3
"""Calls of GEOS and PROJ share round trips to the sandbox, and never run without it."""
import resource
import time

import psycopg2

from lib import Cluster, main
from claims import CannotRun, check, claim, equal, wait_for

# The buffer of this self-crossing line takes GEOS many seconds.
TANGLE = """(select ST_MakeLine(ST_Point(1000 * sin(i * 1.1), 1000 * sin(i * 1.7))
    order by i) from generate_series(1, 900) i)"""
POINTS = 4000

cluster = None


def before():
    global cluster
    if cluster:
        return
    cluster = Cluster(nodes=3, gateways=1, groups=4, sharding="hash")
    cluster.query(f"""create extension postgis;
        create table points (k int primary key, g geometry);
        create table copies (k int primary key, g geometry);
        insert into points select k, ST_Point(k / 1e4, 52, 4326)
            from generate_series(1, {POINTS}) k""")


def state_of(cursor, sql):
    try:
        cursor.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return None


@claim
def without_a_child_no_server_runs_a_library():
    calls = ("select ST_Buffer(ST_Point(0, 0), 1)",
             "select ST_Transform(ST_Point(0, 52, 4326), 27700)",
             "select ST_Transform(g, 27700) from p",
             "select count(*) from p where ST_NPoints(ST_Buffer(g, 1)) > 0",
             "update p set g = ST_PointOnSurface(g)")
    with Cluster(nodes=3, gateways=1, groups=4, sharding="hash") as fresh:
        servers = fresh.nodes + fresh.gateways
        cursor = fresh.connect().cursor()
        cursor.execute("""create extension postgis;
            create table p (k int primary key, g geometry)""")
        cursor.execute("""insert into p select k, ST_Point(0, 52, 4326)
            from generate_series(1, 100) k""")
        cursor.execute("select count(*) from p, spatial_ref_sys where srid = 27700")
        # A child needs a pair of sockets.
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        usual = [resource.prlimit(s.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
                 for s in servers]
        states = [state_of(cursor, sql) for sql in calls]
        # A node may still be working on a failed query, and then starts a child.
        children = {s.name: s.children() for s in servers if s.children()}
        for server, limit in zip(servers, usual):
            resource.prlimit(server.pid, resource.RLIMIT_NOFILE, limit)
        equal(states, ["53200"] * len(calls))
        equal(children, {})
        equal([state_of(cursor, sql) for sql in calls], [None] * len(calls))


def switches(server):
    """A child loses the processor about once for each round trip."""
    count = 0
    for pid in server.children():
        with open(f"/proc/{pid}/status") as status:
            count += sum(int(x.split()[1]) for x in status if "ctxt_switches" in x)
    return count


@claim
def cheap_calls_share_round_trips():
    moved = "ST_Transform(g, 27700)"
    gateway = cluster.gateways[0]
    if gateway.is_sanitized():
        raise CannotRun("under the sanitizers a dry run can cost more than it saves")
    for sql in (f"select sum(ST_X({moved})) from points",
                f"select k, {moved} from points",
                f"select k from points where ST_X({moved}) > 0",
                f"select ST_IsSimple(ST_PointOnSurface({moved})) from points",
                f"select case when k > 9 then {moved} end, random() from points",
                "select ST_Transform(g, (select max(k) * 0 + 27700 from points)) "
                "from points",
                f"insert into copies select k, {moved} from points",
                "update copies set g = ST_Transform(g, 4326)"):
        cluster.query(f"select {moved} from points where k = 1")
        count = switches(gateway)
        cluster.query(sql)
        count = switches(gateway) - count
        check(count < POINTS / 5, sql, "took", count, "round trips")


@claim
def a_batch_gives_up_a_costly_call():
    # The buffer of row 9 takes many seconds, and the filter ends before it.
    rows = f"""(select i, case when i = 9 then {TANGLE} else ST_Point(i, i) end g
        from generate_series(1, 40) i offset 0) r"""
    begun = time.monotonic()
    equal(cluster.query(f"""select i from {rows}
        where ST_X(ST_Centroid(ST_Buffer(g, 0.001))) > 7.5 limit 1"""), [(8,)])
    check(time.monotonic() - begun < 5, "the statement has waited for row 9")
    cursor = cluster.connect().cursor()
    cursor.execute("set statement_timeout = 100")
    equal(state_of(cursor, f"select ST_Buffer(g, 0.001) from {rows}"), "57014")
    wait_for(lambda: "R" not in cluster.gateways[0].children().values(), 10,
             "no sandbox computes")
    cluster.quiet_logs()


main(before)
