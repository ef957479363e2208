"""The part of a container engine that containers.py needs: namespaces, volumes, DNS,
and a new address at every start. It needs root.

The image is this machine's root file system with the built programs, set up as the
Containerfile says. SKAIDB_IMAGE_ROOT names the files of a built image instead."""
import itertools
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import threading

from machines import ENVIRONMENT, HERE, make_bridge
from hosts import Host, sh
from lib import TOP, program
from claims import Failed, wait_for

FILES = os.path.join(TOP, "contrib", "container")
BRIDGE = "10.0.0.254"


class Resolver(threading.Thread):
    """A DNS server for the names in `records`, under the search domain "test"."""

    def __init__(self):
        super().__init__(daemon=True)
        self.records = {}
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((BRIDGE, 53))
        self.start()

    def answer(self, query):
        at, labels = 12, []
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        address = labels[-1:] == ["test"] and self.records.get(".".join(labels[:-1]))
        record = b""
        if address and query[at + 1:at + 3] == b"\0\1":
            record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4)
            record += socket.inet_aton(address)
        flags = 0x8580 if address else 0x8583
        header = struct.pack("!5H", flags, 1, bool(record), 0, 0)
        return query[:2] + header + query[12:at + 5] + record

    def run(self):
        while True:
            query, sender = self.socket.recvfrom(512)
            self.socket.sendto(self.answer(query), sender)


def read_stages():
    """Maps the name of each stage to its instructions, with those that it inherits."""
    with open(os.path.join(FILES, "Containerfile")) as f:
        texts = f.read().replace("\\\n", "").split("\nFROM ")[1:]
    stages = {}
    for text in texts:
        base, _, name = text.split()[:3]
        stages[name] = stages.get(base, []) + re.findall(r"(?m)^([A-Z]+) (.*)", text)
    return stages


def settings_of(stage):
    """Returns its variables and its user."""
    pairs = " ".join(text for word, text in stage if word == "ENV").split()
    return dict(pair.split("=") for pair in pairs), dict(stage).get("USER", "0:0")


class Image:
    """The last stage, which a build gives by default, with the files of all targets."""

    def __init__(self, folder):
        self.stages = read_stages()
        *_, stage = self.stages.values()
        last = dict(stage)
        self.env, self.user = settings_of(stage)
        self.volume = last["VOLUME"]
        self.entrypoint = json.loads(last["ENTRYPOINT"])
        self.command = json.loads(last["CMD"])

        built = os.environ.get("SKAIDB_IMAGE_ROOT")
        self.root, upper, work = (folder + name for name in ("/root", "/up", "/work"))
        for path in self.root, upper, work:
            os.mkdir(path)
        sh("mount", "-t", "overlay", "overlay", self.root, "-o",
           "lowerdir=%s,upperdir=%s,workdir=%s" % (built or "/", upper, work))
        sh("mount", "--rbind", "/dev", self.root + "/dev")
        self.write("/etc/hosts", "127.0.0.1 localhost\n")
        self.write("/etc/resolv.conf",
                   "nameserver %s\nsearch test\noptions ndots:5\n" % BRIDGE)
        if not built:
            self.install(self.stages["drop-in"])

    def write(self, path, text):
        if os.path.lexists(self.root + path):
            os.remove(self.root + path)
        with open(self.root + path, "w") as f:
            f.write(text)

    def install(self, stage):
        for word, text in stage:
            if word == "COPY" and not text.startswith("--from"):
                source, target = text.split()
                self.write(target, "")  # A link would lead out of the overlay.
                shutil.copy(os.path.join(TOP, source), self.root + target)
            elif word == "RUN" and "apt-get" not in text:
                sh("chroot", self.root, "sh", "-c", text)
        for name in "skaidb", "skaidb-storage", "skaidb-gateway":
            path = "/usr/local/bin/" + name
            self.write(path, "")
            sh("mount", "--bind", program(name), self.root + path)
        group = self.user.split(":")[1]
        self.write("/etc/passwd", "root:x:0:0::/root:\npostgres:x:%s::/:\n" % self.user)
        self.write("/etc/group", "root:x:0:\npostgres:x:%s:\n" % group)
        locale = self.root + "/usr/lib/locale/" + self.env["LANG"]
        if not os.path.exists(locale):
            os.symlink("C.utf8", locale)


