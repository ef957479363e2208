"""An embedded server with its own rule file, and the messages of a login."""
import contextlib
import os
import signal
import socket
import struct
import subprocess
import tempfile

from lib import TOP, Process, free_ports, program
from claims import check, equal, wait_for

import psycopg2

SSL_REQUEST = struct.pack("!II", 8, 80877103)
ADMIN = "local all postgres trust\n"


class Server:
    """An embedded server. A claim writes its files, and then starts it."""

    def __init__(self, directory):
        self.dir, self.port = directory, free_ports(1)
        self.process = Process(self.path("skaidb.pid"), [
            program("skaidb"), "--dir=" + self.path("data"), "--slots=1",
            "--listen=127.0.0.1:%d,unix:%s/.s.PGSQL.%d"
            % (self.port, directory, self.port)])

    def path(self, name):
        return os.path.join(self.dir, name)

    def write(self, name, text):
        with open(self.path(name), "w", encoding="utf-8", newline="") as f:
            f.write(text)
        return self.path(name)

    def start(self, *options):
        self.process.start(*options)
        wait_for(lambda: subprocess.call(
            ["pg_isready", "-q", "-h", self.dir, "-p", str(self.port), "-U",
             "postgres"]) == 0, 30, "the server answers")

    def log(self):
        with open(self.process.log, encoding="utf-8") as f:
            return f.read()

    def connect(self, user="postgres", **more):
        given = {"host": "127.0.0.1", "dbname": "postgres", "password": "none",
                 "sslmode": "disable", "connect_timeout": 20, **more}
        c = psycopg2.connect(port=self.port, user=user, **given)
        c.autocommit = True
        return c

    def sql(self, text, user="postgres", **more):
        with contextlib.closing(
                self.connect(user, **{"host": self.dir, **more})) as c:
            return rows(c, text)

    def admits(self, user, **more):
        with contextlib.closing(self.connect(user, **more)) as c:
            equal(rows(c, "select current_user"), [(user,)])

    def refuses(self, message, user, **more):
        fails(message, self.connect, user, **more)

    def reload(self, rules, event="rules_loaded"):
        before = self.log().count("event=" + event)
        self.write("hba", rules)
        self.process.signal(signal.SIGHUP)
        wait_for(lambda: self.log().count("event=" + event) > before, 20, event)

    def socket(self):
        return socket.create_connection(("127.0.0.1", self.port), 20)

    def tls_options(self, *clients):
        tool = os.path.join(TOP, "contrib", "make-certificates")
        for args in [(self.dir, "server", "127.0.0.1")] + [
                ("--client", name, self.dir) for name in clients]:
            subprocess.run((tool,) + args, check=True, capture_output=True)
        return ["--tls-cert-file=" + self.path("server.crt"),
                "--tls-key-file=" + self.path("server.key"),
                "--tls-client-ca-file=" + self.path("ca.crt")]

    def certificate(self, name):
        return {"sslmode": "verify-full", "sslrootcert": self.path("ca.crt"),
                "sslcert": self.path(name + ".crt"),
                "sslkey": self.path(name + ".key")}


@contextlib.contextmanager
def server():
    with tempfile.TemporaryDirectory(prefix="skaidb-auth.") as directory:
        s = Server(directory)
        try:
            yield s
        finally:
            if s.process.alive():
                s.process.kill()


def rows(connection, text):
    cur = connection.cursor()
    cur.execute(text)
    return cur.fetchall() if cur.description else None


def fails(message, function, *args, **more):
    try:
        function(*args, **more)
    except psycopg2.Error as e:
        check(message in str(e), "expected", message, "but got", e)
    else:
        check(False, "succeeded, but expected", message)


def startup(user):
    body = b"\0\3\0\0user\0%s\0database\0postgres\0\0" % user
    return struct.pack("!I", len(body) + 4) + body


def answer(body):
    return b"p" + struct.pack("!I", len(body) + 4) + body


def sasl_first(mechanism, data):
    return answer(mechanism + b"\0" + struct.pack("!I", len(data)) + data)


def receive(sock):
    """The body of the next message."""
    def exactly(n):
        data = b""
        while len(data) < n:
            more = sock.recv(n - len(data))
            check(more, "the server closed the connection")
            data += more
        return data
    return exactly(struct.unpack("!I", exactly(5)[1:])[0] - 4)


def expect_fatal(sock, sqlstate, text=b""):
    body = receive(sock)
    check(b"SFATAL" in body and b"\0C" + sqlstate in body and text in body, body)
    equal(sock.recv(1), b"")
    sock.close()
