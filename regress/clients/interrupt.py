#!/usr/bin/python3
"""Cancels, timeouts and extreme input leave the connection usable."""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import check, claim, equal, main  # noqa: E402

# Data that would run as SQL if the server took it for the start of a message.
DISGUISED = w.message("Q", w.string("select 'data ran as SQL'")) * 30000


def cancel(c: w.Conn) -> None:
    key = [b for t, b in c.hello if t == "K"][0]
    s = w.connect()
    s.sendall(w.packet(struct.pack("!i", 80877102) + key))
    equal(s.recv(1), b"")


def usable(c: w.Conn) -> None:
    equal(w.rows(c.query("select 42")), [[b"42"]])


@claim
def a_cancel_inside_a_message_keeps_the_place_in_the_stream() -> None:
    head = w.parse("select length($1::bytea)")
    request = (head + w.bind([DISGUISED], formats=(1,)) + w.execute() +
               w.SYNC)
    for cut in len(head) + 3, len(head) + 5, len(head) + 100, 600000:
        c = w.Conn()
        c.send(request[:cut])
        usable(w.Conn())
        cancel(c)
        usable(w.Conn())
        c.send(request[cut:])
        got = c.until_ready()
        if w.error(got).get("C") != "57014":
            equal(w.rows(got), [[b"%d" % len(DISGUISED)]], cut)
        usable(c)


@claim
def a_copy_that_is_interrupted_inside_a_message_skips_the_rest() -> None:
    data = w.message("d", b"1\n" + DISGUISED)
    for timeout, cut in (0, 7), (0, 600000), (100, 7), (100, 600000):
        c = w.Conn()
        c.query("drop table if exists cut; create table cut (n int)")
        c.query("set statement_timeout = %d" % timeout)
        c.send(w.message("Q", w.string("copy cut from stdin")))
        c.until("G")
        c.send(data[:cut])
        if not timeout:
            cancel(c)
        if os.environ.get("CLIENTS_ORACLE"):
            continue  # PostgreSQL waits for the rest of the message.
        equal(w.error(c.until_ready())["C"], "57014")
        c.send(data[cut:], w.message("c"))
        c.query("reset statement_timeout")
        equal(w.rows(c.query("select count(*) from cut")), [[b"0"]])


@claim
def a_long_chain_beside_a_syntax_error_is_an_error() -> None:
    c = w.Conn()
    for terms in 100, 9000, 100000:
        for head, link in (("(select 1 order by 1) order by 1", "+1"),
                           ("(select 1 limit 1) limit 1", "::int"),
                           ("(select 1 offset 1) offset 1", " isnull")):
            if os.environ.get("CLIENTS_ORACLE") and terms > 9000:
                continue
            code = w.error(c.query(head + link * terms))["C"]
            check(code in ("42601", "54001"), head, terms, code)
    usable(c)


main()
