#!/usr/bin/python3
"""Partitioned tables under concurrent writers on several gateways."""
import itertools
import threading
from collections import deque
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from lib import Cluster, main
from claims import claim, equal, wait_for


def attempt(cur, sql, *refusals):
    try:
        cur.execute(sql)
        return True
    except psycopg2.Error as e:
        if e.pgcode not in refusals:
            raise
        return False


def behind(first, second):
    """Runs `second` while a block that has run `first` makes it wait, and then
    commits the block. Returns the cursor of `second`."""
    holder, waiter = cluster.connect(0).cursor(), cluster.connect(1).cursor()
    holder.execute("begin; " + first)
    with ThreadPoolExecutor(1) as pool:
        task = pool.submit(waiter.execute, second)
        try:
            wait_for(lambda: task.done() or cluster.query(
                "select from pg_locks where not granted"), 30, second)
            equal(task.done(), False, second)
        finally:
            holder.execute("commit")
        task.result()
    return waiter


def failure_behind(first, second):
    try:
        behind(first, second)
    except psycopg2.Error as e:
        e.cursor.connection.close()
        return e.pgcode
    return None


@claim
def a_statement_that_waits_for_a_row_finds_it_in_its_new_partition():
    cluster.query("create table w (id int, k int, n int) partition by list (k);"
                  "create table w0 partition of w for values in (0);"
                  "create table w1 partition of w for values in (1)")
    merge = ("merge into w using (select 1 as id) s on w.id = s.id when matched "
             "then update set n = n + 1 when not matched then do nothing")
    for sql, after in (("update w set n = n + 1", [(1, 1, 1)]),
                       ("update w set k = 1 - k, n = 1", [(1, 0, 1)]),
                       (merge, [(1, 1, 1)]),
                       ("delete from w", []),
                       ("select from w for update", [(1, 1, 0)])):
        for begin in ("", "begin; "):
            for change, rows in (("update w set k = 1", 1), ("delete from w", 0)):
                cluster.query("delete from w; insert into w values (1, 0, 0)")
                if begin and rows:
                    equal(failure_behind(change, begin + sql), "40001", sql)
                    continue
                cur = behind(change, begin + sql)
                equal(cur.rowcount, rows, f"{begin}{sql} behind {change}")
                cur.execute("commit")
                equal(cluster.query("table w"), after if rows else [], sql)


@claim
def a_waiter_finds_a_row_that_went_into_an_attached_partition():
    cluster.query("create table j (k int, n int) partition by list (k);"
                  "create table j0 partition of j default; create table j1 (like j);"
                  "insert into j values (1, 0)")
    cur = behind("with d as (delete from j0 returning *) insert into j1 table d;"
                 "alter table j attach partition j1 for values in (1)",
                 "select * from j for update")
    equal(cur.fetchall(), [(1, 0)])


@claim
def two_statements_may_move_a_row_to_the_same_key():
    cluster.query("create table u (k int primary key) partition by range (k);"
                  "create table u0 partition of u default;"
                  "insert into u values (0)")
    equal(behind("update u set k = 1", "update u set k = 1").rowcount, 1)


@claim
def a_cursor_that_waits_for_a_row_that_moves_fails():
    cluster.query("create table c (k int) partition by list (k);"
                  "create table c0 partition of c for values in (0);"
                  "create table c1 partition of c for values in (1);"
                  "insert into c values (0)")
    code = failure_behind(
        "update c set k = 1",
        "begin; declare x cursor for select from c for update; fetch x")
    equal(code, "40001")


@claim
def a_partition_that_waits_for_its_parent_takes_the_new_definition():
    cluster.query("create table d (k int) partition by list (k)")
    behind("alter table d add constraint small check (k < 9), add v int",
           "create table d0 partition of d default")
    equal(cluster.refusal("insert into d0 (k, v) values (9, 0)").pgcode, "23514")


@claim
def a_snapshot_that_has_read_a_table_notices_that_its_partitions_changed():
    cluster.query("create table o (k int) partition by list (k);"
                  "create table o0 partition of o for values in (0);"
                  "create table o1 partition of o for values in (1);"
                  "create table o2 partition of o for values in (2);"
                  "insert into o values (0), (1), (2)")
    cur = cluster.connect(0).cursor()

    def after(change, first="table o"):
        cur.execute("begin isolation level repeatable read; " + first)
        cluster.query(change, options="-c skaidb.ddl_wait=0")
        read = attempt(cur, "table o order by k", "72000") and cur.fetchall()
        cur.execute("rollback")
        return read

    equal(after("create table o_rest partition of o default"), [(0,), (1,), (2,)])
    equal(after("create table o3 partition of o for values in (3)"), False)
    equal(after("select", "table o; alter table o detach partition o2"),
          [(0,), (1,)])
    equal(after("drop table o2"), False)
    equal(after("alter table o detach partition o1"), False)
    # As in PostgreSQL, the first read finds the newest partitions.
    equal(after("alter table o detach partition o0", "select"), [])


