#!/usr/bin/python3
"""Old row versions follow their shard: snapshots and the archive are exact after a
move or a resynchronization."""
import os
import tempfile

from lib import main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

SCHEMA = """
create table doc (id int primary key, n int, tag int unique, labels int[], body text)
    with ({0});
create index on doc (n);
create index on doc (md5(body));
create index on doc using gin (labels);
insert into doc select g, g % 7, g, array[g % 5], 'short'
    from generate_series(1, 300) g;
update doc set body = (select string_agg(md5(g::text), '')
                       from generate_series(1, 9000) g) where id = 4;
insert into doc select g, g % 7, g, array[g % 5], 'in a range tombstone'
    from generate_series(1001, 2000) g;
create table heat (site text, ts timestamptz, deg float8)
    with (series_key = 'site', {0});
insert into heat select 'a', now() - g * interval '1s', g
    from generate_series(500, 1, -1) g"""
CHANGES = ("delete from doc where id > 1000",
           "insert into doc values (1500, 2, 1500, '{2}', 'back')",
           "delete from doc where id % 10 = 3",
           "update doc set n = n + 1, tag = -tag, labels = '{9}', body = 'new'",
           "insert into doc values (3, 2, 7, '{2}', 'again')",
           "insert into heat values ('a', now(), 1000)",
           "vacuum heat")
READS = ("select id, n, tag, md5(body) from doc",
         "select count(*) from doc",
         "select id from doc where n = 2",
         "select id from doc where tag = 7",
         "select id from doc where labels @> '{2}'",
         "select id from doc "
         "where md5(body) = (select md5(body) from doc where id = 4)",
         "select count(*), sum(deg) from heat")


def block(cluster, begin, *args):
    cur = cluster.connect().cursor()
    cur.execute("set enable_seqscan = off")
    cur.execute(begin, args)
    return cur


def read_all(cur):
    return [cur.execute(sql) or sorted(cur.fetchall()) for sql in READS]


def now(cluster):
    return cluster.query("select clock_timestamp()")[0][0]


def wait_archived(cluster):
    time = now(cluster)
    wait_for(lambda: cluster.query(
        "select 1 from skaidb.backups where kind = 'archive' and as_of > %s", (time,)),
        60, "the archive reaches %s" % time)


def wait_moved(cluster):
    wait_for(lambda: not any(r[9] for r in cluster.query("show tables")), 120,
             "the moves end")


def has_resynced(node):
    with open(node.log, errors="replace") as log:
        return any("area=resync event=ended" in x and "placement=0 " not in x
                   for x in log)


@claim
def snapshots_outlast_a_move_and_a_return_to_shared_groups():
    with Source(2, groups=2, storage_sweep_interval="100ms") as cluster:
        cluster.query("create table shared (id int primary key);" +
                      SCHEMA.format("nodes = ['skai1']"))
        then = now(cluster)
        reader = block(cluster, "begin isolation level repeatable read")
        want = read_all(reader)
        reader.execute("declare c cursor for select id, n from doc order by id")
        for sql in CHANGES:
            cluster.query(sql)
        for change in ("set (nodes = ['skai2'])", "reset (nodes)"):
            for table in ("doc", "heat"):
                cluster.query("alter table %s %s" % (table, change))
                wait_moved(cluster)
            check(has_resynced(cluster.nodes[1]), "the rows moved by a snapshot")
            cluster.query("reclaim")
            equal(read_all(reader), want, change)
            equal(read_all(block(cluster, "begin as of system time %s", then)), want)
        reader.execute("fetch all c")
        equal(reader.fetchall(), [r[:2] for r in want[0]])


@claim
def an_archive_that_is_behind_continues_from_a_new_node():
    with tempfile.TemporaryDirectory() as top:
        path = os.path.join(top, "archive")
        with Source(3, groups=8, archive=path, archive_interval="100ms",
                    storage_sweep_interval="100ms") as cluster:
            cluster.wait_voters(3)
            cluster.query("alter cluster set (replication = 1)")
            cluster.query(SCHEMA.format("witness = true"))
            wait_moved(cluster)
            wait_archived(cluster)
            os.rename(path, path + ".away")
            cluster.query("update doc set n = 2 where id < 9")
            want, then = [sorted(cluster.query(sql)) for sql in READS], now(cluster)
            for sql in CHANGES + ("truncate doc", "drop table heat"):
                cluster.query(sql)
            new = cluster.new_node(4, "--join=" + cluster.nodes[0].option("listen"))
            cluster.nodes.append(new)
            new.start()
            wait_for(lambda: has_resynced(new), 120, "the new node gets a shard")
            wait_moved(cluster)
            for node in cluster.nodes:
                node.kill()
            for node in cluster.nodes:
                node.start()
            cluster.wait_works()
            os.rename(path + ".away", path)
            wait_archived(cluster)
        with Restored(path, "--until=%s" % then) as server:
            equal([sorted(server.query(sql)) for sql in READS], want)


@claim
def neither_a_table_lock_nor_a_lost_and_dropped_table_stops_the_archive():
    with tempfile.TemporaryDirectory() as top:
        path = os.path.join(top, "archive")
        with Source(4, archive=path, archive_interval="100ms",
                    storage_sweep_interval="100ms") as cluster:
            cluster.wait_voters(4)
            cluster.query("create table kept as select 1 n; "
                          "create table lost with (nodes = ['skai4']) as table kept")
            holder = block(cluster, "begin; lock kept; update kept set n = 2")
            wait_archived(cluster)
            cluster.query("backup to %s", (top + "/backup",))
            holder.execute("commit")
            cluster.query("restore table kept from %s as early", (top + "/backup",))
            cluster.nodes[3].kill()
            cluster.query("drop table lost")
            cluster.query("alter cluster remove node 'skai4'")
            wait_archived(cluster)
            wait_for(lambda: len(cluster.members()) == 3, 60, "the node is removed")
            cluster.query("restore table kept from %s as late", (path,))
            equal(cluster.query("select * from early, late"), [(1, 2)])


@claim
def a_rolled_back_table_on_a_dead_node_does_not_stop_the_archive():
    with tempfile.TemporaryDirectory() as top:
        with Source(3, groups=1, archive=top, archive_interval="100ms") as cluster:
            cluster.wait_voters(3)
            wait_archived(cluster)
            cluster.nodes[2].kill()
            equal(cluster.refusal("create table t (n int) with (nodes = ['skai3']); "
                                  "insert into t values (1)").pgcode, "57P03")
            wait_archived(cluster)
            log = cluster.log_lines(cluster.gateways[0].log)
            equal(sum("event=tables_omitted" in line for line in log), 1)


main()
