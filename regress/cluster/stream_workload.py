"""Random transactions for streams.py.

They depend only on the seed, never on a result, and their effects do not depend
on the order in which a statement visits its rows. A statement may fail, but
then it fails on both servers.
"""
import random
from typing import NamedTuple, Optional

KEYS = 32
COLUMNS = "id int not null, n int, note text, big text"
# Both servers store this out of line, so an update may leave it out.
LARGE = "(select string_agg(md5(g || '%d'), '') from generate_series(1, 5000) g)"
# PostgreSQL stores the first out of line, and a cluster in the row. It compresses the
# second into the row.
MEDIUM = "(select string_agg(md5(g || 'm'), '') from generate_series(1, 160) g)"
REPEATED = "repeat('ab', 30000)"
NOTES = ("null", "''", "'plain'", "'it''s'", "'é \"\\ ∑'", "e'a\\tb\\nc'")
# Tables that any statement may write, and those in which `id` is not unique.
KEYED = ("item", "item", "watched", "parts", "parts", "indexed", "shifting")
KEYLESS = ("heap", "bare")

SCHEMA = f"""
create type mood as enum ('sad', 'ok');
create domain small as int check (value < 1000);
create table item ({COLUMNS}, primary key (id), check (n <> 13), m mood default 'ok',
  d small default 1, price numeric(6, 2) default 1.5, tags int[] default '{{1,null}}',
  doc jsonb default '{{"a": [1]}}', raw bytea default '\\x00ff', yes bool default true,
  twice int generated always as (n * 2) stored);
create table child (id int primary key, n int,
  up int references item on delete cascade on update cascade);
create table grandchild (id int primary key,
  up int references child on delete set null);
create table ranks (id int primary key, r int unique deferrable initially deferred);
insert into ranks select g, g from generate_series(0, 5) g;

create table parts ({COLUMNS}, primary key (id)) partition by range (id);
create table low partition of parts for values from (0) to (10);
create table middle (big text, gone int, note text, n int, id int not null);
alter table middle drop gone;
alter table parts attach partition middle for values from (10) to (28);
create table high partition of parts default;

create table indexed ({COLUMNS});
create unique index indexed_id on indexed (id);
alter table indexed replica identity using index indexed_id;
create table heap ({COLUMNS});
alter table heap replica identity full;
create table bare ({COLUMNS});
create table shifting ({COLUMNS}, primary key (id));
create unlogged table quiet ({COLUMNS}, primary key (id));
create table plain (id int primary key, n int);
create table done (id int primary key);
create table many (id int primary key, n int, note text);
create view small_items as select id, n, note from item where n < 5;
create table ancestor (id int primary key, n int);
create table heir (note text, primary key (id)) inherits (ancestor);
create function bump(k int) returns int language sql
  as 'update plain set n = n + 1 where id = k returning n';

create table watched ({COLUMNS}, primary key (id));
create table audit (id int primary key, op text, n int);
create table tally (id int primary key, n int);
insert into tally values (0, 0), (1, 0), (2, 0);
create function adjust() returns trigger language plpgsql as $$ begin
  if new.n = 7 then return null; end if;
  new.n := new.n % 20;
  return new; end $$;
create function record() returns trigger language plpgsql as $$ begin
  insert into audit values (coalesce(new.id, old.id), tg_op, 1)
    on conflict (id) do update set op = tg_op, n = audit.n + 1;
  if tg_op = 'INSERT' and new.n = 3 then
    update watched set n = 4 where id = new.id;
  elsif tg_op = 'INSERT' and new.n = 5 then
    delete from watched where id = new.id;
  end if;
  return null; end $$;
create function tick() returns trigger language plpgsql as $$ begin
  update tally set n = n + 1 where id = tg_argv[0]::int;
  return coalesce(new, old); end $$;
create trigger adjust before insert or update on watched
  for each row execute function adjust();
create trigger record after insert or update or delete on watched
  for each row execute function record();
create trigger once after update or truncate on watched execute function tick(0);
create trigger early before delete on watched for each row execute function tick(1);
create constraint trigger late after delete on watched initially deferred
  for each row execute function tick(2);

create publication everything for all tables;
create publication some_rows for table item (id, n, m) where (id % 3 <> 0),
  parts where (id < 20), heap where (n > 4), shifting
  with (publish_via_partition_root);
create publication no_deletes for table watched, indexed, plain
  with (publish = 'insert, update');
"""


class Step(NamedTuple):
    sql: str
    data: Optional[str] = None  # for COPY
    # Each statement in it changes at most one row, so their order is fixed.
    ordered: bool = False
    # It runs in a savepoint, so the transaction survives its error.
    guarded: bool = False


