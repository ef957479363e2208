#!/usr/bin/python3
"""Recovery from a lost quorum, by the commands of doc/manual/recovery.md."""
import contextlib
import glob
import os
import re
import shutil

import psycopg2

from lib import Cluster, Workload, main
from backup_lib import sqlstate
from claims import check, claim, equal, wait_for
from quorum_lib import Procedure

LARGE = "(select string_agg(md5(g::text), '') from generate_series(1, 40000) g)"
SCHEMA = """
create table parent (id serial primary key, name text unique, body text);
create table child (id int generated always as identity, p bigint references parent,
                    name text references parent (name)) partition by hash (id);
create table child_0 partition of child for values with (modulus 2, remainder 0);
create table child_1 partition of child for values with (modulus 2, remainder 1);
create unique index on parent (md5(body));
create function twice(int) returns int language sql as 'select 2 * $1';
create view doubled as select twice(id) from parent;
insert into parent (name) select 'n' || g from generate_series(1, 200) g;
insert into child (p, name) select id, name from parent;
create table heat (site text, ts timestamptz, deg float8) with (series_key = 'site');
insert into heat select g %% 2, to_timestamp(g), g from generate_series(1, 5000) g;
update parent set body = %s where id = 7""" % LARGE
CONTENT = """select (select md5(string_agg(p::text, '' order by id)) from parent p),
    (select sum(p) from child), (select count(*) from doubled),
    (select sum(deg) from heat)"""


def settle(c, nodes):
    def done():
        rows = c.query("select lag_entries, moves from skaidb.cluster")
        return len(rows) == nodes and not any(map(any, rows))
    wait_for(done, 120, "all replicas are current")


def says(text, *phrases):
    for phrase in phrases:
        check(phrase in text, "no %r in:" % phrase, text)


def fails(process, phrase, **options):
    status, said = process.run(
        replace={"--" + k: v for k, v in options.items()}, seconds=120)
    equal(status, 1, said)
    says(said, phrase)


@claim
def one_of_three_nodes_becomes_a_cluster_that_fences_the_others_and_grows():
    with Cluster(nodes=3, gateways=1, groups=4) as c:
        c.wait_voters(3)
        c.query(SCHEMA)
        # The report counts no prepared rows.
        wait_for(lambda: not c.query("select * from skaidb.transactions"), 30,
                 "the inserts are settled")
        content = c.query(CONTENT)
        drawn = c.query("select nextval('parent_id_seq')")[0][0]
        migration = c.connect()
        migration.cursor().execute("begin; alter table parent add extra int unique")
        settle(c, 3)
        steps = Procedure(c, 2)
        says(steps.prepare(), "Lost nodes: skai1, skai3",
             "postgres.public.parent: about 200 rows survive.\n    Writes after")
        says(steps.confirm(), "need your attention: 0.")
        equal(c.query(CONTENT), content)
        check(c.query("insert into parent default values returning id")[0][0] > drawn)
        equal(c.refusal("insert into parent (name) values ('n9')").pgcode, "23505")
        equal(c.refusal("create view doubled as select 1").pgcode, "42P07")
        fails(c.nodes[0], "replaced by a recovery",
              dir=steps.first.option("dir") + ".old")
        lost = c.nodes[::2]
        for node in lost:
            node.start()
        for node in lost:
            node.wait_end(60)
            says(open(node.log).read(), "replaced by a recovery")
        says(lost[0].run(seconds=120)[1], "join the recovered cluster")
        for node in lost:
            steps.join(node)
        c.query("delete from parent where name is null")
        wait_for(lambda: [m[2] >= 4 for m in c.members().values()] == [True] * 3, 60,
                 "every node has replicas")
        settle(c, 3)
        steps.first.kill()
        equal(c.query("select sum(deg) from heat"), [content[0][-1:]])


