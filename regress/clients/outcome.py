#!/usr/bin/python3
"""skaidb.txn_id() and skaidb.txn_status(): what became of a transaction whose COMMIT
was not answered."""
import os
import sys

import psycopg2

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main, wait_for  # noqa: E402


def ask(c, sql):
    q = c.cursor()
    q.execute(sql)
    return q.fetchone()[0]


def status(txn):
    c = psycopg2.connect("")
    c.autocommit = True
    got = ask(c, "select skaidb.txn_status('%s')" % txn)
    c.close()
    return got


def begun(how="begin"):
    """A connection with an open transaction that has written, and its id."""
    c = psycopg2.connect("")
    c.autocommit = True
    q = c.cursor()
    q.execute("create table if not exists outc (id uuid primary key)")
    q.execute(how)
    txn = ask(c, "select skaidb.txn_id()")
    q.execute("insert into outc values (%s)", (txn,))
    return c, q, txn


def is_there(txn):
    c = psycopg2.connect("")
    return ask(c, "select count(*) from outc where id = '%s'" % txn) == 1


@claim
def a_transaction_is_in_progress_then_committed():
    for how in "begin", "begin atomic":
        c, q, txn = begun(how)
        equal(ask(c, "select skaidb.txn_id()"), txn)
        equal(status(txn), "in progress")
        q.execute("commit")
        equal((status(txn), is_there(txn)), ("committed", True))


@claim
def what_was_rolled_back_is_aborted():
    c, q, txn = begun()
    q.execute("rollback")
    wait_for(lambda: status(txn) == "aborted", 30, "aborted")
    check(not is_there(txn), "its row is there")


@claim
def a_session_that_went_has_committed_nothing():
    c, q, txn = begun()
    c.close()
    wait_for(lambda: status(txn) == "aborted", 30, "aborted")


@claim
def an_id_is_that_of_the_whole_block():
    for outside in True, False:
        c, q, first = begun() if outside else (None, None, None)
        if not outside:
            c = psycopg2.connect("")
            c.autocommit = True
            q = c.cursor()
            q.execute("begin")
        q.execute("savepoint s")
        txn = ask(c, "select skaidb.txn_id()")
        q.execute("rollback to s")
        equal(status(txn), "in progress")
        equal(ask(c, "select skaidb.txn_id()"), txn)
        check(not outside or txn == first, "another id")
        q.execute("commit")
        equal(status(txn), "committed")


@claim
def an_id_outlives_the_statement_that_asked_for_it():
    for how in "begin atomic", "begin; savepoint s":
        c = psycopg2.connect("")
        c.autocommit = True
        q = c.cursor()
        q.execute(how)
        try:
            q.execute("select skaidb.txn_id()::text::int")
        except psycopg2.DataError as e:
            txn = e.diag.message_primary.split('"')[1]
        if "savepoint" in how:
            q.execute("rollback to s")
        q.execute("commit")
        equal(status(txn), "committed")


@claim
def schema_changes_share_the_outcome():
    for end, then in ("commit", "committed"), ("rollback", "aborted"):
        c, q, txn = begun()
        q.execute("create table outc_%s (id int)" % end)
        equal(status(txn), "in progress")
        q.execute("insert into outc_%s values (1)" % end)
        q.execute(end)
        wait_for(lambda: status(txn) == then, 10, then)
        equal(ask(c, "select to_regclass('outc_%s') is not null" % end),
              end == "commit")
        q.execute("drop table if exists outc_%s" % end)


@claim
def to_ask_does_not_end_a_block_that_has_changed_many_rows():
    c = psycopg2.connect("")
    c.autocommit = True
    q = c.cursor()
    q.execute("create table outc_many (id int)")
    q.execute("begin")
    q.execute("insert into outc_many select g from generate_series(1, 31000) g")
    txn = ask(c, "select skaidb.txn_id()")
    equal(status(txn), "in progress")
    q.execute("commit")
    equal(status(txn), "committed")
    q.execute("drop table outc_many")


@claim
def who_asks_does_not_disturb_others():
    c, q, txn = begun()
    q.execute("commit")
    for _ in range(20):
        equal(ask(c, "select string_agg(skaidb.txn_status('%s'), ' ') "
                  "from generate_series(1, 3)" % txn),
              "committed committed committed")


@claim
def what_is_older_than_a_day_is_not_known():
    old = "01890000-0000-7000-8000-000000000000"
    # Who has just begun to lead does not know who is there.
    wait_for(lambda: status(old) == "unknown", 10, "unknown")


@claim
def outside_of_blocks_there_is_no_id():
    c = psycopg2.connect("")
    c.autocommit = True
    try:
        ask(c, "select skaidb.txn_id()")
        check(False, "there was one")
    except psycopg2.Error as e:
        equal(e.pgcode, "25P01")


main()
