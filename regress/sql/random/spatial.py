#!/usr/bin/python3
"""Calls each function of the extension postgis with random arguments, on skaidb and on
PostgreSQL with PostGIS, and compares the answers. geo/README.md has the method."""
import argparse
import collections
import os
import random
import re
import string
import sys
import time
from pathlib import Path

import psycopg2

from geo import answers, calls, shapes
from geo.answers import Answer
from geo.rules import Rules

DATABASE = "spatial_tester"
RESTART_SECONDS = 60
MISSING, SYNTAX = "42883", "22P02"
NAMES = string.ascii_lowercase  # of the arguments in a condition
CONDITIONS = Path(__file__).parent / "geo" / "conditions.sql"


class Server:
    def __init__(self, port):
        self.port = port
        cursor = self.connect("postgres")
        cursor.execute("select from pg_database where datname = %s", [DATABASE])
        if not cursor.rowcount:
            cursor.execute(f"create database {DATABASE}")
        self.cursor = self.connect(DATABASE)
        self.cursor.execute("create extension if not exists postgis")

    def connect(self, database):
        """Waits for a server that restarts after a crash."""
        deadline = time.monotonic() + RESTART_SECONDS
        while True:
            try:
                connection = psycopg2.connect(
                    host="127.0.0.1", port=self.port, user="postgres", dbname=database,
                    options="-c statement_timeout=10s -c client_min_messages=error")
                connection.autocommit = True
                return connection.cursor()
            except psycopg2.OperationalError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def ask(self, sql):
        try:
            self.cursor.execute(sql)
            return Answer([row[0] for row in self.cursor.fetchall()], None, None)
        except psycopg2.Error as e:
            if not self.cursor.connection.closed:
                return Answer(None, e.pgcode, e.diag.message_primary)
            self.cursor = self.connect(DATABASE)
            return Answer(None, "lost", "the connection was lost")

    def evaluate(self, sql):
        """Tries twice, because another session may have crashed the server."""
        answer = self.ask(sql)
        return self.ask(sql) if answer.sqlstate == "lost" else answer

    def has(self, f):
        """Without this test, a cast could lead to the function for another type."""
        return not f.types or self.evaluate(
            f"select 1 from pg_proc where proname = '{f.name}' "
            f"and proargtypes[0] = '{f.types[0]}'::regtype").rows

    def holds(self, condition, f, call, ours, theirs):
        """Evaluates the condition of a rule, with the names that README.md lists."""
        def value(answer):
            values = [self.cursor.mogrify(f"%s::text::{f.result}", [row]).decode()
                      for row in answer.rows or [None]]
            if f.kind == "w" or f.returns_set and f.result == "geometry":
                return f"array[{', '.join(values)}]"
            return values[0] if f.result != "record" else "null"

        arguments = call.arguments + [
            f"null::{name}" for name in f.types[len(call.arguments):]] + ["null"]
        again = f"({shapes.pruned(call.sql)})::{f.result}"
        again = again if "again" in condition else "null"
        condition = condition.replace("called(", f"{f.name}(")
        return self.evaluate(
            f"select {condition} from (select {value(ours)}, {value(theirs)}, {again}, "
            f"{call.region[0]}, {call.region[1]}, {', '.join(arguments)} offset 0) "
            f"v (ours, theirs, again, lon, lat, {', '.join(NAMES[:len(arguments)])})")

    def same_points(self, x, y):
        return self.evaluate(f"select same_points('{x}', '{y}')").rows == [True]

    def shown(self, answer, most=10):
        if answer.rows is None:
            return f"ERROR {answer.sqlstate} {answer.message}"
        return "; ".join(
            re.sub(answers.EWKB, lambda m: (self.ask(
                f"select ST_AsEWKT('{m[0]}'::geometry)").rows or [m[0]])[0], row)
            if row is not None else "NULL" for row in answer.rows[:most])


