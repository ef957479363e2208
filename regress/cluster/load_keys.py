#!/usr/bin/python3
"""ADD PRIMARY KEY after a load copies nothing (doc/internals/load-keys.md)."""
import io
import tempfile
import uuid
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal, wait_for

ROWS = 2000
RESTORE = "set check_function_bodies = off; set row_security = off"


def cluster(nodes: int = 1) -> Cluster:
    c = Cluster(nodes=nodes, gateways=2, groups=1)
    c.query("create extension amcheck")
    return c


def create(c: Cluster, name: str, key: str = "bigint") -> None:
    c.query(f"create table {name} (id {key} not null, n int)"
            " with (sharding = 'range')")


def load(cur, name: str, keys) -> None:
    cur.copy_expert(f"copy {name} from stdin", io.StringIO(
        "".join(f"{key}\t{n}\n" for n, key in enumerate(keys))))


def storage(c: Cluster, name: str) -> list:
    """A rewrite gives the table and its indexes new files."""
    return c.query("select relname, relfilenode from pg_class where relname like %s"
                   " and relname not like '%%pkey' order by 1", (name + "%",))


def versions(c: Cluster, name: str) -> Counter:
    """Counts the rows by their xmin, which a copy would change."""
    return Counter(c.query(f"select xmin from {name}"))


def keeps_rows(c: Cluster, name: str) -> bool:
    before = storage(c, name), versions(c, name)
    c.query(f"alter table {name} add primary key (id)")
    return (storage(c, name), versions(c, name)) == before


def state_of(cur, sql: str):
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return None


@claim
def a_dump_is_copied_once_and_each_index_built_once() -> None:
    with cluster(nodes=3) as c:
        cur = c.connect().cursor()
        cur.execute(RESTORE)
        dumps = {"big": ("bigint", range(ROWS)),
                 "updated": ("int", [n * 7919 % ROWS for n in range(ROWS)]),
                 "random": ("uuid", [uuid.uuid5(uuid.NAMESPACE_OID, str(n))
                                     for n in range(ROWS)])}
        for name, (kind, keys) in dumps.items():
            create(c, name, kind)
            load(cur, name, keys)
            c.query(f"alter table {name} add unique (n)")
            c.query(f"create index {name}_half on {name} ((n / 2))")
            check(keeps_rows(c, name), f"{name} was rewritten")
            equal(c.query(f"select n from {name} where id = %s", (str(keys[77]),),
                          gateway=1), [(77,)])
            for index in "pkey", "n_key", "half":
                c.query(f"select bt_index_check('{name}_{index}', true)")
        equal(c.query("repair cluster")[0][1:3], (0, 0))


@claim
def loads_in_a_block_keep_their_keys() -> None:
    with cluster() as c:
        cur = c.connect().cursor()
        create(c, "t")
        load(cur, "t", range(ROWS))
        cur.execute("set skaidb.direct_load_size = '16kB'; begin; truncate t")
        load(cur, "t", range(60_000))
        cur.execute("commit")
        check(keeps_rows(c, "t"), "a direct load was rewritten")
        cur.execute("reset all; begin; create table s (id int not null, n int)"
                    " with (sharding = 'range')")
        load(cur, "s", range(ROWS))
        cur.execute("alter table s add primary key (id); commit")
        equal(c.query("select relfilenode = oid from pg_class where relname = 's'"),
              [(True,)])
        equal(c.query("select count(*) from s where id < 100"), [(100,)])


@claim
def programs_of_level_11_keep_the_online_rewrite() -> None:
    with cluster() as c:
        cur = c.connect().cursor()
        cur.execute("set skaidb.compatibility_level = 11")
        create(c, "t")
        load(cur, "t", range(ROWS))
        check(not keeps_rows(c, "t"), "the rows have load keys")
        create(c, "s")
        load(c.connect().cursor(), "s", range(ROWS))
        before = storage(c, "s")
        cur.execute("alter table s add primary key (id)")
        check(storage(c, "s") != before, "the key was added in place")


