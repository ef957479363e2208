"""Installs what is missing, builds, runs the tests, and records each result. By
default it runs the quick check: the same tests on every machine, within ten minutes
on two cores. The exit status is 0 for a whole pass, 1 for a failure, 2 if the check
refuses to start, 3 if a selection has passed, and 4 if the run is incomplete."""
import argparse
import os
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import NoReturn

import changed
import costs
import tests
import verdict
from identity import Identity
from results import FAILED, PASSED, Results, read_records
from schedule import Schedule
from tests import FIRST_BUILD, SIMULATOR, TIERS, TOP, Batch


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
        "--full": "every test with fixed inputs, in hours; it refuses an edited tree",
        "--long": "--full with fresh seeds, fuzzing, more shapes and compilers, 5 GB, "
                  "the package and Debian 13",
        "--resume": "run only the tests without a result for this tree and settings",
        "--list": "print each test with that result, and run none",
        "--save-costs": "copy the times of earlier runs to regress/check/costs",
        "--estimate-costs": "add estimates for the commands that this file lacks",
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
    args.partial = bool(args.tier or args.only or args.part or
                        "SKAIDB_LINT_FILES" in os.environ and not args.changed)
    args.for_debugging = bool(args.tier or args.only or args.list)
    args.tier = list(dict.fromkeys(args.tier or TIERS[args.depth]))
    return args


def refuse(reason: str) -> NoReturn:
    print(f"contrib/check: {reason}", file=sys.stderr)
    sys.exit(verdict.REFUSED)


def identified(args: argparse.Namespace) -> Identity:
    """--tier and --only can try a fix before its commit, since they are partial."""
    identity = Identity("changed" if args.changed else args.depth, args.depth)
    if args.resume and not identity.hash:
        refuse("--resume needs a git checkout")
    if args.depth != "quick" and (identity.edits or not identity.hash):
        if not args.for_debugging:
            refuse(f"--{args.depth} needs a git checkout without edits" + "".join(
                f"\n    {name}" for name in identity.edits[:verdict.NAMES_SHOWN]))
        args.partial = True
    return identity


def set_environment(args: argparse.Namespace) -> Path:
    """Returns the directory for results."""
    builds = Path(os.environ.get("SKAIDB_BUILD") or TOP / "build").absolute()
    results = Path(os.environ.get("SKAIDB_RESULTS") or builds / "results").absolute()
    os.environ.setdefault("SKAIDB_VARIANT", "ci")
    os.environ.pop("SKAIDB_BUILT", None)
    os.chdir(TOP)
    if args.depth == "quick" and os.environ.get("SKAIDB_QUICK") != "1":
        os.environ["SKAIDB_QUICK"] = "1"
        builds /= "quick"
    # The order of a Python set must not change what a seed generates.
    os.environ.update(SKAIDB_FULL=str(int(args.depth != "quick")),
                      SKAIDB_LONG=str(int(args.long)), SKAIDB_BUILD=str(builds),
                      SKAIDB_RESULTS=str(results), PYTHONDONTWRITEBYTECODE="1",
                      PYTHONHASHSEED="0")
    results.mkdir(parents=True, exist_ok=True)
    return results


def run_or_exit(*command: str) -> tuple[float, float]:
    """Returns the seconds and the processor seconds that it took."""
    begun, before = time.monotonic(), os.times()
    if subprocess.run(command, stdout=subprocess.DEVNULL,
                      env={**os.environ, "SKAIDB_PROGRESS": "1"}).returncode:
        print("verdict: failed\n0 passed, 1 failed")
        sys.exit(verdict.FAILURE)
    return time.monotonic() - begun, sum(os.times()[2:4]) - sum(before[2:4])


def prepare(args: argparse.Namespace) -> tuple[float, float]:
    """Installs packages, and makes the build that most tests use. Returns its cost."""
    variant = os.environ["SKAIDB_VARIANT"]
    targets = ["all", SIMULATOR] if "sim" in args.tier else ["all"]
    # The manual's examples in the cluster tier use promtool.
    needs_operations = "operations" in args.tier or (
        args.depth != "quick" and "cluster" in args.tier)
    run_or_exit("contrib/deps", "build", "test", "clients",
                *["operations"] * needs_operations)
    cost = run_or_exit("contrib/build", variant, *targets)
    os.environ["SKAIDB_BUILT"] = " ".join(f"{variant}/{x}" for x in targets)
    # Debian's psql in /usr/bin is a Perl wrapper, which costs more than most queries.
    version = int(subprocess.check_output(["contrib/system-version", "postgresql"]))
    os.environ["PATH"] = f"/usr/lib/postgresql/{version}/bin:" + os.environ["PATH"]
    return cost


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
    if not batches:
        refuse("no test is selected")
    return batches


def update_costs(args: argparse.Namespace, directory: Path) -> None:
    if args.save_costs:
        print(costs.save(read_records(directory)))
    if args.estimate_costs:
        prepare(args)
        print(costs.estimate_missing())
    print(costs.table())


def run(args: argparse.Namespace, results: Results, batches: list[Batch],
        timed_builds: set[str]) -> None:
    names = tests.names_of(batches)
    if args.resume:
        done = results.having(PASSED, names) + results.having(FAILED, names)
        batches = tests.limited(batches, set(names).difference(done))
        print(f"{len(done)} tests have a result for the hash {results.identity.hash}; "
              f"{results.foreign_runs} runs with other hashes do not count")
    print(f"running {len(tests.names_of(batches))} of {len(names)} tests; results in "
          f"{results.path}", flush=True)
    Schedule(batches, results, args.depth, args.jobs, timed_builds).run()
    results.record()
    results.remove_old_runs()


def main() -> int:
    args = arguments()
    directory = set_environment(args)
    if args.save_costs or args.estimate_costs:
        update_costs(args, directory)
        return 0
    results = Results(directory, identified(args), args.resume or args.list)
    summary = directory / f"{results.identity.check}-summary.txt"
    if not args.list:
        summary.unlink(missing_ok=True)  # A killed run must not leave an old verdict.
    built = {path.parent.name
             for path in Path(os.environ["SKAIDB_BUILD"]).glob("*/Makefile")}
    first_cost = prepare(args)
    batches = selected(args)
    names = tests.names_of(batches)
    if args.list:
        for name in names:
            print(f"{results.of(name)[0]:<8} {name}")
    else:
        # Only a complete build in a new directory shows what a variant costs.
        timed = set() if args.partial else {
            needed[0] for batch in batches if (needed := batch.build())} - built
        results.record(FIRST_BUILD, cost=first_cost, listed=int(
            not args.partial and os.environ["SKAIDB_VARIANT"] not in built))
        run(args, results, batches, timed)
    status, lines = verdict.judge(results, names, args.partial,
                                  costs.count_estimates(args.depth, batches))
    print(*lines, sep="\n")
    if not args.list:
        summary.write_text("\n".join(lines) + "\n")
    return status


sys.exit(main())
