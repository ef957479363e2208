"""Converts the tables of an upgraded cluster to ordered ones under load, by the
steps of doc/manual/upgrades.md."""
import re

from claims import check, equal, wait_for
from disaster_load import SCHEMA, Client, verify
from lib import Cluster, Workload
from steps import NEW_LEVEL, roll

# Each has enough rows to be split. "blind" has no primary key.
TABLES = "account", "ledger_0", "ledger_1", "seat", "load", "blind", "counter"
ORDER_NEW_TABLES = "alter cluster set (sharding = 'range')"


def groups_of(c: Cluster, table: str) -> int:
    """The number of Raft groups with shards of the table; 0 if it is hashed."""
    return c.query(
        "select count(distinct slot) from skaidb.shards"
        " where name = %s and index is null and sharding = 'range'",
        (table,),
    )[0][0]


def await_commits(load: Workload, clients: list[Client]) -> None:
    before = [len(x.acked) for x in clients]
    load.wait_all_writers()
    wait_for(
        lambda: all(len(x.acked) > n for x, n in zip(clients, before)),
        60,
        "every client commits",
    )


def order_new_tables(c: Cluster) -> None:
    equal(c.refusal(ORDER_NEW_TABLES).pgcode, "55000")
    c.query(f"alter cluster set feature level {NEW_LEVEL}")
    c.query("create table earlier (id int primary key)")
    c.query(ORDER_NEW_TABLES)
    c.query("create table later (id int primary key)")
    c.query("vacuum full earlier")
    equal([t for t in ("earlier", "later", "load") if groups_of(c, t)], ["later"])


def check_slot(c: Cluster) -> None:
    """The slot has each insert once, and nothing of the rewrites."""
    changes = c.query("select data from pg_logical_slot_get_changes('s', null, null)")
    stream = "\n".join(data for data, in changes)
    equal(re.findall(r".*: (?:DELETE|TRUNCATE).*", stream), [])
    for table in "ledger_0", "ledger_1", "seat", "load", "blind":
        sent = re.findall(rf"public\.{table}: INSERT: \S+:(\d+) \S+:(\d+)", stream)
        rows = [(str(r[0]), str(r[1])) for r in c.query(f"table {table}")]
        check(sorted(sent) == sorted(rows), table, len(sent), "sent of", len(rows))


def upgrade_and_convert(c: Cluster) -> None:
    """The cluster runs the level 9 release, and has no tables yet."""
    c.query(SCHEMA)
    c.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
    load = Workload(c, writers=2, watchers=1, timeout="25s")
    clients = [Client(c, i, i % 2) for i in range(4)]
    for client in clients:
        client.start()
    try:
        roll(c, load)
        await_commits(load, clients)
        for client in clients:
            client.errors = {}
        for writer in load.writers:
            writer.codes = {}
        order_new_tables(c)
        for table in TABLES:
            c.query(f"alter table {table} set (sharding = 'range')")
            await_commits(load, clients)
            c.query("select skaidb.split(%s, 4)", (table,))
            check(groups_of(c, table) > 1, table, "is not spread")
        c.query("alter table ledger set (sharding = 'range')")
        await_commits(load, clients)
    finally:
        for client in clients:
            client.over = True
        load.stop()
    wait_for(lambda: not any(x.is_alive() for x in clients), 60, "the clients stop")
    load.only()
    errors = {code: said[0] for x in clients for code, said in x.errors.items()}
    print("   errors of transactions during the conversion:", errors)
    check(set(errors) <= {"23505", "40001"}, errors)
    load.verify_copies()
    verify(c.query, clients, float("inf"))
    check_slot(c)
    for code, sql in (
        ("23505", "insert into seat (number) select min(number) from seat"),
        ("23503", "insert into ledger values (9, 1, '', -1)"),
        ("23503", "delete from account"),
    ):
        equal(c.refusal(sql).pgcode, code, sql)
    equal(c.query("repair cluster")[0][2], 0, "replicas that differ")
    c.quiet_logs()
