"""Saves the tests the time in which WiredTiger 3.2.1 calibrates its clock.

Each process that opens the engine first counts to 100 million three times, which
takes up to a second, and is half of the processor time of a short cluster test. The
library has no option for that. So the tests load a copy that counts to a million."""
import struct
import subprocess
from pathlib import Path

LIBRARY = "libwiredtiger.so.0"


def loop(rounds: int) -> bytes:
    """The machine code of a loop that only counts in a volatile variable."""
    count = bytes.fromhex("488b442418 4883c001 4889442418 488b442418")
    return count + b"\x48\x3d" + struct.pack("<I", rounds - 1) + b"\x76\xe5"


def shortened(code: bytes) -> bytes | None:
    """None unless the library has that loop exactly once."""
    old = loop(100_000_000)
    return code.replace(old, loop(1_000_000)) if code.count(old) == 1 else None


def library_path(builds: Path) -> Path | None:
    """Makes the copy, and returns its directory. Any other build of the library is
    used as it is."""
    found = subprocess.run(["pkg-config", "--variable=libdir", "wiredtiger"],
                           capture_output=True, text=True).stdout.strip()
    original, copy = Path(found) / LIBRARY, builds / "wiredtiger" / LIBRARY
    if not original.exists() or not (code := shortened(original.read_bytes())):
        return None
    if not copy.exists() or copy.read_bytes() != code:
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.with_suffix(".new").write_bytes(code)
        copy.with_suffix(".new").replace(copy)
    return copy.parent
