#!/usr/bin/python3
"""Compares the work of statements with PostgreSQL's; see cost/README.md."""
import argparse
import itertools
import os
import random
import re
import sys
import time
from collections import Counter
from pathlib import Path

sys.dont_write_bytecode = True
from cost import tables, trials  # noqa: E402
from cost.measure import TIMED_OUT, Server  # noqa: E402
from seed_ranges import first_fresh_seed  # noqa: E402

# So many trials share their set-ups.
BATCH = 2000
# A finding needs this many times the expected work, and more than the slack.
GROWTH_MAX = 3
ROWS_FACTOR_MAX = 20
ROWS_SLACK = 700
STEPS_SLACK = 700
REQUESTS_SLACK = 30
# A statement without a loop needs no more than one request for so many rows.
ROWS_PER_REQUEST = 4


def is_endless(trial, ours, theirs):
    """Whether a run took too long, or about a request for each row."""
    return ours.answer == TIMED_OUT or (
        not trial.iterates and ours.requests > 3 * REQUESTS_SLACK
        + max(ours.rows, theirs.rows) / ROWS_PER_REQUEST)


def judge(trial, ours, theirs):
    """Takes each server's work at both sizes. Returns what is wrong, or None."""
    if is_endless(trial, ours[1], theirs[1]):
        return "no end" if ours[1].answer == TIMED_OUT else "many requests"
    if ours[1].answer != theirs[1].answer:
        return "another answer"
    if isinstance(theirs[1].answer, str):
        return "a statement that fails"
    growth = GROWTH_MAX * max(trial.growth, theirs[1].rows / max(1, theirs[0].rows))
    if ours[1].rows > ROWS_FACTOR_MAX * theirs[1].rows + ROWS_SLACK:
        return "many more rows"
    if ours[1].rows > growth * max(ours[0].rows, theirs[0].rows) + ROWS_SLACK:
        return "growing rows"
    if ours[1].steps > growth * max(ours[0].steps, theirs[0].rows) + STEPS_SLACK:
        return "growing steps"
    if ours[1].requests > growth * ours[0].requests + REQUESTS_SLACK:
        return "growing requests"
    return None


def is_scan(trial, work):
    return work.answer == TIMED_OUT or (
        trial.growth < 10 and work.rows >= tables.SIZES["large"] / 2)


def outcomes(batch, skaidb, postgres):
    """Yields each trial with its name and both servers' work, except for seeds that
    PostgreSQL answers by a scan. A size that cannot change the verdict does not run,
    and the other takes its place."""
    theirs = postgres.measure(t.large for _, t in batch)
    batch = [(name, t) for name, t in batch
             if not (name.startswith("seed") and is_scan(t, theirs[t.large]))]
    ours = skaidb.measure(t.small for _, t in batch)
    ours |= skaidb.measure(
        t.large for _, t in batch
        if not is_endless(t, ours[t.small], theirs[t.large]))

    def both(t):
        return ([ours[t.small], ours.get(t.large, ours[t.small])],
                [theirs.get(t.small, theirs[t.large]), theirs[t.large]])

    theirs |= postgres.measure(
        t.small for _, t in batch if (judge(t, *both(t)) or "").startswith("growing"))
    for name, t in batch:
        yield name, t, *both(t)


def lines_of(name):
    lines = (Path(__file__).parent / "cost" / name).read_text().splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def seeds(args):
    if not args.fresh:
        ranges = [[int(n) for n in s.split("-")] for s in args.seeds]
        return (seed for r in ranges for seed in range(r[0], r[-1] + 1))
    first = first_fresh_seed() + random.SystemRandom().randrange(10 ** 9)
    deadline = time.monotonic() + args.fresh
    print("trials from seed", first, flush=True)
    return itertools.takewhile(
        lambda _: time.monotonic() < deadline, itertools.count(first))


def sample():
    """A mutant that has a trial of its own needs no other."""
    kinds = dict(line.split(maxsplit=1) for line in lines_of("sample.txt"))
    mutant = os.environ.get("SKAIDB_MUTATE")
    for name in [mutant] if mutant in kinds else kinds:
        yield name, trials.trial(0, kinds[name].split(", "))


def chosen_trials(args):
    wanted = args.kind.split(", ") if args.kind else []
    if not args.seeds and not args.fresh:
        return sample()
    return ((f"seed {seed}", trials.trial(seed, wanted)) for seed in seeds(args))


def report(name, trial, finding, ours, theirs):
    print(f"FAIL {name}: {finding}")
    print("#  ", " ".join(f"{trial.large.before:.60}; {trial.large.sql:.600}".split()))
    for server, works in (("skaidb", ours), ("PostgreSQL", theirs)):
        print(f"#   {server}:", "; then ".join(
            f"{w.rows} rows, {w.steps} steps, {w.requests} requests, {w.answer!s:.80}"
            for w in works), flush=True)


def main(args):
    skaidb = Server(os.environ["PGPORT"], True, args.split)
    postgres = Server(os.environ["ORACLE_PORT"], False)
    counts, todo = Counter(), chosen_trials(args)
    # A pattern could also cover what a trial of the sample shows without its fix.
    known = lines_of("known.txt") if args.seeds or args.fresh else []
    while batch := list(itertools.islice(todo, BATCH)):
        for name, trial, ours, theirs in outcomes(batch, skaidb, postgres):
            wrong = judge(trial, ours, theirs)
            finding = f"{wrong}: {trial.kind}"
            if not wrong:
                counts["passed"] += 1
            elif any(re.fullmatch(pattern, finding) for pattern in known):
                counts["known"] += 1
            else:
                counts["failed"] += 1
                report(name, trial, finding, ours, theirs)
        counts["all"] += len(batch)
        if len(batch) == BATCH:
            postgres.tidy()
    scans = counts["all"] - counts["passed"] - counts["known"] - counts["failed"]
    print(f"{counts['known']} known differences; PostgreSQL scans in {scans} more")
    print(f"{counts['passed'] + counts['known']} passed, {counts['failed']} failed")
    return counts["failed"] > 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("seeds", nargs="*", metavar="SEED", help="a number, or FIRST-LAST")
    add("--fresh", type=int, metavar="SECONDS", help="run new seeds for so long")
    add("--kind", metavar="CHOICES", help="the first choices, as a finding lists them")
    add("--split", type=int, default=4, metavar="N",
        help="with --shards, give each large table N shards (default 4)")
    sys.exit(main(parser.parse_args()))
