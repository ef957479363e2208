"""Runs a command, and then ends every process that it has left behind. As their
reaper, this process also gets the processor time of servers that have detached.

Usage: supervise.py SECONDS NICENESS COMMAND..."""
import ctypes
import os
import signal
import sys
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
GRACE_SECONDS = 30


def children() -> list[int]:
    found = []
    for path in Path("/proc").glob("[0-9]*/stat"):
        try:
            if int(path.read_text().rsplit(")", 1)[1].split()[1]) == os.getpid():
                found.append(int(path.parent.name))
        except (OSError, IndexError):
            pass
    return found


def main(seconds: str, niceness: str, *command: str) -> int:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    os.nice(int(niceness))
    test = os.posix_spawn(
        command[0], command, os.environ, setpgroup=0,
        setsigdef=(signal.SIGINT, signal.SIGQUIT, signal.SIGPIPE, signal.SIGXFSZ))

    def stop(number: int, _: object) -> None:
        if number == signal.SIGALRM:
            print(f"FAIL not done after {seconds} s", flush=True)
        os.killpg(test, signal.SIGTERM)
        signal.signal(signal.SIGALRM, lambda *_: os.killpg(test, signal.SIGKILL))
        signal.alarm(GRACE_SECONDS)

    stoppers = signal.SIGALRM, signal.SIGINT, signal.SIGTERM, signal.SIGHUP
    for number in stoppers:
        signal.signal(number, stop)
    signal.alarm(int(seconds))
    while (ended := os.wait())[0] != test:
        pass
    for number in stoppers:
        signal.signal(number, signal.SIG_IGN)
    while left := children():
        for pid in left:
            os.kill(pid, signal.SIGKILL)
        os.wait()
    return os.waitstatus_to_exitcode(ended[1]) % 256


sys.exit(main(*sys.argv[1:]))
