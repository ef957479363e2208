#!/usr/bin/python3
"""Exclusion constraints and computed indexes beside other transactions."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main  # noqa: E402
from sessions import Later, connect, one  # noqa: E402

RULE = "exclude using gist (span with &&)"
LEVELS = ["begin", "begin isolation level repeatable read",
          "begin isolation level serializable"]
ATOMIC = ["begin atomic", "begin atomic partition (tenant = %d)"]


def session(*statements):
    c = connect()
    c.autocommit = True
    for sql in statements:
        c.cursor().execute(sql)
    return c


def table(rule=RULE):
    return session("drop table if exists exc",
                   "create table exc (tenant int, k int, span int4range,"
                   " primary key (tenant, k), %s) with (distribute_by = tenant)" % rule)


def book(k, lower, upper):
    return "insert into exc values (%d, %d, '[%d,%d)')" % (k, k, lower, upper)


def holder(begin, k, lower, upper):
    return session(begin.replace("%d", str(k)), book(k, lower, upper))


def outcome(later):
    return getattr(later.end(), "pgcode", None)


def waits_for(c, end, other, sql):
    """Returns the SQLSTATE that a statement gets after it has waited for c."""
    later = Later(other, sql)
    check(later.waits(), "did not wait:", sql, later.error)
    c.cursor().execute(end)
    return outcome(later)


@claim
def transactions_without_a_conflict_neither_wait_nor_fail():
    c = table()
    blocks = [holder(begin, k, k, k + 1) for k, begin in enumerate(2 * LEVELS + ATOMIC)]
    for b in reversed(blocks):
        b.cursor().execute("commit")
    equal(one(c, "select count(*) from exc"), len(blocks))


@claim
def a_conflict_waits_for_the_outcome_of_the_other_transaction():
    c = table()
    equal(waits_for(holder("begin", 1, 1, 5), "commit", c, book(2, 4, 9)), "23P01")
    a = session("begin", "savepoint s", book(3, 10, 15))
    b = session("begin")
    equal(waits_for(a, "rollback to s", b, book(4, 14, 19)), None)
    skip = book(5, 18, 20) + " on conflict do nothing"
    equal(waits_for(b, "commit", a, skip), None)
    a.cursor().execute("delete from exc where k = 1")
    equal(waits_for(a, "commit", c, book(2, 4, 9)), None)
    equal(one(c, "select array_agg(k order by k) from exc"), [2, 4])


@claim
def a_row_that_the_snapshot_lacks_still_conflicts():
    c = table()
    old = [session(LEVELS[1], "select from exc") for _ in range(2)]
    c.cursor().execute(book(1, 1, 5))
    equal(outcome(Later(old[0], book(2, 4, 9))), "23P01")
    equal(outcome(Later(old[1], book(2, 4, 9) + " on conflict do nothing")), "40001")


@claim
def the_atomic_forms_and_deferred_checks_fail_at_commit():
    for rule, begins in (RULE, ATOMIC), (RULE + " initially deferred", LEVELS + ATOMIC):
        c = table(rule)
        blocks = [holder(begin, k, k, 9) for k, begin in enumerate(begins)]
        c.cursor().execute(book(9, 8, 9))
        for b in blocks:
            equal(outcome(Later(b, "commit")), "23P01")
            b.close()  # An atomic block stays open, and DROP would wait for it.


@claim
def a_deadlock_is_detected():
    table()
    a, b = holder("begin", 1, 1, 5), holder("begin", 2, 11, 15)
    both = [Later(a, book(3, 12, 13)), Later(b, book(4, 2, 3))]
    equal({outcome(later) for later in both}, {"40P01", None})
    a.close()
    b.close()


@claim
def a_new_constraint_or_index_covers_the_rows_of_open_writers():
    c = table("check (true)")
    session(book(1, 1, 5), "create or replace function exc_end(int4range) returns int"
            " immutable language plpgsql as 'begin return upper($1); end'")
    add = "alter table exc add " + RULE
    equal(waits_for(holder("begin", 2, 4, 9), "commit", c, add), "23P01")
    add = "create unique index on exc (exc_end(span))"
    equal(waits_for(holder("begin", 3, 5, 9), "commit", c, add), "23505")
    session("drop table exc", "drop function exc_end")


main()
