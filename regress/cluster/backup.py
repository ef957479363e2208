#!/usr/bin/python3
"""BACKUP, the archive and restores from them, while clients move money."""
import itertools
import os
import random
import shutil
import subprocess
import threading
from urllib.request import urlopen

from lib import Cluster, free_ports, main, program
from backup_lib import archived, bases, new_path, now, sqlstate, states, wait_archived
from claims import check, claim, equal, wait_for
from restored import Restored, Source

import psycopg2

ACCOUNTS, CENTS = 100, 1000


class Repeating:
    """Threads that call step(cursor, random) until the `with` block ends."""

    def __init__(self, cluster, step, threads=1):
        self.step, self.over, self.broken, self.steps = step, False, None, 0
        self.threads = [threading.Thread(target=self.run, daemon=True, args=(
            cluster.connect(i % len(cluster.gateways)), random.Random(i)))
            for i in range(threads)]

    def run(self, connection, rng):
        try:
            while not self.over:
                self.step(connection.cursor(), rng)
                self.steps += 1
        except Exception as e:
            self.broken = e
        connection.close()

    def wait_more(self, n):
        want = self.steps + n
        wait_for(lambda: self.broken or self.steps >= want, 60, "more steps")

    def __enter__(self):
        for t in self.threads:
            t.start()
        return self

    def __exit__(self, kind, *rest):
        self.over = True
        for t in self.threads:
            t.join(60)
        if self.broken and not kind:
            raise self.broken


class Bank(Repeating):
    """Each transfer changes two accounts and adds a row to the ledger."""

    def __init__(self, cluster):
        cluster.query(
            "create table account (id int primary key, cents bigint, "
            "owner text unique);"
            "create table ledger (id bigserial primary key, "
            "payer int references account, payee int, cents int);"
            "create index on ledger (payee);"
            "insert into account select g, %s, 'owner ' || g "
            "from generate_series(1, %s) g", (CENTS, ACCOUNTS))
        self.acknowledged = []
        super().__init__(cluster, self.transfer, 3)

    def transfer(self, cursor, rng):
        payer, payee = rng.sample(range(1, ACCOUNTS + 1), 2)
        cents = rng.randint(1, 50)
        cursor.execute("begin")
        try:
            for account, change in sorted([(payer, -cents), (payee, cents)]):
                cursor.execute("update account set cents = cents + %s "
                               "where id = %s", (change, account))
            cursor.execute("insert into ledger values (default, %s, %s, %s) "
                           "returning id", (payer, payee, cents))
            entry, = cursor.fetchone()
            cursor.execute("commit")
            self.acknowledged.append(entry)
        except psycopg2.Error as e:
            if e.pgcode not in ("40001", "40P01"):
                raise
            cursor.execute("rollback")


def books(server, as_of=None):
    """The rows of both tables, after checking that they agree."""
    clause = " as of system time '%s'" % as_of if as_of else ""
    accounts, ledger = (sorted(server.query("select * from " + table + clause))
                        for table in ("account", "ledger"))
    balance = dict.fromkeys(range(1, ACCOUNTS + 1), CENTS)
    for _, payer, payee, cents in ledger:
        balance[payer] -= cents
        balance[payee] += cents
    equal({r[0]: r[1] for r in accounts}, balance, "balances by the ledger")
    return accounts, ledger


def has_entries(server, acknowledged):
    missing = set(acknowledged) - {r[0] for r in books(server)[1]}
    check(not missing, "acknowledged transfers are missing:", sorted(missing)[:5])


def client(name, server, *args):
    subprocess.run([name, "-h", "127.0.0.1", "-p", str(server.port), "-U",
                    "postgres", *args], check=True, timeout=120)


