"""Steps several sessions through a script on both servers.

1. If a statement waits on both servers, the other sessions go on, and its answers are
   compared when it ends. Only one statement waits at a time, so there is no race
   between waiters, and no deadlock.
2. If it waits only on skaidb, that is a difference, and the statement is cancelled.
   Its answer names the cause, so that accepted.py can tell the documented waits.
3. If it waits only on PostgreSQL, skaidb must have passed the others harmlessly. Their
   last queries must still run, and their blocks then end. They commit if the statement
   has changed something and has not read past them, and else roll back. The answers
   must then be equal.
4. Outside a block, skaidb restarts a change that has waited for a row. If the answers
   differ, PostgreSQL undoes the statement and runs it again, as if the network had
   delayed it. The answers must then be equal, and the script goes on.
"""
import re

from servers import Answer

from .kinds import Difference, compare, failure, is_query
from .pair import OUTSIDE_BLOCKS, Diverged, Pair, Step

LOCK_TIMEOUT = "set lock_timeout = 1"
AWAITED = "select * from pg_locks where pid = {0} and not granted"
# Relation 3 has the rows that stand for transactions with schema changes.
CAUSE = """select case when w.relation = 3 then 'a schema change' else
    'a holder of ' || coalesce(string_agg(distinct h.mode, ', '), 'nothing') end
    from (%s) w left join pg_locks h on h.granted and h.relation = w.relation
    and h.pid = any (pg_blocking_pids({0})) group by w.relation""" % AWAITED
RESTARTS = re.compile(r"update|delete|merge|with changed|insert .* select ")
TARGET = re.compile(r"\bt\d+")
LINKED = """select from pg_constraint, pg_class t
    where contype = 'f' and t.oid in (conrelid, confrelid) and relname = '%s'"""
IN_HIERARCHY = """select from pg_inherits, pg_class t
    where t.oid in (inhrelid, inhparent) and relname = any ('{%s}')"""


