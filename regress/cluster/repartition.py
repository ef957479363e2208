#!/usr/bin/python3
"""Joins, groups and sorts that nodes compute by repartitioning rows give the
gateway's answers, keep to their limits, and leave nothing behind."""
import os
import random
import threading
from urllib.request import ProxyHandler, build_opener

import psycopg2

from lib import LONG, Cluster, free_ports, long_claim, main
from claims import check, claim, equal, wait_for
import pgwire
from preload import preload
from sick_cluster import FREE_BYTES

NODES = 3
ALWAYS, OFF = "set skaidb.repartition = always; ", "set skaidb.repartition = off; "
COLUMNS = """id int primary key, i int, b bigint, n numeric, f float8, t text,
    v varchar(9), c text collate "en-x-icu", d date, hot smallint, pad text"""
VALUES = """g, nullif(g * {k} % 211, 7), nullif(g % 190, 3) + (g % 97 / 96) * 5e9,
    round(g % 83, g % 3), case g % 50 when 0 then '-0' when 1 then 'NaN'
    else g % 61 - 2::float8 end,
    nullif('k' || g * {k} % 140, 'k5'), 'k' || g % 150,
    (array['a', 'B', 'ä', 'Z'])[g % 4 + 1] || g % 30, date '2020-01-01' + g % 170,
    case when g % 40 = 0 then 1 else g end, repeat('x', g % 90)"""
KEYS = [("i", "i"), ("i", "b"), ("b", "id"), ("n", "n"), ("n", "i"), ("f", "f"),
        ("t", "t"), ("t", "v"), ("c", "c"), ("d", "d"), ("hot", "hot"),
        ("id", "hot"), ("i % 100", "id + 1")]
# Runs for minutes, and stores all its rows before it returns the first.
ENDLESS = ("select x.pad, y.pad from x join y on x.id % 2 = y.id % 2 "
           "where md5(repeat(x.pad || y.pad, 100)) < '4'")


