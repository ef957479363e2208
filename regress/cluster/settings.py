#!/usr/bin/python3
"""ALTER SYSTEM and the reload of configuration files, in running clusters.
regress/sql/scripts/alter_system.sql shows what the statement refuses."""
import contextlib
import os
import signal
import tempfile
import urllib.request

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

import psycopg2

scratch = tempfile.TemporaryDirectory(prefix="skaidb-settings.")
HTTP = {}
cluster = None


def before():
    global cluster
    # A variable would override the stored values.
    os.environ.pop("SKAIDB_STORAGE_CACHE", None)
    if cluster:
        return
    cluster = Cluster(3, 2, groups=1)
    for node in cluster.nodes:
        HTTP[node.name] = "127.0.0.1:%d" % free_ports(1)
        node.argv.append("--http-listen=" + HTTP[node.name])
        restart(node)


def after():
    cluster.revive()
    alter("reset all")


@contextlib.contextmanager
def session(gateway=0, **more):
    """Yields a function that gives a statement's first value."""
    with contextlib.closing(cluster.connect(gateway, **more)) as connection:
        def value(sql):
            cursor = connection.cursor()
            cursor.execute(sql)
            return cursor.fetchone()[0] if cursor.description else None
        value.connection = connection
        yield value


def alter(*actions):
    """Returns the notices."""
    with session() as value:
        for action in actions:
            value("alter system " + action)
        return "".join(value.connection.notices)


def code_of(function, *args):
    try:
        function(*args)
    except psycopg2.Error as e:
        return e.pgcode or str(e)
    return None


def of_nodes(name, columns="setting"):
    rows = cluster.query(f"select {columns} from skaidb.settings "
                         f"where node is not null and name = '{name}' order by node")
    return [row if len(row) > 1 else row[0] for row in rows]


def described(name, gateway=0):
    return cluster.query("select setting, source, sourcefile, pending_restart "
                         f"from pg_settings where name = '{name}'", gateway=gateway)


def logged(process, *words):
    return [x for x in cluster.log_lines(process.name + ".log")
            if all(word in x for word in words)]


def metric(node, name):
    with urllib.request.urlopen(f"http://{HTTP[node.name]}/metrics") as page:
        return next(float(line.split()[1]) for line in page.read().decode().splitlines()
                    if line.startswith(name + " "))


def restart(process, *more):
    process.terminate()
    process.start(*more)
    for gateway in (0, 1):
        wait_for(lambda: not code_of(cluster.query, "select 1", None, gateway), 60,
                 "the gateway")
    # Sessions go to the gateway's two workers in turn, and each reconnects by itself.
    wait_for(lambda: all(len(of_nodes("dir")) == len(cluster.nodes) for _ in range(2)),
             60, "the nodes")


@claim
def a_default_reaches_open_sessions_between_transactions():
    cluster.query("create role thrifty login; alter role thrifty set work_mem = '1MB'")
    with session(1) as plain, session(1) as busy, session(1) as own, \
            session(1, options="-c work_mem=2MB") as client:
        own("set work_mem = '3MB'")
        busy("begin")
        alter("set work_mem = '8MB'", "set timezone = 'Asia/Tokyo'",
              "set statement_timeout = '200ms'")
        for value in (plain, own, client):
            wait_for(lambda: value("show statement_timeout") == "200ms", 20, "200ms")
        equal([x("show work_mem") for x in (plain, busy, own, client)],
              ["8MB", "4MB", "3MB", "2MB"])
        equal(plain.connection.get_parameter_status("TimeZone"), "Asia/Tokyo")
        equal(code_of(plain, "select pg_sleep(30)"), "57014")
        busy("commit")
        own("reset work_mem")
        equal([busy("show work_mem"), own("show work_mem")], ["8MB", "8MB"])
        plain("set statement_timeout = 0")
        plain("alter system reset statement_timeout")
        equal(cluster.query("select pg_reload_conf()"), [(True,)])
        equal(described("work_mem", 1),
              [("8192", "configuration file", "ALTER SYSTEM", False)])
        with contextlib.closing(psycopg2.connect(
                host="127.0.0.1", port=cluster.port, user="thrifty",
                dbname="postgres")) as c, c.cursor() as cursor:
            cursor.execute("show work_mem")
            equal(cursor.fetchall(), [("1MB",)])
        alter("reset all")
        wait_for(lambda: plain("show work_mem") == "4MB", 20, "the reset")
    equal(described("work_mem"), [("4096", "default", None, False)])


