#!/usr/bin/python3
"""XML reaches no file and no network, and expensive input ends one statement."""
import io
import os
import select
import socket
import struct
import tempfile

import psycopg2

from lib import Cluster, main
from claims import claim, equal, wait_for

cluster = None


def before():
    global cluster
    cluster = cluster or Cluster(nodes=1, gateways=1, groups=1)


def answer(sql, *values):
    """The first value of the result, or the SQLSTATE."""
    cursor = cluster.connect().cursor()
    try:
        cursor.execute(sql, values)
    except psycopg2.Error as e:
        return e.pgcode
    return cursor.fetchone()[0]


def xpath(path, document, first=""):
    return answer(first + "select (xpath(%s, %s))[1]::text", path, document)


@claim
def external_entities_and_dtds_are_not_read():
    with tempfile.TemporaryDirectory() as folder, \
            socket.create_server(("127.0.0.1", 0)) as server:
        for name, text in ("text", "secret"), ("dtd", '<!ENTITY e "secret">'):
            with open(os.path.join(folder, name), "w") as file:
                file.write(text)
        for at in folder, f"http://127.0.0.1:{server.getsockname()[1]}":
            for dtd in (f'[<!ENTITY e SYSTEM "{at}/text">]', f'SYSTEM "{at}/dtd"',
                        f'[<!ENTITY % p SYSTEM "{at}/dtd">%p;<!ENTITY e "">]'):
                equal(xpath("string(.)", f"<!DOCTYPE a {dtd}><a>(&e;)</a>"), "()")
        equal(select.select([server], [], [], 0)[0], [])


@claim
def expansion_depth_and_attributes_are_limited():
    entity = f'<!DOCTYPE a [<!ENTITY e "{"x" * 50000}">]>'
    equal(xpath("string-length(.)", entity + "<a>&e;&e;</a>"), "100000")
    equal(xpath("count(//a)", "<a>" * 256 + "</a>" * 256), "256")
    for document in (f'{entity}<a>{"&e;" * 5000}</a>', f'{entity}<a b="{"&e;" * 99}"/>',
                     "<a>" * 100000,
                     "<a " + " ".join(f'b{i}=""' for i in range(200000)) + "/>"):
        equal(xpath("string(.)", document), "54000")
    levels = "".join(f'<!ENTITY e{i + 1} "{f"&e{i};" * 10}">' for i in range(12))
    nested = f'<!DOCTYPE a [<!ENTITY e0 "x">{levels}]><a>&e12;</a>'
    equal(xpath("string(.)", nested), "2200N")


@claim
def expensive_paths_end():
    for deep in "(" * 30000, "1" + "+1" * 30000:
        equal(xpath(deep, "<a/>"), "22023")
    equal(xpath("contains(., .)", f"<a>{'x' * 100000}</a>"), "54000")
    wide = f"<a>{'<b/>' * 2000}</a>"
    equal(xpath("count(//b[position() < 50][//b])", wide), "49")
    for _ in range(6):
        equal(xpath("//b[//b[//b[//c]]]", wide, "set statement_timeout = 50;"), "57014")
    equal(xpath("count(//b[//b])", wide, "set statement_timeout = '5s';"), "2000")


@claim
def a_cancelled_library_call_leaves_no_work_behind():
    wide = f"<r>{'<a/><b/>' * 200000}</r>"
    cluster.query("create extension pgcrypto")
    for _ in range(5):
        # The library cannot be stopped while it merges these node sets, for minutes.
        equal(xpath("count(//a | //b)", wide, "set statement_timeout = 600;"), "57014")
        equal(answer("set statement_timeout = 100; "
                     "select crypt('a', gen_salt('bf', 16))"), "57014")
    equal(answer("set statement_timeout = '20s'; "
                 "select xml_is_well_formed(repeat('<a/>', 5000))"), True)
    equal(answer("select crypt('a', 'ab')"), "abxxB7HlIeckU")
    wait_for(lambda: "R" not in cluster.gateways[0].children().values(), 10,
             "no sandbox computes")


@claim
def the_memory_of_a_path_is_limited():
    path = "concat(" + "string(.), " * 2000 + ".)"
    equal(xpath(path, f"<a>{'x' * 11000000}</a>"), "54000")


@claim
def the_binary_form_declares_its_encoding():
    text = '<?xml version="1.0" encoding="LATIN1"?>é'.encode("latin1")
    data = (b"PGCOPY\n\xff\r\n\0" + struct.pack("!iihi", 0, 0, 1, len(text)) + text
            + b"\xff\xff")
    cursor, out = cluster.connect().cursor(), io.BytesIO()
    cursor.execute("create table b (x xml)")
    cursor.copy_expert("copy b from stdin binary", io.BytesIO(data))
    equal(answer("table b"), "é")
    cursor.execute("set client_encoding = latin1; set xmloption = document")
    cursor.copy_expert("copy b to stdout binary", out)
    equal(out.getvalue(), data)
    try:
        cursor.copy_expert("copy b from stdin binary", io.BytesIO(data))
    except psycopg2.Error as e:
        equal(e.pgcode, "2200M")
    equal(answer("select count(*) from b"), 1)


@claim
def open_tables_refuse_xml():
    cluster.query("create table o (primary key (id))")
    for value in "'a'::xml", "'{a}'::xml[]":
        equal(answer(f"insert into o (id, x) values (1, {value})"), "0A000")


@claim
def a_users_type_before_pg_catalog_has_the_name():
    equal(answer("create schema own; set search_path = own, pg_catalog;"
                 "create domain xml as text; select '<'::xml"), "<")


main(before)