@claim
def a_destroyed_cluster_is_restored_to_just_before_a_drop():
    dump, backup = new_path(), new_path()
    with archived(3) as cluster:
        cluster.query("create role teller login")
        with Bank(cluster) as bank:
            bank.wait_more(20)
            before = list(bank.acknowledged)
            client("pg_dump", cluster, "-Fc", "-f", dump, "postgres")
            (_, taken, _, _), = cluster.query("backup to %s", (backup,))
            wait_archived(cluster, taken)
            bank.wait_more(20)
            moment = now(cluster)
            bank.wait_more(5)
        at_backup, at_moment = books(cluster, taken), books(cluster, moment)
        check(len(at_moment[1]) > len(at_backup[1]), "no transfer in between")
        cluster.query("drop table ledger")
        wait_archived(cluster, now(cluster))
        for p in cluster.nodes + cluster.gateways:
            p.kill()
    with Restored(cluster.archive, "--until=%s" % moment) as server:
        equal(books(server), at_moment)
        equal(server.query("select count(*) from ledger where payee = 7"),
              [(sum(r[2] == 7 for r in at_moment[1]),)], "rows by the index")
        server.query("insert into ledger values (default, 1, 1, 0)")
        equal(sqlstate(server, "insert into account values (0, 0, 'owner 1')"),
              "23505")
        equal(server.query("select count(*) from pg_roles "
                           "where rolname = 'teller'"), [(1,)])
    with Restored(backup) as server:
        equal(books(server), at_backup)
        has_entries(server, before)
        server.query("drop table ledger, account")
        client("pg_restore", server, "-e", "-d", "postgres", dump)
        has_entries(server, before)


@claim
def backup_refuses_misuse_and_is_listed():
    with Source(0) as cluster:
        path = new_path()
        sql = "backup to '%s'" % path
        cluster.query("create role plain login")
        plain = psycopg2.connect(host="127.0.0.1", port=cluster.port,
                                 user="plain", dbname="postgres")
        plain.autocommit = True
        for statement in sql, "table skaidb.backups":
            try:
                plain.cursor().execute(statement)
                check(False, "any role may run", statement)
            except psycopg2.errors.InsufficientPrivilege:
                pass
        plain.close()
        equal(sqlstate(cluster, "begin; " + sql), "25001")
        equal(sqlstate(cluster, "backup to '%s/a/b'" % path), "58P01")
        check(sqlstate(cluster, "backup to ''"), "an empty path is accepted")
        check(not os.path.exists(path), "a refused backup made a directory")
        done, = cluster.query(sql)
        files = os.listdir(path)
        equal(done[3], sum(os.path.getsize(os.path.join(path, n))
                           for n in files if n != "MANIFEST"), "bytes")
        equal(sqlstate(cluster, sql), "58P02")
        equal(os.listdir(path), files)
        missing, _, completed, failed = cluster.query(
            "select state, error is null, progress, directory, as_of, rows, "
            "bytes from skaidb.backups order by started")
        equal(missing[:4], ("failed", False, None, path + "/a/b"))
        equal(completed, ("completed", True, 1) + done)
        equal(failed[:4], ("failed", False, None, path))


@claim
def an_incremental_backup_has_the_changes_and_can_be_moved():
    root, moved = new_path(), new_path()
    os.mkdir(root)
    sums = ("select sum(hashtext(t::text)) from t union all "
            "select sum(hashtext(h::text)) from h union all "
            "select sum(hashtext(brief::text)) from brief")
    with Source(0) as cluster:
        cluster.query(
            "create table t (id int primary key, v text);"
            "create table h (id int primary key, v text) with (sharding = 'hash');"
            "insert into t select g, md5(g::text) || md5((-g)::text) "
            "from generate_series(1, 5000) g; insert into h table t;"
            "insert into t select 0, string_agg(v, '') from t;"
            "create table brief as select 1 as n")
        full, = cluster.query("backup to %s", (root + "/0",))
        for n in 1, 2:
            cluster.query("update t set v = 'new' where id %% 100 = {0};"
                          "delete from t where id %% 100 = 10 + {0};"
                          "delete from h where id %% 100 = {0};"
                          "truncate brief; insert into brief values (%s)"
                          .format(n), (n,))
            last, = cluster.query("backup to %s incremental from %s", (
                "%s/%d" % (root, n), "%s/%d" % (root, n - 1)))
            check(last[3] < full[3] / 4, "bytes:", last[3], full[3])
        equal(sqlstate(cluster, f"backup to '{new_path()}' "
                                f"incremental from '{root}/2'"), "22023")
        os.rename(root, moved)
        cluster.query("restore table t from %s as copy", (moved + "/2",))
        equal(cluster.query("table t except table copy union all "
                            "(table copy except table t)"), [])
        with Restored(moved + "/2") as server:
            equal(server.query(sums), cluster.query(sums))
        shutil.rmtree(moved + "/0")
        equal(sqlstate(cluster, f"restore table h from '{moved}/2' as x"), "58P01")


