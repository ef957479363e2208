"""Chooses the runs of the sim tier. regress/sim/run describes the arguments."""
import argparse
import collections
import itertools
import os
import random
import re
import sys
import time

from runs import Simulator, Tier
from search import check_all_listed, check_mutants, check_probes, entries

# A seed also selects the kind of the tables (RUN_ORDERED_SEEDS in drive.h).
HASHED, ORDERED, ENTRY_TABLES = 0, 10**10, 2 * 10**10
KINDS = HASHED, ORDERED, HASHED, ORDERED, ENTRY_TABLES
FIXED_SEEDS = [KINDS[n % len(KINDS)] + n + 1 for n in range(20)]
SAMPLE_CPU_SECONDS = 60
# The deadline of contrib/check does not shorten the sample below this.
SAMPLE_MIN_CPU_SECONDS = 30
SAMPLE_KEPT = 5


def check_seed(tier, sim, scenario, seed, seconds=None, twice=False):
    result = sim.result(scenario, seed, seconds)
    name = f"{scenario}, seed {seed}"
    if tier.check(result.status == 0, name, result.details()) and twice:
        again = sim.run(scenario, seed, seconds)
        tier.check(again.field("hash") == result.field("hash"),
                   name + ": two runs differ", again.details())


def run_seeds(tier, sim, cases):
    tier.each(check_seed, ((tier, sim, *case) for case in cases))


def kept():
    return [(entry[0], *map(int, entry[1:3])) for entry in entries("seeds")]


def is_typical(sim, scenario, seed):
    shape = sim.run(scenario, seed, options=["--shape"])
    return shape.field("rf") == "3" and shape.field("level") == "newest"


def processor_seconds():
    times = os.times()
    return times.children_user + times.children_system


def limit_reached(used):
    """Names the limit that ends the sample after `used` processor seconds, if any."""
    if used > SAMPLE_CPU_SECONDS:
        return "time budget"
    deadline = float(os.environ.get("SKAIDB_DEADLINE") or "inf")
    if used > SAMPLE_MIN_CPU_SECONDS and time.time() > deadline:
        return "deadline"
    return None


def sample(tier, sim):
    """Yields only runs that the full tier has too, so the sample finds no rare
    fault by chance. Seven in eight have three replicas if their scenario can."""
    rotation = random.Random(os.environ["SKAIDB_ROTATION"])
    start = processor_seconds()
    yield from rotation.sample(kept(), SAMPLE_KEPT)
    scenarios = sim.scenarios()
    rotation.shuffle(scenarios)
    for n, scenario in enumerate(scenarios):
        if limit := limit_reached(processor_seconds() - start):
            tier.say(f"not run: {len(scenarios) - n} scenarios, beyond the {limit}")
            return
        seeds = rotation.sample(FIXED_SEEDS, len(FIXED_SEEDS))
        typical = (seed for seed in seeds if n % 8 and is_typical(sim, scenario, seed))
        yield scenario, next(typical, seeds[0]), None, n % 17 == 0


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
        kind = random.Random(first + n).choice(KINDS) if first < ORDERED else 0
        yield order.pop(), kind + first + n, None, n % 50 == 49


def totals(sim, line_start, name=r"\w+"):
    """Sums the fields name=number in these lines of all runs."""
    sums = collections.Counter()
    for result in sim.results.values():
        for line in re.findall(rf"^{line_start}.*", result.output, re.M):
            for key, value in re.findall(rf"({name})=(\d+)\b", line):
                sums[key.strip()] += int(value)
    return sums


def check_steps_struck(tier, sim):
    """Each protocol step that takeover.c lists has met a fault and a kill."""
    for what in "struck", "killed":
        steps = totals(sim, what + ":", "[^:,=]+")
        tier.check(steps and all(steps.values()),
                   f"at some step no process was {what}", str(dict(steps)))


def run_all(tier, sim, fresh_seconds):
    scenarios = sim.scenarios()
    run_seeds(tier, sim, ((scenario, seed, None, seed in FIXED_SEEDS[:2])
                          for scenario in scenarios for seed in FIXED_SEEDS))
    check_steps_struck(tier, sim)
    tier.check(totals(sim, "groups:")["transfers"], "no shard was transferred")
    run_seeds(tier, sim, kept())
    check_probes(tier, sim, (), False)
    run_seeds(tier, sim, fresh(tier, scenarios, seconds=fresh_seconds))
    # A seed draws the same faults for all scenarios, so each gets another one.
    run_seeds(tier, Simulator("asan", "SKAIDB_SIM_ASAN", sim.seconds),
              ((scenario, KINDS[n % len(KINDS)] + n)
               for n, scenario in enumerate(scenarios, len(FIXED_SEEDS) + 1)))
    check_all_listed(tier)
    check_mutants(tier, mutated(sim.seconds), (), False)


def mutated(seconds):
    return Simulator("mutations", "SKAIDB_SIM_MUTATIONS", seconds)


def summarize(sim):
    sums = totals(sim, "virtual_s=")
    three = sum(result.field("rf") == "3" for result in sim.results.values())
    print(f"{len(sim.results)} runs, {three} with three replicas, "
          f"{sums['virtual_s'] / 3600:.1f} virtual hours, {sums['acked']} "
          f"acknowledged, {sums['unknown']} unknown, {sums['refused']} refused")
    print(*(f"{name}={n}" for name, n in totals(sim, "faults:").items()))


def arguments():
    parser = argparse.ArgumentParser(prog="regress/sim/run")
    for flag in "--long", "--mutants", "--probes", "--reseed":
        parser.add_argument(flag, action="store_true")
    parser.add_argument("--seeds", type=int)
    parser.add_argument("--fresh", type=int)
    parser.add_argument("--from", type=int, dest="first")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("names", nargs="*")
    args = parser.parse_intermixed_args()
    if args.reseed and not (args.mutants or args.probes):
        args.mutants = args.probes = True
    if args.mutants or args.probes:
        unknown = set(args.names).difference(*entries("mutants"), *entries("seeds"))
    else:
        unknown = () if args.seeds or args.fresh else args.names
    if unknown:
        parser.error("unknown names: " + " ".join(unknown))
    return args


def run_without_mutants(tier, args):
    sim = Simulator(os.environ["SKAIDB_VARIANT"], "SKAIDB_SIM", args.seconds)
    if args.probes:
        check_probes(tier, sim, args.names, args.reseed)
    elif args.seeds or args.fresh:
        if unknown := set(args.names) - set(sim.scenarios()):
            sys.exit("unknown scenarios: " + " ".join(unknown))
        run_seeds(tier, sim, fresh(tier, args.names or sim.scenarios(), args.first,
                                   args.seeds, args.fresh))
    elif args.long or os.environ.get("SKAIDB_LONG") == "1":
        run_all(tier, sim, 1200)
    elif os.environ.get("SKAIDB_FULL") == "1":
        run_all(tier, sim, 60)
    else:
        check_all_listed(tier)
        run_seeds(tier, sim, sample(tier, sim))
    summarize(sim)


def main():
    args = arguments()
    tier = Tier(args.jobs)
    if args.probes or not args.mutants:
        run_without_mutants(tier, args)
    if args.mutants:
        check_mutants(tier, mutated(args.seconds), args.names, args.reseed)
    for failure in tier.failures:
        print("failed:", failure)
    print(f"{tier.passed} passed, {len(tier.failures)} failed")
    sys.exit(bool(tier.failures) or not tier.passed)


main()
