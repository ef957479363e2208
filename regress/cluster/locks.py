#!/usr/bin/python3
"""Advisory and table locks across two gateways, also when nodes or a gateway fail,
and the limit of FOR UPDATE."""
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, long_claim, main
from claims import check, claim, equal, wait_for
from sessions import Later

import pgwire as w


def connect(gateway: int) -> w.Conn:
    return w.Conn("127.0.0.1", cluster.port + gateway, user="postgres",
                  database="postgres")


def state(c: w.Conn, sql: str) -> str:
    """The statement's SQLSTATE; empty if it succeeds."""
    return str(w.error(c.query(sql)).get("C", ""))


def is_free(key: int, gateway: int) -> bool:
    return bool(cluster.query("select pg_try_advisory_xact_lock(%d)" % key,
                              gateway=gateway)[0][0])


@claim
def locks_cross_gateways() -> None:
    a, b = connect(0), connect(1)
    equal(state(a, "select pg_advisory_lock(1); begin; lock works"), "")
    check(not is_free(1, 1))
    equal(state(b, "set lock_timeout = 50; select * from works"), "55P03")
    equal(cluster.query("select locktype from pg_locks where granted and "
                        "pid <> pg_backend_pid() order by 1",
                        gateway=1), [("advisory",), ("relation",)])
    a.close()
    wait_for(lambda: is_free(1, 1), 10, "the lock is released")


@claim
def overlapping_table_locks_do_not_starve_a_writer() -> None:
    cluster.query("create table fair (id int primary key, n int); "
                  "insert into fair values (1, 0)")
    stop, locked = threading.Event(), threading.Event()

    def lock_repeatedly() -> None:
        c = connect(0)
        while not stop.is_set():
            equal(state(c, "begin; lock fair in exclusive mode"), "")
            locked.set()
            equal(state(c, "select pg_sleep(0.2); commit"), "")

    with ThreadPoolExecutor(3) as pool:
        jobs = [pool.submit(lock_repeatedly) for _ in range(3)]
        try:
            check(locked.wait(30))
            for sql in ("update fair set n = 1", "insert into fair values (2)",
                        "begin; delete from fair where id = 1; commit"):
                equal(state(connect(1), "set lock_timeout = '20s'; " + sql), "")
        finally:
            stop.set()
        for job in jobs:
            job.result()


@claim
def writers_of_the_same_rows_get_no_deadlock() -> None:
    cluster.query("create table same (id int primary key, n int)")
    cluster.query("insert into same select generate_series(1, 8), 0")
    add = "update same set n = n + 1"

    def write(sql: str) -> int:
        c = connect(len(sql) % 2)
        equal(state(c, "set skaidb.validate_writes = on"), "")
        codes = [state(c, sql) for _ in range(25)]
        equal(set(codes) - {"", "40001" if "atomic" in sql else ""}, set(), sql)
        return codes.count("")

    with ThreadPoolExecutor(6) as pool:
        done = sum(pool.map(write, 2 * [add, f"begin; {add}; commit",
                                        f"begin atomic; {add}; commit"]))
    equal(cluster.query("select distinct n from same"), [(done,)])


@claim
def a_change_that_cannot_sort_its_rows_reads_them_in_key_order() -> None:
    cur = cluster.connect().cursor()
    cur.execute("""
        create table unsorted (id int primary key, n int) with (sharding = 'hash');
        insert into unsorted select generate_series(1, 3000), 0;
        create function next_of(n int) returns int language plpgsql
            as 'begin return n + 1; end'""")
    for change in ("update unsorted set n = next_of(n)",
                   "update unsorted set n = k from (values (1)) v (k) where n <> k"):
        cur.execute(f"begin; {change} returning id")
        check([row[0] for row in cur] == list(range(1, 3001)), change)
        cur.execute("rollback")


@claim
def for_update_fails_at_its_limit_and_writes_do_not() -> None:
    c = connect(0)
    equal(state(c, "create table many (id int primary key, n int); "
                   "insert into many select generate_series(1, 1000)"), "")
    equal(state(c, "begin; select from many where id <= 100 for update"), "")
    equal(state(c, "select from many where id <= 100 for update"), "")
    equal(state(c, "select from many for update"), "53200")
    equal(state(c, "rollback; begin; update many set n = 1; commit"), "")


@claim
def a_holder_survives_a_restart_of_all_nodes() -> None:
    c = connect(0)
    equal(state(c, "select pg_advisory_lock(2)"), "")
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start()
    # A restart that takes longer than the lease must end the holder instead.
    free = is_free(2, 1)
    if free:
        equal(w.error([c.read()]).get("C"), "08006")
    else:
        equal(state(c, "select pg_advisory_unlock(2)"), "")


