#!/usr/bin/python3
"""A witness mirrors the cluster: it is read through a gateway of its own, nobody misses
it when it is away, and what is lost with all other nodes is rebuilt from it."""
import os
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from lib import Cluster, Process, Workload, free_ports, main
from claims import Failed, claim, equal, wait_for

cluster = witness = mirror = None


def before():
    global cluster, witness, mirror
    if cluster is None:
        cluster = Cluster(nodes=3, gateways=2, options=("--replication", "3"))
        cluster.wait_voters(3)
        cluster.query("create database other")
        cluster.query("create table apart (id int primary key) "
                      "with (witness = false)")
        cluster.query("insert into apart values (1)")
        witness = cluster.new_node(
            4, "--join=127.0.0.1:%d" % cluster.nodes[0].port(), "--witness",
            "--witness-databases=postgres")
        witness.start()
        mirror = gateway_at(witness)
    cluster.wait_works()


def gateway_at(node):
    like = cluster.gateways[0]
    drop = ("--seeds=", "--listen=", "--http-listen=", "--pid-file=")
    argv = [a for a in like.argv if not a.startswith(drop)]
    argv += ["--seeds=127.0.0.1:%d" % node.port(),
             "--listen=127.0.0.1:%d" % free_ports(1)]
    p = Process(os.path.join(cluster.dir, "gateway-9.pid"), argv)
    p.start()
    return p


def connect():
    c = psycopg2.connect(host="127.0.0.1", port=mirror.port(), user="postgres",
                         dbname="postgres", connect_timeout=5)
    c.autocommit = True
    return c


def ask(sql, args=None):
    c = connect()
    try:
        cur = c.cursor()
        cur.execute(sql, args)
        return cur.fetchall() if cur.description else None
    finally:
        c.close()