class ConcurrentPair(Pair):
    sessions = 3
    # An attempt can close a cycle for a moment, which must not fail the waiter.
    postgres_settings = LOCK_TIMEOUT + "; set deadlock_timeout = '1h'"
    waiting = None

    def clear(self):
        if self.waiting:
            for session in self.ready():
                self.end_block(session, "rollback")
            self.collect()
        self.last_query = {}
        super().clear()

    def ready(self):
        return [s for s in range(self.sessions)
                if not self.waiting or s != self.waiting.session]

    def end_block(self, session, how):
        self.last_query.pop(session, None)
        if how != "commit" or not self.waiting:
            return super().end_block(session, how)
        # On skaidb, COMMIT may wait for the session that has passed the block.
        self.catalogs.clear()
        return [self.both(session)[0].run(how),
                self.ask_skaidb(self.waiting._replace(session=session, sql=how))]

    def block_of(self, session):
        """The statements of the session's open block that have succeeded."""
        own = [s.sql.split("\n")[0] for s in self.steps
               if s.session == session and s not in self.failed]
        begins = [at for at, sql in enumerate(own) if sql.startswith("begin")]
        return own[begins[-1]:] if begins and self.in_block(session) else []

    def cause_of_wait(self, step):
        """After a colon, the text lists what the blockers have done."""
        postgres, skaidb = self.both(step.session)
        found = self.skaidb.admin.must(CAUSE.format(skaidb.pid)).rows
        table = TARGET.search(step.sql)
        linked = bool(table and postgres.must(LINKED % table[0]).rows)
        tables = ",".join(TARGET.findall(step.sql))
        related = bool(postgres.must(IN_HIERARCHY % tables).rows)
        pids = self.skaidb.admin.must(
            f"select unnest(pg_blocking_pids({skaidb.pid}))").rows
        done = [sql for at, s in enumerate(self.skaidb.sessions)
                if [b"%d" % s.pid] in pids for sql in self.block_of(at)]
        return found and (found[0][0].decode() + " near a foreign key" * linked
                          + " in a hierarchy" * related + ": " + "; ".join(done))

    def ask_skaidb(self, step):
        session = self.skaidb.sessions[step.session]
        session.start(step.sql)
        cause = "another session"
        if self.skaidb.is_blocked(session):
            cause = self.cause_of_wait(step) or cause
            self.skaidb.admin.must(f"select pg_cancel_backend({session.pid})")
        got = session.finish()
        if failure(got) == "57014":
            return got._replace(error=("waits", f"for {cause}", None, None))
        return got

    def run(self, step, optional=False):
        # The attempt of such a statement could not be undone.
        if step.session not in self.ready() or (
                OUTSIDE_BLOCKS.match(step.sql) and any(map(self.in_block, range(3)))):
            return False
        done = super().run(step, optional)
        self.last_query.pop(step.session, None)
        if done and self.in_block(step.session) and step.sql.startswith("select * "):
            self.last_query[step.session] = step.sql.split(" where ")[0]
        if self.waiting:
            self.settle()
        return done

    def follow(self, step, theirs, optional):
        if failure(theirs) not in ("55P03", "40P01"):
            return super().follow(step, theirs, optional)
        if step.sql == "commit":
            raise Diverged  # The attempt has ended PostgreSQL's transaction.
        if not self.waiting:
            self.steps.append(step)
            self.waiting, self.early = step, None
            postgres, skaidb = self.both(step.session)
            postgres.must("set lock_timeout = 0")
            self.tentative = postgres.state == "I" and RESTARTS.match(step.sql)
            if self.tentative:
                postgres.start(f"begin; {step.sql}; set constraints all immediate")
            else:
                postgres.start(step.sql)
            skaidb.start(step.sql)
        return False

    def conclude(self, step: Step, theirs: Answer, ours: Answer) -> Answer:
        """Ends the block around PostgreSQL's statement, and returns its answer."""
        postgres = self.postgres.sessions[step.session]
        theirs = theirs._replace(tags=theirs.tags[1:-1])
        difference = compare(step.sql, theirs, ours)
        if self.early or not difference or difference.what != "rows":
            postgres.must("commit")
            return theirs
        postgres.must(f"rollback; {LOCK_TIMEOUT}")
        later = postgres.run(step.sql)
        if compare(step.sql, later, ours):
            return theirs
        self.note(Difference("later arrival", step.sql, "", ""))
        return later

    def collect(self):
        """The answers of the statement that has waited. An error ends its block."""
        step, session, self.waiting = self.waiting, self.waiting.session, None
        postgres, skaidb = self.both(session)
        theirs, ours = postgres.finish(), self.early or skaidb.finish()
        if self.tentative:
            theirs = self.conclude(step, theirs, ours)
        undone = "E" in (postgres.state, skaidb.state)
        if undone:
            self.end_block(session, "rollback")
        postgres.must(LOCK_TIMEOUT)
        return theirs, ours, undone

    def settle(self):
        step = self.waiting
        postgres, skaidb = self.both(step.session)
        there, here = self.postgres.is_blocked(postgres), self.skaidb.is_blocked(skaidb)
        if there and here:
            return
        self.counts["waits only on PostgreSQL" if there else "waits"] += 1
        if there:
            self.early = skaidb.finish()
            reads = self.postgres.admin.must(
                AWAITED.format(postgres.pid) + " and mode = 'AccessShareLock'").rows
            idle = (self.early.error or reads or is_query(step.sql)
                    or step.sql.startswith("reindex")
                    or self.early.tags[-1].endswith(" 0"))
            self.end_others("rollback" if idle else "commit")
        elif here:
            self.end_others("rollback")
        self.judge(step, *self.collect())

    def end_others(self, how):
        for session in filter(self.in_block, self.ready()):
            if how == "commit" and session in self.last_query:
                got = self.ask_skaidb(self.waiting._replace(
                    session=session, sql=self.last_query[session]))
                self.demand("repeated query", got._replace(error=None), got)
            self.steps.append(Step(session, how))
            self.demand(how, *self.end_block(session, how))

    def demand(self, sql, theirs, ours):
        if failure(theirs) == "55P03":
            raise Diverged
        if difference := compare(sql, theirs, ours):
            self.note(difference)
            raise Diverged
