#!/usr/bin/python3
"""The image and the Compose file under Podman, with the commands of the manual's page
on containers. The image is built from a clone of HEAD.

SKAIDB_PODMAN_DIR names a directory to keep. A later run then reuses the base and the
layers, and only the first claim builds the images again."""
import contextlib
import os
import re
import tempfile

import machines
from podman_machine import PodmanMachine
from hosts import own_network
from lib import Cluster, Workload, main
from manual_lib import blocks
from claims import Failed, check, claim, equal, wait_for

import psycopg2

SERVER_EXAMPLE, COMPOSE_EXAMPLE = (
    text for language, text in blocks("containers") if language == "sh")
BUILD, RUN = SERVER_EXAMPLE.split("\n", 1)
READY = "entrypoint: database system is ready to accept connections"
SCRIPT = "create table runs (n serial); insert into runs default values;"
NODES = "node1", "node2", "node3"


def changed(command, old, new):
    check(old in command, "the page's command lacks", old)
    return command.replace(old, new)


def connect(password, host="127.0.0.1", **more):
    c = psycopg2.connect(host=host, port=5432, user="postgres", password=password,
                         connect_timeout=10, **more)
    c.autocommit = True
    return c


def refusal(*login):
    try:
        connect(*login).close()
    except psycopg2.OperationalError as e:
        return str(e)
    raise Failed("the login succeeded")


def status_of(container, *names):
    """Returns these fields of the status of its process 1."""
    status = m.shell("docker exec %s cat /proc/1/status" % container)
    return [re.search(r"(?m)^%s:\t(\S+)" % name, status)[1] for name in names]


def build_images():
    m.build(BUILD)
    m.build(changed(BUILD, "--target drop-in -t skaidb", "-t unprivileged"))


def need_images():
    if not m.can("podman image exists unprivileged"):
        build_images()


@claim
def both_targets_build_from_a_base_that_debootstrap_made():
    build_images()
    for image, user in ("skaidb", "0"), ("unprivileged", "999"):
        run = "docker run --rm %s " % image
        equal(m.shell(run + "id -u").strip(), user)
        check(m.shell(run + "psql --version").startswith("psql (PostgreSQL) 17."))
        m.shell(run + "test ! -e /etc/skaidb -a ! -e /usr/bin/gcc")
    print("   " + ", ".join(m.shell(
        "podman --version; docker compose version; docker images skaidb "
        "--format 'an image of {{.Size}}'").splitlines()))


# ---- one server ----

class Server:
    """The container of a `docker run` like the page's."""

    def __init__(self, command):
        need_images()
        self.password = re.search(r"POSTGRES_PASSWORD=(\S+)", command)[1]
        m.write("/root/schema.sql", SCRIPT)
        self.name, self.starts = m.shell(command).strip(), 0
        self.wait_ready()

    def wait_ready(self):
        def has_logged():
            runs, log = m.inspect(self.name)["State"]["Running"], m.log(self.name)
            check(runs, "the container has ended:", log)
            return log.count(READY) == self.starts
        self.starts += 1
        wait_for(has_logged, 240, "the server is ready", 0.5)

    def start(self):
        m.shell("docker start " + self.name)
        self.wait_ready()

    def stop(self):
        """After ten seconds the engine kills the server, whose status is then 137."""
        m.shell("docker stop " + self.name)
        equal(m.inspect(self.name)["State"]["ExitCode"], 0, "the exit status")

    def add_row(self):
        """Returns the number of rows, of which the setup script has added one."""
        with contextlib.closing(connect(self.password)) as c:
            cursor = c.cursor()
            cursor.execute("insert into runs default values; select count(*) from runs")
            return cursor.fetchone()[0]


@claim
def the_run_example_serves_stops_in_time_and_keeps_its_data():
    db = Server(RUN)
    equal(db.add_row(), 2)
    for host in "127.0.0.1", m.address:
        check("authentication failed" in refusal("wrong", host))
    equal(status_of(db.name, "Name", "Uid", "CapEff"), ["skaidb", "999", "0" * 16])
    with contextlib.closing(connect(db.password, m.address)) as c:
        c.cursor().execute("begin; insert into runs default values")
        db.stop()
    db.start()
    equal(db.add_row(), 3)
    m.shell("docker kill {0}; docker wait {0}; docker rm {0}".format(db.name))
    equal(Server(RUN).add_row(), 4)


