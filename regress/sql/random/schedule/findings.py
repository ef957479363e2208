"""Findings, their kinds, and their reports."""
import re
from collections import Counter, namedtuple

from migration.kinds import command, failure

from .model import NAMES, PROBE, header_lines, is_ddl, step_line
from .server import row_texts

# `what` is one of HARM. `theirs` and `ours` are the answers as text. `event` is None
# for a finding about the whole history. `tick` is that of a needless wait.
Finding = namedtuple("Finding", "what event theirs ours schedule history tick",
                     defaults=[None])
# The most harmful comes first.
HARM = ("state", "not serializable", "rows", "error", "hangs", "40001", "72000",
        "40P01", "55P03", "locks fewer", "waits", "locks more")
FEATURES = re.compile(
    r"for (?:no key update|key share|update|share)|nowait|skip locked|do nothing"
    r"|do update|order by|limit|with ties|current of|set id|set code|concurrently"
    r"|(?<=in )[a-z ]+(?= mode)")


def text(answer):
    if isinstance(answer, str):
        return answer
    if answer.error:
        return " ".join(answer.error[:2])
    return " ".join([*answer.tags, *(f"({row})" for row in row_texts(answer))])


def surplus(ours, theirs):
    return " ".join(f"({row})" for row in sorted(Counter(ours) - Counter(theirs)))


def of_claim(claim, replays):
    event, (first, *_) = claim.event, replays
    theirs = next((r.answers[event] for r in replays if event in r.answers), "waits")
    found = Finding(event.error, event, text(theirs), text(event.answer),
                    first.schedule, first.history)
    if claim.kind == "waits":
        return found._replace(what="waits", tick=claim.tick)
    if claim.kind == "locks":
        more = theirs == "waits" or surplus(row_texts(theirs), row_texts(event.answer))
        return found._replace(what="locks more" if more else "locks fewer")
    return found


def of_mismatch(replay):
    history, (_, event, theirs) = replay.history, replay.mismatch
    if not event:
        ours = history.state + (history.definitions or [])
        return Finding("state", None, surplus(theirs, ours), surplus(ours, theirs),
                       replay.schedule, history)
    fails = isinstance(theirs, str) or failure(theirs) or event.error
    answers = text(theirs), text(event.answer)
    if answers[0] == answers[1]:
        answers = [f"{text(a)}, columns {a.columns}" for a in (theirs, event.answer)]
    return Finding("error" if fails else "rows", event, *answers, replay.schedule,
                   history)


def last_tick(finding):
    ticks = finding.tick, finding.event and finding.event.ended
    return next((t for t in ticks if t is not None), len(finding.history.events))


def context(finding):
    """The earlier statements of the event's transaction, and those of the others that
    can have had a part: of the blockers, or of all that overlap."""
    event, events = finding.event, finding.history.events
    if not event:
        return [], [e for e in events if e.session != PROBE]
    began = event.block[0].tick
    blockers = event.waits.get(finding.tick)
    others = [e for e in events[:last_tick(finding) + 1]
              if e.session not in (event.session, PROBE)
              and (e.block[-1].ended is None or e.block[-1].ended >= began)
              and (not blockers or e.session in blockers
                   and e.block[-1].ended > finding.tick)]
    return [e for e in event.block if e.tick < event.tick], others


def shape(sql):
    """Such as "select order by for update"."""
    sql = re.sub(r"^begin[^;]*; ", "", sql)
    words = FEATURES.findall(sql)
    name = command(sql) if is_ddl(sql) else sql.split()[0]
    return " ".join([name, *dict.fromkeys(words)])


def symptom(finding):
    """What a shorter schedule must show to count as the same finding."""
    what, event = finding.what, finding.event
    if what.endswith("error"):
        what += " " + " / ".join(
            answer[:5] if answer[:1].isdigit() else "ok" for answer in finding[2:4])
    if not event or event.session == PROBE:
        return what
    return f"{what}: {shape(event.sql)}"


def kind(finding):
    """The statements that remain in its shrunk schedule tell a finding's kind."""
    own, others = ({shape(e.sql) for e in events} - {"begin", "commit", "rollback"}
                   for events in context(finding))
    level = finding.event and finding.event.level
    return (symptom(finding) + f" at {level}" * (level not in (None, "read committed"))
            + f" after {', '.join(sorted(own))}" * bool(own)
            + f" beside {', '.join(sorted(others))}" * bool(others))


def report(finding):
    """The schedule in the order in which it ran, with the answers as comments."""
    lines = header_lines(finding.schedule)
    for e in finding.history.events:
        lines.append(step_line(e.step))
        blockers = ", ".join(NAMES[s] for s in sorted(set().union(*e.waits.values())))
        if e is finding.event or e.waits or e.error:
            lines.append("#   skaidb: " + f"waits for {blockers}, then " * bool(e.waits)
                         + (text(e.answer) if e.answer else "no answer"))
        if e is finding.event:
            lines.append(f"#   PostgreSQL: {finding.theirs}")
        if e.tick == finding.tick and e is not finding.event:
            lines.append(f"#   from here on, {NAMES[finding.event.session]} waits only"
                         " on skaidb")
    if finding.what.endswith("state"):
        lines += [f"# only skaidb has: {finding.ours}",
                  f"# only PostgreSQL has: {finding.theirs}"]
    return "\n".join(s.replace("\n", " ")[:400].rstrip() if s[0] == "#" else s
                     for s in lines)
