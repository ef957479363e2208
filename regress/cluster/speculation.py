#!/usr/bin/python3
"""Counts the requests of loops, functions and triggers on several nodes, and
checks that batching them changes neither waits nor locks."""
import http.client
from typing import Any

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from sessions import Later

import psycopg2

cluster: Any = None
http_port = 0

SETUP = """
create table item (id int primary key, n int, tag text);
create index on item (tag);
create table line (id int primary key, item int references item);
create table audit (id serial primary key, item int);
insert into item select g, 0, 'tag ' || g from generate_series(1, 1000) g;
create function sell(base int) returns void language plpgsql as $$
declare x int; begin %s end $$;
create function tagged(k int) returns bigint stable language plpgsql as $$
begin return (select count(*) from item where tag = 'tag ' || k); end $$;
""" % "".join("""
    select n into strict x from item where id = 500 + {0};
    update item set n = n + x + 1 where id = {0};
    insert into line values (base + {0}, {0});""".format(k)
              for k in range(1, 11))
BUMP = "update item set n = n + 1 where id = i"


def before() -> None:
    global cluster, http_port
    if cluster is None:
        http_port = free_ports()
        cluster = Cluster(nodes=3, gateways=1, groups=4,
                          options=("--http-port", str(http_port)))
        cluster.wait_works()
        cluster.query(SETUP)


def loop(first: int, last: int, body: str) -> str:
    return f"do $$ begin for i in {first}..{last} loop {body}; end loop; end $$"


def requests() -> int:
    c = http.client.HTTPConnection("127.0.0.1", http_port, timeout=10)
    c.request("GET", "/metrics")
    lines = c.getresponse().read().decode().splitlines()
    c.close()
    return sum(int(float(x.split()[1])) for x in lines
               if x.startswith("skaidb_gateway_requests_total "))


def costs_at_most(round_trips: int, sql: str, setup: str = "select") -> None:
    """A round trip is at most one request to each node. Background work can
    only add requests, so the least of several runs counts."""
    c = cluster.connect()
    cur = c.cursor()
    seen: list[int] = []
    while len(seen) < 8 and not (seen and min(seen) <= 3 * round_trips):
        cur.execute("begin; " + setup)
        was = requests()
        cur.execute(sql)
        seen.append(requests() - was)
        cur.execute("rollback")
    c.close()
    check(min(seen) <= 3 * round_trips, seen, "requests for", sql)


def is_locked(key: int, mode: str = "update") -> bool:
    try:
        cluster.query(f"select from item where id = {key} for {mode} nowait")
    except psycopg2.errors.LockNotAvailable:
        return True
    return False


def wait_for_waiter() -> None:
    wait_for(lambda: cluster.query("select from pg_locks where not granted"),
             30, "a session waits for a lock")


@claim
def a_run_of_statements_takes_few_round_trips() -> None:
    costs_at_most(4, "select sell(0)")
    costs_at_most(4, "select sell(0)",
                  "set transaction isolation level serializable; select")


def fewest_reads(extra: str = "", earlier: str = "select", rival: str = "") -> int:
    """Of the calls of a function that locks one row and reads five. The first
    calls teach the gateway and the leader what the next ones need."""
    cluster.query("""
        create or replace function priced() returns void language plpgsql as $$
        declare x int; t timestamptz; begin
            update item set n = n + 1 where id = 900; %s %s
        end $$""" % (extra, "select n into x from item where id = 901;" * 5))
    c = cluster.connect()
    cur = c.cursor()
    cur.execute("set skaidb.trace = on")
    seen = []
    for _ in range(20):
        if rival:
            cluster.query(rival)
        cur.execute("begin; " + earlier)
        c.notices.clear()
        cur.execute("select priced()")
        seen.append(sum("trace: read" in n for n in c.notices))
        cur.execute("commit")
    c.close()
    return min(seen[5:])


@claim
def a_run_reads_its_unlocked_rows_once() -> None:
    """It reads them again if it has seen a later time or sequence value, or if
    an INSERT may have passed a row that it had only locked."""
    equal(fewest_reads(), 1)
    equal(fewest_reads("t := clock_timestamp();"), 2)
    equal(fewest_reads("update item set n = n + 1 where id = 902;",
                       "select from item where id = 902 for update"), 2)
    draw = "nextval('audit_id_seq')"
    check(fewest_reads(f"x := {draw};", rival=f"select {draw}") >= 2,
          "the rows were read only before the draw")


@claim
def loops_take_few_round_trips() -> None:
    costs_at_most(10, loop(1, 500, "insert into line values (i, i)"))
    costs_at_most(12, loop(1, 500, BUMP))
    costs_at_most(24, loop(
        1, 500, "if not exists (select from item where tag = 'new ' || i) "
        "then insert into item values (-i, 0, 'new ' || i); end if"))


@claim
def recursions_read_ahead() -> None:
    cluster.query("""
        create table hop (id int primary key, up int, kind text);
        insert into hop select g, g * 1237 % 10007, md5((g % 200)::text)
            from generate_series(1, 10006) g;
        create index on hop (kind)""")
    cluster.query("analyze hop")
    steps = ("with recursive r (x) as (select {} union all select ({}) from r) "
             "select from r limit 150")
    costs_at_most(10, steps.format(1, "select up from hop where id = x"))
    costs_at_most(10, steps.format(1, "select id + 2 from hop where id = x"))
    costs_at_most(16, steps.format(
        "''::text", "select min(kind) from hop where kind > x"))


