#!/usr/bin/python3
"""Snapshot reads on three nodes: statements and blocks see each transaction whole or
not at all, also through failures, moves and schema changes; so do time travel and
pg_dump."""
import itertools
import os
import random
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from lib import LONG, Cluster, main
from claims import Failed, check, claim, equal, wait_for

ACCOUNTS, CENTS = 200, 100
TOTAL = ACCOUNTS * CENTS
cluster = None


def before():
    global cluster
    if cluster is None:
        cluster = Cluster()
        cluster.wait_voters(3)
    cluster.revive()
    cluster.wait_works()


def session(*statements, gateway=0, of=None):
    cur = (of or cluster).connect(gateway).cursor()
    for sql in statements:
        cur.execute(sql)
    return cur


def rows(cur, sql, args=None):
    cur.execute(sql, args)
    return cur.fetchall()


def one(cur, sql, args=None):
    return rows(cur, sql, args)[0][0]


def error(cur, sql, args=None):
    try:
        cur.execute(sql, args)
    except psycopg2.Error as e:
        return e
    raise Failed("no error from " + sql)


def accounts(name, of=None):
    (of or cluster).query(
        "create table {0} (id int primary key, cents int, tag int unique);"
        "create index on {0} (cents);"
        "insert into {0} select g, {1}, g from generate_series(1, {2}) g".format(
            name, CENTS, ACCOUNTS))


def moment():
    """A time after all earlier commits, and before all later ones."""
    cur = session("select pg_sleep(0.02)")
    time = one(cur, "select now()")
    cur.execute("select pg_sleep(0.02)")
    return time


class Transfers:
    """Sessions on both gateways that move money between the rows of two tables,
    which may be the same."""

    def __init__(self, source, target):
        self.tables = (source, target)
        self.done, self.failures = 0, []
        self.stop = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(i,)) for i in range(4)]

    def run(self, number):
        cur, chance = session(gateway=number % 2), random.Random(number)
        while not self.stop.is_set():
            ids = sorted(chance.sample(range(1, ACCOUNTS + 1), 2))
            cents = chance.randint(-9, 9)
            try:
                cur.execute(
                    "update {} set cents = cents - %s where id = %s;"
                    "update {} set cents = cents + %s where id = %s"
                    .format(*self.tables),
                    (cents, ids[0], cents, ids[1]))
                self.done += 1
            except psycopg2.Error as e:
                self.failures.append(e)
                return

    def wait_more(self, n):
        goal = self.done + n
        wait_for(lambda: self.done >= goal or self.failures, 60, "transfers go on")

    def __enter__(self):
        for t in self.threads:
            t.start()
        self.wait_more(10)
        return self

    def __exit__(self, *exception):
        self.stop.set()
        for t in self.threads:
            t.join()
        equal(self.failures, [], "failed transfers")


@claim
def every_sum_is_exact_under_transfers():
    accounts("bank")
    readers = [session(gateway=g) for g in (0, 1)]
    sums = ("select sum(cents) from bank",
            "select sum(cents) from (table bank order by cents limit 999) s",
            "select sum(cents) from bank where id in (%s)" % ",".join(
                str(i + 1) for i in range(ACCOUNTS)),
            "select (select sum(cents) from bank where id <= 50) +"
            " (select sum(cents) from bank where id > 50)")
    with Transfers("bank", "bank") as transfers:
        for level in ("repeatable read", "serializable") * 5:
            for cur in readers:
                for sql in sums:
                    equal(one(cur, sql), TOTAL, sql)
                cur.execute("begin isolation level " + level)
                low = one(cur, "select sum(cents) from bank where id <= 100")
                transfers.wait_more(2)
                high = one(cur, "select sum(cents) from bank where id > 100")
                cur.execute("commit")
                equal(low + high, TOTAL, level)


@claim
def a_commit_is_seen_at_once_through_the_other_gateway():
    accounts("fresh")
    writer, reader = session(), session(gateway=1)
    for i in range(1, 41):
        writer.execute("update fresh set cents = cents + 1 where id = %s", (i,))
        if i % 2:
            reader.execute("begin isolation level repeatable read")
        equal(one(reader, "select sum(cents) from fresh"), TOTAL + i)
        if i % 2:
            reader.execute("commit")


def views_of(cur, table):
    return [rows(cur, sql.format(table)) for sql in (
        "select * from {} order by id",
        "select count(*) from {}",
        "select id from {} where cents = 100 order by id",
        "select id from {} where tag = 7",
        "select * from {} where id in (3, 4, 1001) order by id",
        "select max(cents), min(tag) from {}")]


