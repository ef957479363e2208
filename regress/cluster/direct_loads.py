#!/usr/bin/python3
"""A large COPY bypasses the gateway's write buffer, spreads over the nodes while
it runs, and is still atomic."""
import os
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import psycopg2

from lib import Cluster, long_claim, main
from claims import check, claim, equal, wait_for
from copy_input import Input

OLD = 10
BATCH = 200  # rows of one CopyData message
BATCHES = 12
ROWS = BATCH * BATCHES
FIRST = 1000
PAD = "x" * 1000
SETTINGS = {"SKAIDB_STORAGE_SHARD_SIZE": "1MB", "SKAIDB_STORAGE_SPREAD_SIZE": "1MB"}

cluster = None


def before():
    global cluster
    if cluster:
        cluster.revive()
        return
    os.environ.update(SETTINGS)
    cluster = Cluster(nodes=5, groups=1)
    for gateway in cluster.gateways:
        gateway.terminate()
        gateway.start("--insert-batch=256kB")
    cluster.wait_works()


def session(gateway=0):
    cur = cluster.connect(gateway).cursor()
    cur.execute("set skaidb.direct_load_size = '512kB'")
    return cur


def create(table, more="", options=""):
    cluster.query(
        f"create table {table} (id int primary key, code int unique, kind int,"
        f" pad text {more}) {options}; create index on {table} (kind);"
        f"insert into {table} select g, -g, 0 from generate_series(1, {OLD}) g")


def line(key, code=None, kind=None, pad=PAD):
    return f"{key}\t{code or key}\t{key % 10 if kind is None else kind}\t{pad}\n"


def batches(first=FIRST, n=BATCHES):
    for start in range(first, first + n * BATCH, BATCH):
        yield "".join(map(line, range(start, start + BATCH)))


def copy(cur, table, pieces, options=""):
    """Returns the SQLSTATE, or None."""
    data = Input(pieces)
    try:
        cur.copy_expert(f"copy {table} (id, code, kind, pad) from stdin {options}",
                        data)
    except psycopg2.Error as e:
        if data.failure:
            raise data.failure
        return e.pgcode or "lost"
    return None


def is_direct(table):
    """Whether another writer of the table has to wait."""
    e = cluster.refusal(f"set lock_timeout = '50ms'; begin; insert into {table}"
                        " values (-1, 0); rollback")
    return e is not None and e.pgcode == "55P03"


def until_direct(table, last=lambda: None):
    yield from batches()
    wait_for(lambda: is_direct(table), 60, "the direct load")
    yield last() or ""


def counts(table, cur=None):
    """The table's rows, by each of its indexes."""
    cur = cur or session(1)
    cur.execute("set enable_seqscan = off;"
                f"select (select count(*) from {table}),"
                f" (select count(code) from {table} where code > -1000000),"
                f" (select count(kind) from {table} where kind >= 0)")
    return set(cur.fetchone())


def outcome(cur, sql):
    """Returns the rows, or the SQLSTATE."""
    try:
        cur.execute(sql)
        return cur.fetchall()
    except psycopg2.Error as e:
        return e.pgcode


def last_id(cur):
    cur.execute("create sequence mark; select 'mark'::regclass::oid")
    (oid,), = cur.fetchall()
    cur.execute("drop sequence mark")
    return oid


def loads_directly(cur, table):
    """In a block, whether a COPY gives the table a new id."""
    first, second = last_id(cur), last_id(cur)
    equal(copy(cur, table, batches()), None)
    return last_id(cur) - second > second - first


def rows_by_node():
    return [row[10] or 0 for row in cluster.query("show cluster")]


@claim
def a_load_spreads_while_it_runs_and_outlives_a_node():
    create("spread")
    rows = 0

    def more():
        nonlocal rows
        yield from batches(FIRST + rows, 1)
        rows += BATCH

    def pieces():
        while min(rows_by_node()) < ROWS:
            check(rows < 200 * ROWS, "the load has not spread:", rows_by_node())
            yield from more()
        cluster.nodes[1].kill()
        for _ in range(BATCHES):
            yield from more()
        cluster.nodes[1].start()

    equal(copy(session(), "spread", pieces()), None)
    equal(counts("spread"), {OLD + rows})


