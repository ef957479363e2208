#!/usr/bin/python3
"""Text and rules that are costly for ICU delay only their own statement."""
import os
import time
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import check, claim, equal, wait_for

# Each of these marks can begin a contraction, so ICU searches all the others.
MARKS = r"repeat(U&'\0F71', %d)"
ROWS = "insert into note select g, g || %s from generate_series(1, %%d) g"
DEFINE = "create collation %s (provider = icu, locale = 'und', rules = '%s')"
TABLES = """create extension amcheck; create table other (n int);
    create table note (id int primary key, title text collate "en-x-icu")"""


def rules(strings):
    """ICU adds all equivalent spellings of each string."""
    all_ = [a + b + c for a in "ÅÄÖéüâ" for b in "ÅΆΈéô" for c in "ÅΆΈΉόύώí"]
    return "&a<" + "<".join(all_[:strings])


def beside_writes(cluster, sql):
    """No other write may wait for a large part of the statement's time."""
    def timed(text):
        begun = time.monotonic()
        return cluster.refusal(text), time.monotonic() - begun

    waits = []
    with ThreadPoolExecutor(1) as pool:
        costly = pool.submit(timed, sql)

        def step():
            done = costly.done()
            error, seconds = timed("insert into other values (1)")
            equal(error, None)
            waits.append(seconds)
            return done

        wait_for(step, 240, "the costly statement ends", pause=0.1)
    error, seconds = costly.result()
    check(max(waits) < max(seconds / 4, 0.7),
          sql[:60], "took", seconds, "s, a write", max(waits))
    return error and error.pgcode


def one_thread(nodes):
    cluster = Cluster(nodes, 1, groups=1)
    cluster.gateways[0].terminate()
    cluster.gateways[0].start("--threads=1")
    cluster.wait_works()
    cluster.query(TABLES)
    return cluster


@claim
def precomputed_sort_keys_are_right():
    with Cluster(0, 1, groups=1) as cluster:
        cluster.query(TABLES + """; create index plain on note (title);
            create index computed on note (lower(title));
            create collation alike
                (provider = icu, locale = 'und', deterministic = false);
            create index equal on note (title collate alike)""")
        for sql in (ROWS % (MARKS % 40) % 20,
                    "update note set title = title || 'x' where id < 9",
                    "update note set title = 'y' where id = 1",
                    "delete from note where id > 15",
                    "alter table note add wide text",
                    "update note set wide = repeat('w', 9000), "
                    "title = 'z' || title where id = 2"):
            cluster.query(sql)
            for index in "plain", "computed", "equal":
                cluster.query("select bt_index_check(%s::regclass, true)", (index,))
        # The longer run of marks is collated in the sandbox.
        equal(cluster.query("""select n from unnest(array[2049, 2048, 2050]) n
            order by repeat(U&'\\0F71', n) collate "en-x-icu" """),
              [(2048,), (2049,), (2050,)])


@claim
def costly_text_delays_no_other_write():
    with one_thread(1) as cluster:
        cluster.query("create index on note (title)")
        for sql in (ROWS % (MARKS % 1000) % 40, "create index on note (title desc)",
                    "update note set title = 'x' || title where id <= 20",
                    "delete from note"):
            equal(beside_writes(cluster, sql), None)
        equal(beside_writes(cluster, """set statement_timeout = '3s';
            select %s collate "en-x-icu" < 'a'""" % (MARKS % 1000000)), "57014")


@claim
def a_timeout_ends_a_list_of_costly_keys():
    """Each statement has a hundred keys to make."""
    marks = MARKS % 2000
    values = "select %s || g from generate_series(1, 100) g" % marks
    with one_thread(1) as cluster:
        cluster.query("""create index on note (title);
            create index on note (title desc);
            insert into note select g, g from generate_series(1, 5000) g;
            analyze note""")
        begun = time.monotonic()
        cluster.query("select from note where title = " + marks)
        one_key = time.monotonic() - begun
        for sql in ("select from note where title in (%s)" % values,
                    "select from note where title = any(array(%s))" % values,
                    "select from note where title in (%s)" %
                    ", ".join("%s || %d" % (marks, i) for i in range(100)),
                    """select (select id from note where title = v collate "en-x-icu")
                        from (%s) s (v)""" % values):
            begun = time.monotonic()
            error = cluster.refusal("set statement_timeout = '100ms';" + sql)
            seconds = time.monotonic() - begun
            equal(error and error.pgcode, "57014")
            check(seconds < 1 + 25 * one_key, sql[:60], "took", seconds, "s")


@claim
def a_node_orders_costly_text():
    """It computes these keys in the sandbox, or leaves them to the gateway."""
    with one_thread(1) as cluster:
        cluster.query("""insert into note select n, repeat(U&'\\0F71', n)
            from unnest(array[514, 513, 1500, 512]) n""")
        equal(cluster.query("select id from note order by title limit 3"),
              [(512,), (513,), (514,)])
        equal(cluster.query("select id from note where title > " + MARKS % 514),
              [(1500,)])


def restart(cluster):
    """New processes have compiled no rules."""
    for process in cluster.gateways + cluster.nodes:
        process.terminate()
    cluster.nodes[0].start()
    cluster.gateways[0].start("--threads=1")
    cluster.wait_works()


