"""READ COMMITTED clients that use every kind of lock, cannot deadlock, and never
retry. Any error, wrong total or slow statement fails the test:

    with Clients(cluster, longest=10, delay=2) as clients:
        with clients.during("a restart"):
            ...
"""
import collections
import contextlib
import datetime
import os
import random
import threading
import time
from typing import Any, Callable, Iterator

import psycopg2.errors

from lib import Cluster
from claims import Failed, check, equal, wait_for

LAYOUTS = ("range", "hash")
INVOICES, JOBS, ACCOUNTS = 4, 40, 100
THINK_SECONDS = 0.2
ERRORS_MAX = 200
# The padding lets the tables split.
SCHEMA = """
create schema {layout}; set search_path = {layout};
create table invoice (id int primary key, total int, pad text) {options};
create table line (invoice int references invoice, id uuid default gen_random_uuid(),
    primary key (invoice, id)) {options};
create table job (id int primary key, runs int, pad text) {options};
create table account (id int primary key, cents int, pad text) {options};
create table tally (id int primary key, n int) {options};
create table shared (like tally including all) {options};
create table guarded (like tally including all) {options};
insert into invoice select i, 0, repeat('x', 300) from generate_series(0, 99) i;
insert into job select i, 0, repeat('x', 300) from generate_series(1, {jobs}) i;
insert into account select i, 0, repeat('x', 300) from generate_series(1, {accounts}) i;
insert into tally values (1, 0); insert into guarded values (1, 0)
"""
# In PostgreSQL's order. An X marks a conflict with the mode at that position.
TABLE_MODES = {
    "access share": ".......X",
    "row share": "......XX",
    "row exclusive": "....XXXX",
    "share update exclusive": "...XXXXX",
    "share": "..XX.XXX",
    "share row exclusive": "..XXXXXX",
    "exclusive": ".XXXXXXX",
    "access exclusive": "XXXXXXXX",
}


class LostRowLock(Failed):
    """Another client has passed a row lock. Its holder then rolls back."""


class Session:
    def __init__(self, clients: "Clients", number: int) -> None:
        self.clients, self.number = clients, number
        self.layout = self.sql = self.lock = ""
        self.longest_at = time.monotonic() + random.uniform(0, 4 * clients.longest)
        self.connect()

    def connect(self) -> None:
        self.gateway = self.clients.gateway_for(self.number)
        self.connection = self.clients.cluster.connect(
            self.gateway, options="-c skaidb.trace=on"
        )
        self.connection.notices = collections.deque(maxlen=200)
        self.cursor = self.connection.cursor()
        self.clients.connected_to[self.number] = self.gateway

    def run(self, sql: str, lock: str = "") -> Any:
        """Returns the statement's first value. If it may wait for a `lock`, its
        time counts from the last release of that lock."""
        self.sql, self.lock = sql, lock or self.lock
        self.connection.notices.clear()
        begun = time.monotonic()
        self.cursor.execute(sql)
        begun = max(begun, self.clients.released.get(lock, 0))
        self.clients.note_time(self, time.monotonic() - begun)
        self.rows = self.cursor.fetchall() if self.cursor.description else []
        return self.rows[0][0] if self.rows and self.rows[0] else None

    def release(self, sql: str) -> Any:
        """The next holder may get its reply before this session does."""
        self.note_release()
        return self.run(sql)

    def note_release(self) -> None:
        if self.lock:
            self.clients.released[self.lock] = time.monotonic()

    def linger(self) -> None:
        """Half of the time goes to short transactions, and half to long ones.
        One of each session has the full length."""
        longest = self.clients.longest
        seconds = random.uniform(0, longest if random.random() < 0.3 / longest else 0.3)
        if time.monotonic() > self.longest_at:
            seconds, self.longest_at = longest, float("inf")
        self.clients.over.wait(seconds)

    def commit(self, total: str, amount: int = 1) -> None:
        self.release("commit")
        self.clients.count(self.layout, total, amount)


