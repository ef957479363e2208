#!/usr/bin/python3
"""TLS between real programs: what is encrypted, which peers are refused and what
both ends log then, reloading under load, and switching a running cluster over."""
import os
import re
import select
import shutil
import signal
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import time
import urllib.request

import psycopg2

from lib import TOP, Cluster, Process, Workload, ask, free_ports, main, program
from claims import check, claim, equal, wait_for

MAKE = os.path.join(TOP, "contrib", "make-certificates")
EXPIRY = "skaidb_tls_certificate_expiry_timestamp_seconds"
FAILURES = "skaidb_tls_handshake_failures_total"
cluster = None
extras = []


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=3, gateways=2, options=(
            "--tls", "--http-port", str(free_ports())))


def after():
    while extras:
        p = extras.pop()
        if p.alive():
            p.kill()


def path(name, dir="tls"):
    return os.path.join(cluster.dir, dir, name)


def make(name, *hosts, dir="tls", days=825):
    """The options of a program that uses a new certificate."""
    subprocess.run([MAKE, "--days", str(days), path("", dir), name, *hosts],
                   check=True, stdout=subprocess.DEVNULL)
    return {"--tls-cert-file": path(name + ".crt", dir),
            "--tls-key-file": path(name + ".key", dir)}


def make_expired(name):
    files = make(name, "127.0.0.1")
    for step in (["-in", name + ".crt", "-x509toreq", "-key", name + ".key",
                  "-out", "request"],
                 ["-in", "request", "-req", "-days", "-1", "-CA", "ca.crt",
                  "-CAkey", "ca.key", "-out", name + ".old"]):
        subprocess.run(["openssl", "x509", *step], cwd=path(""), check=True,
                       stderr=subprocess.DEVNULL)
    return {**files, "--tls-cert-file": path(name + ".old")}


def with_options(argv, options):
    return ([a for a in argv if a.split("=")[0] not in options] +
            ["%s=%s" % kv for kv in options.items()])


def start(name, argv, options):
    pid_file = os.path.join(cluster.dir, name + ".pid")
    p = Process(pid_file, with_options(argv, {
        "--listen": "127.0.0.1:%d" % free_ports(1), "--http-listen": "",
        "--pid-file": pid_file, **options}))
    extras.append(p)
    p.start()
    return p


def gateway(name, options):
    """One more, which knows only the first node."""
    return start(name, cluster.gateways[0].argv, {
        "--seeds": cluster.nodes[0].option("listen"), **options})


def lone_node(name, options):
    """The only node of another cluster with the same cluster key."""
    p = start(name, [a for a in cluster.nodes[0].argv if "replication" not in a] +
              ["--init"], {"--dir": os.path.join(cluster.dir, name), **options})
    logged(p, "event=serving")
    return p


def lines(p, *words):
    with open(p.log, errors="replace") as f:
        return [x for x in f if all(w in x for w in words)]


def logged(p, *words, more_than=0):
    wait_for(lambda: len(lines(p, *words)) > more_than, 30,
             "%s logs %s" % (p.name, words))


def serves(p):
    try:
        return ask(p.port(), "select 1") == [(1,)]
    except psycopg2.OperationalError:
        return False


def trusting():
    return ssl.create_default_context(cafile=path("ca.crt"))


def metric(p, name):
    url = "https://%s/metrics" % p.option("http-listen")
    with urllib.request.urlopen(url, context=trusting(), timeout=10) as r:
        return float(re.search(r"^%s (\S+)$" % name, r.read().decode(), re.M)[1])


def serial_at(address):
    host, port = address.split(":")
    context = trusting()
    context.load_cert_chain(path("skaidb-server.crt"), path("skaidb-server.key"))
    with socket.create_connection((host, int(port)), 10) as plain:
        with context.wrap_socket(plain, server_hostname=host) as s:
            return s.getpeercert()["serialNumber"]


def sql_serial(port):
    with socket.create_connection(("127.0.0.1", port), 10) as plain:
        plain.sendall(struct.pack("!ii", 8, 80877103))  # SSLRequest
        equal(plain.recv(1), b"S")
        with trusting().wrap_socket(plain, server_hostname="localhost") as s:
            return s.getpeercert()["serialNumber"]


