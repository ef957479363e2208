#!/usr/bin/python3
"""The Helm chart and the plain manifests under Kubernetes's own API server and
controllers. kubelet.py runs the pods, and each claim has a namespace of its own."""
import itertools
import json
import os
import shutil
import subprocess
import tempfile
import threading
import urllib.parse
import urllib.request

from container_engine import BRIDGE, FILES, Engine
from control_plane import PORT, ControlPlane, forward, install, make_certificate
from hosts import own_network, sh
from kubelet import Kubelet
from lib import TOP, main, program
from claims import CannotRun, Failed, check, claim, equal, wait_for

import psycopg2
import backup_lib
import s3_lib
import standby_lib
import yaml

CHART, PLAIN = os.path.join(FILES, "chart"), os.path.join(FILES, "kubernetes")
RELEASE_0_4_0 = "5aae74784c99bba790f8ddf57497dea93dd3e276"
PASSWORD = "it's \"$ecret\" \\"
SMALL = {"storage.cache": "64MB", "storage.threads": 2}
QUICK = {"controller": {"intervalSeconds": 2},
         "nodes": {"minReadySeconds": 1, "settings": SMALL},
         "gateways": {"replicas": 1, "settings": {"threads": 1, "drain_delay": "1s"}}}
FILL = ("create table t (n int primary key, text text);"
        "insert into t select -n, md5(n::text) from generate_series(1, 2000) n;")
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
numbers, plane, sites = itertools.count(1), None, []


def failure(function, *arguments, **more):
    try:
        function(*arguments, **more)
    except (Failed, psycopg2.Error) as e:
        return str(e)
    raise Failed("%r has succeeded" % (arguments,))


def render(*options):
    if not install():
        raise CannotRun("it needs micromamba, to install Helm")
    return sh(os.path.join(install(), "helm"), "template", "skaidb", CHART, *options)


