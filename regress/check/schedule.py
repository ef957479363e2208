"""Runs batches side by side, after the builds that they need.

Tests with real servers mostly wait, and fail if they starve. So several run at once,
up to the load that the processors can carry. Builds and tests that only compute
take the remaining time, at the lowest priority.

--full and --long finish all builds first. The tests that failed last time start first,
so that a bad commit shows early."""
import dataclasses
import functools
import os
import re
import shlex
import signal
import sys
import time
from pathlib import Path

import calibration
from results import FAILED, Results, outcomes
from tests import HERE, SINGLE_TIERS, Batch

PROCESSORS = len(os.sched_getaffinity(0))
# Each batch with servers has its own range (regress/cluster/lib.py). The gap is for
# the fixed ports of recorded clusters (regress/upgrade/steps.py).
FIRST_PORTS = 1500, 6600, 11700, 20500, 25600
CLAIM_TIERS = "cluster", "operations"  # Their cases are claims.
LIMIT_SECONDS = {"quick": 900, "full": 3600, "long": 4 * 3600}


@dataclasses.dataclass
class Job:
    log: Path
    batch: Batch | None = None  # None for a build
    variant: str = ""
    first_port: int = 0
    begun: float = dataclasses.field(default_factory=time.monotonic)


class Stop(Exception):
    """No further result of this run would be of use."""


def load(batch: Batch) -> float:
    return batch.cpu_seconds / max(batch.seconds, 0.1)


@functools.cache
def libraries(tier: str) -> dict[str, str]:
    """The tiers that install the product run it with the system's libraries."""
    path = None if tier in ("operations", *SINGLE_TIERS) else \
        calibration.library_path(Path(os.environ["SKAIDB_BUILD"]))
    paths = [str(path), *filter(None, [os.environ.get("LD_LIBRARY_PATH")])]
    return {"LD_LIBRARY_PATH": ":".join(paths)} if path else {}


def repeat_command(batch: Batch) -> str:
    names = ["SKAIDB_" + x for x in ("BUILD", "QUICK", "VARIANT", "FULL", "LONG")]
    settings = {name: os.environ[name] for name in names
                if os.environ.get(name, "0") != "0"} | libraries(batch.tier)
    settings["PYTHONHASHSEED"] = os.environ["PYTHONHASHSEED"]
    return shlex.join([*map("=".join, settings.items()), *batch.argv()])


