#!/usr/bin/python3
"""Random schedules of several sessions beside PostgreSQL; see schedule/README.md."""
import argparse
import itertools
import os
import random
import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../lib"))
from migration.database import create_roles  # noqa: E402
from schedule import generate, known, model  # noqa: E402
from schedule.findings import HARM  # noqa: E402
from schedule.tester import Tester  # noqa: E402
from seed_ranges import first_fresh_seed  # noqa: E402

QUICK_SEEDS = ["80-145"]


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("seeds", nargs="*", metavar="SEED", help="a number, or FIRST-LAST")
    add("--fresh", type=int, metavar="SECONDS", help="run new seeds for so long")
    add("--family", choices=sorted(set(generate.FAMILIES)), help="only such seeds")
    add("--replay", nargs="+", metavar="FILE", help="run printed or saved schedules")
    add("--saved", action="store_true",
        help="fail if a known fault no longer occurs, or a fixed one does")
    add("--ignore-known", action="store_true", help="report the known faults too")
    add("--self", action="store_true", help="test PostgreSQL in place of skaidb")
    add("--patience", type=float, default=0, metavar="SECONDS",
        help="leave the blockers of each wait idle for so long")
    add("--shrink", type=int, default=60, metavar="N",
        help="spend up to N runs on shrinking a finding (default 60)")
    add("--jobs", type=int, default=1, metavar="N", help="run N schedules at a time")
    args = parser.parse_args()
    args.first = random.SystemRandom().randrange(10 ** 8) * generate.BLOCK
    args.first += first_fresh_seed() * (args.family != "drafted")
    return args


def seeds(args, job):
    if args.fresh:
        deadline = time.monotonic() + args.fresh
        chosen = itertools.takewhile(lambda _: time.monotonic() < deadline,
                                     itertools.count(args.first))
    else:
        ranges = [[int(n) for n in text.split("-")]
                  for text in args.seeds or QUICK_SEEDS]
        chosen = (seed for r in ranges for seed in range(r[0], r[-1] + 1))
    wanted = (s for s in chosen if args.family in (None, generate.family(s)))
    blocks = itertools.groupby(wanted, lambda seed: seed // generate.BLOCK)
    for _, block in itertools.islice(blocks, job, None, args.jobs):
        yield from block


def schedules(args, job, tester):
    """Yields this job's share, each schedule with its label."""
    if args.replay:
        for path in args.replay[job::args.jobs]:
            yield model.parse(Path(path).read_text("utf-8")), path
    elif args.saved:
        for entry in known.load("fixed")[job::args.jobs]:
            yield entry.schedule, f"fixed/{entry.path.name}"
    else:
        for seed in seeds(args, job):
            yield generate.schedule(seed, tester.subject, tester.oracle), f"seed {seed}"


def without_serializable(schedule):
    """PostgreSQL's SERIALIZABLE follows another rule than the one that is tested."""
    return schedule._replace(steps=tuple(
        s._replace(sql=s.sql.replace("serializable", "repeatable read"))
        for s in schedule.steps))


def run_job(args, job):
    oracle, port = int(os.environ["ORACLE_PORT"]), int(os.environ["PGPORT"])
    gateways = range(port, port + int(os.environ.get("RANDOM_GATEWAYS", 1)))
    entries = [] if args.ignore_known or args.self else known.load("known")
    tester = Tester(("postgres", [oracle]) if args.self else ("skaidb", gateways),
                    oracle, job, entries, args.shrink)
    results = Counter()
    for entry in entries[job::args.jobs] * args.saved:
        occurs = tester.still_occurs(entry)
        results[occurs] += 1
        if not occurs:
            path = os.path.relpath(entry.path)
            print(f"# FAIL this fault no longer occurs: git mv {path}"
                  f" {os.path.relpath(known.HERE / 'fixed')}", flush=True)
    for schedule, label in schedules(args, job, tester):
        if args.self:
            schedule = without_serializable(schedule)
        if args.patience:
            schedule = schedule._replace(patience=args.patience)
        try:
            results[tester.examine(schedule, label)] += 1
        except Exception:
            print(f"# FAIL {label}: the tester cannot go on", flush=True)
            raise
    return results, tester.counts, tester.faults, tester.kinds


def processor_seconds():
    """Of the servers under TEST_TMP, and of this program's jobs that have ended."""
    folder, spent = os.environ.get("TEST_TMP"), Counter(tester=sum(os.times()[:4]))
    for process in Path("/proc").glob("[0-9]*") if folder else []:
        try:
            name, _, rest = (process / "stat").read_text().rpartition(") ")
            if "(skaidb" in name and folder in (process / "cmdline").read_text():
                server = "skaidb"
            elif name.endswith("(postgres") and folder in os.readlink(process / "cwd"):
                server = "PostgreSQL"
            else:
                continue
        except OSError:
            continue
        spent[server] += sum(map(int, rest.split()[11:15])) / os.sysconf("SC_CLK_TCK")
    return spent


def harm(kind):
    return next(at for at, what in enumerate(HARM)
                if kind.removeprefix("sporadic ").startswith(what)), kind


def main(args):
    for port in (os.environ["ORACLE_PORT"], os.environ["PGPORT"]):
        create_roles(port)
    if args.fresh:
        print("schedules from seed", args.first, flush=True)
    before = processor_seconds()
    with ProcessPoolExecutor(args.jobs) as pool:
        jobs = list(pool.map(run_job, [args] * args.jobs, range(args.jobs)))
    results, counts, faults, kinds = (sum(column, Counter()) for column in zip(*jobs))
    for name, n in faults.most_common():
        print(f"{n:6} known: {name}")
    for name in sorted(kinds, key=harm):
        print(f"{kinds[name]:6} new: {name}")
    print("; ".join(f"{what}: {n}" for what, n in counts.items()))
    print("processor time for a schedule:", ", ".join(
        f"{name} {1000 * seconds / max(1, sum(results.values())):.1f} ms"
        for name, seconds in (processor_seconds() - before).items()))
    print(f"{results[True]} passed, {results[False]} failed")
    return results[False] > 0


if __name__ == "__main__":
    sys.exit(main(arguments()))
