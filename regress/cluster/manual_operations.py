#!/usr/bin/python3
"""Runs the examples of README.md and the manual that start programs, need files, or
change a cluster. operations/package.py covers those that need the package."""
import json
import os
import re
import signal

from lib import ask, main
from claims import check, claim, equal, wait_for
from manual_lib import blocks, statements
from manual_shell import Page

CLUSTER = "contrib/start --nodes 3 --dir D"
ORDERS = "create table orders (id int primary key);\ninsert into orders values (1);\n"


def lines(block):
    return block.strip().splitlines()


def has_nodes(p, *names):
    """Waits until these are the nodes, all are up and vote in the catalog, and no
    replica moves."""
    p.wait_until("select alias, state, moves from skaidb.cluster order by 1",
                 [(name, "up", 0) for name in sorted(names)])
    p.wait_until("select cardinality(string_to_array(members, ',')) "
                 "from skaidb.groups where placement = 0", [(len(names),)])


def has_orders(p):
    p.wait_until("select * from orders", [(1,)])


def kill_node(p, number):
    os.kill(int(p.read("D/node-%d.pid" % number)), signal.SIGKILL)


def waiting_node(p, key):
    p.serve("skaidb-storage --dir new --listen 10.0.0.4:7433 --cluster-key-file " + key,
            "waits")


@claim
def the_readme_starts_a_server_a_cluster_and_tls():
    with Page("README") as p:
        p.take("contrib/check")  # It is what runs this program.
        p.sh(p.take("contrib/start\n"))
        del p.env["PGUSER"]
        said = p.sh(p.take("psql -h").strip() + " -Xv ON_ERROR_STOP=1",
                    p.take("table account"))
        check("account_pkey" in said, said)
        p.stop()
        p.sh(p.take("./var3"))
        has_nodes(p, "skai1", "skai2", "skai3")
        p.stop()
        p.sh(p.take("--tls"))
        p.sh("psql -X -c '\\password'", "secret\nsecret\n")
        p.sh("curl -f --cacert var-tls/tls/ca.crt -u $(id -un):secret "
             "https://127.0.0.1:8080/{ui/,cluster}")


@claim
def the_installation_page_starts_a_cluster_by_hand():
    with Page("install") as p:
        p.take("autoreconf -fi")  # operations/package.py installs from source.
        p.take("dpkg-buildpackage")  # It also builds the package.
        for command in lines(p.take("--gateways 2")):
            p.sh(command)
            p.sql(ORDERS)
            p.stop()
        for command in lines(p.take("--dir 1")):
            p.serve(command)
        has_nodes(p, "skai1", "skai2", "skai3")


@claim
def the_drill_of_a_standby_runs():
    with Page("standby") as p:
        p.sh(p.take("--dir east"))
        p.wait_until("select state from skaidb.backups", [("archiving",)])
        for step in "--standby west", "DEMOTE":
            p.sh(p.take(step))
        p.wait_until("select count(*) from orders", [(2,)])
        for step in "--stop", "--dir west --port":
            p.sh(p.take(step))
        wait_for(lambda: ask(p.port + 5, "select pg_is_in_recovery()") == [(True,)], 60,
                 "the lost site is displaced")
        check("(2 rows)" in p.sh(p.take("REJOIN")))
        p.sql(p.take("archive_max_lag"))


@claim
def the_admin_api_and_monitoring_examples_run():
    with Page("admin-api", "web-ui", "metrics", "alerts") as p:
        session = p.take("/query")
        said = p.sh(session.replace("curl ", "curl -fsS "))
        check(lines(session)[-1].lstrip("# ") in said, said)
        waiting_node(p, "var3/cluster.key")
        p.sh(p.take("add-node").replace("curl ", "curl -f "))
        has_nodes(p, "skai1", "skai2", "skai3", "skai4")
        p.sh(p.take("promtool check metrics"))
        command, = (text for _, text in blocks("monitoring") if "/diagnostics" in text)
        p.sh(command.replace("-u postgres", "-u postgres:secret"))
        check("cluster.json" in p.sh("tar -tf skaidb-diagnostics.tar"))
        p.sh(p.take("promtool check rules"))
        said = p.sh("curl -su postgres:secret 127.0.0.1:7480/query "
                    """--json '{"sql": "select * from t"}'""")
        equal(json.loads(said), json.loads(p.take('{"error"')))
        p.stop()
        p.sh(p.take("/ui/") + "curl -f http://127.0.0.1:7480/ui/")


