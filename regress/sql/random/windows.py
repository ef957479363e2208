#!/usr/bin/python3
"""Checks that no spatial index changes an answer; see run.

Two tables have the same random rows, and one of them has indexes. Each query must
give the same answer on both: tests and nearest neighbours, for geometries,
geographies and built-in shapes, between updates, in transactions with writes, and in
old snapshots. The seed chooses the index, and whether there are huge and non-finite
shapes."""
import collections
import itertools
import math
import os
import random
import struct
import sys
import time

import psycopg2

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(HERE, "..", "..", "lib"))
from claims import check, claim, equal, main  # noqa: E402

FULL = os.environ.get("SKAIDB_FULL") == "1"
SHARDS = int(os.environ.get("RANDOM_SHARDS", 1))
ROWS = 900
TYPES = {"g": "geometry", "h": "geography", "p": "point", "b": "box"}
OPERATORS = "&& && &&& ~ @ ~= = ~~ @@ ~~= &/& @>> <<@ ~== << >> &< &> <<| |>> &<| |&>"
PREDICATES = ("Intersects Contains ContainsProperly Within Covers CoveredBy Touches"
              " Crosses Overlaps Equals OrderingEquals")
TESTS = {
    "g": [f"{{}} {op} {{}}" for op in OPERATORS.split()]
    + [f"ST_{name}({{}}, {{}})" for name in PREDICATES.split()]
    + [f"ST_{name}Within({{}}, {{}}, {{d}})" for name in ("D", "D", "3DD", "DFully")]
    + ["{} <-> {} <= {d}", "{} <#> {} < {d}"],
    "h": ["{} && {}", "{} && {}", "{} = {}", "ST_Intersects({}, {})",
          "ST_Covers({}, {})", "ST_CoveredBy({}, {})", "ST_DWithin({}, {}, {d})",
          "ST_DWithin({}, {}, {d}, false)", "{} <-> {} <= {d}"],
    "p": ["{} ~= {}", "{} << {}", "{} <-> {} < {d}"],
    "b": ["{} && {}", "{} <@ {}", "{} <-> {} < {d}"]}
INDEXES = [["gist (g)", "gist (h)", "gist (p)", "gist (b)"],
           ["spgist (g)", "spgist (h)", "spgist (p)", "spgist (b)"],
           ["gist (kind, g gist_geometry_ops_nd, h, p, b)"],
           ["brin (g, h)", "gist (p, b)"],
           [f"gist ({column}) where kind < 6" for column in "ghpb"]]
FILTERS = ["true", "kind < 6", "kind < 6", "kind < 6", "kind = 3",
           "kind < 6 and id % 97 = 0", "kind < 6 and id > 300"]
POINT, LINE, POLYGON, MULTIPOINT, COLLECTION = 1, 2, 3, 4, 7
HAS_Z = 0x80000000


def wkb(kind, parts, z=False):
    def points(all):
        return b"".join(struct.pack("<ddd", *p, 1) if z else struct.pack("<dd", *p)
                        for p in all)

    head = struct.pack("<BI", 1, kind | (HAS_Z if z else 0))
    count = struct.pack("<I", len(parts))
    if kind == POINT:
        return head + points(parts)
    if kind == POLYGON:
        return head + (struct.pack("<I", 1) if parts else b"") + count + points(parts)
    return head + count + (points(parts) if kind == LINE else b"".join(parts))


def connect():
    conn = psycopg2.connect(host="127.0.0.1", port=os.environ["PGPORT"],
                            user="postgres")
    conn.autocommit = True
    return conn.cursor()


