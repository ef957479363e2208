"""Compares a test's output with what its release expected, apart from the accepted
differences. A difference is a list of lines in the format of README.md."""
import difflib
import re


def lines_of(path):
    """Splits only at line feeds, because other control characters are data."""
    text = path.read_bytes().decode(errors="backslashreplace")
    return text.removesuffix("\n").split("\n")


def parse(lines):
    """Maps the tests in a file of accepted/ to their differences."""
    accepted, has_reason, of_test, difference = {}, False, None, None
    for number, line in enumerate(lines, 1):
        if not line:
            has_reason, of_test, difference = False, None, None
        elif line.startswith("# "):
            has_reason = True
        elif has_reason and re.fullmatch(r"\w+/\w+", line):
            of_test, difference = accepted.setdefault(line, []), None
        elif of_test is not None and re.fullmatch(r"@ \d+", line):
            difference = [line]
            of_test.append(difference)
        elif difference and line[0] in "-+~?":
            difference.append(line)
        else:
            raise ValueError(f"accepted differences, line {number}: a paragraph needs "
                             "a reason, a test, a position and the changed lines")
    return accepted


def between(want, got, numbers):
    if want == got:
        return []
    changes = difflib.SequenceMatcher(None, want, got, autojunk=False).get_opcodes()
    return [(a, [f"@ {numbers[a]}", *("-" + x for x in want[a:b]),
                 *("+" + x for x in got[c:d])])
            for kind, a, b, c, d in changes if kind != "equal"]


def covers(accepted, difference):
    rest = list(difference)
    for a in accepted:
        if rest and (re.fullmatch(rf"\+(?:{a[1:]})", rest[0]) if a[0] in "~?"
                     else a == rest[0]):
            del rest[0]
        elif a[0] != "?":
            return False
    return not rest


def compare(want, got, accepted, numbers=None):
    """Returns the lines of a report, which is empty if the test passes. `numbers` are
    those of the wanted lines in the release's file."""
    report, unused = [], list(accepted)
    numbers = list(numbers or range(1, len(want) + 1))
    numbers.append(max(numbers, default=0) + 1)
    for start, difference in between(want, got, numbers):
        match = next((x for x in unused if covers(x, difference)), None)
        if match:
            unused.remove(match)
        else:
            context = ["  " + x for x in want[max(0, start - 4):start]]
            report += ["not accepted:", *context, *difference]
    for difference in unused:
        report += ["accepted, but did not occur:", *difference]
    return report


def failed_claims(output):
    """Returns the messages of a client's failed claims, without tracebacks and the
    details of errors. A client that ends early has skipped claims, which is a further
    failure."""
    failures, in_message, finished = [], False, False
    for line in output:
        if re.fullmatch(r"\d+ passed, \d+ failed", line):
            in_message, finished = False, True
        elif line.startswith(("FAIL", "ok ", "Traceback")):
            in_message = line.startswith("FAIL")
        if in_message and line and not line.startswith("DETAIL: "):
            failures.append(line)
    return failures if finished else [*failures, "it ended early:", *output[-10:]]


def self_test():
    """Returns the cases that this module judges wrongly."""
    entry = ["# a reason", "sql/t", "@ 2", "-b", "+x", r"~\d+"]
    accepted, wrong = parse(entry)["sql/t"], []
    for got, passes in (("a x 17 c b", True), ("a b c b", False), ("a y 1 c b", False),
                        ("a x 1s c b", False), ("a x 1 2 c b", False),
                        ("a x 1 c", False), ("a b c x 1", False), ("", False)):
        if bool(compare("a b c b".split(), got.split(), accepted)) == passes:
            wrong.append(f"the output {got!r}")
    accepted = parse([*entry[:4], "?x", "+y"])["sql/t"]
    for got, passes in (("a x y c", True), ("a y c", True), ("a x c", False),
                        ("a z y c", False)):
        if bool(compare("a b c".split(), got.split(), accepted)) == passes:
            wrong.append(f"the output {got!r} with an optional line")
    client = ["ok a", "FAIL b: got", "7", "ok c", "2 passed, 1 failed"]
    if failed_claims(client) != client[1:3] or not failed_claims(client[:1]):
        wrong.append("the claims of a client")
    try:
        parse(entry + [""] + entry[1:])
    except ValueError:
        return wrong
    return wrong + ["a difference without a reason"]
