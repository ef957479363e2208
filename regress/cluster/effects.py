#!/usr/bin/python3
"""What one gateway has acknowledged takes effect at the other: definitions at once,
and notifications in commit order."""
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, main
from claims import claim, equal, wait_for

import pgwire as w


def connect(gateway: int) -> w.Conn:
    return w.Conn("127.0.0.1", cluster.port + gateway, user="postgres",
                  database="postgres")


def run(c: w.Conn, sql: str) -> list[int]:
    got = c.query(sql)
    equal(w.error(got), {}, sql)
    return [int(row[0]) for row in w.rows(got)]


def send(c: w.Conn, sql: str) -> None:
    c.send(w.message("Q", w.string(sql)))


def payload(c: w.Conn) -> int:
    kind, body = c.read()
    equal(kind, "A", body)
    return int(body[4:].split(b"\0")[1])


@claim
def an_acknowledged_definition_is_used_by_every_worker() -> None:
    here, others = connect(0), [connect(g) for g in (1, 1, 0)]
    for n in range(10):
        run(here, "create or replace function f() returns int return %d" % n)
        equal([run(c, "select f()") for c in others], [[n]] * 3)
        run(here, "begin; create or replace view v as select %d; commit" % n)
        equal([run(c, "table v") for c in others], [[n]] * 3)


@claim
def a_gateway_that_stood_still_does_not_use_the_old_definition() -> None:
    here, there = connect(0), connect(1)
    run(here, "create function g() returns int return 0")
    equal(run(there, "prepare p as select g(); execute p"), [0])
    cluster.gateways[1].pause()
    try:
        run(here, "create or replace function g() returns int return 1")
        run(here, "create or replace function g() returns int return 2")
        send(there, "execute p")
    finally:
        cluster.gateways[1].resume()
    equal([int(row[0]) for row in w.rows(there.until_ready())], [2])


@claim
def notifications_arrive_in_commit_order() -> None:
    listener = connect(0)
    run(listener, "create table counter (k int primary key, v int);"
        "insert into counter values (1, 0); listen counted")

    def count(client: int) -> None:
        c = connect(client % 2)
        for _ in range(15):
            run(c, "update counter set v = v + 1 where k = 1 "
                "returning v, pg_notify('counted', v::text)")

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(count, range(4)))
    equal([payload(listener) for _ in range(60)], list(range(1, 61)))


@claim
def a_large_transaction_is_neither_passed_nor_interrupted() -> None:
    listener, large, small = connect(0), connect(0), connect(1)
    run(listener, "create table turn as select 1 k; listen sized")
    run(large, "begin; update turn set k = 2; select count(pg_notify('sized', "
        "lpad(g::text, 4000))) from generate_series(1, 2000) g")
    send(small, "update turn set k = 3; notify sized, '2001'")
    run(large, "commit")
    equal([payload(listener) for _ in range(2001)], list(range(1, 2002)))


@claim
def a_waiting_statement_holds_no_notification_back() -> None:
    listener, holder, waiter = connect(0), connect(0), connect(1)
    run(listener, "create table slow (t text); listen waited")
    run(holder, "select 1, pg_advisory_lock(1)")
    send(waiter, "insert into slow select pg_notify('waited', '2')::text || "
         "pg_advisory_xact_lock(1)::text")
    wait_for(lambda: run(holder, "select 1 from pg_locks where not granted"),
             30, "wait")
    run(holder, "notify waited, '1'")
    equal(payload(listener), 1)
    run(holder, "select 1, pg_advisory_unlock(1)")
    equal(payload(listener), 2)


@claim
def a_retried_statement_changes_a_parameter_once() -> None:
    holder, waiter = connect(0), connect(1)
    run(holder, "create table retried (n int, t text); select 1, pg_advisory_lock(2)")
    run(waiter, "set app.n = 0")
    send(waiter, "insert into retried values (set_config('app.n', "
         "(current_setting('app.n')::int + 1)::text, false)::int, "
         "pg_advisory_xact_lock(2)::text)")
    wait_for(lambda: run(holder, "select 1 from pg_locks where not granted"),
             30, "wait")
    run(holder, "alter table retried add check (n > 0)")
    run(holder, "select 1, pg_advisory_unlock(2)")
    equal(w.error(waiter.until_ready()), {})
    equal(run(waiter, "show app.n; select n from retried"), [1, 1])


cluster = Cluster(nodes=3, gateways=2)
cluster.wait_voters(3)
main()
