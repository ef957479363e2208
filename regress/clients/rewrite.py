#!/usr/bin/python3
"""Table rewrites beside other sessions. PostgreSQL would block the writers."""
import os
import sys

from psycopg2 import errors

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
from claims import check, claim, equal, main, wait_for  # noqa: E402
from sessions import Later, connect, one  # noqa: E402

ROWS = 3000
LOCK = 7301
# Stops at the last row, when the online pass has read all the others.
CONVERT = ("alter table rw alter v type int using (v || coalesce(case when id = %d"
           " then pg_advisory_lock_shared(%d)::text end, ''))::int" % (ROWS, LOCK))


def session():
    c = connect()
    c.autocommit = True
    return c


def run(c, *statements):
    for sql in statements:
        c.cursor().execute(sql)


def table():
    c = session()
    run(c, "drop table if exists rw",
        "create table rw (id int primary key, v text unique)",
        "insert into rw select i, i from generate_series(1, %d) i" % ROWS)
    return c


class PausedRewrite:
    """A rewrite of rw that stands still in its online pass until end()."""

    def __init__(self):
        self.gate, self.session = session(), session()
        run(self.gate, "select pg_advisory_lock(%d)" % LOCK)
        run(self.session, "set work_mem = '64kB'")  # the log goes to disk
        self.statement = Later(self.session, CONVERT)
        wait_for(lambda: one(self.gate, "select count(*) from pg_locks"
                             " where objid = %d and not granted" % LOCK),
                 20, "the rewrite to reach the last row")

    def end(self):
        run(self.gate, "select pg_advisory_unlock_all()")
        error = self.statement.end()
        run(self.session, "select pg_advisory_unlock_all()")
        return error


def type_of_v(c):
    return one(c, "select pg_typeof(v)::text from rw where id = %d" % ROWS)


@claim
def writes_during_the_copy_are_carried_over():
    c = table()
    rewrite = PausedRewrite()
    run(c, "delete from rw where id <= 300",
        "update rw set v = '-' || v where id between 301 and 600",
        "update rw set id = -id where id between 601 and 700",
        "insert into rw values (0, '1')")
    equal(type_of_v(c), "text")
    sums = "select array[count(*), sum(id), sum(id * v::int::bigint)::bigint] from rw"
    before = one(c, sums)
    equal(rewrite.end(), None)
    equal(one(c, sums), before)
    run(c, "insert into rw values (1, 2), (2, 301)")
    error = Later(c, "insert into rw values (3, -301)").end()
    check(isinstance(error, errors.UniqueViolation), repr(error))
    equal((one(c, "select id from rw where v = 601"), type_of_v(c)), (-601, "integer"))


@claim
def rows_that_are_corrected_during_the_copy_are_no_error():
    c = table()
    run(c, "update rw set v = 'x' where id = 1", "update rw set v = '03' where id = 2")
    rewrite = PausedRewrite()
    run(c, "update rw set v = id where id <= 2")
    equal(rewrite.end(), None)
    equal(one(c, "select count(*) from rw where v = id"), ROWS)


@claim
def a_duplicate_written_during_the_copy_fails_the_statement():
    c = table()
    rewrite = PausedRewrite()
    run(c, "insert into rw values (0, '01')")
    error = rewrite.end()
    check(isinstance(error, errors.UniqueViolation), repr(error))
    equal((one(c, "select count(*) from rw"), type_of_v(c)), (ROWS + 1, "text"))


@claim
def a_cancelled_rewrite_leaves_the_table_free():
    c = table()
    rewrite = PausedRewrite()
    rewrite.session.cancel()
    error = rewrite.statement.end()
    check(isinstance(error, errors.QueryCanceled), repr(error))
    run(rewrite.gate, "select pg_advisory_unlock_all()")
    run(c, "alter table rw add note text")
    equal(type_of_v(c), "text")


@claim
def schema_changes_that_waited_find_the_new_table():
    c = table()
    for sql, after in (("create index rw_i on rw (id)", "to_regclass('rw_i') notnull"),
                       ("drop table if exists rw", "to_regclass('rw') isnull")):
        rewrite = PausedRewrite()
        later = Later(session(), sql)
        check(later.waits(), "it did not wait:", sql)
        equal((rewrite.end(), later.end()), (None, None))
        equal(one(c, "select " + after), True)


@claim
def a_cursor_fails_only_if_it_reads_a_column_that_was_dropped():
    for query, error in (("select count(n) from rw_cursor", "40001"),
                         ("select n from rw_cursor where id = 1", "40001"),
                         ("select sum(id) from rw_cursor", None)):
        other = session()
        other.cursor().execute(
            "drop table if exists rw_cursor;"
            "create table rw_cursor (id int primary key, n int);"
            "insert into rw_cursor values (1, 1)")
        reader = connect()
        reader.cursor().execute("declare c cursor for " + query)
        other.cursor().execute("set skaidb.ddl_wait = 0; alter table rw_cursor drop n")
        other.cursor().execute("update rw_cursor set id = id")
        # A new statement makes the reader's gateway learn of the change.
        wait_for(lambda: one(reader, "select count(*) from pg_attribute where "
                             "attrelid = 'rw_cursor'::regclass and attisdropped"),
                 30, "the dropped column")
        equal(getattr(Later(reader, "fetch c").end(), "pgcode", None), error)
        reader.close()


main()