@claim
def the_limits_and_logs_of_a_gateway_change_online():
    cluster.query("create table noted (k int primary key)")
    with session(1) as value:
        alter("set temp_file_limit = '1kB'", "set log_format = json",
              "set max_connections = 2", "set log_statement = ddl")
        wait_for(lambda: value("show log_statement") == "ddl", 20, "the values")
        equal(value("show max_connections"), "2")
        equal(code_of(value, "set work_mem = 64; select count(*) from (select g "
                      "from generate_series(1, 30000) g order by -g) x"), "53400")
        with session(1):
            check("too many clients" in code_of(cluster.connect, 1))
        value("comment on table noted is 'marker'")
        check(logged(cluster.gateways[1], '"event":"statement"', "marker"))
        equal(of_nodes("log_format"), ["json"] * 3)
        # No stored limit may keep a superuser from resetting it.
        alter("set session_memory_max = '1MB'", "set row_size_max = 1024",
              "set default_transaction_read_only = on", "reset all")
        wait_for(lambda: not code_of(value, "insert into noted values (1)"), 20,
                 "the reset")


@claim
def nodes_apply_a_value_before_the_statement_returns():
    cluster.query("create table t (k int primary key); "
                  "insert into t select generate_series(1, 100)")
    equal(alter("set storage.select_locks_max = 10"), "")
    equal(cluster.refusal("select * from t for update").pgcode, "53200")
    equal(cluster.query("show storage.select_locks_max", gateway=0), [("10",)])
    equal(of_nodes("storage.select_locks_max", "setting, source"),
          [("10", "ALTER SYSTEM")] * 3)
    alter("reset storage.select_locks_max")
    equal(len(cluster.query("select * from t for update")), 100)
    equal(cluster.refusal("alter system set storage.heartbeat = 1").pgcode, "55P02")


@claim
def background_work_follows_its_new_intervals():
    def scrubs():
        return sum(metric(node, "skaidb_node_scrubs_total") for node in cluster.nodes)

    cluster.query("create table past (k int primary key, v int); "
                  "insert into past values (1, 1)")
    then = cluster.query("select clock_timestamp()::text")[0][0]
    cluster.query("update past set v = 2")
    query = f"select v from past as of system time '{then}'"
    equal(cluster.query(query), [(1,)])
    alter("set storage.scrub_interval = 0", "set storage.reclaim_after = 0",
          "set storage.sweep_interval = '1h'")
    earlier = scrubs()
    alter("set storage.scrub_interval = '200ms'", "set storage.history_retention = 0",
          "set retention_grace = 0", "set storage.sweep_interval = '100ms'")
    wait_for(lambda: scrubs() > earlier + 3, 30, "scrubs")
    alter("reset storage.scrub_interval")
    wait_for(lambda: code_of(cluster.query, query) == "72000", 60, "the retention", 0.5)


@claim
def the_cache_grows_and_shrinks_while_rows_are_written():
    node = cluster.nodes[0]
    alter("set storage.cache = '64MB'")
    equal(of_nodes("storage.cache", "pending_restart"), [True] * 3)
    restart(node)
    check("cache_mb=64 " in logged(node, "event=opened")[-1])
    cluster.query("create table filler (k int primary key, v text)")
    for step, size in enumerate((100, 64)):
        alter(f"set storage.cache = '{size}MB'")
        cluster.query("insert into filler select g, repeat('x', 1000) "
                      f"from generate_series({step}, 4000, 2) g")
        wait_for(lambda: metric(node, "skaidb_engine_cache_size_bytes") == size << 20,
                 30, "the new size")
    equal(cluster.query("select count(*) from filler"), [(4001,)])
    equal(logged(node, "level=error"), [])


