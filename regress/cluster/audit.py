#!/usr/bin/python3
"""The audit log has each chosen statement once, and no role can avoid that."""
import concurrent.futures
import contextlib
import csv
import io
import json
import os
import re
import subprocess
import tempfile

import psycopg2

from lib import Cluster, free_ports, main, program
from authentication_lib import fails
from claims import check, claim, equal, wait_for

READ = "OBJECT READ SELECT TABLE public.staff"
WRITE = "OBJECT WRITE UPDATE TABLE public.staff"
cluster = admin = None


class Session:
    """It gets its audit lines as notices."""

    def __init__(self, gateway=0, user="postgres", **settings):
        self.link = psycopg2.connect(host="127.0.0.1", port=cluster.port + gateway,
                                     user=user, dbname="postgres")
        self.link.autocommit = True
        self.link.notices = self
        self.said = []
        if settings:
            self("".join(f"set pgaudit.{name} = '{value}';" for name, value in {
                "log_client": "on", "log_level": "notice", "log_catalog": "off",
                **settings}.items()))

    def append(self, notice):
        self.said.append(notice)

    def __call__(self, sql):
        """Returns the fields of the statement's lines."""
        cursor = self.link.cursor()
        self.said = []
        if " stdin" in sql or " stdout" in sql:
            cursor.copy_expert(sql, io.StringIO("9\tnine\t9\n"))
        else:
            cursor.execute(sql)
        self.rows = cursor.fetchall() if cursor.description else None
        return [next(csv.reader(io.StringIO(text.split("AUDIT: ", 1)[1])))
                for text in self.said if "AUDIT: " in text]

    def brief(self, sql):
        return [" ".join(filter(None, line[:1] + line[3:7])) for line in self(sql)]


def before():
    global cluster, admin
    if not cluster:
        cluster = Cluster(1, 2, groups=1)
        admin = Session()
        admin("create extension pgaudit; create role auditor; create role clerk login")
    admin("""create table staff (id int primary key, name text, pay int);
        insert into staff select g, 'n', g from generate_series(1, 8) g;
        grant all on staff to clerk; grant select (pay), update (pay) on staff to
        auditor""")


def after():
    admin("drop table staff cascade; alter role clerk reset all")


def logged(text, gateway=0):
    return [line for line in cluster.log_lines(cluster.gateways[gateway].name + ".log")
            if " area=audit " in line and text in line]


@claim
def each_class_has_its_statements():
    s = Session(log="all", log_relation="on")
    for sql, lines in (
            ("select 1", ["READ SELECT"]),
            ("select from pg_class limit 1", []),
            ("select from staff, staff b for update",
             ["READ SELECT TABLE public.staff"]),
            ("copy staff to stdout", ["READ SELECT TABLE public.staff"]),
            ("copy staff from stdin", ["WRITE INSERT TABLE public.staff"]),
            ("with d as (delete from staff where id = 9 returning 1) table d",
             ["WRITE DELETE TABLE public.staff", "READ SELECT"]),
            ("explain analyze update staff set pay = 1",
             ["WRITE UPDATE TABLE public.staff", "MISC EXPLAIN"]),
            ('create view "a,b" as table staff', ['DDL CREATE VIEW VIEW public."a,b"']),
            ("alter table staff add x int", ["DDL ALTER TABLE TABLE public.staff"]),
            ("create index on staff (x)",
             ["DDL CREATE INDEX INDEX public.staff_x_idx"]),
            ("drop index concurrently staff_x_idx", ["DDL DROP INDEX"]),
            ("create table c as select id from staff",
             ["READ SELECT TABLE public.staff", "DDL CREATE TABLE AS TABLE public.c"]),
            ("truncate c", ["WRITE TRUNCATE TABLE"]),
            ("drop table c", ["DDL DROP TABLE TABLE public.c"]),
            ("drop table if exists c", ["DDL DROP TABLE"]),
            ("create function f(int) returns int language plpgsql as 'begin "
             "return $1; end'",
             ["DDL CREATE FUNCTION FUNCTION public.f(integer)"]),
            ("select f(g) from generate_series(1, 3) g",
             ["READ SELECT", "FUNCTION EXECUTE FUNCTION public.f"]),
            ("do 'begin perform from staff; end'",
             ["FUNCTION DO", "READ SELECT TABLE public.staff"]),
            ("revoke all on staff from public", ["ROLE REVOKE TABLE"]),
            ("alter role clerk login", ["ROLE ALTER ROLE"]),
            ("set work_mem = '8MB'", ["MISC SET"]),
            ("begin; declare c cursor for table staff; commit",
             ["MISC BEGIN", "MISC DECLARE CURSOR", "READ SELECT TABLE public.staff",
              "MISC COMMIT"])):
        equal(s.brief(sql), ["SESSION " + line for line in lines], sql)
    admin("drop function f")
    equal(Session(log="read").brief("insert into staff select id + 20 from staff"),
          ["SESSION READ SELECT"])
    equal(Session(log="all, -misc_set").brief("set work_mem = '8MB'; show work_mem"),
          ["SESSION MISC SHOW"])
    fails("invalid value", admin, "set pgaudit.log = 'reads'")


