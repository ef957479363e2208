"""Stands in for Kubernetes's kubelet, scheduler and DNS: it runs the commands and
probes of pods in container_engine.py. It applies no limit, affinity or network policy.
To save time, it probes a pod that is not ready each second."""
import base64
import collections
import contextlib
import http.client
import itertools
import os
import re
import signal
import ssl
import threading
import time

from container_engine import BRIDGE, Container
from control_plane import PORT, Refused
from claims import check

ZONE = "topology.kubernetes.io/zone"
TIME = "2020-01-01T00:00:00Z"
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # as the kubelet's probes are
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE


class Pod(Container):
    """`files` maps ("secret" or "configMap", name) to a dictionary of texts, and
    `claims` maps names to directories. A missing entry raises KeyError."""

    def __init__(self, engine, name, metadata, spec, files, claims):
        self.pod, self.files, self.written = spec, files, {}
        self.spec, = spec["containers"]
        env = self.variables(metadata)
        self.sources = {
            v["name"]: claims[v["persistentVolumeClaim"]["claimName"]]
            if "persistentVolumeClaim" in v else engine.volume()
            for v in spec["volumes"]}
        self.refresh()
        volumes = {mount["mountPath"]: self.sources.get(mount["name"])
                   for mount in self.spec["volumeMounts"]}
        super().__init__(engine, name, env, volumes, self.spec.get("args"),
                         "%(runAsUser)d:%(runAsGroup)d" % spec["securityContext"])
        if "command" in self.spec:
            self.argv = self.spec["command"] + self.spec.get("args", [])
        self.argv = ["setsid", *self.argv]  # as container runtimes do

    def variables(self, metadata):
        fields = {"metadata.name": metadata["name"],
                  "metadata.labels['%s']" % ZONE: metadata["labels"].get(ZONE, "")}
        env = {}
        for variable in self.spec.get("env", []):
            source = variable.get("valueFrom", {})
            if "fieldRef" in source:
                value = fields[source["fieldRef"]["fieldPath"]]
            elif key := source.get("configMapKeyRef"):
                value = self.files["configMap", key["name"]][key["key"]]
            else:
                value = re.sub(r"\$\$|\$\((\w+)\)",
                               lambda m: env[m[1]] if m[1] else "$",
                               variable.get("value", ""))
            env[variable["name"]] = value
        return env

    def refresh(self):
        """Brings the mounted secrets and config maps up to date."""
        for volume, kind in itertools.product(self.pod["volumes"],
                                              ("secret", "configMap")):
            if not (source := volume.get(kind)):
                continue
            key = kind, source.get("secretName") or source["name"]
            if source.get("optional") and key not in self.files:
                continue
            texts = self.files[key]
            if "items" in source:
                texts = {item["path"]: texts[item["key"]] for item in source["items"]}
            for name, text in texts.items():
                path = os.path.join(self.sources[volume["name"]], name)
                if self.written.get(path) != text:
                    with open(path + ".new", "w") as f:
                        f.write(text)
                        os.fchown(f.fileno(), 0, self.pod["securityContext"]["fsGroup"])
                        os.fchmod(f.fileno(), source.get("defaultMode", 0o644))
                    os.rename(path + ".new", path)
                    self.written[path] = text

    def passes(self, probe):
        if probe not in self.spec:
            return True
        get = self.spec[probe]["httpGet"]
        port, = (p["containerPort"] for p in self.spec["ports"]
                 if p["name"] == get["port"])
        where = self.address, port
        seconds = self.spec[probe].get("timeoutSeconds", 1)
        link = (http.client.HTTPSConnection(*where, timeout=seconds, context=UNVERIFIED)
                if get.get("scheme") == "HTTPS"
                else http.client.HTTPConnection(*where, timeout=seconds))
        try:
            link.request("GET", get["path"])
            return link.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
        finally:
            link.close()

    def ready(self):
        return self.passes("readinessProbe")


