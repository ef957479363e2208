"""A cluster for large-data. Each node has a small file system of its own, and the CPU
time and peak memory of a process are counted across its restarts."""
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import psycopg2

from lib import Cluster, Process
from claims import check, wait_for

MB = 1 << 20
NODES = 9
IDLE_PROCESSORS = 0.25


class Node(Process):
    """Also stands for a gateway."""

    earlier_cpu = 0.0
    earlier_peak = 0

    def cpu_seconds(self) -> float:
        running = time.clock_gettime(~self.pid << 3 | 2) if self.alive() else 0
        return self.earlier_cpu + running

    def take_peak_memory(self) -> int:
        peak, self.earlier_peak = self.earlier_peak, 0
        if self.alive():
            peak = max(peak, self.status_kb("VmHWM") * 1024)
            self.reset_peak()
        return peak

    def kill(self) -> None:
        self.earlier_cpu = self.cpu_seconds()
        self.earlier_peak = self.take_peak_memory()
        super().kill()

    def crash_and_restart(self) -> None:
        self.kill()
        self.start()

    def disk_used(self) -> int:
        return shutil.disk_usage(self.option("dir")).used


def run(*argv: str) -> str:
    return subprocess.check_output(argv, text=True).strip()


def mount_disk(path: str, size: int) -> None:
    """The space returns when `path` is unmounted."""
    os.mkdir(path)
    with tempfile.NamedTemporaryFile(dir=os.path.dirname(path)) as image:
        image.truncate(size - size % 4096)
        run("mkfs.ext4", "-q", "-m0", "-b4096", "-N4096", "-O^has_journal", image.name)
        # With direct I/O the system caches each page once.
        device = run("losetup", "--find", "--show", "--direct-io=on", image.name)
    try:
        run("mount", "-o", "noatime", device, path)
    finally:
        run("losetup", "--detach", device)  # takes effect with the unmount
    os.rmdir(path + "/lost+found")
    os.chmod(path, 0o700)


class BoundedCluster(Cluster):
    """Nine nodes for `size` bytes of rows. The sizes at which shards split and spread
    are the defaults at 5 GB, and shrink with the data, so that all nodes take part."""

    def __init__(self, size: int, settings: dict[str, str]):
        # Below 2.4 GB, the logs and the reserve would not fit into two thirds.
        self.room = max(size * 2 // 3, size // 2 + 400 * MB)
        self.fullest = 0  # the most bytes that inspect() has seen on a disk
        self.disks: list[str] = []
        self.more = {
            "storage_cache": "128MB",
            "storage_shard_size": f"{size // 20 >> 10}kB",
            "storage_spread_size": f"{size // 10 >> 10}kB",
            **settings,
        }
        super().__init__(NODES, 1, groups=1, sharding="range")

    def add_disk(self, number: int) -> None:
        path = f"{self.dir}/data-{number}"
        mount_disk(path, self.room)
        self.disks.append(path)

    def remove_disk(self, path: str) -> None:
        run("umount", "--lazy", path)
        self.disks.remove(path)

    def start(self) -> None:
        # A node that is started again inherits them too.
        os.environ.update({"SKAIDB_" + k.upper(): v for k, v in self.more.items()})
        for number in range(1, NODES + 1):
            self.add_disk(number)
        super().start()
        self.wait_works()
        wait_for(self.is_healthy, 60, "the new cluster is at rest")

    def _process(self, kind: str, i: int) -> Node:
        return Node(f"{self.dir}/{kind}-{i}.pid")

    def stop(self) -> None:
        for process in self.nodes + self.gateways:
            if process.alive():
                process.kill()
        super().stop()
        for path in list(self.disks):
            self.remove_disk(path)

    def replace(self, lost: Node) -> Node:
        """Destroys a node with its disk, and returns a new one that has joined."""
        lost.kill()
        self.remove_disk(lost.option("dir"))
        self.add_disk(NODES + 1)
        like = self.new_node(NODES + 1, "--join=" + self.nodes[0].option("listen"))
        new = Node(like.pid_file, like.argv)
        new.start()
        self.nodes.append(new)
        wait_for(lambda: NODES + 1 in self.members(), 60, "the new node joins")
        return new

    def empty_page_cache(self) -> None:
        os.sync()
        for disk in self.disks:
            for path in Path(disk).rglob("*.wt"):
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def session(self, database: str = "shop"):
        link = psycopg2.connect(
            host="127.0.0.1", port=self.port, user="postgres", dbname=database
        )
        link.autocommit = True
        return link

    def run(self, sql: str, database: str = "shop") -> list[tuple] | None:
        link = self.session(database)
        try:
            cursor = link.cursor()
            cursor.execute(sql)
            return cursor.fetchall() if cursor.description else None
        finally:
            link.close()

    def progress(self, size: int) -> float:
        """Of the running job, which has `size` bytes to process."""
        return self.query(
            "select coalesce(max(case when bytes_done > 0 "
            "then bytes_done / %s::float8 else progress end), 0) "
            "from skaidb.jobs where pid > 0",
            (size,),
        )[0][0]

    def is_healthy(self) -> bool:
        """Whether nine nodes are up and keep up, and nothing is moving."""
        members = self.query("show cluster")
        return (
            len(members) == NODES
            and all(m[5] == "up" and (m[9] or 0) < 1 and not m[13] for m in members)
            and not self.query("select 1 from skaidb.shards where moving_to >= 0")
            and not self.query("select 1 from skaidb.groups where incomplete > 0")
        )

    def is_idle(self) -> bool:
        """Whether all processes together use little processor time for two seconds."""
        before = sum(self.cpu_seconds().values())
        time.sleep(2)
        return sum(self.cpu_seconds().values()) - before < 2 * IDLE_PROCESSORS

    def inspect(self) -> None:
        for node in self.nodes:
            if node.option("dir") in self.disks:
                check(node.alive(), node.name, "has ended")
                self.fullest = max(self.fullest, node.disk_used())

    def cpu_seconds(self) -> dict[str, float]:
        return {p.name: p.cpu_seconds() for p in self.nodes + self.gateways}

    def take_peak_memory(self) -> tuple[int, str]:
        """The largest process since the last call."""
        return max((p.take_peak_memory(), p.name) for p in self.nodes + self.gateways)
