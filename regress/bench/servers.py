"""Servers to measure: skaidb in its shapes, PostgreSQL 15 alone and with quorum
standbys, each with what it cost so far."""
import argparse
import contextlib
import http.client
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "cluster"))
from lib import Cluster, Failed, PG_BIN, TOP, free_ports, wait_for  # noqa: E402
from network import Network  # noqa: E402

import psycopg2  # noqa: E402

BIN = PG_BIN
TICK = os.sysconf("SC_CLK_TCK")


# What operations of several rows work on.
SCHEMA = [
    "drop table if exists child, parent, uniq, item",
    "create table item (tenant bigint, id bigint, t text, "
    "primary key (tenant, id))%(together)s",
    "create table uniq (id bigint primary key, u bigint unique)",
    "create table parent (id int primary key)",
    "insert into parent select g from generate_series(1, 1000) g",
    "create table child (id bigint primary key, p int references parent)",
]


def answers(port):
    try:
        psycopg2.connect(host="127.0.0.1", port=port, user="postgres",
                         dbname="postgres", connect_timeout=5).close()
        return True
    except psycopg2.Error:
        return False


def wait_answers(port, alive):
    """Seconds until the first connection succeeds."""
    begin = time.monotonic()
    while not answers(port):
        if not alive():
            raise Failed("it ended while it started")
        if time.monotonic() - begin > 60:
            raise Failed("no answer within 60 s")
        time.sleep(0.002)
    return time.monotonic() - begin


def cpu_seconds(pid):
    """Of a process and its children that have ended; 0 if it is gone."""
    try:
        with open("/proc/%d/stat" % pid) as f:
            fields = f.read().rsplit(")", 1)[1].split()
    except OSError:
        return 0
    return sum(int(x) for x in fields[11:15]) / TICK