class Shapes:
    """Most places are near a few centres, and many coincide or touch."""

    def __init__(self, r):
        self.r = r
        self.extreme = r.random() < 0.3
        self.unit = r.choice([1e-7, 1, 1, 1e5])
        self.centres = {
            False: [(0, 0), (-70, 40), (r.uniform(-1e3, 1e3), r.uniform(-1e3, 1e3))],
            True: [(180, 10), (-180, -50), (20, 90), (0, -90), (0, 0), (90, 0),
                   (8, 50)]}

    def place(self, globe):
        r = self.r
        x, y = r.choice(self.centres[globe])
        spread = r.choice([0, 1e-8, 0.01, 1, 1, 5, 100])
        x, y = r.gauss(x, spread), r.gauss(y, spread)
        if r.random() < 0.3:
            x, y = round(x), round(y)
        if globe:
            return math.remainder(x, 360), max(-90, min(90, y))
        if self.extreme and r.random() < 0.03:
            x = r.choice([1e15, -3e11, 3.4e38, 1e39, -1e300, math.inf, -math.inf,
                          math.nan, 5e-324])
        return (x * self.unit, y * self.unit)[::r.choice([1, 1, 1, -1])]

    def corners(self, globe):
        x, y = self.place(globe)
        size = self.r.choice([0, 1e-6, 0.01, 1, 1, 2, 40]) * (1 if globe else self.unit)
        top = min(90, y + size) if globe else y + size
        return [(x, y), (x + size, y), (x + size, top), (x, top)]

    def part(self, globe, z=False):
        kind = self.r.choice([POINT] * 6 + [LINE, LINE, POLYGON, POLYGON, MULTIPOINT])
        a, b, c, d = self.corners(globe)
        if kind == MULTIPOINT:
            return wkb(kind, [wkb(POINT, [p], z) for p in (a, self.place(globe))], z)
        if kind == POLYGON and globe and self.r.random() < 0.1:
            a, b, c, d = ((x, a[1] * 0.9 or 80) for x in (0, 90, 180, -90))
        elif kind == POLYGON and a == c and not self.extreme:
            kind = LINE
        return wkb(kind, {POINT: [a], LINE: [a, c], POLYGON: [a, b, c, d, a]}[kind], z)

    def value(self, column):
        r, globe = self.r, column == "h"
        if r.random() < 0.02:
            return "null::" + TYPES[column]
        if column in "pb":
            a, _, c, _ = (p if abs(sum(p)) < 1e100 or not math.isfinite(sum(p))
                          else (1e90, 0) for p in self.corners(False))
            return f"point '{a}'" if column == "p" else f"box '{a},{c}'"
        if r.random() < 0.02:
            data = wkb(r.choice([LINE, POLYGON, COLLECTION]), [])
        elif r.random() < 0.03 and (globe or self.extreme):
            data = wkb(COLLECTION, [self.part(globe), self.part(globe)])
        else:
            data = self.part(globe, z=r.random() < 0.1)
        return f"'{data.hex()}'::geometry" + "::geography" * globe

    def distance(self, column):
        if self.r.random() < 0.05:
            return f"'{self.r.choice(['inf', 'nan', 1e38, 1e300, 0])}'::float8"
        unit = 111200 if column == "h" else self.unit
        return f"{self.r.choice([0, 1e-6, 0.02, 1, 1, 2, 30]) * unit}::float8"


