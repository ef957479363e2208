"""Examines schedules on one pair of databases, and sorts out the findings."""
from collections import Counter

from . import known, stepper
from .findings import kind, report, symptom
from .history import History
from .judge import THOROUGH, USUAL, Verdict
from .model import PROBE
from .server import Server
from .shrink import Shrinker

# In a finding's second run, a wait counts only if it lasts for so many seconds.
PATIENCE = .5
# The findings with one symptom that a job shrinks. It only counts the others.
SHRUNK_PER_SYMPTOM = 3


def like(finding, verdict):
    """The verdict's finding with the same symptom, or None."""
    return next((f for f in verdict.findings if symptom(f) == symptom(finding)), None)


class Tester:
    def __init__(self, subject, oracle_port, job, entries, shrink):
        """`subject` is the kind and the ports of the server under test."""
        settings = "set deadlock_timeout = 20" * (subject[0] == "postgres")
        self.subject = Server(*subject, f"schedules_{job}", settings)
        self.oracle = Server("postgres", [oracle_port], f"replays_{job}",
                             stepper.SETTINGS)
        self.entries, self.budget = entries, shrink
        self.counts, self.symptoms = Counter(), Counter()
        self.faults = Counter()  # findings by the file of a known fault
        self.kinds = Counter()  # the other findings

    def verdict(self, schedule, patience=0, effort=USUAL):
        history = History(self.subject, schedule, patience)
        return Verdict(self.oracle, schedule, history, effort)

    def examine(self, schedule, label):
        """Prints the findings of new kinds. Returns whether all are known."""
        verdict = self.verdict(schedule)
        events = verdict.history.events
        self.counts.update({
            "schedules": 1, "steps": len(events), "replays": len(verdict.replays),
            "waits": sum(bool(e.waits) for e in events),
            "passes": sum(len(r.passes) for r in verdict.replays[:1])})
        self.counts.update(e.error for e in events if e.error[:2] in ("40", "55"))
        if verdict.undefined:
            self.counts[f"not judged to the end, for {verdict.undefined}"] += 1
        return all([self.sort_out(finding, label) for finding in verdict.findings])

    def is_known(self, finding):
        entry = known.find(self.entries, finding)
        if entry:
            self.faults[entry.path.name] += 1
        return bool(entry)

    def sort_out(self, finding, label):
        if self.is_known(finding):
            return True
        finding = self.confirm(finding)
        if not finding or self.is_known(finding):
            return True
        self.symptoms[symptom(finding)] += 1
        if self.symptoms[symptom(finding)] > SHRUNK_PER_SYMPTOM:
            self.kinds[f"{symptom(finding)}, not shrunk"] += 1
            print(f"# FAIL {label}: {symptom(finding)}\n", flush=True)
            return False
        if not finding.what.startswith(("sporadic", "hangs")):
            finding = self.shrink(finding)
            if self.is_known(finding):
                return True
        name = kind(finding)
        self.kinds[name] += 1
        print(f"# FAIL {label}: {name}\n"
              + f"{report(finding)}\n" * (self.kinds[name] == 1), flush=True)
        return False

    def shrink(self, finding):
        """Keeps the finding whole if a longer search explains the shrunk one."""
        shrunk = Shrinker(lambda schedule: self.verdict(schedule).findings, finding,
                          self.budget).shrink()
        if shrunk is finding:
            return finding
        return like(shrunk, Verdict(self.oracle, shrunk.schedule, shrunk.history,
                                    THOROUGH)) or finding

    def confirm(self, finding):
        """Returns None if a longer search or a second run clears the server."""
        schedule, history = finding.schedule, finding.history
        if history.hung:
            return finding
        if again := like(finding, self.verdict(schedule, PATIENCE)):
            history = again.history
        finding = like(finding, Verdict(self.oracle, schedule, history, THOROUGH))
        if not finding:
            self.counts["explained by a longer search"] += 1
        if again or not finding:
            return finding
        # A wait that pg_locks showed was about to end, or two statements ran at once.
        event = finding.event
        most = max(len(history.waiting(e.tick)) for e in history.events)
        if finding.what == "waits" or most > 1 or (
                event and event.session == PROBE and history.waiting(event.tick)):
            self.counts["not judged to the end, for a race"] += 1
            return None
        return finding._replace(what="sporadic " + finding.what)

    def still_occurs(self, entry):
        findings = self.verdict(entry.schedule).findings
        return known.is_sporadic(entry) or any(known.find([entry], f) for f in findings)
