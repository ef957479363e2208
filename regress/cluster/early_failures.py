#!/usr/bin/python3
"""A SERIALIZABLE writer learns of a conflict before its COMMIT."""
import psycopg2
from lib import Cluster, main
from claims import check, claim, equal

BEGIN = "begin isolation level serializable;"
SUM = "select sum(v) from t where id < 10"
UPDATE = "update own set n = n + 1"
CHANGE = "update t set v = v + 1 where id = 1"
sessions = []


def run(cur, sql):
    """Returns an SQLSTATE, or None."""
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return None


def commit(cur, sql):
    cur.execute(BEGIN + sql + "; commit")


def after_conflict(read, write):
    """Returns a reader in its transaction, and the rival that has committed."""
    while sessions:
        sessions.pop().connection.close()
    sessions.extend(cluster.connect(0).cursor() for _ in range(2))
    reader, rival = sessions
    rival.execute("""
        create table if not exists t (id int primary key, v int, w int);
        create index if not exists t_w on t (w);
        create table if not exists own (id int primary key, n int);
        delete from t; insert into t values (1, 1, 1), (2, 2, 2), (20, 0, 20);
        delete from own; insert into own values (1, 0)""")
    reader.execute(BEGIN + read)
    commit(rival, write)
    return reader, rival


@claim
def a_writer_fails_at_once_if_a_scanned_row_was_replaced():
    for read in (SUM, "table t", "select v from t where w = 1",
                 "select v from t order by id limit 1"):
        for write in CHANGE, "delete from t where id = 1":
            reader, _ = after_conflict(read, write)
            equal((read, run(reader, read), run(reader, UPDATE)),
                  (read, None, "40001"))
    reader, _ = after_conflict(UPDATE, CHANGE)
    equal((run(reader, "select 1"), run(reader, SUM)), (None, "40001"))


@claim
def a_conflict_counts_unless_it_has_vanished():
    for read, write, undo in (
            (SUM, "insert into t values (0, 3)", "delete from t where id = 0"),
            ("select from t where id = 3", "insert into t values (3)",
             "delete from t where id = 3"),
            ("select v from t where id = 1", CHANGE,
             "update t set v = 1 where id = 1")):
        reader, rival = after_conflict(read, write)
        commit(rival, undo)
        equal((read, run(reader, UPDATE), run(reader, "commit")), (read, None, None))
        reader, _ = after_conflict(read, write)
        equal((read, run(reader, UPDATE)), (read, "40001"))


@claim
def a_writer_that_undoes_its_writes_commits():
    for write, undo in (("savepoint s;" + UPDATE, "rollback to s"),
                        ("select from own for update", "select 1")):
        reader, _ = after_conflict(SUM, CHANGE)
        equal([run(reader, sql) for sql in (write, undo, "commit")], [None] * 3)


@claim
def an_older_program_fails_at_commit():
    reader, _ = after_conflict("set skaidb.compatibility_level = 10;" + SUM, CHANGE)
    equal((run(reader, UPDATE), run(reader, "commit")), (None, "40001"))


def checks_beside(write):
    """Counts those of 20 statements without a table that send a request."""
    reader, rival = after_conflict(UPDATE + ";" + SUM + " and w + 0 = 2", write)
    reader.execute("set skaidb.trace = on")
    checks = 0
    for _ in range(20):
        commit(rival, write)
        reader.connection.notices.clear()
        reader.execute("select 1")
        checks += any("scan" in line.lower() for line in reader.connection.notices)
    equal(run(reader, "commit"), None)
    return checks


@claim
def other_keys_cost_no_request_and_false_alarms_few():
    equal(checks_beside("update t set v = v + 1 where id = 20"), 0)
    checks = checks_beside(CHANGE)
    check(0 < checks <= 3, checks)


cluster = Cluster(nodes=1, gateways=1)
main()