@claim
def two_of_five_report_lost_shards_and_their_orphans_can_be_mended():
    with Cluster(nodes=5, gateways=1) as c:
        c.wait_voters(5)
        for table, node in (("gone", 1), ("near", 4), ("far", 5)):
            c.query("create table %s (id serial primary key, p int references gone,"
                    " body text) with (nodes = ['skai%d'])" % (table, node))
            c.query("insert into %s (p, body) values (1, %s)" % (table, LARGE))
        c.query("create table safe () with (nodes = ['skai1', 'skai4', 'skai5'])")
        c.query("create table thin (id int primary key, u int unique, g int)"
                " with (replication = 1)")
        c.query("create global index on thin (g)")
        c.query("insert into thin select g, -g, g % 7 from generate_series(1, 500) g")
        c.query("create table moved with (nodes = ['skai4', 'skai3']) as select 1 n")
        c.query("alter table moved set (nodes = ['skai2'])")
        settle(c, 5)
        for i in range(5):
            c.query("update far set p = 1; insert into moved values (%d)" % i)
        settle(c, 5)
        steps = Procedure(c, 4, 5)
        report = steps.prepare()
        doubts = re.findall(r"(?m)^  \d{4}-.*", report)
        check(len(doubts) >= 5 and doubts == sorted(doubts), report)
        says(doubts[-1], "public.far", "may have written", "public.moved")
        says(report, "the table survives. Former replicas supply those rows",
             '"nodes" option (skai1, skai4, skai5), and gets replication = 3')
        check("option (skai1)" not in report, "the new node is skai1", report)
        says(report, "% of the table survives. Those rows are LOST"
             if c.sharding == "hash" else "shards of the table survives. About 0 of "
             "those rows remain and may be outdated; any others are LOST",
             "gone: about 0 rows survive.\n    No complete replica of the table",
             "safe: about 0 rows survive.\n    Nothing is lost.")
        report = steps.confirm()
        says(report, "rows without a parent: 1\n      (p)=(1)", "thin_u_key: repaired")
        equal(c.query("select count(*) from near join far using (body)"), [(1,)])
        left = c.query("select id from thin where id % 7 = 3 order by 1")
        check(0 < len(left) < 72, left)
        equal(c.query("select id from thin where g = 3 order by 1"), left)
        equal(c.refusal("insert into thin values (0, -%d)" % left[0]).pgcode, "23505")
        c.query("insert into thin select g, -g from generate_series(1, 500) g"
                " on conflict (id) do nothing")
        invalid = "select count(*) from pg_constraint where not convalidated"
        equal(c.query(invalid), [(2,)])
        remedies = re.findall("then run: (.*)", report)
        equal([c.refusal(sql).pgcode for sql in remedies], ["23503"] * 2)
        c.query("insert into gone values (1)")
        for sql in remedies:
            c.query(sql)
        equal(c.query(invalid), [(0,)])


@claim
def a_foreign_key_with_a_period_is_left_to_validate():
    with Cluster(nodes=2, gateways=1, groups=8) as c:
        c.wait_voters(2)
        c.query("alter database postgres set skaidb.postgres_version = 18")
        c.query("create extension btree_gist")
        c.query("create table price (id int, valid int4range,"
                " primary key (id, valid without overlaps)) with (nodes = ['skai1'])")
        c.query("create table sale (id int, during int4range, foreign key"
                " (id, period during) references price) with (nodes = ['skai2'])")
        c.query("insert into price values (1, '[0,9)')")
        c.query("insert into sale values (1, '[3,5)')")
        settle(c, 2)
        steps = Procedure(c, 2)
        steps.prepare()
        report = steps.confirm()
        says(report, "sale_id_during_fkey", "cannot be checked offline")
        remedy, = re.findall("then run: (.*)", report)
        equal(c.refusal(remedy).pgcode, "23503")
        c.query("insert into price values (1, '[0,9)')")
        c.query(remedy)


