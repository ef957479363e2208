#!/usr/bin/python3
"""Runs every cell of gateway/lock/rules.def and cluster/row_locks.def with two sessions
on two gateways, and on PostgreSQL; pairs of schema changes; and the manual's examples
of locks. --table prints the manual's tables."""
import re
import sys
from pathlib import Path

import psycopg2
from lib import Cluster, main
from claims import check, claim, equal
from manual_lib import blocks, page_text
from replication_lib import Postgres
from sessions_lib import answer, run_sessions, start

TOP = Path(__file__).resolve().parents[2]
SCHEMA = """
    drop schema public cascade; create schema public;
    create table t (id int primary key, n int); create index t_n on t (n);
    insert into t values (1, 1), (2, 2); create view seen as table t;
    create table tree (id int primary key, n int) partition by list (id);
    create table leaf partition of tree for values in (1);
    create table rest partition of tree default;
    insert into tree table t"""
# By column of the rules: the manual's heading, and what the open transaction does.
USERS = (
    ("has read", "begin; table {}"),
    ("has read above READ COMMITTED",
     "begin isolation level repeatable read; table {}"),
    ("is reading", "begin; declare c cursor for table {}; fetch c"),
    ("has locked rows", "begin; select from {} for update"),
    ("has written", "begin; update {} set n = id"),
)
# By rule: the relation, and statements of that kind.
CHANGES = {
    "CONSTRAINS": ("t", "create index on t (n, id)",
                   "begin; create unique index on t (n); commit",
                   "alter table t add foreign key (n) references t"),
    "ALTERS": ("t", "alter table t add m int"),
    "REDIRECTS_VIEW": ("seen", "create or replace view seen as table tree"),
    "DROPS_INDEX": ("t", "drop index t_n"),
    "NARROWS_DEFAULT": ("tree",
                        "create table more partition of tree for values in (3)"),
    "LOSES_CHILD": ("tree", "alter table tree detach partition leaf"),
    "MOVES_ROWS": ("t", "vacuum full t"),
    "REMOVES_COLUMN": ("tree", "alter table tree drop n"),
    "REMOVES_NAME": ("t", "alter table t rename to old"),
    "EMPTIES": ("t", "truncate t"),
    "REMOVES_ROWS": ("t", "drop table t cascade"),
    **{"LOCKS_" + mode.replace(" ", "_"): ("t", f"begin; lock t in {mode} mode; commit")
       for mode in ("SHARE", "SHARE ROW EXCLUSIVE", "EXCLUSIVE", "ACCESS EXCLUSIVE")},
}
ROW_SCHEMA = """
    drop schema public cascade; create schema public;
    create table t (id int primary key, code int unique, n int);
    insert into t values (1, 1, 1); create table child (id int references t)"""
# By mode of row locks: the other statements that take it.
ROW_LOCKERS = {
    "KEY_SHARE": ("insert into child values (1)",),
    "SHARE": (),
    "NO_KEY_UPDATE": ("update t set n = 2", "update t set id = id, code = code"),
    "UPDATE": ("delete from t", "update t set id = 2", "update t set code = 2"),
}
PAIR_SCHEMA = SCHEMA + """;
    create type mood as enum ('a', 'b'); create domain small int check (value < 9);
    create function one() returns int return 1;
    create table u (id serial primary key, m mood, s small, n int default one());
    create table twig (id int references u) partition by list (id);
    create table bud partition of twig default; insert into u default values;
    create table loose (like tree including all); create table elder (n int);
    create table heir () inherits (elder); insert into heir values (1)"""
