#!/usr/bin/python3
"""Each secret changes without a restart or a failed request, and the old one then
lets nobody in. regress/upgrade has the cluster that includes an older release."""
import base64
import collections
import concurrent.futures
import contextlib
import os
import re
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
import time
import urllib.error
import urllib.request
from unittest import mock

import psycopg2

from authentication_lib import receive, sasl_first
from backup_lib import archived, new_path, now, wait_archived
from claims import check, claim, equal, wait_for
from lib import TOP, Cluster, Process, Workload, free_ports, main, program
from rotation_lib import (await_unused_previous_key, connections, lines, new_key, read,
                          reload, set_keys, view, write)

MAKE = os.path.join(TOP, "contrib", "make-certificates")


@contextlib.contextmanager
def loaded(cluster):
    """No statement of the workload may fail."""
    if len(cluster.nodes) > 2:
        cluster.wait_voters(len(cluster.nodes))
    cluster.wait_works()
    load = Workload(cluster, writers=2, timeout="60s", watchers=1)
    try:
        load.wait_more(10)
        yield load
        load.wait_all_writers()
        load.stop()
    finally:
        load.end()
    load.only()
    load.verify()


@contextlib.contextmanager
def repeating(action):
    """Repeats the action beside the caller; it must never fail."""
    over = threading.Event()

    def loop():
        while not over.wait(0.5):
            action()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(loop)
        try:
            yield
        finally:
            over.set()
        done.result()


def log_in(port, user="postgres", sql="select 1", **more):
    with contextlib.closing(psycopg2.connect(
            host="127.0.0.1", port=port, user=user, dbname="postgres",
            connect_timeout=30, **more)) as c:
        cur = c.cursor()
        cur.execute(sql)
        return cur.fetchall()


def succeeds(*arguments, **more):
    try:
        return bool(log_in(*arguments, **more))
    except psycopg2.Error:
        return False


def reads(gateway):
    return succeeds(gateway.port(), sql="select count(*) from works",
                    options="-c statement_timeout=3s")


def replace_options(argv, **options):
    new = {"--" + k.replace("_", "-"): v for k, v in options.items()}
    return ([a for a in argv if a.split("=")[0] not in new] +
            ["%s=%s" % kv for kv in new.items()])


@contextlib.contextmanager
def extra_gateway(cluster, **options):
    """A gateway with files of its own, which has read from the nodes."""
    pid_file = os.path.join(cluster.dir, "extra.pid")
    p = Process(pid_file, replace_options(
        cluster.gateways[0].argv, listen="127.0.0.1:%d" % free_ports(1),
        http_listen="", threads=1, pid_file=pid_file, **options))
    p.start()
    try:
        wait_for(lambda: reads(p), 60, "the extra gateway serves")
        yield p
    finally:
        if p.alive():
            p.kill()


def cut_links(cluster):
    """A busy machine can also break links, but for another reason."""
    return [lines(p, "event=broken", why) for p in cluster.gateways
            for why in ("closed by peer", "reset", "was removed", "certificate")]


def await_refusal(gateway):
    """Its open connections are closed, and its new ones refused. It is then
    stopped, because its handshakes would slow down a busy machine."""
    wait_for(lambda: lines(gateway, "refused this program's TLS certificate"), 60,
             "the gateway is refused")
    # An earlier refusal may have had another cause.
    wait_for(lambda: not reads(gateway), 15, "the old certificate gives no access")
    gateway.kill()


def listed(cluster, secret):
    """Maps each state and fingerprint to the number of processes that have it."""
    return collections.Counter(r[2:4] for r in view(cluster) if r[1] == secret)


def states(cluster, secret):
    return sorted((state, n) for (state, _), n in listed(cluster, secret).items())


# ---- the cluster key ----

