#!/usr/bin/python3
"""A built-in function crashes, at each place where nodes evaluate expressions.
The claims need skaidb_fault() (expr/scalar/fault.c), which releases lack."""
import contextlib
import os
import re
import signal
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock
from urllib.request import urlopen

from lib import Cluster, free_ports, long_claim, main
from claims import check, claim, equal, wait_for
from fault_function import with_faults
from restored import Restored

import psycopg2

TABLES = """create table t (k int primary key, bad int, v int);
    create index on t (v);
    insert into t select g, (g = 7)::int, g % 3 from generate_series(1, 40) g;
    create table u (k int primary key, w int);
    insert into u select g, 0 from generate_series(1, 40) g;
    create table s (site text, ts timestamptz, bad int) with (series_key = 'site')"""
SCANS = ("select k from t where {f} = 1",
         "select k from t where v = 1 and {f} = 1",
         "select sum({f}) from t",
         "select count(*) from t group by {f}",
         "select k from t order by {f} limit 1",
         "select sum({f} + w) from t join u using (k)",
         "select site from s where {f} = 1",
         "select max({f}) from s group by site")
STEP = ("set skaidb.repartition = always; select count(*) from t "
        "join u on t.v = u.w and {f} + w = 1")
REWRITE = "alter table t alter v type bigint using {f}"
CHANGE = "update t set v = {f} where k = 7"
INDEXES = ("create index i on t ({f})",
           "create unique index i on t (k, {f})",
           "create index i on t (v) where {f} = 0",
           "create index i on t using gin ((array[{f}]))")
LOOKUP = "select count(*) from t where {f} = 1"


def having(sql, fault):
    return sql.format(f="skaidb_fault('%s', bad)" % fault)


@contextlib.contextmanager
def loaded(nodes=3, groups=4, options=(), sharding=None):
    """With one group, a request goes to one node, which the cluster can lose."""
    with mock.patch.dict(os.environ, SKAIDB_STORAGE_REQUEST_MEMORY_MAX="64MB"), \
            Cluster(nodes, 1, groups=groups, options=options,
                    sharding=sharding) as cluster:
        if groups == 1:
            cluster.wait_voters(nodes)
        cluster.query(TABLES)
        cluster.query("insert into s values ('a', now(), 1)")
        yield cluster
        cluster.revive()


def fails(cluster, sql, code="XX000"):
    error = cluster.refusal(sql)
    equal(error and error.pgcode, code, "%s: %s" % (sql, error))


def logged(cluster, *words):
    return sum(all(w in line for w in words) for log in Path(cluster.dir).glob("*.log")
               for line in cluster.log_lines(log.name))


def named(cluster, event, name):
    """Whether a node exports the series from which an alert takes the name."""
    series = r'%s_timestamp_seconds{database="\w+",schema="public",name="%s"} [1-9]'
    for node in cluster.nodes:
        with urlopen("http://%s/metrics" % node.option("http-listen")) as page:
            if re.search(series % (event, name), page.read().decode()):
                return True
    return False


def restart(cluster, nodes):
    for node in nodes:
        if node.alive():
            node.terminate()
    before = logged(cluster, "event=serving")
    for node in nodes:
        node.start()
    wait_for(lambda: logged(cluster, "event=serving") >= before + len(nodes), 60,
             "the nodes serve")
    cluster.wait_works()


@claim
@with_faults
def a_crash_ends_only_its_statement():
    with loaded(options=("--http-port", str(free_ports()))) as cluster:
        for fault in "segv", "abort", "recurse", "segv":
            fails(cluster, "select skaidb_fault('%s', 1)" % fault)
            fails(cluster, having(CHANGE, fault))
        for fault in "node assert", "node segv":
            for sql in SCANS:
                fails(cluster, having(sql, fault))
        # The function is suspected now, which fails no harmless statement.
        equal(cluster.query(having("select sum({f} + v) from t where k <> 7", "kill")),
              [(39,)])
        check(logged(cluster, "event=crash_caught"))
        check(logged(cluster, "event=request_crashed", 'name="t"'))
        for sql in INDEXES:
            fails(cluster, having(sql, "kill"))
        for fault in "overrun", "assert":
            fails(cluster, having(INDEXES[0], fault))
        fails(cluster, having(INDEXES[0], "allocate"), "53200")
        check(logged(cluster, "event=fault", 'name="i"'))
        check(named(cluster, "request_crash", "t"))
        check(named(cluster, "index_fault", "i"))
        cluster.query("drop table t")


