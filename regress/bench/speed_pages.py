"""Writes the results of the program `speed` between the markers of the documents.
README.md gets the ratios, and the manual gets the rates."""
import statistics
from collections.abc import Callable
from typing import NamedTuple

BEGIN, END = "<!-- written by regress/bench/speed -->\n", "<!-- end of speed -->\n"


class Runs(NamedTuple):
    """The rates of one workload, by round."""
    skaidb: list[float]
    postgres: list[float]

    def ratios(self) -> list[float]:
        return [ours / theirs for ours, theirs in zip(self.skaidb, self.postgres)]


# By "SETUP/WORKLOAD".
Results = dict[str, Runs]

# A row's title, and its results on five nodes and on three.
ROWS = [
    ("select by key, 32 clients", "five/select", "three/select"),
    ("100 rows by a key range, 1 client", "five/range", "three/range"),
    ("ten rows by an index, 1 client", "five/byindex", "three/byindex"),
    ("insert with a serial key, 32 clients", "five/serial", "three/serial"),
    ("the same with a UNIQUE column", "five/signup", "three/signup"),
    ("pgbench tpcb-like, 16 clients", "five/tpcb", "three/tpcb"),
    ("order entry resembling TPC-C, as statements, 16 clients",
     "five-orders/statements", "three-orders/statements"),
    ("the same as PL/pgSQL functions",
     "five-orders/functions", "three-orders/functions"),
    ("data beyond the cache, disk reads of 1 ms: select by key, 32 clients",
     "", "disk/select"),
    ("the same: insert with a random key and three indexes", "", "disk/insert"),
    ("a network delay of 1 ms: select by key, 32 clients", "", "delay/select"),
    ("the same: pgbench tpcb-like, 16 clients", "", "delay/tpcb"),
    ("pg_restore of 660,000 rows with 15 indexes and four foreign keys",
     "", "restore/pg_restore"),
]
COPY = "COPY into a table with an index", "", "three/copy"
GROUP_BY = ("a repeated GROUP BY over 500,000 rows beside 3,000 updates a second", "",
            "reports/GROUP BY")


def ratio_text(ratio: float) -> str:
    return f"{ratio:.1f}" if ratio >= 0.25 else f"{ratio:.2f}"


def rate_text(rates: list[float]) -> str:
    """The median, to three significant digits."""
    rate = float(f"{statistics.median(rates):.3g}")
    return f"{rate:,.0f}" if rate >= 100 else f"{rate:g}"


def table(titles: list[str], rows: list[list[str]]) -> str:
    lines = ["|" + "".join(f" {cell} |" if cell else " |" for cell in cells)
             for cells in (titles, *rows)]
    lines.insert(1, "|---|" + "--:|" * (len(titles) - 1))
    return "\n".join(lines) + "\n"


def readme(results: Results, origin: str) -> str:
    def ratio(name: str) -> str:
        return name and ratio_text(statistics.median(results[name].ratios()))

    return (table(["workload", "five nodes, 16 shards a table",
                   "three nodes, one shard"],
                  [[title, *map(ratio, names)] for title, *names in ROWS])
            + f"\nOn three nodes, {COPY[0]} reaches {ratio(COPY[2])}, "
            f"and {GROUP_BY[0]} {ratio(GROUP_BY[2])}.\n{origin}\n")


def manual(results: Results, origin: str) -> str:
    def cells(name: str) -> list[str]:
        if not name:
            return ["", "", ""]
        runs = results[name]
        return [rate_text(runs.skaidb), rate_text(runs.postgres),
                f"{min(runs.ratios()):.2f} to {max(runs.ratios()):.2f}"]

    return table(["workload", "five nodes", "PostgreSQL", "ratios",
                  "three nodes", "PostgreSQL", "ratios"],
                 [[title, *cells(five), *cells(three)]
                  for title, five, three in (*ROWS, COPY, GROUP_BY)]) + f"\n{origin}\n"


PAGES: dict[str, Callable[[Results, str], str]] = {
    "README.md": readme, "doc/manual/performance.md": manual}


def split(text: str) -> tuple[str, str]:
    """Returns a document's text up to its figures, and after them."""
    if text.count(BEGIN) != 1 or text.count(END) != 1:
        raise ValueError(f"a document needs the lines {BEGIN!r} and {END!r} once")
    return text[:text.index(BEGIN)] + BEGIN, text[text.index(END):]


def rewritten(page: str, text: str, results: Results, origin: str) -> str:
    before, after = split(text)
    return f"{before}\n{PAGES[page](results, origin)}\n{after}"
