#!/usr/bin/python3
"""The requests of everyday statements depend on their rows, and not on the nodes.

Each statement also has to return what it does on tables of one shard."""
import re
from collections.abc import Callable
from contextlib import closing
from urllib.request import ProxyHandler, build_opener

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for

NODES = 7
ROWS = 14400
PARTITIONS = 36
TRIES = 20
HTTP = build_opener(ProxyHandler({}))

SCHEMA = """
create table buyer (id int primary key, mail text unique) {options};
create table sale (id int primary key, at int not null, mixed int, cents int,
                   buyer int references buyer on delete cascade) {sale};
{partitions}
insert into buyer select g, g || '@x' from generate_series(1, {rows} + 10) g;
insert into sale select g, g, g * 7919 % {rows}, g, g * 4801 % {rows} + 1
  from generate_series(1, {rows}) g;
create index on sale (buyer); create index on sale (at); create index on sale (mixed)
"""

# Each statement has its searches in an index of sale, and its other requests.
# A search is one request for each partition.
ANY_TABLE = (
    ("select * from sale where id = 77", 0, 1),
    ("select * from sale where id in (7, 9000) order by id", 0, 2),
    ("select * from buyer where mail = '7@x'", 0, 2),
    ("select * from buyer where mail in ('7@x', '900@x') order by id", 0, 4),
    ("select * from buyer where mail > '5' order by mail limit 2", 0, 3),
    ("select * from sale where buyer = 77", 1, 1),
    ("select * from sale where buyer in (7, 9000) order by id", 2, 2),
    ("select * from sale where buyer = any ('{7, 8}') order by id", 1, 2),
    ("select count(*) from sale where buyer in (1, 2, 3, 4)", 1, 4),
    ("select * from sale where buyer = 7 or at = 9000 order by id", 2, 2),
    ("select * from sale where at between 70 and 71 order by id", 1, 2),
    ("select count(*) from sale where at between 70 and 72", 1, 3),
    ("select exists (select from sale where at > 70)", 1, 1),
    ("select * from sale order by at limit 2", 1, 2),
    ("select * from sale order by at desc limit 2", 1, 2),
    ("select * from sale where (at, id) > (70, 70) order by at, id limit 2", 1, 4),
    (
        "select * from sale where (at, id) < (70, 70) "
        "order by at desc, id desc limit 2",
        1,
        2,
    ),
    ("select min(at), max(at) from sale", 2, 0),
    ("select * from sale s join buyer b on b.id = s.buyer where s.id = 7", 0, 2),
    ("select * from sale s join buyer b on b.id = s.buyer where b.id = 7", 1, 2),
    ("select * from sale s join buyer b on b.id = s.buyer where mail = '7@x'", 1, 3),
    (
        "select (select sum(cents) from sale where buyer = b.id) from buyer b"
        " where id = 7",
        1,
        2,
    ),
    ("select * from sale where buyer = 77 for update", 1, 2),
    ("update sale set cents = 0 where buyer = 77 returning *", 1, 2),
    ("delete from sale where buyer = 77 returning *", 1, 2),
    ("update buyer set mail = 'new' where mail = '7@x' returning *", 0, 5),
    ("insert into sale values (0, 0, 0, 0, 7) returning *", 0, 2),
    ("insert into buyer select -id from sale where buyer = 7 returning *", 1, 2),
    ("delete from buyer where id = 77 returning *", 2, 4),
    (f"update buyer set id = 0 where id = {ROWS + 5} returning *", 1, 4),
)
ORDERED_TABLE = (
    ("select * from sale order by at limit 1 for update skip locked", 1, 3),
    ("select * from sale where id between 70 and 169 order by id", 0, 1),
    ("select sum(cents) from sale where id between 70 and 169", 0, 1),
    ("select * from sale where id > 5010 order by id limit 20", 0, 1),
    ("select * from sale order by id desc limit 20", 0, 1),
    ("select * from sale where id < 5030 order by id desc limit 20", 0, 1),
    ("select min(id), max(id) from sale", 0, 2),
    ("select * from sale order by at desc limit 20", 1, 1),
    ("update sale set cents = 0 where id between 70 and 72 returning cents", 0, 2),
    ("select * from sale join buyer b on b.id = buyer order by sale.id limit 2", 0, 4),
)
# With local indexes, followers must not pass all entries of the first shard.
PAGES = (
    "select * from sale order by at desc limit 20",
    "select * from sale where at > 1100 order by at limit 20",
    "select * from sale order by mixed desc limit 20",
    "select min(at), max(at) from sale",
    "select count(cents) from (select * from sale where at > 12000 limit 5) s",
    "select exists (select from sale where at > 12000)",
    "select * from sale order by at limit 1 for update skip locked",
)
LONG_PAGES = (
    "select * from sale where cents % 500 = 1 order by at limit 9",
    "select * from sale where cents % 500 = 1 order by mixed desc limit 9",
    "select * from sale where cents % 9000 = 1 order by at desc limit 9",
    "select * from sale order by mixed offset 3000 limit 3",
)

