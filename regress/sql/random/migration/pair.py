"""Runs each statement on PostgreSQL and then on skaidb, and collects the differences.

PostgreSQL keeps the statement open until skaidb has answered. If only one server
fails, the other undoes the statement where it can, so that the script goes on.
"""
import re
import subprocess
from collections import Counter

import pgwire

from . import catalog, dump, names, oracle
from .database import SCHEMAS, Database, Session
from .kinds import Difference, compare, failure, is_data, is_query

DUMP = r"\! pg_dump"
CONTROL = re.compile(r"begin|commit|rollback|savepoint|release")
OUTSIDE_BLOCKS = re.compile(r"vacuum|create index concurrently")
KEEPS_OBJECTS = re.compile(r"begin|savepoint|release|grant|revoke|comment|declare|lock"
                           r"|refresh|truncate|prepare|.* level security$")
UNDO = "rollback to trial; release trial"
SPLIT_EVERY = 100
TABLES = """select oid from pg_class where relkind = 'r'
    and relnamespace::regnamespace::text in ('app', 'aux')"""
VACUUM = """vacuum pg_class, pg_attribute, pg_type, pg_depend, pg_shdepend, pg_index,
    pg_constraint, pg_trigger, pg_policy, pg_proc, pg_inherits, notes"""


class Diverged(Exception):
    """The databases may differ now, so the script cannot go on."""


