#!/usr/bin/python3
"""What drivers do not let one send: the protocol by hand."""
import os
import select
import socket
import struct
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import Failed, check, claim, equal, main  # noqa: E402

INT4, INT8, TEXT = 23, 20, 25


def table(c, name, n):
    c.query("drop table if exists %s" % name)
    got = c.query("create table %s (id int primary key, t text)" % name)
    equal(w.tags(got), ["CREATE TABLE"])
    if n == 0:
        return
    values = ",".join("(%d, 'row %d')" % (i, i) for i in range(n))
    got = c.query("insert into %s values %s" % (name, values))
    equal(w.tags(got), ["INSERT 0 %d" % n])


@claim
def the_greeting_has_what_drivers_need():
    c = w.Conn(application_name="hand")
    said = dict(b.rstrip(b"\0").split(b"\0") for t, b in c.hello if t == "S")
    for name in ("server_version", "server_encoding", "client_encoding",
                 "application_name", "is_superuser", "session_authorization",
                 "DateStyle", "IntervalStyle", "TimeZone", "integer_datetimes",
                 "standard_conforming_strings", "in_hot_standby",
                 "default_transaction_read_only"):
        check(name.encode() in said, name, "was not said")
    equal(said[b"application_name"], b"hand")
    equal(said[b"integer_datetimes"], b"on")
    check(any(t == "K" and len(b) == 8 for t, b in c.hello), "no cancel key")
    equal(c.hello[-1][1], b"I")


@claim
def an_encryption_request_is_answered_n_on_the_same_socket():
    s = w.connect()
    s.sendall(w.packet(struct.pack("!i", 80877103)))
    equal(s.recv(1), b"N")
    s.sendall(w.startup_packet("postgres", "postgres"))
    equal(s.recv(1), b"R")


@claim
def a_newer_minor_protocol_is_negotiated_down():
    s = w.connect()
    body = struct.pack("!i", 196608 + 9) + w.string("user") + \
        w.string("postgres") + w.string("_pq_.novelty") + w.string("on")
    s.sendall(w.packet(body + b"\0"))
    want = w.message("v", struct.pack("!ii", 196608, 1) +
                     w.string("_pq_.novelty"))
    equal(s.recv(len(want), socket.MSG_WAITALL), want)


@claim
def several_statements_get_one_result_each_and_one_ready():
    c = w.Conn()
    got = c.query("select 1; select 'b' as x, null; ;  ")
    equal(w.types(got), "TDCTDCZ")
    equal(w.rows(got), [[b"1"], [b"b", None]])
    equal(w.tags(got), ["SELECT 1", "SELECT 1"])
    for text in ("", " ", ";", "-- nothing"):
        equal(w.types(c.query(text)), "IZ", repr(text))


@claim
def an_error_ends_the_string_and_the_session_goes_on():
    c = w.Conn()
    got = c.query("select 1; select 1/0; select 3")
    check(w.types(got) in ("TDCEZ", "TDCTEZ"), w.types(got))
    equal(w.error(got)["C"], "22012")
    equal(w.rows(c.query("select 4")), [[b"4"]])


@claim
def describe_before_bind_tells_types_of_parameters_and_columns():
    c = w.Conn()
    table(c, "hand_d", 1)
    c.send(w.parse("select id, t from hand_d where id = $1 and t < $2", "s"),
           w.describe("S", "s"), w.SYNC)
    got = c.until_ready()
    equal(w.types(got), "1tTZ")
    equal(struct.unpack("!hII", got[1][1]), (2, INT4, TEXT))
    # name, table, attnum, type, length, typmod, format
    first = got[2][1][2:].split(b"\0", 1)
    oid, attnum, kind, size, mod, fmt = struct.unpack(
        "!IhIhih", first[1][:18])
    equal((first[0], attnum, kind, size, mod, fmt), (b"id", 1, INT4, 4, -1, 0))
    check(oid >= 16384, "table oid", oid)
    c.send(w.parse("delete from hand_d where id = 77"), w.describe("S"), w.SYNC)
    equal(w.types(c.until_ready()), "1tnZ")


