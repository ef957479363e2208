#!/usr/bin/python3
"""Runs the commands of doc/manual/migrating.md under pgbench: from PostgreSQL to five
nodes, and on to a second PostgreSQL, while gateways and nodes are killed and a table
moves."""
import os
import subprocess
import tempfile
import threading

import psycopg2
from lib import PG_BIN, Cluster, check, equal, main, wait_for
from claims import claim
from manual_lib import blocks
from replication_lib import Database, Postgres, caught_up, of_cluster, same_rows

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


@claim
def the_manual_moves_a_database_in_and_out_under_load_and_faults():
    steps = iter(text for language, text in blocks("migrating") if language == "sh")
    with Postgres() as old, Postgres() as back, Cluster(
        nodes=5, groups=8
    ) as cluster, tempfile.TemporaryDirectory() as place:
        new = of_cluster(cluster)
        env = {
            **os.environ,
            "OLD": old.conninfo(),
            "NEW": new.conninfo(),
            "BACK": back.conninfo(),
            "PATH": PG_BIN + ":" + os.environ["PATH"],
        }

        def run(about, text=None):
            text = text or next(steps)
            check(about in text, "the manual's next step is another:", text)
            p = subprocess.run(
                ["bash", "-eo", "pipefail", "-c", text],
                cwd=place,
                env=env,
                capture_output=True,
                text=True,
                timeout=180,
                check=False,
            )
            equal(p.returncode, 0, text + p.stdout + p.stderr)
            return p.stdout

        run("pgbench", 'pgbench -qi "$OLD"')
        old(
            "create table orders (tenant int, id serial, primary key (tenant, id))",
            "insert into orders select g % 3 from generate_series(1, 10) g",
            "create sequence unused",
            "alter sequence unused restart with 50",
        )
        with pgbench(old):
            equal(run("relreplident"), "pgbench_history\n")
            run("pg_dump")
            run("distribute_by")
            with Auditor(new) as auditor:
                run("CREATE SUBSCRIPTION move_in")
                copied = next(steps)
                wait_for(
                    lambda: run("tables_copied", copied) == "t|\n", 120, "the copy ends"
                )
                run("lag")
                disturb(cluster, new, auditor, "subscriptions", (1, 2, 3))
        for about in "confirmed_flush_lsn", "checksums", "setval", "DROP SUBSCRIPTION":
            run(about)
        same_rows(old, new, *TABLES)
        equal(old("table pg_replication_slots"), [])
        equal(
            new("insert into orders values (1) returning id, nextval('unused')"),
            [(11, 50)],
        )

        with pgbench(new):
            run("CREATE SUBSCRIPTION way_back")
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
        equal(list(steps), [])
        check(
            set(old.contents("pgbench_history")) < set(back.contents("pgbench_history"))
        )


main()
