"""The files in rules/, whose format README.md describes."""
import functools
import re
from pathlib import Path


class Rules:
    def __init__(self, version):
        """`version` is that of PostGIS, such as [3, 3]."""
        self.lines = {"argument": [], "accept": [], "tolerance": [], "skip": [],
                      "geodetic": [], "prune": [], "retry": []}
        for path in sorted((Path(__file__).parent / "rules").glob("*.txt")):
            if path.stem == "newer" and version <= [3, 3]:
                continue
            for line in re.sub(r"\n +", " ", path.read_text("utf-8")).splitlines():
                if line and not line.startswith("#"):
                    self.add(line)

    def add(self, line):
        rule, _, reason = line.partition(" -- ")
        word, functions, *rest = rule.split(None, 2)
        assert reason or word in ("argument", "geodetic", "tolerance"), \
            f"no reason in: {line}"
        self.lines[word].append((re.compile(functions), "".join(rest)))

    @functools.cache
    def of(self, word, function):
        return [rest for pattern, rest in self.lines[word]
                if pattern.fullmatch(function)]

    @functools.cache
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

    def accepts(self, function, kind, description, holds=None):
        """`holds` evaluates a condition in SQL; without it, none holds."""
        for rest in self.of("accept", function):
            rest, _, condition = rest.partition(" where ")
            kinds, *pattern = rest.split(None, 1)
            if (kind in kinds.split(",") and re.search("".join(pattern), description)
                    and (not condition or holds and holds(condition))):
                return True
        return False
