#!/usr/bin/python3
"""Runs random interleavings of two or three transactions beside PostgreSQL.

usage: interleavings.py [SEED ... | --fresh SECONDS]

skaidb (PGPORT) runs a race first. PostgreSQL (ORACLE_PORT) then replays the statements
in the same order, and must give the same answers and leave the same rows. The rules:

1. A transaction that skaidb aborts with 40001 or 40P01 is rolled back or left out.
2. A statement that waited may begin at any time during its wait.
3. The replay uses REPEATABLE READ for SERIALIZABLE, since the two servers choose other
   victims. If all transactions are serializable, a serial order must also explain them.
4. ON CONFLICT DO NOTHING need not wait for the writer of a row that it can see.
5. An UPDATE that keeps the key need not fail a concurrent foreign key check. PostgreSQL
   fails the check if the writer had also locked the row FOR UPDATE.
"""
import itertools
import os
import random
import re
import select
import sys
import time
from collections import Counter, namedtuple

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../lib"))
import pgwire  # noqa: E402
import races  # noqa: E402
import tiny_shards  # noqa: E402

FULL = os.environ.get("SKAIDB_FULL") == "1"
FAILED_ONCE = [346308566, 72149131, 65821, 191980, 1821988769, 1330976894]
SEEDS = [*range(2000 if FULL else 100), *FAILED_ONCE,
         *(races.FIRST_VARIED_SEED + i for i in range(600 if FULL else 30))]
ABORTS = ("40001", "40P01")
PATIENCE = 60  # seconds

Answer = namedtuple("Answer", "error tags rows")


class Step:
    """A statement of one transaction. `began` and `ended` count the steps sent."""

    def __init__(self, txn, sql, began):
        self.txn, self.sql, self.began = txn, sql, began
        self.ended = self.answer = None


def ask(conn, sql):
    messages = conn.query(sql)
    assert not pgwire.error(messages), (sql, pgwire.error(messages))
    return sorted(row[0].decode() for row in pgwire.rows(messages))


class Server:
    def __init__(self, port, settings=""):
        self.admin, *self.conns = (pgwire.Conn(port=port, timeout=PATIENCE)
                                   for _ in range(4))
        self.drop()
        ask(self.admin, f"create role {races.ROLE}; set search_path = races")
        self.pids = [ask(c, f"{settings}; set search_path = races;"
                            f" set role {races.ROLE}; select pg_backend_pid()")[0]
                     for c in self.conns]
        self.port, self.ddl = port, None

    def drop(self):
        ask(self.admin, "drop schema if exists races cascade")
        ask(self.admin, f"drop role if exists {races.ROLE}")

    def prepare(self, ddl):
        if ddl != self.ddl:
            for sql in ["drop schema if exists races cascade", "create schema races",
                        f"grant usage on schema races to {races.ROLE}", *ddl]:
                ask(self.admin, sql)
            ask(self.admin, races.ROWS)
            tiny_shards.split(["shelf", "item", "part"], self.port)
        self.ddl = ddl


class Race:
    """Sends `script`, a list of (transaction, statement). A statement whose connection
    is waiting for a lock is put off, and an error ends its transaction."""

    def __init__(self, server, script):
        self.server, self.steps = server, []
        self.running, self.open, self.failed = {}, set(), set()
        ask(server.admin, races.ROWS)
        script = list(script)
        while script or self.open:
            # A replay has no more statements where only skaidb had an error.
            ended = self.open - set(self.running) - {txn for txn, _ in script}
            script += [(txn, "rollback") for txn in sorted(ended)]
            ready = next((s for s in script if s[0] not in self.running), None)
            if ready:
                script.remove(ready)
                self.send(*ready)
            else:
                assert self.collect(PATIENCE), f"a deadlock was not detected:\n{self}"
            self.settle()
        self.state = ask(server.admin, races.STATE)

    def send(self, txn, sql):
        if txn in self.failed:
            return
        self.running[txn] = Step(txn, sql, len(self.steps))
        self.steps.append(self.running[txn])
        self.open.add(txn)
        self.server.conns[txn].send(pgwire.message("Q", pgwire.string(sql)))

    def collect(self, seconds):
        """Takes the answers that arrive in that time, and returns whether any did."""
        sockets = {self.server.conns[txn].sock: txn for txn in self.running}
        ready = select.select(sockets, [], [], seconds)[0]
        for txn in map(sockets.get, ready):
            step, messages = self.running.pop(txn), self.server.conns[txn].until_ready()
            step.ended = len(self.steps) - 1
            step.answer = Answer(pgwire.error(messages).get("C"), pgwire.tags(messages),
                                 sorted(b",".join(v or b"" for v in row).decode()
                                        for row in pgwire.rows(messages)))
            if step.answer.error:
                self.failed.add(txn)
                ask(self.server.conns[txn], "rollback")
            if messages[-1][1] != b"T":
                self.open.remove(txn)
        return bool(ready)

    def is_blocked(self, txn):
        pids = self.server.pids
        blockers = ask(self.server.admin,
                       f"select unnest(pg_blocking_pids({pids[txn]}))")
        return any(pids[other] in blockers for other in self.open)

    def settle(self):
        """Waits until every running statement is blocked by an open transaction."""
        deadline = time.monotonic() + PATIENCE
        while self.running and (self.collect(.01)
                                or not all(map(self.is_blocked, self.running))):
            assert time.monotonic() < deadline, f"a statement hangs:\n{self}"

    def outcome(self, txns):
        """Which error a statement reports first is left open."""
        return self.state, [[bool(s.answer.error) or s.answer
                             for s in self.steps if s.txn == t]
                            for t in txns]

    def __str__(self):
        return "".join(f"  {s.began} {'ABC'[s.txn]}: {s.sql}\n      "
                       + f"after {s.ended}: " * (s.ended != s.began)
                       + f"{s.answer and (s.answer.error or s.answer[1:])}\n"
                       for s in self.steps)


