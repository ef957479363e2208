#!/usr/bin/python3
"""Notifications, pg_stat_activity and signals across two gateways, also when the
relay (the catalog leader) or a gateway fails."""
import struct

from lib import Cluster, Process, main
from claims import check, claim, equal, wait_for

import pgwire as w


def connect(gateway: int, database: str = "postgres") -> w.Conn:
    return w.Conn("127.0.0.1", cluster.port + gateway, user="postgres",
                  database=database)


def listeners(channel: str, gateways: tuple[int, ...] = (0, 1)) -> list[w.Conn]:
    """One on each worker."""
    all_ = [connect(g) for g in gateways for _ in range(2)]
    for c in all_:
        equal(w.tags(c.query("listen " + channel)), ["LISTEN"])
    return all_


def payload(c: w.Conn) -> int:
    kind, body = c.read()
    equal(kind, "A", body)
    return int(body[4:].split(b"\0")[1])


def notify(c: w.Conn, channel: str, n: int) -> None:
    equal(w.types(c.query("notify %s, '%d'" % (channel, n))), "CZ")


def key_of(c: w.Conn) -> bytes:
    return bytes([b for t, b in c.hello if t == "K"][0])


def pid_of(c: w.Conn) -> int:
    return int(struct.unpack("!i", key_of(c)[:4])[0])


def pids(c: w.Conn, where: str = "true") -> set[int]:
    got = c.query("select pid from pg_stat_activity where " + where)
    equal(w.error(got), {})
    return {int(r[0]) for r in w.rows(got)}


def relay() -> Process:
    (leader,), = cluster.query("select leader from skaidb.groups "
                               "where placement = 0")
    node: Process = cluster.nodes[int(leader) - 1]
    return node


