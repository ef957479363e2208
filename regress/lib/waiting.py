"""Sessions in autocommit mode, and waits as pg_blocking_pids() reports them."""
import psycopg2

from claims import check, wait_for
from sessions import Later, one

opened = []


class Session(psycopg2.extensions.connection):
    pid = None


def session(dsn=""):
    c = psycopg2.connect(dsn, connection_factory=Session)
    c.autocommit = True
    c.pid = c.get_backend_pid()
    opened.append(c)
    return c


def close_all():
    while opened:
        opened.pop().close()


def run(c, *statements):
    for sql in statements:
        c.cursor().execute(sql)
    return c


def rows(c, sql):
    q = c.cursor()
    q.execute(sql)
    return q.fetchall()


def fails(c, sql, error):
    e = Later(c, sql).end()
    check(isinstance(e, error), sql, "gave", repr(e))


def blocked(c, sql, *by):
    """Starts the statement, and returns it once it waits for these sessions."""
    later, watcher = Later(c, sql), session()
    wait_for(lambda: not later.thread.is_alive() or
             sorted(one(watcher, "select pg_blocking_pids(%d)" % c.pid)) ==
             sorted(b.pid for b in by), 20, sql + " waits")
    check(later.thread.is_alive(), sql, "did not wait:", later.error)
    return later
