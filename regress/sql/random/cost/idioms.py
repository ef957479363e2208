"""Statements that need few rows of `item` although no condition is selective."""
from .forms import in_routine

IDIOMS = {
    # Extremes and first rows
    "next id": "select coalesce(max(id), 0) + 1 from item",
    "both extremes": "select min(price), max(price), min(id), max(day) from item",
    "last of a prefix": "select max(serial) from item where n = 1",
    "extreme of a range": "select max(id) from item where id < 900",
    "extreme of an expression": "select min(lower(name)) from item",
    "extreme in a partial index": "select max(owner) from item where amount >= 0",
    "row of the extreme": "select id from item where big = (select max(big) from item)",
    "extremes of a union": """select max(k) from (select id k from item
                              union all select cart from line) s""",
    "extremes of two tables": """select greatest((select max(id) from item),
                                 (select max(cart) from line))""",
    "extreme with having": "select max(id) from item having max(id) > 0",
    "extreme of each": """select v, (select max(serial) from item where n = v)
                          from generate_series(0, 2) v""",
    "neighbours": """select (select max(id) from item where id < 700),
                            (select min(id) from item where id > 700)""",
    "last row": "select id from item order by id desc limit 1",
    "nulls last": "select id from item order by big nulls last limit 3",
    "ties": "select cart from item order by cart fetch first 2 rows with ties",
    "partly sorted": "select id from item order by cart, amount desc, id limit 4",
    "constant first": "select id from item where n = 1 order by n, serial limit 3",
    "short offset": "select id from item order by price offset 20 limit 3",
    "keyset": """select id from item where (cart, n) > (30, 1)
                 order by cart, n limit 5""",
    "keyset by or": """select id from item where cart > 30 or cart = 30 and n > 1
                       order by cart, n limit 5""",
    "keyset backwards": """select id from item where (cart, n) < (400, 1)
                           order by cart desc, n desc limit 5""",
    "first distinct": "select distinct cart from item order by cart limit 3",
    "first of each": """select distinct on (cart) id from item
                        order by cart, n limit 3""",
    "first groups": """select cart, sum(amount) from item group by cart
                       order by cart limit 3""",
    "numbered": "select id, row_number() over (order by id) from item limit 3",
    "numbered page": """select id from (select id, row_number() over (order by id) r
                        from item) s where r <= 5""",
    "running total": """select sum(amount) over (order by id) from item
                        order by id limit 3""",
    "nearest": "select id from item order by spot <-> point(700.2, 0) limit 1",
    "first of a view": """select id from (select id, amount + 1 a from item) s
                          where a > 0 order by id limit 3""",
    "first of a union": """select id from item union all select cart from line
                           order by 1 limit 4""",
    "first of a with": "with s as (select id from item order by id) table s limit 3",
    "first of a shared with": """with s as materialized
                                 (select id from item order by id) table s limit 3""",
    "latest of each": """select i.id from generate_series(0, 2) v, lateral (select id
                         from item where n = v order by serial desc limit 2) i""",
    "loose scan": """with recursive r (v) as (select min(n) from item union all
                     select (select min(n) from item where n > v) from r
                     where v is not null) table r""",
    # Existence
    "any row": "select exists (select from item)",
    "any of a value": "select exists (select 1 from item where n = 1 limit 1)",
    "capped count": "select count(*) from (select 1 from item limit 10) s",
    "in a large set": "select 7 in (select id from item)",
    "above any": "select 5 < any (select id from item)",
    "guarded": "select count(*) from item where not exists (select from staged)",
    "no rows": "select id from item limit 0",
    "false": "select id from item where id < 0 and id > 5 or false",
    "unused join": """select i.id from staged i left join item using (id)""",
    "unused output": """select id from (select id, (select sum(amount) from item) s
                        from staged) v""",
    "unused branch": """select case when id < 0 then (select sum(amount) from item) end
                        from staged""",
    "found first": """select coalesce(max(id), (select sum(amount) from item))
                      from staged""",
    "parents with children": """select id from staged
                                where id % 3 in (select n from item)""",
    "parents with a child": """select id from staged s
                               where exists (select from item where n = s.id % 3)""",
    "parents without": """select id from staged s
                          where not exists (select from item where n = s.id % 5)""",
    "first with children": """select id from item i where exists (select from line l
                              where l.cart = i.cart) order by id limit 3""",
    "first joined": """select i.id, l.amount from item i join line l using (cart, n)
                       order by i.id limit 3""",
    "first gap": """select id + 1 from item i where not exists (select from item
                    where id = i.id + 1 and id <> 30) order by id limit 1""",
    "empty side": """select i.id from item i join (select id from staged where id < 0) s
                     on s.id = i.amount""",
    # Changes
    "append": """insert into line select max(cart) + 1, 0, 0 from line returning n""",
    "insert if empty": """insert into staged select 1
                          where not exists (select from item) returning id""",
    "pop": """delete from item where id = (select min(id) from item) returning id""",
    "claim": """update item set amount = 0 where id = (select id from item
                order by price for update skip locked limit 1) returning id""",
    "claim several": """with c as (select id from item order by big limit 3 for update)
                        update item set amount = 0 from c where c.id = item.id
                        returning item.id""",
    "lock the last": "select id from item order by id desc limit 1 for update",
    # Routines
    "perform exists": in_routine("b bool", "if exists (select from item) then end if;"),
    "into any": in_routine("r record", "select id into r from item;"),
    "into strict": in_routine("r record", """select id into strict r from item;
                              exception when too_many_rows then"""),
    "execute into": in_routine("r int", "execute 'select id from item' into r;"),
    "open and fetch": in_routine("c refcursor; r int", """
        open c for select id from item order by price; fetch c into r; close c;"""),
}

# Schema changes that need no row, each after what prepares it.
MIGRATIONS = {
    "column": ("", "alter table line add state int not null default 0"),
    "unvalidated check": ("", "alter table line add check (amount >= 0) not valid"),
    "not null": ("alter table line add check (amount is not null)",
                 "alter table line alter amount set not null"),
    "attach": ("""create table lines (like line) partition by range (cart);
                  alter table line add check (cart >= 0 and cart < 9000)""",
               "alter table lines attach partition line for values from (0) to (9000)"),
}
