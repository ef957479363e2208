#!/usr/bin/python3
"""Renders the Helm chart for every pair of choices of its values, and checks the
manifests without a cluster. CHART_SEED chooses other combinations."""
import collections
import functools
import itertools
import json
import os
import random
import re
import shutil
import subprocess

from control_plane import install
from lib import TOP, main
from claims import CannotRun, Failed, check, claim, equal

import yaml

CHART = os.path.join(TOP, "contrib", "container", "chart")
ZONE = "topology.kubernetes.io/zone"
# The objects that the user creates. Some names look like other types in YAML.
USERS_OBJECTS = {
    "Secret": {"db", "db-tls", "db-monitoring", "no", "010", "1e3", "2027-01-01", "off",
               "extra"},
    "ConfigMap": {"db-initdb", "42"},
    "ServiceAccount": {"default", "backups", "007"}}


def variable(name, value):
    return {"name": name, "value": value}


def from_secret(name):
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": "extra", "key": name}}}


def pod_specs(container):
    """Each touches fields that the chart sets too."""
    term = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "other"}}}
    return [
        {"serviceAccountName": "backups", "automountServiceAccountToken": True,
         "terminationGracePeriodSeconds": 90, "enableServiceLinks": True,
         "securityContext": {"runAsUser": 1000680000},
         "imagePullSecrets": [{"name": "extra"}]},
        {"affinity": {
            "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {
                "nodeSelectorTerms": [{"matchExpressions": [
                    {"key": "pool", "operator": "In", "values": ["on", "1"]}]}]}},
            "podAntiAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": [term]}},
         "topologySpreadConstraints": [
             {"topologyKey": "rack", "maxSkew": 1,
              "whenUnsatisfiable": "DoNotSchedule"},
             {"topologyKey": ZONE, "maxSkew": 2, "whenUnsatisfiable": "DoNotSchedule"}],
         "tolerations": [{"operator": "Exists"}], "serviceAccountName": "007"},
        {"volumes": [{"name": "own", "secret": {"secretName": "extra"}},
                     {"name": "tmp", "emptyDir": {"medium": "Memory"}}],
         "containers": [
             {"name": "sidecar", "image": "sidecar", "args": ["-v", "-v"],
              "volumeMounts": [{"name": "run", "mountPath": "/run"}]},
             {"name": container, "livenessProbe": {"timeoutSeconds": 9},
              "env": [variable("SKAIDB_TLS_HTTP", "off")],
              "volumeMounts": [{"name": "own", "mountPath": "/own"}]}]}]


