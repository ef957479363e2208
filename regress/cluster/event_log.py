#!/usr/bin/python3
"""The event log in a cluster, and the lines of log_statement, log_lock_waits and
RAISE. regress/sql/scripts/event_log.sql shows which statements leave an event."""
import contextlib
import json
import os
import tempfile
from concurrent.futures import ThreadPoolExecutor

from lib import Cluster, long_claim, main
from claims import check, claim, equal, wait_for
from restored import Restored, Source

import pgwire
import psycopg2

SECRET = "swordfish"
scratch = tempfile.TemporaryDirectory(prefix="skaidb-events.")
ARCHIVE = os.path.join(scratch.name, "archive")
cluster = None


def before():
    global cluster
    if not cluster:
        cluster = Source(3, 2, groups=4, archive=ARCHIVE, archive_interval="100ms",
                         log_format="json", log_lock_waits="on")


@contextlib.contextmanager
def session(*statements):
    with contextlib.closing(cluster.connect()) as connection:
        cursor = connection.cursor()
        for sql in statements:
            cursor.execute(sql)
        yield cursor


def pid_of(cursor):
    return cursor.connection.get_backend_pid()


def lines(pid, *events):
    """Every line must be JSON."""
    found = map(json.loads, cluster.log_lines("gateway-1.log"))
    return [x for x in found if x.get("pid") == str(pid) and x["event"] in events]


def archived_time_of(statement):
    """Asks the other gateway, which may not know of the change yet."""
    (time,), = cluster.query("select restore_to::text from skaidb.events "
                             "where statement = %s", (statement,), gateway=1)
    wait_for(lambda: cluster.query("select 1 from skaidb.backups where kind = "
                                   "'archive' and as_of > %s", (time,)),
             60, "the archive reaches " + time)
    return time


def restored_rows(table, time, name):
    cluster.query("restore table %s from %%s as of system time %%s as %s"
                  % (table, name), (ARCHIVE, time))
    return cluster.query("select count(*) from " + name)[0][0]


@claim
def restore_to_is_just_before_the_event():
    wait_for(lambda: cluster.query("select 1 from skaidb.backups where as_of is not "
                                   "null"), 60, "the archive has a base")
    cluster.query("create table diary (i int)")
    for table, drop in (
            ("alone", "drop table alone"),
            ("block", "begin; drop table block; commit"),
            ("mixed", "begin; insert into diary values (1); drop table mixed; commit")):
        with session("create table %s (i int primary key)" % table,
                     "insert into %s select generate_series(1, 99)" % table,
                     "insert into %s values (100)" % table, drop):
            time = archived_time_of("drop table " + table)
        equal(restored_rows(table, time, table + "_before"), 100, table)
        equal(cluster.query("select * from diary as of system time %s", (time,)), [])
    later = cluster.query("select (restore_to + '1 us')::text from skaidb.events "
                          "where statement = 'drop table alone'")[0][0]
    equal(cluster.refusal("restore table alone from '%s' as of system time '%s'"
                          % (ARCHIVE, later)).pgcode, "42P01")
    with Restored(ARCHIVE, "--until=" + time) as copy:
        equal(copy.query("select count(*) from mixed"), [(100,)])
        copy.query("drop table mixed")
        equal(copy.query("select command from skaidb.events"), [("DROP TABLE",)])
    cluster.query("backup to %s", (os.path.join(scratch.name, "full"),))
    equal(cluster.query("select command, count(*) from skaidb.events where category = "
                        "'job' group by 1 order by 1"), [("BACKUP", 1), ("RESTORE", 3)])


@claim
def concurrent_ddl_loses_no_event():
    def work(n):
        with contextlib.closing(cluster.connect(n % 2)) as connection:
            for i in range(10):
                sql = "create view race_%d_%d as select 1" % (n, i)
                connection.cursor().execute(sql if i % 2 else "begin; %s; commit" % sql)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    equal(cluster.query("select count(*), count(distinct objects) from skaidb.events "
                        "where objects like 'view public.race%'"), [(40, 40)])


@claim
def a_large_transaction_keeps_all_its_events_whole():
    cluster.query("create table notes (i int)")
    cluster.query("""do $$ begin
        for i in 1..1100 loop
            execute format('comment on table notes is %L', i || repeat('é', 1500));
        end loop;
        insert into notes values (1);
    end $$""")
    equal(cluster.query("select count(distinct statement), min(octet_length(statement))"
                        " > 2000 from skaidb.events where command = 'COMMENT'"),
          [(1100, True)])


@claim
def a_large_transaction_that_fails_to_commit_leaves_no_event():
    cluster.query("create table once (i int primary key); insert into once values (1);"
                  "create view padded as select")
    with session("begin isolation level serializable", "table once") as loser, \
            session("begin isolation level serializable", "table once") as winner:
        loser.execute("""do $$ begin
            for i in 1..1100 loop
                execute format('comment on view padded is %L', i || repeat('x', 2000));
            end loop; end $$; insert into once values (2)""")
        winner.execute("insert into once values (3); commit")
        with contextlib.suppress(psycopg2.errors.SerializationFailure):
            loser.execute("commit")
    equal(cluster.query("select count(*) from skaidb.events "
                        "where command = 'COMMENT' and objects ~ 'padded'"), [(0,)])