class Tester:
    def __init__(self, args):
        self.args = args
        self.ours = Server(args.ours)
        self.theirs = self.ours if args.extreme else Server(args.theirs)
        version = self.theirs.ask("select postgis_lib_version()").rows[0]
        self.rules = Rules([int(number) for number in version.split(".")[:2]])
        if not args.extreme:
            self.theirs.cursor.execute(CONDITIONS.read_text("utf-8"))
            for lon, lat, _ in shapes.REGIONS:
                self.theirs.cursor.execute("call add_systems(%s, %s)", [lon, lat])
        self.counts = collections.Counter()
        self.findings = collections.defaultdict(list)

    def judge(self, f, call, ours, theirs):
        """Counts one call, and records a difference that no rule accepts."""
        def holds(condition):
            verdict = self.theirs.holds(condition, f, call._replace(
                arguments=[*map(shapes.pruned, call.arguments)]), ours, theirs)
            if verdict.rows is None:
                notes.append(f"\n    condition: {verdict.message}")
            return verdict.rows == [True]

        self.counts["calls"] += 1
        self.counts["errors"] += ours.rows is None
        kind = answers.difference(call.sql, ours, theirs, f.result,
                                  self.rules.tolerance(f.name), self.theirs.same_points)
        if not kind:
            return
        notes = []
        description = (f"{call.sql}\n    ours: {self.theirs.shown(ours)}\n"
                       f"    theirs: {self.theirs.shown(theirs)}")
        if (self.rules.accepts(f.name, kind, description.replace("\n   ", ""), holds)
                or self.rules.of("retry", f.name) and self.agree_pruned(call, ours)):
            self.counts["accepted differences"] += 1
        else:
            self.findings[calls.signature(f), kind].append(description + "".join(notes))

    def agree_pruned(self, call, ours):
        sql = shapes.pruned(call.sql)
        if sql == call.sql or ours.rows is None:
            return False
        texts = [shapes.pruned(self.theirs.shown(answer, None))
                 for answer in (ours, self.theirs.evaluate(sql))]
        return answers.same_value(*texts, "geometry", 1e-9)

    def record_error(self, f, kind, call, ours):
        description = f"{call.sql}\n    ours: {ours.sqlstate} {ours.message}"
        if not self.rules.accepts(f.name, kind, description):
            self.findings[calls.signature(f), kind].append(description)

    def compare(self, f, call):
        """Returns false if PostGIS lacks the function."""
        ours, sql = self.ours.ask(call.sql), call.sql
        if self.args.extreme:
            self.counts["calls"] += len(ours.rows) if call.rows and ours.rows else 1
            if kind := answers.fault_of_error(ours):
                self.record_error(f, kind, call, ours)
            return True
        if ours.sqlstate != SYNTAX and self.rules.of("prune", f.name):
            sql = shapes.pruned(sql)
        theirs = self.theirs.ask(sql)
        if theirs.sqlstate == MISSING:
            return False
        in_order = not answers.fault_of_error(ours)
        if theirs.sqlstate in ("lost", "57014") and in_order:
            self.counts["statements that PostGIS did not survive"] += 1
        elif not call.rows:
            self.judge(f, call, ours, theirs)
        elif ours.rows is not None and theirs.rows is not None:
            for row, x, y in zip(call.rows, ours.rows, theirs.rows, strict=True):
                self.judge(f, row, Answer([x], None, None), Answer([y], None, None))
        elif ours.rows is None and theirs.rows is None and in_order:
            self.judge(f, call, ours, theirs)
        else:
            self.compare_rows_alone(f, call, ours)
        return True

    def compare_rows_alone(self, f, call, ours):
        """If skaidb refuses a statement, it must also refuse one of its calls."""
        errors = self.counts["errors"]
        for row in call.rows:
            self.compare(f, row)
        if ours.rows is None and (errors == self.counts["errors"]
                                  or answers.fault_of_error(ours) in ("crash", "slow")):
            self.record_error(f, "rows", call, ours)

    def test(self, f):
        r = random.Random(f"{self.args.seed} {calls.signature(f)}")
        if self.args.extreme:
            may_be_slow = self.rules.accepts(f.name, "slow", "")
            self.ours.ask(f"select set_config('statement_timeout', "
                          f"'{'200ms' if may_be_slow else '10s'}', false)")
        goal, known = self.counts["calls"] + self.args.calls, False
        for attempt in range(2 * self.args.calls * bool(self.theirs.has(f))):
            known |= self.compare(f, calls.call(
                r, f, self.rules, goal - self.counts["calls"], self.args))
            if self.counts["calls"] >= goal or attempt == 20 and not known:
                break
        self.counts["functions" if known else "functions that PostGIS lacks"] += 1

    def run(self):
        for f in calls.functions(self.ours.cursor):
            if not self.args.only.search(f.name) or self.rules.of("skip", f.name):
                continue
            try:
                self.test(f)
            except calls.NoValues as e:
                self.findings[calls.signature(f), "untested"].append(
                    f"no rule gives values of the type {e}")

    def report(self):
        for (function, kind), found in self.findings.items():
            print(f"FAIL {function}: {kind}, {len(found)} times")
            for description in sorted(found, key=len)[:self.args.examples]:
                print(*(f"  {line[:self.args.width]}"
                        for line in description.splitlines()), sep="\n")
        print(", ".join(f"{count} {name}" for name, count in self.counts.items()))
        failed = len({function for function, _ in self.findings})
        print(f"{max(self.counts['functions'] - failed, 0)} passed, {failed} failed")
        return bool(failed) or not self.counts["functions"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ours", type=int, metavar="PORT", default=os.environ.get(
        "RANDOM_TARGETS", "5433").split()[0], help="of skaidb")
    parser.add_argument("--theirs", type=int, metavar="PORT", help="of PostGIS",
                        default=os.environ.get("ORACLE_PORT", "5432"))
    parser.add_argument("--only", type=re.compile, default="", metavar="REGEX",
                        help="only functions with such a name, in lower case")
    parser.add_argument("--calls", type=int, default=4, metavar="N",
                        help="for each function")
    parser.add_argument("--extreme", action="store_true",
                        help="only skaidb, with NaN, infinite and huge arguments")
    parser.add_argument("--examples", type=int, default=2, metavar="N",
                        help="of each finding, the shortest first")
    parser.add_argument("--width", type=int, default=700, help="of an example's lines")
    parser.add_argument("seed", type=int, nargs="?", default=0)
    tester = Tester(parser.parse_args())
    tester.run()
    return tester.report()


if __name__ == "__main__":
    sys.exit(main())
