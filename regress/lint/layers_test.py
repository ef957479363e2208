#!/usr/bin/python3
"""regress/lint/layers reports each kind of violation. Each claim compiles a small tree
that has a copy of the checker."""
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.insert(0, str(HERE.parent / "lib"))
from claims import claim, equal, main  # noqa: E402

CHECKER = "regress/lint/layers"
EXCEPTIONS = "regress/lint/layers.txt"
TXN = {"storage/txn/high.c": "void high(void) {}"}
UPWARD = {**TXN, "storage/rows/low.c": "void high(void); void low(void) { high(); }"}
UPWARD_REPORT = "storage/rows/low.c calls a later layer: high in storage/txn/high.c"


def make_tree(top: Path, files: dict[str, str]) -> None:
    for name, text in {EXCEPTIONS: "", "base/empty.c": "", **files}.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text + "\n")
    shutil.copy(HERE / "layers", top / CHECKER)
    for folder in {path.parent for path in top.rglob("*.c")}:
        built = top / "build" / folder.relative_to(top)
        built.mkdir(parents=True, exist_ok=True)
        subprocess.run(["cc", "-c", f"-I{top}", *folder.glob("*.c")], cwd=built,
                       check=True)


def run(top: Path, argument: str = "build") -> list[str]:
    done = subprocess.run([top / CHECKER, argument], cwd=top, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    equal(done.returncode != 0, done.stdout != "", "whether it fails")
    return done.stdout.splitlines()


def report(files: dict[str, str]) -> list[str]:
    with tempfile.TemporaryDirectory() as top:
        make_tree(Path(top), files)
        return run(Path(top))


def ring(size: int) -> dict[str, str]:
    return {f"gateway/txn/f{i}.c":
            "void f{1}(void); void f{0}(void) {{ f{1}(); }}".format(i, (i + 1) % size)
            for i in range(size)}


@claim
def calls_may_go_down_or_stay_in_their_layer() -> None:
    equal(report({
        **TXN, "base/log.c": "void note(void) {}",
        "storage/read/a.c": "void high(void), note(void); void a(void) "
                            "{ high(); note(); }",
        "storage/index/b.c": "void a(void); void b(void) { a(); }",
        "storage/node.c": "void b(void); void top(void) { b(); }",
        "storage/t/x_test.c": "void top(void); void test(void) { top(); }"}), [])


@claim
def a_call_of_a_later_layer_needs_no_include_to_be_found() -> None:
    equal(report(UPWARD), [UPWARD_REPORT])


@claim
def each_folder_of_upgrade_keeps_to_its_layer() -> None:
    equal(report({
        "upgrade/gateway/a.c": "void b(void); void a(void) { b(); }",
        "upgrade/catalog/b.c": "void a(void); void b(void) { a(); }",
        "upgrade/c.c": "void b(void); void c(void) { b(); }"}),
          ["upgrade/c.c has no place in PART_OF of regress/lint/layers",
           "upgrade/catalog/b.c calls a forbidden folder: a in upgrade/gateway/a.c"])


@claim
def an_address_and_a_variable_count_as_calls() -> None:
    equal(report({
        "storage/node.c": "int count = 1; void stop(void) {}",
        "storage/rows/low.c": "extern int count; void stop(void);"
                              "int *p = &count; void (*f)(void) = stop;"}),
          [f"storage/rows/low.c calls a later layer: {name} in storage/node.c"
           for name in ("count", "stop")])


@claim
def an_include_of_a_later_layer_is_found() -> None:
    equal(report({"storage/rows/low.h": '#include "storage/txn/high.h"'}),
          ["storage/rows/low.h includes a later layer: storage/txn/high.h"])


@claim
def a_listed_folder_of_the_third_level_has_its_own_layer() -> None:
    include = '#include "gateway/schema/ddl.h"'
    equal(report({"gateway/system/skaidb/a.h": include,
                  "gateway/system/functions/b.h": include}),
          ["gateway/system/skaidb/a.h includes a later layer: gateway/schema/ddl.h"])


@claim
def no_exception_allows_a_forbidden_folder() -> None:
    equal(report({**TXN, "gateway/a.c": "void high(void); void a(void) { high(); }",
                  "base/a.h": '#include "expr/b.h"', EXCEPTIONS: "gateway/a.c high"}),
          ["base/a.h includes a forbidden folder: expr/b.h",
           "gateway/a.c calls a forbidden folder: high in storage/txn/high.c",
           f"remove this unused exception from {EXCEPTIONS}: gateway/a.c high"])


@claim
def an_exception_allows_one_symbol_in_one_file() -> None:
    equal(report({**UPWARD, EXCEPTIONS: "storage/rows/low.c high"}), [])
    equal(report({**UPWARD, EXCEPTIONS: "storage/rows/other.c high"}),
          [UPWARD_REPORT, f"remove this unused exception from {EXCEPTIONS}: "
                          "storage/rows/other.c high"])


@claim
def a_cycle_may_have_as_many_files_as_the_limit() -> None:
    caller = {"gateway/txn/a.c": "void f0(void); void a(void) { f0(); }"}
    equal(report({**ring(120), **caller}), [])
    equal(report(ring(121)), ["a cycle of calls joins 121 files, and gateway/ allows "
                              "120: " + " ".join(sorted(ring(121)))])


@claim
def a_new_subfolder_needs_a_place() -> None:
    equal(report({"storage/new/a.h": ""}),
          ["storage/new/ has no place in the order of regress/lint/layers"])


@claim
def a_header_that_includes_a_private_one_is_private() -> None:
    equal(report({"gateway/session/a.h": '#include "gateway/session/session_int.h"',
                  "regress/sim/b.h": '#include "gateway/session/a.h"'}),
          ["regress/sim/b.h includes gateway/session/a.h, which is private"])


@claim
def objects_are_found_by_their_sources() -> None:
    with tempfile.TemporaryDirectory() as name:
        top = Path(name)
        make_tree(top, UPWARD)
        built = top / "build/storage/rows"
        (built / "low.o").rename(built / "libstorage_a-low.o")
        equal(run(top), [UPWARD_REPORT])
        (top / "storage/rows/low.c").rename(top / "storage/txn/low.c")
        equal(run(top), [f"{top.resolve()}/build has no object for storage/txn/low.c"])
        (top / "storage/txn/low.c").unlink()
        equal(run(top), [])


@claim
def a_readme_says_what_its_folder_may_call() -> None:
    with tempfile.TemporaryDirectory() as name:
        top = Path(name)
        readme = top / "storage/rows/README.md"
        right = ("# Rows\n\nThis folder may call `base/`, `raft/`, `cluster/`, `expr/` "
                 "and in `storage/` only `engine/` and\n`state/`.\n\n## Invariants\n")
        make_tree(top, {"storage/rows/a.h": ""})
        for wrong in "# Rows\n\n## Invariants\n", right.replace("state", "txn"):
            readme.write_text(wrong)
            equal(run(top), ["storage/rows/README.md does not say what it may call; "
                             "run regress/lint/layers --write"])
            equal(run(top, "--write"), [])
            equal(readme.read_text(), right)
            equal(run(top), [])


main()