@claim
def the_default_image_needs_neither_root_nor_capabilities():
    db = Server(changed(RUN, " skaidb\n", " --cap-drop ALL --security-opt "
                        "no-new-privileges unprivileged"))
    equal(status_of(db.name, "Name", "Uid", "CapBnd", "NoNewPrivs"),
          ["skaidb", "999", "0" * 16, "1"])
    equal(db.add_row(), 2)
    with contextlib.closing(connect(db.password)):
        db.stop()
    db.start()
    equal(db.add_row(), 3)


# ---- a cluster ----

class Compose(Cluster):
    """The page's example, with a setup script."""
    folder = "/srv/skaidb/contrib/container"

    def start(self):
        need_images()
        m.shell("mkdir -p %s/initdb.d" % self.folder)
        m.write(self.folder + "/initdb.d/1.sql", SCRIPT)
        self.shown = m.shell("cd /srv/skaidb; " + COMPOSE_EXAMPLE, 600)
        self.password = m.shell(
            ". %s/.env; echo $POSTGRES_PASSWORD" % self.folder).strip()

    def stop(self):
        """The containers stay for their logs, until the claim has ended."""

    def show_logs(self):
        print(self.compose("ps -a"), self.compose("logs --tail 25"))

    def connect(self, gateway=0, **more):
        return connect(self.password, **more)

    def compose(self, arguments):
        return m.shell("cd %s; docker compose %s" % (self.folder, arguments), 600)

    def inspect(self, service):
        return m.inspect(self.compose("ps -aq " + service).strip())

    def address(self, service):
        network, = self.inspect(service)["NetworkSettings"]["Networks"].values()
        return network["IPAddress"]

    def wait_complete(self):
        """Waits until the first three nodes are up, each with all its replicas."""
        def is_complete():
            try:
                return self.query(
                    "select alias, id <= 3, state, problem from skaidb.cluster "
                    "order by 1") == [(name, True, "up", None) for name in NODES] and \
                    self.query("select max(incomplete) from skaidb.groups") == [(0,)]
            except psycopg2.Error:
                return False
        wait_for(is_complete, 240, "the cluster is complete", 0.5)


def lose_nodes(cluster, load):
    def writes_continue():
        load.wait_all_writers()
        load.wait_more(200)

    writes_continue()
    m.shell("kill -KILL %d" % cluster.inspect("node1")["State"]["Pid"])
    wait_for(lambda: cluster.inspect("node1")["RestartCount"], 60,
             "the engine restarts node1", 0.5)
    writes_continue()
    cluster.wait_complete()

    old = cluster.address("node2")
    cluster.compose("up -d --wait --force-recreate node2")
    check(cluster.address("node2") != old, "node2 has kept its address")
    writes_continue()
    cluster.wait_complete()

    cluster.compose("kill node3")  # The quorum now needs both of the others.
    writes_continue()
    cluster.compose("up -d --wait")
    cluster.wait_complete()


@claim
def the_compose_example_keeps_its_rows_when_containers_are_killed_and_recreated():
    with Compose() as cluster:
        check(all(name in cluster.shown for name in NODES), cluster.shown)
        for service in *NODES, "gateway":
            found = cluster.inspect(service)
            equal(found["State"]["Health"]["Status"], "healthy", service)
            equal(status_of(found["Id"], "Uid", "CapBnd"), ["999", "0" * 16], service)
        check("authentication failed" in refusal("wrong"))
        check("Connection refused" in refusal(cluster.password, m.address))
        cluster.wait_complete()

        cluster.gateways = [None]  # Workload's clients know only the published port.
        load = Workload(cluster, writers=4, timeout="20s", watchers=1)
        try:
            lose_nodes(cluster, load)
        finally:
            load.stop()
            cluster.gateways = []
        load.verify()

        cluster.compose("stop")
        for service in *NODES, "gateway":
            equal(cluster.inspect(service)["State"]["ExitCode"], 0, service)
        cluster.compose("down")
        equal(m.shell("docker ps -aq"), "")
        cluster.compose("up -d --wait")
        cluster.wait_complete()
        load.verify()
        equal(cluster.query("select count(*) from runs"), [(1,)])
        check("1.sql" not in cluster.compose("logs gateway"), "the setup has run again")


own_network()
work = tempfile.TemporaryDirectory(prefix="skaidb-podman.")
folder = os.path.abspath(os.environ.get("SKAIDB_PODMAN_DIR") or work.name)
machines.make_bridge("10.0.0.100")
try:
    m = PodmanMachine(folder)
    main(after=m.remove_containers)
finally:
    machines.destroy_all()
