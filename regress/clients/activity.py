#!/usr/bin/python3
"""One session watches, cancels and terminates another."""
import os
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import claim, equal, main, wait_for  # noqa: E402

admin = w.Conn()


def session(**params: str) -> tuple[w.Conn, int]:
    c = w.Conn(**params)
    return c, int(w.rows(c.query("select pg_backend_pid()"))[0][0])


def shown(pid: int, columns: str, by: w.Conn = admin) -> list[list[bytes]]:
    got: list[list[bytes]] = w.rows(by.query(
        "select %s from pg_stat_activity where pid = %d" % (columns, pid)))
    return got


def sleeps(c: w.Conn, pid: int, rest: str = "") -> None:
    c.send(w.message("Q", w.string("select pg_sleep(60)" + rest)))
    wait_for(lambda: shown(pid, "state, wait_event_type, wait_event") ==
             [[b"active", b"Timeout", b"PgSleep"]], 30, "the session sleeps")


def is_terminated(c: w.Conn) -> None:
    e = w.error(c.until("E"))
    equal((e["S"], e["C"]), ("FATAL", "57P01"))
    equal(c.buf + c.sock.recv(100), b"")


@claim
def states_and_queries_follow_the_session() -> None:
    c, pid = session(application_name="watched")
    what = "application_name, state, query, xact_start is null"
    for sql, state, outside in (
            ("select 1", b"idle", b"t"),
            ("begin", b"idle in transaction", b"f"),
            ("select 1 / 0", b"idle in transaction (aborted)", b"t"),
            ("rollback", b"idle", b"t")):
        c.query(sql)
        equal(shown(pid, what), [[b"watched", state, sql.encode(), outside]])
    c.send(w.parse("select $1::int"), w.bind([b"1"]), w.execute(), w.SYNC)
    c.until_ready()
    equal(shown(pid, "query"), [[b"select $1::int"]])
    c.query("select '%s'" % ("\u00e9" * 1000))
    equal(shown(pid, "octet_length(query)"), [[b"1022"]])
    c.close()
    wait_for(lambda: not shown(pid, "pid"), 30, "the session is gone")


@claim
def current_query_is_the_whole_text_of_the_parse_message() -> None:
    c = w.Conn()
    for sql in "select current_query()", "\n select current_query(); -- " + "x" * 2000:
        c.send(w.parse(sql), w.bind(), w.execute(), w.SYNC)
        equal(w.rows(c.until_ready()), [[sql.encode()]])
    c.close()


@claim
def a_cancel_ends_the_statement_and_spares_the_next() -> None:
    c, pid = session()
    cancel = "select pg_cancel_backend(%d)" % pid
    sleeps(c, pid)
    equal(w.rows(admin.query(cancel)), [[b"t"]])
    equal(w.error(c.until_ready()).get("C"), "57014")
    equal(w.rows(admin.query(cancel)), [[b"t"]])
    shown(pid, "pid")
    equal(w.error(c.query("select pg_sleep(0.01)")), {})


@claim
def a_terminated_session_commits_nothing_and_frees_its_locks() -> None:
    admin.query("create table ended (n int primary key, v int); "
                "insert into ended values (1, 0)")
    for busy in False, True:
        c, pid = session()
        c.query("begin; update ended set v = v + 100")
        if busy:
            sleeps(c, pid, "; commit")
        equal(w.rows(admin.query("select pg_terminate_backend(%d, 30000)" % pid)),
              [[b"t"]])
        equal(shown(pid, "pid"), [])
        is_terminated(c)
        admin.query("update ended set v = v + 1")
    equal(w.rows(admin.query("select v from ended; drop table ended")), [[b"2"]])


@claim
def a_session_can_terminate_itself() -> None:
    c = w.Conn()
    c.send(w.parse("select pg_terminate_backend(pg_backend_pid())"), w.bind(),
           w.execute(), w.SYNC)
    is_terminated(c)