@claim
def row_limits_suspend_a_portal_and_resume_it():
    c = w.Conn()
    table(c, "hand_r", 10)
    c.send(w.parse("select id from hand_r order by id"),
           w.bind(portal="p"), w.execute("p", 4), w.execute("p", 4), w.FLUSH)
    first = c.until("s") + c.until("s")
    c.send(w.execute("p", 4), w.SYNC)
    got = first + c.until_ready()
    equal(w.types(got), "12" + "DDDDs" * 2 + "DDCZ")
    equal([int(r[0]) for r in w.rows(got)], list(range(10)))
    # Each Execute tells of its own rows.
    equal(w.tags(got), ["SELECT 2"])
    for query, tag in (("select id from hand_r", "SELECT %d"),
                       ("update hand_r set t = '' returning id", "UPDATE %d"),
                       ("fetch all from hand", "FETCH %d"),
                       ("execute hand", "SELECT %d")):
        c.query("begin; prepare hand as select id from hand_r; "
                "declare hand cursor for select id from hand_r")
        c.send(w.parse(query), w.bind(portal="p"), w.execute("p", 7),
               w.execute("p", 7), w.execute("p", 7), w.SYNC)
        equal(w.tags(c.until_ready()), [tag % 3, tag % 0], query)
        c.query("commit; deallocate hand")


@claim
def a_portal_at_its_end_has_no_more_rows_and_writes_nothing_twice():
    c = w.Conn()
    table(c, "hand_e", 2)
    c.send(w.parse("select id from hand_e"), w.bind(portal="p"),
           w.execute("p"), w.execute("p"), w.SYNC)
    got = c.until_ready()
    equal(w.types(got), "12DDCCZ")
    equal(w.tags(got), ["SELECT 2", "SELECT 0"])
    c.send(w.parse("insert into hand_e (id) values (9)"),
           w.bind(portal="p"), w.execute("p"), w.execute("p"), w.SYNC)
    got = c.until_ready()
    equal(w.tags(got), ["INSERT 0 1"])
    equal(w.error(got)["C"], "55000")


@claim
def flush_brings_answers_without_sync():
    c = w.Conn()
    c.send(w.parse("select 41 + 1"), w.bind(), w.execute(), w.FLUSH)
    equal(w.rows(c.until("C")), [[b"42"]])
    c.send(w.SYNC)
    equal(w.types(c.until_ready()), "Z")


@claim
def a_portal_that_is_planned_again_may_call_a_function_for_a_literal() -> None:
    c, other = w.Conn(), w.Conn()
    define = """create or replace function hand_same(x int) returns int immutable
        language plpgsql as 'begin return %s; end';"""
    equal(w.error(c.query(define % "x" + """
        create domain hand_checked as int check (hand_same(value) > 0);
        create type hand_row as (a hand_checked);
        create table hand_l (r hand_row)""")), {})
    for result, state in ("x", None), ("(select x from pg_class limit 1)", "0A000"):
        c.send(w.parse("insert into hand_l values ('(1)')"), w.bind(), w.FLUSH)
        equal(w.types(c.until("2E")), "12")
        equal(w.error(other.query(define % result)), {})
        c.send(w.execute(), w.SYNC)
        equal(w.error(c.until_ready()).get("C"), state)
    c.query("""drop table hand_l; drop type hand_row, hand_checked;
        drop function hand_same""")


@claim
def after_an_error_messages_are_skipped_until_sync():
    c = w.Conn()
    c.send(w.parse("select nothing_there"), w.bind(), w.execute(),
           w.parse("select 1", "kept"), w.SYNC, w.parse("select 2"), w.bind(),
           w.execute(), w.SYNC)
    first, second = c.until_ready(), c.until_ready()
    equal(w.types(first), "EZ")
    equal(w.error(first)["C"], "42703")
    equal(w.error(first)["P"], "8")
    equal(w.rows(second), [[b"2"]])
    c.send(w.bind(name="kept"), w.SYNC)
    equal(w.error(c.until_ready())["C"], "26000")


