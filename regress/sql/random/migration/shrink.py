"""Shortens a script that differs, within a budget of statements.

Guesses from the names of objects remove most steps in a few replays. Delta debugging
then removes what it can of the rest.
"""
import re

from .kinds import is_data, is_query, symptom
from .pair import DUMP

NAME = re.compile(r"(?<![a-z])(?:[tyfsilq]|pub)\d+|###|\bcur\b|\bnote")
DUMP_COST = 100  # in statements


def related(steps, names, widely):
    """The steps whose subject is needed by a later one. `widely` adds the steps that
    mention such an object in any place."""
    kept, names = [], set(names)
    for step in reversed(steps):
        used = NAME.findall(step)
        links = re.search(r"rename to|partition |inherit|index|references|note\(|###",
                          step)
        if not used or names.intersection(used if widely or links else used[:1]):
            kept.append(step)
            names.update(used)
    return kept[::-1]


def committed(steps):
    """The steps without the blocks that were rolled back, and without the bounds of
    those that were committed."""
    dropped, first = set(), None
    for at, sql in enumerate(steps):
        if sql.startswith("begin"):
            first = at
        elif sql in ("commit", "rollback") and first is not None:
            dropped.update([first, at] if sql == "commit" else range(first, at + 1))
            first = None
    return [step for at, step in enumerate(steps) if at not in dropped]


class Shrinker:
    def __init__(self, pair, difference, failed, budget):
        self.pair, self.best, self.budget = pair, difference, budget
        self.tried, self.failed = {difference.steps}, failed

    def attempt(self, steps):
        """Keeps these steps before the last one, if they show the difference."""
        steps = (*steps, self.best.steps[-1])
        if self.budget <= 0 or self.pair.lost or steps in self.tried:
            return False
        self.tried.add(steps)
        # A step that fails because another was removed goes with it.
        found = self.pair.replay(steps, set(steps) - self.failed - {steps[-1]})
        self.budget -= 5 + len(self.pair.steps) + DUMP_COST * (steps[-1] == DUMP)
        for difference in found:
            if symptom(difference) == symptom(self.best):
                self.best = difference
                return True
        return False

    def guess(self):
        best, failed = self.best, self.failed
        names = NAME.findall(" ".join([best.steps[-1], *best[1:4]]))
        guesses = [
            lambda steps: [s for s in steps if not is_query(s) and s not in failed],
            committed,
            lambda steps: [s for s in steps if not re.match(
                r"(re)?set (role|constr)|close|release|prepare|grant|comment", s)],
            lambda steps: related(steps, names, True),
            lambda steps: related(steps, names, False),
            lambda steps: [s for s in steps if not is_data(s)],
            lambda steps: [s for s in steps
                           if re.match(r"create (unl|table|type|domain)", s)]]
        # The boldest combination comes first, since its replay is the cheapest.
        candidates = [best.steps[:-1]]
        for guess in guesses:
            candidates.append(guess(candidates[-1]))
        any(map(self.attempt, reversed(candidates)))
        for guess in guesses:
            self.attempt(guess(self.best.steps[:-1]))

    def shrink(self):
        self.guess()
        size = len(self.best.steps)
        while size > 1:
            size = max(1, min(size // 2, len(self.best.steps) // 4))
            for end in range(len(self.best.steps) - 1, 0, -size):
                steps = self.best.steps[:-1]
                self.attempt(steps[:max(0, end - size)] + steps[end:])
        return self.best
