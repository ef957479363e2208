#!/usr/bin/python3
"""Time-series tables answer as an ordinary table with the same rows does, wherever
their chunks are."""
import contextlib
import io
import os
import random
import subprocess
import tempfile

from psycopg2 import errors

from lib import PG_BIN, Cluster, main
from claims import check, claim, equal, wait_for
from restored import Restored
import pgwire

COLUMNS = "site text, meter int, ts timestamptz, v float8"
START_MS = 1700000000000
# {t} is the table. {time} and {series} are the arguments that a time-series table
# supplies by itself.
QUERIES = [
    "select count(*), sum(v), min(ts), max(ts) from {t}",
    "select time_bucket(1h, ts), avg(v), first(v{time}), last(v{time}), "
    "increase(v{series}), delta(v{series}), rate(v{series}) from {t} "
    "group by 1 order by 1",
    "select site, meter, increase(v{series}), last(v{time}) from {t} "
    "group by 1, 2 order by 1, 2",
    "select v::int % 3, delta(v{series}) from {t} where meter in (1, 3) and v > 9 "
    "group by 1 order by 1",
    "select site, increase(v{series}) from {t} group by rollup (site) order by 1",
    "select * from {t} where site = 's1' and meter = 2 order by ts desc limit 50",
]


def samples(series=12, each=300):
    """Counters that sometimes restart. Whole numbers make sums exact."""
    draw, values = random.Random(1), [0] * series
    for k in range(each):
        for s in range(series):
            values[s] = 0 if draw.random() < 0.02 else values[s] + draw.randrange(50)
            yield "s%d" % (s // 4), s % 4, START_MS + k * 60000, values[s]


def copy(cluster, table, rows):
    with contextlib.closing(cluster.connect()) as c:
        c.cursor().copy_expert("copy %s from stdin" % table, io.StringIO(
            "".join("%s\t%d\t%d\t%d\n" % row for row in rows)))


def load(cluster, options=""):
    """Loads `power` out of order and with replaced samples, and `plain` with the
    rows that result."""
    rows = list(samples())
    cluster.query("create timeseries table power (%s, series key (site, meter), "
                  "ooo 1m) with (chunk_interval = 2h%s)" % (COLUMNS, options))
    cluster.query("create table plain (%s, primary key (site, meter, ts))" % COLUMNS)
    copy(cluster, "power", [r[:3] + (-1,) for r in rows[::5]])
    copy(cluster, "power", [r for i, r in enumerate(rows) if i % 7])
    late = rows[::7]
    copy(cluster, "power", late[:9:-1])
    for row in late[:10]:
        cluster.query("insert into power values (%s, %s, %s, %s)", row)
    cluster.query("insert into plain values " + ",".join(
        "('%s', %d, to_timestamp(%d / 1000), %d)" % row for row in rows))


def answers(server, table="power"):
    named = table == "plain"
    return [server.query(q.format(t=table, time=", ts" * named,
                                  series=", ts, site, meter" * named))
            for q in QUERIES]


def started(nodes):
    cluster = Cluster(nodes=nodes, gateways=1)
    cluster.wait_works()
    return cluster


def shown(cluster, columns, table="power"):
    return cluster.query("select %s from skaidb.tables where name = %%s" % columns,
                         (table,))[0]


def move(cluster, options, during):
    def accepted():
        with contextlib.suppress(errors.ObjectInUse):
            return cluster.query("alter table power " + options)

    def moved():
        during()
        return not shown(cluster, "transition")[0]

    wait_for(accepted, 60, "the move begins")
    wait_for(moved, 60, "the move ends")


@claim
def results_are_equal_on_1_3_and_5_nodes_and_after_packing():
    seen = []
    for nodes in 1, 3, 5:
        with started(nodes) as cluster:
            load(cluster)
            seen += [answers(cluster, "plain"), answers(cluster)]
            cluster.query("vacuum power")
            seen.append(answers(cluster))
    for got in seen[1:]:
        equal(got, seen[0])


@claim
def placement_options_hold_and_results_stay_during_moves():
    with started(3) as cluster:
        load(cluster, ", nodes = ['skai2']")
        equal(shown(cluster, "nodes, copies"), ("skai2", 1))
        expected = answers(cluster, "plain")

        def compare():
            cluster.query("insert into power select * from plain where meter = 1")
            equal(answers(cluster), expected)

        move(cluster, "set (nodes = ['skai1', 'skai3'], ooo = 5m)", compare)
        equal(shown(cluster, "nodes, copies"), ("skai1, skai3", 2))
        move(cluster, "set (replication = 3)", compare)
        equal(shown(cluster, "nodes, copies, kind"), (None, 3, "time-series table"))
        cluster.nodes[0].kill()
        cluster.wait_works()
        equal(answers(cluster), expected)


@claim
def both_atomic_forms_refuse_samples_and_commit_the_rest():
    with started(0) as cluster, contextlib.closing(cluster.connect()) as c:
        cur = c.cursor()
        cur.execute("create timeseries table power (series key (site))")
        cur.execute("create table log (site text, n int, primary key (site, n)) "
                    "with (distribute_by = site)")
        writes = [
            lambda: cur.execute("insert into power (site, ts, v) values ('a', 1, 1)"),
            lambda: cur.copy_expert("copy power from stdin", io.StringIO("a\t1\n"))]
        for n, begin in enumerate(["atomic", "atomic partition (site = 'a')"]):
            cur.execute("begin " + begin)
            cur.execute("insert into log values ('a', %s)", (n,))
            for write in writes:
                with contextlib.suppress(errors.ActiveSqlTransaction):
                    write()
                    check(False, "begin", begin, "took a sample")
            cur.execute("insert into log values ('a', %s)", (n + 10,))
            cur.execute("commit")
        equal(cluster.query("select n from log order by n"), [(0,), (1,), (10,), (11,)])
        equal(cluster.query("table power"), [])
        equal(len(cluster.query("describe power")), 2)
        for end, count in ("rollback", 0), ("commit", 1):
            cur.execute("begin")
            writes[0]()
            cur.execute(end)
            equal(cluster.query("select count(*) from power"), [(count,)])


@claim
def a_new_column_gets_one_type():
    with started(0) as cluster, contextlib.closing(cluster.connect()) as c:
        cur = c.cursor()
        cur.execute("create timeseries table power (series key (site))")
        cur.execute("begin; insert into power (site, ts, v) values ('a', 1, 1.5)")
        cluster.query("insert into power (site, ts, v) values ('b', 1, 'text')")
        with contextlib.suppress(errors.SerializationFailure):
            cur.execute("commit")
            check(False, "a number was committed into a text column")
        equal(cluster.query("select site, v from power"), [("b", "text")])


@claim
def a_shorter_retention_removes_old_samples():
    with started(0) as cluster:
        cluster.query("create timeseries table power (series key (site), retention 9d)")
        cluster.query("insert into power (site, ts, age) select 'a', now() - g * 1h "
                      "- 30m, g from generate_series(0, 299) g")
        oldest = "select count(*), first(age) from power"
        equal(cluster.query(oldest), [(216, 215)])
        cluster.query("alter table power set (retention = 2d)")
        equal(cluster.query(oldest), [(48, 47)])
        cluster.query("vacuum power")
        cluster.query("alter table power reset (retention)")
        check(cluster.query(oldest)[0][0] <= 72, "whole old chunks remain")


@claim
def samples_expire_while_nothing_is_written():
    with started(0) as cluster, contextlib.closing(cluster.connect()) as reader:
        cluster.query("create timeseries table power (series key (site), retention 9d)")
        # The second sample keeps the chunk from being deleted.
        cluster.query("insert into power (site, ts) "
                      "values ('a', now() - 9d + 1s), ('a', now() - 9d + 1m)")
        count, cur = "select count(*), clock_timestamp() from power", reader.cursor()
        cur.execute("begin isolation level repeatable read; " + count)
        before, then = cur.fetchone()
        left = cluster.query(count + " as of system time %s", (then,))[0][0]
        wait_for(lambda: cluster.query("select now() > %s + 1100ms", (then,))[0][0],
                 30, "the first sample is too old")
        for first in "", "begin isolation level repeatable read; ":
            equal(cluster.query(first + count)[0][0], 1)
        cur.execute(count)
        equal(cur.fetchone()[0], before, "in the older snapshot")
        equal(cluster.query(count + " as of system time %s", (then,))[0][0], left)


@claim
def a_statement_warns_once_of_samples_beyond_the_retention():
    with started(0) as cluster:
        c = cluster.connect()
        cur = c.cursor()
        cur.execute("create timeseries table power (series key (site), retention 9d)")
        cur.execute("insert into power (site, ts) values ('a', now())")
        equal(c.notices, [])
        cur.execute("insert into power (site, ts) "
                    "select 'a', now() - 10d - g * 1s from generate_series(1, 5000) g")
        equal([n.splitlines()[0] for n in c.notices],
              ["WARNING:  discarding samples that are older than the retention of "
               'table "power"'])
        equal(cluster.query("select count(*) from power"), [(1,)])


def client(name, port, *more):
    subprocess.run([PG_BIN + name, "-h", "127.0.0.1", "-p", str(port), "-U", "postgres",
                    *more], check=True, stdout=subprocess.DEVNULL)


@claim
def dumps_backups_and_snapshots_keep_the_samples():
    definitions = ("select relname, reloptions, conname from pg_class c join "
                   "pg_constraint on conrelid = c.oid where relname in "
                   "('power', 'free') order by 1")
    with started(1) as cluster, tempfile.TemporaryDirectory() as folder:
        load(cluster, ", retention = 200y")
        cluster.query("alter table power rename constraint power_pkey to power_key")
        cluster.query('create timeseries table free (series key ("a b", unused))')
        cluster.query('alter table free rename ts to "at, local"')
        expected, defined = answers(cluster), cluster.query(definitions)
        dump, backup = os.path.join(folder, "dump"), os.path.join(folder, "backup")
        client("pg_dump", cluster.port, "-f", dump, "postgres")
        (_, taken, _, _), = cluster.query("backup to %s", (backup,))
        cluster.query("insert into power select site, meter, ts, 0 from plain")
        cluster.query("vacuum power")
        equal(cluster.query(QUERIES[0].format(t="power") + " as of system time %s",
                            (taken,)), expected[0])
        with Restored(backup) as server:
            equal((answers(server), server.query(definitions)), (expected, defined))
        cluster.query("drop table power, plain, free, works")
        client("psql", cluster.port, "-X", "-v", "ON_ERROR_STOP=1", "-f", dump)
        equal((answers(cluster), cluster.query(definitions)), (expected, defined))
        equal(shown(cluster, "kind", "free"), ("open time-series table",))


@claim
def a_parameter_without_a_type_is_not_rounded():
    with Cluster(1, 1) as cluster:
        cluster.query("create timeseries table t (series key (id));"
                      "insert into t (id, ts, v) values (1, 0, 1)")
        c = pgwire.Conn("127.0.0.1", cluster.port)

        def insert(text, value="$1"):
            c.send(pgwire.parse(f"insert into t (id, ts, v) values (1, 1, {value})"),
                   pgwire.bind([text]), pgwire.execute(), pgwire.SYNC)
            return [(kind, pgwire.fields(body)["C"])
                    for kind, body in c.until_ready() if kind in "EN"]

        equal(insert(str(2 ** 53 + 1)), [("E", "22000")])
        equal(insert(str(2 ** 53 + 1), "$1::float8"), [])
        equal(insert(str(2 ** 62)), [])
        c.query("set skaidb.compatibility_level = 11")
        equal(insert(str(2 ** 53 + 1)), [("N", "22000")])


@claim
def time_series_tables_need_the_feature_level():
    with Cluster(1, 1, level=2) as cluster:
        refusal = cluster.refusal("create timeseries table t (series key (site))")
        equal(refusal and refusal.pgcode, "55000")


main()
