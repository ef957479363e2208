#!/usr/bin/python3
"""Parameters in PostgreSQL's terms: "-c" and postgresql.conf. The image's use of them
is in regress/operations/containers.py."""
import contextlib
import os
import signal
import stat
import tempfile

from hosts import sh
from lib import TOP, Process, free_ports, main, program
from claims import check, claim, equal, wait_for

import psycopg2


class Server(Process):
    def __init__(self, folder, *arguments):
        self.folder, self.number = folder, free_ports(1)
        super().__init__(folder + "/server.pid", [
            program("skaidb"), "-c", "data_directory=" + folder,
            "--default", "listen_addresses=127.0.0.1",
            "--default", "port=%d" % self.number, *arguments])

    def write(self, name, text):
        with open(os.path.join(self.folder, name), "wb") as f:
            f.write(text.encode(errors="surrogateescape"))

    def port(self):
        return self.number

    def connect(self, **more):
        c = psycopg2.connect("host=127.0.0.1 user=postgres", port=self.number, **more)
        c.autocommit = True
        return c

    def open(self):
        self.start()
        wait_for(lambda: not self.alive() or self.listens(), 60, "the server listens")
        check(self.alive(), self.text())
        self.session = self.connect()

    def rows(self, sql):
        cursor = self.session.cursor()
        cursor.execute(sql)
        return cursor.fetchall() if cursor.description else None

    def show(self, *names):
        return [self.rows("show " + name)[0][0] for name in names]

    def reload(self):
        before = self.rows("select pg_conf_load_time()")
        self.signal(signal.SIGHUP)
        wait_for(lambda: self.rows("select pg_conf_load_time()") != before, 30, "HUP")

    def text(self):
        with open(self.log) as f:
            return f.read()


@contextlib.contextmanager
def server(*arguments):
    """In the arguments, @ stands for the server's folder."""
    with tempfile.TemporaryDirectory(prefix="skaidb-conf.") as folder:
        s = Server(folder, *(word.replace("@", folder) for word in arguments))
        try:
            yield s
        finally:
            if s.alive():
                s.kill()


@claim
def mistakes_stop_the_start_except_in_the_data_directory():
    with server("--print-config") as s:
        for text, reason, always in (
                ("work_mem = 1 2", "conf:1: syntax error", False),
                ("\nwork_mem = much", "conf:2: invalid value", False),
                ("max_connections = 0", "outside the valid range", False),
                ("log_statement = some", "invalid value", False),
                ("storage.wal_buffers = 1", "unrecognized", False),
                ("app.name = '\udcff'", "not in UTF-8", False),
                ("standard_conforming_strings = off", "can only be on", False),
                ("synchronous_standby_names = '*'", "cannot be set", False),
                ("ssl_ciphers = ECDHE-RSA-AES256-GCM-SHA384", "cannot be set", False),
                ("data_directory = '/'", "cannot change data_directory", False),
                ("include none", "could not find", False),
                ("include 'postgresql.conf'", "includes are limited", True),
                ("a.b = 1\n" * 10001, "more than 10000", True),
                ("port = 65536", "invalid port", True),
                ("unix_socket_permissions = rw", "invalid value", True),
                ("session_preload_libraries = 'a, credcheck'", "restricts", True)):
            s.write("postgresql.conf", text)
            status, said = s.run("-c", "config_file=%s/postgresql.conf" % s.folder)
            check(status == 2 and reason in said, reason, "is not in", said)
            equal((text[:50], s.run()[0]), (text[:50], 2 if always else 0))


@claim
def each_source_overrides_the_one_before_also_after_a_reload():
    names = "lock_timeout", "work_mem", "statement_timeout", "max_connections"
    with server("-c", "config_file=@/main", "-c", "Statement-Timeout=1h",
                "--default", "lock_timeout=1s", "--default", "work_mem=1MB") as s:
        rest = "statement_timeout = 2h\ninclude_dir = 'd'\ninclude_if_exists 'none'\n"
        os.mkdir(s.folder + "/d")
        s.write("main", "work_mem 2MB # c\nmax_connections = 20\n" + rest)
        s.write("d/b.conf", "app.secret = 'it''s \\101#'\r\ntemp_file_limit = 2048\n")
        s.write("d/a.conf", "app.secret = early\n" +
                "".join("wal_%d = 1\n" % i for i in range(50)))
        s.open()
        equal(s.show(*names, "app.secret", "temp_file_limit"),
              ["1s", "2MB", "1h", "20", "it's A#", "2MB"])
        equal(s.text().count("event=ignored"), 50)
        equal(s.rows("select setting, sourceline, applied from pg_file_settings "
                     "where name in ('app.secret', 'wal_0') order by name"),
              [("********", 1, True), ("1", 2, False)])

        s.rows("alter system set work_mem = '3MB'")
        s.rows("alter system set statement_timeout = '3h'")
        check("-c statement_timeout overrides it" in s.session.notices[-1])
        s.write("main", "lock_timeout = 4s\nwork_mem = 4MB\nport = 1\n" + rest)
        s.reload()
        equal(s.show(*names), ["4s", "3MB", "1h", "1000"])
        equal(s.rows("select name from pg_settings where pending_restart"),
              [("listen",)])

        s.write("main", "lock_timeout = 5s\nmax_connections = 5\narchive_mode = on\n")
        s.reload()
        check("reload_failed" in s.text(), s.text())
        s.rows("alter system reset all")
        equal(s.show(*names), ["4s", "4MB", "1h", "1000"])


@claim
def the_parameters_of_tls_and_of_the_socket_restrict_access():
    with server("-c", "unix_socket_directories=@", "--trust-local=off",
                "-c", "hba_file=@/rules") as s:
        make = os.path.join(TOP, "contrib", "make-certificates")
        sh(make, s.folder, "server", "127.0.0.1")
        sh(make, "--client", "postgres", s.folder)
        s.write("rules", "hostssl all all all cert\n")
        group = 1234 if os.getuid() == 0 else os.getgid()
        s.write("postgresql.conf", "ssl = t\nssl_ca_file = 'ca.crt'\n"
                "ssl_min_protocol_version = 'TLSv1.3'\ntrust_local = on\n"
                "unix_socket_permissions = 0770\nunix_socket_group = %d\n" % group)
        s.start()
        wait_for(s.listens, 60, "the server listens")
        client = {"sslmode": "verify-full", "sslrootcert": s.folder + "/ca.crt",
                  "sslcert": s.folder + "/postgres.crt",
                  "sslkey": s.folder + "/postgres.key"}
        s.connect(**client).close()
        for change, reason in (({"ssl_max_protocol_version": "TLSv1.2"}, "version"),
                               ({"sslcert": "none"}, "certificate")):
            try:
                s.connect(**{**client, **change}).close()
                said = ""
            except psycopg2.OperationalError as e:
                said = str(e)
            check(reason in said, change, "gave", said)
        socket = os.stat("%s/.s.PGSQL.%d" % (s.folder, s.number))
        equal((stat.S_IMODE(socket.st_mode), socket.st_gid), (0o770, group))
        check("--trust-local overrides it" in s.text(), s.text())


if __name__ == "__main__":
    main()
