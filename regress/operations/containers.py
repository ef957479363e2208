#!/usr/bin/python3
"""The entry point, the Compose file and the Kubernetes manifests of contrib/container.
Commands, variables, mounts and probes are read from those files."""
import gzip
import lzma
import os
import re
import socket

from container_engine import FILES, Container, Engine
from control_plane import make_certificate
from hosts import own_network, sh
from kubelet import ZONE, Pod
from lib import main
from claims import Failed, check, claim, equal

import psycopg2
import yaml

SCRIPTS = "/docker-entrypoint-initdb.d"
READY = "database system is ready to accept connections"
PASSWORD = "it's \"$ecret\" \\"
KEY = "5a" * 32
COUNTED = "create table if not exists runs (n serial); insert into runs default values;"


def ask(container, sql, user="postgres", database="postgres", password=PASSWORD):
    c = psycopg2.connect(host=container.address, user=user, dbname=database,
                         port=5432, password=password, connect_timeout=10)
    try:
        c.autocommit = True
        cursor = c.cursor()
        cursor.execute(sql)
        return cursor.fetchall() if cursor.description else None
    finally:
        c.close()


def refusal(*arguments, **login):
    try:
        ask(*arguments, **login)
    except psycopg2.OperationalError as e:
        return str(e)
    raise Failed("the login succeeded")


def wait_rows(container, sql, rows):
    seen = None

    def has_them():
        nonlocal seen
        try:
            seen = ask(container, sql)
        except psycopg2.Error as e:
            seen = e
        return seen == rows
    try:
        engine.wait_for(has_them, sql, 0.5)
    except Failed as e:
        raise Failed("got %r, want %r, %s" % (seen, rows, e))


def is_closed(container):
    with socket.socket() as s:
        return s.connect_ex((container.address, 5432)) != 0


# ---- one server ----

def server(env, scripts=None, **more):
    volumes = {engine.image.volume: engine.volume(), SCRIPTS: engine.volume(scripts),
               "/run/secrets": engine.volume({"password": PASSWORD + "\n",
                                              "user": "App User", "db": "shop"}),
               "/var/run/postgresql": engine.volume(), "/tmp": None, "/var/tmp": None}
    return Container(engine, "db", env, volumes, **more)


@claim
def the_image_takes_the_place_of_postgres():
    insert = "insert into log (what) values ('%s');"
    db = server(
        {"POSTGRES_USER_FILE": "/run/secrets/user",
         "POSTGRES_PASSWORD_FILE": "/run/secrets/password",
         "POSTGRES_DB_FILE": "/run/secrets/db"},
        {"1.sql": "create table log (n serial, what text);",
         "2.sh": 'docker_process_sql -c "%s"\nexit 0\n' % (insert % "b"),
         "3.sh": '#!/bin/sh\npsql -U "$POSTGRES_USER" -d "$POSTGRES_DB" -c "%s"\n'
         % (insert % "C"),
         "4.sql.gz": gzip.compress((insert % "a").encode()),
         "5.sql.xz": lzma.compress((insert % "d").encode()),
         "README": "not a script"},
        args=["postgres", "-c", "max_connections=77", "-c", "fsync=off",
              "-c", "log_connections=on"])
    login = {"user": "App User", "database": "shop"}
    for ready_lines in 2, 1:
        db.start().wait_log(READY, ready_lines)
        equal(ask(db, "select string_agg(what, '' order by n), "
                  "string_agg(what, '' order by what) from log", **login),
              [("bCad", "abCd")])
        equal(ask(db, "select current_setting('server_version_num')::int / 10000, "
                  "current_setting('max_connections'), current_setting('is_superuser'),"
                  " datcollate, pg_get_userbyid(datdba) from pg_database "
                  "where datname = current_database()", **login),
              [(17, "77", "on", "en_US.UTF-8", "App User")])
        check("authentication failed" in refusal(db, "", password="wrong", **login))
        check("authentication failed" in refusal(db, "", user="postgres"))
        equal(db.run("psql", "-XAtc", "select current_user"), "postgres")
        equal(db.run("stat", "-c", "%u", "/proc/1"), "999")
        equal(db.run("cat", "/proc/1/comm"), "skaidb")
        check(PASSWORD not in db.log(), "the log has the password")
        equal(db.stop(), 0)


