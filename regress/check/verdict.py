"""Turns the results into a summary and an exit status."""
from fnmatch import fnmatchcase

from results import FAILED, NOT_RUN, PASSED, SKIPPED, Results
from tests import lines_of

WHOLE_PASS, FAILURE, REFUSED, PARTIAL, INCOMPLETE = range(5)
NAMES_SHOWN = 40


def excuse(check: str, name: str, remark: str) -> str | None:
    """Why regress/check/skips allows this skip, if it does."""
    for line in lines_of("skips"):
        checks, test, printed, why = map(str.strip, line.split("|"))
        if (why and any(fnmatchcase(check, x) for x in checks.split()) and
                fnmatchcase(name, test) and fnmatchcase(remark, printed)):
            return why
    return None


def duration(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 1000 else f"{seconds / 60:.0f} min"


def heading(results: Results, estimates: str) -> list[str]:
    identity = results.identity
    elapsed: dict[str, float] = {}
    for record in results.counted:
        elapsed[record.run] = max(elapsed.get(record.run, 0), record.elapsed)
    cpu = sum(record.cpu_seconds for record in results.counted)
    return [f"commit: {identity.commit}" + ", edited" * bool(identity.edits),
            f"hash: {identity.hash or 'none'}",
            f"settings: {' '.join(identity.settings) or 'none'}",
            f"runs: {len(elapsed)}",
            f"time: {duration(sum(elapsed.values()))}",
            f"processor time: {duration(cpu)}",
            f"estimated costs: {estimates}"]


def counts(results: Results, names: list[str]) -> list[str]:
    lines = []
    for tier in *dict.fromkeys(name.split()[0] for name in names), "build":
        some = [name for name in names if name.split()[0] == tier]
        cpu = sum(record.cpu_seconds for record in results.counted
                  if record.command.startswith(tier + " ") or record.command == tier)
        numbers = " ".join(f"{len(results.having(outcome, some)):5} {outcome}"
                           for outcome in (PASSED, FAILED, SKIPPED, NOT_RUN))
        lines.append(f"{tier:<10} {numbers if some else '':<52} {duration(cpu):>7}")
    return lines


def named(label: str, texts: list[str]) -> list[str]:
    more = len(texts) - NAMES_SHOWN
    return [f"{label}: {text}" for text in texts[:NAMES_SHOWN] +
            [f"{more} more; --list shows all"] * (more > 0)]


def judge(results: Results, names: list[str], partial: bool,
          estimates: str) -> tuple[int, list[str]]:
    """Returns the exit status and the lines of the summary."""
    identity, check = results.identity, results.identity.check
    passed, failed, left = (results.having(outcome, names)
                            for outcome in (PASSED, FAILED, NOT_RUN))
    allowed, unlisted = [], []
    for name in results.having(SKIPPED, names):
        remark = results.of(name)[1]
        if why := excuse(check, name, remark):
            allowed.append(f"{name}: {remark}. {why}")
        else:
            unlisted.append(f"{name}: {remark}")
    failures = results.problems + [f"{x}  {results.of(x)[1]}".rstrip() for x in failed]
    if failures:
        status, verdict = FAILURE, "failed"
        if results.strict and failed:
            verdict += "; a test's failure stays until the tree changes"
    elif left or unlisted or not passed:
        status = INCOMPLETE
        verdict = (f"incomplete; {len(left)} tests have no result, and "
                   f"regress/check/skips does not allow {len(unlisted)} skips")
    elif partial or check == "changed":
        status = PARTIAL if partial else WHOLE_PASS
        verdict = "partial; the selected tests passed"
    else:
        status, verdict = WHOLE_PASS, f"whole pass of the {check} check"
        if identity.settings:
            verdict += f", with {' '.join(identity.settings)} set"
    return status, [
        *heading(results, estimates), *counts(results, names),
        *named("failed in an earlier run of this tree",
               [name for name in passed if name in results.earlier_failures]),
        *named("allowed skip", allowed), *named(SKIPPED, unlisted),
        *named(NOT_RUN, left), *named(FAILED, failures), f"verdict: {verdict}",
        f"{len(passed)} passed, {len(failures)} failed"]
