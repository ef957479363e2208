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