class Site:
    """A namespace with the secrets of the manual."""

    def __init__(self, images=None):
        global plane
        if not install():
            raise CannotRun("it needs micromamba, to install Kubernetes and Helm")
        if not plane:
            plane = ControlPlane()
            plane.start()
        self.name = "site-%d" % next(numbers)
        plane.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": self.name,
            "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.kubectl = plane.command(self.name, "kubectl")
        self.helm = plane.command(self.name, "helm")
        self.kubelet = Kubelet(engine, plane, self.name, {
            "skaidb": None, "latest": None, "next": None, **(images or {})})
        sites.append(self)
        self.folder, self.sslmode, self.writer = engine.volume(), "verify-full", None
        self.put("secrets", "skaidb", {"cluster.key": "5a" * 32, "password": PASSWORD})
        self.put("configmaps", "skaidb-initdb", {"1.sql": FILL})
        self.issue_certificate()
        # Each node that was stopped, with the other nodes that were not ready then.
        self.stops = []
        self.kubelet.stopping = self.record_stop

    def put(self, kind, name, texts):
        body = {"metadata": {"name": name},
                "stringData" if kind == "secrets" else "data": texts}
        if any(x["metadata"]["name"] == name for x in self.kubelet.items(kind)):
            self.kubelet.call("PATCH", kind + "/" + name, body)
        else:
            self.kubelet.call("POST", kind, body)

    def issue_certificate(self, *more):
        make_certificate(self.folder, "tls", "skaidb", *more,
                         *("skaidb-node-%d.skaidb-node" % i for i in range(32)))
        self.put("secrets", "skaidb-tls", {
            name: sh("cat", os.path.join(self.folder, name))
            for name in ("tls.crt", "tls.key", "ca.crt")})

    def file(self, content):
        with tempfile.NamedTemporaryFile("w", dir=self.folder, delete=False) as f:
            json.dump(content, f)
        return f.name

    def deploy(self, *options, values=None):
        self.helm("upgrade", "--install", "skaidb", CHART, "-f", self.file(QUICK),
                  "-f", self.file(values or {}), *options)

    def pods(self, component):
        return sorted((w for w in self.kubelet.workers.values() if w.is_alive()
                       and w.labels.get("app.kubernetes.io/component") == component),
                      key=lambda w: w.name)

    def record_stop(self, worker):
        if worker in (nodes := self.pods("node")):
            self.stops.append((worker.name, [
                w.name for w in nodes if w is not worker and not w.is_ready]))

    def wait(self, condition, what):
        def holds():
            plane.check_running()
            check(not self.kubelet.errors, *self.kubelet.errors)
            for w in self.kubelet.workers.values():
                check(w.restarts < 4 or w.spec["containers"][0]["image"].endswith(
                    ":broken"), w.name, "keeps failing")
                check("the setup is incomplete" not in w.log(), "the setup has failed")
            return condition()
        try:
            return wait_for(holds, 600, what, 1)
        except Failed as e:
            raise Failed("\n".join([str(e), *(
                "-- %s, ready: %s\n%s" % (w.name, w.is_ready, w.log()[-1500:])
                for w in self.kubelet.workers.values())]))

    def log(self, component):
        return "".join(w.log() for w in self.pods(component))

    def wait_log(self, text, component="controller"):
        self.wait(lambda: text in self.log(component), component + " logs " + text)

    def workload(self, path):
        return plane.call("GET", "/apis/apps/v1/namespaces/%s/%s" % (self.name, path))

    def wait_rollout(self, nodes=3):
        def is_complete(path, count=None):
            found = self.workload(path)
            status, count = found["status"], count or found["spec"]["replicas"]
            return status.get("observedGeneration") == found["metadata"]["generation"] \
                and all(status.get(key) == count
                        for key in ("replicas", "readyReplicas", "updatedReplicas"))
        self.wait(lambda: is_complete("statefulsets/skaidb-node", nodes)
                  and is_complete("deployments/skaidb-gateway"), "the rollout is over")

    def ask(self, sql, host="skaidb", **login):
        """Through a ready pod of the service."""
        ready = [w for w in self.pods("gateway") if w.is_ready and not w.ending]
        if not ready:
            raise psycopg2.OperationalError("no gateway is ready")
        c = psycopg2.connect(**{
            "host": host, "hostaddr": ready[0].address, "port": 5432,
            "user": "postgres", "dbname": "postgres", "password": PASSWORD,
            "connect_timeout": 30,
            "sslmode": self.sslmode, "sslrootcert": self.folder + "/ca.crt", **login})
        try:
            c.autocommit = True
            cursor = c.cursor()
            cursor.execute(sql)
            return cursor.fetchall() if cursor.description else None
        finally:
            c.close()

    def wait_rows(self, sql, rows, **login):
        def has_them():
            try:
                return self.ask(sql, **login) == rows
            except psycopg2.Error:
                return False
        self.wait(has_them, "%s gives %r" % (sql, rows))

    def wait_members(self, count):
        self.wait_rows("select alias, state, moves from skaidb.cluster order by 1",
                       [("skaidb-node-%d" % i, "up", 0) for i in range(count)])

    def claims(self):
        return sorted(self.kubelet.claims)

    def close(self):
        if self.writer:
            self.writer.stop()
        self.kubelet.stop()


