#!/usr/bin/python3
"""Recovery from a lost quorum on several nodes, by doc/manual/recovery.md."""
import os
import re
import shutil

from lib import LONG, Cluster, main
from backup_lib import sqlstate
from claims import check, claim, equal, wait_for
from quorum_lib import SharedProcedure

SCHEMA = """
create table ordered (id serial primary key, u int unique, body text)
    with (sharding = 'range', toast_tuple_target = 128);
create table hashed (id int primary key references ordered, u int unique, body text)
    with (sharding = 'hash');
create index on hashed (body);
insert into ordered (u, body) select -g, case when g % 20 = 0 then
    (select string_agg(md5(i::text), '') from generate_series(g, g + 40) i)
    else md5(g::text) end from generate_series(1, 3000) g;
insert into hashed select id, u, left(body, 32) from ordered"""
CONTENT = """select (select md5(string_agg(t::text, '' order by id)) from ordered t),
    (select md5(string_agg(t::text, '' order by id)) from hashed t)"""
BOUNDS = """select start_key from skaidb.shards
    where name = 'ordered' and index is null order by shard"""


def settle(c):
    wait_for(lambda: c.query("select lag_entries, moves from skaidb.cluster")
             == [(0, 0)] * len(c.nodes), 120, "all replicas are current")


def wait_resolved(c):
    """An old directory lacks the decisions, so no part may stay prepared."""
    wait_for(lambda: not c.query("select * from skaidb.transactions"), 30,
             "the transactions are resolved")


def split(c, table, n):
    wait_for(lambda: c.query("select skaidb.split(%s, %s)", (table, n)) == [(n,)], 60,
             "the table is split")
    settle(c)


def says(text, *phrases):
    for phrase in phrases:
        check(phrase in text, "no %r in:" % phrase, text)


def loaded_bytes(said):
    return int(re.search(r"event=finished .* bytes=(\d+)", said)[1])


def findings(said):
    """The report's lines on the checks, without examples of duplicates. Which
    of two rows counts as the duplicate depends on the layout."""
    checks = said.split("\nChecks:\n")[1].split("\n\n")[0]
    return sorted(x for x in checks.splitlines() if not re.match(r" +\(u\)", x))


def on_one_node(steps):
    """Makes a fork of one node from the same offers, and returns its output."""
    alone = {"--dir": steps.c.dir + "/alone",
             "--recover-nodes": steps.nodes[0].option("listen")}
    said = steps.commands[0].run("--fork", replace=alone, seconds=120)[1]
    code = re.search(r"--confirm (\w+)", said)[1]
    status, said = steps.commands[0].run(
        "--fork", "--confirm", code, replace=alone, seconds=120)
    equal(status, 0, said)
    return said


