"""Lets one backend of PostgreSQL run at a time.

Backends that wake together race for the next lock. So a backend that waits is stopped
with SIGSTOP, and continues only when the caller chooses it. PostgreSQL's deadlock
detector is off, because the caller chooses the victim too.
"""
import os
import signal
import time

from .history import HANG
from .server import in_cycles

SETTINGS = "set deadlock_timeout = '1h'"
SOON, LATE = .002, .03  # seconds until the next look for a wait
ROW_WAITS = ("transactionid", "tuple", "spectoken")
AWAITED = "select locktype from pg_locks where pid = %d and not granted"
# The waits for a lock's holders, without those for earlier requests in its queue.
HOLDERS = """with l as materialized (select pid, mode, granted, (locktype, database,
        relation, page, tuple, virtualxid, transactionid, classid, objid,
        objsubid)::text as object from pg_locks where pid in (%s))
    select w.pid, w.mode, h.pid, h.mode from l w join l h using (object)
    where not w.granted and h.granted and w.pid <> h.pid"""
# For each mode, from the weakest to the strongest, those that conflict with it.
CONFLICTS = {b"AccessShareLock": ".......x", b"RowShareLock": "......xx",
             b"RowExclusiveLock": "....xxxx", b"ShareUpdateExclusiveLock": "...xxxxx",
             b"ShareLock": "..xx.xxx", b"ShareRowExclusiveLock": "..xxxxxx",
             b"ExclusiveLock": ".xxxxxxx", b"AccessExclusiveLock": "xxxxxxxx"}


def is_asleep(pid):
    with open(f"/proc/{pid}/stat", "rb") as f:
        return f.read().rpartition(b") ")[2].startswith(b"S")


class Stepper:
    def __init__(self, server):
        self.server, self.stopped = server, set()

    def run(self, number, sql, pause=LATE):
        """Returns the answer, or None if the statement waits."""
        self.server.start(number, sql)
        return self.proceed(number, pause)

    def resume(self, number):
        self.release(number)
        return self.proceed(number, LATE)

    def cancel(self, number):
        self.server.cancel(number)
        self.release(number)
        return self.server.finish(number)

    def release(self, number):
        self.stopped.remove(number)
        os.kill(self.server.sessions[number].pid, signal.SIGCONT)

    def proceed(self, number, pause):
        session, deadline = self.server.sessions[number], time.monotonic() + HANG
        while not session.has_answered(pause):
            # A backend that is not yet asleep may hold the lock manager's own locks.
            if self.server.blockers([number])[number] and is_asleep(session.pid):
                os.kill(session.pid, signal.SIGSTOP)
                self.stopped.add(number)
                return None
            assert time.monotonic() < deadline, "PostgreSQL neither answers nor waits"
            pause = min(pause * 2, LATE)
        return self.server.finish(number)

    def waits(self):
        """The waits-for graph. A backend without blockers has got its lock."""
        return self.server.blockers(sorted(self.stopped)) if self.stopped else {}

    def waits_for_row(self, number):
        query = AWAITED % self.server.sessions[number].pid
        return any(row[0].decode() in ROW_WAITS
                   for row in self.server.admin.must(query).rows)

    def deadlocked(self):
        """The sessions in cycles that PostgreSQL cannot end by reordering a queue."""
        numbers, edges = self.server.numbers, {}
        query = HOLDERS % ", ".join(map(str, numbers))
        for waiter, wanted, holder, held in self.server.admin.must(query).rows:
            if dict(zip(CONFLICTS, CONFLICTS[wanted])).get(held) == "x":
                edges.setdefault(numbers[int(waiter)], set()).add(numbers[int(holder)])
        return in_cycles(edges)

    def abandon(self):
        running = sorted(self.stopped)
        for number in running:
            self.server.cancel(number)
        for number in running:
            self.release(number)
        for number in running:
            self.server.finish(number)
        self.server.abandon([])
