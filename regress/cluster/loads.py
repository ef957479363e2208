#!/usr/bin/python3
"""A load sends its rows while it reads them, readers pass it, and it is atomic
whatever happens to it."""
import threading
import urllib.request

import psycopg2

from lib import Cluster, free_ports, long_claim, main
from claims import check, claim, equal, wait_for
from copy_input import Input

OLD = 100
BATCH = 400  # rows of one CopyData message
PAD = "x" * 2000
BATCHES = 14  # about three slices
LEVELS = ("read committed", "repeatable read", "serializable")
# Each gives the number of the load's rows, times a constant.
READS = {
    "select count(*) - {old} from {t}": 1,
    "select count(id) from {t} where id >= 1000": 1,
    "select count(length(pad)) from {t} where kind = 3": 0.1,
    "select count(*) from {t} where kind = 3 or owner between -9 and -1": 0.1,
    "select count(*) from (select from {t} where kind >= 0"
    " order by kind desc limit 100000) x": 1,
    "select count(pad) from {t} where kind = 3 and owner > 500": 0.1,
    "select count(*) from {t} where words @> array[7]": 0.1,
}

cluster = http_port = None


def before():
    global cluster, http_port
    if cluster:
        cluster.revive()
        return
    http_port = free_ports()
    cluster = Cluster(groups=4, options=("--http-port", str(http_port)))
    for gateway in cluster.gateways:
        gateway.terminate()
        gateway.start("--insert-batch=1MB")
    cluster.wait_works()


def metric(name):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    total = 0
    for i, node in enumerate(cluster.nodes):
        if not node.alive():
            continue
        url = "http://127.0.0.1:%d/metrics" % (http_port + 2 + i)
        with opener.open(url, timeout=10) as page:
            total += sum(int(float(x.split()[1]))
                         for x in page.read().decode().splitlines()
                         if x.startswith("skaidb_node_%s " % name))
    return total


def has_metrics():
    try:
        return metric("prepared_total") >= 0
    except OSError:
        return False


def create(table, sharding="range"):
    cluster.query(
        f"create table {table} (id int primary key, kind int, owner int,"
        f" words int[], pad text) with (sharding = '{sharding}');"
        f"create index on {table} (kind); create index on {table} (owner);"
        f"create index on {table} using gin (words);"
        f"insert into {table} select g, -1, g from generate_series(1, {OLD}) g")


def lines(ids):
    return "".join(f"{i}\t{i % 10}\t{i}\t{{{i % 10}}}\t{PAD}\n" for i in ids)


def batches(n=BATCHES):
    for first in range(1000, 1000 + n * BATCH, BATCH):
        yield lines(range(first, first + BATCH))


def copy(table, pieces, cur=None, options=""):
    """Returns the SQLSTATE, or None."""
    cur = cur or cluster.connect().cursor()
    data = Input(pieces)
    try:
        cur.copy_expert(f"copy {table} from stdin {options}", data)
    except psycopg2.Error as e:
        if data.failure:
            raise data.failure
        return e.pgcode or "lost"
    return None


def until_prepared():
    """The whole load, which does not end before nodes have a part of it."""
    before = metric("prepared_total")
    yield from batches()
    wait_for(lambda: metric("prepared_total") > before, 60, "a prepared part")


def loaded(table, level):
    """The number of the load's rows, by each read of one transaction."""
    cur = cluster.connect(1).cursor()
    cur.execute(f"set enable_seqscan = off; begin isolation level {level}")
    seen = []
    for sql, share in READS.items():
        cur.execute(sql.format(t=table, old=OLD))
        seen.append(round(cur.fetchone()[0] / share))
    cur.connection.close()
    return seen


def expect(table, rows):
    equal(loaded(table, "read committed"), [rows] * len(READS))


def nothing_is_left(seconds=30):
    wait_for(lambda: not cluster.query(
        "select from __txnlog__ where state = 'prepared'", gateway=1),
        seconds, "the parts to go")


def watch(table, level, results, done):
    while not done.is_set():
        results.append((level, loaded(table, level)))