@claim
def an_object_line_follows_the_grants_of_the_role():
    s = Session(role="auditor")
    admin("create view names as select name, pay from staff; grant select on "
          "staff to public")
    for sql, lines in (("select name from staff where id = 1", []),
                       ("update staff set name = 'x'", []),
                       ("delete from staff where id = 8", []),
                       ("select name from staff order by pay", [READ]),
                       ("select to_json(s) from staff s", [READ]),
                       ("select count(*) from staff", [READ]),
                       ("select pay from names", [READ]),
                       ("copy staff (pay) to stdout", [READ]),
                       ("create temp table c as table staff; drop table c", [READ]),
                       ("update staff set name = pay", [WRITE]),
                       ("update staff set pay = 0 where id = 1", [WRITE]),
                       ("do 'begin for i in 1..40 loop update staff set pay = i "
                        "where id = i;"
                        " end loop; end'", [WRITE] * 40)):
        for _ in range(3):
            equal(s.brief(sql), lines, sql)


@claim
def the_actions_of_foreign_keys_are_substatements():
    admin("""create table desk (id int primary key, staff int references staff
            on update cascade on delete cascade);
        create table lamp (id int, desk int references desk on delete set null)
            partition by list (id);
        create table lamps partition of lamp default;
        insert into desk select g, g % 8 + 1 from generate_series(1, 3000) g;
        insert into lamp select id, id from desk;
        grant delete on desk to auditor; grant update (desk) on lamp to auditor""")
    where = " WHERE $%d OPERATOR(pg_catalog.=) "
    session = Session(log="write", log_relation="on")
    equal([line[2:8] for line in session("delete from staff where id < 4")], [
        ["1", "WRITE", "DELETE", "TABLE", "public.staff",
         "delete from staff where id < 4"],
        ["2", "WRITE", "DELETE", "TABLE", "public.desk",
         'DELETE FROM ONLY "public"."desk"' + where % 1 + '"staff"'],
        ["3", "WRITE", "UPDATE", "TABLE", "public.lamp",
         'UPDATE "public"."lamp" SET "desk" = NULL' + where % 1 + '"desk"']])
    equal(session("update staff set id = 40 where id = 4")[1][7],
          'UPDATE ONLY "public"."desk" SET "staff" = $1' + where % 2 + '"staff"')
    for sql in ("update staff set id = id where id = 5",
                "delete from staff where id = 0"):
        equal(len(session(sql)), 1, sql)
    watched = Session(role="auditor")
    equal(watched.brief("update staff set id = 50 where id = 5"), [])
    for atomicity, key in ("on", 6), ("off", 7):
        watched("set skaidb.statement_atomicity = " + atomicity)
        equal(watched.brief(f"delete from staff where id = {key}"),
              ["OBJECT WRITE DELETE TABLE public.desk",
               "OBJECT WRITE UPDATE TABLE public.lamp"])
    admin("drop table lamp, desk")


