#!/usr/bin/python3
"""The Debian package and make install, on machines with a real systemd. The commands
of the deployment come from the manual, so the page cannot drift from the product."""
import glob
import os
import re
import shutil
import signal
import subprocess
import tempfile

import machines
from machines import Machine
import deployment
from hosts import own_network, sh
from lib import TOP, Workload, Writer, main
from claims import check, claim, equal, wait_for

ROW_TEXT = "this row is confidential"
# The machines have no sshd and no package mirror. This scp leaves files in /tmp/outbox
# for deliver(), and this apt-get installs only local files.
STAND_INS = r"""
scp() {
    local to=${!#} path
    path=${to#*:}
    path=/tmp/outbox/${to%%:*}${path:-/root/}
    mkdir -p "${path%/*}" && cp -p "${@:1:$#-1}" "$path"
}
apt-get() { if [[ $3 == ./* ]]; then dpkg -i "$3"; else dpkg -s "$3"; fi; }
"""
work = tempfile.TemporaryDirectory(prefix="skaidb-package.")


def clone(name):
    """A checkout of the last commit, from a git URL."""
    path = os.path.join(work.name, name)
    sh("git", "clone", "-q", "file://" + TOP, path)
    return path


def package():
    built = os.environ.get("SKAIDB_PACKAGE") or glob.glob(work.name + "/skaidb_*.deb")
    if not built:
        sh("env", "-C", clone("skaidb"), "dpkg-buildpackage", "-b", "-uc", "-us")
        return package()
    return built if isinstance(built, str) else built[0]


def machine(name):
    m = Machine(name, "10.0.0.%d" % deployment.ADDRESSES[name])
    shutil.copy(package(), m.path("/root/skaidb_test.deb"))
    return m


def serves_psql(m, etc):
    """The embedded server, started as the installation page says."""
    m.shell("systemctl enable --now skaidb")
    m.shell(
        "cd /; runuser -u skaidb -- psql -h /run/skaidb -p 5433 -c "
        "'create table t as select 42 as n'"
    )
    m.shell("systemctl reload skaidb; systemctl restart skaidb")
    query = "psql -w -h 127.0.0.1 -p 5433 -U skaidb -Atc 'select n from t'"
    equal(m.shell("PGPASSWORD=$(cat %s/bootstrap.password) %s" % (etc, query)), "42\n")
    check(not m.can(query), "loopback is trusted")
    equal(
        m.shell("curl -so /dev/null -w '%{http_code}' http://127.0.0.1:7480/metrics"),
        "401",
    )
    check(m.can("test -f /var/lib/skaidb/data/VERSION -a ! -e /data"), "misplaced data")
    status = m.shell("cat /proc/$(systemctl show -P MainPID skaidb)/status")
    check("NoNewPrivs:\t1" in status and "Seccomp:\t2" in status, "no sandbox:", status)


@claim
def the_package_serves_psql_and_a_purge_keeps_the_data():
    m = machine("single")
    m.shell("dpkg -i skaidb_test.deb")
    serves_psql(m, "/etc/skaidb")
    m.shell("dpkg -i skaidb_test.deb; systemctl is-active skaidb")
    m.shell("dpkg --purge skaidb")
    check(not m.can("pgrep skaidb"), "the server outlived its package")
    m.shell("dpkg -i skaidb_test.deb; systemctl start skaidb")
    equal(
        m.shell(
            "cd /; runuser -u skaidb -- psql -h /run/skaidb -p 5433 -Atc "
            "'select n from t'"
        ),
        "42\n",
    )


@claim
def an_installation_from_a_git_url_serves_psql():
    m = machine("single")
    shutil.copytree(clone("source"), m.path("/root/source"), symlinks=True)
    m.shell(
        "cd source; autoreconf -fi; mkdir build; cd build; ../configure; "
        "make -j$(nproc); make install; skaidb-setup; cd; rm -rf source",
        1800,
    )
    serves_psql(m, "/usr/local/etc/skaidb")


class Deployment(deployment.Deployment):
    def new_machine(self, name):
        return machine(name)

    def run(self, m, script):
        m.shell(STAND_INS + script)
        self.deliver(m)

    def deliver(self, sender):
        outbox = sender.path("/tmp/outbox")
        for folder, _, names in os.walk(outbox):
            for name in names:
                to, path = os.path.relpath(os.path.join(folder, name), outbox).split(
                    "/", 1
                )
                shutil.copy(
                    os.path.join(folder, name), self.machines[to].path("/" + path)
                )
        shutil.rmtree(outbox, ignore_errors=True)


