#!/usr/bin/python3
"""Clients that never retry notice nothing of the cluster's upkeep.

    SKAIDB_CALM_SECONDS=1800 SKAIDB_CALM_NODES=7 regress/cluster/run calm upkeep

Each chore runs at least once. A transaction lasts up to a minute, or a tenth of
the run. SKAIDB_CALM_DELAY is the limit in seconds for a statement that waits for
no lock; raise it on a busy machine. With PGOPTIONS="-c skaidb.trace=on" the test
prints the requests of slower statements."""
import contextlib
import itertools
import os
import shutil
import time
from typing import Callable, Iterator
from unittest import mock

from calm_clients import Clients
from lib import Cluster, Process, main
from claims import check, claim, equal, wait_for

SECONDS = float(os.environ.get("SKAIDB_CALM_SECONDS", 20))
NODES = int(os.environ.get("SKAIDB_CALM_NODES", 4))
DELAY = float(os.environ.get("SKAIDB_CALM_DELAY", 2))
PATIENCE = 180


def count_events(c: Cluster, event: str) -> int:
    logs = (name for name in os.listdir(c.dir) if name.endswith(".log"))
    return sum(f" event={event} " in x for name in logs for x in c.log_lines(name))


def await_replicas(c: Cluster) -> None:
    """Until each node is up, and no replica at rest is incomplete."""
    wait_for(
        lambda: [m[1] for m in c.members().values()] == ["up"] * len(c.nodes)
        and not c.query("select from skaidb.groups where incomplete > 0"),
        PATIENCE,
        "all nodes have their replicas",
    )


def restart(c: Cluster, node: Process) -> None:
    await_replicas(c)
    node.terminate()
    node.start()
    wait_for(node.listens, PATIENCE, node.name + " listens")
    await_replicas(c)


class Upkeep:
    def __init__(self, c: Cluster) -> None:
        self.c = c
        self.numbers = itertools.count(len(c.nodes) + 1)
        self.turns = itertools.count()

    def transfer_shards(self) -> None:
        wanted = count_events(self.c, "transferred") + 3
        wait_for(
            lambda: count_events(self.c, "transferred") >= wanted,
            PATIENCE,
            "shards are transferred",
        )

    def restart_node(self) -> None:
        restart(self.c, self.c.nodes[next(self.turns) % len(self.c.nodes)])

    def add_node(self) -> None:
        seed = f"--join=127.0.0.1:{self.c.nodes[-1].port()}"
        self.c.nodes.append(self.c.new_node(next(self.numbers), seed))
        self.c.nodes[-1].start()
        await_replicas(self.c)

    def remove_node(self) -> None:
        node = self.c.nodes[1]
        self.c.query(f"alter cluster remove node '{node.name.split('-')[1]}'")
        node.wait_end(PATIENCE)
        self.c.nodes.remove(node)

    def back_up(self) -> None:
        path = os.path.join(self.c.dir, "backup")
        self.c.query("backup to %s", (path,))
        shutil.rmtree(path)

    def repair(self) -> None:
        self.c.query("repair cluster")

    def chores(self) -> list[Callable[[], None]]:
        return [
            self.transfer_shards,
            self.restart_node,
            self.add_node,
            self.back_up,
            self.restart_node,
            self.remove_node,
            self.repair,
        ]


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
        yield c


@claim
def clients_do_not_notice_upkeep() -> None:
    with restless_cluster() as c:
        upkeep = Upkeep(c)
        with Clients(c, longest=min(60, SECONDS / 10), delay=DELAY) as clients:
            end = time.monotonic() + SECONDS
            while time.monotonic() < end:
                for chore in upkeep.chores():
                    with clients.during(chore.__name__):
                        chore()
        wait_for(
            lambda: not any(m[3] for m in c.members().values()),
            PATIENCE,
            "every move has ended",
        )
        print("  ", {e: count_events(c, e) for e in ("transferred", "split")})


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
