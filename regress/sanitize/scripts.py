#!/usr/bin/python3
"""Runs scripts of regress/sql and compares their output with the expected one.

Usage: scripts.py [SEED ... | --fresh SECONDS]"""
import difflib
import pathlib
import random
import subprocess
import sys

import harness

SQL = pathlib.Path(__file__).resolve().parent.parent / "sql"


def passes(name):
    got = subprocess.run(
        [SQL / "psql", SQL / "scripts" / (name + ".sql"), "sql_" + name],
        stdout=subprocess.PIPE,
        timeout=5 * harness.HANG,
    ).stdout
    want = (SQL / "expected" / (name + ".out")).read_bytes()
    if got != want:
        lines = [text.decode(errors="replace").splitlines() for text in (want, got)]
        print(
            "FAIL " + name,
            *list(difflib.unified_diff(*lines))[3:30],
            sep="\n",
            flush=True
        )
    return got == want


def chosen():
    """No script runs twice, because some leave roles behind."""
    names = sorted(path.stem for path in SQL.glob("scripts/*.sql"))
    if harness.FULL and not sys.argv[1:]:
        yield from names[harness.PART]
        return
    for seed in harness.seeds(full=1):
        random.Random(seed).shuffle(names)
        yield from names[:4]
        del names[:4]
        if not names:
            return


def main():
    results = [passes(name) for name in chosen()]
    print("%d scripts" % len(results))
    sys.exit(not results or not all(results))


if __name__ == "__main__":
    main()
