#!/usr/bin/python3
"""The entry point, the Compose file and the Kubernetes manifests of contrib/container.
Commands, variables, mounts and probes are read from those files."""
import gzip
import lzma
import os
import re
import socket
import tempfile

from container_engine import FILES, Container, Engine
from control_plane import make_certificate
from hosts import own_network, sh
from kubelet import ZONE, Pod
from lib import TOP, main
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


def shown(container, *names, **login):
    return [ask(container, "show " + name, **login)[0][0] for name in names]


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
                                              "user": "App User",
                                              "db": "\ufeffshop\r\n"}),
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
def the_drop_in_takes_a_volume_and_secrets_that_belong_to_root():
    db = server({"POSTGRES_PASSWORD_FILE": "/run/secrets/password",
                 "PGDATA": engine.image.volume + "/pgdata"},
                {"1.sh": "id -u >$PGDATA/user; echo $HOME >>$PGDATA/user"},
                target="drop-in",
                args=["-l", "-c", "ssl_cert_file=/run/secrets/db.crt",
                      "--ssl-key-file=/run/secrets/db.key"])
    secrets = db.volumes["/run/secrets"]
    sh(os.path.join(TOP, "contrib", "make-certificates"), secrets, "db", "localhost")
    for file in os.scandir(secrets):
        os.chmod(file, 0o400)
    os.chmod(db.volumes[engine.image.volume], 0o700)
    for ready_lines in 2, 1:
        db.start().wait_log(READY, ready_lines)
        equal(ask(db, "select ssl from pg_stat_ssl where pid = pg_backend_pid()"),
              [(True,)])
        equal(db.run("sh", "-c", "cat $PGDATA/user").split(),
              ["999", "/var/lib/postgresql"])
        status = db.run("grep", "-E", "^(Name|Uid|Gid|CapPrm)", "/proc/1/status")
        equal(set(re.findall(r"\t(\w+)", status)), {"skaidb", "999", "0" * 16})
        check(PASSWORD not in db.run("sh", "-c", "cat /proc/1/environ; "
                                     "grep -rh . /run/postgresql/"),
              "the server can read the password")
        check(db.can("pg_isready") and db.can("pg_ctl", "status"), "it is not ready")
        c = psycopg2.connect(host=db.address, user="postgres", password=PASSWORD)
        c.cursor().execute("create table never (k int)")
        equal(db.stop(), 0)
        check("after_ms=2000" in db.log(), db.log())
        c.close()


@claim
def a_secret_that_belongs_to_root_changes_without_a_restart():
    db = server({"POSTGRES_PASSWORD": PASSWORD,
                 "SKAIDB_TLS_CERT_FILE": "/run/secrets/db.crt"}, target="drop-in",
                args=["-l", "-c", "ssl_key_file=/run/secrets/db.key"])
    secrets = db.volumes["/run/secrets"]

    def renew():
        """Replaces both files, and returns the name of the new authority's."""
        folder = tempfile.mkdtemp(dir=secrets)
        sh(os.path.join(TOP, "contrib", "make-certificates"), folder, "db", "localhost")
        for name in "db.crt", "db.key":
            os.chmod(os.path.join(folder, name), 0o400)
            os.rename(os.path.join(folder, name), os.path.join(secrets, name))
        return os.path.join(folder, "ca.crt")

    def is_signed_by(authority):
        try:
            psycopg2.connect(host=db.address, user="postgres", password=PASSWORD,
                             sslmode="verify-ca", sslrootcert=authority).close()
        except psycopg2.OperationalError:
            return False
        return True

    first = renew()
    db.start().wait_log(READY, 2)
    check(is_signed_by(first), db.log())
    started = ask(db, "select pg_postmaster_start_time()")
    second = renew()
    engine.wait_for(lambda: is_signed_by(second), "the new certificate is in use", 0.5)
    equal(ask(db, "select pg_postmaster_start_time()"), started)
    equal(db.run("stat", "-c", "%u", "/proc/1"), "999")
    equal(db.stop(), 0)


