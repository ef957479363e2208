"""Runs statements on one server, and counts their work."""
import hashlib
import os
import re
from collections import defaultdict, deque, namedtuple

import psycopg2

from . import tables, version18

# So often a statement may run beside its transaction's writes before it counts, since
# those get an index only once that has been missed several times.
WARM_UP = 6
WARM_STEPS = 500

# Only ends a run whose work is far too large. The time of a set-up has no limit.
TIMEOUT = "set local statement_timeout = '«20s»‹2s›'"
TIMED_OUT = "57014 canceling statement due to statement timeout"

Work = namedtuple("Work", "answer rows steps requests")

FUNCTIONS = """
create or replace function public.steps() returns bigint language plpgsql
    as 'begin return «skaidb_steps()»‹0›; end';
create or replace function public.examined() returns bigint language plpgsql as $$
begin
    return (select coalesce(sum(seq_tup_read + coalesce(idx_tup_fetch, 0)), 0)
            from pg_stat_xact_user_tables
            where schemaname = current_schema() and relname <> 'staged');
end $$;
do $$ begin create role reader; exception when duplicate_object then end $$"""
# PostgreSQL counts no rows for index-only scans and parallel workers.
SETTINGS = """set timezone = 'Europe/Berlin'; set jit = off;
    ‹set enable_indexonlyscan = off; set max_parallel_workers_per_gather = 0;
    set gin_pending_list_limit = 64›"""


def count_requests(notices):
    lines = [n for n in notices if n.startswith("NOTICE:  trace:")]
    return sum(int(m[1]) if (m := re.search(r"and (\d+) more", line)) else 1
               for line in lines)


class Server:
    def __init__(self, port, is_skaidb, shards=1):
        self.connection = psycopg2.connect(host="127.0.0.1", port=port, user="postgres")
        self.connection.autocommit = True
        self.connection.notices = deque()
        self.cursor, self.is_skaidb = self.connection.cursor(), is_skaidb
        self.schemas, self.shards = set(), shards
        self.run(SETTINGS)
        self.run(FUNCTIONS)

    def run(self, sql):
        self.cursor.execute(tables.for_server(sql, self.is_skaidb))
        return self.cursor.fetchall() if self.cursor.description else []

    def create(self, schema):
        """Keeps a schema that an earlier run has made from the same statements."""
        statements = list(tables.statements(schema, version18.SCHEMAS))
        digest = hashlib.sha256(repr(statements).encode()).hexdigest()
        if self.run(f"select obj_description(to_regnamespace('{schema}'),"
                    " 'pg_namespace')") == [(digest,)]:
            return
        for sql in [f"drop schema if exists {schema} cascade", *statements]:
            self.run(sql)
        if self.is_skaidb and int(os.environ.get("RANDOM_SHARDS", 1)) > 1:
            self.run(f"""select skaidb.split(oid::regclass::text, {self.shards})
                from pg_class where relnamespace = '{schema}'::regnamespace
                and relkind = 'r' and reltuples > 1000 and relname !~ '^item_'""")
        self.run(f"comment on schema {schema} is '{digest}'")

    def attempt(self, sql):
        [(rows, steps)] = self.run("""«set local skaidb.trace = off;»
            select public.examined(), public.steps()""")
        notices = self.connection.notices
        notices.clear()
        try:
            answer = self.run("«set local skaidb.trace = on;»" + sql)
            [(steps_now, rows_now)] = self.run("""set constraints all immediate;
                reset role; «set local skaidb.trace = off;»
                select public.steps(), public.examined()""")
            work = Work(sorted(answer, key=repr), rows_now - rows, steps_now - steps,
                        count_requests(notices))
        except psycopg2.DatabaseError as error:
            if self.connection.closed:
                raise
            work = Work(f"{error.pgcode} {error.diag.message_primary}", 0, 0, 0)
        # A routine may report the steps of one part.
        for notice in notices:
            if notice.startswith("NOTICE:  steps:"):
                work = work._replace(steps=int(notice.split()[-1]))
        self.run("rollback to attempt; deallocate all")
        return work

    def settled(self, run):
        work = self.attempt(run.sql)
        if not self.is_skaidb:
            return work
        for _ in range(WARM_UP if run.before else 0):
            if work.steps > WARM_STEPS:
                work = self.attempt(run.sql)
        return work

    def measure(self, runs):
        """Returns the work of each run. Those with the same set-up share it."""
        groups, works = defaultdict(list), {}
        for run in dict.fromkeys(runs):
            groups[run.schema, run.before].append(run)
        for (schema, before), group in groups.items():
            if schema not in self.schemas:
                self.create(schema)
                self.schemas.add(schema)
            self.run(f"""begin; set local search_path = {schema}; {before};
                         set constraints all immediate; set constraints all deferred;
                         {TIMEOUT}; savepoint attempt""")
            works |= {run: self.settled(run) for run in group}
            self.run("rollback")
        return works

    def tidy(self):
        """Removes the dead rows, which would slow PostgreSQL down."""
        if not self.is_skaidb:
            self.run("vacuum")
