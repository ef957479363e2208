#!/usr/bin/python3
"""Real files are damaged. A node says so, and is rebuilt unless it may have the last
copy; then the commands of doc/manual/recovery.md get the rows back."""
import glob
import os
import re
import shlex
import shutil
import tempfile
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from lib import Cluster, Process, Workload, ask, free_ports, main, program
from claims import check, claim, equal, wait_for
from manual_lib import blocks
from restored import Source

ROWS = 3000


def cluster(nodes=3):
    c = Cluster(nodes=nodes, gateways=1, groups=2)
    c.wait_voters(nodes)
    fill(c, "t")
    wait_settled(c)
    return c


def fill(c, table, options=""):
    c.query("create table %s (k int primary key, v text) %s" % (table, options))
    c.query("insert into %s select i, md5(i::text) || md5((-i)::text) "
            "from generate_series(1, %d) i" % (table, ROWS))


def wait_intact(c, table):
    sql = "select count(*) from %s where v = md5(k::text) || md5((-k)::text)" % table
    wait_for(lambda: not c.refusal(sql), 60, table + " is readable")
    equal(c.query(sql), [(ROWS,)], table)


def path(node, *names):
    return os.path.join(node.option("dir"), *names)


def log(node):
    with open(node.log) as f:
        return f.read().replace('\\"', '"')


def scribble(file, start=0, end=None):
    """Changes a byte in every 4 kB."""
    with open(file, "r+b") as f:
        for at in range(start + 50, end or os.path.getsize(file), 4096):
            byte = os.pread(f.fileno(), 1, at)[0]
            os.pwrite(f.fileno(), bytes([byte ^ 0xff]), at)


