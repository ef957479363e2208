"""The tables of large-data, their checksums, and the client that writes to them.

Every row follows from its id, and the client's transactions from their numbers. So the
checksums are computed here, and not taken from the cluster."""
import collections
import io
import random
import threading
import time

import psycopg2

from bounded_cluster import NODES, BoundedCluster
from claims import check, equal

# A page holds no body twice, and the nodes cannot compress random digits. Otherwise
# one disk would have room for all rows.
BODIES = 4099
ROW_BYTES = 1536  # on average
ACCOUNTS = 10007
SAMPLE_ROWS = 900
COPY_ROWS = 4000
# The second copy of a table that had all rows would fill the disks to their last byte.
THIRDS = {"events": 2, "orders": 1}


class Tables:
    def __init__(self, size: int):
        rng = random.Random(1)
        self.bodies = [
            rng.randbytes(rng.randrange(500, 1000)).hex().encode()
            for _ in range(BODIES)
        ]
        self.rows = {t: size * n // 3 // ROW_BYTES for t, n in THIRDS.items()}

    def bytes(self, table: str) -> int:
        return self.rows[table] * ROW_BYTES

    def sample(self, table: str) -> range:
        return range(0, self.rows[table], max(self.rows[table] // SAMPLE_ROWS, 1))

    def create(self, c: BoundedCluster, split: bool) -> None:
        """Loads a sample first, as the manual advises for a large import."""
        c.query("create database shop")
        for table, thirds in THIRDS.items():
            c.run(
                f"create table {table} (id bigint primary key, account int not null, "
                "amount int not null, body text not null)"
            )
            self.send(c, table, self.sample(table))
            if split:
                c.run(f"select skaidb.split('{table}', {NODES * thirds})")

    def parts(self) -> list[tuple[str, range]]:
        """The rows of each COPY, in an order that keeps all nodes at work."""
        parts = [
            (table, range(first, min(first + COPY_ROWS, rows)))
            for table, rows in self.rows.items()
            for first in range(0, rows, COPY_ROWS)
        ]
        random.Random(1).shuffle(parts)
        return parts

    def copy(self, c: BoundedCluster, part: tuple[str, range]) -> None:
        table, ids = part
        sample = self.sample(table)
        self.send(c, table, (i for i in ids if i not in sample))

    def send(self, c: BoundedCluster, table: str, ids) -> None:
        text = b"".join(
            b"%d\t%d\t%d\t%s\n" % (i, i % ACCOUNTS, i % 1000, self.bodies[i % BODIES])
            for i in ids
        )
        link = c.session()
        try:
            link.cursor().copy_expert(
                f"copy {table} from stdin", io.BytesIO(text), 1 << 18
            )
        finally:
            link.close()

    def order_of(self, transaction: int) -> int:
        return transaction * 1000003 % self.rows["orders"]

    def verify(self, c: BoundedCluster) -> int:
        """Checks that the tables have the loaded rows and the client's first
        transactions, and returns the number of those."""
        values = ", ".join(f"hashtext('{b.decode()}')" for b in self.bodies)
        hashes = c.run(f"select array[{values}]")[0][0]
        sums = {
            table: c.run(
                "select count(*), sum(id # hashtext(body)), sum(id # account), "
                f"sum((id + 1) * amount) from {table}"
            )[0]
            for table in THIRDS
        }
        transactions = sums["events"][0] - self.rows["events"]
        for table, got in sums.items():
            ids = range(self.rows[table] + (transactions if table == "events" else 0))
            raised = range(transactions if table == "orders" else 0)
            want = (
                len(ids),
                sum(i ^ hashes[i % BODIES] for i in ids),
                sum(i ^ i % ACCOUNTS for i in ids),
                sum((i + 1) * (i % 1000) for i in ids)
                + sum(self.order_of(t) + 1 for t in raised),
            )
            equal(got, want, "the checksums of " + table)
        self.verify_schema(c, sums["events"][0])
        return transactions

    def verify_schema(self, c: BoundedCluster, events: int) -> None:
        kind = c.run("select pg_typeof(amount)::text from orders limit 1")
        equal(kind, [("numeric",)])
        for account in 0, (events - 1) % ACCOUNTS, ACCOUNTS - 1:
            query = f"select id from events where account = {account}"
            plan = str(c.run("set enable_seqscan = off; explain " + query))
            check("events_account_idx" in plan, "the index is not used:", plan)
            equal(
                sorted(c.run("set enable_seqscan = off; " + query)),
                [(i,) for i in range(account, events, ACCOUNTS)],
                "the rows of an account",
            )


class Client(threading.Thread):
    """Each transaction adds an event and raises an order's amount. It is repeated
    until it has committed. The rate is one that jobs do not yield to."""

    PAUSE = 0.2
    RETRIED = {"40001", "40003", "57P03"}

    def __init__(self, c: BoundedCluster, tables: Tables):
        super().__init__(daemon=True)
        self.link, self.tables = c.session(), tables
        self.committed, self.longest = 0, 0.0
        self.raised: collections.Counter[int] = collections.Counter()
        self.errors: collections.Counter[str] = collections.Counter()
        self.over = threading.Event()
        self.failure: Exception | None = None

    def __enter__(self) -> "Client":
        self.start()
        return self

    def __exit__(self, kind, *rest) -> None:
        self.over.set()
        if kind is None:
            self.join(120)
            check(not self.is_alive(), "the client's transaction hangs")
            check(not self.failure, "the client has failed:", self.failure)

    def summary(self) -> str:
        return (
            f"client   {self.committed} transactions, "
            f"the longest {self.longest:.1f} s; errors {dict(self.errors)}"
        )

    def run(self) -> None:
        try:
            while not self.over.wait(self.PAUSE):
                begun = time.monotonic()
                self.transact()
                self.longest = max(self.longest, time.monotonic() - begun)
        except Exception as e:
            self.failure = e

    def execute(self, sql: str, *args):
        """Returns the cursor, or None if an attempt with an unknown outcome has
        turned out to be committed."""
        cursor, unknown = self.link.cursor(), False
        while True:
            try:
                cursor.execute(sql, args)
                return cursor
            except psycopg2.Error as e:
                if unknown and e.pgcode == "23505":
                    return None
                if e.pgcode not in self.RETRIED:
                    raise
                self.errors[e.pgcode] += 1
                unknown |= e.pgcode == "40003"
                time.sleep(self.PAUSE)

    def transact(self) -> None:
        event = self.tables.rows["events"] + self.committed
        order = self.tables.order_of(self.committed)
        self.execute(
            "insert into events values (%s, %s, %s, %s); "
            "update orders set amount = amount + 1 where id = %s",
            event,
            event % ACCOUNTS,
            event % 1000,
            self.tables.bodies[event % BODIES].decode(),
            order,
        )
        self.committed += 1
        self.raised[order] += 1
        equal(
            self.execute("select amount from orders where id = %s", order).fetchall(),
            [(order % 1000 + self.raised[order],)],
            f"the amount of order {order}",
        )
