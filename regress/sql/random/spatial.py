#!/usr/bin/python3
"""Calls each function of the extension postgis with random arguments, on skaidb and on
PostgreSQL with PostGIS, and compares the answers. geo/README.md has the method."""
import argparse
import collections
import os
import random
import re
import sys
import time

import psycopg2

from geo import answers, calls
from geo.answers import Answer
from geo.rules import Rules

DATABASE = "spatial_tester"
RESTART_SECONDS = 60
MISSING = "42883"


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

    def same_points(self, x, y):
        return self.ask(
            "select ST_SRID(x) = ST_SRID(y) and ST_Dimension(x) = ST_Dimension(y) and "
            "(ST_IsEmpty(x) and ST_IsEmpty(y) or ST_HausdorffDistance(x, y) < 1e-7 and "
            "abs(ST_Area(x) - ST_Area(y)) <= 1e-7 * (1 + ST_Area(x))) "
            f"from (select '{x}'::geometry x, '{y}'::geometry y) v").rows == [True]

    def shown(self, answer):
        if answer.rows is None:
            return f"ERROR {answer.sqlstate} {answer.message}"
        return "; ".join(
            re.sub(answers.EWKB, lambda m: (self.ask(
                f"select ST_AsEWKT('{m[0]}'::geometry)").rows or [m[0]])[0], row)
            if row is not None else "NULL" for row in answer.rows[:10])


class Tester:
    def __init__(self, args):
        self.args, self.rules = args, Rules()
        self.ours = Server(args.ours)
        self.theirs = self.ours if args.extreme else Server(args.theirs)
        self.counts = collections.Counter()
        self.findings = collections.defaultdict(list)

    def judge(self, f, call):
        """Returns false if PostGIS lacks the function."""
        ours = theirs = self.ours.ask(call.sql)
        if self.args.extreme:
            kind = answers.fault_of_error(ours)
        else:
            theirs = self.theirs.ask(call.sql)
            if theirs.sqlstate == MISSING:
                return False
            if theirs.sqlstate in ("lost", "57014"):
                self.counts["left unanswered by PostGIS"] += call.count
                theirs = ours
            kind = answers.difference(call.sql, ours, theirs, f.result,
                                      self.rules.tolerance(f.name),
                                      self.theirs.same_points)
        self.counts["calls"] += call.count
        self.counts["errors"] += call.count * (ours.rows is None)
        if kind:
            description = (f"{call.sql}\n    ours: {self.theirs.shown(ours)}\n"
                           f"    theirs: {self.theirs.shown(theirs)}")
            if self.rules.accepts(f.name, kind, description.replace("\n   ", "")):
                self.counts["accepted differences"] += 1
            else:
                self.findings[calls.signature(f), kind].append(description)
        return True

    def test(self, f):
        r = random.Random(f"{self.args.seed} {calls.signature(f)}")
        begun, known = self.counts["calls"], False
        for attempt in range(self.args.calls):
            known |= self.judge(f, calls.call(r, f, self.rules, self.args.extreme))
            if self.counts["calls"] - begun >= self.args.calls:
                break
            if attempt == 20 and not known:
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
    parser.add_argument("--calls", type=int, default=10, metavar="N",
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
