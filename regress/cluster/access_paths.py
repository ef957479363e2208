#!/usr/bin/python3
"""Estimates and access paths of one table: which path is chosen, and that each one
finds the rows of a full scan."""
import re

from lib import Cluster, free_ports, main
from claims import check, claim, equal, wait_for
from scanned import rows_read

ROWS = 20000
FULL_SCAN = "set enable_indexscan = off; set enable_bitmapscan = off; "
cluster = cursor = None


def run(sql):
    cursor.execute(sql)
    return cursor.fetchall() if cursor.description else None


def before():
    global cluster, cursor
    if cluster is None:
        cluster = Cluster(nodes=3, gateways=1, groups=2)
        cluster.wait_works()
        cursor = cluster.connect(options="-c skaidb.network_costs=off").cursor()
        run("""create table job (id int primary key, state text, team int, owner int,
               made date, gone date, lane int, step int, city int, land int,
               name varchar(40), flag bool, tags int[], extra jsonb, span int4range)""")
        run(f"""insert into job select g,
                case when g % 499 = 0 then 'open' else 'done' end,
                case when g % 2 = 0 then 1 else g % 211 + 2 end, g * 7919 % 10007,
                date '2000-01-01' + g / 4,
                case when g % 50 = 0 then date '2030-01-01' end,
                nullif(g % 3, 0), g * 31 % 4001, g % 60, g % 60 / 2, md5(g::text),
                g % 10 = 0, array[g % 5, 10 + g % 1000],
                jsonb_build_object('size', g % 4), int4range(g, g + 5)
                from generate_series(1, {ROWS}) g""")
        for index in ("(state)", "(team)", "(owner, made)", "(made)", "(city)",
                      "(lane desc, step)", "((id % 61))", "using gin (tags)"):
            run("create index on job " + index)
        run("analyze job")
    run("rollback")
    run("reset all")


def plan(sql, options="costs off"):
    return "\n".join(row[0] for row in run(f"explain ({options}) {sql}"))


def uses(sql, text):
    check(text in plan(sql), f"{sql[:200]} uses {text}: {plan(sql)[:400]}")


def answers(sql):
    got = run(sql)
    wanted = run(FULL_SCAN + sql)
    run("reset all")
    check(wanted, sql[:200] + " finds rows")
    order = list if "order by" in sql else lambda rows: sorted(rows, key=repr)
    check(order(got) == order(wanted), sql[:200] + " answers as a full scan does")


def error_of(where, table="job"):
    """The factor between the estimate and the rows."""
    sql = f"from {table} where {where}"
    estimate = int(re.search(r"rows=(\d+)", plan("select * " + sql, "costs"))[1])
    rows = max(1, run("select count(*) " + sql)[0][0])
    return max(estimate / rows, rows / estimate)


PATHS = [
    ("* from job where team = 1 and state = 'open'", "using job_state_idx"),
    ("* from job where team = 1 and owner in (7, 9, 11, 13)", "job_owner_made_idx"),
    ("* from job where team = 77 and state = 'done'", "using job_team_idx"),
    ("max(name) from job where state = 'done'", "Seq Scan"),
    ("* from job where team = 1 order by made desc, id desc limit 9",
     "Backward using job_made_idx"),
    ("* from job where state = 'open' order by made, id limit 9", "job_state_idx"),
    ("id, made from job where owner < 700", "Index Only Scan"),
    ("step, lane from job where lane is null and step < 9", "Index Only Scan"),
    ("name from job where owner < 700 and made < '2000-06-01'", "_made_idx"),
    ("* from job where city = 7 and id % 61 = 9", "_idx AND job_"),
    ("* from job where step in (5, 900)", "skipping its first column"),
    ("* from job where step > 3995", "skipping its first column"),
    ("* from job where owner = 7 or state = 'open'", "Bitmap Heap Scan"),
    ("* from job where owner = 7 or tags @> '{77}'", "made_idx, job_tags_idx"),
    ("* from job where state = 'done' and tags @> '{77}'", "job_tags_idx"),
    ("* from job where owner < 40 and tags @> '{1}'", "job_owner_made_idx"),
]


