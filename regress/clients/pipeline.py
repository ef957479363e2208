#!/usr/bin/python3
"""What a client sends up to Sync, outside of a block, is one transaction: the
protocol by hand, since drivers send it in ways of their own."""
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import check, claim, equal, main  # noqa: E402


def begin(*ids):
    """A session, and an empty table that has these rows."""
    c = w.Conn()
    c.query("drop table if exists pipe")
    c.query("create table pipe (id int primary key)")
    for i in ids:
        c.query("insert into pipe values (%d)" % i)
    return c


def run(text):
    return w.parse(text) + w.bind() + w.execute()


def insert(i):
    return run("insert into pipe values (%d)" % i)


def ids(c=None):
    got = w.rows((c or w.Conn()).query("select id from pipe order by id"))
    return [int(r[0]) for r in got]


def asked(c, *messages):
    """What came back: command tags, the error's SQLSTATE, the status."""
    c.send(*messages, w.SYNC)
    got = c.until_ready()
    return w.tags(got), w.error(got).get("C"), got[-1][1]


@claim
def an_error_undoes_what_came_before_it_in_the_pipeline():
    c = begin(5)
    equal(asked(c, insert(1), insert(2), insert(5), insert(3)),
          (["INSERT 0 1"] * 2, "23505", b"I"))
    equal(ids(c), [5])
    equal(asked(c, insert(1), run("select nothing_there")),
          (["INSERT 0 1"], "42703", b"I"))
    equal(asked(c, insert(2), w.bind(name="gone"))[1], "26000")
    equal(ids(c), [5])
    equal(asked(c, insert(1), insert(2))[1:], (None, b"I"))
    equal(ids(c), [1, 2, 5])


@claim
def what_was_answered_is_not_committed_before_sync():
    c = begin()
    c.send(insert(1), w.FLUSH)
    equal(w.tags(c.until("C")), ["INSERT 0 1"])
    equal(ids(), [])
    c.send(insert(2), w.FLUSH)
    c.until("C")
    c.send(run("select count(*) from pipe"), w.FLUSH)
    equal(w.rows(c.until("C")), [[b"2"]])
    equal(ids(), [])
    c.send(w.SYNC)
    equal(w.types(c.until_ready()), "Z")
    equal(ids(), [1, 2])
    # Who goes away without Sync has done nothing.
    c.send(insert(3), w.FLUSH)
    c.until("C")
    c.close()
    equal(ids(), [1, 2])


@claim
def messages_may_come_one_at_a_time():
    c = begin()
    for part in (w.parse("insert into pipe values (1)"), w.bind(),
                 w.execute(), w.close("P"), w.SYNC[:2], w.SYNC[2:]):
        c.send(part)
        time.sleep(0.02)
    equal(w.tags(c.until_ready()), ["INSERT 0 1"])
    equal(ids(c), [1])


@claim
def commit_and_rollback_end_the_transaction_within_it():
    c = begin()
    equal(asked(c, insert(1), run("commit"), insert(2), insert(1)),
          (["INSERT 0 1", "COMMIT", "INSERT 0 1"], "23505", b"I"))
    equal(ids(c), [1])
    equal(asked(c, insert(2), run("rollback"), insert(3))[1:], (None, b"I"))
    equal(ids(c), [1, 3])


@claim
def begin_makes_a_block_of_all_that_came_before():
    c = begin()
    equal(asked(c, insert(1), run("begin"), insert(2))[1:], (None, b"T"))
    equal(ids(), [])
    equal(asked(c, insert(1))[1:], ("23505", b"E"))
    equal(asked(c, run("rollback"), insert(3)),
          (["ROLLBACK", "INSERT 0 1"], None, b"I"))
    equal(ids(c), [3])


@claim
def a_savepoint_needs_a_block():
    c = begin()
    equal(asked(c, insert(1), run("savepoint a"))[1:], ("25P01", b"I"))
    equal(asked(c, insert(1), run("begin"), run("savepoint a"), insert(2),
                run("rollback to a"), run("commit"))[1:], (None, b"I"))
    equal(ids(c), [1])


