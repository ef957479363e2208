#!/usr/bin/python3
"""Client authentication: the bootstrap password, the rule file, TLS logins, the
limits of the handshake, and connection limits."""
import concurrent.futures
import getpass
import os
import ssl
import struct
import tempfile

from lib import Cluster, main
from authentication_lib import (ADMIN, SSL_REQUEST, answer, expect_fatal, fails,
                                receive, rows, sasl_first, server, startup)
from claims import check, claim, equal, wait_for

import psycopg2

PASSWORD = "first \u2168 pass"  # SASLprep turns the numeral into IX


@claim
def the_bootstrap_password_opens_a_new_cluster():
    with server() as s:
        file = s.write("password", "\ufeff" + PASSWORD + "\r\nignored\n")
        options = ("--trust-local=off", "--bootstrap-user=boss",
                   "--bootstrap-password-file=" + file)
        s.start(*options)
        s.admits("postgres", password=PASSWORD)
        s.admits("boss", password="first IX pass", host=s.dir)
        for user in ("postgres", "nobody"):
            s.refuses('FATAL:  password authentication failed for user "%s"\n'
                      % user, user)
        s.sql("alter role boss password 'second'", password=PASSWORD)
        s.process.kill()
        os.remove(file)
        s.start(*options)
        s.admits("boss", password="second")
        log = s.log()
        check('user="nobody"' in log and "the role does not exist" in log, log)
        check("first" not in log and "loopback_trusted" not in log, log)


@claim
def unusable_settings_stop_the_start():
    with server() as s:
        for option, text, message in [
                ("bootstrap-password-file", "\n", "is empty"),
                ("hba-file", "# nothing\n", "contains no entries"),
                ("hba-file", ADMIN + "host all all all pam\n",
                 'file:2: invalid authentication method "pam"'),
                ("hba-file", "local all all peer map=m", "requires the setting")]:
            status, said = s.process.run(
                "--%s=%s" % (option, s.write("file", text)))
            check(status == 1 and message in said, status, said)
            check(not os.path.exists(s.path("data/VERSION")), "made a cluster")
        _, said = s.process.run("--bootstrap-password=hush", "--print-config")
        check("bootstrap_password" in said and "hush" not in said, said)


@claim
def risky_settings_are_logged():
    with server() as s:
        s.start("--trust-local=off")
        check("event=no_password" in s.log(), s.log())
        check("key_file_permissions" not in s.log(), s.log())
        s.process.kill()
        os.chmod(s.path("data/cluster.key"), 0o644)
        s.start()
        s.admits("postgres")
        for event in ("loopback_trusted", "key_file_permissions"):
            check("event=" + event in s.log(), s.log())
        s.refuses("does not exist", 'x"\nlevel=error')
        check('user="x\\"\\nlevel=error"' in s.log(), s.log())


@claim
def the_first_matching_rule_decides():
    with server() as s:
        s.start("--hba-file=" + s.write("hba", ADMIN + """
            local all      all                 peer map=os
            host  all      eve    all          reject
            host  postgres +staff 127.0.0.0/8  md5
            host  all      plain  samehost     password
            host  open     all    127.0.0.1/32 trust
            host  vault    all    all          scram-sha-256
            """), "--log-connections", "--ident-file=" + s.write(
                "ident", "os %s ann\n" % getpass.getuser()))
        s.sql("create role staff; create user eve;"
              "create user ann password 'a' in role staff;"
              "create user plain password '%s'" % PASSWORD)
        for name in ("open", "vault", "other"):
            s.sql("create database " + name)
        s.admits("ann", password="a")
        s.admits("plain", password=PASSWORD)
        s.admits("ann", host=s.dir)
        s.refuses('Peer authentication failed for user "eve"', "eve", host=s.dir)
        s.refuses("password authentication failed", "plain")
        s.refuses('pg_hba.conf rejects connection for host "127.0.0.1", user '
                  '"eve", database "open", no encryption', "eve", dbname="open")
        s.refuses('no pg_hba.conf entry for host "127.0.0.1"', "postgres")
        s.refuses("not permitted to log in", "staff", dbname="open")
        trusted = s.connect("ann", dbname="open")
        fails("requires a different authentication", rows, trusted, "use vault")
        fails("no pg_hba.conf entry", rows, trusted, "use other")
        equal(rows(trusted, "select current_database()"), [("open",)])
        rows(s.connect("ann", password="a"), "use vault")
        check("hba:7" in s.log() and "hba_line=5 method=md5" in s.log(), s.log())