@claim
def the_tls_examples_run():
    with Page("tls") as p:
        p.sh(p.take("contrib/start"))
        said = p.sh(p.take("PGSSLMODE"), "select ssl from pg_stat_ssl \\g (format=csv)")
        check("ssl\nt\n" in said, said)
        p.stop()
        p.sh(p.take("skaidb-certificates"))
        p.sh("mkdir -p /etc/skaidb; cp secrets/ca.crt /etc/skaidb/; for x in crt key;"
             "do cp secrets/node1.$x /etc/skaidb/server.$x; done")
        p.write("tls.conf", p.local(p.take("[tls]")))
        p.serve("skaidb --config tls.conf")
        p.sh("psql -X 'sslmode=verify-full sslrootcert=secrets/ca.crt' -c 'select 1'")


@claim
def settings_are_accepted_as_the_manual_writes_them():
    with Page("memory", "slow-statements", "configuration", "cluster-identity",
              "load-balancers") as p:
        embedded, cluster = lines(p.take("--storage-cache"))
        check("cache_mb=4096" in p.read(p.serve(embedded).log), embedded)
        p.stop()
        p.serve("SKAIDB_HTTP_LISTEN=127.0.0.1:7480 "
                + p.take("--storage-scan-cache-percent"))
        probe, status = lines(p.take("/readyz"))
        wait_for(lambda: "# " + p.sh(probe).strip() == status, 30, probe)
        p.stop()
        p.sh(cluster)
        check("cache_mb=256" in p.read("var3/node-1.log"), cluster)
        check("var3/data-3" in p.sh("COLUMNS=999 " + p.take("ps -o")), "ps")
        p.stop()
        p.sh(p.take("SKAIDB_SHORTCUTS=off"))
        p.stop()
        server = p.serve(p.take("--log-min-duration"))
        p.sql(p.take("FROM pg_stat_statements") + p.take("ALTER DATABASE"))
        p.sql("select pg_sleep(0.3);")
        p.sql(p.take("ALTER SYSTEM RESET ALL"))
        check('move_rate value="200MB"' in p.read(server.log), "ALTER SYSTEM")
        wait_for(lambda: "event=slow_statement" in p.read(server.log), 10, "the log")
        p.write("node.conf", "\n".join(map(p.take, ("join =", "key_file", "cache ="))))
        said = p.sh("env -u SKAIDB_STORAGE_CACHE skaidb-storage --config node.conf "
                    "--print-config")
        check("cache = 1GB" in said and "10.0.0.3:7433" in said, said)
        p.write("gateway.conf", p.take("proxy_from") + p.take("id = "))
        said = p.sh("skaidb-gateway --config gateway.conf --print-config")
        check("10.0.1.0/28" in said and "51119c25" in said, said)
        p.stop()
        p.write("cluster.key", "5a" * 32)
        addresses = ["127.0.0.1:%d" % port for port in (7433, 7434, 7435)]
        node = re.sub("a:7433,\\S*", ",".join(addresses), p.take("--bootstrap").strip())
        nodes = [p.spawn(re.sub(r"(0\.0\.0\.0|\$\(hostname\)):7433", address, node)
                         + " --dir node-%d" % i) for i, address in enumerate(addresses)]
        wait_for(lambda: all("event=serving" in p.read(n.log) for n in nodes), 60, node)
        equal(["event=form" in p.read(n.log) for n in nodes], [True, False, False])