@claim
def the_embedded_server_changes_its_key():
    with Cluster(nodes=0, gateways=1) as cluster:
        path = os.path.join(cluster.dir, "data", "cluster.key")
        old, new = read(path), new_key()
        first = listed(cluster, "cluster key")
        began = len(cluster.log_lines("gateway-1.log"))
        for text, said in ((new, "lacks the key that is in use"),
                           (new + "\nprevious " + old[:40], "after the word"),
                           ("", "hexadecimal digits")):
            write(path, text)
            reload(cluster.gateways, "event=reload_failed", said)
        equal(listed(cluster, "cluster key"), first)
        log_in(cluster.port, sql="select 1 as pwd", options="-c log_statement=all")
        line, = lines(cluster.gateways[0], "event=encrypted_statement")
        decrypt = "select skaidb.decrypt_log('%s'%%s)" % line.split('"')[-2]
        write(path, new + "\nprevious " + old)
        reload(cluster.gateways, "event=cluster_key_reloaded")
        await_unused_previous_key(cluster)
        equal(cluster.query(decrypt % ""), [("select 1 as pwd",)])
        write(path, new)
        reload(cluster.gateways, "event=cluster_key_reloaded", "previous=none")
        equal(cluster.refusal(decrypt % "").pgcode, "22023")
        equal(cluster.query(decrypt % (", decode('%s', 'hex')" % old.strip())),
              [("select 1 as pwd",)])
        equal(states(cluster, "cluster key"), [("current", 2)])
        check(listed(cluster, "cluster key") != first)
        equal([x for x in cluster.log_lines("gateway-1.log")[began:]
               if "event=broken" in x], [])
        for key in old.strip(), new:
            equal(lines(cluster.gateways[0], key[:16]), [])
        cluster.query("create role plain login")
        check(not succeeds(cluster.port, "plain", "table skaidb.secrets"))
        cluster.query("grant pg_monitor to plain")
        check(succeeds(cluster.port, "plain", "table skaidb.secrets"))


def salt_of(port, user):
    """The salt that a login as this role is offered."""
    with socket.create_connection(("127.0.0.1", port), 30) as sock:
        body = struct.pack("!I", 3 << 16) + b"user\0%s\0\0" % user
        sock.sendall(struct.pack("!I", len(body) + 4) + body)
        receive(sock)
        sock.sendall(sasl_first(b"SCRAM-SHA-256", b"n,,n=,r=nonce"))
        return re.search(rb",s=([^,]+)", receive(sock))[1]


@claim
def the_salt_of_an_unknown_role_outlasts_the_key_and_an_upgrade():
    seen = set()
    for nodes, level in (0, None), (0, 10), (1, 10):
        with tempfile.NamedTemporaryFile("w") as rules:
            print("host all postgres all trust\nhost all all all scram-sha-256",
                  file=rules, flush=True)
            with mock.patch.dict(os.environ, SKAIDB_HBA_FILE=rules.name), Cluster(
                    nodes, 1, groups=1, level=level) as cluster:
                salts = [salt_of(cluster.port, name) for name in (b"ghost", b"spook")]
                seen.update(salts)
                if level:
                    cluster.stop()
                    cluster.settings = {}
                    cluster.start()
                    cluster.raise_level()
                equal(salt_of(cluster.port, b"ghost"), salts[0])
                path = (cluster.gateways[0].option("cluster-key-file") if nodes else
                        os.path.join(cluster.dir, "data", "cluster.key"))
                write(path, new_key() + " previous " + read(path))
                reload(cluster.gateways, "event=cluster_key_reloaded")
                equal(salt_of(cluster.port, b"ghost"), salts[0])
    equal(len(seen), 6)


@claim
def a_signal_during_the_start_reloads_afterwards():
    """The pid file is a pipe, so the start cannot end before the test reads it."""
    with Cluster(nodes=1, gateways=1) as cluster:
        key, pipe = (os.path.join(cluster.dir, "late." + x) for x in ("key", "pipe"))
        old = read(cluster.gateways[0].option("cluster-key-file")).strip()
        write(key, old)
        os.mkfifo(pipe)
        late = Process(os.path.join(cluster.dir, "late.pid"), replace_options(
            cluster.gateways[0].argv, listen="127.0.0.1:%d" % free_ports(1),
            http_listen="", threads=1, pid_file=pipe, cluster_key_file=key))
        late.start()
        try:
            wait_for(lambda: read("/proc/%d/wchan" % late.pid) == "wait_for_partner",
                     60, "the gateway opens its pid file")
            write(key, new_key() + " previous " + old)
            late.signal(signal.SIGHUP)
            read(pipe)
            wait_for(lambda: lines(late, "event=cluster_key_reloaded"), 60,
                     "the gateway reads the new key")
        finally:
            late.kill()


