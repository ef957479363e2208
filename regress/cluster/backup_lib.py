"""Clusters with an archive, for the tests of backups."""
import itertools
import os
import tempfile

from restored import Source
from claims import wait_for

import psycopg2

scratch = tempfile.TemporaryDirectory(prefix="skaidb-backup.")
numbers = itertools.count(1)


def new_path():
    return os.path.join(scratch.name, str(next(numbers)))


def archived(nodes, gateways=1, **settings):
    """A cluster whose gateways share one archive directory."""
    path = new_path()
    cluster = Source(nodes, gateways, archive=path,
                     **{"archive_interval": "100ms", **settings})
    cluster.archive = path
    return cluster


def now(cluster):
    return cluster.query("select clock_timestamp()")[0][0]


def states(cluster, gateway=0):
    return sorted(state for state, in cluster.query(
        "select state from skaidb.backups where kind = 'archive'",
        gateway=gateway))


def wait_archived(cluster, time, gateway=0):
    wait_for(lambda: cluster.query(
        "select 1 from skaidb.backups where kind = 'archive' and as_of > %s",
        (time,), gateway), 60, "the archive reaches %s" % time)


def bases(cluster):
    return sorted(n for n in os.listdir(cluster.archive) if "base" in n)


def sqlstate(cluster, sql, **more):
    try:
        cluster.query(sql, **more)
    except psycopg2.Error as e:
        return e.pgcode
    return None
