#!/usr/bin/python3
"""The scan cache on a real engine, whose threads read and write side by side."""
import os
import random
from concurrent.futures import ThreadPoolExecutor
from unittest import mock
from urllib.request import ProxyHandler, build_opener

from lib import Cluster, free_ports, main
from claims import check, claim, equal

ROWS = 40000
TOTAL = "select count(*), sum(v) from t where note like 'row%'"


def metric(port, name):
    url = "http://127.0.0.1:%d/metrics" % port
    with build_opener(ProxyHandler({})).open(url, timeout=10) as answer:
        return sum(float(x.split()[1]) for x in answer.read().decode().splitlines()
                   if x.startswith("skaidb_node_scan_cache_%s " % name))


def load(cluster):
    cluster.query("create table t (id int primary key, v int, note text)")
    cluster.query("insert into t select g, 0, 'row ' || g "
                  f"from generate_series(1, {ROWS}) g")


def transfer(cluster, seed):
    """Moves amounts between rows that no other client changes."""
    draw, cur, moved = random.Random(seed), cluster.connect().cursor(), 0
    for _ in range(150):
        low = 1 + draw.randrange(ROWS // 6) * 3 + seed
        high = low + ROWS // 6 * 3
        cur.execute(f"""update t set v = v + case id when {low} then 1 else -1 end
            where id in ({low}, {high})""")
        moved += 1
        cur.execute(f"select sum(v) from t where v > 0 and (id - 1) % 3 = {seed}")
        equal(cur.fetchall(), [(moved,)])
        cur.execute(TOTAL)
        equal(cur.fetchall(), [(ROWS, 0)])


@claim
def cached_scans_see_every_commit_and_no_half_of_one():
    http = free_ports()
    with Cluster(1, 1, options=("--http-port", str(http))) as cluster:
        load(cluster)
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(lambda seed: transfer(cluster, seed), range(3)))
        check(metric(http + 1, "rows_total") > 100 * ROWS)


@claim
def a_table_that_does_not_fit_stays_cached_in_part():
    http = free_ports()
    small = {"SKAIDB_STORAGE_CACHE": "100MB", "SKAIDB_STORAGE_SCAN_CACHE_PERCENT": "2"}
    with mock.patch.dict(os.environ, small), \
            Cluster(1, 1, options=("--http-port", str(http))) as cluster:
        load(cluster)
        for _ in range(4):
            before = metric(http + 1, "rows_total")
            equal(cluster.query(TOTAL), [(ROWS, 0)])
        cached = metric(http + 1, "rows_total") - before
        check(ROWS / 8 < cached < ROWS, cached)
        check(metric(http + 1, "bytes") < 2.1 * 2 ** 20)


main()
