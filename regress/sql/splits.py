#!/usr/bin/python3
"""Most scripts end before the balancer finds their tables, so this splits them.

    splits.py --script FILE   prints the script with lines that run the second form
    splits.py TABLE ...       splits those tables, and prints only errors
"""
import os
import re
import sys
from collections import Counter

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from tiny_shards import split  # noqa: E402

PAUSES, TABLES = 2, 6
LOAD = re.compile(r"(?:insert into|create table(?= \w+ as )) (?:\w+\.)?(\w+)")
USE = re.compile(r"(select|with|update|delete|merge|explain|begin|call|do)\b")


def pauses(lines: list[str]) -> dict[int, Counter[str]]:
    """Maps each line that follows a load, outside transactions and quoted bodies,
    to the newly loaded tables and the number of their later mentions."""
    found = {}
    loaded: set[str] = set()
    seen: set[str] = set()
    quotes, in_block, between = 0, False, True
    for at, line in enumerate(lines):
        if not line.strip() or line.startswith(("--", "\\")):
            continue
        if between:
            if load := LOAD.match(line):
                loaded |= {load[1]} - seen
            elif loaded and not in_block and USE.match(line):
                words = re.findall(r"\w+", " ".join(lines[at:]))
                found[at] = Counter(word for word in words if word in loaded)
                seen, loaded = seen | loaded, set()
            if re.match(r"(commit|rollback|abort|end);", line):
                in_block = False
            in_block |= line.startswith(("begin", "start transaction"))
        quotes += len(re.findall(r"\$[a-z_]*\$", line))
        between = quotes % 2 == 0 and line.endswith(";")
    return found


def print_script(path: str) -> None:
    with open(path, encoding="latin-1", newline="") as file:
        text = file.read()
    lines = text.split("\n")
    found = {} if "skaidb.split" in text else pauses(text.lower().split("\n"))
    for at in sorted(found, key=lambda at: -found[at].total())[:PAUSES]:
        names = " ".join(name for name, _ in found[at].most_common(TABLES))
        lines[at] = f"\\! ../splits.py {names}\n{lines[at]}"
    sys.stdout.buffer.write("\n".join(lines).encode("latin-1"))


if sys.argv[1:2] == ["--script"]:
    print_script(sys.argv[2])
else:
    split(sys.argv[1:])