SECURE = "alter table tree enable row level security"
LIKE = "create table copy (like t including all)"
REWRITE = "alter table t add m float default random()"
# Pairs of transactions. The second of WAITING waits for the first, and those of PASSING
# pass each other in both orders.
WAITING = (
    ("alter table t add check (n > 0) not valid", LIKE),
    ("alter table t add m int", "create temp table copy (like t) on commit drop"),
    ("lock t", LIKE),
    (LIKE, "alter table t add check (n > 0)"),
    ("alter view seen rename n to m", "create table copy (like seen)"),
    ("create index on t (n)", "lock t in row exclusive mode"),
    ("create table r (id int references t)", "lock t in share mode"),
    ("lock t in row share mode", "create index on t (n); alter table t add m int"),
    ("alter table t disable trigger user", "update t set n = 3"),
    ("update t set n = 3", "alter table t add if not exists n int"),
    ("alter table tree alter n set not null", "truncate leaf"),
    ("truncate leaf", "create index on tree (n)"),
    ("alter index t_n rename to by_n", REWRITE),
    (REWRITE, "alter index t_n rename to by_n"),
    ("truncate u, twig", "alter domain small add check (value > 0)"),
    ("alter table t add m mood", "drop type mood cascade"),
    ("drop table bud", "delete from u"),
    ("create table kid () inherits (t)", "alter table t rename n to m"),
    (SECURE, "insert into tree values (5, 5)"),
    (SECURE, "set transaction isolation level repeatable read; delete from tree"),
    ("create policy p on tree using (n > 0)", "update tree set n = 3"),
    ("alter table tree disable trigger user", "delete from tree where id = 1"),
    ("drop table rest", "delete from tree where id = 1"),
    ("alter table elder enable row level security", "delete from elder"),
)
PASSING = (
    (LIKE, "create index on t (n, id); comment on table t is 'x'"),
    (LIKE, "create table r (id int references t)"),
    ("lock t in share mode", "create unique index on t (n)"),
    ("lock t in row share mode", "alter table t add foreign key (n) references t"),
    ("select from t for update", "create table r (id int references t)"),
    ("select from u for update", "alter table twig detach partition bud"),
    ("select from t for update", "alter table u add k int references t"),
    ("lock only tree in access share mode", "truncate leaf"),
    ("update tree set n = 3", "alter table tree alter n set statistics 20"),
    ("alter table tree disable trigger user", "truncate leaf"),
    (SECURE, "delete from leaf"),
    ("create function f(int) returns int return 1",
     "create function f(text) returns int return 1; create table f ()"),
    ("alter table tree detach partition rest", "truncate leaf"),
    ("alter table tree attach partition loose for values in (7)",
     "delete from tree where id = 1"),
    ("grant select on tree to public", "alter table leaf alter n set not null"),
    ("create table more partition of tree for values in (3)", "truncate leaf"),
    ("drop table bud", "insert into u default values"),
    ("alter index t_n rename to by_n", "create index on t (n, id)"),
    ("alter index t_n rename to by_n", "alter table t add m int"),
    ("comment on index t_n is 'x'", "alter table t rename to old"),
    ("alter view seen rename to shown", "alter table t add m int"),
    ("alter table u add k int", "alter type mood rename value 'a' to 'c'"),
    ("alter table u add k int", "alter sequence u_id_seq increment 2"),
    ("truncate u, twig", "create or replace function one() returns int return 2"),
    ("truncate u, twig", "alter domain small drop constraint small_check"),
)
WORDS = {"WAIT": "waits", "PASS": "passes", "LESS": "passes *", "NEWER": "waits †"}


def read_rules(path, columns):
    """Returns the kind, the cells and the text of each rule that the manual lists."""
    found = re.findall(r'^\w+\((\w+),([^"]*)"([^"]*)"\)',
                       (TOP / path).read_text("utf-8"), re.M)
    return [(kind, re.findall(r"\w+", cells)[:columns], text)
            for kind, cells, text in found if text]


RULES = read_rules("gateway/lock/rules.def", len(USERS))
ROW_RULES = read_rules("cluster/row_locks.def", len(ROW_LOCKERS))


def clause(mode):
    return "FOR " + mode.replace("_", " ")


def table(headings, rules):
    rows = [["statement", *headings]]
    rows += [[text, *(WORDS[cell] for cell in cells)] for _, cells, text in rules]
    lines = ["| " + " | ".join(row) + " |" for row in rows]
    return "\n".join([lines[0], "|---" * len(rows[0]) + "|", *lines[1:]])


