"""Random queries and schema changes for dumps.py, whose names collide.

All columns are integers and draw their names from one short list. Some queries
are therefore ambiguous, and the caller skips them.
"""
COLUMNS = ("a", "b", "c", "d", "e", "a_1", '"A b"', '"order"')
TABLES = ("t", "u", "w", "t_1")
JOINS = ("join", "left join", "right join", "full join", "full join")


def unique(columns):
    return [c for c in columns if columns.count(c) == 1]


class Names:
    def __init__(self, r):
        self.r = r
        self.columns = {table: r.sample(COLUMNS[:5], 3) for table in TABLES}
        self.aliases = 0

    def tables(self):
        for table, columns in self.columns.items():
            typed = (f"{c} {self.r.choice(['int', 'int', 'int8'])}" for c in columns)
            rows = (str(tuple(self.r.sample(range(5), 3))) for _ in range(3))
            yield f"create table {table} ({', '.join(typed)})"
            yield f"insert into {table} values {', '.join(rows)}"

    def distinct(self, n):
        """A list of n different column names."""
        names = self.r.sample(COLUMNS, len(COLUMNS)) + [f"x{i}" for i in range(n)]
        return ", ".join(names[:n])

    def changes(self, other_tables):
        r = self.r
        for i in range(r.choice([0, 8, 25, 25])):
            table = r.choice([*TABLES * 3, *other_tables])
            old, new = r.sample([*COLUMNS, "k", "ref", "c0"], 2)
            yield f"alter table {table} " + r.choice(
                [f"add {new} int default {90 + i}", f"rename {old} to {new}"] * 4
                + [f"drop {old}", f"rename to {r.choice([*TABLES, 'j1', 'r1'])}"])

    def aliased(self, sql, columns):
        self.aliases += 1
        names = self.r.choices(COLUMNS, k=self.r.randint(0, len(columns)))
        names *= self.r.randrange(2)
        return (f"{sql} j{self.aliases}" + f" ({', '.join(names)})" * bool(names),
                names + columns[len(names):])

    def item(self, depth):
        """An item of FROM, and the names of its columns."""
        r, luck = self.r, self.r.random()
        if depth and luck < 0.6:
            return self.join(depth - 1)
        if depth and luck < 0.75:
            sql, columns = self.item(depth - 1)
            return self.aliased(r.choice([
                f"(select * from {sql})",
                f"(with j1 as (select * from {sql}) table j1)"]), columns)
        if luck > 0.93:
            return self.aliased("unnest(array[1, 2], array[3])", ["unnest"] * 2)
        table = r.choice(TABLES)
        bare = table, self.columns[table]
        return bare if r.random() < 0.3 else self.aliased(*bare)

    def join(self, depth):
        r, kind = self.r, self.r.choice(JOINS)
        (left, ours), (right, theirs) = self.item(depth), self.item(depth)
        merged = [c for c in unique(ours) if c in unique(theirs)]
        if r.random() < 0.15:
            sql = f"({left} natural {kind} {right})"
        elif merged and r.random() < 0.7:
            merged = [r.choice(merged)]
            sql = f"({left} {kind} {right} using ({merged[0]}))"
        else:
            merged, both = [], ours + theirs
            sql = f"({left} {kind} {right} on {self.value(both)} <= {self.value(both)})"
        columns = merged + [c for c in ours + theirs if c not in merged]
        return self.aliased(sql, columns) if r.random() < 0.4 else (sql, columns)

    def value(self, columns):
        r = self.r
        column, table = r.choice(unique(columns) or ["2 + 0"]), r.choice(TABLES)
        inner = r.choice(self.columns[table])
        return r.choice([column] * 5 + [
            f"-{column}", f"(select max({inner} + {column}) from {table})",
            f"({column} in (select {inner} from {table}))::int"])

    def query(self):
        self.aliases = 0
        sql, columns = self.item(2)
        x, y = self.value(columns), self.value(columns)
        return self.r.choice([
            f"select * from {sql}", f"select * from {sql} where {x} > 0",
            f"select * from {sql}, lateral (select {x}) s",
            f"select {x} p, {y} q from {sql} order by q, p limit 3",
            f"select {x} p from {sql} order by {y}, 1 limit 2",
            f"select distinct on (2) {x}, {y} from {sql} order by 2, 1",
            f"select {x}, {y}, {x}, count(*) from {sql} group by rollup (3, 2, 1)"])
