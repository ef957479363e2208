"""Chooses the runs of the sim tier. regress/sim/run describes the arguments."""
import argparse
import collections
import contextlib
import itertools
import os
import random
import re
import signal
import subprocess
import sys
import time
import zlib
from pathlib import Path

from catchers import read_mutants
from mutants import check_mutants
from reseed import print_rates, reseed
from runs import TOP, Simulator, Tier
from search import check_all_listed, check_probes, entries

# A seed also selects the kind of the tables (RUN_ORDERED_SEEDS in drive.h).
HASHED, ORDERED, ENTRY_TABLES = 0, 10**10, 2 * 10**10
KINDS = HASHED, ORDERED, HASHED, ORDERED, ENTRY_TABLES
SCRUBS = 0, 0, 0, ORDERED // 2
FIXED_SEEDS = [KINDS[n % len(KINDS)] + n + 1 for n in range(20)]
SAMPLE_SECONDS = 6
SANITIZED_SECONDS = 15
LONG = os.environ.get("SKAIDB_LONG") == "1"


def check_seed(tier, sim, scenario, seed, seconds=None, twice=False):
    result = sim.result(scenario, seed, seconds)
    name = f"{scenario}, seed {seed}"
    if tier.check(result.status == 0, name, result.details()) and twice:
        again = sim.run(scenario, seed, seconds)
        tier.check(again.field("hash") == result.field("hash"),
                   name + ": two runs differ", again.details())


def run_seeds(tier, sim, cases):
    tier.each(check_seed, ((tier, sim, *case) for case in cases))


def kept(scenarios):
    """A seed with a variation has the form N.T."""
    return [(scenario, seed if "." in seed else int(seed), *map(int, rest[:1]))
            for scenario, seed, *rest in entries("seeds") if scenario in scenarios]


def fixed(scenarios):
    """Some scenarios choose a script by the seed's remainder, so --full runs every
    seed. Only the first seed of each kind gets a long run. Two other seeds run
    twice, to check that the runs are deterministic."""
    first_of_kind = {KINDS.index(kind) for kind in KINDS}
    for scenario, (n, seed) in itertools.product(scenarios, enumerate(FIXED_SEEDS)):
        seconds = None if LONG or n in first_of_kind else SAMPLE_SECONDS
        yield scenario, seed, seconds, n in (2, 3)


def is_typical(sim, scenario, seed):
    shape = sim.run(scenario, seed, options=["--shape"])
    return shape.field("rf") == "3" and shape.field("level") == "newest"


def number_of(scenario):
    """A seed draws the same faults for all scenarios, so each gets another one."""
    return zlib.crc32(scenario.encode())


def sample(sim, scenario):
    """Seven runs in eight have three replicas, if their scenario can."""
    n = number_of(scenario)
    seeds = random.Random(n).sample(FIXED_SEEDS, len(FIXED_SEEDS))
    typical = (seed for seed in seeds if n % 8 and is_typical(sim, scenario, seed))
    return scenario, next(typical, seeds[0]), SAMPLE_SECONDS, n % 17 == 0


def fresh(tier, scenarios, first=None, count=None, seconds=None):
    if first is None:
        first = random.randrange(1000, 1 << 32)
    start = time.monotonic()
    tier.say(f"fresh seeds from {first} on")
    for n in itertools.islice(itertools.count(), count):
        if seconds and time.monotonic() - start > seconds:
            return
        if n and n % 250 == 0:
            tier.say(f"{n} seeds, {len(tier.failures)} failed")
        # Some scenarios choose a script by the seed's remainder, so the order of
        # the scenarios changes in each round.
        if n % len(scenarios) == 0:
            order = random.Random(first + n).sample(scenarios, len(scenarios))
        draw = random.Random(first + n).choice
        kind = draw(KINDS) + draw(SCRUBS) if first < max(SCRUBS) else 0
        yield order.pop(), kind + first + n, None, n % 50 == 49


def totals(sim, line_start, name=r"\w+"):
    """Sums the fields name=number in these lines of all runs."""
    sums = collections.Counter()
    for result in list(sim.results.values()):
        for line in re.findall(rf"^{line_start}.*", result.output, re.M):
            for key, value in re.findall(rf"({name})=(\d+)\b", line):
                sums[key.strip()] += int(value)
    return sums


def run_fresh(tier, sim, cases):
    builds = Path(os.environ.get("SKAIDB_BUILD") or TOP / "build")
    directory = Path(os.environ.get("SKAIDB_RESULTS") or builds / "results")
    directory.mkdir(parents=True, exist_ok=True)
    commit = subprocess.run(["git", "describe", "--always", "--dirty", "--exclude=*"],
                            cwd=TOP, capture_output=True, text=True).stdout.strip()

    def check_and_record(scenario, seed, *how):
        status = sim.result(scenario, seed).status
        if status == -signal.SIGINT:
            raise KeyboardInterrupt
        check_seed(tier, sim, scenario, seed, *how)
        with (directory / "seeds.tsv").open("a") as file:
            print(commit, scenario, seed, sim.seconds, "failed" if status else "passed",
                  sep="\t", file=file)

    tier.each(check_and_record, cases)


