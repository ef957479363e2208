"""A Debian machine under QEMU's software emulation, with its own kernel, a system disk
and a data disk. Its only link is to the bridge of this program's network namespace."""
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import slow_time
from hosts import sh
from claims import Failed, check, wait_for
from volatile_disk import VolatileDisk

DATA = "/var/lib/skaidb"
DATA_BYTES = 1 << 30
# These options skip work that is slow under emulation, and that no disk depends on.
KERNEL_OPTIONS = ("console=ttyS0 quiet nokaslr mitigations=off no_timer_check "
                  "cryptomgr.notests init_on_alloc=0 audit=0 "
                  "lsm=capability ipv6.disable=1 systemd.show_status=0")


class Guest:
    running = []

    def __init__(self, name, address, image, file_system):
        self.name, self.address = name, address
        self.image, self.file_system = image, file_system
        self.dir = tempfile.mkdtemp(prefix="skaidb-guest.")
        system, data = self.dir + "/system", self.dir + "/data"
        sh("cp", "--sparse=always", image + "/root.img", system)
        sh("truncate", "-s", str(DATA_BYTES), data)
        eagerly = ["-E", "lazy_itable_init=0"] if file_system == "ext4" else []
        sh("mkfs." + file_system, "-q", *eagerly, data)
        self.disks = [VolatileDisk(system), VolatileDisk(data)]
        self.data_disk = self.disks[1]
        sh("ip", "tuntap", "add", "to-" + name, "mode", "tap")
        sh("ip", "link", "set", "to-" + name, "master", "bridge", "up")
        open(self.dir + "/console", "w").close()
        Guest.running.append(self)
        self.power_on()

    def power_on(self):
        """Does not wait for the boot."""
        argv = [
            "qemu-system-x86_64", "-accel", "tcg", "-cpu", "qemu64", "-m", "1024",
            "-nodefaults", "-no-user-config", "-display", "none",
            "-kernel", self.image + "/vmlinuz", "-initrd", self.image + "/initrd",
            "-append", f"{KERNEL_OPTIONS} name={self.name} address={self.address} "
                       f"file_system={self.file_system} {slow_time.kernel_options()}",
            "-rtc", time.strftime("base=%FT%T", time.gmtime(slow_time.now())),
            "-chardev", f"file,id=console,path={self.dir}/console,append=on",
            "-serial", "chardev:console",
            "-qmp", f"unix:{self.dir}/monitor,server=on,wait=off",
            "-netdev", f"tap,id=net,ifname=to-{self.name},script=no,downscript=no",
            "-device", "virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:%02x"
                       % int(self.address.split(".")[3])]
        for disk in self.disks:
            disk.power_on()
            argv += ["-drive", "if=virtio,format=raw,cache=writeback,"
                               "file=nbd:unix:" + disk.socket_path]
        self.qemu = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *argv],
                                     stdin=subprocess.DEVNULL)

    def wait_booted(self):
        wait_for(lambda: self.check_runs() or self.can("true"), 600,
                 self.name + " boots", 1)

    def check_runs(self):
        check(self.qemu.poll() is None, "QEMU has ended for", self.name)
        check(not any("Kernel panic" in x for x in self.log()), self.name, "panics")

    def cut_power(self):
        self.qemu.kill()

    def lose_writes(self, chance):
        """Completes cut_power(). Returns the unflushed writes of the data disk."""
        self.qemu.wait()
        return [disk.lose_power(chance) for disk in self.disks][1]

    def command(self, name):
        """Runs a command of QEMU's monitor."""
        with socket.socket(socket.AF_UNIX) as link, link.makefile() as lines:
            link.connect(self.dir + "/monitor")
            for each in ("qmp_capabilities", name):
                link.sendall(b'{"execute": "%s"}' % each.encode())
                reply = next(x for x in lines if x.startswith(('{"return', '{"error')))
                check(reply.startswith('{"return'), reply)

    def freeze(self, with_clocks):
        """If its clocks stop too, the guest cannot tell that time has passed."""
        if with_clocks:
            self.command("stop")
        else:
            self.qemu.send_signal(signal.SIGSTOP)

    def resume(self):
        self.qemu.send_signal(signal.SIGCONT)
        self.command("cont")

    def ssh(self):
        keys = self.image + "/root/root/.ssh/"
        return ["ssh", "-F", "none", "-i", keys + "id_ed25519", "-oBatchMode=yes",
                "-oIdentitiesOnly=yes", "-oUserKnownHostsFile=" + keys + "known_hosts",
                "-oConnectTimeout=120", "-oServerAliveInterval=60",
                "root@" + self.address]

    def shell(self, script, seconds=900, stdin=subprocess.DEVNULL):
        """Runs a script as root, and returns its standard output."""
        p = subprocess.run(
            [*self.ssh(), "set -eo pipefail; export DEBIAN_FRONTEND=noninteractive\n"
             + script], stdin=stdin, capture_output=True, text=True, timeout=seconds)
        if p.returncode != 0:
            raise Failed("%s: %s\n%s%s" % (self.name, script, p.stdout, p.stderr))
        return p.stdout

    def can(self, script):
        try:
            self.shell(script)
            return True
        except Failed:
            return False

    def receive(self, source, path):
        with open(source, "rb") as f:
            self.shell("cat >" + path, stdin=f)

    def log(self):
        """The lines of the kernel and the journal, from all boots."""
        with open(self.dir + "/console", errors="replace") as f:
            return f.read().splitlines()

    def destroy(self):
        Guest.running.remove(self)
        self.cut_power()
        self.qemu.wait()
        for disk in self.disks:
            disk.close()
        sh("ip", "link", "delete", "to-" + self.name)
        if "KEEP" in os.environ:
            print("   %s is kept in %s" % (self.name, self.dir))
        else:
            shutil.rmtree(self.dir)
