"""Generates schema changes for tables.py, and statements that meet them."""
import itertools

COLUMNS = {"item": "n", "shelf": "n", "part": "item", "crate": "size"}


class Changes:
    """Most changes of a schedule concern one table, which the other sessions use."""

    def __init__(self, r, layout):
        self.r, self.layout, self.names = r, layout, itertools.count(1)
        self.table = r.choice(["item"] * (3 + 3 * layout.partitioned)
                              + ["shelf", "shelf", "part", "part", "crate"])

    def any(self):
        """A statement, or a list of statements."""
        r, n = self.r, next(self.names)
        if self.table == "crate":
            return r.choice([f"alter type size add attribute y{n} int",
                             "alter type size rename attribute width to w"])
        table = self.table if r.random() < .8 else r.choice(["item", "shelf", "part"])
        if table == "item" and self.layout.partitioned and r.random() < .6:
            return self.of_partition()
        column = COLUMNS[table]
        index = f"create {r.choice(['', 'unique '])}index on {table} (id, {column})"
        reference = {"item": "item add foreign key (code)"}.get(
            table, "part add foreign key (item)")
        # PostgreSQL lets others lock rows beside these.
        guard = r.choice([f"alter table {reference} references shelf",
                          f"alter table {table} disable trigger user",
                          f"create trigger keep{n} before update on {table}"
                          " for each row execute function keep()"])
        return r.choice([
            f"alter table {table} add column x{n} int" + r.choice(
                ["", " default 5", " default (random() * 0)::int"]),
            f"alter table {table} " + r.choice([
                f"alter {column} set not null", f"alter {column} set default 1",
                "add check (id <> 0)", "add check (id <> 0) not valid"]),
            r.choice([f"comment on table {table} is '{n}'", f"analyze {table}",
                      f"alter table {table} alter {column} set statistics 20",
                      f"grant select on {table} to bob"]),
            index, guard, [guard, index], *self.special(table, n)])

    def special(self, table, n):
        """The changes that nothing in the schema prevents only for this table."""
        if table == "shelf":
            return ["alter table shelf drop column n",
                    "alter table shelf rename n to m",
                    "alter table shelf alter n type bigint", "reindex table shelf"]
        if table == "part":
            return ["truncate part", "drop table part",
                    ["select count(*) from item", "truncate part"],
                    [f"create table new{n} (like part including all)",
                     f"insert into new{n} table part",
                     f"alter table part rename to old{n}",
                     f"alter table new{n} rename to part"]]
        return ["truncate item, part", self.r.choice([
            "create or replace view stocked as select * from item where n > 10",
            "drop view stocked"]), *["drop index by_n"] * self.layout.indexed]

    def of_partition(self):
        return self.r.choice([
            "truncate high", "truncate high", "drop table high",
            "alter table item detach partition high",
            ["alter table item detach partition low",
             "alter table item attach partition low"
             " for values from (minvalue) to (3)"]])

    def concurrent(self):
        """A change that cannot run in a transaction block."""
        is_parent = self.table == "item" and self.layout.partitioned
        table = "low" if is_parent else self.table
        return f"create index concurrently on {table} (id)"

    def use(self):
        table, k = self.table, self.r.randint(1, 2)
        column = COLUMNS[table]
        write = f"update {table} set {column} = {column} where id = {k}"
        lock = f"select id from {table} where id = {k} for update"
        return self.r.choice([f"select id from {table} where id = {k}",
                              f"select count(*) from {table}", write, lock,
                              [lock, write], [f"select id from {table}", write],
                              f"update item set n = n + 1 where id = {k}"])
