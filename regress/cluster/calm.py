#!/usr/bin/python3
"""Clients that never retry notice nothing of the cluster's upkeep.

    SKAIDB_CALM_SECONDS=1800 SKAIDB_CALM_NODES=7 regress/cluster/run calm upkeep

Loads and index builds run beside the chores, each of which runs at least once.
A transaction lasts up to a minute, or a quarter of the run.
SKAIDB_CALM_DELAY is the limit in seconds for a statement, apart from its waits
for other clients; raise it on a busy machine. The test goes on after a violation.
It prints each one with its trace, and keeps the cluster's logs."""
import collections
import contextlib
import itertools
import os
import random
import shutil
import time
from typing import Any, Callable, Iterator
from unittest import mock

import psycopg2.errors

from calm_clients import Clients
from calm_loader import Loader
from lib import Cluster, main
from claims import check, claim, equal, wait_for

SECONDS = float(os.environ.get("SKAIDB_CALM_SECONDS", 20))
NODES = int(os.environ.get("SKAIDB_CALM_NODES", 4))
DELAY = float(os.environ.get("SKAIDB_CALM_DELAY", 2))
PATIENCE = 180
# A round of chores lasts at least this long. The balancer never rests.
ROUND_SECONDS = min(40, SECONDS / 4)


class Upkeep:
    def __init__(self, c: Cluster) -> None:
        self.c = c
        self.cursor = c.connect(options=f"-c statement_timeout={PATIENCE}s").cursor()
        self.numbers = itertools.count(len(c.nodes) + 1)
        self.turns = list(c.nodes)
        self.done: collections.Counter[str] = collections.Counter()
        self.tables = itertools.cycle(["account", "invoice", "job"])
        self.shards: dict[Any, int] = {}

    def query(self, sql: str) -> Any:
        self.cursor.execute(sql)
        return self.cursor.fetchall()

    def count_shard_changes(self) -> None:
        rows = self.query(
            "select name, index, start_key, slot from skaidb.shards"
            " where schema = 'range'"
        )
        new = {row[:3]: row[3] for row in rows}
        old, self.shards = self.shards or new, new
        self.done["splits"] += len(new.keys() - old.keys())
        self.done["merges"] += len(old.keys() - new.keys())
        self.done["moves"] += sum(old.get(k, slot) != slot for k, slot in new.items())

    def split_and_merge(self) -> None:
        """The balancer also does this at random, during all chores. Moves that
        outlast the statement go on beside the next chores."""
        table = next(self.tables)
        for shards in (5, 1):
            self.count_shard_changes()
            with contextlib.suppress(psycopg2.errors.QueryCanceled):
                self.query(
                    "set local statement_timeout = '10s';"
                    f" select skaidb.split('range.{table}', {shards})"
                )

    def restart_node(self) -> None:
        node = self.turns.pop(0)
        self.turns.append(node)
        sql = (
            "select 1 from skaidb.maintenance"
            f" where may_stop and address = '{node.option('listen')}'"
        )
        wait_for(lambda: self.query(sql), PATIENCE, node.name + " may stop", pause=0.2)
        node.terminate()
        # A statement that waits for the node's return must exceed the limit.
        time.sleep(random.choice([0, DELAY + 1]))
        node.start()
        wait_for(node.listens, PATIENCE, node.name + " listens")

    def add_node(self) -> None:
        """The next chore meets the moves to the new node."""
        seed = f"--join=127.0.0.1:{self.c.nodes[-1].port()}"
        node = self.c.new_node(next(self.numbers), seed)
        self.c.nodes.append(node)
        self.turns.append(node)
        node.start()
        wait_for(self.all_are_up, PATIENCE, node.name + " joins", pause=0.2)

    def all_are_up(self) -> bool:
        return [m[1] for m in self.c.members().values()] == ["up"] * len(self.c.nodes)

    def remove_node(self) -> None:
        node = self.c.nodes[1]
        self.c.query(f"alter cluster remove node '{node.name.split('-')[1]}'")
        wait_for(lambda: not node.alive(), PATIENCE, node.name + " leaves", pause=0.2)
        self.c.nodes.remove(node)
        self.turns.remove(node)
        shutil.rmtree(node.option("dir"))

    def back_up(self) -> None:
        path = os.path.join(self.c.dir, "backup")
        self.c.query("backup to %s", (path,))
        shutil.rmtree(path)

    def repair(self) -> None:
        self.c.query("repair cluster")

    def chores(self) -> list[Callable[[], None]]:
        return [
            self.split_and_merge,
            self.add_node,
            self.restart_node,
            self.restart_node,
            self.back_up,
            self.remove_node,
            self.repair,
        ]

    def is_at_rest(self) -> bool:
        return not any(m[3] for m in self.c.members().values()) and not self.query(
            "select 1 from skaidb.shards where moving_to is not null"
        )


@contextlib.contextmanager
def restless_cluster() -> Iterator[Cluster]:
    with mock.patch.dict(
        os.environ,
        SKAIDB_STORAGE_SHUFFLE_SHARDS="on",
        SKAIDB_STORAGE_SHARD_SIZE="16kB",
        SKAIDB_STORAGE_SPREAD_SIZE="16kB",
    ), Cluster(nodes=NODES, groups=1) as c:
        c.wait_voters(3)
        c.wait_works()
        try:
            yield c
        except Exception:
            c.own_dir = False
            print("   the logs stay in", c.dir)
            raise


@claim
def clients_do_not_notice_upkeep() -> None:
    with restless_cluster() as c:
        upkeep = Upkeep(c)
        with Clients(c, longest=min(60, SECONDS / 4), delay=DELAY) as clients:
            loader = Loader(clients, PATIENCE)
            loader.start()
            end = time.monotonic() + SECONDS
            while time.monotonic() < end:
                next_round = time.monotonic() + ROUND_SECONDS
                for chore in upkeep.chores():
                    with clients.during(chore.__name__):
                        chore()
                        upkeep.count_shard_changes()
                    upkeep.done[chore.__name__] += 1
                    c.revive()
                with clients.during("balancing"):
                    time.sleep(max(0, next_round - time.monotonic()))
            clients.stop()
            wait_for(lambda: not loader.is_alive(), 3 * PATIENCE, "the loader ends")
            upkeep.done["loads"] = loader.rounds
            print("  ", dict(upkeep.done))
            wait_for(upkeep.is_at_rest, PATIENCE, "every move has ended", pause=0.5)
        check(all(upkeep.done.values()), "some upkeep has not happened")
        c.quiet_logs("event=outdated")


@claim
def many_locks_outlast_a_stop_of_their_leader() -> None:
    """They fill several pages, and some are escalated."""
    with Cluster(nodes=3, gateways=1, groups=1) as c:
        c.wait_replicas(3)
        c.query(
            "create table t (k text primary key, n int); insert into t select"
            " lpad(i::text, 100), i from generate_series(1, 11000) i"
        )
        holder = c.connect().cursor()
        holder.execute("begin; select from t where n <= 10000 for share")
        holder.execute("update t set n = 0 where n between 10001 and 10990")
        c.leader("select from t where k = ''").terminate()
        equal(len(c.query("select n from t for update skip locked")), 10)
        holder.execute("commit")
        check(c.query("select from t where n = 1 for update"), "the lock has ended")


if __name__ == "__main__":
    main()