@claim
def objects_of_another_database_need_the_right_to_connect():
    with server() as s:
        rules = ADMIN + "host postgres all all trust\nhost vault all all %s\n"
        s.start("--hba-file=" + s.write("hba", rules % "trust"))
        s.sql("create user ann")
        s.sql("create database vault")
        [(oid,)] = s.sql("create table t (id serial); grant all on t, t_id_seq to ann;"
                         "select 't_id_seq'::regclass::oid", dbname="vault")
        uses = ("table vault.t", "insert into vault.t default values",
                "truncate vault.t", "create temp view v as table vault.t",
                "select nextval('vault.t_id_seq')", "select setval(%d, 9)" % oid)

        def all_fail(message):
            for text in uses:
                fails(message, s.sql, text, "ann", host="127.0.0.1")

        for text in uses:
            s.sql(text, "ann", host="127.0.0.1")
        s.reload(rules % "reject")
        all_fail("rejects connection")
        s.reload(rules % "scram-sha-256")
        all_fail("requires a different authentication")
        s.reload(rules % "trust")
        s.sql("alter database vault allow_connections false")
        all_fail("not currently accepting connections")
        s.sql("revoke connect on database vault from public")
        all_fail("permission denied for database vault")


@claim
def temporary_functions_belong_to_their_role():
    with server() as s:
        s.start()
        c = s.connect()
        define = ("create or replace function pg_temp.%s() returns text security %s "
                  "language plpgsql as 'begin return current_user; end'")
        rows(c, "create role ann; create role bo; set role ann")
        rows(c, define % ("d", "definer") + ";" + define % ("i", "invoker"))
        equal(rows(c, "select pg_temp.d()"), [("ann",)])
        rows(c, "set role bo")
        equal(rows(c, "select pg_temp.i()"), [("bo",)])
        fails("must be owner of function", rows, c, define % ("i", "invoker"))
        fails("must be owner of function", rows, c, "drop function pg_temp.i")
        rows(c, "reset role;" + define % ("d", "definer"))
        equal(rows(c, "select pg_temp.d()"), [("ann",)])
        rows(c, "set role ann; drop function pg_temp.d, pg_temp.i")


@claim
def a_reload_keeps_the_old_rules_if_the_new_ones_are_bad():
    with server() as s:
        s.start("--hba-file=" + s.write("hba", ADMIN))
        s.sql("create user ann")
        s.refuses("no pg_hba.conf entry", "ann")
        s.reload(ADMIN + "host a,postgres ann 127.0.0.0/8 trust\n")
        s.admits("ann")
        s.reload(ADMIN + "host a,b ann 127.0.0.0/8 reject\nhost all\n",
                 "reload_failed")
        s.admits("ann")
        equal(s.sql("select * from pg_hba_file_rules order by 1"), [
            (1, "local", ["all"], ["postgres"], None, None, "trust", None, None),
            (2, "host", ["a", "b"], ["ann"], "127.0.0.0", "255.0.0.0", "reject",
             None, None),
            (3,) + (None,) * 7 + ("end-of-line before role specification",)])
        ann = s.connect("ann")
        for text in ("select pg_reload_conf()", "table pg_hba_file_rules"):
            fails("permission denied", rows, ann, text)
        s.write("hba", ADMIN)
        (before,), = s.sql("select now()")
        equal(s.sql("select pg_reload_conf()"), [(True,)])
        wait_for(lambda: s.sql("select pg_conf_load_time()")[0][0] > before, 20,
                 "the reload")
        s.refuses("no pg_hba.conf entry", "ann")
        equal(rows(ann, "select 1"), [(1,)])


