"""What the random tests of this tier share: seeds, a connection, and the verdict."""
import collections
import os
import random
import sys
import time

import pgwire

FULL = "1" in (os.environ.get("SKAIDB_FULL"), os.environ.get("SKAIDB_LONG"))
TIMEOUT = "2s"
# A statement hangs if it has not obeyed statement_timeout after so many seconds.
HANG = 120
PART = slice(None)
if sys.argv[1:2] == ["--part"]:
    number, count = map(int, sys.argv[2].split("/"))
    PART = slice(number - 1, None, count)
    del sys.argv[1:3]


class Session:
    """Runs statements in a new database. Any answer is good but an internal error."""

    def __init__(self, database, schema):
        admin = pgwire.Conn(timeout=HANG)
        admin.query("drop database if exists " + database)
        admin.query("create database " + database)
        admin.close()
        self.conn = pgwire.Conn(timeout=HANG, database=database)
        self.states = collections.Counter()
        self.failures = 0
        for statement in schema:
            self.rows(statement)

    def rows(self, statement):
        """The rows of a statement that must succeed."""
        messages = self.conn.query(statement)
        if pgwire.error(messages):
            sys.exit("FAIL %s: %s" % (statement, pgwire.error(messages)))
        return [[v and v.decode() for v in row] for row in pgwire.rows(messages)]

    def attempt(self, seed, statement):
        try:
            error = pgwire.error(self.conn.query(statement))
        except UnicodeDecodeError:
            error = {"C": "XX000", "M": "the error message is not UTF-8"}
        except (OSError, pgwire.Closed) as e:
            sys.exit("FAIL seed %d: no answer (%s) to\n%s" % (seed, e, statement))
        state = error.get("C", "00000")
        self.states[state] += 1
        if state.startswith("XX"):
            self.failures += 1
            print(
                "FAIL seed %d: %s %s\n%s" % (seed, state, error["M"], statement),
                flush=True,
            )

    def finish(self):
        total = sum(self.states.values())
        print(
            "%d statements:" % total,
            ", ".join("%s %d" % s for s in self.states.most_common(8)),
        )
        if self.states["00000"] * 5 <= total:
            sys.exit("FAIL too few statements succeeded to test anything")
        sys.exit(self.failures > 0)


def seeds(full):
    """The seeds on the command line; else one, or `full` seeds in a full run."""
    if sys.argv[1:2] == ["--fresh"]:
        end = time.monotonic() + float(sys.argv[2])
        while time.monotonic() < end:
            yield random.randrange(1 << 30)
    else:
        fixed = range(1, (full if FULL else 1) + 1)
        yield from [int(s) for s in sys.argv[1:]] or fixed[PART]