@claim
def an_option_that_needs_a_restart_is_pending_until_then():
    check("needs a restart of node" in alter("set storage.threads = 3"))
    equal(described("storage.threads"),
          [("3", "configuration file", "ALTER SYSTEM", True)])
    equal(cluster.query("select applied, error from pg_file_settings"),
          [(False, "setting could not be applied")])
    for node in cluster.nodes:
        restart(node)
    equal(of_nodes("storage.threads", "setting, pending_restart"), [("3", False)] * 3)
    equal(described("storage.threads")[0][3], False)
    check("needs a restart" in alter("reset storage.threads"))
    equal(described("storage.threads")[0][3], True)
    for node in cluster.nodes:
        restart(node)
    equal(described("storage.threads"), [])


@claim
def no_stored_value_keeps_a_process_from_starting():
    node, gateway = cluster.nodes[1], cluster.gateways[1]
    check("has room for" in alter("set storage.cache = '4TB'"))
    alter("set superuser_reserved_connections = 500", "set storage.move_rate = '1MB'",
          "set work_mem = '8MB'")
    restart(node, "--storage-move-rate=2MB")
    restart(gateway, "--connections-max=20")
    equal(of_nodes("storage.cache", "source"), ["default"] * 3)
    equal(of_nodes("storage.move_rate", "setting, error"), [
        ("1MB", None), ("2MB", "--storage-move-rate overrides it"), ("1MB", None)])
    equal(cluster.query("show superuser_reserved_connections", gateway=1), [("19",)])
    saved = os.path.join(node.option("dir"), "SETTINGS")
    with open(saved) as f:
        equal(f.read(), "skaidb settings 1\nstorage.cache=4TB\nstorage.move_rate=1MB\n"
              ":storage.history_retention:300000000=open\n")
    for content in (b"\xff\0", b"skaidb settings 1\nstorage.threads=99\ndir=x\n=\n",
                    b"skaidb settings 1\nstorage.threads=0\nstorage.cache=16MB\n"):
        node.kill()
        with open(saved, "wb") as f:
            f.write(content)
        node.start()
        wait_for(lambda: of_nodes("storage.move_rate") == ["1MB"] * 3, 60, "the node")
    restart(node, "--stored-settings=off")
    restart(gateway, "--stored-settings=off")
    equal(of_nodes("storage.move_rate"), ["1MB", "32MB", "1MB"])
    equal(cluster.query("show work_mem", gateway=1), [("4MB",)])
    restart(node)
    restart(gateway)
    equal(cluster.query("show work_mem", gateway=1), [("8MB",)])


@claim
def a_node_that_was_down_gets_the_values_and_so_does_a_new_one():
    with Cluster(3, 1, groups=1) as c, contextlib.closing(c.connect()) as link:
        c.wait_voters(3)
        c.nodes[2].terminate()
        link.cursor().execute("alter system set storage.move_rate = '3MB'")
        check("did not confirm" in link.notices[0], link.notices)
        c.nodes[2].start()
        c.nodes.append(c.new_node(4, "--join=" + c.nodes[0].option("listen")))
        c.nodes[3].start()
        wait_for(lambda: c.query(
            "select setting from skaidb.settings where name = 'storage.move_rate'")
            == [("3MB",)] * 4, 60, "all nodes")


