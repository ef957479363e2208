#!/usr/bin/python3
"""Compares the work of statements with PostgreSQL's; see cost/README.md."""
import argparse
import itertools
import os
import random
import re
import sys
import time
from collections import Counter, namedtuple
from pathlib import Path

import psycopg2

sys.dont_write_bytecode = True
from cost import tables, trials  # noqa: E402

QUICK_SEEDS = ["0-63"]
SHARDS = 4
# A finding needs this many times the expected work, and more than the slack.
GROWTH_MAX = 3
ROWS_FACTOR_MAX = 20
ROWS_SLACK = 700
STEPS_SLACK = 700
# So often a statement runs before it is measured beside its own writes.
WARM_UP = 6

EXAMINED = """select coalesce(sum(seq_tup_read + coalesce(idx_tup_fetch, 0)), 0)
              from pg_stat_xact_user_tables where relname !~ '^staged'"""

Work = namedtuple("Work", "answer rows steps")


class Server:
    def __init__(self, port, is_skaidb):
        self.connection = psycopg2.connect(host="127.0.0.1", port=port, user="postgres")
        self.connection.autocommit = True
        self.cursor, self.is_skaidb = self.connection.cursor(), is_skaidb

    def run(self, sql):
        self.cursor.execute(sql)
        return self.cursor.fetchall() if self.cursor.description else []

    def one(self, sql):
        return self.run(sql)[0][0]

    def create(self):
        steps = "skaidb_steps()" if self.is_skaidb else "0"
        self.run(f"""set timezone = 'Europe/Berlin'; set jit = off;
            drop schema if exists {", ".join(tables.SCHEMAS)} cascade;
            drop role if exists reader; create role reader;
            create or replace function public.steps() returns bigint language plpgsql
                as 'begin return {steps}; end'""")
        for schema in tables.SCHEMAS:
            for sql in tables.statements(schema):
                self.run(sql)
        if not self.is_skaidb:
            # It counts no rows for these.
            self.run("set enable_indexonlyscan = off;"
                     " set max_parallel_workers_per_gather = 0")
        elif int(os.environ.get("RANDOM_SHARDS", 1)) > 1:
            for name in ("small.item", "large.item", "small.line", "large.line"):
                self.run(f"select skaidb.split('{name}', {SHARDS})")

    def attempt(self, sql):
        self.run("savepoint attempt")
        del self.connection.notices[:]
        rows, steps = self.one(EXAMINED), self.one("select public.steps()")
        try:
            answer = sorted(self.run(sql), key=repr)
            self.run("reset role")
            steps = self.one("select public.steps()") - steps
            rows = self.one(EXAMINED) - rows
        except psycopg2.DatabaseError as error:
            answer, rows, steps = f"{error.pgcode} {error.diag.message_primary}", 0, 0
        # A routine may report the steps of one part.
        for notice in self.connection.notices:
            steps = int(notice.split()[-1])
        self.run("rollback to attempt; deallocate all")
        return Work(answer, int(rows), steps)

    def measure(self, trial, run):
        self.run(f"begin; set local search_path = {run.schema}; {trial.settings};"
                 + run.before)
        for _ in range(WARM_UP if run.before and self.is_skaidb else 0):
            self.attempt(run.sql)
        work = self.attempt(run.sql)
        self.run("rollback")
        return work


def judge(trial, ours, theirs):
    """Takes each server's work at both sizes. Returns what is wrong, or None."""
    if any(a.answer != b.answer for a, b in zip(ours, theirs)):
        return "another answer"
    if isinstance(theirs[1].answer, str):
        return "a statement that fails"
    growth = GROWTH_MAX * max(trial.growth, theirs[1].rows / max(1, theirs[0].rows))
    if ours[1].rows > ROWS_FACTOR_MAX * theirs[1].rows + ROWS_SLACK:
        return "many more rows"
    if ours[1].rows > growth * max(ours[0].rows, theirs[0].rows) + ROWS_SLACK:
        return "growing rows"
    if ours[1].steps > growth * ours[0].steps + STEPS_SLACK:
        return "growing steps"
    return None


def known_differences():
    lines = (Path(__file__).parent / "cost" / "known.txt").read_text().splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def seeds(args):
    if not args.fresh:
        ranges = [[int(n) for n in s.split("-")] for s in args.seeds or QUICK_SEEDS]
        return (seed for r in ranges for seed in range(r[0], r[-1] + 1))
    first = random.SystemRandom().randrange(10 ** 9)
    deadline = time.monotonic() + args.fresh
    print("trials from seed", first, flush=True)
    return itertools.takewhile(
        lambda _: time.monotonic() < deadline, itertools.count(first))


def report(seed, trial, finding, ours, theirs):
    print(f"# FAIL seed {seed}: {finding}")
    print(f"{trial.settings}; {trial.large.before:.60}; {trial.large.sql:.400}")
    for name, works in (("skaidb", ours), ("PostgreSQL", theirs)):
        print(f"#   {name}:", "; then ".join(
            f"{w.rows} rows, {w.steps} steps, {w.answer!s:.80}" for w in works),
            flush=True)


def main(args):
    servers = (Server(os.environ["PGPORT"], True),
               Server(os.environ["ORACLE_PORT"], False))
    for server in servers:
        server.create()
    known, counts = known_differences(), Counter()
    for seed in seeds(args):
        trial = trials.trial(seed)
        if not re.search(args.kind, trial.kind):
            continue
        ours, theirs = ([s.measure(trial, run) for run in (trial.small, trial.large)]
                        for s in servers)
        wrong = judge(trial, ours, theirs)
        finding = f"{wrong}: {trial.kind}"
        if not wrong:
            counts["passed"] += 1
        elif any(re.fullmatch(pattern, finding) for pattern in known):
            counts["known"] += 1
        else:
            counts["failed"] += 1
            report(seed, trial, finding, ours, theirs)
    print(f"{counts['known']} known differences")
    print(f"{counts['passed'] + counts['known']} passed, {counts['failed']} failed")
    return counts["failed"] > 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("seeds", nargs="*", metavar="SEED", help="a number, or FIRST-LAST")
    add("--fresh", type=int, metavar="SECONDS", help="run new seeds for so long")
    add("--kind", default="", metavar="REGEX", help="only trials of such a kind")
    sys.exit(main(parser.parse_args()))
