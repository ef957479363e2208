"""Shows that each mutant is caught and each code probe is reached.

Any change of timing gives a seed another history. So a recorded seed only says
where the search begins, and the search continues beyond the recorded range."""
import re
import signal
import subprocess

from runs import SIM, TOP, build, command_line, execute

FURTHER_SEEDS = 400
# A recorded seed stays if the search ends within this many seeds.
NEAR = 5


def entries(file, names=()):
    """The words of each line of a list, or of the lines with one of these names."""
    lines = (x.split("#")[0].split() for x in (SIM / file).read_text().splitlines())
    return [words for words in lines
            if words and (not names or set(names) & set(words))]


def replace_entry(tier, file, old, new):
    """Replaces the words of a line, and keeps its spacing and its comment."""
    def spaced(match):
        return "".join(f"{word}{gap}" for word, gap in zip(new, match.groups()))

    pattern = "^" + "".join(re.escape(word) + r"([ \t]+|$)" for word in old)
    with tier.lock:
        path = SIM / file
        path.write_text(re.sub(pattern, spaced, path.read_text(), flags=re.M))


def check_all_listed(tier):
    """Each mutant and probe of the product has a line in its list."""
    for macro, file in ("mutate", "mutants"), ("CODE_PROBE", "seeds"):
        found = subprocess.check_output(
            ["grep", "-rhoPz", "--include=*.c", rf'\b{macro}\(\s*"\K\w+', "storage",
             "gateway", "cluster"], cwd=TOP, text=True)
        missing = set(found.split("\0")).difference([""], *entries(file))
        tier.check(not missing, f"regress/sim/{file} lacks {sorted(missing)}")


def first_result(seeds, run, is_wanted):
    """The first seed whose run is wanted or fails, and that result."""
    for seed in seeds:
        result = run(seed)
        if result.status == -signal.SIGINT:
            raise KeyboardInterrupt
        if result.status or is_wanted(result):
            return seed, result
    return None, None


def find_verdict(tier, sim, name, scenario, seeds):
    """The first seed at which a check fails under the mutant, or None."""
    def run(seed):
        return sim.run(scenario, seed, mutant=name, options=["--first-failure"])

    seeds = iter(seeds)
    # Runs that hang take minutes each.
    for _ in range(3):
        seed, result = first_result(seeds, run, lambda _: False)
        if not result or result.has_verdict():
            return seed
        tier.say(f"mutant {name}: seed {seed} ends with exit status {result.status} "
                 "and no verdict")
    return None


def check_scenario_mutant(tier, sim, entry, reseed):
    name, scenario, first, last = *entry[:2], int(entry[2]), int(entry[3])
    seed = find_verdict(tier, sim, name, scenario, range(first, last + FURTHER_SEEDS))
    if seed is None:
        tier.check(False, f"mutant {name} survives {scenario}",
                   "to repeat: " + command_line("regress/sim/run --mutants " + name))
        return
    plain = sim.result(scenario, seed)
    if not tier.check(plain.status == 0, f"{scenario}, seed {seed}, without a mutant",
                      plain.details()):
        return
    tier.say(f"mutant {name}: found by {scenario}, seed {seed}" +
             (", beyond its range" if seed > last else ""))
    if reseed and seed > min(last, first + NEAR):
        replace_entry(tier, "mutants", entry,
                      [name, scenario, seed, seed + last - first])


def check_mutants(tier, simulator, names, reseed):
    """simulator() builds the program, which the mutants of unit tests do not need."""
    chosen = [entry for entry in entries("mutants", names) if entry[1] != "-"]
    units = [(e[1].removeprefix("unit:"), e[0]) for e in chosen if len(e) == 2]
    programs = sorted({program for program, _ in units})
    directory = programs and build("mutations", *programs)

    def check_unit(program, name=None):
        path = directory / program
        result = execute([path], command_line(str(path), MUTATE=name), name,
                         cwd=directory)
        if not name:
            tier.check(result.status == 0, f"{program} without a mutant",
                       result.details())
        elif tier.check(result.has_verdict(), f"mutant {name} survives {program}",
                        result.details()):
            tier.say(f"mutant {name}: found by {program}")

    tier.each(check_unit, [(program,) for program in programs] + units)
    sim = simulator() if len(units) < len(chosen) else None
    tier.each(check_scenario_mutant,
              [(tier, sim, entry, reseed) for entry in chosen if len(entry) != 2])


def check_probe(tier, sim, entry, reseed):
    scenario, first, seconds, probe = entry
    seed, result = first_result(
        range(int(first), int(first) + FURTHER_SEEDS),
        lambda seed: sim.result(scenario, seed, int(seconds)),
        lambda result: f"probe {probe}" in result.output.splitlines())
    if not result:
        tier.check(False, f"{scenario} no longer reaches the probe {probe}",
                   "to repeat: " + command_line("regress/sim/run --probes " + probe))
    elif tier.check(result.status == 0, f"{scenario}, seed {seed}", result.details()):
        tier.say(f"probe {probe}: reached by {scenario}, seed {seed}")
        if reseed:
            replace_entry(tier, "seeds", entry, [scenario, seed, seconds, probe])


def check_probes(tier, sim, names, reseed):
    tier.each(check_probe, [(tier, sim, entry, reseed)
                            for entry in entries("seeds", names) if len(entry) == 4])
