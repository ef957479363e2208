#!/usr/bin/python3
"""Random schemas and migrations beside PostgreSQL; see migration/README.md."""
import argparse
import itertools
import os
import random
import re
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../lib"))
from migration import kinds  # noqa: E402
from migration.accepted import accepted  # noqa: E402
from migration.database import create_roles  # noqa: E402
from migration.ledger import Ledger  # noqa: E402
from migration.pair import Pair  # noqa: E402
from migration.script import Script  # noqa: E402
from migration.shrink import Shrinker  # noqa: E402

FULL = os.environ.get("SKAIDB_FULL") == "1"
# A seed's script depends on the generators and on the version of PostgreSQL.
SEEDS = [7, 1, 2, 8, 9, 10, 11, 12, 15]
STEP = re.compile(r"^(?!--)(.* from stdin;\n(?s:.*?)^\\\.|.+?);?$", re.M)


def arguments(ledger):
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("seeds", nargs="*", metavar="SEED", help="a number, or FIRST-LAST")
    add("--fresh", type=int, metavar="SECONDS", help="run new seeds for so long")
    add("--statements", type=int, metavar="N", help="run new seeds for N statements")
    add("--first", type=int, metavar="SEED",
        default=random.SystemRandom().randrange(10 ** 9),
        help="new seeds are those from here on that the ledger lacks")
    add("--split", type=int, default=1, metavar="N", help="cut tables into N shards")
    add("--shrink", type=int, default=1500, metavar="N",
        help="spend about N statements on shrinking a difference (default 1500)")
    add("--shrink-only", default="", metavar="PATTERN", help="of the kinds to shrink")
    add("--jobs", type=int, default=1, metavar="N", help="run N scripts at a time")
    add("--ledger", default=ledger, metavar="FILE", help="add to this record of runs")
    add("--summary", action="store_true", help="only print the ledger")
    add("--replay", metavar="FILE", help="run printed scripts; empty lines part them")
    return parser.parse_args()


def shape(args):
    return (os.environ.get("RANDOM_TARGETS", "").strip().partition("/run ")[2]
            + f" --split {args.split}")


def seeds(args, ledger, job):
    if args.fresh or args.statements:
        deadline = time.monotonic() + (args.fresh or float("inf"))
        counts = ledger.shapes.setdefault(shape(args), Counter())
        goal = counts["statements"] + (args.statements or float("inf"))
        played = {seed for _, seed in ledger.played}
        share = itertools.count(args.first + job, args.jobs)
        return itertools.takewhile(
            lambda _: time.monotonic() < deadline and counts["statements"] < goal,
            (seed for seed in share if seed not in played))
    ranges = [[int(n) for n in text.split("-")] for text in args.seeds]
    return ([seed for r in ranges for seed in range(r[0], r[-1] + 1)]
            or (SEEDS if FULL else SEEDS[:1]))[job::args.jobs]


def run_seed(seed, pair, ledger, args):
    """Prints the differences of new kinds. Returns whether there was none at all."""
    differences = pair.play(Script(seed, pair).play)
    counts, failed, faults, found = pair.counts, pair.failed, {}, {}
    for d in itertools.filterfalse(accepted, differences):
        faults.setdefault(kinds.symptom(d), d)
    ledger.read()
    for d in faults.values():
        new = kinds.is_silent(d) or kinds.kind(d) not in ledger.kinds
        if new and re.search(args.shrink_only, kinds.symptom(d)):
            d = Shrinker(pair, d, failed, args.shrink).shrink()
        kind = kinds.kind(d)
        # A known kind can have a new cause, so the ledger gets each script.
        found[kind] = kinds.report(d)
        if kind not in ledger.kinds or pair.lost:
            print(f"-- FAIL seed {seed}: {kind}\n{found[kind]}\n", flush=True)
    if pair.lost and "no answer" not in found:
        found["no answer"] = kinds.report(pair.differences[-1])
        print(f"-- FAIL while shrinking seed {seed}\n{found['no answer']}\n")
    ledger.add(seed=seed, shape=shape(args), counts=counts, kinds=found,
               accepted=Counter(filter(None, map(accepted, differences))))
    return not found


def replay(text, pair, args):
    steps = STEP.findall(text)
    faults = list(itertools.filterfalse(accepted, pair.replay(steps)))
    failed = pair.failed
    for d in faults:
        d = Shrinker(pair, d, failed, args.shrink).shrink()
        print(f"-- FAIL {kinds.kind(d)}\n{kinds.report(d)}\n", flush=True)
    return not faults


def run_job(args, job):
    """Runs a share of the scripts in a database of its own, and counts the results."""
    ledger, results = Ledger(args.ledger), Counter()
    pair = Pair(ports(), f"migrations_{job}", args.split)
    if args.replay:
        text = Path(args.replay).read_text("utf-8")
        scripts = text.strip().split("\n\n")[job::args.jobs]
    else:
        scripts = seeds(args, ledger, job)
    for script in scripts:
        passed = (replay(script, pair, args) if args.replay
                  else run_seed(script, pair, ledger, args))
        results[passed] += 1
        if pair.lost:
            break
    return results


def ports():
    return os.environ["ORACLE_PORT"], os.environ["PGPORT"]


def main(args):
    if args.summary:
        ledger = Ledger(args.ledger)
        print(*ledger.details(), *ledger.totals(), sep="\n")
        return False
    for port in ports():
        create_roles(port)
    with ProcessPoolExecutor(args.jobs) as pool:
        jobs = pool.map(run_job, [args] * args.jobs, range(args.jobs))
        results = sum(jobs, Counter())
    if not args.replay:
        print(*Ledger(args.ledger).totals(), sep="\n")
    print(f"{results[True]} passed, {results[False]} failed")
    return results[False] > 0


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile() as own:
        sys.exit(main(arguments(own.name)))