class Writer(threading.Thread):
    """Inserts rows, and connects again when its gateway is replaced."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site, self.done = site, threading.Event()
        self.acknowledged, self.errors = set(), []
        site.writer = self
        self.start()

    def run(self):
        for n in itertools.count(1):
            try:
                self.site.ask("insert into t values (%d)" % n)
                self.acknowledged.add(n)
            except psycopg2.Error as e:
                # A slow node can leave an outcome unknown. A lost quorum is 57P03.
                if e.pgcode not in (None, "57P01", "40003"):
                    self.errors.append(e)
            if self.done.wait(0.5):
                return

    def stop(self):
        self.done.set()
        self.join()

    def wait_progress(self):
        goal = len(self.acknowledged) + 8
        self.site.wait(lambda: len(self.acknowledged) >= goal, "writes go on")

    def verify(self):
        self.wait_progress()
        self.stop()
        equal(self.errors, [])
        stored = {n for n, in self.site.ask("select n from t")}
        equal((self.acknowledged | set(range(-2000, 0))) - stored, set(), "lost rows")


def one_at_a_time(*ordinals):
    return [("skaidb-node-%d" % i, []) for i in ordinals]


# ---- without a control plane ----

@claim
def the_plain_manifests_are_those_of_the_chart():
    render()
    made = sh("env", "PATH=%s:%s" % (install(), os.environ["PATH"]),
              os.path.join(TOP, "contrib", "dev", "manifests"))
    check(made == sh("cat", os.path.join(PLAIN, "skaidb.yaml")),
          "they are out of date; see contrib/dev/manifests")


@claim
def the_chart_knows_the_options_of_the_programs():
    for kind, name in ("node", "skaidb-storage"), ("gateway", "skaidb-gateway"):
        equal(sh("cat", os.path.join(CHART, "files", kind + "-options")),
              sh(os.path.join(TOP, "contrib", "dev", "chart-options"), program(name)),
              "see contrib/dev/chart-options")


@claim
def bad_values_are_refused_with_a_reason():
    render()
    for values, reason in (
            ("nodes.replicas=2", "must be 0, or from 3"),
            ("nodes.replicas=33", "must be 0, or from 3"),
            ("nodes.replica=4", "replica"), ("tls.cluster=off", "required"),
            (r"settings.storage\.cahce=1GB", 'no option "storage.cahce"'),
            ("nodes.settings.drain_delay=1s", 'a node has no option "drain_delay"'),
            ("volumes[0].name=data", "that of the nodes' claims"),
            ("monitoring.rules=a: b: c", "monitoring.rules"),
            ("backup.schedule=@daily", "needs backup.to"),
            ("restore.until=2027-01-01", "need restore.from"),
            ("restore.from=s3://b/a,restore.standby=west", "same address"),
            ("restore.from=s3://b/a,backup.archive=s3://b/a/", "new address")):
        message = failure(render, "--set", values)
        check(reason in message.split("Error", 1)[1], message)


@claim
def the_operators_objects_have_the_alert_rules_and_their_jobs():
    alerts = os.path.join(TOP, "contrib", "monitoring", "alerts.yml")
    objects = list(yaml.safe_load_all(render(
        "--set=monitoring.podMonitor=true", "--set-file=monitoring.rules=" + alerts)))
    equal([x["spec"] for x in objects if x["kind"] == "PrometheusRule"],
          [yaml.safe_load(sh("cat", alerts))])
    equal({x["spec"]["selector"]["matchLabels"]["app.kubernetes.io/component"]:
           x["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"]
           for x in objects if x["kind"] == "PodMonitor"},
          {"gateway": "skaidb-gateway", "node": "skaidb-storage"})


# ---- updates and scaling ----

@claim
def an_update_that_waits_outlasts_a_change_of_the_cluster_key():
    site = Site()
    site.deploy()
    site.wait_rollout()
    site.wait_members(3)
    site.ask("create table single (n int primary key) with (nodes = ['skaidb-node-2'])")
    site.deploy("--set=nodes.settings.log_level=info")
    site.wait_log("skaidb-node-2 may not stop yet: some of its shards have fewer")
    for step, text in enumerate(("6b" * 32 + " previous " + "5a" * 32, "6b" * 32), 1):
        site.put("secrets", "skaidb", {"cluster.key": text})
        site.wait(lambda: all(w.log().count("cluster_key_reloaded") == step
                              for w in site.pods("node") + site.pods("gateway")),
                  "all pods have read the key file")
    site.wait_rows("drop table if exists single", None)
    site.wait_log("replacing skaidb-node-2")


@claim
def an_update_replaces_no_second_pod_while_one_is_down():
    site = Site({"broken": engine.volume({"skaidb-storage": "#!/bin/sh\nexit 1\n"})})
    os.chmod(site.kubelet.images["broken"], 0o755)
    site.deploy()
    site.wait_rollout()
    site.wait_members(3)
    writer = Writer(site)

    # At first Kubernetes still takes the pod for ready, so only skaidb can tell.
    down = site.pods("node")[0]
    down.fail_machine()
    site.deploy("--set=image=skaidb:next")
    site.wait_log("skaidb-node-2 may not stop yet: node skaidb-node-0 is down")
    writer.wait_progress()
    down.mark_unready()
    site.wait_log("the update waits for skaidb-node-0")
    writer.wait_progress()
    equal([w.ending for w in site.pods("node")], [True, False, False])
    down.frozen = False
    site.wait_rollout()
    equal(site.stops, one_at_a_time(2, 1))

    # A table that would be unavailable holds the update back, unless the user consents.
    site.ask("create table single (n int primary key) with (nodes = ['skaidb-node-2'])")
    site.deploy("--set=image=skaidb:broken")
    site.wait_log("skaidb-node-2 may not stop yet: some of its shards have fewer")
    equal(len(site.stops), 2)
    consent = "--set=controller.interruptUnprotectedTables=true"
    site.deploy("--set=image=skaidb:broken", consent)

    # A release that does not start costs one pod, and going back repairs it.
    site.wait(lambda: any(w.restarts for w in site.pods("node")), "a node has crashed")
    writer.wait_progress()
    site.deploy("--set=image=skaidb:next", consent)
    site.wait_rollout()
    equal(site.stops, one_at_a_time(2, 1, 2))
    writer.verify()


@claim
def scaling_down_drains_each_node_before_its_pod_stops():
    site = Site()
    site.deploy("--set=nodes.replicas=5")
    site.wait_rollout(5)
    site.wait_members(5)
    site.ask("select skaidb.split('t', 10)")
    site.wait_rows("select min(groups) > 1, sum(moves) from skaidb.cluster",
                   [(True, 0)])
    writer = Writer(site)
    for command in (["scale", "--replicas=3"], ["scale", "--replicas=0"],
                    ["patch", "-p", '{"spec": {"replicas": 4}}']):
        check("must be drained" in failure(
            site.kubectl, *command, "statefulset/skaidb-node"))

    site.ask("create table pinned with (nodes = ['skaidb-node-4']) as select 7 as n")
    site.deploy()
    site.wait_log("tables are pinned to it")
    site.deploy("--set=nodes.replicas=5")
    site.wait_log("cancelling the removal of skaidb-node-4")
    site.ask("alter table pinned reset (nodes)")
    site.wait_members(5)

    # Only the node that is alone in its zone shares every group of the last one.
    site.wait_rows("select count(*) > 0 from skaidb.shards where strpos(nodes::text,"
                   " 'node-4') > 0 and strpos(nodes::text, 'node-2') > 0", [(True,)])
    down = site.pods("node")[2]
    down.fail_machine()
    site.deploy()
    site.wait_log("skaidb-node-4 may not stop yet: node skaidb-node-2 is down")
    equal((site.stops, len(site.pods("node"))), ([], 5))
    listed = []
    site.kubelet.stopping = lambda w: listed.extend(
        site.ask("select alias from skaidb.cluster where alias = '%s'" % w.name))
    down.frozen = False
    # The next controller finds out from the claims what is left to do.
    site.wait(lambda: len(site.claims()) == 4, "the first claim is gone")
    site.kubectl("delete", "pod", site.pods("controller")[0].name, "--wait=false")
    site.wait(lambda: len(site.claims()) == 3, "the second claim is gone")
    site.wait_rollout(3)
    equal(listed, [], "members whose pods were stopped")
    equal(site.ask("select alias, state from skaidb.cluster order by 1"),
          [("skaidb-node-%d" % i, "up") for i in range(3)])
    equal(site.ask("select n from pinned"), [(7,)])
    site.wait_rows("select survives from skaidb.survival where name = 't'", [("zone",)])

    site.deploy("--set=nodes.replicas=4")
    site.wait_rows("select state from skaidb.cluster where alias = 'skaidb-node-3'",
                   [("up",)])
    writer.verify()


# ---- security and monitoring ----

def start_prometheus(site):
    """Returns its address. It has only what the config map's comment asks for."""
    mounts = {"skaidb-prometheus": "configMap", "skaidb-tls": "secret",
              "skaidb-monitoring": "secret"}
    site.kubectl("create", "role", "pods", "--verb=list,watch", "--resource=pods")
    site.kubectl("create", "rolebinding", "pods", "--role=pods",
                 "--serviceaccount=%s:default" % site.name)
    model = site.pods("node")[0].spec
    site.kubelet.call("POST", "pods", {
        "metadata": {"name": "prometheus",
                     "labels": {"app.kubernetes.io/name": "prometheus",
                                "app.kubernetes.io/component": "prometheus"}},
        "spec": {
            "securityContext": model["securityContext"],
            "containers": [{
                "name": "prometheus", "image": "prometheus",
                "securityContext": model["containers"][0]["securityContext"],
                "command": ["sh", "-c",
                            "cd /tmp; (echo 'global: {scrape_interval: 5s}';"
                            "cat /etc/skaidb-prometheus/scrape.yml) >prometheus.yml;"
                            "exec prometheus --config.file=prometheus.yml "
                            "--storage.tsdb.path=data"],
                "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"}] + [
                    {"name": name, "mountPath": "/etc/" + name} for name in mounts]}],
            "volumes": [{"name": "tmp", "emptyDir": {}}] + [
                {"name": name, kind: {"name": name, "secretName": name}}
                for name, kind in mounts.items()]}})
    return site.wait(lambda: site.pods("prometheus"), "Prometheus has a pod")[0].address


