#!/usr/bin/python3
"""Search indexes give the same rows and scores wherever and however a query
runs, and survive dumps and backups."""
import math
import os
import random
import subprocess
import tempfile

from lib import Cluster, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

import psycopg2

draw = random.Random(25)
WORDS = ["w%d" % i for i in range(40)]


def text(most):
    weights = [1 / (i + 1) for i in range(len(WORDS))]
    return " ".join(draw.choices(WORDS, weights, k=draw.randint(1, most)))


DOCS = [(i % 7, i, text(4), text(30) if i % 50 else None) for i in range(600)]
CONDITIONS = [
    "match(body, 'w0')", "match(body, 'w3 w39')", "match(body, 'nothing')",
    "match_phrase(body, 'w0 w1')", "match_prefix(title, 'w3')",
    "search('+w2 -w1 title:w0')", "search('-w0')", "search('w1* \"w0 w0\"')",
    "search('(w5 OR w6) AND NOT body:w2')", "match(body, 'w4') and id % 3 = 0",
    "match(title, 'w9') or match(body, 'w9')"]
TOP = "select id, score() from {} where {} order by score() desc, id limit 10"
GROUPS = "select tenant, count(*), max(score()) from {} where {} group by 1 order by 1"
COUNT = "select count(*) from {} where {}"
ALL = "select id, score(), highlight(body, 30) from {} where {} order by id"
NO_INDEX = "set enable_indexscan = off; set enable_bitmapscan = off"
INDEX = "create search index on {} (title, body) with (title.boost = 2.5)"


def fill(cluster, table="doc", options="", index_first=True):
    cluster.query("create table %s (tenant int, id int, title text, body text, "
                  "primary key (tenant, id)) %s" % (table, options))
    if index_first:
        cluster.query(INDEX.format(table))
    cluster.query("insert into %s values %s" % (table, ", ".join(["%s"] * len(DOCS))),
                  DOCS)
    if not index_first:
        cluster.query(INDEX.format(table))


def answers(server, table="doc", settings="", database="postgres"):
    c = psycopg2.connect(host="127.0.0.1", port=server.port, user="postgres",
                         dbname=database)
    c.autocommit = True
    cur = c.cursor()
    cur.execute(settings or "select")
    got = {}
    for condition in CONDITIONS:
        for form in TOP, GROUPS, COUNT, ALL:
            cur.execute(form.format(table, condition))
            got[form, condition] = cur.fetchall()
    c.close()
    return got


def same(got, want, what):
    for key, rows in want.items():
        equal(got[key], rows, "%s: %s" % (what, key[0].format("doc", key[1])))


def bm25(word):
    """The scores of match(body, word) by id, from the definition."""
    bodies = {id: (body or "").split() for _, id, _, body in DOCS}
    average = sum(map(len, bodies.values())) / len(bodies)
    counts = {id: b.count(word) for id, b in bodies.items() if word in b}
    idf = math.log(1 + (len(bodies) - len(counts) + 0.5) / (len(counts) + 0.5))
    return {id: idf * n * 2.2 / (n + 1.2 * (0.25 + 0.75 * len(bodies[id]) / average))
            for id, n in counts.items()}


def path(cluster, sql):
    lines = [line.strip() for line, in cluster.query("explain " + sql)]
    return [x.split(": ")[1] for x in lines if x.startswith("Search Path: ")]


@claim
def a_distribute_by_table_gathers_rows_with_equal_results():
    with Cluster(nodes=3, gateways=1) as cluster:
        cluster.wait_works()
        fill(cluster)
        fill(cluster, "mail", "with (distribute_by = (tenant))")
        for form, sharded in ((TOP, "sharded top-k"), (GROUPS, "sharded aggregation"),
                              (COUNT, "sharded aggregation")):
            equal(path(cluster, form.format("doc", CONDITIONS[0])), [sharded])
            equal(path(cluster, form.format("mail", CONDITIONS[0])),
                  ["row gather (distribute_by table)"])
        want = answers(cluster)
        same(answers(cluster, "mail"), want, "distribute_by")
        scores = bm25("w0")
        got = want[ALL, CONDITIONS[0]]
        equal([row[0] for row in got], sorted(scores))
        check(all(math.isclose(row[1], scores[row[0]]) for row in got), "not BM25")


