#!/usr/bin/python3
"""The shards of ordered tables split, merge and move by themselves, and on request."""
import os
import random
import threading
from contextlib import closing
from unittest import mock

from lib import Cluster, Workload, main
from claims import check, claim, equal, wait_for
from sessions import Later


def cluster_with(nodes: int, **settings: str) -> Cluster:
    with mock.patch.dict(
        os.environ,
        {f"SKAIDB_{k.upper()}": v for k, v in settings.items()},
        SKAIDB_SHARDING="range",
    ):
        c = Cluster(nodes=nodes, gateways=2, groups=1)
    c.wait_works()
    return c


def shards(c: Cluster, table: str, columns: str, more: str = "") -> list[tuple]:
    return c.query(
        f"select {columns} from skaidb.shards where name = '{table}' and index is null"
        f" {more}"
    )


def leads_on(c: Cluster, table: str, nodes: int) -> bool:
    """Whether the table rests in that many groups, each with another leader."""
    return shards(
        c, table, "count(distinct nodes[1]), count(distinct slot), count(moving_to)"
    ) == [(nodes, nodes, 0)]


def fill(c: Cluster, table: str, rows: int, more: str = "") -> None:
    c.query(f"create table {table} (id int primary key, v text {more})")
    c.query(
        f"insert into {table} select g, md5(g::text) from generate_series(1, {rows}) g"
    )


@claim
def split_spreads_equal_shards_and_aligns_tables() -> None:
    with cluster_with(5, storage_merge_after="1s") as c:
        fill(c, "t", 4000, "unique")
        for n in 16, 7:
            equal(c.query("select skaidb.split('t', %s)", (n,)), [(n,)])
            check(leads_on(c, "t", 5), "every node leads a part")
            sizes = c.query("select rows from skaidb.shards where name = 't'")
            equal(len(sizes), 2 * n, "shards of the table and its index")
            check(
                all(abs(rows * n - 4000) < 500 for rows, in sizes),
                f"equal shards: {sizes}",
            )
        for table, rows in ("stock", 300), ("customer", 200):
            c.query(f"create table {table} (w int, id int, primary key (w, id))")
            c.query(
                f"insert into {table} select w, g from generate_series(1, 5) w,"
                f" generate_series(1, {rows} + w) g"
            )
            c.query("select skaidb.split(%s, 5)", (table,))
        equal(
            shards(c, "stock", "start_key"), [(None,), ("2",), ("3",), ("4",), ("5",)]
        )
        equal(
            shards(c, "customer", "start_key, slot"),
            shards(c, "stock", "start_key, slot"),
        )
        equal(c.query("select count(*) from skaidb.ranges where placement = 1"), [(1,)])
        equal(c.query("select skaidb.split('t', 1)"), [(1,)])
        equal(shards(c, "t", "slot, rows, kept"), [(0, 4000, False)])
        equal(c.query("select count(distinct v) from t"), [(4000,)])
        c.quiet_logs()


@claim
def split_checks_its_caller_and_bounds_need_select() -> None:
    with cluster_with(1) as c:
        fill(c, "t", 100, "unique")
        c.query(
            "create role guest; create view w as select 1; create table empty (id int"
            " primary key);create table hashed (id int primary key) with (sharding ="
            " 'hash');create table p (id int primary key) partition by range"
            " (id);create table p1 partition of p for values from (0) to (50); create"
            " table p2 partition of p default;insert into p select id from t"
        )
        equal(c.query("select to_regproc('skaidb.split')::text"), [("skaidb.split",)])
        for sql, code in (
            ("select skaidb.split('t', 0)", "22023"),
            ("select skaidb.split('t', 5000)", "22023"),
            ("select skaidb.split('w', 2)", "42809"),
            ("select skaidb.split('none', 2)", "42P01"),
            ("create temp table x (); select skaidb.split('x', 2)", "42809"),
            ("set role guest; select skaidb.split('t', 2)", "42501"),
            ("begin read only; select skaidb.split('t', 2)", "25006"),
            ("begin; alter table t add x int; select skaidb.split('t', 2)", "25001"),
        ):
            equal(c.refusal(sql).pgcode, code, sql)
        equal(
            c.query(
                "select skaidb.split('hashed', 4), skaidb.split('empty', 4),"
                " skaidb.split('p', 3), skaidb.split('t', 1000), skaidb.split('t', 4)"
            ),
            [(0, 1, 6, 100, 4)],
        )
        bounds = (
            "set role guest; select count(*), count(start_key), count(end_key) from"
            " skaidb.shards where name = 't'"
        )
        equal(c.query(bounds), [(8, 0, 0)])
        c.query("grant select on t to guest")
        equal(c.query(bounds), [(8, 0, 0)])
        c.query("alter table t owner to guest")
        equal(c.query(bounds), [(8, 6, 6)])
        c.query("alter table t enable row level security, force row level security")
        equal(c.query(bounds), [(8, 0, 0)])