def scramble(table, n):
    cluster.query(
        "delete from {0} where id % 10 = {1};"
        "update {0} set cents = cents + 1, tag = tag + 10000 where id % 2 = 1;"
        "insert into {0} values (1000 + {1}, 100, -{1})".format(table, n), gateway=1)


@claim
def a_block_keeps_its_snapshot_when_the_leader_is_killed():
    accounts("kept")
    cur = session("begin isolation level repeatable read")
    first = views_of(cur, "kept")
    scramble("kept", 4)
    equal(views_of(cur, "kept"), first)
    leader = cluster.leader("select * from kept where id = 3")
    leader.kill()
    cluster.wait_works()
    scramble("kept", 1)
    equal(views_of(cur, "kept"), first, "after the kill")
    leader.start()
    cluster.wait_works()
    equal(views_of(cur, "kept"), first, "after the restart")
    cur.execute("commit")
    check(views_of(cur, "kept") != first, "the next statement sees the changes")


def moves():
    return any(r[9] for r in cluster.query("show tables"))


@claim
def a_block_keeps_its_snapshot_through_a_move():
    # The previous claim may have restarted this node a moment ago.
    wait_for(lambda: not cluster.refusal(
        "create table moved (id int primary key, cents int, tag int unique) "
        "with (nodes = ['skai1']); create index on moved (cents);"
        "insert into moved select g, 100, g from generate_series(1, 200) g"),
        60, "the table is created on skai1")
    accounts("stays")
    cur = session("begin isolation level repeatable read")
    first, other = views_of(cur, "moved"), views_of(cur, "stays")
    scramble("moved", 4)
    scramble("stays", 4)
    cluster.query("alter table moved set (nodes = ['skai2'])")
    cluster.query("alter table stays set (nodes = ['skai1', 'skai2', 'skai3'])")
    wait_for(lambda: not moves(), 60, "the tables have moved")
    equal(views_of(cur, "stays"), other, "a table that keeps its nodes")
    equal(views_of(cur, "moved"), first, "a table on another node")
    cur.execute("rollback; begin isolation level repeatable read")
    now = views_of(cur, "moved")
    scramble("moved", 1)
    equal(views_of(cur, "moved"), now, "a snapshot after the move")


@claim
def schema_changes_give_no_wrong_answer():
    for name in ("indexed", "emptied", "rewritten"):
        accounts(name)
    cur = session("prepare by_sum as select id from indexed where cents + tag = 104",
                  "begin isolation level repeatable read")
    equal(rows(cur, "execute by_sum"), [(4,)])
    scramble("indexed", 4)
    for sql in ("create index on indexed ((cents + tag))",
                "create unique index on indexed ((id + tag))",
                "create table newer as select 1 as id",
                "alter table newer add primary key (id)",
                "truncate emptied",
                "alter table rewritten alter cents type numeric"):
        cluster.query(sql, gateway=1)
    equal(rows(cur, "select * from newer"), [])
    equal(rows(cur, "execute by_sum"), [(4,)])
    equal(rows(cur, "select id from indexed where id + tag = 8"), [(4,)])
    equal(rows(cur, "select * from emptied"), [])
    e = error(cur, "select from rewritten where tag = 1")
    equal(e.pgcode, "72000", str(e))
    check("truncated or rewritten" in e.diag.message_detail, str(e))


@claim
def a_name_that_passes_to_a_new_table_or_column_is_refused():
    for name in ("swapped", "widened", "fetched"):
        accounts(name)
    cluster.query("insert into fetched select generate_series(201, 20000)")
    cur = session("begin isolation level serializable read only",
                  "select sum(cents) from swapped", "select sum(cents) from widened",
                  "declare c cursor for select * from fetched", "fetch 1 from c")
    for sql in ("create table n as table swapped; drop table swapped;"
                "alter table n rename to swapped",
                "alter table widened add n bigint", "update widened set n = cents",
                "alter table widened drop cents",
                "alter table widened rename n to cents",
                "alter table fetched drop cents"):
        cluster.query(sql, gateway=1, options="-c skaidb.ddl_wait=0")
    equal(one(cur, "select count(tag) from widened"), ACCOUNTS)
    for sql in ("select sum(cents) from swapped", "select sum(cents) from widened",
                "fetch all from c"):
        cur.execute("savepoint s")
        equal(error(cur, sql).pgcode, "72000", sql)
        cur.execute("rollback to s")


