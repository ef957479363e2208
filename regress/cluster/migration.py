#!/usr/bin/python3
"""Runs the commands of doc/manual/migrating.md: from PostgreSQL to a cluster, and on to
a second PostgreSQL. SKAIDB_POSTGRES_BIN names the programs of another PostgreSQL."""
import getpass
import os
import re
import subprocess
import tempfile
import threading

import psycopg2
from lib import HERE, PG_BIN, Cluster, check, equal, main, wait_for
from claims import claim
from manual_lib import blocks
from replication_lib import (
    Database,
    Postgres,
    caught_up,
    compiled_locale,
    of_cluster,
    same_rows,
)

TABLES = ["pgbench_" + t for t in ("accounts", "tellers", "branches", "history")] + [
    "orders"
]
TOTALS = (
    "select "
    + ", ".join(
        "(select coalesce(sum(%s), 0) from pgbench_%s)" % pair
        for pair in (
            ("abalance", "accounts"),
            ("tbalance", "tellers"),
            ("bbalance", "branches"),
            ("delta", "history"),
        )
    )
    + ", (select count(*) from pgbench_history)"
)


class Repeating(threading.Thread):
    """Calls a function until its block ends, and keeps the first failure."""

    def __init__(self, step):
        super().__init__()
        self.step, self.ending, self.error = step, threading.Event(), None

    def run(self):
        try:
            while not self.ending.wait(0.05):
                self.step()
        except Exception as e:
            self.error = e

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *rest):
        self.ending.set()
        self.join()
        if self.error:
            raise self.error


def pgbench(db):
    """A kill ends a run, and the next one goes on."""
    return Repeating(
        lambda: subprocess.run(
            [
                PG_BIN + "pgbench",
                "-n",
                "--random-seed=1",
                "-c",
                "4",
                "-T",
                "2",
                "-R",
                "200",
                db.conninfo(),
            ],
            capture_output=True,
            check=False,
            timeout=120,
        )
    )


class Auditor(Repeating):
    def __init__(self, db):
        super().__init__(self.look)
        self.db, self.transactions = Database(db.ports, db.name), 0

    def look(self):
        try:
            *sums, count = self.db(TOTALS)[0]
        except (psycopg2.OperationalError, psycopg2.InterfaceError):
            return
        check(
            len(set(sums)) == 1 and count >= self.transactions,
            sums,
            count,
            self.transactions,
        )
        self.transactions = count

    def sees_progress(self):
        goal = self.transactions + 300
        wait_for(
            lambda: self.error or self.transactions >= goal,
            120,
            "more transactions arrive",
        )


def disturb(cluster, db, auditor, view, nodes):
    def worker():
        return db("select gateway from skaidb.%s where state = 'streaming'" % view)

    address = wait_for(worker, 120, "it streams")[0][0]
    gateway = next(g for g in cluster.gateways if g.option("listen") == address)
    db.close()
    gateway.kill()
    auditor.sees_progress()
    gateway.start()
    db("alter table pgbench_tellers set (nodes = %s)" % ["skai%d" % n for n in nodes])
    for node in cluster.nodes[nodes[0] - 1], cluster.nodes[nodes[-1] - 1]:
        node.kill()
        auditor.sees_progress()
        node.start()
        wait_for(
            lambda: all(m[1] == "up" for m in cluster.members().values()),
            60,
            "it is back",
        )
    wait_for(lambda: not db("table skaidb.transitions"), 120, "the table has moved")


class Page:
    """The page's commands, for the database `shop` of three servers."""

    def __init__(self, place, old, cluster, back):
        self.steps = [t for language, t in blocks("migrating") if language == "sh"]
        self.unused, self.place = set(self.steps), place
        self.databases = [
            Database(s.ports, "shop") for s in (old, of_cluster(cluster), back)
        ]

    def shell(self, text):
        env = {**os.environ, "PATH": PG_BIN + ":" + os.environ["PATH"]}
        env.update(zip(("OLD", "NEW", "BACK"), (d.conninfo() for d in self.databases)))
        p = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", text],
            cwd=self.place,
            env=env,
            capture_output=True,
            encoding="utf-8",
            timeout=180,
            check=False,
        )
        equal(p.returncode, 0, text + p.stdout + p.stderr)
        return p.stdout

    def run(self, about, returning=False):
        """Runs the step that mentions `about`; on the way back, with its names."""
        (text,) = (t for t in self.steps if about in t)
        self.unused.discard(text)
        if returning:
            text = text.replace("$NEW", "$BACK").replace("$OLD", "$NEW")
            text = text.replace("move_in", "way_back")
        return self.shell(text)

    def prepare(self):
        for about in "postgres_version", "--roles-only", "--schema-only", "distribute_":
            self.run(about)

    def copy(self):
        self.run("CREATE SUBSCRIPTION move_in")
        wait_for(lambda: self.run("tables_copied") == "t|\n", 120, "the copy ends")
        self.run("lag")

    def switch(self, returning=False):
        for about in "confirmed_flush_lsn", "checksums", "setval", "DROP SUBSCRIPTION":
            self.run(about, returning)

    def definitions(self, server):
        """The statements of a dump of the roles and the database, in any order."""
        text = self.shell(
            f'pg_dumpall --roles-only -d "${server}"; '
            f'pg_dump --create --schema-only --no-subscriptions "${server}"'
        )
        text = re.sub(r"(?m)^(--|\\).*\n| /\* skaidb: .*? \*/", "", text)
        text = text.replace("GRANTED BY founder", "GRANTED BY postgres")
        own = re.compile(r"(CREATE|ALTER) ROLE (postgres|%s)\b" % getpass.getuser())
        return {s for s in map(str.strip, text.split(";\n")) if not own.match(s)}


