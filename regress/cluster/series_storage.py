#!/usr/bin/python3
"""The storage of time-series tables: answers equal those of an ordinary table
with the same samples, before and after compaction, and chunks save space."""
import io
import os
import random
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import check, claim, equal, wait_for

cluster = cur = None
START = "timestamptz '2024-01-01 00:00+00'"
COLUMNS = "site text, n int, ts timestamptz, v float8, c bigint, " \
          "f real, x numeric, note text, d float8"


def before():
    global cluster, cur
    if cluster is None:
        os.environ.setdefault("SKAIDB_STORAGE_SWEEP_INTERVAL", "200ms")
        cluster = Cluster(nodes=3, gateways=1, groups=4)
        cluster.wait_works()
    cur = cluster.connect().cursor()


def rows(sql):
    cur.execute(sql)
    return cur.fetchall()


def size(table):
    cur.execute("analyze " + table)
    return rows("select pg_total_relation_size('%s')" % table)[0][0]


def at(minute):
    return "(%s + interval '%d min')" % (START, minute)


def random_samples(rng, span):
    """A query for samples with distinct keys. Floats are exact in sums."""
    first, k = rng.randrange(-60, 600), rng.randrange(1, 1000)
    last = first + (span or rng.choice([0, 0, 3, 40, 500]))
    return ("select 's' || s % 3, s / 3, {start} + t * interval '1 min', "
            "nullif((t + {k}) % 50, 7) * 0.25, t * {k}, t % 8 / 2.0, "
            "round(t / 7.0, 2), case when t % 5 = 0 then 'n{k}' end, "
            "t * {k} % 101 / 4.0 "
            "from generate_series({s}, {s} + {more}) s, "
            "generate_series({first}, {last}, {step}) t").format(
                start=START, k=k, s=rng.randrange(4), more=rng.randrange(3),
                first=first, last=last, step=rng.choice([1, 1, 2, 7]))


def insert(rng, span=None):
    samples = random_samples(rng, span)
    if rng.random() < 0.15:
        for table in "m", "plain":
            cur.execute("insert into %s %s on conflict do nothing"
                        % (table, samples))
        return
    cur.execute("insert into m " + samples)
    cur.execute("insert into plain " + samples +
                " on conflict (site, n, ts) do update set v = excluded.v, "
                "c = excluded.c, f = excluded.f, x = excluded.x, "
                "note = excluded.note, d = excluded.d")


def random_query(rng):
    a, b = sorted(rng.choice([rng.randrange(-80, 900), 120 * rng.randrange(6)])
                  for _ in "ab")
    series = ["true", "site = 's1' and n = 0", "site = 's0'", "n = 1",
              "site in ('s0', 's2') and n in (0, 1)", "site > 's0'",
              "(site, n, ts) > ('s1', 0, %s)" % at(a)]
    times = ["true", "ts >= " + at(a), "ts < " + at(b), "ts = " + at(a),
             "ts > %s and ts <= %s" % (at(a), at(b)),
             "ts in (%s, %s, %s)" % (at(a), at(a + 2), at(b)),
             "(ts < %s or ts > %s)" % (at(a), at(b)),
             "ts > %s and ts < %s" % (at(b), at(a))]
    others = ["true", "true", "true", "v > 6", "note is null", "x < 20"]
    source = "from {} where " + " and ".join(
        rng.choice(x) for x in (series, times, others))
    bucket = "time_bucket('%d min', ts)" % rng.choice([1, 7, 60, 1440])
    sums = rng.choice([
        "count(*), count(v), sum(v), min(c), max(f), sum(x), max(note)",
        "count(*), count(d), sum(d), avg(d), min(d), max(d), sum(c), max(ts)"])
    return rng.choice([
        "select * %s order by site, n, ts" % source,
        "select * %s order by site desc, n desc, ts desc limit 150" % source,
        "select ts, v %s order by v, ts limit 9" % source,
        "select count(*) " + source,
        "select %s %s" % (sums, source),
        "select %s, %s %s group by 1 order by 1" % (bucket, sums, source),
        "select site, %s, avg(c) %s group by 1, 2 order by 1, 2"
        % (bucket, source),
        "select v, count(*) %s group by 1 order by 1" % source,
        "select count(*), sum(p.c) from plain p join (select * %s) q "
        "using (site, n, ts)" % source])


def compare(rng, n):
    for _ in range(n):
        sql = random_query(rng)
        check(rows(sql.format("m")) == rows(sql.format("plain")), sql)