class Workload:
    """Each method in KINDS returns a Step or its SQL."""

    KINDS = {
        "insert": 10, "update": 8, "delete": 4, "upsert": 4, "merge": 3,
        "key_change": 5, "cascade": 5, "swap": 1, "copy": 2, "large": 2,
        "keyless": 4, "with_clause": 1, "block": 3, "failure": 2, "truncate": 1,
        "identity": 1, "ddl": 4, "rewrite": 1, "publication": 1, "message": 2,
        "immediate_message": 1, "indirect": 2, "bulk": 1,
    }

    def __init__(self, seed, without=()):
        unknown = set(without) - set(self.KINDS)
        if unknown:
            raise ValueError("no such kinds of statement: %s" % sorted(unknown))
        self.r = random.Random(seed)
        self.kinds = {k: w for k, w in self.KINDS.items() if k not in without}

    def pick(self, *choices):
        return self.r.choice(choices)

    def key(self):
        return self.r.randrange(KEYS)

    def number(self):
        return self.r.randrange(10)

    def table(self):
        return "quiet" if self.r.random() < 0.03 else self.pick(*KEYED)

    def keys(self):
        return self.r.sample(range(KEYS), self.pick(1, 1, 2, 5, 12))

    def rows(self):
        return ", ".join(
            "(%d, %d, %s)" % (k, self.number(), self.pick(*NOTES)) for k in self.keys()
        )

    def where(self):
        k = self.key()
        return self.pick(
            "id = %d" % k, "id = %d" % k, "id %% 4 = %d" % (k % 4),
            "id between %d and %d" % (k, k + 5), "n = %d" % self.number(),
        )

    def insert(self):
        table = self.table()
        if self.r.random() < 0.3:
            return (
                f"insert into {table} (id, n) select g, g % 10 from generate_series("
                f"{self.key()}, {KEYS - 1}, 3) g where g not in "
                f"(select id from {table})"
            )
        if self.r.random() < 0.2:
            return Step(f"insert into {table} (id, n) values ({self.key()}, 1)",
                        guarded=True)
        return (f"insert into {table} (id, n, note) values {self.rows()} "
                "on conflict do nothing")

    def update(self):
        change = self.pick("n = (n + 1) % 10", "n = n", "note = " + self.pick(*NOTES),
                           "n = %d, id = id" % self.number())
        return f"update {self.table()} set {change} where {self.where()}"

    def delete(self):
        return f"delete from {self.table()} where {self.where()}"

    def upsert(self):
        return (
            f"insert into {self.table()} as t (id, n, note) values {self.rows()} "
            "on conflict (id) do update set n = excluded.n"
            + self.pick("", " where t.n < excluded.n")
        )

    def merge(self):
        return (
            f"merge into {self.table()} t using (values {self.rows()}) s (id, n, note) "
            "on t.id = s.id when matched and s.n < 3 then delete "
            "when matched then update set n = s.n when not matched then "
            "insert (id, n, note) values (s.id, s.n, s.note)"
        )

    def key_change(self):
        """Keys go to the other half, so no row needs a key that another one frees."""
        table, half = self.table(), KEYS // 2
        return (
            f"update {table} set id = id # {half} where {self.where()} and "
            f"id / {half} = {self.pick(0, 1)} and id # {half} not in "
            f"(select id from {table})"
        )

    def cascade(self):
        return self.pick(
            f"insert into child select (id + {self.key()}) % {KEYS}, n, id from item "
            f"where {self.where()} on conflict do nothing",
            "insert into grandchild select id, id from child on conflict do nothing",
            f"delete from item where {self.where()}",
        )

    def swap(self):
        return "update ranks set r = (r + %d) %% 6" % self.r.randrange(1, 6)

    def copy(self):
        data = "".join("%d\t%d\tcopied\n" % (k, self.number()) for k in self.keys())
        table = self.pick(self.table(), *KEYLESS)
        return Step(f"copy {table} (id, n, note) from stdin", data, guarded=True)

    def large(self):
        table, large = self.table(), LARGE % self.number()
        value = self.pick(large, large, MEDIUM, REPEATED)
        kept = self.pick("big", "big || ''", "coalesce(null, big)")
        return self.pick(
            f"insert into {table} as t (id, n, big) values ({self.key()}, 1, {value}) "
            "on conflict (id) do update set big = excluded.big",
            f"insert into heap (id, n, big) values ({self.key()}, 6, {value})",
            f"update {table} set big = null where big is not null",
            f"update {table} set note = 'beside' where big is not null",
            f"update {table} set big = {kept} where {self.where()} returning big",
        )

    def keyless(self):
        return self.pick(
            f"insert into {self.pick(*KEYLESS)} values {self.rows()}",
            f"insert into heap select id, n from heap where {self.where()}",
            f"update heap set n = {self.number()} where {self.where()}",
            f"delete from heap where {self.where()}",
        )

    def with_clause(self):
        return (
            f"with gone as (delete from {self.table()} where {self.where()} "
            "returning id, n) insert into heap select * from gone"
        )

    def indirect(self):
        k = self.key()
        return self.pick(
            f"update small_items set n = n + 1 where {self.where()}",
            f"insert into {self.pick('ancestor', 'heir')} values ({k}, 0), ({k + 1}, 1)"
            " on conflict do nothing",
            f"update ancestor set n = n + 1 where {self.where()}",
            f"delete from ancestor where {self.where()}",
            f"update indexed i set n = p.n from parts p where p.id = i.id - {k % 3}",
            "select bump(g % 4) from generate_series(1, 6) g",
            "set constraints all " + self.pick("immediate", "deferred"),
        )

    def bulk(self):
        """Enough rows for several pieces of the journal."""
        k = self.r.randrange(3)
        return self.pick(
            "insert into many select g, 0, repeat('z', 200) from "
            f"generate_series({k}, 1500, 3) g on conflict do nothing",
            f"update many set n = n + 1 where id % 3 = {k}",
            f"delete from many where id % 3 <> {k}",
        )

    def single_row(self):
        k = self.r.randrange(4)
        return self.pick(
            f"insert into plain values ({k}, 0) on conflict (id) do update "
            "set n = plain.n + 1;",
            f"update plain set n = n + 1 where id = {k};",
            f"delete from plain where id = {k};",
            f"insert into bare values ({self.key()});",
        )

    def block(self):
        def some():
            return " ".join(self.single_row() for _ in range(self.r.randrange(1, 5)))

        return Step(self.pick(
            some() + " " + some(),
            f"do $$ begin for i in 1..3 loop {some()} end loop; end $$",
            f"do $$ begin {some()} begin {some()} perform 1 / {self.pick(0, 1)}; "
            f"exception when division_by_zero then {some()} end; {some()} end $$",
        ), ordered=True)

    def failure(self):
        return Step(self.pick(
            f"update item set n = n + 4 where {self.where()} or n = 9",
            "insert into bare select g, 1 / (3 - g) from generate_series(1, 5) g",
            f"insert into child values ({KEYS}, 0, null), ({KEYS + 1}, 0, -1)",
            "delete from bare",
        ), guarded=self.r.random() < 0.8)

    def truncate(self):
        return Step("truncate " + self.pick(
            "heap", "parts", "middle", "watched", "item cascade", "bare, shifting",
            "plain restart identity", "quiet, indexed",
        ), guarded=True)

    def identity(self):
        return Step(self.pick(
            "alter table shifting replica identity " + self.pick("full", "default"),
            "alter table watched replica identity " + self.pick("full", "default"),
            "alter table indexed replica identity "
            + self.pick("full", "using index indexed_id"),
        ), guarded=True)

    def ddl(self):
        name, other = self.r.sample(("extra", "more"), 2)
        return Step(self.pick(
            f"alter table shifting add if not exists {name} int default {self.key()}",
            f"alter table shifting add if not exists {name} mood",
            f"alter table shifting drop if exists {name}",
            f"alter table shifting rename {name} to {other}",
            f"create table if not exists {name} (id int primary key, n int); "
            f"insert into {name} values ({self.key()}) on conflict do nothing",
            f"create table if not exists {name} as select id, n from item",
            f"insert into {name} values ({self.key()}) on conflict do nothing",
            f"alter table if exists {name} rename to {other}",
            f"drop table if exists {name}",
            "create index if not exists shifting_n on shifting (n)",
            "drop index if exists shifting_n",
            "alter type mood rename value " + self.pick("'sad' to 'low'",
                                                        "'low' to 'sad'"),
            "alter table parts detach partition high",
            "alter table parts attach partition high default",
        ), guarded=True)

    def rewrite(self):
        table = self.pick("shifting", "indexed")
        kind = self.pick("int", "bigint", "numeric(4, 1)")
        return Step(f"alter table {table} alter n type {kind}", guarded=True)

    def publication(self):
        return Step("alter publication " + self.pick(
            "some_rows drop table shifting",
            "some_rows add table shifting",
            "some_rows add table shifting where (id > 9)",
            "no_deletes set (publish = '%s')" % self.pick("insert", "insert, update"),
        ), guarded=True)

    def message(self, transactional=True):
        return "select pg_logical_emit_message(%s, '%s', %s) is null" % (
            transactional, self.pick("beat", "outbox"),
            self.pick("'%d'" % self.key(), "''", "'é\"'::text", "'\\x41'::bytea"),
        )

    def immediate_message(self):
        return self.message(False)

    def statement(self):
        kind = self.r.choices(list(self.kinds), list(self.kinds.values()))[0]
        step = getattr(self, kind)()
        return step if isinstance(step, Step) else Step(step)

    def body(self, depth=0):
        steps = []
        for _ in range(self.pick(1, 2, 3, 5, 12 - 4 * depth)):
            if depth < 2 and self.r.random() < 0.12:
                name = "s%d" % depth
                steps += [Step("savepoint " + name), *self.body(depth + 1)]
                steps.append(Step(self.pick("rollback to ", "release ") + name))
            else:
                steps.append(self.statement())
        return steps

    def transaction(self, in_block=False):
        if not in_block and self.r.random() < 0.4:
            return [self.statement()._replace(guarded=False)]
        level = self.pick("read committed", "read committed", "repeatable read",
                          "serializable")
        end = "rollback" if self.r.random() < 0.08 else "commit"
        body = self.body()
        # These can fail with one snapshot.
        text = " ".join(step.sql for step in body)
        if "rollback to" in text and ("partition high" in text or " n type " in text):
            level = "read committed"
        return [Step("begin isolation level " + level), *body, Step(end)]