def query(address, expression):
    try:
        with DIRECT.open("http://%s:9090/api/v1/query?%s" % (
                address, urllib.parse.urlencode({"query": expression})),
                timeout=10) as r:
            return {(x["metric"]["job"], x["metric"]["instance"])
                    for x in json.load(r)["data"]["result"]}
    except OSError:
        return None


@claim
def the_defaults_meet_the_checklist_and_prometheus_scrapes_every_pod():
    site = Site({"prometheus": install()})
    site.deploy()
    site.wait_rollout()
    gateway, node = site.pods("gateway")[0], site.pods("node")[0]
    check("authentication failed" in failure(site.ask, "", password="wrong"))
    check("requires SSL" in failure(site.ask, "", sslmode="disable"))
    check("no password" in failure(gateway.pod.run, "psql", "-wh", "127.0.0.1"))
    equal(gateway.pod.run("psql", "-XAtc", "show superuser_reserved_connections"), "3")
    equal(site.ask("select distinct setting from skaidb.settings "
                   "where name = 'tls.cluster'"), [("required",)])
    for pod, port in (gateway, 7480), (node, 7481):
        equal(sh("curl", "-so/dev/null", "-w%{http_code}", "--noproxy", "*", "--cacert",
                 site.folder + "/ca.crt",
                 "--resolve", "skaidb:%d:%s" % (port, pod.address),
                 "https://skaidb:%d/metrics" % port), "401")

    site.put("secrets", "skaidb-monitoring", {"password": "first\n"})
    prometheus = start_prometheus(site)
    targets = {("skaidb-gateway", gateway.name),
               *(("skaidb-storage", w.name) for w in site.pods("node"))}
    site.wait(lambda: query(prometheus, "skaidb_ready == 1") == targets,
              "Prometheus has scraped all pods")

    # Renewed secrets take effect without a restart.
    site.put("secrets", "skaidb-monitoring", {"password": PASSWORD})
    site.issue_certificate("db.example.com")
    site.wait_rows("select rolsuper from pg_roles where rolname = current_user",
                   [(False,)], host="db.example.com", user="skaidb_monitor")
    site.wait(lambda: site.log("node").count("certificate_reloaded") >= 3,
              "the nodes have reloaded")
    equal(site.stops, [])
    logs = site.log("node") + site.log("gateway") + site.log("controller")
    for word in "loopback_trusted", "key_file_permissions", PASSWORD:
        check(word not in logs, word, "is in the log")


