"""The list of tests, what each needs, and what it costs.

`regress/TIER/run --list` prints a line for each test: the arguments that run it, and
optionally a tab and a case. Cases with equal arguments share a process, which gets
them as further arguments and prints "ok CASE" for each one that passes."""
import dataclasses
import os
import re
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
QUICK_TIERS = ["lint", "unit", "model", "sim", "sql", "clients", "cluster", "upgrade",
               "promises", "sanitize"]
FULL_TIERS = QUICK_TIERS + ["fuzz", "operations"]
SINGLE_TIERS = ["large", "dist", "debian"]
TIERS = {"quick": QUICK_TIERS, "full": FULL_TIERS, "long": FULL_TIERS + SINGLE_TIERS}
# These have no real timers, so they can run at a low priority.
COMPUTING_TIERS = {"lint", "unit", "model", "sim", "fuzz"}
SIMULATOR = "regress/sim/sim"


@dataclasses.dataclass
class Batch:
    """The tests that one process runs."""
    command: str  # the tier and its arguments
    cases: list[str]
    seconds: float = 30
    cpu_seconds: float = 10
    alone: bool = False

    @property
    def tier(self) -> str:
        return self.command.split()[0]

    def names(self) -> list[str]:
        return [f"{self.command} {case}" for case in self.cases] or [self.command]

    def argv(self) -> list[str]:
        return [f"regress/{self.tier}/run", *self.command.split()[1:], *self.cases]

    def limited_to(self, names: set[str]) -> "Batch | None":
        """The batch with only these tests, or None if it has none of them."""
        if not names.intersection(self.names()):
            return None
        cases = [case for case in self.cases if f"{self.command} {case}" in names]
        share = len(cases) / len(self.cases) if cases else 1
        return dataclasses.replace(self, cases=cases, seconds=self.seconds * share,
                                   cpu_seconds=self.cpu_seconds * share)

    def build(self) -> tuple[str, list[str]] | None:
        """The variant and the targets that it needs beyond the first build."""
        match self.command.split():
            case ["unit", variant, program]:
                return variant, [program]
            case ["sim", "--mutants", catcher]:
                is_unit = catcher.startswith("unit:")
                return "mutations", [catcher[5:] if is_unit else SIMULATOR]
            case ["sim", "--sanitized", *_]:
                return "asan", [SIMULATOR]
            case ["sanitize", test] if test != "--plain":
                return "tsan" if test == "threads" else "asan", ["all"]
            case ["fuzz", _]:
                return "fuzz", ["fuzz-programs"]
        return None


def lines_of(name: str) -> list[str]:
    lines = (x.split("#")[0].strip() for x in (HERE / name).read_text().splitlines())
    return [line for line in lines if line]


def read_costs() -> dict[tuple[str, str], tuple[float, float]]:
    fields = (line.split(maxsplit=3) for line in lines_of("costs"))
    return {(depth, command): (float(seconds), float(cpu))
            for depth, seconds, cpu, command in fields}


def write_costs(costs: dict[tuple[str, str], tuple[float, float]]) -> None:
    (HERE / "costs").write_text(
        "# Depth, seconds, processor seconds and command. They decide the order of\n"
        "# the tests, and their parts. contrib/check --save-costs writes them.\n" +
        "".join(f"{depth} {seconds:.1f} {cpu:.1f} {command}\n"
                for (depth, command), (seconds, cpu) in sorted(costs.items())))


def listed(tier: str, depth: str) -> list[Batch]:
    if tier in SINGLE_TIERS:
        return [Batch(tier, [], alone=True)]
    lines = subprocess.check_output(
        [f"regress/{tier}/run", "--list"], cwd=TOP, text=True,
        env={**os.environ, "SKAIDB_FULL": str(int(depth != "quick"))}).splitlines()
    if not lines:
        raise SystemExit(f"regress/{tier}/run lists no test")
    costs, alone = read_costs(), lines_of("alone")
    batches: dict[str, Batch] = {}
    for line in lines:
        arguments, _, case = line.partition("\t")
        command = f"{tier} {arguments}"
        cost = costs.get((depth, command)) or costs.get(("full", command), ())
        batch = batches.setdefault(command, Batch(command, [], *cost))
        batch.cases += [case] if case else []
    found = []
    for batch in batches.values():
        timed = {name for name in batch.names()
                 if any(re.search(pattern, name) for pattern in alone)}
        if some := batch.limited_to(timed):
            found.append(dataclasses.replace(some, alone=True))
        found += limited([batch], set(batch.names()) - timed)
    return found


def names_of(batches: list[Batch]) -> list[str]:
    return [name for batch in batches for name in batch.names()]


def limited(batches: list[Batch], names: set[str]) -> list[Batch]:
    return [some for batch in batches if (some := batch.limited_to(names))]


def part(batches: list[Batch], number: int, count: int) -> list[Batch]:
    """One of `count` parts of about equal cost. It depends only on the checkout."""
    sums, chosen = [0.0] * count, []
    for batch in sorted(batches, key=lambda b: (-b.seconds, b.command, b.alone)):
        lightest = sums.index(min(sums))
        sums[lightest] += batch.seconds
        if lightest == number - 1:
            chosen.append(batch)
    return chosen