class Pair:
    def __init__(self, ports, name, shards):
        self.connect_postgres(ports[0], name)
        self.skaidb = Database(ports[1], name)
        self.shards, self.scripts, self.lost = shards, 0, False

    def connect_postgres(self, port, name):
        self.postgres = Database(port, name)
        self.postgres.session.must(catalog.FUNCTION)

    def prepare(self):
        if not self.scripts:
            self.clear()
        if self.scripts % 10 == 0:
            self.postgres.session.must(VACUUM)
        self.scripts += 1
        for database in (self.postgres, self.skaidb):
            database.session.must(SCHEMAS)
        self.first_oid = self.postgres.session.value(
            "select 'app'::regnamespace::oid")

    def play(self, script):
        """Calls `script` with empty schemas, and returns the differences."""
        self.steps, self.failed, self.differences = [], set(), []
        self.counts, self.objects = Counter(), None
        self.next_split = 25
        try:
            self.prepare()
            try:
                script()
            except Diverged:
                self.counts["scripts that ended early"] += 1
            self.clear()
        except (OSError, pgwire.Closed, subprocess.CalledProcessError) as e:
            if self.postgres.has_restarted():
                self.counts["crashes of PostgreSQL"] += 1
                self.connect_postgres(self.postgres.port, self.postgres.name)
                self.skaidb.create()
                self.clear()
            else:
                self.lost = True
                last = self.steps[-1] if self.steps else ""
                self.note(Difference("no answer", last, "", repr(e)))
        return self.differences

    def clear(self):
        self.note(compare("drop schema", self.postgres.clear(), self.skaidb.clear()))

    def replay(self, steps, optional=()):
        return self.play(lambda: [self.run(step, step in optional) for step in steps])

    def note(self, difference):
        if difference:
            self.differences.append(difference._replace(steps=tuple(self.steps)))

    def both(self):
        return self.postgres.session, self.skaidb.session

    def in_block(self):
        return self.postgres.session.state != "I"

    def catalog(self):
        if not self.objects:
            self.objects = catalog.Catalog(
                self.postgres.session.value(f"select objects({self.first_oid})"))
        return self.objects

    def attempt(self, step):
        """PostgreSQL's answer. A failure is undone. A success outside a block stays
        uncommitted, if the statement can run in one."""
        postgres = self.postgres.session
        sql = oracle.as_documented(postgres, step)
        if self.in_block():
            if CONTROL.match(sql) and not sql.endswith(" s"):
                return oracle.with_cause(postgres, sql, postgres.run(sql))
            before, undo = "savepoint trial", UNDO
            # PostgreSQL cannot undo SET CONSTRAINTS once its savepoint is released.
            stays = CONTROL.match(sql) or sql.startswith("set constraints")
            after = "" if stays else "; release trial"
        elif CONTROL.match(sql) or OUTSIDE_BLOCKS.match(sql) or is_query(sql):
            return postgres.run(sql)
        else:
            before, after, undo = "begin", "; set constraints all immediate", "rollback"
        # A syntax error would prevent the savepoint if they shared a message.
        postgres.start(before)
        postgres.start(sql, after)
        postgres.until_ready()
        got = postgres.finish()
        if got.error:
            postgres.must(undo)
            got = oracle.with_cause(postgres, sql, got)
        if failure(got) == "25001" and before == "begin":
            return postgres.run(sql)
        return got._replace(tags=got.tags[:-1]) if after else got

    def run(self, step, optional=False):
        """Returns whether the step succeeded. An optional step is left out of the
        script if it fails on PostgreSQL."""
        if step == DUMP:
            self.steps.append(step)
            self.counts["dumps"] += 1
            for difference in dump.differences(self.postgres, self.skaidb):
                self.note(difference)
            return True
        # A shortened script may lack the end of the previous block.
        if step.startswith("begin") and self.in_block():
            return False
        self.split()
        before = names.CHOOSES.match(step) and self.catalog()
        done = self.follow(step, self.attempt(step), optional)
        if done and before:
            if names.adopts_other_key(self.postgres.session, before):
                self.note(Difference("copied key", step, "", ""))
                raise Diverged
            for d in names.align(*self.both(), step, before, self.catalog()):
                self.note(d)
                self.objects = None
        return done

    def follow(self, step, theirs, optional):
        """Runs the step on skaidb, and leaves both servers in the same state."""
        has_effects = step == "commit" or OUTSIDE_BLOCKS.match(step)
        if theirs.error and optional and not has_effects:
            return False
        postgres, skaidb = self.both()
        guarded = theirs.error and postgres.state != "I"
        tentative = skaidb.state == "I" and not CONTROL.match(step)
        self.steps.append(step)
        if guarded:
            skaidb.must("savepoint trial")
        ours = skaidb.run(step)
        undone = guarded and not skaidb.run(UNDO).error
        if tentative and postgres.state != "I":
            postgres.must("rollback" if ours.error else "commit")
            undone = bool(ours.error)
        elif skaidb.state == "E":
            self.end_block("rollback")
            undone = True
        return self.judge(step, theirs, ours, undone)

    def end_block(self, how):
        self.objects = None
        return [connection.run(how) for connection in self.both()]

    def judge(self, step, theirs, ours, undone):
        postgres, skaidb = self.both()
        self.counts["statements"] += 1
        if theirs.error or ours.error:
            self.counts["failed statements"] += 1
            self.failed.add(step)
        elif oracle.is_corrupted(postgres, step, self.steps, self.first_oid):
            raise Diverged
        else:
            oracle.adjust(postgres, step, self.first_oid)
        if not (is_data(step) or KEEPS_OBJECTS.match(step)):
            self.objects = None
        if skaidb.unsupported:
            self.note(Difference("warning", step, "", skaidb.unsupported))
            skaidb.unsupported = None
            if is_query(step):
                return False
            raise Diverged
        difference = compare(step, theirs, ours)
        self.note(difference)
        # A missing object would only cause more differences.
        if difference and (difference.what == "rows" or not theirs.error
                           and difference.ours.endswith("does not exist")):
            raise Diverged
        one_failed = bool(theirs.error) != bool(ours.error)
        if one_failed and not (undone or is_query(step)):
            raise Diverged
        # A failed concurrent build leaves an invalid index only in PostgreSQL.
        if step.startswith("create index conc") and failure(theirs)[:2] == "22":
            raise Diverged
        return not (theirs.error or ours.error)

    def split(self):
        """Spreads the rows of all tables over the nodes, from time to time."""
        if self.shards < 2 or len(self.steps) < self.next_split or self.in_block():
            return
        self.next_split = len(self.steps) + SPLIT_EVERY
        # Concurrent requests share the balancer's moves, which take seconds.
        tables = self.skaidb.session.must(TABLES).rows
        sessions = [Session(self.skaidb.port, self.skaidb.name) for _ in tables]
        for session, (oid,) in zip(sessions, tables):
            session.start(f"select skaidb.split({int(oid)}::regclass, {self.shards})")
        for session in sessions:
            got = session.finish()
            session.close()
            self.note(compare("split", got._replace(error=None), got))
            self.counts["split tables"] += sum(int(row[0]) > 1 for row in got.rows)
