#!/usr/bin/python3
"""A transaction blocks no NOWAIT request once its COMMIT or ROLLBACK has returned, even
if slow disks keep the nodes from applying that commit for a while."""
from lib import Cluster, main
from claims import claim, equal
from preload import preload
from sick_cluster import FLUSH_MS

import pgwire as w

ROWS = 12
WRITES = ("update spread set n = n + 1",
          "begin; update spread set n = n + 1; commit",
          "select from spread for update",
          "begin; select from spread for update; commit",
          "begin; update spread set n = n + 1; rollback",
          "begin; lock spread; commit",
          "begin; alter table spread add x int; rollback",
          "begin; delete from spread; "
          f"insert into spread select generate_series(1, {ROWS}), 0; commit")


def connect(gateway):
    return w.Conn("127.0.0.1", cluster.port + gateway, user="postgres",
                  database="postgres")


def run(c, sql):
    answer = c.query(sql)
    equal(w.error(answer).get("M"), None, sql)
    return w.rows(answer)


def after_each_write(sql):
    """Returns the rows of `sql`, in the writer's session and in another one."""
    writer, results = connect(0), []
    for other in writer, connect(1):
        for write in WRITES:
            run(writer, write)
            results.append(run(other, f"begin; {sql}; rollback"))
    return results


@claim
def a_table_lock_is_granted_at_once():
    for mode in "share", "access exclusive":
        after_each_write(f"lock spread in {mode} mode nowait")


@claim
def row_locks_are_granted_at_once():
    for clause in "nowait", "skip locked":
        found = after_each_write(f"select id from spread for update {clause}")
        equal({len(rows) for rows in found}, {ROWS}, clause)


@claim
def an_open_writer_still_fails_a_table_lock():
    writer = connect(0)
    run(writer, "begin; update spread set n = n + 1")
    answer = connect(1).query("begin; lock spread in share mode nowait")
    equal(w.error(answer).get("C"), "55P03")
    run(writer, "rollback")


def start():
    cluster.wait_works()
    for disk in disks:
        disk[FLUSH_MS] = 60


cluster = Cluster(nodes=3, gateways=2)
cluster.wait_voters(3)
cluster.query("create table spread (id int primary key, n int); "
              f"insert into spread select generate_series(1, {ROWS}), 0")
disks = [preload(n, "sick_disk", "SKAIDB_DISK_FAULTS", 4) for n in cluster.nodes]
for node in cluster.nodes:
    node.terminate()
    node.start()
main(start)
