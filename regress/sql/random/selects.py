"""Random SELECT statements for queries.py.

Wherever a result could depend on the order of rows, the query sorts by enough to
make that order total. Inner sorts are spelt ORDER BY in capitals, because
compare.py takes the lower-case words to mean that the result is ordered.
"""
from collections import namedtuple

from expressions import NAMES, ORDERED, TYPES, Column, Expressions, constant

# rows: an upper estimate, which keeps joins small.
Relation = namedtuple("Relation", "sql columns rows")
ROWS_MAX = 4000

AGGREGATES = {
    "int": ("count(*){f}::int", "count({int}){f}::int", "min({int}){f}",
            "count(distinct {text}){f}::int", "(sum({int}){f} % 9973)::int",
            "max({int}){f}", "bit_xor({int}){f}",
            "percentile_disc(0.4) within group (ORDER BY {int}){f}",
            "mode() within group (ORDER BY {int}){f}"),
    "text": ("min({text}){f}", "max({text}){f}",
             "md5(string_agg({text:x}, ',' ORDER BY {x}){f})"),
    "num": ("sum({num}){f}", "round(avg({int}){f}, 2)", "max({num}){f}",
            "round(stddev_pop({num}){f}, 2)"),
    "date": ("min({date}){f}", "max({date}){f}"),
    "bool": ("bool_and({bool}){f}", "bool_or({bool}){f}"),
    "array": ("(array_agg({int:x} ORDER BY {x} desc){f})[1:3]::int[]",
              "(array_agg(distinct {int}){f})[1:2]::int[]"),
    "json": ("jsonb_build_object('n', count({json}){f})",),
}
BOUNDS = ("unbounded preceding", "3 preceding", "1 preceding", "current row",
          "2 following", "unbounded following")


def named(alias, kinds):
    return [Column(f"{alias}.c{i}", kind) for i, kind in enumerate(kinds)]


def column_list(kinds):
    return ", ".join(f"c{i}" for i in range(len(kinds)))