@claim
def a_split_waits_for_a_schema_change_as_for_a_lock() -> None:
    with cluster_with(4) as c:
        c.query(
            "create table sale (id int primary key); create table other (v int);"
            "insert into other values (0);"
            "insert into sale select generate_series(1, 100)"
        )
        caller, changer = c.connect(), c.connect(1)
        caller.cursor().execute("begin; update other set v = 1")
        changer.cursor().execute("begin; alter table sale add z int")
        changing = Later(changer, "update other set v = 2")
        splitting = Later(caller, "select skaidb.split('sale', 8)")
        wait_for(lambda: splitting.error or changing.error, 60, "the deadlock ends")
        equal((splitting.error or changing.error).pgcode, "40P01")
        for session in changing, splitting:
            session.end()
            session.c.close()
        equal(c.query("select skaidb.split('sale', 8)"), [(8,)])
        with closing(c.connect()) as changer:
            changer.cursor().execute("begin; alter table sale add y int")
            waited = "set lock_timeout = '1s'; select skaidb.split('sale', 3)"
            equal(c.refusal(waited).pgcode, "55P03")


@claim
def a_conversion_does_not_deadlock_with_a_writer_of_two_tables() -> None:
    with cluster_with(1) as c:
        c.query(
            "create table a (id int primary key, v int); insert into a values (1, 0);"
            "create table b (id int primary key, a int references a)"
        )
        steps = ["update a set v = v + 1", "insert into b values (1, null)"]
        for table, kind in ("a", "hash"), ("b", "hash"), ("a", "range"), ("b", "range"):
            writer = c.connect()
            writer.cursor().execute("begin;" + steps[table == "a"])
            change = f"alter table {table} set (sharding = '{kind}')"
            converting = Later(c.connect(1), change)
            wait_for(
                lambda: c.query("select from pg_locks where not granted"),
                30,
                "the conversion waits for the writer",
            )
            writer.cursor().execute(steps[table != "a"] + "; commit")
            equal(converting.end(), None)
            c.query("delete from b")
        equal(c.query("select v from a"), [(4,)])


@claim
def each_bound_is_a_value_of_its_column() -> None:
    with cluster_with(1) as c:
        for kind, value in (
            ("int8", "g * 100003"),
            ("text", "md5(g::text)"),
            ("uuid", "md5(g::text)::uuid"),
            ("timestamptz", "timestamptz '2020-01-01' + g * interval '1 day'"),
            ("date", "date '2020-01-01' + g"),
            ("numeric", "g + 1000.5"),
            ("float8", "g + 1000.5"),
        ):
            c.query(
                f"create table t (k {kind} primary key); insert into t select"
                f" {value} from generate_series(-500, 500) g"
            )
            c.query("select skaidb.split('t', 5)")
            for start, end, rows in shards(c, "t", "start_key, end_key, rows"):
                equal(
                    c.query(
                        (
                            "select count(*) from t where (k >= %s and k < %s) is not"
                            " false"
                        ),
                        (start, end),
                    ),
                    [(rows,)],
                    f"{kind} from {start} to {end}",
                )
            c.query("drop table t")


@claim
def a_table_spreads_as_it_grows_and_returns_when_small() -> None:
    with cluster_with(
        4,
        storage_shard_size="32kB",
        storage_spread_size="64kB",
        storage_merge_after="2s",
        storage_split_rate="1000000",
    ) as c:
        fill(c, "small", 10)
        fill(c, "t", 8000)
        wait_for(lambda: leads_on(c, "t", 4), 90, "the table is spread")
        node = c.new_node(5, "--join=127.0.0.1:%d" % c.nodes[0].port())
        node.start()
        c.nodes.append(node)
        wait_for(lambda: leads_on(c, "t", 5), 90, "the new node has its share")
        c.query("alter cluster remove node '5'")
        wait_for(
            lambda: len(c.members()) == 4 and leads_on(c, "t", 4),
            90,
            "the other nodes have taken it back",
        )
        equal(
            shards(c, "t", "slot", "and end_key is null") + shards(c, "small", "slot"),
            [(0,), (0,)],
        )
        equal(c.query("select count(*) from skaidb.ranges where placement = 1"), [(1,)])
        equal(c.query("select count(distinct v) from t"), [(8000,)])
        c.query("delete from t where id % 100 > 0")
        wait_for(
            lambda: shards(c, "t", "slot, rows") == [(0, 80)],
            90,
            "the table is back in group 0",
        )