# Each value may also have its default.
CHOICES = {
    "image": ["registry:5000/skaidb:0.6"],
    "imagePullPolicy": ["Always"],
    "imagePullSecrets": [[{"name": "no"}, {"name": "extra"}]],
    "secretName": ["no"],
    "initdbConfigMap": ["42"],
    "settings": [
        {"s3.endpoint": "http://127.0.0.1:1", "s3.role_arn": "arn:x"},
        {"tls.ca_file": "/etc/skaidb-tls/tls.crt", "tls.clients": "optional"}],
    "volumes": [[{"name": "shared", "nfs": {"server": "nas", "path": "/"}}]],
    "nodes.replicas": [0, 5],
    "nodes.maxReplicas": [5],
    "nodes.storage": ["1000000000"],
    "nodes.storageClassName": ["true"],
    "nodes.spread": [False],
    "nodes.minReadySeconds": [0],
    "nodes.resources": [{"limits": {"memory": "9Gi", "cpu": 2}}],
    "nodes.settings": [{"zone": "a", "log_level": "debug"}],
    "nodes.env": [[from_secret("SKAIDB_S3_ACCESS_KEY_ID"), variable("PORT", "7"),
                   variable("SKAIDB_ADVERTISE", "$(POD_NAME):$(PORT)")]],
    "nodes.podSpec": pod_specs("node"),
    "gateways.replicas": [7],
    "gateways.service": [{"type": "LoadBalancer", "annotations": {"a/b": "true"}}],
    "gateways.hba": ["# a\rlocal all all peer\r\n  host all all all reject\n"],
    "gateways.resources": [{"limits": {"memory": "8Gi"}}],
    "gateways.settings": [{"seeds": "other:7433", "drain_delay": "1s"}],
    "gateways.env": [[from_secret("SKAIDB_S3_SECRET_ACCESS_KEY"),
                      from_secret("ID"), variable("SKAIDB_CLUSTER_ID", "$(ID)"),
                      variable("POSTGRES_PASSWORD_FILE", "/etc/skaidb/cluster.key")]],
    "gateways.podSpec": pod_specs("gateway"),
    "controller.guardReplicas": [False],
    "controller.interruptUnprotectedTables": [True],
    "controller.role": ["null"],
    "controller.intervalSeconds": [9],
    "controller.resources": [{"limits": {"memory": "7Gi"}}],
    "controller.podSpec": pod_specs("controller"),
    "tls.secretName": ["010"],
    "tls.cluster": ["optional"],
    "tls.clients": ["optional"],
    "networkPolicy": [False],
    "monitoring.secretName": ["1e3"],
    "monitoring.from": [[], [{"ipBlock": {"cidr": "127.0.0.0/8"}}]],
    "monitoring.podMonitor": [True],
    "monitoring.labels": [{"release": "1"}],
    "monitoring.rules": ["---\r\ngroups:\r\n  - name: a\r\n    rules: []\r\n"],
    "backup.archive": ["s3://b/new"],
    "backup.schedule": ["* 2 * * *"],
    "backup.credentialsSecret": ["2027-01-01"],
    "backup.keySecret": ["off"],
    "restore.from": ["s3://b/old"],
    "restore.standby": ["1e3"],
}
# Values that make sense only beside another one.
COMPANIONS = {
    "volumes": {"volumeMounts": [{"name": "shared", "mountPath": "/shared"}]},
    "backup.schedule": {"backup.to": "/shared/#1"},
    "restore.from": {"restore.until": "2027-01-01 12:00:00", "restore.partial": True},
    "restore.standby": {"restore.from": "s3://b/new", "backup.archive": "s3://b/new",
                        "restore.until": "2027-01-01", "restore.partial": False}}


def combinations(seed):
    """Yields values until each pair of choices has appeared together."""
    r = random.Random(seed)
    options = {name: [(name, i) for i in range(-1, len(CHOICES[name]))]
               for name in CHOICES}
    missing = {frozenset(pair) for names in itertools.combinations(options.values(), 2)
               for pair in itertools.product(*names)}
    while missing:
        chosen = list(r.choice(sorted(map(sorted, missing))))
        for name in r.sample(list(options), len(options)):
            if name not in dict(chosen):
                chosen.append(max(
                    r.sample(options[name], len(options[name])),
                    key=lambda x: sum(frozenset((x, y)) in missing for y in chosen)))
        missing -= set(map(frozenset, itertools.combinations(chosen, 2)))
        values = {name: CHOICES[name][i] for name, i in chosen if i >= 0}
        for name in [name for name in COMPANIONS if name in values]:
            values.update(COMPANIONS[name])
        yield values


class StrictLoader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
    def construct_mapping(self, node, deep=False):
        check_unique([key.value for key, _ in node.value], "YAML keys")
        return super().construct_mapping(node, deep)


def check_unique(items, what):
    equal([x for x, n in collections.Counter(items).items() if n > 1], [],
          "repeated " + what)


@functools.cache
def helm():
    found = shutil.which("helm") or install() and os.path.join(install(), "helm")
    if not found:
        raise CannotRun("it needs Helm, or micromamba to install it")
    return found


def render(values):
    """Returns the objects by kind and name."""
    tree = {}
    for name, value in values.items():
        *parents, last = name.split(".")
        functools.reduce(lambda x, k: x.setdefault(k, {}), parents, tree)[last] = value
    done = subprocess.run([helm(), "template", "db", CHART, "-n", "ns", "-f", "-"],
                          input=json.dumps(tree), capture_output=True, text=True)
    check(done.returncode == 0, done.stderr)
    objects = [((x["kind"], x["metadata"]["name"]), x)
               for x in yaml.load_all(done.stdout, StrictLoader) if x]
    check_unique([key for key, _ in objects], "objects")
    return dict(objects)


def pods_of(objects):
    templates = [x["spec"]["template"] for x in objects.values()
                 if "template" in x.get("spec", {})]
    return {t["metadata"]["labels"]["app.kubernetes.io/component"]: t["spec"]
            for t in templates}


def includes(whole, part):
    if isinstance(part, dict):
        return isinstance(whole, dict) and all(
            key in whole and includes(whole[key], part[key]) for key in part)
    if isinstance(part, list):
        return isinstance(whole, list) and all(
            any(includes(x, item) for x in whole) for item in part)
    return type(whole) is type(part) and whole == part


