"""Steps that take a cluster's object ids to their end, and on to their reuse."""
from lib import Cluster
from claims import wait_for

ALL = 1 << 32
# With these, a lap becomes ready in about half a minute.
SETTINGS = {
    "SKAIDB_STORAGE_RETRY_WINDOW": "18s",
    "SKAIDB_STORAGE_STATEMENT_TIMEOUT_SECS": "8",
    "SKAIDB_STORAGE_HISTORY_RETENTION": "1s",
    "SKAIDB_STORAGE_SWEEP_INTERVAL": "500ms",
}


def skip(c: Cluster, count: int) -> int:
    """Returns the number of ids that are left."""
    return c.query("select skaidb.skip_ids('object', %s)", (count,))[0][0]


def oid(c: Cluster, relation: str) -> int:
    return c.query("select %s::regclass::oid::int8", (relation,))[0][0]


def leave_the_first_ids(c: Cluster) -> None:
    """Leaves room for the probes of return_to."""
    skip(c, 100000)


def await_lap(c: Cluster) -> None:
    wait_for(lambda: skip(c, 0), 120, "the next lap is ready", pause=0.5)


def return_to(c: Cluster, wanted: int) -> None:
    """At the start of a lap, makes an id of the first lap the next one."""
    for margin in 1000, 20, 0:  # the lap lacks a few ids on the way
        c.query("create sequence probe")
        skip(c, wanted - oid(c, "probe") - 1 - margin)
        c.query("drop sequence probe")
