#!/usr/bin/python3
"""A row that is costly to index delays only its own write."""
import contextlib
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from fault_function import with_faults

COST_MS = 4000
DELAY_MAX = 0.7 * COST_MS / 1000
KEY = "skaidb_fault('node sleep', cost)"
CHEAP = "update t set cost = cost - 1 where k = 0"
AT_ALL = "set skaidb.consistency = 'all'; select from t where k = 0; " + CHEAP
# About 32 bytes for each of the numbers, which do not compress.
TEXT = "(select string_agg(md5(g::text), ' ') from generate_series(%d, %d) g)"


@contextlib.contextmanager
def indexed(nodes: int) -> Iterator[Cluster]:
    with Cluster(nodes, 1, groups=1) as cluster:
        cluster.wait_voters(nodes)
        cluster.query("create table t (k int primary key, cost int)")
        cluster.query("create index i on t (%s)" % KEY)
        cluster.query("insert into t values (0, 0)")
        yield cluster
        cluster.revive()


def promptly(cluster: Cluster, sql: str, seconds: float = DELAY_MAX) -> None:
    begun = time.monotonic()
    cluster.query(sql)
    took = time.monotonic() - begun
    check(took < seconds, sql, "took", took, "s")


def beside(cluster: Cluster, cheap: str, *costly: str) -> None:
    """Repeats the cheap statement during the costly ones, and once after them."""
    with ThreadPoolExecutor(len(costly)) as pool:
        running = [pool.submit(cluster.query, sql) for sql in costly]

        def step() -> bool:
            done = all(r.done() for r in running)
            promptly(cluster, cheap)
            return done

        wait_for(step, 120, "the costly statements end")
        for r in running:
            r.result()


def insert(key: int) -> str:
    return "insert into t values (%d, %d)" % (key, COST_MS)


@claim
@with_faults
def followers_and_a_failover_do_not_wait() -> None:
    with indexed(3) as cluster:
        beside(cluster, AT_ALL, insert(1))
        leader = cluster.leader("select * from t where k = 0")
        cluster.query(insert(2))
        leader.kill()
        promptly(cluster, CHEAP)
        leader.start()
        wait_for(lambda: not cluster.refusal(AT_ALL), 60, "the node catches up")
        # The restarted node has lost the result for the old row.
        beside(cluster, AT_ALL, "delete from t where k = 1")


@claim
@with_faults
def followers_do_not_wait_for_a_value_in_many_parts() -> None:
    with indexed(3) as cluster:
        cluster.query("create table long (k int primary key, s text)")
        cluster.query("create index on long "
                      "(skaidb_fault('node sleep', least(length(s), %d)))" % COST_MS)
        beside(cluster, AT_ALL, "begin; insert into long values (1, %s); commit; "
               "select k from long" % (TEXT % (1, 180000)))


@claim
@with_faults
def a_leader_does_not_wait_for_a_stopped_follower() -> None:
    with indexed(3) as cluster:
        leader = cluster.leader("select * from t where k = 0")
        follower = next(n for n in cluster.nodes if n is not leader)
        follower.pause()
        promptly(cluster, insert(1), COST_MS / 1000 + DELAY_MAX)
        follower.resume()


@claim
@with_faults
def cheap_rows_pass_many_costly_ones() -> None:
    with indexed(1) as cluster:
        cluster.query("create table v (cost int)")
        cluster.query("create index on v (skaidb_fault('node stall', cost))")
        # A busy machine takes seconds to start that many sandboxes.
        with ThreadPoolExecutor(24) as pool:
            list(pool.map(cluster.query, map(insert, range(13, 37))))
        # Only processor time exhausts the budget of a write without a permit.
        busy = "select pg_sleep(1); insert into v values (1000)"
        beside(cluster, "%s; select from t where %s = 0" % (CHEAP, KEY), busy,
               *map(insert, range(1, 13)))
        equal(cluster.query("select count(*) from t"), [(37,)])


@claim
@with_faults
def a_refusal_after_a_retry_has_a_known_outcome() -> None:
    with indexed(1) as cluster:
        cluster.query("create table u (k int primary key, cost int)")
        cluster.query("create index on u (skaidb_fault('node allocate', %s))" % KEY)
        # A gateway sends a write again after 2 s.
        error = cluster.refusal("insert into u values (1, 2500)")
        equal(error and error.pgcode, "53200", str(error))
        equal(cluster.query("select k from t union all select k from u"), [(0,)])


@claim
def precomputed_entries_of_large_values_are_right() -> None:
    with Cluster(1, 1, groups=1) as cluster:
        cluster.query("""create extension amcheck;
            create table t (k int primary key, v int, s text, other text);
            create index sandboxed on t (md5(s), v);
            create index trusted on t (v) where s > 'c';
            create index on t using gin (string_to_array(left(s, 99), ' '))""")
        for sql in ("insert into t values (1, 1, %s)" % (TEXT % (1, 9000)),
                    "update t set v = 2", "update t set other = s",
                    "update t set s = %s" % (TEXT % (4, 9000)),
                    "update t set s = 'd'", "update t set s = other", "delete from t"):
            cluster.query(sql)
            for index in "sandboxed", "trusted":
                cluster.query("select bt_index_check(%s::regclass, true)", (index,))
            equal(cluster.query("set enable_seqscan = off; select k from t where "
                                "string_to_array(left(s, 99), ' ') @> array[md5('1')]"),
                  cluster.query("select k from t where left(s, 32) = md5('1')"), sql)


main()