@claim
def answers_equal_those_of_an_ordinary_table():
    rng = random.Random(int(os.environ.get("SKAIDB_SEED", "1")))
    cur.execute("create table m (%s) with (series_key = 'site, n', "
                "chunk_interval = '2 hours')" % COLUMNS)
    cur.execute("create table plain (%s, primary key (site, n, ts))" % COLUMNS)
    for step in range(int(os.environ.get("SKAIDB_STEPS", "24"))):
        if step % 4 == 3:
            cur.execute("begin")
            insert(rng)
            insert(rng, rng.choice([None, 600]))
            cur.execute("savepoint s")
            insert(rng)
            compare(rng, 8)
            cur.execute("rollback to s; commit")
        insert(rng)
        if step % 5 == 4:
            cur.execute("vacuum m")
        compare(rng, 10)


@claim
def single_samples_are_compacted_in_the_background():
    cur.execute("create table one (s int, ts timestamptz, v float8) "
                "with (series_key = 's')")
    for i in range(200):
        cur.execute("insert into one values (1, %s, %d)" % (at(i), i))
    wait_for(lambda: size("one") < 1000, 60, "one chunk")
    equal(rows("select count(*), sum(v) from one"), [(200, 19900)])


@claim
def expired_samples_are_hidden_and_then_deleted():
    cur.execute("create table old (s int, ts timestamptz, v float8) "
                "with (series_key = 's', chunk_interval = '1 hour')")
    cur.execute("insert into old select 1, now() - i * interval '1 min' "
                "- interval '30 s', random() from generate_series(0, 5999) i")
    whole = size("old")
    cur.execute("alter table old set (retention = '10 hours')")
    cur.execute("insert into old values (2, now() - interval '11 hours', 0)")
    check(rows("select count(*) from old")[0][0] in (599, 600))
    wait_for(lambda: size("old") < whole / 8, 60, "expired chunks deleted")