@claim
def a_first_statement_that_waits_for_a_migration_takes_a_later_snapshot():
    migrations = ("alter table late alter cents type numeric",
                  "truncate late; insert into late values (1, 7, 0)",
                  "create table n (like late including all); insert into n table late;"
                  "drop table late; alter table n rename to late")
    uses = ("update late set cents = 0 where id = 1",
            "select from late where id = 1 for update")
    accounts("late")
    for level, migration, use in itertools.product(
            ("repeatable read", "serializable"), migrations, uses):
        owner = session("begin", migration, gateway=1)
        cur = session("begin isolation level " + level)
        with ThreadPoolExecutor() as pool:
            done = pool.submit(cur.execute, use)
            wait_for(lambda: cluster.query(
                "select pg_blocking_pids(%s) <> '{}'",
                (cur.connection.get_backend_pid(),))[0][0], 30, use + " waits")
            owner.execute("commit")
            done.result()
        equal(cur.rowcount, 1, f"{use}, after {migration}")
        before = rows(cur, "select tag from late where id = 1")
        cluster.query("insert into late values (-1, 0, -1)")
        equal(rows(cur, "select tag from late where id in (1, -1)"), before)
        cluster.query("delete from late where id = -1")
        cur.execute("commit")


@claim
def a_concurrent_update_fails_at_repeatable_read():
    accounts("raced")
    cur = session("begin isolation level repeatable read", "select count(*) from raced")
    cluster.query("update raced set cents = 0 where id = 1", gateway=1)
    cur.execute("update raced set cents = cents + 1 where id = 2")
    equal(error(cur, "update raced set cents = cents + 1 where id = 1").pgcode, "40001")


@claim
def reindex_shows_no_rows_that_are_newer_than_the_snapshot():
    accounts("rebuilt")
    begin = "begin isolation level repeatable read", "table rebuilt"
    session(*begin, "delete from rebuilt where id = 2", "reindex table rebuilt",
            "reindex table rebuilt", "commit")
    for write in "select", "insert into rebuilt (id) values (-2)":
        cluster.query("insert into rebuilt (id) values (-1)")
        cur = session(*begin, write, "table rebuilt order by id")
        before = cur.fetchall()
        cluster.query("delete from rebuilt where id = -1", gateway=1)
        cur.execute("reindex table rebuilt; table rebuilt order by id")
        equal(cur.fetchall(), before)
        cur.execute("commit")
        equal(cluster.query("table rebuilt order by id"),
              [row for row in before if row[0] != -1])


@claim
def a_read_of_an_undone_copy_still_conflicts():
    accounts("undone")
    for change, column in ("alter cents type numeric", "cents"), ("add n int", "n"):
        cur = session("begin isolation level serializable",
                      "update undone set cents = 1 where id = 2", "savepoint s")
        cluster.query("update undone set cents = cents + 1 where id = 1")
        cur.execute(f"alter table undone {change}")
        cur.execute(f"select * from undone where coalesce({column}, 1) > 0")
        cur.execute("rollback to s")
        equal(error(cur, "commit").pgcode, "40001")


READS_OF_REUSED_KEYS = (
    *(f"select * from %s where {where} order by id, tag" for where in (
        "tag + 0 = 1", "tag = 1", "tag in (1, 2, 3)", "tag between 2 and 2.5", "id = 2",
        "id = 2 and tag = 2", "id in (1, 2, 700)", "id = 2 or tag = 700 or cents = 5")),
    *(f"select id from %s order by id {order} offset {offset} limit 3"
      for order in ("asc", "desc") for offset in (1, 2, 700, 701, 702, 1302)),
    "select * from %s order by tag + 0 offset 699 limit 3",
    "select * from %s order by tag + 0 offset 2000 limit 3",
    "select count(*) from %s", "select count(*) from %s where tag = 1",
    "select id, sum(tag) from %s group by id having count(*) > 1 order by id",
    "select sum((select sum(tag) from %s where id = g)) from generate_series(1, 900) g",
    "select sum(tag) from generate_series(690, 710) g join %s on id = g")


