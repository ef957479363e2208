"""A Debian 13 machine with Podman, whose command `docker` runs Podman, and whose
`docker compose` runs Docker Compose against Podman's socket. Its systemd runs the
health checks. Bridges, firewall rules and published ports stay in its network
namespace. It needs root."""
import ctypes
import json
import os
import resource
import shutil

from machines import HERE, Machine
from hosts import sh
from lib import TOP
from claims import check

CLONE_NEWNET = 0x40000000
# hosts.own_network() leaves this program's parent in the original namespaces.
PARENT = str(os.getppid())
FILES, PROCESSES = (resource.getrlimit(x)[1]
                    for x in (resource.RLIMIT_NOFILE, resource.RLIMIT_NPROC))
# The machine's cgroup has no controllers, and its root file system is in memory. Root
# may lack the capability to raise its limits to Podman's defaults.
SETTINGS = {
    "/etc/containers/containers.conf": f"""
        [containers]
        cgroups = "disabled"
        pids_limit = 0
        default_ulimits = ["nofile={FILES}:{FILES}", "nproc={PROCESSES}:{PROCESSES}"]
        log_driver = "k8s-file"
        [engine]
        cgroup_manager = "cgroupfs"
        compose_warning_logs = false
        image_copy_tmp_dir = "/srv"
        """,
    "/etc/containers/storage.conf": """
        [storage]
        driver = "overlay"
        graphroot = "/srv/storage"
        runroot = "/run/containers/storage"
        """,
    "/etc/containers/nodocker": "",
    "/etc/resolv.conf": "",
}


def outside(*argv):
    return sh("nsenter", "--target", PARENT, "--net", "--mount", *argv)


def enter_network(file):
    """Moves the calling thread, and the threads that it starts from now on."""
    check(ctypes.CDLL(None).setns(file.fileno(), CLONE_NEWNET) == 0, "setns failed")


class PodmanMachine(Machine):
    """It has the image debian:13, and a clone of HEAD in /srv/skaidb. Its system and
    its images stay in `folder`. While it runs, this program connects from its network
    namespace, as a client on that machine would."""

    def __init__(self, folder):
        disk = folder + "/disk"
        shutil.rmtree(disk + "/skaidb", ignore_errors=True)
        sh("git", "clone", "-q", "file://" + TOP, disk + "/skaidb")
        outside("nice", HERE + "/podman-roots", folder)
        self.home = open("/proc/self/ns/net")
        super().__init__("podman", "10.0.0.1", folder + "/root", disk)
        with open("/run/netns/" + self.name) as f:
            enter_network(f)
        for name, text in SETTINGS.items():
            self.write(name, text)
        # Podman sets parameters of its bridges, which belong to this namespace.
        self.shell("""
            mount --bind /proc/sys/net /proc/sys/net
            mount -o remount,bind,rw /proc/sys/net
            systemctl start dbus podman.socket""")
        self.remove_containers()
        if not self.can("podman image exists debian:13"):
            shutil.copy(folder + "/base.tar", self.path("/tmp/"))
            self.shell("podman import /tmp/base.tar docker.io/library/debian:13")

    def destroy(self):
        with self.home:
            enter_network(self.home)
        super().destroy()

    def write(self, name, text):
        with open(self.path(name), "w") as f:
            f.write(text)

    def build(self, command):
        """Runs a `docker build` in the network that reaches Debian's mirror. It makes
        no bridge there, and asks no registry."""
        self.write("/etc/resolv.conf", outside("cat", "/etc/resolv.conf"))
        try:
            self.shell("cd /srv/skaidb; TMPDIR=/srv nice %s --network=host --pull=never"
                       " &>../build.log || { tail -40 ../build.log; false; }" % command,
                       7200, "/proc/%s/ns/net" % PARENT)
        finally:
            self.write("/etc/resolv.conf", "")

    def remove_containers(self):
        self.shell("podman rm -af -t 0; podman volume rm -af; podman network prune -f")

    def inspect(self, container):
        return json.loads(self.shell("podman container inspect " + container))[0]

    def log(self, container):
        return self.shell("podman logs %s 2>&1" % container)