@claim
def survivors_of_different_times_have_duplicates_that_can_be_mended():
    with Cluster(nodes=2, gateways=1, groups=8) as c:
        c.wait_voters(2)
        c.query("create table t (id int primary key, u int unique)"
                " with (replication = 1)")
        c.query("insert into t select g, g from generate_series(1, 40) g")
        c.query("create table wide () with (replication = 3)")
        settle(c, 2)
        equal(c.query("select distinct survives, intended, limited_by"
                      " from skaidb.survival"), [("nothing", "nothing", None)])
        node, folder = c.nodes[1], c.nodes[1].option("dir")
        node.terminate()
        shutil.copytree(folder, folder + ".then")
        node.start()
        c.wait_works()
        c.query("delete from t")
        # On either layout, some values return in a row of the other node.
        c.query("insert into t select 100 * g, g from generate_series(1, 40) g")
        # The old directory lacks the decision, so no part may stay prepared.
        wait_for(lambda: not c.query("select * from skaidb.transactions"), 30,
                 "the insert is settled")
        node.kill()
        shutil.rmtree(folder)
        os.rename(folder + ".then", folder)
        steps = Procedure(c, 1, 2)
        steps.prepare()
        report = steps.confirm()
        remedy, = re.findall("then run: (.*)", report)
        equal(c.refusal(remedy).pgcode, "23505")
        twice = re.findall(r"\(u\)=\((\d+)\)", report)
        equal(c.query("delete from t where id in (%s)" % ",".join(twice)), len(twice))
        c.query(remedy)
        for u in twice:
            equal(c.refusal("insert into t values (0, %s)" % u).pgcode, "23505")


@claim
def rows_that_are_older_than_their_constraints_are_reported():
    with Cluster(nodes=3, gateways=1, groups=1) as c:
        c.wait_voters(3)
        alias, = c.query("select array_agg(alias order by address)"
                         " from skaidb.cluster")[0]
        c.query("create table t (id int primary key, v int) with (nodes = %s)",
                (",".join(alias[1:]),))
        c.query("insert into t values (1, 1), (2, null), (3, -1)")
        c.query("create domain d int; create table u (k int primary key, v d)"
                " with (nodes = %s)", (",".join(alias[1:]),))
        c.query("insert into u table t")
        c.query("create table heat (site text, ts timestamptz, deg float8)"
                " with (series_key = 'site', nodes = %s)", (",".join(alias[1:]),))
        samples = ("insert into heat select 'a', to_timestamp(g), %s"
                   " from generate_series(1, 3000) g")
        c.query(samples % "nullif(g % 1000, 0)")
        c.query("insert into heat values ('a', to_timestamp(1000), 1),"
                " ('a', to_timestamp(1), null)")
        node, folder = c.nodes[1], c.nodes[1].option("dir")
        node.terminate()
        shutil.copytree(folder, folder + ".then")
        node.start()
        c.wait_works()
        wait_for(lambda: not sqlstate(c, "update t set v = 1"), 30, "t is back")
        wait_for(lambda: not sqlstate(
            c, "alter table t alter v set not null, add check (v > 0)"), 30, "the DDL")
        c.query("update u set v = 1")
        c.query(samples % "g")
        c.query("alter table heat alter deg set not null")
        c.query("alter domain d set not null")
        c.query("alter domain d add check (value > 0)")
        node.kill()
        shutil.rmtree(folder)
        os.rename(folder + ".then", folder)
        steps = Procedure(c, 1, 2)
        steps.prepare()
        report = steps.confirm()
        says(report, "violate NOT NULL: 1", "(id)=(2)", "(k)=(2)",
             "heat: rows that violate NOT NULL: 3", "(site, ts)=(a, 1970-01-01 00:50")
        remedies = re.findall("then run: (.*)", report)
        equal([c.refusal(sql).pgcode for sql in remedies], ["23514"] * 2)


@claim
def constraints_whose_drop_may_be_lost_are_checked() -> None:
    with Cluster(nodes=3, gateways=1, groups=1) as c:
        c.wait_voters(3)
        c.query("""
create domain d int not null constraint positive check (value > 0);
create domain above d; create domain unused int check (value > 0);
create type pair as (x int, y above);
create table t (id int primary key, v int constraint small check (v < 9), a above,
                p pair[]);
create table empty (v unused check (v < 9))""")
        c.query("""insert into t values (1, 1, 1, '{"(,1)", null}')""")
        # A new field gets a NULL past the domain, as a lost DROP would.
        c.query("create type late as (x int);"
                "create table u (k int primary key, l late[]);"
                "insert into u values (1, '{(1)}'), (2, '{null}'), (3, null)")
        c.query("alter type late add attribute y above")
        settle(c, 3)
        steps = Procedure(c, 1)
        steps.prepare()
        report = steps.confirm()
        says(report, ".u: rows that violate NOT NULL: 1", "(k)=(1)", "attention: 3.")
        invalid = "select conname from pg_constraint where not convalidated order by 1"
        equal(c.query(invalid), [("positive",), ("small",)])
        remedies = re.findall("then run: (.*)", report)
        for sql in remedies:
            c.query(sql)
        equal(c.query(invalid), [])


