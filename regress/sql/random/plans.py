#!/usr/bin/python3
"""Checks that no choice of the planner changes an answer; see run.

The queries of regress/bench/application.py run with absent, stale and fresh
statistics. Each must give PostgreSQL's answer with default settings and with some
plan methods turned off, in one of several kinds of transaction. The seed makes some
tables open tables, and gives some others row triggers."""
import itertools
import os
import random
import sys
import time

import psycopg2

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.join(HERE, "..", "..", d) for d in ("lib", "bench")]
from claims import check, claim, equal, main  # noqa: E402

import application  # noqa: E402
import skewed  # noqa: E402
import tiny_shards  # noqa: E402

FULL = os.environ.get("SKAIDB_FULL") == "1"
QUERIES = 12  # in one transaction
WRITES = 2  # among them, at least
VARIANTS = 3  # of the settings, for each query
OTHER_SETTINGS = ["work_mem = '64kB'", "skaidb.pushdown = off",
                  "join_collapse_limit = 1", "skaidb.repartition = always"]
# The triggers skip some rows, change the others, and log what they have seen.
AUDIT = """
create table audit (entry text);
create function audited() returns trigger language plpgsql as $$
begin
    if tg_when = 'AFTER' then
        insert into audit values (concat_ws(' ', tg_op, old.id, old.score, new.score));
    end if;
    if old.kind = 7 then return null; end if;
    if tg_op = 'DELETE' then return old; end if;
    new.score = new.score + 2;
    return new;
end $$"""


def connect(port):
    conn = psycopg2.connect(host="127.0.0.1", port=port, user="postgres")
    conn.autocommit = True
    return conn.cursor()


def transactions(role):
    own_writes = "".join(
        f"; update {t} set status = 'new', score = kind, created = created +"
        f" interval '90 days' where score % 31 = 3; delete from {t} where"
        " score % 37 = 5" for t in ("member", "ticket", "note"))
    return ["begin", "begin" + own_writes, f"begin; set local role {role}",
            "begin isolation level serializable",
            "begin isolation level repeatable read" + own_writes]


def ask(cursor, query, setting=None):
    cursor.execute("savepoint s" + (f"; set local {setting}" if setting else ""))
    try:
        cursor.execute(query.sql)
        rows = application.answer(cursor, query)
        if query.writes:
            cursor.execute("select entry from audit")
            rows += sorted(entry for entry, in cursor)
        return rows
    except psycopg2.DatabaseError as error:
        return [f"{error.pgcode} {error}"]
    finally:
        if cursor.connection.closed:
            print(f"-- the connection ended with {setting}:\n{query.sql};")
        cursor.execute("rollback to s; release s")


class Trial:
    """One schema on both servers."""

    def __init__(self, seed, rows):
        self.seed, self.name = seed, f"plans_{os.getpid()}"
        self.tables = skewed.tables(seed, rows)
        r = random.Random(seed)
        for table in self.tables:
            table.open = table.layout == "plain" and r.random() < 0.35
        self.ours = connect(os.environ["PGPORT"])
        self.theirs = connect(os.environ["ORACLE_PORT"])
        self.numbers, self.failures = itertools.count(), 0
        self.begins = itertools.cycle(transactions(self.name))
        self.ours.execute("select name || ' = off' from pg_settings where name like"
                          " 'enable%' and setting = 'on' order by 1")
        self.settings = itertools.cycle([s for s, in self.ours] + OTHER_SETTINGS)
        for cursor in (self.ours, self.theirs):
            skewed.create(cursor, self.name, self.tables, cursor is self.ours,
                          ["autovacuum_enabled = false"])
        self.add_triggers(t for t in self.tables if not t.open and r.random() < 0.5)
        self.both(f"set jit = off; create role {self.name};"
                  f" grant usage on schema {self.name} to public;"
                  f" grant all on all tables in schema {self.name} to public")
        for table, visible in (("ticket", "kind <> 1"), ("member", "active"),
                               ("note", "kind in (select kind from org)")):
            self.both(f"alter table {table} enable row level security; create policy"
                      f" p on {table} using ({visible}) with check (true)")

    def both(self, sql):
        self.theirs.execute(sql)
        self.ours.execute(sql)

    def add_triggers(self, tables):
        self.both(AUDIT)
        for table, when in itertools.product(tables, ("before", "after")):
            self.both(f"create trigger audit_{when} {when} update or delete on"
                      f" {table.name} for each row execute function audited()")

    def load(self, wanted):
        for table, cursor in itertools.product(self.tables, (self.ours, self.theirs)):
            table.copy(cursor, filter(wanted, table.rows))
        tiny_shards.split(table.name for table in self.tables)
        self.analyze(self.theirs)

    def analyze(self, cursor):
        cursor.execute("analyze " + ", ".join(skewed.SHARES))

    def statistics(self):
        self.ours.execute("select tablename, attname, n_distinct from pg_stats where"
                          " schemaname = %s order by 1, 2", (self.name,))
        return self.ours.fetchall()

    def next_query(self, must_write):
        seed = f"{self.seed} {next(self.numbers)}"
        queries = (application.query(self.tables, f"{seed} {attempt}")
                   for attempt in itertools.count())
        return next(q for q in queries if q.writes or not must_write)

    def compare_query(self, query, context):
        want = ask(self.theirs, query)
        for setting in (None, *itertools.islice(self.settings, VARIANTS)):
            got = ask(self.ours, query, setting)
            if got != want:
                pair = next(p for p in itertools.zip_longest(got, want) if p[0] != p[1])
                print(f"-- seed {self.seed}, {setting}, {context}\n{query.sql};\n"
                      f"-- {len(got)} rows, PostgreSQL {len(want)}; first: {pair}",
                      flush=True)
                self.failures += 1
                return

    def compare(self, state, rounds):
        for begin in itertools.islice(self.begins, rounds):
            self.both(begin)
            for i in range(QUERIES):
                self.compare_query(self.next_query(must_write=i < WRITES),
                                   f"{state} statistics, {begin:.55}")
            self.both("rollback")


def differences(seed, rows=4000, rounds=5):
    def early(row):
        return row["created"].year == 2024 and row["status"] != "open"

    trial = Trial(seed, rows)
    trial.load(early)
    trial.compare("absent", rounds)
    equal(trial.statistics(), [], "statistics before ANALYZE")
    trial.analyze(trial.ours)
    stale = trial.statistics()
    trial.load(lambda row: not early(row))
    trial.compare("stale", rounds)
    equal(trial.statistics(), stale, "statistics without a second ANALYZE")
    trial.analyze(trial.ours)
    trial.compare("fresh", rounds)
    check(trial.statistics() != stale, "ANALYZE changed no statistics")
    trial.both(f"drop schema {trial.name} cascade; drop role {trial.name}")
    print(f"seed {seed}: {trial.failures} of {next(trial.numbers)} queries differ",
          flush=True)
    return trial.failures


@claim
def answers_depend_neither_on_statistics_nor_on_plan_methods():
    equal(sum(map(differences, range(1, 5))) if FULL else differences(1, 800, 1), 0)


def fresh_seeds(seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield random.randrange(10 ** 6)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--fresh"]:
        sys.exit(sum(map(differences, fresh_seeds(int(sys.argv[2])))) > 0)
    if sys.argv[1:]:
        sys.exit(sum(differences(int(seed)) for seed in sys.argv[1:]) > 0)
    main()
