"""Drafts a random schema, and transactions on it, from the templates of migration/.

Each transaction is tried alone on both servers and rolled back. Only the statements
with equal answers stay, since migrations.py tests what a lone session sees.
"""
import re

from migration import catalog, templates
from migration.kinds import compare, failure, is_data
from migration.pair import CONTROL, OUTSIDE_BLOCKS
from migration.slots import fill
from migration.values import Missing, Values

from .model import Step

# The share of the statements that both servers refuse which stay in a transaction.
FAILURES_KEPT = .2
BEGINS = ["begin"] * 4 + ["begin isolation level repeatable read; select"]
UNORDERED = re.compile(r"update|delete|merge|call|with changed|insert .* select "
                       r"|select .* for (update|share)")


class Draft:
    def __init__(self, r, subject, oracle):
        self.r, self.servers, self.objects = r, (subject, oracle), None
        self.ours, self.theirs = subject.admin, oracle.admin
        for server in self.servers:
            server.clear(drafted=True)
        if self.theirs.value("select to_regproc('public.objects') is null") == "t":
            self.theirs.must(catalog.FUNCTION)
        self.first_oid = self.theirs.value("select 'app'::regnamespace::oid")
        self.values = Values(r, self.catalog)
        version = int(self.theirs.value("show server_version_num")) // 10000
        self.migrations = (templates.MIGRATIONS
                           + templates.MIGRATIONS_17 * (version >= 17))
        plan = [(templates.TYPES, r.randint(0, 3)), (templates.TABLES, 2),
                (templates.DEFINITIONS, r.randint(2, 6)), (templates.INSERTS, 4),
                (self.migrations, r.randint(0, 3))]
        setup = [sql for choices, count in plan
                 for sql in self.write(choices, count, self.commit)]
        self.setup = tuple(("setup", sql) for sql in setup)
        for server in self.servers:
            server.setup = setup

    def catalog(self):
        if not self.objects:
            self.objects = catalog.Catalog(
                self.theirs.value(f"select objects({self.first_oid})"))
        return self.objects

    def write(self, choices, count, keeps):
        """Fills `count` templates, and returns the statements that `keeps` accepts."""
        kept = []
        for _ in range(count * 4):
            try:
                statements = fill(self.values, choices).split(" ;; ") if count else []
            except Missing:
                continue
            for sql in filter(None, statements):
                if not keeps(sql):
                    break
                kept.append(sql)
                self.objects = self.objects if is_data(sql) else None
            else:
                count -= bool(statements)
        return kept

    def commit(self, sql):
        if sql.startswith("set "):
            return False
        self.theirs.must("begin")
        fails = (self.theirs.run(sql, "; set constraints all immediate").error
                 or self.ours.run(sql).error)
        self.theirs.must("rollback" if fails else "commit")
        return not fails

    def is_alike(self, sql):
        if OUTSIDE_BLOCKS.match(sql) or CONTROL.match(sql):
            return True
        self.theirs.must("savepoint trial")
        theirs = self.theirs.run(sql)
        if theirs.error and not self.values.chance(FAILURES_KEPT):
            self.theirs.must("rollback to trial")
            return False
        self.ours.must("savepoint trial")
        self.ours.unsupported = None
        differs = compare(sql, theirs, self.ours.run(sql)) or self.ours.unsupported
        if differs or theirs.error:
            for session in (self.theirs, self.ours):
                session.must("rollback to trial")
        return not differs and failure(theirs) != "25001"

    def transaction(self):
        r, body = self.r, []
        begin = r.choice([None] * 2 + BEGINS)
        for session in (self.theirs, self.ours):
            session.must("begin")
        for _ in range(r.randint(1, 4) if begin else 1):
            body += self.write(*r.choices(
                [templates.TYPES, templates.TABLES, templates.DEFINITIONS,
                 self.migrations, templates.WRITES, templates.READS,
                 templates.IN_BLOCK],
                [1, 1, 12, 24, 30, 24, 10 * bool(begin)]), 1, self.is_alike)
        for session in (self.theirs, self.ours):
            session.must("rollback; deallocate all")
        self.objects = None
        if not begin:
            return body
        body = [sql for sql in body if not OUTSIDE_BLOCKS.match(sql)]
        return [begin, *body, r.choice(["commit", "commit", "rollback"])]

    def program(self):
        return [Step(0, sql, bool(UNORDERED.match(sql)))
                for _ in range(self.r.randint(1, 2)) for sql in self.transaction()]
