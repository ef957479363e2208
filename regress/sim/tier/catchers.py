#!/usr/bin/python3 -B
"""The list of mutants and their catchers. As a program, prints the list's faults."""
import collections
import dataclasses
import functools
import itertools
import re
import subprocess
from collections.abc import Iterator

from runs import SIM, TOP, Result

LIST = SIM / "mutants"
# The check makes at most this many runs for a mutant.
RUNS = 5
CODE = ("base raft cluster expr gateway regress/sim skaidb sql storage upgrade "
        "wire").split()


def varied(seed: str, steps: int) -> str:
    """The variation that comes so many steps after this one (main.c)."""
    number, _, variation = seed.partition(".")
    return f"{number}.{int(variation or 0) + steps}".removesuffix(".0")


@functools.cache
def assertions() -> dict[str, str]:
    """The assertion that each mutant in a README's table of invariants must trip."""
    readmes = [TOP / "raft/README.md", *TOP.glob("storage/*/README.md")]
    text = "".join(path.read_text() for path in readmes)
    rows = re.findall(r"^\|.*\| `(\w+)` \| `(\w+)` \|$", text, re.M)
    return {mutant: assertion for assertion, mutant in rows}


@dataclasses.dataclass(frozen=True)
class Mutant:
    name: str
    catcher: str = ""
    seeds: tuple[str, ...] = ()

    @property
    def is_simulated(self) -> bool:
        return ":" not in self.catcher

    def is_caught(self, result: Result) -> bool:
        assertion = assertions().get(self.name)
        return result.has_verdict() and (not assertion or bool(
            re.search(rf"assertion failed: .*\b{assertion}\b", result.output)))

    def variations(self) -> Iterator[str]:
        """The seeds, and then their following variations in turn, without end."""
        return (varied(seed, n) for n in itertools.count() for seed in self.seeds)

    def runs(self) -> list[str]:
        return list(itertools.islice(self.variations(), RUNS))


def read_mutants() -> list[Mutant]:
    lines = (line.split("#")[0].split() for line in LIST.read_text().splitlines())
    return [Mutant(*words[:2], seeds=tuple(words[2:])) for words in lines if words]


def write_seeds(mutant: Mutant) -> None:
    """Replaces the seeds in the mutant's line. An interruption leaves a whole list."""
    text = re.sub(rf"^({mutant.name} +\S+ +)[\d. ]*\d",
                  lambda line: line[1] + " ".join(mutant.seeds), LIST.read_text(),
                  flags=re.M)
    temporary = LIST.with_suffix(".new")
    temporary.write_text(text)
    temporary.replace(LIST)


def names_in_code(macro: str, folders: list[str] = CODE) -> set[str]:
    found = subprocess.check_output(
        ["grep", "-rhoPz", "--include=*.[ch]", "--include=*.inc", "--exclude-dir=t",
         rf'\b{macro}\(\s*"\K\w+', *folders], cwd=TOP, text=True)
    return set(found.split("\0")) - {""}


def exists(catcher: str, scenario_code: str) -> bool:
    match catcher.split(":"):
        case [scenario]:
            return scenario.isidentifier() and f'"{scenario}"' in scenario_code
        case ["unit", program]:
            return (TOP / f"{program}.c").exists()
        case ["sql", script]:
            return (TOP / f"regress/sql/scripts/{script}.sql").exists()
        case ["schedules", seeds]:
            return bool(re.fullmatch(r"\d+-\d+", seeds))
        case ["costs", "sample"]:
            return True
        case ["cluster", program, claim]:
            path = TOP / f"regress/cluster/{program}.py"
            return path.exists() and f"\ndef {claim}(" in path.read_text()
    return False


def faults() -> Iterator[str]:
    mutants, in_code = read_mutants(), names_in_code("mutate")
    # The Raft library's own tests catch all of its mutants, beside any other catcher.
    alone = {m.name for m in mutants if m.catcher.startswith("unit:raft/")}
    lines = collections.Counter((m.name, m.catcher.startswith("unit:raft/"))
                                for m in mutants)
    scenario_code = "".join(path.read_text() for path in SIM.glob("scenario*.c"))
    known = {catcher for catcher in {mutant.catcher for mutant in mutants}
             if exists(catcher, scenario_code)}
    yield from (f"{name} has no line"
                for name in sorted(in_code - {m.name for m in mutants}))
    yield from (f"{name} has {n} lines" for (name, _), n in lines.items() if n > 1)
    yield from (f"{name} needs a catcher in raft/t/"
                for name in sorted(names_in_code("mutate", ["raft"]) - alone))
    for m in mutants:
        if m.name not in in_code:
            yield f"{m.name} is not in the code"
        if m.catcher not in known:
            yield f"{m.name} needs a catcher, and '{m.catcher}' is none"
        elif m.is_simulated and not 1 <= len(m.seeds) <= RUNS:
            yield f"{m.name} needs 1 to {RUNS} seeds"
        elif m.seeds and not m.is_simulated:
            yield f"{m.name} has seeds, but no scenario"
        if not all(re.fullmatch(r"\d+(\.\d+)?", seed) for seed in m.seeds):
            yield f"{m.name} has a seed that is neither N nor N.T"


if __name__ == "__main__":
    for fault in faults():
        print(f"{LIST.relative_to(TOP)}: {fault}")
