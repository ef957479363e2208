"""Runs the simulator and unit programs, and reports failures as they occur."""
import dataclasses
import os
import re
import shlex
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SIM = Path(__file__).resolve().parent.parent
TOP = SIM.parent.parent
PROGRAM = "regress/sim/sim"
# The limit is processor time, because contrib/check gives this tier a low priority.
CPU_SECONDS = 300
# It ends a run that is blocked, and spares one that only waits for a processor.
WALL_SECONDS = 3000
# What the simulator's checkers, a unit test and a violated invariant print.
VERDICT = re.compile(r"^(FAILED \d+:|stopped in |assertion failed: )"
                     r"| passed, [1-9]\d* failed$", re.M)


def build(variant, *targets):
    done = subprocess.run([TOP / "contrib/build", variant, *targets],
                          stdout=subprocess.PIPE, text=True)
    if done.returncode:
        print(f"FAIL contrib/build {variant}\n0 passed, 1 failed")
        sys.exit(1)
    return Path(done.stdout.strip())


def command_line(command, **settings):
    """The shell command, with the settings that select this build."""
    inherited = {k: os.environ.get("SKAIDB_" + k) for k in ("BUILD", "QUICK")}
    return "".join(f"SKAIDB_{k}={shlex.quote(v)} "
                   for k, v in {**inherited, **settings}.items() if v) + command


@dataclasses.dataclass
class Result:
    status: int
    output: str
    repeat: str

    def has_verdict(self):
        """Whether a check has failed. A timeout or a crash is no verdict."""
        return self.status != 0 and bool(VERDICT.search(self.output))

    def field(self, name):
        match = re.search(rf"\b{name}=(\w+)", self.output)
        return match and match[1]

    def details(self):
        return "\n".join([f"exit status {self.status}", "to repeat: " + self.repeat,
                          *self.output.splitlines()[:40]])


def execute(argv, repeat, mutant=None, limit=CPU_SECONDS, cwd=None):
    done = subprocess.run(
        ["timeout", "--foreground", "-k", "5", str(WALL_SECONDS), "prlimit",
         f"--cpu={limit}", "--core=0", *map(str, argv)],
        env={**os.environ, "SKAIDB_MUTATE": mutant} if mutant else None, cwd=cwd,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        text=True, errors="replace")
    return Result(done.returncode, done.stdout, repeat)


class Simulator:
    """The program of a build variant, or the one that `variable` names."""

    def __init__(self, variant, variable, seconds):
        self.variant, self.seconds = variant, seconds
        self.path = os.environ.get(variable) or build(variant, PROGRAM) / PROGRAM
        self.limit = CPU_SECONDS * (4 if variant == "asan" else 1)
        self.results = {}

    def scenarios(self):
        listed = subprocess.check_output([self.path, "--list"], text=True)
        return [line.split()[0] for line in listed.splitlines()]

    def run(self, scenario, seed, seconds=None, mutant=None, options=(), limit=None):
        args = f"--scenario {scenario} --seed {seed}"
        args += f" --seconds {seconds or self.seconds}"
        repeat = command_line(f"regress/sim/run {args} --trace", VARIANT=self.variant,
                              MUTATE=mutant)
        return execute([self.path, *args.split(), *options], repeat, mutant,
                       limit or self.limit)

    def result(self, scenario, seed, seconds=None):
        """Like run(), but reuses the result of an equal run."""
        key = scenario, seed, seconds or self.seconds
        if key not in self.results:
            self.results[key] = self.run(*key)
        return self.results[key]


class Tier:
    """Runs tests concurrently, and counts them."""

    def __init__(self, jobs):
        self.jobs, self.passed, self.failures = jobs, 0, []
        self.lock = threading.RLock()

    def say(self, text):
        with self.lock:
            print(text, flush=True)

    def check(self, holds, failure, details=""):
        with self.lock:
            if holds:
                self.passed += 1
            else:
                self.failures.append(failure)
                self.say(f"FAIL {failure}\n{details}".rstrip())
        return holds

    def each(self, test, cases):
        """Calls test(*case). A case is drawn only when a job is free, so that a
        generator can end at a deadline."""
        cases, stopped = iter(cases), threading.Event()

        def work(_):
            while not stopped.is_set():
                with self.lock:
                    case = next(cases, None)
                if case is None:
                    return
                test(*case)

        with ThreadPoolExecutor(self.jobs) as pool:
            try:
                list(pool.map(work, range(self.jobs)))
            finally:
                stopped.set()
