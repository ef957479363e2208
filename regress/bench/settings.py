"""The settings in which an application may run a query. None of them should make
it much slower. Drivers hide the row limit of Execute, so this speaks the protocol."""
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "lib"))
import pgwire  # noqa: E402

READY = b"Z\0\0\0\5"
QUERY_CANCELED = "57014"
Answer = list[str] | str | None  # rows; an error; a timeout


class Steps(NamedTuple):
    timed: bytes
    begin: str = "begin"


def simple(sql: str) -> bytes:
    return pgwire.message("Q", pgwire.string(sql))


def with_row_limit(sql: str) -> Steps:
    return Steps(pgwire.parse(sql) + pgwire.bind() + pgwire.execute(limit=100)
                 + pgwire.execute(limit=10 ** 9) + pgwire.SYNC)


def in_function(sql: str) -> Steps:
    return Steps(simple(f"select rows_of($query${sql}$query$)"))


FUNCTION = """create or replace function rows_of(query text) returns setof text
    language plpgsql as $$ declare r record; begin
    for r in execute query loop return next r::text; end loop; end $$"""
# The caller writes some rows before each run in the setting `busy`.
SETTINGS: dict[str, Callable[[str], Steps]] = {
    "plain": lambda sql: Steps(simple(sql)),
    "locked": lambda sql: Steps(simple(sql + " for update")),
    "nested": lambda sql: Steps(simple(
        f"select unnest(array(select q::text from ({sql}) q))")),
    "cursor": lambda sql: Steps(simple(f"declare c cursor for {sql}; fetch all c")),
    "row_limit": with_row_limit,
    "function": in_function,
    "serializable": lambda sql: Steps(simple(sql),
                                      "begin isolation level serializable"),
    "busy": lambda sql: Steps(simple(sql)),
}
FOR_WRITES = ("plain", "function", "serializable", "busy")


def connect(port: int, schema: str) -> pgwire.Conn:
    return pgwire.Conn("127.0.0.1", port, user="postgres", database="postgres",
                       search_path=schema, jit="off")


def run(conn: pgwire.Conn, steps: Steps, timeout: float) -> tuple[float, Answer]:
    """Returns the seconds and the answer, and rolls back."""
    conn.query(f"{steps.begin}; set local statement_timeout = {int(timeout * 1000)}")
    start, reply = time.monotonic(), bytearray()
    conn.send(steps.timed)
    while reply[-6:-1] != READY:
        piece = conn.sock.recv(1 << 20)
        if not piece:
            raise pgwire.Closed()
        reply += piece
    seconds = time.monotonic() - start
    conn.query("rollback")
    messages, at = [], 0
    while at < len(reply):
        end = at + 1 + int.from_bytes(reply[at + 1:at + 5], "big")
        messages.append((chr(reply[at]), bytes(reply[at + 5:end])))
        at = end
    error = pgwire.error(messages)
    if not error:
        return seconds, [body.hex() for kind, body in messages if kind == "D"]
    canceled = error["C"] == QUERY_CANCELED
    return timeout, None if canceled else f"{error['C']} {error['M']}"