def steps_missed(sim):
    """The protocol steps of takeover.c that have not met both a fault and a kill."""
    missed = [] if totals(sim, "groups:")["transfers"] else ["a transfer"]
    for what in "struck", "killed":
        steps = totals(sim, what + ":", "[^:,=]+") or {"any step": 0}
        missed += [f"{what} at {step}" for step, n in steps.items() if not n]
    return missed


def check_steps(tier, sim):
    scenarios = sorted(sim.scenarios(), key=lambda name: "takeover" not in name)
    cases = itertools.product(scenarios, FIXED_SEEDS)
    run_seeds(tier, sim, itertools.takewhile(lambda _: steps_missed(sim), cases))
    tier.check(not steps_missed(sim), f"no run had: {steps_missed(sim)}")


def print_tests(sim):
    print("--listed")
    if not LONG and os.environ.get("SKAIDB_FULL") != "1":
        # The low bits of the number choose the kind of the run.
        some = (name for name in sim.scenarios() if number_of(name) & 0x300 == 0x100)
        print(*("--sample " + name for name in some), sep="\n")
        return
    print("--steps", *["--fresh 1200"] * LONG, sep="\n")
    for name in sim.scenarios():
        print("--fixed " + name, "--sanitized " + name, sep="\n")
    for catcher in sorted({mutant.catcher for mutant in read_mutants()}):
        print("--mutants " + catcher)


def run_mutants(tier, args):
    mutants = [mutant for mutant in read_mutants()
               if not args.names or {mutant.name, mutant.catcher} & set(args.names)]
    sim = None
    if any(mutant.is_simulated for mutant in mutants):
        sim = Simulator("mutations", "SKAIDB_SIM_MUTATIONS", args.seconds)
    if sim and args.reseed:
        reseed(tier, sim, mutants, args.minutes)
    elif sim and args.rate:
        print_rates(tier, sim, mutants, args.rate)
    else:
        check_mutants(tier, sim, mutants)


def summarize(sim):
    sums = totals(sim, "virtual_s=")
    three = sum(result.field("rf") == "3" for result in sim.results.values())
    print(f"{len(sim.results)} runs, {three} with three replicas, "
          f"{sums['virtual_s'] / 3600:.1f} virtual hours, {sums['acked']} "
          f"acknowledged, {sums['unknown']} unknown, {sums['refused']} refused")
    print(*(f"{name}={n}" for name, n in totals(sim, "faults:").items()))


def arguments():
    parser = argparse.ArgumentParser(prog="regress/sim/run")
    for flag in ("--mutants", "--probes", "--reseed", "--forever", "--list", "--listed",
                 "--sample", "--fixed", "--sanitized", "--steps"):
        parser.add_argument(flag, action="store_true")
    parser.add_argument("--seeds", type=int)
    parser.add_argument("--fresh", type=int)
    parser.add_argument("--from", type=int, dest="first")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--minutes", type=float, default=30)
    parser.add_argument("--rate", type=int)
    parser.add_argument("names", nargs="*")
    args = parser.parse_intermixed_args()
    if args.reseed and not (args.mutants or args.probes):
        args.mutants = args.probes = True
    if args.mutants or args.probes:
        unknown = set(args.names).difference(*entries("mutants"), *entries("seeds"))
        if unknown:
            parser.error("unknown names: " + " ".join(unknown))
    return args


def run_without_mutants(tier, args):
    if args.sanitized:
        sim = Simulator("asan", "SKAIDB_SIM_ASAN", args.seconds)
    else:
        sim = Simulator(os.environ["SKAIDB_VARIANT"], "SKAIDB_SIM", args.seconds)
    scenarios = args.names or sim.scenarios()
    if args.list:
        print_tests(sim)
        sys.exit()
    if args.probes:
        check_probes(tier, sim, args.names, args.reseed)
    elif unknown := set(scenarios) - set(sim.scenarios()):
        sys.exit("unknown scenarios: " + " ".join(unknown))
    elif args.seeds or args.fresh or args.forever:
        with contextlib.suppress(KeyboardInterrupt):
            run_fresh(tier, sim,
                      fresh(tier, scenarios, args.first, args.seeds, args.fresh))
    elif args.fixed:
        run_seeds(tier, sim, fixed(scenarios))
        run_seeds(tier, sim, kept(scenarios))
        check_probes(tier, sim, scenarios, False)
    elif args.sanitized:
        numbers = ((name, 21 + number_of(name) % 1000) for name in scenarios)
        seconds = None if LONG else SANITIZED_SECONDS
        run_seeds(tier, sim, ((name, KINDS[n % len(KINDS)] + n, seconds)
                              for name, n in numbers))
    elif args.steps:
        check_steps(tier, sim)
    elif args.listed:
        check_all_listed(tier)
        unknown = {entry[0] for entry in entries("seeds")} - set(scenarios)
        tier.check(not unknown, f"regress/sim/seeds names no scenario: {unknown}")
    else:
        run_seeds(tier, sim, (sample(sim, scenario) for scenario in scenarios))
    summarize(sim)


def main():
    args = arguments()
    tier = Tier(args.jobs)
    if args.probes or not args.mutants:
        run_without_mutants(tier, args)
    if args.mutants:
        run_mutants(tier, args)
    for failure in tier.failures:
        print("failed:", failure)
    print(f"{tier.passed} passed, {len(tier.failures)} failed")
    sys.exit(bool(tier.failures) or not tier.passed)


main()