@claim
def a_load_splits_only_where_a_cut_divides_it() -> None:
    with cluster_with(3, storage_split_after="2s", storage_split_rate="10") as c:
        for table in "even", "one_row", "ascending":
            fill(c, table, 1000)
        over = threading.Event()

        def work() -> None:
            cur, n = c.connect().cursor(), 1000
            while not over.is_set():
                n += 1
                cur.execute("insert into ascending values (%s)", (n,))
                cur.execute("select from one_row where id = 500")
                for _ in range(6):
                    cur.execute(
                        "select from even where id = %s", (random.randrange(1000),)
                    )

        client = threading.Thread(target=work)
        client.start()
        try:
            wait_for(
                lambda: shards(c, "even", "count(distinct nodes[1]) > 1") == [(True,)],
                90,
                "other nodes lead a part",
            )
            check(client.is_alive(), "a statement failed")
            for table in "one_row", "ascending":
                equal(shards(c, table, "load > 0"), [(True,)], table)
        finally:
            over.set()
            client.join()


@claim
def hashed_shards_have_bounds_sizes_and_loads() -> None:
    with cluster_with(3, min_groups="4", storage_split_after="0") as c:
        c.query("create table t (id int primary key) with (sharding = 'hash')")
        c.query("insert into t select generate_series(1, 1000)")
        wait_for(lambda: shards(c, "t", "sum(rows)") == [(1000,)], 30, "all rows count")
        bounds = [None, "64", "128", "192", None]
        equal(
            shards(c, "t", "start_key, end_key, bytes > 0 and load > 0"),
            [(*keys, True) for keys in zip(bounds, bounds[1:])],
        )
        equal(
            shards(c, "t", "rows"),
            c.query(
                "select count(*) from t group by (skaidb.placement_of('t', id)"
                " ->> 'hash_slot')::int / 64 order by min((skaidb.placement_of('t', id)"
                " ->> 'hash_slot')::int)"
            ),
        )


@claim
def a_converted_table_spreads_before_its_commit() -> None:
    with cluster_with(4, storage_shard_size="32kB", storage_spread_size="64kB") as c:
        c.query("create table t (id int primary key, v text) with (sharding = 'hash')")
        c.query("create index on t (v)")
        c.query("insert into t select g, md5(g::text) from generate_series(1, 8000) g")
        cur = c.connect().cursor()
        cur.execute("begin; alter table t set (sharding = 'range')")

        def is_spread() -> bool:
            cur.execute(
                "select count(distinct slot), count(moving_to) from skaidb.shards"
                " where name = 't'"
            )
            return cur.fetchall() == [(4, 0)]

        wait_for(is_spread, 90, "the copy is spread")
        cur.execute("update t set v = 'x' where id % 100 = 0; commit")
        equal(c.query("select count(*) from t where v = 'x'"), [(80,)])
        equal(c.query("select count(distinct v) from t"), [(7921,)])


def create_family(c: Cluster, kind: str, tenant: str) -> None:
    c.query(
        f"create table shop (id {kind} primary key, sales int default 0);"
        f"create table stock (shop {kind} references shop, id int, n int default 0,"
        " primary key (shop, id));"
        f"create table sale (shop {kind}, id serial, stock int, primary key (shop, id),"
        " unique (shop, stock, id), foreign key (shop, stock) references stock);"
        f"insert into shop select {tenant} from generate_series(1, 9) g;"
        "insert into stock select id, generate_series(1, 100) from shop"
    )


def sell_in_each_shop(c: Cluster) -> None:
    with closing(c.connect()) as connection:
        for (shop,) in c.query("select id from shop"):
            connection.cursor().execute(
                "update shop set sales = sales + 1 where id = %s;"
                "update stock set n = n - 1 where shop = %s and id in (1, 50, 100);"
                "insert into sale (shop, stock) values (%s, 1)",
                (shop,) * 3,
            )


def groups_by_shop(c: Cluster, kind: str) -> list[tuple]:
    """The distinct numbers of groups with shards that a shop's keys may be in."""
    start, end = (f"split_part({k}_key, ',', 1)::{kind}" for k in ("start", "end"))
    return c.query(
        "select distinct count(distinct slot) from shop, skaidb.shards"
        f" where name in ('shop', 'stock', 'sale') and ({start} <= id and"
        f" (id < {end} or id = {end} and end_key like '%,%')) is not false group by id"
    )


