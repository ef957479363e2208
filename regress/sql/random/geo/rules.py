"""The files in rules/, whose format README.md describes."""
import re
from pathlib import Path


class Rules:
    def __init__(self):
        self.lines = {"argument": [], "accept": [], "tolerance": [], "skip": [],
                      "geodetic": []}
        for path in sorted((Path(__file__).parent / "rules").glob("*.txt")):
            for line in re.sub(r"\n +", " ", path.read_text("utf-8")).splitlines():
                if line and not line.startswith("#"):
                    self.add(line)

    def add(self, line):
        rule, _, reason = line.partition(" -- ")
        word, functions, *rest = rule.split(None, 2)
        assert reason or word not in ("accept", "skip"), f"no reason in: {line}"
        self.lines[word].append((re.compile(functions), "".join(rest)))

    def of(self, word, function):
        return [rest for pattern, rest in self.lines[word]
                if pattern.fullmatch(function)]

    def choices(self, function, position, name, type_name):
        """The SQL for an argument, from the first line that is about it, or None."""
        for rest in self.of("argument", function):
            which, choices = rest.split(None, 1)
            place, _, wanted = which.partition(":")
            if place in ("*", str(position), name) and wanted in ("", type_name):
                return choices.split(" | ")
        return None

    def tolerance(self, function):
        return float([*self.of("tolerance", function), 1e-9][0])

    def accepts(self, function, kind, description):
        rules = (rest.split(None, 1) for rest in self.of("accept", function))
        return any(kind in kinds.split(",") and re.search("".join(pattern), description)
                   for kinds, *pattern in rules)
