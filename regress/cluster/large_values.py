#!/usr/bin/python3
"""Large values on real clusters: limits, transactions, moves and backups."""
import hashlib
import io
import os
import random
import struct
import subprocess
import tempfile
from urllib.request import ProxyHandler, build_opener

from lib import PG_BIN, Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

import pgwire as w
import psycopg2

MB = 1 << 20
FILE = "create table file (id int primary key, hits int default 0, body bytea%s)"
SUMS = "select id, hits, md5(body) from file order by id"
BY_SUM = "select id from file where md5(body) = '%s'"


def noise(size, seed=1):
    return random.Random(seed).randbytes(size)


def md5(value):
    return hashlib.md5(value).hexdigest()


def put(cursor, key, value):
    """Sends the value by a binary COPY, which has no limit on its text."""
    data = b"PGCOPY\n\xff\r\n\0" + struct.pack("!iihiii", 0, 0, 2, 4, key, len(value))
    cursor.copy_expert("copy file (id, body) from stdin (format binary)",
                       io.BytesIO(data + value + b"\xff\xff"), MB)


def fill(cluster, sizes=(10, 9000, 100_000, 5 * MB), more=""):
    """Creates the table, and returns what SUMS is to give."""
    cursor = cluster.connect().cursor()
    cursor.execute(FILE % more)
    for key, size in enumerate(sizes):
        put(cursor, key, noise(size, key))
    return [(key, 0, md5(noise(size, key))) for key, size in enumerate(sizes)]


def table_bytes(server):
    return server.query("select pg_table_size('file')")[0][0]


def wait_no_chunk(server):
    """A large commit returns shortly before all of it is applied."""
    wait_for(lambda: table_bytes(server) < 200, 30, "no chunk is left")


def sqlstate(action, *args):
    try:
        action(*args)
    except psycopg2.Error as e:
        return e.pgcode
    return None


def metric(port, name):
    opener = build_opener(ProxyHandler({}))
    with opener.open("http://127.0.0.1:%d/metrics" % port, timeout=10) as answer:
        return sum(float(x.split()[1]) for x in answer.read().decode().splitlines()
                   if x.startswith(name + " "))


def on_nodes(nodes):
    with Cluster(nodes, 1, groups=16 if nodes > 3 else 4) as cluster:
        want = fill(cluster)
        equal(cluster.query(SUMS), want)
        equal(cluster.query("select count(*) from file"), [(len(want),)])
        equal(cluster.query(BY_SUM % want[2][2]), [(2,)])
        equal(cluster.query("select id from file where length(body) > 1e6"), [(3,)])
        equal(cluster.rows("(select id, hits, md5(body) from file) f", "all"), want)
        check(table_bytes(cluster) > 5 * MB, "the size includes the chunks")
        cluster.query("update file set body = 'x' where id = 3")
        cluster.query("delete from file where id = 1")
        cluster.query("delete from file where id > 1 and id < 3")
        wait_no_chunk(cluster)


@claim
def results_are_equal_on_one_three_and_five_nodes():
    for nodes in (1, 3, 5):
        on_nodes(nodes)


@claim
def an_update_of_other_columns_neither_reads_nor_writes_the_value():
    port = free_ports()
    with Cluster(1, 1, options=("--http-port", str(port)), groups=1) as cluster:
        want = fill(cluster, [10 * MB])

        def traffic():
            return sum(metric(port + i, "skaidb_net_bytes_out_total") for i in (0, 1))

        before = traffic()
        for _ in range(20):
            cluster.query("update file set hits = hits + 1 where id = 0")
        each = (traffic() - before) / 20
        check(each < 2048, "bytes in all messages of one UPDATE:", each)
        # A statement that has to read the value still does not write it.
        before = metric(port, "skaidb_net_bytes_out_total")
        cluster.query("update file set hits = 0, body = body || '' where id = 0")
        sent = metric(port, "skaidb_net_bytes_out_total") - before
        check(sent < MB, "the gateway has sent", sent)
        equal(cluster.query(SUMS), want)


@claim
def values_commit_whole_in_atomic_blocks_and_count_towards_their_limit():
    with Cluster(0, 1) as cluster:
        cluster.query(
            "create table file (id int, part int default 0, hits int default 0, "
            "body bytea, primary key (part, id)) with (distribute_by = (part))")
        cursor, value = cluster.connect().cursor(), noise(3 * MB)
        for key, form in enumerate(["", "partition (part = 0)"]):
            insert = "insert into file (id, body) values (%s, %s)"
            cursor.execute("begin atomic " + form)
            cursor.execute(insert, (key, value))
            equal(sqlstate(cursor.execute, insert, (9, value * 2)), "54000")
            equal(cluster.query("select count(*) from file"), [(key,)])
            cursor.execute("commit")
        equal(cluster.query(SUMS), [(key, 0, md5(value)) for key in (0, 1)])


@claim
def the_last_atomic_writer_wins_and_leaves_no_chunk():
    with Cluster(0, 1) as cluster:
        fill(cluster, [10])
        cursor = cluster.connect().cursor()
        cursor.execute("begin atomic; update file set body = 'last' where id = 0")
        cluster.query("update file set body = %s", (noise(MB),))
        cursor.execute("commit")
        equal(cluster.query(SUMS), [(0, 0, md5(b"last"))])
        wait_no_chunk(cluster)


