"""The setups of the program `speed`. Each starts a pair of servers, loads the data of
another benchmark, and measures some of its workloads."""
import argparse
import importlib.machinery
import importlib.util
import tempfile
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

import order_entry
import workloads as w
from compare import Result
from dump_restore import Dump
from servers import Pair, Server
from shop import Shop

# Runs a workload once on a server.
Runner = Callable[[str, Server], Result]


class Sizes(NamedTuple):
    seconds: int = 4  # of one run
    tickets: int = w.TICKETS
    pgbench_scale: int = 5
    sites: int = order_entry.SITES
    products: int = order_entry.PRODUCTS
    carts: int = 100_000
    cache_mb: int = 32
    parcels: int | None = None  # None: eight times the cache
    messages: int = 400_000


SMOKE = Sizes(seconds=2, tickets=2000, pgbench_scale=1, sites=2, products=200,
              carts=500, parcels=2000, messages=2000)


def benchmark(name: str) -> ModuleType:
    """Imports a program of this folder."""
    loader = importlib.machinery.SourceFileLoader(
        name, str(Path(__file__).with_name(name)))
    module = importlib.util.module_from_spec(
        importlib.util.spec_from_loader(name, loader))
    loader.exec_module(module)
    return module


def statements(pair: Pair, names: list[str], sizes: Sizes) -> Runner:
    targets = benchmark("targets")
    clients = {name: count for name, count, _ in targets.REPLICATED}
    w.TICKETS = sizes.tickets
    for server in pair.servers:
        targets.prepare(server, set(names), pair.ours.min_groups > 1,
                        sizes.pgbench_scale)
    return lambda name, server: targets.measure(
        server, name, clients[name], sizes.seconds, bool(pair.delay_ms))


def orders(pair: Pair, names: list[str], sizes: Sizes) -> Runner:
    shops: dict[tuple[str, Server], Shop] = {}

    def run(name: str, server: Server) -> Result:
        if (name, server) not in shops:
            shops[name, server] = Shop(server, name, False, sizes.sites, sizes.products)
        result = shops[name, server].run(list(order_entry.TRANSACTIONS),
                                         *w.load_options(16, sizes.seconds, False))
        shops[name, server].check_books()
        return result
    return run


def reports(pair: Pair, names: list[str], sizes: Sizes) -> Runner:
    queries = benchmark("queries")
    options = argparse.Namespace(carts=sizes.carts, seconds=sizes.seconds / 2,
                                 writes=3000)
    cursors = {server: server.connect().cursor() for server in pair.servers}
    for cursor in cursors.values():
        queries.load(cursor, sizes.carts, "")

    def run(name: str, server: Server) -> Result:
        seconds, rows, _ = queries.measure_live(server, cursors[server], name, options)
        return Result(1 / seconds, answer=rows)
    return run


def slow_disk(pair: Pair, names: list[str], sizes: Sizes) -> Runner:
    disk = benchmark("disk")
    rows = sizes.parcels or sizes.cache_mb * disk.ROWS_PER_MB
    disk.fill(pair, rows)
    disk.slow_down(pair, argparse.Namespace(cache=sizes.cache_mb, read=1))
    return lambda name, server: disk.run_script(server, name, rows, 32, sizes.seconds)


def restore(pair: Pair, names: list[str], sizes: Sizes) -> Runner:
    folder = Path(pair.enter_context(tempfile.TemporaryDirectory()))
    dump = Dump(pair.theirs, folder, sizes.messages)
    return lambda name, server: dump.restore(server)


class Setup(NamedTuple):
    load: Callable[[Pair, list[str], Sizes], Runner]
    workloads: tuple[str, ...]  # queries come before the writes that change their rows
    nodes: int = 3
    min_groups: int = 1
    delay_ms: float | None = None
    rest_seconds: float = 2  # that a run waits for the servers to finish earlier work


SHORT = "range", "byindex", "select", "serial", "signup", "tpcb"
SETUPS = {
    "three": Setup(statements, ("copy", *SHORT)),
    "five": Setup(statements, SHORT, nodes=5, min_groups=16),
    "three-orders": Setup(orders, ("statements", "functions")),
    "five-orders": Setup(orders, ("statements", "functions"), nodes=5, min_groups=16),
    "reports": Setup(reports, ("GROUP BY",)),
    "disk": Setup(slow_disk, ("select", "insert")),
    "delay": Setup(statements, ("select", "tpcb"), delay_ms=1),
    "restore": Setup(restore, ("pg_restore",), rest_seconds=15),
}
