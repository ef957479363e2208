"""Debian machines for tests. Each has a network namespace, its own writable
overlay of the root file system, and a running systemd. They need root."""
import os
import signal
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "cluster"))
from hosts import Host, sh  # noqa: E402
from claims import Failed, wait_for  # noqa: E402

ENVIRONMENT = {
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "HOME": "/root",
    "LANG": "C.UTF-8",
    "DEBIAN_FRONTEND": "noninteractive",
}


def make_bridge(address):
    """Call once, after hosts.own_network(). This program gets the address."""
    sh("mount", "-t", "tmpfs", "tmpfs", "/run")
    sh("ip", "link", "set", "lo", "up")
    sh("ip", "link", "add", "bridge", "up", "type", "bridge")
    sh("ip", "address", "add", address + "/24", "dev", "bridge")


def own_cgroup():
    with open("/proc/self/mounts") as f:
        top = next(line.split()[1] for line in f if line.split()[2] == "cgroup2")
    with open("/proc/self/cgroup") as f:
        return top + next(line[3:].strip() for line in f if line.startswith("0::"))


class Machine(Host):
    running = []

    def __init__(self, name, address, root="/", disk=""):
        """`disk` is a directory that becomes its /srv, and outlasts it."""
        super().__init__(name, address)
        self.dir = tempfile.mkdtemp(prefix="skaidb-machine.")
        self.cgroup = tempfile.mkdtemp(prefix="skaidb-machine.", dir=own_cgroup())
        self.init = None
        self.process = subprocess.Popen(
            [
                "sh",
                "-c",
                'echo $$ >"$0/cgroup.procs" && exec "$@"',
                self.cgroup,
                "nsenter",
                "--net=/run/netns/" + name,
                "unshare",
                "--pid",
                "--mount",
                "--uts",
                "--ipc",
                "--cgroup",
                "--kill-child",
                os.path.join(HERE, "boot"),
                self.dir,
                name,
                root,
                disk,
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
        )
        Machine.running.append(self)
        wait_for(self.booted, 120, name + " boots")

    def booted(self):
        pid = self.process.pid
        if self.process.poll() is not None:
            raise Failed(
                "%s could not boot: %s" % (self.name, self.process.stderr.read())
            )
        with open("/proc/%d/task/%d/children" % (pid, pid)) as f:
            children = f.read().split()
        if not children:
            return False
        self.init = int(children[0])
        with open("/proc/%d/comm" % self.init) as f:
            return f.read() == "systemd\n" and self.can(
                "systemctl is-active machine.target"
            )

    def path(self, name):
        """The name under which this program can open a file of the machine."""
        return "/proc/%d/root%s" % (self.init, name)

    def shell(self, script, seconds=180, network=None):
        """Runs a script as root, and returns its standard output. `network` is the
        file of a network namespace to use instead of the machine's."""
        p = subprocess.run(
            [
                "nsenter",
                "--target",
                str(self.init),
                "--net=" + network if network else "--net",
                "--mount",
                "--pid",
                "--uts",
                "--ipc",
                "bash",
                "-eo",
                "pipefail",
                "-c",
                "cd; " + script,
            ],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            env=ENVIRONMENT,
            timeout=seconds,
        )
        if p.returncode != 0:
            raise Failed("%s: %s\n%s%s" % (self.name, script, p.stdout, p.stderr))
        return p.stdout

    def can(self, script):
        try:
            self.shell(script)
            return True
        except Failed:
            return False

    def destroy(self):
        """Ends all of its processes at once, and discards its disk."""
        Machine.running.remove(self)
        sh("ip", "link", "set", "to-" + self.name, "down")
        if self.process.poll() is None:
            os.kill(self.init or self.process.pid, signal.SIGKILL)
        self.process.wait()
        sh("ip", "link", "delete", "to-" + self.name)
        sh("ip", "netns", "delete", self.name)
        for group, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(group)
        os.rmdir(self.dir)


def destroy_all(show_logs=False):
    for m in list(Machine.running):
        if show_logs and m.can("true"):
            print(
                "-- %s\n%s"
                % (m.name, m.shell("journalctl -q -n 20 --no-pager || true"))
            )
        m.destroy()
