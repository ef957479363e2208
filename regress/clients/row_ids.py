#!/usr/bin/python3
"""ctid, xmin and transaction ids across sessions."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import claim, equal, main, wait_for  # noqa: E402
from sessions import Later, connect, one  # noqa: E402

A, B = connect(), connect()
A.autocommit = B.autocommit = True
BLOCKED = f"select pg_blocking_pids({one(B, 'select pg_backend_pid()')}) <> '{{}}'"


def run(c, sql):
    c.cursor().execute(sql)


def result(later):
    return later.error.pgcode if later.end() else later.rows


def create(rows=2):
    run(A, "drop table if exists rid; create table rid (id int primary key, n bigint)")
    run(A, f"insert into rid select generate_series(1, {rows}), 0")


def behind(change, sql):
    """Runs sql on B, which has to wait until A commits the change."""
    run(A, "begin; " + change)
    later = Later(B, sql)
    wait_for(lambda: one(A, BLOCKED), 20, sql)
    run(A, "commit")
    return result(later)


@claim
def a_waiting_update_compares_the_newest_version():
    create()
    for column in "xmin", "ctid":
        for join in "", "from (values (1), (2)) other":
            seen = one(B, f"select {column} from rid where id = 1")
            sql = (f"update rid set n = 1 {join} where id < 2 "
                   f"and rid.{column} = '{seen}' returning rid.{column}")
            [(new,)] = behind("select from rid for update; "
                              "update rid set n = 2 where id = 2", sql)
            equal(behind("update rid set n = 3", sql.replace(seen, new)), [])


@claim
def a_waiting_self_join_runs_as_if_after_the_writer():
    for column in "xmin", "ctid":
        create(1)
        join = f"rid old where rid.{column} = old.{column}"
        for sql in (f"update rid set n = old.n from {join}",
                    f"delete from rid using {join}"):
            run(A, "update rid set n = 0")
            equal(behind("update rid set n = 1",
                         sql + " and old.n = 0 returning 1"), [])
            equal(behind("update rid set n = 2",
                         sql + " returning old.n, rid.n"), [(2, 2)])


@claim
def a_handle_never_finds_another_row():
    create()
    sql = "select id from rid where ctid = '%s'" % one(A, "select min(ctid) from rid")
    one(B, "select min(ctid) from rid")
    equal(result(Later(A, sql)), [(1,)])
    equal(result(Later(B, sql)), "55000")
    equal(result(Later(B, sql.replace("=", ">"))), "55000")
    run(B, "delete from rid where id = 1; insert into rid values (1, 0)")
    equal(result(Later(A, sql)), [])


@claim
def a_stale_handle_fails_under_every_plan():
    create()
    stale = "'%s'::tid" % one(A, "select min(ctid) from rid")
    for test in [f"ctid not in ({stale}, {stale})", f"array[ctid] && array[{stale}]",
                 f"ctid in (select {stale} from generate_series(1, 1000))"]:
        equal(result(Later(B, "select from rid where " + test)), "55000")
    run(B, "set check_function_bodies = off")
    run(B, f"create temp table dumped as select {stale} t; reset all")
    for rest in ["full join dumped on rid.ctid = t",
                 "where ctid not in (table dumped)"]:
        equal(result(Later(B, "select from rid " + rest)), "55000")
    run(B, "drop table dumped")


@claim
def many_handles_last_until_their_transaction_ends():
    create(0)
    run(A, "begin; insert into rid select generate_series(1, 66000)")
    sql = "select id from rid where ctid = '%s'" % one(A, "select min(ctid) from rid")
    equal(one(A, "select count(ctid::text) from rid"), 66000)
    equal(one(A, sql), 1)
    run(A, "rollback")
    equal(result(Later(A, sql)), "55000")


@claim
def returning_holds_in_every_commit_mode():
    create()
    for begin, end in [("set skaidb.statement_atomicity = off", "reset all"),
                       ("begin atomic", "commit"),
                       ("begin isolation level serializable", "commit")]:
        for value in "1", "txid_current()":
            run(A, begin)
            xmin = one(A, f"update rid set n = {value} where id < 2 returning xmin")
            run(A, end)
            equal(one(B, f"select count(*) from rid where xmin = '{xmin}'"), 1)
        equal(one(B, "select txid_status(n) from rid where id = 1"), "committed")


@claim
def a_running_transaction_holds_the_snapshot_back():
    create(0)
    ready = ("select array_agg(id order by n) from rid "
             "where n < txid_snapshot_xmin(txid_current_snapshot())")
    run(A, "begin; insert into rid values (1, txid_current())")
    run(B, "insert into rid values (2, txid_current())")
    equal(one(B, ready), None)
    run(A, "commit")
    equal(one(B, ready), [1, 2])


main()
