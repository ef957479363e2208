"""Servers and checks for the tests of logical replication."""
import contextlib
import functools
import os
import shutil
import subprocess
import tempfile
from unittest import mock

import psycopg2
from lib import PG_BIN, Failed, check, equal, free_ports, wait_for


class Database:
    """One database of PostgreSQL or of a cluster, with one kept connection."""

    def __init__(self, ports, name="postgres"):
        self.ports, self.name, self.link = ports, name, None

    def conninfo(self, user="postgres"):
        return "host=%s port=%s user=%s dbname=%s" % (
            ",".join("127.0.0.1" for _ in self.ports),
            ",".join(map(str, self.ports)),
            user,
            self.name,
        )

    def connect(self, user="postgres", **more):
        c = psycopg2.connect(self.conninfo(user), connect_timeout=10, **more)
        c.autocommit = True
        return c

    def __call__(self, *statements):
        """Runs each, and returns the rows of the last."""
        if not self.link or self.link.closed:
            self.link = self.connect()
        cur = self.link.cursor()
        for sql in statements:
            cur.execute(sql)
        return cur.fetchall() if cur.description is not None else None

    def one(self, sql):
        return self(sql)[0][0]

    def state(self, sql):
        """The SQLSTATE of a statement; None if it succeeds."""
        try:
            self(sql)
        except psycopg2.Error as e:
            return e.pgcode
        return None

    def fresh(self, name):
        self("create database " + name)
        return Database(self.ports, name)

    def close(self):
        if self.link:
            self.link.close()

    def contents(self, table):
        return self('select t::text from %s t order by t::text collate "C"' % table)


def of_cluster(cluster):
    return Database([cluster.port + i for i in range(len(cluster.gateways))])


@functools.cache
def has_wal2json():
    """Debian's package of the plugin is optional."""
    library = subprocess.check_output([PG_BIN + "pg_config", "--pkglibdir"], text=True)
    return os.path.exists(os.path.join(library.strip(), "wal2json.so"))


class Postgres(Database):
    """A PostgreSQL server of the test's own."""

    def __init__(self, settings="", hba="", locale="C"):
        super().__init__([free_ports(1)])
        self.dir = tempfile.mkdtemp(prefix="skaidb-postgres.")
        if os.getuid() == 0:
            shutil.chown(self.dir, "postgres")
        self.run(
            "initdb",
            "-N",
            "-D",
            self.dir,
            "-U",
            "postgres",
            "--locale=" + locale,
            "--encoding=UTF8",
            "-A",
            "trust",
        )
        with open(os.path.join(self.dir, "postgresql.conf")) as f:
            if "output_plugin_libraries" in f.read():  # older releases lack it
                settings += (
                    "\noutput_plugin_libraries = 'pgoutput, test_decoding, wal2json'\n"
                )
        self.write(
            "postgresql.auto.conf",
            "wal_level = logical\n"
            "wal_retrieve_retry_interval = 100ms\nmax_wal_senders = 40\n"
            "max_replication_slots = 40\n"
            + settings,
        )
        self.write("pg_hba.conf", hba + "host all all 127.0.0.1/32 trust\n")
        self.start()

    def write(self, name, text):
        path = os.path.join(self.dir, name)
        with open(path, "w") as f:
            f.write(text)
        os.chmod(path, 0o600)
        if os.getuid() == 0:
            shutil.chown(path, "postgres")

    @staticmethod
    def run(name, *argv):
        user = ["runuser", "-u", "postgres", "--"] if os.getuid() == 0 else []
        p = subprocess.run(
            [*user, PG_BIN + name, *argv],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            cwd="/",
            check=False,
        )
        if p.returncode:
            raise Failed("%s: %s" % (name, p.stdout + p.stderr))

    def start(self):
        self.run(
            "pg_ctl",
            "-D",
            self.dir,
            "-w",
            "-s",
            "-l",
            self.dir + "/log",
            "-o",
            "-h 127.0.0.1 -p %d -k %s" % (self.ports[0], self.dir),
            "start",
        )

    def stop(self):
        self.close()
        self.run("pg_ctl", "-D", self.dir, "-w", "-s", "-m", "immediate", "stop")

    def log(self):
        with open(self.dir + "/log", errors="replace") as f:
            return f.read()

    def __enter__(self):
        return self

    def __exit__(self, kind, *rest):
        self.stop()
        if kind is not None:
            print(self.log()[-3000:])
        shutil.rmtree(self.dir)


@contextlib.contextmanager
def compiled_locale(language):
    """Yields the name of a locale for Postgres, which the system need not have."""
    name = language + ".UTF-8"
    with tempfile.TemporaryDirectory() as place:
        os.chmod(place, 0o755)
        subprocess.run(
            ["localedef", "-i", language, "-f", "UTF-8", os.path.join(place, name)],
            check=True,
            umask=0o022,
        )
        with mock.patch.dict(os.environ, LOCPATH=place):
            yield name


def caught_up(source, target, slot, seconds=60):
    """Waits until the subscriber has all that the publisher has committed."""
    wait_for(
        lambda: not target("select from pg_subscription_rel where srsubstate <> 'r'"),
        seconds,
        "the tables are copied",
    )
    lsn = source.one("select pg_current_wal_insert_lsn()")
    source("select pg_current_xact_id()")  # PostgreSQL flushes its log for a commit
    wait_for(
        lambda: source(
            "select from pg_replication_slots where slot_name = '%s' and "
            "confirmed_flush_lsn >= '%s'" % (slot, lsn)
        ),
        seconds,
        "slot %s reaches %s" % (slot, lsn),
    )


def same_rows(source, target, *tables):
    for table in tables:
        got, want = target.contents(table), source.contents(table)
        check(
            got == want,
            table,
            "differs:",
            [str(r)[:200] for r in set(got) ^ set(want)][:6],
            len(got),
            len(want),
        )


def same_states(here, oracle, statements):
    """Each statement has PostgreSQL's SQLSTATE."""
    for sql in statements:
        equal(here.state(sql), oracle.state(sql), sql)
