#!/usr/bin/python3
"""Inverted indexes on real nodes: random queries have the same answers with and
without them, and read few rows."""
import json
import random

import psycopg2

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from scanned import rows_read

ROWS = 3000
WORDS = ["w%d" % i for i in range(300)]
TABLE = """create table doc (tenant int, id int, body text, tags int[], j jsonb,
    primary key (tenant, id))"""
SPAN = "int4range(id + tags[1], id + tags[1] + tags[2] * tags[2])"
INDEXES = ["create index on doc using gin (tags, j)",
           "create index on doc using gin (to_tsvector('simple', body))",
           "create extension if not exists btree_gist",
           f"create index on doc using gist (tenant, {SPAN})",
           "create search index doc_search on doc (body)"]


def word(draw):
    return WORDS[int(len(WORDS) * draw.random() ** 3)]


def document(draw, key):
    return (key % 7, key, " ".join(word(draw) for _ in range(draw.randrange(12))),
            [draw.randrange(30) for _ in range(draw.randrange(4))],
            json.dumps({word(draw): [draw.randrange(3)]}))


def write(cur, draw, keys):
    rows = ",".join(cur.mogrify("(%s, %s, %s, %s, %s)", document(draw, k)).decode()
                    for k in keys)
    cur.execute(f"""insert into doc values {rows} on conflict (tenant, id) do update
        set body = excluded.body, tags = excluded.tags, j = excluded.j""")


def tree(draw, leaf, both, either, depth=2):
    if not depth or draw.random() < 0.3:
        return leaf()
    parts = [tree(draw, leaf, both, either, depth - 1) for _ in range(2)]
    return "(%s)" % draw.choice([both, either]).join(parts)


def query(draw):
    def lexeme():
        return draw.choice(["%s", "%s", "%s:*", "!%s"]) % word(draw)

    def operator():
        x, y = draw.randrange(30), draw.randrange(30)
        return draw.choice([
            f"tags @> '{{{x}}}'", f"tags && '{{{x},{y}}}'", f"tags <@ '{{{x},{y}}}'",
            f"j ? '{word(draw)}'", "j @> '{\"%s\": [1]}'" % word(draw)])

    def overlap():
        x = draw.randrange(ROWS)
        return "%s %s int4range(%d, %d)" % (
            SPAN, draw.choice("&& @> <@ << >> -|-".split()), x, x + draw.randrange(300))

    keys = draw.choice(["", "", "and tenant = 3", "and tenant in (1, 5) and id > 900"])
    kind = draw.randrange(4)
    if kind == 0:
        where = tree(draw, operator, " and ", " or ")
    elif kind == 3:
        where = tree(draw, overlap, " and ", " or ")
    elif kind == 1:
        where = "to_tsvector('simple', body) @@ to_tsquery('simple', '%s')" % tree(
            draw, lexeme, " & ", " | ")
    else:
        text = " ".join(draw.choice(["%s", "%s", "+%s", "-%s", "%s*", '"%s w0"']) %
                        word(draw) for _ in range(draw.randrange(1, 4)))
        return f"""select id, score() from doc where search('{text}') {keys}
            order by score() desc, id limit 5"""
    result = draw.choice(["id", "sum(id)"])
    return f"select {result} from doc where {where} {keys} order by 1"


def answers(cur, queries, indexes):
    cur.execute("set enable_indexscan = %s" % indexes)
    rows = []
    for sql in queries:
        cur.execute(sql)
        rows.append(cur.fetchall())
    return rows