def pick_invoice() -> tuple[int, str, str]:
    """Returns its id, and two lock modes that conflict."""
    k = random.randrange(INVOICES)
    modes = [("update", "key share"), ("no key update", "share")][k % 2]
    return 100 // INVOICES * k, *modes


def lock_invoice(s: Session, k: int, mode: str) -> Any:
    sql = f"begin; select total from invoice where id = {k} for {mode}"
    return s.run(sql, lock=f"{s.layout} {k}")


def close_invoice(s: Session) -> None:
    k, mode, _ = pick_invoice()
    total = lock_invoice(s, k, mode)
    lines = s.run(f"select count(*) from line where invoice = {k}")
    s.linger()
    s.run(f"delete from line where invoice = {k}")
    if s.cursor.rowcount != lines:
        raise LostRowLock("a locked invoice has got a line")
    s.run(f"update invoice set total = {total + lines} where id = {k}")
    s.commit("closed", lines)


def add_line(s: Session) -> None:
    k, _, mode = pick_invoice()
    insert = f"insert into line values ({k})"
    if mode == "key share" and random.random() < 0.5:
        s.run(insert, lock=f"{s.layout} {k}")
        s.clients.count(s.layout, "lines", 1)
        return
    total = lock_invoice(s, k, mode)
    s.linger()
    if s.run(f"select total from invoice where id = {k}") != total:
        raise LostRowLock("a locked invoice has been closed")
    adds = random.random() < 0.8
    if adds:
        s.run(insert)
    s.commit("lines", adds)


def follows_from_lost_lock(transaction: Callable[[Session], None], e: object) -> bool:
    """Only the lock of an invoice orders the writers of its lines. Without it, one
    can hold the lines and another the invoice, and each waits for the other."""
    if isinstance(e, psycopg2.errors.DeadlockDetected):
        return transaction in (close_invoice, add_line)
    return isinstance(e, (LostRowLock, psycopg2.errors.SerializationFailure))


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
            ("tally", "select pg_advisory_xact_lock_shared(1)", None),
            ("tally", "select pg_advisory_lock(1)", "select pg_advisory_unlock(1)"),
            ("guarded", "lock guarded in exclusive mode", None),
            ("guarded", "lock guarded", None),
            ("guarded", "select from guarded for update", None),
        ]
    )
    s.run("begin; " + lock, lock=table if table == "tally" else s.layout + table)
    count_or_read(s, table, counts="shared" not in lock)
    check(not unlock or s.release(unlock), "an advisory lock was lost")


def count_or_read(s: Session, table: str, counts: bool) -> None:
    n = s.run(f"select n from {table}")
    s.linger()
    if counts:
        s.run(f"update {table} set n = {n + 1}")
    else:
        equal(s.run(f"select n from {table}"), n)
    s.commit(table, counts)


