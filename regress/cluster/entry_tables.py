#!/usr/bin/python3
"""Indexes with entry tables: what their queries cost and return, and that their
creation and removal disturb no session."""
import contextlib
import random
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import check, claim, equal, wait_for

import psycopg2

NODES = 7
INDEXES = (
    "(a)",
    "(b desc nulls last, c)",
    "(lower(s))",
    "(c) where b = 3",
    "using hash (s)",
)
ROWS = """select g, g / 2, nullif(g % 7, 0), g * 37 % 3001, 'S' || g % 1500,
                 nullif(g, 5)
          from generate_series(1, 3000) g"""
# Each returns few rows, and so must not ask every node.
SMALL = (
    "select * from {t} where a = 77 order by id",
    "select * from {t} where a in (0, 1500) order by id",
    "select * from {t} where a between 0 and 1 order by id",
    "select * from {t} where a > 700 order by a, id limit 2",
    "select * from {t} order by a desc, id desc limit 2",
    "select a, id from {t} where a < 900 order by a desc, id desc limit 50",
    "select * from {t} where b is null order by c limit 2",
    "select * from {t} order by b desc nulls last, c limit 2",
    "select * from {t} where lower(s) = 's12' order by id",
    "select * from {t} where s = 'S12' order by id",
    "select * from {t} where u = 9",
    "select * from {t} where u > 9 order by u limit 2",
    "select * from {t} where a = 0 or a = 9999 or s = 'none'",
    "select count(*) from {t} where a between 10 and 60",
    "select sum(c), count(*) from {t} where a = 10 and c > 0",
    "select y.* from {t} x join {t} y on y.a = x.c where x.id = 3 order by y.id",
)
LARGE = (
    "select * from {t} where a < 200 order by id",
    "select * from {t} where id % 500 = 1 and a >= 0 order by a, id limit 6",
    "select * from {t} where id % 500 = 1 and a >= 0 order by a desc, id desc limit 6",
    "select * from {t} order by a, id offset 1234 limit 3",
    "select * from {t} order by u desc, id desc limit 3",
    "select * from {t} where u is null",
    "select * from {t} where b = 3 and c < 90 order by c",
    "select * from {t} where a = 10 and id > 20",
    "select count(*) from {t} where b = 2 and s like 'S1%'",
    "select min(a), max(a) from {t}",
)
CHANGES = (
    "update {t} set a = a + 1 where a = 77",
    "update {t} set id = -id, s = 'S12' where a = 10",
    "update {t} set b = 3 where id between 80 and 90",
    "delete from {t} where lower(s) = 's1402'",
    "insert into {t} values (3, 77), (4000, 77) on conflict (id) do update set a = 77",
    "update {t} set s = repeat('x', 3000), a = 77 where id = 50",
    "delete from {t} where id = 50",
)

cluster: Cluster = None


def before() -> None:
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=NODES, gateways=1)
        cluster.wait_works()
    set_limit(5)


def set_limit(nodes: int) -> None:
    cluster.query(f"alter cluster set (local_index_nodes = {nodes})")


def reads(sql: str) -> int:
    """The read requests of a statement."""
    c = cluster.connect()
    c.cursor().execute("set enable_seqscan = off; set skaidb.trace = on")
    c.cursor().execute(sql)
    c.close()
    return len(re.findall(r"(?i)trace: (scan|read)", "".join(c.notices)))


def await_entries(table: str, used: bool = True) -> None:
    wait_for(
        lambda: (reads(f"select * from {table} where a = -1") == 1) == used,
        60,
        f"entries of {table} used: {used}",
    )


def make(table: str, sharding: str = "hash") -> None:
    cluster.query(
        f"create table {table} (id int primary key, a int, b int, c int, s text, u int)"
        f" with (sharding = '{sharding}')"
    )
    cluster.query(f"insert into {table} {ROWS}")


def indexed(table: str) -> None:
    make(table)
    cluster.query(f"create index on {table} (a)")
    await_entries(table)


def agrees(table: str) -> None:
    """Counts and index-only scans read nothing but the entries."""
    await_entries(table)
    for query in (
        "select count(*) from {} where {a} >= 0",
        "select a, id from {} order by {a}, id limit 2000",
    ):
        equal(
            cluster.query("set enable_seqscan = off; " + query.format(table, a="a")),
            cluster.query(query.format(table, a="a + 0")),
            query,
        )


