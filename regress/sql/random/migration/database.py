"""The tester's database on one server, and sessions in it."""
import select
import subprocess
import time

import pgwire
from servers import answer

PATIENCE = 120  # seconds
COPY_DATA = " from stdin;\n"
RESET_SEQUENCES = "select reset_sequences(%d)"
# The objects in "public" outlive the scripts, which do not alter them.
COMMON = [
    *(f"create extension {name}"
      for name in ("citext", "hstore", "ltree", "pg_trgm", "btree_gist")),
    """create collation caseless
       (provider = icu, locale = 'und-u-ks-level2', deterministic = false)""",
    "create table notes (what text)",
    "grant all on notes to public",
    """create function note() returns trigger language plpgsql as $$ begin
         insert into public.notes values (concat_ws(' ', tg_name, tg_table_name, tg_op,
                                                    old::text, new::text));
         return new;
       end $$""",
    """create function reset_sequences(n int) returns void security definer
       language plpgsql as $$ begin
         perform setval(oid, n) from pg_class where relkind = 'S';
       end $$""",
    "alter default privileges grant all on tables to alice",
    "alter default privileges grant all on sequences to alice"]
CLEAR = """drop publication if exists pub1, pub2;
    drop schema if exists app, aux, tmp cascade; delete from public.notes"""
SCHEMAS = """create schema app; create schema aux;
    grant all on schema app, aux to public"""
SETTINGS = "set search_path = app, aux, public; set timezone = 'UTC'"


class Session(pgwire.Conn):
    def __init__(self, port, database):
        super().__init__(port=port, database=database, timeout=PATIENCE)
        self.state = "I"
        self.unsupported = None  # the warning 0A000, until the caller resets it
        self.context = ""  # of the last error
        self.pid = int(self.value("select pg_backend_pid()"))

    def start(self, statement, after=""):
        """The rows of a COPY follow the statement as in a psql script."""
        sql, copy, data = statement.partition(COPY_DATA)
        messages = [pgwire.message("Q", pgwire.string(sql + copy + after))]
        if copy:
            messages += [pgwire.message("d", data.removesuffix("\\.").encode()),
                         pgwire.message("c")]
        self.send(*messages)

    def has_answered(self, seconds):
        """A statement may send notices and rows before it waits."""
        while self.buf[-6:-1] != b"Z\0\0\0\5":
            if not select.select([self.sock], [], [], seconds)[0]:
                return False
            piece = self.sock.recv(65536)
            if not piece:
                raise pgwire.Closed("closed")
            self.buf += piece
        return True

    def finish(self):
        """The next answer, with its rows sorted."""
        messages = self.until_ready()
        got = answer(messages)
        self.state = got.state
        self.unsupported = next((pgwire.fields(body)["M"] for kind, body in messages
                                 if kind == "N" and b"\0C0A000\0" in body),
                                self.unsupported)
        if got.error:
            self.context = pgwire.error(messages).get("W", "")
            return got._replace(tags=[], columns=[], rows=[], state=None)
        rows = got.rows + [[body] for kind, body in messages if kind == "d"]
        # Only built-in types have the same OID on both servers.
        columns = [(name, oid if oid < 10000 else 0) for name, oid in got.columns]
        return got._replace(rows=sorted(rows, key=repr), columns=columns, state=None)

    def run(self, sql, after=""):
        self.start(sql, after)
        return self.finish()

    def must(self, sql):
        got = self.run(sql)
        assert not got.error, (sql, got.error)
        return got

    def value(self, sql):
        return self.must(sql).rows[0][0].decode()


def create_roles(port):
    admin = Session(port, "postgres")
    for role in ("alice", "bob"):
        if admin.value(f"select to_regrole('{role}') is null") == "t":
            admin.must(f"create role {role}")
    admin.close()


class Database:
    def __init__(self, port, name):
        self.port, self.name, self.session = port, name, None
        self.admin = Session(port, "postgres")
        self.version = int(self.admin.value("show server_version_num")) // 10000
        self.create()

    def create(self):
        if self.session:
            self.session.close()
        self.admin.must(f"drop database if exists {self.name} with (force)")
        self.admin.must(f"create database {self.name}")
        self.session = Session(self.port, self.name)
        for sql in COMMON:
            self.session.must(sql)

    def clear(self):
        """Drops what a script has made, and returns the answer to that."""
        self.session.unsupported = None
        if self.session.state != "I":
            self.session.must("rollback")
        self.session.must("reset role; reset all; deallocate all; " + SETTINGS)
        got = self.session.run(CLEAR)
        if got.error:
            self.create()
            self.clear()
        # A script that has ended early leaves different numbers of notes.
        return got._replace(tags=[])

    def has_restarted(self):
        """Whether a crash has ended all sessions. Waits for the recovery then."""
        if not select.select([self.admin.sock], [], [], 10)[0]:
            return False
        deadline = time.monotonic() + PATIENCE
        while subprocess.run(["pg_isready", "-q", "-p", str(self.port)]).returncode:
            if time.monotonic() > deadline:
                return False
            time.sleep(1)
        return True