@claim
def a_reused_key_hides_no_row():
    """`twins` has no keys, and the rows that the transaction is to see."""
    own = "values (9001, 5, 1), (2, 5, 9002), (700, 5, 9003)"
    cluster.query(f"""
        create table reused (id int primary key, cents int, tag int unique);
        create index on reused (cents);
        insert into reused select g, g, g from generate_series(1, 2000) g;
        create table twins as table reused union all {own}; analyze reused""")
    cur = session("begin isolation level repeatable read", "select from twins limit 1")
    cluster.query("delete from reused where id in (1, 2, 700)", gateway=1)
    cur.execute("insert into reused " + own)
    for sql in READS_OF_REUSED_KEYS:
        equal(rows(cur, sql % "reused"), rows(cur, sql % "twins"), sql)
    for sql in ("update reused set cents = 0 where id = 2",
                "delete from reused where tag + 0 = 2",
                "select from reused where id = 2 for key share",
                "select from reused where cents = 700 for update",
                "declare c cursor for select from reused where tag + 0 = 2; fetch c;"
                "delete from reused where current of c"):
        equal(error(cur, "savepoint s;" + sql).pgcode, "40001", sql)
        cur.execute("rollback to s")
    cur.execute("update reused set cents = 6 where id = 2 and tag = 9002; commit")
    equal(cluster.query("select * from reused where id < 3 or tag = 1 order by id"),
          [(2, 6, 9002), (9001, 5, 1)])


def import_error(begin, snapshot):
    return error(session(begin, gateway=1), "set transaction snapshot %s", (snapshot,))


@claim
def an_exported_snapshot_is_imported_through_the_other_gateway():
    accounts("shared")
    repeatable = "begin isolation level repeatable read"
    for n, begin in enumerate(("begin", repeatable), 1):
        exporter = session(begin)
        snapshot = one(exporter, "select pg_export_snapshot()")
        first = views_of(exporter, "shared")
        scramble("shared", n)
        cur = session(repeatable, "set transaction snapshot '%s'" % snapshot, gateway=1)
        equal(views_of(cur, "shared"), first, begin)
        cur.execute("insert into shared values (%s); commit", (-n,))
    equal(import_error("begin isolation level serializable", snapshot).pgcode, "0A000")
    mistyped = snapshot[:12] + ("1" if snapshot[12] == "0" else "0") + snapshot[13:]
    equal(import_error(repeatable, mistyped).pgcode, "22023")


@claim
def time_travel_survives_a_restart_of_all_nodes():
    accounts("diary")
    first = views_of(session(), "diary")
    then = moment()
    scramble("diary", 4)
    for p in cluster.nodes + cluster.gateways:
        p.kill()
    for p in cluster.nodes + cluster.gateways:
        p.start()
    cluster.wait_works()
    cur = session(gateway=1)
    cur.execute("begin as of system time %s", (then,))
    equal(views_of(cur, "diary"), first)


@claim
def history_ends_at_the_retention_unless_a_block_needs_it():
    os.environ["SKAIDB_STORAGE_HISTORY_RETENTION"] = "1s"
    try:
        brief = Cluster(nodes=1, gateways=1, groups=2)
    finally:
        del os.environ["SKAIDB_STORAGE_HISTORY_RETENTION"]
    with brief:
        accounts("brief", brief)
        block = session("begin isolation level repeatable read", of=brief)
        first, then = views_of(block, "brief"), one(block, "select clock_timestamp()")
        cur = session("update brief set cents = 0", of=brief)
        # Nodes prune only after a grace period of ten seconds.
        cur.execute("select pg_sleep(%s)", (25 if LONG else 1.1,))
        e = error(cur, "select * from brief as of system time %s", (then,))
        equal(e.pgcode, "72000", str(e))
        check("storage.history_retention" in e.diag.message_hint, str(e))
        equal(views_of(block, "brief"), first)
        block.connection.close()


def dumped_cents(*options):
    """The sum of both tables in a dump of them."""
    with tempfile.TemporaryDirectory() as top:
        dump = os.path.join(top, "dump")
        subprocess.run(["pg_dump", "-h", "127.0.0.1", "-p", str(cluster.port), "-U",
                        "postgres", "-t", "payer", "-t", "payee", "-Fd", "-f", dump,
                        *options], check=True, timeout=120)
        text = subprocess.run(["pg_restore", "-a", "-f", "-", dump], check=True,
                              stdout=subprocess.PIPE, text=True).stdout
    cents = [int(line.split("\t")[1]) for line in text.splitlines() if "\t" in line]
    equal(len(cents), 2 * ACCOUNTS, "rows in the dump")
    return sum(cents)


@claim
def pg_dump_is_consistent_under_transfers():
    accounts("payer")
    accounts("payee")
    with Transfers("payer", "payee"):
        for options in ((), ("-j", "2")) * 2:
            equal(dumped_cents(*options), 2 * TOTAL, "pg_dump %s" % (options,))


if __name__ == "__main__":
    main(before)
