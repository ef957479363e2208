"""A cluster whose programs have network namespaces of their own, so that any two
can be cut off from each other.

The whole program runs in a network and mount namespace of its own, so nothing
that it makes is seen outside, or stays."""
import os
import re
import subprocess
import sys

from lib import Cluster, Process, program
from claims import Failed, wait_for

import psycopg2

PORT = 5433
PASSWORD = "by the network"


def sh(*argv):
    p = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT)
    if p.returncode != 0:
        raise Failed("%s: %s" % (" ".join(argv), p.stdout.decode()))
    return p.stdout.decode()


def own_network():
    """Runs this program again in namespaces of its own; root has the right to
    that, and whoever may make user namespaces."""
    if "SKAIDB_OWN_NETWORK" in os.environ:
        return
    new = ["unshare", "--net", "--mount"]
    if os.getuid() != 0:
        new.append("--map-root-user")
    try:
        sh(*new, "true")
    except (Failed, OSError) as e:
        print("FAIL network namespaces take root: nothing was run (%s)" % e)
        print("0 passed, 1 failed")
        sys.exit(1)
    os.environ["SKAIDB_OWN_NETWORK"] = "1"
    os.execvp(new[0], new + [sys.executable, *sys.argv])


class Host:
    def __init__(self, name, address):
        self.name, self.address = name, address
        sh("ip", "netns", "add", name)
        sh("ip", "link", "add", "to-" + name, "master", "bridge", "up", "type",
           "veth", "peer", "name", "eth0", "netns", name)
        sh("ip", "-n", name, "address", "add", address + "/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            sh("ip", "-n", name, "link", "set", device, "up")

    def run(self, *argv):
        return sh("ip", "netns", "exec", self.name, *argv)

    def rule(self, *rule):
        self.run("iptables", "-w", "-A", "INPUT", *rule)

    def hears_not(self, *others):
        for o in others:
            self.rule("-s", o.address, "-j", "DROP")

    def heal(self):
        self.run("iptables", "-w", "-F", "INPUT")


class NetCluster(Cluster):
    """Each program on a host of its own; clients on another. Nodes are of each
    zone in turn."""

    def __init__(self, zones=("",), **how):
        self.zones = zones
        super().__init__(**how)

    def start(self):
        sh("mount", "-t", "tmpfs", "tmpfs", "/run")
        sh("ip", "link", "set", "lo", "up")
        sh("ip", "link", "add", "bridge", "type", "bridge")
        sh("ip", "link", "set", "bridge", "up")
        sh("ip", "address", "add", "10.0.0.100/24", "dev", "bridge")
        nodes, gateways = self.shape
        self.node_hosts = [Host("node%d" % i, "10.0.0.%d" % i)
                           for i in range(1, nodes + 1)]
        self.gateway_hosts = [Host("gateway%d" % i, "10.0.0.%d" % (10 + i))
                              for i in range(1, gateways + 1)]
        for h in self.node_hosts:
            self.start_node(h)
        for h in self.gateway_hosts:
            self.start_gateway(h)
        self.gateway_hosts[0].run(
            "psql", "-X", "-h", "127.0.0.1", "-p", str(PORT), "-U", "postgres",
            "-c", "alter role postgres password '%s'" % PASSWORD)

    def __exit__(self, *how):
        """Frees the names of its links for the next cluster."""
        super().__exit__(*how)
        for link in re.findall(r"(?m)^\d+: (to-\w+|bridge)", sh("ip", "-o", "link")):
            sh("ip", "link", "delete", link)

    def launch(self, host, name, into, *options):
        name, number = name[:-1], name[-1]
        pid_file = os.path.join(self.dir, "%s-%s.pid" % (name, number))
        into.append(Process(
            pid_file, [*options, "--pid-file=" + pid_file, "--cluster-key-file="
                       + os.path.join(self.dir, "cluster.key")],
            ("ip", "netns", "exec", host.name)))
        into[-1].settings = self.layout
        self.prepare(into[-1])
        into[-1].start()
        return into[-1]

    def prepare(self, process):
        """Lets a subclass change a process before its first start."""

    def start_node(self, h):
        how = ["--init", "--replication=3",
               "--sharding=" + self.sharding,
               "--min-groups=" + self.settings["SKAIDB_MIN_GROUPS"]]
        if self.nodes:
            how = ["--join=%s:7433" % self.node_hosts[0].address]
        h.zone = self.zones[len(self.nodes) % len(self.zones)]
        p = self.launch(h, h.name, self.nodes, program("skaidb-storage"),
                        "--dir=" + os.path.join(self.dir, "data-" + h.name),
                        "--listen=%s:7433" % h.address, "--zone=" + h.zone, *how)
        wait_for(lambda: any("event=serving" in x for x in self.log_lines(
            os.path.basename(p.log))), 60, p.name + " serves")

    def start_gateway(self, h):
        self.launch(h, h.name, self.gateways, program("skaidb-gateway"),
                    "--listen=0.0.0.0:%d" % PORT, "--seeds=" + ",".join(
                        n.address + ":7433" for n in self.node_hosts))

        def answers():
            try:
                return h.run("psql", "-X", "-h", "127.0.0.1", "-p", str(PORT),
                             "-U", "postgres", "-c", "select 1")
            except Failed:
                return False
        wait_for(answers, 60, h.name + " answers")

    def stop(self):
        for p in self.gateways + self.nodes:
            if p.alive():
                p.terminate()

    def connect(self, gateway=0, **more):
        c = psycopg2.connect(
            host=self.gateway_hosts[gateway].address, port=PORT,
            user="postgres", password=PASSWORD, dbname="postgres",
            connect_timeout=10, **more)
        c.autocommit = True
        return c

    def host(self, node):
        return self.node_hosts[self.nodes.index(node)]

    def others(self, host):
        return [h for h in self.node_hosts if h is not host]

    def heal(self):
        for h in self.node_hosts + self.gateway_hosts:
            h.heal()
