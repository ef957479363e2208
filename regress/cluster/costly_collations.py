#!/usr/bin/python3
"""Text and rules that are costly for ICU delay only their own statement."""
import time
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import check, claim, equal, wait_for

# Each of these marks can begin a contraction, so ICU searches all the others.
MARKS = r"repeat(U&'\0F71', %d)"
ROWS = "insert into note select g, g || %s from generate_series(1, %%d) g"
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
def costly_rules_delay_no_other_write():
    define = "create collation %s (provider = icu, locale = 'und', rules = '%s')"
    with one_thread(1) as cluster:
        equal(beside_writes(cluster, define % ("odd", rules(240))), "0A000")
        older = "set skaidb.compatibility_level = 10; set statement_timeout = '2s';"
        equal(beside_writes(cluster, older + define % ("odd", rules(240))), "57014")
        cluster.query(define % ("early", "&a < z"))
        cluster.query("insert into note values (1, 'b'), (2, 'z')")
        equal(cluster.query("select id from note order by title collate early"),
              [(2,), (1,)])


main()