@claim
def an_unfinished_setup_serves_nobody_and_starts_again():
    db = server({"POSTGRES_PASSWORD": PASSWORD, "POSTGRES_INITDB_ARGS": "--locale C"},
                user="0:0")
    os.chmod(db.volumes[engine.image.volume], 0o700)

    def start_with(name, text):
        db.volumes[SCRIPTS] = engine.volume({"1.sql": COUNTED, name: text})
        return db.start()

    for name, text in (("2.sql", "select 1 / 0; select 1;"), ("2.sh", "false\ntrue"),
                       ("2.sql.gz", gzip.compress(b"select 1;")[:-4])):
        equal(start_with(name, text).wait(), 1)
        check(name + " failed, so the setup is incomplete" in db.log(), db.log())
    for end in db.kill, db.stop:
        start_with("2.sh", "echo sleeping; sleep 600").wait_log("sleeping")
        check(is_closed(db) and not db.can("pg_isready"), "it serves during the setup")
        end()
    start_with("2.sql", "").wait_log(READY, 2)
    check("starting again with an empty database" in db.log())
    equal(ask(db, "select count(*), 'B' < 'a' from runs"), [(1, True)])
    equal(db.run("stat", "-c", "%u", "/proc/1"), "999")


@claim
def trust_needs_no_password_and_a_killed_server_keeps_its_rows():
    db = server({"POSTGRES_HOST_AUTH_METHOD": "trust"}, {"1.sql": COUNTED})
    db.start().wait_log(READY, 2)
    ask(db, COUNTED, password="")
    db.kill()
    db.start().wait_log(READY)
    equal(ask(db, "select count(*) from runs", password=""), [(2,)])


@claim
def rules_that_a_script_writes_hold_after_a_restart():
    db = server({"POSTGRES_HOST_AUTH_METHOD": "trust"}, {
        "1.sql": "create role ann login; create role bob login; create role eve login;",
        "2.sh": """cd "$PGDATA"
            sed -i '1i host all /^e all reject' pg_hba.conf
            sed -i '/^local/d' pg_hba.conf
            echo 'local all all peer map=m' >>pg_hba.conf
            echo 'm postgres ann' >>pg_ident.conf
            mkdir conf.d
            printf '%s\\n' ssl=on shared_preload_libraries=pgaudit "include 'none'" \\
                unix_socket_permissions=0700 "include_dir 'conf.d'" >>postgresql.conf
            echo log_statement=all >conf.d/B.conf
            echo "include_if_exists = 'it''s'" >conf.d/a.conf
            echo "log_statement = 'ddl' # audit" >"conf.d/it's"
            echo unix_socket_permissions=0777 >postgresql.auto.conf"""})
    for ready_lines in 2, 1:
        db.start().wait_log(READY, ready_lines)
        equal(ask(db, "show log_statement", "bob"), [("ddl",)])
        check("rejects connection" in refusal(db, "", "eve"))
        equal([db.can("psql", "-U", user, "-d", "postgres", "-c", "")
               for user in ("ann", "bob")], [True, False])
        equal(db.stop(), 0)
    del db.env["POSTGRES_HOST_AUTH_METHOD"]
    check(db.start().wait() and "has been edited" in db.log(), db.log())


@claim
def unedited_rules_follow_the_settings():
    db = server({"POSTGRES_PASSWORD": PASSWORD})
    db.volumes["/own"] = engine.volume({"conf": "hba_file = /own/rules\n",
                                        "rules": "host all all all trust\n"})
    for env, trusted in (
            ({"POSTGRES_INITDB_ARGS": "--auth-host=scram-sha-256"}, [True, False]),
            ({"SKAIDB_TRUST_LOCAL": "off"}, [False, False]),
            ({"SKAIDB_CONFIG": "/own/conf"}, [False, True])):
        db.env.update(env)
        db.start().wait_log("entrypoint: " + READY)
        equal([db.can("psql", "-wh", host, "-c", "")
               for host in ("/var/run/postgresql", "127.0.0.1")], trusted)
        equal(db.stop(), 0)


@claim
def a_fragment_of_rules_from_an_earlier_release_is_completed():
    db = server({"POSTGRES_PASSWORD": PASSWORD})
    db.start().wait_log(READY, 2)
    for rule, remote in (("replication all all md5", True),
                         ("all all all reject", False)):
        db.run("sh", "-c", "cd %s; rm .pg_hba.default; echo host %s >pg_hba.conf"
               % (engine.image.volume, rule))
        equal(db.stop(), 0)
        db.start().wait_log(READY)
        check(db.can("psql", "-c", ""), "the socket is closed")
        check(ask(db, "select 1") if remote else "rejects" in refusal(db, ""))


@claim
def rules_that_cannot_hold_stop_the_container():
    for script, reason in (
            ("echo 'host all all all ldap' >$PGDATA/pg_hba.conf", "pg_hba.conf:1: "),
            ("cd $PGDATA; echo include more >postgresql.conf;"
             "echo unix_socket_permissions=0770 >more", "more: unix_socket_perm")):
        db = server({"POSTGRES_PASSWORD": PASSWORD}, {"1.sh": script})
        check(db.start().wait() and reason in db.log(), db.log())
    *nodes, gateway = compose(
        {"1.sh": "echo 'host all all all reject' >$PGDATA/pg_hba.conf"})
    gateway.volumes[engine.image.volume] = engine.volume()
    start(*nodes)
    check(gateway.start().wait() and "other gateways" in gateway.log(), gateway.log())


