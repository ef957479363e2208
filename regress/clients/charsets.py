#!/usr/bin/python3
"""Client encodings, binary COPY and binary cursors, on the wire."""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "lib"))
import pgwire as w  # noqa: E402
from claims import check, claim, equal, main  # noqa: E402

SAMPLES = (("LATIN1", "latin-1", "señal"), ("WIN1252", "cp1252", "5 €"),
           ("KOI8R", "koi8-r", "да"), ("SJIS", "cp932", "表ソ"),
           ("GB18030", "gb18030", "中😀"), ("SQL_ASCII", "utf-8", "é"))
HEADER = b"PGCOPY\n\xff\r\n\0" + bytes(8)
TRAILER = b"\xff\xff"


def raw(c: w.Conn, sql: bytes) -> list[tuple[str, bytes]]:
    c.send(w.message("Q", sql + b"\0"))
    return list(c.until_ready())


def state(got: list[tuple[str, bytes]]) -> bytes:
    error = next(body for kind, body in got if kind == "E")
    return next(f[1:] for f in error.split(b"\0") if f[:1] == b"C")


def copy_in(c: w.Conn, sql: str, data: bytes) -> list[tuple[str, bytes]]:
    c.send(w.message("Q", w.string(sql)))
    equal(c.until("GE")[-1][0], "G")
    c.send(*[w.message("d", bytes([b])) for b in data], w.message("c"))
    return list(c.until_ready())


def binary_row(*fields: bytes | None) -> bytes:
    return struct.pack("!h", len(fields)) + b"".join(
        b"\xff" * 4 if f is None else struct.pack("!i", len(f)) + f
        for f in fields)


def fresh_table() -> w.Conn:
    c = w.Conn()
    c.query("drop table if exists coded;"
            "create table coded (id int primary key, t text)")
    return c


@claim
def statements_parameters_results_names_and_errors_are_converted() -> None:
    for name, codec, text in SAMPLES:
        c = w.Conn(client_encoding=name)
        sent, length = text.encode(codec), b"%d" % len(text)
        got = raw(c, b"select '%s' as \"%s\", length('%s')" % ((sent,) * 3))
        equal(w.rows(got), [[sent, length]], name)
        equal(got[0][1][2:].split(b"\0")[0], sent, name)
        for form in 0, 1:
            c.send(w.parse("select $1::text, length($1)"),
                   w.bind([sent], formats=(form,), results=(form, 0)),
                   w.execute(), w.SYNC)
            equal(w.rows(c.until_ready()), [[sent, length]], name)
        check(sent in raw(c, b"select '%s'::int" % sent)[0][1], name)


@claim
def binary_jsonpath_is_converted() -> None:
    c = w.Conn(client_encoding="LATIN1")
    path = '$."é"'.encode("latin-1")
    c.send(w.parse("select $1::jsonpath, $1::text"),
           w.bind([b"\1" + path], formats=(1,), results=(1, 0)),
           w.execute(), w.SYNC)
    equal(w.rows(c.until_ready()), [[b"\1" + path, path]])


@claim
def binary_money_needs_no_locale() -> None:
    c = fresh_table()
    c.query("set lc_monetary = 'de_DE.UTF-8'")
    insert = w.parse("insert into coded values (7) returning id, id::money")
    for formats in (1,), (0, 1):
        c.send(insert, w.bind([], results=formats), w.execute(), w.SYNC)
        equal(w.rows(c.until_ready())[0][1], struct.pack("!q", 700))
        equal(w.tags(c.query("delete from coded")), ["DELETE 1"])


@claim
def bad_bytes_and_missing_characters_are_errors() -> None:
    c = w.Conn(client_encoding="WIN1252")
    equal(state(raw(c, b"select '\x81'")), b"22P05")
    equal(state(raw(c, b"select chr(26085)")), b"22P05")
    equal(state(raw(c, b'select 1 as U&"\\65e5"')), b"22P05")
    got = c.query("set client_encoding = sjis")
    check(("S", b"client_encoding\0SJIS\0") in got, got)
    equal(state(raw(c, b"select '\x95'")), b"22021")
    c.query("set client_encoding = sql_ascii")
    equal(state(raw(c, b"select '\xe9'")), b"22021")
    equal(w.rows(c.query("select 1")), [[b"1"]])


@claim
def copy_converts_characters_that_are_cut_between_messages() -> None:
    for name, codec, text in SAMPLES:
        c = fresh_table()
        data = ("1\t%s\n" % text).encode(codec)
        options = " with (encoding '%s')" % name
        equal(w.tags(copy_in(c, "copy coded from stdin" + options, data)),
              ["COPY 1"], name)
        equal(w.rows(c.query("select t from coded")), [[text.encode()]])
        got = c.query("copy coded to stdout" + options)
        equal([b for t, b in got if t == "d"], [data], name)
    equal(state(copy_in(c, "copy coded from stdin", b"2\t\xc3")), b"22021")


@claim
def binary_copy_reads_what_it_writes() -> None:
    c = fresh_table()
    data = (HEADER + binary_row(struct.pack("!i", 1), "é\n".encode()) +
            binary_row(struct.pack("!i", 2), None) + TRAILER)
    equal(w.tags(copy_in(c, "copy coded from stdin binary", data)),
          ["COPY 2"])
    for where, want in ("true", data), ("false", HEADER + TRAILER):
        got = c.query("copy (select * from coded where %s order by id) "
                      "to stdout (format binary)" % where)
        equal(got[0], ("H", struct.pack("!bhhh", 1, 2, 1, 1)))
        equal(b"".join(b for t, b in got if t == "d"), want)


@claim
def malformed_binary_copy_loads_nothing() -> None:
    c = fresh_table()
    good = HEADER + binary_row(struct.pack("!i", 1), b"one")
    for data, code in ((b"", b"22P04"), (b"1\tone\n" * 4, b"22P04"),
                       (HEADER[:13], b"22P04"), (good[:-1], b"22P04"),
                       (good + binary_row(b"abcd"), b"22P04"),
                       (good + b"\0\2\xff\xff\xff\xfe", b"22P04"),
                       (good + TRAILER + b"x", b"22P04"),
                       (good + binary_row(b"abcde", b""), b"22P03"),
                       (good + binary_row(b"abcd", b"\xff"), b"22021")):
        equal(state(copy_in(c, "copy coded from stdin binary", data)), code,
              data)
    equal(w.rows(c.query("select count(*) from coded")), [[b"0"]])


@claim
def a_binary_cursor_returns_binary_values() -> None:
    got = w.Conn().query("declare b binary cursor for select 258; fetch b")
    equal(w.rows(got), [[struct.pack("!i", 258)]])


@claim
def an_idle_session_ends_at_its_timeout() -> None:
    c = w.Conn()
    c.query("set idle_session_timeout = 20")
    equal(w.fields(c.read()[1])["C"], "57P05")


main()
