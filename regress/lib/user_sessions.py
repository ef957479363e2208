"""Sessions that use tables beside a schema change, at the second gateway."""
import concurrent.futures

import psycopg2

from claims import check, wait_for


class Session:
    def __init__(self, owner, gateway):
        self.cluster, self.pool = owner.cluster, owner.pool
        self.cur = self.cluster.connect(
            gateway, options="-c statement_timeout=60s").cursor()
        self.pid = self.cur.connection.get_backend_pid()
        self.input = None  # a file for COPY FROM STDIN

    def run(self, sql):
        """Returns the rows, None, or an SQLSTATE."""
        try:
            if sql.startswith("copy ") and self.input:
                self.cur.copy_expert(sql, self.input)
                return None
            self.cur.execute(sql)
        except psycopg2.Error as e:
            return e.pgcode
        return self.cur.fetchall() if self.cur.description else None

    def blocked(self, sql, by):
        """Returns the future of a statement once it waits for that session."""
        result = self.pool.submit(self.run, sql)
        wait_for(lambda: result.done() or self.cluster.query(
            "select %s = any (pg_blocking_pids(%s))", (by.pid, self.pid))[0][0], 30,
                 sql + " waits")
        check(not result.done(), sql, "did not wait:",
              result.done() and result.result())
        return result


class Sessions:
    def __init__(self, cluster):
        self.cluster, self.opened = cluster, []
        self.pool = concurrent.futures.ThreadPoolExecutor(8)

    def open(self, sql=None, gateway=1):
        session = Session(self, gateway)
        self.opened.append(session)
        if sql:
            session.cur.execute(sql)
        return session

    def fresh(self, schema):
        """Closes all sessions, and returns one at the first gateway."""
        while self.opened:
            self.opened.pop().cur.connection.close()
        return self.open(schema, gateway=0)
