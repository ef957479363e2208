#!/usr/bin/python3
"""--restore and --verify-backup: what a restored cluster has, and what is
refused."""
import os
import re
import shutil
import subprocess
import tempfile
from datetime import datetime

from lib import Cluster, Process, ask, free_ports, main, program
from claims import check, claim, equal, wait_for

import psycopg2

SCHEMA = """
create role ann login password 'secret';
alter role ann set work_mem = '7MB';
create table item (id serial primary key, k int, u text unique);
insert into item (k, u) select i % 10, 'u' || i from generate_series(1, 2000) i;
create index item_k on item (k);
delete from item where id % 7 = 0;
create table part (id int primary key, item int references item);
insert into part select id, id from item where id < 100;
grant select on item to ann;
create table heat (s int, ts timestamp, v int) with (series_key = 's');
insert into heat values (1, '2024-01-01', -1), (1, '2024-01-01 00:01', -1);
insert into heat select 1, date '2024-01-01' + id * time '00:01', k from item;
insert into heat values (1, '2024-01-01 00:01', -2);
create function louder() returns trigger language plpgsql \
    as 'begin new.word := upper(new.word); return new; end';
create table said (id int, word text) partition by list (id);
create table said_1 partition of said for values in (1);
create trigger louder before insert on said for each row execute function louder();
create policy short on said using (length(word) < 9);
insert into said values (1, 'hello');
create rule kept as on delete to said do instead update item set k = old.id;
"""
CONTENT = ("select * from item order by id", "select * from part order by id",
           "select * from heat order by ts", "select * from said",
           "select pg_get_functiondef('louder'::regproc)",
           "select pg_get_triggerdef(oid) from pg_trigger where tgname = 'louder' "
           "order by 1", "select * from pg_policies", "select * from pg_rules",
           "select rolname, rolpassword from pg_authid order by 1",
           "select setconfig from pg_db_role_setting",
           "select has_table_privilege('ann', 'item', 'select')")

work = tempfile.TemporaryDirectory(prefix="skaidb-restore.")
started = []
made = {}


def path(*names):
    return os.path.join(work.name, *names)


def process(name, binary, *options):
    argv = [program(binary), "--listen=127.0.0.1:%d" % free_ports(1), *options]
    started.append(Process(path(name + ".pid"), argv))
    return started[-1]


def embedded(name):
    return process(name, "skaidb", "--dir=" + path(name))


def serve(server, *options):
    """Starts a server or a gateway; returns its port once it answers."""
    def answers():
        check(server.alive(), open(server.log).read())
        try:
            return ask(server.port(), "select 1")
        except psycopg2.Error:
            return False
    server.start(*options)
    wait_for(answers, 60, server.name + " answers")
    return server.port()


def after():
    while started:
        p = started.pop()
        if p.alive():
            p.kill()


def fill(port):
    for statement in SCHEMA.strip().splitlines():
        ask(port, statement)


def content(port):
    return [ask(port, query) for query in CONTENT]


def backup():
    """The directory of a backup of an embedded server, and its content."""
    if not made:
        port = serve(embedded("source"))
        fill(port)
        ask(port, "backup to '%s'" % path("backup"))
        made["content"] = content(port)
        after()
    return path("backup"), made["content"]


def refused(server, options, *words):
    status, said = server.run(*options)
    check(status == 1 and all(w in said for w in words), status, said)


def sqlstate(port, statement):
    try:
        ask(port, statement)
    except psycopg2.Error as e:
        return e.pgcode
    return None


def verify(directory, binary="skaidb"):
    p = subprocess.run([program(binary), "--verify-backup", directory],
                       capture_output=True, text=True, cwd=work.name)
    return p.returncode, p.stdout + p.stderr


def files(directory):
    return {e.name: (e.stat().st_size, e.stat().st_mtime_ns)
            for e in os.scandir(directory)}


def check_works(port, want, all_up=True):
    """The content, the indexes, the constraints and the sequence."""
    equal(content(port), want)
    query = "select id from item where k = 3"
    check("item_k" in str(ask(port, "explain " + query)), "no index scan")
    equal(sorted(ask(port, query)), [r[:1] for r in want[0] if r[1] == 3])
    equal(sqlstate(port, "insert into item (u) values ('u1')"), "23505")
    equal(sqlstate(port, "insert into part values (700, 7)"), "23503")
    check(ask(port, "insert into item (u) values ('u7') returning id") > [(2000,)])
    if all_up:
        equal(ask(port, "repair cluster")[0][2], 0, "differences")
    else:
        equal(sqlstate(port, "repair cluster"), "55000")


@claim
def a_backup_is_restored_into_one_node():
    directory, want = backup()
    server = embedded("one")
    port = serve(server, "--restore", directory)
    check_works(port, want)
    ask(port, "create table later (id int primary key)")
    ask(port, "backup to '%s'" % path("again"))
    ids = [verify(d)[1].splitlines()[1] for d in (directory, path("again"))]
    check(ids[0] != ids[1], "the cluster keeps its id:", ids)
    want = content(port)
    server.terminate()
    before = files(path("one"))
    refused(server, ["--restore", directory], "already has data")
    equal(files(path("one")), before)
    equal(content(serve(server)), want)