@long_claim
def padding_does_not_displace_a_grant_of_its_transaction():
    with Cluster(0, 1) as c:
        c.query("create table vault (i int); create view padding as select")
        c.query("""do $$ begin
            grant select on vault to public;
            for i in 1..10100 loop
                execute format('comment on view padding is %L', i || repeat('x', 200));
            end loop;
        end $$""")
        equal(c.query("select statement from skaidb.events where command = 'GRANT'"),
              [("grant select on vault to public",)])


@claim
def nodes_record_their_membership_and_replicate_the_log():
    def history():
        return cluster.query("select command, usename from skaidb.events where objects "
                             "like 'node skai4%' order by id")
    node = cluster.new_node(4, "--join=" + cluster.nodes[0].option("listen"))
    node.start()
    try:
        cluster.wait_voters(4)
        cluster.query("alter cluster set (repair_after = '1s')")
    finally:
        node.kill()
    wait_for(lambda: len(history()) == 2, 60, "the node is declared dead")
    cluster.query("alter cluster remove node 'skai4'")
    wait_for(lambda: len(history()) == 4, 60, "the node is removed")
    cluster.query("alter cluster set (repair_after = 'off')")
    cluster.query("repair cluster")
    cluster.nodes[0].kill()
    equal(history(), [("NODE JOINED", None), ("NODE DEAD", None),
                      ("ALTER CLUSTER", "postgres"), ("NODE REMOVED", None)])
    equal(cluster.query("select category from skaidb.events order by id desc limit 2"),
          [("job",), ("setting",)])
    cluster.nodes[0].start()


@claim
def log_statement_selects_as_postgresql_does():
    kinds = {
        "ddl": ["create temp table t (i int)", "select 1; comment on table t is 'a'",
                "select 1 as i into temp u"],
        "mod": ["insert into t values (1)", "truncate t", "prepare p as delete from t",
                "execute p", "explain analyze execute p"],
        "all": ["select 'a\"\nlevel=error'", "explain delete from t", "reindex table t",
                "do $$ begin drop table u; end $$", "show log_statement"]}
    statements, expected = sum(kinds.values(), []), []
    for level in ("none", *kinds):
        expected += kinds.get(level, [])
        with session("set log_statement = '%s'" % level, *statements) as c:
            logged = lines(pid_of(c), "statement")
        equal([x["statement"] for x in logged], expected, level)


@claim
def a_client_cannot_keep_a_statement_out_of_the_log():
    with session("set log_statement = 'all'; set log_min_duration_statement = 0") as c:
        c.execute(f"/* pwd */ do $$ begin perform md5('{SECRET}'); end $$")
        equal(lines(pid_of(c), "statement")[-1]["statement"],
              " do $$ begin perform md5(<redacted>); end$$")
        with contextlib.suppress(psycopg2.errors.SyntaxError):
            c.execute("select 1 pwd; do $$ begin raise syntax_error; end $$")
        check("raise" in lines(pid_of(c), "slow_statement")[-1]["statement"])
        long = "select '" + "é\n" * 9000 + "'; select 2"
        c.execute(long)
        c.execute("/*" + " " * 2000000 + f"*/select md5('{SECRET}')")
        equal("".join(x["text"] for x in lines(pid_of(c), "statement_part")),
              long + " select md5(<redacted>)")


@claim
def computed_commands_are_logged_without_their_constants():
    statements = (
        "create temp table t (i int)",
        "/* pwd */ do $$ begin execute '' || 'drop table t'; end $$",
        "/* pwd */ create function pg_temp.f() returns void language plpgsql as $$ "
        f"declare c refcursor; begin open c for execute '' || 'select ''{SECRET}'' '; "
        "for i in 1..20 loop execute 'select ' || i; end loop; end $$",
        "select pg_temp.f()",
        "select query_to_xml('select now()', true, true, '') as pwd",
        "do $$ begin execute repeat('select;', 2000) || 'select 7 as last'; end $$")
    with session("set log_statement = 'all'", *statements) as c:
        equal([x["statement"] for x in lines(pid_of(c), "dynamic_statement")][:-1],
              ["drop table t", *["select <redacted>"] * 21, "select now()"])
        equal("".join(x["text"] for x in lines(pid_of(c), "statement_part")),
              "select;" * 2000 + "select <redacted> as last")
    with session("set log_statement = 'mod'", *statements) as c:
        equal([x["statement"] for x in lines(pid_of(c), "dynamic_statement")],
              ["drop table t"])


@claim
def a_body_that_was_masked_is_logged_when_it_runs():
    deep = "drop table t"
    for i in range(12):
        deep = f"do $a{i}$ begin {deep}; end $a{i}$"
    misread = """do $$ declare r record; begin
        for r in select language plx from t loop
        do 'begin truncate u; end'; end loop; end $$"""
    with session("create temp table t as select 1 as language",
                 "create temp table u ()", "set log_statement = 'all'",
                 misread + " -- pwd", deep + " -- pwd") as c:
        logged = str(lines(pid_of(c), "dynamic_statement"))
    check("truncate u" in logged and "drop table t" in logged, logged)