@claim
def formats_may_be_none_one_or_one_per_value():
    c = w.Conn()
    query = w.parse("select $1::int4, $2::int8, $3::text")
    four, eight = struct.pack("!i", 7), struct.pack("!q", 8)
    text, binary = [b"7", b"8", b"x"], [four, eight, b"x"]
    for formats, params, results, want in (
            ((), ["7", "8", "x"], (), text),
            ((0,), ["7", "8", "x"], (1,), binary),
            ((1, 1, 0), [four, eight, "x"], (0,), text),
            ((1,), [four, eight, "x"], (1, 0, 0), [four, b"8", b"x"])):
        c.send(query, w.bind(params, formats=formats, results=results),
               w.execute(), w.SYNC)
        got = c.until_ready()
        equal(w.rows(got), [want], "formats %r %r" % (formats, results))


@claim
def a_wrong_binary_length_is_an_error_of_the_statement():
    c = w.Conn()
    c.send(w.parse("select $1::int4"), w.bind([b"\0\0\1"], formats=(1,)),
           w.execute(), w.SYNC)
    got = c.until_ready()
    check(w.error(got)["C"] in ("22P03", "08P01"), w.error(got))
    equal(w.rows(c.query("select 1")), [[b"1"]])


@claim
def named_statements_live_until_closed():
    c = w.Conn()
    c.send(w.parse("select $1::int8 + 1", "plus"), w.SYNC)
    equal(w.types(c.until_ready()), "1Z")
    for i in range(3):
        c.send(w.bind([str(i)], name="plus"), w.execute(), w.SYNC)
        equal(w.rows(c.until_ready()), [[str(i + 1).encode()]])
    c.send(w.parse("select 2", "plus"), w.SYNC)
    equal(w.error(c.until_ready())["C"], "42P05")
    c.send(w.close("S", "plus"), w.close("S", "never"), w.SYNC)
    equal(w.types(c.until_ready()), "33Z")
    c.send(w.bind(["1"], name="plus"), w.SYNC)
    equal(w.error(c.until_ready())["C"], "26000")


@claim
def the_unnamed_statement_ends_with_a_simple_query():
    c = w.Conn()
    c.send(w.parse("select 1"), w.SYNC)
    equal(w.types(c.until_ready()), "1Z")
    for _ in range(2):
        c.send(w.bind(), w.execute(), w.SYNC)
        equal(w.types(c.until_ready()), "2DCZ")
    c.query("select 2")
    c.send(w.bind(), w.execute(), w.SYNC)
    got = c.until_ready()
    equal((w.types(got), w.error(got)["C"]), ("EZ", "26000"))


@claim
def a_simple_query_knows_no_plan_of_before():
    # The table becomes another between binding and reading, now and then.
    end = time.time() + 3

    def remake():
        c = w.Conn()
        while time.time() < end:
            for columns in "a int primary key", "b text primary key, c int":
                c.query("drop table if exists hand_again")
                c.query("create table hand_again (%s)" % columns)
        c.close()

    other = threading.Thread(target=remake)
    other.start()
    c = w.Conn()
    seen = set()
    while time.time() < end:
        got = c.query("select * from hand_again")
        seen.add(w.error(got).get("C", w.types(got)))
    other.join()
    check(seen <= {"TCZ", "42P01"}, seen)


def portal(query, name):
    return w.parse(query, "of " + name) + w.bind((), name, "of " + name)


def told(c, *messages):
    """What each message gives: its rows, or the code of its error."""
    out = []
    for m in messages:
        c.send(m, w.SYNC)
        got = c.until_ready()
        out.append(w.error(got).get("C") or
                   [int(r[0]) for r in w.rows(got)])
    return out


def in_block(*messages):
    c = w.Conn()
    table(c, "hand_f", 6)
    c.query("begin")
    got = told(c, *messages)
    c.close()
    equal(w.rows(w.Conn().query("select 1")), [[b"1"]], "the server is gone")
    return got


ROWS = "select id from hand_f order by id"


@claim
def what_is_fetched_from_may_be_closed_meanwhile():
    for gone in (w.parse("close c") + w.bind() + w.execute(),
                 w.close("P", "c")):
        equal(in_block(portal(ROWS, "c"), portal("fetch 4 from c", "f"),
                       w.execute("f", 2), gone, w.execute("f", 2)),
              [[], [], [0, 1], [], [2, 3]])


