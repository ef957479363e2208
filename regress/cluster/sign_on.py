#!/usr/bin/python3
"""Logins through an LDAP directory, which is Debian's slapd or a mock that
misbehaves, and connections that begin with TLS."""
import base64
import contextlib
import glob
import http.client
import json
import os
import select
import socket
import ssl
import struct
import subprocess
import sys
import threading

from lib import TOP, Process, free_ports, main
from authentication_lib import (ADMIN, SSL_REQUEST, answer, expect_fatal, fails,
                                receive, rows, server, startup)
from claims import CannotRun, check, claim, equal, wait_for

BASE = "dc=example,dc=test"
PEOPLE = "ou=people," + BASE
SIMPLE = 'ldapprefix="uid=" ldapsuffix=",%s"' % PEOPLE
READER = 'ldapbinddn="cn=reader,%s" ldapbindpasswd="open sesame"' % BASE
SEARCH = 'ldapbasedn="%s" %s' % (BASE, READER)
REFUSED = "LDAP authentication failed for user"
ANN = {"password": "ann's wörd"}
ODD = 'o*(d)\\, "x"+é'
RUNNING, QUEUED = 16, 256  # base/blocking.h
SLAPD = "/usr/sbin/slapd"

# With bind_anon_dn, a bind with a name and no password succeeds.
SLAPD_CONF = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
allow bind_anon_dn
TLSCertificateFile {0}/slapd.crt
TLSCertificateKeyFile {0}/slapd.key
database ldif
suffix "{1}"
directory {0}/entries
access to attrs=userPassword by * auth
access to dn.subtree="ou=guests,{1}" by * read
access to * by users read by * auth
"""


def entries():
    def encoded(text):
        return base64.b64encode(text.encode()).decode()

    def account(uid, under, password, more=""):
        rdn = "".join("\\%02x" % b for b in uid.encode())
        return ("dn: uid=%s,%s\nobjectClass: account\n"
                "objectClass: simpleSecurityObject\nuid:: %s\nuserPassword:: %s\n%s"
                % (rdn, under, encoded(uid), encoded(password), more))

    def unit(name, under):
        return "dn: ou=%s,%s\nobjectClass: organizationalUnit\nou: %s\n" % (
            name, under, name)

    return "\n".join([
        "dn: %s\nobjectClass: domain\ndc: example\n" % BASE,
        "dn: cn=reader,%s\nobjectClass: person\ncn: reader\nsn: reader\n"
        "userPassword: open sesame\n" % BASE,
        unit("people", BASE), unit("guests", BASE), unit("former", PEOPLE),
        account("ann", PEOPLE, ANN["password"], "description: annie\n"),
        account(ODD, PEOPLE, "odd"), account("twin", PEOPLE, "twin"),
        account("twin", "ou=guests," + BASE, "twin"),
        account("gus", "ou=guests," + BASE, "gus"),
        account("old", "ou=former," + PEOPLE, "old")])


def certify(directory, *args):
    tool = os.path.join(TOP, "contrib", "make-certificates")
    subprocess.run([tool, directory, *args], check=True, capture_output=True)


class Directory:
    """A slapd on two addresses, of which its certificate names only the first."""

    def __init__(self, s):
        if not os.path.exists(SLAPD):
            raise CannotRun("slapd is not installed: contrib/deps test")
        self.port, self.tls_port = free_ports(1), free_ports(1)
        self.at = "ldapserver=127.0.0.1 ldapport=%d " % self.port
        os.mkdir(s.path("entries"))
        certify(s.dir, "slapd", "127.0.0.1")
        conf = s.write("slapd.conf", SLAPD_CONF.format(s.dir, BASE))
        subprocess.run([SLAPD, "-Tadd", "-f", conf], input=entries().encode(),
                       check=True)
        urls = ["%s://127.0.0.%d:%d" % (scheme, host, port) for host in (1, 2)
                for scheme, port in (("ldap", self.port), ("ldaps", self.tls_port))]
        self.process = Process(s.path("slapd.pid"), [
            SLAPD, "-d", "stats", "-f", conf, "-h", " ".join(urls)])

    def start(self):
        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.2", self.tls_port)) == 0

        self.process.start()
        wait_for(listens, 30, "slapd listens")

    def binds(self):
        with open(self.process.log, errors="replace") as f:
            return f.read().count(" BIND dn=")


@contextlib.contextmanager
def company(*options):
    with server() as s:
        d = Directory(s)
        try:
            d.start()
            s.http = free_ports(1)
            s.process.prefix = ["env", "LDAPTLS_CACERT=" + s.path("ca.crt")]
            s.start("--hba-file=" + s.write("hba", ADMIN), "--log-connections",
                    "--http-listen=127.0.0.1:%d" % s.http, *options)
            s.sql("create user ann password 'stored';"
                  "create user gus; create user twin; create user old;"
                  "create user sue password 'sue' in role pg_monitor")
            yield s, d
        finally:
            if d.process.alive():
                d.process.kill()


def use(s, options, before=""):
    s.reload(ADMIN + "host all sue all scram-sha-256\n" + before +
             "host all all all ldap %s\n" % options)


class Mock:
    """Accepts connections, sends `reply` after the first request, and hangs."""

    def __init__(self, reply=b""):
        self.port, self.reply, self.accepted, self.open = free_ports(1), reply, 0, set()
        self.address = "127.0.0.1:%d" % self.port
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            sock = self.listener.accept()[0]
            self.accepted += 1
            self.open.add(sock)
            threading.Thread(target=self.serve, args=(sock,), daemon=True).start()

    def serve(self, sock):
        with sock, contextlib.suppress(OSError):
            sock.recv(4096)
            sock.sendall(self.reply)
            while sock.recv(4096):
                pass
        self.open.remove(sock)


def begin_login(s, user, password):
    sock = s.socket()
    sock.sendall(startup(user))
    equal(receive(sock), struct.pack("!I", 3), "the request for a password")
    sock.sendall(answer(password + b"\0"))
    return sock


def send(s, path, user, password, body=None):
    login = base64.b64encode(("%s:%s" % (user, password)).encode()).decode()
    c = http.client.HTTPConnection("127.0.0.1", s.http, 60)
    c.request("POST" if body else "GET", path, body and json.dumps(body),
              {"Authorization": "Basic " + login, "Content-Type": "application/json"})
    return c


def request(*args):
    with contextlib.closing(send(*args)) as c:
        reply = c.getresponse()
        return reply.status, reply.read().decode()


@claim
def both_modes_check_the_password_at_the_directory():
    with company() as (s, d):
        url = 'ldapurl="ldap://127.0.0.1:%d/%%s" ' % d.port
        for options in (d.at + SIMPLE, d.at + SEARCH,
                        url % (BASE + "?uid?sub") + READER,
                        url % BASE + READER,
                        url % (PEOPLE + "??one?(uid=$username)") + READER):
            use(s, options)
            s.admits("ann", **ANN)
            for user, password in (("ann", "stored"), ("nobody", "x")):
                s.refuses(REFUSED, user, password=password)
            binds = d.binds()
            expect_fatal(begin_login(s, b"ann", b""), b"28P01", b"empty password")
            equal(d.binds(), binds)
        s.refuses(REFUSED, "old", password="old")  # below the scope "one"
        use(s, d.at + SEARCH)
        s.admits("old", password="old")
        s.refuses(REFUSED, "twin", password="twin")
        s.sql("alter role ann valid until '2001-01-01'; alter role old nologin;"
              "drop role gus; create user annie")
        s.admits("ann", **ANN)
        s.refuses("not permitted to log in", "old", password="old")
        s.refuses('role "gus" does not exist', "gus", password="gus")
        use(s, d.at + SEARCH + " ldapsearchattribute=description")
        s.admits("annie", **ANN)
        s.refuses(REFUSED, "ann", **ANN)
        use(s, d.at + 'ldapbasedn="ou=guests,%s"' % BASE)  # searches anonymously
        s.admits("twin", password="twin")


@claim
def the_log_has_the_reason_and_no_password():
    with company() as (s, d):
        use(s, d.at + SEARCH)
        s.admits("ann", **ANN)
        for user in ("twin", "nobody", "gus"):
            s.refuses(REFUSED + ' "%s"\n' % user, user, **ANN)
        use(s, d.at + SEARCH.replace("open", "wrong"))
        s.refuses(REFUSED, "ann", **ANN)
        for text in ("method=ldap", "the user is not unique", "the user does not exist",
                     'bind as \\"uid=gus', 'bind as \\"cn=reader'):
            check(text in s.log(), text, s.log())
        check("sesame" not in s.log() and "wörd" not in s.log(), s.log())


@claim
def a_name_stays_text_in_the_filter_and_the_dn():
    with company("--postgres-version=17") as (s, d):
        # Without escaping, each of these would find the entry with this password.
        wrong = {"an*": ANN["password"], "x)(uid=ann": ANN["password"],
                 "\\61nn": ANN["password"], "old,ou=former": "old"}
        for name in (ODD, *wrong):
            s.sql('create user "%s"' % name.replace('"', '""'))
        either = ' ldapsearchfilter="(|(uid=$username)(cn=$username))"'
        for options in (SIMPLE, SEARCH, SEARCH + either):
            use(s, d.at + options)
            s.admits(ODD, password="odd")
            for name, password in wrong.items():
                s.refuses(REFUSED, name, password=password)
            equal(s.sql("select system_user", "ann", host="127.0.0.1", **ANN),
                  [("ldap:uid=ann," + PEOPLE,)])


@claim
def the_certificate_of_the_directory_is_verified():
    with company() as (s, d):
        def modes(host):
            return ("ldapserver=%s ldapport=%d ldaptls=1 %s" % (host, d.port, SIMPLE),
                    "ldapserver=%s ldapport=%d ldapscheme=ldaps %s"
                    % (host, d.tls_port, SIMPLE),
                    'ldapurl="ldaps://%s:%d/%s?uid?sub" %s'
                    % (host, d.tls_port, BASE, READER))

        def none_gets_a_password(all_options):
            binds = d.binds()
            for options in all_options:
                use(s, options)
                s.refuses("No LDAP server is available", "ann", **ANN)
            equal(d.binds(), binds)

        for options in modes("127.0.0.1"):
            use(s, options)
            s.admits("ann", **ANN)
            s.refuses(REFUSED, "ann")
        none_gets_a_password(modes("127.0.0.2"))
        check("certificate is not trusted" in s.log(), s.log())
        certify(s.path("other"), "other")
        os.rename(s.path("ca.crt"), s.path("kept.crt"))
        none_gets_a_password(modes("127.0.0.1"))
        os.rename(s.path("other/ca.crt"), s.path("ca.crt"))
        none_gets_a_password(modes("127.0.0.1"))
        os.rename(s.path("kept.crt"), s.path("ca.crt"))
        s.admits("ann", **ANN)
        d.process.kill()
        s.write("slapd.conf", SLAPD_CONF.replace("\nTLS", "\n#").format(s.dir, BASE))
        d.process.argv[-1] = d.process.argv[-1].replace("ldaps:", "ldap:")
        d.start()
        none_gets_a_password(modes("127.0.0.1")[:1])
        check("could not start TLS" in s.log(), s.log())


@claim
def http_and_other_databases_follow_the_rule():
    with company("--http-auth") as (s, d):
        for name in ("same", "other", "stored"):
            s.sql("create database " + name)
        rules = ("host same all all ldap %s\nhost other all all ldap %s\n"
                 "host stored all all scram-sha-256\n"
                 % (SIMPLE + " " + d.at, d.at + SEARCH))
        use(s, d.at + SIMPLE, rules)
        c = s.connect("ann", **ANN)
        use(s, d.at + SIMPLE, rules)  # frees the rules that admitted the session
        rows(c, "use same")
        for name in ("other", "stored"):
            fails("requires a different authentication", rows, c, "use " + name)
        fails("requires a different authentication", rows,
              s.connect("ann", password="stored", dbname="stored"), "use same")
        status, text = request(s, "/query", "ann", ANN["password"],
                               {"sql": "select user"})
        equal((status, json.loads(text)["rows"]), (200, [["ann"]]))
        equal(request(s, "/metrics", "ann", ANN["password"])[0], 403)
        s.sql("grant pg_monitor to ann")
        # The monitoring pages ask a cached catalog.
        wait_for(lambda: request(s, "/metrics", "ann", ANN["password"])[0] != 403,
                 30, "the grant to reach the monitoring pages")
        paths = ("/cluster", "/metrics", "/status")
        for path in paths:
            for user, password, status in (
                    ("ann", ANN["password"], 200), ("ann", "stored", 401),
                    ("ann", "", 401), ("ann", "\0", 401), ("sue", "sue", 200),
                    (ODD, "odd", 401)):
                equal(request(s, path, user, password)[0], status, (path, password))
        d.process.kill()
        for path in paths:
            for password in (ANN["password"], "stored"):
                equal(request(s, path, "ann", password)[0], 503, path)
            equal(request(s, path, "sue", "sue")[0], 200, path)
        equal(rows(c, "select 1"), [(1,)])


@claim
def the_password_of_the_search_stays_secret():
    with server() as s:
        good = ADMIN + 'local all all ldap ldapurl="ldap://h/o=x?cn?one" %s\n' % READER
        s.start("--hba-file=" + s.write("hba", good))
        s.reload(good + "host all all all ldap ldapbindpasswd=open sesame\n",
                 "reload_failed")
        _, (options, _), (_, error) = s.sql(
            "select options, error from pg_hba_file_rules")
        equal(options, ["ldapserver=h", "ldapport=389", "ldapscheme=ldap",
                        "ldapbasedn=o=x", "ldapbinddn=cn=reader," + BASE,
                        "ldapbindpasswd=********", "ldapsearchattribute=cn",
                        "ldapscope=1"])
        check("ldapbindpasswd" in error and "sesame" not in error + s.log(), s.log())


@claim
def a_login_goes_on_to_the_next_server():
    with company() as (s, d):
        silent, spare = Mock(), Mock()
        use(s, 'ldapserver="127.0.0.1:%d %s 127.0.0.1:%d %s" %s'
            % (free_ports(1), silent.address, d.port, spare.address, SEARCH))
        for _ in range(3):
            s.admits("ann", **ANN)
        s.refuses(REFUSED, "ann")
        equal((silent.accepted, spare.accepted), (1, 0))
        equal(s.log().count("event=ldap_server_failed"), 2)


@claim
def a_broken_directory_admits_nobody_and_keeps_no_thread():
    success = bytes.fromhex("300c020101" "61070a0100" "04000400")
    cases = [(b"", ""), (b"", "ldapscheme=ldaps"), (b"", "ldaptls=1"),
             (success[:9], ""),
             (b"\x16\3\3\1\0\2", "ldapscheme=ldaps"),
             (success.replace(b"\x61", b"\x78"), "ldaptls=1"),  # and then no handshake
             (success.replace(b"\x61", b"\x65"), ""),  # the result of a search
             (success.replace(b"\2\1\1", b"\2\1\7"), ""),  # of another request
             (b"\x30\x84\x7f\xff\xff\xff" + bytes(99), ""),
             (b"HTTP/1.1 400 No\r\n\r\n", "")]
    mocks = [Mock(reply) for reply, _ in cases]
    control = Mock(success)
    rules = ["ldapserver=%s %s" % (m.address, c[1]) for m, c in zip(mocks, cases)]
    rules.append("ldapserver=" + control.address)
    with server() as s:
        s.start("--authentication-timeout=4s", "--hba-file=" + s.write(
            "hba", ADMIN + "".join("host all u%d all ldap %s %s\n" % (i, rule, SIMPLE)
                                   for i, rule in enumerate(rules))))
        s.sql(";".join("create user u%d" % i for i in range(len(cases) + 1)))
        s.admits("u%d" % len(cases))
        for sock in [begin_login(s, b"u%d" % i, b"x") for i in range(len(cases))]:
            expect_fatal(sock, b"28000", b"No LDAP server is available")
        equal([m.accepted for m in mocks], [1] * len(mocks))
        wait_for(lambda: not any(m.open for m in mocks), 20, "the connections end")


def blocking_threads(s):
    names = []
    for path in glob.glob("/proc/%d/task/*/comm" % s.process.pid):
        with contextlib.suppress(OSError), open(path) as f:
            names.append(f.read())
    return names.count("blocking\n")


@claim
def a_hanging_directory_holds_up_only_its_own_logins():
    with company("--authentication-timeout=600s") as (s, d):
        silent, extra = Mock(), 20
        use(s, d.at + SIMPLE,
            "host all gus all ldap ldapserver=%s %s\n" % (silent.address, SIMPLE))
        session = s.connect("ann", **ANN)
        waiting = [begin_login(s, b"gus", b"gus")
                   for _ in range(RUNNING + QUEUED + extra)]

        def answered():
            return select.select(waiting, [], [], 0)[0]

        wait_for(lambda: len(answered()) == extra and silent.accepted == RUNNING, 30,
                 "the queue overflows")
        for sock in answered():
            waiting.remove(sock)
            expect_fatal(sock, b"53300", b"waiting for the LDAP server")
        equal(rows(session, "select 1"), [(1,)])
        s.admits("sue", password="sue")
        s.admits("ann", **ANN)
        equal(request(s, "/cluster", "sue", "sue")[0], 200)
        equal((answered(), silent.accepted), ([], RUNNING))
        equal(blocking_threads(s), RUNNING + 1)
        s.process.terminate(20)
        equal(s.process.child.returncode, 0)
        expect_fatal(waiting[0], b"57P03")


@claim
def queued_logins_succeed_when_the_directory_returns():
    with company() as (s, d):
        use(s, d.at + SEARCH)
        d.process.pause()
        waiting = [begin_login(s, b"gus", b"gus" if i % 2 else b"no")
                   for i in range(60)]
        wait_for(lambda: blocking_threads(s) == RUNNING, 30, "all threads wait")
        d.process.resume()
        for sock in waiting[1::2]:
            equal(receive(sock), bytes(4), "AuthenticationOk")
        for sock in waiting[::2]:
            expect_fatal(sock, b"28000", REFUSED.encode())
        equal(blocking_threads(s), RUNNING)


@claim
def waiting_http_logins_leave_handlers_for_others():
    with company("--http-auth", "--http-connections-max=16", "--drain=1s") as (s, d):
        silent = Mock()
        use(s, "ldapserver=%s %s" % (silent.address, SIMPLE))
        waiting = []
        for path, allowed in (("/cluster", 4), ("/metrics", 2)):
            waiting += [send(s, path, "ann", "x") for _ in range(allowed)]
            wait_for(lambda: silent.accepted == len(waiting), 30, "the requests wait")
            status, text = request(s, path, "ann", "x")
            check(status == 503 and "waiting for the LDAP" in text, status, text)
            equal(request(s, path, "sue", "sue")[0], 200)
        s.process.terminate(20)
        equal(s.process.child.returncode, 0)


def serve_dns(sock, port):
    """Answers _ldap._tcp.example.test with one SRV record for localhost."""
    while True:
        query, peer = sock.recvfrom(512)
        question = query[12:query.index(b"\0", 12) + 5]
        known = question.startswith(b"\5_ldap\4_tcp\7example\4test\0")
        target = struct.pack("!3H", 0, 0, port) + b"\x09localhost\0"
        record = struct.pack("!3HIH", 0xc00c, 33, 1, 0, len(target)) + target
        header = struct.pack("!5H", 0x8180 if known else 0x8183, 1, known, 0, 0)
        sock.sendto(query[:2] + header + question + record * known, peer)


@claim
def dns_names_the_servers_that_a_rule_leaves_out():
    if "SKAIDB_OWN_RESOLVER" not in os.environ:
        unshare = ["unshare", "--net", "--mount"]
        if os.getuid() != 0:
            unshare.append("--map-root-user")
        if subprocess.run(unshare + ["true"], capture_output=True).returncode:
            raise CannotRun("this user cannot make a network namespace")
        p = subprocess.run(unshare + [sys.executable, __file__, "dns_names"],
                           env={**os.environ, "SKAIDB_OWN_RESOLVER": "1"},
                           capture_output=True, text=True)
        check(p.returncode == 0, p.stdout, p.stderr)
        return
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with company() as (s, d), socket.socket(type=socket.SOCK_DGRAM) as dns:
        resolver = s.write("resolv.conf", "nameserver 127.0.0.1\n")
        subprocess.run(["mount", "--bind", resolver, "/etc/resolv.conf"], check=True)
        dns.bind(("127.0.0.1", 53))
        threading.Thread(target=serve_dns, args=(dns, d.port), daemon=True).start()
        for options in (SEARCH, 'ldapurl="ldap:///%s??sub" %s' % (BASE, READER)):
            use(s, options)
            s.admits("ann", **ANN)
        for base in ("dc=unknown,dc=test", "o=company"):
            use(s, 'ldapbasedn="%s"' % base)
            s.refuses("No LDAP server is available", "ann", **ANN)
        equal(s.log().count("could not find DNS SRV records"), 2)


def secured(s, sock, *protocols, before=b"", first=None):
    """Logs in over TLS, and returns the selected protocol and the start of the reply.
    The hello follows `before` in one packet, which ends after `first` bytes."""
    context = ssl.create_default_context(cafile=s.path("ca.crt"))
    context.set_alpn_protocols(protocols)
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context.wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")

    def until_done(step):
        nonlocal before, first
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                data = before + outgoing.read()
                sock.sendall(data[:first])
                if first:
                    s.sql("select")  # lets the server read the first piece
                    sock.sendall(data[first:])
                before, first = b"", None
                data = sock.recv(65536)
                incoming.write(data) if data else incoming.write_eof()

    until_done(tls.do_handshake)
    tls.write(startup(b"postgres"))
    return tls.selected_alpn_protocol(), until_done(lambda: tls.read(9))


@claim
def a_client_may_begin_with_tls():
    admitted = b"R" + struct.pack("!II", 8, 0)
    with server() as s:
        tls = s.tls_options()
        rules = "--hba-file=" + s.write("hba", ADMIN + "hostssl all all all trust\n")
        s.start(rules, *tls)
        for first in (None, 1, 30):
            equal(secured(s, s.socket(), "h2", "postgresql", first=first),
                  ("postgresql", admitted))
        for protocols, logged in (((), "by ALPN"),
                                  (("h2",), "no application protocol")):
            with contextlib.suppress(ssl.SSLError, ConnectionError):
                equal(secured(s, s.socket(), *protocols), (None, b""))
            wait_for(lambda: logged in s.log(), 20, logged)
        for protocol, selected in (("postgresql", "postgresql"), ("h2", None)):
            sock = s.socket()
            sock.sendall(SSL_REQUEST)
            equal(sock.recv(1), b"S")
            equal(secured(s, sock, protocol), (selected, admitted))
        for garbage in (b"\x16\3\1\0\5abc", b"\x16" * 100000):
            with s.socket() as sock, contextlib.suppress(ConnectionError):
                sock.sendall(garbage)
        s.sql("create publication p")
        subscribe = ("create subscription s connection 'host=127.0.0.1 port=%d %%s "
                     "sslnegotiation=direct' publication p with (create_slot = false, "
                     "enabled = false, slot_name = none)" % s.port)
        fails("needs the sslmode", s.sql, subscribe % "")
        s.sql(subscribe % "sslmode=require")
        s.process.kill()
        s.start(rules, *tls, "--proxy-from=127.0.0.1")
        equal(secured(s, s.socket(), "postgresql",
                      before=b"PROXY TCP4 127.0.0.9 127.0.0.1 1 2\r\n"),
              ("postgresql", admitted))
        s.process.kill()
        s.start()
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            check(not secured(s, s.socket(), "postgresql"), "TLS is off")
        wait_for(lambda: "tls.clients is off" in s.log(), 20, "the reason is logged")


if __name__ == "__main__":
    main()