@claim
def unpredictable_reads_get_a_window_of_the_whole_table() -> None:
    cluster.query("""
        create table jump (id int primary key, n int);
        insert into jump select g, g * 7 from generate_series(0, 1008) g""")
    cluster.query("analyze jump")
    walk = ("with recursive r (i, x) as (select 0, 1 union all select i + 1, "
            "({} * 31 + i) % 1009 from r where i < 600) select sum(i * x) from r")
    stored = walk.format("(select n from jump where id = x)")
    equal(cluster.query(stored), cluster.query(walk.format("x * 7")))
    costs_at_most(60, stored)
    cluster.query("update jump set n = id * 5")
    equal(cluster.query(stored), cluster.query(walk.format("x * 5")))


@claim
def row_functions_and_triggers_take_few_round_trips() -> None:
    costs_at_most(12, "select sum(tagged(id)) from item where id <= 500")
    cluster.query("""
        create function keep() returns trigger language plpgsql as $$
            begin insert into audit (item) values (new.item); return null;
        end $$;
        create trigger keep after insert on line
            for each row execute function keep()""")
    costs_at_most(
        14, "insert into line select g, g from generate_series(1, 500) g")
    cluster.query("drop trigger keep on line")


@claim
def a_loop_goes_on_in_batches_after_lock_escalation() -> None:
    fill = "insert into audit select generate_series(-40000, -1001)"
    costs_at_most(10, loop(-500, -1, "insert into audit values (i)"), fill)
    c = cluster.connect()
    c.cursor().execute("begin; %s; %s" % (fill, loop(1, 100, BUMP)))
    check(is_locked(70), "an escalated lock is missing")
    equal(is_locked(101), False)
    c.close()


@claim
def a_waiting_loop_holds_only_the_earlier_rows() -> None:
    holder, c = cluster.connect(), cluster.connect()
    holder.cursor().execute("begin; update item set n = 100 where id = 220")
    work = Later(c, loop(201, 240, BUMP))
    wait_for_waiter()
    equal([k for k in range(201, 241) if is_locked(k)], list(range(201, 221)))
    holder.cursor().execute("update item set n = 200 where id = 221; commit")
    equal(work.end(), None)
    equal(cluster.query("select n from item where id between 219 and 222 "
                        "order by id"), [(1,), (101,), (201,), (1,)])
    holder.close()
    c.close()


@claim
def statements_after_a_wait_see_what_was_committed_during_it() -> None:
    holder, c = cluster.connect(), cluster.connect()
    holder.cursor().execute("begin; insert into line values (7003, 3)")
    work = Later(c, "select sell(7000)")
    wait_for_waiter()
    cluster.query("update item set n = 50 where id in (502, 504)")
    holder.cursor().execute("rollback")
    equal(work.end(), None)
    equal(cluster.query("select n from item where id in (2, 4) order by id"),
          [(1,), (51,)])
    holder.close()
    c.close()


@claim
def a_run_goes_on_as_a_batch_after_a_wait_for_its_first_lock() -> None:
    holder, c = cluster.connect(), cluster.connect()
    holder.cursor().execute("begin; update item set n = n where id = 1")
    c.cursor().execute("begin; set local skaidb.trace = on")
    work = Later(c, "select sell(9000)")
    wait_for_waiter()
    equal([k for k in range(2, 11) if is_locked(k)], [])
    holder.cursor().execute("update item set n = 70 where id = 510; commit")
    equal(work.end(), None)
    # Each statement that runs singly has a request of its own.
    locks = [n for n in c.notices if "trace: lock" in n and " row" in n]
    check(1 < len(locks) <= 8, c.notices)
    cur = c.cursor()
    cur.execute("select n > 70, (select count(*) from line where id > 9000) "
                "from item where id = 10")
    equal(cur.fetchall(), [(True, 10)])
    holder.close()
    c.close()


@claim
def a_lock_timeout_names_its_statement() -> None:
    holder, c = cluster.connect(), cluster.connect()
    holder.cursor().execute("begin; select from item where id = 7 for update")
    work = Later(c, "set lock_timeout = 50; select sell(8000)")
    error = work.end()
    equal(error and error.pgcode, "55P03")
    check("where id = 7" in error.diag.context, error.diag.context)
    holder.close()
    c.close()


@claim
def only_the_locks_of_the_right_branches_remain() -> None:
    c = cluster.connect()
    c.cursor().execute("begin; " + loop(301, 340, """
        update item set n = 1 where id = i and i % 2 = 0 and n = 0;
        update item set n = 1 where id = i + 100 and n < 0;
        if not exists (select from item where id = i) then
            delete from item where id = i + 300;
        end if;
        insert into line values (i, i + 400)"""))
    equal([k for k in (320, 321, 420, 620, 720) if is_locked(k)], [320, 720])
    equal([k for k in (320, 720) if is_locked(k, "key share")], [])
    equal([k for k in (320, 720) if is_locked(k, "share")], [320])
    c.close()


@claim
def an_insert_locks_at_several_nodes_at_once() -> None:
    """One kind of lock after the other would take five round trips."""
    cluster.query("create table wide (id int primary key, a int unique, "
                  "b int unique, c int unique, item int references item)")
    costs_at_most(1, "insert into wide select g, g, g, g, g "
                  "from generate_series(1, 8) g")


main(before)
