"""Random scripts of SQL: tables with constraints and indexes, then statements on
them. A seed is one script, the same for ever with this file as it is.

Rows can be compared in their order where a statement says ORDER BY: what is
written here orders totally, by a key at the end, and LIMIT comes with it only.
"""
import random
import re
from collections import namedtuple

from expressions import HAS_LOCALE

# Numbers of a statement: not those within texts and names.
NUMBER = re.compile(r"(?<=[ (-])\d+")

LETTERS = "xéßXÉZ" if HAS_LOCALE else "xyzXYZ"
LENGTH = 60  # statements of a script, beside those that make its tables

SETTINGS = ("set default_transaction_isolation = 'serializable'",
            "set skaidb.validate_writes = on", "set skaidb.validate_writes = off")
BLOCKS = ("begin", "begin atomic", "begin isolation level serializable")
ACTIONS = ("no action", "restrict", "cascade", "set null", "set default")

# broken: queries that find a row only if a constraint is broken.
Script = namedtuple("Script", "statements broken")
# Values of a column: integers from low to high, or texts, or booleans.
Column = namedtuple("Column", "name type low high", defaults=(0, 5))
# A table's first columns, as many as its key has, are its primary key.
Table = namedtuple("Table", "name columns key unique")


def ints(names):
    return [Column(name, "int") for name in names.split()]


def identifier(name="id"):
    return Column(name, "int", 0, 8)


PARENT = Table("parent", [identifier()] + ints("a b n"), 1, ["a", "b, n"])
CHILD = Table("child", [identifier()] + ints("p a b n"), 1, [])
GRANDCHILD = Table("grandchild", [identifier()] + ints("c a up"), 1, [])
ITEM = Table("item", [
    Column("k", "int"), Column("i", "int", 0, 80), Column("a", "int", 0, 12),
    Column("b", "text"), Column("d", "int", -50, 50), Column("f", "boolean"),
], 2, [])
TABLES = (GRANDCHILD, CHILD, PARENT, ITEM)  # in an order to drop them


def family(r):
    """Tables that refer to each other: what constraints allow."""
    def does():
        return f"on delete {r.choice(ACTIONS)} on update {r.choice(ACTIONS)}"

    unique = r.choice(["", "unique", "unique nulls not distinct"])
    match = r.choice(["", "match full"])
    yield ("create table parent (id int primary key, a int unique, b int, n int,"
           " unique (b, n))")
    yield (f"create table child (id int primary key,"
           f" p int default 1 references parent {does()}, a int {unique},"
           f" b int, n int,"
           f" foreign key (b, n) references parent (b, n) {match} {does()})")
    yield (f"create table grandchild (id int primary key,"
           f" c int references child {does()},"
           f" a int references parent (a) {does()},"
           f" up int references grandchild {does()})")
    yield "insert into parent values (0, 0, 0, 0), (1, 1, 1, 1), (2, 2, 2, null)"
    yield "insert into child values (0, 0, 0, 0, 0), (1, 1, 1, 1, 1)"
    if r.random() < .3:
        yield (f"create unique index part on grandchild (c)"
               f" where a > {r.randint(0, 3)}")
    if r.random() < .2:
        yield "create unique index sum on child ((a + n))"


BROKEN = (
    "select a from parent where a is not null group by a having count(*) > 1",
    "select b, n from parent where b is not null and n is not null"
    " group by b, n having count(*) > 1",
    "select p from child where p is not null and p not in (select id from parent)",
    "select x.id from child x left join parent y on y.b = x.b and y.n = x.n"
    " where x.b is not null and x.n is not null and y.id is null",
    "select c from grandchild where c is not null and c not in (select id from child)",
    "select up from grandchild where up is not null"
    " and up not in (select id from grandchild)",
    "select a from grandchild where a is not null and a not in"
    " (select a from parent where a is not null)",
)

INDEXES = (
    "(a, b)", "(a desc, b) include (d, f)", "(b desc nulls last)",
    "(i) include (a, b, d, f)", "((a + d))", "(lower(b), a) where f",
    "(d) include (a, b) where a > 3", "(a) where b is not null",
)


def catalogue(r):
    """A table with many rows and some indexes: what queries find."""
    place = r.choice(["", " with (distribute_by = (k))"])
    yield ("create table item (k int, i int, a int, b text, d int, f boolean,"
           " primary key (k, i))" + place)
    for index in r.sample(INDEXES, r.randint(0, 3)):
        yield f"create index on item {index}"
    letter = f"substr('{LETTERS}', 1 + g % 5, 1)" if HAS_LOCALE else "chr(120 + g % 3)"
    yield (f"insert into item select g % 6, g / 3, g % 13, {letter},"
           " g * 7 % 101 - 50, g % 4 = 0 from generate_series(1, 200) g")