class Capture:
    """All traffic between the machines, and to this program."""

    def __init__(self):
        self.path = os.path.join(work.name, "capture")
        self.tcpdump = subprocess.Popen(
            [
                "tcpdump",
                "-i",
                "bridge",
                "-Z",
                "root",
                "-B",
                "262144",
                "-U",
                "--immediate-mode",
                "-w",
                self.path,
            ],
            stderr=subprocess.PIPE,
            text=True,
        )
        check("listening on" in self.tcpdump.stderr.readline(), "tcpdump did not start")

    def contains(self, text):
        return subprocess.run(["grep", "-qaF", text, self.path]).returncode == 0

    def end(self, sender):
        """Sends a control text between two machines; the capture must show it."""
        sender.shell("echo 'this text is public' >/dev/udp/10.0.0.11/9")
        wait_for(
            lambda: self.contains("this text is public"), 60, "the control is captured"
        )
        self.tcpdump.send_signal(signal.SIGINT)
        report = self.tcpdump.communicate()[1]
        check(re.search(r"^0 packets dropped by kernel", report, re.M), report)


def replace_node1(d, load):
    d.machines.pop("node1").destroy()
    load.wait_all_writers()
    load.wait_more(500)
    wait_for(
        lambda: any(
            "Down" in a["labels"]["alertname"] for a in d.prometheus("alerts")["alerts"]
        ),
        180,
        "an alert is raised",
    )
    d.machines["node4"] = machine("node4")
    secrets, remove, scrape = d.steps[9]
    d.follow(d.steps[0][0], "node4")
    d.follow(secrets)
    d.follow(d.steps[2][0], "node4")
    d.follow(d.steps[4][0], "node4")
    wait_for(
        lambda: any(r[1] == "node4" for r in d.query("show cluster", user="postgres")),
        120,
        "node4 joins",
    )
    d.follow(remove)
    d.wait_members("node2", "node3", "node4")
    d.follow(scrape)
    d.wait_scraped("node2", "node3", "node4")


def deploy_and_replace(d, capture):
    for step in d.steps[:9]:
        for block in step:
            d.follow(block)
    d.wait_members("node1", "node2", "node3")
    d.wait_scraped("node1", "node2", "node3")
    check(d.refuses(password="wrong"), "a wrong password is accepted")
    check(
        d.refuses(sslmode="disable", channel_binding="disable"), "plaintext is accepted"
    )
    equal(d.query("select host(inet_client_addr())"), [("10.0.0.100",)])

    d.gateways = [None]  # Workload's clients know only the balancer.
    Writer.text = ROW_TEXT
    load = Workload(d, writers=8, timeout="20s")
    load.wait_more(2000)
    replace_node1(d, load)
    for name in ("gateway1", "gateway2"):
        m = d.machines[name]
        m.shell("systemctl restart skaidb-gateway")
        wait_for(
            lambda: d.machines["balancer"].can(
                "curl -sf --cacert ca.crt https://%s:7480/readyz" % m.address
            ),
            60,
            "it is ready",
        )
        load.wait_more(2000)
    # Now the replacement must hold its share: no majority exists without it.
    d.machines.pop("node2").destroy()
    load.wait_all_writers()
    load.wait_more(500)
    load.stop()
    load.verify()
    equal(d.query("select distinct t from load"), [(ROW_TEXT,)])

    capture.end(d.machines["node3"])
    for text in (
        ROW_TEXT,
        "insert into",
        d.secret("app.password"),
        "Authorization",
        d.secret("cluster.key"),
    ):
        check(not capture.contains(text), "the capture shows", text)
    print("   %d MB captured" % (os.path.getsize(capture.path) >> 20))


@claim
def the_deployment_page_gives_a_cluster_that_survives_a_lost_node():
    capture = Capture()
    with Deployment() as d:
        try:
            deploy_and_replace(d, capture)
        except Exception:
            machines.destroy_all(show_logs=True)
            raise
        finally:
            d.gateways = []
            capture.tcpdump.kill()


own_network()
machines.make_bridge("10.0.0.100")
try:
    main(after=machines.destroy_all)
finally:
    machines.destroy_all()