@claim
def wrong_options_are_refused_before_a_directory_is_made():
    directory, _ = backup()
    server = embedded("never")
    restore = ["--restore", directory]
    refused(server, ["--until", "2020-01-01"], "--until needs --restore")
    for time in ("noon", "infinity", "1900-01-01"):
        refused(server, restore + ["--until", time], "invalid value", time)
    refused(server, restore + ["--until", "2020-01-01 02:00:00.000001+02"],
            "2020-01-01 00:00:00.000001+00", "times that can be restored")
    refused(server, ["--restore", path("nothing")], path("nothing"))
    refused(server, ["--restore", work.name], "MANIFEST", "pg_restore")
    refused(server, ["--restore", directory + "/MANIFEST"], "pg_restore")
    for empty in (["--restore="], ["--verify-backup="], restore + ["--until", ""]):
        status, said = server.run(*empty)
        check(status == 2 and "must not be empty" in said, status, said)
    node = process("never", "skaidb-storage", "--dir=" + path("never"))
    refused(node, restore + ["--witness"], "cannot be combined")
    check(not os.path.exists(path("never")))


@claim
def a_damaged_backup_is_refused_and_leaves_no_cluster():
    directory, want = backup()
    for binary in ("skaidb", "skaidb-storage"):
        status, said = verify(directory, binary)
        check(status == 0 and "intact" in said, said)
    check(not os.path.exists(path("data")), "verifying made a data directory")
    equal(os.stat(directory).st_mode & 0o777, 0o700)
    equal({e.stat().st_mode & 0o777 for e in os.scandir(directory)}, {0o600})
    time = said.split("restorable:")[1].splitlines()[0].strip()

    damaged = shutil.copytree(directory, path("damaged"))
    rows = max(os.scandir(damaged), key=lambda e: e.stat().st_size).path
    with open(rows, "r+b") as f:
        f.seek(100)
        f.write(b"damage")
    status, said = verify(damaged)
    check(status == 1 and rows in said and "intact" not in said, said)
    server = embedded("failed")
    refused(server, ["--restore", damaged], rows, "checksum")
    refused(server, [], "has not finished")
    equal(content(serve(server, "--restore", directory, "--until", time)), want)


@claim
def a_killed_restore_can_be_run_again():
    port = serve(embedded("large"))
    ask(port, "create table t (id int primary key, v text)")
    ask(port, "alter table t alter v set storage plain")
    ask(port, "insert into t select i, repeat('x', 10000) "
              "from generate_series(1, 5000) i")
    ask(port, "backup to '%s'" % path("large-backup"))
    restore = ["--restore", path("large-backup")]
    server = embedded("killed")
    while not os.path.exists(path("killed", "RESTORING")):
        shutil.rmtree(path("killed"), ignore_errors=True)
        server.start(*restore)
        wait_for(lambda: os.path.exists(path("killed", "rows.wt")), 60,
                 "the restore begins")
        server.kill()
    refused(server, [], "has not finished")
    equal(ask(serve(server, *restore), "select count(v) from t"), [(5000,)])


@claim
def a_restore_continues_from_its_checkpoint():
    def log():
        return open(server.log).read()

    port = serve(embedded("long"))
    ask(port, "create table t (id int primary key, k int, v text)")
    ask(port, "create index on t (k); alter table t alter v set storage plain")
    for first in range(0, 40000, 10000):
        ask(port, "insert into t select i, i %% 9, repeat(i::text, 200) "
                  "from generate_series(%d, %d) i" % (first, first + 9999))
    content = "select count(*), sum(hashtext(id || v)) from t where k = 4 union all " \
              "select count(*), sum(hashtext(id || v)) from t"
    ask(port, "backup to '%s'" % path("long-backup"))
    restore = ["--restore", path("long-backup"), "--restore-checkpoint=1ms"]
    server = embedded("continued")
    server.start(*restore)
    wait_for(lambda: log().count("event=checkpoint") > 2, 60, "three checkpoints")
    server.kill()
    check("event=finished" not in log(), "the kill came too late")
    copy = serve(server, *restore)
    rows = re.search(r"(?s)event=continued.*event=finished .*? rows=(\d+)", log())
    check(rows and int(rows[1]) < 38000, log())
    equal(ask(copy, content), ask(port, content))
    equal(ask(copy, "repair cluster")[0][2], 0, "differences")


def is_archived(archive, time):
    ends = [line.split(" to ")[1] + ":00"
            for line in verify(archive)[1].splitlines() if " to " in line]
    return ends and datetime.fromisoformat(ends[-1]) >= time