class Writer:
    """Writes statements on some tables."""

    def __init__(self, r, tables):
        self.r = r
        self.tables = tables
        self.table = None  # that the statement is about

    def one(self, *texts):
        return self.r.choice(texts)

    def often(self, weighted):
        """One of the dictionary's keys, as often as its value says."""
        return self.r.choices(list(weighted), list(weighted.values()))[0]

    def statement(self):
        return self.query() if self.r.random() < .35 else self.change()

    def change(self):
        self.table = self.r.choice(self.tables)
        return self.often({self.insert: 10, self.insert_select: 1,
                           self.update: 8, self.delete: 4})()

    def query(self):
        self.table = self.r.choice(self.tables)
        return self.often({self.rows: 3, self.sorted: 3, self.groups: 2,
                           self.join: 2, self.union: 1})()

    # ---- pieces ----

    def column(self, type=None):
        return self.r.choice([c for c in self.table.columns
                              if type in (None, c.type)])

    def key(self):
        return self.table.columns[:self.table.key]

    def value(self, column):
        """What is put into a column: NULL, too."""
        if self.r.random() < .12 and column not in self.key():
            return "null"
        return self.literal(column)

    def literal(self, column):
        if column.type == "text":
            return "'%s'" % (self.r.choice(LETTERS) * self.r.randint(1, 2))
        if column.type == "boolean":
            return self.one("true", "false")
        return str(self.r.randint(column.low, column.high))

    def expression(self, column):
        """What a column is set to."""
        other = self.column(column.type).name
        if column.type != "int":
            return self.one(self.value(column), other)
        return self.one(self.value(column), self.value(column), other,
                        f"{other} + 1", f"coalesce({other}, 0) - 1")

    def test(self, alias=""):
        """A condition on one column."""
        c = self.r.choice(self.key() + self.table.columns)
        name, value = alias + c.name, self.literal(c)
        tests = {
            f"{name} = {value}": 8,
            f"{name} in ({value}, {self.literal(c)})": 3,
            f"{name} {self.one('<', '>', '<=', '>=', '<>')} {value}": 3,
            f"{name} between {value} and {self.literal(c)}": 2,
            f"{name} is {self.one('', 'not ')}null": 1,
        }
        if c.type == "text":
            tests[f"lower({name}) = lower({value})"] = 5
            tests[f"{name} like 'x%'"] = 2
        if c.type == "boolean":
            tests[self.one("", "not ") + name] = 8
        return self.often(tests)

    def where(self, alias=""):
        condition = self.test(alias)
        if not alias and self.r.random() < .1:
            condition = self.subquery()
        if self.r.random() < .3:
            condition += self.one(" and ", " and ", " or ") + self.test(alias)
        if self.r.random() < .1:
            condition = f"not ({condition})"
        return " where " + condition

    def subquery(self):
        """A condition on one column, by rows of any table."""
        table, name = self.table, self.column("int").name
        self.table = self.r.choice(self.tables)
        other, rows = self.column("int").name, self.table.name + self.where()
        self.table = table
        return self.one(f"{name} in (select {other} from {rows})",
                        f"{name} not in (select {other} from {rows})",
                        f"{name} = (select max({other}) from {rows})",
                        f"exists (select from {rows})")

    def returning(self):
        return self.one("", "", " returning *")

    # ---- changes ----

    def insert(self):
        columns, names = self.table.columns, ""
        if self.r.random() < .2:  # the others get their defaults
            columns = self.r.sample(columns, 3)
            names = " (%s)" % ", ".join(c.name for c in columns)
        rows = ["(%s)" % ", ".join(self.value(c) for c in columns)
                for _ in range(self.often({1: 6, 2: 2, 4: 1}))]
        return (f"insert into {self.table.name}{names} values {', '.join(rows)}"
                f"{self.on_conflict()}{self.returning()}")

    def on_conflict(self):
        if self.r.random() < .5:
            return ""
        key = ", ".join(c.name for c in self.key())
        target = f" on conflict ({self.one(key, *self.table.unique)}) do"
        if self.r.random() < .4:
            return self.one(" on conflict do", target) + " nothing"
        table, column = self.table.name, self.column()
        other = self.column(column.type).name
        new = self.one(f"excluded.{other}", f"{table}.{other}", self.value(column))
        if column.type == "int":
            new += self.one("", " + 1")
        return (f"{target} update set {column.name} = {new}"
                + self.one("", "", self.where(table + ".")))

    def insert_select(self):
        """From rows of any table, with other keys."""
        into, columns = self.table.name, self.table.columns
        self.table = self.r.choice(self.tables)
        values = [self.column(c.type).name for c in columns[1:]]
        return (f"insert into {into} select {self.key()[0].name} +"
                f" {self.r.randint(0, 4)}, {', '.join(values)}"
                f" from {self.table.name}{self.where()}")

    def update(self):
        columns = self.r.sample(self.table.columns, self.often({1: 4, 2: 1}))
        new = ", ".join(f"{c.name} = {self.expression(c)}" for c in columns)
        return (f"update {self.table.name} set {new}{self.where()}"
                f"{self.returning()}")

    def delete(self):
        return f"delete from {self.table.name}{self.where()}{self.returning()}"

    # ---- queries ----

    def rows(self):
        return (f"select * from {self.table.name}{self.where()}"
                + self.one("", "", " for update", " for share"))

    def sorted(self):
        order = [self.column().name + self.one("", "", " desc", " nulls first",
                                               " desc nulls last")
                 for _ in range(self.r.randint(0, 2))]
        order += [c.name + self.one("", " desc") for c in self.key()]
        return (f"select * from {self.table.name}{self.where()}"
                f" order by {', '.join(order)}"
                f" limit {self.r.randint(1, 12)} offset {self.one(0, 0, 3)}")

    def groups(self):
        table, where = self.table.name, self.where()
        c, n = self.column().name, self.column("int").name
        every = f"count(*), count({c}), min({n}), max({n}), sum({n})"
        return self.one(
            f"select {every}, count(distinct {c}) from {table}{where}",
            f"select {c}, {every} from {table}{where} group by {c}"
            f" having count(*) > {self.r.randint(0, 2)}",
            f"select distinct {c}, {n} from {table}{where}")

    def join(self):
        left, where, column = self.table.name, self.where("x."), self.column("int")
        self.table = self.r.choice(self.tables)
        on = f"y.{self.column('int').name} = x.{column.name}"
        if self.r.random() < .3:
            on += " and " + self.test("y.")
        return (f"select x.*, y.* from {left} x {self.one('', 'left ', 'right ')}"
                f"join {self.table.name} y on {on}{where}")

    def union(self):
        column, parts = self.column("int").name, []
        for _ in range(2):
            parts.append(f"select {column} from {self.table.name}{self.where()}")
        return self.one(" union ", " union all ").join(parts)


