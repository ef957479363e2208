"""The runner never reports a pass that it has not seen. Most claims run contrib/check
in a small git repository, whose tiers are shell scripts."""
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import calibration
import changed
import tests
from results import FAILED, PASSED, SKIPPED, outcomes
from tests import HERE, TOP, Batch
from verdict import FAILURE, INCOMPLETE, PARTIAL, REFUSED, WHOLE_PASS

sys.path.insert(0, str(HERE.parent / "lib"))
from claims import check, claim, equal, main, wait_for  # noqa: E402

# build/NAME.sh, which git ignores, lets the test or the variant NAME misbehave.
STEP = """#!/bin/sh
[ "$1" != --list ] || exec printf '%s\\n' {}
mkdir -p build && echo "$1" >>build/ran
[ ! -f "build/$1.sh" ] || . "build/$1.sh"
echo 1 passed, 0 failed
"""
FILES = {
    ".gitignore": "/build\n", "contrib/deps": "#!/bin/sh\n",
    "contrib/system-version": "#!/bin/sh\necho 15\n", "contrib/build": STEP,
    "regress/sql/run": STEP.format("a b"),
    "regress/sanitize/run": STEP.format("threads"),
    "regress/check/alone": "",
    "regress/check/skips": "full | sql b | no moon | Rare.\n",
    "regress/check/costs": "full 3 1 sql a\nfull 2 1 sql b\nfull 1 0 sanitize threads",
    "regress/check/budgets": "full 1 sql\n",
}


class Tree:
    def __init__(self, top):
        self.top = top
        self.environment = {"PATH": os.environ["PATH"]}

    def write(self, name, text):
        (self.top / name).parent.mkdir(parents=True, exist_ok=True)
        (self.top / name).write_text(text)
        (self.top / name).chmod(0o755)

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=t@localhost",
                        *arguments], cwd=self.top, env=self.environment, check=True,
                       capture_output=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-m", "test")

    def start(self, options, **settings):
        (self.top / "build/ran").unlink(missing_ok=True)
        return subprocess.Popen(
            ["contrib/check", "--jobs=1", *options.split()], cwd=self.top, text=True,
            env=self.environment | settings, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)

    def expect(self, options, status, *texts, **settings):
        run = self.start(options, **settings)
        said = run.communicate()[0]
        check(run.returncode == status and all(text in said for text in texts) and
              ("whole pass" not in said or status == WHOLE_PASS),
              options, "exits with", run.returncode, "and says:\n" + said)
        return said

    def ran(self):
        return (self.top / "build/ran").read_text().split()


@contextlib.contextmanager
def fake_tree():
    with tempfile.TemporaryDirectory() as directory:
        tree = Tree(Path(directory, "tree"))
        for name, text in FILES.items():
            tree.write(name, text)
        for path in TOP / "contrib/check", *HERE.glob("*.py"):
            shutil.copy(path, tree.top / path.relative_to(TOP))
        with open(tree.top / "regress/check/tests.py", "a") as file:
            print('TIERS = dict.fromkeys(TIERS, ["sql", "sanitize"])', file=file)
        tree.git("init")
        tree.commit()
        yield tree


@claim
def only_a_whole_pass_succeeds_and_parts_of_two_clones_add_up():
    with fake_tree() as tree:
        tree.git("clone", ".", "../clone")
        clone = Tree(tree.top.parent / "clone")
        tree.expect("--full --part 1/2", PARTIAL, "verdict: partial")
        clone.expect("--full --part 2/2", PARTIAL, "verdict: partial")
        for path in clone.top.glob("build/results/*.jsonl"):
            shutil.copy(path, tree.top / "build/results")
        said = tree.expect("--full --resume", WHOLE_PASS, "whole pass", "runs: 3")
        equal(tree.ran(), ["ci"])
        check(said.endswith((tree.top / "build/results/full-summary.txt").read_text()))
        check(said.endswith("\n3 passed, 0 failed\n"), said)
        for selection in "--tier sql", "--only .":
            tree.expect("--full --resume " + selection, PARTIAL)
        tree.expect("--full --only nothing", REFUSED)


@claim
def a_pass_of_another_tree_or_with_other_settings_does_not_count():
    with fake_tree() as tree:
        tree.expect("--full", WHOLE_PASS, "with SKAIDB_SEED set", SKAIDB_SEED="2")
        tree.expect("--full --list", INCOMPLETE, "0 passed, 0 failed")
        tree.write("README", "tests read documents too")
        tree.commit()
        tree.write("build/b.sh", "exit 1")
        tree.expect("--full --resume", FAILURE, "failed: sql b", SKAIDB_SEED="2")