@claim
def contrib_start_encrypts_every_port():
    cluster.wait_works()
    c = cluster.connect(sslmode="verify-full", sslrootcert=path("ca.crt"),
                        sslcert=path("postgres.crt"), sslkey=path("postgres.key"))
    equal(c.info.ssl_attribute("protocol"), "TLSv1.3")
    cur = c.cursor()
    cur.execute("create table wide (id int primary key, t text)")
    texts = [os.urandom(200000).hex() for _ in range(4)]
    cur.executemany("insert into wide values (%s, %s)", list(enumerate(texts)))
    cur.execute("select t from wide order by id")
    check([r[0] for r in cur.fetchall()] == texts, "large rows come back")
    c.close()
    try:
        cluster.connect(sslmode="disable")
        check(False, "a client without TLS was admitted")
    except psycopg2.OperationalError as e:
        check("SSL" in str(e) or "TLS" in str(e), e)
    for node in cluster.nodes:
        check(serial_at(node.option("listen")))
    for p in cluster.nodes + cluster.gateways:
        equal(round((metric(p, EXPIRY) - time.time()) / 86400), 825, p.name)
        equal(lines(p, "peer_refused"), [], p.name)


@claim
def bad_files_and_settings_stop_the_start():
    other = make("other", "127.0.0.1")
    shutil.copy(path("skaidb-server.key"), path("open.key"))
    os.chmod(path("open.key"), 0o644)
    subprocess.run(["openssl", "pkey", "-in", path("skaidb-server.key"), "-aes128",
                    "-passout", "pass:secret", "-out", path("locked.key")], check=True)
    for options, said in (
            (make_expired("old"), "expired on"),
            ({"--tls-key-file": other["--tls-key-file"]}, "does not match"),
            ({"--tls-key-file": path("open.key")}, "has group or world access"),
            ({"--tls-key-file": path("locked.key")}, "passphrase"),
            ({"--tls-key-file": ""}, "tls.key_file is not set"),
            ({"--tls-cert-file": path("none")}, "No such file"),
            ({"--tls-cert-file": path("other.key")}, "not in PEM format"),
            ({"--tls-ca-file": ""}, "tls.ca_file is not set"),
            ({"--tls-ca-file": path("other.key")}, "root certificate file"),
            ({"--tls-crl-file": path("ca.crt")}, "revocation list"),
            ({"--tls-cluster": "yes"}, "off, optional, required")):
        for p in cluster.nodes[0], cluster.gateways[0]:
            status, out = p.run(replace=options)
            check(status == 1 and said in out, options, "gives", status, out)


@claim
def a_plaintext_peer_is_refused_and_does_not_spin():
    node = cluster.nodes[0]
    failures, began = metric(node, FAILURES), time.monotonic()
    g = gateway("plain", {"--tls-cluster": "off"})
    logged(g, "the peer requires TLS", "set tls.cluster")
    logged(node, "the peer does not use TLS", "set tls.cluster")
    wait_for(lambda: metric(node, FAILURES) >= failures + 15, 60, "it retries")
    rate = (metric(node, FAILURES) - failures) / (time.monotonic() - began)
    check(rate < 200, rate, "attempts a second")
    check(len(lines(g, "peer_refused")) <= 1 + (time.monotonic() - began) / 10)
    equal(lines(g, "event=up"), [])


@claim
def a_node_without_tls_is_refused():
    node = lone_node("bare", {"--tls-cluster": "off"})
    g = gateway("strict", {"--seeds": node.option("listen")})
    logged(g, "instead of starting TLS", "tls.cluster")
    logged(node, "tls.cluster is off here")