@claim
@with_faults
def a_fatal_request_ends_one_node_and_no_gateway():
    with loaded(groups=1) as cluster:
        for i, sql in enumerate((CHANGE,) + SCANS):
            for _ in range(2):
                fails(cluster, having(sql, ("kill", "overrun")[i % 2]))
                equal(sum(n.alive() for n in cluster.nodes), 2, sql)
            equal(cluster.query("select sum(v) from t"), [(40,)])
            # The nodes forget what they suspect.
            restart(cluster, cluster.nodes)


@claim
@with_faults
def a_fatal_scan_of_all_leaders_ends_no_node():
    with loaded(sharding="hash") as cluster:
        cluster.query("update t set bad = 1")
        for i, sql in enumerate(SCANS + (STEP, REWRITE)):
            fails(cluster, having(sql, ("node kill", "node overrun")[i % 2]))
            check(all(n.alive() for n in cluster.nodes), "a node has ended:", sql)
            equal(cluster.query("select sum(v) from t"), [(40,)])
            # The nodes forget what they suspect.
            restart(cluster, cluster.nodes)


@claim
@with_faults
def a_fatal_scan_of_several_groups_with_one_leader_ends_no_node():
    def has_one_leader():
        return len({cluster.leader("select * from t where k = %d" % k)
                    for k in range(1, 41)}) == 1

    with loaded(sharding="hash", options=("--zones", "a,b,c")) as cluster:
        cluster.query("alter table t set (leader_zone = 'b')")
        wait_for(has_one_leader, 120, "one node leads all groups")
        fails(cluster, having(SCANS[0], "node kill"))
        check(all(n.alive() for n in cluster.nodes), "a node has ended")


@claim
@with_faults
def a_fatal_scan_that_follows_new_leaders_ends_no_node():
    """After a restart, the gateway finds each group's leader separately."""
    with loaded(groups=2, sharding="hash") as cluster:
        cluster.query("update t set bad = 1")
        c = cluster.connect().cursor()
        for attempt in range(10):
            c.execute("select sum(v) from t")
            restart(cluster, cluster.nodes)
            try:
                c.execute(having(SCANS[2], "node kill"))
            except psycopg2.InternalError:
                pass
            else:
                check(False, "the scan succeeded")
            check(all(n.alive() for n in cluster.nodes), "a node has ended", attempt)


@claim
@with_faults
def a_slow_call_in_the_sandbox_is_left_to_the_gateway():
    with loaded(sharding="hash") as cluster:
        cluster.query("update t set bad = 3600000 * bad")
        equal(cluster.query(having(SCANS[2], "node stall")), [(3600000,)])
        fails(cluster, having("set statement_timeout = '2s';" + SCANS[0], "spin"),
              "57014")


@claim
@with_faults
def an_innocent_request_survives_its_node():
    with loaded(groups=1) as cluster, ThreadPoolExecutor() as pool:
        for sql in ("select sum(skaidb_fault('node stall', 600 * bad)) - 598 from t",
                    "update t set v = v + skaidb_fault('node stall', 600 * bad) - 599 "
                    "where k = 7 returning v"):
            leader = cluster.leader("select * from t where k = 7")
            stat = Path("/proc/%d/stat" % leader.pid)
            ticks = int(stat.read_text().split()[13])
            answer = pool.submit(cluster.query, sql)
            wait_for(lambda: int(stat.read_text().split()[13]) > ticks + 5, 30,
                     "the leader computes")
            leader.kill()
            equal(answer.result(), [(2,)])
            restart(cluster, [leader])
        equal(logged(cluster, "crashed"), 0)


def poison_indexes(cluster):
    cluster.query("update t set bad = 0")
    for i, sql in enumerate(INDEXES):
        cluster.query(having(sql, "node kill").replace(" i ", " i%d " % i))
    cluster.query("insert into t select g, 1, 0 from generate_series(41, 60) g")
    fails(cluster, having(LOOKUP, "node kill"), "55000")


@claim
@with_faults
def no_log_entry_resync_or_repair_ends_a_replica():
    with loaded() as cluster:
        poison_indexes(cluster)
        cluster.query("repair cluster")
        restart(cluster, cluster.nodes)
        witness = cluster.new_node(4, "--witness",
                                   "--join=" + cluster.nodes[0].option("listen"))
        cluster.nodes.append(witness)
        witness.start()
        wait_for(lambda: "event=fault" in Path(witness.log).read_text(), 60,
                 "the witness meets the rows")
        equal(cluster.query("delete from t where bad = 1"), 20)
        cluster.query("reindex table t")
        equal(cluster.query(having(LOOKUP, "node kill")), [(0,)])


