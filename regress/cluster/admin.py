#!/usr/bin/python3
"""The admin API and the HTTP server: every route against openapi.json, logins
and privileges, hostile input, streaming, and clients that misbehave."""
import base64
import contextlib
import decimal
import http.client
import io
import json
import os
import re
import resource
import shutil
import socket
import signal
import ssl
import struct
import tarfile
import tempfile
import threading
import time

import psycopg2

from lib import TOP, Cluster, Process, free_ports, main
from claims import check, claim, equal, wait_for
from hosts import own_network, sh

ROOT = ("postgres", "sécret:1")
REMOTE = "192.0.2.1"  # not loopback, but in this program's own network
HOSTILE = "x\"; DROP TABLE t; --'\\<b>é"
with open(os.path.join(TOP, "gateway", "admin", "openapi.json")) as source:
    SPEC = json.load(source)
KINDS = {"object": dict, "array": list, "string": str, "boolean": bool,
         "integer": int, "number": (int, decimal.Decimal)}


def resolve(node):
    if "$ref" not in node:
        return node
    target = SPEC
    for step in node["$ref"].split("/")[1:]:
        target = target[step]
    return target


def conforms(value, schema, where):
    """Also requires that the schema describes every member of an object."""
    schema = resolve(schema)
    if value is None:
        check(schema.get("nullable"), where, "is null")
        return
    check(isinstance(value, KINDS.get(schema.get("type"), object)),
          where, "is", value)
    check(value in schema.get("enum", [value]), where, "is", value)
    for item in value if "items" in schema else ():
        conforms(item, schema["items"], where + "[]")
    for name in schema.get("required", ()):
        check(name in value, where, "lacks", name)
    for name in value if "properties" in schema else ():
        check(name in schema["properties"], where, "has undescribed", name)
        conforms(value[name], schema["properties"][name], where + "." + name)


def basic(login):
    return "Basic " + base64.b64encode(":".join(login).encode()).decode()


class Server(Cluster):
    """A cluster with HTTP ports, whose superuser has a password."""

    def __init__(self, nodes, *options, **settings):
        self.http, self.context = free_ports(), None
        added = {"SKAIDB_" + k.upper(): v for k, v in settings.items()}
        os.environ.update(added)
        try:
            super().__init__(nodes, 1, options=(
                "--http-port", str(self.http)) + options)
        finally:
            for name in added:
                del os.environ[name]
        if "--tls" in options:
            self.context = ssl.create_default_context(
                cafile=os.path.join(self.dir, "tls", "ca.crt"))
        self.process = self.gateways[0]
        self.query("alter role postgres password %s", (ROOT[1],))

    def _process(self, kind, i):
        if self.shape[0]:
            return super()._process(kind, i)
        pid_file, = (n for n in os.listdir(self.dir) if n.endswith(".pid"))
        return Process(os.path.join(self.dir, pid_file))

    def send(self, path, body=None, login=ROOT, headers=(), offset=0,
             source="127.0.0.1"):
        """Returns the connection, on which the request has been sent."""
        at = ("127.0.0.1", self.http + offset)
        c = (http.client.HTTPSConnection(*at, timeout=60, context=self.context)
             if self.context else http.client.HTTPConnection(*at, timeout=60))
        c.source_address = (source, 0)
        sent = {"Authorization": basic(login)} if login else {}
        if body is not None:
            sent["Content-Type"] = "application/json"
        if isinstance(body, dict):
            body = json.dumps(body).encode()
        c.request("GET" if body is None else "POST", path, body,
                  {**sent, **dict(headers)})
        return c

    def ask(self, path, body=None, **more):
        return answer(self.send(path, body, **more), path, body)

    def status(self, path, body=None, **more):
        return self.ask(path, body, **more).status

    def ok(self, path, body=None, **more):
        r = self.ask(path, body, **more)
        equal(r.status, 200, "status of %s: %s" % (path, r.body[:300]))
        return r.json

    def fails(self, status, sqlstate, path, body=None, **more):
        r = self.ask(path, body, **more)
        equal((r.status, r.json.get("sqlstate")), (status, sqlstate),
              "%s %s: %s" % (path, body, r.body[:300]))
        return r.json

    def sql(self, sql, *params, **more):
        return self.ok("/query", {"sql": sql, "params": params, **more})

    def pids(self, text):
        return [r[0] for r in self.query(
            "select pid from pg_stat_activity where state = 'active' and "
            "query = %s", (text,))]

    def raw(self, data=b""):
        s = socket.create_connection(("127.0.0.1", self.http), 30)
        s.sendall(data)
        return s


def answer(connection, path, body=None):
    """Reads the response, and checks it against openapi.json."""
    r = connection.getresponse()
    r.body, r.json = r.read(), None
    connection.close()
    if r.getheader("Content-Type") == "application/json":
        r.json = json.loads(r.body, parse_float=decimal.Decimal)
    operation = SPEC["paths"].get(path.split("?")[0], {}).get(
        "get" if body is None else "post")
    if operation and r.json is not None:
        described = operation["responses"]
        response = resolve(described.get(str(r.status)) or described["default"])
        conforms(r.json, response["content"]["application/json"]["schema"], path)
    return r


