#!/usr/bin/python3
"""Long work runs on the nodes, shows its progress, resumes and can be cancelled."""
import threading

import psycopg2

from lib import Cluster, main
from restored import Source
from claims import check, claim, equal, wait_for

ROWS = 4000
# Takes about half a millisecond.
SLOW = "length(md5(repeat(body, 2000)))"


class Background(threading.Thread):
    def __init__(self, c: Cluster, sql: str):
        super().__init__(daemon=True)
        self.connection, self.sql, self.code = c.connect(), sql, None
        self.pid = self.connection.get_backend_pid()
        self.start()

    def run(self) -> None:
        try:
            self.connection.cursor().execute(self.sql)
        except psycopg2.Error as e:
            self.code = e.pgcode

    def outcome(self):
        self.join(120)
        check(not self.is_alive(), "the statement has not ended")
        return self.code


def loaded(rows: int) -> Cluster:
    c = Cluster(nodes=3, gateways=2, groups=1)
    c.wait_works()
    c.wait_voters(3)
    c.query("create table t (id int primary key, n int, body text)")
    c.query(
        f"insert into t select g, g, md5(g::text) from generate_series(1, {rows}) g"
    )
    return c


def seen(c: Cluster, sql: str) -> tuple:
    """Waits until the other gateway returns a row."""
    rows = []
    wait_for(lambda: rows.extend(c.query(sql, gateway=1)) or rows, 300, sql)
    return rows[0]


@claim
def an_index_build_is_listed_and_cancelled() -> None:
    with loaded(10 * ROWS) as c:
        build = Background(c, f"create index slow on t ({SLOW})")
        # The total lacks a shard for as long as that has no leader.
        equal(
            seen(
                c,
                "select pid, relid::regclass::text, command "
                "from pg_stat_progress_create_index "
                f"where tuples_done > 0 and tuples_total = {10 * ROWS}",
            ),
            (build.pid, "t", "CREATE INDEX"),
        )
        job, *rest = seen(c, "select id, kind, relname, detail from skaidb.jobs")
        equal(rest, ["index", "t", "slow"])
        c.query("create role outsider")
        outsider = "set role outsider; select "
        cancel = f"skaidb.cancel_job({job})"
        equal(c.query(outsider + "* from skaidb.jobs"), [])
        equal(
            c.query(outsider + "pid, relid from pg_stat_progress_create_index"),
            [(build.pid, None)],
        )
        equal(c.refusal(outsider + cancel).pgcode, "42501")
        equal(c.query(f"select {cancel}", gateway=1), [(True,)])
        equal(build.outcome(), "57014")
        equal(c.query(f"select {cancel}, to_regclass('slow')"), [(False, None)])
        equal(c.query("select * from skaidb.jobs"), [])


@claim
def a_build_is_cancelled_after_its_gateway_has_died() -> None:
    with loaded(10 * ROWS) as c:
        Background(c, f"create unique index slow on t (id, ({SLOW}))")
        seen(c, "select id from skaidb.jobs where rows_done > 0")
        c.gateways[0].kill()
        job, = seen(c, "select id from skaidb.jobs where pid is null")
        cancel = f"select skaidb.cancel_job({job})"
        cursor = c.connect(1).cursor()
        cursor.execute(f"begin; update t set n = 0 where id = 1; {cancel}")
        equal(cursor.fetchall(), [(True,)])
        cursor.execute("rollback")
        equal(c.query("select * from skaidb.jobs", gateway=1), [])
        equal(c.query(cancel, gateway=1), [(False,)])
        c.query("create index slow on t (n)", gateway=1)
        c.gateways[0].start()


@claim
def the_build_of_an_entry_table_is_cancelled() -> None:
    with loaded(ROWS) as c:
        c.query(f"create index slow on t ((n + {SLOW}))")
        c.query("select skaidb.split('t', 6)")
        c.query("alter cluster set (local_index_nodes = 1)")
        job, = seen(
            c, "select id from skaidb.jobs where phase = 'building entry table'")
        equal(c.query(f"select skaidb.cancel_job({job})"), [(True,)])
        equal(c.query("select * from skaidb.jobs"), [])
        c.query("update t set n = -n where id = 5")
        equal(c.query(f"select id from t where n + {SLOW} = 27"), [(5,)])


@claim
def a_rewrite_outlasts_a_node_and_keeps_the_shards() -> None:
    with loaded(ROWS) as c:
        c.query("select skaidb.split('t', 8)")
        c.query(
            "update t set body = (select string_agg(md5(g::text), '') "
            "from generate_series(1, 1000) g) where id = 7"
        )
        rewrite = Background(
            c,
            "alter table t alter n type bigint using -n + 32 - "
            + SLOW.replace("body", "left(body, 32)"),
        )
        equal(
            seen(
                c,
                "select pid, command, phase from pg_stat_progress_cluster "
                "where heap_tuples_written > 0",
            ),
            (rewrite.pid, "ALTER TABLE", "copying rows"),
        )
        c.query("delete from t where id = 1; update t set n = 0 where id = 2")
        c.nodes[0].kill()
        equal(rewrite.outcome(), None)
        equal(
            c.query("select count(*), sum(n + id), max(length(body)) from t"),
            [(ROWS - 1, 2, 32000)],
        )
        c.nodes[0].start()
        c.wait_works()
        c.query("alter table t drop constraint t_pkey, add primary key (n)")
        shards = c.query("select rows from skaidb.shards where name = 't'")
        equal(len(shards), 8)
        check(max(shards)[0] < ROWS / 3, "uneven shards:", shards)


@claim
def a_rewrite_at_the_gateway_shows_its_progress_and_catches_up() -> None:
    with loaded(ROWS) as c:
        c.query("create sequence s")
        rewrite = Background(
            c, f"alter table t alter n type bigint using nextval('s') + 32 - {SLOW}"
        )
        equal(
            seen(c, "select phase from skaidb.jobs where rows_done > 0"),
            ("copying rows at the gateway",),
        )
        c.query("delete from t where id = 1")
        c.query(f"insert into t values ({ROWS + 1}, {ROWS + 1}, '')")
        equal(rewrite.outcome(), None)
        equal(c.query("select count(*), count(nullif(n, id)) from t"), [(ROWS, 0)])


@claim
def a_large_hashed_table_is_converted_into_a_shard_for_each_node() -> None:
    with Source(5, groups=1, sharding="range", storage_spread_size="256kB") as c:
        c.wait_works()
        c.query(
            "create table t (id int primary key, body text) with (sharding = 'hash')"
        )
        c.query(
            "insert into t select g, repeat(md5(g::text), 4) "
            f"from generate_series(1, {ROWS}) g"
        )
        shards = "select rows, slot from skaidb.shards where name = 't'"
        wait_for(lambda: len(c.query(shards)) == 16, 60, "the hashed shards split")
        wait_for(lambda: not c.query("select * from skaidb.transitions"), 60, "rest")
        c.query("alter table t set (sharding = 'range')")
        found = c.query(shards)
        equal(len({group for _, group in found}), 5)
        check(max(found)[0] < ROWS / 4, "uneven shards:", found)
        equal(c.query("select count(*), max(id) from t"), [(ROWS, ROWS)])


if __name__ == "__main__":
    main()
