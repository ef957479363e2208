"""Servers for the tests and the benchmark of backups."""
import os
import shutil
import tempfile

from lib import Cluster, Failed, Process, ask, free_ports, program
from claims import wait_for

import psycopg2


class Source(Cluster):
    """A cluster, or an embedded server if `nodes` is 0, with these settings."""

    def __init__(self, nodes, gateways=1, groups=16, sharding=None, **settings):
        self.more = {"SKAIDB_" + k.upper(): v for k, v in settings.items()}
        super().__init__(nodes, gateways, groups=groups, sharding=sharding)

    def start(self):
        self.settings.update(self.more)
        super().start()


class Restored:
    """An embedded server that is made from a backup or an archive."""

    def __init__(self, source, *options, seconds=60):
        self.dir = tempfile.mkdtemp(prefix="skaidb-restored.")
        self.port = free_ports()
        self.process = Process(os.path.join(self.dir, "skaidb.pid"), [
            program("skaidb"), "--dir=" + os.path.join(self.dir, "data"),
            "--listen=127.0.0.1:%d" % self.port, "--restore=" + source,
            *options])
        self.process.start()
        try:
            wait_for(self.answers, seconds, "the restored server answers")
        except Failed:
            self.__exit__(Failed)
            raise

    def answers(self):
        if not self.process.alive():
            raise Failed("the restore has ended the server")
        try:
            return self.query("select 1")
        except psycopg2.OperationalError:
            return False

    def query(self, sql):
        return ask(self.port, sql)

    def __enter__(self):
        return self

    def __exit__(self, kind, *rest):
        if self.process.alive():
            self.process.kill()
        if kind is not None:
            with open(self.process.log, errors="replace") as log:
                print("".join(log.readlines()[-15:]))
        shutil.rmtree(self.dir)


class RestoredCluster:
    """Several nodes that are restored side by side, and a gateway."""

    def __init__(self, source, nodes, *options):
        self.dir = tempfile.mkdtemp(prefix="skaidb-restored.")
        self.port = free_ports()
        key = os.path.join(self.dir, "cluster.key")
        with open(os.open(key, os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            f.write(os.urandom(32).hex() + "\n")
        addresses = ["127.0.0.1:%d" % (self.port + 1 + i) for i in range(nodes)]
        self.restore = ["--restore=" + source, "--restore-label=test", "--init-only",
                        "--restore-nodes=" + ",".join(addresses), *options]
        self.nodes = [Process("%s/node-%d.pid" % (self.dir, i), [
            program("skaidb-storage"), "--dir=%s/data-%d" % (self.dir, i),
            "--listen=" + address, "--cluster-key-file=" + key])
            for i, address in enumerate(addresses, 1)]
        self.gateway = Process(self.dir + "/gateway.pid", [
            program("skaidb-gateway"), "--seeds=" + ",".join(addresses),
            "--listen=127.0.0.1:%d" % self.port, "--cluster-key-file=" + key])

    def start(self):
        for node in self.nodes:
            node.start(*self.restore)
        for node in self.nodes:
            if node.child.wait(300) != 0:
                raise Failed("the restore of %s has failed" % node.name)
        for process in self.nodes + [self.gateway]:
            process.start()
        wait_for(self.answers, 60, "the restored cluster answers")

    def answers(self):
        try:
            return self.query("select 1")
        except psycopg2.OperationalError:
            return False

    def query(self, sql):
        return ask(self.port, sql)

    def __enter__(self):
        return self

    def __exit__(self, kind, *rest):
        for process in self.nodes + [self.gateway]:
            if process.alive():
                process.kill()
            if kind is not None and os.path.exists(process.log):
                with open(process.log, errors="replace") as log:
                    print("".join(log.readlines()[-15:]))
        shutil.rmtree(self.dir)
