"""The steps of doc/manual/secrets.md, for tests."""
import os
import secrets
import signal

from claims import wait_for


def new_key():
    return secrets.token_hex(32)


def read(path):
    with open(path) as f:
        return f.read()


def write(path, text):
    """Replaces the file at once, with mode 0600."""
    with open(os.open(path + ".new", os.O_CREAT | os.O_WRONLY, 0o600), "w") as f:
        f.write(text)
    os.rename(path + ".new", path)


def lines(process, *words):
    with open(process.log, errors="replace") as f:
        return [x for x in f if all(w in x for w in words)]


def reload(processes, *words):
    """Each process must answer with a log line that has the words."""
    for p in processes:
        before = len(lines(p, *words))
        p.signal(signal.SIGHUP)
        wait_for(lambda: len(lines(p, *words)) > before, 30,
                 "%s logs %s" % (p.name, words))


def set_keys(processes, current, previous=None):
    for p in processes:
        write(p.option("cluster-key-file"),
              current + "\n" + ("previous %s\n" % previous if previous else ""))
        reload([p], "event=cluster_key_reloaded")


def view(cluster, absent=None):
    """The rows of skaidb.secrets, once all nodes but that one have answered."""
    def complete():
        rows = cluster.query("select node, secret, state, fingerprint, connections "
                             "from skaidb.secrets")
        return all(r[2] != "unreachable" or r[0] == absent for r in rows) and rows

    return wait_for(complete, 60, "the nodes list their secrets", pause=0.3)


def connections(cluster, secret, state, absent=None):
    return sum(r[4] or 0 for r in view(cluster, absent) if r[1:3] == (secret, state))


def await_unused_previous_key(cluster, absent=None):
    wait_for(lambda: connections(cluster, "cluster key", "previous", absent) == 0,
             90, "no connection uses the previous key", pause=0.3)
