"""Makes a trial from a seed: one statement at two sizes that differ tenfold."""
import random
from collections import namedtuple
from datetime import date, datetime, timedelta

from .tables import OWN, ROWS, insert

# `before` runs first, and does not count.
Run = namedtuple("Run", "schema before sql")
# `growth` is the factor by which the work has to grow.
Trial = namedtuple("Trial", "kind growth settings small large")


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
}

# Each selects a few rows from this number on.
CONDITIONS = {
    **{name: lambda g, f=f: f([g, g + 2, g + 90]) for name, f in LISTS.items()},
    "key": "id = {}".format,
    "key range": "id >= {0} and id < {0} + 5".format,
    "prefix": lambda g: f"cart = {g // 3}",
    "numeric range": "price between {0} and {0} + 4.5".format,
    "hours": lambda g: f"at >= {instant(g)} and at < {instant(g)} + '3 hours'",
    "days": lambda g: f"day > '{day(g)}'::timestamptz and day < '{day(g + 4)}'",
    "contains": "tags @> array[{}]".format,
    "document": "doc @> '{{\"k\": {}}}'".format,
    "words": lambda g: f"words @@ 'w{g} | w{g + 1}'::tsquery",
    "range": "span && int4range({0}, {0} + 3)".format,
    "element": "span @> {}".format,
    "box": "spot <@ box(point({0}, 0), point({0} + 3, 9))".format,
    "key or index": lambda g: f"id = {g} or code = 'c{g + 1}'",
    "gin or index": lambda g: f"tags @> array[{g}] or big = {g * 1000003}",
}

BATCHES = {
    "limit": "select id from item order by big limit 10",
    "queue": "select id from item order by big limit 10 for update skip locked",
    "distinct": "select distinct id from staged",
    "group": "select id from staged group by id",
    "union": "select id from staged union select 8",
    "union all": "select id from staged union all select 8",
    "offset": "select id from staged order by id offset 2",
    "window": "select row_number() over () id from staged",
}
JOINS = {
    "in": "{column} in (select id from ({batch}) b)",
    "exists": "exists (select from ({batch}) b where b.id = item.{column})",
    "any": "{column} = any (array(select id from ({batch}) b))",
}


def in_routine(declarations, body):
    return f"do $$ declare {declarations}; begin {body} end $$"


FORMS = {
    "select": "select id, amount from item where {}".format,
    "count": "select count(*) from item where {}".format,
    "sum": "select sum(amount), max(name) from item where {}".format,
    "group": "select n, count(*) from item where {} group by n".format,
    "top": "select id from item where {} order by amount, id limit 2".format,
    "lock": "select id from item where {} for update".format,
    "update": "update item set amount = amount + 1 where {} returning id".format,
    "delete": "delete from item where {} returning id".format,
    "join": """select i.id, l.amount from (select * from item where {}) i
               left join line l using (cart, n)""".format,
    "prepared": """prepare p (int) as select id + $1 from item where {};
                   execute p (1)""".format,
    "cursor": "declare c cursor for select id from item where {}; fetch all c".format,
    "routine": lambda where: in_routine(
        "s int", f"select sum(amount) into s from item where {where};"),
    "policy": """set local role reader;
                 select id from item where {}""".format,
}
ORDERS = ["order by id", "order by id desc", "order by big", "order by cart, n", ""]
CONSUMERS = {
    "exit": lambda query: in_routine("r record; i int := 0", f"""
        for r in {query} loop i := i + 1; exit when i = 5; end loop;"""),
    "late exit": lambda query: in_routine("r record; i int := 0", f"""
        for r in {query} loop i := i + 1; exit when i = 300; end loop;"""),
    "return": lambda query: in_routine("r record", f"""
        for r in execute '{query}' loop return; end loop;"""),
    "into": lambda query: in_routine("r record", query.replace(
        " from", " into r from") + ";"),
    "cursor loop": lambda query: in_routine(f"c cursor for {query}", """
        for r in c loop exit; end loop;"""),
    "fetch": "declare c cursor for {}; move 5 in c".format,
    "limit": "select count(*) from ({} limit 5) s".format,
}

VALUES = """a int[] := array(select generate_series(1, {0}));
    j jsonb := (select jsonb_agg(jsonb_build_object('id', g))
                from generate_series(1, {0}) g);
    o jsonb := (select jsonb_object_agg('k' || g, g) from generate_series(1, {0}) g);
    d jsonb := jsonb_build_object('items', j, 'total', 1);
    n int := {0}; s bigint := 0; before bigint"""