@claim
def costs_choose_the_path():
    for sql, path in PATHS:
        uses("select " + sql, path)
        answers("select " + sql)
    for change in "update job set step = 0", "delete from job":
        uses(change + " where state = 'done' and team = 77", "using job_team_idx")


@claim
def nodes_read_few_rows_in_every_setting():
    http = free_ports()
    with Cluster(1, 1, options=("--http-port", str(http)), groups=1) as cluster:
        cur = cluster.connect(options="-c skaidb.network_costs=off").cursor()
        cur.execute("""create table t (id int primary key, other int)
            with (autovacuum_enabled = off); create index on t (other);
            insert into t select i, i / 2 from generate_series(1, 10000) i""")
        cur.execute("analyze t")
        one = "select id from t where id = 7 and id in (select other from t %s)"
        queries = [setting % (one % groups)
                   for groups in ("", "group by 1 having count(*) > 1")
                   for setting in (
                       "%s for update", "select exists (%s)",
                       "declare c cursor for %s; fetch c",
                       "set transaction isolation level serializable; %s")]
        for sql in queries + [
                "declare c cursor for select * from t a join t b on b.id = a.other"
                " order by a.id; fetch c",
                "select sum(other) from t tablesample system (2) repeatable (1)"]:
            equal(rows_read(http + 1, cur, sql) < 2000, True, sql)


@claim
def paths_see_their_snapshot_and_own_writes():
    move = "update job set owner = owner %s, step = step %s, city = city %s where flag"
    for level in "repeatable read", "serializable":
        run("begin isolation level " + level)
        run("select count(*) from job where id < 9")
        cluster.query(move % (("+ 1",) * 3))
        run("update job set owner = 7, step = 5 where id in (1, 2, 3)")
        for sql, _ in PATHS:
            answers("select " + sql)
        run("rollback")
        cluster.query(move % (("- 1",) * 3))


@claim
def long_lists_and_ranges_are_read_in_parts():
    owners = tuple(range(0, 10000, 4))
    for sql in (f"id from job where owner in {owners}",
                f"count(*), max(name) from job where owner in {owners}",
                f"owner from job where owner in {owners} order by 1 desc limit 3000",
                "id, name from job where owner < 3000",
                "id from job where state = 'done'"):
        run("set enable_seqscan = off")
        uses("select " + sql, "Index Cond")
        answers("select " + sql)


@claim
def estimates_are_near():
    for where in (
            "state = 'open'", "state <> 'done'", "team in (1, 5)", "owner = 77",
            "team = any ('{5,6,7}')", "team not in (1, 2)", "team = 1::bigint",
            "made >= '2003-01-01' and made < '2003-02-01'", "step < 400.5",
            "made > timestamp '2012-01-01 10:00'", "gone is not null", "lane is null",
            "flag", "not flag", "flag is not true", "team = 5 or city = 7",
            "name like 'a%'", "name like '%a_a%' or name like '%ab%'", "id % 61 = 3",
            "tags @> '{2}'", "tags && '{77,78}'", "extra ->> 'size' = '1'",
            """extra @> '{"size": 2}'""", "span && '[1,7000)'", "step < owner",
            "city = (select 7)", "lane is distinct from 1"):
        check(error_of(where) < 2.5, f"{where}: off by {error_of(where)}")


@claim
def extended_statistics_correct_correlated_columns():
    where = "city = 14 and land = 7"
    check(error_of(where) > 10, "the columns count as independent")
    for kind in "dependencies", "mcv", "ndistinct":
        run(f"create statistics places ({kind}) on city, land from job")
        run("analyze job")
        check(error_of(where) < 1.5, f"{kind}: off by {error_of(where)}")
        run("drop statistics places")


@claim
def estimates_call_no_function_of_a_user():
    run("""create function spy(text) returns bool immutable language plpgsql
           as $$ begin raise notice 'saw %', $1; return true; end $$""")
    plan("select * from job where spy(state) and 1 / (team - 1) = 0", "costs")
    check("saw" not in "".join(cursor.connection.notices), "it was not called")


@claim
def a_full_scan_raises_no_error_that_the_index_would_avoid():
    sql = "select max(name) from job where 9 / (id % 3) > 0 and lane > 0"
    uses(sql, "Seq Scan")
    equal(run(sql), run("set skaidb.pushdown = off; " + sql))