@claim
def a_reload_reads_the_file_again():
    gateway, node = cluster.gateways[0], cluster.nodes[0]
    path = os.path.join(scratch.name, "gateway.conf")

    def write(*lines):
        with open(path, "w") as f:
            f.write("\n".join(lines) + "\n")

    def entries():
        return cluster.query("select sourceline, name, setting, applied, error "
                             "from pg_file_settings order by seqno")

    write("log_level = info")
    restart(gateway, "--config=" + path)
    restart(node, "--config=" + path)
    write("drain = 7s", "temp_directory = /tmp",
          "[s3]", "secret_access_key = swordfish")
    equal(entries()[:2], [(1, "drain", "7s", True, None), (
        2, "temp_directory", "/tmp", False, "setting could not be applied")])
    cluster.query("select pg_reload_conf()")
    wait_for(lambda: described("drain") == [("7", "configuration file", path, False)],
             20, "the reload")
    equal(described("temp_directory"), [("/var/tmp", "default", None, True)])
    check("swordfish" not in str([entries(), cluster.log_lines("gateway-1.log")]))
    alter("set drain = 8")
    equal(described("drain")[0][:3], ("8", "configuration file", "ALTER SYSTEM"))
    alter("reset drain")
    write("drain = 9s", "log_statement = some")
    check(path + ":2" in entries()[-1][4], entries())
    gateway.signal(signal.SIGHUP)
    wait_for(lambda: logged(gateway, "reload_failed", ":2"), 20, "the error")
    equal(cluster.query("show drain"), [("7s",)])
    write("[storage]", "resync_rate = 5MB")
    node.signal(signal.SIGHUP)
    wait_for(lambda: of_nodes("storage.resync_rate")[0] == "5MB", 20, "the node")
    restart(gateway)
    restart(node)


@claim
def a_restore_keeps_the_values_and_no_log_has_a_secret():
    backup = os.path.join(scratch.name, "backup")
    alter("set log_statement = 'all'", "set storage.cache = '4TB'",
          "set app.jwt_secret = 'swordfish'", "set storage.move_rate = '1MB'")
    for name in ("s3.session_token", "s3.secret_access_key", "bootstrap_password"):
        equal(cluster.refusal(f"alter system set {name} = 'swordfish'").pgcode, "55P02")
    cluster.query(f"backup to '{backup}'")
    shown = [cluster.query("table " + view) for view in (
        "skaidb.events", "skaidb.settings", "pg_settings", "pg_file_settings")]
    shown += [logged(x) for x in cluster.nodes + cluster.gateways]
    check("app.jwt_secret" in str(shown[0]) and "swordfish" not in str(shown))
    with Restored(backup) as server:
        equal(server.query("show storage.move_rate"), [("1MB",)])
        equal(server.query("show log_statement"), [("all",)])


@claim
def a_backup_schedule_follows_the_stored_retention_after_the_grace():
    folder = os.path.join(scratch.name, "scheduled")

    def backups():
        return [x for x in os.listdir(folder) if os.path.isdir(os.path.join(folder, x))]

    with Source(0, backup_to=folder, backup_schedule="@every 1s") as one:
        wait_for(lambda: len(backups()) > 3, 60, "backups")
        one.query("alter system set backup.retention = '1s'")
        one.query("alter system set backup.keep = 1")
        kept = set(sorted(backups())[:-1])
        one.stop()
        one.start()
        count = len(backups())
        wait_for(lambda: len(backups()) > count + 2, 60, "more backups")
        check(kept <= set(backups()), "a backup was removed at once")
        equal(one.query("select name from pg_file_settings order by 1"),
              [("backup.keep",), ("backup.retention",)])
        one.query("alter system set retention_grace = '1s'")
        wait_for(lambda: len(backups()) < 3, 60, "their removal")


def write_for(one, seconds):
    start, = one.query("select now()")[0]
    wait_for(lambda: one.query(
        "insert into t values (2) returning now() - '%s' > '%d s'"
        % (start, seconds))[0][0], 60, "later commits")


def delayed(one):
    return [name for name, in one.query("""select substr(name, 8) from skaidb.settings
        where name ~ '^former' and source ~ 'another 86... s' order by 1""")]