@claim
def tls_can_be_required_with_certificates_and_channel_binding():
    with server() as s:
        s.start("--tls-clients=required", *s.tls_options("ann", "bob"),
                "--ident-file=" + s.write("ident", 'dn "/^CN=(.*)$" app_\\1'),
                "--hba-file=" + s.write("hba", ADMIN + """
            hostssl all ann     all cert
            hostssl all app_bob all cert clientname=DN map=dn
            hostssl all bob     all scram-sha-256 clientcert=verify-full
            hostssl all any     all trust clientcert=verify-ca
            host    all all     all scram-sha-256
            """))
        s.sql("create user ann; create user app_bob; create user \"any\";"
              "create user bob password 'b'; create user sue password 's'")
        ann, bob = s.certificate("ann"), s.certificate("bob")
        s.refuses("requires SSL", "sue", password="s")
        s.admits("sue", password="s", sslmode="require", channel_binding="require")
        s.admits("sue", password="s", sslmode="require", channel_binding="disable")
        s.admits("app_bob", **bob)
        s.admits("bob", password="b", **bob)
        s.admits("any", **bob)
        s.refuses("valid client certificate", "any", sslmode="require")
        s.refuses("certificate authentication failed", "ann", **bob)
        s.refuses("certificate authentication failed", "app_bob", **ann)
        s.refuses("password authentication failed", "bob", password="b", **ann)
        s.refuses("password authentication failed", "bob", **bob)
        c = s.connect("ann", **ann)
        equal(rows(c, "show ssl"), [("on",)])
        equal(s.sql("select ssl, version, bits > 0, client_dn, client_serial > 0"
                    " from pg_stat_ssl where pid in (pg_backend_pid(), %d)"
                    " order by 1" % c.get_backend_pid()),
              [(False, None, None, None, None),
               (True, "TLSv1.3", True, "/CN=ann", True)])


@claim
def tampering_with_tls_is_detected():
    with server() as s:
        s.start("--trust-local=off", "--bootstrap-password=x", *s.tls_options())
        sock = s.socket()
        sock.sendall(SSL_REQUEST + startup(b"postgres"))
        expect_fatal(sock, b"08P01", b"unencrypted data after SSL request")
        for mechanism, header, sqlstate in [
                (b"SCRAM-SHA-256", b"y,,", b"28000"),
                (b"SCRAM-SHA-256-PLUS", b"n,,", b"08P01"),
                (b"SCRAM-SHA-256-PLUS", b"p=tls-unique,,", b"08P01"),
                (b"SCRAM-SHA-256-PLUS", b"p=tls-server-end-point,,", None)]:
            sock = s.socket()
            sock.sendall(SSL_REQUEST)
            equal(sock.recv(1), b"S")
            sock = ssl.create_default_context(
                cafile=s.path("ca.crt")).wrap_socket(
                    sock, server_hostname="127.0.0.1")
            sock.sendall(startup(b"postgres"))
            check(b"SCRAM-SHA-256-PLUS" in receive(sock), "binding is not offered")
            sock.sendall(sasl_first(mechanism, header + b"n=,r=abc"))
            if sqlstate:
                expect_fatal(sock, sqlstate)
                continue
            nonce = receive(sock)[4:].split(b",")[0]
            sock.sendall(answer(b"c=b3RoZXI=,%s,p=%s=" % (nonce, b"A" * 43)))
            expect_fatal(sock, b"28000", b"channel binding check failed")


@claim
def one_deadline_and_one_size_limit_cover_the_handshake():
    with server() as s:
        s.start("--trust-local=off", "--authentication-timeout=2s")
        silent, halfway, large, greedy, query = (s.socket() for _ in range(5))
        for sock in (halfway, large, greedy, query):
            sock.sendall(startup(b"postgres"))
            receive(sock)
        large.sendall(b"p" + struct.pack("!I", 65530))
        expect_fatal(large, b"08P01", b"at most 65536 bytes")
        query.sendall(b"Q" + struct.pack("!I", 1 << 29))
        expect_fatal(query, b"08P01", b"expected password response")
        greedy.sendall(sasl_first(b"SCRAM-SHA-256", b"n,,n=,r=" + b"x" * 40000))
        receive(greedy)
        greedy.sendall(b"p" + struct.pack("!I", 40000))
        expect_fatal(greedy, b"08P01", b"at most 65536 bytes")
        for sock in (silent, halfway):
            expect_fatal(sock, b"57014", b"authentication due to timeout")