@claim
def root_follows_no_link_that_postgres_has_left_in_the_volume():
    inside = engine.image.volume
    db = server({"POSTGRES_PASSWORD": PASSWORD, "PGDATA": inside + "/pgdata"},
                target="drop-in", args=["--backup-key-file=%s/key" % inside])
    volume = db.volumes[inside]
    private = os.path.join(volume, "private")
    os.mkdir(private, 0o700)
    with open(os.path.join(private, "key"), "w") as f:
        f.write("5a" * 32)
    for name, target in ("pgdata", "private"), ("key", "private/key"):
        os.symlink(target, os.path.join(volume, name))
        os.lchown(os.path.join(volume, name), 999, 999)
    os.chmod(volume, 0o777)  # The sticky bit may stop root from following them.
    check(db.start().wait() and "cannot write to" in db.log(), db.log())
    equal([os.stat(path).st_uid for path in (private, private + "/key")], [0, 0])
    check("has a copy" not in db.log(), db.log())


@claim
def containers_without_capabilities_need_the_unprivileged_user():
    for more, runs in (({}, True), ({"target": "drop-in"}, False),
                       ({"target": "drop-in", "user": "1234:0"}, True)):
        db = server({"POSTGRES_PASSWORD": PASSWORD}, **more)
        db.has_capabilities = False
        if runs:
            db.start().wait_log(READY, 2)
            equal((ask(db, "select 1"), db.stop()), ([(1,)], 0))
        else:
            check(db.start().wait() and "as user 999:999" in db.log(), db.log())


@claim
def the_usual_arguments_apply_or_are_logged_as_ignored():
    tuning = {"shared_buffers": "256MB", "wal_level": "logical", "max_wal_size": "4GB",
              "random_page_cost": "1.1", "log_line_prefix": "%m [%p] ",
              "shared_preload_libraries": "pg_stat_statements", "huge_pages": "off"}
    db = server(
        {"POSTGRES_PASSWORD": PASSWORD, "TZ": "Europe/Berlin", "LANG": "C.UTF-8",
         "POSTGRES_INITDB_WALDIR": "/wal", "POSTGRES_HOST_AUTH_METHOD": "md5",
         "POSTGRES_INITDB_ARGS": "-EUTF8 --auth-host md5 -N -c 'search_path=a, b'"},
        {"1.sql": "alter system set wal_level = logical;"
                  "alter system set max_replication_slots = 4;"
                  "alter system set lock_timeout = '7s';"},
        target="drop-in",
        args=["sh", "-c", 'exec docker-entrypoint.sh postgres "$@"', "sh",
              "-N", "500", "-FeB64", "-c", "work_mem=64MB", "--statement-timeout=1h",
              "--log-min-duration-statement", "-1", "-capp.name=a=b", "-c", "ssl=on",
              "-c", "ssl_cert_file=/etc/ssl/certs/ssl-cert-snakeoil.pem",
              "-c", "ssl_key_file=/etc/ssl/private/ssl-cert-snakeoil.key",
              *("-c%s=%s" % pair for pair in tuning.items())])
    db.start().wait_log(READY, 2)
    expected = {"max_connections": "500", "work_mem": "64MB", "datestyle": "ISO, DMY",
                "statement_timeout": "1h", "app.name": "a=b", "ssl": "on",
                "timezone": "Europe/Berlin", "search_path": "a, b", "fsync": "on",
                "lock_timeout": "7s", "lc_collate": "C.UTF-8", "wal_level": "logical"}
    equal(dict(zip(expected, shown(db, *expected))), expected)
    setup, serving = db.log().split("PostgreSQL init process complete")
    equal(set(re.findall(r'area=settings .*name="(\w+)"', serving)), {*tuning, "fsync"})
    check('name="max_replication_slots" source="ALTER SYSTEM"' in setup, setup)
    check("ignoring POSTGRES_INITDB_WALDIR" in setup, setup)
    check(not db.can("psql", "-wh", "localhost", "-U", "postgres", "-c", ""))
    db.run("setpriv", "--reuid=1234", "psql", "-U", "postgres", "-c", "")