@claim
def a_restarted_node_remembers_costly_text():
    with one_thread(1) as cluster:
        cluster.query("create index on note (title)")
        cluster.query(ROWS % (MARKS % 2000) % 20)
        restart(cluster)
        equal(beside_writes(cluster, "delete from note"), None)


@claim
def an_index_build_over_costly_text_delays_no_other_write():
    with one_thread(1) as cluster:
        cluster.query("""create collation alike
                (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
            insert into note select g, g from generate_series(1, 2000) g;
            update note set title = %s where id = 100""" % (MARKS % 8000))
        equal(beside_writes(cluster, "create index on note (title collate alike)"),
              "54000")
        # The first slice, and then a sorted round, meets text that has a key.
        cluster.query("""update note set title = id || %s where id in (100, 1000);
            update note set title = 'x' || (
                select string_agg(chr(1 + (random() * 7)::int), '')
                from generate_series(1, 200000)) where id = 1500;
            create index equal on note (title collate alike)""" % (MARKS % 600))
        cluster.query("select bt_index_check('equal', true)")
        equal(cluster.query("select id from note where title collate alike = 'X'"),
              [(1500,)])


def computes_in_sandbox(cluster):
    return "R" in cluster.gateways[0].children().values()


@claim
def rules_have_no_time_limit():
    with one_thread(1) as cluster:
        equal(beside_writes(cluster, "set statement_timeout = '300ms';" +
                            DEFINE % ("odd", rules(240))), "57014")
        wait_for(lambda: not computes_in_sandbox(cluster), 30, "the cancel stops ICU")
        equal(beside_writes(cluster, DEFINE % ("odd", rules(150))), None)
        equal(cluster.refusal(DEFINE % ("bad", rules(3) + "<")).pgcode, "22023")


@claim
def the_first_use_of_rules_delays_no_other_write():
    with one_thread(1) as cluster:
        cluster.query(DEFINE % ("odd", rules(70) + "&a < z"))
        cluster.query("""
            create table ruled (id int primary key, title text collate odd);
            insert into ruled values (1, 'b'), (2, 'z')""")
        equal(beside_writes(cluster, "create index plain on ruled (title)"), None)
        restart(cluster)
        equal(beside_writes(cluster, "set statement_timeout = '200ms';"
                            "insert into ruled values (3, 'x')"), "57014")
        restart(cluster)
        equal(beside_writes(cluster, "update ruled set title = 'c' where id = 1"), None)
        restart(cluster)
        for sql in ("select from ruled where title like 'z%'",
                    "create index computed on ruled (lower(title))",
                    "insert into ruled values (3, 'a')"):
            equal(beside_writes(cluster, sql), None)
        equal(cluster.query("select id from ruled order by title"), [(3,), (2,), (1,)])


def processor_seconds(process):
    with open("/proc/%d/stat" % process.pid) as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def work_of(processes, action):
    before = [processor_seconds(p) for p in processes]
    action()
    return [processor_seconds(p) - b for p, b in zip(processes, before)]


@claim
def servers_compile_rules_before_their_first_use():
    def use(table):
        cluster.query("""create table {0} (title text collate odd unique);
            create index on {0} (title desc);
            insert into {0} values ('a'), ('b')""".format(table))

    with Cluster(3, 1, groups=1) as cluster:
        nodes = cluster.nodes
        compiling = min(work_of(
            nodes, lambda: cluster.query(DEFINE % ("odd", rules(70)))))
        used = work_of(nodes, lambda: use("first"))
        check(max(used) < compiling / 2, "definition", compiling, "s, use", used)
        # No statement uses the rules after this start.
        for server in nodes[2], cluster.gateways[0]:
            server.terminate()
            server.start()
            wait_for(lambda: processor_seconds(server) > compiling / 2 and
                     work_of([server], lambda: time.sleep(2)) < [0.1],
                     120, server.name + " compiles them")
        cluster.wait_works()
        used = work_of([nodes[2], cluster.gateways[0]], lambda: use("second"))
        check(max(used) < compiling / 2, "definition", compiling, "s, use", used)


@claim
def a_session_can_end_while_its_keys_are_computed():
    """The work runs in another thread, in the sandbox, and in a detached thread."""
    def sessions(column):
        return cluster.query("""select %s from pg_stat_activity
            where application_name = 'costly'""" % column)

    with one_thread(1) as cluster, ThreadPoolExecutor(1) as pool:
        cluster.query("create index on note (title);" + DEFINE % ("odd", rules(70)))
        for sql in (ROWS % (MARKS % 2000) % 100000,
                    """select %s collate "en-x-icu" < 'a'""" % (MARKS % 1000000),
                    "select 'a' < 'b' collate odd, pg_sleep(600)"):
            ended = pool.submit(cluster.refusal, "set application_name = costly;" + sql)
            wait_for(lambda: sessions("pg_terminate_backend(pid)"), 60, "it runs")
            check(ended.result(120), sql[:60], "has succeeded")
            wait_for(lambda: not sessions("pid"), 60, "the session ends")
        wait_for(lambda: not computes_in_sandbox(cluster), 30, "ICU stops")
        equal(cluster.query("select count(*), 'a' < 'b' collate odd from note"),
              [(0, True)])


main()