@claim
def open_tables_and_non_atomic_statements_take_large_values():
    with Cluster(0, 1) as cluster:
        value = noise(MB).hex()
        cursor = cluster.connect().cursor()
        cursor.execute("create table file (primary key (id)); "
                       "set skaidb.statement_atomicity = off")
        insert = "insert into file (id, hits, body) values (1, 0, %s), (2, 0, 'small')"
        cursor.execute(insert, (value,))
        equal(sqlstate(cursor.execute, insert, (value,)), "23505")
        cursor.execute("update file set hits = 1")
        equal(cluster.query(SUMS), [(1, 1, md5(value.encode())), (2, 1, md5(b"small"))])
        cursor.execute("delete from file")
        wait_no_chunk(cluster)


@claim
def values_are_compressed_unless_their_storage_forbids_it():
    with Cluster(0, 1) as cluster:
        cluster.query(FILE % "")
        insert = "insert into file values (%s, 0, repeat('abc', 1000000)::bytea)"
        cluster.query(insert, (1,))
        check(table_bytes(cluster) < 20_000, "it is not compressed")
        cluster.query("alter table file alter body set storage external")
        cluster.query(insert, (2,))
        check(table_bytes(cluster) > 3_000_000, "it is compressed")


@claim
def values_stay_with_their_rows_through_a_move_and_a_repair():
    with Cluster(3, 1, groups=8) as cluster:
        want = fill(cluster)
        cluster.query("create index on file (md5(body))")
        for replicas in (1, 3):
            cluster.query("alter table file set (replication = %s)", (replicas,))
            equal(cluster.query(SUMS), want)
            wait_for(lambda: not cluster.query("select * from skaidb.transitions"), 60,
                     "the move ends")
        cluster.query("reclaim table file")
        equal(cluster.query("repair cluster")[0][2], 0, "differences")
        cluster.nodes[0].kill()
        equal(cluster.query(SUMS), want)
        equal(cluster.query(BY_SUM % want[3][2]), [(3,)])


@claim
def a_restored_backup_has_the_values_and_their_indexes():
    with Cluster(0, 1) as cluster, tempfile.TemporaryDirectory() as scratch:
        want = fill(cluster)
        cluster.query("create index on file (md5(body)); create index on file (hits)")
        equal(cluster.query(SUMS), want)
        cluster.query("backup to %s", (scratch + "/backup",))
        with Restored(scratch + "/backup") as restored:
            equal(restored.query(SUMS), want)
            for where, found in (("md5(body) = '%s'" % want[3][2], 1), ("hits = 0", 4)):
                sql = "select count(id) from file where " + where
                check("Index" in str(restored.query("explain " + sql)), "no index")
                equal(restored.query(sql), [(found,)])
            equal(table_bytes(restored), table_bytes(cluster))
            restored.query("delete from file returning id")
            wait_no_chunk(restored)


@claim
def the_archive_and_past_snapshots_have_replaced_values():
    with tempfile.TemporaryDirectory() as scratch:
        archive = scratch + "/archive"
        with Source(0, archive=archive, archive_interval="100ms") as cluster:
            wait_for(lambda: cluster.query(
                "select from skaidb.backups where state = 'archiving'"), 60, "a base")
            want = fill(cluster)
            cluster.query("create index on file (md5(body))")
            (then,), = cluster.query("select clock_timestamp() from pg_sleep(0.01)")
            cluster.query("select pg_sleep(0.01)")
            cluster.query("update file set body = body || 'x'")
            past = SUMS.replace("file", "file as of system time '%s'" % then)
            equal(cluster.query(past), want)
            newest = cluster.query(SUMS)
        for options, rows in ((["--until=%s" % then], want), ([], newest)):
            with Restored(archive, *options) as restored:
                equal(restored.query(SUMS), rows)
                equal(restored.query(BY_SUM % rows[3][2]), [(3,)])
                restored.query("delete from file")
                wait_no_chunk(restored)


@claim
def a_value_of_64_mb_survives_pg_dump_and_a_larger_one_is_refused():
    with Cluster(0, 1) as cluster, tempfile.TemporaryDirectory() as scratch:
        want = fill(cluster, [64 * MB])
        equal(sqlstate(put, cluster.connect().cursor(), 1, bytes(64 * MB + 1)), "54000")
        to = ["-h", "127.0.0.1", "-p", str(cluster.port), "-U", "postgres",
              "-f", os.path.join(scratch, "dump")]
        subprocess.run([PG_BIN + "pg_dump", *to, "-t", "file"], check=True)
        cluster.query("drop table file")
        subprocess.run([PG_BIN + "psql", "-qX", "-v", "ON_ERROR_STOP=1", *to],
                       check=True, stdout=subprocess.DEVNULL)
        equal(cluster.query(SUMS), want)


@claim
def oversize_messages_are_refused_without_being_buffered():
    with Cluster(1, 1, groups=1) as cluster:
        gateway, link = cluster.gateways[0], w.Conn("127.0.0.1", cluster.port)
        peak, size = gateway.status_kb("VmHWM"), 70 * MB
        bind = b"\0\0" + struct.pack("!HHHi", 1, 1, 1, size) + bytes(size + 2)
        for request in (w.message("Q", b" " * size + b"\0"),
                        w.message("P", b"\0select $1::bytea\0\0\0")
                        + w.message("B", bind) + w.SYNC):
            link.send(request)
            errors = [body for kind, body in link.until_ready() if kind == "E"]
            check(len(errors) == 1 and b"C54000" in errors[0], errors)
        check(gateway.status_kb("VmHWM") - peak < 32 * 1024, "a message was buffered")


@claim
def at_feature_level_2_a_row_ends_at_row_size_max():
    with Cluster(1, 1, level=2) as cluster:
        want = fill(cluster, [MB // 2])
        equal(sqlstate(put, cluster.connect().cursor(), 1, noise(2 * MB)), "54000")
        equal(cluster.query(SUMS), want)


main()
