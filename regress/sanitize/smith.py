#!/usr/bin/python3
"""Runs the statements that sqlsmith generates from the server's catalogs.

sqlsmith only prints them, because it would not report their SQLSTATEs.
Usage: smith.py [SEED ... | --fresh SECONDS]"""
import re
import subprocess
import sys

import harness

SCHEMA = [
    "create type mood as enum ('sad', 'glad')",
    "create table item (id int primary key, name text unique, price "
    "numeric, made timestamptz, "
    "tags text[], doc jsonb, weight float8 check (weight <> 7))",
    "create index on item (lower(name)) where price > 0",
    "create index on item using gin (doc)",
    "create table line (item int references item on delete cascade, n "
    "int8, paid bool, day date, "
    "note varchar(9), span interval)",
    "create table event (id int, kind int2, data bytea, host inet) "
    "partition by range (id)",
    "create table early partition of event for values from (minvalue) to (3)",
    "create table late partition of event default",
    "create view total as select id, name, sum(n) from item left join "
    "line on item = id group by 1",
    "insert into item select i, 'n' || i, nullif(i, 2) / 3.0, to_timestamp(i * 1e8), "
    "array['a', null], jsonb_build_object('a', i), i from generate_series(1, 5) i",
    "insert into line select nullif(i % 4, 0), i, i > 3, date "
    "'2024-02-27' + i, repeat('é', i), "
    "i * interval '1 day' from generate_series(0, 6) i",
    "insert into event select i, -i, 'x', inet '10.0.0.0' + i from "
    "generate_series(1, 5) i",
]
# sqlsmith casts to pseudo-types, which no server can resolve.
ACTUAL_TYPES = {
    "anyarray|anycompatiblearray": "int4[]",
    "anyelement|anycompatible|anynonarray": "int4",
    "anyenum": "mood",
    "anyrange": "int4range",
    "anymultirange": "int4multirange",
}
ENDS_CONNECTION = re.compile("pg_terminate_backend|pg_cancel_backend")


def statements(seed, count):
    """Odd seeds use only the tables above, and even seeds the system catalogs too."""
    run = subprocess.run(
        [
            "sqlsmith",
            "--target=dbname=smith",
            "--dry-run",
            "--seed=%d" % seed,
            "--max-queries=%d" % count,
        ]
        + ["--exclude-catalog"] * (seed % 2),
        capture_output=True,
        text=True,
        timeout=5 * harness.HANG,
    )
    if run.returncode:
        sys.exit("FAIL seed %d: sqlsmith failed: %s" % (seed, run.stderr[-1000:]))
    # Three statements in four would be refused for this clause alone.
    text = re.sub(r"tablesample \w+ \([^)]*\)", "", run.stdout)
    for pseudo, actual in ACTUAL_TYPES.items():
        text = re.sub(r"\b(%s)\b" % pseudo, actual, text)
    return [s for s in text.split(";\n") if s.strip() and not ENDS_CONNECTION.search(s)]


def main():
    session = harness.Session("smith", SCHEMA)
    for seed in harness.seeds(full=4):
        for statement in statements(
            seed, 2000 if harness.FULL or sys.argv[1:] else 100
        ):
            session.rows("begin; set local statement_timeout = '%s'" % harness.TIMEOUT)
            session.attempt(seed, statement)
            session.rows("rollback")
    session.finish()


if __name__ == "__main__":
    main()
