#!/usr/bin/python3
"""Runs the same SQL with each fast path of a commit turned off. The results
stay the same, and the trace shows that the path was left."""
from lib import Cluster, main
from claims import check, claim, equal

import psycopg2

cluster = None

# Each path's request in the trace, and a statement of SCRIPT that takes it.
PATHS = {
    "at-leader": ("change the row at",
                  "update t set n = n + 1 where k = 1 returning n"),
    "message": ("commit by",
                "insert into t select generate_series(2, 40), 1"),
    "watch": ("watch parent keys at", "delete from parent where k = 3"),
    "batches": ("propose to",
                "insert into t select generate_series(281, 320), 1"),
}
ONE_GROUP = "insert into t values (1, 1)"
TABLES = """
drop table if exists t, parent, child, mail;
create table t (k int primary key, n int check (n > 0));
create table parent (k int primary key);
create table child (k int primary key, p int references parent,
                    q int references parent on delete cascade);
create table mail (k int primary key, address text unique)
"""
# A statement and its rows, row count or SQLSTATE.
SCRIPT = [
    (ONE_GROUP, 1),
    ("insert into t values (1, 2)", "23505"),
    (PATHS["at-leader"][1], [(2,)]),
    ("update t set n = n - 2 where k = 1", "23514"),
    ("update t set n = 1 / (n - 2) where k = 1", "22012"),
    ("update t set n = 1 where k = 99", 0),
    ("insert into t values (1, 5) on conflict (k) "
     "do update set n = t.n + excluded.n returning n", [(7,)]),
    (PATHS["message"][1], 39),
    ("insert into t select generate_series(40, 60), 1", "23505"),
    ("delete from t where k = 40 returning *", [(40, 1)]),
    ("update t set k = k + 50 where k > 30", 9),
    ("begin; update t set n = 10 where k = 2; commit", -1),
    ("begin; update t set n = n + 1 where k < 6; commit", -1),
    ("begin isolation level serializable; "
     "insert into t select 0, count(*) from t; commit", -1),
    ("select count(*), max(k), sum(n) from t", [(40, 89, 98)]),
    ("insert into parent values (1), (2), (3)", 3),
    ("insert into child values (1, 1, null), (2, null, 2)", 2),
    ("insert into child values (3, 4, null)", "23503"),
    ("delete from parent where k = 1", "23503"),
    ("delete from parent where k = 2", 1),
    (PATHS["watch"][1], 1),
    ("select parent.k, child.k from parent, child", [(1, 1)]),
    ("insert into mail values (1, 'a'), (2, 'b')", 2),
    ("update mail set address = 'a' where k = 2", "23505"),
    ("update mail set address = 'c' where k = 1", 1),
    ("insert into mail values (3, 'a')", 1),
    ("select k from mail order by address", [(3,), (2,), (1,)]),
    ("set skaidb.statement_atomicity = off", -1),
    (PATHS["batches"][1], 40),
    ("insert into t values (320, 1)", "23505"),
    ("insert into t select generate_series(319, 322), 1 "
     "on conflict do nothing", 2),
    ("update t set n = 2 where k > 100", 42),
    ("delete from t where k > 300", 22),
    ("select count(*), sum(n) from t where k > 100", [(20, 40)]),
]


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=1, gateways=1)


def session(database):
    c = psycopg2.connect(host="127.0.0.1", port=cluster.port, user="postgres",
                         dbname=database)
    c.autocommit = True
    return c.cursor()


def result(cur, sql):
    try:
        cur.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return cur.fetchall() if cur.description else cur.rowcount


def run_without(*off, options=None):
    gateway = cluster.gateways[0]
    gateway.terminate()
    gateway.start(*(options or ["--fast-path-%s=off" % path for path in off]))
    cluster.wait_works()
    c = cluster.connect()
    cur = c.cursor()
    cur.execute(TABLES)
    cur.execute("set skaidb.trace = on")
    traces = {}
    for sql, expected in SCRIPT:
        c.notices.clear()
        equal(result(cur, sql), expected, "without %s: %s" % (off, sql))
        traces[sql] = "".join(c.notices)
    c.close()
    equal("propose to" in traces[ONE_GROUP], "message" not in off, traces[ONE_GROUP])
    if "message" in off:
        off += ("watch",)  # it ends with such a request
    for path, (request, sql) in PATHS.items():
        # The staged commit also ends with "commit by".
        taken = request in traces[sql] and not (
            path == "message" and "prepare at" in traces[sql])
        check(taken == (path not in off), path, "without", off, traces[sql])


@claim
def a_domain_of_another_database_leaves_the_write_path_alone():
    domain = """create function ok(int) returns bool language plpgsql
                as 'begin return $1 > 0; end';
                create domain checked as int check (ok(value))"""
    cluster.query("create database here")
    cluster.query("create database elsewhere")
    here, elsewhere = session("here"), session("elsewhere")
    here.execute("create domain plain as int;"
                 "create table t (k int primary key, n plain)")
    here.execute("set skaidb.statement_atomicity = off; set skaidb.trace = on")

    def writes_in_batches():
        request, sql = PATHS["batches"]
        here.execute("delete from t")
        here.connection.notices.clear()
        here.execute(sql)
        return request in "".join(here.connection.notices)

    elsewhere.execute(domain)
    check(writes_in_batches(), here.connection.notices)
    here.execute(domain)
    check(not writes_in_batches(), here.connection.notices)


@claim
def all_fast_paths_and_none_give_the_same_results():
    run_without(options=["--fast-path-proposal=off"])  # accepted, without effect
    run_without("validation", *PATHS)
    run_without(*PATHS, options=["--shortcuts=off"])


@claim
def each_fast_path_can_be_turned_off():
    for path in PATHS:
        run_without(path)


main(before)
