#!/usr/bin/python3
"""Transactions as an operator sees them: what is under way is there, what is
over is gone, and the counters say the same."""
import http.client
import threading

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from sessions import Later

import psycopg2

GATEWAYS, NODES = 2, 3
FKREF = "__fkref__child__child_parent_id_fkey"
cluster = http_port = None


def before():
    global cluster, http_port
    if cluster is None:
        http_port = free_ports()
        cluster = Cluster(nodes=NODES, gateways=GATEWAYS, groups=256,
                          options=("--http-port", str(http_port)))
        cluster.wait_works()
        cluster.query("create table parent (id int primary key, "
                      "code text unique)")
        cluster.query("create table child (id int primary key, parent_id int "
                      "references parent (id) on delete cascade, pad text)")
        cluster.query("insert into parent select i, 'c' || i from "
                      "generate_series(1, 100) i")
    cluster.wait_works()


def metric(name, at):
    """Its value at these programs, gateways first, added up."""
    total = 0
    for i in at:
        c = http.client.HTTPConnection("127.0.0.1", http_port + i, timeout=10)
        c.request("GET", "/metrics")
        lines = c.getresponse().read().decode().splitlines()
        c.close()
        total += sum(float(x.rsplit(" ", 1)[1]) for x in lines
                     if x.startswith(name + " "))
    return total


def of_nodes(name):
    return metric("skaidb_node_" + name, range(GATEWAYS, GATEWAYS + NODES))


def nothing_is_left():
    return (cluster.query("select * from skaidb.transactions") == [] and
            cluster.query("select * from " + FKREF) == [] and
            all(of_nodes(m) == 0 for m in (
                "prepared_parts", "row_locks", "transactions_unsettled")))


def churn(number):
    """Rows of many slots, values that go from one row to another, children
    whose parents go."""
    c = cluster.connect(number % GATEWAYS)
    cur = c.cursor()
    for i in range(15):
        at = 1000 * (number + 1) + 10 * i
        cur.execute("insert into parent select i, 'c' || i from "
                    "generate_series(%s, %s) i", (at, at + 9))
        cur.execute("begin")
        cur.execute("insert into child select i, i from "
                    "generate_series(%s, %s) i", (at, at + 9))
        cur.execute("update parent set code = 'd' || id where id = %s", (at,))
        cur.execute("rollback" if i % 5 == 0 else "commit")
        cur.execute("update parent set code = 'c' || %s where id = %s",
                    (at, at + 1)) if i % 5 else None
        cur.execute("delete from parent where id between %s and %s",
                    (at, at + 4))
    c.close()