@claim
def what_is_bound_can_be_fetched_from_before_it_runs():
    equal(in_block(portal(ROWS, "c"), portal("fetch 2 from c", "f"),
                   w.execute("f"), w.execute("c", 1)),
          [[], [], [0, 1], [2]])


def parameters(got):
    """Type OIDs of the first ParameterDescription."""
    body = next(body for kind, body in got if kind == "t")
    return list(struct.unpack("!%dI" % ((len(body) - 2) // 4), body[2:]))


@claim
def values_that_are_bound_to_declare_are_the_cursors():
    c = w.Conn()
    table(c, "hand_f", 6)
    c.query("begin")
    c.send(w.parse("declare d cursor for select id from hand_f "
                   "where id > $1 and id < $2 + 0 order by id", "d"),
           w.describe("S", "d"), w.bind(["1", "5"], "", "d"), w.execute(),
           w.parse("fetch all from d"), w.bind(), w.execute(), w.SYNC)
    got = c.until_ready()
    equal(w.error(got), {})
    equal(w.rows(got), [[b"2"], [b"3"], [b"4"]])
    equal(parameters(got), [23, 23])


@claim
def a_parameter_may_name_a_type_or_a_schema():
    c = w.Conn()
    c.send(w.parse("select $1::regtype::oid, $2::regnamespace::oid"),
           w.bind(["text", "pg_catalog"]), w.execute(), w.SYNC)
    got = c.until_ready()
    equal((w.error(got), w.rows(got)), ({}, [[b"25", b"11"]]))


@claim
def parameters_in_prepare_are_not_the_clients():
    c = w.Conn()
    c.send(w.parse("prepare inside as select $1 + 1", "p"),
           w.describe("S", "p"), w.bind((), "", "p"), w.execute(),
           w.parse("execute inside(41)"), w.bind(), w.execute(), w.SYNC)
    got = c.until_ready()
    equal((w.error(got), parameters(got), w.rows(got)), ({}, [], [[b"42"]]))
    c.send(w.parse("execute inside($1)"), w.bind(["1"]), w.execute(), w.SYNC)
    equal(w.error(c.until_ready())["C"], "08P01")


@claim
def no_portal_fetches_from_itself():
    for verb in "fetch", "move":
        equal(in_block(portal(verb + " 2 from f", "f"), w.execute("f")),
              [[], "55000"])
    for nothing in "", "commit", "fetch 1 from f":
        got = in_block(portal(nothing, "c"), portal("fetch 1 from c", "f"),
                       w.execute("f"))
        check(got[2] in ("55000", "XX000"), nothing, got)


@claim
def no_statement_executes_itself():
    run = w.bind((), "", "x") + w.execute()
    got = in_block(w.parse("execute x", "x"), run, w.describe("S", "x"))
    check(got[1] in ("0A000", "54001"), got)
    for end in "commit", "close all":
        in_block(w.parse(end, "x"), portal("execute x", "p"), w.execute("p"))


@claim
def an_unknown_portal_is_named():
    c = w.Conn()
    c.send(w.execute("gone"), w.SYNC)
    equal(w.error(c.until_ready())["C"], "34000")


@claim
def many_statements_go_down_one_pipeline():
    c = w.Conn()
    table(c, "hand_p", 0)
    n = 500
    c.send(w.parse("insert into hand_p values ($1, $2)", "i"))
    for i in range(n):
        c.send(w.bind([str(i), "t%d" % i], name="i"), w.execute())
    c.send(w.SYNC)
    got = c.until_ready()
    equal(w.tags(got), ["INSERT 0 1"] * n)
    equal(w.rows(c.query("select count(*) from hand_p")),
          [[str(n).encode()]])


@claim
def copy_in_takes_lines_cut_anywhere():
    c = w.Conn()
    table(c, "hand_c", 0)
    c.send(w.message("Q", w.string("copy hand_c from stdin")))
    equal(c.until("GE")[-1][0], "G")
    data = b"1\tone\n2\ttwo \\t lines\n3\t\\N\n"
    for i in range(len(data)):
        c.send(w.message("d", data[i:i + 1]))
    c.send(w.message("c"))
    equal(w.tags(c.until_ready()), ["COPY 3"])
    got = c.query("copy hand_c to stdout")
    equal(b"".join(sorted(b for t, b in got if t == "d")), data)
    equal(w.types(got), "H" + "d" * 3 + "cCZ")


@claim
def a_copy_that_the_client_fails_writes_nothing():
    c = w.Conn()
    table(c, "hand_f", 0)
    c.send(w.message("Q", w.string("copy hand_f from stdin")))
    c.until("GE")
    c.send(w.message("d", b"1\tone\n"), w.message("f", w.string("no more")))
    got = c.until_ready()
    equal(w.error(got)["C"], "57014")
    check("no more" in w.error(got)["M"], w.error(got))
    equal(w.rows(c.query("select 1")), [[b"1"]])


@claim
def what_is_no_copy_data_ends_the_session_and_is_named():
    for sent, code in ((w.message("Q", w.string("select 1")), "08P01"),
                       (b"d\x7f\xff\xff\xffabc", None)):
        c = w.Conn()
        table(c, "hand_f", 0)
        c.send(w.message("Q", w.string("copy hand_f from stdin")))
        c.until("GE")
        c.send(sent)
        first, last = w.fields(c.read()[1]), w.fields(c.read()[1])
        equal((first["S"], last["S"], last["C"]), ("ERROR", "FATAL", "08P01"))
        check(code in (None, first["C"]), first)
        try:
            c.read()
            raise Failed("it goes on")
        except (w.Closed, ConnectionResetError):
            pass


@claim
def a_cancel_request_ends_the_statement_and_says_nothing():
    c = w.Conn()
    key = [b for t, b in c.hello if t == "K"][0]
    c.send(w.message("Q", w.string("select pg_sleep(60)")))
    while True:  # until it is running, a cancel may find nothing to cancel
        s = w.connect()
        s.sendall(w.packet(struct.pack("!i", 80877102) + key))
        equal(s.recv(1), b"")
        c.sock.settimeout(0.2)
        try:
            got = c.until_ready()
            break
        except socket.timeout:
            continue
    c.sock.settimeout(30)
    equal(w.error(got)["C"], "57014")
    equal(w.rows(c.query("select 5")), [[b"5"]])


@claim
def a_long_text_is_parsed_while_others_are_served():
    # Several, so that some share a worker with it.
    others = [w.Conn() for _ in range(8)]
    c = w.Conn()
    begin, worst = time.time(), 0
    c.send(w.message("Q", w.string("select 1" + ",1" * 1500000)))
    while not select.select([c.sock], [], [], 0)[0]:
        for o in others:
            asked = time.time()
            equal(w.rows(o.query("select 1")), [[b"1"]])
            worst = max(worst, time.time() - asked)
    equal(w.error(c.until_ready())["C"], "54011")
    took = time.time() - begin
    check(worst < took / 2, "of %.2f s others waited %.2f" % (took, worst))


@claim
def a_wrong_cancel_key_does_nothing():
    c = w.Conn()
    pid, secret = struct.unpack(
        "!II", [b for t, b in c.hello if t == "K"][0])
    c.send(w.message("Q", w.string("select pg_sleep(0.4), 6")))
    s = w.connect()
    s.sendall(w.packet(struct.pack("!iII", 80877102, pid, secret ^ 1)))
    equal(s.recv(1), b"")
    equal(w.rows(c.until_ready())[0][1], b"6")


@claim
def errors_name_constraint_table_and_column():
    c = w.Conn()
    table(c, "hand_e", 1)
    e = w.error(c.query("insert into hand_e values (0, 'again')"))
    equal((e["C"], e["n"], e["t"], e["s"], e["S"], e["V"]),
          ("23505", "hand_e_pkey", "hand_e", "public", "ERROR", "ERROR"))
    equal(e["D"], "Key (id)=(0) already exists.")
    e = w.error(c.query("insert into hand_e values (null, 'x')"))
    equal((e["C"], e["c"], e["t"]), ("23502", "id", "hand_e"))


@claim
def settings_that_are_reported_are_reported_again():
    c = w.Conn()
    got = c.query("set application_name = 'other'")
    check(("S", b"application_name\0other\0") in got, got)
    got = c.query("set timezone = 'Europe/Paris'")
    check(("S", b"TimeZone\0Europe/Paris\0") in got, got)


@claim
def startup_parameters_are_settings():
    c = w.Conn(options="-c statement_timeout=70s", TimeZone="Asia/Tokyo")
    equal(w.rows(c.query("show statement_timeout")), [[b"70s"]])
    equal(w.rows(c.query("show timezone")), [[b"Asia/Tokyo"]])


@claim
def an_unknown_database_or_role_is_refused_by_name():
    for user, database, code in (("postgres", "nowhere", "3D000"),
                                 ("nobody_here", "postgres", "28000")):
        s = w.connect()
        s.sendall(w.startup_packet(user, database))
        got = b""
        while True:
            piece = s.recv(4096)
            if not piece:
                break
            got += piece
        at = got.rfind(b"SFATAL\0")
        check(at >= 0, got)
        equal(w.fields(got[at:])["C"], code)


@claim
def a_prepared_fetch_has_the_columns_of_the_cursor_of_its_time():
    for make, use, drop in (("declare k cursor for", "fetch k", "close k"),
                            ("prepare k as", "execute k", "deallocate k")):
        c = w.Conn()
        c.query("begin; %s select 'a', 'b', 'c', 'd', 'e', 'f'" % make)
        c.send(w.parse(use, "s"), w.bind(portal="early", name="s"), w.SYNC)
        equal(w.error(c.until_ready()), {})
        c.query("%s; %s select 1" % (drop, make))
        c.send(w.bind(name="s"), w.execute(), w.SYNC)
        equal(w.rows(c.until_ready()), [[b"1"]])
        if not os.environ.get("CLIENTS_ORACLE"):
            c.send(w.execute("early"), w.SYNC)
            equal(w.error(c.until_ready()).get("C"), "0A000")


@claim
def a_binary_parameter_keeps_its_meaning_when_its_table_is_made_anew():
    c = w.Conn()
    c.query("drop table if exists retyped; create table retyped (n int)")
    c.send(w.parse("insert into retyped values ($1)", "s"), w.SYNC)
    c.until_ready()
    c.query("drop table retyped; create table retyped (n real)")
    c.send(w.bind([struct.pack("!i", 7)], name="s", formats=[1]), w.execute(),
           w.SYNC)
    equal(w.error(c.until_ready()), {})
    equal(w.rows(c.query("select n from retyped")), [[b"7"]])


@claim
def a_portal_of_execute_goes_on_after_a_definition():
    c = w.Conn()
    table(c, "goes_on", 3)
    c.query("drop table if exists between_them")
    c.query("begin; prepare e as select * from goes_on order by id for update")
    c.send(w.parse("execute e"), w.bind(portal="p"), w.execute("p", 1), w.SYNC)
    equal(len(w.rows(c.until_ready())), 1)
    c.query("create table between_them (n int)")
    c.query("update goes_on set t = 'later'; drop table between_them")
    equal(w.rows(c.query("fetch all from p")),
          [[b"1", b"row 1"], [b"2", b"row 2"]])


def int4_array(*values):
    """A one-dimensional int4[] in binary format."""
    head = struct.pack("!5i", 1, None in values, INT4, len(values), 1)
    return head + b"".join(struct.pack("!i", -1) if v is None
                           else struct.pack("!ii", 4, v) for v in values)


@claim
def arrays_are_parameters_and_results_in_both_formats():
    c = w.Conn()
    table(c, "raw_arrays", 5)
    c.send(w.parse("select array[id, null], row(id) from raw_arrays "
                   "where id = any($1) and t <> all($2) order by id"),
           w.describe("S"),
           w.bind([int4_array(3, None, 1, 9), '{"row 1"}'], formats=[1, 0],
                  results=[1]),
           w.execute(), w.SYNC)
    got = c.until_ready()
    equal(dict(got)["t"], struct.pack("!hii", 2, 1007, 1009))
    equal(w.rows(got),
          [[int4_array(3, None), struct.pack("!4i", 1, INT4, 4, 3)]])
    c.send(w.parse("select $1::int8[]"), w.bind([int4_array(1)], formats=[1]),
           w.execute(), w.SYNC)
    equal(w.error(c.until_ready())["C"], "42804")
    c.query("drop table raw_arrays")


main()