def queries_of(sharding: str) -> None:
    table, plain = "by_" + sharding, "plain_" + sharding
    make(table, sharding)
    make(plain)
    for index in INDEXES:
        cluster.query(f"create index on {table} {index}")
    cluster.query(f"create unique index on {table} (u)")
    cluster.query(f"select skaidb.split('{table}', {2 * NODES})")
    cluster.query(f"analyze {table}")
    check(reads(f"select sum(c) from {table}") > 5, "the table is on few nodes")
    for query in SMALL:
        wait_for(lambda: reads(query.format(t=table)) <= 5, 30, query)
    cur = cluster.connect().cursor()

    def rows(query: str, of: str) -> object:
        cur.execute(query.format(t=of))
        return cur.fetchall() if cur.description else cur.rowcount

    cur.execute("set enable_seqscan = off")
    for query in (
        SMALL
        + LARGE
        + ("begin",)
        + CHANGES
        + SMALL
        + ("commit",)
        + CHANGES
        + SMALL
        + LARGE
    ):
        equal(rows(query, table), rows(query, plain), query)


@claim
def queries_of_a_hashed_table_are_cheap_and_right() -> None:
    queries_of("hash")


@claim
def queries_of_an_ordered_table_are_cheap_and_right() -> None:
    queries_of("range")


def covering(table: str, sharding: str = "hash") -> None:
    make(table, sharding)
    cluster.query(f"create index on {table} (a)")
    cluster.query(f"create index on {table} (a) include (c, s)")
    cluster.query(f"select skaidb.split('{table}', {2 * NODES})")
    cluster.query(f"analyze {table}")
    await_covered(table)


def await_covered(table: str, used: bool = True) -> None:
    query = f"select id, c, s from {table} where a = 12"
    wait_for(lambda: (reads(query) == 1) == used, 60, f"one request: {used}")


@claim
def included_columns_are_read_with_one_request() -> None:
    covering("included", "range")
    check(reads("select b from included where a = 10") > 1, "a row was not read")
    cluster.query("create unique index on included (u) include (b)")
    wait_for(lambda: reads("select b from included where u = 9") == 1, 60, "unique")
    # Only the row whose value is too long for its entry is fetched.
    cluster.query("update included set s = repeat('x', 3000) where id = 20")
    query = "select id, c, length(s) from included where a = 10 order by id"
    equal(reads(query), 2)
    equal(cluster.query(query), [(20, 740, 3000), (21, 777, 3)])
    cluster.query("update included set s = null, c = 0 where id = 20")
    equal(reads(query), 1)
    equal(cluster.query(query), [(20, 0, None), (21, 777, 3)])
    # It needs fewer nodes than an ordinary entry table.
    set_limit(100)
    await_covered("included", False)
    set_limit(NODES)
    await_covered("included")
    cluster.query("create extension if not exists amcheck")
    cluster.query("select bt_index_check('included_a_c_s_idx', true)")


@claim
def included_values_may_be_stored_apart_from_their_rows() -> None:
    covering("apart")
    cluster.query("alter table apart set (toast_tuple_target = 128)")
    query = "select c, length(s) from apart where a = 0"
    for c, length in enumerate((1000, 4000, 1500, 3)):
        text = random.Random(length).randbytes(length).hex()[:length]
        cluster.query(f"update apart set s = '{text}', c = -1 where id = 1")
        equal(cluster.query(query), [(-1, length)])
        cluster.query(f"update apart set c = {c} where id = 1")
        equal(cluster.query(query), [(c, length)])


@claim
def included_columns_keep_snapshots_and_conflicts() -> None:
    covering("watched")
    cluster.query("create unique index on watched (u) include (b)")
    wait_for(lambda: reads("select b from watched where u = 9") == 1, 60, "no probe")
    query = "select sum(c) from watched where a = 10"
    for limit in 5, 100:
        set_limit(limit)
        await_covered("watched", limit < NODES)
        with contextlib.closing(cluster.connect()) as c:
            cur = c.cursor()
            cur.execute("set enable_seqscan = off")
            for mode in "repeatable read", "serializable read only", "serializable":
                cur.execute(f"begin isolation level {mode}; {query}")
                first = cur.fetchall()
                cluster.query("update watched set c = c + 1 where id = 20")
                cur.execute(query)
                equal(cur.fetchall(), first, mode)
                equal(cluster.query(query), [(first[0][0] + 1,)], mode)
                if mode != "serializable":
                    cur.execute("commit")
            try:
                cur.execute("update watched set b = 0 where id = 1; commit")
                check(False, "a changed included column was not noticed")
            except psycopg2.Error as e:
                equal(e.pgcode, "40001")


@claim
def open_transactions_and_dumps_do_not_notice_a_conversion() -> None:
    def dump() -> list[str]:
        text = subprocess.check_output(
            ["pg_dump", "-s", "-t", "busy", curs[0].connection.dsn], text=True
        )
        return [line for line in text.splitlines() if not line.startswith("\\")]

    indexed("busy")
    curs = [cluster.connect().cursor() for _ in range(3)]
    first = dump()
    for limit in 100, 5:
        for i, begin in enumerate(
            ("begin", "begin atomic", "begin isolation level serializable")
        ):
            curs[i].execute(begin)
            curs[i].execute(f"update busy set a = a + 10 where a = {limit + i}")
        set_limit(limit)
        await_entries("busy", limit < NODES)
        for i, cur in enumerate(curs):
            cur.execute(f"select count(*) from busy where a = {limit + i + 10}")
            equal(cur.fetchall(), [(4,)])
            cur.execute("commit")
        equal(dump(), first)
    agrees("busy")


