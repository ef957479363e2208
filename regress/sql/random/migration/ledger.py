"""Counts of statements and the first sight of each kind, kept across runs."""
import fcntl
import json
from collections import Counter


class Ledger:
    """The file has one line of JSON for each script. Several runs can append to it."""

    def __init__(self, path):
        self.path, self.position, self.statements = path, 0, 0
        self.shapes, self.kinds, self.accepted = {}, {}, Counter()
        self.played = set()
        self.read()

    def read(self):
        """Counts the lines that any run has added since the last call."""
        with open(self.path, "a+b") as f:
            fcntl.flock(f, fcntl.LOCK_SH)
            f.seek(self.position)
            for line in f:
                self.count(json.loads(line))
            self.position = f.tell()

    def count(self, entry):
        # A seed that is repeated adds nothing to the number of statements.
        if (entry["shape"], entry["seed"]) not in self.played:
            self.played.add((entry["shape"], entry["seed"]))
            self.statements += entry["counts"].get("statements", 0)
            self.shapes.setdefault(entry["shape"], Counter()).update(entry["counts"])
            self.accepted.update(entry["accepted"])
        for kind in entry["kinds"]:
            self.kinds.setdefault(kind, []).append((self.statements, entry["seed"]))

    def add(self, **entry):
        with open(self.path, "a", encoding="utf-8") as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            f.write(json.dumps(entry) + "\n")
        self.read()

    def totals(self):
        for shape, counts in self.shapes.items():
            yield f"{shape}: " + ", ".join(f"{n} {what}" for what, n in counts.items())
        newest = max((sights[0][0] for sights in self.kinds.values()), default=0)
        yield (f"{self.statements} statements, {len(self.kinds)} kinds of difference,"
               f" no new kind in the last {self.statements - newest}")

    def details(self):
        for name, n in self.accepted.most_common():
            yield f"accepted {n} times: {name}"
        for kind, sights in self.kinds.items():
            yield (f"{len(sights)} scripts, first at {sights[0][0]} (seed"
                   f" {sights[0][1]}), last at {sights[-1][0]}: {kind}")
