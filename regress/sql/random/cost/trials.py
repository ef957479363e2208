"""Makes a trial from a seed: one statement at two sizes."""
import random
from collections import namedtuple

from seed_ranges import FIRST_OF_18

from . import applications, limits, tables, version18
from .conditions import LISTS, condition
from .forms import FORMS, UNORDERED_FORMS, in_routine
from .idioms import IDIOMS, MIGRATIONS
from .tables import OWN, ROWS

# `before` runs first, and does not count. Runs with the same one share it.
Run = namedtuple("Run", "schema before sql")
# `growth` is the factor by which the work has to grow. `iterates` says that a request
# for each row is no fault.
Trial = namedtuple("Trial", "kind growth iterates small large")


class Dice(random.Random):
    """Records its choices as the trial's kind, and takes the wanted ones first."""

    def __init__(self, seed, wanted):
        super().__init__(seed)
        self.wanted, self.kind = wanted, []

    def pick_item(self, choices, **weights):
        names = sorted(choices)
        name = self.choices(names, [weights.get(n, 1) for n in names])[0]
        if len(self.kind) < len(self.wanted):
            name = self.wanted[len(self.kind)]
        self.kind.append(name)
        return name, choices[name]

    def pick(self, choices, **weights):
        return self.pick_item(choices, **weights)[1]


ORDERS = {"by key": "order by id", "backwards": "order by id desc",
          "by index": "order by big", "by pair": "order by cart, n", "unordered": ""}
QUERIES = {
    **{name: f"select * from item {order}" for name, order in ORDERS.items()},
    **{f"locked {name}": f"select * from item {order} for update"
       for name, order in ORDERS.items() if order},
    "queue": "select * from item order by big for update skip locked",
    "join": "select i.id from item i join line l using (cart, n)",
    "sorted join": """select i.id from item i left join line l using (cart, n)
                      order by i.id""",
    "semi-join": "select id from item where id in (select cart from line) order by id",
    "union": "select id from item union all select cart from line order by 1",
}
CONSUMERS = {
    "exit": lambda query: in_routine("r record; i int := 0", f"""
        for r in {query} loop i := i + 1; exit when i = 5; end loop;"""),
    "late exit": lambda query: in_routine("r record; i int := 0", f"""
        for r in {query} loop i := i + 1; exit when i = 300; end loop;"""),
    "return": lambda query: in_routine("r record", f"""
        for r in execute '{query}' loop return; end loop;"""),
    "into": lambda query: in_routine("r record", query.replace(
        " from", " into r from", 1) + ";"),
    "cursor loop": lambda query: in_routine(f"c cursor for {query}", """
        for r in c loop exit; end loop;"""),
    "fetch": "declare c cursor for {}; move 5 in c".format,
    "limit": "select count(*) from ({} limit 5) s".format,
}

VALUES = """a int[] := array(select generate_series(1, {0}));
    j jsonb := (select jsonb_agg(jsonb_build_object('id', g))
                from generate_series(1, {0}) g);
    o jsonb := (select jsonb_object_agg('k' || g, g) from generate_series(1, {0}) g);
    d jsonb := jsonb_build_object('items', j, 'members', o, 'total', 1);
    n int := {0}; s bigint := 0; before bigint"""
WHOLE = """array_agg(g) a, jsonb_agg(g) j, jsonb_object_agg('k' || g, g) o
           from generate_series(1, {}) g"""
