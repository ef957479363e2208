"""A system clock for one process that a test can set, by way of wrong_clock.c."""
import functools
import mmap
import os
import subprocess
import tempfile

from lib import HERE, Process

_folder = tempfile.TemporaryDirectory(prefix="skaidb-clock.")


@functools.cache
def _library() -> str:
    path = os.path.join(_folder.name, "wrong_clock.so")
    subprocess.run(["gcc", "-std=c11", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror",
                    "-O1", "-shared", "-fPIC", "-o", path,
                    os.path.join(HERE, "wrong_clock.c"), "-ldl"], check=True)
    return path


class Clock:
    """The process has this clock from its next start on. It is right at first.
    The process keeps its prefix, and the libraries that the prefix preloads."""

    def __init__(self, process: Process) -> None:
        fd, path = tempfile.mkstemp(dir=_folder.name)
        os.truncate(fd, 8)
        self._error_ms = memoryview(mmap.mmap(fd, 8)).cast("q")
        os.close(fd)
        preloads = ["LD_PRELOAD="]
        preloads += [x + ":" for x in process.prefix if x.startswith("LD_PRELOAD=")]
        process.prefix += ["env", preloads[-1] + _library(),
                           "SKAIDB_CLOCK_ERROR=" + path,
                           "ASAN_OPTIONS=verify_asan_link_order=0"]

    def set(self, seconds: float) -> None:
        """Puts the clock so far ahead of the real time; behind, if negative."""
        self._error_ms[0] = round(seconds * 1000)
