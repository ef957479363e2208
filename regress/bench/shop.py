"""Loads, runs and checks the order-entry workload on one server."""
import collections

import order_entry as entry
import workloads as w
from compare import Result
from servers import Failed, Server

MAX_TRIES = 100


class Shop:
    """The workload's tables on one server, and what its clients have committed."""

    def __init__(self, server: Server, variant: str, by_site: bool,
                 sites: int = entry.SITES, products: int = entry.PRODUCTS) -> None:
        self.server, self.variant, self.sites = server, variant, sites
        self.products = products
        self.keeps_site = sites == entry.SITES  # each client has one site
        self.committed: collections.Counter[str] = collections.Counter()
        self.retries = self.failed = 0
        server.query("drop schema if exists orders cascade")
        server.query("create schema orders")
        self.settings = "-c search_path=orders"
        self.cursor = server.connect().cursor()
        self.cursor.execute("set search_path = orders")
        option = " with (distribute_by = (site))" if by_site else ""
        for sql in (*entry.SCHEMA.format(by_site=option).split(";"),
                    *map(entry.function, entry.TRANSACTIONS),
                    *entry.ROWS.format(sites=sites, products=products).split(";")):
            self.cursor.execute(sql)
        server.split()
        if "serializable" in variant:
            # A sequential scan of a small table makes PostgreSQL lock all of it.
            self.settings += (" -c default_transaction_isolation=serializable"
                              " -c enable_seqscan=off")

    def run(self, mix: list[str], *limits: str) -> Result:
        scripts = [(entry.script(name, self.variant.startswith("functions")),
                    entry.TRANSACTIONS[name].weight) for name in mix]
        result, log = w.run_scripts(self.server, scripts, f"--max-tries={MAX_TRIES}",
                                    f"-Dsites={self.sites}",
                                    f"-Dproducts={self.products}",
                                    f"-Dkeeps_site={self.keeps_site:d}", *limits,
                                    settings=self.settings)
        self.committed.update(mix[t.script] for t in log if t.ms is not None)
        self.retries += sum(t.retries for t in log)
        self.failed += sum(t.ms is None for t in log)
        return result

    def conflicts(self) -> str:
        """Returns the retries per commit, and the transactions that gave up."""
        return f"{self.retries / self.committed.total():.2f}" + (
            f" ({self.failed} failed)" if self.failed else "")

    def rows(self, sql: str) -> list[tuple[object, ...]]:
        self.cursor.execute(sql)
        return sorted(self.cursor.fetchall())

    def check_books(self) -> None:
        broken = [name for name, (left, right) in entry.INVARIANTS.items()
                  if self.rows(left) != self.rows(right)]
        broken += [f"each acknowledged {name} is stored once"
                   for name, sql in entry.ADDED.items()
                   if self.rows(sql) != [(self.committed[name],)]]
        if broken:
            raise Failed(f"{self.variant} on {self.server.name} violates: "
                         + "; ".join(broken))
