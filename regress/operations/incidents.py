#!/usr/bin/python3
"""Stages incidents on three nodes, and finds each cause in the web UI within three
clicks of the overview."""
import contextlib
import os
import random
import shutil
import sys
import tempfile
import threading
import urllib.request

from selenium.webdriver.common.keys import Keys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "cluster"))
import lib  # noqa: E402
from browser import Browser  # noqa: E402
from claims import check, claim, equal, wait_for  # noqa: E402
from preload import preload  # noqa: E402
from sick_cluster import FLUSH_MS  # noqa: E402

MOST_CLICKS = 3
MARKUP = "<i>&amp;"
cluster = page = store = None
clicks = []


def click(selector, label):
    clicks.append(label)
    page.click(selector, label)


def follow(topic, *words):
    """Waits until the overview's lead has the words, and follows it."""
    page.sees(".leads [aria-label='%s']" % topic, *words)
    click(".leads a", topic)


@contextlib.contextmanager
def traffic(statement):
    """A client runs statement(generator) again and again."""
    done = threading.Event()

    def run():
        generator = random.Random(1)
        with contextlib.closing(cluster.connect()) as connection:
            while not done.wait(0.02):
                connection.cursor().execute(statement(generator))
    client = threading.Thread(target=run)
    client.start()
    try:
        yield
        check(client.is_alive(), "the client failed")
    finally:
        done.set()
        client.join()


