"""Generates variants of one small schema: shelves have items, and items have parts."""
import functools
from collections import namedtuple

KINDS = ("plain",) * 4 + ("open", "distributed")
# `unique` is the arbiter that the column `code` offers to ON CONFLICT, or "".
Layout = namedtuple("Layout", "setup rows kind partitioned keyed unique indexed")

ROWS = ("insert into shelf values (1, 0), (2, 0), (3, 0)",
        "insert into item values (1, 1, 1, 10), (2, 2, 1, 20), (3, 3, 2, 30)",
        "insert into part values (1, 1), (2, 2)")
AUDIT = "insert into audit values (tg_op, old.id, old.n); return coalesce(new, old)"
TRIGGERS = (
    None, None, None, None,
    ("before update or delete", AUDIT),
    ("before update or delete", AUDIT),
    ("after update or delete", AUDIT),
    ("before update", "new.n := new.n + 2; return new"),
    ("before update",
     "if old.n = 20 and new.n > 20 then return null; end if; return new"),
    ("after insert or update",
     "update shelf set n = n + 1 where id = new.shelf; return new"))
# What only schema changes use.
CHANGEABLE = ("create type size as (width int)",
              "create table crate (id int primary key, size size)",
              "create function keep() returns trigger language plpgsql"
              " as 'begin return new; end'")


def create_table(kind, name, columns, keyed=True, reference="", more=""):
    """Returns the setup of a table of `id` and `columns`. `reference` is a parent table
    with options, and the referencing column has the parent's name."""
    parent = reference.partition(" ")[0]
    tenant = "tenant, " * (kind == "distributed")
    constraints = [f"primary key ({tenant}id)"] * keyed
    if tenant:
        # The rows of all tables share one shard.
        columns = [*columns, "tenant int default 1"]
        reference = reference.replace("set null", f"set null ({parent})")
    if parent:
        constraints.append(f"foreign key ({tenant}{parent}) references {reference}")
    sql = f"create table {name} ({', '.join(['id int', *columns, *constraints])}){more}"
    if kind == "plain":
        return [("setup", sql)]
    ours = [sql + " with (distribute_by = (tenant))"] if tenant else [
        f"create table {name} ({constraints[0]})",
        f"insert into {name} (id) values (0)", f"delete from {name}",
        *(f"alter table {name} add {c}" for c in columns + constraints[1:])]
    return [("postgres", sql), *(("skaidb", sql) for sql in ours)]


def reference(r, table):
    return r.choice(["", table, table, f"{table} deferrable initially deferred",
                     f"{table} on update cascade on delete cascade",
                     f"{table} on update cascade on delete set null"])


def layout(r, with_ddl):
    kind = "plain" if with_ddl else r.choice(KINDS)
    partitioned = r.random() < (.5 if with_ddl else .3) and kind != "open"
    keyed = r.random() < .85 or kind != "plain"
    unique = "" if partitioned else r.choice(
        ["", "(code)", "(code)"] + ["(code) where n > 0"] * (kind != "open"))
    indexed = r.random() < .3
    create = functools.partial(create_table, kind)
    setup = [("setup", "create table audit (op text, id int, n int)"),
             *create("shelf", ["n int"]),
             *create("item", ["code int" + " unique" * (unique == "(code)"),
                              "shelf int", "n int"], keyed, reference(r, "shelf"),
                     " partition by range (id)" * partitioned),
             *create("part", ["item int"],
                     reference=reference(r, "item") * (keyed and not partitioned))]
    more = ["create view stocked as select * from item where n > 0"]
    if partitioned:
        bound = 3 if with_ddl else r.choice([3, 1000])
        more += ["create table low partition of item"
                 f" for values from (minvalue) to ({bound})",
                 "create table high partition of item "
                 + r.choice(["default", f"for values from ({bound}) to (maxvalue)"])]
    if "where" in unique:
        more.append(f"create unique index on item {unique}")
    if indexed:
        more.append("create index by_n on item (n)")
    if kind != "open" and (trigger := r.choice(TRIGGERS)):
        more += ["create function fire() returns trigger language plpgsql"
                 f" as 'begin {trigger[1]}; end'",
                 f"create trigger fire {trigger[0]} on item"
                 " for each row execute function fire()"]
    if with_ddl:
        more += CHANGEABLE
    else:
        if r.random() < .3:
            more += ["alter table item enable row level security",
                     "create policy positive on item using (n > 0) with check (true)"]
        more.append("grant all on all tables in schema app to alice")
    rows = ROWS + ("insert into crate values (1, row(1))",) * with_ddl
    return Layout((*setup, *(("setup", sql) for sql in more)), rows, kind, partitioned,
                  keyed, unique, indexed)
