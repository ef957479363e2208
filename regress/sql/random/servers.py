"""What a server says to a statement, in a form that can be compared."""
import re
from collections import namedtuple

import pgwire
import tiny_shards

# error: SQLSTATE, message, detail and constraint, or None. state: whether a
# transaction is open, as every answer ends with it.
Answer = namedtuple("Answer", "tags columns rows error state")

# skaidb takes this as a custom setting. PostgreSQL reads and joins by primary key
# from then on.
KEY_ORDER = "set random.key_order = on"
BY_KEY = "; ".join(f"set enable_{method} = off"
                   for method in ("seqscan", "bitmapscan", "hashjoin", "mergejoin"))
AT_ONCE = re.compile(r"(update \w+ set \w+ = \w+)( [-+] \d+) /\* at once \*/")


def answer(messages):
    error = pgwire.error(messages)
    return Answer(pgwire.tags(messages), columns(messages),
                  pgwire.rows(messages),
                  tuple(error.get(f) for f in "CMDn") if error else None,
                  messages[-1][1].decode())


def columns(messages):
    """Names and types of the result's columns."""
    return [(name.decode(), int.from_bytes(rest[6:10], "big"))
            for kind, body in messages if kind == "T"
            for name, rest in re.findall(rb"([^\0]+)\0(.{18})", body[2:], re.S)]


class Server:
    """One of the two, with a connection that each script has for itself."""

    # A script ends before the balancer would find its tables.
    splits_after = (12, 48)

    def __init__(self, port):
        self.port = port
        self.conn = None
        self.tables: list[str] = []
        self.transactions = 0

    def begin(self, tables):
        """A new session, without the tables of the script before."""
        if self.conn:
            self.conn.close()
        self.conn = pgwire.Conn(port=self.port)
        self.conn.query("drop table if exists %s cascade" % ", ".join(tables))
        self.tables, self.transactions = tables, 0

    def end_transaction(self) -> None:
        """Splits those of the tables that exist, if that is due."""
        self.transactions += 1
        if self.transactions in self.splits_after:
            tiny_shards.split((t.split(".")[-1] for t in self.tables), self.port)

    def run(self, statement):
        try:
            got = answer(self.conn.query(statement))
            if got.state == "I":
                self.end_transaction()
            return got
        except (OSError, pgwire.Closed) as e:
            return Answer([], [], [], ("no answer", str(e), None, None), "")


class Postgres(Server):
    """Plays what only skaidb has: BEGIN ATOMIC, whose errors leave the transaction
    open, is BEGIN with a savepoint before each statement; and keys that move onto
    each other's places "at once" go there by way of free ones."""

    atomic = False
    splits_after = ()

    def begin(self, tables):
        self.atomic = False
        super().begin(tables)

    def run(self, statement):
        statement = re.sub(r" with \(distribute_by.*\)", "", statement)
        if statement.startswith(KEY_ORDER):
            self.conn.query(BY_KEY)
        moves = AT_ONCE.fullmatch(statement)
        if moves:
            return self.run_by_detour(*moves.groups())
        if statement == "begin atomic":
            self.atomic = True
            statement = "begin"
        elif statement in ("commit", "rollback"):
            self.atomic = False
        elif self.atomic:
            return self.run_in_atomic(statement)
        return super().run(statement)

    def run_by_detour(self, update, by):
        got = super().run(update + " + 100")
        return got if got.error else super().run(update + " - 100" + by)

    def run_in_atomic(self, statement):
        self.conn.query("savepoint before")
        got = super().run(statement)
        if got.error:
            self.conn.query("rollback to before")
        elif not statement.startswith(("savepoint", "rollback to", "release")):
            self.conn.query("release before")
        return got._replace(state="T")