@claim
def schema_changes_and_all_kinds_of_writes_keep_the_entries() -> None:
    indexed("altered")
    for change in (
        "alter table altered alter a type bigint",
        "alter table altered drop c",
        "reindex index concurrently altered_a_idx",
        "delete from altered where id > 1000",
        "begin; drop index altered_a_idx; update altered set a = 1; rollback",
        "alter table altered set (replication = 2)",
        "truncate altered",
        "insert into altered select g, g from generate_series(1, 30000) g",
    ):
        cluster.query(change)
        cluster.query(
            "update altered set a = a + 1 where id % 50 = 0",
            options="-c skaidb.statement_atomicity=off",
        )
        agrees("altered")
    cluster.query("alter table altered drop a")
    cluster.query("insert into altered values (0)")


@contextlib.contextmanager
def waiting_batch(table: str):
    """A write that is not atomic waits for a row during the block."""
    holder = cluster.connect().cursor()
    holder.execute(f"begin; select from {table} where id = 50 for update")
    with ThreadPoolExecutor() as pool, contextlib.closing(holder.connection):
        update = pool.submit(
            cluster.query,
            f"update {table} set a = -a where id % 50 = 0",
            options="-c skaidb.statement_atomicity=off",
        )
        wait_for(
            lambda: cluster.query("select from pg_locks where not granted"),
            60,
            "the update waits",
        )
        yield
        holder.execute("commit")
        update.result()
    equal(cluster.query(f"select count(*) from {table} where a < 0"), [(60,)])


@claim
def a_waiting_batch_survives_a_new_entry_table_or_slot() -> None:
    set_limit(NODES)
    make("batched")
    cluster.query("create index on batched (a)")
    with waiting_batch("batched"):
        set_limit(5)
        await_entries("batched")
    agrees("batched")
    make("published")
    with waiting_batch("published"):
        cluster.query("select pg_create_logical_replication_slot('late', 'pgoutput')")
    cluster.query("select pg_drop_replication_slot('late')")


@claim
def serializable_notices_a_new_entry_and_a_changed_row() -> None:
    indexed("checked")
    cur = cluster.connect().cursor()
    for other, outcome in (
        ("insert into checked values (5000, 7, 1)", "40001"),
        ("update checked set b = 1 where id = 14", "40001"),
        ("insert into checked values (5001, 8, 1)", None),
    ):
        cur.execute(
            "begin isolation level serializable; select * from checked where a = 7 and"
            " b = 1"
        )
        cluster.query(other)
        try:
            cur.execute("update checked set c = c + 1 where id = 900; commit")
            code = None
        except cur.connection.Error as e:
            code = e.pgcode
        equal(code, outcome, other)


@claim
def the_search_for_children_asks_few_nodes() -> None:
    for i, columns in enumerate(("a", "a, c")):
        make(f"parent{i}")
        make(f"child{i}")
        cluster.query(
            f"delete from child{i} where a = 0; create index on child{i} ({columns})"
        )
        cluster.query(
            f"alter table child{i} add foreign key (a) references parent{i} on delete"
            " cascade"
        )
        await_entries(f"child{i}")
        check(reads(f"delete from parent{i} where id = 2999") < NODES, columns)
        cluster.query(f"delete from parent{i} where id in (5, 6, 70)")
        equal(cluster.query(f"select count(*) from child{i}"), [(2993,)])
        agrees(f"child{i}")


@claim
def the_unused_index_of_a_foreign_key_gets_none() -> None:
    cluster.query(
        "create table kind (id int primary key);"
        "create table thing (id int primary key, seldom int references kind,"
        " often int references kind on delete cascade) with (sharding = 'hash')"
    )
    indexes = (
        "select distinct index from skaidb.shards"
        " where name = 'thing' and index is not null"
    )
    found = wait_for(lambda: cluster.query(indexes), 60, "an entry table")
    equal(found, [("thing_often_fkey_idx",)])


@claim
def partitions_get_entry_tables() -> None:
    cluster.query(
        "create table parted (id int primary key, a int) partition by range (id)"
    )
    cluster.query(
        "create table rest partition of parted default with (sharding = 'hash')"
    )
    cluster.query(
        "create index on parted (a); insert into parted select g, g / 2 from"
        " generate_series(1, 900) g"
    )
    agrees("parted")


@claim
def the_limit_is_checked() -> None:
    for value in "-1", "1001", "'many'":
        check(
            cluster.refusal(f"alter cluster set (local_index_nodes = {value})"), value
        )


main(before)
