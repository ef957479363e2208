#!/usr/bin/python3
"""Probes of global indexes: which groups are asked, as the trace says, and what
they find while others write."""
import collections
import concurrent.futures
import re
import time

from lib import Cluster, main
from claims import check, claim, equal, wait_for

cluster = None


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=3, gateways=1)
        cluster.wait_works()
        for table, sharding in ("t", cluster.sharding), ("hashed", "hash"):
            cluster.query("create table %s (id int primary key, n int, x int) "
                          "with (sharding = '%s')" % (table, sharding))
            cluster.query("create global index on %s (n)" % table)
            cluster.query("insert into %s select i, 1000 + i, i from "
                          "generate_series(1, 100) i" % table)


def scanned(where, table="hashed"):
    """The requests to scan: (node, "slot 7" or "3 slots") each."""
    c = cluster.connect()
    c.cursor().execute("set skaidb.trace = on")
    c.cursor().execute("select id from %s where %s" % (table, where))
    c.close()
    return re.findall(r"(?i)trace: scan.* node (\d+) (slot \d+|\d+ slots)",
                      "".join(c.notices))


def asks_only_theirs(values):
    groups = collections.defaultdict(set)
    for v in values:
        asked = scanned("n = %d" % v)
        if len(asked) != 1 or not asked[0][1].startswith("slot"):
            return False
        groups[asked[0][0]].add(asked[0][1])
    want = [(node, "%d slots" % len(s) if len(s) > 1 else s.pop())
            for node, s in groups.items()]
    # In a snapshot, no second request checks whether entries were written.
    return sorted(scanned("n in %s" % (values,))) == sorted(want)


@claim
def one_value_scans_one_group():
    """An ordered table needs no probe for that: its scans read the entry rows."""
    for where in "n = 1001", "n = 5":
        wait_for(lambda: [s.split()[0] for _, s in scanned(where, "t")] == ["slot"],
                 20, "one group is asked")


@claim
def a_list_asks_the_groups_of_its_values_together():
    for values in (1001, 1002), (1003, 5), tuple(range(1010, 1018)):
        wait_for(lambda: asks_only_theirs(values), 20, "just these are asked")


@claim
def explain_says_what_is_a_probe():
    def plan(where, first=""):
        return str(cluster.query(first + "explain select * from hashed where " + where))

    check("Probe: 1 value" in plan("n = 1"), "=")
    check("Probe: 2 values" in plan("n in (1, 2, 2, null)"), "IN")
    check("Probe" not in plan("n > 1"), "a range")
    check("Probe" not in plan("n in (1, 2)", "set consistency one; "), "ONE")


@claim
def a_row_that_goes_between_listed_values_is_found_once():
    until = time.monotonic() + 5
    moves = []

    def move():
        cur = cluster.connect().cursor()
        while time.monotonic() < until:
            cur.execute("update t set n = n % 4 + 1 where id = 0")
            moves.append(cur.rowcount)

    cluster.query("insert into t values (0, 1)")
    cur = cluster.connect().cursor()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        mover = pool.submit(move)
        while not mover.done():
            for what, want in ("id", 0), ("count(*)", 1):
                cur.execute("select %s from t where n in (1, 2, 3, 4)" % what)
                equal(cur.fetchall(), [(want,)])
    mover.result()
    check(sum(moves) > 1, "the row did not move")


@claim
def a_change_locks_no_row_that_its_conditions_reject():
    cur = cluster.connect().cursor()
    cur.execute("begin")
    cur.execute("update t set x = 0 where n in (1050, 1051) and x = 50")
    cur.execute("update t set x = 0 where n = 1052 and x = 50")
    equal(cluster.query("select id from t where n in (1050, 1051, 1052) "
                        "order by id for update skip locked"), [(51,), (52,)])
    cur.execute("rollback")


@claim
def serializable_relies_on_values_that_nobody_had():
    cur = cluster.connect().cursor()
    cur.execute("begin isolation level serializable")
    cur.execute("select id from t where n in (500, 501)")
    cluster.query("insert into t values (501, 501)")
    cur.execute("insert into t values (600, 600)")
    try:
        cur.execute("commit")
    except cur.connection.Error as e:
        equal(e.pgcode, "40001")
    else:
        check(False, "it was committed")


@claim
def consistency_one_finds_old_rows_by_a_new_index():
    cur = cluster.connect().cursor()
    cur.execute("create table old (id int primary key, n int)")
    cur.execute("insert into old select i, -i from generate_series(1, 50) i")
    cur.execute("create unique index on old (n)")
    cur.execute("set consistency one")
    for i in range(1, 51):
        column, want = ("id", i) if i % 2 else ("count(*)", 1)
        cur.execute("select %s from old where n = %d" % (column, -i))
        equal(cur.fetchall(), [(want,)])

    def probes():
        cur.execute("explain analyze select id from old where n = -1")
        plan = str(cur.fetchall())
        return "Probe: 1 value" in plan and "Given Up" not in plan

    wait_for(lambda: all(probes() for _ in range(10)), 30, "idle replicas answer")


main(before)
