"""The tester's database on one server: its sessions, its tables and its waits."""
import re

import tiny_shards
from migration.database import CLEAR, COMMON, SCHEMAS, SETTINGS, Session
from migration.kinds import failure
from migration.pair import VACUUM

from .model import NAMES, PROBE, is_ddl

VACUUM_EVERY = 50  # schemas
TABLE = re.compile(r"create table (\w+) \(")
# An incomplete swap of the schemas leaves one of them as tmp.
RELATIONS = """from pg_class c where relkind in ('r', 'p', 'v', 'm')
    and relnamespace in (select oid from pg_namespace
                         where nspname in ('app', 'aux', 'tmp'))"""
# The servers may choose different names for the parts of a table.
DEFINITIONS = """select c.oid::regclass, relkind, relrowsecurity,
    array(select concat_ws(' ', attname, format_type(atttypid, atttypmod), attnotnull,
                           atthasdef)
          from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped
          order by attnum),
    array(select indisunique from pg_index where indrelid = c.oid and indisvalid
          order by 1),
    array(select concat(contype, convalidated) from pg_constraint
          where conrelid = c.oid and conparentid = 0 and contype <> 't' order by 1),
    array(select tgenabled::text from pg_trigger
          where tgrelid = c.oid and not tgisinternal order by 1),
    (select count(*) from pg_policy where polrelid = c.oid),
    (select count(*) from pg_inherits where inhrelid = c.oid) """ + RELATIONS


class BadSetup(Exception):
    """The server has refused a statement of the schedule's setup."""


def reachable(edges, start):
    """The sessions that `start` waits for, directly or through others."""
    found, todo = set(), [start]
    while todo:
        new = edges.get(todo.pop(), set()) - found
        found |= new
        todo += new
    return found


def in_cycles(edges):
    return {session for session in edges if session in reachable(edges, session)}


class Server:
    """`kind` is "skaidb" or "postgres". The sessions take the ports in turn."""

    def __init__(self, kind, ports, database, settings=""):
        self.kind, self.port, self.database = kind, ports[0], database
        self.settings = f"{SETTINGS}; {settings}"
        first = Session(self.port, "postgres")
        first.must(f"drop database if exists {database} with (force)")
        first.must(f"create database {database}")
        first.close()
        self.admin = Session(self.port, database)
        self.sessions = [Session(ports[at % len(ports)], database)
                         for at in range(len(NAMES))]
        for session in (self.admin, *self.sessions):
            session.must(self.settings)
        self.numbers = {s.pid: at for at, s in enumerate(self.sessions)}
        self.setup, self.role, self.builds = None, "", 0
        self.has_common = False
        self.changed = False  # the schema is no longer that of `setup`
        self.changing = set()  # sessions whose transaction has run DDL

    def must_set_up(self, sql):
        if error := self.admin.run(sql).error:
            raise BadSetup(sql, error)

    def clear(self, drafted):
        """Leaves empty schemas."""
        if drafted and not self.has_common:
            self.has_common = True
            self.admin.must("set local search_path = public; " + "; ".join(COMMON))
        self.setup, self.changed, self.builds = None, False, self.builds + 1
        self.admin.must(CLEAR if self.has_common else CLEAR.rpartition(";")[0])
        self.admin.must(f"{SCHEMAS}; {self.settings}")
        if self.kind == "postgres" and self.builds % VACUUM_EVERY == 0:
            self.admin.must(VACUUM.removesuffix(", notes"))

    def prepare(self, schedule):
        """Creating tables costs more than most schedules, so they stay if they can."""
        setup = [sql for scope, sql in schedule.setup if scope in ("setup", self.kind)]
        is_new = setup != self.setup
        if is_new or self.changed:
            self.clear(schedule.drafted)
            for sql in setup:
                self.must_set_up(sql)
            self.setup = setup
        self.tables = TABLE.findall("\n".join(setup))
        self.changed = schedule.drafted
        if not schedule.drafted:
            self.must_set_up("; ".join(
                [*(f"delete from {t}" for t in reversed(self.tables)), *schedule.rows]))
        if is_new and self.kind == "skaidb":
            tiny_shards.split(self.tables, self.port, self.database)
        # A drafted schedule can prepare statements and set parameters.
        role = None if schedule.drafted else schedule.role
        if role is None or role != self.role:
            self.role = role
            for session in self.sessions[:PROBE]:
                session.must(f"reset role; deallocate all; {self.settings};"
                             f" set role {role or 'none'}")

    def start(self, number, sql):
        if is_ddl(sql):
            self.changing.add(number)
            self.changed |= "concurrently" in sql
        self.sessions[number].start(sql)

    def finish(self, number):
        session = self.sessions[number]
        got = session.finish()
        if session.state == "I" and number in self.changing:
            self.changing.remove(number)
            self.changed |= not got.error and got.tags != ["ROLLBACK"]
        return got

    def run(self, number, sql):
        self.start(number, sql)
        return self.finish(number)

    def cancel(self, number):
        self.admin.must(f"select pg_cancel_backend({self.sessions[number].pid})")

    def abandon(self, running):
        """Cancels the statements of these sessions, and ends all transactions."""
        for number in running:
            # A cancel request that arrives before the statement has no effect.
            while not self.sessions[number].has_answered(.002):
                self.cancel(number)
                self.sessions[number].has_answered(.1)
            self.finish(number)
        for number, session in enumerate(self.sessions):
            while session.state != "I":
                self.run(number, "rollback")

    def blockers(self, numbers):
        """For each of these sessions, those of the others that it waits for."""
        calls = ", ".join(f"pg_blocking_pids({self.sessions[n].pid})" for n in numbers)
        arrays = self.admin.must("select " + calls).rows[0]
        return {number: {self.numbers[int(pid)] for pid in re.findall(rb"-?\d+", pids)
                         if int(pid) in self.numbers}
                for number, pids in zip(numbers, arrays)}

    def state(self):
        """The committed rows, and the definitions if they may have changed."""
        if not self.changed:
            return self.lines("; ".join(f"select '{t}', * from {t}"
                                        for t in self.tables))
        names = [row[0].decode() for row in
                 self.admin.must("select c.oid::regclass " + RELATIONS).rows]
        names += ["public.notes"] * self.has_common
        return [text for name in names
                for text in self.lines(f"select '{name}', * from {name}")]

    def definitions(self):
        return self.lines(DEFINITIONS)

    def lines(self, query):
        got = self.admin.run(query)
        return [f"{query}: {failure(got)}"] if got.error else row_texts(got)


def row_texts(answer):
    return ["|".join("NULL" if v is None else v.decode() for v in row)
            for row in answer.rows]