@claim
def a_backup_of_one_database_has_no_other_rows():
    path = new_path()
    with Source(0) as cluster:
        cluster.query("create table t (id serial primary key, v int unique);"
                      "insert into t (v) select generate_series(1, 9)")
        cluster.query("create database shop template postgres")
        cluster.query("insert into t (v) select generate_series(10, 5000)")
        done, = cluster.query("backup database shop to %s", (path,))
        check(done[2] < 1000, "rows:", done[2])
        equal(sqlstate(cluster, f"backup database none to '{path}2'"), "3D000")
        equal(sqlstate(cluster, f"restore table t from '{path}' as u"), "3D000")
        cluster.query("restore table shop.public.t from %s as u", (path,))
        equal(cluster.query("insert into u (v) values (0) returning id > 9, "
                            "(select count(*) from u)"), [(True, 9)])
        equal(sqlstate(cluster, "insert into u (v) values (9)"), "23505")
    ended = subprocess.run(
        [program("skaidb-storage"), "--dir", new_path(), "--init-only",
         "--restore", path], capture_output=True, text=True, timeout=60)
    check('has only database "shop"' in ended.stderr, ended.stderr)


@claim
def a_backup_needs_the_feature_level():
    with Cluster(1, 1, level=2) as cluster:
        equal(sqlstate(cluster, "backup to '%s'" % new_path()), "55000")
        equal(cluster.query("table skaidb.backups"), [])


@claim
def an_interrupted_backup_leaves_no_files():
    with Source(3) as cluster:
        cluster.wait_voters(3)
        cluster.query("create table pinned (id int primary key) "
                      "with (nodes = ['skai3'])")
        path = new_path()
        cluster.nodes[2].pause()
        equal(sqlstate(cluster, "backup to '%s'" % path,
                       options="-c statement_timeout=1s"), "57014")
        cluster.nodes[2].resume()
        equal(os.listdir(path), [])
        cluster.wait_works()
        cluster.query("backup to %s", (path,))


@claim
def backups_and_the_archive_are_exact_during_schema_changes():
    fill = "insert into t select g, g from generate_series(1, 300) g"
    changes = ["begin; truncate t; %s; commit" % fill,
               "alter table t alter v type bigint",
               "begin; drop table t; create table t (id int primary key, "
               "v int unique); %s; commit" % fill]
    with archived(3) as cluster:
        cluster.query("create table t (id int primary key, v int unique);" + fill)
        wait_archived(cluster, now(cluster))
        turns, cuts = itertools.cycle(changes), []
        with Repeating(cluster, lambda c, _: c.execute(next(turns))) as ddl:
            for _ in range(3):
                ddl.wait_more(1)
                path = new_path()
                (_, taken, _, _), = cluster.query("backup to %s", (path,))
                cuts += [(path,), (cluster.archive, "--until=%s" % taken)]
        wait_archived(cluster, now(cluster))
        equal(len(bases(cluster)), 1, "bases")
    for cut in cuts:
        with Restored(*cut) as server:
            equal(server.query("select count(*), sum(v)::int from t"),
                  [(300, 45150)], cut)
            equal(server.query("select id from t where v = 7"), [(7,)], cut)


