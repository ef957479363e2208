"""Runs the shell examples of a page as they are written, except that addresses,
ports and absolute paths are replaced with loopback, free ports and a temporary folder.
"""
import glob
import os
import re
import shutil
import signal
import subprocess
import tempfile

import psycopg2

from lib import START, TOP, ask, free_ports, program
from claims import Failed, check, equal, wait_for
from manual_lib import Psql, blocks

COMMAND = re.compile(
    r"(\$ |\(|[A-Z_]+=)|(build/|contrib/|curl|mkdir|pg_|promtool|ps |psql|skaidb)")
# The manual's ports, as offsets from the first free one.
PORTS = {5433: 0, 5499: 5, 7480: 10, 8080: 10, 7433: 20, 7434: 21, 7435: 22,
         6434: 31, 6435: 32, 6436: 33, 6437: 34}
# Notes where the nodes are to listen, and returns once the cluster answers.
START_WRAPPER = """#!/bin/bash
[[ " $* " =~ \\ --dir\\ ([^ ]+) ]] && dir=${BASH_REMATCH[1]} || dir=var
mkdir -p "$dir"
echo %d >"$dir/node-port"
exec %s --no-build --detach --port %d "$@"
"""


class Page:
    """A folder that looks like a checkout with installed programs. At the end, every
    command and statement of the named pages must have been taken."""

    def __init__(self, *names):
        self.all = [block for name in names for block in blocks(name)]
        self.left = {text for language, text in self.all
                     if language == "sql" or not language and COMMAND.match(text)}
        self.dir = tempfile.mkdtemp(prefix="skaidb-manual.")
        self.port = free_ports()
        self.children = []
        for folder in ("bin", "build", "contrib", "tmp"):
            os.mkdir(self.path(folder))
        links = {"build/release": os.path.dirname(os.path.dirname(program("skaidb"))),
                 "bin/skaidb-certificates": TOP + "/contrib/make-certificates",
                 "contrib/monitoring": TOP + "/contrib/monitoring"}
        for name in ("skaidb", "skaidb-gateway", "skaidb-storage"):
            links["bin/" + name] = program(name)
        for name, target in links.items():
            os.symlink(target, self.path(name))
        self.write("contrib/start", START_WRAPPER % (self.port + 30, START, self.port))
        os.chmod(self.path("contrib/start"), 0o700)
        self.env = {**os.environ, "PATH": self.path("bin") + ":" + os.environ["PATH"],
                    "PGHOST": "127.0.0.1", "PGPORT": str(self.port),
                    "PGUSER": "postgres", "SKAIDB_LISTEN": "127.0.0.1:%d" % self.port}

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.stop(signal.SIGKILL)
        shutil.rmtree(self.dir, ignore_errors=True)
        check(kind or not self.left, "examples that did not run:", self.left)

    def path(self, name):
        return os.path.join(self.dir, name)

    def write(self, name, text):
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "w") as f:
            f.write(text)

    def read(self, name):
        with open(self.path(name), errors="replace") as f:
            return f.read()

    def ending(self, child):
        return "-- %s\n%s" % (child.log, self.read(child.log)[-1500:])

    def take(self, words):
        """The first block that contains these words."""
        for _, text in self.all:
            if words in text:
                self.left.discard(text)
                return text
        raise Failed("no example contains " + words)

    def local(self, text):
        text = re.sub(r"\b(%s)\b" % "|".join(map(str, PORTS)),
                      lambda m: str(self.port + PORTS[int(m[1])]), text)
        return re.sub(r"(?<![\w./])/(backups|data|etc|mnt|run|tmp|var)/",
                      self.dir + r"/\1/", text.replace("10.0.0.", "127.0.0."))

    def spawn(self, text, answers=""):
        """Starts commands, and returns their process; `log` names its output."""
        log = "output-%d" % len(self.children)
        with open(self.path(log), "w") as out:
            child = subprocess.Popen(
                ["bash", "-e", "-o", "pipefail", "-c", self.local(text) + "\nexit"],
                stdin=subprocess.PIPE, stdout=out, stderr=out, cwd=self.dir,
                env=self.env, start_new_session=True, text=True)
        child.stdin.write(answers)
        child.stdin.close()
        child.log = log
        self.children.append(child)
        return child

    def sh(self, text, answers=""):
        """Runs commands, which must succeed, and returns their output."""
        child = self.spawn(text, answers)
        wait_for(lambda: child.poll() is not None, 90, text)
        equal(child.returncode, 0, text + self.read(child.log))
        return self.read(child.log)

    def serve(self, text, event="serving", port=5433):
        """Starts a program. Waits until a node has logged the event, or until a
        gateway answers on the port."""
        def ready():
            if "skaidb-storage" in text:
                return "event=" + event in self.read(child.log)
            return not subprocess.call(
                ["pg_isready", "-q", "-p", self.local(str(port))], env=self.env)

        child = self.spawn(text)
        try:
            wait_for(lambda: ready() or child.poll() is not None, 60, text)
        except Failed as e:
            raise Failed("\n".join([str(e), *map(self.ending, self.children)])) from e
        check(child.poll() is None, text, self.read(child.log))
        return child

    def stop(self, how=signal.SIGTERM):
        """Ends everything that the examples have started."""
        for shape in glob.glob(self.path("*/shape")):
            subprocess.run([START, "--stop", "--dir", os.path.dirname(shape)])
        for child in self.children:
            self.end(child, how)

    def end(self, child, how=signal.SIGTERM):
        """Ends a process group, with the programs that it left in the background."""
        def signal_group(number):
            try:
                os.killpg(child.pid, number)
                return True
            except ProcessLookupError:
                return False

        def running():
            states = subprocess.run(["ps", "-o", "stat=", "-s", str(child.pid)],
                                    stdout=subprocess.PIPE, text=True).stdout.split()
            return any(not state.startswith("Z") for state in states)

        if running() and signal_group(how):
            wait_for(lambda: not running(), 60, "the programs end")
        child.wait()

    def sql(self, text, database="postgres"):
        with Psql(self.port, database, self.dir) as psql:
            return psql.run(self.local(text).rstrip() + "\n")

    def wait_until(self, query, rows):
        def holds():
            try:
                return ask(self.port, query) == rows
            except psycopg2.Error:
                return False

        wait_for(holds, 90, "%s returns %s" % (query, rows))