@claim
def nothing_remains_when_all_is_done():
    threads = [threading.Thread(target=churn, args=(n,)) for n in range(4)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    equal(cluster.query("select count(*) from child"), [(4 * 12 * 5,)])
    wait_for(nothing_is_left, 60, "no transaction and no lock is left")
    # The logs and the counters tell of the same transactions.
    logged = dict(cluster.query(
        "select state, count(*) from __txnlog__ group by state"))
    equal(logged.get("settled"), of_nodes("transactions_committed_total"))
    equal(logged.get("aborted", 0), of_nodes("transactions_aborted_total"))
    check("prepared" not in logged and "committed" not in logged, logged)


@claim
def a_large_statement_is_few_rounds():
    """Its rows lie in all groups. What these are asked and told goes to each node
    at once, and is flushed at once."""
    def cost():
        everybody = range(GATEWAYS + NODES)
        return (of_nodes("batches_total"), of_nodes("batched_requests_total"),
                metric("skaidb_net_writes_total", everybody) -
                2 * of_nodes("heartbeats_total"),
                of_nodes("flushes_total"))
    # Only hashing gives a node dozens of groups of one table.
    cluster.query("create table many (id int primary key) with (sharding = 'hash')")
    cluster.query("select count(*) from many")  # all groups have a leader
    was = cost()
    cluster.query("insert into many select g from generate_series(1, 10000) g")
    frames, asked, writes, flushes = (x - y for x, y in zip(cost(), was))
    check(asked > 100 and asked > 10 * frames, asked, "groups in",
          frames, "frames")
    check(writes < 200, writes, "writes")
    check(flushes < 100, flushes, "flushes")
    cluster.query("drop table many")


@claim
def parents_that_go_together_are_few_searches():
    def requests():
        return of_nodes("requests_total") - of_nodes("heartbeats_total")
    cluster.query("insert into parent select g, 'p' || g "
                  "from generate_series(5001, 6000) g")
    cluster.query("insert into child select g, g "
                  "from generate_series(5001, 5500) g")
    wait_for(nothing_is_left, 60, "all is written")
    was = requests()
    cluster.query("delete from parent where id between 5001 and 6000")
    check(requests() - was < 1500, requests() - was, "requests")
    equal(cluster.query("select count(*) from child where id > 5000 "
                        "and id <= 6000"), [(0,)])


@claim
def hidden_views_are_hidden():
    equal(sorted(r[0] for r in cluster.query("show tables")),
          ["child", "parent", "works"])


def large(errors):
    """Through the gateway that is about to die."""
    try:
        cluster.query("insert into child select i, i %% 100 + 1, "
                      "repeat('x', 1000) from generate_series(%s, %s) i",
                      (10**6, 10**6 + 25000), gateway=1)
    except psycopg2.Error as e:
        errors.append(e)


def prepared():
    return cluster.query("select name, groups, keys, bytes from "
                         "skaidb.transactions where state = 'prepared' and "
                         "bytes > 1000000")


def changed_soon(sql):
    try:
        return cluster.query(sql, options="-c statement_timeout=1s") == 1
    except psycopg2.OperationalError:
        return False


def parent_goes():
    """Not while a child may still come: until then the statement waits."""
    try:
        return cluster.query("delete from parent where id = 7") == 1
    except psycopg2.OperationalError:
        return False


@claim
def what_a_dead_gateway_left_is_seen_until_it_is_given_up():
    errors = []
    stale = metric("skaidb_cluster_fk_guard_stale_resets_total", [0])
    waits = metric("skaidb_cluster_fk_guard_waits_total", [0])
    rows = cluster.query("select count(*) from child")
    writer = threading.Thread(target=large, args=(errors,))
    writer.start()
    wait_for(prepared, 60, "a large transaction is seen")
    cluster.gateways[1].kill()
    writer.join()
    check(errors, "the statement succeeded before its gateway was killed")
    name, groups, keys, size = prepared()[0]
    check(groups > 1 and keys > 1000, name, groups, keys, size)
    wait_for(lambda: of_nodes("prepared_parts") > 0, 5, "parts are counted")
    shared = cluster.query("select sum(shared) from " + FKREF)
    check(shared[0][0] and shared[0][0] > 0, "no parent is locked")
    check(not changed_soon("update parent set code = 'x' where id = 8"),
          "a parent of what may still come was changed")
    wait_for(parent_goes, 120, "a parent of what did not come can go")
    wait_for(nothing_is_left, 120, "it is given up, and nothing is left")
    equal(cluster.query("select state from __txnlog__ where name = %s",
                        (name,)), [("aborted",)])
    equal(cluster.query("select count(*) from child"), rows)
    check(of_nodes("transactions_orphaned_total") > 0, "nobody counted it")
    # The gateway sums up what the nodes say.
    wait_for(lambda: metric("skaidb_cluster_fk_guard_stale_resets_total",
                            [0]) > stale, 20, "stale locks are counted")
    wait_for(lambda: metric("skaidb_cluster_fk_guard_waits_total",
                            [0]) > waits, 20, "waits are counted")
    cluster.gateways[1].start()


@claim
def duplicates_can_be_changed_while_a_unique_index_is_built():
    cluster.query("create table twins (id int primary key, u int, n int)")
    cluster.query("insert into twins values (0, 0, 0), (1, 5, 0), (2, 5, 0)")
    holder, c = cluster.connect(), cluster.connect()
    # A write of another row delays the build, but not the update.
    holder.cursor().execute("begin; update twins set n = n where id = 0")
    build = Later(cluster.connect(1, options="-c skaidb.ddl_wait=0"),
                  "create unique index twin on twins (u)")
    cur = c.cursor()

    def begun():
        cur.execute("show indexes")
        return "twin" in [row[0] for row in cur.fetchall()]
    wait_for(begun, 10, "the index is being built")
    cur.execute("set statement_timeout = '5s'")
    cur.execute("begin atomic")
    try:
        cur.execute("update twins set n = 1 where id > 0")
        equal(cur.rowcount, 2)
    finally:
        c.close()
        holder.close()
    equal(build.end().pgcode, "23505")


main(before)
