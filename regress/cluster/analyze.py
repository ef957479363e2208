#!/usr/bin/python3
"""The planner's statistics across gateways, restarts and failures, their
automatic collection, and their accuracy for large tables."""
import contextlib
import re
import subprocess
import time
import urllib.request

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for

cluster = None
COUNT_WAIT = 0.25  # seconds, for the row count of one table
SHARD_WAIT = 2  # seconds, after which one request for statistics times out
MANUAL = "with (autovacuum_enabled = false)"


def before():
    global cluster
    if cluster is None:
        cluster = Cluster(nodes=4, gateways=2)
    cluster.revive()
    cluster.wait_works()


def load(table, rows, options=""):
    cluster.query(f"create table {table} (id int primary key, v int) {options}")
    cluster.query(f"create index on {table} (v)")
    cluster.query(f"insert into {table} select i, (i % 100 = 0)::int "
                  f"from generate_series(1, {rows}) i")


def stat(table, column, field, gateway=0):
    found = cluster.query(f"select {field} from pg_stats where tablename = %s "
                          "and attname = %s", (table, column), gateway)
    return found[0][0] if found else None


def estimate(rest, gateway=0, first=""):
    plan = cluster.query(f"{first}; explain (format json) select * from {rest}",
                         gateway=gateway)
    return plan[0][0][0]["Plan"]["Plan Rows"]


def near(got, wanted, factor=1.2):
    check(1 / factor <= got / wanted <= factor, got, "is not near", wanted)


def automatic_count(table):
    return cluster.query("select autoanalyze_count from pg_stat_user_tables "
                         "where relname = %s", (table,))[0][0]


@claim
def after_analyze_no_scan_steps_over_deleted_rows():
    def scanned():
        with urllib.request.urlopen(f"http://127.0.0.1:{http + 1}/metrics") as page:
            return int(re.search(rb"^skaidb_node_rows_scanned_total (\d+)",
                                 page.read(), re.M)[1])

    http = free_ports()
    with Cluster(1, 1, groups=1, options=("--http-port", str(http))) as c:
        c.query(f"create table job (id int primary key, done bool) {MANUAL}")
        c.query("insert into job select i, i % 100 > 0 from generate_series(1, 3000) i")
        c.query("delete from job where done")
        c.query("analyze job")
        before = scanned()
        equal(c.query("select count(*) from job where not done"), [(30,)])
        check(scanned() - before < 300, scanned() - before, "rows were scanned")
        c.query("insert into job values (150, false)")
        c.query("analyze job")
        equal(c.query("select reltuples from pg_class where relname = 'job'"), [(31,)])
        equal(c.query("select count(*) from job where not done"), [(31,)])


@claim
def a_loaded_table_is_sampled_once_for_its_first_plans():
    load("fresh", 5000)
    for gateway in 0, 1, 0, 1:
        near(estimate("fresh where v = 0", gateway), 4950)
        near(estimate("fresh where v = 1", gateway), 50)
    equal(automatic_count("fresh"), 1)
    cluster.query("insert into fresh select -i, 2 from generate_series(1, 9000) i")
    near(estimate("fresh where v = 2"), 9000)


@claim
def statistics_objects_correct_the_estimate_for_correlated_columns():
    cluster.query(f"create table pairs {MANUAL} as select i % 50 as a, i % 50 as b "
                  "from generate_series(1, 20000) i")
    for kind in "dependencies", "mcv":
        cluster.query(f"create statistics ab ({kind}) on a, b from pairs")
        cluster.query("analyze pairs")
        near(estimate("pairs where a = 1 and b = 1", 1), 400)
        cluster.query("drop statistics ab")


@claim
def analyze_reaches_the_plans_of_other_gateways():
    load("shared", 2000, MANUAL)
    estimate("shared where v = 1", 1)
    equal(stat("shared", "v", "n_distinct"), None)
    cluster.query("analyze shared")
    cluster.query("update shared set v = 1 - v")
    near(estimate("shared where v = 1", 1), 20)
    cluster.query("analyze shared")
    near(estimate("shared where v = 1", 1), 1980)