@claim
def a_killed_recovery_is_repeated_and_keeps_all_that_the_survivor_acknowledged():
    with Cluster(nodes=3, gateways=1, groups=4) as c:
        c.wait_voters(3)
        load = Workload(c, writers=3, watchers=0)
        c.nodes[0].kill()  # every quorum now includes the survivor
        fails(c.nodes[0], "does not offer its data", dir=c.dir + "/new",
              recover=c.nodes[1].option("listen"))
        load.wait_more(200)
        for p in c.nodes[1:] + c.gateways:
            p.kill()
        load.end()
        steps = Procedure(c, 3)
        steps.prepare()
        folder = steps.first.option("dir")
        fails(steps.command, "not that of this report", confirm="yes")
        fails(steps.command, "not a data directory", recover=folder + ".typo")
        fails(steps.command, "already has data", dir=folder + ".old")
        fails(steps.command, "with --offer", recover=c.nodes[0].option("listen"))
        steps.command.start("--confirm", steps.code)
        while steps.command.alive() and not os.path.exists(folder + "/rows.wt"):
            os.sched_yield()
        steps.command.kill()
        fails(steps.first, "has not finished")
        steps.confirm()
        load.verify()


@claim
def a_witness_supplies_lost_shards_and_an_old_gateway_is_refused():
    with Cluster(nodes=2, gateways=2, groups=2) as c:
        c.wait_voters(2)
        witness = c.new_node(3, "--witness", "--join=" + c.nodes[0].option("listen"))
        c.nodes.append(witness)
        witness.start()
        for table, options in (("mirrored", "nodes = ['skai1']"),
                               ("private", "replication = 2, witness = false")):
            c.query("create table %s (id int primary key) with (%s)" % (table, options))
            c.query("insert into %s select generate_series(1, 100)" % table)
        wait_for(lambda: 3 in c.members(), 60, "the witness joins")
        settle(c, 3)
        session = c.connect(1, options="-c statement_timeout=5s").cursor()
        c.gateways.pop()  # it keeps running
        steps = Procedure(c, 2, 3)
        steps.prepare()
        steps.confirm()
        with contextlib.suppress(psycopg2.OperationalError):
            session.execute("delete from private")
            check(False, "the old gateway has written")
        equal(c.query("select count(*) from mirrored natural join private"), [(100,)])


@claim
def a_damaged_survivor_is_named_and_kept_and_the_other_one_suffices():
    for numbers in (1, 2), (2, 1):  # node 1 is read directly, or offers its data
        with Cluster(nodes=3, gateways=1, groups=2) as c:
            c.wait_voters(3)
            c.query("create table t as select g, sha512(g::text::bytea)"
                    " from generate_series(1, 10000) g")
            rows = c.query("select sum(hashtext(t::text)) from t")
            settle(c, 3)
            damaged, intact = c.nodes[:2]
            damaged.terminate()
            with open(damaged.option("dir") + "/rows.wt", "r+b") as f:
                f.seek(os.path.getsize(f.name) // 2)
                f.write(b"?" * 8192)
            steps = Procedure(c, *numbers)
            steps.prepare()
            status, said = steps.command.run("--confirm", steps.code, seconds=120)
            check(status > 0, status, said)
            if steps.first is intact:
                says(said, damaged.option("listen"), "see its log")
                damaged.wait_end()
                said = open(damaged.log).read()
            says(said, damaged.option("dir"), "rows.wt", "wrong checksum",
                 "repeat --recover without it")
            equal(glob.glob(c.dir + "/*/DAMAGED") + glob.glob(c.dir + "/*/damaged"), [])
            fails(steps.first, "has not finished")
            if steps.first is intact:
                folder = damaged.option("dir")
                os.rename(folder + "/MEMBER", folder + "/DAMAGED")
                fails(steps.command, "has damaged files", recover=folder)
                shutil.rmtree(intact.option("dir"))
                os.rename(intact.option("dir") + ".old", intact.option("dir"))
            steps = Procedure(c, 2)
            check("earlier recovery" not in steps.prepare(), "it was fenced")
            steps.confirm()
            equal(c.query("select sum(hashtext(t::text)) from t"), rows)


main()