def replays(steps):
    """Yields the scripts that the rules allow, beginning with the original order."""
    times = [[s.ended + .5] if s.answer.error in ABORTS else
             [s.began] + [t + tie for t in range(s.ended, s.began, -1)
                          for tie in (.6, .4)]
             for s in steps]
    for chosen in itertools.product(*times):
        yield tuple((s.txn, "rollback" if s.answer.error in ABORTS else
                     s.sql.replace("serializable", "repeatable read"))
                    for _, s in sorted(zip(chosen, steps), key=lambda pair: pair[0]))


def without_waits(script, steps):
    """Replaces each INSERT that did nothing by a lookup of the conflicting row."""
    idle = {s.txn for s in steps if "INSERT 0 0" in s.answer.tags}
    return tuple((t, re.sub(r"values \(((\d+),.*)\) on conflict do nothing",
                            r"select \1 where not exists"
                            r" (select from item where \2 in (id, code))", sql)
                  if t in idle else sql) for t, sql in script)


def with_key_kept(script):
    """Weakens FOR UPDATE in the transactions that also update rows."""
    writers = {t for t, sql in script if " set " in sql}
    return tuple((t, sql.replace(" for update", " for no key update")
                  if t in writers else sql) for t, sql in script)


def serial_orders(steps, txns):
    for order in itertools.permutations(txns):
        yield tuple((t, s.sql) for t in order for s in steps if s.txn == t)


def check(seed, skaidb, oracle, seen):
    """Returns a report if PostgreSQL cannot explain the seed's race."""
    txns, ddl = races.transactions(seed), races.schema(seed).ddl
    skaidb.prepare(ddl)
    oracle.prepare(races.schema(seed, oracle=True).ddl)
    race = Race(skaidb, races.script(seed, txns))
    seen.update(s.answer.error for s in race.steps if s.answer.error)
    seen["waits"] += sum(s.ended != s.began for s in race.steps)
    aborted = {s.txn for s in race.steps if s.answer.error in ABORTS}
    kept = [t for t in range(len(txns)) if t not in aborted]
    allowed = [*replays(race.steps), *replays([s for s in race.steps if s.txn in kept])]
    allowed += [without_waits(s, race.steps) for s in allowed]
    demands = [(kept, allowed + [with_key_kept(s) for s in allowed])]
    if all("serializable" in statements[0] for statements in txns):
        committed = [t for t in kept
                     if t not in race.failed and txns[t][-1] == "commit"]
        demands.append((committed, list(serial_orders(race.steps, committed))))
    for judged, scripts in demands:
        if all(Race(oracle, s).outcome(judged) != race.outcome(judged)
               for s in dict.fromkeys(scripts)):
            theirs = Race(oracle, scripts[0])
            return (";\n".join(ddl) + f"\nskaidb:\n{race}  {race.state}\n"
                    f"PostgreSQL:\n{theirs}  {theirs.state}")
    return None


def fresh(seconds):
    deadline = time.monotonic() + seconds
    first = races.FIRST_VARIED_SEED + random.randrange(10 ** 9)
    print("interleavings from seed", first, flush=True)
    return itertools.takewhile(lambda _: time.monotonic() < deadline,
                               itertools.count(first))


def main(args):
    seeds = fresh(int(args[1])) if "--fresh" in args else map(int, args or SEEDS)
    servers = (Server(os.environ["PGPORT"]),
               Server(os.environ["ORACLE_PORT"], "set deadlock_timeout = 50"))
    seen, passed, failed = Counter(), 0, 0
    for seed in seeds:
        report = check(seed, *servers, seen)
        if report:
            print(f"FAIL interleaving {seed}\n{report}", flush=True)
        passed, failed = passed + (not report), failed + bool(report)
    for server in servers:
        server.drop()
    print("interleavings met",
          ", ".join(f"{what}: {n}" for what, n in sorted(seen.items())))
    print(f"{passed} passed, {failed} failed")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