@contextlib.contextmanager
def waiting_for_a_row(cluster):
    """Two transactions span the block. One waits for the other's row lock."""
    cluster.query("create table held as select 0 as n")
    holder = cluster.connect(0)
    holder.cursor().execute("begin; update held set n = n + 1")
    with concurrent.futures.ThreadPoolExecutor(1) as pool, contextlib.closing(holder):
        waiter = pool.submit(cluster.query, "update held set n = n + 1", gateway=1,
                             options="-c statement_timeout=10min")
        yield
        check(not waiter.done(), "the wait has ended")
        holder.cursor().execute("commit")
        equal(waiter.result(), 1)
    equal(cluster.query("table held"), [(2,)])


@claim
def the_cluster_key_changes_under_load():
    with Cluster(nodes=3, gateways=2, groups=4) as cluster, loaded(cluster) as load:
        everyone = cluster.nodes + cluster.gateways
        old, new = read(everyone[0].option("cluster-key-file")).strip(), new_key()
        stale = os.path.join(cluster.dir, "stale.key")
        write(stale, old)
        with extra_gateway(cluster, cluster_key_file=stale) as outsider, \
                waiting_for_a_row(cluster):
            broken = cut_links(cluster)
            # Half of the first step, for as long as the operator likes.
            set_keys([cluster.gateways[0], cluster.nodes[1]], new, old)
            wait_for(lambda: cluster.query(
                "select from skaidb.secrets where node = 'skai2' and state = "
                "'current' and connections > 0"), 60, "the two use the new key", 0.3)
            load.wait_more(20)
            set_keys(cluster.nodes[::2] + cluster.gateways[1:], new, old)
            wait_for(lambda: states(cluster, "cluster key") == [
                ("current", 1), ("current", 5), ("previous", 5)], 30,
                "the view shows one process without the new key", 0.3)
            # Only the connections of that gateway may keep the old key.
            outsider.kill()
            await_unused_previous_key(cluster)
            outsider.start()
            wait_for(lambda: reads(outsider), 60, "the old key still works")
            check(connections(cluster, "cluster key", "previous") > 0)

            set_keys(everyone, new)
            wait_for(lambda: states(cluster, "cluster key") == [("current", 5)], 60,
                     "only the new key is left", 0.3)
            check(any(lines(p, "cluster key was removed") for p in cluster.nodes))
            check(not reads(outsider), "the old key still gives access")
            check(lines(outsider, "does not know the cluster key"))
            set_keys([outsider], new, old)
            wait_for(lambda: reads(outsider), 60, "a reload lets it in again")
            equal(cut_links(cluster), broken)


@claim
def a_node_may_be_down_during_a_change_of_the_key():
    with Cluster(nodes=3, gateways=1, groups=4) as cluster, loaded(cluster):
        absent, others = cluster.nodes[2], cluster.nodes[:2] + cluster.gateways
        old, new = read(absent.option("cluster-key-file")).strip(), new_key()
        own = os.path.join(cluster.dir, "absent.key")
        write(own, old)
        absent.argv = replace_options(absent.argv, cluster_key_file=own)

        def shown():
            return sorted(cluster.query(
                "select state from skaidb.secrets where node = 'skai3'"))

        absent.terminate(90)
        set_keys(others, new, old)
        equal(shown(), [("unreachable",)])
        absent.start()
        wait_for(lambda: shown() == [("current",)], 60, "it returns with the old key")
        wait_for(lambda: connections(cluster, "cluster key", "previous"), 60,
                 "its connections keep the first step incomplete")

        absent.terminate(90)
        await_unused_previous_key(cluster, "skai3")
        set_keys(others, new)
        absent.start()
        wait_for(lambda: lines(absent, "does not know the cluster key"), 60,
                 "it is refused")
        equal(shown(), [("unreachable",)])
        set_keys([absent], new, old)
        wait_for(lambda: shown() == [("current",), ("previous",)], 60,
                 "a reload brings it back")
        wait_for(lambda: not cluster.refusal(
            "set consistency 'all'; select count(*) from works"), 60, "it catches up")


