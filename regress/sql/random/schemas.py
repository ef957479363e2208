#!/usr/bin/python3
"""Random migrations, with rows and savepoints between their steps, sent to
PostgreSQL and to skaidb. A statement must fail on both or on neither, and the
rows and the catalogs must stay equal. Usage: schemas.py [FIRST_SEED LAST_SEED]"""
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "..", "lib"))
from claims import check, claim, main  # noqa: E402

from servers import Server  # noqa: E402

SERVERS = Server(os.environ["ORACLE_PORT"]), Server(os.environ["PGPORT"])
SEEDS = range(1, 7)
STEPS = 120
SETUP = ["drop schema if exists mig cascade", "create schema mig",
         "set search_path = mig",
         "create table p (id int primary key, a int, b int)",
         "create table q (id int, a int, b int)",
         "insert into p select g, g, g % 2 from generate_series(1, 4) g",
         "insert into q select g, g, null from generate_series(1, 3) g"]
# Weights and statements. {t} and {u} are tables, {c} and {d} columns, {n} and {m}
# numbers, and {k} is the name of a constraint or an index.
TEMPLATES = [
    (5, "insert into {t} (id, {c}) values ({n}, {m})"),
    (2, "insert into {t} (id) values ({n}) on conflict do nothing"),
    (4, "update {t} set {c} = {m} where id = {n}"),
    (2, "update {t} set {c} = id + {n}0"),
    (3, "delete from {t} where {c} = {n}"),
    (3, "select * from {t} where {c} = {n}"),
    (1, "select id from {t} where id = {n} for update"),
    (1, "truncate {t} cascade"),
    (3, "create table {t} (id int primary key, a int unique, b int default {n})"),
    (1, "create table {t} as select * from {u}"),
    (1, "drop table {t} cascade"),
    (2, "alter table {t} rename to {u}"),
    (3, "alter table {t} add column {c} int default {n}"),
    (1, "alter table {t} add column {c} int"),
    (1, "alter table {t} add column {c} int generated always as (id * 2) stored"),
    (2, "alter table {t} drop column {c} cascade"),
    (2, "alter table {t} rename column {c} to {d}"),
    (2, "alter table {t} alter {c} type bigint using {c} + 1"),
    (1, "alter table {t} alter {c} type int"),
    (2, "alter table {t} alter {c} set not null"),
    (1, "alter table {t} alter {c} drop not null"),
    (1, "alter table {t} alter {c} set default {n}"),
    (2, "alter table {t} add constraint {k} unique ({c})"),
    (2, "alter table {t} add constraint {k} primary key (id)"),
    (1, "alter table {t} add constraint {k} primary key ({c}, id)"),
    (2, "alter table {t} add constraint {k} check ({c} <> {n})"),
    (3, "alter table {t} add constraint {k} foreign key ({c}) references {u} (id) "
        "on delete cascade"),
    (3, "alter table {t} drop constraint {k} cascade"),
    (1, "alter table {t} drop constraint {t}_pkey cascade"),
    (2, "create index {k} on {t} ({c})"),
    (2, "create unique index {k} on {t} ({c})"),
    (1, "create index {k} on {t} (({c} + {n})) where {d} > 1"),
    (1, "drop index {k}"),
    (1, "create view v as select id, {c} from {t}"),
    (1, "drop view v"),
]
CATALOGS = [
    "select relname, relkind from pg_class where relnamespace = 'mig'::regnamespace",
    "select table_name, column_name, data_type, is_nullable, column_default "
    "from information_schema.columns where table_schema = 'mig'",
    "select conrelid::regclass, conname, pg_get_constraintdef(oid) "
    "from pg_constraint where connamespace = 'mig'::regnamespace",
    "select indexdef from pg_indexes where schemaname = 'mig'",
]


def statement(r):
    weights, texts = zip(*TEMPLATES)
    return r.choices(texts, weights)[0].format(
        t=r.choice("pqr"), u=r.choice("pqr"), c=r.choice("abc"), d=r.choice("abc"),
        n=r.randint(1, 6), m=r.randint(1, 6), k="k%d" % r.randint(1, 5))


class Run:
    def __init__(self):
        self.sent = []
        for server in SERVERS:
            server.begin(["mig.p", "mig.q", "mig.r"])

    def both(self, sql):
        """Returns whether the statement succeeded."""
        theirs, ours = (server.run(sql) for server in SERVERS)
        seen = [(a.error is None, a.tags, a.columns, sorted(a.rows, key=repr))
                for a in (theirs, ours)]
        if sql not in CATALOGS and not sql.startswith("table "):
            self.sent.append(sql if theirs.error is None else "-- " + sql)
        check(seen[0] == seen[1], ";\n".join(self.sent), "\ndiffers:", sql,
              "\nPostgreSQL:", theirs, "\nskaidb:", ours)
        return theirs.error is None

    def attempt(self, sql, in_block):
        if in_block:
            self.both("savepoint step")
        went_well = self.both(sql)
        if in_block:
            if not went_well:
                self.both("rollback to step")
            self.both("release step")

    def compare_all(self, in_block):
        for sql in CATALOGS + ["table " + name for name in "pqrv"]:
            self.attempt(sql, in_block)


def migrate(seed):
    r, run = random.Random(seed), Run()
    in_block = marked = False
    for sql in SETUP:
        run.both(sql)
    for _ in range(STEPS):
        choice = r.random()
        if not in_block and choice < 0.4:
            in_block, marked = run.both("begin"), False
        elif in_block and choice < 0.06:
            run.both(r.choice(["commit", "commit", "rollback"]))
            in_block = False
            run.compare_all(in_block)
        elif in_block and choice < 0.12:
            marked = run.both("savepoint mark")
        elif in_block and marked and choice < 0.17:
            run.both("rollback to mark")
            run.compare_all(in_block)
        else:
            run.attempt(statement(r), in_block)
    run.both("commit")
    run.compare_all(False)
    run.both("drop schema mig cascade")


@claim
def random_migrations_agree():
    for seed in SEEDS:
        print("seed", seed, flush=True)
        migrate(seed)


if len(sys.argv) == 3:
    SEEDS = range(int(sys.argv[1]), int(sys.argv[2]) + 1)
    del sys.argv[1:]
main()