def thread_times(pid: int) -> dict[str, int]:
    """Returns the CPU nanoseconds of each thread of a process, by thread id."""
    times = {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # the thread has exited
            times[task.name] = int((task / "schedstat").read_text().split()[0])
    return times


def busiest_shares(before: list[dict[str, int]],
                   after: list[dict[str, int]]) -> list[float]:
    """Returns, for each process, the percentage of its CPU time that its busiest
    thread used between two calls of Skaidb.thread_times()."""
    used = [[ns - old.get(thread, 0) for thread, ns in new.items()]
            for old, new in zip(before, after)]
    return [100 * max(threads) / max(sum(threads), 1) for threads in used]


class Cost:
    """What a server used since its start: processor seconds by kind of process;
    frames between its processes, their bytes, flushes, entries of logs (None: not
    known)."""

    def __init__(self, cpu, frames, sent, flushes, entries=None):
        self.cpu, self.entries = cpu, entries
        self.frames, self.sent, self.flushes = frames, sent, flushes

    def since(self, before):
        def less(a, b):
            return None if a is None or b is None else a - b
        return Cost({k: v - before.cpu.get(k, 0) for k, v in self.cpu.items()},
                    less(self.frames, before.frames),
                    less(self.sent, before.sent),
                    less(self.flushes, before.flushes),
                    less(self.entries, before.entries))


class Server:
    """pids(): lists of process ids by kind."""
    together = ""  # the option that puts a tenant's rows in one place
    min_groups = 1
    database = "postgres"

    def connect(self):
        c = psycopg2.connect(host="127.0.0.1", port=self.port, user="postgres",
                             dbname=self.database)
        c.autocommit = True
        return c

    def query(self, sql):
        c = self.connect()
        cur = c.cursor()
        cur.execute(sql)
        got = cur.fetchall() if cur.description else None
        c.close()
        return got

    def split(self, shards: int = 0) -> None:
        """Cuts the large ordered tables as growth would; by default into as many
        shards as --min-groups gives the hashed ones."""
        shards = shards or self.min_groups
        if shards > 1:
            for table, in self.query(
                    "select format('%I.%I', schema, name) from skaidb.shards "
                    "where index is null and sharding = 'range' group by 1 "
                    "having sum(rows) >= 1000 and not bool_or(kept) order by 1"):
                self.query(f"select skaidb.split('{table}', {shards})")

    def load(self, size, table="bench"):
        """Seconds to COPY a fresh table of that many rows in."""
        self.query("drop table if exists " + table)
        self.query("create table %s (id bigint primary key, t text)" % table)
        c = self.connect()
        begin = time.monotonic()
        c.cursor().copy_expert("copy %s from stdin" % table, Rows(size),
                               1 << 17)
        seconds = time.monotonic() - begin
        c.close()
        return seconds

    def prepare(self, size):
        """The tables that operations work on."""
        self.load(size)
        self.query("drop table if exists counter")
        self.query("create table counter (id int primary key, n bigint)")
        self.query("insert into counter values (1, 0)")
        for sql in SCHEMA:
            self.query(sql % {"together": self.together})

    def cpu(self):
        return {kind: sum(map(cpu_seconds, pids))
                for kind, pids in self.pids().items()}

    def memory(self):
        """(program, MB): its share of what is shared, too (PSS)."""
        out = []
        for pid in [p for v in self.pids().values() for p in v]:
            try:
                with open("/proc/%d/comm" % pid) as f:
                    name = f.read().strip()
                with open("/proc/%d/smaps_rollup" % pid) as f:
                    text = f.read()
            except OSError:
                continue
            out.append((name, int(re.search(r"Rss: *(\d+)", text)[1]) / 1024,
                        int(re.search(r"Pss: *(\d+)", text)[1]) / 1024))
        return out


class Rows:
    """Lines for COPY."""

    def __init__(self, size):
        self.size, self.next, self.left = size, 0, b""

    def read(self, n):
        while len(self.left) < n and self.next < self.size:
            end = min(self.next + 5000, self.size)
            self.left += b"".join(
                b"%d\trow %d with some text as rows have it, and more\n" %
                (i, i) for i in range(self.next, end))
            self.next = end
        out, self.left = self.left[:n], self.left[n:]
        return out


class Instance:
    """One PostgreSQL server process tree, in a directory of its own."""

    def __init__(self, dir, port):
        self.dir, self.port = dir, port

    @staticmethod
    def run(*argv):
        user = ["runuser", "-u", "postgres", "--"] if os.getuid() == 0 else []
        p = subprocess.run(user + [BIN + argv[0], *argv[1:]],
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT)
        if p.returncode != 0:
            raise Failed("%s: %s" % (argv[0], p.stdout.decode()))

    def start(self):
        # As it comes; only room for the connections, and no other socket.
        self.run("pg_ctl", "-D", self.dir, "-W", "-s", "-l", self.dir + "/log",
                 "-o", "-p %d -k %s" % (self.port, self.dir), "start")
        return wait_answers(self.port, lambda: True)

    def stop(self):
        self.run("pg_ctl", "-D", self.dir, "-w", "-s", "-m", "fast", "stop")

    def pids(self):
        main = int(open(self.dir + "/postmaster.pid").readline())
        kids = open("/proc/%d/task/%d/children" % (main, main)).read().split()
        return [main] + [int(k) for k in kids]


class Postgres(Server):
    name = "postgresql"

    def __init__(self):
        self.dir = tempfile.mkdtemp(prefix="skaidb-bench.")
        self.port = free_ports()
        if os.getuid() == 0:
            subprocess.run(["chown", "postgres", self.dir], check=True)
        self.primary = Instance(self.dir + "/primary", self.port)
        self.standbys = []
        Instance.run("initdb", "-D", self.primary.dir, "-U", "postgres",
                     "--locale=C", "--encoding=UTF8", "-A", "trust")
        self.primary.start()

    def restart(self):
        self.primary.stop()
        return self.primary.start()

    def pids(self):
        return {"primary": self.primary.pids()}

    def cost(self):
        # Of the primary: standbys do not count theirs.
        flushes = self.query("select pg_stat_force_next_flush(), wal_sync "
                             "from pg_stat_wal")[0][1]
        return Cost(self.cpu(), None, self.sent(), flushes)

    def sent(self):
        return None

    def close(self):
        for i in self.standbys + [self.primary]:
            try:
                i.stop()
            except Failed as e:
                print(e)  # why it ended is what main() ends with
        subprocess.run(["rm", "-rf", self.dir])


class PostgresQuorum(Postgres):
    """A primary that waits until one of two standbys has flushed: as many disks
    as a majority of three copies."""
    name = "postgresql"

    def __init__(self):
        super().__init__()
        for i, name in enumerate(("s1", "s2"), 1):
            dir = self.dir + "/" + name
            Instance.run("pg_basebackup", "-D", dir, "-R", "-c", "fast", "-d",
                         "host=127.0.0.1 port=%d user=postgres "
                         "application_name=%s" % (self.port, name))
            self.standbys.append(Instance(dir, self.port + i))
            self.standbys[-1].start()
        for sql in ("alter system set synchronous_standby_names = "
                    "'ANY 1 (s1, s2)'",
                    "alter system set synchronous_commit = on",
                    "select pg_reload_conf()"):
            self.query(sql)
        wait_for(lambda: self.query(
            "select count(*) from pg_stat_replication where sync_state = "
            "'quorum'") == [(2,)], 60, "both standbys follow")

    def pids(self):
        return {"primary": self.primary.pids(),
                "standbys": [p for s in self.standbys for p in s.pids()]}

    def sent(self):
        return int(self.query(
            "select sum(pg_wal_lsn_diff(sent_lsn, '0/0')) from "
            "pg_stat_replication")[0][0])


class Skaidb(Server):
    together = " with (distribute_by = (tenant))"

    def __init__(self, name, nodes, min_groups=1):
        self.name, self.min_groups = name, min_groups
        self.http = free_ports()
        self.cluster = Cluster(nodes=nodes, gateways=1, groups=min_groups,
                               sharding=os.environ.get("SKAIDB_SHARDING", "range"),
                               options=("--http-port", str(self.http)))
        self.port = self.cluster.port
        self.cluster.wait_works()

    def programs(self):
        return self.cluster.nodes + self.cluster.gateways

    def restart(self):
        for p in reversed(self.programs()):
            p.terminate()
        for p in self.programs():
            p.start()
        return wait_answers(self.port,
                            lambda: all(p.alive() for p in self.programs()))

    def pids(self):
        kinds = {"gateway": [p.pid for p in self.cluster.gateways]}
        if self.cluster.nodes:
            kinds["nodes"] = [p.pid for p in self.cluster.nodes]
        return kinds

    def thread_times(self) -> list[dict[str, int]]:
        """Of each node, or of the embedded server."""
        return [thread_times(p.pid) for p in self.cluster.nodes or self.programs()]

    def turn_seconds(self) -> list[float]:
        """Returns how long each node has spent in turns, which never overlap."""
        first = len(self.cluster.gateways)
        return [self.metrics_of(first + i)["skaidb_loop_turn_seconds_sum"]
                for i in range(len(self.cluster.nodes))]

    def metrics_of(self, at: int) -> dict[str, float]:
        """Of one program; the gateways come first."""
        c = http.client.HTTPConnection("127.0.0.1", self.http + at, timeout=10)
        c.request("GET", "/metrics")
        lines = c.getresponse().read().decode().splitlines()
        c.close()
        samples = (line.rpartition(" ") for line in lines if not line.startswith("#"))
        return {name: float(value) for name, _, value in samples}

    def metrics(self):
        """Sums over the programs, by name."""
        total = {}
        for at in range(len(self.programs())):
            for name, value in self.metrics_of(at).items():
                total[name] = total.get(name, 0) + value
        return total

    def cost(self):
        m = self.metrics()
        return Cost(self.cpu(), m["skaidb_net_frames_out_total"],
                    m["skaidb_net_bytes_out_total"],
                    m["skaidb_engine_flushes_total"],
                    m["skaidb_node_entries_total"])

    def close(self):
        self.cluster.__exit__(None)


def add_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options that describe a Pair."""
    parser.add_argument("--nodes", type=int, default=3,
                        help="storage nodes; 0 is the embedded server (default 3)")
    parser.add_argument("--min-groups", type=int, default=1, metavar="N",
                        help="force at least N shards")
    parser.add_argument("--delay", type=float, metavar="MS",
                        help="add MS milliseconds (may be 0) to each round trip between"
                        " any two processes, and count round trips; needs root")


def network_for(options: argparse.Namespace) -> Network | None:
    """Call this before any other work: with --delay it restarts the program."""
    if options.delay is None:
        return None
    if not 0 <= options.delay <= 100:
        sys.exit("--delay must be between 0 and 100")
    if os.getuid() != 0:
        sys.exit("--delay needs root")
    return Network()


class Pair(contextlib.ExitStack):
    """skaidb and the PostgreSQL to compare it with: a primary with two standbys
    for a cluster, or one server for the embedded server."""

    def __init__(self, nodes: int, options: argparse.Namespace,
                 network: Network | None) -> None:
        super().__init__()
        self.delay_ms, self.network = options.delay, network
        with contextlib.ExitStack() as started:
            self.ours = Skaidb("skaidb", nodes, options.min_groups)
            started.callback(self.ours.close)
            self.theirs = PostgresQuorum() if nodes else Postgres()
            started.callback(self.theirs.close)
            self.push(started.pop_all())
        self.servers = (self.ours, self.theirs)

    def begin(self) -> None:
        """Prints the shape of the cluster, and turns the delay on."""
        nodes = len(self.ours.cluster.nodes)
        shards = self.ours.min_groups
        print(f"\n{f'Nodes: {nodes}' if nodes else 'Embedded'}. Shards: {shards}.")
        if self.network:
            self.network.enable(self.delay_ms)
            self.callback(self.network.set_delay, 0)
        print(flush=True)

    @contextlib.contextmanager
    def undelayed(self) -> Iterator[None]:
        """Suspends the delay after begin(), to load data faster."""
        if self.network:
            self.network.set_delay(0)
        yield
        if self.network:
            self.network.set_delay(self.delay_ms)
