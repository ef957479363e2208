#!/usr/bin/python3
"""The traces that errors leave: lines of the server log, skaidb.failed_statements,
skaidb.finished_jobs and skaidb.metrics_history. Most claims use the embedded server."""
import base64
import contextlib
import json
import os
import tempfile
import urllib.error
import urllib.request

from lib import Process, free_ports, main, program
from claims import check, claim, equal, wait_for
from restored import Source

import pgwire

SECRET = "swordfish"
# A text of format 1, which was encrypted with a cluster key of 32 bytes 0xab.
RECORDED = (
    "AeJx96LNiGAOoMyRmLYfIIkFTxdoN7TnrP/7IV1kJGluvg0zwDQLEA9dpcp3DFt71OTcPB2WeG64"
    "OC2G4RjD/S4esYpylYozysvRiZzslGaTx1XIw7YcFfXzVDwafzOvnVK2PmF2vDDjiXm1E7WPwG4=")
scratch = tempfile.TemporaryDirectory(prefix="skaidb-errors.")


class Server:
    """With `piped`, the log is a pipe that only lines() reads."""

    def __init__(self, *options, piped=False):
        self.port = free_ports()
        self.dir = tempfile.mkdtemp(dir=scratch.name)
        self.process = Process(self.dir + "/skaidb.pid", [
            program("skaidb"), "--dir=" + self.dir + "/data", "--log-format=json",
            "--listen=127.0.0.1:%d" % self.port, "--threads=1",
            "--http-listen=127.0.0.1:%d" % (self.port + 1), *options])
        if piped:
            os.mkfifo(self.process.log)
        self.log = os.open(self.process.log, os.O_RDONLY | os.O_NONBLOCK | os.O_CREAT)
        self.text = b""

    def __enter__(self):
        self.process.start()
        wait_for(self.process.listens, 60, "the server listens")
        self.admin = self.session()
        return self

    def __exit__(self, *_):
        self.process.kill()
        os.close(self.log)

    def session(self, user="postgres"):
        return pgwire.Conn("127.0.0.1", self.port, user=user, database="postgres")

    def sql(self, text):
        answer = self.admin.query(text)
        check(not state(answer), text, answer)
        return [tuple(x and x.decode() for x in row)
                for row in pgwire.rows(answer)]

    def lines(self, *events, **fields):
        with contextlib.suppress(BlockingIOError):
            while piece := os.read(self.log, 1 << 20):
                self.text += piece
        found = map(json.loads, self.text.split(b"\n")[:-1])
        return [x for x in found
                if x["event"] in events and fields.items() <= x.items()]

    def failure(self, session, sql):
        """Runs a statement that fails, and returns its line."""
        code = state(session.query(sql))
        line = self.lines("statement_failed", "access_refused")[-1]
        equal(line["sqlstate"], code, sql)
        return line


def state(answer):
    return pgwire.error(answer).get("C")


def extended(session, sql, *values):
    session.send(pgwire.parse(sql), pgwire.bind(values), pgwire.execute(),
                 pgwire.message("S"))
    return session.until_ready()


def repeat(session, texts):
    for at in range(0, len(texts), 100):
        batch = texts[at:at + 100]
        session.send(*(pgwire.message("Q", pgwire.string(x)) for x in batch))
        for _ in batch:
            session.until_ready()