@claim
def the_authentication_examples_run():
    with Page("authentication") as p:
        log_in = "PGPASSWORD=%s psql -Xw -c 'select 1'"
        p.sh(p.take("umask"))
        node, embedded, checkout = lines(p.take("--init"))
        for start, command in ((p.serve, embedded), (p.sh, checkout)):
            start(command)
            p.sh(log_in % "$(cat password)" + "; ! " + log_in % "wrong")
            p.stop()
        p.sh("rm -r data")
        p.serve("SKAIDB_LISTEN=127.0.0.1:7433 " + node)
        p.sh("cp data/cluster.key .")
        p.sh(p.take("/tmp/rescue"), "found\nfound\n")
        gateway = p.serve("skaidb-gateway --seeds 10.0.0.1:7433 --trust-local=off")
        p.sh(log_in % "found")
        p.end(gateway)

        # The map admits our system user, in place of root, as postgres.
        p.write("hba", p.take("hostssl"))
        user = p.sh("id -un").strip()
        p.write("ident", p.take("admins   root").replace("root", user))
        p.sh("skaidb-certificates secrets gateway 127.0.0.1")
        p.serve("skaidb-gateway --seeds 10.0.0.1:7433 --hba-file hba --ident-file ident"
                " --listen 127.0.0.1:5433,unix:/tmp/.s.PGSQL.5433"
                " --tls-cert-file secrets/gateway.crt"
                " --tls-key-file secrets/gateway.key"
                " --tls-client-ca-file secrets/ca.crt")
        equal(p.sh("psql -XAqt -v ON_ERROR_STOP=1 -h /tmp/",
                   p.take("CREATE ROLE") + p.take("pg_reload_conf")), "t\n")
        p.sh("! " + log_in % "'another secret'")


def restores_a_dump(p):
    p.sql("create role owner;\ncreate database shop owner owner;")
    p.sql(p.take("public.line"), "shop")
    p.sql("alter table line add primary key (tenant, n);", "shop")
    p.sh(p.take("pg_dumpall"))
    p.stop()
    p.sh("contrib/start --nodes 3 --dir other")
    p.sh(p.take("pg_restore"))
    equal(p.sql("select distribute_by from skaidb.tables;", "shop"), ["tenant"])
    p.stop()


def restores_a_backup(p):
    p.sh("mkdir /backups/; cp -r /var/backups/skaidb/monday /backups/")
    p.serve(p.take("--dir restored --restore /backups/monday"))
    has_orders(p)
    p.stop()
    p.sh("mkdir -p /data/")
    p.serve(p.take("--dir /data/skaidb"))
    p.serve("skaidb-gateway --seeds 10.0.0.1:7433 "
            "--cluster-key-file /data/skaidb/cluster.key")
    has_orders(p)
    p.stop()
    p.write("etc/skaidb/storage.conf", "dir = packaged\n")
    p.sh(p.take("runuser").split(" -- ")[1])
    check(os.path.exists(p.path("packaged/VERSION")), "nothing was restored")


def restores_on_several_nodes(p):
    restore = p.take("--restore-nodes").replace("s3:/", "").rstrip()
    key = " --cluster-key-file /data/skaidb/cluster.key"
    nodes = [" --dir part-%d --listen 10.0.0.%d:7433" % (i, i) + key
             for i in range(1, 5)]
    for node in nodes:
        p.sh(restore + node)
    for node in nodes:
        p.spawn("skaidb-storage" + node)
    p.serve("skaidb-gateway --seeds 10.0.0.1:7433" + key)
    has_orders(p)


@claim
def backups_and_dumps_are_taken_and_restored():
    with Page("backup", "dump", "restore") as p:
        for words in ("-schedule", "--archive", "skaidb.backups", "--until", "$ ska"):
            p.take(words)  # The next two claims run these.
        p.sh("mkdir -p /var/backups/skaidb /run/skaidb")
        p.serve("skaidb --listen 127.0.0.1:5433,unix:/run/skaidb/.s.PGSQL.5433")
        p.sql(ORDERS + p.take("BACKUP TO"))
        p.sql(p.take("BACKUP DATABASE") + p.take("INCREMENTAL FROM"))
        p.stop()
        p.sh(CLUSTER)
        restores_a_dump(p)
        restores_a_backup(p)
        restores_on_several_nodes(p)


