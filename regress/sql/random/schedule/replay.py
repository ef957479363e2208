"""Tries to make PostgreSQL repeat a history, by one plan.

A replay ends at the first answer that differs. Until then it collects the history's
claims that it confirms: each tick of a wait, each conflict error, and each probe. A
statement that had a conflict error is made to fail here too, confirmed or not, so that
the later answers can still be compared.
"""
import re
from collections import namedtuple

from migration.accepted import accepted
from migration.kinds import compare, failure
from migration.pair import OUTSIDE_BLOCKS

from . import reads
from .history import probe_sql
from .model import PROBE, is_ddl, sees_locks
from .server import in_cycles
from .stepper import LATE, SOON, Stepper

CONFLICTS = ("40001", "40P01", "55P03", "72000")
DEFERRED = "set constraints all immediate"
OWN_DEADLOCK = "a deadlock that only PostgreSQL has"
LOCK_ORDER = "the order in which a statement locks its rows"
REWRITE = re.compile(r"alter table .*( type |random\(\))")
REFERENCE = re.compile(r"update \w+ set (item|shelf) = (\d+) ")
ORDER = re.compile(r"order by (\w+(?: desc)?)")

# `starts` has pairs of an event's tick and the later tick at which it is sent instead.
# `first` has the ticks of the events that go first when several can. The transactions
# that begin at the ticks in `weak` take FOR NO KEY UPDATE in place of FOR UPDATE. If
# the event at the tick `outlasts` waits, the other transactions roll back; for a
# deadlock, only the idle ones.
Plan = namedtuple("Plan", "starts first weak outlasts",
                  defaults=[frozenset(), (), frozenset(), None])
# `kind` is "waits", "fails" or "locks".
Claim = namedtuple("Claim", "tick kind event")
# `theirs` is PostgreSQL's answer, or a text. The final state has no event.
Mismatch = namedtuple("Mismatch", "tick event theirs")
# PostgreSQL makes an event wait that had ended in the history.
Pass = namedtuple("Pass", "event blockers for_row")


class Stop(Exception):
    """The replay cannot go on."""


def claims(history):
    found = []
    for e in history.events:
        found += [Claim(tick, "waits", e) for tick in e.waits]
        if e.session == PROBE:
            found += [Claim(e.tick, "locks", e)] * (not e.error)
        elif e.error in CONFLICTS:
            found.append(Claim(e.ended, "fails", e))
    return sorted(found, key=lambda c: (c.tick, c.kind, c.event.tick))