def compare(queries, indexed, plain):
    for sql, got, want in zip(queries, indexed, plain):
        equal(got, want, sql)
    check(sum(bool(rows) for rows in plain) > len(plain) // 2, "most queries find rows")


def loaded(cluster, draw, options=""):
    """Returns a cursor. Half of the rows are older than the indexes."""
    cur = cluster.connect().cursor()
    cur.execute(TABLE + options)
    write(cur, draw, range(ROWS // 2))
    for sql in INDEXES:
        cur.execute(sql)
    write(cur, draw, range(ROWS // 3, ROWS))
    cur.execute("delete from doc where id % 11 = 0")
    return cur


def check_random_queries(nodes, options):
    draw = random.Random(nodes)
    with Cluster(nodes=nodes, gateways=1, groups=4) as cluster:
        cur = loaded(cluster, draw, options)
        queries = [query(draw) for _ in range(40)]
        plain = answers(cur, queries, "off")
        compare(queries, answers(cur, queries, "on"), plain)
        cur.execute("begin isolation level repeatable read read only")
        cur.execute("select count(*) from doc")
        write(cluster.connect().cursor(), draw, draw.sample(range(ROWS), 200))
        compare(queries, answers(cur, queries, "on"), plain)


@claim
def random_queries_are_equal_without_the_index_and_in_a_snapshot():
    check_random_queries(1, "")


@claim
def so_they_are_on_three_nodes_with_a_distribution_key():
    check_random_queries(3, " with (distribute_by = 'tenant')")


@claim
def nodes_read_only_candidates_and_the_best_rows():
    http = free_ports()
    with Cluster(1, 1, options=("--http-port", str(http)), groups=1) as cluster:
        cur = cluster.connect().cursor()
        cur.execute("""create table doc (id int primary key, body text, tags int[]);
            insert into doc select i, repeat('a ', 1 + i / 300) || 'b' || i,
                array[i % 2, 10 + i % 100] from generate_series(1, 6000) i;
            create index on doc using gin (tags); create search index on doc (body)""")
        tagged = "select count(*) from doc where tags @> '{0,12}'"
        best = "select id from doc where search('a') order by score() desc limit 10"
        cur.execute(tagged)  # the first plan also fetches statistics
        equal(rows_read(http + 1, cur, tagged), 60)
        # A slice that runs out of time reads its own best rows.
        check(rows_read(http + 1, cur, best) < 1000, "a top 10 reads most rows")
        # A commit in another Raft group repeats the scan, then and now.
        cur.execute("create table far (id int) with (replication = 1)")
        equal(rows_read(http + 1, cur, f"""begin isolation level serializable; {tagged};
            insert into far values (0); commit"""), 180)
        # Many rows have equal scores; the prefix has a posting in each row.
        queries = [best, best.replace("'a')", "'a') and id % 7 = 0"),
                   "select sum(id) from doc where search('b*')",
                   "select id from doc where search('b*') order by id limit 3"]
        compare(queries, answers(cur, queries, "on"), answers(cur, queries, "off"))
        equal(rows_read(http + 1, cur, tagged), 6000)


@claim
def an_index_is_rebuilt_after_a_commit_with_too_many_postings():
    http = free_ports()
    with Cluster(1, 1, options=("--http-port", str(http)), groups=1) as cluster:
        cur = cluster.connect().cursor()
        cur.execute("create table t (id int primary key, tags int[]); "
                    "create index on t using gin (tags)")
        for keys in "1, 3", "4, 7", "8, 12":
            cur.execute(f"""insert into t
                select i, array(select generate_series(i, 95000))
                from generate_series({keys}) i""")
        cur.execute("update t set tags = array[id, 0]")
        sql = "select id from t where tags @> '{7}'"
        equal(cluster.query(sql), [(7,)])
        wait_for(lambda: rows_read(http + 1, cur, sql) == 1, 60, "the index is used")
        equal(cluster.query("select count(*) from t where tags @> '{0}'"), [(12,)])


@claim
def a_serializable_transaction_sees_a_conflict_through_the_index():
    with Cluster(1, 1) as cluster:
        cluster.query("create table t (id int primary key, tags int[]); "
                      "create index on t using gin (tags)")
        for tag, code in (8, None), (7, "40001"):
            cur = cluster.connect().cursor()
            cur.execute("begin isolation level serializable; "
                        "select * from t where tags @> '{7}'; "
                        "insert into t select -i from generate_series(%s, %s) i",
                        (10 * tag, 10 * tag + 9))
            cluster.query("insert into t values (%s, %s)", (tag, [tag]))
            try:
                cur.execute("commit")
                equal(None, code)
            except psycopg2.Error as e:
                equal(e.pgcode, code)


@claim
def reindex_makes_a_recorded_gin_index_real():
    # Only a cluster that was left at a level from 3 to 6 has such an index.
    with Cluster(1, 1, level=6) as cluster:
        sql = "select id from t where tags @> '{2}'"
        cluster.query("create table t (id int primary key, tags int[]); "
                      "create index t_tags on t using gin (tags); "
                      "insert into t values (1, '{1}'), (2, '{1,2}')")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.raise_level()
        equal(cluster.query("explain (costs off) " + sql)[0], ("Seq Scan on t",))
        cluster.query("reindex index t_tags")
        equal(cluster.query("explain (costs off) " + sql)[0],
              ("Inverted Index Scan using t_tags on t",))
        equal(cluster.query(sql), [(2,)])


@claim
def a_recorded_gist_index_is_used_only_after_reindex():
    with Cluster(1, 1, level=8) as cluster:
        cluster.query("create table t (id int primary key, r int4range); "
                      "create index t_r on t using gist (r); "
                      "create index t_e on t using spgist (int8range(id, id + 1)); "
                      "insert into t values (1, '[1,2)'), (2, '[2,)')")
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.raise_level()
        for index, how, test in [("t_r", "concurrently", "r @> 2"),
                                 ("t_e", "", "int8range(id, id + 1) && '[2,9]'")]:
            sql = "set enable_seqscan = off; %s select id from t where " + test
            for scan in "Seq Scan", "Inverted Index Scan using " + index:
                equal(cluster.query(sql % "explain (costs off)")[0], (scan + " on t",))
                equal(cluster.query(sql % ""), [(2,)])
                failure, = [row[8] for row in cluster.query("show indexes")
                            if row[0] == index]
                equal("no entries" in (failure or ""), scan == "Seq Scan")
                cluster.query(f"reindex index {how} {index}")


@claim
def columns_without_entries_at_level_9_hide_no_row():
    tests = {"t_n": "n > 1", "t_mixed": "p <@ box '1,1,3,3'",
             "t_net": "net >> '10.1.1.1'"}
    with Cluster(1, 1, level=9) as cluster:
        cluster.query("create table t (id int primary key, n int, r int4range, "
                      "p point, net cidr); "
                      "create index t_n on t using brin (n); "
                      "create index t_mixed on t using gist (r, p); "
                      "create index t_net on t using spgist (net); "
                      "insert into t values (1, 1, '[1,2)', '0,0', '11/8'), "
                      "(2, 2, '[2,)', '2,2', '10/8')")
        for sql in ("create table u (b box)", "create view v as select p + p from t",
                    "create index on t (hashint4(n))"):
            equal("feature level 10" in str(cluster.refusal(sql)), True)
        cluster.stop()
        cluster.settings = {}
        cluster.start()
        cluster.raise_level()
        for index, test in tests.items():
            sql = "set enable_seqscan = off; %s select id from t where " + test
            for used in False, True:
                equal(index in cluster.query(sql % "explain")[0][0], used)
                equal(cluster.query(sql % ""), [(2,)])
                equal([not row[8] for row in cluster.query("show indexes")
                       if row[0] == index], [used])
                how = "" if index == "t_net" else "concurrently"
                cluster.query(f"reindex index {how} {index}")


main()
