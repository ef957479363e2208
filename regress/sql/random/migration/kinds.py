"""Differences, and their kinds: what remains without the names and values."""
import re
from collections import Counter, namedtuple

# `theirs` and `ours` are text. `steps` is the script up to the difference.
Difference = namedtuple("Difference", "what sql theirs ours steps", defaults=[()])
NO_ROWS = "ok, no rows"
NULL_FIELD = re.compile(r"=\(.*(\(,|,,|,\))")

is_query = re.compile(r"select|with w|execute|fetch|declare|lock|copy .* to std").match
is_data = re.compile(r"select|with|execute|fetch|copy|insert|update|delete|merge|call"
                     r"|(re)?set role").match
ACTION = re.compile(r" ((?:add|drop|set|rename|validate|attach|detach|no|owner) [a-z]+"
                    r"|type|inherit)\b")
# Answers that have many causes.
VAGUE = re.compile(r"waits|40001|does not exist|already exists|2BP01|XX000|\b2[23]")
PARTICULAR = re.compile(r': .*|"[^"]*"+|\(.*\)|(?<=column )(?!used)(Odd name|\S+)'
                        r'|(?<=type )(?!of ).*|(?<=types ).*| because the .*'
                        r'|(?<= )[\w.]*\d\w*')


def failure(answer):
    return answer.error[0] if answer.error else ""


def outcome(answer):
    if failure(answer) == "23503" and NULL_FIELD.search(answer.error[2] or ""):
        return " ".join(answer.error[:2]) + ": a field is NULL"
    if answer.error:
        return " ".join(answer.error[:2])
    return NO_ROWS if answer.tags and answer.tags[-1].endswith(" 0") else "ok"


def compare(sql, theirs, ours):
    """The difference between two answers, or None."""
    if failure(theirs) != failure(ours):
        return Difference("error", sql, outcome(theirs), outcome(ours))
    if theirs.error or theirs == ours:
        return None
    if (theirs.rows, theirs.tags) == (ours.rows, ours.tags):
        alike = len(theirs.columns) == len(ours.columns) and all(
            a in (b, (b[0], 0)) for a, b in zip(theirs.columns, ours.columns))
        return Difference("user-defined type" if alike else "columns", sql,
                          str(theirs.columns), str(ours.columns))
    a, b = (Counter(b"|".join(b"NULL" if v is None else v for v in row).decode()
                    for row in got.rows) for got in (theirs, ours))
    catalog = re.search(r"from (pg_\w+)", sql)
    return Difference(f"catalog {catalog[1]}" if catalog else "rows", sql,
                      f"{theirs.tags} {list(a - b)}", f"{ours.tags} {list(b - a)}")


def command(sql):
    """Such as "insert" or "alter table drop column"."""
    words = re.sub(r"unlogged |unique (?=index)", "", sql.lower()).split() or [""]
    if words[0] not in ("create", "alter", "drop"):
        return words[0]
    action = words[0] == "alter" and ACTION.search(" ".join(words[2:]))
    return " ".join(words[:2] + ([action[1]] if action else []))


def contrast(d):
    """The keywords and casts in which two entries of a dump differ."""
    if not (d.theirs and d.ours):
        return "extra" if d.ours else "missing"
    a, b = (Counter(re.findall(r"\b[A-Z]{2,}\b|::", text)) for text in d[2:4])
    return " ".join(["differs", *sorted(f"-{word}" for word in a - b),
                     *sorted(f"+{word}" for word in b - a)])


def symptom(d):
    """What a shorter script must show to count as the same difference."""
    if d.what == "dump":
        return f"dump: {d.sql} {contrast(d)}"
    if not d.what.startswith(("error", "restore", "pg_dump")):
        return d.what
    answers = " / ".join("ok" if text == NO_ROWS else PARTICULAR.sub("_", text)
                         for text in (d.theirs, d.ours))
    if VAGUE.search(answers) and not is_data(d.sql):
        return f"{d.what} in {command(d.sql)}: {answers}"
    return f"{d.what}: {answers}"


def is_silent(d):
    """Whether no message tells this difference from others with its symptom."""
    return d.what.startswith(("rows", "columns", "catalog")) or d.sql == "TABLE DATA"


def kind(d):
    """The commands of its shrunk script tell the kind of a silent difference."""
    if not is_silent(d):
        return symptom(d)
    commands = {command(step) for step in d.steps} - {
        "create table", "insert", "copy", "select", "\\!"}
    return f"{symptom(d)} after {', '.join(sorted(commands)) or 'create table'}"


def report(d):
    lines = [s + ";" * (not s.endswith(("\\.", "pg_dump"))) for s in d.steps]
    notes = [f"at: {d.sql}"] * (not d.steps or d.sql != d.steps[-1])
    theirs, ours = d.theirs.split("\n"), d.ours.split("\n")
    for server, own, other in (("PostgreSQL", theirs, ours), ("skaidb", ours, theirs)):
        notes.append(f"{server}: " + " ".join(s for s in own if s not in other))
    return "\n".join(lines + ["-- " + s.replace("\n", " ")[:500] for s in notes])
