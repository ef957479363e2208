"""READ COMMITTED clients that use every kind of lock, cannot deadlock, and never
retry. Any error, wrong total or slow statement fails the test:

    with Clients(cluster, longest=10, delay=2) as clients:
        with clients.during("a restart"):
            ...
"""
import collections
import contextlib
import random
import threading
import time
from typing import Any, Callable, Iterator

import psycopg2

from lib import Cluster
from claims import Failed, check, equal

LAYOUTS = ("range", "hash")
INVOICES, JOBS, ACCOUNTS = 4, 40, 100
# The padding lets the tables split.
SCHEMA = """
create schema {layout}; set search_path = {layout};
create table invoice (id int primary key, total int, pad text) {options};
create table line (invoice int references invoice, id uuid default gen_random_uuid(),
    primary key (invoice, id)) {options};
create table job (id int primary key, runs int, pad text) {options};
create table account (id int primary key, cents int, pad text) {options};
create table tally (id int primary key, n int) {options};
create table guarded (like tally including all) {options};
insert into invoice select i, 0, repeat('x', 300) from generate_series(0, 99) i;
insert into job select i, 0, repeat('x', 300) from generate_series(1, {jobs}) i;
insert into account select i, 0, repeat('x', 300) from generate_series(1, {accounts}) i;
insert into tally values (1, 0); insert into guarded values (1, 0)
"""


class Session:
    def __init__(self, clients: "Clients", gateway: int) -> None:
        self.clients = clients
        self.cursor = clients.cluster.connect(gateway).cursor()
        self.layout = self.sql = ""

    def wait(self, sql: str) -> Any:
        """Runs a statement that may wait for a lock. Returns its first value."""
        self.sql = sql
        self.cursor.execute(sql)
        self.rows = self.cursor.fetchall() if self.cursor.description else []
        return self.rows[0][0] if self.rows and self.rows[0] else None

    def run(self, sql: str) -> Any:
        begun = time.monotonic()
        notices = self.cursor.connection.notices
        notices.clear()
        value = self.wait(sql)
        seconds = time.monotonic() - begun
        if seconds > self.clients.delay:
            print(f"   {time.strftime('%T')}: {seconds:.2f} s: {sql}\n", *notices)
        self.clients.note_time(seconds, f"{self.layout}: {sql}")
        return value

    def linger(self) -> None:
        """Half of the time goes to short transactions, and half to long ones."""
        longest = self.clients.longest
        is_long = random.random() < 0.3 / longest
        self.clients.over.wait(random.uniform(0, longest if is_long else 0.3))

    def commit(self, total: str, amount: int = 1) -> None:
        self.run("commit")
        self.clients.count(self.layout, total, amount)


def pick_invoice() -> tuple[int, str, str]:
    """Returns its id, and two lock modes that conflict."""
    k = random.randrange(INVOICES)
    modes = [("update", "key share"), ("no key update", "share")][k % 2]
    return 100 // INVOICES * k, *modes


def close_invoice(s: Session) -> None:
    k, mode, _ = pick_invoice()
    total = s.wait(f"begin; select total from invoice where id = {k} for {mode}")
    lines = s.run(f"select count(*) from line where invoice = {k}")
    s.linger()
    s.run(f"delete from line where invoice = {k}")
    check(s.cursor.rowcount == lines, "a locked invoice has got a line")
    s.run(f"update invoice set total = {total + lines} where id = {k}")
    s.commit("closed", lines)


def add_line(s: Session) -> None:
    k, _, mode = pick_invoice()
    insert = f"insert into line values ({k})"
    if mode == "key share" and random.random() < 0.5:
        s.wait(insert)
        s.clients.count(s.layout, "lines", 1)
        return
    total = s.wait(f"begin; select total from invoice where id = {k} for {mode}")
    s.linger()
    equal(s.run(f"select total from invoice where id = {k}"), total)
    adds = random.random() < 0.8
    if adds:
        s.run(insert)
    s.commit("lines", adds)


def run_job(s: Session) -> None:
    s.run("begin")
    s.run("select id, runs from job order by runs, id limit 1 for update skip locked")
    k, runs = s.rows[0]
    s.run("savepoint a; select from job limit 3 for share skip locked")
    s.linger()
    s.run("rollback to a")
    s.run(f"update job set runs = {runs + 1} where id = {k}")
    s.commit("runs")


