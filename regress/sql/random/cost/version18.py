"""The schemas and statements for the features of PostgreSQL 18, and for rules."""
from collections.abc import Iterator

from .tables import OWN, items

# The room 0 has a tenth of all periods. Each other room has four.
BUSY_SHARE = 10


def insert_rooms(first: int, count: int) -> str:
    return f"""insert into room
        select g / 4 + 1, int4range(g % 4 * 10, g % 4 * 10 + 10), 0
        from generate_series({first}, {first + count - 1}) g"""


def insert_bookings(first: int, count: int) -> str:
    """They leave each room's last period free."""
    return f"""insert into booking select g, g % {OWN} / 4 + 1, int4range(5, 15 + g % 4)
        from generate_series({first}, {first + count - 1}) g"""


def insert_notes(first: int, count: int) -> str:
    return f"""insert into note (id, parent, n) select g, g / 2, g % 100
        from generate_series({first}, {first + count - 1}) g"""


def periods(_: str, rows: int) -> Iterator[str]:
    yield "create extension if not exists btree_gist schema public"
    yield f"""create table room (id int, valid int4range, n int,
            primary key (id, valid without overlaps));
        {insert_rooms(0, rows)};
        insert into room select 0, int4range(g * 10, g * 10 + 10), 0
            from generate_series(0, {rows // BUSY_SHARE}) g;
        create table booking (id int primary key, room int, valid int4range);
        {insert_bookings(0, rows)}; create index on booking using gist (room, valid);
        create table note (id int primary key, parent int, n int,
            twice int generated always as (n * 2),
            constraint loose foreign key (parent) references note not enforced);
        {insert_notes(1, rows)};
        create table log (id int primary key, n int);
        insert into log select id, 0 from note;
        create table staged as select g * 7 id from generate_series(1, 10) g"""
    yield """alter table booking add constraint covered foreign key (room, period valid)
            references room (id, period valid);
        alter table note add constraint filled not null n;
        create view entry as select id, n from note;
        create rule change as on update to entry do instead (
            update log set n = n + 1 where id = old.id;
            update note set n = new.n where id = old.id);
        create rule remove as on delete to entry do instead
            delete from note where id = old.id returning note.id, note.n;
        create rule add as on insert to entry
            where exists (select from log where id = new.id) do also
            update log set n = new.n where id = new.id;
        create rule keep as on delete to log do instead
            update log set n = -1 where id = old.id;
        analyze room, booking, note, log, staged"""


def virtual(_: str, rows: int) -> Iterator[str]:
    """The plain layout, with a virtual column, and a view that has rules."""
    yield from items("plain", rows)
    yield """alter table item add twice int generated always as (amount * 2),
            add foreign key (owner) references item not enforced;
        create view ruled as select * from item;
        create rule change as on update to ruled do instead
            update item set amount = new.amount where id = old.id;
        create rule remove as on delete to ruled do instead
            delete from item where id = old.id"""


# Each takes a condition on `item`.
FORMS = {
    "virtual": "select sum(twice) from item where ({}) and twice >= 0",
    "update": "update item set amount = 1 where {} returning old.twice, new.twice",
    "delete": "delete from item where {} returning old.id, new.id",
    "ruled update": "update ruled item set amount = twice where {}",
    "ruled delete": "delete from ruled item where {}",
}
# Each takes the number `k` of a row that both sizes have.
POINTS = {
    "period": "select n from room where id = {k} and valid @> 15",
    "periods": "select count(*) from room where id = {k}",
    "busy period": "select n from room where id = 0 and valid @> {k}",
    "add period": "insert into room values ({k}, '[40,50)', 0)",
    "add busy period": "insert into room values (0, '[-10,0)', {k})",
    "conflict": "insert into room values ({k}, '[5,6)', 0) on conflict do nothing",
    "busy conflict": """insert into room values (0, int4range({k}, {k} + 1), 0)
                        on conflict do nothing""",
    "set": "update room set n = 1 where id = {k} and valid @> 15",
    "shorten": "update room set valid = '[30,35)' where id = {k} and valid @> 30",
    "remove period": "delete from room where id = {k} and valid @> 30",
    "remove busy period": "delete from room where id = 0 and valid @> {k}",
    "book": "insert into booking values (-1, {k}, '[5,25)')",
    "book busy": "insert into booking values (-1, 0, int4range({k}, {k} + 15))",
    "rebook": "update booking set valid = '[1,2)' where id = {k}",
    "join": """select count(*) from booking b join room r
               on r.id = b.room and r.valid && b.valid where b.id = {k}""",
    "unenforced insert": "insert into note values (-1, {k}, 0)",
    "unenforced delete": "delete from note where id = {k}",
    "unenforced key": "update note set id = -id where id = {k}",
    "upsert": """insert into note values ({k}, 0, 0) on conflict (id)
                 do update set n = note.twice returning old.twice, new.twice""",
    "merge": """merge into note using staged on note.id = staged.id + {k}
                when matched then update set n = 1 returning old.n, new.twice""",
    "rule update": "update entry set n = 1 where id = {k}",
    "rule join": "update entry set n = 1 from staged where entry.id = staged.id + {k}",
    "rule subquery": "delete from entry where id in (select id + {k} from staged)",
    "rule returning": "delete from entry where id = {k} returning n",
    "rule insert": "insert into entry values (-{k}, 1)",
    "rule inserts": "insert into entry select -id, {k} from staged",
    "soft delete": "delete from log where id between {k} and {k} + 5",
}
WRITES = {
    "rooms": lambda n: insert_rooms(4 * OWN, n),
    "bookings": lambda n: insert_bookings(OWN, n),
    "notes": lambda n: insert_notes(OWN, n),
    "updates": """update room set n = 2 where id <= {0} / 4;
                  update note set n = 2 where id <= {0}""".format,
}
# Each takes the number of rows that it changes.
BULK = {
    "rooms": WRITES["rooms"],
    "bookings": WRITES["bookings"],
    "busy bookings": """insert into booking select -g, 0, int4range(g, g + 15)
                        from generate_series(1, {}) g""".format,
    "busy periods": """insert into room select 0, int4range(-g - 1, -g), 0
                       from generate_series(1, {}) g""".format,
    "shorten": """update room set valid = '[30,35)'
                  where id between 1 and {} and valid @> 30""".format,
    "remove": "delete from room where id between 1 and {} and valid @> 30".format,
    "returning": """update note set n = 1 where id <= {}
                    returning old.twice, new.twice""".format,
    "rule update": "update entry set n = 1 where id <= {}".format,
    "rule insert": """insert into entry select -g, 1
                      from generate_series(1, {}) g""".format,
    "soft delete": "delete from log where id <= {}".format,
}
# Schema changes that need no row.
MIGRATIONS = {
    "not valid": "alter table note add not null parent not valid",
    "valid already": "alter table note validate constraint filled",
    "not null already": "alter table note alter n set not null",
    "check": "alter table note add check (n < 0) not enforced",
    "foreign key": "alter table log add foreign key (n) references note not enforced",
    "stop enforcing": "alter table booking alter constraint covered not enforced",
    "period not valid": """alter table booking add foreign key (room, period valid)
                           references room (id, period valid) not valid""",
    "virtual": "alter table note add half int generated always as (n / 2)",
    "expression": "alter table note alter twice set expression as (n + n)",
    "drop virtual": "alter table note drop twice",
    "rule": "create rule r as on insert to log do also select 1",
}
SCHEMAS = {"periods": periods, "virtual": virtual}
