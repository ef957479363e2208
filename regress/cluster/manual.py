#!/usr/bin/python3
"""Runs the SQL examples of README.md and the manual, each page in a new database.
manual_operations.py runs the shell examples."""
import re

from lib import Cluster, main
from claims import check, claim, equal
from manual_lib import Psql, blocks, pages

# Their SQL adds, removes or waits for nodes, or changes the cluster's defaults, so
# other programs run it.
NEED_OWN_CLUSTER = {"membership", "placement", "replacing-a-node",
                    "zones", "recovery", "lost-shards", "tutorial", "upgrades",
                    "postgis-tutorial"}
cluster = None


def before():
    global cluster
    if not cluster:
        cluster = Cluster(nodes=3, gateways=1)
        cluster.wait_works()


def sql_of(page):
    return [text for language, text in blocks(page) if language == "sql"]


def run_page(admin, page):
    """Afterwards drops the page's roles, whose names other pages use too."""
    def names():
        return (set(admin.ask("select datname from pg_database;")),
                set(admin.ask("select rolname from pg_roles;")))

    databases, roles = names()
    admin.run('create database "%s";\n' % page)
    with Psql(cluster.port, page, cluster.dir) as psql:
        for block in sql_of(page):
            psql.run(block.replace("/var/backups/skaidb", cluster.dir))
    databases_now, roles_now = names()
    if roles_now != roles:
        for name in databases_now - databases:
            admin.run('drop database "%s" with (force);\n' % name)
        for name in roles_now - roles:
            admin.run('drop role "%s";\n' % name)


@claim
def the_sql_examples_run():
    chosen = [page for page in pages() if sql_of(page)
              and page not in NEED_OWN_CLUSTER | {"time-travel"}]
    check(len(chosen) > 50, "only these pages have examples:", chosen)
    with Psql(cluster.port, "postgres", cluster.dir) as admin:
        for page in chosen:
            run_page(admin, page)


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
