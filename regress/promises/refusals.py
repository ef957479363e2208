"""Takes the statements that a release refused as unsupported out of its scripts.

No program of that release relies on them. If one ran today, its effects would change
the rest of the script, which would then test nothing. So it is replaced by a statement
that fails too, and that aborts a transaction in the same way."""
import re

STAND_IN = "select 1 / 0;"
ITS_ERROR = "ERROR:  division by zero"
REFUSAL = re.compile(r"ERROR:  .*\b(not supported|is fixed when the table is made)\b.*")
CONTINUATION = re.compile(r"(LINE \d+|DETAIL|HINT): .*| +\^")
# The line before a statement ends another one, or is a comment or a command of psql.
BOUNDARY = re.compile(r"|.*;|--.*|\\.*")


def position_in(script, expected, at):
    """The index of the script's line that is echoed at expected[at], if that line is
    one whole statement without data. Otherwise None."""
    line = expected[at]
    found = [i for i, text in enumerate(script) if text == line]
    if not re.fullmatch(r"[^;]+;", line) or "stdin" in line.lower() or \
            len(found) != expected.count(line):
        return None
    index = found[expected[:at].count(line)]
    return index if index == 0 or BOUNDARY.fullmatch(script[index - 1]) else None


def without_refusals(script, expected):
    """Returns the lines of the new script, and those of its expected output, each with
    its number in the release's file."""
    edited, want, skipping = list(script), [], False
    for at, line in enumerate(expected):
        if skipping and CONTINUATION.fullmatch(line):
            continue
        index = position_in(script, expected, at - 1) \
            if at and REFUSAL.fullmatch(line) else None
        skipping = index is not None
        if skipping:
            edited[index] = STAND_IN
            want[-1] = at, STAND_IN
        want.append((at + 1, ITS_ERROR if skipping else line))
    return edited, want


def self_test():
    """Returns the cases that this module treats wrongly."""
    refused = ["ERROR:  b is not supported yet", "LINE 1: b;", "        ^"]
    script = ["b;", "a;", "b;", "c", "b2;"]
    expected = ["b;", "a;", "b;", *refused, "c", "b2;", refused[0]]
    edited, want = without_refusals(script, expected)
    right = edited == ["b;", "a;", STAND_IN, "c", "b2;"] and want == [
        (1, "b;"), (2, "a;"), (3, STAND_IN), (4, ITS_ERROR), (7, "c"), (8, "b2;"),
        (9, refused[0])]
    return [] if right else ["the statements that a release refused"]
