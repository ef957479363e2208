#!/usr/bin/python3
"""Runs the examples of manual pages, each page in a new database.

An example is an indented block whose first word is in capitals. A statement ends
with a semicolon at the end of a line. The comments directly after it are its
rows, as "-- value | value", or its error, as "-- ERROR 54000"."""
import os
import re

import psycopg2
from psycopg2 import extensions

from lib import Cluster, main
from claims import check, claim, equal

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../doc/manual")
PAGES = [
    "large-values",
    "search",
    "text-search",
    "time-series",
]
AS_TEXT = extensions.new_type(
    tuple(extensions.string_types), "AS_TEXT", lambda text, _: text)


def examples(text):
    """Yields each statement of the page with the comments that follow it."""
    for block in re.findall(r"(?m)(?<=\n\n)(?: {4}.*\n)+", text):
        if not re.match(r"\s*(--.*\n\s*)*[A-Z]{2,}\b", block):
            continue
        end = 0
        for found in re.finditer(r"(?s)(.*?;)[ ]*\n((?:[ ]*--[^\n]*\n)*)", block):
            end = found.end()
            yield found[1].strip(), [
                line.strip()[2:].strip() for line in found[2].splitlines()]
        check(end == len(block), "a statement has no semicolon:", block[end:])


def run(cursor, sql, expected):
    try:
        cursor.execute(sql)
    except psycopg2.Error as e:
        equal(["ERROR " + str(e.pgcode)], expected, "%s\n%s" % (sql, e))
        return
    if expected:
        rows = cursor.fetchall() if cursor.description else []
        equal([" | ".join(v or "" for v in row).strip() for row in rows],
              expected, sql)


def run_page(cluster, page):
    with open(os.path.join(MANUAL, page + ".md"), encoding="utf-8") as f:
        statements = list(examples(f.read()))
    check(any(expected for _, expected in statements), page, "checks no result")
    cluster.query('create database "%s"' % page)
    connection = psycopg2.connect(
        host="127.0.0.1", port=cluster.port, user="postgres", dbname=page,
        client_encoding="UTF8", options="-c TimeZone=UTC")
    connection.autocommit = True
    extensions.register_type(AS_TEXT, connection)
    for sql, expected in statements:
        run(connection.cursor(), sql, expected)
    connection.close()


@claim
def the_examples_of_the_manual_run():
    with Cluster(nodes=3, gateways=1) as cluster:
        cluster.wait_works()
        for page in PAGES:
            run_page(cluster, page)


main()
