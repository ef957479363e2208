"""Several sessions of one test, by psycopg2: who has to wait for whom."""
import io
import threading

import psycopg2

from claims import check


def connect():
    return psycopg2.connect("")


def table(name, rows=4):
    c = connect()
    c.autocommit = True
    q = c.cursor()
    q.execute("drop table if exists %s" % name)
    q.execute("create table %s (id int primary key, n int)" % name)
    q.execute("insert into %s select g, 0 from generate_series(1, %d) g"
              % (name, rows))
    return c


def one(c, sql):
    q = c.cursor()
    q.execute(sql)
    return q.fetchone()[0]


class Later:
    """Runs a statement in a thread of its own, to see whether it waits."""

    def __init__(self, c, sql):
        self.error = self.rows = None
        self.c, self.sql = c, sql
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        try:
            q = self.c.cursor()
            if " to stdout" in self.sql:
                out = io.StringIO()
                q.copy_expert(self.sql, out)
                self.rows = out.getvalue().splitlines()
            else:
                q.execute(self.sql)
                self.rows = q.fetchall() if q.description else None
        except psycopg2.Error as e:
            self.error = e

    def waits(self):
        self.thread.join(0.3)
        return self.thread.is_alive()

    def end(self):
        self.thread.join(20)
        check(not self.thread.is_alive(), "still waits:", self.sql)
        return self.error