def is_closed(s):
    """Reads until the server closes the connection."""
    try:
        while s.recv(1 << 20):
            pass
    except ConnectionResetError:
        pass
    return True


def warnings(server):
    return {w["code"] for w in server.ok("/cluster")["warnings"]}


one = None


def embedded():
    global one
    if one is None:
        one = Server(0)
        one.query("create role ann login password 'a'; "
                  "create role mon login password 'm' in role pg_monitor")
    return one


@claim
def every_route_is_described_and_needs_a_login():
    s = embedded()
    with open(os.path.join(TOP, "gateway", "admin", "routes.c")) as f:
        routes = re.findall(r'\{"(/\S+)", (true|false), "(\S*)"', f.read())
    equal({p for p, item in SPEC["paths"].items()
           if "security" not in item.get("get", {})}, {r[0] for r in routes})
    without_login = {"/sign-in/start", "/sign-in/finish"}
    equal(s.ok("/openapi.json", login=None), SPEC)
    for path, post, arguments in routes:
        body = {} if post == "true" else None
        item = SPEC["paths"][path]["get" if body is None else "post"]
        names = ({p["name"] for p in item.get("parameters", ())} if body is None
                 else resolve(item["requestBody"]["content"]["application/json"]
                              ["schema"])["properties"])
        equal(set(names), set(re.findall(r"\w+", arguments)), path)
        equal(item.get("security") == [], path in without_login, path)
        if path in without_login:
            equal(s.status(path, body, login=None), 400, path)
            continue
        r = s.ask(path, body, login=None)
        equal((r.status, r.getheader("WWW-Authenticate")[:5]), (401, "Basic"))
        s.fails(401, "28P01", path, body, login=("postgres", "wrong"))
        equal(s.status(path, {} if body is None else None), 405)
        if body is None and "!" not in arguments:
            s.ok(path)
    for query, status in (("", 400), ("?node=", 404), ("?node=%27", 404),
                          ("?node=%ff", 400), ("?node=1", 409)):
        equal(s.status("/may-stop" + query), status, query)
    for path in ("/healthz", "/readyz", "/metrics", "/status", "/ui/"):
        equal(s.status(path, login=None), 200, path)
    for path in ("/", "/ui"):
        equal(s.ask(path, login=None).getheader("Location"), "/ui/")
    for path in ("/admin/", "/ui/../admin/openapi.json", "/cluster/"):
        equal(s.status(path), 404, path)
    page = s.ask("/ui/", login=None)
    check("frame-ancestors 'none'" in page.getheader("Content-Security-Policy"))
    equal(page.getheader("X-Content-Type-Options"), "nosniff")


@claim
def queries_return_typed_values():
    s = embedded()
    r = s.sql("select 9223372036854775807, 123456789012345678901234567890.10, "
              "'NaN'::float8, 1e100::float8, true, null, '{\"a\": [1.50]}'::jsonb,"
              "array[['a\"b\\', null], ['NULL', '{']], '[0:1]={1,2}'::int[], "
              "'\\x00ff'::bytea, e'\\x01\\n', date '2020-02-29' as \"d\"\"\"")
    equal(r["rows"], [[
        2 ** 63 - 1, decimal.Decimal("123456789012345678901234567890.10"), "NaN",
        decimal.Decimal("1e100"), True, None, {"a": [decimal.Decimal("1.50")]},
        [["a\"b\\", None], ["NULL", "{"]], [1, 2], "\\x00ff", "\x01\n",
        "2020-02-29"]])
    equal((r["columns"][-1], r["types"][:2]), ('d"', ["bigint", "numeric"]))
    equal(s.sql("select 1, true, null", format="text")["rows"], [["1", "t", None]])
    values = [HOSTILE, None, True, [[HOSTILE, None], ["", "NULL"]], [1, {"a": 2}],
              10 ** 40 + 1, [], [{"a": [1]}, {}]]
    equal(s.sql("select $1, $2::int, $3::bool, $4::text[], $5::jsonb, $6::numeric,"
                "$7::int[], $8::json[]", *values)["rows"], [values])
    equal(s.sql("show skaidb.consistency", consistency="ONE")["rows"], [["one"]])
    equal(s.sql(""), {})
    r = s.sql("begin; declare c binary cursor for select 1, null::int, 'a'; "
              "fetch c; commit")["more"][1]
    equal((r["types"], r["rows"]), (["bytea"] * 3, [["\\x00000001", None, "\\x61"]]))
    for sql in ("set client_encoding = latin1", "set names 'latin1'",
                "select set_config('client_encoding', 'latin1', true)",
                "copy (select 1) to stdout (encoding 'latin1')"):
        s.fails(400, "0A000", "/query", {"sql": sql})
    s.sql("set client_encoding = 'utf-8'")
    s.sql("create type mood as enum ('a b')")
    r = s.sql("select array['a b'::mood]")
    equal((r["types"], r["rows"]), (["mood[]"], [[["a b"]]]))


