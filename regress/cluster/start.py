#!/usr/bin/python3
"""contrib/start, the command that everybody meets first."""
import os
import shutil
import signal
import socket
import subprocess
import tempfile

from lib import START, ask, free_ports
from claims import check, claim, equal, main, wait_for

import psycopg2

NOBODY = "00000000-0000-7000-8000-000000000000"  # no transaction's id
place = port = None


def before():
    global place, port
    place = tempfile.mkdtemp(prefix="skaidb-start.")
    port = free_ports()


def after():
    start("--stop")
    shutil.rmtree(place, ignore_errors=True)


def start(*options):
    """Exit status and what it said."""
    p = subprocess.run([START, "--no-build", "--dir", place, *options],
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT, timeout=120)
    return p.returncode, p.stdout.decode()


def up(*options):
    status, said = start("--detach", "--port", str(port), *options)
    equal(status, 0, said)
    check("psql -h 127.0.0.1 -p %d" % port in said, said)
    return said


def query(sql, at=0, user="postgres"):
    return ask(port + at, sql, user)


def keeps_data(*shape):
    up(*shape)
    query("create table kept (id int primary key)")
    query("insert into kept values (1), (2), (3)")
    equal(start("--stop")[0], 0)
    check(not [n for n in os.listdir(place) if n.endswith(".pid")],
          "pid files are left")
    up(*shape)
    equal(query("select count(*) from kept"), [(3,)])


@claim
def the_embedded_default_finds_its_data_again():
    keeps_data()
    equal(sorted(n for n in os.listdir(place) if n.endswith(".pid")),
          ["gateway-1.pid"])


@claim
def a_cluster_finds_its_data_again():
    keeps_data("--nodes", "3", "--gateways", "2")
    equal(query("select count(*) from kept", at=1), [(3,)])
    equal(sorted(n for n in os.listdir(place) if n.endswith(".pid")),
          ["gateway-1.pid", "gateway-2.pid", "node-1.pid", "node-2.pid",
           "node-3.pid"])


@claim
def a_dead_node_is_started_beside_others_that_said_much():
    up("--nodes", "3")
    with open(os.path.join(place, "node-1.log"), "a") as log:
        log.write("t=0 level=info event=other\n" * 50_000)
    with open(os.path.join(place, "node-2.pid")) as f:
        os.kill(int(f.read()), signal.SIGKILL)
    up("--nodes", "3")
    equal(query("select count(*) from skaidb.groups where leader is null"),
          [(0,)])


@claim
def outcomes_need_no_table_with_the_default_placement():
    for first in "begin; select skaidb.txn_id(); end", "select skaidb.txn_status('%s')" % NOBODY:
        start("--stop")
        up("--reset")
        c = psycopg2.connect(host="127.0.0.1", port=port, user="postgres",
                             options="-c statement_timeout=20s")
        c.autocommit = True
        q = c.cursor()
        q.execute("create table own (id int primary key) with (nodes = ['skai1'])")
        q.execute(first)
        q.execute("begin; insert into own values (1); select skaidb.txn_id()")
        ask_status = "select skaidb.txn_status('%s')" % q.fetchone()
        q.execute("commit")
        equal(query(ask_status), [("committed",)])
        c.close()


@claim
def nodes_have_the_names_they_were_promised():
    up("--nodes", "2")
    got = str(query("show cluster"))
    for name in ("skai1", "skai2"):
        check(name in got, name, "is not in", got)


@claim
def the_invoking_user_has_a_role_and_a_database():
    me = subprocess.check_output(["id", "-un"]).decode().strip()
    up()
    equal(query("select current_user, current_database()", user=me),
          [(me, me)])


@claim
def a_taken_port_is_named():
    with socket.socket() as s:
        # Connections of the claims before may still be on their way out.
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind(("127.0.0.1", port))
        s.listen()
        status, said = start("--detach", "--port", str(port))
        check(status != 0 and "port %d is taken" % port in said, said)
        status, said = start("--detach", "--port", str(port - 1), "--nodes",
                             "1", "--gateways", "2")
        check(status != 0 and "port %d is taken" % port in said, said)
    check(not os.path.exists(os.path.join(place, "shape")),
          "a start that came to nothing left its shape")
    up("--reset")


@claim
def a_taken_http_port_is_named():
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind(("127.0.0.1", port + 4))
        s.listen()
        # The third one after the gateway's is the third node's.
        for http, shape in ((4, []), (1, ["--nodes", "3"])):
            status, said = start("--detach", "--port", str(port),
                                 "--http-port", str(port + http), *shape)
            check(status != 0 and "port %d is taken" % (port + 4) in said and
                  "--http-port" in said, said)
    status, said = start("--detach", "--port", str(port), "--http-port",
                         str(port - 2), "--nodes", "3")
    check(status != 0 and "for SQL" in said, said)


@claim
def a_cluster_without_the_role_and_database_postgres_starts():
    up()
    me = subprocess.check_output(["id", "-un"]).decode().strip()
    query("drop database postgres", user=me)
    query("alter role postgres nologin", user=me)
    start("--stop")
    up()
    equal(query("select 1", user=me), [(1,)])


@claim
def the_port_is_remembered():
    up("--nodes", "1")
    start("--stop")
    status, said = start("--detach", "--nodes", "1")
    check(status == 0 and "-p %d" % port in said, said)