def check_includes(whole, part):
    check(includes(whole, part), part, "is not in", whole)


# ---- references ----

def references(x):
    """Yields the kind and name of each object that a part of a manifest names."""
    for key, value in x.items() if isinstance(x, dict) else enumerate(x):
        if key in ("secret", "secretKeyRef", "username", "password"):
            yield "Secret", value.get("secretName", value.get("name"))
        elif key in ("configMap", "configMapKeyRef"):
            yield "ConfigMap", value["name"]
        elif key == "serviceAccountName":
            yield "ServiceAccount", value
        elif key == "imagePullSecrets":
            yield from (("Secret", item["name"]) for item in value)
        elif key in ("subjects", "roleRef"):
            yield from ((item["kind"], item["name"])
                        for item in (value if key == "subjects" else [value]))
        elif isinstance(value, (dict, list)):
            yield from references(value)


def check_container(container):
    env = container.get("env", [])
    paths = [mount["mountPath"] for mount in container["volumeMounts"]]
    check_unique(paths, "mounts")
    check_unique([item["name"] for item in env], "variables")
    for i, item in enumerate(env):
        value = item.get("value", "")
        check(isinstance(value, str), item, "is not a string")
        for name in re.findall(r"\$\((\w+)\)", value):
            check(name in [x["name"] for x in env[:i]], item, "comes before", name)
        if item["name"].endswith("_FILE"):
            check(os.path.dirname(value) in paths, item, "is in no mount")


def check_references(objects):
    for kind, name in references([{**x, "stringData": {}} for x in objects.values()]):
        check((kind, name) in objects or name in USERS_OBJECTS.get(kind, ()),
              kind, repr(name), "does not exist")
    for component, pod in pods_of(objects).items():
        volumes = [v["name"] for v in pod["volumes"]] + ["data"] * (component == "node")
        check_unique(volumes, "volumes")
        equal({m["name"] for c in pod["containers"] for m in c["volumeMounts"]},
              set(volumes), "the mounts of the " + component)
        check_unique([c["name"] for c in pod["containers"]], "containers")
        check_unique([(x["topologyKey"], x["whenUnsatisfiable"])
                      for x in pod.get("topologySpreadConstraints", [])], "constraints")
        for container in pod["containers"]:
            check_container(container)


def check_controller(objects, values):
    pod = pods_of(objects)["controller"]
    account = pod["serviceAccountName"]
    check(pod["automountServiceAccountToken"])
    equal([x["name"] for x in objects["RoleBinding", "db-controller"]["subjects"]],
          [account])
    if values.get("controller.guardReplicas", True):
        rule, = objects["ValidatingAdmissionPolicy", "db-node.ns"]["spec"][
            "validations"]
        check('"system:serviceaccount:ns:%s"' % account in rule["expression"], rule)
    own, others = (
        {x["name"]: x for x in p["containers"][0]["env"] if "SKAIDB_" in x["name"]}
        for p in (pod, pods_of(objects)["gateway"]))
    # A podSpec concerns only its own pod.
    for env in own, others:
        del env["SKAIDB_TLS_HTTP"]
    equal(own, {name: x for name, x in others.items() if "_S3_" not in name})


# ---- the user's values ----

def expected_settings(values, section):
    settings = dict(values.get("settings", {}), **values.get(section + ".settings", {}))
    settings.setdefault("tls.cluster", values.get("tls.cluster", "required"))
    if section == "gateways":
        settings.setdefault("tls.clients", values.get("tls.clients", "required"))
        for name in {"backup.archive", "backup.schedule", "backup.to"} & values.keys():
            settings[name.replace("backup.archive", "archive")] = values[name]
    if "backup.credentialsSecret" in values:
        settings["s3.credentials_file"] = "/etc/skaidb-s3/credentials"
    if "backup.keySecret" in values:
        settings["backup.key_file"] = "/etc/skaidb-backup/backup.key"
    return [variable("SKAIDB_" + name.upper().replace(".", "_"), value)
            for name, value in settings.items()]


