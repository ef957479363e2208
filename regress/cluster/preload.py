"""Injects faults into a process with a preloaded library. The test steers the
library through 64-bit integers in a file that both have mapped."""
import functools
import mmap
import os
import subprocess
import tempfile

from lib import HERE

_folder = tempfile.TemporaryDirectory(prefix="skaidb-preload.")


@functools.cache
def _library(name):
    path = os.path.join(_folder.name, name + ".so")
    subprocess.run(["gcc", "-std=c11", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror",
                    "-O1", "-shared", "-fPIC", "-o", path,
                    os.path.join(HERE, name + ".c"), "-ldl"], check=True)
    return path


def preload(process, name, variable, count):
    """From its next start on, the process has NAME.c beside its other libraries, and
    finds the file in the environment `variable`. Returns the integers, all 0."""
    fd, path = tempfile.mkstemp(dir=_folder.name)
    os.truncate(fd, 8 * count)
    shared = memoryview(mmap.mmap(fd, 8 * count)).cast("q")
    os.close(fd)
    preloads = ["LD_PRELOAD="]
    preloads += [x + ":" for x in process.prefix if x.startswith("LD_PRELOAD=")]
    process.prefix += ["env", preloads[-1] + _library(name), variable + "=" + path,
                       "ASAN_OPTIONS=verify_asan_link_order=0"]
    return shared
