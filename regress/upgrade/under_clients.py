"""A rolling upgrade beside the clients of the calm test (regress/cluster/calm.py),
which never retry. SKAIDB_CALM_DELAY is the limit for a statement, as there.

Below level 11, a node's restart loses its row locks, as in 0.4.0. Their
holders may then roll back. No other error is allowed, and all totals must be right."""
import os
import urllib.request

from calm_clients import Clients
from claims import equal, wait_for
from lib import Cluster, Process
from steps import NEW_LEVEL, restart_with_current_build

DELAY = float(os.environ.get("SKAIDB_CALM_DELAY", 2))
LONGEST = 3
PATIENCE = 180
CHANGES_PER_STEP = 20


def await_progress(clients: Clients) -> None:
    def changes() -> int:
        with clients.mutex:
            return sum(clients.totals.values())

    wanted = changes() + CHANGES_PER_STEP
    wait_for(lambda: changes() >= wanted, PATIENCE, "the clients commit")


def is_ready(node: Process) -> bool:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://{node.option('http-listen')}/readyz", timeout=10):
            return True
    except OSError:
        return False


def upgrade_node(cluster: Cluster, number: int, node: Process) -> None:
    restart_with_current_build(node)
    wait_for(lambda: (number, NEW_LEVEL, "up") in
             [(r[0], r[4], r[5]) for r in cluster.query("show cluster")],
             PATIENCE, f"node {number} is up with the current build", pause=0.2)
    wait_for(lambda: is_ready(node), PATIENCE, f"node {number} is ready", pause=0.2)


def upgrade_under_clients(cluster: Cluster, level: int) -> None:
    """The cluster runs the release of that level, and has two gateways and HTTP."""
    cluster.wait_voters(3)
    cluster.wait_replicas(3)
    # After a lost lock, a statement can wait for a client that it does not expect.
    with Clients(cluster, longest=LONGEST, delay=DELAY + LONGEST) as clients:
        clients.may_lose_locks = level < 11
        await_progress(clients)
        for number, node in enumerate(cluster.nodes, 1):
            with clients.during(f"the upgrade of node {number}"):
                upgrade_node(cluster, number, node)
                await_progress(clients)
        for number, gateway in enumerate(cluster.gateways):
            with clients.during(f"the upgrade of gateway {number + 1}"):
                with clients.without_gateway(number):
                    restart_with_current_build(gateway)
                    wait_for(lambda number=number: cluster.works(number), PATIENCE,
                             "the gateway serves")
                await_progress(clients)
        with clients.during("the raise of the level"):
            cluster.query(f"alter cluster set feature level {NEW_LEVEL}")
            await_progress(clients)
        print("  ", clients.lost_locks, "transactions lost a lock below the level")
        clients.may_lose_locks, clients.delay = False, DELAY
        for number, node in enumerate(cluster.nodes, 1):
            with clients.during(f"a restart of node {number} at the new level"):
                upgrade_node(cluster, number, node)
                await_progress(clients)
    equal(cluster.query("repair cluster")[0][2], 0, "replicas that differ")
