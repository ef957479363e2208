#!/usr/bin/python3
"""/metrics, the files of contrib/monitoring in Debian's Prometheus, the
slow-statement log, and pg_stat_statements across gateways."""
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import urllib.parse
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "cluster"))
from lib import TOP, Cluster, Process, free_ports, main, program  # noqa: E402
from claims import check, claim, equal, wait_for  # noqa: E402

import pgwire  # noqa: E402
import psycopg2  # noqa: E402

FILES = os.path.join(TOP, "contrib", "monitoring")
DURATION = "skaidb_gateway_statement_duration_seconds"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
cluster = http_port = None


def before():
    global cluster, http_port
    if cluster is None:
        http_port = free_ports()
        cluster = Cluster(options=("--http-port", str(http_port)))
        cluster.wait_works()


def get(port, path, headers=None):
    request = urllib.request.Request("http://127.0.0.1:%d%s" % (port, path),
                                     headers=headers or {})
    with DIRECT.open(request, timeout=20) as response:
        return response.read().decode()


def metrics(port):
    lines = get(port, "/metrics").splitlines()
    return {name: float(value) for name, value in
            (line.rsplit(" ", 1) for line in lines if line[0] != "#")}


def types(page):
    return set(re.findall(r"^# TYPE (.*)$", page, re.M))


