#!/usr/bin/python3
"""When notifications reach a client, and which ones."""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import claim, equal, main  # noqa: E402

Messages = list[tuple[str, bytes]]


def payloads(messages: Messages) -> list[bytes]:
    return [b[4:].split(b"\0")[1] for t, b in messages if t == "A"]


def listener(channel: str) -> w.Conn:
    c = w.Conn()
    equal(w.tags(c.query("listen " + channel)), ["LISTEN"])
    return c


def until_end(c: w.Conn, channel: str) -> list[bytes]:
    """What arrives before a last notification from another session."""
    w.Conn().query("notify %s, 'end'" % channel)
    got: list[bytes] = []
    while got[-1:] != [b"end"]:
        got += payloads([c.read()])
    return got[:-1]


@claim
def an_idle_client_gets_pid_channel_and_payload_unasked() -> None:
    listeners = [listener('"Idle"') for _ in range(3)]
    sender = w.Conn()
    pid = int(w.rows(sender.query("select pg_backend_pid()"))[0][0])
    sender.query("notify idle, 'other channel'; notify \"Idle\", 'hi'")
    for c in listeners:
        equal(c.read(), ("A", struct.pack("!i", pid) + b"Idle\0hi\0"))
        equal(w.rows(c.query("select 1")), [[b"1"]])


@claim
def own_notifications_come_before_ready_for_query() -> None:
    c = w.Conn()
    equal(w.types(c.query("listen own; notify own")), "CCAZ")
    equal(w.types(c.query("begin; notify own")), "CCZ")
    equal(w.types(c.query("commit")), "CAZ")
    c.send(w.parse("select pg_notify('own', $1)"), w.bind([b"x"]),
           w.execute(), w.SYNC)
    equal(w.types(c.until_ready()), "12DCAZ")
    equal(w.types(c.query("notify own; unlisten own")), "CCZ")


@claim
def only_committed_ones_arrive_in_order_without_duplicates() -> None:
    c, s = listener("txn"), w.Conn()
    s.query("begin; notify txn, 'rolled back'; rollback")
    s.query("notify txn, 'failed string'; select 1 / 0")
    s.query("select pg_notify('txn', 'failed'), 1 / (n - 2) "
            "from generate_series(1, 2) n")
    s.query("begin; notify txn, 'b'; notify txn, 'a'; savepoint s; "
            "notify txn, 'undone'; notify txn, 'c'; notify txn, 'b'; "
            "rollback to s; notify txn, 'c'; notify txn, 'a'; "
            "commit and chain; notify txn, 'a'; commit")
    equal(until_end(c, "txn"), [b"b", b"a", b"c", b"a"])


@claim
def a_failed_commit_sends_nothing() -> None:
    c, s = listener("refused"), w.Conn()
    s.query("create table refused (n int unique deferrable initially deferred)")
    got = s.query("begin; insert into refused values (1), (1); "
                  "notify refused, 'no'; commit")
    equal(w.error(got).get("C"), "23505")
    s.query("insert into refused values (2) returning pg_notify('refused', 'y')")
    s.query("drop table refused")
    equal(until_end(c, "refused"), [b"y"])


@claim
def a_listener_in_a_transaction_gets_them_at_its_end() -> None:
    c = listener("busy")
    c.query("begin")
    w.Conn().query("notify busy, 'kept'")
    equal(payloads(c.query("select 1")), [])
    equal(payloads(c.query("rollback")), [b"kept"])


@claim
def another_database_hears_nothing() -> None:
    c = listener("apart")
    c.query("create database notify_apart")
    other = w.Conn(database="notify_apart")
    other.query("notify apart, 'foreign'")
    other.close()
    equal(until_end(c, "apart"), [])
    equal(w.tags(c.query("drop database notify_apart")), ["DROP DATABASE"])


@claim
def a_large_transaction_arrives_whole() -> None:
    c = listener("bulk")
    w.Conn().query("select count(pg_notify('bulk', lpad(n::text, 1000))) "
                   "from generate_series(1, 3000) n")
    equal([int(p) for p in until_end(c, "bulk")], list(range(1, 3001)))


@claim
def payloads_come_in_the_clients_encoding() -> None:
    c = listener("latin")
    c.query("set client_encoding = latin1")
    w.Conn().query("notify latin, 'caf\u00e9'")
    equal(until_end(c, "latin"), [b"caf\xe9"])


@claim
def a_notification_inside_a_message_does_not_disturb_it() -> None:
    c = listener("split")
    query = w.message("Q", w.string("select pg_sleep(0.01), 42"))
    c.send(query[:9])
    w.Conn().query("notify split, 'x'")
    c.send(query[9:])
    got = c.until_ready()
    equal((w.rows(got), payloads(got)), ([[b"", b"42"]], [b"x"]))


main()