def node_metrics():
    """The lines of all nodes' /metrics."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for node in cluster.nodes:
        with direct.open("http://%s/metrics" % node.option("http-listen")) as r:
            yield from r.read().decode().splitlines()


def before():
    global cluster, page, store
    if not cluster:
        store = tempfile.TemporaryDirectory(prefix="skaidb-archive.")
        os.mkdir(os.path.join(store.name, "mount"))
        os.environ["SKAIDB_ARCHIVE"] = os.path.join(store.name, "mount", "archive")
        os.environ["SKAIDB_METRICS_TABLE_NAMES"] = "on"
        http = lib.free_ports()
        cluster = lib.Cluster(gateways=1, groups=1, sharding="range",
                              options=("--http-port", str(http)))
        cluster.wait_voters(3)
        cluster.query("alter role postgres password 'secret'")
        page = Browser("http://127.0.0.1:%d/" % http)
        page.driver.get(page.origin + "ui/")
        page.type("[name=username]", "postgres")
        page.type("[name=password]", "secret", Keys.ENTER)
        page.sees("h1", "Overview")
    page.driver.get(page.origin + "ui/")
    page.sees("h1", "Overview")
    clicks.clear()


def after():
    check(len(clicks) <= MOST_CLICKS, "too many clicks:", clicks)
    equal(page.errors(), [], "the browser's console")
    equal(page.texts("i"), [], "elements made from names or values")


@claim
def a_hot_shard():
    table = '"stock%s"' % MARKUP
    cluster.query("create table %s (id int primary key, n int); insert into %s "
                  "select i, 0 from generate_series(1, 400) i" % (table, table))
    cluster.query("select skaidb.split(%s::regclass, 4)", (table,))

    def shard():
        """Its bounds and its leader, which may change."""
        return cluster.query(
            "select start_key, end_key, coalesce(alias, '?') from skaidb.shards s "
            "join skaidb.groups g using (placement, slot) "
            "left join skaidb.cluster c on c.id = g.leader "
            "where name like 'stock%' and shard = 2")[0]
    start, end, _ = shard()
    hot = range(int(start) + 5, int(end) - 5)
    with traffic(lambda r: "select n from %s where id in (%d, %d, %d)" % (
            table, r.choice(hot), r.choice(hot), r.randint(1, 400))):
        follow("Busiest shard", "Shard 2 of stock" + MARKUP)
        first = "[aria-label='Busiest %s'] tbody tr:first-child"
        page.sees(first % "shards", "stock" + MARKUP, start, end)
        page.wait(lambda: shard()[2] in page.sees(first % "shards"), "its leader shows")
        page.sees(first % "tables", "stock" + MARKUP)
        for series in ('shard_requests_per_second{%s,shard="2"}',
                       "table_requests_per_second{%s}"):
            name = "skaidb_node_busiest_" + series % (
                'database="postgres",schema="public",name="stock%s"' % MARKUP)
            wait_for(lambda: any(x.startswith(name) for x in node_metrics()),
                     30, "a node exports " + name)


@claim
def a_missing_index():
    cluster.query("create table orders (id int primary key, customer int, note text);"
                  "insert into orders select i, i % 1000, 'x' "
                  "from generate_series(1, 5000) i; analyze orders")
    cluster.query("select pg_stat_statements_reset()")
    update = 'update orders "%s" set note = note where customer = ' % MARKUP
    with traffic(lambda r: update + str(r.randrange(1000))):
        follow("Costliest statement", update + "$1")
        top = "[aria-label='Top statements'] tbody tr:first-child"
        page.sees(top, update + "$1")
        click(top + " button", "Plan")
        page.sees("[aria-label=Plan] .notice", "all 5,000 rows of orders",
                  "customer = $1")
        page.sees("[aria-label=Steps] tr", "Seq Scan on orders", "full scan")
    cluster.query("create index on orders (customer)")
    page.type("textarea", "delete from orders where customer = 7")
    page.click("button", "Explain again")
    page.sees("[aria-label=Steps] tr", "orders_customer_idx")
    equal(page.texts("[aria-label=Plan] .notice"), [], "warnings with the index")
    equal(cluster.query("select count(*) from orders"), [(5000,)])


@claim
def a_lock_chain():
    cluster.query("create table account (id int primary key, n int); "
                  "insert into account values (1, 0), (2, 0)")
    head = cluster.connect(application_name="billing" + MARKUP)
    middle, tail = cluster.connect(), cluster.connect()
    update = "update account set n = n + 1 where id = %d; "
    head.cursor().execute("begin; " + update % 1)
    middle.cursor().execute("begin; " + update % 2)
    waiters = [threading.Thread(target=c.cursor().execute, args=(sql,), daemon=True)
               for c, sql in ((middle, update % 1 + "commit"), (tail, update % 2))]
    for waiter in waiters:
        waiter.start()
    cause = "Session %d blocks 2 sessions" % head.get_backend_pid()
    follow("Lock waits", cause)
    page.sees(".root", cause, "billing" + MARKUP, "idle in transaction", "id = 1")
    equal(len(page.texts(".root")), 1, "heads of chains")
    click(".root button", "Terminate")
    click("dialog button", "Terminate")
    for waiter in waiters:
        waiter.join(30)
    equal(cluster.query("select n from account order by id"), [(1,), (2,)])
    for connection in head, middle, tail:
        connection.close()


@claim
def a_dropped_table():
    cluster.query('create role intern; grant create on schema public to intern')
    cluster.query('set role intern; create table "invoices%s" (id int)' % MARKUP)
    cluster.query('set role intern; drop table "invoices%s"' % MARKUP)
    cluster.query("create table later (id int)")
    time, = cluster.query("select to_json(restore_to) from skaidb.events "
                          "where command = 'DROP TABLE'")[0]
    follow("Last drop", "DROP TABLE", "invoices" + MARKUP)
    page.sees("[aria-label=Events] tbody tr:first-child", "DROP TABLE",
              "invoices" + MARKUP, "as intern", time)


@claim
def a_slow_disk():
    """It is too fast for the node to report itself as sick."""
    node = cluster.nodes[1]
    node.terminate()
    disk = preload(node, "sick_disk", "SKAIDB_DISK_FAULTS", 3)
    node.start()
    wait_for(lambda: cluster.members()[2][1] == "up", 60, "the node returns")
    disk[FLUSH_MS] = 150
    try:
        page.sees(".leads .warn", "skai2 takes")
        follow("Slowest disk", "skai2 takes")
        nodes = "[aria-label='Node resources'] tbody tr"
        page.sees(nodes, "skai2", "ms (slow)", "of 64 MB")
        page.wait(lambda: all(text.endswith(" %") for text in
                              page.texts(nodes + " td:nth-child(3)")),
                  "each node has a figure for its CPU")
        equal([text[-2:] for text in page.texts(nodes + " td:nth-child(4)")],
              ["MB"] * 3, "units of the nodes' memory")
    finally:
        disk[FLUSH_MS] = 0


@claim
def a_failing_archive():
    wait_for(lambda: cluster.query("select from skaidb.backups where "
                                   "state = 'archiving'"), 60, "the archive works")
    mount = os.path.join(store.name, "mount")
    os.rename(mount, mount + ".gone")
    shutil.rmtree(mount + ".gone", ignore_errors=True)
    cluster.query("create table unarchived as select 1 as n")
    page.sees("#health .bad", "The archive cannot be written")
    click("#health a", "Show the error")
    page.sees("[aria-label=Backups] tr", "archive", "retrying", mount)


if __name__ == "__main__":
    try:
        lib.main(before, after)
    finally:
        if page:
            page.close()
