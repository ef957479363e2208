"""The statements in which a condition on `item` stands."""


def in_routine(declarations, body):
    return f"do $$ declare {declarations}; begin {body} end $$"


def part(sql):
    """`{}` becomes a relation with the rows that satisfy the condition."""
    return sql.replace("{}", "(select id, cart, n, amount from item where {})").format


FORMS = {
    "select": "select id, amount from item where {}".format,
    "count": "select count(*) from item where {}".format,
    "sum": "select sum(amount), max(name) from item where {}".format,
    "extremes": "select min(id), max(big) from item where {}".format,
    "group": "select n, count(*) from item where {} group by n".format,
    "distinct": "select distinct cart from item where {}".format,
    "distinct on": """select distinct on (cart) cart, n from item where {}
                      order by cart, n""".format,
    "window": "select id, rank() over (order by id) from item where {}".format,
    "top": "select id from item where {} order by amount, id limit 2".format,
    "first": "select id from item where {} order by id limit 1".format,
    "last page": "select id from item where {} order by big desc limit 20".format,
    "any row": "select exists (select from item where {})".format,
    "lock": "select id from item where {} for update".format,
    "claim": """select id from item where {} order by id limit 5
                for update skip locked""".format,
    "update": "update item set amount = amount + 1 where {} returning id".format,
    "delete": "delete from item where {} returning id".format,
    "update by id": """update item set amount = 0
        where id in (select id from item where {}) returning id""".format,
    "update from": part("""update line l set amount = i.amount from {} i
        where (l.cart, l.n) = (i.cart, i.n) returning i.id"""),
    "delete using": part("""delete from line l using {} i
        where l.cart = i.cart and l.n = i.n returning i.id"""),
    "upsert": """insert into line select cart, n, 0 from item where {}
        on conflict (cart, n) do update set amount = 1 returning cart""".format,
    "merge": part("""merge into line l using {} i on l.cart = i.cart and l.n = i.n
        when matched then update set amount = 0
        when not matched then insert values (i.cart, i.n, 0)"""),
    "moved rows": """with gone as (delete from item where {} returning id)
                     select count(*) from gone""".format,
    "join": part("select i.id, l.amount from {} i left join line l using (cart, n)"),
    "inner join": part("select sum(l.amount) from line l join {} i using (cart)"),
    "self join": part("select o.name from {} i join item o on o.price = i.id + 1"),
    "lateral": part("""select i.id, l.n from {} i, lateral (select n from line
        where cart = i.cart order by n desc limit 1) l"""),
    "subquery": """select id, (select sum(amount) from line where cart = item.cart)
                   from item where {}""".format,
    "grouped join": part("""select i.id, s from {} i left join
        (select cart, n, amount s from line union all select id, 0, 0 from staged) l
        using (cart, n)"""),
    "children": """select count(*) from line
        where cart in (select cart from item where {})""".format,
    "with": """with item as (select * from item)
               select id from item where {}""".format,
    "union": """select id from (select * from item union all select * from item) item
                where {}""".format,
    "prepared": """prepare p (int) as select id + $1 from item where {};
                   execute p (1)""".format,
    "cursor": "declare c cursor for select id from item where {}; fetch all c".format,
    "locking cursor": """declare c cursor for select id from item where {} for update;
                         fetch all c""".format,
    "routine": lambda where: in_routine(
        "s int", f"select sum(amount) into s from item where {where};"),
    "loop": lambda where: in_routine(
        "r record", f"for r in select id from item where {where} loop end loop;"),
    "policy": """set local role reader;
                 select id from item where {}""".format,
}
# For a long list it may be cheaper to read all rows in the wanted order.
UNORDERED_FORMS = {name: form for name, form in FORMS.items() if name not in (
    "distinct", "distinct on", "first", "last page", "claim", "extremes",
    "window")}