@claim
def a_certificate_of_another_authority_is_refused():
    foreign = make("foreign", "127.0.0.1", dir="elsewhere")
    g = gateway("foreign", foreign)
    logged(g, "certificate_not_trusted")
    logged(g, "refused this program's TLS certificate")
    logged(cluster.nodes[0], "certificate is not trusted", "tls.ca_file")
    # Nor does "optional" fall back to plaintext then.
    node = lone_node("foreign-node", {**foreign, "--tls-cluster": "optional"})
    g = gateway("wary", {"--seeds": node.option("listen"), "--tls-cluster": "optional"})
    logged(g, "certificate is not trusted", "tls.ca_file")
    logged(node, "refused this program's TLS certificate")
    equal(lines(g, "event=up"), [])


@claim
def a_certificate_for_another_host_is_refused():
    files = make("misnamed", "db.example", "127.0.0.9")
    status, out = cluster.nodes[0].run(replace=files)
    check(status == 1 and 'is not valid for "127.0.0.1"' in out, status, out)
    port = free_ports(1)
    node = lone_node("misnamed", {
        **files, "--listen": "127.0.0.9:%d,127.0.0.1:%d" % (port, port)})
    for host, said in (("127.0.0.1", "IP address mismatch"),
                       ("localhost", "hostname mismatch")):
        g = gateway("to-" + host, {"--seeds": "%s:%d" % (host, port)})
        logged(g, "not valid for its address", said)
    logged(node, "refused this program's TLS certificate")


@claim
def an_expired_certificate_is_refused():
    """A program refuses to start with one, so the peer here is a bare client."""
    files = make_expired("expired")
    context = trusting()
    context.load_cert_chain(files["--tls-cert-file"], files["--tls-key-file"])
    with socket.create_connection(("127.0.0.1", cluster.nodes[0].port()), 10) as plain:
        try:
            context.wrap_socket(plain, server_hostname="127.0.0.1").recv(1)
            check(False, "it was accepted")
        except ssl.SSLError as e:
            check("EXPIRED" in e.reason, e)
    logged(cluster.nodes[0], "has expired", "renew")


@claim
def a_revoked_certificate_is_refused():
    files = make("revoked", "127.0.0.1")
    with open(path("ca.conf"), "w") as f:
        f.write("[ca]\ndefault_ca = ours\n[ours]\ndatabase = index\n"
                "default_md = sha256\ncertificate = ca.crt\nprivate_key = ca.key\n")
    open(path("index"), "w").close()
    for step in (["-revoke", "revoked.crt"],
                 ["-gencrl", "-crldays", "9", "-out", "ca.crl"]):
        subprocess.run(["openssl", "ca", "-config", "ca.conf", *step], cwd=path(""),
                       check=True, stderr=subprocess.DEVNULL)
    node = lone_node("revoking", {"--tls-crl-file": path("ca.crl")})
    gateway("revoked", {**files, "--seeds": node.option("listen")})
    logged(node, "certificate revoked")
    g = gateway("valid", {"--seeds": node.option("listen")})
    wait_for(lambda: serves(g), 30, "a gateway with a valid certificate serves")


@claim
def certificates_are_replaced_under_load():
    cluster.wait_works()
    everyone = cluster.nodes + cluster.gateways
    addresses = ([p.option("listen") for p in cluster.nodes] +
                 [p.option("http-listen") for p in everyone])
    load = Workload(cluster, writers=4, timeout="30s", watchers=1)
    load.wait_more(30)
    old = serial_at(addresses[0])

    with open(path("skaidb-server.crt"), "w") as f:
        f.write("not a certificate\n")
    for p in everyone:
        p.signal(signal.SIGHUP)
        logged(p, "reload_failed", "skaidb-server.crt")
        equal(metric(p, "skaidb_reload_failures_total"), 1, p.name)
    make("skaidb-server", "db.example")
    for p in cluster.nodes:
        p.signal(signal.SIGHUP)
        logged(p, "reload_failed", "that this node advertises")
    equal({serial_at(a) for a in addresses}, {old})

    make("skaidb-server", "localhost", "127.0.0.1", days=100)
    for p in everyone:
        p.signal(signal.SIGHUP)
        logged(p, "certificate_reloaded")
        equal(round((metric(p, EXPIRY) - time.time()) / 86400), 100, p.name)
    new = {serial_at(a) for a in addresses}
    check(len(new) == 1 and old not in new, new)
    equal(sql_serial(cluster.port), new.pop())
    load.wait_all_writers()
    load.stop()
    load.only()
    load.verify()