# ---- TLS ----

@claim
def nodes_pause_between_handshakes_that_keep_failing():
    """Without a pause, two nodes make over 20 attempts in a second."""
    with Cluster(nodes=3, gateways=1, groups=1, options=("--tls",)) as cluster:
        host, port = cluster.nodes[2].option("listen").split(":")
        cluster.gateways[0].kill()
        cluster.nodes[2].terminate(90)
        with socket.create_server((host, int(port))) as server:
            server.settimeout(60)
            times = []
            while len(times) < 80:
                with server.accept()[0] as connection:
                    connection.recv(4096)
                times.append(time.monotonic())
        check(times[-1] - times[40] > 4, "40 attempts took", times[-1] - times[40])


def certificates(directory, *names):
    """Each name gets a server's certificate, and postgres a client's."""
    for arguments in [(directory, n, "localhost", "127.0.0.1") for n in names] + [
            ("--client", "postgres", directory)]:
        subprocess.run([MAKE, *arguments], check=True, stdout=subprocess.DEVNULL)
    return lambda name: os.path.join(directory, name)


def fingerprint(path):
    text = subprocess.check_output(
        ["openssl", "x509", "-in", path, "-noout", "-fingerprint", "-sha256"],
        text=True)
    return text.split("=")[1].replace(":", "")[:16].lower()


def https_status(process, roots):
    url = "https://%s/healthz" % process.option("http-listen")
    context = ssl.create_default_context(cafile=roots)
    with urllib.request.urlopen(url, context=context, timeout=30) as r:
        return r.status


@claim
def the_certificate_authority_changes_under_load():
    options = "--tls", "--http-port", str(free_ports())
    with mock.patch.dict(os.environ, SKAIDB_THREADS="1"), Cluster(
            nodes=2, gateways=2, groups=2, options=options) as cluster, loaded(cluster):
        everyone = cluster.nodes + cluster.gateways
        old = certificates(os.path.join(cluster.dir, "tls"), "extra")
        new = certificates(os.path.join(cluster.dir, "new"), "server")
        old_ca, old_id = read(old("ca.crt")), fingerprint(old("ca.crt"))
        both = new("both.crt")
        write(both, old_ca + read(new("ca.crt")))

        def client(files):
            return dict(sslmode="verify-full", sslrootcert=both,
                        sslcert=files("postgres.crt"), sslkey=files("postgres.key"))

        def new_requests():
            log_in(cluster.port, sslmode="verify-full", sslrootcert=both)
            equal(https_status(cluster.nodes[0], both), 200)

        def on_old_authority():
            return sum(r[4] or 0 for r in view(cluster) if r[3] == old_id)

        with repeating(new_requests), waiting_for_a_row(cluster), extra_gateway(
                cluster, tls_cert_file=old("extra.crt"), tls_key_file=old("extra.key"),
                tls_ca_file=both) as outsider:
            broken = cut_links(cluster)
            write(old("ca.crt"), read(both))
            reload(everyone, "event=certificate_reloaded")
            wait_for(lambda: states(cluster, "authority") == [("current", 5)] * 2, 60,
                     "all programs trust both authorities", 0.3)
            check(log_in(cluster.port, **client(old)))

            for kind in ".crt", ".key":
                write(old("skaidb-server" + kind), read(new("server" + kind)))
            reload(everyone, "event=certificate_reloaded")
            outsider.kill()
            wait_for(lambda: on_old_authority() == 0, 90,
                     "no connection was opened with the old authority", 0.3)
            outsider.start()
            wait_for(lambda: reads(outsider), 60, "the old authority still works")
            check(on_old_authority() > 0)

            write(old("ca.crt"), read(new("ca.crt")))
            reload(everyone, "event=certificate_reloaded")
            await_refusal(outsider)
            wait_for(lambda: listed(cluster, "authority") == {
                ("current", fingerprint(new("ca.crt"))): 4}, 90,
                "only the new authority is left", 0.3)
            check(log_in(cluster.port, **client(new)))
            check(not succeeds(cluster.port, **client(old)), "an old client got in")
            equal(https_status(cluster.gateways[0], new("ca.crt")), 200)
            equal(cut_links(cluster), broken)