@claim
def a_failure_stays_until_the_tree_changes_and_then_runs_first():
    with fake_tree() as tree:
        tree.write("build/b.sh", "exit 1")
        tree.expect("--full", FAILURE)
        equal(tree.ran(), ["ci", "tsan", "a", "b", "threads"])
        tree.write("build/b.sh", "")
        tree.git("commit", "--allow-empty", "-m", "no fix")
        for options in "--resume", "", "--only b":
            tree.expect("--full " + options, FAILURE, "failed: sql b")
        tree.write("build/threads.sh", "exit 1")
        tree.expect("--full --tier sanitize", FAILURE)
        tree.write("build/threads.sh", "")
        tree.write("fix", "")
        tree.commit()
        tree.expect("--full", WHOLE_PASS)
        equal(tree.ran(), ["ci", "tsan", "threads", "a", "b"])


@claim
def a_skip_must_be_listed_with_its_reason():
    with fake_tree() as tree:
        tree.write("build/b.sh", "echo not run: no root; exit 77")
        tree.expect("--full", INCOMPLETE, "skipped: sql b: no root")
        tree.write("build/b.sh", "echo not run: no moon")
        tree.expect("--full --resume", WHOLE_PASS, "allowed skip: sql b: no moon")
        tree.expect("", INCOMPLETE)


@claim
def only_the_quick_check_accepts_an_edited_tree():
    with fake_tree() as tree:
        tree.write("new", "")
        tree.expect("--full", REFUSED, "new")
        tree.expect("--full --only b", PARTIAL, ", edited")
        tree.expect("", WHOLE_PASS, "\n3 passed, 0 failed\n")
        tree.commit()
        tree.write("build/b.sh", "echo edit >new")
        tree.expect("--full", INCOMPLETE, "new was edited", "not run: sql b")
        shutil.rmtree(tree.top / ".git")
        tree.expect("--full", REFUSED)
        tree.expect("--resume", REFUSED)
        tree.expect("", WHOLE_PASS, "hash: none")


@claim
def a_failed_build_ends_the_full_check_before_any_test():
    with fake_tree() as tree:
        tree.write("build/tsan.sh", "exit 1")
        tree.expect("--full", FAILURE, "failed: build tsan")
        equal(tree.ran(), ["ci", "tsan"])


@claim
def a_killed_run_resumes_to_a_whole_pass():
    with fake_tree() as tree:
        pid_file = tree.top / "build/pid"
        tree.write("build/b.sh",
                   "echo $$ $PPID >build/p; mv build/p build/pid; sleep 600")
        for number, victim in ((signal.SIGKILL, "runner"), (signal.SIGTERM, "runner"),
                               (signal.SIGTERM, "supervisor")):
            run = tree.start("--full --resume")
            wait_for(pid_file.exists, 600, "the test starts")
            test, supervisor = map(int, pid_file.read_text().split())
            pid_file.unlink()
            os.kill(run.pid if victim == "runner" else supervisor, number)
            run.communicate()
            equal(run.returncode, -number if number == signal.SIGKILL else INCOMPLETE)
            wait_for(lambda: not os.path.exists(f"/proc/{test}"), 600, "the test ends")
        with next(tree.top.glob("build/results/*.jsonl")).open("a") as file:
            file.write('{"hash": "half a li')
        tree.write("build/b.sh", "")
        tree.expect("--full --resume", WHOLE_PASS, "runs: 4")
        equal(tree.ran(), ["ci", "tsan", "b", "threads"])


@claim
def costs_are_estimated_saved_and_held_to_the_budget():
    with fake_tree() as tree:
        def lint():
            return subprocess.check_output(
                [sys.executable, "-B", "regress/check/costs.py"], cwd=tree.top,
                text=True)

        tree.write("regress/check/costs", "full 700 3 sql a\nfull 1 1 sql gone\n")
        for text in ("sql b has no cost", "sql a takes 700 s",
                     "sql takes 3 processor seconds, and its budget is 1"):
            check("full: " + text in lint(), text)
        tree.expect("--estimate-costs", 0, "removed 1")
        costs = tree.top / "regress/check/costs"
        check("full ~700.0 3.0 sql b\n" in costs.read_text(), costs.read_text())
        tree.expect("--full --only b", PARTIAL, "estimated costs: 2 of 2")
        tree.expect("--save-costs", 0, "of 1 commands")
        check(not (tree.top / "build/ran").exists(), "it ran something")
        check("~700.0 3.0 sql b" not in costs.read_text(), costs.read_text())