def lock_in_any_mode(s: Session) -> None:
    position, mode = random.choice(list(enumerate(TABLE_MODES)))
    s.run(f"begin; lock shared in {mode} mode", lock=s.layout + "shared")
    held = s.clients.table_modes[s.layout]
    with s.clients.mutex:
        check(all(TABLE_MODES[m][position] != "X" for m in held), mode, "beside", held)
        held.append(mode)
    s.linger()
    with s.clients.mutex:
        held.remove(mode)
    s.release("commit")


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
    *[close_invoice, add_line, run_job, count_under_lock, lock_in_any_mode] * 2,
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
    """A transaction lasts up to `longest` seconds. A statement may take `delay`
    seconds, apart from its waits for other clients."""

    def __init__(self, cluster: Cluster, longest: float, delay: float) -> None:
        self.cluster, self.longest, self.delay = cluster, longest, delay
        self.over, self.mutex = threading.Event(), threading.Lock()
        self.totals: collections.Counter[tuple[str, str]] = collections.Counter()
        self.errors: list[str] = []
        self.slowest: dict[str, tuple[float, str]] = {}
        self.released: dict[str, float] = {}
        self.table_modes: dict[str, list[str]] = {layout: [] for layout in LAYOUTS}
        self.chore = "the start"
        # Below feature level 11, a change of leader loses row locks.
        self.may_lose_locks = False
        self.lost_locks = 0
        self.gateways = list(range(len(cluster.gateways)))
        self.connected_to: dict[int, int] = {}
        self.threads = [
            threading.Thread(target=self.work, args=x, daemon=True)
            for x in enumerate(WORK)
        ]

    def gateway_for(self, session: int) -> int:
        gateways = self.gateways
        return gateways[session % len(gateways)]

    @contextlib.contextmanager
    def without_gateway(self, gateway: int) -> Iterator[None]:
        """As behind a pool, each client leaves the gateway between two transactions."""
        everyone = self.gateways
        self.gateways = [g for g in everyone if g != gateway]
        wait_for(
            lambda: gateway not in self.connected_to.values(),
            60 + 10 * self.longest,
            "the clients leave the gateway",
        )
        yield
        self.gateways = everyone

    def count(self, layout: str, total: str, amount: int) -> None:
        with self.mutex:
            self.totals[layout, total] += amount

    def report(self, s: Session, what: str) -> None:
        """Times are in UTC, as in the logs. The load shows a starved machine."""
        error = (
            f"{datetime.datetime.now(datetime.timezone.utc):%T.%f} during {self.chore},"
            f" gateway {s.gateway + 1}, load {os.getloadavg()[0]:.1f}:"
            f" {s.layout}: {s.sql}: {what}"
        )
        with self.mutex:
            self.errors.append(error)
            print(f"   {error}\n", *s.connection.notices)

    def note_time(self, s: Session, seconds: float) -> None:
        if seconds > self.delay:
            self.report(s, f"delayed by {seconds:.2f} s")
        with self.mutex:
            before = self.slowest.get(self.chore, (0, ""))
            self.slowest[self.chore] = max(before, (seconds, f"{s.layout}: {s.sql}"))

    def work(self, number: int, transaction: Callable[[Session], None]) -> None:
        s = Session(self, number)
        while not self.over.wait(random.uniform(0, 2 * THINK_SECONDS)):
            try:
                if s.connection.closed or s.gateway != self.gateway_for(number):
                    s.connection.close()
                    s.connect()
                s.layout, s.lock = random.choice(LAYOUTS), ""
                s.run("set search_path = " + s.layout)
                transaction(s)
            except (psycopg2.Error, Failed, LookupError, TypeError) as e:
                if self.may_lose_locks and follows_from_lost_lock(transaction, e):
                    with self.mutex:
                        self.lost_locks += 1
                else:
                    self.report(s, f"{transaction.__name__}: {e!r}")
                s.note_release()
                s.connection.close()
        s.connection.close()

    @contextlib.contextmanager
    def during(self, chore: str) -> Iterator[None]:
        self.chore = chore
        print("  ", time.strftime("%T", time.gmtime()), chore)
        try:
            yield
        except psycopg2.Error as e:
            self.errors.append(f"{time.strftime('%T', time.gmtime())} {chore}: {e!r}")
        check(len(self.errors) < ERRORS_MAX, "too many violations")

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

    def stop(self) -> None:
        self.over.set()
        for t in self.threads:
            t.join(60)

    def compare_totals(self) -> None:
        for layout in LAYOUTS:
            for total, sql in TOTALS.items():
                stored = self.cluster.query(f"set search_path = {layout}; {sql}")[0][0]
                wanted = self.totals[layout, total]
                if stored != wanted:
                    self.errors.append(f"{layout} {total} is {stored}, not {wanted}")

    def __exit__(self, kind: object, error: object, *rest: object) -> None:
        self.stop()
        for chore, (seconds, sql) in self.slowest.items():
            print(f"   {chore}: at most {seconds:.2f} s ({sql})")
        print("  ", sum(self.totals.values()), "changes were counted")
        if error:
            self.errors.append(f"during {self.chore}: {error!r}")
        elif any(t.is_alive() for t in self.threads):
            self.errors.append("a client hangs")
        else:
            self.compare_totals()
        check(not self.errors, "\n".join(self.errors))
        check(sum(self.totals.values()), "no client has committed")