@claim
@with_faults
def the_embedded_server_and_a_restore_survive_an_index():
    with loaded(nodes=0) as cluster:
        fails(cluster, having(INDEXES[0], "kill"))
        poison_indexes(cluster)
        cluster.stop()
        cluster.start()
        cluster.query("backup to %s", (cluster.dir + "/backup",))
        with Restored(cluster.dir + "/backup") as restored:
            equal(restored.query("select count(*) from t"), [(60,)])


@claim
@with_faults
def a_fault_at_some_replicas_gives_no_wrong_answer():
    lookup = having(LOOKUP, "node assert")
    with tempfile.TemporaryDirectory() as switches, loaded(groups=1) as cluster:
        for node in cluster.nodes:
            Path(switches, node.name).touch()
            node.prefix = ["env", "SKAIDB_NO_FAULTS=%s/%s" % (switches, node.name)]
        restart(cluster, cluster.nodes)
        cluster.query(having(INDEXES[0], "node assert"))
        for pid in cluster.nodes[0].children():
            os.kill(pid, signal.SIGKILL)
        cluster.query("insert into t values (41, 1)")
        cluster.rows("t", "all")
        equal(logged(cluster, "event=fault"), 0, "after the loss of a sandbox")
        # Only the old row fails, so its entry stays.
        switch = Path(switches, cluster.leader("select * from t where k = 7").name)
        switch.unlink()
        cluster.query("delete from t where k = 7")
        fails(cluster, lookup, "55000")
        switch.touch()
        cluster.query("repair cluster")
        equal(cluster.query(lookup), [(1,)])


def run_beside_writer(cluster, pool, sql, stall_seconds):
    """A writer of another table in the same group does not wait for the stall."""
    cursor = cluster.connect().cursor()
    slow, waits = pool.submit(cluster.query, sql), []

    def write():
        begun = time.monotonic()
        cursor.execute("update u set w = w + 1 where k = 1")
        waits.append(time.monotonic() - begun)
        return slow.done()

    wait_for(write, 120, "the statement ends")
    slow.result()
    check(max(waits) < 0.8 * stall_seconds, "a write waited", max(waits), "s for", sql)
    return waits