@claim
def failures_and_refusals_are_logged_by_default():
    with Server() as s:
        s.sql("create role visitor; create table salary (n int unique deferrable "
              "initially deferred); insert into salary values (1)")
        c = s.session()
        sql = "set role visitor; select * from salary"
        line = s.failure(c, sql)
        equal([line[k] for k in ("level", "event", "user", "login", "message",
                                 "statement")],
              ["warn", "access_refused", "visitor", "postgres",
               "permission denied for table salary", sql])
        before = len(s.lines("statement_failed"))
        for sql in ("selct", "table nowhere", "select $1::int",
                    "select 1 / (random() * 0)"):
            extended(c, sql, *[b"x"] * sql.count("$"))
        c.query("select 1; insert into salary values (1)")
        equal([(x["sqlstate"], x["statement"])
               for x in s.lines("statement_failed")[before:]],
              [("42601", "selct"), ("42P01", "table nowhere"),
               ("22P02", "select $1::int"), ("22012", "select 1 / (random() * 0)"),
               ("23505", "select 1; insert into salary values (1)")])
        c.query("set role visitor")
        c.query("do $$ begin perform from salary; exception when others then end $$")
        check(s.lines("refusal_handled", message="permission denied for table salary"))
        equal(state(c.query("set log_min_error_statement = panic")), "42501")
        c.query("reset role; set log_min_error_statement = panic")
        check("statement" not in s.failure(c, "select 1 / 0"))
        c.query("set log_min_messages = fatal")
        c.query("table unlogged_error")
        c.query("begin; set idle_in_transaction_session_timeout = 1")
        wait_for(lambda: s.lines("session_terminated", sqlstate="25P03"), 20, "its end")
        check(b"unlogged_error" not in s.text)


@claim
def the_admin_api_logs_its_refusals():
    with Server("--http-auth=on") as s:
        s.sql("create role plain login password 'plain'")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for path, login, event in (("/config", b"plain:plain", "access_refused"),
                                   ("/metrics", b"plain:plain", "login_failed"),
                                   ("/config", b"plain:" + SECRET.encode(),
                                    "login_failed")):
            before = len(s.lines(event))
            with contextlib.suppress(urllib.error.HTTPError):
                opener.open(urllib.request.Request(
                    "http://127.0.0.1:%d%s" % (s.port + 1, path), headers={
                        "Authorization": "Basic " + base64.b64encode(login).decode()}))
            equal(len(s.lines(event)), before + 1, path)
        check(SECRET.encode() not in s.text)


@claim
def no_error_shows_a_secret():
    with Server() as s:
        s.sql("create table account (token text unique check (token <> ''), n int "
              "not null default 0); insert into account values ('%s')" % SECRET)
        s.sql("""create function find(p text, n int) returns void language plpgsql as $$
            #print_strict_params on
            begin select 1 from generate_series(1, n) where p <> '' into strict p;
            end $$""")
        c = s.session()
        for sql in (
                "select find(token, 0) from account",
                "select find(token, 2) from account",
                "create role postgres password '%s'",
                "alter role postgres password %s",
                "alter role postgres pasword '%s'",
                "alter role postgres password 'it's %s'",
                "select '%s'::int as password",
                "select '{\"select\": %s'::json as secret",
                "select token::int from account",
                "select token::regclass as pwd from account",
                "insert into account select token from account",
                "update account set n = null",
                "set app.secret = %s; select 1 / 0",
                "do $$ declare pwd text := '%s'; begin raise 'bad %', pwd; end $$",
                "do $$ begin execute 'alter role nobody password ''%s'''; end $$",
                "do $$ begin execute 'alter role postgres password %s'; end $$",
                "backup to 's3://key:%s@127.0.0.1/a/../b'",
                "select '%s', 1 / 0 /*" + " " * 100000 + "*/ as pwd"):
            s.failure(c, sql.replace("%s", SECRET))
            check(SECRET.encode() not in s.text, sql, s.text[-600:])
        s.sql("create function renew(p text) returns void language plpgsql as $$ "
              "begin execute 'alter role postgres password ' || p; end $$")
        for sql in ("select $1::int", "insert into account values ($1)",
                    "select renew($1)"):
            check(state(extended(c, sql, SECRET.encode())), sql)
        c.send(pgwire.message("Q", pgwire.string("copy account (n) from stdin")),
               pgwire.message("d", SECRET.encode() + b"\n"), pgwire.message("c"))
        c.until_ready()
        check(s.lines("statement_failed", statement="copy account (n) from stdin"))
        shown = s.text.decode() + str(s.sql("table skaidb.failed_statements"))
        check(SECRET not in shown, shown[max(shown.find(SECRET) - 400, 0):][:500])
        # What the statement shows anyway stays in the message.
        for sql, message in (
                ("select 'ten'::int", 'invalid input syntax for type integer: "ten"'),
                ("select password from users", 'relation "users" does not exist')):
            equal(s.failure(c, sql)["message"], message)