@claim
def split_keeps_a_tenant_of_related_tables_in_one_group() -> None:
    with cluster_with(4) as c:
        for kind, tenant in ("int", "g * 1000"), ("text", "md5(g::text)"):
            create_family(c, kind, tenant)
            equal(c.query("select skaidb.split('stock', 7)"), [(7,)])
            c.query("truncate sale")
            wait_for(lambda: leads_on(c, "sale", 4), 90, "the new table has followed")
            equal(groups_by_shop(c, kind), [(1,)])
            sell_in_each_shop(c)
            c.query("drop table shop, stock, sale")


@claim
def transactions_of_single_tenants_spread_their_tables() -> None:
    with cluster_with(4, storage_split_after="4s", storage_split_rate="10") as c:
        create_family(c, "int", "g")

        def is_spread() -> bool:
            for _ in range(5):
                sell_in_each_shop(c)
            return leads_on(c, "shop", 4) and groups_by_shop(c, "int") == [(1,)]

        wait_for(is_spread, 120, "all nodes lead whole shops")


@claim
def a_table_is_limited_only_by_its_own_groups() -> None:
    with cluster_with(5) as c:
        c.wait_voters(5)
        fill(c, "small", 100)
        fill(c, "t", 1000)
        c.query("select skaidb.split('t', 5)")
        [(members,)] = c.query(
            "select members from skaidb.groups where placement = 1 and slot = 0"
        )
        other = next(n for i, n in enumerate(c.nodes, 1) if str(i) not in members)
        other.kill()
        wait_for(
            lambda: c.query(
                "select name, survives from skaidb.survival where name in ('small',"
                " 't') order by 1"
            )
            == [("small", "node"), ("t", "nothing")],
            30,
            "only the spread table is degraded",
        )
        equal(
            c.query(
                "select rows, json_array_length(replicas) from skaidb.placements where"
                " name = 'small'"
            ),
            [(100, 3)],
        )
        equal(
            c.refusal(
                "set statement_timeout = '1s'; select skaidb.split('small', 5)"
            ).pgcode,
            "57014",
        )
        equal(c.refusal("select skaidb.split('small', 5)").pgcode, "57P03")
        other.start()
        wait_for(lambda: leads_on(c, "small", 5), 90, "the split has continued")


@claim
def split_waits_for_the_rows_of_the_last_commit() -> None:
    with cluster_with(3) as c:
        cur = c.connect().cursor()
        cur.execute(
            "begin; create table t (id int primary key, v int unique);"
            "insert into t select g, g from generate_series(1, 40000) g; commit"
        )
        cur.execute("select skaidb.split('t', 9)")
        equal(cur.fetchall(), [(9,)])
        sizes = c.query("select rows from skaidb.shards where name = 't'")
        equal(len(sizes), 18, "shards of the table and its index")
        check(all(abs(n * 9 - 40000) < 4000 for n, in sizes), f"equal: {sizes}")


@claim
def a_slow_carrier_does_not_fail_a_change_of_placement() -> None:
    with cluster_with(4, storage_move_rate="1kB") as c:
        fill(c, "small", 1)
        c.query("create table t (id int primary key, v text)")
        c.query(
            "insert into t select g, repeat('x', 1000) from generate_series(1, 6000) g"
        )
        equal(
            c.refusal(
                "set statement_timeout = '2s'; select skaidb.split('t', 2)"
            ).pgcode,
            "57014",
        )
        wait_for(
            lambda: c.query("select sum(moves) > 0 from skaidb.cluster") == [(True,)],
            60,
            "a carrier is moving",
        )
        equal(c.query("select name from skaidb.transitions"), [])
        c.query("alter table small set (replication = 2)")
        equal(c.query("select count(v) from t"), [(6000,)])


@claim
def writers_do_not_notice_shuffled_shards() -> None:
    with cluster_with(4, storage_shard_size="4kB", storage_shuffle_shards="on") as c:
        load = Workload(c, writers=3, timeout="25s")
        wait_for(
            lambda: shards(
                c, "load", "count(distinct slot) > 2", "and moving_to is null"
            )
            == [(True,)],
            90,
            "the table is in three groups",
        )
        load.wait_all_writers()
        load.stop()
        load.only()
        load.verify()
        c.quiet_logs()


if __name__ == "__main__":
    main()
