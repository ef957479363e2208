#!/usr/bin/python3
"""Sends scripts to PostgreSQL and to skaidb and compares what they answer; see run.
Of a script that differs, it prints the statements up to there, and fewer that
still do."""
import itertools
import os
import random
import sys
import time
from collections import Counter, namedtuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "..", "lib"))
from claims import check, claim, main  # noqa: E402

import cascades  # noqa: E402
import queries  # noqa: E402
import routines  # noqa: E402
import statements  # noqa: E402
from differences import allowed, sqlstate  # noqa: E402
from servers import KEY_ORDER, Postgres, Server  # noqa: E402
from statements import Script  # noqa: E402

FULL = os.environ.get("SKAIDB_FULL") == "1"
LONG = os.environ.get("SKAIDB_LONG") == "1"
# The generators, and the number of their fixed seeds. The sample has a quarter.
FIXED = {statements: 60, cascades: 20, queries: 8, routines: 40}
GENERATORS = {writer.__name__: writer for writer in FIXED}
FRESH_SECONDS = 300
SHRINK_SECONDS = 30
ROW_ORDERS = 8
ALL_TABLES = [*cascades.TABLES, *queries.TABLES, *(t.name for t in statements.TABLES)]
FAILURES_MAX = 5  # of one claim: what comes after them is seldom new

POSTGRES = Postgres(os.environ["ORACLE_PORT"])
# The skaidb clusters, by the command that repeats a run on such a cluster.
TARGETS = {command: Server(port) for port, command in
           (line.split(" ", 1) for line in os.environ["RANDOM_TARGETS"].splitlines())}

Difference = namedtuple("Difference", "script theirs ours")
seen = Counter()


def begin(server):
    server.begin(ALL_TABLES)
    server.run("drop schema if exists %s cascade" % ", ".join(routines.SCHEMAS))


def compare(skaidb, script):
    """The first difference that is not allowed, or None."""
    seen["scripts"] += 1
    for server in (POSTGRES, skaidb):
        begin(server)
    for at, statement in enumerate(script.statements):
        theirs, ours = (comparable(statement, server.run(statement))
                        for server in (POSTGRES, skaidb))
        seen["statements"] += 1
        seen["errors"] += theirs.error is not None
        if theirs == ours:
            continue
        so_far = script._replace(statements=script.statements[:at + 1])
        if fails_in_another_row_order(so_far, theirs, ours):
            seen["ended early"] += 1
            return None
        if not allowed(statement, theirs, ours):
            return Difference(so_far, theirs, ours)
        if bool(theirs.error) != bool(ours.error):
            seen["ended early"] += 1
            return broken(skaidb, so_far)
    return None


def fails_in_another_row_order(script, theirs, ours):
    """Whether PostgreSQL reports skaidb's foreign key violation too, once its rows
    are stored in another order. Cascades that share a column can depend on that."""
    if theirs.error or sqlstate(ours) != "23503":
        return False
    for seed in range(ROW_ORDERS):
        r = random.Random(seed)
        begin(POSTGRES)
        for statement in script.statements:
            last = POSTGRES.run(cascades.shuffled(r, statement))
        if sqlstate(last) == "23503" and last.error[3] == ours.error[3]:
            return True
    return False


def broken(skaidb, script):
    """The first constraint that skaidb did not keep, or None."""
    for query in script.broken:
        ours = skaidb.run(query)
        if ours.rows:
            return Difference(
                script._replace(statements=script.statements + [query]),
                ours._replace(rows=[]), ours)
    return None


def kind(difference):
    """What is the same in a smaller script that shows the same bug."""
    return sqlstate(difference.theirs), sqlstate(difference.ours)


def comparable(statement, answer):
    """Rows have an order where the statement says so."""
    if " order by " in statement:
        return answer
    return answer._replace(rows=sorted(answer.rows, key=repr))