@claim
def a_replayed_orphan_stays_and_validate_finds_it():
    archive = path("orphans")
    port = serve(embedded("family"), "--archive", archive)

    def archived_now():
        time = ask(port, "select clock_timestamp()")[0][0]
        wait_for(lambda: is_archived(archive, time), 60, "the archive catches up")
        return time
    ask(port, "create table parent (id int primary key)")
    ask(port, "create table child (id int primary key, parent int references parent)")
    archived_now()
    ask(port, "alter table child disable trigger all")
    ask(port, "insert into child values (1, 7)")
    ask(port, "alter table child enable trigger all")
    port = serve(embedded("replayed"), "--restore", archive,
                 "--until", str(archived_now()))
    equal(ask(port, "select * from child"), [(1, 7)])
    equal(sqlstate(port, "alter table child validate constraint child_parent_fkey"),
          "23503")


@claim
def an_archive_is_restored_to_each_step_of_an_index_build():
    port = serve(embedded("archived"), "--archive", path("archive"))
    fill(port)
    ask(port, "create table wide as select i id, i v from generate_series(1, 20000) i")

    def now():
        return ask(port, "select clock_timestamp()")[0][0]
    ready = now()
    wait_for(lambda: is_archived(path("archive"), ready), 60, "the archive has a base")
    begin = now()
    ask(port, "create unique index wide_v on wide (v)")
    end = now()
    want = content(port)
    ask(port, "delete from part")
    wait_for(lambda: is_archived(path("archive"), end), 60,
             "the archive has the index")
    for step in range(4):
        server = embedded("step%d" % step)
        port = serve(server, "--restore", path("archive"), "--until",
                     str(begin + (end - begin) * step / 3))
        equal(content(port), want)
        exists = ask(port, "select to_regclass('wide_v') is not null")[0][0]
        check(exists == (step == 3) or step in (1, 2), "step", step, exists)
        ask(port, "create unique index if not exists wide_v on wide (v)")
        wait_for(lambda: ask(port, "select indisvalid from pg_index where "
                                   "indexrelid = 'wide_v'::regclass")[0][0],
                 60, "the index is built")
        for v in (1, 10000, 20000):
            equal(sqlstate(port, "insert into wide values (0, %d)" % v), "23505")
        server.kill()


def replicas(port, table):
    return ask(port, "select skaidb.placement_of('%s', 1)" % table)[0][0]["members"]


@claim
def a_cluster_is_restored_into_three_nodes():
    with Cluster(nodes=3, gateways=1, groups=8) as c:
        fill(c.port)
        for table, option in (("single", "replication = 1"),
                              ("own", "nodes = ['skai1']"),
                              ("pinned", "nodes = ['skai2', 'skai3']"),
                              ("moving", "replication = 1")):
            c.query("create table %s (id int primary key) with (%s)" % (table, option))
            c.query("insert into %s select generate_series(1, 50)" % table)
        c.query("create table stuck (id int primary key)")
        c.query("insert into stuck select generate_series(1, 50)")
        c.query("alter table moving set (replication = 2)")
        pending = c.connect().cursor()
        pending.execute("begin")
        pending.execute("create table uncommitted (id int primary key)")
        pending.execute("alter table stuck add column extra int")
        pending.execute("select skaidb.txn_id()")
        status = "select skaidb.txn_status('%s')" % pending.fetchone()
        c.query("backup to '%s'" % path("three"))
        pending.connection.close()
        want = content(c.port)

    key = "--cluster-key-file=" + path("cluster.key")
    nodes = [process("node%d" % i, "skaidb-storage", key,
                     "--dir=" + path("node%d" % i)) for i in (1, 2, 3)]
    code, said = nodes[0].run("--restore", path("three"), "--init-only",
                              "--join", nodes[1].option("listen"))
    check(code == 0 and "bulk_load_ended" not in said, said)
    check('table="pinned" former_nodes="skai2,skai3"' in said, said)
    nodes[0].start()
    seeds = ",".join(n.option("listen") for n in nodes)
    port = serve(process("gateway", "skaidb-gateway", key, "--seeds=" + seeds))
    # Without a recorded outcome, a new leader would answer "in progress".
    equal(ask(port, status), [("aborted",)])
    ask(port, "update stuck set id = 0 where id = 1")
    equal(content(port), want)
    for node in nodes[1:]:
        node.start("--join", nodes[0].option("listen"))
    factors = {"item": 3, "single": 1, "own": 1, "pinned": 2, "moving": 2}

    def spread():
        members = ask(port, "show cluster")
        return (len(members) == 3 and not any(m[13] for m in members) and
                all(len(replicas(port, t)) == n for t, n in factors.items()))
    wait_for(spread, 120, "the tables have their replicas")
    equal(replicas(port, "own"), [1])
    for table in ("single", "own", "pinned", "moving", "stuck"):
        equal(ask(port, "select count(*) from " + table), [(50,)], table)
    equal(sqlstate(port, "select from uncommitted"), "42P01")
    ask(port, "alter table stuck add column extra int")
    equal(ask(port, "repair cluster")[0][1:3], (0, 0), "skipped and differences")
    wait_for(lambda: any("event=voters" in line and " n=3 " in line
                         for n in nodes for line in open(n.log)), 60,
             "the catalog has three voters")
    nodes[0].kill()
    check_works(port, want, all_up=False)


main(after=after)