@claim
def parameters_turn_methods_off():
    for method, sql, path in (
            ("seqscan", "* from job where state = 'done'", "Index Scan"),
            ("indexonlyscan", "id from job where owner = 7", "Index Scan"),
            ("indexscan", "* from job where owner = 7", "Bitmap Heap Scan"),
            ("indexscan", "* from job where id = 7", "Bitmap Heap Scan"),
            ("bitmapscan", "* from job where owner = 7 or team = 7", "Seq Scan")):
        run(f"set enable_{method} = off")
        uses("select " + sql, path)
        answers("select " + sql)
    run(FULL_SCAN)
    uses("select * from job where id = 7 and owner = 7", "Seq Scan")


@claim
def a_partial_index_serves_the_conditions_that_imply_its_predicate():
    run("create index rare on job (name) where land in (1, 2) and flag = false")
    for where, implied in (("land in (2, 1) and not flag", True),
                           ("(land = 1 and id > 9 or land = 2) and not flag", True),
                           ("land in (2, 3) and not flag", False),
                           ("(land = 1 or id = 9) and not flag", False),
                           ("land = 1 and flag is not true", False)):
        sql = f"select id from job where name < '5' and {where}"
        equal("using rare" in plan(sql), implied)
        answers(sql)
    run("drop index rare")


@claim
def open_tables_and_partitions_choose_by_cost():
    run("create table loose (primary key (id))")
    run("create table split (id int, a int, b int) partition by range (id)")
    run("create table split_all partition of split default")
    for table in "loose", "split":
        run(f"insert into {table} (id, a, b) select g, g % 2 * g, g % 3 * g"
            " from generate_series(1, 3000) g")
        run(f"create index on {table} (a); create index on {table} (b)")
        run("analyze " + table)
        uses(f"select * from {table} where a = 0 and b = 4", "_b_idx")
        uses(f"select * from {table} where a = 3 and b = 0", "_a_idx")
        check(error_of("a = 0", table) < 1.2, "the common value is known")


def two_indexes(table):
    run(f"create table {table} (id int primary key, a int, b int)"
        " with (autovacuum_enabled = off)")
    run(f"create index on {table} (a); create index on {table} (b)")
    run(f"insert into {table} select g, g % 2 * g, g % 3 * g"
        " from generate_series(1, 3000) g")


@claim
def a_prepared_statement_follows_its_parameters_and_the_statistics():
    two_indexes("pair")
    run("analyze pair")
    run("prepare find as select * from pair where a = $1 and b = $2")
    for _ in range(10):
        run("execute find (0, 4)")
    uses("execute find (0, 4)", "using pair_b_idx")
    uses("execute find (3, 0)", "using pair_a_idx")
    run("update pair set a = id, b = 4")
    run("analyze pair")
    uses("execute find (0, 4)", "using pair_a_idx")


@claim
def new_rows_get_sound_plans_without_analyze():
    two_indexes("fresh")
    uses("select * from fresh where a = 0 and b between 4 and 9", "using fresh_b_idx")
    run("analyze fresh")
    run("insert into fresh select g, 7777, g * 3 from generate_series(3001, 9000) g")
    uses("select * from fresh where a = 7777 and b between 1 and 99", "fresh_b_idx")
    uses("select * from fresh where b > 9000 and a between 1 and 99", "fresh_a_idx")
    wait_for(lambda: error_of("id > 6000", "fresh") < 1.5, 20, "the histogram goes on")


@claim
def new_rows_far_outside_the_histogram_are_expected():
    two_indexes("gap")
    run("analyze gap")
    run("insert into gap select g, g + 90000, -90000 - g"
        " from generate_series(3001, 3700) g")
    for where in "a > 80000", "b < -80000", "a between 60000 and 99000":
        wait_for(lambda: error_of(where, "gap") < 3, 20, where + " is estimated")


@claim
def a_queue_that_has_run_empty_is_not_searched_in_order():
    two_indexes("queue")
    run("analyze queue")
    sql = "select id from queue where a = 0 order by b limit 1 for update skip locked"
    uses(sql, "using queue_b_idx")
    run("update queue set a = 1 where a = 0")
    uses(sql, "using queue_a_idx")


main(before)
