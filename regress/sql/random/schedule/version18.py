"""Adds the features of PostgreSQL 18, and rules, to the tables and statements."""
import random
import re

from .changes import Changes
from .statements import Statements
from .tables import Layout

WEIGHTS = {"period": 8, "booking": 8, "old_and_new": 5, "virtual": 3, "ruled": 6,
           "unenforced": 2}
PERIOD_KEY = "(id, valid without overlaps)"
PERIOD_REFERENCE = "foreign key (room, period valid) references room (id, period valid)"
ROWS = ("insert into room values (1, '[0,10)', 0), (1, '[10,20)', 0), (2, '[0,20)', 0)",
        "insert into booking values (1, 1, '[8,12)'), (2, 2, '[2,4)')",
        "insert into note values (1, 1, 1), (2, 2, 2)")
COUNTER = (
    "create view counter as select id, n from item",
    "create rule change as on update to counter do instead"
    " update item set n = new.n where id = old.id",
    "create rule remove as on delete to counter do instead"
    " (insert into audit values ('rule', old.id, 0);"
    " delete from item where id = old.id)",
    "create rule add as on insert to counter do instead"
    " insert into item values (new.id, new.id, 1, new.n)")
NOTE_RULES = (
    "on update to note do also insert into audit values ('note', old.id, new.n)",
    "on update to note do also update item set n = n + 1 where id = old.item",
    # The tester itself must be able to empty the table.
    "on delete to note where current_user = 'alice'"
    " do instead update note set n = 0 where id = old.id",
    "on insert to note where exists (select from note where id = new.id)"
    " do instead update note set n = n + 1 where id = new.id")
SEVERAL_ROWS = re.compile(r"room .*where id = \d( for .*| returning .*)?$")


def extend(r: random.Random, layout: Layout, with_ddl: bool) -> Layout:
    deferrable = r.choice(["", "", " deferrable initially deferred"])
    key = r.choice(["primary key", "primary key", "unique"])
    more = [
        "create extension if not exists btree_gist schema public",
        f"create table room (id int, valid int4range, n int, {key} {PERIOD_KEY})",
        "create table booking (id int primary key, room int, valid int4range,"
        f" constraint covered {PERIOD_REFERENCE}{deferrable})",
        "create table note (id int primary key, item int, n int,"
        " twice int generated always as (n * 2) virtual,"
        " constraint loose foreign key (item) references note not enforced,"
        " constraint small check (n < 0) not enforced)",
        "alter table note add constraint filled not null n not valid",
        f"create rule noted as {r.choice(NOTE_RULES)}", *COUNTER]
    if layout.keyed and layout.kind == "plain" and not with_ddl:
        more.append("alter table note add foreign key (item) references item"
                    " on delete cascade not enforced")
    if layout.kind != "open" and not with_ddl and r.random() < .5:
        more.append("alter table item add twice int generated always as (n * 2)")
    more.append("grant all on all tables in schema app to alice")
    return layout._replace(setup=layout.setup + tuple(("setup", sql) for sql in more),
                           rows=layout.rows + ROWS)