@claim
def mistakes_stop_the_container_with_a_reason():
    good = {"POSTGRES_PASSWORD": PASSWORD}
    node = {"SKAIDB_CLUSTER_KEY": KEY}
    for env, args, reason in (
            ({}, None, "needs POSTGRES_PASSWORD"),
            ({**good, "POSTGRES_PASSWORD_FILE": "/none"}, None, "cannot both be set"),
            ({"POSTGRES_PASSWORD_FILE": "/none"}, None, "could not read"),
            ({**good, "POSTGRES_INITDB_ARGS": "-E LATIN1"}, None, "-E is not"),
            (good, ["-c", "ssl=on"], "-c ssl is not supported"),
            (good, ["-c", "shared_preload_libraries=set_user"], "restricts access"),
            (good, ["--no-such-option"], "unknown option"),
            ({**good, "PGDATA": "/old"}, None, "holds PostgreSQL's files"),
            ({}, ["node"], "needs SKAIDB_CLUSTER_KEY"),
            (node, ["node"], "needs the setting join"),
            (node, ["node", "--join=db:7433", "--init"], "cannot be combined"),
            (node, ["node", "--join=db:7433", "--feature-level=9"], "level 10")):
        db = server(env, args=args)
        db.volumes["/old"] = engine.volume({"PG_VERSION": "17\n"})
        check(db.start().wait() and reason in db.log(), reason, "is not in", db.log())


# ---- clusters ----

def load(*path):
    with open(os.path.join(FILES, *path)) as f:
        return list(yaml.safe_load_all(f))


def compose(scripts):
    """The containers of the Compose file, each with its health check as `ready`."""
    def expand(found):
        value = {"SKAIDB_CLUSTER_KEY": KEY, "POSTGRES_PASSWORD": PASSWORD}.get(found[1])
        check(value or found[2] == "-", found[0], "has no value")
        return value or found[3]

    for name, service in load("compose.yaml")[0]["services"].items():
        equal(service.get("hostname", name), name)
        volumes = {path.split(":")[0]: None for path in service["tmpfs"]}
        for volume in service["volumes"]:
            path = volume.split(":")[":" in volume]
            volumes[path] = engine.volume(scripts if path == SCRIPTS else None)
        env = {key: re.sub(r"\$\{(\w+):([-?])(.*?)\}", expand, value)
               for key, value in service["environment"].items()}
        c = Container(engine, name, env, volumes, service["command"])
        c.ready = lambda c=c, test=service["healthcheck"]["test"]: c.can(*test[1:])
        yield c


def kubernetes(scripts):
    """The pods of the StatefulSet, and those of the gateways' Deployment."""
    specs = {(x["kind"], x["metadata"]["name"]): x.get("spec") or x.get("data")
             for x in load("kubernetes", "skaidb.yaml") if x}
    names = ["skaidb-node-%d.skaidb-node" % i for i in range(3)]
    tls = engine.volume()
    make_certificate(tls, "tls", *names)
    files = {("configMap", "skaidb"): specs["ConfigMap", "skaidb"],
             ("configMap", "skaidb-initdb"): scripts,
             ("secret", "skaidb"): {"cluster.key": KEY, "password": PASSWORD},
             ("secret", "skaidb-tls"): {name: sh("cat", os.path.join(tls, name))
                                        for name in ("tls.crt", "tls.key", "ca.crt")}}

    def pod(workload, name, zone=""):
        made = Pod(engine, name, {"name": name.split(".")[0], "labels": {ZONE: zone}},
                   specs[workload]["template"]["spec"], files, {})
        if zone:
            made.volumes[engine.image.volume] = engine.volume()
        return made
    return ([pod(("StatefulSet", "skaidb-node"), *pair) for pair in zip(names, "abc")],
            [pod(("Deployment", "skaidb-gateway"), "gateway-%d" % i) for i in range(2)])


def wait_ready(*containers):
    for c in containers:
        engine.wait_for(c.ready, c.name + " is ready", 0.5)


def start(*containers):
    for c in containers:
        c.start()
    wait_ready(*containers)


def wait_members(gateway, members):
    """Waits until these are the nodes, and each has all its replicas."""
    wait_rows(gateway, "select id, alias, state, moves from skaidb.cluster order by 2",
              [(number, alias, "up", 0) for alias, number in sorted(members.items())])
    wait_rows(gateway, "select distinct cardinality(string_to_array(members, ',')), "
              "incomplete from skaidb.groups", [(3, 0)])


