"""The workload of the program `orders`: a wholesaler's order entry.

It borrows the five transactions of TPC-C and their frequencies, but is not that
benchmark: the data is small, and clients never pause. Each transaction is defined
once, and becomes a pgbench script and a PL/pgSQL function."""
from typing import NamedTuple

SITES = 8
REGIONS = 10  # of each site
CUSTOMERS = 100  # of each region
SURNAMES = 25
PRODUCTS = 5000
LINES = 10  # of each order
FIRST_ORDERS = 30  # of each region

# {by_site} is empty, or the option that stores the rows of a site in one shard.
SCHEMA = """
create table product (product int primary key, title text, cents int not null);
create table site (site int primary key, vat int, income numeric(16,2)){by_site};
create table region (
    site int references site, region int, last_order int, income numeric(16,2),
    primary key (site, region)){by_site};
create table customer (
    site int, region int, customer int, surname text, debt numeric(16,2), address text,
    primary key (site, region, customer),
    foreign key (site, region) references region){by_site};
create table inventory (
    site int references site, product int references product, on_hand int,
    ordered int, shelf text, primary key (site, product)){by_site};
create table purchase (
    site int, region int, purchase int, customer int, carrier int,
    primary key (site, region, purchase),
    foreign key (site, region, customer) references customer){by_site};
create table backlog (
    site int, region int, purchase int, primary key (site, region, purchase),
    foreign key (site, region, purchase) references purchase){by_site};
create table purchase_line (
    site int, region int, purchase int, line int, supplier int, product int,
    units int, cents int, shipped boolean, primary key (site, region, purchase, line),
    foreign key (site, region, purchase) references purchase,
    foreign key (supplier, product) references inventory){by_site};
create table payment (
    site int, payment bigserial, region int, customer int, cents int,
    primary key (site, payment),
    foreign key (site, region, customer) references customer){by_site};
create index on customer (site, region, surname);
create index on purchase (site, region, customer, purchase)
"""
# {sites} and {products} are their numbers. The first orders have scattered products,
# as later ones do. Otherwise a site's new index entries would share one page.
ROWS = f"""
insert into product select p, 'product ' || p, 50 + p * 37 % 950
    from generate_series(1, {{products}}) p;
insert into site select s, 15 + s, 0 from generate_series(1, {{sites}}) s;
insert into region select site, r, {FIRST_ORDERS}, 0
    from site cross join generate_series(1, {REGIONS}) r;
insert into customer
    select site, region, c, 'surname ' || c % {SURNAMES}, 0, rpad('street', 200, '.')
    from region cross join generate_series(1, {CUSTOMERS}) c;
insert into inventory
    select site, product, 15 + product * 7 % 85, 0, rpad('aisle', 100, '.')
    from site cross join product;
insert into purchase select site, region, p, 3 * p, null
    from region cross join generate_series(1, {FIRST_ORDERS}) p;
insert into backlog select site, region, purchase from purchase;
insert into purchase_line
    select site, region, purchase, n, site,
        1 + (purchase * 7919 + region * 104729 + n * 613) % {{products}},
        0, 100 * n, false
    from purchase cross join generate_series(1, {LINES}) n;
vacuum analyze
"""


class Step(NamedTuple):
    """A statement with variables in braces. If `into` names a variable, the
    statement returns one integer, in a column of that name."""
    sql: str
    into: str = ""


class Transaction(NamedTuple):
    weight: int
    inputs: dict[str, str]  # pgbench expressions, in the order of evaluation
    steps: list[Step]


def other_site(percent: int) -> str:
    """An expression that is the next site this often, and else the client's."""
    return f"case when random(0, 99) < {percent} then 1 + :s % :sites else :s end"


SITE = {"s": "case when :keeps_site = 1 then 1 + :client_id % :sites "
             "else random(1, :sites) end"}
REGION = {**SITE, "r": f"random(1, {REGIONS})"}
CUSTOMER = {**REGION, "c": f"random(1, {CUSTOMERS})"}
IN_REGION = "site = {s} and region = {r}"


def new_order() -> Transaction:
    """Products are locked in ascending order, which prevents deadlocks. In one
    order of ten, another site supplies the last line."""
    inputs = {**CUSTOMER, "u": "random(1, 10)", "remote": other_site(10)}
    steps = [
        Step("select vat as v from customer natural join site "
             f"where {IN_REGION} and customer = {{c}}", "v"),
        Step(f"update region set last_order = last_order + 1 where {IN_REGION} "
             "returning last_order as id", "id"),
        Step("insert into purchase values ({s}, {r}, {id}, {c}, null)"),
        Step("insert into backlog values ({s}, {r}, {id})")]
    span = f"(:products / {LINES})"
    for n in range(1, LINES + 1):
        inputs[f"p{n}"] = f"random({n - 1} * {span} + 1, {n} * {span})"
        product, supplier = f"{{p{n}}}", "{remote}" if n == LINES else "{s}"
        steps += [
            Step("select cents * {u} as due from product where product = " + product,
                 "due"),
            Step("update inventory set ordered = ordered + {u}, on_hand = "
                 "(on_hand + 100 - {u}) % 100 "
                 f"where site = {supplier} and product = {product} "
                 "returning on_hand as n", "n"),
            Step(f"insert into purchase_line values ({{s}}, {{r}}, {{id}}, {n}, "
                 f"{supplier}, {product}, {{u}}, {{due}}, false)")]
    return Transaction(45, inputs, steps)


