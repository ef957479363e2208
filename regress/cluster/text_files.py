#!/usr/bin/python3
"""The files that an operator writes, with the line ends and encodings of editors."""
import os
import subprocess
import tempfile
from pathlib import Path

from lib import TOP, Process, free_ports, main, program
from claims import check, claim, equal, wait_for
from replication_lib import Database
from s3_lib import KEY_ID, SECRET, MockS3

BOM = "\ufeff"
PASSWORD = "pass word"
# A reader that misses a line end takes the rest of the file for a comment. One that
# misses the byte order mark takes the wrong profile, or runs the \echo line.
FILES = {
    "skaidb.conf": "# %s\n# %s\nconnections_max = 77\n" % ("x" * 150, "y" * 150),
    "postgresql.conf": "# comment\nwork_mem = 7MB # comment\napp.name = 'a b'\n",
    "pg_hba.conf": "# comment\nlocal all all peer map=m\nhost all all \\\n"
                   " 127.0.0.1/32 scram-sha-256\n",
    "pg_ident.conf": "# comment\nm ann postgres\nm bob postgres\n",
    "password": PASSWORD + "\nignored\n",
    "backup.key": "# comment\n%s\n  %s\n" % ("1" * 64, "2" * 64),
    "credentials": "[other]\naws_session_token = wrong\n[default] # comment\n"
                   "aws_access_key_id = %s\naws_secret_access_key = '%s'\n"
                   % (KEY_ID, SECRET),
    "e.control": "# comment\ndefault_version = '2'\ncomment = 'text'\n",
    "e--2.sql": "\\echo Use CREATE EXTENSION. \\quit\n-- comment\n"
                "create function f() returns int return 7;\n"}
OPTIONS = {"skaidb.conf": "--config=", "postgresql.conf": "-c config_file=",
           "pg_hba.conf": "--hba-file=", "pg_ident.conf": "--ident-file=",
           "password": "--bootstrap-password-file=", "backup.key": "--backup-key-file=",
           "credentials": "--s3-credentials-file="}


def command(folder, port, s3):
    return [program("skaidb"), "--dir=%s/data" % folder, "--listen=127.0.0.1:%d" % port,
            "--extension-path=" + folder,
            *s3.flags(s3_access_key_id=None, s3_secret_access_key=None),
            *(word for name, option in OPTIONS.items()
              for word in ("%s%s/%s" % (option, folder, name)).split())]


def write_all(folder, change):
    for name, text in FILES.items():
        Path(folder, name).write_bytes(change(text).encode())


def check_refusal(argv, cause):
    done = subprocess.run(argv, capture_output=True, text=True, timeout=120)
    check(done.returncode and cause in done.stderr, argv[-1], "gives", done.stderr)


def check_server(db, s3):
    equal(db("select current_setting('max_connections'), current_setting('work_mem'), "
             "current_setting('app.name')"), [("77", "7MB", "a b")])
    equal(db("select line_number, auth_method from pg_hba_file_rules"),
          [(2, "peer"), (3, "scram-sha-256")])
    equal(db("select sys_name from pg_ident_file_mappings"), [("ann",), ("bob",)])
    equal(db("create extension e", "select f(), extversion from pg_extension "
             "where extname = 'e'"), [(7, "2")])
    db("backup to '%s'" % s3.url("b"))
    check(s3.objects["b/MANIFEST"].startswith(b"SKAICRYP"))


@claim
def each_line_end_and_a_byte_order_mark_are_read():
    os.environ["PGPASSWORD"] = PASSWORD
    for start, end in ("", "\r"), (BOM, "\r\n"):
        with tempfile.TemporaryDirectory() as folder, MockS3() as s3:
            write_all(folder, lambda text: start + text.replace("\n", end))
            db = Database([free_ports(1)])
            server = Process(folder + "/server.pid", command(folder, db.ports[0], s3))
            server.start()
            try:
                wait_for(lambda: not server.alive() or server.listens(), 60, "a start")
                check(server.alive(), Path(server.log).read_text())
                check_server(db, s3)
            finally:
                if server.alive():
                    server.kill()


@claim
def utf_16_is_refused_for_that_cause():
    with MockS3() as s3:
        for name in OPTIONS:
            with tempfile.TemporaryDirectory() as folder:
                write_all(folder, str)
                Path(folder, name).write_text(FILES[name], "utf-16")
                check_refusal(command(folder, free_ports(1), s3), "save it as UTF-8")


@claim
def a_pem_file_with_carriage_returns_is_refused_for_that_cause():
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([TOP + "/contrib/make-certificates", folder, "s", "127.0.0.1"],
                       check=True, capture_output=True)
        files = {"cert": Path(folder, "s.crt"), "key": Path(folder, "s.key"),
                 "client-ca": Path(folder, "ca.crt")}
        for path in files.values():
            text = path.read_bytes()
            path.write_bytes(text.replace(b"\n", b"\r"))
            check_refusal([
                program("skaidb"), "--dir=%s/data" % folder,
                "--listen=127.0.0.1:%d" % free_ports(1),
                *("--tls-%s-file=%s" % x for x in files.items())], "carriage return")
            path.write_bytes(BOM.encode() + text.replace(b"\n", b"\r\n"))


if __name__ == "__main__":
    main()