@claim
def a_second_start_in_one_directory_is_refused():
    up()
    status, said = start("--detach", "--port", str(port + 5))
    check(status != 0 and "already running" in said, said)
    status, said = start("--detach", "--http-port", str(port + 5))
    check(status != 0 and "not applied: --http-port" in said, said)
    equal(query("select 1"), [(1,)])


@claim
def a_first_node_that_lost_its_data_forms_no_other_cluster():
    up("--nodes", "2")
    start("--stop")
    shutil.rmtree(os.path.join(place, "data-1"))
    status, said = start("--detach", "--nodes", "2")
    check(status != 0 and "data-1, is gone" in said, said)


@claim
def stopping_what_is_not_there_says_so():
    status, said = start("--stop", "--dir", os.path.join(place, "nothing"))
    check(status == 0 and "nothing runs" in said, said)


# On SIGTERM it removes its pid file and ends its main thread, but keeps its port.
SLOW_TO_END = """
import ctypes, os, signal, socket, sys, threading
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
listener = socket.create_server(("127.0.0.1", int(sys.argv[2])))
open("/proc/self/comm", "w").write("skaidb-slow")
open(sys.argv[1], "w").write(str(os.getpid()))
print(flush=True)
signal.sigwait([signal.SIGTERM])
os.remove(sys.argv[1])
threading.Timer(1, os._exit, [0]).start()
ctypes.CDLL(None).pthread_exit(None)
"""


@claim
def stop_returns_only_when_the_ports_are_closed():
    with subprocess.Popen(
            ["/usr/bin/python3", "-c", SLOW_TO_END, os.path.join(place, "node-1.pid"),
             str(port)], stdout=subprocess.PIPE) as slow, socket.socket() as s:
        slow.stdout.readline()
        equal(s.connect_ex(("127.0.0.1", port)), 0)
        equal(start("--stop")[0], 0)
        socket.create_server(("127.0.0.1", port)).close()


@claim
def another_shape_for_the_same_data_is_refused():
    up()
    start("--stop")
    status, said = start("--detach", "--port", str(port), "--nodes", "3")
    check(status != 0 and "--nodes 0" in said, said)


@claim
def reset_forgets():
    up()
    query("create table kept (id int primary key)")
    start("--stop")
    up("--reset")
    try:
        query("select * from kept")
        check(False, "the table is still there")
    except psycopg2.errors.UndefinedTable:
        pass


@claim
def a_cluster_is_placed_and_starts_again_without_a_removed_node():
    up("--nodes", "3")
    for sql in ("create table cold (primary key (id)) with (replication = 1)",
                "create table hot (primary key (k)) with (nodes = ['skai2'])",
                "alter table cold set (replication = 2)",
                "alter table hot set (nodes = ['skai3'])",
                "alter cluster remove node 'skai2'"):
        query(sql)
    wait_for(lambda: len(query("show cluster")) == 2, 60, "it is removed")
    start("--stop")
    said = up("--nodes", "3")
    check("node-2 was removed" in said, said)
    equal(query("select count(*) from hot"), [(0,)])


@claim
def wrong_options_are_named():
    for options in (["--nodes", "many"], ["--port"], ["--bogus"],
                    ["--replication", "3"], ["--gateways", "0"],
                    ["--gateways", "2"], ["--port", "0"]):
        status, said = start("--detach", *options)
        check(status != 0 and options[0] in said, options, said)


@claim
def interrupting_it_stops_everything():
    p = subprocess.Popen([START, "--no-build", "--dir", place, "--port",
                          str(port), "--nodes", "2"], stdin=subprocess.DEVNULL,
                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                         start_new_session=True)

    def answers():
        try:
            return query("select 1") == [(1,)]
        except psycopg2.Error:
            check(p.poll() is None, "it ended")
            return False
    wait_for(answers, 60, "it answers")
    # It says so only after it answers.
    pids = [int(open(os.path.join(place, n)).read())
            for n in os.listdir(place) if n.endswith(".pid")]
    os.killpg(p.pid, signal.SIGINT)
    wait_for(lambda: p.poll() is not None, 60, "it ends")

    def gone(pid):
        try:
            with open("/proc/%d/stat" % pid) as f:
                return ") Z " in f.read()
        except OSError:
            return True
    wait_for(lambda: all(gone(pid) for pid in pids), 10, "its programs end")


@claim
def a_package_that_the_system_lacks_is_named():
    # An arm64 system on which nothing is installed.
    commands = {"dpkg": "echo arm64", "dpkg-query": "false", "pkg-config": "false",
                "sudo": '"$@"', "apt-get": '[ "$1" = update ]',
                "apt-cache": '[ "$2" = libwiredtiger-dev ] || echo "Candidate: 1"'}
    for name, body in commands.items():
        with open(os.path.join(place, name), "w") as f:
            f.write("#!/bin/sh\n%s\n" % body)
        os.chmod(f.name, 0o700)
    p = subprocess.run([START, "--detach", "--dir", place, "--port", str(port)],
                       env={**os.environ, "PATH": place + ":" + os.environ["PATH"]},
                       capture_output=True, text=True)
    equal(p.returncode, 1)
    check("arm64 lack: libwiredtiger-dev\n" in p.stderr and "install.md" in p.stderr,
          p.stderr)


main(before, after)