@claim
def scripts_edit_and_reload_postgresql_conf():
    db = server({"POSTGRES_PASSWORD": PASSWORD, "TZ": ":/usr/share/zoneinfo/Asia/Tokyo",
                 "POSTGRES_INITDB_ARGS": "--locale-provider=icu --icu-locale=de-DE"}, {
        "1.sh": """#!/bin/bash
            . /usr/local/bin/docker-entrypoint.sh
            cd "$PGDATA"
            sed -i "s/^#log_statement = 'none'/log_statement = 'ddl'/" postgresql.conf
            sed -i 's/^max_connections.*/max_connections = 42/' postgresql.conf
            printf '%s\\n' work_mem=9MB archive_mode=on nonsense >>postgresql.conf
            pg_ctl -D "$PGDATA" -m fast -w restart
            docker_process_sql <<<"create table seen as
                select current_setting('work_mem')"
            test ! -e tried || exit 0
            touch tried; echo lock_timeout=1 >>postgresql.conf; false
            """})
    equal(db.start().wait(), 1)
    db.start().wait_log(READY, 2)
    equal(ask(db, "select *, upper('ß') from seen"), [("9MB", "SS")])
    equal(shown(db, "log_statement", "max_connections", "timezone", "lock_timeout"),
          ["ddl", "42", "Asia/Tokyo", "0"])
    equal(ask(db, "select name from pg_file_settings where not applied order by 1"),
          [("archive_mode",), ("nonsense",)])
    db.run("sh", "-c", "echo work_mem=10MB >>$PGDATA/postgresql.conf; pg_ctl reload")
    wait_rows(db, "show work_mem", [("10MB",)])
    check(not db.can("pg_ctl", "restart"), "a restart did nothing, and succeeded")


@claim
def a_mounted_config_file_chooses_the_addresses_and_rules():
    db = server({"POSTGRES_PASSWORD": PASSWORD, "PGPORT": "6000"},
                args=["postgres", "-c", "config_file=/own/postgresql.conf"])
    own = db.volumes["/own"] = engine.volume({
        "postgresql.conf": "hba_file = '/own/rules'\nwork_mem = 5MB\n",
        "rules": "local all all trust\nhost all all all reject\n"})
    db.start().wait_log(READY, 2)
    equal(db.run("psql", "-Atc", "show listen_addresses"),
          "unix:/var/run/postgresql/.s.PGSQL.6000,localhost:6000")
    equal(db.stop(), 0)
    with open(own + "/postgresql.conf", "a") as f:
        f.write("listen_addresses = '*'\nport = 5432\nunix_socket_directories = /tmp")
    db.start().wait_log(READY)
    check("rejects connection" in refusal(db, ""))
    equal(db.run("psql", "-h/tmp", "-p5432", "-Atc", "show work_mem"), "5MB")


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
def parameters_that_an_earlier_release_ignored_apply_only_to_access():
    db = server({"POSTGRES_PASSWORD": PASSWORD})
    db.start().wait_log(READY, 2)
    db.run("sh", "-c", "cd $PGDATA; rm .pg_hba.default pg_hba.conf; printf '%s\\n' "
           "port=5555 'TimeZone = Japan' log_statement=ddl >postgresql.conf")
    for zone in "UTC", "Japan":
        equal(db.stop(), 0)
        db.start().wait_log(READY)
        equal(shown(db, "timezone", "log_statement"), [zone, "ddl"])
        db.run("sh", "-c", "sed -i '/Japan/s/#0.4.0//' $PGDATA/postgresql.conf")


@claim
def rules_that_cannot_hold_stop_the_container():
    for script, reason in (
            ("echo 'host all all all ldap' >$PGDATA/pg_hba.conf", "pg_hba.conf:1: "),
            ("cd $PGDATA; echo include more >postgresql.conf;"
             "echo ssl_crl_dir=crl >more", "more:1: parameter")):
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
            (good, ["-c", "ssl=on"], "data/server.crt"),
            (good, ["-c", "archive_mode=on"], "cannot be set"),
            (good, ["--work-mme=1MB"], "unrecognized configuration parameter"),
            (good, ["-N"], "needs a value"),
            (good, ["-P"], "-P of postgres is not supported"),
            ({**good, "SKAIDB_LISTEN": "0.0.0.0:1"}, ["-h", "::1"], "cannot both"),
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
        c = Container(engine, name, env, volumes, service["command"], service["user"])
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
    gateway.env.update(POSTGRES_USER="app", TZ="Asia/Tokyo")
    gateway.argv += ["-c", "work_mem=7MB"]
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
    equal(shown(gateway, "timezone", "work_mem", user="app"), ["Asia/Tokyo", "7MB"])


own_network()
engine = Engine()
try:
    main(after=engine.reset)
finally:
    engine.reset()
