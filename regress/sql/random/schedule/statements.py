"""Generates statements that compete for the few rows of tables.py.

No result depends on the order in which a statement visits rows. A method returns a
statement, or a list of statements that belong together.
"""
import itertools
import re

ROW_MODES = ("update", "no key update", "share", "key share")
TABLE_MODES = ("access share", "row share", "row exclusive", "share update exclusive",
               "share", "share row exclusive", "exclusive", "access exclusive")
LOCKS_ROWS = re.compile(r"\b(update|delete|merge)\b| for (key )?share")
ORDERED = re.compile(r"order by|^insert into \w+ values")
SEVERAL_ROWS = re.compile(r"where (tenant = 1 and )?(n |shelf |item |id in \(-?\d)"
                          r"|\) s \(k\)|delete from shelf|update shelf set id| join ")


class Statements:
    def __init__(self, r, layout):
        self.r, self.layout = r, layout
        self.distributed = layout.kind == "distributed"
        self.hot = r.randint(1, 3)
        self.offsets = itertools.cycle(10 << i for i in range(24))
        self.names = itertools.count(1)

    def is_unordered(self, sql):
        if not LOCKS_ROWS.search(sql) or ORDERED.search(sql):
            return False
        has_code = self.layout.unique == "(code)"
        return bool(SEVERAL_ROWS.search(sql)
                    or not has_code and re.search(r"code = [\dk]", sql)
                    or not self.layout.keyed and re.search(r"id = [\dk]", sql))

    def key(self):
        return self.hot if self.r.random() < .7 else self.r.randint(1, 4)

    def table(self):
        return self.r.choice(["item", "item", "item", "stocked"]
                             + ["low"] * self.layout.partitioned)

    def where(self):
        k = self.key()
        tenant = "tenant = 1 and " * (self.distributed and self.r.random() < .8)
        return tenant + self.r.choice([
            *[f"id = {k}"] * 3, f"code = {k}", f"code = {k}", f"n = {k * 10}",
            f"id in ({k}, {k - 10}, {k + 10})", f"shelf = {(k + 1) // 2}",
            f"id = {k} and n = {k * 10}", f"id = {k} and n = 0", "n > 0"])

    def order(self):
        """A total order of the rows."""
        unique = ["id", "id desc"] * self.layout.keyed
        unique += ["code", "code desc"] * (self.layout.unique == "(code)")
        return "order by " + self.r.choice(
            unique + ["n, id, code", "n desc, id, code", "id desc, n, code"])

    def mode(self):
        return "for " + self.r.choice(ROW_MODES + ("update",))

    def policy(self):
        return self.r.choice(["", "", "", " nowait", " skip locked"])

    def new_key(self):
        step = self.r.choice(["+", "-", "+ 10000 +"])
        return f"id = id {step} {next(self.offsets)}"

    def assignment(self):
        if self.r.random() < .2:
            return self.new_key()
        return self.r.choice(["n = n + 1", "n = n + 1", "n = n * 2", "n = n - 1",
                              "n = 0", "shelf = 3",
                              f"code = code + {next(self.offsets)}"])

    def update(self):
        return (f"update {self.table()} set {self.assignment()} where {self.where()}"
                + self.r.choice(["", " returning *"]))

    def delete(self):
        return f"delete from {self.table()} where {self.where()}"

    def removal(self):
        """Takes the contended row from its key."""
        return self.r.choice(["delete from item", f"update item set {self.new_key()}"]
                             ) + f" where {self.r.choice(['id', 'code'])} = {self.hot}"

    def join(self):
        source = f"(values ({self.key()}), ({self.key()})) s (k)"
        on = self.r.choice(["id", "code", "shelf"])
        change = self.r.choice([f"update {self.table()} set {self.assignment()} from",
                                f"delete from {self.table()} using"])
        return f"{change} {source} where {on} = k"

    def merge(self):
        action = self.r.choice(["delete", f"update set {self.assignment()}"])
        return (f"merge into item using (select {self.key()} as k) s"
                f" on {self.r.choice(['id', 'code'])} = k"
                f" when matched {self.r.choice(['', 'and n % 10 = 0 '])}then {action}"
                " when not matched then insert values (k + 4, k + 4, 1, 5)")

    def insert(self):
        clauses = ["", "", " on conflict do nothing", " on conflict do nothing"]
        key = f"({'tenant, ' * self.distributed}id)"
        for arbiter in filter(None, [key * self.layout.keyed, self.layout.unique]):
            update = f" on conflict {arbiter} do update set n = item.n + 3"
            clauses += [update, update + " where item.n % 10 <> 0",
                        f" on conflict {arbiter} do nothing"]
        keys = [self.key()] if self.r.random() < .7 else self.r.sample(range(1, 6), 2)
        shift = self.r.choice([0, 0, 0, 5])
        rows = ", ".join(f"({k + shift}, {k}, {self.r.choice([1, 1, 2, 2, 3, 4])}, 7)"
                         for k in keys)
        return f"insert into item values {rows}{self.r.choice(clauses)}"

    def lock(self):
        if self.r.random() < .1:
            return ("select i.id, s.n from item i join shelf s on s.id = i.shelf"
                    f" where i.id = {self.key()} {self.mode()}"
                    + self.r.choice(["", " of i", " of s"]))
        return (f"select * from {self.table()} where {self.where()} {self.mode()}"
                + self.policy())

    def ordered_lock(self):
        query = f"select id from item {self.order()} {self.mode()}"
        return self.r.choice([
            query, query, query + self.policy(),
            f"update item set n = n + 1 where id = any (array({query}))"])

    def queue(self):
        jobs = f"select id from item where n > 0 {self.order()}"
        lock = self.r.choice(["for update", "for no key update"]) + self.r.choice(
            [" skip locked", " skip locked", " nowait", ""])
        take = self.r.choice(["update item set n = 0", "delete from item"])
        limit = self.r.choice(["limit 1", "limit 1", "limit 2", "offset 1 limit 1"])
        return self.r.choice([
            f"{jobs} {limit} {lock}",
            f"{take} where id = ({jobs} limit 1 {lock}) returning id",
            f"with job as ({jobs} {limit} {lock})"
            f" {take} where id in (select id from job) returning id",
            f"select id from ({jobs} {lock}) free {limit}",
            f"with free as ({jobs} {lock}) select id from free {limit}",
            f"select id from ({jobs}) waiting {limit} {lock}",
            f"{jobs} fetch first 1 row with ties for update"])

    def nested(self):
        change = f"update item set {self.assignment()} where {self.where()}"
        return self.r.choice([
            "update item set n = n + 5 where code in"
            f" (select code from item where {self.where()} for update)",
            f"with gone as (delete from item where {self.where()} returning *)"
            " insert into audit select 'gone', id, n from gone",
            f"do 'begin {change}; end'",
            f"do 'begin {change}; perform 1 / 0;"
            " exception when division_by_zero then end'"])

    def child(self):
        k = self.key()
        return self.r.choice([
            *[f"insert into part values ({next(self.offsets)}, {k})"] * 3,
            f"insert into part select {next(self.offsets)}, id from item"
            f" where code = {k}"
            if self.layout.unique == "(code)" else f"insert into part values (3, {k})",
            f"update part set id = id + {next(self.offsets)} where item = {k}",
            f"update part set item = {k} where id = 1",
            f"delete from part where item = {k}"])

    def parent(self):
        k = self.key()
        return self.r.choice([f"delete from shelf where id = {k}",
                              f"update shelf set id = id + 10 where id = {k}",
                              f"update shelf set n = n + 1 where id = {k}",
                              f"select * from shelf where id = {k} {self.mode()}",
                              "insert into shelf values (4, 0)"])

    def read(self):
        return self.r.choice([
            *[f"select * from item where {self.where()}"] * 4,
            f"select id from item where id = {self.key()}",
            "select * from " + self.r.choice(["shelf", "part", "stocked"])])

    def advisory(self):
        function = self.r.choice(["pg_advisory_xact_lock", "pg_try_advisory_xact_lock"])
        return (f"select {function}{self.r.choice(['', '_shared'])}"
                f"({self.r.randint(1, 2)})")

    # The remaining statements need a transaction block.

    def table_lock(self):
        table = self.r.choice([self.table(), self.table(), "shelf", "part"])
        return (f"lock table {table} in {self.r.choice(TABLE_MODES)} mode"
                + self.r.choice(["", "", "", " nowait"]))

    def cursor(self):
        name = f"c{next(self.names)}"
        lock = self.r.choice(["", " " + self.mode(), " " + self.mode() + self.policy()])
        where = self.r.choice(["", "", f"where id = {self.key()} ", "where id < 3 "])
        fetch = f"fetch 1 from {name}"
        changes = [f"update item set n = n + 1 where current of {name}",
                   f"delete from item where current of {name}"]
        # PostgreSQL refuses CURRENT OF if the cursor's plan has pruned a partition.
        changes *= bool(lock) and not (where and self.layout.partitioned)
        rest = [fetch, f"fetch all from {name}", f"close {name}", *changes]
        return [f"declare {name} cursor for select * from item {where}{self.order()}"
                + lock, fetch, *self.r.sample(rest, self.r.randint(0, 2))]

    def routine(self):
        """What applications often do with one row."""
        where = f"where id = {self.hot}"
        lock = f"select id from item {where} {self.mode()}"
        count = f"update item set n = n + 1 {where}"
        child = f"insert into part values ({next(self.offsets)}, {self.hot})"
        return self.r.choice([[lock, child], [lock, count], [child, count],
                              [count, self.removal()], [count, self.removal()]])

    def constraints(self):
        return [self.child(), "set constraints all immediate"]