@claim
def connections_max_counts_logged_in_sessions_of_all_threads():
    with server() as s:
        s.start("--threads=3", "--connections-max=4",
                "--superuser-reserved-connections=1")
        admin = s.connect()
        rows(admin, "create user ann")
        silent = [s.socket() for _ in range(300)]
        expect_fatal(silent[0], b"53300", b"waiting to log in")
        held = [s.connect("ann") for _ in range(2)]
        s.refuses("remaining connection slots are reserved", "ann")
        held.append(s.connect())
        for _ in range(3):
            s.refuses("sorry, too many clients already", "postgres")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            cancelled = pool.submit(fails, "canceling statement", rows, held[0],
                                    "select pg_sleep(60)")
            wait_for(lambda: held[0].cancel() or cancelled.done(), 30, "a cancel")
            cancelled.result()
        held.pop().close()
        s.admits("postgres")
        s.process.terminate(8)  # does not wait for the silent connections


@claim
def silent_connections_do_not_use_up_the_file_descriptors():
    with server() as s:
        s.process.prefix = ["prlimit", "--nofile=300"]
        s.start()
        silent = [s.socket() for _ in range(400)]
        s.sql("create table t as select 1 as a", host="127.0.0.1")
        expect_fatal(silent[0], b"53300")
        # Sessions are not evicted, so the listener has to stop accepting.
        sessions, logged = [s.connect()], len(s.log())
        rows(sessions[0], "select a from t")
        while "limit of open files" not in s.log()[logged:]:
            sessions.append(s.connect())
        check(len(os.listdir("/proc/%d/fd" % s.process.pid)) < 280, "no reserve")
        equal(rows(sessions[0], "select a from t"), [(1,)])


@claim
def changes_and_limits_of_roles_hold_at_every_gateway():
    with tempfile.NamedTemporaryFile("w") as file:
        file.write("boot\n")
        file.flush()
        with Cluster(nodes=1, gateways=2, options=(
                "--trust-local=off", "--bootstrap-password-file",
                file.name)) as cluster:
            check_roles(cluster)


def check_roles(cluster):
    def login(gateway, password="a", dbname="postgres", user="ann"):
        c = psycopg2.connect(host="127.0.0.1", port=cluster.port + gateway,
                             user=user, password=password, dbname=dbname)
        c.autocommit = True
        return c

    admin = login(0, "boot", user="postgres")
    rows(admin, "create user ann password 'old'")
    rows(admin, "create database shop connection limit 1")
    for change, message in [
            ("alter role ann password 'b'", "password authentication failed"),
            ("alter role ann valid until '2001-01-01'", "password authentication"),
            ("alter role ann nologin", "not permitted to log in"),
            ("alter role ann connection limit 0", "too many connections for role"),
            ("revoke connect on database shop from public", "permission denied")]:
        rows(admin, "alter role ann login password 'a' valid until 'infinity'"
             " connection limit 2")
        login(1, dbname="shop").close()
        rows(admin, change)
        fails(message, login, 1, dbname="shop")
    rows(admin, "grant connect on database shop to ann")
    held = [login(0, dbname="shop")]
    fails('too many connections for database "shop"', login, 1, dbname="shop")
    held.append(login(1))
    fails('too many connections for database "shop"', rows, held[1], "use shop")
    for gateway in (0, 1):
        fails('too many connections for role "ann"', login, gateway)
    login(1, "boot", "shop", "postgres").close()
    held.pop(0).close()
    rows(held[0], "use shop")
    fails('too many connections for database "shop"', login, 0, dbname="shop")
    login(0).close()

    def attempt(i):
        try:
            return login(i % 2, "b", user="bob")
        except psycopg2.OperationalError as e:
            check("too many connections for role" in str(e), e)

    rows(admin, "create user bob password 'b' connection limit 3")
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        equal(len([c for c in list(pool.map(attempt, range(12))) if c]), 3)
    rows(admin, "drop role bob")
    fails("password authentication failed", login, 1, "b", user="bob")


if __name__ == "__main__":
    main()