@claim
def with_log_secrets_no_word_hides_a_constant():
    sql = "/* pwd */ do $$ begin execute 'select ' || 7; end $$"
    with session("set skaidb.log_secrets = on; set log_statement = 'all'", sql) as c:
        equal([x["statement"] for event in ("statement", "dynamic_statement")
               for x in lines(pid_of(c), event)], [sql, "select 7"])


@claim
def log_statement_of_a_database_covers_its_visitors():
    cluster.query("create database audited")
    cluster.query("alter database audited set log_statement = 'mod'")
    for first in ("use audited; create table t (i int)", "delete from audited.t"):
        with session(first, "select 1", "truncate audited.t") as c:
            equal([x["statement"] for x in lines(pid_of(c), "statement")],
                  [first, "truncate audited.t"])


@claim
def parameters_and_messages_are_logged_without_secrets():
    c = pgwire.Conn("127.0.0.1", cluster.port, user="postgres", database="postgres")
    pid = int(pgwire.rows(c.query("select pg_backend_pid()"))[0][0])
    c.query("set log_statement = 'all'; set log_min_duration_statement = 0")
    for sql, values in (("select $1::text, $2::int", [b"it's", None]),
                        ("select $1::text as password", [SECRET.encode()]),
                        ("select set_config($1, $2, false)",
                         [b"app.secret", SECRET.encode()])):
        c.send(pgwire.parse(sql), pgwire.bind(values), pgwire.execute(),
               pgwire.message("S"))
        c.until_ready()
    equal([x["parameters"] for x in lines(pid, "statement")],
          ["$1 = 'it''s', $2 = NULL", "<redacted>", "<redacted>"])
    for sql in ("create role r password '%s'; alter role r password '%s'",
                "alter role r password %s",
                "do $$ declare p text := '%s'; q text; begin q := format('alter role r "
                "password %L', p); raise log 'running %', q; execute q; end $$",
                "create subscription s connection 'host=127.0.0.1 password=%s' "
                "publication p with (connect = false)",
                "create user mapping for r server s options (password '%s')",
                "backup to 's3://key:%s@127.0.0.1/b'",
                "prepare q(text) as select $1 as passphrase", "execute q('%s')"):
        c.query(sql.replace("%s", SECRET))
    c.query("do $$ begin raise notice 'quiet'; raise warning 'loud'; "
            "raise log E'a\\n{}' using hint = 'b'; end $$")
    c.close()
    equal([(x["severity"], x["message"], x.get("hint")) for x in lines(pid, "raise")],
          [("log", "running alter role r password <redacted>", None),
           ("warning", "loud", None), ("log", "a\n{}", "b")])
    equal(cluster.query("select count(*) from skaidb.events where statement like "
                        "'%<redacted>%'"), [(4,)])
    said = str(cluster.query("select * from skaidb.events"))
    for name in ("gateway-1.log", "node-2.log"):
        said += str([json.loads(x) for x in cluster.log_lines(name)])
    check(SECRET not in said, said[max(said.find(SECRET) - 300, 0):][:400])


@claim
def long_lock_waits_are_logged():
    cluster.query("create table busy (id int primary key); insert into busy values (1)")
    for hold, want, lock in (
            ("update busy set id = id", "delete from busy where id = 2 - 1", "row"),
            ("lock table busy", "select * from busy", "relation"),
            ("lock table busy", "lock table busy", "relation"),
            ("select pg_advisory_xact_lock(-7)", None, "advisory"),
            ("create view slow as select 1", None, "transaction")):
        with session("set deadlock_timeout = '50ms'", "begin") as waiter, \
                ThreadPoolExecutor(1) as pool, session("begin", hold) as holder:
            done = pool.submit(waiter.execute, want or hold)
            wait_for(lambda: lines(pid_of(waiter), "lock_wait"), 20, hold)
            holder.execute("rollback")
            done.result()
            waits, got = lines(pid_of(waiter), "lock_wait", "lock_acquired")[:2]
        equal([waits["lock"], waits["statement"], got["event"]],
              [lock, want or hold, "lock_acquired"])
        equal(waits.get("relation") or waits.get("key"),
              {"advisory": "-7", "transaction": None}.get(lock, "busy"))
        check(float(got["waited_ms"]) >= float(waits["waited_ms"]) >= 50, waits, got)
    for setting, events in (("on", 2), ("off", 0)):
        with session("begin", "select * from busy for update"), \
                session("set deadlock_timeout = 20; set lock_timeout = 200; "
                        "set log_lock_waits = " + setting) as waiter:
            with contextlib.suppress(psycopg2.errors.LockNotAvailable):
                waiter.execute("delete from busy")
            equal(len(lines(pid_of(waiter), "lock_wait", "lock_not_acquired")), events)


if __name__ == "__main__":
    main(before)