# ---- the archive and the restore job ----

@claim
def the_chart_creates_a_standby():
    with s3_lib.MockS3(page=1000) as s3, standby_lib.Site(
            0, s3.url("a"), **s3.settings()) as primary:
        forward(s3.port)
        primary.query("create table t (n int primary key)")
        site = Site()
        site.put("secrets", "s3", {"credentials": (
            "[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n"
            % (s3_lib.KEY_ID, s3_lib.SECRET))})
        primary.query("alter role postgres password %s", (PASSWORD,))
        backup_lib.wait_archived(primary, backup_lib.now(primary))
        site.deploy(values={
            "settings": {"s3.endpoint": "http://%s:%d" % (BRIDGE, s3.port),
                         "s3.region": s3_lib.REGION},
            "backup": {"archive": s3.url("a"), "credentialsSecret": "s3"},
            "restore": {"from": s3.url("a"), "standby": "west"}})
        site.wait_rollout()
        site.wait_members(3)
        primary.query("insert into t values (1)")
        site.wait_rows("select pg_is_in_recovery(), n from t", [(True, 1)])
        primary.query("alter cluster demote")
        equal(site.ask("select pg_promote()"), [(True,)])
        site.ask("insert into t values (2)")


@claim
def the_restore_job_restores_the_archive_to_a_point_in_time():
    def site_with_store():
        site = Site()
        site.put("secrets", "s3", {"credentials": (
            "[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n"
            % (s3_lib.KEY_ID, s3_lib.SECRET))})
        site.put("secrets", "key", {"backup.key": "c3" * 32})
        return site

    def values(archive, **restore):
        return {"settings": {"s3.endpoint": "http://%s:%d" % (BRIDGE, s3.port),
                             "s3.region": s3_lib.REGION},
                "backup": {"archive": s3.url(archive), "credentialsSecret": "s3",
                           "keySecret": "key"}, "restore": restore}

    archived = ("select count(*) from skaidb.backups "
                "where kind = 'archive' and as_of > '%s'")
    with s3_lib.MockS3(page=1000) as s3:
        forward(s3.port)
        old = site_with_store()
        old.deploy(values=values("old"))
        old.wait_rollout()
        old.wait_rows(archived % "2000-01-01", [(1,)])
        old.ask("insert into t values (1, 'after the base')")
        rows = old.ask("select * from t order by n")
        (later,), = old.ask("select (now() + '1 s')::text")
        old.wait_rows(archived % later, [(1,)])
        old.ask("delete from t")
        old.wait_rows(archived % old.ask("select (now() + '1 s')::text")[0], [(1,)])
        old.close()
        engine.reset()

        # A failed restore starts no empty cluster, and can be corrected.
        new = site_with_store()
        new.deploy(values=values("new", **{"from": s3.url("mistyped")}))
        new.wait(lambda: any(w.is_final for w in new.pods("restore")), "the job fails")
        new.wait(lambda: not new.pods("node"), "no node runs")
        new.deploy(values=values("new", **{"from": s3.url("old"), "until": later}))
        new.wait_rollout()
        new.wait_members(3)
        equal(new.ask("select * from t order by n"), rows)
        new.wait_rows("select survives from skaidb.survival", [("zone",)])
        new.wait_rows(archived % later, [(1,)])
        check(s3.keys("new/"), "the new cluster has no archive")

        # Another restore leaves a cluster's data alone, and so does a stop.
        new.stops.clear()
        new.deploy(values=values("new", **{"from": s3.url("old")}))
        new.wait_log("already has data", "restore")
        equal(new.stops, [])
        new.deploy("--set=nodes.replicas=0", values=values("new"))
        new.wait(lambda: not new.pods("node"), "the nodes have stopped")
        new.deploy(values=values("new"))
        new.wait_rows("select * from t order by n", rows)


