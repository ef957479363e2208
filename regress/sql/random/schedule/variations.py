"""The ways in which a replay may differ from the history; see README.md."""
import re

from .model import PROBE, is_ddl
from .reads import is_change

QUERY = re.compile(r"\b(select|insert|update|delete|merge|copy)\b")


def moved(plan, starts):
    return plan._replace(starts=frozenset({**dict(plan.starts), **starts}.items()))


def later_snapshot(plan, block):
    """On PostgreSQL, a schema change takes the transaction's snapshot too."""
    query = next((e for e in block if QUERY.search(e.sql) and not is_ddl(e.sql)), None)
    earlier = [e for e in block if query and e.tick < query.tick]
    if any(is_change(e.sql) for e in earlier):
        yield moved(plan, {e.tick: query.tick for e in earlier})


def later_holder(replay, event, blocker):
    """The statements of the transaction that the event has passed come after it."""
    plan, start = replay.plan, replay.start_of(event)
    earlier = [e for e in replay.history.events
               if e.session == blocker and replay.start_of(e) < start]
    queue = {e.tick: e.ended for e in replay.history.waiting(start)
             if blocker in e.waits[start] and replay.start_of(e) < start}
    for at in reversed(range(len(earlier))):
        first, block = earlier[at], earlier[-1].block
        if first.block is not block:
            return
        later = {e.tick: start for e in earlier[at:]}
        yield moved(plan, later)
        if queue:
            yield moved(plan, later | queue)
        if not is_ddl(first.sql):
            continue
        if first is not block[0]:
            yield moved(plan, {first.tick: start})
        yield moved(plan, {e.tick: block[-1].tick for e in block[:-1]
                           if e.tick >= first.tick})


def later_followers(replay, event, blockers):
    """The statements after a schema change that has passed a wait arrive when that wait
    has ended."""
    events = replay.history.events
    end = max((e.block[-1].ended for e in events[:event.tick] if e.session in blockers),
              default=0)
    yield moved(replay.plan, {e.tick: end for e in events[event.tick + 1:end]
                              if e.session not in (*blockers, PROBE)})


def later_arrivals(replay, tick):
    """All statements that wait just before the tick arrive only then."""
    waiting = replay.history.waiting(tick - 1)
    if len(waiting) > 1:
        plan = moved(replay.plan, {e.tick: tick for e in waiting})
        yield plan._replace(first=tuple(e.tick for e in waiting if e.ended == tick))


def weaker_locks(plan, events):
    blocks = {e.block[0].tick for e in events
              if " for update" in e.sql and e.session != PROBE
              and any(" set " in other.sql for other in e.block)}
    for weak in (blocks, *({tick} for tick in sorted(blocks))):
        yield plan._replace(weak=plan.weak | weak)


def variations(replay, open_claims):
    """The plans that differ from that of the replay in one of the allowed ways."""
    plan, mismatch, events = replay.plan, replay.mismatch, replay.history.events
    for event in replay.early:
        yield plan._replace(outlasts=event.tick)
    for event, blockers, for_row in replay.passes.values():
        # To pass the writer of a row must not change the statement's own answer.
        if (for_row and mismatch and mismatch.event is event
                and event in replay.answers):
            continue
        for blocker in sorted(blockers):
            yield from later_holder(replay, event, blocker)
        if is_ddl(event.sql) and not for_row:
            yield from later_followers(replay, event, blockers)
            yield moved(plan, {event.tick: event.block[-1].tick})
    for event in sorted(replay.rivals, key=lambda e: e.tick):
        if event.tick not in plan.first:
            yield plan._replace(first=(event.tick, *plan.first))
    for event in events[:replay.tick + 1]:
        for start in range(event.ended, replay.start_of(event), -1):
            if events[start].session != PROBE:
                yield moved(plan, {event.tick: start})
    for claim in open_claims[:1]:
        yield from later_arrivals(replay, claim.tick)
    if mismatch and mismatch.event and mismatch.event.level != "read committed":
        yield from later_snapshot(plan, mismatch.event.block)
    yield from weaker_locks(plan, events)
