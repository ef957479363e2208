"""Installs what is missing, builds, runs the tests, and records each result. By
default it runs the quick check: the same tests on every machine, within 15 minutes
on two cores. The exit status is 0 if no test has failed or is still to run."""
import argparse
import os
import re
import subprocess
import sys
import time
from pathlib import Path

import changed
import tests
from results import NOT_RUN, PASSED, Results
from schedule import Schedule
from tests import SIMULATOR, TIERS, TOP, Batch


def part_of(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"(\d+)/(\d{1,4})", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError("expected K/N, with K from 1 to N")
    return int(match[1]), int(match[2])


def pattern_of(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as e:
        raise argparse.ArgumentTypeError(str(e))


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="contrib/check", description=__doc__)
    for flag, meaning in {
        "--changed": "lint and test what differs from upstream, within two minutes",
        "--full": "every test; it takes hours",
        "--long": "--full with more seeds and compilers, 5 GB, package and Debian 13",
        "--resume": "leave out the tests that have a recorded pass",
        "--list": "print each test with its last result, and run none",
        "--save-costs": "write the measured times to regress/check/costs",
    }.items():
        parser.add_argument(flag, action="store_true", help=meaning)
    parser.add_argument("--tier", action="append", choices=TIERS["long"],
                        metavar="NAME", help="only this tier; may be repeated")
    parser.add_argument("--only", type=pattern_of, metavar="REGEX",
                        help="only the tests with a matching name")
    parser.add_argument("--part", type=part_of, metavar="K/N",
                        help="only the Kth of N parts of about equal cost")
    parser.add_argument("--jobs", type=int, choices=range(1, 6), metavar="N",
                        default=5,
                        help="at most N tests with servers at once, from 1 to 5")
    args = parser.parse_args()
    args.depth = "long" if args.long else "full" if args.full else "quick"
    if args.changed and args.depth != "quick":
        parser.error("--changed cannot be combined with --full or --long")
    args.tier = list(dict.fromkeys(args.tier or TIERS[args.depth]))
    return args


def prepare(args: argparse.Namespace) -> Path:
    """Sets the environment of the tests, and makes the build that most of them use.
    Returns the directory for results."""
    builds = Path(os.environ.get("SKAIDB_BUILD") or TOP / "build").absolute()
    results = Path(os.environ.get("SKAIDB_RESULTS") or builds / "results").absolute()
    variant = os.environ.setdefault("SKAIDB_VARIANT", "ci")
    os.chdir(TOP)
    if args.depth == "quick" and os.environ.get("SKAIDB_QUICK") != "1":
        os.environ["SKAIDB_QUICK"] = "1"
        builds /= "quick"
    os.environ.update(SKAIDB_FULL=str(int(args.depth != "quick")),
                      SKAIDB_LONG=str(int(args.long)), SKAIDB_BUILD=str(builds),
                      SKAIDB_RESULTS=str(results), PYTHONDONTWRITEBYTECODE="1")
    groups = ["build", "test", "clients", *{"operations"}.intersection(args.tier)]
    targets = ["all", SIMULATOR] if "sim" in args.tier else ["all"]
    for command in ["contrib/deps", *groups], ["contrib/build", variant, *targets]:
        if subprocess.run(command, stdout=subprocess.DEVNULL,
                          env={**os.environ, "SKAIDB_PROGRESS": "1"}).returncode:
            print("0 passed, 1 failed")
            sys.exit(1)
    os.environ["SKAIDB_BUILT"] = " ".join(f"{variant}/{x}" for x in targets)
    # Debian's psql in /usr/bin is a Perl wrapper, which costs more than most queries.
    version = int(subprocess.check_output(["contrib/system-version", "postgresql"]))
    os.environ["PATH"] = f"/usr/lib/postgresql/{version}/bin:" + os.environ["PATH"]
    results.mkdir(parents=True, exist_ok=True)
    return results


def selected(args: argparse.Namespace) -> list[Batch]:
    whole = ("lint", "unit", "model", "sql") if args.changed else ()
    batches = [batch for tier in args.tier
               for batch in tests.listed(tier, "full" if tier in whole else args.depth)]
    if args.changed:
        files = changed.changed_files()
        os.environ["SKAIDB_LINT_FILES"] = "\n".join(files)
        batches = tests.limited(batches, changed.chosen(batches, files))
    if args.part:
        batches = tests.part(batches, *args.part)
    if args.only:
        names = filter(args.only.search, tests.names_of(batches))
        batches = tests.limited(batches, set(names))
    return batches


def save_costs(args: argparse.Namespace, ran: list[Batch], schedule: Schedule) -> None:
    """The time of a command counts only if all its tests have run."""
    listed = [batch for tier in args.tier for batch in tests.listed(tier, args.depth)]
    commands, names = {batch.command for batch in listed}, set(tests.names_of(ran))
    partial = {batch.command for batch in listed if not names >= set(batch.names())}
    costs = {(depth, command): cost
             for (depth, command), cost in tests.read_costs().items()
             if depth != args.depth or command in commands or
             command.split()[0] not in args.tier}
    tests.write_costs(costs | {(args.depth, command): cost
                               for command, cost in schedule.costs.items()
                               if command not in partial})


def main() -> int:
    args, begun = arguments(), time.monotonic()
    file = "changed" if args.changed else args.depth
    results = Results(prepare(args) / f"{file}.tsv")
    batches = selected(args)
    names = tests.names_of(batches)
    if args.list:
        for name in names:
            print("{1:<8} {2:<9} {0}".format(name, *results.of(name)))
        return int(not results.report(names))
    if args.resume:
        passed = results.having(PASSED, names)
        batches = tests.limited(batches, set(names).difference(passed))
    else:
        results.record(dict.fromkeys(names, (NOT_RUN, "")))
    print(f"built after {time.monotonic() - begun:.0f} s; running "
          f"{len(tests.names_of(batches))} of {len(names)} tests", flush=True)
    schedule = Schedule(batches, results, args.depth, args.jobs)
    schedule.run()
    if args.save_costs:
        save_costs(args, batches, schedule)
    print(f"ended after {time.monotonic() - begun:.0f} s; results in {results.path}")
    return int(not results.report(names))


sys.exit(main())