@claim
def restarted_nodes_recover_a_lost_barrier() -> None:
    holder, writer = connect(0), connect(1)
    equal(state(holder, "create table queue (id int primary key)"), "")
    equal(state(holder, "begin; lock queue in share mode; table queue"), "")
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start()

    def is_blocked() -> bool:
        code = state(writer, "set lock_timeout = 50; insert into queue values (1)")
        if code != "57P03":
            equal(code, "55P03")
        return code == "55P03"

    wait_for(is_blocked, 60, "the nodes have started")
    equal(state(holder, "delete from queue; commit"), "")
    equal(state(writer, "insert into queue values (1)"), "")


@claim
def a_table_lock_does_not_wait_for_a_node_that_started_and_stopped() -> None:
    c, node = connect(0), cluster.nodes[2]

    def seconds_to_lock() -> float:
        begun = time.monotonic()
        equal(state(c, "begin; lock works; commit"), "")
        return time.monotonic() - begun

    node.terminate()
    seconds_to_lock()
    node.start()
    wait_for(lambda: cluster.query("select count(*) from skaidb.cluster"
                                   " where state = 'up'") == [(3,)], 60, "it is up")
    seconds_to_lock()
    node.terminate()
    try:
        check(min(seconds_to_lock(), seconds_to_lock()) < 1.4)
    finally:
        node.start()
    cluster.wait_works()


@claim
def a_wait_keeps_its_start_when_the_gateway_repeats_its_request() -> None:
    # A lock request lasts for half of this time.
    os.environ["SKAIDB_STORAGE_STATEMENT_TIMEOUT_SECS"] = "2"
    try:
        own = Cluster(nodes=1, gateways=1, groups=1)
    finally:
        del os.environ["SKAIDB_STORAGE_STATEMENT_TIMEOUT_SECS"]
    with own:
        own.wait_works()
        holder = own.connect().cursor()
        holder.execute("create table waited as select 1 as n")
        holder.execute("begin; update waited set n = 2")
        waiter = Later(own.connect(), "update waited set n = 3")
        wait_for(lambda: own.query("select from pg_locks where locktype = 'tuple' "
                                   "and now() - waitstart > '2.5 s'"),
                 20, "the wait is shown as longer than one request")
        holder.execute("commit")
        equal(waiter.end(), None)


@long_claim
def commit_verifies_the_last_of_very_many_locks() -> None:
    with Cluster(nodes=1, gateways=1, groups=1) as own:
        own.query("create table many (id int primary key); insert into many values (0)")
        holder = w.Conn("127.0.0.1", own.port, user="postgres", database="postgres")
        equal(state(holder, "begin; insert into many select generate_series(1, 200001);"
                    "delete from many where id = 0"), "")
        own.nodes[0].kill()
        own.nodes[0].start()
        own.wait_works()
        equal(own.query("select id from many where id = 0 for share"), [(0,)])
        equal(state(holder, "commit"), "40001")


@claim
def commit_notices_a_new_unique_value_behind_a_lost_key_share_lock() -> None:
    cluster.query("create table keyed (id int primary key, u int unique); "
                  "create table beside (id int primary key); "
                  "insert into keyed values (1, 1)")
    c = connect(0)
    equal(state(c, "begin; select from keyed for key share"), "")
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start()
    cluster.wait_works()
    cluster.query("update keyed set u = 2")
    equal(state(c, "insert into beside values (1)"), "")
    equal(state(c, "commit"), "40001")


@claim
def a_gateway_that_stops_releases_its_locks() -> None:
    c = connect(0)
    equal(state(c, "select pg_advisory_lock(4); begin; lock works"), "")
    cluster.gateways[0].terminate()
    try:
        equal(state(connect(1), "set lock_timeout = '5s'; table works; "
                    "select pg_advisory_xact_lock(4)"), "")
    finally:
        cluster.gateways[0].start()
        cluster.wait_works()


@claim
def an_embedded_server_keeps_no_lock_from_before_a_crash() -> None:
    with Cluster(nodes=0, gateways=1) as own:
        holder = own.connect().cursor()
        holder.execute("create table kept ()")
        holder.execute("select pg_advisory_lock(5); begin; lock kept")
        server = own.gateways[0]
        server.kill()
        server.start()
        wait_for(own.works, 60, "the server has started")
        equal(own.query("select pg_try_advisory_xact_lock(5)"), [(True,)])
        own.query("set lock_timeout = '2s'; table kept")


@claim
def a_paused_gateway_loses_its_locks_and_ends_their_sessions() -> None:
    c = connect(0)
    equal(state(c, "select pg_advisory_lock(3)"), "")
    cluster.gateways[0].pause()
    try:
        wait_for(lambda: is_free(3, 1), 60, "the lease expires")
    finally:
        cluster.gateways[0].resume()
    equal(w.error([c.read()]).get("C"), "08006")


os.environ.update(SKAIDB_STORAGE_SELECT_LOCKS_MAX="100")
cluster = Cluster(nodes=3, gateways=2)
main(cluster.wait_works)