def promtool(*args, text=""):
    p = subprocess.run(["promtool", *args], input=text, text=True, cwd=FILES,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    equal(p.returncode, 0, p.stdout)
    return p.stdout


@contextlib.contextmanager
def embedded(*options):
    """The one-process server, and its HTTP port."""
    port = free_ports()
    base = os.path.join(cluster.dir, "embedded-%d" % port)
    server = Process(base + ".pid", [
        program("skaidb"), "--dir=" + base, "--listen=127.0.0.1:%d" % port,
        "--http-listen=127.0.0.1:%d" % (port + 1), *options])
    server.start()
    try:
        wait_for(server.listens, 30, "the embedded server listens")
        connect(port).close()
        yield server, port + 1
    finally:
        server.terminate()


def connect(port, user="postgres"):
    c = psycopg2.connect(host="127.0.0.1", port=port, user=user,
                         dbname="postgres", application_name="test")
    c.autocommit = True
    return c


def slow_lines(process):
    """The fields of its slow-statement lines."""
    with open(process.log, encoding="utf-8") as f:
        lines = [x for x in f if " event=slow_statement " in x]
    return [{key: json.loads(value) if value[0] == '"' else value
             for key, value in re.findall(r'(\w+)=("(?:[^"\\]|\\.)*"|\S+)', x)}
            for x in lines]


@claim
def all_programs_pass_promtool_and_keep_the_released_names():
    with open(os.path.join(HERE, "released_metrics.txt")) as f:
        released = {x.strip() for x in f if x[0] != "#"}
    scraper = {"X-Prometheus-Scrape-Timeout-Seconds": "10"}
    with embedded() as (_, port):
        for at in (http_port, http_port + 2, port):
            page = get(at, "/metrics")
            equal(promtool("check", "metrics", text=page), "")
            equal(released - types(page),
                  {"skaidb_node_group_age_milliseconds gauge",
                   "skaidb_node_member_lag_milliseconds gauge"})
            equal(released - types(get(at, "/metrics?deprecated=on")), set())
            equal(released - types(get(at, "/metrics", scraper)), set())
    with embedded("--metrics-deprecated-names") as (_, port):
        equal(released - types(get(port, "/metrics")), set())


@claim
def programs_report_their_processor_time_memory_and_cache():
    cpu = "skaidb_process_cpu_seconds_total"
    resident = "skaidb_process_resident_memory_bytes"
    node = http_port + 2
    for port in (http_port, node):
        was = metrics(port)
        check(1 << 20 < was[resident] < 1 << 34, was[resident])
        wait_for(lambda: was[cpu] < metrics(port)[cpu] < was[cpu] + 60, 30,
                 "the processor time rises")
    was = metrics(node)
    cluster.query("create table cached as select repeat(md5(g::text), 30) "
                  "from generate_series(1, 2000) g")
    wait_for(lambda: all(metrics(node)[name] > was[name] for name in (
        "skaidb_engine_cache_used_bytes", "skaidb_engine_cache_requests_total")),
        30, "the cache grows")
    now = metrics(node)
    status = json.loads(get(node, "/status"))["resources"]
    equal(status["cache_size_bytes"], now["skaidb_engine_cache_size_bytes"])
    check(0 < status["cache_used_bytes"] < status["cache_size_bytes"], status)
    check(status["cpu_us"] >= now[cpu] * 1e6 - 1 and status["flush_us"] > 0, status)


@claim
def statements_are_timed_by_kind_and_errors_counted_by_class():
    was = metrics(http_port)
    for sql in ("create table kinds (id int primary key)",
                "insert into kinds values (1), (2)",
                "update kinds set id = 3 where id = 1",
                "begin; delete from kinds where id = 2; commit",
                "select pg_sleep(0.1)"):
        cluster.query(sql)
    equal(cluster.refusal("select nothing from kinds").pgcode, "42703")
    now = metrics(http_port)

    def rise(name):
        return now[name] - was[name]
    for kind in ("select", "insert", "update", "delete", "other"):
        equal(rise('%s_count{kind="%s"}' % (DURATION, kind)), 1, kind)
    for kind in ("ddl", "commit"):
        check(rise('%s_count{kind="%s"}' % (DURATION, kind)) >= 1, kind)
    check(rise(DURATION + '_sum{kind="select"}') >= 0.099)
    equal(rise(DURATION + '_bucket{kind="select",le="0.065536"}'), 0)
    equal(rise('skaidb_gateway_errors_total{class="42"}'), 1)
    equal(now["skaidb_gateway_sessions_max"], 1000)
    equal(now["skaidb_ready"], 1)


@claim
def slow_statements_are_logged_on_one_line_without_passwords():
    with embedded("--log-min-duration-statement=1h",
                  "--log-level=error") as (server, _):
        admin = connect(server.port()).cursor()
        admin.execute("create role app login")
        admin.execute("alter role app set log_min_duration_statement = 0")
        admin.execute("show log_min_duration_statement")
        equal(admin.fetchall(), [("1h",)])
        equal(slow_lines(server), [])
        texts = ["select %d" % i for i in range(100)] + [
            'select pg_sleep(0.05) as "a\\"\nfrom generate_series(1, 2)']
        app = connect(server.port(), "app").cursor()
        for sql in texts:
            app.execute(sql)
        app.execute("alter role app password 'swordfish'")
        app.execute("select '%s'" % ("é" * 50000))
        for sql in ("alter role app password swordfish", "select 1 / 0"):
            with contextlib.suppress(psycopg2.Error):
                app.execute(sql)
        lines = slow_lines(server)
    equal([x["statement"] for x in lines[:101]], texts)
    sleep, password, long, misspelled, failed = lines[100:]
    check(float(sleep["duration_ms"]) >= 99, sleep)
    equal([sleep[k] for k in ("user", "database", "application", "rows")],
          ["app", "postgres", "test", "2"])
    check(sleep["client"].startswith("127.0.0.1:"), sleep)
    for line in (password, misspelled):
        equal(line["statement"], "alter role app password <redacted>")
    equal(long["statement"], "select '" + "é" * 4092 + "...")
    equal((sleep["sqlstate"], failed["sqlstate"]), ("00000", "22012"))


@claim
def a_bad_threshold_stops_the_program():
    status, said = cluster.gateways[0].run("--log-min-duration-statement=soon")
    check(status == 1 and "log_min_duration_statement" in said, status, said)


def counted(pattern):
    return cluster.query("select query, calls, rows from pg_stat_statements "
                         "where query like %s", (pattern,))


@claim
def pg_stat_statements_adds_up_all_threads_of_all_gateways():
    for i in range(8):
        cluster.query("select %d as summed" % i, gateway=i % 2)
    equal(counted("%as summed"), [("select $1 as summed", 8, 8)])
    cluster.query("select pg_stat_statements_reset()", gateway=1)
    equal(counted("%as summed"), [])


@claim
def a_portal_counts_once_however_it_is_fetched():
    c = pgwire.Conn("127.0.0.1", cluster.port, user="postgres",
                    database="postgres")
    sql = "select generate_series(1, 5) as fetched"
    for executes in (3, 1):
        c.send(pgwire.parse(sql), pgwire.bind(),
               pgwire.execute(limit=2) * executes, pgwire.SYNC)
        equal(pgwire.error(c.until_ready()), {})
    equal(counted("%as fetched"),
          [("select generate_series($1, $2) as fetched", 2, 7)])


@claim
def the_least_recently_used_statements_are_evicted():
    cluster.query("select pg_stat_statements_reset()")
    cur = cluster.connect().cursor()
    for i in range(0, 5100, 100):
        cur.execute("select 1 as often;" + "".join(
            "select 1 as once_%d /* %s */;" % (n, "x" * 300)
            for n in range(i, i + 100)))
    equal(counted("%as often"), [("select $1 as often", 51, 51)])
    kept = {int(re.search(r"once_(\d+)", q)[1]) for q, _, _ in counted("%as once%")}
    check(4990 < len(kept) < 5000 and 0 not in kept and 5099 in kept, len(kept))
    check(cluster.query("select dealloc from pg_stat_statements_info")[0][0] > 100)


def dashboard_queries():
    with open(os.path.join(FILES, "grafana-dashboard.json")) as f:
        panels = json.load(f)["panels"]
    return [t["expr"].replace("$__rate_interval", "1m")
            .replace("$gateway", ".*").replace("$node", ".*")
            for p in panels for t in p.get("targets", ())]


@claim
def the_alert_rules_pass_their_tests_and_are_documented():
    promtool("test", "rules", "alerts_test.yml")
    with open(os.path.join(FILES, "alerts.yml")) as f:
        names = set(re.findall(r"alert: (\w+)", f.read()))
    for path in (os.path.join(FILES, "alerts_test.yml"),
                 os.path.join(TOP, "doc", "manual", "alerts.md")):
        with open(path) as f:
            equal(set(re.findall(r"\bSkaidb\w+", f.read())), names, path)
    with open(os.path.join(FILES, "alerts_test.yml")) as f:
        fired = re.findall(r"alertname: (\w+)\s+exp_alerts:\s+- exp_labels", f.read())
    equal(names - set(fired), set(), "alerts that no test fires")


@claim
def rules_dashboard_and_manual_name_only_existing_metrics():
    known = {x.split("{")[0] for x in metrics(http_port + 2)}
    known |= {x.split()[0] for x in
              types(get(http_port, "/metrics?deprecated=on"))}
    for name in ("contrib/monitoring/alerts.yml",
                 "contrib/monitoring/grafana-dashboard.json",
                 "doc/manual/alerts.md", "doc/manual/metrics.md"):
        with open(os.path.join(TOP, name)) as f:
            used = set(re.findall(r"\bskaidb_\w+[a-z]\b", f.read()))
        check(used, name)
        equal(used - known, set(), name)


@contextlib.contextmanager
def prometheus():
    """Runs the sample configuration without TLS; yields a query function."""
    home, port = os.path.join(cluster.dir, "prometheus"), free_ports()
    shutil.copytree(FILES, home)
    with open(os.path.join(home, "prometheus.yml")) as f:
        config = re.sub(r" +(scheme|tls_config|ca_file):.*\n", "", f.read())
    for sample, ports in (("7480", (0, 1)), ("7481", (2, 3, 4))):
        config = re.sub(r"\[.*:%s.*\]" % sample, json.dumps(
            ["127.0.0.1:%d" % (http_port + p) for p in ports]), config)
    check("10.0.0." not in config, config)
    for name, text in (("prometheus.yml", config.replace("15s", "1s")),
                       ("skaidb.password", "unused")):
        with open(os.path.join(home, name), "w") as f:
            f.write(text)

    def query(expr):
        try:
            return json.loads(get(port, "/api/v1/query?" + urllib.parse.urlencode(
                {"query": expr})))["data"]["result"]
        except OSError as e:
            check(getattr(e, "code", 503) == 503, expr, e)
            return []
    server = subprocess.Popen(
        ["prometheus", "--config.file=prometheus.yml", "--log.level=error",
         "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:%d" % port],
        cwd=home)
    try:
        yield query
    finally:
        server.terminate()
        server.wait()


@claim
def prometheus_runs_the_dashboard_and_notices_lost_nodes():
    def alerts():
        return {r["metric"]["alertname"] for r in query("ALERTS")}
    with prometheus() as query:
        wait_for(lambda: len(query("count_over_time(skaidb_ready[1m]) > 2")) == 5,
                 60, "all programs are scraped")
        check(query("skaidb_node_group_age_milliseconds"), "no deprecated name")
        cluster.refusal("select 1 / 0")
        for expr in dashboard_queries():
            if "certificate" in expr:
                equal(query(expr), [], expr)
            else:
                wait_for(lambda: query(expr), 20, expr)
        equal(alerts() & {"SkaidbNodeDown", "SkaidbUnderReplicated",
                          "SkaidbSingleReplica"}, set())
        cluster.nodes[2].kill()
        wait_for(lambda: alerts() >= {"SkaidbNodeDown", "SkaidbNodeUnreachable",
                                      "SkaidbUnderReplicated"}, 30, "alerts")
        check("SkaidbNoQuorum" not in alerts())
        cluster.nodes[1].kill()
        wait_for(lambda: "SkaidbNoQuorum" in alerts(), 30, "the quorum alert")


if __name__ == "__main__":
    main(before)