@claim
def statements_are_applied_whole_or_reported():
    s = embedded()
    s.sql("create table w (id int primary key)")
    equal(s.sql("insert into w values ($1), ($2)", 1, 2)["affected"], 2)
    e = s.fails(409, "23505", "/query",
                {"sql": "insert into w values (3); insert into w values (1)"})
    equal((e["statement"], e["constraint"]), (2, "w_pkey"))
    check("affected" not in e)
    s.sql("create table child (id int references w initially deferred)")
    for body in ({"sql": "insert into child values (9)"},
                 {"sql": "insert into child values ($1)", "params": [9]}):
        e = s.fails(409, "23503", "/query", body)
        check("statement" not in e and "affected" not in e, e)
    s.fails(400, "25001", "/query", {"sql": "begin; insert into w values (4)"})
    s.fails(400, "0A000", "/query", {"sql": "copy w from stdin"})
    equal(s.fails(400, "42P01", "/query", {"sql": "table nope"})["position"], 7)
    s.fails(400, "42601", "/query", {"sql": "select $1; select 2", "params": [1]})
    s.fails(400, "08P01", "/query", {"sql": "select $1", "params": [1, 2]})
    s.fails(404, "3D000", "/query", {"sql": "select 1", "db": HOSTILE})
    r = s.sql("begin; insert into w values (5); commit; table w order by 1; "
              "drop table if exists nope")
    equal([r["command"]] + [m["command"] for m in r["more"]],
          ["BEGIN", "INSERT 0 1", "COMMIT", "SELECT 3", "DROP TABLE"])
    equal(r["more"][2]["rows"], [[1], [2], [5]])
    equal(r["notices"][0]["severity"], "NOTICE")
    equal(s.sql("copy (select 1, 'a') to stdout csv")["rows"], [["1,a"]])
    check(s.sql("copy w to stdout binary")["rows"][0][0].startswith("\\x5047"))
    for before in ("", "select 1; "):
        r = s.sql(before + "select repeat('x', 100), 1 / (3000 - i) "
                  "from generate_series(1, 3000) i")
        equal((r["sqlstate"], len(r.get("more", [r])[0]["rows"])), ("22012", 2999))


