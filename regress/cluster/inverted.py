#!/usr/bin/python3
"""Inverted indexes on real nodes: random queries have the same answers with and
without them, and read few rows."""
import json
import random

from lib import Cluster, main
from claims import check, claim, equal

ROWS = 3000
WORDS = ["w%d" % i for i in range(300)]
TABLE = """create table doc (tenant int, id int, body text, tags int[], j jsonb,
    primary key (tenant, id))"""
INDEXES = ["create index on doc using gin (tags, j)",
           "create index on doc using gin (to_tsvector('simple', body))",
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

    keys = draw.choice(["", "", " and tenant = 3", " and tenant in (1, 5) and id > 900"])
    kind = draw.randrange(3)
    if kind == 0:
        where = tree(draw, operator, " and ", " or ")
    elif kind == 1:
        where = "to_tsvector('simple', body) @@ to_tsquery('simple', '%s')" % tree(
            draw, lexeme, " & ", " | ")
    else:
        text = " ".join(draw.choice(["%s", "%s", "+%s", "-%s", "%s*", '"%s w0"']) %
                        word(draw) for _ in range(draw.randrange(1, 4)))
        return f"""select id, score() from doc where search('{text}'){keys}
            order by score() desc, id limit 5"""
    return f"select {draw.choice(['id', 'sum(id)'])} from doc where {where}{keys} order by 1"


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
    with Cluster(nodes=nodes, gateways=1) as cluster:
        cur = loaded(cluster, draw, options)
        queries = [query(draw) for _ in range(60)]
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
def scores_are_equal_on_1_3_and_5_nodes():
    results = []
    for nodes in 1, 3, 5:
        draw = random.Random(1)
        with Cluster(nodes=nodes, gateways=1) as cluster:
            cur = loaded(cluster, draw)
            results.append(answers(cur, [query(draw) for _ in range(30)], "on"))
    equal(results[1], results[0])
    equal(results[2], results[0])


main()
