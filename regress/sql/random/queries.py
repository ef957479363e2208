"""Random scripts of queries: joins, subqueries, WITH, set operations, grouping,
windows, arrays and JSON, and the data changes that contain them.

A script runs its queries three times: as they are, with pushdown off, and with the
indexes dropped. PostgreSQL takes skaidb.pushdown as a custom setting.
"""
import random

from expressions import STEMS, Column, Expressions
from selects import Relation, Selects
from statements import Script

QUERIES = 12  # of a script
COLUMNS = (("id", "int"), ("ref", "int"), ("k", "int"), ("s", "text"), ("f", "bool"),
           ("n", "num"), ("d", "date"), ("a", "array"), ("j", "json"))
ROWS = {"q_few": 7, "q_some": 40, "q_many": 1200, "q_head": 60, "q_line": 300}
DISTRIBUTED = ("q_head", "q_line")
TABLES = (*ROWS, "q_copy")
INDEXED = ("ref", "ref", "k", "s", "k, s desc", "d, id", "n", "(k % 7)")


def relation(name):
    columns = [Column(*c) for c in COLUMNS]
    if name in DISTRIBUTED:
        columns.append(Column("tenant", "int"))
    return Relation(name, columns, ROWS.get(name, 40))


def create(r, name):
    columns = (f"id int, ref {r.choice(['int', 'smallint'])}, k int,"
               f" s {r.choice(['text', 'varchar(20)'])}, f bool, n numeric(10,2),"
               " d date, a int[], j jsonb")
    if name in DISTRIBUTED:
        return (f"create table {name} ({columns}, tenant int, primary key (tenant, id))"
                " with (distribute_by = (tenant))")
    key = r.choice([", primary key (id)"] * 4 + [""])
    return f"create table {name} ({columns}{key})"


def fill(r, name):
    def spread(modulus):
        return f"(g * {r.choice([7, 11, 13, 17, 37])} + {r.randrange(50)}) % {modulus}"

    def nullable(value):
        return f"case when {spread(r.choice([5, 9, 23]))} > 0 then {value} end"

    rows = ROWS[name]
    values = [
        "g", nullable(spread(max(10, rows // 3))), nullable(spread(max(6, rows // 8))),
        nullable(f"(array{STEMS})[1 + g % {len(STEMS)}] || {spread(30)}"),
        nullable(f"{spread(3)} = 0"), nullable(f"({spread(200)}) / 4.0"),
        nullable(f"date '2024-01-01' + {spread(90)}"),
        nullable(f"(array[{spread(5)}, {nullable(spread(8))}, g % 9])[1:g % 4]"),
        nullable(f"jsonb_strip_nulls(jsonb_build_object('n', {spread(6)},"
                 f" 's', {nullable('g::text')}))")]
    if name in DISTRIBUTED:
        values.append(spread(6))
    return (f"insert into {name} select {', '.join(values)}"
            f" from generate_series(1, {rows}) g")


def change(r, selects):
    """A data change whose source has one row for each key."""
    selects.budget = 1
    name = r.choice(["q_some", "q_many", "q_line"])
    target = [Column(f"t.{c.sql}", c.type) for c in relation(name).columns]
    query = selects.query(["int", "text"], [])
    source = (f"(select c0, max(c1) c1 from ({query.sql}) x"
              " (c0, c1) where c0 between 1 and 2000 group by c0) u")
    both = Expressions(r, target + [Column("u.c0", "int"), Column("u.c1", "text")])
    assign = f"k = {both.value('int')} % 50, s = left({both.value('text')}, 9)"
    return r.choice([
        f"update {name} t set {assign} from {source} where t.ref = u.c0 returning t.*",
        f"update {name} t set (k, f) = (select count(*), bool_or(f) from q_some"
        f" where ref = t.ref) where {selects.over(target).condition()}",
        f"delete from {name} t using {source} where t.id = u.c0"
        f" and {both.value('bool')} and t.id % 3 = 0 returning t.id, u.c1",
        f"merge into q_some t using {source} on t.id = u.c0"
        " when matched and t.f then update set s = left(u.c1, 9)"
        " when matched and t.k = 1 then delete"
        " when not matched and u.c0 < 50 then insert (id, k) values (u.c0, 2)",
        f"with gone as (delete from {name} where id % 17 = {r.randrange(17)}"
        " returning *), kept as (update q_few set k = k + 1"
        " where id in (select ref from gone))"
        f" select count(*), (select count(*) from {name}) from gone"])


def script(seed):
    r = random.Random(seed)
    out = [statement for name in ROWS for statement in (create(r, name), fill(r, name))]
    indexes = [(f"{name}_{i}", name, columns) for name in ROWS
               for i, columns in enumerate(r.sample(INDEXED, r.randrange(4)))
               if ROWS[name] > 50]
    out += ["create index %s on %s (%s)" % index for index in indexes]
    out += [f"analyze {', '.join(ROWS)}",
            f"create {r.choice(['', 'temp '])}table q_copy as select * from q_some",
            "create view q_view as select * from q_many where id % 4 = 0"]
    view = relation("q_view")._replace(rows=300)
    selects = Selects(r, [*map(relation, TABLES), view])
    if r.random() < 0.3:
        out.append("set work_mem = '64kB'")
    # Inside a block the queries also read the transaction's own writes.
    block = r.random() < 0.3
    queries = [selects.statement() for _ in range(QUERIES)]
    out += ["begin"] * block + [change(r, selects) for _ in range(2)] + queries
    out += ["commit"] * block + ["set skaidb.pushdown = off"] + queries
    out += ["set skaidb.pushdown = on"] + [f"drop index {i[0]}" for i in indexes]
    return Script(out + queries + [f"select * from {name}" for name in ROWS], [])
