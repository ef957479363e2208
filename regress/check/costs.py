"""Keeps regress/check/costs: saves measured times, estimates the missing ones, and
compares them with regress/check/budgets. As a program, it prints what lint refuses."""
import collections
import os
import statistics

import tests
from results import PASSED, Record
from tests import FIRST_BUILD, HERE, TIERS, Batch, Cost, Costs

DEPTHS = "quick", "full"
LONGEST_SECONDS = 600
HEADING = """\
# Depth, seconds, processor seconds and command; "~" marks an estimate. They decide the
# order of the tests and their parts, and lint compares them with regress/check/budgets.
# contrib/check --save-costs and --estimate-costs write this file.
"""


def write(costs: Costs) -> None:
    (HERE / "costs").write_text(HEADING + "".join(
        f"{depth} {'~' * cost.estimated}{cost.seconds:.1f} {cost.cpu_seconds:.1f} "
        f"{command}\n" for (depth, command), cost in sorted(costs.items())))


def measured(records: list[Record]) -> Costs:
    """A test costs its share of the last process in which it passed. If some tests of
    a command have never passed, the others give an estimate."""
    shares: dict[tuple[str, str], dict[str, Cost]] = collections.defaultdict(dict)
    sizes = {}
    for record in records:
        # A build has no tests.
        found = record.outcomes or {record.command: (PASSED, "")}
        if record.listed and any(outcome == PASSED for outcome, _ in found.values()):
            key = record.check, record.command
            sizes[key] = record.listed
            shares[key] |= dict.fromkeys(found, Cost(
                record.seconds / len(found), record.cpu_seconds / len(found)))
    return {key: mean(list(shares[key].values()), size, len(shares[key]) < size)
            for key, size in sizes.items() if key[0] in DEPTHS}


def mean(costs: list[Cost], factor: int, estimated: bool) -> Cost:
    return Cost(statistics.fmean(cost.seconds for cost in costs) * factor,
                statistics.fmean(cost.cpu_seconds for cost in costs) * factor,
                estimated)


def save(records: list[Record]) -> str:
    costs = tests.read_costs()
    new = {key: cost for key, cost in measured(records).items()
           if not cost.estimated or key not in costs or costs[key].estimated}
    write(costs | new)
    return f"saved the costs of {len(new)} commands"


def all_batches(depth: str) -> list[Batch]:
    return [batch for tier in TIERS[depth] for batch in tests.listed(tier, depth)]


def commands_of(batches: list[Batch]) -> dict[str, int]:
    """The number of tests of each command, including the builds."""
    builds = [f"build {needed[0]}" for batch in batches if (needed := batch.build())]
    return (dict.fromkeys([FIRST_BUILD, *builds], 1) |
            {batch.command: batch.listed for batch in batches})


def shared_words(a: str, b: str) -> int:
    pairs = [x == y for x, y in zip(a.split(), b.split())]
    return (pairs + [False]).index(False)


def estimate(command: str, sizes: dict[str, int], known: dict[str, Cost]) -> Cost:
    """Each test costs as much as the average test of the most similar commands."""
    most = max((shared_words(command, other) for other in known), default=0)
    peers = [Cost(cost.seconds / sizes[other], cost.cpu_seconds / sizes[other])
             for other, cost in known.items() if shared_words(command, other) == most]
    return mean(peers or [tests.UNKNOWN_COST], sizes[command], True)


def estimate_missing() -> str:
    """Also removes the costs of commands that no tier lists."""
    old, costs = tests.read_costs(), {}
    for depth in DEPTHS:
        sizes = commands_of(all_batches(depth))
        known = {x: old[depth, x] for x in sizes if (depth, x) in old}
        costs |= {(depth, x): known.get(x) or estimate(x, sizes, known) for x in sizes}
    write(costs)
    return (f"estimated {len(costs.keys() - old.keys())} costs, and removed "
            f"{len(old.keys() - costs.keys())}")


def budgets(depth: str) -> dict[str, float]:
    fields = (line.split(maxsplit=2) for line in tests.lines_of("budgets"))
    return {start: float(seconds) for x, seconds, start in fields if x == depth}


def spending(depth: str, costs: dict[str, Cost]) -> dict[str, float]:
    """A command counts against the longest budget name with which it starts."""
    starts = budgets(depth)
    spent: dict[str, float] = collections.defaultdict(float)
    for command, cost in costs.items():
        start = max((x for x in starts if f"{command} ".startswith(x + " ")), key=len,
                    default=command.split()[0])
        spent[start] += cost.cpu_seconds
    return spent


def table() -> str:
    lines = []
    for depth in DEPTHS:
        limits = budgets(depth)
        spent = spending(depth, {command: cost for (x, command), cost
                                 in tests.read_costs().items() if x == depth})
        lines += [f"{depth:<5} {start:<14} {seconds:6.0f} of {limits.get(start, 0):.0f}"
                  for start, seconds in spent.items()]
        lines.append(f"{depth:<5} {'all':<14} {sum(spent.values()):6.0f} of "
                     f"{sum(limits.values()):.0f} processor seconds")
    return "\n".join(lines)


def count_estimates(depth: str, batches: list[Batch]) -> str:
    costs, commands = tests.read_costs(), commands_of(batches)
    count = sum(costs.get((depth, x), tests.UNKNOWN_COST).estimated for x in commands)
    return f"{count} of {len(commands)} commands"


def complaints(depth: str) -> list[str]:
    batches, costs, limits = all_batches(depth), tests.read_costs(), budgets(depth)
    commands = commands_of(batches)
    known = {x: costs[depth, x] for x in commands if (depth, x) in costs}
    return [
        *(f"{x} has no cost; run contrib/check --estimate-costs"
          for x in commands if x not in known),
        *(f"{batch.command} takes {batch.seconds:.0f} s; split it"
          for batch in batches if batch.seconds > LONGEST_SECONDS),
        *(f"{start} takes {seconds:.0f} processor seconds, and its budget is "
          f"{limits.get(start, 0):.0f}"
          for start, seconds in spending(depth, known).items()
          if seconds > limits.get(start, 0))]


if __name__ == "__main__":
    os.environ.setdefault("SKAIDB_VARIANT", "ci")
    for depth in DEPTHS:
        for complaint in complaints(depth):
            print(f"{depth}: {complaint}")