@claim
def the_fields_follow_their_settings():
    s = Session(log="read, write", log_parameter="on", log_rows="on", log_relation="on",
                log_statement_once="on", log_parameter_max_size=5)
    sql = "select $1, $2, $3, $4 from staff, (values (1), (2)) v where id < 3"
    s("prepare p (text, text, int, text) as " + sql)
    (line,) = s("""execute p ('a,"b', 'too long', null, 'z')""")
    check(line[7].endswith(sql), line)
    equal(line[1:3] + line[8:], ["2", "1", '"a,""b",<long param suppressed>,,z', "4"])
    first, second = s("insert into staff select id + 10 from staff where id < 4")
    equal((first[8:], second[7:]),
          (["<none>", "3"], ["<previously logged>"] * 2 + ["3"]))
    fails("division by zero", s, "select 1 / (pay - pay) as failing from staff")
    equal(len(logged("as failing")), 1)
    equal(Session(log="read", log_statement="off")("select 1")[0][7:],
          ["<not logged>"] * 2)


@claim
def no_secret_is_logged_and_no_text_is_hidden():
    s = Session(log="all", log_parameter="on")
    s("alter role clerk password 'quince-1'; select 'visible'")
    s("do $$ begin execute 'alter role clerk password ''quince-2'''; end $$")
    s("prepare p (text) as select 'password', $1; execute p ('quince-3')")
    s("""do $$ declare password text = 'quince-4'; begin
        execute format('select %L', password); perform md5(password); end $$""")
    equal(logged("quince"), [])
    check(logged("'visible'") and logged("event=encrypted_statement"), logged("clerk"))
    s("select '%s', 'the end'" % ("é" * 20000))
    (last,) = logged("the end")
    check(" part=5 " in last, last[:300])


@claim
def a_restart_repeats_no_line():
    admin("""create or replace function noted() returns trigger language plpgsql as
        'begin perform pay from staff where id = 8; return new; end'""")

    def contend(gateway):
        s = Session(gateway, role="auditor")
        return {tuple(s.brief("update staff set pay = pay + 1 where id + 0 < 3"))
                for _ in range(30)}

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        equal(set.union(*pool.map(contend, (0, 1, 0, 1))), {(WRITE,)})
        admin("create trigger t before update on staff for each row execute "
              "function noted()")
        equal(set.union(*pool.map(contend, (0, 1, 0, 1))), {(WRITE, READ, READ)})
        # The first attempt waits in gate(), while its row leaves the partition.
        admin("""drop trigger t on staff;
            create table parted (k int, n int) partition by list (k);
            create table one partition of parted for values in (1);
            create table two partition of parted for values in (2);
            insert into parted values (1, 0);
            create sequence attempts owned by parted.k;
            create or replace function gate() returns int language plpgsql as $$ begin
            perform nextval('attempts'), pay from staff where id = 8;
            perform pg_advisory_xact_lock(1); return 0; end $$;
            select pg_advisory_lock(1)""")
        lines = pool.submit(Session(role="auditor").brief,
                            "update parted set n = gate()")
        try:
            wait_for(lambda: admin("select 1 from pg_locks where not granted")
                     or admin.rows, 20, "the statement waits")
            admin("set local lock_timeout = '5s'; update parted set k = 2")
        finally:
            admin("select pg_advisory_unlock(1)")
        equal(lines.result(), [READ])
        admin("select last_value from attempts")
        equal(admin.rows, [(2,)])
        admin("drop table parted")


@claim
def a_role_cannot_end_its_audit():
    admin("alter role clerk set pgaudit.log = read")
    s = Session(user="clerk")
    for sql in ("set pgaudit.log = none", "reset pgaudit.log",
                "set pgaudit.log_statement = off",
                "select set_config('pgaudit.log', '', true)",
                "alter role clerk set pgaudit.log = none",
                "alter role clerk reset pgaudit.log"):
        fails("permission denied", s, sql)
    fails("permission denied", psycopg2.connect, host="127.0.0.1", port=cluster.port,
          user="clerk", dbname="postgres", options="-c pgaudit.log=none")
    s("""set skaidb.compatibility_level = 11; set pgaudit.log = none;
        alter role clerk set pgaudit.log = none; alter role clerk reset all;
        reset all""")
    equal(sum("has no effect" in text for text in s.said), 2)
    for session in (s, Session(user="clerk")):
        equal(session("select 'still audited'"), [])
    equal(len(logged("still audited")), 2)


