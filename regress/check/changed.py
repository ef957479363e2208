"""Chooses the tests for contrib/check --changed."""
import os
import re
import subprocess
from pathlib import Path

from tests import TOP, Batch

# Of the recorded costs, so the choice is the same on every machine.
BUDGET_CPU_SECONDS = 100
LONGEST_SECONDS = 60
# Starting a cluster, or compiling and linking a unit test.
OVERHEAD_CPU_SECONDS = 2
# The tiers that test a folder most directly, beside its unit tests.
TIERS_OF = {"base": {"sim"}, "cluster": {"sim"}, "storage": {"sim"}, "expr": {"sql"},
            "sql": {"sql"}, "gateway": {"clients", "sql"}, "wire": {"clients"},
            "raft": {"sim"}, "skaidb": {"upgrade"}, "upgrade": {"upgrade"}}


def git(*arguments: str) -> list[str]:
    return subprocess.run(["git", *arguments], cwd=TOP, capture_output=True,
                          text=True).stdout.splitlines()


def changed_files() -> list[str]:
    """What differs from the upstream branch, or else from the last commit."""
    base = git("merge-base", "HEAD", "@{upstream}") or ["HEAD"]
    return (git("diff", "--name-only", base[0]) +
            git("ls-files", "--others", "--exclude-standard"))


def words(text: str) -> set[str]:
    return {word[:6].rstrip("s") for word in re.findall(r"[a-z]{3,}", text)} - {
        "test", "int", "the", "and", "node", "module"}


def relevance(name: str, file: str) -> int:
    """0 if the test has nothing to do with the file."""
    path, (tier, *arguments) = Path(file), name.split()
    folder = path.parts[0]
    if str(path.with_suffix("")) in arguments:
        return 100
    if folder == "regress":
        stem = path.stem.removeprefix("scenario_")
        return (100 if stem in arguments else 1) if path.parts[1] == tier else 0
    if path.suffix == ".md":
        return int(name.startswith("cluster manual "))
    shared = words(" ".join(path.parts[1:])) & words(" ".join(arguments))
    if tier == "unit":
        return arguments[1].startswith(folder + "/") * (2 + 4 * len(shared))
    return 3 * len(shared) + (tier in TIERS_OF.get(folder, ()))


def chosen(batches: list[Batch], files: list[str]) -> set[str]:
    """Lint, and the most relevant tests that fit the budget and need one build."""
    names = {batch.command for batch in batches if batch.tier == "lint"}
    names.discard("lint headers")
    if not any(file.startswith("regress/check/") for file in files):
        names.discard("lint runner")
    ranked = []
    for batch in batches:
        variant = (batch.build() or [os.environ["SKAIDB_VARIANT"]])[0]
        other_shape = batch.tier == "sql" and batch.command != "sql --shape 3"
        if (batch.tier != "lint" and variant == os.environ["SKAIDB_VARIANT"] and
                not other_shape):
            n = len(batch.names())
            ranked += [(-max((relevance(name, file) for file in files), default=0),
                        batch.cpu_seconds / n, batch.seconds / n, name, batch.command)
                       for name in batch.names()]
    spent = 0.0
    lengths: dict[str, float] = {}
    for score, cpu, seconds, name, command in sorted(ranked):
        cpu += 0 if command in lengths else OVERHEAD_CPU_SECONDS
        length = lengths.get(command, 0) + seconds
        if score and spent + cpu <= BUDGET_CPU_SECONDS and length <= LONGEST_SECONDS:
            spent, lengths[command] = spent + cpu, length
            names.add(name)
    return names
