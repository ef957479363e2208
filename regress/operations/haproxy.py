#!/usr/bin/python3
"""Two gateways behind Debian's HAProxy, with contrib/haproxy.cfg."""
import os
import re
import socket
import subprocess
import sys
import threading

sys.path.insert(
    0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../cluster")
)
from lib import TOP, Cluster, free_ports, main  # noqa: E402
from claims import check, claim, equal, wait_for  # noqa: E402

import pgwire  # noqa: E402

SOURCE = "127.0.0.9"  # HAProxy connects to the gateways from here.
OPTIONS = ["--proxy-from=" + SOURCE, "--drain-delay=3s"]


class Balanced(Cluster):
    def __init__(self, version="send-proxy-v2"):
        self.http, self.front, self.haproxy = free_ports(), free_ports(1), None
        super().__init__(nodes=3, gateways=2, options=("--http-port", str(self.http)))
        for g in self.gateways:
            g.terminate()
            g.argv += OPTIONS
            g.start()
        self.wait_works()
        path = os.path.join(self.dir, "haproxy.cfg")
        with open(path, "w") as f:
            f.write(self.configuration(version))
        self.haproxy = subprocess.Popen(["/usr/sbin/haproxy", "-q", "-db", "-f", path])
        for i in range(2):
            self.wait_up(i)

    def configuration(self, version):
        """The shipped file, with this test's addresses and without TLS."""
        with open(os.path.join(TOP, "contrib", "haproxy.cfg")) as f:
            text = f.read().replace("send-proxy-v2", version)
        text = re.sub(r".*check-ssl.*\n", "", text)
        text = text.replace("global\n", "global\n\tstats socket %s/stats\n" % self.dir)
        text = text.replace("10.0.0.21:5433", "127.0.0.1:%d" % self.front)
        for i in range(2):
            text = text.replace(
                "10.0.0.1%d:5433" % (i + 1),
                "127.0.0.1:%d port %d source %s"
                % (self.port + i, self.http + i, SOURCE),
            )
        check("10.0.0." not in text, text)
        return text

    def state(self, i):
        try:
            with socket.socket(socket.AF_UNIX) as s:
                s.connect(os.path.join(self.dir, "stats"))
                s.sendall(b"show stat\n")
                rows = [line.strip("# \n").split(",") for line in s.makefile()]
        except OSError:
            return None
        row = dict(zip(rows[0], next(r for r in rows if r[1] == "gateway%d" % (i + 1))))
        return row["status"], row["check_status"]

    def wait_up(self, i):
        wait_for(
            lambda: self.state(i) == ("UP", "L7OK"), 60, "HAProxy uses the gateway"
        )

    def client(self):
        return pgwire.Conn("127.0.0.1", self.front, user="postgres")

    def stop(self):
        if self.haproxy:
            self.haproxy.terminate()
            self.haproxy.wait()
        super().stop()


class Client(threading.Thread):
    """Runs transactions of two inserts. A connection may end only between two."""

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.cluster, self.number = cluster, number
        self.committed = self.reconnects = 0
        self.over, self.error = False, None
        self.start()

    def run(self):
        try:
            c = self.cluster.client()
            while not self.over:
                c.send(pgwire.message("Q", b"begin\0"))
                kind, body = c.read()
                if kind == "E":
                    equal(pgwire.fields(body)["C"], "57P01")
                    self.reconnects += 1
                    c = self.cluster.client()
                    continue
                c.until_ready()
                row = "insert into pair values (%d, %d, " % (
                    self.number,
                    self.committed,
                )
                for sql in (row + "1)", row + "2)", "commit"):
                    equal(pgwire.types(c.query(sql)), "CZ", sql)
                self.committed += 1
        except Exception as e:
            self.error = e


def wait_progress(clients):
    had = [c.committed for c in clients]
    wait_for(
        lambda: all(c.error or c.committed > n + 5 for c, n in zip(clients, had)),
        60,
        "every client commits",
    )
    equal([c.error for c in clients if c.error], [])


@claim
def a_rolling_restart_costs_clients_only_reconnects():
    with Balanced() as cluster:
        cluster.query(
            "create table pair (c int, n int, half int, primary key (c, n, half))"
        )
        clients = [Client(cluster, i) for i in range(8)]
        for i, gateway in enumerate(cluster.gateways):
            wait_progress(clients)
            gateway.terminate()
            gateway.start()
            cluster.wait_up(i)
        wait_progress(clients)
        for c in clients:
            c.over = True
            c.join(60)
            equal(c.error, None)
            check(1 <= c.reconnects <= 2, c.reconnects, "reconnects for two restarts")
        equal(
            cluster.query("select c, count(*) from pair group by c order by c"),
            [(c.number, 2 * c.committed) for c in clients],
        )


@claim
def the_gateway_sees_the_client_and_gets_its_cancel_request():
    for version in ("send-proxy", "send-proxy-v2"):
        with Balanced(version) as cluster:
            c = pgwire.Conn("127.0.0.1", cluster.front, user="postgres")
            key = next(body for kind, body in c.hello if kind == "K")
            c.send(pgwire.message("Q", b"select pg_sleep(300)\0"))
            equal(
                wait_for(
                    lambda: cluster.query(
                        "select host(client_addr), client_port from pg_stat_activity "
                        "where query = 'select pg_sleep(300)'"
                    ),
                    30,
                    "the statement runs",
                ),
                [c.sock.getsockname()],
            )
            # The other gateway has fewer connections, so it gets this one.
            with pgwire.connect("127.0.0.1", cluster.front) as s:
                s.sendall(pgwire.packet((80877102).to_bytes(4, "big") + key))
                equal(
                    [
                        pgwire.fields(body)["C"]
                        for kind, body in c.until_ready()
                        if kind == "E"
                    ],
                    ["57014"],
                )


main()