@claim
def a_cursor_whose_partition_is_dropped_fails_with_40001():
    cluster.query("create table g (k int) partition by list (k);"
                  "create table g0 partition of g default;"
                  "insert into g values (0)")
    cur = cluster.connect(0).cursor()
    cur.execute("begin; declare x cursor for table g")
    cluster.query("drop table g0", options="-c skaidb.ddl_wait=0")
    equal(attempt(cur, "fetch x", "40001"), False)
    cur.execute("rollback")


@claim
def a_read_as_of_a_time_before_a_detach_fails():
    cluster.query("create table t (k int) partition by list (k);"
                  "create table t0 partition of t default;"
                  "insert into t values (1)")
    cur = cluster.connect(0).cursor()

    def read_now():
        cur.execute("select clock_timestamp()::text")
        read_now.sql = f"select * from t as of system time '{cur.fetchone()[0]}'"
        return attempt(cur, read_now.sql, "72000") and cur.fetchall()

    equal(wait_for(read_now, 30, "the row can be read as of a time"), [(1,)])
    cur.execute("alter table t detach partition t0")
    equal(attempt(cur, read_now.sql, "72000"), False)


@claim
def a_read_as_of_a_time_before_the_partitions_changed_fails():
    cur, other = cluster.connect(0).cursor(), cluster.connect(1).cursor()
    for n, (begin, change) in enumerate(itertools.product(("", "begin"), (
            "drop table {0}.leaf", "drop schema {0} cascade",
            "alter table {0}_mid detach partition {0}.leaf",
            "alter table {0}_mid attach partition {0}.spare for values in (2)"))):
        t = f"past{n}"
        cur.execute(f"""create schema {t}; create table {t}.spare as select 2 as k;
            create table {t} (k int) partition by list (k);
            create table {t}_mid partition of {t} default partition by list (k);
            create table {t}.leaf partition of {t}_mid for values in (1);
            insert into {t} values (1)""")

        def read_now():
            other.execute("select clock_timestamp()::text")
            sql = f"select * from {t} as of system time '{other.fetchone()[0]}'"
            return attempt(other, sql, "72000") and other.fetchall() == [(1,)] and sql

        read = wait_for(read_now, 30, "the row can be read as of a time")
        cur.execute(begin + ";" + change.format(t))
        if begin:
            read = wait_for(read_now, 30, "the row can be read before the commit")
            cur.execute("commit")
        equal(attempt(other, read, "72000"), False, begin + " " + change)


@claim
def a_new_partition_leaves_none_of_its_rows_in_the_default_one():
    cluster.query("create table r (k int, v int) partition by list (k)")
    cluster.query("create table r_rest partition of r default")
    ddl, writer = cluster.connect(0).cursor(), cluster.connect(1).cursor()
    with ThreadPoolExecutor(2) as pool:
        for k in range(12):
            start = threading.Barrier(2)

            def create():
                start.wait()
                attempt(ddl, f"create table r{k} partition of r "
                        f"for values in ({k})", "23514")

            def write():
                start.wait()
                for _ in range(k % 4):
                    writer.execute("insert into r values (-1, 0)")
                for v in range(3):
                    writer.execute(f"insert into r values ({k}, {v})")

            for task in [pool.submit(create), pool.submit(write)]:
                task.result()
            equal(cluster.query(f"select count(*) from r where k = {k}"),
                  [(3,)], f"key {k}")


@claim
def an_open_transaction_cannot_commit_rows_outside_the_bound():
    cluster.query("create table a (k int) partition by range (k)")
    cluster.query("create table a1 (k int)")
    cur = cluster.connect(1).cursor()
    cur.execute("begin")
    cur.execute("insert into a1 values (99)")
    with ThreadPoolExecutor(1) as pool:
        attach = pool.submit(
            attempt, cluster.connect(0).cursor(),
            "alter table a attach partition a1 for values from (0) to (9)",
            "23514")
        committed = attempt(cur, "select pg_sleep(0.3); commit", "40001")
        equal(committed + attach.result(), 1)


@claim
def rows_that_move_are_neither_lost_nor_doubled():
    cluster.query("create table m (id int, side int, primary key (id, side)) "
                  "partition by list (side)")
    cluster.query("create table m0 partition of m for values in (0)")
    cluster.query("create table m1 partition of m for values in (1) "
                  "with (replication = 1)")
    cluster.query("insert into m select i, 0 from generate_series(1, 4) i")

    def move(i):
        cur = cluster.connect(i % 2).cursor()
        for _ in range(15):
            attempt(cur, "update m set side = 1 - side", "40001", "40P01")

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(move, range(3)))
    equal(cluster.query("select id from m order by 1"),
          [(1,), (2,), (3,), (4,)])


