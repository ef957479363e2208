#!/usr/bin/python3
"""What a load balancer needs from a gateway: the PROXY protocol and draining."""
import select
import signal
import socket
import struct
import urllib.error
import urllib.request

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for

import pgwire
import psycopg2

BALANCER = "127.0.0.9"
cluster = http_port = None


def before():
    global cluster, http_port
    if cluster is None:
        http_port = free_ports()
        cluster = Cluster(nodes=1, gateways=1, options=("--http-port", str(http_port)))


def restart(*options):
    gateway = cluster.gateways[0]
    if gateway.alive():
        gateway.kill()
    gateway.start(*options)
    wait_for(lambda: readyz() == 200, 60, "the gateway is ready")
    return gateway


def readyz():
    try:
        url = "http://127.0.0.1:%d/readyz" % http_port
        return (
            urllib.request.build_opener(urllib.request.ProxyHandler({}))
            .open(url, timeout=10)
            .status
        )
    except urllib.error.HTTPError as e:
        return e.code
    except OSError:
        return None


class Through(pgwire.Conn):
    """A connection from a chosen loopback address that begins with a header."""

    def __init__(self, header, source=BALANCER):
        self.sock = socket.create_connection(
            ("127.0.0.1", cluster.port), 30, source_address=(source, 0)
        )
        self.buf = b""
        self.send(header, pgwire.startup_packet("postgres", "postgres"))

    def greeting(self):
        """ "trusted", "password", or the SQLSTATE of the refusal."""
        kind, body = self.read()
        if kind == "E":
            return pgwire.fields(body)["C"]
        return "trusted" if body == bytes(4) else "password"

    def address(self):
        self.until_ready()
        self.send(
            pgwire.message(
                "Q",
                pgwire.string(
                    "select host(client_addr) || ' ' || client_port "
                    "from pg_stat_activity where pid = pg_backend_pid()"
                ),
            )
        )
        return next(
            body[6:].decode() for kind, body in self.until_ready() if kind == "D"
        )


def v1(client):
    return b"PROXY TCP4 %s 127.0.0.1 4711 5433\r\n" % client.encode()


def v2(client):
    return (
        b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"
        + socket.inet_aton(client)
        + socket.inet_aton("127.0.0.1")
        + struct.pack("!HH", 4711, 5433)
    )


@claim
def a_proxy_header_counts_only_from_a_listed_address():
    restart("--proxy-from=192.0.2.0/24, " + BALANCER)
    for header in (v1, v2):
        local = Through(header("127.0.0.77"))
        equal(local.greeting(), "trusted")
        equal(local.address(), "127.0.0.77 4711")
        equal(Through(header("192.0.2.7")).greeting(), "password")
        equal(Through(header("127.0.0.77"), "127.0.0.8").greeting(), "08P01")
    equal(Through(b"").greeting(), "08P01")
    equal(Through(b"PROXY TCP4 nonsense\r\n").greeting(), "08P01")
    equal(Through(b"", "127.0.0.8").greeting(), "trusted")
    status, said = cluster.gateways[0].run("--proxy-from=balancer.example")
    check(status != 0 and "proxy_from" in said, status, said)


@claim
def a_gateway_without_sessions_forwards_a_cancel_request():
    with Cluster(nodes=1, gateways=2) as two:
        c = pgwire.Conn("127.0.0.1", two.port, user="postgres", database="postgres")
        key = next(body for kind, body in c.hello if kind == "K")
        two.gateways[1].terminate()
        two.gateways[1].start()
        c.send(pgwire.message("Q", b"select pg_sleep(300)\0"))

        def cancelled():
            if two.gateways[1].listens():
                with pgwire.connect("127.0.0.1", two.port + 1) as s:
                    s.sendall(pgwire.packet(struct.pack("!I", 80877102) + key))
            return select.select([c.sock], [], [], 0.1)[0]

        wait_for(cancelled, 30, "the statement ends")
        errors = [pgwire.fields(body) for kind, body in c.until_ready() if kind == "E"]
        equal([e["C"] for e in errors], ["57014"])


def ends_with_57P01(c):
    kind, body = c.read()
    equal((kind, pgwire.fields(body).get("C")), ("E", "57P01"))


def raw(*statements):
    c = pgwire.Conn("127.0.0.1", cluster.port, user="postgres", database="postgres")
    for sql in statements:
        run(c, pgwire.message("Q", pgwire.string(sql)))
    return c


def run(c, *messages):
    c.send(*messages)
    answers = c.until_ready()
    check(all(kind != "E" for kind, _ in answers), answers)


@claim
def draining_ends_sessions_between_transactions():
    gateway = restart("--drain=5min")
    idle = raw("create table drained (id int primary key)")
    block = raw("begin", "insert into drained values (1)")
    # An extended query is a transaction until its Sync.
    batch = raw()
    batch.send(
        pgwire.message("P", b"\0insert into drained values (2)\0\0\0"),
        pgwire.message("B", bytes(8)),
        pgwire.message("E", bytes(5)),
        pgwire.message("H"),
    )
    equal([batch.read()[0] for _ in range(3)], ["1", "2", "C"])
    gateway.signal(signal.SIGTERM)
    ends_with_57P01(idle)
    equal(readyz(), 503)
    run(block, pgwire.message("Q", b"insert into drained values (3)\0"))
    run(
        block,
        pgwire.message("Q", b"commit\0"),
        pgwire.message("Q", b"insert into drained values (4)\0"),
    )
    ends_with_57P01(block)
    run(batch, pgwire.message("S"))
    ends_with_57P01(batch)
    gateway.wait_end()
    restart()
    equal(cluster.query("select id from drained order by id"), [(1,), (2,), (3,)])


@claim
def a_transaction_that_outlasts_the_drain_rolls_back():
    gateway = restart("--drain=200ms")
    block = raw("create table late (id int)", "begin", "insert into late values (1)")
    gateway.terminate()
    ends_with_57P01(block)
    restart()
    equal(cluster.query("select count(*) from late"), [(0,)])


@claim
def during_the_drain_delay_a_gateway_is_not_ready_but_serves():
    gateway = restart("--drain-delay=5min")
    gateway.signal(signal.SIGTERM)
    wait_for(lambda: readyz() == 503, 30, "/readyz fails")
    try:
        equal(cluster.query("select 1"), [(1,)])
    except psycopg2.Error as e:
        check(False, "a new connection was refused:", e)
    finally:
        gateway.kill()


main(before)
