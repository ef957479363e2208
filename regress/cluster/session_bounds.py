#!/usr/bin/python3
"""Only memory limits what a session accumulates, and a gateway returns that memory."""
import struct

from lib import Cluster, main
from claims import check, claim, equal, wait_for

import pgwire as w

CANCEL_CODE = 80877102


def connect(gateway=0):
    return w.Conn("127.0.0.1", cluster.port + gateway, user="postgres",
                  database="postgres")


def run(c, statements):
    """Returns the rows of the last statement, or the SQLSTATE of the first error."""
    for i in range(0, len(statements), 200):
        got = c.query(";".join(statements[i:i + 200]))
        if w.error(got):
            return w.error(got)["C"]
    return w.rows(got)


@claim
def thousands_of_savepoints_keep_their_rows_and_locks():
    cluster.query("create table t (k int primary key, v int);"
                  "insert into t select g, 0 from generate_series(1, 3) g")
    c = connect()
    run(c, ["begin", "savepoint oldest", "select from t where k = 1 for share",
            "savepoint old"])
    equal(run(c, ["savepoint row", "rollback to row"] * 1500 + [
        "update t set v = 1 where k <= 2", "savepoint row", "update t set v = 2",
        "rollback to row", "select sum(v) from t"]), [[b"2"]])

    def locked(mode):
        free = cluster.query("select k from t for %s skip locked" % mode)
        return {1, 2, 3} - {k for k, in free}

    equal(locked("share"), {1, 2})
    run(c, ["rollback to old"])
    equal((locked("share"), locked("update")), (set(), {1}))
    # The gateway has forgotten the released locks, and so requests them again.
    run(c, ["select from t where k in (1, 3) for update", "rollback to oldest",
            "select from t where k = 3 for update"])
    equal(locked("key share"), {3})
    c.close()


@claim
def over_ten_thousand_statements_can_be_prepared():
    c = connect()
    c.send(*(w.parse("", "p%d" % i) for i in range(10000)), w.parse("select 1", "wire"),
           w.message("S"))
    equal(w.error(c.until_ready()), {})
    equal(run(c, ["prepare last as select count(*) from pg_prepared_statements",
                  "execute last"]), [[b"10002"]])
    equal(run(c, ["deallocate all", "select count(*) from pg_prepared_statements"]),
          [[b"0"]])
    c.close()


@claim
def a_session_recovers_from_its_memory_limit():
    for statements, undo in (
            (["begin"] + ["savepoint s"] * 40000, "rollback"),
            (["prepare p%d as select %d" % (i, i) for i in range(40000)],
             "deallocate all")):
        c = connect(1)
        equal(run(c, statements), "53200")
        equal(run(c, [undo]), [])
        equal(run(c, ["begin", "savepoint s", "prepare p as select 1", "execute p"]),
              [[b"1"]])
        c.close()


@claim
def a_long_search_path_is_searched_to_its_end():
    schemas = ["s%d" % i for i in range(20)]
    equal(run(connect(), ["create schema " + s for s in schemas] + [
        "create function s0.f(numeric) returns int return 0",
        "create function s19.f(int) returns int return 19",
        "set search_path = " + ",".join(schemas), "select f(1)"]), [[b"19"]])


@claim
def a_name_is_not_cut_without_a_notice():
    def notices(sql):
        return [body for kind, body in connect().query(sql) if kind == "N"]

    for name, whole, cut in (("X" * 64, "x" * 64, "x" * 63),
                             ('"%s"' % ('é"' * 22).replace('"', '""'), 'é"' * 22,
                              'é"' * 21), ("é" * 32, "é" * 32, "é" * 31)):
        sent, = notices(f"select 1 as {name}")
        check(b"C42622\0" in sent and
              f'"{whole}" will be truncated to "{cut}"'.encode() in sent, sent)
    equal(notices('select 1 as "%s", \'%s\'' % ('""' * 63, "x" * 64)), [])
    equal(len(notices("select " + ",".join(["1 as " + "x" * 64] * 150))), 100)


@claim
def a_burst_of_cancel_requests_reaches_another_gateway():
    sessions = [connect() for _ in range(100)]
    for c in sessions:
        c.send(w.message("Q", b"select pg_sleep(300)\0"))
    wait_for(lambda: cluster.query(
        "select count(*) from pg_stat_activity where query = 'select pg_sleep(300)'",
        gateway=1) == [(len(sessions),)], 30, "all statements run")
    cluster.gateways[1].pause()
    sockets = [w.connect("127.0.0.1", cluster.port + 1) for _ in sessions]
    for s, c in zip(sockets, sessions):
        key = next(body for kind, body in c.hello if kind == "K")
        s.sendall(w.packet(struct.pack("!I", CANCEL_CODE) + key))
    cluster.gateways[1].resume()
    for s, c in zip(sockets, sessions):
        equal(w.error(c.until_ready())["C"], "57014")
        s.close()
        c.close()


@claim
def the_memory_of_closed_connections_returns():
    gateway = cluster.gateways[0]
    if gateway.is_sanitized():
        return  # sanitizers have their own allocator
    before = gateway.status_kb("RssAnon")
    sessions = [connect() for _ in range(600)]
    grown = gateway.status_kb("RssAnon") - before
    check(grown > 10000, "the connections took", grown, "kB")
    # The newest sessions stay, at the end of each heap.
    for c in sessions[:-8]:
        c.close()
    wait_for(lambda: gateway.status_kb("RssAnon") - before < grown / 4, 30,
             "memory returns")
    for c in sessions[-8:]:
        c.close()


cluster = Cluster(nodes=1, gateways=2)
cluster.gateways[1].terminate()
cluster.gateways[1].start("--session-memory-max=16MB", "--insert-batch=1MB",
                          "--threads=1")
cluster.wait_works()
main()
