"""A cluster in network namespaces whose machines can half fail. Each fault takes a
node, and returns what SHOW CLUSTER has to say about that node. heal() ends it."""
import os

from hosts import NetCluster, sh
from lib import TOP
from preload import preload
from wrong_clock import Clock

FLUSH_MS, WRITE_MS, FREE_BYTES, READ_MS = range(4)  # struct faults of sick_disk.c
FOREVER = 1 << 40
NODE_PORT = ("-p", "tcp", "--dport", "7433")


class SickCluster(NetCluster):
    def prepare(self, process):
        process.disk = preload(process, "sick_disk", "SKAIDB_DISK_FAULTS", 4)
        process.clock = Clock(process)
        process.argv.append("--http-listen=127.0.0.1:7480")

    def heal(self):
        super().heal()
        for node in self.nodes:
            node.disk[FLUSH_MS] = node.disk[WRITE_MS] = node.disk[FREE_BYTES] = 0
            node.disk[READ_MS] = 0
            node.clock.set(0)

    def shown(self, node, gateway=0):
        """The node's problem, or else its state; and the groups that it leads."""
        return self.query(
            'select coalesce(problem, state), coalesce("leading", 0) from '
            "skaidb.cluster where address = %s", (node.option("listen"),), gateway)[-1]

    def stall_flushes(self, node):
        node.disk[FLUSH_MS] = FOREVER
        return "disk stalled|down"

    def stall_writes(self, node):
        """A write may also block the event loop, and the node then seems dead."""
        node.disk[WRITE_MS] = FOREVER
        return self.stall_flushes(node)

    def slow_disk(self, node):
        node.disk[FLUSH_MS] = 500
        return "disk slow"

    def fill_disk(self, node):
        node.disk[FREE_BYTES] = 40 << 20
        return "disk full"

    def block_port(self, node):
        self.host(node).rule(*NODE_PORT, "-j", "DROP")
        return "incoming connections blocked"

    def block_outgoing(self, node):
        for other in self.others(self.host(node)):
            other.rule("-s", self.host(node).address, *NODE_PORT, "-j", "DROP")
        return "outgoing connections blocked"

    def wrong_mtu(self, node):
        self.host(node).rule("!", "-i", "lo", "-m", "length", "--length", "1401:65535",
                             "-j", "DROP")
        return "no progress"

    def cut_link(self, node):
        self.host(node).hears_not(self.node_hosts[self.nodes.index(node) - 1])
        return "no link from skai"

    def hide_from_gateway(self, node):
        self.host(node).hears_not(self.gateway_hosts[0])
        return "no link from this gateway"

    FAULTS = (stall_flushes, stall_writes, slow_disk, fill_disk, block_port,
              block_outgoing, cut_link, hide_from_gateway, wrong_mtu)


class SickTlsCluster(SickCluster):
    """Each program's certificate names only its own address."""

    def launch(self, host, name, into, *options):
        tls = os.path.join(self.dir, "tls")
        sh(os.path.join(TOP, "contrib", "make-certificates"), tls, name, host.address)
        return super().launch(
            host, name, into, *options, "--tls-cluster=required",
            "--tls-ca-file=%s/ca.crt" % tls, "--tls-cert-file=%s/%s.crt" % (tls, name),
            "--tls-key-file=%s/%s.key" % (tls, name))
