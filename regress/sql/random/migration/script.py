"""Writes the script of a seed while a pair of servers runs it."""
import random

from . import templates
from .database import RESET_SEQUENCES
from .pair import DUMP
from .slots import fill
from .values import Missing, Values

STATEMENTS = 400
# The share of the scripts that end with a dump, which costs as much as all the rest.
DUMPED = .3
# The share of the statements that PostgreSQL refuses which skaidb gets too.
FAILURES_KEPT = .3
RELATIONS_MAX = 12


class Script:
    def __init__(self, seed, pair):
        self.r, self.pair = random.Random(seed), pair
        self.values = Values(self.r, pair.catalog)
        self.definitions = self.favour(templates.DEFINITIONS)
        self.migrations = self.favour(
            templates.MIGRATIONS + templates.IDENTITIES
            + templates.MIGRATIONS_17 * (pair.postgres.version >= 17))

    def favour(self, choices):
        """Each seed stresses a few features, so that they meet (swarm testing)."""
        return [(weight * self.r.choice([.1, 1, 1, 5]), t) for weight, t in choices]

    def run(self, sql, optional=False):
        """Returns whether the statement succeeded."""
        done = self.pair.run(sql, optional)
        # A write that fails has drawn an undefined number of values.
        if (not done and sql.startswith(("ins", "copy", "merge", "call"))
                and self.values.catalog().of_kind("S")):
            self.run(RESET_SEQUENCES % (30 + len(self.pair.steps)))
        return done

    def write(self, choices, count=1):
        for _ in range(count * 4):
            if not count:
                return
            try:
                statements = fill(self.values, choices).split(" ;; ")
            except Missing:
                continue
            count -= all(self.run(sql, not self.values.chance(FAILURES_KEPT))
                         for sql in statements if sql)

    def read_all(self):
        for relation in self.values.catalog().of_kind("rpvm"):
            self.run(f"select * from {relation.name}")
        self.run("select * from notes")

    def control_block(self):
        if not self.pair.in_block():
            # The query takes the snapshot at the same step on both servers.
            self.run(self.r.choice(
                ["begin"] * 4 + ["begin isolation level repeatable read; select"]
                + ["begin isolation level serializable"]))
        else:
            self.run(self.r.choice(["commit", "commit", "rollback"]))

    def as_role(self):
        self.run("set role " + self.r.choice(["alice", "alice", "bob"]))
        self.write(templates.WRITES + templates.READS, 4)
        self.run("reset role")

    def step(self):
        chance, catalog = self.values.chance, self.values.catalog()
        if chance(.08):
            self.control_block()
        elif self.pair.in_block() and chance(.12):
            self.write(templates.IN_BLOCK)
        elif chance(.05):
            self.as_role()
        elif len(catalog.of_kind("rp")) < 2:
            self.write(templates.TABLES)
        else:
            room = len(catalog.relations) < RELATIONS_MAX
            self.write(*self.r.choices(
                [templates.TYPES, templates.TABLES, self.definitions, self.migrations,
                 templates.WRITES, templates.READS, templates.CATALOGS],
                [2, 2 * room, 6 + 6 * room, 22, 32, 28, 2]))

    def play(self):
        self.write(templates.TYPES, self.r.randint(1, 6))
        self.write(templates.TABLES, 3)
        self.write(self.definitions, 5)
        self.write(templates.INSERTS, 8)
        while len(self.pair.steps) < STATEMENTS:
            self.step()
        if self.pair.in_block():
            self.run("commit")
        self.read_all()
        if self.values.chance(DUMPED):
            self.run(DUMP)