def smaller(skaidb, difference):
    """Leaves out statements for as long as the rest differs."""
    until = time.monotonic() + SHRINK_SECONDS
    size = len(difference.script.statements) // 2
    while size:
        # Without its schemas, a script of routines would leave objects behind.
        at = int(difference.script.statements[0].startswith(KEY_ORDER))
        while at < len(difference.script.statements) and time.monotonic() < until:
            all_of, checks = difference.script
            less = compare(skaidb, Script(all_of[:at] + all_of[at + size:], checks))
            if less and kind(less) == kind(difference):
                difference = less
            else:
                at += size
        size //= 2
    return difference


def told(answer, other):
    """What an answer has and the other one has not."""
    out = {field: value for field, value in answer._asdict().items()
           if value != getattr(other, field)}
    if "rows" in out:
        out["rows"] = [r for r in answer.rows if r not in other.rows] or "in order"
    return ", ".join("%s %s" % item for item in out.items())


def show(difference):
    script, theirs, ours = difference
    print(";\n".join(script.statements) + ";")
    print("--   PostgreSQL:", told(theirs, ours))
    print("--   skaidb:", told(ours, theirs))


def agrees(name, script, argument=""):
    """Whether all say the same; prints what they do not."""
    for command, skaidb in TARGETS.items():
        difference = compare(skaidb, script)
        if difference:
            print("---- %s differs:" % name)
            show(difference)
            print("-- fewer statements that differ:")
            show(smaller(skaidb, difference))
            print("repeat with:", command, argument, flush=True)
            return False
    return True


def check_seeds(seeds):
    """Of pairs: who writes the script, and its seed."""
    failed = []
    for writer, seed in seeds:
        if not agrees("seed %d of %s" % (seed, writer.__name__),
                      writer.script(seed), "%s:%d" % (writer.__name__, seed)):
            failed.append(seed)
        if len(failed) == FAILURES_MAX:
            break
    for server in (POSTGRES, *TARGETS.values()):
        begin(server)
    print("so far", ", ".join("%d %s" % (n, what) for what, n in seen.items()))
    check(not failed, "seeds that differ:", *failed)


def of_all(seeds, writers=FIXED):
    return ((writer, seed) for seed in seeds for writer in writers)


def named(arguments):
    """Each argument is SEED or GENERATOR:SEED."""
    for name, _, seed in (argument.rpartition(":") for argument in arguments):
        yield from of_all([int(seed)], [GENERATORS[name]] if name else FIXED)


def sample(first):
    """The fewer seeds that each shape of a cluster gets."""
    check_seeds((writer, first + i) for writer, n in FIXED.items()
                for i in range(n // 2 if FULL else max(1, n // 20)))
    if LONG:
        fresh_seeds_agree()


def found():
    """The scripts of found.sql, by the first of the comments above them."""
    here = os.path.dirname(os.path.abspath(__file__))
    with open(os.path.join(here, "found.sql"), encoding="utf-8") as f:
        for part in f.read().split("\n\n")[1:]:
            title, script = part.split("\n", 1)
            yield title, Script(script.strip().rstrip(";").split(";\n"),
                                statements.BROKEN)


@claim
def what_differed_once_agrees():
    check(all([agrees(title, script) for title, script in found()]))


@claim
def fixed_seeds_agree():
    check_seeds((writer, seed) for writer, n in FIXED.items()
                for seed in range(1, (n if FULL else n // 4) + 1))


def fresh_seeds_agree(seconds=FRESH_SECONDS, writers=FIXED):
    first = random.SystemRandom().randrange(10 ** 9)
    print("fresh seeds from %d on" % first)
    end = time.monotonic() + seconds
    check_seeds(itertools.takewhile(lambda _: time.monotonic() < end,
                                    of_all(itertools.count(first), writers)))


# What no seed has shown yet is for who looks for it, not for who changed
# something else.
if LONG:
    claim(fresh_seeds_agree)

if __name__ == "__main__":
    if sys.argv[1:2] == ["--fresh"]:
        fresh_seeds_agree(int(sys.argv[2]),
                          [GENERATORS[name] for name in sys.argv[3:]] or FIXED)
    elif sys.argv[1:2] == ["--sample"]:
        sample(int(sys.argv[2]))
    elif len(sys.argv) > 1:
        check_seeds(named(sys.argv[1:]))
    else:
        main()