SUBSCRIPTS = {
    "array": "select sum(a[i]) from v, generate_subscripts(a, 1) i",
    "set": "select sum(a[i]) from (select a, generate_subscripts(a, 1) i from v) s",
    "element": "select count(j -> i) from v, generate_series(0, cardinality(a)) i",
    "member": "select sum((o ->> k)::int) from v, jsonb_object_keys(o) k",
    "several": "select count((j -> i) || (o -> ('k' || a[i]))) from v, unnest(a) i",
}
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
    "jsonb any key": "s := s + (o ?| array['x', 'k' || n - i])::int;",
    "jsonb all keys": "s := s + (o ?& array['k' || n, 'k' || n - i])::int;",
    "jsonb contains": "s := s + (o @> jsonb_build_object('k' || n - i, n - i))::int;",
    "jsonb contained": "s := s + (jsonb_build_object('x' || i, i) <@ o)::int;",
    "jsonb contains nested": """s := s + (d @> jsonb_build_object(
        'members', jsonb_build_object('k' || n - i, n - i)))::int;""",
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
EVENTS = {
    "key": "select amount from event where id = 77",
    "range": "select sum(amount) from event where id between 70 and 79",
    "any": "select amount from event where id = any ('{7, 77}')",
    "any bigint": "select amount from event where id = any ('{7, 77}'::bigint[])",
    "subquery": "select amount from event where id = (select max(id) from staged)",
    "join": "select sum(amount) from staged join event using (id)",
    "minimum": "select min(id) from event where id < 90",
    "first": "select id from event order by id limit 3",
    "update": "update event set amount = 0 where id = 77",
    "move": "update event set id = 7 + (select 70) where id = 77",
    "delete": "delete from event where id in (7, 77)",
    "upsert": """insert into event values (77, 0, 0)
                 on conflict (id) do update set amount = 1""",
}
LEDGER_CHANGES = {
    "insert": lambda table, n: tables.insert_entries(table, 2 * OWN, n),
    "update": "update {} set amount = 1 where id <= {}".format,
    "delete": "delete from {} where id <= {}".format,
}

# A small table, or a long list, is worth a scan. The question is whether the planner
# can avoid that, so it is told to.
MUST_SEEK = "set local enable_seqscan = off;"
WRITES = (150, 1500)


def update_items(n):
    return f"update item set amount = 1 where id <= {n}"


# Writes beside a batch of subqueries that each want the first rows of a range.
BATCH_WRITES = {
    "inserts": lambda n: tables.insert("plain", OWN, n),
    "updates": update_items,
    "gaps": "delete from item where id <= {} and id % 50 < 40".format,
}
FIRST_ROWS = {
    "next": "select id from item where id >= k order by id limit 2",
    "previous": "select id from item where id < k order by id desc limit 2",
    "next by index": "select id from item where price > k order by price limit 3",
    "previous by index": """select id from item where price <= k
                            order by price desc limit 1""",
    "first": "select id from item where id >= 40 order by id limit 1",
    "least": "select min(price) from item where price >= 40",
    "any": "select exists (select from item where id >= 40)",
}

# Conditions on `kind`, whose few keys recur in many rows of `fact`.
KIND_TESTS = {
    "in": "id in (select {0} from fact)",
    "filtered in": "id in (select {0} from fact where amount < 90)",
    "not in": "id not in (select {0} from fact where {0} is not null)",
    "exists": "exists (select from fact where {0} = kind.id)",
    "not exists": "not exists (select from fact where {0} = kind.id)",
}
KIND_FORMS = {
    "select": "select id from kind where {}",
    "update": "update kind set amount = 1 where {} returning id",
    "delete": "delete from kind where {} returning id",
    "lock": "select id from kind where {} for update",
}
FACT_WRITES = {
    "table": None,
    "inserts": lambda n: tables.insert_facts(OWN, n),
    "early inserts": lambda n: tables.insert_facts(-n, n),
    "updates": "update fact set amount = 1 where id <= {}".format,
}


def seeking(r):
    return r.pick({"free": "", "seeking": MUST_SEEK}, free=2)


def on_both_sizes(layout, sql):
    return [Run(f"{layout}_{size}", "", sql) for size in tables.SIZES]


def first_row(r):
    """Sometimes near the hour that the clock skips in Berlin."""
    return r.pick({"any row": r.randrange(1, ROWS - 100),
                   "clock change": r.randrange(1344, 1353)}, **{"any row": 3})


def layout_for(r, sql):
    return r.pick({name: name for name in tables.LAYOUTS
                   if tables.suits(name, sql)}, plain=3, open=0.5)


def growing_table(r):
    where = condition(r, first_row(r))
    sql = r.pick(FORMS)(where)
    return 1, False, on_both_sizes(layout_for(r, sql), seeking(r) + sql)