def refused(sql):
    try:
        ask(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return None


def shows(sql, what):
    """Once it has come to that."""
    got = []

    def there():
        try:
            got[:] = [ask(sql)]
        except psycopg2.Error as e:
            got[:] = [e]
        return got == [what]
    try:
        wait_for(there, 60, "")
    except Failed:
        raise Failed("the witness shows %s, not %s" % (got[0], what))


@claim
def a_witness_collects_its_own_statistics():
    cluster.query("create table sampled as select i % 3 as a, i % 6 as b "
                  "from generate_series(1, 600) i;"
                  "create statistics pair (ndistinct) on a, b from sampled")
    shows("select count(*) from sampled", [(600,)])
    ask("explain select * from sampled x join sampled y using (a) where x.b = 1")
    shows("select n_distinct::text from pg_stats_ext", [('{"1, 2": 6}',)])
    cluster.query("drop table sampled")


@claim
def a_schema_change_waits_for_the_readers_of_a_witness_that_answers():
    count = "select count(*) from report"
    cluster.query("create table report as select generate_series(1, 3000) g")
    shows(count, [(3000,)])
    reader = connect().cursor()
    reader.execute("begin; declare c cursor for table report; fetch c")
    cluster.query("alter table report add n int")
    equal(cluster.refusal("set lock_timeout = 50; drop table report").pgcode, "55P03")
    emptied = ThreadPoolExecutor().submit(cluster.query, "truncate report")
    wait_for(lambda: cluster.query("select pid from pg_locks where not granted"), 30,
             "it waits")
    equal(ask(count), [(3000,)])
    reader.execute("fetch all c")
    equal(reader.rowcount, 2999)
    reader.execute("commit")
    emptied.result()
    shows(count, [(0,)])
    reader.execute("begin;" + count)
    witness.pause()
    try:
        cluster.query("set statement_timeout = '20s'; drop table report")
    finally:
        witness.resume()


@claim
def a_witness_shows_what_the_cluster_has():
    cluster.query("create table shown (id int primary key, v text unique)")
    cluster.query("insert into shown select g, 'v' || g "
                  "from generate_series(1, 1000) g")
    shows("select count(*), min(v) from shown", [(1000, "v1")])
    cluster.query("delete from shown where id > 10")
    shows("select count(*) from shown", [(10,)])
    equal(ask("select id from shown where v = 'v7'"), [(7,)])
    cluster.query("create table loose (primary key (id))")
    cluster.query("insert into loose (id) values (1)")
    shows("set transaction isolation level serializable; "
          "select id from loose where id = 1", [(1,)])
    for query in ask, cluster.query:
        wait_for(lambda: ("shown", 10) in
                 [(r[0], r[7]) for r in query("show tables")], 30,
                 "each row is counted once")
    equal(ask("show in_hot_standby"), [("on",)])
    wait_for(lambda: ask(
        "select pg_last_xact_replay_timestamp() > now() - interval '5 s'") ==
             [(True,)], 30, "it says up to when it has everything")
    equal(refused("insert into shown values (0, 'x')"), "25006")
    equal(refused("create table x (id int)"), "25006")
    equal(refused("listen news"), "25006")
    equal(ask("select pg_table_size('shown') > 0, state from pg_stat_activity "
              "where pid = pg_backend_pid()"), [(True, "active")])
    equal(refused("select * from apart"), "0A000")
    equal([r for r in ask("show tables") if r[0] == "apart"], [])
    equal(ask("select * from skaidb.transitions"), [])
    equal(cluster.members()[4][1], "witness")
    for sql, code in (
            ("alter table apart set (witness = true)", "0A000"),
            ("alter table apart set (witness = false)", None),
            ("alter table shown set (nodes = ['skai4'])", "22023")):
        try:
            cluster.query(sql)
            equal(None, code, sql)
        except psycopg2.Error as e:
            equal(e.pgcode, code, sql)


@claim
def it_hears_of_slots_that_nobody_has_asked_for():
    cluster.query("create table quiet (id int primary key) "
                  "with (replication = 1)")
    cluster.query("insert into quiet select g from generate_series(1, 500) g")
    shows("select count(*) from quiet", [(500,)])
    # From now on nobody leads the slots of these, until somebody asks.
    witness.terminate()
    cluster.query("insert into quiet select g from "
                  "generate_series(501, 1000) g")
    for n in cluster.nodes[1:]:
        n.terminate()
        n.start()
        wait_for(n.listens, 30, "it is back")
    witness.start()
    shows("select count(*) from quiet", [(1000,)])
    # And until then it does not say that it had them.
    shows("select pg_last_xact_replay_timestamp() > now() - interval '5 s'",
          [(True,)])
    equal(ask("select count(*) from quiet"), [(1000,)])


@claim
def it_goes_on_alone_and_becomes_a_cluster():
    load = Workload(cluster)
    load.wait_more(200)
    load.stop()
    count = cluster.query("select count(*) from load")
    shows("select count(*) from load", count)
    wait_for(lambda: ask(
        "select pg_last_xact_replay_timestamp() > now() - interval '5 s'") ==
             [(True,)], 60, "it has everything")
    for n in cluster.nodes:
        n.kill()
    equal(ask("select count(*) from load"), count)
    witness.terminate()
    witness.start()
    shows("select count(*) from load", count)
    witness.terminate()
    witness.start("--rebuild")
    mirror.terminate()
    mirror.start()
    shows("select count(*) from load", count)
    wait_for(lambda: refused("insert into shown values (0, 'x')") is None, 30,
             "it can be written")
    equal(ask("select v from shown where id = 0"), [("x",)])
    equal(ask("select * from apart"), [])
    equal(ask("select pg_is_in_recovery(), pg_last_xact_replay_timestamp()"),
          [(False, None)])
    # It grows as any cluster does.
    more = cluster.new_node(
        5, "--join=127.0.0.1:%d" % witness.port())
    more.start()
    wait_for(lambda: [r[5] for r in ask("show cluster")] == ["up", "up"], 30,
             "a node joins")
    equal(ask("select count(*) from load"), count)


if __name__ == "__main__":
    main(before)
