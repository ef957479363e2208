"""Runs statements in two sessions, of which one may wait for the other.

The manual shows that in a block of the language "sessions". Each line begins with its
session, "A:" or "B:". A comment may follow with the first column of the rows, as
"-- 1, 2", with the error, as "-- ERROR 40001", or with "-- waits". The step that ends a
wait is followed by the answer of the session that waited, as "-- B: 2"."""
import concurrent.futures
import re

import psycopg2
from claims import check, equal, wait_for

STEP = re.compile(r"([AB]): (.*)\n(?:-- (.*)\n)?")
pool = concurrent.futures.ThreadPoolExecutor(2)


def answer(cursor, sql):
    """The rows or the error, as the manual shows them."""
    try:
        cursor.execute(sql)
    except psycopg2.Error as error:
        return "ERROR " + error.pgcode
    return ", ".join(str(row[0]) for row in cursor) if cursor.description else ""


def start(cursor, sql, other):
    """Returns the future answer once it is there, or the other session blocks it."""
    pid = cursor.connection.get_backend_pid()
    blocks_it = f"select pg_backend_pid() = any (pg_blocking_pids({pid}))"
    done = pool.submit(answer, cursor, sql)
    wait_for(lambda: done.done() or answer(other, blocks_it) == "True", 30, sql)
    return done


def run_sessions(text, a, b):
    """Runs a block with the cursors `a` and `b`."""
    equal(STEP.sub("", text), "", "lines that are no steps")
    sessions, waiting = {"A": a, "B": b}, None
    for name, sql, shown in STEP.findall(text):
        if shown == "waits":
            waiting = start(sessions[name], sql, b if name == "A" else a)
            check(not waiting.done(), sql, "did not wait")
        elif re.match("[AB]:", shown):
            equal((answer(sessions[name], sql), waiting.result(30)),
                  ("", shown[2:].strip()), sql)
            waiting = None
        else:
            equal(answer(sessions[name], sql), shown, sql)
    check(not waiting, "a session still waits at the end of", text)