@claim
def readers_see_all_of_it_or_nothing_and_writers_wait():
    for sharding in ("range", "hash"):
        table, cur = "by_" + sharding, session()
        create(table, options=f"with (sharding = '{sharding}')")
        writer = threading.Thread(target=cluster.query, args=(
            f"insert into {table} values (500, 500, 0)", None, 1))

        def meanwhile():
            equal(counts(table), {OLD})
            writer.start()

        equal(copy(cur, table, until_direct(table, meanwhile)), None)
        equal(cur.rowcount, ROWS)
        writer.join()
        equal(counts(table), {OLD + ROWS + 1})
        equal(cluster.refusal(f"insert into {table} values (0, {FIRST})").pgcode,
              "23505")


@claim
def a_load_that_fails_leaves_nothing():
    create("failing", ", check (kind < 10)")
    cur = session()
    for last, sqlstate in ((lambda: "x\n", "22P02"),
                           (lambda: line(FIRST, 1), "23505"),
                           (lambda: line(OLD, 1), "23505"),
                           (lambda: line(500, -OLD), "23505"),
                           (lambda: line(500, 1) + line(501, 1), "23505"),
                           (lambda: line(OLD, 1, pad=PAD * 100), "23505"),
                           (lambda: line(500, kind=10), "23514"),
                           (cur.connection.cancel, "57014")):
        equal(copy(cur, "failing", until_direct("failing", last)), sqlstate)
        equal(counts("failing"), {OLD})

    def hidden_duplicate():
        yield from batches(n=2)
        yield line(OLD, 1)
        yield from batches(FIRST + 2 * BATCH)

    equal(copy(cur, "failing", hidden_duplicate()), "23505")
    equal(counts("failing"), {OLD})


