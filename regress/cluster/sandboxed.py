#!/usr/bin/python3
"""Nodes evaluate the complex calls of a scan of several leaders in the sandbox. The
results and errors are those of the gateway, which evaluates them for temporary
tables."""
from typing import Any

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal

TABLES = """
    create {temp} table t (k int primary key, v int, s text, j jsonb, e vector(2));
    create index on t (v, s);
    create index on t using gin (j);
    create index on t using hnsw (e vector_l2_ops);
    insert into t select g, g % 7, nullif(md5(g::text), md5('5')),
        jsonb_build_object('a', g % 5, 'b', array[g, 1]), array[g, g % 9]
        from generate_series(1, 2500) g;
    create {temp} table u (k int primary key, w text);
    insert into u select g, case when g = 9 then repeat('ab', 200000) else g::text end
        from generate_series(1, 2500, 2) g;
    create {temp} table few (v int primary key, p text);
    insert into few values (1, '^a'), (2, 'b$'), (3, null);
    create {temp} table m (site text, ts timestamptz, x int) {series};
    insert into m select 's' || g % 4, to_timestamp(1e9 + g), g
        from generate_series(1, 3000) g;
    analyze t, u, few"""
SHUFFLE = "set local skaidb.repartition = always; "
INDEX = "set local enable_seqscan = off; "
QUERIES = (
    "select k, s from t where s ~ '^[a-c]'",
    "select count(*) from t where s ~ 'a' and k % 3 = 0 and md5(s) < '8'",
    "select k from t where s ~ 'aa' order by k desc limit 40",
    "select k from t order by md5(s) desc, k limit 9",
    "select k from t order by v, md5(s) limit 9",
    'select k from t order by md5(s) collate "en-x-icu" limit 9',
    "select substring(s from '[a-f]'), max(md5(s)) filter (where s ~ '1'), "
    "sum(sqrt(k::numeric)) from t group by 1",
    "select regexp_match(s, '(a)(.)'), j - 'b', to_tsvector('simple', v::text), "
    "count(*) from t group by 1, 2, 3",
    INDEX + "select k from t where v = 3 and s ~ 'ab'",
    INDEX + "select max(md5(j::text)), count(*) from t where v = 3 and s ~ 'a'",
    INDEX + "select count(md5(j::text)) from t where v > 0",
    INDEX + "select distinct on (v) v, s from t where s ~ 'ff' order by v, s",
    INDEX + """select k from t where j @> '{"a": 1}' and j @? '$.b ? (@ > 99)'""",
    INDEX + "select k from t where s ~ '^a' order by e <-> '[900.3,0]' limit 5",
    "select max(md5(s || w)), count(w) from t left join u "
    "on t.k = u.k and s || w ~ 'a1'",
    "select p, count(*), min(md5(s || p)) from t join few using (v) "
    "where s ~ p group by p",
    "select k from u where w ~ 'ba|77'",
    SHUFFLE + "select count(w), max(md5(s || w)) from t left join u "
    "on t.k::text = w and s || w ~ 'a1'",
    SHUFFLE + "select count(*) from t where exists "
    "(select from u where t.v = length(w) and u.k < 40 and s ~ (u.k || 'a'))",
    SHUFFLE + "select left(s, 3) from t group by 1 having max(s) ~ 'a$'",
    "select site, max(md5(x::text)) from m where x::text ~ '7' group by 1",
    "select x from m where site ~ '[12]' and x::text ~ '77'",
    "select count(*) from t where (case when k = 900 then '{x' else '1' end)::jsonb "
    "= '1'",
    "select k from t where k < 900 and "
    "(case when k < 900 then '1' else '{' end)::jsonb = '1'",
    # No leader reaches a bad row, although it queues some.
    "select k from t where (case when k < 30 then '1' else '{' end)::jsonb = '1' "
    "order by k limit 1",
    "select count(*) from t where k < 60 and lpad(md5(s), 300000, 'x') ~ 'xa'",
    "alter table u alter w type jsonb using jsonb_build_array(md5(w))",
    "table u",
)


def outcome(cursor: Any, sql: str) -> object:
    try:
        cursor.execute(sql)
    except psycopg2.DataError as e:
        return e.pgcode, e.diag.message_primary, e.diag.message_detail
    return sorted(map(repr, cursor.fetchall())) if cursor.description else None


@claim
def the_sandbox_computes_what_the_gateway_does() -> None:
    with Cluster(3, 1, groups=4, sharding="hash") as cluster:
        nodes, gateway = cluster.connect().cursor(), cluster.connect().cursor()
        nodes.execute("create extension vector")
        nodes.execute(TABLES.format(temp="", series="with (series_key = 'site')"))
        nodes.execute("vacuum m")
        gateway.execute(TABLES.format(temp="temp", series=""))
        for sql in QUERIES:
            equal(outcome(nodes, sql), outcome(gateway, sql), sql)
        check(all(n.alive() for n in cluster.nodes))
        cluster.quiet_logs()


main()
