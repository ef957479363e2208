"""The list of tests, what each needs, and what it costs.

`regress/TIER/run --list` prints a line for each test: the arguments that run it, and
optionally a tab and a case. Cases with equal arguments share a process, which gets
them as further arguments and prints "ok CASE" for each one that passes."""
import dataclasses
import functools
import math
import os
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
QUICK_TIERS = ["lint", "unit", "model", "sim", "sql", "clients", "cluster", "upgrade",
               "promises", "sanitize"]
FULL_TIERS = QUICK_TIERS + ["operations"]
SINGLE_TIERS = ["large", "dist", "debian", "machines"]
TIERS = {"quick": QUICK_TIERS, "full": FULL_TIERS,
         "long": FULL_TIERS + ["fuzz"] + SINGLE_TIERS}
# Most tests of these have no real timers, so they can run at a low priority.
COMPUTING_TIERS = {"lint", "unit", "model", "sim", "fuzz"}
SIMULATOR = "regress/sim/sim"
FIRST_BUILD = "build programs"
# A command with more seconds of cases is spread over several processes.
BATCH_SECONDS = {"quick": 60, "full": 300, "long": 300}


class Cost(NamedTuple):
    seconds: float
    cpu_seconds: float
    estimated: bool = False


Costs = dict[tuple[str, str], Cost]  # by depth and command
UNKNOWN_COST = Cost(30, 10, True)


def includes_cluster_rig(text: str) -> bool:
    """Directly, or through other headers of tests."""
    return any(name.endswith("/cluster_rig.h") or
               includes_cluster_rig((TOP / name).read_text())
               for name in re.findall(r'#include "([\w/]+/t/\w+\.h)"', text))


@functools.cache
def uses_real_time(unit_program: str) -> bool:
    """The rigs of storage/t use the real clock together with WiredTiger."""
    source = TOP / f"{unit_program}.c"
    text = source.read_text() if source.exists() else ""
    return includes_cluster_rig(text) or bool(
        re.search(r"\b(world_real_new|rig_start|RIG_WT\w*)\b", text))


@dataclasses.dataclass
class Batch:
    """The tests that one process runs."""
    command: str  # the tier and its arguments
    cases: list[str]
    seconds: float = UNKNOWN_COST.seconds
    cpu_seconds: float = UNKNOWN_COST.cpu_seconds
    alone: bool = False
    listed: int = 1  # the tests of the command, in all its batches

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

    def split(self, seconds: float) -> list["Batch"]:
        """Batches of consecutive cases, each with at most about so many seconds."""
        names = self.names()
        size = math.ceil(len(names) / max(1, math.ceil(self.seconds / seconds)))
        return [batch for first in range(0, len(names), size)
                for batch in limited([self], set(names[first:first + size]))]

    def only_computes(self) -> bool:
        """Whether it passes however long it has to wait for a processor."""
        match self.build():
            case "mutations", ["all"]:
                return False
            case _, [program] if uses_real_time(program):
                return False
        return self.tier in COMPUTING_TIERS

    def build(self) -> tuple[str, list[str]] | None:
        """The variant and the targets that it needs beyond the first build."""
        match self.command.split():
            case ["unit", variant, program]:
                return variant, [program]
            case ["sim", "--mutants", catcher]:
                # A catcher is a scenario, unit:PROGRAM, or a test with real servers.
                kind, colon, name = catcher.partition(":")
                return "mutations", [
                    name if kind == "unit" else "all" if colon else SIMULATOR]
            case ["sim", "--sanitized", *_]:
                return "asan", [SIMULATOR]
            case ["sanitize", test, *_] if test != "--plain":
                return "tsan" if test == "threads" else "asan", ["all"]
            case ["fuzz", *_]:
                return "fuzz", ["fuzz-programs"]
        return None


def lines_of(name: str) -> list[str]:
    lines = (x.split("#")[0].strip() for x in (HERE / name).read_text().splitlines())
    return [line for line in lines if line]


def read_costs() -> Costs:
    fields = (line.split(maxsplit=3) for line in lines_of("costs"))
    return {(depth, command): Cost(float(seconds.lstrip("~")), float(cpu),
                                   seconds.startswith("~"))
            for depth, seconds, cpu, command in fields}


def listed(tier: str, depth: str) -> list[Batch]:
    if tier in SINGLE_TIERS:
        return [Batch(tier, [], alone=True)]
    lines = subprocess.check_output(
        [f"regress/{tier}/run", "--list"], cwd=TOP, text=True,
        env={**os.environ, "SKAIDB_FULL": str(int(depth != "quick")),
             "SKAIDB_LONG": str(int(depth == "long"))}).splitlines()
    if not lines:
        raise SystemExit(f"regress/{tier}/run lists no test")
    costs, alone = read_costs(), lines_of("alone")
    batches: dict[str, Batch] = {}
    for line in lines:
        arguments, _, case = line.partition("\t")
        command = f"{tier} {arguments}"
        cost = costs.get((depth, command)) or costs.get(("full", command), UNKNOWN_COST)
        batch = batches.setdefault(command, Batch(command, [], *cost[:2]))
        batch.cases += [case] if case else []
    found = []
    for batch in batches.values():
        batch.listed = len(batch.names())
        timed = {name for name in batch.names()
                 if any(re.search(pattern, name) for pattern in alone)}
        if some := batch.limited_to(timed):
            found.append(dataclasses.replace(some, alone=True))
        found += limited([batch], set(batch.names()) - timed)
    return [some for batch in found for some in batch.split(BATCH_SECONDS[depth])]


def names_of(batches: list[Batch]) -> list[str]:
    return [name for batch in batches for name in batch.names()]


def limited(batches: list[Batch], names: set[str]) -> list[Batch]:
    return [some for batch in batches if (some := batch.limited_to(names))]


def part(batches: list[Batch], number: int, count: int) -> list[Batch]:
    """One of `count` parts of about equal cost. It depends only on the checkout."""
    sums, chosen = [0.0] * count, []
    for batch in sorted(batches, key=lambda b: (-b.seconds, b.names()[0])):
        lightest = sums.index(min(sums))
        sums[lightest] += batch.seconds
        if lightest == number - 1:
            chosen.append(batch)
    return chosen