ACCESSES = {
    "element": "s := s + a[n - i];",
    "slice": "s := s + cardinality(a[n - i:n - i + 1]);",
    "assign": "a[n - i] := i;",
    "swap": "s := a[i]; a[i] := a[n - i]; a[n - i] := s;",
    "extend": "a[n + i] := i;",
    "append": "a := a || i;",
    "in a query": "s := s + (select a[n - i] from staged limit 1);",
    "jsonb element": "s := s + (j -> (n - i) ->> 'id')::int;",
    "jsonb last": "s := s + (j -> -1 ->> 'id')::int;",
    "jsonb length": "s := s + jsonb_array_length(j);",
    "jsonb member": "s := s + (o ->> ('k' || n - i))::int;",
    "jsonb key": "s := s + (o ? ('k' || n - i))::int;",
    "jsonb nested": "s := s + (d -> 'items' -> (n - i) ->> 'id')::int;",
    "jsonb subscript": "s := s + d['items'][n - i]['id']::int;",
    "jsonb path": "s := s + (d #>> array['items', (n - i)::text, 'id'])::int;",
}
ROUNDS = {
    "lookup": "select amount into s from item where code = 'c' || i;",
    "update": "update item set amount = i where id = i;",
    "one row": "update item set amount = i where id = 1;",
    "insert and sum": f"""insert into line values ({OWN} + i, 0, 1);
        select sum(amount) into s from line where cart = {OWN} + i;""",
    "insert and find": f"""
        insert into item (id, tags, price) values ({OWN} + i, array[{OWN} + i], -i);
        select count(*) into s from item
        where tags @> array[{OWN} + i] or price = -i;""",
    "queue": """delete from line where (cart, n) =
        (select cart, n from line where cart >= i / 3 order by cart, n limit 1);""",
    "fill": "a[i] := i;",
    "append": "a := array_append(a, i);",
}
EVENTS = [
    "select amount from event where id = 77",
    "select sum(amount) from event where id between 70 and 79",
    "select amount from event where id = any ('{7, 77}')",
    "select min(id) from event where id < 90",
    "update event set amount = 0 where id = 77",
    "delete from event where id in (7, 77)",
    "insert into event values (77, 0, 0) on conflict (id) do update set amount = 1",
]


def pick(r, choices):
    return r.choice(sorted(choices.items()))


def on_both_tables(sql):
    return Run("small", "", sql), Run("large", "", sql)


def first_row(r):
    """Sometimes near the hour that the clock skips in Berlin."""
    return r.choice([r.randrange(1, ROWS - 100), r.randrange(1344, 1353)])


def growing_table(r):
    (name, where), (form, sql) = pick(r, CONDITIONS), pick(r, FORMS)
    return f"table, {name}, {form}", 1, on_both_tables(sql(where(first_row(r))))


def growing_outer_table(r):
    (name, batch), (join, where) = pick(r, BATCHES), pick(r, JOINS)
    form, sql = pick(r, FORMS)
    where = where.format(column=r.choice(["id", "price"]), batch=batch)
    return f"table, {join} {name}, {form}", 1, on_both_tables(sql(where))


def growing_unread_rows(r):
    (name, consumer), order = pick(r, CONSUMERS), r.choice(ORDERS)
    sql = consumer(f"select * from item {order}")
    return f"table, {name}, {order or 'unordered'}", 1, on_both_tables(sql)


def growing_list(r):
    (name, where), (form, sql) = pick(r, LISTS), pick(r, FORMS)
    numbers = r.sample(range(1, 10 * ROWS), 10 * r.randrange(103, 125))
    return f"list, {name}, {form}", 10, [
        Run("large", "", sql(where(gs))) for gs in (numbers[::10], numbers)]


def growing_writes(r):
    (name, where), (form, sql) = pick(r, CONDITIONS), pick(r, FORMS)
    inserts = r.random() < 0.5
    sql = sql(where(OWN + 7 if inserts else 7))
    return f"writes, {name}, {form}", 1, [
        Run("large", insert(OWN, n) if inserts else
            f"update item set amount = 1 where id <= {n}", sql) for n in (150, 1500)]


def growing_value(r):
    name, access = pick(r, ACCESSES)
    # The first iterations pay for what later ones reuse, as does the set-up.
    return f"value, {name}", 1, [
        Run("small", "", in_routine(VALUES.format(n), f"""
            for i in 1..200 loop
                if i = 100 then before := public.steps(); end if;
                {access}
            end loop;
            raise notice '%', public.steps() - before;""")) for n in (400, 4000)]


def growing_loop(r):
    name, body = pick(r, ROUNDS)
    return f"iterations, {name}", 10, [
        Run("small", "", in_routine(
            "s int; a int[]", f"for i in 1..{n} loop {body} end loop;"))
        for n in (60, 600)]


def growing_partitions(r):
    sql = r.choice(EVENTS)
    return f"partitions, {sql}", 1, (Run("small", "", sql), Run("divided", "", sql))


FAMILIES = [growing_table] * 4 + [growing_writes] * 3 + [growing_list] * 2 + [
    growing_outer_table, growing_outer_table, growing_unread_rows, growing_value,
    growing_value, growing_loop, growing_partitions]


def trial(seed):
    r = random.Random(seed)
    kind, growth, runs = FAMILIES[seed % len(FAMILIES)](r)
    # A small table, or a long list, is worth a scan. The question is whether the
    # planner can avoid that, so it is told to.
    must_seek = kind.startswith("list") or r.random() < 0.3
    settings = "set local enable_seqscan = off" if must_seek else "select"
    return Trial(kind, growth, settings, *runs)
