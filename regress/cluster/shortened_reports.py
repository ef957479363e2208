#!/usr/bin/python3
"""A view that reaches its limit says so."""
import resource
import socket
import struct
from contextlib import ExitStack, closing

from lib import Cluster, main
from claims import check, claim, equal

CONNECTIONS = 4200


def read_until(client, wanted):
    kind = None
    while kind != wanted:
        kind, size = struct.unpack("!cI", client.recv(5, socket.MSG_WAITALL))
        body = client.recv(size - 4, socket.MSG_WAITALL) if size > 4 else b""
        check(kind != b"E", body)


def begin(cluster, clients, sql, reply):
    """psycopg2 would need a thread for each running COPY."""
    client = socket.create_connection(("127.0.0.1", cluster.port))
    clients.enter_context(client)
    for kind, body, answer in ((b"", b"\0\3\0\0user\0postgres\0\0", b"Z"),
                               (b"Q", sql.encode() + b"\0", reply)):
        client.sendall(kind + struct.pack("!I", len(body) + 4) + body)
        read_until(client, answer)


def rows_and_warnings(cluster, view):
    with closing(cluster.connect()) as connection:
        cursor = connection.cursor()
        cursor.execute("select count(*) from " + view)
        return cursor.fetchone()[0], sum("incomplete" in n for n in connection.notices)


@claim
def long_lists_come_with_a_warning():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Cluster(1, 1, groups=1) as cluster:
        cluster.gateways[0].terminate()
        cluster.gateways[0].start("--threads=1", "--connections-max=%d" % CONNECTIONS)
        cluster.wait_works()
        cluster.query("""create table t (id int primary key);
            create table child (id int constraint up references t);
            insert into t select generate_series(0, 1000)""")
        with ExitStack() as clients:
            for i in range(1001):
                begin(cluster, clients,
                      "begin; select from t where id = %d for update" % i, b"Z")
                if i in (998, 1000):
                    for view in "skaidb.transactions", "__fkref__child__up":
                        equal(rows_and_warnings(cluster, view),
                              (999, 0) if i == 998 else (1000, 1))
        with ExitStack() as clients:
            for i in range(4097):
                begin(cluster, clients, "copy child from stdin", b"G")
                if i in (4094, 4096):
                    equal(rows_and_warnings(cluster, "pg_stat_progress_copy"),
                          (4095, 0) if i == 4094 else (4096, 1))


main()