@claim
def uncommitted_and_temporary_rows_shape_only_their_sessions_plans():
    load("private", 0)
    fill = "select i, 7 as v from generate_series(1, 2000) i"
    for first, table in (f"begin; insert into private {fill}", "private"), \
            (f"create temp table scratch as {fill}", "scratch"), \
            (f"begin; create table made as {fill}", "made"):
        near(estimate(table + " where v = 7", first=first), 2000)
    with cluster.connect().cursor() as cur:
        cur.execute(f"begin; insert into private {fill}; analyze private")
        equal(stat("private", "v", "most_common_vals", 1), None)
        cur.execute("commit")
    equal(stat("private", "v", "most_common_vals", 1), ["7"])


@claim
def updates_cause_an_analysis_without_any_query():
    for table, options in ("left_alone", MANUAL), ("updated", ""):
        load(table, 900, options)
        cluster.query("analyze " + table)
        cluster.query(f"update {table} set v = 5")
    wait_for(lambda: stat("updated", "v", "most_common_vals", 1) == ["5"], 120,
             "an automatic analysis")
    equal(stat("left_alone", "v", "most_common_vals"), ["0", "1"])
    near(cluster.query("select n_mod_since_analyze from pg_stat_user_tables "
                       "where relname = 'left_alone'")[0][0], 900)


@claim
def the_newest_statistics_survive_a_missing_node_and_a_crash_of_all():
    load("kept", 2000, MANUAL)
    cluster.query("analyze kept")
    cluster.wait_voters(3)
    cluster.nodes[0].kill()
    cluster.wait_works()
    cluster.query("update kept set v = 9")
    cluster.query("analyze kept")
    for process in cluster.nodes[1:] + cluster.gateways:
        process.kill()
    for process in cluster.nodes + cluster.gateways:
        process.start()
    cluster.wait_works()
    equal(stat("kept", "v", "most_common_vals"), ["9"])
    near(estimate("kept where v = 9", 1), 2000)


@claim
def planning_goes_on_while_a_tables_node_is_paused():
    load("pinned", 2000, "with (nodes = ['4'])")
    cluster.nodes[3].pause()
    try:
        check(estimate("pinned where v = 1", 1) > 0, "no plan")
    finally:
        cluster.nodes[3].resume()


@claim
def a_query_does_not_wait_for_a_sample_of_shards_that_it_does_not_read():
    tables = [f"tenants{i}" for i in range(4)]
    for table in tables:
        cluster.query(f"create table {table} (tenant int, id int, v int, primary key "
                      "(tenant, id)) with (distribute_by = (tenant), replication = 1)")
        cluster.query(f"create index on {table} (v)")
    for table in tables:
        cluster.query(f"insert into {table} select i % 20, i, i % 7 "
                      "from generate_series(1, 2000) i")
    query = "explain " + " union all ".join(
        f"select from {t} a join {t} b using (tenant, id) where tenant = 1"
        for t in tables)
    with contextlib.closing(cluster.connect()) as session:
        cluster.nodes[3].pause()
        try:
            begun = time.monotonic()
            session.cursor().execute(query)
            took = time.monotonic() - begun
        finally:
            cluster.nodes[3].resume()
    check(took < SHARD_WAIT, "planning took", took, "s")
    wait_for(lambda: stat(tables[0], "v", "n_distinct") == 7, 120,
             "an analysis in the background")


@claim
def analyze_of_one_column_leaves_the_others_to_automatic_analysis():
    load("listed", 900)
    cluster.query("analyze listed (id)")
    wait_for(lambda: stat("listed", "v", "n_distinct") == 2, 120,
             "an automatic analysis")


@claim
def planning_does_not_wait_for_a_paused_replica_once_per_table():
    tables = [f"joined{i}" for i in range(24)]
    for table in tables:
        cluster.query(f"create table {table} as select generate_series(1, 300) as v")
    cluster.query("analyze " + ", ".join(tables))
    query = "explain " + " union all ".join(
        f"select from {t} a join {t} b using (v)" for t in tables)
    with contextlib.closing(cluster.connect()) as session:
        cursor = session.cursor()
        cursor.execute(query)
        # The writes expire the row counts, and leave the statistics current.
        for table in tables:
            cursor.execute(f"update {table} set v = v where v <= 100")
        cluster.nodes[3].pause()
        try:
            begun = time.monotonic()
            cursor.execute(query)
            took = time.monotonic() - begun
        finally:
            cluster.nodes[3].resume()
    check(took < len(tables) * COUNT_WAIT * 0.75, "planning took", took, "s")