class Schedule:
    def __init__(self, batches: list[Batch], results: Results, depth: str,
                 servers: int, timed_builds: set[str]) -> None:
        """The times of the variants in `timed_builds` count as their costs."""
        self.waiting = sorted(batches, key=lambda b: (
            results.last_failures.isdisjoint(b.names()), b.alone, -b.seconds))
        self.results, self.depth, self.timed_builds = results, depth, timed_builds
        self.ports = set(FIRST_PORTS[:servers])
        self.jobs: dict[int, Job] = {}
        self.logs = results.directory / results.identity.check
        self.logs.mkdir(exist_ok=True)
        self.total, self.reported = len(batches), time.monotonic()
        self.builds: dict[str, set[str]] = {}  # those that have not ended
        for batch in self.waiting:
            if needed := batch.build():
                self.builds.setdefault(needed[0], set()).update(needed[1])

    def spawn(self, job: Job, argv: list[str], **settings: str) -> None:
        unlimited = not job.batch or job.batch.tier in SINGLE_TIERS
        niceness = 0 if job.first_port else 19 if job.batch else 12
        # A test of a killed run may still be writing to the old file.
        job.log.unlink(missing_ok=True)
        pid = os.posix_spawn(
            sys.executable,
            [sys.executable, "-BS", str(HERE / "supervise.py"),
             str(0 if unlimited else LIMIT_SECONDS[self.depth]), str(niceness), *argv],
            {**os.environ, **settings}, file_actions=[
                (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                (os.POSIX_SPAWN_OPEN, 1, job.log,
                 os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644),
                (os.POSIX_SPAWN_DUP2, 1, 2)])
        self.jobs[pid] = job

    def may_start(self, batch: Batch) -> bool:
        running = [job.batch for job in self.jobs.values() if job.batch]
        servers = [job.batch for job in self.jobs.values()
                   if job.batch and job.first_port]
        if self.builds and self.results.strict:
            return False
        if (needed := batch.build()) and needed[0] in self.builds:
            return False
        if batch.alone or any(b.alone for b in running):
            return not self.jobs
        if batch.only_computes():
            return len(running) - len(servers) <= PROCESSORS
        return not servers or (bool(self.ports) and
                               sum(map(load, [batch, *servers])) <= PROCESSORS * 0.75)

    def start(self, batch: Batch) -> None:
        name = re.sub(r"\W+", "-", batch.names()[0])[:200]
        job = Job(self.logs / f"{name}.log", batch)
        if not batch.only_computes():
            job.first_port = self.ports.pop()
        built = os.environ["SKAIDB_BUILT"]
        if needed := batch.build():
            built += "".join(f" {needed[0]}/{target}" for target in needed[1])
        self.waiting.remove(batch)
        self.spawn(job, batch.argv(), SKAIDB_FIRST_PORT=str(job.first_port),
                   SKAIDB_POSTPONE="1" if batch.tier in CLAIM_TIERS else "",
                   SKAIDB_BUILT="" if batch.tier in SINGLE_TIERS else built,
                   **libraries(batch.tier))

    def start_more(self) -> None:
        if self.builds and all(job.batch for job in self.jobs.values()):
            variant, targets = next(iter(self.builds.items()))
            self.spawn(Job(self.logs / f"build-{variant}.log", variant=variant),
                       ["contrib/build", variant, *sorted(targets)])
        for batch in list(self.waiting):
            if self.may_start(batch):
                self.start(batch)

    def end_build(self, job: Job, status: int, cpu: float) -> None:
        """The tests that need a failed build get no result."""
        del self.builds[job.variant]
        self.results.record(f"build {job.variant}",
                            cost=(time.monotonic() - job.begun, cpu),
                            listed=int(not status and job.variant in self.timed_builds))
        if not status:
            return
        print(job.log.read_text(errors="replace"), flush=True)
        self.results.problems.append(f"build {job.variant}")
        if self.results.strict:
            raise Stop(f"the build of {job.variant} failed")
        self.waiting = [batch for batch in self.waiting
                        if (batch.build() or [""])[0] != job.variant]

    def end_batch(self, job: Job, batch: Batch, status: int, cpu: float) -> None:
        output = job.log.read_text(errors="replace")
        found = outcomes(batch, status, output)
        postponed = {f"{batch.command} {case}"
                     for case in re.findall(r"^postponed: (\w+)$", output, re.M)}
        if postponed < set(found) and (rest := batch.limited_to(postponed)):
            self.waiting.insert(0, rest)
            found = {name: found[name] for name in found if name not in postponed}
        seconds = time.monotonic() - job.begun if job.first_port else cpu
        failed = batch.limited_to({n for n in found if found[n][0] == FAILED})
        if failed:
            # A later run must not replace the only evidence of a failure.
            job.log = job.log.rename(job.log.with_suffix(f".{self.results.run}.log"))
            where = f"see {job.log}"
            found |= dict.fromkeys(failed.names(), (FAILED, where))
        self.results.record(batch.command, found, (seconds, cpu),
                            0 if failed else batch.listed)
        with job.log.open("a") as log:
            print(f"{seconds:.1f} s, {cpu:.1f} s of processor time", file=log)
        if job.first_port:
            self.ports.add(job.first_port)
        if failed:
            lines = [x[:400] for x in output.splitlines()
                     if not x.startswith(("ok ", "postponed: "))]
            print(f"---- {batch.command} (exit {status}); {where}",
                  *(x for x in lines[:-40] if x.startswith("FAIL")), *lines[-40:],
                  "to repeat: " + repeat_command(failed), sep="\n", flush=True)

    def await_one(self) -> None:
        pid, status, usage = os.wait4(-1, 0)
        if pid not in self.jobs:
            return  # A shell that runs the check with exec leaves it its children.
        job, status = self.jobs.pop(pid), os.waitstatus_to_exitcode(status)
        cpu = usage.ru_utime + usage.ru_stime
        if status < 0:
            raise Stop(f"{job.log.stem} was interrupted; --resume continues")
        if self.results.strict and (edits := self.results.identity.edited_since()):
            raise Stop(f"{edits[0]} was edited during the run")
        if job.batch:
            self.end_batch(job, job.batch, status, cpu)
        else:
            self.end_build(job, status, cpu)
        if time.monotonic() > self.reported + 60:
            self.reported = time.monotonic()
            print(f"{self.total - len(self.waiting)} of {self.total} test programs "
                  "started", flush=True)

    def run(self) -> None:
        """If the run ends early, the unfinished tests get no result."""
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        try:
            while self.waiting or self.jobs:
                self.start_more()
                self.await_one()
        except KeyboardInterrupt:
            print("interrupted; --resume continues", flush=True)
        except Stop as reason:
            print(f"stopped: {reason}", flush=True)
        finally:
            for pid in self.jobs:
                os.kill(pid, signal.SIGTERM)
            for pid in self.jobs:
                os.waitpid(pid, 0)
