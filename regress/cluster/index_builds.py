#!/usr/bin/python3
"""Index builds that are cancelled, dropped, shared or abandoned. A row lock
keeps each unique backfill from finishing until the test releases it."""
from lib import Cluster, main
from claims import check, claim, equal, wait_for
from sessions import Later

import pgwire as w

cluster = None


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=3, gateways=2)
    cluster.wait_works()


def state(index):
    """The index's state, or None if it does not exist."""
    rows = [r for r in cluster.query("show indexes") if r[0] == index]
    return rows[0][6] if rows else None


def held_build(table, values="(1, 1), (2, 2)", ddl_wait="0"):
    """Returns the session that holds the lock, and the waiting statement."""
    cluster.query("create table %s (id int primary key, u int)" % table)
    cluster.query("insert into %s values %s" % (table, values))
    holder = cluster.connect()
    holder.cursor().execute("begin; update %s set u = u" % table)
    builder = cluster.connect(1)
    builder.cursor().execute("set skaidb.ddl_wait = " + ddl_wait)
    build = Later(builder, "create unique index %s_u on %s (u)" % (table, table))
    wait_for(lambda: state(table + "_u") == "building", 30, "the build begins")
    return holder, build


@claim
def a_cancelled_build_leaves_nothing():
    holder, build = held_build("cancelled", ddl_wait="500")
    build.c.cancel()
    equal(build.end().pgcode, "57014")
    holder.close()
    wait_for(lambda: state("cancelled_u") is None, 10, "the index is gone")
    cluster.query("insert into cancelled values (3, 1)", gateway=1)


@claim
def a_cancelled_build_is_gone_at_a_gateway_that_lags():
    holder, build = held_build("lagging")
    reader = w.Conn("127.0.0.1", cluster.port, user="postgres", database="postgres")
    exists = "select to_regclass('lagging_u') is not null"
    equal(w.rows(reader.query(exists)), [[b"t"]])
    other = cluster.connect(1)
    cluster.gateways[0].pause()
    # This answers the paused gateway's poll, so the next change needs a new one.
    other.cursor().execute("begin; create schema uncommitted")
    build.c.cancel()
    equal(build.end().pgcode, "57014")
    reader.send(w.message("Q", w.string(exists)))
    cluster.gateways[0].resume()
    equal(w.rows(reader.until_ready()), [[b"f"]])
    for c in holder, reader, other:
        c.close()


@claim
def a_dropped_index_is_not_built_again():
    holder, build = held_build("dropped")
    cluster.query("drop index dropped_u", options="-c skaidb.ddl_wait=0")
    equal(build.end().pgcode, "42704")
    holder.close()
    equal(state("dropped_u"), None)


@claim
def a_name_is_reported_as_taken_once_its_index_is_enforced():
    holder, build = held_build("shared")
    second = Later(cluster.connect(),
                   "create unique index if not exists shared_u on shared (u)")
    check(second.waits(), "IF NOT EXISTS did not wait for the build")
    holder.close()
    equal((second.end(), build.end()), (None, None))
    equal(state("shared_u"), "public")


@claim
def if_not_exists_does_not_accept_an_index_that_fails():
    holder, build = held_build("twins", "(1, 7), (2, 7)")
    second = Later(cluster.connect(),
                   "create unique index if not exists twins_u on twins (u)")
    check(second.waits(), "IF NOT EXISTS did not wait for the build")
    holder.close()
    equal(second.end().pgcode, "23505")
    check(build.end() is not None, "a build with duplicates succeeded")
    equal(state("twins_u"), None)


@claim
def a_build_outlives_its_gateway():
    holder, build = held_build("orphan")
    cluster.gateways[1].kill()
    build.end()
    holder.close()
    wait_for(lambda: state("orphan_u") == "public", 20, "the build ends")
    cluster.gateways[1].start()


@claim
def a_unique_index_is_built_once_if_each_row_has_a_value():
    def has_folded(node):
        return any(" event=folded " in x and '"once_u"' in x
                   for x in c.log_lines(node.name + ".log"))

    with Cluster(nodes=3, gateways=1, groups=1, sharding="range") as c:
        c.wait_works()
        c.query("create extension amcheck; "
                "create table once (id text primary key, u text, v int)")
        c.query("insert into once select g, md5(g::text), nullif(g, 7) "
                "from generate_series(1, 20000) g")
        c.query("create unique index once_u on once (u)")
        c.query("create unique index once_v on once (v)")
        wait_for(lambda: all(map(has_folded, c.nodes)), 30, "each node folds the index")
        c.query("select bt_index_check('once_u', true), bt_index_check('once_v', true)")
        equal(c.query("set enable_seqscan = off; "
                      "select id from once order by v desc limit 1"), [("7",)])
        # The limit of a key counts the primary key, which an entry row's key lacks.
        c.query("drop index once_u")
        c.query("insert into once values (repeat('k', 200), repeat('u', 8000))")
        equal(c.refusal("create unique index on once (u)").pgcode, "54000")


main(before)
