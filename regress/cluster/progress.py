#!/usr/bin/python3
"""Another gateway shows how far a load or an index build has got."""
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from copy_input import Input

ROWS = 20000
# Takes about a tenth of a millisecond.
SLOW = "(n + length(md5(repeat(n::text, 8000))))"
SCANNING = "building index: scanning table"
BUILDS = "from pg_stat_progress_create_index where pid = %s"

cluster = None
pool = ThreadPoolExecutor()


def before():
    global cluster
    if cluster:
        cluster.revive()
        return
    cluster = Cluster(nodes=3, gateways=2, groups=1)
    cluster.gateways[0].terminate()
    cluster.gateways[0].start("--insert-batch=256kB")
    cluster.wait_works()
    cluster.wait_voters(3)
    cluster.query("create role outsider; create role watcher in role pg_read_all_stats")


def create(table, columns="id int primary key, n int", rows=ROWS):
    cluster.query(f"create table {table} ({columns}); insert into {table}"
                  f" select g, g from generate_series(1, {rows}) g")


def session():
    connection = cluster.connect()
    return connection.cursor(), connection.get_backend_pid()


def ask(sql, *params):
    return cluster.query(sql, params, gateway=1)


def advancing(statement, columns):
    """Returns the columns once the build's figure has risen, and cancels it."""
    def risen():
        check(not work.done(), statement, "has ended:", seen)
        for done, *row in ask(f"select tuples_done, {columns} {BUILDS}"
                              " and tuples_done between 1 and tuples_total - 1", pid):
            seen.append(done)
            return done > seen[0] and tuple(row)

    (cursor, pid), seen = session(), []
    work = pool.submit(cursor.execute, statement)
    row = wait_for(risen, 120, statement + " advances")
    ask("select pg_cancel_backend(%s)", pid)
    check(work.exception(120) is None or work.exception().pgcode == "57014")
    equal(ask("select 1 " + BUILDS, pid), [])
    return row


def glimpsed(statement, undo, columns):
    """Repeats a quick statement until its build is seen to have read rows."""
    def attempt():
        work, rows = pool.submit(cursor.execute, statement), []
        while not rows and not work.done():
            rows = ask(f"select {columns} {BUILDS} and tuples_done > 0", pid)
        work.result()
        undo()
        return rows

    cursor, pid = session()
    return wait_for(attempt, 120, statement + " is seen")[0]


@claim
def index_builds_advance():
    create("t")
    columns = "command, phase, relid::regclass::text"
    for statement, command in [
            (f"create index on t ({SLOW})", "CREATE INDEX"),
            (f"create unique index on t ({SLOW})", "CREATE INDEX"),
            (f"create unique index on t (id, {SLOW})", "CREATE INDEX"),
            (f"create index concurrently on t ({SLOW})", "CREATE INDEX CONCURRENTLY")]:
        equal(advancing(statement, columns), (command, SCANNING, "t"))


@claim
def reindex_names_its_index():
    create("r")
    cluster.query(f"create index slow on r ({SLOW})")
    columns = "command, index_relid::regclass::text"
    equal(advancing("reindex index slow", columns), ("REINDEX", "slow"))
    equal(advancing("reindex table concurrently r", columns),
          ("REINDEX CONCURRENTLY", "slow"))


@claim
def the_partitions_of_a_build_are_counted():
    cluster.query("create table p (id int, n int) partition by list (id);"
                  "create table p1 partition of p for values in (1);"
                  "create table p2 partition of p default;"
                  f"insert into p select 2, generate_series(1, {ROWS})")
    equal(advancing(f"create index on p ({SLOW})",
                    "relid::regclass::text, partitions_done, partitions_total"),
          ("p", 1, 2))


@claim
def constraints_show_their_builds():
    def reload():
        cluster.query("drop table if exists k")
        create("k", "id int, n int", 3 * ROWS)

    create("parent", rows=3 * ROWS)
    reload()
    for constraint in ("unique (n)", "foreign key (n) references parent",
                       "primary key (n)", "primary key (id)"):
        equal(glimpsed("alter table k add " + constraint, reload,
                       "command, relid::regclass::text"), ("CREATE INDEX", "k"))


