"""Runs the commands of doc/manual/recovery.md for a lost quorum."""
import os
import re
import shlex

from lib import Process
from claims import check, equal, wait_for
from manual_lib import page_text


class Procedure:
    """The first survivor is the manual's 10.0.0.1, and each other its 10.0.0.2."""

    def __init__(self, c, *numbers):
        self.c = c
        self.first, *self.others = [c.nodes[i - 1] for i in numbers]
        section = page_text("recovery").split("## A quorum is lost")[1].split("\n#")[0]
        self.lines = re.findall(r"(?m)^ {7}(\S.*)", section.replace("\\\n", ""))

    def argv(self, word, node):
        line = next(x for x in self.lines if word in x)
        for old, new in (
                (",10.0.0.2:7433",
                 "".join("," + n.option("listen") for n in self.others)),
                ("10.0.0.2:7433", node.option("listen")),
                ("10.0.0.1:7433", self.first.option("listen")),
                ("/var/lib/skaidb/node", node.option("dir")),
                ("/etc/skaidb/cluster.key", node.option("cluster-key-file")),
                ("skaidb-storage", node.argv[0])):
            line = line.replace(old, new)
        return shlex.split(re.sub(r"(--[\w-]+) (?=[/\d])", r"\1=", line))

    def prepare(self):
        for p in self.c.nodes + self.c.gateways:
            if p.alive():
                p.kill()
        for node in self.others:
            node.argv = self.argv("--offer", node)
            node.start()
            wait_for(lambda: "event=offering" in open(node.log).read(), 60, "it offers")
        os.rename(*self.argv("mv ", self.first)[1:])
        self.command = Process(os.path.join(self.c.dir, "recover.pid"),
                               self.argv("--recover", self.first))
        status, said = self.command.run(seconds=120)
        equal(status, 0, said)
        check(not os.path.exists(self.first.option("dir")), "it wrote unconfirmed")
        self.code = re.search(r"--confirm (\w+)", said)[1]
        return said

    def confirm(self, *more):
        status, said = self.command.run("--confirm", self.code, *more, seconds=120)
        equal(status, 0, said)
        self.first.argv = [a for a in self.command.argv if "--recover" not in a]
        self.first.start()
        for node in self.others:
            node.terminate()
            equal(node.child.returncode, 0)
            self.join(node)
        for gateway in self.c.gateways:
            gateway.start()
        self.c.wait_works()
        with open(os.path.join(self.first.option("dir"), "recovery.txt")) as f:
            return f.read()

    def join(self, node):
        os.rename(*self.argv("mv ", node)[1:])
        node.argv = self.argv("--join", node)
        node.start()
