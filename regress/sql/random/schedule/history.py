"""Runs a schedule on the server under test, and records what its sessions see.

Time is counted in ticks. A tick sends one step, and lasts until each running statement
has answered or waits for another session's open transaction, without a cycle.
"""
import re
import select
import time

from migration.kinds import failure

from .model import PROBE, Step, is_ddl
from .server import in_cycles

HANG = 30  # seconds
FIRST_POLL, LAST_POLL = .01, .25
# After an error or ROLLBACK TO, pg_locks may still show a wait that is about to end.
# This time only saves the second run that would tell such a wait from a lasting one.
RELEASE = .02
LEVEL = re.compile(r"begin isolation level (\w+ ?\w*)")


class Event:
    """A step that was sent at `tick`, and answered at `ended`."""

    def __init__(self, step, tick, block):
        self.step, self.tick = step, tick
        self.session, self.sql = step.session, step.sql
        self.block = block  # the events of its transaction
        block.append(self)
        level = LEVEL.match(block[0].sql)
        self.level = level[1] if level else "read committed"
        self.waits = {}  # the sessions that it waited for, by tick
        self.ended = self.answer = None
        self.arrival = None  # its place among all answers
        self.in_block = None  # whether its transaction was still open afterwards

    @property
    def error(self):
        return failure(self.answer) if self.answer else ""


def probe_sql(step):
    return f"begin; {step.sql}; rollback"


class History:
    def __init__(self, server, schedule, patience=0):
        self.server, self.patience = server, max(patience, schedule.patience)
        self.events, self.running, self.blocks = [], {}, {}
        self.arrivals = 0
        self.state = self.definitions = None
        self.hung = None  # an event with neither an answer nor a lasting blocker
        server.prepare(schedule)
        todo = list(schedule.steps)
        while not self.hung and (step := self.next_step(todo)):
            if self.is_useful(step):
                self.send(step)
                self.settle()
        if self.hung:
            server.abandon(self.running)
            return
        self.state = server.state()
        if server.changed and any(is_ddl(e.sql) for e in self.events):
            self.definitions = server.definitions()

    def status(self, session):
        return self.server.sessions[session].state

    def next_step(self, todo):
        """Puts off the steps of waiting sessions, and rolls back what stays open."""
        for at, step in enumerate(todo):
            if step.session not in self.running:
                return todo.pop(at)
        return next((Step(session, "rollback") for session in range(PROBE)
                     if session not in self.running and self.status(session) != "I"),
                    None)

    def is_useful(self, step):
        if step.session == PROBE:
            return not any(e.step.unordered for e in self.running.values())
        if self.status(step.session) == "I":
            return not step.sql.startswith(("commit", "rollback"))
        if self.status(step.session) == "E":
            return step.sql.startswith(("commit", "rollback"))
        return not step.sql.startswith("begin")

    def send(self, step):
        if self.status(step.session) == "I":
            self.blocks[step.session] = []
        event = Event(step, len(self.events), self.blocks[step.session])
        self.events.append(event)
        self.running[step.session] = event
        self.server.start(step.session,
                          probe_sql(step) if step.session == PROBE else step.sql)

    def collect(self, seconds):
        """Takes the answers that arrive in that time, and returns whether any did."""
        sessions = self.server.sessions
        sockets = {sessions[number].sock: number for number in self.running}
        ready = select.select(sockets, [], [], seconds)[0]
        for number in map(sockets.get, ready):
            if sessions[number].has_answered(0):
                event = self.running.pop(number)
                event.answer, event.ended = self.server.finish(number), self.now()
                event.in_block = self.status(number) != "I"
                event.arrival, self.arrivals = self.arrivals, self.arrivals + 1
                if number == PROBE and event.in_block:
                    self.server.run(PROBE, "rollback")
        return bool(ready)

    def now(self):
        return len(self.events) - 1

    def lasting_waits(self):
        """The waits-for graph, or None if a statement can still go on by itself."""
        edges = {
            number: {b for b in blockers if b in self.running or self.status(b) != "I"}
            for number, blockers in self.server.blockers(list(self.running)).items()}
        if edges.get(PROBE):
            self.server.cancel(PROBE)
        elif all(edges.values()) and not in_cycles(edges):
            return edges
        return None

    def settle(self):
        deadline, pause = time.monotonic() + HANG + self.patience, FIRST_POLL
        while self.running:
            # A statement that has waited will probably go on waiting.
            is_new = any(not e.waits for e in self.running.values())
            if self.collect(pause if is_new else pause - FIRST_POLL * .9):
                continue
            if edges := self.lasting_waits():
                released = any(e.ended == self.now()
                               and (e.error or e.sql.startswith("rollback to"))
                               for e in self.events)
                if self.collect(max(self.patience, RELEASE * released)):
                    continue
                for number, event in self.running.items():
                    event.waits[self.now()] = edges[number]
                return
            if time.monotonic() > deadline:
                self.hung = max(self.running.values(), key=lambda e: e.tick)
                return
            pause = min(pause * 2, LAST_POLL)

    def waiting(self, tick):
        return [e for e in self.events if tick in e.waits]
