"""Shortens the schedule of a finding, within a budget of runs."""
import re

from migration.shrink import related

from .findings import symptom
from .model import PROBE, Step
from .server import TABLE, BadSetup

SIMPLER_STEPS = [(r"^begin isolation level \w+ ?\w*", "begin"), (r" returning \*", ""),
                 (r"\bstocked\b", "item"), (r" (nowait|skip locked)", "")]
SIMPLER_TABLES = [r", foreign key \(.*(?=\))", r" deferrable initially deferred",
                  r" on update cascade on delete (cascade|set null( \(\w+\))?)",
                  r"(?<=code int) unique"]
UNUSED = re.compile(r"create (?:type|function|index) (size|keep|by_n)\b")


def without(items, unwanted):
    return tuple(item for item in items if item not in unwanted)


class Shrinker:
    """`examine` returns the findings of a schedule."""

    def __init__(self, examine, finding, budget):
        self.examine, self.best, self.budget = examine, finding, budget
        self.tried = set()

    @property
    def schedule(self):
        """The best schedule, with only the steps that ran, in that order."""
        steps = tuple(e.step for e in self.best.history.events)
        return self.best.schedule._replace(steps=steps)

    def attempt(self, **parts):
        schedule = self.schedule._replace(**parts)
        if self.budget <= 0 or schedule in self.tried or schedule == self.schedule:
            return False
        self.tried.add(schedule)
        self.budget -= 1
        try:
            found = [f for f in self.examine(schedule)
                     if symptom(f) == symptom(self.best)]
        except BadSetup:
            return False
        self.best = found[0] if found else self.best
        return bool(found)

    def drop(self, is_unwanted):
        return self.attempt(steps=tuple(e.step for e in self.best.history.events
                                        if e is self.best.event or not is_unwanted(e)))

    def shrink_steps(self):
        if self.best.event:
            last = self.best.event.ended or self.best.event.tick
            self.drop(lambda e: e.tick > last)
        self.drop(lambda e: e.session == PROBE)
        for session in range(PROBE):
            if not self.best.event or self.best.event.session != session:
                self.drop(lambda e: e.session == session)
        for tick in reversed(range(len(self.schedule.steps))):
            steps = self.schedule.steps
            if tick >= len(steps) or steps[tick].sql == "rollback":
                continue
            step, (begin, _, rest) = steps[tick], steps[tick].sql.partition("; ")
            if self.best.history.events[tick] is self.best.event:
                continue
            if begin.startswith("begin") and rest:
                self.attempt(steps=(*steps[:tick], Step(step.session, begin),
                                    *steps[tick + 1:]))
            else:
                self.drop(lambda e: e.tick == tick)

    def simplify_steps(self):
        for pattern, simpler in SIMPLER_STEPS:
            for session in range(PROBE):
                self.attempt(steps=tuple(
                    s._replace(sql=re.sub(pattern, simpler, s.sql))
                    if s.session == session else s for s in self.schedule.steps))

    def shrink_tables(self):
        self.attempt(role="", setup=tuple(
            ("setup", sql) for scope, sql in self.schedule.setup
            if scope != "skaidb" and not re.search("^grant|policy|security", sql)))
        self.attempt(setup=tuple(p for p in self.schedule.setup if "fire" not in p[1]))
        self.attempt(setup=tuple((scope, sql.partition(" partition by")[0])
                                 for scope, sql in self.schedule.setup
                                 if "partition of" not in sql))
        for pattern in SIMPLER_TABLES:
            self.attempt(setup=tuple((scope, re.sub(pattern, "", sql))
                                     for scope, sql in self.schedule.setup))
        text = "\n".join(sql for _, sql in self.schedule.setup)
        used = "\n".join(step.sql for step in self.schedule.steps)
        unused = [name for name in [*TABLE.findall(text), "stocked"]
                  if not re.search(rf"\b{name}\b(?!\W+(int|=))", used)
                  and not re.search(rf"(references|begin insert into) {name}\b", text)]
        made = re.compile(rf"(table|view|into|type) ({'|'.join(unused)})\b").search
        self.attempt(setup=tuple(p for p in self.schedule.setup if not made(p[1])),
                     rows=tuple(sql for sql in self.schedule.rows if not made(sql)))

    def shrink_setup(self):
        if self.schedule.drafted:
            setup = [sql for _, sql in self.schedule.setup]
            for widely in (True, False):
                names = re.findall(r"\b[a-z]+\d+", str(self.schedule.steps))
                self.attempt(setup=tuple(("setup", sql)
                                         for sql in related(setup, names, widely)))
        used = "\n".join(step.sql for step in self.schedule.steps)
        self.attempt(setup=tuple(
            (scope, sql) for scope, sql in self.schedule.setup
            if not (made := UNUSED.match(sql)) or made[1] in used))
        for pair in reversed(self.schedule.setup):
            if self.schedule.drafted or not pair[1].startswith("create table"):
                self.attempt(setup=without(self.schedule.setup, [pair]))

    def shrink(self):
        self.shrink_steps()
        self.simplify_steps()
        if not self.schedule.drafted:
            self.shrink_tables()
        self.shrink_setup()
        self.shrink_steps()
        return self.best
