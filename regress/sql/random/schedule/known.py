"""The open faults in known/, and the schedules of the closed ones in fixed/."""
import re
from collections import namedtuple
from pathlib import Path

from . import model
from .findings import context, last_tick, text
from .reads import relations

HERE = Path(__file__).parent
PATTERNS = ("what", "level", "step", "postgres gives", "own", "other", "any", "shared",
            "schema")
# A matcher has pairs of a name and a regular expression, all of which must match.
Entry = namedtuple("Entry", "path matchers schedule")


def load(folder):
    entries = []
    for path in sorted((HERE / folder).glob("*.txt")):
        content, matchers = path.read_text("utf-8"), []
        for name, value in model.fields(content):
            if name == "what":
                matchers.append([(name, re.compile(f"^({value})$"))])
            elif name in PATTERNS:
                matchers[-1].append((name, re.compile(value.replace("\n", ""), re.M)))
        assert all(len(m) > 1 for m in matchers), f"{path} matches too much"
        entries.append(Entry(path, matchers, model.parse(content)))
    return entries


def subjects(finding):
    """The text that each kind of pattern is matched with."""
    tick, event = last_tick(finding), finding.event

    def lines(events):
        return "".join(
            re.sub(r"^begin[^;]*; ", "", e.sql).replace("\n", " ") + " => "
            + "waited, " * any(t <= tick for t in e.waits)
            + ("waiting" if e is not event and tick in e.waits or not e.answer
               else text(e.answer).removeprefix("BEGIN ")) + "\n" for e in events)

    own, other = map(lines, context(finding))
    step = lines([event]) if event else finding.ours + "\n"
    return {"what": finding.what, "level": event.level if event else "", "step": step,
            "postgres gives": finding.theirs, "own": own, "other": other,
            "any": own + step + other,
            "shared": " ".join(sorted(relations([own, step]) & relations([other]))),
            "schema": "\n".join(sql for _, sql in finding.schedule.setup)}


def find(entries, finding):
    """The first entry that matches the finding, or None."""
    texts = subjects(finding)
    return next((entry for entry in entries for matcher in entry.matchers
                 if all(pattern.search(texts[name]) for name, pattern in matcher)),
                None)


def is_sporadic(entry):
    """Whether the fault is a race, so that its schedule seldom shows it."""
    return entry.matchers[0][0][1].pattern.startswith("^(sporadic")