@claim
def a_flood_neither_blocks_nor_hides_others():
    """Nothing reads the log until the end, and all sessions share one thread."""
    with Server(piped=True) as s:
        s.sql("create role noisy login; create role quiet login; create table t ()")
        noisy, quiet = s.session("noisy"), s.session("quiet")
        quiet.query("select 1 / 0")
        padding = " -- " + "x" * 8000
        repeat(noisy, ["select 1 / 0 as c%d%s" % (i, padding) for i in range(400)])
        noisy.query("select 'own refusal' from t")
        repeat(noisy, ["table t" + padding] * 400)
        for _ in range(100):
            with contextlib.suppress(pgwire.Closed):
                s.session("nobody")
        quiet.query("table t")
        s.sql("drop table t")
        equal(s.sql("select calls from skaidb.failed_statements "
                    "where rolname = 'quiet'"), [("1",), ("1",)])
        equal(s.sql("select calls from skaidb.failed_statements "
                    "where statement = 'table t' and rolname = 'noisy'"), [("400",)])

        def written():
            return len(s.lines("statement_failed", "access_refused", user="noisy"))

        def omitted(**fields):
            return sum(int(x["lines"]) for x in s.lines("left_out", **fields))
        wait_for(lambda: s.lines("access_refused", user="quiet"), 30, "the refusal")
        check(written() < 100, "it has waited behind the flood")
        wait_for(lambda: written() + omitted() == 801, 120, "all are logged or counted")
        check(omitted(kind="errors") and omitted(kind="refusals", user="noisy"))
        check(s.lines("access_refused", statement="select 'own refusal' from t"))
        equal(len(s.lines("login_failed")), 100)
        check(s.lines("recorded", command="DROP TABLE"))


@claim
def the_log_has_every_event_of_a_large_transaction():
    with Server() as s:
        s.sql("create table t (); create role r password '%s'" % SECRET)
        line, = s.lines("recorded", command="CREATE ROLE")
        equal(s.sql("select id, statement, usename from skaidb.events where command = "
                    "'CREATE ROLE' and restore_to = '%s'" % line["restore_to"]),
              [(line["id"], "create role r password <redacted>", line["login"])])
        s.sql("begin; drop table t; rollback")
        first = "comment on table t is '%s end'" % ("x" * 1500)
        s.sql(first + """; do $$ begin for i in 1..1100 loop
            execute format('comment on table t is %L', i || repeat('y', 1950));
        end loop; end $$""")
        equal(s.sql("select from skaidb.events where statement like '%x end%'"), [()])
        wait_for(lambda: len(s.lines("recorded", command="COMMENT")) == 1101, 60, "all")
        check(s.lines("recorded", statement=first))
        equal(s.lines("recorded", command="DROP TABLE"), [])


@claim
def a_sensitive_word_keeps_no_constant_out_of_the_log():
    def decrypted(event):
        return [s.sql("select skaidb.decrypt_log('%s')" % x["text"])[0][0]
                for x in s.lines(event)]

    with Server() as s:
        s.sql("create role r login; alter role r set log_statement = 'all'")
        c = s.session("r")
        long = "select '%s' as pwd" % ("é" * 4000)
        for sql in ("select 'plain'", "select '%s' as pwd" % SECRET, long,
                    "alter role r password '%s'; select 'beside'" % SECRET,
                    "do $$ begin execute 'select ' || 6 * 7; end $$"):
            equal(state(c.query(sql)), None, sql)
        extended(c, "select $1 as pwd", SECRET.encode())
        first, *parts, role, computed, bound = decrypted("encrypted_statement")
        equal([first, "".join(parts), role, computed, bound],
              ["select '%s' as pwd" % SECRET, long,
               "alter role r password <redacted>; select 'beside'", "select 42",
               "select $1 as pwd"])
        equal(decrypted("encrypted_parameters"), ["$1 = '%s'" % SECRET])
        check(SECRET.encode() not in s.text)
        text = s.lines("encrypted_statement")[0]["text"]
        equal(state(c.query("select skaidb.decrypt_log('%s')" % text)), "42501")
        altered = text[:60] + ("B" if text[60] == "A" else "A") + text[61:]
        for bad in "", "AQ==", "?" * 200, "A" * 20000, text[:-8], altered:
            answer = s.admin.query("select skaidb.decrypt_log('%s')" % bad)
            equal(state(answer), "22023")
        with open(s.dir + "/data/cluster.key") as file:
            key = "".join(file.read().split())
        with_key = "select skaidb.decrypt_log('%s', decode('%s', 'hex'))"
        equal(s.sql(with_key % (text, key)), [(first,)])
        equal(s.sql(with_key % (RECORDED, "ab" * 32)), [("select 'golden' as pwd",)])


