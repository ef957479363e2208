"""Searches for replays on PostgreSQL that explain a history; see README.md."""
import heapq
import itertools
from collections import namedtuple

from .findings import Finding, of_claim, of_mismatch
from .model import PROBE, sees_locks
from .reads import is_change
from .replay import OWN_DEADLOCK, Plan, Replay, claims
from .variations import variations

SERIAL_ORDERS = 120
# A search ends after so many replays, and follows no plan that `depth` successive
# variations have not improved.
Effort = namedtuple("Effort", "replays depth")
USUAL, THOROUGH = Effort(12, 1), Effort(100, 3)


class Verdict:
    """`findings` has at most the first unconfirmed claim and one wrong answer.
    `undefined` is the reason if the answers could not be judged."""

    def __init__(self, oracle, schedule, history, effort):
        self.oracle, self.schedule, self.history = oracle, schedule, history
        self.replays, self.findings, self.undefined = [], [], None
        self.open = claims(history)
        if history.hung:
            self.findings = [Finding("hangs", history.hung, "", "", schedule, history)]
            return
        self.search(effort)
        self.conclude()

    def best(self):
        return max(self.replays, key=progress)

    def first_open_claim(self):
        """A claim after the first wrong answer has had no chance of a confirmation."""
        mismatch = self.best().mismatch
        return next((c for c in self.open if not mismatch or c.tick < mismatch.tick),
                    None)

    def search(self, effort):
        """Best first: the plans that come from the replay that got furthest."""
        heap, seen, order = [((), 0, 0, Plan())], {Plan()}, itertools.count(1)
        while heap and len(self.replays) < effort.replays:
            _, _, vain, plan = heapq.heappop(heap)
            if self.replays and not self.is_promising(plan):
                continue
            before = self.replays and (progress(self.best()), len(self.open))
            replay = Replay(self.oracle, self.schedule, self.history, plan)
            self.replays.append(replay)
            self.open = [c for c in self.open if c not in replay.confirmed]
            if not self.best().mismatch and not self.open:
                return
            vain = vain + 1 if before == (progress(self.best()), len(self.open)) else 0
            key = (vain, *(-n for n in progress(replay)), -len(replay.confirmed))
            for other in variations(replay, self.open) if vain < effort.depth else ():
                if other not in seen:
                    seen.add(other)
                    heapq.heappush(heap, (key, next(order), vain, other))

    def is_promising(self, plan):
        """Once the answers are explained, only a plan that differs before the first
        open claim can help, and its waiting statements must have arrived by then."""
        if self.best().mismatch or plan.outlasts == self.open[0].event.tick:
            return True
        tick, events = self.open[0].tick, self.history.events
        changed = [*dict(plan.starts), *plan.first, *plan.weak]
        return (any(at < tick for at in changed)
                and not any(tick < start <= events[at].ended and at <= tick
                            for at, start in plan.starts))

    def conclude(self):
        best, claim = self.best(), self.first_open_claim()
        # PostgreSQL would have ended one of the transactions by then.
        if claim and any(r.undefined == OWN_DEADLOCK and r.mismatch
                         and r.mismatch.tick <= claim.tick for r in self.replays[:1]):
            self.undefined = OWN_DEADLOCK
            return
        if claim:
            self.findings.append(of_claim(claim, self.replays))
        if best.mismatch:
            self.undefined = next((r.undefined for r in self.replays if r.undefined),
                                  None)
            if claim and any(sees_locks(e.sql) for e in self.history.events
                             if e.session != PROBE and e.tick <= best.mismatch.tick):
                self.undefined = "the effect of an earlier finding"
            if not self.undefined:
                self.findings.append(of_mismatch(best))
        elif not self.is_serializable():
            self.findings.append(Finding("not serializable", None, "", "",
                                         self.schedule, self.history))

    def is_serializable(self):
        """If all committed transactions are SERIALIZABLE, a serial order of them must
        give their answers and the final rows."""
        blocks = [e.block for e in self.history.events
                  if e.session != PROBE and not e.in_block and not e.error
                  and e.answer.tags != ["ROLLBACK"]]
        if len(blocks) < 2 or any(
                e.level != "serializable" or e.error or sees_locks(e.sql)
                or is_change(e.sql) for b in blocks for e in b):
            return True
        orders = itertools.islice(itertools.permutations(blocks), SERIAL_ORDERS)
        return any(map(self.runs_serially, orders))

    def runs_serially(self, blocks):
        self.oracle.prepare(self.schedule)
        if not all(map(self.runs_alone, blocks)):
            self.oracle.abandon([])
            return False
        return sorted(self.oracle.state()) == sorted(self.history.state)

    def runs_alone(self, block):
        """As in PostgreSQL, an undone INSERT does not rely on the key's absence."""
        failed = False
        for event in block:
            failed &= not event.sql.startswith("rollback to")
            if failed:
                continue
            got = self.oracle.run(0, event.sql)
            failed = (got.tags, got.rows) != (event.answer.tags, event.answer.rows)
            if failed and not event.sql.startswith("insert"):
                return False
        return not failed


def progress(replay):
    answered = sum(e.session != PROBE for e in replay.answers)
    return not replay.mismatch, answered, replay.tick