class Trial:
    def __init__(self, seed):
        self.seed, self.r = seed, random.Random(seed)
        self.shapes = Shapes(self.r)
        self.counts = collections.Counter()
        self.ids = itertools.count()
        self.known = {column: [] for column in "ghpb"}
        self.cursor, self.other = connect(), connect()
        self.cursor.execute("create extension if not exists postgis;"
                            " create extension if not exists btree_gist")
        self.both("drop table if exists {t}")
        self.both("create table {t} (id int primary key, kind int, g geometry,"
                  " h geography, p point, b box)")
        self.insert(ROWS)
        for index in INDEXES[seed % len(INDEXES)]:
            self.cursor.execute("create index on indexed using " + index)
        if SHARDS > 1:
            self.cursor.execute("select skaidb.split('indexed', %s)", (SHARDS,))
        if self.r.random() < 0.7:
            self.cursor.execute("analyze indexed")

    def both(self, sql):
        for table in ("plain", "indexed"):
            self.cursor.execute(sql.replace("{t}", table))

    def stored(self, column):
        self.known[column].append(self.shapes.value(column))
        return self.known[column][-1]

    def insert(self, n):
        self.both("insert into {t} values " + ", ".join(
            f"({next(self.ids)}, {self.r.randrange(7)},"
            f" {', '.join(map(self.stored, 'ghpb'))})" for _ in range(n)))

    def move(self, one_in):
        changes = ", ".join(f"{column} = {self.stored(column)}" for column in "ghpb")
        self.both(f"update {{t}} set {changes}"
                  f" where id % {one_in} = {self.r.randrange(one_in)}")

    def write(self):
        self.insert(5)
        self.move(40)
        self.both(f"delete from {{t}} where id % 100 = {self.r.randrange(100)}")

    def constant(self, column):
        return (self.r.choice(self.known[column]) if self.r.random() < 0.4
                else self.shapes.value(column))

    def test(self, column, other):
        sides = self.r.sample([column, other], 2)
        return self.r.choice(TESTS[column]).format(
            *sides, d=self.shapes.distance(column))

    def nearest(self, column, origin, where):
        """Without the key in the order, only the distances are determined."""
        op = "<#>" if column == "g" and self.r.random() < 0.2 else "<->"
        distance = f" {op} ".join(self.r.sample([column, origin], 2))
        key = self.r.choice(["", ", id", ", id"])
        return (f"select ({distance})::text as d{key} from {{t}} where {where} order by"
                f" {distance}{key} limit {self.r.choice([1, 1, 3, 10, 40])}")

    def query(self):
        r = self.r
        column = r.choice("gggghhhpb")
        other, where = self.constant(column), r.choice(FILTERS)
        kind = r.choice(["test"] * 10 + ["nearest"] * 5 + ["near", "rings", "lateral"]
                        * 2)
        if kind in ("test", "near"):
            where += f" and {self.test(column, other)}"
        if kind == "test":
            return kind, f"select id from {{t}} where {where} order by 1"
        if kind == "rings":
            return kind, (f"select t.id from {{t}} t join (select id as k from plain) j"
                          f" on k = t.id * {r.choice([1, 2, 9])} where {where} order by"
                          f" {column} <-> {other}, t.id limit {r.choice([1, 7, 30])}")
        if kind != "lateral":
            return kind, self.nearest(column, other, where)
        inner = self.nearest(column, "o.v", where + r.choice(["", " and id <> o.k"]))
        return kind, (f"select k, n.* from (select id as k, {column} as v from plain"
                      f" where id % 70 = {r.randrange(70)}) o, lateral ({inner}) n"
                      " order by k, n::text")

    def ask(self, sql, in_block):
        """Returns the rows, or the error of the data."""
        try:
            self.cursor.execute("savepoint s; " * in_block + sql)
            return self.cursor.fetchall()
        except psycopg2.Error as error:
            if (error.pgcode or "")[:2] not in ("22", "0A"):
                print(f"-- seed {self.seed}\n{sql};")
                raise
            if in_block:
                self.cursor.execute("rollback to s")
            return error

    def agree(self, sql, got, want):
        self.counts["queries"] += 1
        if got != want:
            self.counts["different"] += 1
            print(f"-- seed {self.seed}\n{sql};\n-- {got!s:.400}\n"
                  f"-- scan: {want!s:.400}", flush=True)
        return got == want

    def compare_behind_writes(self, n):
        """Cursors read a snapshot whose entries another session has replaced."""
        asked = [(sql.replace("{t}", "indexed"),
                  self.ask(sql.replace("{t}", "plain"), False))
                 for _, sql in (self.query() for _ in range(n))]
        asked = [pair for pair in asked if not isinstance(pair[1], Exception)]
        self.other.execute("begin")
        for i, (sql, _) in enumerate(asked):
            self.other.execute(f"declare c{i} cursor for {sql}")
        self.write()
        self.move(3)
        for i, (sql, want) in enumerate(asked):
            self.other.execute(f"fetch all from c{i}")
            self.agree(f"declare c cursor for {sql}", self.other.fetchall(), want)
        self.other.execute("rollback")

    def compare(self, in_block):
        kind, sql = self.query()
        want = self.ask(sql.replace("{t}", "plain"), in_block)
        sql = sql.replace("{t}", "indexed")
        if isinstance(want, Exception):
            return
        self.cursor.execute(f"set enable_seqscan = {self.r.random() < 0.3}")
        got = self.ask(sql, in_block)
        if self.agree(sql, got, want) and want and not self.counts[kind]:
            plan = str(self.ask("explain analyze " + sql, in_block))
            self.counts[kind] += "_idx" in plan
        self.cursor.execute("reset enable_seqscan")

    def run(self, queries):
        for begin in ("", "begin", "", "begin isolation level repeatable read", ""):
            if begin:
                self.cursor.execute(begin)
            self.write()
            for _ in range(queries // (8 if begin else 4)):
                self.compare(bool(begin))
            if begin:
                self.cursor.execute(self.r.choice(["commit", "rollback"]))
        self.compare_behind_writes(queries // 8)
        self.both("drop table {t}")
        self.cursor.connection.close()
        self.other.connection.close()
        print(f"seed {self.seed}: {self.counts['different']} of"
              f" {self.counts['queries']} queries differ", flush=True)
        return self.counts


def run(seeds, queries=400):
    return sum((Trial(seed).run(queries) for seed in seeds), collections.Counter())


@claim
def spatial_indexes_change_no_answer():
    counts = run(range(10)) if FULL else run(range(3), 120)
    equal(counts["different"], 0)
    for kind in ("test", "nearest", "rings", "lateral"):
        check(counts[kind], f"no query of the kind {kind} used an index")


def fresh_seeds(seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield random.randrange(10 ** 6)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--fresh"]:
        sys.exit(run(fresh_seeds(int(sys.argv[2])))["different"] > 0)
    if sys.argv[1:]:
        sys.exit(run(map(int, sys.argv[1:]))["different"] > 0)
    main()
