#!/usr/bin/python3
"""Runs the SQL examples of README.md and the manual, each page in a new database.
manual_operations.py runs the shell examples. SKAIDB_PAGES="copy views" selects
pages."""
import contextlib
import os
import re

import psycopg2
from lib import Cluster, main
from claims import Failed, check, claim, equal
from manual_lib import BLOCK, Psql, blocks, page_text, pages
from sessions_lib import run_sessions

# Their SQL adds, removes or waits for nodes, or changes the cluster's defaults, so
# other programs run it.
NEED_OWN_CLUSTER = {"membership", "placement", "replacing-a-node",
                    "zones", "recovery", "lost-shards", "tutorial", "upgrades",
                    "postgis-tutorial", "standby"}
# These pages list facts or other pages, and teach no statement or procedure.
WITHOUT_EXAMPLE = {"compatibility", "known-issues", "older-levels"}
WORDS_BEFORE_EXAMPLE = 150
cluster = None


def before():
    global cluster
    if not cluster:
        cluster = Cluster(nodes=3, gateways=2)
        cluster.wait_works()


def sql_of(page):
    return [text for language, text in blocks(page) if language == "sql"]


def session(gateway, database):
    connection = psycopg2.connect(host="127.0.0.1", port=cluster.port + gateway,
                                  user="postgres", dbname=database)
    connection.autocommit = True
    return contextlib.closing(connection)


def run_blocks(page):
    with Psql(cluster.port, page, cluster.dir) as psql:
        for language, block in blocks(page):
            if language == "sql":
                psql.run(block.replace("/var/backups/skaidb", cluster.dir))
            elif language == "sessions":
                with session(0, page) as a, session(1, page) as b:
                    run_sessions(block, a.cursor(), b.cursor())


def run_page(admin, page):
    """Afterwards drops the page's roles, whose names other pages use too."""
    def names():
        return (set(admin.ask("select datname from pg_database;")),
                set(admin.ask("select rolname from pg_roles;")))

    databases, roles = names()
    admin.run('create database "%s";\n' % page)
    try:
        run_blocks(page)
    except Failed as failure:
        raise Failed(f"{page}: {failure}") from failure
    databases_now, roles_now = names()
    if roles_now != roles:
        for name in databases_now - databases:
            admin.run('drop database "%s" with (force);\n' % name)
        for name in roles_now - roles:
            admin.run('drop role "%s";\n' % name)


@claim
def the_sql_examples_run():
    chosen = [page for page in pages() if {"sql", "sessions"} & set(dict(blocks(page)))
              and page not in NEED_OWN_CLUSTER | {"time-travel"}]
    check(len(chosen) > 50, "only these pages have examples:", chosen)
    chosen = os.environ.get("SKAIDB_PAGES", "").split() or chosen
    with Psql(cluster.port, "postgres", cluster.dir) as admin:
        for page in chosen:
            run_page(admin, page)


@claim
def each_page_begins_with_an_example():
    def is_late(text):
        first = BLOCK.search(text)
        return not first or len(text[:first.start()].split()) > WORDS_BEFORE_EXAMPLE

    equal([page for page in pages() if page not in WITHOUT_EXAMPLE | {"README"}
           and is_late(page_text(page))], [], "pages without an early example")


@claim
def the_time_travel_examples_undo_a_mistake():
    """Each time on the page stands for the moment before the mistake."""
    setup, *examples = sql_of("time-travel")
    with Psql(cluster.port, "postgres", cluster.dir) as psql:
        psql.run(setup)
        accounts = "select * from account order by id;"
        intact = psql.ask(accounts)
        clause = "SYSTEM TIME '%s'" % psql.ask("select clock_timestamp();")[0]
        psql.run("update account set cents = 0;\ndelete from account where id = 2;\n")
        for block in examples:
            psql.run(re.sub("SYSTEM TIME '[^']*'", clause, block))
            if "\\gset" in block:
                psql.run("commit;\n")  # The import may then use the same session.
        equal(psql.ask(accounts), intact, "the accounts")


main(before)