class Worker(threading.Thread):
    """Runs one pod until the API server's object is gone."""

    def __init__(self, kubelet, manifest):
        super().__init__(daemon=True)
        self.kubelet, self.manifest = kubelet, manifest
        self.metadata, self.spec = manifest["metadata"], manifest["spec"]
        self.name, self.labels = self.metadata["name"], self.metadata["labels"]
        self.address = "10.0.0.%d" % next(kubelet.addresses)
        self.pod = self.reported = None
        self.ending = self.is_ready = self.has_started = self.is_final = False
        self.restarts = self.failures = 0
        self.restart_at = self.alive_at = self.probed_at = 0
        # While it is set, the pod's machine is dead, and its status stays as it was.
        self.frozen, self.lock = False, threading.Lock()

    def call(self, method, path, body):
        with contextlib.suppress(Refused):
            self.kubelet.call(method, "pods/" + self.name + path, body)

    def create(self):
        kubelet, name = self.kubelet, self.name
        if "subdomain" in self.spec:
            name = "%(hostname)s.%(subdomain)s" % self.spec
            ordinal = int(self.name.split("-")[-1])
            self.labels = {**self.labels, ZONE: "abc"[ordinal % 3]}
        pod = Pod(kubelet.engine, name, {**self.metadata, "labels": self.labels},
                  self.spec, kubelet.files, kubelet.claims)
        pod.env.update(KUBERNETES_SERVICE_HOST=BRIDGE,
                       KUBERNETES_SERVICE_PORT=str(PORT))
        account = "/var/run/secrets/kubernetes.io/serviceaccount"
        if account in pod.volumes:
            pod.volumes[account] = kubelet.account(self.spec["serviceAccountName"])
        if other := kubelet.images[pod.spec["image"].split(":")[-1]]:
            pod.volumes["/opt/image"] = other
            pod.env["PATH"] = "/opt/image:" + pod.env["PATH"]
        return pod

    def log(self):
        return self.pod.log() if self.pod and self.pod.process else ""

    def runs(self):
        return self.pod and self.pod.host and self.pod.process.poll() is None

    def report(self, phase, state):
        status = {
            "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}],
            "conditions": [{"type": "Ready", "status": str(self.is_ready)}],
            "containerStatuses": [{
                "name": self.spec["containers"][0]["name"], "ready": self.is_ready,
                "restartCount": self.restarts, "image": "", "imageID": "",
                "state": {"running": None, "waiting": None, "terminated": None,
                          **state}}]}
        if repr(status) != self.reported:
            self.reported = repr(status)
            status["conditions"][0]["lastTransitionTime"] = time.strftime(
                "%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self.call("PATCH", "/status", {"status": status})

    def probe(self):
        pod = self.pod
        readiness = pod.spec.get("readinessProbe")
        if self.is_ready and not (readiness and time.monotonic()
                                  > self.probed_at + readiness["periodSeconds"]):
            return
        self.probed_at = time.monotonic()
        self.has_started = self.has_started or pod.passes("startupProbe")
        passed = self.has_started and pod.ready()
        self.failures = 0 if passed else self.failures + 1
        self.is_ready = passed or (self.is_ready
                                   and self.failures < readiness["failureThreshold"])
        if passed or not self.has_started or pod.passes("livenessProbe"):
            self.alive_at = time.monotonic()
        else:
            probe = pod.spec["livenessProbe"]
            check(time.monotonic() - self.alive_at
                  < probe["periodSeconds"] * probe["failureThreshold"],
                  self.name, "fails its liveness probe")
        self.report("Running", {"running": {"startedAt": TIME}})

    def step(self):
        try:
            self.pod = self.pod or self.create()
            self.pod.refresh()
        except KeyError as missing:
            if not self.pod:
                return self.report("Pending", {"waiting": {"reason": str(missing)}})
        if self.runs():
            return self.probe()
        if self.pod.host:
            code = self.pod.wait()
            self.is_ready = self.has_started = False
            self.is_final = self.spec["restartPolicy"] == "Never"
            if self.is_final:
                return self.report("Failed" if code else "Succeeded",
                                   {"terminated": {"exitCode": code}})
            self.restarts += 1
            self.restart_at = time.monotonic() + 10
            self.report("Running", {"waiting": {"reason": "CrashLoopBackOff"}})
        elif not self.is_final and time.monotonic() >= self.restart_at:
            self.is_ready = False
            self.pod.start(self.address, resolvable=False)

    def end(self):
        if self.runs():
            self.kubelet.stopping(self)
        self.is_ready = False
        limit = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        if self.runs() and (pid := self.pod.pid()):
            os.kill(pid, signal.SIGTERM)
            while self.runs() and time.monotonic() < limit and self.kubelet.is_on:
                time.sleep(0.1)
        if self.pod:
            self.pod.kill()
        self.call("DELETE", "", {"gracePeriodSeconds": 0,
                                 "preconditions": {"uid": self.metadata["uid"]}})

    def run(self):
        with self.kubelet.recording_errors():
            self.call("POST", "/binding", {"metadata": {"name": self.name},
                                           "target": {"name": "machine"}})
            while self.kubelet.is_on:
                with self.lock:
                    if self.ending and not self.frozen:
                        return self.end()
                    if not self.frozen:
                        self.step()
                time.sleep(1)

    def fail_machine(self):
        with self.lock:
            self.frozen, self.has_started, self.probed_at = True, False, 0
            self.pod.kill()

    def mark_unready(self):
        """As Kubernetes does when a machine has not reported for some time."""
        self.is_ready = False
        self.report("Running", {"running": {"startedAt": TIME}})


class Kubelet(threading.Thread):
    """Runs the pods of one namespace. `images` maps the tags of images to directories
    of programs that replace the built ones, or to None."""
    addresses = itertools.cycle(range(1, 250))

    def __init__(self, engine, plane, namespace, images):
        super().__init__(daemon=True)
        self.engine, self.plane, self.namespace = engine, plane, namespace
        self.images, self.files, self.claims, self.workers = images, {}, {}, {}
        self.directories = collections.defaultdict(engine.volume)
        self.is_on, self.errors, self.hosts = True, [], None
        self.stopping = lambda worker: None  # is called before a pod gets SIGTERM
        engine.volume()  # so that the threads do not each create the engine's folder
        self.start()

    def call(self, method, path, body=None):
        return self.plane.call(
            method, "/api/v1/namespaces/%s/%s" % (self.namespace, path), body)

    def items(self, kind):
        return self.call("GET", kind)["items"]

    def account(self, name):
        token = self.call("POST", "serviceaccounts/%s/token" % name, {"spec": {}})
        with open(self.plane.ca) as ca:
            return self.engine.volume({"token": token["status"]["token"],
                                       "namespace": self.namespace,
                                       "ca.crt": ca.read()})

    @contextlib.contextmanager
    def recording_errors(self):
        try:
            yield
        except Exception as e:
            self.errors.append(e)
            raise

    def read_volumes(self):
        for item in self.items("configmaps"):
            self.files["configMap", item["metadata"]["name"]] = item.get("data", {})
        for item in self.items("secrets?fieldSelector=type%3DOpaque"):
            self.files["secret", item["metadata"]["name"]] = {
                k: base64.b64decode(v).decode() for k, v in item["data"].items()}
        self.claims = {
            item["metadata"]["name"]: self.directories[item["metadata"]["uid"]]
            for item in self.items("persistentvolumeclaims")}

    def synchronize(self):
        pods = {pod["metadata"]["uid"]: pod for pod in self.items("pods")}
        self.read_volumes()
        services = {s["metadata"]["name"]: s["spec"] for s in self.items("services")}
        workers = {uid: w for uid, w in self.workers.items()
                   if w.is_alive() or uid in pods}
        for uid in pods.keys() - workers.keys():
            workers[uid] = Worker(self, pods[uid])
            workers[uid].start()
        self.workers, records = workers, {}
        for uid, w in workers.items():
            w.ending = uid not in pods or "deletionTimestamp" in pods[uid]["metadata"]
            service = services.get(w.spec.get("subdomain"))
            if (service and w.pod and service["selector"].items() <= w.labels.items()
                    and (w.is_ready or service.get("publishNotReadyAddresses"))):
                records[w.pod.name] = w.address
        # The engine's DNS server is a thread of this busy program, so it answers late.
        lines = "127.0.0.1 localhost\n" + "".join(sorted(
            "%s %s\n" % (address, name) for name, address in records.items()))
        if lines != self.hosts:
            image, self.hosts = self.engine.image, lines
            image.write("/etc/hosts.new", lines)
            os.rename(image.root + "/etc/hosts.new", image.root + "/etc/hosts")

    def run(self):
        with self.recording_errors():
            while self.is_on:
                self.synchronize()
                time.sleep(1)

    def stop(self):
        self.is_on = False
        self.join()
        for w in self.workers.values():
            w.join()
