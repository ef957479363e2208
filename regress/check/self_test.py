"""The runner never reports a pass that it has not seen."""
import contextlib
import io
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import calibration
import changed
import tests
from results import FAILED, NOT_RUN, PASSED, Results, outcomes
from tests import HERE, Batch

sys.path.insert(0, str(HERE.parent / "lib"))
from claims import check, claim, equal, main  # noqa: E402


@claim
def a_test_passes_only_if_its_output_and_its_status_say_so():
    for cases, status, output, want in (
        ([], 0, "3 passed, 0 failed", [PASSED]),
        ([], 1, "3 passed, 0 failed", [FAILED]),
        ([], 0, "0 passed, 0 failed", [FAILED]),
        ([], 0, "", [FAILED]),
        ([], 77, "", [FAILED]),
        ([], 77, "not run: no root", [NOT_RUN]),
        (["a", "ab"], 1, "FAIL a: no\nok ab (1 s)", [FAILED, PASSED]),
        (["a", "b"], 0, "ok a", [PASSED, FAILED]),
        (["a", "b"], 1, "ok a\nok b", [FAILED, FAILED]),
        (["a", "b"], 0, "ok a\nnot run: b: no root", [PASSED, NOT_RUN]),
    ):
        found = outcomes(Batch("sql x", cases), status, output)
        equal([outcome for outcome, _ in found.values()], want, output)


@claim
def a_run_is_complete_only_when_every_test_has_a_result():
    with tempfile.TemporaryDirectory() as directory, \
            contextlib.redirect_stdout(io.StringIO()) as said:
        path, names = Path(directory, "full.tsv"), ["sql a", "sql b"]
        for name, outcome, complete in (
            ("sql a", PASSED, False), ("sql b", FAILED, False),
            ("sql b", PASSED, True), ("sql a", NOT_RUN, False),
        ):
            Results(path).record({name: (outcome, "")})
            equal(Results(path).report(names), complete, (name, outcome))
    check("passed only when repeated: sql b" in said.getvalue(), said.getvalue())


@claim
def the_parts_have_each_test_once():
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
