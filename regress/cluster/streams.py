#!/usr/bin/python3
"""Random transactions give the same change stream as on PostgreSQL.

STREAM_SEEDS=7 or 1-20 chooses the seeds. STREAM_WITHOUT=ddl,large leaves out
kinds of statement (stream_workload.py), or plugins.
"""
import contextlib
import functools
import io
import itertools
import os
import random
import select
import threading
import time

import psycopg2.extras
from lib import LONG, Cluster, check, equal, main, wait_for
from claims import claim
from replication_lib import Postgres, has_wal2json, of_cluster
from stream_formats import (BEGIN, COMMIT, Pgoutput, TestDecoding, Wal2json,
                            difference, without_empty)
from stream_workload import SCHEMA, Step, Workload

FULL = LONG or os.environ.get("SKAIDB_FULL") == "1"
WITHOUT = set(filter(None, os.environ.get("STREAM_WITHOUT", "").split(",")))
PLUGINS = {"test_decoding", "pgoutput", "wal2json"}
servers = contextlib.ExitStack()
numbers = itertools.count()


def seeds(quick, full):
    first, _, last = os.environ.get("STREAM_SEEDS", "").partition("-")
    if first:
        return range(int(first), int(last or first) + 1)
    return range(1, (full if FULL else quick) + 1)


def new_postgres():
    return servers.enter_context(Postgres("fsync = off\nautovacuum = off\n"))


oracle_server = functools.cache(new_postgres)


@functools.cache
def cluster(groups):
    return Cluster(groups=groups)


def formats():
    """Makers of readers. Each reader gets a slot."""
    found = [TestDecoding, functools.partial(Pgoutput, "everything"),
             functools.partial(Pgoutput, "some_rows,no_deletes")]
    if has_wal2json():
        found += [functools.partial(Wal2json, version) for version in (1, 2)]
    return [make for make in found if make().plugin not in WITHOUT]


@contextlib.contextmanager
def databases(server, makers):
    """Yields a database of `server` and one of the oracle, with their slots."""
    dbs = [s.fresh("d%d" % next(numbers)) for s in (server, oracle_server())]
    for db in dbs:
        db(SCHEMA)
        for i, make in enumerate(makers):
            db("select pg_create_logical_replication_slot('%s_%d', '%s')"
               % (db.name, i, make().plugin))
    try:
        yield dbs
    finally:
        for db in dbs:
            db.close()
            drop = ("select pg_drop_replication_slot(slot_name) from "
                    "pg_replication_slots where database = current_database()")
            wait_for(lambda db=db, drop=drop: not db.state(drop) and not db(drop), 60,
                     "the slots are dropped")
            db.close()


def run(link, step):
    """Returns the step's command tag, or its SQLSTATE."""
    cur = link.cursor()
    guarded = (step.guarded and link.info.transaction_status
               == psycopg2.extensions.TRANSACTION_STATUS_INTRANS)
    if guarded:
        cur.execute("savepoint guard")
    try:
        if step.data is None:
            cur.execute(step.sql)
            return cur.statusmessage
        cur.copy_expert(step.sql, io.StringIO(step.data))
        return "COPY %d" % cur.rowcount
    except psycopg2.Error as e:
        if link.closed:
            raise
        if guarded:
            cur.execute("rollback to guard")
        return e.pgcode


class Oracle:
    """Runs steps on PostgreSQL, and notes its LSN after each."""

    def __init__(self, db):
        self.db, self.link, self.steps = db, db.connect(), []

    def run(self, step):
        result = run(self.link, step)
        lsn = self.db.one("select pg_current_wal_insert_lsn() - '0/0'")
        self.steps.append((int(lsn), step))
        # Without a record in between, the next change would have the message's LSN,
        # and PostgreSQL may swap the two.
        if "emit_message" in step.sql:
            self.db("select pg_current_xact_id()")
        return result


def drain(db, slot, reader):
    """Returns the pairs of LSN and event that wait in a slot."""
    # PostgreSQL flushes its log for a commit that has written.
    db("create temp table flush (n int); drop table flush")
    rows = db(
        "select lsn - '0/0', data from pg_logical_slot_get_binary_changes("
        "'%s_%d', null, null, %s)"
        % (db.name, slot, ", ".join("'%s', '%s'" % o for o in reader.options.items()))
    )
    return without_empty((int(lsn), reader.read(bytes(data))) for lsn, data in rows)


def events(stream):
    return [event for _, event in stream]


def check_positions(stream):
    """Unlike PostgreSQL's, which are equal within one COPY, they all rise."""
    lsns = [lsn for lsn, event in stream if event != BEGIN]
    check(all(x < y for x, y in zip(lsns, lsns[1:])), "LSNs do not rise:", lsns)


