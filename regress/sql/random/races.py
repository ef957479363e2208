"""Generates schemas, and short transactions that compete for the same few rows."""
import functools
import itertools
import random
from collections import namedtuple

ROLE = "racer"
# Consecutive seeds share a schema, because creating it takes longer than a race.
SEEDS_PER_SCHEMA = 10
LEVELS = (None, "read committed", "repeatable read", "serializable")
# Lower seeds have only plain tables, so that recorded seeds keep their races.
FIRST_VARIED_SEED = 10 ** 9
KINDS = ("plain", "plain", "open", "distributed")

Schema = namedtuple("Schema", "ddl partitioned keyed unique kind")

ROWS = """delete from part; delete from item; delete from shelf;
insert into shelf values (1), (2), (3);
insert into item values (1, 1, 1, 10), (2, 2, 1, 20), (3, 3, 2, 30);
insert into part values (1, 1), (2, 2); delete from audit"""
STATE = " union all ".join(f"select '{t}' || row({t}.*)::text from {t}"
                           for t in ("shelf", "item", "part", "audit"))

AUDIT = "insert into audit values (tg_op, old.id, old.n); return coalesce(new, old)"
TRIGGERS = (
    None, None,
    ("before update or delete", AUDIT),
    ("before update or delete", AUDIT),
    ("after update or delete", AUDIT),
    ("before update", "new.n := new.n + 2; return new"),
    ("before update",
     "if old.n = 20 and new.n > 20 then return null; end if; return new"))


def create_table(kind, oracle, name, columns, keyed=True, reference="", more=""):
    """Returns the statements for a table of `id` and `columns`. `reference` is a parent
    table with options, and the referencing column has the parent's name."""
    parent = reference.partition(" ")[0]
    tenant = "tenant, " * (kind == "distributed")
    constraints = [f"primary key ({tenant}id)"] * keyed
    if tenant:
        # The rows of all tables share one shard.
        columns = [*columns, "tenant int default 1"]
        reference = reference.replace("set null", f"set null ({parent})")
        more += " with (distribute_by = (tenant))" * (not oracle)
    if parent:
        constraints.append(f"foreign key ({tenant}{parent}) references {reference}")
    if kind == "open" and not oracle:
        return [f"create table {name} ({constraints[0]})",
                f"insert into {name} (id) values (0)", f"delete from {name}",
                *(f"alter table {name} add {c}" for c in columns + constraints[1:])]
    return [f"create table {name} ({', '.join(['id int', *columns, *constraints])})"
            + more]


def schema(seed, oracle=False):
    """With `oracle`, the statements leave out what PostgreSQL does not have."""
    r = random.Random(f"schema {seed // SEEDS_PER_SCHEMA}")
    kind = r.choice(KINDS) if seed >= FIRST_VARIED_SEED else "plain"
    partitioned = r.random() < .3 and kind != "open"
    keyed = r.random() < .85 or kind != "plain"
    unique = not partitioned and r.random() < .4
    create = functools.partial(create_table, kind, oracle)

    def reference(table):
        return r.choice(["", table, f"{table} deferrable initially deferred",
                         f"{table} on update cascade on delete cascade",
                         f"{table} on update cascade on delete set null"])

    ddl = [*create("shelf", []),
           "create table audit (op text, id int, n int)",
           *create("item", ["code int" + " unique" * unique, "shelf int", "n int"],
                   keyed, reference("shelf"), " partition by range (id)" * partitioned),
           *create("part", ["item int"],
                   reference=reference("item") * (keyed and not partitioned)),
           "create view stocked as select * from item where n > 0"]
    if partitioned:
        ddl += ["create table low partition of item"
                " for values from (minvalue) to (1000)",
                "create table high partition of item default"]
    if r.random() < .3:
        ddl.append("create index on item (n)")
    if kind != "open" and (trigger := r.choice(TRIGGERS)):
        ddl += ["create function fire() returns trigger language plpgsql"
                f" as 'begin {trigger[1]}; end'",
                f"create trigger fire {trigger[0]} on item"
                " for each row execute function fire()"]
    if r.random() < .3:
        ddl += ["alter table item enable row level security",
                "create policy positive on item using (n > 0) with check (true)"]
    ddl.append(f"grant all on all tables in schema races to {ROLE}")
    return Schema(ddl, partitioned, keyed, unique, kind)