def members_of(gateway):
    return dict(ask(gateway, "select alias, id from skaidb.cluster"))


@claim
def compose_makes_no_second_cluster_when_the_first_node_loses_its_volume():
    first, second, third, gateway = compose({"1.sql": COUNTED})
    start(gateway, third, second, first)
    members = members_of(gateway)
    equal(sorted(members), ["node1", "node2", "node3"])
    wait_members(gateway, members)
    for c in first, second, third, gateway:
        c.kill()

    first.volumes[engine.image.volume] = engine.volume()
    first.start().wait_log("event=bootstrap_waits")
    gateway.start().wait_log("waiting for the cluster")
    for c in second, third:
        c.start(resolvable=False)
    first.wait_log("event=bootstrap_waits", 2)
    check(not first.ready() and is_closed(gateway), "they serve without the others")
    for c in second, third:
        c.publish()
    wait_ready(first, second, third, gateway)
    check("event=form" not in first.log(), "it has created a cluster")
    wait_members(gateway, {**members, "node1": 4})

    second.kill()  # The quorum now needs the replacement.
    wait_rows(gateway, "select count(*) from runs", [(1,)])
    equal(ask(gateway, "insert into runs default values returning true"), [(True,)])


@claim
def kubernetes_pods_change_addresses_and_replace_a_lost_volume():
    nodes, gateways = kubernetes({"1.sql": COUNTED})
    for pod in gateways + nodes[:2]:
        pod.start()
    for pod in nodes[:2]:
        pod.wait_log("event=bootstrap_waits")
        engine.wait_for(lambda: pod.passes("startupProbe"), "the pod has started")
        check(pod.passes("livenessProbe") and not pod.ready(), pod.name)
    nodes[2].start()
    wait_ready(*nodes, *gateways)
    equal(sum("the setup is complete" in g.log() for g in gateways), 1)
    check(not any("key_file_permissions" in pod.log() for pod in nodes + gateways))
    gateway, members = gateways[0], members_of(gateways[0])
    wait_members(gateway, members)
    equal(ask(gateway, "select zone from skaidb.cluster order by alias"),
          [("a",), ("b",), ("c",)])
    equal(ask(gateway, "select survives from skaidb.survival"), [("zone",)])
    equal(ask(gateway, "select rolname from pg_roles where rolname ~ 'setup' union all "
              "select datname from pg_database where datname ~ 'setup'"), [])
    equal(gateways[1].stop(), 0)

    # Two pods exchange their addresses, and DNS is slow to notice.
    stale = dict(engine.dns.records)
    for pod in nodes[1:]:
        pod.kill()
    engine.dns.records.update(stale)
    for pod, other in zip(nodes[1:], reversed(nodes[1:])):
        pod.start(stale[other.name], resolvable=False)
    gateway.wait_log("is not the node that the catalog lists")
    for pod in nodes[1:]:
        pod.publish()
    wait_ready(*nodes)
    wait_members(gateway, members)
    wait_rows(gateway, "select count(problem) from skaidb.cluster", [(0,)])

    nodes[1].kill()
    nodes[1].volumes[engine.image.volume] = engine.volume()
    start(nodes[1], gateways[1])
    wait_members(gateway, {**members, "skaidb-node-1": 4})
    equal(nodes[0].stop(), 0)
    wait_rows(gateways[1], "select count(*) from runs", [(1,)])


@claim
def a_cluster_with_a_failed_setup_admits_no_client():
    *nodes, gateway = compose({"1.sql": COUNTED, "2.sql": "select 1 / 0;"})
    gateway.env["POSTGRES_USER"] = "app"
    start(*nodes)
    equal(gateway.start().wait(), 1)
    check("2.sql failed" in gateway.log(), gateway.log())
    gateway.start().wait_log("no client is admitted")
    check(is_closed(gateway) and not gateway.ready(), "it serves")
    socket_folder, repair = re.search(r'psql -h (\S+)" and (.*)\.',
                                      gateway.log()).groups()
    psql = ["psql", "-h", socket_folder, "-U", "app", "-c"]
    gateway.run(*psql, "alter role postgres nologin")
    equal(gateway.stop(), 1)
    gateway.start().wait_log("no client is admitted")
    gateway.run(*psql, "create role gone; alter role postgres login; "
                "alter role postgres set role = gone; drop role gone")  # logins warn
    gateway.run(*psql, repair)
    wait_ready(gateway)
    equal(ask(gateway, "select count(*) from runs", "app", "app"), [(1,)])


own_network()
engine = Engine()
try:
    main(after=engine.reset)
finally:
    engine.reset()
