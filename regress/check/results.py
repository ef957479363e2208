"""The results of tests, kept in a file so that a run can resume."""
import collections
import subprocess
from pathlib import Path

from tests import TOP, Batch

PASSED, FAILED, NOT_RUN = "passed", "failed", "not run"
NAMES_SHOWN = 40


def commit() -> str:
    done = subprocess.run(["git", "describe", "--always", "--dirty", "--exclude=*"],
                          cwd=TOP, capture_output=True, text=True)
    return done.stdout.strip() or "unknown"


def outcomes(batch: Batch, status: int, output: str) -> dict[str, tuple[str, str]]:
    """Maps each test of a batch that has ended to its outcome and a remark. A test
    passes only if the output says so."""
    lines = output.splitlines()
    reasons = [line[9:] for line in lines if line.startswith("not run: ")]
    if status == 77 and reasons:
        return dict.fromkeys(batch.names(), (NOT_RUN, reasons[-1]))
    if not batch.cases:
        counted = any(x.endswith(" passed, 0 failed") and x != "0 passed, 0 failed"
                      for x in lines)
        return {batch.command: (PASSED if status == 0 and counted else FAILED, "")}
    passed = {line.split()[1] for line in lines if line.startswith("ok ")}
    skipped = dict(reason.partition(": ")[::2] for reason in reasons)
    if status and passed.union(skipped).issuperset(batch.cases):
        passed, skipped = set(), {}  # The failure belongs to no single case.
    return {name: (NOT_RUN, skipped[case]) if case in skipped else
            (PASSED if case in passed else FAILED, "")
            for name, case in zip(batch.names(), batch.cases)}


class Results:
    """Each line of the file has a test, its outcome, the commit and a remark,
    separated by tabs. The last line of a test counts."""

    def __init__(self, path: Path) -> None:
        self.path, self.commit = path, commit()
        self.last: dict[str, list[str]] = {}
        self.earlier_failures: set[str] = set()
        text = path.read_text() if path.exists() else ""
        for line in text.splitlines():
            if line.count("\t") == 3:
                self.note(*line.split("\t"))

    def note(self, name: str, *fields: str) -> None:
        before = self.last.get(name)
        if fields[0] == PASSED and before and before[:2] == [FAILED, fields[1]]:
            self.earlier_failures.add(name)
        else:
            self.earlier_failures.discard(name)
        self.last[name] = list(fields)

    def record(self, found: dict[str, tuple[str, str]]) -> None:
        with self.path.open("a") as file:
            for name, (outcome, remark) in found.items():
                fields = name, outcome, self.commit, " ".join(remark.split())
                self.note(*fields)
                print(*fields, sep="\t", file=file)

    def of(self, name: str) -> list[str]:
        return self.last.get(name, [NOT_RUN, "", ""])

    def having(self, outcome: str, names: list[str]) -> list[str]:
        return [name for name in names if self.of(name)[0] == outcome]

    def report(self, names: list[str]) -> bool:
        """Prints the state of these tests. Returns whether each has passed, or has
        said why it cannot run on this machine."""
        passed, failed, left = (self.having(outcome, names)
                                for outcome in (PASSED, FAILED, NOT_RUN))
        for tier in dict.fromkeys(name.split()[0] for name in names):
            counts = (sum(name.split()[0] == tier for name in some)
                      for some in (passed, failed, left))
            print("{:<10} {:5} passed {:4} failed {:5} not run".format(tier, *counts))
        commits = collections.Counter(self.of(name)[1] for name in passed)
        if set(commits) - {self.commit}:
            print("passes by commit:", *(f"{c}={n}" for c, n in commits.items()))
        repeated = [name for name in names if name in self.earlier_failures]
        for label, some in (("passed only when repeated", repeated), (NOT_RUN, left),
                            (FAILED, failed)):
            for name in some[:NAMES_SHOWN]:
                print(f"{label}: {name}  {self.of(name)[2]}".rstrip())
            if len(some) > NAMES_SHOWN:
                print(f"{label}: {len(some) - NAMES_SHOWN} more; --list shows all")
        print(f"{len(passed)} passed, {len(failed)} failed, {len(left)} skipped")
        return bool(passed) and not failed and all(self.of(name)[2] for name in left)
