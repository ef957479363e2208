"""The schemas on which trials run. Every value follows from the row's number `g`.

A schema is named after its layout and its size, as in `plain_large`."""
import re

ROWS = 1600
SIZES = {"small": ROWS, "large": 10 * ROWS}
# Rows from this number on exist only as a transaction's own writes.
OWN = 1000000
# Enough to make a scan dearer than the longest list of limits.py.
HUGE_ROWS = 200000

# name, type, value, and the index method, if the column has an index of its own
COLUMNS = [
    ("id", "int", "g", None),
    ("cart", "int", "g / 3", None),
    ("n", "int", "g % 3", None),
    ("code", "text", "'c' || g", None),
    ("big", "bigint", "g * 1000003::bigint", "btree"),
    ("price", "numeric", "g::numeric", "btree"),
    ("ratio", "float8", "g::float8", "btree"),
    ("name", "varchar(20)", "'Name' || g", "btree"),
    ("at", "timestamp",
     "(timestamptz '2026-03-01' + g * interval '30 min')::timestamp", "btree"),
    ("zoned", "timestamptz", "(date '2000-01-01' + g)::timestamptz", "btree"),
    ("day", "date", "date '2000-01-01' + g", "btree"),
    ("uid", "uuid", "md5(g::text)::uuid", "hash"),
    ("tags", "int[]", "array[g, -1]", "gin"),
    ("doc", "jsonb", "jsonb_build_object('k', g, 'k' || g, 1)", "gin"),
    ("words", "tsvector", "('w' || g)::tsvector", "gin"),
    ("span", "int4range", "int4range(g, g + 1)", "gist"),
    ("spot", "point", "point(g, g % 7)", "gist"),
    ("owner", "int", "g / 2", None),
    ("serial", "int", "g", None),
    ("amount", "int", "g % 100", None),
]
FEW = "id cart n code big price name day amount".split()

# For each layout of `item`: its columns, and the rest of its definition.
LAYOUTS = {
    "plain": ([c[0] for c in COLUMNS], "({}, primary key (id), unique (cart, n))"),
    "colocated": (FEW + ["tags"], """({}, primary key (cart, n), unique (id))
                                     «with (distribute_by = (cart))»"""),
    "divided": (FEW + ["tags"], "({}, primary key (id)) partition by hash (id)"),
    "keyless": (FEW, "({}, unique (id), unique (cart, n))"),
    "open": (FEW, "(‹{}, ›primary key (id), unique (cart, n))"),
}


def for_server(sql, is_skaidb):
    """Keeps what is «only for skaidb», or what is ‹only for PostgreSQL›."""
    return re.sub("‹.*?›|[«»]" if is_skaidb else "«.*?»|[‹›]", "", sql, flags=re.S)


def columns_of(layout):
    return [c for c in COLUMNS if c[0] in LAYOUTS[layout][0]]


def suits(layout, sql):
    """The keys of an open table give no order, and have no expressions."""
    missing = [rf"\b{c[0]}\b" for c in COLUMNS if c[0] not in LAYOUTS[layout][0]]
    if layout == "open":
        missing.append(r"like|order by|max\(id|lower|is null|reader")
    return not (missing and re.search("|".join(missing), sql))


def insert(layout, first, count):
    names, _, values, _ = zip(*columns_of(layout))
    return (f"insert into item ({', '.join(names)}) select {', '.join(values)}"
            f" from generate_series({first}, {first + count - 1}) g")