class Selects:
    def __init__(self, r, tables):
        self.r = r
        self.tables = list(tables)  # of Relation, with bare column names
        self.aliases = 0
        self.budget = 0  # of nested queries in the statement

    def alias(self):
        self.aliases += 1
        return f"r{self.aliases}"

    def may_nest(self):
        self.budget -= 1
        return self.budget >= 0

    def kinds(self):
        return ["int"] + [self.r.choice(TYPES) for _ in range(self.r.randrange(3))]

    def over(self, columns):
        return Expressions(self.r, columns, self.subquery)

    def direction(self):
        return self.r.choice(["", "", " desc", " nulls first", " desc nulls last"])

    def total_order(self, kinds):
        return ", ".join(f"{i + 1}{self.direction()}" for i in range(len(kinds)))

    # ---- FROM ----

    def table(self, most=ROWS_MAX):
        t = self.r.choice([t for t in self.tables if t.rows <= max(most, 40)])
        alias = self.alias()
        columns = [Column(f"{alias}.{c.sql}", c.type) for c in t.columns]
        return Relation(f"{t.sql} {alias}", columns, t.rows)

    def item(self, outer, left, most):
        """One FROM item. It may read the columns `left` by LATERAL."""
        r, luck = self.r, self.r.random()
        if luck < 0.7 or not self.may_nest():
            return self.table(most)
        alias = self.alias()
        if luck < 0.76:
            e = Expressions(r, left)
            call = r.choice([f"unnest({e.column('array')})",
                             f"generate_series(1, {e.column('int')} % 4)"])
            return Relation(f"{call} with ordinality {alias} (c0, n)",
                            named(alias, ["int"]), 4)
        lateral = left if r.random() < 0.5 else []
        kinds = self.kinds()
        query = self.query(kinds, outer + lateral, 40 if lateral else most)
        return Relation(f"{'lateral ' if lateral else ''}({query.sql}) {alias}"
                        f" ({column_list(kinds)})", named(alias, kinds), query.rows)

    def join(self, left, outer, most):
        r = self.r
        kind = r.choice(["join"] * 4 + ["left join"] * 3 + ["right join", "full join"])
        sideways = left.columns if kind in ("join", "left join") else []
        right = self.item(outer, sideways if left.rows <= 400 else [], most)
        if r.random() < 0.15 and self.may_nest():
            inner = self.join(self.table(40), outer, 400)
            right = inner._replace(sql=f"({inner.sql})")
        small = left.rows * right.rows <= ROWS_MAX * 4
        keys = [c for c in right.columns if c.sql.endswith((".id", ".c0", ".ref"))]
        mine = [c for c in left.columns if c.type == "int"]
        on = f"{r.choice(keys).sql} = {r.choice(mine).sql}"
        if kind != "full join" and r.random() < 0.05:
            on = "(%s)" % " or ".join(f"{on} + {i % 2}" for i in range(17))
        tenants = [[c.sql for c in side.columns if c.sql.endswith(".tenant")]
                   for side in (left, right)]
        if all(tenants):
            on += f" and {tenants[0][0]} = {tenants[1][0]}"
        extra = self.over(left.columns + right.columns + outer)
        if small and kind != "full join" and r.random() < 0.1:
            return Relation(f"{left.sql} {kind} {right.sql} on {extra.value('bool')}",
                            left.columns + right.columns, left.rows * right.rows)
        if r.random() < 0.3:
            on += " and " + Expressions(r, extra.columns).value("bool")
        return Relation(f"{left.sql} {kind} {right.sql} on {on}",
                        left.columns + right.columns, 3 * max(left.rows, right.rows))

    def source(self, outer, most):
        """FROM and WHERE."""
        r = self.r
        rel = self.item(outer, [], most)
        for _ in range(r.choice([0, 0, 1, 1, 2, 3])):
            if rel.rows <= most:
                rel = self.join(rel, outer, most)
        where = []
        if outer and r.random() < 0.8:
            where.append(f"{Expressions(r, rel.columns).column('int')}"
                         f" = {Expressions(r, outer).column('int')}")
        if r.random() < 0.6:
            where.append(self.over(rel.columns + outer[:3]).condition())
        return rel._replace(
            sql=f"from {rel.sql}" + (" where " + " and ".join(where) if where else ""))

    # ---- select lists ----

    def aggregate(self, kind, columns):
        """Reads a column of its own query, so that it belongs to that query."""
        r, e = self.r, Expressions(self.r, columns)
        text = r.choice(AGGREGATES[kind])
        for each in NAMES:
            value = e.value(each, 1)
            text = text.replace(f"{{{each}}}", value)
            if f"{{{each}:x}}" in text:
                text = text.replace(f"{{{each}:x}}", value).replace("{x}", value)
        only = f" filter (where {e.value('bool', 1)})" if r.random() < 0.2 else ""
        return f"({text.replace('{f}', only)})"

    def grouped(self, kinds, src):
        r, e = self.r, Expressions(self.r, src.columns)
        keys = r.sample(src.columns, min(len(src.columns), r.randrange(3)))
        outs = []
        for kind in kinds:
            fitting = [k.sql for k in keys if k.type == kind]
            outs.append(r.choice(fitting) if fitting and r.random() < 0.6
                        else self.aggregate(kind, src.columns))
        names = ", ".join(k.sql for k in keys)
        group = r.choice([names] * 4 + [f"rollup ({names})", f"cube ({names})",
                                        f"grouping sets (({names}), ())"])
        if keys and group != names and kinds[-1] == "int":
            outs[-1] = f"grouping({names})"
        having = (f" having {self.aggregate('int', e.columns)} > {r.randrange(4)}"
                  if r.random() < 0.25 else "")
        return Relation(f"select {', '.join(outs)} {src.sql}"
                        f"{' group by ' + group if keys else ''}{having}",
                        [], src.rows if keys else 1)

    def window(self, columns):
        """A function of the ordering value alone, so that ties do not matter."""
        r, e = self.r, Expressions(self.r, columns)
        key = e.column("int")
        partition = f"partition by {e.column(r.choice(ORDERED))} " * r.randrange(2)
        first, last = sorted(r.sample(range(len(BOUNDS)), 2))
        frame = (f" {r.choice(['range', 'groups'])} between {BOUNDS[first]} and"
                 f" {BOUNDS[last]}"
                 + r.choice(["", "", " exclude group", " exclude ties"]))
        call = r.choice(["rank()", "dense_rank()", "count(*)", f"max({e.value('int')})",
                         f"sum({e.value('int', 1)})", f"first_value({key})"])
        return (f"({call} over ({partition}ORDER BY {key}{self.direction()}"
                f"{frame * r.randrange(2)}) % 9973)::int")

    def plain(self, kinds, outer, most):
        r = self.r
        src = self.source(outer, most)
        luck = r.random()
        if luck < 0.3:
            return self.grouped(kinds, src)
        outs = [self.over(src.columns + outer[:3]).value(kind) for kind in kinds]
        if kinds[0] == "int" and luck < 0.42:
            outs[0] = self.window(src.columns)
        elif kinds[0] == "int" and luck < 0.46:
            outs[0] = f"unnest({Expressions(r, src.columns).column('array')})"
        distinct = "distinct " if r.random() < 0.12 else ""
        return Relation(f"select {distinct}{', '.join(outs)} {src.sql}", [], src.rows)

    # ---- queries ----

    def with_query(self, kinds, outer, most):
        name, own = self.alias(), self.kinds()
        columns = [Column(f"c{i}", kind) for i, kind in enumerate(own)]
        if self.r.random() < 0.3:
            t = self.table()
            key, ref = t.columns[0].sql, Expressions(self.r, t.columns).column("int")
            own, columns, rows = ["int"], columns[:1], 40
            head = (f"with recursive {name} (c0) as (select {constant(self.r, 'int')}"
                    f" union select {ref} % 40 from {name}, {t.sql} where {key} = c0)")
        else:
            body = self.query(own, outer, most)
            rows = body.rows
            head = (f"with {name} ({column_list(own)}) as"
                    f" {self.r.choice(['', '', 'materialized '])}({body.sql})")
        self.tables += [Relation(name, columns, rows)] * 4
        main = self.plain(kinds, outer, most)
        del self.tables[-4:]
        return main._replace(sql=f"{head} {main.sql}")

    def query(self, kinds, outer, most=ROWS_MAX):
        """A query with columns of these types, which may read `outer`."""
        r, luck = self.r, self.r.random()
        if luck < 0.12 and self.may_nest():
            sides = [self.query(kinds, outer, most) for _ in range(2)]
            operation = r.choice(["union", "intersect", "except"])
            operation += r.choice(["", " all"])
            q = Relation(f"({sides[0].sql}) {operation} ({sides[1].sql})", [],
                         sides[0].rows + sides[1].rows)
        elif luck < 0.24 and self.may_nest():
            q = self.with_query(kinds, outer, most)
        else:
            q = self.plain(kinds, outer, most)
        if r.random() < 0.2:
            count = r.randrange(25)
            limit = r.choice([f"limit {count}", f"limit {count} offset 2",
                              f"fetch first {count + 1} rows with ties"])
            q = q._replace(sql=f"{q.sql} ORDER BY {self.total_order(kinds)} {limit}")
        return q

    def subquery(self, kind, outer):
        r, e = self.r, Expressions(self.r, outer)
        if not self.may_nest():
            return e.value(kind, 1)
        visible = outer if r.random() < 0.7 else []
        most = r.choice([40, 40, 400]) if visible else ROWS_MAX
        if kind == "bool":
            compared = r.choice(ORDERED)
            test = r.choice(["in", "in", "not in", "> any", "<= all", "exists",
                             "exists", "not exists", "row"])
            if test.endswith("exists"):
                return f"{test} (select {self.source(visible, ROWS_MAX).sql})"
            if test == "row":
                query = self.query(["int", compared], visible, most)
                return (f"(({e.column('int')}, {e.column(compared)})"
                        f" {r.choice(['in', 'not in'])} ({query.sql}))")
            query = self.query([compared], visible, most)
            return f"({e.column(compared)} {test} ({query.sql}))"
        if kind == "array":
            query = self.query(["int"], visible, most)
            return f"array(select * from ({query.sql}) s ORDER BY 1 limit 3)"
        query = self.query([kind], visible, most)
        return f"(select * from ({query.sql}) s ORDER BY 1{self.direction()} limit 1)"

    def statement(self):
        r = self.r
        self.budget = r.choice([0, 1, 2, 3])
        kinds = self.kinds()
        luck = r.random()
        if luck < 0.25:
            return self.page()
        query = self.query(kinds, [])
        if luck < 0.35:
            return (f"select distinct on (1) * from ({query.sql}) s"
                    f" order by {self.total_order(kinds)}")
        return query.sql

    def page(self):
        """The first rows by the columns of a table, as applications ask for them."""
        r, src = self.r, self.source([], ROWS_MAX)
        first = r.choice([src.columns[0], r.choice(src.columns)])
        way = self.direction()
        keys = [first, src.columns[0]]
        return (f"select {', '.join(k.sql for k in keys)} {src.sql}"
                f" order by 1{way}, 2{way} limit {r.randrange(1, 30)}")
