#!/usr/bin/python3
"""The pages that bench/speed writes. "bench/speed --smoke" tries its measurements."""
import os
import re
import sys
from pathlib import Path

from lib import TOP, main
from claims import check, claim, equal

sys.path.insert(0, os.path.join(TOP, "regress", "bench"))
import speed_pages as pages  # noqa: E402
from speed_setups import SETUPS  # noqa: E402


@claim
def each_measurement_stands_once_in_each_page():
    names = [setup + "/" + name for setup in SETUPS for name in SETUPS[setup].workloads]
    # The median ratio is the quotient of neither the median rates nor their sums.
    results = {name: pages.Runs([100 * n, 1000, 999999], [100, 10000, 1])
               for n, name in enumerate(names, 1)}
    for page, figure in (("README.md", r" (\d+)\.0\b"),
                         ("doc/manual/performance.md", r"(0\.10) to")):
        old = Path(TOP, page).read_text()
        new = pages.rewritten(page, old, results, "The origin.")
        equal(pages.split(new), pages.split(old))
        equal(pages.rewritten(page, new, results, "The origin."), new)
        written = new.split(pages.BEGIN)[1].split(pages.END)[0]
        check("The origin." in written)
        found = re.findall(figure, written)
        equal(len(found), len(names), written)
        if page == "README.md":
            equal(sorted(map(int, found)), list(range(1, len(names) + 1)))


if __name__ == "__main__":
    main()