def items(layout, rows):
    columns = columns_of(layout)
    yield "create table item " + LAYOUTS[layout][1].format(
        ", ".join(f"{name} {kind}" for name, kind, _, _ in columns))
    for i in range(3 if layout == "divided" else 0):
        yield (f"create table item_{i} partition of item"
               f" for values with (modulus 3, remainder {i})")
    yield insert(layout, 1, rows)
    yield from (f"create index on item using {method} ({name})"
                for name, _, _, method in columns if method)
    yield ("create index on item (code); create index on item (cart, n)"
           if layout == "divided" else "alter table item add unique (code)")
    if layout != "open":
        yield """create index on item (lower(name));
                 alter table item enable row level security;
                 create policy p on item using (amount < 90) with check (true)"""
    if layout == "plain":
        yield "create index on item (owner) where amount >= 0"
        yield "create index on item (n, serial)"
    options = "«with (distribute_by = (cart))»" if layout == "colocated" else ""
    yield f"""create table line (cart int, n int, amount int, primary key (cart, n))
                  {options};
              insert into line select cart, n, amount from item;
              create table staged as select g * 7 id from generate_series(1, 10) g;
              analyze item, line, staged"""


def events(_, rows):
    partitions = rows // 400
    yield """create table event (id int primary key, kind int, amount int)
             partition by range (id)"""
    for i in range(partitions):
        yield (f"create table event_{i} partition of event"
               f" for values from ({i * 50}) to ({i * 50 + 50})")
    yield f"""insert into event select g, g, g % 7
              from generate_series(0, {partitions * 50 - 1}) g;
              create table staged as select g * 7 id from generate_series(1, 10) g;
              analyze event, staged"""


def insert_facts(first, count):
    return f"""insert into fact select abs(g) % 10, g, abs(g) % 9, abs(g) % 7,
        abs(g) % 97 from generate_series({first}, {first + count - 1}) g"""


def facts(_, rows):
    yield f"""create table fact (part int, id int, up int, down int, amount int,
            primary key (part, id));
        {insert_facts(1, rows)};
        create index on fact (up); create index on fact (down desc);
        create table kind (id int primary key, amount int);
        insert into kind select generate_series(0, 11); analyze fact, kind"""


def huge(*_):
    yield f"""create table wide (id int primary key, a int, t text, tags int[]);
        insert into wide select g, g, 't', case when g % 100 = 0 then array[g] end
        from generate_series(1, {HUGE_ROWS}) g;
        create index on wide (t, a); create index on wide using gin (tags);
        analyze wide"""


def blog(_, rows):
    yield f"""
    create table author (id bigint primary key, email varchar(80) unique, team int);
    create table post (id bigint primary key, author_id bigint not null,
        editor_id bigint, created timestamptz not null, status text, slug text,
        deleted timestamptz, score int);
    create table comment (id int primary key, post_id bigint, parent_id int,
        about_type text, about_id int);
    create table post_tag (post_id bigint, tag_id int, primary key (post_id, tag_id));
    create table history (item_id bigint, clock int, value float8,
        primary key (item_id, clock));
    create table job (id bigint primary key, priority int, run_at timestamptz,
        locked_by text, key text unique);
    insert into author select g, 'a' || g, g / 5 from generate_series(0, {rows // 4}) g;
    {insert_posts(1, rows)};
    insert into comment select g, (g + 1) / 2, case when g % 2 = 0 then g - 1 end,
        (array['Post', 'Page'])[g % 2 + 1], g / 2 from generate_series(1, {rows}) g;
    insert into post_tag select g, g / 4 from generate_series(1, {rows}) g;
    insert into history select g % 8, g, g from generate_series(1, {rows}) g;
    insert into job select g, g % 2, to_timestamp(g), null, 'j' || g
        from generate_series(1, {rows}) g;
    create index on author (upper(email)); create index on author (team);
    create index on post (author_id, created desc); create index on post (editor_id);
    create index on post (created, id); create index on post (status);
    create unique index on post (slug) where deleted is null;
    create index on comment (post_id); create index on comment (parent_id);
    create index on comment (about_type, about_id); create index on post_tag (tag_id);
    create index on job (priority, run_at) where locked_by is null"""
    yield """
    alter table post add foreign key (author_id) references author
            on delete cascade on update cascade,
        add foreign key (editor_id) references author
            on delete set null on update set null;
    alter table comment add foreign key (post_id) references post
            on delete cascade deferrable initially deferred,
        add foreign key (parent_id) references comment deferrable initially deferred;
    alter table post_tag add foreign key (post_id) references post
        on delete cascade on update restrict"""
    yield "analyze author, post, comment, post_tag, history, job"