def payment() -> Transaction:
    """The customer is found by surname, and in 15 % belongs to another site."""
    inputs = {**REGION, "k": f"random(0, {SURNAMES - 1})", "paid": "random(1, 5000)",
              "own": other_site(15)}
    theirs = "site = {own} and region = {r}"
    return Transaction(43, inputs, [
        Step("update site set income = income + {paid} where site = {s}"),
        Step("update region set income = income + {paid} where " + IN_REGION),
        Step(f"select customer as id from customer where {theirs} and surname = "
             "'surname ' || {k}::int order by customer limit 1 offset 2", "id"),
        Step(f"update customer set debt = debt - {{paid}} where {theirs} "
             "and customer = {id}"),
        Step("insert into payment (site, region, customer, cents) "
             "values ({own}, {r}, {id}, {paid})")])


def order_status() -> Transaction:
    whose = IN_REGION + " and customer = {c}"
    return Transaction(4, CUSTOMER, [
        Step("select sign(debt)::int as n from customer where " + whose, "n"),
        Step("select coalesce(max(purchase), -1) as id from purchase where " + whose,
             "id"),
        Step("select count(*) filter (where shipped) as n from purchase_line "
             f"where {IN_REGION} and purchase = {{id}}", "n")])


def delivery() -> Transaction:
    """Ships the oldest order of each region of a site, and bills its customer. A
    region is skipped if it has none, or if another delivery takes that order."""
    steps = []
    for region in range(1, REGIONS + 1):
        here = f"site = {{s}} and region = {region}"
        order = here + " and purchase = {id}"
        steps += [
            Step(f"select coalesce(min(purchase), -1) as id from backlog where {here}",
                 "id"),
            Step(f"with taken as (delete from backlog where {order} returning purchase)"
                 " select coalesce(min(purchase), -1) as id from taken", "id"),
            Step(f"update purchase set carrier = {{carrier}} where {order}"),
            Step(f"update purchase_line set shipped = true where {order}"),
            Step("select coalesce(sum(cents), 0) as due from purchase_line "
                 f"where {order}", "due"),
            Step(f"update customer set debt = debt + {{due}} where {here} and "
                 f"customer = (select customer from purchase where {order})")]
    return Transaction(4, {**SITE, "carrier": "random(1, 10)"}, steps)


def stock_level() -> Transaction:
    """Counts the scarce products in a region's last 20 orders."""
    return Transaction(4, REGION, [
        Step("select last_order as id from region where " + IN_REGION, "id"),
        Step("select count(distinct product) as n from purchase_line "
             f"join inventory using (site, product) where {IN_REGION} and "
             "purchase between {id}::int - 19 and {id} and on_hand < 15", "n")])


TRANSACTIONS = {make.__name__: make() for make in (
    new_order, payment, order_status, delivery, stock_level)}

# Each invariant is two queries that must return the same rows.
INVARIANTS = {
    "a site's income is that of its regions": (
        "select site, income from site",
        "select site, sum(income) from region group by site"),
    "all income has a payment": (
        "select sum(income) from region",
        "select coalesce(sum(cents), 0) from payment"),
    "orders are numbered without gaps": (
        "select site, region, generate_series(1, last_order) from region",
        "select site, region, purchase from purchase"),
    "orders have all their lines, and ship whole": (
        f"select site, region, purchase, carrier is not null, {LINES} from purchase",
        "select site, region, purchase, shipped, count(*) from purchase_line "
        "group by site, region, purchase, shipped"),
    "the backlog has the orders without a carrier": (
        "select * from backlog",
        "select site, region, purchase from purchase where carrier is null"),
    "the inventory counts every ordered unit": (
        "select site, product, ordered from inventory where ordered > 0",
        "select supplier, product, sum(units) from purchase_line where units > 0 "
        "group by supplier, product"),
    "a region's customers owe what was shipped and not paid": (
        "select site, region, sum(debt) from customer group by site, region",
        "select site, region, sum(cents) from ("
        "select site, region, cents * shipped::int as cents from purchase_line "
        "union all select site, region, -cents from payment) t group by site, region"),
}
# The rows that each committed transaction of these kinds has added.
ADDED = {
    "new_order": f"select count(*) from purchase where purchase > {FIRST_ORDERS}",
    "payment": "select count(*) from payment",
}


def bound_steps(transaction: Transaction, prefix: str) -> list[Step]:
    """Returns the steps with `prefix` before the name of each variable."""
    names = [*transaction.inputs, *(step.into for step in transaction.steps)]
    variables = {name: prefix + name for name in names}
    return [Step(sql.format_map(variables), into) for sql, into in transaction.steps]


def function(name: str) -> str:
    """Returns the CREATE FUNCTION statement of a transaction."""
    transaction = TRANSACTIONS[name]
    parameters = ", ".join(f"v_{v} int" for v in transaction.inputs)
    outputs = sorted({step.into for step in transaction.steps if step.into})
    return "\n".join([
        f"create function run_{name}({parameters}) returns void language plpgsql as $$",
        "declare", *(f"v_{v} int;" for v in outputs), "begin",
        *(f"{sql} into strict v_{into};" if into else sql + ";"
          for sql, into in bound_steps(transaction, "v_")),
        "end $$"])


def script(name: str, as_function: bool) -> str:
    """Returns the pgbench script of a transaction."""
    transaction = TRANSACTIONS[name]
    lines = [f"\\set {v} {expression}" for v, expression in transaction.inputs.items()]
    if as_function:
        arguments = ", ".join(":" + v for v in transaction.inputs)
        return "\n".join([*lines, f"select run_{name}({arguments});"])
    return "\n".join([
        *lines, "begin;",
        *(sql + (" \\gset" if into else ";")
          for sql, into in bound_steps(transaction, ":")),
        "commit;"])
