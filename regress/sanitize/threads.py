#!/usr/bin/python3
"""Gateways and nodes with many threads have no data race under ThreadSanitizer."""
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import psycopg2

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "cluster"))
from lib import TOP, Cluster, main  # noqa: E402
from claims import claim, equal  # noqa: E402

ROWS = 30_000
ROUNDS = 30
SCHEMA = f"""
create table item (id int primary key, kind int, stock int, tags int[], body text);
create index on item (kind);
create table sale (id serial primary key, item int references item, code text unique);
create table event (id int primary key, body text);
insert into item select g, g % 1000, 100, array[g % 50], md5(g::text)
    from generate_series(1, {ROWS}) g;
insert into event select g, 'x' from generate_series(1, {ROWS}) g"""
# Each client repeats one of these, with a new number n each time.
CLIENTS = [
    *["select * from item where id = {n}"] * 12,
    "select count(*) from item where kind = {n} % 1000",
    "select sum(stock) from item where body like '%a%'",
    "select count(*) from event",
    "delete from event where ctid in (select ctid from event order by id limit 900)",
    "insert into event values (-{n}, repeat('large', 30000))",
    "update item set stock = stock + 0 where kind = {n} % 1000",
    *["with s as (insert into sale (item, code) values ({n}, 'c{n}') returning item) "
      "update item set stock = stock - 1 where id in (table s)"] * 4,
    "drop index if exists by_tags; create index by_tags on item using gin (tags)",
    "analyze item",
    # Any thread builds the next catalog, and the others derive snapshots from it.
    *["create schema s{n}; create table s{n}.t (id serial primary key, u int unique);"
      "insert into s{n}.t (u) values (1); alter table s{n}.t add v text"] * 2,
    "create view v{n} as select id from item; select count(*) from v{n} where id < 9;"
    "drop view v{n}",
    "create temp table x{n} (id int primary key); insert into x{n} values (1)",
    "select count(*) from information_schema.columns where table_name = 't'",
]


def client(cluster, number):
    cur = cluster.connect().cursor()
    sql = CLIENTS[number]
    for i in range(2 if sql.startswith(("drop", "analyze")) else ROUNDS):
        try:
            cur.execute(sql.format(n=1 + number * ROUNDS + i))
        except psycopg2.extensions.TransactionRollbackError:
            continue


@claim
def mixed_work_has_no_data_race():
    with Cluster(nodes=3, gateways=1, groups=4) as cluster:
        cluster.wait_works()
        cluster.query(SCHEMA)
        # After a restart, the threads of a node share pages that come from disk.
        cluster.nodes[0].terminate()
        cluster.nodes[0].start()
        cluster.wait_works()
        with ThreadPoolExecutor(len(CLIENTS)) as pool:
            list(pool.map(lambda n: client(cluster, n), range(len(CLIENTS))))
        equal(cluster.query("select sum(stock) + (select count(*) from sale) "
                            "from item"), [(100 * ROWS,)])
        cluster.stop()
        cluster.quiet_logs()


subprocess.run([os.path.join(TOP, "contrib", "build"), "tsan"], check=True,
               stdout=subprocess.DEVNULL)
os.environ.update(
    SKAIDB_VARIANT="tsan", SKAIDB_STORAGE_THREADS="8", SKAIDB_THREADS="3",
    SKAIDB_STORAGE_NETWORK_THREADS="8",
    LD_PRELOAD="libsnappy.so.1",
    TSAN_OPTIONS="suppressions=" + os.path.join(HERE, "threads.supp"))
main()
