#!/usr/bin/python3
"""Template databases under concurrency, in dumps, and after an upgrade."""
import contextlib
import re
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from lib import RAISE_LEVEL, Cluster, main
from claims import check, claim, equal, wait_for

TEMPLATES = "select datname from pg_database where datistemplate order by 1"


def tool(c, *command, text=None):
    done = subprocess.run(
        [*command, "-h", "127.0.0.1", "-p", str(c.port), "-U", "postgres"],
        input=text, capture_output=True, text=True)
    equal(done.returncode, 0, done.stderr)
    return done.stdout


def psql(c, database, text):
    return tool(c, "psql", "-XAtq", "-vON_ERROR_STOP=1", "-d", database, text=text)


@claim
def parallel_copies_are_consistent_beside_a_writer():
    with Cluster(3, 2, groups=4) as c:
        c.query("create database model")
        for i in range(12):
            psql(c, "model", f"create table t{i} (id serial primary key, n int unique);"
                             f"insert into t{i} (n) values (0)")
        done = threading.Event()

        def write():
            with contextlib.closing(c.connect()) as link:
                while not done.is_set():
                    link.cursor().execute("update model.t0 set n = n + 1; "
                                          "update model.t11 set n = n - 1")

        def copy(i):
            c.query(f"create database c{i} template model", gateway=i % 2)
            return psql(c, f"c{i}", "select t0.n + t11.n from t0, t11")

        with ThreadPoolExecutor(9) as pool:
            writer = pool.submit(write)
            try:
                equal(list(pool.map(copy, range(16))), ["0\n"] * 16)
            finally:
                done.set()
            writer.result()


@claim
def a_dump_of_all_databases_restores_the_templates():
    def dump(c, *options):
        return "".join(x for x in tool(c, "pg_dumpall", *options).splitlines(True)
                       if not re.match(r"\\(un)?restrict|(CREATE|DROP) ROLE", x))

    with Cluster(1, 1, groups=1) as old, Cluster(1, 1, groups=1) as new:
        for name, in new.query("select datname from pg_database where oid >= 16384"):
            new.query(f'drop database "{name}"')
        psql(old, "template1", "create table common as select 7 as n")
        old.query("create database model is_template true")
        psql(new, "postgres", dump(old))
        equal(dump(new), dump(old))
        psql(new, "postgres", tool(old, "pg_dump", "-Cc", "model"))
        new.query("alter database model is_template false")
        psql(new, "postgres", dump(old, "--clean"))
        equal(new.query(TEMPLATES), old.query(TEMPLATES))
        new.query("create database later")
        equal(psql(new, "later", "table common"), "7\n")


@claim
def an_upgrade_leaves_a_database_named_template1_private():
    for nodes in 1, 2:
        with Cluster(nodes, 1, level=8) as c:
            c.query("create database template1")
            psql(c, "template1", "create table secret ()")
            equal(c.refusal("create database x template postgres").pgcode, "55000")
            c.stop()
            c.settings = {}
            c.start()
            wait_for(lambda: c.query(TEMPLATES) if nodes == 1 else
                     not c.refusal(RAISE_LEVEL), 60, "a level")
            equal(c.query(TEMPLATES), [("template0",)])
            c.query("create database x")
            check(c.refusal("table x.secret"), "the table was copied")
            c.query("alter database template1 rename to mine")
            c.query(RAISE_LEVEL)
            equal(c.query(TEMPLATES), [("template0",), ("template1",)])


main()
