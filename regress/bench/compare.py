"""Measures a workload on skaidb and on PostgreSQL, and prints one row for it."""
import statistics
from collections.abc import Callable
from typing import NamedTuple

from servers import Failed, Pair, Server, busiest_shares

BUSIEST = "busiest thread %"


class Result(NamedTuple):
    """One run of a workload on one server."""
    rate: float
    median_ms: float | None = None
    p99_ms: float | None = None
    answer: object = None  # the two servers must agree on it


def result_of(rate: float, latencies_ms: list[float], answer: object = None) -> Result:
    if not latencies_ms:
        raise Failed("no transaction succeeded")
    ordered = sorted(latencies_ms)
    return Result(rate, statistics.median(ordered), ordered[len(ordered) * 99 // 100],
                  answer)


def titles(pair: Pair) -> list[str]:
    """The titles of the cells that compare() returns."""
    return ["skaidb", "PostgreSQL", "ratio", "p99 ms", "PG p99 ms",
            *(["trips", "PG trips"] if pair.network else []), BUSIEST]


def median_cell(values: list[float | None], digits: int) -> str:
    known = [v for v in values if v is not None]
    return f"{statistics.median(known):.{digits}f}" if known else "-"


def compare(pair: Pair, name: str, rounds: int, run: Callable[[Server], Result],
            probe: Callable[[Server], Result] | None) -> tuple[float, list[str]]:
    """Calls `run` in alternating rounds, and returns the median ratio of the rates
    and the cells of a row. `probe` runs a few transactions with one client, to
    count their round trips."""
    results: dict[Server, list[Result]] = {s: [] for s in pair.servers}
    thread_times = []
    for number in range(rounds):
        for server in pair.servers[::-1 if number % 2 else 1]:
            before = pair.ours.thread_times()
            results[server].append(run(server))
            if server is pair.ours:
                thread_times.append((before, pair.ours.thread_times()))
        if results[pair.ours][-1].answer != results[pair.theirs][-1].answer:
            raise Failed(f"{name}: the two servers answer differently")
    ratio = statistics.median(a.rate / b.rate for a, b in zip(*results.values()))
    cells = [median_cell([r.rate for r in rs], 0) for rs in results.values()]
    cells.append(f"{ratio:.2f}")
    cells += [median_cell([r.p99_ms for r in rs], 2) for rs in results.values()]
    for server in pair.servers if pair.network else ():
        cells.append(f"{pair.network.round_trips(lambda: probe(server).median_ms):.1f}"
                     if probe else "-")
    by_node = zip(*(busiest_shares(*times) for times in thread_times))
    busiest = " ".join(median_cell(list(shares), 0) for shares in by_node)
    return ratio, [*cells, busiest.rjust(len(BUSIEST))]