@claim
def readers_see_each_row_once_while_a_table_is_repartitioned():
    cluster.query("create table s (id int, k int, primary key (id, k)) "
                  "partition by list (k)")
    cluster.query("create table s_rest partition of s default")
    cluster.query("insert into s select i, i % 4 from generate_series(1, 20) i")
    cluster.query("create view s_one as select * from s where id = 1 and k = 1")
    done = threading.Event()

    def read(gateway, sql, rows):
        cur = cluster.connect(gateway).cursor()
        while not done.is_set():
            cur.execute(sql)
            equal(cur.rowcount, rows, sql)

    ddl = cluster.connect(0).cursor()
    with ThreadPoolExecutor(3) as pool:
        readers = [pool.submit(read, 0, "table s", 20),
                   pool.submit(read, 1, "table s", 20),
                   pool.submit(read, 1, "table s_one", 1)]
        try:
            for _ in range(10):
                ddl.execute(
                    "begin; create table s1 (like s including all); "
                    "with d as (delete from s_rest where k = 1 returning *) "
                    "insert into s1 table d; "
                    "alter table s attach partition s1 for values in (1); "
                    "commit")
                ddl.execute("begin; alter table s detach partition s1; "
                            "insert into s table s1; drop table s1; commit")
        finally:
            done.set()
        for reader in readers:
            reader.result()


@claim
def a_refresh_reads_all_partitions_in_one_snapshot():
    cluster.query("create table f (k int, v int) partition by list (k)")
    cluster.query("create table f0 partition of f for values in (0)")
    cluster.query("create table f1 partition of f for values in (1)")
    cluster.query("insert into f values (0, 0), (1, 0)")
    cluster.query("create materialized view f_sum as select sum(v) from f")
    cluster.query("create unique index on f_sum (sum)")
    done = threading.Event()

    def transfer():
        cur = cluster.connect(1).cursor()
        while not done.is_set():
            cur.execute("update f set v = v + 1 - 2 * k")

    cur = cluster.connect(0).cursor()
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(transfer)
        try:
            for how in ("", "concurrently") * 20:
                cur.execute(f"refresh materialized view {how} f_sum")
                cur.execute("table f_sum")
                equal(cur.fetchall(), [(0,)], f"refresh {how}")
        finally:
            done.set()
        writer.result()


@claim
def a_partition_takes_the_placement_of_its_parent():
    cluster.query("create table p (k int) partition by list (k) "
                  "with (replication = 2)")
    cluster.query("create table p0 partition of p for values in (0)")
    cluster.query("create table p1 partition of p for values in (1) "
                  "with (replication = 1)")
    equal(cluster.query("select reloptions from pg_class "
                        "where relname in ('p0', 'p1') order by relname"),
          [(["replication=2"],), (["replication=1"],)])


@claim
def a_lock_on_the_parent_covers_its_partitions():
    cluster.query("create table l (k int) partition by list (k)")
    cluster.query("create table l0 partition of l default")
    holder, writer = cluster.connect(0).cursor(), cluster.connect(1).cursor()
    holder.execute("begin; lock l")
    writer.execute("set lock_timeout = 100")
    equal(attempt(writer, "insert into l values (1)", "55P03"), False)
    holder.execute("commit")


def traced(cur, sql):
    """Returns the kinds of the requests, without refusals and statistics."""
    cur.connection.notices = deque()
    cur.execute("set skaidb.trace = on")
    cur.execute(sql)
    return [line.split()[2] for line in cur.connection.notices
            if "refused" not in line and "trace: send " not in line]


@claim
def a_query_asks_only_the_partitions_that_it_needs():
    cur = cluster.connect(0).cursor()
    cur.execute(
        "create table ev (day date, id int, primary key (id, day))"
        " partition by range (day) with (nodes = '1');" + "".join(
            f"create table ev{m} partition of ev for values"
            f" from ('2024-{m}-01') to ('2024-{m + 1}-01');" for m in range(1, 7)) +
        "insert into ev select date '2024-01-01' + g, g from generate_series(0, 179) g")
    june = "select from ev where day > timestamptz '2024-06-09'"
    for sql, scans in [("select id from ev order by day desc limit 3", 1),
                       ("select min(day), max(day) from ev", 2),
                       ("select from ev limit 1", 1), (june, 1),
                       ("select from ev where id = 1", 6),
                       ("set local enable_partition_pruning = off;" + june, 6)]:
        cur.execute(sql)  # The first plan may fetch statistics.
        equal(traced(cur, sql).count("scan"), scans, sql)
    for sql, line in [("select id from ev order by id limit 3", "Merge Append"),
                      ("select sum(id) from ev", "Nodes: partial aggregates"),
                      ("select id from ev order by id % 7 limit 3", "Nodes: top 3")]:
        cur.execute("explain (costs off) " + sql)
        equal(line in str(cur.fetchall()), True, sql)
    keys = "select from ev where id = 1 and day in ('2024-01-02', '2024-02-02')"
    equal(traced(cur, keys), ["scan", "scan"], "key reads overlap as scans")
    equal(traced(cur, "set local enable_async_append = off;" + keys), ["read", "read"])
    cur.execute("begin")
    equal(traced(cur, "delete from ev where id % 30 = 5").count("lock"), 1)
    cur.execute("rollback")


cluster = Cluster(nodes=3, gateways=2)
main()