class Statements18(Statements):
    def is_unordered(self, sql: str) -> bool:
        # A check of a period locks each parent that overlaps it.
        return bool(SEVERAL_ROWS.search(sql) or re.search(r"booking .*\[8,1\d\)", sql)
                    or super().is_unordered(sql))

    def room(self) -> int:
        return self.r.choice([1, 1, 2, 3])

    def span(self) -> str:
        return "'[%d,%d)'" % self.r.choice(
            [(2, 4), (8, 12), (8, 14), (12, 14), (18, 22), (20, 30), (25, 35)])

    def period(self) -> str:
        one = f"id = {self.room()} and valid @> {self.r.choice([5, 15, 25])}"
        insert = f"insert into room values ({self.room()}, {self.span()}, 1)"
        bound = self.r.choice([1, 1, 5, -1, -7])
        return self.r.choice([
            insert, insert, insert + " on conflict do nothing",
            f"update room set n = n + 1 where {one}",
            f"update room set valid = int4range(lower(valid), upper(valid) + {bound})"
            f" where {one} and upper(valid) - lower(valid) > 7",
            f"delete from room where {one}",
            f"delete from room where id = {self.room()}",
            f"select * from room where {one} {self.mode()}{self.policy()}",
            f"select * from room where {one}"])

    def booking(self) -> str:
        k = self.r.randint(1, 2)
        insert = (f"insert into booking values ({next(self.offsets)}, {self.room()},"
                  f" {self.span()})")
        return self.r.choice([
            insert, insert, insert, f"delete from booking where id = {k}",
            f"update booking set valid = {self.span()} where id = {k}",
            f"update booking set id = id + {next(self.offsets)} where id = {k}"])

    def old_and_new(self) -> str:
        change = self.r.choice([self.update, self.delete, self.insert, self.merge])()
        return (change.removesuffix(" returning *")
                + " returning old.id, old.n, new.id, new.n")

    def virtual(self) -> str:
        k = self.r.randint(1, 2)
        return self.r.choice([
            f"update note set n = n + 1 where id = {k} and twice = {2 * k}",
            f"select twice from note where id = {k} and twice < 5 {self.mode()}",
            f"select twice from note where id = {k}"])

    def ruled(self) -> str:
        k = self.r.randint(1, 3)
        return self.r.choice([
            f"update counter set n = n + 1 where id = {self.key()}",
            f"delete from counter where id = {self.key()}",
            f"insert into counter values ({self.key() + self.r.choice([0, 5])}, 7)",
            f"update note set n = n + 1 where id = {k}",
            f"delete from note where id = {k}",
            f"insert into note values ({k}, {k}, 5)"])

    def unenforced(self) -> str:
        return self.r.choice([
            f"insert into note values ({next(self.offsets)}, {self.key()}, 1)",
            f"update note set item = {self.key()} where id = 1"])


class Changes18(Changes):
    """Most of its schedules change and use the tables of this module."""

    def __init__(self, r: random.Random, make: Statements18) -> None:
        super().__init__(r, make.layout)
        self.make = make
        self.subject = r.choice(["note", "note", "room", ""])

    def any(self) -> str | list[str]:
        n = next(self.names)
        if self.subject == "room":
            return self.r.choice([
                "alter table booking drop constraint covered",
                f"alter table booking add {PERIOD_REFERENCE}",
                [f"alter table booking add constraint c{n} {PERIOD_REFERENCE}"
                 " not valid",
                 f"alter table booking validate constraint c{n}"],
                "alter table booking alter constraint covered not enforced",
                f"alter table room add unique {PERIOD_KEY}",
                "truncate room, booking"])
        if not self.subject:
            return super().any()
        return self.r.choice([
            *["alter table note validate constraint filled"] * 3,
            "alter table note add not null item not valid",
            "alter table note alter n set not null",
            "alter table note drop constraint filled",
            "alter table note alter constraint loose enforced",
            "alter table audit add check (n > 5) not enforced",
            "alter table note add foreign key (item) references shelf not enforced",
            f"alter table note add v{n} int generated always as (id + 1)",
            # PostgreSQL refuses SET EXPRESSION beside any check.
            ["alter table note drop constraint if exists small",
             "alter table note alter twice set expression as (n * 3)"],
            f"create rule r{n} as on update to note do also"
            " insert into audit values ('added', old.id, 0)",
            "drop rule noted on note", "alter table note disable rule noted"])

    def use(self) -> str | list[str]:
        make = self.make
        if not self.subject:
            return super().use()
        return self.r.choice(
            [make.period, make.booking] if self.subject == "room" else
            [make.virtual, make.ruled, make.unenforced,
             lambda: "insert into note values (9, 1, null)"])()
