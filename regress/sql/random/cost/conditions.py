"""Conditions on `item`. Each takes the numbers of the rows that it is to select."""
import re
from datetime import date, datetime, timedelta


def listed(template, numbers, between=", "):
    return between.join(template(g) for g in numbers)


def day(g):
    return date(2000, 1, 1) + timedelta(g)


def instant(g):
    return f"timestamptz '{datetime(2026, 3, 1) + timedelta(minutes=30 * g)}+01'"


def pair(g):
    return f"({g // 3}, {g % 3})"


def array(numbers, kind, value=str):
    return f"'{{{listed(value, numbers)}}}'::{kind}[]"


def nested(arms, depth=40):
    """As a query builder writes an OR, one arm at a time."""
    size = -(-len(arms) // depth)
    groups = [" or ".join(arms[i:i + size]) for i in range(0, len(arms), size)]
    return " or (".join(groups) + ")" * (len(groups) - 1)


# Each selects the rows with these numbers.
LISTS = {
    "key in": lambda gs: f"id in ({listed(str, gs)})",
    "key or": lambda gs: listed("id = {}".format, gs, " or "),
    "key any": lambda gs: f"id = any ({array(gs, 'int')})",
    "key any bigint": lambda gs: f"id = any ({array(gs, 'bigint')})",
    "key values": lambda gs: f"id in (values {listed('({})'.format, gs)})",
    "key unnest": lambda gs: f"id in (select unnest({array(gs, 'int')}))",
    "key ranges": lambda gs: listed("id between {0} and {0}".format, gs, " or "),
    "pairs in": lambda gs: f"(cart, n) in ({listed(pair, gs)})",
    "pairs or": lambda gs: listed(
        lambda g: f"cart = {g // 3} and n = {g % 3}", gs, " or "),
    "pairs values": lambda gs: f"(cart, n) in (values {listed(pair, gs)})",
    "unique": lambda gs: f"code = any ({array(gs, 'text', 'c{}'.format)})",
    "bigint": lambda gs: f"big in ({listed(lambda g: str(g * 1000003), gs)})",
    "numeric any int": lambda gs: f"price = any ({array(gs, 'int')})",
    "float any real": lambda gs: f"ratio = any ({array(gs, 'real')})",
    "varchar": lambda gs: f"name = any ({array(gs, 'text', 'Name{}'.format)})",
    "expression": lambda gs: "lower(name) in (%s)" % listed("'name{}'".format, gs),
    "hash": lambda gs: "uid in (%s)" % listed("md5('{}')::uuid".format, gs),
    "partial": lambda gs: f"amount >= 0 and owner in ({listed(str, gs)})",
    "instants": lambda gs: f"at in ({listed(instant, gs)})",
    "zoned any date": lambda gs: "zoned = any (%s)" % array(
        gs, "date", lambda g: str(day(g))),
    "date any timestamp": lambda gs: "day = any (%s)" % array(
        gs, "timestamp", lambda g: str(day(g))),
    "two indexes": lambda gs: "price = any (%s) or ratio = any (%s)" % (
        array(gs, "numeric"), array(gs[1:], "float8")),
    "overlap": lambda gs: f"tags && {array(gs, 'int')}",
    "overlap and": lambda gs: f"tags && {array(gs, 'int')} and tags @> '{{-1}}'",
    "overlap or": lambda gs: f"tags && {array(gs, 'int')} or price = {gs[0]}",
    "any key": lambda gs: f"doc ?| {array(gs, 'text', 'k{}'.format)}",
    "contains any": lambda gs: "doc @> any (array[%s]::jsonb[])" % listed(
        "'{{\"k\": {}}}'".format, gs),
    "any word": lambda gs: "words @@ '%s'::tsquery" % listed("w{}".format, gs, "|"),
    "two lists": lambda gs: "cart in (%s) and n in (0, 1, 2, 3, 4, 5, 6, 7, 8, 9)" % (
        listed(lambda g: str(g // 3), gs)),
    "tenant lists": lambda gs: f"n in (0, 1, 2) and serial in ({listed(str, gs)})",
    "tenant pairs": lambda gs: "(n, serial) in (select * from unnest(%s, %s))" % (
        array([g % 3 for g in gs], "int"), array(gs, "int")),
    "list or index": lambda gs: f"price = any ({array(gs, 'int')}) or code = 'c9'",
    "arms of two keys": lambda gs: listed(
        "price = {0} or code = 'c{0}'".format, gs, " or "),
    "pairs unnest": lambda gs: "(cart, n) in (select * from unnest(%s, %s))" % (
        array([g // 3 for g in gs], "int"), array([g % 3 for g in gs], "int")),
    "nested or": lambda gs: nested([f"id = {g} and code = 'c{g}'" for g in gs]),
    "json list": lambda gs: f"""id in (select value::int
        from jsonb_array_elements_text('{list(gs)}'))""",
    "split text": lambda gs: "code = any (string_to_array('%s', ', '))" % listed(
        "c{}".format, gs),
}

# Each selects a few rows from this number on.
CONDITIONS = {
    **{name: lambda g, f=f: f([g, g + 2, g + 90]) for name, f in LISTS.items()},
    "key": "id = {}".format,
    "key range": "id >= {0} and id < {0} + 5".format,
    "far ranges": lambda g: LISTS["key ranges"]([g, g + 1400]),
    "prefix": lambda g: f"cart = {g // 3}",
    "numeric range": "price between {0} and {0} + 4.5".format,
    "hours": lambda g: f"at >= {instant(g)} and at < {instant(g)} + '3 hours'",
    "skipped hour": lambda _: f"at >= {instant(1348)} and at <= {instant(1350)}",
    "days": lambda g: f"day > '{day(g)}'::timestamptz and day < '{day(g + 4)}'",
    "contains": "tags @> array[{}]".format,
    "document": "doc @> '{{\"k\": {}}}'".format,
    "words": lambda g: f"words @@ 'w{g} | w{g + 1}'::tsquery",
    "range": "span && int4range({0}, {0} + 3)".format,
    "element": "span @> {}".format,
    "box": "spot <@ box(point({0}, 0), point({0} + 3, 9))".format,
    "key or index": lambda g: f"id = {g} or code = 'c{g + 1}'",
    "gin or index": lambda g: f"tags @> array[{g}] or big = {g * 1000003}",
    "like": lambda g: f"code like 'c{g + 1600}%'",
    "row range": lambda g: f"(cart, n) > {pair(g)} and (cart, n) <= {pair(g + 5)}",
    "inner or": "id = {0} or amount > 0 and (price = {0} + 1 or code = 'c9')".format,
    "null or key": "big is null or id = {}".format,
    "path": "doc @@ '$.k == {}'".format,
    "word prefix": lambda g: f"words @@ 'w{g + 1600}:*'::tsquery",
}

# For each column: the value of row g, and the types with which it is compared.
NUMBERS = "int bigint numeric real float8".split()
TEXTS = "text varchar name bpchar".split()
TIMES = "date timestamp timestamptz".split()
TYPED = {
    "id": (str, NUMBERS),
    "cart": (lambda g: str(g // 3), NUMBERS),
    "big": (lambda g: str(g * 1000003), ["bigint", "numeric"]),
    "price": (str, NUMBERS),
    "ratio": (str, NUMBERS),
    "code": ("c{}".format, TEXTS),
    "name": ("Name{}".format, TEXTS),
    "at": (lambda g: str(date(2026, 3, 1) + timedelta(g // 48)), TIMES),
    "zoned": (lambda g: str(day(g)), TIMES),
    "day": (lambda g: str(day(g)), TIMES),
}
# `a` and `b` are nearby values.
COMPARISONS = {
    "equal": "{column} = {a}",
    "reversed": "{a} = {column}",
    "between": "{column} between {a} and {a}",
    "symmetric": "{column} between symmetric {a} and {a}",
    "in": "{column} in ({a}, {b})",
    "any": "{column} = any (array[{a}, {b}])",
    "or": "{column} = {a} or {column} = {b}",
    "row": "({column}, amount) >= ({a}, 0) and {column} <= {a}",
    "scalar subquery": "{column} = (select {a})",
    "subquery range": "{column} >= (select {a}) and {column} <= (select {a})",
    "in subquery": "{column} in (select {a} union all select {b})",
    "in table": "{column} in (select case id when 7 then {a} else {b} end from staged)",
    "any subquery": "{column} = any (array(select {a} from staged))",
    "exists": "exists (select from (values ({a}), ({b})) v (x) where x = {column})",
    "coalesce": "{column} = coalesce(null, {a})",
    "stable": "{column} = case when now() > '2000-01-01' then {a} end",
}

BATCHES = {
    "limit": "select id from item order by big limit 10",
    "queue": "select id from item order by big limit 10 for update skip locked",
    "table": "select id from staged",
    "distinct": "select distinct id from staged",
    "group": "select id from staged group by id",
    "having": "select id from staged group by id having sum(id) > 7",
    "union": "select id from staged union select 8",
    "union all": "select id from staged union all select 8",
    "except": "select id from staged except select 7",
    "offset": "select id from staged order by id offset 2",
    "window": "select row_number() over () id from staged",
    "computed": "select distinct id + 1 id from staged",
    "maximum": "select max(id) id from item",
    "series": "select generate_series(5, 14) id",
    "lookup": "select amount id from line where cart = 7",
    "recursive": """with recursive r (id) as (select 1 union all
                    select id + 1 from r where id < 9) select id from r""",
}
JOINS = {
    "in": "{column} in (select id from ({batch}) b)",
    "exists": "exists (select from ({batch}) b where b.id = item.{column})",
    "any": "{column} = any (array(select id from ({batch}) b))",
    "row in": "(cart, n) in (select id / 3, id % 3 from ({batch}) b)",
    "row exists": """exists (select from ({batch}) b
                     where b.id = item.cart and b.id % 3 = item.n)""",
}

# What query builders put around a condition.
WRAPPERS = {
    "bare": "{}",
    "filtered": "({}) and amount <> 50",
    "filtered first": "name <> '' and amount / 2 < 49 and ({})",
    "double not": "not not ({})",
    "optional": "null::int is not null or ({})",
    "constant": "1 = 1 and (({}) or 1 = 0)",
    "case": "case when 1 = 1 then {} else false end",
    "or key": "({}) or id = 9",
    "or index": "code = 'c9' or ({})",
    "and exists": """({}) and exists (select from line l
                     where l.cart = item.cart and l.amount > 3)""",
    "and not exists": """({}) and not exists (select from line l
                         where l.cart = item.cart and l.amount = 3)""",
}


def typed(r, g):
    column, (value, types) = r.pick_item(TYPED)
    kind = r.pick({name: name for name in types})
    a, b = (f"'{value(n)}'::{kind}" for n in (g, g + 3))
    return r.pick(COMPARISONS).format(column=column, a=a, b=b)


def semi_join(r, _):
    return r.pick(JOINS).format(batch=r.pick(BATCHES),
                                column=r.pick({"id": "id", "price": "price"}))


SOURCES = {"indexed": lambda r, g: r.pick(CONDITIONS)(g), "typed": typed,
           "semi-join": semi_join}


def condition(r, g):
    """Beside OR or CASE, PostgreSQL too runs a subquery for each row."""
    where = r.pick(SOURCES, indexed=2)(r, g)
    wrappers = {name: sql for name, sql in WRAPPERS.items()
                if not (re.search(r"(in|exists) \((select|values)", where)
                        and re.search(r"\b(or|case)\b", sql))}
    return r.pick(wrappers, bare=10).format(where)