class Engine:
    """Make one, after hosts.own_network()."""

    def __init__(self):
        make_bridge(BRIDGE)
        os.mkdir("/run/image")
        self.image = Image("/run/image")
        self.dns = Resolver()
        self.numbers = itertools.count(1)
        self.containers, self.folder = [], None

    def volume(self, files=None):
        """A new directory. The files that start with "#!" are executable."""
        self.folder = self.folder or tempfile.mkdtemp(prefix="skaidb-containers.")
        path = tempfile.mkdtemp(dir=self.folder)
        os.chmod(path, 0o1777)
        for name, content in (files or {}).items():
            content = content.encode() if isinstance(content, str) else content
            with open(os.path.join(path, name), "wb") as f:
                f.write(content)
                os.fchmod(f.fileno(), 0o755 if content.startswith(b"#!") else 0o644)
        return path

    def wait_for(self, condition, what, pause=0.05):
        try:
            wait_for(condition, 240, what, pause)
        except Failed as e:
            raise Failed("\n".join([str(e), *(
                "-- %s\n%s" % (c.name, c.log()[-2500:]) for c in self.containers)]))

    def reset(self):
        for c in self.containers:
            c.kill()
        if self.folder:
            shutil.rmtree(self.folder)
        self.containers, self.folder = [], None


class Container:
    """`volumes` maps paths to directories, or to None for one that is new at each
    start. `name` is its DNS name, and `target` a stage of the Containerfile."""

    def __init__(self, engine, name, env, volumes, args=None, user=None, target=None):
        self.engine, self.name, self.volumes = engine, name, volumes
        image = engine.image
        own_env, own_user = (settings_of(image.stages[target]) if target
                             else (image.env, image.user))
        self.env = {"PATH": ENVIRONMENT["PATH"], **own_env, **env}
        self.argv = image.entrypoint + (args or image.command)
        self.user = user or own_user
        self.has_capabilities = True
        self.process = self.host = self.address = None
        self.log_file = os.path.join(engine.volume(), "log")
        engine.containers.append(self)

    def as_user(self, argv):
        user, group = self.user.split(":")
        return ["setpriv", "--reuid", user, "--regid", group, "--clear-groups",
                *([] if self.has_capabilities else ["--bounding-set=-all"]),
                "--no-new-privs", "env", "-i",
                *("%s=%s" % pair for pair in self.env.items()), *argv]

    def start(self, address=None, resolvable=True):
        number, root = next(self.engine.numbers), self.engine.image.root
        self.address = address or "10.0.0.%d" % number
        self.host = Host("c%d" % number, self.address)
        if resolvable:
            self.publish()
        mounts = []
        for path, source in self.volumes.items():
            path = path.replace("/var/run/", "/run/")  # an absolute link
            os.makedirs(root + path, exist_ok=True)
            mounts += [source or self.engine.volume(), path]
        with open(self.log_file, "w") as log:
            self.process = subprocess.Popen(
                ["nsenter", "--net=/run/netns/" + self.host.name, "unshare", "--pid",
                 "--mount", "--uts", "--kill-child", os.path.join(HERE, "contain"),
                 root, self.name.split(".")[0], *mounts, "--",
                 *self.as_user(self.argv)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENVIRONMENT)
        return self

    def publish(self):
        self.engine.dns.records[self.name] = self.address

    def pid(self):
        """Of its process 1."""
        with open("/proc/{0}/task/{0}/children".format(self.process.pid)) as f:
            return int(f.read() or 0)

    def run(self, *argv):
        """Runs a command inside, and returns its output."""
        return sh("nsenter", "--target", str(self.pid()), "--net", "--mount", "--pid",
                  "--root", "--wd", *self.as_user(argv)).strip()

    def can(self, *argv):
        try:
            self.run(*argv)
            return True
        except Failed:
            return False

    def log(self):
        with open(self.log_file) as f:
            return f.read()

    def wait_log(self, text, count=1):
        def logged():
            ended = self.process.poll() is not None
            if self.log().count(text) < count and ended:
                raise Failed("%s has ended without logging %r" % (self.name, text))
            return self.log().count(text) >= count
        self.engine.wait_for(logged, "%s logs %r" % (self.name, text))

    def wait(self):
        """Returns the exit status. The name then no longer resolves."""
        status = self.process.wait(60)
        self.engine.dns.records.pop(self.name, None)
        sh("ip", "link", "delete", "to-" + self.host.name)
        sh("ip", "netns", "delete", self.host.name)
        self.host = None
        return status

    def stop(self):
        os.kill(self.pid(), signal.SIGTERM)
        return self.wait()

    def kill(self):
        """As when its machine fails: no peer sees its connections close."""
        if not self.host:
            return
        sh("ip", "link", "set", "to-" + self.host.name, "down")
        if self.process.poll() is None:
            os.kill(self.pid() or self.process.pid, signal.SIGKILL)
        self.wait()