def growing_writes(r):
    inserts = r.pick({"inserts": True, "updates": False})
    where = condition(r, OWN + 7 if inserts else 7)
    sql = r.pick(FORMS)(where)
    layout, sql = layout_for(r, sql), seeking(r) + sql
    return 1, False, [
        Run(f"{layout}_large", tables.insert(layout, OWN, n) if inserts else
            update_items(n), sql) for n in WRITES]


def growing_unread_rows(r):
    sql = r.pick(CONSUMERS)(r.pick(QUERIES))
    return 1, False, on_both_sizes(layout_for(r, sql), seeking(r) + sql)


def growing_idiom(r):
    sql = r.pick(IDIOMS)
    layout = r.pick({name: name for name in ("plain", "divided", "keyless")
                     if tables.suits(name, sql)}, plain=4)
    before = r.pick({"table": None, "updates": update_items,
                     "inserts": lambda n: tables.insert(layout, OWN, n)}, table=2)
    sql = seeking(r) + sql
    if not before:
        return 1, False, on_both_sizes(layout, sql)
    return 1, False, [Run(f"{layout}_large", before(n), sql) for n in WRITES]


def growing_list(r):
    where, form = r.pick(LISTS), r.pick(UNORDERED_FORMS)
    # The gateway tests the transaction's own rows, so these steps count.
    own = r.pick({"stored": False, "own": True}, stored=9)
    numbers = r.sample(range(1, WRITES[1] if own else 100 * ROWS),
                       10 * r.randrange(103, 125))
    both = [MUST_SEEK + form(where(gs)) for gs in (numbers[::10], numbers)]
    layout = layout_for(r, both[0])
    before = update_items(WRITES[1]) if own else ""
    return 10, False, [Run(f"{layout}_large", before, sql) for sql in both]


def growing_value(r):
    access = r.pick(ACCESSES)
    # The first iterations pay for what later ones reuse, as does the set-up.
    return 1, True, [
        Run("events_small", "", in_routine(VALUES.format(n), f"""
            for i in 1..200 loop
                if i = 100 then before := public.steps(); end if;
                {access}
            end loop;
            raise notice 'steps: %', public.steps() - before;""")) for n in (400, 4000)]


def growing_subscripts(r):
    sql = r.pick(SUBSCRIPTS)
    sql = f"with v as materialized (select {WHOLE}) {sql}"
    return 10, False, [Run("events_small", "", sql.format(n)) for n in (300, 3000)]


def growing_loop(r):
    body = r.pick(ROUNDS)
    return 10, True, [
        Run("plain_small", "", MUST_SEEK + in_routine(
            "s int; a int[]", f"for i in 1..{n} loop {body} end loop;"))
        for n in (40, 400)]


def growing_partitions(r):
    return 1, False, on_both_sizes("events", r.pick(EVENTS))


