#!/usr/bin/python3
"""What version 18 tells a client, and lookups whose cost must not grow."""
import re
from contextlib import closing
from urllib.request import ProxyHandler, build_opener

import psycopg2

from lib import Cluster, free_ports, main
from claims import check, claim, equal

HTTP = build_opener(ProxyHandler({}))
PERIODS = 5000
cluster = http_port = None


def before():
    global cluster, http_port
    if cluster is None:
        http_port = free_ports()
        cluster = Cluster(1, gateways=1, options=("--http-port", str(http_port)))
        cluster.wait_works()
        cluster.query("create database new")
        cluster.query("alter database new set skaidb.postgres_version = 18")


def session(dbname="new"):
    c = psycopg2.connect(host="127.0.0.1", port=cluster.port, user="postgres",
                         dbname=dbname)
    c.autocommit = True
    return closing(c)


@claim
def only_version_18_reports_the_search_path():
    for dbname, first, then in (("new", '"$user", public', "a, b"),
                                ("postgres", None, None)):
        with session(dbname) as c:
            equal(c.get_parameter_status("search_path"), first)
            c.cursor().execute("set search_path = a, b")
            equal(c.get_parameter_status("search_path"), then)
            c.cursor().execute("begin; set local search_path = c; commit")
            equal(c.get_parameter_status("search_path"), then)


def scanned():
    with HTTP.open(f"http://127.0.0.1:{http_port + 1}/metrics", timeout=30) as page:
        return int(re.search(r"\nskaidb_node_rows_scanned_total (\d+)",
                             page.read().decode())[1])


@claim
def a_child_reads_few_of_its_parents_periods():
    with session() as c:
        cur = c.cursor()
        cur.execute("create extension btree_gist")
        cur.execute("create table price (id int, valid int4range, primary key"
                    " (id, valid without overlaps)) with (autovacuum_enabled = off)")
        cur.execute("create table sale (id int, during int4range,"
                    " foreign key (id, period during) references price)")
        cur.execute("insert into price select 1, int4range(g * 10, g * 10 + 10)"
                    " from generate_series(1, %s) g", (PERIODS,))
        costs = []
        for _ in range(5):  # the counter includes background work
            start = scanned()
            cur.execute("insert into sale values (1, '[25005,25025)')")
            costs.append(scanned() - start)
        check(0 < min(costs) < PERIODS / 20, costs)


@claim
def a_search_by_a_constraints_name_reads_no_other_tables():
    with session() as c:
        cur = c.cursor()
        cur.execute("create table item (a int not null, b int constraint own not null)")

        def rows_read(sql):
            cur.execute("explain (analyze, costs off, timing off) " + sql)
            counts = re.findall(r"(?:rows=|Removed by Filter: )(\d+)",
                                str(cur.fetchall()))
            return sum(map(int, counts))

        searches = [f"select from {source} = '{name}'"
                    for name in ("item_a_not_null", "own")
                    for source in ("pg_constraint where conname",
                                   "information_schema.table_constraints"
                                   " where constraint_name")]
        few = [rows_read(sql) for sql in searches]
        for i in range(20):
            cur.execute(f"create table other{i} (a int not null)")
        check(all(few), few)
        equal([rows_read(sql) for sql in searches], few)


main(before)
