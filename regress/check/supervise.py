"""Runs a command, and then ends every process that it has left behind. As their
reaper, this process also gets the processor time of servers that have detached.

A command with a low priority can wait for a processor for as long as other tests run.
So it may exceed SECONDS while it is runnable and has used less processor time.

If this process is told to stop, or its parent ends, it stops the command and then
dies of a signal itself, so that the runner records no result.

Usage: supervise.py SECONDS NICENESS COMMAND..."""
import ctypes
import glob
import os
import signal
import sys
from pathlib import Path

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
GRACE_SECONDS = 30
# The fields of a stat file after the command's name.
STATE, PARENT, GROUP, TIMES = 0, 1, 2, slice(11, 15)


def stats(pattern: str, field: int, value: int) -> dict[int, list[str]]:
    """The stat files below /proc that have that value, by process or thread id."""
    found = {}
    for name in glob.glob(f"/proc/{pattern}/stat"):
        try:
            fields = Path(name).read_text().rsplit(")", 1)[1].split()
            if int(fields[field]) == value:
                found[int(Path(name).parent.name)] = fields
        except (OSError, IndexError):
            pass
    return found


def children() -> list[int]:
    return list(stats("[0-9]*", PARENT, os.getpid()))


def starved(group: int, seconds: int) -> bool:
    ticks = sum(int(time) for fields in stats("[0-9]*", GROUP, group).values()
                for time in fields[TIMES])
    # One pass can miss a process that is just starting or waking.
    return ticks < seconds * os.sysconf("SC_CLK_TCK") and any(
        fields[STATE] in "RD" for _ in range(10)
        for fields in stats("[0-9]*/task/*", GROUP, group).values())


def main(seconds: str, niceness: str, *command: str) -> int:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM, 0, 0, 0)
    interruptions = []
    os.nice(int(niceness))
    test = os.posix_spawn(
        command[0], command, os.environ, setpgroup=0,
        setsigdef=(signal.SIGINT, signal.SIGQUIT, signal.SIGPIPE, signal.SIGXFSZ))

    def stop(number: int, _: object) -> None:
        if number == signal.SIGALRM:
            if int(niceness) and starved(test, int(seconds)):
                signal.alarm(int(seconds) // 10 + 1)
                return
            print(f"FAIL not done after {seconds} s", flush=True)
        else:
            interruptions.append(number)
        os.killpg(test, signal.SIGTERM)
        signal.signal(signal.SIGALRM, lambda *_: os.killpg(test, signal.SIGKILL))
        signal.alarm(GRACE_SECONDS)

    stoppers = [signal.SIGALRM, signal.SIGINT, signal.SIGTERM]
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # nohup
        stoppers.append(signal.SIGHUP)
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
    if interruptions:
        os.kill(os.getpid(), signal.SIGKILL)
    return os.waitstatus_to_exitcode(ended[1]) % 256


sys.exit(main(*sys.argv[1:]))