# ---- the way forward from 0.4.0 ----

def install_0_4_0():
    """That release's manifests, entry point and programs."""
    render()
    built = subprocess.run([os.path.join(TOP, "regress", "upgrade", "previous"), "10"],
                           text=True, stdout=subprocess.PIPE)
    if built.returncode == 3:
        raise CannotRun("the git history lacks release 0.4.0")
    equal(built.returncode, 0, "the build of 0.4.0")
    old = engine.volume()
    sh("git", "-C", TOP, "archive", "-o", old + "/tar",
       RELEASE_0_4_0 + ":contrib/container")
    sh("tar", "-C", old, "-xf", old + "/tar")
    shutil.copy(old + "/entrypoint", old + "/skaidb-entrypoint")
    for name in "skaidb-storage", "skaidb-gateway":
        shutil.copy(os.path.join(built.stdout.strip(), name), old)
    site = Site({"latest": old})
    site.sslmode = "prefer"
    site.kubectl("apply", "-k", old + "/kubernetes")
    site.wait_rollout()
    site.wait_members(3)
    return site, Writer(site)


def prepare(site):
    site.kubectl("patch", "statefulset", "skaidb-node", "--patch-file",
                 os.path.join(PLAIN, "from-0.4.0.patch"))


def finish_upgrade(site, writer, deploy):
    for mode in "optional", "required":
        deploy(mode)
        site.wait_rollout()
        equal(site.stops, one_at_a_time(2, 1, 0))
        site.stops.clear()
        if mode == "optional":
            equal(site.ask("select 1", sslmode="disable"), [(1,)])
        site.sslmode = "verify-full"
    check("requires SSL" in failure(site.ask, "", sslmode="disable"))
    site.ask("alter cluster set feature level 12")
    equal(site.ask("select id, level from skaidb.cluster order by 1"),
          [(1, 12), (2, 12), (3, 12)])
    equal(site.ask("select distinct setting from skaidb.settings "
                   "where name = 'tls.cluster'"), [("required",)])
    writer.verify()


