"""Splits tables that would be gone before the balancer finds them."""
import os
from collections.abc import Iterable

import pgwire

SHARDS = 4


def split(names: Iterable[str], port: str | None = None, database: str = "") -> None:
    """In a test with tiny shards, splits the tables of these names in all schemas.
    Each gets its own session, so that one plan of the balancer serves all."""
    if not os.environ.get("SKAIDB_STORAGE_SHUFFLE_SHARDS"):
        return
    where = {"database": database} if database else {}
    first = pgwire.Conn(port=port, **where)
    tables = pgwire.rows(first.query(
        "select oid from pg_class where relkind in ('r', 'p') and oid >= 16384 "
        "and relpersistence <> 't' and to_regproc('skaidb.split') is not null "
        "and relname = any('{%s}')" % ",".join(names)))
    first.close()
    sessions = [pgwire.Conn(port=port, timeout=120, **where) for _ in tables]
    for session, (oid,) in zip(sessions, tables):
        query = f"select skaidb.split({int(oid)}::regclass, {SHARDS})"
        session.send(pgwire.message("Q", pgwire.string(query)))
    for session in sessions:
        error = pgwire.error(session.until_ready())
        assert not error, error
        session.close()