class Blocks:
    """Begins and ends transactions, all of one kind, and sets savepoints."""

    def __init__(self, r, writer):
        self.r = r
        self.writer = writer
        self.begin = r.choice(BLOCKS)
        self.open = False
        self.savepoints = []

    def statement(self):
        if not self.open:
            if self.r.random() < .2:  # a string is a transaction, too
                return "; ".join(self.writer.change() for _ in range(3))
            self.open = True
            self.savepoints = []
            return self.begin
        what = self.r.choice(["commit", "commit", "rollback", "savepoint",
                              "savepoint", "rollback to", "release"])
        if what in ("commit", "rollback"):
            self.open = False
            return what
        if what == "savepoint":
            self.savepoints.append(self.r.choice("st"))
            return f"savepoint {self.savepoints[-1]}"
        # One that is not there is an error, too.
        return f"{what} {self.r.choice(self.savepoints or 'st')}"


def prepared(r, writer):
    """A statement with parameters for its numbers, and runs of it."""
    text = writer.statement()
    values = NUMBER.findall(text)
    count = iter(range(1, len(values) + 1))
    name = "my_" + text.split()[0]
    yield f"prepare {name} as " + NUMBER.sub(lambda _: f"${next(count)}", text)
    for _ in range(2):
        yield f"execute {name}" + (f" ({', '.join(values)})" if values else "")
        r.shuffle(values)
    yield f"deallocate {name}"


def script(seed):
    """The statements of a seed."""
    r = random.Random(seed)
    make, tables = r.choice([(family, (PARENT, CHILD, GRANDCHILD)),
                             (catalogue, (ITEM,))])
    statements = [r.choice(SETTINGS), *make(r)]
    writer = Writer(r, tables)
    blocks = Blocks(r, writer)
    for _ in range(LENGTH):
        by = blocks if r.random() < .15 else writer
        statements.append(by.statement())
        if r.random() < .1:
            statements.append(f"select * from {r.choice(tables).name}")
        if r.random() < .04:
            statements.extend(prepared(r, writer))
    statements += ["commit"] + [f"select * from {t.name}" for t in tables]
    return Script(statements, BROKEN)