@claim
def a_block_reads_changes_and_takes_back_its_load():
    create("block")
    cur = session()
    cur.execute("begin; delete from block where id = 1; savepoint s")
    equal(copy(cur, "block", until_direct("block")), None)
    equal(counts("block", cur), {OLD - 1 + ROWS})
    cur.execute("rollback to s")
    equal(counts("block", cur), {OLD - 1})
    cur.execute("lock table block in exclusive mode")
    equal(copy(cur, "block", batches(), "where kind > 0"), None)
    equal(cur.rowcount, ROWS * 9 // 10)
    cur.execute("delete from block where kind = 1")
    equal(counts("block"), {OLD})
    cur.execute("commit")
    equal(counts("block"), {OLD - 1 + ROWS * 8 // 10})


@claim
def a_new_table_keeps_its_sequence_and_its_large_values():
    create("earlier")
    cur = session()
    cur.execute("begin isolation level serializable; table earlier;"
                "create table fresh (id int, code int, kind int, pad text, n serial,"
                " twice int generated always as (2 * id) stored);"
                "alter sequence fresh_n_seq restart 11")

    def pieces():
        yield line(1, pad=PAD * 100)
        yield from batches()
        yield line(2, pad=PAD * 100)

    equal(copy(cur, "fresh", pieces()), None)
    cur.execute("create index on fresh (kind); create unique index on fresh (code)")
    equal(counts("fresh", cur), {ROWS + 2})
    cur.execute("commit; select count(distinct n), nextval('fresh_n_seq') > max(n),"
                " sum(length(pad)), bool_and(twice = 2 * id) from fresh")
    equal(cur.fetchall(), [(ROWS + 2, True, (ROWS + 200) * len(PAD), True)])


@claim
def foreign_keys_are_checked():
    cluster.query("create table kinds (kind int primary key);"
                  "insert into kinds select generate_series(0, 9)")
    create("child", ", foreign key (kind) references kinds")
    cur = session()
    orphan = line(500, kind=10)
    equal(copy(cur, "child", until_direct("child", lambda: orphan)), "23503")
    equal(copy(cur, "child", iter([orphan, *batches()])), "23503")
    equal(counts("child"), {OLD})
    equal(copy(cur, "child", until_direct("child")), None)
    equal(counts("child"), {OLD + ROWS})
    equal(cluster.refusal("delete from kinds where kind = 9").pgcode, "23503")
    # The validation reads an index whose entries an empty table gets last.
    cluster.query("create table bare (id int primary key, code int,"
                  " kind int references kinds, pad text)")
    last = line(FIRST + ROWS, kind=10)
    equal(copy(cur, "bare", until_direct("bare", lambda: last)), "23503")
    equal(copy(cur, "bare", until_direct("bare")), None)


@claim
def the_commit_waits_only_for_snapshots_and_cursors():
    for table, first, then, rows in (
            ("snapped", "set transaction isolation level repeatable read; table {}",
             "table {}", OLD),
            ("scanned", "declare c cursor for table {}; fetch c", "fetch all c",
             OLD - 1)):
        create(table)
        cur, old, plain = session(), session(1), session(1)
        plain.execute("begin; table " + table)
        old.execute("begin;" + first.format(table))
        pid = cur.connection.get_backend_pid()
        loaded = ThreadPoolExecutor().submit(copy, cur, table, until_direct(table))
        wait_for(lambda: cluster.query("select pg_blocking_pids(%s)", (pid,)) ==
                 [([old.connection.get_backend_pid()],)], 60, "it waits")
        equal(len(outcome(old, then.format(table))), rows)
        old.execute("commit")
        equal((loaded.result(), counts(table, plain)), (None, {OLD + ROWS}))
        plain.execute("commit")


@claim
def a_load_keeps_the_definitions_that_it_began_with():
    """The new body would miss the rows of the load."""
    def define(name, result):
        cluster.query(f"""create or replace function {name}() returns int
            language plpgsql as 'begin return (select {result}); end'""")

    def pieces():
        define("early", "count(*) + 1 from lasting")
        yield from until_direct("lasting", lambda: line(100))
        define("late", "count(*) + 1 from lasting")
        yield line(101)

    define("late", "0")
    define("early", "late()")
    create("lasting", ", n int default early()")
    equal(copy(session(), "lasting", pieces()), None)
    equal(cluster.query("select count(*), sum(n) from lasting"), [(OLD + ROWS + 2, 0)])


@claim
def by_default_only_a_truncated_or_new_table_is_loaded_directly():
    create("plain")
    create("parent")
    create("linked", ", foreign key (id) references parent")
    cur = cluster.connect().cursor()
    checked = """truncate plain; create function fits(int) returns bool
        language plpgsql as 'begin return true; end';
        alter table plain add check (fits(id))"""
    for table, start, direct in (
            ("plain", checked, False),
            ("plain", checked + "; set local skaidb.direct_load_size = '1GB'", True),
            ("plain", "select", False),
            ("plain", "truncate plain", True),
            ("plain", "truncate plain; declare c cursor for table plain", False),
            ("plain", "truncate plain; set local skaidb.direct_load_size = 0", False),
            ("plain", "alter table plain alter kind type bigint", False),
            ("parent", "truncate parent, linked", False),
            ("made", "create table made (like plain including all)", True),
            ("heir", "create table heir () inherits (plain)", False)):
        cur.execute("begin;" + start)
        equal(loads_directly(cur, table), direct, start)
        cur.execute("rollback")


@claim
def a_truncated_table_reports_the_same_error_as_without_a_direct_load():
    create("twice")
    cur = cluster.connect().cursor()

    def error(size, pieces):
        cur.execute(f"begin; set local skaidb.direct_load_size = {size};"
                    "truncate twice")
        try:
            cur.copy_expert("copy twice from stdin", Input(iter(pieces)))
            check(False, "the COPY has succeeded")
        except psycopg2.Error as e:
            cur.execute("rollback")
            return e.pgcode, e.diag.constraint_name, e.diag.message_detail

    more = list(batches(FIRST + ROWS, 2))
    for end in ([line(FIRST + 9, 1), line(FIRST, 2)],
                [line(1, FIRST + 9), line(FIRST, 2)],
                [line(FIRST + 9, 1), line(2, 3), line(3, 3)],
                [line(2, 3), line(3, 3), line(FIRST, 1)],
                [line(FIRST, 1), *more, "x\n"],
                [line(9), line(5), line(9, 1), line(5, 2), *more, *more],
                [line(1), line(FIRST, 2), *more, line(1, 3)]):
        pieces = [*batches(), *end]
        equal(error(-1, pieces), error(0, pieces))


@claim
def backups_get_a_truncated_table_at_its_commit():
    create("emptied")
    cur = cluster.connect().cursor()
    with tempfile.TemporaryDirectory() as root:
        cur.execute("begin; truncate emptied; savepoint s")
        check(loads_directly(cur, "emptied"), "the load was buffered")
        cur.execute("rollback to s; insert into emptied values (1, 1, 1)")
        equal(copy(cur, "emptied", iter([*batches(), "x\t1\t1\t\n"]),
                   "(on_error ignore)"), None)
        cluster.query(f"backup to '{root}/during'")
        cur.execute("commit")
        cluster.query(f"backup to '{root}/after' incremental from '{root}/during'")
        for name, rows in ("during", OLD), ("after", ROWS + 1):
            cluster.query(f"restore table emptied from '{root}/{name}' as {name}")
            equal(counts(name), {rows})


@claim
def by_default_other_loads_are_direct_only_without_room():
    limits = {"SKAIDB_SESSION_MEMORY_MAX": "8MB", "SKAIDB_TEMP_FILE_LIMIT": "8MB",
              "SKAIDB_INSERT_BATCH": "256kB", "SKAIDB_STORAGE_SHARD_SIZE": "64MB"}
    with mock.patch.dict(os.environ, limits), Cluster(nodes=1, gateways=1) as small:
        small.wait_works()
        cur, old = small.connect().cursor(), small.connect().cursor()
        cur.execute("create table t (id int primary key, code int, kind int, pad text)")
        # The first load fills the disk space and some of the memory.
        for start, size, n, error, seen in (("", -1, 40, None, [(0,)]),
                                            ("", 0, 80, "53200", [(0,)]),
                                            ("", -1, 80, None, "72000"),
                                            ("begin;", -1, 80, None, "72000")):
            cur.execute("truncate t")
            old.execute("begin isolation level repeatable read; select")
            cur.execute(f"{start} set skaidb.direct_load_size = {size}")
            equal(copy(cur, "t", batches(n=n)), error)
            cur.execute("commit")
            equal(outcome(old, "select count(*) from t"), seen)
            old.execute("rollback")
            equal(small.query("select count(*) from t"), [(0 if error else n * BATCH,)])


@claim
def a_slot_gets_only_the_new_rows():
    create("journaled")
    cluster.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
    equal(copy(session(), "journaled", batches()), None)
    equal(cluster.query("select count(*) filter (where data ~ 'journaled: INSERT'),"
                        " count(*) filter (where data ~ 'TRUNCATE')"
                        " from pg_logical_slot_get_changes('s', null, null)"),
          [(ROWS, 0)])
    cluster.query("select pg_drop_replication_slot('s')")


@claim
def other_writers_are_not_aborted():
    create("busy")
    other = cluster.connect(1).cursor()

    def inner():
        yield from batches(FIRST + ROWS, 1)
        wait_for(lambda: cluster.query("select from pg_stat_progress_copy"), 60,
                 "the first COPY")
        equal(copy(session(), "busy", batches(n=4)), None)

    equal(copy(other, "busy", inner()), None)
    equal(counts("busy"), {OLD + 5 * BATCH})


@claim
def streams_fire_triggers_and_obey_policies_on_many_shards():
    create("fired")
    cur = cluster.connect().cursor()
    cur.execute("insert into fired select g, g, 0"
                " from generate_series(1001, 18000, 50) g")
    cur.execute("select skaidb.split('fired', 16)")
    cur.execute(
        "delete from fired where id > 1000; create table audit (id int primary key);"
        "create function note() returns trigger language plpgsql as $$ begin"
        " if tg_when = 'BEFORE' then new.kind = new.id % 2; return new; end if;"
        " insert into audit select id from added; return null; end $$;"
        "create trigger b before insert on fired for each row execute function note();"
        "create trigger a after insert on fired referencing new table as added"
        " execute function note();"
        "create role loader; grant all on fired, audit to loader;"
        "alter table fired enable row level security;"
        "create policy p on fired using (true) with check (id < 10000);"
        "set role loader")
    load = "insert into fired select g, g, 7, %s from generate_series(1000, %s) g"
    try:
        cur.execute(load, (PAD, 10000))
        check(False, "the policy was ignored")
    except psycopg2.Error as e:
        equal(e.pgcode, "42501")
    cur.execute(load, (PAD, 9999))
    cur.execute("reset role")
    equal(copy(cur, "fired", batches(10000, 40)), None)
    equal(counts("fired"), {OLD + 17000})
    equal(cluster.query("select count(*), sum(kind) from fired join audit using (id)"),
          [(17000, 8500)])


@long_claim
def the_load_of_a_dead_gateway_goes():
    create("orphaned")
    kill = cluster.gateways[0].kill
    check(copy(session(), "orphaned", until_direct("orphaned", kill)),
          "the COPY has succeeded")
    cluster.query("insert into orphaned values (0, 0, 0)", gateway=1)
    equal(counts("orphaned"), {OLD + 1})


@claim
def a_load_stores_records_whose_type_has_lost_a_field():
    cur = session()
    cur.execute("create type size as (w int, h int)")
    create("sized", ", s size default '(1,2)'")
    cur.execute("alter type size drop attribute w")
    cur.execute("begin")
    check(loads_directly(cur, "sized"))
    cur.execute("commit")
    equal(outcome(cur, "select s::text, count(*) from sized group by s"),
          [("(2)", OLD + ROWS)])


main(before)