@claim
def a_stop_completes_the_archive_with_the_rows_of_a_dropped_table():
    with archived(0, archive_interval="5min") as cluster:
        wait_for(lambda: states(cluster) == ["archiving"], 60, "the first base")
        cluster.query("create table brief (id int primary key)")
        cluster.query("insert into brief values (1), (2)")
        moment = now(cluster)
        want = cluster.query(
            "select count(*) from brief as of system time '%s'" % moment)
        cluster.query("drop table brief")
        cluster.query("create table last as select 7 as n")
    with Restored(cluster.archive, "--until=%s" % moment) as server:
        equal(server.query("select count(*) from brief"), want)
    with Restored(cluster.archive, "--archive=" + cluster.archive) as server:
        equal(server.query("table last"), [(7,)])
        equal(sqlstate(server, "table brief"), "42P01")
        wait_for(lambda: server.query(
            "select 1 from skaidb.backups where state = 'retrying' and "
            "error like '%%cluster%%'"), 60, "the old archive is refused")


@claim
def the_archive_does_not_scan_idle_tables():
    def requests():
        with urlopen("http://127.0.0.1:%d/metrics" % http) as page:
            return int(page.read().partition(
                b"\nskaidb_gateway_requests_total ")[2].split()[0])

    def cheapest_segment():
        costs = []
        for _ in range(5):
            before = requests()
            cluster.query("insert into busy default values")
            wait_archived(cluster, now(cluster))
            costs.append(requests() - before)
        return min(costs)

    http = free_ports(1)
    with archived(0, http_listen="127.0.0.1:%d" % http) as cluster:
        cluster.query("create table busy (id serial primary key)")
        cluster.query("".join(
            "create table idle%d (id serial primary key, name text unique);" % i
            for i in range(60)))
        cost = cheapest_segment()
        check(cost < 180, "%d requests beside 180 idle relations" % cost)
        cluster.query("insert into idle7 (name) values ('late')")
        wait_archived(cluster, now(cluster))
    with Restored(cluster.archive) as server:
        equal(server.query("table idle7"), [(1, "late")])
        equal(server.query("select count(*) from busy"), [(5,)])


@claim
def a_standby_and_a_restarted_gateway_continue_the_chain():
    with archived(3, 2) as cluster:
        wait_for(lambda: states(cluster) == ["archiving", "standby"], 60,
                 "one gateway writes and one waits")
        cluster.query("create table t (id int primary key)")
        for n in 1, 2:
            (address,), = cluster.query("select gateway from skaidb.backups "
                                        "where state = 'archiving'")
            writer = int(address.rsplit(":", 1)[1]) - cluster.port
            cluster.gateways[writer].kill()
            cluster.query("insert into t values (%s)", (n,), 1 - writer)
            (time,), = cluster.query("select now()", gateway=1 - writer)
            wait_archived(cluster, time, 1 - writer)
            cluster.gateways[writer].start("--archive=" + cluster.archive)
            cluster.wait_works()
        equal(len(bases(cluster)), 1, "bases")
    with Restored(cluster.archive) as server:
        equal(sorted(server.query("table t")), [(1,), (2,)])


@claim
def an_archive_whose_files_are_deleted_starts_again():
    with archived(0, archive_interval="10ms") as cluster:
        cluster.query("create table t (id int primary key)")
        gateway = cluster.gateways[0]
        wait_archived(cluster, now(cluster))
        os.remove(cluster.archive + "/base-000001/catalog-00")
        wait_for(lambda: len(bases(cluster)) == 2, 60, "a new base")
        gateway.pause()
        shutil.rmtree(cluster.archive)
        os.mkdir(cluster.archive)
        gateway.resume()
        cluster.query("insert into t values (1)")
        wait_archived(cluster, now(cluster))
        with Restored(cluster.archive) as server:
            equal(server.query("table t"), [(1,)])


@claim
def an_archiver_that_never_succeeds_shows_an_ancient_time():
    path, http = new_path(), free_ports(1)
    os.makedirs(path + "/foreign")
    with Source(0, archive=path, http_listen="127.0.0.1:%d" % http) as cluster:
        wait_for(lambda: states(cluster) == ["retrying"], 60, "it fails")
        with urlopen("http://127.0.0.1:%d/metrics" % http) as page:
            check(b"archive_complete_timestamp_seconds 1\n" in page.read())


