"""A system clock for one process that a test can set, by way of wrong_clock.c."""
from lib import Process
from preload import preload


class Clock:
    """The process has this clock from its next start on. It is right at first."""

    def __init__(self, process: Process) -> None:
        self._error_ms = preload(process, "wrong_clock", "SKAIDB_CLOCK_ERROR", 1)

    def set(self, seconds: float) -> None:
        """Puts the clock so far ahead of the real time; behind, if negative."""
        self._error_ms[0] = round(seconds * 1000)