@claim
def results_are_equal_on_1_3_and_5_nodes_and_without_the_index():
    want = None
    for nodes in 1, 3, 5:
        with Cluster(nodes=nodes, gateways=1) as cluster:
            cluster.wait_works()
            fill(cluster, index_first=nodes != 3)
            want = want or answers(cluster)
            for condition in CONDITIONS:
                rows = [row[:2] for row in want[ALL, condition]]
                equal(want[TOP, condition],
                      sorted(rows, key=lambda row: (-row[1], row[0]))[:10], condition)
            for settings in "", NO_INDEX, "set skaidb.pushdown = off":
                same(answers(cluster, settings=settings), want,
                     "%d nodes %s" % (nodes, settings))


@claim
def results_are_equal_during_a_move():
    with Cluster(nodes=3, gateways=1) as cluster:
        cluster.wait_voters(3)
        fill(cluster, options="with (nodes = ['skai1'])")
        want = answers(cluster)

        def has_moved():
            moving = cluster.query("show tables")[0][9]
            same(answers(cluster), want, "during the move" if moving else "after it")
            return not moving

        for how in "set (nodes = ['skai2', 'skai3'])", "reset (nodes)":
            cluster.query("alter table doc " + how)
            wait_for(has_moved, 60, "the table has moved")


@claim
def a_committed_row_is_found_at_once():
    with Cluster(nodes=3, gateways=2) as cluster:
        cluster.wait_works()
        fill(cluster)
        writer, reader = (cluster.connect(i).cursor() for i in (0, 1))

        def found(cur, word):
            cur.execute(TOP.format("doc", "match(body, %s)"), (word,))
            return [row[0] for row in cur.fetchall()]

        for i in range(1, 30):
            word = "fresh%d" % i
            writer.execute("begin; update doc set body = %s where id = %s", (word, i))
            equal((found(writer, word), found(reader, word)), ([i], []))
            writer.execute("commit")
            equal(found(reader, word), [i])
            writer.execute("delete from doc where match(body, %s)", (word,))
            equal(found(reader, word), [])


@claim
def a_dump_and_a_backup_keep_the_index():
    definition = "select indexdef from pg_indexes where tablename = 'doc' order by 1"
    with tempfile.TemporaryDirectory() as scratch, Source(0) as cluster:
        fill(cluster)
        cluster.query("create view hit as "
                      "select id, score() from doc where search('w7')")
        want, indexes = answers(cluster), cluster.query(definition)
        server = ["-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres"]
        dump = subprocess.run(["pg_dump", *server, "postgres"], check=True,
                              stdout=subprocess.PIPE).stdout
        check(b"USING gin (to_tsvector(" in dump, "PostgreSQL would refuse the dump")
        cluster.query("create database copy")
        restored = subprocess.run(
            ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *server, "copy"], check=True,
            input=dump + b"select count(*) > 0 from public.hit;\n",
            stdout=subprocess.PIPE).stdout
        equal(restored.split(), [b"t"])
        same(answers(cluster, database="copy"), want, "from the dump")
        cluster.query("backup to %s", (os.path.join(scratch, "backup"),))
        with Restored(os.path.join(scratch, "backup")) as backup:
            equal(backup.query(definition), indexes)
            same(answers(backup), want, "from the backup")


@claim
def a_search_index_needs_the_feature_level():
    with Cluster(1, 1, level=2) as cluster:
        cluster.query("create table t (id int primary key, v text); "
                      "insert into t values (1, 'a b'), (2, 'c')")
        equal(cluster.refusal("create search index on t (v)").pgcode, "55000")
        equal(cluster.query("select id from t where match(v, 'B')"), [(1,)])


main()
