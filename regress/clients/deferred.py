#!/usr/bin/python3
"""Deferred constraints beside other transactions, and as drivers see them."""
import os
import sys

from psycopg2 import errors, extensions

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main  # noqa: E402
from sessions import Later, connect, one  # noqa: E402


def run(c, *statements):
    for sql in statements:
        c.cursor().execute(sql)


def tables():
    c = connect()
    c.autocommit = True
    run(c, "drop table if exists dfr_child, dfr_parent",
        "create table dfr_parent (id int primary key,"
        " pos int unique initially deferred)",
        "create table dfr_child (id int primary key,"
        " p int constraint dfr_fk references dfr_parent initially deferred)",
        "insert into dfr_parent values (1, 1)")
    return c


def commit_fails(c, *kinds):
    e = Later(c, "commit").end()
    check(isinstance(e, kinds), "COMMIT gave", repr(e))
    equal(c.get_transaction_status(), extensions.TRANSACTION_STATUS_IDLE)
    return e


@claim
def a_failed_commit_names_the_constraint_and_ends_the_transaction():
    watch, a = tables(), connect()
    run(a, "insert into dfr_child values (1, 1), (2, 2)")
    e = commit_fails(a, errors.ForeignKeyViolation)
    equal((e.diag.constraint_name, e.diag.table_name), ("dfr_fk", "dfr_child"))
    equal(one(watch, "select count(*) from dfr_child"), 0)


@claim
def statements_of_one_query_string_share_their_deferred_checks():
    c = tables()
    run(c, "insert into dfr_child values (1, 2); insert into dfr_parent values (2, 2)")
    e = Later(c, "insert into dfr_child values (2, 3); select 1").end()
    check(isinstance(e, errors.ForeignKeyViolation), repr(e))
    equal(one(c, "select count(*) from dfr_child"), 1)


@claim
def a_parent_deleted_before_the_check_fails_the_child():
    other, a = tables(), connect()
    run(a, "insert into dfr_child values (1, 1)")
    run(other, "delete from dfr_parent")
    commit_fails(a, errors.ForeignKeyViolation)


@claim
def a_check_waits_for_the_transaction_that_deletes_the_parent():
    watch, a, b = tables(), connect(), connect()
    run(a, "delete from dfr_parent")
    run(b, "insert into dfr_child values (1, 1)")
    later = Later(b, "commit")
    check(later.waits(), "the child did not wait")
    a.commit()
    check(isinstance(later.end(), errors.ForeignKeyViolation), later.error)
    equal(one(watch, "select count(*) from dfr_child"), 0)


@claim
def the_second_commit_of_a_unique_value_fails():
    other, a = tables(), connect()
    run(a, "insert into dfr_parent values (2, 5)")
    run(other, "insert into dfr_parent values (3, 5)")
    commit_fails(a, errors.UniqueViolation)
    equal(one(other, "select id from dfr_parent where pos = 5"), 3)


main()