def count_under_lock(s: Session) -> None:
    table, lock, unlock = random.choice(
        [
            ("tally", "select pg_advisory_xact_lock(1)", None),
            ("tally", "select pg_advisory_lock(1)", "select pg_advisory_unlock(1)"),
            ("guarded", "lock guarded in exclusive mode", None),
            ("guarded", "lock guarded", None),
            ("guarded", "select from guarded for update", None),
        ]
    )
    s.wait("begin; " + lock)
    n = s.run(f"select n from {table}")
    s.linger()
    s.run(f"update {table} set n = {n + 1}")
    s.commit(table)
    check(not unlock or s.run(unlock), "an advisory lock was lost")


def move_money(s: Session) -> None:
    """Only one client writes the accounts, so each write is timed."""
    low, high = sorted(random.sample(range(1, ACCOUNTS + 1), 2))
    s.run(f"begin; update account set cents = cents - 1 where id = {low}")
    s.run(f"update account set cents = cents + 1 where id = {high}")
    s.run("commit")


def audit_by_cursor(s: Session) -> None:
    s.run("begin; declare c cursor for select cents from account order by id")
    s.run("fetch 10 from c")
    first = s.rows
    s.linger()
    s.run("fetch all from c")
    cents = [row[0] for row in first + s.rows]
    equal((len(cents), sum(cents)), (ACCOUNTS, 0))
    s.run("commit")


WORK = [
    *[close_invoice, add_line, run_job, count_under_lock] * 2,
    add_line,
    move_money,
    audit_by_cursor,
]
TOTALS = {
    "closed": "select sum(total) from invoice",
    "lines": "select sum(total) + (select count(*) from line) from invoice",
    "runs": "select sum(runs) from job",
    "tally": "select n from tally",
    "guarded": "select n from guarded",
}


class Clients:
    """A transaction lasts up to `longest` seconds. A statement that waits for no
    lock may take `delay` seconds."""

    def __init__(self, cluster: Cluster, longest: float, delay: float) -> None:
        self.cluster, self.longest, self.delay = cluster, longest, delay
        self.over, self.mutex = threading.Event(), threading.Lock()
        self.totals: collections.Counter[tuple[str, str]] = collections.Counter()
        self.errors: list[str] = []
        self.slowest: dict[str, tuple[float, str]] = {}
        self.chore = "the start"
        self.threads = [
            threading.Thread(target=self.work, args=x, daemon=True)
            for x in enumerate(WORK)
        ]

    def count(self, layout: str, total: str, amount: int) -> None:
        with self.mutex:
            self.totals[layout, total] += amount

    def note_time(self, seconds: float, sql: str) -> None:
        with self.mutex:
            before = self.slowest.get(self.chore, (0, ""))
            self.slowest[self.chore] = max(before, (seconds, sql))

    def work(self, number: int, transaction: Callable[[Session], None]) -> None:
        s = Session(self, number % len(self.cluster.gateways))
        try:
            while not self.over.wait(0.05):
                s.layout = random.choice(LAYOUTS)
                s.run("set search_path = " + s.layout)
                transaction(s)
        except (psycopg2.Error, Failed, LookupError, TypeError) as e:
            self.errors.append(
                f"{time.strftime('%T')} during {self.chore}:"
                f" {transaction.__name__} ({s.layout}): {s.sql}: {e!r}"
            )
        finally:
            s.cursor.connection.close()

    @contextlib.contextmanager
    def during(self, chore: str) -> Iterator[None]:
        self.chore = chore
        yield
        check(not self.errors, "a client has failed")

    def __enter__(self) -> "Clients":
        for layout in LAYOUTS:
            options = f"with (sharding = '{layout}')"
            self.cluster.query(
                SCHEMA.format(
                    layout=layout, options=options, jobs=JOBS, accounts=ACCOUNTS
                )
            )
        for t in self.threads:
            t.start()
        return self

    def __exit__(self, kind: object, *rest: object) -> None:
        self.over.set()
        for t in self.threads:
            t.join(60)
        for chore, (seconds, sql) in self.slowest.items():
            print(f"   {chore}: at most {seconds:.2f} s ({sql})")
        check(not self.errors, "\n".join(self.errors))
        if kind:
            return
        check(not any(t.is_alive() for t in self.threads), "a client hangs")
        for layout in LAYOUTS:
            for total, sql in TOTALS.items():
                stored = self.cluster.query(f"set search_path = {layout}; {sql}")[0][0]
                wanted = self.totals[layout, total]
                check(stored == wanted, layout, total, "is", stored, "not", wanted)
        check(sum(self.totals.values()), "no client has committed")
        check(max(self.slowest.values())[0] <= self.delay, "a statement was slow")