@claim
def another_database_brings_its_audit_along():
    admin("create database vault")
    admin("alter database vault set pgaudit.log = read, write")
    Session()("use vault; create table gold (n int); grant select on gold to clerk")
    admin("""create view ore as table vault.gold; grant select on ore to clerk;
        grant truncate on vault.gold to clerk""")
    for sql, lines in (("select 'by name' from vault.gold", 1),
                       ("use vault; select 'by use' from gold", 1),
                       ("select 'by view' from ore", 1),
                       ("truncate vault.gold", 1),
                       ("select 'at home' from staff", 0)):
        Session(user="clerk")(sql)
        equal(len(logged(sql.split("; ")[-1])), lines, sql)
    admin("alter database vault reset all")
    admin("alter database postgres set pgaudit.log = none")
    admin("alter system set pgaudit.log = read")
    Session(user="clerk")("select 'by default' from ore")
    admin("alter system reset pgaudit.log")
    admin("alter database postgres reset all")
    equal(len(logged("'by default'")), 1)


@claim
def the_defaults_of_an_earlier_level_have_no_effect():
    with Cluster(1, 1, level=11) as old:
        old.query("""alter role postgres set pgaudit.log = none;
            alter role postgres in database postgres set pgaudit.role = 'x';
            alter role postgres set pgaudit.own = 'kept'""")
        old.query("alter system set pgaudit.log = ddl")
        query = """select current_setting('pgaudit.log'),
            current_setting('pgaudit.role'),
            current_setting('pgaudit.own'), current_setting('pgaudit.log_former',
            true)"""
        equal(old.query(query), [("ddl", "", "kept", None)])
        equal(old.refusal("create extension pg_cron").pgcode, "55000")
        old.stop()
        old.settings = {}
        old.start()
        old.raise_level()
        equal(old.query(query), [("ddl", "", "kept", "none")])
        old.query("alter role postgres set pgaudit.log = read")
        equal(old.query(query)[0][0], "read")


@contextlib.contextmanager
def logging_to_a_pipe():
    """Yields the server's process, and a function that runs a statement there."""
    port = free_ports(1)

    def run(sql, options=""):
        with contextlib.closing(psycopg2.connect(host="127.0.0.1", port=port,
                                                 user="postgres",
                                                 options=options)) as c:
            c.autocommit = True
            cursor = c.cursor()
            for statement in [sql] if isinstance(sql, str) else sql:
                cursor.execute(statement)
            return cursor.fetchall() if cursor.description else None

    with tempfile.TemporaryDirectory(prefix="skaidb-audit.") as top, subprocess.Popen(
            [program("skaidb"), "--dir=" + os.path.join(top, "data"),
             "--threads=1",
             "--listen=127.0.0.1:%d" % port], stderr=subprocess.PIPE) as process:
        try:
            wait_for(lambda: not subprocess.call(
                ["pg_isready", "-q", "-h", "127.0.0.1", "-p", str(port)]), 60,
                     "it answers")
            run("create table t (n int)")
            yield process, run
        finally:
            process.kill()


@claim
def a_stalled_log_holds_up_only_audited_sessions_and_loses_nothing():
    audited = "-c pgaudit.log=write"
    waits = "select pid from pg_stat_activity where wait_event = 'AuditLogWrite'"
    with logging_to_a_pipe() as (process,
                                 run), concurrent.futures.ThreadPoolExecutor() as pool:
        for options in (audited, audited + " -c pgaudit.log_rows=on"):
            pool.submit(run, [f"insert into t values ({n})" for n in range(5000)],
                        options)
        wait_for(lambda: len(run(waits)) == 2, 60, "both writers wait")
        fails("statement timeout", run, "insert into t values (-1)",
              audited + " -c statement_timeout=100")
        committed = run("select count(*), min(n) from t")[0]
        process.kill()
        lines = re.findall(r'message=("AUDIT: .*")', process.stderr.read().decode())
        check(committed[1] == 0 and len(lines) >= committed[0] > 0, committed,
              len(lines))
        equal(json.loads(lines[0]).split(",")[3:5], ["WRITE", "INSERT"])


@claim
def a_statement_fails_if_its_line_cannot_be_written():
    with logging_to_a_pipe() as (process, run):
        process.stderr.close()
        for sql, options in (("insert into t values (1)", ""), ("drop table t", ""),
                             ("insert into t values (1)", " -c pgaudit.log_rows=on"),
                             ("create role r", "")):
            fails("could not write to the audit log", run, sql,
                  "-c pgaudit.log=all" + options)
        equal(run("select count(*), to_regrole('r') from t"), [(0, None)])


main(before, after)