class Replay:
    def __init__(self, server, schedule, history, plan):
        self.server, self.schedule, self.history = server, schedule, history
        self.plan, self.starts, self.stepper = plan, dict(plan.starts), Stepper(server)
        self.queued, self.edges, self.tick = [], {}, 0
        self.current = {}  # by session, the event that waits or has yet to fail
        self.answers, self.confirmed, self.passes = {}, set(), {}
        self.rivals = set()  # events that could have gone before another
        self.early = []  # events that failed with 40001 or 40P01, and wait here
        self.mismatch = None
        self.undefined = None  # the reason why a mismatch would prove nothing
        server.prepare(schedule)
        self.watches = {e: reads.Watch(server, schedule, history, e)
                        for e in history.events
                        if e.error == "40001" and e.level == "serializable"}
        try:
            for self.tick in range(len(history.events)):
                self.play_tick()
            self.compare_state()
        except Stop:
            pass
        finally:
            self.stepper.abandon()

    def start_of(self, event):
        return self.starts.get(event.tick, event.tick)

    def play_tick(self):
        events = self.history.events
        self.queued += [e for e in events
                        if self.start_of(e) == self.tick and e.session != PROBE]
        self.watch_reads()
        while self.advance() or self.fail_next():
            pass
        self.observe_waits()
        if events[self.tick].session == PROBE and not events[self.tick].error:
            self.probe(events[self.tick])

    def watch_reads(self):
        for event, watch in self.watches.items():
            # Only the end of a transaction changes what a sample sees.
            begins = event.block[0].tick == self.tick
            if begins or event.block[0].tick < self.tick <= event.ended and any(
                    e.ended == self.tick - 1 and not e.in_block and e.session != PROBE
                    for e in self.history.events):
                watch.sample()

    def rank(self, event):
        first = self.plan.first
        return (event.tick != self.tick, self.start_of(event) > event.ended,
                first.index(event.tick) if event.tick in first else len(first),
                event.arrival)

    def advance(self):
        """Sends or resumes one statement, and returns whether there was one."""
        self.edges = self.stepper.waits()
        heads = {e.session: e for e in sorted(self.queued, key=lambda e: -e.tick)}
        ready = [e for session, e in heads.items() if session not in self.current]
        ready += [self.current[s] for s, blockers in self.edges.items() if not blockers]
        # The failure of this tick's own statement comes first.
        if not ready or any(e.tick == e.ended == self.tick and e in self.answers
                            for e in self.current.values()):
            return False
        event, *others = sorted(ready, key=self.rank)
        if event.tick != self.tick:
            self.rivals.update(others)
        if event in self.queued:
            self.queued.remove(event)
            self.current[event.session] = event
            got = self.stepper.run(event.session, self.sql_of(event),
                                   SOON if event.waits else LATE)
        else:
            got = self.stepper.resume(event.session)
        if got:
            self.take(event, got)
        return True

    def sql_of(self, event):
        # The servers choose different victims, so reads.py judges SERIALIZABLE.
        sql = event.sql.replace("level serializable", "level repeatable read")
        if event.block[0].tick in self.plan.weak:
            sql = sql.replace(" for update", " for no key update")
        if event.error not in CONFLICTS or event.in_block or OUTSIDE_BLOCKS.match(sql):
            return sql
        if sql == "commit":
            return DEFERRED
        return sql if " from stdin" in sql else f"begin; {sql}; {DEFERRED}"

    def take(self, event, got):
        self.answers[event] = got
        if event.error in CONFLICTS:
            return
        del self.current[event.session]
        if self.is_equal(event, got):
            return
        # Two upgrades of a table lock fail at once, without a wait.
        if failure(got) == "40P01":
            self.undefined = OWN_DEADLOCK
        elif event in self.passes and "key share skip locked" in event.sql:
            self.undefined = "a row that PostgreSQL awaits despite SKIP LOCKED"
        elif got.error and "moved to another partition" in got.error[1]:
            self.undefined = "a row that PostgreSQL cannot follow to its new partition"
        elif failure(got) == "23503" and self.misses(event, REWRITE):
            self.undefined = "a parent that a rewrite hides from PostgreSQL's snapshot"
        elif failure(got) == "40001" and self.has_two_parents(event):
            self.undefined = "a parent of which PostgreSQL may lock either version"
        elif sees_locks(event.sql) and any(
                e.step.unordered for e in self.history.waiting(event.tick)):
            self.undefined = LOCK_ORDER
        self.stop(event, got)

    def has_two_parents(self, event):
        """Whether the event refers to a key that its block has reused. PostgreSQL
        locks the row that comes first in the heap, and fails if that is the old one."""
        if not (key := REFERENCE.match(event.sql)):
            return False
        insert = re.compile(rf"insert into {key[1]} values (.*, )?\({key[2]}, .*")
        return self.misses(event, reads.FREES_KEY) and any(
            insert.search(e.sql) and e.tick < event.tick and not e.error
            and "INSERT 0 0" not in e.answer.tags for e in event.block)

    def misses(self, event, change):
        """Whether the event has succeeded, although another transaction has made such
        a change during its own."""
        return not event.error and event.level != "read committed" and any(
            change.search(e.sql) and e.block is not event.block
            and event.block[0].tick < e.block[-1].ended <= event.ended
            for e in self.history.events if e.session != PROBE)

    def stop(self, event, theirs):
        self.mismatch = Mismatch(self.tick, event, theirs)
        raise Stop

    def is_equal(self, event, theirs):
        ours = event.answer
        if theirs.error and ours.error:
            # The order of a statement's checks, and of its rows, is undefined.
            if event.step.unordered or failure(theirs)[:2] == event.error[:2] == "23":
                return True
        if not self.schedule.drafted:
            # An open table widens the types of its columns.
            theirs = theirs._replace(columns=ours.columns)
        difference = compare(event.sql, theirs, ours)
        if difference and (self.schedule.drafted or is_ddl(event.sql)):
            script = [sql for _, sql in self.schedule.setup]
            script += [e.sql for e in self.history.events[:event.tick + 1]]
            if accepted(difference._replace(steps=script)):
                if bool(theirs.error) == bool(ours.error):
                    return True
                self.undefined = "a difference that a lone session has too"
        return not difference

    def fail_next(self):
        """Ends a statement whose conflict error is due, and returns whether any was."""
        cycles = in_cycles(self.edges)
        # A cycle closes sooner here if a statement has passed a wait in the history.
        due = [e for e in self.current.values()
               if e.error in CONFLICTS and e.ended <= self.tick
               or e.error == "40P01" and e.session in cycles]
        if not due:
            if cycles:
                self.stop_at_cycle(cycles)
            return False
        event = min(due, key=lambda e: (e.session not in cycles, e.arrival))
        if event.tick == self.plan.outlasts and event.session in self.edges:
            self.outlast(event)
        if self.could_fail(event):
            self.confirmed.add(Claim(event.ended, "fails", event))
            self.confirmed.update(Claim(tick, "waits", event)
                                  for tick in event.waits if tick >= self.tick)
            self.confirm_waits_for(event)
        elif event.error in ("40001", "40P01") and event.session in self.edges:
            self.early.append(event)
        session = event.session
        if session in self.edges:
            self.stepper.cancel(session)
        status = self.server.sessions[session].state
        if status != "I" and not event.in_block:
            self.server.run(session, "rollback")
        elif status == "T":
            self.server.run(session, "select 1 / 0")
        elif status == "I" and not failure(self.answers.get(event, event.answer)):
            self.undefined = "a statement that cannot be undone"
        del self.current[session]
        return True

    def confirm_waits_for(self, victim):
        """In the history the victim keeps its locks for longer, until it fails."""
        for waiter in (self.current[session] for session, blockers in self.edges.items()
                       if victim.session in blockers):
            self.confirmed.update(Claim(tick, "waits", waiter)
                                  for tick in range(self.tick, victim.ended)
                                  if victim.session in waiter.waits.get(tick, ()))

    def outlast(self, event):
        """Confirms an error that PostgreSQL gives even if the blockers roll back."""
        kept = set(self.edges) if event.error == "40P01" else {event.session}
        for session in sorted(set(range(PROBE)) - kept):
            if session in self.stepper.stopped:
                self.stepper.cancel(session)
            if self.server.sessions[session].state != "I":
                self.server.run(session, "rollback")
        got = {}
        while free := [s for s, others in self.stepper.waits().items() if not others]:
            got[free[0]] = self.stepper.resume(free[0])
        answer = got.get(event.session)
        if (failure(answer) == event.error if answer
                else event.error == "40P01"
                and event.session in self.stepper.deadlocked()):
            self.confirmed.add(Claim(event.ended, "fails", event))
        self.stop(event, answer or "waits")

    def stop_at_cycle(self, cycles):
        self.note_passes()
        if not self.stepper.deadlocked():
            self.undefined = "a cycle that PostgreSQL ends by reordering a queue"
        elif any(self.current[s] in self.passes for s in cycles):
            self.undefined = OWN_DEADLOCK
        self.stop(min((self.current[s] for s in cycles), key=lambda e: e.arrival),
                  "40P01")

    def could_fail(self, event):
        waits = event.session in self.edges
        theirs = "" if waits else failure(self.answers[event])
        if theirs == event.error:
            return True
        unordered = [e for e in self.history.events
                     if e.step.unordered and e.tick <= event.ended <= e.ended]
        if event.error == "40P01":
            return bool(unordered) or self.races_in_another_order(event) or (
                waits and event.session in self.stepper.deadlocked())
        if event.error == "55P03":
            # FOR KEY SHARE NOWAIT waits for the later versions of a row.
            return (any(e is not event for e in unordered)
                    or waits and self.stepper.waits_for_row(event.session))
        if event in unordered and (theirs or waits) and event.level != "read committed":
            return True
        return event in self.watches and self.watches[event].has_changed()

    def races_in_another_order(self, event):
        """Statements that wake together run side by side, which no replay shows."""
        waited = self.history.waiting(event.ended - 1)
        orders = {e: ORDER.findall(e.sql) for e in waited if e.ended == event.ended}
        return bool(orders.get(event)) and any(
            order and order != orders[event] for order in orders.values())

    def note_passes(self):
        for session, blockers in self.edges.items():
            event = self.current[session]
            if event.ended <= self.tick and event not in self.passes:
                self.passes[event] = Pass(event, blockers,
                                          self.stepper.waits_for_row(session))

    def observe_waits(self):
        self.note_passes()
        waiting = self.history.waiting(self.tick)
        # Such a statement may hold any of its rows while it waits.
        unordered = {e.session for e in waiting if e.step.unordered}
        for event in waiting:
            if (event.session in self.edges or event.waits[self.tick] & unordered
                    or event.step.unordered and event in self.answers
                    and self.answers[event].error):
                self.confirmed.add(Claim(self.tick, "waits", event))
        blockers = [*self.edges.values(), *(e.waits[self.tick] for e in waiting)]
        if unordered and (unordered & set().union(*blockers)
                          or sees_locks(self.history.events[self.tick].sql)):
            self.undefined = LOCK_ORDER

    def probe(self, event):
        unfinished = [e for e in self.history.events[:self.tick]
                      if e.session != PROBE and (self.start_of(e) > self.tick
                                                 or e in self.queued
                                                 or self.current.get(e.session) is e)]
        # A session that has passed a wait is further on than it can be here.
        if not any(e.ended <= self.tick for e in unfinished):
            if any(self.start_of(e) > self.tick for e in unfinished):
                return
            got = self.stepper.run(PROBE, probe_sql(event.step))
            got = got or self.stepper.cancel(PROBE)
            if got.error:
                self.server.run(PROBE, "rollback")
            elif not self.is_alike(event, got.rows):
                self.answers[event] = got
                return
        self.confirmed.add(Claim(self.tick, "locks", event))

    def is_alike(self, probe, rows):
        ours = probe.answer.rows
        # PostgreSQL may also skip a row in a shared mode because others wait for it.
        return rows == ours or (self.edges and " share " in probe.sql
                                and all(row in ours for row in rows))

    def compare_state(self):
        assert not self.current and not self.queued
        self.tick += 1
        ours = self.history.state + (self.history.definitions or [])
        theirs = self.server.state()
        if self.history.definitions:
            theirs += self.server.definitions()
        if sorted(theirs) != sorted(ours):
            self.stop(None, theirs)