def damage_rows(node):
    """Only pages in the middle of table t, which a start does not read."""
    size = os.path.getsize(path(node, "rows.wt"))
    scribble(path(node, "rows.wt"), size // 2, size // 2 + 16384)


def checkpoint(c, node, *options):
    c.rows("t", "all")
    node.terminate()
    node.start(*options)
    wait_settled(c)


def ids(c):
    return {row[0]: member for member, row in c.members().items()}


def wait_settled(c):
    def settled():
        members = c.members().values()
        return len(members) == len(c.nodes) and all(
            state == "up" and not moves for _, state, _, moves in members
        ) and not any(os.path.exists(path(n, "REPLACES")) for n in c.nodes)
    wait_for(settled, 90, "all nodes are up, and nothing moves")


def wait_rebuilt(c, name, old_id):
    wait_for(lambda: ids(c)[name] != old_id, 60, name + " has joined again")
    wait_settled(c)
    equal(glob.glob(os.path.join(c.dir, "*", "damaged")), [])


def repair_error(c):
    try:
        c.query("repair cluster")
    except psycopg2.Error as e:
        return "%s %s" % (e.pgcode, e)
    return "no error"


def says(text, *phrases):
    check(all(phrase in text for phrase in phrases), phrases, "not in", text[-2000:])


def metric(port, name):
    with urllib.request.urlopen("http://127.0.0.1:%d/metrics" % port) as page:
        return next(float(line.split()[1]) for line in page.read().decode().split("\n")
                    if line.startswith("skaidb_node_%s " % name))


def start_old_files(c, node, port):
    """Runs the manual's command, and returns the process."""
    [command] = [text for _, text in blocks("recovery") if "node/damaged" in text]
    for example, real in (("\\\n", ""), ("/var/lib/skaidb/node", node.option("dir")),
                          ("10.0.0.2:7434", "127.0.0.1:%d" % port),
                          ("/etc/skaidb/cluster.key", node.option("cluster-key-file"))):
        check(example in command, example, "is not in", command)
        command = command.replace(example, real)
    name, *arguments = shlex.split(command)
    old = Process(os.path.join(c.dir, "node-9.pid"), [program(name), *arguments])
    old.start()
    return old


def condemn(node):
    """What a crash leaves right after the node has found damage. The files stay
    readable, as they are if the bad page belongs to another table."""
    os.rename(path(node, "MEMBER"), path(node, "DAMAGED"))


@claim
def repair_finds_a_page_and_the_node_keeps_its_name_and_pins():
    with cluster() as c:
        node, port = c.nodes[1], free_ports(1)
        c.query("alter node 'skai2' set name 'two'")
        c.query("alter cluster set (auto_join = off)")
        fill(c, "pinned", "with (nodes = ['skai1', 'two', 'skai3'])")
        checkpoint(c, node, "--http-listen=127.0.0.1:%d" % port)
        equal(c.query("repair cluster")[0][1:3], (0, 0))
        equal(metric(port, "last_rebuild_timestamp_seconds"), 0)
        old_id = ids(c)["two"]
        damage_rows(node)
        check(c.query("repair cluster")[0][2] > 0, "no difference is reported")
        says(log(node), 'data file "rows.wt" is damaged: the page at byte',
             "is rebuilt from the other replicas")
        wait_rebuilt(c, "two", old_id)
        check(node.alive(), "the process has ended")
        with open(node.option("dir") + "/WiredTiger.wt", "rb") as metadata:
            check(b"split_pct=50" not in metadata.read(), "the pages are small")
        check(metric(port, "last_rebuild_timestamp_seconds") > 0, "no metric")
        says(str(c.refusal("alter cluster remove node 'two'")), "pinned")
        equal(c.query("repair cluster")[0][1:3], (0, 0))
        wait_intact(c, "pinned")


@claim
def a_page_that_a_statement_reads_costs_no_acknowledged_write():
    with cluster() as c:
        node = c.nodes[2]
        checkpoint(c, node)
        old_id = ids(c)["skai3"]
        load = Workload(c, writers=3, watchers=1)
        load.wait_more(50)
        damage_rows(node)
        c.query("update t set v = v || ''")
        wait_rebuilt(c, "skai3", old_id)
        says(log(node), 'data file "rows.wt" is damaged: the page at byte')
        load.wait_all_writers()
        load.stop()
        load.verify_copies()
        wait_intact(c, "t")


@claim
def a_damaged_copy_does_not_displace_its_node():
    with cluster() as c:
        node, before = c.nodes[1], ids(c)
        node.terminate()
        copy = c.new_node(4)
        shutil.copytree(path(node), path(copy),
                        ignore=shutil.ignore_patterns("SPARE", "rows.wt"))
        wait_for(lambda: c.members()[before["skai2"]][1] != "up", 30, "it is down")
        status, said = copy.run()
        equal(status, 1)
        says(said, "may be a copy of member")
        node.start()
        wait_settled(c)
        copy.start("--advertise=" + node.option("listen"))
        wait_for(lambda: "is still running" in log(copy), 30, "the copy is refused")
        copy.kill()
        equal(ids(c), before)
        wait_intact(c, "t")


def halve(file):
    os.truncate(file, os.path.getsize(file) // 2)


def scribble_pages(file):
    scribble(file, 4096)


@claim
def damage_in_any_file_is_repaired_but_not_endlessly():
    cases = [("rows.wt", halve), ("index.wt", os.remove), ("meta.wt", scribble_pages),
             ("log.wt", scribble), ("history.wt", lambda f: os.truncate(f, 0)),
             ("WiredTiger.wt", scribble_pages), ("WiredTiger.turtle", scribble),
             ("WiredTigerLog.", scribble), ("WiredTiger.wt", os.remove)]
    with cluster() as c:
        for i, (file, harm) in enumerate(cases):
            node, name = c.nodes[i % 3], "skai%d" % (i % 3 + 1)
            old_id, seen = ids(c)[name], len(log(node))
            node.terminate()
            harm(max(glob.glob(path(node, file + "*"))))
            node.start()
            wait_rebuilt(c, name, old_id)
            says(log(node)[seen:], "event=damaged ", 'file "' + file)
        wait_intact(c, "t")
        node.kill()
        os.remove(path(node, "log.wt"))
        status, said = node.run()
        equal(status, 1)
        says(said, "three times within a day")
        check(os.path.exists(path(node, "rows.wt")), "the files have been moved")


@claim
def a_rebuild_continues_after_a_crash_at_each_step():
    def moving(node):
        condemn(node)
        os.mkdir(path(node, "damaged"))
        for name in ("WiredTiger", "rows.wt"):
            os.rename(path(node, name), path(node, "damaged", name))

    def creating(node):
        shutil.copytree(path(node), path(node, "damaged"),
                        ignore=shutil.ignore_patterns("SPARE", "MEMBER", "*Log*"))
        os.rename(path(node, "MEMBER"), path(node, "EMPTIED"))
        halve(path(node, "WiredTiger.wt"))

    def killed_after(event):
        def step(node):
            condemn(node)
            seen = len(log(node))
            node.start("--init")
            wait_for(lambda: event in log(node)[seen:], 60, event)
            node.kill()
        return step

    with cluster() as c:
        for i, step in enumerate((killed_after("event=rebuilding"), moving, creating,
                                  killed_after("event=joined"))):
            node, name = c.nodes[i % 3], "skai%d" % (i % 3 + 1)
            old_id = ids(c)[name]
            node.kill()
            step(node)
            node.start()
            wait_rebuilt(c, name, old_id)
            equal(ids(c)[name], 4 + i, "the new id")
        equal(c.query("repair cluster")[0][1:3], (0, 0))


@claim
def the_last_copy_is_kept_and_the_manual_gets_it_back():
    with cluster() as c:
        node, port = c.nodes[1], free_ports(1)
        for table, pins in (("one", "'skai2'"), ("two", "'skai2', 'skai3'")):
            c.query("create table %s (k int primary key) with (nodes = [%s])"
                    % (table, pins))
            c.query("insert into %s values (7)" % table)
        checkpoint(c, node, "--http-listen=127.0.0.1:%d" % port)
        old_id = ids(c)["skai2"]
        damage_rows(node)
        says(repair_error(c), "XX001", "fewer than three replicas", "skai2", "rows.wt")
        equal(metric(port, "damaged"), 1)
        equal(c.query("table one"), [(7,)])

        c.query("update t set v = v || ''")
        wait_for(lambda: "event=last_copy" in log(node), 60, "the node warns")
        says(repair_error(c), "55000", '"skai2_damaged_%d" is unreachable' % old_id)
        equal(metric(port, "damaged"), 1)
        wait_for(lambda: len(c.query("table skaidb.transitions")) == 2, 60,
                 "the other tables have moved")
        start_old_files(c, node, free_ports(1)).wait_end(90)
        wait_rebuilt(c, "skai2", old_id)
        equal(c.query("table one union all table two"), [(7,), (7,)])
        wait_for(lambda: metric(port, "damaged") == 0, 10, "the metric falls")
        wait_intact(c, "t")


@claim
def dropping_a_damaged_table_frees_the_archive_and_the_old_member():
    with tempfile.TemporaryDirectory() as top, Source(
            3, groups=8, archive=top, archive_interval="200ms") as c:
        c.wait_voters(3)
        fill(c, "t", "with (replication = 1)")
        wait_settled(c)
        node, old_id = c.nodes[1], ids(c)["skai2"]
        node.terminate()
        scribble(path(node, "rows.wt"))
        node.start()
        wait_for(lambda: "event=last_copy" in log(node), 60, "the node warns")
        wait_for(lambda: c.query("select from skaidb.backups where state = 'partial' "
                                 "and error ~ '\\mt\\M'"), 60,
                 "the archive's error names the table")
        says(str(c.refusal("backup to '%s/b'" % top)), "the backup is partial")
        c.query("drop table t")
        [now] = c.query("select now()")
        wait_for(lambda: c.query("select 1 from skaidb.backups where as_of > %s", now),
                 30, "the archive continues")
        wait_rebuilt(c, "skai2", old_id)


@claim
def two_damaged_nodes_keep_a_write_that_the_third_lacks():
    with cluster() as c:
        first, second, third = c.nodes
        old_ids = ids(c)
        third.kill()
        fill(c, "late")
        for node in (first, second):
            node.kill()
            condemn(node)
        for node in c.nodes:
            node.start()
        for node in (first, second):
            wait_for(lambda: "join_failed" in log(node).partition("=rebuilding")[2],
                     60, "the node waits for a quorum")
        second.terminate()
        old = start_old_files(c, second, second.port())
        wait_for(lambda: not os.path.exists(path(first, "damaged")), 90,
                 "the first node is rebuilt")
        old.terminate()
        second.start()
        wait_rebuilt(c, "skai2", old_ids["skai2"])
        wait_intact(c, "late")


@claim
def a_witness_finds_damage_in_the_background_and_stays_a_witness():
    with cluster() as c:
        node = c.new_node(4, "--witness", "--join=" + c.nodes[0].option("listen"))
        c.nodes.append(node)
        node.start()
        wait_for(lambda: os.path.exists(path(node, "MEMBER")), 60, "it has joined")
        node.terminate()
        node.start("--storage-scrub-interval=50ms")
        wait_for(lambda: log(node).count("event=serving") == 2, 60, "it serves")
        os.remove(path(node, "index.wt"))
        wait_for(lambda: "damaged_files_deleted" in log(node), 90, "it is rebuilt")
        wait_for(lambda: sorted(c.members()) == [1, 2, 3, 5], 30, "it has a new id")
        says(str(c.refusal("alter table t set (nodes = ['skai4'])")), "witness")


@claim
def a_single_server_names_the_damage_and_keeps_its_files():
    with Cluster(nodes=1, gateways=1, groups=1) as c:
        port = free_ports(1)
        server = Process(os.path.join(c.dir, "node-2.pid"), [
            program("skaidb"), "--dir=" + os.path.join(c.dir, "embedded"),
            "--listen=127.0.0.1:%d" % port])
        server.start()
        wait_for(server.listens, 30, "the server listens")
        wait_for(lambda: os.path.exists(path(server, "MEMBER")), 30, "it serves")
        ask(port, "create table t (k int primary key)")
        for node in (c.nodes[0], server):
            node.terminate()
            scribble_pages(path(node, "rows.wt"))
            status, said = node.run()
            equal(status, 70)
            says(said, "is damaged", "may be the last copy")
            check(not os.path.exists(path(node, "damaged")), "the files were moved")


@claim
def an_embedded_server_that_has_grown_is_rebuilt():
    with Cluster(nodes=1, gateways=1, groups=1) as c:
        c.stop()
        c.port = free_ports()
        first = "127.0.0.1:%d" % (c.port + 1)
        server = Process(os.path.join(c.dir, "node-2.pid"), [
            program("skaidb"), "--dir=" + os.path.join(c.dir, "embedded"),
            "--listen=127.0.0.1:%d" % c.port, "--node-listen=" + first])
        server.start()
        wait_for(lambda: not c.refusal("select"), 30, "the server answers")
        c.nodes = [server] + [
            c.new_node(i, "--join=" + first,
                       "--cluster-key-file=" + path(server, "cluster.key"))
            for i in (3, 4)]
        for node in c.nodes[1:]:
            node.start()
        c.query("alter cluster set (replication = 3)")
        fill(c, "t")
        wait_for(lambda: " n=3 " in log(server), 60, "there are three voters")
        wait_settled(c)
        os.remove(path(server, "rows.wt"))
        wait_for(lambda: repair_error(c) == "no error", 60, "the repair has ended")
        wait_rebuilt(c, "skai1", 1)
        wait_intact(c, "t")


@claim
def checkpoints_and_compactions_are_not_mistaken_for_damage():
    with Cluster(nodes=1, gateways=1, groups=1) as c:
        node = c.nodes[0]
        fill(c, "t")
        checkpoint(c, node, "--storage-checkpoint-log=1MB", "--storage-log-file=1MB")

        def checkpoints():
            with open(path(node, "WiredTiger.turtle")) as f:
                return int(re.search(r"WiredTigerCheckpoint\.(\d+)", f.read())[1])

        def churn():
            for i in range(200):
                if i >= 25 and checkpoints() > 15:
                    break
                c.query("create table u as select k, repeat(v, 9) v from t")
                c.query("update t set v = reverse(v)")
                c.query("drop table u")

        with ThreadPoolExecutor() as pool:
            writer = pool.submit(churn)
            while not writer.done():
                equal(c.query("repair cluster")[0][1:3], (0, 0))
            writer.result()
        check(checkpoints() > 15, "only", checkpoints(), "checkpoints")


@claim
def repair_waits_for_a_restart_and_names_what_it_skipped():
    with cluster() as c:
        n = 3 if c.sharding == "hash" else 5
        c.nodes[2].kill()
        says(repair_error(c), "55000", f"{n} of {n} groups were skipped",
             'Placement 1, group 1: node "skai3" is unreachable.')
        c.nodes[2].start()
        equal(c.query("repair cluster")[0][:3], (n, 0, 0))


main()
