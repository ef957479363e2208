"""Shows that each mutant's catcher fails with the mutant and passes without it."""
import re
import signal
from pathlib import Path

from catchers import Mutant
from runs import TOP, Result, Simulator, Tier, build, command_line, execute

# A mutant can make a run hang. No scenario needs a third of this processor time.
CPU_SECONDS = 60
SCHEDULES = "regress/sql/random/run --schedules --shrink 0 --jobs 2".split()
COSTS = "regress/sql/random/run --costs".split()


def run_mutated(sim: Simulator, mutant: Mutant, seed: str) -> Result:
    result = sim.run(mutant.catcher, seed, mutant=mutant.name,
                     options=["--first-failure"], limit=CPU_SECONDS)
    if result.status == -signal.SIGINT:
        raise KeyboardInterrupt
    return result


def passes_unmutated(tier: Tier, sim: Simulator, scenario: str, seed: str) -> bool:
    result = sim.result(scenario, seed)
    if result.status == -signal.SIGINT:
        raise KeyboardInterrupt
    if result.status:
        tier.check(False, f"{scenario}, seed {seed}, without a mutant",
                   result.details())
    return not result.status


def check_simulated(tier: Tier, sim: Simulator, mutant: Mutant) -> None:
    for seed in mutant.runs():
        if mutant.is_caught(run_mutated(sim, mutant, seed)):
            if passes_unmutated(tier, sim, mutant.catcher, seed):
                tier.check(True, mutant.name)
                tier.say(f"mutant {mutant.name}: found by {mutant.catcher}, "
                         f"seed {seed}")
            return
    tier.check(False, f"mutant {mutant.name} survives {mutant.catcher}",
               "to find new seeds: " +
               command_line("regress/sim/run --mutants --reseed " + mutant.name))


def target_of(catcher: str) -> str:
    kind, name, *_ = catcher.split(":")
    return name if kind == "unit" else "all"


def run_directed(directory: Path, catcher: str, mutant: str | None) -> Result:
    kind, *names = catcher.split(":")
    if kind == "unit":
        path = directory / names[0]
        return execute([path], command_line(str(path), MUTATE=mutant), mutant,
                       cwd=directory)
    argv = {"schedules": SCHEDULES + names, "costs": COSTS}.get(
        kind, [f"regress/{kind}/run", *names])
    repeat = command_line(" ".join(argv), VARIANT="mutations", MUTATE=mutant)
    return execute(["env", "SKAIDB_VARIANT=mutations", *argv], repeat, mutant, cwd=TOP)


def check_directed(tier: Tier, directory: Path, catcher: str,
                   mutants: list[Mutant]) -> None:
    plain = run_directed(directory, catcher, None)
    if not tier.check(not plain.status, f"{catcher} without a mutant", plain.details()):
        return
    for mutant in mutants:
        name = mutant.name
        result = run_directed(directory, catcher, name)
        if tier.check(mutant.is_caught(result), f"mutant {name} survives {catcher}",
                      result.details()):
            # The reason tells a catch from a server that did not start.
            reason = re.findall(r"^(?:FAIL|stopped in) .*", result.output, re.M)
            tier.say("\n    ".join([f"mutant {name}: found by {catcher}", *reason[:1]]))


def check_mutants(tier: Tier, sim: Simulator | None, mutants: list[Mutant]) -> None:
    directed: dict[str, list[Mutant]] = {}
    for mutant in mutants:
        if not mutant.is_simulated:
            directed.setdefault(mutant.catcher, []).append(mutant)
    if directed:
        directory = build("mutations", *sorted(set(map(target_of, directed))))
        tier.each(check_directed, ((tier, directory, *x) for x in directed.items()))
    tier.each(check_simulated, ((tier, sim, m) for m in mutants if m.is_simulated))