def compare(server, seed, rounds, inspect=None):
    """Each round reads a backlog of some transactions, across their DDL."""
    workload, makers = Workload(seed, WITHOUT - PLUGINS), formats()
    with databases(server, makers) as (db, reference):
        oracle = Oracle(reference)
        with contextlib.closing(db.connect()) as link, contextlib.closing(oracle.link):
            for _ in range(rounds):
                oracle.steps.clear()
                for _ in range(workload.pick(1, 5, 20)):
                    for step in workload.transaction():
                        equal(run(link, step), oracle.run(step), "seed %d: %s" % (
                            seed, "\n    ".join(s.sql for _, s in oracle.steps[-12:])))
                for slot, make in enumerate(makers):
                    got, want = (drain(d, slot, make()) for d in (db, reference))
                    found = difference(events(got), want, oracle.steps)
                    check(not found, "seed %d," % seed, make().plugin, make().options,
                          found)
                    if inspect and make is TestDecoding:
                        inspect(got, want, oracle.steps)


def compare_cluster(groups, seed):
    compare(of_cluster(cluster(groups)), seed, 6,
            lambda got, *_: check_positions(got))


@claim
def streams_are_equal_on_one_shard():
    for seed in seeds(1, 8):
        compare_cluster(1, seed)


@claim
def streams_are_equal_on_many_shards():
    for seed in seeds(1, 8):
        compare_cluster(16, seed + 1000 * ("STREAM_SEEDS" not in os.environ))


@claim
def postgresql_equals_itself_and_a_damaged_stream_does_not():
    caught = []

    def damage(got, want, steps):
        got = events(got)
        for i, (x, y) in enumerate(zip(got, got[1:])):
            if i % 5 == 0:
                check(difference(got[:i] + got[i + 1:], want, steps), "lost:", x)
                check(difference(got[:i] + [x] + got[i:], want, steps), "twice:", x)
            if x != y and (x.rows & y.rows or COMMIT in (x, y)):
                swapped = got[:i] + [y, x] + got[i + 2:]
                check(difference(swapped, want, steps), "swapped:", x, y)
                caught.append(i)

    # Other plans visit the rows in another order.
    other = new_postgres()
    other("alter role postgres set enable_seqscan = off",
          "alter role postgres set enable_bitmapscan = off",
          "alter role postgres set enable_hashjoin = off")
    for seed in seeds(1, 2):
        compare(other, seed, 10, damage)
    check(caught, "no stream was damaged")


# ---- kills ----


class Writer(threading.Thread):
    """Runs each transaction until its outcome is known. Its first statement inserts
    its number, so it cannot commit twice."""

    # Classes of SQLSTATE that an outage causes.
    OUTAGE = ("08", "40", "53", "55P03", "57", "58", "72")

    def __init__(self, db, seed):
        super().__init__(daemon=True)
        # A repeated transaction would repeat an immediate message.
        self.workload = Workload(seed, WITHOUT - PLUGINS | {"immediate_message"})
        self.db, self.link = db, None
        self.transactions, self.error = [], None
        self.allowed, self.over = threading.Semaphore(0), False
        self.ordered = 0

    def order(self, count):
        """Lets it work until `count` more transactions have ended."""
        while self.ordered < len(self.transactions) + count:
            self.ordered += 1
            self.allowed.release()

    def attempt(self, steps):
        if not self.link or self.link.closed:
            self.link = self.db.connect()
        for i, step in enumerate(steps):
            result = run(self.link, step)
            exists = i == 1 and result == "23505"
            if exists or result.startswith(self.OUTAGE):
                self.link.close()
                return exists
        # COMMIT too may be the first to find the number.
        return True

    def succeeds(self, steps):
        try:
            return self.attempt(steps)
        except psycopg2.Error:
            if self.link:
                self.link.close()
            return False

    def run(self):
        try:
            while self.allowed.acquire() and not self.over:
                steps = self.workload.transaction(in_block=True)
                # Some fail for ever at that level.
                steps[0] = Step(steps[0].sql.replace("serializable", "repeatable read"))
                steps.insert(
                    1, Step("insert into done values (%d)" % len(self.transactions)))
                wait_for(functools.partial(self.succeeds, steps), 120, "it commits")
                self.transactions.append(steps)
        except Exception as e:
            self.error = e

    def finish(self):
        self.over = True
        self.allowed.release()
        self.join()
        if self.link:
            self.link.close()
        if self.error:
            raise self.error


