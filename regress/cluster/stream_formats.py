"""Reads the messages of output plugins into events, and compares two streams.

An event keeps all of its message but positions, ids and times.
"""
import bisect
import collections
import hashlib
import itertools
import json
import re
import struct
from typing import NamedTuple

from stream_workload import KEYLESS


class Event(NamedTuple):
    text: str
    rows: frozenset = frozenset()  # (table, id) of the rows that it changes
    # The text without the new row's large value. After a BEFORE trigger, a cluster
    # sends one that PostgreSQL omits as unchanged.
    omitting: str = ""


BEGIN, COMMIT = Event("BEGIN"), Event("COMMIT")


def shortened(text):
    return re.sub(
        r"[0-9a-f]{1000,}",
        lambda m: "<%d, %s>" % (len(m[0]), hashlib.sha1(m[0].encode()).hexdigest()[:8]),
        text,
    )


def change(text, table, ids, omitting):
    rows = () if table in KEYLESS else ((table, str(i)) for i in ids)
    return Event(shortened(text), frozenset(rows), shortened(omitting))


class TestDecoding:
    plugin = "test_decoding"

    def __init__(self):
        self.options = {"include-xids": "off"}

    def read(self, data):
        """Returns the event of a message, or None if it has none."""
        text = data.decode()
        if m := re.fullmatch(r"table (.*)(: TRUNCATE: .*)", text):
            return Event("table " + ", ".join(sorted(m[1].split(", "))) + m[2])
        if m := re.match(r"table public\.(\w+):", text):
            old, mark, new = text.rpartition(" new-tuple:")
            new = re.sub(r"'[0-9a-f]{1000,}'", "unchanged-toast-datum", new)
            return change(text, m[1], re.findall(r" id\[integer\]:(\d+)", text),
                          old + mark + new)
        return Event(text)


class Wal2json:
    plugin = "wal2json"

    def __init__(self, version):
        self.options = {"format-version": str(version), "include-pk": "1"}
        if version == 1:
            self.options["write-in-chunks"] = "1"

    def read(self, data):
        # The original puts a stray comma before a message outside of a transaction.
        text = data.decode().lstrip(",").replace('{"change":[,', '{"change":[')
        if text in ('{"change":[', '{"action":"B"}'):
            return BEGIN
        if text in ("]}", '{"action":"C"}'):
            return COMMIT
        m = json.loads(text, parse_float=str)
        old = m.get("oldkeys", {})
        values = [
            *((c["name"], c["value"])
              for c in m.get("columns", []) + m.get("identity", [])),
            *zip(m.get("columnnames", ()), m.get("columnvalues", ())),
            *zip(old.get("keynames", ()), old.get("keyvalues", ())),
        ]
        text = json.dumps(m, separators=(",", ":"))
        names = [*m.get("columnnames", ()), *(c["name"] for c in m.get("columns", ()))]
        for key in m:
            if key.startswith("column") and "big" in names:
                del m[key][names.index("big")]
        return change(text, m.get("table"), (v for k, v in values if k == "id"),
                      json.dumps(m, separators=(",", ":")))


class Fields:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, n):
        self.at += n
        return self.data[self.at - n:self.at]

    def number(self, code):
        return struct.unpack("!" + code, self.take(struct.calcsize("!" + code)))[0]

    def string(self):
        return self.take(self.data.index(0, self.at) - self.at + 1)[:-1].decode()

    def values(self):
        for _ in range(self.number("h")):
            kind = self.take(1)
            if kind in b"tb":
                value = self.take(self.number("i"))
                yield value.decode("utf-8" if kind == b"t" else "latin-1")
            else:
                yield {b"n": None, b"u": ...}[kind]