def tables():
    return (table(map(clause, ROW_LOCKERS), ROW_RULES),
            table((heading for heading, _ in USERS), RULES))


def waits(owner, user, use, change):
    """Returns whether the change waits for the use. Neither may fail."""
    owner.execute(SCHEMA)
    user.execute(use)
    done = start(owner, change, user)
    waited = not done.done()
    equal((answer(user, "commit"), done.result()), ("", ""), change)
    return waited


def run_examples(a, b):
    examples = [text for language, text in blocks("locks") if language == "sessions"]
    check(examples, "the examples are gone")
    for text in examples:
        run_sessions(text, a.cursor(), b.cursor())


def run_cells(owner, user, waiting):
    wrong = []
    for kind, cells, _ in RULES:
        relation, *changes = CHANGES[kind]
        for cell, (heading, use) in zip(cells, USERS):
            wrong += [(change, heading, cell) for change in changes
                      if waits(owner.cursor(), user.cursor(), use.format(relation),
                               change) != (cell in waiting)]
    equal(wrong, [])


def lockers(mode):
    return ("select from t " + clause(mode), *ROW_LOCKERS[mode])


def waits_for_row(first, second, held, wanted):
    first.execute("begin;" + held)
    second.execute("begin")
    done = start(second, wanted, first)
    waited = not done.done()
    first.execute("rollback")
    equal((done.result(), answer(second, "rollback")), ("", ""), wanted)
    return waited


def run_row_cells(first, second):
    equal([mode for mode, _, _ in ROW_RULES], list(ROW_LOCKERS))
    first.execute(ROW_SCHEMA)
    equal([(held, wanted, cell) for mode, cells, _ in ROW_RULES
           for cell, other in zip(cells, ROW_LOCKERS)
           for held in lockers(other) for wanted in lockers(mode)
           if waits_for_row(first, second, held, wanted) != (cell == "WAIT")], [])


def waits_for_block(first, second, held, wanted):
    """Both transactions commit."""
    first.execute(PAIR_SCHEMA)
    first.execute("begin;" + held)
    done = start(second, "begin;" + wanted, first)
    waited = not done.done()
    equal((answer(first, "commit"), done.result(), answer(second, "commit")),
          ("", "", ""), held + " | " + wanted)
    return waited


def run_pairs(first, second):
    equal([pair for pair in WAITING if not waits_for_block(first, second, *pair)], [])
    equal([(held, wanted) for pair in PASSING for held, wanted in (pair, pair[::-1])
           if waits_for_block(first, second, held, wanted)], [])


def run_new_dependents(first, second):
    """A change that has waited obeys the dependents that have come meanwhile."""
    for table, change in ("u", "u"), ("leaf", "tree"):
        for made in (f"create view w as select n from {table}",
                     f"create function f() returns int return (select n from {table})",
                     f"create table w (r {table})"):
            first.execute(PAIR_SCHEMA)
            first.execute(f"begin; table {table};" + made)
            done = start(second, f"alter table {change} alter n type text", first)
            equal((answer(first, "commit"), done.result()), ("", "ERROR 0A000"), made)


def run_renamed_index(first, second):
    """Outside a block, a rewrite copies the index long before it replaces it."""
    first.execute(PAIR_SCHEMA)
    first.execute("begin; alter index t_n rename to by_n")
    done = start(second, REWRITE, first)
    equal((answer(first, "commit"), done.result(), answer(first, "drop index by_n")),
          ("", "", ""))


def run_table_locks(owner, writer):
    """A writer may go on to other partitions, and lock the table that it has named."""
    for name, one, two in (("tree", 1, 2), ("tree", 2, 1), ("seen", 1, 2)):
        owner.execute(SCHEMA)
        writer.execute(f"begin; delete from {name} where id = {one}")
        done = start(owner, f"begin; lock {name} in exclusive mode", writer)
        check(not done.done(), name, "was locked")
        then = f"delete from {name} where id = {two}; lock {name}; commit"
        equal(answer(writer, then), "", name)
        equal((done.result(), answer(owner, "commit")), ("", ""), name)