def lower_by_mistake(level):
    folder = os.path.join(scratch.name, "archive" + level)

    def chains():
        return {x for x in os.listdir(folder) if x.startswith("base")}

    with Source(0, archive=folder, archive_interval="100ms",
                feature_level=level) as one:
        one.query("create table t as select 1 as i")
        one.query("select pg_create_logical_replication_slot('s', 'pgoutput')")
        then, = one.query("select now()")[0]
        wait_for(chains, 60, "a base")
        first = chains()
        names = ["archive_retention", "slot_retention", "storage.history_retention"]
        write_for(one, 1)
        for name in names:
            one.query("alter system set %s = 1" % name)
        write_for(one, 5)
        past = "select * from t as of system time '%s'" % then
        lost = "select wal_status = 'lost' from pg_replication_slots"
        equal((chains(), one.query(past), one.query(lost)), (first, [(1,)], [(False,)]))
        equal(delayed(one), names)
        one.query("alter system set retention_grace = 0")
        equal(delayed(one), [])
        wait_for(lambda: write_for(one, 0) or not chains() & first, 60,
                 "the base goes")
        wait_for(lambda: one.query(lost)[0][0], 60, "the slot goes")
        wait_for(lambda: one.refusal(past), 60, "the versions go")


@claim
def a_mistaken_retention_deletes_nothing():
    lower_by_mistake("11")


@claim
def a_mistaken_retention_deletes_nothing_at_level_10():
    lower_by_mistake("10")


@claim
def a_retention_that_is_lowered_at_a_restart_deletes_nothing():
    folder = os.path.join(scratch.name, "restarted")
    lost = "select wal_status = 'lost' from pg_replication_slots"

    def restart(**settings):
        one.stop()
        one.more.update(settings)
        one.start()

    with Source(0, archive=folder, archive_interval="100ms") as one:
        one.query("create table t (i int)")
        one.query("select pg_create_logical_replication_slot('s', 'pgoutput')")
        base = os.path.join(folder, "base-000001")
        write_for(one, 1)
        wait_for(lambda: os.path.exists(base), 60, "a base")
        then, count = one.query("select now(), count(*) from t")[0]
        past = "select count(*) from t as of system time '%s'" % then
        one.query("delete from t")
        for _ in range(2):
            restart(SKAIDB_ARCHIVE_RETENTION="1", SKAIDB_SLOT_RETENTION="1s",
                    SKAIDB_STORAGE_HISTORY_RETENTION="1s")
        write_for(one, 5)
        equal((one.query(past), len(delayed(one))), ([(count,)], 3))
        equal((os.path.exists(base), one.query(lost)), (True, [(False,)]))
        with open(one.gateways[0].log) as log:
            check("archive_retention = 1 has no unit" in log.read(), "no warning")
        restart(SKAIDB_RETENTION_GRACE="1s")
        wait_for(lambda: write_for(one, 0) or not os.path.exists(base), 60,
                 "the base goes")
        wait_for(lambda: one.query(lost)[0][0], 60, "the slot goes")
        wait_for(lambda: one.refusal(past), 60, "the versions go")


@claim
def a_forgotten_unit_is_reported():
    said = alter("set archive_retention = 7")
    check("taken as seconds" in said and "retention_grace" in said, said)
    equal(alter("set archive_retention = '30d'"), "")
    check("retention_grace" in alter("reset all"), "RESET shortens it too")
    said = alter("set storage.split_size = 1")
    check("taken as bytes" in said and "is not used" in said, said)
    equal(of_nodes("storage.split_size"), ["4GB"] * 3)


@claim
def the_statement_needs_level_10():
    with Cluster(0, 1, level=9) as old:
        e = old.refusal("alter system set work_mem = 100")
        check(e.pgcode == "55000" and "feature level 10" in str(e), e)
        equal(old.query("select name from pg_settings where pending_restart"), [])


if __name__ == "__main__":
    main(before, after)