def revoke(files, *names):
    write(files("ca.conf"),
          "[ca]\ndefault_ca = ours\n[ours]\ndatabase = index\ndefault_md = sha256\n"
          "certificate = ca.crt\nprivate_key = ca.key\n")
    write(files("index"), "")
    for step in [["-revoke", n + ".crt"] for n in names] + [
            ["-gencrl", "-crldays", "9", "-out", "ca.crl"]]:
        subprocess.run(["openssl", "ca", "-config", "ca.conf", *step], cwd=files(""),
                       check=True, stderr=subprocess.DEVNULL)


@claim
def a_revocation_closes_open_connections_and_a_wrong_file_does_not():
    with Cluster(nodes=1, gateways=1, groups=1, options=("--tls",)) as cluster:
        node, gateway = cluster.nodes[0], cluster.gateways[0]
        files = certificates(os.path.join(cluster.dir, "tls"), "extra")
        foreign = certificates(os.path.join(cluster.dir, "foreign"))
        revoke(files)
        node.terminate()
        node.start("--tls-crl-file=" + files("ca.crl"))
        cluster.wait_works()
        with extra_gateway(cluster, tls_cert_file=files("extra.crt"),
                           tls_key_file=files("extra.key")) as revoked:
            closed = lines(gateway, "closed by peer")
            right = read(files("ca.crt"))
            # New connections will fail, so this session's thread opens its own now.
            cur = cluster.connect().cursor()
            cur.execute("table works; table skaidb.secrets")
            write(files("ca.crt"), read(foreign("ca.crt")))
            reload([node], "event=certificate_not_trusted")
            # Longer than the interval of the node's checks.
            cur.execute("select pg_sleep(2.5); table works")
            wait_for(lambda: cur.execute(
                "select from skaidb.secrets where state = 'removed'") or cur.rowcount,
                30, "the view shows the connections", 0.3)

            write(files("ca.crt"), right)
            revoke(files, "extra")
            reload([node], "event=certificate_reloaded")
            await_refusal(revoked)
            check(lines(node, "certificate revoked"))
            equal(states(cluster, "revocation list"), [("current", 1)])
            cur.execute("table works")
            equal(lines(gateway, "closed by peer"), closed)


# ---- passwords ----

def http_status(gateway, user, password):
    token = base64.b64encode(("%s:%s" % (user, password)).encode()).decode()
    request = urllib.request.Request(
        "http://%s/config" % gateway.option("http-listen"),
        headers={"Authorization": "Basic " + token})
    try:
        with urllib.request.urlopen(request, timeout=30) as r:
            return r.status
    except urllib.error.HTTPError as e:
        return e.code


@contextlib.contextmanager
def with_passwords():
    """Only postgres is trusted."""
    with tempfile.NamedTemporaryFile("w") as rules:
        rules.write("host all postgres 127.0.0.1/32 trust\n"
                    "host all all 127.0.0.1/32 scram-sha-256\n")
        rules.flush()
        with Cluster(nodes=1, gateways=2, groups=1, options=(
                "--hba-file", rules.name, "--http-port", str(free_ports()))) as cluster:
            yield cluster