class Nodes(Cluster):
    """Has so little memory that small tables spill and need several passes."""

    def __init__(self, rows: int = 1500, **settings: str):
        self.http = free_ports()
        self.limits = {"SKAIDB_STORAGE_EXCHANGE_MEMORY": "1MB", **settings}
        super().__init__(NODES, 1, groups=4, options=("--http-port", str(self.http)))
        self.wait_works()
        self.wait_voters(NODES)
        self.query(f"create table x ({COLUMNS}); create table y ({COLUMNS}); "
                   f"create table z ({COLUMNS}) partition by hash (id)")
        for i in range(2):
            self.query(f"create table z{i} partition of z "
                       f"for values with (modulus 2, remainder {i})")
        for name, k, n in ("x", 3, rows), ("y", 5, rows * 2 // 3), ("z", 7, 300):
            self.query(f"insert into {name} select {VALUES.format(k=k)} "
                       f"from generate_series(1, {n}) g; analyze {name}")

    def start(self) -> None:
        self.settings.update(self.limits)
        super().start()

    def metric(self, process: int, name: str) -> int:
        """Process 0 is the gateway."""
        url = f"http://127.0.0.1:{self.http + process}/metrics"
        with build_opener(ProxyHandler({})).open(url, timeout=10) as page:
            return sum(int(float(line.split()[1]))
                       for line in page.read().decode().splitlines()
                       if line.startswith(f"skaidb_{name} "))

    def held(self, what: str) -> list[int]:
        return [self.metric(i + 1, "node_exchange" + what)
                for i, node in enumerate(self.nodes) if node.alive()]

    def counts(self) -> tuple[int, int]:
        return (self.metric(0, "gateway_exchanges_total"),
                self.metric(0, "gateway_exchanges_lost_total"))

    def files(self) -> list[str]:
        found = []
        for node in filter(lambda p: p.alive(), self.nodes):
            for fd in os.scandir(f"/proc/{node.pid}/fd"):
                try:
                    found.append(os.readlink(fd.path))
                except FileNotFoundError:
                    pass
        return [f for f in found if os.path.basename(f).startswith("skaidb-")]

    def wait_clean(self) -> None:
        wait_for(lambda: not any(self.held("s") + self.held("_memory_bytes") +
                                 self.held("_disk_bytes") + self.files()),
                 10, "the nodes to free the exchanges")


class Background(threading.Thread):
    def __init__(self, c: Cluster, sql: str):
        super().__init__(daemon=True)
        self.connection, self.sql, self.result = c.connect(), sql, None
        self.start()

    def run(self) -> None:
        try:
            cursor = self.connection.cursor()
            cursor.execute(ALWAYS + self.sql)
            self.result = cursor.fetchall()
        except psycopg2.Error as e:
            self.result = e.pgcode

    def outcome(self):
        self.join(120)
        check(not self.is_alive(), "the statement has not ended")
        return self.result


def condition(r: random.Random, left: str, right: str) -> str:
    pairs = r.sample(KEYS, r.choice([1, 1, 2]))
    terms = [f"{left}.{p} = {right}.{q}" for p, q in pairs]
    return " and ".join(terms + r.choice([[], [], [f"{left}.id < {right}.id"]]))


def source(r: random.Random) -> tuple[str, list[str]]:
    """Returns FROM and WHERE, and the tables whose columns are visible."""
    first, second, third = r.sample(["x", "y", "z"], 3)
    text, visible, where = first, [first], [f"{first}.id % 7 <> {r.randrange(9)}"]
    for table in [second, third][:r.choice([0, 1, 1, 1, 2])]:
        on, kind = condition(r, r.choice(visible), table), r.randrange(7)
        if table == third:
            on += f" and {third}.id < 60"
        if kind < 4:
            text += f" {['inner', 'inner', 'left', 'right'][kind]} join {table} on {on}"
            visible.append(table)
        elif kind < 6:
            negation = "not " * (kind - 4)
            where.append(f"{negation}exists (select from {table} where {on})")
        else:
            p, q = r.choice(KEYS)
            where.append(f"{visible[0]}.{p} {r.choice(['', '', 'not'])} in "
                         f"(select {table}.{q} from {table})")
    if r.random() < 0.2:
        where.append(f"({visible[-1]}.i is null or {visible[0]}.b > 20)")
    return f"from {text} where {' and '.join(where)}", visible


def random_query(r: random.Random) -> tuple[str, bool]:
    """Returns a query, and whether it determines the order of its rows."""
    text, tables = source(r)

    def columns(n: int) -> list[str]:
        return [f"{r.choice(tables)}.{c}" for c in
                r.sample(["id", "i", "b", "n", "f", "t", "v", "c", "d", "pad"], n)]

    keys, kind = columns(r.randint(1, 3)), r.randrange(5)
    outputs = list(keys)
    if kind < 2:
        outputs = keys[:len(keys) * kind] + [
            "count(*)", f"sum({tables[-1]}.n * {tables[0]}.i)", f"max({tables[-1]}.c)",
            f"avg({tables[0]}.b) filter (where {tables[-1]}.id > 99)"]
    if kind == 1:
        text += f" group by {', '.join(keys)}" + r.choice(["", " having count(*) > 1"])
    text = f"select {'distinct ' * (kind == 2)}{', '.join(outputs)} {text}"
    if r.random() < 0.5:
        return text, False
    order = [f"{i + 1} {r.choice(['', 'desc', 'nulls first'])}"
             for i in range(len(outputs))]
    r.shuffle(order)
    limit = r.choice(["", "", " limit 7", " limit 2500 offset 3"])
    return f"{text} order by {', '.join(order)}{limit}", True


def comparable(rows: list, ordered: bool) -> list[str]:
    """Which of several equal numbers stands for a group depends on the plan."""
    texts = [repr([float(v) + 0 if hasattr(v, "real") else v for v in row])
             for row in rows]
    return texts if ordered else sorted(texts)


def compare(cursor, sql: str, ordered: bool = False) -> None:
    results = []
    for setting in OFF, ALWAYS:
        cursor.execute(setting + sql)
        results.append(comparable(cursor.fetchall(), ordered))
    check(results[0] == results[1], "the plans disagree:", sql,
          [len(rows) for rows in results])


@claim
def random_queries_give_the_answers_of_the_gateway() -> None:
    seed, n = int(os.environ.get("SEED", 1)), 1000 if LONG else 120
    r = random.Random(seed)
    with Nodes() as c:
        cursor = c.connect().cursor()
        for _ in range(n):
            compare(cursor, *random_query(r))
        started, lost = c.counts()
        check(started > n * 0.7, "only", started, "queries were repartitioned")
        equal(lost, 0)
        c.wait_clean()
        c.quiet_logs()


@claim
def rows_that_nodes_cannot_compute_pass_through_the_gateway() -> None:
    with Nodes() as c:
        cursor = c.connect().cursor()
        cursor.execute("update x set pad = (select string_agg(md5(g::text), '') "
                       "from generate_series(1, 50000) g) where id in (5, 6)")
        compare(cursor, "select x.pad, y.id from x join y on x.id = y.hot")
        compare(cursor, "select x.id, g from x left join generate_series(1, 9000) g "
                        "on x.i = g % 300")
        compare(cursor, "select right(pad, 9), count(*) from x group by 1")
        equal(c.counts(), (3, 0))
        cursor.execute("begin; delete from y where id < 500")
        compare(cursor, "select count(*) from x join y using (i)")
        equal(c.counts(), (3, 0))


@claim
def a_cancel_or_a_dead_gateway_leaves_nothing() -> None:
    with Nodes() as c:
        for end in "cancel", "kill":
            query = Background(c, ENDLESS)
            wait_for(lambda: any(c.held("_disk_bytes")), 60, "a temporary file")
            check(c.files() and max(c.held("_memory_bytes")) <= 1 << 19)
            equal(c.query("update y set i = 1 where id = 1"), 1)
            if end == "cancel":
                query.connection.cancel()
                equal(query.outcome(), "57014")
            else:
                c.gateways[0].kill()
            c.wait_clean()


@claim
def the_gateway_finishes_when_a_node_dies() -> None:
    sql = ("select x.i, count(*) from x join y on x.id % 40 = y.id % 40 "
           "where md5(repeat(x.pad || y.pad, 50)) < '4' group by 1 order by 1")
    with Nodes() as c:
        want = c.query(OFF + sql)
        query = Background(c, sql)
        wait_for(lambda: all(c.held("s")), 60, "the exchange")
        c.nodes[1].kill()
        equal(query.outcome(), want)
        equal(c.counts(), (1, 1))
        c.wait_clean()
        equal(c.query(ALWAYS + sql), want)
        equal(c.counts(), (2, 1))


@claim
def a_node_may_die_while_rows_are_returned() -> None:
    """The result is far larger than the sockets' buffers."""
    sql = "select x.id, repeat(y.pad, 20) from x join y on x.id % 20 = y.id % 20"
    with Nodes() as c:
        reader = pgwire.Conn("127.0.0.1", c.port, timeout=120, user="postgres")
        reader.send(pgwire.message("Q", pgwire.string(ALWAYS + sql)))
        answer = reader.until("D")
        c.nodes[1].kill()
        answer += reader.until_ready()
        check(not pgwire.error(answer), pgwire.error(answer))
        equal(sorted(int(row[0]) for row in pgwire.rows(answer)),
              sorted(list(range(1, 1501)) * 50))
        equal(c.counts(), (1, 0))


@claim
def the_nodes_keep_a_result_beyond_the_gateways_room() -> None:
    with Nodes(SKAIDB_TEMP_FILE_LIMIT="1MB") as c:
        cursor = c.connect().cursor()
        cursor.execute("set work_mem = '1MB'")
        compare(cursor, "select x.id, y.pad from x join y on x.id % 20 = y.id % 20")
        equal(c.counts(), (1, 0))


@claim
def the_gateway_finishes_beyond_the_disk_limit() -> None:
    sql = "select x.pad, y.pad from x join y on x.id % 40 = y.id % 40 order by 1, 2"
    with Nodes(SKAIDB_STORAGE_EXCHANGE_DISK="64kB") as c:
        compare(c.connect().cursor(), sql, True)
        plan = c.query(ALWAYS + "explain analyze " + sql)
        check(any("Done At Gateway" in line and "disk" in line for line, in plan), plan)
        equal(c.counts(), (2, 2))
        c.wait_clean()


@long_claim
def temporary_files_leave_room_for_writers() -> None:
    sql = ("explain analyze select x.pad, y.pad from x join y "
           "on x.id % 20 = y.id % 20")
    with Nodes(SKAIDB_STORAGE_DISK_RESERVE="48MB") as c:
        # The reserve and a margin of 32 MB do not count as free.
        for node in c.nodes:
            disk = preload(node, "sick_disk", "SKAIDB_DISK_FAULTS", 4)
            disk[FREE_BYTES] = ((48 + 32) << 20) + (256 << 10)
            node.prefix += [f"{name}={value}" for name, value in c.limits.items()]
            node.terminate()
            node.start()
        c.wait_works()
        # At first the nodes may fail to reach each other.
        wait_for(lambda: "no disk space" in str(c.query(ALWAYS + sql)),
                 60, "a node refuses the rows")
        c.wait_clean()


@long_claim
def endless_steps_hold_up_no_other_query() -> None:
    sql = "select count(*) from x join y using (id)"
    # All rows have one key, so the four steps run on the same node.
    heavy = ("select count(*) from x join y on x.id / 9999 = y.id / 9999 "
             "where md5(repeat(x.pad || y.pad, 1000)) < '4'")
    with Nodes() as c:
        endless = [Background(c, heavy) for _ in range(4)]

        def is_done_at_gateway() -> bool:
            equal(c.query(ALWAYS + "set statement_timeout = '30s'; " + sql), [(1000,)])
            return c.counts()[1] > 0

        wait_for(is_done_at_gateway, 60, "a query finds all turns taken")
        for query in endless:
            query.connection.cancel()
            equal(query.outcome(), "57014")
        c.wait_clean()


@long_claim
def the_planner_chooses_by_size() -> None:
    def plan(sql: str) -> str:
        return "\n".join(line for line, in c.query("explain analyze " + sql))

    with Nodes(SKAIDB_STORAGE_EXCHANGE_MEMORY="128MB") as c:
        c.query("create table big (id int primary key, k int, flag int)")
        c.query("insert into big select g, 600001 - g, g % 2 "
                "from generate_series(1, 600000) g; analyze big")
        join = "select sum(a.k) from big a join big b on a.k = b.k + b.flag"
        for sql in (join, "select k from big group by k having count(*) > 1",
                    "select id from big order by k offset 599999"):
            check("Stored At Nodes" in plan(sql), plan(sql))
        for sql in (join + " where b.id < 100", "select id from x order by i",
                    "select flag, count(*) from big group by 1",
                    "select id from big where id < 900 order by k"):
            check("Gather" not in plan(sql), plan(sql))
        # The statistics do not show that these conditions exclude each other.
        text = plan(join + " where b.k > 9 and b.flag = 0 and b.flag + 0 <> 0")
        check("far fewer rows" in text, text)


if __name__ == "__main__":
    main()