@claim
def a_test_passes_only_if_its_output_and_its_status_say_so():
    for cases, status, output, want in (
        ([], 0, "3 passed, 0 failed", [PASSED]),
        ([], 1, "3 passed, 0 failed", [FAILED]),
        ([], 0, "0 passed, 0 failed", [FAILED]),
        ([], 0, "", [FAILED]),
        ([], 77, "", [FAILED]),
        ([], 77, "not run: no root", [SKIPPED]),
        ([], 0, "not run: a part\n3 passed, 0 failed", [SKIPPED]),
        ([], 1, "not run: a part\n3 passed, 1 failed", [FAILED]),
        (["a", "ab"], 1, "FAIL a: no\nok ab (1 s)", [FAILED, PASSED]),
        (["a", "b"], 0, "ok a", [PASSED, FAILED]),
        (["a", "b"], 1, "ok a\nok b", [FAILED, FAILED]),
        (["a", "b"], 0, "ok a\nnot run: b: no root", [PASSED, SKIPPED]),
        (["a"], 0, "not run: a part\nok a", [SKIPPED]),
        (["a", "b"], 1, "not run: a: no root\nFAIL a, after it: no", [FAILED, FAILED]),
    ):
        found = outcomes(Batch("sql x", cases), status, output)
        equal([outcome for outcome, _ in found.values()], want, output)


@claim
def a_catcher_with_real_servers_gets_all_programs_and_a_normal_priority():
    for catcher, target, computes in (
        ("ddl", tests.SIMULATOR, True), ("sql:joins", "all", False),
        ("unit:base/t/map_test", "base/t/map_test", True),
        ("unit:storage/t/engine_test", "storage/t/engine_test", False),
        ("unit:storage/t/transfer_test", "storage/t/transfer_test", False),
    ):
        batch = Batch("sim --mutants " + catcher, [])
        equal(batch.build(), ("mutations", [target]))
        equal(batch.only_computes(), computes)


@claim
def the_parts_have_each_test_once():
    long = Batch("sql x", list("abcdefg"), seconds=700)
    equal([batch.cases for batch in long.split(300)], [list("abc"), list("def"), ["g"]])
    batches = tests.listed("cluster", "full")
    for count in 1, 2, 7:
        parts = [b for k in range(count) for b in tests.part(batches, k + 1, count)]
        equal(sorted(tests.names_of(parts)), sorted(tests.names_of(batches)))


@claim
def a_change_selects_its_own_tests():
    os.environ["SKAIDB_VARIANT"] = "ci"
    batches = [Batch(command, []) for command in (
        "unit ci base/t/arena_test", "unit asan base/t/arena_test", "model lease",
        "unit ci sql/t/plan_test", "lint rules")]
    equal(changed.chosen(batches, ["base/arena.c"]),
          {"unit ci base/t/arena_test", "lint rules"})


@claim
def only_the_calibration_loop_of_the_engine_is_shortened():
    long, short = calibration.loop(10**8), calibration.loop(10**6)
    equal(calibration.shortened(long[-8:] + long + b"z"), long[-8:] + short + b"z")
    for other in long[-8:], long * 2:
        equal(calibration.shortened(other), None)


@claim
def no_server_outlives_its_test():
    done = subprocess.run(
        [sys.executable, HERE / "supervise.py", "600", "0", "/bin/sh", "-c",
         "setsid sleep 600 >/dev/null & echo $!; exit 3"], stdout=subprocess.PIPE)
    equal(done.returncode, 3)
    check(not os.path.exists(f"/proc/{int(done.stdout)}"))


@claim
def a_test_of_low_priority_gets_its_limit_in_processor_time():
    spin = ("import signal, time\n"
            "signal.signal(15, lambda *_: exit(3 + (time.process_time() < 0.9)))\n"
            "while True: pass")
    one = ["taskset", "-c", str(min(os.sched_getaffinity(0)))]
    runs = [subprocess.Popen(
        [*one, sys.executable, HERE / "supervise.py", "1", "1", sys.executable, "-c",
         code], stdout=subprocess.PIPE, text=True)
        for code in (spin, spin, "import signal; signal.pause()")]
    for test, status in zip(runs, (3, 3, 256 - 15)):
        equal((test.communicate()[0], test.returncode),
              ("FAIL not done after 1 s\n", status))


main()
