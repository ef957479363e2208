"""Random scripts about what foreign keys do: tables that refer to each other in any
way, by columns that may be their key, or those of another foreign key, so that one
statement reaches a row on several paths and changes its key more than once.

Column n names a row, and is never changed. Each statement is rolled back: all meet
tables that are full.
"""
import random
import re
from collections import namedtuple

from statements import ACTIONS, Script

TABLES = ("t3", "t2", "t1", "t0")
COLUMNS = ("a", "b", "c")
VALUES = range(1, 5)
ROWS = 8     # of a table, at most
CHANGES = 8  # of a script

# Columns of a table, and the key of another one that they refer to.
Foreign = namedtuple("Foreign", "columns parent key")


class Table:
    """With rows that fit its constraints, and those of the tables before it."""

    def __init__(self, r, name, before):
        self.r, self.name = r, name
        key = r.sample(COLUMNS, r.randint(1, 2) if before else 1)
        self.keys = [key]
        if r.random() < .4:
            self.keys.append(r.choice([k for k in (["a", "b"], ["c", "b"], ["c"])
                                       if set(k) != set(key)]))
        self.foreign = [self.refer(r.choice(before))
                        for _ in range(r.randint(1, 3) if before else 0)]
        if len(before) == 1:  # see onto_each_other
            self.foreign[0] = self.refer(before[0], before[0].keys[0])
        # Two keys on columns of their own, whose actions commute.
        self.apart = len(before) > 1 and r.random() < .3
        if self.apart:
            self.keys = [["a"]]
            self.foreign = [Foreign([c], before[0], before[0].keys[0]) for c in "bc"]
        self.rows = []
        for _ in range(200):
            row = {c: r.choice(VALUES) for c in COLUMNS}
            if len(self.rows) < ROWS and self.fits(row):
                self.rows.append(row)

    def refer(self, parent, key=None):
        key = key or self.r.choice(parent.keys)
        return Foreign(self.r.sample(COLUMNS, len(key)), parent, key)

    def has(self, key, values):
        return any([row[c] for c in key] == values for row in self.rows)

    def fits(self, row):
        return (not any(self.has(k, [row[c] for c in k]) for k in self.keys) and
                all(f.parent.has(f.key, [row[c] for c in f.columns])
                    for f in self.foreign))

    def make(self, actions):
        # What different actions make of one row depends on which parent is first.
        if len(self.foreign) > 1:
            nulls = self.apart and "set null" in actions
            actions = ("cascade", "set null") if nulls else ("cascade",)
        parts = [f"{c} int default {self.r.choice(VALUES)}" for c in COLUMNS]
        parts += [f"{kind} ({', '.join(key)})"
                  for kind, key in zip(("primary key", "unique"), self.keys)]
        parts += [f"foreign key ({', '.join(f.columns)})"
                  f" references {f.parent.name} ({', '.join(f.key)})"
                  f" on delete {self.r.choice(actions)}"
                  f" on update {self.r.choice(actions)}"
                  for f in self.foreign]
        yield f"create table {self.name} (n int, {', '.join(parts)})"
        if self.rows:
            yield f"insert into {self.name} values " + ", ".join(
                str((n, *row.values())) for n, row in enumerate(self.rows))

    def orphans(self):
        for f in self.foreign:
            on = " and ".join(f"y.{k} = x.{c}" for c, k in zip(f.columns, f.key))
            refers = " and ".join(f"x.{c} is not null" for c in f.columns)
            yield (f"select x.* from {self.name} x left join {f.parent.name} y"
                   f" on {on} where {refers} and y.n is null")


def shuffled(r, statement):
    """Returns an INSERT of this module with its rows in a random order, and any
    other statement unchanged."""
    insert = re.fullmatch(r"(insert into t\d values )([\d, ()]+)", statement)
    if not insert:
        return statement
    rows = re.findall(r"\([^()]*\)", insert[2])
    return insert[1] + ", ".join(r.sample(rows, len(rows)))


def away(r, tables):
    """Keys go, or become such as nobody has."""
    table = r.choice(tables[:2]).name
    where = r.choice(["", f" where n = {r.randint(0, 3)}",
                      f" where n % 2 = {r.randint(0, 1)}"])
    if r.random() < .3:
        return f"delete from {table}{where}"
    new = ", ".join(f"{c} = {c} + 10" for c in r.sample(COLUMNS, r.randint(1, 3)))
    return f"update {table} set {new}{where}"


def onto_each_other(r, tables):
    """Rows take the keys that others give up, and that somebody follows; see
    Postgres in servers.py."""
    root = tables[0]
    column = r.choice(root.keys[0])
    return (f"update {root.name} set {column} = {column} {r.choice('+-')}"
            f" {r.randint(1, 2)} /* at once */")


def script(seed):
    """The statements of a seed."""
    r = random.Random(seed)
    tables = []
    for name in reversed(TABLES):
        tables.append(Table(r, name, tables))
    actions, changes = r.choice([(("cascade",), (away, onto_each_other)),
                                 (ACTIONS, (away,))])
    statements = [s for t in tables for s in t.make(actions)]
    for _ in range(CHANGES):
        statements += ["begin", r.choice(changes)(r, tables),
                       " union all ".join(f"select {i}, * from {t.name}"
                                          for i, t in enumerate(tables)),
                       "rollback"]
    return Script(statements, [q for t in tables for q in t.orphans()])
