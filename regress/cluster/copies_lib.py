"""Snapshots of the data directories of running nodes, and processes on them."""
import os
import subprocess
import tempfile

from lib import Process, free_ports
from claims import check, equal


def snapshot(node):
    """Copies the node's directory at one instant, as a volume snapshot does, and
    returns the path. The node is paused meanwhile."""
    data = node.option("dir")
    copy = tempfile.mkdtemp(prefix="copy-of-%s." % node.name, dir=os.path.dirname(data))
    node.pause()
    try:
        subprocess.run(["cp", "-aT", data, copy], check=True)
    finally:
        node.resume()
    return copy


def with_options(argv, **options):
    """Replaces options in a command line; None removes one."""
    names = {"--" + k.replace("_", "-"): v for k, v in options.items()}
    return [a for a in argv if a.split("=")[0] not in names] + [
        "%s=%s" % kv for kv in names.items() if kv[1] is not None]


def new_address(node):
    return "%s:%d" % (node.option("listen").rsplit(":", 1)[0], free_ports(1))


def start_copy(node, directory=None, listen=None, join=None, prefix=None):
    """Starts a node on `directory`, by default a new snapshot, and returns its
    process. It runs at another port in the node's network namespace, unless `listen`
    and `prefix` say otherwise. Cluster.quiet_logs does not read its log."""
    directory = directory or snapshot(node)
    copy = Process(directory + ".pid", with_options(
        node.argv, dir=directory, listen=listen or new_address(node), join=join,
        pid_file=None, http_listen=None), node.prefix if prefix is None else prefix)
    copy.log = directory + ".out"
    copy.start()
    return copy


def expect_refusal(*copies):
    """Waits until these processes exit with the reason. None outlives the call."""
    try:
        for copy in copies:
            copy.wait_end(60)
            with open(copy.log) as log:
                said = log.read().rsplit("event=listen", 1)[-1]
            equal(copy.child.returncode, 1, said)
            check("copy of its data directory" in said and "--fork" in said, said)
    finally:
        for copy in copies:
            if copy.alive():
                copy.kill()
