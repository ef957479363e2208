"""The schemas on which trials run. Every value follows from the row's number `g`."""

ROWS = 1600
# Rows from this number on exist only as a transaction's own writes.
OWN = 1000000

# name, type, value, and the index method, if the column has an index of its own
COLUMNS = [
    ("id", "int primary key", "g", None),
    ("cart", "int", "g / 3", None),
    ("n", "int", "g % 3", None),
    ("code", "text", "'c' || g", None),
    ("big", "bigint", "g * 1000003::bigint", "btree"),
    ("price", "numeric", "g", "btree"),
    ("ratio", "float8", "g", "btree"),
    ("name", "varchar(20)", "'Name' || g", "btree"),
    ("at", "timestamp", "timestamptz '2026-03-01' + g * interval '30 min'", "btree"),
    ("zoned", "timestamptz", "(date '2000-01-01' + g)::timestamptz", "btree"),
    ("day", "date", "date '2000-01-01' + g", "btree"),
    ("uid", "uuid", "md5(g::text)::uuid", "hash"),
    ("tags", "int[]", "array[g, -1]", "gin"),
    ("doc", "jsonb", "jsonb_build_object('k', g, 'k' || g, 1)", "gin"),
    ("words", "tsvector", "('w' || g)::tsvector", "gin"),
    ("span", "int4range", "int4range(g, g + 1)", "gist"),
    ("spot", "point", "point(g, g % 7)", "gist"),
    ("owner", "int", "g / 2", None),
    ("amount", "int", "g % 100", None),
]

INDEXES = "".join(f"create index on item using {method} ({name});"
                  for name, _, _, method in COLUMNS if method) + """
create index on item (lower(name));
create index on item (owner) where amount >= 0"""

# Each schema has the same relations: its rows, and the partitions of `event`.
SCHEMAS = {"small": (ROWS, 4), "large": (10 * ROWS, 4), "divided": (0, 40)}


def insert(first, count):
    values = ", ".join(value for _, _, value, _ in COLUMNS)
    return (f"insert into item select {values}"
            f" from generate_series({first}, {first + count - 1}) g")


def statements(schema):
    rows, partitions = SCHEMAS[schema]
    columns = ", ".join(f"{name} {kind}" for name, kind, _, _ in COLUMNS)
    yield f"create schema {schema}; set search_path = {schema}"
    yield """create table event (id int primary key, kind int, amount int)
             partition by range (id)"""
    for i in range(partitions):
        yield (f"create table event_{i} partition of event"
               f" for values from ({i * 50}) to ({i * 50 + 50})")
    yield (f"insert into event select g, g, g % 7"
           f" from generate_series(0, {partitions * 50 - 1}) g; analyze event")
    if not rows:
        return
    yield f"create table item ({columns}, unique (code))"
    yield insert(1, rows)
    yield "create unique index on item (cart, n);" + INDEXES
    yield """create table line (cart int, n int, amount int, primary key (cart, n));
              insert into line select cart, n, amount from item;
              create table staged as select g * 7 id from generate_series(1, 10) g"""
    yield f"""alter table item enable row level security;
              create policy p on item using (amount < 90) with check (true);
              grant usage on schema {schema} to public;
              grant all on all tables in schema {schema} to public"""
    yield "analyze item, line, staged"
