"""For claims that need skaidb_fault() (expr/scalar/fault.c), which releases lack."""
import functools
import os
from collections.abc import Callable
from pathlib import Path

from lib import program
from claims import CannotRun, equal


def with_faults(function: Callable[[], None]) -> Callable[[], None]:
    @functools.wraps(function)
    def run() -> None:
        if b"skaidb_fault" in Path(program("skaidb")).read_bytes():
            function()
        else:
            equal(os.environ.get("SKAIDB_VARIANT", "release"), "release")
            raise CannotRun("a release has no skaidb_fault()")
    return run
