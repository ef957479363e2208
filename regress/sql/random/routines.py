"""Random scripts of functions, triggers and DO blocks, and of the data changes that
run them.

Each function maps an integer to an integer, and may read or write tables, a parameter
or a sequence, often only for later rows. Statements reach it by name, or by a route
that the text of its caller does not show. Both servers change rows in key order, so
every call has one right result.
"""
import os
import random

from servers import KEY_ORDER
from statements import Script

SCHEMAS = ("r", "r_hidden")
FUNCTIONS = 5
STATEMENTS = 14
MARK = "current_setting('random.mark')::int"
STATE = ("select 't', id, n, m from t"
         " union all select 'child', parent, id, n from child"
         " union all select 'log', what, n, 0 from log"
         " union all select 'counter', id, n, 0 from counter"
         f" union all select 'mark', {MARK}, 0, 0")
READS = ("(select count(*) from {t})", "(select coalesce(sum(n), 0) from {t})",
         "coalesce((select n from {t} where id = {i} - 1), -1)",
         "(select count(*) from {t} where id between {i} - 3 and {i} + 3)",
         "(select count(*) from t_view)", "(select count(*) from child)",
         "(select count(*) from log)",
         "(select n from counter where id = abs({i}) % 4)")


class Writer:
    def __init__(self, seed):
        self.r = random.Random(seed)
        # A statement that restarts leaves gaps in sequences, so a script has either
        # these or the routes that cause restarts.
        self.draws = self.r.random() < 0.25 and "SKAIDB_MUTATE" not in os.environ
        self.partitioned = self.r.random() < 0.2
        self.calls = []  # templates
        self.domains = []
        self.last_id = 12
        # A scan returns last the rows that its transaction has written. Once these
        # may lie between other keys, UPDATE and DELETE take only one row.
        self.unordered = False

    def tables(self):
        layout = (" partition by range (id);"
                  " create table t_low partition of t"
                  " for values from (minvalue) to (9);"
                  " create table t_high partition of t"
                  " for values from (9) to (maxvalue)")
        return "; ".join([
            KEY_ORDER, *(f"create schema {s}" for s in SCHEMAS), "set search_path = r",
            "set random.mark = 0", "create sequence numbers",
            "create table t (id int primary key, n int, m int)"
            + layout * self.partitioned,
            "create table child (parent int references t on delete cascade,"
            " id int, n int,"
            " primary key (parent, id))",
            "create table log (what int, n int)",
            "create table counter (id int primary key, n int)",
            "create view t_view as select * from t",
            "create view r_hidden.alias as select * from t",
            "create type box as (v int)",
            "create function widen() returns void language plpgsql"
            " as $$begin set local search_path = r, r_hidden; end$$",
            "insert into t select g, g, 0 from generate_series(1, 12) g",
            "insert into child select g / 2, g, 0 from generate_series(2, 20) g",
            "insert into counter select g, 0 from generate_series(0, 3) g"])

    # ---- routines ----

    def read(self, i, table="t"):
        return self.r.choice(READS).format(t=table, i=i)

    def call(self, i):
        return self.r.choice(self.calls).format(i) if self.calls else f"({i} + 1)"

    def action(self, i, depth=0):
        """PL/pgSQL statements that may change the variable v."""
        r = self.r
        choices = [
            f"v := v + {i};", f"v := {self.read(i)};", f"v := {self.read(i)};",
            f"v := {self.call(i)};", f"v := {self.call(i)};", f"v := v + {MARK};",
            f"insert into log values ({i}, v);",
            f"update counter set n = n + 1 where id = abs({i}) % 4 returning n into v;",
            f"perform set_config('random.mark', ({i})::text,"
            f" {r.choice(['true', 'false'])});",
            f"execute 'select {self.read('$1')}' into v using {i};",
            f"set local search_path = r, r_hidden; v := {self.read(i, 'alias')};",
            r.choice(["v := nextval('numbers');", "v := currval('numbers');"])
            if self.draws
            else f"perform widen(); v := {self.read(i, 'alias')};",
            *(f"v := v::{d};" for d in self.domains)]
        if depth == 2 or r.random() < 0.5:
            return r.choice(choices)
        inner = self.action(i, depth + 1)
        return r.choice([
            f"if {i} % 3 = {r.randrange(3)} then {inner} end if;",
            f"if {i} % 5 > 2 then {inner} end if;",
            f"{inner} {self.action(i, depth + 1)}",
            f"begin {inner} v := v / ({i} % 4);"
            " exception when others then v := -2; end;"])

    def function(self, k):
        r = self.r
        head = f"create function f{k}(i int) returns int"
        if r.random() < 0.25:
            value = r.choice([self.read("i"), self.read("i"), f"i + {MARK}"])
            yield (f"{head} {r.choice(['stable', 'volatile'])} language sql"
                   f" as $$select ({value} % 1000)::int$$")
        else:
            option = r.choice(["", "", "", " security definer",
                               " set work_mem = '2MB'"])
            yield (f"{head}{option} language plpgsql as $$declare v int := 0;"
                   f" begin {self.action('i')} return v % 1000; end$$")
        route = r.choice(["name", "name", "operator", "field", "domain"])
        call = f"f{k}({{}})"
        if route == "operator":
            symbol = "#" * (k + 2)
            yield f"create operator {symbol} (rightarg = int, function = f{k})"
            call = f"({symbol} ({{}}))"
        elif route == "field":
            yield (f"create function of{k}(b r.box) returns int language plpgsql"
                   f" as $$begin return f{k}(b.v); end$$")
            call = f"(row({{}})::r.box).of{k}"
        elif route == "domain":
            yield f"create domain d{k} as int check (f{k}(value) <> 997)"
            self.domains.append(f"d{k}")
        self.calls.append(call)

    def trigger(self, k):
        r = self.r
        event = r.choice(["insert", "update", "delete", "insert or update"])
        timing = r.choice(["before", "before", "after"])
        row = "old" if event == "delete" else "new"
        if r.random() < 0.15:
            body = f"{self.action('3')} insert into log values (-1, v);"
            level = "statement"
        else:
            body, level = self.action(f"{row}.id"), "row"
            body += (" new.m := v % 1000;" if (timing, row) == ("before", "new")
                     else f" insert into log values ({row}.id, v);")
            body += r.choice(["", "",
                              f" if {row}.id % 7 = 0 then return null; end if;"])
            level += r.choice(["", "", "", f" when ({self.call(row + '.id')} % 3 > 0)"])
        return (f"create function g{k}() returns trigger language plpgsql"
                f" as $$declare v int := 0; begin {body} return {row}; end$$;"
                f" create trigger g{k} {timing} {event} on t for each {level}"
                f" execute function g{k}()")

    # ---- statements ----

    def value(self, i):
        return self.r.choice([self.call(i)] * 3 + [f"{self.call(i)} + {MARK}", MARK, i])

    def span(self):
        first = self.r.randint(1, self.last_id)
        return first, min(first + self.r.choice([0, 3, 6, 12]), self.last_id)

    def change(self):
        r = self.r
        first, last = self.span()
        keys = f"id between {first} and {first if self.unordered else last}"
        series = f"generate_series({first}, {last}) g"
        returning = r.choice(["", " returning *", f" returning id, {self.value('id')}"])
        kind = r.choice(["insert"] * 3 + ["update"] * 2 + ["delete", "upsert", "merge"])
        if kind == "insert":
            first = self.last_id + 1
            self.last_id += r.choice([1, 3, 6, 6, 40])
            return (f"insert into t (id, n) select g, {self.value('g')}"
                    f" from generate_series({first}, {self.last_id}) g{returning}")
        if kind == "update":
            return f"update t set n = {self.value('id')} where {keys}{returning}"
        if kind == "delete":
            return f"delete from t where {keys}{returning}"
        if kind == "upsert":
            return (f"insert into t (id, n) select g, {self.value('g')} from {series}"
                    " on conflict (id) do update"
                    f" set n = {self.value('t.id')}{returning}")
        return (f"merge into t using {series} on id = g"
                f" when matched then update set n = {self.value('g')}"
                f" when not matched then insert (id, n) values (g, {self.value('g')})")

    def loop(self):
        first, last = self.span()
        rows = self.r.choice([
            f"{first}..{last}",
            f"select id from t where id between {first} and {last} order by id"])
        write = self.r.choice([
            "update t set n = v % 1000 where id = k;",
            "delete from t where id = k and v % 3 = 0;",
            "insert into t values (k, v % 1000) on conflict do nothing;",
            "insert into log values (k, v);"])
        return (f"do $$declare v int := 0; k int; begin for k in {rows} loop"
                f" {self.action('k')} {write} end loop; end$$")

    def statement(self):
        r = self.r
        kind = r.random()
        if kind < 0.15:
            return self.loop()
        if kind < 0.25:
            return (f"select g, {self.value('g')}, {self.value('g')}"
                    " from generate_series(1, 9) g")
        change = self.change()
        if kind < 0.4 and " returning " in change:
            return f"with w (id) as ({change}) select w.*, {self.value('id')} from w"
        if kind < 0.4:
            return f"do $$begin {change}; end$$"
        return change


def script(seed):
    w = Writer(seed)
    r = w.r
    out = [w.tables()]
    for k in range(FUNCTIONS):
        out.append("; ".join(w.function(k)))
    out += [w.trigger(k) for k in range(r.choice([0, 1, 1, 2, 3]))]
    if r.random() < 0.3:
        out.append(f"alter table t alter m set default {w.call('3')}")
    if r.random() < 0.2:
        out.append(f"alter table t add check ({w.call('id')} < 1000) not valid")
    for k in range(STATEMENTS // 2):
        first, block = w.statement(), r.random() < 0.4
        w.unordered = block and ("on conflict" in first or "update" in first)
        steps = [first, STATE, w.statement(), STATE]
        w.unordered = False
        if block:
            level = r.choice(["read committed", "repeatable read", "serializable"])
            steps = [f"begin isolation level {level}", *steps,
                     r.choice(["commit", "commit", "rollback"]), STATE]
        out += [f"select setval('numbers', {k + 1})"] * w.draws + steps
    return Script(out, [])
