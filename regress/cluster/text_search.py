#!/usr/bin/python3
"""Text search in a cluster: the feature level, dumps and oversized input."""
import subprocess

from lib import Cluster, main
from claims import check, claim, equal

NOTES = """create table note (id int primary key, body text);
    insert into note values (1, 'red hens'), (2, 'a fox')"""
STORED = [
    "create table vectors (v tsvector[])",
    "create domain query as tsquery",
    "alter table note add language regconfig",
    "alter table note add check (length(to_tsvector('simple', body)) > 0)",
    "alter table note alter id set default numnode('a & b')",
    "alter table note add size int generated always as"
    " (length(to_tsvector('english', body))) stored",
    "create index on note (id) where to_tsvector('english', body) @@ 'hen'",
    "create view found as select id from note where body @@ 'hens'",
]
SCHEMA = """
    create table note (
        id int primary key, body text, language regconfig default 'german',
        wanted tsquery default 'a:* & !b', extra tsvector default to_tsvector('x y'),
        words tsvector generated always as (
            setweight(to_tsvector(language, body), 'B') || 'x:1') stored);
    create index on note using gin (to_tsvector('english', body));
    create index on note using gin (words);
    create view found as select id, ts_rank(words, q), ts_headline(body, q)
        from note, websearch_to_tsquery('english', 'hens') q where words @@ !! q;
    insert into note (id, body, extra)
        values (1, 'Die Häuser', E'''a\\\\\\\\b\\t'':2C')"""


@claim
def storing_text_search_needs_the_feature_level():
    with Cluster(nodes=0, gateways=1, level=2) as cluster:
        cluster.query(NOTES)
        equal(cluster.query(
            "select id from note where to_tsvector('english', body) @@ 'hen'"), [(1,)])
        for sql in STORED:
            refusal = cluster.refusal(sql)
            equal(refusal and refusal.pgcode, "55000", sql)
    with Cluster(nodes=0, gateways=1) as cluster:
        cluster.query(NOTES)
        for sql in STORED:
            cluster.query(sql)
        equal(cluster.query("select * from found"), [(1,)])


@claim
def a_dump_restores_text_search_columns_and_indexes():
    def run(program, database, *args, text=None):
        output = subprocess.run(
            [program, "-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres",
             *args, database],
            input=text, encoding="utf-8", stdout=subprocess.PIPE, check=True).stdout
        return "".join(x for x in output.splitlines(True) if "restrict " not in x)

    def restore(database, text):
        cluster.query("create database " + database)
        run("psql", database, "-Xq", "-v", "ON_ERROR_STOP=1", text=text)
        return run("pg_dump", database)

    with Cluster(nodes=0, gateways=1) as cluster:
        dump = restore("original", SCHEMA)
        check("gin (to_tsvector('english'::regconfig, body))" in dump, dump)
        check("TEXT SEARCH" not in dump, dump)
        equal(restore("restored", dump), dump)
        equal(run("psql", "restored", "-XAtc", "select words from note"),
              "'haus':2B 'x':3\n")


@claim
def oversized_input_is_answered_or_refused():
    deep = "(repeat('!(a <-> ', 50000) || 'b' || repeat(')', 50000))::tsquery"
    words = "(select string_agg(md5(i::text), ' ') from generate_series(1, 40000) i)"
    with Cluster(nodes=0, gateways=1) as cluster:
        equal(cluster.query(
            "select numnode(q::text::tsquery), 'c:1' @@ q, q < !! q, querytree(q)"
            " from (select %s q) t" % deep), [(150001, True, True, "T")])
        for sql, code in [
                ("ts_rewrite(%s, 'a'::tsquery, 'b')" % deep, "54001"),
                ("%s && %s" % (deep, deep), "54000"),
                ("repeat('(', 300000)::tsquery", "54000"),
                ("plainto_tsquery('simple', repeat('a ', 200000))", "54000"),
                ("to_tsvector('simple', %s)" % words, "54000"),
                ("%s::tsvector" % words, "54000")]:
            refusal = cluster.refusal("select " + sql)
            equal(refusal and refusal.pgcode, code, sql)
        # Each "<!--" is scanned to the end of the text.
        refusal = cluster.refusal("set statement_timeout = '100ms';"
                                  "select to_tsvector(repeat('<!-- ', 1000000))")
        equal(refusal and refusal.pgcode, "57014")


main()
