"""Statements on both sides of the constants at which the planner or the executor
changes its method. For each: the constant, the schema, and the statement for a size."""
from .conditions import LISTS, array, listed


def spread(n):
    """Numbers of which about one in a hundred is a row's."""
    return [1 + i * 1009 for i in range(n)]


def where(condition):
    return lambda n: f"select count(*), sum(amount) from item where {condition(n)}"


def wide(condition):
    return lambda n: f"select count(*), sum(a) from wide where {condition(n)}"


def numbers(n, step=1):
    return listed(str, range(1, n * step + 1, step))


def alternating(n):
    """ANDs and ORs within each other, n of each."""
    return "".join(f"id = {i} or amount < {200 + i} and (" for i in range(n)) + (
        "id = 99" + ")" * n)


def unions(n):
    inner = "select id from item"
    for i in range(n):
        inner = f"select id from ({inner}) s union select {-i}"
    return f"select * from ({inner}) s where id = 7"


def chain(n):
    return "select count(*) from item i0 %s where i0.id = 7" % " ".join(
        f"join item i{i + 1} on i{i + 1}.id = i{i}.id" for i in range(n - 1))


def subquery(n):
    return f"select g * 1009 from generate_series(1, {n}) g"


PLAIN = {
    "places": (64, where(lambda n: LISTS["unique"](spread(n)))),
    "long overlap": (64, where(lambda n: LISTS["overlap"](spread(n)))),
    "ranges": (1024, where(lambda n: LISTS["bigint"](spread(n)))),
    "points": (1024, where(lambda n: LISTS["key in"](spread(n)))),
    "arms": (1024, where(lambda n: LISTS["pairs or"](spread(n)))),
    "terms": (1024, where(lambda n: LISTS["any key"](spread(n)))),
    "words": (960, where(lambda n: LISTS["any word"](spread(n)))),
    # With its usual costs, PostgreSQL prefers to read a whole index.
    "combinations": (1024, lambda n: (
        "set local random_page_cost = 0; set local cpu_index_tuple_cost = 1;"
        "select sum(amount) from item"
        f" where n in (0, 1) and serial in ({numbers(n // 2, 1009)})")),
    "two long lists": (1024, where(lambda n: (
        f"cart in ({numbers(n, 101)}) and n in ({numbers(n)})"))),
    "list and range": (1024, where(lambda n: (
        f"cart in ({numbers(n, 101)}) and n > 0 and amount >= 0"))),
    "arms with lists": (1024, where(lambda n: listed(
        lambda g: f"cart = {g} and n in (0, 1, 2, 3, 4)", spread(n), " or "))),
    "list in an arm": (1024, where(lambda n: (
        f"big in ({numbers(n, 1000003 * 101)}) or big between 0 and 5000000"))),
    "nested conditions": (8, where(alternating)),
    "deep conditions": (16, where(alternating)),
    "common conjuncts": (32, where(lambda n: " or ".join(
        " and ".join([f"amount <> {100 * arm + i}" for i in range(n)] + ["id = 7"])
        for arm in (1, 2)))),
    "implied cases": (96, where(lambda n: f"owner = 7 and amount in ({numbers(n)})")),
    "deep expression": (32, lambda n: f"""select * from (select distinct id from item) s
        where id = 7{' + 0' * n}"""),
    "substitutions": (64, lambda n: f"""select * from
        (select id, amount + 1 a from item) s
        where id = 7 and {' + '.join(['a'] * n)} > 0"""),
    "set operations": (8, unions),
    "extremes": (8, lambda n: "select %s from item" % ", ".join([
        f"{f}({c})" for c in "id big price ratio day zoned at".split()
        for f in ("min", "max")][:n])),
    "equal columns": (12, chain),
    "join arms": (16, lambda n: "select count(*) from staged s join item i on "
                  + listed("i.id = s.id + {}".format, range(n), " or ")),
    "lookup batch": (1000, lambda n: f"""select sum(amount) from ({subquery(n)}) s (k)
                                         join item on price = k"""),
    "subquery list": (1000, where(lambda n: f"price in ({subquery(n)})")),
    "exists list": (1000, where(lambda n: (
        f"exists (select from ({subquery(n)}) s (k) where k = price)"))),
    "searches": (128, lambda n: f"""select sum(amount) from ({subquery(n)}) s (k)
                                    join item on tags @> array[k]"""),
    "prefetch": (1024, lambda n: f"""select sum((select amount from item
        where price = k)) from ({subquery(n)}) s (k)"""),
    "subqueries": (16, lambda n: "select " + listed(
        "(select amount from item where price = s.id + {})".format, range(n))
        + " from staged s"),
    "references": (4, lambda n: (
        "with w as not materialized (select * from item) select "
        + listed("(select amount from w where id = {})".format, range(n)))),
    "offset": (500, "select id from item order by big limit 5 offset {}".format),
    "recursion": (1000, """with recursive r (k) as (select 1 union all select id + 1
        from r join item on id = k where k < {}) select count(*) from r""".format),
}
HUGE = {
    "many keys": (65536, wide(lambda n: f"id = any ({array(spread(n), 'int')})")),
    "many texts": (65536, wide(lambda n: (
        f"t = 't' and a = any ({array(spread(n), 'int')})"))),
    "many terms": (65536, wide(lambda n: f"tags && {array(spread(n), 'int')}")),
    "many subquery rows": (65536, wide(lambda n: f"id in ({subquery(n)})")),
    "many row values": (5000, wide(lambda n: (
        f"(t, a) in (select 't', k from ({subquery(n)}) s (k))"))),
    "locked exists": (1000, lambda n: f"""select id from wide where exists
        (select from ({subquery(n)}) s (k) where k = id) for update"""),
    "long array join": (32768, lambda n: f"""select count(*) from wide
        join (select array({subquery(n)}) ids offset 0) s on id = any (ids)"""),
}