def check_pod(component, pod, values):
    section = {"gateway": "gateways", "controller": "controller"}.get(
        component, "nodes")
    given, container = values.get(section + ".podSpec", {}), pod["containers"][0]
    equal(container["name"], component)
    if component == "restore":
        equal((len(pod["containers"]), pod["restartPolicy"]), (1, "Never"))
        check("livenessProbe" not in container)
        given = {**given, "containers": [
            {key: c[key] for key in ("env", "volumeMounts")}
            for c in given.get("containers", []) if c["name"] == "node"]}
        check_includes(container["env"], [
            variable("SKAIDB_RESTORE", values["restore.from"]),
            variable("SKAIDB_UNTIL", values["restore.until"]),
            variable("SKAIDB_STANDBY", values["restore.standby"])
            if "restore.standby" in values
            else variable("SKAIDB_RESTORE_PARTIAL", "on")])
    check_includes(pod, given)
    if "securityContext" in given:
        equal(pod["securityContext"], given["securityContext"])
    for whole, names in ((pod, ("imagePullSecrets", "volumes")),
                         (container, ("image", "imagePullPolicy", "volumeMounts"))):
        check_includes(whole, {name: values[name] for name in names if name in values})
    check_includes(container, {name: values[section + "." + name]
                               for name in ("env", "resources")
                               if section + "." + name in values})
    if component != "controller":
        check_includes(container["env"], expected_settings(values, section))
    named = {name for _, name in references(pod)}
    for name, users in (("secretName", None), ("tls.secretName", None),
                        ("backup.keySecret", None), ("initdbConfigMap", ["gateway"]),
                        ("monitoring.secretName", ["controller"]),
                        ("backup.credentialsSecret", ["node", "gateway", "restore"])):
        if name in values:
            equal(values[name] in named, component in (users or [component]), name)


def check_other_values(objects, values):
    def within(path, value):
        return functools.reduce(lambda x, key: [x] if key == "*" else {key: x},
                                reversed(path.split()), value)

    nodes, claims = ("StatefulSet", "db-node"), "spec volumeClaimTemplates * spec "
    service = values.get("gateways.service", {})
    for key, path, value in (
            (nodes, claims + "storageClassName", values.get("nodes.storageClassName")),
            (nodes, claims + "resources requests storage", values.get("nodes.storage")),
            (nodes, "spec minReadySeconds", values.get("nodes.minReadySeconds")),
            (nodes, "metadata annotations skaidb/replicas",
             str(values.get("nodes.replicas", 3))),
            (("Deployment", "db-gateway"), "spec replicas",
             values.get("gateways.replicas")),
            (("Service", "db"), "spec type", service.get("type")),
            (("Service", "db"), "metadata annotations", service.get("annotations")),
            (("ConfigMap", "db"), "data pg_hba.conf", values.get("gateways.hba")),
            (("PrometheusRule", "db"), "spec",
             yaml.safe_load(values.get("monitoring.rules", "")))):
        if value is not None:
            check_includes(objects[key], within(path, value))
    pods = pods_of(objects)
    equal(("restore" in pods, ("NetworkPolicy", "db-node") in objects,
           ("PodMonitor", "db-node") in objects),
          ("restore.from" in values, "networkPolicy" not in values,
           "monitoring.podMonitor" in values))
    check_includes(pods["controller"]["containers"][0]["env"], [
        variable("PGUSER", values.get("controller.role", "postgres"))])
    equal(includes(pods["node"], within(
        "affinity podAntiAffinity requiredDuringSchedulingIgnoredDuringExecution * "
        "topologyKey", "kubernetes.io/hostname")), "nodes.spread" not in values)


@claim
def each_pair_of_values_gives_sound_manifests_that_have_them():
    for values in combinations(int(os.environ.get("CHART_SEED", 1))):
        try:
            objects = render(values)
            check_references(objects)
            check_controller(objects, values)
            check_other_values(objects, values)
            for component, pod in pods_of(objects).items():
                check_pod(component, pod, values)
        except Failed as e:
            raise Failed("%s\nwith the values %s" % (e, json.dumps(values)))


@claim
def every_value_of_the_schema_is_varied():
    def names(schema, prefix):
        for name, child in schema["properties"].items():
            if "properties" in child and prefix + name not in CHOICES:
                yield from names(child, prefix + name + ".")
            else:
                yield prefix + name

    with open(os.path.join(CHART, "values.schema.json")) as f:
        equal(set(names(json.load(f), "")) - {"global"},
              set(CHOICES).union(*COMPANIONS.values()))


if __name__ == "__main__":
    main()