@claim
def what_runs_outside_of_blocks_only_may_come_first():
    c = begin()
    c.query("drop database if exists pipe_db")
    for text in "create database pipe_db", "vacuum pipe", "discard all":
        c.send(insert(1), run(text), w.SYNC)
        e = w.error(c.until_ready())
        equal(e.get("C"), "25001", text)
        check("cannot be executed within a pipeline" in e["M"], e)
    equal(ids(c), [])
    # It is done at once, whatever comes after it.
    equal(asked(c, run("create database pipe_db"), insert(1), insert(1))[1],
          "23505")
    equal(ids(c), [])
    equal(asked(c, run("drop database pipe_db")),
          (["DROP DATABASE"], None, b"I"))


@claim
def settings_are_part_of_it():
    c = begin()
    c.query("set work_mem = '5MB'")
    equal(asked(c, run("set work_mem = '6MB'"), insert(1), insert(1))[1],
          "23505")
    equal(w.rows(c.query("show work_mem")), [[b"5MB"]])


@claim
def portals_live_until_sync():
    c = begin(1, 2, 3)
    c.send(w.parse("select id from pipe order by id"), w.bind(portal="p"),
           w.execute("p", 1), run("delete from pipe where id = 3"),
           w.execute("p", 1), w.SYNC)
    equal(w.rows(c.until_ready()), [[b"1"], [b"2"]])
    equal(asked(c, w.execute("p", 1))[1], "34000")


@claim
def copy_takes_part():
    c = begin()
    data = w.message("d", b"5\n6\n") + w.message("c")
    for first, last, want in ((insert(1), insert(6), []),
                              (b"", insert(6), []),
                              (b"", insert(7), [5, 6, 7])):
        # Sync within the copy means nothing.
        c.send(first, run("copy pipe from stdin"), w.SYNC, data, last, w.SYNC)
        equal(w.error(c.until_ready()).get("C"), None if want else "23505")
        equal(ids(c), want)


@claim
def a_simple_query_ends_it():
    c = begin()
    c.send(insert(1), insert(2), w.message("Q", w.string(
        "insert into pipe values (3); insert into pipe values (2)")))
    equal(w.error(c.until_ready())["C"], "23505")
    equal(ids(c), [])
    c.send(insert(1), w.message("Q", w.string("insert into pipe values (2)")))
    equal(w.tags(c.until_ready()), ["INSERT 0 1"] * 2)
    equal(ids(), [1, 2])


@claim
def a_begin_that_is_refused_leaves_no_block():
    c = begin()
    late = "begin isolation level serializable"
    c.send(insert(1), w.parse(late) + w.bind() + w.execute(), w.SYNC)
    got = c.until_ready()
    equal((w.error(got)["C"], got[-1][1]), ("25001", b"I"))
    got = c.query("insert into pipe values (1); " + late)
    equal((w.error(got)["C"], got[-1][1]), ("25001", b"I"))
    equal(ids(), [])


@claim
def a_commit_that_fails_is_told_at_sync():
    if os.environ.get("CLIENTS_ORACLE"):
        return  # DROP would wait there
    c = begin()
    c.send(insert(1), w.FLUSH)
    equal(w.tags(c.until("C")), ["INSERT 0 1"])
    equal(w.tags(w.Conn().query("set skaidb.ddl_wait = 0; drop table pipe")),
          ["SET", "DROP TABLE"])
    c.send(w.SYNC)
    got = c.until_ready()
    equal((w.types(got), w.error(got)["C"], got[-1][1]), ("EZ", "42P01", b"I"))


@claim
def a_statement_alone_costs_one_proposal():
    if os.environ.get("CLIENTS_ORACLE"):
        return  # has no trace
    c = begin()
    c.query("set skaidb.trace = on")
    for tail in b"", w.close("P"):
        c.send(insert(len(tail)), tail, w.SYNC)
        said = [w.fields(b)["M"] for t, b in c.until_ready() if t == "N"]
        equal([s.split()[1] for s in said], ["propose"], said)


main()