cluster: Cluster = None
http_port = 0


def create(schema: str, sharding: str, shards: int, partitions: int = 0) -> None:
    options = f"with (sharding = '{sharding}')"
    size = ROWS // max(partitions, 1)
    leaves = "".join(
        f"create table sale{i} partition of sale for values from ({i * size + bool(i)})"
        f" to ({i * size + size + 1}) {options};"
        for i in range(partitions)
    )
    sale = "partition by range (id)" if partitions else options
    cur = cluster.connect().cursor()
    cur.execute(f"create schema {schema}; set search_path = {schema}")
    script = SCHEMA.format(options=options, sale=sale, partitions=leaves, rows=ROWS)
    for statement in script.split(";"):
        cur.execute(statement)
    for table in "buyer", "sale":
        cur.execute(f"select skaidb.split('{table}', {shards})")
        cur.execute(f"analyze {table}")


def before() -> None:
    global cluster, http_port
    if cluster is None:
        http_port = free_ports()
        cluster = Cluster(NODES, gateways=1, options=("--http-port", str(http_port)))
        cluster.wait_works()
        create("whole", "range", 1)
    cluster.query("alter cluster set (local_index_nodes = 5)")


def metric(port: int, name: str) -> int:
    with HTTP.open(f"http://127.0.0.1:{port}/metrics", timeout=30) as page:
        return int(page.read().decode().partition(f"\n{name} ")[2].split()[0])


def requests() -> int:
    return metric(http_port, "skaidb_gateway_requests_total")


def scanned() -> int:
    name = "skaidb_node_rows_scanned_total"
    return sum(metric(http_port + 1 + i, name) for i in range(NODES))


def cost(schema: str, sql: str, most: int, counter: Callable[[], int]) -> int:
    """Repeats a costly statement, because the counters include background work."""
    writes = "returning" in sql or "for update" in sql
    costs = []
    with closing(cluster.connect()) as c:
        cur = c.cursor()

        def run(where: str) -> tuple[list[tuple], int]:
            cur.execute(f"set search_path = {where}")
            first = counter()
            cur.execute("begin;" * writes + sql)
            result = cur.fetchall(), counter() - first
            cur.execute("rollback")
            return result

        expected = run("whole")[0]
        while len(costs) < TRIES and (not costs or costs[-1] > most):
            rows, spent = run(schema)
            equal(rows, expected, sql)
            costs.append(spent)
    return min(costs)


def check_costs(
    schema: str, bounds: dict[str, int], counter: Callable[[], int] = requests
) -> None:
    over = [
        f"\n{spent} > {most}: {sql}"
        for sql, most in bounds.items()
        if (spent := cost(schema, sql, most, counter)) > most
    ]
    check(not over, "".join(over))


def check_requests(schema: str, statements: tuple, partitions: int = 1) -> None:
    most = partitions + 1
    for sql in (
        "select from buyer where mail between '0' and '00'",
        *(f"select from sale where {c} = -1" for c in ("buyer", "at", "mixed")),
    ):
        wait_for(
            lambda: cost(schema, sql, most, requests) <= most, 180, sql
        )
    bounds = {sql: n * partitions + more for sql, n, more in statements}
    for sql in bounds if partitions > 1 else ():
        # One request confirms the partitions. A merge reads the first rows of each.
        bounds[sql] += 1 + partitions * len(re.findall("limit|min|max", sql))
    check_costs(schema, bounds)


@claim
def an_ordered_table_asks_the_owners() -> None:
    create("ordered", "range", 2 * NODES)
    check_requests("ordered", ANY_TABLE + ORDERED_TABLE)


@claim
def a_hashed_table_asks_the_owners() -> None:
    create("hashed", "hash", 1)
    check_requests("hashed", ANY_TABLE)


@claim
def a_partitioned_table_asks_once_for_each_partition() -> None:
    create("parted", "hash", 1, PARTITIONS)
    check_requests("parted", ANY_TABLE, PARTITIONS)


@claim
def a_page_by_a_local_index_reads_few_entries() -> None:
    cluster.query(f"alter cluster set (local_index_nodes = {2 * NODES})")
    create("beside", "range", NODES)
    check_costs("beside", dict.fromkeys(PAGES, 250 * NODES), scanned)
    check_costs("beside", dict.fromkeys(PAGES[:3], NODES))
    check_costs("beside", dict.fromkeys(LONG_PAGES, 5 * NODES))


if __name__ == "__main__":
    main(before)
