"""A real etcd, kube-apiserver and kube-controller-manager on loopback, with Helm and
kubectl. Use it after hosts.own_network(), where all ports are free."""
import contextlib
import functools
import http.client
import json
import os
import secrets
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
import time

from container_engine import BRIDGE
from hosts import sh
from lib import TOP
from claims import Failed, wait_for

PORT = 6443
# The others need machines, or only cost processor time.
CONTROLLERS = ("statefulset,deployment,replicaset,job,disruption,serviceaccount,"
               "pvc-protection")


def install():
    """Returns the directory of the programs, or "". It may need the network."""
    if "SKAIDB_KUBERNETES_BIN" not in os.environ:
        os.environ["SKAIDB_KUBERNETES_BIN"] = subprocess.run(
            [os.path.join(TOP, "regress", "lib", "kubernetes")], text=True,
            stdout=subprocess.PIPE).stdout.strip()
    return os.environ["SKAIDB_KUBERNETES_BIN"]


def make_certificate(folder, name, *hosts):
    sh(os.path.join(TOP, "contrib", "make-certificates"), folder, name, *hosts)
    return os.path.join(folder, name)


def forward(port):
    """As kube-proxy does, lets pods reach a port of loopback at the bridge."""
    def copy(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def relay(client):
        with client, contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", port)) as server:
            for s in client, server:
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=copy, args=(client, server), daemon=True).start()
            copy(server, client)

    def accept(listener):
        while True:
            threading.Thread(target=relay, args=listener.accept()[:1],
                             daemon=True).start()
    threading.Thread(target=accept, args=(socket.create_server((BRIDGE, port)),),
                     daemon=True).start()


class Refused(Failed):
    def __init__(self, status, text):
        super().__init__("%d: %s" % (status, text))
        self.status = status


class ControlPlane:
    def __init__(self):
        self.folder = tempfile.mkdtemp(prefix="skaidb-kubernetes.")
        self.processes, self.token = [], secrets.token_hex(16)
        self.links = threading.local()
        self.ca = self.path("ca.crt")

    def path(self, name):
        return os.path.join(self.folder, name)

    def launch(self, name, *options):
        with open(self.path(name + ".log"), "w") as log:
            self.processes.append(subprocess.Popen(
                [os.path.join(install(), name), *options], stdout=log, stderr=log,
                stdin=subprocess.DEVNULL, env={"GOGC": "400"}))

    def start(self):
        server = make_certificate(self.folder, "server", "127.0.0.1", BRIDGE)
        self.tls = ssl.create_default_context(cafile=self.ca)
        with open(self.path("tokens"), "w") as f:
            f.write("%s,admin,admin,system:masters\n" % self.token)
        with open(self.path("config"), "w") as f:
            json.dump({
                "apiVersion": "v1", "kind": "Config", "current-context": "test",
                "clusters": [{"name": "test", "cluster": {
                    "server": "https://127.0.0.1:%d" % PORT,
                    "certificate-authority": self.ca}}],
                "users": [{"name": "test", "user": {"token": self.token}}],
                "contexts": [{"name": "test",
                              "context": {"cluster": "test", "user": "test"}}]}, f)
        etcd, peer = "http://127.0.0.1:2379", "http://127.0.0.1:2380"
        self.launch("etcd", "--data-dir=" + self.path("etcd"),
                    "--listen-client-urls=" + etcd, "--advertise-client-urls=" + etcd,
                    "--listen-peer-urls=" + peer, "--initial-cluster=default=" + peer,
                    "--initial-advertise-peer-urls=" + peer)
        self.launch("kube-apiserver", "--etcd-servers=" + etcd,
                    "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
                    "--secure-port=%d" % PORT, "--endpoint-reconciler-type=none",
                    "--tls-cert-file=%s.crt" % server,
                    "--tls-private-key-file=%s.key" % server,
                    "--token-auth-file=" + self.path("tokens"),
                    "--authorization-mode=RBAC", "--enable-priority-and-fairness=false",
                    "--service-cluster-ip-range=10.1.0.0/24",
                    "--service-account-issuer=https://127.0.0.1",
                    "--service-account-key-file=%s.crt" % server,
                    "--service-account-signing-key-file=%s.key" % server)
        wait_for(self.is_ready, 300, "the API server is ready", 0.5)
        self.launch("kube-controller-manager", "--kubeconfig=" + self.path("config"),
                    "--secure-port=0", "--bind-address=127.0.0.1",
                    "--leader-elect=false", "--controllers=" + CONTROLLERS)

    def check_running(self):
        for p in self.processes:
            if p.poll() is not None:
                log = self.path(os.path.basename(p.args[0]) + ".log")
                raise Failed(sh("tail", log))

    def is_ready(self):
        self.check_running()
        try:
            return self.call("GET", "/readyz") == b"ok"
        except (OSError, Refused):
            return False

    def stop(self):
        for p in self.processes:
            p.kill()
            p.wait()
        shutil.rmtree(self.folder)

    def call(self, method, path, body=None):
        # The server closes idle connections, so only a recent one is used again.
        link, used = vars(self.links).pop("last", (None, 0))
        if not link or time.monotonic() > used + 20:
            link = http.client.HTTPSConnection("127.0.0.1", PORT, context=self.tls,
                                               timeout=60)
        kind = "merge-patch+json" if method == "PATCH" else "json"
        link.request(method, path, body and json.dumps(body), {
            "Authorization": "Bearer " + self.token,
            "Content-Type": "application/" + kind})
        reply = link.getresponse()
        text = reply.read()
        self.links.last = link, time.monotonic()
        if reply.status >= 300:
            raise Refused(reply.status, text.decode())
        return json.loads(text) if text.startswith(b"{") else text

    def command(self, namespace, name):
        """Helm or kubectl as a function."""
        return functools.partial(
            sh, "env", "-i", "HOME=" + self.folder, "KUBECONFIG=" + self.path("config"),
            os.path.join(install(), name), "--namespace=" + namespace)