class Consumer:
    """Keeps whole transactions, and forgets the rest when its connection ends."""

    def __init__(self, db, make, r):
        self.db, self.make, self.r = db, make, r
        self.kept = {}  # events by the LSN of their commit, in the order of arrival
        self.cur = None

    def connect(self):
        self.reader, self.open = self.make(), []
        # Either the server or the consumer remembers the position.
        self.start = self.r.choice((0, max(self.kept, default=0)))
        self.cur = psycopg2.connect(
            self.db.conninfo(), connect_timeout=10,
            connection_factory=psycopg2.extras.LogicalReplicationConnection).cursor()
        self.cur.start_replication(self.db.name + "_0", start_lsn=self.start,
                                   options=self.reader.options)

    def close(self):
        if self.cur:
            self.cur.connection.close()
        self.cur = None

    def keep(self, lsn):
        check(lsn > self.start, "a transaction from before the start:", self.open)
        if lsn in self.kept:
            equal(self.open, self.kept[lsn], "a repeated transaction")
        else:
            check(lsn > max(self.kept, default=0), "a late transaction:", self.open)
        self.kept[lsn], self.open = self.open, []

    def take(self):
        """Returns whether a message has arrived."""
        try:
            if not self.cur:
                self.connect()
            m = self.cur.read_message()
            if not m:
                select.select([self.cur], [], [], 0.05)
                return False
            event = self.reader.read(m.payload)
            if event:
                self.open.append(event)
            if event == COMMIT:
                self.keep(m.data_start)
            # Some consumers confirm every message, even within a transaction, and
            # some add one to its LSN.
            if self.r.random() < 0.3:
                lsn = m.data_start + self.r.randrange(2)
                self.cur.send_feedback(flush_lsn=lsn, force=True)
            return True
        except psycopg2.Error as e:
            check(not e.pgcode or e.pgcode.startswith(Writer.OUTAGE + ("55006",)), e)
            self.close()
            time.sleep(0.05)
            return False

    def stream(self):
        return without_empty((0, e) for kept in self.kept.values() for e in kept)


def consume(consumer, writer, enough):
    deadline = time.monotonic() + 120
    while not enough(consumer.take()):
        check(not writer.error, "the writer has failed:", writer.error)
        check(time.monotonic() < deadline, "the stream stands still")


def survive(server, seed, faults):
    """Calls each of `faults` after a random message, while a writer works. The
    consumer dies in between."""
    r = random.Random(seed)
    make = formats()[seed % len(formats())]
    with databases(server, [make]) as (db, reference):
        writer, consumer = Writer(db, seed), Consumer(db, make, r)

        def by_chance(arrived):
            if not arrived:
                writer.order(2)
            return arrived and r.random() < 0.03

        with contextlib.closing(consumer):
            writer.start()
            try:
                for fault in faults:
                    for action in consumer.close, consumer.close, fault:
                        consume(consumer, writer, by_chance)
                        writer.order(4)
                        action()
                consume(consumer, writer, by_chance)
            finally:
                writer.finish()
            # Every slot gets this, so nothing is under way once it has arrived.
            last = Step("insert into plain values (-1, 424242)")
            wait_for(lambda: writer.succeeds([Step("select"), last]), 60, "it commits")
            writer.link.close()
            consume(consumer, writer, lambda _: consumer.kept and any(
                "424242" in e.text for e in consumer.kept[max(consumer.kept)]))
        oracle = Oracle(reference)
        with contextlib.closing(oracle.link):
            for step in itertools.chain(*writer.transactions, [last]):
                oracle.run(step)
        want = drain(reference, 0, make())
        found = difference(events(consumer.stream()), want, oracle.steps)
        check(not found, "seed %d," % seed, make().plugin, make().options, found)


def restart(*processes):
    for p in processes:
        p.kill()
    for p in processes:
        p.start()
    for p in processes:
        wait_for(p.listens, 60, p.name + " listens")


@claim
def nothing_is_missed_when_the_consumer_and_a_node_are_killed():
    for seed in seeds(1, 3):
        c = cluster(16)
        victim = random.Random(seed).choice(c.nodes)
        survive(of_cluster(c), seed, [functools.partial(restart, victim)])


@claim
def nothing_is_missed_when_gateways_or_all_nodes_are_killed():
    for seed in seeds(1, 3):
        c = cluster(16 if seed % 2 else 1)
        victims = [c.gateways[:1], c.gateways, c.nodes, c.nodes[1:2]]
        random.Random(seed).shuffle(victims)
        survive(of_cluster(c), seed, [functools.partial(restart, *v) for v in victims])


@claim
def postgresql_misses_nothing_when_it_is_killed():
    server = new_postgres()

    def crash():
        server.stop()
        server.start()

    for seed in seeds(1, 2):
        survive(server, seed, [crash, crash])


if __name__ == "__main__":
    try:
        main()
    finally:
        servers.close()