@claim
def helm_takes_over_an_installation_of_0_4_0():
    site, writer = install_0_4_0()
    prepare(site)
    finish_upgrade(site, writer, lambda mode: site.deploy(
        "--take-ownership", "--force-conflicts", "--set=image=skaidb:next",
        "--set=tls.cluster=%s,tls.clients=%s" % (mode, mode)))


@claim
def the_plain_manifests_take_over_an_installation_of_0_4_0():
    site, writer = install_0_4_0()

    def apply(mode):
        folder = shutil.copytree(PLAIN, engine.volume() + "/copy")
        sh("sed", "-i", "/newTag/s/latest/next/", folder + "/kustomization.yaml")
        sh("sed", "-i", '/SKAIDB_TLS_CL/{n;s/required/%s/}; s/minReadySeconds: 30/'
           'minReadySeconds: 1/' % mode, folder + "/skaidb.yaml")
        site.kubectl("apply", "-k", folder)

    # Without the manual's steps, the nodes stay as they are.
    check("rollingUpdate" in failure(apply, "required"))
    prepare(site)
    finish_upgrade(site, writer, apply)

    # These manifests have no admission policy, so the controller undoes the change.
    site.kubectl("scale", "statefulset/skaidb-node", "--replicas=2")
    site.wait_log("scaling from 2 to 3 pods")
    site.wait_rollout()


def clean_up():
    while sites:
        sites.pop().close()
    engine.reset()


install()
own_network()
engine = Engine()
forward(PORT)
try:
    main(after=clean_up)
finally:
    try:
        clean_up()
    finally:
        if plane:
            plane.stop()
