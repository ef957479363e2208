#!/usr/bin/python3
"""A failed assertion, a lack of memory or an endless call ends one statement.
It needs a test build, which has skaidb_fault()."""
import os
import resource
from concurrent.futures import ThreadPoolExecutor

import psycopg2

from lib import Cluster, main
from claims import check, claim, equal, wait_for

MB = 1 << 20
# Each evaluates the expression at another place.
PLACES = [
    "select {} from (values (1)) v (n)",
    "select id from t where {} > 0",
    "select sum({}) from t",
    "select id from t order by {} limit 1",
    "select (select {} from t i where i.id = o.id) from t o",
    "select sum({}) over () from t",
    "select generate_series(1, {}) from t",
    "update t set n = {} + 1 where id = 1",
    "alter table t add check ({} > 0)",
    "do $$ declare n int = 1; begin n = {}; end $$",
    "create temp table u (n int); create index on u ({}); insert into u values (1)",
]
cluster = None


def before():
    global cluster
    if cluster:
        return
    os.environ.update(SKAIDB_THREADS="1", SKAIDB_SESSION_MEMORY_MAX="64MB",
                      SKAIDB_STORAGE_REQUEST_MEMORY_MAX="16MB")
    cluster = Cluster(nodes=3, gateways=1, groups=1)
    del os.environ["SKAIDB_SESSION_MEMORY_MAX"]
    cluster.query("create table t (id int primary key, n int);"
                  "insert into t select g, 1 from generate_series(1, 20) g")


def state(cursor, sql):
    try:
        cursor.execute(sql)
    except psycopg2.Error as e:
        return e.pgcode
    return "ok"


def everywhere(expression, wanted, **options):
    cursor = cluster.connect(**options).cursor()
    for place in PLACES:
        equal((place, state(cursor, place.format(expression))), (place, wanted))
    equal(cluster.query("select sum(n) from t"), [(20,)])
    cluster.revive()


@claim
def a_failed_assertion_ends_only_its_statement():
    everywhere("skaidb_fault('assert', n)", "XX000")
    lines = cluster.log_lines("gateway-1.log")
    check(any("event=assertion_failed" in x for x in lines), "nothing was logged")


@claim
def the_memory_limit_holds_inside_a_call():
    everywhere("skaidb_fault('allocate', n)", "53200")
    error = cluster.refusal("select id from t where repeat('x', n * 20000000) = ''")
    check(error and "limit of scan" in str(error), "not the node's limit:", error)


@claim
def a_row_that_repeats_a_value_is_refused_before_it_is_copied():
    columns = ", ".join(f"s as c{i}" for i in range(500))
    rows = f"(select {columns} from repeat('x', 4000000) s, generate_series(1, 2)) r"
    cluster.gateways[0].reset_peak()
    for sql in "* from {}", "distinct * from {}", "* from {} order by 1":
        equal(cluster.refusal("select " + sql.format(rows)).pgcode, "53200")
    peak = cluster.gateways[0].status_kb("VmHWM") * 1024
    check(peak < 500 * MB, "the gateway had", peak // MB, "MB")


@claim
def keys_filters_and_messages_that_repeat_a_value_stay_within_the_limit():
    values = ", ".join(["v"] * 300)
    cursor = cluster.connect().cursor()
    cursor.execute("create table k (id text primary key, s text);"
                   f"create index on k (id{', s' * 30})")
    cluster.gateways[0].reset_peak()
    for body, wanted in ((f"perform from k where id in ({values})", "53200"),
                         (f"perform from k where s in ({values})", "ok"),
                         ("insert into k values ('a', v)", "54000"),
                         (f"open c for execute 'select' using {values}", "53200"),
                         (f"raise '{'% ' * 300}', {values}", "53200"),
                         ("raise using message = v, hint = v, detail = v, table = v",
                          "53200")):
        sql = ("do $$ declare c refcursor; v text = repeat('x', 4000000);"
               f"begin {body}; end $$")
        equal((body[:40], state(cursor, sql)), (body[:40], wanted))
    peak = cluster.gateways[0].status_kb("VmHWM") * 1024
    check(peak < 500 * MB, "the gateway had", peak // MB, "MB")


@claim
def a_very_long_array_is_searched_without_a_list():
    items = "repeat('a_value_of_twenty_bytes,', 66000) || 'b'"
    plain = f"string_to_array({items}, ',')"
    with_null = f"string_to_array({items} || ',-', ',', '-')"
    equal(cluster.query(f"select s = any({plain}), s <> all({plain}), "
                        f"s <> all({with_null}) "
                        "from (values ('b'), ('c'), (null)) v (s)"),
          [(True, False, False), (False, True, None), (None, None, None)])


@claim
def the_timeout_ends_an_endless_call():
    everywhere("skaidb_fault('spin', n * 3600000)", "57014",
               options="-c statement_timeout=250")


@claim
def endless_calls_hold_up_no_other_session():
    endless = "skaidb_fault('spin', n * 3600000)"
    statements = [sql for i in range(1, 9) for sql in (
        f"update t set n = {endless} where id = {i}",
        f"select from t where {endless} > 0")]
    connections = [cluster.connect() for _ in statements]
    with ThreadPoolExecutor(len(statements)) as pool:
        results = [pool.submit(state, c.cursor(), sql)
                   for c, sql in zip(connections, statements)]
        try:
            wait_for(lambda: cluster.query(
                "select count(*) from pg_stat_activity where state = 'active'"
            )[0][0] > len(statements), 60, "all statements run")
            equal(cluster.query("update t set n = 1 where id = 20"), 1)
        finally:
            for c in connections:
                c.cancel()
        equal({r.result() for r in results}, {"57014"})


@claim
def a_limit_of_the_system_ends_only_the_statement():
    values = "repeat('x', 20000000 + g) s from generate_series(1, 9) g"
    with Cluster(nodes=1, gateways=1, groups=1) as own:
        gateway, cursor = own.gateways[0], own.connect().cursor()
        limit = gateway.status_kb("VmSize") * 1024 + 220 * MB
        resource.prlimit(gateway.pid, resource.RLIMIT_AS, (limit, limit))
        for sql in ("select skaidb_fault('allocate', 1)",
                    "select s, s, s, s, s, s, s, s, s, s from repeat('x', 20000000) s",
                    f"select length(s) from (select {values} order by 1) x",
                    f"select count(distinct s) from (select {values}) x",
                    "select length('%s')" % ("x" * 60_000_000)):
            equal((sql[:60], state(cursor, sql)), (sql[:60], "53200"))
            equal(state(cursor, "select length(repeat('x', 2000000))"), "ok")


main(before)