@claim
def a_plan_at_consistency_one_gets_statistics_without_a_quorum():
    tables = [f"stale{i}" for i in range(8)]
    for table in tables:
        cluster.query(f"create table {table} with (nodes = ['3', '4'], "
                      "autovacuum_enabled = false) as "
                      "select 0 as v from generate_series(1, 300)")
        cluster.rows(table, "all")
    cluster.query(";".join(f"alter table {t} reset (autovacuum_enabled)"
                           for t in tables))
    cluster.nodes[3].pause()
    try:
        wait_for(lambda: cluster.refusal("set statement_timeout = 2000; table stale0"),
                 60, "the tables have lost their quorum")
        # Waiting for a quorum at each table would use up the 3 s for statistics.
        union = " union all ".join(f"select from {t} where v = 0" for t in tables)
        near(estimate(f"({union}) u", 1, "set consistency one; "
                      "set statement_timeout = '12s'"), 8 * 300, 1.05)
    finally:
        cluster.nodes[3].resume()


@claim
def open_tables_and_time_series_have_statistics():
    cluster.query("create table loose (primary key (id))")
    cluster.query("insert into loose (id, a) select i, i / 8 from "
                  "generate_series(0, 9) i")
    cluster.query("analyze loose")
    equal(stat("loose", "a", "most_common_vals"), ["0", "1"])
    cluster.query("insert into loose (id, a) values (10, 'x'), (11, 'x'), (12, 'x')")
    equal(stat("loose", "a", "most_common_vals"), None)
    cluster.query("analyze loose")
    equal(stat("loose", "a", "most_common_vals"), ["0", "x", "1"])
    cluster.query("create timeseries table readings (site int, ts "
                  "timestamptz, v float8, "
                  "series key (site))")
    cluster.query("insert into readings select (i > 1000)::int, "
                  "to_timestamp(i * 60), i % 50 "
                  "from generate_series(1, 50000) i")
    cluster.query("analyze readings")
    near(stat("readings", "site", "most_common_freqs")[1], 0.02)
    equal(stat("readings", "v", "n_distinct"), 50)


@claim
def random_blocks_describe_a_skewed_and_clustered_table():
    cluster.query("create table large (tenant int, id int, cart int, flag bool, "
                  "primary key (tenant, id)) with (distribute_by = "
                  "(tenant), replication = 1)")
    cluster.query("insert into large select case when i <= 100000 "
                  "then 77 else i / 500 end, "
                  "i, i / 5, i % 10 = 0 from generate_series(1, 250000) i")
    # A low target makes the table too large to be read in full.
    cluster.query("set default_statistics_target = 5; analyze large")
    equal(stat("large", "tenant", "most_common_vals[1]"), "77")
    near(stat("large", "tenant", "most_common_freqs[1]"), 0.4, 1.5)
    near(stat("large", "tenant", "n_distinct"), 301, 2)
    near(stat("large", "flag", "most_common_freqs[2]"), 0.1, 1.4)
    near(stat("large", "cart", "n_distinct"), -0.2, 2)
    equal(stat("large", "id", "n_distinct"), -1)


@claim
def pg_dump_keeps_statistics_objects():
    cluster.query("create table dumped (a int, b text);"
                  "create statistics pair (mcv) on a, lower(b) from dumped;"
                  "alter statistics pair set statistics 7")
    dump = subprocess.check_output(
        ["pg_dump", "-s", "-h", "127.0.0.1", "-p", str(cluster.gateways[0].port()),
         "-U", "postgres"], text=True)
    check("CREATE STATISTICS public.pair (mcv) ON a, lower(b) FROM public.dumped;\n"
          "ALTER STATISTICS public.pair SET STATISTICS 7;" in dump, dump)


@claim
def statistics_begin_at_level_9_also_with_the_placements_of_level_2():
    with Cluster(3, 1, level=2) as old:
        old.wait_voters(3)
        old.query("create table t (a int primary key, b int)")
        old.query("insert into t select i, i % 7 from generate_series(1, 40000) i")
        old.query("analyze t")
        equal(old.query("select count(*) from pg_stats"), [(0,)])
        equal(old.refusal("create statistics s on a, b from t").pgcode, "55000")
        old.stop()
        old.settings = {}
        old.start()
        old.wait_works()
        old.raise_level()
        old.query("analyze t")
        equal(old.query("select n_distinct from pg_stats where tablename = 't' "
                        "order by attname"), [(-1,), (7,)])


main(before)