@claim
def every_version_of_a_hot_row_is_archived():
    with archived(0, archive_interval="5min") as cluster:
        wait_for(lambda: states(cluster) == ["archiving"], 60, "the first base")
        cluster.query("create table hot (id int primary key, n int, pad text);"
                      "alter table hot alter pad set storage plain;"
                      "insert into hot values (1, 0, repeat('x', 200000))")
        for n in range(60):
            cluster.query("update hot set n = n + 1")
            if n == 20:
                moment = now(cluster)
        want = cluster.query("select n from hot as of system time '%s'" % moment)
    equal(len(bases(cluster)), 1, "bases")
    with Restored(cluster.archive, "--until=%s" % moment) as server:
        equal(server.query("select n from hot"), want)


@claim
def an_old_chain_gets_a_new_base_and_expires():
    with archived(0, archive_retention="200ms") as cluster:
        wait_archived(cluster, now(cluster))
        first = bases(cluster)
        cluster.query("create table t as select 1")
        wait_for(lambda: first[0] not in bases(cluster), 60, "the old base goes")
    with Restored(cluster.archive) as server:
        equal(server.query("table t"), [(1,)])


@claim
def a_long_chain_gets_a_new_base():
    with archived(0) as cluster:
        wait_archived(cluster, now(cluster))
        cluster.query("create table t (id int primary key, v bytea)")
        connection = cluster.connect()
        for _ in range(80):
            connection.cursor().execute(
                "insert into t values (1, decode(%s, 'hex')) on conflict (id) "
                "do update set v = excluded.v", (os.urandom(900000).hex(),))
        connection.close()
        want = cluster.query("select md5(v) from t")
        wait_for(lambda: os.path.exists(cluster.archive + "/base-000002/MANIFEST"),
                 60, "a new base")
    with Restored(cluster.archive) as server:
        equal(server.query("select md5(v) from t"), want)


@claim
def a_private_temporary_directory_is_refused():
    private, shown, link = new_path() + "/systemd-private-1/tmp", new_path(), new_path()
    os.makedirs(private)
    os.mkdir(shown)
    os.symlink(shown, link)
    with Cluster(0, 1) as cluster:
        server = cluster.gateways[0]
        server.terminate()
        # This is the mount that PrivateTmp= makes.
        server.prefix = ["unshare", "--mount", "sh", "-c",
                         f'mount --bind {private} {shown} && exec "$@"', "sh"]
        server.start()
        cluster.wait_works()
        for path in shown, shown + "/new", link + "/new":
            equal(sqlstate(cluster, f"backup to '{path}'"), "22023", path)
        equal(os.listdir(private), [])
        equal(sqlstate(cluster, f"backup to '{new_path()}'"), None)
        server.terminate()
        server.start("--archive=" + shown)
        server.wait_end()
        check("private temporary" in cluster.log_lines("gateway-1.log")[-1] +
              cluster.log_lines("gateway-1.log")[-2], "the archive is accepted")


@claim
def the_archive_and_a_backup_survive_a_joining_node():
    backup = new_path()
    with archived(3) as cluster:
        cluster.wait_voters(3)
        with Bank(cluster) as bank:
            wait_archived(cluster, now(cluster))
            node = cluster.new_node(4, "--join=" + cluster.nodes[0].option("listen"))
            cluster.nodes.append(node)
            node.start()
            wait_for(lambda: 4 in cluster.members(), 60, "the node joins")
            before = list(bank.acknowledged)
            cluster.query("backup to %s", (backup,))
            wait_for(lambda: cluster.members()[4][2] > 0 and not any(
                m[3] for m in cluster.members().values()), 120, "the moves end")
            bank.wait_more(10)
        want = books(cluster)
        cluster.gateways[0].terminate()
    with Restored(backup) as server:
        has_entries(server, before)
    with Restored(cluster.archive) as server:
        equal(books(server), want)


main()
