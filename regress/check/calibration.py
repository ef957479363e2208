"""Saves the tests the time in which WiredTiger 3.2.1 calibrates its clock.

Each process that opens the engine first counts to 100 million three times, which
takes up to a second, and is half of the processor time of a short cluster test. The
library has no option for that. So the tests load a copy that counts to a million."""
import struct
import subprocess
from pathlib import Path

LIBRARY = "libwiredtiger.so.0"


def loop_test(rounds: int) -> bytes:
    """The instruction that compares the counter with its last value."""
    return b"\x48\x3d" + struct.pack("<I", rounds - 1)


def shortened(code: bytes) -> bytes | None:
    """None unless the two tests of the loop are the only ones with its bound."""
    old = loop_test(100_000_000)
    if code.count(old) != 2 or code.rfind(old) - code.find(old) > 32:
        return None
    return code.replace(old, loop_test(1_000_000))


def library_path(builds: Path) -> Path | None:
    """Makes the copy, and returns its directory. Any other build of the library is
    used as it is."""
    found = subprocess.run(["pkg-config", "--variable=libdir", "wiredtiger"],
                           capture_output=True, text=True).stdout.strip()
    original, copy = Path(found) / LIBRARY, builds / "wiredtiger" / LIBRARY
    if not original.exists() or not (code := shortened(original.read_bytes())):
        return None
    if not copy.exists() or copy.read_bytes() != code:
        copy.parent.mkdir(exist_ok=True)
        copy.with_suffix(".new").write_bytes(code)
        copy.with_suffix(".new").replace(copy)
    return copy.parent