@claim
def concurrent_loads_neither_wait_nor_conflict() -> None:
    with cluster() as c, ThreadPoolExecutor() as pool:
        create(c, "t")
        blocks = [c.connect(i % 2).cursor() for i in range(4)]
        for cur in blocks:
            cur.execute("set lock_timeout = '1ms'; begin")
        list(pool.map(lambda cur: load(cur, "t", range(ROWS)), blocks))
        c.query("insert into t values (5, 0)")
        list(pool.map(lambda cur: cur.execute("commit"), blocks))
        equal(c.query("select count(*), count(distinct id) from t"),
              [(4 * ROWS + 1, ROWS)])
        equal(state_of(blocks[0], "alter table t add primary key (id)"), "23505")


@claim
def a_write_that_commits_during_the_statement_gets_its_key() -> None:
    with cluster() as c, ThreadPoolExecutor() as pool:
        writer = c.connect(1).cursor()
        for name, write in (("a", "insert into a values (-5, 7)"),
                            ("b", "update b set id = -5 where id = 7")):
            create(c, name)
            load(c.connect().cursor(), name, range(ROWS))
            writer.execute("begin; " + write)
            alter = pool.submit(c.query, f"alter table {name} add primary key (id)")
            wait_for(lambda: c.query("select from pg_locks where not granted"), 30,
                     "it waits for the writer")
            writer.execute("commit")
            alter.result()
            equal(c.query(f"select n from {name} where id = -5"), [(7,)])


@claim
def writers_continue_during_a_rewrite_that_follows_the_scan() -> None:
    """The index's function stops the copy at one row, until the test unlocks it."""
    with cluster() as c, ThreadPoolExecutor() as pool:
        c.query("create function gate(n int) returns int immutable language plpgsql"
                " as $$begin if n = 9 then perform pg_advisory_xact_lock_shared(1);"
                " end if; return n; end$$")
        create(c, "t")
        c.query("create index on t (gate(n))")
        writer = c.connect().cursor()
        load(writer, "t", range(ROWS))
        writer.execute("update t set id = -5 where id = 7; select pg_advisory_lock(1)")
        alter = pool.submit(c.query, "alter table t add primary key (id)")
        wait_for(lambda: c.query("select from pg_locks where not granted"), 30,
                 "it copies")
        writer.execute("set lock_timeout = '10s'; insert into t values (-6, 0)")
        writer.execute("select pg_advisory_unlock(1)")
        alter.result()
        equal(c.query("select id from t where id < 0 order by id"), [(-6,), (-5,)])


@claim
def an_older_snapshot_does_not_read_by_the_key() -> None:
    with cluster() as c:
        create(c, "t")
        load(c.connect().cursor(), "t", range(ROWS))
        c.query("insert into t values (-5, 0)")
        reader = c.connect().cursor()
        reader.execute("begin isolation level repeatable read; select 1")
        c.query("delete from t where id = -5")
        check(keeps_rows(c, "t"), "the table was rewritten")
        equal(state_of(reader, "select n from t where id = -5"), "72000")
        reader.execute("rollback")


@claim
def slots_and_backups_have_the_rows() -> None:
    with cluster() as c, tempfile.TemporaryDirectory() as folder:
        create(c, "t")
        create(c, "keyless", "uuid")
        c.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
        cur = c.connect().cursor()
        load(cur, "t", range(300))
        load(cur, "keyless", [uuid.UUID(int=n) for n in range(300)])
        c.query("insert into keyless values (gen_random_uuid(), 300)")
        cur.execute("begin; alter table t add primary key (id);"
                    "delete from t where id = 7; commit")
        changes = [row[0] for row in c.query(
            "select data from pg_logical_slot_get_changes('s', null, null)")
            if "public.t:" in row[0]]
        equal(len(changes), 301)
        equal(changes[-1], "table public.t: DELETE: id[bigint]:7")
        c.query("backup to %s", (folder,))
        c.query("restore database postgres from %s as again", (folder,))
        restored = psycopg2.connect(host="127.0.0.1", port=c.port, user="postgres",
                                    dbname="again").cursor()
        for sql in ("select * from keyless", "select * from t where id < 9",
                    "select count(*) from t"):
            restored.execute(sql)
            equal(restored.fetchall(), c.query(sql))
        restored.execute("alter table keyless add primary key (id); commit")


main()