class Statements:
    """No statement's result depends on the order in which it visits rows."""

    def __init__(self, r, layout):
        self.r, self.layout = r, layout
        self.distributed = layout.kind == "distributed"
        self.hot = r.randint(1, 3)
        self.offsets = (10 << i for i in itertools.count())

    def key(self):
        return self.hot if self.r.random() < .85 else self.r.randint(1, 4)

    def table(self):
        return self.r.choice(["item", "item", "stocked"]
                             + ["low"] * self.layout.partitioned)

    def where(self):
        k = self.key()
        tenant = "tenant = 1 and " * (self.distributed and self.r.random() < .8)
        return tenant + self.r.choice([
            f"id = {k}", f"code = {k}", f"code = {k}", f"n = {k * 10}",
            f"id in ({k}, {k - 10}, {k + 10})", f"shelf = {(k + 1) // 2}",
            f"id = {k} and n = {k * 10}", "n > 0"])

    def new_key(self):
        step = self.r.choice(["+", "-", "+ 10000 +"])
        return f"id = id {step} {next(self.offsets)}"

    def assignment(self):
        if self.r.random() < .25:
            return self.new_key()
        return self.r.choice(["n = n + 1", "n = n * 2", "n = n - 1", "n = 0",
                              "shelf = 3",
                              f"code = code + {next(self.offsets)}"])

    def update(self):
        return (f"update {self.table()} set {self.assignment()} where {self.where()}"
                + self.r.choice(["", " returning *"]))

    def delete(self):
        return f"delete from {self.table()} where {self.where()}"

    def join(self):
        source = f"(values ({self.key()}), ({self.key()})) s (k)"
        on = self.r.choice(["id", "code", "shelf"])
        change = self.r.choice([f"update {self.table()} set {self.assignment()} from",
                                f"delete from {self.table()} using"])
        return f"{change} {source} where {on} = k"

    def merge(self):
        action = self.r.choice(["delete", f"update set {self.assignment()}"])
        return (f"merge into item using (select {self.key()} as k) s"
                f" on {self.r.choice(['id', 'code'])} = k"
                f" when matched {self.r.choice(['', 'and n % 10 = 0'])} then {action}"
                " when not matched then insert values (k + 4, k + 4, 1, 5)")

    def insert(self):
        clauses = ["", "on conflict do nothing"]
        key = "tenant, " * self.distributed + "id"
        for column in [key] * self.layout.keyed + ["code"] * self.layout.unique:
            update = f"on conflict ({column}) do update set n = item.n + 3"
            clauses += [update, update + " where item.n % 10 <> 0"]
        k = self.key()
        return (f"insert into item values ({k}, {k}, {self.r.randint(1, 4)}, 7)"
                f" {self.r.choice(clauses)}")

    def lock(self):
        mode = self.r.choice(["update", "no key update", "share"])
        return f"select * from {self.table()} where {self.where()} for {mode}"

    def nested(self):
        return self.r.choice([
            f"update item set n = n + 5 where code in"
            f" (select code from item where {self.where()} for update)",
            f"with gone as (delete from item where {self.where()} returning *)"
            " insert into audit select 'gone', id, n from gone",
            f"do 'begin update item set {self.assignment()}"
            f" where {self.where()}; end'"])

    def relative(self):
        k = self.key()
        return self.r.choice([f"insert into part values ({next(self.offsets)}, {k})",
                              f"update part set id = id + {next(self.offsets)}"
                              f" where item = {k}",
                              f"update part set item = {k} where id = 1",
                              f"delete from part where item = {k}",
                              f"delete from shelf where id = {k}",
                              f"update shelf set id = id + 10 where id = {k}",
                              "insert into shelf values (4)"])

    def read(self):
        return f"select * from item where {self.where()}"

    def removal(self):
        """Takes the contended row from its key."""
        return self.r.choice(["delete from item", f"update item set {self.new_key()}"]
                             ) + f" where code = {self.hot}"

    def any(self):
        return self.r.choice([self.update] * 5
                             + [self.delete, self.insert, self.relative] * 2
                             + [self.join, self.merge, self.lock, self.nested]
                             + [self.read])()


def transactions(seed):
    """Returns the statements of two or three transactions."""
    r = random.Random(seed)
    make = Statements(r, schema(seed))
    levels = r.choice([LEVELS, LEVELS[:2], LEVELS[1:2], LEVELS[2:3], LEVELS[3:]])
    result = []
    for _ in range(r.choice([2, 2, 3])):
        level = r.choice(levels)
        if not level:
            result.append([make.any()])
            continue
        body = [make.read()] * (level in LEVELS[2:] and r.random() < .6)
        body.append(make.removal() if not result and r.random() < .5 else make.any())
        body += [make.any()] * (r.random() < .4)
        body[0] = f"begin isolation level {level}; {body[0]}"
        result.append(body + ["commit" if r.random() < .9 else "rollback"])
    return result


def script(seed, txns):
    """Interleaves the transactions. Most overlap, and the first tends to lead."""
    r = random.Random(f"order {seed}")
    spread = r.choice([.5, 2, 10])
    times = [(i - len(statements) + t / 3 + r.random() * spread
              - (len(statements) == 1), t)
             for t, statements in enumerate(txns) for i in range(len(statements))]
    left = list(map(iter, txns))
    return [(t, next(left[t])) for _, t in sorted(times)]