@claim
@with_faults
def a_slow_index_expression_delays_no_other_work():
    with mock.patch.dict(os.environ, SKAIDB_LOG_LEVEL="trace"), \
            loaded(groups=1) as cluster, ThreadPoolExecutor() as pool:
        cluster.query("update t set bad = 3000 * bad")
        elections = logged(cluster, "event=elected")
        check(elections)
        for sql in (having(INDEXES[0], "node stall"), "insert into t values (41, 3000)",
                    "delete from t where k = 7"):
            run_beside_writer(cluster, pool, sql, 3)
        # A reader that waits for the followers does not delay their acknowledgements.
        waits = run_beside_writer(
            cluster, pool, "set skaidb.consistency = 'all'; table t", 3)
        check(sorted(waits)[len(waits) // 2] < 0.5, waits)
        equal(logged(cluster, "event=elected"), elections)


@claim
@with_faults
def a_costly_value_in_many_parts_delays_no_other_writer():
    with loaded(nodes=1, groups=1) as cluster, ThreadPoolExecutor() as pool:
        cluster.query("""create table long (k int primary key, s text);
            create index on long (skaidb_fault('node stall', length(s) / 2000))""")
        run_beside_writer(cluster, pool, """begin; insert into long select 1,
            string_agg(md5(g::text), '') from generate_series(1, 187500) g;
            commit; select k from long""", 3)
        restart(cluster, cluster.nodes)
        run_beside_writer(cluster, pool, "delete from long", 3)


@claim
@with_faults
def a_row_over_the_limit_is_indexed_or_refused():
    with loaded() as cluster:
        cluster.query("update t set bad = 0")
        cluster.rows("t", "all")
        cluster.query(having(INDEXES[0], "node allocate"))
        for sql in ("insert into t values (41, 1)", "update t set bad = 1 where k = 7",
                    "update t set bad = (k = 8)::int",
                    "update t set bad = (k = 9)::int",
                    "insert into t select g, (g = 50)::int, 0 "
                    "from generate_series(41, 40000) g"):
            error = cluster.refusal(sql)
            check(error and error.pgcode == "53200" and '"i"' in str(error), sql, error)
        equal(cluster.query("select count(*), sum(bad) from t"), [(40, 0)])
        cluster.query("drop index i")
        cluster.query(having(INDEXES[3], "node allocate"))
        cluster.query("""create extension pg_trgm; create table page (k int, s text);
            create index on page using gin (s gin_trgm_ops);
            insert into page values (1, repeat('ab c ', 1600000) || 'needle');
            update t set bad = 1 where k = 7""")
        equal(cluster.query("set enable_seqscan = off; "
                            "select k from page where s like '%needle%'"), [(1,)])
        # The row is a candidate, so the node evaluates the expression for it.
        lookup = having("set enable_seqscan = off; select k from t "
                        "where array[{f}] @> array[1::bigint]", "node allocate")
        fails(cluster, lookup, "53200")
        cluster.query("update t set bad = 0 where k = 7")
        equal(cluster.query(lookup), [])
        cluster.query("repair cluster")
        equal(logged(cluster, "event=fault"), 0)
        equal({row[6] for row in cluster.query("show indexes")}, {"public"})


@claim
def every_replica_indexes_a_row_that_was_admitted():
    key = "length(repeat('x', bad * 30000000))"

    def lower_limit(node):
        node.argv.append("--storage-request-memory-max=16MB")
        restart(cluster, [node])

    with loaded(groups=1) as cluster:
        leader = cluster.leader("select * from t where k = 7")
        small, other = [n for n in cluster.nodes if n is not leader]
        cluster.query("create index terms on t using gin ((array[%s]))" % key)
        cluster.query("repair cluster")
        small.terminate()
        cluster.query("create index i on t (%s)" % key)
        lower_limit(small)
        cluster.query("insert into t values (41, 1), (42, 1)")
        cluster.query("delete from t where k in (7, 41)")
        cluster.rows("t", "all")
        for node in leader, other:
            lower_limit(node)
        fails(cluster, "insert into t values (43, 1)", "53200")
        equal(cluster.query("delete from t where k = 42"), 1)
        cluster.rows("t", "all")
        equal(cluster.query("set enable_seqscan = off; "
                            "select count(*) from t where %s = 0" % key), [(39,)])
        equal(logged(cluster, "event=fault"), 0)


@long_claim
@with_faults
def an_index_that_has_exceeded_a_limit_is_rebuilt():
    with tempfile.TemporaryDirectory() as switches, loaded(1, groups=1) as cluster:
        switch = Path(switches, "off")
        switch.touch()
        cluster.nodes[0].prefix = ["env", "SKAIDB_NO_FAULTS=%s" % switch,
                                   "prlimit", "--data=%d" % (1 << 30)]
        restart(cluster, cluster.nodes)
        cluster.query(having(INDEXES[0], "node allocate"))
        switch.unlink()
        cluster.query("delete from t where k = 7")
        check(logged(cluster, "event=fault", "53200"))
        lookup = having("set enable_seqscan = off; " + LOOKUP, "node allocate")
        wait_for(lambda: logged(cluster, "event=retried")
                 and not cluster.refusal(lookup), 60, "the index is rebuilt")
        equal(cluster.query(lookup), [(0,)])


@claim
@with_faults
def an_index_that_is_out_of_use_is_shown():
    def shown():
        return cluster.query("""select state, failure like 'XX000 %(on node 1)'
            from skaidb.indexes where name = 'i'""")[0] + cluster.query(valid)[0]

    def has_metric(value):
        with urlopen("http://127.0.0.1:%d/metrics" % port) as page:
            return b"\nskaidb_gateway_failed_indexes %d\n" % value in page.read()

    valid = "select indisvalid from pg_index where indexrelid = 'i'::regclass"
    port = free_ports()
    with loaded(nodes=1, options=("--http-port", str(port))) as cluster:
        cluster.query("update t set bad = 0")
        cluster.query(having(INDEXES[3], "node assert"))
        equal(shown(), ("public", None, True))
        cluster.query("insert into t values (41, 1)")
        equal(shown(), ("failed", True, False))
        equal(cluster.query("set application_name = pg_dump;" + valid), [(True,)])
        (listed,), = cluster.query(
            "select indexes from skaidb.placements where name = 't'")
        equal([i["name"] for i in listed if i["state"] == "failed"], ["i"])
        restart(cluster, cluster.nodes)
        wait_for(lambda: shown()[0] == "failed" and has_metric(1), 30, "it is failed")
        cluster.query("delete from t where k = 41")
        cluster.query("repair cluster")
        wait_for(lambda: shown() == ("public", None, True) and has_metric(0), 30,
                 "it is repaired")


main()
