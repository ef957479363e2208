"""The results of tests, in files that later runs and other machines can read.

Each run writes its own file, with a line of JSON for each process that has ended."""
import dataclasses
import json
import time
import uuid
from pathlib import Path

from identity import Identity
from tests import Batch

PASSED, FAILED, SKIPPED, NOT_RUN = "passed", "failed", "skipped", "not run"
QUICK_RUNS_KEPT = 20

Outcomes = dict[str, tuple[str, str]]  # the outcome and a remark, by test


@dataclasses.dataclass
class Record:
    hash: str
    commit: str
    check: str  # changed, quick, full or long
    run: str
    time: float
    elapsed: float  # seconds since the run began
    command: str
    outcomes: Outcomes
    seconds: float
    cpu_seconds: float
    listed: int  # how many tests the command has in all; 0 if the times are no cost


def outcomes(batch: Batch, status: int, output: str) -> Outcomes:
    """A test passes only if the output says so, and nothing in it was left out."""
    lines = output.splitlines()
    reasons = [line[9:] for line in lines if line.startswith("not run: ")]
    if status == 77 and reasons:
        return dict.fromkeys(batch.names(), (SKIPPED, reasons[-1]))
    of_cases = {case: reason for case, _, reason in (x.partition(": ") for x in reasons)
                if case in batch.cases}
    others = "; ".join(x for x in reasons if x.partition(": ")[0] not in of_cases)
    at_best = (SKIPPED, others) if others else (PASSED, "")
    if not batch.cases:
        counted = any(x.endswith(" passed, 0 failed") and
                      (others or x != "0 passed, 0 failed") for x in lines)
        return {batch.command: at_best if status == 0 and counted else (FAILED, "")}
    passed = {line.split()[1] for line in lines if line.startswith("ok ")}
    if status and passed.union(of_cases).issuperset(batch.cases):
        passed, of_cases = set(), {}  # The failure belongs to no single case.
    failed = {line.split()[1].rstrip(":,") for line in lines
              if line.startswith("FAIL ") and line.split()[1:]}
    return {name: (FAILED, "") if case in failed else
            (SKIPPED, of_cases[case]) if case in of_cases else
            at_best if case in passed else (FAILED, "")
            for name, case in zip(batch.names(), batch.cases)}


def read_records(directory: Path) -> list[Record]:
    """Those of all files, oldest first. A record that was copied counts once."""
    lines = {line for path in directory.glob("*.jsonl")
             for line in path.read_text(errors="replace").splitlines()}
    records = []
    for line in lines:
        try:
            records.append(Record(**json.loads(line)))
        except (ValueError, TypeError):
            pass  # A run that is killed can leave half a line.
    return sorted(records, key=lambda record: record.time)


class Results:
    """The state of the tests for one hash. A failure outweighs any pass, and a pass
    any skip, so the order of the records does not matter."""

    def __init__(self, directory: Path, identity: Identity, resume: bool) -> None:
        self.directory, self.identity = directory, identity
        self.run, self.begun = uuid.uuid4().hex[:8], time.monotonic()
        self.path = directory / f"{identity.check}-{identity.hash}-{self.run}.jsonl"
        self.strict = identity.check in ("full", "long")
        self.state: Outcomes = {}
        self.counted: list[Record] = []
        self.problems: list[str] = []  # failures that belong to no test
        self.earlier_failures: Outcomes = {}  # of this hash
        records = read_records(directory)
        last = {name: outcome for record in records
                for name, (outcome, _) in record.outcomes.items()}
        self.last_failures = {name for name in last if last[name] == FAILED}
        own = [r for r in records if identity.hash and r.hash == identity.hash]
        self.foreign_runs = len({r.run for r in records if r.check == identity.check} -
                                {r.run for r in own})
        for record in own:
            self.earlier_failures |= {
                name: found for name, found in record.outcomes.items()
                if found[0] == FAILED}
            if resume:
                self.count(record)
        if self.strict:
            self.state |= self.earlier_failures

    def count(self, record: Record) -> None:
        weight = [NOT_RUN, SKIPPED, PASSED, FAILED].index
        self.counted.append(record)
        for name, (outcome, remark) in record.outcomes.items():
            if weight(outcome) >= weight(self.of(name)[0]):
                self.state[name] = outcome, remark

    def record(self, command: str = "", found: Outcomes | None = None,
               cost: tuple[float, float] = (0, 0), listed: int = 0) -> None:
        """Without arguments, it records only how long the run has lasted."""
        record = Record(self.identity.hash, self.identity.commit, self.identity.check,
                        self.run, time.time(), round(time.monotonic() - self.begun, 1),
                        command, found or {}, round(cost[0], 2), round(cost[1], 2),
                        listed)
        with self.path.open("a") as file:
            print(json.dumps(dataclasses.asdict(record)), file=file)
        self.count(record)

    def remove_old_runs(self) -> None:
        """Only the results of --full and --long are kept for good."""
        paths = [*self.directory.glob("quick-*.jsonl"),
                 *self.directory.glob("changed-*.jsonl")]
        for path in sorted(paths, key=lambda x: x.stat().st_mtime)[:-QUICK_RUNS_KEPT]:
            path.unlink()

    def of(self, name: str) -> tuple[str, str]:
        return self.state.get(name, (NOT_RUN, ""))

    def having(self, outcome: str, names: list[str]) -> list[str]:
        return [name for name in names if self.of(name)[0] == outcome]