def run_reader_changes_parent(reader, other):
    """A change that waits for a reader of a parent does not hold the parent yet."""
    for table in "tree", "elder":
        reader.execute(PAIR_SCHEMA)
        reader.execute(f"begin; table {table}")
        done = start(other, f"begin; alter table {table} rename n to m", reader)
        equal(answer(reader, f"alter table {table} add k int; commit"), "", table)
        equal((done.result(), answer(other, "commit")), ("", ""), table)


def run_one_signature(first, second):
    for made in ("create function f() returns int return 1",
                 "alter function one rename to f"):
        first.execute(PAIR_SCHEMA)
        first.execute("begin;" + made)
        done = start(second, "create function f() returns int return 2", first)
        equal(answer(first, "commit"), "", made)
        check(done.result() in ("ERROR 42723", "ERROR 23505"), made, done.result())


def run_new_policy(owner, writer):
    """A write through a parent obeys the policy that it has waited for."""
    owner.execute("drop role if exists clerk; create role clerk")
    for write in ("insert into tree values (5, -1)", "update tree set n = -1"):
        owner.execute(SCHEMA + "; grant usage on schema public to clerk;"
                      "grant all on tree to clerk;"
                      "create policy p on tree using (true) with check (n > 0)")
        owner.execute("begin;" + SECURE)
        done = start(writer, "set local role clerk;" + write, owner)
        equal((answer(owner, "commit"), done.result()), ("", "ERROR 42501"), write)


SCENARIOS = (run_pairs, run_new_dependents, run_renamed_index, run_table_locks,
             run_reader_changes_parent, run_one_signature, run_new_policy)


@claim
def skaidb_orders_pairs_of_transactions():
    with Cluster(nodes=1, gateways=2) as cluster:
        for run in SCENARIOS:
            run(cluster.connect(0).cursor(), cluster.connect(1).cursor())


@claim
def postgresql_orders_those_pairs_alike():
    with Postgres("fsync = off") as server:
        for run in SCENARIOS:
            run(server.connect().cursor(), server.connect().cursor())


@claim
def skaidb_waits_as_the_rules_say():
    with Cluster(nodes=1, gateways=2) as cluster:
        run_examples(cluster.connect(0), cluster.connect(1))
        run_cells(cluster.connect(0), cluster.connect(1), ("WAIT", "NEWER"))
        older = cluster.connect(0, options="-c skaidb.compatibility_level=11")
        run_cells(older, cluster.connect(1), ("WAIT",))
        run_row_cells(cluster.connect(0).cursor(), cluster.connect(1).cursor())


@claim
def postgresql_differs_only_in_the_marked_cells():
    with Postgres("fsync = off") as server:
        run_examples(server.connect(), server.connect())
        run_cells(server.connect(), server.connect(), ("WAIT", "NEWER", "LESS"))
        run_row_cells(server.connect().cursor(), server.connect().cursor())


@claim
def the_retry_loop_applies_a_transaction_once():
    """The last fault ends the connection after the commit."""
    die = "select pg_terminate_backend(pg_backend_pid()), pg_sleep(30)"
    faults = ["do 'begin raise serialization_failure; end'", die, "commit;" + die]
    names = {}
    exec(dict(blocks("transactions"))["python"], names)
    with Cluster(nodes=1, gateways=1) as cluster:
        cluster.query("create table t (n int)")
        names["transact"](
            lambda: psycopg2.connect(f"postgres://postgres@127.0.0.1:{cluster.port}"),
            lambda cursor: cursor.execute("insert into t values (1);" + faults.pop(0)))
        equal((faults, cluster.query("table t")), ([], [(1,)]))


@claim
def the_manual_has_the_tables():
    check(all(text in page_text("locks") for text in tables()),
          "replace them by the output of regress/cluster/lock_rules.py --table")


if sys.argv[1:] == ["--table"]:
    print(*tables(), sep="\n\n")
else:
    main()