@claim
def a_killed_node_returns():
    cluster.wait_voters(3)
    cluster.wait_works()
    load = Workload(cluster, writers=4, watchers=1)
    load.wait_more(30)
    cluster.nodes[1].kill()
    load.wait_more(100)
    # Without --tls: the directory remembers it.
    cluster.options = cluster.options[1:]
    cluster.start()
    load.wait_more(30)
    load.stop()
    load.verify_copies()


class SlowHandshakes(socketserver.ThreadingTCPServer):
    """A proxy on loopback. It delays each TLS hello, as a busy node would."""
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, seconds):
        super().__init__(("127.0.0.1", free_ports(1)), None)
        self.seconds, self.target = seconds, free_ports(1)
        self.options = {"--listen": "127.0.0.1:%d" % self.target,
                        "--advertise": "127.0.0.1:%d" % self.server_address[1]}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, caller, _):
        try:
            hello = caller.recv(65536)
            with socket.create_connection(("127.0.0.1", self.target)) as node:
                if select.select([caller, node], [], [], self.seconds)[0]:
                    return  # one of them has given up
                node.sendall(hello)
                other = {caller: node, node: caller}
                for s in other:
                    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while data := (s := select.select(other, [], [])[0][0]).recv(65536):
                    other[s].sendall(data)
        except OSError:
            pass

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


@claim
def a_handshake_may_outlast_the_request_that_began_it():
    """A heartbeat waits for 0.5 s, a gateway's request for 1.5 s, and the first
    attempt to connect for 5 s."""
    with SlowHandshakes(7) as proxy:
        first = lone_node("first", proxy.options)
        seed = proxy.options["--advertise"]
        second = start("second", first.argv, {
            "--dir": os.path.join(cluster.dir, "second"), "--alias": "second",
            "--advertise": "", "--http-listen": "127.0.0.1:%d" % free_ports(1),
            "--join": seed})
        g = gateway("patient", {"--seeds": seed, "--threads": "1"})
        wait_for(lambda: lines(g, "event=up", "addr=" + seed), 90,
                 "the gateway connects")
        wait_for(lambda: lines(second, "event=serving"), 90, "the node joins")
        wait_for(lambda: metric(second, "skaidb_node_heartbeats_total") >
                 metric(second, "skaidb_node_heartbeats_unanswered_total") + 10, 90,
                 "heartbeats are answered", 0.5)


@claim
def the_embedded_server_needs_no_tls_for_its_own_node():
    listen = "127.0.0.1:%d" % free_ports(1)
    like = [a for a in cluster.gateways[0].argv if a.startswith("--tls-")]
    p = start("embedded", [program("skaidb")] + like, {
        "--dir": os.path.join(cluster.dir, "embedded"), "--node-listen": listen,
        **make("embedded", "127.0.0.1", dir="elsewhere")})
    wait_for(lambda: serves(p), 30, "it serves")
    ask(p.port(), "create table t as select 1 as n")
    equal(ask(p.port(), "select n from t"), [(1,)])
    equal(lines(p, "peer_refused"), [])


@claim
def rolling_restarts_switch_a_cluster_to_tls():
    files = make("rolling", "127.0.0.1")
    with Cluster(nodes=3, gateways=2) as plain:
        plain.wait_voters(3)
        plain.wait_works()
        load = Workload(plain, writers=4, watchers=1)
        for mode in "optional", "required":
            for p in plain.nodes + plain.gateways:
                served = len(lines(p, "event=serving"))
                p.terminate()
                p.argv = with_options(p.argv, {
                    **files, "--tls-ca-file": path("ca.crt"), "--tls-cluster": mode})
                p.start()
                if p in plain.nodes:
                    logged(p, "event=serving", more_than=served)
                plain.wait_works()
                load.wait_all_writers()
        load.stop()
        load.verify_copies()
        for p in plain.nodes + plain.gateways:
            equal(lines(p, "the peer does not use TLS"), [], p.name)


if __name__ == "__main__":
    main(before, after)
