"""Finds new seeds for the mutants that a change of the code has let survive."""
import dataclasses
import hashlib
import itertools
import time
from collections.abc import Iterator
from pathlib import Path

from catchers import RUNS, Mutant, varied, write_seeds
from mutants import passes_unmutated, run_mutated
from runs import Simulator, Tier

# Every mutant gets the runs of one round before any gets those of the next. So a
# mutant that no run catches cannot use up the time of the others.
ROUNDS = RUNS, 25, 100, 400
# A former seed often catches its mutant again after the next change.
FORMER_SEEDS = 2


def candidates(mutant: Mutant) -> Iterator[str]:
    """The runs of the check, and then further variations and new seeds in turn."""
    variations = mutant.variations()
    yield from itertools.islice(variations, RUNS)
    known = [int(seed.partition(".")[0]) for seed in mutant.seeds]
    new = (str(n) for n in itertools.count(known[0]) if n not in known)
    yield from itertools.chain.from_iterable(zip(variations, new))


def with_seed(mutant: Mutant, seed: str) -> Mutant:
    former = [x for x in mutant.seeds if x.partition(".")[0] != seed.partition(".")[0]]
    return dataclasses.replace(mutant, seeds=(seed, *former[:FORMER_SEEDS]))


class Journal:
    """The outcomes of one program's runs. They let a search resume where it ended."""

    def __init__(self, tier: Tier, sim: Simulator):
        self.tier, self.sim = tier, sim
        program = Path(sim.path)
        digest = hashlib.sha256(program.read_bytes()).hexdigest()[:16]
        self.path = program.with_name(f"reseed-{digest}-{sim.seconds}.log")
        self.path.touch()
        self.lines = set(self.path.read_text().splitlines())

    def note(self, line: str) -> None:
        with self.tier.lock, self.path.open("a") as file:
            self.lines.add(line)
            print(line, file=file)

    def catches(self, mutant: Mutant, seed: str) -> bool:
        run = f"{mutant.catcher} {seed} {mutant.name}"
        if not self.lines & {run + " caught", run + " survived"}:
            caught = mutant.is_caught(run_mutated(self.sim, mutant, seed))
            self.note(run + (" caught" if caught else " survived"))
        return run + " caught" in self.lines

    def passes(self, scenario: str, seed: str) -> bool:
        """A failure is not noted, so that each search reports it."""
        line = f"{scenario} {seed} passed"
        if line not in self.lines:
            if passes_unmutated(self.tier, self.sim, scenario, seed):
                self.note(line)
        return line in self.lines


def reseed(tier: Tier, sim: Simulator, mutants: list[Mutant], minutes: float) -> None:
    journal, deadline = Journal(tier, sim), time.monotonic() + 60 * minutes
    tried = {mutant: 0 for mutant in mutants if mutant.is_simulated}

    def search(mutant: Mutant, runs: int) -> None:
        for seed in itertools.islice(candidates(mutant), tried[mutant], runs):
            if time.monotonic() > deadline:
                return
            tried[mutant] += 1
            if not journal.catches(mutant, seed):
                continue
            if journal.passes(mutant.catcher, seed):
                tier.check(True, mutant.name)
                if seed not in mutant.runs():
                    with tier.lock:
                        write_seeds(with_seed(mutant, seed))
                    tier.say(f"mutant {mutant.name}: new seed {seed} of "
                             f"{mutant.catcher}, after {tried[mutant]} runs")
            del tried[mutant]
            return

    for runs in ROUNDS:
        if tried and time.monotonic() < deadline:
            tier.say(f"{len(tried)} mutants get up to {runs} runs")
            tier.each(search, [(mutant, runs) for mutant in tried])
    for mutant, runs in tried.items():
        advice = ("The time is over. The same command continues the search."
                  if runs < ROUNDS[-1] else "It needs a script or a unit test.")
        tier.check(False, f"mutant {mutant.name} survives {runs} runs of "
                   f"{mutant.catcher}", advice)


def print_rates(tier: Tier, sim: Simulator, mutants: list[Mutant], runs: int) -> None:
    """Variations differ as runs do after a change of the code. The first one is left
    out, because a search has chosen it for its catch."""
    journal = Journal(tier, sim)

    def measure(mutant: Mutant) -> None:
        for seed in mutant.seeds:
            n = sum(journal.catches(mutant, varied(seed, i + 1)) for i in range(runs))
            tier.check(True, mutant.name)
            tier.say(f"mutant {mutant.name}: found by {n} of {runs} variations of "
                     f"{mutant.catcher}, seed {seed}")

    tier.each(measure, ((mutant,) for mutant in mutants))