@claim
def notifications_cross_gateways_in_one_order() -> None:
    all_, senders = listeners("o"), [connect(0), connect(1)]
    for n in range(0, 40, 2):
        for i, s in enumerate(senders):
            s.send(w.message("Q", w.string("notify o, '%d'" % (n + i))))
        for s in senders:
            s.until_ready()
    orders = [[payload(c) for _ in range(40)] for c in all_]
    equal([n // 2 for n in orders[0]], [n // 2 for n in range(40)])
    equal(orders, orders[:1] * len(all_))


@claim
def sessions_and_signals_cross_gateways() -> None:
    here, there = connect(0), [connect(1) for _ in range(900)]
    theirs = {pid_of(c) for c in there}
    check(len(theirs) == len(there) and pid_of(here) not in theirs)
    check(theirs <= pids(here), "every session is listed")
    victim, pid = there[0], pid_of(there[0])
    for by_request in True, False:
        victim.send(w.message("Q", w.string("select pg_sleep(60)")))
        wait_for(lambda: pid in pids(here, "wait_event = 'PgSleep'"), 30, "sleep")
        if by_request:
            with w.connect("127.0.0.1", cluster.port) as s:
                s.sendall(w.packet(struct.pack("!i", 80877102) + key_of(victim)))
        else:
            here.query("select pg_cancel_backend(%d)" % pid)
        equal(w.error(victim.until_ready()).get("C"), "57014")
    here.query("select pg_terminate_backend(%d)" % pid)
    equal(w.error(victim.until("E"))["C"], "57P01")


@claim
def transaction_timeout_ends_a_busy_or_idle_transaction() -> None:
    between = connect(0)
    between.query("set transaction_timeout = '1s'")
    between.query("begin; commit")
    lifted = connect(0)
    lifted.query("begin; set local transaction_timeout = '1s'")
    lifted.query("set local transaction_timeout = 0")
    victims = []
    for sql in ("select pg_sleep(60)", "begin", "begin; commit and chain"):
        victims.append(connect(0))
        victims[-1].query("set transaction_timeout = '1s'")
        victims[-1].send(w.message("Q", w.string(sql)))
    for c in victims:
        equal(w.error(c.until("E"))["C"], "25P04")
    for c in between, lifted:
        equal(w.tags(c.query("select 1")), ["SELECT 1"])


@claim
def a_database_in_use_at_another_gateway_is_not_dropped() -> None:
    here = connect(0)
    here.query("create database used")
    there = connect(1, "used")
    e = w.error(here.query("drop database used"))
    equal((e.get("C"), e.get("D")),
          ("55006", "There is 1 other session using the database."))
    equal(w.tags(here.query("drop database used with (force)")), ["DROP DATABASE"])
    equal(w.error(there.until("E"))["C"], "57P01")


@claim
def a_killed_relay_loses_nothing() -> None:
    all_, sender, node = listeners("k"), connect(0), relay()
    for n in range(20):
        sender.send(w.message("Q", w.string("notify k, '%d'" % n)))
        if n == 10:
            node.kill()
        equal(w.types(sender.until_ready()), "CZ")
    for c in all_:
        equal([payload(c) for _ in range(20)], list(range(20)))
    check({pid_of(c) for c in all_} <= pids(sender), "all sessions are listed")
    node.start()
    cluster.wait_works()


@claim
def a_paused_relay_loses_nothing() -> None:
    all_, sender, node = listeners("p"), connect(1), relay()
    node.pause()
    notify(sender, "p", 1)
    node.resume()
    notify(sender, "p", 2)
    for c in all_:
        equal([payload(c), payload(c)], [1, 2])


@claim
def a_killed_gateway_disturbs_no_other() -> None:
    here, there = listeners("g", (0,)), listeners("g", (1,))
    notify(connect(1), "g", 1)
    cluster.gateways[1].kill()
    sender = connect(0)
    notify(sender, "g", 2)
    for c in here:
        equal([payload(c), payload(c)], [1, 2])
    equal(pids(sender) & {pid_of(c) for c in there}, set())
    cluster.gateways[1].start()
    wait_for(lambda: cluster.works(1), 30, "the gateway is back")


@claim
def a_gateway_that_fails_in_a_commit_disconnects_only_its_channels() -> None:
    with Cluster(nodes=1, gateways=2) as own:
        def link(gateway: int, *statements: str) -> w.Conn:
            c = w.Conn("127.0.0.1", own.port + gateway, user="postgres",
                       database="postgres")
            for sql in statements:
                equal(w.error(c.query(sql)), {})
            return c

        own.query("create table t (k int primary key, v int); insert into t values (1)")
        concerned, other = link(0, "listen a"), link(0, "listen b")
        committer = link(1, "begin atomic", "update t set v = 1", "notify a, '1'")
        holder = link(0, "begin", "select from t for update")
        committer.send(w.message("Q", w.string("commit")))
        wait_for(lambda: own.query("select from pg_locks where not granted"), 20,
                 "the commit waits")
        # The open commit holds this one back.
        notify(link(0), "b", 2)
        own.gateways[1].kill()
        equal(w.error([concerned.read()])["C"], "08006")
        equal(payload(other), 2)
        holder.query("notify b, '3'; commit")
        equal(payload(other), 3)


@claim
def a_listener_that_missed_one_is_disconnected() -> None:
    there = listeners("m", (1,))
    sender = connect(0)
    cluster.gateways[1].pause()
    notify(sender, "m", 1)
    notify(sender, "m", 2)
    cluster.gateways[1].resume()
    for c in there:
        got = [c.read()]
        # The first one can have been in the gateway's socket already.
        if got[0][0] == "A":
            got.append(c.read())
        equal(got[-1][0], "E", got)
        equal(w.error(got)["C"], "08006")


@claim
def a_listener_that_never_reads_is_disconnected() -> None:
    stuck, reader = listeners("f", (1,))[:2]
    sender = connect(0)
    stuck.query("begin")
    for n in range(18):
        sender.send(w.message("Q", w.string(
            "select count(pg_notify('f', lpad(n::text, 7999))) "
            "from generate_series(1, 1000) n")))
        equal([payload(reader) for _ in range(1000)], list(range(1, 1001)))
        equal(w.error(sender.until_ready()), {}, n)
    equal(w.error(stuck.until("E"))["C"], "08006")


@claim
def feature_level_2_has_no_relay() -> None:
    with Cluster(0, 1, level=2) as old:
        for sql in "listen l", "notify l", "table pg_stat_activity":
            equal(old.refusal(sql).pgcode, "55000", sql)
        for sql in ("unlisten *", "discard all", "create database old",
                    "drop database old"):
            old.query(sql)


cluster = Cluster(nodes=3, gateways=2, level=8)
cluster.wait_voters(3)
main()