@claim
def a_mistyped_password_and_a_signed_address_leave_no_trace():
    with Server() as s:
        c, texts = s.session(), []
        for sql in ("create user x with pass %s", "create role x login %s",
                    "crate user x in role a pasword %s"):
            texts += [sql, "do $$ begin %s; end $$" % sql,
                      "do $$ begin execute '%s'; end $$" % sql]
        for url in ("https://127.0.0.1/c?sig=%s", "https://u:%s@127.0.0.1/c",
                    "s3://b/c?%s"):
            texts += ["backup to '%s'" % url, "restore database d from '%s'" % url]
        for sql in texts:
            s.failure(c, sql % SECRET)
        equal(s.failure(c, texts[0] % SECRET)["statement"],
              "create user x with <redacted>")
        wait_for(lambda: len(s.lines("failed", area="backup")) == 3, 60,
                 "all are logged")
        for view in ("skaidb.failed_statements", "skaidb.finished_jobs",
                     "skaidb.backups", "pg_stat_activity"):
            rows = s.sql("table " + view)
            check(rows and SECRET not in str(rows), view, rows)
        check(SECRET.encode() not in s.text, s.text)


@claim
def failed_statements_and_finished_jobs_cover_all_gateways():
    store = tempfile.mkdtemp(dir=scratch.name)
    with Source(1, 2, groups=1) as c:
        c.query("create role app login; create table t (n int); "
                "insert into t values (1), (1)")
        for gateway in 0, 1:
            with contextlib.closing(pgwire.Conn(
                    "127.0.0.1", c.port + gateway, user="postgres")) as session:
                session.query("select %d / 0" % gateway)
        equal(c.query("select rolname, statement, sqlstate, message, calls, "
                      "first_time <= last_time from skaidb.failed_statements"),
              [("postgres", "select <redacted> / <redacted>", "22012",
                "division by zero", 2, True)])
        c.query("create index good on t (n)", gateway=1)
        equal(c.refusal("create unique index bad on t (n)").pgcode, "23505")
        c.query("backup to %s", (store + "/b",), gateway=1)
        c.query("alter table t alter n type text")
        equal(c.query("select kind, relname, detail, sqlstate "
                      "from skaidb.finished_jobs order by finished")[:3],
              [("index", "t", "good", None), ("index", "t", "bad", "23505"),
               ("backup", None, store + "/b", None)])
        check(c.query("select from skaidb.finished_jobs where kind = 'rewrite'"))
        for view in "failed_statements", "finished_jobs":
            equal(c.query("set role app; table skaidb." + view), [], view)
        equal(c.refusal("set role app; table skaidb.metrics_history").pgcode, "42501")


@claim
def the_history_sums_the_gateways_and_outlasts_restarts():
    history = ("select sum(errors), max(gateways), max(nodes_down), max(cpu) > 0, "
               "min(disk_bytes) > 0 from skaidb.metrics_history")
    with Source(3, 2, groups=1) as c:
        c.wait_voters(3)
        c.nodes[2].kill()
        for gateway in 0, 1, 1:
            with contextlib.closing(pgwire.Conn(
                    "127.0.0.1", c.port + gateway, user="postgres")) as session:
                session.query("select 1 / 0")
        want = [(3, 2, 1, True, True)]
        wait_for(lambda: c.query(history) == want, 150,
                 "the minute is stored", pause=1)
        for process in c.gateways + c.nodes[:2]:
            process.terminate()
        for process in c.nodes + c.gateways:
            process.start()
        c.wait_works()
        equal(c.query(history, gateway=1)[0][:3], want[0][:3])


if __name__ == "__main__":
    main()
