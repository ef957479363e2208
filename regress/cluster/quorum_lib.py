"""Runs the commands of doc/manual/recovery.md for a lost quorum."""
import os
import re
import shlex

from lib import Process, free_ports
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


class SharedProcedure:
    """The manual's recovery on several nodes: the survivors, and `empty` more."""

    def __init__(self, c, numbers, empty):
        self.c = c
        self.survivors = [c.nodes[i - 1] for i in numbers]
        self.nodes = self.survivors + [c.new_node(100 + i) for i in range(empty)]
        port = free_ports(len(numbers))
        self.offered = ["127.0.0.1:%d" % (port + i) for i in range(len(numbers))]
        section = page_text("recovery").split("### Recovering on several nodes")[1]
        self.move, self.offer, self.recover, self.start = re.findall(
            r"(?m)^ {7}(\S.*)", section.split("\n#")[0].replace("\\\n", ""))
        self.offers = []
        self.commands = [self.process("recover", self.recover, n) for n in self.nodes]

    def argv(self, line, node):
        lists = {"--recover": self.offered,
                 "--recover-nodes": [n.option("listen") for n in self.nodes]}
        line = re.sub(r"(--recover\S*) \S+",
                      lambda m: m[1] + "=" + ",".join(lists[m[1]]), line)
        if node in self.survivors:
            line = line.replace(
                "10.0.0.1:7434", self.offered[self.survivors.index(node)])
        for old, new in (("10.0.0.1:7433", node.option("listen")),
                         ("/var/lib/skaidb/node", node.option("dir")),
                         ("/etc/skaidb/cluster.key", node.option("cluster-key-file")),
                         ("skaidb-storage", node.argv[0])):
            line = line.replace(old, new)
        return shlex.split(re.sub(r"(--[\w-]+) (?=[/\d])", r"\1=", line))

    def process(self, kind, line, node):
        return Process("%s/%s-%s.pid" % (self.c.dir, kind, node.name),
                       self.argv(line, node))

    def __enter__(self):
        return self

    def __exit__(self, *error):
        for p in self.offers + self.commands + self.nodes:
            if p.alive():
                p.kill()

    def prepare(self):
        for p in self.c.nodes + self.c.gateways:
            if p.alive():
                p.kill()
        for node in self.survivors:
            os.rename(*self.argv(self.move, node)[1:])
            self.offers.append(self.process("offer", self.offer, node))
            self.offers[-1].start()
        wait_for(lambda: all("event=offering" in open(p.log).read()
                             for p in self.offers), 60, "they offer")
        status, said = self.commands[-1].run(seconds=120)
        equal(status, 0, said)
        self.code = re.search(r"--confirm (\w+)", said)[1]
        return said

    def begin(self, commands, *more):
        for command in commands:
            open(command.log, "w").close()
            command.start("--confirm", self.code, *more)

    def ends(self, status):
        """Waits for the commands, and returns their outputs."""
        codes = [command.child.wait(300) for command in self.commands]
        said = [open(command.log).read() for command in self.commands]
        equal([min(abs(code), 1) for code in codes], [status] * len(codes),
              "".join(said))
        return said

    def confirm(self):
        """Starts the new cluster, and returns the commands' outputs."""
        self.begin(self.commands)
        said = self.ends(0)
        for offer in self.offers:
            offer.terminate()
        for node in self.nodes:
            node.argv = self.argv(self.start, node)
            node.start()
        self.c.nodes[:] = self.nodes
        for gateway in self.c.gateways:
            gateway.start()
        self.c.wait_works()
        return said
