"""Shows that each code probe is reached.

Any change of timing gives a seed another history. So a recorded seed only says
where the search begins."""
import re
import signal

from catchers import names_in_code
from runs import SIM, command_line

FURTHER_SEEDS = 400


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
    """Each probe of the product has a line in its list."""
    missing = names_in_code("CODE_PROBE").difference(*entries("seeds"))
    tier.check(not missing, f"regress/sim/seeds lacks {sorted(missing)}")


def first_result(seeds, run, is_wanted):
    """The first seed whose run is wanted or fails, and that result."""
    for seed in seeds:
        result = run(seed)
        if result.status == -signal.SIGINT:
            raise KeyboardInterrupt
        if result.status or is_wanted(result):
            return seed, result
    return None, None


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