@claim
def a_schedule_takes_a_backup():
    with Page("backup") as p:
        p.left.clear()  # The claims before and after this one run the others.
        p.sh("mkdir -p /var/backups/skaidb")
        p.serve(p.take("--backup-schedule"))
        p.wait_until("select state from skaidb.backups order by kind",
                     [("completed",), ("waiting",)])
        equal(p.sql("select schedule from skaidb.backups where kind = 'schedule';"),
              ["30 2 * * *"])
        p.sh("skaidb --verify-backup /var/backups/skaidb/nightly/2*")


@claim
def the_archive_brings_back_a_dropped_table():
    with Page("backup", "restore") as p:
        p.left.clear()  # The previous claims run the others.
        p.sh("mkdir -p /mnt/backups/skaidb; ln -s /mnt/backups/skaidb backups")
        p.serve("skaidb-storage --listen 10.0.0.1:7433 --init "
                "--cluster-key-file cluster.key")
        p.serve(p.take("--archive"))
        p.wait_until("select state from skaidb.backups", [("archiving",)])
        p.sql(ORDERS + "create database shop;")
        p.sql(ORDERS, "shop")
        time = p.sql("select clock_timestamp();")[0]
        p.wait_until("select as_of > '%s' from skaidb.backups" % time, [(True,)])
        p.sql("drop table orders;", "shop")
        check("archiving" in p.sql(p.take("skaidb.backups"))[0], "the view")

        def until(words):
            return re.sub("--until '[^']*'", "--until '%s'" % time, p.take(words))

        p.stop()
        command, *output = lines(p.take("--verify-backup"))
        equal([x.split(":")[0] for x in lines(p.sh(command[2:]))],
              [x.split(":")[0] for x in output])
        p.serve(until("--until"))
        equal(p.sql("select * from orders;", "shop"), ["1"])
        has_orders(p)


@claim
def nodes_are_added_and_removed():
    with Page("membership") as p:
        p.sh(CLUSTER + " --http-port 7480")
        p.sql(ORDERS + "ALTER ROLE postgres PASSWORD 'secret';")
        p.wait_until(p.take("SELECT may_stop"), [(True, None)])
        p.sh(p.take("/may-stop").replace("-u postgres", "-u postgres:secret"))
        waiting_node(p, "D/cluster.key")
        p.sql(p.take("ADD NODE"))
        has_nodes(p, "skai1", "skai3", "rack4")
        p.sh(p.take("D/data-4"))
        has_nodes(p, "skai1", "skai3", "rack4", "skai5")
        p.sql(p.take("SET (replication") + p.take("skaidb.cluster") + "RECLAIM;")
        has_orders(p)
        p.stop()
        p.serve(p.take("HOST:PORT").replace("HOST:PORT", "10.0.0.1:7433"))


@claim
def a_lost_node_is_replaced():
    with Page("replacing-a-node") as p:
        p.sh("mkdir -p /etc/skaidb /var/lib/skaidb")
        key = " --cluster-key-file /etc/skaidb/cluster.key"
        node = "skaidb-storage --dir {0} --listen 10.0.0.{0}:7433" + key
        nodes = [p.serve(node.format(1) + " --init --replication 3")]
        nodes += [p.serve(node.format(i) + " --join 10.0.0.1:7433") for i in (2, 3)]
        p.serve("skaidb-gateway --seeds 10.0.0.1:7433" + key)
        has_nodes(p, "skai1", "skai2", "skai3")
        p.sql(ORDERS)
        p.end(nodes[1], signal.SIGKILL)
        p.serve(p.take("/var/lib/skaidb/node"))
        p.sql(p.take("REMOVE NODE"))
        has_nodes(p, "skai1", "skai3", "skai4")
        has_orders(p)
        p.stop()

        p.sh(CLUSTER + " --tls")
        has_nodes(p, "skai1", "skai2", "skai3")
        kill_node(p, 2)
        p.sh("rm -r D/data-2")
        options = p.take("--tls-cluster").strip()
        p.sh(p.take("D/data-4").replace("--pid-file", options + " --pid-file"))
        p.wait_until("select count(*) from skaidb.cluster", [(4,)])
        p.sql(p.take("REMOVE NODE"))
        has_nodes(p, "skai1", "skai3", "skai4")