@claim
def no_node_holds_all_rows_and_an_interrupted_recovery_is_repeated():
    n = 9 if LONG else 6
    with Cluster(nodes=n, gateways=1, groups=16) as c:
        c.wait_voters(3)
        c.query(SCHEMA)
        split(c, "ordered", 18)
        content, bounds = c.query(CONTENT), c.query(BOUNDS)
        with SharedProcedure(c, range(3, n + 1), 2) as steps:
            report = steps.prepare()
            says(report, "Lost nodes: skai1, skai2\nNew nodes: skai1=",
                 "public.hashed: about 3000 rows survive.")
            check("No complete replica" not in report, report)
            first, *others = steps.commands

            steps.begin(others)
            wait_for(lambda: "event=waiting" in open(others[0].log).read(), 60,
                     "it waits for the first node")
            steps.begin([first], "--sequence-gap=5")
            for said in steps.ends(1):
                says(said, "has planned another recovery")

            steps.begin(steps.commands)
            # A process creates that file once it has met all others.
            files = [p.option("dir") + "/rows.wt" for p in steps.commands]
            while first.alive() and not all(map(os.path.exists, files)):
                os.sched_yield()
            first.kill()
            wait_for(lambda: not any(p.alive() for p in others), 60, "they end")
            for said in steps.ends(1)[1:]:
                says(said, "repeat the command on all new nodes")
            says(steps.nodes[1].run(seconds=120)[1], "has not finished")
            check("earlier recovery" not in first.run(seconds=120)[1], "it has fenced")

            whole = loaded_bytes(on_one_node(steps))
            outputs = steps.confirm()
            shares = [loaded_bytes(said) for said in outputs]
            check(0 < min(shares) and max(shares) < whole * (0.6 if LONG else 0.75),
                  shares, whole)
            for said in outputs:
                says(said, "need your attention: 0.")
            equal(c.query(CONTENT), content)
            equal(c.query(BOUNDS), bounds)
            for table in "ordered", "hashed":
                equal(c.refusal("insert into %s values (0, -7)" % table).pgcode,
                      "23505")
            check(c.query("insert into ordered default values returning id")[0][0]
                  > 3000)
            old = {"--dir": steps.nodes[0].option("dir") + ".old",
                   "--listen": steps.offered[0]}
            says(steps.nodes[0].run(replace=old)[1], "replaced by a recovery")
            c.wait_voters(3)
            settle(c)
            equal(c.query("repair cluster")[0][2], 0, "replicas differ")


@claim
def the_checks_find_on_four_nodes_what_they_find_on_one():
    with Cluster(nodes=3, gateways=1, groups=8) as c:
        c.wait_voters(3)
        c.query("""
            create extension btree_gist;
            create table t (id serial primary key, u int unique, r int4range,
                exclude using gist (u with =, r with &&)) with (replication = 1);
            create table child (id int primary key, p int references t)
                with (replication = 3);
            create table ranges (id int primary key)
                with (replication = 1, sharding = 'range');
            insert into ranges select generate_series(1, 180, 2);
            insert into t select g, g, '[1,5)' from generate_series(1, 60) g""")
        split(c, "ranges", 9)
        # Unlike the odd keys, these have never been on another node.
        c.query("insert into ranges select generate_series(2, 180, 2)")
        wait_resolved(c)
        node, folder = c.nodes[1], c.nodes[1].option("dir")
        node.terminate()
        shutil.copytree(folder, folder + ".then")
        node.start()
        c.wait_works()
        wait_for(lambda: not sqlstate(c, "delete from t"), 60, "t is back")
        # On either layout, some values return in a row of another node.
        c.query("insert into t select 200 * g, g, '[4,9)'"
                " from generate_series(1, 60) g")
        c.query("insert into child select id, id from t where u <= 25")
        wait_resolved(c)
        settle(c)
        node.kill()
        shutil.rmtree(folder)
        os.rename(folder + ".then", folder)
        with SharedProcedure(c, (1, 2), 2) as steps:
            report = steps.prepare()
            expected = findings(on_one_node(steps))
            outputs = steps.confirm()
            for said in outputs:
                equal(findings(said), expected)
            says(outputs[0], "duplicate rows", "conflicting rows", "without a parent",
                 "t_u_key: repaired")

            ranges = re.search(r"public.ranges: .*(\n    .*)*", report)[0]
            lost = re.findall(r"keys from (?:the start|\((\d+)\)) up to "
                              r"(?:the end|\((\d+)\))", ranges)
            check(lost, report)
            equal(c.query("select id from ranges where id % 2 = 0 order by 1"),
                  [(k,) for k in range(2, 181, 2) if not any(
                      int(a or 1) <= k < int(b or 181) for a, b in lost)])

            remedies = re.findall("then run: (.*)", outputs[0])
            equal([c.refusal(sql).pgcode for sql in remedies], ["23505", "23503"])
            c.query("delete from t where id < 100")
            c.query("delete from child where p not in (select id from t)")
            for sql in remedies:
                c.query(sql)
            settle(c)
            equal(c.query("repair cluster")[0][2], 0, "replicas differ")


main()