@claim
def the_last_duplicate_of_a_long_copy_wins():
    cur.execute("create table big (s int, ts timestamptz, v int, pad text) "
                "with (series_key = 's')")
    lines = "".join("%d\t2024-01-01 00:00:%02d\t%d\t%s\n"
                    % (i % 400, i // 400 % 60, i, "x" * 500)
                    for i in range(72000))
    cur.copy_expert("copy big from stdin", io.StringIO(lines))
    for _ in "before", "after":
        equal(rows("select count(*), min(v) from big"), [(24000, 48000)])
        cur.execute("vacuum big")
    check(size("big") < 1000000, size("big"))


@claim
def vacuum_finishes_a_window_that_another_compaction_is_changing():
    def vacuum(_):
        own = single.connect().cursor()
        own.execute("vacuum two")
        own.execute("select rows from skaidb.tables where name = 'two'")
        return own.fetchall()

    with Cluster(0, 1, groups=1) as single, ThreadPoolExecutor(2) as pool:
        single.query("create table two (s int, ts timestamptz, v int, pad text) "
                     "with (series_key = 's')")
        for v in 0, 1:
            single.query("insert into two select 1, date_trunc('day', now()) + "
                         "interval '2 days' + i * interval '10 ms', %d, "
                         "repeat('x', 1000) from generate_series(0, 11999) i" % v)
        equal(list(pool.map(vacuum, range(2))), [[(12000,)]] * 2)


@claim
def vacuum_removes_the_duplicates_of_two_long_loads():
    cur.execute("create table two (s int, ts timestamptz, v int, pad text) "
                "with (series_key = 's')")
    for first in 0, 70:
        cur.execute("insert into two select 1, %s + i * interval '1 s', %d, "
                    "repeat('x', 1000) from generate_series(%d, 7999) i"
                    % (START, first, first))
    cur.execute("vacuum two")
    equal(rows("select count(*), sum(v) from two"), [(8000, 7930 * 70)])
    equal(rows("select rows from skaidb.tables where name = 'two'"), [(8000,)])


@claim
def a_copy_in_a_block_writes_chunks_that_the_block_reads():
    cur.execute("create table blk (s int, ts timestamptz, v int) "
                "with (series_key = 's')")
    cur.execute("begin")
    lines = "".join("1\t2024-01-01 00:%02d:%02d\t1\n" % divmod(i, 60)
                    for i in range(3600))
    cur.copy_expert("copy blk from stdin", io.StringIO(lines))
    cur.execute("insert into blk values (1, %s, 5); savepoint s" % at(0))
    cur.execute("insert into blk values (1, %s, 9); rollback to s" % at(0))
    cur.execute("insert into blk values (1, %s, 9), (1, %s, 2) "
                "on conflict do nothing" % (at(1), at(60)))
    for end in "commit", "select":
        equal(rows("select count(*), sum(v) from blk"), [(3601, 3606)])
        equal(rows("select v from blk where s = 1 and ts = " + at(0)), [(5,)])
        cur.execute(end)
    check(size("blk") < 1000, size("blk"))


@claim
def an_uncommitted_retention_deletes_nothing():
    cur.execute("create table keep (s int, ts timestamptz) "
                "with (series_key = 's')")
    cur.execute("insert into keep values (1, %s)" % START)
    cur.execute("begin; alter table keep set (retention = '1 hour')")
    cluster.query("vacuum")  # With a table name it would wait for the lock.
    cur.execute("rollback")
    equal(rows("select count(*) from keep"), [(1,)])


@claim
def a_failed_copy_leaves_no_sample():
    cur.execute("create table none (s int, ts timestamptz, pad text) "
                "with (series_key = 's')")
    lines = "".join("%d\t2024-01-01\t%s\n" % (i, "x" * 2000)
                    for i in range(12000))
    try:
        cur.copy_expert("copy none from stdin", io.StringIO(lines + "x\n"))
        check(False, "a bad line was accepted")
    except cur.connection.DataError:
        equal(rows("select count(*) from none"), [(0,)])


@claim
def chunks_follow_added_and_dropped_columns():
    cur.execute("create table a (s numeric, ts timestamp, v int, w int) "
                "with (series_key = 's')")
    load = ("insert into a select 1.50, timestamp '2024-01-01' + i * interval "
            "'1 s', %s from generate_series(%d, %d) i")
    cur.execute(load % ("i, i", 1, 100))
    cur.execute("alter table a drop v, add d int default 7")
    cur.execute(load % ("i, nullif(i % 2, 0)", 91, 110))
    cur.execute("insert into a values (1.50, 'infinity', 0, 0), "
                "(1.50, '-infinity', 0, 0)")
    for _ in "before", "after":
        equal(rows("select s::text, count(*), count(d), sum(d), sum(w) "
                   "from a group by s"), [("1.50", 112, 102, 640, 6105)])
        equal(rows("select ts::text from a where s = 1.5 "
                   "order by a.ts desc limit 1"), [("infinity",)])
        cur.execute("vacuum a")


@claim
def aggregates_over_chunks_handle_special_floats():
    cur.execute("create table f (s int, ts timestamptz, v float8) "
                "with (series_key = 's')")
    for s, odd in enumerate(["NaN", "Infinity", "-Infinity"]):
        cur.execute("insert into f select %d, %s + i * interval '1 s', case "
                    "when i = 9 then float8 '%s' else i end "
                    "from generate_series(1, 20) i" % (s, START, odd))
    equal(rows("select concat_ws(' ', min(v), max(v), sum(v), avg(v)) from f "
               "group by s order by s"),
          [("1 NaN NaN NaN",), ("1 Infinity Infinity Infinity",),
           ("-Infinity 20 -Infinity -Infinity",)])
    cur.execute("insert into f select 3, %s + i * interval '1 s', 1e308 "
                "from generate_series(1, 20) i" % START)
    try:
        rows("select sum(v) from f where s = 3")
        check(False, "no overflow")
    except cur.connection.DataError as e:
        equal(e.pgcode, "22003")


@claim
def a_snapshot_outlasts_compaction():
    cur.execute("create table snap (s int, ts timestamptz, v int) "
                "with (series_key = 's')")
    load = ("insert into snap select 1, %s + i * interval '1 s', %d "
            "from generate_series(1, 50) i")
    cur.execute(load % (START, 1))
    cur.execute("begin isolation level repeatable read")
    equal(rows("select sum(v) from snap"), [(50,)])
    cluster.query(load % (START, 2))
    cluster.query("vacuum snap")
    equal(rows("select sum(v) from snap"), [(50,)])
    cur.execute("commit")
    equal(rows("select sum(v) from snap"), [(100,)])


@claim
def a_serializable_block_validates_samples_in_chunks():
    cur.execute("create table ser (s int, ts timestamptz, v int) "
                "with (series_key = 's')")
    load = ("insert into ser select 1, %s + i * interval '1 min', %d "
            "from generate_series(0, %d) i")
    cur.execute(load % (START, 1, 20))
    for minute, last, fails in (5, None, False), (6, 20, True), (25, 30, True):
        cur.execute("begin isolation level serializable")
        rows("select v from ser where s = 1 and ts = " + at(minute))
        cur.execute("insert into ser values (2, %s, 2)" % at(minute))
        if last:
            cluster.query(load % (START, minute, last))
        try:
            cur.execute("commit")
            check(not fails, "a changed sample was not noticed")
        except cur.connection.OperationalError as e:
            check(fails and e.pgcode == "40001", e)


main(before)