class Pgoutput:
    """A change includes the description of its table, because a server may repeat
    a description whenever it likes."""

    plugin = "pgoutput"

    def __init__(self, publications):
        self.options = {"proto_version": "1", "publication_names": publications,
                        "messages": "true"}
        self.types, self.tables = {}, {}

    def describe(self, f):
        oid, schema, name, identity = f.number("I"), f.string(), f.string(), f.take(1)
        columns = [
            (f.number("b"), f.string(), f.number("I"), f.number("i"))
            for _ in range(f.number("h"))
        ]
        shown = ", ".join(
            "%s%s %s(%d)" % ("*" * key, column, self.types.get(kind, kind), modifier)
            for key, column, kind, modifier in columns
        )
        self.tables[oid] = (name, [c[1] for c in columns],
                            "%s.%s %s (%s)" % (schema, name, identity.decode(), shown))

    def row(self, kind, f):
        name, columns, description = self.tables[f.number("I")]
        tuples = {}
        while part := f.take(1):
            tuples[part.decode()] = list(f.values())
        text = "%s %s %s" % (kind, tuples, description)
        ids = [t[columns.index("id")] for t in tuples.values()]
        if "N" in tuples and "big" in columns:
            tuples["N"][columns.index("big")] = ...
        return change(text, name, ids, "%s %s %s" % (kind, tuples, description))

    def read(self, data):
        kind, f = chr(data[0]), Fields(data[1:])
        if kind in "BC":
            return BEGIN if kind == "B" else COMMIT
        if kind in "IUD":
            return self.row(kind, f)
        if kind == "T":
            count, flags = f.number("i"), f.number("b")
            tables = sorted(self.tables[f.number("I")][2] for _ in range(count))
            return Event("T %d %s" % (flags, tables))
        if kind == "M":
            return Event("M %r %r" % (data[1], data[10:]))
        if kind == "R":
            self.describe(f)
        elif kind == "Y":
            oid = f.number("I")
            self.types[oid] = f.string() + "." + f.string()
        else:
            return Event(repr(data))
        return None


def without_empty(stream):
    """Takes and returns pairs of an LSN and an event. PostgreSQL sends an empty
    transaction for each one that has written only its catalog."""
    kept = []
    for lsn, event in stream:
        if event == COMMIT and kept and kept[-1][1] == BEGIN:
            kept.pop()
        elif event:
            kept.append((lsn, event))
    return kept


def may_be_omitted(event):
    return any(table == "watched" for table, _ in event.rows) and re.search(
        r"<\d+, \w+>", event.text)


def histories(events):
    """The changes of each row, in their order."""
    found = collections.defaultdict(list)
    for event in events:
        for row in event.rows:
            found[row].append(event.text)
    return found


def difference(got, want, steps):
    """Returns the first difference in words, or None.

    `got` is a list of events. `want` has PostgreSQL's, with their LSNs, and `steps`
    has each step with PostgreSQL's LSN after it. These show which events belong to
    one statement. Those may come in any order that keeps the history of each row.
    """
    ends = [lsn for lsn, _ in steps]

    def statement(pair):
        lsn, event = pair
        # A message has the LSN of its end, and a change that of its start.
        is_message = re.match(r'M |message:|.*"(kind":"message|action":"M)', event.text)
        at = bisect.bisect_right(ends, lsn - bool(is_message or event == COMMIT))
        return min(at, len(steps) - 1), event in (BEGIN, COMMIT) and event

    done = 0
    for (at, _), group in itertools.groupby(want, statement):
        wanted = [event for _, event in group]
        omitted = {e.text: e for e in wanted if e.omitting == e.text}
        seen = [
            omitted.get(e.omitting, e) if may_be_omitted(e) and e not in wanted else e
            for e in got[done:done + len(wanted)]
        ]
        if seen != wanted and (
            steps[at][1].ordered
            or collections.Counter(seen) != collections.Counter(wanted)
            or histories(seen) != histories(wanted)
        ):
            return describe(steps, at, got[done:done + len(wanted) + 1], wanted)
        done += len(wanted)
    return describe(steps, len(steps) - 1, got[done:], []) if got[done:] else None


def describe(steps, at, seen, wanted):
    """Leaves out the events that both have, unless only their order differs."""
    lines = ["after", *("    " + step.sql for _, step in steps[max(at - 12, 0):at + 1])]
    same = set(seen) & set(wanted) if set(wanted) - set(seen) else set()
    for title, events in ("got", seen), ("want", wanted):
        lines += [title, *["    " + e.text[:600] for e in events if e not in same][:8]]
    return "\n".join(lines)