def growing_application(r):
    sql = applications.statement(r, r.randrange(20, ROWS // 2))
    return 1, False, on_both_sizes("blog", seeking(r) + sql)


def growing_application_writes(r):
    sql = applications.statement(r, r.randrange(20, ROWS // 2))
    sql = seeking(r) + sql
    return 1, False, [Run("blog_large", tables.insert_posts(OWN + 9000, n), sql)
                      for n in WRITES]


def growing_batch_writes(r):
    before, first = r.pick(BATCH_WRITES), r.pick(FIRST_ROWS)
    sql = f"""select k, array({first}) from (select id * 19 k from staged
              union all values (1600), ({OWN} + 5), (2 * {OWN})) s"""
    return 1, False, [Run("plain_large", before(n), MUST_SEEK + sql) for n in WRITES]


def growing_repeats(r):
    before, test = r.pick(FACT_WRITES), r.pick(KIND_TESTS)
    column = r.pick({"by key": "part", "by index": "up", "descending": "down"})
    sql = r.pick(KIND_FORMS).format(test.format(column))
    sql = seeking(r) + sql
    return 1, False, ([Run("facts_large", before(n), sql) for n in WRITES]
                      if before else on_both_sizes("facts", sql))


def growing_migration(r):
    before, sql = r.pick(MIGRATIONS)
    return 1, False, [Run(f"plain_{size}", before, sql) for size in tables.SIZES]


def growing_change(r):
    sql, n = r.pick(applications.BULK), r.randrange(40, 130)
    return 10, False, [Run("blog_large", "", MUST_SEEK + sql.format(n=size))
                       for size in (n, 10 * n)]


def growing_triggers(r):
    table = r.pick_item(tables.TRIGGERS)[0]
    action, change = r.pick_item(tables.ACTIONS)[0], r.pick(LEDGER_CHANGES)
    grows = r.pick({name: name for name in ("table", "writes", "rows")}, rows=0.5)
    prefix = f"{seeking(r)} set local trial.action = '{action}';"
    sql, iterates = prefix + change(table, 6), table != "transition"
    if grows == "table":
        return 1, iterates, on_both_sizes("ledger", sql)
    if grows == "writes":
        return 1, iterates, [
            Run("ledger_large", tables.insert_entries(table, OWN, n), sql)
            for n in WRITES]
    return 10, iterates, [Run("ledger_large", "", MUST_SEEK + prefix + change(table, n))
                          for n in (40, 400)]


def growing_virtual(r):
    where = condition(r, first_row(r))
    sql = r.pick(version18.FORMS).format(where)
    return 1, False, on_both_sizes("virtual", seeking(r) + sql)


def growing_periods(r):
    sql = r.pick(version18.POINTS).format(k=r.randrange(20, ROWS // 5))
    before, sql = r.pick({"table": None, **version18.WRITES}, table=3), seeking(r) + sql
    return 1, False, ([Run("periods_large", before(n), sql) for n in WRITES]
                      if before else on_both_sizes("periods", sql))


def growing_period_change(r):
    sql, n = r.pick(version18.BULK), r.randrange(40, 130)
    return 10, False, [Run("periods_large", "", MUST_SEEK + sql(size))
                       for size in (n, 10 * n)]


def growing_migration_of_18(r):
    return 1, False, on_both_sizes("periods", r.pick(version18.MIGRATIONS))


def crossing(schema, choices):
    def make(r):
        limit, sql = r.pick(choices)
        margin = 1 + r.randrange(1 + limit // 16)
        return 1.5, r.kind[-1] == "recursion", [
            Run(schema, "", MUST_SEEK + sql(limit + n)) for n in (-margin, margin)]
    return make


# With their weights. Costly families, and those with few kinds, are rare.
FAMILIES = {
    "table": (growing_table, 5000),
    "writes": (growing_writes, 3000),
    "application": (growing_application, 500),
    "application writes": (growing_application_writes, 300),
    "triggers": (growing_triggers, 400),
    "batches": (growing_batch_writes, 30),
    "idiom": (growing_idiom, 500),
    "repeats": (growing_repeats, 100),
    "list": (growing_list, 300),
    "unread rows": (growing_unread_rows, 150),
    "limit": (crossing("plain_large", limits.PLAIN), 100),
    "partitions": (growing_partitions, 50),
    "value": (growing_value, 40),
    "subscripts": (growing_subscripts, 10),
    "migration": (growing_migration, 10),
    "change": (growing_change, 40),
    "iterations": (growing_loop, 20),
    "huge": (crossing("huge_large", limits.HUGE), 2),
}
FAMILIES_OF_18 = {
    "virtual": (growing_virtual, 100),
    "periods": (growing_periods, 80),
    "period change": (growing_period_change, 3),
    "migration of 18": (growing_migration_of_18, 5),
}


def trial(seed, wanted=()):
    r = Dice(seed, wanted)
    of_18 = wanted[0] in FAMILIES_OF_18 if wanted else seed >= FIRST_OF_18
    families = FAMILIES_OF_18 if of_18 else FAMILIES
    make, _ = r.pick(families, **{name: f[1] for name, f in families.items()})
    growth, iterates, runs = make(r)
    return Trial(", ".join(r.kind), growth, iterates, *runs)