@claim
def the_nodes_make_the_values_of_a_foreign_key_distinct():
    create("one", rows=3000)
    cluster.query("create table many (id int primary key, n int); insert into many"
                  f" select g, 1 + g % 3000 from generate_series(1, {3 * ROWS}) g")
    cluster.query("alter table many add constraint sent foreign key (n) references one")
    (sent,), = cluster.query("select rows_done from skaidb.finished_jobs"
                             " where kind = 'validation' and detail = 'sent'")
    check(2000 <= sent <= 3000 * len(cluster.nodes), sent, "rows reached the gateway")


@claim
def copy_from_advances_before_and_after_it_turns_direct():
    def pieces():
        for end in range(ROWS // 10, ROWS + 1, ROWS // 10):
            yield "".join(f"{i}\t{'x' * 100}\n" for i in range(end - ROWS // 10, end))
            # The client holds back the last block of 8 kB.
            wait_for(lambda: ask(shown, pid, end - 100, end), 60, f"{end} rows")
        for role, relid in ("outsider", None), ("watcher", "loaded"):
            equal(ask(f"set role {role}; select pid, relid::regclass::text"
                      " from pg_stat_progress_copy"), [(pid, relid)])
        equal(cluster.refusal("set lock_timeout = '50ms';"
                              " insert into loaded values (-1)").pgcode, "55P03")

    shown = ("select 1 from pg_stat_progress_copy where pid = %s"
             " and relid = 'loaded'::regclass and command = 'COPY FROM'"
             " and tuples_processed between %s and %s"
             " and bytes_processed > 100 * tuples_processed")
    cluster.query("create table loaded (id int primary key, pad text)")
    (cursor, pid), data = session(), Input(pieces())
    cursor.execute("set skaidb.direct_load_size = '512kB'")
    try:
        cursor.copy_expert("copy loaded from stdin", data)
    except psycopg2.Error as e:
        raise data.failure or e
    equal(ask("select 1 from pg_stat_progress_copy"), [])


@claim
def copy_to_advances_while_the_client_reads():
    class Output:
        rows = 0

        def write(self, line):
            self.rows += 1
            if self.rows in (1, ROWS // 2):
                wait_for(lambda: ask(shown, pid, self.rows), 60, f"{self.rows} rows")

    shown = ("select 1 from pg_stat_progress_copy where pid = %s"
             " and relid = 'wide'::regclass and command = 'COPY TO'"
             f" and tuples_processed between %s and {ROWS - 1} and bytes_processed > 0")
    # Half of it does not fit into the sockets' buffers.
    cluster.query("create table wide as select g, repeat('x', 1900) as pad"
                  f" from generate_series(1, {ROWS}) g")
    cursor, pid = session()
    cursor.copy_expert("copy wide to stdout", Output())


@claim
def a_query_that_fills_a_table_is_a_job():
    query = (f"select g, case when g = {ROWS} then pg_advisory_xact_lock(7)::text end"
             f" from generate_series(1, {ROWS}) g")
    shown = ("select id, detail from skaidb.jobs where pid = %s and kind = 'load'"
             f" and rows_done = {ROWS - 1}")
    (gate, _), (cursor, pid) = session(), session()
    cursor.execute(f"create materialized view v as {query} with no data")
    gate.execute("select pg_advisory_lock(7)")
    for size in "0", "64kB":
        cursor.execute(f"set skaidb.direct_load_size = '{size}'")
        for statement, tag in ((f"create table made as {query}", "CREATE TABLE AS"),
                               ("refresh materialized view v",
                                "REFRESH MATERIALIZED VIEW")):
            work = pool.submit(cursor.execute, statement)
            (job, detail), = wait_for(lambda: ask(shown, pid), 60, statement)
            equal(detail, tag)
            equal(ask("set role outsider; select 1 from skaidb.jobs"), [])
            equal(ask("select skaidb.cancel_job(%s)", job), [(True,)])
            equal(work.exception(60).pgcode, "57014")
            equal(ask(shown, pid), [])


main(before)