@claim
def a_lost_shard_is_declared_and_a_lost_catalog_shows():
    with Page("lost-shards", "quorum-recovery") as p:
        p.sh(CLUSTER)
        has_nodes(p, "skai1", "skai2", "skai3")
        p.sql("create table orders (id int primary key) with (nodes = ['skai2']);")
        p.sql("insert into orders values (1);")
        kill_node(p, 2)
        query, shown = next(statements(p.take("skaidb.survival")))
        p.wait_until(query, [(name,) for name in shown])
        p.wait_until(p.take("DECLARE LOST"), None)  # It fails for the first seconds.
        p.sql("alter cluster remove node 'skai2';\n" + p.take("skaidb.lost_shards"))
        p.sql("restore lost shards accept data loss;")
        equal(p.sql("select count(*) from orders;"), ["0"])
        has_nodes(p, "skai1", "skai3")
        kill_node(p, 3)
        p.wait_until(p.take("placement = 0"), [("skai1", "up"), ("skai3", "down")])


def moves_end(p):
    p.wait_until("select count(*) from skaidb.transitions", [(0,)])


@claim
def tables_are_placed_and_moved():
    with Page("placement") as p:
        p.sh(CLUSTER)
        p.sql(p.take("CREATE TABLE item") + "insert into item values ('ann', 1);")
        has_nodes(p, "skai1", "skai2", "skai3")
        query, [shown] = next(statements(p.take("hash_slot")))
        any_order = {"members": None}
        equal(json.loads(p.sql(query)[0]) | any_order, json.loads(shown) | any_order)
        for sql, _ in statements(p.take("RESET (replication)")):
            p.sql(sql)
            moves_end(p)
        p.sql(p.take("CREATE TABLE orders"))
        p.sql("alter table item set (nodes = ['skai1']);")
        moves_end(p)
        kill_node(p, 2)
        move = "alter table item set (nodes = ['skai1', 'skai2', 'skai3']);"
        for way_out, phases in (("CANCEL MOVE", []), ("finalized", [("finalized",)])):
            p.sql(move)
            p.wait_until("select waits_for, incomplete from skaidb.transitions",
                         [("skai2", "skai2")])
            p.sql(p.take(way_out))
            p.wait_until("select phase from skaidb.transitions", phases)
        equal(p.sql("select * from item;"), ["ann | 1"])


@claim
def a_witness_serves_reads_and_an_old_level_is_raised():
    with Page("witnesses", "upgrades") as p:
        p.sh(CLUSTER)
        p.sql(ORDERS)
        commands = p.take("--witness")
        for name, value in (("HOST:PORT", "10.0.0.4:7433"), ("FILE", "D/cluster.key"),
                            ("NODE", "127.0.0.1:6434")):
            commands = commands.replace(name, value)
        witness, gateway = lines(commands)
        p.serve(witness)
        p.serve(gateway + " --listen 127.0.0.1:5499", port=5499)
        wait_for(lambda: ask(p.port + 5, "select to_regclass('orders')") != [(None,)]
                 and ask(p.port + 5, "select * from orders"), 60, "the witness's row")
        p.stop()

        # Functions need level 8, so they show whether the level was held and raised.
        server = p.serve(p.take("--feature-level").replace("level 9", "level 2"))
        p.sql("create function one() returns int return 1;\n-- ERROR 55000")
        p.end(server)
        p.serve("skaidb --dir data")
        p.sql(p.take("FEATURE LEVEL") + "create function one() returns int return 1;")
        equal([row for row in p.sql(p.take("'UPGRADE'")) if "| cluster |" not in row],
              [], "objects that were converted")
        p.sql("create role billing;\ncreate database shop;\n" + p.take("ALTER ROLE"))
        for words in "CREATE TABLE", "CLUSTER SET (", "ALTER TABLE orders", "split(":
            p.sql(p.take(words))
        equal(p.sql("select name from skaidb.shards where sharding = 'range';"),
              ["orders"])


main()