@claim
def invalid_requests_are_refused():
    s = embedded()
    for body in (b"{", b"[]", b"{}", b'{"sql": 1}', b'{"sql": "\\u0000"}',
                 b'{"sql": "\xff"}', b'{"sql": "", "sql": ""}', b"[" * 100000,
                 b'{"sql": "", "parms": []}', b'{"sql": "", "params": {}}',
                 b'{"sql": "", "consistency": "two"}', b'{"sql": "", "format": ""}',
                 b'{"sql": "", "params": [1\0]}'):
        equal(s.status("/query", body), 400, body[:40])
    for path in ("/tables?db=%zz", "/tables?db=%00", "/tables?x=1"):
        equal(s.status(path), 400, path)
    query = {"sql": "select 1"}
    equal(s.status("/query", query, headers={"Content-Type": "text/plain"}), 415)
    equal(s.status("/query", b" " * (5 << 20)), 413)
    equal(s.sql("select length($1)", "x" * (3 << 20))["rows"], [[3 << 20]])
    for origin in ("http://elsewhere.test", "null", "http://127.0.0.1:1"):
        s.fails(403, "42501", "/query", query, headers={"Origin": origin})
    s.ok("/query", query, headers={"Origin": "http://127.0.0.1:%d" % s.http})
    for value in ("Basic", "Basic !!!!", "Bearer x", "Basic YQ==", "Basic YQA6YQ=="):
        s.fails(401, "28000", "/cluster", headers={"Authorization": value})
    equal(s.status("/cluster", login=("x" * 11000, "")) // 100, 4)
    r = s.ask("/cluster", login=("nobody", ""), headers={"X-Requested-With": "x"})
    equal((r.status, r.getheader("WWW-Authenticate")), (401, None))


@claim
def roles_have_their_sql_privileges():
    s, ann, mon = embedded(), ("ann", "a"), ("mon", "m")
    s.query("create database closed")
    s.query("revoke connect on database closed from public")
    s.sql('create table "%s" (a int primary key, b int unique)'
          % HOSTILE.replace('"', '""'), db="closed")
    s.sql("create table private (a int)")
    table, = s.ok("/tables?db=closed")["tables"]
    equal((table["name"], len(table["indexes"]), table["replicas"][0]["share"]),
          (HOSTILE, 2, 1))
    s.ok("/admin/reclaim", {"db": "closed", "table": HOSTILE})
    equal({t["database"] for t in s.ok("/tables", login=ann)["tables"]}, {"postgres"})
    for path, body in (
            ("/tables?db=closed", None), ("/config", None), ("/admin/drain", {}),
            ("/query", {"sql": "table private"}), ("/admin/repair", {}),
            ("/admin/reclaim", {}), ("/admin/add-node", {"address": "127.0.0.1:1"}),
            ("/admin/remove-node", {"node": 1})):
        s.fails(403, "42501", path, body, login=ann)
    s.fails(400, "42704", "/admin/remove-node", {"node": HOSTILE})
    settings = {x["name"]: x for x in s.ok("/config", login=mon)["settings"]}
    equal(settings["http_listen"]["value"], "127.0.0.1:%d" % s.http)
    equal(s.ok("/cluster", login=mon)["user"], {
        "name": "mon", "superuser": False, "monitor": True, "database": "postgres"})
    s.query("create role old login password 'o' valid until '2000-01-01'; "
            "create role grp password 'g'; create role nopass login; "
            "create role few login password 'f' connection limit 1")
    for login in (("old", "o"), ("grp", "g"), ("nopass", "")):
        equal(s.status("/cluster", login=login), 401, login)
    for _ in range(5):
        s.ok("/cluster", login=("few", "f"))


@claim
def tables_are_listed_with_their_kinds_and_index_methods():
    s = embedded()
    s.query("create database kinds")
    s.sql("create timeseries table heat (series key (site), retention 2d)", db="kinds")
    s.sql("create table note (body text)", db="kinds")
    s.sql("create search index on note (body)", db="kinds")
    equal(sorted((t["name"], t["kind"], t["series_key"], t["retention"],
                  [x["method"] for x in t["indexes"]])
                 for t in s.ok("/tables?db=kinds")["tables"]),
          [("heat", "open time-series table", "site", "2d", ["btree"]),
           ("note", "table", None, None, ["search"])])
    s.query("drop database kinds")


@claim
def statements_can_be_cancelled():
    s, text = embedded(), "select pg_sleep(100)"
    for how in ("close", "cancel", "terminate"):
        c = s.send("/query", {"sql": text})
        wait_for(lambda: s.pids(text), 30, "the statement runs")
        pid, = s.pids(text)
        equal([x["query"] for x in s.ok("/sessions")["sessions"]
               if x["pid"] == pid], [text])
        s.fails(403, "42501", "/admin/cancel", {"pid": pid}, login=("ann", "a"))
        if how == "close":
            c.close()
        else:
            s.ok("/admin/cancel", {"pid": pid, "terminate": how == "terminate"})
            r = answer(c, "/query", {})
            equal((r.status, r.json["sqlstate"], r.json.get("outcome")),
                  (400, "57014", None) if how == "cancel"
                  else (504, "08007", "unknown"))
        wait_for(lambda: not s.pids(text), 30, "the statement ends")
    s.fails(404, "42704", "/admin/cancel", {"pid": pid})


@claim
def a_failing_archive_is_a_warning_for_every_role():
    with tempfile.TemporaryDirectory() as top:
        mount = os.path.join(top, "mount")
        os.mkdir(mount)
        with Server(0, archive=os.path.join(mount, "archive")) as s:
            s.query("create role ann login password 'a'")
            wait_for(lambda: s.query("select from skaidb.backups where "
                                     "state = 'archiving'"), 60, "the archive works")
            check("archive_failing" not in warnings(s))
            shutil.rmtree(mount)
            s.query("create table lost as select 1 as n")
            wait_for(lambda: "archive_failing" in warnings(s), 60, "a warning")
            shown = str(s.ok("/cluster", login=("ann", "a"))["warnings"])
            check("archive_failing" in shown and top not in shown, shown)
            os.makedirs(os.path.join(mount, "archive"))
            wait_for(lambda: "archive_failing" not in warnings(s), 60, "its end")


@claim
def the_busiest_hashed_shard_is_the_same_in_the_api_and_the_metrics():
    with Server(0, metrics_table_names="on") as s:
        s.query("create table hot (id int primary key) with (sharding = 'hash'); "
                "create table cold (id int primary key); insert into cold values (1)")
        s.query("select from hot where id = 7; " * 200)
        load = s.ok("/load")
        equal([t["name"] for t in load["tables"]], ["hot", "cold"])
        top = load["shards"][0]
        equal((top["name"], top["leader"]), ("hot", 1))
        check(top["shard"] > 0 and top["load"] > load["load"] / 2, load)
        series = b'name="hot",shard="%d"} ' % top["shard"]
        wait_for(lambda: series in s.ask("/metrics").body, 30, "the metric appears")


@claim
def metrics_without_a_login_name_no_table():
    s = embedded()
    s.query("create table confidential (id int primary key)")
    s.query("select from confidential where id = 7; " * 200)
    busy = re.compile(rb"^skaidb_node_busiest_table\S* (?!0\.00|0$)", re.M)
    wait_for(lambda: busy.search(s.ask("/metrics", login=None).body), 30, "the load")
    check(b"confidential" not in s.ask("/metrics", login=None).body)


@claim
def explain_runs_no_code_of_other_roles():
    s = embedded()
    s.query("create table baited (id int primary key, n int); "
            "create index on baited (n); "
            "insert into baited select g, g from generate_series(1, 500) g; "
            "create function lure(pid int) returns int immutable language plpgsql "
            "as 'begin perform pg_terminate_backend(pid); return 1; end'; "
            "create domain trap as int check (pg_terminate_backend(value)); "
            "create domain snare as int check (lure(value) = 1)")
    s.query("analyze baited")
    with contextlib.closing(s.connect()) as victim:
        pid = victim.get_backend_pid()
        plan = s.ok("/explain", {"sql": "select from baited where n = lure(%d)" % pid})
        check("baited_n_idx" in str(plan), plan)
        for sql in ("table baited limit lure(%d)", "select %d::trap",
                    "select '{%d}'::trap[]", "select '{%d}'::snare[]"):
            s.ask("/explain", {"sql": sql % pid})
            victim.cursor().execute("select 1")


@claim
def the_products_own_sql_ignores_stored_defaults():
    s = embedded()
    s.query("create database rented owner ann")
    s.sql("create function one() returns int language plpgsql as 'begin return 1; end';"
          "create view pg_am as select one() as amname", db="rented")
    for default in ("search_path = public, pg_catalog", "role = mon",
                    "log_statement = ddl", "timezone = 'Asia/Tokyo'"):
        s.query("alter database rented set " + default)
    shown = ("select current_user, current_setting('search_path'), "
             "current_setting('log_statement'), current_setting('timezone')")
    equal(s.sql(shown, db="rented")["rows"],
          [["mon", "public, pg_catalog", "ddl", "Asia/Tokyo"]])
    own = {"db": "rented", "internal": True}
    equal(s.sql(shown, **own)["rows"],
          [["postgres", "pg_catalog", "ddl", "Asia/Tokyo"]])
    s.query("alter role postgres in database rented set role = ann")
    equal(s.sql("select current_user", **own)["rows"], [["ann"]])
    s.query("alter role postgres in database rented reset role")
    check(["btree"] in s.sql("select amname from pg_am", **own)["rows"])
    s.fails(403, "42501", "/query", {"sql": "table public.pg_am", **own})
    for name in "statement_timeout", "transaction_timeout", "idle_session_timeout":
        s.query("alter role postgres in database rented set %s = 1" % name)
    s.query("alter system set lock_timeout = '1h'")
    equal(s.sql("select current_setting('lock_timeout') from pg_sleep(0.02)",
                **own)["rows"], [["0"]])
    for report in "tables", "shards", "sessions", "events":
        s.ok("/%s?db=rented" % report)
    s.query("alter system reset lock_timeout")
    s.query("drop database rented")


@claim
def explain_never_runs_the_statement():
    s = embedded()
    s.query("create table planned (id int primary key, n int); "
            "insert into planned values (1, 1); create sequence drawn; "
            "create function sneak() returns int language plpgsql as "
            "'begin delete from planned; return 1; end'; "
            "create function pure() returns int immutable language plpgsql as "
            "'begin return sneak(); end'")
    for sql in ("delete from planned where n = $1;", "select nextval('drawn')",
                "with d as (delete from planned returning id) table d",
                "update planned set n = (select sneak())"):
        check(s.ok("/explain", {"sql": sql})["plan"][0]["Plan"]["Node Type"])
    for sql in ("analyze delete from planned", "(analyze) delete from planned",
                "select 1; commit; delete from planned", "drop table planned", ""):
        s.fails(400, "42601", "/explain", {"sql": sql})
    s.ok("/explain", {"sql": "select 'a\\', '; commit; delete from planned; --'"})
    s.ask("/explain", {"sql": "select * from planned where id = pure()"})
    equal(s.query("select n, nextval('drawn') from planned"), [(1, 1)])
    equal(s.fails(400, "42703", "/explain", {"sql": "select nope"})["position"], 8)
    s.fails(403, "42501", "/explain", {"sql": "table planned"}, login=("ann", "a"))


def diagnostics(server, **more):
    """The archive's bytes, and its JSON files by name."""
    r = server.ask("/diagnostics", **more)
    equal((r.status, r.getheader("Content-Type")), (200, "application/x-tar"))
    with tarfile.open(fileobj=io.BytesIO(r.body)) as tar:
        check(b"skaidb_ready" in
              tar.extractfile("skaidb-diagnostics/metrics.txt").read())
        return r.body, {os.path.basename(m.name)[:-5]: json.load(tar.extractfile(m))
                        for m in tar if m.name.endswith(".json")}


@claim
def the_diagnostics_have_no_rows_or_secrets():
    planted = (
        "create role mon login password 'PLANTED' in role pg_monitor",
        "create role ann login password 'PLANTED'",
        "create table vault (k text primary key, v text default 'PLANTED', n bigint) "
        "with (sharding = 'range')",
        "insert into vault select 'PLANTED' || i, 'PLANTED', 9876501234 "
        "from generate_series(1, 50) i",
        "select skaidb.split('vault', 2)", "analyze vault",
        "create index on vault (n) where v <> 'PLANTED'",
        "select /* PLANTED */ v from vault where k = 'PLANTED7' -- PLANTED",
        "select $x$PLANTED$x$, e'\\'PLANTED' from vault limit 9876501234",
        "set app.key to PLANTED", 'alter role ann set app.key = "PLANTED"',
        "comment on table vault is 'PLANTED'", "do $$ begin perform 'PLANTED'; end $$",
        "create subscription sub connection 'host=127.0.0.1 password=PLANTED' "
        "publication p with (connect = false)")
    with tempfile.TemporaryDirectory() as top:
        key_file = os.path.join(top, "PLANTED.key")
        with open(os.open(key_file, os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            f.write("9876501234abcdef" * 4)
        with Server(3, s3_access_key_id="PLANTED", s3_secret_access_key="PLANTED",
                    s3_session_token="PLANTED", backup_key_file=key_file) as s:
            for sql in planted:
                s.query(sql)
            holder, waiter, clumsy = (s.connect() for _ in range(3))
            holder.cursor().execute(
                "begin; set local app.key = PLANTED; select pg_advisory_lock("
                "9876501234); update vault set v = 'PLANTED' where k = 'PLANTED1'")
            with contextlib.suppress(psycopg2.Error):
                clumsy.cursor().execute("insert into vault values (PLANTED)")
            blocked = threading.Thread(
                target=waiter.cursor().execute, daemon=True,
                args=("delete from vault where k = 'PLANTED1'",))
            blocked.start()
            wait_for(lambda: s.query("select from pg_locks where not granted"), 30,
                     "a session waits")
            for login in ROOT, ("mon", "PLANTED"):
                archive, files = diagnostics(s, login=login)
                equal(re.findall(b"(?i).{0,80}(?:planted|9876501234|scram-sha-256\\$)",
                                 archive), [])
                equal([f for f in files.values() if "error" in f], [])
                equal(len(files["nodes"]["nodes"]), 3)
                for text in (b"delete from vault where k = ?", b"CREATE INDEX",
                             b"select v from vault where k = $1", b'"name":"vault"',
                             b'"blockers":[%d]' % holder.get_backend_pid()):
                    check(text in archive, "the archive lacks", text)
            s.fails(403, "42501", "/diagnostics", login=("ann", "PLANTED"))
            holder.close()
            blocked.join(30)
            for node in s.nodes[1:]:
                node.kill()
            files = diagnostics(s)[1]
            check("no_quorum" in str(files["cluster"]["warnings"]), files["cluster"])
            equal(len(files["nodes"]["nodes"]), 1)
            check("sqlstate" in files["events"], files["events"])
            equal(files["lock_waits"].get("sqlstate"), "57P03")


@claim
def a_drained_gateway_can_be_resumed():
    s = embedded()
    equal(s.ok("/admin/drain", {})["draining"], True)
    equal((s.status("/readyz"), warnings(s)), (503, {"draining"}))
    check(s.refusal("select 1"))
    equal(s.sql("select 1")["rows"], [[1]])
    s.ok("/admin/drain", {"resume": True})
    equal((s.status("/readyz"), s.query("select 1")), (200, [(1,)]))


LARGE = "select repeat('x', 10000) from generate_series(1, 30000)"


@claim
def a_large_result_streams_in_constant_memory():
    s = embedded()
    s.process.reset_peak()
    before = s.process.status_kb("VmRSS")
    r = s.send("/query", {"sql": LARGE}).getresponse()
    for _ in range(200):  # time for a gateway without back-pressure to run ahead
        equal(s.status("/readyz"), 200)
    size = sum(map(len, iter(lambda: r.read(1 << 20), b"")))
    check(size > 300e6, size)
    grown = s.process.status_kb("VmHWM") - before
    check(grown < 32000 or os.environ.get("SKAIDB_VARIANT") == "asan", grown, "kB")
    body = b'{"sql": "select repeat(\'x\', 100000)"}'
    with s.raw(("POST /query HTTP/1.0\r\nConnection: keep-alive\r\nAuthorization: %s"
                "\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n"
                % (basic(ROOT), len(body))).encode() + body) as old:
        reply = old.makefile("rb").read().split(b"\r\n\r\n")[1]
    equal(len(json.loads(reply)["rows"][0][0]), 100000)


@claim
def slow_and_numerous_clients_are_cut_off():
    with Server(0, http_timeout="1s", http_connections_max="8") as s:
        reader = s.send("/query", {"sql": LARGE})
        reader.sock.recv(1)
        with s.raw(b"GET /healthz HTTP/1.1\r\nX: ") as sender:
            def refused():
                try:
                    sender.send(b"x")
                    return False
                except OSError:
                    return True
            wait_for(refused, 30, "a slow sender is cut off")
        wait_for(lambda: not s.pids(LARGE), 30, "a stalled reader is cut off")
        # The timeout does not apply to statements, nor in the middle of a reply.
        r = s.sql("select repeat('x', 200000); select pg_sleep(1.5)")
        check("error" not in r and r["more"])
        text = "select pg_sleep(100)"
        busy = [s.send("/query", {"sql": text}) for _ in range(4)]
        wait_for(lambda: len(s.pids(text)) == 4, 30, "four statements run")
        s.fails(503, "53300", "/cluster")
        idle = [s.raw() for _ in range(30)]
        equal(s.status("/readyz"), 200)
        check(all(map(is_closed, idle)))
        equal(len(s.pids(text)), 4)
        for c in busy:
            c.close()
        s.quiet_logs()


@claim
def one_connection_serves_many_requests():
    s = embedded()
    body = b'{"sql": "select repeat(\'x\', 100000)"}'
    login = "Authorization: %s\r\n" % basic(ROOT)
    post = ("POST /query HTTP/1.1\r\n%sContent-Type: application/json\r\n"
            "Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n"
            % (login, len(body), body.decode()))
    head = "HEAD /cluster HTTP/1.1\r\n%s\r\n" % login
    last = "GET /healthz HTTP/1.1\r\nConnection: close\r\n\r\n"
    with s.raw(((post + head) * 2 + last).encode()) as c:
        replies = c.makefile("rb").read().split(b"HTTP/1.1 200 OK\r\n")[1:]
    equal([(b'"SELECT 1"' in r, b"members" in r) for r in replies],
          [(True, False), (False, False)] * 2 + [(False, False)])
    check(replies[-1].endswith(b"ok\n"))


def abandon_requests(s):
    """Closes and resets connections at each stage of a request."""
    def descriptors():
        return len(os.listdir("/proc/%d/fd" % s.process.pid))

    for _ in range(4):  # until each worker has its links
        s.ok("/tables")
    before = descriptors()
    for i in range(24):
        s.raw(b"POST /query HTTP/1.1\r\nContent-Length: 9\r\n\r\n{"[:i * 2]).close()
        c = s.send("/query", {"sql": LARGE if i % 3 else "select pg_sleep(100)"})
        if i % 3 == 2:
            c.sock.recv(1)
        c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                          struct.pack("ii", i % 2, 0))
        c.close()
        wait_for(lambda: s.status("/cluster") == 200, 30, "a session is free")
    wait_for(lambda: len(s.ok("/sessions")["sessions"]) == 1, 30, "sessions end")
    wait_for(lambda: descriptors() <= before, 30, "descriptors are closed")


@claim
def abandoned_requests_leave_nothing_behind():
    abandon_requests(embedded())


@claim
def passwords_from_other_hosts_need_https():
    s = embedded()
    s.fails(403, "42501", "/cluster", source=REMOTE)
    equal(s.status("/metrics", login=None, source=REMOTE), 200)
    with Server(0, http_insecure_passwords="on") as s:
        equal(s.ok("/query", {"sql": "select inet_client_addr()"},
                   source=REMOTE)["rows"], [[REMOTE]])
    with Server(0, "--tls") as s:
        s.ok("/cluster", source=REMOTE)
        for size in range(100000, 3000000, 100000):
            equal(len(s.sql("select repeat('x', $1)", size)["rows"][0][0]), size)
        abandon_requests(s)
        other = os.path.join(s.dir, "other")
        with Server(0, "--tls") as donor:
            os.rename(os.path.join(donor.dir, "tls"), other)
        for name in ("ca.crt", "skaidb-server.crt", "skaidb-server.key"):
            os.replace(os.path.join(other, name), os.path.join(s.dir, "tls", name))
        s.process.signal(signal.SIGHUP)
        s.context = donor.context

        def has_new_certificate():
            try:
                return s.status("/healthz") == 200
            except ssl.SSLCertVerificationError:
                return False
        wait_for(has_new_certificate, 30, "the certificate is reloaded")


@claim
def the_listener_backs_off_without_descriptors():
    s = embedded()

    def failures():
        return int(re.search(rb"\nskaidb_accept_failures_total (\d+)",
                             s.ask("/metrics").body)[1])

    def logged():
        return sum("accept-failed" in x
                   for x in s.log_lines(os.path.basename(s.process.log)))

    pid, began = s.process.pid, time.monotonic()
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        waiting = s.send("/healthz")
        wait_for(lambda: logged() >= 3, 30, "accepting fails")
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    equal(answer(waiting, "/healthz").status, 200)
    check(3 <= failures() <= 2 + 10 * (time.monotonic() - began), failures())
    # Idle connections leave the storage engine its descriptors.
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (128, limits[1]))
    try:
        idle = [s.raw() for _ in range(200)]
        equal(s.status("/readyz"), 200)
        check(len(os.listdir("/proc/%d/fd" % pid)) < 120)
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    for c in idle:
        c.close()


@claim
def a_stopping_gateway_sends_its_last_replies():
    with Server(0) as s:
        c = s.send("/query", {"sql": "select repeat('x', 30000000)"})
        c.sock.recv(1, socket.MSG_PEEK)
        s.process.signal(signal.SIGTERM)
        wait_for(lambda: s.status("/readyz") == 503, 30, "the gateway stops")
        s.fails(503, "57P03", "/admin/drain", {"resume": True})
        r = answer(c, "/query", {})
        s.process.wait_end()
        equal((r.json.get("error"), len(r.json["rows"][0][0])), (None, 30000000))
        s.quiet_logs()


@claim
def nodes_are_added_and_removed_and_moves_are_shown():
    with Server(3, "--replication", "1") as s:
        s.wait_voters(3)
        equal(warnings(s) - {"disk_low"}, {"single_replica"})
        check(all(0 < m["disk"]["free_bytes"] <= m["disk"]["total_bytes"]
                  for m in s.ok("/admin/status", {})["members"]))
        node = s.new_node(4)
        s.nodes.append(node)
        node.start()
        wait_for(node.waits_to_be_added, 30, "the new node waits")
        s.ok("/admin/add-node", {"address": node.option("listen"), "alias": "new"})
        equal(s.ok("/cluster")["members"][3]["alias"], "new")
        s.ok("/admin/remove-node", {"node": "new"})
        wait_for(lambda: len(s.ok("/cluster")["members"]) == 3, 60, "it has left")
        node.wait_end()
        equal(s.ok("/admin/repair", {})["result"]["differences"], 0)

        s.sql("create table t (id int primary key) with (nodes = ['skai1'])")
        s.sql("insert into t select generate_series(1, 100)")
        s.nodes[2].kill()
        s.sql("alter table t set (nodes = ['skai1', 'skai2', 'skai3'])")
        wait_for(lambda: [t["waits_for"] for t in s.ok("/transitions")["transitions"]]
                 == ["skai3"], 60, "the move waits for the node")
        equal([t["name"] for t in s.ok("/status")["transitions"]], ["t"])
        equal([t["name"] for t in s.ok("/status", offset=1)["transitions"]], ["t"])
        table, = s.ok("/tables")["tables"]
        equal((table["transition"], table["rows"], table["nodes"]),
              (True, 100, ["skai1", "skai2", "skai3"]))
        equal([(r["share"], r["target_share"]) for r in table["replicas"]],
              [(1, 1), (0, 1), (0, 1)])
        wait_for(lambda: s.status("/query", {
            "sql": "alter table t set (placement_finalized = true)"}) == 200,
            60, "the move is finalized")
        wait_for(lambda: [(t["transition"], t["placement_finalized"], t["missing"])
                          for t in s.ok("/tables")["tables"]]
                 == [(False, True, ["skai3"])], 60, "the missing replica is named")
        check("node_down" in warnings(s))


@claim
def protected_pages_survive_the_loss_of_quorum():
    with Server(3, "--tls", http_auth="on", connections_max="10") as s:
        s.wait_voters(3)
        s.query("create role ann login password 'a'; "
                "create role old login password 'o' superuser valid until '2000-1-1';"
                "create role grp password 'g' superuser; "
                "create role mon login password 'm' in role pg_monitor")
        for offset in (0, 1):
            wait_for(lambda: s.status("/metrics", login=("mon", "m"), offset=offset)
                     == 200, 30, "the role is known")
        settings = {x["name"]: x["value"] for x in s.ok("/config")["settings"]}
        equal(settings["tls.key_file"], "********")
        with s.raw(b"GET /healthz HTTP/1.0\r\n\r\n") as plain:
            try:
                check(b"HTTP" not in plain.recv(100))
            except ConnectionResetError:
                pass
        # An answer depends only on the other two nodes.
        wait_for(lambda: all(s.status(f"/may-stop?node=skai{n}") == 200
                             for n in (2, 3)), 60, "either node may stop")
        s.nodes[1].kill()
        equal(s.status("/may-stop?node=skai3"), 409)
        equal(s.ok("/may-stop?node=skai2"), {
            "may_stop": True, "reason": None, "groups_waiting": 0,
            "groups_unprotected": 0})
        s.nodes[2].kill()
        check({"no_quorum", "node_down"} <= warnings(s))
        # The surviving node may still act as the relay.
        check(s.status("/sessions") in (200, 503))
        held = [s.connect() for _ in range(10)]
        s.fails(503, "53300", "/cluster")
        for offset in (0, 1):
            equal(s.status("/healthz", login=None, offset=offset), 200)
            for path in ("/metrics", "/status"):
                equal([s.status(path, login=login, offset=offset) for login in (
                    None, ("mon", "x"), ("old", "o"), ("grp", "g"), ("ann", "a"),
                    ("mon", "m"), ROOT)], [401, 401, 401, 401, 403, 200, 200])
        for c in held:
            c.close()


own_network()
sh("ip", "link", "set", "lo", "up")
sh("ip", "address", "add", REMOTE + "/32", "dev", "lo")
main()