@claim
def readers_pass_a_load_and_see_all_of_it_or_nothing():
    for sharding in ("range", "hash"):
        table, results, done = "by_" + sharding, [], threading.Event()
        watchers = [threading.Thread(target=watch, args=(table, x, results, done))
                    for x in LEVELS]
        create(table, sharding)

        def pieces():
            yield from until_prepared()
            waits = metric("transaction_waits_total")
            for level in LEVELS:
                equal(loaded(table, level), [0] * len(READS))
            equal(metric("transaction_waits_total"), waits)
            for t in watchers:
                t.start()

        try:
            equal(copy(table, pieces()), None)
            expect(table, BATCHES * BATCH)
        finally:
            done.set()
        for t in watchers:
            t.join()
        check(len(results) >= len(LEVELS), "a reader has failed")
        for level, seen in results:
            check(set(seen) <= {0, BATCHES * BATCH} and seen == sorted(seen), seen)
            check(level == "read committed" or len(set(seen)) == 1, level, seen)


@claim
def indexes_on_large_values_have_all_rows_of_a_commit():
    cur = cluster.connect().cursor()
    cur.execute("set enable_seqscan = off; create table large as select"
                " string_agg(md5(g::text), '') b from generate_series(1, 3000) g")
    for i, (index, condition) in enumerate((
            ("(length(body))", "length(body) > 10"),
            ("using gin ((array[length(body) / 10000]))",
             "array[length(body) / 10000] @> array[9]"))):
        cur.execute(f"create table wide_{i} (id int primary key, body text);"
                    f"create index on wide_{i} {index}")
        cur.execute(f"insert into wide_{i} select g, g || b"
                    " from large, generate_series(1, 200) g")
        cur.execute(f"select count(*) from wide_{i} where {condition}")
        equal(cur.fetchall(), [(200,)])


@claim
def a_load_and_its_readers_outlive_the_coordinator():
    create("failover")
    coordinator = cluster.leader("select from failover where id = 1")

    def pieces():
        yield from until_prepared()
        coordinator.kill()
        expect("failover", 0)

    equal(copy("failover", pieces()), None)
    expect("failover", BATCHES * BATCH)
    coordinator.start()
    wait_for(has_metrics, 60, "the node's start")


@claim
def a_load_that_fails_leaves_nothing():
    create("failing")
    c = cluster.connect()

    def then(last):
        yield from until_prepared()
        yield last() or ""

    for last, sqlstate in ((lambda: "x\n", "22P02"),
                           (lambda: lines([1000]), "23505"),
                           (lambda: lines([OLD]), "23505"),
                           (c.cancel, "57014")):
        equal(copy("failing", then(last), c.cursor()), sqlstate)
        nothing_is_left()
    expect("failing", 0)


@claim
def a_block_can_change_and_take_back_what_it_has_sent():
    create("block")
    cur = cluster.connect().cursor()
    cur.execute("begin; savepoint s")
    equal(copy("block", until_prepared(), cur), None)
    cur.execute("rollback to s; commit")
    expect("block", 0)
    cur.execute("begin")
    equal(copy("block", until_prepared(), cur), None)
    cur.execute("delete from block where id in (1000, 1001, 1002, 1003, 1004,"
                " 1005, 1006, 1007, 1008, 1009); commit")
    expect("block", BATCHES * BATCH - 10)


@claim
def the_view_shows_the_progress_of_a_copy():
    create("shown")
    good = lines(range(1000, 1010))
    text = good + "bad\t1\t1\t{}\t\n"
    shown = ("select relid::regclass::text, command, type, bytes_processed,"
             " tuples_processed, tuples_excluded from pg_stat_progress_copy")

    def pieces():
        # The client sends whole blocks of 8 kB.
        yield text
        yield "9\t9\t9\t{}\t" + "x" * 30000
        wait_for(lambda: [row[:3] + (row[3] >= len(text),) + row[4:]
                          for row in cluster.query(shown, gateway=1)] ==
                 [("shown", "COPY FROM", "PIPE", True, 9, 1)], 30, "the progress")

    equal(copy("shown", pieces(), options="(on_error ignore) where kind < 9"), None)
    equal(cluster.query(shown, gateway=1), [])


@long_claim
def the_parts_of_a_dead_gateway_go():
    create("orphaned")

    def pieces():
        yield from until_prepared()
        cluster.gateways[0].kill()
        expect("orphaned", 0)

    check(copy("orphaned", pieces()), "the COPY has succeeded")
    nothing_is_left(90)
    expect("orphaned", 0)


main(before)
