"""The machines of the deployment page. Three are guests, and the others have namespaces
and their own systemd. All have the same system, and run the page's commands as they
are, with the real scp and apt-get."""
import functools
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import machines
import slow_time
from deployment import ADDRESSES, Deployment
from guest import DATA, Guest
from claims import CannotRun, check, equal, wait_for
from lib import TOP

import psycopg2

HERE = os.path.dirname(os.path.abspath(__file__))
NODES = ("node1", "node2", "node3")
PREVIOUS = "160dc97bac63fbeae2a2e81895e8eb90d7c6b641"


def output(*argv):
    return subprocess.check_output(argv, text=True).strip()


@functools.cache
def package(commit="HEAD"):
    if commit == "HEAD" and "SKAIDB_PACKAGE" in os.environ:
        return os.environ["SKAIDB_PACKAGE"]
    if subprocess.call(["git", "-C", TOP, "cat-file", "-e", commit]):
        raise CannotRun("the git history lacks " + commit)
    return output(HERE + "/package", commit)


@functools.cache
def image():
    """The previous release needs no library that this one does not."""
    return output(HERE + "/image", package())


def send(m, source, path):
    if isinstance(m, Guest):
        m.receive(source, path)
    else:
        shutil.copy(source, m.path(path))


def slow_down(m):
    """Gives its services the time of the guests, and their one processor."""
    path = "/usr/local/lib/slow_time.so"
    send(m, slow_time.library().name, path)
    m.shell(f"chmod 644 {path}\n"
            f"systemctl set-environment LD_PRELOAD={path} SKAIDB_THREADS=1")


class GuestCluster(Deployment):
    def __init__(self, file_system, guests=NODES, commit="HEAD"):
        self.file_system, self.guest_names, self.commit = file_system, guests, commit
        super().__init__()

    def new_machine(self, name):
        address = "10.0.0.%d" % ADDRESSES[name]
        if name in self.guest_names:
            return Guest(name, address, image(), self.file_system)
        m = machines.Machine(name, address, image() + "/root")
        m.shell("systemctl start ssh")
        if name.startswith(("node", "gateway")):
            slow_down(m)
        return m

    def on_all(self, work):
        with ThreadPoolExecutor(len(self.machines)) as pool:
            list(pool.map(work, self.machines))

    def run(self, m, script):
        m.shell(script, 900)

    def prepare(self, name):
        m = self.machines[name]
        names = "".join("10.0.0.%d %s\n" % (n, host) for host, n in ADDRESSES.items())
        m.shell("echo '127.0.0.1 localhost\n%s' >/etc/hosts" % names)
        send(m, package(self.commit), "/root/skaidb_test.deb")

    def start(self):
        super().start()
        self.guests = [self.machines[name] for name in self.guest_names]
        for guest in self.guests:
            guest.wait_booted()
        self.on_all(self.prepare)
        for number, step in enumerate(self.steps[:9], 1):
            if number == 8:
                self.wait_ready()
            for block in step:
                self.on_all(functools.partial(self.follow, block))
            if number == 1 and self.commit == PREVIOUS:
                for guest in self.guests:  # That package ignores a mounted data disk.
                    guest.shell("chown skaidb: " + DATA)
        self.wait_scraped(*NODES, seconds=600)
        # Its password checks are costly under emulation.
        self.machines["monitor"].shell("systemctl stop prometheus")
        self.numbers = wait_for(self.node_numbers, 600, "the nodes are listed", 1)
        self.wait_whole()

    def wait_ready(self):
        """A script reaches step 8 sooner than emulated nodes can form their cluster."""
        workstation = self.machines["workstation"]
        wait_for(lambda: workstation.can("""
            export PGPASSWORD=$(cat secrets/bootstrap.password)
            psql -h 10.0.0.21 -p 5433 -U postgres -Atc 'show cluster' |
                grep -c '|up|' | grep -x 3"""), 600, "three nodes are up", 1)

    def connect(self, gateway=0, **more):
        """A client notices if the balancer has lost its connection."""
        return super().connect(keepalives_idle=5, keepalives_interval=5,
                               keepalives_count=60, connect_timeout=60, **more)

    def ask(self, sql, *args):
        """The rows of a superuser's query, or None if the cluster cannot answer."""
        try:
            return self.query(sql, args or None, user="postgres")
        except psycopg2.Error:
            return None

    def node_numbers(self):
        return self.ask("select alias, id from skaidb.cluster order by 1")

    def is_whole(self):
        for guest in self.guests:
            guest.check_runs()
        return self.ask("select count(*) from skaidb.maintenance "
                        "where may_stop") == [(len(NODES),)]

    def wait_whole(self):
        """Waits until every shard could lose any node. No node may have come back by
        discarding its files, which would give it a new number."""
        wait_for(self.is_whole, 600, "all replicas are back", 1)
        equal(wait_for(self.node_numbers, 600, "the nodes are listed", 1), self.numbers)

    def check_logs(self):
        for guest in self.guests:
            bad = [x for x in guest.log() if any(word in x for word in (
                "event=damaged", "code=dumped", "code=killed", "EXT4-fs error",
                "Corruption", "Kernel panic"))]
            check(not bad, guest.name, "has logged", bad[:5])

    def stop(self):
        for guest in list(Guest.running):
            guest.destroy()
        machines.destroy_all()

    def show_logs(self):
        """Cluster calls this after stop(), which removes them."""

    def __exit__(self, kind, *rest):
        if kind:
            for guest in Guest.running:
                print("-- " + guest.name, *guest.log()[-40:], sep="\n")
            machines.destroy_all(show_logs=True)
        super().__exit__(kind, *rest)
