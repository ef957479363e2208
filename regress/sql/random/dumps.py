#!/usr/bin/python3
"""A database and its restored dump must give the same answers.

Each random query becomes a view. Then columns and tables are added, renamed and
dropped, which must not change what the views return, and pg_dump copies the
database. dumps.sql has cases that the generators do not write.

Usage: dumps.py [SEED ... | --fresh SECONDS], with a server at PGPORT.
"""
import itertools
import os
import random
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
import pgwire  # noqa: E402
import queries  # noqa: E402
from claims import check, claim, main  # noqa: E402
from names import Names  # noqa: E402
from selects import Selects  # noqa: E402
from servers import answer  # noqa: E402

FULL = os.environ.get("SKAIDB_FULL") == "1"
SEEDS = 25 if FULL else 1
CASE_TABLES = """
    create table l (a, b) as values (1, 10), (2, 20);
    create table r (a, c) as values (2, 200), (3, 300);
    create table m (d, e) as values (1, 7), (3, 8)"""


class Database:
    def __init__(self, name):
        self.name = name
        self.conn = pgwire.Conn(timeout=120)
        self.must(f"drop database if exists {name} with (force)")
        self.must(f"create database {name}")
        self.conn.close()
        self.conn = pgwire.Conn(database=name, timeout=120)

    def ask(self, statement):
        """The SQLSTATE of an error, or the columns and the sorted rows."""
        got = answer(self.conn.query(statement))
        return got.error[0] if got.error else (got.columns, sorted(map(str, got.rows)))

    def must(self, statement):
        error = pgwire.error(self.conn.query(statement))
        check(not error, statement, error)

    def restored(self, *options):
        """A copy made by pg_dump, and the errors of its restore."""
        copy = Database("dump_copy")
        dump = subprocess.run(["pg_dump", *options, self.name], check=True,
                              stdout=subprocess.PIPE, text=True).stdout
        return copy, subprocess.run(["psql", "-Xqb", copy.name], input=dump, text=True,
                                    capture_output=True, check=True).stderr


def differences(what, before, after):
    return [f"{what}\n  before: {before!s:.400}\n  after: {after!s:.400}"] * (
        before != after)


def check_seed(seed):
    r, db = random.Random(seed), Database("dump_source")
    names = Names(r)
    for table in queries.ROWS:
        db.must(queries.create(r, table))
        db.must(queries.fill(r, table))
    db.must("; ".join(names.tables()))
    selects = Selects(r, map(queries.relation, queries.ROWS))
    views, faults = [], []
    for query in ([selects.statement() for _ in range(queries.QUERIES)]
                  + [names.query() for _ in range(60)]):
        direct, view = db.ask(query), f"v{len(views)}"
        if isinstance(direct, str):
            check(direct.startswith("42"), query, direct)
            continue
        db.must(f"create view {view} ({names.distinct(len(direct[0]))}) as {query}")
        views.append((view, query, db.ask(f"table {view}")))
        faults += differences(f"stored: {query}", direct[1], views[-1][2][1])
    check(len(views) > queries.QUERIES, "too few valid queries")
    changes = [change for change in names.changes(list(queries.ROWS))
               if not isinstance(db.ask(change), str)]
    copy, errors = db.restored()
    for view, query, rows in views:
        faults += differences(f"altered: {query}", rows, db.ask(f"table {view}"))
        faults += differences(f"restored: {query}", rows, copy.ask(f"table {view}"))
    check(not faults and not errors, "seed", seed, changes, errors, "\n".join(faults))
    return len(views)


def check_cases(wanted, *options):
    with open(os.path.join(HERE, "dumps.sql"), encoding="utf-8") as f:
        cases = [case for case in f.read().strip().split("\n\n")[1:] if wanted in case]
    db, questions, faults = Database("dump_source"), [], []
    for i, case in enumerate(cases):
        path = f"set search_path = s{i}"
        lines = case.replace("case_schema", f"s{i}").split("\n")
        db.must(f"create schema s{i}; {path}")
        if "table o " not in case:
            db.must(CASE_TABLES)
        for line in lines + ["? table v"] * ("view v" in case):
            if line.startswith("?"):
                questions.append((case, f"{path}; {line[1:]}"))
            else:
                faults += differences(line, ([], []), db.ask(line))
    copy, errors = db.restored(*options)
    for case, question in questions:
        before = db.ask(question)
        if isinstance(before, str) and not before.startswith("23"):
            faults.append(f"{case}\n{question} fails with {before}")
        faults += differences(f"{case}\n{question}", before, copy.ask(question))
    check(not faults and not errors, errors, "\n".join(faults))


@claim
def known_cases_keep_their_meaning():
    check_cases("")


def open_tables_keep_their_meaning_with_inserts():
    check_cases("(primary key (k), ", "--inserts")
    check_cases("(primary key (k), ", "--column-inserts", "--rows-per-insert=3")


def the_widest_table_is_restored():
    db = Database("dump_source")
    db.must("create table wide (%s, primary key (c0))"
            % ", ".join(f"c{i} int" for i in range(1600)))
    db.must("insert into wide (c0, c1599) values (1, 2)")
    copy, errors = db.restored()
    check(not errors and copy.ask("table wide") == db.ask("table wide"), errors[:400])


if FULL:
    claim(open_tables_keep_their_meaning_with_inserts)
    claim(the_widest_table_is_restored)


@claim
def fixed_seeds_keep_their_meaning():
    for seed in range(1, SEEDS + 1):
        check_seed(seed)


def fresh_seeds(seconds):
    first, end = random.SystemRandom().randrange(10 ** 9), time.monotonic() + seconds
    print(f"fresh seeds from {first} on", flush=True)
    return itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(first))


if __name__ == "__main__":
    if len(sys.argv) == 1:
        main()
    else:
        fresh = sys.argv[1] == "--fresh"
        seeds = fresh_seeds(int(sys.argv[2])) if fresh else map(int, sys.argv[1:])
        counts = [check_seed(seed) for seed in seeds]
        print(f"{sum(counts)} views of {len(counts)} seeds agree")