@claim
def the_manual_moves_roles_privileges_and_a_locale_in_and_out():
    with (
        compiled_locale("en_US") as locale,
        Postgres(locale=locale) as first,
        Postgres(locale=locale) as second,
        Cluster(groups=1, options=["--hba-file", HERE + "/migration.hba"]) as cluster,
        tempfile.TemporaryDirectory() as place,
    ):
        page = Page(place, first, cluster, second)
        old, new, back = page.databases
        page.shell(f'psql -X -f "{HERE}/migration.sql" "$OLD dbname=postgres"')
        equal(page.run("relreplident"), "")
        equal(page.run("rolpassword"), "visitor\n")
        old("alter role visitor password 'grün'")
        page.prepare()
        page.copy()
        old("update plant set name = 'Ölweide' where name = 'fern'")
        page.switch()
        wanted = page.definitions("OLD")
        equal(page.definitions("NEW") ^ wanted, set())

        ordered = "select name from plant order by 1"
        equal(new(ordered), [("Érable",), ("Ölweide",), ("Zinnia",), ("樹",)])
        for user in "gardener", "visitor":
            new.connect(user, password="grün").close()
            try:
                new.connect(user, password="wrong").close()
            except psycopg2.OperationalError:
                continue
            check(False, user, "needs no password")

        page.run("CREATE SUBSCRIPTION way_back")
        caught_up(new, back, "way_back")
        new(
            "update plant set name = 'éclair' where name = 'Zinnia'",
            "delete from plant where name = 'Érable'",
            "insert into orders (tenant, plant) values (1, '樹')",
        )
        page.switch(returning=True)
        equal(page.unused, set())
        equal(page.definitions("BACK") ^ wanted, set())
        equal(back(ordered), [("éclair",), ("Ölweide",), ("樹",)])
        equal(back("insert into orders (tenant) values (1) returning id"), [(6,)])


@claim
def the_manual_moves_a_database_in_and_out_under_load_and_faults():
    with Postgres() as first, Postgres() as second, Cluster(
        nodes=5, groups=8
    ) as cluster, tempfile.TemporaryDirectory() as place:
        page = Page(place, first, cluster, second)
        old, new, back = page.databases
        first("create database shop")
        page.shell('pgbench -qi "$OLD"')
        old(
            "create table orders (tenant int, id serial, primary key (tenant, id))",
            "insert into orders select g % 3 from generate_series(1, 10) g",
            "create sequence unused",
            "alter sequence unused restart with 50",
        )
        with pgbench(old):
            equal(page.run("relreplident"), "pgbench_history\n")
            page.prepare()
            with Auditor(new) as auditor:
                page.copy()
                disturb(cluster, new, auditor, "subscriptions", (1, 2, 3))
        page.switch()
        same_rows(old, new, *TABLES)
        equal(old("table pg_replication_slots"), [])
        equal(
            new("insert into orders values (1) returning id, nextval('unused')"),
            [(11, 50)],
        )

        with pgbench(new):
            page.run("CREATE SUBSCRIPTION way_back")
            caught_up(new, back, "way_back", 120)
            wait_for(
                lambda: len(new("table pg_replication_slots")) == 1,
                60,
                "the copies end",
            )
            with Auditor(back) as auditor:
                disturb(cluster, new, auditor, "replication_slots", (3, 4, 5))
        caught_up(new, back, "way_back", 120)
        same_rows(new, back, *TABLES)
        check(
            set(old.contents("pgbench_history")) < set(back.contents("pgbench_history"))
        )


main()