@claim
def two_logins_change_a_password_under_load():
    with with_passwords() as cluster, loaded(cluster):
        cluster.query("create role app in role pg_monitor; "
                      "create role app1 login password 'old' in role app")
        login, in_use = ["app1", "old"], threading.Lock()

        def application():
            with in_use:
                for g in cluster.gateways:
                    log_in(g.port(), login[0], password=login[1])
                    equal(http_status(g, *login), 200)

        application()
        session = psycopg2.connect(host="127.0.0.1", port=cluster.port + 1,
                                   user="app1", password="old", dbname="postgres")
        with repeating(application), contextlib.closing(session):
            cluster.query("create role app2 login password 'new' in role app")
            with in_use:
                login[:] = "app2", "new"
            cluster.query("alter role app1 password null")
            for g in cluster.gateways:
                check(not succeeds(g.port(), "app1", password="old"))
                equal(http_status(g, "app1", "old"), 401)
            session.cursor().execute("select 1")
            cluster.query("select pg_terminate_backend(pid, 30000) "
                          "from pg_stat_activity where usename = 'app1'")
            with contextlib.suppress(psycopg2.Error):
                session.cursor().execute("select 1")
            check(session.closed, "the old session goes on")
            application()


@claim
def a_subscription_changes_its_password_under_load():
    with with_passwords() as cluster, loaded(cluster) as load:
        source = "host=127.0.0.1 port=%d dbname=postgres user=feed password=" % (
            cluster.port)
        cluster.query("create role feed login replication password 'old'; "
                      "grant select on load to feed; "
                      "create publication p for table load")
        cluster.query("create database replica")
        replica = psycopg2.connect(host="127.0.0.1", port=cluster.port, user="postgres",
                                   dbname="replica")
        replica.autocommit = True
        cur = replica.cursor()

        def catches_up():
            load.wait_more(10)
            rows = set(cluster.query("select w, s from load"))
            wait_for(lambda: cur.execute("select w, s from load") or
                     rows <= set(cur.fetchall()), 60, "the rows arrive", 0.3)

        def senders():
            return cluster.query("select active_pid from pg_replication_slots")

        cur.execute("create table load (w int, s int, t text, primary key (w, s))")
        cur.execute("create subscription s connection %s publication p",
                    (source + "old",))
        catches_up()
        before = senders()
        cluster.query("alter role feed password 'new'")
        cur.execute("alter subscription s connection %s", (source + "new",))
        wait_for(lambda: senders() not in (before, [(None,)]), 60, "it logs in again")
        catches_up()
        check(not succeeds(cluster.port, "feed", password="old"))
        replica.close()


# ---- the backup key ----

def verifies(address, *keys):
    path = new_path()
    write(path, "\n".join(keys))
    return subprocess.run(
        [program("skaidb"), "--verify-backup=" + address, "--backup-key-file=" + path],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0


def key_id(path):
    with open(path, "rb") as f:
        return f.read(20)[12:].hex()


@claim
def the_backup_key_changes_while_the_archive_runs():
    old, new, keys, scheduled = new_key(), new_key(), new_path(), new_path()
    write(keys, old)
    with archived(1, backup_key_file=keys, backup_to=scheduled,
                  backup_schedule="@every 2s") as cluster:
        with loaded(cluster):
            everyone = cluster.nodes + cluster.gateways
            wait_archived(cluster, now(cluster))
            write(keys, new)
            reload(everyone, "event=reload_failed", "lacks the key that is in use")
            write(keys, old + "\n" + new)
            reload(everyone, "event=keys_reloaded")
            equal(states(cluster, "backup key"), [("current", 2), ("previous", 2)])
            write(keys, new + "\n" + old)
            reload(everyone, "event=keys_reloaded")
            new_id, = (f for state, f in listed(cluster, "backup key")
                       if state == "current")
            for file in cluster.archive + "/HEAD", scheduled + "/SCHEDULE":
                wait_for(lambda: key_id(file) == new_id, 60, file + " has the new key")
            backup = new_path()
            cluster.query("backup to %s", (backup,))
        equal(lines(cluster.gateways[0], "area=archive", "event=failed"), [])
        cluster.stop()
        check(verifies(backup, new) and not verifies(backup, old))
        check(verifies(cluster.archive, new, old))
        check(not verifies(cluster.archive, old))


if __name__ == "__main__":
    main()
