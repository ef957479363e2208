#!/usr/bin/python3
"""Under a limit on the address space, every kind of statement either works or
fails with 53200. The session and all processes survive."""
import ctypes
import io
import os
import random
import resource
from concurrent.futures import ThreadPoolExecutor, wait

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal, wait_for

MB = 1 << 20
TEXT = random.Random(1).randbytes(12 * MB).hex()
LARGE = "repeat('x', 24000000)"
MANY = "select g, repeat('x', 4000) || g s from generate_series(10, 9000) g"
libpq = ctypes.CDLL("libpq.so.5")
libpq.PQexecParams.restype = ctypes.c_void_p
libpq.PQresultErrorField.restype = ctypes.c_char_p


def bind(cursor):
    result = ctypes.c_void_p(libpq.PQexecParams(
        ctypes.c_void_p(cursor.connection.pgconn_ptr), b"insert into t values (2, $1)",
        1, None, (ctypes.c_char_p * 1)(TEXT.encode()), None, None, 0))
    state = libpq.PQresultErrorField(result, ord("C"))
    libpq.PQclear(result)
    return state and state.decode()


def copy_in(size):
    return lambda cursor: cursor.copy_expert(
        "copy t from stdin", io.StringIO(f"2\t{TEXT}\n"), size)


STATEMENTS = {
    "literal": f"insert into t values (2, '{TEXT}')",
    "tokens": "select 1 in (%s1)" % ("1 + 1, " * 60000),
    "values": "insert into t values " + ",".join(
        f"({i}, 'a')" for i in range(2, 20000)),
    "bind": bind,
    "copy in pieces": copy_in(8192),
    "copy in one message": copy_in(32 * MB),
    "copy out": lambda c: c.copy_expert("copy kept to stdout csv", io.BytesIO()),
    "result": "select s, s, s from kept",
    "row": f"insert into t values (2, {LARGE})",
    "chunks": "insert into t select * from kept",
    "write set": f"insert into t {MANY}",
    "sort": f"select count(*) from ({MANY} order by s) x",
    "group": f"select count(*) from (select s from ({MANY}) x group by s) y",
    "join": "select count(*) from kept a join kept b using (s)",
    "window": "select length(max(s) over (partition by s)) from kept",
    "cursor": "declare c cursor with hold for select s, s from kept; close c",
    "filter": "select from small where length(repeat(s, 9000000)) = 0",
    "notice": f"do $$ begin raise notice '%', {LARGE}; end $$",
    "execute": f"do $$ begin execute 'select ''' || {LARGE} || ''''; end $$",
}


def outcome(cursor, statement):
    try:
        if callable(statement):
            return statement(cursor) or "ok"
        cursor.execute(statement)
    except psycopg2.Error as e:
        return e.pgcode or str(e)
    return "ok"


def limit(process, size):
    resource.prlimit(process.pid, resource.RLIMIT_AS, (size, resource.RLIM_INFINITY))


def sweep(role, rooms):
    """Runs each statement while one process may grow by each number of MB."""
    outcomes = set()
    os.environ.update(SKAIDB_THREADS="1", SKAIDB_STORAGE_CACHE="64MB")
    with Cluster(nodes=1, gateways=1, groups=1) as cluster:
        process, cursor = getattr(cluster, role)[0], cluster.connect().cursor()
        for table in "t", "kept", "small":
            cursor.execute(f"create table {table} (k int primary key, s text)")
        cursor.execute("insert into small values (1, 'abc')")
        cursor.execute(f"insert into kept values (1, '{TEXT}')")
        size = process.status_kb("VmSize") * 1024
        for room in rooms:
            limit(process, size + room * MB)
            for name, statement in STATEMENTS.items():
                state = outcome(cursor, statement)
                check(state in ("ok", "53200") and process.alive(), name, room, state)
                outcomes.add(state)
                cursor.execute("select from t limit 1")
                if cursor.rowcount:
                    equal(state, "ok", name)
                    cursor.execute("truncate t")
    return outcomes


@claim
def a_gateway_without_any_room_refuses_statements():
    check("53200" in sweep("gateways", [0]), "no statement reached the limit")


@claim
def a_gateway_survives_failed_allocations():
    rooms = 0, 130, 250
    check("53200" in sweep("gateways", rooms), "no statement reached the limit")


@claim
def a_node_survives_failed_allocations():
    check("53200" in sweep("nodes", [100]), "no statement reached the limit")


def write_rows(cursor, first, batches):
    """Returns how many rows were acknowledged. A batch has 1 MB."""
    rows = 0
    for i in range(first, first + batches):
        state = outcome(cursor, f"insert into t select g, '{TEXT[:1000]}' "
                                f"from generate_series({i}000, {i}999) g")
        check(state in ("ok", "53200"), state)
        rows += 1000 * (state == "ok")
    return rows


@claim
def the_engine_survives_a_cache_that_does_not_fit():
    os.environ.update(SKAIDB_THREADS="1", SKAIDB_STORAGE_CACHE="1GB")
    with Cluster(nodes=1, gateways=1, groups=1) as cluster, \
            ThreadPoolExecutor() as pool:
        node = cluster.nodes[0]
        node.terminate()
        node.prefix = ["prlimit", f"--as={64 << 30}:"]
        node.start()
        cluster.wait_works()
        cursor = cluster.connect().cursor()
        cursor.execute("create table t (k int primary key, s text);"
                       "create table small as select 'abc' s")
        rows = write_rows(cursor, 1, 2)
        # Little is left even when the server has released its reserve.
        limit(node, node.status_kb("VmSize") * 1024 - 216 * MB)
        writer = pool.submit(write_rows, cluster.connect().cursor(), 10, 150)
        states = set()

        def exhaust():
            check(node.alive(), cluster.log_lines("node-1.log")[-3:])
            states.add(outcome(cursor, STATEMENTS["filter"]))
            return writer.done()

        wait_for(exhaust, 240, "the rows are written")
        equal(states - {"ok"}, {"53200"})
        rows += writer.result()
        check(rows > 100000, "only", rows, "rows were written")
        # Now the system grants nothing more for a while.
        limit(node, 1)
        writer = pool.submit(write_rows, cluster.connect().cursor(), 200, 20)
        wait([writer], timeout=3)
        check(node.alive(), cluster.log_lines("node-1.log")[-3:])
        limit(node, resource.RLIM_INFINITY)
        rows += writer.result()
        equal(outcome(cursor, STATEMENTS["filter"]), "ok")
        node.kill()
        node.start()
        cluster.wait_works()
        equal(cluster.query("select count(s) from t"), [(rows,)])


if __name__ == "__main__":
    main()