@claim
def a_role_sees_and_signals_only_its_own_sessions() -> None:
    admin.query("create role watcher login; create role stranger login")
    me, _ = session(user="watcher", database="postgres")
    own, own_pid = session(user="watcher", database="postgres")
    for user in "stranger", os.environ.get("PGUSER", "postgres"):
        other, pid = session(user=user, database="postgres")
        equal(shown(pid, "usename, state is null, query", me),
              [[user.encode(), b"t", b"<insufficient privilege>"]])
        for verb in "cancel", "terminate":
            got = me.query("select pg_%s_backend(%d)" % (verb, pid))
            equal(w.error(got).get("C"), "42501")
        equal(w.rows(other.query("select 1")), [[b"1"]])
    equal(shown(own_pid, "state", me), [[b"idle"]])
    me.query("select pg_terminate_backend(%d)" % own_pid)
    is_terminated(own)
    admin.query("drop role watcher, stranger")


@claim
def drop_database_waits_for_a_session_that_leaves() -> None:
    admin.query("create database leaving")
    c, _ = session(database="leaving")
    dropper, pid = session()
    dropper.send(w.message("Q", w.string("drop database leaving")))
    wait_for(lambda: shown(pid, "state") == [[b"active"]], 30, "DROP waits")
    c.close()
    equal(w.tags(dropper.until_ready()), ["DROP DATABASE"])


@claim
def drop_database_with_force_ends_the_sessions() -> None:
    admin.query("create database forced")
    users = [w.Conn(database="forced") for _ in range(3)]
    users[0].query("begin")
    equal(w.tags(admin.query("drop database forced with (force)")),
          ["DROP DATABASE"])
    for c in users:
        is_terminated(c)


@claim
def drop_database_ends_the_sessions_at_compatibility_level_2() -> None:
    if os.environ.get("CLIENTS_ORACLE"):
        return  # PostgreSQL lacks the parameter.
    admin.query("create database in_use")
    user, dropper = w.Conn(database="in_use"), w.Conn()
    dropper.query("set skaidb.compatibility_level = 2")
    equal(w.tags(dropper.query("drop database in_use")), ["DROP DATABASE"])
    is_terminated(user)


@claim
def force_wins_against_a_pool_that_reconnects() -> None:
    admin.query("create database pooled")
    members = [w.Conn(database="pooled") for _ in range(4)]

    def reconnect(c: w.Conn) -> None:
        try:
            while True:
                c.until("E")
                c = w.Conn(database="pooled")
        except (w.Closed, ConnectionError):
            return

    pool = [threading.Thread(target=reconnect, args=(c,)) for c in members]
    for t in pool:
        t.start()
    equal(w.tags(admin.query("drop database pooled with (force)")),
          ["DROP DATABASE"])
    for t in pool:
        t.join()


def seconds_to_keepalive(c: w.Conn) -> float:
    """Reads the timer of the server's socket; -1 while another timer runs."""
    ports = [c.sock.getpeername()[1], c.sock.getsockname()[1]]
    with open("/proc/net/tcp", encoding="ascii") as sockets:
        for fields in map(str.split, list(sockets)[1:]):
            timer, ticks = fields[5].split(":")
            if [int(end[-4:], 16) for end in fields[1:3]] == ports and timer == "02":
                return int(ticks, 16) / os.sysconf("SC_CLK_TCK")
    return -1


@claim
def keepalive_parameters_reach_the_socket() -> None:
    c = w.Conn(options="-c tcp_keepalives_idle=500")
    for sql, seconds in (("select", 500), ("set tcp_keepalives_idle = '1h'", 3600),
                         ("begin; set local tcp_keepalives_idle = 900", 900),
                         ("commit", 3600), ("reset all", 500)):
        equal(w.error(c.query(sql)), {})
        wait_for(lambda due=seconds: due - 60 < seconds_to_keepalive(c) <= due, 30, sql)
    c.close()


main()