def insert_posts(first, count):
    return f"""insert into post select g, g % {OWN} / 4, g % {OWN} / 5,
        to_timestamp(g * 60::bigint), case when g < 9 then 'draft' else 'public' end,
        's' || g, null, g % 100 from generate_series({first}, {first + count - 1}) g"""


# What a trigger does for the rows `r` that it is given, by the row's `action`.
ACTIONS = {
    "sum": "perform sum(amount) from {table} e where e.entry = r.entry",
    "balance": "update account set total = total + r.amount where id = r.entry",
    "one counter": "update account set total = total + 1 where id = 1",
    "audit": "insert into audit (entry) values (r.entry)",
    "upsert": """insert into account values (r.entry, 1) on conflict (id)
                 do update set total = account.total + 1""",
    "latest": """perform from {table} e where e.entry <= r.entry
                 order by e.entry desc limit 1""",
    "exists": "perform where exists (select from account where id = r.entry)",
}
# The same for a transition table.
SET_ACTIONS = {
    "sum": """perform sum(e.amount) from {table} e
              where e.entry in (select entry from changed)""",
    "balance": """update account set total = total + s from (select entry, sum(amount) s
                  from changed group by entry) c where id = c.entry""",
    "one counter": """update account set total = total + (select count(*) from changed)
                      where id = 1""",
    "audit": "insert into audit (entry) select entry from changed",
    "upsert": """insert into account select distinct entry, 1 from changed
                 on conflict (id) do update set total = account.total + 1""",
    "latest": """perform (select max(e.entry) from {table} e where e.entry <= c.entry)
                 from changed c""",
    "exists": """perform from account a
                 where exists (select from changed c where c.entry = a.id)""",
}
EVENTS = "insert or update or delete"
TRIGGERS = {
    "before_row": [f"trigger t before {EVENTS} on {{}} for each row"],
    "after_row": [f"trigger t after {EVENTS} on {{}} for each row"],
    "deferred": [f"""constraint trigger t after {EVENTS} on {{}}
                     deferrable initially deferred for each row"""],
    "transition": [f"""trigger t_{event} after {event} on {{}}
                       referencing {age} table as changed"""
                   for event, age in [("insert", "new"), ("update", "new"),
                                      ("delete", "old")]],
}


def insert_entries(table, first, count):
    return (f"insert into {table} select g, g / 2, g % 7"
            f" from generate_series({first}, {first + count - 1}) g")


def ledger(_, rows):
    yield f"""create table account (id int primary key, total int);
        insert into account select g, 0 from generate_series(0, {rows}) g;
        create table audit (id serial primary key, entry int); analyze account"""
    for table, triggers in TRIGGERS.items():
        actions = SET_ACTIONS if table == "transition" else ACTIONS
        cases = "".join(f"when '{name}' then {sql.format(table=table)};"
                        for name, sql in actions.items())
        yield f"""create table {table} (id int primary key, entry int, amount int);
            {insert_entries(table, 1, rows)};
            create index on {table} (entry); analyze {table}"""
        yield f"""create function {table}() returns trigger language plpgsql as $$
            declare r {table} := coalesce(new, old);
            begin
                case current_setting('trial.action', true) {cases} else null; end case;
                return r;
            end $$"""
        yield from (f"create {trigger.format(table)} execute function {table}()"
                    for trigger in triggers)


def statements(schema, further):
    """`further` has the makers of other layouts, by name."""
    layout, size = schema.split("_")
    make = {"events": events, "huge": huge, "blog": blog, "ledger": ledger,
            "facts": facts, **further}
    yield f"create schema {schema}; set search_path = {schema}"
    yield from make.get(layout, items)(layout, SIZES[size])
    yield f"""grant usage on schema {schema} to public;
              grant all on all tables in schema {schema} to public"""
