"""Makes the schedule of a seed."""
import random

from seed_ranges import FIRST_OF_18

from . import tables, version18
from .changes import Changes
from .drafts import Draft
from .model import PROBE, Schedule, Step
from .statements import ROW_MODES, Statements

# Consecutive seeds share their family and their tables.
BLOCK = 20
# A schedule with DDL costs about four of the first family, and a drafted one fifteen.
FAMILIES = (("rows",) * 7 + ("ddl",)) * 3 + ("drafted",)
FAMILIES_OF_18 = ("rows",) * 3 + ("ddl",)
# None is a statement outside a transaction block.
LEVELS = (None, "read committed", "repeatable read", "serializable")
# Each of these transactions reads one of two rows, and then works on the other.
WRITE_SKEW = ("serializable", "serializable")
LEVEL_MIXES = (LEVELS, LEVELS[:2], LEVELS[:2], LEVELS[1:2], LEVELS[:3], LEVELS[2:3],
               LEVELS[3:], WRITE_SKEW)
WEIGHTS = {"update": 6, "delete": 1.5, "removal": 1, "insert": 3, "join": 1, "merge": 1,
           "lock": 3, "ordered_lock": 1.5, "queue": 1.5, "nested": 1, "child": 2,
           "parent": 1.5, "read": 1.5, "advisory": .3}
IN_BLOCK_WEIGHTS = {"table_lock": .8, "cursor": 1, "routine": 2, "constraints": .2}


def family(seed):
    families = FAMILIES_OF_18 if seed >= FIRST_OF_18 else FAMILIES
    return families[seed // BLOCK % len(families)]


def interleave(r, programs):
    """Most transactions overlap, and the first session tends to lead."""
    spread = r.choice([.5, 2, 10])
    times = [(at - len(program) + number / 3 + r.random() * spread
              - (len(program) == 1), number)
             for number, program in enumerate(programs) for at in range(len(program))]
    if r.random() < .3:
        # Each other program runs whole between two steps of the longest one.
        outer = max(range(len(programs)), key=lambda number: len(programs[number]))
        gaps = [r.uniform(0, len(programs[outer]) - 1) for _ in programs]
        times = [(at if number == outer else gaps[number], number)
                 for number, program in enumerate(programs)
                 for at in range(len(program))]
    # The sessions of a schedule may or may not share a gateway.
    sessions, left = r.sample(range(PROBE), len(programs)), list(map(iter, programs))
    return [next(left[number])._replace(session=sessions[number])
            for _, number in sorted(times)]


class Programs:
    """The steps of each session, for the tables of tables.py."""

    def __init__(self, r, layout, with_ddl, of_18):
        self.r, self.probed = r, ["item"] * 6 + ["shelf", "shelf", "part"]
        if of_18:
            self.make = version18.Statements18(r, layout)
            self.changes = version18.Changes18(r, self.make) if with_ddl else None
            self.probed += ["room"] * 5 + ["note"] * 2
        else:
            self.make = Statements(r, layout)
            self.changes = Changes(r, layout) if with_ddl else None
        weights = WEIGHTS | IN_BLOCK_WEIGHTS | (version18.WEIGHTS if of_18 else {})
        self.levels = r.choice(LEVEL_MIXES)
        # Each seed stresses a few features, so that they meet (swarm testing).
        self.weights = {name: weight * r.choice([.1, 1, 1, 6])
                        for name, weight in weights.items()}

    def unit(self, in_block, changes):
        if changes:
            made = self.changes.any()
        elif self.changes and self.r.random() < .5:
            made = self.changes.use()
        else:
            names = [n for n in self.weights if in_block or n not in IN_BLOCK_WEIGHTS]
            made = getattr(self.make, self.r.choices(
                names, [self.weights[name] for name in names])[0])()
        return [made] if isinstance(made, str) else made

    def transaction(self, leads):
        r, level = self.r, self.r.choice(self.levels)
        share = 0 if not self.changes else .8 if leads else .1
        if not level:
            if share and r.random() < share / 6:
                return [self.changes.concurrent()]
            return self.unit(False, r.random() < share)
        body = [self.make.read()] * (level in LEVELS[2:] and r.random() < .6)
        if self.levels == WRITE_SKEW:
            body = [f"select * from item where id = {self.make.hot}"]
            self.make.hot = 1 + (self.make.hot == 1)
        if leads and not self.changes and r.random() < .15:
            body.append(self.make.removal())
        for _ in range(r.choice([1, 1, 2, 2, 3])):
            unit = self.unit(True, r.random() < share)
            if r.random() < .12:
                unit = ["savepoint s", *unit,
                        r.choice(["rollback to s", "rollback to s", "release s"])]
            body += unit
        begin = f"begin isolation level {level}"
        body[:1] = r.choice([[begin, body[0]], [f"{begin}; {body[0]}"]])
        return body + ["commit" if r.random() < .85 else "rollback"]

    def program(self, leads):
        statements = self.transaction(leads)
        if self.r.random() < .15:
            statements += self.transaction(False)
        return [Step(0, sql, self.make.is_unordered(sql)) for sql in statements]

    def probe(self):
        table = self.r.choice(self.probed)
        mode = self.r.choice(ROW_MODES + ("update",) * 2)
        return Step(PROBE, f"select id from {table} for {mode} skip locked")

    def steps(self):
        count = self.r.choice([2, 2, 2, 3, 3, 4])
        leader = self.r.randrange(count) if self.changes else 0
        share = self.r.choice([0, .15, .5]) * (not self.changes)
        programs = [self.program(n == leader) for n in range(count)]
        for step in interleave(self.r, programs):
            yield step
            if self.r.random() < share:
                yield self.probe()


def schedule(seed, subject, oracle):
    """Only a drafted schedule needs the servers, and depends on their answers."""
    r = random.Random(seed)
    if family(seed) == "drafted":
        draft = Draft(r, subject, oracle)
        programs = [draft.program() for _ in range(r.choice([2, 3, 3]))]
        return Schedule(draft.setup, (), tuple(interleave(r, programs)), drafted=True)
    with_ddl = family(seed) == "ddl"
    of_block, of_18 = random.Random(f"tables {seed // BLOCK}"), seed >= FIRST_OF_18
    layout = tables.layout(of_block, with_ddl)
    if of_18:
        layout = version18.extend(of_block, layout, with_ddl)
    steps = tuple(Programs(r, layout, with_ddl, of_18).steps())
    return Schedule(layout.setup, layout.rows, steps, "" if with_ddl else "alice")
